#include "node/trim.h"

#include "base/check.h"
#include "base/memory.h"

#include <fcntl.h>
#include <malloc.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

enum { LASTING_PARTS = 32 }; // a large heap is trimmed in larger steps

static uint64_t ms_of(struct timeval time)
{
    return (uint64_t)time.tv_sec * 1000 + (uint64_t)time.tv_usec / 1000;
}

static uint64_t read_resident_bytes(void)
{
    char text[128] = ""; // pages: all, resident, resident of files
    int file = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    if (file < 0) {
        return 0;
    }
    bool is_read = read(file, text, sizeof text - 1) > 0;
    (void)close(file);
    char *next = text;
    (void)strtoull(next, &next, 10);
    uint64_t pages = strtoull(next, &next, 10);
    pages -= strtoull(next, NULL, 10);
    return is_read ? pages * (uint64_t)sysconf(_SC_PAGESIZE) : 0;
}

struct trim_usage trim_measure(void)
{
    struct rusage usage;
    CHECK(getrusage(RUSAGE_SELF, &usage) == 0);
    return (struct trim_usage){.lasting_bytes = memory_used(MEMORY_WATCHES) +
                                                memory_used(MEMORY_CONNECTIONS),
                               .resident_bytes = read_resident_bytes(),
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

/* The budget grants freed memory again, but other heaps and socket buffers cannot reuse it. */
static bool endangers_budget(uint64_t resident_bytes)
{
    uint64_t counted_bytes = 0;
    for (uint32_t part = 0; part < MEMORY_PARTS; part++) {
        counted_bytes += memory_used(part);
    }
    return memory_budget() != 0 &&
           resident_bytes + 2ULL * MEMORY_FIXED_BYTES > memory_budget() &&
           resident_bytes > counted_bytes + TRIM_UNCOUNTED_BYTES;
}

bool trim_maybe(struct trim *trim, const struct trim_usage *usage, uint64_t now_ms)
{
    bool is_after_flood = follow_flood(trim, usage->stranger_count, now_ms);
    bool is_after_load = follow_load(trim, usage, now_ms) ||
                         follow_clients(trim, usage->lasting_bytes) ||
                         endangers_budget(usage->resident_bytes);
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
