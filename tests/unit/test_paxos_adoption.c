/* Votes of adopted directories (M8). The core is member 0 of three. */
#include "engine/paxos/core.h"
#include "unit/support/paxos_rig.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct paxos_rig rig;

static void start(uint32_t is_adopted)
{
    paxos_rig_init(&rig, 0, 3);
    rig.recovered.config.is_adopted = is_adopted;
    paxos_rig_start(&rig);
    paxos_rig_open_gate(&rig);
}

static int stop(void **state)
{
    (void)state;
    paxos_rig_fini(&rig);
    return 0;
}

static void hear_promise(uint32_t member, uint32_t is_adopted)
{
    struct paxos_message message = paxos_rig_promise_from(&rig, member);
    message.promise.is_adopted = is_adopted;
    rig.core->election.heard_now |= 1u << member;
    paxos_rig_receive(&rig, &message);
    paxos_rig_persisted(&rig);
}

/* With the promise of member 1. */
static void lead(uint32_t is_adopted, uint32_t is_peer_adopted)
{
    start(is_adopted);
    paxos_rig_take_over(&rig);
    paxos_rig_persisted(&rig);
    hear_promise(1, is_peer_adopted);
    assert_int_equal(rig.view.role, PAXOS_LEADER);
}

static void hear_accepted(cs_slot slot)
{
    const struct paxos_message message = paxos_rig_accepted_from(&rig, 1, slot);
    paxos_rig_receive(&rig, &message);
}

static void an_adopted_leader_jumps_unless_the_others_are_a_quorum(void **state)
{
    (void)state;
    lead(1, 0);
    assert_true(rig.view.needs_jump);
    hear_promise(2, 0);
    assert_false(rig.view.needs_jump);
}

static void an_original_that_depends_on_a_copy_jumps_once(void **state)
{
    (void)state;
    lead(0, 1);
    assert_true(rig.view.needs_jump);
    assert_int_equal(paxos_rig_propose(&rig), 1);
    hear_promise(2, 1);
    assert_int_equal(rig.view.role, PAXOS_LEADER);
    assert_false(rig.view.needs_jump);
}

static void an_intact_quorum_takes_a_copy_without_a_jump(void **state)
{
    (void)state;
    lead(0, 0);
    assert_int_equal(paxos_rig_propose(&rig), 1);
    hear_promise(2, 1);
    assert_int_equal(rig.view.role, PAXOS_LEADER);
    assert_false(rig.view.needs_jump);
}

static void a_leader_whose_quorum_has_restarted_gives_way_to_a_copy(void **state)
{
    (void)state;
    lead(0, 0);
    assert_int_equal(paxos_rig_propose(&rig), 1);
    rig.core->peers[1].seen.boot = rig.core->peers[1].promise_boot + 1;
    hear_promise(2, 1);
    assert_int_equal(rig.view.role, PAXOS_FOLLOWER);
}

static void a_leader_whose_quorum_is_silent_gives_way_to_a_copy(void **state)
{
    (void)state;
    lead(0, 0);
    assert_int_equal(paxos_rig_propose(&rig), 1);
    struct election *election = &rig.core->election;
    election->heard_now = election->heard_last = election->heard_before = 0;
    hear_promise(2, 1);
    assert_int_equal(rig.view.role, PAXOS_FOLLOWER);
}

static void a_promise_without_a_vote_is_no_part_of_an_intact_quorum(void **state)
{
    (void)state;
    lead(0, 1);
    struct paxos_message message = paxos_rig_promise_from(&rig, 2);
    message.promise.abstains = 1;
    rig.core->election.heard_now |= 1u << 2;
    paxos_rig_receive(&rig, &message);
    assert_true(rig.view.needs_jump);
}

static void a_leader_stays_adopted_until_its_jump_is_decided(void **state)
{
    (void)state;
    lead(1, 1);
    hear_accepted(0);
    assert_int_equal(paxos_rig_propose(&rig), 1);
    paxos_rig_persisted(&rig);
    assert_int_equal(paxos_config_of(rig.core)->is_adopted, 1);
    hear_accepted(1);
    assert_int_equal(rig.effects.persist.kind, PAXOS_PERSIST_CONFIG);
    assert_int_equal(paxos_config_of(rig.core)->is_adopted, 0);
}

static uint32_t is_promise_adopted(uint32_t round)
{
    const struct paxos_message message =
        paxos_rig_prepare(&rig, paxos_rig_ballot(round, 1));
    paxos_rig_receive(&rig, &message);
    return paxos_rig_sent_after_sync(&rig, PAXOS_PROMISE, 1)->promise.is_adopted;
}

static void a_follower_stays_adopted_until_a_new_entry_is_decided(void **state)
{
    (void)state;
    start(1);
    paxos_rig_follow(&rig, paxos_rig_ballot(1, 1), 2);
    struct paxos_message accept = paxos_rig_accept(&rig, rig.view.promised, 1, 1);
    accept.accept.decided = 2;
    paxos_rig_receive(&rig, &accept);
    paxos_rig_persisted(&rig);
    assert_int_equal(rig.view.decided, 2);
    assert_int_equal(is_promise_adopted(1), 1);
    accept = paxos_rig_accept(&rig, rig.view.promised, 2, 0);
    accept.accept.decided = 3;
    paxos_rig_receive(&rig, &accept);
    assert_int_equal(is_promise_adopted(2), 0);
}

static void a_changed_config_leaves_a_follower_adopted(void **state)
{
    (void)state;
    start(1);
    paxos_rig_promise(&rig, paxos_rig_ballot(1, 1));
    struct paxos_message sync = paxos_rig_sync(&rig, rig.view.promised, 1);
    sync.accept_sync.config = config_complete(rig.core);
    sync.accept_sync.config.generation = 1;
    sync.accept_sync.config.is_adopted = 0;
    paxos_rig_receive(&rig, &sync);
    assert_int_equal(paxos_config_of(rig.core)->generation, 1);
    assert_int_equal(paxos_config_of(rig.core)->is_adopted, 1);
}

static void a_stale_only_voter_that_goes_on_is_adopted(void **state)
{
    (void)state;
    paxos_rig_init(&rig, 0, 1);
    rig.recovered.config.is_joining = 1;
    rig.settings.incarnation.low++;
    paxos_rig_start(&rig);
    paxos_rig_wait(&rig, (uint64_t)2 * MEMBER_SILENT_MS);
    assert_int_equal(paxos_config_of(rig.core)->is_joining, 0);
    assert_int_equal(paxos_config_of(rig.core)->is_adopted, 1);
}

#define TEST(name) cmocka_unit_test_teardown(name, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_adopted_leader_jumps_unless_the_others_are_a_quorum),
        TEST(an_original_that_depends_on_a_copy_jumps_once),
        TEST(an_intact_quorum_takes_a_copy_without_a_jump),
        TEST(a_leader_whose_quorum_has_restarted_gives_way_to_a_copy),
        TEST(a_leader_whose_quorum_is_silent_gives_way_to_a_copy),
        TEST(a_promise_without_a_vote_is_no_part_of_an_intact_quorum),
        TEST(a_leader_stays_adopted_until_its_jump_is_decided),
        TEST(a_follower_stays_adopted_until_a_new_entry_is_decided),
        TEST(a_changed_config_leaves_a_follower_adopted),
        TEST(a_stale_only_voter_that_goes_on_is_adopted),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
