#include "node/rejoin_files.h"

#include "fs/owner.h"
#include "paxos/member.h"
#include "wal/fields.h"
#include "wal/restored.h"
#include "wal/superblock.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define ADMITTED_NAME "rejoin-admitted"
#define MOVING_NAME   "rejoin-moving"
#define OLD_NAME      "rejoin-old"
#define DROPPED_NAME  "rejoin-dropped"
#define KEPT_FORMAT   "before-rejoin-%u"

struct rejoin_path rejoin_path_of(const char *directory, const char *name)
{
    struct rejoin_path path;
    if (snprintf(path.text, sizeof path.text, "%s/%s", directory, name) >=
        REJOIN_PATH_BYTES) {
        path.text[0] = '\0';
    }
    return path;
}

static bool has(const char *directory, const char *name)
{
    return access(rejoin_path_of(directory, name).text, F_OK) == 0;
}

static int sync_directory(const char *directory)
{
    return files_sync_parent(rejoin_path_of(directory, "file").text);
}

static int rename_inside(const char *directory, const char *from, const char *to)
{
    int result =
        rename(rejoin_path_of(directory, from).text, rejoin_path_of(directory, to).text);
    return result == 0 ? sync_directory(directory) : errno;
}

static int make_inside(const char *directory, const char *name)
{
    owner_make_directory(directory, rejoin_path_of(directory, name).text);
    return has(directory, name) ? sync_directory(directory) : errno;
}

/* Moves the files of a node to `to`, or deletes every file if that is NULL. */
static int sweep(const char *from, const char *to)
{
    DIR *listing = opendir(from);
    if (listing == NULL) {
        return errno;
    }
    int error = 0;
    while (error == 0) {
        errno = 0;
        // No other thread has this listing, so readdir() is safe.
        // cppcheck-suppress readdirCalled
        const struct dirent *entry = readdir(listing); // NOLINT(concurrency-mt-unsafe)
        if (entry == NULL) {
            error = errno;
            break;
        }
        const char *name = entry->d_name;
        const struct rejoin_path path = rejoin_path_of(from, name);
        if (to == NULL && strcmp(name, ".") != 0 && strcmp(name, "..") != 0) {
            error = unlink(path.text) == 0 ? 0 : errno;
        } else if (to != NULL && restored_is_node_file(name)) {
            error = rename(path.text, rejoin_path_of(to, name).text) == 0 ? 0 : errno;
        }
    }
    (void)closedir(listing);
    error = error == 0 && to != NULL ? sync_directory(to) : error;
    return error == 0 ? sync_directory(from) : error;
}

static int delete_inside(const char *directory, const char *name)
{
    if (!has(directory, name)) {
        return 0;
    }
    const struct rejoin_path path = rejoin_path_of(directory, name);
    int error = sweep(path.text, NULL);
    error = error == 0 && rmdir(path.text) != 0 ? errno : error;
    return error == 0 ? sync_directory(directory) : error;
}

/* ---- superblocks ---- */

bool rejoin_read_cluster_id(const struct files *files, struct paxos_id *out_id)
{
    struct superblock_file file;
    struct superblock superblock = {0};
    superblock_init(&file, files);
    bool is_valid = superblock_read(&file, &superblock) == SUPERBLOCK_VALID;
    superblock_fini(&file);
    *out_id = superblock.config.cluster_id;
    return is_valid;
}

/* The caller holds the lock of the directory above. */
static bool
read_id_inside(const char *directory, const char *name, struct paxos_id *out_id)
{
    struct files files;
    char unused[FILES_NAME_BYTES];
    if (files_inspect_directory(&files, rejoin_path_of(directory, name).text, unused,
                                sizeof unused) != 0) {
        return false;
    }
    bool is_read = rejoin_read_cluster_id(&files, out_id);
    files_close_directory(&files);
    return is_read;
}

/* In another directory the files would count as a copy (M1). The next start records the new one. */
static int release_files(const char *successor)
{
    struct files files;
    char unused[FILES_NAME_BYTES];
    int error = -files_open_directory(&files, successor, unused, sizeof unused);
    if (error != 0) {
        return error;
    }
    struct superblock_file file;
    struct superblock superblock = {0};
    superblock_init(&file, &files);
    error = superblock_read(&file, &superblock) != SUPERBLOCK_VALID ? EIO
            : id_is_none(superblock.config.cluster_id)              ? ENOENT
                                                                    : 0;
    superblock.directory_id = 0;
    error = error == 0 ? superblock_write(&file, &superblock) : error;
    superblock_fini(&file);
    files_close_directory(&files);
    return error;
}

/* ---- the steps ---- */

bool rejoin_is_begun(const char *directory)
{
    return has(directory, REJOIN_SUCCESSOR_NAME) || has(directory, ADMITTED_NAME) ||
           has(directory, MOVING_NAME) || has(directory, OLD_NAME) ||
           has(directory, DROPPED_NAME);
}

int rejoin_make_successor(const char *directory)
{
    return make_inside(directory, REJOIN_SUCCESSOR_NAME);
}

int rejoin_commit(const char *directory)
{
    int error = release_files(rejoin_path_of(directory, REJOIN_SUCCESSOR_NAME).text);
    return error == 0 ? rename_inside(directory, REJOIN_SUCCESSOR_NAME, ADMITTED_NAME)
                      : error;
}

/* True if the old files hold nothing that the cluster of the new ones lacks. */
static bool is_obsolete(const char *directory)
{
    struct paxos_id old_id;
    struct paxos_id new_id;
    return read_id_inside(directory, OLD_NAME, &old_id) &&
           read_id_inside(directory, ADMITTED_NAME, &new_id) &&
           (id_is_none(old_id) || field_same_id(old_id, new_id));
}

/* Step 3. Old files that will be deleted get the name DROPPED_NAME. */
static int move_old_files(const char *directory)
{
    int error = 0;
    if (!has(directory, DROPPED_NAME)) {
        error = make_inside(directory, OLD_NAME);
        error = error == 0 ? sweep(directory, rejoin_path_of(directory, OLD_NAME).text)
                           : error;
        if (error == 0 && is_obsolete(directory)) {
            error = rename_inside(directory, OLD_NAME, DROPPED_NAME);
        }
    }
    return error == 0 ? rename_inside(directory, ADMITTED_NAME, MOVING_NAME) : error;
}

static int keep_old_files(const char *directory, struct rejoin_path *out_kept)
{
    char name[FILES_NAME_BYTES];
    unsigned number = 0;
    do {
        (void)snprintf(name, sizeof name, KEPT_FORMAT, ++number);
    } while (has(directory, name));
    *out_kept = rejoin_path_of(directory, name);
    return rename_inside(directory, OLD_NAME, name);
}

int rejoin_finish(const char *directory, struct rejoin_path *out_kept)
{
    out_kept->text[0] = '\0';
    int error = delete_inside(directory, REJOIN_SUCCESSOR_NAME);
    if (error == 0 && has(directory, ADMITTED_NAME)) {
        error = move_old_files(directory);
    }
    if (error == 0 && has(directory, MOVING_NAME)) {
        error = sweep(rejoin_path_of(directory, MOVING_NAME).text, directory);
        error = error == 0 ? delete_inside(directory, MOVING_NAME) : error;
    }
    if (error == 0 && has(directory, OLD_NAME)) {
        error = keep_old_files(directory, out_kept);
    }
    return error == 0 ? delete_inside(directory, DROPPED_NAME) : error;
}
