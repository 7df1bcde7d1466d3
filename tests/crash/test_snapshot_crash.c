/*
 * Snapshots and the log on one disk, with power loss at every call (S4): whatever the superblock
 * names is there, whole, and the state after its slot.
 *
 * One command a slot makes the state, so the revision says which slot a state belongs to.
 */
#include "engine/kv/records/record.h"
#include "engine/kv/records/save.h"
#include "engine/snapshot/worker.h"
#include "node/start/state_file.h"
#include "support/log_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { ROUNDS = 3, ROUND_SLOTS = 12, PAYLOAD_BYTES = 5000, SEEDS = 3 };
enum { STEP_BYTES = 16 * 1024 }; // less than a snapshot

struct run {
    struct log_fixture *log;
    struct snapshot_worker *keeper;
    struct kv *kv;
};

/* What the state machine does with slots up to this one. */
static void apply_to(struct kv *kv, cs_slot slot)
{
    while (kv_revision(kv) < slot) {
        struct response response;
        const struct command command = {.op.number = OP_PUT,
                                        .op.key = view_of_text("key"),
                                        .op.value = view_of_text("value")};
        kv_apply(kv, &command, 1, &response);
    }
}

/* False: the keeper has failed or given up. */
static bool give(struct run *run, const struct snapshot_order *order)
{
    struct snapshot_notice notice;
    (void)snapshot_worker_do(run->keeper, order, &notice);
    return notice.kind != NOTICE_FAILED && notice.kind != NOTICE_ABORTED;
}

static bool save(struct run *run, const struct wal_base *base)
{
    struct cs_buffer records = {0};
    struct snapshot_order order = {.kind = ORDER_BEGIN, .slot = base->slot};
    bool is_going = give(run, &order);
    kv_save_begin(run->kv, &records);
    while (kv_save_next(run->kv, 1000) == KV_SAVE_MORE) {
    }
    order.kind = ORDER_RECORDS;
    order.data = view_of_buffer(&records);
    is_going = is_going && give(run, &order);
    order.kind = ORDER_FINISH;
    order.head = (struct snapshot_head){.cluster_id = run->log->twin->config.cluster_id,
                                        .chain = base->chain};
    is_going = is_going && give(run, &order);
    buffer_fini(&records);
    return is_going;
}

/* Writes some slots, makes a snapshot of them, and lets the log begin behind it. */
static bool play_round(struct run *run)
{
    struct log_fixture *log = run->log;
    for (int i = 0; i < ROUND_SLOTS; i++) {
        twin_append(log->twin, 1, PAYLOAD_BYTES, &log->records);
        if (log_fixture_try_commit(log) != WAL_OK) {
            return false;
        }
    }
    twin_decide(log->twin, log->twin->length - 1);
    apply_to(run->kv, log->twin->decided);
    twin_set_base(log->twin, log->twin->decided);
    if (!save(run, &log->twin->base) ||
        wal_set_base(log->wal, &log->twin->base) != WAL_OK) {
        return false;
    }
    while (wal_has_old_files(log->wal)) {
        wal_remove_old_file(log->wal, STEP_BYTES);
    }
    return !sim_disk_is_off(log->disk);
}

/* What a start does. Returns the slot of the snapshot. */
static cs_slot assert_state_is_there(const struct log_fixture *log)
{
    const struct wal_recovery *recovery = &log->recovery;
    cs_slot slot = recovery->base.slot;
    assert_true(recovery->core.length >= slot);
    assert_int_equal(recovery->fault_count + recovery->damaged_places, 0);
    if (slot == 0) {
        return 0;
    }
    struct state_file file;
    struct kv *kv = state_file_load(&log->files, recovery, &file);
    if (kv == NULL) {
        fail_msg("%s", file.why.text);
    }
    assert_int_equal(kv_revision(kv), slot);
    kv_destroy(&kv);
    return slot;
}

/* Returns whether power was lost before the end. */
static bool crash_at(uint64_t seed, uint64_t call, uint64_t *bases)
{
    struct run run = {.log = log_fixture_new(), .kv = kv_new()};
    struct log_fixture *log = run.log;
    sim_disk_reset(log->disk, seed * 1000 + call);
    run.keeper = snapshot_worker_new(&log->files, KV_RECORD_NEWEST);
    log_fixture_open(log);
    twin_configure(log->twin, &log->records);
    log_fixture_commit(log);
    sim_disk_crash_after(log->disk, call);
    int rounds = 0;
    while (rounds < ROUNDS && play_round(&run)) {
        rounds++;
    }
    bool has_struck = sim_disk_is_off(log->disk);
    assert_true(has_struck || rounds == ROUNDS);
    sim_disk_restart(log->disk);
    snapshot_worker_destroy(&run.keeper);
    wal_close(&log->wal);
    log_fixture_open(log);
    cs_slot slot = assert_state_is_there(log);
    assert_true(slot + 1 >= (cs_slot)rounds * ROUND_SLOTS);
    *bases += slot > 0;
    kv_destroy(&run.kv);
    log_fixture_destroy(&log);
    return has_struck;
}

static void what_the_superblock_names_is_there(void **state)
{
    (void)state;
    uint64_t bases = 0;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        uint64_t call = 0;
        while (crash_at(seed, call, &bases)) {
            call++;
        }
        assert_true(call > ROUNDS * ROUND_SLOTS);
    }
    assert_true(bases > SEEDS * ROUND_SLOTS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_the_superblock_names_is_there),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
