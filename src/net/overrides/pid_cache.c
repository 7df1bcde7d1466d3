#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): syscall
#include "net/overrides/pid_cache.h"

#include "base/check.h"

#include <pthread.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <unistd.h>

static _Atomic pid_t cached; // 0: none

pid_t pid_cache_get(void)
{
    pid_t pid = atomic_load_explicit(&cached, memory_order_relaxed);
    return pid != 0 ? pid : (pid_t)syscall(SYS_getpid);
}

static void forget(void)
{
    atomic_store(&cached, 0);
}

void pid_cache_start(void)
{
    CHECK(pthread_atfork(nullptr, nullptr, forget) == 0);
    atomic_store(&cached, pid_cache_get());
}
