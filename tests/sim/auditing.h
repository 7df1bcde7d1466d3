/*
 * auditing.h - in an eighth of the seeds nodes audit all writes, and a slow reader takes their
 * lines. A crash loses those that it has not taken, and yet no revision may lack its line (U30).
 * Nor may an order, in any seed with tokens (U31, U32).
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_AUDITING_H
#define CONSENS_TESTS_SIM_AUDITING_H

#include "engine/service/service.h"

struct node;
struct world;

bool auditing_is_on(const struct world *world);
/* Before a seed. */
void auditing_reset(const struct node *node);
/* At each start. Returns service_settings.audited_slot. */
cs_slot auditing_restart(const struct node *node, const struct wal_recovery *recovery);
/* Once the snapshot is loaded: its revisions need no line. */
void auditing_note_loaded(const struct node *node);

/* The callbacks of the service and the replica; `context` is a struct port_context. */
void auditing_take_line(void *context, const struct audit_line *line);
cs_slot auditing_first_unwritten(void *context);
struct audit_backlog auditing_backlog(void *context);

/* After a node's turn: the reader takes the lines that are due. */
void auditing_judge_turn(struct world *world, const struct node *node);
void auditing_judge_base(struct world *world, const struct node *node, cs_slot slot);

#endif
