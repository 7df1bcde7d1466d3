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
void progress_bar_show(struct progress_bar *meter,
                       const char *step,
                       uint64_t done,
                       uint64_t total)
{
    if (meter == NULL || !meter->is_on ||
        (step == meter->step && clock_now_ms() < meter->next_ms)) {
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
    meter->has_line = true;
    meter->step = step;
    meter->next_ms = clock_now_ms() + INTERVAL_MS;
}

void progress_bar_clear(struct progress_bar *meter)
{
    if (meter->has_line) {
        (void)fprintf(stderr, "\r%*s\r", LINE_COLUMNS, "");
    }
    meter->has_line = false;
    meter->step = NULL;
}
