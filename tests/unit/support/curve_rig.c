#include "unit/support/curve_rig.h"

#include "base/socket.h"
#include "net/overrides/seam.h"
#include "protocol/wire/client_response.h"
#include "unit/support/held_port.h"

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int find_user(const struct curve_rig *rig, const struct caller *caller)
{
    for (int user = 0; caller->kind == CREDENTIAL_KEY && user < CURVE_RIG_USERS; user++) {
        struct cs_view key = view_of(rig->users[user].public_key, CURVE_KEY_BYTES);
        if (view_compare(caller->credential, key) == 0) {
            return user;
        }
    }
    assert_int_equal(caller->kind, CREDENTIAL_NONE);
    return -1;
}

static enum zap_verdict
// NOLINTNEXTLINE(readability-non-const-parameter): the type of the callback
identify(void *context, const struct caller *caller, uint64_t *mark)
{
    struct curve_rig *rig = context;
    int user = find_user(rig, caller);
    rig->judged_count += mark != nullptr;
    return user >= 0 ? rig->verdicts[user] : ZAP_REFUSE;
}

static void take(void *context, uint64_t client, struct request *request)
{
    struct curve_rig *rig = context;
    struct cs_view address = request->caller.address;
    assert_true(rig->taken_count < CURVE_RIG_TAKEN_MAX);
    struct curve_rig_taken *taken = &rig->taken[rig->taken_count++];
    *taken = (struct curve_rig_taken){.client = client,
                                      .operation = request->command.op.number,
                                      .user = find_user(rig, &request->caller)};
    assert_true(address.bytes < sizeof taken->address);
    if (address.bytes > 0) {
        memcpy(taken->address, address.data, address.bytes);
    }
}

static void reserve_port(struct curve_rig *rig)
{
    const struct held_port port = held_port_take();
    rig->raws[rig->raw_count++] = port.holder;
    rig->port = port.number;
    (void)snprintf(rig->endpoint, sizeof rig->endpoint, "tcp://127.0.0.1:%u", rig->port);
}

static struct curve_pair pair_of(int number)
{
    uint8_t secret[CURVE_KEY_BYTES];
    memset(secret, number, sizeof secret);
    return curve_pair_of(secret);
}

static struct curve_rig *open_rig(bool is_curve)
{
    seam_catch_listen(nullptr); // links its recv(), for which a sanitizer has a stand-in
    struct curve_rig *rig = calloc(1, sizeof *rig);
    struct error error = {};
    assert_non_null(rig);
    (void)signal(SIGPIPE, SIG_IGN);
    rig->context = zmq_ctx_new();
    rig->client_context = zmq_ctx_new();
    rig->zap = zap_open(rig->context, &error);
    assert_non_null(rig->zap);
    rig->handler = (struct router_handler){rig, take, identify};
    rig->server = pair_of(100);
    for (int user = 0; user < CURVE_RIG_USERS; user++) {
        rig->users[user] = pair_of(user + 1);
        rig->verdicts[user] = ZAP_ADMIT;
    }
    for (uint32_t reason = 0; reason < REFUSAL_REASONS; reason++) {
        rig->refusals_before[reason] = refusals_count(CURVE_PORT_CLIENT, reason);
    }
    reserve_port(rig);
    struct router_settings settings = {.number = ROUTERS_MAX - 1,
                                       .endpoint = rig->endpoint,
                                       .value_bytes_max = LIMIT_VALUE_BYTES,
                                       .curve = {.zap = is_curve ? rig->zap : nullptr,
                                                 .port = CURVE_PORT_CLIENT,
                                                 .handler = rig->handler}};
    memcpy(settings.curve.secret_key, rig->server.secret_key, CURVE_KEY_BYTES);
    rig->router = router_open(rig->context, &settings, error.text, sizeof error.text);
    assert_non_null(rig->router);
    return rig;
}

int curve_rig_open(void **state)
{
    *state = open_rig(true);
    return 0;
}

int curve_rig_open_plain(void **state)
{
    *state = open_rig(false);
    return 0;
}

int curve_rig_close(void **state)
{
    struct curve_rig *rig = *state;
    while (rig->socket_count > 0) {
        curve_rig_hang_up(rig, rig->sockets[0]);
    }
    for (uint32_t i = 0; i < rig->raw_count; i++) {
        (void)close(rig->raws[i]);
    }
    (void)zmq_ctx_term(rig->client_context);
    router_close(&rig->router);
    zap_close(&rig->zap);
    (void)zmq_ctx_term(rig->context);
    free(rig);
    return 0;
}

void curve_rig_turn(struct curve_rig *rig)
{
    (void)poll(nullptr, 0, 1);
    uint64_t now_ms = clock_now_ms() + rig->skipped_ms;
    router_read_monitor(rig->router, &rig->handler);
    zap_receive(rig->zap, now_ms);
    while (router_receive(rig->router, &rig->handler) > 0) {
    }
    zap_retry(rig->zap, now_ms);
    router_tick(rig->router, now_ms);
}

uint64_t curve_rig_refusals(const struct curve_rig *rig, enum refusal_reason reason)
{
    return refusals_count(CURVE_PORT_CLIENT, reason) - rig->refusals_before[reason];
}

static void *add_socket(struct curve_rig *rig, int type)
{
    void *socket = zmq_socket(rig->client_context, type);
    assert_non_null(socket);
    assert_true(rig->socket_count < CURVE_RIG_SOCKETS_MAX);
    rig->sockets[rig->socket_count++] = socket;
    socket_set(socket, ZMQ_LINGER, 0);
    return socket;
}

static void set_key(void *socket, int option, const uint8_t key[CURVE_KEY_BYTES])
{
    assert_int_equal(zmq_setsockopt(socket, option, key, CURVE_KEY_BYTES), 0);
}

void *curve_rig_socket(struct curve_rig *rig, int user)
{
    void *socket = add_socket(rig, ZMQ_DEALER);
    socket_set(socket, ZMQ_RECONNECT_IVL, 10);
    if (user >= 0) {
        set_key(socket, ZMQ_CURVE_SERVERKEY, rig->server.public_key);
        set_key(socket, ZMQ_CURVE_PUBLICKEY, rig->users[user].public_key);
        set_key(socket, ZMQ_CURVE_SECRETKEY, rig->users[user].secret_key);
    }
    return socket;
}

void *curve_rig_connect(struct curve_rig *rig, int user)
{
    void *socket = curve_rig_socket(rig, user);
    assert_int_equal(zmq_connect(socket, rig->endpoint), 0);
    return socket;
}

void curve_rig_hang_up(struct curve_rig *rig, void *socket)
{
    for (uint32_t i = 0; i < rig->socket_count; i++) {
        if (rig->sockets[i] == socket) {
            rig->sockets[i] = rig->sockets[--rig->socket_count];
        }
    }
    // A monitor without its reader would block the I/O thread.
    (void)zmq_socket_monitor(socket, nullptr, 0);
    (void)zmq_close(socket);
}

void *curve_rig_monitor(struct curve_rig *rig, void *socket, int events)
{
    static uint32_t count;
    char name[64];
    (void)snprintf(name, sizeof name, "inproc://events-%u", count++);
    assert_int_equal(zmq_socket_monitor(socket, name, events), 0);
    void *monitor = add_socket(rig, ZMQ_PAIR);
    assert_int_equal(zmq_connect(monitor, name), 0);
    return monitor;
}

bool curve_rig_is_readable(void *socket)
{
    zmq_pollitem_t item = {.socket = socket, .events = ZMQ_POLLIN};
    return zmq_poll(&item, 1, 0) > 0;
}

void curve_rig_send(void *socket, uint8_t id, const char *op)
{
    char bytes[32];
    bool has_key = strcmp(op, "cancel") != 0;
    int count = snprintf(bytes, sizeof bytes, "%c%c%c%s%s", has_key ? 0x93 : 0x92, id,
                         0xa0 + (int)strlen(op), op, has_key ? "\xa1k" : "");
    assert_int_equal(zmq_send(socket, bytes, (size_t)count, ZMQ_DONTWAIT), count);
}

const struct curve_rig_taken *
curve_rig_ask(struct curve_rig *rig, void *socket, uint8_t id, const char *op)
{
    uint32_t index = rig->taken_count;
    curve_rig_send(socket, id, op);
    CURVE_RIG_UNTIL(rig, rig->taken_count > index)
    return &rig->taken[index];
}

void curve_rig_respond(struct curve_rig *rig,
                       const struct curve_rig_taken *taken,
                       enum cs_status status)
{
    assert_int_equal(router_number_of(taken->client), ROUTERS_MAX - 1);
    router_respond(rig->router, taken->client,
                   &(struct response){.result.status = status});
}

void curve_rig_expect(struct curve_rig *rig,
                      void *socket,
                      uint8_t id,
                      enum cs_status status)
{
    uint8_t bytes[1024];
    struct response response;
    CURVE_RIG_UNTIL(rig, curve_rig_is_readable(socket))
    int count = zmq_recv(socket, bytes, sizeof bytes, 0);
    assert_in_range(count, 1, sizeof bytes);
    assert_true(response_unpack(view_of(bytes, (size_t)count), &response));
    assert_int_equal(response.id, id);
    assert_int_equal(response.result.status, status);
}

int curve_rig_raw(struct curve_rig *rig, uint8_t host, const void *bytes, size_t count)
{
    const struct sockaddr_in from = {.sin_family = AF_INET,
                                     .sin_addr.s_addr =
                                         htonl(INADDR_LOOPBACK - 1 + host)};
    const struct sockaddr_in to = {.sin_family = AF_INET,
                                   .sin_port = htons(rig->port),
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int raw = socket(AF_INET, SOCK_STREAM, 0);
    assert_true(rig->raw_count < CURVE_RIG_RAW_MAX);
    rig->raws[rig->raw_count++] = raw;
    assert_int_equal(bind(raw, (const void *)&from, sizeof from), 0);
    assert_int_equal(connect(raw, (const void *)&to, sizeof to), 0);
    struct pollfd greeted = {.fd = raw, .events = POLLIN};
    assert_int_equal(poll(&greeted, 1, CURVE_RIG_PATIENCE_MS), 1);
    assert_int_equal(write(raw, bytes, count), count);
    return raw;
}

bool curve_rig_has_ended(int raw)
{
    uint8_t bytes[512];
    ssize_t count = 1;
    while (count > 0) {
        count = recv(raw, bytes, sizeof bytes, MSG_DONTWAIT);
    }
    return count == 0 || errno != EAGAIN;
}
