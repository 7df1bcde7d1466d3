#include "engine/snapshot/file.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static int open_file(void *context, const char *name, bool is_new)
{
    const struct snapshot_file *file = context;
    (void)name;
    if (is_new) {
        return -EROFS;
    }
    int handle = open(file->path, O_RDONLY | O_CLOEXEC);
    // cppcheck-suppress resourceLeak
    return handle < 0 ? -errno : handle; // close_file() closes it
}

static int close_file(void *context, int handle)
{
    (void)context;
    return close(handle) == 0 ? 0 : -errno;
}

static int64_t size_of(void *context, int handle)
{
    (void)context;
    struct stat status;
    if (fstat(handle, &status) != 0) {
        return -errno;
    }
    // A pipe has no size, and parts of the file are read more than once.
    return S_ISREG(status.st_mode) ? status.st_size : -ESPIPE;
}

static int64_t
read_at(void *context, int handle, void *data, size_t bytes, uint64_t offset)
{
    struct snapshot_file *file = context;
    if (file->progress != nullptr && file->progress->is_on) {
        int64_t total = size_of(context, handle);
        progress_bar_show(file->progress, file->step, file->read_bytes,
                          total > 0 ? (uint64_t)total : 0);
        file->read_bytes += bytes;
    }
    return files_pread(handle, data, bytes, offset, 1);
}

void snapshot_file_init(struct snapshot_file *file, const char *path)
{
    *file = (struct snapshot_file){
        .path = path,
        .files = {.context = file,
                  .open_file = open_file,
                  .close_file = close_file,
                  .read_at = read_at,
                  .size_of = size_of},
    };
}

void snapshot_file_show(struct snapshot_file *file,
                        struct progress_bar *progress,
                        const char *step)
{
    file->progress = progress;
    file->step = step;
}

static const char *name_of(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash == nullptr ? path : slash + 1;
}

enum wal_status snapshot_file_open(struct snapshot_file *file,
                                   struct snapshot_reader *reader,
                                   uint32_t newest_type)
{
    return snapshot_reader_open_name(reader, &file->files, name_of(file->path),
                                     newest_type);
}

enum wal_status snapshot_file_verify(struct snapshot_file *file,
                                     uint32_t newest_type,
                                     struct snapshot_report *out_report)
{
    struct snapshot_reader reader;
    enum wal_status status = snapshot_file_open(file, &reader, newest_type);
    return snapshot_verify_open(&reader, status, out_report);
}
