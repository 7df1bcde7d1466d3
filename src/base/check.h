/*
 * check.h - assertions that stay on in release builds.
 *
 * CHECK is for bugs in this program. Input from peers, clients or the disk must be rejected with a
 * status before it reaches a CHECK.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_CHECK_H
#define CONSENS_BASE_CHECK_H

#define CHECK(condition)                                                                 \
    do {                                                                                 \
        if (!(condition)) {                                                              \
            base_check_failed(#condition, __FILE__, __LINE__);                           \
        }                                                                                \
    } while (0)

/* Prints the condition and its source location, then aborts. */
[[noreturn]] void base_check_failed(const char *condition, const char *file, int line);

/*
 * Sets the function that prints a failed check. It must return even if stderr is blocked, or the
 * process would never exit. Call this before starting other threads.
 */
void check_set_output(void (*print_line)(const char *line));
/* Prints the last line of the process in that way. */
void check_print(const char *line);

#endif
