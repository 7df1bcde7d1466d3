/* A client names the next leader (E8), and what a core knows of the members. */
#include "base/level.h"
#include "engine/paxos/member.h"
#include "unit/support/paxos_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void ask_for(struct paxos_rig *rig, uint32_t heir)
{
    struct paxos_event event = {.type = PAXOS_EVENT_HAND_OVER, .peer = heir};
    paxos_rig_step(rig, &event);
}

static void leader_hands_over_to_the_named_node(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_make_leader(&rig);
    struct paxos_message message = paxos_rig_accepted_from(&rig, 1, 0);
    paxos_rig_receive(&rig, &message);
    ask_for(&rig, 2); // it has promised nothing
    ask_for(&rig, 0); // this node itself
    ask_for(&rig, 3); // there is none
    assert_true(rig.view.can_propose);
    (void)paxos_rig_propose(&rig);
    ask_for(&rig, 1);
    assert_true(paxos_rig_has_traced(&rig, PAXOS_TRACE_HANDOVER));
    assert_null(paxos_rig_sent_now(&rig, PAXOS_HANDOVER, 1)); // it lacks a slot
    assert_false(rig.view.can_propose);
    message = paxos_rig_accepted_from(&rig, 1, 1);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(paxos_rig_sent_now(&rig, PAXOS_HANDOVER, 1)->handover.target, 1);
    paxos_rig_fini(&rig);
}

static void leader_that_handed_over_for_a_client_may_lead_again_at_once(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_make_leader(&rig);
    struct paxos_message message = paxos_rig_accepted_from(&rig, 1, 0);
    paxos_rig_receive(&rig, &message);
    ask_for(&rig, 1);
    struct paxos_ballot next = paxos_rig_ballot(rig.view.promised.round + 1, 1);
    paxos_rig_promise(&rig, next);
    assert_int_equal(rig.view.role, PAXOS_FOLLOWER);
    message = paxos_rig_message(PAXOS_HANDOVER, 1, &rig);
    message.ballot = next;
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.view.role, PAXOS_PREPARING);
    paxos_rig_fini(&rig);
}

static void follower_passes_the_wish_on_to_the_leader(void **state)
{
    (void)state;
    struct paxos_rig rig;
    struct paxos_ballot ballot = paxos_rig_make_follower(&rig, 2);
    ask_for(&rig, 1); // it leads
    assert_null(paxos_rig_sent_now(&rig, PAXOS_HANDOVER, 1));
    ask_for(&rig, 2);
    const struct paxos_message *sent = paxos_rig_sent_now(&rig, PAXOS_HANDOVER, 1);
    assert_non_null(sent);
    assert_int_equal(sent->handover.target, 2);
    assert_int_equal(paxos_ballot_compare(sent->ballot, ballot), 0);
    assert_int_equal(rig.view.role, PAXOS_FOLLOWER);
    paxos_rig_fini(&rig);
}

static void leader_takes_the_wish_of_a_member_under_its_own_ballot(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_make_leader(&rig);
    struct paxos_message message = paxos_rig_accepted_from(&rig, 1, 0);
    paxos_rig_receive(&rig, &message);
    message = paxos_rig_message(PAXOS_HANDOVER, 2, &rig);
    message.handover.target = 1;
    message.ballot = paxos_rig_ballot(rig.view.promised.round + 1, 0);
    paxos_rig_receive(&rig, &message); // meant for another leadership
    assert_true(rig.view.can_propose);
    message.ballot = rig.view.promised;
    paxos_rig_receive(&rig, &message);
    assert_non_null(paxos_rig_sent_now(&rig, PAXOS_HANDOVER, 1));
    paxos_rig_fini(&rig);
}

/* A leader of five decides nothing for 2 s, while seats 1 to `heard_count` answer heartbeats. */
static bool hands_over_in_a_stall(uint32_t heard_count)
{
    struct paxos_rig rig;
    paxos_rig_init(&rig, 0, 5);
    paxos_rig_start(&rig);
    paxos_rig_open_gate(&rig);
    paxos_rig_lead(&rig);
    cs_slot slot = paxos_rig_propose(&rig);
    paxos_rig_persisted(&rig);
    struct paxos_message message = paxos_rig_accepted_from(&rig, 1, slot);
    paxos_rig_receive(&rig, &message);
    bool has_asked = false;
    for (uint64_t end_ms = rig.now_ms + 2000; rig.now_ms < end_ms && !has_asked;) {
        paxos_rig_tick(&rig);
        has_asked = paxos_rig_sent_now(&rig, PAXOS_HANDOVER, 1) != NULL;
        const struct paxos_message *asked = paxos_rig_sent_now(&rig, PAXOS_HEARTBEAT, 1);
        uint64_t round = asked != NULL ? asked->heartbeat.round : 0;
        for (uint32_t seat = 1; seat <= heard_count && round != 0; seat++) {
            message = paxos_rig_message(PAXOS_HEARTBEAT_REPLY, seat, &rig);
            message.heartbeat_reply.round = round;
            paxos_rig_receive(&rig, &message);
        }
    }
    paxos_rig_fini(&rig);
    return has_asked;
}

static void leader_of_a_minority_does_not_hand_over(void **state)
{
    (void)state;
    assert_true(hands_over_in_a_stall(2));
    assert_false(hands_over_in_a_stall(1));
}

static void members_are_known_by_their_answers(void **state)
{
    (void)state;
    struct paxos_rig rig;
    struct paxos_ballot ballot = paxos_rig_make_follower(&rig, 2);
    struct paxos_member member = paxos_member_of(rig.core, 2);
    assert_false(member.is_known);
    assert_false(member.has_behind);
    member = paxos_member_of(rig.core, 0);
    assert_true(member.is_known);
    assert_int_equal(member.durable, 2);
    struct paxos_message message = {0};
    for (uint64_t round = 1; round < 20; round++) { // one of them is the present one
        message = paxos_rig_message(PAXOS_HEARTBEAT_REPLY, 1, &rig);
        message.heartbeat_reply.round = PAXOS_ROUND_OF_LEVEL(LEVEL_OWN) + round;
        message.heartbeat_reply.my_ballot = ballot;
        message.heartbeat_reply.durable = message.heartbeat_reply.decided = 9;
        paxos_rig_receive(&rig, &message);
        paxos_rig_set_sender(&message, 2);
        message.heartbeat_reply.my_ballot = (struct paxos_ballot){0};
        message.heartbeat_reply.durable = 7;
        message.heartbeat_reply.decided = 6;
        paxos_rig_receive(&rig, &message);
    }
    member = paxos_member_of(rig.core, 1);
    assert_true(member.is_known && member.has_behind);
    assert_int_equal(member.behind, 0);
    member = paxos_member_of(rig.core, 2);
    assert_int_equal(member.durable, 7);
    assert_int_equal(member.decided, 6);
    assert_int_equal(member.behind, 3);
    assert_int_equal(paxos_member_of(rig.core, 0).behind, 7);
    paxos_rig_fini(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(leader_hands_over_to_the_named_node),
        cmocka_unit_test(leader_that_handed_over_for_a_client_may_lead_again_at_once),
        cmocka_unit_test(follower_passes_the_wish_on_to_the_leader),
        cmocka_unit_test(leader_takes_the_wish_of_a_member_under_its_own_ballot),
        cmocka_unit_test(leader_of_a_minority_does_not_hand_over),
        cmocka_unit_test(members_are_known_by_their_answers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
