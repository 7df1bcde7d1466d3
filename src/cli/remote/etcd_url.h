/*
 * etcd_url.h - sends JSON to a client URL of etcd's API, for nodes that have no native port.
 *
 * It takes etcdctl's options and variables for the endpoints, for TLS and for the user. No
 * credential is sent before the server's certificate has been verified.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_REMOTE_ETCD_URL_H
#define CONSENS_CLI_REMOTE_ETCD_URL_H

#include "cli/remote/remote.h"
#include "node/fetch.h"

// Rows for the options of a command that uses it.
// clang-format off
#define ETCD_URL_OPTIONS                                                                 \
    {"cacert", "FILE", CLI_FIELD(struct remote, tls.authority),                          \
     .help = "the CA of an etcd client URL (or ETCDCTL_CACERT)"},                        \
    {"cert", "FILE", CLI_FIELD(struct remote, tls.certificate),                          \
     .help = "a client certificate for it (or ETCDCTL_CERT)"},                           \
    {"key", "FILE", CLI_FIELD(struct remote, tls.key),                                   \
     .help = "that certificate's key (or ETCDCTL_KEY)"},                                 \
    {"insecure-skip-tls-verify", nullptr, CLI_FIELD(struct remote, tls.trusts_any),      \
     .help = "accept any certificate there, as for auto-tls"}
// clang-format on

struct etcd_url {
    const struct remote *remote;
    struct endpoints endpoints;
    uint32_t index;        // of the endpoint in use
    uint64_t probed_ms;    // when the probe began; only in its tasks
    bool only_reads;       // it is from etcd_url_find(), so no outcome is unknown
    bool has_two_clusters; // the error was printed, but `status` goes on
    struct fetch_request request;
    struct account_text account;
    char token[TOKEN_TEXT_BYTES + FETCH_LOGIN_BYTES];
    char login[FETCH_LOGIN_BYTES]; // NAME:PASSWORD
};

/* CLI_OK: an endpoint is such a URL. CLI_CONTINUE: use the native port. Else a printed error. */
int etcd_url_open(const struct remote *remote, struct etcd_url *out);
/*
 * GET, or POST if there is a body. If the node does not respond, the request goes to the next one,
 * so it must be safe to repeat. Returns CLI_OK and JSON for json_decref(), or a printed error.
 */
int etcd_url_call(struct etcd_url *url,
                  const char *path,
                  const char *body,
                  json_t **out_reply);

/*
 * Like etcd_url_open(), for a command that only reads, and chooses the node itself. It ignores
 * ETCDCTL_ENDPOINTS, which a script may have set for another cluster.
 */
int etcd_url_find(const struct remote *remote,
                  uint32_t patience_ms,
                  struct etcd_url *out);
/* Sends the user's password with each request. A node that refuses that causes a login. */
void etcd_url_use_password(struct etcd_url *url);
/* Replaces the endpoints by the client URLs that this member advertises. */
int etcd_url_aim(struct etcd_url *url, const char *member);
/* Replaces the endpoints by this one, checks that it responds, and logs in there. */
int etcd_url_select(struct etcd_url *url,
                    const struct endpoint *endpoint,
                    uint32_t patience_ms);
/* True if that node still responds. May be called during a download. */
bool etcd_url_is_live(const struct etcd_url *url);
/* GET into the sink. Returns CLI_OK if the body has begun, or a printed error. */
int etcd_url_download(struct etcd_url *url,
                      const char *path,
                      const struct fetch_sink *sink);

#endif
