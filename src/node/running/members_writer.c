#include "node/running/members_writer.h"

#include "base/log.h"
#include "wal/members_file.h"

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

void members_writer_load(struct members_writer *store,
                         const struct files *files,
                         struct address_book *out_book)
{
    struct cs_buffer content = {0};
    store->files = files;
    bool is_present = members_file_read(files, &content);
    if (is_present && address_book_unpack(view_of_buffer(&content), out_book)) {
        address_book_pack(&store->newest, out_book);
    } else {
        memset(out_book, 0, sizeof *out_book);
    }
    if (is_present && store->newest.bytes == 0) {
        log_line(
            LOG_LEVEL_WARN,
            "event=members_file_damaged meaning=\"this node takes the addresses from "
            "its settings, or learns them when another member calls it\"");
    }
    buffer_fini(&content);
}

int members_writer_write(const struct files *files, const struct address_book *book)
{
    struct cs_buffer packed = {0};
    address_book_pack(&packed, book);
    int error = members_file_write(files, view_of_buffer(&packed));
    buffer_fini(&packed);
    return error;
}

void members_writer_put(struct members_writer *store, const struct address_book *book)
{
    struct cs_buffer packed = {0};
    address_book_pack(&packed, book);
    store->is_dirty |=
        view_compare(view_of_buffer(&packed), view_of_buffer(&store->newest)) != 0;
    buffer_fini(&store->newest);
    store->newest = packed;
}

void members_writer_note_stop(struct members_writer *store, uint64_t boot)
{
    struct address_book book;
    if (store->newest.bytes > 0 &&
        address_book_unpack(view_of_buffer(&store->newest), &book)) {
        address_book_note_stop(&book, boot);
        members_writer_put(store, &book);
    }
}

static void start_write(struct members_writer *store)
{
    if (store->task == NULL) {
        store->task = task_new(run_job, sizeof(struct job));
    }
    struct job *job = task_data(store->task);
    *job = (struct job){.files = store->files};
    buffer_append(&job->content, store->newest.data, store->newest.bytes);
    store->is_dirty = false;
    store->is_writing = true;
    task_start(store->task);
}

static void maybe_finish_write(struct members_writer *store, uint64_t now_ms)
{
    int error = 0;
    if (!store->is_writing || !task_take(store->task, &error)) {
        return;
    }
    struct job *job = task_data(store->task);
    error = error != 0 ? error : job->error;
    buffer_fini(&job->content);
    if (error != 0 && store->retry_ms == 0) {
        log_line(LOG_LEVEL_WARN, "event=members_file_not_stored error=\"%s\"",
                 files_strerror(error).text);
    }
    store->is_writing = false;
    store->is_dirty |= error != 0;
    store->retry_ms = error != 0 ? now_ms + RETRY_MS : 0;
}

void members_writer_tick(struct members_writer *store, uint64_t now_ms)
{
    maybe_finish_write(store, now_ms);
    if (store->is_dirty && !store->is_writing && now_ms >= store->retry_ms) {
        start_write(store);
    }
}

static void wait_for_write(struct members_writer *store)
{
    for (maybe_finish_write(store, 0); store->is_writing; maybe_finish_write(store, 0)) {
        (void)poll(NULL, 0, 1);
    }
}

void members_writer_fini(struct members_writer *store)
{
    wait_for_write(store);
    if (store->is_dirty) {
        start_write(store);
        wait_for_write(store);
    }
    if (store->task != NULL) {
        task_destroy(&store->task);
    }
    buffer_fini(&store->newest);
}

void members_writer_read(const struct files *files, struct address_book *out_book)
{
    struct members_writer store = {0};
    members_writer_load(&store, files, out_book);
    members_writer_fini(&store);
}
