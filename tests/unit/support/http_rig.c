#include "unit/support/http_rig.h"

#include "base/clock.h"
#include "protocol/wire/client_request.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>
#include <zmq.h>

#include <cmocka.h>

enum { ENGINE_POLL_MS = 20 };

static void *run_engine(void *rig_pointer);
static void open_port(struct rig *rig);
static void take_one(void *context, uint64_t client, struct request *request);
static void tell_line(struct rig *rig);
static void note_seen(struct rig *rig, const struct request *request);
static size_t receive_some(int connection, void *to, size_t room);
static void receive_head(int connection, struct rig_response *response);

uint32_t rig_worker_count = 1;

void rig_start(struct rig *rig)
{
    rig_start_with(rig, RIG_THREADS);
}

void rig_start_with(struct rig *rig, uint32_t threads)
{
    memset(rig, 0, sizeof(*rig));
    rig->zmq_context = zmq_ctx_new();
    assert_non_null(rig->zmq_context);
    assert_int_equal(pthread_mutex_init(&rig->lock, NULL), 0);
    rig->settings.node_count = 3;
    rig->settings.node_index = 1;
    rig->settings.http_threads = threads;
    rig->settings.http_worker_count = rig_worker_count;
    rig->settings.limit_key_bytes = LIMIT_SHORT_KEY_BYTES;
    rig->settings.limit_value_bytes = RIG_LIMIT_VALUE_BYTES;
    for (int i = 0; i < 3; i++) {
        struct settings_node *node = &rig->settings.nodes[i];
        (void)snprintf(node->name, sizeof(node->name), "n%d", i + 1);
        (void)snprintf(node->http, sizeof(node->http), "127.0.0.1:0");
    }
    open_port(rig);
    assert_int_equal(pthread_create(&rig->engine, NULL, run_engine, rig), 0);
    atomic_store(&rig->progress.is_over, true);
    struct error error = {0};
    int code = 0;
    rig->rest = rest_new(rig->zmq_context, &rig->settings, "0.1-test", &rig->progress);
    assert_non_null(rig->rest);
    rig->http =
        http_start(&rig->settings,
                   &(struct http_fronts){.handler = &rest_handler, .context = rig->rest},
                   &code, &error);
    assert_string_equal(error.text, "");
    assert_non_null(rig->http);
}

void rig_stop(struct rig *rig)
{
    http_stop(&rig->http);
    rest_destroy(&rig->rest);
    atomic_store(&rig->is_ending, true);
    assert_int_equal(pthread_join(rig->engine, NULL), 0);
    router_close(&rig->port);
    assert_int_equal(zmq_ctx_term(rig->zmq_context), 0);
    buffer_fini(&rig->seen.key);
    buffer_fini(&rig->seen.value);
    buffer_fini(&rig->shown.key);
    buffer_fini(&rig->shown.value);
    (void)pthread_mutex_destroy(&rig->lock);
}

void rig_set_reply(struct rig *rig, const struct response *reply)
{
    (void)pthread_mutex_lock(&rig->lock);
    rig->reply = *reply;
    rig->is_silent = false;
    (void)pthread_mutex_unlock(&rig->lock);
}

void rig_set_silent(struct rig *rig, bool is_silent)
{
    (void)pthread_mutex_lock(&rig->lock);
    rig->is_silent = is_silent;
    (void)pthread_mutex_unlock(&rig->lock);
}

bool rig_tell(struct rig *rig, const struct response *line)
{
    bool is_told = false;
    (void)pthread_mutex_lock(&rig->lock);
    assert_true(rig->has_watcher);
    rig->line = line;
    (void)pthread_mutex_unlock(&rig->lock);
    while (!is_told) {
        (void)poll(NULL, 0, 1);
        (void)pthread_mutex_lock(&rig->lock);
        is_told = rig->line == NULL;
        (void)pthread_mutex_unlock(&rig->lock);
    }
    return rig->is_line_taken;
}

uint32_t rig_seen_count(struct rig *rig)
{
    (void)pthread_mutex_lock(&rig->lock);
    uint32_t count = rig->seen.count;
    (void)pthread_mutex_unlock(&rig->lock);
    return count;
}

const struct rig_seen *rig_seen(struct rig *rig)
{
    struct rig_seen *shown = &rig->shown;
    shown->key.bytes = 0;
    shown->value.bytes = 0;
    (void)pthread_mutex_lock(&rig->lock);
    shown->count = rig->seen.count;
    shown->request = rig->seen.request;
    buffer_append(&shown->key, rig->seen.key.data, rig->seen.key.bytes);
    buffer_append(&shown->value, rig->seen.value.data, rig->seen.value.bytes);
    (void)pthread_mutex_unlock(&rig->lock);
    return shown;
}

int rig_connect(struct rig *rig)
{
    int connection = socket(AF_INET, SOCK_STREAM, 0);
    assert_true(connection >= 0);
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_port = htons((uint16_t)http_port(rig->http)),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    assert_int_equal(connect(connection, (const void *)&to, sizeof(to)), 0);
    return connection;
}

void rig_send(int connection, const void *bytes, size_t count)
{
    const char *at = bytes;
    while (count > 0) {
        ssize_t sent = send(connection, at, count, MSG_NOSIGNAL);
        if (sent < 0) {
            return; // the server has closed: what it said before is still to be read
        }
        at += sent;
        count -= (size_t)sent;
    }
}

void rig_send_text(int connection, const char *text)
{
    rig_send(connection, text, strlen(text));
}

void rig_receive(int connection, struct rig_response *response, bool has_body)
{
    response->body.bytes = 0;
    receive_head(connection, response);
    if (response->status >= 200) { // whatever the answer is
        assert_non_null(response_field(response, "Date"));
        const char *caching = response_field(response, "Cache-Control");
        assert_non_null(caching);
        assert_string_equal(caching, "no-store");
    }
    const char *length = response_field(response, "Content-Length");
    size_t want = has_body && length != NULL ? (size_t)strtoul(length, NULL, 10) : 0;
    while (response->body.bytes < want) {
        size_t left = want - response->body.bytes;
        uint8_t *to = buffer_extend(&response->body, left);
        size_t got = receive_some(connection, to, left);
        response->body.bytes -= left - got;
        assert_true(got > 0);
    }
}

bool rig_is_closed(int connection, int wait_ms)
{
    struct pollfd poller = {.fd = connection, .events = POLLIN};
    char byte = 0;
    return poll(&poller, 1, wait_ms) == 1 && recv(connection, &byte, 1, 0) <= 0;
}

void rig_ask(struct rig *rig, const char *text, struct rig_response *response)
{
    int connection = rig_connect(rig);
    rig_send_text(connection, text);
    rig_receive(connection, response, strncmp(text, "HEAD ", 5) != 0);
    (void)close(connection);
}

const char *response_field(struct rig_response *response, const char *name)
{
    size_t name_bytes = strlen(name);
    const char *line = strstr(response->head, "\r\n");
    for (; line != NULL; line = strstr(line + 2, "\r\n")) {
        const char *field = line + 2;
        if (strncasecmp(field, name, name_bytes) == 0 && field[name_bytes] == ':') {
            const char *from = field + name_bytes + 1;
            from += strspn(from, " ");
            size_t bytes = strcspn(from, "\r");
            assert_true(bytes < sizeof(response->field));
            memcpy(response->field, from, bytes);
            response->field[bytes] = '\0';
            return response->field;
        }
    }
    return NULL;
}

const char *response_text(struct rig_response *response)
{
    buffer_append(&response->body, "", 1);
    response->body.bytes--;
    return (const char *)response->body.data;
}

void response_fini(struct rig_response *response)
{
    buffer_fini(&response->body);
}

static void open_port(struct rig *rig)
{
    struct error error = {0};
    const struct router_settings settings = {
        .is_inner = true,
        .endpoint = CLIENT_INNER_ENDPOINT,
        .value_bytes_max = RIG_LIMIT_VALUE_BYTES,
    };
    rig->port = router_open(rig->zmq_context, &settings, error.text, sizeof error.text);
    assert_string_equal(error.text, "");
    assert_non_null(rig->port);
}

static void *run_engine(void *rig_pointer)
{
    struct rig *rig = rig_pointer;
    struct router_handler taker = {.context = rig, .take = take_one};
    zmq_pollitem_t item = {.socket = polled_use(router_socket(rig->port)),
                           .events = ZMQ_POLLIN};
    while (!atomic_load(&rig->is_ending)) {
        (void)zmq_poll(&item, 1, ENGINE_POLL_MS);
        while (router_receive(rig->port, &taker) > 0) {
        }
        tell_line(rig);
        router_tick(rig->port, 0);
    }
    return NULL;
}

static void take_one(void *context, uint64_t client, struct request *request)
{
    struct rig *rig = context;
    (void)pthread_mutex_lock(&rig->lock);
    note_seen(rig, request);
    struct response reply = rig->reply;
    reply.id = request->ticket;
    reply.leader = reply.leader.data == NULL ? view_of_text("n1") : reply.leader;
    // The answer to a CANCEL is that of the request which has waited.
    bool is_cancel = request->command.op.number == OP_CANCEL;
    bool is_watch = request->command.op.number == OP_WATCH;
    if (is_watch && (rig->is_silent || reply.event != WATCH_EVENT_NONE)) {
        rig->has_watcher = true;
        rig->watcher = client;
    }
    if (!rig->is_silent && is_watch && reply.event != WATCH_EVENT_NONE) {
        (void)router_send_event(rig->port, client, &reply);
    } else if (!rig->is_silent || is_cancel) {
        reply.event = WATCH_EVENT_NONE;
        router_respond(rig->port, client, &reply);
    }
    (void)pthread_mutex_unlock(&rig->lock);
}

static void tell_line(struct rig *rig)
{
    (void)pthread_mutex_lock(&rig->lock);
    if (rig->line != NULL && rig->line->event != WATCH_EVENT_NONE) {
        rig->is_line_taken = router_send_event(rig->port, rig->watcher, rig->line);
    } else if (rig->line != NULL) {
        struct response last = *rig->line;
        router_respond(rig->port, rig->watcher, &last);
        rig->is_line_taken = true;
    }
    rig->line = NULL;
    (void)pthread_mutex_unlock(&rig->lock);
}

static void note_seen(struct rig *rig, const struct request *request)
{
    struct rig_seen *seen = &rig->seen;
    const struct command *command = &request->command;
    seen->count++;
    seen->request = *request;
    seen->key.bytes = 0;
    seen->value.bytes = 0;
    buffer_append(&seen->key, command->op.key.data, command->op.key.bytes);
    buffer_append(&seen->value, command->op.value.data, command->op.value.bytes);
}

// 0: the server closed, or the deadline passed.
static size_t receive_some(int connection, void *to, size_t room)
{
    struct pollfd poller = {.fd = connection, .events = POLLIN};
    if (poll(&poller, 1, RIG_PATIENCE_MS) != 1) {
        return 0;
    }
    ssize_t got = recv(connection, to, room, 0);
    return got > 0 ? (size_t)got : 0;
}

static void receive_head(int connection, struct rig_response *response)
{
    size_t bytes = 0;
    char *end = NULL;
    while (end == NULL) {
        size_t room = sizeof(response->head) - 1 - bytes;
        assert_true(room > 0);
        // To the byte, so that the next reply on the connection is left alone.
        size_t got = receive_some(connection, response->head + bytes, 1);
        assert_int_equal(got, 1);
        bytes += got;
        response->head[bytes] = '\0';
        end = bytes >= 4 ? strstr(response->head + bytes - 4, "\r\n\r\n") : NULL;
    }
    assert_int_equal(sscanf(response->head, "HTTP/1.1 %d", &response->status), 1);
}
