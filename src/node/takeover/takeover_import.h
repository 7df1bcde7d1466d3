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

/* Before the log is opened. It takes the step START_READ. */
enum engine_exit takeover_import(struct engine *engine, struct error *out_error);

/*
 * Once the log is closed: switches to the snapshot that it has fetched, unless the own data
 * contradicts it (C14). False: the disk has failed, which is logged.
 */
bool takeover_import_adopt(struct engine *engine);

/*
 * Closes the directory to etcd if the Config has START. Call it before the core can learn that
 * START is durable, and stop if it fails.
 */
enum engine_exit takeover_import_finish(struct engine *engine, struct error *out_error);
/* Likewise, while the engine runs. False: it has logged the failure, and set the exit code. */
bool takeover_import_may_vote(struct engine *engine);

#endif
