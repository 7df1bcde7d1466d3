/*
 * state_file.h - loads the state machine from a snapshot file, or writes it to one, synchronously.
 *
 * Thread: any, one at a time.
 */
#ifndef CONSENS_NODE_START_STATE_FILE_H
#define CONSENS_NODE_START_STATE_FILE_H

#include "base/error.h"
#include "base/progress_bar.h"
#include "engine/kv/kv.h"
#include "engine/snapshot/reader.h"

struct state_file {
    struct snapshot_head head;
    uint64_t repaired_count; // damaged chunks that were repaired
    enum wal_status status;  // WAL_VERSION: a newer release wrote the file
    struct error why;        // why loading failed
};

/*
 * Loads the snapshot at recovery->base, whose slot must not be 0. On failure, returns NULL and sets
 * out->why.
 */
struct kv *state_file_load(const struct files *files,
                           const struct wal_recovery *recovery,
                           struct state_file *out);

/* Loads an open snapshot of any log. On failure, returns NULL and sets out_error. */
struct kv *state_file_read(struct snapshot_reader *reader, struct error *out_error);

/* Writes the snapshot of head->slot durably, for a new cluster: `kv` loses its login key (U10). */
bool state_file_write(const struct files *files,
                      struct kv *kv,
                      const struct snapshot_head *head,
                      struct error *out_error);
/* The same, with progress. */
bool state_file_write_shown(const struct files *files,
                            struct kv *kv,
                            const struct snapshot_head *head,
                            struct progress_bar *progress,
                            struct error *out_error);

#endif
