/*
 * last_directory.h - remembers the data directory that last served at an address.
 *
 * A loopback node without a secret founds a cluster by itself (C11). Its default directory is in
 * the working directory, so in another one it would serve an empty store in place of its data.
 * Other nodes wait for an order, and `consens dev` and `consens etcd` are orders, so none of those
 * keeps a note.
 *
 * The note is the file consens/last-directory/HOST:PORT in $XDG_STATE_HOME, by default
 * ~/.local/state. It holds an absolute path and a newline. A node that cannot read or write it
 * starts all the same.
 *
 * Thread: any. Both functions wait for the disk.
 */
#ifndef CONSENS_NODE_START_LAST_DIRECTORY_H
#define CONSENS_NODE_START_LAST_DIRECTORY_H

#include "base/error.h"
#include "config/settings.h"

/*
 * For a node without data: true if the last node at its address has stopped and left a directory,
 * while this one has the default path, or only another name. `out_why` then names the ways on.
 */
bool last_directory_find(const struct settings *settings, struct error *out_why);

/* Notes the directory, unless a node runs on the noted one. */
void last_directory_record(const struct settings *settings);

#endif
