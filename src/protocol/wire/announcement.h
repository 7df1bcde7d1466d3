/*
 * announcement.h - the value of `announce`: the addresses of a node that its member info does not
 * hold.
 *
 *   without inner addresses                  ETCD
 *   otherwise, separated by single spaces    ETCD INNER_ETCD INNER_CLIENT
 *
 * Each text may be empty. A port has an inner address only if it advertises another one. Any bytes
 * are valid, and further texts are ignored.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_ANNOUNCEMENT_H
#define CONSENS_PROTOCOL_WIRE_ANNOUNCEMENT_H

#include "base/bytes.h"

struct announcement {            // views are borrowed
    struct cs_view etcd;         // the URL for etcd's member list; empty: the port is off
    struct cs_view inner_etcd;   // the same port within the nodes' own network
    struct cs_view inner_client; // likewise the client port, as tcp://host:port
};

/* Returns the length. Omits the inner addresses if they do not fit. */
size_t announcement_pack(const struct announcement *announcement,
                         uint8_t *out,
                         size_t capacity_bytes);
struct announcement announcement_unpack(struct cs_view value);

#endif
