/* Which heartbeats and reads prove how far a state must be, so that its lag is a bound (R4). */
#include "engine/paxos/core.h"
#include "unit/support/paxos_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { LEADER = 1, LENGTH = 2 };

static struct paxos_rig rig;

static void begin_round(void)
{
    const uint64_t round = rig.core->election.round;
    while (rig.core->election.round == round) {
        paxos_rig_tick(&rig);
    }
}

/* Seat 0 of that many voters follows LEADER, and has just asked all peers. */
static void follow_among(uint32_t voter_count)
{
    paxos_rig_init(&rig, 0, voter_count);
    paxos_rig_start(&rig);
    paxos_rig_open_gate(&rig);
    paxos_rig_follow(&rig, paxos_rig_ballot(1, LEADER), LENGTH);
    begin_round();
}

static struct paxos_message reply_of(uint32_t seat, cs_slot durable)
{
    struct paxos_message message = paxos_rig_message(PAXOS_HEARTBEAT_REPLY, seat, &rig);
    message.heartbeat_reply = (struct paxos_heartbeat_reply){
        .round = rig.core->election.round,
        .my_ballot = paxos_rig_ballot(seat == LEADER, seat),
        .leader = rig.view.promised,
        .promised = rig.view.promised,
        .durable = durable,
        .happy = 1,
    };
    return message;
}

/* True if the node has a proof afterwards. */
static bool proves(struct paxos_message message)
{
    paxos_rig_receive(&rig, &message);
    return paxos_proof_of(rig.core).is_given;
}

static int finish(void **state)
{
    (void)state;
    paxos_rig_fini(&rig);
    return 0;
}

static void a_follower_needs_all_that_a_quorum_has_on_disk(void **state)
{
    (void)state;
    follow_among(5);
    const uint64_t began_ms = rig.now_ms;
    rig.now_ms++;
    assert_false(proves(reply_of(LEADER, 5))); // the other three may have deposed it
    assert_true(proves(reply_of(2, 7)));
    assert_int_equal(paxos_proof_of(rig.core).slot, 7);
    assert_int_equal(paxos_proof_of(rig.core).at_ms, began_ms);
}

static void the_own_log_is_a_part_of_that_quorum(void **state)
{
    (void)state;
    follow_among(3);
    assert_true(proves(reply_of(LEADER, 0))); // its disk is slow
    assert_int_equal(paxos_proof_of(rig.core).slot, LENGTH);
}

static void a_peer_without_a_vote_or_with_a_larger_promise_does_not_count(void **state)
{
    (void)state;
    follow_among(3);
    struct paxos_message gated = reply_of(LEADER, LENGTH);
    struct paxos_message ahead = reply_of(2, LENGTH);
    gated.heartbeat_reply.recovering = 1;
    ahead.heartbeat_reply.promised = paxos_rig_ballot(2, 2);
    assert_false(proves(gated));
    assert_false(proves(ahead));
}

static void a_reused_reply_does_not_count(void **state)
{
    (void)state;
    follow_among(5);
    assert_false(proves(reply_of(2, LENGTH)));
    begin_round();
    rig.core->peers[2].has_replied = true; // as a quiet round leaves it (E12)
    assert_false(proves(reply_of(LEADER, LENGTH)));
}

static void a_follower_without_the_log_of_its_ballot_counts_no_quorum(void **state)
{
    (void)state;
    (void)paxos_rig_make_promised(&rig);
    begin_round();
    assert_false(proves(reply_of(LEADER, 0)));
    assert_false(proves(reply_of(2, 0)));
}

static void a_read_round_is_a_proof_as_of_its_start(void **state)
{
    (void)state;
    follow_among(5);
    const uint64_t began_ms = rig.now_ms;
    paxos_rig_step(&rig, &(struct paxos_event){.type = PAXOS_EVENT_READ});
    struct paxos_message reply = paxos_rig_message(PAXOS_READ_REPLY, LEADER, &rig);
    reply.ballot = rig.view.promised;
    reply.read = paxos_rig_sent_now(&rig, PAXOS_READ, LEADER)->read;
    reply.read.slot = 1;
    rig.now_ms++;
    assert_true(proves(reply));
    assert_int_equal(paxos_proof_of(rig.core).slot, 1);
    assert_int_equal(paxos_proof_of(rig.core).at_ms, began_ms);
}

#define TEST(name) cmocka_unit_test_teardown(name, finish)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_follower_needs_all_that_a_quorum_has_on_disk),
        TEST(the_own_log_is_a_part_of_that_quorum),
        TEST(a_peer_without_a_vote_or_with_a_larger_promise_does_not_count),
        TEST(a_reused_reply_does_not_count),
        TEST(a_follower_without_the_log_of_its_ballot_counts_no_quorum),
        TEST(a_read_round_is_a_proof_as_of_its_start),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
