#include "node/start/state_file.h"

#include "engine/kv/records/backup.h"
#include "engine/kv/records/load.h"
#include "engine/kv/records/record.h"
#include "engine/kv/records/save.h"
#include "engine/replica/origin.h"
#include "engine/snapshot/worker.h"
#include "engine/wal/fields.h"

enum { SLICE_BYTES = 1024 * 1024 };

static bool belongs_to_log(const struct snapshot_head *head,
                           const struct wal_recovery *recovery)
{
    const struct wal_base *base = &recovery->base;
    struct paxos_id writer =
        origin_is_one(base->origin) ? base->origin : recovery->core.config.cluster_id;
    return digest_equal(head->chain, base->chain) && id_equal(head->cluster_id, writer);
}

struct kv *state_file_read(struct snapshot_reader *reader, struct error *error)
{
    struct kv_load *load = kv_load_begin();
    struct kv *kv = nullptr;
    const char *refusal = nullptr;
    bool is_read = true;
    for (uint64_t i = 0; i < reader->head.chunk_count && is_read && refusal == nullptr;
         i++) {
        struct cs_view records = snapshot_reader_chunk(reader, i);
        is_read = records.data != nullptr;
        refusal = is_read ? kv_load_records(load, records) : nullptr;
    }
    refusal = kv_load_end(&load, &kv);
    if (!is_read) {
        (void)error_set(error, "%s", reader->error);
        kv_destroy(&kv);
    } else if (refusal != nullptr) {
        (void)error_set(error, "%s cannot be loaded: %s", reader->name, refusal);
    }
    return kv;
}

static struct kv *read_state(struct snapshot_reader *reader,
                             const struct files *files,
                             const struct wal_recovery *recovery,
                             struct error *error)
{
    cs_slot slot = recovery->base.slot;
    if (snapshot_reader_open(reader, files, slot, KV_RECORD_NEWEST) != WAL_OK) {
        (void)error_set(error, "%s", reader->error);
        return nullptr;
    }
    if (!belongs_to_log(&reader->head, recovery)) {
        (void)error_set(error, "%s belongs to another log", reader->name);
        return nullptr;
    }
    return state_file_read(reader, error);
}

struct kv *state_file_load(const struct files *files,
                           const struct wal_recovery *recovery,
                           struct state_file *out)
{
    struct snapshot_reader reader;
    *out = (struct state_file){};
    struct kv *kv = read_state(&reader, files, recovery, &out->why);
    out->head = reader.head;
    out->repaired_count = reader.repaired_count;
    out->status = reader.status;
    snapshot_reader_close(&reader);
    return kv;
}

/* ---- writing ---- */

/* Returns false on failure, with the reason in *notice. */
static bool submit(struct snapshot_worker *worker,
                   const struct snapshot_order *order,
                   struct snapshot_notice *notice)
{
    bool has_notice = snapshot_worker_do(worker, order, notice);
    return !has_notice ||
           (notice->kind != NOTICE_ABORTED && notice->kind != NOTICE_FAILED);
}

static bool write_records(struct snapshot_worker *worker,
                          struct kv *kv,
                          const struct snapshot_head *head,
                          struct progress_bar *progress,
                          struct snapshot_notice *notice)
{
    struct cs_buffer records = {};
    uint64_t done_bytes = 0;
    enum kv_save_step step = KV_SAVE_MORE;
    bool is_written = true;
    kv_save_begin(kv, &records);
    while (is_written && step == KV_SAVE_MORE) {
        step = kv_save_next(kv, SLICE_BYTES);
        const struct snapshot_order next = {.kind = ORDER_RECORDS,
                                            .slot = head->slot,
                                            .data = view_of_buffer(&records)};
        is_written = records.bytes == 0 || submit(worker, &next, notice);
        done_bytes += records.bytes;
        progress_bar_show(progress, "writing", done_bytes, kv_bytes(kv));
        records.bytes = 0;
    }
    kv_save_abandon(kv);
    buffer_fini(&records);
    return is_written && step == KV_SAVE_DONE;
}

bool state_file_write(const struct files *files,
                      struct kv *kv,
                      const struct snapshot_head *head,
                      struct error *out_error)
{
    return state_file_write_shown(files, kv, head, nullptr, out_error);
}

bool state_file_write_shown(const struct files *files,
                            struct kv *kv,
                            const struct snapshot_head *head,
                            struct progress_bar *progress,
                            struct error *out_error)
{
    struct snapshot_notice notice = {};
    struct snapshot_worker *worker = snapshot_worker_new(files, KV_RECORD_NEWEST);
    const struct snapshot_order begin = {.kind = ORDER_BEGIN,
                                         .slot = head->slot,
                                         .bytes = kv_bytes(kv)};
    const struct snapshot_order finish = {.kind = ORDER_FINISH,
                                          .slot = head->slot,
                                          .head = *head};
    kv_forget_login_key(kv);
    bool is_written = submit(worker, &begin, &notice) &&
                      write_records(worker, kv, head, progress, &notice) &&
                      submit(worker, &finish, &notice);
    snapshot_worker_destroy(&worker);
    if (!is_written) {
        (void)error_set(out_error, "%s", notice.message);
    }
    return is_written;
}
