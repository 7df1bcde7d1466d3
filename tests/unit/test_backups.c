/*
 * Snapshots for clients: how new they are, and how long the node keeps them.
 */
#include "engine/replica/internal.h"
#include "engine/wal/snapshot_files.h"
#include "unit/support/nodes.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum {
    PAGE = SNAPSHOT_HEAD_BYTES,
    SLOTS = 500, // no snapshot is made without a request
};

static uint64_t
ask_node(struct nodes *nodes, uint32_t seat, cs_slot slot, uint64_t offset)
{
    const struct request request = {
        .ticket = ++nodes->last_ticket,
        .command = {.op.number = OP_SNAPSHOT},
        .snapshot_slot = slot,
        .offset = offset,
        .timeout_ms = 5000,
    };
    nodes_request(nodes, seat, &request);
    return request.ticket;
}

/* The first request of a backup, or with a minimum revision its repetition. */
static uint64_t
ask_first(struct nodes *nodes, uint32_t seat, uint32_t consistency, uint64_t min_revision)
{
    const struct request request = {
        .ticket = ++nodes->last_ticket,
        .command = {.op.number = OP_SNAPSHOT},
        .consistency = consistency,
        .min_revision = min_revision,
        .timeout_ms = 500,
    };
    nodes_request(nodes, seat, &request);
    return request.ticket;
}

/* A part of the snapshot of this slot; 0: the beginning of a new one. */
static uint64_t ask_part(struct nodes *nodes, cs_slot slot, uint64_t offset)
{
    return ask_node(nodes, 0, slot, offset);
}

static struct snapshot_head await_head(struct nodes *nodes, uint64_t ticket)
{
    struct snapshot_head head = {0};
    const struct nodes_answer *answer = nodes_await(nodes, ticket, 1000);
    assert_int_equal(answer->reply.result.status, CS_OK);
    assert_int_equal(answer->reply.result.value.bytes, answer->reply.snapshot_bytes);
    assert_int_equal(snapshot_unpack_head(answer->reply.result.value.data, &head),
                     WAL_OK);
    assert_int_equal(head.slot, answer->reply.snapshot_slot);
    assert_int_equal(head.revision, answer->reply.revision);
    assert_int_equal(head.file_bytes, answer->reply.snapshot_bytes);
    return head;
}

static void assert_refused(struct nodes *nodes,
                           uint64_t ticket,
                           enum cs_status status,
                           const char *part)
{
    const struct nodes_answer *answer = nodes_answer_to(nodes, ticket);
    assert_non_null(answer);
    assert_int_equal(answer->reply.result.status, status);
    assert_non_null(strstr((const char *)answer->value.data, part));
}

static struct nodes *begin(void)
{
    struct nodes *nodes = nodes_new_saving(1, SLOTS, 0);
    (void)nodes_run_until_led(nodes);
    return nodes;
}

static void put(struct nodes *nodes, const char *value)
{
    (void)nodes_await(nodes, nodes_put(nodes, 0, "k", value), 1000);
}

static void a_backup_has_all_that_was_acknowledged(void **state)
{
    (void)state;
    struct nodes *nodes = begin();
    put(nodes, "1");
    assert_int_equal(await_head(nodes, ask_part(nodes, 0, 0)).revision, 1);
    put(nodes, "2");
    assert_int_equal(await_head(nodes, ask_part(nodes, 0, 0)).revision, 2);
    nodes_free(&nodes);
}

static void a_backup_does_not_slow_down_its_own_snapshot(void **state)
{
    (void)state;
    struct nodes *nodes = begin();
    put(nodes, "1");
    const uint64_t began_ms = nodes->now_ms;
    (void)ask_part(nodes, 0, 0);
    for (int turn = 0; turn < 3;
         turn++) { // a paced walk would wait for the next millisecond
        service_flush(nodes->node[0].service, began_ms);
    }
    assert_true(nodes->node[0].replica->saving.walked_bytes > 0);
    assert_int_equal(nodes->now_ms, began_ms);
    nodes_free(&nodes);
}

static void the_last_snapshot_will_do_if_nothing_was_written_since(void **state)
{
    (void)state;
    struct nodes *nodes = begin();
    put(nodes, "1");
    struct snapshot_head head = await_head(nodes, ask_part(nodes, 0, 0));
    assert_int_equal(await_head(nodes, ask_part(nodes, 0, 0)).slot, head.slot);
    assert_int_equal(replica_stats_of(nodes->node[0].replica)->snapshots, 1);
    nodes_free(&nodes);
}

static void a_snapshot_that_was_begun_before_a_write_is_too_old(void **state)
{
    (void)state;
    struct nodes *nodes = begin();
    struct nodes_keeper *keeper = nodes->node[0].keeper;
    put(nodes, "1");
    keeper->is_held = true;
    uint64_t first = ask_part(nodes, 0, 0);
    nodes_run(nodes, 10);
    assert_true(keeper->notice_count > 0);
    put(nodes, "2");
    uint64_t second = ask_part(nodes, 0, 0);
    nodes_run(nodes, 10);
    assert_null(nodes_answer_to(nodes, first));
    keeper->is_held = false;
    assert_int_equal(await_head(nodes, first).revision, 1);
    assert_int_equal(await_head(nodes, second).revision, 2);
    nodes_free(&nodes);
}

static void a_write_without_a_revision_is_in_the_backup(void **state)
{
    (void)state;
    struct nodes *nodes = begin();
    put(nodes, "1");
    struct snapshot_head head = await_head(nodes, ask_part(nodes, 0, 0));
    const struct request session = {.ticket = ++nodes->last_ticket,
                                    .command = {.op.number = OP_SESSION},
                                    .timeout_ms = 500};
    nodes_request(nodes, 0, &session);
    assert_int_equal(nodes_await(nodes, session.ticket, 1000)->reply.revision, 1);
    assert_true(await_head(nodes, ask_part(nodes, 0, 0)).slot > head.slot);
    nodes_free(&nodes);
}

static void a_repeated_request_goes_on_with_its_snapshot(void **state)
{
    (void)state;
    struct nodes *nodes = begin();
    put(nodes, "1");
    nodes->node[0].keeper->is_held = true;
    uint64_t ticket = ask_first(nodes, 0, REQUEST_LINEARIZABLE, 1);
    nodes_run(nodes, 501);
    assert_refused(nodes, ticket, CS_TIMED_OUT, "still being created");
    put(nodes, "2");
    ticket = ask_first(nodes, 0, REQUEST_LINEARIZABLE, 1);
    nodes_run(nodes, 10);
    nodes->node[0].keeper->is_held = false;
    assert_int_equal(await_head(nodes, ticket).revision, 1);
    // That backup is over: the same request now begins another one.
    ticket = ask_first(nodes, 0, REQUEST_LINEARIZABLE, 1);
    assert_int_equal(await_head(nodes, ticket).revision, 2);
    nodes_free(&nodes);
}

static void another_connection_begins_its_own_backup(void **state)
{
    (void)state;
    struct nodes *nodes = begin();
    put(nodes, "1");
    nodes->node[0].keeper->is_held = true;
    (void)ask_first(nodes, 0, REQUEST_LINEARIZABLE, 1);
    nodes_run(nodes, 501);
    put(nodes, "2");
    const struct request request = {.ticket = ++nodes->last_ticket,
                                    .command = {.op.number = OP_SNAPSHOT},
                                    .connection = 7,
                                    .min_revision = 1,
                                    .timeout_ms = 500};
    nodes_request(nodes, 0, &request);
    nodes_run(nodes, 10);
    nodes->node[0].keeper->is_held = false;
    assert_int_equal(await_head(nodes, request.ticket).revision, 2);
    nodes_free(&nodes);
}

static void a_local_backup_is_not_continued_as_a_linearizable_one(void **state)
{
    (void)state;
    struct nodes *nodes = begin();
    put(nodes, "1");
    nodes->node[0].keeper->is_held = true;
    (void)ask_first(nodes, 0, REQUEST_LOCAL, 1);
    nodes_run(nodes, 501);
    put(nodes, "2");
    uint64_t ticket = ask_first(nodes, 0, REQUEST_LINEARIZABLE, 1);
    nodes_run(nodes, 10);
    nodes->node[0].keeper->is_held = false;
    assert_int_equal(await_head(nodes, ticket).revision, 2);
    nodes_free(&nodes);
}

static void a_store_without_a_single_slot_has_a_backup(void **state)
{
    (void)state;
    struct nodes *nodes = begin();
    assert_int_equal(replica_applied(nodes->node[0].replica), 0);
    struct snapshot_head head = await_head(nodes, ask_part(nodes, 0, 0));
    assert_int_equal(head.slot, 1);
    assert_int_equal(head.revision, 0);
    nodes_free(&nodes);
}

static void a_follower_asks_its_leader_for_the_first_slot(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new_saving(3, SLOTS, 0);
    uint32_t leader = nodes_run_until_led(nodes);
    uint32_t follower = (leader + 1) % 3;
    nodes_run(nodes, 300);
    assert_int_equal(await_head(nodes, ask_node(nodes, follower, 0, 0)).slot, 1);
    nodes_kill(nodes, leader);
    nodes_kill(nodes, (leader + 2) % 3);
    nodes_run(nodes, 3000);
    // Without a quorum the state is given only on request.
    uint64_t ticket = ask_node(nodes, follower, 0, 0);
    nodes_run(nodes, 10);
    assert_refused(nodes, ticket, CS_NO_QUORUM, "cannot be reached");
    assert_int_equal(await_head(nodes, ask_first(nodes, follower, REQUEST_LOCAL, 0)).slot,
                     1);
    nodes_free(&nodes);
}

static void an_empty_store_needs_a_quorum_for_its_first_slot(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new_saving(3, SLOTS, 0);
    (void)nodes_run_until_led(nodes);
    nodes_kill(nodes, 1);
    nodes_kill(nodes, 2);
    nodes_run(nodes, 3000);
    uint64_t ticket = ask_part(nodes, 0, 0);
    nodes_run(nodes, 10);
    assert_refused(nodes, ticket, CS_NO_QUORUM, "cannot be reached from n1");
    nodes_free(&nodes);
}

static void only_some_backups_wait_at_a_time(void **state)
{
    (void)state;
    struct nodes *nodes = begin();
    nodes->node[0].keeper->is_held = true;
    put(nodes, "1");
    for (int i = 0; i < LIMIT_BACKUPS; i++) {
        assert_null(nodes_answer_to(nodes, ask_part(nodes, 0, 0)));
    }
    (void)ask_part(nodes, 0, 0);
    nodes_run(nodes, 10);
    assert_refused(nodes, nodes->last_ticket, CS_OVERLOADED, "3 backups are already");
    nodes_run(nodes, 5001);
    assert_refused(nodes, nodes->last_ticket - 1, CS_TIMED_OUT, "still being created");
    assert_null(nodes_answer_to(nodes, ask_part(nodes, 0, 0)));
    nodes_free(&nodes);
}

static void a_full_disk_is_told_at_once(void **state)
{
    (void)state;
    struct nodes *nodes = begin();
    put(nodes, "1");
    (void)await_head(nodes, ask_part(nodes, 0, 0));
    put(nodes, "2");
    sim_disk_fail_next(nodes->node[0].keeper->disk, SIM_DISK_OPEN, 0, ENOSPC);
    uint64_t ticket = ask_part(nodes, 0, 0);
    nodes_run(nodes, 10);
    assert_refused(nodes, ticket, CS_DISK_FULL, "No space left on device");
    nodes_free(&nodes);
}

static void a_part_that_is_not_there_is_refused(void **state)
{
    (void)state;
    struct nodes *nodes = begin();
    put(nodes, "1");
    struct snapshot_head head = await_head(nodes, ask_part(nodes, 0, 0));
    uint64_t late = ask_part(nodes, head.slot, head.file_bytes);
    uint64_t gone = ask_part(nodes, head.slot + 1, PAGE);
    uint64_t last = ask_part(nodes, head.slot, head.file_bytes - PAGE);
    nodes_run(nodes, 10);
    assert_refused(nodes, late, CS_PRECONDITION, "Restart the backup");
    assert_refused(nodes, gone, CS_PRECONDITION,
                   "n1 cannot read offset 4096 of the snapshot");
    assert_int_equal(nodes_answer_to(nodes, last)->reply.result.value.bytes, PAGE);
    nodes_free(&nodes);
}

/* Reads a part of the file, as if that had two pages. */
static void read_half(struct nodes *nodes, cs_slot slot, int half)
{
    struct nodes_keeper *keeper = nodes->node[0].keeper;
    uint64_t ticket = ask_part(nodes, slot, (uint64_t)half * PAGE);
    keeper->is_held = true;
    nodes_flush(nodes, 0);
    struct snapshot_notice *notice = &keeper->notices[keeper->notice_count - 1];
    assert_int_equal(notice->kind, NOTICE_BYTES);
    notice->bytes = (uint64_t)2 * PAGE;
    notice->data.bytes = PAGE;
    keeper->is_held = false;
    nodes_run(nodes, 1);
    assert_int_equal(nodes_status_of(nodes, ticket), CS_OK);
}

static cs_slot base_of(const struct nodes *nodes)
{
    return nodes->node[0].replica->saving.base.slot;
}

static void a_snapshot_stays_until_it_is_read(void **state)
{
    (void)state;
    struct nodes *nodes = begin();
    put(nodes, "1");
    struct snapshot_head old = await_head(nodes, ask_part(nodes, 0, 0));
    nodes_run(nodes, 10);
    assert_int_equal(base_of(nodes), old.slot);
    read_half(nodes, old.slot, 0);
    put(nodes, "2");
    struct snapshot_head new = await_head(nodes, ask_part(nodes, 0, 0)); // it can be read
    nodes_run(nodes, 20 * 1000);
    assert_int_equal(base_of(nodes), old.slot);
    read_half(nodes, old.slot, 1);
    nodes_run(nodes, 10);
    assert_int_equal(base_of(nodes), new.slot);
    nodes_free(&nodes);
}

static void a_backup_that_is_given_up_lets_the_log_go_on(void **state)
{
    (void)state;
    struct nodes *nodes = begin();
    put(nodes, "1");
    struct snapshot_head old = await_head(nodes, ask_part(nodes, 0, 0));
    nodes_run(nodes, 10);
    read_half(nodes, old.slot, 0);
    put(nodes, "2");
    struct snapshot_head new = await_head(nodes, ask_part(nodes, 0, 0));
    nodes_run(nodes, 31 * 1000);
    assert_int_equal(base_of(nodes), new.slot);
    nodes_free(&nodes);
}

static void a_backup_without_end_holds_the_log_for_an_hour(void **state)
{
    (void)state;
    struct nodes *nodes = begin();
    struct replica *replica = nodes->node[0].replica;
    put(nodes, "1");
    struct snapshot_head old = await_head(nodes, ask_part(nodes, 0, 0));
    nodes_run(nodes, 10);
    read_half(nodes, old.slot, 0);
    put(nodes, "2");
    struct snapshot_head new = await_head(nodes, ask_part(nodes, 0, 0));
    uint64_t begun_ms = replica->saving.backup_from_ms;
    replica->saving.backup_from_ms = begun_ms - 3500 * 1000;
    for (int i = 0; i < 14; i++) {
        read_half(nodes, old.slot, 0);
        nodes_run(nodes, 10 * 1000);
    }
    assert_int_equal(base_of(nodes), new.slot);
    nodes_free(&nodes);
}

static bool warns_of_damage(struct nodes *nodes)
{
    const struct request request = {.ticket = ++nodes->last_ticket,
                                    .command.op.number = OP_STATUS};
    nodes_request(nodes, 0, &request);
    const struct nodes_answer *answer = nodes_await(nodes, request.ticket, 1000);
    return strstr((const char *)answer->value.data, "Do not restart it") != NULL;
}

static void an_idle_node_replaces_a_damaged_snapshot(void **state)
{
    (void)state;
    struct nodes *nodes = begin();
    const struct replica *replica = nodes->node[0].replica;
    char name[FILES_NAME_BYTES];
    put(nodes, "1");
    const struct snapshot_head head = await_head(nodes, ask_part(nodes, 0, 0));
    nodes_run(nodes, 100);
    snapshot_name(name, SNAPSHOT_FINISHED, head.slot);
    for (uint64_t offset = PAGE; offset < head.file_bytes; offset += PAGE) {
        assert_true(
            sim_disk_overwrite(nodes->node[0].keeper->disk, name, offset, "rot", 3));
    }
    nodes->node[0].replica->saving.retry_at_ms =
        nodes->now_ms + 500; // as after a full disk
    (void)ask_part(nodes, 0, 0);
    nodes_run(nodes, 100);
    assert_true(warns_of_damage(nodes));
    nodes_run(nodes, 1000);
    assert_int_equal(replica_stats_of(replica)->snapshots, 2);
    assert_false(warns_of_damage(nodes));
    assert_int_equal(await_head(nodes, ask_part(nodes, 0, 0)).slot, head.slot + 1);
    nodes_free(&nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_backup_has_all_that_was_acknowledged),
        cmocka_unit_test(a_backup_does_not_slow_down_its_own_snapshot),
        cmocka_unit_test(the_last_snapshot_will_do_if_nothing_was_written_since),
        cmocka_unit_test(a_snapshot_that_was_begun_before_a_write_is_too_old),
        cmocka_unit_test(a_write_without_a_revision_is_in_the_backup),
        cmocka_unit_test(a_repeated_request_goes_on_with_its_snapshot),
        cmocka_unit_test(another_connection_begins_its_own_backup),
        cmocka_unit_test(a_local_backup_is_not_continued_as_a_linearizable_one),
        cmocka_unit_test(a_store_without_a_single_slot_has_a_backup),
        cmocka_unit_test(a_follower_asks_its_leader_for_the_first_slot),
        cmocka_unit_test(an_empty_store_needs_a_quorum_for_its_first_slot),
        cmocka_unit_test(only_some_backups_wait_at_a_time),
        cmocka_unit_test(an_idle_node_replaces_a_damaged_snapshot),
        cmocka_unit_test(a_full_disk_is_told_at_once),
        cmocka_unit_test(a_part_that_is_not_there_is_refused),
        cmocka_unit_test(a_snapshot_stays_until_it_is_read),
        cmocka_unit_test(a_backup_that_is_given_up_lets_the_log_go_on),
        cmocka_unit_test(a_backup_without_end_holds_the_log_for_an_hour),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
