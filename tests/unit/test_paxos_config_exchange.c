/* What a node concludes about itself from the Configs of others (Z6, Z7, Z8). */
#include "unit/support/changed.h"

#include "engine/paxos/member.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

enum { LATER = FIRST_ROUND + 1, NEXT = GENERATION + 1 };

static struct paxos_message
settled(struct paxos_rig *rig, uint32_t round, const char *seats, uint32_t generation)
{
    struct paxos_message message =
        changed_roster(rig, 1, round, changed_config(seats, generation));
    message.config_message.is_settled = 1;
    return message;
}

static uint32_t hear(struct paxos_rig *rig, struct paxos_message message)
{
    paxos_rig_receive(rig, &message);
    return rig->effects.halt;
}

/* An empty directory with --join, at seat 0. */
static void start_empty(struct paxos_rig *rig)
{
    paxos_rig_init(rig, 0, 3);
    rig->recovered = (struct paxos_recovered){};
    rig->settings.joins = true;
    paxos_rig_start(rig);
}

static void start_stale(struct paxos_rig *rig, const char *seats)
{
    changed_init(rig, seats);
    rig->recovered.config.is_joining = 1;
    rig->settings.incarnation = guest_id(0);
    paxos_rig_start(rig);
}

static void a_member_leaves_only_for_a_later_settled_config(void **state)
{
    (void)state;
    struct paxos_rig rig;
    changed_make(&rig, "vvv");
    struct paxos_message unsettled = settled(&rig, LATER, "-vv", NEXT);
    unsettled.config_message.is_settled = 0;
    struct paxos_message foreign = settled(&rig, LATER, "-vv", NEXT);
    foreign.config_message.config.founders++;
    assert_int_equal(hear(&rig, unsettled), 0);
    assert_int_equal(hear(&rig, foreign), 0);
    assert_int_equal(hear(&rig, settled(&rig, FIRST_ROUND - 1, "-vv", NEXT)), 0);
    assert_int_equal(hear(&rig, settled(&rig, LATER, "-ll", NEXT)), 0); // invalid
    assert_int_equal(hear(&rig, settled(&rig, LATER, "-vv", NEXT)), PAXOS_HALT_REMOVED);
    paxos_rig_fini(&rig);
    changed_make(&rig, "vvv");
    assert_int_equal(hear(&rig, settled(&rig, LATER, "Lvv", NEXT)), PAXOS_HALT_REPLACED);
    paxos_rig_fini(&rig);
}

static void a_stranger_is_told_the_durable_config(void **state)
{
    (void)state;
    struct paxos_rig rig;
    changed_make(&rig, "vvv");
    struct paxos_message call = paxos_rig_hello(&rig, 5);
    paxos_rig_promise(&rig, paxos_rig_ballot(LATER, 1));
    (void)hear(&rig, paxos_rig_sync(&rig, rig.view.promised, 1));
    (void)hear(&rig, call);
    assert_true(ballot_is_none(paxos_rig_sent_now(&rig, PAXOS_CONFIG, 5)->ballot));
    paxos_rig_persisted(&rig);
    (void)hear(&rig, call);
    const struct paxos_message *reply = paxos_rig_sent_now(&rig, PAXOS_CONFIG, 5);
    assert_int_equal(reply->ballot.round, LATER);
    assert_int_equal(reply->config_message.is_reply, 1);
    assert_int_equal(reply->config_message.is_settled, 0);
    paxos_rig_fini(&rig);
}

/* It may have moved, and only the Config makes it state its address (Z9). */
static void a_member_that_calls_but_does_not_respond_is_told_the_config(void **state)
{
    (void)state;
    struct paxos_rig rig;
    changed_make(&rig, "vvv");
    paxos_rig_wait(&rig, (uint64_t)2 * rig.settings.stall_ms);
    (void)hear(&rig, paxos_rig_hello(&rig, 1));
    const struct paxos_message *reply = paxos_rig_sent_now(&rig, PAXOS_CONFIG, 1);
    assert_true(reply != nullptr && reply->config_message.is_reply == 1);
    paxos_rig_fini(&rig);
}

/* Returns the obstacle that a joining node finds in this reply. */
static uint32_t find_obstacle(struct paxos_rig *rig, struct paxos_message message)
{
    message.config_message.is_reply = 1;
    assert_int_equal(hear(rig, message), 0);
    return paxos_standing_of(rig->core).obstacle;
}

static void a_joining_node_learns_why_it_is_not_admitted(void **state)
{
    (void)state;
    struct paxos_rig rig;
    start_empty(&rig);
    struct paxos_message message = settled(&rig, LATER, "Vvvvvvv", NEXT);
    message.config_message.is_settled = 0;
    assert_int_equal(find_obstacle(&rig, message), PAXOS_OBSTACLE_NO_LEADER);
    message.config_message.is_settled = 1;
    assert_int_equal(find_obstacle(&rig, message), PAXOS_OBSTACLE_UNREACHED);
    message.config_message.answering = 1;
    assert_int_equal(find_obstacle(&rig, message), PAXOS_OBSTACLE_NAME);
    message.config_message.is_settled = 0; // a member lags, and later the quorum is lost
    assert_int_equal(find_obstacle(&rig, message), PAXOS_OBSTACLE_NAME);
    paxos_rig_wait(&rig, SILENT_MS + 200);
    assert_int_equal(paxos_standing_of(rig.core).obstacle, PAXOS_OBSTACLE_NO_LEADER);
    message.config_message.is_settled = 1;
    message.config_message.config.name[0] = paxos_rig_name(9);
    assert_int_equal(find_obstacle(&rig, message), PAXOS_OBSTACLE_FULL);
    message = settled(&rig, LATER + 1, "Vvv-vvv", NEXT + 1);
    message.config_message.config.name[0] = paxos_rig_name(9);
    assert_int_equal(hear(&rig, message), PAXOS_HALT_NEW_INDEX);
    assert_int_equal(rig.effects.halt_peer, 3);
    paxos_rig_fini(&rig);
}

static void an_empty_directory_takes_only_a_settled_admission(void **state)
{
    (void)state;
    struct paxos_rig rig;
    start_empty(&rig);
    struct paxos_message message = settled(&rig, LATER, "lvv", NEXT);
    message.config_message.is_settled = 0;
    assert_int_equal(hear(&rig, message), 0); // it only applies
    assert_int_equal(rig.effects.persist.kind, PAXOS_PERSIST_NONE);
    assert_true(rig.view.next_tick_ms <= rig.now_ms);
    paxos_rig_tick(&rig);
    assert_non_null(paxos_rig_sent_now(&rig, PAXOS_CONFIG, 1));
    paxos_rig_must_ignore(&rig, &message);
    assert_int_equal(hear(&rig, settled(&rig, LATER + 1, "-vv", GENERATION)), 0);
    assert_int_equal(hear(&rig, settled(&rig, LATER + 2, "lvv", NEXT)), 0);
    assert_int_equal(rig.effects.persist.kind, PAXOS_PERSIST_CONFIG);
    assert_int_equal(paxos_config_of(rig.core)->is_joining, 1);
    assert_int_equal(hear(&rig, settled(&rig, LATER + 1, "-vv", GENERATION)),
                     0); // delayed
    assert_int_equal(hear(&rig, settled(&rig, LATER + 3, "-vv", NEXT + 1)),
                     PAXOS_HALT_REMOVED);
    paxos_rig_fini(&rig);
}

static void an_empty_directory_remembers_a_member_that_its_settings_lack(void **state)
{
    (void)state;
    static const struct {
        const char *seats;
        bool has_own_seat;
        uint32_t members;
    } CASES[] = {{"Vvvv", true, 15}, {"Vv", true, 7}, {"Vvvv", false, 7}};
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        struct paxos_rig rig;
        paxos_rig_init(&rig, 0, 3);
        rig.recovered = (struct paxos_recovered){};
        rig.settings.joins = true;
        memset(&rig.settings.names[3], 0, 4 * sizeof *rig.settings.names);
        paxos_rig_start(&rig);
        struct paxos_message lost = settled(&rig, LATER, CASES[i].seats, NEXT);
        lost.config_message.is_settled = 0;
        lost.config_message.is_reply = 1;
        lost.config_message.config.name[0] =
            paxos_rig_name(CASES[i].has_own_seat ? 0 : 9);
        assert_int_equal(hear(&rig, lost), 0);
        paxos_rig_wait(&rig, SILENT_MS + 200);
        assert_int_equal(rig.view.members, CASES[i].members);
        paxos_rig_fini(&rig);
    }
}

/* The cluster that it has waited for was at a later ballot than its recovery is. */
static void an_empty_directory_turns_to_the_recovery_of_its_cluster(void **state)
{
    (void)state;
    for (uint32_t is_heard = 0; is_heard <= 1; is_heard++) {
        struct paxos_rig rig;
        start_empty(&rig);
        struct paxos_message lost = settled(&rig, LATER + 9, "Vvv", NEXT);
        struct paxos_message recovered = settled(&rig, 1, "lv", 2);
        recovered.config_message.config.cluster_id.low++;
        assert_int_equal(hear(&rig, lost), 0);
        paxos_rig_must_ignore(&rig, &recovered); // the first one has a leader
        lost.config_message.is_settled = 0;
        for (uint32_t i = 0; i < 4; i++) {
            paxos_rig_wait(&rig, SILENT_MS / 3);
            assert_true(is_heard == 0 || hear(&rig, lost) == 0);
        }
        assert_int_equal(hear(&rig, recovered), 0);
        assert_true(id_equal(paxos_config_of(rig.core)->cluster_id,
                             recovered.config_message.config.cluster_id));
        paxos_rig_fini(&rig);
    }
}

static void a_stale_directory_cannot_undo_its_removal(void **state)
{
    (void)state;
    struct paxos_rig rig;
    changed_init(&rig, "vvv");
    rig.recovered.config.is_joining = 1;
    rig.settings.incarnation = guest_id(0);
    rig.settings.joins = true;
    paxos_rig_start(&rig);
    assert_int_equal(hear(&rig, settled(&rig, LATER, "-vv", NEXT)), PAXOS_HALT_REMOVED);
    paxos_rig_fini(&rig);
}

static void a_stale_lone_node_goes_on_alone_unless_it_is_called(void **state)
{
    (void)state;
    struct paxos_rig rig;
    start_stale(&rig, "v");
    paxos_rig_wait(&rig, SILENT_MS - 1);
    assert_int_equal(paxos_config_of(rig.core)->is_joining, 1);
    paxos_rig_wait(&rig, 2 * (uint64_t)rig.settings.resend_ms);
    const struct paxos_config *config = paxos_config_of(rig.core);
    assert_int_equal(config->is_joining, 0);
    assert_true(paxos_config_fits(&rig.settings, config));
    assert_int_equal(paxos_config_members(config), 1);
    // The cluster that it was copied from is another one now.
    assert_int_equal(hear(&rig, settled(&rig, 9 * LATER, "vvv", 9 * NEXT)),
                     PAXOS_HALT_CALLED);
    paxos_rig_fini(&rig);

    start_stale(&rig, "v");
    assert_int_equal(hear(&rig, settled(&rig, LATER, "vvv", NEXT + 2)), 0);
    paxos_rig_wait(&rig, 3 * (uint64_t)SILENT_MS);
    assert_int_equal(paxos_config_of(rig.core)->is_joining, 1);
    paxos_rig_fini(&rig);

    start_stale(&rig, "vl"); // the learner may have later writes
    paxos_rig_wait(&rig, 3 * (uint64_t)SILENT_MS);
    assert_int_equal(paxos_config_of(rig.core)->is_joining, 1);
    paxos_rig_fini(&rig);

    start_stale(&rig, "vv");
    paxos_rig_wait(&rig, 3 * (uint64_t)SILENT_MS);
    assert_int_equal(paxos_config_of(rig.core)->is_joining, 1);
    paxos_rig_fini(&rig);
}

static void a_cluster_of_one_halts_when_it_is_called_unless_restored(void **state)
{
    (void)state;
    for (int is_restored = 0; is_restored <= 1; is_restored++) {
        struct paxos_rig rig;
        paxos_rig_init(&rig, 0, 1);
        rig.settings.is_restored = is_restored != 0;
        paxos_rig_start(&rig);
        struct paxos_message call = settled(&rig, LATER, "Vvv", NEXT);
        call.config_message.config.cluster_id.low++;
        call.config_message.config.name[0] =
            paxos_rig_name(9); // it once had this address
        assert_int_equal(hear(&rig, call), 0);
        call.config_message.config.name[0] = paxos_rig_name(0);
        assert_int_equal(hear(&rig, call), is_restored != 0 ? 0 : PAXOS_HALT_CALLED);
        paxos_rig_fini(&rig);
    }
}

/* A copy keeps the cluster id, and has dropped its learners. A lost disk has neither. */
static void a_learner_halts_an_emptied_only_voter_but_not_a_copy(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_init(&rig, 0, 1);
    paxos_rig_start(&rig);
    struct paxos_message call = settled(&rig, LATER, "Vl", NEXT);
    assert_int_equal(hear(&rig, call), 0);
    call.config_message.config.cluster_id.low++;
    assert_int_equal(hear(&rig, call), PAXOS_HALT_CALLED);
    paxos_rig_fini(&rig);
}

/* Two copies of a single node may each have gone on alone, and decided different entries. */
static void a_copy_of_a_single_founder_joins_only_that_founders_cluster(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_init(&rig, 0, 1);
    rig.recovered.config.is_joining = 1;
    rig.settings.incarnation = guest_id(0);
    paxos_rig_start(&rig);
    struct paxos_message call = settled(&rig, LATER, "vvv", NEXT);
    assert_int_equal(hear(&rig, call), PAXOS_HALT_CALLED);
    const struct paxos_rig stopped = rig;
    paxos_rig_fini(&rig);
    rig =
        (struct paxos_rig){.settings = stopped.settings, .recovered = stopped.recovered};
    paxos_rig_start(&rig);
    call.config_message.config.founders = config_complete(rig.core).founders;
    assert_int_equal(hear(&rig, call), 0);
    assert_int_equal(rig.view.members, 7);
    paxos_rig_fini(&rig);
}

static void an_only_voter_that_missed_a_change_was_rolled_back(void **state)
{
    (void)state;
    struct paxos_rig rig;
    changed_make(&rig, "vl");
    struct paxos_message message = settled(&rig, LATER, "vv", NEXT);
    message.config_message.is_settled = 0; // it crashed before its own SYNC record
    assert_int_equal(hear(&rig, message), 0);
    assert_int_equal(hear(&rig, settled(&rig, LATER, "vv", NEXT)), PAXOS_HALT_AMNESIA);
    paxos_rig_fini(&rig);
}

/* A learner may run at any address. Only its response comes from the voter's (Z9). */
static void a_stray_learner_does_not_make_a_dead_voter_look_heard(void **state)
{
    (void)state;
    struct paxos_rig rig;
    changed_make(&rig, "vvv");
    paxos_rig_wait(&rig, 5000);
    assert_int_equal(rig.view.heard_mask, 1);
    struct paxos_message message =
        members_message(&rig, GUEST_SEAT, &rig.recovered.config);
    message.from_incarnation = guest_id(0);
    message.members.config.is_joining = 1;
    message.members.asks = 55;
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.view.heard_mask, 1);
    assert_false(paxos_peer_status_of(rig.core, GUEST_SEAT).is_joining);
    message.members.answers = rig.settings.nonce;
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.view.heard_mask, 1 | 1u << GUEST_SEAT);
    assert_true(paxos_peer_status_of(rig.core, GUEST_SEAT).is_joining);
    paxos_rig_fini(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_leaves_only_for_a_later_settled_config),
        cmocka_unit_test(a_stranger_is_told_the_durable_config),
        cmocka_unit_test(a_member_that_calls_but_does_not_respond_is_told_the_config),
        cmocka_unit_test(a_joining_node_learns_why_it_is_not_admitted),
        cmocka_unit_test(an_empty_directory_takes_only_a_settled_admission),
        cmocka_unit_test(an_empty_directory_remembers_a_member_that_its_settings_lack),
        cmocka_unit_test(an_empty_directory_turns_to_the_recovery_of_its_cluster),
        cmocka_unit_test(a_stale_directory_cannot_undo_its_removal),
        cmocka_unit_test(a_stale_lone_node_goes_on_alone_unless_it_is_called),
        cmocka_unit_test(a_cluster_of_one_halts_when_it_is_called_unless_restored),
        cmocka_unit_test(a_learner_halts_an_emptied_only_voter_but_not_a_copy),
        cmocka_unit_test(a_copy_of_a_single_founder_joins_only_that_founders_cluster),
        cmocka_unit_test(an_only_voter_that_missed_a_change_was_rolled_back),
        cmocka_unit_test(a_stray_learner_does_not_make_a_dead_voter_look_heard),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
