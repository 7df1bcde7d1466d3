/*
 * tunnel.c - the transport of tunnel.h. A carrier is a thread with one HTTP request at a time.
 * It hands each event to the client's I/O thread and waits until that has dealt with it, so a slow
 * reader holds back the node. It is idle as soon as it hands over a request's last event: the next
 * request often follows at once, and would otherwise need another connection.
 */
#include "cli/remote/tunnel.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/text.h"
#include "cli/remote/gateway.h"
#include "client/links.h"
#include "protocol/wire/client_request.h"
#include "protocol/wire/client_response.h"
#include "protocol/wire/endpoints.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum {
    CARRIERS_MAX = 64,
    OPENING_MS = 250,  // the timeout of the first request, so that a hung node is left
    MARGIN_MS = 2000,  // beyond a request's timeout
    SILENCE_MS = 5000, // of a stream; a node that is ready sends a heartbeat each second
    LENGTH_BYTES = 4,  // of a frame (front/rest/call.c)
};

struct carrier {
    struct tunnel *tunnel;
    pthread_t thread;
    pthread_cond_t changed;
    struct fetch_connection connection;
    // Under the lock:
    bool is_busy;
    bool is_cancelled;
    bool has_event;
    struct transport_event event;
    // Constant while it is busy:
    struct cs_buffer message;
    uint64_t id;
    uint32_t operation;
    uint32_t patience_ms;
    // Its own:
    struct cs_buffer input;    // the beginning of a frame
    struct cs_buffer response; // the only one, unless the request is a watch
    bool is_garbled;
};

struct tunnel {
    struct endpoint endpoint;
    char address[HOST_ADDRESS_BYTES];
    struct client_credential credential;
    // The first request sets these, and no other one runs meanwhile.
    struct gateway gateway;
    uint64_t cluster_tag;
    bool is_open;

    int signal; // an eventfd
    pthread_mutex_t lock;
    bool is_closing;
    struct carrier *taken; // its event is with the client
    uint32_t count;
    uint32_t turn; // among the carriers that have an event
    struct carrier carriers[CARRIERS_MAX];
};

static void lock(struct tunnel *tunnel)
{
    CHECK(pthread_mutex_lock(&tunnel->lock) == 0);
}

static void unlock(struct tunnel *tunnel)
{
    CHECK(pthread_mutex_unlock(&tunnel->lock) == 0);
}

/* ---- a carrier's thread ---- */

static void await_change(struct carrier *carrier)
{
    CHECK(pthread_cond_wait(&carrier->changed, &carrier->tunnel->lock) == 0);
}

static void hand_over(struct carrier *carrier, struct transport_event event, bool is_last)
{
    struct tunnel *tunnel = carrier->tunnel;
    lock(tunnel);
    carrier->event = event;
    carrier->event.id = carrier->id;
    carrier->has_event = !carrier->is_cancelled;
    if (is_last) {
        eventfd_t ignored = 0;
        (void)eventfd_read(carrier->connection.cancel, &ignored);
        buffer_fini(&carrier->message);
        carrier->is_busy = false;
        carrier->is_cancelled = false;
    }
    CHECK(eventfd_write(tunnel->signal, 1) == 0);
    while (carrier->has_event && !tunnel->is_closing) {
        await_change(carrier);
    }
    unlock(tunnel);
}

static void finish(struct carrier *carrier, struct transport_event event)
{
    hand_over(carrier, event, true);
}

/* The first response names the cluster, unless it is an error. False: it is not expected. */
static bool take_response(struct carrier *carrier, struct cs_view bytes)
{
    struct tunnel *tunnel = carrier->tunnel;
    struct response response;
    struct endpoints_report report;
    if (carrier->operation == OP_WATCH) {
        hand_over(carrier,
                  (struct transport_event){.kind = TRANSPORT_RESPONSE, .response = bytes},
                  false);
        return true;
    }
    if (carrier->response.bytes > 0) {
        return false;
    }
    if (!tunnel->is_open) {
        if (!response_unpack(bytes, &response) || response.result.status != CS_OK ||
            !endpoints_report_unpack(response.result.value, &report)) {
            return false;
        }
        tunnel->cluster_tag = endpoints_tag_of(report.cluster);
    }
    buffer_append(&carrier->response, bytes.data, bytes.bytes);
    return true;
}

static bool take_frames(void *context, struct cs_view part)
{
    struct carrier *carrier = context;
    struct cs_buffer *input = &carrier->input;
    size_t at = 0;
    buffer_append(input, part.data, part.bytes);
    while (input->bytes - at >= LENGTH_BYTES && !carrier->is_garbled) {
        const size_t bytes = load_u32(input->data + at);
        carrier->is_garbled = bytes > LINK_RESPONSE_BYTES_MAX;
        if (input->bytes - at - LENGTH_BYTES < bytes) {
            break;
        }
        at += LENGTH_BYTES + bytes;
        carrier->is_garbled |=
            bytes > 0 &&
            !take_response(carrier, view_of(input->data + at - bytes, bytes));
    }
    if (at > 0) {
        input->bytes -= at;
        memmove(input->data, input->data + at, input->bytes);
    }
    return !carrier->is_garbled;
}

static enum fetch_outcome
post(struct carrier *carrier, struct fetch_response *out, struct error *out_reason)
{
    const struct tunnel *tunnel = carrier->tunnel;
    const struct fetch_sink sink = {.take = take_frames, .context = carrier};
    struct fetch_request request = tunnel->gateway.request;
    struct error path = {"/-/call"};
    if (tunnel->is_open) {
        error_add(&path, "?cluster=%llu", (unsigned long long)tunnel->cluster_tag);
    }
    if (tunnel->endpoint.node != nullptr && carrier->operation != OP_ENDPOINTS) {
        error_add(&path, "&node=%s", tunnel->endpoint.node);
    }
    request.path = path.text;
    request.bytes = view_of_buffer(&carrier->message);
    request.patience_ms = carrier->patience_ms;
    request.sink = &sink;
    request.kept = &carrier->connection;
    carrier->is_garbled = false;
    const enum fetch_outcome outcome = gateway_fetch(&request, out, out_reason);
    buffer_fini(&carrier->input);
    return outcome;
}

/* The client handles the refusal of a node's HTTP front like one of its engine. */
static void hand_over_refusal(struct carrier *carrier,
                              enum cs_status status,
                              const struct error *detail)
{
    struct cs_buffer packed = {};
    response_pack(&packed, &(struct response){.id = carrier->id,
                                              .result.status = status,
                                              .detail = view_of_text(detail->text)});
    finish(carrier, (struct transport_event){.kind = TRANSPORT_RESPONSE,
                                             .response = view_of_buffer(&packed)});
    buffer_fini(&packed);
}

/* Reports an HTTP response that has no frames. */
static void report_response(struct carrier *carrier,
                            const struct fetch_response *response)
{
    const struct tunnel *tunnel = carrier->tunnel;
    const enum cs_status status = gateway_status_of(response);
    struct error reason = {};
    struct transport_event event = {.kind = status != CS_OK ? TRANSPORT_UNSENT
                                                            : TRANSPORT_LOST,
                                    .reason = reason.text,
                                    .is_fatal = !tunnel->is_open};
    gateway_explain(response, &reason);
    if (status == CS_PRECONDITION) {
        event.is_fatal = tunnel->endpoint.node == nullptr;
    } else if (tunnel->is_open && (status != CS_OK || response->status == 413)) {
        hand_over_refusal(carrier, status != CS_OK ? status : CS_TOO_LARGE, &reason);
        return;
    } else if (gateway_is_barred(response) || status == CS_UNAUTHORIZED ||
               status == CS_FORBIDDEN) {
        event.is_fatal = true;
        event.denial = status == CS_UNAUTHORIZED ? LINK_UNKNOWN_USER : LINK_DENIED;
    }
    finish(carrier, event);
}

static void carry(struct carrier *carrier)
{
    struct tunnel *tunnel = carrier->tunnel;
    struct fetch_response response = {};
    struct error reason = {};
    const enum fetch_outcome outcome =
        tunnel->is_open || gateway_open(&tunnel->gateway, &tunnel->endpoint,
                                        tunnel->address, &tunnel->credential, &reason)
            ? post(carrier, &response, &reason)
            : FETCH_REFUSED;
    if (carrier->response.bytes > 0) {
        const struct transport_event event = {
            .kind = tunnel->is_open ? TRANSPORT_RESPONSE : TRANSPORT_READY,
            .response = view_of_buffer(&carrier->response)};
        if (!tunnel->is_open) {
            tunnel->is_open = true;
        }
        finish(carrier, event);
    } else if (outcome != FETCH_OK) {
        finish(carrier,
               (struct transport_event){
                   .kind = response.is_sent ? TRANSPORT_LOST : TRANSPORT_UNSENT,
                   .reason = reason.text,
                   .is_fatal = !response.is_sent || !tunnel->is_open,
                   .denial = outcome == FETCH_REFUSED ? LINK_DENIED : LINK_NOT_DENIED});
    } else if (response.status != 200 || carrier->is_garbled || !tunnel->is_open) {
        report_response(carrier, &response);
    } else {
        finish(carrier, (struct transport_event){
                            .kind = TRANSPORT_LOST,
                            .reason = "the response has stalled or broken off"});
    }
    buffer_fini(&carrier->response);
    json_decref(response.body);
}

static void *run(void *context)
{
    struct carrier *carrier = context;
    struct tunnel *tunnel = carrier->tunnel;
    lock(tunnel);
    while (!tunnel->is_closing) {
        if (!carrier->is_busy) {
            await_change(carrier);
            continue;
        }
        unlock(tunnel);
        carry(carrier);
        lock(tunnel);
    }
    unlock(tunnel);
    fetch_disconnect(&carrier->connection);
    return nullptr;
}

/* ---- the client's I/O thread, whose signal mask the carriers inherit ---- */

/* Requires the lock, as does the next function. NULL: no carrier can be had. */
static struct carrier *find_idle(struct tunnel *tunnel)
{
    for (uint32_t i = 0; i < tunnel->count; i++) {
        if (!tunnel->carriers[i].is_busy && !tunnel->carriers[i].has_event) {
            return &tunnel->carriers[i];
        }
    }
    const int event =
        tunnel->count < CARRIERS_MAX ? eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK) : -1;
    if (event < 0) {
        return nullptr;
    }
    struct carrier *carrier = &tunnel->carriers[tunnel->count];
    *carrier = (struct carrier){.tunnel = tunnel,
                                .changed = PTHREAD_COND_INITIALIZER,
                                .connection = {.cancel = event}};
    if (pthread_create(&carrier->thread, nullptr, run, carrier) != 0) {
        (void)close(event);
        return nullptr;
    }
    tunnel->count++;
    return carrier;
}

/* The node cancels a request whose connection closes. */
static void cancel(struct carrier *carrier)
{
    carrier->is_cancelled = true;
    CHECK(eventfd_write(carrier->connection.cancel, 1) == 0);
}

static bool send_request(void *channel, struct cs_view bytes)
{
    struct tunnel *tunnel = channel;
    struct client_message message;
    const char *reason = nullptr;
    // The node explains what is wrong with an invalid one.
    const struct request request = client_message_open(bytes, nullptr, &message, &reason)
                                       ? message.first
                                       : (struct request){};
    const uint32_t operation = request.command.op.number;
    const uint64_t id = client_message_id(bytes);
    lock(tunnel);
    for (uint32_t i = 0; i < tunnel->count && operation == OP_CANCEL; i++) {
        if (tunnel->carriers[i].is_busy && tunnel->carriers[i].id == id) {
            cancel(&tunnel->carriers[i]);
        }
    }
    struct carrier *carrier = operation != OP_CANCEL ? find_idle(tunnel) : nullptr;
    if (carrier != nullptr) {
        buffer_append(&carrier->message, bytes.data, bytes.bytes);
        carrier->id = id;
        carrier->operation = operation;
        carrier->patience_ms = operation == OP_WATCH || request.wait_ms > 0
                                   ? SILENCE_MS
                                   : (uint32_t)request.timeout_ms + MARGIN_MS;
        carrier->is_busy = true;
        CHECK(pthread_cond_signal(&carrier->changed) == 0);
    }
    unlock(tunnel);
    return carrier != nullptr || operation == OP_CANCEL;
}

static bool take_event(void *channel, struct transport_event *out_event)
{
    struct tunnel *tunnel = channel;
    lock(tunnel);
    if (tunnel->taken != nullptr) {
        tunnel->taken->has_event = false;
        CHECK(pthread_cond_signal(&tunnel->taken->changed) == 0);
        tunnel->taken = nullptr;
    }
    for (uint32_t i = 0; i < tunnel->count && tunnel->taken == nullptr; i++) {
        struct carrier *carrier = &tunnel->carriers[tunnel->turn++ % tunnel->count];
        tunnel->taken = carrier->has_event ? carrier : nullptr;
    }
    if (tunnel->taken != nullptr) {
        *out_event = tunnel->taken->event;
    } else {
        eventfd_t ignored = 0;
        (void)eventfd_read(tunnel->signal, &ignored);
    }
    unlock(tunnel);
    return tunnel->taken != nullptr;
}

static int descriptor_of(const void *channel)
{
    const struct tunnel *tunnel = channel;
    return tunnel->signal;
}

static void close_tunnel(void *channel)
{
    struct tunnel *tunnel = channel;
    lock(tunnel);
    tunnel->is_closing = true;
    for (uint32_t i = 0; i < tunnel->count; i++) {
        cancel(&tunnel->carriers[i]);
        CHECK(pthread_cond_signal(&tunnel->carriers[i].changed) == 0);
    }
    unlock(tunnel);
    for (uint32_t i = 0; i < tunnel->count; i++) {
        struct carrier *carrier = &tunnel->carriers[i];
        CHECK(pthread_join(carrier->thread, nullptr) == 0);
        (void)close(carrier->connection.cancel);
        buffer_fini(&carrier->message);
    }
    gateway_close(&tunnel->gateway);
    credential_fini(&tunnel->credential);
    (void)close(tunnel->signal);
    free(tunnel);
}

/* The first request tries the certificate, the login and the credential, before any write can. */
static void *open_tunnel(const struct link *link)
{
    const int signal = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (signal < 0) {
        return nullptr;
    }
    struct tunnel *tunnel = alloc_zeroed(1, sizeof *tunnel);
    tunnel->endpoint = *link->origin;
    memcpy(tunnel->address, link->address, sizeof tunnel->address);
    tunnel->credential = *link->credential;
    tunnel->signal = signal;
    CHECK(pthread_mutex_init(&tunnel->lock, nullptr) == 0);
    struct cs_buffer packed = {};
    client_request_pack(&packed, &(struct request){.ticket = IDENTITY_ID,
                                                   .command = {.op.number = OP_ENDPOINTS},
                                                   .timeout_ms = OPENING_MS});
    const bool is_sent = send_request(tunnel, view_of_buffer(&packed));
    buffer_fini(&packed);
    if (!is_sent) {
        close_tunnel(tunnel);
    }
    return is_sent ? tunnel : nullptr;
}

const struct transport tunnel_transport = {.open = open_tunnel,
                                           .close = close_tunnel,
                                           .send = send_request,
                                           .take = take_event,
                                           .descriptor = descriptor_of};
