#undef _GNU_SOURCE // GNU's strerror_r() may leave the buffer empty
#include "base/plain_files.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

int files_load(const char *path, int flags, size_t enough_bytes, struct cs_buffer *out)
{
    int descriptor = open(path, O_RDONLY | O_CLOEXEC | flags);
    if (descriptor < 0) {
        return errno;
    }
    uint8_t chunk[4096];
    int error = 0;
    for (ssize_t got = 1; got != 0 && error == 0 && out->bytes < enough_bytes;) {
        got = read(descriptor, chunk, sizeof chunk);
        error = got < 0 && errno != EINTR ? errno : 0;
        buffer_append(out, chunk, got > 0 ? (size_t)got : 0);
    }
    (void)close(descriptor);
    return error;
}

struct files_message files_strerror(int error)
{
    struct files_message message = {};
    (void)strerror_r(error, message.text, sizeof message.text);
    return message;
}
