#define _GNU_SOURCE // memmem()

#include "cli/apply/source_dir.h"

#include "base/digest.h"
#include "base/extremes.h"
#include "base/fs/files.h"
#include "base/text.h"
#include "cli/apply/checkout.h"
#include "cli/console.h"
#include "cli/deliver/version.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#define LACKS_GIT                                                                        \
    "is in a checkout, but git cannot say which files it ignores",                       \
        ". Make `git status` work there, or apply the files of `git archive`"

// In a token's text. The server's key follows, which may be replaced by zeros.
enum { TOKEN_SECRET_END = sizeof "cs1_" - 1 + (size_t)2 * CREDENTIAL_BYTES };

struct reading {
    const struct source_dir *dir;
    struct key_list *keys; // NULL: only the stamp is wanted
    struct cs_digest stamp;
    struct cs_buffer name;   // of the current entry, from the root
    char root[PATH_MAX];     // without links
    struct key_list ignored; // by git: paths from the root, without links
    bool lacks_git;          // in a work tree
    struct cs_buffer content;
    struct error *error; // empty until the first failure
};

struct level { // one directory
    struct reading *reading;
    const char *path; // absolute, and without links
    int version;      // the directory that its VERSION_LINK names; -1: none
};

static int fail(struct reading *reading, const char *what, const char *advice)
{
    if (reading->error->text[0] == '\0') {
        const struct cs_view path = view_of_text(reading->dir->path);
        const bool has_slash = reading->name.bytes == 0 || key_set_names_folder(path);
        (void)error_set(reading->error, "\"%s%s%s\" %s%s", console_show_key(path).text,
                        has_slash ? "" : "/",
                        console_show_key(view_of_buffer(&reading->name)).text, what,
                        advice);
    }
    return ECANCELED;
}

static int fail_to_read(struct reading *reading, int error)
{
    return fail(reading, "cannot be read: ", files_strerror(error).text);
}

static int add_key(struct reading *reading, struct cs_view value)
{
    const struct kv_item item = {.key = view_of_buffer(&reading->name), .value = value};
    if (reading->keys == nullptr || reading->dir->prefix.bytes + item.key.bytes == 0 ||
        key_list_add(reading->keys, reading->dir->prefix, item)) {
        return 0;
    }
    reading->name.bytes = 0;
    return fail(reading, "has " KEY_LIST_TOO_LARGE, ". Check the directory");
}

static bool is_file(const char *path, const struct stat *status)
{
    struct stat other;
    return path != nullptr && stat(path, &other) == 0 && other.st_dev == status->st_dev &&
           other.st_ino == status->st_ino;
}

/* The token may have come through a variable, so only the text tells its file. */
static bool is_credential(const struct reading *reading, const struct stat *status)
{
    const struct cs_view token = view_of_text(reading->dir->token);
    return is_file(reading->dir->secret, status) ||
           (token.bytes > 0 && reading->content.bytes > 0 &&
            memmem(reading->content.data, reading->content.bytes, token.data,
                   smaller(token.bytes, TOKEN_SECRET_END)) != nullptr);
}

static int read_file(struct reading *reading, const struct disk_tree_entry *entry)
{
    if (entry->status.st_size > CONSENS_VALUE_BYTES_MAX) {
        return fail(reading, "is larger than any value can be",
                    ". Move it out of the directory");
    }
    reading->content.bytes = 0;
    errno = 0;
    if (disk_tree_read_file(entry->parent, entry->name, CONSENS_VALUE_BYTES_MAX,
                            &reading->content)) {
        return is_credential(reading, &entry->status)
                   ? fail(reading, "has the credential of this command",
                          ", which would become a value. Move it out of the directory")
                   : add_key(reading, view_of_buffer(&reading->content));
    }
    return errno != 0 ? fail_to_read(reading, errno)
                      : fail(reading, "has changed while it was read",
                             ". Run the command again");
}

/* The time of the inode also shows a write that has restored the file's time. */
static void add_stamp(struct reading *reading, const struct stat *status)
{
    const uint64_t words[] = {status->st_ino, (uint64_t)status->st_size,
                              (uint64_t)status->st_ctim.tv_sec,
                              (uint64_t)status->st_ctim.tv_nsec,
                              digest_64(reading->name.data, reading->name.bytes, 0)};
    digest_add(&reading->stamp, digest_words(words, sizeof words / sizeof *words));
}

/* True if the path, which is absolute and below the root, is or lies in what git does not have. */
static bool is_left_out(const struct reading *reading, const char *path)
{
    const struct cs_view all = view_of_text(path + strlen(reading->root) + 1);
    struct cs_view part;
    for (struct cs_view rest = all; text_take_part(&rest, '/', &part);) {
        const size_t bytes = (size_t)(part.data - all.data) + part.bytes;
        if (view_is_text(part, GIT_NAME) ||
            key_list_find(&reading->ignored, view_of(all.data, bytes)) != nullptr) {
            return true;
        }
    }
    return false;
}

static bool is_below(const char *path, const char *directory)
{
    return text_begins(path, directory) && path[strlen(directory)] == '/';
}

/* Replaces the link's path and entry by those of its target. */
static int
follow(struct reading *reading, char path[PATH_MAX], struct disk_tree_entry *entry)
{
    char target[PATH_MAX];
    if (realpath(path, target) == nullptr || lstat(target, &entry->status) != 0) {
        return fail_to_read(reading, errno);
    }
    if (is_below(path, target)) {
        return fail(reading, "is a symbolic link to a directory above it", ". Remove it");
    }
    if (!is_below(target, reading->root) || is_left_out(reading, target)) {
        return fail(reading,
                    "is a symbolic link that leaves the directory, or leads to "
                    "a file that git ignores",
                    ". If that file should be stored, put a copy in its place");
    }
    memcpy(path, target, strlen(target) + 1);
    entry->parent = AT_FDCWD;
    entry->name = path;
    return 0;
}

static int read_directory(struct reading *reading, const char *path, int directory);

static int
read_entry(struct reading *reading, const char *path, const struct disk_tree_entry *entry)
{
    const mode_t mode = entry->status.st_mode;
    const char *fault =
        tree_find_fault(&(struct key_set_pair){.name = view_of_buffer(&reading->name)});
    if (fault != nullptr) {
        return fail(reading, "could not be delivered by sync: ", fault);
    }
    if (S_ISDIR(mode)) {
        buffer_append(&reading->name, "/", 1);
        return read_directory(reading, path, disk_tree_open(entry->parent, entry->name));
    }
    if (!S_ISREG(mode)) {
        return fail(reading, "is neither a regular file nor a directory",
                    ". Move it out of the directory");
    }
    add_stamp(reading, &entry->status);
    return reading->keys != nullptr ? read_file(reading, entry) : 0;
}

static int visit(void *context, const struct disk_tree_entry *found)
{
    const struct level *level = context;
    struct reading *reading = level->reading;
    struct disk_tree_entry entry = *found;
    const size_t bytes = reading->name.bytes;
    char path[PATH_MAX];
    const bool fits =
        snprintf(path, sizeof path, "%s/%s", level->path, entry.name) < PATH_MAX;
    if (is_left_out(reading, path) ||
        (level->version >= 0 && text_begins(entry.name, ".."))) {
        return 0;
    }
    text_append(&reading->name, entry.name);
    int error = fits ? 0 : fail_to_read(reading, ENAMETOOLONG);
    if (reading->lacks_git && strcmp(entry.name, GIT_IGNORE) == 0) {
        error = fail(reading, LACKS_GIT);
    }
    if (level->version >= 0 &&
        version_is_linked(&(struct version_home){.root = entry.parent}, entry.name)) {
        entry.parent = level->version;
        if (fstatat(entry.parent, entry.name, &entry.status, AT_SYMLINK_NOFOLLOW) != 0) {
            error = fail_to_read(reading, errno);
        }
    }
    if (error == 0 && S_ISLNK(entry.status.st_mode)) {
        error = follow(reading, path, &entry);
    }
    error = error == 0 ? read_entry(reading, path, &entry) : error;
    reading->name.bytes = bytes;
    return error;
}

/* -1 unless VERSION_LINK names a directory beside it. All files then come from that version. */
static int open_version(int directory)
{
    char name[NAME_MAX + 1] = "";
    const bool is_version = readlinkat(directory, VERSION_LINK, name, NAME_MAX) > 2 &&
                            text_begins(name, "..") && strchr(name, '/') == nullptr;
    return is_version ? disk_tree_open(directory, name) : -1;
}

/* At the root, and at the top of each further work tree. */
static int ask_git(struct reading *reading, const char *path, int directory)
{
    const bool is_root = strcmp(path, reading->root) == 0;
    const bool is_top = disk_tree_has(directory, GIT_NAME);
    bool has_rules = false;
    if (!is_top && (!is_root || !checkout_encloses(path, &has_rules))) {
        return 0;
    }
    struct cs_buffer prefix = {};
    if (!is_root) {
        text_format(&prefix, "%s/", path + strlen(reading->root) + 1);
    }
    reading->lacks_git |=
        !checkout_list_ignored(path, !is_top, view_of_buffer(&prefix), &reading->ignored);
    buffer_fini(&prefix);
    if (reading->lacks_git && has_rules) {
        return fail(reading, LACKS_GIT);
    }
    return checkout_find_missing(path, directory, &reading->name)
               ? fail(reading, "is not checked out, so its key would be deleted",
                      ". Add its directory to the sparse checkout")
               : 0;
}

/* Closes the directory, which may be -1 with errno set. tree_find_fault() limits the depth. */
static int read_directory(struct reading *reading, const char *path, int directory)
{
    if (directory < 0) {
        return fail_to_read(reading, errno);
    }
    struct level level = {reading, path, open_version(directory)};
    int error = ask_git(reading, path, directory);
    error = error == 0 ? add_key(reading, view_of(nullptr, 0)) : error;
    error = error == 0 ? disk_tree_each(directory, visit, &level) : error;
    (void)close(level.version);
    (void)close(directory);
    return error == 0 ? 0 : fail_to_read(reading, error);
}

static bool read_root(struct reading *reading)
{
    const int root = realpath(reading->dir->path, reading->root) != nullptr
                         ? open(reading->root, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
                         : -1;
    const int error = read_directory(reading, reading->root, root);
    key_list_fini(&reading->ignored);
    buffer_fini(&reading->name);
    buffer_fini(&reading->content);
    return error == 0;
}

bool source_dir_read(struct source_dir *dir,
                     struct key_list *out_keys,
                     struct error *out_error)
{
    struct reading reading = {.dir = dir, .keys = out_keys, .error = out_error};
    struct stat status;
    out_error->text[0] = '\0';
    if (dir->path[0] == '\0' ||
        (stat(dir->path, &status) == 0 && is_file("/", &status))) {
        return error_set(out_error,
                         "the directory is \"%s\", as if a variable were unset",
                         console_show_key(view_of_text(dir->path)).text);
    }
    const bool is_read = read_root(&reading);
    dir->stamp = reading.stamp;
    key_list_sort(out_keys);
    return is_read;
}

bool source_dir_is_unchanged(const struct source_dir *dir)
{
    struct error error = {};
    struct reading reading = {.dir = dir, .error = &error};
    return read_root(&reading) && reading.stamp.high == dir->stamp.high &&
           reading.stamp.low == dir->stamp.low;
}

bool source_dir_omits(struct cs_view name)
{
    struct cs_view part;
    for (struct cs_view rest = name; text_take_part(&rest, '/', &part);) {
        if (view_is_text(part, GIT_NAME)) {
            return true;
        }
    }
    return tree_find_fault(&(struct key_set_pair){.name = name}) != nullptr;
}
