/*
 * notes.h - small text files in a data directory that record a decision.
 *
 * Thread: any, but one at a time for each name. All functions return 0 or an errno.
 */
#ifndef CONSENS_NODE_DATADIR_NOTES_H
#define CONSENS_NODE_DATADIR_NOTES_H

#include "base/error.h"
#include "base/fs/files.h"

// etcd's files are not all moved yet (C13).
#define NOTE_IMPORTING "taking-over"
// The peer address of the settings, if etcd's data had another.
#define NOTE_URL "outdated-url"
// A value of server/recover with which the cluster has had a quorum (Z13).
#define NOTE_OUTLIVED "recover-outlived"
// A larger cluster has the same predecessor (Z13).
#define NOTE_TWICE "recovered-twice"
// The ids of the successors beside which the cluster has served (Z16).
#define NOTE_STAYED "served-beside"
// The id of the node's cluster, a space, and that of the successor at which it has stopped (Z16).
#define NOTE_REPLACED "replaced"

/* ENOENT: there is no such note. `out` is empty after any failure. */
int note_read(const struct files *files, const char *name, struct error *out);
/* These two are durable on return. A missing note counts as removed. */
int note_write(const struct files *files, const char *name, const char *text);
int note_remove(const struct files *files, const char *name);

#endif
