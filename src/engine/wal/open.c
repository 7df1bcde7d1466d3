/*
 * Opens the log: reads the directory, scans the log, rewrites its end, begins a new boot.
 *
 * Nothing on disk changes until the whole log has been read and found usable. Then these steps
 * follow, each durable before the next:
 *   1  If the directory may be stale, the superblock makes this node a learner (stale.c).
 *      The later steps may remove the evidence of staleness.
 *   2  Zeros replace a torn block. The last block and the superblock are rewritten (rewrite.c).
 *   3  An empty block with the new boot number follows the last block.
 *   4  A new superblock file names the new boot, and that block as its floor.
 *   5  Snapshots that the superblock does not name are removed, or become spares.
 */
#include "base/alloc.h"
#include "engine/wal/catalog.h"
#include "engine/wal/preallocation.h"
#include "engine/wal/recovery.h"
#include "engine/wal/restored.h"
#include "engine/wal/rewrite.h"
#include "engine/wal/scan.h"
#include "engine/wal/stale.h"

#include "base/check.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- the directory ----------------------------------------------------------------- */

static enum wal_status check_no_gap(struct wal *wal, const struct catalog *catalog)
{
    uint64_t missing = catalog_find_gap(catalog, wal->superblock.deleted_segments);
    if (missing == 0) {
        return WAL_OK;
    }
    return wal_set_error(
        wal, WAL_AMNESIA,
        "log-%010" PRIu64
        " is missing from the data directory, but later log files exist and all of "
        "them are needed. If you can, move the file back, or copy it from a "
        "backup of this node that also has log-%010" PRIu64 ". %s",
        missing, missing + 1, wal_advice(wal));
}

/* ---- the superblock ---------------------------------------------------------------- */

static enum wal_status format_directory(struct wal *wal)
{
    CHECK(!id_is_none(wal->settings.fresh_incarnation));
    wal->superblock = (struct superblock){.incarnation = wal->settings.fresh_incarnation};
    int error = superblock_make(&wal->superblock_file, &wal->superblock);
    if (error == ENOSPC || error == EDQUOT) {
        return wal_set_error(
            wal, WAL_FULL,
            "the disk is full, so the data directory cannot be formatted. Free "
            "some space and start again.");
    }
    if (error != 0) {
        return wal_set_error(
            wal, WAL_FAILED,
            "the data directory cannot be formatted: %s. Check the disk, or "
            "choose another directory.",
            files_strerror(error).text);
    }
    return WAL_OK;
}

static enum wal_status
read_superblock(struct wal *wal, const struct catalog *catalog, bool *out_is_new)
{
    struct recovery_observation observation = {.has_segments = catalog->log_count > 0 ||
                                                               catalog->has_snapshots};
    observation.superblock = superblock_read(&wal->superblock_file, &wal->superblock);
    switch (recovery_decide(&observation)) {
    case RECOVERY_ACCEPT:
        wal_note_stored(wal);
        return restored_check_finished(wal);
    case RECOVERY_FORMAT:
        *out_is_new = true;
        return wal->is_inspected
                   ? wal_set_error(wal, WAL_UNUSABLE, "it holds no data of a node.")
                   : format_directory(wal);
    case RECOVERY_OTHER:
        return wal_set_error(
            wal, WAL_VERSION,
            "the data directory was written by another release of consens. Start that "
            "release. Nothing was changed.");
    case RECOVERY_UNREADABLE:
        return wal_set_error(
            wal, WAL_DAMAGED, "the %s cannot be read: %s. %s", SUPERBLOCK_NAME,
            files_strerror(wal->superblock_file.error).text, wal_advice(wal));
    case RECOVERY_AMNESIA:
        break;
    case RECOVERY_END:
    case RECOVERY_TRUNCATE:
    case RECOVERY_DAMAGED:
        CHECK(false); // decisions about blocks only
    }
    return wal_set_error(
        wal, WAL_AMNESIA,
        "the %s is %s. This node has lost the record of its promises and must not "
        "vote. %s",
        SUPERBLOCK_NAME,
        observation.superblock == SUPERBLOCK_ABSENT
            ? "missing, but the log exists"
            : "damaged: no two of its four copies agree",
        wal_advice(wal));
}

/* ---- the recovered state ----------------------------------------------------------- */

/*
 * The decided slot to pass to the core. A lost range is below the core's memory if the slot after
 * it is decided too (P4). Other ranges must be above the decided slot, so that the core knows of
 * them and abstains (P5).
 */
static cs_slot known_decided(const struct wal *wal)
{
    cs_slot decided = wal->state.decided;
    for (size_t i = wal->faults.count; i > 0; i--) {
        const struct wal_fault *fault = &wal->faults.items[i - 1];
        if (fault->last + 1 >= decided && fault->first <= decided) {
            decided = fault->first - 1;
        }
    }
    return decided;
}

/* Merges another watermark of the same member into `seen`. */
static void raise_watermark(struct paxos_watermark *seen,
                            const struct paxos_watermark *other)
{
    seen->boot = other->boot > seen->boot ? other->boot : seen->boot;
    seen->block = other->block > seen->block ? other->block : seen->block;
    bool is_larger = paxos_ballot_compare(other->promised, seen->promised) > 0;
    seen->promised = is_larger ? other->promised : seen->promised;
}

/*
 * Takes config and watermarks from the superblock if they are at least as new as the log's. The log
 * may lack the newest ones if their record is damaged or the log comes from a backup. Also, only
 * the superblock records that this node became a learner at startup.
 */
static void prefer_superblock(struct wal *wal)
{
    const struct superblock *superblock = &wal->superblock;
    struct log_state *state = &wal->state;
    if (state->state_token > superblock->token) {
        return;
    }
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        if (id_equal(state->config.incarnation[member],
                     superblock->config.incarnation[member])) {
            raise_watermark(&state->watermarks[member], &superblock->watermarks[member]);
        } else {
            state->watermarks[member] = superblock->watermarks[member];
        }
    }
    state->config = superblock->config;
}

static enum wal_status
take_tail(struct wal *wal, struct tail *tail, struct paxos_recovered *out)
{
    const struct wal_settings *settings = &wal->settings;
    uint32_t wanted = settings->ring_entries - (uint32_t)settings->window_entries;
    out->decided = known_decided(wal);
    out->decided_whole = wal->state.decided;
    const struct wal_base *base = &wal->superblock.base;
    tail_forget(tail, base->slot, base->chain);
    struct tail_limits limits = {
        .begin = base->slot,
        .decided = out->decided,
        .entries_max = settings->ring_entries,
        .entries_wanted = wanted,
        .decided_bytes_max = settings->ring_bytes,
    };
    if (!tail_choose_base(tail, &limits, &out->base, &out->base_chain)) {
        return wal_set_error(
            wal, WAL_UNUSABLE,
            "slots %" PRIu64 " to %" PRIu64
            " are not known to be decided, and this release holds at most %u such slots. "
            "Start the release that ran before.",
            wal->state.decided + 1, wal->state.length, (unsigned)settings->ring_entries);
    }
    // Read only if no decided slot follows the snapshot: then it is that of the base.
    out->base_time_ms = base->time_ms;
    wal->tail = tail_copy(tail, out->base, &out->tail_count);
    out->tail = wal->tail;
    return WAL_OK;
}

static enum paxos_log_fate find_fate(const struct wal *wal, const struct tail *tail)
{
    const struct wal_base *base = &wal->superblock.base;
    const struct paxos_snapshot snapshot = {.slot = base->slot, .chain = base->chain};
    struct paxos_recovered log = {
        .decided_whole = wal->state.decided,
        .length = wal->state.length,
        .length_chain = wal->state.chain,
        .base = tail->is_base_unknown ? wal->state.length : tail->base,
        .base_chain = tail->is_base_unknown ? wal->state.chain : tail->base_chain,
    };
    struct paxos_entry *entries = tail_copy(tail, log.base, &log.tail_count);
    log.tail = entries;
    enum paxos_log_fate fate = paxos_fate_of_log(&log, &snapshot);
    free(entries);
    return fate;
}

/* Continues the log from its base. If it begins anew (S6), the next block begins a new segment. */
static enum wal_status begin_at_base(struct wal *wal, struct tail *tail)
{
    const struct wal_base *base = &wal->superblock.base;
    struct log_state *state = &wal->state;
    enum paxos_log_fate fate = find_fate(wal, tail);
    if (fate == PAXOS_LOG_DIVERGED) {
        return wal_set_error(wal, WAL_DAMAGED,
                             "the log and the snapshot of slot %" PRIu64
                             " contradict each other, and both are decided. %s",
                             base->slot, wal_advice(wal));
    }
    if (fate == PAXOS_LOG_BEGINS_ANEW) {
        state->length = base->slot;
        state->chain = base->chain;
        tail_truncate(tail, base->slot);
        faults_truncate(&wal->faults, base->slot + 1);
        wal_forget_segments(wal, wal->segment.number);
        wal->segment.offset = wal->segment.bytes;
    }
    state->decided = state->decided > base->slot ? state->decided : base->slot;
    wal_settle_begin(wal);
    return WAL_OK;
}

static enum wal_status recover(struct wal *wal,
                               const struct catalog *catalog,
                               struct scan_result *result,
                               struct wal_recovery *out)
{
    wal->state.config = wal->superblock.config;
    memcpy(wal->state.watermarks, wal->superblock.watermarks,
           sizeof wal->state.watermarks);
    struct tail tail;
    tail_init(&tail, wal->settings.ring_entries);
    enum wal_status status = check_no_gap(wal, catalog);
    if (status == WAL_OK) {
        status = scan_log(wal, catalog->log_highest, &tail, result);
    }
    if (status == WAL_OK) {
        prefer_superblock(wal);
        stale_check_agreement(wal, result, out);
        status = begin_at_base(wal, &tail);
    }
    if (status == WAL_OK) {
        status = take_tail(wal, &tail, &out->core);
    }
    tail_fini(&tail);
    wal->synced_block = wal->block;
    out->torn_blocks = result->is_torn ? 1 : 0;
    return status;
}

/* ---- opening ----------------------------------------------------------------------- */

/* Adds a boot to the list of earlier ones, by which peers check this disk (G2). */
static void remember_boot(struct wal *wal, uint64_t boot)
{
    struct superblock *superblock = &wal->superblock;
    memmove(superblock->lives, superblock->lives + 1,
            sizeof superblock->lives - sizeof superblock->lives[0]);
    superblock->lives[PAXOS_LIVES_MAX - 1] =
        (struct paxos_life){.boot = boot, .block = wal->reported_block};
}

/*
 * Boot numbers increase by random steps, so a disk that was rolled back never reaches a number that
 * its peers remember, however often it is started (G2).
 */
static void choose_boot(struct wal *wal, const struct scan_result *result)
{
    uint64_t last = wal->superblock.boot > result->highest_boot ? wal->superblock.boot
                                                                : result->highest_boot;
    bool is_random = wal->settings.boot_step > 0;
    last = is_random && last < PAXOS_BOOT_RANDOM ? PAXOS_BOOT_RANDOM : last;
    wal->boot = last + 1 + wal->settings.boot_step;
}

static enum wal_status begin_boot(struct wal *wal, const struct scan_result *result)
{
    if (wal->superblock.boot != 0) {
        remember_boot(wal, wal->superblock.boot);
    }
    // A start that crashed between steps 3 and 4 is known only from its empty block.
    if (result->highest_boot > wal->superblock.boot) {
        remember_boot(wal, result->highest_boot);
    }
    choose_boot(wal, result);
    struct wal_block_plan plan = {.is_durable = true};
    enum wal_status status = wal_write_block(wal, &plan, &wal->state);
    return status == WAL_OK ? wal_renew_superblock(wal) : status;
}

static void describe(struct wal *wal, struct wal_recovery *out)
{
    const struct log_state *state = &wal->state;
    struct paxos_id member = wal->superblock.member;
    bool has_member = !id_is_none(member);
    out->incarnation = has_member ? member : wal->superblock.incarnation;
    out->boot = wal->boot;
    out->core.config = state->config;
    out->core.promised = state->promised;
    out->core.accepted = state->accepted;
    out->core.length = state->length;
    out->core.length_chain = state->chain;
    out->base = wal->superblock.base;
    out->log_bytes = wal_bytes_after(wal, out->base.slot);
    out->first_slot = wal_first_slot(wal);
    wal_find_compacted(wal, &out->core.cut, &out->core.cut_chain);
    // Not wal->block: each start adds an empty block, so enough restarts would let a disk that was
    // rolled back reach the number that its peers remember (G2).
    out->core.block = wal->reported_block;
    out->core.token = state->token;
    out->damaged_places = (uint32_t)wal->damage_count;
    out->fault_count = (uint32_t)wal->faults.count;
    memcpy(out->core.watermarks, state->watermarks, sizeof out->core.watermarks);
    memcpy(out->core.lives, wal->superblock.lives, sizeof out->core.lives);
}

static enum wal_status remove_old_snapshots(struct wal *wal)
{
    int error = snapshot_remove_others(&wal->files, wal->superblock.base.slot);
    wal->has_old_files = wal->superblock.deleted_segments > 0;
    return error == 0 ? WAL_OK : wal_fail(wal, "clean up", "the data directory", error);
}

static enum wal_status
open_log(struct wal *wal, struct catalog *catalog, struct wal_recovery *out)
{
    struct scan_result result = {};
    bool is_new = false;
    enum wal_status status = catalog_read(wal, catalog);
    if (status == WAL_OK) {
        status = read_superblock(wal, catalog, &is_new);
    }
    if (status == WAL_OK) {
        out->is_fresh = wal->superblock.boot == 0;
        // A new superblock is no copy. It was renamed while open, after which a Windows drive
        // under WSL 2 cannot examine it.
        status = is_new ? WAL_OK : stale_check_copy(wal, catalog, out);
    }
    if (status == WAL_OK) {
        stale_check_ready(wal, catalog, out);
        status = recover(wal, catalog, &result, out);
    }
    if (status == WAL_OK) {
        restored_draw_incarnation(wal, out);
        status = stale_set_membership(wal, out);
    }
    if (status == WAL_OK) {
        status = preallocation_tidy(wal, catalog, out->staleness);
    }
    if (status == WAL_OK) {
        status = rewrite_end(wal, &result);
    }
    if (status == WAL_OK) {
        status = begin_boot(wal, &result);
    }
    if (status == WAL_OK) {
        status = remove_old_snapshots(wal);
    }
    if (status == WAL_OK) {
        status = preallocation_prepare(wal);
    }
    if (status == WAL_OK) {
        describe(wal, out);
    }
    return status;
}

static enum wal_status
inspect_log(struct wal *wal, struct catalog *catalog, struct wal_recovery *out)
{
    struct scan_result result = {};
    wal->is_inspected = true;
    enum wal_status status = catalog_read(wal, catalog);
    if (status == WAL_OK) {
        status = read_superblock(wal, catalog, &(bool){false});
    }
    if (status == WAL_OK) {
        stale_check_ready(wal, catalog, out);
        status = recover(wal, catalog, &result, out);
    }
    if (status == WAL_OK) {
        describe(wal, out);
    }
    return status;
}

static bool are_settings_usable(const struct wal_settings *settings)
{
    return settings->segment_bytes >= SEGMENT_BYTES_MIN &&
           settings->segment_bytes % FILES_ALIGN_BYTES == 0 &&
           settings->ready_segments >= 1 &&
           settings->ready_segments <= WAL_READY_SEGMENTS_MAX &&
           settings->durability <= WAL_NONE && settings->ring_entries > 0 &&
           settings->window_entries < settings->ring_entries;
}

static struct wal *new_wal(const struct files *files, const struct wal_settings *settings)
{
    struct wal *wal = alloc_zeroed(1, sizeof *wal);
    wal->files = *files;
    wal->settings = *settings;
    wal->log_bytes_max = UINT64_MAX;
    // Only touched pages use memory: one huge page, or as much as the largest block so far.
    wal->buffer = segment_alloc_bulk(block_disk_bytes(wal_block_body_max(settings)));
    superblock_init(&wal->superblock_file, &wal->files);
    segment_reader_init(&wal->reader, &wal->files, WAL_READ_CHUNK_BYTES);
    return wal;
}

static enum wal_status
open_by(enum wal_status (*steps)(struct wal *, struct catalog *, struct wal_recovery *),
        struct wal **out_wal,
        const struct files *files,
        const struct wal_settings *settings,
        struct wal_recovery *out_recovery)
{
    *out_wal = nullptr;
    *out_recovery = (struct wal_recovery){};
    if (!are_settings_usable(settings)) {
        (void)snprintf(
            out_recovery->message, sizeof out_recovery->message,
            "invalid log settings: segments of %" PRIu64
            " bytes (must be a multiple of %d, at least %d), %u ready segments "
            "(must be 1 to %d), a ring of %u slots",
            settings->segment_bytes, (int)FILES_ALIGN_BYTES, (int)SEGMENT_BYTES_MIN,
            (unsigned)settings->ready_segments, (int)WAL_READY_SEGMENTS_MAX,
            (unsigned)settings->ring_entries);
        return WAL_UNUSABLE;
    }
    struct wal *wal = new_wal(files, settings);
    struct catalog catalog = {};
    enum wal_status status = steps(wal, &catalog, out_recovery);
    free(catalog.items);
    if (status == WAL_OK) {
        *out_wal = wal;
        return WAL_OK;
    }
    memcpy(out_recovery->message, wal->error, sizeof out_recovery->message);
    out_recovery->core = (struct paxos_recovered){};
    wal->has_failed = true; // so that wal_close() writes nothing
    wal_close(&wal);
    return status;
}

enum wal_status wal_open(struct wal **out_wal,
                         const struct files *files,
                         const struct wal_settings *settings,
                         struct wal_recovery *out_recovery)
{
    return open_by(open_log, out_wal, files, settings, out_recovery);
}

enum wal_status wal_inspect(struct wal **out_wal,
                            const struct files *files,
                            const struct wal_settings *settings,
                            struct wal_recovery *out_recovery)
{
    return open_by(inspect_log, out_wal, files, settings, out_recovery);
}
