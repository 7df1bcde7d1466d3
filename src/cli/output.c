/*
 * output.c - writes a command's output to a staging file first, so that it can be verified, and a
 * failure never replaces a good file by a partial one.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): O_TMPFILE, fallocate
#include "cli/output.h"

#include "base/entropy.h"
#include "base/fs/file_system.h"
#include "base/fs/files.h"
#include "config/environment.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <signal.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define DISK_DIRECTORY "/var/tmp" // /tmp is often a tmpfs

enum {
    LINKS_MAX = 40,   // chained symbolic links, as in Linux
    FILE_MODE = 0600, // a backup is as private as the data directory
    COPY_BYTES = 64 * 1024,
    IN_MEMORY_BYTES_MAX = 8 * 1024 * 1024, // of a stream's staging file
};

/* ---- the staging file's name ---- */

static char temp_path[OUTPUT_PATH_BYTES]; // valid while has_temp_path is set
static volatile sig_atomic_t has_temp_path;

static void unlink_temp_path(void)
{
    if (has_temp_path) {
        (void)unlink(temp_path);
        has_temp_path = 0;
    }
}

static void end_by_signal(int number)
{
    unlink_temp_path();
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

/* A signal that was ignored at the start (nohup) stays ignored. */
static void catch_signals(void)
{
    static const int ENDING[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};
    for (size_t i = 0; i < sizeof ENDING / sizeof ENDING[0]; i++) {
        if (signal(ENDING[i], end_by_signal) == SIG_IGN) {
            (void)signal(ENDING[i], SIG_IGN);
        }
    }
    (void)signal(SIGPIPE, SIG_IGN);
    (void)signal(SIGXFSZ, SIG_IGN);
}

/* Returns the length of the directory part of `path`, including the final slash. */
static int directory_bytes(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash == nullptr ? 0 : (int)(slash - path) + 1;
}

/* Picks a random name in the directory of `beside`, without creating the file. 0 or an errno. */
static int choose_temp_path(const char *beside)
{
    int length =
        snprintf(temp_path, sizeof temp_path, "%.*s.consens-%016llx.part",
                 directory_bytes(beside), beside, (unsigned long long)entropy_draw_u64());
    has_temp_path = length < (int)sizeof temp_path;
    return has_temp_path ? 0 : ENAMETOOLONG;
}

bool output_is_staging_name(const char *name)
{
    return fnmatch(".consens-????????????????.part", name, 0) == 0;
}

/* ---- the staging file ---- */

static void drop_staging(struct output *output)
{
    if (output->staging >= 0) {
        (void)close(output->staging);
    }
    unlink_temp_path();
    output->staging = -1;
    output->staged[0] = '\0';
}

/* An O_TMPFILE vanishes however the process exits. It is reopened and linked through /proc. */
static bool stage_unnamed(struct output *output, const char *beside)
{
    char directory[OUTPUT_PATH_BYTES + 1];
    (void)snprintf(directory, sizeof directory, "%.*s.", directory_bytes(beside), beside);
    output->staging = open(directory, O_TMPFILE | O_RDWR | O_CLOEXEC, FILE_MODE);
    (void)snprintf(output->staged, sizeof output->staged, "/proc/self/fd/%d",
                   output->staging);
    if (output->staging < 0 || access(output->staged, R_OK) != 0) {
        drop_staging(output);
    }
    return output->staging >= 0;
}

/* Creates the staging file in the directory of `beside`. 0 or an errno. */
static int stage(struct output *output, const char *beside)
{
    if (stage_unnamed(output, beside)) {
        return 0;
    }
    int error = choose_temp_path(beside);
    if (error != 0) {
        return error;
    }
    output->staging = open(temp_path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, FILE_MODE);
    if (output->staging < 0) {
        has_temp_path = 0;
        return errno;
    }
    memcpy(output->staged, temp_path, sizeof temp_path);
    return 0;
}

/* Avoids a tmpfs: a node on this machine or in this container may need the memory. */
static const char *choose_temp_directory(char variable[ENVIRONMENT_TEXT_BYTES])
{
    const char *directory = environment_read("TMPDIR", variable);
    bool has_disk =
        !file_system_is_memory(DISK_DIRECTORY) && access(DISK_DIRECTORY, W_OK) == 0;
    return directory == nullptr || (has_disk && file_system_is_memory(directory))
               ? DISK_DIRECTORY
               : directory;
}

static void stage_for_stream(struct output *output)
{
    char variable[ENVIRONMENT_TEXT_BYTES];
    char beside[ENVIRONMENT_TEXT_BYTES + 1];
    (void)snprintf(beside, sizeof beside, "%s/", choose_temp_directory(variable));
    (void)stage(output, beside); // on failure, write directly to the stream
}

FILE *output_open_temporary(void)
{
    char variable[ENVIRONMENT_TEXT_BYTES];
    int handle =
        open(choose_temp_directory(variable), O_TMPFILE | O_RDWR | O_CLOEXEC, FILE_MODE);
    return handle >= 0 ? fdopen(handle, "w+") : tmpfile();
}

/* ---- the target ---- */

static bool fail(const struct output *output, int error, struct error *out_error)
{
    bool is_dash = strcmp(output->path, "-") == 0;
    return error_set(out_error, "%.600s cannot be written: %s",
                     is_dash ? "stdout" : output->path, files_strerror(error).text);
}

/* Links in /proc refer to open files, not to names. /dev/stdout and /dev/fd/N resolve to them. */
static bool is_open_file(const struct stat *link)
{
    struct stat proc;
    return lstat("/proc/self", &proc) == 0 && proc.st_dev == link->st_dev;
}

/* Sets output->target. 0 or an errno. */
static int follow_links(struct output *output, bool *out_is_open_file)
{
    char *target = output->target;
    char next[OUTPUT_PATH_BYTES];
    if (snprintf(target, OUTPUT_PATH_BYTES, "%s", output->path) >= OUTPUT_PATH_BYTES) {
        return ENAMETOOLONG;
    }
    for (int i = 0; i < LINKS_MAX; i++) {
        struct stat link;
        bool is_link = lstat(target, &link) == 0 && S_ISLNK(link.st_mode);
        *out_is_open_file = is_link && is_open_file(&link);
        if (!is_link || *out_is_open_file) {
            return 0;
        }
        ssize_t length = readlink(target, next, sizeof next);
        if (length <= 0) {
            return errno;
        }
        size_t kept = next[0] == '/' ? 0 : (size_t)directory_bytes(target);
        if (kept + (size_t)length >= OUTPUT_PATH_BYTES) {
            return ENAMETOOLONG;
        }
        memcpy(target + kept, next, (size_t)length);
        target[kept + (size_t)length] = '\0';
    }
    return ELOOP;
}

static bool is_stdout(const struct stat *found)
{
    struct stat out;
    return fstat(STDOUT_FILENO, &out) == 0 && out.st_dev == found->st_dev &&
           out.st_ino == found->st_ino;
}

bool output_make_private(int handle)
{
    const mode_t others = S_IRWXG | S_IRWXO;
    struct stat file;
    if (fstat(handle, &file) != 0 || !S_ISREG(file.st_mode) ||
        (file.st_mode & others) == 0) {
        return true;
    }
    // A file system without modes may ignore the call.
    return fchmod(handle, file.st_mode & S_IRWXU) == 0 && fstat(handle, &file) == 0 &&
           (file.st_mode & others) == 0;
}

static int take_stream(struct output *output, int handle)
{
    if (handle < 0) {
        return errno;
    }
    output->stream = handle;
    stage_for_stream(output);
    return 0;
}

static int open_target(struct output *output)
{
    struct stat found;
    bool is_open = false;
    if (strcmp(output->path, "-") == 0) {
        return take_stream(output, fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0));
    }
    // Unlike readlink(), stat() obeys fs.protected_symlinks.
    bool exists = stat(output->path, &found) == 0;
    if (!exists && (errno != ENOENT || output->path[0] == '\0')) {
        return errno;
    }
    int error = follow_links(output, &is_open);
    if (error != 0) {
        return error;
    }
    if (!exists || (S_ISREG(found.st_mode) && !is_open)) {
        return stage(output, output->target);
    }
    // A socket, or a pipe of another user, cannot be opened again by its name.
    if (is_stdout(&found)) {
        return take_stream(output, fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0));
    }
    int append = S_ISREG(found.st_mode) ? O_APPEND : 0;
    return take_stream(output,
                       open(output->path, O_WRONLY | O_NOCTTY | O_CLOEXEC | append));
}

bool output_open(struct output *output, const char *path, struct error *out_error)
{
    *output = (struct output){.path = path, .stream = -1, .staging = -1};
    int error = open_target(output);
    if (output->staging >= 0) {
        (void)flock(output->staging, LOCK_EX | LOCK_NB); // it is not abandoned
    }
    catch_signals();
    return error == 0 || fail(output, error, out_error);
}

bool output_open_backup(struct output *output, const char *path, struct error *out_error)
{
    if (!output_open(output, path, out_error)) {
        return false;
    }
    (void)output_make_private(output->stream); // a backup must not fail for its mode
    return !isatty(output->stream) ||
           error_set(out_error,
                     "the output is a terminal, which would damage the backup. Write to "
                     "a file or a pipe. With kubectl, docker or ssh, omit -t; with "
                     "docker compose, add -T");
}

/* ---- writing ---- */

bool output_can_begin(const struct output *output)
{
    return output->staging >= 0 || output->bytes == 0;
}

/*
 * Allocates the staging file of a stream in advance, while the caller can still choose to write
 * directly instead. False: the space is lacking, or a large file would take memory in a tmpfs.
 */
static bool reserve(const struct output *output, uint64_t bytes)
{
    if (bytes > IN_MEMORY_BYTES_MAX && file_system_is_memory(output->staged)) {
        return false;
    }
    return fallocate(output->staging, FALLOC_FL_KEEP_SIZE, 0, (off_t)bytes) == 0 ||
           errno == EOPNOTSUPP;
}

bool output_begin(struct output *output, uint64_t bytes, struct error *out_error)
{
    int staging = output->staging;
    output->bytes = 0;
    if (staging < 0) {
        return true;
    }
    if (ftruncate(staging, 0) != 0 || lseek(staging, 0, SEEK_SET) != 0) {
        return fail(output, errno, out_error);
    }
    if (output->stream >= 0 && bytes > 0 && !reserve(output, bytes)) {
        drop_staging(output);
    }
    return true;
}

int output_write_all(int handle, const void *data, size_t bytes)
{
    for (size_t done = 0; done < bytes;) {
        ssize_t written = write(handle, (const uint8_t *)data + done, bytes - done);
        if (written < 0 && errno != EINTR) {
            return errno;
        }
        done += written > 0 ? (size_t)written : 0;
    }
    return 0;
}

bool output_write(struct output *output,
                  const void *data,
                  size_t bytes,
                  struct error *out_error)
{
    int handle = output->staging >= 0 ? output->staging : output->stream;
    int error = output_write_all(handle, data, bytes);
    output->bytes += bytes;
    return error == 0 || fail(output, error, out_error);
}

/* ---- publishing ---- */

static int copy_to_stream(const struct output *output)
{
    uint8_t part[COPY_BYTES];
    off_t offset = 0;
    while (output->staging >= 0) {
        ssize_t got = pread(output->staging, part, sizeof part, offset);
        if (got == 0) {
            break;
        }
        int error = got < 0 ? errno : output_write_all(output->stream, part, (size_t)got);
        if (error != 0) {
            return error;
        }
        offset += got;
    }
    // Pipes and most devices cannot be synced.
    return fsync(output->stream) == 0 || errno == EINVAL || errno == EROFS ? 0 : errno;
}

/* Only root can change the owner. If the group cannot be kept, its permissions are dropped. */
static void copy_permissions(const struct output *output)
{
    struct stat older;
    if (output->is_private || stat(output->target, &older) != 0) {
        return;
    }
    bool has_group = fchown(output->staging, older.st_uid, older.st_gid) == 0 ||
                     fchown(output->staging, (uid_t)-1, older.st_gid) == 0;
    mode_t kept = S_IRWXU | S_IRWXO | (has_group ? S_IRWXG : 0);
    (void)fchmod(output->staging, older.st_mode & kept); // FAT has no modes
}

static int replace_target(struct output *output)
{
    copy_permissions(output);
    if (fsync(output->staging) != 0) {
        return errno;
    }
    if (!has_temp_path) {
        int error = choose_temp_path(output->target);
        if (error != 0) {
            return error;
        }
        if (linkat(AT_FDCWD, output->staged, AT_FDCWD, temp_path, AT_SYMLINK_FOLLOW) !=
            0) {
            return errno;
        }
    }
    if (rename(temp_path, output->target) != 0) {
        return errno;
    }
    has_temp_path = 0;
    return files_sync_parent(output->target);
}

bool output_commit(struct output *output, struct error *out_error)
{
    int error = output->stream >= 0 ? copy_to_stream(output) : replace_target(output);
    return error == 0 || fail(output, error, out_error);
}

FILE *output_messages(const struct output *output)
{
    return output->stream >= 0 ? stderr : stdout;
}

void output_close(struct output *output)
{
    drop_staging(output);
    if (output->stream >= 0) {
        (void)close(output->stream);
    }
    output->stream = -1;
}
