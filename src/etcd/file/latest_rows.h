/*
 * latest_rows.h - finds the newest row of each key in the bucket `key`, which is ordered by
 * revision.
 *
 * Only these rows need to be loaded, so old revisions and deleted values take no memory. The search
 * needs a bit for each row and a table of the keys' digests. With many deleted keys it reads the
 * bucket several times, each time for a share of the keys.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_ETCD_FILE_LATEST_ROWS_H
#define CONSENS_ETCD_FILE_LATEST_ROWS_H

#include "base/progress_bar.h"
#include "etcd/file/rows.h"

// Deleted keys in the table at once. They fill 16 MiB to two thirds.
enum { LATEST_ROWS_DELETIONS_PER_PASS = 700 * 1000 };

struct latest_rows {
    uint64_t row_count;
    uint64_t change_count;  // rows that have a key
    uint64_t last_revision; // of any row
    uint8_t *bits;          // by row
};

/*
 * Also validates every row. False: the database has failed. Call latest_rows_fini() in either case.
 */
bool latest_rows_find(struct latest_rows *latest,
                      struct bolt *bolt,
                      uint64_t deletions_per_pass,
                      struct progress_bar *progress);
void latest_rows_fini(struct latest_rows *latest);

/* Visits the newest change of each key, in order of revision, until the database fails. */
typedef void latest_rows_visit(void *context, const struct etcd_change *change);
void latest_rows_walk(const struct latest_rows *latest,
                      struct bolt *bolt,
                      struct progress_bar *progress,
                      latest_rows_visit *visit,
                      void *context);

#endif
