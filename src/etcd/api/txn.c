/*
 * txn.c - Txn and DeleteRange. A txn is one native transaction (plan.h), which gives the path and a
 * revision, and then a scan of each range that it has left out.
 *
 * A txn without writes leaves out all ranges, and stays out of the log. One with writes leaves out
 * those of a past revision. If the engine refuses it as too large, it leaves out all that it can
 * (deferred_reads.h). A DeleteRange that is refused in this way becomes such a txn.
 */
#include "etcd/api/checks.h"
#include "etcd/api/handlers.h"
#include "etcd/api/plan.h"
#include "etcd/api/range_sender.h"
#include "etcd/api/writes.h"
#include "protocol/wire/client_response.h"

struct txn_state {
    const Pb__TxnRequest *request;
    struct txn_plan plan;
    struct plan_outline outline;
    bool is_deletion; // the call is a DeleteRange, and `request` has only that step
    bool is_large;    // the engine has refused the first attempt
    struct cs_buffer packed;
    int64_t revision;
    int64_t revision_before;
    struct range_response *range_responses; // one for each leaf; only ranges use theirs
    size_t leaf_index;                      // of the range being scanned
    struct scan scan;
    struct range_sender sender;
};

static void close_txn(struct etcd_call *call)
{
    struct txn_state *state = call->state;
    buffer_fini(&state->packed);
    range_sender_fini(&state->sender);
    scan_fini(call, &state->scan);
}

static void reply(struct etcd_call *call)
{
    struct txn_state *state = call->state;
    call->header.revision = state->revision;
    ProtobufCMessage *message = &state->outline.response->base;
    state->outline.response->header = &call->header;
    if (state->is_deletion) {
        Pb__DeleteResponse *deletion =
            state->outline.leaves->result->response_delete_range;
        deletion->header = &call->header;
        message = &deletion->base;
    }
    range_sender_begin(call, &state->sender, &state->scan, message);
}

/* Within a txn, a header has only the revision. */
static Pb__Header *new_header(struct etcd_call *call, int64_t revision)
{
    Pb__Header *header = message_new(&pb__header__descriptor, &call->arena);
    header->revision = revision;
    return header;
}

static Pb__RangeResponse *
set_range(struct etcd_call *call, Pb__Header *header, Pb__StepResult *out)
{
    counters_add(call, COUNT_RANGES);
    out->kind_case = PB__STEP_RESULT__KIND_RESPONSE_RANGE;
    out->response_range = message_new(&pb__range_response__descriptor, &call->arena);
    out->response_range->header = header;
    return out->response_range;
}

/* ---- the native results ---- */

struct headers {
    Pb__Header *before; // of the steps before the first change
    Pb__Header *after;
    bool has_changed;
};

/* Converts one native result. As in etcd, a step before the first change shows the old revision. */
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
        struct range_response *range_response = &state->range_responses[index];
        struct cs_view last_key;
        range_response_init(range_response, step->request_range, &call->arena);
        range_response_add(range_response, result, &last_key);
        Pb__Header *header = headers->has_changed ? headers->after : headers->before;
        range_response_finish(range_response, &call->arena, set_range(call, header, out));
    }
}

/*
 * Fills in the steps that the engine has run; deferred ranges get only their header. False: the
 * call has ended. The response points into the results.
 */
static bool take_results(struct etcd_call *call, struct cs_view results)
{
    struct txn_state *state = call->state;
    struct headers headers = {.before = new_header(call, state->revision),
                              .after = new_header(call, state->revision)};
    for (size_t i = 0; i < state->outline.leaf_count; i++) {
        const struct plan_leaf *leaf = &state->outline.leaves[i];
        struct key_result result;
        if (leaf->source != DEFERRED_NEVER &&
            leaf->step->kind_case == PB__STEP__KIND_REQUEST_RANGE) {
            (void)set_range(call, headers.has_changed ? headers.after : headers.before,
                            leaf->result);
        } else if (call_pass(call, key_result_take(&results, &result)
                                       ? writes_check(&result)
                                       : FAILURE_RESULTS_DROPPED)) {
            set_result(call, i, &result, &headers);
        } else {
            return false;
        }
    }
    headers.before->revision -= headers.has_changed ? 1 : 0;
    state->revision_before = headers.before->revision;
    return true;
}

/* ---- the ranges that were left out ---- */

/* For a deletion, the range of its previous keys. */
static const Pb__RangeRequest *range_of(const Pb__Step *step, struct arena *arena)
{
    if (step->kind_case == PB__STEP__KIND_REQUEST_RANGE) {
        return step->request_range;
    }
    Pb__RangeRequest *range = message_new(&pb__range_request__descriptor, arena);
    range->key = step->request_delete_range->key;
    range->range_end = step->request_delete_range->range_end;
    return range;
}

/* Reads the next deferred range at the revision that it would have seen in the txn, or replies. */
static void scan_next(struct etcd_call *call)
{
    struct txn_state *state = call->state;
    while (state->leaf_index < state->outline.leaf_count &&
           state->outline.leaves[state->leaf_index].source == DEFERRED_NEVER) {
        state->leaf_index++;
    }
    if (state->leaf_index == state->outline.leaf_count) {
        reply(call);
        return;
    }
    const struct plan_leaf *leaf = &state->outline.leaves[state->leaf_index];
    const Pb__RangeRequest *range = range_of(leaf->step, &call->arena);
    if (range->revision > state->revision) {
        call_end(call, FAILURE_FUTURE);
        return;
    }
    struct scan *scan = &state->scan;
    int64_t own =
        leaf->source == DEFERRED_BEFORE ? state->revision_before : state->revision;
    scan->range_response = &state->range_responses[state->leaf_index];
    scan->revision = (uint64_t)(range->revision > 0 ? range->revision : own);
    scan->is_local = true;
    range_response_init(scan->range_response, range, &call->arena);
    scan_begin(call, scan);
}

static void finish_scan(struct etcd_call *call)
{
    struct txn_state *state = call->state;
    struct range_response *range_response = state->scan.range_response;
    if (!scan_keep(call, &state->scan)) {
        return;
    }
    Pb__StepResult *result = state->outline.leaves[state->leaf_index++].result;
    if (result->kind_case == PB__STEP_RESULT__KIND_RESPONSE_RANGE) {
        range_response_finish(range_response, &call->arena, result->response_range);
    } else {
        Pb__RangeResponse *range =
            message_new(&pb__range_response__descriptor, &call->arena);
        range_response_finish(range_response, &call->arena, range);
        range_response->deletion = result->response_delete_range;
        range_response->deletion->n_prev_kvs = range->n_kvs;
        range_response->deletion->prev_kvs = range->kvs;
    }
    scan_next(call);
}

/* ---- the native transaction ---- */

static void begin(struct etcd_call *call);

/* True if the request was not applied, and the engine may take it in another form. */
static bool is_too_large(const struct etcd_call *call, const struct response *response)
{
    const struct txn_state *state = call->state;
    return response->result.status == CS_TOO_MANY && !state->is_large;
}

static void
take_outcome(struct etcd_call *call, void *context, const struct response *response)
{
    struct txn_state *state = context;
    if (is_too_large(call, response)) {
        state->is_large = true;
        begin(call);
        return;
    }
    if (!call_check(call, response)) {
        return;
    }
    call->has_written = state->plan.has_writes;
    state->revision = call->header.revision;
    state->outline =
        plan_outline(state->request, &state->plan, response->branch, &call->arena);
    state->range_responses = arena_alloc(&call->arena, state->outline.leaf_count *
                                                           sizeof(struct range_response));
    state->scan.range_responses = state->range_responses;
    state->scan.range_response_count = state->outline.leaf_count;
    struct cs_view results = response->results;
    if (state->plan.deferred.count > 0) { // the reply comes later
        results.data = arena_copy(&call->arena, results);
    }
    if (take_results(call, results)) {
        scan_next(call);
    }
}

static void ask_txn(struct etcd_call *call, struct txn_state *state)
{
    // Only in the log can compares pause (Q4), and a txn that may wait goes there.
    bool needs_log = state->is_large && !state->plan.has_writes;
    struct request request = {
        .command = {.op.number = OP_TXN, .branches = view_of_buffer(&state->packed)},
        .consistency =
            state->plan.is_local && !needs_log ? REQUEST_LOCAL : REQUEST_LINEARIZABLE,
        .wait_ms = needs_log ? 1 : 0,
        .caller.scan = state->scan.step,
    };
    (void)call_ask(call, &request, take_outcome, state);
    buffer_fini(&state->packed);
}

/* Refuses a future revision before anything is written, and pins those of the deferred reads. */
static void
take_revision(struct etcd_call *call, void *context, const struct response *response)
{
    struct txn_state *state = context;
    if (call_check(call, response) &&
        call_pass(call, state->plan.deferred.revision_max > call->header.revision
                            ? FAILURE_FUTURE
                            : FAILURE_NONE)) {
        (void)scan_hold(call, &state->scan, response->revision);
        ask_txn(call, state);
    }
}

/*
 * Probes the oldest revision that the deferred reads need, with a key that the txn may read. A
 * compacted revision must fail the txn before it writes.
 */
static void ask_revision(struct etcd_call *call, struct txn_state *state)
{
    const Pb__RangeRequest *range =
        range_of(state->plan.deferred.reads->step, &call->arena);
    struct request request = {
        .command.op = {.number = OP_HEAD,
                       .key =
                           keys_range_of(range->key, range->range_end, &call->arena).key},
        .past.revision = (uint64_t)state->plan.deferred.revision_min,
    };
    (void)call_ask(call, &request, take_revision, state);
}

/* Plans and sends the txn. It also runs for a restart, which must never repeat applied writes. */
static void begin(struct etcd_call *call)
{
    struct txn_state *state = call->state;
    enum deferred_scope scope =
        state->is_large ? DEFERRED_ALL_POSSIBLE : DEFERRED_NAMED_REVISIONS;
    bool has_account = call->credential.kind != CREDENTIAL_NONE &&
                       call->credential.kind != CREDENTIAL_HASH;
    const struct plan_terms terms = {scope, has_account};
    state->leaf_index = 0;
    if (call->has_written) { // a scan has lost its revision, or its memory
        call_end(call, FAILURE_RESULTS_DROPPED);
    } else if (call_pass(call, plan_make(state->request, terms, &call->arena,
                                         &state->plan, &state->packed))) {
        (state->plan.deferred.count > 0 ? ask_revision : ask_txn)(call, state);
    }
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

/* ---- DeleteRange ---- */

/* Repeats a deletion that was too large as a txn, which can read its previous keys afterwards. */
static void delete_in_txn(struct etcd_call *call, Pb__DeleteRequest *deletion)
{
    struct txn_state *state = call->state;
    Pb__Step *step = message_new(&pb__step__descriptor, &call->arena);
    Pb__TxnRequest *txn = message_new(&pb__txn_request__descriptor, &call->arena);
    step->kind_case = PB__STEP__KIND_REQUEST_DELETE_RANGE;
    step->request_delete_range = deletion;
    txn->n_success = 1;
    txn->success = arena_reserve(&call->arena, sizeof(Pb__Step *));
    txn->success[0] = step;
    state->is_deletion = state->is_large = true;
    receive_txn(call, &txn->base);
}

static void
take_deletion(struct etcd_call *call, void *context, const struct response *response)
{
    Pb__DeleteResponse deletion = PB__DELETE_RESPONSE__INIT;
    deletion.header = &call->header;
    if (is_too_large(call, response)) {
        delete_in_txn(call, context);
    } else if (call_check(call, response) &&
               call_pass(call, writes_check(&response->result))) {
        writes_finish_delete(&response->result, &call->arena, &deletion);
        call_reply(call, &deletion.base);
    }
}

static void receive_delete(struct etcd_call *call, const ProtobufCMessage *message)
{
    Pb__DeleteRequest *deletion = arena_reserve(&call->arena, sizeof *deletion);
    *deletion = *(const Pb__DeleteRequest *)message;
    if (call_pass(call, checks_delete(deletion))) {
        struct request request = {.command.op =
                                      writes_delete_operation(deletion, &call->arena)};
        (void)call_ask(call, &request, take_deletion, deletion);
    }
}

const struct etcd_handler etcd_delete_handler = {.state_bytes = sizeof(struct txn_state),
                                                 .receive = receive_delete,
                                                 .close = close_txn};
