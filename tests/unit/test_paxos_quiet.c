/* A quiet cluster with a TTL sends few messages, and misses its leader as soon as ever (E12). */
#include "engine/paxos/state.h"
#include "engine/replica/internal.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { NODES = 3, COUNTED_MS = 10000, SHORT_ROUND_MS = 55, LONG_ROUND_MS = 220 };

static struct {
    struct nodes *nodes;
    uint32_t leader;
    uint32_t follower;
    uint32_t other;
    bool is_cut; // the link between the followers
    struct {
        uint32_t heartbeats[NODES][NODES]; // by sender and receiver
        uint32_t relays;
        uint32_t starts;
    } sent;
} rig;

static bool count_frame(void *context, const struct nodes_frame *frame)
{
    (void)context;
    static struct wire_frame unpacked;
    const struct paxos_message *message = &unpacked.core;
    if (frame->kind == WIRE_CORE) {
        assert_int_equal(wire_unpack(view_of_buffer(&frame->bytes), &unpacked), WIRE_OK);
        rig.sent.heartbeats[frame->from][frame->to] +=
            message->type == PAXOS_HEARTBEAT && paxos_is_urgent(message);
        rig.sent.relays += message->type == PAXOS_HELLO && message->hello.relayed != 0;
        rig.sent.starts += message->type == PAXOS_START;
    }
    return !rig.is_cut || frame->from == rig.leader || frame->to == rig.leader;
}

static struct paxos_core *core_of(uint32_t seat)
{
    return rig.nodes->node[seat].replica->core;
}

static int set_up(void **state)
{
    (void)state;
    memset(&rig, 0, sizeof rig);
    rig.nodes = nodes_new(NODES);
    for (uint32_t seat = 0; seat < NODES; seat++) {
        core_of(seat)->settings.idle_heartbeat_ms = 200;
        core_of(seat)->settings.patience_min_ms = 150;
    }
    rig.leader = nodes_run_until_led(rig.nodes);
    rig.follower = (rig.leader + 1) % NODES;
    rig.other = (rig.leader + 2) % NODES;
    nodes_run(rig.nodes, 1000);
    const struct request request = {
        .ticket = ++rig.nodes->last_ticket,
        .timeout_ms = 1000,
        .command.op = {.number = OP_PUT, .key = view_of_text("lease"), .ttl_ms = 60000},
    };
    nodes_request(rig.nodes, rig.leader, &request);
    nodes_run(rig.nodes, 3000);
    assert_int_equal(nodes_status_of(rig.nodes, request.ticket), CS_CREATED);
    rig.nodes->filter = count_frame;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    nodes_free(&rig.nodes);
    return 0;
}

static void only_the_leader_is_asked_in_every_round(void **state)
{
    (void)state;
    uint64_t first = core_of(rig.follower)->election.round;
    nodes_run(rig.nodes, COUNTED_MS);
    uint64_t rounds = core_of(rig.follower)->election.round - first;
    assert_in_range(rounds, 140, 160);
    assert_in_range(rig.sent.heartbeats[rig.follower][rig.leader], rounds - 1,
                    rounds + 1);
    assert_in_range(rig.sent.heartbeats[rig.leader][rig.follower], 45, 65);
    assert_in_range(rig.sent.heartbeats[rig.follower][rig.other], 20, 35);
    assert_int_equal(rig.sent.relays + rig.sent.starts, 0);
}

static void skipped_peers_count_as_heard_and_no_log_time_is_lost(void **state)
{
    (void)state;
    uint64_t began_ms = paxos_log_time(core_of(rig.leader), rig.nodes->now_ms);
    for (uint64_t ms = 1; ms <= COUNTED_MS; ms++) {
        nodes_run(rig.nodes, 1);
        for (uint32_t seat = 0; seat < NODES; seat++) {
            const struct paxos_view view = paxos_view_of(core_of(seat));
            assert_int_equal(view.heard_mask & view.voter_mask, view.members);
        }
        assert_int_equal(paxos_log_time(core_of(rig.leader), rig.nodes->now_ms),
                         began_ms + ms);
    }
}

static void a_pause_after_skipped_rounds_loses_no_log_time(void **state)
{
    (void)state;
    const struct paxos_core *leader = core_of(rig.leader);
    for (int ms = 0; rig.nodes->now_ms < leader->election.asked_all_ms + 170 ||
                     leader->election.idle_rounds == IDLE_ROUNDS;
         ms++) {
        assert_true(ms < 1000);
        nodes_run(rig.nodes, 1);
    }
    uint64_t began_ms = paxos_log_time(leader, rig.nodes->now_ms);
    rig.nodes->now_ms += 350;
    nodes_run(rig.nodes, 100);
    assert_int_equal(paxos_log_time(leader, rig.nodes->now_ms), began_ms + 450);
}

static void a_reused_reply_confirms_no_log_time(void **state)
{
    (void)state;
    const struct paxos_core *leader = core_of(rig.leader);
    for (int ms = 0; ms < COUNTED_MS; ms++) {
        nodes_run(rig.nodes, 1);
        assert_true(leader->proposer.clock.confirmed_ms <=
                    leader->election.asked_all_ms + 2);
    }
}

static void under_load_every_round_asks_all_peers(void **state)
{
    for (int is_writing = 0; is_writing <= 1; is_writing++) {
        tear_down(state);
        set_up(state);
        for (int ms = 0; ms < COUNTED_MS; ms += 250) {
            (void)(is_writing ? nodes_put(rig.nodes, rig.leader, "k", "v")
                              : nodes_get(rig.nodes, rig.leader, "k", 0, 0));
            nodes_run(rig.nodes, 250);
        }
        assert_true(rig.sent.heartbeats[rig.leader][rig.follower] >=
                    (COUNTED_MS - 1000) / SHORT_ROUND_MS);
    }
}

static void relays_resume_before_a_cut_makes_a_peer_silent(void **state)
{
    (void)state;
    rig.is_cut = true;
    for (int ms = 0; ms < COUNTED_MS; ms++) {
        nodes_run(rig.nodes, 1);
        assert_false(paxos_move_of(core_of(rig.follower), rig.other).is_silent);
    }
}

static void a_long_stall_time_keeps_the_relays(void **state)
{
    for (uint32_t seat = 0; seat < NODES; seat++) {
        core_of(seat)->settings.stall_ms = 5000;
    }
    relays_resume_before_a_cut_makes_a_peer_silent(state);
}

static void a_follower_notices_a_silent_peer_within_1200_ms(void **state)
{
    (void)state;
    rig.is_cut = true;
    nodes_run(rig.nodes, 500 + 3 * LONG_ROUND_MS);
    assert_int_equal(paxos_view_of(core_of(rig.follower)).heard_mask >> rig.other & 1u,
                     0);
}

static void receive_rival_hello(void)
{
    static struct paxos_effects effects;
    struct paxos_message message;
    paxos_stamp(core_of(rig.other), PAXOS_HELLO, rig.follower, &message);
    message.boot++;
    message.hello = (struct paxos_hello){.author = rig.other,
                                         .incarnation = message.from_incarnation,
                                         .cluster_id = message.cluster_id,
                                         .boot = message.boot,
                                         .nonce = 77};
    const struct paxos_event event = {.type = PAXOS_EVENT_MESSAGE, .message = &message};
    paxos_step(core_of(rig.follower), &event, &effects);
}

static void a_reused_reply_makes_no_clone_of_a_restarted_member(void **state)
{
    (void)state;
    const struct paxos_core *core = core_of(rig.follower);
    // After the reply that reports a new slot, the next rounds skip the peer.
    cs_slot length = core->log.length;
    for (int ms = 0; core->peers[rig.other].reply.decided <= length; ms++) {
        assert_true(ms < 1000);
        nodes_run(rig.nodes, 1);
    }
    rig.is_cut = true;
    receive_rival_hello();
    nodes_run(rig.nodes, SHORT_ROUND_MS);
    assert_true(core->peers[rig.other].has_replied);
    receive_rival_hello();
    assert_false(paxos_member_of(core, rig.other).has_clone);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_the_leader_is_asked_in_every_round),
        TEST(skipped_peers_count_as_heard_and_no_log_time_is_lost),
        TEST(a_pause_after_skipped_rounds_loses_no_log_time),
        TEST(a_reused_reply_confirms_no_log_time),
        TEST(a_reused_reply_makes_no_clone_of_a_restarted_member),
        TEST(under_load_every_round_asks_all_peers),
        TEST(relays_resume_before_a_cut_makes_a_peer_silent),
        TEST(a_long_stall_time_keeps_the_relays),
        TEST(a_follower_notices_a_silent_peer_within_1200_ms),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
