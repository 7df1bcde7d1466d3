#include "client/client.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/extremes.h"
#include "base/spare.h"
#include "client/discovery.h"
#include "client/transport.h"

#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

enum {
    FILES = 6 + LINK_FILES, // the eventfd, a libzmq context with two threads, a link
    THREADS = 3,            // ours and libzmq's
    MESSAGES_PER_TURN = 1000,
    ITEMS_MAX = 1 + 2 * LINKS_MAX,
};

/* ---- the I/O thread ---------------------------------------------------------------- */

bool client_take_submitted(struct consens_client *client)
{
    struct calls *calls = client->calls;
    struct future_list list = STAILQ_HEAD_INITIALIZER(list);
    client_lock(client);
    client->is_woken = false;
    client->is_polling = false;
    calls->must_scan = calls->must_scan || client->has_cancelled;
    client->has_cancelled = false;
    STAILQ_CONCAT(&list, &client->submitted);
    bool is_closing = client->is_closing;
    client_unlock(client);
    while (!STAILQ_EMPTY(&list)) {
        struct consens_future *future = STAILQ_FIRST(&list);
        STAILQ_REMOVE_HEAD(&list, in_submitted);
        calls_take(calls, future);
    }
    return !is_closing;
}

/* Returns false at the first response that is invalid. */
static bool
take_responses(struct calls *calls, uint32_t index, struct cs_view rest, uint64_t now_ms)
{
    uint32_t count = batches_take_header(&rest);
    for (uint32_t i = 1; i <= count; i++) {
        struct response response;
        if (!response_take(&rest, &response) || (i == count && rest.bytes > 0) ||
            !outcome_can_decode(&response)) {
            return false;
        }
        calls_receive(calls, index, &response, now_ms);
    }
    if (count > 1) {
        calls_end_batch(calls, index, now_ms);
    }
    return true;
}

/* Returns false if the node sent something other than valid responses. */
static bool receive(struct calls *calls, uint32_t index, uint64_t now_ms)
{
    struct link *link = &calls->links.items[index];
    bool is_one = false;
    for (int i = 0; i < MESSAGES_PER_TURN; i++) {
        if (!link_receive(link, &calls->message, &is_one)) {
            return true;
        }
        const struct cs_view message =
            view_of(zmq_msg_data(&calls->message), zmq_msg_size(&calls->message));
        if (!is_one || !take_responses(calls, index, message, now_ms)) {
            link->error = LINK_IS_OTHER;
            return false;
        }
        calls_publish(calls);
    }
    return true;
}

/* Returns false if the link has failed. */
static bool take_event(struct calls *calls,
                       uint32_t index,
                       const struct transport_event *event,
                       uint64_t now_ms)
{
    struct link *link = &calls->links.items[index];
    link->denial = event->denial;
    link->error = "";
    if (event->kind == TRANSPORT_READY) {
        link->state = LINK_READY;
        link->failure_count = 0;
    }
    if (event->kind == TRANSPORT_READY || event->kind == TRANSPORT_RESPONSE) {
        const bool is_valid = take_responses(calls, index, event->response, now_ms);
        link->error = is_valid ? "" : "its response is malformed";
        return is_valid;
    }
    (void)snprintf(link->reason, sizeof link->reason, "%s", event->reason);
    link->error = link->reason;
    (event->kind == TRANSPORT_UNSENT ? calls_take_back
                                     : calls_lose_try)(calls, index, event->id, now_ms);
    return !event->is_fatal;
}

/* Returns false if the link has failed, as does the next function. */
static bool serve_channel(struct calls *calls, uint32_t index, uint64_t now_ms)
{
    const struct link *link = &calls->links.items[index];
    struct transport_event event;
    bool is_healthy = true;
    for (int i = 0; i < MESSAGES_PER_TURN && is_healthy &&
                    link->origin->transport->take(link->channel, &event);
         i++) {
        is_healthy = take_event(calls, index, &event, now_ms);
        calls_publish(calls);
    }
    return is_healthy;
}

/* Reads responses before connection events: the node may have responded and then disconnected. */
static bool serve_sockets(struct calls *calls, uint32_t index, uint64_t now_ms)
{
    struct link *link = &calls->links.items[index];
    bool is_healthy = receive(calls, index, now_ms);
    bool has_no_event = link->is_monitor_quiet;
    link->is_monitor_quiet = false;
    if (is_healthy && !has_no_event && !link_poll(link, now_ms)) {
        const char *error = link->error;
        (void)receive(calls, index, now_ms);
        link->error = error;
        is_healthy = false;
    }
    return is_healthy;
}

static void note_connection(struct consens_client *client, const struct link *link)
{
    const struct credential_key *key =
        credential_key_at(link->credential, link->key_index);
    client_lock(client);
    if (key != nullptr) {
        memcpy(client->server_key, key->server_key, CURVE_KEY_BYTES);
    }
    (void)snprintf(client->transport_address, HOST_ADDRESS_BYTES, "%s",
                   link_has_transport(link) ? link->address : "");
    client_unlock(client);
}

bool client_copy_transport_address(struct consens_client *client,
                                   char out[HOST_ADDRESS_BYTES])
{
    client_lock(client);
    memcpy(out, client->transport_address, HOST_ADDRESS_BYTES);
    client_unlock(client);
    return out[0] != '\0';
}

void client_copy_server_key(struct consens_client *client, uint8_t out[CURVE_KEY_BYTES])
{
    client_lock(client);
    memcpy(out, client->server_key, CURVE_KEY_BYTES);
    client_unlock(client);
}

static void serve_link(struct calls *calls, uint32_t index, uint64_t now_ms)
{
    struct link *link = &calls->links.items[index];
    if (link->state == LINK_CLOSED) {
        return;
    }
    enum link_state before = link->state;
    bool is_healthy = link->channel != nullptr ? serve_channel(calls, index, now_ms)
                                               : serve_sockets(calls, index, now_ms);
    if (is_healthy && link->report.refusal != nullptr) {
        link->error = link->report.refusal;
        link->last_refusal = link->report.refusal;
        is_healthy = false;
    }
    if (!is_healthy) {
        links_fail(&calls->links, index, now_ms);
        calls_lose_link(calls, index, now_ms);
    } else if (link->state != before) {
        note_connection(calls->client, link);
        calls->must_scan = true;
    }
}

bool client_serve(struct consens_client *client, uint64_t now_ms)
{
    struct calls *calls = client->calls;
    for (uint32_t i = 0; i < calls->links.count; i++) {
        serve_link(calls, i, now_ms);
    }
    if (links_take_names(&calls->links)) {
        calls->must_scan = true;
    }
    discovery_switch(&calls->discovery, &calls->links, atomic_load(&client->discovers),
                     now_ms);
    calls_scan(calls, now_ms);
    discovery_run(&calls->discovery, &calls->links, now_ms);
    survey_ask_late(&calls->links, now_ms);
    return client_run_callbacks(client);
}

uint64_t client_next_ms(const struct consens_client *client)
{
    const struct calls *calls = client->calls;
    uint64_t poll_ms = discovery_next_ms(&calls->discovery);
    uint64_t until_ms = smaller(calls_next_ms(calls), poll_ms);
    for (uint32_t i = 0; i < calls->links.count; i++) {
        const struct link *link = &calls->links.items[i];
        if (link->state == LINK_CONNECTING && link->due_ms < until_ms) {
            until_ms = link->due_ms;
        }
    }
    return until_ms;
}

static struct pollfd poll_item_of(void *socket)
{
    struct pollfd item = {.events = POLLIN};
    size_t bytes = sizeof item.fd;
    CHECK(zmq_getsockopt(socket, ZMQ_FD, &item.fd, &bytes) == 0);
    return item;
}

/* After false, the socket's descriptor signals the next message, unless the socket is used. */
static bool may_have_input(void *socket)
{
    int events = 0;
    size_t bytes = sizeof events;
    return zmq_getsockopt(socket, ZMQ_EVENTS, &events, &bytes) != 0 ||
           (events & ZMQ_POLLIN) != 0;
}

/* For poll(). Unless it is 0, client_wake() signals the eventfd from now on. */
static int begin_sleep(struct consens_client *client)
{
    uint64_t until_ms = client_next_ms(client);
    uint64_t now_ms = clock_now_ms(); // callbacks may have taken long
    uint64_t wait_ms = minus(until_ms, now_ms);
    client_lock(client);
    wait_ms = client->is_woken ? 0 : wait_ms;
    client->is_polling = wait_ms > 0;
    client_unlock(client);
    return wait_ms < INT_MAX ? (int)wait_ms : -1;
}

/*
 * zmq_poll() would query every socket before and after the sleep, with two system calls each time.
 * The monitor of a ready link needs no query: link_poll() has read it to the end.
 */
static void wait_for_events(struct consens_client *client)
{
    const struct links *links = &client->calls->links;
    struct pollfd items[ITEMS_MAX];
    struct link *polled[LINKS_MAX];
    size_t count = 0;
    bool has_input = false;
    for (uint32_t i = 0; i < links->count; i++) {
        struct link *link = &links->items[i];
        if (link->state == LINK_CLOSED) {
            continue;
        }
        if (link->channel != nullptr) {
            items[2 * count] = (struct pollfd){.fd = -1};
            items[2 * count + 1] =
                (struct pollfd){.fd = link->origin->transport->descriptor(link->channel),
                                .events = POLLIN};
            polled[count++] = link;
            continue;
        }
        has_input = has_input || may_have_input(link->dealer) ||
                    (link->state != LINK_READY && may_have_input(link->monitor));
        items[2 * count] = poll_item_of(link->monitor);
        items[2 * count + 1] = poll_item_of(link->dealer);
        polled[count++] = link;
    }
    items[2 * count] = (struct pollfd){.fd = client->wake_descriptor, .events = POLLIN};
    if (poll(items, 2 * count + 1, has_input ? 0 : begin_sleep(client)) < 0) {
        return;
    }
    for (size_t i = 0; i < count; i++) {
        polled[i]->is_monitor_quiet = polled[i]->state == LINK_READY &&
                                      polled[i]->channel == nullptr &&
                                      items[2 * i].revents == 0;
    }
    if (items[2 * count].revents != 0) {
        uint64_t signal_count = 0;
        CHECK(read(client->wake_descriptor, &signal_count, sizeof signal_count) > 0);
    }
}

void client_finish(struct consens_client *client)
{
    calls_complete_all(client->calls);
    // Repeat until no callback is left: one may set that of an earlier future.
    for (bool is_closed = false; !is_closed;) {
        (void)client_run_callbacks(client);
        client_lock(client);
        client->is_closed = TAILQ_EMPTY(&client->callbacks);
        is_closed = client->is_closed;
        client_unlock(client);
    }
}

static void *run(void *context)
{
    struct consens_client *client = context;
    while (client_take_submitted(client)) {
        if (!client_serve(client, clock_now_ms())) {
            wait_for_events(client);
        }
    }
    client_finish(client);
    return nullptr;
}

/* ---- creating and destroying ------------------------------------------------------- */

/* libzmq aborts the process if it cannot open a file or start a thread. */
static bool has_resources(struct error *out_error)
{
    uint32_t count = 0;
    if (!spare_files(FILES)) {
        return error_set(out_error, "cannot create a client: too many files are open");
    }
    return spare_threads(THREADS, 0, &count) == 0 ||
           error_set(out_error, "cannot create a client: no thread could be started");
}

static bool start(struct consens_client *client,
                  const struct endpoints *endpoints,
                  const struct client_credential *credential,
                  struct error *out_error)
{
    static const char shortage[] = "cannot create a client: out of files or threads";
    client->calls = calls_new(client, endpoints);
    if (client->wake_descriptor < 0 || client->calls == nullptr) {
        return error_set(out_error, "%s", shortage);
    }
    client->calls->links.credential = *credential;
    client->calls->links.wake_descriptor = client->wake_descriptor;
    atomic_store(&client->discovers, discovery_is_allowed());
    if (!links_await_address(&client->calls->links, out_error)) {
        return false;
    }
    return pthread_create(&client->thread, nullptr, run, client) == 0 ||
           error_set(out_error, "%s", shortage);
}

consens_client_t *client_new(const struct endpoints *endpoints,
                             const struct client_credential *credential,
                             struct error *out_error)
{
    // The client's threads start with all signals blocked, so that no handler runs on them.
    sigset_t all;
    sigset_t before;
    (void)sigfillset(&all);
    CHECK(pthread_sigmask(SIG_SETMASK, &all, &before) == 0);
    struct consens_client *client = has_resources(out_error) ? client_alloc() : nullptr;
    if (client != nullptr && !start(client, endpoints, credential, out_error)) {
        calls_destroy(&client->calls);
        client_release(client);
        client = nullptr;
    }
    CHECK(pthread_sigmask(SIG_SETMASK, &before, nullptr) == 0);
    return client;
}

/* `credential` is NULL if it is invalid; `error` then has the reason. */
static consens_client_t *new_from_text(const char *endpoints,
                                       const struct client_credential *credential,
                                       struct error *error,
                                       char *out_error,
                                       size_t error_bytes)
{
    struct endpoints list;
    const char *text = endpoints != nullptr ? endpoints : CONSENS_DEFAULT_ENDPOINT;
    bool is_valid = credential != nullptr && endpoints_parse(text, &list, error);
    consens_client_t *client = is_valid ? client_new(&list, credential, error) : nullptr;
    if (client == nullptr) {
        (void)snprintf(out_error, error_bytes, "%s", error->text);
    }
    return client;
}

consens_client_t *
consens_client_new(const char *endpoints, char *out_error, size_t error_bytes)
{
    const struct client_credential none = {};
    struct error error = {};
    return new_from_text(endpoints, &none, &error, out_error, error_bytes);
}

consens_client_t *consens_client_new_secure(const char *endpoints,
                                            const char *token,
                                            const char *ca_file,
                                            char *out_error,
                                            size_t error_bytes)
{
    struct client_credential credential;
    struct error error = {};
    bool is_valid = credential_from_token(token, ca_file, &credential, &error) &&
                    credential_check_server_key(&credential, &error);
    consens_client_t *client = new_from_text(endpoints, is_valid ? &credential : nullptr,
                                             &error, out_error, error_bytes);
    credential_fini(&credential);
    return client;
}

consens_client_t *consens_client_new_user(const char *endpoints,
                                          const char *name,
                                          const char *password,
                                          char *out_error,
                                          size_t error_bytes)
{
    struct client_credential credential = {};
    struct error error = {};
    bool is_valid = credential_add_password(name, password, &credential, &error);
    consens_client_t *client = new_from_text(endpoints, is_valid ? &credential : nullptr,
                                             &error, out_error, error_bytes);
    credential_fini(&credential);
    return client;
}

void consens_client_set_discovery(consens_client_t *client, bool is_on)
{
    if (client_is_inherited(client)) {
        return;
    }
    atomic_store(&client->discovers, is_on);
    client_lock(client);
    client_wake(client);
    client_unlock(client);
}

void client_bind(consens_client_t *client, bool is_bound)
{
    atomic_store(&client->is_bound, is_bound);
}

/* More sessions allow more exactly-once writes in flight. The I/O thread reads the limit. */
void consens_client_set_sessions(consens_client_t *client, uint32_t count)
{
    count = (uint32_t)smaller(larger(count, 1), CONSENS_SESSIONS_MAX);
    atomic_store(&client->sessions_max, count);
}

void consens_client_destroy(consens_client_t **client_slot)
{
    struct consens_client *client = client_slot != nullptr ? *client_slot : nullptr;
    if (client == nullptr) {
        return;
    }
    if (client_is_inherited(client)) {
        *client_slot = nullptr;
        return; // leak it: libzmq's threads may have been modifying it during fork()
    }
    CHECK(pthread_equal(pthread_self(), client->thread) == 0); // not from a callback
    client_lock(client);
    client->is_closing = true;
    client_wake(client);
    client_unlock(client);
    CHECK(pthread_join(client->thread, nullptr) == 0);
    *client_slot =
        nullptr; // not earlier: the last callbacks may send through this variable
    calls_destroy(&client->calls);
    client_release(client);
}

/* ---- sending ----------------------------------------------------------------------- */

struct overload {
    const char *message; // NULL: no in-flight limit is exceeded
    uint64_t limit;
    uint64_t actual;
};

/* Requires the lock. */
static struct overload find_overload(const struct consens_client *client, size_t bytes)
{
    if (client->in_flight_count >= CONSENS_IN_FLIGHT_MAX) {
        return (struct overload){
            "this client has reached its limit of 1024 requests in flight; "
            "wait for some to complete",
            CONSENS_IN_FLIGHT_MAX, client->in_flight_count + 1};
    }
    if (client->in_flight_bytes + bytes > CONSENS_IN_FLIGHT_BYTES_MAX) {
        return (struct overload){
            "this client has reached its limit of 16 MiB of requests in flight; "
            "wait for some to complete",
            CONSENS_IN_FLIGHT_BYTES_MAX, client->in_flight_bytes + bytes};
    }
    return (struct overload){};
}

static void submit(struct consens_client *client, struct consens_future *future)
{
    size_t bytes = request_payload_bytes(future->request);
    bool must_signal = false;
    client_lock(client);
    struct overload overload = find_overload(client, bytes);
    bool is_closing = client->is_closing;
    if (overload.message == nullptr && !is_closing) {
        client->in_flight_count++;
        client->in_flight_bytes += bytes;
        future->is_counted = true;
        future->is_in_flight = true;
        STAILQ_INSERT_TAIL(&client->submitted, future, in_submitted);
        must_signal = client_note_work(client);
    }
    client_unlock(client);
    if (must_signal) {
        client_signal(client); // without the lock, which the I/O thread needs first
    }
    if (is_closing) {
        struct outcome outcome =
            outcome_of(CONSENS_CLOSED, CONSENS_APPLIED_NO,
                       "the client is closing; the request was not sent", nullptr);
        future_finish(future, &outcome);
    } else if (overload.message != nullptr) {
        struct outcome outcome =
            outcome_of(CONSENS_OVERLOADED, CONSENS_APPLIED_NO, overload.message, nullptr);
        outcome.answer.limit = overload.limit;
        outcome.answer.actual = overload.actual;
        future_finish(future, &outcome);
    }
}

static void send_future(struct consens_client *client, struct consens_future *future)
{
    const struct consens_request *request = future->request;
    future->is_owned = true; // no lock needed: no other thread knows it yet
    if (request->refusal != CONSENS_OK) {
        struct outcome outcome =
            outcome_of(request->refusal, CONSENS_APPLIED_NO, request->reason, nullptr);
        outcome.answer.limit = request->limit;
        outcome.answer.actual = request->actual;
        future_finish(future, &outcome);
    } else {
        submit(client, future);
    }
}

consens_future_t *consens_send(consens_client_t *client, const consens_request_t *request)
{
    if (client_is_inherited(client)) {
        return future_new_in_child(client);
    }
    uint64_t deadline_ms =
        clock_now_ms() + request->base.timeout_ms + request->base.wait_ms;
    struct consens_future *future = future_new(client, request, deadline_ms);
    if (request_op(request) == OP_WATCH) {
        request_refuse(future->request, CONSENS_MALFORMED,
                       "use consens_watch() to start a watch");
    }
    send_future(client, future);
    return future;
}

/* ---- watching ---------------------------------------------------------------------- */

static void notify_end(struct consens_future *future, void *context)
{
    (void)context;
    const struct consens_event event = {.kind = CONSENS_EVENT_END,
                                        .answer = &future->outcome->answer};
    future->on_event(&event, future->event_context);
}

consens_future_t *consens_watch(consens_client_t *client,
                                const consens_request_t *request,
                                consens_watch_callback_t *callback,
                                void *context)
{
    bool is_inherited = client_is_inherited(client);
    struct consens_future *future = is_inherited
                                        ? future_new_in_child(client)
                                        : future_new(client, request, UINT64_MAX);
    future->on_event = callback;
    future->event_context = context;
    future->callback = notify_end;
    if (is_inherited) {
        consens_future_then(future, notify_end, nullptr);
        return future;
    }
    if (request_op(request) != OP_WATCH) {
        request_refuse(future->request, CONSENS_MALFORMED,
                       "consens_watch() needs a request from consens_request_watch()");
    }
    send_future(client, future);
    return future;
}
