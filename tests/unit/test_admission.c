// When a watch begins and ends, and the changes that `every` gets (K9).
#include "engine/service/watch/admission.h"

#include "engine/kv/pace.h"
#include "engine/kv/state.h"
#include "engine/replica/internal.h"
#include "engine/service/members/unavailability.h"
#include "engine/service/watch/chains.h"
#include "unit/support/cases_rig.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { TIMEOUT_MS = 2000, WATCHES_MAX = 8 };

struct heard { // by the client of one watch
    uint64_t ticket;
    bool is_slow;
    enum watch_event first;
    uint32_t events[WATCH_EVENT_OTHER];
    uint32_t items;
    uint32_t parts; // lines that a revision goes on behind
    uint64_t revision;
};

static struct nodes *nodes;
static struct heard watches[WATCHES_MAX];
static uint32_t watch_count;
static uint32_t leader;
static uint32_t follower;

static bool take_line(void *context, uint32_t seat, const struct response *reply)
{
    (void)context;
    (void)seat;
    struct heard *heard = watches;
    while (heard->ticket != reply->id) {
        heard++;
        assert_true(heard < watches + watch_count);
    }
    if (heard->is_slow) {
        return false;
    }
    assert_true(reply->result.value.bytes < LIMIT_CLIENT_ANSWER_BYTES);
    heard->first = heard->first == WATCH_EVENT_NONE ? reply->event : heard->first;
    heard->events[reply->event]++;
    heard->items += reply->list_count;
    heard->parts += reply->has_more ? 1 : 0;
    assert_true(!reply->has_more || reply->revision == heard->revision);
    heard->revision = reply->revision;
    return true;
}

static struct heard *watch(uint32_t seat, const char *prefix, struct watching watching)
{
    const struct request request = {
        .ticket = ++nodes->last_ticket,
        .command = {.op.number = OP_WATCH, .op.key = view_of_text(prefix)},
        .timeout_ms = TIMEOUT_MS,
        .watching = watching};
    struct heard *heard = &watches[watch_count++];
    *heard = (struct heard){.ticket = request.ticket, .revision = watching.since};
    nodes_request(nodes, seat, &request);
    nodes_run(nodes, 50);
    return heard;
}

static struct watching since(uint64_t revision)
{
    return (struct watching){.has_since = true, .since = revision};
}

static struct watching every_since(uint64_t revision)
{
    return (struct watching){.has_since = true, .since = revision, .is_every = true};
}

static uint64_t put(const char *key)
{
    return nodes_await(nodes, nodes_put(nodes, leader, key, "v"), 1000)->reply.revision;
}

static int start(void **state)
{
    (void)state;
    watch_count = 0;
    nodes = nodes_new(3);
    nodes->tell = take_line;
    leader = nodes_run_until_led(nodes);
    follower = (leader + 1) % 3;
    assert_int_equal(put("a"), 1);
    nodes_run(nodes, 300);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    nodes_free(&nodes);
    return 0;
}

static bool cut_off_follower(void *context, const struct nodes_frame *frame)
{
    (void)context;
    return frame->from != follower && frame->to != follower;
}

static void assert_ends(const struct heard *heard, enum cs_status status, uint64_t ms)
{
    const struct response *last = &nodes_await(nodes, heard->ticket, ms)->reply;
    assert_int_equal(last->result.status, status);
    assert_int_equal(last->revision, heard->revision); // to go on from
    assert_true(last->detail.bytes > 0);
}

/* ---- a node that is out of date ---- */

static void a_node_without_a_quorum_ends_its_watches_and_takes_none(void **state)
{
    (void)state;
    const struct heard *old = watch(follower, "", since(0));
    const struct heard *other = watch(leader, "", since(0));
    nodes->filter = cut_off_follower;
    assert_ends(old, CS_NO_QUORUM, ADMISSION_GRACE_MS + 1500);
    const struct heard *new = watch(follower, "", since(0));
    assert_ends(new, CS_NO_QUORUM, 1);
    assert_int_equal(new->first, WATCH_EVENT_NONE);
    assert_null(nodes_answer_to(nodes, other->ticket));
    nodes->filter = nullptr;
    nodes_run(nodes, 1000);
    assert_int_equal(watch(follower, "", since(1))->first, WATCH_EVENT_SYNC);
}

static void a_watch_outlasts_short_breaks_and_a_change_of_leader(void **state)
{
    (void)state;
    const struct heard *heard = watch(follower, "", since(1));
    for (int i = 0; i < 2; i++) {
        nodes->filter = cut_off_follower;
        nodes_run(nodes, ADMISSION_GRACE_MS - 500);
        nodes->filter = nullptr;
        nodes_run(nodes, 1000);
    }
    nodes_kill(nodes, leader);
    nodes_run(nodes, OBSTACLE_STALE_MS + ADMISSION_GRACE_MS);
    assert_null(nodes_answer_to(nodes, heard->ticket));
}

static bool lose_entries(void *context, const struct nodes_frame *frame)
{
    (void)context;
    return frame->to != follower || frame->bytes.bytes < 2000;
}

/* The follower hears its leader, but does not get this write. Returns the revision. */
static uint64_t put_past_follower(void)
{
    char value[2001] = "";
    memset(value, 'v', sizeof value - 1);
    nodes->filter = lose_entries;
    return nodes_await(nodes, nodes_put(nodes, leader, "b", value), 1000)->reply.revision;
}

static void a_node_that_hears_a_quorum_but_gets_no_writes_ends_its_watches(void **state)
{
    (void)state;
    const struct heard *heard = watch(follower, "", since(1));
    (void)put_past_follower();
    assert_ends(heard, CS_NO_LEADER, OBSTACLE_STALE_MS + ADMISSION_GRACE_MS + 500);
}

/* The follower frees one key in a turn, and each millisecond with turns lasts `step_ms`. */
static const struct heard *watch_slow_deletion(uint64_t step_ms)
{
    enum { KEYS = 10000 };
    for (uint32_t seat = 0; seat < 3; seat++) {
        assert_int_equal(
            cases_rig_fill(nodes->node[seat].replica->kv, OPERATION(PUT, "k"), KEYS),
            CS_OK);
    }
    const struct heard *heard = watch(follower, "k", (struct watching){});
    struct replica *replica = nodes->node[follower].replica;
    const struct request clear = {.ticket = ++nodes->last_ticket,
                                  .command.op = OPERATION(CLEAR, "k"),
                                  .timeout_ms = TIMEOUT_MS};
    replica->settings.turn_work = 1;
    nodes_request(nodes, leader, &clear);
    nodes_run(nodes, 20);
    const uint64_t began_ms = nodes->now_ms;
    while (kv_needs_sweep(replica->kv)) {
        nodes->now_ms += step_ms - 1;
        nodes_run(nodes, 1);
    }
    assert_true(nodes->now_ms - began_ms > OBSTACLE_STALE_MS + ADMISSION_GRACE_MS);
    nodes_run(nodes, ADMISSION_GRACE_MS);
    return heard;
}

static void a_watch_waits_while_its_node_applies_a_large_deletion(void **state)
{
    (void)state;
    const struct heard *heard = watch_slow_deletion(6);
    assert_null(nodes_answer_to(nodes, heard->ticket));
}

static void a_watch_does_not_wait_for_a_deletion_without_end(void **state)
{
    (void)state;
    assert_ends(watch_slow_deletion(90), CS_STARTING, 1);
}

static void a_watch_waits_for_a_cluster_to_form_until_its_time_out(void **state)
{
    (void)state;
    nodes_free(&nodes);
    nodes = nodes_new(3);
    nodes->tell = take_line;
    nodes_kill(nodes, 2);
    const struct heard *heard = watch(0, "", since(0));
    nodes_run(nodes, TIMEOUT_MS - 100);
    assert_null(nodes_answer_to(nodes, heard->ticket));
    assert_ends(heard, CS_STARTING, 100);
    assert_int_equal(heard->first, WATCH_EVENT_NONE);
}

/* ---- a client that knows more than its node ---- */

static void a_revision_that_the_store_lacks_is_a_reset_or_an_error(void **state)
{
    (void)state;
    for (uint32_t seat = 0; seat < 3; seat++) {
        const struct heard *heard = watch(seat, "", since(2));
        assert_int_equal(heard->first, WATCH_EVENT_RESET);
        assert_int_equal(heard->items, 1);
        assert_int_equal(heard->revision, 1);
        assert_ends(watch(seat, "", every_since(2)), CS_CHANGES_LOST, 1);
    }
}

static void a_revision_that_only_this_node_lacks_is_waited_for(void **state)
{
    (void)state;
    uint64_t revision = put_past_follower();
    const struct heard *early = watch(follower, "", since(revision));
    assert_ends(early, CS_STARTING, TIMEOUT_MS);
    assert_int_equal(early->first, WATCH_EVENT_NONE);
    const struct heard *heard = watch(follower, "", every_since(revision));
    (void)put("c");
    nodes->filter = nullptr;
    nodes_run(nodes, TIMEOUT_MS);
    assert_int_equal(heard->events[WATCH_EVENT_RESET], 0);
    assert_int_equal(heard->items, 1); // nothing twice
    assert_int_equal(heard->revision, revision + 1);
}

/* ---- every change ---- */

/* Into each state, without the log: that is quicker. */
static void store(const char *key, size_t value_bytes)
{
    static const uint8_t value[LIMIT_VALUE_BYTES];
    const struct command command = {.op.number = OP_PUT,
                                    .op.key = view_of_text(key),
                                    .op.value = view_of(value, value_bytes)};
    struct response response;
    for (uint32_t seat = 0; seat < nodes->count; seat++) {
        kv_apply(nodes->node[seat].replica->kv, &command, 0, &response);
    }
}

static void assert_has_all(const struct heard *heard, uint32_t items)
{
    nodes_run(nodes, 200);
    assert_null(nodes_answer_to(nodes, heard->ticket));
    assert_int_equal(heard->items, items);
    assert_int_equal(heard->events[WATCH_EVENT_SKIPPED], 0);
    assert_int_equal(heard->revision, kv_revision(nodes->node[leader].replica->kv));
}

static void the_promised_bytes_are_kept_however_many_watch_them(void **state)
{
    (void)state;
    enum { COUNT = 8, VALUE_BYTES = 1024 * 1024 };
    for (int i = 0; i < COUNT + 1; i++) { // before the first watch
        store("b/1", VALUE_BYTES);
    }
    struct heard *slow = watch(leader, "b/", every_since(2));
    assert_has_all(slow, COUNT);
    (void)watch(leader, "", (struct watching){});
    (void)watch(leader, "b", (struct watching){});
    slow->is_slow = true;
    for (int i = 0; i < COUNT; i++) {
        store("b/1", VALUE_BYTES);
    }
    nodes_run(nodes, 50);
    slow->is_slow = false;
    assert_has_all(slow, 2 * COUNT);
    assert_ends(watch(leader, "b/", every_since(2)), CS_CHANGES_LOST, 1);
}

static void changes_from_before_the_loaded_state_are_lost(void **state)
{
    (void)state;
    nodes_free(&nodes);
    nodes = nodes_new(1);
    nodes->tell = take_line;
    nodes->node[0].replica->kv->revision = 5; // as from a snapshot
    history_forget(&nodes->node[0].replica->kv->history, 5);
    leader = nodes_run_until_led(nodes);
    nodes_run(nodes, 300);
    assert_int_equal(put("a"), 6);
    assert_has_all(watch(leader, "", every_since(5)), 1);
    assert_ends(watch(leader, "", every_since(4)), CS_CHANGES_LOST, 1);
}

static void changes_whose_links_are_overwritten_still_come(void **state)
{
    (void)state;
    enum { COUNT = CHAIN_LINKS / 4 + 1000 };
    const struct heard *heard = watch(leader, "b/1", every_since(1));
    (void)watch(leader, "b/", since(1));
    (void)watch(leader, "b", since(1));
    (void)watch(leader, "", since(1));
    for (int i = 0; i < COUNT; i++) {
        store("b/1", 0);
    }
    nodes_run(nodes, 1500);
    assert_has_all(heard, COUNT);
}

static void a_revision_is_split_only_if_no_message_can_hold_it(void **state)
{
    (void)state;
    enum { KEYS = 2500 };
    char key[LIMIT_KEY_BYTES];
    for (uint32_t parts = 0; parts < 2; parts++) {
        uint32_t count = KEYS * (parts + 1);
        for (uint32_t i = 0; i < count; i++) {
            (void)snprintf(key, sizeof key, "b/%01000u", i);
            store(key, 0);
        }
        uint64_t revision = kv_revision(nodes->node[leader].replica->kv);
        const struct request clear = {
            .ticket = ++nodes->last_ticket,
            .command = {.op.number = OP_CLEAR, .op.key = view_of_text("b/")},
            .timeout_ms = TIMEOUT_MS};
        nodes_request(nodes, leader, &clear);
        (void)nodes_await(nodes, clear.ticket, TIMEOUT_MS);
        const struct heard *heard = watch(leader, "b/", every_since(revision));
        assert_has_all(heard, count);
        assert_int_equal(heard->parts, parts);
        assert_int_equal(heard->events[WATCH_EVENT_CHANGES], parts + 1);
        const struct request cancel = {.ticket = heard->ticket,
                                       .command = {.op.number = OP_CANCEL}};
        nodes_request(nodes, leader, &cancel);
    }
}

int main(void)
{
#define ON_NODES(test) cmocka_unit_test_setup_teardown(test, start, stop)
    const struct CMUnitTest tests[] = {
        ON_NODES(a_node_without_a_quorum_ends_its_watches_and_takes_none),
        ON_NODES(a_watch_outlasts_short_breaks_and_a_change_of_leader),
        ON_NODES(a_node_that_hears_a_quorum_but_gets_no_writes_ends_its_watches),
        ON_NODES(a_watch_waits_while_its_node_applies_a_large_deletion),
        ON_NODES(a_watch_does_not_wait_for_a_deletion_without_end),
        ON_NODES(a_watch_waits_for_a_cluster_to_form_until_its_time_out),
        ON_NODES(a_revision_that_the_store_lacks_is_a_reset_or_an_error),
        ON_NODES(a_revision_that_only_this_node_lacks_is_waited_for),
        ON_NODES(the_promised_bytes_are_kept_however_many_watch_them),
        ON_NODES(changes_from_before_the_loaded_state_are_lost),
        ON_NODES(changes_whose_links_are_overwritten_still_come),
        ON_NODES(a_revision_is_split_only_if_no_message_can_hold_it),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
