/*
 * election.c - the calls of the Lock and Election services that do not join the queue (lock.c):
 * Unlock, Proclaim and Resign change a contender's key. Leader and Observe report the first one.
 */
#include "etcd/api/handlers.h"
#include "etcd/api/keys.h"
#include "etcd/api/lock_queue.h"
#include "protocol/api/txn.h"
#include "protocol/wire/client_response.h"
#include "protocol/wire/txn.h"

/* ---- Unlock, Proclaim and Resign ---- */

/*
 * A write that arrives after its client has given up must not touch a lock that the client has
 * acquired again, with the same lease and thus the same key. Each Lock or Campaign that succeeds
 * writes the key. So these calls take a revision that the node has applied, make sure that their
 * client still waits, and write only if the key has not changed since (K13).
 */
struct change {
    struct operation operation;
    bool has_created;
    uint64_t created; // of the key that the client means
    bool is_retry;
};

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

/* A brake recognizes a release only by its write, so no read counts as the call's first request. */
static void read_key(struct etcd_call *call,
                     enum request_consistency consistency,
                     call_callback *finish)
{
    struct change *change = call->state;
    struct request request = {
        .command.op = {.number = OP_HEAD, .key = change->operation.key},
        .consistency = consistency,
        .caller.is_sequel = true};
    (void)call_ask(call, &request, finish, change);
}

static call_callback retry;

static void
finish_write(struct etcd_call *call, void *context, const struct response *response)
{
    const struct change *change = context;
    if (response->result.status == CS_PRECONDITION) {
        read_key(call, REQUEST_LOCAL, retry); // the node has just applied the write
    } else if (response->result.status == CS_OVERLOADED && !change->is_retry &&
               change->operation.number == OP_DELETE) {
        call->has_begun = false; // a lagging node's brake may not know the lock (U14)
        read_key(call, REQUEST_LINEARIZABLE, retry);
    } else if (response->result.status == CS_NO_LEASE) {
        lineup_fail(call, FAILURE_NO_LEASE.text);
    } else {
        call_reply_header(call, context, response);
    }
}

static void write_key(struct etcd_call *call, struct change *change, uint64_t revision)
{
    if (call->sink->has_left != nullptr && call->sink->has_left(call->sink)) {
        call_end(call, FAILURE_TIMED_OUT);
        return;
    }
    const struct condition is_same = {.what = CONDITION_CREATED,
                                      .relation = RELATION_EQUAL,
                                      .key = change->operation.key,
                                      .number = change->created};
    const struct condition is_unchanged = {.what = CONDITION_REVISION,
                                           .relation = RELATION_LESS,
                                           .key = change->operation.key,
                                           .number = revision + 1};
    struct cs_buffer tests = {};
    struct cs_buffer steps = {};
    struct cs_buffer packed = {};
    if (change->has_created) {
        txn_condition_pack(&tests, &is_same);
    }
    txn_condition_pack(&tests, &is_unchanged);
    txn_operation_pack(&steps, &change->operation);
    txn_pack(&packed, &(struct txn_form){
                          .conditions = {1 + change->has_created, view_of_buffer(&tests)},
                          .operations = {1, view_of_buffer(&steps)}});
    struct request request = {
        .command = {.op.number = OP_TXN, .branches = view_of_buffer(&packed)}};
    (void)call_ask(call, &request, finish_write, change);
    buffer_fini(&tests);
    buffer_fini(&steps);
    buffer_fini(&packed);
}

/* An error does not end the call, whose write is in flight. */
static void
note_created(struct etcd_call *call, void *context, const struct response *response)
{
    (void)call;
    struct change *change = context;
    if (!change->has_created && !response_is_error(response->result.status)) {
        change->has_created = true;
        change->created = response->result.created_revision;
    }
}

/* After a brake's refusal the write is sent even if the key is gone: it must meet the brake. */
static void retry(struct etcd_call *call, void *context, const struct response *response)
{
    struct change *change = context;
    if (!call_check(call, response)) {
        return;
    }
    note_created(call, change, response);
    change->is_retry = true;
    if (response->result.created_revision == change->created || !call->has_begun) {
        write_key(call, change, response->result.item_revision);
    } else if (change->operation.number == OP_PUT) {
        lineup_fail(call, "election: not leader");
    } else { // a release succeeds nevertheless
        call_reply_header(call, change, response);
    }
}

/* Unlock names no creation revision. A read beside the write finds it, in case of a retry. */
static void receive_unlock(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__UnlockRequest *unlock = (const Pb__UnlockRequest *)message;
    struct change *change = call->state;
    if (check_key(call, unlock->key)) {
        change->operation =
            (struct operation){.number = OP_DELETE, .key = message_view(unlock->key)};
        read_key(call, REQUEST_LINEARIZABLE, note_created);
        write_key(call, change, atomic_load(&call->etcd->progress->revision));
    }
}

/* Runs the operation on the leader's key, if that is still the one that won. */
static void
write_as(struct etcd_call *call, const Pb__LeaderKey *leader, struct operation operation)
{
    struct change *change = call->state;
    if (leader == nullptr) {
        lineup_fail(call, "\"leader\" field must be provided");
    } else if (check_key(call, leader->key)) {
        operation.key = message_view(leader->key);
        *change = (struct change){.operation = operation,
                                  .has_created = true,
                                  .created = leader->rev < 0 ? INT64_MAX
                                                             : (uint64_t)leader->rev};
        write_key(call, change, atomic_load(&call->etcd->progress->revision));
    }
}

static void receive_proclaim(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__ProclaimRequest *proclaim = (const Pb__ProclaimRequest *)message;
    const Pb__LeaderKey *leader = proclaim->leader;
    const struct operation put = {
        .number = OP_PUT,
        .value = message_view(proclaim->value),
        .lease = leader != nullptr ? (uint64_t)leader->lease : 0,
        // Without a lease the key would never expire.
        .flags = leader != nullptr && leader->lease == 0 ? OPERATION_KEEPS : 0};
    write_as(call, leader, put);
}

static void receive_resign(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__ResignRequest *resign = (const Pb__ResignRequest *)message;
    write_as(call, resign->leader, (struct operation){.number = OP_DELETE});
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

/*
 * Reports each new value of the leader's key. Once that is deleted, it looks for the next leader.
 */
static void
take_proclamation(struct etcd_call *call, void *context, const struct response *response)
{
    struct response_item item;
    for (struct cs_view rest = response->result.value;
         response_item_take(&rest, &item);) {
        if (item.reason != REASON_WRITTEN) {
            lineup_read(context, call, REQUEST_LINEARIZABLE, follow);
            return;
        }
        send_leader(call, &item, item.modified_revision);
    }
}

/* The queue was empty, so the first key that is written leads. */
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

/* Observe: reports the leader and watches its key, or waits for a first candidate. */
static void follow(struct etcd_call *call)
{
    struct lineup *lineup = call->state;
    if (lineup->has_found) {
        send_leader(call, &lineup->found, lineup->revision);
        lineup_watch(lineup, call, lineup->found.key, lineup->revision,
                     take_proclamation);
    } else {
        lineup_watch(lineup, call, view_of(nullptr, 0), lineup->revision, take_candidate);
    }
}

static void receive_leader(struct etcd_call *call, const ProtobufCMessage *message)
{
    if (lineup_init(call->state, call, ((const Pb__LeaderRequest *)message)->name)) {
        lineup_read(call->state, call, REQUEST_LINEARIZABLE,
                    call->method->gives_stream ? follow : report);
    }
}

static void close_observer(struct etcd_call *call)
{
    lineup_fini(call->state);
}

const struct etcd_handler etcd_unlock_handler = {.state_bytes = sizeof(struct change),
                                                 .receive = receive_unlock};
const struct etcd_handler etcd_proclaim_handler = {.state_bytes = sizeof(struct change),
                                                   .receive = receive_proclaim};
const struct etcd_handler etcd_resign_handler = {.state_bytes = sizeof(struct change),
                                                 .receive = receive_resign};
const struct etcd_handler etcd_leader_handler = {.state_bytes = sizeof(struct lineup),
                                                 .receive = receive_leader,
                                                 .close = close_observer};
