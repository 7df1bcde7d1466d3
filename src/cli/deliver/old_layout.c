#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): renameat2

#include "cli/deliver/old_layout.h"

#include "base/fs/files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { MANIFEST_BYTES_MAX = 64 * 1024 * 1024, ORIGIN_BYTES = 12 };

struct conversion {
    const char *path;
    char store_path[PATH_MAX + NAME_MAX];
    int store;
    uint64_t number;          // of the current version
    struct cs_buffer digests; // an old manifest
    const struct tree *tree;
    struct version_home home;
    struct version first;
};

static void find_store(struct conversion *conversion)
{
    const char *path = conversion->path;
    const char *name = strrchr(path, '/') != nullptr ? strrchr(path, '/') + 1 : path;
    (void)snprintf(conversion->store_path, sizeof conversion->store_path,
                   "%.*s.%s.consens", (int)(name - path), path, name);
    conversion->store = disk_tree_open(AT_FDCWD, conversion->store_path);
}

static struct version_name name_of(uint64_t number, const char *suffix)
{
    struct version_name name;
    (void)snprintf(name.text, sizeof name.text, "v%llu%s", (unsigned long long)number,
                   suffix);
    return name;
}

/* False: the version has no manifest, because only local edits are left of it. */
static bool read_digests(struct conversion *conversion, uint64_t number)
{
    conversion->digests.bytes = 0;
    return number != 0 &&
           disk_tree_read_file(conversion->store, name_of(number, ".manifest").text,
                               MANIFEST_BYTES_MAX, &conversion->digests);
}

static int compare_digests(const void *left, const void *right)
{
    return memcmp(left, right, TREE_DIGEST_BYTES);
}

static bool was_written(const struct conversion *conversion, struct tree_digest digest)
{
    size_t count = conversion->digests.bytes / sizeof digest;
    return count > 0 && bsearch(&digest, conversion->digests.data, count, sizeof digest,
                                compare_digests) != nullptr;
}

/* ---- the current version ------------------------------------------------------------ */

static int raise_number(void *context, const struct disk_tree_entry *entry)
{
    struct conversion *conversion = context;
    uint64_t number = version_number_of(entry->name, "v");
    if (number > conversion->number && S_ISDIR(entry->status.st_mode) &&
        read_digests(conversion, number)) {
        conversion->number = number;
    }
    return 0;
}

/* If DIR is missing, the newest version has its permissions. ENOTDIR: it is another link. */
static int find_current(struct conversion *conversion)
{
    char link[PATH_MAX] = "";
    char start[NAME_MAX + sizeof "/v"];
    const char *slash = strrchr(conversion->store_path, '/');
    (void)snprintf(start, sizeof start, "%.255s/v",
                   slash != nullptr ? slash + 1 : conversion->store_path);
    if (readlink(conversion->path, link, sizeof link - 1) >= 0) {
        conversion->number = version_number_of(link, start);
        return conversion->number != 0 ? 0 : ENOTDIR;
    }
    return errno == ENOENT ? disk_tree_each(conversion->store, raise_number, conversion)
                           : 0;
}

static int record_deleted_key(void *context, const struct disk_tree_entry *entry)
{
    struct conversion *conversion = context;
    struct tree_digest digest = disk_tree_digest(entry->parent, entry->name, entry->path);
    if (!was_written(conversion, digest)) {
        return 0;
    }
    if (tree_manifest_find(&conversion->tree->manifest, entry->path) == nullptr) {
        tree_manifest_add(&conversion->first.manifest, entry->path, digest);
    }
    return S_ISDIR(entry->status.st_mode) ? DISK_TREE_DESCEND : 0;
}

/* The old manifest has no paths, so they come from the keys and from the unedited files. */
static int write_manifest(struct conversion *conversion)
{
    const struct tree *tree = conversion->tree;
    for (size_t i = 0; i < tree->count; i++) {
        const struct tree_node *node = &tree->nodes[i];
        struct tree_digest digest = node->digest;
        if (!was_written(conversion, digest)) {
            char path[TREE_PATH_BYTES_MAX + 1];
            (void)snprintf(path, sizeof path, "%.*s", (int)node->path.bytes,
                           (const char *)node->path.data);
            digest = disk_tree_digest(conversion->home.root, path, node->path);
            digest = was_written(conversion, digest) ? digest : (struct tree_digest){};
        }
        tree_manifest_add(&conversion->first.manifest, node->path, digest);
    }
    int error = disk_tree_each(conversion->home.root, record_deleted_key, conversion);
    tree_manifest_sort(&conversion->first.manifest);
    return error == 0 ? version_write_manifest(&conversion->home, &conversion->first)
                      : error;
}

static int copy_notes(const struct conversion *conversion)
{
    int state = conversion->home.state;
    struct cs_buffer origin = {};
    int error = disk_tree_has(conversion->store, "reload")
                    ? disk_tree_write_note(state, "reload", view_of_text(""))
                    : 0;
    (void)disk_tree_read_file(conversion->store,
                              name_of(conversion->number, ".origin").text, ORIGIN_BYTES,
                              &origin);
    if (error == 0 && origin.bytes == ORIGIN_BYTES) {
        error = disk_tree_write_note(state, "mode", view_of(origin.data + 8, 4));
    }
    buffer_fini(&origin);
    return error;
}

/* Makes an empty first version, whose manifest lists the entries that are to move there. */
static int begin_layout(struct conversion *conversion)
{
    struct version_home *home = &conversion->home;
    struct version_name name = version_name_of(1);
    (void)read_digests(conversion, conversion->number);
    conversion->first = (struct version){.number = 1, .root = -1};
    int error = write_manifest(conversion);
    version_close(&conversion->first);
    error = error == 0 ? copy_notes(conversion) : error;
    error = error == 0
                ? version_stage(home, &(struct tree){}, &(struct version){.root = -1})
                : error;
    error = error == 0 ? version_name_stage(home, 1) : error;
    if (error == 0 &&
        (symlinkat(name.text, home->root, VERSION_LINK) != 0 || fsync(home->root) != 0)) {
        error = errno;
    }
    return error;
}

/* Puts `from` in the place of the link `to`, and the link in its place if the file system can. */
static int exchange(int from_parent, const char *from, int to_parent, const char *to)
{
    if (renameat2(from_parent, from, to_parent, to, RENAME_EXCHANGE) == 0) {
        return 0;
    }
    bool is_replaced = (errno == EINVAL || errno == ENOSYS || errno == ENOENT) &&
                       (unlinkat(to_parent, to, 0) == 0 || errno == ENOENT) &&
                       renameat(from_parent, from, to_parent, to) == 0;
    return is_replaced ? 0 : errno;
}

static int move_name(void *context, const struct disk_tree_entry *entry)
{
    const struct conversion *conversion = context;
    struct version_name link = version_link_to(entry->name);
    if (tree_manifest_find(&conversion->first.manifest, entry->path) == nullptr ||
        version_is_linked(&conversion->home, entry->name)) {
        return 0;
    }
    if (symlinkat(link.text, entry->counterpart, entry->name) != 0 && errno != EEXIST) {
        return errno;
    }
    int error = exchange(entry->parent, entry->name, entry->counterpart, entry->name);
    return error == 0 && symlinkat(link.text, entry->parent, entry->name) != 0 &&
                   errno != EEXIST
               ? errno
               : error;
}

static int convert_version(struct conversion *conversion, mode_t file_mode)
{
    struct version_home *home = &conversion->home;
    struct version_name name = name_of(conversion->number, "");
    home->root = disk_tree_open(conversion->store, name.text);
    int error = home->root >= 0 ? version_open_state(home) : errno;
    error = error == 0 ? version_read_rights(home, file_mode) : error;
    error = error == 0 && !disk_tree_has(home->root, VERSION_LINK)
                ? begin_layout(conversion)
                : error;
    if (error == 0) {
        version_open(home, 1, &conversion->first);
        error = disk_tree_walk(home->root, conversion->first.root, move_name, nullptr,
                               conversion);
        error =
            error == 0 && (fsync(conversion->first.root) != 0 || fsync(home->root) != 0)
                ? errno
                : error;
        version_close(&conversion->first);
    }
    (void)close(home->state);
    (void)close(home->root);
    error = error == 0
                ? exchange(conversion->store, name.text, AT_FDCWD, conversion->path)
                : error;
    return error == 0 ? files_sync_parent(conversion->store_path) : error;
}

/* ---- the rest of the store ---------------------------------------------------------- */

static int remove_entry(void *context, const struct disk_tree_entry *entry)
{
    (void)context;
    (void)unlinkat(entry->parent, entry->name,
                   S_ISDIR(entry->status.st_mode) ? AT_REMOVEDIR : 0);
    return 0;
}

static int remove_written(void *context, const struct disk_tree_entry *entry)
{
    if (!was_written(context,
                     disk_tree_digest(entry->parent, entry->name, entry->path))) {
        return 0;
    }
    return S_ISDIR(entry->status.st_mode) ? DISK_TREE_DESCEND
                                          : remove_entry(context, entry);
}

/* Local edits stay. A manifest is removed only by the second pass, after its version. */
static int remove_version(void *context, const struct disk_tree_entry *entry)
{
    struct conversion *conversion = context;
    int root = disk_tree_open(entry->parent, entry->name);
    if (root >= 0 && read_digests(conversion, version_number_of(entry->name, "v"))) {
        (void)disk_tree_walk(root, -1, remove_written, remove_entry, conversion);
    }
    (void)close(root);
    return 0;
}

static int remove_note(void *context, const struct disk_tree_entry *entry)
{
    return strcmp(entry->name, "lock") != 0 ? remove_entry(context, entry) : 0;
}

static void remove_store(struct conversion *conversion)
{
    (void)disk_tree_discard(conversion->store, "new");
    (void)disk_tree_discard(conversion->store, "check");
    (void)disk_tree_each(conversion->store, remove_version, conversion);
    (void)disk_tree_each(conversion->store, remove_note, nullptr);
    (void)unlinkat(conversion->store, "lock", 0);
    if (rmdir(conversion->store_path) != 0) {
        report_line(
            "sync",
            "%s is unused, but has local edits; delete it if you do not need them",
            conversion->store_path);
    }
}

int old_layout_convert(const char *path, const struct tree *tree, mode_t file_mode)
{
    struct conversion conversion = {.path = path, .tree = tree, .home = {.state = -1}};
    struct stat status;
    int lock = -1;
    find_store(&conversion);
    if (!disk_tree_has(conversion.store, "lock")) {
        (void)close(conversion.store);
        return 0;
    }
    int error = fstat(conversion.store, &status) == 0 && status.st_uid == geteuid()
                    ? disk_tree_lock(conversion.store, &lock)
                    : EPERM;
    error = error == 0 ? find_current(&conversion) : error;
    error = error == 0 && conversion.number != 0 ? convert_version(&conversion, file_mode)
                                                 : error;
    if (error == 0) {
        remove_store(&conversion);
    }
    (void)close(lock);
    (void)close(conversion.store);
    buffer_fini(&conversion.digests);
    return error;
}
