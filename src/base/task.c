#include "base/task.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/spare.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/eventfd.h>

enum task_state {
    IDLE,
    RUNNING,
    DONE,
    ABANDONED, // destroyed while running: the thread frees it
};

struct task {
    atomic_int state;
    pthread_mutex_t lock; // so that no thread signals after task_destroy()
    int signal;           // an eventfd, or -1
    task_run *run;
    int error;
    max_align_t data[];
};

struct task *task_new(task_run *run, size_t data_bytes)
{
    struct task *task = alloc_zeroed(1, sizeof *task + data_bytes);
    task->run = run;
    task->signal = -1;
    CHECK(pthread_mutex_init(&task->lock, nullptr) == 0);
    return task;
}

void task_set_signal(struct task *task, int descriptor)
{
    task->signal = descriptor;
}

static void release(struct task *task)
{
    CHECK(pthread_mutex_destroy(&task->lock) == 0);
    free(task);
}

/* Sets the state DONE or ABANDONED, and returns the previous one. */
static int end(struct task *task, enum task_state state)
{
    CHECK(pthread_mutex_lock(&task->lock) == 0);
    const int before = atomic_exchange(&task->state, (int)state);
    if (state == DONE && before == RUNNING && task->signal >= 0) {
        CHECK(eventfd_write(task->signal, 1) == 0);
    }
    CHECK(pthread_mutex_unlock(&task->lock) == 0);
    return before;
}

void task_destroy(struct task **task_slot)
{
    struct task *task = *task_slot;
    *task_slot = nullptr;
    if (task != nullptr && end(task, ABANDONED) != RUNNING) {
        release(task);
    }
}

void *task_data(struct task *task)
{
    return task->data;
}

static void *run(void *context)
{
    struct task *task = context;
    thread_set_name("task");
    task->run(task->data);
    if (end(task, DONE) == ABANDONED) {
        release(task);
    }
    return nullptr;
}

void task_start(struct task *task)
{
    if (atomic_load(&task->state) != IDLE) {
        return;
    }
    pthread_t thread;
    pthread_attr_t attributes;
    CHECK(pthread_attr_init(&attributes) == 0);
    CHECK(pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED) == 0);
    atomic_store(&task->state, RUNNING);
    sigset_t all; // the thread inherits the mask, and so leaves signals to its owner
    sigset_t before;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    int error = pthread_create(&thread, &attributes, run, task);
    (void)pthread_sigmask(SIG_SETMASK, &before, nullptr);
    if (error != 0) {
        (void)end(task, DONE);
    }
    task->error = error;
    (void)pthread_attr_destroy(&attributes);
}

bool task_take(struct task *task, int *out_error)
{
    if (atomic_load(&task->state) != DONE) {
        return false;
    }
    *out_error = task->error;
    atomic_store(&task->state, IDLE);
    return true;
}
