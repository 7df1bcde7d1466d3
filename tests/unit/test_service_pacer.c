/* Heavy transactions are submitted a few at a time, and wait for a congested front (Q5, Q6). */
#include "engine/kv/pace.h"
#include "engine/replica/internal.h"
#include "engine/service/state.h"
#include "unit/support/cases_rig.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NODES = 3, KEYS = 50000, TXNS = 60, FEW = 12, HEAVY = 1, OTHER = 2 };

static struct nodes *nodes;
static uint32_t leader;
static uint64_t timeout_ms; // of the next txns

static int start(void **state)
{
    (void)state;
    timeout_ms = ETCD_TIMEOUT_MS;
    nodes = nodes_new(NODES);
    leader = nodes_run_until_led(nodes);
    nodes_run(nodes, 500);
    for (uint32_t seat = 0; seat < NODES; seat++) {
        struct kv *kv = nodes->node[seat].replica->kv;
        kv_mark_after(kv, UINT32_MAX);
        assert_int_equal(cases_rig_fill(kv, OPERATION(PUT, "k"), KEYS), CS_OK);
    }
    return 0;
}

static int stop(void **state)
{
    (void)state;
    nodes_free(&nodes);
    return 0;
}

/* Sends txns that compare the version of all keys, which is 1. Returns the last ticket. */
static uint64_t compare(uint32_t seat, uint32_t source, uint64_t version, uint32_t count)
{
    const struct branch_size size = {.condition_count = 1, .operation_count = 1};
    const struct operation put = OPERATION(PUT, "a");
    const struct condition condition = {.what = CONDITION_VERSION,
                                        .relation = RELATION_EQUAL,
                                        .key = view_of_text("k"),
                                        .end = view_of_text("l"),
                                        .number = version};
    struct cs_buffer bytes = {};
    branches_pack(&bytes, &(struct branches){.count = 1,
                                             .sizes = &size,
                                             .conditions = &condition,
                                             .operations = &put});
    for (uint32_t i = 0; i < count; i++) {
        nodes_request(nodes, seat,
                      &(struct request){.ticket = ++nodes->last_ticket,
                                        .timeout_ms = timeout_ms,
                                        .is_etcd = true,
                                        .caller.source = source,
                                        .command = {.op.number = OP_TXN,
                                                    .branches = view_of_buffer(&bytes)}});
    }
    buffer_fini(&bytes);
    return nodes->last_ticket;
}

static uint64_t await_revision(uint64_t ticket)
{
    const struct response *response = &nodes_await(nodes, ticket, 5000)->reply;
    assert_int_equal(status_applied(response->result.status), CS_APPLIED_YES);
    return response->revision;
}

static void other_writes_pass_on_the_leader_and_on_a_follower(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 2; i++) {
        const uint32_t seat = (leader + i) % NODES;
        const uint64_t before = await_revision(nodes_put(nodes, seat, "b", ""));
        const uint64_t last = compare(seat, HEAVY, 1, TXNS);
        nodes_flush(nodes, seat);
        const uint64_t other = compare(seat, OTHER, 1, 1);
        assert_in_range(await_revision(nodes_put(nodes, seat, "b", "")), before,
                        before + FEW);
        assert_in_range(await_revision(other), before, before + FEW);
        assert_int_equal(await_revision(last), before + TXNS + 2);
    }
}

static void a_distant_quorum_gets_larger_batches(void **state)
{
    (void)state;
    struct replica *replica = nodes->node[leader].replica;
    (void)await_revision(compare(leader, HEAVY, 1, 1));
    replica->stats.peers[(leader + 1) % NODES].least_us = 150000;
    (void)compare(leader, HEAVY, 1, TXNS);
    nodes_flush(nodes, leader);
    assert_in_range(replica_count_pending(replica), TXNS / 3, TXNS - 1);
}

static void txns_without_an_outcome_do_not_block_later_ones(void **state)
{
    (void)state;
    (void)await_revision(compare(leader, HEAVY, 1, 1));
    (void)compare(leader, HEAVY, 1, TXNS);
    nodes_flush(nodes, leader);
    responder_finish_all(&nodes->node[leader].service->responder);
    (void)await_revision(compare(leader, OTHER, 1, 1));
}

static uint32_t count_answers(uint64_t last, enum cs_status status)
{
    uint32_t count = 0;
    for (uint64_t ticket = last; ticket > last - TXNS; ticket--) {
        count += nodes_await(nodes, ticket, 5000)->reply.result.status == status;
    }
    return count;
}

/* The txns up to `last` were either applied and say so, or neither. */
static void expect_most_dropped(uint64_t last, uint64_t before)
{
    const uint32_t applied_count = count_answers(last, CS_OK);
    assert_in_range(applied_count, 1, FEW);
    assert_int_equal(count_answers(last, CS_TIMED_OUT), TXNS - applied_count);
    assert_int_equal(await_revision(compare(leader, HEAVY, 1, 1)),
                     before + applied_count + 1);
}

static void a_cancel_drops_the_txns_that_wait_for_their_turn(void **state)
{
    (void)state;
    const uint64_t before = await_revision(compare(leader, HEAVY, 1, 1));
    const uint64_t last = compare(leader, HEAVY, 1, TXNS);
    for (uint64_t ticket = last; ticket > last - TXNS; ticket--) {
        nodes_request(
            nodes, leader,
            &(struct request){.ticket = ticket, .command.op.number = OP_CANCEL});
    }
    expect_most_dropped(last, before);
}

static bool always(void *context, uint64_t client)
{
    (void)context;
    (void)client;
    return true;
}

static void a_lost_connection_drops_them_without_a_cancel(void **state)
{
    (void)state;
    const uint64_t before = await_revision(compare(leader, HEAVY, 1, 1));
    nodes->node[leader].service->responder.callbacks.has_left = always;
    expect_most_dropped(compare(leader, HEAVY, 1, TXNS), before);
}

static void hold_disks(bool is_held)
{
    for (uint32_t seat = 0; seat < NODES; seat++) {
        nodes->node[seat].is_disk_held = is_held;
    }
}

/* Each txn has more time than the one before, so any could take the place of one that times out. */
static uint64_t time_out(uint32_t seat)
{
    uint64_t last = 0;
    for (timeout_ms = 2; timeout_ms < 2 + TXNS; timeout_ms++) {
        last = compare(seat, HEAVY, 1, 1);
    }
    timeout_ms = ETCD_TIMEOUT_MS;
    assert_in_range(count_answers(last, CS_UNKNOWN), 1, FEW);
    return compare(seat, OTHER, 1, 1);
}

static void expect_soon(uint64_t ticket, uint64_t ms)
{
    assert_int_equal(nodes_await(nodes, ticket, ms)->reply.result.status, CS_OK);
}

static void txns_that_time_out_count_exactly_until_they_are_applied(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 2; i++) {
        const uint32_t seat = (leader + i) % NODES;
        (void)await_revision(compare(seat, HEAVY, 1, 1));
        hold_disks(true);
        const uint64_t other = time_out(seat);
        hold_disks(false);
        expect_soon(other, 50);
    }
}

static bool lose_forwards(void *context, const struct nodes_frame *frame)
{
    (void)context;
    return frame->kind != WIRE_FORWARD;
}

static uint64_t lose_and_time_out(uint32_t follower)
{
    (void)await_revision(compare(follower, HEAVY, 1, 1));
    nodes->filter = lose_forwards;
    const uint64_t other = time_out(follower);
    nodes->filter = nullptr;
    return other;
}

static void lost_txns_count_until_a_later_write_is_applied(void **state)
{
    (void)state;
    const uint32_t follower = (leader + 1) % NODES;
    const uint64_t other = lose_and_time_out(follower);
    (void)nodes_put(nodes, follower, "b", "");
    expect_soon(other, 50);
}

static void lost_txns_count_until_their_leader_is_gone(void **state)
{
    (void)state;
    const uint64_t other = lose_and_time_out((leader + 1) % NODES);
    nodes_kill(nodes, leader);
    (void)nodes_run_until_led(nodes);
    expect_soon(other, 200);
}

static void lost_txns_count_no_longer_than_those_of_a_patient_client(void **state)
{
    (void)state;
    expect_soon(lose_and_time_out((leader + 1) % NODES), CLIENT_TIMEOUT_DEFAULT_MS);
}

static void txns_that_prove_cheap_need_few_slots(void **state)
{
    (void)state;
    const cs_slot before = replica_applied(nodes->node[leader].replica);
    (void)nodes_await(nodes, compare(leader, HEAVY, 2, TXNS), 5000);
    assert_in_range(replica_applied(nodes->node[leader].replica), before, before + FEW);
}

static void only_small_requests_pass_a_congested_front(void **state)
{
    (void)state;
    struct service_callbacks *callbacks =
        &nodes->node[leader].service->responder.callbacks;
    (void)await_revision(compare(leader, HEAVY, 1, 1));
    static char large[32 * 1024];
    memset(large, 'x', sizeof large - 1);
    (void)await_revision(nodes_put(nodes, leader, "large", large));
    callbacks->is_congested = always;
    const uint64_t get = nodes_get(nodes, leader, "large", REQUEST_LOCAL, 0);
    assert_null(nodes_answer_to(nodes, get));
    const uint64_t txn = compare(leader, HEAVY, 1, 2);
    const uint64_t list = ++nodes->last_ticket;
    nodes_request(
        nodes, leader,
        &(struct request){.ticket = list,
                          .timeout_ms = ETCD_TIMEOUT_MS,
                          .is_etcd = true,
                          .command.op = {.number = OP_LIST, .listing.limit = 1}});
    (void)await_revision(nodes_put(nodes, leader, "b", ""));
    (void)nodes_await(nodes, nodes_get(nodes, leader, "b", REQUEST_LINEARIZABLE, 0), 100);
    nodes_run(nodes, ETCD_TIMEOUT_MS + 1000);
    assert_null(nodes_answer_to(nodes, txn));
    assert_null(nodes_answer_to(nodes, list));
    callbacks->is_congested = nullptr;
    (void)await_revision(txn);
    assert_int_equal(nodes_await(nodes, list, 100)->reply.list_count, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(other_writes_pass_on_the_leader_and_on_a_follower),
        TEST(a_distant_quorum_gets_larger_batches),
        TEST(txns_without_an_outcome_do_not_block_later_ones),
        TEST(a_cancel_drops_the_txns_that_wait_for_their_turn),
        TEST(a_lost_connection_drops_them_without_a_cancel),
        TEST(txns_that_time_out_count_exactly_until_they_are_applied),
        TEST(lost_txns_count_until_a_later_write_is_applied),
        TEST(lost_txns_count_until_their_leader_is_gone),
        TEST(lost_txns_count_no_longer_than_those_of_a_patient_client),
        TEST(txns_that_prove_cheap_need_few_slots),
        TEST(only_small_requests_pass_a_congested_front),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
