/*
 * Waits that do not get their lock, on real replicas: the time is over, the node is cut off, or the
 * client has gone.
 */
#include "unit/support/nodes.h"

#include "engine/replica/internal.h"
#include "engine/service/state.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { GONE_DESCRIPTOR = 41 };

static struct nodes *nodes;
static uint32_t leader;
static uint32_t follower;

static int start(void **state)
{
    (void)state;
    nodes = nodes_new(3);
    leader = nodes_run_until_led(nodes);
    follower = (leader + 1) % 3;
    nodes_run(nodes, 500); // until all follow it
    (void)nodes_await(nodes, nodes_put(nodes, leader, "lock", "holder"), 1000);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    nodes_free(&nodes);
    return 0;
}

static struct request request_lock(const char *name, uint64_t wait_ms)
{
    return (struct request){.command = {.op.number = OP_PUT,
                                        .op.key = view_of_text("lock"),
                                        .op.value = view_of_text(name),
                                        .condition = COMMAND_IF_ABSENT,
                                        .op.ttl_ms = 60000},
                            .wait_ms = wait_ms};
}

/* To the follower. Returns the ticket. */
static uint64_t send(struct request request)
{
    request.ticket = ++nodes->last_ticket;
    request.timeout_ms = 5000;
    nodes_request(nodes, follower, &request);
    return request.ticket;
}

static uint64_t lock(const char *name, uint64_t wait_ms)
{
    return send(request_lock(name, wait_ms));
}

static uint64_t await_key(uint64_t wait_ms)
{
    return send(
        (struct request){.command = {.op.number = OP_GET, .op.key = view_of_text("none")},
                         .wait_ms = wait_ms});
}

static void cancel(uint64_t ticket)
{
    const struct request request = {.ticket = ticket,
                                    .command = {.op.number = OP_CANCEL}};
    nodes_request(nodes, follower, &request);
}

static enum cs_status status_within(uint64_t ticket, uint64_t ms)
{
    return nodes_await(nodes, ticket, ms)->reply.result.status;
}

static void unlock(void)
{
    assert_int_equal(status_within(nodes_delete(nodes, leader, "lock"), 1000),
                     CS_DELETED);
}

static void assert_no_fence(uint64_t ticket)
{
    const struct response *reply = &nodes_await(nodes, ticket, 1000)->reply;
    assert_int_equal(reply->result.status, CS_PRECONDITION);
    assert_int_equal(reply->result.item_revision, 1);
    assert_int_equal(reply->result.created_revision, 0);
}

static void a_refused_write_has_no_created_revision(void **state)
{
    (void)state;
    struct request request = request_lock("loser", 0);
    assert_no_fence(send(request));
    assert_no_fence(lock("loser", 50));
    request.command.once = view_of_text("K");
    assert_no_fence(send(request));
    assert_no_fence(send(request)); // a replay
    request.command.once = view_of(nullptr, 0);
    request.command.op.ttl_ms = 0; // the plain form
    assert_no_fence(send(request));
}

static bool spares_follower(void *context, const struct nodes_frame *frame)
{
    (void)context;
    return frame->from != follower && frame->to != follower;
}

static void a_wait_that_ends_on_a_cut_off_node_says_so(void **state)
{
    (void)state;
    uint64_t read = await_key(110);
    uint64_t write = lock("ann", 110);
    nodes_run(nodes, 100);
    nodes->filter = spares_follower; // the node has not noticed it when the time is over
    assert_int_equal(status_within(read, 5000), CS_NO_QUORUM);
    assert_int_equal(status_within(write, 5000), CS_NO_QUORUM);
}

static void a_cut_off_node_ends_long_waits_early(void **state)
{
    (void)state;
    uint64_t tickets[] = {await_key(60000), lock("ann", 60000), 0};
    nodes_run(nodes, 100);
    tickets[2] = lock("untried", 60000);
    nodes->filter = spares_follower;
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(status_within(tickets[i], LONG_POLLS_NO_QUORUM_MS + 3000),
                         CS_NO_QUORUM);
    }
}

static void a_wait_outlasts_a_short_cut(void **state)
{
    (void)state;
    uint64_t ticket = lock("ann", 60000);
    nodes_run(nodes, 100);
    nodes->filter = spares_follower;
    unlock();
    nodes_run(nodes, LONG_POLLS_NO_QUORUM_MS - 1000);
    nodes->filter = nullptr;
    assert_int_equal(status_within(ticket, 3000), CS_CREATED);
}

static void a_client_that_waits_again_keeps_its_place(void **state)
{
    (void)state;
    uint64_t ann = lock("ann", 500);
    nodes_run(nodes, 100);
    uint64_t bob = lock("bob", 60000);
    uint64_t carl = 0;
    for (int round = 0; round < 2; round++) { // the second wait ends untried
        assert_int_equal(status_within(ann, 1000), CS_PRECONDITION);
        carl = lock("carl", 60000);
        ann = lock("ann", 500);
    }
    unlock();
    assert_int_equal(status_within(ann, 100), CS_CREATED);
    unlock();
    assert_int_equal(status_within(bob, 100), CS_CREATED);
    assert_null(nodes_answer_to(nodes, carl));
}

static void a_client_that_has_cancelled_loses_its_place(void **state)
{
    (void)state;
    uint64_t ann = lock("ann", 60000);
    uint64_t bob = lock("bob", 60000);
    nodes_run(nodes, 100);
    cancel(ann);
    (void)lock("ann", 60000);
    unlock();
    assert_int_equal(status_within(bob, 100), CS_CREATED);
}

static bool is_gone(int descriptor)
{
    return descriptor == GONE_DESCRIPTOR;
}

static void a_client_whose_cancel_is_late_takes_no_lock(void **state)
{
    (void)state;
    struct request request = request_lock("gone", 60000);
    request.descriptor = GONE_DESCRIPTOR;
    uint64_t gone = send(request);
    uint64_t next = lock("next", 60000);
    nodes_run(nodes, 100);
    nodes->node[follower].service->responder.callbacks.has_hung_up = is_gone;
    unlock();
    assert_int_equal(status_within(next, 100), CS_CREATED);
    assert_int_equal(nodes_status_of(nodes, gone), CS_TIMED_OUT);
}

static void a_cancelled_write_is_not_sent_to_the_next_leader(void **state)
{
    (void)state;
    unlock();
    nodes_run(nodes, 100);
    nodes_kill(nodes, leader);
    uint64_t tickets[] = {lock("waits", 60000), lock("does not wait", 0)};
    nodes_flush(nodes, follower);
    cancel(tickets[0]);
    cancel(tickets[1]);
    assert_null(nodes_answer_to(nodes, tickets[0]));
    assert_int_equal(status_within(tickets[0], 5000), CS_TIMED_OUT);
    assert_int_equal(status_within(tickets[1], 5000), CS_TIMED_OUT);
}

static void a_fence_that_is_lost_meanwhile_is_told_at_the_next_change(void **state)
{
    (void)state;
    struct request request = request_lock("ann", 60000);
    request.command.fence = view_of_text("outer");
    request.command.fence_created =
        nodes_await(nodes, nodes_put(nodes, leader, "outer", ""), 1000)->reply.revision;
    uint64_t ticket = send(request);
    nodes_run(nodes, 100);
    (void)nodes_delete(nodes, leader, "outer");
    (void)nodes_put(nodes, leader, "lock", "still held");
    assert_int_equal(status_within(ticket, 100), CS_PRECONDITION);
}

static void one_turn_judges_only_some_of_many_waiting_writes(void **state)
{
    (void)state;
    enum { WRITES = 40 };
    static struct condition conditions[LIMIT_CASE_PARTS];
    const struct branch_size size = {LIMIT_CASE_PARTS, 0};
    const struct replica *replica = nodes->node[follower].replica;
    struct cs_buffer bytes = {};
    for (size_t i = 0; i < LIMIT_CASE_PARTS;
         i++) { // all hold after unlock(), but the last
        conditions[i] = (struct condition){
            .what = CONDITION_VERSION,
            .relation = i + 1 < LIMIT_CASE_PARTS ? RELATION_EQUAL : RELATION_GREATER,
            .key = view_of_text(i + 1 < LIMIT_CASE_PARTS ? "lock" : "none")};
    }
    branches_pack(
        &bytes, &(struct branches){.count = 1, .sizes = &size, .conditions = conditions});
    for (size_t i = 0; i < WRITES; i++) {
        (void)send((struct request){
            .command = {.op.number = OP_TXN, .branches = view_of_buffer(&bytes)},
            .wait_ms = 60000});
        nodes_run(nodes, 10);
    }
    buffer_fini(&bytes);
    // Not through the log, so that the test makes each turn.
    const struct command release = {.op.number = OP_DELETE,
                                    .op.key = view_of_text("lock")};
    struct response response;
    kv_apply(replica->kv, &release, 0, &response);
    const struct long_polls *polls = &nodes->node[follower].service->polls;
    uint32_t turns = 0;
    while (turns <= WRITES &&
           queues_find(&polls->queues, release.op.key, false) != nullptr) {
        assert_int_equal(long_polls_next_ms(polls), nodes->now_ms);
        nodes_flush(nodes, follower);
        turns++;
    }
    assert_in_range(turns, 2, WRITES);
}

int main(void)
{
#define ON_NODES(test) cmocka_unit_test_setup_teardown(test, start, stop)
    const struct CMUnitTest tests[] = {
        ON_NODES(a_refused_write_has_no_created_revision),
        ON_NODES(a_wait_that_ends_on_a_cut_off_node_says_so),
        ON_NODES(a_cut_off_node_ends_long_waits_early),
        ON_NODES(a_wait_outlasts_a_short_cut),
        ON_NODES(a_client_that_waits_again_keeps_its_place),
        ON_NODES(a_client_that_has_cancelled_loses_its_place),
        ON_NODES(a_client_whose_cancel_is_late_takes_no_lock),
        ON_NODES(a_cancelled_write_is_not_sent_to_the_next_leader),
        ON_NODES(a_fence_that_is_lost_meanwhile_is_told_at_the_next_change),
        ON_NODES(one_turn_judges_only_some_of_many_waiting_writes),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
