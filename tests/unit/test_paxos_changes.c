/* When a leader changes members (Z1, Z3, Z4, Z6, Z7). tests/scenarios has whole changes. */
#include "unit/support/changed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { SECOND = 2, THIRD = 4, FOURTH = 8, ALL = 0x7e, TALK_MS = 50 }; // masks of peers

static void promise(struct paxos_rig *rig, uint32_t seats)
{
    for (uint32_t seat = 1; seat < rig->settings.member_count; seat++) {
        struct paxos_message message = paxos_rig_promise_from(rig, seat);
        if (mask_has(seats, seat)) {
            paxos_rig_receive(rig, &message);
        }
    }
}

static void ack(struct paxos_rig *rig, uint32_t seats)
{
    for (uint32_t seat = 1; seat < rig->settings.member_count; seat++) {
        struct paxos_message message =
            paxos_rig_accepted_from(rig, seat, rig->view.length);
        message.accepted.stream = rig->core->peers[seat].stream;
        if (mask_has(seats, seat)) {
            paxos_rig_receive(rig, &message);
        }
    }
}

/* These seats reply to heartbeats for this time, or until the core takes another ballot. */
static void talk(struct paxos_rig *rig, uint32_t seats, uint64_t ms)
{
    uint64_t until_ms = rig->now_ms + ms;
    while (rig->view.role == PAXOS_LEADER && rig->now_ms < until_ms) {
        for (uint32_t seat = 1; seat < rig->settings.member_count; seat++) {
            struct paxos_message reply =
                paxos_rig_message(PAXOS_HEARTBEAT_REPLY, seat, rig);
            reply.heartbeat_reply.round = rig->core->election.round;
            if (mask_has(seats, seat)) {
                paxos_rig_receive(rig, &reply);
            }
        }
        paxos_rig_tick(rig);
    }
}

/* A leader that all have promised, and that these seats have acknowledged. */
static void lead(struct paxos_rig *rig, const char *seats, uint32_t acks)
{
    changed_make(rig, seats);
    paxos_rig_lead(rig);
    promise(rig, ALL);
    ack(rig, acks);
    talk(rig, ALL, TALK_MS);
}

static uint32_t request(struct paxos_rig *rig, uint64_t id, uint32_t kind, uint32_t seat)
{
    struct paxos_event event = {.type = PAXOS_EVENT_CHANGE,
                                .change = {id, paxos_rig_name(seat), kind, 0, 0, 0}};
    paxos_rig_step(rig, &event);
    return rig->effects.answer.verdict;
}

static uint32_t voters_of(const struct paxos_rig *rig)
{
    return paxos_config_voters(paxos_config_of(rig->core));
}

/* guest_id(seat) asks for that seat. */
static struct paxos_message application(struct paxos_rig *rig, uint32_t seat)
{
    struct paxos_message message = paxos_rig_message(PAXOS_CONFIG, seat, rig);
    message.from_incarnation = guest_id(seat);
    message.config_message = (struct paxos_config_message){.config.is_joining = 1,
                                                           .name = paxos_rig_name(seat),
                                                           .joins = 1};
    return message;
}

/* An applicant that is reached also replies at its address. */
static void apply(struct paxos_rig *rig, uint32_t seat, bool is_reached)
{
    struct paxos_message message = application(rig, seat);
    paxos_rig_receive(rig, &message);
    message.type = PAXOS_MEMBERS;
    message.members =
        (struct paxos_members){.config.is_joining = 1, .answers = rig->settings.nonce};
    if (is_reached) {
        paxos_rig_receive(rig, &message);
    }
}

static void only_a_settled_leader_changes_members(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead(&rig, "vvv", 0); // it has decided all that it inherited, which is nothing
    assert_int_equal(request(&rig, 1, PAXOS_CHANGE_REMOVE, 2), PAXOS_VERDICT_NONE);
    assert_int_equal(rig.view.role, PAXOS_LEADER);
    ack(&rig, SECOND);
    (void)request(&rig, 1, PAXOS_CHANGE_REMOVE, 2);
    assert_int_equal(rig.view.role, PAXOS_PREPARING);
    paxos_rig_persisted(&rig);
    assert_int_equal(voters_of(&rig), 7); // not with the promise (Z1)
    promise(&rig, SECOND);
    assert_int_equal(rig.effects.persist.kind, PAXOS_PERSIST_SYNC);
    assert_int_equal(voters_of(&rig), 3);
    const struct paxos_message *sync = paxos_rig_sent_now(&rig, PAXOS_ACCEPT_SYNC, 1);
    assert_int_equal(sync->accept_sync.config.generation, GENERATION + 1);
    // The leader's own vote settles the ballot only once it is durable.
    ack(&rig, SECOND);
    assert_int_equal(request(&rig, 1, PAXOS_CHANGE_REMOVE, 2), PAXOS_VERDICT_NONE);
    paxos_rig_persisted(&rig);
    assert_int_equal(paxos_rig_sent_now(&rig, PAXOS_CONFIG, 2)->config_message.is_settled,
                     1);
    assert_int_equal(request(&rig, 1, PAXOS_CHANGE_REMOVE, 2), PAXOS_VERDICT_DONE);
    paxos_rig_fini(&rig);
}

static void a_change_is_dropped_if_another_ballot_came_between(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead(&rig, "vvv", ALL);
    uint32_t round = rig.view.accepted.round;
    struct paxos_message reply = paxos_rig_message(PAXOS_HEARTBEAT_REPLY, 1, &rig);
    reply.heartbeat_reply.round = rig.core->election.round;
    reply.heartbeat_reply.promised = paxos_rig_ballot(round + 1, 1);
    paxos_rig_receive(&rig, &reply);
    (void)request(&rig, 1, PAXOS_CHANGE_REMOVE, 2);
    paxos_rig_persisted(&rig);
    changed_promise(&rig, 1, round + 1, changed_config("vvvl", GENERATION + 1));
    assert_int_equal(rig.view.role, PAXOS_LEADER);
    assert_int_equal(rig.view.members, 15);
    paxos_rig_fini(&rig);
}

static void the_first_change_keeps_the_members(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_make_leader(&rig);
    ack(&rig, SECOND);
    talk(&rig, ALL, TALK_MS);
    (void)request(&rig, 1, PAXOS_CHANGE_REMOVE, 2);
    paxos_rig_persisted(&rig);
    promise(&rig, SECOND);
    assert_int_equal(paxos_config_of(rig.core)->generation, 1);
    assert_true(paxos_config_is_valid(paxos_config_of(rig.core)));
    assert_int_equal(voters_of(&rig), 7);
    paxos_rig_fini(&rig);
}

static void a_founder_has_the_name_that_it_states(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_make_leader(&rig);
    struct paxos_message message = paxos_rig_message(PAXOS_CONFIG, 2, &rig);
    message.config_message.name = 1234;
    message.from_incarnation = guest_id(2);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(config_complete(rig.core).name[2], paxos_rig_name(2));
    message.from_incarnation = paxos_rig_incarnation(2);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(config_complete(rig.core).name[2], 1234);
    paxos_rig_fini(&rig);
}

static void an_applicant_is_admitted_once_it_is_reached(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead(&rig, "vvv", ALL);
    struct paxos_message stray = application(&rig, 3);
    stray.config_message.joins = 0; // a stale directory would undo its own removal
    paxos_rig_receive(&rig, &stray);
    assert_null(paxos_rig_sent_after_sync(&rig, PAXOS_MEMBERS, 3));
    stray.config_message.joins = 1; // also with --join
    stray.config_message.config = changed_config("vvvv", GENERATION - 1);
    stray.config_message.config.is_joining = 1;
    paxos_rig_receive(&rig, &stray);
    assert_null(paxos_rig_sent_after_sync(&rig, PAXOS_MEMBERS, 3));
    apply(&rig, 3, false);
    assert_true(paxos_route_of(rig.core, 3).is_applicant);
    talk(&rig, ALL, 2 * (uint64_t)SILENT_MS);
    assert_int_equal(rig.view.role, PAXOS_LEADER);
    assert_int_equal(paxos_route_of(rig.core, 3).name, 0);
    apply(&rig, 3, true);
    talk(&rig, ALL, 4 * (uint64_t)TALK_MS);
    paxos_rig_persisted(&rig);
    promise(&rig, SECOND);
    assert_int_equal(paxos_config_of(rig.core)->learners, FOURTH);
    paxos_rig_persisted(&rig);
    // It gets no log before the ballot is settled (Z7).
    struct paxos_message promised = paxos_rig_promise_from(&rig, 3);
    promised.from_incarnation = guest_id(3);
    promised.promise.abstains = 1;
    paxos_rig_receive(&rig, &promised);
    assert_null(paxos_rig_sent_now(&rig, PAXOS_ACCEPT_SYNC, 3));
    ack(&rig, SECOND);
    assert_non_null(paxos_rig_sent_now(&rig, PAXOS_ACCEPT_SYNC, 3));
    paxos_rig_fini(&rig);
}

static void an_applicant_replaces_only_a_silent_member_and_not_its_vote(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead(&rig, "vvv", ALL);
    apply(&rig, 2, true);
    talk(&rig, SECOND, SILENT_MS);
    assert_int_equal(rig.view.role, PAXOS_LEADER);
    apply(&rig, 2, true);
    talk(&rig, SECOND, 4 * (uint64_t)TALK_MS);
    paxos_rig_persisted(&rig);
    promise(&rig, SECOND);
    assert_true(config_lists(paxos_config_of(rig.core), 2, guest_id(2)));
    assert_int_equal(voters_of(&rig), 3);
    paxos_rig_fini(&rig);
}

static void a_leader_without_a_quorum_begins_no_change(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead(&rig, "vvv", ALL);
    talk(&rig, 0, 2 * (uint64_t)SILENT_MS);
    apply(&rig, 3, true);
    talk(&rig, 0, 4 * (uint64_t)TALK_MS);
    assert_int_equal(rig.view.role, PAXOS_LEADER);
    talk(&rig, ALL, 8 * (uint64_t)TALK_MS);
    assert_int_equal(rig.view.role, PAXOS_PREPARING);
    paxos_rig_fini(&rig);
}

static void a_stale_directory_may_have_forgotten_a_former_founder(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead(&rig, "vvv", ALL);
    talk(&rig, SECOND, SILENT_MS);
    struct paxos_message message = application(&rig, 2);
    message.config_message.config = changed_config("vvvv", 0);
    message.config_message.config.is_joining = 1;
    message.config_message.config.name[3] = 0;
    paxos_rig_receive(&rig, &message);
    assert_true(id_equal(paxos_route_of(rig.core, 2).incarnation, guest_id(2)));
    paxos_rig_fini(&rig);
}

static void only_an_empty_directory_can_ask_to_be_a_replica(void **state)
{
    (void)state;
    for (int is_copy = 0; is_copy <= 1; is_copy++) {
        struct paxos_rig rig;
        lead(&rig, "vvv", ALL);
        talk(&rig, SECOND, SILENT_MS);
        struct paxos_message message = application(&rig, 2);
        message.config_message.is_replica = 1;
        if (is_copy != 0) {
            message.config_message.config = *paxos_config_of(rig.core);
            message.config_message.config.is_joining = 1;
        }
        paxos_rig_receive(&rig, &message);
        assert_true(id_equal(rig.core->peers[2].applicant.incarnation, guest_id(2)));
        assert_int_equal(rig.core->peers[2].applicant.is_replica, is_copy == 0);
        paxos_rig_fini(&rig);
    }
}

static void a_learner_is_promoted_once_it_has_caught_up(void **state)
{
    (void)state;
    struct paxos_rig rig;
    changed_make(&rig, "vvl");
    paxos_rig_lead(&rig);
    promise(&rig, ALL);
    ack(&rig, ALL);
    for (uint32_t i = 0; i <= rig.settings.window_entries; i++) {
        assert_int_not_equal(paxos_rig_propose(&rig), 0);
        paxos_rig_persisted(&rig);
        ack(&rig, SECOND);
    }
    talk(&rig, ALL, 4 * (uint64_t)TALK_MS);
    assert_int_equal(rig.view.role, PAXOS_LEADER);
    ack(&rig, THIRD);
    talk(&rig, ALL, 4 * (uint64_t)TALK_MS);
    paxos_rig_persisted(&rig);
    promise(&rig, SECOND);
    assert_int_equal(voters_of(&rig), 7);
    paxos_rig_fini(&rig);
}

static void a_refused_or_delayed_request_never_acts(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead(&rig, "vvv", ALL);
    talk(&rig, SECOND, SILENT_MS);
    assert_int_equal(request(&rig, 1, PAXOS_CHANGE_DEMOTE, 1), PAXOS_VERDICT_DOWN);
    assert_int_equal(rig.effects.answer.about, 2);
    talk(&rig, ALL, TALK_MS);
    assert_int_equal(request(&rig, 1, PAXOS_CHANGE_DEMOTE, 1), PAXOS_VERDICT_DOWN);
    assert_int_equal(request(&rig, 2, PAXOS_CHANGE_PROMOTE, 5), PAXOS_VERDICT_UNKNOWN);
    struct paxos_message message = paxos_rig_message(PAXOS_CHANGE, 1, &rig);
    message.change =
        (struct paxos_change){3, paxos_rig_name(1), PAXOS_CHANGE_DEMOTE, 0, 0, 0};
    message.ballot = paxos_rig_ballot(FIRST_ROUND - 1, 0);
    paxos_rig_must_ignore(&rig, &message);
    message.ballot = rig.view.promised;
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.view.role, PAXOS_PREPARING);
    paxos_rig_fini(&rig);
}

static void only_the_present_leader_gives_a_verdict(void **state)
{
    (void)state;
    struct paxos_rig rig;
    changed_make(&rig, "vvv");
    paxos_rig_follow(&rig, paxos_rig_ballot(FIRST_ROUND + 1, 1), 0);
    assert_int_equal(request(&rig, 1, PAXOS_CHANGE_REMOVE, 2), PAXOS_VERDICT_NONE);
    struct paxos_message reply = paxos_rig_message(PAXOS_CHANGE_REPLY, 1, &rig);
    reply.change = paxos_rig_sent_now(&rig, PAXOS_CHANGE, 1)->change;
    reply.change.verdict = PAXOS_VERDICT_DOWN;
    reply.ballot = paxos_rig_ballot(FIRST_ROUND, 1);
    paxos_rig_receive(&rig, &reply);
    assert_int_equal(rig.effects.answer.id, 0);
    reply.ballot = rig.view.promised;
    paxos_rig_receive(&rig, &reply);
    assert_int_equal(rig.effects.answer.verdict, PAXOS_VERDICT_DOWN);
    paxos_rig_fini(&rig);
}

/* It may have joined with the directory of a copy that went its own way (Z8). */
static void a_learner_with_another_log_does_not_stop_the_leader(void **state)
{
    (void)state;
    struct paxos_rig rig;
    changed_make(&rig, "vvvl");
    paxos_rig_lead(&rig);
    (void)paxos_rig_propose(&rig);
    paxos_rig_persisted(&rig);
    ack(&rig, SECOND);
    struct paxos_message message = paxos_rig_promise_from(&rig, 3);
    message.promise = (struct paxos_promise){.abstains = 1, .decided = 9, .length = 9};
    paxos_rig_must_ignore(&rig, &message);
    message = paxos_rig_message(PAXOS_NACK, 3, &rig);
    message.ballot = message.nack.promised = rig.view.promised;
    paxos_rig_must_ignore(&rig, &message);
    assert_int_equal(rig.view.role, PAXOS_LEADER);
    message = paxos_rig_message(PAXOS_HEARTBEAT_REPLY, 3, &rig);
    message.heartbeat_reply.decided = 1; // with another chain
    paxos_rig_must_ignore(&rig, &message);
    paxos_rig_set_sender(&message, 2);
    paxos_rig_must_halt(&rig, &message, PAXOS_HALT_DIVERGED);
    paxos_rig_fini(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_settled_leader_changes_members),
        cmocka_unit_test(a_change_is_dropped_if_another_ballot_came_between),
        cmocka_unit_test(the_first_change_keeps_the_members),
        cmocka_unit_test(a_founder_has_the_name_that_it_states),
        cmocka_unit_test(an_applicant_is_admitted_once_it_is_reached),
        cmocka_unit_test(an_applicant_replaces_only_a_silent_member_and_not_its_vote),
        cmocka_unit_test(a_leader_without_a_quorum_begins_no_change),
        cmocka_unit_test(a_stale_directory_may_have_forgotten_a_former_founder),
        cmocka_unit_test(only_an_empty_directory_can_ask_to_be_a_replica),
        cmocka_unit_test(a_learner_is_promoted_once_it_has_caught_up),
        cmocka_unit_test(a_refused_or_delayed_request_never_acts),
        cmocka_unit_test(only_the_present_leader_gives_a_verdict),
        cmocka_unit_test(a_learner_with_another_log_does_not_stop_the_leader),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
