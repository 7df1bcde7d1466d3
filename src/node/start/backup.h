/*
 * backup.h - reads a backup in either format: a snapshot of consens, or one of etcd.
 *
 * Thread: main, without an engine.
 */
#ifndef CONSENS_NODE_START_BACKUP_H
#define CONSENS_NODE_START_BACKUP_H

#include "base/error.h"
#include "base/progress_bar.h"
#include "config/settings.h"
#include "engine/kv/kv.h"
#include "engine/snapshot/head.h"
#include "etcd/file/import.h"

// An exit code: the file is intact, but this node cannot take it.
enum { BACKUP_UNFIT = 3 };

struct backup_source {
    const char *path;
    const struct settings *settings; // of the node that is to serve the data
    bool accepts_database;           // of etcd, without a hash
    struct progress_bar *progress;
    bool is_only_checked; // the state may be left out, to save memory
};

struct backup {
    struct kv *kv;
    struct snapshot_head head; // its digest names the contents (C9)
    bool is_foreign;           // etcd wrote it, not consens
    struct survey *survey;     // NULL: the file is not in etcd's format, or is damaged
};

bool backup_is_etcd(const char *path);
/* False, with a message: the file is compressed, an archive, or a directory. */
bool backup_check_wrapping(const char *path, struct error *out_error);

/*
 * Returns 0, or sets out_error and returns 65 (damaged) or BACKUP_UNFIT; the survey, if there is
 * one, then has the misfits. Call backup_fini() in any case.
 */
int backup_read(const struct backup_source *source,
                struct backup *out_backup,
                struct error *out_error);

void backup_fini(struct backup *backup);

struct etcd_limits backup_limits_of(const struct settings *settings);

#endif
