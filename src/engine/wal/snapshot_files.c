#include "engine/wal/snapshot_files.h"

#include "base/check.h"
#include "base/text.h"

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
    (void)snprintf(out_name, FILES_NAME_BYTES,
                   slot > 0 ? HISTORY_PREFIX "%010llu" : "prepare-history",
                   (unsigned long long)slot);
}

bool snapshot_parse_history_name(const char *name, cs_slot *out_slot)
{
    char expected[FILES_NAME_BYTES];
    *out_slot =
        text_begins(name, HISTORY_PREFIX) ? parse_slot(name + strlen(HISTORY_PREFIX)) : 0;
    snapshot_history_name(expected, *out_slot);
    return strcmp(name, expected) == 0;
}
