#include "node/start/nearby_data.h"

#include "base/fs/path.h"
#include "engine/wal/superblock.h"
#include "node/datadir/inspect.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    // Read for one pattern, so that a huge directory cannot delay the start.
    NAMES_MAX = 4096,
};

static bool has(const char *directory, const char *name)
{
    return access(path_of(directory, name).text, F_OK) == 0;
}

/* Returns NULL at the end of the directory, or when the budget is used up. */
static const char *next_match(DIR *listing, const char *pattern, uint32_t *budget)
{
    while (listing != NULL && *budget > 0) {
        (*budget)--;
        // No other thread has this listing, so readdir() is safe.
        // cppcheck-suppress readdirCalled
        const struct dirent *entry = readdir(listing); // NOLINT(concurrency-mt-unsafe)
        if (entry == NULL) {
            break;
        }
        if (fnmatch(pattern, entry->d_name, FNM_PERIOD) == 0) {
            return entry->d_name;
        }
    }
    return NULL;
}

static void close_listing(DIR *listing)
{
    if (listing != NULL) {
        (void)closedir(listing);
    }
}

bool nearby_data_is_same(const char *left, const char *right)
{
    struct stat first;
    struct stat second;
    return stat(left, &first) == 0 && stat(right, &second) == 0 &&
           first.st_dev == second.st_dev && first.st_ino == second.st_ino;
}

static bool has_etcd_log(const char *directory)
{
    uint32_t budget = NAMES_MAX;
    DIR *listing = opendir(directory);
    bool has_log = next_match(listing,
                              "0???????????????"
                              "-0???????????????.wal",
                              &budget) != NULL;
    close_listing(listing);
    return has_log;
}

/* True for the folder `member` of etcd's data-dir, before or after a takeover. */
bool nearby_data_is_member(const char *directory)
{
    return has(directory, "snap/db") ||
           (has(directory, "snap") && has(directory, "consens/" SUPERBLOCK_NAME));
}

bool nearby_data_is_etcd(const char *directory)
{
    // etcd closes `member` to other users.
    bool is_closed =
        has(directory, "member") && !has(directory, "member/.") && errno == EACCES;
    return is_closed || has(directory, "member/snap") || has(directory, "member/wal") ||
           has(directory, "member/consens/" SUPERBLOCK_NAME) ||
           nearby_data_is_member(directory) ||
           has_etcd_log(path_of(directory, "wal").text) ||
           (has(directory, "db") && has(directory, "../snap/db")) ||
           has_etcd_log(directory);
}

bool nearby_data_is_node(const char *directory)
{
    return has(directory, SUPERBLOCK_NAME);
}

/* Subdirectories count too: a replacement of the files may have moved the superblock there. */
static bool has_node_files(const char *directory)
{
    struct files files;
    struct datadir_listing listing = {0};
    char unused[FILES_NAME_BYTES];
    if (files_inspect_directory(&files, directory, unused, sizeof unused) == 0) {
        (void)datadir_list(&files, &listing);
        files_close_directory(&files);
    }
    return nearby_data_is_node(directory) || !datadir_is_settled(&listing) ||
           listing.kept[KEPT_RECOVERY] > 0 || listing.kept[KEPT_REJOIN] > 0;
}

/* Also looks one level down, because `consens server` keeps a node's files in DATA/NAME. */
bool nearby_data_has_node(const char *directory)
{
    uint32_t budget = NAMES_MAX;
    DIR *listing = opendir(directory);
    const char *name = ".";
    while (name != NULL && !has_node_files(path_of(directory, name).text)) {
        name = next_match(listing, "*", &budget);
    }
    bool has_node = name != NULL;
    close_listing(listing);
    return has_node;
}

bool nearby_data_is_around_node(const char *directory)
{
    return !has_node_files(directory) && nearby_data_has_node(directory);
}

/* Returns the path if `consens server` was given etcd's data, beside which it would start empty. */
const char *nearby_data_find_etcd(const struct settings *settings)
{
    return settings->as_etcd.is_on                         ? NULL
           : nearby_data_is_etcd(settings->data)           ? settings->data
           : nearby_data_is_etcd(settings->data_directory) ? settings->data_directory
                                                           : NULL;
}
