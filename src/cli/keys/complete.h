/*
 * complete.h - `consens completion SHELL keys`, which the completion scripts run.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_KEYS_COMPLETE_H
#define CONSENS_CLI_KEYS_COMPLETE_H

#include "cli/shell_line.h"

struct cli_command;
/* The table of commands, which itself refers to this module. NULL: there is no such command. */
typedef const struct cli_command *complete_find_command(const char *name);

/*
 * Reads a command line from stdin, with a zero byte at the cursor. Prints a line for each key or
 * folder that completes the word there: for bash the quoted remainder, for zsh the word after its
 * last slash, and for fish the key. Returns CLI_NOT_FOUND if no key belongs at the cursor, and
 * otherwise CLI_OK, also after an error. It ends the process after a second.
 */
int complete_keys(enum shell shell, complete_find_command *find_command);

#endif
