/*
 * environment.h - reads an environment variable leniently. Docker's --env-file keeps the quotes
 * around a value, and a file edited on Windows leaves a trailing CR.
 *
 * Thread: any, provided that no other thread changes the environment.
 */
#ifndef CONSENS_CONFIG_ENVIRONMENT_H
#define CONSENS_CONFIG_ENVIRONMENT_H

#include "base/error.h"

extern char **environ; // NOLINT(readability-redundant-declaration): only with _GNU_SOURCE

enum { ENVIRONMENT_TEXT_BYTES = 4096 };

/*
 * Returns the value without surrounding white space and quotes, in out_text. A value too long for
 * that is returned unchanged from getenv(). Returns NULL if the variable is unset or empty.
 */
const char *environment_read(const char *name, char out_text[ENVIRONMENT_TEXT_BYTES]);

/* The same for a list like `environ`, which may be NULL. */
const char *environment_find(char *const *variables,
                             const char *name,
                             char out_text[ENVIRONMENT_TEXT_BYTES]);

/*
 * Refuses a variable that is set but empty, as after a mistake in a script. Call it wherever
 * "unset" would choose another cluster or drop a restriction. `otherwise` follows "unset it to".
 */
bool environment_check_filled(char *const *variables,
                              const char *name,
                              const char *otherwise,
                              struct error *out_error);

#endif
