#include "engine/service/pending/cluster.h"

#include "base/extremes.h"
#include "engine/kv/etcd.h"
#include "engine/kv/store/member_table.h"
#include "engine/paxos/member_health.h"
#include "engine/service/members/member_set.h"
#include "engine/service/members/unavailability.h"
#include "protocol/wire/cluster.h"

#include <stdlib.h>

enum { NODE_BITS = 20 }; // of a term; the round has the 32 above them

/*
 * A founder's node number is its index plus 1. That of a later member is 32 random bits, of which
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

static const struct member_table *table_of(const struct replica *replica)
{
    return kv_member_table(replica_state(replica));
}

uint64_t cluster_id_of_member(const struct replica *replica, const char *name)
{
    const struct member_entry *entry =
        member_table_find_name(table_of(replica), view_of_text(name));
    return entry != nullptr ? entry->id : cluster_member_id(view_of_text(name));
}

/* The accepted ballot is that of the last leader that this node followed. */
void cluster_stamp(const struct replica *replica,
                   const struct identity *identity,
                   struct response *response)
{
    const struct member_table *table = table_of(replica);
    if (identity->is_etcd && table->count > 0) {
        response->member_id = cluster_id_of_member(replica, replica_own_name(replica));
    }
    if (!identity->is_etcd || identity->visibility == SEES_NOTHING ||
        response->result.status == CS_UNAUTHORIZED) {
        return;
    }
    uint64_t id = paxos_config_of(replica_core(replica))->cluster_id.high;
    response->cluster_id = table->cluster_id != 0 ? table->cluster_id : id != 0 ? id : 1;
    response->term = cluster_term_of(replica_view(replica)->accepted);
}

bool cluster_is_full(const struct replica *replica)
{
    uint64_t bytes = kv_bytes(replica_state(replica)) + kv_growth_max(1, 1);
    return bytes > replica_state_limit(replica).bytes_max ||
           paxos_lacks_space(replica_core(replica));
}

/* A node reports its own full disk even while it serves, because that will not last (H8). */
static bool reports_full(const struct replica *replica)
{
    return cluster_is_full(replica) || replica_storage_of(replica).space_error != nullptr;
}

bool cluster_is_learner(const struct replica *replica)
{
    uint32_t own = replica_settings_of(replica)->core.member_index;
    return unavailability_find(replica, OBSTACLE_LEARNER) != 0 ||
           member_kind_of(replica, own) != MEMBER_KIND_VOTER;
}

static uint32_t find_problems(const struct replica *replica, bool serves_etcd)
{
    bool is_joining =
        unavailability_find(replica, OBSTACLE_LEARNER | OBSTACLE_NO_VOTE) != 0;
    return (reports_full(replica) ? PROBLEM_FULL : 0u) |
           (cluster_is_learner(replica) ? PROBLEM_NO_VOTE : 0u) |
           (is_joining ? PROBLEM_JOINING : 0u) |
           (serves_etcd && replica_has_state(replica) ? 0u : PROBLEM_UNREADABLE);
}

static void take_entry(const struct member_entry *entry, struct cluster_member *member)
{
    member->id = entry->id;
    member->is_unstarted = entry->stage != ENTRY_STARTED;
    member->peer_urls = entry->peer_urls;
    member->client_urls = entry->client_urls;
}

/* Config may be ahead of this node's state, in which the reservation has no name yet. */
static const struct member_entry *find_entry(const struct replica *replica,
                                             uint32_t member)
{
    const struct member_info *info = replica_member_info(replica, member);
    const struct member_entry *named =
        member_table_find_name(table_of(replica), view_of_text(info->name));
    const struct member_entry *placed =
        member_table_find_urls(table_of(replica), view_of_text(info->peer));
    return named == nullptr && placed != nullptr && placed->stage == ENTRY_RESERVED
               ? placed
               : named;
}

static int compare_ids(const void *left, const void *right)
{
    return compare_numbers(((const struct cluster_member *)left)->id,
                           ((const struct cluster_member *)right)->id);
}

/* A started entry whose name Config lacks is about to be dropped (Z15). */
static void list_members(const struct replica *replica,
                         enum visibility visibility,
                         struct cluster_report *report)
{
    const struct member_table *table = table_of(replica);
    uint32_t shown = 0; // mask of entries
    MEMBER_SET_FOREACH(member_index, member_set_of_members(replica))
    {
        struct cluster_member *member = &report->members[report->member_count++];
        const struct member_entry *entry = find_entry(replica, member_index);
        enum member_kind membership = member_kind_of(replica, member_index);
        member->name = view_of_text(replica_name(replica, member_index));
        member->id = cluster_member_id(member->name);
        member->url = kv_url_of(replica_state(replica), member->name);
        member->is_learner =
            visibility != SEES_NOTHING && membership != MEMBER_KIND_VOTER;
        if (visibility == SEES_ALL) {
            member->peer = view_of_text(replica_member_info(replica, member_index)->peer);
        }
        if (entry != nullptr) {
            take_entry(entry, member);
            member->is_learner = entry->is_learner || membership == MEMBER_KIND_REPLICA;
            shown |= 1u << (entry - table->entries);
        }
    }
    for (uint32_t i = 0; i < table->count; i++) {
        const struct member_entry *entry = &table->entries[i];
        if (!mask_has(shown, i) && entry->stage < ENTRY_ADMITTED) {
            struct cluster_member *member = &report->members[report->member_count++];
            take_entry(entry, member);
            member->is_learner = entry->is_learner;
            member->is_reserved = true;
        }
    }
    if (table->count > 0) {
        qsort(report->members, report->member_count, sizeof *report->members,
              compare_ids);
    }
}

void cluster_write_report(const struct replica *replica,
                          enum visibility visibility,
                          bool serves_etcd,
                          struct cs_buffer *out)
{
    const struct kv *kv = replica_state(replica);
    struct cluster_report report = {.problems = find_problems(replica, serves_etcd)};
    list_members(replica, visibility, &report);
    const char *leader = replica_leader_name(replica);
    report.leader = view_of_text(replica_hears_quorum(replica) ? leader : nullptr);
    if (visibility != SEES_NOTHING) {
        report.state_bytes_max = replica_state_limit(replica).bytes_max;
        report.is_full = reports_full(replica) || replica_lacks_room(replica);
        report.compaction_mark = kv_compaction_mark(kv);
    }
    if (visibility == SEES_ALL) {
        report.decided = replica_view(replica)->decided;
        report.applied = replica_applied(replica);
        report.state_bytes = kv_bytes(kv);
    }
    cluster_report_pack(out, &report);
}
