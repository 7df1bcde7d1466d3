/*
 * snapshot_series.h - `consens snapshot save DIR --keep N`: backups that are named by UTC time,
 * such as consens-20260131T031500Z.snapshot. Only those of the new backup's cluster count and are
 * deleted, so a cluster that is empty by accident cannot displace its predecessor's backups.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ADMIN_SNAPSHOT_SERIES_H
#define CONSENS_CLI_ADMIN_SNAPSHOT_SERIES_H

#include "cli/output.h"
#include "snapshot/reader.h"

enum { SERIES_KEEP_MAX = 100000 };

struct series {
    const char *directory;
    uint64_t keep_count;
    bool keeps_nonempty; // the newest backup with keys stays, even beyond the count
    int handle;          // of the directory; -1: not open
    char path[OUTPUT_PATH_BYTES]; // of the new backup; final after series_commit()
};

/* Opens the directory, and deletes the staging files that killed runs have left in it. */
bool series_open(struct series *series, struct error *out_error);

/* Deletes this cluster's backups beyond the count, without relying on the new one. */
void series_prune(const struct series *series, struct paxos_id cluster_id);

/* output_commit() under a new name. The output must have been opened with series->path. */
bool series_commit(struct series *series, struct output *output, struct error *out_error);

/* Then deletes the oldest backups of this cluster, but never the new one. Prints their names. */
bool series_rotate(const struct series *series,
                   struct paxos_id cluster_id,
                   struct error *out_error);

void series_close(struct series *series);

struct series_backup {
    char path[OUTPUT_PATH_BYTES];
    uint64_t time_s; // the Unix second in which it was saved
};

/*
 * Finds the newest intact backup of a cluster that was saved before the Unix second `time_s` began.
 * `cluster_id` is the text of the status. Only names tell the time, because a copy changes the
 * mtime. Reads the whole file, and names on stderr each newer one that it cannot use.
 */
bool series_find(const char *directory,
                 const char *cluster_id,
                 uint64_t time_s,
                 struct series_backup *out_backup,
                 struct error *out_error);

/* The number of keys in any open backup. 0 also if its first record is unreadable. */
uint64_t series_count_keys(struct snapshot_reader *reader);

#endif
