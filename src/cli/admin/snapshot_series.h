/*
 * snapshot_series.h - `consens snapshot save DIR --keep N`: backups that are named by UTC time,
 * such as consens-20260131T031500Z.snapshot. Only those of the new backup's cluster count and are
 * deleted, so a cluster that is empty by accident cannot displace its predecessor's backups.
 *
 * A backup stays if any of these rules keeps it:
 *
 *   keep_count  It is one of the newest N.
 *   keep_days   It is its UTC day's first intact one, so later runs cannot displace it. That day is
 *               today, or one of the last N that have a backup, so a pause or a jump of the clock
 *               counts as one day.
 *   keep_hours  Its deletion would leave a gap of more than an hour within the last N hours.
 *   always      It is the newest with keys, or with keys that do not expire.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ADMIN_SNAPSHOT_SERIES_H
#define CONSENS_CLI_ADMIN_SNAPSHOT_SERIES_H

#include "cli/output.h"
#include "engine/snapshot/reader.h"

enum { SERIES_KEEP_MAX = 100000 };

struct series {
    const char *directory;
    uint64_t keep_count; // each 0 if it is not given
    uint64_t keep_days;
    uint64_t keep_hours;          // only with keep_days
    int handle;                   // of the directory; -1: not open
    uint64_t stored_bytes;        // of all clusters' backups: no pruning frees more
    char path[OUTPUT_PATH_BYTES]; // of the new backup; final after series_commit()
};

/*
 * Opens the directory, and locks it against other runs until series_close(). Deletes the staging
 * files that killed runs have left in it.
 */
bool series_open(struct series *series, struct error *out_error);

/*
 * Frees space for the new backup, whose header gives `cluster_id`, and which may still fail.
 * Deletes that cluster's backups that no rule keeps; the new backup's day counts as today. It
 * deletes more, oldest first, only if that frees `bytes` in all. The daily ones and the newest
 * intact one stay, and at least keep_count.
 * True if it has deleted enough; the file system may take a moment to show the space.
 */
bool series_prune(const struct series *series,
                  struct paxos_id cluster_id,
                  uint64_t bytes);

/* output_commit() under a new name. The output must have been opened with series->path. */
bool series_commit(struct series *series, struct output *output, struct error *out_error);

/* Then deletes and prints this cluster's backups that no rule keeps, but never the new one. */
bool series_rotate(const struct series *series,
                   struct paxos_id cluster_id,
                   struct error *out_error);

void series_close(struct series *series);

struct series_backup {
    char path[OUTPUT_PATH_BYTES];
    uint64_t time_s; // the Unix second in which it was saved
    struct snapshot_head head;
};

/*
 * Warns on stderr of each two neighbors whose dates contradict their revisions. Which date is wrong
 * is unknown, so no choice depends on it.
 */
void series_check_dates(const char *directory, struct paxos_id cluster_id);

/*
 * Finds the newest intact backup of a cluster that was saved before the Unix second `time_s` began.
 * `cluster` is the high half of its ID. Only names tell the time, as a copy changes the
 * mtime. Reads the whole file, and names on stderr each newer one that it cannot use.
 */
bool series_find(const char *directory,
                 uint64_t cluster,
                 uint64_t time_s,
                 struct series_backup *out_backup,
                 struct error *out_error);

/*
 * output_commit() for a backup outside a series. It refuses to replace a backup with a higher
 * revision: the new one may be a lagging node's, or that of a cluster that has lost its data.
 */
bool series_replace(struct output *output, uint64_t revision, struct error *out_error);

/* The number of keys in any open backup. 0 also if its first record is unreadable. */
uint64_t series_count_keys(struct snapshot_reader *reader);

#endif
