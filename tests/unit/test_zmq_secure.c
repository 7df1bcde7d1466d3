/*
 * A CURVE router keeps its users apart, closes revoked connections and changes its key.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): RTLD_NEXT
#include "unit/support/curve_rig.h"

#include "base/socket.h"
#include "front/zmq/clients.h"
#include "protocol/wire/caller.h"

#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

enum { LATER_MS = 2000 }; // after every grace period

/* With a routing id that passes for one of libzmq's. */
static void *connect_with_forged_id(struct curve_rig *rig, int user)
{
    void *socket = curve_rig_socket(rig, user);
    assert_int_equal(zmq_setsockopt(socket, ZMQ_ROUTING_ID, "\0name", 5), 0);
    assert_int_equal(zmq_connect(socket, rig->endpoint), 0);
    return socket;
}

static void *
connect_monitored(struct curve_rig *rig, int user, int events, void **out_monitor)
{
    void *socket = curve_rig_socket(rig, user);
    *out_monitor = curve_rig_monitor(rig, socket, events);
    assert_int_equal(zmq_connect(socket, rig->endpoint), 0);
    return socket;
}

static void a_chosen_routing_id_is_refused_in_words(void **state)
{
    struct curve_rig *rig = *state;
    void *socket = curve_rig_socket(rig, 0);
    assert_int_equal(zmq_setsockopt(socket, ZMQ_ROUTING_ID, "mine", 4), 0);
    assert_int_equal(zmq_connect(socket, rig->endpoint), 0);
    curve_rig_send(socket, 1, "get");
    curve_rig_expect(rig, socket, 1, CS_MALFORMED);
    assert_int_equal(rig->taken_count, 0);
}

static void no_user_takes_over_the_routing_id_of_a_watcher(void **state)
{
    struct curve_rig *rig = *state;
    void *watcher = connect_with_forged_id(rig, 0);
    const struct curve_rig_taken *watch = curve_rig_ask(rig, watcher, 1, "watch");
    void *thief = connect_with_forged_id(rig, 1);
    curve_rig_send(thief, 1, "cancel");
    CURVE_RIG_UNTIL(rig, rig->judged_count == 2)
    // This handshake begins after the thief's has ended.
    (void)curve_rig_ask(rig, curve_rig_connect(rig, 2), 1, "get");
    curve_rig_respond(rig, watch, CS_OK);
    curve_rig_expect(rig, watcher, 1, CS_OK);
    assert_false(curve_rig_is_readable(thief));
    assert_int_equal(rig->taken_count, 2);
}

static void no_user_inherits_the_responses_of_a_closed_connection(void **state)
{
    struct curve_rig *rig = *state;
    void *victim = connect_with_forged_id(rig, 0);
    const struct curve_rig_taken *get = curve_rig_ask(rig, victim, 1, "get");
    (void)curve_rig_ask(rig, victim, 2, "watch");
    curve_rig_hang_up(rig, victim);
    CURVE_RIG_UNTIL(rig, rig->taken_count == 3) // the watch is cancelled
    // libzmq has freed the id by the end of another handshake.
    (void)curve_rig_ask(rig, curve_rig_connect(rig, 2), 1, "get");
    void *thief = connect_with_forged_id(rig, 1);
    const struct curve_rig_taken *own = curve_rig_ask(rig, thief, 3, "get");
    assert_int_equal(own->user, 1);
    curve_rig_respond(rig, get, CS_OK);
    curve_rig_respond(rig, own, CS_NOT_FOUND);
    curve_rig_expect(rig, thief, 3, CS_NOT_FOUND);
}

static void a_response_after_a_receive_first_looks_for_closed_connections(void **state)
{
    struct curve_rig *rig = *state;
    void *victim = curve_rig_connect(rig, 0);
    const struct curve_rig_taken *get = curve_rig_ask(rig, victim, 1, "get");
    (void)curve_rig_ask(rig, victim, 2, "watch");
    curve_rig_hang_up(rig, victim);
    zmq_pollitem_t end = {.socket = polled_use(router_monitor_socket(rig->router)),
                          .events = ZMQ_POLLIN};
    assert_int_equal(zmq_poll(&end, 1, CURVE_RIG_PATIENCE_MS), 1);
    assert_int_equal(router_receive(rig->router, &rig->handler), 0);
    curve_rig_respond(rig, get, CS_OK);
    assert_false(curve_rig_is_readable(end.socket));
    assert_int_equal(rig->taken_count, 2); // a response does not call the handler
    router_tick(rig->router, clock_now_ms());
    assert_int_equal(rig->taken[2].operation, OP_CANCEL);
}

static void
a_late_message_does_not_claim_the_next_connection_of_its_descriptor(void **state)
{
    (void)state;
    struct connections connections = {};
    struct client *gone = nullptr;
    connections_begin(&connections, 7);
    struct client late = {.has_key = true, .serial = connections.serial};
    assert_null(connections_end(&connections, 7));
    connections_begin(&connections, 7);
    struct client next = {.has_key = true, .serial = connections.serial};
    assert_false(connections_assign(&connections, &late, 7, &gone));
    assert_true(connections_assign(&connections, &next, 7, &gone));
    free(connections.table);
}

static void a_message_without_a_user_id_closes_its_connection(void **state)
{
    struct curve_rig *rig = *state;
    void *router = polled_use(router_socket(rig->router));
    char endpoint[64];
    size_t bytes = sizeof endpoint;
    // Without a handler and ZMQ_ZAP_ENFORCE_DOMAIN, a listener admits every key.
    assert_int_equal(
        zmq_unbind(polled_use(zap_socket(rig->zap)), "inproc://zeromq.zap.01"), 0);
    socket_set(router, 93, 0);
    assert_int_equal(zmq_bind(router, "tcp://127.0.0.1:*"), 0);
    assert_int_equal(zmq_getsockopt(router, ZMQ_LAST_ENDPOINT, endpoint, &bytes), 0);
    void *socket = curve_rig_socket(rig, 0);
    void *monitor = curve_rig_monitor(rig, socket, ZMQ_EVENT_DISCONNECTED);
    assert_int_equal(zmq_connect(socket, endpoint), 0);
    curve_rig_send(socket, 1, "get");
    CURVE_RIG_UNTIL(rig, curve_rig_is_readable(monitor))
    assert_int_equal(rig->taken_count, 0);
}

static void a_plain_port_ignores_the_user_id_of_a_client(void **state)
{
    static const char frames[] = "\x04\x78\x05READY\x0bSocket-Type\0\0\0\x06"
                                 "DEALER"
                                 "\x07User-Id\0\0\0\x50"
                                 "0101010101010101010101010101010101010101"
                                 "0101010101010101010101010101010101010101"
                                 "\0\x08\x93\x01\xa3get\xa1k";
    struct curve_rig *rig = *state;
    const uint8_t greeting[64] = {0xff, [9] = 0x7f, 3, 1, 'N', 'U', 'L', 'L'};
    int raw = curve_rig_raw(rig, 5, greeting, sizeof greeting);
    // libzmq takes a message only after it has sent its READY.
    size_t ready_bytes = 2 + (size_t)frames[1];
    uint8_t theirs[64 + 2];
    assert_int_equal(send(raw, frames, ready_bytes, 0), ready_bytes);
    assert_int_equal(recv(raw, theirs, sizeof theirs, MSG_WAITALL), sizeof theirs);
    assert_true(send(raw, frames + ready_bytes, sizeof frames - 1 - ready_bytes, 0) > 0);
    CURVE_RIG_UNTIL(rig, rig->taken_count == 1)
    assert_int_equal(rig->taken[0].user, -1);
    assert_string_equal(rig->taken[0].address, "127.0.0.5");
}

static void name_another_caller(struct curve_rig *rig, int user)
{
    const struct caller other = {.kind = CREDENTIAL_KEY,
                                 .credential =
                                     view_of(rig->users[1].public_key, CURVE_KEY_BYTES)};
    struct cs_buffer message = {};
    void *socket = curve_rig_connect(rig, user);
    caller_pack(&message, &other);
    buffer_append(&message, "\x93\x01\xa3get\xa1k", 8);
    assert_true(zmq_send(socket, message.data, message.bytes, 0) > 0);
    buffer_fini(&message);
    curve_rig_expect(rig, socket, 0, CS_MALFORMED);
}

static void a_user_cannot_name_a_caller_as_the_http_workers_do(void **state)
{
    name_another_caller(*state, 0);
}

static void nor_can_a_plain_client(void **state)
{
    name_another_caller(*state, -1);
}

static void encryption_does_not_lower_the_size_of_a_frame(void **state)
{
    struct curve_rig *rig = *state;
    void *socket = curve_rig_connect(rig, 0);
    void *bytes = calloc(1, LIMIT_CLIENT_FRAME_BYTES);
    assert_int_equal(zmq_send(socket, bytes, LIMIT_CLIENT_FRAME_BYTES, 0),
                     LIMIT_CLIENT_FRAME_BYTES);
    free(bytes);
    curve_rig_expect(rig, socket, 0, CS_TOO_LARGE);
}

static void a_revoked_key_gets_its_last_response_and_loses_its_connections(void **state)
{
    struct curve_rig *rig = *state;
    void *ended[3];
    void *revoked = connect_monitored(rig, 0, ZMQ_EVENT_DISCONNECTED, &ended[0]);
    void *other = connect_monitored(rig, 1, ZMQ_EVENT_DISCONNECTED, &ended[1]);
    (void)connect_monitored(rig, 0, ZMQ_EVENT_DISCONNECTED, &ended[2]); // it stays silent
    const struct curve_rig_taken *watch = curve_rig_ask(rig, revoked, 1, "watch");
    const struct curve_rig_taken *get = curve_rig_ask(rig, other, 1, "get");
    CURVE_RIG_UNTIL(rig, rig->judged_count == 3)
    rig->verdicts[0] = ZAP_REFUSE;
    router_note_revocation(rig->router);
    router_tick(rig->router, clock_now_ms());
    assert_true(router_next_tick_ms(rig->router) < clock_now_ms() + LATER_MS);
    curve_rig_respond(rig, watch, CS_UNAUTHORIZED);
    curve_rig_expect(rig, revoked, 1, CS_UNAUTHORIZED);
    rig->skipped_ms = LATER_MS;
    CURVE_RIG_UNTIL(rig,
                    curve_rig_is_readable(ended[0]) && curve_rig_is_readable(ended[2]))
    curve_rig_respond(rig, get, CS_OK);
    curve_rig_expect(rig, other, 1, CS_OK);
    assert_false(curve_rig_is_readable(ended[1]));
    assert_int_equal(router_next_tick_ms(rig->router), UINT64_MAX);
}

static int failing_binds;

/* libzmq closes a port in the background, so the next bind fails only now and then. */
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
int zmq_bind(void *socket, const char *endpoint)
{
    int (*next)(void *, const char *) = nullptr;
    void *found = dlsym(RTLD_NEXT, "zmq_bind");
    memcpy(&next, &found, sizeof next);
    if (failing_binds == 0) {
        return next(socket, endpoint);
    }
    failing_binds--;
    errno = EADDRINUSE;
    return -1;
}

static void a_new_key_ends_watches_and_opens_the_port_again(void **state)
{
    struct curve_rig *rig = *state;
    void *old = curve_rig_connect(rig, 0);
    const struct curve_rig_taken *watch = curve_rig_ask(rig, old, 1, "watch");
    router_change_key(rig->router, rig->server.secret_key, clock_now_ms());
    assert_int_equal(rig->taken_count, 1); // the same key changes nothing
    rig->server = rig->users[3];
    router_change_key(rig->router, rig->server.secret_key,
                      clock_now_ms() + CURVE_RIG_PATIENCE_MS);
    assert_int_equal(rig->taken_count, 2);
    assert_int_equal(rig->taken[1].operation, OP_CANCEL);
    curve_rig_respond(rig, watch, CS_OK);
    curve_rig_expect(rig, old, 1, CS_STOPPING);
    curve_rig_send(old, 2, "get");
    curve_rig_expect(rig, old, 2, CS_STOPPING);
    failing_binds = 1;
    rig->skipped_ms = CURVE_RIG_PATIENCE_MS + LATER_MS;
    CURVE_RIG_UNTIL(rig, curve_rig_refusals(rig, REFUSED_SERVER_KEY) > 0)
    assert_int_equal(curve_rig_ask(rig, curve_rig_connect(rig, 1), 1, "get")->user, 1);
    assert_int_equal(router_next_tick_ms(rig->router), UINT64_MAX);
}

#define PLAIN_TEST(name)                                                                 \
    cmocka_unit_test_setup_teardown(name, curve_rig_open_plain, curve_rig_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CURVE_RIG_TEST(a_chosen_routing_id_is_refused_in_words),
        CURVE_RIG_TEST(no_user_takes_over_the_routing_id_of_a_watcher),
        CURVE_RIG_TEST(no_user_inherits_the_responses_of_a_closed_connection),
        CURVE_RIG_TEST(a_response_after_a_receive_first_looks_for_closed_connections),
        cmocka_unit_test(
            a_late_message_does_not_claim_the_next_connection_of_its_descriptor),
        CURVE_RIG_TEST(a_message_without_a_user_id_closes_its_connection),
        PLAIN_TEST(a_plain_port_ignores_the_user_id_of_a_client),
        CURVE_RIG_TEST(a_user_cannot_name_a_caller_as_the_http_workers_do),
        PLAIN_TEST(nor_can_a_plain_client),
        CURVE_RIG_TEST(encryption_does_not_lower_the_size_of_a_frame),
        CURVE_RIG_TEST(a_revoked_key_gets_its_last_response_and_loses_its_connections),
        CURVE_RIG_TEST(a_new_key_ends_watches_and_opens_the_port_again),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
