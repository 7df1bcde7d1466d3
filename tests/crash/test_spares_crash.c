/*
 * A node on a volume without any free space (W9), with power loss at every call. After a crash it
 * must have its state, and go on for several more rounds: so no crash may cost it a file. Whatever
 * it frees is lost, as to a program that keeps filling the volume.
 */
#include "engine/kv/records/record.h"
#include "engine/kv/records/save.h"
#include "engine/snapshot/worker.h"
#include "engine/snapshot/writer.h"
#include "engine/wal/segment.h"
#include "engine/wal/spares.h"
#include "node/start/state_file.h"
#include "support/log_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { ROUNDS = 3, ROUND_SLOTS = 7, PAYLOAD_BYTES = 5000, SEEDS = 3 };
enum { RESERVE_BYTES = 128 * 1024, VALUE_BYTES_MAX = 24000, SEGMENTS = 3 };

struct run {
    struct log_fixture *log;
    struct snapshot_worker *worker;
    struct kv *kv;
    struct twin *before; // without the commit in flight
};

/* The state shrinks from round to round, so that each snapshot is shorter than its file. */
static void apply_to(struct kv *kv, cs_slot slot)
{
    static uint8_t value[VALUE_BYTES_MAX];
    memset(value, 'v', sizeof value);
    while (kv_revision(kv) < slot) {
        struct response response;
        size_t bytes = VALUE_BYTES_MAX - kv_revision(kv) * 700 % VALUE_BYTES_MAX;
        const struct command command = {.op.number = OP_PUT,
                                        .op.key = view_of_text("key"),
                                        .op.value = view_of(value, bytes)};
        kv_apply(kv, &command, 1, &response);
    }
}

static bool give(struct run *run, const struct snapshot_order *order)
{
    struct snapshot_notice notice;
    (void)snapshot_worker_do(run->worker, order, &notice);
    return notice.kind != NOTICE_FAILED && notice.kind != NOTICE_ABORTED;
}

/* Saves the state of the twin's base. */
static bool save(struct run *run)
{
    const struct twin *twin = run->log->twin;
    struct cs_buffer records = {};
    struct snapshot_order order = {.kind = ORDER_BEGIN, .slot = twin->base.slot};
    apply_to(run->kv, twin->base.slot);
    bool is_going = give(run, &order);
    kv_save_begin(run->kv, &records);
    while (kv_save_next(run->kv, 1000) == KV_SAVE_MORE) {
    }
    order.kind = ORDER_RECORDS;
    order.data = view_of_buffer(&records);
    is_going = is_going && give(run, &order);
    order.kind = ORDER_FINISH;
    order.head = (struct snapshot_head){.cluster_id = twin->config.cluster_id,
                                        .chain = twin->base.chain};
    is_going = is_going && give(run, &order);
    buffer_fini(&records);
    return is_going;
}

/* Begins to copy a peer's file, and gives that up. */
static bool abandon_copy(struct run *run)
{
    static uint8_t part[5 * FILES_ALIGN_BYTES];
    memset(part, 'p', sizeof part);
    const struct snapshot_order copy = {.kind = ORDER_COPY,
                                        .slot = 1000,
                                        .bytes = RESERVE_BYTES,
                                        .data = view_of(part, sizeof part)};
    return give(run, &copy) && give(run, &(struct snapshot_order){.kind = ORDER_ABANDON});
}

/* As the log's helper does: the ready segments first, then the removals. */
static bool clean_up(struct log_fixture *log)
{
    uint64_t number = 0;
    char error[WAL_ERROR_BYTES];
    while (wal_wants_segment(log->wal, &number) &&
           wal_reuse_segment(&log->files, wal_old_files_of(log->wal),
                             LOG_FIXTURE_SEGMENT_BYTES, number, error) == WAL_OK) {
        wal_adopt_segment(log->wal, number);
    }
    while (wal_has_old_files(log->wal)) {
        wal_remove_old_file(log->wal, WAL_WHOLE_FILE);
    }
    return !sim_disk_is_off(log->disk);
}

static bool append(struct run *run, int count)
{
    struct log_fixture *log = run->log;
    for (int i = 0; i < count; i++) {
        twin_assign(run->before, log->twin);
        twin_append(log->twin, 1, PAYLOAD_BYTES, &log->records);
        if (log_fixture_try_commit(log) != WAL_OK) {
            return false;
        }
    }
    return true;
}

static bool compact(struct run *run)
{
    struct log_fixture *log = run->log;
    twin_decide(log->twin, log->twin->length);
    twin_set_base(log->twin, log->twin->decided);
    return save(run) && wal_set_base(log->wal, &log->twin->base) == WAL_OK &&
           clean_up(log);
}

static bool play_rounds(struct run *run)
{
    bool is_going = true;
    for (int round = 0; round < ROUNDS && is_going; round++) {
        is_going = append(run, ROUND_SLOTS) && abandon_copy(run) && compact(run);
    }
    return is_going && !sim_disk_is_off(run->log->disk);
}

/* ---- judging ---- */

struct tally {
    const struct log_fixture *log;
    uint64_t snapshot_bytes; // of the base, without its tail
    uint32_t segment_count;
    uint32_t snapshot_count;
};

static void
assert_zeros_from(const struct log_fixture *log, const char *name, uint64_t offset)
{
    static const uint8_t ZEROS[FILES_ALIGN_BYTES];
    uint8_t page[FILES_ALIGN_BYTES];
    for (; sim_disk_read_media(log->disk, name, offset, page, sizeof page);
         offset += sizeof page) {
        assert_memory_equal(page, ZEROS, sizeof page);
    }
}

static void judge_file(void *context, const char *name)
{
    struct tally *tally = context;
    enum segment_kind segment = SEGMENT_LOG;
    enum snapshot_kind snapshot = SNAPSHOT_FINISHED;
    uint64_t number = 0;
    if (snapshot_parse_name(name, &snapshot, &number)) {
        bool is_base = snapshot == SNAPSHOT_FINISHED;
        assert_true(is_base ? number == tally->log->recovery.base.slot
                            : spares_has_slot(number));
        assert_zeros_from(tally->log, name, is_base ? tally->snapshot_bytes : 0);
        assert_int_equal(spares_measure(&tally->log->files, name), RESERVE_BYTES);
        tally->snapshot_count++;
    } else if (segment_parse_name(name, &segment, &number)) {
        if (segment != SEGMENT_LOG) {
            // A crash may have kept the header of a segment that was about to begin.
            assert_zeros_from(tally->log, name, SEGMENT_HEADER_BYTES);
        }
        tally->segment_count++;
    }
}

/* Starts again. The node has its state and all its files, and the unused ones hold no data. */
static void restart(struct run *run)
{
    struct log_fixture *log = run->log;
    const struct wal_recovery *recovery = &log->recovery;
    struct tally tally = {.log = log};
    snapshot_worker_destroy(&run->worker);
    wal_close(&log->wal);
    sim_disk_restart(log->disk);
    run->worker = snapshot_worker_new(&log->files, KV_RECORD_NEWEST);
    log_fixture_open(log);
    assert_true(clean_up(log));
    assert_int_equal(recovery->fault_count + recovery->damaged_places, 0);
    assert_int_equal(recovery->staleness, WAL_STALE_NONE);
    if (recovery->base.slot > 0) {
        struct state_file file;
        struct kv *kv = state_file_load(&log->files, recovery, &file);
        assert_non_null(kv);
        assert_int_equal(kv_revision(kv), recovery->base.slot);
        tally.snapshot_bytes = file.head.file_bytes;
        kv_destroy(&kv);
    }
    sim_disk_list(log->disk, &(struct files_listing){judge_file, &tally});
    assert_int_equal(tally.segment_count, SEGMENTS);
    assert_int_equal(tally.snapshot_count, 2);
}

/* ---- the runs ---- */

static struct run begin_run(uint64_t seed)
{
    struct run run = {.log = log_fixture_new(), .kv = kv_new(), .before = twin_new()};
    struct log_fixture *log = run.log;
    sim_disk_reset(log->disk, seed);
    sim_disk_set_says_room(log->disk, seed % 2 == 0); // a per-user quota is not announced
    sim_disk_set_can_reserve(log->disk, true);
    log->files = sim_disk_files(log->disk);
    run.worker = snapshot_worker_new(&log->files, KV_RECORD_NEWEST);
    spares_reserve(&log->files, 0, RESERVE_BYTES, UINT64_MAX);
    log_fixture_open(log);
    twin_configure(log->twin, &log->records);
    log_fixture_commit(log);
    twin_assign(run.before, log->twin);
    sim_disk_set_capacity(log->disk, 0);
    return run;
}

static void end_run(struct run *run)
{
    snapshot_worker_destroy(&run->worker);
    kv_destroy(&run->kv);
    twin_destroy(&run->before);
    log_fixture_destroy(&run->log);
}

/* Returns whether power was lost before the end. */
static bool crash_at(uint64_t seed, uint64_t call)
{
    struct run run = begin_run(call * SEEDS + seed);
    struct log_fixture *log = run.log;
    sim_disk_crash_after(log->disk, call);
    bool has_struck = !play_rounds(&run);
    assert_int_equal(has_struck, sim_disk_is_off(log->disk));
    if (!has_struck) {
        sim_disk_restart(log->disk);
    }
    restart(&run);
    if (log->recovery.core.length < log->twin->length) {
        twin_assign(log->twin, run.before);
    }
    assert_int_equal(log->recovery.core.length, log->twin->length);
    assert_true(append(&run, 1) && compact(&run) && play_rounds(&run));
    restart(&run);
    end_run(&run);
    return has_struck;
}

static void no_crash_costs_a_node_its_state_or_its_space(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        uint64_t call = 0;
        while (crash_at(seed, call)) {
            call++;
        }
        assert_true(call > (uint64_t)ROUNDS * ROUND_SLOTS);
    }
}

/* The log has filled all its segments. Then a peer's snapshot arrives, and the log begins anew. */
static bool crash_in_refill_at(uint64_t seed, uint64_t call)
{
    struct run run = begin_run(call * SEEDS + seed);
    struct log_fixture *log = run.log;
    assert_true(append(&run, ROUND_SLOTS) && compact(&run));
    assert_false(append(&run, 100));
    twin_append(log->twin, 3, PAYLOAD_BYTES, &log->records);
    log->records.bytes = 0;
    twin_decide(log->twin, log->twin->length);
    twin_set_base(log->twin, log->twin->length);
    assert_true(save(&run));
    wal_close(&log->wal);
    assert_int_equal(wal_adopt_base(&log->files, &log->twin->base), 0);
    sim_disk_crash_after(log->disk, call);
    (void)log_fixture_try_open(log);
    bool has_struck = sim_disk_is_off(log->disk);
    if (!has_struck) {
        sim_disk_restart(log->disk);
    }
    restart(&run);
    assert_int_equal(log->recovery.base.slot, log->twin->length);
    assert_int_equal(log->recovery.core.length, log->twin->length);
    end_run(&run);
    return has_struck;
}

static void a_full_log_begins_anew_after_a_peers_snapshot(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        uint64_t call = 0;
        while (crash_in_refill_at(seed, call)) {
            call++;
        }
        assert_true(call > SEGMENTS);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_crash_costs_a_node_its_state_or_its_space),
        cmocka_unit_test(a_full_log_begins_anew_after_a_peers_snapshot),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
