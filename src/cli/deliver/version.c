#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): syncfs

#include "cli/deliver/version.h"

#include "base/digest.h"
#include "base/text.h"
#include "cli/output.h"

#include <consens/client.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <stdio.h>
#include <sys/xattr.h>
#include <unistd.h>

#define STAGE       "new"
#define DEFAULT_ACL "system.posix_acl_default"

enum {
    FSYNCS_MAX = 64,   // one syncfs() replaces further ones
    ENTRY_BYTES = 128, // a generous estimate of a name in its directory
    STATE_MODE = 0711, // a check may read its copy as another user
    MANIFEST_BYTES_MAX = 128 * 1024 * 1024,
};

/* ---- names and manifests ------------------------------------------------------------ */

struct version_name version_name_of(uint64_t number)
{
    struct version_name name;
    (void)snprintf(name.text, sizeof name.text, "..v%llu", (unsigned long long)number);
    return name;
}

uint64_t version_number_of(const char *name, const char *start)
{
    size_t bytes = strlen(start);
    uint64_t number = 0;
    bool is_name = strncmp(name, start, bytes) == 0 && name[bytes] != '0' &&
                   text_parse_u64(view_of_text(name + bytes), &number) &&
                   number < INT64_MAX;
    return is_name ? number : 0;
}

struct version_name version_link_to(const char *name)
{
    struct version_name link;
    (void)snprintf(link.text, sizeof link.text, VERSION_LINK "/%.255s", name);
    return link;
}

bool version_is_linked(const struct version_home *home, const char *name)
{
    struct version_name found = {""};
    return readlinkat(home->root, name, found.text, sizeof found.text - 1) > 0 &&
           strcmp(found.text, version_link_to(name).text) == 0;
}

int version_open_state(struct version_home *home)
{
    struct stat status;
    int error = disk_tree_make_directory(home->root, VERSION_STATE, STATE_MODE);
    if (error != 0 && error != EEXIST) {
        return error;
    }
    home->state = disk_tree_open(home->root, VERSION_STATE);
    if (home->state < 0 || fstat(home->state, &status) != 0) {
        return errno == EACCES ? EPERM : errno;
    }
    return status.st_uid == geteuid() ? 0 : EPERM;
}

/* Returns the size of the default ACL of DIR, or 0. */
static size_t read_acl(const struct version_home *home, uint8_t out[XATTR_SIZE_MAX])
{
    ssize_t bytes = fgetxattr(home->root, DEFAULT_ACL, out, XATTR_SIZE_MAX);
    return bytes > 0 ? (size_t)bytes : 0;
}

int version_read_rights(struct version_home *home, mode_t file_mode)
{
    uint8_t acl[XATTR_SIZE_MAX];
    struct stat status;
    if (fstat(home->root, &status) != 0) {
        return errno;
    }
    const uint32_t fields[] = {file_mode, status.st_uid, status.st_gid};
    home->rights = (struct disk_tree_rights){file_mode, status.st_uid, status.st_gid};
    home->permissions =
        digest_64(acl, read_acl(home, acl), digest_64(fields, sizeof fields, 0));
    return 0;
}

void version_open(const struct version_home *home, uint64_t number, struct version *out)
{
    struct version_name name = version_name_of(number);
    *out =
        (struct version){.number = number, .root = disk_tree_open(home->root, name.text)};
    (void)disk_tree_read_file(home->state, name.text, MANIFEST_BYTES_MAX, &out->manifest);
    if (out->manifest.bytes >= sizeof out->permissions) {
        out->manifest.bytes -= sizeof out->permissions;
        out->permissions = load_u64(out->manifest.data + out->manifest.bytes);
    }
}

void version_close(struct version *version)
{
    (void)close(version->root);
    buffer_fini(&version->manifest);
}

int version_write_manifest(const struct version_home *home, const struct version *version)
{
    struct cs_buffer content = {};
    buffer_append(&content, version->manifest.data, version->manifest.bytes);
    store_u64(buffer_extend(&content, sizeof version->permissions), version->permissions);
    int error = disk_tree_write_note(home->state, version_name_of(version->number).text,
                                     view_of_buffer(&content));
    buffer_fini(&content);
    return error;
}

/* ---- writing ------------------------------------------------------------------------ */

struct writer {
    struct version_home *home;
    const struct version *base;
    const struct cs_buffer *manifest; // of the new version
    bool is_published;                // the new version is
    size_t sync_count;
};

/* Returns `error`, or else that of the sync or of close(). */
static int sync_and_close(struct writer *writer, int file, int error)
{
    if (error == 0 && ++writer->sync_count <= FSYNCS_MAX && fsync(file) != 0) {
        error = errno;
    }
    return close(file) != 0 && error == 0 ? errno : error;
}

static int write_file(struct writer *writer,
                      int parent,
                      const char *name,
                      struct cs_view content,
                      struct disk_tree_rights rights)
{
    int file = openat(parent, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, rights.mode);
    if (file < 0) {
        return errno;
    }
    writer->home->staged_bytes += VERSION_BLOCK_BYTES + content.bytes;
    int error = disk_tree_set_rights(file, rights);
    error = error == 0 ? output_write_all(file, content.data, content.bytes) : error;
    return sync_and_close(writer, file, error);
}

static int make_directory(const struct writer *writer, int parent, const char *name)
{
    writer->home->staged_bytes += VERSION_BLOCK_BYTES;
    return disk_tree_make_directory(parent, name,
                                    disk_tree_directory_mode(writer->home->rights.mode));
}

static int finish_directory(struct writer *writer, int parent, const char *name)
{
    struct disk_tree_rights rights = writer->home->rights;
    rights.mode = disk_tree_directory_mode(rights.mode);
    int directory = disk_tree_open(parent, name);
    return directory < 0 ? errno
                         : sync_and_close(writer, directory,
                                          disk_tree_set_rights(directory, rights));
}

/* ---- what passes to the next version ------------------------------------------------ */

static int block(const struct writer *writer, const struct disk_tree_entry *entry)
{
    (void)snprintf(writer->home->blocked, sizeof writer->home->blocked, "%.*s",
                   (int)entry->path.bytes, (const char *)entry->path.data);
    return EEXIST;
}

static bool
holds(int parent, const struct disk_tree_entry *entry, const struct tree_digest *digest)
{
    const struct tree_digest found = disk_tree_digest(parent, entry->name, entry->path);
    return tree_digest_equals(&found, digest);
}

static int move(const struct disk_tree_entry *entry)
{
    return renameat(entry->parent, entry->name, entry->counterpart, entry->name) == 0
               ? 0
               : errno;
}

/* After a failure the entry is moved later, or written anew. */
static bool link_to_counterpart(const struct disk_tree_entry *entry)
{
    return linkat(entry->parent, entry->name, entry->counterpart, entry->name, 0) == 0;
}

/* A directory, or another user's file, cannot be linked, and is moved after the switch. */
static int carry_foreign(const struct writer *writer, const struct disk_tree_entry *entry)
{
    if (writer->is_published) {
        return entry->counterpart < 0 || disk_tree_has(entry->counterpart, entry->name)
                   ? 0
                   : move(entry);
    }
    if (entry->counterpart < 0 ||
        tree_manifest_find(writer->manifest, entry->path) != nullptr) {
        return block(writer, entry);
    }
    (void)link_to_counterpart(entry);
    return 0;
}

/*
 * Links the file of an unchanged key. It is written anew if the user has deleted its link in DIR to
 * undo an edit, or if it is unedited and needs other permissions.
 */
static int carry_unchanged(const struct writer *writer,
                           const struct disk_tree_entry *entry,
                           const struct tree_digest *digest)
{
    const struct version_home *home = writer->home;
    struct stat counterpart;
    if (view_is_text(entry->path, entry->name) &&
        !disk_tree_has(home->root, entry->name)) {
        return 0;
    }
    if (writer->is_published) {
        bool is_left = fstatat(entry->counterpart, entry->name, &counterpart,
                               AT_SYMLINK_NOFOLLOW) == 0 &&
                       counterpart.st_ino != entry->status.st_ino &&
                       !holds(entry->parent, entry, digest) &&
                       holds(entry->counterpart, entry, digest);
        return is_left ? move(entry) : 0;
    }
    if (writer->base->permissions == home->permissions ||
        !holds(entry->parent, entry, digest)) {
        (void)link_to_counterpart(entry);
    }
    return 0;
}

static int carry(void *context, const struct disk_tree_entry *entry)
{
    const struct writer *writer = context;
    const struct tree_digest as_directory = tree_digest_directory(entry->path);
    const struct tree_digest *old =
        tree_manifest_find(&writer->base->manifest, entry->path);
    const struct tree_digest *new = tree_manifest_find(writer->manifest, entry->path);
    bool was_directory = tree_digest_equals(old, &as_directory);
    if (!S_ISDIR(entry->status.st_mode)) {
        return old == nullptr || was_directory ? carry_foreign(writer, entry)
               : tree_digest_equals(old, new)  ? carry_unchanged(writer, entry, new)
                                               : 0;
    }
    if (was_directory && new == nullptr) { // it stays if it has foreign entries
        (void)make_directory(writer, entry->counterpart, entry->name);
    }
    return was_directory || tree_digest_equals(new, &as_directory)
               ? DISK_TREE_DESCEND
               : carry_foreign(writer, entry);
}

static int leave_carried(void *context, const struct disk_tree_entry *entry)
{
    struct writer *writer = context;
    bool is_kept = entry->counterpart >= 0 &&
                   tree_manifest_find(writer->manifest, entry->path) == nullptr &&
                   unlinkat(entry->counterpart, entry->name, AT_REMOVEDIR) != 0;
    return is_kept ? finish_directory(writer, entry->counterpart, entry->name) : 0;
}

static int carry_all(struct writer *writer, int root)
{
    return writer->base->root >= 0
               ? disk_tree_walk(writer->base->root, root, carry, leave_carried, writer)
               : 0;
}

int version_hand_over(struct version_home *home,
                      const struct version *old,
                      const struct version *current)
{
    struct writer writer = {.home = home,
                            .base = old,
                            .manifest = &current->manifest,
                            .is_published = true};
    return carry_all(&writer, current->root);
}

/* ---- the stage ---------------------------------------------------------------------- */

enum pass { MAKE_DIRECTORIES, WRITE_FILES, FINISH_DIRECTORIES };

static int fill(struct writer *writer, int root, const struct tree *tree, enum pass pass)
{
    char path[TREE_PATH_BYTES_MAX + 1];
    int error = 0;
    for (size_t i = 0; i < tree->count && error == 0; i++) {
        const struct tree_node *node = &tree->nodes[i];
        memcpy(path, node->path.data, node->path.bytes);
        path[node->path.bytes] = '\0';
        if (pass == MAKE_DIRECTORIES && node->is_directory) {
            error = make_directory(writer, root, path);
        } else if (pass == FINISH_DIRECTORIES && node->is_directory) {
            error = finish_directory(writer, root, path);
        } else if (pass == WRITE_FILES && !node->is_directory) {
            error = write_file(writer, root, path, node->content, writer->home->rights);
            error = error == EEXIST ? 0 : error; // the base has passed it on
        }
    }
    return error;
}

/* Opens a private directory, whose entries inherit the default ACL of DIR. Fails like open(). */
static int open_stage(const struct version_home *home)
{
    uint8_t acl[XATTR_SIZE_MAX];
    size_t bytes = read_acl(home, acl);
    version_discard_stage(home);
    errno = disk_tree_make_directory(home->state, STAGE, S_IRWXU);
    int stage = errno == 0 ? disk_tree_open(home->state, STAGE) : -1;
    if (stage >= 0 && bytes == 0) {
        (void)fremovexattr(stage, DEFAULT_ACL);
    } else if (stage >= 0 && fsetxattr(stage, DEFAULT_ACL, acl, bytes, 0) != 0) {
        (void)close(stage);
        return -1;
    }
    return stage;
}

int version_stage(struct version_home *home,
                  const struct tree *tree,
                  const struct version *base)
{
    struct writer writer = {.home = home, .base = base, .manifest = &tree->manifest};
    if (base->root < 0 && tree->count > FSYNCS_MAX) { // it is certain to need syncfs()
        writer.sync_count = FSYNCS_MAX;
    }
    home->staged_bytes = tree->count * ENTRY_BYTES;
    int stage = open_stage(home);
    if (stage < 0) {
        return errno;
    }
    (void)close(stage);
    int error = make_directory(&writer, home->state, VERSION_STAGED);
    int root = error == 0 ? disk_tree_open(home->state, VERSION_STAGED) : -1;
    if (root < 0) {
        return error != 0 ? error : errno;
    }
    error = fill(&writer, root, tree, MAKE_DIRECTORIES);
    error = error == 0 ? carry_all(&writer, root) : error;
    error = error == 0 ? fill(&writer, root, tree, WRITE_FILES) : error;
    error = error == 0 ? fill(&writer, root, tree, FINISH_DIRECTORIES) : error;
    error = error == 0 ? finish_directory(&writer, root, ".") : error;
    error =
        error == 0 && writer.sync_count > FSYNCS_MAX && syncfs(root) != 0 ? errno : error;
    (void)close(root);
    return error;
}

int version_name_stage(const struct version_home *home, uint64_t number)
{
    struct version_name name = version_name_of(number);
    bool is_named = renameat(home->state, VERSION_STAGED, home->root, name.text) == 0;
    return is_named && fsync(home->state) == 0 && fsync(home->root) == 0 ? 0 : errno;
}

void version_discard_stage(const struct version_home *home)
{
    (void)disk_tree_discard(home->state, STAGE);
}

/* ---- watchers ----------------------------------------------------------------------- */

struct waker {
    struct writer writer;
    int stage;
    bool is_last; // earlier versions have a watched inode only as a hard link
};

/* False: the file is as it was. The copy need not be durable: no reader survives a crash. */
static bool substitute(struct waker *waker, const struct disk_tree_entry *entry)
{
    const struct stat *status = &entry->status;
    const struct disk_tree_rights rights = {status->st_mode &
                                                waker->writer.home->rights.mode,
                                            status->st_uid, status->st_gid};
    struct cs_buffer content = {};
    (void)unlinkat(waker->stage, "copy", 0);
    bool is_done = disk_tree_read_file(entry->parent, entry->name,
                                       CONSENS_VALUE_BYTES_MAX, &content) &&
                   write_file(&waker->writer, waker->stage, "copy",
                              view_of_buffer(&content), rights) == 0 &&
                   renameat(waker->stage, "copy", entry->parent, entry->name) == 0;
    buffer_fini(&content);
    return is_done;
}

static int wake(void *context, const struct disk_tree_entry *entry)
{
    struct waker *waker = context;
    const struct stat *status = &entry->status;
    struct stat counterpart;
    bool is_replaced =
        S_ISREG(status->st_mode) && (waker->is_last || status->st_nlink > 1) &&
        tree_manifest_find(&waker->writer.base->manifest, entry->path) != nullptr &&
        (fstatat(entry->counterpart, entry->name, &counterpart, AT_SYMLINK_NOFOLLOW) !=
             0 ||
         counterpart.st_ino != status->st_ino);
    if (S_ISDIR(status->st_mode) || (is_replaced && !substitute(waker, entry))) {
        (void)utimensat(entry->parent, entry->name, nullptr, AT_SYMLINK_NOFOLLOW);
    }
    return S_ISDIR(status->st_mode) ? DISK_TREE_DESCEND : 0;
}

void version_wake_watchers(struct version_home *home,
                           uint64_t number,
                           const struct version *old,
                           const struct version *current)
{
    const struct writer writer = {.home = home, .base = old, .sync_count = FSYNCS_MAX};
    struct stat status;
    int root = disk_tree_open(home->root, version_name_of(number).text);
    if (root >= 0 && fstat(root, &status) == 0) {
        struct waker waker = {writer, open_stage(home), number == old->number};
        (void)disk_tree_walk(root, current->root, wake, nullptr, &waker);
        // The root's time tells when the version was replaced.
        const struct timespec times[] = {status.st_atim, status.st_mtim};
        (void)futimens(root, waker.is_last ? nullptr : times);
        (void)close(waker.stage);
        version_discard_stage(home);
    }
    // cppcheck-suppress invalidFunctionArg ; closing -1 does nothing
    (void)close(root);
}
