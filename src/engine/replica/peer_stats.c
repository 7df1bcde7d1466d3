/* peer_stats.c - counts the traffic with each peer, and the changes of leader, for metrics. */
#include "base/extremes.h"
#include "engine/paxos/sync_times.h"
#include "engine/replica/internal.h"

static uint64_t read_clock_us(const struct replica *replica)
{
    const struct replica_callbacks *callbacks = &replica->callbacks;
    return callbacks->clock_us != nullptr ? callbacks->clock_us()
                                          : replica->now_ms * 1000;
}

/* One heartbeat for each peer is timed at once. A marker queues behind other frames (A11). */
void peer_stats_note_sent(struct replica *replica, const struct paxos_message *message)
{
    struct peer_stats *peer = &replica->stats.peers[message->to];
    if (message->type == PAXOS_HEARTBEAT && paxos_is_urgent(message) &&
        peer->timed_round == 0) {
        peer->timed_round = message->heartbeat.round;
        peer->timed_us = read_clock_us(replica);
    }
}

static void note_reply(struct replica *replica, struct peer_stats *peer, uint64_t round)
{
    if (round != 0 && round == peer->timed_round) {
        const uint64_t took_us = read_clock_us(replica) - peer->timed_us;
        timings_add(&peer->round_trips, took_us);
        peer->least_us = peer->least_us == 0 ? took_us : smaller(peer->least_us, took_us);
    }
    if (round >= peer->timed_round) {
        peer->timed_round = 0;
    }
}

static uint32_t sender_of(const struct wire_frame *frame)
{
    switch (frame->kind) {
    case WIRE_CORE:
        return frame->core.from;
    case WIRE_FORWARD:
        return frame->forward.from;
    case WIRE_REFUSED:
        return frame->refused.from;
    case WIRE_RENEWED:
        return frame->renewed.from;
    case WIRE_SNAPSHOT_ASK:
        return frame->snapshot_ask.from;
    case WIRE_SNAPSHOT_PART:
        return frame->snapshot_part.from;
    case WIRE_REPORT:
        return frame->report.from;
    default:
        return NO_MEMBER;
    }
}

void peer_stats_note_received(struct replica *replica, size_t frame_bytes)
{
    const struct wire_frame *frame = &replica->frame;
    uint32_t member = sender_of(frame);
    if (member >= NO_MEMBER) {
        return;
    }
    struct peer_stats *peer = &replica->stats.peers[member];
    peer->received_bytes += frame_bytes;
    if (frame->kind == WIRE_CORE && frame->core.type == PAXOS_HEARTBEAT_REPLY &&
        paxos_is_urgent(&frame->core)) {
        note_reply(replica, peer, frame->core.heartbeat_reply.round);
    }
}

/* A candidate is no leader yet, and a new ballot of the same node is no change. */
void peer_stats_note_leader(struct replica *replica)
{
    const struct paxos_view *view = &replica->view;
    struct replica_stats *stats = &replica->stats;
    bool is_new = stats->leader_changes == 0 || view->leader_index != stats->leader_index;
    if (is_new && view->leader_index != NO_MEMBER &&
        ballot_is(view->accepted, view->leader)) {
        stats->leader_changes++;
        stats->leader_index = view->leader_index;
    }
}

uint32_t replica_count_pending(const struct replica *replica)
{
    return replica->writes.own_count + replica->inflight.count;
}

/*
 * Estimates the time of a commit: a sync plus a round trip to the farthest voter. The service keeps
 * that much more work in flight. Each peer's fastest trip counts, so that load cannot inflate it.
 */
uint64_t replica_commit_ms(const struct replica *replica)
{
    uint64_t trip_us = 0;
    for (uint32_t member = 0; replica->view.voters >> member != 0; member++) {
        if (mask_has(replica->view.voters, member)) {
            trip_us = larger(trip_us, replica->stats.peers[member].least_us);
        }
    }
    return trip_us / 1000 + paxos_usual_sync_ms(replica->core);
}
