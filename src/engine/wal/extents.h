/*
 * extents.h - the index of the log, from slots to positions on disk.
 *
 * An extent is a range of consecutive slots in consecutive blocks of one segment. A reader scans it
 * from its first block, so an extent spans at most EXTENT_SPAN_BYTES. The index of a 10 GB log
 * takes about 2 MB.
 *
 * Extents are sorted by slot and do not overlap. Slots between two extents are lost (faults.h).
 *
 * Thread: the log's owner.
 */
#ifndef CONSENS_ENGINE_WAL_EXTENTS_H
#define CONSENS_ENGINE_WAL_EXTENTS_H

#include <consens/paxos.h>

enum { EXTENT_SPAN_BYTES = 256 * 1024 };

struct extent_place { // of a record
    uint64_t segment;
    uint64_t offset_bytes;    // of its block, in the file
    uint32_t record_at_bytes; // of the record, in the block
    uint64_t block;           // number of the block
};

struct extent {
    cs_slot first;
    cs_slot last;
    struct extent_place place; // a reader starts with this record
    cs_slot from;              // the record's first slot; <= first
};

struct extents {
    struct extent *items;
    size_t count;
    size_t capacity;
    bool is_open; // the last extent may grow
};

/* Records `count` slots from `first` at `place`, replacing all slots from `first` on. */
void extents_put(struct extents *extents,
                 cs_slot first,
                 uint32_t count,
                 const struct extent_place *place);

/* Records those of `count` slots from `first` that were lost at `place`. */
void extents_fill(struct extents *extents,
                  cs_slot first,
                  uint32_t count,
                  const struct extent_place *place);

/* Removes the slots from `first` on. */
void extents_truncate(struct extents *extents, cs_slot first);

/* Starts a new extent with the next slots, which do not follow the last one on disk. */
void extents_close_last(struct extents *extents);

/* Removes the slots from this one to the end of its extent, and returns the last. */
cs_slot extents_drop_rest(struct extents *extents, cs_slot slot);

/* Forgets the extents in deleted segments, up to `last_segment`. */
void extents_forget(struct extents *extents, uint64_t last_segment);

/* The first slot of the contiguous range that ends with `slot`; slot + 1 if there is none. */
cs_slot extents_run_first(const struct extents *extents, cs_slot slot);

/* The extent that holds the slot, or NULL. Valid until the next change. */
const struct extent *extents_find(const struct extents *extents, cs_slot slot);

void extents_fini(struct extents *extents);

#endif
