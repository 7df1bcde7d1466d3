/*
 * A replica with fake ports, alone or with peers that a test kills: what its clients are told,
 * and when.
 */
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static void assert_says(const struct nodes *nodes, uint64_t ticket, const char *part)
{
    const struct nodes_answer *found = nodes_answer_to(nodes, ticket);
    assert_non_null(found);
    const char *text = (const char *)found->value.data;
    if (strstr(text, part) == NULL) {
        fail_msg("\"%s\" is not in \"%s\"", part, text);
    }
}

static void single_node_forms_leads_and_answers(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(1);
    uint64_t put = nodes_put(nodes, 0, "k", "hello");
    const struct nodes_answer *found = nodes_await(nodes, put, 1000);
    assert_int_equal(found->reply.result.status, CS_CREATED);
    assert_int_equal(found->reply.revision, 1);
    assert_int_equal(found->reply.result.item_revision, 1);
    assert_true(view_is_text(found->reply.leader, "n1"));
    uint64_t get = nodes_get(nodes, 0, "k", REQUEST_LINEARIZABLE, 0);
    found = nodes_await(nodes, get, 1000);
    assert_int_equal(found->reply.result.status, CS_OK);
    assert_string_equal((const char *)found->value.data, "hello");
    uint64_t gone = nodes_delete(nodes, 0, "k");
    assert_int_equal(nodes_await(nodes, gone, 1000)->reply.result.status, CS_DELETED);
    get = nodes_get(nodes, 0, "k", REQUEST_LINEARIZABLE, 0);
    assert_int_equal(nodes_await(nodes, get, 1000)->reply.result.status, CS_NOT_FOUND);
    nodes_free(&nodes);
}

static void write_is_answered_only_when_durable_and_applied(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(1);
    (void)nodes_run_until_led(nodes);
    nodes->node[0].is_disk_held = true;
    uint64_t put = nodes_put(nodes, 0, "k", "v");
    nodes_run(nodes, 100);
    assert_int_equal(replica_view(nodes->node[0].replica)->length, 1);
    assert_null(nodes_answer_to(nodes, put));
    nodes->node[0].is_disk_held = false;
    nodes_run(nodes, 1);
    assert_int_equal(nodes_status_of(nodes, put), CS_CREATED);
    assert_int_equal(replica_applied(nodes->node[0].replica), 1);
    nodes_free(&nodes);
}

static void write_that_was_proposed_is_unknown_at_its_deadline(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(1);
    (void)nodes_run_until_led(nodes);
    nodes->node[0].is_disk_held = true;
    uint64_t put = nodes_put(nodes, 0, "k", "v");
    nodes_run(nodes, 4999);
    assert_null(nodes_answer_to(nodes, put));
    nodes_run(nodes, 2);
    assert_int_equal(nodes_status_of(nodes, put), CS_UNKNOWN);
    assert_says(nodes, put, "may or may not be applied");
    nodes_free(&nodes);
}

static void writes_that_gather_share_a_slot(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(1);
    (void)nodes_run_until_led(nodes);
    uint64_t tickets[20];
    char key[8];
    for (int i = 0; i < 20; i++) {
        (void)snprintf(key, sizeof key, "k%d", i);
        tickets[i] = nodes_put(nodes, 0, key, "v");
    }
    nodes_run(nodes, 5);
    for (int i = 0; i < 20; i++) {
        assert_int_equal(nodes_status_of(nodes, tickets[i]), CS_CREATED);
    }
    assert_int_equal(replica_applied(nodes->node[0].replica), 2); // 16 and 4 commands
    nodes_free(&nodes);
}

static void window_holds_writes_back_without_losing_them(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(1);
    (void)nodes_run_until_led(nodes);
    nodes->node[0].is_disk_held = true;
    uint64_t tickets[60];
    for (int i = 0; i < 60; i++) {
        tickets[i] = nodes_put(nodes, 0, "k", "v");
        nodes_flush(nodes, 0); // one slot each, as long as the window is open
    }
    assert_int_equal(replica_view(nodes->node[0].replica)->length, 8);
    nodes->node[0].is_disk_held = false;
    nodes_run(nodes, 5);
    for (int i = 0; i < 60; i++) {
        assert_int_equal(nodes_status_of(nodes, tickets[i]),
                         i == 0 ? CS_CREATED : CS_UPDATED);
    }
    assert_int_equal(kv_revision(replica_state(nodes->node[0].replica)), 60);
    nodes_free(&nodes);
}

static cs_slot length_after_puts(struct nodes *nodes, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        (void)nodes_put(nodes, 0, "k", "v");
    }
    nodes_flush(nodes, 0);
    return replica_view(nodes->node[0].replica)->length;
}

static void a_busy_leader_holds_back_only_small_batches_and_only_briefly(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(1);
    nodes_kill(nodes, 0);
    nodes->eager_slots_max = 2;
    nodes_start(nodes, 0, &(struct paxos_recovered){0}, 2);
    (void)nodes_run_until_led(nodes);
    const struct replica *replica = nodes->node[0].replica;
    nodes->node[0].is_disk_held = true; // as if the round trip were long
    assert_int_equal(length_after_puts(nodes, 1), 1);
    assert_int_equal(length_after_puts(nodes, 1), 2);
    assert_int_equal(length_after_puts(nodes, nodes->batch_commands_max - 1), 2);
    assert_int_equal(length_after_puts(nodes, 1), 3);
    assert_int_equal(length_after_puts(nodes, 1), 3);
    assert_int_equal(replica_next_tick_ms(replica, true), nodes->now_ms + 2);
    nodes_run(nodes, 2);
    assert_int_equal(replica_view(replica)->length, 4);
    nodes_run(nodes, 2);
    assert_int_equal(length_after_puts(nodes, 1), 5);
    nodes_free(&nodes);
}

static void requests_past_the_bound_are_refused_at_once(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(1);
    (void)nodes_run_until_led(nodes);
    nodes->node[0].is_disk_held = true;
    for (uint32_t i = 0; i < nodes->requests_waiting_max; i++) {
        assert_null(nodes_answer_to(nodes, nodes_put(nodes, 0, "k", "v")));
    }
    uint64_t put = nodes_put(nodes, 0, "k", "v");
    assert_int_equal(nodes_status_of(nodes, put), CS_OVERLOADED);
    assert_says(nodes, put, "n1 has too many pending requests: 64 ");
    uint64_t get = nodes_get(nodes, 0, "k", REQUEST_LINEARIZABLE, 0);
    assert_int_equal(nodes_status_of(nodes, get), CS_OVERLOADED);
    // Local reads hold nothing.
    get = nodes_get(nodes, 0, "k", REQUEST_LOCAL, 0);
    assert_int_equal(nodes_status_of(nodes, get), CS_NOT_FOUND);
    nodes_free(&nodes);
}

static void malformed_requests_are_refused(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(1);
    const struct command commands[] = {
        {.op.number = 0},
        {.op.number = OP_GET},
        {.op.number = OP_PUT, .op.value = view_of("v", 1)},
        {.op.number = OP_DELETE, .op.key = view_of("k", 1), .op.value = view_of("v", 1)},
        {.op.number = OP_SESSION, .op.key = view_of("k", 1)},
        {.op.number = OP_NUMBERS},
    };
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        struct request request = {.ticket = i,
                                  .command = commands[i],
                                  .timeout_ms = 5000};
        nodes_request(nodes, 0, &request);
        assert_int_equal(nodes_status_of(nodes, i), CS_MALFORMED);
    }
    nodes_free(&nodes);
}

static void full_disk_refuses_puts_and_lets_deletes_pass(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(1);
    (void)nodes_run_until_led(nodes);
    uint64_t put = nodes_put(nodes, 0, "k", "v");
    (void)nodes_await(nodes, put, 100);
    replica_on_space(nodes->node[0].replica, "64 MiB are needed");
    put = nodes_put(nodes, 0, "k", "w");
    assert_int_equal(nodes_status_of(nodes, put), CS_DISK_FULL);
    assert_says(nodes, put, "n1 rejects new values: 64 MiB are needed. Reads still");
    uint64_t status = nodes_ask(nodes, 0, OP_STATUS);
    assert_says(nodes, status, "this node rejects new values: 64 MiB are needed. Free");
    uint64_t gone = nodes_delete(nodes, 0, "k");
    assert_int_equal(nodes_await(nodes, gone, 100)->reply.result.status, CS_DELETED);
    replica_on_space(nodes->node[0].replica, NULL);
    put = nodes_put(nodes, 0, "k", "w");
    assert_int_equal(nodes_await(nodes, put, 100)->reply.result.status, CS_CREATED);
    nodes_free(&nodes);
}

static struct response
write_now(struct nodes *nodes, uint32_t seat, const struct command *command)
{
    const struct request request = {
        .ticket = ++nodes->last_ticket,
        .command = *command,
        .timeout_ms = 5000,
    };
    nodes_request(nodes, seat, &request);
    return nodes_await(nodes, request.ticket, 500)->reply;
}

static struct response open_session(struct nodes *nodes, uint32_t seat)
{
    const struct command command = {.op.number = OP_SESSION};
    return write_now(nodes, seat, &command);
}

static struct response
delete_in_session(struct nodes *nodes, uint32_t seat, uint64_t session, const char *key)
{
    const struct command command = {
        .op.number = OP_DELETE,
        .op.key = view_of_text(key),
        .session = session,
        .sequence = 1,
    };
    return write_now(nodes, seat, &command);
}

/* As libconsens deletes: in a session that is opened first. Through the leader, too. */
static void full_disk_takes_deletes_in_a_session(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(3);
    uint32_t leader = nodes_run_until_led(nodes);
    const uint32_t seats[] = {leader, (leader + 1) % 3};
    for (size_t i = 0; i < 2; i++) {
        (void)nodes_await(nodes, nodes_put(nodes, leader, "k", "v"), 500);
        for (uint32_t seat = 0; seat < 3; seat++) {
            replica_on_space(nodes->node[seat].replica, "it is full");
        }
        nodes_run(nodes, 500); // until the nodes know of each other's disks
        uint64_t put = nodes_put(nodes, seats[i], "k", "w");
        assert_int_equal(nodes_await(nodes, put, 500)->reply.result.status, CS_DISK_FULL);
        struct response opened = open_session(nodes, seats[i]);
        assert_int_equal(opened.result.status, CS_OK);
        assert_int_equal(
            delete_in_session(nodes, seats[i], opened.session, "k").result.status,
            CS_DELETED);
        for (uint32_t seat = 0; seat < 3; seat++) {
            replica_on_space(nodes->node[seat].replica, NULL);
        }
        nodes_run(nodes, 500);
    }
    nodes_free(&nodes);
}

static void retry_has_the_first_revision_also_if_that_was_none(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(1);
    (void)nodes_run_until_led(nodes);
    assert_int_equal(open_session(nodes, 0).session, 1);
    struct response first = delete_in_session(nodes, 0, 1, "gone");
    assert_int_equal(first.result.status, CS_NOT_FOUND);
    assert_int_equal(first.revision, 0);
    uint64_t put = nodes_put(nodes, 0, "k", "v");
    assert_int_equal(nodes_await(nodes, put, 100)->reply.revision, 1);
    struct response again = delete_in_session(nodes, 0, 1, "gone");
    assert_true(again.is_replay);
    assert_int_equal(again.result.status, CS_NOT_FOUND);
    assert_int_equal(again.revision, 0);
    nodes_free(&nodes);
}

static void minimum_revision_is_waited_for(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(1);
    (void)nodes_run_until_led(nodes);
    uint64_t get = nodes_get(nodes, 0, "k", REQUEST_LOCAL, 2);
    uint64_t never = nodes_get(nodes, 0, "k", REQUEST_LOCAL, 3);
    (void)nodes_await(nodes, nodes_put(nodes, 0, "k", "one"), 100);
    assert_null(nodes_answer_to(nodes, get));
    (void)nodes_await(nodes, nodes_put(nodes, 0, "k", "two"), 100);
    assert_int_equal(nodes_status_of(nodes, get), CS_OK);
    assert_string_equal((const char *)nodes_answer_to(nodes, get)->value.data, "two");
    nodes_run(nodes, 5000);
    assert_int_equal(nodes_status_of(nodes, never), CS_TIMED_OUT);
    assert_says(nodes, never, "n1 is at revision 2; revision 3 did not arrive in time");
    nodes_free(&nodes);
}

static void stopping_node_refuses_new_requests_and_drains(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(1);
    (void)nodes_run_until_led(nodes);
    nodes->node[0].is_disk_held = true;
    uint64_t before = nodes_put(nodes, 0, "k", "v");
    nodes_run(nodes, 1);
    service_stop(nodes->node[0].service, nodes->now_ms);
    uint64_t after = nodes_put(nodes, 0, "k", "v");
    assert_int_equal(nodes_status_of(nodes, after), CS_STOPPING);
    assert_int_equal(
        nodes_await(nodes, nodes_ask(nodes, 0, OP_READY), 1)->reply.result.status,
        CS_STOPPING);
    assert_false(service_is_drained(nodes->node[0].service));
    nodes->node[0].is_disk_held = false;
    nodes_run(nodes, 1);
    assert_int_equal(nodes_status_of(nodes, before), CS_CREATED);
    assert_true(service_is_drained(nodes->node[0].service));
    nodes_free(&nodes);
}

static void forming_cluster_lets_requests_wait(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(3);
    nodes_kill(nodes, 2);
    uint64_t early = nodes_put(nodes, 0, "k", "v");
    nodes_run(nodes, 4000);
    assert_null(nodes_answer_to(nodes, early));
    uint64_t late = nodes_put(nodes, 1, "k", "w");
    nodes_run(nodes, 1002);
    assert_int_equal(nodes_status_of(nodes, early), CS_STARTING);
    assert_says(nodes, early, "all 3 nodes must be running");
    struct paxos_recovered nothing = {0};
    nodes_start(nodes, 2, &nothing, 1);
    assert_int_equal(nodes_await(nodes, late, 3000)->reply.result.status, CS_CREATED);
    nodes_free(&nodes);
}

static void lost_quorum_refuses_after_a_second_and_in_words(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(3);
    uint32_t leader = nodes_run_until_led(nodes);
    uint64_t put = nodes_put(nodes, leader, "k", "v");
    assert_int_equal(nodes_await(nodes, put, 1000)->reply.result.status, CS_CREATED);
    nodes_run(nodes, 1500);
    nodes_kill(nodes, (leader + 1) % 3);
    nodes_kill(nodes, (leader + 2) % 3);
    uint64_t lost = nodes_put(nodes, leader, "k", "w");
    uint64_t read = nodes_get(nodes, leader, "k", REQUEST_LINEARIZABLE, 0);
    nodes_run(nodes, 500);
    uint64_t waiting = nodes_put(nodes, leader, "k", "u");
    nodes_run(nodes, 400);
    assert_null(nodes_answer_to(nodes, read)); // the others may only have stood still
    assert_null(nodes_answer_to(nodes, waiting));
    nodes_run(nodes, 500);
    assert_null(nodes_answer_to(nodes, lost)); // proposed: unknown until its deadline
    assert_int_equal(nodes_status_of(nodes, read), CS_NO_QUORUM);
    assert_int_equal(nodes_status_of(nodes, waiting), CS_NO_QUORUM);
    uint64_t late = nodes_put(nodes, leader, "k", "x");
    nodes_run(nodes, 1);
    assert_int_equal(nodes_status_of(nodes, late), CS_NO_QUORUM);
    assert_says(nodes, late, "2 of 3 nodes cannot be reached from n");
    assert_says(nodes, late, "local reads (consistency=local) still work");
    uint64_t local = nodes_get(nodes, leader, "k", REQUEST_LOCAL, 0);
    assert_int_equal(nodes_status_of(nodes, local), CS_OK);
    assert_true(nodes_answer_to(nodes, local)->reply.lag_ms > 100);
    nodes_run(nodes, 5000);
    assert_int_equal(nodes_status_of(nodes, lost), CS_UNKNOWN);
    nodes_free(&nodes);
}

static bool nothing_passes(void *context, const struct nodes_frame *frame)
{
    (void)context;
    (void)frame;
    return false;
}

/* As on a busy machine when one node is killed: the only other one answers again soon. */
static void a_write_outlasts_a_moment_without_a_quorum(void **state)
{
    (void)state;
    enum { SILENT_MS = 400 }; // longer than a quorum counts as heard
    struct nodes *nodes = nodes_new(3);
    uint32_t leader = nodes_run_until_led(nodes);
    nodes_run(nodes, 500);
    nodes_kill(nodes, (leader + 1) % 3);
    nodes->filter = nothing_passes;
    nodes_run(nodes, SILENT_MS);
    uint64_t put = nodes_put(nodes, leader, "k", "v");
    nodes_run(nodes, SILENT_MS);
    assert_null(nodes_answer_to(nodes, put));
    nodes->filter = NULL;
    assert_int_equal(nodes_await(nodes, put, 2000)->reply.result.status, CS_CREATED);
    nodes_free(&nodes);
}

/* The log may have taken long to replay: what counts is the time since the node listens. */
static void first_moments_after_a_long_replay_wait_for_a_quorum(void **state)
{
    (void)state;
    enum { REPLAY_MS = 5000, GRACE_MS = 1000 };
    struct nodes *nodes = nodes_new(3);
    uint32_t leader = nodes_run_until_led(nodes);
    const struct replica *before = nodes->node[leader].replica;
    const struct paxos_recovered recovered = {
        .config = *paxos_config_of(replica_core(before)),
        .promised = replica_view(before)->promised,
        .accepted = replica_view(before)->accepted,
        .token = replica_view(before)->last_token,
        .block = nodes->node[leader].block,
    };
    for (uint32_t seat = 0; seat < 3; seat++) {
        nodes_kill(nodes, seat);
    }
    nodes_start(nodes, leader, &recovered, 2);
    nodes->now_ms += REPLAY_MS;
    nodes_run(nodes, GRACE_MS - 100);
    uint64_t read = nodes_get(nodes, leader, "k", REQUEST_LINEARIZABLE, 0);
    nodes_run(nodes, 50);
    assert_null(nodes_answer_to(nodes, read));
    nodes_run(nodes, 100);
    assert_int_equal(nodes_status_of(nodes, read), CS_NO_QUORUM);
    nodes_free(&nodes);
}

static void status_is_json_with_the_fields_scripts_rely_on(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(2);

    uint32_t leader = nodes_run_until_led(nodes);
    nodes_run(nodes, 300);
    uint64_t ask = nodes_ask(nodes, leader, OP_STATUS);
    assert_int_equal(nodes_status_of(nodes, ask), CS_OK);
    assert_says(nodes, ask, "\"name\":\"t\xc3\xabst \\\"1\\\" \\u00eb\"");
    assert_says(nodes, ask, leader == 0 ? "\"node\":\"n1\"" : "\"node\":\"n2\"");
    assert_says(nodes, ask, "\"role\":\"leader\"");
    assert_says(nodes, ask, leader == 0 ? "\"leader\":\"n1\"" : "\"leader\":\"n2\"");
    assert_says(nodes, ask, "\"durability\":\"sync\"");
    assert_says(nodes, ask,
                "{\"name\":\"n1\",\"heard\":true},{\"name\":\"n2\",\"heard\":true}");
    assert_says(nodes, ask, "\"quorum\":2,\"failures_tolerated\":0");
    assert_says(nodes, ask, "\"disk\":{\"log_bytes\":null,\"log_first_slot\":1,");
    assert_says(nodes, ask, "\"snapshot_slot\":null,\"snapshot_bytes\":null,");
    assert_says(nodes, ask, "2 nodes tolerates 0 failures, the same as a cluster of 1");
    uint64_t ready = nodes_ask(nodes, leader, OP_READY);
    assert_int_equal(nodes_status_of(nodes, ready), CS_OK);
    nodes_free(&nodes);
}

static void ready_names_what_is_missing(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(3);
    nodes_kill(nodes, 1);
    uint64_t ready = nodes_ask(nodes, 0, OP_READY);
    assert_int_equal(nodes_status_of(nodes, ready), CS_STARTING);
    ready = nodes_ask(nodes, 0, OP_STATUS);
    assert_says(nodes, ready, "\"leader\":null");
    nodes_free(&nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(single_node_forms_leads_and_answers),
        cmocka_unit_test(write_is_answered_only_when_durable_and_applied),
        cmocka_unit_test(write_that_was_proposed_is_unknown_at_its_deadline),
        cmocka_unit_test(writes_that_gather_share_a_slot),
        cmocka_unit_test(window_holds_writes_back_without_losing_them),
        cmocka_unit_test(a_busy_leader_holds_back_only_small_batches_and_only_briefly),
        cmocka_unit_test(requests_past_the_bound_are_refused_at_once),
        cmocka_unit_test(malformed_requests_are_refused),
        cmocka_unit_test(full_disk_refuses_puts_and_lets_deletes_pass),
        cmocka_unit_test(full_disk_takes_deletes_in_a_session),
        cmocka_unit_test(retry_has_the_first_revision_also_if_that_was_none),
        cmocka_unit_test(minimum_revision_is_waited_for),
        cmocka_unit_test(stopping_node_refuses_new_requests_and_drains),
        cmocka_unit_test(forming_cluster_lets_requests_wait),
        cmocka_unit_test(lost_quorum_refuses_after_a_second_and_in_words),
        cmocka_unit_test(a_write_outlasts_a_moment_without_a_quorum),
        cmocka_unit_test(first_moments_after_a_long_replay_wait_for_a_quorum),
        cmocka_unit_test(status_is_json_with_the_fields_scripts_rely_on),
        cmocka_unit_test(ready_names_what_is_missing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
