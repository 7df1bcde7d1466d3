/*
 * election.c - the calls of the Lock and Election services that do not join the lineup (lock.c):
 * Unlock, Proclaim and Resign change a contender's key. Leader and Observe report the first one.
 */
#include "front/etcd/handlers.h"
#include "front/etcd/keys.h"
#include "front/etcd/lineup.h"
#include "wire/client_response.h"

/* ---- Unlock, Proclaim and Resign ---- */

static bool check_key(struct etcd_call *call, ProtobufCBinaryData key)
{
    if (key.len == 0) {
        lineup_fail(call, FAILURE_EMPTY_KEY.text);
    } else if (key.len > LIMIT_KEY_BYTES) {
        call_fail(call, ETCD_INVALID_ARGUMENT,
                  "consens: the key has %zu bytes, and the limit is %d", key.len,
                  LIMIT_KEY_BYTES);
    }
    return !call->has_ended;
}

/* A release succeeds even if the key is gone already. */
static void
finish_write(struct etcd_call *call, void *context, const struct response *response)
{
    Pb__HeaderResponse reply = PB__HEADER_RESPONSE__INIT;
    (void)context;
    reply.header = &call->header;
    if (response->result.status == CS_PRECONDITION || lineup_check(call, response)) {
        call_reply(call, &reply.base);
    }
}

static void
finish_proclaim(struct etcd_call *call, void *context, const struct response *response)
{
    if (response->result.status == CS_PRECONDITION) {
        lineup_fail(call, "election: not leader");
    } else {
        finish_write(call, context, response);
    }
}

static void receive_unlock(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__UnlockRequest *unlock = (const Pb__UnlockRequest *)message;
    struct request request = {
        .command.op = {.number = OP_DELETE, .key = message_view(unlock->key)}};
    if (check_key(call, unlock->key)) {
        (void)call_ask(call, &request, finish_write, NULL);
    }
}

/* Runs the operation on the leader's key, if that is still the one that won. */
static void write_as(struct etcd_call *call,
                     const Pb__LeaderKey *leader,
                     struct operation operation,
                     call_callback *finish)
{
    if (leader == NULL) {
        lineup_fail(call, "\"leader\" field must be provided");
        return;
    }
    if (!check_key(call, leader->key)) {
        return;
    }
    operation.key = message_view(leader->key);
    const struct condition is_same = {.what = CONDITION_CREATED,
                                      .relation = RELATION_EQUAL,
                                      .key = operation.key,
                                      .number = leader->rev < 0 ? INT64_MAX
                                                                : (uint64_t)leader->rev};
    struct cs_buffer storage = {0};
    struct request request = lineup_guard(&is_same, 1, &operation, &storage);
    (void)call_ask(call, &request, finish, NULL);
    buffer_fini(&storage);
}

static void receive_proclaim(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__ProclaimRequest *proclaim = (const Pb__ProclaimRequest *)message;
    const Pb__LeaderKey *leader = proclaim->leader;
    const struct operation put = {
        .number = OP_PUT,
        .value = message_view(proclaim->value),
        .lease = leader != NULL ? (uint64_t)leader->lease : 0,
        // Without a lease the key would never expire.
        .flags = leader != NULL && leader->lease == 0 ? OPERATION_KEEPS : 0};
    write_as(call, leader, put, finish_proclaim);
}

static void receive_resign(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__ResignRequest *resign = (const Pb__ResignRequest *)message;
    write_as(call, resign->leader, (struct operation){.number = OP_DELETE}, finish_write);
}

/* ---- Leader and Observe ---- */

static void
send_leader(struct etcd_call *call, const struct response_item *item, uint64_t revision)
{
    Pb__KeyValue pair = keys_pair_of_item(item);
    Pb__LeaderResponse reply = PB__LEADER_RESPONSE__INIT;
    call->header.revision = (int64_t)revision;
    reply.header = &call->header;
    reply.kv = &pair;
    call_send(call, &reply.base);
}

static void report(struct etcd_call *call)
{
    const struct lineup *lineup = call->state;
    if (lineup->has_found) {
        send_leader(call, &lineup->found, lineup->revision);
        call_end(call, FAILURE_NONE);
    } else {
        lineup_fail(call, "election: no leader");
    }
}

static void follow(struct etcd_call *call);

static void
take_proclamation(struct etcd_call *call, void *context, const struct response *response)
{
    struct response_item item;
    for (struct cs_view rest = response->result.value;
         response_item_take(&rest, &item);) {
        if (item.reason != REASON_WRITTEN) {
            lineup_read(context, call, follow);
            return;
        }
        send_leader(call, &item, item.modified_revision);
    }
}

/* The lineup was empty, so the first key that is written leads. */
static void
take_candidate(struct etcd_call *call, void *context, const struct response *response)
{
    struct response_item item;
    for (struct cs_view rest = response->result.value;
         response_item_take(&rest, &item);) {
        if (item.reason == REASON_WRITTEN) {
            send_leader(call, &item, item.modified_revision);
            lineup_watch(context, call, item.key, item.modified_revision,
                         take_proclamation);
            return;
        }
    }
}

static void follow(struct etcd_call *call)
{
    struct lineup *lineup = call->state;
    if (lineup->has_found) {
        send_leader(call, &lineup->found, lineup->revision);
        lineup_watch(lineup, call, lineup->found.key, lineup->revision,
                     take_proclamation);
    } else {
        lineup_watch(lineup, call, view_of(NULL, 0), lineup->revision, take_candidate);
    }
}

static void receive_leader(struct etcd_call *call, const ProtobufCMessage *message)
{
    if (lineup_init(call->state, call, ((const Pb__LeaderRequest *)message)->name)) {
        lineup_read(call->state, call, report);
    }
}

static void receive_observe(struct etcd_call *call, const ProtobufCMessage *message)
{
    if (lineup_init(call->state, call, ((const Pb__LeaderRequest *)message)->name)) {
        lineup_read(call->state, call, follow);
    }
}

static void close_observer(struct etcd_call *call)
{
    lineup_fini(call->state);
}

const struct etcd_handler etcd_unlock_handler = {.receive = receive_unlock};
const struct etcd_handler etcd_proclaim_handler = {.receive = receive_proclaim};
const struct etcd_handler etcd_resign_handler = {.receive = receive_resign};
const struct etcd_handler etcd_leader_handler = {.state_bytes = sizeof(struct lineup),
                                                 .receive = receive_leader,
                                                 .close = close_observer};
const struct etcd_handler etcd_observe_handler = {.state_bytes = sizeof(struct lineup),
                                                  .receive = receive_observe,
                                                  .close = close_observer};
