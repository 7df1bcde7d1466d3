/* TTLs on slow and full disks: renewed keys stay, and all others expire (T5, T6). */
#include "base/level.h"
#include "engine/paxos/core.h"
#include "engine/replica/internal.h"
#include "engine/service/state.h"
#include "protocol/wire/branches.h"
#include "unit/support/nodes.h"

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
    for (uint64_t i = 0; i <= TIMEOUT_MS && nodes_answer_to(nodes, ticket) == nullptr;
         i++) {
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

/* ---- one disk stores nothing (T6, H8) ---- */

static struct cs_buffer last_result; // a RENEWED frame
static bool drops_results;

static bool note_result(void *context, const struct nodes_frame *frame)
{
    (void)context;
    static struct wire_frame contents;
    if (frame->kind != WIRE_RENEWED ||
        wire_unpack(view_of_buffer(&frame->bytes), &contents) != WIRE_OK ||
        contents.renewed.boot == 0) {
        return true;
    }
    last_result.bytes = 0;
    buffer_append(&last_result, frame->bytes.data, frame->bytes.bytes);
    return !drops_results;
}

static const struct command RENEW = {.op = {.number = OP_LEASE_RENEW, .lease = LEASE}};

static void start_with_lease(uint64_t ttl_ms)
{
    const struct command grant = {
        .op = {.number = OP_LEASE_GRANT, .lease = LEASE, .amount = (int64_t)ttl_ms}};
    start(3);
    nodes->filter = note_result;
    drops_results = false;
    buffer_fini(&last_result);
    assert_int_equal(await(submit(leader, grant)), CS_CREATED);
    assert_int_equal(await(submit(leader, on_key(OP_PUT, "lock", ttl_ms))), CS_CREATED);
}

/* Returns a follower that gets no more entries, and will notice its stuck disk in two seconds. */
static uint32_t hold_follower(void)
{
    enum { RING_ENTRIES = 64 };
    uint32_t stuck = (leader + 1) % 3;
    nodes->node[stuck].is_disk_held = true;
    for (int i = 0; i < RING_ENTRIES + 8; i++) {
        (void)nodes_await(nodes, submit(leader, on_key(OP_PUT, "other", 0)), 100);
    }
    assert_true(replica_applied(nodes->node[stuck].replica) <
                replica_applied(nodes->node[leader].replica));
    return stuck;
}

static uint32_t start_with_stuck_follower(void)
{
    start_with_lease(TIMEOUT_MS);
    return hold_follower();
}

static void a_node_whose_disk_stores_nothing_renews_until_it_lets_go(void **state)
{
    (void)state;
    enum { TTL_MS = 3000, PROMPT_MS = 200, NOTICED_MS = 3500 };
    const struct command touch = on_key(OP_TOUCH, "lock", 0);
    start_with_lease(TTL_MS);
    assert_int_equal(await(submit((leader + 1) % 3, RENEW)), CS_OK);
    assert_int_equal(last_result.bytes, 0); // a healthy follower applies it itself
    uint32_t stuck = hold_follower();
    const struct key_result *result =
        &nodes_await(nodes, submit(stuck, RENEW), PROMPT_MS)->reply.result;
    assert_true(result->status == CS_OK && result->ttl_ms == TTL_MS);
    result = &nodes_await(nodes, submit(stuck, touch), PROMPT_MS)->reply.result;
    assert_true(result->status == CS_OK && view_is_text(result->value, "3000"));

    enum cs_status renewed = CS_OK;
    enum cs_status touched = CS_OK;
    for (uint64_t end_ms = nodes->now_ms + NOTICED_MS + TTL_MS; nodes->now_ms < end_ms;) {
        nodes_run(nodes, TTL_MS / 10);
        renewed =
            nodes_await(nodes, submit(stuck, RENEW), PROMPT_MS)->reply.result.status;
        touched =
            nodes_await(nodes, submit(stuck, touch), PROMPT_MS)->reply.result.status;
    }
    assert_true(renewed == CS_NO_LEADER && touched == CS_NO_LEADER);
    assert_false(has_key("lock"));
    assert_int_equal(await(submit(leader, RENEW)), CS_NO_LEASE);
    nodes_free(&nodes);
}

static void only_a_decided_and_successful_renewal_is_acknowledged(void **state)
{
    (void)state;
    uint32_t stuck = start_with_stuck_follower();
    uint64_t missing = submit(stuck, on_key(OP_TOUCH, "missing", 0));
    uint64_t put = submit(stuck, on_key(OP_PUT, "lock", TIMEOUT_MS));
    uint64_t deletion = submit(stuck, on_key(OP_DELETE, "other", 0));
    nodes_run(nodes, 100);
    last_result.bytes = 0;
    nodes->node[leader].is_disk_held = true;
    uint64_t ticket = submit(stuck, RENEW);
    nodes_run(nodes, 300);
    assert_int_equal(last_result.bytes, 0);
    nodes->node[leader].is_disk_held = false;
    assert_int_equal(nodes_await(nodes, ticket, 100)->reply.result.status, CS_OK);
    nodes_deliver(nodes, stuck, view_of_buffer(&last_result)); // a duplicate
    const struct command touch = on_key(OP_TOUCH, "lock", 0);
    const struct response *txn =
        &nodes_await(nodes, submit(stuck, txn_of(&touch.op)), 100)->reply;
    assert_true(txn->result.status == CS_OK && txn->results.bytes > 0 &&
                txn->branch.bytes > 0);
    assert_null(nodes_answer_to(nodes, put));
    assert_null(nodes_answer_to(nodes, deletion));
    assert_null(nodes_answer_to(nodes, missing));
    nodes->node[stuck].is_disk_held = false;
    assert_int_equal(await(missing), CS_NOT_FOUND);
    nodes_free(&nodes);
}

static void a_result_for_another_run_is_ignored(void **state)
{
    (void)state;
    static struct wire_frame frame;
    struct cs_buffer other = {};
    uint32_t stuck = start_with_stuck_follower();
    drops_results = true;
    uint64_t ticket = submit(stuck, RENEW);
    nodes_run(nodes, 100);
    assert_int_equal(wire_unpack(view_of_buffer(&last_result), &frame), WIRE_OK);
    frame.renewed.boot++;
    wire_pack_renewed(&other, &frame.renewed);
    nodes_deliver(nodes, stuck, view_of_buffer(&other));
    assert_null(nodes_answer_to(nodes, ticket));
    nodes_deliver(nodes, stuck, view_of_buffer(&last_result));
    assert_int_equal(nodes_status_of(nodes, ticket), CS_OK);
    buffer_fini(&other);
    nodes_free(&nodes);
}

static void etcds_clients_see_no_revision_that_their_node_lacks(void **state)
{
    (void)state;
    start_with_lease(TIMEOUT_MS);
    uint32_t stuck = (leader + 1) % 3;
    struct request request = {.ticket = ++nodes->last_ticket,
                              .timeout_ms = TIMEOUT_MS,
                              .command = RENEW,
                              .is_etcd = true};
    nodes->node[stuck].service->settings.etcd_url = "http://a:1";
    nodes_request(nodes, stuck, &request);
    assert_int_equal(await(request.ticket), CS_OK);
    (void)hold_follower();
    request.ticket = ++nodes->last_ticket;
    nodes_request(nodes, stuck, &request);
    uint64_t shown = nodes_await(nodes, request.ticket, 100)->reply.revision;
    assert_int_equal(shown, kv_revision(nodes->node[stuck].replica->kv));
    assert_true(shown < kv_revision(nodes->node[leader].replica->kv));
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
        cmocka_unit_test(a_node_whose_disk_stores_nothing_renews_until_it_lets_go),
        cmocka_unit_test(only_a_decided_and_successful_renewal_is_acknowledged),
        cmocka_unit_test(a_result_for_another_run_is_ignored),
        cmocka_unit_test(etcds_clients_see_no_revision_that_their_node_lacks),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
