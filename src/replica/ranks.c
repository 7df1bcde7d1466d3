#include "replica/ranks.h"

#include "replica/internal.h"
#include "wal/fields.h"

enum { HEARD_MS = 3000 };

static bool is_newer(const struct wire_rank *left, const struct wire_rank *right)
{
    return left->term != right->term ? left->term > right->term
                                     : left->index > right->index;
}

enum rank_verdict
ranks_judge(const struct wire_rank *all, uint32_t count, uint32_t own, uint32_t *out_best)
{
    const struct wire_rank *best = all;
    for (const struct wire_rank *rank = all; rank < all + count; rank++) {
        if (is_newer(rank, best) ||
            (!is_newer(best, rank) && rank->is_whole > best->is_whole)) {
            best = rank;
        }
    }
    *out_best = (uint32_t)(best - all);
    uint32_t electors = 0;
    for (const struct wire_rank *rank = all; rank < all + count; rank++) {
        electors += rank->current_term >= best->term;
    }
    for (const struct wire_rank *rank = all; rank < all + count; rank++) {
        // A directory that a restore has forgotten has the same cluster id, and a term of its own.
        bool may_differ = rank->term > 0 && 2 * electors >= count &&
                          (is_newer(best, rank) || !rank->is_whole);
        if (rank->group != best->group ||
            (rank->origin.high != best->origin.high && !may_differ)) {
            return RANK_CONFLICT;
        }
    }
    return !best->is_whole ? RANK_UNUSABLE : *out_best == own ? RANK_OWN : RANK_PEER;
}

const struct ranks *replica_ranks(const struct replica *replica)
{
    return &replica->ranks;
}

void ranks_receive(struct replica *replica, const struct wire_rank *rank)
{
    if (rank->to == replica->settings.core.seat) {
        replica->ranks.heard[rank->from] = *rank;
        replica->ranks.until_ms[rank->from] = replica->now_ms + HEARD_MS;
    }
}

/* Returns true if all founders are heard. */
static bool exchange(struct replica *replica)
{
    const struct paxos_settings *core = &replica->settings.core;
    struct wire_rank *own = &replica->ranks.heard[core->seat];
    bool has_all = true;
    *own = *replica->settings.rank;
    own->from = core->seat;
    own->origin = core->origin;
    for (own->to = 0; own->to < core->member_count; own->to++) {
        if (own->to != core->seat) {
            wire_pack_rank(&replica->output.frame, own);
            output_send_frame(replica, own->to);
            has_all = has_all && replica->now_ms < replica->ranks.until_ms[own->to];
        }
    }
    return has_all;
}

void ranks_tick(struct replica *replica)
{
    const struct paxos_settings *core = &replica->settings.core;
    const struct paxos_config *config = paxos_config_of(replica->core);
    struct ranks *ranks = &replica->ranks;
    if (replica->settings.rank == NULL || config->started != 0 ||
        replica->receiver.stage == RECEIVE_DONE) {
        return;
    }
    ranks->verdict =
        exchange(replica) && config->member_count == 0
            ? ranks_judge(ranks->heard, core->member_count, core->seat, &ranks->best)
            : RANK_OPEN;
    const struct paxos_id best = ranks->heard[ranks->best].origin;
    bool fetches = ranks->verdict == RANK_PEER &&
                   (ranks->has_fetched || !field_same_id(best, core->origin));
    // A tick without a wanted origin cancels the transfer of another one.
    fetches =
        fetches && (id_is_none(ranks->wanted) || field_same_id(best, ranks->wanted));
    ranks->wanted = fetches ? best : (struct paxos_id){0};
    ranks->has_fetched |= fetches;
}

bool ranks_admit(const struct replica *replica, const struct paxos_message *message)
{
    return !replica->ranks.has_fetched ||
           (message->type != PAXOS_HELLO_REPLY && message->type != PAXOS_FORM);
}
