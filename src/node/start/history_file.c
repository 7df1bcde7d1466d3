#include "node/start/history_file.h"

#include "base/clock.h"
#include "base/digest.h"
#include "base/log.h"
#include "base/task.h"
#include "engine/kv/history/history_pack.h"
#include "engine/snapshot/head.h"
#include "engine/wal/segment.h"
#include "engine/wal/snapshot_files.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    PAGE_BYTES = FILES_ALIGN_BYTES,
    HEAD_DIGEST_AT = 56,
    RECORDS_BYTES_AT = 8, // in a block
    RECORDS_DIGEST_AT = 16,
    DIGEST_AT = 24,
    RECORDS_AT = 32,
    BLOCK_BYTES = 1024 * 1024,
    RECORDS_BYTES_MAX = BLOCK_BYTES + HISTORY_PACKED_BYTES_MAX,
    BUFFER_BYTES =
        (RECORDS_AT + RECORDS_BYTES_MAX) / PAGE_BYTES * PAGE_BYTES + PAGE_BYTES,
};

#define DAMAGED "the file is damaged or incomplete"
#define FOREIGN "the file belongs to another snapshot, cluster or release"

struct file {
    const struct files *files;
    int handle;
    uint8_t *buffer; // of BUFFER_BYTES
    uint64_t digest; // of the last head or block
    struct history_file result;
};

static void note_problem(struct file *file, const char *text)
{
    (void)snprintf(file->result.problem.text, sizeof file->result.problem.text, "%s",
                   text);
}

/* Returns its digest. */
static uint64_t pack_head(uint8_t *page, const struct history_anchor *anchor)
{
    const uint64_t words[] = {load_u64((const uint8_t *)"cshist01"),
                              anchor->cluster_id.high,
                              anchor->cluster_id.low,
                              anchor->slot,
                              anchor->chain.high,
                              anchor->chain.low,
                              anchor->revision};
    memset(page, 0, PAGE_BYTES);
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        store_u64(page + i * sizeof words[0], words[i]);
    }
    store_u64(page + HEAD_DIGEST_AT, digest_64(page, HEAD_DIGEST_AT, 0));
    return load_u64(page + HEAD_DIGEST_AT);
}

/* ---- saving ---- */

static int append(struct file *file, size_t bytes)
{
    const struct files *files = file->files;
    int64_t written = files->write_at(files->context, file->handle, file->buffer, bytes,
                                      file->result.bytes);
    file->result.bytes += bytes;
    return files_write_error(written, bytes);
}

/* The records are in the buffer. */
static int append_block(struct file *file, uint64_t floor, size_t records_bytes)
{
    uint8_t *block = file->buffer;
    size_t bytes = snapshot_disk_bytes(RECORDS_AT + records_bytes);
    memset(block + RECORDS_AT + records_bytes, 0, bytes - RECORDS_AT - records_bytes);
    store_u64(block, floor);
    store_u64(block + RECORDS_BYTES_AT, records_bytes);
    store_u64(block + RECORDS_DIGEST_AT, digest_64(block + RECORDS_AT, records_bytes, 0));
    file->digest = digest_64(block, DIGEST_AT, file->digest);
    store_u64(block + DIGEST_AT, file->digest);
    file->result.floor = floor;
    return append(file, bytes);
}

/* Asked before each block, because other programs may write to the volume, too. */
static bool has_room(const struct files *files,
                     const struct history_saving *saving,
                     size_t records_bytes)
{
    // With the head and the last block.
    size_t bytes =
        snapshot_disk_bytes(RECORDS_AT + records_bytes) + (size_t)2 * PAGE_BYTES;
    uint64_t free_bytes = files->free_bytes(files->context);
    return free_bytes >= bytes && free_bytes - bytes >= saving->reserve_bytes;
}

static int write_blocks(struct file *file,
                        const struct history *history,
                        const struct history_saving *saving,
                        uint64_t end)
{
    size_t block_bytes = saving->block_bytes > 0 ? saving->block_bytes : BLOCK_BYTES;
    int error = 0;
    while (error == 0 && end > history->first) {
        struct history_span span = history_span_before(history, end, block_bytes);
        if (!has_room(file->files, saving, span.bytes)) {
            note_problem(file, "the disk has no room for more");
            break;
        }
        if (clock_now_ms() >= saving->until_ms) {
            note_problem(file, "the disk is too slow for more");
            break;
        }
        if (file->result.bytes == 0) {
            file->digest = pack_head(file->buffer, &saving->anchor);
            error = append(file, PAGE_BYTES);
        }
        history_pack(history, &span, file->buffer + RECORDS_AT);
        error = error != 0 ? error : append_block(file, span.floor, span.bytes);
        end = span.first;
    }
    return error != 0 || file->result.bytes == 0
               ? error
               : append_block(file, file->result.floor, 0);
}

struct history_file history_file_save(const struct files *files,
                                      const struct history *history,
                                      const struct history_saving *saving)
{
    const struct history_anchor *anchor = &saving->anchor;
    struct file file = {.files = files};
    char name[FILES_NAME_BYTES];
    if (anchor->slot == 0 || anchor->revision <= history->floor) {
        return file.result; // the log has all of it
    }
    snapshot_history_name(name, anchor->slot);
    file.handle = files->open_file(files->context, name, true);
    if (file.handle < 0) {
        note_problem(&file,
                     file.handle == -EEXIST ? "" : files_strerror(-file.handle).text);
        return file.result;
    }
    file.buffer = segment_alloc(BUFFER_BYTES);
    int error = write_blocks(&file, history, saving,
                             history_find_after(history, anchor->revision));
    free(file.buffer);
    (void)files->close_file(files->context, file.handle);
    if (error != 0) { // perhaps a quota, whose rest the log needs
        file.result = (struct history_file){.problem = files_strerror(error)};
    }
    if (file.result.bytes == 0) {
        (void)files->remove_file(files->context, name);
    }
    return file.result;
}

/* ---- loading ---- */

struct block {
    uint64_t offset;
    uint64_t floor;
    uint64_t last_revision; // the floor of the next newer block
    uint64_t records_bytes;
    uint64_t records_digest;
};

static bool read_bytes(struct file *file, uint64_t offset, size_t bytes)
{
    const struct files *files = file->files;
    size_t disk_bytes = snapshot_disk_bytes(bytes);
    return files->read_at(files->context, file->handle, file->buffer, disk_bytes,
                          offset) == (int64_t)disk_bytes;
}

static bool check_head(struct file *file, const struct history_anchor *anchor)
{
    const uint8_t *head = file->buffer;
    uint8_t *expected = file->buffer + PAGE_BYTES;
    file->digest = pack_head(expected, anchor);
    if (!read_bytes(file, 0, PAGE_BYTES) ||
        load_u64(head + HEAD_DIGEST_AT) != digest_64(head, HEAD_DIGEST_AT, 0)) {
        note_problem(file, DAMAGED);
        return false;
    }
    if (memcmp(head, expected, HEAD_DIGEST_AT) != 0) {
        note_problem(file, FOREIGN);
        return false;
    }
    return true;
}

/* Fills in `block`, of which offset and last_revision are set. */
static bool read_block_head(struct file *file, struct block *block)
{
    const uint8_t *at = file->buffer;
    if (!read_bytes(file, block->offset, RECORDS_AT)) {
        return false;
    }
    file->digest = digest_64(at, DIGEST_AT, file->digest);
    block->floor = load_u64(at);
    block->records_bytes = load_u64(at + RECORDS_BYTES_AT);
    block->records_digest = load_u64(at + RECORDS_DIGEST_AT);
    return load_u64(at + DIGEST_AT) == file->digest &&
           block->floor <= block->last_revision &&
           block->records_bytes <= RECORDS_BYTES_MAX;
}

/* Appends a struct block for each block that is worth loading, the newest first. */
static void list_blocks(struct file *file,
                        uint64_t revision,
                        uint64_t bytes_max,
                        struct cs_buffer *out)
{
    struct block block = {.offset = PAGE_BYTES, .last_revision = revision};
    uint64_t bytes = 0;
    while (bytes / HISTORY_PACKED_PER_BYTE <= bytes_max) {
        if (!read_block_head(file, &block)) {
            note_problem(file, DAMAGED);
            return;
        }
        if (block.records_bytes == 0) {
            return;
        }
        buffer_append(out, &block, sizeof block);
        bytes += block.records_bytes;
        block.offset += snapshot_disk_bytes(RECORDS_AT + block.records_bytes);
        block.last_revision = block.floor;
    }
}

/* A bad block leaves a gap, so the history begins again after it. */
static void load_blocks(struct file *file, struct kv *kv, struct cs_view blocks)
{
    bool has_gap = true;
    for (size_t at = blocks.bytes; at > 0; at -= sizeof(struct block)) {
        struct block block;
        memcpy(&block, blocks.data + at - sizeof block, sizeof block);
        const struct cs_view records =
            view_of(file->buffer + RECORDS_AT, block.records_bytes);
        if (has_gap) {
            history_unpack_begin(kv, block.floor);
            file->result.bytes = 0;
        }
        has_gap = !read_bytes(file, block.offset, RECORDS_AT + records.bytes) ||
                  digest_64(records.data, records.bytes, 0) != block.records_digest ||
                  !history_unpack(kv, records, block.floor, block.last_revision);
        file->result.bytes += records.bytes;
        if (has_gap) {
            note_problem(file, DAMAGED);
        }
    }
    if (has_gap || !history_unpack_end(kv)) {
        history_unpack_begin(kv, kv_revision(kv));
        file->result.bytes = 0;
        note_problem(file, DAMAGED);
    }
    file->result.floor = kv_history(kv)->floor;
}

static void load(struct file *file,
                 struct kv *kv,
                 const struct history_anchor *anchor,
                 uint64_t bytes_max)
{
    struct cs_buffer blocks = {0};
    file->buffer = segment_alloc(BUFFER_BYTES);
    if (check_head(file, anchor)) {
        list_blocks(file, anchor->revision, bytes_max, &blocks);
        load_blocks(file, kv, view_of_buffer(&blocks));
    }
    buffer_fini(&blocks);
    free(file->buffer);
}

struct stray {
    cs_slot kept_slot;
    cs_slot slot; // 0: none is found
};

static void note_stray(void *context, const char *name)
{
    struct stray *stray = context;
    cs_slot slot = 0;
    if (snapshot_parse_history_name(name, &slot) && slot != stray->kept_slot) {
        stray->slot = slot;
    }
}

/* One at a time: the directory must not change while it is listed. */
static bool remove_stray(const struct files *files, cs_slot kept_slot)
{
    struct stray stray = {.kept_slot = kept_slot};
    const struct files_listing listing = {note_stray, &stray};
    char name[FILES_NAME_BYTES];
    if (files->list(files->context, &listing) != 0 || stray.slot == 0) {
        return false;
    }
    snapshot_history_name(name, stray.slot);
    return files->remove_file(files->context, name) == 0;
}

struct history_file history_file_load(const struct files *files,
                                      struct kv *kv,
                                      const struct history_anchor *anchor,
                                      uint64_t bytes_max)
{
    struct file file = {.files = files, .handle = -ENOENT};
    char name[FILES_NAME_BYTES];
    snapshot_history_name(name, anchor->slot);
    if (kv != NULL) {
        file.handle = files->open_file(files->context, name, false);
    }
    if (file.handle >= 0) {
        load(&file, kv, anchor, bytes_max);
        (void)files->close_file(files->context, file.handle);
    } else if (file.handle != -ENOENT) {
        file.result.problem = files_strerror(-file.handle);
    }
    bool is_intact = file.handle >= 0 && file.result.problem.text[0] == '\0';
    while (remove_stray(files, is_intact ? anchor->slot : 0)) {
        if (file.result.problem.text[0] == '\0' && !is_intact) {
            note_problem(&file, FOREIGN);
        }
    }
    return file.result;
}

/* ---- at a start and at a stop ---- */

enum {
    // From the signal on. systemd and Kubernetes usually kill a process after 30 s or more.
    WRITE_MS = 10 * 1000,
    LAST_WRITE_MS = 2000, // for the write that is in flight then
};

struct job {
    const struct files *files;
    const struct history *history;
    struct history_saving saving;
    struct history_file result;
};

struct history_anchor history_file_anchor(const struct replica *replica)
{
    struct history_anchor anchor = {
        .cluster_id = paxos_config_of(replica_core(replica))->cluster_id};
    const struct wal_base base = replica_next_base(replica, &anchor.revision);
    anchor.slot = base.slot;
    anchor.chain = base.chain;
    return anchor;
}

static void log_result(const char *done,
                       const char *failed,
                       const struct history_file *file,
                       uint64_t began_ms)
{
    const char *problem = file->problem.text;
    unsigned long long bytes = file->bytes;
    unsigned long long floor = file->floor;
    unsigned long long ms = clock_now_ms() - began_ms;
    if (bytes > 0 && problem[0] == '\0') {
        log_line(LOG_LEVEL_INFO, "event=%s oldest_revision=%llu bytes=%llu ms=%llu", done,
                 floor, bytes, ms);
    } else if (bytes > 0) {
        log_line(LOG_LEVEL_WARN,
                 "event=%s oldest_revision=%llu bytes=%llu ms=%llu text=\"%s\"", done,
                 floor, bytes, ms, problem);
    } else if (problem[0] != '\0') {
        log_line(
            LOG_LEVEL_WARN,
            "event=%s text=\"%s\" meaning=\"no data is lost, but clients that resume "
            "from before the last snapshot must list again\"",
            failed, problem);
    }
}

void history_file_load_at_start(const struct files *files, struct replica *replica)
{
    uint64_t began_ms = clock_now_ms();
    const struct history_anchor anchor = history_file_anchor(replica);
    const struct history_file file =
        history_file_load(files, replica_loaded_state(replica), &anchor,
                          replica_settings_of(replica)->history_bytes);
    log_result("history_loaded", "history_ignored", &file, began_ms);
}

static void run_job(void *data)
{
    struct job *job = data;
    job->result = history_file_save(job->files, job->history, &job->saving);
}

bool history_file_save_at_stop(const struct files *files,
                               const struct replica *replica,
                               uint64_t stop_began_ms)
{
    uint64_t began_ms = clock_now_ms();
    uint64_t until_ms = stop_began_ms + WRITE_MS;
    uint64_t give_up_ms = (began_ms > until_ms ? began_ms : until_ms) + LAST_WRITE_MS;
    struct task *task = task_new(run_job, sizeof(struct job));
    struct job *job = task_data(task);
    *job = (struct job){.files = files,
                        .history = kv_history(replica_state(replica)),
                        .saving = {.anchor = history_file_anchor(replica),
                                   .reserve_bytes = replica_reserve_bytes(replica),
                                   .until_ms = until_ms}};
    task_start(task);
    int error = 0;
    bool is_done = false;
    while (!is_done && clock_now_ms() < give_up_ms) {
        (void)poll(NULL, 0, 1);
        is_done = task_take(task, &error);
    }
    struct history_file file = {.problem = {"the disk does not respond"}};
    if (is_done) {
        file = error == 0 ? job->result
                          : (struct history_file){.problem = files_strerror(error)};
    }
    log_result("history_saved", "history_not_saved", &file, began_ms);
    task_destroy(&task);
    return is_done;
}
