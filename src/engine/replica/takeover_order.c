/*
 * takeover_order.c - when a cluster replaces etcd, each founder imports its own member's log, and
 * these logs may differ. A log's rank is the term and index of its last entry; only the highest is
 * sure to have every committed write. So the founders exchange ranks, and fetch the best one's
 * snapshot before the cluster forms. An origin identifies an imported state.
 */
#include "engine/replica/takeover_order.h"

#include "engine/replica/internal.h"

enum { HEARD_MS = 3000 };

/*
 * The replica only collects the ranks; src/node/start/decision reads them here and chooses the
 * best.
 */
const struct takeover_order *replica_takeover_order(const struct replica *replica)
{
    return &replica->takeover;
}

/* Chooses the founder whose snapshot is fetched from the next tick on; NULL: none. */
void replica_fetch_rank(struct replica *replica, const struct wire_rank *rank)
{
    replica->takeover.best = rank != nullptr ? rank->from : replica->takeover.best;
    replica->takeover.chosen = rank != nullptr ? rank->origin : (struct paxos_id){};
}

/* A rank expires, so that a founder that has stopped no longer counts as heard. */
void takeover_order_receive(struct replica *replica, const struct wire_rank *rank)
{
    if (rank->to == replica->settings.core.member_index &&
        !mask_has(replica->members.too_old, rank->from)) {
        replica->takeover.heard[rank->from] = *rank;
        replica->takeover.until_ms[rank->from] = replica->now_ms + HEARD_MS;
    }
}

/* Sends this node's rank to all founders, and enters it in its own table for the comparison. */
static void send_own(struct replica *replica)
{
    const struct paxos_settings *core = &replica->settings.core;
    struct wire_rank own = *replica->settings.rank;
    own.from = core->member_index;
    own.origin = core->origin;
    for (own.to = 0; own.to < core->member_count; own.to++) {
        if (own.to == core->member_index) {
            takeover_order_receive(replica, &own);
        } else {
            wire_pack_rank(&replica->output.frame, &own);
            output_send_frame(replica, own.to);
        }
    }
}

/* Until the cluster starts, repeats this node's rank, and tells the receiver what to fetch. */
void takeover_order_tick(struct replica *replica)
{
    const struct paxos_config *config = paxos_config_of(replica->core);
    struct takeover_order *order = &replica->takeover;
    if (replica->settings.rank == nullptr || config->started != 0 ||
        replica->receiver.stage == RECEIVE_DONE) {
        return;
    }
    send_own(replica);
    // A Config may have arrived since the choice. A tick without a wanted origin cancels the
    // transfer of another one.
    bool fetches = !id_is_none(order->chosen) && config->member_count == 0 &&
                   (id_is_none(order->wanted) || id_equal(order->chosen, order->wanted));
    order->wanted = fetches ? order->chosen : (struct paxos_id){};
    order->has_fetched |= fetches;
}

/*
 * Once a fetch has begun, this node's state is about to be replaced, so it must not found a cluster
 * with it. False hides a message that would let the core do so.
 */
bool takeover_order_admit(const struct replica *replica,
                          const struct paxos_message *message)
{
    return !replica->takeover.has_fetched ||
           (message->type != PAXOS_HELLO_REPLY && message->type != PAXOS_FORM);
}
