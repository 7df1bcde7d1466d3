// also under: tsan
// The whole HTTP server over TLS, with a small front of the test's own.
#include "base/clock.h"
#include "base/log.h"
#include "base/socket.h"
#include "base/text.h"
#include "net/crypto/keyring.h"
#include "net/http/refusal.h"
#include "net/http/worker.h"
#include "unit/support/scratch.h"
#include "unit/support/tls_rig.h"

#include <openssl/err.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <unistd.h>

#include <cmocka.h>

#define GET(path) "GET " path " HTTP/1.1\r\nHost: h\r\n\r\n"

enum { LARGE_BYTES = 8 * 1024 * 1024, PART_BYTES = 100000, TEXT_BYTES = 4096 };

static struct settings settings;
static struct http *http;
static uint8_t large[LARGE_BYTES];
static atomic_int open_count; // of streams and waits
static atomic_int gone_count;
static atomic_int probed_count;

/* ---- the front --------------------------------------------------------------------- */

struct front {
    const struct http_request *request;
    struct http_reply reply;
    bool is_waiting;
};

struct source { // sends `left_bytes` and ends; with none, it stays silent
    struct http_stream stream;
    struct http_reply reply;
    size_t left_bytes;
};

static const struct http_reply *begin_stream(struct http_stream *stream,
                                             uint64_t waited_ms)
{
    (void)waited_ms;
    return &((struct source *)stream)->reply;
}

static enum http_flow read_stream(struct http_stream *stream, struct cs_buffer *out)
{
    struct source *source = (struct source *)stream;
    if (source->left_bytes == 0) {
        return HTTP_FLOW_IDLE;
    }
    size_t bytes = source->left_bytes < PART_BYTES ? source->left_bytes : PART_BYTES;
    buffer_append(out, large + LARGE_BYTES - source->left_bytes, bytes);
    source->left_bytes -= bytes;
    return source->left_bytes > 0 ? HTTP_FLOW_MORE : HTTP_FLOW_END;
}

static void destroy_stream(struct http_stream *stream)
{
    mux_stream_close(&stream->mux_stream);
    free(stream);
    open_count--;
}

static void refuse_stream(struct http_stream *stream, const struct refusal *refusal)
{
    (void)stream;
    (void)refusal;
}

static struct http_stream *open_stream(size_t bytes)
{
    struct source *source = malloc(sizeof *source);
    *source = (struct source){
        .stream = {begin_stream, read_stream, destroy_stream, .refuse = refuse_stream},
        .reply = {.status = 200, .content_fields = "", .stream = &source->stream},
        .left_bytes = bytes};
    open_count++;
    return &source->stream;
}

// False: it waits for its client to go.
static bool end_wait(struct front *front)
{
    struct http_client *client = front->request->client;
    open_count += front->is_waiting ? 0 : 1;
    front->is_waiting = true;
    if (client->check(client, true) != HTTP_GONE) {
        return false;
    }
    gone_count++;
    return true;
}

// False: it waits until the client has stopped sending, and is known to have gone or not.
static bool end_probe(struct http_client *client)
{
    bool has_stopped = has_hung_up(client->descriptor);
    enum http_presence presence =
        has_stopped ? client->check(client, false) : HTTP_UNSURE;
    gone_count += presence == HTTP_GONE ? 1 : 0;
    probed_count += presence != HTTP_UNSURE ? 1 : 0;
    return presence != HTTP_UNSURE;
}

static void *open_session(void *context, int poll, void *event_data)
{
    (void)poll, (void)event_data;
    return context;
}

static bool advance(void *session, bool has_event)
{
    (void)session, (void)has_event;
    return false;
}

static void close_session(void *session)
{
    (void)session;
}

static void *begin(void *session, const struct http_request *request)
{
    (void)session;
    struct front *exchange = calloc(1, sizeof *exchange);
    exchange->request = request;
    return exchange;
}

static enum http_step plan(void *state, struct http_plan *out)
{
    const struct http_request *request = ((struct front *)state)->request;
    *out = (struct http_plan){.wait = view_is_text(request->path, "/wait")
                                          ? HTTP_WAITS_LONG
                                          : HTTP_WAITS_BRIEFLY,
                              .body_name = "body",
                              .body_bytes_max = LARGE_BYTES};
    return HTTP_STEP_DONE;
}

static const struct http_reply *respond(void *state)
{
    const struct http_request *request = ((struct front *)state)->request;
    struct http_reply *reply = &((struct front *)state)->reply;
    *reply =
        (struct http_reply){.status = 200, .content_fields = "", .body = request->body};
    if (request->refusal != nullptr) {
        reply->status = status_http(request->refusal->status);
        reply->body = view_of_text(request->refusal->detail);
    } else if (view_is_text(request->path, "/who")) {
        reply->body = request->client_name.data != nullptr
                          ? request->client_name
                          : view_of_text(request->is_tls ? "(tls)" : "(plain)");
    } else if (view_is_text(request->path, "/silent")) {
        reply->stream = open_stream(0);
    } else if (view_is_text(request->path, "/flood")) {
        reply->stream = open_stream(LARGE_BYTES);
    } else if (view_is_text(request->path, "/wait")) {
        return end_wait(state) ? reply : nullptr;
    } else if (view_is_text(request->path, "/probe")) {
        return end_probe(request->client) ? reply : nullptr;
    }
    return reply;
}

static void finish(void *state)
{
    open_count -= ((struct front *)state)->is_waiting ? 1 : 0;
    free(state);
}

static const struct http_handler HANDLER = {.open = open_session,
                                            .advance = advance,
                                            .close = close_session,
                                            .begin = begin,
                                            .plan = plan,
                                            .respond = respond,
                                            .finish = finish};

/* ---- the client -------------------------------------------------------------------- */

static void start(bool is_mixed)
{
    struct error error;
    int code = 0;
    tls_rig_join("clients", "ca.pem", "middle-ca.pem");
    (void)snprintf(settings.tls_client_ca, SETTINGS_PATH_BYTES, "clients");
    settings.is_insecure = is_mixed;
    http = http_start(&settings,
                      &(struct http_fronts){.handler = &HANDLER, .context = nullptr},
                      &code, &error);
    assert_non_null(http);
}

static SSL *prepare(const char *name)
{
    SSL *client = tls_rig_client("cluster", name);
    assert_true(SSL_set_fd(client, tls_rig_connect(http_port(http), 1)));
    return client;
}

static void send_bytes(SSL *client, const void *data, size_t bytes)
{
    assert_int_equal(SSL_write(client, data, (int)bytes), bytes);
}

static void send_text(SSL *client, const char *text)
{
    send_bytes(client, text, strlen(text));
}

// Until release(), the client's records pile up, so that the server reads them together.
static void hold_back(SSL *client)
{
    assert_int_equal(SSL_connect(client), 1);
    SSL_set0_wbio(client, BIO_new(BIO_s_mem()));
}

static void release(SSL *client)
{
    char *data = nullptr;
    long bytes = BIO_get_mem_data(SSL_get_wbio(client), &data);
    assert_int_equal(write(SSL_get_rfd(client), data, (size_t)bytes), bytes);
    assert_true(SSL_set_wfd(client, SSL_get_rfd(client)));
}

// Returns the Content-Length.
static size_t expect_head(SSL *client, const char *start)
{
    char head[TEXT_BYTES] = "";
    for (size_t i = 0; strstr(head, "\r\n\r\n") == nullptr; i++) {
        assert_int_equal(SSL_read(client, &head[i], 1), 1);
    }
    assert_memory_equal(head, start, strlen(start));
    const char *length = strstr(head, "Content-Length: ");
    return length != nullptr ? strtoul(strchr(length, ' '), nullptr, 10) : 0;
}

static void expect_bytes(SSL *client, const uint8_t *expected, size_t bytes)
{
    uint8_t part[TEXT_BYTES];
    for (size_t at = 0, got = 0; at < bytes; at += got) {
        size_t wanted = bytes - at < sizeof part ? bytes - at : sizeof part;
        assert_true(SSL_read_ex(client, part, wanted, &got));
        assert_true(memcmp(part, expected + at, got) == 0);
    }
}

static void expect_reply(SSL *client, const char *start, const char *body)
{
    assert_int_equal(expect_head(client, start), strlen(body));
    expect_bytes(client, (const uint8_t *)body, strlen(body));
}

static void expect_who(SSL *client, const char *name)
{
    send_text(client, GET("/who"));
    expect_reply(client, "HTTP/1.1 200", name);
}

// The server ends TLS properly, or the handshake with this alert.
static void expect_end(SSL *client, int alert)
{
    char byte = 0;
    ERR_clear_error();
    int kind = SSL_get_error(client, SSL_read(client, &byte, 1));
    assert_int_equal(kind, alert == 0 ? SSL_ERROR_ZERO_RETURN : SSL_ERROR_SSL);
    assert_int_equal(ERR_GET_REASON(ERR_peek_last_error()), alert);
    tls_rig_drop(client);
}

static void await_count(const atomic_int *count, int wanted)
{
    for (int i = 0; i < TLS_RIG_PATIENCE_MS && atomic_load(count) != wanted; i++) {
        (void)poll(nullptr, 0, 1);
    }
    assert_int_equal(atomic_load(count), wanted);
}

static void expect_plain(const char *start, const char *end)
{
    static const char REQUEST[] = "GET /who HTTP/1.0\r\n\r\n";
    char reply[TEXT_BYTES] = "";
    int client = tls_rig_connect(http_port(http), 1);
    assert_int_equal(write(client, REQUEST, strlen(REQUEST)), strlen(REQUEST));
    assert_true(recv(client, reply, sizeof reply - 1, MSG_WAITALL) > 0);
    assert_memory_equal(reply, start, strlen(start));
    assert_non_null(strstr(reply, end));
    (void)close(client);
}

/* ---- requests ---------------------------------------------------------------------- */

static void a_secure_node_refuses_plain_http(void **state)
{
    (void)state;
    expect_plain("HTTP/1.1 400", "use https://");
}

static void a_mixed_node_serves_both_on_one_port(void **state)
{
    (void)state;
    http_stop(&http);
    start(true);
    expect_plain("HTTP/1.1 200", "(plain)");
    SSL *client = prepare(nullptr);
    expect_who(client, "(tls)");
    tls_rig_drop(client);
}

static void records_that_arrive_together_are_all_served(void **state)
{
    (void)state;
    SSL *client = prepare(nullptr);
    hold_back(client);
    send_text(client, GET("/who"));
    send_text(client, "PUT / HTTP/1.1\r\nHost: h\r\nContent-");
    send_text(client, "Length: 2\r\n\r\na");
    send_text(client, "b" GET("/who"));
    assert_int_equal(SSL_shutdown(client), 0);
    release(client);
    expect_reply(client, "HTTP/1.1 200", "(tls)");
    expect_reply(client, "HTTP/1.1 200", "ab");
    expect_reply(client, "HTTP/1.1 200", "(tls)");
    expect_end(client, 0);
}

static void a_large_body_passes_both_ways_after_100_continue(void **state)
{
    (void)state;
    SSL *client = prepare(nullptr);
    send_text(client, "PUT / HTTP/1.1\r\nHost: h\r\nExpect: 100-continue\r\n"
                      "Content-Length: 8388608\r\n\r\n");
    (void)expect_head(client, "HTTP/1.1 100");
    send_bytes(client, large, LARGE_BYTES);
    assert_int_equal(expect_head(client, "HTTP/1.1 200"), LARGE_BYTES);
    expect_bytes(client, large, LARGE_BYTES);
    expect_who(client, "(tls)");
    tls_rig_drop(client);
}

static void a_stream_follows_its_reader_and_ends_properly(void **state)
{
    (void)state;
    SSL *client = prepare(nullptr);
    send_text(client, "GET /flood HTTP/1.0\r\n\r\n");
    (void)poll(nullptr, 0, 50); // lets the socket fill up; the test holds either way
    (void)expect_head(client, "HTTP/1.1 200");
    expect_bytes(client, large, LARGE_BYTES);
    expect_end(client, 0);
}

/* ---- clients that leave ------------------------------------------------------------ */

static void a_half_closed_client_gets_its_reply(void **state)
{
    (void)state;
    SSL *client = prepare(nullptr);
    gone_count = 0;
    send_text(client, GET("/probe"));
    assert_int_equal(shutdown(SSL_get_fd(client), SHUT_WR), 0);
    expect_reply(client, "HTTP/1.1 200", "");
    expect_end(client, 0);
    assert_int_equal(gone_count, 0);
}

static void a_closed_client_counts_as_gone(void **state)
{
    (void)state;
    SSL *client = prepare(nullptr);
    gone_count = 0;
    probed_count = 0;
    send_text(client, GET("/probe"));
    tls_rig_drop(client);
    await_count(&probed_count, 1);
    assert_int_equal(gone_count, 1);
}

// Python's asyncio does this, and keeps the socket open until the server responds.
static void ending_only_tls_ends_a_long_poll_and_a_stream(void **state)
{
    (void)state;
    static const char *const REQUESTS[] = {GET("/wait"), GET("/silent")};
    for (size_t i = 0; i < 2; i++) {
        SSL *client = prepare(nullptr);
        send_text(client, REQUESTS[i]);
        await_count(&open_count, 1);
        assert_true(SSL_shutdown(client) >= 0);
        await_count(&open_count, 0);
        tls_rig_drop(client);
    }
}

static void closing_the_socket_ends_a_long_poll_and_a_stream(void **state)
{
    (void)state;
    SSL *waiting = prepare(nullptr);
    SSL *streaming = prepare(nullptr);
    send_text(waiting, GET("/wait"));
    send_text(streaming, GET("/silent"));
    await_count(&open_count, 2);
    tls_rig_drop(waiting);
    tls_rig_drop(streaming);
    await_count(&open_count, 0);
}

/* ---- the protocol ------------------------------------------------------------------ */

static void tls_1_2_works_without_renegotiation_or_resumption(void **state)
{
    (void)state;
    SSL *client = prepare(nullptr);
    assert_true(SSL_set_max_proto_version(client, TLS1_2_VERSION));
    expect_who(client, "(tls)");
    assert_false(SSL_SESSION_is_resumable(SSL_get_session(client)));
    assert_true(SSL_renegotiate(client));
    assert_int_equal(SSL_do_handshake(client), -1);
    assert_int_equal(ERR_GET_REASON(ERR_peek_last_error()), SSL_R_NO_RENEGOTIATION);
    tls_rig_drop(client);
}

static void alpn_selects_http_1_1_and_tls_1_3_gives_no_ticket(void **state)
{
    (void)state;
    static const uint8_t OFFER[] = "\x02h2\x08http/1.0\x08http/1.1";
    const uint8_t *selected = nullptr;
    unsigned int bytes = 0;
    SSL *client = prepare(nullptr);
    assert_int_equal(SSL_set_alpn_protos(client, OFFER, sizeof OFFER - 1), 0);
    expect_who(client, "(tls)");
    SSL_get0_alpn_selected(client, &selected, &bytes);
    assert_true(view_is_text(view_of(selected, bytes), "http/1.1"));
    assert_int_equal(SSL_version(client), TLS1_3_VERSION);
    assert_false(SSL_SESSION_is_resumable(SSL_get_session(client)));
    tls_rig_drop(client);
    client = prepare(nullptr);
    assert_int_equal(SSL_set_alpn_protos(client, OFFER, 3), 0);
    expect_end(client, SSL_R_TLSV1_ALERT_NO_APPLICATION_PROTOCOL);
}

static void keys_can_be_updated_but_not_endlessly(void **state)
{
    (void)state;
    char byte = 0;
    SSL *client = prepare(nullptr);
    expect_who(client, "(tls)");
    assert_true(SSL_key_update(client, SSL_KEY_UPDATE_REQUESTED));
    expect_who(client, "(tls)");
    hold_back(client);
    for (int i = 0; i < 100; i++) {
        assert_true(SSL_key_update(client, SSL_KEY_UPDATE_NOT_REQUESTED));
        assert_int_equal(SSL_do_handshake(client), 1);
    }
    send_text(client, GET("/who"));
    release(client);
    assert_true(SSL_read(client, &byte, 1) <= 0);
    tls_rig_drop(client);
}

/* ---- client certificates ----------------------------------------------------------- */

static void only_a_single_cn_of_a_verified_certificate_is_a_name(void **state)
{
    (void)state;
    static const char *const NAMES[][2] = {{"alice", "alice"},
                                           {"bob", "bob"},
                                           {"twice", ""}};
    for (size_t i = 0; i < sizeof NAMES / sizeof NAMES[0]; i++) {
        SSL *client = prepare(NAMES[i][0]);
        expect_who(client, NAMES[i][1]);
        tls_rig_drop(client);
    }
    expect_end(prepare("foreign"), SSL_R_TLSV1_ALERT_UNKNOWN_CA);
    expect_end(prepare("expired"), SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED);
}

static void removing_a_ca_ends_all_that_its_clients_have_open(void **state)
{
    (void)state;
    struct cert_expiry_report expiries[CERT_EXPIRY_SUBJECTS] = {};
    SSL *kept = prepare("alice");
    SSL *waiting = prepare("alice");
    SSL *streaming = prepare("alice");
    SSL *other = prepare("bob");
    expect_who(kept, "alice");
    expect_who(other, "bob");
    send_text(waiting, GET("/wait"));
    send_text(streaming, GET("/silent"));
    await_count(&open_count, 2);
    tls_rig_join("clients", "middle-ca.pem", nullptr);
    certificates_refresh(http->certificates, clock_wall_s() - 1, expiries);
    certificates_refresh(http->certificates, clock_wall_s(), expiries);
    await_count(&open_count, 0);
    expect_reply(waiting, "HTTP/1.1 200", ""); // its outcome, not a refusal
    send_text(kept, GET("/who"));
    expect_reply(kept, "HTTP/1.1 503", // it may have one from the CA that remains
                 "the client certificate is no longer valid: no CA in "
                 "server/tls/client-ca has issued it. Connect again with a new one");
    expect_end(kept, 0);
    expect_end(prepare("alice"), SSL_R_TLSV1_ALERT_UNKNOWN_CA);
    expect_who(other, "bob");
    tls_rig_drop(waiting);
    tls_rig_drop(streaming);
    tls_rig_drop(other);
}

static int set_up(void **state)
{
    int result = scratch_enter(state);
    for (size_t i = 0; i < LARGE_BYTES; i += TEXT_BYTES / 4) {
        store_u64(large + i, i);
    }
    tls_rig_issue("ca", "CA", nullptr, 10);
    tls_rig_issue("other-ca", "other CA", nullptr, 10);
    tls_rig_issue("middle-ca", "middle CA", "other-ca", 10);
    tls_rig_issue("alice", "alice", "ca", 10);
    tls_rig_issue("bob", "bob", "middle-ca", 10);
    tls_rig_issue("twice", "alice,bob", "ca", 10);
    tls_rig_issue("foreign", "alice", "other-ca", 10);
    tls_rig_issue("expired", "alice", "ca", -1);
    tls_rig_settings(&settings);
    start(false);
    return result;
}

static int tear_down(void **state)
{
    http_stop(&http);
    keyring_close(&settings.keyring);
    return scratch_leave(state);
}

// They share one server, which the last two change.
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_secure_node_refuses_plain_http),
        cmocka_unit_test(records_that_arrive_together_are_all_served),
        cmocka_unit_test(a_large_body_passes_both_ways_after_100_continue),
        cmocka_unit_test(a_stream_follows_its_reader_and_ends_properly),
        cmocka_unit_test(a_half_closed_client_gets_its_reply),
        cmocka_unit_test(a_closed_client_counts_as_gone),
        cmocka_unit_test(ending_only_tls_ends_a_long_poll_and_a_stream),
        cmocka_unit_test(closing_the_socket_ends_a_long_poll_and_a_stream),
        cmocka_unit_test(tls_1_2_works_without_renegotiation_or_resumption),
        cmocka_unit_test(alpn_selects_http_1_1_and_tls_1_3_gives_no_ticket),
        cmocka_unit_test(keys_can_be_updated_but_not_endlessly),
        cmocka_unit_test(only_a_single_cn_of_a_verified_certificate_is_a_name),
        cmocka_unit_test(removing_a_ca_ends_all_that_its_clients_have_open),
        cmocka_unit_test(a_mixed_node_serves_both_on_one_port),
    };
    log_set_level(LOG_LEVEL_ERROR);
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
