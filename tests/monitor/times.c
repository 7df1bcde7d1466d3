/*
 * times.c - the log time of a leader's entries, against the node's own clock (T3). It is never
 * faster than the clock, counts the time in which a quorum answers, and leaves out long silences.
 */
#include "monitor/model.h"

enum { ROUND_TRIPS_MAX_MS = 2000 }; // a round waits so long for far nodes (E9)

static uint64_t later_of(uint64_t left_ms, uint64_t right_ms)
{
    return left_ms > right_ms ? left_ms : right_ms;
}

static uint64_t two_rounds_ms(const struct monitor *monitor)
{
    const struct paxos_settings *settings = &monitor->settings;
    return 2 * later_of(settings->heartbeat_ms, settings->idle_heartbeat_ms);
}

/* The part of the present silence that lies after the last entry, if it is too long to count. */
static uint64_t find_silence_ms(const struct monitor *monitor)
{
    const struct model_time *time = &monitor->leading.time;
    uint64_t now_ms = monitor->step->event->now_ms;
    uint64_t limit_ms =
        two_rounds_ms(monitor) + monitor->settings.heartbeat_ms + ROUND_TRIPS_MAX_MS;
    return now_ms > time->heard_ms + limit_ms
               ? now_ms - later_of(time->heard_ms, time->stamped_ms)
               : 0;
}

void spec_times_note(struct monitor *monitor)
{
    struct model_time *time = &monitor->leading.time;
    uint64_t now_ms = monitor->step->event->now_ms;
    bool is_alone = monitor->view.voters ==
                    1u << monitor->settings.member_index; // it needs no answer
    bool is_limited = monitor->step->event->time_limit_ms != 0;
    time->served_ms =
        is_limited ? 0 : time->served_ms; // it may stand until the next step
    if (monitor->view.role != PAXOS_LEADER ||
        !(is_alone || spec_election_hears_quorum(monitor))) {
        return;
    }
    time->silent_ms += find_silence_ms(monitor);
    time->heard_ms = now_ms;
    if (is_alone || is_limited || monitor->view.decided < monitor->view.length) {
        return; // with undecided slots the leader may be stalled
    }
    if (time->served_ms != 0 && now_ms <= time->served_ms + two_rounds_ms(monitor)) {
        time->counted_ms += now_ms - later_of(time->served_ms, time->stamped_ms);
    }
    time->served_ms = now_ms;
}

void spec_times_begin(struct monitor *monitor)
{
    uint64_t now_ms = monitor->step->event->now_ms;
    monitor->leading.time = (struct model_time){
        .stamped_ms = now_ms,
        .heard_ms = now_ms,
        .served_ms = now_ms,
    };
}

void spec_times_judge(struct monitor *monitor, const struct paxos_entry *entry)
{
    struct model_time *time = &monitor->leading.time;
    uint64_t now_ms = monitor->step->event->now_ms;
    // The log time of what left memory before this life is known only behind a snapshot (S5).
    if (spec_log_knows_time(&monitor->log, entry->slot - 1)) {
        uint64_t before_ms = spec_log_at(&monitor->log, entry->slot - 1)->time_ms;
        uint64_t least_ms = before_ms + time->counted_ms;
        uint64_t most_ms = before_ms + (now_ms - time->stamped_ms) - time->silent_ms -
                           find_silence_ms(monitor);
        EXPECT(monitor, RULE_T3, entry->time_ms >= least_ms && entry->time_ms <= most_ms,
               "log time %llu, expected %llu to %llu", ull(entry->time_ms), ull(least_ms),
               ull(most_ms));
    }
    time->stamped_ms = now_ms;
    time->counted_ms = 0;
    time->silent_ms = 0;
}
