/*
 * In a swap, consens replaces etcd on all members, whose logs may end at different entries. This
 * file finds the best log, which has every acknowledged write, and the reasons why the new cluster
 * cannot form yet.
 */
#include "start/swap.h"

#include "paxos/member.h"
#include "replica/origin.h"
#include "start/table.h"

/* ---- ranks ---- */

/* Compares two logs as a Raft election does: by the last term, then by the last index. */
static bool is_newer(const struct wire_rank *left, const struct wire_rank *right)
{
    return left->term != right->term ? left->term > right->term
                                     : left->index > right->index;
}

/*
 * Among equal logs a fully replayed one wins, and then the lowest seat, so all nodes choose alike.
 */
static const struct wire_rank *find_best(const struct wire_rank *all, uint32_t heard)
{
    const struct wire_rank *best = all + __builtin_ctz(heard);
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (mask_has(heard, seat) &&
            (is_newer(&all[seat], best) ||
             (!is_newer(best, &all[seat]) && all[seat].is_whole > best->is_whole))) {
            best = &all[seat];
        }
    }
    return best;
}

/*
 * True if the founders differ by more than a lagging log explains, so that taking the best one's
 * state could destroy data. Its term is credible only if half of the founders have reached it.
 * Different groups (etcd's cluster id and members) always conflict. Term 0 means that etcd never
 * ran on the data.
 */
static bool
has_conflict(const struct wire_rank *all, uint32_t count, const struct wire_rank *best)
{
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
            return true;
        }
    }
    return false;
}

/* Sets the facts RANKS_* from the ranks in the mask `heard`, and returns the best log's seat. */
uint32_t swap_compare(const struct wire_rank *all,
                      uint32_t count,
                      uint32_t heard,
                      uint32_t own,
                      bool *facts)
{
    const struct wire_rank *best = find_best(all, heard);
    facts[RANKS_ALL] = mask_count(heard) == count;
    facts[RANKS_CONFLICT] = facts[RANKS_ALL] && has_conflict(all, count, best);
    facts[RANKS_OWN] = best == &all[own];
    facts[RANKS_NEWER] = is_newer(best, &all[own]);
    facts[RANKS_SAME] = id_equal(best->origin, all[own].origin);
    facts[RANKS_PARTIAL] = !best->is_whole;
    facts[RANKS_RESTORED] = best->term == 0;
    return (uint32_t)(best - all);
}

/*
 * Compares the ranks that have not expired. A node without a rank of its own has none to compare.
 */
static void
hear_ranks(struct swap *swap, const struct replica *replica, uint64_t now_ms, bool *facts)
{
    const struct paxos_settings *core = &replica_settings_of(replica)->core;
    const struct takeover_order *order = replica_takeover_order(replica);
    uint32_t heard = 0;
    for (uint32_t seat = 0; seat < core->member_count; seat++) {
        heard |= (uint32_t)(now_ms < order->until_ms[seat]) << seat;
    }
    swap->unranked = replica_view(replica)->members & ~(heard | 1u << core->seat);
    facts[FILES_FETCHED] = order->has_fetched;
    if (mask_has(heard, core->seat)) {
        swap->best =
            swap_compare(order->heard, core->member_count, heard, core->seat, facts);
    }
}

/* ---- directories ---- */

/* Appends how a peer's imported data differs, so that the operator can find the odd member. */
static void describe_import(const struct replica *replica,
                            uint32_t seat,
                            struct paxos_id origin,
                            struct error *out)
{
    const struct wire_rank *ranks = replica_takeover_order(replica)->heard;
    uint64_t revision = kv_revision(replica_state(replica));
    uint64_t other = origin_revision_near(origin, revision);
    // A node that has served has no rank of its own to compare with.
    uint64_t group = ranks[replica_book(replica)->own_seat].group;
    bool is_apart = group != 0 && ranks[seat].group != 0 && ranks[seat].group != group;
    error_add(out, "; %s has revision %llu%s", replica_name(replica, seat),
              (unsigned long long)other,
              is_apart            ? " with another member list or cluster ID"
              : other == revision ? " with other data"
                                  : "");
}

/*
 * Classifies a peer: silent, forming with this node, waiting with etcd's data, empty, or in a
 * cluster already. Each case needs different advice.
 */
static void
hear_peer(struct swap *swap, const struct replica *replica, uint32_t seat, bool *facts)
{
    const struct paxos_config *config = paxos_config_of(replica_core(replica));
    const struct paxos_sight sight = paxos_sight_of(replica_core(replica), seat);
    const struct paxos_id id = sight.cluster_id;
    if (!sight.is_seen || replica_now_ms(replica) > sight.seen_ms + START_LISTEN_MS) {
        swap->silent |= 1u << seat;
    } else if (sight.names_us ||
               (config->member_count > 0 &&
                id_equal(sight.incarnation, config->incarnation[seat]))) {
        return; // the Config is in transit
    } else if (origin_is_takeover(id)) {
        facts[SWAP_WAITING] = true;
        facts[SWAP_SPLIT] |= replica_takeover_order(replica)->heard[seat].term > 0;
        if (config->started != 0 ||
            !id_equal(id, replica_settings_of(replica)->core.origin)) {
            describe_import(replica, seat, id, &swap->data);
        }
    } else if (id_is_none(id) || origin_is_one(id)) {
        facts[SWAP_EMPTY] = true;
        error_add(&swap->data, "; %s has no data of etcd", replica_name(replica, seat));
    } else {
        swap->formed |= swap->unranked & 1u << seat; // a node with START sends no rank
    }
}

/* Recomputes the facts SWAP_* and RANKS_*. All are false while the node follows a leader. */
void swap_hear(struct swap *swap,
               const struct replica *replica,
               uint64_t now_ms,
               bool *facts)
{
    const struct paxos_settings *core = &replica_settings_of(replica)->core;
    memset(facts + SWAP_IMPORTED, 0, (WAS_RUN - SWAP_IMPORTED) * sizeof *facts);
    if (facts[SEAT_FOLLOWS]) {
        return;
    }
    bool has_followed = replica_view(replica)->accepted.round != 0;
    uint64_t revision = kv_revision(replica_state(replica));
    hear_ranks(swap, replica, now_ms, facts);
    swap->silent = swap->formed = 0;
    facts[SWAP_IMPORTED] = origin_is_takeover(core->origin) && !has_followed;
    facts[SWAP_EMPTY] = !facts[SWAP_IMPORTED];
    if (facts[SWAP_IMPORTED] || has_followed) {
        (void)error_set(&swap->data, "and has revision %llu",
                        (unsigned long long)revision);
    } else {
        (void)error_set(&swap->data, "but has no data of etcd");
    }
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (mask_has(replica_view(replica)->members, seat) && seat != core->seat) {
            hear_peer(swap, replica, seat, facts);
        }
    }
    facts[SWAP_SPLIT] &= has_followed;
    facts[SWAP_SILENT] = swap->silent != 0;
    // A cluster with other members, as force-new-cluster makes it, replies only with its Config.
    // If it also calls, each call hides its last reply.
    facts[SWAP_FORMED] = swap->formed != 0 || facts[PEERS_OTHER] || facts[PEERS_CALL];
}
