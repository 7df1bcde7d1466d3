/* Learners (M1, M4): what they ask, and when they become members. */
#include "unit/support/changed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* Seat 2 started with a copy of its directory: a guest that no Config names. */
static void make_guest(struct paxos_rig *rig)
{
    paxos_rig_init(rig, GUEST_SEAT, 3);
    rig->recovered.config.is_joining = 1;
    rig->settings.incarnation = guest_id(0);
    paxos_rig_start(rig);
}

static void only_a_stale_directory_is_settled_by_another_start(void **state)
{
    (void)state;
    static const uint32_t PERSONS[] = {PAXOS_HALT_NONE,       PAXOS_HALT_DIVERGED,
                                       PAXOS_HALT_WIPED,      PAXOS_HALT_LOST,
                                       PAXOS_HALT_UNREADABLE, PAXOS_HALT_APPOINTMENT};
    for (size_t i = 0; i < sizeof PERSONS / sizeof PERSONS[0]; i++) {
        assert_false(paxos_halt_is_stale(PERSONS[i]));
    }
    assert_true(paxos_halt_is_stale(PAXOS_HALT_AMNESIA));
    assert_true(paxos_halt_is_stale(PAXOS_HALT_CLONE));
    assert_true(paxos_halt_is_stale(PAXOS_HALT_REPLACED));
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
        assert_int_equal(sent->members.config.is_joining, 1);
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
    message.members.config.is_joining = 0;
    message.members.asks = 55;
    paxos_rig_receive(&rig, &message);
    const struct paxos_message *sent = paxos_rig_sent_after_sync(&rig, PAXOS_MEMBERS, 0);
    assert_non_null(sent);
    assert_int_equal(sent->members.answers, 55);
    assert_int_equal(sent->members.asks, 0); // no ping-pong
    assert_int_equal(sent->members.config.is_joining, 1);
    paxos_rig_fini(&rig);
}

static struct paxos_config admitting_config(const struct paxos_rig *rig)
{
    struct paxos_config config = changed_config("vvL", GENERATION);
    config.cluster_id = rig->recovered.config.cluster_id;
    config.incarnation[GUEST_SEAT] = rig->settings.incarnation;
    return config;
}

/* Returns the leader's Prepare. Before the startup check, nothing is written or promised. */
static struct paxos_message hear_name(struct paxos_rig *rig, uint32_t round)
{
    struct paxos_message message = changed_roster(rig, 0, round, admitting_config(rig));
    message.config_message.is_settled = 1;
    paxos_rig_receive(rig, &message);
    message = paxos_rig_prepare(rig, paxos_rig_ballot(round, 0));
    paxos_rig_receive(rig, &message);
    assert_int_equal(rig->effects.persist.kind, PAXOS_PERSIST_NONE);
    assert_null(paxos_rig_sent_after_sync(rig, PAXOS_PROMISE, 0));
    return message;
}

/* Admitted by the ballot of seat 0, and vouched for; what the promise says. */
static struct paxos_promise be_named(struct paxos_rig *rig, uint32_t round)
{
    struct paxos_message message = hear_name(rig, round);
    for (uint32_t seat = 0; seat < GUEST_SEAT; seat++) {
        struct paxos_message reply = paxos_rig_hello_reply(rig, seat);
        paxos_rig_receive(rig, &reply);
    }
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
    assert_int_equal(paxos_config_of(rig.core)->is_joining, 1);

    message = paxos_rig_sync(&rig, ballot, 2);
    message.accept_sync.config = admitting_config(&rig);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.effects.persist.kind, PAXOS_PERSIST_SYNC);
    assert_int_equal(paxos_config_of(rig.core)->is_joining, 0); // in that record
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
    assert_int_equal(sent->members.config.is_joining, 1);
    assert_int_equal(sent->members.config.cluster_id.high, 0); // it has none
    paxos_rig_fini(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_stale_directory_is_settled_by_another_start),
        cmocka_unit_test(a_guest_asks_to_be_named_and_says_no_hello),
        cmocka_unit_test(a_guest_answers_whoever_asks_it),
        cmocka_unit_test(a_guest_becomes_a_member_with_the_sync_and_not_before),
        cmocka_unit_test(a_guest_that_was_a_member_since_starts_anew),
        cmocka_unit_test(a_named_guest_that_has_not_synced_does_not_lead),
        cmocka_unit_test(an_empty_directory_joins_if_a_person_says_so),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
