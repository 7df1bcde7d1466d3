/*
 * node_stats.h - the state of the node's secrets, certificates, handshakes, peers and data
 * directory, for /-/status and the metrics. The service asks for it with each such request
 * (service_callbacks.describe).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_REPORTS_NODE_STATS_H
#define CONSENS_ENGINE_SERVICE_REPORTS_NODE_STATS_H

#include "base/error.h"
#include "base/json.h"
#include "engine/service/access/usage.h"

enum { NODE_STATS_FINGERPRINT_BYTES = 16 };

enum node_stats_warning {
    NODE_STATS_WARNING_PEERS,       // a peer has another secret, or none
    NODE_STATS_WARNING_CERTIFICATE, // it expires soon, or cannot be reloaded
    NODE_STATS_WARNING_SECRET,      // its file is unusable, or open to all local users
    NODE_STATS_WARNING_ETCD,        // the data directory is also etcd's
    NODE_STATS_WARNING_ALONE,       // a cluster of one has peers in its settings
    NODE_STATS_WARNING_REALM,       // a node of another realm has called
    NODE_STATS_WARNING_CLUSTERS,    // another one runs
    NODE_STATS_WARNING_BOOTSTRAP,   // the node or an order waits
    NODE_STATS_WARNING_RECOVER,     // force-new-cluster is set, or a removed setting
    // it is too small; the service adds this one (history_misses.h)
    NODE_STATS_WARNING_HISTORY,
    NODE_STATS_WARNING_FILES, // clients use nearly all open files
    NODE_STATS_WARNING_AUDIT, // its lines are lost, or a crash would lose them
    NODE_STATS_WARNINGS,
};

struct security_stats { // all 0 before the node fills it in
    uint32_t secret_count;
    char fingerprints[SERVICE_ROOTS_MAX][NODE_STATS_FINGERPRINT_BYTES]; // in file order
    uint64_t certificate_expiry_s; // Unix time; 0: no certificate
    uint64_t client_ca_expiry_s;   // likewise, of server/tls/client-ca
    uint64_t client_handshakes_refused;
    uint64_t peer_handshakes_refused;
    uint64_t audit_queued_count; // lines
    uint64_t audit_lost_count;
    uint64_t peer_sent_bytes[PAXOS_MEMBERS_MAX]; // by member index
    uint64_t peer_dropped_frames[PAXOS_MEMBERS_MAX];
    struct error warnings[NODE_STATS_WARNINGS]; // "": none
    const struct caller_usage *usage;           // the service adds this
    uint32_t cut_peers;                         // and this: peer_reports_find_cut()
    uint32_t too_old_peers;                     // and peer_reports_find_too_old()
    bool hides_users; // the service sets it for a caller without a credential
};

/* `security` is an enum service_security. */
void node_stats_write_status(const struct security_stats *stats,
                             uint32_t security,
                             struct json *json);
void node_stats_write_metrics(const struct security_stats *stats,
                              const struct callers *callers,
                              struct cs_buffer *out);
void node_stats_write_audit(const struct security_stats *stats, struct cs_buffer *out);

#endif
