/*
 * member_urls.h - the URLs that the member list gives to one client.
 *
 * Clients such as Patroni replace their own endpoints by these, and cannot tell a wrong one. A
 * member's advertised URL is listed as it is. It yields to the inner one only for a client that
 * came by an inner name, or from another machine while the advertised URL is on loopback.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_API_MEMBER_URLS_H
#define CONSENS_ETCD_API_MEMBER_URLS_H

#include "config/local_address.h"
#include "etcd/api/call.h"
#include "protocol/wire/cluster.h"

struct member_urls { // "": none
    char client[SETTINGS_TEXT_BYTES];
    char peer[SETTINGS_TEXT_BYTES];
};

/* `own` is this node, with its host names. */
struct member_urls member_urls_choose(const struct settings_node *own,
                                      const struct local_address *local,
                                      const struct cluster_report *report,
                                      uint32_t index);

/* Fills in a message for each member of the report. One with an entry is listed as it says. */
void member_urls_list(struct etcd_call *call,
                      const struct local_address *local,
                      const struct cluster_report *report,
                      Pb__Member **out_members);

/* These two end the call if they return false. The first puts commas between valid peer URLs. */
bool member_urls_join(struct etcd_call *call,
                      char **urls,
                      size_t count,
                      struct cs_view *out_list);
/* True if a node with these peer URLs would protect its frames as this one does. */
bool member_urls_check_security(struct etcd_call *call, struct cs_view list);

#endif
