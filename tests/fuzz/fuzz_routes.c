/*
 * routes: what a client may send over one connection, through civetweb's callbacks on a
 * connection of ours, up to an engine that answers as the input says.
 *
 *   - One reply, and it is one: head lines whole, Content-Length right, nothing behind it. It
 *     has a date, and no cache may keep it.
 *   - A connection is kept only if it is beyond doubt where the request ended, and exactly
 *     that much was read.
 *   - What reaches the engine unpacks; its key is the path's, its value the body's.
 *   - A write whose answer did not come is 504 and nothing else; 503 and 429 are never said
 *     of a write that may have been applied.
 *
 *   input  reply's status, flags, revisions, seat, size of its value, then HTTP
 */
#include "fuzz/fake_http.h"
#include "fuzz/input.h"
#include "protocol/wire/command.h"

#include "base/text.h"
#include "front/rest/rest.h"
#include "front/rest/serve.h"
#include "net/http/feed.h"
#include "net/http/streams.h"
#include "protocol/wire/client_request.h"
#include "protocol/wire/client_response.h"
#include "unit/support/scripted_inproc.h"

#include <consens/paxos.h>

#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum { LIMIT_VALUE = 900 };

static struct engine { // what it is to do, and what it saw
    struct response reply;
    uint32_t leader_seat;
    bool is_silent;
    bool has_no_socket;
    struct response pending;
    uint32_t call_count;
    uint32_t operation;
    struct cs_buffer key;
    struct cs_buffer value;
} engine;

static struct settings settings;
static struct http http;

/* ---- the engine -------------------------------------------------------------------- */

static bool script_open(void)
{
    return !engine.has_no_socket;
}

static void see(const struct command *command)
{
    engine.operation = command->op.number;
    engine.key.bytes = 0;
    engine.value.bytes = 0;
    buffer_append(&engine.key, command->op.key.data, command->op.key.bytes);
    buffer_append(&engine.value, command->op.value.data, command->op.value.bytes);
}

/* As a node reads it, and what it answers as the worker reads that. */
static void script_ask(const struct request *request)
{
    if (request->command.op.number == OP_WATCH) {
        return;
    }
    static struct cs_buffer packed;
    struct client_message message;
    struct request taken;
    const char *reason = NULL;
    struct response reply = engine.reply;
    reply.is_list = request->command.op.number == OP_LIST;
    reply.result.value.bytes = reply.is_list ? 0 : reply.result.value.bytes;
    reply.detail = reply.result.value;
    if (request->command.op.number == OP_SNAPSHOT) {
        // It has one part, and is written by the time of a second request.
        reply.result.status = engine.call_count > 0 ? CS_OK : reply.result.status;
        reply.snapshot_slot = 1;
        reply.snapshot_bytes = reply.result.value.bytes;
    }
    reply.result.has_value =
        reply.result.status == CS_OK && op_row_of(request->command.op.number)->has_value;
    reply.sends_lag = request->consistency == REQUEST_LOCAL;
    if (engine.leader_seat < settings.node_count) {
        reply.leader = view_of_text(settings.nodes[engine.leader_seat].name);
    }
    packed.bytes = 0;
    client_request_pack(&packed, request);
    CHECK(client_message_open(view_of_buffer(&packed), NULL, &message, &reason));
    taken = *client_message_take(&message);
    CHECK(command_is_valid(&taken.command));
    engine.call_count++;
    see(&taken.command);
    packed.bytes = 0;
    response_pack(&packed, &reply);
    CHECK(response_unpack(view_of_buffer(&packed), &engine.pending));
}

/* A server that stops does not wait for the deadline of a silent engine. */
static bool script_respond(struct response *out_response)
{
    http.is_stopping = http.is_stopping || engine.is_silent;
    *out_response = engine.pending;
    return engine.call_count > 0 && !engine.is_silent;
}

/* ---- the rest of the server -------------------------------------------------------- */

bool streams_add(struct streams *streams,
                 struct connection *connection,
                 struct http_stream *source,
                 enum stream_framing framing,
                 struct refusal *refusal)
{
    (void)streams;
    (void)connection;
    (void)framing;
    (void)source->begin(source, 0);
    return refuse(refusal, CS_OVERLOADED, "no streams");
}

static bool is_drained;

void listener_drain(struct listener *listener, struct connection *connection)
{
    (void)listener, (void)connection;
    is_drained = true;
}

void listener_keep(struct listener *listener, struct connection *connection)
{
    (void)listener, (void)connection;
}

void listener_drop(struct listener *listener, struct connection *connection)
{
    listener_keep(listener, connection);
}

/* ---- what was answered ------------------------------------------------------------- */

struct answered {
    int status;
    bool is_kept;
    bool has_length;
    bool has_date;
    bool is_for_caches;
    uint64_t length;
    size_t head_bytes; // with the 100 that may go before
};

static struct cs_view line_at(struct cs_view rest)
{
    for (size_t i = 0; i + 1 < rest.bytes; i++) {
        if (rest.data[i] == '\r' || rest.data[i] == '\n') {
            CHECK(rest.data[i] == '\r');
            CHECK(rest.data[i + 1] == '\n');
            return view_of(rest.data, i);
        }
        CHECK(rest.data[i] >= 0x20);
        CHECK(rest.data[i] < 0x7f);
    }
    CHECK(false); // a head that does not end
    return rest;
}

static void take_line(struct cs_view line, struct answered *answered)
{
    const uint8_t *colon = memchr(line.data, ':', line.bytes);
    CHECK(colon != NULL);
    struct cs_view name = view_of(line.data, (size_t)(colon - line.data));
    struct cs_view value = text_trim(view_of(colon + 1, line.bytes - name.bytes - 1));
    CHECK(name.bytes > 0);
    if (view_is_text(name, "Content-Length")) {
        CHECK(!answered->has_length);
        answered->has_length = true;
        CHECK(text_parse_u64(value, &answered->length));
    } else if (view_is_text(name, "Date")) {
        answered->has_date = value.bytes == strlen("Tue, 22 Dec 2026 03:33:59 GMT");
    } else if (view_is_text(name, "Cache-Control")) {
        answered->is_for_caches = !view_is_text(value, "no-store");
    } else if (view_is_text(name, "Connection")) {
        answered->is_kept = view_is_text(value, "keep-alive");
        CHECK(answered->is_kept || view_is_text(value, "close"));
    }
}

static struct answered take_answer(struct cs_view written)
{
    static const char go_on[] = "HTTP/1.1 100 Continue\r\n\r\n";
    struct answered answered = {.is_for_caches = true};
    size_t from = 0;
    if (written.bytes >= sizeof go_on - 1 &&
        memcmp(written.data, go_on, sizeof go_on - 1) == 0) {
        from = sizeof go_on - 1;
    }
    CHECK(written.bytes > from + 13);
    CHECK(memcmp(written.data + from, "HTTP/1.1 ", 9) == 0);
    uint64_t status = 0;
    CHECK(text_parse_u64(view_of(written.data + from + 9, 3), &status));
    answered.status = (int)status;
    struct cs_view line = line_at(view_of(written.data + from, written.bytes - from));
    while (line.bytes > 0) {
        from += line.bytes + 2;
        line = line_at(view_of(written.data + from, written.bytes - from));
        if (line.bytes > 0) {
            take_line(line, &answered);
        }
    }
    CHECK(answered.has_date);
    // Only the built-in files may be cached.
    CHECK(!answered.is_for_caches || (engine.call_count == 0 && status < 400));
    answered.head_bytes = from + 2;
    return answered;
}

static void
check_size(const struct answered *answered, struct cs_view written, const char *method)
{
    size_t body_bytes = written.bytes - answered->head_bytes;
    bool is_bare =
        answered->status == 304 || (method != NULL && strcmp(method, "HEAD") == 0);
    CHECK(answered->has_length || is_bare);
    CHECK(body_bytes == (is_bare ? 0 : answered->length));
}

/* ---- what was asked ---------------------------------------------------------------- */

/* The raw path's key, decoded by hand. False: it has none. */
static bool decode_key(const char *path, struct cs_buffer *out)
{
    out->bytes = 0;
    // "http://host" has an empty path.
    path += strncmp(path, "/-/kv/", 6) == 0 ? 6 : path[0] == '/';
    for (size_t i = 0; path[i] != '\0' && path[i] != '?'; i++) {
        unsigned byte = (uint8_t)path[i];
        if (byte == '%') {
            char digits[3] = {path[i + 1], path[i + 1] == '\0' ? '\0' : path[i + 2], 0};
            if (strspn(digits, "0123456789abcdefABCDEF") != 2) {
                return false;
            }
            byte = (unsigned)strtoul(digits, NULL, 16);
            i += 2;
        }
        uint8_t small = (uint8_t)byte;
        buffer_append(out, &small, 1);
    }
    return true;
}

static const char *path_of(const struct mg_request_info *info)
{
    const char *path = info->request_uri;
    if (path[0] != '/') {
        path += strlen("http://");
        path += strcspn(path, "/?");
    }
    return path;
}

/* The node parses a request with such a target by itself, even if civetweb has refused it. */
static bool is_reparsed(const char *target)
{
    bool has_line_end = false;
    for (const char *at = target; (at = strchr(at, '%')) != NULL; at++) {
        has_line_end = has_line_end || (at[1] == '0' && strspn(at + 2, "aAdD") > 0);
    }
    return parse_is_absolute(target) || (target[0] == '/' && has_line_end);
}

static void check_call(const struct mg_connection *conn)
{
    static struct cs_buffer key;
    const char *path = path_of(&conn->info);
    if (strncmp(path, "/-/", 3) == 0 && strncmp(path, "/-/kv/", 6) != 0) {
        return; // it names a user or a member, if anything
    }
    CHECK(op_takes(engine.operation, TAKES_KEY));
    CHECK(decode_key(path, &key));
    // ?prefix= goes on behind a folder.
    CHECK(key.bytes == engine.key.bytes ||
          (op_takes(engine.operation, TAKES_PREFIX) && key.bytes < engine.key.bytes));
    CHECK(key.bytes == 0 || memcmp(key.data, engine.key.data, key.bytes) == 0);
    CHECK(engine.value.bytes <= LIMIT_VALUE);
    CHECK((engine.operation == OP_PUT) ==
          (strcmp(conn->info.request_method, "PUT") == 0));
    bool is_sized = op_takes(engine.operation, TAKES_VALUE) && !conn->is_chunked;
    if (is_sized && engine.value.bytes > 0) {
        CHECK(engine.value.bytes <= conn->behind_head.bytes);
        CHECK(memcmp(engine.value.data, conn->behind_head.data, engine.value.bytes) == 0);
    }
}

static void check_outcome(const struct answered *answered)
{
    bool is_write = engine.call_count > 0 && op_is_write(engine.operation);
    bool is_refused = answered->status == 503 || answered->status == 429;
    CHECK(engine.call_count <=
          2); // with two revisions in If-Match; the engine repeats itself
    if (is_write && engine.is_silent) {
        CHECK(answered->status == 504);
    } else if (is_write) {
        CHECK(answered->status == status_http(engine.reply.result.status) ||
              status_http(engine.reply.result.status) == 200 ||
              engine.operation == OP_TXN || op_changes_users(engine.operation));
        CHECK(!is_refused || status_applied(engine.reply.result.status) == CS_APPLIED_NO);
    }
}

static void check_end(const struct mg_connection *conn,
                      const struct answered *answered,
                      struct cs_view bytes,
                      size_t unread_bytes)
{
    size_t end = 0;
    CHECK(answered->is_kept == !is_drained);
    CHECK(conn->is_closing || (!conn->is_chunked && conn->content_left == 0));
    if (answered->is_kept) {
        CHECK(fake_find_end(bytes, &end));
        bool has_empty_line = view_begins_with(
            view_of(bytes.data + end, bytes.bytes - end), view_of_text("\r\n"));
        CHECK(end + (has_empty_line ? 2 : 0) == bytes.bytes - unread_bytes);
    }
}

/* ---- one request ------------------------------------------------------------------- */

static void set_up_settings(void)
{
    settings.node_count = 3;
    settings.node_index = 1;
    settings.limit_value_bytes = LIMIT_VALUE;
    settings.http_threads = 4;
    for (int i = 0; i < 3; i++) {
        (void)snprintf(settings.nodes[i].name, sizeof settings.nodes[i].name, "n%d",
                       i + 1);
    }
}

static void take_engine(struct input *input)
{
    uint8_t status = input_take_byte(input);
    uint8_t flags = input_take_byte(input);
    engine.call_count = 0;
    engine.is_silent = (flags & 1) != 0;
    engine.has_no_socket = (flags & 2) != 0;
    engine.reply = (struct response){
        .result.status = (enum cs_status)(status % CS_STATUS_COUNT),
        .revision = input_take_byte(input),
        .lag_ms = 3,
    };
    engine.leader_seat = input_take_below(input, PAXOS_MEMBERS_MAX + 1);
    if (engine.reply.result.status == CS_NOT_MODIFIED) {
        engine.reply.result.status = CS_OK; // the engine knows nothing of 304
    }
    engine.reply.result.item_revision = input_take_byte(input) % 8;
    engine.reply.result.value = input_take(input, input_take_byte(input));
    settings.log_durability = flags >> 4 & 1;
}

/* The socket has no input, so a body that has not arrived with the head is late at once. */
static size_t serve(struct mg_connection *conn,
                    enum fake_head head,
                    int http_status,
                    struct cs_view sent)
{
    int ends[2];
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends) == 0);
    struct connection connection = {.descriptor = ends[0],
                                    .head_bytes = sent.bytes - conn->body.bytes};
    buffer_append(&connection.input, sent.data, sent.bytes);
    struct feed feed = {.worker = worker_new(&http),
                        .test = FEED_PASSED,
                        .serving = &connection,
                        .parser.base = conn->head};
    worker_begin(feed.worker);
    is_drained = false;
    if (head == FAKE_HEAD_GOOD) {
        feed_serve(&feed, conn);
    } else if (head == FAKE_HEAD_BAD) {
        feed_serve_error(&feed, conn, http_status);
    }
    CHECK((feed.serving != NULL) == (head == FAKE_HEAD_UNROUTED));
    feed_end_connection(&feed, conn);
    while (connection.job != NULL) {
        http.is_ending = true; // so that it does not wait for an unwanted body either
        connection.job->client.wake(&connection.job->client);
        worker_turn(feed.worker);
    }
    worker_end(feed.worker);
    worker_destroy(&feed.worker);
    uint8_t piece[4096];
    for (ssize_t got = 0; (got = read(ends[1], piece, sizeof piece)) > 0;) {
        buffer_append(&conn->written, piece, (size_t)got);
    }
    size_t unread_bytes = connection.input.bytes;
    buffer_fini(&connection.input);
    (void)close(ends[0]);
    (void)close(ends[1]);
    return unread_bytes;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct input input = input_over(data, bytes);
    static const struct progress progress = {.is_over = true};
    static struct rest rest = {.settings = &settings,
                               .version = "1-fuzz",
                               .progress = &progress};
    http = (struct http){.settings = &settings,
                         .fronts = {.handler = &rest_handler, .context = &rest}};
    struct mg_connection conn;
    set_up_settings();
    parse_allow_tabs();
    take_engine(&input);
    atomic_store(&http.is_stopping, input_take_byte(&input) == 1);
    struct cs_view sent = input_rest(&input);
    int http_status = 0;
    enum fake_head head = fake_open(&conn, sent, &http_status);
    if (head != FAKE_HEAD_INCOMPLETE) {
        size_t unread_bytes = serve(&conn, head, http_status, sent);
        struct answered answered = take_answer(view_of_buffer(&conn.written));
        bool is_served = head != FAKE_HEAD_BAD ||
                         (http_status == 400 && conn.info.http_version != NULL &&
                          is_reparsed(conn.info.request_uri));
        CHECK(is_served || (conn.is_closing && is_drained));
        const char *method = is_served ? conn.info.request_method : NULL;
        check_size(&answered, view_of_buffer(&conn.written), method);
        check_outcome(&answered);
        check_end(&conn, &answered, sent, unread_bytes);
        if (engine.call_count > 0) {
            check_call(&conn);
        }
    }
    fake_close(&conn);
    return 0;
}
