/* Heavy transactions are submitted a few at a time, and wait for a congested front (Q5, Q6). */
#include "kv/pace.h"
#include "replica/internal.h"
#include "service/state.h"
#include "unit/support/cases_rig.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NODES = 3, KEYS = 50000, TXNS = 60, FEW = 12, HEAVY = 1, OTHER = 2 };

static struct nodes *nodes;
static uint32_t leader;

static int start(void **state)
{
    (void)state;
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
    struct cs_buffer bytes = {0};
    branches_pack(&bytes, &(struct branches){.count = 1,
                                             .sizes = &size,
                                             .conditions = &condition,
                                             .operations = &put});
    for (uint32_t i = 0; i < count; i++) {
        nodes_request(nodes, seat,
                      &(struct request){.ticket = ++nodes->last_ticket,
                                        .timeout_ms = ETCD_TIMEOUT_MS,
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

static void txns_that_prove_cheap_need_few_slots(void **state)
{
    (void)state;
    const cs_slot before = replica_applied(nodes->node[leader].replica);
    (void)nodes_await(nodes, compare(leader, HEAVY, 2, TXNS), 5000);
    assert_in_range(replica_applied(nodes->node[leader].replica), before, before + FEW);
}

static bool is_congested(void *context, uint64_t client)
{
    (void)context;
    (void)client;
    return true;
}

static void only_small_requests_pass_a_congested_front(void **state)
{
    (void)state;
    struct service_callbacks *callbacks =
        &nodes->node[leader].service->responder.callbacks;
    (void)await_revision(compare(leader, HEAVY, 1, 1));
    callbacks->is_congested = is_congested;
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
    callbacks->is_congested = NULL;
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
        TEST(txns_that_prove_cheap_need_few_slots),
        TEST(only_small_requests_pass_a_congested_front),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
