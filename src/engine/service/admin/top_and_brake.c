/*
 * top_and_brake.c - serves `consens top` and `consens brake`. Each node counts and limits its
 * callers in its own memory, so the request goes to all peers, and their reports are merged. It
 * bypasses the log, so it works without a quorum for root, or if no credential is needed (U15).
 */
#include "engine/service/admin/top_and_brake.h"

#include "base/extremes.h"
#include "base/text.h"
#include "engine/service/members/member_set.h"
#include "engine/service/reports/usage_report.h"
#include "engine/service/reports/waiter_report.h"
#include "protocol/wire/peer_message.h"

// Precedes the key in a query of waiters.
static const char WAITERS_TAG[] = "waiters ";

/* Silent peers are listed, so the operator sees what is missing. */
static void
merge(const struct replica *replica, struct top_query *query, struct cs_buffer *out)
{
    const uint32_t unreached = member_set_of_members(replica) & ~query->reached;
    if (query->operation == OP_WAITERS) {
        const struct waiter_reports reports = {view_of_buffer(&query->reports),
                                               mask_count(unreached), query->is_admin};
        waiter_report_merge(&reports, out);
        return;
    }
    struct json json = json_over(&query->reports);
    json_open_object(&json, nullptr);
    json_open_array(&json, "unreached");
    MEMBER_SET_FOREACH(member, unreached)
    {
        json_put_text(&json, nullptr, replica_name(replica, member));
    }
    json_close_array(&json);
    json_close_line(&json);
    top_json_merge(view_of_buffer(&query->reports), out);
}

/* Ends the wait for the peers. */
void top_and_brake_finish(struct top_and_brake *queries, struct top_query *query)
{
    struct cs_buffer sum = {};
    merge(queries->responder->replica, query, &sum);
    struct response response = response_of(CS_OK, view_of_buffer(&sum));
    const struct callers *callers = queries->responder->callers;
    if (query->is_admin && callers_has_lost_admin(callers, &query->from.identity)) {
        response = query->operation == OP_BRAKE
                       ? response_of(CS_UNKNOWN, view_of_text(CALLER_DISMISSED))
                   : callers_is_revoked(callers, &query->from.identity)
                       ? response_of(CS_UNAUTHORIZED, view_of_text(CALLER_REVOKED))
                       : response_of(CS_FORBIDDEN, view_of_text(CALLER_RESTRICTED));
    }
    responder_send(queries->responder, &query->from, &response);
    buffer_fini(&sum);
    buffer_fini(&query->reports);
    wait_index_remove(&queries->responder->index, &query->entry);
    *query = (struct top_query){};
}

static enum cs_status
set_brake(struct brakes *brakes, struct cs_view json, struct error *out_why)
{
    struct brake_order order;
    if (!brake_order_read(json, &order, out_why)) {
        return CS_MALFORMED;
    }
    (void)error_set(out_why, "a node holds at most %d brakes; remove one first",
                    BRAKES_MAX);
    return brakes_set(brakes, &order) ? CS_OK : CS_TOO_MANY;
}

static bool asks_for_waiters(struct cs_view question)
{
    return view_begins_with(question, view_of_text(WAITERS_TAG));
}

static void write_report(const struct top_and_brake *queries,
                         struct cs_view question,
                         struct cs_buffer *out)
{
    if (asks_for_waiters(question)) {
        const size_t at = strlen(WAITERS_TAG);
        waiter_report_write(queries->queues, &queries->responder->usage,
                            view_of(question.data + at, question.bytes - at), out);
    } else {
        usage_report_write(queries->brakes, out);
    }
}

static struct top_query *query_of(struct top_and_brake *queries, uint64_t id)
{
    return &queries->items[id % (2 * (uint64_t)TOP_AND_BRAKE_MAX)];
}

/*
 * Sets the brake, if the request has one, and asks the peers. It waits for at most half of the
 * request's timeout, so that a silent peer leads to a partial result rather than to none.
 */
void top_and_brake_add(struct top_and_brake *queries,
                       const struct requester *from,
                       const struct request *request)
{
    struct replica *replica = queries->responder->replica;
    const struct operation *op = &request->command.op;
    struct error why = {};
    enum cs_status status =
        op->number == OP_BRAKE ? set_brake(queries->brakes, op->value, &why) : CS_OK;
    if (status != CS_OK) {
        responder_refuse_text(queries->responder, from, status, why.text);
        return;
    }
    const bool is_waiters = op->number == OP_WAITERS;
    const struct user *user =
        callers_user_of(queries->responder->callers, &from->identity);
    const uint64_t id = 2 * ++queries->last_ids[is_waiters] + is_waiters;
    struct top_query *query = query_of(queries, id);
    if (query->id != 0) {
        top_and_brake_finish(queries, query);
    }
    *query = (struct top_query){
        .id = id,
        .from = *from,
        .operation = op->number,
        .is_admin = !is_waiters || user == nullptr || user->is_admin,
        .reached = 1u << replica_settings_of(replica)->core.member_index};
    struct wait_index *index = &queries->responder->index;
    uint64_t wait_ms =
        smaller(request->timeout_ms / 2, is_waiters ? WAITERS_QUERY_MS : TOP_QUERY_MS);
    wait_index_add(index, &query->entry, WAIT_TOP_QUERY, query,
                   (struct request_name){from->client, from->ticket});
    wait_index_schedule(index, &query->entry, replica_now_ms(replica) + wait_ms);
    struct cs_buffer question = {};
    const struct cs_view subject = is_waiters ? op->key : op->value;
    text_append(&question, is_waiters ? WAITERS_TAG : "");
    buffer_append(&question, subject.data, subject.bytes);
    write_report(queries, view_of_buffer(&question), &query->reports);
    // A very long key does not fit into a note, so its waiters are only counted here.
    const uint32_t asked =
        question.bytes <= WIRE_RESULT_BYTES_MAX ? replica_view(replica)->heard_mask : 0;
    MEMBER_SET_FOREACH(member, asked & ~query->reached)
    {
        const struct peer_note note = {.member_index = member,
                                       .id = query->id,
                                       .body = view_of_buffer(&question)};
        query->awaited |= (uint32_t)replica_send_note(replica, &note) << member;
    }
    buffer_fini(&question);
    if (query->awaited == 0) {
        top_and_brake_finish(queries, query);
    }
}

/*
 * Serves a peer's query. A node that cannot set the brake stays silent, so it is listed as
 * unreached.
 */
static void answer(struct top_and_brake *queries, struct peer_note note)
{
    struct error ignored;
    if (note.body.bytes > 0 && !asks_for_waiters(note.body) &&
        set_brake(queries->brakes, note.body, &ignored) != CS_OK) {
        return;
    }
    struct cs_buffer report = {};
    write_report(queries, note.body, &report);
    note.is_answer = true;
    note.body = view_of_buffer(&report);
    (void)replica_send_note(queries->responder->replica, &note);
    buffer_fini(&report);
}

/*
 * Takes a peer's query, or its report for one of this node's. Late and repeated reports are
 * dropped.
 */
void top_and_brake_receive(struct top_and_brake *queries, const struct peer_note *note)
{
    struct top_query *query = query_of(queries, note->id);
    if (!note->is_answer) {
        answer(queries, *note);
    } else if (query->id == note->id && mask_has(query->awaited, note->member_index)) {
        buffer_append(&query->reports, note->body.data, note->body.bytes);
        query->awaited &= ~(1u << note->member_index);
        query->reached |= 1u << note->member_index;
        if (query->awaited == 0) {
            top_and_brake_finish(queries, query);
        }
    }
}
