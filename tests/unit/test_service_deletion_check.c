// The option `undoable`: a deletion is applied only if the history keeps all its old values.
#include "engine/service/keys/deletion_check.h"

#include "engine/kv/history/history.h"
#include "engine/replica/internal.h"
#include "unit/support/cases_rig.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { TIMEOUT_MS = 5000, MIB = 1024 * 1024, CAP_BYTES = 8 * MIB };

static const uint8_t ZEROS[MIB];
static struct nodes *nodes;
static uint32_t leader;

static void start_nodes(uint32_t count)
{
    nodes = nodes_new(count);
    leader = nodes_run_until_led(nodes);
    nodes_run(nodes, 100);
    for (uint32_t seat = 0; seat < count; seat++) {
        kv_keep_history(nodes->node[seat].replica->kv,
                        (struct history_limits){.bytes_max = CAP_BYTES});
    }
}

static int stop(void **state)
{
    (void)state;
    nodes_free(&nodes);
    return 0;
}

static struct kv *state_of(uint32_t seat)
{
    return nodes->node[seat].replica->kv;
}

static void fill(struct operation put, uint32_t count, size_t value_bytes)
{
    put.value = view_of(ZEROS, value_bytes);
    for (uint32_t seat = 0; seat < nodes->count; seat++) {
        assert_int_equal(cases_rig_fill(state_of(seat), put, count), CS_OK);
    }
}

static uint64_t ask(uint32_t seat, struct request request)
{
    request.ticket = ++nodes->last_ticket;
    request.timeout_ms = TIMEOUT_MS;
    nodes_request(nodes, seat, &request);
    return request.ticket;
}

static struct request undoable(struct operation operation)
{
    return (struct request){.command.op = operation, .must_be_undoable = true};
}

static enum cs_status outcome(uint64_t ticket)
{
    return nodes_await(nodes, ticket, TIMEOUT_MS)->reply.result.status;
}

static enum cs_status run(struct request request)
{
    return outcome(ask(leader, request));
}

static bool can_undo(void)
{
    nodes_run(nodes, 100);
    return history_oldest_readable(kv_history(state_of(leader))) <
           kv_revision(state_of(leader));
}

/* Tries ever smaller ranges. Returns the bytes of the values in the first that is deleted. */
static uint64_t delete_the_most(size_t value_bytes, uint32_t count)
{
    char end[32];
    struct operation clear = OPERATION(CLEAR, "k");
    enum cs_status status = CS_NOT_UNDOABLE;
    const uint64_t revision = kv_revision(state_of(leader));
    for (count++; status == CS_NOT_UNDOABLE;) {
        assert_int_equal(kv_revision(state_of(leader)), revision);
        count -= 1 + count / 50;
        (void)snprintf(end, sizeof end, "k%06u", count);
        clear.end = view_of_text(end);
        status = run(undoable(clear));
    }
    assert_int_equal(status, CS_DELETED);
    return count * value_bytes;
}

static void the_largest_accepted_deletion_can_be_undone(void **state)
{
    static const size_t SIZES[] = {40, 500, 510, 5000, 33000, 300000};
    for (size_t i = 0; i < 3 * sizeof SIZES / sizeof *SIZES; i++) {
        const size_t bytes = SIZES[i / 3];
        const uint32_t count = (uint32_t)(CAP_BYTES / (bytes + 50));
        start_nodes(1);
        fill(OPERATION(PUT, "k"), count, bytes);
        if (i % 3 == 0) { // the history is empty; otherwise it has these puts
            kv_keep_history(state_of(0), (struct history_limits){.bytes_max = CAP_BYTES});
        }
        for (int round = 0; i % 3 == 2 && round < 30; round++) { // or is full of updates
            fill(OPERATION(PUT, "busy"), 1000, 400);
        }
        const uint64_t deleted = delete_the_most(bytes, count);
        assert_true(can_undo());
        assert_true(bytes < 5000 ||
                    deleted > (i % 3 == 2 ? CAP_BYTES / 4 : CAP_BYTES / 4 * 3));
        (void)stop(state);
    }
}

static void owned_keys_count_once_and_at_their_current_size(void **state)
{
    (void)state;
    start_nodes(1);
    assert_int_equal(APPLY(state_of(0), OPERATION(PUT, "a/owner")), CS_OK);
    fill(OWNED("b/", "a/owner"), 9, MIB);
    assert_int_equal(run(undoable(OPERATION(DELETE, "a/owner"))), CS_NOT_UNDOABLE);
    assert_int_equal(run(undoable(OPERATION(CLEAR, "a/"))), CS_NOT_UNDOABLE);
    fill(OWNED("b/", "a/owner"), 9, 0);
    fill(OWNED("a/", "a/owner"), 2, MIB);
    assert_int_equal(run(undoable(OPERATION(CLEAR, "a/"))), CS_DELETED);
    assert_true(can_undo());
}

static enum cs_status run_txn(const struct operation *operations, uint32_t in_first)
{
    const struct branch_size sizes[] = {{.operation_count = in_first},
                                        {.operation_count = 2 - in_first}};
    struct cs_buffer bytes = {};
    struct request request = undoable((struct operation){.number = OP_TXN});
    branches_pack(
        &bytes, &(struct branches){.count = 2, .sizes = sizes, .operations = operations});
    request.command.branches = view_of_buffer(&bytes);
    const enum cs_status status = run(request);
    buffer_fini(&bytes);
    return status;
}

static void the_largest_branch_of_a_transaction_counts(void **state)
{
    (void)state;
    start_nodes(1);
    fill(OPERATION(PUT, "a/"), 5, MIB);
    fill(OPERATION(PUT, "b/"), 5, MIB);
    const struct operation both[] = {OPERATION(CLEAR, "a/"), OPERATION(CLEAR, "b/")};
    assert_int_equal(run_txn(both, 2), CS_NOT_UNDOABLE);
    assert_int_equal(run_txn(both, 0), CS_NOT_UNDOABLE);
    assert_int_equal(run_txn(both, 1), CS_OK);
    assert_true(can_undo());
}

static void a_large_range_takes_many_turns_and_other_writes_pass(void **state)
{
    (void)state;
    start_nodes(1);
    fill(OPERATION(PUT, "k"), 10000, 1000);
    nodes->node[0].replica->settings.turn_work = 100;
    const uint64_t clear = ask(0, undoable(OPERATION(CLEAR, "k")));
    assert_int_equal(outcome(nodes_put(nodes, 0, "other", "")), CS_CREATED);
    assert_null(nodes_answer_to(nodes, clear));
    assert_int_equal(service_next_tick_ms(nodes->node[0].service), nodes->now_ms);
    assert_int_equal(outcome(clear), CS_NOT_UNDOABLE);
    assert_int_equal(run((struct request){.command.op = OPERATION(CLEAR, "k")}),
                     CS_DELETED);
    nodes->node[0].replica->settings.turn_work = 50000;
    assert_false(can_undo());
}

static bool spares_follower(void *context, const struct nodes_frame *frame)
{
    (void)context;
    return frame->to != (leader + 1) % 3;
}

static void a_node_that_lags_catches_up_before_it_measures(void **state)
{
    (void)state;
    start_nodes(3);
    fill(OPERATION(PUT, "k"), 7, MIB);
    nodes->filter = spares_follower;
    for (char key[] = "k-0"; key[2] < '8'; key[2]++) {
        struct request put = {.command.op = OPERATION(PUT, key)};
        put.command.op.value = view_of(ZEROS, MIB / 8);
        assert_int_equal(run(put), CS_CREATED);
    }
    const uint64_t clear = ask((leader + 1) % 3, undoable(OPERATION(CLEAR, "k")));
    nodes_run(nodes, 5);
    nodes->filter = nullptr;
    assert_int_equal(outcome(clear), CS_NOT_UNDOABLE);
}

static void a_blocking_deletion_is_measured_again_when_its_turn_comes(void **state)
{
    (void)state;
    start_nodes(1);
    struct request waiting = undoable(OPERATION(DELETE, "late"));
    waiting.wait_ms = TIMEOUT_MS;
    waiting.command.condition = COMMAND_IF_EXISTS;
    const uint64_t ticket = ask(0, waiting);
    nodes_run(nodes, 100);
    assert_null(nodes_answer_to(nodes, ticket));
    assert_int_equal(APPLY(state_of(0), OPERATION(PUT, "late")), CS_OK);
    fill(OWNED("k", "late"), 9, MIB);
    assert_int_equal(outcome(nodes_put(nodes, 0, "late", "")), CS_UPDATED);
    assert_int_equal(outcome(ticket), CS_NOT_UNDOABLE);
}

static void a_retry_gets_its_first_response(void **state)
{
    (void)state;
    start_nodes(1);
    struct request clear = undoable(OPERATION(CLEAR, "k"));
    clear.command.once = view_of_text("once");
    assert_int_equal(run(clear), CS_DELETED);
    fill(OPERATION(PUT, "k"), 9, MIB);
    assert_true(nodes_await(nodes, ask(0, clear), TIMEOUT_MS)->reply.is_replay);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_largest_accepted_deletion_can_be_undone),
        cmocka_unit_test_teardown(owned_keys_count_once_and_at_their_current_size, stop),
        cmocka_unit_test_teardown(the_largest_branch_of_a_transaction_counts, stop),
        cmocka_unit_test_teardown(a_large_range_takes_many_turns_and_other_writes_pass,
                                  stop),
        cmocka_unit_test_teardown(a_node_that_lags_catches_up_before_it_measures, stop),
        cmocka_unit_test_teardown(
            a_blocking_deletion_is_measured_again_when_its_turn_comes, stop),
        cmocka_unit_test_teardown(a_retry_gets_its_first_response, stop),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
