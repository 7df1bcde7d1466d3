/*
 * txn.c - Txn. One with writes is a single native transaction (plan.h). One without them is a
 * native transaction of conditions, which gives the path and a revision, and then a scan of each
 * range at that revision. It stays out of the log, and has the size limits of a Range only.
 */
#include "front/etcd/delivery.h"
#include "front/etcd/handlers.h"
#include "front/etcd/plan.h"
#include "front/etcd/writes.h"
#include "wire/client_response.h"

struct txn_state {
    const Pb__TxnRequest *request;
    struct plan plan;
    struct plan_outline outline;
    int64_t revision;
    struct selection *selections; // one for each leaf; only ranges use theirs
    size_t leaf_index;            // of the range being scanned
    struct scan scan;
    struct delivery delivery;
};

static void close_txn(struct etcd_call *call)
{
    struct txn_state *state = call->state;
    delivery_fini(&state->delivery);
    scan_fini(call, &state->scan);
}

static void reply(struct etcd_call *call)
{
    struct txn_state *state = call->state;
    call->header.revision = state->revision;
    state->outline.response->header = &call->header;
    delivery_begin(call, &state->delivery, &state->scan, &state->outline.response->base);
}

/* Within a txn, a header has only the revision. */
static Pb__Header *new_header(struct etcd_call *call, int64_t revision)
{
    Pb__Header *header = message_new(&pb__header__descriptor, &call->arena);
    header->revision = revision;
    return header;
}

static void set_range(struct etcd_call *call,
                      struct selection *selection,
                      Pb__Header *header,
                      Pb__StepResult *out)
{
    out->kind_case = PB__STEP_RESULT__KIND_RESPONSE_RANGE;
    out->response_range = message_new(&pb__range_response__descriptor, &call->arena);
    out->response_range->header = header;
    selection_finish(selection, &call->arena, out->response_range);
}

/* ---- with writes ---- */

struct headers {
    Pb__Header *before; // of the steps before the first change
    Pb__Header *after;
    bool has_changed;
};

static void set_result(struct etcd_call *call,
                       size_t index,
                       const struct key_result *result,
                       struct headers *headers)
{
    const struct txn_state *state = call->state;
    const Pb__Step *step = state->outline.leaves[index].step;
    Pb__StepResult *out = state->outline.leaves[index].result;
    if (step->kind_case == PB__STEP__KIND_REQUEST_PUT) {
        out->kind_case = PB__STEP_RESULT__KIND_RESPONSE_PUT;
        out->response_put = message_new(&pb__put_response__descriptor, &call->arena);
        writes_finish_put(result, &call->arena, out->response_put);
        headers->has_changed = true;
        out->response_put->header = headers->after;
    } else if (step->kind_case == PB__STEP__KIND_REQUEST_DELETE_RANGE) {
        Pb__DeleteResponse *deletion =
            message_new(&pb__delete_response__descriptor, &call->arena);
        out->kind_case = PB__STEP_RESULT__KIND_RESPONSE_DELETE_RANGE;
        out->response_delete_range = deletion;
        writes_finish_delete(result, &call->arena, deletion);
        headers->has_changed = headers->has_changed || deletion->deleted > 0;
        deletion->header = headers->has_changed ? headers->after : headers->before;
    } else {
        struct selection *selection = &state->selections[index];
        struct cs_view last_key;
        selection_init(selection, step->request_range, &call->arena);
        selection_add(selection, result, &last_key);
        set_range(call, selection,
                  headers->has_changed ? headers->after : headers->before, out);
    }
}

static void finish_writes(struct etcd_call *call, struct cs_view results)
{
    const struct txn_state *state = call->state;
    struct headers headers = {.before = new_header(call, state->revision),
                              .after = new_header(call, state->revision)};
    for (size_t i = 0; i < state->outline.leaf_count; i++) {
        struct key_result result;
        if (!key_result_take(&results, &result) || writes_is_dropped(&result)) {
            call_end(call, FAILURE_RESULTS_DROPPED);
            return;
        }
        set_result(call, i, &result, &headers);
    }
    headers.before->revision -= headers.has_changed ? 1 : 0;
    reply(call);
}

/* ---- without writes ---- */

static void scan_next(struct etcd_call *call)
{
    struct txn_state *state = call->state;
    if (state->leaf_index == state->outline.leaf_count) {
        reply(call);
        return;
    }
    const Pb__RangeRequest *range =
        state->outline.leaves[state->leaf_index].step->request_range;
    if (range->revision > state->revision) {
        call_end(call, FAILURE_FUTURE);
        return;
    }
    struct scan *scan = &state->scan;
    scan->selection = &state->selections[state->leaf_index];
    scan->revision = (uint64_t)(range->revision > 0 ? range->revision : state->revision);
    scan->is_local = true;
    selection_init(scan->selection, range, &call->arena);
    scan_begin(call, scan);
}

static void finish_scan(struct etcd_call *call)
{
    struct txn_state *state = call->state;
    struct scan *scan = &state->scan;
    if (scan_keep(call, scan)) {
        set_range(call, scan->selection, new_header(call, state->revision),
                  state->outline.leaves[state->leaf_index++].result);
        scan_next(call);
    }
}

/* ---- the native transaction ---- */

static void
take_outcome(struct etcd_call *call, void *context, const struct response *response)
{
    struct txn_state *state = context;
    if (response->result.status == CS_OLD_RELEASE && state->plan.path_count == 0) {
        call_end(call,
                 OWN_FAILURE(FAILED_PRECONDITION,
                             "until all nodes run release 0.6.0, a txn that writes "
                             "has at most 16 paths, with 1024 compares, 1024 "
                             "operations and 1.5 MiB over all of them: split it, or "
                             "finish the upgrade"));
        return;
    }
    if (!call_check(call, response)) {
        return;
    }
    state->revision = call->header.revision;
    state->outline =
        plan_outline(state->request, &state->plan, response->branch, &call->arena);
    state->selections =
        arena_alloc(&call->arena, state->outline.leaf_count * sizeof(struct selection));
    state->scan.selections = state->selections;
    state->scan.selection_count = state->outline.leaf_count;
    if (state->plan.has_writes) {
        finish_writes(call, response->results);
    } else {
        scan_next(call);
    }
}

static void begin(struct etcd_call *call)
{
    struct txn_state *state = call->state;
    struct cs_buffer packed = {0};
    state->leaf_index = 0;
    uint32_t level = atomic_load(&call->etcd->progress->level);
    if (call_pass(call, plan_make(state->request, level, &call->arena, &state->plan,
                                  &packed))) {
        struct request request = {
            .command = {.op.number = OP_TXN, .branches = view_of_buffer(&packed)},
            .consistency = state->plan.is_local ? REQUEST_LOCAL : REQUEST_LINEARIZABLE,
        };
        (void)call_ask(call, &request, take_outcome, state);
    }
    buffer_fini(&packed);
}

static void receive_txn(struct etcd_call *call, const ProtobufCMessage *message)
{
    struct txn_state *state = call->state;
    state->request = (const Pb__TxnRequest *)message;
    state->scan = (struct scan){.finish = finish_scan, .restart = begin};
    begin(call);
}

const struct etcd_handler etcd_txn_handler = {.state_bytes = sizeof(struct txn_state),
                                              .receive = receive_txn,
                                              .close = close_txn};
