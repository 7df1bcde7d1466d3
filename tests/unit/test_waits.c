/*
 * Requests that wait for a condition, on real replicas: who is served, in which order, what a
 * client is told that has waited in vain, and what becomes of those that have gone.
 */
#include "unit/support/nodes.h"

#include "protocol/wire/branches.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct nodes *nodes;

static int start(void **state)
{
    (void)state;
    nodes = nodes_new(3);
    (void)nodes_run_until_led(nodes);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    nodes_free(&nodes);
    return 0;
}

/* Takes the lock once nobody has it. Returns the ticket. */
static uint64_t lock_within(uint32_t seat, const char *once, uint64_t wait_ms)
{
    const struct request request = {.ticket = ++nodes->last_ticket,
                                    .command = {.op.number = OP_PUT,
                                                .op.key = view_of_text("lock"),
                                                .op.value = view_of_text("me"),
                                                .condition = COMMAND_IF_ABSENT,
                                                .op.ttl_ms = 60000,
                                                .once = view_of_text(once)},
                                    .timeout_ms = 5000,
                                    .wait_ms = wait_ms};
    nodes_request(nodes, seat, &request);
    return request.ticket;
}

static uint64_t lock(uint32_t seat, const char *once)
{
    return lock_within(seat, once, 2000);
}

static void cancel(uint32_t seat, uint64_t ticket)
{
    const struct request request = {.ticket = ticket,
                                    .command = {.op.number = OP_CANCEL}};
    nodes_request(nodes, seat, &request);
}

static void unlock(void)
{
    const struct nodes_answer *answer =
        nodes_await(nodes, nodes_delete(nodes, 0, "lock"), 1000);
    assert_int_equal(answer->reply.result.status, CS_DELETED);
}

static void who_asked_first_is_served_first(void **state)
{
    (void)state;
    assert_int_equal(nodes_await(nodes, lock(1, ""), 1000)->reply.result.status,
                     CS_CREATED);
    uint64_t first = lock(1, "");
    uint64_t second = lock(1, "");
    nodes_run(nodes, 100);
    assert_null(nodes_answer_to(nodes, first));
    unlock();
    assert_int_equal(nodes_await(nodes, first, 1000)->reply.result.status, CS_CREATED);
    assert_null(nodes_answer_to(nodes, second));
    const struct nodes_answer *late = nodes_await(nodes, second, 3000);
    assert_int_equal(late->reply.result.status, CS_PRECONDITION);
    assert_true(late->reply.result.item_revision > 0);
    assert_non_null(strstr((const char *)late->value.data, "the key exists"));
}

static void who_has_gone_takes_no_lock(void **state)
{
    (void)state;
    (void)nodes_await(nodes, lock(0, ""), 1000);
    uint64_t gone = lock(2, "");
    uint64_t next = lock(2, "");
    nodes_run(nodes, 100);
    cancel(2, gone);
    assert_int_equal(nodes_status_of(nodes, gone), CS_PRECONDITION);
    cancel(2, gone); // it has its answer
    unlock();
    assert_int_equal(nodes_await(nodes, next, 1000)->reply.result.status, CS_CREATED);
}

static void a_write_that_is_cancelled_on_its_way_is_not_held(void **state)
{
    (void)state;
    (void)nodes_await(nodes, lock(0, ""), 1000);
    uint64_t queued = lock(1, "");
    cancel(1, queued); // before the turn's end: it was handed to nobody
    assert_int_equal(nodes_status_of(nodes, queued), CS_TIMED_OUT);
    uint64_t sent = lock(1, "");
    nodes_flush(nodes, 1);
    cancel(1, sent);
    assert_null(nodes_answer_to(nodes, sent));
    assert_int_equal(nodes_await(nodes, sent, 1000)->reply.result.status,
                     CS_PRECONDITION);
}

static void a_retry_does_not_wait_for_its_own_lock(void **state)
{
    (void)state;
    (void)nodes_await(nodes, lock(0, ""), 1000);
    uint64_t first = lock(1, "K");
    uint64_t retry = lock(2, "K");
    uint64_t third = lock(1, "K"); // its node tries the first one before it
    nodes_run(nodes, 100);
    unlock();
    const struct response got = nodes_await(nodes, first, 1000)->reply;
    const struct response again = nodes_await(nodes, retry, 1000)->reply;
    assert_int_equal(got.result.status, CS_CREATED);
    assert_int_equal(again.result.status, CS_CREATED);
    assert_int_equal(again.result.item_revision, got.result.item_revision);
    assert_true(got.is_replay != again.is_replay);
    assert_true(nodes_await(nodes, third, 1000)->reply.is_replay);
}

static void a_replay_says_when_its_lock_is_gone(void **state)
{
    (void)state;
    (void)nodes_await(nodes, lock(1, "K"), 1000);
    assert_false(nodes_await(nodes, lock(2, "K"), 1000)->reply.is_gone);
    unlock();
    const struct response *again = &nodes_await(nodes, lock(2, "K"), 1000)->reply;
    assert_int_equal(again->result.status, CS_CREATED);
    assert_true(again->is_gone);
    assert_false(nodes_await(nodes, lock(0, "next"), 1000)->reply.is_replay);
    assert_true(nodes_await(nodes, lock_within(1, "K", 0), 1000)->reply.is_gone);
}

/* Deletes a missing key if another is there. */
static const struct nodes_answer *ask_txn(uint32_t what_number)
{
    struct cs_buffer bytes = {0};
    const struct branch_size size = {1, 1};
    const struct condition condition = {.what = CONDITION_VERSION,
                                        .relation = RELATION_EQUAL,
                                        .key = view_of_text("none"),
                                        .number = what_number};
    const struct operation operation = {.number = OP_DELETE, .key = view_of_text("gone")};
    branches_pack(&bytes, &(struct branches){.count = 1,
                                             .sizes = &size,
                                             .conditions = &condition,
                                             .operations = &operation});
    const struct request request = {.ticket = ++nodes->last_ticket,
                                    .command = {.op.number = OP_TXN,
                                                .branches = view_of_buffer(&bytes),
                                                .once = view_of_text("K")},
                                    .timeout_ms = 5000};
    nodes_request(nodes, 1, &request);
    buffer_fini(&bytes);
    return nodes_await(nodes, request.ticket, 1000);
}

static void a_txn_is_ok_whatever_its_only_operation_is(void **state)
{
    (void)state;
    assert_int_equal(ask_txn(0)->reply.result.status, CS_OK);
}

static void a_repeated_txn_is_told_what_failed(void **state)
{
    (void)state;
    assert_false(ask_txn(1)->reply.is_replay);
    const struct nodes_answer *again = ask_txn(1);
    assert_true(again->reply.is_replay);
    assert_string_equal((const char *)again->value.data,
                        "condition 1 of 1 does not hold");
}

/* Writes a key as soon as all conditions hold. Returns the ticket. */
static uint64_t
write_when(const char *key, const struct condition *conditions, uint32_t count)
{
    const struct operation put = {.number = OP_PUT, .key = view_of_text(key)};
    const struct branch_size size = {count, 1};
    const struct branches branches = {.count = 1,
                                      .sizes = &size,
                                      .conditions = conditions,
                                      .operations = &put};
    struct cs_buffer bytes = {0};
    branches_pack(&bytes, &branches);
    const struct request request = {
        .ticket = ++nodes->last_ticket,
        .command = {.op.number = OP_TXN, .branches = view_of_buffer(&bytes)},
        .timeout_ms = 5000,
        .wait_ms = 4000};
    nodes_request(nodes, 1, &request);
    buffer_fini(&bytes);
    return request.ticket;
}

static struct condition
compare(uint32_t what, const char *key, uint32_t relation, uint64_t number)
{
    return (struct condition){.what = what,
                              .relation = relation,
                              .key = view_of_text(key),
                              .number = number};
}

static struct condition absent(const char *key)
{
    return compare(CONDITION_VERSION, key, RELATION_EQUAL, 0);
}

static uint64_t write_if(const char *key, struct condition condition)
{
    return write_when(key, &condition, 1);
}

static uint64_t write_once_started(const char *key)
{
    return write_if(key, compare(CONDITION_VERSION, "start", RELATION_GREATER, 0));
}

static void set(const char *key, const char *value)
{
    (void)nodes_await(nodes, nodes_put(nodes, 0, key, value), 1000);
}

/* Long before any wait is over. */
static enum cs_status status_soon(uint64_t ticket)
{
    nodes_run(nodes, 200);
    assert_non_null(nodes_answer_to(nodes, ticket));
    return nodes_status_of(nodes, ticket);
}

static void an_older_write_with_another_condition_holds_up_nobody(void **state)
{
    (void)state;
    static const char *const turns[] = {"3", "3", "2", "1"};
    uint64_t tickets[4];
    for (size_t i = 0; i < 4; i++) {
        struct condition is_its_turn =
            compare(CONDITION_VALUE, "turn", RELATION_EQUAL, 0);
        is_its_turn.text = view_of_text(turns[i]);
        tickets[i] = write_if("k", is_its_turn);
    }
    nodes_run(nodes, 100);
    for (size_t i = 3; i > 0; i--) {
        assert_null(nodes_answer_to(nodes, tickets[i]));
        set("turn", turns[i]);
        assert_int_equal(status_soon(tickets[i]), CS_OK);
    }
    assert_int_equal(status_soon(tickets[0]), CS_OK);
}

static void a_write_that_waits_for_a_second_key_leaves_the_first_to_others(void **state)
{
    (void)state;
    const struct condition both[] = {absent("lock"), absent("second")};
    set("lock", "");
    set("second", "");
    uint64_t older = write_when("lock", both, 2);
    uint64_t younger = lock(1, "");
    nodes_run(nodes, 100);
    unlock();
    assert_int_equal(status_soon(younger), CS_CREATED);
    (void)nodes_delete(nodes, 0, "second");
    unlock();
    assert_int_equal(status_soon(older), CS_OK);
}

static void a_try_that_fails_on_a_second_key_leaves_the_first_to_others(void **state)
{
    (void)state;
    const struct condition both[] = {absent("lock"), absent("second")};
    set("lock", "");
    set("gate", "");
    uint64_t spoiler = write_if("second", absent("gate"));
    uint64_t older = write_when("lock", both, 2);
    uint64_t younger = lock(1, "");
    nodes_run(nodes, 100);
    (void)nodes_delete(nodes, 0, "gate"); // in one slot with the release
    unlock();
    assert_int_equal(status_soon(spoiler), CS_OK);
    assert_int_equal(status_soon(younger), CS_CREATED);
    assert_null(nodes_answer_to(nodes, older));
}

static void a_retry_behind_other_writes_learns_that_it_has_the_lock(void **state)
{
    (void)state;
    set("lock", "");
    uint64_t first = lock(1, "K");
    uint64_t other = lock(1, "");
    (void)lock(1, "");
    uint64_t retry = lock(1, "K");
    nodes_run(nodes, 100);
    unlock();
    assert_int_equal(status_soon(first), CS_CREATED);
    assert_int_equal(status_soon(retry), CS_CREATED);
    assert_null(nodes_answer_to(nodes, other));
}

static void revisions_that_a_missing_key_has_are_waited_for(void **state)
{
    (void)state;
    set("lock", "");
    uint64_t tickets[3];
    tickets[0] = write_if("a", compare(CONDITION_CREATED, "lock", RELATION_EQUAL, 0));
    tickets[1] = write_if("b", compare(CONDITION_REVISION, "lock", RELATION_EQUAL, 0));
    tickets[2] = write_if("c", compare(CONDITION_REVISION, "lock", RELATION_LESS, 1));
    nodes_run(nodes, 100);
    unlock();
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(status_soon(tickets[i]), CS_OK);
    }
}

static void a_lost_fence_behind_another_failed_condition_is_told_at_once(void **state)
{
    (void)state;
    const struct condition both[] = {
        absent("lock"), compare(CONDITION_CREATED, "gone", RELATION_EQUAL, 1)};
    set("lock", "");
    assert_int_equal(status_soon(write_when("k", both, 2)), CS_PRECONDITION);
}

static void a_release_costs_one_proposal_however_many_wait(void **state)
{
    (void)state;
    enum { WAITING = 20 };
    uint64_t tickets[WAITING];
    set("lock", "");
    for (size_t i = 0; i < WAITING; i++) {
        uint32_t what = i % 2 == 0 ? CONDITION_VERSION : CONDITION_CREATED;
        tickets[i] = write_if("lock", compare(what, "lock", RELATION_EQUAL, 0));
    }
    nodes_run(nodes, 100);
    for (size_t i = 0; i < 4; i++) {
        uint64_t before = replica_stats_of(nodes->node[1].replica)->writes_applied;
        (void)nodes_put(nodes, 0, "lock", "a change in the same slot");
        unlock();
        assert_int_equal(status_soon(tickets[i]), CS_OK);
        assert_int_equal(replica_stats_of(nodes->node[1].replica)->writes_applied,
                         before + 3);
    }
}

static void a_new_write_does_not_overtake_those_that_wait(void **state)
{
    (void)state;
    set("lock", "");
    uint64_t older = lock(1, "");
    nodes_run(nodes, 100);
    // It comes with the release, or up to 9 ms later: also while its node yields.
    for (uint64_t later_ms = 0; later_ms < 10; later_ms++) {
        (void)nodes_delete(nodes, 1, "lock");
        nodes_run(nodes, later_ms);
        uint64_t younger = lock(1, "");
        assert_int_equal(status_soon(older), CS_CREATED);
        older = younger;
    }
}

static void an_untried_write_is_refused_by_the_log_only(void **state)
{
    (void)state;
    set("lock", "");
    (void)write_if("lock", absent("lock"));
    nodes_run(nodes, 100);
    uint64_t before = replica_stats_of(nodes->node[1].replica)->writes_applied;
    uint64_t gone = lock(1, "");
    uint64_t late = lock(1, "");
    nodes_run(nodes, 1900);
    cancel(1, gone);
    assert_int_equal(nodes_status_of(nodes, gone), CS_TIMED_OUT);
    assert_int_equal(replica_stats_of(nodes->node[1].replica)->writes_applied, before);
    assert_int_equal(status_soon(late), CS_PRECONDITION);
    assert_int_equal(replica_stats_of(nodes->node[1].replica)->writes_applied,
                     before + 1);
}

static void a_new_write_that_can_be_done_passes_those_that_cannot(void **state)
{
    (void)state;
    (void)write_once_started("a");
    nodes_run(nodes, 100);
    assert_int_equal(status_soon(write_if("b", absent("start"))), CS_OK);
}

static void clients_of_each_node_get_the_lock(void **state)
{
    (void)state;
    uint64_t tickets[3];
    uint32_t wins[3] = {0};
    set("lock", "");
    for (uint32_t seat = 0; seat < 3; seat++) {
        tickets[seat] = lock(seat, "");
    }
    for (int i = 0; i < 30; i++) {
        nodes_run(nodes, 10);
        unlock();
        nodes_run(nodes, 10);
        for (uint32_t seat = 0; seat < 3; seat++) {
            if (nodes_answer_to(nodes, tickets[seat]) != NULL) {
                assert_int_equal(nodes_status_of(nodes, tickets[seat]), CS_CREATED);
                wins[seat]++;
                tickets[seat] = lock(seat, "");
            }
        }
    }
    assert_int_equal(wins[0] + wins[1] + wins[2], 30);
    for (uint32_t seat = 0; seat < 3; seat++) {
        assert_in_range(wins[seat], 5, 15);
    }
}

/* Returns how many of 12 releases, each after `hold_ms`, pass the lock on within 1 ms. */
static uint32_t count_prompt_handovers(uint32_t seat, uint64_t hold_ms)
{
    uint32_t count = 0;
    for (int i = 0; i < 12; i++) {
        uint64_t ticket = lock(seat, "");
        nodes_run(nodes, hold_ms);
        (void)nodes_await(nodes, nodes_delete(nodes, seat, "lock"), 1000);
        count += nodes_answer_to(nodes, ticket) != NULL;
        assert_int_equal(nodes_await(nodes, ticket, 1000)->reply.result.status,
                         CS_CREATED);
    }
    return count;
}

static void a_busy_lock_without_rivals_is_passed_on_at_once(void **state)
{
    (void)state;
    uint32_t leader = nodes_run_until_led(nodes);
    set("lock", "");
    assert_int_equal(count_prompt_handovers(leader, 10), 12);
}

static void a_node_yields_after_a_long_hold_even_without_known_rivals(void **state)
{
    (void)state;
    uint32_t leader = nodes_run_until_led(nodes);
    set("lock", "");
    assert_in_range(count_prompt_handovers(leader, 110), 1, 8);
}

static void a_rival_that_was_forgotten_gets_a_busy_lock(void **state)
{
    (void)state;
    uint32_t leader = nodes_run_until_led(nodes);
    set("lock", "");
    uint64_t rival = lock_within((leader + 1) % 3, "", 60000);
    nodes_run(nodes, 11000);
    for (int i = 0; i < 20 && nodes_answer_to(nodes, rival) == NULL; i++) {
        (void)lock(leader, "");
        nodes_run(nodes, 10);
        (void)nodes_delete(nodes, leader, "lock");
        nodes_run(nodes, 10);
    }
    assert_int_equal(nodes_status_of(nodes, rival), CS_CREATED);
}

static void only_a_change_that_follows_another_is_reported_late(void **state)
{
    (void)state;
    uint32_t leader = nodes_run_until_led(nodes);
    const struct kv *kv = replica_state(nodes->node[(leader + 1) % 3].replica);
    nodes_run(nodes, 500);
    (void)nodes_await(nodes, nodes_put(nodes, leader, "k", "v"), 1000);
    assert_int_equal(kv_revision(kv), 1);
    (void)nodes_await(nodes, nodes_put(nodes, leader, "k", "v"), 1000);
    assert_int_equal(kv_revision(kv), 1);
}

static void followers_learn_of_a_change_within_milliseconds(void **state)
{
    (void)state;
    uint32_t leader = nodes_run_until_led(nodes);
    nodes_run(nodes, 500); // until all follow it
    for (uint64_t revision = 2; revision <= 10; revision += 2) {
        // Only the second of two changes waits for the leader's timer (A6).
        (void)nodes_await(nodes, nodes_put(nodes, leader, "k", "v"), 1000);
        (void)nodes_await(nodes, nodes_put(nodes, leader, "k", "v"), 1000);
        nodes_run(nodes, 2);
        for (uint32_t seat = 0; seat < 3; seat++) {
            assert_int_equal(kv_revision(replica_state(nodes->node[seat].replica)),
                             revision);
        }
    }
}

static void a_retry_gets_a_kept_refusal_at_once(void **state)
{
    (void)state;
    set("lock", "");
    assert_int_equal(status_soon(lock_within(1, "K", 0)), CS_PRECONDITION);
    assert_int_equal(status_soon(lock(1, "K")), CS_PRECONDITION);
    unlock();
    assert_int_equal(status_soon(lock(1, "K")), CS_PRECONDITION);
}

static void one_change_serves_all_that_it_can(void **state)
{
    (void)state;
    uint64_t tickets[3] = {write_once_started("a"), write_once_started("b"),
                           write_once_started("c")};
    nodes_run(nodes, 100);
    (void)nodes_await(nodes, nodes_put(nodes, 0, "start", ""), 1000);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(nodes_await(nodes, tickets[i], 1000)->reply.result.status,
                         CS_OK);
    }
}

static void a_lost_fence_is_told_at_once(void **state)
{
    (void)state;
    uint64_t created =
        nodes_await(nodes, lock(0, ""), 1000)->reply.result.created_revision;
    struct request request = {.ticket = ++nodes->last_ticket,
                              .command = {.op.number = OP_PUT,
                                          .op.key = view_of_text("k"),
                                          .fence = view_of_text("lock"),
                                          .fence_created = created},
                              .timeout_ms = 5000,
                              .wait_ms = 4000};
    nodes_request(nodes, 1, &request);
    assert_int_equal(nodes_await(nodes, request.ticket, 1000)->reply.result.status,
                     CS_CREATED);
    request.ticket = ++nodes->last_ticket;
    request.command.fence_created = created + 1;
    nodes_request(nodes, 1, &request);
    const struct nodes_answer *lost = nodes_await(nodes, request.ticket, 1000);
    assert_int_equal(lost->reply.result.status, CS_PRECONDITION);
    assert_non_null(
        strstr((const char *)lost->value.data, "the fencing token is not valid"));
}

static void a_node_that_stops_lets_them_go(void **state)
{
    (void)state;
    (void)nodes_await(nodes, lock(0, ""), 1000);
    uint64_t held = lock(1, "");
    uint64_t other = lock(1, "");
    nodes_run(nodes, 100);
    service_stop(nodes->node[1].service, nodes->now_ms);
    assert_int_equal(nodes_status_of(nodes, held), CS_STOPPING);
    assert_int_equal(nodes_status_of(nodes, other), CS_STOPPING);
}

int main(void)
{
#define ON_NODES(test) cmocka_unit_test_setup_teardown(test, start, stop)
    const struct CMUnitTest tests[] = {
        ON_NODES(who_asked_first_is_served_first),
        ON_NODES(who_has_gone_takes_no_lock),
        ON_NODES(a_write_that_is_cancelled_on_its_way_is_not_held),
        ON_NODES(a_retry_does_not_wait_for_its_own_lock),
        ON_NODES(a_replay_says_when_its_lock_is_gone),
        ON_NODES(a_txn_is_ok_whatever_its_only_operation_is),
        ON_NODES(a_repeated_txn_is_told_what_failed),
        ON_NODES(an_older_write_with_another_condition_holds_up_nobody),
        ON_NODES(a_write_that_waits_for_a_second_key_leaves_the_first_to_others),
        ON_NODES(a_try_that_fails_on_a_second_key_leaves_the_first_to_others),
        ON_NODES(a_retry_behind_other_writes_learns_that_it_has_the_lock),
        ON_NODES(revisions_that_a_missing_key_has_are_waited_for),
        ON_NODES(a_lost_fence_behind_another_failed_condition_is_told_at_once),
        ON_NODES(a_release_costs_one_proposal_however_many_wait),
        ON_NODES(a_new_write_does_not_overtake_those_that_wait),
        ON_NODES(an_untried_write_is_refused_by_the_log_only),
        ON_NODES(a_new_write_that_can_be_done_passes_those_that_cannot),
        ON_NODES(clients_of_each_node_get_the_lock),
        ON_NODES(a_busy_lock_without_rivals_is_passed_on_at_once),
        ON_NODES(a_node_yields_after_a_long_hold_even_without_known_rivals),
        ON_NODES(a_rival_that_was_forgotten_gets_a_busy_lock),
        ON_NODES(only_a_change_that_follows_another_is_reported_late),
        ON_NODES(followers_learn_of_a_change_within_milliseconds),
        ON_NODES(a_retry_gets_a_kept_refusal_at_once),
        ON_NODES(one_change_serves_all_that_it_can),
        ON_NODES(a_lost_fence_is_told_at_once),
        ON_NODES(a_node_that_stops_lets_them_go),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
