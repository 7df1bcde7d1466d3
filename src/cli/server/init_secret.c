/*
 * init_secret.c - `consens init --secret FILE [--ca FILE] [--bootstrap DIR]`, which can be
 * repeated, also by several processes at once.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): renameat2, mkostemp
#include "base/fs/files.h"
#include "base/hex.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/output.h"
#include "cli/remote/input.h"
#include "net/crypto/authority.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { CA_BYTES_MAX = 64 * 1024, CA_MODE = 0644, ORDER_MODE = 0644 };

// NFS has no RENAME_NOREPLACE, and some shared folders have no links.
static int publish(const char *staged, const char *path)
{
    if (renameat2(AT_FDCWD, staged, AT_FDCWD, path, RENAME_NOREPLACE) == 0) {
        return 0;
    }
    return errno != EEXIST && link(staged, path) == 0 ? 0 : errno;
}

// Returns 0 or an errno, which is EEXIST if another process came first.
static int create_secret(const char *path)
{
    char staged[OUTPUT_PATH_BYTES];
    char line[2 * SECRET_BYTES + 1];
    const struct secret secret = secret_generate();
    hex_encode(view_of(secret.bytes, SECRET_BYTES), line);
    line[sizeof line - 1] = '\n';
    (void)snprintf(staged, sizeof staged, "%s.XXXXXX", path);
    int handle = mkostemp(staged, O_CLOEXEC); // with mode 0600
    if (handle < 0) {
        return errno;
    }
    int error = output_write_all(handle, line, sizeof line);
    if (error == 0) {
        error = fsync(handle) == 0 ? publish(staged, path) : errno;
    }
    (void)close(handle);
    (void)unlink(staged);
    return error == 0 ? files_sync_parent(path) : error;
}

static int provide_secret(const char *path,
                          struct secrets *out,
                          bool *out_is_new,
                          struct error *out_error)
{
    struct stat status;
    int error = lstat(path, &status) == 0 ? EEXIST : create_secret(path);
    if (error != 0 && error != EEXIST) {
        (void)error_set(out_error, "cannot write the secret %s: %s", path,
                        files_strerror(error).text);
        return CLI_IO_ERROR;
    }
    if (!secrets_load(path, out, out_error)) {
        error_add(out_error, ". It was left as it is");
        return CLI_USAGE;
    }
    *out_is_new = error == 0;
    (void)printf(*out_is_new
                     ? "Wrote the secret %s. It gives full access, so keep it private.\n"
                     : "Kept the secret %s.\n",
                 path);
    return CLI_OK;
}

// Returns 0 or an errno, which is ENOTEMPTY if the directory may hold a node's data.
static int check_empty(const char *path)
{
    DIR *directory = opendir(path);
    if (directory == nullptr) {
        return errno;
    }
    const struct dirent *entry = nullptr;
    do {
        errno = 0;
        // No other thread uses this DIR, so readdir() is safe.
        // cppcheck-suppress readdirCalled
        entry = readdir(directory); // NOLINT(concurrency-mt-unsafe)
    } while (entry != nullptr &&
             (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
              strcmp(entry->d_name, "lost+found") == 0));
    int error = entry != nullptr ? ENOTEMPTY : errno;
    (void)closedir(directory);
    return error;
}

// Returns 0 or an errno.
static int create_order(const char *directory)
{
    char path[OUTPUT_PATH_BYTES];
    if (snprintf(path, sizeof path, "%s/bootstrap", directory) >= (int)sizeof path) {
        return ENAMETOOLONG;
    }
    int handle = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, ORDER_MODE);
    if (handle < 0) {
        return errno;
    }
    int error = fsync(handle) == 0 ? 0 : errno;
    (void)close(handle);
    return error == 0 ? files_sync_parent(path) : error;
}

// Call it only once a new secret is durable: no cluster can have used that one. A crash in between
// leaves no order, so the nodes wait. In the other order, it could outlast the run and meet an old
// secret.
static int leave_order(const char *directory, struct error *out_error)
{
    int error = check_empty(directory);
    if (error == ENOTEMPTY) {
        (void)printf("Ordered no new cluster, because %s is not empty.\n", directory);
        return CLI_OK;
    }
    error = error == 0 ? create_order(directory) : error;
    if (error != 0) {
        (void)error_set(out_error,
                        "cannot leave the order in %s: %s. The secret stays; start the "
                        "nodes, and run \"consens bootstrap\"",
                        directory, files_strerror(error).text);
        return CLI_IO_ERROR;
    }
    (void)printf("Ordered the node of %s to found a new cluster.\n", directory);
    return CLI_OK;
}

static bool
write_ca(const char *path, const struct secrets *secrets, struct error *out_error)
{
    struct cs_buffer text = {};
    struct output output;
    authority_append_file(secrets, &text);
    bool is_written = output_open(&output, path, out_error) &&
                      output_begin(&output, text.bytes, out_error) &&
                      output_write(&output, text.data, text.bytes, out_error);
    if (is_written) {
        output.is_private = true; // the old file's mode does not count
        (void)fchmod(output.staging, CA_MODE);
        is_written = output_commit(&output, out_error);
    }
    output_close(&output);
    buffer_fini(&text);
    return is_written;
}

// A file that fits stays, because each copy has other bytes, and clients may watch it.
static int
provide_ca(const char *path, const struct secrets *secrets, struct error *out_error)
{
    struct stat status = {};
    struct cs_buffer old = {};
    struct secrets other;
    if (stat(path, &status) == 0 && !S_ISREG(status.st_mode)) {
        (void)error_set(out_error, "--ca: %s is not a regular file", path);
        return CLI_USAGE;
    }
    bool is_read = input_read_file(path, CA_BYTES_MAX, &old) == 0;
    bool is_secret =
        is_read && secrets_parse(path, view_of_buffer(&old), &other, out_error);
    bool fits = is_read && (status.st_mode & S_IROTH) != 0 &&
                authority_is_file_of(secrets, view_of_buffer(&old));
    buffer_fini(&old);
    if (is_secret) {
        (void)error_set(out_error, "--ca: %s holds a secret, and was left as it is",
                        path);
        return CLI_USAGE;
    }
    if (!fits && !write_ca(path, secrets, out_error)) {
        return CLI_IO_ERROR;
    }
    (void)printf("%s the CA file %s.\n", fits ? "Kept" : "Wrote", path);
    return CLI_OK;
}

int cli_init_secret(const char *secret, const char *ca, const char *first_data)
{
    struct secrets secrets;
    struct error error = {};
    bool is_new = false;
    int code = provide_secret(secret, &secrets, &is_new, &error);
    if (is_new && first_data != nullptr) {
        code = leave_order(first_data, &error);
    }
    if (code == CLI_OK && ca != nullptr) {
        code = provide_ca(ca, &secrets, &error);
    }
    return code == CLI_OK ? code : console_fail("init", code, &error);
}
