#include "service/members/takeover_advice.h"

#include "paxos/member.h"
#include "replica/origin.h"
#include "replica/ranks.h"
#include "service/members/advice.h"
#include "service/members/seats.h"
#include "wal/fields.h"

struct findings {
    struct error text; // about the peers that differ
    uint32_t silent;   // masks
    uint32_t formed;   // they belong to a cluster
    bool has_takeover; // a peer waits with etcd's data
    bool has_empty;
};

static void
describe_peer(const struct replica *replica, uint32_t seat, struct findings *out)
{
    const struct paxos_config *config = paxos_config_of(replica_core(replica));
    const struct paxos_sight sight = advice_see(replica, seat);
    struct paxos_id own = replica_settings_of(replica)->core.origin;
    const char *name = replica_name(replica, seat);
    uint64_t revision = kv_revision(replica_state(replica));
    bool is_in_config = config->member_count > 0 &&
                        field_same_id(sight.incarnation, config->incarnation[seat]);
    out->has_takeover |= sight.is_seen && origin_is_takeover(sight.cluster_id);
    if (!sight.is_seen) {
        out->silent |= 1u << seat;
    } else if (sight.names_us || is_in_config || field_same_id(sight.cluster_id, own)) {
        return;
    } else if (origin_is_takeover(sight.cluster_id)) {
        uint64_t other = origin_revision_near(sight.cluster_id, revision);
        const struct wire_rank *ranks = replica_ranks(replica)->heard;
        bool is_apart =
            ranks[seat].group != 0 &&
            ranks[seat].group != ranks[replica_settings_of(replica)->core.seat].group;
        error_add(&out->text, "; %s has revision %llu%s", name, (unsigned long long)other,
                  is_apart            ? " with another member list or cluster ID"
                  : other == revision ? " with other data"
                                      : "");
    } else if (id_is_none(sight.cluster_id) || origin_is_one(sight.cluster_id)) {
        error_add(&out->text, "; %s has no data of etcd", name);
        out->has_empty = true;
    } else {
        out->formed |= 1u << seat;
    }
}

static void add_remedies(const struct replica *replica,
                         const struct findings *findings,
                         struct error *out)
{
    if (findings->has_empty || replica_ranks(replica)->verdict == RANK_CONFLICT) {
        error_add(
            out,
            ". The members differ, so no cluster forms. Stop them, start etcd again "
            "on all%s, wait until all have caught up, and swap again. Or restore "
            "one snapshot on all",
            findings->has_empty ? " (remove and add a member that has lost its data)"
                                : "");
    }
    advice_add_seats(
        replica, ". The directories of ", findings->formed,
        " belong to a cluster of consens already. If etcd has run since, this node has "
        "the newer data: undo the swap on those (move-from-etcd.md), and restart them. "
        "For a restore, replace them too. To give up this node's data and join that "
        "cluster, move it aside and set initial-cluster-state=existing",
        out);
    advice_add_seats(replica, ". There is no response from ", findings->silent,
                     ": the cluster forms once all members are swapped."
                     " If one is lost for good, "
                     "start etcd again and run etcdctl member remove first",
                     out);
}

bool takeover_advice_add(const struct replica *replica, struct error *out)
{
    const struct paxos_settings *core = &replica_settings_of(replica)->core;
    bool is_own = origin_is_takeover(core->origin);
    struct findings findings = {.has_empty = !is_own};
    if (!id_is_none(replica_ranks(replica)->wanted)) {
        error_add(out, "%s waits to take over from etcd, and fetches the data of %s",
                  replica_own_name(replica),
                  replica_name(replica, replica_ranks(replica)->best));
        return true;
    }
    SEATS_FOREACH(seat, seats_of_members(replica) & ~(1u << core->seat))
    {
        describe_peer(replica, seat, &findings);
    }
    if (paxos_config_of(replica_core(replica))->started != 0) {
        bool is_left = is_own && findings.text.text[0] != '\0' && findings.has_takeover &&
                       replica_view(replica)->accepted.round == 0;
        if (is_left) {
            error_add(out,
                      "%s has taken over from etcd, but has not served, and other "
                      "members have imported again. Their data may be newer, so do not "
                      "recover from this node: stop it, undo its swap "
                      "(move-from-etcd.md), and start it again",
                      replica_own_name(replica));
        }
        return is_left;
    }
    if (!is_own && !findings.has_takeover) {
        return false;
    }
    error_add(out, "%s waits to take over from etcd, ", replica_own_name(replica));
    if (is_own) {
        error_add(out, "and has revision %llu",
                  (unsigned long long)kv_revision(replica_state(replica)));
    } else {
        error_add(out, "but has no data of etcd");
    }
    error_add(out, "%s", findings.text.text);
    add_remedies(replica, &findings, out);
    return true;
}
