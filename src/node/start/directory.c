/*
 * Wraps src/node/datadir for the server and the offline commands, so that all of them finish an
 * interrupted replacement of the files ("settle") and report failures alike.
 */
#include "node/start/directory.h"

#include "base/entropy.h"
#include "base/fs/owner.h"
#include "base/fs/parents.h"
#include "base/log.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

/* A random id for a new cluster, or for an incarnation, which tells a node's directories apart. */
struct paxos_id directory_draw_id(void)
{
    struct paxos_id id = {.high = entropy_draw_u64(), .low = entropy_draw_u64()};
    return id;
}

/* A manual restore or --join has no effect on a service that uses another directory. */
static void warn_default_directory(const struct settings *settings)
{
    char here[sizeof settings->data_directory];
    log_line(
        LOG_LEVEL_WARN,
        "event=data_in_working_directory directory=%s/%s meaning=\"a service that runs "
        "in another working directory, or with --data, will not find this new data "
        "directory. For a service, set server/data to an absolute path\"",
        getcwd(here, sizeof here) != nullptr ? here : ".",
        settings->data_directory + strlen("./"));
}

/*
 * Creates DATA of DATA/NAME durably, but not its parents, so that a mistyped path is an error. A
 * node that starts as etcd creates them all, as etcd does.
 */
enum engine_exit directory_make_parent(const struct settings *settings,
                                       struct error *out_error)
{
    int refusal = settings->as_etcd.is_on ? parents_make(settings->data_directory) : 0;
    if (refusal != 0) {
        (void)error_set(out_error,
                        "cannot create %.1100s: %s; check data-dir and its owner",
                        settings->data_directory, files_strerror(refusal).text);
        return ENGINE_EXIT_DIRECTORY;
    }
    size_t bytes = strlen(settings->data);
    bool is_parent = bytes > 0 &&
                     strncmp(settings->data, settings->data_directory, bytes) == 0 &&
                     settings->data_directory[bytes] == '/';
    bool is_default = strcmp(settings->data, SETTINGS_DATA_DEFAULT) == 0;
    if (is_parent && is_default && access(settings->data_directory, F_OK) != 0) {
        warn_default_directory(settings);
    }
    bool exists = is_parent && (mkdir(settings->data, 0700) == 0 || errno == EEXIST);
    if (is_parent && !exists && (errno == ENOSPC || errno == EDQUOT)) {
        (void)error_set(out_error, "the data directory %s cannot be created: %s",
                        settings->data, files_strerror(errno).text);
        return ENGINE_EXIT_DIRECTORY;
    }
    if (exists) {
        owner_make_directory(settings->data, settings->data_directory);
    }
    int error = exists ? files_sync_parent(settings->data) : 0;
    if (error != 0) {
        (void)error_set(out_error, "cannot sync the data directory %s to disk: %s",
                        settings->data, files_strerror(error).text);
        return error == EIO ? ENGINE_EXIT_DISK_FAILED : ENGINE_EXIT_DIRECTORY;
    }
    return ENGINE_EXIT_OK;
}

static enum engine_exit fail(const char *path, const char *why, struct error *out_error)
{
    (void)error_set(out_error,
                    "the data directory %s cannot be written: %s. No data was lost. Free "
                    "space on its disk or repair the disk, and run this command again",
                    path, why);
    return ENGINE_EXIT_DISK_FAILED;
}

enum engine_exit directory_check(const char *path, int error, struct error *out_error)
{
    return error == 0 ? ENGINE_EXIT_OK
                      : fail(path, files_strerror(error).text, out_error);
}

void directory_log_kept(const char *path, const struct datadir_name *kept)
{
    log_line(LOG_LEVEL_WARN,
             "event=data_set_aside kept=%s/%s meaning=\"this node has left its earlier "
             "cluster. Its old files may hold writes that the new one lacks; consens "
             "recover reads them. Delete them once they are not needed\"",
             path, kept->text);
}

/* Locks and settles the directory. A rescue keeps old files that may be the last copy. */
enum engine_exit directory_open(struct files *out,
                                const char *path,
                                enum directory_user user,
                                struct error *out_error)
{
    struct datadir_name kept;
    int result = files_open_directory(out, path, out_error->text, sizeof out_error->text);
    if (result != 0) {
        return result == -EIO ? ENGINE_EXIT_DISK_FAILED : ENGINE_EXIT_DIRECTORY;
    }
    int error =
        user == FOR_NODE ? datadir_settle(out, &kept) : datadir_salvage(out, &kept);
    if (error != 0) {
        files_close_directory(out);
    } else if (kept.text[0] != '\0') {
        directory_log_kept(path, &kept);
    }
    return directory_check(path, error, out_error);
}

/*
 * For a caller that only reads. It locks and settles only if the node's files are out of place,
 * because a rejoining node may be running in the stage, which settling would delete.
 */
enum engine_exit
directory_settle(const char *path, enum directory_user user, struct error *out_error)
{
    struct files files;
    struct datadir_listing listing;
    struct error unused; // the caller reports a directory that is missing or in use
    if (files_inspect_directory(&files, path, unused.text, sizeof unused.text) != 0) {
        return ENGINE_EXIT_OK;
    }
    int error = datadir_list(&files, &listing);
    files_close_directory(&files);
    listing.has[PART_OLD] &= !listing.has[PART_STAGE]; // it is still empty
    listing.has[PART_STAGE] = listing.has[PART_DROPPED] = false;
    if (error == 0 && datadir_is_settled(&listing)) {
        return ENGINE_EXIT_OK;
    }
    enum engine_exit code = directory_open(&files, path, user, out_error);
    files_close_directory(&files);
    return code;
}

enum engine_exit directory_replace(const struct files *files,
                                   const char *path,
                                   struct datadir_change *change,
                                   struct error *out_error)
{
    struct error why = {};
    return datadir_replace(files, change, &why) ? ENGINE_EXIT_OK
                                                : fail(path, why.text, out_error);
}

/* Deletes the node's files atomically, by replacing them with none. */
enum engine_exit
directory_drop(const struct files *files, const char *path, struct error *out_error)
{
    return directory_replace(files, path, &(struct datadir_change){.fate = FATE_DROP},
                             out_error);
}
