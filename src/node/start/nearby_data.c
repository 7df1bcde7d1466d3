#include "node/start/nearby_data.h"

#include "base/check.h"
#include "base/text.h"
#include "engine/replica/origin.h"
#include "engine/wal/small_files.h"
#include "engine/wal/snapshot_files.h"
#include "engine/wal/superblock.h"
#include "node/datadir/inspect.h"
#include "node/start/offline_replay.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    PATH_BYTES = 4096 + 2 * NEARBY_DATA_PATH_BYTES,
    NAMES_MAX =
        4096, // read for one pattern, so that a huge directory cannot delay the start
    // A larger directory counts as written without a replay, which would delay the start.
    UNWRITTEN_SLOTS_MAX = 256,
    UNWRITTEN_SNAPSHOT_BYTES_MAX = 64 * 1024,
};

#define DEFAULT_NAMES "consens-data*"

struct path {
    char text[PATH_BYTES];
};

/* A path that is too long becomes "", which does not exist. */
static struct path path_of(const char *directory, const char *name)
{
    struct path path;
    if (snprintf(path.text, sizeof path.text, "%s/%s", directory, name) >= PATH_BYTES) {
        path.text[0] = '\0';
    }
    return path;
}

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

/* ---- one directory ---- */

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

/* Returns the path if `consens server` was given etcd's data, beside which it would start empty. */
const char *nearby_data_find_etcd(const struct settings *settings)
{
    return settings->as_etcd.is_on                         ? NULL
           : nearby_data_is_etcd(settings->data)           ? settings->data
           : nearby_data_is_etcd(settings->data_directory) ? settings->data_directory
                                                           : NULL;
}

/* A node locks its directory, and etcd its database. */
static bool is_locked(const char *path)
{
    int handle = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (handle < 0) {
        return false;
    }
    bool is_held = flock(handle, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    (void)close(handle);
    return is_held;
}

bool nearby_data_is_unused(const struct settings *settings,
                           const struct nearby_directory *neighbor)
{
    const struct path path = path_of(settings->data_directory, neighbor->path);
    if (neighbor->is_etcd) {
        return nearby_data_is_etcd(path.text) &&
               !is_locked(path_of(path.text, "member/snap/db").text) &&
               !is_locked(path_of(path.text, "member/consens").text) &&
               !is_locked(path_of(path.text, "consens").text);
    }
    return nearby_data_is_node(path.text) && !is_locked(path.text);
}

static bool is_small(const char *directory, const struct superblock *superblock)
{
    char name[FILES_NAME_BYTES];
    struct stat snapshot = {0};
    snapshot_name(name, SNAPSHOT_FINISHED, superblock->base.slot);
    (void)stat(path_of(directory, name).text, &snapshot); // the replay misses it too
    return superblock->length <= superblock->base.slot + UNWRITTEN_SLOTS_MAX &&
           snapshot.st_size <= UNWRITTEN_SNAPSHOT_BYTES_MAX;
}

/*
 * True if the whole log gives the initial state. The digest covers the revision and the last ids of
 * sessions and users, so deleted data counts too. Only a cluster's only member can prove
 * that: any other may lag.
 */
static bool is_unwritten(const struct files *files, const struct superblock *superblock)
{
    struct offline_replay replay;
    struct error unused = {0};
    if (superblock->config.member_count != 1 || superblock->config.is_joining != 0 ||
        origin_is_one(superblock->base.origin) ||
        datadir_find_kept(files).text[0] != '\0' ||
        offline_replay_read_files(files, &replay, &unused) != 0) {
        return false;
    }
    kv_destroy(&replay.kv);
    struct kv *initial = kv_new();
    CHECK(initial != NULL);
    const struct cs_digest digest = kv_digest(initial);
    kv_destroy(&initial);
    return !replay.is_torn && replay.damage.text[0] == '\0' &&
           memcmp(&replay.head.state, &digest, sizeof digest) == 0;
}

/* False if the node was never part of a cluster, or never written to. In doubt, it has data. */
static bool has_node_data(const char *directory, struct paxos_id *out_cluster_id)
{
    struct files files;
    char unused[FILES_NAME_BYTES];
    if (files_inspect_directory(&files, directory, unused, sizeof unused) != 0) {
        return true;
    }
    struct superblock superblock;
    bool has_data = true;
    if (datadir_read_superblock(&files, &superblock)) {
        *out_cluster_id = superblock.config.cluster_id;
        has_data =
            (superblock.config.member_count > 0 ||
             origin_is_one(superblock.base.origin)) &&
            !(is_small(directory, &superblock) && is_unwritten(&files, &superblock));
    }
    files_close_directory(&files);
    return has_data;
}

/* ---- the search ---- */

struct search {
    const struct settings *settings;
    struct nearby_data *found;
    bool takes_etcd;
    uint32_t budget;
};

static bool is_found(const struct search *search, const char *directory)
{
    struct stat wanted;
    struct stat known;
    if (stat(directory, &wanted) != 0) {
        return false;
    }
    for (uint32_t i = 0; i < search->found->count; i++) {
        const struct path path =
            path_of(search->settings->data_directory, search->found->items[i].path);
        if (stat(path.text, &known) == 0 && known.st_dev == wanted.st_dev &&
            known.st_ino == wanted.st_ino) {
            return true;
        }
    }
    return false;
}

static void add_if_data(struct search *search, const char *relative)
{
    struct nearby_directory neighbor = {0};
    const struct path path = path_of(search->settings->data_directory, relative);
    if (search->found->count == NEARBY_DATA_MAX ||
        strlen(relative) >= sizeof neighbor.path || strchr(relative, '\n') != NULL) {
        return;
    }
    memcpy(neighbor.path, relative, strlen(relative) + 1);
    neighbor.is_etcd = !nearby_data_is_node(path.text);
    bool has_data = neighbor.is_etcd
                        ? search->takes_etcd && nearby_data_is_etcd(path.text)
                        : has_node_data(path.text, &neighbor.cluster_id);
    if (has_data && !is_found(search, path.text)) {
        search->found->items[search->found->count++] = neighbor;
    }
}

/* The node's own directory is locked, so it is never taken. */
static void visit(struct search *search, const char *relative)
{
    uint32_t count = search->found->count;
    add_if_data(search, relative);
    if (search->found->count > count &&
        !nearby_data_is_unused(search->settings, &search->found->items[count])) {
        search->found->count = count;
    }
}

static void
visit_matches(struct search *search, const char *relative, const char *pattern)
{
    DIR *listing = opendir(path_of(search->settings->data_directory, relative).text);
    const char *name = NULL;
    while ((name = next_match(listing, pattern, &search->budget)) != NULL) {
        visit(search, path_of(relative, name).text);
    }
    close_listing(listing);
}

static void
visit_inside_matches(struct search *search, const char *relative, const char *pattern)
{
    DIR *listing = opendir(path_of(search->settings->data_directory, relative).text);
    const char *name = NULL;
    while ((name = next_match(listing, pattern, &search->budget)) != NULL) {
        visit_matches(search, path_of(relative, name).text, "*");
    }
    close_listing(listing);
}

void nearby_data_find(const struct settings *settings, struct nearby_data *out)
{
    bool is_named = strcmp(settings->data, settings->data_directory) != 0;
    const char *data = is_named ? ".." : ".";
    const char *above = is_named ? "../.." : "..";
    struct search search = {settings, out, .takes_etcd = true, .budget = NAMES_MAX};
    out->count = 0;
    if (settings->as_etcd.is_on) { // the directory is DATA-DIR/member/consens
        visit(&search, "../../..");
        visit_matches(&search, "../..", "*");
    }
    // DATA is one level too low or too high, or the node has another name.
    visit(&search, above);
    visit_matches(&search, data, "*");
    // etcd's directory elsewhere is normal after a migration.
    search.takes_etcd = false;
    visit(&search, data);
    search.budget = NAMES_MAX;
    visit_inside_matches(&search, data, "*");
    // The node has another port, or it has got or lost a name.
    search.budget = NAMES_MAX;
    visit_matches(&search, above, is_named ? DEFAULT_NAMES : "*");
    search.budget = NAMES_MAX;
    visit_inside_matches(&search, above, DEFAULT_NAMES);
    if (is_named) {
        visit(&search, path_of(above, settings->nodes[settings->node_index].name).text);
    }
}

/* ---- the file ---- */

int nearby_data_store(const struct files *files, const struct nearby_data *nearby)
{
    if (nearby->count == 0) {
        int error = -files->remove_file(files->context, NEARBY_DATA_NAME);
        return error == ENOENT ? 0 : error;
    }
    struct cs_buffer text = {0};
    for (uint32_t i = 0; i < nearby->count; i++) {
        text_append(&text, nearby->items[i].path);
        text_append(&text, "\n");
    }
    int error = small_file_replace(files, NEARBY_DATA_NAME, view_of_buffer(&text));
    buffer_fini(&text);
    return error;
}

void nearby_data_load(const struct settings *settings, struct nearby_data *out)
{
    struct search search = {settings, out, .takes_etcd = true};
    char line[NEARBY_DATA_PATH_BYTES + 1];
    out->count = 0;
    FILE *file = fopen(path_of(settings->data_directory, NEARBY_DATA_NAME).text, "re");
    if (file == NULL) {
        return;
    }
    for (uint32_t i = 0; i < NEARBY_DATA_MAX && fgets(line, sizeof line, file) != NULL;
         i++) {
        line[strcspn(line, "\n")] = '\0';
        if (line[0] != '\0') {
            add_if_data(&search, line);
        }
    }
    (void)fclose(file);
}

bool nearby_data_are_stored(const struct settings *settings)
{
    return has(settings->data_directory, NEARBY_DATA_NAME);
}
