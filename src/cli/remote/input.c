#include "cli/remote/input.h"

#include "base/fs/files.h"
#include "base/log.h"
#include "cli/terminal/terminal.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

enum { READ_BYTES = 256 * 1024 };

static bool fail(const struct input *input, const struct remote *remote, int error)
{
    log_message("consens %s: %s cannot be read: %s", remote->command, input->name,
                files_strerror(error).text);
    return false;
}

bool input_open(struct input *input, const struct remote *remote)
{
    bool is_named = remote->arguments.count > 0;
    const char *name = is_named ? remote->arguments.values[0] : "-";
    struct stat status;
    *input = (struct input){.name = name};
    if (strcmp(name, "-") == 0) {
        input->name = "stdin";
        input->file = stdin;
        if (!is_named && terminal_is(stdin)) {
            log_message(
                "consens %s: the file is missing: consens %s FILE, or - for stdin",
                remote->command, remote->command);
            return false;
        }
    } else {
        input->file = fopen(name, "rbe");
    }
    if (input->file == nullptr) {
        return fail(input, remote, errno);
    }
    if (fstat(fileno(input->file), &status) == 0 && S_ISREG(status.st_mode)) {
        input->file_bytes = (uint64_t)status.st_size;
    }
    return true;
}

void input_close(struct input *input)
{
    if (input->file != nullptr && input->file != stdin) {
        (void)fclose(input->file);
    }
    input->file = nullptr;
    buffer_fini(&input->bytes);
}

struct cs_view input_peek(struct input *input, size_t bytes)
{
    struct cs_buffer *read = &input->bytes;
    while (read->bytes - input->at < bytes && input->error == 0 &&
           feof(input->file) == 0) {
        if (input->at > 0) {
            read->bytes -= input->at;
            memmove(read->data, read->data + input->at, read->bytes);
            input->at = 0;
        }
        uint8_t *to = buffer_extend(read, READ_BYTES);
        read->bytes -= READ_BYTES - fread(to, 1, READ_BYTES, input->file);
        input->error = ferror(input->file) != 0 ? errno : 0;
    }
    return view_of(read->data + input->at, read->bytes - input->at);
}

void input_take(struct input *input, size_t bytes)
{
    const uint8_t *from = input->bytes.data + input->at;
    const uint8_t *end = from + bytes;
    while (from < end && (from = memchr(from, '\n', (size_t)(end - from))) != nullptr) {
        input->line_ends++;
        from++;
    }
    input->at += bytes;
    input->taken_bytes += bytes;
}

bool input_read_all(struct input *input,
                    const struct remote *remote,
                    size_t max,
                    struct cs_buffer *out)
{
    struct cs_view all = input_peek(input, max + 1);
    if (input->error != 0) {
        return fail(input, remote, input->error);
    }
    if (all.bytes > max) {
        log_message("consens %s: %s is too large: the limit is %zu bytes",
                    remote->command, input->name, max);
        return false;
    }
    buffer_append(out, all.data, all.bytes);
    return true;
}

int input_read_file(const char *path, size_t max, struct cs_buffer *out)
{
    FILE *file = path != nullptr ? fopen(path, "rbe") : stdin;
    if (file == nullptr) {
        return errno;
    }
    uint8_t *to = buffer_extend(out, max);
    out->bytes = fread(to, 1, max, file);
    int error = ferror(file) != 0 ? errno : 0;
    if (path != nullptr) {
        (void)fclose(file);
    }
    return error;
}
