/*
 * takeover_import.h - restores etcd's database into the node's directory, and moves etcd's files
 * once the cluster has formed (C12, C13).
 *
 * The note NOTE_IMPORTING exists from before the import until after the move. A directory with
 * it has never voted. Once the import is complete, the note has a digest of etcd's data.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NODE_TAKEOVER_TAKEOVER_IMPORT_H
#define CONSENS_NODE_TAKEOVER_TAKEOVER_IMPORT_H

#include "node/run/engine.h"
#include "node/start/decision/table.h"

#include <consens/paxos.h>

/* Before the log is opened. It takes the step START_READ. */
enum engine_exit takeover_import(struct engine *engine, struct error *out_error);

/*
 * At the end of a run that has fetched a peer's snapshot: compares it with the own data (C14).
 * DO_TAKE_FETCHED; DO_IMPORT: they differ; DO_REFUSE: the disk has failed. It logs which.
 */
enum start_action takeover_import_judge(const struct engine *engine);
/* At the start of the next run: switches to that snapshot, which has this origin. */
enum engine_exit takeover_import_take_fetched(const struct engine *engine,
                                              struct paxos_id origin,
                                              struct error *out_error);

/*
 * Closes the directory to etcd if the Config has START. Call it before the core can learn that
 * START is durable, and stop if it fails.
 */
enum engine_exit takeover_import_finish(struct engine *engine, struct error *out_error);
/* Likewise, while the engine runs. False: it has logged the failure, and set the exit code. */
bool takeover_import_may_vote(struct engine *engine);

#endif
