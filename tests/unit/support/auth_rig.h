/*
 * auth_rig.h - the REST API of a secure node, without a server. It replaces front/inproc by an
 * engine that knows only the user ann, so only one file of a program may include it.
 */
#ifndef CONSENS_TESTS_UNIT_SUPPORT_AUTH_RIG_H
#define CONSENS_TESTS_UNIT_SUPPORT_AUTH_RIG_H

#include "front/rest/rest.h"

#include "base/text.h"
#include "front/rest/serve.h"
#include "protocol/api/token.h"
#include "protocol/wire/client_request.h"
#include "unit/support/scripted_inproc.h"

#include <openssl/evp.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define TIMES_8(text) text text text text text text text text
#define SECRET        TIMES_8("0123abcd")
#define SERVER_KEY    TIMES_8("55555555")
#define ANN           "cs1_" SECRET "_" SERVER_KEY
#define WRONG         "cs1_" TIMES_8("0123abce") "_" SERVER_KEY
#define ADDRESS       "192.0.2.7"
#define ONLY_NODE     "Consens-Node: n1\r\n"
#define BEARER        "WWW-Authenticate: Bearer realm=\"consens\"\r\n"
#define BASIC         "WWW-Authenticate: Basic realm=\"consens\"\r\n"

enum { FIELDS_MAX = 4, CALLS_MAX = 8 };

static struct script {
    enum cs_status status; // of all but whoami, for a known caller
    bool is_silent;
    bool cannot_know; // whether a credential is valid
    uint32_t count;
    struct seen {
        uint32_t operation;
        uint64_t timeout_ms;
        struct credential credential;
    } calls[CALLS_MAX];
    struct cs_buffer value; // of the last call
    struct response pending;
    bool has_pending;
} engine;

static struct settings settings = {.node_count = 1,
                                   .nodes = {{.name = "n1"}},
                                   .http_threads = 2,
                                   .log_durability = SETTINGS_NONE,
                                   .limit_value_bytes = 100};
static struct progress progress;
static struct rest *rest;
static struct http_field fields[FIELDS_MAX];
static struct http_request
    next; // the connection and the fields of the following requests
static struct http_request request;
static struct http_plan plan;
static const struct http_reply *reply;
static bool is_planned;

/* ---- the engine -------------------------------------------------------------------- */

static inline bool is_hash_of(struct cs_view hash, struct cs_view text)
{
    struct token token;
    struct error error;
    uint8_t wanted[CREDENTIAL_BYTES];
    assert_true(token_parse(text, &token, &error));
    assert_true(EVP_Digest(token.secret, sizeof token.secret, wanted, nullptr,
                           EVP_sha256(), nullptr));
    return view_compare(hash, view_of(wanted, sizeof wanted)) == 0;
}

static inline bool is_known(const struct request *sent)
{
    const struct caller *caller = &sent->caller;
    if (caller->kind == CREDENTIAL_NONE) {
        return settings_security(&settings) != SETTINGS_SECURE ||
               sent->command.op.number == OP_READY;
    }
    return caller->kind == CREDENTIAL_NAME
               ? view_is_text(caller->credential, "ann")
               : is_hash_of(caller->credential, view_of_text(ANN));
}

// It names the leader and the revision to everybody, so that the front must hide them.
static struct response respond_to(const struct request *sent)
{
    uint32_t operation = sent->command.op.number;
    enum cs_status status = engine.cannot_know       ? CS_TIMED_OUT
                            : operation == OP_WHOAMI ? CS_OK
                                                     : engine.status;
    bool is_refused = !is_known(sent) && !engine.cannot_know && status != CS_MALFORMED;
    status = is_refused ? CS_UNAUTHORIZED : status;
    assert_true(engine.count < CALLS_MAX && view_is_text(sent->caller.address, ADDRESS));
    engine.calls[engine.count++] =
        (struct seen){operation, sent->timeout_ms, credential_of(&sent->caller)};
    engine.value.bytes = 0;
    buffer_append(&engine.value, sent->command.op.value.data,
                  sent->command.op.value.bytes);
    return (struct response){.id = sent->ticket,
                             .result = {.status = status, .value = view_of_text("data")},
                             .snapshot_bytes = 8,
                             .applied = status_applied(status),
                             .revision = 50,
                             .leader = view_of_text("n2")};
}

static bool script_open(void)
{
    return true;
}

static void script_ask(const struct request *sent)
{
    engine.pending = respond_to(sent);
    engine.has_pending = !engine.is_silent || sent->command.op.number == OP_WHOAMI;
}

static bool script_respond(struct response *out_response)
{
    bool had_pending = engine.has_pending;
    engine.has_pending = false;
    *out_response = engine.pending;
    return had_pending;
}

/* ---- the server -------------------------------------------------------------------- */

static inline void set_mode(enum settings_security security)
{
    settings.secret[0] = security == SETTINGS_OPEN ? '\0' : 's';
    settings.is_insecure = security == SETTINGS_MIXED;
}

// A secure node, and a TLS connection that has served a known caller before.
static inline int set_up(void **state)
{
    (void)state;
    buffer_fini(&engine.value);
    engine = (struct script){};
    set_mode(SETTINGS_SECURE);
    atomic_store(&progress.is_over, true);
    next = (struct http_request){.fields = fields,
                                 .address = ADDRESS,
                                 .is_tls = true,
                                 .has_whole_body = true};
    return 0;
}

static inline void add_field(const char *name, const char *value)
{
    assert_true(next.field_count < FIELDS_MAX);
    fields[next.field_count++] =
        (struct http_field){view_of_text(name), view_of_text(value)};
}

static inline void authorize(const char *value)
{
    next.field_count = 0;
    add_field("authorization", value);
}

static inline void authorize_basic(const char *pair)
{
    static char value[400] = "BASIC ";
    (void)EVP_EncodeBlock((uint8_t *)value + strlen("BASIC "), (const uint8_t *)pair,
                          (int)strlen(pair));
    authorize(value);
}

static inline void begin(const char *method, const char *target)
{
    driver_finish();
    request = next;
    request.method = view_of_text(method);
    request.query = view_of_text(target);
    (void)text_take_part(&request.query, '?', &request.path);
    engine.count = 0;
    is_planned = driver_plan(&request, &plan);
}

static inline int ask(const char *method, const char *target)
{
    begin(method, target);
    reply = driver_respond();
    return reply->status;
}

static inline bool has(struct cs_view text, const char *part)
{
    for (size_t i = 0; i < text.bytes; i++) {
        if (view_begins_with(view_of(text.data + i, text.bytes - i),
                             view_of_text(part))) {
            return true;
        }
    }
    return false;
}

static inline void expect_401(const char *method, const char *target, const char *reason)
{
    assert_int_equal(ask(method, target), 401);
    assert_true(has(reply->body, reason));
    assert_true(has(reply->body, "Authorization: Bearer TOKEN"));
    assert_false(has(reply->body, "0123ab"));
    assert_true(view_is_text(reply->fields,
                             next.is_tls ? ONLY_NODE BEARER BASIC : ONLY_NODE BEARER));
    assert_int_equal(reply->is_stranger, !settings.is_insecure);
}

static inline void expect_calls_by_ann(uint32_t operation, uint32_t count)
{
    assert_int_equal(engine.count, count);
    const struct credential *last = &engine.calls[count - 1].credential;
    assert_int_equal(engine.calls[count - 1].operation, operation);
    assert_true(is_hash_of(credential_caller(last).credential, view_of_text(ANN)));
}

static inline int open_node(void **state)
{
    (void)state;
    rest = rest_new(nullptr, &settings, "v", &progress);
    driver.session = rest_handler.open(rest, -1, nullptr);
    return 0;
}

static inline int close_node(void **state)
{
    (void)state;
    driver_finish();
    rest_handler.close(driver.session);
    rest_destroy(&rest);
    buffer_fini(&engine.value);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup(name, set_up)

#endif
