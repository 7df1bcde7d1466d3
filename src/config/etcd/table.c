#include "config/etcd/table.h"

#include "base/check.h"

#include <string.h>

static const char TOKENS[] =
    "the cluster signs logins with its own key, and accepts no JWT";
static const char SYNCS[] =
    "the node still syncs each write; CONSENS_LOG_DURABILITY=none turns that off";
static const char QUORUM[] = "the checks of a change of members cannot be turned off";
static const char NO_V2[] = "there is no v2 API; its clients must change to v3";
static const char GATEWAY[] =
    "the JSON gateway stays on, and checks certificates and rights as gRPC does";
static const char PEER_SECRET[] =
    "Peers use no certificates: the cluster's secret admits them, and encrypts their "
    "traffic. Remove the setting, keep the https:// URLs, and give the "
    "secret only to members";
static const char HOSTS[] =
    "Remove it. Without TLS, browsers are served only under IP addresses, localhost, "
    "the node's own names, and the hosts in CONSENS_HTTP_NAMES";
static const char ACCOUNTS[] =
    "Remove it. Set client-cert-auth, add a user for each CN, and run etcdctl auth "
    "enable";
static const char LIST_MEMBERS[] =
    "Remove it, and list the members in initial-cluster: NAME=URL,NAME=URL,NAME=URL";
static const char NO_PROXY[] =
    "Remove it. Give clients the URLs of all members, or run etcd's own grpc-proxy";

// clang-format off
#define HONORED(name, type)  {name, AS_ETCD_##type, AS_ETCD_HONORED, nullptr, nullptr}
#define PROTECTS(name, type) {name, AS_ETCD_##type, AS_ETCD_PROTECTS, nullptr, nullptr}
#define PEER_TLS(name, type) {name, AS_ETCD_##type, AS_ETCD_PEER_TLS, nullptr, nullptr}
#define IGNORED(name, type)  {name, AS_ETCD_##type, AS_ETCD_IGNORED, nullptr, nullptr}

static const struct as_etcd_row ROWS[] = {
    HONORED("name", TEXT),
    HONORED("data-dir", TEXT),
    HONORED("wal-dir", TEXT),
    HONORED("config-file", TEXT),
    HONORED("max-learners", NUMBER),
    HONORED("listen-client-urls", TEXT),
    HONORED("listen-client-http-urls", TEXT),
    HONORED("listen-metrics-urls", TEXT),
    HONORED("listen-peer-urls", TEXT),
    HONORED("advertise-client-urls", TEXT),
    HONORED("initial-advertise-peer-urls", TEXT),
    HONORED("initial-cluster", TEXT),
    HONORED("initial-cluster-state", TEXT),
    HONORED("initial-cluster-token", TEXT),
    HONORED("force-new-cluster", BOOL),
    HONORED("log-level", TEXT),
    HONORED("log-outputs", TEXT),
    HONORED("self-signed-cert-validity", NUMBER),
    HONORED("debug", BOOL),
    HONORED("quota-backend-bytes", BYTES),
    HONORED("auto-compaction-mode", TEXT),
    HONORED("auto-compaction-retention", TEXT),
    HONORED("watch-progress-notify-interval", DURATION),

    PROTECTS("cert-file", TEXT),
    PROTECTS("key-file", TEXT),
    PROTECTS("trusted-ca-file", TEXT),
    PROTECTS("client-cert-auth", BOOL),
    PROTECTS("client-crl-file", TEXT),
    PROTECTS("client-cert-allowed-hostname", TEXT),
    PROTECTS("cipher-suites", TEXT),
    PROTECTS("tls-min-version", TEXT),
    PROTECTS("tls-max-version", TEXT),
    PROTECTS("auto-tls", BOOL),
    PROTECTS("peer-auto-tls", BOOL),
    PROTECTS("cors", TEXT),
    PROTECTS("bcrypt-cost", NUMBER),
    PROTECTS("auth-token-ttl", SECONDS),

    PEER_TLS("peer-cert-file", TEXT),
    PEER_TLS("peer-key-file", TEXT),
    PEER_TLS("peer-trusted-ca-file", TEXT),
    PEER_TLS("peer-client-cert-auth", BOOL),
    PEER_TLS("peer-client-cert-file", TEXT),
    PEER_TLS("peer-client-key-file", TEXT),
    PEER_TLS("peer-skip-client-san-verification", BOOL),

    {"auth-token", AS_ETCD_TEXT, AS_ETCD_WARNED, "simple", TOKENS},
    {"unsafe-no-fsync", AS_ETCD_BOOL, AS_ETCD_WARNED, "false", SYNCS},
    {"strict-reconfig-check", AS_ETCD_BOOL, AS_ETCD_WARNED, "true", QUORUM},
    {"enable-v2", AS_ETCD_BOOL, AS_ETCD_WARNED, "false", NO_V2},
    {"enable-v2v3", AS_ETCD_TEXT, AS_ETCD_WARNED, nullptr, NO_V2},
    {"enable-grpc-gateway", AS_ETCD_BOOL, AS_ETCD_WARNED, "true", GATEWAY},

    {"peer-crl-file", AS_ETCD_TEXT, AS_ETCD_REFUSED, nullptr, PEER_SECRET},
    {"peer-cert-allowed-cn", AS_ETCD_TEXT, AS_ETCD_REFUSED, nullptr, PEER_SECRET},
    {"peer-cert-allowed-hostname", AS_ETCD_TEXT, AS_ETCD_REFUSED, nullptr, PEER_SECRET},
    {"client-cert-allowed-cn", AS_ETCD_TEXT, AS_ETCD_REFUSED, nullptr, ACCOUNTS},
    {"host-whitelist", AS_ETCD_TEXT, AS_ETCD_REFUSED, "*", HOSTS},
    {"discovery", AS_ETCD_TEXT, AS_ETCD_REFUSED, nullptr, LIST_MEMBERS},
    {"discovery-srv", AS_ETCD_TEXT, AS_ETCD_REFUSED, nullptr, LIST_MEMBERS},
    {"discovery-token", AS_ETCD_TEXT, AS_ETCD_REFUSED, nullptr, LIST_MEMBERS},
    {"discovery-endpoints", AS_ETCD_TEXT, AS_ETCD_REFUSED, nullptr, LIST_MEMBERS},
    {"proxy", AS_ETCD_TEXT, AS_ETCD_REFUSED, "off", NO_PROXY},

    IGNORED("backend-batch-interval", DURATION),
    IGNORED("backend-batch-limit", NUMBER),
    IGNORED("backend-bbolt-freelist-type", TEXT),
    IGNORED("bootstrap-defrag-threshold-megabytes", NUMBER),
    IGNORED("client-cert-file", TEXT),
    IGNORED("client-key-file", TEXT),
    IGNORED("compact-hash-check-enabled", BOOL),
    IGNORED("compact-hash-check-time", DURATION),
    IGNORED("compaction-batch-limit", NUMBER),
    IGNORED("compaction-sleep-interval", DURATION),
    IGNORED("corrupt-check-time", DURATION),
    IGNORED("discovery-cacert", TEXT),
    IGNORED("discovery-cert", TEXT),
    IGNORED("discovery-dial-timeout", DURATION),
    IGNORED("discovery-fallback", TEXT),
    IGNORED("discovery-insecure-skip-tls-verify", BOOL),
    IGNORED("discovery-insecure-transport", BOOL),
    IGNORED("discovery-keepalive-time", DURATION),
    IGNORED("discovery-keepalive-timeout", DURATION),
    IGNORED("discovery-key", TEXT),
    IGNORED("discovery-password", TEXT),
    IGNORED("discovery-proxy", TEXT),
    IGNORED("discovery-request-timeout", DURATION),
    IGNORED("discovery-srv-name", TEXT),
    IGNORED("discovery-user", TEXT),
    IGNORED("distributed-tracing-address", TEXT),
    IGNORED("distributed-tracing-instance-id", TEXT),
    IGNORED("distributed-tracing-sampling-rate", NUMBER),
    IGNORED("distributed-tracing-service-name", TEXT),
    IGNORED("downgrade-check-time", DURATION),
    IGNORED("election-timeout", MS),
    IGNORED("enable-distributed-tracing", BOOL),
    IGNORED("enable-lease-checkpoint-persist", BOOL),
    IGNORED("enable-lease-checkpoint", BOOL),
    IGNORED("enable-log-rotation", BOOL),
    IGNORED("enable-pprof", BOOL),
    IGNORED("feature-gates", TEXT),
    IGNORED("grpc-keepalive-interval", DURATION),
    IGNORED("grpc-keepalive-min-time", DURATION),
    IGNORED("grpc-keepalive-timeout", DURATION),
    IGNORED("heartbeat-interval", MS),
    IGNORED("initial-corrupt-check", BOOL),
    IGNORED("initial-election-tick-advance", BOOL),
    IGNORED("log-format", TEXT),
    IGNORED("log-output", TEXT),
    IGNORED("log-package-levels", TEXT),
    IGNORED("log-rotation-config-json", TEXT),
    IGNORED("logger", TEXT),
    IGNORED("max-concurrent-streams", NUMBER),
    IGNORED("max-request-bytes", BYTES),
    IGNORED("max-snapshots", NUMBER),
    IGNORED("max-txn-ops", NUMBER),
    IGNORED("max-wals", NUMBER),
    IGNORED("memory-mlock", BOOL),
    IGNORED("metrics", TEXT),
    IGNORED("pre-vote", BOOL),
    IGNORED("proxy-dial-timeout", NUMBER),
    IGNORED("proxy-failure-wait", NUMBER),
    IGNORED("proxy-read-timeout", NUMBER),
    IGNORED("proxy-refresh-interval", NUMBER),
    IGNORED("proxy-write-timeout", NUMBER),
    IGNORED("raft-read-timeout", DURATION),
    IGNORED("raft-write-timeout", DURATION),
    IGNORED("snapshot-catch-up-entries", NUMBER),
    IGNORED("snapshot-catchup-entries", NUMBER),
    IGNORED("snapshot-count", NUMBER),
    IGNORED("socket-reuse-address", BOOL),
    IGNORED("socket-reuse-port", BOOL),
    IGNORED("stop-grpc-service-on-defrag", BOOL),
    IGNORED("txn-mode-write-with-shared-buffer", BOOL),
    IGNORED("v2-deprecation", TEXT),
    IGNORED("warning-apply-duration", DURATION),
    IGNORED("warning-unary-request-duration", DURATION),
    // etcd itself ignores these.
    IGNORED("cluster-active-size", ANY),
    IGNORED("cluster-remove-delay", ANY),
    IGNORED("cluster-sync-interval", ANY),
    IGNORED("config", ANY),
    IGNORED("force", ANY),
    IGNORED("max-result-buffer", ANY),
    IGNORED("max-retry-attempts", ANY),
    IGNORED("peer-election-timeout", ANY),
    IGNORED("peer-heartbeat-interval", ANY),
    IGNORED("retry-interval", ANY),
    IGNORED("snapshot", ANY),
    IGNORED("test.coverprofile", ANY),
    IGNORED("test.outputdir", ANY),
    IGNORED("v", ANY),
    IGNORED("vv", ANY),
};
// clang-format on

const struct log_term AS_ETCD_GLOSSARY[] = {
    {"--join", "etcdctl member add and initial-cluster-state=existing"},
    {"server/join", "initial-cluster-state=existing"},
    {"CONSENS_NODES", "initial-cluster"},
    {"--adopt", "CONSENS_ADOPT=1"},
    {"--node", "--name"},
    {"--data", "--data-dir"},
    {"`data`", "--data-dir"},
    {"--secret", "CONSENS_SECRET"},
    {"cluster/secret", "CONSENS_SECRET, or consens.secret beside peer-key-file"},
    {"peer-advertise", "--initial-advertise-peer-urls"},
    {"server/tls/certificate", "--cert-file"},
    {"server/tls/key", "--key-file"},
    {"server/tls/client-ca", "--trusted-ca-file"},
    {"server/limits/memory", "CONSENS_LIMITS_MEMORY and --quota-backend-bytes"},
    {"server/limits/history", "CONSENS_LIMITS_HISTORY"},
    {"server/heartbeat", "CONSENS_HEARTBEAT"},
    {"server/http/threads", "CONSENS_HTTP_THREADS"},
    {"server/http/names", "CONSENS_HTTP_NAMES"},
    {"consens recover", "consens recover FILE --data-dir DIR"},
    {"consens snapshot restore", "consens snapshot restore --data-dir DIR"},
    {"consens member rm", "etcdctl member remove"},
    {"consens member ls", "etcdctl member list"},
    {},
};

enum { ROW_COUNT = sizeof ROWS / sizeof ROWS[0] };
static_assert(ROW_COUNT <= (int)AS_ETCD_ROWS_MAX, "each row has a value");

size_t as_etcd_row_count(void)
{
    return ROW_COUNT;
}

const struct as_etcd_row *as_etcd_row(size_t index)
{
    CHECK(index < ROW_COUNT);
    return &ROWS[index];
}

size_t as_etcd_row_index(const struct as_etcd_row *row)
{
    return (size_t)(row - ROWS);
}

static const char *without_prefix(const char *name)
{
    static const char PREFIX[] = "experimental-";
    return name + (strncmp(name, PREFIX, strlen(PREFIX)) == 0 ? strlen(PREFIX) : 0);
}

const struct as_etcd_row *as_etcd_find_row(const char *name)
{
    name = without_prefix(name);
    for (size_t i = 0; i < ROW_COUNT; i++) {
        if (strcmp(ROWS[i].name, name) == 0) {
            return &ROWS[i];
        }
    }
    return nullptr;
}

const struct as_etcd_row *as_etcd_suggest_row(const char *name)
{
    const char *names[ROW_COUNT];
    for (size_t i = 0; i < ROW_COUNT; i++) {
        names[i] = ROWS[i].name;
    }
    const char *nearest = name_find_nearest(without_prefix(name), names, ROW_COUNT);
    return nearest != nullptr ? as_etcd_find_row(nearest) : nullptr;
}

bool as_etcd_row_protects(const struct as_etcd_row *row)
{
    return row->treatment == AS_ETCD_PROTECTS || row->treatment == AS_ETCD_PEER_TLS ||
           row->treatment == AS_ETCD_REFUSED;
}
