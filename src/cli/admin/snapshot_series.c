/* snapshot_series.c - names and rotates the backups of `consens snapshot save DIR --keep N`. */
#define _GNU_SOURCE // strptime(), timegm()
#include "cli/admin/snapshot_series.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/state_record.h"
#include "base/timestamp.h"
#include "kv/records/record.h"
#include "snapshot/file.h"
#include "wal/fields.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define DIGITS_2 "[0-9][0-9]"
#define DIGITS_6 DIGITS_2 DIGITS_2 DIGITS_2
#define PATTERN  "consens-" DIGITS_2 DIGITS_6 "T" DIGITS_6 "Z.snapshot"
#define FORMAT   "consens-%Y%m%dT%H%M%SZ.snapshot"

enum { NAME_BYTES = 48, NAME_TRIES = 50, NAME_PAUSE_MS = 100 };

static bool fail(const struct series *series, int error, struct error *out_error)
{
    return error_set(out_error,
                     "%.600s cannot be used for backups: %s. --keep needs a "
                     "writable directory",
                     series->directory, files_strerror(error).text);
}

/* Returns 0 or an errno. A name that is taken is never reused: it waits for the next second. */
static int choose_name(struct series *series)
{
    for (int i = 0; i < NAME_TRIES; i++) {
        time_t now_s = (time_t)(clock_wall_us() / 1000000);
        struct tm fields = {0};
        struct stat status;
        char name[NAME_BYTES];
        (void)gmtime_r(&now_s, &fields);
        (void)strftime(name, sizeof name, FORMAT, &fields);
        if (snprintf(series->path, sizeof series->path, "%s/%s", series->directory,
                     name) >= (int)sizeof series->path) {
            return ENAMETOOLONG;
        }
        if (lstat(series->path, &status) != 0) {
            return errno == ENOENT ? 0 : errno;
        }
        (void)poll(NULL, 0, NAME_PAUSE_MS);
    }
    return EEXIST;
}

/* ---- leftovers ---- */

static int is_staging(const struct dirent *entry)
{
    return output_is_staging_name(entry->d_name);
}

/* A running command holds the lock of its staging file. */
static void remove_if_abandoned(const struct series *series, const char *name)
{
    int handle =
        openat(series->handle, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (handle >= 0) {
        if (flock(handle, LOCK_SH | LOCK_NB) == 0 || errno != EWOULDBLOCK) {
            (void)unlinkat(series->handle, name, 0);
        }
        (void)close(handle);
    }
}

bool series_open(struct series *series, struct error *out_error)
{
    struct dirent **entries = NULL;
    series->handle = open(series->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int count = series->handle >= 0
                    ? scandir(series->directory, &entries, is_staging, alphasort)
                    : -1;
    if (count < 0) {
        return fail(series, errno, out_error);
    }
    for (int i = 0; i < count; i++) {
        remove_if_abandoned(series, entries[i]->d_name);
        free(entries[i]);
    }
    free((void *)entries);
    int error = choose_name(series);
    return error == 0 || fail(series, error, out_error);
}

/* ---- the new backup ---- */

bool series_commit(struct series *series, struct output *output, struct error *out_error)
{
    // Two runs must not delete each other's backup. Some network file systems have no such lock.
    (void)flock(series->handle, LOCK_EX);
    int error = choose_name(series);
    if (error != 0) {
        return fail(series, error, out_error);
    }
    memcpy(output->target, series->path, sizeof output->target);
    return output_commit(output, out_error);
}

/* ---- the old backups ---- */

static int is_backup(const struct dirent *entry)
{
    return fnmatch(PATTERN, entry->d_name, 0) == 0;
}

/* A name is chosen after the download, so the content is never from a later second. */
static uint64_t time_of(const char *name)
{
    struct tm fields = {0};
    return strptime(name, FORMAT, &fields) != NULL ? (uint64_t)timegm(&fields)
                                                   : UINT64_MAX;
}

static int newest_first(const struct dirent **left, const struct dirent **right)
{
    return strcmp((*right)->d_name, (*left)->d_name);
}

/* Reads the count from the totals in the first record, so that the backup need not be scanned. */
uint64_t series_count_keys(struct snapshot_reader *reader)
{
    struct state_record record = {0};
    uint64_t totals[KV_TOTALS] = {0};
    struct cs_view records = snapshot_reader_chunk(reader, 0);
    if (state_record_take(&records, &record) && record.type == KV_RECORD_TOTALS) {
        (void)kv_record_take_words(record.fields, totals, KV_TOTALS);
    }
    return totals[KV_TOTAL_ITEMS];
}

// Clients soon put locks and leases into an emptied store, so those rank below other keys.
enum contents { NO_KEYS, EXPIRING_KEYS, LASTING_KEYS };

/*
 * Ranks a backup for --keep-nonempty, so that backups of a store that was emptied by accident do
 * not displace the last one with data.
 */
static enum contents find_contents(struct snapshot_reader *reader)
{
    struct state_record record = {0};
    for (uint64_t i = 0; i < reader->head.chunk_count; i++) {
        struct cs_view records = snapshot_reader_chunk(reader, i);
        while (state_record_take(&records, &record)) {
            if (record.type == KV_RECORD_ITEM) {
                return LASTING_KEYS;
            }
        }
    }
    return series_count_keys(reader) > 0 ? EXPIRING_KEYS : NO_KEYS;
}

/* False also for a link, and for a file whose header or index cannot be read. Otherwise raises
 * *best to the backup's contents. */
static bool
is_of_cluster(const char *path, struct paxos_id cluster_id, enum contents *best)
{
    struct stat status;
    if (lstat(path, &status) != 0 || !S_ISREG(status.st_mode)) {
        return false;
    }
    struct snapshot_file file;
    struct snapshot_reader reader;
    snapshot_file_init(&file, path);
    bool is_ours = snapshot_file_open(&file, &reader, KV_RECORD_NEWEST) == WAL_OK &&
                   field_same_id(reader.head.cluster_id, cluster_id);
    enum contents own =
        is_ours && *best < LASTING_KEYS ? find_contents(&reader) : NO_KEYS;
    *best = own > *best ? own : *best;
    snapshot_reader_close(&reader);
    return is_ours;
}

/*
 * Deletes this cluster's oldest backups beyond --keep. `new_count` is 1 if the new backup has been
 * saved, else 0. Without a new backup, those with later names stay and do not count: their clock
 * may be wrong.
 */
static bool delete_surplus(const struct series *series,
                           struct paxos_id cluster_id,
                           uint64_t new_count,
                           struct error *out_error)
{
    struct dirent **entries = NULL;
    int count = scandir(series->directory, &entries, is_backup, newest_first);
    if (count < 0) {
        return fail(series, errno, out_error);
    }
    bool is_done = true;
    uint64_t kept_count = new_count; // even if the clock has gone back
    enum contents best = series->keeps_nonempty ? NO_KEYS : LASTING_KEYS;
    (void)is_of_cluster(series->path, cluster_id, &best);
    for (int i = 0; i < count; i++) {
        char path[OUTPUT_PATH_BYTES + sizeof entries[i]->d_name];
        (void)snprintf(path, sizeof path, "%s/%s", series->directory, entries[i]->d_name);
        free(entries[i]);
        const enum contents best_newer = best;
        int order = strcmp(path, series->path);
        if (order == 0 || (order > 0 && new_count == 0) ||
            !is_of_cluster(path, cluster_id, &best) ||
            kept_count++ < series->keep_count) {
            continue;
        }
        if (best > best_newer) {
            (void)printf("kept %s, the newest backup with keys%s\n", path,
                         best_newer == EXPIRING_KEYS ? " that do not expire" : "");
        } else if (unlink(path) == 0) {
            (void)printf("deleted %s\n", path);
        } else if (errno != ENOENT) {
            is_done = error_set(out_error,
                                "the backup is saved, but %.600s cannot be deleted: %s",
                                path, files_strerror(errno).text);
        }
    }
    free((void *)entries);
    return is_done;
}

/* Frees space before the new backup is written. That may still fail, so it does not count yet. */
void series_prune(const struct series *series, struct paxos_id cluster_id)
{
    struct error ignored;
    (void)delete_surplus(series, cluster_id, 0, &ignored);
}

bool series_rotate(const struct series *series,
                   struct paxos_id cluster_id,
                   struct error *out_error)
{
    return delete_surplus(series, cluster_id, 1, out_error);
}

void series_close(struct series *series)
{
    if (series->handle >= 0) {
        (void)close(series->handle);
    }
    series->handle = -1;
}

/* ---- the backup for a time ---- */

/* Sets *has_foreign if the backup is another cluster's. */
static bool is_usable(const char *path, const char *cluster_id, bool *has_foreign)
{
    struct snapshot_file file;
    struct snapshot_reader reader;
    struct snapshot_report report;
    snapshot_file_init(&file, path);
    enum wal_status status = snapshot_file_open(&file, &reader, KV_RECORD_NEWEST);
    if (status == WAL_OK &&
        strcmp(field_format_id(reader.head.cluster_id).text, cluster_id) != 0) {
        snapshot_reader_close(&reader);
        *has_foreign = true;
        return false;
    }
    status = snapshot_verify_open(&reader, status, &report);
    if (status != WAL_OK) {
        log_message("consens: skipping a backup: %s", report.error);
    }
    return status == WAL_OK;
}

bool series_find(const char *directory,
                 const char *cluster_id,
                 uint64_t time_s,
                 struct series_backup *out_backup,
                 struct error *out_error)
{
    struct dirent **entries = NULL;
    int count = scandir(directory, &entries, is_backup, newest_first);
    if (count < 0) {
        return error_set(out_error, "%.600s cannot be read: %s", directory,
                         files_strerror(errno).text);
    }
    bool is_found = false;
    bool has_foreign = false;
    for (int i = 0; i < count; i++) {
        if (!is_found && time_of(entries[i]->d_name) < time_s) {
            out_backup->time_s = time_of(entries[i]->d_name);
            (void)snprintf(out_backup->path, sizeof out_backup->path, "%s/%s", directory,
                           entries[i]->d_name);
            is_found = is_usable(out_backup->path, cluster_id, &has_foreign);
        }
        free(entries[i]);
    }
    free((void *)entries);
    return is_found ||
           error_set(
               out_error,
               "%.600s has no intact backup of this cluster from before %s. %s",
               directory, timestamp_format(time_s, 0).text,
               has_foreign
                   ? "It has another cluster's, as after a restore: to use one, name its file"
                   : "Only names such as consens-20260131T031500Z.snapshot tell the time: to use another backup, name its file");
}
