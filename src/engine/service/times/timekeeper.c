/*
 * timekeeper.c - lets a read name a time instead of a revision. It records this node's revision for
 * each second, but only while the node is known to be caught up: a lagging node would map a time to
 * too old a state.
 */
#include "engine/service/times/timekeeper.h"

#include "base/extremes.h"
#include "base/timestamp.h"
#include "engine/kv/history/history.h"

// The peers' reports reveal a wrong clock within 8 s (H5).
enum { COMPARED_MS = 10 * 1000 };

/*
 * Runs in each turn. After a step the record pauses until the clock has been compared with the
 * peers'. After a start it does not, but is voided if that comparison fails.
 */
void timekeeper_sample(struct timekeeper *keeper)
{
    if (keeper->wall_us == nullptr) {
        return;
    }
    const struct replica *replica = keeper->replica;
    struct timeline_sample sample = {.wall_ms = keeper->wall_us() / 1000,
                                     .steady_ms = replica_now_ms(replica),
                                     .revision = kv_revision(replica_state(replica)),
                                     .oldest_revision =
                                         kv_history(replica_state(replica))->floor};
    const uint64_t now_ms = sample.steady_ms;
    const uint64_t fresh_ms = minus(now_ms, replica_lag_ms(replica));
    if (keeper->timeline.last.wall_ms == 0) {
        keeper->started_ms = now_ms;
    } else if (timeline_is_step(&keeper->timeline, &sample)) {
        keeper->trusted_ms = now_ms + COMPARED_MS;
    } else if (keeper->is_out_of_sync && now_ms < keeper->started_ms + COMPARED_MS) {
        timeline_void_run(&keeper->timeline);
    }
    if (fresh_ms > keeper->trusted_ms && !keeper->is_out_of_sync) {
        sample.confirmed_ms = sample.wall_ms - (now_ms - fresh_ms);
    }
    timeline_add(&keeper->timeline, &sample);
}

/* Says why a time is missing, and names the nearest one that can be read. */
static void explain_gap(const struct timeline *timeline,
                        uint64_t time_s,
                        struct timeline_match match,
                        struct error *out)
{
    uint64_t oldest_s = timeline_find_oldest(timeline, timeline->last.oldest_revision);
    error_add(out, "is not on this node's record");
    if (time_s < oldest_s) {
        error_add(out, ", which begins at %s. Name that time or a later one",
                  timestamp_format(oldest_s, 0).text);
        return;
    }
    error_add(out, "%s. Name a revision, or another time",
              oldest_s == 0 ? ", which is still empty"
              : match.was_running
                  ? ": the node could not confirm then that it was up to date"
                  : ": the node has restarted since, or its clock has skipped that time");
    if (oldest_s != 0 && match.before_s >= oldest_s) {
        error_add(out, ", such as %s", timestamp_format(match.before_s, 0).text);
    }
}

/* Replaces the time of a read by its revision. An uncertain time is refused, never approximated. */
enum cs_status
timekeeper_resolve(struct timekeeper *keeper, struct past *past, struct error *out_why)
{
    if (past->revision != 0) {
        (void)error_set(out_why, "give either at or revision");
        return CS_MALFORMED;
    }
    if (keeper->is_out_of_sync) {
        (void)error_set(out_why, "this node's clock is out of sync with its peers. Ask "
                                 "another node, or name a revision");
        return CS_CHANGES_LOST;
    }
    timekeeper_sample(keeper); // the second may have begun since the last turn
    const struct timeline_match match =
        timeline_find_revision(&keeper->timeline, past->at_s);
    if (match.revision != 0) {
        *past = (struct past){.revision = match.revision};
        return CS_OK;
    }
    (void)error_set(out_why, "%s ", timestamp_format(past->at_s, 0).text);
    switch (match.verdict) {
    case TIMELINE_FUTURE:
        error_add(out_why, "is in the future: this node's clock shows %s",
                  timestamp_format(keeper->timeline.last.wall_ms / 1000, 0).text);
        return CS_FUTURE_REVISION;
    case TIMELINE_KNOWN:
        error_add(out_why, "is before the first revision: the store was empty");
        break;
    case TIMELINE_AMBIGUOUS:
        error_add(out_why, "is ambiguous, because this node's clock was set back. "
                           "Name a revision, or another time");
        break;
    case TIMELINE_GAP:
        explain_gap(&keeper->timeline, past->at_s, match, out_why);
        break;
    }
    return CS_CHANGES_LOST;
}
