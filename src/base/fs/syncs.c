#include "base/fs/syncs.h"

#include <stddef.h>

static thread_local void (*observer)(void *context);
static thread_local void *observer_context;

void syncs_observe(void (*begins)(void *context), void *context)
{
    observer = begins;
    observer_context = context;
}

void syncs_announce(void)
{
    if (observer != nullptr) {
        observer(observer_context);
    }
}
