/*
 * In a takeover, consens replaces etcd on all members, whose logs may end at different entries.
 * This file finds the best log, which has every acknowledged write, and the reasons why the new
 * cluster cannot form yet.
 */
#include "node/start/decision/takeover_facts.h"

#include "engine/paxos/member.h"
#include "engine/replica/origin.h"
#include "node/start/decision/table.h"

/* ---- ranks ---- */

/* Compares two logs as a Raft election does: by the last term, then by the last index. */
static bool is_newer(const struct wire_rank *left, const struct wire_rank *right)
{
    return left->term != right->term ? left->term > right->term
                                     : left->index > right->index;
}

/*
 * Among equal logs a fully replayed one wins, and then the lowest member index, so all nodes choose
 * alike.
 */
static const struct wire_rank *find_best(const struct wire_rank *all, uint32_t heard)
{
    const struct wire_rank *best = all + __builtin_ctz(heard);
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        if (mask_has(heard, member) &&
            (is_newer(&all[member], best) ||
             (!is_newer(best, &all[member]) && all[member].is_whole > best->is_whole))) {
            best = &all[member];
        }
    }
    return best;
}

/* True if a founder has compared its data with the best state, and one of them is corrupt. */
static bool refutes(const struct wire_rank *rank, const struct wire_rank *best)
{
    return rank->refuted != 0 && rank->refuted == best->origin.high;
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
        if (rank->group != best->group || refutes(rank, best) ||
            (rank->origin.high != best->origin.high && !may_differ)) {
            return true;
        }
    }
    return false;
}

/*
 * Sets the facts RANKS_* from the ranks in the mask `heard`, and returns the member with the best
 * log.
 */
uint32_t takeover_facts_compare(const struct wire_rank *all,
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
static void hear_ranks(struct takeover_facts *takeover,
                       const struct replica *replica,
                       uint64_t now_ms,
                       bool *facts)
{
    const struct paxos_settings *core = &replica_settings_of(replica)->core;
    const struct takeover_order *order = replica_takeover_order(replica);
    uint32_t heard = 0;
    for (uint32_t member = 0; member < core->member_count; member++) {
        heard |= (uint32_t)(now_ms < order->until_ms[member]) << member;
    }
    takeover->unranked =
        replica_view(replica)->members & ~(heard | 1u << core->member_index);
    facts[FILES_FETCHED] = order->has_fetched;
    if (mask_has(heard, core->member_index)) {
        takeover->best = takeover_facts_compare(order->heard, core->member_count, heard,
                                                core->member_index, facts);
    }
}

/* ---- directories ---- */

/* Appends how a peer's imported data differs, so that the operator can find the odd member. */
static void describe_import(const struct replica *replica,
                            uint32_t member,
                            struct paxos_id origin,
                            struct error *out)
{
    const struct wire_rank *ranks = replica_takeover_order(replica)->heard;
    uint64_t revision = kv_revision(replica_state(replica));
    uint64_t other = origin_revision_near(origin, revision);
    // A node that has served has no rank of its own to compare with.
    uint64_t group = ranks[replica_address_book(replica)->own_index].group;
    bool is_apart =
        group != 0 && ranks[member].group != 0 && ranks[member].group != group;
    error_add(out, "; %s has revision %llu%s", replica_name(replica, member),
              (unsigned long long)other,
              is_apart            ? " with another member list or cluster ID"
              : other == revision ? " with other data"
                                  : "");
}

/* Any member may be the corrupt one, so all nodes name both sides. */
static void describe_refusals(struct takeover_facts *takeover,
                              const struct replica *replica)
{
    const struct wire_rank *ranks = replica_takeover_order(replica)->heard;
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        if (refutes(&ranks[member], &ranks[takeover->best])) {
            error_add(&takeover->data, "; the data of %s contradicts that of %s",
                      replica_name(replica, member),
                      replica_name(replica, takeover->best));
        }
    }
}

/*
 * Classifies a peer: silent, forming with this node, waiting with etcd's data, empty, or in a
 * cluster already. Each case needs different advice.
 */
static void hear_peer(struct takeover_facts *takeover,
                      const struct replica *replica,
                      uint32_t member,
                      bool *facts)
{
    const struct paxos_config *config = paxos_config_of(replica_core(replica));
    const struct paxos_peer_status status =
        paxos_peer_status_of(replica_core(replica), member);
    const struct paxos_id id = status.cluster_id;
    if (!status.is_seen || replica_now_ms(replica) > status.seen_ms + START_LISTEN_MS) {
        takeover->silent |= 1u << member;
    } else if (status.names_us ||
               (config->member_count > 0 &&
                id_equal(status.incarnation, config->incarnation[member]))) {
        return; // the Config is in transit
    } else if (origin_is_takeover(id)) {
        facts[TAKEOVER_WAITING] = true;
        facts[TAKEOVER_SPLIT] |= replica_takeover_order(replica)->heard[member].term > 0;
        if (config->started != 0 ||
            !id_equal(id, replica_settings_of(replica)->core.origin)) {
            describe_import(replica, member, id, &takeover->data);
        }
    } else if (id_is_none(id) || origin_is_one(id)) {
        facts[TAKEOVER_EMPTY] = true;
        error_add(&takeover->data, "; %s has no data of etcd",
                  replica_name(replica, member));
    } else {
        // a node with START sends no rank
        takeover->formed |= takeover->unranked & 1u << member;
    }
}

/* Recomputes the facts TAKEOVER_* and RANKS_*. All are false while the node follows a leader. */
void takeover_facts_hear(struct takeover_facts *takeover,
                         const struct replica *replica,
                         uint64_t now_ms,
                         bool *facts)
{
    const struct paxos_settings *core = &replica_settings_of(replica)->core;
    memset(facts + TAKEOVER_IMPORTED, 0, (WAS_RUN - TAKEOVER_IMPORTED) * sizeof *facts);
    if (facts[SELF_FOLLOWS]) {
        return;
    }
    bool has_followed = replica_view(replica)->accepted.round != 0;
    uint64_t revision = kv_revision(replica_state(replica));
    hear_ranks(takeover, replica, now_ms, facts);
    takeover->silent = takeover->formed = 0;
    facts[TAKEOVER_IMPORTED] = origin_is_takeover(core->origin) && !has_followed;
    facts[TAKEOVER_EMPTY] = !facts[TAKEOVER_IMPORTED];
    if (facts[TAKEOVER_IMPORTED] || has_followed) {
        (void)error_set(&takeover->data, "and has revision %llu",
                        (unsigned long long)revision);
    } else {
        (void)error_set(&takeover->data, "but has no data of etcd");
    }
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        if (mask_has(replica_view(replica)->members, member) &&
            member != core->member_index) {
            hear_peer(takeover, replica, member, facts);
        }
    }
    if (facts[RANKS_CONFLICT]) {
        describe_refusals(takeover, replica);
    }
    facts[TAKEOVER_SPLIT] &= has_followed;
    facts[TAKEOVER_SILENT] = takeover->silent != 0;
    // A cluster with other members, as force-new-cluster makes it, replies only with its Config.
    // If it also calls, each call hides its last reply.
    facts[TAKEOVER_FORMED] =
        takeover->formed != 0 || facts[PEERS_OTHER] || facts[PEERS_CALL];
}
