/*
 * terminal.h - color, wrapped lines and units for a terminal. table.h adds tables.
 *
 * Text from users and nodes must be escaped or masked (base/escape.h) before it comes here. The
 * only control sequences in a text are then those of terminal_paint().
 *
 * Thread: any.
 */
#ifndef CONSENS_CLI_TERMINAL_TERMINAL_H
#define CONSENS_CLI_TERMINAL_TERMINAL_H

#include "base/bytes.h"
#include "base/log.h"
#include "base/plural.h"

#include <stdio.h>
#include <sys/ioctl.h>

// The values are SGR codes. Themes keep the basic colors legible on their background.
enum tone { TONE_PLAIN, TONE_BOLD, TONE_BAD = 31, TONE_GOOD, TONE_WARNING };

bool terminal_is(FILE *stream);
/* True for a terminal that takes control sequences, which one with TERM=dumb does not. */
bool terminal_has_controls(FILE *stream);
/* The same, unless NO_COLOR is set and not empty. */
bool terminal_has_color(FILE *stream);
/* 80 by 24 if the terminal reports no size. */
struct winsize terminal_size(FILE *stream);

/* Appends text for stdout, in the tone if that has color. The text alone must carry the meaning. */
void terminal_paint(struct cs_buffer *out, enum tone tone, struct cs_view text);

/* The columns that UTF-8 text takes. */
size_t terminal_width(struct cs_view text);
/* The longest start of the text that fits into these columns. */
struct cs_view terminal_fit(struct cs_view text, size_t columns);

/*
 * Turns spaces into newlines, so that lines fit. It splits no word, no command, no quoted text,
 * and no indented line, so that they survive a paste. Such a part may exceed `columns`.
 */
void terminal_wrap(char *text, size_t columns);
/* Like fprintf(), for prose, which a terminal gets wrapped. */
void terminal_say(FILE *stream, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Wraps log_message() from now on if stderr is a terminal. `edit` runs before that, unless NULL. */
void terminal_wrap_messages(size_t (*edit)(char text[LOG_LINE_BYTES]));

/* "512 B", "1.2 MiB" or "40 GiB". */
struct plural terminal_bytes(uint64_t bytes);
/* "90 s", "3 min", "5 h" or "12 d", rounded down. */
struct plural terminal_duration(uint64_t duration_ms);

#endif
