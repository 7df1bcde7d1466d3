#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): sigaltstack, mmap's flags
#include "base/fatal_signals.h"

#include "base/check.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <sys/auxv.h>
#include <sys/mman.h>

enum {
    HANDLER_BYTES =
        64 * 1024, // also holds the signal frames of a kernel that reports no size
    SIGNAL_FRAMES =
        3, // the crash, a fault in the handler, and the loader's saved registers
};

const struct fatal_signal FATAL_SIGNALS[] = {
    {SIGSEGV, "SIGSEGV"}, {SIGBUS, "SIGBUS"},   {SIGFPE, "SIGFPE"}, {SIGILL, "SIGILL"},
    {SIGABRT, "SIGABRT"}, {SIGTRAP, "SIGTRAP"}, {SIGSYS, "SIGSYS"}, {0, nullptr}};

static size_t stack_bytes; // 0: not enabled
static pthread_key_t stack_key;

static void free_stack(void *stack)
{
    (void)sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, nullptr);
    (void)munmap(stack, stack_bytes);
}

void fatal_signals_enable(void)
{
    CHECK(pthread_key_create(&stack_key, free_stack) == 0);
    // A signal frame holds all registers, so its size depends on the processor (AMX, SVE).
    stack_bytes = HANDLER_BYTES + SIGNAL_FRAMES * getauxval(AT_MINSIGSTKSZ);
    fatal_signals_prepare_thread();
}

void fatal_signals_prepare_thread(void)
{
    static thread_local bool is_prepared;
    if (stack_bytes == 0 || is_prepared) {
        return;
    }
    is_prepared = true;
    int error = errno;
    // The pages take no memory until a crash touches them.
    const int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;
    // cppcheck-suppress invalidFunctionArg
    void *stack = mmap(nullptr, stack_bytes, PROT_READ | PROT_WRITE, flags, -1, 0);
    if (stack != MAP_FAILED) {
        (void)pthread_setspecific(stack_key, stack);
        (void)sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = stack_bytes}, nullptr);
    }
    fatal_signals_unblock();
    errno = error;
}

void fatal_signals_unblock(void)
{
    sigset_t signals;
    (void)sigemptyset(&signals);
    for (const struct fatal_signal *at = FATAL_SIGNALS; at->number != 0; at++) {
        (void)sigaddset(&signals, at->number);
    }
    (void)pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
}
