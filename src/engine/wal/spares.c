#include "engine/wal/spares.h"

#include "base/extremes.h"
#include "engine/wal/segment.h"

#include <errno.h>
#include <string.h>

enum {
    OWNED_FILES = 2, // the last snapshot and the next
    EXCESS_PART = 4, // a state that shrinks by less may grow again
};

static const cs_slot FIRST_SLOT = 999999999999999998;

struct holdings {
    const char *except; // this file does not count
    bool has_spare[OWNED_FILES];
    uint32_t count; // of spares and finished snapshots
    uint32_t unfinished_count;
};

bool spares_has_slot(cs_slot slot)
{
    return slot - FIRST_SLOT < OWNED_FILES;
}

static void name_spare(char out_name[FILES_NAME_BYTES], bool is_second)
{
    snapshot_name(out_name, SNAPSHOT_PREPARE, FIRST_SLOT + is_second);
}

static void note_file(void *context, const char *name)
{
    struct holdings *holdings = context;
    enum snapshot_kind kind = SNAPSHOT_FINISHED;
    cs_slot slot = 0;
    if (!snapshot_parse_name(name, &kind, &slot) || strcmp(name, holdings->except) == 0) {
        return;
    }
    bool is_spare = kind == SNAPSHOT_PREPARE && spares_has_slot(slot);
    if (is_spare) {
        holdings->has_spare[slot - FIRST_SLOT] = true;
    }
    holdings->count += is_spare || kind == SNAPSHOT_FINISHED;
    holdings->unfinished_count += !is_spare && kind == SNAPSHOT_PREPARE;
}

/* False: this directory keeps no spares, or cannot be listed. */
static bool survey(const struct files *files, const char *except, struct holdings *out)
{
    *out = (struct holdings){.except = except};
    return files->reserve != nullptr &&
           files->list(files->context, &(struct files_listing){note_file, out}) == 0;
}

static int64_t measure(const struct files *files, int handle)
{
    struct files_identity identity = {};
    int error = files->identify(files->context, handle, &identity);
    int64_t bytes = error == 0 ? files->size_of(files->context, handle) : error;
    return bytes < 0 ? bytes : (int64_t)larger((uint64_t)bytes, identity.used_bytes);
}

int64_t spares_measure(const struct files *files, const char *name)
{
    int handle = files->open_file(files->context, name, false);
    if (handle < 0) {
        return handle;
    }
    int64_t bytes = measure(files, handle);
    (void)files->close_file(files->context, handle);
    return bytes;
}

/* Creates a file only if it gets `bytes` of space. Returns its handle or a negated errno. */
static int create(const struct files *files, const char *name, uint64_t bytes)
{
    int handle = files->free_bytes(files->context) < bytes
                     ? -ENOSPC
                     : files->open_file(files->context, name, true);
    int result = handle < 0 ? 0 : files->reserve(files->context, handle, bytes);
    if (result != 0) {
        (void)files->close_file(files->context, handle);
        (void)files->remove_file(files->context, name);
    }
    return result != 0 ? result : handle;
}

/* The new name is durable before the first write, so that a crash leaves no data in a spare. */
static int
take(const struct files *files, const char *spare, const char *name, uint64_t bytes)
{
    int64_t owned_bytes = spares_measure(files, spare);
    if (owned_bytes < 0) {
        return (int)owned_bytes;
    }
    if (files->free_bytes(files->context) < minus(bytes, (uint64_t)owned_bytes)) {
        return -ENOSPC;
    }
    int result = files->rename_file(files->context, spare, name);
    if (result == 0 && files->sync_directory(files->context) != 0) {
        return -EIO; // always fatal (W5)
    }
    return result != 0 ? result : files->open_file(files->context, name, false);
}

int spares_open(const struct files *files,
                const char *name,
                uint64_t bytes,
                uint64_t reserve_bytes)
{
    struct holdings holdings;
    if (reserve_bytes > 0 && survey(files, name, &holdings)) {
        // Before its first snapshot a node has two spares, and needs only one of them afterwards.
        bool has_both = holdings.has_spare[0] && holdings.has_spare[1];
        int handle =
            has_both ? -EEXIST : create(files, name, larger(bytes, reserve_bytes));
        if (handle >= 0) {
            return handle;
        }
        if (holdings.has_spare[0] || holdings.has_spare[1]) {
            char spare[FILES_NAME_BYTES];
            name_spare(spare, holdings.has_spare[1]);
            return take(files, spare, name, bytes);
        }
    }
    return files->free_bytes(files->context) < bytes
               ? -ENOSPC
               : files->open_file(files->context, name, true);
}

bool spares_keep(const struct files *files, const char *name)
{
    struct holdings holdings;
    char spare[FILES_NAME_BYTES];
    if (!survey(files, name, &holdings) || holdings.count >= OWNED_FILES) {
        return false;
    }
    name_spare(spare, holdings.has_spare[0]);
    return segment_wipe(files, name, 0) == 0 &&
           files->rename_file(files->context, name, spare) == 0;
}

bool spares_is_excess(uint64_t owned_bytes, uint64_t bytes_max)
{
    return bytes_max > 0 && minus(owned_bytes, bytes_max) > bytes_max / EXCESS_PART;
}

/* Leaves the file `bytes` long, and frees all space after that. */
static void cut(const struct files *files, int handle, uint64_t bytes)
{
    // The first call may only move the file's end. The second frees the space after it.
    (void)files->shrink(files->context, handle, bytes);
    (void)files->shrink(files->context, handle, bytes);
}

static void
resize(const struct files *files, const char *name, uint64_t bytes, uint64_t bytes_max)
{
    int handle = files->open_file(files->context, name, false);
    if (handle < 0) {
        return;
    }
    int64_t measured = measure(files, handle);
    uint64_t owned_bytes = measured < 0 ? bytes : (uint64_t)measured;
    if (owned_bytes < bytes && files->free_bytes(files->context) >= bytes - owned_bytes) {
        (void)files->reserve(files->context, handle, bytes);
    } else if (spares_is_excess(owned_bytes, bytes_max)) {
        cut(files, handle, bytes_max);
    }
    (void)files->close_file(files->context, handle);
}

void spares_reserve(const struct files *files,
                    cs_slot base_slot,
                    uint64_t bytes,
                    uint64_t bytes_max)
{
    struct holdings holdings;
    char name[FILES_NAME_BYTES];
    if (!survey(files, "", &holdings)) {
        return;
    }
    for (uint32_t i = 0; i < OWNED_FILES; i++) {
        name_spare(name, i > 0);
        if (holdings.has_spare[i]) {
            resize(files, name, bytes, bytes_max);
        } else if (bytes > 0 &&
                   holdings.count + holdings.unfinished_count < OWNED_FILES) {
            int handle = create(files, name, bytes);
            holdings.count++;
            if (handle >= 0) {
                (void)files->close_file(files->context, handle);
            }
        }
    }
    snapshot_name(name, SNAPSHOT_FINISHED, base_slot);
    resize(files, name, bytes, UINT64_MAX);
}

void spares_cut_snapshot(const struct files *files,
                         const char *name,
                         uint64_t content_bytes,
                         uint64_t bytes_max)
{
    int handle = bytes_max > content_bytes ? files->open_file(files->context, name, false)
                                           : -ERANGE;
    if (handle < 0) {
        return;
    }
    cut(files, handle, bytes_max);
    // Only a full volume needs the zeros: another program would take their space.
    if (files->free_bytes(files->context) >= 2 * bytes_max) {
        (void)files->shrink(files->context, handle, content_bytes);
    }
    (void)files->close_file(files->context, handle);
}

void spares_remove(const struct files *files)
{
    for (uint32_t i = 0; i < OWNED_FILES && files->reserve != nullptr; i++) {
        char name[FILES_NAME_BYTES];
        name_spare(name, i > 0);
        (void)files->remove_file(files->context, name);
    }
}
