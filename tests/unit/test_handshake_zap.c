/*
 * The ZAP handler, with real handshakes and with requests that the test makes itself.
 */
#include "unit/support/curve_rig.h"

#include "base/socket.h"

#include <string.h>

static void a_known_key_is_admitted_and_names_the_caller(void **state)
{
    struct curve_rig *rig = *state;
    void *socket = curve_rig_connect(rig, 2);
    const struct curve_rig_taken *taken = curve_rig_ask(rig, socket, 1, "get");
    assert_int_equal(taken->user, 2);
    assert_string_equal(taken->address, "127.0.0.1");
    curve_rig_respond(rig, taken, CS_OK);
    curve_rig_expect(rig, socket, 1, CS_OK);
}

static void an_unknown_key_gets_400(void **state)
{
    struct curve_rig *rig = *state;
    uint8_t event[6];
    uint32_t status = 0;
    rig->verdicts[0] = ZAP_REFUSE;
    void *socket = curve_rig_socket(rig, 0);
    void *monitor = curve_rig_monitor(rig, socket, ZMQ_EVENT_HANDSHAKE_FAILED_AUTH);
    assert_int_equal(zmq_connect(socket, rig->endpoint), 0);
    CURVE_RIG_UNTIL(rig, curve_rig_is_readable(monitor))
    assert_int_equal(zmq_recv(monitor, event, sizeof event, 0), sizeof event);
    memcpy(&status, event + 2, sizeof status);
    assert_int_equal(status, 400);
    assert_int_equal(curve_rig_refusals(rig, REFUSED_UNKNOWN_KEY), 1);
}

static void a_deferred_key_is_admitted_in_the_same_handshake(void **state)
{
    struct curve_rig *rig = *state;
    rig->verdicts[0] = ZAP_DEFER;
    void *socket = curve_rig_socket(rig, 0);
    void *monitor = curve_rig_monitor(rig, socket, ZMQ_EVENT_DISCONNECTED);
    assert_int_equal(zmq_connect(socket, rig->endpoint), 0);
    CURVE_RIG_UNTIL(rig, rig->judged_count > 2)
    assert_int_equal(curve_rig_ask(rig, curve_rig_connect(rig, 1), 1, "get")->user, 1);
    rig->verdicts[0] = ZAP_ADMIT;
    assert_int_equal(curve_rig_ask(rig, socket, 1, "get")->user, 0);
    assert_false(curve_rig_is_readable(monitor));
}

/* After 400 or 500, libzmq would never connect again. */
static void a_client_returns_to_a_node_that_could_not_decide(void **state)
{
    struct curve_rig *rig = *state;
    rig->verdicts[0] = ZAP_DEFER;
    void *socket = curve_rig_socket(rig, 0);
    socket_set(socket, ZMQ_HANDSHAKE_IVL, 300);
    assert_int_equal(zmq_connect(socket, rig->endpoint), 0);
    CURVE_RIG_UNTIL(rig, rig->judged_count > 0)
    rig->skipped_ms = ZAP_DEFER_MS;
    curve_rig_turn(rig);
    assert_true(curve_rig_refusals(rig, REFUSED_UNDECIDED) > 0);
    rig->verdicts[0] = ZAP_ADMIT;
    assert_int_equal(curve_rig_ask(rig, socket, 1, "get")->user, 0);
}

/* Connects user 0 to a further CURVE server of the context. True if it gets in. */
static bool admits(struct curve_rig *rig, void *context, enum curve_port port)
{
    char endpoint[64];
    size_t bytes = sizeof endpoint;
    uint16_t event = 0;
    void *server = zmq_socket(context, ZMQ_ROUTER);
    zap_require(server, port, rig->server.secret_key);
    assert_int_equal(zmq_bind(server, "tcp://127.0.0.1:*"), 0);
    assert_int_equal(zmq_getsockopt(server, ZMQ_LAST_ENDPOINT, endpoint, &bytes), 0);
    void *socket = curve_rig_socket(rig, 0);
    void *monitor = curve_rig_monitor(
        rig, socket, ZMQ_EVENT_HANDSHAKE_SUCCEEDED | ZMQ_EVENT_DISCONNECTED);
    assert_int_equal(zmq_connect(socket, endpoint), 0);
    CURVE_RIG_UNTIL(rig, curve_rig_is_readable(monitor))
    assert_true(zmq_recv(monitor, &event, sizeof event, 0) > 0);
    curve_rig_hang_up(rig, socket);
    (void)zmq_close(server);
    return event == ZMQ_EVENT_HANDSHAKE_SUCCEEDED;
}

static void nobody_is_admitted_without_a_handler_or_a_judge(void **state)
{
    struct curve_rig *rig = *state;
    assert_true(admits(rig, rig->context, CURVE_PORT_CLIENT));
    assert_false(admits(rig, rig->context, CURVE_PORT_PEER));
    assert_false(admits(rig, rig->client_context, CURVE_PORT_CLIENT));
}

static void a_handler_can_follow_another_at_once(void **state)
{
    const struct curve_rig *rig = *state;
    struct error error = {};
    for (int i = 0; i < 900; i++) { // it is a race; a context has 1,023 sockets
        struct zap *zap = zap_open(rig->client_context, &error);
        assert_non_null(zap);
        zap_close(&zap);
    }
    assert_null(zap_open(rig->context, &error));
    assert_non_null(strstr(error.text, "authenticates"));
}

static void *open_asker(const struct curve_rig *rig)
{
    void *asker = zmq_socket(rig->context, ZMQ_DEALER);
    socket_set(asker, ZMQ_LINGER, 0);
    socket_set(asker, ZMQ_SNDHWM, 0);
    socket_set(asker, ZMQ_RCVTIMEO, CURVE_RIG_PATIENCE_MS);
    assert_int_equal(zmq_connect(asker, "inproc://zeromq.zap.01"), 0);
    return asker;
}

static void
ask(const struct curve_rig *rig, void *asker, const char *id, const char *mechanism)
{
    const char *frames[] = {"", "1.0", id, "client", "::1", "", mechanism};
    for (size_t i = 0; i < sizeof frames / sizeof *frames; i++) {
        assert_true(zmq_send(asker, frames[i], strlen(frames[i]), ZMQ_SNDMORE) >= 0);
    }
    assert_true(zmq_send(asker, rig->users[0].public_key, CURVE_KEY_BYTES, 0) > 0);
}

/* Closes the asker. */
static void expect_reply(void *asker, const char *id, const char *status)
{
    char frames[7][ZAP_USER_ID_BYTES] = {};
    for (size_t i = 0; i < sizeof frames / sizeof *frames; i++) {
        (void)zmq_recv(asker, frames[i], sizeof frames[i] - 1, 0);
    }
    (void)zmq_close(asker);
    assert_string_equal(frames[2], id);
    assert_string_equal(frames[3], status);
}

static void only_curve_proves_a_key(void **state)
{
    struct curve_rig *rig = *state;
    void *asker = open_asker(rig);
    ask(rig, asker, "1", "PLAIN");
    CURVE_RIG_UNTIL(rig, curve_rig_is_readable(asker))
    expect_reply(asker, "1", "400");
}

static void a_turn_and_the_deferred_requests_are_bounded(void **state)
{
    struct curve_rig *rig = *state;
    rig->verdicts[0] = ZAP_DEFER;
    void *asker = open_asker(rig);
    for (int i = 0; i <= ZAP_DEFERRED_MAX; i++) {
        ask(rig, asker, i == 0 ? "oldest" : "other", "CURVE");
    }
    zap_receive(rig->zap, 0);
    assert_int_equal(rig->judged_count, ZAP_TURN_REQUESTS);
    zap_socket(rig->zap)->may_hide_input = false;
    zap_retry(rig->zap, 0);
    assert_false(zap_socket(rig->zap)->may_hide_input); // it has not replied
    assert_int_equal(rig->judged_count, ZAP_TURN_REQUESTS + 1);
    for (int i = 0; i < ZAP_DEFERRED_MAX / ZAP_TURN_REQUESTS; i++) {
        zap_receive(rig->zap, 0);
    }
    expect_reply(asker, "oldest", "300");
    assert_int_equal(curve_rig_refusals(rig, REFUSED_UNDECIDED), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CURVE_RIG_TEST(a_known_key_is_admitted_and_names_the_caller),
        CURVE_RIG_TEST(an_unknown_key_gets_400),
        CURVE_RIG_TEST(a_deferred_key_is_admitted_in_the_same_handshake),
        CURVE_RIG_TEST(a_client_returns_to_a_node_that_could_not_decide),
        CURVE_RIG_TEST(nobody_is_admitted_without_a_handler_or_a_judge),
        CURVE_RIG_TEST(a_handler_can_follow_another_at_once),
        CURVE_RIG_TEST(only_curve_proves_a_key),
        CURVE_RIG_TEST(a_turn_and_the_deferred_requests_are_bounded),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
