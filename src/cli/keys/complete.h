/*
 * complete.h - `consens completion SHELL keys`, which the completion scripts run.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_KEYS_COMPLETE_H
#define CONSENS_CLI_KEYS_COMPLETE_H

#include "cli/shell_line.h"

/*
 * Reads a command line from stdin, with a zero byte at the cursor. Prints a line for each key or
 * folder that completes the word there: for bash the quoted remainder, for zsh the word after its
 * last slash, and for fish the key. Returns CLI_NOT_FOUND if no key belongs at the cursor, and
 * otherwise CLI_OK, also after an error. It ends the process after a second.
 */
int complete_keys(enum shell shell);

#endif
