#include "unit/support/etcd_rig.h"

#include "base/check.h"
#include "base/limits/memo.h"
#include "engine/service/state.h"
#include "etcd/proto/json.h"
#include "front/zmq/router.h"
#include "protocol/wire/client_request.h"
#include "unit/support/fake_bcrypt.h"

#include <fnmatch.h>
#include <openssl/evp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <zmq.h>

#include <cmocka.h>

enum { NODE_COUNT = 3, OPEN_CALLS_MAX = 16, PATIENCE_MS = 8000, SHOWN_BYTES = 24 };

static const char *const URLS[] = {"http://a:1", "http://b:1", "http://c:1"};

struct etcd_rig etcd_rig;
static void *zmq_context;
static struct etcd_rig_call calls[OPEN_CALLS_MAX];
static struct memo memo;
static struct mux_socket mux = {.poll = -1};
static struct service_callbacks own_callbacks; // of nodes.h, for its requests

/* ---- the engine ---- */

static bool is_routed(uint64_t client)
{
    return router_number_of(client) == 1;
}

static uint32_t seat_of(struct cs_view address)
{
    for (uint32_t seat = 0; seat < NODE_COUNT; seat++) {
        if (view_is_text(address, URLS[seat])) {
            return seat;
        }
    }
    return etcd_rig.seat;
}

/* The nodes share one front, which sees the revision of the node that the next call uses. */
static void publish_revision(void)
{
    const struct replica *replica =
        etcd_rig.nodes->node[seat_of(view_of_text(etcd_rig.caller.address))].replica;
    atomic_store(&etcd_rig.progress.revision,
                 replica != nullptr ? kv_revision(replica_state(replica)) : 0);
}

static void take(void *context, uint64_t client, struct request *request)
{
    (void)context;
    etcd_rig.request_count += request->command.op.number != OP_CANCEL ? 1 : 0;
    if (etcd_rig.on_request != nullptr) {
        etcd_rig.on_request(request);
    }
    uint32_t chosen = seat_of(request->caller.address);
    bool is_cancel = request->command.op.number == OP_CANCEL &&
                     request->caller.undo_step == UNDO_NONE; // it has no address
    for (uint32_t seat = 0; seat < NODE_COUNT; seat++) {
        struct nodes_node *node = &etcd_rig.nodes->node[seat];
        if (seat == chosen || (is_cancel && node->replica != nullptr)) {
            service_on_request(node->service, client, request, etcd_rig.nodes->now_ms);
        }
    }
}

static void respond(void *context, uint64_t client, struct response *response)
{
    if (is_routed(client)) {
        router_respond(etcd_rig.router, client, response);
    } else {
        own_callbacks.respond(context, client, response);
    }
}

static bool send_event(void *context, uint64_t client, const struct response *response)
{
    return is_routed(client) ? router_send_event(etcd_rig.router, client, response)
                             : own_callbacks.send_event(context, client, response);
}

static void ignore_wake(void *owner)
{
    (void)owner;
}

static void receive_requests(void)
{
    const struct router_handler handler = {.take = take};
    router_resume(etcd_rig.router, &handler);
    while (router_receive(etcd_rig.router, &handler) > 0) {
    }
}

void etcd_rig_set_progress_interval(uint32_t ms)
{
    etcd_rig.settings.progress_interval_ms = ms;
    etcd_rig.nodes->node[etcd_rig.seat].service->watches.etcd_sync_ms = ms;
}

void etcd_rig_run(uint64_t ms)
{
    for (uint64_t i = 0; i < ms; i++) {
        receive_requests();
        fake_bcrypt_run(etcd_rig.nodes, 1);
        for (mux.may_have_input = mux.socket != nullptr; mux.may_have_input;) {
            mux_socket_receive(&mux);
        }
        for (struct etcd_rig_call *call = calls; call < calls + OPEN_CALLS_MAX; call++) {
            if (call->call != nullptr) {
                etcd_call_resume(call->call);
            }
            while (call->link != nullptr && !call->is_stalled &&
                   etcd_link_receive(call->link)) {
            }
        }
        memo_clear(&memo);
    }
}

bool etcd_rig_is_idle(void)
{
    receive_requests();
    for (uint32_t seat = 0; seat < NODE_COUNT; seat++) {
        const struct service *service = etcd_rig.nodes->node[seat].service;
        if (service != nullptr &&
            service->responder.waiters.count + service->undo.count > 0) {
            return false;
        }
    }
    return true;
}

uint64_t etcd_rig_held_revision(void)
{
    return etcd_rig.nodes->node[etcd_rig.seat].service->pins.revision;
}

void etcd_rig_use_node(uint32_t seat)
{
    etcd_rig.caller.address = URLS[seat];
}

void etcd_rig_set_security(enum settings_security security)
{
    etcd_rig.settings.secret[0] = security == SETTINGS_OPEN ? '\0' : 's';
    etcd_rig.settings.is_insecure = security == SETTINGS_MIXED;
    etcd_destroy(&etcd_rig.etcd);
    etcd_rig.etcd = etcd_new(zmq_context, &etcd_rig.settings, &etcd_rig.progress);
    for (uint32_t seat = 0; seat < NODE_COUNT; seat++) {
        etcd_rig.nodes->node[seat].service->settings.security =
            security == SETTINGS_OPEN    ? SERVICE_OPEN
            : security == SETTINGS_MIXED ? SERVICE_MIXED
                                         : SERVICE_SECURE;
    }
}

int etcd_rig_setup(void **state)
{
    (void)state;
    char error[256];
    etcd_rig = (struct etcd_rig){.nodes = nodes_new(NODE_COUNT),
                                 .caller = {.address = "::1", .is_tls = true}};
    for (uint32_t seat = 0; seat < NODE_COUNT; seat++) {
        etcd_rig.nodes->node[seat].service->settings.etcd_url = URLS[seat];
    }
    etcd_rig.seat = (nodes_run_until_led(etcd_rig.nodes) + 1) % NODE_COUNT;
    fake_bcrypt_attach(etcd_rig.nodes, 1);
    nodes_run(etcd_rig.nodes, 300);
    for (uint32_t seat = 0; seat < NODE_COUNT; seat++) {
        struct service_callbacks *callbacks =
            &etcd_rig.nodes->node[seat].service->responder.callbacks;
        own_callbacks = *callbacks;
        callbacks->respond = respond;
        callbacks->send_event = send_event;
    }
    zmq_context = zmq_ctx_new();
    mux.memo = &memo;
    const struct router_settings inner = {.number = 1,
                                          .is_inner = true,
                                          .endpoint = CLIENT_INNER_ENDPOINT,
                                          .value_bytes_max = LIMIT_VALUE_BYTES};
    etcd_rig.router = router_open(zmq_context, &inner, error, sizeof error);
    assert_non_null(etcd_rig.router);
    (void)snprintf(etcd_rig.settings.nodes[0].name, SETTINGS_NAME_BYTES, "n%u",
                   etcd_rig.seat + 1);
    atomic_store(&etcd_rig.progress.is_over, true);
    etcd_rig_set_security(SETTINGS_OPEN);
    return 0;
}

int etcd_rig_teardown(void **state)
{
    (void)state;
    for (size_t i = 0; i < OPEN_CALLS_MAX; i++) {
        etcd_rig_close(&calls[i]);
    }
    nodes_free(&etcd_rig.nodes);
    mux_socket_fini(&mux);
    memo_clear(&memo);
    router_close(&etcd_rig.router);
    etcd_destroy(&etcd_rig.etcd);
    return zmq_ctx_term(zmq_context);
}

/* ---- output ---- */

__attribute__((format(printf, 2, 3))) static void
put(struct cs_buffer *out, const char *format, ...)
{
    char text[ERROR_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    buffer_append(out, text, strlen(text));
}

static void put_bytes(struct cs_buffer *out, ProtobufCBinaryData bytes)
{
    for (size_t i = 0; i < bytes.len && i < SHOWN_BYTES; i++) {
        put(out, "%c", bytes.data[i] == 0 ? '^' : bytes.data[i]);
    }
    if (bytes.len > SHOWN_BYTES) {
        put(out, "...%zu", bytes.len);
    }
}

static void put_pair(struct cs_buffer *out, const Pb__KeyValue *pair)
{
    put_bytes(out, pair->key);
    put(out, "=");
    put_bytes(out, pair->value);
    put(out, "@%lld/%lld/%lld", (long long)pair->create_revision,
        (long long)pair->mod_revision, (long long)pair->version);
    if (pair->lease != 0) {
        put(out, "+%lld", (long long)pair->lease);
    }
}

// NOLINTBEGIN(misc-no-recursion): as deep as the test's message

static void put_fields(struct cs_buffer *out, const ProtobufCMessage *message);

static void
put_inner(struct cs_buffer *out, const char *name, const ProtobufCMessage *inner)
{
    if (inner->descriptor == &pb__header__descriptor) {
        put(out, "r%lld", (long long)((const Pb__Header *)inner)->revision);
    } else if (inner->descriptor == &pb__key_value__descriptor) {
        put(out, "%s:", name);
        put_pair(out, (const Pb__KeyValue *)inner);
    } else if (inner->descriptor == &pb__step_result__descriptor) {
        put_fields(out, inner);
    } else {
        put(out, "%s{", strncmp(name, "response_", 9) == 0 ? name + 9 : name);
        put_fields(out, inner);
        put(out, "}");
    }
}

/* Returns the size of the element. */
static size_t
put_element(struct cs_buffer *out, const ProtobufCFieldDescriptor *field, const void *at)
{
    switch ((int)field->type) {
    case PROTOBUF_C_TYPE_MESSAGE:
        put_inner(out, field->name, *(const ProtobufCMessage *const *)at);
        return sizeof(void *);
    case PROTOBUF_C_TYPE_BYTES:
        put(out, "%s:", field->name);
        put_bytes(out, *(const ProtobufCBinaryData *)at);
        return sizeof(ProtobufCBinaryData);
    case PROTOBUF_C_TYPE_STRING:
        put(out, "%s:%s", field->name, *(const char *const *)at);
        return sizeof(char *);
    case PROTOBUF_C_TYPE_BOOL:
        put(out, "%s", field->name);
        return sizeof(int);
    case PROTOBUF_C_TYPE_ENUM:
        put(out, "%s:%d", field->name, *(const int *)at);
        return sizeof(int);
    case PROTOBUF_C_TYPE_UINT32:
        put(out, "%s:%u", field->name, *(const uint32_t *)at);
        return sizeof(uint32_t);
    default:
        put(out, "%s:%lld", field->name, (long long)*(const int64_t *)at);
        return sizeof(int64_t);
    }
}

static size_t count_elements(const ProtobufCMessage *message,
                             const ProtobufCFieldDescriptor *field)
{
    static const uint8_t ZEROS[sizeof(int64_t)] = {};
    const void *at = (const uint8_t *)message + field->offset;
    const void *quantifier = (const uint8_t *)message + field->quantifier_offset;
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        return *(const size_t *)quantifier;
    }
    if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0) {
        return *(const uint32_t *)quantifier == field->id;
    }
    if (field->type == PROTOBUF_C_TYPE_STRING) {
        return view_of_text(*(const char *const *)at).bytes > 0;
    }
    bool is_int = field->type == PROTOBUF_C_TYPE_BOOL ||
                  field->type == PROTOBUF_C_TYPE_ENUM ||
                  field->type == PROTOBUF_C_TYPE_UINT32;
    return memcmp(at, ZEROS, is_int ? sizeof(int) : sizeof ZEROS) != 0;
}

static void put_fields(struct cs_buffer *out, const ProtobufCMessage *message)
{
    const char *gap = "";
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        const void *place = (const uint8_t *)message + field->offset;
        const uint8_t *at = field->label == PROTOBUF_C_LABEL_REPEATED
                                ? *(const void *const *)place
                                : place;
        for (size_t left = count_elements(message, field); left > 0; left--) {
            put(out, "%s", gap);
            at += put_element(out, field, at);
            gap = " ";
        }
    }
}

// NOLINTEND(misc-no-recursion)

static struct cs_buffer *begin_line(struct etcd_sink *sink)
{
    struct etcd_rig_call *call = (struct etcd_rig_call *)sink;
    assert_false(call->has_ended);
    put(&call->output, "%s", call->output.bytes > 0 ? " | " : "");
    return &call->output;
}

static void note_message(struct etcd_sink *sink, const ProtobufCMessage *message)
{
    struct cs_buffer *out = begin_line(sink);
    boundaries_check(&((struct etcd_rig_call *)sink)->boundaries, message, sink->tail);
    put_fields(out, message);
    if (sink->format == CHUNKED_PACK_JSON) {
        buffer_append(out, sink->tail.data, sink->tail.bytes);
    } else if (sink->tail.bytes > 0) {
        ProtobufCMessage *tail = protobuf_c_message_unpack(
            message->descriptor, nullptr, sink->tail.bytes, sink->tail.data);
        assert_non_null(tail);
        put(out, " ");
        put_fields(out, tail);
        protobuf_c_message_free_unpacked(tail, nullptr);
    }
}

static void announce(struct etcd_sink *sink, uint64_t bytes)
{
    ((struct etcd_rig_call *)sink)->announced_bytes = bytes;
}

static struct cs_buffer *extend(struct etcd_sink *sink)
{
    return &((struct etcd_rig_call *)sink)->parts;
}

static bool is_full(struct etcd_sink *sink)
{
    return ((struct etcd_rig_call *)sink)->is_full;
}

static void note_parts(struct etcd_rig_call *call)
{
    const ProtobufCMessageDescriptor *request = call->method->request;
    const ProtobufCMessageDescriptor *type =
        request == &pb__txn_request__descriptor      ? &pb__txn_response__descriptor
        : request == &pb__delete_request__descriptor ? &pb__delete_response__descriptor
                                                     : &pb__range_response__descriptor;
    assert_int_equal(call->parts.bytes, call->announced_bytes);
    ProtobufCMessage *message =
        protobuf_c_message_unpack(type, nullptr, call->parts.bytes, call->parts.data);
    assert_non_null(message);
    note_message(&call->sink, message);
    protobuf_c_message_free_unpacked(message, nullptr);
}

static void note_end(struct etcd_sink *sink, enum etcd_code code, const char *text)
{
    if (code == ETCD_OK && ((struct etcd_rig_call *)sink)->announced_bytes > 0) {
        note_parts((struct etcd_rig_call *)sink);
    }
    struct cs_buffer *out = begin_line(sink);
    ((struct etcd_rig_call *)sink)->has_ended = true;
    if (code == ETCD_OK) {
        boundaries_check_end(&((struct etcd_rig_call *)sink)->boundaries);
        put(out, "ok%s", text);
    } else {
        put(out, "error %d: %s", (int)code, text);
    }
}

/* ---- calls ---- */

struct etcd_rig_call *etcd_rig_open(const char *path)
{
    char json_path[64];
    struct etcd_rig_call *call = calls;
    while (call->link != nullptr) {
        call++;
        assert_true(call < calls + OPEN_CALLS_MAX);
    }
    (void)snprintf(json_path, sizeof json_path, "/v3%s", path);
    const struct etcd_method *method = etcd_method_of_json(view_of_text(json_path));
    method = method != nullptr ? method : etcd_method_of_grpc(view_of_text(path));
    CHECK(method != nullptr);
    *call = (struct etcd_rig_call){.sink = {.send = note_message,
                                            .announce = announce,
                                            .extend = extend,
                                            .is_full = is_full,
                                            .end = note_end},
                                   .method = method};
    if (method->is_lasting) {
        mux_stream_open(&call->mux_stream, &mux, ignore_wake, nullptr);
    }
    call->link = method->is_lasting
                     ? etcd_link_open_stream(etcd_rig.etcd, &call->mux_stream)
                     : etcd_link_open(etcd_rig.etcd, -1, nullptr);
    assert_non_null(call->link);
    call->call = etcd_call_open(call->link, method, &etcd_rig.caller, &call->sink);
    return call;
}

/* Appends the bytes up to '>' as a JSON string, and returns their number. */
static size_t put_base64(struct cs_buffer *out, const char *text)
{
    struct cs_buffer plain = {};
    size_t bytes = strcspn(text, ">");
    for (size_t i = 0; i < bytes; i++) {
        buffer_append(&plain, text[i] == '^' ? "" : &text[i], 1);
    }
    buffer_append(out, "\"", 1);
    size_t digits = (bytes + 2) / 3 * 4;
    uint8_t *to = buffer_extend(out, digits + 1);
    (void)EVP_EncodeBlock(to, plain.data, (int)bytes);
    to[digits] = '"';
    buffer_fini(&plain);
    return bytes;
}

void etcd_rig_send(struct etcd_rig_call *call, const char *request)
{
    struct cs_buffer json = {};
    for (const char *at = request; *at != '\0'; at++) {
        if (*at == '<') {
            at += put_base64(&json, at + 1) + 1;
        } else {
            buffer_append(&json, *at == '\'' ? "\"" : at, 1);
        }
    }
    struct arena arena = {};
    struct error error;
    struct cs_view text = view_of_buffer(&json);
    ProtobufCMessage *message =
        json_take_message(call->method->request, &text, &arena, &error);
    buffer_fini(&json);
    if (message == nullptr) {
        fail_msg("%s: %s", request, error.text);
    }
    publish_revision();
    etcd_call_receive(call->call, message, protobuf_c_message_get_packed_size(message),
                      &arena);
    assert_null(arena.blocks);
}

static const char *output_of(struct etcd_rig_call *call)
{
    buffer_append(&call->output, "", 1);
    call->output.bytes--;
    return (const char *)call->output.data;
}

void etcd_rig_expect(struct etcd_rig_call *call, const char *pattern)
{
    for (int ms = 0; fnmatch(pattern, output_of(call), 0) != 0; ms++) {
        if (call->has_ended || ms == PATIENCE_MS) {
            fail_msg("expected  %s\n       got       %.2000s", pattern, output_of(call));
        }
        etcd_rig_run(1);
    }
    call->output.bytes = 0;
}

void etcd_rig_close(struct etcd_rig_call *call)
{
    etcd_call_close(&call->call);
    etcd_link_close(&call->link);
    mux_stream_close(&call->mux_stream);
    buffer_fini(&call->output);
    buffer_fini(&call->parts);
}

void etcd_rig_ask(const char *path, const char *request, const char *pattern)
{
    char whole[ERROR_BYTES];
    struct etcd_rig_call *call = etcd_rig_open(path);
    (void)snprintf(whole, sizeof whole, "%s%s", pattern,
                   strncmp(pattern, "error", 5) == 0 ? "" : " | ok");
    etcd_rig_send(call, request);
    etcd_rig_expect(call, whole);
    etcd_rig_close(call);
}
