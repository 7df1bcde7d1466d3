/*
 * job.c - each step returns JOB_GOES_ON after it has named the next, or else why the job stops.
 */
#include "net/http/job.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/extremes.h"
#include "base/limits/memory.h"
#include "base/socket.h"
#include "net/http/connection_limit.h"
#include "net/http/render.h"
#include "net/http/streams.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>

enum {
    COPIED_BYTES_MAX = 16 * 1024, // a larger body is not copied behind the head
    TURN_BYTES = 256 * 1024,      // sent before the other jobs get their turn
    RESET_MS = 100,               // a round trip to the client
};

typedef enum job_outcome job_step(struct job *job);

static job_step begin_exchange, respond, send_reply;

static enum job_outcome go_to(struct job *job, job_step *step)
{
    job->step = step;
    return JOB_GOES_ON;
}

static enum job_outcome respond_with_refusal(struct job *job)
{
    job->request.refusal = &job->refusal;
    return go_to(job, respond);
}

static bool refuse_stopping(struct job *job)
{
    return refuse_and_close(&job->refusal, CS_STOPPING,
                            "this node is shutting down; use another node");
}

/* ---- sending ----------------------------------------------------------------------- */

// JOB_GOES_ON: `unsent` is empty.
static enum job_outcome send_unsent(struct job *job)
{
    const struct connection *connection = job->connection;
    for (size_t turn_bytes = 0; job->unsent.bytes > 0;) {
        if (turn_bytes >= TURN_BYTES) {
            return JOB_WANTS_OUTPUT;
        }
        ssize_t sent =
            connection_send(connection->descriptor, connection->tls, job->unsent);
        if (sent <= 0 && errno != EAGAIN) {
            return JOB_CLOSES;
        }
        if (sent <= 0) {
            job->sent_ms = job->sent_ms != 0 ? job->sent_ms : clock_now_ms();
            bool is_late = clock_now_ms() - job->sent_ms >= CONNECTION_WRITE_PAUSE_MS;
            return is_late ? JOB_CLOSES : JOB_WANTS_OUTPUT;
        }
        job->unsent = view_of(job->unsent.data + sent, job->unsent.bytes - (size_t)sent);
        job->sent_ms = 0;
        turn_bytes += (size_t)sent;
    }
    return JOB_GOES_ON;
}

static enum job_outcome fetch_more(struct job *job)
{
    struct refusal ignored = {};
    enum http_step step =
        tls_check_client(job->connection->tls, &ignored) && !job->connection->is_reset
            ? job->session->handler->read_more(job->exchange, &job->unsent)
            : HTTP_STEP_FAILED;
    if (step == HTTP_STEP_LATER) {
        return JOB_WAITS;
    }
    if (step == HTTP_STEP_FAILED || job->unsent.bytes == 0 ||
        job->unsent.bytes > job->more_bytes) {
        return JOB_CLOSES;
    }
    job->more_bytes -= job->unsent.bytes;
    job->step = send_reply;
    return JOB_WANTS_OUTPUT; // one part in each turn
}

static enum job_outcome send_reply(struct job *job)
{
    enum job_outcome outcome = send_unsent(job);
    if (outcome != JOB_GOES_ON) {
        return outcome;
    }
    if (job->following.bytes > 0) {
        job->unsent = job->following;
        job->following = view_of(nullptr, 0);
        return JOB_GOES_ON;
    }
    if (job->more_bytes > 0) {
        return go_to(job, fetch_more);
    }
    return job->is_keep_alive ? JOB_KEEPS : JOB_CLOSES;
}

// A browser needs dozens of files for the web page, and would pay a TLS handshake for each.
// It never pipelines its requests.
static bool may_keep_stranger(const struct job *job)
{
    return job->reply->is_cacheable && connection_unread(job->connection).bytes == 0 &&
           connection_begin_visit(job->connection);
}

static enum job_outcome begin_reply(struct job *job)
{
    struct http_reply copy = *job->reply;
    const struct http_reply *reply = &copy;
    copy.is_stranger = job->connection->is_stranger;
    struct cs_buffer *out = &job->host->out;
    bool has_body = reply->content_fields != nullptr && !job->request.is_head;
    bool is_apart =
        has_body && reply->body.bytes > COPIED_BYTES_MAX && !reply->is_stranger;
    job->is_replying = true;
    job->is_keep_alive = job->body.framing.is_keep_alive && job->body.is_whole &&
                         !job->refusal.must_close && !reply->must_close &&
                         !connection_limit_must_close(&job->connection->share) &&
                         !atomic_load(&job->host->http->is_stopping) &&
                         (!reply->is_stranger || may_keep_stranger(job));
    const struct render_options options = {.now_s = clock_wall_s(),
                                           .is_head = !has_body || is_apart,
                                           .is_keep_alive = job->is_keep_alive};
    render_reply(out, reply, &options);
    size_t probe_bytes = job->probed_ms != 0 ? 1 : 0;
    job->unsent = view_of(out->data + probe_bytes, out->bytes - probe_bytes);
    if (reply->is_stranger && job->is_keep_alive) {
        return connection_send_to_visitor(job->connection, job->unsent) ? JOB_KEEPS
                                                                        : JOB_CLOSES;
    }
    if (reply->is_stranger) {
        (void)connection_send_at_once(job->connection, job->unsent);
        return JOB_CLOSES;
    }
    job->following = is_apart ? reply->body : view_of(nullptr, 0);
    job->more_bytes = has_body ? reply->more_bytes : 0;
    job->step = send_reply;
    enum job_outcome outcome = send_unsent(job);
    if (job->unsent.bytes > 0) {
        job->out = *out;
        *out = (struct cs_buffer){};
    }
    return outcome;
}

/* ---- bodies that nobody wants ------------------------------------------------------ */

// The memory that the job can come to hold, without a large body and its reply.
static uint64_t count_bytes(const struct job *job)
{
    const struct connection *connection = job->connection;
    const uint64_t body_bytes =
        job->request.has_whole_body ? 0 : body_count_unreserved(&job->body);
    return sizeof *job + job->session->handler->exchange_bytes + connection->head_bytes +
           larger(body_bytes,
                  connection->input.capacity_bytes + (job->body.reserved_bytes == 0
                                                          ? job->body.data.capacity_bytes
                                                          : 0));
}

static bool admit(struct job *job, struct refusal *refusal)
{
    if (!job->is_admitted &&
        admission_enter(job->host->http, &job->request, &job->plan, count_bytes(job),
                        &job->admission, refusal)) {
        job->is_admitted = true;
        job->host->admitted_count++;
    }
    return job->is_admitted;
}

// Only an admitted request may wait for a body. False: it is not worth reading.
static bool begin_discarding(struct job *job, bool may_wait)
{
    static const struct http_plan plan = {.body_name = "body",
                                          .body_bytes_max = BODY_DISCARD_BYTES_MAX};
    const struct framing *framing = &job->body.framing;
    struct refusal ignored = {};
    // A client that waits for "100 Continue" may never send its body.
    if (framing->expects_continue || !body_begin(&job->body, &plan, 0, &ignored)) {
        return false;
    }
    if (may_wait && !job->request.has_whole_body && admit(job, &ignored)) {
        job->body.deadline_ms = BODY_DEADLINE_MS;
    }
    return true;
}

// False: later.
static bool discard(struct job *job)
{
    struct refusal ignored;
    return body_receive(&job->body, job->connection, &ignored) != HTTP_STEP_LATER ||
           atomic_load(&job->host->http->is_ending);
}

static enum job_outcome discard_and_reply(struct job *job)
{
    return discard(job) ? begin_reply(job) : JOB_WANTS_INPUT;
}

static enum job_outcome refuse_body(struct job *job)
{
    job->refusal.must_close = !job->body.is_whole;
    (void)refuse(&job->refusal, CS_MALFORMED,
                 "this request takes no body: send it without one");
    return respond_with_refusal(job);
}

static enum job_outcome expect_no_body(struct job *job)
{
    if (!discard(job)) {
        return JOB_WANTS_INPUT;
    }
    return job->body.is_whole && job->body.data.bytes == 0 ? go_to(job, respond)
                                                           : refuse_body(job);
}

/* ---- the request ------------------------------------------------------------------- */

// etcd keeps the connection of a stream. After `Connection: close`, Python hides the socket, and
// Patroni cannot shut it to leave a lost node. A stream has no room for a pipelined request.
static enum stream_framing choose_framing(const struct job *job)
{
    const struct connection *connection = job->connection;
    if (job->body.framing.is_http_1_0) {
        return STREAM_UNTIL_CLOSE;
    }
    bool is_kept = connection->role.is_etcd && job->body.framing.is_keep_alive &&
                   connection_unread(connection).bytes == 0;
    return is_kept ? STREAM_KEEP_ALIVE : STREAM_CHUNKED;
}

static enum job_outcome begin_stream(struct job *job)
{
    struct http_stream *stream = job->reply->stream;
    if (streams_add(job->host->http->streams, job->connection, stream,
                    choose_framing(job), &job->refusal)) {
        return JOB_STREAMS;
    }
    stream->destroy(stream);
    job->body.framing.is_keep_alive = false;
    return respond_with_refusal(job);
}

static enum job_outcome respond(struct job *job)
{
    // A long poll may have been applied, so the front decides on its reply.
    if (job->plan.wait == HTTP_WAITS_LONG && job->request.refusal == nullptr &&
        job->request.cancellation == nullptr &&
        !tls_check_client(job->connection->tls, &job->refusal)) {
        job->request.cancellation = &job->refusal;
    }
    const struct http_reply *reply = job->reply =
        job->session->handler->respond(job->exchange);
    if (reply == nullptr) {
        return JOB_WAITS;
    }
    // A front that demands no credential does not know that the port has refused its client.
    bool is_stranger = reply->is_stranger || connection_lacks_tls(job->connection);
    job->connection->is_stranger = is_stranger;
    if (!is_stranger) {
        connection_end_visit(job->connection);
    }
    if (reply->stream != nullptr) {
        return begin_stream(job);
    }
    // The small body of a refused request is discarded, so that the connection can be reused.
    bool must_close = job->refusal.must_close || reply->must_close || is_stranger;
    return !must_close && job->body.name == nullptr && begin_discarding(job, true)
               ? go_to(job, discard_and_reply)
               : begin_reply(job);
}

static enum job_outcome receive_body(struct job *job)
{
    enum job_outcome outcome = send_unsent(job); // 100 Continue
    if (outcome != JOB_GOES_ON) {
        return outcome;
    }
    enum http_step step = body_receive(&job->body, job->connection, &job->refusal);
    if (step == HTTP_STEP_DONE) {
        job->request.body = view_of_buffer(&job->body.data);
        return go_to(job, respond);
    }
    if (step == HTTP_STEP_LATER &&
        (!atomic_load(&job->host->http->is_ending) || refuse_stopping(job))) {
        return JOB_WANTS_INPUT;
    }
    return respond_with_refusal(job);
}

static enum job_outcome begin_body(struct job *job)
{
    const struct http_plan *plan = &job->plan;
    const struct framing *framing = &job->body.framing;
    if (plan->body_name == nullptr) {
        return begin_discarding(job, !plan->is_stranger) ? go_to(job, expect_no_body)
                                                         : refuse_body(job);
    }
    if (!body_begin(&job->body, plan, atomic_load(&job->host->http->body_deadline_ms),
                    &job->refusal)) {
        return respond_with_refusal(job);
    }
    job->body.caller =
        (struct caller_key){view_of_text(job->request.address), .user = plan->user};
    // The listener holds the connection under its limits for incomplete heads.
    if (plan->is_stranger && !job->request.has_whole_body) {
        if (!framing->is_chunked && job->connection->awaited_bytes == 0) {
            return JOB_AWAITS_BODY;
        }
        (void)refuse_and_close(&job->refusal, CS_MALFORMED,
                               "a %s without a token must have a Content-Length, and "
                               "follow its head at once",
                               plan->body_name);
        return respond_with_refusal(job);
    }
    if (framing->expects_continue) {
        job->unsent = view_of_text("HTTP/1.1 100 Continue\r\n\r\n");
    }
    return go_to(job, receive_body);
}

static enum job_outcome make_plan(struct job *job)
{
    enum http_step step = job->session->handler->plan(job->exchange, &job->plan);
    if (step == HTTP_STEP_LATER) {
        return JOB_WAITS;
    }
    if (step == HTTP_STEP_FAILED || job->request.refusal != nullptr) {
        return go_to(job, respond);
    }
    // Before the body, so that a refused request occupies no memory while its body trickles in.
    if (job->plan.wait == HTTP_WAITS_NEVER || admit(job, &job->refusal)) {
        return begin_body(job);
    }
    job->refusal.must_close = true; // it would hold the open file all the same
    job->connection->is_refused = true;
    return respond_with_refusal(job);
}

static bool check_transport(struct job *job)
{
    struct tls *tls = job->connection->tls;
    if (connection_lacks_tls(job->connection)) {
        return refuse_and_close(&job->refusal, CS_MALFORMED,
                                "this node accepts only HTTPS: use https://");
    }
    if (!tls_check_client(tls, &job->refusal)) {
        job->request.client_name = (struct cs_view){};
        return false;
    }
    return true;
}

static enum job_outcome begin_exchange(struct job *job)
{
    const struct framing *framing = &job->body.framing;
    if (job->request.refusal == nullptr && !check_transport(job)) {
        job->request.refusal = &job->refusal;
    }
    job->request.has_whole_body =
        !framing->is_chunked &&
        framing->content_bytes <= connection_unread(job->connection).bytes;
    job->request.is_crowded = admission_is_crowded(job->host->http);
    job->exchange = job->session->handler->begin(job->session->state, &job->request);
    return go_to(job, make_plan);
}

/* ---- clients that disconnect ------------------------------------------------------- */

// From here on, the worker's events keep the connection's state up to date.
static void begin_watching(struct job *job, bool is_long_poll)
{
    struct connection *connection = job->connection;
    job->is_watched = true;
    job->is_muted = false;
    if (is_long_poll) { // detects a dead machine within 25 s, as base/socket.h does
        connection_keep_alive(connection->descriptor, 5, TCP_KEEPCNT, 3);
    }
    (void)connection_notice_end(connection);
    connection->has_hung_up =
        connection->has_hung_up || has_hung_up(connection->descriptor);
}

// A closed socket responds to data with a reset, a half-closed one does not. Every reply begins
// with "HTTP/", so its first byte serves as the probe.
static void probe(struct job *job)
{
    struct connection *connection = job->connection;
    struct pollfd reset = {.fd = connection->descriptor}; // poll() always reports errors
    if (connection_send(connection->descriptor, connection->tls, view_of_text("H")) ==
        1) {
        job->probed_ms = clock_now_ms();
    }
    connection->is_reset = connection->is_reset || poll(&reset, 1, 0) > 0;
}

static enum http_presence check_client(struct http_client *client, bool is_long_poll)
{
    struct job *job = (struct job *)client;
    const struct connection *connection = job->connection;
    if (!job->is_watched) {
        begin_watching(job, is_long_poll);
    }
    // Before the whole request is in, and during the reply, a probe would corrupt the output.
    if (connection->has_hung_up && !is_long_poll && job->probed_ms == 0 &&
        job->step == respond && !job->is_replying) {
        probe(job);
    }
    if (connection->is_reset || (is_long_poll && connection->has_hung_up) ||
        job->request.cancellation != nullptr) {
        return HTTP_GONE;
    }
    return job->probed_ms != 0 && clock_now_ms() - job->probed_ms < RESET_MS
               ? HTTP_UNSURE
               : HTTP_PRESENT;
}

/* ---- the job ----------------------------------------------------------------------- */

// Keeps the difference between an absent and an empty text.
static struct cs_view copy_text(uint8_t **to, struct cs_view text)
{
    if (text.data == nullptr) {
        return text;
    }
    uint8_t *copy = memcpy(*to, text.data, text.bytes);
    *to += text.bytes;
    return view_of(copy, text.bytes);
}

static struct job *copy_request(const struct http_request *request,
                                struct cs_view client_name)
{
    size_t bytes = request->method.bytes + request->host.bytes + request->path.bytes +
                   request->query.bytes + client_name.bytes;
    for (size_t i = 0; i < request->field_count; i++) {
        bytes += sizeof(struct http_field) + request->fields[i].name.bytes +
                 request->fields[i].value.bytes;
    }
    struct job *job = alloc_bytes(sizeof *job + bytes);
    memset(job, 0, sizeof *job);
    uint8_t *to = (uint8_t *)&job->fields[request->field_count];
    job->request.method = copy_text(&to, request->method);
    job->request.host = copy_text(&to, request->host);
    job->request.path = copy_text(&to, request->path);
    job->request.query = copy_text(&to, request->query);
    job->request.client_name = copy_text(&to, client_name);
    for (size_t i = 0; i < request->field_count; i++) {
        job->fields[i].name = copy_text(&to, request->fields[i].name);
        job->fields[i].value = copy_text(&to, request->fields[i].value);
    }
    job->request.fields = job->fields;
    job->request.field_count = request->field_count;
    job->request.is_head = request->is_head;
    return job;
}

struct job *
job_new(struct job_host *host, struct connection *connection, const struct job_head *head)
{
    struct http *http = host->http;
    uint8_t name[TLS_NAME_BYTES];
    struct job *job =
        copy_request(&head->request, connection->tls != nullptr
                                         ? tls_copy_client_name(connection->tls, name)
                                         : view_of(nullptr, 0));
    job->client = (struct http_client){.check = check_client,
                                       .descriptor = connection->descriptor,
                                       .memo = &connection->memo};
    job->host = host;
    job->connection = connection;
    job->step = begin_exchange;
    job->body.framing = head->framing;
    job->request.address = connection->address;
    job->request.descriptor = connection->descriptor;
    job->request.is_tls = connection->tls != nullptr;
    job->request.is_stranger = connection->is_stranger;
    job->request.is_etcd_port = connection->role.is_etcd;
    job->request.is_metrics_port = connection->role.is_metrics;
    job->session = http_sessions_choose(&host->sessions, &job->request);
    job->request.client = &job->client;
    job->request.is_stopping = &http->is_stopping;
    if (head->request.refusal != nullptr) {
        job->refusal = head->refusal;
        job->request.refusal = &job->refusal;
    }
    return job;
}

// The engine or the front counts a large reply, body.c a large body, and admission.c a share.
static void count_memory(struct job *job)
{
    const bool has_share = job->admission.memory.amount > 0;
    memory_count(MEMORY_TRANSFERS, &job->counted_bytes,
                 job->out.capacity_bytes + (has_share ? 0 : count_bytes(job)));
}

bool job_is_dormant(const struct job *job)
{
    return job->plan.wait == HTTP_WAITS_LONG && job->step == respond;
}

// Ends a request whose caller must give memory back to the data. False: its connection must close.
static bool maybe_shed(struct job *job)
{
    const struct limit_claim claim = {RESOURCE_HTTP_STREAM_MEMORY,
                                      .held = &job->admission.memory};
    if (claim.held->amount == 0 ||
        !(limit_must_shed(claim.held) || limit_must_shed(&job->connection->share))) {
        return true;
    }
    (void)refuse_claim(&job->refusal, claim);
    job->refusal.must_close = true;
    job->request.cancellation = &job->refusal;
    admission_leave(job->host->http, &job->admission);
    return job_is_dormant(job);
}

enum job_outcome job_advance(struct job *job)
{
    enum job_outcome outcome = maybe_shed(job) ? JOB_GOES_ON : JOB_CLOSES;
    while (outcome == JOB_GOES_ON) {
        outcome = job->step(job);
    }
    if (outcome < JOB_KEEPS) {
        count_memory(job);
        job->host->login_count -= job->is_login;
        job->is_login = job->client.login.amount > 0 && !job->is_admitted;
        job->host->login_count += job->is_login;
    }
    return outcome;
}

void job_destroy(struct job *job)
{
    job->session->handler->finish(job->exchange);
    admission_leave(job->host->http, &job->admission);
    job->host->admitted_count -= job->is_admitted;
    job->host->login_count -= job->is_login;
    body_fini(&job->body);
    buffer_fini(&job->out);
    memory_count(MEMORY_TRANSFERS, &job->counted_bytes, 0);
    free(job);
}
