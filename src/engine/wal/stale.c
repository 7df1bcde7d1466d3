/*
 * A data directory may lack promises or acknowledged writes of its node if it is a copy, has lost
 * the end of its log, or mixes files from different times. Each case leaves evidence:
 *
 *   copy   The superblock records the identities (creation times) of the directory and
 *          of its own file. Those of a copy differ.
 *   short  The superblock names each new segment before anything in it is acknowledged,
 *          and the last block at a clean shutdown.
 *   mixed  Log and superblock are written in turn, so neither lags far behind the other.
 */
#include "engine/wal/stale.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

/* Keeps the first reason. */
__attribute__((format(printf, 3, 4))) static void
note_stale(struct wal_recovery *out, enum wal_staleness kind, const char *format, ...)
{
    if (out->staleness != WAL_STALE_NONE) {
        return;
    }
    out->staleness = kind;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(out->message, sizeof out->message, format, arguments);
    va_end(arguments);
}

/*
 * True if the recovered Config is that of the accepted ballot (Z1). Headers repeat the ballot after
 * damage, but only the superblock and a record hold its Config.
 */
static bool has_config_of_ballot(const struct wal *wal)
{
    const struct log_state *state = &wal->state;
    int order = paxos_ballot_compare(wal->superblock.accepted, state->accepted);
    return order == 0 || (order < 0 && paxos_ballot_compare(state->config_ballot,
                                                            state->accepted) == 0);
}

void stale_check_agreement(struct wal *wal,
                           const struct scan_result *result,
                           struct wal_recovery *out)
{
    const struct superblock *superblock = &wal->superblock;
    if (result->is_short) {
        note_stale(out, WAL_STALE_SHORT,
                   "the log ends after block %" PRIu64 ", but block %" PRIu64
                   " once existed, in log-%010" PRIu64,
                   wal->block, superblock->floor_block, superblock->floor_segment);
    }
    if (paxos_ballot_compare(wal->state.promised, superblock->promised) < 0) {
        note_stale(out, WAL_STALE_MIXED,
                   "the log is older than the " SUPERBLOCK_NAME
                   ": it has a smaller promise");
        wal->state.promised = superblock->promised;
    }
    // A boot writes records only after the superblock has its number.
    if (result->record_boot > superblock->boot) {
        note_stale(out, WAL_STALE_MIXED,
                   "the " SUPERBLOCK_NAME
                   " is older than the log: it is from boot %" PRIu64
                   ", the log from boot %" PRIu64,
                   superblock->boot, result->record_boot);
    }
    if (!has_config_of_ballot(wal)) {
        note_stale(out, WAL_STALE_MIXED,
                   "the log and the " SUPERBLOCK_NAME
                   " are from different ballots, so the members are not known");
    }
}

/* ---- copies ------------------------------------------------------------------------ */

/* The number of hard links of the last segment; 0: not known. */
static uint32_t count_links(struct wal *wal, const struct catalog *catalog)
{
    const struct files *files = &wal->files;
    char name[FILES_NAME_BYTES];
    segment_name(name, SEGMENT_LOG, catalog->log_highest);
    int handle = files->open_file(files->context, name, false);
    if (handle < 0) {
        return 0;
    }
    struct files_identity identity = {};
    int error = files->identify(files->context, handle, &identity);
    (void)files->close_file(files->context, handle);
    return error == 0 ? identity.link_count : 0;
}

/* Earlier releases recorded no identities (0): their directories pass. */
static bool is_other(uint64_t noted, uint64_t found)
{
    return noted != 0 && found != 0 && noted != found;
}

enum wal_status
stale_check_copy(struct wal *wal, const struct catalog *catalog, struct wal_recovery *out)
{
    const struct files *files = &wal->files;
    const struct superblock *superblock = &wal->superblock;
    struct files_identity directory = {};
    struct files_identity own = {};
    int error = -files->identify(files->context, FILES_DIRECTORY, &directory);
    if (error == 0) {
        error = -files->identify(files->context, wal->superblock_file.handle, &own);
    }
    if (error != 0) {
        return wal_set_error(wal, WAL_UNUSABLE,
                             "the data directory cannot be examined: %s. Check the disk.",
                             files_strerror(error).text);
    }
    bool is_copy = is_other(superblock->directory_id, directory.id);
    if (is_copy && catalog->log_count > 0 && count_links(wal, catalog) > 1) {
        return wal_set_error(
            wal, WAL_UNUSABLE,
            "the files of this data directory are hard links shared with another "
            "directory: writing to them would damage both. Nothing was changed. Copy "
            "the directory with cp -a and start with the copy.");
    }
    if (is_copy) {
        note_stale(out, WAL_STALE_COPY, "this data directory is a copy");
    } else if (is_other(superblock->file_id, own.id)) {
        note_stale(out, WAL_STALE_COPY,
                   "files were copied into this data directory: its " SUPERBLOCK_NAME
                   " is not the one that was written here");
    }
    return WAL_OK;
}

/*
 * Superblocks of earlier releases, recognised by the missing directory identity, do not name each
 * new segment. But segments are preallocated in order: if one is ready and its predecessor is
 * missing, the predecessor was in use.
 */
void stale_check_ready(const struct wal *wal,
                       const struct catalog *catalog,
                       struct wal_recovery *out)
{
    uint64_t next = catalog->log_highest + 1;
    bool names_segments = wal->superblock.directory_id != 0;
    for (size_t i = 0; i < catalog->count && !names_segments; i++) {
        const struct named_segment *item = &catalog->items[i];
        if (item->kind == SEGMENT_READY && item->number > next &&
            !catalog_has(catalog, SEGMENT_READY, next)) {
            note_stale(out, WAL_STALE_SHORT,
                       "the log ends before log-%010" PRIu64 ", which was in use", next);
        }
    }
}

/* ---- membership -------------------------------------------------------------------- */

/*
 * True if the node has followed a leader, or received a new incarnation, since --adopt took effect.
 * A longer log does not prove that during phase 1, which also fetches entries.
 */
static bool has_progressed(const struct wal *wal, uint32_t member)
{
    const struct adoption *adoption = &wal->superblock.adoption;
    const struct log_state *state = &wal->state;
    bool is_following = paxos_ballot_compare(state->promised, state->accepted) == 0;
    bool has_new_leader = paxos_ballot_compare(state->accepted, adoption->accepted) != 0;
    bool is_renamed = state->config.node[member] != adoption->node;
    return has_new_leader || is_renamed ||
           (is_following && state->length > adoption->length);
}

/* Decides whether --adopt takes effect at this start (M6). The new superblock records it. */
static bool decide_adoption(struct wal *wal, enum wal_staleness staleness)
{
    const struct wal_settings *settings = &wal->settings;
    const struct log_state *state = &wal->state;
    struct adoption *adoption = &wal->superblock.adoption;
    uint32_t member = wal_find_index(wal, &state->config);
    bool has_past = state->config.started != 0 && member < state->config.member_count;
    if (!settings->adopts || !settings->adopts_once) {
        *adoption = (struct adoption){};
        return settings->adopts && has_past && !settings->is_restart;
    }
    if (adoption->stage == ADOPTION_NONE && has_past) {
        *adoption = (struct adoption){.stage = ADOPTION_BEGUN,
                                      .node = state->config.node[member],
                                      .accepted = state->accepted,
                                      .length = state->length};
    } else if (!has_past || staleness != WAL_STALE_NONE || has_progressed(wal, member)) {
        adoption->stage = ADOPTION_OVER;
    }
    // A peer has just proved the directory stale: adopting it again would loop forever.
    bool is_refuted = settings->is_restart && state->config.is_joining != 0;
    return adoption->stage == ADOPTION_BEGUN && !is_refuted;
}

/*
 * A node that has never voted cannot have forgotten anything. An only voter is no exception: its
 * cluster may have grown since (Z8).
 */
enum wal_status stale_set_membership(struct wal *wal, struct wal_recovery *out)
{
    const struct wal_settings *settings = &wal->settings;
    struct paxos_config *config = &wal->state.config;
    out->is_adopted = decide_adoption(wal, out->staleness);
    if (out->is_adopted) {
        struct paxos_id member = config->incarnation[wal_find_index(wal, config)];
        config->is_joining = 0;
        config->is_adopted = 1; // durable with the superblock that hides the copy (M8)
        wal->superblock.member = member;
        if (id_equal(member, wal->superblock.incarnation)) {
            wal->superblock.member = (struct paxos_id){}; // means: the incarnation
        }
        return WAL_OK;
    }
    if (out->staleness == WAL_STALE_NONE || config->started == 0) {
        return WAL_OK;
    }
    // Writes the whole recovered state, not only the new config. With an older token in the
    // superblock, the next start would prefer the config of a record. With the old floor, a torn
    // block at the position of the missing ones would count as damage.
    config->is_joining = 1;
    wal->superblock.member = settings->fresh_incarnation;
    wal->boot = wal->superblock.boot; // this start has no number yet
    return wal_write_superblock(wal);
}
