#include "node/trim.h"

#include <malloc.h>
#include <sys/resource.h>

static bool is_process_small(void)
{
    struct rusage usage;
    return getrusage(RUSAGE_SELF, &usage) == 0 && usage.ru_maxrss <= TRIM_PROCESS_KIB_MAX;
}

bool trim_maybe(struct trim *trim, uint32_t stranger_count, uint64_t now_ms)
{
    trim->peak = stranger_count > trim->peak ? stranger_count : trim->peak;
    if (trim->due_ms == 0 && trim->peak >= TRIM_STRANGERS_MIN &&
        stranger_count <= trim->peak / 2) {
        trim->due_ms = now_ms + TRIM_DELAY_MS;
    }
    if (trim->due_ms == 0 || now_ms < trim->due_ms || !is_process_small()) {
        return false;
    }
    (void)malloc_trim(0);
    *trim = (struct trim){.peak = stranger_count};
    return true;
}
