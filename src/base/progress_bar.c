#include "base/progress_bar.h"

#include "base/clock.h"

#include <stdio.h>
#include <unistd.h>

enum { INTERVAL_MS = 200, MEGABYTE = 1000 * 1000, LINE_COLUMNS = 56, LINE_BYTES = 128 };

struct progress_bar progress_bar_of_stderr(void)
{
    return (struct progress_bar){.is_on = isatty(STDERR_FILENO) == 1};
}

/* Spaces erase the old line, because not every terminal knows escape sequences. */
void progress_bar_show(struct progress_bar *bar,
                       const char *step,
                       uint64_t done,
                       uint64_t total)
{
    if (bar == nullptr || !bar->is_on ||
        (step == bar->step && clock_now_ms() < bar->next_ms)) {
        return;
    }
    char line[LINE_BYTES];
    if (total == 0) {
        (void)snprintf(line, sizeof line, "%s: %llu MB", step,
                       (unsigned long long)(done / MEGABYTE));
    } else {
        (void)snprintf(line, sizeof line, "%s: %llu%% of %llu MB", step,
                       (unsigned long long)(done < total ? done * 100 / total : 100),
                       (unsigned long long)((total + MEGABYTE - 1) / MEGABYTE));
    }
    (void)fprintf(stderr, "\r%-*s", LINE_COLUMNS, line);
    bar->has_line = true;
    bar->step = step;
    bar->next_ms = clock_now_ms() + INTERVAL_MS;
}

void progress_bar_clear(struct progress_bar *bar)
{
    if (bar->has_line) {
        (void)fprintf(stderr, "\r%*s\r", LINE_COLUMNS, "");
    }
    bar->has_line = false;
    bar->step = nullptr;
}
