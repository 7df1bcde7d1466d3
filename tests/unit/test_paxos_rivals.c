/* Clones beside their originals (G5-G7): which process counts for a seat, and which one yields. */
#include "engine/paxos/member.h"
#include "unit/support/paxos_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { BOOT = 5, EARLIER = 4, LATER = 9, NONCE = 777, SILENT_MS = 3000 };

static struct paxos_rig rig;

/* Seat 0 of three, which knows the process of seat 1. */
static int begin(void **state)
{
    (void)state;
    paxos_rig_make(&rig);
    struct paxos_message hello = paxos_rig_hello(&rig, 1);
    paxos_rig_receive(&rig, &hello);
    assert_int_equal(paxos_watermarks_of(rig.core)[1].boot, BOOT);
    return 0;
}

static int end(void **state)
{
    (void)state;
    paxos_rig_fini(&rig);
    return 0;
}

static struct paxos_message rival_hello(uint64_t boot)
{
    struct paxos_message message = paxos_rig_hello(&rig, 1);
    message.boot = message.hello.boot = boot;
    message.hello.nonce = NONCE;
    message.hello.block = 1000;
    message.hello.promised = paxos_rig_ballot(40, 1);
    return message;
}

static void prepare(uint64_t boot)
{
    struct paxos_message message = paxos_rig_prepare(&rig, paxos_rig_ballot(40, 1));
    message.boot = boot;
    paxos_rig_receive(&rig, &message);
}

/* Waits for the next heartbeat to seat 1, and returns the reply of its known process. */
static struct paxos_message next_heartbeat_reply(void)
{
    const struct paxos_message *heartbeat = nullptr;
    while (heartbeat == nullptr) {
        paxos_rig_tick(&rig);
        heartbeat = paxos_rig_sent_now(&rig, PAXOS_HEARTBEAT, 1);
    }
    struct paxos_message reply = paxos_rig_message(PAXOS_HEARTBEAT_REPLY, 1, &rig);
    reply.heartbeat_reply.round = heartbeat->heartbeat.round;
    return reply;
}

static const struct paxos_message *greet(uint64_t boot)
{
    struct paxos_message hello = rival_hello(boot);
    paxos_rig_receive(&rig, &hello);
    return paxos_rig_sent_now(&rig, PAXOS_HELLO_REPLY, 1);
}

static void rival_changes_no_watermark_and_no_promise(void **state)
{
    (void)state;
    const struct paxos_watermark before = paxos_watermarks_of(rig.core)[1];
    const uint64_t boots[] = {EARLIER, LATER};
    for (size_t i = 0; i < 2; i++) {
        assert_non_null(greet(boots[i]));
        assert_null(paxos_rig_sent_now(&rig, PAXOS_HELLO, 2)); // it is not relayed
        prepare(boots[i]);
    }
    assert_memory_equal(&paxos_watermarks_of(rig.core)[1], &before, sizeof before);
    assert_int_equal(rig.view.promised.round, 0);
    prepare(BOOT);
    assert_int_equal(rig.view.promised.round, 40);
}

static void rival_that_responds_at_the_address_is_the_member_at_once(void **state)
{
    (void)state;
    (void)greet(LATER);
    assert_non_null(paxos_rig_sent_now(&rig, PAXOS_HELLO, 1));
    struct paxos_message reply = paxos_rig_hello_reply(&rig, 1);
    reply.boot = LATER;
    reply.hello_reply.about_nonce++; // it responds to this node's clone
    paxos_rig_receive(&rig, &reply);
    prepare(LATER);
    assert_int_equal(rig.view.promised.round, 0);
    reply.hello_reply.about_nonce--;
    paxos_rig_receive(&rig, &reply);
    prepare(LATER);
    assert_int_equal(rig.view.promised.round, 40);
}

static void relayed_rival_counts_only_while_no_process_is_heard_directly(void **state)
{
    (void)state;
    struct paxos_message reply = next_heartbeat_reply();
    paxos_rig_receive(&rig, &reply);
    struct paxos_message relayed = rival_hello(LATER);
    paxos_rig_set_sender(&relayed, 2);
    relayed.boot = BOOT;
    relayed.hello.relayed = 1;
    paxos_rig_receive(&rig, &relayed);
    assert_int_equal(paxos_watermarks_of(rig.core)[1].boot, BOOT);
    paxos_rig_wait(&rig, rig.settings.stall_ms);
    struct paxos_message by_stranger = relayed;
    by_stranger.from_incarnation = paxos_rig_incarnation(6);
    paxos_rig_receive(&rig, &by_stranger);
    assert_int_equal(paxos_watermarks_of(rig.core)[1].boot, BOOT);
    paxos_rig_receive(&rig, &relayed);
    assert_int_equal(paxos_watermarks_of(rig.core)[1].boot, LATER);
}

static void
rival_is_called_a_clone_only_after_the_member_has_outlived_its_start(void **state)
{
    (void)state;
    struct paxos_message reply = next_heartbeat_reply();
    assert_int_equal(greet(LATER)->hello_reply.clone_nonce, 0);
    paxos_rig_receive(&rig, &reply); // the member may have sent it before it moved
    assert_int_equal(greet(LATER)->hello_reply.clone_nonce, 0);
    assert_false(paxos_member_of(rig.core, 1).has_clone);
    reply = next_heartbeat_reply();
    paxos_rig_receive(&rig, &reply);
    const struct paxos_message *told = greet(LATER);
    assert_int_not_equal(told->hello_reply.clone_nonce, 0);
    assert_true(paxos_is_reply(told));
    assert_true(paxos_member_of(rig.core, 1).has_clone);
}

/* Starts seat 0 again, and returns the reply to its second heartbeat after a rival's Hello. */
static struct paxos_message restart_beside_rival(uint64_t nonce)
{
    paxos_rig_fini(&rig);
    paxos_rig_init(&rig, 0, 3);
    rig.settings.nonce = nonce;
    paxos_rig_start(&rig);
    paxos_rig_open_gate(&rig);
    struct paxos_message hello = paxos_rig_hello(&rig, 1);
    paxos_rig_receive(&rig, &hello);
    (void)greet(LATER);
    (void)next_heartbeat_reply();
    return next_heartbeat_reply();
}

static void reply_to_an_earlier_process_shows_no_clone(void **state)
{
    (void)state;
    struct paxos_message late = restart_beside_rival(0x1111111111111111);
    struct paxos_message fresh = restart_beside_rival(0x2222222222222222);
    paxos_rig_receive(&rig, &late);
    assert_int_equal(greet(LATER)->hello_reply.clone_nonce, 0);
    paxos_rig_receive(&rig, &fresh);
    assert_int_not_equal(greet(LATER)->hello_reply.clone_nonce, 0);
}

static uint32_t hear_of_twin(bool has_moved, bool is_open)
{
    paxos_rig_fini(&rig);
    paxos_rig_init(&rig, 0, 3);
    rig.settings.has_moved = has_moved;
    paxos_rig_start(&rig);
    if (is_open) {
        paxos_rig_open_gate(&rig);
    }
    struct paxos_message reply = paxos_rig_hello_reply(&rig, 1);
    reply.hello_reply.clone_nonce = NONCE;
    reply.hello_reply.seen.boot = rig.settings.boot + 1;
    paxos_rig_receive(&rig, &reply);
    assert_true(paxos_member_of(rig.core, 0).has_clone);
    return rig.effects.halt;
}

static void member_that_votes_at_its_old_address_yields_to_no_twin(void **state)
{
    (void)state;
    assert_int_equal(hear_of_twin(false, true), PAXOS_HALT_NONE);
    assert_int_equal(hear_of_twin(false, false), PAXOS_HALT_CLONE);
    assert_int_equal(hear_of_twin(true, true), PAXOS_HALT_CLONE);
}

/* A settled Config of a later ballot, in which the sender has replaced seat 0. */
static struct paxos_message removal(uint32_t from)
{
    struct paxos_message message = paxos_rig_message(PAXOS_CONFIG, from, &rig);
    struct paxos_config *config = &message.config_message.config;
    *config = *paxos_config_of(rig.core);
    for (uint32_t seat = 0; seat < 3; seat++) {
        config->founders ^=
            config->incarnation[seat].high ^ config->incarnation[seat].low;
        config->name[seat] = paxos_rig_name(seat);
    }
    config->generation = 3;
    config->incarnation[0] = paxos_rig_incarnation(6);
    message.ballot = paxos_rig_ballot(40, 1);
    message.config_message.is_settled = 1;
    return message;
}

static void config_of_a_rival_is_ignored(void **state)
{
    (void)state;
    struct paxos_message message = removal(1);
    message.boot = LATER;
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.effects.halt, PAXOS_HALT_NONE);
    message.boot = BOOT;
    paxos_rig_must_halt(&rig, &message, PAXOS_HALT_REPLACED);
}

static void config_of_a_stranger_counts_only_without_a_quorum(void **state)
{
    (void)state;
    struct paxos_message message = removal(2);
    message.from_incarnation = message.config_message.config.incarnation[2] =
        paxos_rig_incarnation(5);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.effects.halt, PAXOS_HALT_NONE);
    assert_int_equal(paxos_latest_of(rig.core)->generation, 0);
    paxos_rig_wait(&rig, SILENT_MS + 100);
    paxos_rig_must_halt(&rig, &message, PAXOS_HALT_REPLACED);
}

static bool fetches_from_learner(uint32_t abstains)
{
    paxos_rig_fini(&rig);
    paxos_rig_init(&rig, 0, 3);
    rig.recovered.config.generation = 2;
    rig.recovered.config.learners = 1u << 1;
    for (uint32_t seat = 0; seat < 3; seat++) {
        rig.recovered.config.name[seat] = paxos_rig_name(seat);
    }
    paxos_rig_start(&rig);
    paxos_rig_open_gate(&rig);
    bool fetches = false;
    for (uint32_t round = 0; round < 8 && !fetches; round++) {
        struct paxos_message reply = next_heartbeat_reply();
        fetches = paxos_rig_sent_now(&rig, PAXOS_FETCH, 1) != nullptr;
        reply.heartbeat_reply.durable = reply.heartbeat_reply.decided = 7;
        reply.heartbeat_reply.recovering = reply.heartbeat_reply.abstains = abstains;
        paxos_rig_receive(&rig, &reply);
    }
    return fetches;
}

static void
entries_of_a_learner_are_fetched_only_once_it_has_the_leaders_log(void **state)
{
    (void)state;
    assert_false(fetches_from_learner(1));
    assert_true(fetches_from_learner(0));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(rival_changes_no_watermark_and_no_promise),
        TEST(rival_that_responds_at_the_address_is_the_member_at_once),
        TEST(relayed_rival_counts_only_while_no_process_is_heard_directly),
        TEST(rival_is_called_a_clone_only_after_the_member_has_outlived_its_start),
        TEST(reply_to_an_earlier_process_shows_no_clone),
        TEST(member_that_votes_at_its_old_address_yields_to_no_twin),
        TEST(config_of_a_rival_is_ignored),
        TEST(config_of_a_stranger_counts_only_without_a_quorum),
        TEST(entries_of_a_learner_are_fetched_only_once_it_has_the_leaders_log),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
