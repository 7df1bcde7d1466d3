/*
 * backup_part.h - cuts a loaded backup into the parts that a node compares with its own keys: the
 * option `state` of the operation undo (protocol/wire/undo.h).
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ROLLBACK_BACKUP_PART_H
#define CONSENS_CLI_ROLLBACK_BACKUP_PART_H

#include "node/start/backup.h"
#include "protocol/api/range.h"

/*
 * Appends the part of the range after the key `after` (empty: the first part), with the owners
 * of its keys. Returns the number of its keys. `cluster` is cluster_query_identify() of the
 * receiver.
 */
uint32_t backup_part_pack(struct cs_buffer *out,
                          const struct backup *backup,
                          uint64_t cluster,
                          struct key_range range,
                          struct cs_view after);

struct backup_items { // in key order, without owners
    const struct kv_item *items;
    size_t count;
};

/* The same for keys that come from no backup. */
void backup_part_pack_items(struct cs_buffer *out,
                            struct backup_items items,
                            struct cs_view after);

#endif
