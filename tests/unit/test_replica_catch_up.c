/* Writers are slowed for a peer that catches up from a snapshot, within bounds (S14). */
#include "engine/replica/internal.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum {
    PEER = 2,
    FAST_BYTES_PER_MS = 100 * 1000,
    SLOW_BYTES_PER_MS = CATCH_UP_BYTES_PER_MS / 2,
    LOG_BYTES = 1000 * 1000,
};

/* ---- the arithmetic ---- */

struct load {
    struct catch_up catch_up;
    struct catch_up_facts facts;
    uint64_t bytes_per_ms;
    uint64_t written_bytes;
    bool is_copying;
};

static struct load begin_load(void)
{
    return (struct load){
        .facts = {.now_ms = 5000, .is_log_long = true},
        .bytes_per_ms = FAST_BYTES_PER_MS,
        .is_copying = true,
    };
}

/* Returns how long the writers have waited. */
static uint64_t run_load(struct load *load, uint64_t duration_ms)
{
    uint64_t waited_ms = 0;
    for (uint64_t ms = 0; ms < duration_ms; ms++) {
        load->facts.now_ms++;
        if (load->is_copying) {
            catch_up_note_copied(&load->catch_up, PEER, &load->facts);
        }
        catch_up_step(&load->catch_up, &load->facts);
        bool waits = catch_up_delays_writes(&load->catch_up);
        catch_up_note_proposed(&load->catch_up, waits ? 0 : load->bytes_per_ms);
        load->written_bytes += waits ? 0 : load->bytes_per_ms;
        waited_ms += waits;
    }
    return waited_ms;
}

static void the_log_is_paced_until_the_peer_has_restarted_and_caught_up(void **state)
{
    (void)state;
    struct load load = begin_load();
    (void)run_load(&load, 2000);
    load.is_copying = false;
    (void)run_load(&load, 3000);
    assert_in_range(load.written_bytes / CATCH_UP_BYTES_PER_MS, 5000, 5600);
    load.facts.fetching_members = 1u << PEER;
    (void)run_load(&load, 30000);
    load.written_bytes = 0;
    (void)run_load(&load, 4000);
    assert_in_range(load.written_bytes / CATCH_UP_BYTES_PER_MS, 950, 1050);
    load.facts.done_members = 1u << PEER;
    assert_int_equal(run_load(&load, 1000), 0);
}

static void light_writing_and_a_short_log_are_not_slowed(void **state)
{
    (void)state;
    struct load load = begin_load();
    load.bytes_per_ms = SLOW_BYTES_PER_MS;
    assert_int_equal(run_load(&load, 10000), 0);
    load.bytes_per_ms = FAST_BYTES_PER_MS;
    load.facts.is_log_long = false;
    assert_int_equal(run_load(&load, 10000), 0);
}

static void a_peer_that_never_catches_up_costs_a_tenth_of_the_time(void **state)
{
    (void)state;
    enum { LONG_MS = 1500 * 1000 };
    struct load load = begin_load();
    assert_in_range(run_load(&load, 100000), CATCH_UP_SLOW_MS, CATCH_UP_SLOW_MS * 5 / 4);
    assert_in_range(run_load(&load, LONG_MS), LONG_MS / 12, LONG_MS / 9);
}

static void a_peer_that_does_not_return_is_not_awaited(void **state)
{
    (void)state;
    struct load load = begin_load();
    (void)run_load(&load, 1);
    load.is_copying = false;
    assert_true(run_load(&load, 30000) > 20000);
    assert_int_equal(run_load(&load, 1000), 0);
}

/* ---- replicas ---- */

static void deliver_ask(struct nodes *nodes, uint32_t to, struct wire_snapshot_ask ask)
{
    struct cs_buffer bytes = {};
    ask.to = to;
    ask.cluster_id = paxos_config_of(nodes->node[to].replica->core)->cluster_id;
    wire_pack_snapshot_ask(&bytes, &ask);
    nodes_deliver(nodes, to, view_of_buffer(&bytes));
    buffer_fini(&bytes);
}

/* Returns the latency of a write that follows 8 MiB of others. */
static uint64_t time_write(struct nodes *nodes, uint32_t leader)
{
    nodes_run(nodes, 1);
    catch_up_note_proposed(&nodes->node[leader].replica->saving.catch_up,
                           (uint64_t)8 << 20);
    uint64_t began_ms = nodes->now_ms;
    (void)nodes_await(nodes, nodes_put(nodes, leader, "k", "v"), 1000);
    return nodes->now_ms - began_ms;
}

static void only_a_stored_range_makes_the_leader_slow_its_writers(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new_saving(3, 0, LOG_BYTES);
    uint32_t leader = nodes_run_until_led(nodes);
    uint32_t late = (leader + 1) % 3;
    struct replica *replica = nodes->node[leader].replica;
    struct replica *receiver = nodes->node[late].replica;
    nodes->node[leader].keeper->is_held = true; // its log stays long
    replica->saving.stage = SAVE_WRITING;
    replica->saving.log_bytes = (uint64_t)3 * LOG_BYTES;

    deliver_ask(nodes, leader, (struct wire_snapshot_ask){.from = late});
    assert_true(time_write(nodes, leader) < 10);

    receiver->receiver = (struct receiver){.stage = RECEIVE_WRITING,
                                           .slot_member = 3 - leader - late,
                                           .member_index = 3 - leader - late,
                                           .file_bytes = LOG_BYTES};
    receiver_take_notice(receiver, &(struct snapshot_notice){.kind = NOTICE_WRITTEN});
    nodes_run(nodes, 1);
    assert_in_range(time_write(nodes, leader), 400, 530);

    nodes_run(nodes, 1500);
    assert_true(time_write(nodes, leader) < 10);
    nodes_free(&nodes);
}

static bool note_part(void *context, const struct nodes_frame *sent)
{
    static struct wire_frame frame;
    assert_int_equal(wire_unpack(view_of_buffer(&sent->bytes), &frame), WIRE_OK);
    if (frame.kind == WIRE_SNAPSHOT_PART) {
        *(cs_slot *)context = frame.snapshot_part.slot;
    }
    return true;
}

static void a_peer_gets_the_snapshot_that_waits_to_replace_the_log(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new_saving(3, 1000, 0);
    uint32_t leader = nodes_run_until_led(nodes);
    struct replica *replica = nodes->node[leader].replica;
    cs_slot sent_slot = 0;
    for (int i = 0; i < 2; i++) {
        (void)nodes_await(nodes, nodes_put(nodes, leader, "k", "v"), 1000);
        saves_want(replica);
        nodes_run(nodes, 100);
        saves_hold(replica);
    }
    assert_int_equal(replica->saving.stage, SAVE_DURABLE);
    nodes->filter = note_part;
    nodes->context = &sent_slot;
    deliver_ask(nodes, leader, (struct wire_snapshot_ask){.from = (leader + 1) % 3});
    nodes_run(nodes, 10);
    assert_int_equal(sent_slot, replica->saving.head.slot);
    nodes_free(&nodes);
}

static void the_response_of_an_older_release_does_not_end_a_copy(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new_saving(3, 1000, 0);
    struct replica *replica = nodes->node[0].replica;
    replica->receiver = (struct receiver){.stage = RECEIVE_ASKING,
                                          .slot = 7,
                                          .slot_member = 1,
                                          .member_index = 1};
    receiver_take_part(replica,
                       &(struct wire_snapshot_part){.from = 1, .offset = RANGE_COPIED});
    assert_int_equal(replica->receiver.slot, 7);
    nodes_free(&nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_log_is_paced_until_the_peer_has_restarted_and_caught_up),
        cmocka_unit_test(light_writing_and_a_short_log_are_not_slowed),
        cmocka_unit_test(a_peer_that_never_catches_up_costs_a_tenth_of_the_time),
        cmocka_unit_test(a_peer_that_does_not_return_is_not_awaited),
        cmocka_unit_test(only_a_stored_range_makes_the_leader_slow_its_writers),
        cmocka_unit_test(a_peer_gets_the_snapshot_that_waits_to_replace_the_log),
        cmocka_unit_test(the_response_of_an_older_release_does_not_end_a_copy),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
