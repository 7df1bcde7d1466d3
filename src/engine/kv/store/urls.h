/*
 * urls.h - the URLs at which the nodes serve etcd's API, as they announce them
 * (protocol/wire/announcement.h).
 *
 * A full table drops its oldest entry. If that node still exists, it announces itself again, so
 * only the entries of former names are lost.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_STORE_URLS_H
#define CONSENS_ENGINE_KV_STORE_URLS_H

#include "base/bytes.h"
#include "base/digest.h"

#include <consens/paxos.h>

enum { URL_BYTES_MAX = 512 }; // a host name has at most 253 bytes

struct node_url {
    struct cs_buffer node; // its name
    struct cs_buffer url;
};

struct urls { // all zero: empty
    uint32_t count;
    struct node_url entries[PAXOS_MEMBERS_MAX]; // the oldest first
};

/* Leaves an empty table. */
void urls_fini(struct urls *urls);
/* Empty: the node has none. */
struct cs_view urls_find(const struct urls *urls, struct cs_view node);
/* An empty URL removes the node's entry. */
void urls_set(struct urls *urls, struct cs_view node, struct cs_view url);
/* 0 for an empty table. */
uint64_t urls_digest(const struct urls *urls);

/* ---- as records (record.h) ---- */

void urls_save(const struct urls *urls, struct cs_buffer *out);
/* False: the record is damaged. */
bool urls_load(struct urls *urls, struct cs_view fields);

#endif
