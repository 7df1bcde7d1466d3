/*
 * Commits: packs records into a block, writes it, then updates the state. Begins new segments and
 * writes the superblock when needed.
 */
#include "engine/wal/wal.h"

#include "base/alloc.h"
#include "engine/wal/internal.h"
#include "engine/wal/preallocation.h"

#include "base/check.h"
#include "base/log.h"

#include <errno.h>
#include <stdlib.h>

size_t wal_block_body_max(const struct wal_settings *settings)
{
    uint64_t half = settings->segment_bytes / 2;
    return half < WAL_BLOCK_BODY_MAX ? (size_t)half : (size_t)WAL_BLOCK_BODY_MAX;
}

uint8_t *wal_block_body(struct wal *wal)
{
    return wal->buffer + BLOCK_HEADER_BYTES;
}

/* ---- segments ---------------------------------------------------------------------- */

static void publish_log_bytes(const struct wal *wal)
{
    if (wal->settings.progress != nullptr) {
        atomic_store(&wal->settings.progress->log_bytes, wal->log_file_bytes);
    }
}

void wal_add_log_file(struct wal *wal, struct log_file file)
{
    struct log_file *files =
        alloc_resize(wal->log_files, (wal->log_file_count + 1) * sizeof *files);
    files[wal->log_file_count] = file;
    wal->log_files = files;
    wal->log_file_count++;
    wal->log_file_bytes += file.bytes;
    publish_log_bytes(wal);
}

void wal_drop_log_files(struct wal *wal, uint64_t count)
{
    CHECK(count <= wal->log_file_count);
    for (uint64_t i = 0; i < count; i++) {
        wal->log_file_bytes -= wal->log_files[i].bytes;
    }
    wal->log_file_count -= count;
    memmove(wal->log_files, wal->log_files + count,
            wal->log_file_count * sizeof *wal->log_files);
    publish_log_bytes(wal);
}

const struct log_file *wal_log_file(const struct wal *wal, uint64_t number)
{
    uint64_t deleted = wal->superblock.deleted_segments;
    CHECK(number > deleted);
    CHECK(number - deleted <= wal->log_file_count);
    return &wal->log_files[number - deleted - 1];
}

/* Writes the header durably. The file is still named ready-N. Returns 0 or an errno. */
static int write_header(struct wal *wal, struct wal_segment *next)
{
    const struct files *files = &wal->files;
    int64_t bytes = files->size_of(files->context, next->handle);
    struct files_identity identity = {};
    int error =
        bytes < 0 ? (int)bytes : files->identify(files->context, next->handle, &identity);
    if (error != 0) {
        return -error;
    }
    next->bytes = (uint64_t)bytes;
    next->unwritten_bytes = identity.unwritten_bytes;
    // Always 1, even if an earlier attempt wrote a header and failed: damage.c must know the
    // generation of a segment whose header is damaged.
    next->generation = 1;
    next->offset = SEGMENT_HEADER_BYTES;
    next->seed = block_seed(wal->superblock.incarnation, next->number, next->generation);
    const struct segment_header header = {
        .incarnation = wal->superblock.incarnation,
        .cluster_id = wal->state.config.cluster_id,
        .number = next->number,
        .generation = next->generation,
        .first_block = wal->block + 1,
        .previous = wal->digest,
        .has_state = true,
        .promised = wal->state.promised,
        .accepted = wal->state.accepted,
        .decided = wal->state.decided,
        .length = wal->state.length,
        .chain = wal->state.chain,
        .token = wal->state.token,
        .truncation_count = wal->state.truncation_count,
    };
    // Borrows the superblock's buffer, which is refilled before each use.
    uint8_t *page = wal->superblock_file.pages;
    segment_pack_header(page, &header);
    int64_t written =
        files->write_through(files->context, next->handle, page, SEGMENT_HEADER_BYTES, 0);
    return files_write_error(written, SEGMENT_HEADER_BYTES);
}

static enum wal_status close_segment(struct wal *wal)
{
    if (!wal->segment.is_open) {
        return WAL_OK;
    }
    wal->segment.is_open = false;
    int closed = wal->files.close_file(wal->files.context, wal->segment.handle);
    return closed == 0 ? WAL_OK : wal_fail(wal, "close", "the segment", -closed);
}

/*
 * A failed open or rename has changed nothing. A full disk, too many open files or a removed file
 * are therefore not fatal: the next commit retries.
 */
static enum wal_status cannot_begin(struct wal *wal, const char *log, int error)
{
    enum wal_status status = segment_classify_error(error);
    if (status == WAL_FAILED) {
        return wal_fail(wal, "begin segment", log, error);
    }
    if (error == ENOENT) {
        wal->ready_count = 0; // it was removed: new ones will be created
    }
    return wal_set_error(wal, WAL_FULL, "cannot begin segment %s now: %s", log,
                         files_strerror(error).text);
}

/*
 * The name log-N guarantees that all earlier blocks are durable, so the rename comes last. A failed
 * directory sync is always fatal: a retry could succeed without making the name durable (W5).
 */
static enum wal_status begin_segment(struct wal *wal, struct wal_segment *next)
{
    const struct files *files = &wal->files;
    char ready[FILES_NAME_BYTES];
    char log[FILES_NAME_BYTES];
    segment_name(ready, SEGMENT_READY, next->number);
    segment_name(log, SEGMENT_LOG, next->number);
    next->handle = files->open_file(files->context, ready, false);
    if (next->handle < 0) {
        return cannot_begin(wal, log, -next->handle);
    }
    next->is_open = true;
    int error = write_header(wal, next);
    if (error != 0) {
        return wal_fail(wal, "begin segment", log, error);
    }
    error = -files->rename_file(files->context, ready, log);
    if (error != 0) {
        return cannot_begin(wal, log, error);
    }
    error = -files->sync_directory(files->context);
    return error == 0 ? close_segment(wal) : wal_fail(wal, "begin segment", log, error);
}

/*
 * Writes the header of the next ready segment and renames it to log-N. WAL_FULL: none is ready, or
 * it cannot be opened now; the log stays usable.
 */
static enum wal_status next_segment(struct wal *wal)
{
    enum wal_status status = preallocation_ensure(wal);
    if (status == WAL_OK) {
        status = wal_sync(wal);
    }
    if (status != WAL_OK) {
        return status;
    }
    struct wal_segment next = {.number = wal->segment.number + 1};
    status = begin_segment(wal, &next);
    if (status != WAL_OK) {
        if (next.is_open) {
            (void)wal->files.close_file(wal->files.context, next.handle);
        }
        return status;
    }
    wal_add_log_file(wal, (struct log_file){next.seed, wal->state.length, next.bytes});
    wal->segment = next;
    wal->ready_count--;
    return WAL_OK;
}

/* ---- blocks ------------------------------------------------------------------------ */

static struct block_header header_of(const struct wal *wal,
                                     const struct wal_block_plan *plan,
                                     const struct log_state *after)
{
    struct block_header header = {
        .body_bytes = (uint32_t)plan->body_bytes,
        .record_count = plan->record_count,
        .number = wal->block + 1,
        .floor = wal->synced_block,
        .boot = wal->boot,
        .generation = wal->segment.generation,
        .previous = wal->digest,
        .epoch = after->config.epoch,
        .promised = after->promised,
        .accepted = after->accepted,
        .token = after->token,
        .decided = after->decided,
        .first_slot = plan->first_slot,
        .length_before = wal->state.length,
        .length = after->length,
        .chain_before = wal->state.chain,
        .chain = after->chain,
        .truncation_count = after->truncation_count,
    };
    return header;
}

enum wal_status wal_write_block(struct wal *wal,
                                const struct wal_block_plan *plan,
                                const struct log_state *after)
{
    size_t bytes = block_disk_bytes(plan->body_bytes);
    if (wal->segment.bytes - wal->segment.offset < bytes) {
        enum wal_status status = next_segment(wal);
        if (status != WAL_OK) {
            return status;
        }
    }
    CHECK(wal->segment.bytes - wal->segment.offset >= bytes);
    CHECK(!plan->is_durable || wal->synced_block == wal->block);
    struct block_header header = header_of(wal, plan, after);
    const struct files *files = &wal->files;
    uint64_t offset = wal->segment.offset;
    block_pack(wal->buffer, &header, wal->segment.seed, offset);
    size_t padded_bytes = preallocation_pad(wal, bytes);
    int64_t written = (plan->is_durable ? files->write_through : files->write_at)(
        files->context, wal->segment.handle, wal->buffer, padded_bytes, offset);
    int error = files_write_error(written, padded_bytes);
    if (error != 0) {
        return wal_fail(wal, "write a block of", "the log", error);
    }
    wal->segment.offset += bytes;
    wal->mean_block_bytes =
        (wal->mean_block_bytes * (WAL_MEAN_BLOCKS - 1) + bytes) / WAL_MEAN_BLOCKS;
    wal->block = header.number;
    wal->digest = header.digest;
    if (plan->is_durable) {
        wal->synced_block = wal->block;
    }
    return WAL_OK;
}

static void index_record(struct wal *wal,
                         const struct record *record,
                         const struct extent_place *place)
{
    const struct paxos_persist *persist = &record->persist;
    if (persist->kind != PAXOS_PERSIST_REPAIR) {
        extents_put(&wal->extents, persist->first_slot, persist->entry_count, place);
        faults_truncate(&wal->faults, persist->first_slot);
        return;
    }
    struct record_cursor cursor = record_entries(record);
    struct paxos_entry entry = {};
    struct cs_view payload = {};
    while (record_take_entry(&cursor, &entry, &payload)) {
        // Only the last entry is needed.
    }
    if (persist->entry_count > 0) {
        extents_fill(&wal->extents, persist->first_slot, persist->entry_count, place);
        faults_fill(&wal->faults, persist->first_slot, entry.slot, entry.chain);
    }
}

void wal_index_entries(struct wal *wal,
                       struct cs_view body,
                       uint64_t segment,
                       uint64_t offset)
{
    struct cs_view rest = body;
    struct record record = {};
    struct extent_place place = {
        .segment = segment,
        .offset_bytes = offset,
        .record_at_bytes = BLOCK_HEADER_BYTES,
        .block = wal->block,
    };
    while (record_take(&rest, &record)) {
        if (record.persist.first_slot > 0 && record_writes_slots(record.persist.kind)) {
            index_record(wal, &record, &place);
        }
        place.record_at_bytes += (uint32_t)record.bytes;
    }
}

/* ---- the superblock ---------------------------------------------------------------- */

static void fill_superblock(struct wal *wal)
{
    struct superblock *superblock = &wal->superblock;
    const struct log_state *state = &wal->state;
    superblock->boot = wal->boot;
    superblock->floor_block = wal->block;
    superblock->floor_segment = wal->segment.number;
    superblock->promised = state->promised;
    superblock->accepted = state->accepted;
    superblock->decided = state->decided;
    superblock->length = state->length;
    superblock->chain = state->chain;
    superblock->token = state->token;
    superblock->config = state->config;
    memcpy(superblock->watermarks, state->watermarks, sizeof superblock->watermarks);
}

/* `write` is superblock_write() or superblock_make(). */
static enum wal_status store_superblock(struct wal *wal,
                                        int (*write)(struct superblock_file *file,
                                                     struct superblock *value))
{
    enum wal_status status = wal_sync(wal);
    if (status != WAL_OK) {
        return status;
    }
    fill_superblock(wal);
    int error = write(&wal->superblock_file, &wal->superblock);
    if (error != 0) {
        return wal_fail(wal, "write the", SUPERBLOCK_NAME, error);
    }
    wal_note_stored(wal);
    return WAL_OK;
}

enum wal_status wal_write_superblock(struct wal *wal)
{
    return store_superblock(wal, superblock_write);
}

enum wal_status wal_renew_superblock(struct wal *wal)
{
    return store_superblock(wal, superblock_make);
}

static void make_learner(struct superblock *superblock, const void *fresh_incarnation)
{
    superblock->config.is_joining = 1;
    superblock->member = *(const struct paxos_id *)fresh_incarnation;
}

/* The start needs a new segment, for which a full volume has only the space of an obsolete one. */
static void adopt_base(struct superblock *superblock, const void *value)
{
    const struct wal_base *base = value;
    CHECK(base->slot >= superblock->base.slot);
    superblock->base = *base;
    if (superblock->length < base->slot &&
        superblock->floor_segment > superblock->deleted_segments) {
        superblock->deleted_segments = superblock->floor_segment - 1;
    }
}

/* Changes the superblock of a closed directory. Returns 0 or an errno. */
static int change_superblock(const struct files *files,
                             void (*change)(struct superblock *superblock,
                                            const void *value),
                             const void *value)
{
    struct superblock_file file;
    struct superblock superblock;
    superblock_init(&file, files);
    int error = superblock_read(&file, &superblock) == SUPERBLOCK_VALID ? 0 : EIO;
    if (error == 0) {
        change(&superblock, value);
        error = superblock_write(&file, &superblock);
    }
    superblock_fini(&file);
    return error;
}

int wal_mark_stale(const struct files *files, struct paxos_id fresh_incarnation)
{
    return change_superblock(files, make_learner, &fresh_incarnation);
}

int wal_adopt_base(const struct files *files, const struct wal_base *base)
{
    int error = change_superblock(files, adopt_base, base);
    if (error == 0) {
        log_line(LOG_LEVEL_INFO,
                 "event=snapshot_installed slot=%llu meaning=\"the node restarts with a "
                 "peer's snapshot, because it lacks data that the log no longer has\"",
                 (unsigned long long)base->slot);
    }
    return error;
}

/* ---- commits ----------------------------------------------------------------------- */

/* Applies the records to `after`. They come from our own core, so each must be valid. */
static struct wal_block_plan
plan_records(struct cs_view records, struct log_state *after, bool *out_needs_superblock)
{
    struct wal_block_plan plan = {.body_bytes = records.bytes};
    struct cs_view rest = records;
    struct record record = {};
    *out_needs_superblock = false;
    while (record_take(&rest, &record)) {
        CHECK(log_state_apply(after, &record));
        cs_slot first = record.persist.first_slot;
        if (record.persist.entry_count > 0 &&
            (plan.first_slot == 0 || first < plan.first_slot)) {
            plan.first_slot = first;
        }
        *out_needs_superblock =
            *out_needs_superblock || record_updates_superblock(record.persist.kind);
        plan.record_count++;
    }
    CHECK(rest.bytes == 0);
    return plan;
}

enum wal_status
wal_commit(struct wal *wal, struct cs_view records, struct wal_commit *out_commit)
{
    *out_commit = (struct wal_commit){};
    if (wal->has_failed) {
        return WAL_FAILED;
    }
    CHECK(records.bytes > 0);
    CHECK(records.bytes <= wal_block_body_max(&wal->settings));
    struct log_state after = wal->state;
    bool needs_superblock = false;
    struct wal_block_plan plan = plan_records(records, &after, &needs_superblock);
    plan.is_durable = wal->settings.durability == WAL_SYNC;
    if (records.data != wal_block_body(wal)) {
        memcpy(wal_block_body(wal), records.data, records.bytes);
    }
    enum wal_status status = wal_write_block(wal, &plan, &after);
    wal->cannot_begin = status == WAL_FULL && wal_has_next_segment(wal);
    if (wal->cannot_begin) {
        wal_set_space_error(wal, wal->error);
    }
    if (status != WAL_OK) {
        return status;
    }
    uint64_t offset = wal->segment.offset - block_disk_bytes(records.bytes);
    wal_index_entries(wal, records, wal->segment.number, offset);
    wal->state = after;
    wal->reported_block =
        records_are_reported(records) ? wal->block : wal->reported_block;
    wal->wants_seal = true;
    if (wal->superblock.floor_segment != wal->segment.number) {
        // The superblock names each new segment before anything in it is acknowledged, so that the
        // next start notices if the file is missing.
        status = wal_renew_superblock(wal);
    } else if (needs_superblock) {
        status = wal_write_superblock(wal);
    }
    out_commit->token = after.token;
    out_commit->block = wal->reported_block;
    out_commit->bytes = block_disk_bytes(records.bytes);
    return status;
}

enum wal_status wal_sync(struct wal *wal)
{
    if (wal->has_failed) {
        return WAL_FAILED;
    }
    if (wal->synced_block == wal->block) {
        return WAL_OK;
    }
    int error = -wal->files.sync_file(wal->files.context, wal->segment.handle);
    if (error != 0) {
        return wal_fail(wal, "sync", "the log", error);
    }
    wal->synced_block = wal->block;
    return WAL_OK;
}

bool wal_wants_seal(const struct wal *wal)
{
    return wal->wants_seal && !wal->has_failed;
}

enum wal_status wal_seal(struct wal *wal)
{
    if (wal->has_failed) {
        return WAL_FAILED;
    }
    if (!wal->wants_seal) {
        return WAL_OK;
    }
    wal->wants_seal = false;
    struct wal_block_plan plan = {.is_durable = wal->settings.durability == WAL_SYNC};
    enum wal_status status = wal_write_block(wal, &plan, &wal->state);
    wal->wants_seal = status == WAL_FULL; // no segment for it yet
    return status;
}

/* As after a commit, the new segment has a block, and the superblock is a new file. */
enum wal_status wal_end_segment(struct wal *wal)
{
    enum wal_status status = next_segment(wal);
    if (status == WAL_OK) {
        wal->wants_seal = true;
        status = wal_seal(wal);
    }
    return status == WAL_OK ? wal_renew_superblock(wal) : status;
}

enum wal_status wal_record_end(struct wal *wal)
{
    if (wal->has_failed) {
        return WAL_FAILED;
    }
    bool is_recorded = wal->superblock.floor_block >= wal->block;
    return is_recorded ? WAL_OK : wal_write_superblock(wal);
}

void wal_close(struct wal **wal)
{
    struct wal *self = *wal;
    if (self == nullptr) {
        return;
    }
    *wal = nullptr;
    if (!self->is_inspected) {
        (void)wal_record_end(self);
    }
    (void)close_segment(self);
    segment_reader_fini(&self->reader);
    superblock_fini(&self->superblock_file);
    extents_fini(&self->extents);
    faults_fini(&self->faults);
    free(self->damages);
    free(self->log_files);
    free(self->tail);
    free(self->buffer);
    free(self);
}

void wal_forget_tail(struct wal *wal)
{
    free(wal->tail);
    wal->tail = nullptr;
}
