/*
 * settings.h - one struct from defaults, file, environment and flags.
 *
 * Flags override the environment, which overrides the file, which overrides the defaults. The nodes
 * come from the file or, if it names none, from variables. Error messages include file, line
 * and key, and suggest a name where possible.
 *
 * Thread: any; built before the threads start, constant afterwards.
 */
#ifndef CONSENS_CONFIG_SETTINGS_H
#define CONSENS_CONFIG_SETTINGS_H

#include "base/log.h"
#include "config/environment.h"
#include "config/etcd/as_etcd.h"

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

enum {
    SETTINGS_NODES_MAX = 7,
    SETTINGS_NAME_BYTES = 64,
    SETTINGS_TEXT_BYTES = 272, // the longest host name, tcp:// and a port
    SETTINGS_HOSTS_BYTES = 1024,
    SETTINGS_PATH_BYTES = 1024,
    SETTINGS_OWN_HOSTS_BYTES = 4096,
};

#define SETTINGS_DATA_DEFAULT "./consens-data"
#define SETTINGS_NAME_DEFAULT "n1" // of the node that CONSENS_HTTP alone describes

struct as_etcd_raw_settings;
struct error;
struct fault_switch;
struct keyring;
struct takeover;

enum settings_security {
    SETTINGS_OPEN,   // no secret: neither encryption nor authentication
    SETTINGS_MIXED,  // a secret and `insecure`: both are optional
    SETTINGS_SECURE, // only HTTPS and CURVE
};

enum settings_durability : uint32_t {
    SETTINGS_SYNC = 0,
    SETTINGS_INTERVAL,
    SETTINGS_NONE
};

/* The addresses of the node being started are numeric; those of the others may be names. */
struct settings_node {
    char name[SETTINGS_NAME_BYTES];
    char http[SETTINGS_TEXT_BYTES];           // host:port
    char peer[SETTINGS_TEXT_BYTES];           // tcp://host:port
    char client[SETTINGS_TEXT_BYTES];         // tcp://host:port, the client port
    char client_secure[SETTINGS_TEXT_BYTES];  // a further one, always CURVE; or ""
    char peer_advertise[SETTINGS_TEXT_BYTES]; // where other nodes connect; default: peer
    char etcd[SETTINGS_TEXT_BYTES];           // host:port of etcd's API; "": off
    // The addresses that clients get for these three ports (advertised.h); "": not set.
    char http_advertise[SETTINGS_TEXT_BYTES];
    char client_advertise[SETTINGS_TEXT_BYTES];
    char etcd_advertise[SETTINGS_TEXT_BYTES];
    uint32_t line; // of its name in the file; 0: no file
};

struct settings {
    char cluster_name[SETTINGS_NAME_BYTES];
    char realm[SETTINGS_TEXT_BYTES]; // "": none
    bool is_insecure;                // other machines may connect without a credential
    uint32_t node_count;             // 1..SETTINGS_NODES_MAX
    uint32_t node_index; // this node, < node_count. Only a founder has it as its index
    struct settings_node
        nodes[SETTINGS_NODES_MAX];    // sorted bytewise by name; see is_unlisted
    struct settings_node own_written; // this node before its host names were resolved
    bool is_file_cluster;             // the nodes were named, by the file or by --node
    bool is_from_variables;           // or by CONSENS_NODES or CONSENS_HTTP
    bool is_name_default; // this node is SETTINGS_NAME_DEFAULT, because nothing names it
    bool is_unlisted;   // CONSENS_NODES omits this node: it comes last, and never founds
    bool has_own_node;  // false only with is_any_node: node_index then means nothing
    bool is_file_blank; // there is a file, but it is empty
    bool is_name_unknown;               // only during loading: a host name was not found
    bool is_join;                       // an empty directory is filled from the peers
    char join_url[SETTINGS_TEXT_BYTES]; // of a member that tells the peers; or ""
    bool is_replica;                    // it joins as a member that never votes
    bool is_adopt;                      // the directory is trusted even if it is a copy
    bool adopts_once;          // `consens server`: the flag may be left in a unit (M6)
    bool is_trial;             // server/trial
    bool awaits_bootstrap;     // it has a secret or `insecure`, and is no trial (C11)
    char data[1024];           // server/data, or its default
    char data_directory[4096]; // this node's own
    uint32_t threads;          // server/threads; 0: not set
    uint32_t thread_count;     // each for gRPC, TLS handshakes and password checks
    uint32_t http_worker_count;
    uint32_t http_threads;
    char http_names[SETTINGS_HOSTS_BYTES]; // further hosts, separated by spaces
    // The hosts by which clients may know this node, likewise: those of its addresses as they were
    // written and as they resolved, http_names, the machine's name, and loopback.
    char own_hosts[SETTINGS_OWN_HOSTS_BYTES];
    char advertised_hosts[SETTINGS_HOSTS_BYTES]; // those among them that it advertises
    bool checks_every_host; // it serves only loopback, without a secret (net/http/host.h)
    // Files; "": not set. A relative path has been joined to the configuration file's directory.
    char secret[SETTINGS_PATH_BYTES];
    char tls_certificate[SETTINGS_PATH_BYTES];
    char tls_key[SETTINGS_PATH_BYTES];
    char tls_client_ca[SETTINGS_PATH_BYTES];
    char jump[SETTINGS_TEXT_BYTES]; // server/bump-revision: a number, or ""
    bool audits_writes;
    bool is_rejoin; // the directory of a removed member asks to be admitted again
    enum settings_durability log_durability;
    uint32_t log_interval_ms;
    uint64_t log_segment_bytes;
    uint64_t limit_key_bytes;
    uint64_t limit_value_bytes;
    uint64_t retention_ms;        // 0: not set, and the history has a fixed size
    uint64_t retention_revisions; // as etcd's flags ask in revision mode
    uint64_t limit_history_bytes; // the history may always take this much
    // For this retention it grows beyond that, up to the maximum. 0: its size is fixed.
    uint64_t history_retention_ms;
    uint64_t history_bytes_max;
    bool has_etcd;               // some node of the settings has an etcd port
    uint64_t limit_memory;       // bytes, or up to 100: percent of the available memory
    uint64_t limit_memory_bytes; // 0: not known, so there is no limit
    uint64_t budget_bytes;       // of the whole process (base/limits/memory.h); likewise
    uint64_t heartbeat_ms;
    uint64_t progress_interval_ms; // of etcd's progress notifications; 0: not set
    enum log_level log_level;
    char step_trace[1024]; // file that traces the steps of the core, or ""
    struct as_etcd as_etcd;
    const struct fault_switch *faults; // NULL, except in nodes of `consens dev`
    bool has_random_ports;             // `consens dev --port 0` has just chosen them
    struct keyring *keyring;           // of a running node with a secret; otherwise NULL
    struct takeover *takeover;         // of a node that runs as etcd; otherwise NULL
};

struct settings_source {
    const char *file;    // --config / CONSENS_CONFIG, or NULL
    const char *node;    // --node / CONSENS_NODE, or NULL
    const char *nodes;   // CONSENS_NODES, or NULL
    const char *cluster; // CLUSTER, or NULL
    const char *port;    // PORT, or NULL
    const char *http;    // --http: `node` is not in the file, and has this address
    const char *secret;  // --secret, or NULL
    const char *join;    // CONSENS_JOIN, JOIN or --join=URL; "true" for --join; or NULL
    bool is_replica;     // --replica
    bool is_adopt;       // --adopt
    const char *data;    // --data, or NULL
    const char *etcd;    // --etcd, or NULL
    const char *durability; // --durability, or NULL
    const char *log_level;  // --log-level, or NULL
    const char *step_trace; // CONSENS_TRACE, or NULL
    bool is_any_node;       // no node is started: `node` may be NULL
    bool is_offline; // only the node's directory is needed, which may then select it
    bool is_client;  // only addresses and the secret are needed: nothing is resolved
    char *const *variables; // like `environ`, for those of variables.h; or NULL
    // Unless NULL, an invalid variable is skipped, and its error goes here. One that may name a
    // cluster or its secret is never skipped.
    struct error *out_skipped;
    bool has_etcd_data; // keys and values have the default limits of an etcd port
    const struct as_etcd_raw_settings *as_etcd; // the node starts as etcd; or NULL
};

enum { SETTINGS_VARIABLES = 7 };

struct settings_environment { // the values that a struct settings_source points to
    char texts[SETTINGS_VARIABLES][ENVIRONMENT_TEXT_BYTES];
};

/* An empty variable yields NULL. settings_load() refuses it where that would be a risk. */
void settings_source_from_environment(struct settings_environment *environment,
                                      struct settings_source *out_source);

/*
 * Returns 0, or an exit code with a message in out_error: 69 if a host name cannot be resolved,
 * otherwise 2. During boot a name server may report a name as unknown that it knows a moment later.
 */
int settings_load(const struct settings_source *source,
                  struct settings *out_settings,
                  char *out_error,
                  size_t error_bytes);

/* Logs a warning for each CONSENS_* variable that means nothing. */
void settings_warn_of_unknown(const struct settings_source *source);
/* Warns if limits/history keeps the history smaller than a retention would let it grow. */
void settings_warn_of_fixed_history(const struct settings *settings);

static inline enum settings_security settings_security(const struct settings *settings)
{
    if (settings->secret[0] == '\0') {
        return SETTINGS_OPEN;
    }
    return settings->is_insecure ? SETTINGS_MIXED : SETTINGS_SECURE;
}

/* A node that runs as etcd has none, even if its peers share a secret. */
static inline bool settings_has_root_token(const struct settings *settings)
{
    return settings_security(settings) != SETTINGS_OPEN;
}

/* "interval" or "none"; NULL: sync. */
const char *settings_durability_word(uint32_t durability);

/*
 * For `consens config show`: prints every key with its value, in a form from which settings_load()
 * produces the same settings, if the paths are absolute. Nodes from the environment are comments.
 */
void settings_print(const struct settings *settings, FILE *stream);

#endif
