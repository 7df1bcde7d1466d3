/* A follower decides with the leader's vote (A12), and reads take account of that (R9). */
#include "engine/paxos/core.h"
#include "unit/support/paxos_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { WRITER = 1, OTHER = 2, TRIP_MS = 12, FAST_US = 300 };

static void set_link(struct paxos_rig *rig, uint32_t seat, uint32_t trip_ms, uint32_t us)
{
    rig->core->peers[seat].link.recent_ms = trip_ms;
    rig->core->peers[seat].reply.disk_us = us;
}

static void ack(struct paxos_rig *rig, uint32_t seat, cs_slot durable, uint64_t round)
{
    struct paxos_message message = paxos_rig_accepted_from(rig, seat, durable);
    message.accepted.read_round = round;
    paxos_rig_receive(rig, &message);
}

/* A leader whose followers are distant, and have fast disks. */
static void lead(struct paxos_rig *rig)
{
    paxos_rig_make_leader(rig);
    struct paxos_message promise = paxos_rig_promise_from(rig, OTHER);
    paxos_rig_receive(rig, &promise);
    for (uint32_t seat = WRITER; seat <= OTHER; seat++) {
        ack(rig, seat, 0, 0);
        set_link(rig, seat, TRIP_MS, FAST_US);
    }
}

static void propose_for(struct paxos_rig *rig, uint32_t seat)
{
    struct paxos_event event = {.type = PAXOS_EVENT_PROPOSE,
                                .waiting_members = 1u << seat,
                                .entry = paxos_rig_entry(0, rig->view.length + 1)};
    paxos_rig_step(rig, &event);
}

static cs_slot vote_sent_to(const struct paxos_rig *rig, uint32_t seat)
{
    const struct paxos_message *vote = paxos_rig_sent_now(rig, PAXOS_ACCEPTED, seat);
    return vote != nullptr ? vote->accepted.durable : 0;
}

/* Stores a write of that follower's client. True if the follower gets a vote for it. */
static bool votes_for(struct paxos_rig *rig, uint32_t seat)
{
    propose_for(rig, seat);
    paxos_rig_persisted(rig);
    return vote_sent_to(rig, seat) == rig->view.length;
}

static void ask(struct paxos_rig *rig, uint32_t seat, cs_slot mark)
{
    struct paxos_message request = paxos_rig_message(PAXOS_READ, seat, rig);
    request.ballot = rig->view.promised;
    request.read = (struct paxos_read){.counter = 7, .slot = mark};
    paxos_rig_receive(rig, &request);
}

static void read_here(struct paxos_rig *rig)
{
    paxos_rig_step(rig, &(struct paxos_event){.type = PAXOS_EVENT_READ});
}

static void a_vote_names_the_synced_slots_and_goes_to_the_writer(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead(&rig);
    propose_for(&rig, WRITER);
    struct paxos_event synced = {.type = PAXOS_EVENT_PERSISTED,
                                 .token = rig.view.last_token};
    propose_for(&rig, WRITER);
    assert_int_equal(vote_sent_to(&rig, WRITER), 0);
    paxos_rig_step(&rig, &synced);
    assert_int_equal(vote_sent_to(&rig, WRITER), 1);
    assert_int_equal(vote_sent_to(&rig, OTHER), 0);
    paxos_rig_fini(&rig);
}

static void a_leader_sends_no_vote_before_its_ballot_is_on_disk(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead(&rig);
    rig.core->accepted_token = UINT64_MAX;
    assert_false(votes_for(&rig, WRITER));
    paxos_rig_fini(&rig);
}

static void a_vote_is_sent_only_if_it_is_worthwhile(void **state)
{
    (void)state;
    static const struct {
        uint32_t trip_ms; // to the other follower
        uint32_t sync_us; // of that follower
        cs_slot mark;     // of its read request; 0: it sends none
        bool is_sent;
    } rows[] = {
        {0, 0, 0, false},
        {1, FAST_US, 0, true},
        {TRIP_MS, 47999, 0, true},
        {TRIP_MS, 48000, 0, false},
        {100 * TRIP_MS, 48000, 0, false}, // the nearest follower counts
        {TRIP_MS, UINT32_MAX, 0, false},
        {TRIP_MS, 6000, PAXOS_READ_CONFIRMS_VOTES, true},
        {TRIP_MS, 6001, PAXOS_READ_CONFIRMS_VOTES, false},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct paxos_rig rig;
        lead(&rig);
        set_link(&rig, OTHER, rows[i].trip_ms, rows[i].sync_us);
        if (rows[i].mark != 0) {
            ask(&rig, OTHER, rows[i].mark);
        }
        assert_int_equal(votes_for(&rig, WRITER), rows[i].is_sent);
        paxos_rig_fini(&rig);
    }
}

static void a_reader_stops_only_the_votes_of_others_and_only_for_2_s(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead(&rig);
    set_link(&rig, OTHER, TRIP_MS, 1000 * TRIP_MS);
    ask(&rig, OTHER, PAXOS_READ_CONFIRMS_VOTES);
    assert_int_equal(rig.core->peers[OTHER].reads_until_ms, rig.now_ms + 2000);
    assert_true(votes_for(&rig, OTHER));
    assert_false(votes_for(&rig, WRITER));
    rig.core->peers[OTHER].reads_until_ms = rig.now_ms;
    assert_true(votes_for(&rig, WRITER));
    paxos_rig_fini(&rig);
}

static void a_round_hears_the_holder_or_waits_for_its_slots(void **state)
{
    (void)state;
    for (uint32_t seat = WRITER; seat <= OTHER; seat++) {
        struct paxos_rig rig;
        lead(&rig);
        assert_true(votes_for(&rig, WRITER));
        read_here(&rig);
        ack(&rig, OTHER, 0, 1);
        assert_int_equal(rig.effects.read_ready_id, 0);
        ack(&rig, seat, 1, 1);
        assert_int_equal(rig.effects.read_ready_id, 1);
        assert_int_equal(rig.effects.read_ready_slot, 1);
        paxos_rig_fini(&rig);
    }
}

static void another_follower_gets_the_highest_vote_as_its_reply(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead(&rig);
    assert_true(votes_for(&rig, WRITER));
    ask(&rig, OTHER, PAXOS_READ_CONFIRMS_VOTES);
    assert_null(paxos_rig_sent_now(&rig, PAXOS_READ_REPLY, OTHER));
    assert_int_equal(vote_sent_to(&rig, OTHER), 1);
    assert_int_equal(paxos_rig_sent_now(&rig, PAXOS_ACCEPTED, OTHER)->accepted.read_round,
                     7);
    paxos_rig_fini(&rig);
}

static void a_restarted_holder_gets_no_vote_until_its_slots_are_decided(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead(&rig);
    assert_true(votes_for(&rig, WRITER));
    rig.core->peers[WRITER].seen.boot++;
    assert_false(votes_for(&rig, WRITER));
    ack(&rig, OTHER, 1, 0);
    assert_true(votes_for(&rig, WRITER));
    paxos_rig_fini(&rig);
}

static void the_votes_of_a_former_leader_confirm_none_of_its_reads(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead(&rig);
    assert_true(votes_for(&rig, WRITER));
    struct paxos_ballot ballot = paxos_rig_ballot(9, OTHER);
    paxos_rig_follow(&rig, ballot, 1);
    read_here(&rig);
    paxos_rig_decide(&rig, ballot, 1);
    assert_int_equal(rig.view.decided, 1);
    assert_int_equal(rig.effects.read_ready_id, 0);
    paxos_rig_fini(&rig);
}

/* ---- the follower ---- */

static struct paxos_message
vote_of(struct paxos_rig *rig, struct paxos_ballot ballot, cs_slot slot)
{
    struct paxos_message vote = paxos_rig_message(PAXOS_ACCEPTED, ballot.node - 1, rig);
    vote.ballot = ballot;
    vote.accepted = (struct paxos_accepted){.stream = 1, .durable = slot};
    return vote;
}

static void only_the_vote_of_its_leader_decides(void **state)
{
    (void)state;
    struct paxos_rig rig;
    struct paxos_ballot ballot = paxos_rig_make_follower(&rig, 3);
    struct paxos_message vote = vote_of(&rig, paxos_rig_ballot(2, 1), 2);
    paxos_rig_receive(&rig, &vote);
    vote = vote_of(&rig, ballot, 2);
    paxos_rig_set_sender(&vote, 2);
    paxos_rig_receive(&rig, &vote);
    assert_int_equal(rig.view.decided, 0);
    vote = vote_of(&rig, ballot, 2);
    paxos_rig_receive(&rig, &vote);
    assert_int_equal(rig.view.decided, 2);
    paxos_rig_fini(&rig);
}

static void entries_of_an_earlier_ballot_count_once_the_new_one_is_on_disk(void **state)
{
    (void)state;
    struct paxos_rig rig;
    (void)paxos_rig_make_follower(&rig, 2);
    struct paxos_ballot ballot = paxos_rig_ballot(9, 2);
    paxos_rig_promise(&rig, ballot);
    struct paxos_message message = paxos_rig_sync(&rig, ballot, 2);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.view.durable, 2);
    message = vote_of(&rig, ballot, 2);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.view.decided, 0);
    paxos_rig_persisted(&rig);
    assert_int_equal(rig.view.decided, 2);
    paxos_rig_fini(&rig);
}

static void a_vote_ends_only_its_request_and_only_when_it_is_decided(void **state)
{
    (void)state;
    struct paxos_rig rig;
    struct paxos_ballot ballot = paxos_rig_make_follower(&rig, 1);
    read_here(&rig);
    uint64_t counter = paxos_rig_sent_now(&rig, PAXOS_READ, 1)->read.counter;
    struct paxos_message message = vote_of(&rig, ballot, 1);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.effects.read_ready_id, 0);

    message = paxos_rig_accept(&rig, ballot, 1, 1);
    paxos_rig_receive(&rig, &message);
    message = vote_of(&rig, ballot, 2);
    message.accepted.read_round = counter;
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.effects.read_ready_id, 0);
    paxos_rig_persisted(&rig);
    assert_int_equal(rig.effects.read_ready_id, 1);
    assert_int_equal(rig.effects.read_ready_slot, 2);
    paxos_rig_fini(&rig);
}

static void heartbeats_prove_no_state_below_the_highest_vote(void **state)
{
    (void)state;
    struct paxos_rig rig;
    lead(&rig);
    assert_true(votes_for(&rig, WRITER));
    struct paxos_message reply = paxos_rig_message(PAXOS_HEARTBEAT_REPLY, OTHER, &rig);
    reply.heartbeat_reply.round = rig.core->election.round;
    paxos_rig_receive(&rig, &reply);
    assert_int_equal(rig.view.decided, 0);
    assert_int_equal(paxos_proof_of(rig.core).slot, 1);
    paxos_rig_fini(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_vote_names_the_synced_slots_and_goes_to_the_writer),
        cmocka_unit_test(a_leader_sends_no_vote_before_its_ballot_is_on_disk),
        cmocka_unit_test(a_vote_is_sent_only_if_it_is_worthwhile),
        cmocka_unit_test(a_reader_stops_only_the_votes_of_others_and_only_for_2_s),
        cmocka_unit_test(a_round_hears_the_holder_or_waits_for_its_slots),
        cmocka_unit_test(another_follower_gets_the_highest_vote_as_its_reply),
        cmocka_unit_test(a_restarted_holder_gets_no_vote_until_its_slots_are_decided),
        cmocka_unit_test(the_votes_of_a_former_leader_confirm_none_of_its_reads),
        cmocka_unit_test(only_the_vote_of_its_leader_decides),
        cmocka_unit_test(entries_of_an_earlier_ballot_count_once_the_new_one_is_on_disk),
        cmocka_unit_test(a_vote_ends_only_its_request_and_only_when_it_is_decided),
        cmocka_unit_test(heartbeats_prove_no_state_below_the_highest_vote),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
