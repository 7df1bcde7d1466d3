#include "cli/spool.h"

#include "cli/output.h"

#include <errno.h>
#include <unistd.h>

enum { CHUNK_BYTES = 2 * 1024 * 1024 };

/* 0 or an errno. */
static int write_tail(struct spool *spool)
{
    const uint64_t bytes = spool->tail.bytes;
    spool->file = spool->file != nullptr ? spool->file : output_open_temporary();
    if (spool->file == nullptr) {
        return errno;
    }
    int error = output_write_all(fileno(spool->file), &bytes, sizeof bytes);
    if (error == 0) {
        error = output_write_all(fileno(spool->file), spool->tail.data, bytes);
    }
    if (error == 0) {
        spool->file_bytes += sizeof bytes + bytes;
        spool->tail.bytes = 0;
    }
    return error;
}

bool spool_settle(struct spool *spool)
{
    if (spool->tail.bytes >= CHUNK_BYTES && spool->error == 0) {
        spool->error = write_tail(spool);
    }
    return spool->tail.bytes < SPOOL_MEMORY_BYTES_MAX;
}

static bool read_file(struct spool *spool, uint64_t *at, void *out, size_t bytes)
{
    const ssize_t got = pread(fileno(spool->file), out, bytes, (off_t)*at);
    if (got != (ssize_t)bytes) {
        spool->error = got < 0 ? errno : EIO;
    }
    *at += bytes;
    return got == (ssize_t)bytes;
}

bool spool_read(struct spool *spool, uint64_t *at, struct cs_view *out_chunk)
{
    uint64_t bytes = 0;
    if (*at >= spool->file_bytes) {
        *out_chunk =
            view_of(spool->tail.data, *at == spool->file_bytes ? spool->tail.bytes : 0);
        *at = UINT64_MAX;
        return true;
    }
    spool->chunk.bytes = 0;
    const bool is_read = read_file(spool, at, &bytes, sizeof bytes) &&
                         read_file(spool, at, buffer_extend(&spool->chunk, bytes), bytes);
    *out_chunk = view_of(spool->chunk.data, is_read ? bytes : 0);
    return is_read;
}

void spool_fini(struct spool *spool)
{
    if (spool->file != nullptr) {
        (void)fclose(spool->file);
    }
    buffer_fini(&spool->tail);
    buffer_fini(&spool->chunk);
    *spool = (struct spool){};
}
