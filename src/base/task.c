#include "base/task.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/spare.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>

enum task_state {
    IDLE,
    RUNNING,
    DONE,
    ABANDONED, // destroyed while running: the thread frees it
};

struct task {
    atomic_int state;
    task_run *run;
    int error;
    max_align_t data[];
};

struct task *task_new(task_run *run, size_t data_bytes)
{
    struct task *task = alloc_zeroed(1, sizeof *task + data_bytes);
    task->run = run;
    return task;
}

void task_destroy(struct task **task_slot)
{
    struct task *task = *task_slot;
    *task_slot = NULL;
    if (task != NULL && atomic_exchange(&task->state, ABANDONED) != RUNNING) {
        free(task);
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
    if (atomic_exchange(&task->state, DONE) == ABANDONED) {
        free(task);
    }
    return NULL;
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
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (error != 0) {
        atomic_store(&task->state, DONE);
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
