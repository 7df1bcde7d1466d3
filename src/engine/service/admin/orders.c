#include "engine/service/admin/orders.h"

#include "base/extremes.h"
#include "engine/paxos/member_health.h"
#include "engine/paxos/sync_times.h"
#include "engine/service/members/unavailability.h"

#include <stdlib.h>

static bool is_order(uint32_t operation)
{
    const enum op_kind kind = op_row_of(operation)->kind;
    return kind == OP_IS_ORDER || kind == OP_IS_FILE || operation == OP_BRAKE;
}

/*
 * An election is worth the wait. Without disk space, an entry would take the room for deletes (W6),
 * and outdate the last snapshot that a backup can get.
 */
static bool can_log(const struct replica *replica)
{
    const struct replica_storage storage = replica_storage_of(replica);
    const uint32_t obstacles = (UNAVAILABILITY_UNREADY | UNAVAILABILITY_OLD_STATE) &
                               ~(OBSTACLE_NO_LEADER | OBSTACLE_UNHAPPY);
    return unavailability_find(replica, obstacles) == 0 &&
           storage.space_error == nullptr && !storage.is_saving_paused &&
           !paxos_lacks_space(replica_core(replica));
}

void orders_choose_way(const struct orders *orders, struct request *request)
{
    if (request->order_step == ORDER_NEW && is_order(request->command.op.number) &&
        !can_log(orders->replica)) {
        request->order_step = ORDER_UNLOGGED;
    }
}

/* The entry has the order's caller, so the state machine refuses it after a revocation (U4). */
static void submit_entry(struct orders *orders,
                         const struct requester *from,
                         struct postponed_request *copy)
{
    const struct command *ordered = &copy->request.command;
    const bool is_unmarked_root = from->identity.root != 0 && !ordered->is_root; // U9
    const struct request request = {
        .command = {.op = audit_describe_order(from->audit_entry),
                    .user = ordered->user,
                    .is_root = ordered->is_root,
                    .generation =
                        is_unmarked_root ? GENERATION_ANY : ordered->generation},
        .timeout_ms = smaller(copy->request.timeout_ms / 2,
                              paxos_stall_ms(replica_core(orders->replica))),
    };
    const struct requester node = {.identity.is_node = true,
                                   .audit_entry = from->audit_entry};
    copy->request.order_step = ORDER_UNLOGGED; // until the entry is applied
    struct waiter *waiter = responder_await(orders->responder, &node, &request);
    if (waiter == nullptr) {
        return;
    }
    copy->order.entry_id = waiter->id;
    waiter->state = WAITER_SUBMITTED;
    waiter->item = replica_new_write(orders->replica, &request.command, waiter->id);
    if (replica_check_space(orders->replica, &request.command) == CS_OK) {
        replica_submit(orders->replica, waiter->item);
    } else {
        responder_finish_error(orders->responder, waiter, CS_DISK_FULL);
    }
}

bool orders_admit(struct orders *orders,
                  const struct requester *from,
                  const struct request *request)
{
    if (from->audit_entry == nullptr || !is_order(request->command.op.number)) {
        return true;
    }
    if (request->order_step == ORDER_RECORDED) {
        audit_note_reader(orders->responder->audit, from->audit_entry);
        return true;
    }
    struct postponed_request *copy =
        postponed_add(orders->postponed, POSTPONED_FOR_ORDER, from->client, request);
    if (copy == nullptr) {
        responder_refuse_text(orders->responder, from, CS_OVERLOADED,
                              "too many administrative requests of this caller wait on "
                              "this node. Nothing was changed; retry shortly");
    } else if (request->order_step == ORDER_NEW) {
        submit_entry(orders, from, copy);
    } else {
        copy->order.line_count = audit_order(orders->responder->audit, from->audit_entry);
        copy->request.order_step = ORDER_RECORDED;
        free(from->audit_entry);
    }
    return false;
}

/* A refused entry has no effect to report. Its order fails the next check of its caller. */
void orders_note_applied(struct orders *orders,
                         uint64_t request_id,
                         const struct response *response)
{
    struct postponed_request *copy = nullptr;
    TAILQ_FOREACH(copy, &orders->postponed->lists[POSTPONED_FOR_ORDER].requests, links)
    {
        if (copy->order.entry_id == request_id && response->effect != nullptr) {
            copy->request.order_step = ORDER_RECORDED;
            copy->order.is_logged = true;
        }
    }
}

bool orders_judge(const struct orders *orders, const struct postponed_request *copy)
{
    const struct responder *responder = orders->responder;
    if (copy->request.order_step == ORDER_UNLOGGED) {
        return waiters_find(&responder->waiters, copy->order.entry_id) == nullptr ||
               !can_log(orders->replica);
    }
    return !audit_awaits_line(responder->audit, copy->order.line_count);
}

void orders_refuse(struct orders *orders,
                   const struct postponed_request *copy,
                   enum cs_status status)
{
    const struct service_callbacks *front = &orders->responder->callbacks;
    struct response response = response_of(
        status, view_of_text("this node could not record the request in its audit log in "
                             "time. Nothing was changed; retry, or use another node"));
    response.id = copy->request.ticket;
    front->respond(front->context, copy->client, &response);
}

/* A node that returns from a pause or a partition hears the leader before it sees a revocation. */
bool orders_may_send(const struct responder *responder, const struct waiter *waiter)
{
    const struct replica *replica = responder->replica;
    return !callers_has_lost_admin(responder->callers, &waiter->identity) &&
           (waiter->identity.user == 0 ||
            unavailability_find(replica, OBSTACLE_NO_LEADER | OBSTACLE_CATCHING_UP) == 0);
}
