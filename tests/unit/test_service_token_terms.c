/* Tokens that expire (U18, U21, U23), their children (U19, U22), and changed rights (U20). */
#include "base/level.h"
#include "engine/kv/auth/token_commands.h"
#include "engine/kv/state.h"
#include "engine/replica/internal.h"
#include "engine/service/access/new_users.h"
#include "engine/service/state.h"
#include "unit/support/secure_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { HOUR_MS = 3600 * 1000, DAY_MS = 24 * HOUR_MS };

static const int64_t YEAR_MS = (int64_t)365 * DAY_MS;

static uint64_t start_ms;    // Unix time at the rig's time 0
static int64_t errors_ms[3]; // of each node's wall clock

static uint64_t wall_us_of(uint32_t seat)
{
    return (start_ms + secure.nodes->now_ms + (uint64_t)errors_ms[seat]) * 1000;
}

static uint64_t wall_us_of_n1(void)
{
    return wall_us_of(0);
}

static uint64_t wall_us_of_n2(void)
{
    return wall_us_of(1);
}

static uint64_t wall_us_of_n3(void)
{
    return wall_us_of(2);
}

static struct service *service_of(uint32_t seat)
{
    return secure.nodes->node[seat].service;
}

/* Sets all clocks, and lets the nodes tell each other. */
static void set_time(uint64_t new_start_ms)
{
    const bool is_back = new_start_ms < start_ms;
    start_ms = new_start_ms;
    nodes_run(secure.nodes, is_back ? 2 * PEER_REPORTS_EVERY_MS + 250 : 250);
}

static int setup(void **state)
{
    static uint64_t (*const CLOCKS[])(void) = {wall_us_of_n1, wall_us_of_n2,
                                               wall_us_of_n3};
    (void)secure_setup(state);
    start_ms = 0;
    for (uint32_t seat = 0; seat < 3; seat++) {
        errors_ms[seat] = 0;
        service_of(seat)->responder.callbacks.wall_us = CLOCKS[seat];
        service_of(seat)->peer_reports.wall_us = CLOCKS[seat];
    }
    set_time(UINT64_C(1800000000000)); // 2027-01-15T08:00:00Z
    secure_add("pay",
               "{'write':['pay/'],'read':['pub/'],'monitor':true,'delegate':true}");
    secure_expect(
        secure_token_add("pay", "pay/ci", "{'write':['pay/app/'],'monitor':true}"),
        CS_CREATED, "");
    return 0;
}

static struct kv *kv_of(uint32_t seat)
{
    return secure.nodes->node[seat].replica->kv;
}

static const struct user *stored(const char *name)
{
    return kv_user_by_name(kv_of(secure.leader), view_of_text(name));
}

static void
set(const char *caller, const char *name, const char *json, enum cs_status status)
{
    struct request request = secure_token_add(caller, name, json);
    struct cs_buffer value = {};
    struct user change;
    struct error error;
    assert_true(user_unpack_request(&request.command.op, &change, &error));
    user_pack_change(&value, &change);
    request.command.op.number = OP_TOKEN_SET;
    request.command.op.value = view_of_buffer(&value);
    secure_expect(request, status, "");
    buffer_fini(&value);
}

/* A token_add for this name, with the secret of another one. */
static struct request
with_new_secret(const char *caller, const char *name, const char *json)
{
    struct request request = secure_token_add(caller, "next", json);
    request.command.op.key = view_of_text(name);
    return request;
}

static void declare(const char *name, const char *json, enum cs_status status)
{
    secure_expect(secure_token_add("root", name, json), status, "");
}

static void
expect(const char *caller, uint32_t operation, const char *key, enum cs_status status)
{
    secure_expect(secure_request(caller, operation, key), status, "");
}

/* Leaves a watch, a long poll and a blocked write of pay/ci on each node. */
static void hold_requests(uint64_t out_tickets[9])
{
    struct request poll = secure_request("pay/ci", OP_GET, "pay/app/k");
    struct request lock = secure_request("pay/ci", OP_PUT, "pay/app/lock");
    secure_expect(lock, CS_CREATED, "");
    poll.wait_ms = lock.wait_ms = 50000;
    lock.command.condition = COMMAND_IF_ABSENT;
    for (uint32_t seat = 0; seat < 3; seat++) {
        out_tickets[seat] =
            secure_send(seat, secure_request("pay/ci", OP_WATCH, "pay/app/"));
        out_tickets[3 + seat] = secure_send(seat, poll);
        out_tickets[6 + seat] = secure_send(seat, lock);
    }
    nodes_run(secure.nodes, 50);
}

static void assert_held(const uint64_t tickets[9])
{
    for (size_t i = 0; i < 9; i++) {
        assert_null(nodes_answer_to(secure.nodes, tickets[i]));
    }
}

static void assert_ended(const uint64_t tickets[9], enum cs_status status)
{
    nodes_run(secure.nodes, 50);
    for (size_t i = 0; i < 9; i++) {
        assert_int_equal(nodes_status_of(secure.nodes, tickets[i]), status);
    }
}

/* Applies a command that another node has authorized earlier. It must change nothing. */
static enum cs_status apply_late(const char *name, struct command command)
{
    struct response response;
    command.user = stored(name)->id;
    kv_apply(kv_of(secure.leader), &command, kv_of(secure.leader)->time_ms, &response);
    return response.result.status;
}

/* As after an adoption, whose first entry follows the requests that have waited for a leader. */
static void a_suspension_ends_the_waits_and_the_writes_of_a_token(void **)
{
    uint64_t tickets[9];
    hold_requests(tickets);
    for (uint32_t seat = 0; seat < 3; seat++) {
        kv_suspend(kv_of(seat), KV_TOKENS);
    }
    expect("root", OP_PUT, "other", CS_CREATED);
    assert_ended(tickets, CS_UNAUTHORIZED);
    const struct command put = {
        .op = {.number = OP_PUT, .key = view_of_text("pay/app/k")}};
    assert_int_equal(apply_late("pay/ci", put), CS_UNAUTHORIZED);
}

/* ---- expiry ---- */

static void a_parents_expiry_ends_the_waits_of_its_child_on_all_nodes(void **state)
{
    (void)state;
    uint64_t tickets[9];
    hold_requests(tickets);
    set("root", "pay", "{'ttl_ms':400}", CS_UPDATED);
    nodes_run(secure.nodes, 200);
    assert_held(tickets);
    secure_cut_follower(true);
    nodes_run(secure.nodes, 200);
    assert_ended(tickets, CS_UNAUTHORIZED);
    secure_cut_follower(false);
    secure_assert_bare(secure_expect(secure_request("pay/ci", OP_GET, "pay/app/lock"),
                                     CS_UNAUTHORIZED, "has expired"));
    expect("root", OP_GET, "pay/app/lock", CS_OK);
    set("root", "pay", "{'ttl_ms':0}", CS_UPDATED);
    expect("pay/ci", OP_GET, "pay/app/lock", CS_OK);
}

static void a_child_lasts_a_day_and_then_frees_its_name(void **state)
{
    (void)state;
    const struct request again = with_new_secret("pay", "pay/ci", "{}");
    set_time(start_ms + DAY_MS - 60000);
    expect("pay/ci", OP_WHOAMI, "", CS_OK);
    secure_expect(again, CS_PRECONDITION, "rights differ");
    set_time(start_ms + 60000);
    expect("pay/ci", OP_WHOAMI, "", CS_UNAUTHORIZED);
    expect("pay", OP_WHOAMI, "", CS_OK);
    secure_expect(secure_token_add("pay", "pay/ci", "{}"), CS_PRECONDITION,
                  "has expired");
    secure_expect(again, CS_CREATED, "");
    assert_int_equal(stored("pay/ci")->ttl_ms, DAY_MS);
}

static void wrong_clocks_on_all_nodes_refuse_a_token_and_destroy_nothing(void **state)
{
    (void)state;
    const uint64_t right_ms = start_ms;
    set_time(HOUR_MS);
    expect("pay/ci", OP_WHOAMI, "", CS_UNAUTHORIZED);
    set_time(2 * right_ms);
    expect("pay/ci", OP_WHOAMI, "", CS_UNAUTHORIZED);
    expect("pay", OP_WHOAMI, "", CS_OK);
    secure_add("other", "{}");
    set_time(right_ms);
    expect("pay/ci", OP_WHOAMI, "", CS_OK);
}

static void declaring_a_token_again_does_not_extend_it(void **state)
{
    (void)state;
    const struct request again = secure_token_add("root", "job", "{'ttl_ms':3600000}");
    secure_expect(again, CS_CREATED, "");
    set_time(start_ms + HOUR_MS / 2);
    secure_expect(again, CS_OK, "");
    set_time(start_ms + HOUR_MS / 2);
    secure_expect(again, CS_PRECONDITION, "has expired");
    expect("job", OP_WHOAMI, "", CS_UNAUTHORIZED);
}

static void a_replacement_revives_no_expired_token(void **)
{
    static const char *const DECLARATIONS[] = {
        "{'delegate':true,'ttl_ms':1000,'replace':true}",
        "{'delegate':true,'replace':true}", "{'ttl_ms':5000,'replace':true}",
        "{'ttl_ms':0,'replace':true}"};
    declare("job", DECLARATIONS[0], CS_CREATED);
    secure_add("job/ci", "{}");
    nodes_run(secure.nodes, 1000);
    for (size_t i = 0; i < sizeof DECLARATIONS / sizeof *DECLARATIONS; i++) {
        secure_expect(secure_token_add("root", "job", DECLARATIONS[i]), CS_PRECONDITION,
                      "token set --ttl");
        expect("job", OP_WHOAMI, "", CS_UNAUTHORIZED);
        expect("job/ci", OP_WHOAMI, "", CS_UNAUTHORIZED);
    }
    secure_expect(with_new_secret("root", "job", DECLARATIONS[1]), CS_PRECONDITION,
                  "has expired");
    secure_expect(with_new_secret("root", "job", DECLARATIONS[0]), CS_UPDATED, "");
    expect("next", OP_WHOAMI, "", CS_OK);
    assert_null(stored("job/ci"));
}

static void a_declaration_keeps_the_terms_that_it_does_not_name(void **)
{
    secure_add("job", "{}");
    set("root", "job", "{'ttl_ms':3600000,'quota_bytes':5}", CS_UPDATED);
    const uint64_t expires_ms = stored("job")->expires_ms;
    declare("job", "{}", CS_OK);
    declare("job", "{'replace':true}", CS_OK);
    nodes_run(secure.nodes, 1100);
    for (uint32_t seat = 0; seat < 3; seat++) {
        kv_suspend(kv_of(seat), KV_TOKENS);
    }
    declare("job", "{}", CS_UPDATED);
    expect("job", OP_WHOAMI, "", CS_OK);
    declare("job", "{'monitor':true,'replace':true}", CS_UPDATED);
    declare("job", "{'ttl_ms':3600000,'replace':true}", CS_UPDATED);
    secure_expect(with_new_secret("root", "job", "{'replace':true}"), CS_UPDATED, "");
    assert_int_equal(stored("job")->expires_ms, expires_ms);
    assert_int_equal(stored("job")->quota_bytes, 5);
    declare("job", "{'ttl_ms':0,'quota_bytes':0,'replace':true}", CS_UPDATED);
    assert_int_equal(stored("job")->expires_ms + stored("job")->quota_bytes, 0);
}

/* ---- wrong clocks ---- */

static void
expect_at(uint32_t seat, struct request request, enum cs_status status, const char *text)
{
    request.timeout_ms = (uint64_t)2 * PEER_REPORTS_EVERY_MS; // for the peers' clocks
    secure_await(secure_send(seat, request), status, text);
}

static struct request whoami(const char *name)
{
    return secure_request(name, OP_WHOAMI, "");
}

static void a_clock_that_jumps_ahead_deletes_and_prolongs_nothing(void **)
{
    const uint32_t seat = secure.follower;
    uint64_t tickets[9];
    hold_requests(tickets);
    errors_ms[seat] = YEAR_MS;
    nodes_run(secure.nodes, 1);
    assert_held(tickets);
    for (int round = 0; round < 2; round++) { // before the others notice it, and after
        expect_at(seat, with_new_secret("pay", "pay/ci", "{}"), CS_PRECONDITION,
                  "exists");
        expect_at(seat, whoami("pay/ci"), CS_OK, "");
        nodes_run(secure.nodes, 10000);
    }
    expect_at(seat, secure_token_add("pay", "pay/job", "{'ttl_ms':500}"), CS_CREATED, "");
    nodes_run(secure.nodes, 500);
    expect("pay/job", OP_WHOAMI, "", CS_UNAUTHORIZED);
}

static void a_clock_that_is_behind_accepts_no_expired_token(void **)
{
    const uint32_t seat = secure.follower;
    uint64_t tickets[9];
    hold_requests(tickets);
    errors_ms[seat] = -HOUR_MS;
    set("root", "pay", "{'ttl_ms':400}", CS_UPDATED);
    nodes_run(secure.nodes, 450);
    assert_ended(tickets, CS_UNAUTHORIZED);
    expect_at(seat, whoami("pay"), CS_UNAUTHORIZED, "has expired");
}

static void the_clock_of_a_node_that_is_down_still_counts(void **)
{
    nodes_kill(secure.nodes, 3 - secure.leader - secure.follower);
    errors_ms[secure.follower] = YEAR_MS;
    nodes_run(secure.nodes, 20000);
    expect_at(secure.leader, whoami("pay/ci"), CS_OK, "");
    expect_at(secure.follower, whoami("pay/ci"), CS_OK, "");
    expect_at(secure.follower, secure_token_add("pay", "pay/job", "{}"), CS_CREATED, "");
    assert_in_range(stored("pay/job")->created_ms, start_ms, start_ms + HOUR_MS);
}

/* As after a start of that node. */
static void forget_clocks(uint32_t seat)
{
    struct majority_clock *clock = &service_of(seat)->callers.clock;
    memset(clock->peers, 0, sizeof clock->peers);
}

static void a_node_that_has_just_started_waits_for_the_clocks(void **)
{
    const uint32_t seat = secure.follower;
    set("root", "web", "{'ttl_ms':1}", CS_UPDATED);
    errors_ms[seat] = -HOUR_MS;
    nodes_run(secure.nodes, 500);
    forget_clocks(seat);
    struct request requests[] = {whoami("web"), secure_token_add("pay", "pay/job", "{}")};
    uint64_t tickets[2];
    for (size_t i = 0; i < 2; i++) {
        requests[i].timeout_ms = 5000;
        tickets[i] = secure_send(seat, requests[i]);
    }
    nodes_run(secure.nodes, PEER_REPORTS_EVERY_MS);
    assert_int_not_equal(nodes_status_of(secure.nodes, tickets[0]), CS_OK);
    assert_true(stored("pay/job") == nullptr || stored("pay/job")->created_ms > start_ms);
    errors_ms[seat] = 0;
    nodes_run(secure.nodes, 500);
    forget_clocks(seat);
    requests[0].caller = whoami("pay/ci").caller;
    tickets[0] = secure_send(seat, requests[0]);
    nodes_run(secure.nodes, PEER_REPORTS_EVERY_MS);
    secure_await(tickets[0], CS_OK, "");
}

static void two_clocks_that_disagree_start_no_ttl_but_revoke(void **)
{
    const uint32_t seat = secure.follower;
    nodes_kill(secure.nodes, 3 - secure.leader - seat);
    errors_ms[seat] = YEAR_MS;
    forget_clocks(seat);
    nodes_run(secure.nodes, PEER_REPORTS_EVERY_MS + 250);
    expect_at(seat, whoami("pay/ci"), CS_TIMED_OUT, "what time");
    expect_at(seat, with_new_secret("pay", "pay/ci", "{}"), CS_TIMED_OUT, "what time");
    expect_at(seat, with_new_secret("root", "web", "{'replace':true}"), CS_UPDATED, "");
    assert_int_equal(stored("web")->created_ms, 0);
    expect_at(seat, secure_request("pay", OP_TOKEN_RM, "pay/ci"), CS_DELETED, "");
}

static void reports_that_arrive_late_prolong_no_token(void **)
{
    const uint32_t seat = secure.follower;
    set("root", "web", "{'ttl_ms':1}", CS_UPDATED);
    nodes_run(secure.nodes, 100);
    for (uint32_t peer = 0; peer < 3; peer++) {
        majority_clock_note(&service_of(seat)->callers.clock, peer, start_ms - HOUR_MS);
    }
    expect_at(seat, whoami("web"), CS_TIMED_OUT, "what time");
}

/* The reports have waited in a socket, but not so long that the bounds disagree. */
static void a_short_pause_does_not_date_a_token_back(void **)
{
    struct majority_clock *clock = &service_of(secure.follower)->callers.clock;
    const uint64_t now_ms = majority_clock_read(clock).earliest_ms;
    for (uint32_t peer = 0; peer < 3; peer++) {
        clock->peers[peer].wall_ms -= MAJORITY_CLOCK_SLACK_MS + 100;
        clock->peers[peer].delay_ms = MAJORITY_CLOCK_SLACK_MS - 100;
    }
    assert_int_equal(majority_clock_read(clock).earliest_ms, now_ms);
}

/* Its monotonic clock has stood still meanwhile, so the peers' reports seem recent. */
static void a_machine_that_was_paused_accepts_no_expired_token(void **)
{
    start_ms += DAY_MS;
    expect_at(secure.follower, whoami("pay/ci"), CS_UNAUTHORIZED, "has expired");
}

/* Its machine was paused: only its wall clock has advanced. */
static void a_node_that_is_cut_off_also_heeds_its_own_clock(void **)
{
    const struct callers *callers = &service_of(secure.follower)->callers;
    secure_cut_follower(true);
    nodes_run(secure.nodes, PEER_REPORTS_STALE_MS + 1);
    start_ms += DAY_MS;
    assert_true(user_has_expired(stored("pay/ci"), callers_wall_ms(callers)));
}

/* ---- children ---- */

static void a_child_gets_no_more_than_its_parent_has(void **state)
{
    (void)state;
    static const char *const MORE[] = {"{'write':['pub/']}",   "{'read':['pa']}",
                                       "{'read':['pay/','']}", "{'admin':true}",
                                       "{'delegate':true}",    "{'quota_bytes':1}"};
    for (size_t i = 0; i < sizeof MORE / sizeof *MORE; i++) {
        secure_expect(secure_token_add("pay", "pay/x", MORE[i]), CS_FORBIDDEN,
                      "its parent has");
        secure_expect(secure_token_add("root", "pay/x", MORE[i]), CS_FORBIDDEN, "");
        set("pay", "pay/ci", MORE[i], CS_FORBIDDEN);
    }
    secure_add("curl", "{'https_only':true,'delegate':true}");
    secure_expect(secure_token_add("curl", "curl/x", "{'monitor':true}"), CS_FORBIDDEN,
                  "");
    secure_expect(secure_token_add("curl", "curl/x", "{}"), CS_CREATED, "");
    assert_true(stored("curl/x")->is_https_only);
}

static void a_parent_manages_only_its_children(void **state)
{
    (void)state;
    secure_add("pay2", "{'delegate':true}");
    secure_add("pay2/x", "{}");
    secure_expect(secure_token_add("pay", "pay2/y", "{}"), CS_FORBIDDEN,
                  "named pay/NAME");
    secure_expect(secure_token_add("web", "web/y", "{}"), CS_FORBIDDEN, "--delegate");
    secure_expect(secure_token_add("root", "web/y", "{}"), CS_NO_OWNER, "delegate");
    set("pay", "pay", "{'ttl_ms':0}", CS_FORBIDDEN);
    set("pay/ci", "pay/ci", "{'ttl_ms':0}", CS_FORBIDDEN);
    expect("pay", OP_TOKEN_RM, "web", CS_FORBIDDEN);
    expect("pay", OP_TOKEN_CONFIRM, "*", CS_FORBIDDEN);
    expect("pay/ci", OP_TOKENS, "", CS_FORBIDDEN);
    const struct nodes_answer *list = secure_expect(
        secure_request("pay", OP_TOKENS, ""), CS_OK, "{\"tokens\":[{\"name\":\"pay/ci\"");
    assert_null(strstr((const char *)list->value.data, "},{"));
    expect("pay", OP_TOKEN_RM, "pay/ci", CS_DELETED);
}

static void a_certificate_names_no_child(void **state)
{
    (void)state;
    struct request request = secure_request(nullptr, OP_WHOAMI, "");
    request.caller = secure_caller("pay", CREDENTIAL_NAME);
    secure_expect(request, CS_OK, "");
    request.caller = secure_caller("pay/ci", CREDENTIAL_NAME);
    secure_expect(request, CS_UNAUTHORIZED, "");
}

static void children_end_with_their_parent(void **state)
{
    (void)state;
    uint64_t tickets[9];
    secure_add("pay-x", "{}");
    secure_add("pay0", "{}");
    hold_requests(tickets);
    secure_remove("pay");
    assert_ended(tickets, CS_UNAUTHORIZED);
    assert_int_equal(kv_user_count(kv_of(secure.follower)), 3);
}

static void each_replacement_of_the_parent_ends_its_children(void **state)
{
    (void)state;
    uint64_t tickets[9];
    hold_requests(tickets);
    declare("pay",
            "{'write':['pay/'],'read':['pub/'],'monitor':true,'delegate':true,"
            "'replace':true}",
            CS_OK);
    assert_held(tickets);
    declare("pay", "{'write':['pay/'],'delegate':true,'replace':true}", CS_UPDATED);
    assert_ended(tickets, CS_UNAUTHORIZED);
    assert_null(stored("pay/ci"));
}

static void a_throttle_of_the_parent_holds_for_its_children(void **)
{
    struct brakes *brakes = &service_of(secure.leader)->brakes;
    secure_add("pay-x", "{'read':['pay/']}");
    assert_true(
        brakes_set(brakes, &(struct brake_order){.caller = "pay", .seconds = 60}));
    expect("pay/ci", OP_PUT, "pay/app/k", CS_OVERLOADED);
    expect("pay-x", OP_GET, "pay/app/k", CS_NOT_FOUND);
    const struct brake of_host = {.order.caller = "pay@10.0.0.1"};
    assert_true(
        brake_matches(&of_host, view_of_text("pay/ci"), view_of_text("10.0.0.1")));
    assert_false(
        brake_matches(&of_host, view_of_text("pay/ci"), view_of_text("10.0.0.2")));
}

static void after_a_restore_a_child_needs_both_confirmations(void **state)
{
    (void)state;
    secure_add("pay/old", "{}");
    nodes_run(secure.nodes, 1100);
    for (uint32_t seat = 0; seat < 3; seat++) {
        kv_suspend(kv_of(seat), KV_TOKENS);
    }
    expect("root", OP_TOKEN_CONFIRM, "pay/ci", CS_UPDATED);
    set("root", "pay", "{'quota_bytes':5}", CS_UPDATED);
    secure_expect(secure_request("pay/ci", OP_WHOAMI, ""), CS_UNAUTHORIZED, "suspended");
    expect("root", OP_TOKEN_CONFIRM, "pay", CS_UPDATED);
    expect("pay/ci", OP_WHOAMI, "", CS_OK);
    expect("pay/old", OP_WHOAMI, "", CS_UNAUTHORIZED);
    expect("pay", OP_TOKEN_CONFIRM, "pay/old", CS_UPDATED);
}

/* ---- changed rights ---- */

static void narrowing_a_parent_ends_only_the_waits_that_need_the_right(void **state)
{
    (void)state;
    uint64_t tickets[9];
    hold_requests(tickets);
    expect("pay/ci", OP_STATUS, "", CS_OK);
    set("root", "pay", "{'write':['pay/app/']}", CS_UPDATED);
    set("root", "pay", "{'write':['pay/app/']}", CS_OK);
    nodes_run(secure.nodes, 50);
    assert_held(tickets);
    expect("pay/ci", OP_STATUS, "", CS_FORBIDDEN);
    set("root", "pay", "{'write':['pay/app/x/']}", CS_UPDATED);
    assert_ended(tickets, CS_FORBIDDEN);
    expect("pay/ci", OP_PUT, "pay/app/x/k", CS_CREATED);
    secure_expect(secure_request("pay/ci", OP_WHOAMI, ""), CS_OK, "limited_by_parent");
}

static void a_write_has_the_rights_of_the_state_that_it_is_applied_to(void **state)
{
    (void)state;
    const struct command put = secure_request("pay", OP_PUT, "pay/app/k").command;
    const struct command removal = secure_request("pay", OP_TOKEN_RM, "pay/ci").command;
    const uint64_t id = stored("pay")->id;
    set("root", "pay", "{'delegate':false}", CS_UPDATED);
    assert_int_equal(apply_late("pay", removal), CS_FORBIDDEN);
    set("root", "web", "{'read':['web/']}", CS_UPDATED);
    assert_int_equal(apply_late("web", secure_request("web", OP_PUT, "web/k").command),
                     CS_FORBIDDEN);
    set("root", "pay", "{'read':['pay/']}", CS_UPDATED);
    assert_int_equal(apply_late("pay/ci", put), CS_FORBIDDEN);
    assert_int_equal(stored("pay")->id, id);
}

static void a_new_right_works_on_a_node_that_lags(void **state)
{
    (void)state;
    secure_cut_follower(true);
    set("root", "web", "{'read':['db/']}", CS_UPDATED);
    uint64_t read =
        secure_send(secure.follower, secure_request("web", OP_GET, "db/password"));
    secure_cut_follower(false);
    secure_await(read, CS_OK, "hunter2");
}

static void a_lease_cannot_keep_a_key_that_its_token_has_lost(void **state)
{
    (void)state;
    struct request grant = secure_request("pay/ci", OP_LEASE_GRANT, "");
    struct request renew = secure_request("pay/ci", OP_LEASE_RENEW, "");
    struct request first = secure_request("pay/ci", OP_PUT, "pay/app/a/k");
    struct request second = secure_request("pay/ci", OP_PUT, "pay/app/b/k");
    grant.command.op.amount = 60000;
    grant.command.op.lease = renew.command.op.lease = 7;
    first.command.op.lease = second.command.op.lease = 7;
    assert_false(response_is_error(
        nodes_await(secure.nodes, secure_send(secure.leader, grant), 1000)
            ->reply.result.status));
    secure_expect(first, CS_CREATED, "");
    secure_expect(second, CS_CREATED, "");
    set("root", "pay", "{'write':['pay/app/b/','pay/app/a/']}", CS_UPDATED);
    secure_expect(renew, CS_OK, "");
    set("root", "pay", "{'write':['pay/app/a/']}", CS_UPDATED);
    secure_expect(renew, CS_FORBIDDEN, "no longer write");
}

static void set_quota_if(uint64_t fingerprint, uint64_t bytes, enum cs_status status)
{
    struct request request = secure_request("root", OP_TOKEN_SET, "pay");
    struct cs_buffer value = {};
    user_pack_change(&value, &(struct user){.given = USER_QUOTA,
                                            .quota_bytes = bytes,
                                            .if_fingerprint = fingerprint});
    request.command.op.value = view_of_buffer(&value);
    secure_expect(request, status, status == CS_UPDATED ? "" : "has changed");
    buffer_fini(&value);
}

static void a_change_with_an_old_fingerprint_is_refused(void **state)
{
    (void)state;
    static const char *const changes[] = {"{'write':['pay/','pub/'],'monitor':true}",
                                          "{'write':['pay/','pub/']}",
                                          "{'write':['pay/','pub/'],'admin':true}",
                                          "{'delegate':false}",
                                          "{'ttl_ms':3600000}",
                                          "{'quota_bytes':1}"};
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        const uint64_t seen = token_commands_fingerprint(stored("pay"));
        set("root", "pay", changes[i], CS_UPDATED);
        set_quota_if(seen, 5000, CS_PRECONDITION);
    }
    const uint64_t latest = token_commands_fingerprint(stored("pay"));
    assert_int_equal(stored("pay")->quota_bytes, 1);
    expect("pay", OP_WHOAMI, "", CS_OK); // a use is no change
    nodes_run(secure.nodes, 1100);
    set_quota_if(latest, 5000, CS_UPDATED);
}

/* ---- the list ---- */

static void the_list_has_the_origin_and_the_last_use_to_within_an_hour(void **state)
{
    (void)state;
    const struct request list = secure_request("pay", OP_TOKENS, "");
    secure_expect(list, CS_OK, "\"expires\":\"2027-01-16T08:00:0");
    secure_expect(list, CS_OK, "\"created_by\":\"pay@::1\"}");
    secure_send(secure.follower, secure_request("pay/ci", OP_WATCH, "pay/app/"));
    nodes_run(secure.nodes, 1100);
    secure_expect(list, CS_OK, "\"last_used\":\"2027-01-15T08:00:0");
    set_time(start_ms + HOUR_MS / 2);
    expect("pay/ci", OP_WHOAMI, "", CS_OK);
    nodes_run(secure.nodes, 1100);
    secure_expect(list, CS_OK, "\"last_used\":\"2027-01-15T08:00:0");
    set_time(start_ms + HOUR_MS / 2); // only the open watch uses it
    nodes_run(secure.nodes, 1100);
    secure_expect(list, CS_OK, "\"last_used\":\"2027-01-15T09:00:0");
}

static void a_client_sets_none_of_the_clusters_fields(void **state)
{
    (void)state;
    const struct user forged[] = {{.created_ms = 1},
                                  {.created_by = view_of_text("root")},
                                  {.expires_ms = 1},
                                  {.last_used_ms = 1}};
    struct user user;
    struct error error;
    for (size_t i = 0; i < sizeof forged / sizeof *forged; i++) {
        struct cs_buffer value = {};
        user_pack(&value, &forged[i]);
        const struct operation add = {.number = OP_TOKEN_ADD,
                                      .key = view_of_text("a"),
                                      .value = view_of_buffer(&value)};
        assert_false(user_unpack_request(&add, &user, &error));
        assert_non_null(strstr(error.text, "has no field"));
        buffer_fini(&value);
    }
    assert_false(
        user_unpack_request(&(struct operation){.number = OP_TOKEN_USE}, &user, &error));
}

#define TERMS_TEST(name) cmocka_unit_test_setup_teardown(name, setup, secure_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TERMS_TEST(a_parents_expiry_ends_the_waits_of_its_child_on_all_nodes),
        TERMS_TEST(a_child_lasts_a_day_and_then_frees_its_name),
        TERMS_TEST(wrong_clocks_on_all_nodes_refuse_a_token_and_destroy_nothing),
        TERMS_TEST(declaring_a_token_again_does_not_extend_it),
        TERMS_TEST(a_replacement_revives_no_expired_token),
        TERMS_TEST(a_declaration_keeps_the_terms_that_it_does_not_name),
        TERMS_TEST(a_clock_that_jumps_ahead_deletes_and_prolongs_nothing),
        TERMS_TEST(a_clock_that_is_behind_accepts_no_expired_token),
        TERMS_TEST(the_clock_of_a_node_that_is_down_still_counts),
        TERMS_TEST(a_node_that_has_just_started_waits_for_the_clocks),
        TERMS_TEST(two_clocks_that_disagree_start_no_ttl_but_revoke),
        TERMS_TEST(reports_that_arrive_late_prolong_no_token),
        TERMS_TEST(a_suspension_ends_the_waits_and_the_writes_of_a_token),
        TERMS_TEST(a_short_pause_does_not_date_a_token_back),
        TERMS_TEST(a_machine_that_was_paused_accepts_no_expired_token),
        TERMS_TEST(a_node_that_is_cut_off_also_heeds_its_own_clock),
        TERMS_TEST(a_throttle_of_the_parent_holds_for_its_children),
        TERMS_TEST(a_child_gets_no_more_than_its_parent_has),
        TERMS_TEST(a_parent_manages_only_its_children),
        TERMS_TEST(a_change_with_an_old_fingerprint_is_refused),
        TERMS_TEST(a_certificate_names_no_child),
        TERMS_TEST(children_end_with_their_parent),
        TERMS_TEST(each_replacement_of_the_parent_ends_its_children),
        TERMS_TEST(after_a_restore_a_child_needs_both_confirmations),
        TERMS_TEST(narrowing_a_parent_ends_only_the_waits_that_need_the_right),
        TERMS_TEST(a_write_has_the_rights_of_the_state_that_it_is_applied_to),
        TERMS_TEST(a_new_right_works_on_a_node_that_lags),
        TERMS_TEST(a_lease_cannot_keep_a_key_that_its_token_has_lost),
        TERMS_TEST(the_list_has_the_origin_and_the_last_use_to_within_an_hour),
        cmocka_unit_test(a_client_sets_none_of_the_clusters_fields),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
