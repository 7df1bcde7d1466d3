/*
 * shell_command.h - writes commands for messages, so that they work when they are pasted into a
 * shell.
 *
 * Thread: any.
 */
#ifndef CONSENS_CONFIG_SHELL_COMMAND_H
#define CONSENS_CONFIG_SHELL_COMMAND_H

#include "base/error.h"

/* True if the last part of the path is `etcd`. */
bool shell_command_is_etcd(const char *path);

/* Appends the words that run our commands: `/usr/bin/consens` or `/usr/bin/etcd consens`. */
void shell_command_add_command(struct error *out);

/* Appends the path as an absolute one, in quotes if a shell needs them. */
void shell_command_add_path(struct error *out, const char *path);

/* Appends the word, in quotes if it has a character that is not in `plain`. */
void shell_command_add_word(struct error *out, const char *word, const char *plain);

#endif
