#include "engine/service/reports/etcd_metrics.h"

#include "engine/kv/etcd.h"
#include "engine/service/members/member_set.h"
#include "engine/service/members/unavailability.h"
#include "engine/service/pending/cluster.h"
#include "protocol/wire/traffic.h"

#include <inttypes.h>
#include <stdio.h>

struct id_text {
    char digits[17];
};

static struct id_text id_of(const struct replica *replica, const char *name)
{
    struct id_text id;
    (void)snprintf(id.digits, sizeof id.digits, "%" PRIx64,
                   cluster_id_of_member(replica, name));
    return id;
}

static void write_role(const struct replica *replica, struct cs_buffer *out)
{
    bool has_leader =
        replica_leader_name(replica) != nullptr && replica_hears_quorum(replica);
    metric_write_gauge(out, "etcd_server_has_leader",
                       "1 if this node has a leader and a quorum.", has_leader);
    metric_write_gauge(out, "etcd_server_is_leader", "1 if this node is that leader.",
                       has_leader && replica_view(replica)->role == PAXOS_LEADER);
    metric_write_gauge(out, "etcd_server_is_learner",
                       "1 if this node is a learner or a replica.",
                       cluster_is_learner(replica));
    metric_write_counter(out, "etcd_server_leader_changes_seen_total",
                         "Times that another node has become leader, with the first.",
                         replica_stats_of(replica)->leader_changes);
    metric_write_untyped(out, "etcd_server_snapshot_apply_in_progress_total",
                         "1 while this node receives a peer's snapshot.",
                         replica_is_receiving(replica));
}

static void write_log(const struct status_facts *facts, struct cs_buffer *out)
{
    const struct replica *replica = facts->replica;
    const struct replica_stats *stats = replica_stats_of(replica);
    struct metric syncs =
        metric_of(out, "histogram", "etcd_disk_wal_fsync_duration_seconds",
                  "Time to write a block of the log and sync it.");
    metric_write_counter(out, "etcd_server_proposals_committed_total",
                         "Committed slots of the log. Each holds a batch of writes.",
                         replica_view(replica)->decided);
    metric_write_counter(out, "etcd_server_proposals_applied_total",
                         "Applied slots of the log.", replica_applied(replica));
    metric_write_gauge(out, "etcd_server_proposals_pending",
                       "Writes of this node's clients that wait for their commit.",
                       facts->writes_pending);
    metric_write_counter(out, "etcd_server_proposals_failed_total",
                         "Writes of this node's clients that were not committed in time.",
                         facts->writes_failed);
    metric_write_counter(out, "etcd_disk_wal_write_bytes_total",
                         "Bytes written to the log.", stats->log_bytes);
    if (facts->settings->durability != WAL_NONE) {
        metric_add_timings(&syncs, nullptr, &stats->syncs);
    }
}

/* A node that still fetches its data has no size: the jump would look like growth. */
static void write_size(const struct replica *replica, struct cs_buffer *out)
{
    const struct kv *kv = replica_state(replica);
    uint64_t bytes_max = replica_state_limit(replica).bytes_max;
    if (unavailability_find(replica, OBSTACLE_LEARNER | OBSTACLE_NO_STATE |
                                         OBSTACLE_RECEIVING) == 0) {
        metric_write_gauge(out, "etcd_mvcc_db_total_size_in_bytes",
                           "Size of the data, as the quota counts it.", kv_bytes(kv));
        metric_write_gauge(out, "etcd_mvcc_db_total_size_in_use_in_bytes",
                           "The same: there is nothing to defragment.", kv_bytes(kv));
    }
    if (bytes_max != UINT64_MAX) {
        metric_write_gauge(
            out, "etcd_server_quota_backend_bytes",
            "The smallest memory or disk limit among the reachable voters.", bytes_max);
    }
}

static void write_keys(const struct status_facts *facts, struct cs_buffer *out)
{
    const struct kv *kv = replica_state(facts->replica);
    const struct kv_counts *counts = kv_counts_of(kv);
    metric_write_untyped(out, "etcd_debugging_mvcc_keys_total", "Number of keys.",
                         kv_item_count(kv));
    metric_write_gauge(out, "etcd_debugging_mvcc_current_revision",
                       "The revision of this node.", kv_revision(kv));
    metric_write_gauge(out, "etcd_debugging_mvcc_compact_revision",
                       "The revision of the last Compact, or 0.", kv_compaction_mark(kv));
    metric_write_untyped(out, "etcd_debugging_mvcc_watcher_total",
                         "Number of open watches.", facts->watches);
    metric_write_counter(out, "etcd_mvcc_put_total", "Keys written.", counts->puts);
    metric_write_counter(out, "etcd_mvcc_delete_total", "Keys deleted.", counts->deletes);
}

static void write_leases(const struct status_facts *facts, struct cs_buffer *out)
{
    const struct kv_counts *counts = kv_counts_of(replica_state(facts->replica));
    const struct traffic *traffic = facts->settings->traffic;
    metric_write_counter(out, "etcd_debugging_lease_granted_total", "Leases granted.",
                         counts->leases_granted);
    metric_write_counter(out, "etcd_debugging_lease_revoked_total",
                         "Leases revoked or expired.", counts->leases_ended);
    metric_write_counter(out, "etcd_debugging_server_lease_expired_total",
                         "Leases expired.", counts->leases_expired);
    if (traffic != nullptr) {
        metric_write_counter(out, "etcd_debugging_lease_renewed_total",
                             "Renewals by this node's clients.",
                             traffic->answers[OP_LEASE_RENEW][CS_OK]);
    }
}

/* ---- peers ---- */

static void write_by_peer(const struct replica *replica,
                          struct metric metric,
                          const char *label,
                          const uint64_t values[PAXOS_MEMBERS_MAX])
{
    MEMBER_SET_FOREACH(member, member_set_of_peers(replica))
    {
        const struct id_text id = id_of(replica, replica_name(replica, member));
        const struct metric_label labels[] = {{label, id.digits}, {}};
        metric_add(&metric, labels, values[member]);
    }
}

static void write_frames(const struct status_facts *facts, struct cs_buffer *out)
{
    const struct replica *replica = facts->replica;
    uint64_t received_bytes[PAXOS_MEMBERS_MAX];
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        received_bytes[member] = replica_stats_of(replica)->peers[member].received_bytes;
    }
    write_by_peer(replica,
                  metric_of(out, "counter", "etcd_network_peer_received_bytes_total",
                            "Bytes received from the peer."),
                  "From", received_bytes);
    write_by_peer(replica,
                  metric_of(out, "counter", "etcd_network_peer_sent_bytes_total",
                            "Bytes sent to the peer."),
                  "To", facts->stats->peer_sent_bytes);
    write_by_peer(replica,
                  metric_of(out, "counter", "etcd_network_peer_sent_failures_total",
                            "Messages dropped because the peer is unreachable or slow."),
                  "To", facts->stats->peer_dropped_frames);
}

static void write_contacts(const struct replica *replica, struct cs_buffer *out)
{
    const struct id_text own = id_of(replica, replica_own_name(replica));
    struct metric active = metric_of(out, "gauge", "etcd_network_active_peers",
                                     "1 if this node is in contact with the peer.");
    MEMBER_SET_FOREACH(member, member_set_of_peers(replica))
    {
        const struct id_text id = id_of(replica, replica_name(replica, member));
        const struct metric_label labels[] = {{"Local", own.digits},
                                              {"Remote", id.digits},
                                              {}};
        metric_add(&active, labels, replica_view(replica)->heard_mask >> member & 1u);
    }
}

static void write_round_trips(const struct replica *replica, struct cs_buffer *out)
{
    struct metric trips =
        metric_of(out, "histogram", "etcd_network_peer_round_trip_time_seconds",
                  "Time from a heartbeat to the peer's reply.");
    trips.has_alert_bound = true;
    MEMBER_SET_FOREACH(member, member_set_of_peers(replica))
    {
        const struct id_text id = id_of(replica, replica_name(replica, member));
        const struct metric_label labels[] = {{"To", id.digits}, {}};
        metric_add_timings(&trips, labels,
                           &replica_stats_of(replica)->peers[member].round_trips);
    }
}

void etcd_metrics_write(const struct status_facts *facts, struct cs_buffer *out)
{
    write_role(facts->replica, out);
    write_log(facts, out);
    write_size(facts->replica, out);
    write_keys(facts, out);
    write_leases(facts, out);
    write_frames(facts, out);
    write_contacts(facts->replica, out);
    write_round_trips(facts->replica, out);
    overview_write_backup_metrics(facts->overview, out);
}
