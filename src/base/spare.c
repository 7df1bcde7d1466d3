#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): gettid, tgkill
#include "base/spare.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/fatal_signals.h"

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>
#include <zmq.h>

enum { EXIT_POLLS_MAX = 1000, EXIT_POLL_US = 100 };

bool spare_files(uint32_t count)
{
    int descriptors[SPARE_FILES_MAX];
    uint32_t opened = 0;
    CHECK(count <= SPARE_FILES_MAX);
    while (opened < count && (descriptors[opened] = eventfd(0, EFD_CLOEXEC)) >= 0) {
        opened++;
    }
    for (uint32_t i = 0; i < opened; i++) {
        (void)close(descriptors[i]);
    }
    return opened == count;
}

/* ---- threads ----------------------------------------------------------------------- */

struct trial {
    pthread_mutex_t *gate; // keeps all threads alive until the last has started
    pthread_t thread;
    pid_t id; // the kernel's thread id
};

static void *pass(void *context)
{
    struct trial *trial = context;
    trial->id = gettid();
    CHECK(pthread_mutex_lock(trial->gate) == 0);
    CHECK(pthread_mutex_unlock(trial->gate) == 0);
    return nullptr;
}

/* The kernel still counts a thread briefly after pthread_join() returns. */
static void wait_for_exit(pid_t id)
{
    const struct timespec interval = {.tv_nsec = EXIT_POLL_US * 1000L};
    for (int i = 0; i < EXIT_POLLS_MAX && tgkill(getpid(), id, 0) == 0; i++) {
        (void)nanosleep(&interval, nullptr);
    }
}

int spare_threads(uint32_t count, size_t stack_bytes, uint32_t *out_count)
{
    pthread_mutex_t gate = PTHREAD_MUTEX_INITIALIZER;
    pthread_attr_t attributes;
    struct trial *trials = alloc_zeroed(count, sizeof *trials);
    uint32_t started = 0;
    int error = 0;
    CHECK(pthread_attr_init(&attributes) == 0);
    if (stack_bytes != 0) {
        // If the system's minimum is higher, the default size is used.
        (void)pthread_attr_setstacksize(&attributes, stack_bytes);
    }
    CHECK(pthread_mutex_lock(&gate) == 0);
    while (started < count && error == 0) {
        struct trial *trial = &trials[started];
        trial->gate = &gate;
        error = pthread_create(&trial->thread, &attributes, pass, trial);
        started += error == 0 ? 1 : 0;
    }
    CHECK(pthread_mutex_unlock(&gate) == 0);
    for (uint32_t i = 0; i < started; i++) {
        CHECK(pthread_join(trials[i].thread, nullptr) == 0);
    }
    for (uint32_t i = 0; i < started; i++) {
        wait_for_exit(trials[i].id);
    }
    CHECK(pthread_mutex_destroy(&gate) == 0);
    (void)pthread_attr_destroy(&attributes);
    free(trials);
    *out_count = started;
    return error;
}

static bool is_memory_limited(void)
{
    struct rlimit limit;
    return (getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY) ||
           (getrlimit(RLIMIT_DATA, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY);
}

/* A stack that cannot be mapped gives the same error as too many threads. */
void thread_error_format(const char *what, int error, char *out_text, size_t text_bytes)
{
    (void)snprintf(
        out_text, text_bytes,
        "this node cannot start %s (%s): raise the limit of processes and threads "
        "(ulimit -u, TasksMax= of systemd, pids.max of the control group)%s",
        what, zmq_strerror(error),
        is_memory_limited()
            ? ". It may also be out of memory: raise ulimit -v or ulimit -d"
            : "");
}

/* The name tells the threads apart in top, perf and debuggers. */
void thread_set_name(const char *name)
{
    (void)prctl(PR_SET_NAME, name);
    fatal_signals_prepare_thread();
}
