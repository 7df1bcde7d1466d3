/*
 * takeover_import.h - restores etcd's database into the node's directory, and moves etcd's files
 * once the cluster has formed (C12, C13).
 *
 * The note TAKEOVER_NOTE_NAME exists from before the import until after the move. A directory with
 * it has never voted. Once the import is complete, the note has a digest of etcd's data.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NODE_TAKEOVER_IMPORT_H
#define CONSENS_NODE_TAKEOVER_IMPORT_H

#include "node/declared_tools.h"

/* See declared.h. */
enum engine_exit takeover_import_prepare(struct engine *engine,
                                         enum declared_step step,
                                         struct error *out_error);
enum declared_step takeover_import_watch(struct engine *engine, uint64_t now_ms);

/*
 * Closes the directory to etcd if the Config has START. Call it before the core can learn that
 * START is durable, and stop if it fails.
 */
enum engine_exit takeover_import_finish(struct engine *engine, struct error *out_error);
/* Likewise, while the engine runs. False: it has logged the failure, and set the exit code. */
bool takeover_import_may_vote(struct engine *engine);

#endif
