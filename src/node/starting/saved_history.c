#include "node/starting/saved_history.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/task.h"

#include <poll.h>

enum {
    // From the signal on. systemd and Kubernetes usually kill a process after 30 s or more.
    WRITE_MS = 10 * 1000,
    LAST_WRITE_MS = 2000, // for the write that is in flight then
};

struct job {
    const struct files *files;
    const struct history *history;
    struct history_saving saving;
    struct history_file result;
};

struct history_anchor saved_history_anchor(const struct replica *replica)
{
    struct history_anchor anchor = {
        .cluster_id = paxos_config_of(replica_core(replica))->cluster_id};
    const struct wal_base base = replica_next_base(replica, &anchor.revision);
    anchor.slot = base.slot;
    anchor.chain = base.chain;
    return anchor;
}

static void log_result(const char *done,
                       const char *failed,
                       const struct history_file *file,
                       uint64_t began_ms)
{
    const char *problem = file->problem.text;
    unsigned long long bytes = file->bytes;
    unsigned long long floor = file->floor;
    unsigned long long ms = clock_now_ms() - began_ms;
    if (bytes > 0 && problem[0] == '\0') {
        log_line(LOG_LEVEL_INFO, "event=%s oldest_revision=%llu bytes=%llu ms=%llu", done,
                 floor, bytes, ms);
    } else if (bytes > 0) {
        log_line(LOG_LEVEL_WARN,
                 "event=%s oldest_revision=%llu bytes=%llu ms=%llu text=\"%s\"", done,
                 floor, bytes, ms, problem);
    } else if (problem[0] != '\0') {
        log_line(
            LOG_LEVEL_WARN,
            "event=%s text=\"%s\" meaning=\"no data is lost, but clients that resume "
            "from before the last snapshot must list again\"",
            failed, problem);
    }
}

void saved_history_load(const struct files *files, struct replica *replica)
{
    uint64_t began_ms = clock_now_ms();
    const struct history_anchor anchor = saved_history_anchor(replica);
    const struct history_file file =
        history_file_load(files, replica_loaded_state(replica), &anchor,
                          replica_settings_of(replica)->history_bytes);
    log_result("history_loaded", "history_ignored", &file, began_ms);
}

static void run_job(void *data)
{
    struct job *job = data;
    job->result = history_file_save(job->files, job->history, &job->saving);
}

bool saved_history_write(const struct files *files,
                         const struct replica *replica,
                         uint64_t stop_began_ms)
{
    uint64_t began_ms = clock_now_ms();
    uint64_t until_ms = stop_began_ms + WRITE_MS;
    uint64_t give_up_ms = (began_ms > until_ms ? began_ms : until_ms) + LAST_WRITE_MS;
    struct task *task = task_new(run_job, sizeof(struct job));
    struct job *job = task_data(task);
    *job = (struct job){.files = files,
                        .history = kv_history(replica_state(replica)),
                        .saving = {.anchor = saved_history_anchor(replica),
                                   .reserve_bytes = replica_reserve_bytes(replica),
                                   .until_ms = until_ms}};
    task_start(task);
    int error = 0;
    bool is_done = false;
    while (!is_done && clock_now_ms() < give_up_ms) {
        (void)poll(NULL, 0, 1);
        is_done = task_take(task, &error);
    }
    struct history_file file = {.problem = {"the disk does not respond"}};
    if (is_done) {
        file = error == 0 ? job->result
                          : (struct history_file){.problem = files_strerror(error)};
    }
    log_result("history_saved", "history_not_saved", &file, began_ms);
    task_destroy(&task);
    return is_done;
}
