// The heartbeats of watches, on real replicas with simulated time.
#include "engine/replica/internal.h"
#include "engine/service/state.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct nodes *nodes;
static uint32_t leader;
static uint32_t follower;
static uint32_t events[WATCH_EVENT_OTHER];
static uint64_t last_event_ms;
static uint64_t longest_gap_ms;

static bool take_event(void *context, uint32_t seat, const struct response *event)
{
    (void)context, (void)seat;
    uint64_t gap_ms = last_event_ms == 0 ? 0 : nodes->now_ms - last_event_ms;
    longest_gap_ms = gap_ms > longest_gap_ms ? gap_ms : longest_gap_ms;
    last_event_ms = nodes->now_ms;
    events[event->event]++;
    return true;
}

static uint64_t watch(uint32_t seat, uint64_t heartbeat_ms)
{
    const struct request request = {
        .ticket = ++nodes->last_ticket,
        .command = {.op.number = OP_WATCH, .op.key = view_of_text("a")},
        .timeout_ms = 3000,
        .watching.heartbeat_ms = heartbeat_ms};
    nodes_request(nodes, seat, &request);
    return request.ticket;
}

static int start(void **state)
{
    (void)state;
    memset(events, 0, sizeof events);
    last_event_ms = longest_gap_ms = 0;
    nodes = nodes_new(3);
    nodes->tell = take_event;
    leader = nodes_run_until_led(nodes);
    follower = (leader + 1) % 3;
    nodes_run(nodes, 500);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    nodes_free(&nodes);
    return 0;
}

static void an_idle_watch_gets_a_sync_in_each_interval(void **state)
{
    (void)state;
    (void)watch(follower, 1000);
    nodes_run(nodes, 10100);
    assert_int_equal(events[WATCH_EVENT_SYNC], 11);
    assert_in_range(longest_gap_ms, 900, 1125);
}

static void changes_do_not_delay_the_heartbeats(void **state)
{
    (void)state;
    (void)watch(leader, 1000);
    for (int i = 0; i < 30; i++) {
        (void)nodes_put(nodes, leader, "a", "v");
        nodes_run(nodes, 170);
    }
    assert_int_equal(events[WATCH_EVENT_CHANGES], 30);
    assert_in_range(events[WATCH_EVENT_SYNC], 5, 7);
}

static bool spares(void *seat, const struct nodes_frame *frame)
{
    return frame->from != *(uint32_t *)seat && frame->to != *(uint32_t *)seat;
}

static void expect_silence_after_a_cut(uint32_t *seat)
{
    uint64_t ticket = watch(*seat, 500);
    nodes_run(nodes, 1000);
    uint64_t cut_ms = nodes->now_ms;
    nodes->context = seat;
    nodes->filter = spares;
    nodes_run(nodes, 5000);
    assert_in_range(last_event_ms, cut_ms - 625, cut_ms + 500);
    assert_int_equal(nodes_status_of(nodes, ticket), CS_NO_QUORUM);
}

static void a_follower_that_is_cut_off_sends_none(void **state)
{
    (void)state;
    expect_silence_after_a_cut(&follower);
}

static void a_leader_that_is_cut_off_sends_none(void **state)
{
    (void)state;
    expect_silence_after_a_cut(&leader);
}

/* The follower gets only heartbeats, and none of the leader. */
static bool is_beside_the_broken_link(void *context, const struct nodes_frame *frame)
{
    (void)context;
    static struct wire_frame unpacked;
    assert_int_equal(wire_unpack(view_of_buffer(&frame->bytes), &unpacked), WIRE_OK);
    return frame->to != follower ||
           (frame->from != leader && unpacked.kind == WIRE_CORE &&
            unpacked.core.type <= PAXOS_HEARTBEAT_REPLY);
}

static void a_node_that_hears_a_quorum_but_lags_sends_none(void **state)
{
    (void)state;
    const struct replica *replica = nodes->node[follower].replica;
    uint32_t lagging_ms = 0;
    (void)watch(follower, 500);
    nodes->filter = is_beside_the_broken_link;
    (void)nodes_put(nodes, leader, "b", "v");
    for (int i = 0; i < 5000; i++) {
        nodes_run(nodes, 1);
        bool lags = replica_hears_quorum(replica) && replica_lag_ms(replica) > 2500;
        lagging_ms += lags ? 1 : 0;
        assert_true(!lags || last_event_ms < nodes->now_ms);
    }
    assert_true(lagging_ms > 1000);
}

static uint32_t empty_count;
static uint64_t reads_from_ms;

static bool take_late(void *context, uint32_t seat, const struct response *event)
{
    if (nodes->now_ms < reads_from_ms) {
        return false;
    }
    if (event->event == WATCH_EVENT_CHANGES && event->list_count == 0) {
        assert_int_equal(event->revision, 0); // the client does not have all keys yet
        assert_int_equal(events[WATCH_EVENT_SYNC], 0);
        empty_count++;
    }
    return take_event(context, seat, event);
}

static void the_heartbeat_of_a_scan_is_no_sync(void **state)
{
    (void)state;
    static char value[70000]; // a slice of the scan
    memset(value, 'v', sizeof value - 1);
    (void)nodes_await(nodes, nodes_put(nodes, leader, "a1", value), 1000);
    (void)nodes_await(nodes, nodes_put(nodes, leader, "a2", value), 1000);
    const struct request request = {.ticket = ++nodes->last_ticket,
                                    .command = {.op.number = OP_WATCH},
                                    .timeout_ms = 3000,
                                    .watching = {.has_since = true, .heartbeat_ms = 500}};
    nodes->tell = take_late;
    reads_from_ms = nodes->now_ms + 600;
    nodes_request(nodes, leader, &request);
    nodes_run(nodes, 700);
    assert_int_equal(empty_count, 1);
    assert_int_equal(events[WATCH_EVENT_SYNC], 1);
}

static void the_number_of_watches_with_heartbeats_is_limited(void **state)
{
    (void)state;
    const struct request cancel = {.ticket = watch(leader, 500),
                                   .command = {.op.number = OP_CANCEL}};
    enum {
        RESERVE =
            LIMIT_HEARTBEAT_WATCHES / LIMIT_RESERVE_PART / SHARE_LEVELS * SHARE_LEVELS
    };
    for (int i = 1; i < LIMIT_HEARTBEAT_WATCHES - RESERVE; i++) {
        (void)watch(leader, 500);
    }
    assert_int_equal(nodes_status_of(nodes, watch(leader, 500)), CS_OVERLOADED);
    assert_null(nodes_answer_to(nodes, watch(leader, 0)));
    nodes_request(nodes, leader, &cancel);
    assert_null(nodes_answer_to(nodes, watch(leader, 500)));
    nodes_run(nodes, 300);
    memset(events, 0, sizeof events);
    nodes_run(nodes, 2000);
    assert_in_range(events[WATCH_EVENT_SYNC], 3 * (LIMIT_HEARTBEAT_WATCHES - RESERVE),
                    4 * LIMIT_HEARTBEAT_WATCHES);
}

int main(void)
{
#define ON_NODES(test) cmocka_unit_test_setup_teardown(test, start, stop)
    const struct CMUnitTest tests[] = {
        ON_NODES(an_idle_watch_gets_a_sync_in_each_interval),
        ON_NODES(changes_do_not_delay_the_heartbeats),
        ON_NODES(a_follower_that_is_cut_off_sends_none),
        ON_NODES(a_leader_that_is_cut_off_sends_none),
        ON_NODES(a_node_that_hears_a_quorum_but_lags_sends_none),
        ON_NODES(the_heartbeat_of_a_scan_is_no_sync),
        ON_NODES(the_number_of_watches_with_heartbeats_is_limited),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
