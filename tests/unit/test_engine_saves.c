/*
 * Snapshots of the own state (engine/replica/saves.c): when they are made, that they show one
 * moment, and when the log begins behind them.
 */
#include "base/limits/memory.h"
#include "engine/kv/erasure.h"
#include "engine/kv/records/save.h"
#include "engine/replica/inspect.h"
#include "engine/replica/internal.h"
#include "engine/wal/snapshot_files.h"
#include "node/start/state_file.h"
#include "unit/support/nodes.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SLOTS = 10, RETRY_MS = 10 * 1000, HOLD_MS = 30 * 1000, LARGE_BYTES = 100 * 1000 };

static struct saving *saving_of(const struct nodes *nodes, uint32_t seat)
{
    return &nodes->node[seat].replica->saving;
}

static void write_slots(struct nodes *nodes, uint32_t seat, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        char key[16];
        (void)snprintf(key, sizeof key, "k%u", i);
        (void)nodes_await(nodes, nodes_put(nodes, seat, key, "value"), 1000);
    }
}

/* So large that its walk takes many turns. The log would have made the same. */
static void fill_state(struct nodes *nodes, uint32_t seat, uint32_t count)
{
    static const uint8_t VALUE[LARGE_BYTES];
    for (uint32_t i = 0; i < count; i++) {
        char key[16];
        struct response response;
        (void)snprintf(key, sizeof key, "large%u", i);
        const struct command command = {.op.number = OP_PUT,
                                        .op.key = view_of_text(key),
                                        .op.value = view_of(VALUE, sizeof VALUE)};
        kv_apply(nodes->node[seat].replica->kv, &command, 1, &response);
    }
}

static bool has_file(const struct nodes *nodes, uint32_t seat, cs_slot slot)
{
    const struct files *files = &nodes->node[seat].keeper->files;
    char name[FILES_NAME_BYTES];
    snapshot_name(name, SNAPSHOT_FINISHED, slot);
    int handle = files->open_file(files->context, name, false);
    return handle >= 0 && files->close_file(files->context, handle) == 0;
}

/* The file of the last snapshot makes the state that its head names. */
static void assert_loads(const struct nodes *nodes, uint32_t seat)
{
    const struct replica *replica = nodes->node[seat].replica;
    const struct wal_recovery recovery = {.base = replica->saving.base,
                                          .core.config = *paxos_config_of(replica->core)};
    struct state_file file;
    struct kv *kv = state_file_load(&nodes->node[seat].keeper->files, &recovery, &file);
    if (kv == NULL) {
        fail_msg("%s", file.why.text);
    }
    struct cs_digest digest = kv_digest(kv);
    assert_memory_equal(&digest, &file.head.state, sizeof digest);
    assert_int_equal(kv_revision(kv), file.head.revision);
    assert_int_equal(file.head.time_ms, replica->saving.base.time_ms);
    kv_destroy(&kv);
}

static void run_until(struct nodes *nodes, uint32_t seat, enum save_stage stage)
{
    for (int i = 0; i < 5000 && saving_of(nodes, seat)->stage != stage; i++) {
        nodes_run(nodes, 1);
    }
    assert_int_equal(saving_of(nodes, seat)->stage, stage);
}

/* ---- when -------------------------------------------------------------------------- */

static void each_node_makes_a_snapshot_after_so_many_slots(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new_saving(3, SLOTS, 0);
    uint32_t leader = nodes_run_until_led(nodes);
    write_slots(nodes, leader, SLOTS - 1);
    nodes_run(nodes, 100);
    assert_int_equal(saving_of(nodes, leader)->base.slot, 0);
    write_slots(nodes, leader, SLOTS + 2);
    nodes_run(nodes, 100);
    for (uint32_t seat = 0; seat < 3; seat++) {
        cs_slot slot = saving_of(nodes, seat)->base.slot;
        assert_true(slot >= 2 * SLOTS);
        assert_true(has_file(nodes, seat, slot));
        assert_loads(nodes, seat);
    }
    nodes_free(&nodes);
}

/* The first snapshot begins with one byte of log more than `bytes`, and no earlier. */
static void
assert_saves_above(struct nodes *nodes, struct replica *replica, uint64_t bytes)
{
    replica->saving.log_bytes = bytes;
    nodes_run(nodes, 10);
    assert_int_equal(replica->saving.number, 0);
    replica->saving.log_bytes++;
    nodes_run(nodes, 10);
    assert_int_equal(replica->saving.number, 1);
}

static void the_log_grows_to_twice_the_state_or_half_the_memory_limit(void **state)
{
    (void)state;
    enum { LIMIT_BYTES = 80000 };
    for (int has_limit = 0; has_limit <= 1; has_limit++) {
        struct nodes *nodes = nodes_new_saving(1, 0, LIMIT_BYTES);
        struct replica *replica = nodes->node[nodes_run_until_led(nodes)].replica;
        fill_state(nodes, 0, 20);
        write_slots(nodes, 0, 1);
        uint64_t bytes = kv_bytes(replica->kv);
        replica->settings.state_bytes_max = has_limit ? 2 * bytes : 0;
        assert_saves_above(nodes, replica, LIMIT_BYTES + (has_limit ? bytes : 2 * bytes));
        nodes_free(&nodes);
    }
}

/* Without writes for a second an eighth of the log is enough: the next start is faster. */
static void a_node_at_rest_makes_a_snapshot_earlier(void **state)
{
    (void)state;
    enum { LIMIT_BYTES = 80000 };
    struct nodes *nodes = nodes_new_saving(1, 0, LIMIT_BYTES);
    uint32_t leader = nodes_run_until_led(nodes);
    const struct saving *saving = saving_of(nodes, leader);
    while (saving->log_bytes < LIMIT_BYTES / 8 - 1000) {
        write_slots(nodes, leader, 1);
    }
    nodes_run(nodes, 2000);
    assert_int_equal(saving->base.slot, 0);
    while (saving->log_bytes < LIMIT_BYTES / 8 + 1000) {
        write_slots(nodes, leader, 1);
    }
    nodes_run(nodes, 900);
    assert_int_equal(saving->base.slot, 0);
    nodes_run(nodes, 400);
    assert_int_equal(saving->base.slot, nodes->node[leader].replica->applied);
    nodes_free(&nodes);
}

/* Not all disks write their snapshots at once (S1). */
static void a_node_of_a_higher_seat_waits_longer(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new_saving(3, 0, 8000);
    uint32_t leader = nodes_run_until_led(nodes);
    cs_slot slots[3] = {0};
    for (int i = 0; i < 200 && slots[2] == 0; i++) {
        write_slots(nodes, leader, 1);
        nodes_run(nodes, 2);
        for (uint32_t seat = 0; seat < 3; seat++) {
            slots[seat] = saving_of(nodes, seat)->base.slot;
        }
        assert_true(slots[0] > 0 || slots[1] == 0);
        assert_true(slots[1] > 0 || slots[2] == 0);
    }
    assert_true(slots[0] > 0);
    assert_true(slots[0] < slots[1]);
    assert_true(slots[1] < slots[2]);
    assert_true(saving_of(nodes, 2)->log_bytes < 8000); // only what came since
    nodes_free(&nodes);
}

/* Two voters take no turns (S13), so only the limit keeps their snapshots apart. */
static void the_second_seat_waits_for_an_eighth_more_log(void **state)
{
    (void)state;
    enum { LIMIT_BYTES = 80000 };
    struct nodes *nodes = nodes_new_saving(2, 0, LIMIT_BYTES);
    write_slots(nodes, nodes_run_until_led(nodes), 1);
    nodes_run(nodes, 100);
    struct replica *replica = nodes->node[1].replica;
    uint64_t bytes = LIMIT_BYTES + 2 * kv_bytes(replica->kv);
    assert_saves_above(nodes, replica, bytes + bytes / 8);
    nodes_free(&nodes);
}

static void assert_saves(struct nodes *nodes, cs_slot slot)
{
    nodes_run(nodes, 5);
    assert_int_equal(saving_of(nodes, 0)->base.slot, slot);
    write_slots(nodes, 0, 1);
}

/* Behind it the log may not need its oldest files: a full disk gets room, and none is missed. */
static void a_full_disk_or_a_removed_file_leads_to_a_snapshot(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new_saving(1, 1000, 0);
    struct replica *replica = nodes->node[0].replica;
    (void)nodes_run_until_led(nodes);
    write_slots(nodes, 0, 1);
    assert_saves(nodes, 0);
    replica_on_vanished(replica, "log-0000000001");
    assert_saves(nodes, 2);
    replica_on_vanished(replica, "");
    assert_saves(nodes, 2);
    replica_on_vanished(replica, "superblock"); // a snapshot does not help
    assert_saves(nodes, 2);
    replica_on_space(replica, "the disk is full");
    nodes_run(nodes, 5);
    assert_int_equal(saving_of(nodes, 0)->base.slot, 5);
    nodes_free(&nodes);
}

static void what_a_peer_needs_is_made_at_once(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new_saving(1, 1000, 0);
    (void)nodes_run_until_led(nodes);
    write_slots(nodes, 0, 3);
    saves_want(nodes->node[0].replica);
    nodes_run(nodes, 5);
    assert_int_equal(saving_of(nodes, 0)->base.slot, 3);
    saves_want(nodes->node[0].replica); // no new slot: there is nothing to save
    nodes_run(nodes, 5);
    assert_int_equal(saving_of(nodes, 0)->stage, SAVE_NONE);
    write_slots(nodes, 0, 1);
    nodes_run(nodes, 5);
    assert_int_equal(saving_of(nodes, 0)->base.slot, 4);
    nodes_free(&nodes);
}

static void a_node_that_stops_begins_none(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new_saving(1, 1000, 0);
    (void)nodes_run_until_led(nodes);
    write_slots(nodes, 0, 3);
    service_stop(nodes->node[0].service, nodes->now_ms);
    saves_want(nodes->node[0].replica);
    nodes_run(nodes, 20);
    assert_int_equal(saving_of(nodes, 0)->stage, SAVE_NONE);
    assert_int_equal(saving_of(nodes, 0)->base.slot, 0);
    nodes_free(&nodes);
}

/* ---- the walk ---------------------------------------------------------------------- */

static void writes_go_on_while_the_state_is_saved(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new_saving(1, 1000, LIMIT_LOG_BYTES);
    (void)nodes_run_until_led(nodes);
    write_slots(nodes, 0, 3);
    fill_state(nodes, 0, 30);
    saves_want(nodes->node[0].replica);
    nodes_flush(nodes, 0);
    uint32_t written = 0;
    while (saving_of(nodes, 0)->stage == SAVE_WALKING) {
        uint64_t put = nodes_put(nodes, 0, written % 2 == 0 ? "k1" : "large29", "new");
        nodes_flush(nodes, 0);
        nodes_run(nodes, 1);
        assert_int_equal(nodes_status_of(nodes, put), CS_UPDATED);
        written++;
    }
    run_until(nodes, 0, SAVE_NONE);
    assert_true(written > 1);
    assert_int_equal(saving_of(nodes, 0)->base.slot, 3);
    assert_loads(nodes, 0);
    nodes_free(&nodes);
}

static void a_log_that_outruns_its_snapshot_waits_but_not_for_ever(void **state)
{
    (void)state;
    enum { LIMIT_BYTES = 1000 * 1000 };
    struct nodes *nodes = nodes_new_saving(1, 0, LIMIT_BYTES);
    (void)nodes_run_until_led(nodes);
    write_slots(nodes, 0, 3);
    fill_state(nodes, 0, 100);
    nodes->node[0].keeper->is_held = true;
    saves_want(nodes->node[0].replica);
    nodes_run(nodes, 100);
    (void)nodes_await(nodes, nodes_put(nodes, 0, "k", "at once"), 2);
    saving_of(nodes, 0)->log_bytes += 3 * LIMIT_BYTES; // as by large values
    uint64_t late = nodes_put(nodes, 0, "k", "after half a second");
    nodes_run(nodes, 490);
    assert_null(nodes_answer_to(nodes, late));
    (void)nodes_await(nodes, late, 20);
    late = nodes_put(nodes, 0, "k", "once the snapshot has caught up");
    nodes_run(nodes, 10);
    assert_null(nodes_answer_to(nodes, late));
    nodes->node[0].keeper->is_held = false;
    assert_int_equal(nodes_await(nodes, late, 100)->reply.result.status, CS_UPDATED);
    nodes_free(&nodes);
}

/* Writes for `ms`, so that no node is idle. */
static void keep_writing(struct nodes *nodes, uint32_t leader, uint32_t ms)
{
    for (uint32_t i = 0; i < ms / 200; i++) {
        write_slots(nodes, leader, 1);
        nodes_run(nodes, 200);
    }
}

static void a_snapshot_waits_for_that_of_another_voter_within_bounds(void **state)
{
    (void)state;
    enum { LIMIT_BYTES = 8 * 1000 * 1000 };
    struct nodes *nodes = nodes_new_saving(3, 0, LIMIT_BYTES);
    uint32_t leader = nodes_run_until_led(nodes);
    write_slots(nodes, leader, 1);
    nodes->node[0].keeper->is_held = true;
    saves_want(nodes->node[0].replica);
    keep_writing(nodes, leader, 400);
    saving_of(nodes, 1)->log_bytes = saving_of(nodes, 2)->log_bytes =
        LIMIT_BYTES / 8 * 11;
    keep_writing(nodes, leader, 7000);
    assert_int_equal(saving_of(nodes, 1)->number + saving_of(nodes, 2)->number, 0);
    saving_of(nodes, 2)->log_bytes = LIMIT_BYTES / 8 * 15;
    keep_writing(nodes, leader, 200);
    assert_int_equal(saving_of(nodes, 2)->number, 1);
    nodes->node[0].keeper->is_held = false;
    keep_writing(nodes, leader, 4000);
    assert_int_equal(saving_of(nodes, 1)->number, 1);
    nodes_free(&nodes);
}

/* What the keeper has not written yet is in memory, so the walk waits for it. */
static void the_walk_waits_for_the_disk(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new_saving(1, 1000, 0);
    (void)nodes_run_until_led(nodes);
    write_slots(nodes, 0, 3);
    fill_state(nodes, 0, 100);
    struct saving *saving = saving_of(nodes, 0);
    nodes->node[0].keeper->is_held = true;
    saves_want(nodes->node[0].replica);
    nodes_run(nodes, 100);
    assert_int_equal(saving->stage, SAVE_WALKING);
    assert_true(saving->unwritten_bytes >= 4 * 1024 * 1024);
    assert_true(saving->unwritten_bytes < 6 * 1024 * 1024);
    assert_int_equal(saves_next_ms(nodes->node[0].replica, false), UINT64_MAX);
    nodes->node[0].keeper->is_held = false;
    run_until(nodes, 0, SAVE_NONE);
    assert_int_equal(saving->unwritten_bytes, 0);
    assert_loads(nodes, 0);
    nodes_free(&nodes);
}

/* Deletes 60 MB that the walk has not reached, while the keeper writes nothing. */
static uint64_t clear_during_a_save(struct nodes *nodes)
{
    memory_set_budget(1);
    (void)nodes_run_until_led(nodes);
    write_slots(nodes, 0, 3);
    fill_state(nodes, 0, 600);
    nodes->node[0].keeper->is_held = true;
    saves_want(nodes->node[0].replica);
    nodes_run(nodes, 100);
    uint64_t clear = ++nodes->last_ticket;
    nodes_request(nodes, 0,
                  &(struct request){
                      .ticket = clear,
                      .command.op = {.number = OP_CLEAR, .key = view_of_text("large")},
                      .timeout_ms = 5000});
    (void)nodes_await(nodes, clear, 10); // its keys are only marked
    uint64_t next = nodes_put(nodes, 0, "k", "waits");
    nodes_run(nodes, 1000);
    assert_null(nodes_answer_to(nodes, next));
    assert_int_equal(saving_of(nodes, 0)->stage, SAVE_WALKING);
    assert_in_range(saving_of(nodes, 0)->unwritten_bytes +
                        saving_of(nodes, 0)->records.bytes,
                    16 * 1024 * 1024, 28 * 1024 * 1024);
    return next;
}

static void a_deletion_waits_for_the_disk_instead_of_filling_memory(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new_saving(1, 1000, 0);
    uint64_t next = clear_during_a_save(nodes);
    nodes->node[0].keeper->is_held = false;
    (void)nodes_await(nodes, next, 1000);
    run_until(nodes, 0, SAVE_NONE);
    assert_loads(nodes, 0);
    memory_set_budget(0);
    nodes_free(&nodes);
}

static void a_stuck_snapshot_is_abandoned_before_it_fills_memory(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new_saving(1, 1000, 0);
    (void)nodes_await(nodes, clear_during_a_save(nodes), 1100);
    assert_int_equal(saving_of(nodes, 0)->stage, SAVE_NONE);
    nodes->node[0].keeper->is_held = false;
    nodes_run(nodes, RETRY_MS + 1000);
    assert_loads(nodes, 0);
    memory_set_budget(0);
    nodes_free(&nodes);
}

static void memory_that_changes_by_itself_ends_the_node(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new_saving(1, 1000, 0);
    (void)nodes_run_until_led(nodes);
    write_slots(nodes, 0, 3);
    struct replica *replica = nodes->node[0].replica;
    struct kv_item item;
    assert_int_equal(kv_get(replica->kv, view_of_text("k1"), &item), CS_OK);
    *(uint8_t *)(uintptr_t)item.value.data ^= 1;
    saves_want(replica);
    nodes_run(nodes, 5);
    assert_int_equal(replica_halt(replica), PAXOS_HALT_STATE);
    assert_false(has_file(nodes, 0, 3));
    *(uint8_t *)(uintptr_t)item.value.data ^= 1;
    nodes_free(&nodes);
}

/* ---- failures ---------------------------------------------------------------------- */

static void after_a_full_disk_it_is_tried_again_later(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new_saving(1, 1000, 0);
    (void)nodes_run_until_led(nodes);
    write_slots(nodes, 0, 3);
    struct sim_disk *disk = nodes->node[0].keeper->disk;
    sim_disk_fail_next(disk, SIM_DISK_WRITE, 0, ENOSPC);
    saves_want(nodes->node[0].replica);
    nodes_run(nodes, 20);
    assert_true(sim_disk_has_failed(disk));
    assert_int_equal(saving_of(nodes, 0)->base.slot, 0);
    uint64_t calls = sim_disk_counters_of(disk).calls;
    nodes_run(nodes, RETRY_MS - 100);
    assert_int_equal(sim_disk_counters_of(disk).calls, calls);
    nodes_run(nodes, 200); // what was wanted still is
    assert_int_equal(saving_of(nodes, 0)->base.slot, 3);
    assert_loads(nodes, 0);
    nodes_free(&nodes);
}

static void a_peer_that_waits_does_not_wait_so_long_for_room(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new_saving(1, 1000, 0);
    (void)nodes_run_until_led(nodes);
    write_slots(nodes, 0, 3);
    sim_disk_fail_next(nodes->node[0].keeper->disk, SIM_DISK_WRITE, 0, ENOSPC);
    saves_hurry(nodes->node[0].replica);
    nodes_run(nodes, 20);
    assert_int_equal(saving_of(nodes, 0)->base.slot, 0);
    saves_hurry(nodes->node[0].replica); // it asks again
    nodes_run(nodes, 1100);
    assert_int_equal(saving_of(nodes, 0)->base.slot, 3);
    nodes_free(&nodes);
}

/* They would count as written by the next one, and let its walk go too far, or stop it. */
static void late_notices_of_an_abandoned_file_are_ignored(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new_saving(1, 1000, 0);
    (void)nodes_run_until_led(nodes);
    write_slots(nodes, 0, 3);
    fill_state(nodes, 0, 100);
    struct replica *replica = nodes->node[0].replica;
    struct nodes_keeper *keeper = nodes->node[0].keeper;
    keeper->is_held = true;
    saves_want(replica);
    nodes_run(nodes, 100);
    assert_true(keeper->notice_count >= 4);
    saves_abandon(replica);
    assert_int_equal(replica->saving.unwritten_bytes, 0);
    assert_false(kv_is_saving(replica->kv));
    nodes_flush(nodes, 0); // of the same slot
    assert_int_equal(replica->saving.stage, SAVE_WALKING);
    keeper->is_held = false;
    nodes_run(nodes, 1);
    assert_true(replica->saving.unwritten_bytes < 8 * 1024 * 1024);
    run_until(nodes, 0, SAVE_NONE);
    assert_loads(nodes, 0);
    nodes_free(&nodes);
}

/* ---- the log ----------------------------------------------------------------------- */

/* Else a start would find a log that ends before its snapshot. */
static void the_log_is_not_cut_before_it_has_the_slot_on_disk(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new_saving(3, 1000, 0);
    uint32_t leader = nodes_run_until_led(nodes);
    uint32_t slow = (leader + 1) % 3;
    write_slots(nodes, leader, 3);
    nodes_run(nodes, 100);
    nodes->node[slow].is_disk_held = true;
    write_slots(nodes, leader, 1);
    nodes_run(nodes, 100);
    struct replica *replica = nodes->node[slow].replica;
    assert_int_equal(replica_applied(replica), 4);
    saves_want(replica);
    run_until(nodes, slow, SAVE_DURABLE);
    nodes_run(nodes, 100);
    assert_int_equal(saving_of(nodes, slow)->stage, SAVE_DURABLE);
    nodes->node[slow].is_disk_held = false;
    run_until(nodes, slow, SAVE_NONE);
    assert_int_equal(saving_of(nodes, slow)->base.slot, 4);
    nodes_free(&nodes);
}

static void a_snapshot_that_a_peer_reads_stays(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new_saving(1, SLOTS, 0);
    (void)nodes_run_until_led(nodes);
    write_slots(nodes, 0, SLOTS);
    run_until(nodes, 0, SAVE_NONE);
    assert_int_equal(saving_of(nodes, 0)->base.slot, SLOTS);
    saves_hold(nodes->node[0].replica);
    write_slots(nodes, 0, SLOTS);
    run_until(nodes, 0, SAVE_DURABLE);
    nodes_run(nodes, HOLD_MS - 1000);
    assert_int_equal(saving_of(nodes, 0)->base.slot, SLOTS);
    nodes_run(nodes, 1000);
    assert_int_equal(saving_of(nodes, 0)->base.slot, 2 * SLOTS);
    nodes_free(&nodes);
}

/* A follower falls silent, and its last message was a Fetch. Returns the leader's seat. */
static uint32_t leave_a_fetch(struct nodes *nodes)
{
    uint32_t leader = nodes_run_until_led(nodes);
    uint32_t late = (leader + 1) % 3;
    struct paxos_message fetch = {0};
    struct cs_buffer frame = {0};
    paxos_stamp(nodes->node[late].replica->core, PAXOS_FETCH, leader, &fetch);
    fetch.fetch.first = fetch.fetch.last = 1;
    wire_pack_core(&frame, &fetch, NULL, NULL);
    nodes_kill(nodes, late);
    struct replica *replica = nodes->node[leader].replica;
    for (int i = 0; i < 400 && replica->view.base == 0; i++) {
        write_slots(nodes, leader, 1);
        nodes->answer_count = 0;
    }
    run_until(nodes, leader, SAVE_NONE);
    nodes_deliver(nodes, leader, view_of_buffer(&frame));
    buffer_fini(&frame);
    saves_want(replica);
    write_slots(nodes, leader, 1);
    run_until(nodes, leader, SAVE_DURABLE);
    nodes_run(nodes, 1000);
    assert_int_equal(saving_of(nodes, leader)->stage, SAVE_DURABLE);
    return leader;
}

static void the_log_waits_for_a_peer_that_catches_up_within_bounds(void **state)
{
    (void)state;
    enum { LOG_BYTES = 1000 * 1000 };
    for (int end = 0; end < 3; end++) {
        struct nodes *nodes = nodes_new_saving(3, 0, LOG_BYTES);
        uint32_t leader = leave_a_fetch(nodes);
        if (end == 0) {
            nodes_run(nodes, HOLD_MS);
        } else if (end == 1) {
            saving_of(nodes, leader)->log_bytes = 6 * (uint64_t)LOG_BYTES;
        } else {
            saves_hurry(nodes->node[leader].replica);
        }
        nodes_run(nodes, 10);
        assert_true(saving_of(nodes, leader)->base.slot > 0);
        nodes_free(&nodes);
    }
}

static cs_slot unaudited_slot;

static cs_slot first_unaudited(void *context)
{
    (void)context;
    return unaudited_slot;
}

static void the_log_waits_for_the_audit_log_within_bounds(void **state)
{
    (void)state;
    enum { LOG_BYTES = 1000 * 1000 };
    enum { WRITTEN, TOO_LONG, DISK_FULL, WANTED, ENDS };
    for (int end = 0; end < ENDS; end++) {
        struct nodes *nodes = nodes_new_saving(1, SLOTS, LOG_BYTES);
        struct replica *replica = nodes->node[nodes_run_until_led(nodes)].replica;
        replica->callbacks.first_unaudited = first_unaudited;
        unaudited_slot = SLOTS;
        write_slots(nodes, 0, SLOTS + 1);
        nodes_run(nodes, 5000);
        assert_int_equal(replica->saving.stage, SAVE_DURABLE);
        if (end == WRITTEN) {
            unaudited_slot = replica->saving.head.slot + 1;
        } else if (end == TOO_LONG) {
            replica->saving.log_bytes = 6 * (uint64_t)LOG_BYTES;
        } else if (end == DISK_FULL) {
            replica->space.usage.log_count = 2;
            replica->has_space = false;
        } else {
            saves_want(replica);
        }
        nodes_run(nodes, 10);
        assert_true(replica->saving.base.slot > 0);
        nodes_free(&nodes);
    }
}

static void the_log_keeps_the_slots_of_an_absent_member_for_a_while(void **state)
{
    (void)state;
    enum { ABSENCE_MS = 5000 };
    struct nodes *nodes = nodes_new_saving(3, 1000, 0);
    uint32_t leader = nodes_run_until_led(nodes);
    struct nodes_node *node = &nodes->node[leader];
    node->replica->settings.absence_ms = ABSENCE_MS;
    write_slots(nodes, leader, 3);
    nodes_run(nodes, 1000);
    nodes_kill(nodes, (leader + 1) % 3);
    for (int is_late = 0; is_late < 2; is_late++) {
        write_slots(nodes, leader, 3);
        nodes_run(nodes, is_late ? ABSENCE_MS : 1000);
        saves_want(node->replica);
        nodes_run(nodes, 10);
        const struct wal_keep *keep = &node->keeper->base.keep; // as last ordered
        assert_int_equal(node->replica->saving.base.slot, node->replica->applied);
        assert_true(keep->bytes_max > 0);
        assert_int_equal(keep->slot, is_late ? node->replica->applied : 3);
    }
    nodes_free(&nodes);
}

static void erase(struct nodes *nodes, uint32_t seat)
{
    const struct request request = {
        .ticket = ++nodes->last_ticket,
        .command.op = {.number = OP_ERASE, .key = view_of_text("k0")},
        .timeout_ms = 1000};
    nodes_request(nodes, seat, &request);
    assert_int_equal(nodes_await(nodes, request.ticket, 1000)->reply.result.status,
                     CS_OK);
}

static void erasures_cause_few_snapshots_which_keep_no_log_for_a_member(void **state)
{
    (void)state;
    enum { PAUSE_MS = 5000, ERASURES = 20 };
    struct nodes *nodes = nodes_new_saving(3, 1000, 0);
    const uint32_t leader = nodes_run_until_led(nodes);
    struct replica *replica = nodes->node[leader].replica;
    replica->settings.absence_ms = 10 * PAUSE_MS;
    write_slots(nodes, leader, 3);
    nodes_kill(nodes, (leader + 1) % 3);
    for (int i = 0; i < ERASURES; i++) {
        erase(nodes, leader);
        nodes_run(nodes, 2 * PAUSE_MS / ERASURES);
    }
    assert_in_range(replica->stats.snapshots, 2, 3);
    nodes_run(nodes, 3 * PAUSE_MS);
    assert_int_equal(replica->stats.snapshots, 3);
    assert_false(replica_owes_erasure(replica));
    assert_false(replica_owes_erasure(nodes->node[(leader + 2) % 3].replica));
    const struct wal_keep *keep = &nodes->node[leader].keeper->base.keep;
    assert_int_equal(keep->erased_slot, kv_erased_slot(replica->kv));
    assert_int_equal(keep->bytes_max, 0);

    // As if no segment had been ready. The next snapshot needs a slot, but nobody writes.
    replica->saving.first_slot = 1;
    nodes_run(nodes, PAUSE_MS);
    assert_false(replica_owes_erasure(replica));
    nodes_free(&nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_node_makes_a_snapshot_after_so_many_slots),
        cmocka_unit_test(the_log_grows_to_twice_the_state_or_half_the_memory_limit),
        cmocka_unit_test(a_node_at_rest_makes_a_snapshot_earlier),
        cmocka_unit_test(a_node_of_a_higher_seat_waits_longer),
        cmocka_unit_test(the_second_seat_waits_for_an_eighth_more_log),
        cmocka_unit_test(a_full_disk_or_a_removed_file_leads_to_a_snapshot),
        cmocka_unit_test(what_a_peer_needs_is_made_at_once),
        cmocka_unit_test(a_node_that_stops_begins_none),
        cmocka_unit_test(writes_go_on_while_the_state_is_saved),
        cmocka_unit_test(the_walk_waits_for_the_disk),
        cmocka_unit_test(a_log_that_outruns_its_snapshot_waits_but_not_for_ever),
        cmocka_unit_test(a_snapshot_waits_for_that_of_another_voter_within_bounds),
        cmocka_unit_test(a_deletion_waits_for_the_disk_instead_of_filling_memory),
        cmocka_unit_test(a_stuck_snapshot_is_abandoned_before_it_fills_memory),
        cmocka_unit_test(memory_that_changes_by_itself_ends_the_node),
        cmocka_unit_test(after_a_full_disk_it_is_tried_again_later),
        cmocka_unit_test(a_peer_that_waits_does_not_wait_so_long_for_room),
        cmocka_unit_test(late_notices_of_an_abandoned_file_are_ignored),
        cmocka_unit_test(the_log_is_not_cut_before_it_has_the_slot_on_disk),
        cmocka_unit_test(a_snapshot_that_a_peer_reads_stays),
        cmocka_unit_test(the_log_waits_for_a_peer_that_catches_up_within_bounds),
        cmocka_unit_test(the_log_waits_for_the_audit_log_within_bounds),
        cmocka_unit_test(the_log_keeps_the_slots_of_an_absent_member_for_a_while),
        cmocka_unit_test(erasures_cause_few_snapshots_which_keep_no_log_for_a_member),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
