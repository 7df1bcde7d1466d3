#include "engine/snapshot/worker.h"

#include "base/alloc.h"
#include "base/extremes.h"
#include "base/fs/pages.h"
#include "engine/snapshot/overlay.h"
#include "engine/snapshot/writer.h"
#include "engine/wal/segment.h"
#include "engine/wal/spares.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

struct snapshot_worker {
    const struct files *files;
    uint32_t newest_type;
    uint64_t
        reserve_bytes; // as last ordered; never 0, so that spares are used from the start
    bool is_writing;   // false: orders for an aborted file are skipped
    struct snapshot_writer writer;
    struct snapshot_chunk chunk; // of this node's state
    uint64_t copied_bytes;       // of a peer's file
    uint8_t *range;              // read or copied; SNAPSHOT_RANGE_BYTES, aligned
    struct overlay overlay;      // of the last backup
    struct history_writer history;
};

struct snapshot_worker *snapshot_worker_new(const struct files *files,
                                            uint32_t newest_type)
{
    struct snapshot_worker *worker = alloc_zeroed(1, sizeof *worker);
    worker->files = worker->history.files = files;
    worker->newest_type = newest_type;
    worker->reserve_bytes = FILES_ALIGN_BYTES;
    snapshot_chunk_init(&worker->chunk);
    worker->range = segment_alloc(SNAPSHOT_RANGE_BYTES);
    return worker;
}

static void stop_writing(struct snapshot_worker *worker)
{
    if (worker->is_writing) {
        worker->is_writing = false;
        snapshot_writer_fini(&worker->writer);
    }
}

void snapshot_worker_destroy(struct snapshot_worker **worker_slot)
{
    struct snapshot_worker *worker = *worker_slot;
    *worker_slot = nullptr;
    if (worker == nullptr) {
        return;
    }
    stop_writing(worker);
    history_writer_fini(&worker->history);
    snapshot_chunk_fini(&worker->chunk);
    overlay_fini(&worker->overlay);
    free(worker->range);
    free(worker);
}

static void
set_message(struct snapshot_notice *notice, uint32_t kind, const char *message)
{
    notice->kind = kind;
    (void)snprintf(notice->message, sizeof notice->message, "%s", message);
}

/* If `status` is a failure, reports it and removes the file. */
static void abort_on_error(struct snapshot_worker *worker,
                           enum wal_status status,
                           struct snapshot_notice *notice)
{
    if (status == WAL_OK) {
        return;
    }
    set_message(notice, status == WAL_FAILED ? NOTICE_FAILED : NOTICE_ABORTED,
                worker->writer.error);
    stop_writing(worker);
}

static void begin(struct snapshot_worker *worker,
                  const struct snapshot_order *order,
                  struct snapshot_notice *notice)
{
    stop_writing(worker);
    if (worker->overlay.slot == order->slot) {
        overlay_fini(&worker->overlay); // a peer's file of that slot has another layout
    }
    worker->is_writing = true;
    worker->chunk.bytes = 0;
    worker->copied_bytes = 0;
    snapshot_writer_init(&worker->writer, worker->files);
    worker->writer.reserve_bytes = worker->reserve_bytes;
    abort_on_error(worker,
                   snapshot_writer_begin(&worker->writer, order->slot, order->bytes),
                   notice);
}

/* ---- saving the state -------------------------------------------------------------- */

static void add_records(struct snapshot_worker *worker,
                        const struct snapshot_order *order,
                        struct snapshot_notice *notice)
{
    struct cs_view records = order->data;
    enum wal_status status = WAL_OK;
    while (status == WAL_OK && snapshot_chunk_fill(&worker->chunk, &records)) {
        status = snapshot_writer_append(&worker->writer, &worker->chunk);
    }
    notice->kind = NOTICE_WRITTEN;
    notice->bytes = order->data.bytes;
    abort_on_error(worker, status, notice);
}

static void finish(struct snapshot_worker *worker,
                   const struct snapshot_order *order,
                   struct snapshot_notice *notice)
{
    enum wal_status status = WAL_OK;
    notice->kind = NOTICE_FINISHED;
    notice->head = order->head;
    if (worker->chunk.bytes > 0) {
        status = snapshot_writer_append(&worker->writer, &worker->chunk);
    }
    if (status == WAL_OK) {
        status = snapshot_writer_finish(&worker->writer, &notice->head);
    }
    abort_on_error(worker, status, notice);
    stop_writing(worker);
}

/* As for a snapshot, only a lack of space or of open files is not fatal (W5). */
static void add_history(struct snapshot_worker *worker,
                        const struct snapshot_order *order,
                        struct snapshot_notice *notice)
{
    int error = history_writer_add(&worker->history, &order->history, order->data);
    notice->kind =
        segment_classify_error(error) == WAL_FAILED ? NOTICE_FAILED : NOTICE_HISTORY;
    if (error != 0) {
        char name[FILES_NAME_BYTES];
        snapshot_history_name(name, order->slot);
        (void)snprintf(notice->message, sizeof notice->message, "cannot write %s: %s",
                       name, files_strerror(error).text);
    }
}

/* ---- receiving a peer's file ------------------------------------------------------- */

/* The bytes come from a peer and are untrusted. */
static void copy(struct snapshot_worker *worker,
                 const struct snapshot_order *order,
                 struct snapshot_notice *notice)
{
    size_t bytes = order->data.bytes;
    bool is_next = order->offset == worker->copied_bytes && bytes > 0 &&
                   bytes <= SNAPSHOT_RANGE_BYTES && bytes % FILES_ALIGN_BYTES == 0;
    if (!is_next) {
        set_message(notice, NOTICE_ABORTED,
                    "a peer sent bytes that do not continue its snapshot");
        stop_writing(worker);
        return;
    }
    memcpy(worker->range, order->data.data, bytes);
    notice->kind = NOTICE_WRITTEN;
    notice->bytes = bytes;
    worker->copied_bytes += bytes;
    abort_on_error(
        worker,
        snapshot_writer_copy(&worker->writer, worker->range, bytes, order->offset),
        notice);
}

static void remove_copy(const struct snapshot_worker *worker, cs_slot slot)
{
    char name[FILES_NAME_BYTES];
    snapshot_name(name, SNAPSHOT_FINISHED, slot);
    if (!spares_keep(worker->files, name)) {
        (void)worker->files->remove_file(worker->files->context, name);
    }
}

static void check(struct snapshot_worker *worker,
                  const struct snapshot_order *order,
                  struct snapshot_notice *notice)
{
    struct snapshot_report report;
    notice->kind = NOTICE_FINISHED;
    abort_on_error(worker, snapshot_writer_end_copy(&worker->writer), notice);
    if (!worker->is_writing) {
        return;
    }
    stop_writing(worker);
    if (snapshot_verify(worker->files, order->slot, worker->newest_type, &report) !=
        WAL_OK) {
        remove_copy(worker, order->slot);
        set_message(notice, NOTICE_ABORTED, report.error);
    }
    notice->head = report.head;
}

/* ---- sending to peers -------------------------------------------------------------- */

static int64_t read_range(const struct snapshot_worker *worker,
                          int handle,
                          const struct snapshot_order *order,
                          struct snapshot_notice *notice)
{
    const struct files *files = worker->files;
    int64_t size = files->size_of(files->context, handle);
    if (order->head.file_bytes > 0 && size > (int64_t)order->head.file_bytes) {
        size = (int64_t)order->head.file_bytes;
    }
    if (size < 0 || order->offset >= (uint64_t)size ||
        order->offset % FILES_ALIGN_BYTES != 0) {
        return 0;
    }
    notice->bytes = (uint64_t)size;
    uint64_t left = (uint64_t)size - order->offset;
    uint64_t bytes = order->bytes < left ? order->bytes : left;
    bytes = bytes < SNAPSHOT_RANGE_BYTES ? bytes : SNAPSHOT_RANGE_BYTES;
    bytes -= bytes % FILES_ALIGN_BYTES;
    return pages_read(files, handle, worker->range, bytes, order->offset, nullptr);
}

/* A bad sector is sent as garbage: the receiver repairs it or rejects the file. */
static void read(struct snapshot_worker *worker,
                 const struct snapshot_order *order,
                 struct snapshot_notice *notice)
{
    const struct files *files = worker->files;
    char name[FILES_NAME_BYTES];
    notice->kind = NOTICE_BYTES;
    notice->offset = order->offset;
    if (order->edit != nullptr &&
        !overlay_make(&worker->overlay, files, order->slot, order->edit)) {
        return;
    }
    snapshot_name(name, SNAPSHOT_FINISHED, order->slot);
    int handle = files->open_file(files->context, name, false);
    if (handle < 0) {
        return;
    }
    int64_t got = read_range(worker, handle, order, notice);
    notice->data = view_of(worker->range, got > 0 ? (size_t)got : 0);
    if (order->edit != nullptr) {
        overlay_apply(&worker->overlay, worker->range, notice->data.bytes, order->offset);
    }
    (void)files->close_file(files->context, handle);
}

/*
 * Looks for damage in a stored snapshot before a restart depends on it. The notice has the number
 * of damaged places in `bytes`, and the next chunk in `offset` (0: done). Each order takes only a
 * few chunks, so that other orders do not wait for a large file.
 */
static void verify(const struct snapshot_worker *worker,
                   const struct snapshot_order *order,
                   struct snapshot_notice *notice)
{
    enum { CHUNKS_MAX = 8 };
    struct snapshot_reader reader;
    uint64_t chunk = order->offset;
    (void)snapshot_reader_open(&reader, worker->files, order->slot, SNAPSHOT_ANY_TYPE);
    while (reader.status == WAL_OK && chunk < order->offset + CHUNKS_MAX) {
        (void)snapshot_reader_chunk(&reader, chunk++);
    }
    bool is_lost = reader.status == WAL_DAMAGED;
    set_message(notice, NOTICE_VERIFIED, is_lost ? reader.error : "");
    notice->bytes = reader.bad_copies + reader.repaired_count + is_lost;
    notice->offset =
        reader.status == WAL_OK && chunk < reader.head.chunk_count ? chunk : 0;
    snapshot_reader_close(&reader);
}

/* ---- free space -------------------------------------------------------------------- */

struct survey {
    const struct files *files;
    struct snapshot_usage *usage;
    cs_slot base_slot;
    bool has_failed;
};

/* 0 if the log has removed or renamed the file meanwhile. */
static uint64_t take_size(struct survey *survey, int64_t bytes)
{
    survey->has_failed = survey->has_failed || (bytes < 0 && bytes != -ENOENT);
    return bytes < 0 ? 0 : (uint64_t)bytes;
}

static uint64_t size_by_name(struct survey *survey, const char *name)
{
    const struct files *files = survey->files;
    int handle = files->open_file(files->context, name, false);
    int64_t bytes = handle < 0 ? handle : files->size_of(files->context, handle);
    if (handle >= 0) {
        (void)files->close_file(files->context, handle);
    }
    return take_size(survey, bytes);
}

static void count_file(void *context, const char *name)
{
    struct survey *survey = context;
    enum segment_kind segment = SEGMENT_LOG;
    enum snapshot_kind snapshot = SNAPSHOT_FINISHED;
    uint64_t number = 0;
    if (snapshot_parse_name(name, &snapshot, &number)) {
        uint64_t bytes = take_size(survey, spares_measure(survey->files, name));
        survey->usage->snapshot_bytes += bytes;
        survey->usage->base_bytes += number == survey->base_slot ? bytes : 0;
    } else if (snapshot_parse_history_name(name, &number)) {
        survey->usage->history_bytes += size_by_name(survey, name);
    } else if (!segment_parse_name(name, &segment, &number)) {
        return;
    } else if (segment == SEGMENT_LOG) {
        survey->usage->log_bytes += size_by_name(survey, name);
        survey->usage->log_count++;
    } else {
        survey->usage->ready_bytes += size_by_name(survey, name);
    }
}

/* A snapshot that follows a large deletion begins with the reserve of the old state (W9). */
static void cut_base(const struct files *files, cs_slot slot, uint64_t bytes_max)
{
    char name[FILES_NAME_BYTES];
    snapshot_name(name, SNAPSHOT_FINISHED, slot);
    int64_t owned_bytes = files->reserve != nullptr ? spares_measure(files, name) : 0;
    if (owned_bytes < 0 || !spares_is_excess((uint64_t)owned_bytes, bytes_max)) {
        return;
    }
    struct snapshot_reader reader;
    enum wal_status status =
        snapshot_reader_open(&reader, files, slot, SNAPSHOT_ANY_TYPE);
    uint64_t content_bytes = reader.head.file_bytes;
    snapshot_reader_close(&reader);
    if (status == WAL_OK) {
        spares_cut_snapshot(files, name, content_bytes, bytes_max);
    }
}

/* Reads the free space twice, so that a file that grows or is removed is not counted double. */
static void measure(struct snapshot_worker *worker,
                    const struct snapshot_order *order,
                    struct snapshot_notice *notice)
{
    const struct files *files = worker->files;
    struct survey survey = {.files = files,
                            .usage = &notice->usage,
                            .base_slot = order->slot};
    const struct files_listing listing = {.on_name = count_file, .context = &survey};
    struct snapshot_usage *usage = &notice->usage;
    struct files_identity volume = {};
    worker->reserve_bytes = larger(order->reserve_bytes, FILES_ALIGN_BYTES);
    cut_base(files, order->slot, order->reserve_bytes_max);
    spares_reserve(files, order->slot, order->reserve_bytes, order->reserve_bytes_max);
    uint64_t before = files->free_bytes(files->context);
    notice->kind = NOTICE_SPACE;
    notice->bytes = UINT64_MAX;
    if (before != UINT64_MAX && files->list(files->context, &listing) == 0 &&
        !survey.has_failed) {
        uint64_t after = files->free_bytes(files->context);
        notice->bytes = after < before ? after : before;
        (void)files->identify(files->context, FILES_DIRECTORY, &volume);
        usage->other_bytes = minus(volume.used_bytes, snapshot_usage_sum(usage));
    }
}

/* ---- orders ------------------------------------------------------------------------ */

static void continue_file(struct snapshot_worker *worker,
                          const struct snapshot_order *order,
                          struct snapshot_notice *notice)
{
    switch ((enum snapshot_order_kind)order->kind) {
    case ORDER_RECORDS:
        add_records(worker, order, notice);
        return;
    case ORDER_FINISH:
        finish(worker, order, notice);
        return;
    case ORDER_COPY:
        copy(worker, order, notice);
        return;
    case ORDER_CHECK:
        check(worker, order, notice);
        return;
    case ORDER_BEGIN:
    case ORDER_ABANDON:
    case ORDER_DISCARD:
    case ORDER_READ:
    case ORDER_MEASURE:
    case ORDER_VERIFY:
    case ORDER_HISTORY:
    case ORDER_KEEP_HISTORY:
        return;
    }
}

bool snapshot_worker_do(struct snapshot_worker *worker,
                        const struct snapshot_order *order,
                        struct snapshot_notice *out_notice)
{
    *out_notice = (struct snapshot_notice){.slot = order->slot, .cookie = order->cookie};
    if (order->kind == ORDER_READ) {
        read(worker, order, out_notice);
    } else if (order->kind == ORDER_MEASURE) {
        measure(worker, order, out_notice);
    } else if (order->kind == ORDER_VERIFY) {
        verify(worker, order, out_notice);
    } else if (order->kind == ORDER_HISTORY) {
        add_history(worker, order, out_notice);
    } else if (order->kind == ORDER_KEEP_HISTORY) {
        history_file_keep_only(worker->files, order->data);
    } else if (order->kind == ORDER_ABANDON) {
        stop_writing(worker);
    } else if (order->kind == ORDER_DISCARD) {
        remove_copy(worker, order->slot);
    } else if (order->kind == ORDER_BEGIN ||
               (order->kind == ORDER_COPY && order->offset == 0)) {
        begin(worker, order, out_notice);
    }
    if (worker->is_writing && order->slot == worker->writer.slot) {
        continue_file(worker, order, out_notice);
    }
    return out_notice->kind != 0;
}
