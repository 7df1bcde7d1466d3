/*
 * program.h - helpers that the programs of this folder share: flags, fatal errors, and stopping
 * at SIGTERM, at SIGINT or after a time limit.
 *
 * Thread: the main thread; program_must_stop() from any.
 */
#ifndef CONSENS_LOADTEST_PROGRAM_H
#define CONSENS_LOADTEST_PROGRAM_H

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* `--NAME VALUE`; exactly one of number and text is set, and holds the default. */
struct program_flag {
    const char *name;
    const char *help;
    int *number; // 0 or more
    const char **text;
};

static volatile sig_atomic_t program_stop_requested;

static inline void program_request_stop(int signal_number)
{
    (void)signal_number;
    program_stop_requested = 1;
}

static inline bool program_must_stop(void)
{
    return program_stop_requested != 0;
}

/* Omits SA_RESTART, so that a blocking call returns and its loop checks program_must_stop(). */
static inline void program_stop_after(int seconds)
{
    struct sigaction action = {};
    action.sa_handler = program_request_stop;
    (void)sigaction(SIGTERM, &action, nullptr);
    (void)sigaction(SIGINT, &action, nullptr);
    (void)sigaction(SIGALRM, &action, nullptr);
    action.sa_handler = SIG_IGN;
    (void)sigaction(SIGPIPE, &action, nullptr);
    (void)alarm((unsigned)seconds);
}

/* Prints "message: reason" and exits with code 1. */
[[noreturn]] static inline void program_fail(const char *message, const char *reason)
{
    (void)fprintf(stderr, "%s: %s\n", message, reason);
    _exit(1);
}

/* Like program_fail(), with errno as the reason. */
[[noreturn]] static inline void program_fail_errno(const char *message)
{
    perror(message);
    _exit(1);
}

static inline void program_usage(const char *program, const struct program_flag *flags)
{
    (void)fprintf(stderr, "usage: %s [--FLAG VALUE]...\n", program);
    for (const struct program_flag *flag = flags; flag->name != nullptr; flag++) {
        if (flag->number != nullptr) {
            (void)fprintf(stderr, "  --%-12s %s [%d]\n", flag->name, flag->help,
                          *flag->number);
        } else {
            (void)fprintf(stderr, "  --%-12s %s [%s]\n", flag->name, flag->help,
                          *flag->text);
        }
    }
    _exit(2);
}

static inline bool program_set_flag(const struct program_flag *flag, const char *value)
{
    if (flag->text != nullptr) {
        *flag->text = value;
        return true;
    }
    char *end = nullptr;
    errno = 0;
    const long number = strtol(value, &end, 10);
    if (errno != 0 || end == value || *end != '\0' || number < 0 || number > INT_MAX) {
        return false;
    }
    *flag->number = (int)number;
    return true;
}

/* Reads the flags or ends the process with the usage. `flags` ends with a NULL name. */
static inline void
program_read_flags(int argc, char **argv, const struct program_flag *flags)
{
    for (int i = 1; i < argc; i += 2) {
        const struct program_flag *flag = flags;
        while (flag->name != nullptr &&
               (strncmp(argv[i], "--", 2) != 0 || strcmp(argv[i] + 2, flag->name) != 0)) {
            flag++;
        }
        if (flag->name == nullptr || i + 1 == argc ||
            !program_set_flag(flag, argv[i + 1])) {
            program_usage(argv[0], flags);
        }
    }
}

#endif
