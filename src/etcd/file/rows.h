/*
 * rows.h - decodes and encodes the rows of etcd's buckets (layout.h). Views point into the row.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_FILE_ROWS_H
#define CONSENS_ETCD_FILE_ROWS_H

#include "engine/kv/auth/accounts.h"
#include "etcd/file/bolt.h"

struct etcd_change {
    uint64_t revision;
    bool is_deletion;
    // Of a deletion, only the key. No key: the row only marks a revision, as after etcd's
    // --bump-revision.
    struct kv_item item;
};

struct etcd_lease {
    uint64_t id;
    int64_t ttl_s;
    int64_t left_s; // at the last checkpoint; 0: there was none
};

/* These return false if the bytes are malformed. */
bool etcd_unpack_revision(struct cs_view bytes, uint64_t *out_revision);
bool etcd_unpack_change(const struct bolt_row *row, struct etcd_change *out_change);
bool etcd_unpack_lease(const struct bolt_row *row, struct etcd_lease *out_lease);
bool etcd_unpack_alarm(const struct bolt_row *row, uint64_t *out_kind);
/* The permissions and the roles, which may exceed our limits, replace the contents of `list`. */
bool etcd_unpack_role(const struct bolt_row *row,
                      struct cs_buffer *list,
                      struct role *out);
bool etcd_unpack_user(const struct bolt_row *row,
                      struct cs_buffer *list,
                      struct account *out);

/* Writes ETCD_REVISION_BYTES. */
void etcd_pack_revision(uint8_t *out, uint64_t revision, uint64_t number);
/* These return the size of a row's value, and write it unless `out` is NULL. */
size_t etcd_pack_item(const struct kv_item *item, uint8_t *out);
size_t etcd_pack_lease(const struct etcd_lease *lease, uint8_t *out);
size_t etcd_pack_role(const struct role *role, uint8_t *out);
size_t etcd_pack_user(const struct account *account, uint8_t *out);

#endif
