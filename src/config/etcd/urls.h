/*
 * urls.h - parses the URLs in etcd's settings, and lists that are separated by commas.
 *
 * Thread: any. Nothing is resolved.
 */
#ifndef CONSENS_CONFIG_ETCD_URLS_H
#define CONSENS_CONFIG_ETCD_URLS_H

#include "base/bytes.h"
#include "config/address.h"
#include "config/etcd/as_etcd.h"

struct as_etcd_url {
    bool is_tls;
    bool is_unix;
    struct address address;           // unless is_unix
    char path[AS_ETCD_ADDRESS_BYTES]; // if is_unix
};

/* Splits off the next item, without the white space around it. Skips empty items. */
bool as_etcd_take_item(struct cs_view *rest, struct cs_view *out_item);

/* http://HOST:PORT, unix://PATH, or either with TLS. The error quotes the text. */
bool as_etcd_parse_url(struct cs_view text,
                       struct as_etcd_url *out_url,
                       struct error *out_error);

/* The same for the URL of a peer, which needs a host and a port. */
bool as_etcd_parse_peer_url(struct cs_view text,
                            struct as_etcd_url *out_url,
                            struct error *out_error);

#endif
