#include "service/pending/cluster.h"

#include "kv/etcd.h"
#include "service/members/obstacles.h"
#include "service/members/seats.h"
#include "wire/cluster.h"

enum { NODE_BITS = 20 }; // of a term; the round has the 32 above them

/*
 * A founder's node number is its seat plus 1. That of a later member is 32 random bits, of which
 * the highest 19 count: if two such members share these and lead in one round, they share a term.
 */
uint64_t cluster_term_of(struct paxos_ballot ballot)
{
    uint32_t node = ballot.node <= PAXOS_MEMBERS_MAX
                        ? ballot.node
                        : PAXOS_MEMBERS_MAX + 1 + (ballot.node >> (32 - NODE_BITS + 1));
    uint64_t term = (uint64_t)ballot.round << NODE_BITS | node;
    return term > 0 ? term : 1;
}

/* The accepted ballot is that of the last leader that this node followed. */
void cluster_stamp(const struct replica *replica,
                   const struct identity *identity,
                   struct response *response)
{
    if (!identity->is_etcd || identity->sight == SEES_NOTHING ||
        response->result.status == CS_UNAUTHORIZED) {
        return;
    }
    uint64_t id = paxos_config_of(replica_core(replica))->cluster_id.high;
    response->cluster_id = id != 0 ? id : 1;
    response->term = cluster_term_of(replica_view(replica)->accepted);
}

bool cluster_is_full(const struct replica *replica)
{
    uint64_t bytes = kv_bytes(replica_state(replica)) + kv_growth_max(1, 1);
    return bytes > replica_state_limit(replica).bytes_max ||
           replica_storage_of(replica).space_error != NULL;
}

bool cluster_is_learner(const struct replica *replica)
{
    uint32_t own = replica_settings_of(replica)->core.seat;
    return obstacles_find(replica, OBSTACLE_LEARNER) != 0 ||
           seats_membership(replica, own) != MEMBERSHIP_VOTER;
}

static uint32_t find_troubles(const struct replica *replica, bool serves_etcd)
{
    bool is_joining = obstacles_find(replica, OBSTACLE_LEARNER | OBSTACLE_NO_VOTE) != 0;
    return (cluster_is_full(replica) ? TROUBLE_FULL : 0u) |
           (cluster_is_learner(replica) ? TROUBLE_NO_VOTE : 0u) |
           (is_joining ? TROUBLE_JOINING : 0u) |
           (serves_etcd && replica_has_state(replica) ? 0u : TROUBLE_UNREADABLE);
}

void cluster_write_report(const struct replica *replica,
                          enum sight sight,
                          bool serves_etcd,
                          struct cs_buffer *out)
{
    const struct kv *kv = replica_state(replica);
    struct cluster_report report = {.troubles = find_troubles(replica, serves_etcd)};
    SEATS_FOREACH(seat, seats_of_members(replica))
    {
        struct cluster_member *member = &report.members[report.member_count++];
        member->name = view_of_text(replica_name(replica, seat));
        member->url = kv_url_of(kv, member->name);
        member->is_learner =
            sight != SEES_NOTHING && seats_membership(replica, seat) != MEMBERSHIP_VOTER;
        if (sight == SEES_ALL) {
            member->peer = view_of_text(replica_card(replica, seat)->peer);
        }
    }
    if (sight != SEES_NOTHING) {
        const char *leader = replica_leader_name(replica);
        report.leader = view_of_text(replica_hears_quorum(replica) ? leader : NULL);
        report.state_bytes_max = replica_state_limit(replica).bytes_max;
        report.is_full = cluster_is_full(replica);
        report.compaction_mark = kv_compaction_mark(kv);
    }
    if (sight == SEES_ALL) {
        report.decided = replica_view(replica)->decided;
        report.applied = replica_applied(replica);
        report.state_bytes = kv_bytes(kv);
    }
    cluster_report_pack(out, &report);
}
