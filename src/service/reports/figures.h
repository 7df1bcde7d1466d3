/*
 * figures.h - the state of the node's secrets, certificates, handshakes, peers and data directory,
 * for /-/status and the metrics. The service asks for it with each such request
 * (service_callbacks.describe).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_FIGURES_H
#define CONSENS_SERVICE_FIGURES_H

#include "base/error.h"
#include "base/json.h"
#include "service/access/usage.h"

enum { FIGURES_FINGERPRINT_BYTES = 16 };

enum figures_warning {
    FIGURES_WARNING_PEERS,       // a peer has another secret, or none
    FIGURES_WARNING_CERTIFICATE, // it expires soon, or cannot be reloaded
    FIGURES_WARNING_SECRET,      // its file is unusable, or open to all local users
    FIGURES_WARNING_ETCD,        // the data directory is also etcd's
    FIGURES_WARNING_UNUSED,      // the cluster was founded beside unused data
    FIGURES_WARNING_ALONE,       // the settings would found a new cluster
    FIGURES_WARNING_REALM,       // a node of another realm has called
    FIGURES_WARNING_CLUSTERS,    // another one runs, or none is founded
    FIGURES_WARNING_RESTORE,     // server/restore is set
    FIGURES_WARNING_RECOVER,     // server/recover is set
    FIGURES_WARNING_HISTORY,     // it is too small; the service adds this one (misses.h)
    FIGURES_WARNING_FILES,       // clients use nearly all open files
    FIGURES_WARNINGS,
};

struct security_figures { // all 0 before the node fills it in
    uint32_t secret_count;
    char fingerprints[SERVICE_ROOTS_MAX][FIGURES_FINGERPRINT_BYTES]; // in file order
    uint64_t certificate_expiry_s; // Unix time; 0: no certificate
    uint64_t client_ca_expiry_s;   // likewise, of server/tls/client-ca
    uint64_t client_handshakes_refused;
    uint64_t peer_handshakes_refused;
    uint64_t peer_sent_bytes[PAXOS_MEMBERS_MAX]; // by seat
    uint64_t peer_dropped_frames[PAXOS_MEMBERS_MAX];
    struct error warnings[FIGURES_WARNINGS]; // "": none
    const struct usage *usage;               // the service adds this
};

/* `security` is an enum service_security. */
void figures_write_status(const struct security_figures *figures,
                          uint32_t security,
                          struct json *json);
void figures_write_metrics(const struct security_figures *figures,
                           const struct callers *callers,
                           struct cs_buffer *out);

#endif
