/* Credentials in the three modes, and credentials that a node does not know yet (U2). */
#include "engine/replica/internal.h"
#include "engine/service/reports/node_stats.h"
#include "engine/service/state.h"
#include "unit/support/secure_rig.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct service *service_of(uint32_t seat)
{
    return secure.nodes->node[seat].service;
}

static void expect_metric(const char *line)
{
    secure_expect(secure_request("root", OP_METRICS, ""), CS_OK, line);
}

static struct request whoami(const char *name, uint32_t kind)
{
    struct request request = secure_request(nullptr, OP_WHOAMI, "");
    request.caller = secure_caller(name, kind);
    return request;
}

static void a_hash_a_key_and_a_certificate_name_the_same_user(void **state)
{
    (void)state;
    secure_expect(whoami("web", CREDENTIAL_HASH), CS_OK, "\"name\":\"web\"");
    secure_expect(whoami("web", CREDENTIAL_KEY), CS_OK, "\"write\":[\"web/\"]");
    secure_expect(whoami("web", CREDENTIAL_NAME), CS_OK, "\"read\":[\"pub/\"]");
    secure_expect(whoami("root", CREDENTIAL_HASH), CS_OK, "\"name\":\"root\"");
    secure_expect(whoami("root", CREDENTIAL_KEY), CS_OK, "\"admin\":true");
    secure_expect(whoami("root", CREDENTIAL_NAME), CS_UNAUTHORIZED, "the CN");
}

static void a_credential_counts_only_as_its_own_kind_and_length(void **state)
{
    (void)state;
    struct request request = whoami("root", CREDENTIAL_KEY); // a public key is no secret
    request.caller.kind = CREDENTIAL_HASH;
    secure_expect(request, CS_UNAUTHORIZED, "unknown");
    request = whoami("root", CREDENTIAL_HASH);
    request.caller.credential.bytes--;
    secure_expect(request, CS_UNAUTHORIZED, "unknown");
    request = whoami("root", CREDENTIAL_KEY);
    request.caller.kind = CREDENTIAL_KINDS;
    secure_expect(request, CS_UNAUTHORIZED, "unknown");
}

static void strangers_learn_nothing_from_a_refusal(void **state)
{
    (void)state;
    secure_assert_bare(secure_expect(secure_request(nullptr, OP_GET, "db/password"),
                                     CS_UNAUTHORIZED, "needs a token"));
    secure_assert_bare(secure_expect(secure_request("who", OP_GET, "db/password"),
                                     CS_UNAUTHORIZED, "is unknown"));
    secure_assert_bare(
        secure_expect(secure_request(nullptr, OP_GET, ""), CS_MALFORMED, ""));
    secure_expect(secure_request("web", OP_GET, "db/password"), CS_FORBIDDEN, "");
    expect_metric("consens_access_refused_total{reason=\"missing\"} 1\n"
                  "consens_access_refused_total{reason=\"unknown\"} 1\n"
                  "consens_access_refused_total{reason=\"undecided\"} 0\n"
                  "consens_access_refused_total{reason=\"revoked\"} 0\n"
                  "consens_access_refused_total{reason=\"forbidden\"} 1\n");
}

static void tokens_lists_what_was_added_on_any_node(void **state)
{
    (void)state;
    secure_cut_follower(true);
    secure_add("ops", "{'admin':true}");
    uint64_t list = secure_send(secure.follower, secure_request("root", OP_TOKENS, ""));
    secure_cut_follower(false);
    secure_await(list, CS_OK, "{\"tokens\":[{\"name\":\"ops\",");
    secure_await(list, CS_OK, "},{\"name\":\"web\",");
    secure_expect(secure_token_add("ops", "web", "{'monitor':true}"), CS_PRECONDITION,
                  "a token with this name exists");
}

/* Gives all nodes the state of a restore. */
static void suspend_tokens(void)
{
    nodes_run(secure.nodes, 200);
    for (uint32_t seat = 0; seat < secure.nodes->count; seat++) {
        kv_suspend(secure.nodes->node[seat].replica->kv, KV_TOKENS);
    }
}

static void a_suspended_user_learns_only_why_it_is_refused(void **state)
{
    (void)state;
    static const uint32_t KINDS[] = {CREDENTIAL_HASH, CREDENTIAL_KEY, CREDENTIAL_NAME};
    secure_add("ops", "{'admin':true}");
    suspend_tokens();
    for (uint32_t mode = 0; mode < 2; mode++) {
        secure_set_mode(mode == 0 ? SERVICE_MIXED : SERVICE_SECURE, false);
        for (size_t i = 0; i < sizeof KINDS / sizeof *KINDS; i++) {
            secure_assert_bare(
                secure_expect(whoami("web", KINDS[i]), CS_UNAUTHORIZED, USER_SUSPENDED));
        }
        secure_expect(secure_request("web", OP_PUT, "web/a"), CS_UNAUTHORIZED,
                      USER_SUSPENDED);
    }
    secure_expect(secure_request("ops", OP_TOKEN_CONFIRM, "ops"), CS_UNAUTHORIZED,
                  USER_SUSPENDED);
    secure_expect(whoami("who", CREDENTIAL_HASH), CS_UNAUTHORIZED, "is unknown");
    secure_expect(secure_request("root", OP_TOKENS, ""), CS_OK, "\"suspended\":true");
    secure_expect(secure_request("root", OP_STATUS, ""), CS_OK, "has suspended 2 users");

    const struct caller ops = secure_caller("ops", CREDENTIAL_KEY);
    struct service *service = service_of(secure.leader);
    assert_int_equal(service_identify(service, &ops, nullptr), SERVICE_KNOWN);
    secure_set_mode(SERVICE_OPEN, false); // here, a connection has all rights
    assert_int_equal(service_identify(service, &ops, nullptr), SERVICE_UNKNOWN);
}

static void a_confirmed_token_works_at_once_on_a_node_that_lags(void **state)
{
    (void)state;
    suspend_tokens();
    secure_cut_follower(true);
    secure_expect(secure_request("root", OP_TOKEN_CONFIRM, "web"), CS_UPDATED, "");
    uint64_t ticket = secure_send(secure.follower, whoami("web", CREDENTIAL_HASH));
    secure_cut_follower(false);
    secure_await(ticket, CS_OK, "\"name\":\"web\"");
}

static void an_open_cluster_ignores_credentials_and_has_no_tokens(void **state)
{
    (void)state;
    secure_set_mode(SERVICE_OPEN, false);
    const struct caller root = secure_caller("root", CREDENTIAL_KEY);
    const struct caller web = secure_caller("web", CREDENTIAL_KEY);
    struct service *service = service_of(secure.leader);
    assert_int_equal(service_identify(service, &root, nullptr), SERVICE_KNOWN);
    assert_int_equal(service_identify(service, &web, nullptr), SERVICE_UNKNOWN);
    secure_expect(secure_request("who", OP_GET, "db/password"), CS_OK, "hunter2");
    secure_expect(secure_request("web", OP_STATUS, ""), CS_OK, "\"security\":\"open\"");
    secure_expect(secure_token_add("root", "new", "{'monitor':true}"), CS_FORBIDDEN,
                  "has no secret");
    secure_expect(secure_request(nullptr, OP_TOKENS, ""), CS_FORBIDDEN, "has no secret");
    secure_expect(secure_request(nullptr, OP_WHOAMI, ""), CS_FORBIDDEN, "has no secret");
    secure_expect(secure_request(nullptr, OP_LEADER, "none"), CS_MALFORMED, "");
    assert_string_equal((const char *)secure.audit.data, "");
}

static void a_mixed_cluster_checks_only_those_who_present_a_credential(void **state)
{
    (void)state;
    secure_set_mode(SERVICE_MIXED, false);
    secure_expect(secure_request(nullptr, OP_GET, "db/password"), CS_OK, "hunter2");
    secure_expect(secure_request(nullptr, OP_STATUS, ""), CS_OK, "[\"insecure is set");
    secure_expect(secure_request(nullptr, OP_READY, ""), CS_OK, "");
    secure_expect(secure_request("web", OP_GET, "db/password"), CS_FORBIDDEN, "");
    secure_expect(secure_request("who", OP_GET, "db/password"), CS_UNAUTHORIZED, "");
    secure_expect(secure_token_add(nullptr, "new", "{'admin':true}"), CS_UNAUTHORIZED,
                  "");
    secure_expect(secure_request(nullptr, OP_TOKEN_RM, "web"), CS_UNAUTHORIZED, "");
    secure_expect(secure_request(nullptr, OP_TOKENS, ""), CS_UNAUTHORIZED, "");
    secure_expect(secure_request(nullptr, OP_WHOAMI, ""), CS_UNAUTHORIZED, "");
    expect_metric("\nconsens_requests_without_credential_total 2\n");
}

static void open_requests_without_a_credential_are_counted(void **state)
{
    (void)state;
    secure_set_mode(SERVICE_MIXED, false);
    struct request poll = secure_request(nullptr, OP_GET, "none");
    poll.wait_ms = 1000;
    (void)secure_send(secure.leader, poll);
    (void)secure_send(secure.leader, secure_request("root", OP_WATCH, "web/"));
    const struct request cancel = {
        .ticket = secure_send(secure.leader, secure_request(nullptr, OP_WATCH, "web/")),
        .command.op.number = OP_CANCEL};
    expect_metric("\nconsens_requests_without_credential_open 2\n");
    nodes_request(secure.nodes, secure.leader, &cancel);
    nodes_run(secure.nodes, 2 * poll.wait_ms);
    expect_metric("\nconsens_requests_without_credential_open 0\n");
}

/* ---- credentials that are not in the node's state ---- */

static void a_lagging_node_serves_a_new_token_once_it_has_caught_up(void **state)
{
    (void)state;
    char key[] = "new/k";
    char value[] = "value";
    secure_cut_follower(true);
    secure_add("new", "{'write':['new/']}");
    struct request put = secure_request("new", OP_PUT, key);
    put.command.op.value = view_of_text(value);
    uint64_t ticket = secure_send(secure.follower, put);
    uint64_t other = secure_send(secure.follower, secure_request("new", OP_PUT, "db/k"));
    memset(key, 0, sizeof key);
    memset(value, 0, sizeof value);
    nodes_run(secure.nodes, 50);
    assert_null(nodes_answer_to(secure.nodes, ticket));
    secure_cut_follower(false);
    secure_await(ticket, CS_CREATED, "");
    secure_await(other, CS_FORBIDDEN, "");
    secure_expect(secure_request("new", OP_GET, "new/k"), CS_OK, "value");
}

static void a_barrier_passes_only_when_its_slot_is_applied(void **state)
{
    (void)state;
    struct barrier barrier = {.replica = secure.nodes->node[secure.follower].replica};
    cs_slot applied = replica_applied(barrier.replica);
    barrier_advance(&barrier, &(struct read_barriers){7, 7, applied});
    uint64_t id = barrier_want(&barrier);
    assert_false(barrier_has_passed(&barrier, id)); // 7 began before the question
    barrier_advance(&barrier, &(struct read_barriers){8, 8, applied + 1});
    for (uint64_t later = 9; later < 9 + 2 * BARRIERS_CONFIRMED_MAX; later++) {
        barrier_advance(&barrier, &(struct read_barriers){later, later, applied + 100});
    }
    assert_false(barrier_has_passed(&barrier, id));
    secure_expect(secure_request("root", OP_PUT, "k"), CS_CREATED, "");
    nodes_run(secure.nodes, 100);
    assert_true(barrier_has_passed(&barrier, id));
    assert_false(barrier_has_passed(&barrier, 9));
}

static void a_node_that_cannot_know_says_so_within_a_second(void **state)
{
    (void)state;
    secure_cut_follower(true);
    struct request get = secure_request("who", OP_GET, "k");
    get.timeout_ms = CLIENT_TIMEOUT_MAX_MS;
    uint64_t ticket = secure_send(secure.follower, get);
    nodes_run(secure.nodes, SERVICE_UNDECIDED_MS);
    assert_int_equal(nodes_status_of(secure.nodes, ticket), CS_TIMED_OUT);
    secure_assert_bare(nodes_answer_to(secure.nodes, ticket));
    nodes_run(secure.nodes, 3000); // now it lacks a quorum, and does not wait
    assert_int_equal(nodes_status_of(secure.nodes, secure_send(secure.follower, get)),
                     CS_TIMED_OUT);
    secure_await(secure_send(secure.follower, whoami("web", CREDENTIAL_KEY)), CS_OK,
                 "web");
}

static void strangers_fill_only_their_own_small_table(void **state)
{
    (void)state;
    uint64_t first = secure.nodes->last_ticket + 1;
    for (uint32_t i = 0; i < 100; i++) {
        uint64_t ticket = secure_send(secure.leader, secure_request("who", OP_GET, "k"));
        assert_int_equal(nodes_answer_to(secure.nodes, ticket) != nullptr,
                         i >= POSTPONED_CREDENTIAL_MAX);
    }
    assert_int_equal(service_of(secure.leader)->responder.waiters.count, 0);
    secure_expect(secure_request("web", OP_PUT, "web/k"), CS_CREATED, "");
    secure_await(first + POSTPONED_CREDENTIAL_MAX - 1, CS_UNAUTHORIZED, "");
    secure_await(first + POSTPONED_CREDENTIAL_MAX, CS_TIMED_OUT, "retry");
}

static void strangers_hold_few_large_values(void **state)
{
    (void)state;
    static const uint8_t VALUE[LIMIT_VALUE_BYTES];
    struct request put = secure_request("who", OP_PUT, "k");
    put.command.op.value = view_of(VALUE, sizeof VALUE);
    for (uint32_t i = 0; i < 10; i++) { // the table is empty again after five
        uint64_t ticket = secure_send(secure.leader, put);
        assert_int_equal(nodes_answer_to(secure.nodes, ticket) != nullptr, i % 5 == 4);
        nodes_run(secure.nodes, i % 5 == 4 ? 10 : 0);
    }
}

static void an_undecided_request_ends_with_a_cancel_or_a_stop(void **state)
{
    (void)state;
    struct service *service = service_of(secure.follower);
    secure_cut_follower(true);
    uint64_t stopped = secure_send(secure.follower, secure_request("who", OP_GET, "k"));
    const struct request cancel = {
        .ticket = secure_send(secure.follower, secure_request("who", OP_WATCH, "k")),
        .command.op.number = OP_CANCEL};
    nodes_request(secure.nodes, secure.follower, &cancel);
    assert_int_equal(nodes_status_of(secure.nodes, cancel.ticket), CS_TIMED_OUT);
    service_stop(service, secure.nodes->now_ms);
    assert_false(service_is_drained(service));
    nodes_flush(secure.nodes, secure.follower);
    assert_int_equal(nodes_status_of(secure.nodes, stopped), CS_TIMED_OUT);
}

static void a_handshake_is_refused_only_after_a_barrier(void **state)
{
    (void)state;
    struct service *service = service_of(secure.follower);
    const struct caller late = secure_caller("late", CREDENTIAL_KEY);
    const struct caller stranger = secure_caller("who", CREDENTIAL_KEY);
    uint64_t barriers[2] = {};
    secure_cut_follower(true);
    secure_add("late", "{'monitor':true}");
    for (int i = 0; i < 2; i++) {
        assert_int_equal(service_identify(service, &late, &barriers[0]),
                         SERVICE_UNDECIDED);
        assert_int_equal(service_identify(service, &stranger, &barriers[1]),
                         SERVICE_UNDECIDED);
        nodes_run(secure.nodes, 20);
    }
    secure_cut_follower(false);
    nodes_run(secure.nodes, 500);
    assert_int_equal(service_identify(service, &late, &barriers[0]), SERVICE_KNOWN);
    assert_int_equal(service_identify(service, &stranger, &barriers[1]), SERVICE_UNKNOWN);
    assert_int_equal(service_identify(service, &stranger, nullptr), SERVICE_UNKNOWN);
}

static void describe(void *context, struct security_stats *out)
{
    (void)context;
    *out = (struct security_stats){.secret_count = 2,
                                   .fingerprints = {"aa", "bb"},
                                   .certificate_expiry_s = 1234,
                                   .client_handshakes_refused = 5};
    (void)error_set(&out->warnings[NODE_STATS_WARNING_CERTIFICATE], "it expires");
}

static void the_figures_of_the_node_reach_status_and_metrics(void **state)
{
    (void)state;
    service_of(secure.leader)->responder.callbacks.describe = describe;
    secure_expect(secure_request("root", OP_STATUS, ""), CS_OK,
                  "\"security\":\"secure\",\"secrets\":[\"aa\",\"bb\"]");
    secure_expect(secure_request("root", OP_STATUS, ""), CS_OK, "[\"it expires\"]");
    expect_metric("\nconsens_certificate_expiry_timestamp_seconds 1234\n");
    expect_metric("\nconsens_handshakes_refused_total{port=\"client\"} 5\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SECURE_TEST(a_hash_a_key_and_a_certificate_name_the_same_user),
        SECURE_TEST(a_credential_counts_only_as_its_own_kind_and_length),
        SECURE_TEST(strangers_learn_nothing_from_a_refusal),
        SECURE_TEST(tokens_lists_what_was_added_on_any_node),
        SECURE_TEST(a_suspended_user_learns_only_why_it_is_refused),
        SECURE_TEST(a_confirmed_token_works_at_once_on_a_node_that_lags),
        SECURE_TEST(an_open_cluster_ignores_credentials_and_has_no_tokens),
        SECURE_TEST(a_mixed_cluster_checks_only_those_who_present_a_credential),
        SECURE_TEST(open_requests_without_a_credential_are_counted),
        SECURE_TEST(a_lagging_node_serves_a_new_token_once_it_has_caught_up),
        SECURE_TEST(a_barrier_passes_only_when_its_slot_is_applied),
        SECURE_TEST(a_node_that_cannot_know_says_so_within_a_second),
        SECURE_TEST(strangers_fill_only_their_own_small_table),
        SECURE_TEST(strangers_hold_few_large_values),
        SECURE_TEST(an_undecided_request_ends_with_a_cancel_or_a_stop),
        SECURE_TEST(a_handshake_is_refused_only_after_a_barrier),
        SECURE_TEST(the_figures_of_the_node_reach_status_and_metrics),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
