/* Wherever a request waits, each ending gives it one response and returns all that it held. */
#include "base/limits/memory.h"
#include "engine/replica/internal.h"
#include "engine/service/state.h"
#include "protocol/wire/password.h"
#include "unit/support/accounts_rig.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum {
    TIMEOUT_MS = 50, // shorter than a job of bcrypt
    SETTLE_MS = 10,  // for a few round trips
    AFTER_MS = 300,
};

enum event { CANCEL, DEADLINE, REMOVAL, CRASH, EVENTS };

static struct service *service(void)
{
    return secure.nodes->node[secure.follower].service;
}

/* ---- a request for each place ---- */

static struct request lock(void)
{
    struct request request = accounts_request(accounts_root, OP_PUT, "pg/lock");
    request.command.condition = COMMAND_IF_ABSENT;
    request.wait_ms = TIMEOUT_MS;
    return request;
}

static struct request before_the_url(void)
{
    struct request request = lock();
    service()->settings.etcd_url = "http://new:1";
    request.is_etcd = true;
    secure_cut_follower(true);
    return request;
}

static struct request with_password(void)
{
    struct request request = lock();
    request.caller =
        (struct caller){.kind = CREDENTIAL_PASSWORD, .credential = view_of("pg\0pg", 5)};
    return request;
}

static struct request with_new_token(void)
{
    struct request request = lock();
    secure_set_mode(SERVICE_SECURE, true);
    secure_cut_follower(true);
    secure_add("new", "{'write':['pg/']}");
    request.caller = secure_caller("new", CREDENTIAL_HASH);
    return request;
}

static struct request with_new_login(void)
{
    struct request request = lock();
    secure_cut_follower(true);
    accounts_set_password("pg", "new");
    request.caller = accounts_log_in("pg", "new");
    return request;
}

static struct request with_new_right(void)
{
    struct request request = lock();
    request.caller = accounts_log_in("pg", "pg");
    request.command.op.key = view_of_text("other/lock");
    secure_cut_follower(true);
    accounts_permit(AUTH_ROLE_GRANT, "pg", "other/", "other0");
    return request;
}

static struct request held_write(void)
{
    accounts_expect(lock(), CS_CREATED, "");
    return lock();
}

static struct request held_read(void)
{
    struct request request = accounts_request(accounts_root, OP_GET, "none");
    request.wait_ms = TIMEOUT_MS;
    return request;
}

static struct request in_flight(void)
{
    secure_cut_follower(true);
    return lock();
}

static struct request login_in_check(void)
{
    return accounts_login_request("pg", "pg");
}

static struct request login_at_barrier(void)
{
    secure_cut_follower(true);
    return login_in_check();
}

static struct request new_password(void)
{
    const struct auth_change change = {AUTH_USER_PASSWORD, .user = view_of_text("pg"),
                                       .secret_kind = SECRET_PASSWORD,
                                       .secret = view_of_text("new")};
    return accounts_change_request(accounts_root, change);
}

static struct request pending_watch(void)
{
    struct request request = accounts_request(accounts_root, OP_WATCH, "pg/");
    request.watching.since = 1000;
    secure_cut_follower(true);
    return request;
}

static bool is_no_note(void *context, const struct nodes_frame *frame)
{
    (void)context;
    return frame->kind != WIRE_RENEWED;
}

static struct request top(void)
{
    secure.nodes->filter = is_no_note;
    return accounts_request(accounts_root, OP_CALLERS, "");
}

static const struct row {
    struct request (*prepare)(void);
    enum wait_place place;
    enum cs_status statuses[CRASH]; // by event; a crash has no response
} ROWS[] = {
    {before_the_url, WAIT_POSTPONED, {CS_TIMED_OUT, CS_STARTING, CS_STOPPING}},
    {with_password, WAIT_POSTPONED, {CS_TIMED_OUT, CS_TIMED_OUT, CS_TIMED_OUT}},
    {with_new_token, WAIT_POSTPONED, {CS_TIMED_OUT, CS_TIMED_OUT, CS_TIMED_OUT}},
    {with_new_login, WAIT_POSTPONED, {CS_TIMED_OUT, CS_TIMED_OUT, CS_TIMED_OUT}},
    {with_new_right, WAIT_POSTPONED, {CS_TIMED_OUT, CS_TIMED_OUT, CS_TIMED_OUT}},
    {held_write, WAIT_WAITER, {CS_PRECONDITION, CS_PRECONDITION, CS_STOPPING}},
    {held_read, WAIT_WAITER, {CS_NOT_FOUND, CS_NOT_FOUND, CS_STOPPING}},
    {in_flight, WAIT_WAITER, {CS_UNKNOWN, CS_UNKNOWN, CS_UNKNOWN}},
    {login_at_barrier, WAIT_LOGIN, {CS_TIMED_OUT, CS_TIMED_OUT, CS_STOPPING}},
    {login_in_check, WAIT_LOGIN, {CS_TIMED_OUT, CS_TIMED_OUT, CS_STOPPING}},
    {new_password, WAIT_LOGIN, {CS_TIMED_OUT, CS_TIMED_OUT, CS_STOPPING}},
    {pending_watch, WAIT_WATCHER, {CS_OK, CS_TIMED_OUT, CS_STOPPING}},
    {top, WAIT_TOP_QUERY, {CS_OK, CS_OK, CS_OK}},
};

/* ---- the endings ---- */

static uint64_t begin(const struct row *row, uint64_t timeout_ms)
{
    (void)accounts_setup(nullptr);
    struct request request = row->prepare();
    request.timeout_ms = timeout_ms;
    const struct request_name name = {77, secure_send(secure.follower, request)};
    accounts_run(SETTLE_MS);
    const struct wait_entry *entry = wait_index_find(&service()->responder.index, name);
    assert_true(entry != nullptr && entry->place == row->place);
    return name.ticket;
}

static void cancel(uint64_t ticket)
{
    const struct request request = {.ticket = ticket, .command.op.number = OP_CANCEL};
    nodes_request(secure.nodes, secure.follower, &request);
}

static void expect_no_share(void)
{
    for (uint32_t kind = 0; kind < RESOURCES; kind++) {
        assert_int_equal(share_held_by(kind, &(struct caller_key){}).total, 0);
    }
    assert_int_equal(memory_used(MEMORY_WATCHES), 0);
}

static void expect_ended(const struct row *row, uint64_t ticket, enum cs_status status)
{
    const struct responder *responder = &service()->responder;
    const struct nodes_answer *answer = nodes_answer_to(secure.nodes, ticket);
    if (answer == nullptr || answer->reply.result.status != status) {
        fail_msg("row %d: expected %s, got %s", (int)(row - ROWS), status_word(status),
                 answer != nullptr ? status_word(answer->reply.result.status)
                                   : "nothing");
    }
    assert_int_equal(responder->index.names.count, 0);
    assert_null(wait_index_next(&responder->index, nullptr));
    assert_int_equal(service()->postponed.counted_bytes, 0);
    assert_int_equal(service()->logins.count, 0);
    assert_false(long_polls_has_held(&service()->polls));
    for (uint32_t i = USAGE_OTHERS; i < responder->usage.end; i++) {
        assert_int_equal(responder->usage.rows[i].waiting, 0);
    }
    expect_no_share();
}

static void end(const struct row *row, enum event event)
{
    uint64_t ticket = begin(row, TIMEOUT_MS);
    if (event == CRASH) {
        nodes_kill(secure.nodes, secure.follower);
        assert_null(nodes_answer_to(secure.nodes, ticket));
        return;
    }
    if (event == CANCEL) {
        cancel(ticket);
    }
    if (event == REMOVAL) {
        service()->replica->halt = PAXOS_HALT_REMOVED;
        service_flush(service(), secure.nodes->now_ms);
    } else if (event == DEADLINE || row->prepare == in_flight) {
        assert_null(nodes_answer_to(secure.nodes, ticket));
        accounts_run(TIMEOUT_MS);
    }
    expect_ended(row, ticket, row->statuses[event]);
    cancel(ticket); // from here on, the rig fails at a second response
    secure_cut_follower(false);
    accounts_run(event == REMOVAL ? 0 : AFTER_MS);
}

static void each_place_responds_once_and_keeps_nothing_at_each_ending(void **state)
{
    for (size_t i = 0; i < sizeof ROWS / sizeof *ROWS * EVENTS; i++) {
        end(&ROWS[i / EVENTS], (enum event)(i % EVENTS));
        (void)accounts_teardown(state);
        expect_no_share();
        assert_int_equal(memory_used(MEMORY_TRANSFERS), 0);
    }
}

static void a_login_beyond_the_limit_of_http_counts_as_one_refusal(void **state)
{
    (void)state;
    struct request request = accounts_request(with_password().caller, OP_WHOAMI, "");
    request.timeout_ms = PASSWORD_NO_WAIT_MS;
    uint32_t *count = &service()->postponed.lists[POSTPONED_FOR_PASSWORD].count;
    for (uint32_t is_full = 0; is_full < 2; is_full++) {
        *count = is_full * POSTPONED_PASSWORDS_MAX;
        (void)accounts_await(secure_send(secure.follower, request), CS_TIMED_OUT, "");
        assert_int_equal(limit_refusals_of(RESOURCE_HTTP_LOGINS), 1);
        assert_int_equal(limit_refusals_of(RESOURCE_PASSWORD_REQUESTS), is_full);
    }
    *count = 0;
}

static bool has_left(void *context, uint64_t client)
{
    (void)context;
    (void)client;
    return true;
}

static bool is_closed(int descriptor)
{
    (void)descriptor;
    return true;
}

static void a_lost_client_gets_no_lock_even_without_a_cancel(void **state)
{
    for (size_t i = 0; ROWS[i / 2].prepare != held_read; i++) {
        const struct row *row = &ROWS[i / 2];
        uint64_t ticket = begin(row, CLIENT_TIMEOUT_DEFAULT_MS);
        service()->responder.callbacks.has_left = i % 2 == 0 ? has_left : nullptr;
        service()->responder.callbacks.has_hung_up = i % 2 == 0 ? nullptr : is_closed;
        if (row->prepare == held_write) {
            accounts_expect(accounts_request(accounts_root, OP_DELETE, "pg/lock"),
                            CS_DELETED, "");
        }
        secure_cut_follower(false);
        accounts_run(SERVICE_UNDECIDED_MS - 2 * SETTLE_MS);
        expect_ended(row, ticket, CS_TIMED_OUT);
        accounts_expect(lock(), CS_CREATED, "");
        (void)accounts_teardown(state);
    }
}

static void a_cancel_finds_a_change_whose_password_has_been_hashed(void **state)
{
    (void)state;
    struct request request = accounts_request(accounts_root, OP_GET, "none");
    request.is_etcd = true;
    (void)accounts_await(secure_send(secure.follower, request), CS_NOT_FOUND, "");
    secure_cut_follower(true);
    accounts_run(5000);
    request = new_password();
    request.is_etcd = true;
    uint64_t ticket = secure_send(secure.follower, request);
    accounts_run(ACCOUNTS_JOB_MS + SETTLE_MS);
    cancel(ticket);
    (void)accounts_await(ticket, CS_TIMED_OUT, REQUEST_CLIENT_GONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_place_responds_once_and_keeps_nothing_at_each_ending),
        ACCOUNTS_TEST(a_login_beyond_the_limit_of_http_counts_as_one_refusal),
        cmocka_unit_test(a_lost_client_gets_no_lock_even_without_a_cancel),
        ACCOUNTS_TEST(a_cancel_finds_a_change_whose_password_has_been_hashed),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
