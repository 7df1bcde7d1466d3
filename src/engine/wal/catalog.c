#include "engine/wal/catalog.h"

#include "base/alloc.h"
#include "engine/wal/spares.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static void note_name(void *context, const char *name)
{
    struct catalog *catalog = context;
    struct named_segment item = {};
    enum snapshot_kind kind = SNAPSHOT_FINISHED;
    cs_slot slot = 0;
    catalog->has_snapshots =
        catalog->has_snapshots ||
        (snapshot_parse_name(name, &kind, &slot) && !spares_has_slot(slot));
    if (!segment_parse_name(name, &item.kind, &item.number)) {
        return;
    }
    catalog->items = alloc_room(catalog->items, catalog->count, &catalog->capacity,
                                sizeof *catalog->items);
    catalog->items[catalog->count++] = item;
    if (item.kind == SEGMENT_LOG) {
        catalog->log_count++;
        catalog->log_highest =
            item.number > catalog->log_highest ? item.number : catalog->log_highest;
    }
}

enum wal_status catalog_read(struct wal *wal, struct catalog *catalog)
{
    const struct files_listing listing = {.on_name = note_name, .context = catalog};
    int error = -wal->files.list(wal->files.context, &listing);
    if (error != 0) {
        return wal_set_error(wal, WAL_UNUSABLE,
                             "the data directory cannot be listed: %s. Check the disk.",
                             files_strerror(error).text);
    }
    return WAL_OK;
}

uint64_t catalog_find_gap(const struct catalog *catalog, uint64_t deleted)
{
    uint64_t count = 0;
    for (size_t i = 0; i < catalog->count; i++) {
        const struct named_segment *item = &catalog->items[i];
        count += item->kind == SEGMENT_LOG && item->number > deleted ? 1 : 0;
    }
    if (catalog->log_highest <= deleted || count == catalog->log_highest - deleted) {
        return 0;
    }
    uint64_t missing = deleted + 1;
    while (catalog_has(catalog, SEGMENT_LOG, missing)) {
        missing++;
    }
    return missing;
}

bool catalog_has(const struct catalog *catalog, enum segment_kind kind, uint64_t number)
{
    for (size_t i = 0; i < catalog->count; i++) {
        if (catalog->items[i].kind == kind && catalog->items[i].number == number) {
            return true;
        }
    }
    return false;
}

/* ---- files removed while the log is open ------------------------------------------- */

struct presence {
    const struct superblock *superblock;
    bool has_superblock;
    bool has_snapshot;
    bool *has_segment; // after the deleted ones
    uint64_t segment_count;
};

static void note_present(void *context, const char *name)
{
    struct presence *presence = context;
    enum segment_kind kind = SEGMENT_PREPARE;
    enum snapshot_kind snapshot = SNAPSHOT_PREPARE;
    uint64_t number = 0;
    cs_slot slot = 0;
    if (strcmp(name, SUPERBLOCK_NAME) == 0) {
        presence->has_superblock = true;
    } else if (snapshot_parse_name(name, &snapshot, &slot)) {
        presence->has_snapshot =
            presence->has_snapshot ||
            (snapshot == SNAPSHOT_FINISHED && slot == presence->superblock->base.slot);
    } else if (segment_parse_name(name, &kind, &number) && kind == SEGMENT_LOG) {
        // Numbers of deleted segments wrap around and become too large.
        uint64_t index = number - presence->superblock->deleted_segments - 1;
        if (index < presence->segment_count) {
            presence->has_segment[index] = true;
        }
    }
}

bool wal_find_vanished(const struct wal *wal, char out_name[FILES_NAME_BYTES])
{
    const struct superblock *superblock = &wal->superblock;
    struct presence presence = {
        .superblock = superblock,
        .has_snapshot = superblock->base.slot == 0,
        .segment_count = wal->segment.number - superblock->deleted_segments,
    };
    presence.has_segment = alloc_zeroed(presence.segment_count + 1, sizeof(bool));
    const struct files_listing listing = {.on_name = note_present, .context = &presence};
    int result = wal->files.list(wal->files.context, &listing);
    uint64_t found = 0;
    while (found < presence.segment_count && presence.has_segment[found]) {
        found++;
    }
    free(presence.has_segment);
    bool is_whole = presence.has_superblock && presence.has_snapshot &&
                    found == presence.segment_count;
    // ENOENT: the directory itself was removed. Other errors say nothing about the files.
    bool is_known = result == 0 || result == -ENOENT;
    if (!is_known || is_whole) {
        return false;
    }
    if (!presence.has_superblock) {
        memcpy(out_name, SUPERBLOCK_NAME, sizeof SUPERBLOCK_NAME);
    } else if (!presence.has_snapshot) {
        snapshot_name(out_name, SNAPSHOT_FINISHED, superblock->base.slot);
    } else {
        segment_name(out_name, SEGMENT_LOG, superblock->deleted_segments + found + 1);
    }
    return true;
}
