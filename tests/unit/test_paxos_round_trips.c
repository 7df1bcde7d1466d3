/* Rounds follow the round trip (E9), and requests wait for answers that are on their way (A11). */
#include "engine/paxos/core.h"
#include "engine/paxos/member.h"
#include "unit/support/paxos_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { LEADER = 1, TRIP_MS = 200, QUEUE_MAX = 256 };

/* Seat 0 follows seat 1, which answers each heartbeat after `trip_ms`. Seat 2 is away. */
struct world {
    struct paxos_rig rig;
    struct paxos_ballot ballot;
    struct paxos_ballot followed; // by seat 1
    cs_slot decided;              // there
    uint64_t trip_ms;
    bool is_silent;
    bool is_unhappy;
    bool is_clogged; // markers do not come back
    uint64_t rounds[QUEUE_MAX];
    uint64_t due_ms[QUEUE_MAX];
    uint32_t first;
    uint32_t end;
    uint32_t sent[PAXOS_MESSAGE_TYPES]; // to seat 1
    uint32_t round_count;
    struct paxos_fetch fetch; // the last one
};

static void watch(void *context, const struct paxos_event *event)
{
    struct world *world = context;
    const struct paxos_effects *effects = &world->rig.effects;
    for (uint32_t i = 0; event != nullptr && i < effects->now_count; i++) {
        const struct paxos_message *message = &effects->messages_now[i];
        if (message->to != LEADER) {
            continue;
        }
        world->sent[message->type]++;
        world->round_count += paxos_is_urgent(message) ? 1 : 0;
        if (message->type == PAXOS_FETCH) {
            world->fetch = message->fetch;
        }
        if (message->type == PAXOS_HEARTBEAT && !world->is_silent &&
            (paxos_is_urgent(message) || !world->is_clogged)) {
            world->rounds[world->end % QUEUE_MAX] = message->heartbeat.round;
            world->due_ms[world->end++ % QUEUE_MAX] = world->rig.now_ms + world->trip_ms;
        }
    }
}

static void run(struct world *world, uint64_t ms)
{
    struct paxos_rig *rig = &world->rig;
    for (uint64_t i = 0; i < ms; i++) {
        paxos_rig_wait(rig, 1);
        while (world->first < world->end &&
               world->due_ms[world->first % QUEUE_MAX] <= rig->now_ms) {
            struct paxos_message reply =
                paxos_rig_message(PAXOS_HEARTBEAT_REPLY, LEADER, rig);
            reply.heartbeat_reply = (struct paxos_heartbeat_reply){
                .round = world->rounds[world->first++ % QUEUE_MAX],
                .my_ballot = world->ballot,
                .leader = world->followed,
                .happy = !world->is_unhappy,
                .decided = world->decided,
                .decided_chain = paxos_rig_chain(world->decided, 1),
            };
            paxos_rig_receive(rig, &reply);
        }
    }
}

static void begin(struct world *world, uint64_t trip_ms)
{
    *world = (struct world){.trip_ms = trip_ms};
    world->ballot = world->followed = paxos_rig_make_follower(&world->rig, 0);
    world->rig.watch = watch;
    world->rig.watch_context = world;
    run(world, 2000);
}

static uint64_t run_until_leaderless(struct world *world)
{
    uint64_t ms = 0;
    for (; world->rig.view.leader_index == LEADER && ms < 10000; ms++) {
        run(world, 1);
    }
    return ms;
}

static void a_far_leader_is_kept_and_its_round_trip_is_known(void **state)
{
    (void)state;
    struct world world;
    begin(&world, TRIP_MS);
    assert_int_equal(run_until_leaderless(&world), 10000);
    assert_int_equal(paxos_member_of(world.rig.core, LEADER).round_trip_ms, TRIP_MS);
    world.round_count = 0;
    run(&world, 2000);
    assert_int_equal(world.round_count, 2000 / TRIP_MS); // none waits for the absent seat
    paxos_rig_fini(&world.rig);
}

static void a_short_round_trip_outlasts_a_queue_but_not_a_longer_route(void **state)
{
    (void)state;
    struct world world;
    begin(&world, 1);
    world.trip_ms = 20;
    run(&world, 2000);
    assert_int_equal(world.rig.core->peers[LEADER].link.recent_ms, 1);
    run(&world, 15000);
    assert_int_equal(world.rig.core->peers[LEADER].link.recent_ms, 20);
    paxos_rig_fini(&world.rig);
}

static void a_silent_leader_is_missed_after_four_round_trips_or_one_round(void **state)
{
    (void)state;
    struct world world;
    begin(&world, TRIP_MS);
    world.is_silent = true;
    assert_in_range(run_until_leaderless(&world), 4 * TRIP_MS, 5 * TRIP_MS);
    paxos_rig_fini(&world.rig);

    begin(&world, TRIP_MS);
    world.trip_ms = 1;
    run(&world, 1000);
    world.is_silent = true;
    assert_in_range(run_until_leaderless(&world), 1, 2 * 55);
    paxos_rig_fini(&world.rig);
}

static void a_leader_that_stalls_and_then_dies_is_waited_for_once(void **state)
{
    (void)state;
    struct world world;
    begin(&world, 1);
    world.trip_ms = 1500;
    while (paxos_member_of(world.rig.core, LEADER).round_trip_ms < 1500) {
        run(&world, 1);
    }
    world.is_silent = true;
    world.first = world.end;
    world.round_count = 0;
    run(&world, 3200);
    assert_true(world.round_count >= 3);
    paxos_rig_fini(&world.rig);
}

static void crash_leader(struct world *world)
{
    world->is_silent = true;
    world->first = world->end;
    const struct paxos_event lost = {.type = PAXOS_EVENT_PEER_LOST, .peer = LEADER};
    paxos_rig_step(&world->rig, &lost);
}

static void a_far_leader_whose_connection_closed_is_not_waited_for(void **state)
{
    (void)state;
    struct world world;
    begin(&world, TRIP_MS);
    crash_leader(&world);
    assert_in_range(run_until_leaderless(&world), 1, 15);
    paxos_rig_fini(&world.rig);
}

static void begin_patient(struct world *world)
{
    begin(world, 1);
    world->rig.core->settings.patience_min_ms = 150;
}

static void a_near_leader_may_pause_for_three_heartbeats(void **state)
{
    (void)state;
    struct world world;
    begin_patient(&world);
    world.trip_ms = 140;
    assert_int_equal(run_until_leaderless(&world), 10000);
    paxos_rig_fini(&world.rig);

    begin_patient(&world);
    world.is_silent = true;
    assert_in_range(run_until_leaderless(&world), 150, 150 + 55);
    paxos_rig_fini(&world.rig);
}

static void a_link_with_a_queue_may_delay_a_reply_much_longer(void **state)
{
    (void)state;
    struct world world;
    begin_patient(&world);
    world.trip_ms = 30;
    run(&world, 500);
    world.trip_ms = 500;
    assert_int_equal(run_until_leaderless(&world), 10000);
    paxos_rig_fini(&world.rig);
}

static void failover_is_quick_again_once_the_queue_is_empty(void **state)
{
    (void)state;
    struct world world;
    begin_patient(&world);
    world.trip_ms = 100;
    run(&world, 500);
    world.trip_ms = 1;
    run(&world, 3000);
    world.is_silent = true;
    assert_in_range(run_until_leaderless(&world), 150, 150 + 55);
    paxos_rig_fini(&world.rig);
}

static void a_near_leader_whose_connection_closed_is_not_waited_for(void **state)
{
    (void)state;
    struct world world;
    begin_patient(&world);
    crash_leader(&world);
    assert_in_range(run_until_leaderless(&world), 1, 15);
    paxos_rig_fini(&world.rig);
}

static void a_happy_node_that_follows_another_one_is_no_leader(void **state)
{
    (void)state;
    struct world world;
    begin(&world, 1);
    world.followed = paxos_rig_ballot(world.ballot.round + 1, 2);
    assert_in_range(run_until_leaderless(&world), 1, 60);
    paxos_rig_fini(&world.rig);
}

static void entries_on_their_way_from_the_leader_are_not_fetched(void **state)
{
    (void)state;
    struct world world;
    begin(&world, 1);
    world.is_clogged = true;
    world.decided = 4;
    run(&world, 5000);
    assert_int_equal(world.sent[PAXOS_FETCH], 0);
    world.is_clogged = false;
    run(&world, 200);
    assert_int_equal(world.sent[PAXOS_FETCH], 1);
    paxos_rig_fini(&world.rig);
}

static void an_entry_that_arrives_before_its_decision_is_not_fetched(void **state)
{
    (void)state;
    struct world world;
    begin(&world, 1);
    world.is_clogged = true;
    world.decided = 4;
    run(&world, 5000);
    struct paxos_message message = paxos_rig_accept(&world.rig, world.ballot, 1, 1);
    message.accept.decided = 0;
    paxos_rig_receive(&world.rig, &message);
    assert_int_equal(world.rig.view.length, 1);
    // A marker follows that entry. Later ones wait behind the next entry.
    message = paxos_rig_message(PAXOS_HEARTBEAT_REPLY, LEADER, &world.rig);
    message.heartbeat_reply.round = PAXOS_ROUND_MARKER | world.rig.now_ms;
    paxos_rig_receive(&world.rig, &message);
    run(&world, 1000);
    assert_int_equal(world.sent[PAXOS_FETCH], 0);
    world.is_clogged = false;
    run(&world, 200);
    assert_int_equal(world.sent[PAXOS_FETCH], 1);
    paxos_rig_fini(&world.rig);
}

/* Seat 1 says that 100 slots are decided, until they are asked for. */
static void begin_fetch(struct world *world)
{
    world->decided = 100;
    for (int ms = 0; ms < 2000 && world->sent[PAXOS_FETCH] == 0; ms++) {
        run(world, 1);
    }
    assert_int_equal(world->sent[PAXOS_FETCH], 1);
}

static void a_fetch_is_repeated_only_when_a_later_marker_has_come_back(void **state)
{
    (void)state;
    struct world world;
    begin(&world, 1);
    begin_fetch(&world);
    world.is_clogged = true;
    struct paxos_message sync = paxos_rig_sync(&world.rig, world.ballot, 0);
    sync.accept_sync.stream++;
    sync.accept_sync.from = sync.accept_sync.decided = 100; // a gap
    for (int i = 0; i < 50; i++) {
        run(&world, 100);
        paxos_rig_receive(&world.rig, &sync);
    }
    assert_int_equal(world.sent[PAXOS_FETCH], 1);
    world.is_silent = true; // then the timer decides
    run(&world, 1100);
    paxos_rig_receive(&world.rig, &sync);
    assert_int_equal(world.sent[PAXOS_FETCH], 2);
    paxos_rig_fini(&world.rig);
}

static void answer_fetch(struct world *world, cs_slot from, uint32_t count)
{
    struct paxos_message entries = paxos_rig_entries(&world->rig, LEADER, from, count, 1);
    entries.log.decided = world->decided;
    paxos_rig_receive(&world->rig, &entries);
    paxos_rig_persisted(&world->rig);
}

static void a_far_node_is_asked_ahead_and_a_near_one_is_not(void **state)
{
    (void)state;
    struct world world = {.trip_ms = TRIP_MS};
    paxos_rig_init(&world.rig, 0, 3);
    world.rig.settings.ring_entries = 64;
    paxos_rig_start(&world.rig);
    paxos_rig_open_gate(&world.rig);
    world.ballot = world.followed = paxos_rig_ballot(1, LEADER);
    paxos_rig_follow(&world.rig, world.ballot, 0);
    world.rig.watch = watch;
    world.rig.watch_context = &world;
    run(&world, 2000);
    begin_fetch(&world);
    for (cs_slot from = 0; from < 48; from += 8) {
        answer_fetch(&world, from, 8);
    }
    assert_int_equal(world.sent[PAXOS_FETCH], 6 + 4); // four are open: half of the ring
    assert_int_equal(world.fetch.first, 73);
    assert_int_equal(world.fetch.last, 80);
    // One piece comes in part, so the next ones do not fit: the rest is asked for, once.
    answer_fetch(&world, 48, 2);
    answer_fetch(&world, 56, 8);
    answer_fetch(&world, 64, 8);
    assert_int_equal(world.sent[PAXOS_FETCH], 6 + 4 + 1);
    assert_int_equal(world.fetch.first, 51);
    paxos_rig_fini(&world.rig);

    begin(&world, 1);
    begin_fetch(&world);
    for (cs_slot from = 0; from < 48; from += 8) {
        answer_fetch(&world, from, 8);
    }
    assert_int_equal(world.sent[PAXOS_FETCH], 6 + 1);
    assert_int_equal(world.fetch.last, 100);
    paxos_rig_fini(&world.rig);
}

static void a_question_to_a_far_leader_outlasts_two_of_its_rounds(void **state)
{
    (void)state;
    struct world world;
    begin(&world, TRIP_MS);
    const struct paxos_event read = {.type = PAXOS_EVENT_READ};
    paxos_rig_step(&world.rig, &read);
    run(&world, 3 * (uint64_t)TRIP_MS);
    assert_int_equal(world.sent[PAXOS_READ], 1);
    run(&world, 2 * (uint64_t)TRIP_MS);
    assert_int_equal(world.sent[PAXOS_READ], 2);
    paxos_rig_fini(&world.rig);
}

enum { STALL_MS = 1000 };

static uint64_t run_until_new_ballot(struct world *world)
{
    uint32_t round = world->rig.view.promised.round;
    uint64_t ms = 0;
    for (; world->rig.view.promised.round == round && ms < 60000; ms++) {
        run(world, 1);
    }
    paxos_rig_persisted(&world->rig);
    return ms;
}

/* Seat 1 promises with a longer log, whose entries never arrive. */
static uint64_t measure_candidacy_ms(struct world *world)
{
    struct paxos_message promise = paxos_rig_promise_from(&world->rig, LEADER);
    promise.promise.accepted = world->ballot;
    promise.promise.length = 3;
    promise.promise.length_chain = paxos_rig_chain(3, 1);
    paxos_rig_receive(&world->rig, &promise);
    assert_non_null(paxos_rig_sent_now(&world->rig, PAXOS_FETCH, LEADER));
    return run_until_new_ballot(world);
}

static void a_candidate_gives_up_only_once_on_entries_in_flight(void **state)
{
    (void)state;
    struct world world;
    begin(&world, 1);
    world.is_unhappy = world.is_clogged = true;
    (void)run_until_new_ballot(&world);
    assert_in_range(measure_candidacy_ms(&world), STALL_MS, 2 * STALL_MS);
    // A ballot without a promise, which is queued behind those entries.
    assert_in_range(run_until_new_ballot(&world), STALL_MS, 2 * STALL_MS);
    assert_in_range(measure_candidacy_ms(&world), 32 * STALL_MS, 33 * STALL_MS);
    world.is_clogged = false; // a marker now shows that they were lost
    assert_in_range(measure_candidacy_ms(&world), STALL_MS, 2 * STALL_MS);
    paxos_rig_fini(&world.rig);
}

/* Seat 1 leads for this time, and then becomes unhappy. Returns the rounds until seat 0 stands. */
static uint32_t count_rounds_after_a_stall(uint64_t led_ms)
{
    struct world world;
    begin(&world, 1);
    world.is_unhappy = true;
    (void)run_until_new_ballot(&world);
    uint32_t round = world.rig.view.promised.round;
    run(&world, STALL_MS + 5 * (uint64_t)world.rig.settings.heartbeat_ms);
    assert_false(world.rig.view.happy);
    assert_int_equal(world.rig.view.promised.round, round);

    world.ballot = world.followed = paxos_rig_ballot(round + 1, LEADER);
    world.is_unhappy = false;
    paxos_rig_promise(&world.rig, world.ballot);
    run(&world, led_ms);
    world.is_unhappy = true;
    world.round_count = 0;
    (void)run_until_new_ballot(&world);
    paxos_rig_fini(&world.rig);
    return world.round_count;
}

static void the_later_a_candidate_has_stalled_the_longer_it_yields(void **state)
{
    (void)state;
    assert_in_range(count_rounds_after_a_stall(200), 8, 9);
    assert_in_range(count_rounds_after_a_stall(STALL_MS + 200), 5, 6);
    assert_in_range(count_rounds_after_a_stall(2 * STALL_MS + 200), 2, 3);
}

static void only_the_reply_to_a_notice_bypasses_the_entries(void **state)
{
    (void)state;
    struct paxos_message reply = {.type = PAXOS_HEARTBEAT_REPLY};
    reply.heartbeat_reply.round = PAXOS_ROUND_MARKER | 5;
    assert_false(paxos_is_urgent(&reply));
    reply.heartbeat_reply.round = PAXOS_ROUND_NOTICE;
    assert_true(paxos_is_urgent(&reply));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_short_round_trip_outlasts_a_queue_but_not_a_longer_route),
        cmocka_unit_test(a_link_with_a_queue_may_delay_a_reply_much_longer),
        cmocka_unit_test(failover_is_quick_again_once_the_queue_is_empty),
        cmocka_unit_test(only_the_reply_to_a_notice_bypasses_the_entries),
        cmocka_unit_test(a_far_leader_is_kept_and_its_round_trip_is_known),
        cmocka_unit_test(a_silent_leader_is_missed_after_four_round_trips_or_one_round),
        cmocka_unit_test(a_leader_that_stalls_and_then_dies_is_waited_for_once),
        cmocka_unit_test(a_far_leader_whose_connection_closed_is_not_waited_for),
        cmocka_unit_test(a_near_leader_may_pause_for_three_heartbeats),
        cmocka_unit_test(a_near_leader_whose_connection_closed_is_not_waited_for),
        cmocka_unit_test(a_happy_node_that_follows_another_one_is_no_leader),
        cmocka_unit_test(entries_on_their_way_from_the_leader_are_not_fetched),
        cmocka_unit_test(an_entry_that_arrives_before_its_decision_is_not_fetched),
        cmocka_unit_test(a_fetch_is_repeated_only_when_a_later_marker_has_come_back),
        cmocka_unit_test(a_far_node_is_asked_ahead_and_a_near_one_is_not),
        cmocka_unit_test(a_question_to_a_far_leader_outlasts_two_of_its_rounds),
        cmocka_unit_test(a_candidate_gives_up_only_once_on_entries_in_flight),
        cmocka_unit_test(the_later_a_candidate_has_stalled_the_longer_it_yields),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
