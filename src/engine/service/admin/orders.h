/*
 * orders.h - records an order before the node acts on it: a change of members, a leadership
 * transfer, a brake or a backup. Its request is postponed meanwhile, and then checked again.
 *
 *   ORDER_NEW ----- an entry that names it is applied (U31) -----> ORDER_RECORDED
 *       |                                                               ^
 *       +-- the log cannot take it --> ORDER_UNLOGGED -- a barrier (U15), and its line (U32)
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ADMIN_ORDERS_H
#define CONSENS_ENGINE_SERVICE_ADMIN_ORDERS_H

#include "engine/service/pending/postponed.h"
#include "engine/service/pending/responder.h"

struct orders {
    struct replica *replica;
    struct responder *responder;
    struct postponed *postponed;
};

/* Before the caller is checked: decides whether a new order can be logged. */
void orders_choose_way(const struct orders *orders, struct request *request);
/* After that check. False: the request is postponed or refused, and its audit entry is taken. */
bool orders_admit(struct orders *orders,
                  const struct requester *from,
                  const struct request *request);
/* This node's request of that id is an order's entry, and has been applied. */
void orders_note_applied(struct orders *orders,
                         uint64_t request_id,
                         const struct response *response);
/* False while a postponed order must wait. */
bool orders_judge(const struct orders *orders, const struct postponed_request *copy);
void orders_refuse(struct orders *orders,
                   const struct postponed_request *copy,
                   enum cs_status status);

/* False while this node cannot tell that the caller of a pending order still has the right. */
bool orders_may_send(const struct responder *responder, const struct waiter *waiter);

#endif
