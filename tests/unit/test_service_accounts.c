/* Changes of accounts reach lagging nodes, pending requests and watches, and nothing else (U9). */
#include "unit/support/accounts_rig.h"

#include "engine/kv/state.h"
#include "engine/replica/internal.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct caller NOBODY = {};

static struct caller certificate(const char *name)
{
    return secure_caller(name, CREDENTIAL_NAME);
}

static void assert_pending(uint64_t ticket)
{
    accounts_run(50);
    assert_null(nodes_answer_to(secure.nodes, ticket));
}

/* The follower has missed all changes since it was cut off. */
static void expect_at_follower(struct request request, enum cs_status status)
{
    uint64_t ticket = secure_send(secure.follower, request);
    secure_cut_follower(false);
    (void)accounts_await(ticket, status, "");
    accounts_run(200);
    secure_cut_follower(true);
}

static void a_stranger_gets_only_the_public_operations(void **state)
{
    (void)state;
    for (uint32_t number = 0; number < OP_NUMBERS; number++) {
        if (op_exists(number) && op_row_of(number)->right != NEEDS_NOTHING) {
            struct request request =
                number == OP_TXN ? secure_txn(nullptr, "{'then':[['put','k','v']]}")
                                 : secure_request(nullptr, number,
                                                  op_takes(number, TAKES_KEY) ? "k" : "");
            secure_assert_bare(secure_expect(request, CS_UNAUTHORIZED, "password"));
        }
    }
    accounts_expect(accounts_request(NOBODY, OP_READY, ""), CS_OK, "");
    // Without a secret, a token of an earlier time is no credential.
    accounts_expect(secure_request("web", OP_GET, "pub/k"), CS_UNAUTHORIZED, "");
    accounts_expect(secure_request("root", OP_GET, "pub/k"), CS_UNAUTHORIZED, "");
    accounts_expect(accounts_request(certificate("web"), OP_GET, "pub/k"),
                    CS_UNAUTHORIZED, "CN");
}

static void a_lagging_node_refuses_what_was_revoked(void **state)
{
    (void)state;
    const struct caller pg = accounts_log_in("pg", "pg");
    static const uint32_t OPERATIONS[] = {OP_PUT, OP_GET, OP_LIST};
    for (size_t i = 0; i < sizeof OPERATIONS / sizeof *OPERATIONS; i++) {
        secure_cut_follower(true);
        accounts_change(AUTH_USER_REVOKE, "pg", "pg");
        expect_at_follower(accounts_request(pg, OPERATIONS[i], "pg/k"), CS_FORBIDDEN);
        accounts_change(AUTH_USER_GRANT, "pg", "pg");
        expect_at_follower(accounts_request(pg, OP_GET, "pg/k"), CS_NOT_FOUND);
    }
    accounts_set_password("pg", "new");
    expect_at_follower(accounts_request(pg, OP_PUT, "pg/k"), CS_UNAUTHORIZED);
    accounts_expect(accounts_request(accounts_root, OP_GET, "pg/k"), CS_NOT_FOUND, "");
}

static void a_demoted_admin_cannot_give_orders_through_a_lagging_node(void **state)
{
    (void)state;
    accounts_change(AUTH_USER_GRANT, "pg", "root");
    accounts_run(200);
    secure_cut_follower(true);
    accounts_change(AUTH_USER_REVOKE, "pg", "root");
    expect_at_follower(accounts_request(certificate("pg"), OP_MEMBER_DEMOTE, "n3"),
                       CS_FORBIDDEN);
}

static void a_lagging_node_serves_new_users_and_new_logins(void **state)
{
    (void)state;
    secure_cut_follower(true);
    accounts_change(AUTH_USER_ADD, "tool", nullptr);
    accounts_change(AUTH_USER_GRANT, "tool", "pg");
    expect_at_follower(accounts_request(accounts_log_in("tool", "tool"), OP_PUT, "pg/a"),
                       CS_CREATED);
    accounts_set_password("tool", "new");
    expect_at_follower(accounts_login_request("tool", "new"), CS_OK);
    accounts_set_password("tool", "newer");
    expect_at_follower(accounts_login_request("tool", "new"), CS_CHANGE_REFUSED);
}

static void a_lagging_node_follows_enable_and_disable(void **state)
{
    (void)state;
    secure_cut_follower(true);
    accounts_change(AUTH_DISABLE, nullptr, nullptr);
    expect_at_follower(accounts_request(NOBODY, OP_PUT, "a"), CS_CREATED);
    expect_at_follower(accounts_request(accounts_root, OP_GET, "a"), CS_OK);
    accounts_change(AUTH_ENABLE, nullptr, nullptr);
    expect_at_follower(accounts_request(NOBODY, OP_PUT, "b"), CS_UNAUTHORIZED);
    accounts_expect(accounts_request(accounts_root, OP_GET, "a"), CS_UNAUTHORIZED,
                    "again");
    accounts_root = accounts_log_in("root", "root");
    accounts_change(AUTH_DISABLE, nullptr, nullptr);
    expect_at_follower(accounts_request(NOBODY, OP_GET, "b"), CS_NOT_FOUND);
    accounts_change(AUTH_ENABLE, nullptr, nullptr);
    accounts_root = accounts_log_in("root", "root");
    expect_at_follower(accounts_request(accounts_root, OP_PUT, "b"), CS_CREATED);
}

static void an_unrelated_change_fails_no_request(void **state)
{
    (void)state;
    const struct caller pg = accounts_log_in("pg", "pg");
    struct request poll = accounts_request(pg, OP_GET, "pg/late");
    poll.wait_ms = 4000;
    uint64_t polled = secure_send(secure.leader, poll);
    uint64_t watch = secure_send(secure.leader, accounts_request(pg, OP_WATCH, "pg/"));
    secure_cut_follower(true);
    accounts_change(AUTH_USER_ADD, "tool", nullptr);
    accounts_permit(AUTH_ROLE_GRANT, "pg", "flag", "");
    expect_at_follower(accounts_request(pg, OP_PUT, "pg/late"), CS_CREATED);
    (void)accounts_await(polled, CS_OK, "");
    assert_pending(watch);
    assert_int_equal(secure.change_count, 1);
}

static void a_lost_right_ends_the_requests_that_need_it(void **state)
{
    (void)state;
    accounts_permit(AUTH_ROLE_GRANT, "pg", "flag", "");
    const struct caller pg = accounts_log_in("pg", "pg");
    accounts_expect(accounts_request(pg, OP_PUT, "pg/lock"), CS_CREATED, "");
    struct request poll = accounts_request(pg, OP_GET, "pg/late");
    struct request lock = accounts_request(pg, OP_PUT, "pg/lock");
    struct request flag = accounts_request(pg, OP_WATCH, "flag");
    poll.wait_ms = lock.wait_ms = 60000;
    lock.command.condition = COMMAND_IF_ABSENT;
    accounts_expect(flag, CS_FORBIDDEN, "prefix");
    flag.watching.is_exact = true;
    const uint64_t ended[] = {
        secure_send(secure.leader, poll), secure_send(secure.leader, lock),
        secure_send(secure.leader, accounts_request(pg, OP_WATCH, "pg/"))};
    uint64_t kept = secure_send(secure.leader, flag);
    assert_pending(ended[0]);
    accounts_permit(AUTH_ROLE_REVOKE, "pg", "pg/", "pg0");
    for (size_t i = 0; i < sizeof ended / sizeof *ended; i++) {
        (void)accounts_await(ended[i], CS_FORBIDDEN, "lost the right");
    }
    assert_pending(kept);
    accounts_set_password("pg", "new");
    (void)accounts_await(kept, CS_UNAUTHORIZED, "");
}

static void enable_ends_the_watches_of_strangers_only(void **state)
{
    (void)state;
    accounts_change(AUTH_DISABLE, nullptr, nullptr);
    uint64_t ended =
        secure_send(secure.leader, accounts_request(NOBODY, OP_WATCH, "pg/"));
    uint64_t wide =
        secure_send(secure.leader, accounts_request(certificate("pg"), OP_WATCH, ""));
    uint64_t kept =
        secure_send(secure.leader, accounts_request(certificate("pg"), OP_WATCH, "pg/"));
    assert_pending(wide);
    accounts_change(AUTH_ENABLE, nullptr, nullptr);
    (void)accounts_await(ended, CS_UNAUTHORIZED, "");
    (void)accounts_await(wide, CS_FORBIDDEN, "");
    assert_pending(kept);
}

static void a_new_login_key_ends_the_watches_of_the_old_one(void **state)
{
    (void)state;
    uint64_t ended = secure_send(
        secure.follower, accounts_request(accounts_log_in("pg", "pg"), OP_WATCH, "pg/"));
    uint64_t kept = secure_send(secure.follower,
                                accounts_request(certificate("pg"), OP_WATCH, "pg/"));
    assert_pending(ended);
    accounts_change(AUTH_DISABLE, nullptr, nullptr);
    assert_pending(ended);
    accounts_change(AUTH_ENABLE, nullptr, nullptr);
    assert_true(accounts_await(ended, CS_UNAUTHORIZED, "revoked")->reply.is_retryable);
    assert_pending(kept);
}

static struct request etcd_login(const char *name, const char *password)
{
    struct request request = accounts_login_request(name, password);
    request.is_etcd = true;
    return request;
}

static void a_login_from_before_enable_stays_valid_until_the_next_one(void **state)
{
    (void)state;
    const struct caller old = accounts_log_in("pg", "pg");
    accounts_change(AUTH_DISABLE, nullptr, nullptr);
    accounts_expect(etcd_login("pg", "wrong"), CS_CHANGE_REFUSED, "not enabled");
    accounts_expect(etcd_login("who", "who"), CS_CHANGE_REFUSED, "not enabled");
    uint8_t token[LOGIN_BYTES];
    const struct nodes_answer *answer = accounts_await(
        secure_send(secure.follower, etcd_login("pg", "pg")), CS_OK, LOGIN_PREFIX);
    assert_true(login_parse(answer->reply.result.value, token));
    const struct caller early = {.kind = CREDENTIAL_LOGIN,
                                 .credential = view_of(token, sizeof token)};
    uint64_t wide = secure_send(secure.follower, accounts_request(early, OP_WATCH, ""));
    uint64_t kept =
        secure_send(secure.follower, accounts_request(early, OP_WATCH, "pg/"));
    assert_pending(wide);

    secure_cut_follower(true);
    accounts_change(AUTH_ENABLE, nullptr, nullptr);
    expect_at_follower(accounts_request(early, OP_PUT, "pg/k"), CS_CREATED);
    secure_cut_follower(false);
    (void)accounts_await(wide, CS_FORBIDDEN, "");
    assert_pending(kept);
    accounts_expect(accounts_request(old, OP_GET, "pg/k"), CS_UNAUTHORIZED, "");

    accounts_root = accounts_log_in("root", "root");
    accounts_change(AUTH_DISABLE, nullptr, nullptr);
    accounts_change(AUTH_ENABLE, nullptr, nullptr);
    accounts_expect(accounts_request(early, OP_GET, "pg/k"), CS_UNAUTHORIZED, "");
}

static uint64_t watch_as(struct caller caller)
{
    uint64_t id = secure_send(secure.follower, accounts_request(caller, OP_WATCH, "pg/"));
    assert_pending(id);
    return id;
}

static void a_dropped_secret_ends_the_watches_of_its_logins_only(void **state)
{
    (void)state;
    secure_set_roots("old", nullptr);
    uint64_t of_old = watch_as(accounts_log_in("pg", "pg"));
    uint64_t of_certificate = watch_as(certificate("pg"));
    secure_set_roots("new", "old");
    uint64_t of_new = watch_as(accounts_log_in("pg", "pg"));
    assert_pending(of_old);
    secure_set_roots("new", nullptr);
    assert_true(accounts_await(of_old, CS_UNAUTHORIZED, "revoked")->reply.is_retryable);
    assert_pending(of_new);
    assert_pending(of_certificate);
}

static void an_account_may_ask_only_about_itself(void **state)
{
    (void)state;
    static const struct {
        const char *name;
        enum auth_query query;
        enum cs_status status;
    } CASES[] = {
        {"pg", AUTH_GET_USER, CS_OK},          {"pg", AUTH_GET_ROLE, CS_OK},
        {"root", AUTH_GET_USER, CS_FORBIDDEN}, {"none", AUTH_GET_ROLE, CS_FORBIDDEN},
        {"pg", AUTH_LIST_USERS, CS_FORBIDDEN}, {"pg", AUTH_GET_STATUS, CS_FORBIDDEN}};
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        struct request request =
            accounts_request(certificate("pg"), OP_AUTH_READ, CASES[i].name);
        request.command.op.amount = CASES[i].query;
        accounts_expect(request, CASES[i].status, "");
    }
}

static void tokens_work_beside_accounts_on_a_cluster_with_a_secret(void **state)
{
    (void)state;
    const struct auth_change disable = {.action = AUTH_DISABLE};
    secure_set_mode(SERVICE_MIXED, false);
    accounts_expect(secure_request("root", OP_PUT, "k"), CS_CREATED, "");
    accounts_expect(secure_request("web", OP_PUT, "web/k"), CS_CREATED, "");
    accounts_expect(accounts_request(certificate("root"), OP_PUT, "k"), CS_UPDATED, "");
    accounts_expect(accounts_request(NOBODY, OP_PUT, "k"), CS_UNAUTHORIZED, "");
    accounts_expect(accounts_change_request(accounts_root, disable), CS_CHANGE_REFUSED,
                    "secret");
    accounts_expect(secure_token_add("root", "pg", "{}"), CS_PRECONDITION,
                    "etcdctl user");
    accounts_expect(accounts_change_request(
                        accounts_root,
                        (struct auth_change){AUTH_USER_ADD, .user = view_of_text("web")}),
                    CS_CHANGE_REFUSED, "token rm");
}

static void a_mixed_node_lets_no_stranger_make_an_admin(void **state)
{
    (void)state;
    accounts_change(AUTH_DISABLE, nullptr, nullptr);
    secure_set_mode(SERVICE_MIXED, false);
    const struct auth_change enable = {.action = AUTH_ENABLE};
    accounts_expect(accounts_change_request(NOBODY, enable), CS_UNAUTHORIZED, "");
    accounts_expect(accounts_change_request(accounts_root, enable), CS_UNAUTHORIZED, "");
    secure_set_mode(SERVICE_SECURE, false);
    accounts_expect(accounts_request(accounts_root, OP_GET, "k"), CS_UNAUTHORIZED, "");
    accounts_expect(accounts_request(certificate("root"), OP_GET, "k"), CS_UNAUTHORIZED,
                    "");
}

static void the_audit_log_names_changes_but_no_password(void **state)
{
    (void)state;
    accounts_set_password("pg", "hunter3");
    accounts_expect(accounts_login_request("pg", "hunter4"), CS_CHANGE_REFUSED, "");
    accounts_expect(accounts_login_request("hunter3", ""), CS_CHANGE_REFUSED, "");
    const char *lines = (const char *)secure.audit.data;
    assert_non_null(
        strstr(lines, "user=root address=- operation=user_passwd name=\"pg\" result=ok"));
    assert_non_null(strstr(lines, "role=\"pg\" key=\"pg/\" end=\"pg0\" right=readwrite"));
    assert_non_null(strstr(lines, "operation=login key=\"pg\" result=unauthorized"));
    assert_null(strstr(lines, "hunter"));
    assert_null(strstr(lines, "$2a"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ACCOUNTS_TEST(a_stranger_gets_only_the_public_operations),
        ACCOUNTS_TEST(a_lagging_node_refuses_what_was_revoked),
        ACCOUNTS_TEST(a_demoted_admin_cannot_give_orders_through_a_lagging_node),
        ACCOUNTS_TEST(a_lagging_node_serves_new_users_and_new_logins),
        ACCOUNTS_TEST(a_lagging_node_follows_enable_and_disable),
        ACCOUNTS_TEST(an_unrelated_change_fails_no_request),
        ACCOUNTS_TEST(a_lost_right_ends_the_requests_that_need_it),
        ACCOUNTS_TEST(enable_ends_the_watches_of_strangers_only),
        ACCOUNTS_TEST(a_new_login_key_ends_the_watches_of_the_old_one),
        ACCOUNTS_TEST(a_login_from_before_enable_stays_valid_until_the_next_one),
        ACCOUNTS_TEST(a_dropped_secret_ends_the_watches_of_its_logins_only),
        ACCOUNTS_TEST(an_account_may_ask_only_about_itself),
        ACCOUNTS_TEST(tokens_work_beside_accounts_on_a_cluster_with_a_secret),
        ACCOUNTS_TEST(a_mixed_node_lets_no_stranger_make_an_admin),
        ACCOUNTS_TEST(the_audit_log_names_changes_but_no_password),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
