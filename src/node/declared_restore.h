/*
 * declared_restore.h - server/restore: founders that are all empty begin with a backup (C11).
 *
 * The note `restored-from` says when the setting has restored the files, and from which backup.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NODE_DECLARED_RESTORE_H
#define CONSENS_NODE_DECLARED_RESTORE_H

#include "node/declared_tools.h"

struct declared_restore {
    struct error restored; // the text of `restored-from`, or ""
    uint64_t file_state;   // a digest of the backup's metadata at the last attempt
    struct error failure;  // of that attempt, or ""
    uint64_t retry_ms;     // of an unchanged file
    struct error later;    // the members that it has heard of and that are no founders
    struct declared_timer timer;
    struct declared_notice notice;
};

/* See declared.h. */
enum engine_exit declared_restore_prepare(struct engine *engine,
                                          enum declared_step step,
                                          struct error *out_error);
enum declared_step declared_restore_watch(struct engine *engine, uint64_t now_ms);

/* The facts of a node whose cluster has not started. */
struct restore_facts declared_restore_gather(const struct engine *engine,
                                             uint64_t now_ms);

#endif
