/*
 * Saves the table from wall-clock times to revisions, so that reads at an earlier time still work
 * after a restart or a crash (H7). It holds no user data, so a failure is only a warning.
 */
#include "node/start/times_file.h"

#include "base/task.h"
#include "engine/service/times/timeline.h"
#include "engine/wal/small_files.h"
#include "node/datadir/inspect.h"
#include "node/start/boot.h"

#include <errno.h>
#include <poll.h>

enum { SAVE_INTERVAL_MS = 50 * 1000 }; // the disk gets the rest of the promised minute

struct job {
    const struct files *files;
    struct cs_buffer content;
    uint64_t reserve_bytes;
    int error;
};

static_assert(TIMELINE_PACKED_BYTES_MAX % FILES_ALIGN_BYTES == 0, "whole pages");

/* Seeds the file's digest, so that the revisions of another cluster are never loaded. */
static uint64_t cluster_of(const struct engine *engine)
{
    const struct paxos_config *config = paxos_config_of(replica_core(engine->replica));
    return config->cluster_id.high ^ config->cluster_id.low;
}

static void warn(const char *event, const char *text)
{
    log_line(LOG_LEVEL_WARN,
             "event=%s text=\"%s\" meaning=\"no data is lost, but reads at "
             "earlier times need another node\"",
             event, text);
}

void times_file_load(struct engine *engine)
{
    struct cs_buffer content = {0};
    int error =
        small_file_read(&engine->files, TIMES_NAME, TIMELINE_PACKED_BYTES_MAX, &content);
    if (error != 0 && error != ENOENT) {
        warn("times_ignored", files_strerror(error).text);
    } else if (error == 0 &&
               !timeline_unpack(service_timeline(engine->service), cluster_of(engine),
                                view_of_buffer(&content))) {
        warn("times_ignored", "the file is damaged, or of another cluster");
    }
    buffer_fini(&content);
}

/* Never writes into the disk space that the node holds in reserve. */
static void run_job(void *data)
{
    struct job *job = data;
    job->error =
        job->files->free_bytes(job->files->context) >=
                job->content.bytes + job->reserve_bytes
            ? small_file_replace(job->files, TIMES_NAME, view_of_buffer(&job->content))
            : ENOSPC;
}

static void start_write(struct engine *engine)
{
    engine->times_file.task = task_new(run_job, sizeof(struct job));
    struct job *job = task_data(engine->times_file.task);
    *job = (struct job){&engine->files,
                        .reserve_bytes = replica_reserve_bytes(engine->replica)};
    timeline_pack(service_timeline(engine->service), cluster_of(engine), &job->content);
    task_start(engine->times_file.task);
}

/* False: a write is still running. Only the first of a series of failures is logged. */
static bool maybe_finish_write(struct times_file *file)
{
    int error = 0;
    if (file->task != NULL && task_take(file->task, &error)) {
        struct job *job = task_data(file->task);
        error = error != 0 ? error : job->error;
        if (error != 0 && !file->has_failed) {
            warn("times_not_saved", files_strerror(error).text);
        }
        file->has_failed = error != 0;
        buffer_fini(&job->content);
        task_destroy(&file->task);
    }
    return file->task == NULL;
}

/* The first write waits too, because a wrong clock can still void the run's first seconds. */
void times_file_tick(struct engine *engine, uint64_t now_ms)
{
    struct times_file *file = &engine->times_file;
    if (file->due_ms == 0) {
        file->due_ms = now_ms + SAVE_INTERVAL_MS;
    } else if (maybe_finish_write(file) && now_ms >= file->due_ms &&
               service_timeline(engine->service)->spans.bytes > 0) {
        file->due_ms = now_ms + SAVE_INTERVAL_MS;
        start_write(engine);
    }
}

static void wait_for_write(struct times_file *file)
{
    while (!maybe_finish_write(file)) {
        (void)poll(NULL, 0, 1);
    }
}

void times_file_save(struct engine *engine)
{
    wait_for_write(&engine->times_file);
    if (engine->service == NULL || engine->exit_code != ENGINE_EXIT_OK ||
        service_timeline(engine->service)->last.wall_ms == 0 ||
        service_timeline(engine->service)->spans.bytes == 0) {
        return;
    }
    timeline_seal(service_timeline(engine->service));
    start_write(engine);
    wait_for_write(&engine->times_file);
}
