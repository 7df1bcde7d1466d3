/*
 * overlay.h - turns a snapshot into a backup while it is sent. One record is replaced, and with it
 * the parity of its group, both indexes and both headers. All offsets stay, so no copy is written.
 *
 * Thread: the snapshot worker's.
 */
#ifndef CONSENS_ENGINE_SNAPSHOT_OVERLAY_H
#define CONSENS_ENGINE_SNAPSHOT_OVERLAY_H

#include "engine/snapshot/reader.h"

enum { OVERLAY_PATCHES_MAX = 6 };

struct overlay {
    cs_slot slot; // 0: it is not made yet
    uint32_t count;
    struct overlay_patch {
        uint64_t offset;
        struct cs_buffer bytes;
    } patches[OVERLAY_PATCHES_MAX];
};

/* Does nothing if it is made for that slot. False: the snapshot cannot be read. */
bool overlay_make(struct overlay *overlay,
                  const struct files *files,
                  cs_slot slot,
                  state_record_editor edit);
/* Changes the bytes that were read at `offset` of the snapshot. */
void overlay_apply(const struct overlay *overlay,
                   uint8_t *data,
                   size_t bytes,
                   uint64_t offset);
void overlay_fini(struct overlay *overlay);

#endif
