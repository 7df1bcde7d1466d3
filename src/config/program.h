/*
 * program.h - writes commands for messages, so that they work when they are pasted into a shell.
 *
 * Thread: any.
 */
#ifndef CONSENS_CONFIG_PROGRAM_H
#define CONSENS_CONFIG_PROGRAM_H

#include "base/error.h"

/* True if the last part of the path is `etcd`. */
bool program_is_etcd(const char *path);

/* Appends the words that run our commands: `/usr/bin/consens` or `/usr/bin/etcd consens`. */
void program_add_command(struct error *out);

/* Appends the path as an absolute one, in quotes if a shell needs them. */
void program_add_path(struct error *out, const char *path);

/* Appends the word, in quotes if it has a character that is not in `plain`. */
void program_add_word(struct error *out, const char *word, const char *plain);

#endif
