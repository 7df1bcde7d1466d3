/*
 * notes.h - small text files in a data directory that record a decision.
 *
 * Thread: any, but one at a time for each name. All functions return 0 or an errno.
 */
#ifndef CONSENS_DATADIR_NOTES_H
#define CONSENS_DATADIR_NOTES_H

#include "base/error.h"
#include "fs/files.h"

/* ENOENT: there is no such note. `out` is empty after any failure. */
int note_read(const struct files *files, const char *name, struct error *out);
/* These two are durable on return. A missing note counts as removed. */
int note_write(const struct files *files, const char *name, const char *text);
int note_remove(const struct files *files, const char *name);

#endif
