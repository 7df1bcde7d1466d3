/* Login tokens (U10), and the bounded and fair checks of passwords (U11). */
#include "engine/kv/state.h"
#include "engine/replica/internal.h"
#include "engine/service/pending/login_queue.h"
#include "engine/service/state.h"
#include "unit/support/accounts_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { FLOOD_CLIENT = 78 };

static uint32_t flood_counts[CS_STATUS_COUNT];
static void (*respond_to_test)(void *context, uint64_t client, struct response *response);

static struct service *service_at(uint32_t seat)
{
    return secure.nodes->node[seat].service;
}

static void get_at(uint32_t seat, struct caller caller, enum cs_status status)
{
    (void)accounts_await(secure_send(seat, accounts_request(caller, OP_GET, "pg/k")),
                         status, "");
}

/* ---- tokens ---- */

static void every_byte_of_a_token_counts(void **state)
{
    (void)state;
    struct caller pg = accounts_log_in("pg", "pg");
    uint8_t token[LOGIN_BYTES];
    get_at(secure.follower, pg, CS_NOT_FOUND);
    for (size_t i = 0; i < LOGIN_BYTES; i++) {
        memcpy(token, pg.credential.data, LOGIN_BYTES);
        token[i] ^= 1;
        get_at(
            secure.follower,
            (struct caller){CREDENTIAL_LOGIN, .credential = view_of(token, sizeof token)},
            CS_UNAUTHORIZED);
    }
    pg.credential.bytes = 0;
    get_at(secure.follower, pg, CS_UNAUTHORIZED);
}

static void a_token_ends_with_its_password_its_user_or_its_secret(void **state)
{
    (void)state;
    struct caller pg = accounts_log_in("pg", "pg");
    accounts_set_password("pg", "pg");
    get_at(secure.leader, pg, CS_UNAUTHORIZED);
    accounts_change(AUTH_USER_ADD, "tool", nullptr);
    const struct caller tool = accounts_log_in("tool", "tool");
    accounts_change(AUTH_USER_DELETE, "tool", nullptr);
    accounts_change(AUTH_USER_ADD, "tool", nullptr);
    get_at(secure.leader, tool, CS_UNAUTHORIZED);
    pg = accounts_log_in("pg", "pg");
    secure_set_roots("root2", "root");
    get_at(secure.leader, pg, CS_NOT_FOUND);
    secure_set_roots("root2", nullptr);
    get_at(secure.leader, pg, CS_UNAUTHORIZED);
}

static void a_token_lasts_as_long_as_it_is_used(void **state)
{
    (void)state;
    for (uint32_t seat = 0; seat < secure.nodes->count; seat++) {
        service_at(seat)->callers.logins.valid_ms = 1000;
        service_at(seat)->callers.logins.idle_ms = 1000;
    }
    struct caller pg = accounts_log_in("pg", "pg");
    for (int i = 0; i < 5; i++) {
        accounts_run(900);
        get_at(secure.leader, pg, CS_NOT_FOUND);
    }
    get_at(secure.follower, pg, CS_UNAUTHORIZED);
    accounts_run(2100);
    get_at(secure.leader, pg, CS_UNAUTHORIZED);
    pg.kind = CREDENTIAL_KEPT_LOGIN;
    get_at(secure.leader, pg, CS_NOT_FOUND);
    pg.kind = CREDENTIAL_LOGIN;
    get_at(secure.leader, pg, CS_UNAUTHORIZED);
}

static uint64_t wall_us_a_day_ahead(void)
{
    return (secure.nodes->now_ms + UINT64_C(24) * 3600 * 1000) * 1000;
}

static void a_wrong_clock_neither_ends_nor_prolongs_a_login(void **)
{
    const struct caller earlier = accounts_log_in("pg", "pg");
    nodes_run(secure.nodes, 500);
    struct service *service = secure.nodes->node[secure.leader].service;
    service->responder.callbacks.wall_us = wall_us_a_day_ahead;
    get_at(secure.leader, earlier, CS_NOT_FOUND);
    uint8_t token[LOGIN_BYTES];
    login_tokens_sign(&service->callers.logins, login_claim_of(earlier.credential),
                      token);
    assert_true(load_u64(token + LOGIN_CLAIM_BYTES - 8) <=
                secure.nodes->now_ms + LOGIN_VALID_MS + 1000);
}

static void the_first_login_after_a_restore_draws_a_new_key(void **state)
{
    (void)state;
    const struct caller old = accounts_log_in("pg", "pg");
    for (uint32_t seat = 0; seat < secure.nodes->count; seat++) {
        accounts_forget_key(&secure.nodes->node[seat].replica->kv->accounts);
    }
    get_at(secure.follower, old, CS_UNAUTHORIZED);
    get_at(secure.follower, accounts_log_in("pg", "pg"), CS_NOT_FOUND);
    get_at(secure.follower, old, CS_UNAUTHORIZED);
}

/* ---- passwords ---- */

static void an_unknown_user_costs_the_same_check(void **state)
{
    (void)state;
    accounts_expect(accounts_login_request("pg", "wrong"), CS_CHANGE_REFUSED,
                    "invalid user ID");
    accounts_expect(accounts_login_request("none", "wrong"), CS_CHANGE_REFUSED,
                    "invalid user ID");
    assert_int_equal(fake_bcrypt_job_count, 2);
    struct request cut = accounts_login_request("pg", "");
    cut.command.op.value = view_of("pg\0more", 7);
    accounts_expect(cut, CS_CHANGE_REFUSED, "invalid user ID");
}

static void a_hash_with_an_absurd_cost_is_refused(void **state)
{
    (void)state;
    const struct auth_change change = {
        AUTH_USER_PASSWORD, .user = view_of_text("pg"),
        .secret =
            view_of_text("$2a$31$01234567890123456789012345678901234567890123456789012")};
    accounts_expect(accounts_change_request(accounts_root, change), CS_CHANGE_REFUSED,
                    "cost");
}

static void count_flood(void *context, uint64_t client, struct response *response)
{
    if (client == FLOOD_CLIENT) {
        flood_counts[response->result.status]++;
    } else {
        respond_to_test(context, client, response);
    }
}

static void begin_flood(void)
{
    struct service_callbacks *callbacks = &service_at(secure.leader)->responder.callbacks;
    memset(flood_counts, 0, sizeof flood_counts);
    respond_to_test = callbacks->respond;
    callbacks->respond = count_flood;
}

/* All of them come from the victim's address. NULL: each has another password. */
static void flood(uint32_t count, const char *password, uint32_t source_count)
{
    for (uint32_t i = 0; i < count; i++) {
        char text[32];
        (void)snprintf(text, sizeof text, "%llu",
                       (unsigned long long)++secure.nodes->last_ticket);
        struct request request =
            accounts_login_request("pg", password != nullptr ? password : text);
        request.ticket = secure.nodes->last_ticket;
        request.caller.source = 1 + i % source_count;
        service_on_request(service_at(secure.leader), FLOOD_CLIENT, &request,
                           secure.nodes->now_ms);
    }
}

static void equal_logins_share_one_check(void **state)
{
    (void)state;
    service_at(secure.leader)->settings.password_jobs = 4;
    begin_flood();
    flood(2000, "pg", 2000);
    accounts_run(3 * (uint64_t)ACCOUNTS_JOB_MS);
    flood(2000, "pg", 2000);
    accounts_run(ACCOUNTS_JOB_MS);
    assert_int_equal(flood_counts[CS_OK], 4000);
    assert_int_equal(fake_bcrypt_job_count, 1);
}

static void a_flood_is_bounded_and_lets_a_right_login_through(void **state)
{
    (void)state;
    begin_flood();
    flood(LOGINS_MAX + 100, nullptr, 8);
    assert_int_equal(flood_counts[CS_OVERLOADED], 100);
    uint64_t start_ms = secure.nodes->now_ms;
    accounts_run(1000);
    uint64_t ticket = secure_send(secure.leader, accounts_login_request("pg", "pg"));
    for (int i = 0; i < 10; i++) {
        flood(100, nullptr, 8);
        accounts_run(100);
    }
    assert_int_equal(nodes_status_of(secure.nodes, ticket), CS_OK);
    assert_in_range(fake_bcrypt_job_count, 1,
                    2 + (secure.nodes->now_ms - start_ms) /
                            (2 * (uint64_t)ACCOUNTS_JOB_MS));
    assert_int_equal(service_at(secure.leader)->responder.waiters.count, 0);
}

static void more_threads_check_at_once_but_allow_no_more_guesses(void **state)
{
    (void)state;
    enum { JOBS = 4, ROUNDS = 10 };
    service_at(secure.leader)->settings.password_jobs = JOBS;
    begin_flood();
    flood(100, nullptr, 8);
    accounts_run(ACCOUNTS_JOB_MS);
    assert_int_equal(fake_bcrypt_job_count, JOBS);
    accounts_run((uint64_t)ROUNDS * 2 * ACCOUNTS_JOB_MS);
    assert_in_range(fake_bcrypt_job_count, ROUNDS, JOBS + ROUNDS);
}

static void a_known_password_cannot_be_guessed_faster(void **state)
{
    (void)state;
    (void)accounts_log_in("pg", "pg");
    begin_flood();
    flood(3000, nullptr, 1);
    flood(1, "pg", 1);
    flood(1000, nullptr, 1);
    accounts_run(100);
    assert_int_equal(flood_counts[CS_OK], 0);
}

static void cancelling_allows_no_more_guesses(void **state)
{
    (void)state;
    enum { ROUNDS = 20 };
    uint64_t start_ms = secure.nodes->now_ms;
    begin_flood();
    for (int i = 0; i < ROUNDS; i++) {
        flood(1, nullptr, 1);
        struct request cancel = {.ticket = secure.nodes->last_ticket,
                                 .command.op.number = OP_CANCEL};
        accounts_run(ACCOUNTS_JOB_MS / 2);
        service_on_request(service_at(secure.leader), FLOOD_CLIENT, &cancel,
                           secure.nodes->now_ms);
    }
    assert_int_equal(flood_counts[CS_TIMED_OUT], ROUNDS);
    assert_in_range(fake_bcrypt_job_count, 2,
                    1 + (secure.nodes->now_ms - start_ms) /
                            (2 * (uint64_t)ACCOUNTS_JOB_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ACCOUNTS_TEST(every_byte_of_a_token_counts),
        ACCOUNTS_TEST(a_token_ends_with_its_password_its_user_or_its_secret),
        ACCOUNTS_TEST(a_token_lasts_as_long_as_it_is_used),
        ACCOUNTS_TEST(the_first_login_after_a_restore_draws_a_new_key),
        ACCOUNTS_TEST(an_unknown_user_costs_the_same_check),
        ACCOUNTS_TEST(a_hash_with_an_absurd_cost_is_refused),
        ACCOUNTS_TEST(equal_logins_share_one_check),
        ACCOUNTS_TEST(more_threads_check_at_once_but_allow_no_more_guesses),
        ACCOUNTS_TEST(a_flood_is_bounded_and_lets_a_right_login_through),
        ACCOUNTS_TEST(a_known_password_cannot_be_guessed_faster),
        ACCOUNTS_TEST(cancelling_allows_no_more_guesses),
        ACCOUNTS_TEST(a_wrong_clock_neither_ends_nor_prolongs_a_login),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
