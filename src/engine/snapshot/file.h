/*
 * file.h - reads a backup: a snapshot with any name, outside a data directory.
 *
 * Thread: one owner at a time.
 */
#ifndef CONSENS_ENGINE_SNAPSHOT_FILE_H
#define CONSENS_ENGINE_SNAPSHOT_FILE_H

#include "base/progress_bar.h"
#include "engine/snapshot/reader.h"

struct snapshot_file {
    const char *path;
    struct files files;            // opens this file for any name
    struct progress_bar *progress; // NULL: none
    const char *step;
    uint64_t read_bytes;
};

/* `path` must outlive the file. */
void snapshot_file_init(struct snapshot_file *file, const char *path);
/* Reports the progress of the following reads as this step. */
void snapshot_file_show(struct snapshot_file *file,
                        struct progress_bar *progress,
                        const char *step);

/*
 * Like snapshot_reader_open() and snapshot_verify(), for any slot. Error messages use the last
 * component of `path`.
 */
enum wal_status snapshot_file_open(struct snapshot_file *file,
                                   struct snapshot_reader *reader,
                                   uint32_t newest_type);
enum wal_status snapshot_file_verify(struct snapshot_file *file,
                                     uint32_t newest_type,
                                     struct snapshot_report *out_report);

#endif
