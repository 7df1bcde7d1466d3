/*
 * kv.c - Range, RangeStream, Put and Compact.
 */
#include "etcd/api/checks.h"
#include "etcd/api/handlers.h"
#include "etcd/api/range_sender.h"
#include "etcd/api/writes.h"

/* ---- Range ---- */

struct range_state {
    struct range_response range_response;
    struct scan scan;
    Pb__Header header;
    Pb__RangeResponse reply;
    struct range_sender sender;
};

static void finish_range(struct etcd_call *call)
{
    struct range_state *state = call->state;
    counters_add(call, COUNT_RANGES);
    state->header = call->header;
    // Clients watch from this revision, so it must not be that of a later page.
    state->header.revision = state->scan.header_revision;
    state->reply = (Pb__RangeResponse)PB__RANGE_RESPONSE__INIT;
    state->reply.header = &state->header;
    range_response_finish(&state->range_response, &call->arena, &state->reply);
    range_sender_begin(call, &state->sender, &state->scan, &state->reply.base);
}

/* Also runs when the scan must begin again, after it has lost its revision or waited for memory. */
static void begin_range(struct etcd_call *call)
{
    struct range_state *state = call->state;
    const Pb__RangeRequest *range = state->range_response.request;
    range_response_init(&state->range_response, range, &call->arena);
    state->scan.range_response_count = 1;
    state->scan.revision = range->revision > 0 ? (uint64_t)range->revision : 0;
    state->scan.is_local = range->serializable != 0;
    scan_begin(call, &state->scan);
}

static void receive_range(struct etcd_call *call, const ProtobufCMessage *message)
{
    struct range_state *state = call->state;
    state->range_response.request = (const Pb__RangeRequest *)message;
    state->scan = (struct scan){.range_responses = &state->range_response,
                                .range_response = &state->range_response,
                                .finish = finish_range,
                                .restart = begin_range};
    if (call_pass(call, checks_range(state->range_response.request))) {
        begin_range(call);
    }
}

static void close_range(struct etcd_call *call)
{
    struct range_state *state = call->state;
    range_sender_fini(&state->sender);
    scan_fini(call, &state->scan);
}

const struct etcd_handler etcd_range_handler = {.state_bytes = sizeof(struct range_state),
                                                .receive = receive_range,
                                                .close = close_range};

/* ---- Put ---- */

static void
finish_put(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    Pb__PutResponse reply = PB__PUT_RESPONSE__INIT;
    reply.header = &call->header;
    if (call_check(call, response) && call_pass(call, writes_check(&response->result))) {
        writes_finish_put(&response->result, &call->arena, &reply);
        call_reply(call, &reply.base);
    }
}

static void receive_put(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__PutRequest *put = (const Pb__PutRequest *)message;
    if (call_pass(call, checks_put(put))) {
        struct request request = {.command.op = writes_put_operation(put)};
        (void)call_ask(call, &request, finish_put, nullptr);
    }
}

const struct etcd_handler etcd_put_handler = {.receive = receive_put};

/* ---- Compact ---- */

static void receive_compact(struct etcd_call *call, const ProtobufCMessage *message)
{
    int64_t revision = ((const Pb__CompactRequest *)message)->revision;
    struct request request = {.command.op = {.number = OP_COMPACT, .amount = revision}};
    if (call_pass(call, revision < 0 ? FAILURE_COMPACTED : FAILURE_NONE)) {
        (void)call_ask(call, &request, call_reply_header, nullptr);
    }
}

const struct etcd_handler etcd_compact_handler = {.receive = receive_compact};

/* ---- Defragment: erases the values that Compact has given up (N7) ---- */

/* Until all members are upgraded it erases nothing, like the older ones, and must not fail. */
static void
finish_defragment(struct etcd_call *call, void *context, const struct response *response)
{
    struct response outcome = *response;
    if (outcome.result.status == CS_OLD_RELEASE) {
        outcome.result.status = CS_OK;
    }
    call_reply_header(call, context, &outcome);
}

static void receive_defragment(struct etcd_call *call, const ProtobufCMessage *message)
{
    (void)message;
    struct request request = {.command.op.number = OP_DEFRAGMENT};
    (void)call_ask(call, &request, finish_defragment, nullptr);
}

const struct etcd_handler etcd_defragment_handler = {.receive = receive_defragment};
