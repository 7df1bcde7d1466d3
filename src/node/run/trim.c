#include "node/run/trim.h"

#include "base/check.h"
#include "base/limits/memory.h"

#include <malloc.h>
#include <sys/resource.h>

enum { LASTING_PARTS = 32 }; // a large heap is trimmed in larger steps

static uint64_t ms_of(struct timeval time)
{
    return (uint64_t)time.tv_sec * 1000 + (uint64_t)time.tv_usec / 1000;
}

struct trim_usage trim_measure(void)
{
    struct rusage usage;
    CHECK(getrusage(RUSAGE_SELF, &usage) == 0);
    return (struct trim_usage){.lasting_bytes = memory_used(MEMORY_WATCHES) +
                                                memory_used(MEMORY_CONNECTIONS),
                               .fault_count = (uint64_t)usage.ru_minflt,
                               .cpu_ms = ms_of(usage.ru_utime) + ms_of(usage.ru_stime)};
}

/* Returns true if half of the strangers left TRIM_DELAY_MS ago. */
static bool follow_flood(struct trim *trim, uint32_t stranger_count, uint64_t now_ms)
{
    trim->peak = stranger_count > trim->peak ? stranger_count : trim->peak;
    if (trim->due_ms == 0 && trim->peak >= TRIM_STRANGERS_MIN &&
        stranger_count <= trim->peak / 2) {
        trim->due_ms = now_ms + TRIM_DELAY_MS;
    }
    return trim->due_ms != 0 && now_ms >= trim->due_ms;
}

/* Returns true if the process has grown and is idle now. */
static bool
follow_load(struct trim *trim, const struct trim_usage *usage, uint64_t now_ms)
{
    if (usage->cpu_ms > trim->busy_cpu_ms + TRIM_IDLE_CPU_MS) {
        trim->busy_ms = now_ms;
        trim->busy_cpu_ms = usage->cpu_ms;
    }
    return usage->fault_count >= trim->fault_count + TRIM_FAULTS_MIN &&
           now_ms >= trim->busy_ms + TRIM_IDLE_MS;
}

/* Returns true if watches and connections have freed memory, which the data may need. */
static bool follow_clients(struct trim *trim, uint64_t bytes)
{
    trim->lasting_peak_bytes =
        bytes > trim->lasting_peak_bytes ? bytes : trim->lasting_peak_bytes;
    return trim->lasting_peak_bytes - bytes >= TRIM_LASTING_BYTES + bytes / LASTING_PARTS;
}

bool trim_maybe(struct trim *trim, const struct trim_usage *usage, uint64_t now_ms)
{
    bool is_after_flood = follow_flood(trim, usage->stranger_count, now_ms);
    bool is_after_load =
        follow_load(trim, usage, now_ms) || follow_clients(trim, usage->lasting_bytes);
    trim->trimmed_ms = trim->trimmed_ms == 0 ? now_ms : trim->trimmed_ms;
    if (!is_after_flood && !is_after_load && now_ms < trim->trimmed_ms + TRIM_PERIOD_MS) {
        return false;
    }
    (void)malloc_trim(0);
    trim->lasting_peak_bytes = usage->lasting_bytes;
    trim->trimmed_ms = now_ms;
    trim->fault_count = usage->fault_count;
    if (is_after_flood) {
        trim->peak = usage->stranger_count;
        trim->due_ms = 0;
    }
    return true;
}
