/*
 * Linearizable reads (R1-R3, R6-R8): rounds of the leader, questions of the others.
 */
#include "unit/support/paxos_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static uint64_t read_here(struct paxos_rig *rig)
{
    struct paxos_event event = {.type = PAXOS_EVENT_READ};
    paxos_rig_step(rig, &event);
    return rig->effects.read_id;
}

static struct paxos_message
round_ack(struct paxos_rig *rig, uint32_t seat, uint64_t round)
{
    struct paxos_message message = paxos_rig_message(PAXOS_ROUND_ACK, seat, rig);
    message.ballot = rig->view.promised;
    message.round_ack.read_round = round;
    return message;
}

/* A leader that has decided one entry; seats 1 and 2 are in its stream. */
static void lead_with_one_decided(struct paxos_rig *rig)
{
    paxos_rig_make(rig);
    paxos_rig_lead(rig);
    struct paxos_message message = paxos_rig_promise_from(rig, 2);
    paxos_rig_receive(rig, &message);
    (void)paxos_rig_propose(rig);
    message = paxos_rig_accepted_from(rig, 1, 1);
    paxos_rig_receive(rig, &message);
    paxos_rig_persisted(rig);
    assert_int_equal(rig->view.decided, 1);
}

static void read_is_confirmed_by_a_quorum_for_its_own_round(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead_with_one_decided(&rig);
    assert_int_equal(read_here(&rig), 1);
    const struct paxos_message *asked = paxos_rig_sent_now(&rig, PAXOS_ACCEPT, 1);
    assert_non_null(asked);
    uint64_t round = asked->accept.read_round;
    assert_int_equal(rig.effects.read_ready_id, 0);
    struct paxos_message message = round_ack(&rig, 1, round);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.effects.read_ready_id, 1);
    assert_int_equal(rig.effects.read_ready_slot, 1);
    paxos_rig_fini(&rig);
}

static void answers_to_an_earlier_round_do_not_confirm_a_later_read(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead_with_one_decided(&rig);
    (void)read_here(&rig);
    uint64_t round = paxos_rig_sent_now(&rig, PAXOS_ACCEPT, 1)->accept.read_round;
    assert_int_equal(read_here(&rig), 2); // after the first round was sent
    struct paxos_message message = round_ack(&rig, 1, round);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.effects.read_ready_id, 1);
    const struct paxos_message *asked = paxos_rig_sent_now(&rig, PAXOS_ACCEPT, 1);
    assert_non_null(asked); // the second round starts now
    assert_int_equal(asked->accept.read_round, round + 1);
    message = round_ack(&rig, 2, round);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.effects.read_ready_id, 0);
    message = round_ack(&rig, 2, round + 1);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.effects.read_ready_id, 2);
    paxos_rig_fini(&rig);
}

static void answers_for_a_round_never_sent_or_another_ballot_do_not_count(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead_with_one_decided(&rig);
    (void)read_here(&rig);
    uint64_t round = paxos_rig_sent_now(&rig, PAXOS_ACCEPT, 1)->accept.read_round;
    struct paxos_message message = round_ack(&rig, 1, round + 1);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.effects.read_ready_id, 0);
    message = round_ack(&rig, 1, round);
    message.ballot.round--;
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.effects.read_ready_id, 0);
    paxos_rig_fini(&rig);
}

static void
new_leader_confirms_nothing_before_its_inherited_prefix_is_decided(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_make_follower(&rig, 2);
    paxos_rig_lead(&rig);
    assert_int_equal(rig.view.sync_length, 2);
    (void)read_here(&rig);
    for (uint64_t round = 0; round < 3; round++) {
        struct paxos_message message = round_ack(&rig, 1, round);
        paxos_rig_receive(&rig, &message);
        assert_int_equal(rig.effects.read_ready_id, 0);
    }
    struct paxos_message message = paxos_rig_accepted_from(&rig, 1, 2);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.view.decided, 2);
    const struct paxos_message *asked = paxos_rig_sent_now(&rig, PAXOS_ACCEPT, 1);
    assert_non_null(asked);
    message = round_ack(&rig, 1, asked->accept.read_round);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.effects.read_ready_id, 1);
    assert_int_equal(rig.effects.read_ready_slot, 2);
    paxos_rig_fini(&rig);
}

static void deposed_leader_asks_the_next_one(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead_with_one_decided(&rig);
    (void)read_here(&rig);
    uint64_t round = paxos_rig_sent_now(&rig, PAXOS_ACCEPT, 1)->accept.read_round;
    struct paxos_message late = round_ack(&rig, 1, round);
    struct paxos_message prepare = paxos_rig_message(PAXOS_PREPARE, 1, &rig);
    prepare.ballot = paxos_rig_ballot(9, 1);
    paxos_rig_receive(&rig, &prepare);
    const struct paxos_message *asked = paxos_rig_sent_now(&rig, PAXOS_READ, 1);
    assert_non_null(asked);
    struct paxos_message answer = paxos_rig_message(PAXOS_READ_REPLY, 1, &rig);
    answer.ballot = prepare.ballot;
    answer.read = asked->read;
    answer.read.slot = 5;
    paxos_rig_receive(&rig, &late);
    assert_int_equal(rig.effects.read_ready_id, 0);
    paxos_rig_receive(&rig, &answer);
    assert_int_equal(rig.effects.read_ready_id, 1);
    assert_int_equal(rig.effects.read_ready_slot, 5);
    paxos_rig_fini(&rig);
}

static void follower_asks_one_question_for_all_reads_before_it(void **state)
{
    (void)state;
    struct paxos_rig rig;
    struct paxos_ballot ballot = paxos_rig_make_follower(&rig, 2);
    (void)read_here(&rig);
    const struct paxos_message *asked = paxos_rig_sent_now(&rig, PAXOS_READ, 1);
    assert_non_null(asked);
    struct paxos_message first = paxos_rig_message(PAXOS_READ_REPLY, 1, &rig);
    first.ballot = ballot;
    first.read = asked->read;
    first.read.slot = 2;
    (void)read_here(&rig);
    assert_null(paxos_rig_sent_now(&rig, PAXOS_READ, 1)); // one at a time
    paxos_rig_receive(&rig, &first);
    assert_int_equal(rig.effects.read_ready_id, 1); // the second came after the question
    asked = paxos_rig_sent_now(&rig, PAXOS_READ, 1);
    assert_non_null(asked);
    assert_true(asked->read.counter > first.read.counter);
    paxos_rig_receive(&rig, &first); // the old answer once more
    assert_int_equal(rig.effects.read_ready_id, 0);
    paxos_rig_fini(&rig);
}

static void answer_of_another_life_or_ballot_is_dropped(void **state)
{
    (void)state;
    struct paxos_rig rig;
    struct paxos_ballot ballot = paxos_rig_make_follower(&rig, 2);
    (void)read_here(&rig);
    struct paxos_message answer = paxos_rig_message(PAXOS_READ_REPLY, 1, &rig);
    answer.ballot = ballot;
    answer.read = paxos_rig_sent_now(&rig, PAXOS_READ, 1)->read;
    answer.read.boot--;
    paxos_rig_receive(&rig, &answer);
    assert_int_equal(rig.effects.read_ready_id, 0);
    answer.read.boot++;
    answer.ballot.round++;
    paxos_rig_receive(&rig, &answer);
    assert_int_equal(rig.effects.read_ready_id, 0);
    paxos_rig_fini(&rig);
}

static void a_late_reply_counts_for_the_reads_before_the_first_request(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_make_follower(&rig, 2);
    (void)read_here(&rig);
    uint64_t counter = paxos_rig_sent_now(&rig, PAXOS_READ, 1)->read.counter;
    const struct paxos_message *again = NULL;
    uint64_t waited_ms = 0;
    for (; waited_ms < 1000 && again == NULL; waited_ms += 10) {
        paxos_rig_wait(&rig, 10);
        again = paxos_rig_sent_now(&rig, PAXOS_READ, 1);
    }
    assert_non_null(again);
    assert_int_equal(again->read.counter, counter);
    assert_true(waited_ms >= rig.settings.read_retry_ms);
    struct paxos_message late = paxos_rig_message(PAXOS_READ_REPLY, 1, &rig);
    late.ballot = again->ballot;
    late.read = again->read;
    (void)read_here(&rig);
    assert_int_equal(paxos_rig_sent_now(&rig, PAXOS_READ, 1)->read.counter, counter + 1);
    paxos_rig_receive(&rig, &late);
    assert_int_equal(rig.effects.read_ready_id, 1);
    paxos_rig_fini(&rig);
}

static void leader_answers_a_followers_question_once_confirmed(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead_with_one_decided(&rig);
    struct paxos_message question = paxos_rig_message(PAXOS_READ, 2, &rig);
    question.ballot = rig.view.promised;
    question.read.boot = 5;
    question.read.counter = 17;
    paxos_rig_receive(&rig, &question);
    assert_null(paxos_rig_sent_now(&rig, PAXOS_READ_REPLY, 2));
    uint64_t round = paxos_rig_sent_now(&rig, PAXOS_ACCEPT, 1)->accept.read_round;
    struct paxos_message message = round_ack(&rig, 1, round);
    paxos_rig_receive(&rig, &message);
    const struct paxos_message *answer = paxos_rig_sent_now(&rig, PAXOS_READ_REPLY, 2);
    assert_non_null(answer);
    assert_int_equal(answer->read.boot, 5);
    assert_int_equal(answer->read.counter, 17);
    assert_int_equal(answer->read.slot, 1);
    paxos_rig_fini(&rig);
}

static void one_node_alone_answers_at_once(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_init(&rig, 0, 1);
    paxos_rig_start(&rig);
    paxos_rig_take_over(&rig);
    paxos_rig_persisted(&rig); // the promise
    paxos_rig_persisted(&rig); // the sync
    assert_int_equal(rig.view.role, PAXOS_LEADER);
    uint64_t id = read_here(&rig);
    assert_int_equal(rig.effects.read_ready_id, id);
    paxos_rig_fini(&rig);
}

enum { WIDEN_MS = 2, SEAT_1 = 1 << 1, SEAT_2 = 1 << 2 };

static uint32_t asked_seats(const struct paxos_rig *rig)
{
    return (paxos_rig_sent_now(rig, PAXOS_ACCEPT, 1) != NULL ? SEAT_1 : 0) |
           (paxos_rig_sent_now(rig, PAXOS_ACCEPT, 2) != NULL ? SEAT_2 : 0);
}

/* Each read has its own round here, so they have the same number. */
static void confirm_by(struct paxos_rig *rig, uint32_t seat, uint64_t read_id)
{
    assert_int_equal(rig->effects.read_ready_id, 0);
    struct paxos_message message = round_ack(rig, seat, read_id);
    paxos_rig_receive(rig, &message);
    assert_int_equal(rig->effects.read_ready_id, read_id);
}

static void lead_with_narrow_rounds(struct paxos_rig *rig)
{
    paxos_rig_init(rig, 0, 3);
    rig->settings.read_widen_ms = WIDEN_MS;
    paxos_rig_start(rig);
    paxos_rig_open_gate(rig);
    paxos_rig_lead(rig);
    struct paxos_message message = paxos_rig_promise_from(rig, 2);
    paxos_rig_receive(rig, &message);
    for (uint32_t seat = 1; seat <= 2; seat++) {
        message = paxos_rig_accepted_from(rig, seat, 0);
        paxos_rig_receive(rig, &message);
    }
}

static void rounds_go_to_the_last_quorum_and_every_64th_to_all(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead_with_narrow_rounds(&rig);
    for (int i = 0; i < 128; i++) {
        uint32_t fastest = i < 64 ? 2 : 1;
        uint64_t id = read_here(&rig);
        assert_int_equal(asked_seats(&rig),
                         i % 64 == 0 ? SEAT_1 | SEAT_2 : 1u << fastest);
        confirm_by(&rig, fastest, id);
    }
    paxos_rig_fini(&rig);
}

static void a_late_round_goes_to_the_others_and_the_next_to_all(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead_with_narrow_rounds(&rig);
    confirm_by(&rig, 1, read_here(&rig));
    uint64_t id = read_here(&rig);
    assert_int_equal(rig.view.next_tick_ms, rig.now_ms + WIDEN_MS);
    paxos_rig_tick(&rig);
    assert_int_equal(asked_seats(&rig), SEAT_2);
    assert_true(rig.view.next_tick_ms > rig.now_ms + WIDEN_MS);
    confirm_by(&rig, 2, id);
    (void)read_here(&rig);
    assert_int_equal(asked_seats(&rig), SEAT_1 | SEAT_2);
    paxos_rig_fini(&rig);
}

static struct paxos_message
request_from(struct paxos_rig *rig, uint32_t seat, uint64_t counter)
{
    struct paxos_message request = paxos_rig_message(PAXOS_READ, seat, rig);
    request.ballot = rig->view.promised;
    request.read.counter = counter;
    return request;
}

static void must_confirm_nothing(struct paxos_rig *rig,
                                 const struct paxos_message *message)
{
    paxos_rig_must_ignore(rig, message);
    assert_int_equal(rig->effects.read_ready_id, 0);
}

static void a_confirmation_counts_for_its_own_ballot_and_request(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead_with_one_decided(&rig);
    (void)read_here(&rig);
    struct paxos_message request = request_from(&rig, 2, 1);
    request.read.slot = 1;
    request.ballot.round--;
    must_confirm_nothing(&rig, &request);
    request.ballot.round++;
    paxos_rig_receive(&rig, &request);
    assert_non_null(paxos_rig_sent_now(&rig, PAXOS_READ_REPLY, 2));
    assert_int_equal(rig.effects.read_ready_id, 0);
    paxos_rig_receive(&rig, &request);
    assert_int_equal(rig.effects.now_count, 1); // it knows the decided slot by now
    paxos_rig_fini(&rig);
}

static void a_confirmation_needs_the_promise_of_its_sender(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_make_leader(&rig);
    struct paxos_message request = request_from(&rig, 2, 1);
    request.read.slot = 1;
    paxos_rig_receive(&rig, &request);
    assert_null(paxos_rig_sent_now(&rig, PAXOS_READ_REPLY, 2));
    paxos_rig_fini(&rig);
}

static void a_follower_confirms_only_a_ballot_that_it_has_accepted(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_make_follower(&rig, 2);
    (void)read_here(&rig);
    assert_int_equal(paxos_rig_sent_now(&rig, PAXOS_READ, 1)->read.slot,
                     PAXOS_READ_CONFIRMS_VOTES);
    struct paxos_message prepare = paxos_rig_prepare(&rig, paxos_rig_ballot(9, 2));
    paxos_rig_receive(&rig, &prepare);
    assert_int_equal(paxos_rig_sent_now(&rig, PAXOS_READ, 2)->read.slot, 0);
    paxos_rig_fini(&rig);
}

enum { GAP_MS = 4, FLYING_MAX = 16 };

static void each_of_16_requests_in_flight_covers_the_reads_before_it(void **state)
{
    (void)state;
    struct paxos_rig rig;
    struct paxos_ballot ballot = paxos_rig_make_follower(&rig, 2);
    struct paxos_message reply = paxos_rig_message(PAXOS_READ_REPLY, 1, &rig);
    reply.ballot = ballot;
    (void)read_here(&rig);
    reply.read = paxos_rig_sent_now(&rig, PAXOS_READ, 1)->read;
    for (uint64_t id = 2; id <= FLYING_MAX + 1; id++) {
        rig.now_ms += GAP_MS;
        (void)read_here(&rig);
        assert_int_equal(paxos_rig_sent_now(&rig, PAXOS_READ, 1) != NULL,
                         id <= FLYING_MAX);
    }
    rig.now_ms += rig.settings.read_retry_ms;
    (void)read_here(&rig); // the last request is repeated, and does not cover this read
    assert_non_null(paxos_rig_sent_now(&rig, PAXOS_READ, 1));
    reply.read.counter += FLYING_MAX; // not sent yet
    must_confirm_nothing(&rig, &reply);
    reply.read.counter -= FLYING_MAX;
    paxos_rig_receive(&rig, &reply);
    assert_int_equal(rig.effects.read_ready_id, 1);
    assert_non_null(paxos_rig_sent_now(&rig, PAXOS_READ, 1));
    must_confirm_nothing(&rig, &reply); // the 17th request has its place in the ring
    reply.read.counter += FLYING_MAX - 1;
    paxos_rig_receive(&rig, &reply);
    assert_int_equal(rig.effects.read_ready_id, FLYING_MAX);
    paxos_rig_fini(&rig);
}

static void an_ack_ends_the_rounds_up_to_its_own_with_one_reply(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead_with_one_decided(&rig);
    for (uint64_t counter = 1; counter <= 4; counter++) {
        struct paxos_message request = request_from(&rig, 2, counter);
        rig.now_ms += GAP_MS;
        paxos_rig_receive(&rig, &request);
    }
    struct paxos_message ack = round_ack(&rig, 1, 3);
    paxos_rig_receive(&rig, &ack);
    assert_int_equal(rig.effects.now_count, 1);
    assert_int_equal(paxos_rig_sent_now(&rig, PAXOS_READ_REPLY, 2)->read.counter, 3);
    paxos_rig_fini(&rig);
}

static void a_leader_takes_no_reply_for_its_own_round(void **state)
{
    (void)state;
    struct paxos_rig rig;
    struct paxos_ballot ballot = paxos_rig_make_follower(&rig, 0);
    struct paxos_message reply = paxos_rig_message(PAXOS_READ_REPLY, 1, &rig);
    reply.ballot = ballot;
    (void)read_here(&rig);
    reply.read = paxos_rig_sent_now(&rig, PAXOS_READ, 1)->read;
    paxos_rig_lead(&rig);
    must_confirm_nothing(&rig, &reply);
    reply.read.counter++;
    must_confirm_nothing(&rig, &reply);
    paxos_rig_fini(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(read_is_confirmed_by_a_quorum_for_its_own_round),
        cmocka_unit_test(answers_to_an_earlier_round_do_not_confirm_a_later_read),
        cmocka_unit_test(answers_for_a_round_never_sent_or_another_ballot_do_not_count),
        cmocka_unit_test(
            new_leader_confirms_nothing_before_its_inherited_prefix_is_decided),
        cmocka_unit_test(deposed_leader_asks_the_next_one),
        cmocka_unit_test(follower_asks_one_question_for_all_reads_before_it),
        cmocka_unit_test(answer_of_another_life_or_ballot_is_dropped),
        cmocka_unit_test(a_late_reply_counts_for_the_reads_before_the_first_request),
        cmocka_unit_test(leader_answers_a_followers_question_once_confirmed),
        cmocka_unit_test(one_node_alone_answers_at_once),
        cmocka_unit_test(rounds_go_to_the_last_quorum_and_every_64th_to_all),
        cmocka_unit_test(a_late_round_goes_to_the_others_and_the_next_to_all),
        cmocka_unit_test(a_confirmation_counts_for_its_own_ballot_and_request),
        cmocka_unit_test(a_confirmation_needs_the_promise_of_its_sender),
        cmocka_unit_test(a_follower_confirms_only_a_ballot_that_it_has_accepted),
        cmocka_unit_test(each_of_16_requests_in_flight_covers_the_reads_before_it),
        cmocka_unit_test(an_ack_ends_the_rounds_up_to_its_own_with_one_reply),
        cmocka_unit_test(a_leader_takes_no_reply_for_its_own_round),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
