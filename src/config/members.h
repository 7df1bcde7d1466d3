/*
 * members.h - the member list, from the file or from variables: completes, validates and
 * sorts it, and finds this node in it.
 *
 * The founders of a cluster must derive the same list in the same order: their indexes in it are
 * their member indexes. Afterwards the list only gives addresses
 * (node/start/decision/member_index.h).
 *
 * Thread: any.
 */
#ifndef CONSENS_CONFIG_MEMBERS_H
#define CONSENS_CONFIG_MEMBERS_H

#include "base/error.h"
#include "config/address.h"
#include "config/settings.h"

enum {
    MEMBERS_PORT_PRESET = 3000,
    MEMBERS_PEER_STEP = 10000, // the other ports default to the HTTP port plus this
    MEMBERS_CLIENT_STEP = 20000,
    MEMBERS_ETCD_PORT = 2379, // where etcd's clients look by default
    MEMBERS_ETCD_STEP = 100,  // to the next node on the same machine
};

/* Fills in the nodes from CLUSTER (the other nodes, optionally this one too) and PORT. */
bool members_from_environment(const struct settings_source *source,
                              struct settings *settings,
                              struct error *out_error);

/* Adds the nodes of CONSENS_NODES and, last, this one if they omit it. Sets node_index. */
bool members_add_listed(const struct settings_source *source,
                        struct settings *settings,
                        struct error *out_error);

/* Adds the node of --http or CONSENS_HTTP to those of the file, if any. */
bool members_add_own(const struct settings_source *source,
                     struct settings *settings,
                     struct error *out_error);

/* Completes the nodes that have been named, and finds this one. */
bool members_from_file(const struct settings_source *source,
                       struct settings *settings,
                       struct error *out_error);

/* Derives missing endpoints from the HTTP address. The error begins with `label`. */
bool members_complete(const char *label,
                      struct settings_node *node,
                      struct error *out_error);

/* Applies variables and flags to this node. `written` is that node before members_complete(). */
bool members_override_own(const struct settings_source *source,
                          const struct settings_node *written,
                          struct settings *settings,
                          struct error *out_error);

/* Sets peer_advertise to this host, with the port of `peer`. */
void members_announce_at(const struct address *host, struct settings_node *node);

/* Formats the address at which this machine reaches one of its own listeners. */
void members_format_local(const char *scheme,
                          const char *listener,
                          char out_text[SETTINGS_TEXT_BYTES]);

/* True for a node's name, and for an address in place of one. */
bool members_is_name(const char *name);

/* True if `peer` is one IPv6 address. A name in `peer-advertise` is then resolved to IPv6. */
bool members_is_ipv6_only(const struct settings_node *node);

/*
 * The inner endpoint, at which clients reach the node from its own network. If the client port
 * listens on 0.0.0.0 or [::], this uses the host of `peer-advertise` or `http`, or else 127.0.0.1.
 */
void members_client_endpoint(const struct settings_node *node,
                             char out_text[SETTINGS_TEXT_BYTES]);

/* The same for the HTTP API, with the scheme "http://" or "https://". "": it is not known. */
void members_http_url(const struct settings_node *node,
                      const char *scheme,
                      char out_text[SETTINGS_TEXT_BYTES]);

/* The same for etcd's API, with the scheme "http://" or "https://". "": the node has none. */
void members_etcd_url(const struct settings_node *node,
                      const char *scheme,
                      char out_text[SETTINGS_TEXT_BYTES]);

/* The same for clients with a token: `client-secure` if the node has it. */
void members_secure_endpoint(const struct settings_node *node,
                             char out_text[SETTINGS_TEXT_BYTES]);

/* Replaces such an inner address by the setting that advertises its port, unless either is "". The
 * inner address supplies the parts that the setting omits. */
void members_advertise(const char *setting, char text[SETTINGS_TEXT_BYTES]);

/* True if the listener accepts other machines, but the node knows only loopback as its host. */
bool members_is_nameless(const struct settings_node *node, const char *listener);

/* For qsort() on struct settings_node. The order of the names is that of the member indexes. */
int members_compare_names(const void *left, const void *right);

#endif
