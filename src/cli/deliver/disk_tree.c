/*
 * disk_tree.c - writes, inspects and removes one version of the directory of `consens sync`. A
 * version is built in a private directory, the stage, so that no reader sees it unfinished. Its
 * predecessor, the base, supplies unchanged files and may be the model for its permissions.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): syncfs

#include "cli/deliver/disk_tree.h"

#include "cli/deliver/permissions.h"
#include "cli/output.h"

#include <consens/client.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define STAGE "new"
#define HEIR  ".consens-new"

enum {
    PERMISSIONS = 0777,
    FSYNCS_MAX = 64, // one syncfs() replaces further ones
};

int disk_tree_open(int parent, const char *name)
{
    return openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

/* A reader of the files may list and enter the directory. Only its owner may write to it. */
mode_t disk_tree_directory_mode(mode_t file_mode)
{
    mode_t readers = file_mode & (S_IRGRP | S_IROTH);
    return S_IRWXU | readers | readers >> 2;
}

/* A later chmod() would clear the setgid bit, unless the user is in the directory's group. */
int disk_tree_make_directory(int parent, const char *name, mode_t mode)
{
    mode_t mask = umask(0); // no other thread creates files
    int error = mkdirat(parent, name, mode) == 0 ? 0 : errno;
    (void)umask(mask);
    return error;
}

bool disk_tree_read_file(int parent,
                         const char *name,
                         size_t bytes_max,
                         struct cs_buffer *out)
{
    struct stat status;
    int file = openat(parent, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (file < 0) {
        return false;
    }
    bool is_read = fstat(file, &status) == 0 && S_ISREG(status.st_mode) &&
                   (uint64_t)status.st_size <= bytes_max;
    if (is_read) {
        size_t bytes = (size_t)status.st_size;
        is_read = read(file, buffer_reserve(out, bytes + 1), bytes + 1) == (ssize_t)bytes;
        out->bytes += is_read ? bytes : 0;
    }
    (void)close(file);
    return is_read;
}

/* ---- writing ------------------------------------------------------------------------ */

struct writer {
    int root;
    mode_t file_mode;
    struct stat root_status;
    size_t sync_count;
    char path[TREE_PATH_BYTES_MAX + 1]; // of the present node
};

static void set_path(struct writer *writer, const struct tree_node *node)
{
    memcpy(writer->path, node->path.data, node->path.bytes);
    writer->path[node->path.bytes] = '\0';
}

/* Returns `error`, or else that of the sync or of close(). */
static int sync_and_close(struct writer *writer, int file, int error)
{
    if (error == 0 && ++writer->sync_count <= FSYNCS_MAX && fsync(file) != 0) {
        error = errno;
    }
    return close(file) != 0 && error == 0 ? errno : error;
}

/* Sets the owner, the group and the mode, which the umask or a default ACL may have narrowed. */
static int set_permissions(const struct writer *writer, int file, mode_t mode)
{
    const struct stat *root = &writer->root_status;
    struct stat status;
    if (fstat(file, &status) != 0) {
        return errno;
    }
    if ((status.st_mode & PERMISSIONS) != mode &&
        fchmod(file, mode | (status.st_mode & S_ISGID)) != 0) {
        return errno;
    }
    bool has_owners = status.st_uid == root->st_uid && status.st_gid == root->st_gid;
    return has_owners || fchown(file, root->st_uid, root->st_gid) == 0 ? 0 : errno;
}

static int write_file(struct writer *writer, struct cs_view content)
{
    int file = openat(writer->root, writer->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                      writer->file_mode);
    if (file < 0) {
        return errno;
    }
    int error = set_permissions(writer, file, writer->file_mode);
    error = error == 0 ? output_write_all(file, content.data, content.bytes) : error;
    return sync_and_close(writer, file, error);
}

/*
 * Hard-links an unchanged file from the base, which saves writing and syncing it. Reads it back,
 * because other users may be able to replace the base's files. False: the caller must write it.
 */
static bool share_file(const struct writer *writer, int base, struct cs_view content)
{
    struct cs_buffer found = {0};
    bool is_shared =
        linkat(base, writer->path, writer->root, writer->path, 0) == 0 &&
        disk_tree_read_file(writer->root, writer->path, content.bytes, &found) &&
        view_compare(view_of_buffer(&found), content) == 0;
    if (!is_shared) {
        (void)unlinkat(writer->root, writer->path, 0);
    }
    buffer_fini(&found);
    return is_shared;
}

static int create_node(struct writer *writer,
                       const struct tree_node *node,
                       const struct disk_tree_base *base)
{
    set_path(writer, node);
    if (node->is_directory) {
        return disk_tree_make_directory(writer->root, writer->path,
                                        disk_tree_directory_mode(writer->file_mode));
    }
    bool is_shared = tree_manifest_has(base->manifest, node->digest) &&
                     share_file(writer, base->root, node->content);
    return is_shared ? 0 : write_file(writer, node->content);
}

static int finish_directory(struct writer *writer)
{
    int directory = disk_tree_open(writer->root, writer->path);
    if (directory < 0) {
        return errno;
    }
    int error =
        set_permissions(writer, directory, disk_tree_directory_mode(writer->file_mode));
    return sync_and_close(writer, directory, error);
}

/*
 * Creates the tree below `root`, and makes it durable before it can be published. Directories are
 * synced last, when they have all their entries. Returns 0 or an errno.
 */
static int fill(int root,
                const struct tree *tree,
                mode_t file_mode,
                const struct disk_tree_base *base)
{
    struct writer writer = {.root = root, .file_mode = file_mode};
    int error = fstat(root, &writer.root_status) == 0 ? 0 : errno;
    for (size_t i = 0; i < tree->count && error == 0; i++) {
        error = create_node(&writer, &tree->nodes[i], base);
    }
    for (size_t i = 0; i < tree->count && error == 0; i++) {
        if (tree->nodes[i].is_directory) {
            set_path(&writer, &tree->nodes[i]);
            error = finish_directory(&writer);
        }
    }
    if (error == 0 &&
        (writer.sync_count > FSYNCS_MAX ? syncfs(root) : fsync(root)) != 0) {
        error = errno;
    }
    return error;
}

/*
 * Creates the stage. If the model directory is setgid, new files must get its group. A user outside
 * that group cannot chown() to it, but can inherit it: the stage is then created inside the model,
 * and moved into the store. Returns 0 or an errno.
 */
static int make_stage(int store, int model, const struct stat *wanted)
{
    int error = disk_tree_make_directory(store, STAGE, S_IRWXU);
    if (error == 0 && (wanted->st_mode & S_ISGID) != 0 &&
        fchownat(store, STAGE, (uid_t)-1, wanted->st_gid, 0) != 0 &&
        wanted->st_uid == geteuid() &&
        disk_tree_make_directory(model, HEIR, S_IRWXU) == 0 &&
        renameat(model, HEIR, store, STAGE) != 0) {
        error = errno;
        (void)unlinkat(model, HEIR, AT_REMOVEDIR);
    }
    return error;
}

/* The root gets its permissions before it is filled, because its entries inherit from it. */
int disk_tree_stage(int store,
                    const struct tree *tree,
                    mode_t file_mode,
                    const struct disk_tree_base *base)
{
    struct stat wanted = {.st_mode = disk_tree_directory_mode(file_mode)};
    if (base->is_model && fstat(base->root, &wanted) != 0) {
        return errno;
    }
    int error = make_stage(store, base->root, &wanted);
    if (error == 0) {
        error =
            disk_tree_make_directory(store, DISK_TREE_STAGED, wanted.st_mode | S_IRWXU);
    }
    int root = error == 0 ? disk_tree_open(store, DISK_TREE_STAGED) : -1;
    if (root < 0) {
        return error != 0 ? error : errno;
    }
    error = base->is_model ? permissions_copy(base->root, root, file_mode) : 0;
    error = error == 0 ? fill(root, tree, file_mode, base) : error;
    (void)close(root);
    return error;
}

void disk_tree_discard_stage(int store)
{
    disk_tree_discard(store, DISK_TREE_STAGED);
    disk_tree_discard(store, STAGE);
}

/* ---- walking ------------------------------------------------------------------------ */

enum action { INSPECT, REMOVE, DISCARD };

struct walk {
    enum action action;
    struct cs_view manifest;
    mode_t file_mode;
    size_t own_count;
    struct disk_tree_survey survey;
    struct cs_buffer path;
    struct cs_buffer content;
};

static bool is_own(struct walk *walk, int parent, const char *name, mode_t mode)
{
    struct cs_view path = view_of_buffer(&walk->path);
    if (walk->action == DISCARD) {
        return true;
    }
    if (S_ISDIR(mode)) {
        return tree_manifest_has(walk->manifest, tree_digest_directory(path));
    }
    walk->content.bytes = 0;
    return S_ISREG(mode) &&
           disk_tree_read_file(parent, name, CONSENS_VALUE_BYTES_MAX, &walk->content) &&
           tree_manifest_has(walk->manifest,
                             tree_digest_file(path, view_of_buffer(&walk->content)));
}

static void note_mode(struct walk *walk, mode_t mode)
{
    mode_t wanted =
        S_ISDIR(mode) ? disk_tree_directory_mode(walk->file_mode) : walk->file_mode;
    if ((mode & PERMISSIONS) != wanted) {
        walk->survey.has_other_mode = true;
    }
}

// NOLINTNEXTLINE(misc-no-recursion): at most TREE_DEPTH_MAX levels
static void walk_directory(struct walk *walk, int parent, const char *name, int depth)
{
    size_t path_bytes = walk->path.bytes;
    int directory = disk_tree_open(parent, name);
    DIR *listing = directory >= 0 ? fdopendir(directory) : NULL;
    if (listing == NULL) {
        (void)close(directory);
        return;
    }
    const struct dirent *entry = NULL;
    // No other thread uses this DIR, so readdir() is safe.
    // cppcheck-suppress readdirCalled
    while ((entry = readdir(listing)) != NULL) { // NOLINT(concurrency-mt-unsafe)
        struct stat status;
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
            fstatat(directory, entry->d_name, &status, AT_SYMLINK_NOFOLLOW) != 0) {
            continue;
        }
        walk->path.bytes = path_bytes;
        buffer_append(&walk->path, entry->d_name, strlen(entry->d_name));
        if (!is_own(walk, directory, entry->d_name, status.st_mode)) {
            walk->survey.has_foreign = true;
            continue;
        }
        walk->own_count++;
        note_mode(walk, status.st_mode);
        if (S_ISDIR(status.st_mode) && depth < TREE_DEPTH_MAX) {
            buffer_append(&walk->path, "/", 1);
            walk_directory(walk, directory, entry->d_name, depth + 1);
        }
        if (walk->action != INSPECT) {
            (void)unlinkat(directory, entry->d_name,
                           S_ISDIR(status.st_mode) ? AT_REMOVEDIR : 0);
        }
    }
    (void)closedir(listing);
}

static void walk_version(struct walk *walk, int root)
{
    walk_directory(walk, root, ".", 0);
    buffer_fini(&walk->path);
    buffer_fini(&walk->content);
}

struct disk_tree_survey
disk_tree_inspect(int root, struct cs_view manifest, mode_t file_mode)
{
    struct walk walk = {.action = INSPECT, .manifest = manifest, .file_mode = file_mode};
    if (root >= 0) {
        walk_version(&walk, root);
        walk.survey.is_intact = walk.own_count * TREE_DIGEST_BYTES == manifest.bytes;
    }
    return walk.survey;
}

void disk_tree_remove(int root, struct cs_view manifest)
{
    walk_version(&(struct walk){.action = REMOVE, .manifest = manifest}, root);
}

void disk_tree_discard(int parent, const char *name)
{
    int root = disk_tree_open(parent, name);
    if (root >= 0) {
        walk_version(&(struct walk){.action = DISCARD}, root);
        (void)close(root);
        (void)unlinkat(parent, name, AT_REMOVEDIR);
    }
}
