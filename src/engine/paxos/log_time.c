#include "engine/paxos/log_time.h"

#include "base/extremes.h"
#include "engine/paxos/core.h"

/*
 * The leader's log time (T3). It advances with the monotonic clock while a quorum responds. Skipped
 * time is never added later: a key written meanwhile would expire early.
 */

enum { SILENT_ROUNDS = 2 }; // one lost heartbeat is not an outage

/* The longest gap between two replies of a quorum that still counts. */
static uint64_t silence_max_ms(const struct paxos_core *core)
{
    const struct paxos_settings *settings = &core->settings;
    uint64_t round_ms = larger(settings->idle_heartbeat_ms, settings->heartbeat_ms);
    // One extra heartbeat covers the rounds' jitter. Distant peers lengthen rounds (E9).
    return SILENT_ROUNDS * round_ms + settings->heartbeat_ms +
           round_trips_patience_ms(round_trips_longest_ms(core, UINT32_MAX));
}

static void run_from(struct paxos_core *core, uint64_t time_ms)
{
    CHECK(core->role == PAXOS_LEADER); // the time without a leader does not count (T3)
    core->proposer.clock = (struct log_clock){
        .time_ms = time_ms,
        .confirmed_ms = core->now_ms,
        .runs_until_ms = core->now_ms + silence_max_ms(core),
        .limit_ms = core->proposer.clock.limit_ms,
    };
}

/* The time that has counted since the last reply of a quorum. */
static uint64_t count_unconfirmed_ms(const struct log_clock *clock, uint64_t now_ms)
{
    bool is_running = now_ms > clock->confirmed_ms && now_ms <= clock->runs_until_ms;
    uint64_t passed_ms = is_running ? now_ms - clock->confirmed_ms : 0;
    if (clock->limit_ms == 0 || clock->time_ms + passed_ms <= clock->limit_ms) {
        return passed_ms;
    }
    return minus(clock->limit_ms, clock->time_ms);
}

void log_time_limit(struct paxos_core *core, uint64_t limit_ms)
{
    struct log_clock *clock = &core->proposer.clock;
    if (core->role == PAXOS_LEADER && core->now_ms <= clock->runs_until_ms) {
        clock->confirmed_ms = core->now_ms - count_unconfirmed_ms(clock, core->now_ms);
    }
    clock->limit_ms = limit_ms;
}

void log_time_begin(struct paxos_core *core)
{
    run_from(core, log_time_at(&core->log, core->proposer.sync_length));
}

void log_time_confirm(struct paxos_core *core)
{
    // Heartbeats need no disk, but the renewal of a key does.
    if (!leader_is_stalled(core)) {
        run_from(core, paxos_log_time(core, core->now_ms));
    }
}

/*
 * A quiet leader sends fewer heartbeats (E12), so its silence counts from the peers' own messages.
 * Otherwise a short pause after skipped rounds would stop the clock, and delay all expiries.
 */
void log_time_note_skipped(struct paxos_core *core)
{
    struct log_clock *clock = &core->proposer.clock;
    uint64_t heard_ms = core->now_ms;
    for (uint32_t member = 0; member < core->index_count; member++) {
        if (mask_has(known_members_peers(core), member) &&
            core->peers[member].heard_ms < heard_ms) {
            heard_ms = core->peers[member].heard_ms;
        }
    }
    if (core->now_ms <= clock->runs_until_ms) {
        clock->runs_until_ms = heard_ms + silence_max_ms(core);
    }
}

uint64_t paxos_log_time(const struct paxos_core *core, uint64_t now_ms)
{
    if (core->role != PAXOS_LEADER) {
        return 0;
    }
    const struct log_clock *clock = &core->proposer.clock;
    uint64_t time_ms = clock->time_ms + count_unconfirmed_ms(clock, now_ms);
    uint64_t last_ms = log_time_at(&core->log, core->log.length);
    return time_ms > last_ms ? time_ms : last_ms;
}

uint64_t paxos_unlogged_ms(const struct paxos_core *core)
{
    uint64_t time_ms = core->proposer.clock.time_ms;
    uint64_t last_ms = log_time_at(&core->log, core->log.length);
    return core->role == PAXOS_LEADER && time_ms > last_ms ? time_ms - last_ms : 0;
}
