/* Directories from before release 0.5.0 that disagree about a member (Z19). */
#include "unit/support/changed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { ROUND = 9 };

static struct paxos_config appoint(struct paxos_config config)
{
    config.incarnation[GUEST_SEAT] = guest_id(0);
    config.node[GUEST_SEAT] = config_node_of(guest_id(0));
    config.named[GUEST_SEAT] = FIRST_ROUND;
    return config;
}

/* Starts seat 0 with the appointment. Returns the Config from before it. */
static struct paxos_config start_with_appointment(struct paxos_rig *rig)
{
    paxos_rig_init(rig, 0, 3);
    const struct paxos_config original = rig->recovered.config;
    rig->recovered.config = appoint(original);
    paxos_rig_start(rig);
    paxos_rig_open_gate(rig);
    return original;
}

static struct paxos_message
roster_of(struct paxos_rig *rig, uint32_t from, struct paxos_config config)
{
    for (uint32_t seat = 0; seat < config.member_count; seat++) {
        config.name[seat] = paxos_rig_name(seat);
        config.founders ^= config.incarnation[seat].high ^ config.incarnation[seat].low;
    }
    config.is_joining = 0;
    return changed_roster(rig, from, FIRST_ROUND, config);
}

/* Returns the halt that follows once the peer has had time to hear this node. */
static uint32_t hear_and_wait(struct paxos_rig *rig, const struct paxos_message *roster)
{
    paxos_rig_receive(rig, roster);
    assert_int_equal(rig->effects.halt, PAXOS_HALT_NONE);
    rig->now_ms += SILENT_MS;
    paxos_rig_step(rig, &(struct paxos_event){.type = PAXOS_EVENT_TICK});
    return rig->effects.halt;
}

static void a_member_counts_only_once_it_has_shown_the_same_founders(void **state)
{
    (void)state;
    struct paxos_rig rig;
    const struct paxos_config original = start_with_appointment(&rig);
    struct paxos_message prepare = paxos_rig_prepare(&rig, paxos_rig_ballot(ROUND, 1));
    paxos_rig_must_ignore(&rig, &prepare);
    struct paxos_message roster = roster_of(&rig, 1, original);
    roster.ballot = (struct paxos_ballot){}; // it abstains, and so halts no node
    paxos_rig_receive(&rig, &roster);
    paxos_rig_must_ignore(&rig, &prepare);
    roster = roster_of(&rig, 1, rig.recovered.config);
    paxos_rig_receive(&rig, &roster);
    paxos_rig_receive(&rig, &prepare);
    assert_non_null(paxos_rig_sent_after_sync(&rig, PAXOS_PROMISE, 1));
    paxos_rig_fini(&rig);
}

static void both_sides_of_an_unfinished_appointment_halt(void **state)
{
    (void)state;
    struct paxos_rig rig;
    const struct paxos_config original = start_with_appointment(&rig);
    struct paxos_message roster = roster_of(&rig, 1, original);
    assert_int_equal(hear_and_wait(&rig, &roster), PAXOS_HALT_APPOINTMENT);
    assert_int_equal(rig.view.last_token, rig.recovered.token);
    paxos_rig_fini(&rig);

    paxos_rig_make(&rig);
    roster = roster_of(&rig, 1, appoint(original));
    assert_int_equal(hear_and_wait(&rig, &roster), PAXOS_HALT_APPOINTMENT);
    paxos_rig_fini(&rig);
}

static void an_appointed_learner_without_that_config_halts(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_init(&rig, GUEST_SEAT, 3);
    rig.recovered.config.is_joining = 1;
    rig.settings.incarnation = guest_id(0);
    paxos_rig_start(&rig);
    struct paxos_message roster = roster_of(&rig, 1, appoint(rig.recovered.config));
    assert_int_equal(hear_and_wait(&rig, &roster), PAXOS_HALT_APPOINTMENT);
    paxos_rig_fini(&rig);
}

static void a_node_becomes_a_learner_if_the_others_have_a_leader(void **state)
{
    (void)state;
    struct paxos_rig rig;
    const struct paxos_config original = start_with_appointment(&rig);
    struct paxos_message roster = roster_of(&rig, 1, original);
    roster.config_message.is_settled = 1;
    paxos_rig_must_halt(&rig, &roster, PAXOS_HALT_AMNESIA);
    paxos_rig_fini(&rig);
}

static void a_node_that_finds_a_leader_in_time_goes_on(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_make(&rig);
    struct paxos_config other = appoint(rig.recovered.config);
    struct paxos_message roster = roster_of(&rig, 1, other);
    paxos_rig_receive(&rig, &roster);
    paxos_rig_follow(&rig, paxos_rig_ballot(ROUND, GUEST_SEAT), 1);
    assert_int_equal(hear_and_wait(&rig, &roster), PAXOS_HALT_NONE);
    paxos_rig_fini(&rig);
}

static void neither_a_replaced_directory_nor_a_latecomer_stops_a_member(void **state)
{
    (void)state;
    struct paxos_rig rig;
    const struct paxos_config original = start_with_appointment(&rig);
    struct paxos_message roster = roster_of(&rig, GUEST_SEAT, original);
    assert_int_equal(hear_and_wait(&rig, &roster), PAXOS_HALT_NONE);
    paxos_rig_fini(&rig);

    (void)paxos_rig_make_follower(&rig, 1);
    roster = roster_of(&rig, 1, appoint(original));
    roster.config_message.is_settled = 1; // a delayed message
    assert_int_equal(hear_and_wait(&rig, &roster), PAXOS_HALT_NONE);
    paxos_rig_fini(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_counts_only_once_it_has_shown_the_same_founders),
        cmocka_unit_test(both_sides_of_an_unfinished_appointment_halt),
        cmocka_unit_test(an_appointed_learner_without_that_config_halts),
        cmocka_unit_test(a_node_becomes_a_learner_if_the_others_have_a_leader),
        cmocka_unit_test(a_node_that_finds_a_leader_in_time_goes_on),
        cmocka_unit_test(neither_a_replaced_directory_nor_a_latecomer_stops_a_member),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
