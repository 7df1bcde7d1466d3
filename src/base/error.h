/*
 * error.h - the message of an error or a warning: what happened, why, what to do.
 *
 * Thread: any. The caller owns the error.
 */
#ifndef CONSENS_BASE_ERROR_H
#define CONSENS_BASE_ERROR_H

enum { ERROR_BYTES = 2048 };

struct error {
    char text[ERROR_BYTES];
};

/* Always returns false, to allow `return error_set(...)`. Truncates long messages. */
bool error_set(struct error *error, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Appends to the message. */
void error_add(struct error *error, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
