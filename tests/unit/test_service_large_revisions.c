// Watchers and revisions that are larger than the history (V7).
#include "base/limits/memory.h"
#include "engine/kv/state.h"
#include "engine/replica/internal.h"
#include "engine/service/state.h"
#include "protocol/wire/client_response.h"
#include "unit/support/cases_rig.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum {
    MIB = 1024 * 1024,
    CAP_BYTES = MIB,
    KEYS = 3000,
    VALUE_BYTES = 7000,
    STALL_MS = 20 * 1000,
};

static uint8_t value[VALUE_BYTES];
static struct nodes *nodes;
static struct kv *kv;

static struct client {
    uint32_t credit; // messages that it will read
    uint64_t split_ticket;
    uint32_t changes;
    uint32_t previous_items;
    uint32_t resyncs;
} client;

static bool take_event(void *context, uint32_t seat, const struct response *response)
{
    (void)context;
    (void)seat;
    if (client.credit == 0) {
        return false;
    }
    client.credit--;
    assert_true(client.split_ticket == 0 || client.split_ticket == response->id);
    client.split_ticket = response->has_more ? response->id : 0;
    client.resyncs +=
        response->event == WATCH_EVENT_SKIPPED || response->event == WATCH_EVENT_RESET;
    struct cs_view rest = response->result.value;
    for (struct response_item item, old; response_item_take(&rest, &item);
         client.changes++) {
        if (response_item_take(&item.previous, &old)) {
            assert_memory_equal(old.value.data, value, old.value.bytes);
            client.previous_items++;
        }
    }
    return true;
}

static bool can_read(void *context, uint64_t number)
{
    (void)context;
    (void)number;
    return client.credit > 0;
}

static int start(void **state)
{
    (void)state;
    struct operation put = OPERATION(PUT, "k");
    put.value = view_of(memset(value, 'v', VALUE_BYTES), VALUE_BYTES);
    nodes = nodes_new(1);
    nodes->tell = take_event;
    (void)nodes_run_until_led(nodes);
    nodes_run(nodes, 300);
    nodes->node[0].service->responder.callbacks.can_send = can_read;
    kv = nodes->node[0].replica->kv;
    assert_int_equal(cases_rig_fill(kv, put, KEYS), CS_OK);
    kv_keep_history(kv, (struct history_limits){.bytes_max = CAP_BYTES});
    client = (struct client){.credit = UINT32_MAX};
    return 0;
}

static int stop(void **state)
{
    (void)state;
    memory_set_budget(0);
    nodes_free(&nodes);
    return 0;
}

static uint64_t ask(struct request request)
{
    request.ticket = ++nodes->last_ticket;
    request.timeout_ms = 1000;
    nodes_request(nodes, 0, &request);
    nodes_run(nodes, 20);
    return request.ticket;
}

static uint64_t watch(const char *prefix, bool is_etcd)
{
    return ask(
        (struct request){.command.op = {.number = OP_WATCH,
                                        .key = view_of_text(prefix),
                                        .flags = is_etcd ? OPERATION_PREV_ITEM : 0},
                         .is_etcd = is_etcd});
}

static void delete_all(void)
{
    (void)ask((struct request){.command.op = OPERATION(CLEAR, "k")});
    assert_int_equal(kv_item_count(kv), 0);
}

static bool is_lost(uint64_t ticket)
{
    return nodes_answer_to(nodes, ticket) != nullptr;
}

static void
watchers_that_read_get_a_revision_above_the_cap_one_after_the_other(void **state)
{
    (void)state;
    struct operation put = OPERATION(PUT, "k");
    put.value = view_of(value, VALUE_BYTES);
    const uint64_t tickets[] = {watch("k", true), watch("", true)};
    client.credit = 0;
    delete_all();
    assert_in_range(history_bytes(kv_history(kv)), KEYS * VALUE_BYTES, 22 * MIB);
    for (uint32_t i = 0; i < 12;
         i++) { // far longer than a stall, and beside other writes
        assert_int_equal(cases_rig_fill(kv, put, 20), CS_OK);
        client.credit = 1;
        nodes_run(nodes, STALL_MS / 4);
    }
    client.credit = UINT32_MAX;
    nodes_run(nodes, 200);
    assert_false(is_lost(tickets[0]) || is_lost(tickets[1]));
    assert_int_equal(client.changes, 2 * (KEYS + 12 * 20));
    assert_int_equal(client.previous_items, 2 * (KEYS + 11 * 20));
    assert_in_range(history_bytes(kv_history(kv)), 0, CAP_BYTES + MIB / 2);
}

static void a_watcher_that_stalls_is_given_up(void **state)
{
    (void)state;
    const uint64_t ticket = watch("k", true);
    client.credit = 1;
    delete_all();
    nodes_run(nodes, STALL_MS + 1000);
    assert_in_range(history_bytes(kv_history(kv)), 0, CAP_BYTES + MIB / 2);
    client.credit = UINT32_MAX;
    nodes_run(nodes, 20);
    assert_true(is_lost(ticket));
}

static void the_hold_stays_within_the_memory_budget(void **state)
{
    (void)state;
    (void)watch("k", true);
    client.credit = 0;
    memory_set_budget(MEMORY_FIXED_BYTES + MEMORY_CLIENTS_MIN_BYTES + 10 * MIB);
    assert_int_equal(APPLY(kv, OPERATION(CLEAR, "k")), CS_OK);
    assert_in_range(history_bytes(kv_history(kv)), 0, 11 * MIB);
}

/* Its changes are more than the history holds, and their links more than the chains hold. */
static void a_native_watcher_is_not_resynchronized_by_many_deletions(void **state)
{
    (void)state;
    enum { COUNT = 70000 };
    assert_int_equal(cases_rig_fill(kv, OPERATION(PUT, "k"), COUNT), CS_OK);
    (void)watch("k", false);
    (void)watch("", false);
    delete_all();
    nodes_run(nodes, 100);
    assert_int_equal(client.resyncs, 0);
    assert_int_equal(client.changes, 2 * COUNT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            watchers_that_read_get_a_revision_above_the_cap_one_after_the_other, start,
            stop),
        cmocka_unit_test_setup_teardown(a_watcher_that_stalls_is_given_up, start, stop),
        cmocka_unit_test_setup_teardown(the_hold_stays_within_the_memory_budget, start,
                                        stop),
        cmocka_unit_test_setup_teardown(
            a_native_watcher_is_not_resynchronized_by_many_deletions, start, stop),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
