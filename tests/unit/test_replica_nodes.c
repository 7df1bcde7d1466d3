/*
 * Several replicas, whose frames and disks a test delays or loses: what they send each other,
 * and that all of them have the same state in the end.
 */
#include "unit/support/nodes.h"

#include "engine/replica/internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static void every_node_reads_what_was_written_anywhere(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(3);
    (void)nodes_run_until_led(nodes);
    for (uint32_t seat = 0; seat < 3; seat++) {
        char value[8];
        (void)snprintf(value, sizeof value, "v%u", seat);
        uint64_t put = nodes_put(nodes, seat, "k", value);
        (void)nodes_await(nodes, put, 1000);
        for (uint32_t reader = 0; reader < 3; reader++) {
            uint64_t get = nodes_get(nodes, reader, "k", REQUEST_LINEARIZABLE, 0);
            const struct nodes_answer *found = nodes_await(nodes, get, 1000);
            assert_string_equal((const char *)found->value.data, value);
        }
    }
    nodes_free(&nodes);
}

/* Loses what carries entries or decisions to `seat`; counts what rests on a record. */
struct core_tap {
    uint32_t starved_seat;
    uint32_t claim_count;
};

static bool tap_core(void *context, const struct nodes_frame *frame)
{
    static struct wire_frame unpacked;
    struct core_tap *tap = context;
    assert_int_equal(wire_unpack(view_of_buffer(&frame->bytes), &unpacked), WIRE_OK);
    if (unpacked.kind != WIRE_CORE) {
        return true;
    }
    uint32_t type = unpacked.core.type;
    tap->claim_count += type == PAXOS_PREPARE || type == PAXOS_PROMISE;
    bool is_food =
        type == PAXOS_ACCEPT || type == PAXOS_ACCEPT_SYNC || type == PAXOS_ENTRIES;
    return !is_food || frame->to != tap->starved_seat;
}

static void read_waits_until_its_slot_is_applied_here(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(3);
    uint32_t leader = nodes_run_until_led(nodes);
    uint32_t behind = (leader + 1) % 3;
    (void)nodes_await(nodes, nodes_put(nodes, leader, "k", "old"), 1000);
    nodes_run(nodes, 300);
    struct core_tap tap = {.starved_seat = behind};
    nodes->filter = tap_core;
    nodes->context = &tap;
    (void)nodes_await(nodes, nodes_put(nodes, leader, "k", "new"), 1000);
    uint64_t get = nodes_get(nodes, behind, "k", REQUEST_LINEARIZABLE, 0);
    nodes_run(nodes, 60);
    assert_null(nodes_answer_to(nodes, get));
    uint64_t local = nodes_get(nodes, behind, "k", REQUEST_LOCAL, 0);
    assert_string_equal((const char *)nodes_answer_to(nodes, local)->value.data, "old");
    tap.starved_seat = NODES_MAX;
    const struct nodes_answer *found = nodes_await(nodes, get, 2000);
    assert_string_equal((const char *)found->value.data, "new");
    nodes_free(&nodes);
}

static void what_rests_on_a_record_is_not_sent_before_it_is_durable(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(3);
    uint32_t leader = nodes_run_until_led(nodes);
    nodes_run(nodes, 300);
    struct core_tap tap = {.starved_seat = NODES_MAX};
    nodes->filter = tap_core;
    nodes->context = &tap;
    nodes_kill(nodes, leader);
    nodes->node[(leader + 1) % 3].is_disk_held = true;
    nodes->node[(leader + 2) % 3].is_disk_held = true;
    nodes_run(nodes, 800);
    assert_int_equal(tap.claim_count, 0);
    nodes->node[(leader + 1) % 3].is_disk_held = false;
    nodes->node[(leader + 2) % 3].is_disk_held = false;
    (void)nodes_run_until_led(nodes);
    assert_true(tap.claim_count > 0);
    nodes_free(&nodes);
}

/* Delivers a message of the core at `from`: the caller has filled all but its header. */
static void deliver_core(struct nodes *nodes,
                         const struct paxos_message *message,
                         uint32_t from,
                         uint32_t to)
{
    const struct paxos_core *core = replica_core(nodes->node[from].replica);
    struct cs_view payload = view_of_buffer(&nodes->node[from].log[1].payload);
    struct paxos_message stamped;
    struct cs_buffer bytes = {0};
    paxos_stamp(core, message->type, to, &stamped);
    stamped.ballot = message->ballot;
    stamped.log = message->log;
    stamped.entry_count = message->entry_count;
    wire_pack_core(&bytes, &stamped, paxos_entry_at(core, 1), &payload);
    nodes_deliver(nodes, to, view_of_buffer(&bytes));
    buffer_fini(&bytes);
}

static void promise_of_a_log_that_was_replaced_since_is_not_sent(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(3);
    uint32_t leader = nodes_run_until_led(nodes);
    uint32_t behind = (leader + 1) % 3;
    uint32_t other = (leader + 2) % 3;
    nodes_run(nodes, 300);
    struct core_tap tap = {.starved_seat = behind};
    nodes->filter = tap_core;
    nodes->context = &tap;
    (void)nodes_await(nodes, nodes_put(nodes, leader, "k", "v"), 1000);
    nodes->node[behind].is_disk_held = true;
    struct paxos_message prepare = {.type = PAXOS_PREPARE};
    prepare.ballot = replica_view(nodes->node[behind].replica)->promised;
    prepare.ballot.round++;
    prepare.ballot.node = other + 1;
    deliver_core(nodes, &prepare, other, behind);
    assert_int_equal(replica_view(nodes->node[behind].replica)->promised.node, other + 1);
    // Its Promise waits for the disk, and says that the log is empty.
    struct paxos_message entries = {.type = PAXOS_ENTRIES, .entry_count = 1};
    entries.log.decided = 1;
    deliver_core(nodes, &entries, leader, behind);
    assert_int_equal(replica_view(nodes->node[behind].replica)->decided, 1);
    nodes->node[behind].is_disk_held = false;
    tap.claim_count = 0;
    nodes_run(nodes, 3);
    assert_int_equal(replica_view(nodes->node[behind].replica)->durable, 1);
    assert_int_equal(tap.claim_count, 0);
    nodes_free(&nodes);
}

static void node_that_was_away_catches_up_from_the_disk(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(3);
    uint32_t leader = nodes_run_until_led(nodes);
    nodes_run(nodes, 200);
    // Cut off, not killed: it keeps its (empty) log.
    uint32_t away = (leader + 1) % 3;
    struct replica *kept = nodes->node[away].replica;
    nodes->node[away].replica = NULL;
    for (int i = 0; i < 200; i++) {
        (void)nodes_await(nodes, nodes_put(nodes, leader, "k", "v"), 1000);
    }
    assert_true(replica_view(nodes->node[leader].replica)->base > 0);
    nodes->node[away].replica = kept;
    nodes_run(nodes, 3000);
    assert_true(nodes->node[leader].log_reads + nodes->node[(leader + 2) % 3].log_reads >
                0);
    struct cs_digest behind = kv_digest(replica_state(kept));
    struct cs_digest ahead = kv_digest(replica_state(nodes->node[leader].replica));
    assert_int_equal(replica_applied(kept), 200);
    assert_true(behind.high == ahead.high && behind.low == ahead.low);
    nodes_free(&nodes);
}

static void wiped_node_halts_and_says_no_more(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(3);
    uint32_t leader = nodes_run_until_led(nodes);
    uint32_t wiped = (leader + 1) % 3;
    nodes_kill(nodes, wiped);
    struct paxos_recovered nothing = {0};
    nodes->incarnation++;
    nodes_start(nodes, wiped, &nothing, 1);
    nodes_run(nodes, 500);
    assert_int_equal(replica_halt(nodes->node[wiped].replica), PAXOS_HALT_WIPED);
    uint64_t put = nodes_put(nodes, wiped, "k", "v");
    nodes_run(nodes, 100);
    assert_null(nodes_answer_to(nodes, put));
    nodes_free(&nodes);
}

static bool always_attach(size_t payload_bytes)
{
    (void)payload_bytes;
    return true;
}

static void deliver_attached(void *context,
                             uint32_t seat,
                             struct cs_buffer *frame,
                             struct shared *attachment)
{
    struct nodes *nodes = ((struct nodes_node *)context)->nodes;
    replica_on_frame(nodes->node[seat].replica, view_of_buffer(frame), attachment,
                     nodes->now_ms);
}

static void neither_leader_nor_follower_copies_an_attached_payload(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(3);
    uint32_t seat = nodes_run_until_led(nodes);
    struct replica *leader = nodes->node[seat].replica;
    nodes_run(nodes, 300);
    leader->callbacks.should_attach = always_attach;
    leader->callbacks.send_attached = deliver_attached;
    (void)nodes_await(nodes, nodes_put(nodes, seat, "k", "v"), 1000);
    const struct paxos_entry *entry = paxos_entry_at(leader->core, leader->view.length);
    for (uint32_t i = 0; i < 3; i++) {
        assert_ptr_equal(payloads_get(&nodes->node[i].replica->payloads, entry),
                         payloads_get(&leader->payloads, entry));
    }
    nodes_free(&nodes);
    assert_int_equal(shared_charged_bytes(), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_node_reads_what_was_written_anywhere),
        cmocka_unit_test(read_waits_until_its_slot_is_applied_here),
        cmocka_unit_test(what_rests_on_a_record_is_not_sent_before_it_is_durable),
        cmocka_unit_test(promise_of_a_log_that_was_replaced_since_is_not_sent),
        cmocka_unit_test(node_that_was_away_catches_up_from_the_disk),
        cmocka_unit_test(neither_leader_nor_follower_copies_an_attached_payload),
        cmocka_unit_test(wiped_node_halts_and_says_no_more),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
