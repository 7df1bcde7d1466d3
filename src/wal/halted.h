/*
 * halted.h - the file `halted`, which records why this node halted. While it exists, the node
 * refuses to start and prints the reason again.
 *
 * The file has HALTED_BYTES: the text, a newline, and zeros.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_WAL_HALTED_H
#define CONSENS_WAL_HALTED_H

#include "fs/files.h"

#define HALTED_NAME    "halted"
#define HALTED_REMOVED "removed: " // begins the text of a former member

enum { HALTED_BYTES = FILES_ALIGN_BYTES };

/* The file is durable on return; a long text is truncated. Returns 0 or an errno. */
int halted_write(const struct files *files, const char *text);

/* Returns false if the file does not exist. If it cannot be read, `out_text` reports that. */
bool halted_read(const struct files *files, char out_text[HALTED_BYTES]);

bool halted_is_removal(const char *text);

#endif
