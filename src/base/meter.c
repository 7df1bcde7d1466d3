#include "base/meter.h"

#include "base/clock.h"

#include <stdio.h>
#include <unistd.h>

enum { INTERVAL_MS = 200, MEGABYTE = 1000 * 1000, LINE_COLUMNS = 56, LINE_BYTES = 128 };

struct meter meter_of_stderr(void)
{
    return (struct meter){.is_on = isatty(STDERR_FILENO) == 1};
}

/* Spaces erase the old line, because not every terminal knows escape sequences. */
void meter_show(struct meter *meter, const char *step, uint64_t done, uint64_t total)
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

void meter_clear(struct meter *meter)
{
    if (meter->has_line) {
        (void)fprintf(stderr, "\r%*s\r", LINE_COLUMNS, "");
    }
    meter->has_line = false;
    meter->step = NULL;
}
