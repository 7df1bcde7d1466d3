#include "node/datadir/inspect.h"

#include "base/limits.h"
#include "engine/wal/restored.h"
#include "engine/wal/segment.h"
#include "engine/wal/small_files.h"
#include "engine/wal/snapshot_files.h"
#include "node/datadir/notes.h"

#include <stdio.h>
#include <stdlib.h>

const char *const DATADIR_NAMES[PARTS] = {
    [PART_STAGE] = "rejoining",          [PART_COMMITTED] = "rejoin-admitted",
    [PART_MOVING] = "rejoin-moving",     [PART_OLD] = "rejoin-old",
    [PART_DROPPED] = "rejoin-dropped",   [PART_RECOVERING] = "recovering",
    [PART_ASIDE] = "setting-aside",      [PART_RESTORING] = "restoring",
    [PART_MARK_DROP] = "to-be-dropped",  [PART_MARK_RECOVERY] = "kept-by-recovery",
    [PART_SUPERBLOCK] = SUPERBLOCK_NAME,
};

static const char *const KEPT_PREFIXES[KEPT_KINDS] = {"before-recovery-",
                                                      "before-rejoin-"};

/* ---- names ---- */

/* The name of a subdirectory with old files, such as before-recovery-2; "" for the number 0. */
struct datadir_name datadir_kept_name(enum datadir_kept kind, uint32_t number)
{
    struct datadir_name name = {};
    if (number > 0) {
        (void)snprintf(name.text, sizeof name.text, "%s%u", KEPT_PREFIXES[kind], number);
    }
    return name;
}

/* A replacement moves or deletes only these, so an operator's other files stay in place. */
bool datadir_is_node_file(const char *name)
{
    static const char *const NAMES[] = {SUPERBLOCK_NAME,  SUPERBLOCK_PREPARE_NAME,
                                        HALTED_NAME,      MEMBERS_FILE_NAME,
                                        LAST_SERVED_NAME, NOTE_ORDERED,
                                        SOURCE_NOTE_NAME, NOTE_REPLACED,
                                        TIMES_NAME,       AUDIT_NAME};
    enum segment_kind segment = SEGMENT_LOG;
    enum snapshot_kind snapshot = SNAPSHOT_FINISHED;
    uint64_t number = 0;
    bool is_known = segment_parse_name(name, &segment, &number) ||
                    snapshot_parse_name(name, &snapshot, &number) ||
                    snapshot_parse_history_name(name, &number);
    for (size_t i = 0; i < sizeof NAMES / sizeof NAMES[0]; i++) {
        is_known = is_known || strcmp(name, NAMES[i]) == 0;
    }
    return is_known;
}

/* Adds one entry to the listing. The highest number of each kind gives the next free name. */
static void note_name(void *context, const char *name)
{
    struct datadir_listing *listing = context;
    listing->has_node_file |= datadir_is_node_file(name);
    for (size_t part = 0; part < PARTS; part++) {
        listing->has[part] |= strcmp(name, DATADIR_NAMES[part]) == 0;
    }
    for (size_t kind = 0; kind < KEPT_KINDS; kind++) {
        size_t bytes = strlen(KEPT_PREFIXES[kind]);
        char *end = nullptr;
        if (strncmp(name, KEPT_PREFIXES[kind], bytes) != 0) {
            continue;
        }
        unsigned long number = strtoul(name + bytes, &end, 10);
        if (*end == '\0' && number > listing->kept[kind] && number < INT32_MAX) {
            listing->kept[kind] = (uint32_t)number;
        }
    }
}

int datadir_list(const struct files *files, struct datadir_listing *out)
{
    *out = (struct datadir_listing){};
    return -files->list(files->context, &(const struct files_listing){note_name, out});
}

/* True if no replacement of the files is unfinished. */
bool datadir_is_settled(const struct datadir_listing *listing)
{
    static const bool NONE[PARTS_UNSETTLED] = {false};
    return memcmp(listing->has, NONE, sizeof NONE) == 0;
}

/* Finds the old files that a recovery or rejoin has kept, so that messages can name them. */
struct datadir_name datadir_find_kept(const struct files *files)
{
    struct datadir_listing listing;
    (void)datadir_list(files, &listing);
    enum datadir_kept kind =
        listing.kept[KEPT_RECOVERY] > 0 ? KEPT_RECOVERY : KEPT_REJOIN;
    return datadir_kept_name(kind, listing.kept[kind]);
}

/* ---- the log ---- */

/* Tells a directory's cluster and members without the cost of reading its log. */
bool datadir_read_superblock(const struct files *files, struct superblock *out)
{
    struct superblock_file file;
    *out = (struct superblock){};
    superblock_init(&file, files);
    bool is_valid = superblock_read(&file, out) == SUPERBLOCK_VALID;
    superblock_fini(&file);
    return is_valid;
}

/* Opens the log only to inspect it, for callers that lack the node's settings. */
enum wal_status datadir_open_log(struct wal **out_wal,
                                 const struct files *files,
                                 struct wal_recovery *out)
{
    // Only sizes the block buffer; the log files keep their own sizes.
    enum { SEGMENT_BYTES = 64 * 1024 * 1024 };
    static const struct wal_settings SETTINGS = {.segment_bytes = SEGMENT_BYTES,
                                                 .ready_segments = 1,
                                                 .ring_entries = LIMIT_RING_ENTRIES,
                                                 .ring_bytes = LIMIT_RING_BYTES,
                                                 .window_entries = LIMIT_WINDOW_ENTRIES};
    return wal_inspect(out_wal, files, &SETTINGS, out);
}

/*
 * Finds out whether the directory has been part of a cluster, because only an unused one may be
 * discarded. Founders vote only after the mark START, which member 0 writes first. So its Config
 * without START binds nobody, while another member's may have started elsewhere (C8).
 */
enum datadir_usage datadir_find_usage(const struct files *files, struct wal_recovery *out)
{
    struct superblock superblock;
    struct wal *wal = nullptr;
    bool is_valid = datadir_read_superblock(files, &superblock);
    if (!is_valid || superblock.config.started != 0) {
        return is_valid ? USAGE_STARTED : USAGE_UNKNOWN;
    }
    if (datadir_open_log(&wal, files, out) != WAL_OK) {
        return USAGE_UNKNOWN;
    }
    wal_close(&wal);
    const struct paxos_config *config = &out->core.config;
    if (config->started != 0 || out->core.length > out->base.slot) {
        return USAGE_STARTED;
    }
    bool is_free =
        config->member_count == 0 || id_equal(config->incarnation[0], out->incarnation);
    return is_free && out->damaged_places == 0 ? USAGE_NONE : USAGE_UNKNOWN;
}
