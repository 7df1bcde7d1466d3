#include "base/extremes.h"
#include "engine/paxos/core.h"
#include "engine/paxos/timers.h"

/*
 * The links to the peers: how long a reply takes (E9), and whether a missing reply may still be in
 * flight (A11). Safety depends on neither.
 */

// A marker with this bit, and its reply, do not queue behind entries.
#define ROUND_URGENT (PAXOS_ROUND_MARKER >> 1)
// The position of the slot in a notice. The bits below it are 0.
enum { NOTICE_SHIFT = 2 };

enum { SERIES_SAMPLES = 256 }; // a route can become longer while its connection lasts

/* ---- round trips (E9) ---- */

uint32_t round_trips_patience_ms(uint32_t round_trip_ms)
{
    uint32_t wait_ms = PATIENCE_TRIPS * round_trip_ms;
    return wait_ms < PATIENCE_MAX_MS ? wait_ms : PATIENCE_MAX_MS;
}

/* The estimate may come from a stall. A peer that has since died must not cost 2 s a round. */
void round_trips_end_round(struct paxos_core *core)
{
    for (uint32_t member = 0; member < core->index_count; member++) {
        struct peer *peer = &core->peers[member];
        if (!peer->has_replied) {
            uint32_t waited_ms = round_trips_patience_ms(peer->link.round_trip_ms);
            peer->link.round_trip_ms = waited_ms / PATIENCE_TRIPS / MISSED_DIVISOR;
            peer->link.queue_ms /= MISSED_DIVISOR;
            peer->link.large_slot = 0;
        }
    }
}

void round_trips_begin_round(struct paxos_core *core, uint32_t member)
{
    struct peer_link *link = &core->peers[member].link;
    if (link->timed_round == 0) {
        link->timed_round = core->election.round;
        link->timed_ms = core->now_ms;
    }
}

/* A queue delays each reply; a lost packet or a pause delays only one. So it takes two in a row. */
static void measure_queue(struct peer_link *link, uint32_t sample_ms)
{
    if (link->sample_count % SERIES_SAMPLES == 0 || sample_ms < link->recent_ms) {
        link->recent_ms = sample_ms;
    }
    if (link->sample_count++ == 0 || sample_ms < link->shortest_ms) {
        link->shortest_ms = sample_ms;
    }
    uint64_t queued_ms = minus(smaller(sample_ms, link->sample_ms), link->shortest_ms);
    link->queue_ms =
        (uint32_t)larger(queued_ms, (3 * (uint64_t)link->queue_ms + queued_ms) / 4);
    link->sample_ms = sample_ms;
}

/* The estimate rises immediately and decays by halves: too short a round loses the leader. */
static void take_sample(struct peer_link *link, uint64_t sample_ms)
{
    if (sample_ms <= PATIENCE_MAX_MS) { // otherwise one of the processes was paused
        uint64_t mean_ms = (link->round_trip_ms + sample_ms) / 2;
        link->round_trip_ms = (uint32_t)(sample_ms > mean_ms ? sample_ms : mean_ms);
        measure_queue(link, (uint32_t)sample_ms);
    }
}

void round_trips_note_reply(struct paxos_core *core, uint32_t member, uint64_t round)
{
    struct peer_link *link = &core->peers[member].link;
    if ((round & PAXOS_ROUND_MARKER) != 0) {
        round_trips_note_marker(core, member, round);
        uint64_t sent_ms = round & ~PAXOS_ROUND_MARKER;
        if (sent_ms > link->drained_ms && sent_ms <= core->now_ms) {
            link->drained_ms = sent_ms;
            core->next_resend_ms = core->now_ms;
        }
        return;
    }
    link->answers_until_ms = core->now_ms + core->settings.stall_ms + link->round_trip_ms;
    if (round == link->timed_round) {
        take_sample(link, core->now_ms - link->timed_ms);
    }
    if (round >= link->timed_round) {
        link->timed_round = 0;
    }
}

void round_trips_note_closed(struct paxos_core *core, uint32_t member)
{
    core->peers[member].link = (struct peer_link){};
}

uint32_t round_trips_longest_ms(const struct paxos_core *core, uint32_t members)
{
    uint32_t longest_ms = 0;
    for (uint32_t member = 0; member < core->index_count; member++) {
        const struct peer_link *link = &core->peers[member].link;
        if ((members >> member & 1u) != 0 && link->round_trip_ms > longest_ms) {
            longest_ms = link->round_trip_ms;
        }
    }
    return longest_ms;
}

static bool carries_large(const struct paxos_core *core, const struct peer *peer)
{
    return peer->link.large_slot >
           (core->role == PAXOS_LEADER ? peer->acked : core->log.length);
}

void round_trips_announce(struct paxos_core *core,
                          uint32_t member,
                          cs_slot from,
                          cs_slot to)
{
    struct peer *peer = &core->peers[member];
    if (!carries_large(core, peer) &&
        log_bytes_between(&core->log, from, to) >= TIMERS_LARGE_BYTES) {
        peer->link.large_slot = to;
        core_send_now(core, PAXOS_HEARTBEAT, member)->heartbeat.round =
            PAXOS_ROUND_NOTICE | to << NOTICE_SHIFT;
    }
}

/* A forwarded write has no slot yet. Both ends expect a queue, until round trips show none. */
void round_trips_note_marker(struct paxos_core *core, uint32_t member, uint64_t round)
{
    struct peer_link *link = &core->peers[member].link;
    if (round == PAXOS_ROUND_NOTICE) {
        link->queue_ms =
            (uint32_t)larger(link->queue_ms, LARGE_MESSAGE_TRIP_MS / QUEUE_WEIGHT);
    } else if ((round & PAXOS_ROUND_NOTICE) == PAXOS_ROUND_NOTICE) {
        link->large_slot = (round & ~PAXOS_ROUND_NOTICE) >> NOTICE_SHIFT;
    }
}

/* A value that fills a link makes its round trip jump, to a multiple of the time in its queue. */
uint32_t round_trips_wait_ms(const struct paxos_core *core, uint32_t members)
{
    uint64_t longest_ms = 0;
    for (uint32_t member = 0; member < core->index_count; member++) {
        const struct peer *peer = &core->peers[member];
        uint64_t trip_ms = peer->link.round_trip_ms + QUEUE_WEIGHT * peer->link.queue_ms +
                           (carries_large(core, peer) ? LARGE_MESSAGE_TRIP_MS : 0);
        longest_ms = larger(longest_ms, mask_has(members, member) ? trip_ms : 0);
    }
    return round_trips_patience_ms((uint32_t)longest_ms);
}

/* ---- markers (A11) ---- */

bool paxos_is_urgent(const struct paxos_message *message)
{
    uint64_t round = message->type == PAXOS_HEARTBEAT ? message->heartbeat.round
                     : message->type == PAXOS_HEARTBEAT_REPLY
                         ? message->heartbeat_reply.round
                         : PAXOS_ROUND_MARKER;
    return (round & PAXOS_ROUND_MARKER) == 0 || (round & ROUND_URGENT) != 0;
}

bool paxos_is_drained(const struct paxos_core *core, uint32_t member, uint64_t since_ms)
{
    const struct peer_link *link = &core->peers[member].link;
    return link->drained_ms >= since_ms || core->now_ms >= link->answers_until_ms;
}

bool round_trips_is_overdue(struct paxos_core *core, uint32_t member, uint64_t due_ms)
{
    struct peer_link *link = &core->peers[member].link;
    if (core->now_ms < due_ms) {
        return false;
    }
    if (paxos_is_drained(core, member, due_ms)) {
        return true;
    }
    if (link->marked_ms < due_ms ||
        core->now_ms >= link->marked_ms + core->settings.resend_ms) {
        link->marked_ms = core->now_ms;
        core_send_now(core, PAXOS_HEARTBEAT, member)->heartbeat.round =
            PAXOS_ROUND_MARKER | core->now_ms;
    }
    return false;
}
