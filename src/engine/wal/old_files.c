/*
 * Removes the segments and snapshots that compaction has made obsolete (W8).
 *
 * Freeing a large file at once can block the disk, and so the log's sync, for tens of milliseconds.
 * A file is therefore truncated in steps. It first gets its prepare- name, so that no incomplete
 * file is found under the name of a complete one. It keeps a name until the end, so that the disk
 * budget still counts it as this node's (S10). No step needs to be durable: a start reads an
 * obsolete file under neither name.
 *
 * A file whose space the node could not get again is wiped and reused instead (W9).
 */
#include "engine/wal/internal.h"
#include "engine/wal/spares.h"

#include <errno.h>
#include <stdio.h>

struct old_file {
    struct wal_old_files old;
    char name[FILES_NAME_BYTES];         // "": none is found yet
    char partial_name[FILES_NAME_BYTES]; // its prepare- name
    bool is_snapshot;
};

static bool is_begun(const struct old_file *file)
{
    return file->name[0] != '\0' && strcmp(file->name, file->partial_name) == 0;
}

/* Prefers the file whose removal has begun. */
static void note_old(void *context, const char *name)
{
    struct old_file *file = context;
    enum segment_kind kind = SEGMENT_PREPARE;
    enum snapshot_kind snapshot = SNAPSHOT_PREPARE;
    uint64_t number = 0;
    cs_slot slot = 0;
    if (is_begun(file)) {
        return;
    }
    if (segment_parse_name(name, &kind, &number) && number <= file->old.last_segment) {
        segment_name(file->name, kind, number);
        segment_name(file->partial_name, SEGMENT_PREPARE, number);
        file->is_snapshot = false;
    } else if (snapshot_parse_name(name, &snapshot, &slot) &&
               slot < file->old.base_slot) {
        snapshot_name(file->name, snapshot, slot);
        snapshot_name(file->partial_name, SNAPSHOT_PREPARE, slot);
        file->is_snapshot = snapshot == SNAPSHOT_FINISHED;
    }
}

static bool rename_to_partial(const struct files *files, struct old_file *file)
{
    if (!is_begun(file) &&
        files->rename_file(files->context, file->name, file->partial_name) == 0) {
        memcpy(file->name, file->partial_name, sizeof file->name);
    }
    return is_begun(file);
}

/* Cuts `step_bytes` off the file. Returns false if it must be removed whole instead. */
static bool shrink(const struct files *files,
                   struct old_file *file,
                   uint64_t step_bytes,
                   uint64_t *out_freed_bytes)
{
    int handle = files->open_file(files->context, file->name, false);
    if (handle < 0) {
        return false;
    }
    int64_t size = files->size_of(files->context, handle);
    uint64_t bytes = size < 0 ? 0 : (uint64_t)size;
    bool has_shrunk = bytes > step_bytes && rename_to_partial(files, file) &&
                      files->shrink(files->context, handle, bytes - step_bytes) == 0;
    (void)files->close_file(files->context, handle);
    *out_freed_bytes = has_shrunk ? step_bytes : bytes;
    return has_shrunk;
}

bool wal_shrink_old_files(const struct files *files,
                          struct wal_old_files old,
                          uint64_t step_bytes,
                          uint64_t *out_freed_bytes)
{
    struct old_file file = {.old = old};
    const struct files_listing listing = {.on_name = note_old, .context = &file};
    *out_freed_bytes = 0;
    if (files->list(files->context, &listing) != 0 || file.name[0] == '\0') {
        return false;
    }
    if (file.is_snapshot && files->reserve != nullptr &&
        rename_to_partial(files, &file) && spares_keep(files, file.name)) {
        return true;
    }
    return shrink(files, &file, step_bytes, out_freed_bytes) ||
           files->remove_file(files->context, file.name) == 0;
}

enum wal_status wal_reuse_segment(const struct files *files,
                                  struct wal_old_files old,
                                  uint64_t bytes,
                                  uint64_t number,
                                  char out_error[WAL_ERROR_BYTES])
{
    struct old_file file = {.old.last_segment = old.last_segment};
    const struct files_listing listing = {.on_name = note_old, .context = &file};
    char ready[FILES_NAME_BYTES];
    segment_name(ready, SEGMENT_READY, number);
    if (old.last_segment == 0 || files->list(files->context, &listing) != 0 ||
        file.name[0] == '\0' || !rename_to_partial(files, &file)) {
        return WAL_FULL;
    }
    int error = segment_wipe(files, file.name, bytes);
    error = error != 0 ? error : -files->rename_file(files->context, file.name, ready);
    if (error == EBUSY || (error != 0 && segment_classify_error(error) != WAL_FAILED)) {
        return WAL_FULL;
    }
    error = error != 0 ? error : -files->sync_directory(files->context);
    if (error != 0) {
        (void)snprintf(out_error, WAL_ERROR_BYTES, "cannot prepare segment %s: %s", ready,
                       files_strerror(error).text);
    }
    return error == 0 ? WAL_OK : WAL_FAILED;
}

bool wal_has_old_files(const struct wal *wal)
{
    return wal->has_old_files && !wal->has_failed;
}

struct wal_old_files wal_old_files_of(const struct wal *wal)
{
    return wal->old;
}

void wal_note_stored(struct wal *wal)
{
    wal->old = (struct wal_old_files){.last_segment = wal->superblock.deleted_segments,
                                      .base_slot = wal->superblock.base.slot};
}

void wal_note_removed(struct wal *wal, struct wal_old_files old)
{
    // A compaction since `old` has left more files.
    wal->has_old_files = old.base_slot != wal->superblock.base.slot;
}

void wal_remove_old_file(struct wal *wal, uint64_t step_bytes)
{
    struct wal_old_files old = wal_old_files_of(wal);
    uint64_t freed_bytes = 0;
    if (!wal_shrink_old_files(&wal->files, old, step_bytes, &freed_bytes)) {
        wal_note_removed(wal, old);
    }
}

/* ---- at a start ---- */

struct leftover {
    cs_slot kept_slot;
    bool keeps_spares;
    char name[FILES_NAME_BYTES]; // "": none is found yet
};

static void note_leftover(void *context, const char *name)
{
    struct leftover *leftover = context;
    enum snapshot_kind kind = SNAPSHOT_FINISHED;
    cs_slot slot = 0;
    if (snapshot_parse_name(name, &kind, &slot) &&
        (kind == SNAPSHOT_FINISHED ? slot != leftover->kept_slot
                                   : !leftover->keeps_spares || !spares_has_slot(slot))) {
        snapshot_name(leftover->name, kind, slot);
    }
}

int snapshot_remove_others(const struct files *files, cs_slot kept_slot)
{
    // One at a time: the directory must not change while it is listed.
    for (bool has_removed = false;; has_removed = true) {
        struct leftover leftover = {.kept_slot = kept_slot,
                                    .keeps_spares = files->reserve != nullptr};
        const struct files_listing listing = {note_leftover, &leftover};
        int error = -files->list(files->context, &listing);
        if (error == 0 && leftover.name[0] == '\0') {
            return has_removed ? -files->sync_directory(files->context) : 0;
        }
        if (error == 0 && !spares_keep(files, leftover.name)) {
            error = -files->remove_file(files->context, leftover.name);
        }
        if (error != 0) {
            return error;
        }
    }
}
