/* The report of callers, brakes (U14), and the log of slow requests. */
#include "engine/service/state.h"
#include "protocol/wire/in_json.h"
#include "unit/support/secure_rig.h"

#include <jansson.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define STOP_WEB "{\"caller\":\"web\",\"rate\":0,\"seconds\":60}"

static struct request brake_of(const char *name, const char *order)
{
    struct request request = secure_request(name, OP_BRAKE, "");
    request.command.op.value = view_of_text(order);
    return request;
}

static void expect_read(uint32_t seat, const char *name, enum cs_status status)
{
    secure_await(secure_send(seat, secure_request(name, OP_GET, "web/none")), status, "");
}

static void expect_report(const char *part)
{
    secure_expect(secure_request("root", OP_CALLERS, ""), CS_OK, part);
}

static void only_administrators_see_and_brake_callers(void **state)
{
    (void)state;
    secure_add("eye", "{'monitor':true}");
    secure_expect(secure_request("eye", OP_CALLERS, ""), CS_FORBIDDEN, "admin");
    secure_expect(brake_of("eye", STOP_WEB), CS_FORBIDDEN, "admin");
    secure_expect(brake_of(nullptr, STOP_WEB), CS_UNAUTHORIZED, "");
    expect_report("\"user\":\"eye\",\"address\":\"::1\",\"requests\":2,\"refusals\":2,");
}

static void a_report_sums_the_nodes_and_forgets_idle_callers(void **state)
{
    (void)state;
    expect_read(secure.leader, "web", CS_NOT_FOUND);
    expect_read(secure.follower, "web", CS_NOT_FOUND);
    expect_report("\"user\":\"web\",\"address\":\"::1\",\"requests\":2,\"refusals\":0,");
    expect_report("\"operation\":\"get\",\"key\":\"web/none\"");
    nodes_run(secure.nodes, 3ULL * USAGE_PERIOD_MS);
    expect_report("\"callers\":[]");
    (void)secure_send(secure.follower, secure_request("web", OP_WATCH, "web/"));
    nodes_run(secure.nodes, 3ULL * USAGE_PERIOD_MS);
    expect_report("\"watches\":1,");
}

static void a_reader_counts_the_waiters_of_all_nodes(void **state)
{
    (void)state;
    struct request lock = secure_request("web", OP_PUT, "web/lock");
    secure_expect(lock, CS_CREATED, "");
    lock = secure_txn(
        "web", "{'if':[['version','web/lock','=',0]],'then':[['put','web/lock','v']]}");
    lock.wait_ms = 5000;
    (void)secure_send(secure.leader, lock);
    (void)secure_send(secure.follower, lock);
    nodes_run(secure.nodes, 100);
    const struct request query = secure_request("web", OP_WAITERS, "web/lock");
    secure_expect(query, CS_OK, "{\"count\":2,\"unreached\":0}");
    secure_expect(secure_request("root", OP_WAITERS, "web/lock"), CS_OK,
                  "\"callers\":[\"web@::1\",\"web@::1\"]");
    secure_expect(secure_request("web", OP_WAITERS, "web/loc"), CS_OK, "\"count\":0,");
    secure_expect(secure_request("web", OP_WAITERS, "other"), CS_FORBIDDEN, "read");
    secure_expect(secure_request("web", OP_DELETE, "web/lock"), CS_DELETED, "");
    nodes_run(secure.nodes, 100);
    secure_expect(query, CS_OK, "{\"count\":1,\"unreached\":0}");
    char longest[LIMIT_KEY_BYTES + 1] = {};
    memset(longest, 'k', LIMIT_KEY_BYTES);
    secure_expect(secure_request("root", OP_WAITERS, longest), CS_OK, "\"unreached\":2,");
    secure_cut_follower(true);
    secure_expect(query, CS_OK, "\"unreached\":1}");
}

static void strangers_cannot_crowd_users_out_of_the_table(void **state)
{
    (void)state;
    struct caller_usage *usage =
        &secure.nodes->node[secure.leader].service->responder.usage;
    struct request request = secure_request(nullptr, OP_GET, "k");
    char address[16];
    for (int i = 0; i < 2 * USAGE_ROWS_MAX; i++) {
        (void)snprintf(address, sizeof address, "1::%x", (unsigned)i);
        request.caller.address = view_of_text(address);
        usage_add_denial(usage, &(struct identity){}, &request);
    }
    expect_report("\"callers\":[{\"caller\":\"others\"");
    const struct identity user = {.user = 99, .visibility = SEES_REVISION};
    assert_int_not_equal(usage_add_request(usage, &user, &request), USAGE_OTHERS);
    nodes_run(secure.nodes, 3ULL * USAGE_PERIOD_MS);
    assert_int_equal(usage->count, 0);
}

static void a_brake_limits_one_caller_on_all_nodes_for_its_time(void **state)
{
    (void)state;
    secure_expect(
        brake_of("root", "{\"caller\":\"web@[0::1]\",\"rate\":1,\"seconds\":5}"), CS_OK,
        "\"unreached\":[]");
    for (int round = 0; round < 2; round++) {
        for (uint32_t seat = 0; seat < 3; seat++) {
            expect_read(seat, "web", CS_NOT_FOUND);
            expect_read(seat, "web", CS_OVERLOADED);
            expect_read(seat, "root", CS_NOT_FOUND);
        }
        nodes_run(secure.nodes, 2500);
    }
    expect_report("\"brakes\":[]");
    expect_read(secure.follower, "web", CS_NOT_FOUND);
    expect_read(secure.follower, "web", CS_NOT_FOUND);
}

static void renewals_releases_and_begun_calls_pass_a_brake(void **state)
{
    (void)state;
    struct request put = secure_request("web", OP_PUT, "web/alive");
    put.command.op.ttl_ms = 9000;
    secure_expect(put, CS_CREATED, "");
    secure_expect(brake_of("root", STOP_WEB), CS_OK, "");
    secure_expect(secure_request("web", OP_TOUCH, "web/alive"), CS_OK, "");
    secure_expect(put, CS_OVERLOADED, "Nothing was applied");
    nodes_run(secure.nodes, 3000);
    secure_expect(put, CS_UPDATED, "");
    struct request sequel = secure_request("web", OP_GET, "web/alive");
    sequel.caller.is_sequel = true;
    secure_expect(sequel, CS_OK, "");
    secure_expect(secure_request("web", OP_DELETE, "web/alive"), CS_DELETED, "");
    secure_expect(secure_request("root", OP_PUT, "web/alive"), CS_CREATED, "");
    secure_expect(secure_request("web", OP_DELETE, "web/alive"), CS_OVERLOADED, "");
}

static void a_brake_never_blocks_its_removal(void **state)
{
    (void)state;
    secure_expect(brake_of("root", "{\"caller\":\"::1\",\"rate\":0,\"seconds\":9}"),
                  CS_OK, "");
    expect_read(secure.follower, "root", CS_OVERLOADED);
    secure_expect(brake_of("root", "{\"caller\":\"::1\",\"seconds\":0}"), CS_OK,
                  "\"brakes\":[]");
    expect_read(secure.follower, "root", CS_NOT_FOUND);
}

static void a_brake_names_the_node_that_it_missed(void **state)
{
    (void)state;
    char expected[128];
    (void)snprintf(expected, sizeof expected, "\"unreached\":[\"%s\"]",
                   replica_own_name(secure.nodes->node[secure.follower].replica));
    secure_cut_follower(true);
    secure_expect(brake_of("root", STOP_WEB), CS_OK, expected);
}

static void malformed_and_surplus_brakes_are_refused(void **state)
{
    (void)state;
    char order[64];
    secure_expect(brake_of("root", ""), CS_MALFORMED, "needs JSON");
    secure_expect(brake_of("root", "{\"caller\":\"a\",\"seconds\":1}"), CS_MALFORMED, "");
    secure_expect(brake_of("root", "{\"caller\":\"a\",\"seconds\":-1}"), CS_MALFORMED,
                  "");
    secure_expect(brake_of("root", "{\"caller\":\"::/8\",\"seconds\":0}"), CS_MALFORMED,
                  "");
    secure_expect(brake_of("root", "{\"caller\":\"1.2.3.4:5\",\"seconds\":0}"),
                  CS_MALFORMED, "");
    for (int i = 0; i <= BRAKES_MAX; i++) {
        (void)snprintf(order, sizeof order,
                       "{\"caller\":\"%d\",\"rate\":1,\"seconds\":99}", i);
        secure_expect(brake_of("root", order), i < BRAKES_MAX ? CS_OK : CS_TOO_MANY, "");
    }
}

static void malformed_reports_of_peers_yield_valid_json(void **state)
{
    (void)state;
    struct cs_buffer sum = {};
    top_json_merge(view_of_text("[\n7\n{\"nodes\":1,\"brakes\":[1,[],{\"nodes\":[]}]}\n"
                                "{\"callers\":{\"work_us\":5},\"x\":[]}"),
                   &sum);
    json_t *report = in_json_load(view_of_buffer(&sum));
    assert_true(json_is_array(json_object_get(report, "nodes")));
    json_decref(report);
    buffer_fini(&sum);
}

static void slow_requests_share_a_line_without_values(void **state)
{
    (void)state;
    struct request put = secure_request("web", OP_PUT, "web/k");
    struct request poll = secure_request("web", OP_GET, "web/none");
    put.command.op.value = view_of_text("hunter2");
    put.timeout_ms = poll.wait_ms = 400;
    secure_expect(poll, CS_NOT_FOUND, "");
    secure_cut_follower(true);
    for (int i = 0; i < 20; i++) {
        (void)secure_send(secure.follower, put);
    }
    nodes_run(secure.nodes, 3000);
    const char *log = (const char *)secure.audit.data;
    assert_ptr_equal(strstr(log, "event=slow_requests count=20 ms=4"), log);
    assert_non_null(strstr(log, " caller=\"web@::1\" operation=put key=\"web/k\""));
    assert_non_null(strstr(log, " busiest=\"web@::1\""));
    assert_null(strstr(log + 1, "event="));
    assert_null(strstr(log, "hunter2"));
}

static void a_token_in_a_key_is_cut(void **state)
{
    (void)state;
    secure_expect(secure_request("web", OP_GET, "web/cs1_secret"), CS_NOT_FOUND, "");
    expect_report("\"key\":\"web/cs1_\"");
}

static void put_owner_of_ten(void)
{
    struct request put = secure_request("root", OP_PUT, "owner");
    put.command.op.ttl_ms = 2000;
    secure_expect(put, CS_CREATED, "");
    for (char key[] = "0"; key[0] <= '9'; key[0]++) {
        put = secure_request("root", OP_PUT, key);
        put.command.op.owner = view_of_text("owner");
        secure_expect(put, CS_CREATED, "");
    }
}

static void a_large_expiry_is_logged_but_no_deletion_as_one(void **state)
{
    (void)state;
    put_owner_of_ten();
    secure_expect(secure_request("root", OP_DELETE, "owner"), CS_DELETED, "");
    put_owner_of_ten();
    assert_null(strstr((const char *)secure.audit.data, "keys_expired"));
    nodes_run(secure.nodes, 4000);
    assert_non_null(
        strstr((const char *)secure.audit.data, "keys_expired deleted=11 revision="));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SECURE_TEST(a_token_in_a_key_is_cut),
        SECURE_TEST(a_large_expiry_is_logged_but_no_deletion_as_one),
        SECURE_TEST(only_administrators_see_and_brake_callers),
        SECURE_TEST(a_report_sums_the_nodes_and_forgets_idle_callers),
        SECURE_TEST(a_reader_counts_the_waiters_of_all_nodes),
        SECURE_TEST(strangers_cannot_crowd_users_out_of_the_table),
        SECURE_TEST(a_brake_limits_one_caller_on_all_nodes_for_its_time),
        SECURE_TEST(renewals_releases_and_begun_calls_pass_a_brake),
        SECURE_TEST(a_brake_never_blocks_its_removal),
        SECURE_TEST(a_brake_names_the_node_that_it_missed),
        SECURE_TEST(malformed_and_surplus_brakes_are_refused),
        cmocka_unit_test(malformed_reports_of_peers_yield_valid_json),
        SECURE_TEST(slow_requests_share_a_line_without_values),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
