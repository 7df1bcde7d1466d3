#include "node/start/nearby_data.h"

#include "base/fs/path.h"
#include "engine/wal/superblock.h"
#include "node/datadir/inspect.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <string.h>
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
    while (listing != nullptr && *budget > 0) {
        (*budget)--;
        // No other thread has this listing, so readdir() is safe.
        // cppcheck-suppress readdirCalled
        const struct dirent *entry = readdir(listing); // NOLINT(concurrency-mt-unsafe)
        if (entry == nullptr) {
            break;
        }
        if (fnmatch(pattern, entry->d_name, 0) == 0 && strcmp(entry->d_name, ".") != 0 &&
            strcmp(entry->d_name, "..") != 0) {
            return entry->d_name;
        }
    }
    return nullptr;
}

static void close_listing(DIR *listing)
{
    if (listing != nullptr) {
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
                              &budget) != nullptr;
    close_listing(listing);
    return has_log;
}

/* True for the folder `member` of etcd's data-dir, before or after a takeover. */
bool nearby_data_is_member(const char *directory)
{
    return has(directory, "snap/db") ||
           (has(directory, "snap") && has(directory, "consens/" SUPERBLOCK_NAME));
}

/* True for a data-dir of etcd, or of a node that runs as etcd. */
static bool is_data_dir(const char *directory)
{
    // etcd closes `member` to other users.
    bool is_closed =
        has(directory, "member") && !has(directory, "member/.") && errno == EACCES;
    return is_closed || has(directory, "member/snap") || has(directory, "member/wal") ||
           has(directory, "member/consens/" SUPERBLOCK_NAME);
}

bool nearby_data_is_etcd(const char *directory)
{
    return is_data_dir(directory) || nearby_data_is_member(directory) ||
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
    struct datadir_listing listing = {};
    char unused[FILES_NAME_BYTES];
    if (files_inspect_directory(&files, directory, unused, sizeof unused) == 0) {
        (void)datadir_list(&files, &listing);
        files_close_directory(&files);
    }
    return nearby_data_is_node(directory) || !datadir_is_settled(&listing) ||
           listing.kept[KEPT_RECOVERY] > 0 || listing.kept[KEPT_REJOIN] > 0;
}

/* Returns the path if `consens server` was given etcd's data, beside which it would start empty. */
const char *nearby_data_find_etcd(const struct settings *settings)
{
    return settings->as_etcd.is_on                         ? nullptr
           : nearby_data_is_etcd(settings->data)           ? settings->data
           : nearby_data_is_etcd(settings->data_directory) ? settings->data_directory
                                                           : nullptr;
}

/* ---- the neighbors of an empty directory ---- */

static bool holds_data(const char *directory)
{
    return is_data_dir(directory) || has_node_files(directory);
}

/* By its name, because the directory may not exist yet. */
static struct path parent_of(const char *directory)
{
    struct path path = path_of(directory, "");
    size_t bytes = strlen(path.text);
    while (bytes > 0 && path.text[bytes - 1] == '/') {
        path.text[--bytes] = '\0';
    }
    char *slash = strrchr(path.text, '/');
    const char *name = slash != nullptr ? slash + 1 : path.text;
    if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0) {
        return path_of(directory, "..");
    }
    if (slash == nullptr) {
        return (struct path){"."};
    }
    slash[slash == path.text] = '\0'; // the root keeps its slash
    return path;
}

/* A node that joins may have the folder `member` moved aside, as etcd's users do. */
static bool find_child(const char *directory, bool is_join, struct path *out)
{
    uint32_t budget = NAMES_MAX;
    DIR *listing = opendir(directory);
    const char *name = nullptr;
    do {
        name = next_match(listing, "*", &budget);
        *out = path_of(directory, name != nullptr ? name : "");
    } while (name != nullptr && !holds_data(out->text) &&
             (is_join || !nearby_data_is_member(out->text)));
    close_listing(listing);
    return name != nullptr;
}

/* Each program reads only its own layout. */
static bool find_other_layout(const struct settings *settings, struct error *out)
{
    const char *etcd = nearby_data_find_etcd(settings);
    const char *given = settings->as_etcd.directory;
    if (etcd != nullptr) {
        (void)error_set(
            out,
            "%s holds etcd's data, which consens server does not read. A new cluster "
            "there would be empty, and clients would take all keys for deleted. To serve "
            "that data, run consens etcd with etcd's flags. Choose another directory "
            "with --data or server/data to restore a snapshot instead. move-from-etcd.md "
            "has both ways",
            etcd);
    } else if (settings->as_etcd.is_on && nearby_data_is_member(given)) {
        (void)error_set(
            out,
            "%s is the folder member of a data-dir. A new cluster there would "
            "be empty. To serve its data, set data-dir to the directory above, "
            "in which it must have the name member",
            given);
    } else if (settings->as_etcd.is_on && has_node_files(given) &&
               !nearby_data_is_member(parent_of(given).text)) {
        (void)error_set(
            out,
            "%s holds the data of consens server, which a node that starts as "
            "etcd does not read. A new cluster there would be empty. Run "
            "consens server on it as before, or choose another data-dir",
            given);
    }
    return out->text[0] != '\0';
}

/* A single node of variables is named SETTINGS_NAME_DEFAULT, until a list gives it another name. */
static bool find_renamed(const struct settings *settings, struct error *out)
{
    const struct path single = path_of(settings->data, SETTINGS_NAME_DEFAULT);
    bool is_hidden = settings->is_from_variables && !settings->is_unlisted &&
                     settings->join_url[0] == '\0' && nearby_data_is_node(single.text);
    for (uint32_t i = 0; i < settings->node_count; i++) {
        is_hidden &= strcmp(settings->nodes[i].name, SETTINGS_NAME_DEFAULT) != 0;
    }
    if (is_hidden) {
        (void)error_set(
            out,
            "%s holds the data of node " SETTINGS_NAME_DEFAULT ", but %s would "
            "begin empty in %s. To keep the data, give this node that name: set "
            "CONSENS_NODE=" SETTINGS_NAME_DEFAULT ", or write " SETTINGS_NAME_DEFAULT
            "=HOST in CONSENS_NODES. Otherwise move the data elsewhere",
            single.text, settings->nodes[settings->node_index].name,
            settings->data_directory);
    }
    return is_hidden;
}

static const char *find_remedy(const struct settings *settings, const char *found)
{
    if (nearby_data_is_member(found)) {
        return "name it member, and run consens etcd with the directory above it as "
               "the data-dir";
    }
    if (is_data_dir(found)) {
        return settings->as_etcd.is_on ? "set data-dir to that directory"
                                       : "run consens etcd with it as the data-dir";
    }
    return "run consens server with the --data and the name that its node had. A node "
           "without a name was called 127.0.0.1:PORT";
}

bool nearby_data_find(const struct settings *settings, struct error *out_why)
{
    const char *own =
        settings->as_etcd.is_on ? settings->as_etcd.directory : settings->data_directory;
    struct error why = {};
    if (find_other_layout(settings, &why) || find_renamed(settings, &why)) {
        *out_why = why;
        return true;
    }
    struct path found = parent_of(own);
    const bool is_inside =
        (holds_data(found.text) || nearby_data_is_member(found.text)) &&
        !nearby_data_is_same(found.text, own);
    // A node's earlier files are kept in its directory.
    if (!is_inside &&
        (has_node_files(own) || !find_child(own, settings->is_join, &found))) {
        return false;
    }
    (void)error_set(
        out_why,
        "%s would begin empty in %s, directly %s %s, which holds the data of %s. "
        "Clients would take all keys for deleted. To serve that data, %s. "
        "Otherwise give this node a directory elsewhere",
        settings->nodes[settings->node_index].name, own, is_inside ? "inside" : "above",
        found.text, nearby_data_is_etcd(found.text) ? "etcd" : "a node",
        find_remedy(settings, found.text));
    return true;
}
