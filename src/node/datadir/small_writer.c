#include "node/datadir/small_writer.h"

#include "base/check.h"
#include "base/log.h"
#include "base/task.h"
#include "engine/wal/small_files.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

struct job {
    struct small_write write;
    struct cs_buffer content;
    int stderr_error;
    int error;
};

static int write_file(struct job *job)
{
    const struct small_write *write = &job->write;
    // EINVAL: it is a pipe, a socket or a terminal.
    if (write->follows_stderr && fdatasync(STDERR_FILENO) != 0 && errno != EINVAL) {
        job->stderr_error = errno;
    }
    if (job->stderr_error != 0) {
        return job->stderr_error;
    }
    if (write->reserve_bytes > 0 && write->files->free_bytes(write->files->context) <
                                        job->content.bytes + write->reserve_bytes) {
        return ENOSPC;
    }
    return small_file_replace(write->files, write->name, view_of_buffer(&job->content));
}

static void run_job(void *data)
{
    struct job *job = data;
    job->error = write_file(job);
}

void small_writer_start(struct small_writer *writer,
                        struct small_write write,
                        struct cs_view content)
{
    CHECK(writer->task == nullptr);
    writer->task = task_new(run_job, sizeof(struct job));
    struct job *job = task_data(writer->task);
    *job = (struct job){.write = write, .stderr_error = writer->stderr_error};
    buffer_append(&job->content, content.data, content.bytes);
    task_start(writer->task);
}

bool small_writer_is_idle(struct small_writer *writer)
{
    int error = 0;
    if (writer->task != nullptr && task_take(writer->task, &error)) {
        struct job *job = task_data(writer->task);
        error = error != 0 ? error : job->error;
        if (error != 0 && !writer->has_failed) {
            log_line(LOG_LEVEL_WARN, "event=%s error=\"%s\" meaning=\"%s\"",
                     job->write.event, files_strerror(error).text, job->write.meaning);
        }
        writer->has_failed = error != 0;
        writer->stderr_error = job->stderr_error;
        buffer_fini(&job->content);
        task_destroy(&writer->task);
    }
    return writer->task == nullptr;
}

void small_writer_wait(struct small_writer *writer)
{
    while (!small_writer_is_idle(writer)) {
        (void)poll(nullptr, 0, 1);
    }
}
