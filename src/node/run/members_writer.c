#include "node/run/members_writer.h"

#include "base/log.h"
#include "engine/wal/small_files.h"

enum { RETRY_MS = 5000 };

void members_writer_load(struct members_writer *writer,
                         const struct files *files,
                         struct address_book *out_address_book)
{
    struct cs_buffer content = {};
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
    struct cs_buffer packed = {};
    address_book_pack(&packed, address_book);
    int error = members_file_write(files, view_of_buffer(&packed));
    buffer_fini(&packed);
    return error;
}

void members_writer_put(struct members_writer *writer,
                        const struct address_book *address_book)
{
    struct cs_buffer packed = {};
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
    writer->is_dirty = false;
    small_writer_start(
        &writer->file,
        (struct small_write){writer->files, MEMBERS_FILE_NAME,
                             .event = "members_file_not_stored",
                             .meaning = "this node goes on, and tries again"},
        view_of_buffer(&writer->newest));
}

void members_writer_tick(struct members_writer *writer, uint64_t now_ms)
{
    if (small_writer_is_idle(&writer->file) &&
        (writer->file.has_failed ? now_ms >= writer->retry_ms : writer->is_dirty)) {
        writer->retry_ms = now_ms + RETRY_MS;
        start_write(writer);
    }
}

void members_writer_fini(struct members_writer *writer)
{
    small_writer_wait(&writer->file);
    if (writer->is_dirty || writer->file.has_failed) {
        start_write(writer);
        small_writer_wait(&writer->file);
    }
    buffer_fini(&writer->newest);
}

/* Reads the file `members` for a caller that needs no background writer. */
void members_writer_read(const struct files *files, struct address_book *out_address_book)
{
    struct members_writer writer = {};
    members_writer_load(&writer, files, out_address_book);
    members_writer_fini(&writer);
}
