/* Which snapshot of a peer a node takes (S6). The simulator has whole transfers. */
#include "engine/paxos/core.h"
#include "engine/replica/internal.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SNAPSHOT_SLOTS = 10, WRITES = 25 };

struct fixture {
    struct nodes *nodes;
    uint32_t leader;
    uint32_t seat; // the follower under test
    struct replica *replica;
    struct wire_frame frame;
    struct paxos_message heartbeat; // the leader's last one to that follower
    struct wire_snapshot_ask ask;   // the follower's last one, which is lost
    uint32_t part_count;
};

static bool listen_in(void *context, const struct nodes_frame *sent)
{
    struct fixture *fixture = context;
    struct wire_frame *frame = &fixture->frame;
    assert_int_equal(wire_unpack(view_of_buffer(&sent->bytes), frame), WIRE_OK);
    if (frame->kind == WIRE_CORE && frame->core.type == PAXOS_HEARTBEAT &&
        sent->from == fixture->leader && sent->to == fixture->seat) {
        fixture->heartbeat = frame->core;
    }
    if (frame->kind == WIRE_SNAPSHOT_ASK) {
        fixture->ask = frame->snapshot_ask;
    }
    fixture->part_count += frame->kind == WIRE_SNAPSHOT_PART;
    return frame->kind != WIRE_SNAPSHOT_ASK;
}

static void write_slots(struct fixture *fixture, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        uint64_t ticket = nodes_put(fixture->nodes, fixture->leader, "k", "v");
        (void)nodes_await(fixture->nodes, ticket, 1000);
    }
}

/* The leader says that it has compacted this slot, and the follower asks for a snapshot. */
static void offer(struct fixture *fixture, cs_slot slot)
{
    struct paxos_message message = fixture->heartbeat;
    message.type = PAXOS_OFFER;
    message.offer = (struct paxos_offer){.slot = slot};
    struct cs_buffer bytes = {};
    wire_pack_core(&bytes, &message, nullptr, nullptr);
    nodes_deliver(fixture->nodes, fixture->seat, view_of_buffer(&bytes));
    buffer_fini(&bytes);
    for (uint32_t ms = 0; fixture->ask.least == 0; ms++) {
        assert_true(ms < 1000);
        nodes_run(fixture->nodes, 1);
    }
}

static int set_up(void **state)
{
    struct fixture *fixture = calloc(1, sizeof *fixture);
    assert_non_null(fixture);
    fixture->nodes = nodes_new_saving(3, SNAPSHOT_SLOTS, 0);
    fixture->leader = nodes_run_until_led(fixture->nodes);
    fixture->seat = (fixture->leader + 1) % 3;
    fixture->replica = fixture->nodes->node[fixture->seat].replica;
    fixture->nodes->filter = listen_in;
    fixture->nodes->context = fixture;
    write_slots(fixture, WRITES);
    nodes_run(fixture->nodes, 500);
    *state = fixture;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *fixture = *state;
    nodes_free(&fixture->nodes);
    free(fixture);
    return 0;
}

/* Until its next tick, the node still asks, and no longer for a certain slot. */
static void a_snapshot_is_not_taken_once_the_slots_have_come_another_way(void **state)
{
    struct fixture *fixture = *state;
    cs_slot needed = replica_applied(fixture->replica) + 1;
    offer(fixture, needed);
    write_slots(fixture, 2);
    assert_true(replica_applied(fixture->replica) >= needed);
    assert_true(replica_is_receiving(fixture->replica));

    struct cs_buffer bytes = {};
    fixture->ask.least = 0;
    wire_pack_snapshot_ask(&bytes, &fixture->ask);
    nodes_deliver(fixture->nodes, fixture->ask.to, view_of_buffer(&bytes));
    buffer_fini(&bytes);
    nodes_run(fixture->nodes, 500);
    assert_int_equal(fixture->part_count, 1);
    assert_int_equal(replica_received(fixture->replica)->slot, 0);
    assert_false(replica_is_receiving(fixture->replica));
}

/* A node that is reading its own log believes any offer, also a delayed one. */
static void a_node_asks_for_no_snapshot_that_is_older_than_its_state(void **state)
{
    struct fixture *fixture = *state;
    fixture->replica->core->is_behind = true;
    offer(fixture, 1);
    assert_int_equal(fixture->ask.least, replica_applied(fixture->replica));
}

/* Each request makes its source keep its log for 30 s, so constant retries would fill all disks. */
static void a_snapshot_that_does_not_fit_is_not_requested_every_second(void **state)
{
    struct fixture *fixture = *state;
    struct replica *replica = fixture->replica;
    replica->core->is_behind = true;
    offer(fixture, 1);
    replica->receiver.stage = RECEIVE_WRITING;
    replica->receiver.file_bytes = 2000;
    replica->space.capacity_bytes = 1000;
    receiver_take_notice(replica, &(struct snapshot_notice){.kind = NOTICE_ABORTED});
    replica->now_ms += 31000;
    receiver_tick(replica);
    assert_int_equal(replica->receiver.stage, RECEIVE_PAUSE);
    replica->space.capacity_bytes = 2000;
    receiver_tick(replica);
    assert_int_equal(replica->receiver.stage, RECEIVE_ASKING);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_snapshot_is_not_taken_once_the_slots_have_come_another_way),
        TEST(a_node_asks_for_no_snapshot_that_is_older_than_its_state),
        TEST(a_snapshot_that_does_not_fit_is_not_requested_every_second),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
