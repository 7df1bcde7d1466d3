/* A turn ends after an amount of work (Q1): slots, large removals (Q2) and reads go on later. */

#include "base/work.h"
#include "engine/kv/pace.h"
#include "engine/replica/internal.h"
#include "engine/service/state.h"
#include "protocol/wire/branches.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { KEYS = 16, TURN_WORK = 2 * WORK_OF_STEP }; // a slot has all keys, a turn one put

static struct nodes *nodes;
static struct replica *replica;
static struct service *service;

static int start(void **state)
{
    (void)state;
    nodes = nodes_new_saving(1, 1000, 0);
    replica = nodes->node[nodes_run_until_led(nodes)].replica;
    service = nodes->node[0].service;
    (void)nodes_await(nodes, nodes_put(nodes, 0, "owner", "up"), 1000);
    replica->settings.turn_work = TURN_WORK;
    return 0;
}

static int stop(void **state)
{
    (void)state;
    nodes_free(&nodes);
    return 0;
}

static uint64_t ask(struct request request)
{
    request.ticket = ++nodes->last_ticket;
    request.timeout_ms = request.timeout_ms > 0 ? request.timeout_ms : 1000;
    nodes_request(nodes, 0, &request);
    return request.ticket;
}

/* Returns the ticket of the last one. */
static uint64_t put_keys(void)
{
    for (uint32_t i = 0; i < KEYS; i++) {
        char key[8];
        (void)snprintf(key, sizeof key, "k/%02u", i);
        (void)ask((struct request){.command = {.op.number = OP_PUT,
                                               .op.key = view_of_text(key),
                                               .op.owner = view_of_text("owner")}});
    }
    return nodes->last_ticket;
}

static uint64_t list(uint64_t connection, uint32_t consistency, uint64_t timeout_ms)
{
    return ask((struct request){.command = {.op.number = OP_LIST,
                                            .op.key = view_of_text("k/"),
                                            .op.listing.limit = KEYS},
                                .connection = connection,
                                .consistency = consistency,
                                .timeout_ms = timeout_ms});
}

static void run_into_a_slot(void)
{
    uint64_t revision = kv_revision(replica->kv);
    for (int i = 0; i < 100 && kv_revision(replica->kv) == revision; i++) {
        nodes_run(nodes, 1);
    }
    assert_true(replica->backlog.is_begun);
}

/* ---- slots ---- */

static void a_slot_pauses_between_commands(void **state)
{
    (void)state;
    struct cs_digest before = kv_digest(replica->kv);
    uint64_t last = put_keys();
    run_into_a_slot();
    cs_slot length = replica->view.length;
    uint64_t later = nodes_put(nodes, 0, "later", "");
    while (nodes_answer_to(nodes, last) == nullptr) {
        uint64_t revision = kv_revision(replica->kv);
        assert_int_equal(service_next_tick_ms(service), nodes->now_ms);
        assert_int_equal(replica_digest(replica).low, before.low);
        uint64_t read = nodes_get(nodes, 0, "k/00", REQUEST_LOCAL, 0);
        assert_int_equal(nodes_status_of(nodes, read), CS_OK);
        nodes_flush(nodes, 0);
        assert_int_equal(kv_revision(replica->kv), revision + 1);
        assert_int_equal(replica->view.length, length); // the leader waits
    }
    assert_int_equal(nodes_await(nodes, later, 1000)->reply.result.status, CS_CREATED);
}

static void a_snapshot_begins_between_slots(void **state)
{
    (void)state;
    uint64_t revision = kv_revision(replica->kv);
    cs_slot applied = replica->applied;
    (void)put_keys();
    (void)put_keys();
    run_into_a_slot();
    saves_want(replica);
    nodes_run(nodes, 100);
    assert_int_equal(replica->saving.base.slot, applied + 1);
    assert_int_equal(replica->saving.base_revision, revision + KEYS);
}

static void slots_wait_although_the_core_has_dropped_them(void **state)
{
    (void)state;
    enum { SLOTS = 8 };
    static const uint8_t value[4000]; // fills a slot, and the core's memory
    cs_slot applied = replica->applied;
    replica->settings.turn_work = 1;
    for (uint32_t i = 0; i < SLOTS; i++) {
        (void)ask(
            (struct request){.command = {.op.number = OP_PUT,
                                         .op.key = view_of_text("large"),
                                         .op.value = view_of(value, sizeof value)}});
    }
    run_into_a_slot();
    uint64_t read = nodes_get(nodes, 0, "large", REQUEST_LINEARIZABLE, 0);
    struct paxos_digest chain = paxos_chain_at(replica->core, applied + SLOTS);
    nodes_flush(nodes, 0);
    assert_true(replica->applied + 1 < replica->view.base);
    assert_true(health_is_ready(replica));
    assert_int_equal(nodes_await(nodes, read, 1000)->reply.result.version, SLOTS);
    saves_want(replica);
    nodes_run(nodes, 100);
    assert_int_equal(replica->saving.base.chain.low, chain.low);
}

static void a_local_backup_has_the_acknowledged_writes_of_a_paused_slot(void **state)
{
    (void)state;
    saves_want(replica);
    nodes_run(nodes, 100);
    assert_int_equal(replica->saving.base.slot, replica->applied);
    (void)put_keys();
    run_into_a_slot();
    uint64_t revision = kv_revision(replica->kv);
    uint64_t backup = ask((struct request){.command = {.op.number = OP_SNAPSHOT},
                                           .consistency = REQUEST_LOCAL});
    const struct response *reply = &nodes_await(nodes, backup, 1000)->reply;
    assert_int_equal(reply->result.status, CS_OK);
    assert_true(reply->revision >= revision);
}

static void a_follower_counts_a_ttl_from_the_time_of_its_paused_slot(void **state)
{
    (void)state;
    enum { TTL_MS = 10000 };
    nodes = nodes_new(3);
    uint32_t leader = nodes_run_until_led(nodes);
    uint32_t follower = (leader + 1) % 3;
    nodes_run(nodes, 3000); // the last applied slot gets old
    replica = nodes->node[follower].replica;
    replica->settings.turn_work = TURN_WORK;
    for (uint32_t i = 0; i < KEYS; i++) {
        (void)ask((struct request){.command = {.op.number = OP_PUT,
                                               .op.key = view_of_text("k"),
                                               .op.ttl_ms = TTL_MS}});
    }
    run_into_a_slot();
    uint64_t read = nodes_get(nodes, follower, "k", REQUEST_LOCAL, 0);
    assert_int_equal(nodes_status_of(nodes, read), CS_OK);
    assert_int_equal(nodes_answer_to(nodes, read)->reply.result.ttl_left_ms, TTL_MS);
}

/* ---- removals ---- */

static bool note_line(void *context, uint32_t seat, const struct response *reply)
{
    (void)seat;
    uint32_t *most = context;
    *most = reply->list_count > *most ? reply->list_count : *most;
    return true;
}

static void nobody_sees_half_of_a_large_removal(void **state)
{
    (void)state;
    uint32_t most = 0; // changes in one line
    (void)nodes_await(nodes, put_keys(), 1000);
    nodes->tell = note_line;
    nodes->context = &most;
    (void)ask((struct request){
        .command = {.op.number = OP_WATCH, .op.key = view_of_text("k/")}});
    nodes_run(nodes, 100);
    (void)nodes_delete(nodes, 0, "owner");
    run_into_a_slot();
    uint32_t turns = 0;
    for (; kv_marked_count(replica->kv) > 0; turns++) {
        uint64_t page = list(0, REQUEST_LOCAL, 0);
        assert_int_equal(most, 0);
        nodes_flush(nodes, 0);
        assert_int_equal(nodes_status_of(nodes, page), CS_OK);
        assert_int_equal(nodes_answer_to(nodes, page)->reply.list_count, 0);
    }
    assert_true(turns >= 2);
    nodes_run(nodes, 100);
    assert_int_equal(most, KEYS);
}

static void reads_and_watchers_wait_while_a_txn_has_paused(void **state)
{
    (void)state;
    uint32_t most = 0;
    const struct operation clear = {.number = OP_CLEAR, .key = view_of_text("k/")};
    struct cs_buffer packed = {};
    branches_pack(&packed, &(struct branches){.count = 1,
                                              .sizes = &(struct branch_size){0, 1},
                                              .guards = &(struct guard){},
                                              .operations = &clear});
    (void)nodes_await(nodes, put_keys(), 1000);
    nodes->tell = note_line;
    nodes->context = &most;
    (void)ask((struct request){
        .command = {.op.number = OP_WATCH, .op.key = view_of_text("k/")}});
    nodes_run(nodes, 100);
    uint64_t txn = ask((struct request){
        .command = {.op.number = OP_TXN, .branches = view_of_buffer(&packed)}});
    for (uint32_t ms = 0; ms < 100 && kv_is_readable(replica->kv); ms++) {
        nodes_run(nodes, 1);
    }
    assert_false(kv_is_readable(replica->kv));
    uint64_t page = list(0, REQUEST_LOCAL, 0);
    for (; !kv_is_readable(replica->kv); nodes_flush(nodes, 0)) {
        assert_null(nodes_answer_to(nodes, page));
        assert_null(nodes_answer_to(nodes, txn));
        assert_int_equal(most, 0);
    }
    assert_int_equal(nodes_await(nodes, page, 100)->reply.list_count, 0);
    assert_int_equal(nodes_status_of(nodes, txn), CS_OK);
    nodes_run(nodes, 100);
    assert_int_equal(most, KEYS);
    buffer_fini(&packed);
}

/* ---- reads ---- */

static void lists_of_one_client_do_not_hold_up_another(void **state)
{
    (void)state;
    enum { LISTS = 40 };
    (void)nodes_await(nodes, put_keys(), 1000);
    for (uint32_t i = 0; i < 2; i++) {
        uint32_t consistency = i == 0 ? REQUEST_LOCAL : REQUEST_LINEARIZABLE;
        uint64_t last = 0;
        for (uint32_t k = 0; k < LISTS; k++) {
            last = list(1, consistency, 0);
        }
        uint64_t other = list(2, consistency, 0);
        uint64_t before = service->reads.answered_count;
        assert_int_equal(nodes_await(nodes, other, 1000)->reply.list_count, KEYS);
        assert_in_range(service->reads.answered_count - before, 1, LISTS / 4);
        before = service->reads.answered_count;
        nodes_flush(nodes, 0);
        assert_int_equal(service->reads.answered_count, before + 1);
        assert_int_equal(service_next_tick_ms(service), nodes->now_ms);
        assert_int_equal(nodes_await(nodes, last, 1000)->reply.list_count, KEYS);
    }
    nodes_run(nodes, 1);
    assert_true(service_next_tick_ms(service) > nodes->now_ms);
}

static void a_read_whose_turn_does_not_come_is_told_why(void **state)
{
    (void)state;
    (void)nodes_await(nodes, put_keys(), 1000);
    for (uint32_t k = 0; k < 40; k++) {
        (void)list(1, REQUEST_LOCAL, 2);
    }
    const struct nodes_answer *answer = nodes_await(nodes, nodes->last_ticket, 1000);
    assert_int_equal(answer->reply.result.status, CS_TIMED_OUT);
    assert_non_null(
        strstr((const char *)answer->value.data, "busy with other large reads"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_slot_pauses_between_commands),
        TEST(a_snapshot_begins_between_slots),
        TEST(slots_wait_although_the_core_has_dropped_them),
        TEST(a_local_backup_has_the_acknowledged_writes_of_a_paused_slot),
        cmocka_unit_test_teardown(
            a_follower_counts_a_ttl_from_the_time_of_its_paused_slot, stop),
        TEST(nobody_sees_half_of_a_large_removal),
        TEST(reads_and_watchers_wait_while_a_txn_has_paused),
        TEST(lists_of_one_client_do_not_hold_up_another),
        TEST(a_read_whose_turn_does_not_come_is_told_why),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
