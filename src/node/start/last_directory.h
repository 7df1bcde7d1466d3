/*
 * last_directory.h - remembers the data directory that last served at an address.
 *
 * A loopback node without a secret founds a cluster by itself, so in another working directory, or
 * with a mistyped path, it would serve an empty store in place of its data (C11). Other nodes wait
 * for an order, and `consens dev` and `consens etcd` are orders, so none of those keeps a note.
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
 * True if the node's own directory holds no writes and may be a mistake, whereas the last one at
 * its address holds some, and is not in use. `out_advice` then names that one, and the ways on.
 */
bool last_directory_has_data(const struct settings *settings, struct error *out_advice);

/* Notes the directory, unless that would hide the one with the data. It must not be locked yet. */
void last_directory_record(const struct settings *settings);

#endif
