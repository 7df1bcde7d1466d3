/*
 * call.c - the life of a call: its requests to the engine, and its end. The engine
 * responds to each request exactly once and within its timeout, so a link needs no timers.
 */
#include "etcd/api/call.h"

#include "base/alloc.h"
#include "base/block_cache.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/limits/memory.h"
#include "base/limits/resources.h"
#include "front/inproc/inproc.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    HELD_BYTES_MIN = 64 * 1024, // a call may hold this much even if the budget is spent
    SPARE_SHARE =
        8, // of the memory for transfers: large holders leave it to the other calls
};

struct etcd_link {
    struct etcd *etcd;
    struct inproc *inproc;
    struct mux_stream *mux; // or NULL
    struct etcd_call
        *last_call; // of the last response, until the link is drained; or NULL
};

struct call_block {
    struct etcd_call call;
    alignas(max_align_t) uint8_t state[];
};

bool etcd_is_loading(const struct etcd *etcd)
{
    return !atomic_load(&etcd->progress->is_over);
}

bool etcd_is_cut_off(const struct etcd *etcd)
{
    return atomic_load(&etcd->progress->is_cut_off);
}

bool etcd_is_ending(const struct etcd *etcd)
{
    return atomic_load(&etcd->progress->is_ending);
}

/* ---- links ---- */

struct etcd_link *etcd_link_open(struct etcd *etcd, int poll, void *event_data)
{
    struct inproc *inproc = inproc_open(etcd->zmq_context, poll, event_data);
    if (inproc == nullptr) {
        return nullptr;
    }
    struct etcd_link *link = alloc_bytes(sizeof *link);
    *link = (struct etcd_link){.etcd = etcd, .inproc = inproc};
    return link;
}

struct etcd_link *etcd_link_open_stream(struct etcd *etcd, struct mux_stream *stream)
{
    struct etcd_link *link = alloc_bytes(sizeof *link);
    *link = (struct etcd_link){.etcd = etcd,
                               .inproc = inproc_open_stream(etcd->zmq_context, stream),
                               .mux = stream};
    return link;
}

void etcd_link_close(struct etcd_link **link)
{
    if (*link != nullptr) {
        inproc_close(&(*link)->inproc);
        free(*link);
        *link = nullptr;
    }
}

// A shared link sends its requests together, when it is read next. Near the engine's end each goes
// at once, so that its call learns of a failure. False: the engine has stopped.
static bool maybe_flush(struct etcd_link *link)
{
    return (link->mux == nullptr && !etcd_is_ending(link->etcd)) ||
           inproc_flush(link->inproc);
}

static void cancel(struct etcd_link *link, uint32_t ticket)
{
    inproc_cancel(link->inproc, ticket);
    (void)maybe_flush(link); // an engine that has stopped has ended the request
}

// Cancels the call's requests and detaches them, so that late responses reach no freed call.
static void abandon(struct etcd_call *call)
{
    struct etcd_link *link = call->link;
    link->last_call = link->last_call == call ? nullptr : link->last_call;
    while (call->first_ticket != 0) {
        // The end of a mux stream cancels all its watches with one message.
        if (link->mux == nullptr ||
            inproc_find(link->inproc, call->first_ticket)->operation != OP_WATCH) {
            cancel(link, call->first_ticket);
        }
        inproc_abandon(link->inproc, call->first_ticket);
    }
}

/* ---- the errors that Go's client retries; for a watch, see also end_stream() in watch.c ---- */

static bool is_grpc_login(const struct etcd_call *call)
{
    return call->method->request == &pb__authenticate_request__descriptor &&
           call->sink->format != CHUNKED_PACK_JSON;
}

/*
 * Go's client logs in before it resumes its watches, and gives them up if that fails with any error
 * of etcd, even with code 14. It retries other errors of that code. After FAILURE_STOPPED, gRPC
 * repeats the call by itself, and a client with `hasleader` has asked for FAILURE_NO_LEADER.
 */
static struct failure soften_login(const struct etcd_call *call, struct failure failure)
{
    bool is_temporary = failure_is(failure, FAILURE_TIMED_OUT) ||
                        failure_is(failure, FAILURE_OVERLOADED) ||
                        (failure_is(failure, FAILURE_NO_LEADER) && !call->needs_leader);
    return is_temporary ? FAILURE_LOGIN_LATER : failure;
}

// Go's client passes etcd's "no leader" on to the program, although other nodes may serve. After
// these other errors it takes the next node by itself.
static struct failure failure_if_cut_off(const struct etcd_call *call)
{
    if (call->method->gives_stream || is_grpc_login(call)) {
        return FAILURE_CUT_OFF;
    }
    bool may_repeat = call->sink->format != CHUNKED_PACK_JSON && !call->needs_leader;
    return may_repeat ? FAILURE_NO_CONNECTION : FAILURE_NO_LEADER;
}

/* ---- output ---- */

void call_send(struct etcd_call *call, const ProtobufCMessage *message)
{
    if (!call->has_ended) {
        counters_add(call, COUNT_SENT);
        call->sink->send(call->sink, message);
    }
}

struct cs_buffer *call_extend(struct etcd_call *call)
{
    return call->has_ended ? nullptr : call->sink->extend(call->sink);
}

// Only the first end counts. Most errors tell a client that nothing was applied, so they are
// replaced if the call has written, or may have.
void call_end(struct etcd_call *call, struct failure failure)
{
    if (!call->has_ended) {
        failure = failure_to_report(call->sink, failure);
        if (call->has_written && failure.code != ETCD_OK &&
            !failure_is_timeout(failure)) {
            failure = FAILURE_RESULTS_DROPPED;
        }
        failure = is_grpc_login(call) ? soften_login(call, failure) : failure;
        call->has_ended = true;
        call->has_succeeded = failure.code == ETCD_OK;
        call->sink->end(call->sink, failure.code, failure.text);
    }
}

void call_reply(struct etcd_call *call, const ProtobufCMessage *message)
{
    call_send(call, message);
    call_end(call, FAILURE_NONE);
}

void call_fail(struct etcd_call *call, enum etcd_code code, const char *format, ...)
{
    char text[ERROR_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    call_end(call, (struct failure){code, text});
}

struct failure call_failure_of(const struct etcd_call *call,
                               const struct response *response,
                               struct error *storage)
{
    enum cs_status status = response->result.status;
    // Only a new stream shows whether its client has a valid credential by now.
    if (status == CS_UNAUTHORIZED && call->was_admitted && call->method->gives_stream) {
        return FAILURE_LOG_IN_AGAIN;
    }
    bool has_waited = status == CS_TIMED_OUT || status == CS_UNKNOWN ||
                      status == CS_STARTING || status == CS_NO_LEADER ||
                      status == CS_NO_QUORUM;
    bool is_late =
        has_waited && call->deadline_ms != 0 && clock_now_ms() >= call->deadline_ms;
    if (is_late) {
        return FAILURE_DEADLINE;
    }
    return status == CS_NO_LEADER ? failure_if_cut_off(call)
                                  : failure_of(response, call->credential.kind, storage);
}

void call_refuse(struct etcd_call *call, const struct response *response)
{
    struct error storage = {};
    call_end(call, call_failure_of(call, response, &storage));
}

// Ends the call if the response is an error. True: the handler may go on.
bool call_check(struct etcd_call *call, const struct response *response)
{
    if (response->result.status == CS_UNAUTHORIZED && call_awaits_new_login(call)) {
        call_end(call,
                 OWN_FAILURE(UNAVAILABLE, "the lease was not renewed: etcd's tokens "
                                          "are not valid here. Log in, and retry"));
    } else if (response_is_error(response->result.status)) {
        call_refuse(call, response);
    }
    return !call->has_ended;
}

bool call_pass(struct etcd_call *call, struct failure failure)
{
    if (failure.code != ETCD_OK) {
        call_end(call, failure);
    }
    return !call->has_ended;
}

void call_reply_header(struct etcd_call *call,
                       void *context,
                       const struct response *response)
{
    (void)context;
    Pb__HeaderResponse reply = PB__HEADER_RESPONSE__INIT;
    reply.header = &call->header;
    if (call_check(call, response)) {
        call_reply(call, &reply.base);
    }
}

// Waits for memory or a slow client without blocking: etcd_call_resume() runs `resume` once.
void call_pause(struct etcd_call *call,
                void (*resume)(struct etcd_call *call, void *context),
                void *context)
{
    call->resume = resume;
    call->resume_context = context;
}

// Lets another thread resume the call through the eventfd `signal`; -1 ends that.
bool call_watch_signal(struct etcd_call *call, int signal)
{
    return call->link->mux != nullptr && mux_stream_watch_signal(call->link->mux, signal);
}

struct memo *call_memo(const struct etcd_call *call)
{
    return call->has_ended ? nullptr : call->link->mux->mux->memo;
}

void call_count(struct etcd_call *call, uint64_t bytes)
{
    memory_count(MEMORY_TRANSFERS, &call->held_bytes, bytes);
}

uint64_t call_hold_max(void)
{
    uint64_t bytes = memory_for_transfers();
    return bytes - bytes / SPARE_SHARE;
}

// Sets the call's total in the memory budget. False: there is no room, and nothing has changed.
bool call_try_hold(struct etcd_call *call, uint64_t bytes)
{
    bool has_room =
        bytes <= call->held_bytes || bytes <= HELD_BYTES_MIN ||
        memory_used(MEMORY_TRANSFERS) - call->held_bytes + bytes <= call_hold_max();
    if (has_room) {
        call_count(call, bytes);
    }
    return has_room;
}

bool call_hold(struct etcd_call *call, uint64_t bytes)
{
    if (!call_try_hold(call, bytes)) {
        (void)limit_count_refusal(RESOURCE_TRANSFERS);
        call_end(call, FAILURE_OVERLOADED);
    }
    return !call->has_ended;
}

// Frees the state of a call that has ended. This runs after each entry into a handler, and not in
// call_end(), because the handler may still use its state.
static void maybe_release(struct etcd_call *call)
{
    if (!call->has_ended || call->is_released) {
        return;
    }
    const struct etcd_handler *handler = call->method->handler;
    call->is_released = true;
    abandon(call);
    if (handler != nullptr && handler->close != nullptr) {
        handler->close(call);
    }
    arena_fini(&call->arena);
    call_count(call, 0);
}

/* ---- native requests ---- */

// Keeps the steps that the handler has set.
static void set_caller(const struct etcd_call *call, struct request *request)
{
    struct caller caller = credential_caller(&call->credential);
    caller.undo_step = request->caller.undo_step;
    caller.is_sequel = call->has_begun || request->caller.is_sequel;
    caller.asks_name = request->caller.asks_name;
    caller.undo_id = request->caller.undo_id;
    caller.scan = request->caller.scan;
    request->caller = caller;
}

// Sends a native request within the client's deadline. Unlike call_ask(), it is served even while
// the node catches up. Returns its ticket; 0: the call has ended.
uint32_t call_ask_now(struct etcd_call *call,
                      struct request *request,
                      call_callback *callback,
                      void *context)
{
    request->timeout_ms = ETCD_TIMEOUT_MS;
    request->wants_leader = call->needs_leader;
    if (call->deadline_ms != 0) {
        uint64_t now_ms = clock_now_ms();
        if (now_ms >= call->deadline_ms) {
            call_end(call, FAILURE_DEADLINE);
        } else if (call->deadline_ms - now_ms < request->timeout_ms) {
            request->timeout_ms = call->deadline_ms - now_ms;
        }
    }
    if (call->has_ended) {
        return 0;
    }
    set_caller(call, request);
    call->has_begun |= !call->method->takes_stream && !request->caller.is_sequel &&
                       op_row_of(request->command.op.number)->kind != OP_IS_LOCAL;
    const struct inproc_pending pending = {.owner = call,
                                           .tickets = &call->first_ticket,
                                           .callback = (void (*)(void))callback,
                                           .context = context,
                                           .operation = request->command.op.number};
    uint32_t ticket = inproc_ask(call->link->inproc, request, &pending);
    if (!maybe_flush(call->link)) {
        call_end(call, FAILURE_STOPPED);
        return 0;
    }
    return ticket;
}

// The usual way to ask: the engine holds such a request until the node may serve etcd's API.
uint32_t call_ask(struct etcd_call *call,
                  struct request *request,
                  call_callback *callback,
                  void *context)
{
    request->is_etcd = true;
    return call_ask_now(call, request, callback, context);
}

void call_cancel(struct etcd_call *call, uint32_t ticket)
{
    if (!call->has_ended) {
        cancel(call->link, ticket);
    }
}

// Sends a request that has no response. It also works after the call's end, for cleanup.
void call_tell(struct etcd_call *call, struct request *request)
{
    set_caller(call, request);
    request->ticket = 1;
    request->timeout_ms = 1;
    inproc_tell(call->link->inproc, request);
    (void)maybe_flush(call->link); // a stopped engine needs no message
}

// Notes that the engine has accepted the credential. A login is marked as kept, because a watch or
// a lock may last longer than its token.
static void trust(struct etcd_call *call)
{
    call->is_trusted = true;
    call->was_admitted = true;
    if (call->credential.kind == CREDENTIAL_LOGIN) {
        call->credential.kind = CREDENTIAL_KEPT_LOGIN;
    }
}

// Not every native response has these fields, so the header keeps the last known values.
static void note_header(Pb__Header *header, const struct response *response)
{
    uint64_t revision =
        response->current_revision != 0 ? response->current_revision : response->revision;
    header->revision = revision != 0 ? (int64_t)revision : header->revision;
    header->cluster_id =
        response->cluster_id != 0 ? response->cluster_id : header->cluster_id;
    header->raft_term = response->term != 0 ? response->term : header->raft_term;
}

// Tells the last call that no further response is ready, so that it sends its batched events. True
// if the handler ran: it may have sent a request, after which the link must be read again.
static bool maybe_drain(struct etcd_link *link)
{
    struct etcd_call *call = link->last_call;
    link->last_call = nullptr;
    if (call == nullptr || call->method->handler->drain == nullptr) {
        return false;
    }
    call->method->handler->drain(call);
    maybe_release(call);
    return true;
}

bool etcd_link_receive(struct etcd_link *link)
{
    struct response response;
    struct inproc_pending pending;
    (void)inproc_flush(link->inproc);
    if (!inproc_take(link->inproc, &response, &pending)) {
        return maybe_drain(link);
    }
    struct etcd_call *call = pending.owner;
    if (call != nullptr) {
        link->last_call = call;
        if (call->sink->notice != nullptr) {
            call->sink->notice(call->sink);
        }
        if (!call->was_admitted && op_row_of(pending.operation)->right != NEEDS_NOTHING &&
            response_proves_credential(response.result.status)) {
            trust(call);
        }
        call->was_admitted |= response_asks_for_credential(&response);
        note_header(&call->header, &response);
        if (response.member_id != 0 && response.member_id != call->header.member_id) {
            call->etcd->member_id = call->header.member_id = response.member_id;
        }
        ((call_callback *)pending.callback)(call, pending.context, &response);
        maybe_release(call);
    }
    return true;
}

/* ---- the transport's side ---- */

static void admit(struct etcd_call *call, const struct etcd_caller *caller)
{
    const struct etcd_method *method = call->method;
    if (method->handler == nullptr ||
        (method->advice != nullptr && !call->etcd->settings->as_etcd.is_on)) {
        call_fail(call, ETCD_UNIMPLEMENTED, "consens does not offer %s: %s",
                  strrchr(method->grpc_path, '/') + 1, method->advice);
        return;
    }
    struct failure failure = call_read_credential(call, caller);
    if (failure.code != ETCD_OK && !method->is_public) {
        call_refuse_credential(call, failure);
    } else if (etcd_is_loading(call->etcd) && !method->serves_early) {
        call_end(call, FAILURE_TIMED_OUT);
    }
}

struct etcd_call *etcd_call_open(struct etcd_link *link,
                                 const struct etcd_method *method,
                                 const struct etcd_caller *caller,
                                 struct etcd_sink *sink)
{
    struct etcd *etcd = link->etcd;
    size_t state_bytes = method->handler != nullptr ? method->handler->state_bytes : 0;
    struct call_block *block = block_cache_alloc(sizeof *block + state_bytes);
    struct caller anonymous = {.address = view_of_text(caller->address),
                               .source = (uint32_t)caller->descriptor};
    struct etcd_call *call = &block->call;
    *call = (struct etcd_call){
        .etcd = etcd,
        .state = memset(block->state, 0, state_bytes),
        .header = PB__HEADER__INIT,
        .credential = credential_of(&anonymous),
        .is_tls = caller->is_tls,
        .needs_leader = caller->needs_leader,
        .link = link,
        .method = method,
        .sink = sink,
        .deadline_ms = caller->timeout_ms == 0 ? 0 : clock_now_ms() + caller->timeout_ms,
        .is_trusted = etcd->security != SETTINGS_SECURE,
    };
    call->header.member_id = etcd->member_id;
    sink->refusal = nullptr;
    if (method->handler != nullptr && method->handler->open != nullptr) {
        method->handler->open(call, caller);
    }
    admit(call, caller);
    maybe_release(call);
    return call;
}

void etcd_call_receive(struct etcd_call *call,
                       ProtobufCMessage *request,
                       size_t wire_bytes,
                       struct arena *arena)
{
    const struct etcd_method *method = call->method;
    CHECK(call->has_ended || request->descriptor == method->request);
    if (call->has_ended || (call->has_request && !method->takes_stream)) {
        arena_fini(arena);
        return;
    }
    call->has_request = true;
    counters_add(call, COUNT_RECEIVED);
    if (!method->takes_stream) {
        call->arena = *arena;
        *arena = (struct arena){};
    }
    if (wire_bytes > LIMIT_ETCD_REQUEST_BYTES) {
        call_end(call, FAILURE_TOO_LARGE);
    } else {
        method->handler->receive(call, request);
    }
    arena_fini(arena);
    maybe_release(call);
}

// Back-pressure: while this is true, the transport holds the stream's next request.
bool etcd_call_is_busy(const struct etcd_call *call)
{
    return call->is_busy && !call->has_ended;
}

void etcd_call_resume(struct etcd_call *call)
{
    void (*resume)(struct etcd_call *, void *) = call->resume;
    if (resume != nullptr && !call->has_ended) {
        call->resume = nullptr;
        resume(call, call->resume_context);
        maybe_release(call);
    }
}

void etcd_call_end_input(struct etcd_call *call)
{
    if (call->has_ended) {
        return;
    }
    if (!call->method->takes_stream && !call->has_request) {
        call_fail(call, ETCD_INTERNAL, "consens: the call has no request message");
    } else if (call->method->handler->end_input != nullptr) {
        call->method->handler->end_input(call);
    }
    maybe_release(call);
}

bool etcd_call_is_trusted(const struct etcd_call *call)
{
    return call->is_trusted;
}

// Verifies the credential ahead of the request, before the transport spends memory on a stranger.
void etcd_call_authenticate(struct etcd_call *call)
{
    if (call->has_ended || call->is_trusted || call->method->is_public ||
        call->sink->refusal != nullptr) {
        return;
    }
    struct request request = {.command.op.number = OP_WHOAMI};
    (void)call_ask(call, &request, call_take_verdict, nullptr);
    maybe_release(call);
}

static void
take_name(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    call->user = caller_user_of(response->result.value);
    call->awaits_name = false;
}

// Asks the engine for the verified user, to whose share a stream is charged. False: still waiting.
// `ready` needs no right and never waits, so asking causes no refusal and no line in the log.
bool etcd_call_identify(struct etcd_call *call, uint64_t *out_user)
{
    if (!call->has_asked_name && call->credential.bytes > 0) {
        struct request request = {.command.op.number = OP_READY,
                                  .caller = {.asks_name = true, .is_sequel = true}};
        call->has_asked_name = call->awaits_name = true;
        (void)call_ask_now(call, &request, take_name, nullptr);
        maybe_release(call);
    }
    *out_user = call->user;
    return !call->awaits_name || call->has_ended;
}

void etcd_call_close(struct etcd_call **call)
{
    struct etcd_call *closing = *call;
    *call = nullptr;
    if (closing != nullptr) {
        closing->has_ended = true;
        maybe_release(closing);
        block_cache_free(closing);
    }
}
