/*
 * halt_messages.h - the error messages of a node that stops or does not vote: the cause and the
 * remedy.
 *
 * Thread: engine.
 */
#ifndef CONSENS_NODE_RUN_HALT_MESSAGES_H
#define CONSENS_NODE_RUN_HALT_MESSAGES_H

#include "node/start/boot.h"

/* ---- startup failures ---- */

/* The directory was written with another member list, or by another member. */
void halt_message_misplaced(const struct engine *engine, struct error *out);
/* Slots are lost, and the node has no peers to repair them from. */
void halt_message_unrepairable(const struct engine *engine, struct error *out);
/* Slots near `slot` were intact when the log was opened, but are unreadable at replay. */
void halt_message_lost_in_replay(const struct engine *engine,
                                 cs_slot slot,
                                 struct error *out);
/* Commands near `slot` cannot be decoded, or need a newer release. */
void halt_message_unreadable(const struct engine *engine,
                             cs_slot slot,
                             struct error *out);

/* ---- after the log is open ---- */

/* Logs a warning if the node starts with a stale directory (M1). */
void halt_message_stale_start(const struct engine *engine);
/* Describes why a node at a new address stops while its member runs at the old one (G6). */
void halt_message_clone(const struct engine *engine, struct error *out);
/* Describes why the replica has halted. */
void halt_message_halt(const struct engine *engine, struct error *out);

#endif
