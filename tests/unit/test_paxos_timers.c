/* A long heartbeat prolongs only the waits that keep a leader in office (E13). */
#include "engine/paxos/member.h"
#include "engine/paxos/timers.h"
#include "unit/support/paxos_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { HEARTBEAT_MS = 5000, LEADER = 1 << 1, OTHER = 1 << 2 };

static struct paxos_rig rig;

static void await_round(void)
{
    do {
        paxos_rig_tick(&rig);
    } while (paxos_rig_sent_now(&rig, PAXOS_HEARTBEAT, 1) == nullptr);
}

/* The seats of this mask reply to the round that has just begun. */
static void reply(uint32_t seats)
{
    uint64_t round = paxos_rig_sent_now(&rig, PAXOS_HEARTBEAT, 1)->heartbeat.round;
    for (uint32_t seat = 1; seat < 3; seat++) {
        struct paxos_message message =
            paxos_rig_message(PAXOS_HEARTBEAT_REPLY, seat, &rig);
        message.heartbeat_reply =
            (struct paxos_heartbeat_reply){.round = round,
                                           .my_ballot = paxos_rig_ballot(seat == 1, seat),
                                           .leader = paxos_rig_ballot(1, 1),
                                           .happy = 1};
        if ((seats >> seat & 1u) != 0) {
            paxos_rig_receive(&rig, &message);
        }
    }
}

static uint64_t time_round_ms(uint32_t replying)
{
    uint64_t began_ms = rig.now_ms;
    reply(replying);
    await_round();
    return rig.now_ms - began_ms;
}

static int set_up(void **state)
{
    (void)state;
    paxos_rig_init(&rig, 0, 3);
    paxos_set_timers(&rig.settings, HEARTBEAT_MS);
    paxos_rig_start(&rig);
    paxos_rig_open_gate(&rig);
    paxos_rig_follow(&rig, paxos_rig_ballot(1, 1), 0);
    await_round();
    (void)time_round_ms(LEADER | OTHER);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    paxos_rig_fini(&rig);
    return 0;
}

static void
an_idle_follower_asks_its_leader_each_second_and_all_within_three(void **state)
{
    (void)state;
    uint64_t asked_ms = rig.now_ms;
    for (int i = 0; i < 30; i++) {
        assert_in_range(time_round_ms(LEADER | OTHER), 1, 999);
        assert_in_range(rig.now_ms - asked_ms, 1, 2999);
        asked_ms = paxos_rig_sent_now(&rig, PAXOS_HEARTBEAT, 2) != nullptr ? rig.now_ms
                                                                           : asked_ms;
    }
}

static void a_round_waits_long_for_the_leader(void **state)
{
    (void)state;
    assert_int_equal(time_round_ms(OTHER), 3 * HEARTBEAT_MS);
}

static void a_round_waits_briefly_for_a_node_that_it_does_not_need(void **state)
{
    (void)state;
    assert_int_equal(time_round_ms(LEADER), 3 * TIMERS_ROUND_MAX_MS);
}

/* Otherwise their clones would be dialed (Z9). */
static void voters_that_fall_silent_together_are_no_minority(void **state)
{
    (void)state;
    paxos_rig_wait(&rig, 500);
    const struct paxos_message hello = paxos_rig_hello(&rig, 2);
    paxos_rig_receive(&rig, &hello);
    assert_true(paxos_move_of(rig.core, 1).is_minority);
    while (!paxos_move_of(rig.core, 1).is_silent) {
        paxos_rig_tick(&rig);
    }
    assert_false(paxos_move_of(rig.core, 1).is_minority);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(an_idle_follower_asks_its_leader_each_second_and_all_within_three),
        TEST(a_round_waits_long_for_the_leader),
        TEST(a_round_waits_briefly_for_a_node_that_it_does_not_need),
        TEST(voters_that_fall_silent_together_are_no_minority),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
