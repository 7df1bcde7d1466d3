/* Room on the disk for the next snapshot (S4): the keeper says how much is free. */
#include "engine/replica/internal.h"
#include "engine/service/reports/warning_kinds.h"
#include "protocol/wire/branches.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { MEBIBYTE = 1 << 20, LOG_BYTES = 1000, SEGMENT_BYTES = 40 * MEBIBYTE };

struct disk {
    struct snapshot_usage usage;
    struct wal_limit limit;
    uint32_t cuts;
    uint32_t questions; // since the last answer
    uint32_t begun;     // snapshots
};

static void take_order(void *context, const struct snapshot_order *order)
{
    struct disk *disk = context;
    disk->questions += order->kind == ORDER_MEASURE;
    disk->begun += order->kind == ORDER_BEGIN;
}

static void limit_log(void *context, const struct wal_limit *limit)
{
    struct disk *disk = context;
    disk->limit = *limit;
}

static void set_base(void *context, const struct wal_base *base)
{
    struct disk *disk = context;
    disk->cuts += base->slot > 0;
}

static struct nodes *begin(struct disk *disk)
{
    struct nodes *nodes = nodes_new(1);
    (void)nodes_run_until_led(nodes);
    struct replica *replica = nodes->node[0].replica;
    replica->settings.snapshot_log_bytes = LOG_BYTES;
    replica->settings.segment_bytes = SEGMENT_BYTES;
    *disk = (struct disk){.usage = {.log_bytes = SEGMENT_BYTES, .log_count = 1}};
    return nodes;
}

static void save(struct replica *replica)
{
    saves_flush(replica, false);
}

/* The rig's own callbacks have another context. */
static void
flush(struct replica *replica, struct disk *disk, void (*part)(struct replica *))
{
    const struct replica_callbacks callbacks = replica->callbacks;
    replica->callbacks = (struct replica_callbacks){.context = disk,
                                                    .order_snapshot = take_order,
                                                    .limit_log = limit_log,
                                                    .set_base = set_base};
    part(replica);
    replica->callbacks = callbacks;
}

/* The keeper answers the question that is asked within a second. */
static void answer(struct nodes *nodes, struct disk *disk, uint64_t free_bytes)
{
    const struct snapshot_notice notice = {.kind = NOTICE_SPACE,
                                           .bytes = free_bytes,
                                           .usage = disk->usage};
    struct replica *replica = nodes->node[0].replica;
    nodes_run(nodes, 1000);
    flush(replica, disk, space_flush);
    flush(replica, disk, space_flush);
    assert_int_equal(disk->questions, 1); // one at a time
    disk->questions = 0;
    replica_on_snapshot(replica, &notice, nodes->now_ms);
    flush(replica, disk, space_flush);
}

static void use_two_segments(struct disk *disk)
{
    disk->usage.log_bytes = 2 * SEGMENT_BYTES;
    disk->usage.log_count = 2;
}

static enum cs_status send(struct nodes *nodes, struct command command)
{
    const struct request request = {.ticket = ++nodes->last_ticket,
                                    .command = command,
                                    .timeout_ms = 1000};
    nodes_request(nodes, 0, &request);
    return nodes_await(nodes, request.ticket, 1000)->reply.result.status;
}

static enum cs_status send_key(struct nodes *nodes, uint32_t operation, const char *key)
{
    return send(nodes,
                (struct command){.op.number = operation, .op.key = view_of_text(key)});
}

static uint64_t limit_of(const struct replica *replica)
{
    return replica_state_limit(replica).bytes_max;
}

static void a_state_grows_no_further_than_its_snapshot_fits(void **state)
{
    (void)state;
    struct disk disk;
    struct nodes *nodes = begin(&disk);
    struct replica *replica = nodes->node[0].replica;
    answer(nodes, &disk, UINT64_MAX); // not known
    assert_true(limit_of(replica) == UINT64_MAX);
    assert_int_equal(disk.limit.bytes, 0); // none was given
    answer(nodes, &disk, 260 * MEBIBYTE);
    uint64_t limit = limit_of(replica);
    assert_in_range(limit, 40 * MEBIBYTE, 50 * MEBIBYTE);
    assert_in_range(disk.limit.bytes, 2 * SEGMENT_BYTES, 3 * SEGMENT_BYTES - 1);
    use_two_segments(&disk); // the node's own files change nothing
    disk.usage.snapshot_bytes = 100 * MEBIBYTE;
    answer(nodes, &disk, 120 * MEBIBYTE);
    answer(nodes, &disk, 120 * MEBIBYTE);
    assert_int_equal(limit_of(replica), limit);
    answer(nodes, &disk, 80 * MEBIBYTE); // a file was removed during the measurement
    assert_int_equal(limit_of(replica), limit);
    answer(nodes, &disk, 80 * MEBIBYTE);
    assert_true(limit_of(replica) < limit);
    nodes_free(&nodes);
}

static void a_refusal_names_the_disk_and_the_limit_is_a_metric(void **state)
{
    (void)state;
    struct disk disk;
    struct nodes *nodes = begin(&disk);
    assert_int_equal(send_key(nodes, OP_PUT, "k"), CS_CREATED);
    reports_set_disk(nodes->node[0].replica, 7);
    assert_int_equal(send_key(nodes, OP_PUT, "other"), CS_DISK_FULL);
    const char *text =
        (const char *)nodes_answer_to(nodes, nodes->last_ticket)->value.data;
    assert_non_null(strstr(text, "Delete keys, or enlarge that disk"));
    assert_int_equal(send_key(nodes, OP_PUT, "k"), CS_UPDATED);
    uint64_t ticket = nodes_ask(nodes, 0, OP_METRICS);
    text = (const char *)nodes_answer_to(nodes, ticket)->value.data;
    assert_non_null(strstr(text, "\nconsens_state_bytes_max 7\n"));
    nodes_free(&nodes);
}

static bool warns_of_small_volume(const struct nodes *nodes)
{
    struct cs_buffer list = {0};
    service_collect_warnings(nodes->node[0].service, &list);
    struct cs_view rest = view_of_buffer(&list);
    bool warns = false;
    for (const char *kind, *text; warning_kinds_next(&rest, &kind, &text);) {
        warns |= strcmp(kind, "small_volume") == 0;
    }
    buffer_fini(&list);
    return warns;
}

static void a_disk_that_others_have_filled_does_not_stop_the_cluster(void **state)
{
    (void)state;
    struct disk disk;
    struct nodes *nodes = begin(&disk);
    struct replica *replica = nodes->node[0].replica;
    const struct command put = {.op.number = OP_PUT, .op.key = view_of_text("k")};
    answer(nodes, &disk, 0);
    assert_int_not_equal(replica_check_space(replica, &put), CS_MEMORY_FULL);
    assert_true(disk.limit.snapshot_bytes > 0);
    assert_true(warns_of_small_volume(nodes));
    replica->saving.retry_at_ms = UINT64_MAX; // a snapshot was given up
    answer(nodes, &disk, MEBIBYTE);
    assert_true(replica->saving.retry_at_ms == UINT64_MAX);
    answer(nodes, &disk, 260 * MEBIBYTE);
    assert_int_equal(replica->saving.retry_at_ms, 0);
    assert_int_equal(disk.limit.snapshot_bytes, 0);
    assert_false(warns_of_small_volume(nodes));
    nodes_free(&nodes);
}

static void a_nearly_full_disk_gets_its_snapshot_early(void **state)
{
    (void)state;
    struct disk disk;
    struct nodes *nodes = begin(&disk);
    struct replica *replica = nodes->node[0].replica;
    assert_int_equal(send_key(nodes, OP_PUT, "k"), CS_CREATED);
    replica->settings.snapshot_log_bytes = SEGMENT_BYTES;
    answer(nodes, &disk, 260 * MEBIBYTE);
    flush(replica, &disk, save);
    assert_int_equal(disk.begun, 0);
    use_two_segments(&disk);
    answer(nodes, &disk, 220 * MEBIBYTE);
    flush(replica, &disk, save);
    assert_int_equal(disk.begun, 1);
    nodes_free(&nodes);
}

/* A snapshot of the present state is durable, and the log is at its limit. */
static struct nodes *begin_saved(struct disk *disk)
{
    struct nodes *nodes = begin(disk);
    struct replica *replica = nodes->node[0].replica;
    assert_int_equal(send_key(nodes, OP_PUT, "k"), CS_CREATED);
    use_two_segments(disk);
    answer(nodes, disk, 220 * MEBIBYTE);
    replica->saving.stage = SAVE_DURABLE;
    replica->saving.head.slot = replica->applied;
    return nodes;
}

static void the_log_gets_its_reserve_only_once_the_snapshot_is_durable(void **state)
{
    (void)state;
    struct disk disk;
    struct nodes *nodes = begin_saved(&disk);
    struct replica *replica = nodes->node[0].replica;
    replica->saving.head.slot = replica->view.durable + 1; // the others have decided it
    flush(replica, &disk, space_flush);
    assert_true(disk.limit.waiting_bytes >= disk.limit.bytes + SEGMENT_BYTES);
    replica->saving.stage = SAVE_WRITING;
    flush(replica, &disk, space_flush);
    assert_int_equal(disk.limit.waiting_bytes, disk.limit.bytes);
    nodes_free(&nodes);
}

static void readers_keep_a_snapshot_only_while_the_log_has_space(void **state)
{
    (void)state;
    struct disk disk;
    struct nodes *nodes = begin_saved(&disk);
    struct replica *replica = nodes->node[0].replica;
    saves_hold(replica);
    replica->saving.backup_until_ms = UINT64_MAX;
    flush(replica, &disk, save);
    assert_int_equal(disk.cuts, 0);
    replica->space.usage.ready_bytes = SEGMENT_BYTES; // the reserve
    replica_on_space(replica, "the log has used its share");
    flush(replica, &disk, save);
    assert_int_equal(disk.cuts, 1);
    nodes_free(&nodes);
}

static void a_commit_takes_the_reserve_rather_than_wait_for_a_reader(void **state)
{
    (void)state;
    struct disk disk;
    struct nodes *nodes = begin_saved(&disk);
    struct replica *replica = nodes->node[0].replica;
    saves_hold(replica);
    use_two_segments(&disk);
    disk.usage.ready_bytes = SEGMENT_BYTES; // the reserve
    answer(nodes, &disk, 180 * MEBIBYTE);
    flush(replica, &disk, save);
    assert_int_equal(disk.cuts, 0);
    assert_int_equal(disk.limit.waiting_bytes, disk.limit.bytes + SEGMENT_BYTES);
    disk.usage.log_count++;
    disk.usage.log_bytes += SEGMENT_BYTES;
    disk.usage.ready_bytes = 0;
    answer(nodes, &disk, 180 * MEBIBYTE);
    flush(replica, &disk, save);
    assert_int_equal(disk.cuts, 1);
    nodes_free(&nodes);
}

static void measurements_during_one_removal_do_not_confirm_each_other(void **state)
{
    (void)state;
    struct disk disk;
    struct nodes *nodes = begin(&disk);
    struct replica *replica = nodes->node[0].replica;
    answer(nodes, &disk, 260 * MEBIBYTE);
    uint64_t limit = limit_of(replica);
    disk.usage.other_bytes = 260 * MEBIBYTE;
    answer(nodes, &disk, 0);
    const struct snapshot_notice again = {.kind = NOTICE_SPACE, .usage = disk.usage};
    replica_on_snapshot(replica, &again, nodes->now_ms);
    assert_int_equal(limit_of(replica), limit);
    assert_int_equal(replica->space.usage.other_bytes, 0);
    nodes_free(&nodes);
}

static void a_log_that_elections_have_filled_gets_a_slot_to_save(void **state)
{
    (void)state;
    struct disk disk;
    struct nodes *nodes = begin(&disk);
    struct replica *replica = nodes->node[0].replica;
    assert_int_equal(send_key(nodes, OP_PUT, "k"), CS_CREATED);
    replica->saving.base.slot = replica->applied;
    use_two_segments(&disk);
    answer(nodes, &disk, 220 * MEBIBYTE);
    assert_int_equal(disk.limit.waiting_bytes, disk.limit.bytes + SEGMENT_BYTES);
    nodes_run(nodes, 1000);
    assert_int_equal(replica->applied, replica->saving.base.slot + 1);
    nodes_free(&nodes);
}

static void without_a_snapshot_the_last_segment_takes_only_deletes(void **state)
{
    (void)state;
    struct disk disk;
    struct nodes *nodes = begin(&disk);
    assert_int_equal(send_key(nodes, OP_PUT, "k"), CS_CREATED);
    disk.usage.ready_bytes = SEGMENT_BYTES;
    answer(nodes, &disk, 0);
    replica_on_space(nodes->node[0].replica, "it is full");
    assert_int_equal(send_key(nodes, OP_TOUCH, "k"), CS_OK);
    use_two_segments(&disk);
    disk.usage.ready_bytes = 0;
    answer(nodes, &disk, 0);
    assert_int_equal(send_key(nodes, OP_TOUCH, "k"), CS_DISK_FULL);
    assert_int_equal(send_key(nodes, OP_DELETE, "missing"), CS_DISK_FULL);
    assert_int_equal(send_key(nodes, OP_GET, "k"), CS_OK);
    assert_int_not_equal(send(nodes, (struct command){.op.number = OP_SESSION}),
                         CS_DISK_FULL);
    assert_int_equal(send_key(nodes, OP_DELETE, "k"), CS_DELETED);
    nodes_free(&nodes);
}

/* Renews "k" with new idempotency keys until the leader would refuse that. */
static void store_answers(struct replica *replica, struct command *touch)
{
    static uint64_t number;
    struct cs_buffer bytes = {0};
    const struct operation operation = {.number = OP_TOUCH, .key = touch->op.key};
    const struct branch_size size = {.operation_count = 1};
    branches_pack(
        &bytes, &(struct branches){.count = 1, .sizes = &size, .operations = &operation});
    touch->once = view_of((const uint8_t *)&number, sizeof number);
    const struct command txn = {.op.number = OP_TXN,
                                .branches = view_of_buffer(&bytes),
                                .once = touch->once};
    for (number = 0; number < 100000 && replica_check_space(replica, &txn) == CS_OK;
         number++) {
        struct response response;
        kv_apply(replica->kv, &txn, replica->applied_time_ms, &response);
    }
    buffer_fini(&bytes);
}

static void idempotency_keys_take_the_state_only_a_little_past_its_limit(void **state)
{
    (void)state;
    struct disk disk;
    struct nodes *nodes = begin(&disk);
    struct replica *replica = nodes->node[0].replica;
    struct command command = {.op.number = OP_TOUCH, .op.key = view_of_text("k")};
    assert_int_equal(send_key(nodes, OP_PUT, "k"), CS_CREATED);
    reports_set_disk(replica, kv_bytes(replica->kv));
    replica->settings.responses_limit_bytes = UINT64_MAX; // X9 would refuse them earlier
    store_answers(replica, &command);
    assert_in_range(kv_idempotency_bytes(replica->kv), REPLICA_ANSWERS_BYTES - 1000,
                    REPLICA_ANSWERS_BYTES + 1000);
    cs_slot applied = replica->applied;
    nodes_run(nodes, 100);
    assert_int_equal(replica->applied, applied + 1); // so that they can expire
    assert_int_equal(send(nodes, command), CS_DISK_FULL);
    assert_int_equal(send_key(nodes, OP_TOUCH, "k"), CS_OK);
    command.op.number = OP_DELETE;
    assert_int_equal(send(nodes, command), CS_DELETED);
    nodes_free(&nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_state_grows_no_further_than_its_snapshot_fits),
        cmocka_unit_test(a_disk_that_others_have_filled_does_not_stop_the_cluster),
        cmocka_unit_test(a_nearly_full_disk_gets_its_snapshot_early),
        cmocka_unit_test(a_refusal_names_the_disk_and_the_limit_is_a_metric),
        cmocka_unit_test(the_log_gets_its_reserve_only_once_the_snapshot_is_durable),
        cmocka_unit_test(readers_keep_a_snapshot_only_while_the_log_has_space),
        cmocka_unit_test(a_commit_takes_the_reserve_rather_than_wait_for_a_reader),
        cmocka_unit_test(measurements_during_one_removal_do_not_confirm_each_other),
        cmocka_unit_test(a_log_that_elections_have_filled_gets_a_slot_to_save),
        cmocka_unit_test(without_a_snapshot_the_last_segment_takes_only_deletes),
        cmocka_unit_test(idempotency_keys_take_the_state_only_a_little_past_its_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
