/*
 * notes.h - small text files in a data directory that record a decision.
 *
 * Thread: any, but one at a time for each name. All functions return 0 or an errno.
 */
#ifndef CONSENS_NODE_DATADIR_NOTES_H
#define CONSENS_NODE_DATADIR_NOTES_H

#include "base/error.h"
#include "base/fs/files.h"
#include "engine/wal/fields.h"

// etcd's files are not all moved yet (C13).
#define NOTE_IMPORTING "taking-over"
// The peer address of the settings, if etcd's data had another.
#define NOTE_URL "outdated-url"
// The files are a copy of a backup for an order, and end with it unless a cluster forms (C11).
#define NOTE_ORDERED "restored-from"
// The cluster has had a quorum with force-new-cluster (Z18).
#define NOTE_OUTLIVED "recover-outlived"
// Only in old directories: the node has stopped for a larger recovery of the same cluster.
#define NOTE_TWICE "recovered-twice"
// The id of the node's cluster, a space, and that of the successor at which it has stopped (Z16).
#define NOTE_REPLACED "replaced"

/* ENOENT: there is no such note. `out` is empty after any failure. */
int note_read(const struct files *files, const char *name, struct error *out);
/* These two are durable on return. A missing note counts as removed. */
int note_write(const struct files *files, const char *name, const char *text);
int note_remove(const struct files *files, const char *name);

// The note SOURCE_NOTE_NAME: the predecessor's id, a space, and the backup's digest or "recovery".
struct source_note {
    struct paxos_id
        predecessor;       // the cluster that had the data; none for a snapshot of etcd
    struct id_text backup; // "": the data came from no backup
    bool is_recovery;
};

/* `out` is zero if there is no such note. */
int note_read_source(const struct files *files, struct source_note *out);
int note_write_source(const struct files *files, const struct source_note *source);

#endif
