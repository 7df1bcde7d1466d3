/*
 * intake.c - the requests of a message go to the replica, or are refused.
 */
#include "base/check.h"
#include "base/clock.h"
#include "base/digest.h"
#include "port/parts.h"

#include <stdio.h>
#include <stdlib.h>

/* Why the client may not ask more now; NULL: it may. */
static const char *find_overload(struct port *port, const struct client *client)
{
    if (!clients_may_ask(&port->clients, client)) {
        const struct client_load *own = &client->load;
        const struct client_load *all = &port->clients.load;
        (void)snprintf(port->sentence, sizeof port->sentence,
                       "%llu requests of this client (%llu bytes) wait for an answer, of "
                       "all clients %llu (%llu bytes): that is its share; read answers "
                       "before asking more",
                       (unsigned long long)own->requests, (unsigned long long)own->bytes,
                       (unsigned long long)all->requests, (unsigned long long)all->bytes);
        return port->sentence;
    }
    // Without room for the largest value no request is taken.
    uint64_t bytes = port->settings.value_bytes_max;
    return clients_may_answer(&port->clients, client, bytes) ? NULL : REPLIES_UNREAD;
}

static struct refusal find_refusal(struct port *port,
                                   const struct client *client,
                                   const struct command *command)
{
    uint64_t value_bytes_max = port->settings.value_bytes_max;
    size_t key_bytes =
        command->key.bytes + (command->operation == OP_ADD ? ADDED_NAME_BYTES : 0);
    if (key_bytes > LIMIT_KEY_BYTES) {
        return (struct refusal){CS_KEY_TOO_LONG, "", LIMIT_KEY_BYTES, key_bytes};
    }
    if (command->value.bytes > value_bytes_max) {
        return (struct refusal){CS_TOO_LARGE, "", value_bytes_max, command->value.bytes};
    }
    const char *overload = find_overload(port, client);
    return (struct refusal){.status = overload != NULL ? CS_OVERLOADED : CS_OK,
                            .reason = overload};
}

static size_t find_largest(const struct cases *cases)
{
    const struct operation *operation = cases->operations;
    size_t bytes = 0;
    for (uint32_t i = 0; i < cases->count; i++) {
        for (uint32_t k = 0; k < cases->sizes[i].operation_count; k++, operation++) {
            bytes = operation->value.bytes > bytes ? operation->value.bytes : bytes;
        }
    }
    return bytes;
}

/* Gives a txn the form that the log has. A refusal's reason may be port->sentence. */
static struct refusal convert_txn(struct port *port, struct command *command)
{
    const char *reason = port->sentence;
    struct cases cases;
    if (port->room == NULL) {
        port->room = malloc(sizeof *port->room);
        CHECK(port->room != NULL);
    }
    if (!txn_unpack(command->cases, port->room, &cases, port->sentence)) {
        return (struct refusal){.status = CS_MALFORMED, .reason = reason};
    }
    size_t value_bytes = find_largest(&cases);
    if (value_bytes > port->settings.value_bytes_max) {
        return (struct refusal){CS_TOO_LARGE, "", port->settings.value_bytes_max,
                                value_bytes};
    }
    const struct condition fence = {.what = CONDITION_CREATED,
                                    .relation = RELATION_EQUAL,
                                    .key = command->fence,
                                    .number = command->fence_created};
    cases.fence = command->fence.bytes > 0 ? &fence : NULL;
    port->cases.bytes = 0;
    cases_pack(&port->cases, &cases);
    command->cases = view_of_buffer(&port->cases);
    command->fence = view_of(NULL, 0);
    if (command->cases.bytes > LIMIT_CASES_BYTES) {
        return (struct refusal){CS_TOO_LARGE, "", LIMIT_CASES_BYTES,
                                command->cases.bytes};
    }
    bool is_valid = cases_unpack(command->cases, port->room, &cases, &reason);
    return (struct refusal){.status = is_valid ? CS_OK : CS_MALFORMED, .reason = reason};
}

/* As the replica knows it. */
static uint64_t name_of(const struct port *port, const struct call *call)
{
    return (uint64_t)port->settings.number << NAME_BITS | calls_name(call);
}

/* Clients behind a proxy share a connection, but their envelopes differ. */
static uint64_t connection_of(const struct port *port, const struct call *call)
{
    const struct client *client = call->client;
    uint64_t name = digest_64(client->name, client->name_bytes, port->settings.number);
    return digest_64(call->envelope.data, call->envelope.bytes, name);
}

static void hand_over(struct port *port,
                      struct call *call,
                      uint32_t place,
                      struct request *request,
                      const struct port_taker *taker)
{
    const struct command *command = &request->command;
    bool is_watch = command->operation == OP_WATCH;
    bool may_wait = is_watch || request->wait_ms > 0;
    struct part *part = &call->parts[place];
    *part = (struct part){
        .id = request->ticket,
        .has_unless_revision = request->has_unless_revision,
        .unless_revision = request->unless_revision,
        .is_local = request->consistency == REQUEST_LOCAL,
        .wants_leader = request->wants_leader,
        .wants_value = op_row_of(command->operation)->has_value,
        .has_share = true,
        .operation = (uint8_t)command->operation,
        .held_bytes = command->key.bytes + command->value.bytes + command->cases.bytes,
    };
    part->held_bytes += place == 0 ? call->envelope.bytes : 0;
    call->client->load.bytes += part->held_bytes;
    port->clients.load.bytes += part->held_bytes;
    struct refusal refusal = find_refusal(port, call->client, command);
    if (refusal.status == CS_OK && may_wait &&
        !port_has_sender(port, call->client, taker)) {
        refusal =
            (struct refusal){.status = CS_TIMED_OUT, .reason = "its client has gone"};
    }
    if (refusal.status == CS_OK && command->operation == OP_TXN) {
        refusal = convert_txn(port, &request->command);
    }
    if (refusal.status != CS_OK) {
        replies_refuse(port, call, place, &refusal);
        return;
    }
    if (may_wait) {
        calls_note_waiting(call);
    }
    if (is_watch) { // LIMIT_WATCHES bounds them
        replies_release_share(port, call, part);
    }
    if (command->operation == OP_SNAPSHOT) {
        request->connection = connection_of(port, call);
    }
    request->ticket = place;
    taker->take(taker->context, name_of(port, call), request);
}

static void cancel(struct port *port, struct call *call, const struct port_taker *taker)
{
    const struct request request = {.command = {.operation = OP_CANCEL}};
    taker->take(taker->context, name_of(port, call), &request);
}

void intake_end(struct port *port, struct client *client, const struct port_taker *taker)
{
    struct call *call = NULL;
    port->arrival_us = clock_now_us();
    while (client != NULL && (call = calls_take_any(client)) != NULL) {
        call->is_orphan = true;
        cancel(port, call, taker);
    }
}

/* The call of a message; NULL: it was refused, or is to cancel another one. */
static struct call *begin_call(struct port *port,
                               struct client *client,
                               const struct port_taker *taker,
                               struct client_message *out_message)
{
    struct cs_view bytes =
        view_of(zmq_msg_data(&port->message), zmq_msg_size(&port->message));
    struct refusal refusal = {.status = CS_MALFORMED};
    struct call *call = NULL;
    if (bytes.bytes > LIMIT_CLIENT_MESSAGE_BYTES) {
        refusal = (struct refusal){CS_TOO_LARGE,
                                   "the message is too large; nothing of it was done",
                                   LIMIT_CLIENT_MESSAGE_BYTES, bytes.bytes};
    } else if (client_message_open(bytes, out_message, &refusal.reason)) {
        if (out_message->first.command.operation == OP_CANCEL) {
            // The other request is answered, this one is not.
            call = calls_take_waiting(client, out_message->first.ticket, &port->envelope);
            if (call != NULL) {
                cancel(port, call, taker);
            }
            return NULL;
        }
        call = calls_begin(&port->calls, client, out_message->request_count);
        refusal.status = CS_OVERLOADED;
        refusal.reason = "too many messages are waiting; nothing of this one was done";
    }
    if (call == NULL) {
        replies_refuse_message(port, client, client_message_id(bytes), &refusal);
        return NULL;
    }
    call->is_batch = out_message->is_batch;
    call->began_us = port->arrival_us;
    buffer_append(&call->envelope, port->envelope.data, port->envelope.bytes);
    return call;
}

uint32_t
intake_serve(struct port *port, struct client *client, const struct port_taker *taker)
{
    struct client_message message;
    if (!client->is_placed && !port->settings.is_inner) {
        (void)port_has_sender(port, client, taker);
    }
    port->arrival_us = clock_now_us();
    struct call *call = begin_call(port, client, taker, &message);
    if (call == NULL) {
        return 1;
    }
    uint32_t count = message.request_count;
    client->load.requests += count;
    port->clients.load.requests += count;
    // `call` must not be used after the last hand_over(): the answer may have ended it.
    for (uint32_t place = 0; place < count; place++) {
        struct request request;
        client_message_take(&message, &request);
        hand_over(port, call, place, &request, taker);
    }
    return count;
}
