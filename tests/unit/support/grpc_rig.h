/*
 * grpc_rig.h - a fake of etcd/api for tests of the gRPC transport. It defines the functions of
 * etcd.h, so one file of a program includes it. They check the rules of that interface.
 *
 * Every method echoes its requests, one for each response of its link. A request's `lease` is the
 * size of the value in its echo, if not 0. Only /Get is a read. The only valid token is "good".
 * With the token "expired", /Watch stays open, and its echoes stand for refusals.
 */
#ifndef CONSENS_TESTS_GRPC_RIG_H
#define CONSENS_TESTS_GRPC_RIG_H

#include "base/check.h"
#include "etcd/grpc/session.h"
#include "etcd/grpc/thread_state.h"
#include "unit/support/grpc_handler.h"

#include <stdlib.h>
#include <unistd.h>

#define PREFACE                                                                          \
    "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0" // with empty settings

enum { RIG_VALUE_BYTES = 2 * 1024 * 1024, RIG_BUSY_REQUESTS = 4, RIG_REQUESTS_MAX = 4 };

static const struct http_fronts fake_fronts = {.handler = &fake_handler,
                                               .etcd_handler = &fake_handler};
static const struct grpc_setup rig_setup = {.fronts = &fake_fronts,
                                            .asking_max = RIG_REQUESTS_MAX / 2};

struct etcd_call {
    TAILQ_ENTRY(etcd_call) links;
    struct etcd_link *link;
    const struct etcd_method *method;
    struct etcd_sink *sink;
    bool is_good;
    bool is_expired;
    bool is_asked;
    bool is_trusted;
    bool has_ended;
    uint32_t request_count; // without an echo yet
    size_t value_bytes;
};

struct etcd_link {
    bool is_lasting;
    TAILQ_HEAD(, etcd_call) calls;
};

static thread_local struct etcd_caller
    fake_caller; // the last one; its pointers are not valid

static struct {
    bool is_secure;
    atomic_bool is_held; // the engine does not respond
    atomic_bool is_cut_off;
    atomic_uint link_count;
    atomic_uint call_count;
    atomic_uint request_count;
    atomic_uint echo_count;
    uint32_t part_count; // responses that add a part, before the next echo
} fake;

const struct etcd_method *etcd_method_of_grpc(struct cs_view path)
{
    static const struct etcd_method METHODS[] = {
        {"/etcdserverpb.KV/Put", .request = &pb__put_request__descriptor},
        {"/Put", .request = &pb__put_request__descriptor},
        {"/Get", .request = &pb__put_request__descriptor},
        {"/List", .request = &pb__put_request__descriptor, .gives_stream = true},
        {"/Login", .request = &pb__put_request__descriptor, .is_public = true},
        {"/Renew", .request = &pb__put_request__descriptor, .takes_stream = true,
         .gives_stream = true},
        {"/Watch", .request = &pb__put_request__descriptor, .takes_stream = true,
         .gives_stream = true, .is_lasting = true},
    };
    for (size_t i = 0; i < sizeof METHODS / sizeof METHODS[0]; i++) {
        if (view_is_text(path, METHODS[i].grpc_path)) {
            return &METHODS[i];
        }
    }
    return nullptr;
}

void etcd_count_start(struct etcd *etcd, const struct etcd_method *method)
{
    (void)etcd, (void)method;
}

void etcd_count_end(struct etcd *etcd,
                    const struct etcd_method *method,
                    const struct etcd_call *call,
                    enum etcd_code code,
                    uint64_t took_us)
{
    (void)etcd, (void)method, (void)call, (void)code, (void)took_us;
}

void etcd_count_received(struct etcd *etcd, uint64_t bytes)
{
    (void)etcd, (void)bytes;
}

void etcd_count_sent(struct etcd *etcd, uint64_t bytes)
{
    (void)etcd, (void)bytes;
}

struct etcd_link *etcd_link_open(struct etcd *etcd, int poll, void *event_data)
{
    (void)etcd, (void)poll, (void)event_data;
    struct etcd_link *link = calloc(1, sizeof *link);
    CHECK(link != nullptr);
    TAILQ_INIT(&link->calls);
    fake.link_count++;
    return link;
}

struct etcd_link *etcd_link_open_stream(struct etcd *etcd, struct mux_stream *mux_stream)
{
    struct etcd_link *link = etcd_link_open(etcd, -1, mux_stream);
    link->is_lasting = true;
    return link;
}

void etcd_link_close(struct etcd_link **link)
{
    CHECK(TAILQ_EMPTY(&(*link)->calls));
    free(*link);
    *link = nullptr;
    fake.link_count--;
}

static void fake_end(struct etcd_call *call, enum etcd_code code, const char *text)
{
    call->has_ended = true;
    call->sink->end(call->sink, code, text);
}

static void fake_respond(struct etcd_call *call)
{
    static uint8_t zeros[RIG_VALUE_BYTES];
    call->is_asked = false;
    call->is_trusted = call->is_good;
    call->sink->refusal =
        call->is_expired && call->method->is_lasting ? "expired" : nullptr;
    if (!call->is_good && call->sink->refusal == nullptr) {
        fake_end(call, ETCD_UNAUTHENTICATED, " 100% bad\n");
    } else if (fake.part_count > 0) {
        fake.part_count--;
        buffer_append(call->sink->extend(call->sink), zeros, 1);
    } else if (call->request_count > 0) {
        Pb__PutRequest echo = PB__PUT_REQUEST__INIT;
        echo.value = (ProtobufCBinaryData){call->value_bytes, zeros};
        call->request_count--;
        fake.echo_count++;
        call->sink->is_read = strcmp(call->method->grpc_path, "/Get") == 0;
        call->sink->send(call->sink, &echo.base);
        if (!call->method->gives_stream) {
            fake_end(call, ETCD_OK, "");
        }
    }
}

bool etcd_link_receive(struct etcd_link *link)
{
    struct etcd_call *call = nullptr;
    TAILQ_FOREACH(call, &link->calls, links)
    {
        if (!fake.is_held && !call->has_ended &&
            (call->is_asked || call->request_count > 0)) {
            fake_respond(call);
            return true;
        }
    }
    return false;
}

struct etcd_call *etcd_call_open(struct etcd_link *link,
                                 const struct etcd_method *method,
                                 const struct etcd_caller *caller,
                                 struct etcd_sink *sink)
{
    struct etcd_call *call = malloc(sizeof *call);
    CHECK(call != nullptr && (method->is_lasting || !link->is_lasting));
    sink->refusal = nullptr;
    *call = (struct etcd_call){.link = link,
                               .method = method,
                               .sink = sink,
                               .is_expired = view_is_text(caller->token, "expired"),
                               .is_good = !fake.is_secure ||
                                          view_is_text(caller->token, "good")};
    TAILQ_INSERT_TAIL(&link->calls, call, links);
    fake_caller = *caller;
    fake.call_count++;
    return call;
}

void etcd_call_receive(struct etcd_call *call,
                       ProtobufCMessage *request,
                       size_t wire_bytes,
                       struct arena *arena)
{
    const Pb__PutRequest *put = (const Pb__PutRequest *)request;
    CHECK(wire_bytes <= LIMIT_GRPC_MESSAGE_BYTES && !etcd_call_is_busy(call));
    CHECK(call->method->is_lasting == call->link->is_lasting ||
          call->sink->refusal != nullptr);
    CHECK(call->method->takes_stream || call->request_count == 0);
    call->value_bytes =
        (put->lease != 0 ? (size_t)put->lease : put->value.len) % RIG_VALUE_BYTES;
    call->request_count++;
    fake.request_count++;
    arena_fini(arena);
}

bool etcd_is_cut_off(const struct etcd *etcd)
{
    (void)etcd;
    return fake.is_cut_off;
}

bool etcd_may_name_others(const struct etcd *etcd, struct cs_view authority)
{
    (void)etcd;
    (void)authority;
    return false;
}

bool etcd_call_is_busy(const struct etcd_call *call)
{
    return call->request_count >= RIG_BUSY_REQUESTS;
}

void etcd_call_resume(struct etcd_call *call)
{
    (void)call;
}

void etcd_call_end_input(struct etcd_call *call)
{
    if (!call->has_ended && !call->method->is_lasting) {
        fake_end(call, ETCD_OK, "");
    }
}

bool etcd_call_is_trusted(const struct etcd_call *call)
{
    return call->is_trusted;
}

bool etcd_call_identify(struct etcd_call *call, uint64_t *out_user)
{
    (void)call;
    *out_user = 0;
    return true;
}

void etcd_call_authenticate(struct etcd_call *call)
{
    call->is_asked = !call->method->is_public;
}

void etcd_call_close(struct etcd_call **call)
{
    if (*call == nullptr) {
        return;
    }
    TAILQ_REMOVE(&(*call)->link->calls, *call, links);
    free(*call);
    *call = nullptr;
    fake.call_count--;
}

static bool rig_init(struct thread_state *thread_state)
{
    static struct node_quotas totals;
    totals = (struct node_quotas){.thread_count = 1};
    return thread_state_init(thread_state, &rig_setup, &totals);
}

/* Runs turns until the session has no more work. With `out` NULL, the client does not read. */
static void rig_settle(struct grpc_session *session, struct cs_buffer *out)
{
    do {
        thread_state_advance(session->thread_state);
        state_mark_clean(session);
        if (out != nullptr) {
            session_send(session, out, SIZE_MAX);
        }
        session_count(session, 0);
    } while (thread_state_has_work(session->thread_state));
}

/* Ends the session, which must leave nothing behind. */
static void rig_fini(struct grpc_session *session)
{
    struct thread_state *thread_state = session->thread_state;
    session_fini(session);
    CHECK(thread_state->memory_bytes == 0 && thread_state->strangers_bytes == 0 &&
          thread_state->taken[QUOTA_RESERVED] == 0);
    CHECK(thread_state->lasting_bytes == 0 && session->standing_bytes == 0 &&
          thread_state->stream_count == 0);
    CHECK(TAILQ_EMPTY(&thread_state->ready) && TAILQ_EMPTY(&thread_state->waiting) &&
          TAILQ_EMPTY(&thread_state->dirty));
    CHECK(thread_state->taken[QUOTA_ASKING] == 0);
    thread_state_fini(thread_state);
    CHECK(fake.link_count == 0 && fake.call_count == 0);
}

#endif
