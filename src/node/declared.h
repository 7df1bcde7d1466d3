/*
 * declared.h - the settings server/restore (C11) and server/recover (Z13).
 *
 * A node always starts with the directory that it has, and listens to its peers. When a rule of
 * declared_rules.h has held for long enough, the node restarts within its process, and changes the
 * directory before it opens the log.
 *
 * Thread: engine; declared_resume() and declared_save() while that thread does not run.
 */
#ifndef CONSENS_NODE_DECLARED_H
#define CONSENS_NODE_DECLARED_H

#include "node/declared_recover.h"
#include "node/declared_restore.h"

struct declared { // starts as zero, and lasts as long as the process
    struct declared_restore restore;
    struct declared_recover recover;
    bool holds_forming;      // for the core: an empty directory forms no cluster
    enum declared_step step; // for the next run
    uint64_t next_ms;        // of declared_watch()
};

/* Carry the state from one run of the process to the next. */
void declared_resume(struct engine *engine, const struct declared *declared);
void declared_save(const struct engine *engine, struct declared *out_declared);

/* Before the log is opened: finishes what a crash has interrupted, and takes the step. */
enum engine_exit declared_prepare(struct engine *engine, struct error *out_error);

/* After each turn: updates the warnings. Sets the engine's exit code if a step is due. */
void declared_watch(struct engine *engine, uint64_t now_ms);

#endif
