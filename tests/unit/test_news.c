/*
 * Chains of positions in memory of a fixed size, and clients of many keys that were
 * away for a moment or walk through all of them.
 */
#include "base/limits.h"
#include "engine/kv/state.h"
#include "engine/replica/internal.h"
#include "engine/service/state.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static void a_chain_is_read_from_any_link_that_is_not_overwritten(void **state)
{
    (void)state;
    struct chains chains = {0};
    chains_reserve(&chains, 1);
    uint64_t first = chains_add(&chains, 0, 7);
    uint64_t other = chains_add(&chains, 0, 8);
    uint64_t second = chains_add(&chains, first, 9);
    assert_int_equal(chains_get(&chains, first).position, 7);
    assert_int_equal(chains_get(&chains, first).next, second);
    assert_int_equal(chains_get(&chains, other).next, 0);
    assert_false(chains_has(&chains, 0));
    uint64_t last = 0;
    while (chains_has(&chains, first)) {
        last = chains_add(&chains, 0, 10);
    }
    assert_int_equal(last - first, CHAIN_LINKS);
    chains_reserve(&chains, CHAIN_LINKS); // it grows, and keeps its links
    assert_false(chains_has(&chains, first));
    assert_int_equal(chains_get(&chains, second).position, 9);
    assert_int_equal(chains_get(&chains, last).position, 10);
    (void)chains_add(&chains, first, 11); // `last` has taken the place of `first`
    assert_int_equal(chains_get(&chains, last).next, 0);
    assert_int_equal(chains_get(&chains, second).position, 9);
    chains_fini(&chains);
}

/* ---- with a node ------------------------------------------------------------------- */

enum { KEYS = 20000, PATIENCE_MS = 1000 };

static uint32_t events[WATCH_EVENT_OTHER];

static bool count_event(void *context, uint32_t seat, const struct response *reply)
{
    (void)context;
    (void)seat;
    events[reply->event]++;
    return true;
}

/* Returns how long it takes until the client knows all. */
static uint64_t watch(struct nodes *nodes, uint64_t since)
{
    const struct request request = {.ticket = ++nodes->last_ticket,
                                    .command = {.op.number = OP_WATCH},
                                    .timeout_ms = PATIENCE_MS,
                                    .watching = {.has_since = true, .since = since}};
    memset(events, 0, sizeof events);
    nodes_request(nodes, 0, &request);
    uint64_t began_ms = nodes->now_ms;
    while (events[WATCH_EVENT_SYNC] == 0 && nodes->now_ms < began_ms + PATIENCE_MS) {
        nodes_run(nodes, 1);
    }
    assert_int_equal(events[WATCH_EVENT_SYNC], 1);
    return nodes->now_ms - began_ms;
}

static struct nodes *make_node_with_keys(void)
{
    struct nodes *nodes = nodes_new(1);
    char key[16];
    nodes->tell = count_event;
    (void)nodes_run_until_led(nodes);
    for (int i = 0; i < KEYS; i++) {
        (void)snprintf(key, sizeof key, "%d", i);
        const struct command put = {.op.number = OP_PUT, .op.key = view_of_text(key)};
        struct response response;
        kv_apply(nodes->node[0].replica->kv, &put, 0, &response);
    }
    (void)watch(nodes, 0);
    return nodes;
}

static void among_many_keys_a_short_break_goes_unnoticed(void **state)
{
    (void)state;
    struct nodes *nodes = make_node_with_keys();
    (void)nodes_await(nodes, nodes_put(nodes, 0, "1", ""), 100);
    (void)nodes_await(nodes, nodes_put(nodes, 0, "1", ""), 100);
    (void)watch(nodes, KEYS);
    assert_int_equal(events[WATCH_EVENT_SKIPPED], 0);
    assert_int_equal(events[WATCH_EVENT_CHANGES], 2);
    struct kv *kv = nodes->node[0].replica->kv;
    history_forget(&kv->history, kv_revision(kv));
    (void)watch(nodes, KEYS); // the break was too long
    assert_int_equal(events[WATCH_EVENT_SKIPPED], 1);
    nodes_free(&nodes);
}

static void walks_take_their_time_while_clients_wait(void **state)
{
    (void)state;
    struct nodes *nodes = make_node_with_keys();
    uint64_t alone_ms = watch(nodes, 0);
    const struct request get = {
        .ticket = ++nodes->last_ticket,
        .command = {.op.number = OP_GET, .op.key = view_of_text("missing")},
        .timeout_ms = PATIENCE_MS,
        .wait_ms = PATIENCE_MS};
    nodes_request(nodes, 0, &get);
    assert_true(watch(nodes, 0) >= 2 * alone_ms);
    nodes_free(&nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_chain_is_read_from_any_link_that_is_not_overwritten),
        cmocka_unit_test(among_many_keys_a_short_break_goes_unnoticed),
        cmocka_unit_test(walks_take_their_time_while_clients_wait),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
