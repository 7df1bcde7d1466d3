/*
 * getpid.c - only the program links this file. It is not in the archive, from which libconsens
 * takes whatever it calls.
 */
#include "base/fatal_signals.h"
#include "net/overrides/pid_cache.h"

#include <unistd.h>

__attribute__((used, visibility("default"))) pid_t getpid(void)
{
    fatal_signals_prepare_thread(); // libzmq has no hook for the start of its threads
    return pid_cache_get();
}
