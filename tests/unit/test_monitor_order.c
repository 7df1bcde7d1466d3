/*
 * The monitor where the order of things is what counts: a round that ends without a tick, and
 * messages that overtake each other. Each case is judged twice, as it was and told falsely.
 */
#include "monitor/monitor.h"

#include "unit/support/paxos_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

struct told { // what the monitor is told of a step
    struct paxos_event event;
    struct paxos_message message;
    struct paxos_effects effects;
    struct paxos_view view;
};

struct under_test {
    struct paxos_rig rig;
    struct monitor *monitor;
    void (*falsify)(struct told *told); // of the next step, then NULL
};

static struct told told;

static void watch(void *context, const struct paxos_event *event)
{
    struct under_test *test = context;
    const struct paxos_rig *rig = &test->rig;
    if (event == NULL) {
        monitor_begin(test->monitor, &rig->settings, &rig->recovered, &rig->view);
        return;
    }
    told = (struct told){.event = *event, .view = rig->view};
    told.effects = rig->effects;
    if (event->message != NULL) {
        told.message = *event->message;
        told.event.message = &told.message;
    }
    if (test->falsify != NULL) {
        test->falsify(&told);
        test->falsify = NULL;
    }
    (void)monitor_watch(test->monitor, rig->core, &told.event, &told.effects, &told.view);
}

static void make(struct under_test *test, uint32_t member_count)
{
    *test = (struct under_test){.monitor = monitor_new()};
    paxos_rig_init(&test->rig, 0, member_count);
    test->rig.watch = watch;
    test->rig.watch_context = test;
}

static void end(struct under_test *test)
{
    paxos_rig_fini(&test->rig);
    monitor_destroy(&test->monitor);
}

static void expect_nothing(const struct under_test *test)
{
    const struct monitor_finding *finding = monitor_finding_of(test->monitor);
    if (finding->is_found) {
        fail_msg("rule %s: %s", monitor_rule_name(finding->rule), finding->sentence);
    }
}

static void expect_rule(const struct under_test *test, enum monitor_rule rule)
{
    const struct monitor_finding *finding = monitor_finding_of(test->monitor);
    assert_true(finding->is_found);
    assert_string_equal(monitor_rule_name(finding->rule), monitor_rule_name(rule));
}

/*
 * ---- the end of a round
 */

static void draw_a_larger_ballot(struct told *step)
{
    step->view.promised.round++;
    step->view.leader.round++;
    step->effects.persist.promised.round++;
}

static void without_a_tick(struct told *step)
{
    step->event.type = PAXOS_EVENT_CONNECTED;
}

static void take_over_alone(struct under_test *test, void (*falsify)(struct told *step))
{
    make(test, 1);
    paxos_rig_start(&test->rig);
    for (int round = 0; round < 2; round++) {
        assert_int_equal(test->rig.view.role, PAXOS_FOLLOWER);
        test->rig.now_ms = test->rig.view.next_tick_ms;
        test->falsify = round == 1 ? falsify : NULL;
        paxos_rig_tick(&test->rig);
    }
    assert_int_equal(test->rig.view.role, PAXOS_PREPARING);
}

static void a_node_alone_takes_over_only_in_a_tick(void **state)
{
    (void)state;
    struct under_test test;
    take_over_alone(&test, NULL);
    expect_nothing(&test);
    end(&test);
    take_over_alone(&test, without_a_tick);
    expect_rule(&test, RULE_E4);
    end(&test);
    take_over_alone(&test, draw_a_larger_ballot);
    expect_rule(&test, RULE_E4);
    end(&test);
}

/*
 * ---- messages that overtake each other
 */

static void promise_by_one(struct under_test *test, cs_slot decided)
{
    struct paxos_message message = paxos_rig_promise_from(&test->rig, 1);
    message.promise.accepted = paxos_rig_ballot(1, 2);
    message.promise.length = decided;
    message.promise.length_chain = paxos_rig_chain(decided, 1);
    message.promise.decided = decided;
    message.promise.decided_chain = paxos_rig_chain(decided, 1);
    paxos_rig_receive(&test->rig, &message);
}

static void promise_three(struct told *step)
{
    step->message.promise.length = 3;
    step->message.promise.length_chain = paxos_rig_chain(3, 1);
    step->message.promise.decided = 3;
    step->message.promise.decided_chain = paxos_rig_chain(3, 1);
}

static void promise_nothing(struct told *step)
{
    step->message.promise.length = 0;
    step->message.promise.length_chain = (struct paxos_digest){0};
    step->message.promise.decided = 0;
    step->message.promise.decided_chain = (struct paxos_digest){0};
}

/* Leads four slots after two promises of seat 1, the first one told falsely perhaps. */
static void lead_after_promises(struct under_test *test,
                                uint64_t ring_bytes,
                                const cs_slot decided[2],
                                void (*falsify)(struct told *step))
{
    make(test, 3);
    struct paxos_rig *rig = &test->rig;
    rig->settings.ring_bytes = ring_bytes;
    paxos_rig_start(rig);
    paxos_rig_open_gate(rig);
    paxos_rig_follow(rig, paxos_rig_ballot(3, 1), 3);
    struct paxos_message accept = paxos_rig_accept(rig, paxos_rig_ballot(3, 1), 1, 1);
    accept.accept.decided = 4;
    paxos_rig_receive(rig, &accept);
    paxos_rig_persisted(rig);
    paxos_rig_take_over(rig);
    test->falsify = falsify;
    promise_by_one(test, decided[0]);
    promise_by_one(test, decided[1]);
    expect_nothing(test);
    paxos_rig_persisted(rig);
    assert_int_equal(rig->view.role, PAXOS_LEADER);
}

static void a_stream_may_rest_on_the_promise_that_came_first(void **state)
{
    (void)state;
    static const cs_slot decided[] = {2, 1}; // the second was sent before the first
    struct under_test test;
    lead_after_promises(&test, 1000 * 1000, decided, NULL);
    const struct paxos_message *sync =
        paxos_rig_sent_now(&test.rig, PAXOS_ACCEPT_SYNC, 1);
    assert_non_null(sync);
    assert_int_equal(sync->accept_sync.from, 2);
    expect_nothing(&test);
    end(&test);
    lead_after_promises(&test, 1000 * 1000, decided, promise_nothing);
    expect_rule(&test, RULE_A1);
    end(&test);
}

static void a_stream_need_not_connect_to_a_promise_below_memory(void **state)
{
    (void)state;
    static const cs_slot decided[] = {1, 3}; // it fetched between them
    struct under_test test;
    lead_after_promises(&test, 1, decided, NULL);
    assert_int_equal(test.rig.view.base, 3);
    const struct paxos_message *sync =
        paxos_rig_sent_now(&test.rig, PAXOS_ACCEPT_SYNC, 1);
    assert_non_null(sync);
    assert_int_equal(sync->accept_sync.from, 4);
    expect_nothing(&test);
    end(&test);
    lead_after_promises(&test, 1, decided, promise_three);
    expect_rule(&test, RULE_A1);
    end(&test);
}

static void another_stream(struct told *step)
{
    step->message.accept.stream++;
}

/* AcceptSync of stream 20, those of 2 to 15 late, then an Accept of 20. */
static void accept_after_late_syncs(struct under_test *test,
                                    void (*falsify)(struct told *step))
{
    make(test, 3);
    struct paxos_rig *rig = &test->rig;
    struct paxos_ballot ballot = paxos_rig_ballot(3, 1);
    paxos_rig_start(rig);
    paxos_rig_open_gate(rig);
    paxos_rig_promise(rig, ballot);
    struct paxos_message sync = paxos_rig_sync(rig, ballot, 2);
    sync.accept_sync.stream = 20;
    paxos_rig_receive(rig, &sync);
    paxos_rig_persisted(rig);
    for (uint64_t stream = 2; stream <= 15; stream++) {
        sync.accept_sync.stream = stream;
        paxos_rig_receive(rig, &sync);
    }
    struct paxos_message accept = paxos_rig_accept(rig, ballot, 1, 1);
    accept.accept.stream = 20;
    test->falsify = falsify;
    paxos_rig_receive(rig, &accept);
    assert_int_equal(rig->view.length, 3);
}

static void late_syncs_do_not_end_a_stream(void **state)
{
    (void)state;
    struct under_test test;
    accept_after_late_syncs(&test, NULL);
    expect_nothing(&test);
    end(&test);
    accept_after_late_syncs(&test, another_stream);
    expect_rule(&test, RULE_A3);
    end(&test);
}

/*
 * ---- a round that began without peers
 */

static void be_unhappy(struct told *step)
{
    step->view.happy = false;
}

/* A node alone hears of a second voter, and promises its ballot before the round ends. */
static void promise_to_the_first_peer(struct under_test *test)
{
    struct paxos_rig *rig = &test->rig;
    make(test, 1);
    paxos_rig_start(rig);
    paxos_rig_persisted(rig);
    paxos_rig_tick(rig);
    struct paxos_message roster = paxos_rig_message(PAXOS_CONFIG, 1, rig);
    struct paxos_config *config = &roster.config_message.config;
    roster.ballot = paxos_rig_ballot(8, 0);
    *config = *paxos_config_of(rig->core);
    config->generation = config->member_count = 2;
    config->founders = config->incarnation[0].high ^ config->incarnation[0].low;
    for (uint32_t seat = 0; seat < 2; seat++) {
        config->node[seat] = paxos_rig_ballot(1, seat).node;
        config->name[seat] = paxos_rig_name(seat);
        config->incarnation[seat] = paxos_rig_incarnation(seat);
    }
    paxos_rig_receive(rig, &roster);
    assert_int_equal(rig->view.peers, 2);
    paxos_rig_promise(rig, paxos_rig_ballot(9, 1));
}

static void end_round(struct paxos_rig *rig)
{
    do {
        paxos_rig_tick(rig);
    } while (paxos_rig_sent_now(rig, PAXOS_HEARTBEAT, 1) == NULL);
}

static void a_round_without_heartbeats_counts_for_the_grace_of_a_promise(void **state)
{
    (void)state;
    struct under_test test;
    promise_to_the_first_peer(&test);
    for (int round = 1; round <= 3; round++) {
        end_round(&test.rig);
        assert_int_equal(test.rig.view.happy, round <= 2);
    }
    expect_nothing(&test);
    end(&test);
    promise_to_the_first_peer(&test);
    end_round(&test.rig);
    test.falsify = be_unhappy;
    end_round(&test.rig);
    expect_rule(&test, RULE_P1);
    end(&test);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_alone_takes_over_only_in_a_tick),
        cmocka_unit_test(a_stream_may_rest_on_the_promise_that_came_first),
        cmocka_unit_test(a_stream_need_not_connect_to_a_promise_below_memory),
        cmocka_unit_test(late_syncs_do_not_end_a_stream),
        cmocka_unit_test(a_round_without_heartbeats_counts_for_the_grace_of_a_promise),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
