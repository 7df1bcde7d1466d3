/* The Config that a node follows, the nodes that it answers, and those that it counts (Z2, Z5). */
#include "unit/support/changed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { LATER = FIRST_ROUND + 1 };

/* The core prepares a ballot far above LATER. */
static void prepare(struct paxos_rig *rig, const char *seats)
{
    changed_init(rig, seats);
    rig->recovered.promised = paxos_rig_ballot(2 * LATER, 1);
    paxos_rig_start(rig);
    paxos_rig_open_gate(rig);
    paxos_rig_take_over(rig);
    paxos_rig_persisted(rig);
}

static void hear(struct paxos_rig *rig, uint32_t round, struct paxos_config config)
{
    struct paxos_message message = changed_roster(rig, 1, round, config);
    paxos_rig_receive(rig, &message);
}

static void config_changes_with_the_log_and_travels_with_promises(void **state)
{
    (void)state;
    struct paxos_rig rig;
    changed_make(&rig, "vvv");
    paxos_rig_promise(&rig, paxos_rig_ballot(LATER, 1));
    struct paxos_message message = paxos_rig_sync(&rig, rig.view.promised, 1);
    message.accept_sync.config = changed_config("-vv", GENERATION + 1);
    paxos_rig_must_ignore(&rig, &message); // it lacks the receiver
    message.accept_sync.config = changed_config("lll", GENERATION + 1);
    paxos_rig_must_ignore(&rig, &message);
    const struct paxos_config next = changed_config("rvv", GENERATION + 1);
    message.accept_sync.config = next;
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.effects.persist.kind, PAXOS_PERSIST_SYNC);
    assert_memory_equal(paxos_config_of(rig.core), &next, sizeof next);
    assert_false(election_is_eligible(rig.core));
    // It may have missed its promotion, so it does not abstain.
    message = paxos_rig_prepare(&rig, paxos_rig_ballot(LATER + 1, 2));
    paxos_rig_receive(&rig, &message);
    const struct paxos_promise *promise =
        &paxos_rig_sent_after_sync(&rig, PAXOS_PROMISE, 2)->promise;
    assert_int_equal(promise->abstains, 0);
    assert_memory_equal(&promise->config, &next, sizeof next);
    paxos_rig_fini(&rig);
}

static void phase_1_counts_the_voters_of_the_best_log(void **state)
{
    (void)state;
    struct paxos_rig rig;
    prepare(&rig, "vvvll");
    const struct paxos_config next = changed_config("vvvvl", GENERATION + 1);
    changed_promise(&rig, 4, FIRST_ROUND, changed_config("vvvll", GENERATION));
    assert_int_equal(rig.view.role, PAXOS_PREPARING);
    changed_promise(&rig, 1, LATER, next); // a quorum of its own Config
    assert_int_equal(rig.view.role, PAXOS_PREPARING);
    changed_promise(&rig, 3, FIRST_ROUND, changed_config("vvvll", GENERATION));
    assert_int_equal(rig.view.role, PAXOS_LEADER);
    assert_memory_equal(paxos_config_of(rig.core), &next, sizeof next);
    paxos_rig_fini(&rig);
}

static void a_proposer_without_a_vote_in_the_best_config_gives_up(void **state)
{
    (void)state;
    struct paxos_rig rig;
    prepare(&rig, "vvv");
    changed_promise(&rig, 1, LATER, changed_config("rvv", GENERATION + 1));
    assert_int_equal(rig.view.role, PAXOS_FOLLOWER);
    paxos_rig_fini(&rig);
}

static void a_promise_counts_for_its_directory_not_for_its_seat(void **state)
{
    (void)state;
    struct paxos_rig rig;
    changed_make(&rig, "vvv");
    hear(&rig, LATER, changed_config("vvL", GENERATION + 1));
    paxos_rig_take_over(&rig);
    paxos_rig_persisted(&rig);
    struct paxos_message message = paxos_rig_promise_from(&rig, 2);
    message.from_incarnation = guest_id(2);
    paxos_rig_receive(&rig, &message);
    assert_true(rig.core->peers[2].has_promised);
    assert_int_equal(rig.view.role, PAXOS_PREPARING);
    paxos_rig_fini(&rig);
}

static void only_voters_vouch_for_a_starting_node(void **state)
{
    (void)state;
    struct paxos_rig rig;
    changed_init(&rig, "vvvr");
    paxos_rig_start(&rig);
    struct paxos_message message = paxos_rig_hello_reply(&rig, 3);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.view.role, PAXOS_RECOVERING);
    message = paxos_rig_hello_reply(&rig, 2);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.view.role, PAXOS_FOLLOWER);
    paxos_rig_fini(&rig);
}

static void a_later_config_gives_contacts_while_its_holder_is_heard(void **state)
{
    (void)state;
    struct paxos_rig rig;
    changed_make(&rig, "vvv");
    hear(&rig, FIRST_ROUND - 1, changed_config("vv-v", GENERATION + 1));
    hear(&rig, LATER, changed_config("vv-v", GENERATION - 2));
    assert_int_equal(rig.view.members, 7);
    hear(&rig, LATER, changed_config("vv-v", GENERATION + 2));
    assert_int_equal(rig.view.members, 11);
    assert_int_equal(rig.view.peers, 14);
    assert_int_equal(paxos_route_of(rig.core, 3).name, paxos_rig_name(3));
    assert_int_equal(paxos_config_of(rig.core)->generation, GENERATION);
    struct paxos_message message =
        paxos_rig_prepare(&rig, paxos_rig_ballot(LATER + 1, 3));
    paxos_rig_receive(&rig, &message);
    assert_non_null(paxos_rig_sent_after_sync(&rig, PAXOS_PROMISE, 3));
    paxos_rig_wait(&rig, SILENT_MS + 2 * (uint64_t)rig.settings.resend_ms);
    assert_int_equal(rig.view.members, 7);
    assert_int_equal(paxos_route_of(rig.core, 3).name, 0);
    paxos_rig_fini(&rig);
}

static void a_new_contact_inherits_nothing_from_its_seat(void **state)
{
    (void)state;
    struct paxos_rig rig;
    changed_make(&rig, "vvv");
    struct paxos_message hello = paxos_rig_hello(&rig, 2);
    paxos_rig_receive(&rig, &hello);
    hear(&rig, LATER, changed_config("vvL", GENERATION + 1));
    assert_int_equal(paxos_member_of(rig.core, 2).boot, 0);
    assert_int_equal(paxos_watermarks_of(rig.core)[2].boot, hello.hello.boot);
    hear(&rig, LATER + 1, changed_config("vvv", GENERATION)); // that change was overtaken
    assert_int_equal(paxos_member_of(rig.core, 2).boot, hello.hello.boot);
    paxos_rig_follow(&rig, paxos_rig_ballot(LATER + 2, 1), 0);
    paxos_rig_promise(&rig, paxos_rig_ballot(LATER + 3, 1));
    struct paxos_message message = paxos_rig_sync(&rig, rig.view.promised, 0);
    message.accept_sync.config = changed_config("vvL", GENERATION + 1);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(paxos_watermarks_of(rig.core)[2].boot, 0);
    paxos_rig_fini(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(config_changes_with_the_log_and_travels_with_promises),
        cmocka_unit_test(phase_1_counts_the_voters_of_the_best_log),
        cmocka_unit_test(a_proposer_without_a_vote_in_the_best_config_gives_up),
        cmocka_unit_test(a_promise_counts_for_its_directory_not_for_its_seat),
        cmocka_unit_test(only_voters_vouch_for_a_starting_node),
        cmocka_unit_test(a_later_config_gives_contacts_while_its_holder_is_heard),
        cmocka_unit_test(a_new_contact_inherits_nothing_from_its_seat),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
