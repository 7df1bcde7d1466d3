/*
 * task.h - runs a blocking function, such as a DNS lookup, on a background thread. The owner never
 * has to wait: a task may be destroyed while it runs.
 *
 * Thread: one owner.
 */
#ifndef CONSENS_BASE_TASK_H
#define CONSENS_BASE_TASK_H

#include <stddef.h>

struct task;

/* Called with the task's data on the task's thread. */
typedef void task_run(void *data);

/*
 * Creates a task with `data_bytes` of zeroed data. The function may run until the process exits, so
 * anything the data points to must stay valid that long.
 */
struct task *task_new(task_run *run, size_t data_bytes);
void task_destroy(struct task **task);
/*
 * The task writes to this eventfd whenever its result is available, but not after task_destroy().
 * Call it while the task is not running.
 */
void task_set_signal(struct task *task, int descriptor);
/* The owner may use the data, but not between task_start() and task_take(). */
void *task_data(struct task *task);

/* Does nothing while the task is running or its result has not been taken. */
void task_start(struct task *task);
/*
 * Returns true once per start. *out_error is 0 if the function has returned, or the error of
 * pthread_create().
 */
bool task_take(struct task *task, int *out_error);

#endif
