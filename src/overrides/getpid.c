/*
 * getpid.c - only the program links this file. It is not in the archive, from which libconsens
 * takes whatever it calls.
 */
#include "overrides/pid_cache.h"

#include <unistd.h>

__attribute__((used, visibility("default"))) pid_t getpid(void)
{
    return pid_cache_get();
}
