/*
 * input.h - buffered input from a file or from stdin.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_REMOTE_INPUT_H
#define CONSENS_CLI_REMOTE_INPUT_H

#include "cli/remote/remote.h"

#include <stdio.h>

struct input {
    const char *name; // for errors
    FILE *file;
    struct cs_buffer bytes; // the unconsumed bytes begin at `at`
    size_t at;
    uint64_t line_ends; // newlines consumed
    uint64_t taken_bytes;
    uint64_t file_bytes; // 0: unknown
    int error;           // errno of a failed read; 0: none
};

/* Opens the file named by the first argument, or stdin for "-". Without an argument it uses stdin,
 * unless that is a terminal. False: an error was printed. */
bool input_open(struct input *input, const struct remote *remote);
void input_close(struct input *input);

/* Appends the whole input. False: it is unreadable or exceeds `max`, and an error was printed. */
bool input_read_all(struct input *input,
                    const struct remote *remote,
                    size_t max,
                    struct cs_buffer *out);
/* Returns the unconsumed bytes: at least `bytes`, unless the file ends or input->error is set. The
 * view is valid until a call has to read more. */
struct cs_view input_peek(struct input *input, size_t bytes);
/* Consumes bytes that input_peek() has returned. */
void input_take(struct input *input, size_t bytes);

/* Reads a file (NULL: stdin) into an empty buffer, and stops after `max` bytes. 0 or an errno. */
int input_read_file(const char *path, size_t max, struct cs_buffer *out);

#endif
