/*
 * A cluster with a node of the release before commands had the form of cases: what that node cannot
 * read is not proposed, and does not stand in snapshots, until it is replaced. Such a node counts
 * its heartbeat rounds from PAXOS_ROUND_OFFERS.
 */
#include "kv/state.h"
#include "node/starting/state_file.h"
#include "paxos/core.h"
#include "replica/internal.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { SLOTS = 10, EARLIER = 2 };

static struct nodes *nodes;

static void set_release(uint64_t first_round)
{
    nodes->node[EARLIER].replica->core->election.round = first_round;
}

static int start(void **state)
{
    (void)state;
    nodes = nodes_new_saving(3, SLOTS, 0);
    for (uint32_t seat = 0; seat < nodes->count; seat++) {
        nodes->node[seat].replica->kv->level = LEVEL_PLAIN;
    }
    set_release(PAXOS_ROUND_OFFERS);
    (void)nodes_run_until_led(nodes);
    nodes_run(nodes, 500); // all have heard each other
    return 0;
}

static int stop(void **state)
{
    (void)state;
    nodes_free(&nodes);
    return 0;
}

static enum cs_status put_with_life(uint32_t seat, const char *key)
{
    const struct request request = {
        .ticket = ++nodes->last_ticket,
        .command = {.op.number = OP_PUT, .op.key = view_of_text(key), .op.ttl_ms = 60000},
        .timeout_ms = 1000};
    nodes_request(nodes, seat, &request);
    return nodes_await(nodes, request.ticket, 1000)->reply.result.status;
}

static void new_requests_need_the_last_upgrade(void **state)
{
    (void)state;
    assert_int_equal(put_with_life(0, "a"), CS_OLD_RELEASE);
    assert_int_equal(put_with_life(1, "a"), CS_OLD_RELEASE);
    uint64_t plain = nodes_put(nodes, 0, "a", "value");
    assert_int_equal(nodes_await(nodes, plain, 1000)->reply.result.status, CS_CREATED);
    set_release(PAXOS_ROUND_OF_LEVEL(LEVEL_FIRST));
    nodes_run(nodes, 500);
    assert_int_equal(put_with_life(0, "a"), CS_UPDATED);
    nodes_kill(nodes, EARLIER); // the others know it for good
    nodes_run(nodes, 3000);
    assert_int_equal(put_with_life(1, "b"), CS_CREATED);
}

/* The state in the node's last snapshot, which is newer than *slot. */
static struct kv *load_next_snapshot(uint32_t seat, cs_slot *slot)
{
    const struct replica *replica = nodes->node[seat].replica;
    for (uint32_t i = 0; replica->saving.base.slot <= *slot; i++) {
        assert_true(i < 10 * SLOTS);
        (void)nodes_await(nodes, nodes_put(nodes, seat, "a", "value"), 1000);
    }
    *slot = replica->saving.base.slot;
    const struct wal_recovery recovery = {.base = replica->saving.base,
                                          .core.config = *paxos_config_of(replica->core)};
    struct state_file file;
    struct kv *kv = state_file_load(&nodes->node[seat].keeper->files, &recovery, &file);
    assert_non_null(kv);
    return kv;
}

static void snapshots_are_for_all_members(void **state)
{
    (void)state;
    struct kv_deletion deletion;
    cs_slot slot = 0;
    (void)nodes_await(nodes, nodes_put(nodes, 0, "gone", "value"), 1000);
    (void)nodes_await(nodes, nodes_delete(nodes, 0, "gone"), 1000);
    struct kv *kv = load_next_snapshot(0, &slot);
    assert_int_equal(kv_level(kv), LEVEL_PLAIN);
    assert_false(kv_next_deletion(kv, view_of(NULL, 0), &deletion));
    kv_destroy(&kv);
    set_release(PAXOS_ROUND_OF_LEVEL(LEVEL_FIRST));
    nodes_run(nodes, 500);
    kv = load_next_snapshot(0, &slot);
    assert_int_equal(kv_level(kv), LEVEL_FIRST);
    assert_true(kv_next_deletion(kv, view_of(NULL, 0), &deletion));
    kv_destroy(&kv);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(new_requests_need_the_last_upgrade, start, stop),
        cmocka_unit_test_setup_teardown(snapshots_are_for_all_members, start, stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
