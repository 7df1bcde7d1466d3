#include "node/run/members_writer.h"

#include "base/log.h"
#include "engine/wal/small_files.h"

#include <poll.h>

enum { RETRY_MS = 5000 };

struct job {
    const struct files *files;
    struct cs_buffer content;
    int error;
};

static void run_job(void *data)
{
    struct job *job = data;
    job->error = members_file_write(job->files, view_of_buffer(&job->content));
}

void members_writer_load(struct members_writer *writer,
                         const struct files *files,
                         struct address_book *out_address_book)
{
    struct cs_buffer content = {0};
    writer->files = files;
    bool is_present = members_file_read(files, &content);
    if (is_present && address_book_unpack(view_of_buffer(&content), out_address_book)) {
        address_book_pack(&writer->newest, out_address_book);
    } else {
        memset(out_address_book, 0, sizeof *out_address_book);
    }
    if (is_present && writer->newest.bytes == 0) {
        log_line(
            LOG_LEVEL_WARN,
            "event=members_file_damaged meaning=\"this node takes the addresses from "
            "its settings, or learns them when another member calls it\"");
    }
    buffer_fini(&content);
}

/* Writes the file `members` at once and durably, for a directory on which no node runs yet. */
int members_writer_write(const struct files *files,
                         const struct address_book *address_book)
{
    struct cs_buffer packed = {0};
    address_book_pack(&packed, address_book);
    int error = members_file_write(files, view_of_buffer(&packed));
    buffer_fini(&packed);
    return error;
}

void members_writer_put(struct members_writer *writer,
                        const struct address_book *address_book)
{
    struct cs_buffer packed = {0};
    address_book_pack(&packed, address_book);
    writer->is_dirty |=
        view_compare(view_of_buffer(&packed), view_of_buffer(&writer->newest)) != 0;
    buffer_fini(&writer->newest);
    writer->newest = packed;
}

void members_writer_note_stop(struct members_writer *writer, uint64_t boot)
{
    struct address_book address_book;
    if (writer->newest.bytes > 0 &&
        address_book_unpack(view_of_buffer(&writer->newest), &address_book)) {
        address_book_note_stop(&address_book, boot);
        members_writer_put(writer, &address_book);
    }
}

static void start_write(struct members_writer *writer)
{
    if (writer->task == NULL) {
        writer->task = task_new(run_job, sizeof(struct job));
    }
    struct job *job = task_data(writer->task);
    *job = (struct job){.files = writer->files};
    buffer_append(&job->content, writer->newest.data, writer->newest.bytes);
    writer->is_dirty = false;
    writer->is_writing = true;
    task_start(writer->task);
}

static void maybe_finish_write(struct members_writer *writer, uint64_t now_ms)
{
    int error = 0;
    if (!writer->is_writing || !task_take(writer->task, &error)) {
        return;
    }
    struct job *job = task_data(writer->task);
    error = error != 0 ? error : job->error;
    buffer_fini(&job->content);
    if (error != 0 && writer->retry_ms == 0) {
        log_line(LOG_LEVEL_WARN, "event=members_file_not_stored error=\"%s\"",
                 files_strerror(error).text);
    }
    writer->is_writing = false;
    writer->is_dirty |= error != 0;
    writer->retry_ms = error != 0 ? now_ms + RETRY_MS : 0;
}

void members_writer_tick(struct members_writer *writer, uint64_t now_ms)
{
    maybe_finish_write(writer, now_ms);
    if (writer->is_dirty && !writer->is_writing && now_ms >= writer->retry_ms) {
        start_write(writer);
    }
}

static void wait_for_write(struct members_writer *writer)
{
    for (maybe_finish_write(writer, 0); writer->is_writing;
         maybe_finish_write(writer, 0)) {
        (void)poll(NULL, 0, 1);
    }
}

void members_writer_fini(struct members_writer *writer)
{
    wait_for_write(writer);
    if (writer->is_dirty) {
        start_write(writer);
        wait_for_write(writer);
    }
    if (writer->task != NULL) {
        task_destroy(&writer->task);
    }
    buffer_fini(&writer->newest);
}

/* Reads the file `members` for a caller that needs no background writer. */
void members_writer_read(const struct files *files, struct address_book *out_address_book)
{
    struct members_writer writer = {0};
    members_writer_load(&writer, files, out_address_book);
    members_writer_fini(&writer);
}
