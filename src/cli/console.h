/*
 * console.h - output for the user: results on stdout, and a progress line on stderr.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_CONSOLE_H
#define CONSENS_CLI_CONSOLE_H

#include "base/bytes.h"
#include "base/error.h"

enum { CONSOLE_SILENT_WAIT_MS = 500 }; // a shorter wait needs no message

/* Writes to stdout. The next console_flush() reports errors. */
void console_write(const void *data, size_t bytes);
/* The same, and then frees the buffer. */
void console_print(struct cs_buffer *text);
/* Returns `code`, or reports that a write to stdout has failed and returns CLI_IO_ERROR. */
int console_flush(int code);

/* Prints "consens COMMAND: ERROR" to stderr, and returns `code`. */
int console_fail(const char *command, int code, const struct error *error);

/* Masks control characters, so that text from a node cannot send commands to the terminal. */
void console_sanitize(char *text);

struct shown_key {
    char text[256];
};

/* The key for a message: with the escapes of printf %b, and cut if it is long. */
struct shown_key console_show_key(struct cs_view key);
/*
 * Call it before printing a key unescaped, followed by `end`: a newline or a zero byte. False: a
 * program would read the key as two, and an error was printed, which ends with `advice`.
 */
bool console_check_name(const char *command,
                        struct cs_view name,
                        char end,
                        const char *advice);

/* Prints "consens COMMAND: waiting TEXT" if stderr is a terminal, and only once in a process. */
void console_say_waiting(const char *command, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Redraws the line a few times a second, if stderr is a terminal. `percent` above 100: unknown. */
void console_show_progress(uint64_t keys, uint64_t percent);
/* Erases the line. Call it before printing anything else. */
void console_clear_progress(void);

#endif
