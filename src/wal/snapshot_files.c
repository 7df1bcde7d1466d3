#include "wal/snapshot_files.h"

#include "base/check.h"
#include "base/text.h"
#include "wal/spares.h"

#include <stdio.h>
#include <string.h>

static const char *const PREFIXES[] = {
    [SNAPSHOT_FINISHED] = "snapshot-",
    [SNAPSHOT_PREPARE] = "prepare-snapshot-",
};

void snapshot_name(char out_name[FILES_NAME_BYTES], enum snapshot_kind kind, cs_slot slot)
{
    int written = snprintf(out_name, FILES_NAME_BYTES, "%s%010llu", PREFIXES[kind],
                           (unsigned long long)slot);
    CHECK(written > 0 && written < FILES_NAME_BYTES);
}

/* Too many digits wrap around. The caller compares the name of the result. */
static cs_slot parse_slot(const char *digits)
{
    cs_slot slot = 0;
    return text_parse_u64(view_of_text(digits), &slot) ? slot : 0;
}

bool snapshot_parse_name(const char *name,
                         enum snapshot_kind *out_kind,
                         cs_slot *out_slot)
{
    for (int kind = SNAPSHOT_FINISHED; kind <= SNAPSHOT_PREPARE; kind++) {
        size_t prefix_bytes = strlen(PREFIXES[kind]);
        if (strncmp(name, PREFIXES[kind], prefix_bytes) == 0) {
            char expected[FILES_NAME_BYTES];
            *out_kind = (enum snapshot_kind)kind;
            *out_slot = parse_slot(name + prefix_bytes);
            snapshot_name(expected, *out_kind, *out_slot);
            return *out_slot > 0 && strcmp(name, expected) == 0;
        }
    }
    return false;
}

#define HISTORY_PREFIX "history-"

void snapshot_history_name(char out_name[FILES_NAME_BYTES], cs_slot slot)
{
    (void)snprintf(out_name, FILES_NAME_BYTES, HISTORY_PREFIX "%010llu",
                   (unsigned long long)slot);
}

bool snapshot_parse_history_name(const char *name, cs_slot *out_slot)
{
    char expected[FILES_NAME_BYTES];
    if (!text_begins(name, HISTORY_PREFIX)) {
        return false;
    }
    *out_slot = parse_slot(name + strlen(HISTORY_PREFIX));
    snapshot_history_name(expected, *out_slot);
    return *out_slot > 0 && strcmp(name, expected) == 0;
}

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
                                    .keeps_spares = files->reserve != NULL};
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
