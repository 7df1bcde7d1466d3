/*
 * record.h - a record: one change that the core asked to persist, with its entries.
 * queued.h packs it. record.c begins with the byte layout.
 *
 * Thread: any.
 */
#ifndef CONSENS_ENGINE_WAL_RECORD_H
#define CONSENS_ENGINE_WAL_RECORD_H

#include "base/bytes.h"

#include <consens/paxos.h>

enum {
    RECORD_HEAD_BYTES = 88,
    RECORD_ENTRY_BYTES = 48,
    RECORD_CONFIG_BYTES = 176,
    RECORD_WATERMARKS_BYTES = 32 * PAXOS_MEMBERS_MAX,
    RECORD_STATE_BYTES = RECORD_CONFIG_BYTES + RECORD_WATERMARKS_BYTES,
    RECORD_MEMBERS_BYTES = 24 + 8 * PAXOS_MEMBERS_MAX, // follow after a change of members
    RECORD_STATE_BYTES_MAX = RECORD_STATE_BYTES + RECORD_MEMBERS_BYTES,
};

struct record { // views into the bytes it was unpacked from
    struct paxos_persist persist;
    size_t bytes;         // of the whole record
    struct cs_view state; // empty, or config and watermarks
    struct cs_view entries;
    struct cs_view payloads;
};

/* The size of a record without its payloads and padding. */
size_t record_prefix_bytes(const struct paxos_persist *persist,
                           const struct paxos_config *config);
/* Packs that part, and returns the size of the whole record. */
size_t record_pack_prefix(uint8_t *to,
                          const struct paxos_persist *persist,
                          const struct paxos_entry *entries,
                          const struct paxos_config *config,
                          const struct paxos_watermark *watermarks);

/* Unpacks the first record of `rest`. Returns false if it is invalid. */
bool record_unpack(struct cs_view rest, struct record *out_record);

/*
 * Unpacks the first record and removes it from `rest`. If `rest` is not empty after the loop, it
 * begins with an invalid record.
 */
bool record_take(struct cs_view *rest, struct record *out_record);

/* ---- properties of the record kinds (enum paxos_persist_kind) ---------------------- */

/* It contains config and watermarks. */
bool record_has_state(uint32_t kind);

/* The superblock must be written after it. */
bool record_updates_superblock(uint32_t kind);

/* It may contain entries. */
bool record_writes_slots(uint32_t kind);

/* It sets ballots, length and chain of the log: all kinds but REPAIR and NOTE. */
bool record_changes_log(uint32_t kind);

/*
 * True if the block with these records is reported to peers. They remember the highest reported
 * number in order to detect a disk that was rolled back (G2). CONFIG and NOTE do not count:
 * - A node writes CONFIG before it may vote. If that counted, an old disk could reach the number
 *   that its peers remember by forming the cluster again.
 * - A NOTE stores numbers that peers have reported. If it counted, the peers would store the new
 *   number in turn, endlessly.
 */
bool records_are_reported(struct cs_view records);

struct record_cursor {
    const uint8_t *entry;
    const uint8_t *payload;
    cs_slot slot;
    uint32_t left_count;
};

struct record_cursor record_entries(const struct record *record);

/* Returns false after the last entry. `out_payload` points into the record's bytes. */
bool record_take_entry(struct record_cursor *cursor,
                       struct paxos_entry *out_entry,
                       struct cs_view *out_payload);

/* Packs config and watermarks into at most RECORD_STATE_BYTES_MAX, also for the superblock. */
void record_pack_state(uint8_t *to,
                       const struct paxos_config *config,
                       const struct paxos_watermark *watermarks);
/* `state` has one of the two sizes. Returns false if the config is invalid. */
bool record_unpack_state(struct cs_view state,
                         struct paxos_config *out_config,
                         struct paxos_watermark *out_watermarks);

#endif
