#include "paxos/core.h"

/*
 * The links to the peers: how long a reply takes (E9), and whether a missing reply may still be in
 * flight (A11). Safety depends on neither.
 */

/* ---- round trips (E9) ---- */

uint32_t round_trips_patience_ms(uint32_t round_trip_ms)
{
    uint32_t wait_ms = PATIENCE_TRIPS * round_trip_ms;
    return wait_ms < PATIENCE_MAX_MS ? wait_ms : PATIENCE_MAX_MS;
}

/* The estimate may come from a stall. A peer that has since died must not cost 2 s a round. */
void round_trips_end_round(struct paxos_core *core)
{
    for (uint32_t seat = 0; seat < core->seat_count; seat++) {
        struct peer *peer = &core->peers[seat];
        if (!peer->has_replied) {
            uint32_t waited_ms = round_trips_patience_ms(peer->link.round_trip_ms);
            peer->link.round_trip_ms = waited_ms / PATIENCE_TRIPS / MISSED_DIVISOR;
        }
    }
}

void round_trips_begin_round(struct paxos_core *core, uint32_t seat)
{
    struct peer_link *link = &core->peers[seat].link;
    if (link->timed_round == 0) {
        link->timed_round = core->election.round;
        link->timed_ms = core->now_ms;
    }
}

/* The estimate rises immediately and decays by halves: too short a round loses the leader. */
static void take_sample(struct peer_link *link, uint64_t sample_ms)
{
    if (sample_ms <= PATIENCE_MAX_MS) { // otherwise one of the processes was paused
        uint64_t mean_ms = (link->round_trip_ms + sample_ms) / 2;
        link->round_trip_ms = (uint32_t)(sample_ms > mean_ms ? sample_ms : mean_ms);
    }
}

void round_trips_note_reply(struct paxos_core *core, uint32_t seat, uint64_t round)
{
    struct peer_link *link = &core->peers[seat].link;
    if ((round & PAXOS_ROUND_MARKER) != 0) {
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

void round_trips_note_closed(struct paxos_core *core, uint32_t seat)
{
    core->peers[seat].link = (struct peer_link){0};
}

uint32_t round_trips_longest_ms(const struct paxos_core *core, uint32_t seats)
{
    uint32_t longest_ms = 0;
    for (uint32_t seat = 0; seat < core->seat_count; seat++) {
        const struct peer_link *link = &core->peers[seat].link;
        if ((seats >> seat & 1u) != 0 && link->round_trip_ms > longest_ms) {
            longest_ms = link->round_trip_ms;
        }
    }
    return longest_ms;
}

/* ---- markers (A11) ---- */

// Releases 0.8.0 and 0.9.0 test a link's MTU with markers that have this bit. They take a reply
// that is late or lost for a sign of a wrong MTU, so it must not queue behind entries.
#define ROUND_OF_MTU_TEST (PAXOS_ROUND_MARKER >> 1)

bool paxos_is_urgent(const struct paxos_message *message)
{
    uint64_t round = message->type == PAXOS_HEARTBEAT ? message->heartbeat.round
                     : message->type == PAXOS_HEARTBEAT_REPLY
                         ? message->heartbeat_reply.round
                         : PAXOS_ROUND_MARKER;
    return (round & PAXOS_ROUND_MARKER) == 0 || (round & ROUND_OF_MTU_TEST) != 0;
}

bool paxos_is_drained(const struct paxos_core *core, uint32_t seat, uint64_t since_ms)
{
    const struct peer_link *link = &core->peers[seat].link;
    return link->drained_ms >= since_ms || core->now_ms >= link->answers_until_ms;
}

bool round_trips_is_overdue(struct paxos_core *core, uint32_t seat, uint64_t due_ms)
{
    struct peer_link *link = &core->peers[seat].link;
    if (core->now_ms < due_ms) {
        return false;
    }
    if (paxos_is_drained(core, seat, due_ms)) {
        return true;
    }
    if (link->marked_ms < due_ms ||
        core->now_ms >= link->marked_ms + core->settings.resend_ms) {
        link->marked_ms = core->now_ms;
        core_send_now(core, PAXOS_HEARTBEAT, seat)->heartbeat.round =
            PAXOS_ROUND_MARKER | core->now_ms;
    }
    return false;
}
