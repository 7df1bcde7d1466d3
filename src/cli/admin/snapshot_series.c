/* snapshot_series.c - names and rotates the backups of `consens snapshot save DIR --keep N`. */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): strptime, timegm, syncfs
#include "cli/admin/snapshot_series.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/extremes.h"
#include "base/fs/path.h"
#include "base/log.h"
#include "base/state_record.h"
#include "base/timestamp.h"
#include "engine/kv/records/record.h"
#include "engine/snapshot/file.h"
#include "engine/wal/fields.h"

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

// A name has the time in seconds, so only a second backup within one second waits.
enum { NAME_BYTES = 48, NAME_TRIES = 50, NAME_PAUSE_MS = 100 };
enum { HOUR_S = 3600, DAY_S = 24 * HOUR_S };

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
        struct tm fields = {};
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
        (void)poll(nullptr, 0, NAME_PAUSE_MS);
    }
    return EEXIST;
}

static int is_backup(const struct dirent *entry)
{
    return fnmatch(PATTERN, entry->d_name, 0) == 0;
}

/* ---- the directory ---- */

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
    struct dirent **entries = nullptr;
    series->handle = open(series->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    // Two runs must not delete each other's backup, nor count on the same free space. Some network
    // file systems have no such lock.
    (void)flock(series->handle, LOCK_EX);
    // It fails if open() did.
    int count = scandir(series->directory, &entries, nullptr, alphasort);
    if (count < 0) {
        return fail(series, errno, out_error);
    }
    for (int i = 0; i < count; i++) {
        struct stat status;
        if (output_is_staging_name(entries[i]->d_name)) {
            remove_if_abandoned(series, entries[i]->d_name);
        } else if (is_backup(entries[i]) &&
                   fstatat(series->handle, entries[i]->d_name, &status, 0) == 0) {
            series->stored_bytes += (uint64_t)status.st_blocks * S_BLKSIZE;
        }
        free(entries[i]);
    }
    free((void *)entries);
    int error = choose_name(series);
    return error == 0 || fail(series, error, out_error);
}

/* ---- the new backup ---- */

bool series_commit(struct series *series, struct output *output, struct error *out_error)
{
    int error = choose_name(series);
    if (error != 0) {
        return fail(series, error, out_error);
    }
    memcpy(output->target, series->path, sizeof output->target);
    return output_commit(output, out_error);
}

bool series_replace(struct output *output, uint64_t revision, struct error *out_error)
{
    struct snapshot_file file;
    struct snapshot_reader reader;
    uint64_t old_revision = 0;
    snapshot_file_init(&file, output->target);
    if (output->stream < 0) {
        bool is_open = snapshot_file_open(&file, &reader, SNAPSHOT_ANY_TYPE) == WAL_OK;
        old_revision = is_open ? reader.head.revision : 0;
        snapshot_reader_close(&reader);
    }
    if (old_revision > revision) {
        return error_set(
            out_error,
            "nothing was saved: %.600s is a backup of revision %llu, and the "
            "new one has only revision %llu, so it may lack writes. Save it "
            "under another name",
            output->path, (unsigned long long)old_revision, (unsigned long long)revision);
    }
    return output_commit(output, out_error);
}

/* ---- the old backups ---- */

/* A name is chosen after the download, so the content is never from a later second. */
static uint64_t time_of(const char *name)
{
    struct tm fields = {};
    return strptime(name, FORMAT, &fields) != nullptr ? (uint64_t)timegm(&fields)
                                                      : UINT64_MAX;
}

static int newest_first(const struct dirent **left, const struct dirent **right)
{
    return strcmp((*right)->d_name, (*left)->d_name);
}

/* Reads the count from the totals in the first record, so that the backup need not be scanned. */
uint64_t series_count_keys(struct snapshot_reader *reader)
{
    struct state_record record = {};
    uint64_t totals[KV_TOTALS] = {};
    struct cs_view records = snapshot_reader_chunk(reader, 0);
    if (state_record_take(&records, &record) && record.type == KV_RECORD_TOTALS) {
        (void)kv_record_take_words(record.fields, totals, KV_TOTALS);
    }
    return totals[KV_TOTAL_ITEMS];
}

// Clients soon put locks and leases into an emptied store, so those rank below other keys.
enum contents { NO_KEYS, EXPIRING_KEYS, LASTING_KEYS };

/*
 * Ranks a backup, so that backups of a store that was emptied by accident do not displace the last
 * one with data.
 */
static enum contents find_contents(struct snapshot_reader *reader)
{
    struct state_record record = {};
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

// A SPARE backup becomes EARLY if that makes room for the new one, and otherwise stays.
enum need { SURPLUS, EARLY, SPARE, NEEDED };

struct old_backup {
    char name[NAME_BYTES];
    uint64_t time_s;
    uint64_t revision;
    uint64_t bytes; // of disk space that its deletion frees
    enum contents best_newer;
    bool is_last_with_keys;
    enum need need;
};

struct rotation {
    const struct series *series;
    struct paxos_id cluster_id; // of the new backup
    uint64_t new_count;         // 1 if the new backup has been saved, else 0
    uint64_t missing_bytes;     // of disk space
    uint64_t now_s;
    enum contents best;
    struct old_backup *backups; // of the cluster, the newest first
    size_t count;
};

/*
 * False for another cluster's backup, a link, and a file whose header or index cannot be read.
 * Otherwise raises rotation->best to the backup's contents.
 */
static bool
read_backup(struct rotation *rotation, const char *name, struct old_backup *out)
{
    const struct path path = path_of(rotation->series->directory, name);
    struct stat status;
    if (lstat(path.text, &status) != 0 || !S_ISREG(status.st_mode)) {
        return false;
    }
    struct snapshot_file file;
    struct snapshot_reader reader;
    snapshot_file_init(&file, path.text);
    bool is_open = snapshot_file_open(&file, &reader, KV_RECORD_NEWEST) == WAL_OK;
    bool is_ours = is_open && id_equal(reader.head.cluster_id, rotation->cluster_id);
    enum contents own =
        is_ours && rotation->best < LASTING_KEYS ? find_contents(&reader) : NO_KEYS;
    const uint64_t blocks = status.st_nlink == 1 ? (uint64_t)status.st_blocks : 0;
    *out = (struct old_backup){.time_s = time_of(name),
                               .revision = reader.head.revision,
                               .bytes = blocks * S_BLKSIZE,
                               .best_newer = rotation->best,
                               .is_last_with_keys = own > rotation->best};
    snapshot_reader_close(&reader);
    (void)snprintf(out->name, sizeof out->name, "%.*s", NAME_BYTES - 1, name);
    rotation->best = out->is_last_with_keys ? own : rotation->best;
    return is_ours;
}

/*
 * Lists the backups that may be deleted. A later name than the new one's means that either clock
 * was wrong, so only a plain --keep counts it, and only once the new backup is saved.
 */
static bool list_backups(struct rotation *rotation, struct error *out_error)
{
    const struct series *series = rotation->series;
    const char *new_name = strrchr(series->path, '/') + 1;
    struct dirent **entries = nullptr;
    int count = scandir(series->directory, &entries, is_backup, newest_first);
    if (count < 0) {
        return fail(series, errno, out_error);
    }
    bool lists_later = rotation->new_count > 0 && series->keep_days == 0;
    rotation->backups = alloc_zeroed((size_t)count + 1, sizeof *rotation->backups);
    rotation->now_s = time_of(new_name);
    (void)read_backup(rotation, new_name, &(struct old_backup){});
    for (int i = 0; i < count; i++) {
        int order = strcmp(entries[i]->d_name, new_name);
        if ((order < 0 || (order > 0 && lists_later)) &&
            read_backup(rotation, entries[i]->d_name,
                        &rotation->backups[rotation->count])) {
            rotation->count++;
        }
        free(entries[i]);
    }
    free((void *)entries);
    return true;
}

/*
 * A day's first backup outlasts the others of that day, and the newest outlasts all while the new
 * one may still fail. So a damaged one must not count. Its file stays.
 */
static void omit_damaged(struct rotation *rotation)
{
    struct old_backup *backups = rotation->backups;
    for (size_t i = rotation->count; rotation->count > 1 && i-- > 0;) {
        const uint64_t day = backups[i].time_s / DAY_S;
        const bool leads_day =
            i > 0 && rotation->series->keep_days > 0 &&
            backups[i - 1].time_s / DAY_S == day &&
            (i + 1 == rotation->count || backups[i + 1].time_s / DAY_S != day);
        if (!leads_day && (i > 0 || rotation->new_count > 0)) {
            continue;
        }
        const struct path path = path_of(rotation->series->directory, backups[i].name);
        struct snapshot_file file;
        struct snapshot_report report;
        snapshot_file_init(&file, path.text);
        if (snapshot_file_verify(&file, KV_RECORD_NEWEST, &report) != WAL_OK) {
            log_message("consens snapshot: this backup does not count: %s", report.error);
            memmove(&backups[i], &backups[i + 1],
                    (--rotation->count - i) * sizeof *backups);
            i = larger(i, 1); // the next one has become the newest
        }
    }
}

/* Applies the rules of the header. Returns the number of backups that stay. */
static uint64_t choose_needs(struct rotation *rotation)
{
    const struct series *series = rotation->series;
    uint64_t kept_count = rotation->new_count;
    uint64_t newer_s = rotation->now_s; // of the last backup that stays
    uint64_t days = 0;
    for (size_t i = 0; i < rotation->count; i++) {
        struct old_backup *backup = &rotation->backups[i];
        uint64_t older_s = i + 1 < rotation->count ? backup[1].time_s : 0;
        uint64_t day = backup->time_s / DAY_S;
        bool begins_day = series->keep_days > 0 && day != older_s / DAY_S;
        days += begins_day && day != rotation->now_s / DAY_S ? 1 : 0;
        // The earliest of those hours needs a backup from before it.
        bool is_recent = series->keep_hours > 0 && rotation->now_s - backup->time_s <
                                                       (series->keep_hours + 1) * HOUR_S;
        if (kept_count == 0 || (begins_day && days <= series->keep_days)) {
            backup->need = NEEDED;
        } else if (kept_count < series->keep_count ||
                   (is_recent && newer_s - older_s > HOUR_S)) {
            backup->need = SPARE;
        } else {
            continue;
        }
        kept_count++;
        newer_s = backup->time_s;
    }
    return kept_count;
}

static bool delete_backup(struct rotation *rotation,
                          const struct old_backup *backup,
                          struct error *out_error)
{
    const struct path path = path_of(rotation->series->directory, backup->name);
    if (backup->is_last_with_keys) {
        (void)printf("kept %s, the newest backup with keys%s\n", path.text,
                     backup->best_newer == EXPIRING_KEYS ? " that do not expire" : "");
    } else if (unlink(path.text) == 0) {
        (void)printf("deleted %s%s\n", path.text,
                     backup->need == EARLY ? " early, because space is short" : "");
        rotation->missing_bytes -= smaller(rotation->missing_bytes, backup->bytes);
    } else if (errno != ENOENT) {
        return error_set(out_error,
                         "the backup is saved, but %.600s cannot be deleted: %s",
                         path.text, files_strerror(errno).text);
    }
    return true;
}

/* Chooses the backups that make room, oldest first. False: all of them together do not suffice. */
static bool choose_early(struct rotation *rotation, uint64_t kept_count)
{
    for (size_t i = rotation->count; i-- > 0 && rotation->missing_bytes > 0;) {
        struct old_backup *backup = &rotation->backups[i];
        if (backup->need == SPARE && backup->bytes > 0 && !backup->is_last_with_keys &&
            kept_count > rotation->series->keep_count) {
            backup->need = EARLY;
            rotation->missing_bytes -= smaller(rotation->missing_bytes, backup->bytes);
            kept_count--;
        }
    }
    return rotation->missing_bytes == 0;
}

static bool rotate(struct rotation *rotation, struct error *out_error)
{
    bool is_done = list_backups(rotation, out_error);
    omit_damaged(rotation);
    uint64_t kept_count = choose_needs(rotation);
    for (size_t i = 0; i < rotation->count; i++) {
        if (rotation->backups[i].need == SURPLUS) {
            is_done =
                delete_backup(rotation, &rotation->backups[i], out_error) && is_done;
        }
    }
    const bool makes_room = choose_early(rotation, kept_count);
    for (size_t i = rotation->count; i-- > 0 && makes_room;) {
        if (rotation->backups[i].need == EARLY) {
            (void)delete_backup(rotation, &rotation->backups[i], out_error);
        }
    }
    free(rotation->backups);
    return is_done;
}

bool series_prune(const struct series *series, struct paxos_id cluster_id, uint64_t bytes)
{
    struct rotation rotation = {series, cluster_id, .missing_bytes = bytes};
    (void)rotate(&rotation, &(struct error){});
    (void)syncfs(series->handle); // btrfs frees the space only with its next commit
    return rotation.missing_bytes == 0;
}

bool series_rotate(const struct series *series,
                   struct paxos_id cluster_id,
                   struct error *out_error)
{
    return rotate(&(struct rotation){series, cluster_id, .new_count = 1}, out_error);
}

void series_close(struct series *series)
{
    if (series->handle >= 0) {
        (void)close(series->handle);
    }
    series->handle = -1;
}

/* ---- the backup for a time ---- */

void series_check_dates(const char *directory, struct paxos_id cluster_id)
{
    const struct series unnamed = {.directory = directory, .path = "/"}; // lists them all
    // It needs only the headers.
    struct rotation all = {&unnamed, cluster_id, .new_count = 1, .best = LASTING_KEYS};
    (void)list_backups(&all, &(struct error){});
    for (size_t i = 1; i < all.count; i++) {
        if (all.backups[i].revision > all.backups[i - 1].revision) {
            log_message("consens: warning: %s/%s has a later date than %s, but a lower "
                        "revision. A clock was wrong, so a choice by date may give an "
                        "older or a newer state. Check the clock, and correct the names",
                        directory, all.backups[i - 1].name, all.backups[i].name);
        }
    }
    free(all.backups);
}

/* Sets the backup's header, or keeps in `foreign` the first path of another cluster's. */
static bool
is_usable(struct series_backup *backup, uint64_t cluster, struct error *foreign)
{
    struct snapshot_file file;
    struct snapshot_reader reader;
    struct snapshot_report report;
    snapshot_file_init(&file, backup->path);
    enum wal_status status = snapshot_file_open(&file, &reader, KV_RECORD_NEWEST);
    if (status == WAL_OK && reader.head.cluster_id.high != cluster) {
        snapshot_reader_close(&reader);
        error_add(foreign, "%s", foreign->text[0] == '\0' ? backup->path : "");
        return false;
    }
    status = snapshot_verify_open(&reader, status, &report);
    backup->head = report.head;
    if (status != WAL_OK) {
        log_message("consens: skipping a backup: %s", report.error);
    }
    return status == WAL_OK;
}

bool series_find(const char *directory,
                 uint64_t cluster,
                 uint64_t time_s,
                 struct series_backup *out_backup,
                 struct error *out_error)
{
    struct dirent **entries = nullptr;
    int count = scandir(directory, &entries, is_backup, newest_first);
    if (count < 0) {
        return error_set(out_error, "%.600s cannot be read: %s%s", directory,
                         files_strerror(errno).text, errno == EACCES ? "; try sudo" : "");
    }
    bool is_found = false;
    struct error foreign = {};
    const uint64_t oldest_s = count > 0 ? time_of(entries[count - 1]->d_name) : 0;
    for (int i = 0; i < count; i++) {
        if (!is_found && time_of(entries[i]->d_name) < time_s) {
            out_backup->time_s = time_of(entries[i]->d_name);
            (void)snprintf(out_backup->path, sizeof out_backup->path, "%s/%s", directory,
                           entries[i]->d_name);
            is_found = is_usable(out_backup, cluster, &foreign);
        }
        free(entries[i]);
    }
    free((void *)entries);
    if (is_found) {
        return true;
    }
    (void)error_set(out_error,
                    "%.400s has no intact backup of this cluster from before %s. ",
                    directory, timestamp_format(time_s, 0).text);
    if (foreign.text[0] != '\0') {
        error_add(out_error,
                  "It has another cluster's, as after a restore. To use that, pass "
                  "only its file: --from %s",
                  foreign.text);
    } else if (count > 0) {
        error_add(out_error, "Its oldest file is from %s",
                  timestamp_format(oldest_s, 0).text);
    } else {
        error_add(out_error, "Only names such as consens-20260131T031500Z.snapshot tell "
                             "the time: to use another backup, name its file");
    }
    return false;
}
