/* Teams in one store: the reserve, quotas (S15), and what the status says of them. */
#include "engine/kv/state.h"
#include "engine/replica/internal.h"
#include "unit/support/accounts_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum {
    LIMIT_BYTES = 256 * 1024,
    RESERVE_START = LIMIT_BYTES / 16 * 15,
    STEP_BYTES = LIMIT_BYTES / 256,
    LARGE_BYTES = 16000,
    REPORT_MS = 1500, // until every node has reported its limit
};

static const char VALUE[LARGE_BYTES] = {};
static uint32_t key_count;

static struct replica *replica_at(uint32_t seat)
{
    return secure.nodes->node[seat].replica;
}

static const struct kv *store(void)
{
    return replica_at(secure.leader)->kv;
}

static uint64_t bytes_of(const char *team)
{
    return kv_team_bytes(store(), view_of_text(team));
}

static void set_limit(bool is_for_disk)
{
    for (uint32_t seat = 0; seat < secure.nodes->count; seat++) {
        replica_at(seat)->reports.limits[seat].bytes_max = LIMIT_BYTES;
        replica_at(seat)->reports.limits[seat].is_for_disk = is_for_disk;
    }
    nodes_run(secure.nodes, REPORT_MS);
}

static void add_teams(void)
{
    secure_add("logs", "{'write':['logs/']}");
    set_limit(false);
}

static enum cs_status await(uint64_t ticket)
{
    return nodes_await(secure.nodes, ticket, 1000)->reply.result.status;
}

static void forget_answers(void)
{
    while (secure.nodes->answer_count > 0) {
        buffer_fini(&secure.nodes->answers[--secure.nodes->answer_count].value);
    }
}

static uint64_t send_put(uint32_t seat, const char *user, const char *key, size_t bytes)
{
    struct request request = secure_request(user, OP_PUT, key);
    request.command.op.value = view_of(VALUE, bytes);
    return secure_send(seat, request);
}

/* Of a new key under the prefix of the user's team. */
static uint64_t send_new(uint32_t seat, const char *user, size_t bytes)
{
    char key[32];
    (void)snprintf(key, sizeof key, "%.*s/%04u", (int)strcspn(user, "/"), user,
                   key_count++ % 10000);
    return send_put(seat, user, key, bytes);
}

static enum cs_status put_new(const char *user, size_t bytes)
{
    forget_answers();
    return await(send_new(secure.leader, user, bytes));
}

/* Writes ever smaller values until none fits. Returns the last refusal. */
static enum cs_status fill(const char *user)
{
    enum cs_status status = CS_OK;
    for (size_t bytes = LARGE_BYTES; bytes > 0; bytes /= 4) {
        do {
            status = put_new(user, bytes);
        } while (status == CS_CREATED);
    }
    nodes_run(secure.nodes, 200);
    return status;
}

static bool shows(uint32_t seat, const char *user, uint32_t operation, const char *text)
{
    const uint64_t ticket = secure_send(seat, secure_request(user, operation, ""));
    const struct nodes_answer *answer = nodes_await(secure.nodes, ticket, 1000);
    assert_int_equal(answer->reply.result.status, CS_OK);
    return strstr((const char *)answer->value.data, text) != nullptr;
}

/* ---- the reserve ---- */

static void a_filler_leaves_the_others_a_step_and_raises_no_alarm(void **)
{
    add_teams();
    assert_int_equal(fill("logs"), CS_MEMORY_FULL);
    assert_in_range(kv_bytes(store()), RESERVE_START - 100,
                    RESERVE_START + 3 * STEP_BYTES);
    for (uint32_t seat = 0; seat < 3; seat++) {
        assert_int_equal(await(send_new(seat, "logs", 1)), CS_MEMORY_FULL);
        assert_int_equal(await(send_new(seat, "web", 200)), CS_CREATED);
        assert_false(replica_lacks_room(replica_at(seat)));
        assert_true(shows(seat, "root", OP_STATUS, "The user logs holds the most"));
    }
    assert_int_equal(put_new("logs", LARGE_BYTES), CS_MEMORY_FULL);
    assert_false(replica_lacks_room(replica_at(secure.leader)));
}

static void a_leader_keeps_the_reserve_before_it_has_caught_up(void **)
{
    const struct store_shares fresh = {};
    add_teams();
    assert_int_equal(fill("logs"), CS_MEMORY_FULL);
    assert_false(store_shares_allow(&fresh, store(), LIMIT_BYTES, view_of_text("logs"),
                                    STEP_BYTES));
    assert_true(
        store_shares_allow(&fresh, store(), LIMIT_BYTES, view_of_text("web"), 200));
}

static void a_disk_has_a_reserve_too(void **)
{
    secure_add("logs", "{'write':['logs/']}");
    set_limit(true);
    assert_int_equal(fill("logs"), CS_DISK_FULL);
    assert_int_equal(put_new("web", 900), CS_CREATED);
}

static void root_without_tokens_keeps_the_whole_store(void **)
{
    secure_remove("web");
    set_limit(false);
    assert_int_equal(fill("root"), CS_MEMORY_FULL);
    assert_in_range(kv_bytes(store()), LIMIT_BYTES - 100, LIMIT_BYTES + 100);
}

static void root_can_be_the_filler(void **)
{
    set_limit(false);
    assert_int_equal(fill("root"), CS_MEMORY_FULL);
    assert_int_equal(put_new("web", 900), CS_CREATED);
}

/* Its bytes lie just below a multiple of the step, like those of a team that has been stopped. */
static void a_small_filler_does_not_stop_the_largest_team(void **)
{
    add_teams();
    while (bytes_of("web") < (uint64_t)LIMIT_BYTES / 4 * 3) {
        assert_int_equal(put_new("web", LARGE_BYTES), CS_CREATED);
    }
    assert_int_equal(await(send_put(secure.leader, "web", "web/pad", 0)), CS_CREATED);
    const size_t gap = STEP_BYTES - 1 - bytes_of("web") % STEP_BYTES;
    assert_int_equal(await(send_put(secure.leader, "web", "web/pad", gap)), CS_UPDATED);
    assert_int_equal(fill("logs"), CS_MEMORY_FULL);
    assert_true(
        shows(secure.follower, "root", OP_STATUS, "logs has lately added the most"));
    assert_int_equal(put_new("web", 900), CS_CREATED);
}

static void a_new_leader_gives_no_new_allowance(void **)
{
    add_teams();
    (void)fill("logs");
    const uint64_t bytes = bytes_of("logs");
    nodes_kill(secure.nodes, secure.leader);
    nodes_run(secure.nodes, 2000);
    secure.leader = nodes_run_until_led(secure.nodes);
    assert_int_equal(fill("logs"), CS_MEMORY_FULL);
    assert_int_equal(bytes_of("logs"), bytes);
    assert_int_equal(put_new("web", 900), CS_CREATED);
}

static void a_node_that_starts_in_the_reserve_gives_no_new_allowance(void **)
{
    add_teams();
    (void)fill("logs");
    const uint64_t bytes = bytes_of("logs");
    struct store_shares *shares = &replica_at(secure.leader)->growth.shares;
    store_shares_fini(shares);
    *shares = (struct store_shares){};
    nodes_run(secure.nodes, 1);
    assert_int_equal(fill("logs"), CS_MEMORY_FULL);
    assert_int_equal(bytes_of("logs"), bytes);
    assert_int_equal(put_new("web", 900), CS_CREATED);
}

static void overwrites_in_flight_keep_nobody_out(void **)
{
    add_teams();
    assert_int_equal(await(send_put(secure.leader, "logs", "logs/x", LARGE_BYTES)),
                     CS_CREATED);
    for (int round = 0; round < 2; round++) { // in an empty store, and in a full one
        uint64_t last = 0;
        for (int i = 0; i < 40; i++) {
            last = send_put(secure.leader, "logs", "logs/x", LARGE_BYTES);
        }
        assert_int_equal(await(send_new(secure.leader, "web", 300)), CS_CREATED);
        assert_int_equal(await(last), CS_UPDATED);
        (void)fill("logs");
    }
}

static void deleting_ends_the_reserve(void **)
{
    add_teams();
    (void)fill("logs");
    secure_expect(secure_request("logs", OP_CLEAR, "logs/"), CS_DELETED, "");
    assert_int_equal(put_new("web", LARGE_BYTES), CS_CREATED);
    assert_int_equal(fill("web"), CS_MEMORY_FULL);
    assert_int_equal(put_new("logs", 900), CS_CREATED);
}

static enum cs_status grant(const char *user)
{
    struct request request = secure_request(user, OP_LEASE_GRANT, "");
    request.command.op.lease = ++key_count;
    request.command.op.amount = 600;
    forget_answers();
    return await(secure_send(secure.leader, request));
}

static void leases_cannot_take_the_reserve(void **)
{
    add_teams();
    (void)fill("root");
    uint32_t count = 0;
    while (grant("logs") != CS_MEMORY_FULL) {
        assert_in_range(++count, 1, 2 * STEP_BYTES / LEASE_BYTES + 1);
    }
    assert_true(count > 0);
    assert_int_equal(status_applied(grant("web")), CS_APPLIED_YES);
    assert_int_equal(put_new("web", 900), CS_CREATED);
}

static void a_readers_leases_leave_the_only_writer_a_step(void **)
{
    secure_expect(secure_request("root", OP_DELETE, "db/password"), CS_DELETED, "");
    secure_add("reader", "{'read':['web/']}");
    set_limit(false);
    while (kv_bytes(store()) + LARGE_BYTES + 100 < RESERVE_START) {
        assert_int_equal(put_new("web", LARGE_BYTES), CS_CREATED);
    }
    while (grant("reader") != CS_MEMORY_FULL) {
    }
    assert_true(shows(secure.leader, "root", OP_STATUS, " leases of etcd's API"));
    secure_remove("reader");
    assert_int_equal(put_new("web", 900), CS_CREATED);
    assert_false(replica_lacks_room(replica_at(secure.leader)));
}

static enum cs_status
put_as_account(struct caller caller, const char *prefix, size_t bytes)
{
    char key[32];
    (void)snprintf(key, sizeof key, "%s%u", prefix, key_count++);
    struct request request = accounts_request(caller, OP_PUT, key);
    request.command.op.value = view_of(VALUE, bytes);
    forget_answers();
    return await(secure_send(secure.leader, request));
}

static void accounts_share_the_store_like_tokens(void **)
{
    accounts_change(AUTH_USER_ADD, "other", nullptr);
    accounts_change(AUTH_USER_GRANT, "other", "pg");
    const struct caller filler = accounts_log_in("pg", "pg");
    const struct caller other = accounts_log_in("other", "other");
    set_limit(false);
    for (size_t bytes = LARGE_BYTES; bytes > 0; bytes /= 4) {
        while (put_as_account(filler, "pg/", bytes) == CS_CREATED) {
        }
    }
    assert_int_equal(put_as_account(filler, "pg/", 1), CS_MEMORY_FULL);
    assert_int_equal(put_as_account(other, "pg/", 900), CS_CREATED);
}

/* ---- quotas ---- */

static void add_pay(void)
{
    secure_add("pay", "{'write':['pay/'],'quota_bytes':10000}");
    nodes_run(secure.nodes, 200);
}

static void a_quota_refuses_only_growth_on_every_node(void **)
{
    add_pay();
    assert_int_equal(await(send_put(secure.leader, "pay", "pay/a", 5000)), CS_CREATED);
    assert_int_equal(fill("pay"), CS_QUOTA_EXCEEDED);
    assert_in_range(bytes_of("pay"), 9900, 10000);
    assert_int_equal(await(send_new(secure.follower, "pay", 100)), CS_QUOTA_EXCEEDED);
    assert_int_equal(put_new("web", LARGE_BYTES), CS_CREATED);
    assert_false(replica_lacks_room(replica_at(secure.leader)));
    assert_int_equal(await(send_put(secure.follower, "pay", "pay/a", 5000)), CS_UPDATED);
    assert_int_equal(await(send_put(secure.follower, "pay", "pay/a", 4000)), CS_UPDATED);
    assert_int_equal(put_new("pay", 800), CS_CREATED);
}

static void a_quota_counts_leases(void **)
{
    add_pay();
    uint32_t count = 0;
    while (grant("pay") != CS_QUOTA_EXCEEDED) {
        assert_in_range(++count, 1, 10000 / LEASE_BYTES);
    }
    assert_true(bytes_of("pay") > 10000 - LEASE_BYTES);
    nodes_run(secure.nodes, 2000);
    assert_int_equal(bytes_of("pay"), 0); // they have expired
}

/* Moves 500 bytes from pay/a to a new key, while another write puts pay/a back. */
static enum cs_status race_a_move(uint32_t number)
{
    char json[1024];
    (void)snprintf(json, sizeof json,
                   "{'then':[['delete','pay/a'],['put','pay/b%u','%0500d']]}", number, 0);
    const uint64_t move = secure_send(secure.leader, secure_txn("pay", json));
    assert_int_equal(status_applied(await(send_put(secure.leader, "pay", "pay/a", 600))),
                     CS_APPLIED_YES);
    return await(move);
}

static void a_transaction_gets_no_credit_for_what_it_frees(void **)
{
    add_pay();
    assert_int_equal(await(send_put(secure.leader, "pay", "pay/a", 600)), CS_CREATED);
    assert_int_equal(fill("pay"), CS_QUOTA_EXCEEDED);
    assert_int_equal(race_a_move(1), CS_QUOTA_EXCEEDED);
    assert_true(bytes_of("pay") <= 10000);
}

static void taking_over_a_key_of_another_team_is_growth(void **)
{
    add_pay();
    assert_int_equal(await(send_put(secure.leader, "root", "pay/a", 6000)), CS_CREATED);
    assert_int_equal(await(send_put(secure.leader, "root", "pay/b", 6000)), CS_CREATED);
    const uint64_t first = send_put(secure.leader, "pay", "pay/a", 6000);
    assert_int_equal(await(send_put(secure.leader, "pay", "pay/b", 6000)),
                     CS_QUOTA_EXCEEDED);
    assert_int_equal(await(first), CS_UPDATED);
    struct request touch = secure_request("pay", OP_TOUCH, "pay/b");
    touch.command.op.ttl_ms = 60000;
    assert_int_equal(await(secure_send(secure.leader, touch)), CS_QUOTA_EXCEEDED);
    assert_int_equal(await(send_put(secure.leader, "pay", "pay/b", 1000)), CS_UPDATED);
    assert_true(bytes_of("pay") <= 10000);
}

static void a_new_leader_checks_the_writes_that_it_queued_as_a_follower(void **)
{
    uint64_t tickets[3] = {};
    add_pay();
    assert_int_equal(fill("pay"), CS_QUOTA_EXCEEDED);
    const uint32_t former = secure.leader;
    nodes_kill(secure.nodes, former);
    for (uint32_t seat = 0; seat < 3; seat++) {
        struct request request = secure_request("pay", OP_PUT, "pay/late");
        request.command.op.value = view_of(VALUE, 3000);
        request.timeout_ms = 5000;
        tickets[seat] = seat != former ? secure_send(seat, request) : 0;
    }
    nodes_run(secure.nodes, 3000);
    secure.leader = nodes_run_until_led(secure.nodes);
    assert_int_equal(await(tickets[secure.leader]), CS_QUOTA_EXCEEDED);
    assert_true(bytes_of("pay") <= 10000);
}

static void a_lower_quota_deletes_nothing(void **)
{
    add_pay();
    assert_int_equal(await(send_put(secure.leader, "pay", "pay/a", 5000)), CS_CREATED);
    secure_remove("pay");
    secure_add("pay", "{'write':['pay/'],'quota_bytes':100}");
    assert_true(bytes_of("pay") > 5000);
    assert_int_equal(put_new("pay", 1), CS_QUOTA_EXCEEDED);
    assert_int_equal(await(send_put(secure.leader, "pay", "pay/a", 4000)), CS_UPDATED);
    secure_expect(secure_request("pay", OP_DELETE, "pay/a"), CS_DELETED, "");
}

static enum cs_status with_ttl(uint32_t operation, const char *key)
{
    struct request request = secure_request("pay", operation, key);
    request.command.op.ttl_ms = 60000;
    return await(secure_send(secure.leader, request));
}

static void a_new_ttl_is_growth_and_a_renewal_is_not(void **)
{
    add_pay();
    assert_int_equal(with_ttl(OP_PUT, "pay/lock"), CS_CREATED);
    assert_int_equal(await(send_put(secure.leader, "pay", "pay/a", 0)), CS_CREATED);
    assert_int_equal(await(send_put(secure.leader, "pay", "pay/b", 0)), CS_CREATED);
    const size_t rest = 10000 - bytes_of("pay");
    assert_int_equal(await(send_put(secure.leader, "pay", "pay/b", rest)), CS_UPDATED);
    assert_int_equal(with_ttl(OP_PUT, "pay/lock"), CS_UPDATED);
    assert_int_equal(with_ttl(OP_TOUCH, "pay/lock"), CS_OK);
    assert_int_equal(with_ttl(OP_PUT, "pay/a"), CS_QUOTA_EXCEEDED);
    assert_int_equal(with_ttl(OP_TOUCH, "pay/a"), CS_QUOTA_EXCEEDED);
    assert_int_equal(with_ttl(OP_PUT, "pay/b"), CS_UPDATED); // the value shrinks by more
}

static void pipelined_writes_do_not_pass_a_quota(void **)
{
    add_pay();
    for (uint32_t i = 0; i < 90; i++) {
        (void)send_new(i % 3, "pay", 400);
        if (i % 8 == 0) {
            nodes_run(secure.nodes, 1);
        }
    }
    nodes_run(secure.nodes, 200);
    assert_in_range(bytes_of("pay"), 9500, 10000);
    for (uint32_t seat = 0; seat < 3; seat++) {
        assert_int_equal(replica_shares(replica_at(seat))->pending_bytes, 0);
    }
}

static void undecided_writes_count_after_their_timeout(void **)
{
    add_pay();
    for (uint32_t seat = 0; seat < 3; seat++) {
        secure.nodes->node[seat].is_disk_held = true;
    }
    for (uint32_t i = 0; i < 8; i++) {
        char key[] = {'p', 'a', 'y', '/', (char)('a' + i), '\0'};
        struct request request = secure_request("pay", OP_PUT, key);
        request.command.op.value = view_of(VALUE, 3000);
        request.timeout_ms = 5;
        (void)secure_send(i % 2 == 0 ? secure.leader : secure.follower, request);
        nodes_run(secure.nodes, 10);
    }
    for (uint32_t seat = 0; seat < 3; seat++) {
        secure.nodes->node[seat].is_disk_held = false;
    }
    nodes_run(secure.nodes, 200);
    assert_in_range(bytes_of("pay"), 9000, 10000);
}

static void a_forwarded_frame_gets_each_refusal_by_its_cause(void **)
{
    add_pay();
    add_teams();
    (void)fill("logs");
    const uint64_t of_quota = send_new(secure.follower, "pay", LARGE_BYTES);
    const uint64_t of_store = send_new(secure.follower, "logs", LARGE_BYTES);
    assert_int_equal(await(of_quota), CS_QUOTA_EXCEEDED);
    assert_int_equal(await(of_store), CS_MEMORY_FULL);
}

/* ---- the status ---- */

static void the_status_lists_the_largest_teams_and_those_near_their_quota(void **)
{
    secure_add("tiny", "{'write':['tiny/'],'quota_bytes':200}");
    assert_int_equal(put_new("tiny", 100), CS_CREATED);
    for (uint32_t i = 0; i < 40; i++) {
        char name[8];
        (void)snprintf(name, sizeof name, "t%u", i);
        secure_add(name, "{'write':['t']}");
        assert_int_equal(put_new(name, 1000 + 10 * (size_t)i), CS_CREATED);
    }
    const uint32_t seat = secure.leader;
    assert_true(
        shows(seat, "root", OP_STATUS, "\"shares\":[{\"user\":\"t39\",\"keys\":1,"));
    assert_true(shows(seat, "root", OP_STATUS, "\"t9\""));
    assert_false(shows(seat, "root", OP_STATUS, "\"t8\""));
    assert_true(shows(seat, "root", OP_STATUS, "\"quota_bytes\":200}]"));
    assert_true(shows(seat, "root", OP_METRICS, "\nconsens_user_bytes{user=\"t39\"} "));
    assert_true(shows(seat, "root", OP_METRICS,
                      "\nconsens_user_quota_bytes{user=\"tiny\"} 200\n"));
}

static void cut_the_history(void)
{
    for (uint32_t seat = 0; seat < 3; seat++) {
        kv_keep_history(
            replica_at(seat)->kv,
            (struct history_limits){.bytes_max = 100000, .retention_ms = 60000});
    }
    for (int i = 0; i < 20; i++) {
        assert_false(i < 5 && shows(secure.leader, "root", OP_STATUS, "history_cut_by"));
        (void)await(send_put(secure.leader, "logs", "logs/x", LARGE_BYTES));
        for (int k = 0; k < 4; k++) { // more changes, but small ones
            assert_int_equal(put_new("web", 1), CS_CREATED);
        }
    }
    nodes_run(secure.nodes, 200);
}

static void a_full_history_names_its_heaviest_writer_but_is_no_warning(void **)
{
    secure_add("logs", "{'write':['logs/']}");
    cut_the_history();
    for (uint32_t seat = 0; seat < 3; seat++) {
        assert_true(shows(seat, "root", OP_STATUS, "\"history_cut_by\":\"logs\""));
        assert_true(shows(seat, "root", OP_STATUS, "\"warnings\":[]"));
        assert_true(
            shows(seat, "root", OP_METRICS, "\nconsens_history_cut{user=\"logs\"} 1\n"));
    }
}

static void a_caller_without_a_credential_sees_no_names(void **)
{
    add_teams();
    cut_the_history();
    assert_int_equal(fill("logs"), CS_MEMORY_FULL);
    secure_set_mode(SERVICE_MIXED, false);
    assert_true(shows(secure.leader, nullptr, OP_METRICS, "\nconsens_history_cut 1\n"));
    assert_true(shows(secure.leader, nullptr, OP_STATUS, "nearly full"));
    assert_false(shows(secure.leader, nullptr, OP_STATUS, "logs"));
    assert_false(shows(secure.leader, nullptr, OP_METRICS, "\"logs\""));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SECURE_TEST(a_filler_leaves_the_others_a_step_and_raises_no_alarm),
        SECURE_TEST(a_leader_keeps_the_reserve_before_it_has_caught_up),
        SECURE_TEST(a_disk_has_a_reserve_too),
        SECURE_TEST(root_without_tokens_keeps_the_whole_store),
        SECURE_TEST(root_can_be_the_filler),
        SECURE_TEST(a_small_filler_does_not_stop_the_largest_team),
        SECURE_TEST(a_new_leader_gives_no_new_allowance),
        SECURE_TEST(a_node_that_starts_in_the_reserve_gives_no_new_allowance),
        SECURE_TEST(overwrites_in_flight_keep_nobody_out),
        SECURE_TEST(deleting_ends_the_reserve),
        SECURE_TEST(leases_cannot_take_the_reserve),
        SECURE_TEST(a_readers_leases_leave_the_only_writer_a_step),
        ACCOUNTS_TEST(accounts_share_the_store_like_tokens),
        SECURE_TEST(a_quota_refuses_only_growth_on_every_node),
        SECURE_TEST(a_quota_counts_leases),
        SECURE_TEST(a_transaction_gets_no_credit_for_what_it_frees),
        SECURE_TEST(taking_over_a_key_of_another_team_is_growth),
        SECURE_TEST(a_new_leader_checks_the_writes_that_it_queued_as_a_follower),
        SECURE_TEST(a_lower_quota_deletes_nothing),
        SECURE_TEST(a_new_ttl_is_growth_and_a_renewal_is_not),
        SECURE_TEST(pipelined_writes_do_not_pass_a_quota),
        SECURE_TEST(undecided_writes_count_after_their_timeout),
        SECURE_TEST(a_forwarded_frame_gets_each_refusal_by_its_cause),
        SECURE_TEST(the_status_lists_the_largest_teams_and_those_near_their_quota),
        SECURE_TEST(a_full_history_names_its_heaviest_writer_but_is_no_warning),
        SECURE_TEST(a_caller_without_a_credential_sees_no_names),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
