/* A revoked caller gets nothing that was written after its revocation (U3). */
#include "engine/service/state.h"
#include "unit/support/secure_rig.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct request waiting(const char *name, uint32_t operation, const char *key)
{
    struct request request = secure_request(name, operation, key);
    request.command.condition = operation == OP_PUT ? COMMAND_IF_ABSENT : COMMAND_ALWAYS;
    request.wait_ms = 50000;
    return request;
}

/* Without a tick of the clock, in which an idle watcher would be served anyway. */
static void assert_revoked(uint64_t ticket)
{
    assert_int_equal(nodes_status_of(secure.nodes, ticket), CS_UNAUTHORIZED);
    secure_assert_bare(secure_await(ticket, CS_UNAUTHORIZED, "revoked"));
}

/* Keeps the sweep of the leader busy, as thousands of other requests would. */
static void delay_the_sweep(void)
{
    struct revocation *revocation =
        &secure.nodes->node[secure.leader].service->revocation;
    revocation->is_sweeping = true;
    revocation->next_waiter = UINT32_MAX;
    revocation->watchers_left = UINT32_MAX;
}

static void a_removal_ends_the_watches_and_waits_of_that_user_on_all_nodes(void **state)
{
    (void)state;
    uint64_t ended[9];
    uint64_t kept[3];
    secure_expect(secure_request("web", OP_PUT, "web/lock"), CS_CREATED, "");
    for (size_t seat = 0; seat < 3; seat++) {
        uint32_t node = (uint32_t)seat;
        kept[seat] = secure_send(node, secure_request("root", OP_WATCH, "web/"));
        ended[3 * seat] = secure_send(node, secure_request("web", OP_WATCH, "web/"));
        ended[3 * seat + 1] = secure_send(node, waiting("web", OP_GET, "web/k"));
        ended[3 * seat + 2] = secure_send(node, waiting("web", OP_PUT, "web/lock"));
    }
    nodes_run(secure.nodes, 50);
    secure_remove("web");
    nodes_run(secure.nodes, 50);
    for (size_t i = 0; i < 9; i++) {
        assert_revoked(ended[i]);
        assert_null(nodes_answer_to(secure.nodes, kept[i / 3]));
    }
    assert_int_equal(secure.revoked_calls, 3);
    secure_expect(secure_request("root", OP_METRICS, ""), CS_OK, "\"revoked\"} 3\n");
    secure_expect(secure_request("web", OP_GET, "web/k"), CS_UNAUTHORIZED, "unknown");
}

static void no_later_change_reaches_a_caller_that_the_sweep_has_not_reached(void **state)
{
    (void)state;
    uint64_t watch = secure_send(secure.leader, secure_request("web", OP_WATCH, "web/"));
    uint64_t poll = secure_send(secure.leader, waiting("web", OP_GET, "web/k"));
    nodes_run(secure.nodes, 50);
    delay_the_sweep();
    secure.nodes->node[secure.leader].service->revocation.watches =
        &secure.nodes->node[secure.follower].service->watches; // it has none
    (void)secure_send(secure.leader, secure_request("root", OP_TOKEN_RM, "web"));
    secure_expect(secure_request("root", OP_PUT, "web/k"), CS_CREATED, "");
    nodes_run(secure.nodes, 20);
    assert_revoked(watch);
    assert_revoked(poll);
    assert_int_equal(secure.change_count, 0);
}

static void a_new_user_of_the_same_name_inherits_no_request(void **state)
{
    (void)state;
    uint64_t watch = secure_send(secure.leader, secure_request("web", OP_WATCH, "web/"));
    nodes_run(secure.nodes, 50);
    (void)secure_send(secure.leader, secure_request("root", OP_TOKEN_RM, "web"));
    secure_add("web", "{'read':['pub/']}");
    nodes_run(secure.nodes, 1);
    assert_revoked(watch);
}

static void a_lagging_node_serves_no_read_or_write_of_a_removed_user(void **state)
{
    (void)state;
    secure_cut_follower(true);
    secure_remove("web");
    struct request local = secure_request("web", OP_GET, "web/k");
    local.consistency = REQUEST_LOCAL;
    secure_await(secure_send(secure.follower, local), CS_NOT_FOUND, ""); // the old rights
    uint64_t get = secure_send(secure.follower, secure_request("web", OP_GET, "web/k"));
    uint64_t put = secure_send(secure.follower, secure_request("web", OP_PUT, "web/k"));
    nodes_run(secure.nodes, 10);
    secure_cut_follower(false);
    secure_await(get, CS_UNAUTHORIZED, "revoked");
    secure_await(put, CS_UNAUTHORIZED, "This attempt was not applied");
    secure_expect(secure_request("root", OP_GET, "web/k"), CS_NOT_FOUND, "");
}

static void a_removal_ends_a_backup(void **state)
{
    (void)state;
    secure_add("ops", "{'admin':true}");
    uint64_t backup = secure_send(secure.leader, secure_request("ops", OP_SNAPSHOT, ""));
    nodes_run(secure.nodes, 20);
    assert_null(nodes_answer_to(secure.nodes, backup)); // these nodes make no snapshots
    secure_remove("ops");
    nodes_run(secure.nodes, 1);
    assert_revoked(backup);
}

static void an_admin_that_removes_itself_gets_the_outcome(void **state)
{
    (void)state;
    secure_add("ops", "{'admin':true}");
    secure_expect(secure_request("ops", OP_TOKEN_RM, "ops"), CS_DELETED, "");
}

static void dropping_a_secret_revokes_only_its_root_token(void **state)
{
    (void)state;
    uint64_t old = secure_send(secure.leader, secure_request("root", OP_WATCH, ""));
    secure_set_roots("root", "root2");
    uint64_t new = secure_send(secure.leader, secure_request("root2", OP_WATCH, ""));
    secure_set_roots("root2", "root");
    nodes_run(secure.nodes, 20);
    assert_null(nodes_answer_to(secure.nodes, old));
    secure_set_roots("root2", nullptr);
    assert_int_equal(service_next_tick_ms(secure.nodes->node[secure.leader].service),
                     secure.nodes->now_ms);
    nodes_flush(secure.nodes, secure.leader);
    assert_revoked(old);
    assert_null(nodes_answer_to(secure.nodes, new));
    secure_expect(secure_request("root", OP_GET, "k"), CS_UNAUTHORIZED, "");
}

static void a_write_in_flight_gets_its_outcome_but_does_not_wait(void **state)
{
    (void)state;
    uint64_t put = secure_send(secure.leader, secure_request("root", OP_PUT, "k"));
    uint64_t lock = secure_send(secure.leader, waiting("root", OP_PUT, "db/password"));
    nodes_flush(secure.nodes, secure.leader);
    secure_set_roots("root2", nullptr);
    nodes_flush(secure.nodes, secure.leader);
    secure_await(put, CS_CREATED, "");
    assert_revoked(lock);
}

static const char *name_at(uint32_t seat)
{
    return replica_own_name(secure.nodes->node[seat].replica);
}

static struct request brake(const char *name)
{
    struct request request = secure_request(name, OP_BRAKE, "");
    request.command.op.value =
        view_of_text("{\"caller\": \"web\", \"rate\": 0, \"seconds\": 900}");
    return request;
}

static void a_lagging_node_takes_no_order_of_a_removed_admin(void **state)
{
    (void)state;
    const char *own = name_at(secure.follower);
    secure_add("ops", "{'admin':true}");
    nodes_run(secure.nodes, 20);
    secure_cut_follower(true);
    secure_remove("ops");
    const uint64_t tickets[] = {
        secure_send(secure.follower, secure_request("ops", OP_MEMBER_DEMOTE, own)),
        secure_send(secure.follower, secure_request("ops", OP_MEMBER_PROMOTE, own)),
        secure_send(secure.follower, secure_request("ops", OP_MEMBER_REMOVE, own)),
        secure_send(secure.follower, secure_request("ops", OP_LEADER, own)),
        secure_send(secure.follower, secure_request("ops", OP_CALLERS, "")),
        secure_send(secure.follower, brake("ops")),
    };
    nodes_run(secure.nodes, 10);
    secure_cut_follower(false);
    for (size_t i = 0; i < sizeof tickets / sizeof tickets[0]; i++) {
        secure_assert_bare(secure_await(tickets[i], CS_UNAUTHORIZED, "revoked"));
    }
    nodes_run(secure.nodes, 500);
    const struct paxos_view *view =
        replica_view(secure.nodes->node[secure.leader].replica);
    assert_int_equal(view->leader_index, secure.leader);
    assert_int_equal(view->voters, 7);
    secure_expect(secure_request("web", OP_PUT, "web/k"), CS_CREATED, ""); // no brake
}

static void without_a_quorum_only_root_sets_a_brake(void **state)
{
    (void)state;
    secure_add("ops", "{'admin':true}");
    secure_await(secure_send(secure.follower, brake("ops")), CS_OK, "");
    secure_cut_follower(true);
    nodes_run(secure.nodes, 2000);
    secure_await(secure_send(secure.follower, brake("ops")), CS_NO_QUORUM, "root token");
    secure_await(secure_send(secure.follower, secure_request("ops", OP_LEADER, "n1")),
                 CS_NO_QUORUM, "cannot be reached");
    secure_await(secure_send(secure.follower, brake("web")), CS_FORBIDDEN, "");
    secure_await(secure_send(secure.follower, brake("root")), CS_OK, "");
}

static bool is_no_order(void *context, const struct nodes_frame *frame)
{
    (void)context;
    static struct wire_frame unpacked;
    assert_int_equal(wire_unpack(view_of_buffer(&frame->bytes), &unpacked), WIRE_OK);
    return unpacked.kind == WIRE_CORE ? unpacked.core.type != PAXOS_CHANGE &&
                                            unpacked.core.type != PAXOS_HANDOVER
                                      : unpacked.kind != WIRE_RENEWED;
}

static void a_removal_stops_the_orders_that_wait(void **state)
{
    (void)state;
    const char *own = name_at(secure.follower);
    secure_add("ops", "{'admin':true}");
    secure.nodes->filter = is_no_order;
    uint64_t demotion =
        secure_send(secure.follower, secure_request("ops", OP_MEMBER_DEMOTE, own));
    uint64_t transfer =
        secure_send(secure.follower, secure_request("ops", OP_LEADER, own));
    uint64_t top = secure_send(secure.follower, secure_request("ops", OP_CALLERS, ""));
    uint64_t limit = secure_send(secure.follower, brake("ops"));
    nodes_run(secure.nodes, 50);
    secure_remove("ops");
    nodes_run(secure.nodes, 10);
    secure.nodes->filter = nullptr;
    secure_await(demotion, CS_UNKNOWN, "revoked during this request");
    secure_await(transfer, CS_UNKNOWN, "revoked during this request");
    secure_await(limit, CS_UNKNOWN, "revoked during this request");
    secure_assert_bare(secure_await(top, CS_UNAUTHORIZED, "revoked"));
    nodes_run(secure.nodes, 500);
    const struct paxos_view *view =
        replica_view(secure.nodes->node[secure.leader].replica);
    assert_int_equal(view->leader_index, secure.leader);
    assert_int_equal(view->voters, 7);
}

static bool brings_no_entry(void *context, const struct nodes_frame *frame)
{
    (void)context;
    static struct wire_frame unpacked;
    assert_int_equal(wire_unpack(view_of_buffer(&frame->bytes), &unpacked), WIRE_OK);
    return frame->to != secure.follower || unpacked.kind != WIRE_CORE ||
           unpacked.core.entry_count == 0;
}

static bool brings_no_entry_or_order(void *context, const struct nodes_frame *frame)
{
    return brings_no_entry(context, frame) && is_no_order(context, frame);
}

static void a_node_that_lags_repeats_no_order(void **state)
{
    (void)state;
    const char *own = name_at(secure.follower);
    secure_add("ops", "{'admin':true}");
    secure.nodes->filter = is_no_order;
    (void)secure_send(secure.follower, secure_request("ops", OP_MEMBER_DEMOTE, own));
    (void)secure_send(secure.follower, secure_request("ops", OP_LEADER, own));
    nodes_run(secure.nodes, 50);
    secure.nodes->filter = brings_no_entry_or_order;
    secure_remove("ops");
    nodes_run(secure.nodes, 1200);
    secure.nodes->filter = brings_no_entry;
    nodes_run(secure.nodes, 800);
    const struct paxos_view *view =
        replica_view(secure.nodes->node[secure.leader].replica);
    assert_int_equal(view->leader_index, secure.leader);
    assert_int_equal(view->voters, 7);
}

static void without_an_entry_a_removed_admin_is_refused_too(void **state)
{
    (void)state;
    secure_add("ops", "{'admin':true}");
    nodes_run(secure.nodes, 20);
    replica_on_space(secure.nodes->node[secure.follower].replica, "its disk is full");
    secure_cut_follower(true);
    secure_remove("ops");
    const uint64_t tickets[] = {
        secure_send(secure.follower, secure_request("ops", OP_LEADER, "n9")),
        secure_send(secure.follower, brake("ops")),
    };
    nodes_run(secure.nodes, 10);
    replica_on_space(secure.nodes->node[secure.follower].replica, nullptr);
    secure_cut_follower(false);
    for (size_t i = 0; i < sizeof tickets / sizeof tickets[0]; i++) {
        secure_assert_bare(secure_await(tickets[i], CS_UNAUTHORIZED, "revoked"));
    }
    assert_null(strstr((const char *)secure.audit.data, "result=ordered"));
}

static void an_order_goes_on_if_its_entry_is_not_applied(void **state)
{
    (void)state;
    secure_add("ops", "{'admin':true}");
    for (uint32_t seat = 0; seat < 3; seat++) {
        secure.nodes->node[seat].is_disk_held = true;
    }
    secure_expect(brake("root"), CS_OK, "");
}

static void a_blocked_write_of_a_dropped_root_is_not_tried_again(void **state)
{
    (void)state;
    uint64_t lock = secure_send(secure.leader, waiting("root", OP_PUT, "db/password"));
    nodes_run(secure.nodes, 20);
    delay_the_sweep();
    secure_set_roots("root2", nullptr);
    secure_expect(secure_request("root2", OP_DELETE, "db/password"), CS_DELETED, "");
    secure_await(lock, CS_UNAUTHORIZED, "revoked");
    secure_expect(secure_request("root2", OP_GET, "db/password"), CS_NOT_FOUND, "");
}

static void a_sweep_of_many_watches_takes_several_turns(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 2 * REVOCATION_TURN_STEPS; i++) {
        (void)secure_send(secure.leader, secure_request("web", OP_WATCH, "web/"));
    }
    uint64_t last = secure_send(secure.leader, secure_request("root", OP_WATCH, ""));
    nodes_run(secure.nodes, 100);
    secure_set_roots("root2", nullptr);
    nodes_flush(secure.nodes, secure.leader);
    nodes_flush(secure.nodes, secure.leader);
    assert_null(nodes_answer_to(secure.nodes, last));
    assert_int_equal(secure.revoked_calls, 0);
    nodes_flush(secure.nodes, secure.leader);
    assert_revoked(last);
    assert_int_equal(secure.revoked_calls, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SECURE_TEST(a_removal_ends_the_watches_and_waits_of_that_user_on_all_nodes),
        SECURE_TEST(no_later_change_reaches_a_caller_that_the_sweep_has_not_reached),
        SECURE_TEST(a_new_user_of_the_same_name_inherits_no_request),
        SECURE_TEST(a_lagging_node_serves_no_read_or_write_of_a_removed_user),
        SECURE_TEST(a_removal_ends_a_backup),
        SECURE_TEST(an_admin_that_removes_itself_gets_the_outcome),
        SECURE_TEST(dropping_a_secret_revokes_only_its_root_token),
        SECURE_TEST(a_write_in_flight_gets_its_outcome_but_does_not_wait),
        SECURE_TEST(a_lagging_node_takes_no_order_of_a_removed_admin),
        SECURE_TEST(without_a_quorum_only_root_sets_a_brake),
        SECURE_TEST(a_removal_stops_the_orders_that_wait),
        SECURE_TEST(a_node_that_lags_repeats_no_order),
        SECURE_TEST(without_an_entry_a_removed_admin_is_refused_too),
        SECURE_TEST(an_order_goes_on_if_its_entry_is_not_applied),
        SECURE_TEST(a_blocked_write_of_a_dropped_root_is_not_tried_again),
        SECURE_TEST(a_sweep_of_many_watches_takes_several_turns),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
