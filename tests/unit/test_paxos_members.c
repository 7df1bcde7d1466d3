/*
 * Members and guests (M1, M3 to M5): who hears that a guest was named, and when the guest votes.
 */
#include "unit/support/guests.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* Config in which the guest has got its seat, in a ballot of this round. */
static struct paxos_config
named_config(const struct paxos_rig *rig, uint32_t seat, uint32_t number, uint32_t round)
{
    struct paxos_config config = rig->recovered.config;
    config.is_guest = 0;
    config.incarnation[seat] = guest_id(number);
    config.node[seat] = FIRST_NODE + number;
    config.named[seat] = round;
    return config;
}

/* Prepare of that seat, with Config. */
static struct paxos_message prepare_members(struct paxos_rig *rig,
                                            const struct paxos_config *config,
                                            uint32_t round,
                                            uint32_t from)
{
    struct paxos_message message = paxos_rig_message(PAXOS_PREPARE_MEMBERS, from, rig);
    message.from_incarnation = config->incarnation[from];
    message.ballot =
        (struct paxos_ballot){.epoch = 1, .round = round, .node = config->node[from]};
    message.prepare.config = *config;
    return message;
}

/* Seat 2 started with a copy of its directory: a guest that no Config names. */
static void make_guest(struct paxos_rig *rig)
{
    paxos_rig_init(rig, GUEST_SEAT, 3);
    rig->recovered.config.is_guest = 1;
    rig->settings.incarnation = guest_id(0);
    paxos_rig_start(rig);
}

/* ---- Config with each Prepare (M3) ---- */

static void a_node_that_missed_a_naming_learns_of_it_with_its_promise(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_make(&rig);
    const struct paxos_config config = named_config(&rig, GUEST_SEAT, 0, 4);
    struct paxos_message message = prepare_members(&rig, &config, 4, 1);
    paxos_rig_receive(&rig, &message);
    // One record: whoever knows of the promise knows of the member.
    assert_int_equal(rig.effects.persist.kind, PAXOS_PERSIST_PROMISE);
    assert_int_equal(rig.effects.persist.promised.round, 4);
    assert_memory_equal(paxos_config_of(rig.core), &config, sizeof config);
    const struct paxos_message *promise =
        paxos_rig_sent_after_sync(&rig, PAXOS_PROMISE, 1);
    assert_non_null(promise);
    assert_int_equal(promise->promise.abstains, 0);
    assert_int_equal(paxos_watermarks_of(rig.core)[GUEST_SEAT].boot, 0); // its own begin
    paxos_rig_fini(&rig);
}

static void an_older_config_is_refused_with_the_newer_one(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_init(&rig, 0, 3);
    const struct paxos_config original = rig.recovered.config;
    const struct paxos_config present = named_config(&rig, GUEST_SEAT, 5, 4);
    rig.recovered.config = present;
    paxos_rig_start(&rig);
    paxos_rig_open_gate(&rig);
    struct paxos_config older[3] = {original, present, present};
    older[1].named[GUEST_SEAT]--;
    older[2].node[GUEST_SEAT]--; // two of one round: the larger node is the later one
    for (size_t i = 0; i < 3; i++) {
        struct paxos_message message = prepare_members(&rig, &older[i], 9, 1);
        paxos_rig_receive(&rig, &message);
        assert_int_equal(rig.view.promised.round, 0);
        assert_null(paxos_rig_sent_after_sync(&rig, PAXOS_PROMISE, 1));
        const struct paxos_message *refusal =
            paxos_rig_sent_after_sync(&rig, PAXOS_MEMBERS, 1);
        assert_non_null(refusal);
        assert_memory_equal(&refusal->members.config, &present, sizeof present);
    }
    paxos_rig_fini(&rig);
}

static void an_earlier_releases_prepare_is_refused_after_a_naming(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_init(&rig, 0, 3);
    rig.recovered.config = named_config(&rig, GUEST_SEAT, 5, 4);
    paxos_rig_start(&rig);
    paxos_rig_open_gate(&rig);
    struct paxos_message message = paxos_rig_prepare(&rig, paxos_rig_ballot(9, 1));
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.view.promised.round, 0);
    assert_non_null(paxos_rig_sent_after_sync(&rig, PAXOS_MEMBERS, 1));
    paxos_rig_fini(&rig);
}

static void a_refused_proposer_comes_back_with_the_newer_config(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_make_preparing(&rig);
    uint32_t round = rig.view.promised.round;
    const struct paxos_config newer = named_config(&rig, GUEST_SEAT, 0, 1);
    struct paxos_message refusal = members_message(&rig, 1, &newer);
    paxos_rig_receive(&rig, &refusal);
    assert_int_equal(rig.view.role, PAXOS_FOLLOWER);
    assert_int_equal(paxos_config_of(rig.core)->named[GUEST_SEAT], 0); // no promise yet
    paxos_rig_take_over(&rig);
    assert_true(rig.view.promised.round > round);
    assert_memory_equal(paxos_config_of(rig.core), &newer, sizeof newer);
    const struct paxos_message *prepare =
        paxos_rig_sent_after_sync(&rig, PAXOS_PREPARE_MEMBERS, 1);
    assert_non_null(prepare);
    assert_memory_equal(&prepare->prepare.config, &newer, sizeof newer);
    paxos_rig_fini(&rig);
}

/* The reply to a Hello of this learner, which shows this block. */
static struct paxos_hello_reply
greet(struct paxos_rig *rig, uint32_t number, uint64_t block, uint64_t nonce)
{
    struct paxos_message message = paxos_rig_hello(rig, GUEST_SEAT);
    message.from_incarnation = message.hello.incarnation = guest_id(number);
    message.hello.block = block;
    message.hello.nonce = nonce;
    paxos_rig_receive(rig, &message);
    const struct paxos_message *sent =
        paxos_rig_sent_now(rig, PAXOS_HELLO_REPLY, GUEST_SEAT);
    assert_non_null(sent);
    return sent->hello_reply;
}

static void hear_of_appointment(struct paxos_rig *rig, uint32_t number, uint32_t round)
{
    const struct paxos_config config = named_config(rig, GUEST_SEAT, number, round);
    const struct paxos_message message = members_message(rig, 1, &config);
    paxos_rig_receive(rig, &message);
}

static void a_member_vouches_for_an_appointment_that_it_has_only_heard_of(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_make(&rig);
    const struct paxos_id stored = paxos_rig_incarnation(GUEST_SEAT);
    assert_true(is_same_id(greet(&rig, 0, 40, 1).known_incarnation, stored));
    hear_of_appointment(&rig, 0, 4);
    assert_true(is_same_id(greet(&rig, 1, 90, 1).known_incarnation, stored));
    assert_true(is_same_id(greet(&rig, 0, 50, 1).known_incarnation, guest_id(0)));
    // It detects a rollback and a second process of that directory (G2, G4).
    assert_int_equal(greet(&rig, 0, 30, 1).seen.block, 50);
    assert_int_equal(greet(&rig, 0, 30, 2).twin_nonce, 1);
    assert_int_equal(paxos_watermarks_of(rig.core)[GUEST_SEAT].block, 0);
    // The next directory does not inherit the watermark.
    hear_of_appointment(&rig, 1, 5);
    assert_int_equal(greet(&rig, 1, 20, 1).seen.block, 0);
    assert_int_equal(greet(&rig, 1, 20, 1).seen.block, 20);
    paxos_rig_step(&rig,
                   &(struct paxos_event){.type = PAXOS_EVENT_TICK, .is_switched = true});
    assert_true(is_same_id(greet(&rig, 1, 20, 1).known_incarnation, stored));
    paxos_rig_fini(&rig);
}

static void without_a_naming_prepare_is_that_of_earlier_releases(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_make(&rig);
    paxos_rig_take_over(&rig);
    assert_non_null(paxos_rig_sent_after_sync(&rig, PAXOS_PREPARE, 1));
    assert_null(paxos_rig_sent_after_sync(&rig, PAXOS_PREPARE_MEMBERS, 1));
    paxos_rig_fini(&rig);
}

static void a_prepare_that_does_not_fit_is_dropped(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_make(&rig);
    const struct paxos_config good = named_config(&rig, GUEST_SEAT, 0, 4);
    struct paxos_message bad[9];
    for (size_t i = 0; i < 9; i++) {
        bad[i] = prepare_members(&rig, &good, 4, 1);
    }
    bad[0].prepare.config.started = 0;
    bad[1].prepare.config.epoch = bad[1].ballot.epoch = 2;
    bad[2].prepare.config.cluster_id.low++;
    bad[3].prepare.config.member_count = 5;
    bad[4].cluster_id.low++;
    bad[5].from_incarnation = guest_id(9); // the proposer is no member of its own Config
    bad[6].to_incarnation = guest_id(9);   // meant for another directory
    bad[7].ballot.node = 3;                // another seat's ballot
    bad[8].ballot.round = 0;
    for (size_t i = 0; i < 9; i++) {
        paxos_rig_must_ignore(&rig, &bad[i]);
    }
    struct paxos_message message = prepare_members(&rig, &good, 4, 1);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.view.promised.round, 4);
    paxos_rig_fini(&rig);
}

static void a_gated_member_does_not_promise(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_init(&rig, 0, 3);
    paxos_rig_start(&rig);
    const struct paxos_config config = named_config(&rig, GUEST_SEAT, 0, 4);
    struct paxos_message message = prepare_members(&rig, &config, 4, 1);
    paxos_rig_must_ignore(&rig, &message);
    paxos_rig_fini(&rig);
}

/* ---- replaced (M5) ---- */

static void a_replaced_member_halts(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_make(&rig);
    const struct paxos_config config = named_config(&rig, 0, 0, 4);
    struct paxos_message message = members_message(&rig, 1, &config);
    message.members.config.cluster_id.low++; // another cluster's
    paxos_rig_must_ignore(&rig, &message);
    message = members_message(&rig, 1, &config);
    paxos_rig_must_halt(&rig, &message, PAXOS_HALT_REPLACED);
    assert_int_equal(rig.effects.halt_peer, 1);
    assert_true(paxos_halt_is_stale(PAXOS_HALT_REPLACED));
    paxos_rig_fini(&rig);

    paxos_rig_make(&rig); // a Prepare tells it as well
    message = prepare_members(&rig, &config, 4, 1);
    paxos_rig_must_halt(&rig, &message, PAXOS_HALT_REPLACED);
    paxos_rig_fini(&rig);
}

static void only_a_stale_directory_is_settled_by_another_start(void **state)
{
    (void)state;
    static const uint32_t PERSONS[] = {PAXOS_HALT_NONE, PAXOS_HALT_DIVERGED,
                                       PAXOS_HALT_WIPED, PAXOS_HALT_LOST,
                                       PAXOS_HALT_UNREADABLE};
    for (size_t i = 0; i < sizeof PERSONS / sizeof PERSONS[0]; i++) {
        assert_false(paxos_halt_is_stale(PERSONS[i]));
    }
    assert_true(paxos_halt_is_stale(PAXOS_HALT_AMNESIA));
    assert_true(paxos_halt_is_stale(PAXOS_HALT_TWIN));
}

/* ---- a guest (M1, M4) ---- */

static void a_guest_asks_to_be_named_and_says_no_hello(void **state)
{
    (void)state;
    struct paxos_rig rig;
    make_guest(&rig);
    for (uint32_t seat = 0; seat < GUEST_SEAT; seat++) {
        const struct paxos_message *sent =
            paxos_rig_sent_after_sync(&rig, PAXOS_MEMBERS, seat);
        assert_non_null(sent);
        assert_int_equal(sent->members.config.is_guest, 1);
        assert_int_equal(sent->members.asks, rig.settings.nonce);
        assert_true(is_same_id(sent->from_incarnation, guest_id(0)));
        assert_null(paxos_rig_sent_now(&rig, PAXOS_HELLO, seat));
    }
    paxos_rig_fini(&rig);
}

static void a_guest_answers_whoever_asks_it(void **state)
{
    (void)state;
    struct paxos_rig rig;
    make_guest(&rig);
    struct paxos_message message = members_message(&rig, 0, &rig.recovered.config);
    message.members.config.is_guest = 0;
    message.members.asks = 55;
    paxos_rig_receive(&rig, &message);
    const struct paxos_message *sent = paxos_rig_sent_after_sync(&rig, PAXOS_MEMBERS, 0);
    assert_non_null(sent);
    assert_int_equal(sent->members.answers, 55);
    assert_int_equal(sent->members.asks, 0); // no ping-pong
    assert_int_equal(sent->members.config.is_guest, 1);
    paxos_rig_fini(&rig);
}

/* Another guest got the seat: this one waits on, and is no member that was replaced. */
static void a_guest_that_is_not_named_stays_one(void **state)
{
    (void)state;
    struct paxos_rig rig;
    make_guest(&rig);
    const struct paxos_config config = named_config(&rig, GUEST_SEAT, 8, 4);
    struct paxos_message message = members_message(&rig, 0, &config);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.effects.halt, PAXOS_HALT_NONE);
    message = prepare_members(&rig, &config, 4, 0);
    paxos_rig_must_ignore(&rig, &message);
    assert_int_equal(paxos_config_of(rig.core)->is_guest, 1);
    paxos_rig_fini(&rig);
}

/* The first Prepare only tells the guest its name: nothing is written or answered yet. */
static struct paxos_message hear_name(struct paxos_rig *rig, uint32_t round)
{
    const struct paxos_config config = named_config(rig, GUEST_SEAT, 0, round);
    struct paxos_message message = prepare_members(rig, &config, round, 0);
    paxos_rig_receive(rig, &message);
    assert_int_equal(rig->effects.persist.kind, PAXOS_PERSIST_NONE);
    assert_null(paxos_rig_sent_after_sync(rig, PAXOS_PROMISE, 0));
    return message;
}

/* Named by the ballot of seat 0, which vouches for the disk; what the promise says. */
static struct paxos_promise be_named(struct paxos_rig *rig, uint32_t round)
{
    struct paxos_message message = hear_name(rig, round);
    struct paxos_message reply = paxos_rig_hello_reply(rig, 0);
    paxos_rig_receive(rig, &reply);
    paxos_rig_receive(rig, &message);
    assert_int_equal(rig->effects.persist.kind, PAXOS_PERSIST_PROMISE);
    const struct paxos_message *promise =
        paxos_rig_sent_after_sync(rig, PAXOS_PROMISE, 0);
    assert_non_null(promise);
    const struct paxos_promise claimed = promise->promise;
    paxos_rig_persisted(rig);
    return claimed;
}

static void a_guest_becomes_a_member_with_the_sync_and_not_before(void **state)
{
    (void)state;
    struct paxos_rig rig;
    make_guest(&rig);
    const struct paxos_ballot ballot = paxos_rig_ballot(4, 0);
    const struct paxos_promise promise = be_named(&rig, 4);
    assert_int_equal(promise.abstains, 1); // it binds this node, and is no vote
    assert_int_equal(promise.accepted.round, 0);
    struct paxos_message message = paxos_rig_accept(&rig, ballot, 1, 1);
    paxos_rig_receive(&rig, &message);
    paxos_rig_persisted(&rig);
    assert_null(paxos_rig_sent_now(&rig, PAXOS_ACCEPTED, 0));
    assert_int_equal(paxos_config_of(rig.core)->is_guest, 1);

    message = paxos_rig_sync(&rig, ballot, 2);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.effects.persist.kind, PAXOS_PERSIST_SYNC);
    assert_int_equal(paxos_config_of(rig.core)->is_guest, 0); // in that record
    assert_true(paxos_rig_has_traced(&rig, PAXOS_TRACE_MEMBER));
    paxos_rig_persisted(&rig);
    assert_non_null(paxos_rig_sent_now(&rig, PAXOS_ACCEPTED, 0));
    paxos_rig_fini(&rig);
}

/* Its disk is that of a guest, but it was a member since: only the others know that (G2). */
static void a_guest_that_was_a_member_since_starts_anew(void **state)
{
    (void)state;
    struct paxos_rig rig;
    make_guest(&rig);
    (void)hear_name(&rig, 4);
    struct paxos_message message = paxos_rig_hello_reply(&rig, 0);
    message.hello_reply.seen.promised = paxos_rig_ballot(3, 0);
    paxos_rig_must_halt(&rig, &message, PAXOS_HALT_AMNESIA);
    paxos_rig_fini(&rig);
}

static void a_named_guest_that_has_not_synced_does_not_lead(void **state)
{
    (void)state;
    struct paxos_rig rig;
    make_guest(&rig);
    (void)be_named(&rig, 4);
    paxos_rig_open_gate(&rig);
    paxos_rig_wait(&rig, 10 * 1000); // nobody leads
    assert_int_equal(rig.view.role, PAXOS_FOLLOWER);
    assert_int_equal(rig.view.promised.round, 4);
    paxos_rig_fini(&rig);
}

/* ---- an empty directory that joins ---- */

static void make_joining(struct paxos_rig *rig)
{
    paxos_rig_init(rig, GUEST_SEAT, 3);
    rig->settings.joins = true;
    rig->settings.incarnation = guest_id(0);
    const struct paxos_config config = rig->recovered.config;
    rig->recovered.config = (struct paxos_config){0};
    rig->recovered.block = 0;
    paxos_rig_start(rig);
    rig->recovered.config = config; // that of the others
    struct paxos_message message = paxos_rig_hello_reply(rig, 0);
    message.hello_reply.known_incarnation = paxos_rig_incarnation(GUEST_SEAT);
    paxos_rig_receive(rig, &message);
}

static void an_empty_directory_joins_if_a_person_says_so(void **state)
{
    (void)state;
    struct paxos_rig rig;
    make_joining(&rig);
    assert_int_equal(rig.effects.halt, PAXOS_HALT_NONE);
    paxos_rig_wait(&rig, 150);
    const struct paxos_message *sent = paxos_rig_sent_after_sync(&rig, PAXOS_MEMBERS, 0);
    assert_non_null(sent);
    assert_int_equal(sent->members.config.is_guest, 1);
    assert_int_equal(sent->members.config.cluster_id.high, 0); // it has none
    paxos_rig_fini(&rig);
}

static void who_joins_takes_config_with_its_promise_and_votes_after_the_sync(void **state)
{
    (void)state;
    struct paxos_rig rig;
    make_joining(&rig);
    const struct paxos_promise promise = be_named(&rig, 4);
    assert_int_equal(promise.abstains, 1);
    const struct paxos_config *config = paxos_config_of(rig.core);
    assert_int_equal(config->started, 1);
    assert_int_equal(config->is_guest, 1);
    paxos_rig_open_gate(&rig);
    struct paxos_message message = paxos_rig_sync(&rig, paxos_rig_ballot(4, 0), 2);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(paxos_config_of(rig.core)->is_guest, 0);
    paxos_rig_persisted(&rig);
    assert_non_null(paxos_rig_sent_now(&rig, PAXOS_ACCEPTED, 0));
    paxos_rig_fini(&rig);
}

/* It was named before it had a Config, and started anew: it does not know that it is a guest. */
static void a_fresh_node_that_was_named_takes_config(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_init(&rig, GUEST_SEAT, 3);
    rig.settings.incarnation = guest_id(0);
    const struct paxos_config config = rig.recovered.config;
    rig.recovered.config = (struct paxos_config){0};
    paxos_rig_start(&rig);
    rig.recovered.config = config;
    struct paxos_message message = prepare_members(&rig, &config, 4, 0);
    paxos_rig_must_ignore(&rig, &message); // a cluster that did not name it
    struct paxos_config larger = named_config(&rig, GUEST_SEAT, 0, 4);
    larger.member_count = 5;
    message = prepare_members(&rig, &larger, 4, 0);
    paxos_rig_must_ignore(&rig, &message);
    assert_int_equal(be_named(&rig, 4).abstains, 1);
    assert_int_equal(paxos_config_of(rig.core)->is_guest, 1);
    paxos_rig_fini(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_that_missed_a_naming_learns_of_it_with_its_promise),
        cmocka_unit_test(an_older_config_is_refused_with_the_newer_one),
        cmocka_unit_test(an_earlier_releases_prepare_is_refused_after_a_naming),
        cmocka_unit_test(a_refused_proposer_comes_back_with_the_newer_config),
        cmocka_unit_test(a_member_vouches_for_an_appointment_that_it_has_only_heard_of),
        cmocka_unit_test(without_a_naming_prepare_is_that_of_earlier_releases),
        cmocka_unit_test(a_prepare_that_does_not_fit_is_dropped),
        cmocka_unit_test(a_gated_member_does_not_promise),
        cmocka_unit_test(a_replaced_member_halts),
        cmocka_unit_test(only_a_stale_directory_is_settled_by_another_start),
        cmocka_unit_test(a_guest_asks_to_be_named_and_says_no_hello),
        cmocka_unit_test(a_guest_answers_whoever_asks_it),
        cmocka_unit_test(a_guest_that_is_not_named_stays_one),
        cmocka_unit_test(a_guest_becomes_a_member_with_the_sync_and_not_before),
        cmocka_unit_test(a_guest_that_was_a_member_since_starts_anew),
        cmocka_unit_test(a_named_guest_that_has_not_synced_does_not_lead),
        cmocka_unit_test(an_empty_directory_joins_if_a_person_says_so),
        cmocka_unit_test(
            who_joins_takes_config_with_its_promise_and_votes_after_the_sync),
        cmocka_unit_test(a_fresh_node_that_was_named_takes_config),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
