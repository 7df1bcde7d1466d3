#include "engine/wal/small_files.h"

#include "base/check.h"
#include "base/digest.h"
#include "engine/wal/segment.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- any small file ---- */

static int write_pages(const struct files *files, int handle, struct cs_view content)
{
    size_t bytes =
        (content.bytes + FILES_ALIGN_BYTES - 1) / FILES_ALIGN_BYTES * FILES_ALIGN_BYTES;
    uint8_t *pages = segment_alloc(bytes);
    memcpy(pages, content.data, content.bytes);
    memset(pages + content.bytes, 0, bytes - content.bytes);
    int64_t written = files->write_at(files->context, handle, pages, bytes, 0);
    free(pages);
    return files_write_error(written, bytes);
}

/* A sync would delay a stop. After a crash the file may therefore be missing or torn. */
static int
overwrite_unsynced(const struct files *files, const char *name, struct cs_view content)
{
    (void)files->remove_file(files->context, name);
    int handle = files->open_file(files->context, name, true);
    if (handle < 0) {
        return -handle;
    }
    int error = write_pages(files, handle, content);
    (void)files->close_file(files->context, handle);
    return error;
}

int small_file_replace(const struct files *files,
                       const char *name,
                       struct cs_view content)
{
    CHECK(content.bytes > 0);
    char new_name[FILES_NAME_BYTES];
    (void)snprintf(new_name, sizeof new_name, "%s-new", name);
    // An earlier attempt may have left this file. Its removal must be durable first: otherwise,
    // after a crash, the rename could apply to that attempt.
    bool was_left = files->remove_file(files->context, new_name) == 0;
    int error = was_left ? -files->sync_directory(files->context) : 0;
    if (error != 0) {
        return error;
    }
    int handle = files->open_file(files->context, new_name, true);
    if (handle < 0) {
        return -handle;
    }
    error = write_pages(files, handle, content);
    error = error == 0 ? -files->sync_file(files->context, handle) : error;
    (void)files->close_file(files->context, handle);
    if (error == 0) {
        error = -files->rename_file(files->context, new_name, name);
    }
    return error == 0 ? -files->sync_directory(files->context) : error;
}

/* Direct I/O needs an aligned buffer, and `bytes_max` in whole pages. */
int small_file_read(const struct files *files,
                    const char *name,
                    size_t bytes_max,
                    struct cs_buffer *out)
{
    int handle = files->open_file(files->context, name, false);
    if (handle < 0) {
        return -handle;
    }
    uint8_t *pages = segment_alloc(bytes_max);
    int64_t got = files->read_at(files->context, handle, pages, bytes_max, 0);
    (void)files->close_file(files->context, handle);
    buffer_append(out, pages, got < 0 ? 0 : (size_t)got);
    free(pages);
    return got < 0 ? (int)-got : 0;
}

/* ---- halted ---- */

int halted_write(const struct files *files, const char *text)
{
    char line[HALTED_BYTES];
    (void)snprintf(line, sizeof line, "%.*s\n", HALTED_BYTES - 2, text);
    return small_file_replace(files, HALTED_NAME, view_of_text(line));
}

/*
 * Copies the text up to the padding. The file may have been edited, so control characters, which
 * must not reach a terminal, become spaces.
 */
static void take_text(const uint8_t *page, size_t bytes, char *out_text)
{
    size_t length = 0;
    while (length < bytes && length < HALTED_BYTES - 1 && page[length] != 0) {
        bool is_shown = page[length] >= ' ' && page[length] != 0x7f;
        out_text[length] = is_shown ? (char)page[length] : ' ';
        length++;
    }
    while (length > 0 && out_text[length - 1] == ' ') {
        length--;
    }
    out_text[length] = '\0';
}

bool halted_read(const struct files *files, char out_text[HALTED_BYTES])
{
    struct cs_buffer page = {};
    int error = small_file_read(files, HALTED_NAME, HALTED_BYTES, &page);
    if (error == 0) {
        take_text(page.data, page.bytes, out_text);
    } else if (error != ENOENT) {
        (void)snprintf(out_text, HALTED_BYTES,
                       "the file with the reason cannot be read: %s",
                       files_strerror(error).text);
    }
    buffer_fini(&page);
    return error != ENOENT;
}

bool halted_is_removal(const char *text)
{
    return view_begins_with(view_of_text(text), view_of_text(HALTED_REMOVED));
}

/* ---- shown ---- */

enum { SLOT_AT = 8, DIGEST_AT = 16, SHOWN_BYTES = 24 };

/* A lost or torn file is only invalid. */
void last_served_write(const struct files *files, uint64_t boot, cs_slot slot)
{
    uint8_t page[SHOWN_BYTES];
    store_u64(page, boot);
    store_u64(page + SLOT_AT, slot);
    store_u64(page + DIGEST_AT, digest_64(page, DIGEST_AT, 0));
    (void)overwrite_unsynced(files, LAST_SERVED_NAME, view_of(page, sizeof page));
}

cs_slot last_served_read(const struct files *files,
                         const struct paxos_recovered *recovered)
{
    struct cs_buffer content = {};
    int error = small_file_read(files, LAST_SERVED_NAME, FILES_ALIGN_BYTES, &content);
    const uint8_t *page = content.data;
    bool is_valid = error == 0 && content.bytes >= SHOWN_BYTES &&
                    load_u64(page + DIGEST_AT) == digest_64(page, DIGEST_AT, 0) &&
                    load_u64(page) == recovered->lives[PAXOS_LIVES_MAX - 1].boot;
    cs_slot slot = is_valid ? load_u64(page + SLOT_AT) : 0;
    buffer_fini(&content);
    return slot;
}

/* ---- members ---- */

int members_file_write(const struct files *files, struct cs_view content)
{
    CHECK(content.bytes <= MEMBERS_FILE_BYTES_MAX);
    return small_file_replace(files, MEMBERS_FILE_NAME, content);
}

bool members_file_read(const struct files *files, struct cs_buffer *out)
{
    out->bytes = 0;
    return small_file_read(files, MEMBERS_FILE_NAME, MEMBERS_FILE_BYTES_MAX, out) == 0 &&
           out->bytes > 0;
}
