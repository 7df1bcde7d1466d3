/* Slow disks: how long a node waits (E10), and when a leader's disk is slow alone (E6). */
#include "engine/paxos/sync_times.h"

#include "engine/paxos/core.h"
#include "unit/support/paxos_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { MS = 1000, FAST_US = 200, STALL_MS = 1000 };

struct cluster { // seat 0 is the core under test
    struct paxos_rig rig;
    struct paxos_heartbeat_reply replies[3]; // to each heartbeat
    uint32_t silent_seat;                    // 0: none
    bool has_handed_over;
};

static void answer(struct cluster *cluster, uint64_t round)
{
    for (uint32_t seat = 1; seat < 3; seat++) {
        if (seat == cluster->silent_seat) {
            continue;
        }
        struct paxos_message message =
            paxos_rig_message(PAXOS_HEARTBEAT_REPLY, seat, &cluster->rig);
        message.heartbeat_reply = cluster->replies[seat];
        message.heartbeat_reply.round = round;
        paxos_rig_receive(&cluster->rig, &message);
        cluster->has_handed_over |=
            paxos_rig_has_traced(&cluster->rig, PAXOS_TRACE_HANDOVER);
    }
}

static void pass(struct cluster *cluster, uint32_t ms)
{
    struct paxos_rig *rig = &cluster->rig;
    for (uint32_t i = 0; i < ms; i++) {
        rig->now_ms++;
        paxos_rig_step(rig, &(struct paxos_event){.type = PAXOS_EVENT_TICK});
        cluster->has_handed_over |= paxos_rig_has_traced(rig, PAXOS_TRACE_HANDOVER);
        const struct paxos_message *asked = paxos_rig_sent_now(rig, PAXOS_HEARTBEAT, 1);
        if (asked != nullptr && paxos_is_urgent(asked)) {
            answer(cluster, asked->heartbeat.round);
        }
    }
}

static void report(struct cluster *cluster, uint32_t first_us, uint32_t second_us)
{
    cluster->replies[1].disk_us = first_us;
    cluster->replies[2].disk_us = second_us;
    pass(cluster, 120);
}

static void run_sync(struct cluster *cluster, uint64_t sync_ms)
{
    struct paxos_event event = {.type = PAXOS_EVENT_DISK_SLOW, .sync_us = sync_ms * MS};
    paxos_rig_step(&cluster->rig, &event);
}

static void finish_sync(struct cluster *cluster, uint64_t sync_ms)
{
    struct paxos_event event = {.type = PAXOS_EVENT_PERSISTED,
                                .token = cluster->rig.view.last_token,
                                .sync_us = sync_ms * MS};
    paxos_rig_step(&cluster->rig, &event);
}

/* Seat 1 has the log on disk up to this slot. */
static void acknowledge(struct cluster *cluster, cs_slot slot)
{
    struct paxos_message message = paxos_rig_accepted_from(&cluster->rig, 1, slot);
    paxos_rig_receive(&cluster->rig, &message);
    cluster->replies[1].durable = slot;
}

static int set_up(void **state)
{
    static struct cluster cluster;
    cluster = (struct cluster){};
    paxos_rig_make_leader(&cluster.rig);
    acknowledge(&cluster, 0);
    report(&cluster, FAST_US, FAST_US);
    *state = &cluster;
    return 0;
}

static int tear_down(void **state)
{
    paxos_rig_fini(&((struct cluster *)*state)->rig);
    return 0;
}

static void the_stall_time_follows_the_quorum_and_not_one_disk(void **state)
{
    struct cluster *cluster = *state;
    report(cluster, FAST_US, 2000 * MS);
    assert_int_equal(paxos_stall_ms(cluster->rig.core), STALL_MS);
    assert_int_equal(paxos_member_stall_ms(cluster->rig.core, 2), 16000);
    report(cluster, 500 * MS, 2000 * MS);
    assert_int_equal(paxos_stall_ms(cluster->rig.core), 4000);
}

static void a_slow_successor_that_falls_silent_extends_no_wait(void **state)
{
    struct cluster *cluster = *state;
    report(cluster, FAST_US, 2000 * MS);
    cluster->silent_seat = 2;
    pass(cluster, 500);
    assert_int_equal(paxos_member_stall_ms(cluster->rig.core, 2), STALL_MS);
}

/* A new stream would discard each of its acknowledgements, so it could never pass a probe (Z12). */
static void a_follower_that_is_slow_alone_keeps_its_stream(void **state)
{
    struct cluster *cluster = *state;
    struct peer *peer = &cluster->rig.core->peers[1];
    peer->link.drained_ms = UINT64_MAX; // nothing is in flight on the link (A11)
    report(cluster, 2000 * MS, FAST_US);
    assert_int_not_equal(paxos_rig_propose(&cluster->rig), 0);
    report(cluster, UINT32_MAX, FAST_US); // its next sync is late
    pass(cluster, 2000);
    assert_true(peer->is_streaming);
    pass(cluster, 10000); // it was stuck after all
    assert_false(peer->is_streaming);
}

static void a_follower_keeps_its_stream_during_its_first_slow_sync(void **state)
{
    struct cluster *cluster = *state;
    struct peer *peer = &cluster->rig.core->peers[1];
    peer->link.drained_ms = UINT64_MAX;
    assert_int_not_equal(paxos_rig_propose(&cluster->rig), 0);
    report(cluster, 800 * MS, FAST_US);
    report(cluster, UINT32_MAX, FAST_US);
    pass(cluster, 3000);
    assert_true(peer->is_streaming);
}

static void the_stall_time_returns_to_normal_within_ten_seconds(void **state)
{
    struct cluster *cluster = *state;
    report(cluster, 2000 * MS, 2000 * MS);
    report(cluster, FAST_US, FAST_US);
    pass(cluster, 4500);
    assert_int_equal(paxos_stall_ms(cluster->rig.core), 16000);
    pass(cluster, 5500);
    assert_int_equal(paxos_stall_ms(cluster->rig.core), STALL_MS);
}

static void stuck_disks_extend_no_wait(void **state)
{
    struct cluster *cluster = *state;
    run_sync(cluster, 2900);
    report(cluster, 2900 * MS, 2900 * MS);
    assert_int_equal(paxos_stall_ms(cluster->rig.core), 8 * 2900);
    run_sync(cluster, 3000);
    report(cluster, UINT32_MAX, UINT32_MAX);
    assert_int_equal(paxos_stall_ms(cluster->rig.core), STALL_MS);
    assert_int_equal(paxos_member_stall_ms(cluster->rig.core, 0), STALL_MS);
    assert_int_equal(paxos_member_stall_ms(cluster->rig.core, 1), STALL_MS);
}

static void a_leader_stays_when_all_disks_become_slow_at_once(void **state)
{
    struct cluster *cluster = *state;
    cs_slot slot = paxos_rig_propose(&cluster->rig);
    for (uint32_t ms = 120; ms < 2000; ms += 120) {
        run_sync(cluster, ms);
        report(cluster, ms * MS, ms * MS);
    }
    acknowledge(cluster, slot);
    pass(cluster, 200);
    assert_false(cluster->has_handed_over);
    assert_int_equal(cluster->rig.view.durable, 0);
}

static void an_idle_successor_is_not_taken_for_a_fast_one(void **state)
{
    struct cluster *cluster = *state;
    for (int i = 0; i < 3; i++) {
        run_sync(cluster, 2000);
        pass(cluster, 120);
        finish_sync(cluster, 2000);
    }
    pass(cluster, 120);
    assert_false(cluster->has_handed_over);
    acknowledge(cluster, paxos_rig_propose(&cluster->rig));
    pass(cluster, 120);
    assert_true(cluster->has_handed_over);
}

static void a_leader_that_is_outrun_for_a_second_hands_over(void **state)
{
    struct cluster *cluster = *state;
    acknowledge(cluster, paxos_rig_propose(&cluster->rig));
    run_sync(cluster, 900);
    pass(cluster, 120);
    assert_false(cluster->has_handed_over);
    run_sync(cluster, 1000);
    pass(cluster, 120);
    assert_true(cluster->has_handed_over);
}

static void a_leader_stays_if_the_others_were_as_slow_a_moment_ago(void **state)
{
    struct cluster *cluster = *state;
    report(cluster, 1500 * MS, 1500 * MS);
    report(cluster, FAST_US, FAST_US);
    for (int i = 0; i < 3; i++) {
        acknowledge(cluster, paxos_rig_propose(&cluster->rig));
        run_sync(cluster, 2000);
        pass(cluster, 120);
        finish_sync(cluster, 2000);
    }
    pass(cluster, 120);
    assert_false(cluster->has_handed_over);
}

static void a_stuck_leader_hands_over_even_to_a_slow_idle_node(void **state)
{
    struct cluster *cluster = *state;
    report(cluster, 2000 * MS, 2000 * MS);
    run_sync(cluster, 3000);
    pass(cluster, 120);
    assert_true(cluster->has_handed_over);
}

static void a_slow_disk_is_worth_a_warning_until_it_is_fast_or_idle(void **state)
{
    struct cluster *cluster = *state;
    finish_sync(cluster, 150);
    finish_sync(cluster, 150);
    assert_int_equal(paxos_slow_sync_ms(cluster->rig.core), 0);
    finish_sync(cluster, 150);
    assert_int_equal(paxos_slow_sync_ms(cluster->rig.core), 150);
    for (int i = 0; i < 3; i++) {
        finish_sync(cluster, 1);
    }
    assert_int_equal(paxos_slow_sync_ms(cluster->rig.core), 0);
    finish_sync(cluster, 700);
    assert_int_equal(paxos_slow_sync_ms(cluster->rig.core), 700);
    pass(cluster, 15000);
    assert_int_equal(paxos_slow_sync_ms(cluster->rig.core), 0);
}

/* Seat 2 has taken over, and writes its promise. True if seat 0 then stores the same. */
static bool anticipates(uint32_t disk_us)
{
    struct cluster cluster = {};
    struct paxos_rig *rig = &cluster.rig;
    struct paxos_ballot ballot = paxos_rig_ballot(1, 2);
    paxos_rig_make(rig);
    cluster.replies[2] =
        (struct paxos_heartbeat_reply){.my_ballot = ballot, .leader = ballot, .happy = 1};
    report(&cluster, disk_us, disk_us);
    bool has_promised = paxos_ballot_compare(rig->view.promised, ballot) == 0;
    uint64_t token = rig->view.last_token;
    struct paxos_message prepare = paxos_rig_prepare(rig, ballot);
    paxos_rig_receive(rig, &prepare);
    assert_non_null(paxos_rig_sent_after_sync(rig, PAXOS_PROMISE, 2));
    assert_int_equal(rig->view.last_token, token + !has_promised);
    paxos_rig_fini(rig);
    return has_promised;
}

static void a_promise_is_stored_while_the_prepare_waits_for_a_slow_disk(void **state)
{
    (void)state;
    assert_true(anticipates(600 * MS));
    assert_false(anticipates(FAST_US));
}

/* Seats 1 and 2 are unhappy, and never take over. */
static uint32_t measure_takeover_ms(uint64_t sync_ms)
{
    struct cluster cluster = {};
    uint32_t ms = 0;
    paxos_rig_make(&cluster.rig);
    finish_sync(&cluster, sync_ms);
    while (cluster.rig.view.role != PAXOS_PREPARING && ms < STALL_MS) {
        pass(&cluster, 1);
        ms++;
    }
    paxos_rig_fini(&cluster.rig);
    return ms;
}

static void on_slow_disks_higher_seats_get_a_head_start(void **state)
{
    (void)state;
    assert_in_range(measure_takeover_ms(1), 1, 60);
    assert_in_range(measure_takeover_ms(600), 200, 400);
}

/* Seat 0 has a slow disk, and asks seat 2 in vain for the best log. */
static uint32_t measure_fetch_ms(uint32_t silent_seat)
{
    struct cluster cluster = {};
    struct paxos_rig *rig = &cluster.rig;
    paxos_rig_make_preparing(rig);
    finish_sync(&cluster, 500);
    struct paxos_ballot ballot = rig->view.promised;
    struct paxos_message promise = paxos_rig_promise_from(rig, 2);
    promise.promise.length = 3;
    promise.promise.length_chain = paxos_rig_chain(3, 1);
    paxos_rig_receive(rig, &promise);
    assert_non_null(paxos_rig_sent_now(rig, PAXOS_FETCH, 2));
    cluster.silent_seat = silent_seat;
    uint32_t ms = 0;
    for (; ballot_equal(rig->view.promised, ballot) && ms < 10 * STALL_MS; ms++) {
        pass(&cluster, 1);
    }
    paxos_rig_fini(rig);
    return ms;
}

static void a_slow_candidate_does_not_wait_long_for_the_log_of_a_silent_node(void **state)
{
    (void)state;
    assert_in_range(measure_fetch_ms(0), 4 * STALL_MS, 5 * STALL_MS);
    assert_in_range(measure_fetch_ms(1), 4 * STALL_MS, 5 * STALL_MS);
    assert_in_range(measure_fetch_ms(2), STALL_MS, 2 * STALL_MS);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_stall_time_follows_the_quorum_and_not_one_disk),
        TEST(a_slow_successor_that_falls_silent_extends_no_wait),
        TEST(a_follower_that_is_slow_alone_keeps_its_stream),
        TEST(a_follower_keeps_its_stream_during_its_first_slow_sync),
        TEST(the_stall_time_returns_to_normal_within_ten_seconds),
        TEST(stuck_disks_extend_no_wait),
        TEST(a_leader_stays_when_all_disks_become_slow_at_once),
        TEST(an_idle_successor_is_not_taken_for_a_fast_one),
        TEST(a_leader_that_is_outrun_for_a_second_hands_over),
        TEST(a_leader_stays_if_the_others_were_as_slow_a_moment_ago),
        TEST(a_stuck_leader_hands_over_even_to_a_slow_idle_node),
        TEST(a_slow_disk_is_worth_a_warning_until_it_is_fast_or_idle),
        cmocka_unit_test(a_promise_is_stored_while_the_prepare_waits_for_a_slow_disk),
        cmocka_unit_test(on_slow_disks_higher_seats_get_a_head_start),
        cmocka_unit_test(
            a_slow_candidate_does_not_wait_long_for_the_log_of_a_silent_node),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
