/*
 * order.h - a node's side of `consens bootstrap` (C11): takes an order and its backup, and reports.
 *
 * The order only becomes facts of the table in decision/, which decides whether it acts. It lives
 * in memory, and ends BOOTSTRAP_ORDER_MS after the command's last request.
 *
 * Thread: engine only. The functions wait for the disk, but only in a node without a cluster.
 */
#ifndef CONSENS_NODE_START_ORDER_H
#define CONSENS_NODE_START_ORDER_H

#include "engine/service/service.h"

struct engine;

/* The service's callback `bootstrap`. */
enum cs_status order_receive(struct engine *engine,
                             const struct bootstrap_call *call,
                             struct cs_buffer *out_report);
/* Deletes an uploaded backup that no order needs. */
void order_drop_upload(struct engine *engine);
/* While the log is closed: replaces the files by the upload. A failure goes to the report. */
void order_restore(struct engine *engine);

/* The file `bootstrap` in server/data, which is an order to found an empty cluster. */
bool order_has_mark(const struct engine *engine);
/* Durable on return. False: it is still there, and the log says why. */
bool order_remove_mark(const struct engine *engine);

#endif
