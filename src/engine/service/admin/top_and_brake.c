/*
 * top_and_brake.c - serves `consens top` and `consens brake`. Each node counts and limits its
 * callers in its own memory, so the request goes to all peers, and their reports are merged. It
 * bypasses the log, so it works without a quorum for root, or if no credential is needed (U15).
 */
#include "engine/service/admin/top_and_brake.h"

#include "base/extremes.h"
#include "engine/service/members/member_set.h"
#include "engine/service/reports/usage_report.h"

/* Ends the wait for the peers. Silent ones are listed, so the operator sees what is missing. */
void top_and_brake_finish(struct top_and_brake *queries, struct top_query *query)
{
    const struct replica *replica = queries->responder->replica;
    struct json json = json_over(&query->reports);
    json_open_object(&json, NULL);
    json_open_array(&json, "unreached");
    MEMBER_SET_FOREACH(member, member_set_of_members(replica) & ~query->reached)
    {
        json_put_text(&json, NULL, replica_name(replica, member));
    }
    json_close_array(&json);
    json_close_line(&json);
    struct cs_buffer sum = {0};
    top_json_merge(view_of_buffer(&query->reports), &sum);
    struct response response = response_of(CS_OK, view_of_buffer(&sum));
    const struct callers *callers = queries->responder->callers;
    if (callers_has_lost_admin(callers, &query->from.identity)) {
        response = query->is_brake
                       ? response_of(CS_UNKNOWN, view_of_text(CALLER_DISMISSED))
                   : callers_is_revoked(callers, &query->from.identity)
                       ? response_of(CS_UNAUTHORIZED, view_of_text(CALLER_REVOKED))
                       : response_of(CS_FORBIDDEN, view_of_text(CALLER_RESTRICTED));
    }
    responder_send(queries->responder, &query->from, &response);
    buffer_fini(&sum);
    buffer_fini(&query->reports);
    wait_index_remove(&queries->responder->index, &query->entry);
    *query = (struct top_query){0};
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
    struct error why = {0};
    enum cs_status status =
        op->number == OP_BRAKE ? set_brake(queries->brakes, op->value, &why) : CS_OK;
    if (status != CS_OK) {
        responder_refuse_text(queries->responder, from, status, why.text);
        return;
    }
    struct top_query *query = &queries->items[++queries->last_id % TOP_AND_BRAKE_MAX];
    if (query->id != 0) {
        top_and_brake_finish(queries, query);
    }
    *query = (struct top_query){
        .id = queries->last_id,
        .from = *from,
        .is_brake = op->number == OP_BRAKE,
        .reached = 1u << replica_settings_of(replica)->core.member_index};
    struct wait_index *index = &queries->responder->index;
    uint64_t wait_ms = smaller(request->timeout_ms / 2, TOP_QUERY_MS);
    wait_index_add(index, &query->entry, WAIT_TOP_QUERY, query,
                   (struct request_name){from->client, from->ticket});
    wait_index_schedule(index, &query->entry, replica_now_ms(replica) + wait_ms);
    usage_report_write(queries->brakes, &query->reports);
    MEMBER_SET_FOREACH(member, replica_view(replica)->heard_mask & ~query->reached)
    {
        const struct peer_note note = {.member_index = member,
                                       .id = query->id,
                                       .body = op->value};
        query->awaited |= (uint32_t)replica_send_note(replica, &note) << member;
    }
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
    if (note.body.bytes > 0 && set_brake(queries->brakes, note.body, &ignored) != CS_OK) {
        return;
    }
    struct cs_buffer report = {0};
    usage_report_write(queries->brakes, &report);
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
    struct top_query *query = &queries->items[note->id % TOP_AND_BRAKE_MAX];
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
