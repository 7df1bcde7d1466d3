/* TTLs on slow and full disks: renewed keys stay, and all others expire (T5). */
#include "replica/internal.h"
#include "unit/support/nodes.h"
#include "wire/branches.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { SYNC_MS = 2000, LEASE = 7, TIMEOUT_MS = 30000 };

static struct nodes *nodes;
static uint32_t leader;
static uint64_t sync_ms; // all disks complete a sync this often; 0: at once

static void hold_disks(bool is_held)
{
    for (uint32_t seat = 0; seat < nodes->count; seat++) {
        nodes->node[seat].is_disk_held = is_held;
    }
}

static void run(uint64_t ms)
{
    for (uint64_t i = 0; i < ms; i++) {
        hold_disks(sync_ms > 0 && nodes->now_ms % sync_ms != 0);
        nodes_run(nodes, 1);
    }
}

static void start(uint32_t count)
{
    nodes = nodes_new(count);
    leader = nodes_run_until_led(nodes);
    sync_ms = 0;
    run(300);
}

static uint64_t submit(uint32_t seat, struct command command)
{
    const struct request request = {.ticket = ++nodes->last_ticket,
                                    .timeout_ms = TIMEOUT_MS,
                                    .command = command};
    nodes_request(nodes, seat, &request);
    return request.ticket;
}

static enum cs_status await(uint64_t ticket)
{
    for (uint64_t i = 0; i <= TIMEOUT_MS && nodes_answer_to(nodes, ticket) == NULL; i++) {
        run(1);
    }
    return nodes_status_of(nodes, ticket);
}

static struct command on_key(uint32_t number, const char *key, uint64_t ttl_ms)
{
    return (struct command){
        .op = {.number = number, .key = view_of_text(key), .ttl_ms = ttl_ms}};
}

static struct command txn_of(const struct operation *operation)
{
    static struct cs_buffer packed;
    static const struct branch_size SIZE = {.operation_count = 1};
    packed.bytes = 0;
    branches_pack(&packed, &(struct branches){.count = 1,
                                              .sizes = &SIZE,
                                              .operations = operation,
                                              .total = SIZE});
    return (struct command){.op.number = OP_TXN, .branches = view_of_buffer(&packed)};
}

static bool has_key(const char *key)
{
    struct kv_item item;
    return kv_get(replica_state(nodes->node[leader].replica), view_of_text(key), &item) ==
           CS_OK;
}

static void fill_window(void)
{
    while (replica_view(nodes->node[leader].replica)->can_propose) {
        (void)submit(leader, on_key(OP_PUT, "load", 0));
        nodes_flush(nodes, leader);
    }
}

/* The client pauses for two thirds of the TTL after each response. */
static void every_kind_of_renewal_outlasts_syncs_longer_than_its_ttl(void **state)
{
    (void)state;
    enum { TTL_MS = 800 };
    const struct command touch = on_key(OP_TOUCH, "lock", 0);
    const struct command put = on_key(OP_PUT, "lock", TTL_MS);
    const struct command grant = {
        .op = {.number = OP_LEASE_GRANT, .lease = LEASE, .amount = TTL_MS}};
    const struct command renew = {.op = {.number = OP_LEASE_RENEW, .lease = LEASE}};
    const struct command kinds[][2] = {{put, touch},
                                       {put, put},
                                       {put, txn_of(&touch.op)},
                                       {grant, renew}};
    // Of three nodes each leader hands over, because these disks report fast syncs.
    for (size_t turn = 0; turn < 2 * (sizeof kinds / sizeof kinds[0]); turn++) {
        size_t kind = turn / 2;
        start(turn % 2 == 0 ? 1 : 3);
        uint32_t follower = (leader + 1) % nodes->count;
        sync_ms = SYNC_MS;
        assert_int_equal(await(submit(follower, kinds[kind][0])), CS_CREATED);
        for (int i = 0; i < 4; i++) {
            run(TTL_MS * 2 / 3);
            assert_true(kind == 3 || has_key("lock"));
            enum cs_status status = await(submit(follower, kinds[kind][1]));
            assert_true(status == CS_OK || status == CS_UPDATED);
        }
        nodes_free(&nodes);
    }
}

static void a_last_moment_renewal_outlasts_a_full_window(void **state)
{
    (void)state;
    enum { TTL_MS = 4000 };
    for (uint32_t via = 0; via < 2; via++) {
        start(3);
        assert_int_equal(await(submit(leader, on_key(OP_PUT, "lock", TTL_MS))),
                         CS_CREATED);
        run(TTL_MS - 20);
        hold_disks(true);
        fill_window();
        uint64_t ticket = submit((leader + via) % 3, on_key(OP_TOUCH, "lock", 0));
        nodes_run(nodes, 900);
        assert_int_equal(await(ticket), CS_OK);
        nodes_free(&nodes);
    }
}

/* The contender's writes name the key and a TTL, like renewals. */
static void
an_abandoned_key_expires_beside_renewals_contenders_and_a_full_window(void **state)
{
    (void)state;
    enum { TTL_MS = 4000, ROUNDS_MAX = 8 };
    struct command contender = on_key(OP_PUT, "dead", TTL_MS);
    contender.condition = COMMAND_IF_ABSENT;
    start(1);
    assert_int_equal(await(submit(leader, contender)), CS_CREATED);
    assert_int_equal(await(submit(leader, on_key(OP_PUT, "lock", TTL_MS))), CS_CREATED);
    sync_ms = SYNC_MS;
    enum cs_status status = CS_PRECONDITION;
    for (int round = 0; status == CS_PRECONDITION; round++) {
        assert_true(round < ROUNDS_MAX);
        run(2);
        fill_window();
        uint64_t renewal = submit(leader, on_key(OP_TOUCH, "lock", 0));
        status = await(submit(leader, contender));
        assert_int_equal(await(renewal), CS_OK);
    }
    assert_int_equal(status, CS_CREATED);
    nodes_free(&nodes);
}

static void a_full_disk_takes_a_rewrite_that_only_renews(void **state)
{
    (void)state;
    start(1);
    struct command larger = on_key(OP_PUT, "lock", 4000);
    larger.op.value = view_of_text("a value that needs more space");
    assert_int_equal(await(submit(leader, on_key(OP_PUT, "lock", 4000))), CS_CREATED);
    replica_on_space(nodes->node[leader].replica, "the disk is full");
    assert_int_equal(await(submit(leader, on_key(OP_PUT, "lock", 4000))), CS_UPDATED);
    assert_int_equal(await(submit(leader, on_key(OP_PUT, "new", 4000))), CS_DISK_FULL);
    assert_int_equal(await(submit(leader, larger)), CS_DISK_FULL);
    nodes_free(&nodes);
}

static void time_stands_while_the_log_is_reserved_for_deletes(void **state)
{
    (void)state;
    enum { TTL_MS = 2000 };
    start(1);
    struct replica *replica = nodes->node[leader].replica;
    assert_int_equal(await(submit(leader, on_key(OP_PUT, "lock", TTL_MS))), CS_CREATED);
    assert_int_equal(await(submit(leader, on_key(OP_PUT, "old", 0))), CS_CREATED);
    replica->space.budget.is_stuck = true;
    assert_int_equal(await(submit(leader, on_key(OP_TOUCH, "lock", 0))), CS_DISK_FULL);
    run((uint64_t)3 * TTL_MS);
    assert_int_equal(await(submit(leader, on_key(OP_DELETE, "old", 0))), CS_DELETED);
    replica->space.budget.is_stuck = false;
    run(TTL_MS - 100);
    assert_true(has_key("lock"));
    run(300);
    assert_false(has_key("lock"));
    nodes_free(&nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_kind_of_renewal_outlasts_syncs_longer_than_its_ttl),
        cmocka_unit_test(a_last_moment_renewal_outlasts_a_full_window),
        cmocka_unit_test(
            an_abandoned_key_expires_beside_renewals_contenders_and_a_full_window),
        cmocka_unit_test(a_full_disk_takes_a_rewrite_that_only_renews),
        cmocka_unit_test(time_stands_while_the_log_is_reserved_for_deletes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
