/*
 * shell_line.h - splits a command line that is being typed into words, for completion. It removes
 * quotes and redirections, and expands ~/ and $NAME. It never runs anything.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_SHELL_LINE_H
#define CONSENS_CLI_SHELL_LINE_H

#include "base/bytes.h"

enum shell { SHELL_BASH, SHELL_ZSH, SHELL_FISH };
enum { SHELL_LINE_BYTES = 16 * 1024, SHELL_WORDS_MAX = 128 };

struct shell_line {
    char *words[SHELL_WORDS_MAX + 1]; // in `text`; NULL follows the last
    int count;
    int current; // the index of the word at the cursor, which ends there
    // At the cursor:
    char quote;       // the open one, or 0
    bool is_at_quote; // the last character has opened it
    bool is_escaping; // the last character is a backslash that still lacks its character
    char text[SHELL_LINE_BYTES];
};

/* `typed` has a zero byte at the cursor, and another after its end. False: the line is too long, or
 * only the shell could tell its words, as with $(COMMAND) or a variable that is not set. */
bool shell_line_split(enum shell shell, struct cs_view typed, struct shell_line *out);

/* Appends what bash must insert at the cursor so that the word grows by exactly `rest`, which has
 * no control characters. False: there is no such text, and nothing was appended. */
bool shell_line_quote_for_bash(const struct shell_line *line,
                               struct cs_view rest,
                               struct cs_buffer *out);

#endif
