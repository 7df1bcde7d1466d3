/*
 * intake.c - receives messages, and passes their requests to the handler or refuses them.
 *
 * A batch may exceed the work of one turn. Its remainder is then copied, counts against its
 * client's share of bytes, and is submitted in the next turns.
 */
#include "base/alloc.h"
#include "base/clock.h"
#include "base/digest.h"
#include "base/limits/resources.h"
#include "base/socket.h"
#include "base/tsan.h"
#include "front/zmq/envelope.h"
#include "front/zmq/internal.h"
#include "front/zmq/long_keys.h"
#include "front/zmq/senders.h"
#include "protocol/wire/branches.h"
#include "protocol/wire/bundle.h"
#include "protocol/wire/caller.h"
#include "protocol/wire/password.h"
#include "protocol/wire/user.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    REPORT_WORK = 1000, // of a query about the node, such as its status
    PART_BYTES_MIN = 8, // roughly, of a condition or an operation
    SCANNED_BYTES = 64, // bytes of a message validated per unit of work
};

/* The error message if the client has used up its share; otherwise NULL. */
static const char *find_overload(const struct router *router, const struct client *client)
{
    if (!clients_may_request(&router->clients, client)) {
        (void)limit_count_refusal(RESOURCE_REQUESTS);
        return "this client has used up its share of pending requests or of their bytes: "
               "read responses before sending more";
    }
    // A request is admitted only if the largest value would fit.
    uint64_t bytes = router->settings.value_bytes_max;
    if (clients_may_send_value(&router->clients, client, bytes)) {
        return nullptr;
    }
    (void)limit_count_refusal(RESOURCE_TRANSFERS);
    return RESPONSES_UNREAD;
}

/* The reason points to router->error. */
static struct router_refusal refuse_value(struct router *router, size_t value_bytes)
{
    enum { MEBIBYTE = 1024 * 1024 };
    uint64_t limit = router->settings.value_bytes_max;
    bool is_round = limit % MEBIBYTE == 0;
    (void)snprintf(router->error, sizeof router->error,
                   "the value is too large: server/limits/value allows %llu %s",
                   (unsigned long long)(is_round ? limit / MEBIBYTE : limit),
                   is_round ? "MiB" : "bytes");
    return (struct router_refusal){CS_TOO_LARGE, router->error, limit, value_bytes};
}

/* The error message if a prefix that the operation deletes or grants is not allowed; else NULL. */
static const char *find_bad_prefix(const struct operation *operation)
{
    if (!op_takes(operation->number, TAKES_SCOPE)) {
        return nullptr;
    }
    if (!op_changes_users(operation->number)) {
        return prefix_find_refusal((struct key_range){operation->key, operation->end},
                                   operation->scope);
    }
    struct user user;
    struct error ignored; // the decoder has checked the user
    const char *reason = nullptr;
    (void)user_unpack_request(operation, &user, &ignored);
    for (uint32_t i = 0; i < user.grant_count && reason == nullptr; i++) {
        reason = prefix_find_grant_refusal(user.grants[i].prefix, operation->scope);
    }
    return reason;
}

static struct router_refusal check_prefixes(const struct request *request,
                                            const struct operation *operations,
                                            uint32_t count)
{
    const char *reason = nullptr;
    for (uint32_t i = 0; i < count && reason == nullptr && !request->is_etcd; i++) {
        reason = find_bad_prefix(&operations[i]);
    }
    return (struct router_refusal){.status = reason != nullptr ? CS_MALFORMED : CS_OK,
                                   .reason = reason};
}

static struct router_refusal find_refusal(struct router *router,
                                          const struct client *client,
                                          const struct command *command)
{
    struct router_refusal too_long = long_keys_check(router, &command->op);
    if (router_is_rebinding(router)) {
        return (struct router_refusal){.status = CS_STOPPING,
                                       .reason = ROUTER_KEY_CHANGES};
    }
    if (too_long.status != CS_OK) {
        return too_long;
    }
    if (command->op.value.bytes > router->settings.value_bytes_max) {
        return refuse_value(router, command->op.value.bytes);
    }
    const char *overload = find_overload(router, client);
    return (struct router_refusal){.status = overload != nullptr ? CS_OVERLOADED : CS_OK,
                                   .reason = overload};
}

static size_t find_largest(const struct branches *branches)
{
    size_t largest = 0;
    for (uint32_t i = 0; i < branches->total.operation_count; i++) {
        size_t bytes = branches->operations[i].value.bytes;
        largest = bytes > largest ? bytes : largest;
    }
    return largest;
}

/* Txn of etcd's API sends the log form, as only that has guards. It is an array, not a map. */
static bool has_log_form(const struct router *router, const struct request *request)
{
    struct reader reader = reader_over(request->command.branches, false);
    return router->settings.is_inner && request->is_etcd && reader_is_at_array(&reader) &&
           request->command.branches.bytes <= LIMIT_CASES_BYTES;
}

/* Converts a transaction to its log form. A refusal's reason may point to router->error. */
static struct router_refusal
convert_txn(struct router *router, struct request *request, struct part *part)
{
    struct command *command = &request->command;
    const char *reason = router->error;
    struct branches branches;
    if (router->storage == nullptr) {
        router->storage = alloc_bytes(sizeof *router->storage);
    }
    bool is_converted = has_log_form(router, request);
    if (is_converted
            ? !branches_unpack(command->branches, router->storage, &branches, &reason)
            : !txn_unpack(command->branches, router->storage, &branches, router->error)) {
        return (struct router_refusal){.status = CS_MALFORMED, .reason = reason};
    }
    bool is_read = txn_only_reads(&branches) && command->once.bytes == 0 &&
                   command->fence.bytes == 0 && request->wait_ms == 0;
    if (!is_read &&
        (request->consistency == REQUEST_LOCAL || request->min_revision > 0)) {
        return (struct router_refusal){
            .status = CS_MALFORMED,
            .reason =
                "consistency and min_revision are only for a txn that has no writes, "
                "and neither once, fence nor wait_ms"};
    }
    request->is_lock_txn = txn_takes_lock(&branches);
    part->is_read_txn = is_read;
    struct router_refusal refusal = long_keys_check_txn(router, &branches, request);
    if (refusal.status == CS_OK) {
        refusal =
            check_prefixes(request, branches.operations, branches.total.operation_count);
    }
    if (refusal.status != CS_OK) {
        return refusal;
    }
    size_t value_bytes = find_largest(&branches);
    if (value_bytes > router->settings.value_bytes_max) {
        return refuse_value(router, value_bytes);
    }
    if (is_converted) {
        return (struct router_refusal){.status = CS_OK};
    }
    const struct condition fence = command_fence(command);
    branches.fence = command->fence.bytes > 0 ? &fence : nullptr;
    if (branches.fence != nullptr &&
        branches.total.condition_count + branches.count > LIMIT_CASE_PARTS) {
        return (struct router_refusal){
            .status = CS_MALFORMED,
            .reason = "a txn has at most 1024 conditions; a fence counts as one in "
                      "each branch"};
    }
    router->branches.bytes = 0;
    branches_pack(&router->branches, &branches);
    command->branches = view_of_buffer(&router->branches);
    command->fence = view_of(nullptr, 0);
    if (command->branches.bytes > LIMIT_CASES_BYTES) {
        return (struct router_refusal){CS_TOO_LARGE,
                                       "the txn exceeds the limit of 1.5 MiB",
                                       LIMIT_CASES_BYTES, command->branches.bytes};
    }
    bool is_valid =
        branches_unpack(command->branches, router->storage, &branches, &reason);
    return (struct router_refusal){.status = is_valid ? CS_OK : CS_MALFORMED,
                                   .reason = reason};
}

/* Clients behind a proxy share a connection, but their envelopes differ. */
static uint64_t connection_of(const struct router *router, const struct call *call)
{
    const struct client *client = call->client;
    uint64_t name = digest_64(client->name, client->name_bytes, router->settings.number);
    return digest_64(call->envelope.data, call->envelope.bytes, name);
}

/* libzmq delivers a message before it reads the end of its connection, so this asks the kernel. */
static bool has_disconnected(struct router *router,
                             struct call *call,
                             struct request *request,
                             const struct router_handler *handler)
{
    const struct client *client = call->client;
    if (call->is_batch) { // router->message may be a later one
        return !router->settings.is_inner &&
               (!client->has_connection || has_hung_up((int)client->descriptor));
    }
    request->descriptor = router->settings.is_inner
                              ? (int)(request->ticket >> CLIENT_INNER_ID_BITS)
                              : zmq_msg_get(&router->message, ZMQ_SRCFD);
    return !senders_is_connected(router, call->client, handler) ||
           (op_is_write(request->command.op.number) && has_hung_up(request->descriptor));
}

static size_t count_held_bytes(const struct command *command)
{
    const struct operation *operation = &command->op;
    return operation->key.bytes + operation->value.bytes + command->branches.bytes +
           operation->owner.bytes + operation->end.bytes + command->fence.bytes +
           operation->listing.after.bytes + operation->listing.owner.bytes;
}

static void submit(struct router *router,
                   struct call *call,
                   uint32_t index,
                   struct request *request,
                   const struct router_handler *handler)
{
    const struct command *command = &request->command;
    bool is_watch = op_row_of(command->op.number)->kind == OP_IS_WATCH;
    struct part *part = &call->parts[index];
    *part = (struct part){
        .id = request->ticket,
        .has_unless_revision = request->has_unless_revision,
        .unless_revision = request->unless_revision,
        .is_local = request->consistency == REQUEST_LOCAL,
        .wants_leader = request->wants_leader,
        .wants_value =
            op_row_of(command->op.number)->has_value || router->caller.asks_name,
        .has_fence = command->fence.bytes > 0,
        .is_retried = (router->caller.scan.flags & SCAN_RETRIES) != 0,
        .has_share = true,
        .operation = (uint8_t)command->op.number,
        .held_bytes = count_held_bytes(command) + request->undoing.state.bytes,
    };
    call->is_long_poll = call->is_long_poll || request->wait_ms > 0;
    part->held_bytes += index == 0 ? call->envelope.bytes : 0;
    call->client->load.bytes += part->held_bytes;
    router->clients.load.bytes += part->held_bytes;
    if (request->is_etcd) {
        clients_note_link(&router->clients, call->client);
    }
    struct router_refusal refusal = find_refusal(router, call->client, command);
    if (refusal.status == CS_OK) {
        refusal = command->op.number == OP_TXN ? convert_txn(router, request, part)
                                               : check_prefixes(request, &command->op, 1);
    }
    long_keys_note(router, request, part);
    request->caller = router->caller;
    bool may_wait = is_watch || request_needs_client(request);
    if (refusal.status == CS_OK && may_wait &&
        has_disconnected(router, call, request, handler)) {
        refusal = (struct router_refusal){.status = CS_TIMED_OUT,
                                          .reason = REQUEST_CLIENT_GONE};
    }
    if (refusal.status != CS_OK) {
        responses_refuse(router, call, index, &refusal);
        return;
    }
    if (!call->is_batch &&
        (may_wait || (request_may_be_dropped(request) && !part->is_read_txn))) {
        calls_note_waiting(call);
    }
    if (is_watch) { // the service limits them
        responses_release_share(router, call, part);
    }
    if (is_watch || op_takes(command->op.number, TAKES_REVISION)) {
        request->connection = connection_of(router, call);
    }
    request->ticket = index;
    handler->take(handler->context, handle_of(router, call), request);
}

/* Only the cancelled request gets a response. No limit applies, so an undo step is never lost. */
static void cancel(struct router *router,
                   struct client *client,
                   struct request *request,
                   const struct router_handler *handler)
{
    if (router->caller.undo_step != UNDO_NONE || router->caller.scan.id != 0) {
        request->caller = router->caller;
        handler->take(handler->context, (uint64_t)router->settings.number << HANDLE_BITS,
                      request);
        return;
    }
    struct call *call = calls_take_waiting(client, request->ticket, &router->envelope);
    if (call != nullptr) {
        senders_cancel(router, call, handler);
    }
}

/* A password may precede the message. On a CURVE port it counts instead of the key. */
static struct caller take_caller(const struct router *router,
                                 const struct client *client,
                                 struct cs_view *bytes)
{
    if (router->settings.is_inner) {
        return caller_take(bytes);
    }
    struct caller caller = senders_caller_of(client);
    if (bytes->bytes > 0 && bytes->data[0] == PASSWORD_MARK) {
        caller.credential = password_take_prefix(bytes);
        caller.kind = caller.credential.bytes > 0 ? CREDENTIAL_PASSWORD : CREDENTIAL_NONE;
    }
    return caller;
}

/* Begins the call of a message. NULL: the message was refused, or is a cancel. */
static struct call *begin_call(struct router *router,
                               struct client *client,
                               const struct router_handler *handler,
                               struct cs_view bytes,
                               struct client_message *out_message)
{
    struct router_refusal refusal = {.status = CS_MALFORMED};
    struct call *call = nullptr;
    router->caller = take_caller(router, client, &bytes);
    if (router_is_curve(router) &&
        !routing_id_is_generated(routing_id_of(router, client))) {
        refusal.reason =
            "a client with a token must not choose its routing id: do not set "
            "ZMQ_ROUTING_ID";
    } else if (bytes.bytes > LIMIT_CLIENT_MESSAGE_BYTES) {
        refusal = (struct router_refusal){
            CS_TOO_LARGE, "the message is too large; none of its requests was applied",
            LIMIT_CLIENT_MESSAGE_BYTES, bytes.bytes};
    } else if (client_message_open(bytes, &router->decoded, out_message,
                                   &refusal.reason)) {
        if (out_message->first.command.op.number == OP_CANCEL) {
            cancel(router, client, &out_message->first, handler);
            return nullptr;
        }
        bool is_watch =
            !out_message->is_batch &&
            op_row_of(out_message->first.command.op.number)->kind == OP_IS_WATCH;
        call = is_watch ? calls_begin_watch(&router->calls, client)
                        : calls_begin(&router->calls, client, out_message->request_count);
        if (call == nullptr) {
            (void)limit_count_refusal(RESOURCE_REQUESTS);
        }
        refusal.status = CS_OVERLOADED;
        refusal.reason =
            "too many messages are pending; no request of this one was applied";
    }
    if (call == nullptr) {
        responses_refuse_message(router, client, client_message_id(bytes), &refusal);
        return nullptr;
    }
    call->is_batch = out_message->is_batch;
    call->is_long_poll = false;
    call->began_us = router->arrival_us;
    buffer_append(&call->envelope, router->envelope.data, router->envelope.bytes);
    return call;
}

/* Bytes are only copied; each part of a txn is read several times. */
static uint32_t work_of(const struct command *command)
{
    size_t parts = command->branches.bytes / PART_BYTES_MIN;
    parts = parts < LIMIT_GUARDED_PARTS ? parts : LIMIT_GUARDED_PARTS;
    bool is_report = op_row_of(command->op.number)->kind == OP_IS_LOCAL;
    return (is_report ? REPORT_WORK : REQUEST_WORK) + (uint32_t)parts * WORK_OF_STEP +
           (uint32_t)((command->op.value.bytes + command->branches.bytes) /
                      WORK_COPIED_BYTES);
}

/*
 * True: all requests are submitted, and their responses may have ended the call. Requests beyond
 * the client's share are refused without waiting for a turn, so remainders stay within the share.
 */
static bool submit_some(struct router *router,
                        struct call *call,
                        struct client_message *message,
                        const struct router_handler *handler)
{
    while (message->taken_count < message->request_count) {
        if (router->work >= WORK_OF_TURN &&
            clients_may_request(&router->clients, call->client)) {
            return false;
        }
        uint32_t index = message->taken_count;
        struct request *request = client_message_take(message);
        router->work += work_of(&request->command);
        submit(router, call, index, request, handler);
    }
    return true;
}

static size_t bytes_left(const struct client_message *message)
{
    return message->rest.bytes.bytes - message->rest.at;
}

static void keep_remainder(struct router *router,
                           struct call *call,
                           const struct client_message *message)
{
    size_t bytes = bytes_left(message);
    struct remainder *remainder = alloc_bytes(sizeof *remainder + bytes);
    *remainder = (struct remainder){.call = call, .message = *message};
    if (router->caller.kind == CREDENTIAL_PASSWORD) {
        remainder->password_bytes = router->caller.credential.bytes;
        memcpy(remainder->password, router->caller.credential.data,
               remainder->password_bytes);
    }
    client_message_move(&remainder->message, remainder->bytes);
    call->client->load.bytes += bytes;
    router->clients.load.bytes += bytes;
    STAILQ_INSERT_TAIL(&router->remainders, remainder, links);
}

static uint32_t serve_message(struct router *router,
                              struct client *client,
                              const struct router_handler *handler,
                              struct cs_view bytes)
{
    struct client_message message;
    uint32_t scan_work = (uint32_t)(bytes.bytes / SCANNED_BYTES);
    struct call *call = begin_call(router, client, handler, bytes, &message);
    if (call == nullptr) {
        return scan_work + REQUEST_WORK;
    }
    client->load.requests += message.request_count;
    router->clients.load.requests += message.request_count;
    router->work = 0;
    if (!submit_some(router, call, &message, handler)) {
        keep_remainder(router, call, &message);
    }
    return scan_work + router->work;
}

static uint32_t serve_messages(struct router *router,
                               struct client *client,
                               const struct router_handler *handler)
{
    struct cs_view bytes =
        view_of(zmq_msg_data(&router->message), zmq_msg_size(&router->message));
    TSAN_TAKE_OVER(zmq_msg_data(&router->message));
    struct cs_view rest =
        router->settings.is_inner ? bundle_open(bytes) : view_of(nullptr, 0);
    uint32_t work = 0;
    router->arrival_us = clock_now_us();
    do {
        work += serve_message(router, client, handler,
                              rest.bytes > 0 ? bundle_take(&rest) : bytes);
    } while (rest.bytes > 0);
    return work;
}

/* If the frame in router->message is the tag of a mux stream, appends it to the id and reads on. */
static bool take_mux_tag(struct router *router, uint8_t *id, int *id_bytes)
{
    zmq_msg_t *message = &router->message;
    if (!router->settings.is_inner || !zmq_msg_more(message) ||
        !mux_stream_is_tag(view_of(zmq_msg_data(message), zmq_msg_size(message))) ||
        *id_bytes + MUX_STREAM_TAG_BYTES > CLIENT_NAME_BYTES_MAX) {
        return false;
    }
    memcpy(id + *id_bytes, zmq_msg_data(message), MUX_STREAM_TAG_BYTES);
    *id_bytes += MUX_STREAM_TAG_BYTES;
    return inbox_receive(router->inbox, polled_use(&router->socket), message);
}

/*
 * Receives one message, whose request is then in router->message. False: there is none. *out_client
 * is its sender, or NULL if the message is dropped or refused.
 */
static bool receive_message(struct router *router,
                            const struct router_handler *handler,
                            struct client **out_client)
{
    static const struct router_refusal refusal = {
        CS_MALFORMED,
        "a request is one frame; its envelope must end with an empty "
        "frame and may have at most 16 others, of 4096 bytes in total",
        0, 0};
    zmq_msg_t *message = &router->message;
    uint8_t id[CLIENT_NAME_BYTES_MAX];
    int id_bytes = zmq_recv(polled_use(&router->socket), id, sizeof id, ZMQ_DONTWAIT);
    // Receiving frees the routing ids of closed connections, for any user to take.
    router->is_monitor_behind = true;
    router->sender = nullptr;
    if (id_bytes < 0) {
        polled_note_empty(&router->socket);
        return false;
    }
    router->envelope.bytes = 0;
    // At least one frame follows a routing id.
    bool has_frame = inbox_receive(router->inbox, polled_use(&router->socket), message);
    bool is_mux_stream = has_frame && take_mux_tag(router, id, &id_bytes);
    bool is_whole =
        has_frame && envelope_receive(router->inbox, polled_use(&router->socket), message,
                                      &router->envelope);
    // libzmq does not check the length of an id from the network.
    struct client *client =
        (size_t)id_bytes <= sizeof id
            ? senders_find(router, view_of(id, (size_t)id_bytes), handler)
            : nullptr;
    router->sender = client;
    if (client != nullptr) {
        client->is_mux_stream = is_mux_stream;
    }
    if (client != nullptr && !is_whole) {
        responses_refuse_message(router, client, 0, &refusal);
    }
    *out_client = is_whole ? client : nullptr;
    return true;
}

uint32_t router_receive(struct router *router, const struct router_handler *handler)
{
    struct client *client = nullptr;
    if (!receive_message(router, handler, &client)) {
        return 0;
    }
    if (client != nullptr && client->is_mux_stream &&
        zmq_msg_size(&router->message) == 0) {
        senders_end_mux_stream(router, client, handler);
        return REQUEST_WORK;
    }
    return client != nullptr ? serve_messages(router, client, handler) : REQUEST_WORK;
}

static void drop_first(struct router *router)
{
    struct remainder *remainder = STAILQ_FIRST(&router->remainders);
    STAILQ_REMOVE_HEAD(&router->remainders, links);
    free(remainder);
}

void router_resume(struct router *router, const struct router_handler *handler)
{
    responses_flush(router);
    router->abandoned_count = 0;
    senders_cancel_orphans(router, handler);
    router->work = 0;
    while (!STAILQ_EMPTY(&router->remainders) && router->work < WORK_OF_TURN) {
        struct remainder *remainder = STAILQ_FIRST(&router->remainders);
        struct client_load *own = &remainder->call->client->load;
        router->arrival_us = clock_now_us();
        router->caller = senders_caller_of(remainder->call->client);
        if (remainder->password_bytes > 0) {
            router->caller.kind = CREDENTIAL_PASSWORD;
            router->caller.credential =
                view_of(remainder->password, remainder->password_bytes);
        }
        // Submitted requests are counted individually.
        own->bytes -= bytes_left(&remainder->message);
        router->clients.load.bytes -= bytes_left(&remainder->message);
        if (submit_some(router, remainder->call, &remainder->message, handler)) {
            drop_first(router);
        } else {
            own->bytes += bytes_left(&remainder->message);
            router->clients.load.bytes += bytes_left(&remainder->message);
        }
    }
}

bool router_has_remainders(const struct router *router)
{
    return !STAILQ_EMPTY(&router->remainders) ||
           !STAILQ_EMPTY(&router->calls.abandoned) || router->bundle_client != nullptr;
}

void intake_fini(struct router *router)
{
    while (!STAILQ_EMPTY(&router->remainders)) {
        drop_first(router);
    }
}
