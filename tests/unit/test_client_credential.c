// also under: tsan
/* A client with a token, against nodes of the test's that have the right or the wrong keys. */
#include "unit/support/curve_node.h"
#include "unit/support/scratch.h"

#include <consens/client.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

enum { OURS = 1, OTHER = 2, THIRD = 3, NODES = 2 };

struct world {
    struct token token; // of the cluster OURS
    char text[TOKEN_TEXT_BYTES];
    struct curve_node nodes[NODES];
    struct fake_node plain;
    char endpoints[256];
    consens_client_t *client;
};

static int open_world(void **state)
{
    static struct world world;
    const struct secret secret = curve_node_secret(OURS);
    world = (struct world){.token = token_generate(secret_port_pair(&secret).public_key)};
    token_format(&world.token, world.text);
    *state = &world;
    return 0;
}

static int close_world(void **state)
{
    struct world *world = *state;
    consens_client_destroy(&world->client);
    for (int i = 0; i < NODES; i++) {
        curve_node_close(&world->nodes[i]);
    }
    fake_node_close(&world->plain);
    return 0;
}

static void add_endpoint(struct world *world, const struct fake_node *node)
{
    size_t used = strlen(world->endpoints);
    (void)snprintf(world->endpoints + used, sizeof world->endpoints - used, "%s,",
                   node->endpoint);
}

static struct fake_node *
add_node(struct world *world, int index, uint8_t cluster, int zap_status)
{
    const struct secret secret = curve_node_secret(cluster);
    struct curve_node *node = &world->nodes[index];
    curve_node_open(node, &secret, &world->token);
    atomic_store(&node->zap_status, zap_status);
    add_endpoint(world, &node->fake);
    return &node->fake;
}

static void open_client(struct world *world, const char *ca_file)
{
    char error[256];
    world->client = consens_client_new_secure(world->endpoints, world->text, ca_file,
                                              error, sizeof error);
    assert_non_null(world->client);
}

/* Its deadline is later than the test's patience, so a refusal at the deadline does not count. */
static consens_future_t *send_request(struct world *world, consens_request_t *request)
{
    consens_request_set_timeout(request, CONSENS_TIMEOUT_MAX_MS);
    consens_future_t *future = consens_send(world->client, request);
    consens_request_destroy(&request);
    return future;
}

static consens_future_t *send_get(struct world *world)
{
    return send_request(world, consens_request_get("k", 1));
}

static consens_future_t *send_put(struct world *world)
{
    return send_request(world, consens_request_put("k", 1, "v", 1));
}

static void
assert_end(consens_future_t *future, enum consens_code code, const char *words)
{
    assert_true(consens_future_wait(future, FAKE_PATIENCE_MS));
    const struct consens_answer *answer = consens_future_get(future);
    if (answer->code != code || strstr(answer->detail, words) == nullptr) {
        fail_msg("%s: %s", answer->word, answer->detail);
    }
    assert_int_equal(answer->applied, code == CONSENS_OUTCOME_UNKNOWN
                                          ? CONSENS_APPLIED_UNKNOWN
                                          : CONSENS_APPLIED_NO);
    assert_null(strstr(answer->detail, TOKEN_PREFIX));
    consens_future_destroy(&future);
}

static void assert_served(struct world *world, struct fake_node *node)
{
    consens_future_t *get = send_get(world);
    fake_node_serve(node, CS_NOT_FOUND);
    assert_end(get, CONSENS_NOT_FOUND, "");
}

static void a_token_alone_is_enough(void **state)
{
    struct world *world = *state;
    struct fake_node *node = add_node(world, 0, OURS, 200);
    open_client(world, nullptr);
    assert_served(world, node);
}

static void an_unknown_token_ends_reads_and_writes_at_once(void **state)
{
    struct world *world = *state;
    (void)add_node(world, 0, OURS, 400);
    struct fake_node *node = add_node(world, 1, OURS, 400);
    open_client(world, nullptr);
    assert_end(send_get(world), CONSENS_UNAUTHORIZED, "unknown, revoked");
    assert_end(send_put(world), CONSENS_UNAUTHORIZED, "unknown, revoked");
    atomic_store(&world->nodes[1].zap_status, 200); // an old refusal ends no new call
    assert_served(world, node);
}

static void ignore_event(const struct consens_event *event, void *context)
{
    (void)event;
    (void)context;
}

static void a_revoked_watch_ends_although_a_node_is_down(void **state)
{
    struct world *world = *state;
    struct fake_node *node = add_node(world, 0, OURS, 200);
    (void)add_node(world, 1, OURS, 400);
    open_client(world, nullptr);
    consens_request_t *request = consens_request_watch("", 0);
    consens_future_t *watch =
        consens_watch(world->client, request, ignore_event, nullptr);
    consens_request_destroy(&request);
    assert_int_equal(fake_node_ignore(node).command.op.number, OP_WATCH);
    curve_node_close(&world->nodes[0]);
    assert_end(watch, CONSENS_UNAUTHORIZED, "unknown, revoked");
}

static void a_node_that_denies_is_skipped(void **state)
{
    struct world *world = *state;
    fake_node_open(&world->plain);
    add_endpoint(world, &world->plain);
    (void)add_node(world, 0, OURS, 400);
    struct fake_node *node = add_node(world, 1, OURS, 200);
    open_client(world, nullptr);
    assert_served(world, node);
    assert_true(fake_node_is_quiet(&world->plain, 0));
}

/* The second node fails at first, as one that restarts does. */
static void a_wrong_key_does_not_end_a_call_that_another_node_may_serve(void **state)
{
    struct world *world = *state;
    (void)add_node(world, 0, OTHER, 200);
    struct fake_node *node = add_node(world, 1, OURS, 500);
    open_client(world, nullptr);
    consens_future_t *get = send_get(world);
    assert_false(consens_future_wait(get, 300));
    atomic_store(&world->nodes[1].zap_status, 200);
    fake_node_serve(node, CS_NOT_FOUND);
    assert_end(get, CONSENS_NOT_FOUND, "");
}

static void a_silent_node_that_took_the_token_is_no_denial(void **state)
{
    struct world *world = *state;
    (void)add_node(world, 0, OURS, 400);
    struct fake_node *node = add_node(world, 1, OURS, 200);
    open_client(world, nullptr);
    assert_served(world, node);
    consens_request_t *put = consens_request_put("k", 1, "v", 1);
    consens_request_set_timeout(put, 100);
    assert_end(consens_send(world->client, put), CONSENS_UNREACHABLE, "in time");
    consens_request_destroy(&put);
}

static void a_node_that_cannot_know_yet_is_waited_for(void **state)
{
    struct world *world = *state;
    struct fake_node *node = add_node(world, 0, OURS, CURVE_NODE_DEFERS);
    open_client(world, nullptr);
    consens_future_t *get = send_get(world);
    assert_false(consens_future_wait(get, 100));
    atomic_store(&world->nodes[0].zap_status, 200);
    fake_node_serve(node, CS_NOT_FOUND);
    assert_end(get, CONSENS_NOT_FOUND, "");
}

static void a_token_of_another_cluster_is_named(void **state)
{
    struct world *world = *state;
    (void)add_node(world, 0, OTHER, 200);
    open_client(world, nullptr);
    assert_end(send_put(world), CONSENS_UNAUTHORIZED, "token belongs to another cluster");
    consens_client_destroy(&world->client);
    scratch_write("own.pem", "-----BEGIN CERTIFICATE-----\n");
    open_client(world, "own.pem");
    assert_end(send_get(world), CONSENS_UNAUTHORIZED, "has no consens-server-key line");
}

static void a_secure_node_asks_for_a_token(void **state)
{
    struct world *world = *state;
    char error[256];
    (void)add_node(world, 0, OURS, 200);
    world->client = consens_client_new(world->endpoints, error, sizeof error);
    assert_end(send_get(world), CONSENS_UNAUTHORIZED, "needs a token");
}

static void a_client_with_a_token_never_speaks_plain(void **state)
{
    struct world *world = *state;
    fake_node_open(&world->plain);
    add_endpoint(world, &world->plain);
    open_client(world, nullptr);
    assert_end(send_get(world), CONSENS_UNAUTHORIZED, "not encrypted");
    assert_end(send_put(world), CONSENS_UNAUTHORIZED, "not encrypted");
    assert_true(fake_node_is_quiet(&world->plain, 0));
}

static void the_keys_of_a_ca_file_are_tried_in_turn(void **state)
{
    struct world *world = *state;
    struct fake_node *node = add_node(world, 0, THIRD, 200);
    curve_node_write_ca("ca.pem", OTHER, THIRD);
    open_client(world, "ca.pem");
    assert_served(world, node);
}

static void a_ca_file_replaces_the_key_of_the_token_and_is_read_again(void **state)
{
    struct world *world = *state;
    struct fake_node *node = add_node(world, 0, OURS, 200);
    curve_node_write_ca("ca.pem", OTHER, 0);
    open_client(world, "ca.pem");
    assert_end(send_get(world), CONSENS_UNAUTHORIZED, "the file is outdated");
    scratch_write("ca.pem", ""); // being rewritten: the token's key stays untrusted
    assert_end(send_get(world), CONSENS_UNAUTHORIZED, "the file is outdated");
    curve_node_write_ca("ca.pem", OTHER, OURS);
    assert_int_equal(mkdir("elsewhere", 0700), 0);
    assert_int_equal(chdir("elsewhere"), 0);
    assert_served(world, node);
    assert_int_equal(chdir(".."), 0);
}

static void the_file_of_another_ca_leaves_the_key_of_the_token(void **state)
{
    struct world *world = *state;
    struct fake_node *node = add_node(world, 0, OURS, 200);
    scratch_write("own.pem", "-----BEGIN CERTIFICATE-----\n");
    open_client(world, "own.pem");
    assert_served(world, node);
}

/* Leaves a put whose first attempt the first node took before it failed. */
static consens_future_t *lose_put(struct world *world, int second_zap_status)
{
    struct fake_node *node = add_node(world, 0, OURS, 200);
    (void)add_node(world, 1, OURS, second_zap_status);
    open_client(world, nullptr);
    consens_future_t *put = send_put(world);
    fake_node_open_session(node, 7);
    assert_int_equal(fake_node_ignore(node).command.op.number, OP_PUT);
    curve_node_close(&world->nodes[0]);
    return put;
}

static void a_write_in_doubt_stays_so_if_the_handshake_is_denied(void **state)
{
    assert_end(lose_put(*state, 400), CONSENS_OUTCOME_UNKNOWN, "unknown, revoked");
}

static void a_write_in_doubt_stays_so_if_the_retry_is_denied(void **state)
{
    struct world *world = *state;
    consens_future_t *put = lose_put(world, 200);
    fake_node_serve(&world->nodes[1].fake, CS_UNAUTHORIZED);
    assert_end(put, CONSENS_OUTCOME_UNKNOWN, "revoked");
}

static void the_refusal_of_a_retry_is_not_given_as_the_outcome(void **state)
{
    struct world *world = *state;
    consens_future_t *put = lose_put(world, 200);
    fake_node_serve(&world->nodes[1].fake, CS_UNAUTHORIZED);
    assert_end(put, CONSENS_OUTCOME_UNKNOWN, "concerns only a later attempt");
}

static void a_missing_right_is_final(void **state)
{
    struct world *world = *state;
    struct fake_node *node = add_node(world, 0, OURS, 200);
    open_client(world, nullptr);
    consens_future_t *put = send_put(world);
    fake_node_open_session(node, 7);
    fake_node_serve(node, CS_FORBIDDEN);
    assert_end(put, CONSENS_FORBIDDEN, "not allowed");
}

static void a_bad_token_or_ca_file_yields_no_client(void **state)
{
    struct world *world = *state;
    const char *const rows[][3] = {
        {nullptr, nullptr, "the token is empty"},
        {"", nullptr, "the token is empty"},
        {world->text + 1, nullptr, "does not begin with"},
        {world->text, "missing.pem", "cannot read the CA file missing.pem: No such file"},
        {world->text, ".", "Is a directory"},
        {world->text, "/dev/zero", "is not a CA file"},
        {world->text, "/dev/null", "is not a CA file"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        char error[256] = "";
        assert_null(consens_client_new_secure(nullptr, rows[i][0], rows[i][1], error,
                                              sizeof error));
        assert_non_null(strstr(error, rows[i][2]));
        assert_null(strstr(error, world->text + strlen(TOKEN_PREFIX)));
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_token_alone_is_enough),
        TEST(an_unknown_token_ends_reads_and_writes_at_once),
        TEST(a_revoked_watch_ends_although_a_node_is_down),
        TEST(a_node_that_denies_is_skipped),
        TEST(a_wrong_key_does_not_end_a_call_that_another_node_may_serve),
        TEST(a_silent_node_that_took_the_token_is_no_denial),
        TEST(a_node_that_cannot_know_yet_is_waited_for),
        TEST(a_token_of_another_cluster_is_named),
        TEST(a_secure_node_asks_for_a_token),
        TEST(a_client_with_a_token_never_speaks_plain),
        TEST(the_keys_of_a_ca_file_are_tried_in_turn),
        TEST(a_ca_file_replaces_the_key_of_the_token_and_is_read_again),
        TEST(the_file_of_another_ca_leaves_the_key_of_the_token),
        TEST(a_write_in_doubt_stays_so_if_the_handshake_is_denied),
        TEST(a_write_in_doubt_stays_so_if_the_retry_is_denied),
        TEST(the_refusal_of_a_retry_is_not_given_as_the_outcome),
        TEST(a_missing_right_is_final),
        TEST(a_bad_token_or_ca_file_yields_no_client),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
