/*
 * kv.c - Range, RangeStream, Put, DeleteRange and Compact.
 */
#include "base/check.h"
#include "base/level.h"
#include "front/etcd/checks.h"
#include "front/etcd/delivery.h"
#include "front/etcd/handlers.h"
#include "front/etcd/writes.h"
#include "wire/branches.h"
#include "wire/client_response.h"

/* ---- Range ---- */

struct range_state {
    struct selection selection;
    struct scan scan;
    Pb__Header header;
    Pb__RangeResponse reply;
    struct delivery delivery;
};

static void finish_range(struct etcd_call *call)
{
    struct range_state *state = call->state;
    state->header = call->header;
    // Clients watch from this revision, so it must not be that of a later page.
    state->header.revision = state->scan.header_revision;
    state->reply = (Pb__RangeResponse)PB__RANGE_RESPONSE__INIT;
    state->reply.header = &state->header;
    selection_finish(&state->selection, &call->arena, &state->reply);
    delivery_begin(call, &state->delivery, &state->scan, &state->reply.base);
}

static void begin_range(struct etcd_call *call)
{
    struct range_state *state = call->state;
    const Pb__RangeRequest *range = state->selection.request;
    selection_init(&state->selection, range, &call->arena);
    state->scan.selection_count = 1;
    state->scan.revision = range->revision > 0 ? (uint64_t)range->revision : 0;
    state->scan.is_local = range->serializable != 0;
    scan_begin(call, &state->scan);
}

static void receive_range(struct etcd_call *call, const ProtobufCMessage *message)
{
    struct range_state *state = call->state;
    state->selection.request = (const Pb__RangeRequest *)message;
    state->scan = (struct scan){.selections = &state->selection,
                                .selection = &state->selection,
                                .finish = finish_range,
                                .restart = begin_range};
    if (call_pass(call, checks_range(state->selection.request))) {
        begin_range(call);
    }
}

static void close_range(struct etcd_call *call)
{
    struct range_state *state = call->state;
    delivery_fini(&state->delivery);
    scan_fini(call, &state->scan);
}

const struct etcd_handler etcd_range_handler = {.state_bytes = sizeof(struct range_state),
                                                .receive = receive_range,
                                                .close = close_range};

/* ---- Put and DeleteRange ---- */

static bool check_write(struct etcd_call *call, const struct response *response)
{
    return call_check(call, response) &&
           call_pass(call, writes_is_dropped(&response->result) ? FAILURE_RESULTS_DROPPED
                                                                : FAILURE_NONE);
}

static void
finish_put(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    Pb__PutResponse reply = PB__PUT_RESPONSE__INIT;
    reply.header = &call->header;
    if (check_write(call, response)) {
        writes_finish_put(&response->result, &call->arena, &reply);
        call_reply(call, &reply.base);
    }
}

static void receive_put(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__PutRequest *put = (const Pb__PutRequest *)message;
    if (call_pass(call, checks_put(put))) {
        struct request request = {.command.op = writes_put_operation(put)};
        (void)call_ask(call, &request, finish_put, NULL);
    }
}

const struct etcd_handler etcd_put_handler = {.receive = receive_put};

static void
finish_delete(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    Pb__DeleteResponse reply = PB__DELETE_RESPONSE__INIT;
    reply.header = &call->header;
    if (check_write(call, response)) {
        writes_finish_delete(&response->result, &call->arena, &reply);
        call_reply(call, &reply.base);
    }
}

static void finish_large_delete(struct etcd_call *call,
                                void *context,
                                const struct response *response)
{
    struct response single = *response;
    if (response->result.status == CS_OK) {
        bool has_result = key_result_take(&single.results, &single.result);
        CHECK(has_result);
    }
    finish_delete(call, context, &single);
}

/* Only a transaction with guards may delete more than LIMIT_CLEARED_KEYS (Q4). */
static void
take_delete(struct etcd_call *call, void *context, const struct response *response)
{
    if (response->result.status != CS_TOO_MANY ||
        atomic_load(&call->etcd->progress->level) < LEVEL_GUARDS) {
        finish_delete(call, NULL, response);
        return;
    }
    const struct branches branches = {.count = 1,
                                      .sizes =
                                          &(struct branch_size){.operation_count = 1},
                                      .guards = &(struct guard){0},
                                      .operations = context};
    struct cs_buffer packed = {0};
    branches_pack(&packed, &branches);
    struct request request = {
        .command = {.op.number = OP_TXN, .branches = view_of_buffer(&packed)}};
    (void)call_ask(call, &request, finish_large_delete, NULL);
    buffer_fini(&packed);
}

static void receive_delete(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__DeleteRequest *deletion = (const Pb__DeleteRequest *)message;
    if (call_pass(call, checks_delete(deletion))) {
        struct operation *operation = call->state;
        *operation = writes_delete_operation(deletion, &call->arena);
        struct request request = {.command.op = *operation};
        (void)call_ask(call, &request, take_delete, operation);
    }
}

const struct etcd_handler etcd_delete_handler = {.state_bytes = sizeof(struct operation),
                                                 .receive = receive_delete};

/* ---- Compact ---- */

static void receive_compact(struct etcd_call *call, const ProtobufCMessage *message)
{
    int64_t revision = ((const Pb__CompactRequest *)message)->revision;
    struct request request = {.command.op = {.number = OP_COMPACT, .amount = revision}};
    if (call_pass(call, revision < 0 ? FAILURE_COMPACTED : FAILURE_NONE)) {
        (void)call_ask(call, &request, call_reply_header, NULL);
    }
}

const struct etcd_handler etcd_compact_handler = {.receive = receive_compact};
