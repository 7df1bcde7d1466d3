/*
 * restoring.h - the backup of server/restore (C11): watches the file, and restores it.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NODE_RESTORING_H
#define CONSENS_NODE_RESTORING_H

#include "node/findings.h"

struct restoring {
    uint64_t file_state; // a digest of the backup's metadata at the last attempt
    uint64_t retry_ms;   // of an unchanged file that has failed
};

/* Finds FILES_BAD and FILES_CHANGED. */
void restoring_look(const struct restoring *restoring,
                    struct findings *found,
                    uint64_t now_ms);
/* A file that cannot be used leaves the directory as it is, and the node running. */
enum engine_exit restoring_write(struct restoring *restoring,
                                 struct findings *found,
                                 const struct files *files,
                                 struct error *out_error);

#endif
