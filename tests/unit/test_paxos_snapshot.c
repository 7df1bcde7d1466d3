/*
 * Logs that begin behind a snapshot (S5), and nodes that need the snapshot of another one (S6).
 */
#include "engine/paxos/core.h"
#include "support/adopt.h"
#include "unit/support/damaged.h"
#include "unit/support/monitored.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

enum { SNAPSHOT_MS = 5000, OTHER = 7 };

/* A snapshot of a log with values first, first + 1, ...; 1 is the log of all rigs here. */
static enum paxos_log_fate adopt(struct paxos_rig *rig, cs_slot slot, uint64_t first)
{
    struct paxos_snapshot snapshot = {
        .slot = slot,
        .chain = paxos_rig_chain(slot, first),
        .time_ms = rig->recovered.tail_count > 0 ? slot : SNAPSHOT_MS,
    };
    return adopt_snapshot(&rig->recovered, &snapshot);
}

static void start(struct paxos_rig *rig)
{
    paxos_rig_start(rig);
    paxos_rig_open_gate(rig);
}

/* Seat 0 of three. Its snapshot covers all slots to `slot`, and its log has none after it. */
static void start_behind(struct paxos_rig *rig, cs_slot slot)
{
    damaged_init(rig, 0, 0);
    assert_int_equal(adopt(rig, slot, 1), PAXOS_LOG_BEGINS_ANEW);
    start(rig);
}

/* ---- starting (S5) ---- */

static void a_new_leader_goes_on_with_the_snapshots_log_time(void **state)
{
    (void)state;
    struct paxos_rig rig;
    start_behind(&rig, 20);
    assert_int_equal(rig.view.base, 20);
    assert_int_equal(rig.view.durable, 20);
    assert_int_equal(rig.view.decided, 20);
    paxos_rig_lead(&rig);
    assert_int_equal(paxos_rig_propose(&rig), 21);
    assert_true(paxos_entry_at(rig.core, 21)->time_ms >= SNAPSHOT_MS);
    paxos_rig_fini(&rig);
}

static void its_own_snapshot_leaves_a_log_as_it_is(void **state)
{
    (void)state;
    struct paxos_rig rig;
    damaged_init(&rig, 9, 0);
    rig.recovered.decided = rig.recovered.decided_whole = 6;
    struct paxos_recovered before = rig.recovered;
    assert_int_equal(adopt(&rig, 5, 1), PAXOS_LOG_STAYS);
    assert_memory_equal(&before, &rig.recovered, sizeof before);
}

/* What is known to be decided is written with later records, and may lag behind. */
static void a_log_is_decided_up_to_its_snapshot(void **state)
{
    (void)state;
    struct paxos_rig rig;
    damaged_init(&rig, 9, 0);
    rig.recovered.decided = rig.recovered.decided_whole = 3;
    assert_int_equal(adopt(&rig, 6, 1), PAXOS_LOG_STAYS);
    struct paxos_recovered once = rig.recovered;
    assert_int_equal(adopt(&rig, 6, 1), PAXOS_LOG_STAYS);
    assert_memory_equal(&once, &rig.recovered, sizeof once);
    start(&rig);
    assert_int_equal(rig.view.decided, 6);
    assert_int_equal(rig.view.length, 9);
    assert_int_equal(rig.view.lost_first, 0);
    assert_true(digest_equal(paxos_chain_at(rig.core, 9), paxos_rig_chain(9, 1)));
    paxos_rig_fini(&rig);
}

static void lost_slots_up_to_the_snapshot_are_forgotten(void **state)
{
    (void)state;
    struct paxos_rig rig;
    damaged_init(&rig, 9, 1u << 3 | 1u << 6); // slot 7 tells what slot 6 was
    assert_int_equal(adopt(&rig, 6, 1), PAXOS_LOG_STAYS);
    start(&rig);
    assert_int_equal(rig.view.lost_first, 0);
    assert_int_equal(rig.view.length, 9);
    assert_int_equal(rig.view.decided, 6);
    // Its disk does not have them: who asks for them is offered the snapshot.
    assert_int_equal(log_start(&rig.core->log), 6);
    paxos_rig_fini(&rig);
}

/* ---- a log under the snapshot of another node (S6) ---- */

static void a_shorter_log_begins_anew_and_keeps_its_ballots(void **state)
{
    (void)state;
    struct paxos_rig rig;
    damaged_init(&rig, 4, 1u << 2);
    assert_int_equal(adopt(&rig, 5, 1), PAXOS_LOG_BEGINS_ANEW);
    start(&rig);
    assert_int_equal(rig.view.length, 5);
    assert_int_equal(rig.view.decided, 5);
    assert_int_equal(rig.view.lost_first, 0);
    struct paxos_ballot kept = paxos_rig_ballot(2, 1);
    assert_int_equal(paxos_ballot_compare(rig.view.promised, kept), 0);
    assert_int_equal(paxos_ballot_compare(rig.view.accepted, kept), 0);
    paxos_rig_fini(&rig);
}

static void a_log_that_differs_begins_anew_unless_it_is_decided(void **state)
{
    (void)state;
    struct paxos_rig rig;
    damaged_init(&rig, 9, 0);
    rig.recovered.decided = rig.recovered.decided_whole = 5;
    assert_int_equal(adopt(&rig, 5, OTHER), PAXOS_LOG_DIVERGED);
    assert_int_equal(adopt(&rig, 6, OTHER), PAXOS_LOG_BEGINS_ANEW);
    assert_int_equal(rig.recovered.length, 6);
    assert_int_equal(rig.recovered.tail_count, 0);
    assert_int_equal(adopt(&rig, 6, OTHER), PAXOS_LOG_STAYS);
    damaged_init(&rig, 9, 0);
    assert_int_equal(adopt(&rig, 9, OTHER), PAXOS_LOG_BEGINS_ANEW);
    damaged_init(&rig, 9, 1u << 6); // slot 7 tells that slot 6 was another one
    assert_int_equal(adopt(&rig, 6, OTHER), PAXOS_LOG_BEGINS_ANEW);
    damaged_init(&rig, 9, 1u << 4);
    rig.recovered.decided_whole = 6; // known before slot 4 was lost
    assert_int_equal(adopt(&rig, 6, OTHER), PAXOS_LOG_DIVERGED);
}

/*
 * This node may have acknowledged slots 8 and 9. If it dropped them and voted with the rest, a
 * second value could be chosen there.
 */
static void a_longer_log_with_lost_slots_stays_and_abstains(void **state)
{
    (void)state;
    struct paxos_rig rig;
    damaged_init(&rig, 9, 1u << 5 | 1u << 6 | 1u << 7);
    assert_int_equal(adopt(&rig, 6, 1), PAXOS_LOG_STAYS);
    start(&rig);
    assert_int_equal(rig.view.decided, 6);
    assert_int_equal(rig.view.lost_first, 7);
    assert_int_equal(rig.view.lost_last, 7);
    assert_int_equal(rig.view.held, 9);
    struct paxos_message prepare = paxos_rig_prepare(&rig, paxos_rig_ballot(3, 2));
    paxos_rig_receive(&rig, &prepare);
    const struct paxos_message *promise =
        paxos_rig_sent_after_sync(&rig, PAXOS_PROMISE, 2);
    assert_non_null(promise);
    assert_int_equal(promise->promise.abstains, 1);
    damaged_wait_until_asked(&rig, 1);
    damaged_receive_copy(&rig, 1, 6, 1, 0);
    assert_int_equal(rig.view.length, 9);
    assert_int_equal(rig.view.lost_first, 0);
    paxos_rig_fini(&rig);
}

/* ---- offers ---- */

static struct paxos_message fetch(struct paxos_rig *rig, cs_slot first, uint32_t repairs)
{
    struct paxos_message message = paxos_rig_message(PAXOS_FETCH, 2, rig);
    message.fetch.first = first;
    message.fetch.last = first + 9;
    message.fetch.for_repair = repairs;
    return message;
}

static void slots_that_are_cut_off_are_answered_with_an_offer(void **state)
{
    (void)state;
    struct paxos_rig rig;
    start_behind(&rig, 20);
    for (uint32_t repairs = 0; repairs < 2; repairs++) {
        struct paxos_message message = fetch(&rig, 20, repairs);
        paxos_rig_receive(&rig, &message);
        assert_false(rig.effects.serve.wanted);
        assert_null(paxos_rig_sent_now(&rig, PAXOS_ENTRIES, 2));
        const struct paxos_message *sent = paxos_rig_sent_now(&rig, PAXOS_OFFER, 2);
        assert_non_null(sent);
        assert_int_equal(sent->offer.slot, 20);
        assert_true(digest_equal(sent->offer.chain, paxos_rig_chain(20, 1)));
    }
    struct paxos_message message = fetch(&rig, 21, 1); // not cut off: there is none yet
    paxos_rig_receive(&rig, &message);
    assert_null(paxos_rig_sent_now(&rig, PAXOS_OFFER, 2));
    assert_non_null(paxos_rig_sent_now(&rig, PAXOS_ENTRIES, 2));
    paxos_rig_fini(&rig);
}

static void slots_cut_off_the_disk_are_served_while_memory_has_them(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_init(&rig, 0, 3);
    monitored_watch(&rig);
    start(&rig);
    struct paxos_ballot ballot = paxos_rig_ballot(1, 1);
    paxos_rig_follow(&rig, ballot, 8);
    paxos_rig_decide(&rig, ballot, 8);
    struct paxos_event event = {.type = PAXOS_EVENT_CUT,
                                .cut = 6,
                                .cut_chain = paxos_rig_chain(6, 1)};
    paxos_rig_step(&rig, &event);
    struct paxos_message message = fetch(&rig, 3, 0);
    paxos_rig_receive(&rig, &message);
    assert_true(rig.effects.serve.wanted);
    rig.core->settings.ring_bytes = 300; // three entries
    paxos_rig_tick(&rig);
    assert_int_equal(rig.view.base, 5);
    paxos_rig_receive(&rig, &message);
    assert_false(rig.effects.serve.wanted);
    assert_int_equal(paxos_rig_sent_now(&rig, PAXOS_OFFER, 2)->offer.slot, 6);
    paxos_rig_fini(&rig);
}

/* ---- a node that needs a snapshot ---- */

static void hear_offer(struct paxos_rig *rig, uint32_t seat, cs_slot slot, uint64_t first)
{
    struct paxos_message message = paxos_rig_message(PAXOS_OFFER, seat, rig);
    message.offer.slot = slot;
    message.offer.chain = paxos_rig_chain(slot, first);
    paxos_rig_receive(rig, &message);
}

/* A follower of seat 1 with slots 1 .. 4, of which two are decided. */
static void start_follower(struct paxos_rig *rig)
{
    paxos_rig_init(rig, 0, 3);
    monitored_watch(rig);
    start(rig);
    paxos_rig_follow(rig, paxos_rig_ballot(1, 1), 4);
    paxos_rig_decide(rig, paxos_rig_ballot(1, 1), 2);
}

static void an_offer_of_later_slots_is_pulled_until_it_fails(void **state)
{
    (void)state;
    struct paxos_rig rig;
    start_follower(&rig);
    assert_true(election_is_eligible(rig.core));
    hear_offer(&rig, 2, 9, 1);
    assert_int_equal(rig.effects.pull.slot, 9);
    assert_int_equal(rig.effects.pull.from, 2);
    assert_true(paxos_rig_has_traced(&rig, PAXOS_TRACE_PULL));
    assert_false(election_is_eligible(rig.core)); // nor is it a leader's heir
    struct paxos_message asked = paxos_rig_message(PAXOS_HEARTBEAT, 2, &rig);
    paxos_rig_receive(&rig, &asked);
    assert_int_equal(
        paxos_rig_sent_now(&rig, PAXOS_HEARTBEAT_REPLY, 2)->heartbeat_reply.disk_us,
        UINT32_MAX);
    hear_offer(&rig, 1, 12, 1); // one at a time, or none would ever be complete
    assert_int_equal(rig.effects.pull.slot, 9);
    struct paxos_event event = {.type = PAXOS_EVENT_PULL_FAILED};
    paxos_rig_step(&rig, &event);
    assert_int_equal(rig.effects.pull.slot, 0);
    assert_true(election_is_eligible(rig.core));
    hear_offer(&rig, 1, 12, 1);
    assert_int_equal(rig.effects.pull.slot, 12);
    assert_int_equal(rig.effects.pull.from, 1);
    paxos_rig_fini(&rig);
}

static void a_snapshot_is_needed_no_more_once_its_slots_are_decided(void **state)
{
    (void)state;
    struct paxos_rig rig;
    start_follower(&rig);
    hear_offer(&rig, 2, 6, 1);
    assert_int_equal(rig.effects.pull.slot, 6);
    struct paxos_message message = paxos_rig_entries(&rig, 1, 2, 4, 1);
    message.log.decided = 6;
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.view.decided, 6);
    assert_int_equal(rig.effects.pull.slot, 0);
    hear_offer(&rig, 2, 6, 1); // a late one
    assert_int_equal(rig.effects.pull.slot, 0);
    paxos_rig_fini(&rig);
}

static void an_offered_slot_that_the_log_has_is_decided(void **state)
{
    (void)state;
    struct paxos_rig rig;
    start_follower(&rig);
    hear_offer(&rig, 2, 4, 1);
    assert_int_equal(rig.view.decided, 4);
    assert_int_equal(rig.effects.pull.slot, 0);
    struct paxos_message message = paxos_rig_message(PAXOS_OFFER, 2, &rig);
    message.offer.slot = 3;
    message.offer.chain = paxos_rig_chain(3, OTHER);
    paxos_rig_must_halt(&rig, &message, PAXOS_HALT_DIVERGED);
    paxos_rig_fini(&rig);
}

static void an_offered_slot_that_differs_and_is_not_decided_is_pulled(void **state)
{
    (void)state;
    struct paxos_rig rig;
    start_follower(&rig);
    hear_offer(&rig, 2, 4, OTHER);
    assert_int_equal(rig.view.decided, 2);
    assert_int_equal(rig.effects.pull.slot, 4);
    paxos_rig_fini(&rig);
}

/* Its state machine waits for decided slots that its disk has lost (P4). */
static void lost_decided_slots_make_an_earlier_snapshot_useful(void **state)
{
    (void)state;
    struct paxos_rig rig;
    start_behind(&rig, 20);
    hear_offer(&rig, 2, 10, 1);
    assert_int_equal(rig.effects.pull.slot, 0);
    struct paxos_event event = {.type = PAXOS_EVENT_BEHIND, .is_behind = true};
    paxos_rig_step(&rig, &event);
    hear_offer(&rig, 2, 10, 1);
    assert_int_equal(rig.effects.pull.slot, 10);
    event.is_behind = false;
    paxos_rig_step(&rig, &event);
    assert_int_equal(rig.effects.pull.slot, 0);
    paxos_rig_fini(&rig);
}

static void a_candidate_that_cannot_fetch_the_best_log_steps_down(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_init(&rig, 0, 3);
    monitored_watch(&rig);
    start(&rig);
    paxos_rig_take_over(&rig);
    paxos_rig_persisted(&rig);
    struct paxos_message promise = paxos_rig_promise_from(&rig, 1);
    promise.promise.accepted = paxos_rig_ballot(0, 1);
    promise.promise.length = promise.promise.decided = 30;
    promise.promise.length_chain = promise.promise.decided_chain = paxos_rig_chain(30, 1);
    paxos_rig_receive(&rig, &promise);
    assert_non_null(paxos_rig_sent_now(&rig, PAXOS_FETCH, 1));
    hear_offer(&rig, 2, 25, 1); // not an answer to this Fetch
    assert_int_equal(rig.view.role, PAXOS_PREPARING);
    assert_int_equal(rig.effects.pull.slot, 0);
    struct paxos_message message = paxos_rig_message(PAXOS_OFFER, 1, &rig);
    message.ballot = rig.view.promised;
    message.offer.slot = 25;
    message.offer.chain = paxos_rig_chain(25, 1);
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.view.role, PAXOS_FOLLOWER);
    assert_int_equal(rig.effects.pull.slot, 25);
    assert_int_equal(rig.effects.pull.from, 1);
    paxos_rig_fini(&rig);
}

static void a_leader_and_a_gated_node_take_no_offer(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_make_leader(&rig);
    hear_offer(&rig, 2, 9, 1);
    assert_int_equal(rig.effects.pull.slot, 0);
    assert_int_equal(rig.view.role, PAXOS_LEADER);
    paxos_rig_fini(&rig);
    paxos_rig_init(&rig, 0, 3);
    paxos_rig_start(&rig);
    hear_offer(&rig, 2, 9, 1);
    assert_int_equal(rig.effects.pull.slot, 0);
    paxos_rig_open_gate(&rig);
    struct paxos_message message = paxos_rig_message(PAXOS_OFFER, 2, &rig);
    message.offer.slot = UINT64_MAX / 2; // no such slot can be
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.effects.pull.slot, 0);
    paxos_rig_fini(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_leader_goes_on_with_the_snapshots_log_time),
        cmocka_unit_test(its_own_snapshot_leaves_a_log_as_it_is),
        cmocka_unit_test(a_log_is_decided_up_to_its_snapshot),
        cmocka_unit_test(lost_slots_up_to_the_snapshot_are_forgotten),
        cmocka_unit_test(a_shorter_log_begins_anew_and_keeps_its_ballots),
        cmocka_unit_test(a_log_that_differs_begins_anew_unless_it_is_decided),
        cmocka_unit_test(a_longer_log_with_lost_slots_stays_and_abstains),
        cmocka_unit_test(slots_that_are_cut_off_are_answered_with_an_offer),
        cmocka_unit_test(slots_cut_off_the_disk_are_served_while_memory_has_them),
        cmocka_unit_test(an_offer_of_later_slots_is_pulled_until_it_fails),
        cmocka_unit_test(a_snapshot_is_needed_no_more_once_its_slots_are_decided),
        cmocka_unit_test(an_offered_slot_that_the_log_has_is_decided),
        cmocka_unit_test(an_offered_slot_that_differs_and_is_not_decided_is_pulled),
        cmocka_unit_test(lost_decided_slots_make_an_earlier_snapshot_useful),
        cmocka_unit_test(a_candidate_that_cannot_fetch_the_best_log_steps_down),
        cmocka_unit_test(a_leader_and_a_gated_node_take_no_offer),
    };
    return cmocka_run_group_tests(tests, monitored_begin, monitored_end);
}
