/*
 * version_store.c - manages the numbered versions to which `consens sync` points its link DIR. A
 * replaced version stays for a while, because a reader may still be in it. Beside the version v7,
 * v7.manifest lists the files that were written, and v7.origin records its first permissions.
 */
#include "cli/deliver/version_store.h"

#include "base/clock.h"
#include "base/text.h"
#include "cli/deliver/permissions.h"
#include "cli/output.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define ORIGIN ".origin"

enum {
    MANIFEST_BYTES_MAX = 64 * 1024 * 1024,
    ORIGIN_BYTES = 12,
};

struct version_store_name version_store_name_of(uint64_t number, const char *suffix)
{
    struct version_store_name name;
    (void)snprintf(name.text, sizeof name.text, "v%llu%s", (unsigned long long)number,
                   suffix);
    return name;
}

/* Accepts only the exact names that this file generates, so that others are left alone. 0: none. */
uint64_t version_store_number_of(const char *text, const char *suffix)
{
    uint64_t number = 0;
    bool is_name =
        text[0] == 'v' &&
        text_parse_u64(view_of(text + 1, strspn(text + 1, "0123456789")), &number) &&
        number < INT64_MAX &&
        strcmp(version_store_name_of(number, suffix).text, text) == 0;
    return is_name ? number : 0;
}

bool version_store_list_names(int parent,
                              const char *name,
                              void (*visit)(void *context, const char *name),
                              void *context)
{
    int directory = disk_tree_open(parent, name);
    DIR *listing = directory >= 0 ? fdopendir(directory) : NULL;
    if (listing == NULL) {
        (void)close(directory);
        return false;
    }
    const struct dirent *entry = NULL;
    // No other thread uses this DIR, so readdir() is safe.
    // cppcheck-suppress readdirCalled
    while ((entry = readdir(listing)) != NULL) { // NOLINT(concurrency-mt-unsafe)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) {
            visit(context, entry->d_name);
        }
    }
    (void)closedir(listing);
    return true;
}

/* ---- old versions ------------------------------------------------------------------- */

static void
read_manifest(const struct target_dir *dir, uint64_t number, struct cs_buffer *out)
{
    (void)disk_tree_read_file(dir->store,
                              version_store_name_of(number, VERSION_STORE_MANIFEST).text,
                              MANIFEST_BYTES_MAX, out);
}

/*
 * A reader can keep a version with flock(). Only files that match the manifest are deleted, so
 * local changes are never lost.
 */
void version_store_remove_version(const struct target_dir *dir, uint64_t number)
{
    struct version_store_name name = version_store_name_of(number, "");
    int root = disk_tree_open(dir->store, name.text);
    if (root < 0 || flock(root, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) {
        struct cs_buffer manifest = {0};
        read_manifest(dir, number, &manifest);
        disk_tree_remove(root, view_of_buffer(&manifest));
        buffer_fini(&manifest);
        if (unlinkat(dir->store, name.text, AT_REMOVEDIR) != 0 && errno != ENOENT) {
            report_line("sync",
                        "%s%s/%s has local changes; delete it if you do not need them",
                        dir->parent_path, dir->store_name, name.text);
        }
        (void)unlinkat(dir->store, version_store_name_of(number, ORIGIN).text, 0);
        (void)unlinkat(dir->store,
                       version_store_name_of(number, VERSION_STORE_MANIFEST).text, 0);
    }
    (void)close(root);
}

static void raise_number(void *context, const char *name)
{
    uint64_t *highest = context;
    uint64_t number = version_store_number_of(name, "");
    *highest = number > *highest ? number : *highest;
}

struct pruning {
    const struct target_dir *dir;
    uint64_t current;
    int64_t keep_s;
};

static void prune_name(void *context, const char *name)
{
    const struct pruning *pruning = context;
    uint64_t number = version_store_number_of(name, VERSION_STORE_MANIFEST);
    struct stat status;
    if (number != 0 && number != pruning->current &&
        fstatat(pruning->dir->store, name, &status, AT_SYMLINK_NOFOLLOW) == 0 &&
        (number + TARGET_DIR_VERSIONS_MAX <= pruning->current ||
         llabs(clock_wall_s() - status.st_mtime) >= pruning->keep_s)) {
        version_store_remove_version(pruning->dir, number);
    }
}

/*
 * Removes the versions that were replaced `keep_s` ago, or are too many. It syncs the link first:
 * otherwise a crash could make it point to a removed version.
 */
int version_store_prune(struct target_dir *dir, uint64_t current, int64_t keep_s)
{
    struct pruning pruning = {.dir = dir, .current = current, .keep_s = keep_s};
    if (current == 0) { // the newest version has the permissions for the next
        (void)version_store_list_names(dir->store, ".", raise_number, &pruning.current);
    }
    if (!dir->is_durable && fsync(dir->parent) != 0) {
        return errno;
    }
    dir->is_durable = true;
    (void)version_store_list_names(dir->store, ".", prune_name, &pruning);
    return 0;
}

/* ---- the present version ------------------------------------------------------------ */

/* Writes a bookkeeping file, such as a manifest, and syncs it: a restart depends on its content. */
int version_store_write_note(const struct target_dir *dir,
                             const char *name,
                             struct cs_view content)
{
    int file = openat(dir->store, name,
                      O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (file < 0) {
        return errno;
    }
    int error = output_write_all(file, content.data, content.bytes);
    error = error == 0 && fsync(file) != 0 ? errno : error;
    (void)close(file);
    return error;
}

/*
 * Records a version's first permissions, so that read_origin() can detect an administrator's edit.
 */
int version_store_write_origin(const struct target_dir *dir,
                               uint64_t number,
                               int root,
                               bool is_copied)
{
    uint8_t origin[ORIGIN_BYTES] = {0};
    uint64_t digest = 0;
    int error = permissions_digest(root, &digest);
    store_u64(origin, digest);
    store_u32(origin + 8, is_copied ? 0 : disk_tree_directory_mode(dir->file_mode));
    return error != 0
               ? error
               : version_store_write_note(dir, version_store_name_of(number, ORIGIN).text,
                                          view_of(origin, sizeof origin));
}

/*
 * Gives an old version the present permissions, or else makes it private. It may hold the same
 * secrets, so a reader who is excluded from DIR must be excluded here too.
 */
static void protect_name(void *context, const char *name)
{
    const struct version_store_present *present = context;
    uint64_t number = version_store_number_of(name, "");
    int root = number != 0 && number != present->number
                   ? disk_tree_open(present->dir->store, name)
                   : -1;
    if (root >= 0 && permissions_copy(present->base.root, root, 0) != 0) {
        (void)fchmod(root, S_IRWXU);
    }
    (void)close(root);
}

/*
 * Finds out whether an administrator chose the permissions of base.root. If so, the next version
 * copies them (`is_model`); otherwise they follow from --mode. `number` is the version of
 * base.root, or 0 for a directory that the administrator has made.
 */
static void read_origin(struct version_store_present *present, uint64_t number)
{
    const struct target_dir *dir = present->dir;
    struct disk_tree_base *base = &present->base;
    mode_t mode = disk_tree_directory_mode(dir->file_mode);
    struct cs_buffer origin = {0};
    struct stat status;
    (void)disk_tree_read_file(dir->store, version_store_name_of(number, ORIGIN).text,
                              ORIGIN_BYTES, &origin);
    if (origin.bytes == ORIGIN_BYTES) {
        bool is_edited = load_u64(origin.data) != present->permissions;
        mode_t first_mode = load_u32(origin.data + 8);
        base->is_model = is_edited || first_mode == 0;
        present->has_other_permissions =
            is_edited || (!base->is_model && first_mode != mode);
    } else if (number == 0) {
        base->is_model = true;
        present->has_other_permissions = true;
    } else { // release 0.6.0 wrote no origin; other modes of the files mean a new --mode
        base->is_model =
            !permissions_are_inherited(base->root, dir->store) ||
            (fstat(base->root, &status) == 0 && (status.st_mode & 0777) != mode &&
             !present->survey.has_other_mode);
        present->has_other_permissions = base->is_model;
        (void)version_store_write_origin(dir, number, base->root, base->is_model);
    }
    buffer_fini(&origin);
}

/*
 * Compares DIR with the tree, so that the caller can decide whether a new version is needed, and
 * opens the directory on which that version would be based.
 */
int version_store_open_present(const struct target_dir *dir,
                               uint64_t current,
                               const struct tree *tree,
                               struct version_store_present *out)
{
    *out = (struct version_store_present){.dir = dir,
                                          .number = current,
                                          .highest = current,
                                          .is_changed = true};
    (void)version_store_list_names(dir->store, ".", raise_number, &out->highest);
    uint64_t number = current != 0 ? current : out->highest;
    int made = current == 0 ? disk_tree_open(dir->parent, dir->name) : -1;
    out->base.root =
        made >= 0 ? made
                  : disk_tree_open(dir->store, version_store_name_of(number, "").text);
    if (out->base.root < 0) {
        return errno == ENOENT || errno == ENOTDIR ? 0 : errno;
    }
    int error = permissions_digest(out->base.root, &out->permissions);
    if (error != 0) {
        return error;
    }
    if (current != 0) {
        read_manifest(dir, current, &out->manifest);
        struct cs_view manifest = view_of_buffer(&out->manifest);
        out->survey = disk_tree_inspect(out->base.root, manifest, dir->file_mode);
        // An added file causes no reload, because the reload itself may have added it.
        out->is_changed = !out->survey.is_intact ||
                          view_compare(manifest, view_of_buffer(&tree->manifest)) != 0;
    }
    read_origin(out, made >= 0 ? 0 : number);
    if (out->has_other_permissions) {
        (void)version_store_list_names(dir->store, ".", protect_name, out);
    }
    return 0;
}

void version_store_close_present(struct version_store_present *present)
{
    (void)close(present->base.root);
    buffer_fini(&present->manifest);
}
