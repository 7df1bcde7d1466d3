/*
 * level.c - the first release of each cluster level.
 */
#include "base/level.h"

#include <stddef.h>

static const char *const FIRST_RELEASES[] = {
    [2] = "0.2.0", [3] = "0.3.0", [4] = "0.4.0",
    [5] = "0.5.0", [6] = "0.6.0", [7] = "0.11.0",
};

static_assert(sizeof FIRST_RELEASES / sizeof FIRST_RELEASES[0] == LEVEL_OWN + 1,
              "every level has a release");

const char *level_first_release(uint32_t level)
{
    return level <= LEVEL_OWN ? FIRST_RELEASES[level] : NULL;
}
