/*
 * member_urls.h - the URLs that the member list gives to one client.
 *
 * Clients such as Patroni replace their own endpoints by these, and cannot tell a wrong one. A
 * member's advertised URL is listed as it is. It yields to the inner one only for a client that
 * came by an inner name, or from another machine while the advertised URL is on loopback.
 *
 * Thread: any.
 */
#ifndef CONSENS_FRONT_ETCD_MEMBER_URLS_H
#define CONSENS_FRONT_ETCD_MEMBER_URLS_H

#include "config/arrival.h"
#include "wire/cluster.h"

struct member_urls { // "": none
    char client[SETTINGS_TEXT_BYTES];
    char peer[SETTINGS_TEXT_BYTES];
};

/* `own` is this node, with its host names. */
struct member_urls member_urls_choose(const struct settings_node *own,
                                      const struct arrival *arrival,
                                      const struct cluster_report *report,
                                      uint32_t index);

#endif
