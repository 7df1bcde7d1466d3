#include "base/check.h"

#include <stdio.h>
#include <stdlib.h>

enum { LINE_BYTES = 512 };

static void print_to_stderr(const char *line)
{
    (void)fprintf(stderr, "%s\n", line);
}

static void (*print)(const char *line) = print_to_stderr;

void check_set_output(void (*print_line)(const char *line))
{
    print = print_line;
}

void check_print(const char *line)
{
    print(line);
}

void base_check_failed(const char *condition, const char *file, int line)
{
    char text[LINE_BYTES];
    (void)snprintf(text, sizeof text, "event=check_failed condition=\"%s\" at=%s:%d",
                   condition, file, line);
    print(text);
    abort();
}
