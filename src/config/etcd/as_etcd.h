/*
 * as_etcd.h - the settings of a node that was started as etcd, where `struct settings` has no
 * field for them.
 *
 * Thread: any; built before the threads start, constant afterwards.
 */
#ifndef CONSENS_CONFIG_ETCD_AS_ETCD_H
#define CONSENS_CONFIG_ETCD_AS_ETCD_H

#include <stdint.h>

#define AS_ETCD_VERSION "3.7.4" // etcd/api/etcd.h says why

enum {
    AS_ETCD_LISTENERS_MAX = 16,
    AS_ETCD_PEER_LISTENERS_MAX = 4,
    AS_ETCD_ADDRESS_BYTES = 112, // the longest path of a Unix socket
    AS_ETCD_TEXT_BYTES = 1024,
    AS_ETCD_CLUSTER_BYTES = 8192,
};

struct as_etcd_listener {
    char address[AS_ETCD_ADDRESS_BYTES]; // host:port with a numeric host, or a path
    bool is_unix;                        // the address is a path
    bool is_tls;
    bool is_metrics; // it serves only /metrics and the health checks
};

struct as_etcd_tls { // the certificate, its key and the CA are those of server/tls
    char cipher_suites[2 * AS_ETCD_TEXT_BYTES]; // IANA names, separated by commas
    uint32_t version_min;                       // 12 or 13; 0: not set
    uint32_t version_max;
    char crl[AS_ETCD_TEXT_BYTES];           // a file of revoked client certificates
    char allowed_hosts[AS_ETCD_TEXT_BYTES]; // of client certificates, separated by commas
    bool names_accounts;        // client-cert-auth: a certificate's CN names an account
    uint32_t self_signed_years; // of the certificate of auto-tls; 0: off
};

struct as_etcd { // all zero: the node was started by `consens server`
    bool is_on;
    bool forces_new_cluster;
    uint32_t listener_count;
    struct as_etcd_listener listeners[AS_ETCD_LISTENERS_MAX];
    struct as_etcd_tls tls;
    // Further addresses of the peer port, as tcp://host:port.
    uint32_t peer_listener_count;
    char peer_listeners[AS_ETCD_PEER_LISTENERS_MAX][AS_ETCD_ADDRESS_BYTES];
    // It secures the peers only, and `secret` stays empty. "": the peers' URLs have http://.
    char peer_secret[AS_ETCD_TEXT_BYTES];
    char default_secret[AS_ETCD_TEXT_BYTES]; // becomes peer_secret if a URL has https://
    bool is_peer_closed;    // that file is missing, so the node must stay alone
    bool has_peer_auto_tls; // https:// does not demand that file
    bool is_peer_anonymous; // so the peers encrypt, and authenticate nobody
    // These three are verbatim, separated by commas.
    char client_urls[AS_ETCD_TEXT_BYTES];
    char peer_urls[AS_ETCD_TEXT_BYTES];
    char initial_cluster[AS_ETCD_CLUSTER_BYTES];
    char cluster_token[AS_ETCD_TEXT_BYTES];
    char
        directory[AS_ETCD_TEXT_BYTES]; // data-dir; the node's own is member/consens in it
    char wal_directory[AS_ETCD_TEXT_BYTES]; // wal-dir, or ""
    char cors[AS_ETCD_TEXT_BYTES];          // origins, separated by commas; "": not set
    uint64_t quota_bytes;                   // quota-backend-bytes; 0: not set
    int64_t request_bytes_max;              // max-request-bytes; 0: not set
    int64_t txn_operations_max;             // max-txn-ops; 0: not set
    uint32_t learners_max;                  // max-learners; 0: not set
    uint32_t bcrypt_cost;                   // 0: not set
    int64_t lease_min_s;                    // of etcd with these flags
    uint32_t login_ttl_s;                   // auth-token-ttl; 0: not set
};

#endif
