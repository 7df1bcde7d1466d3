/*
 * import.h - turns a database of etcd into a state: its current keys, its leases, its users and
 * roles, and the tombstones of the keys that were deleted since its compaction mark.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_ETCD_FILE_IMPORT_H
#define CONSENS_ETCD_FILE_IMPORT_H

#include "base/progress_bar.h"
#include "engine/kv/kv.h"
#include "etcd/file/bolt.h"
#include "etcd/file/survey.h"

enum { ETCD_IMPORT_TIME_MS = 1 }; // the log time of an imported state

struct etcd_limits {
    uint64_t key_bytes;    // at most LIMIT_KEY_BYTES
    uint64_t value_bytes;  // at most LIMIT_VALUE_BYTES
    uint64_t memory_bytes; // of kv_bytes(); 0: no limit
    uint64_t revision;
};

/*
 * Fills in a zeroed survey, apart from the file's size and hash. It holds no key in memory. False:
 * bolt->why has the cause.
 */
bool etcd_survey(struct bolt *bolt,
                 const struct etcd_limits *limits,
                 struct progress_bar *progress,
                 struct survey *survey);

/*
 * Likewise, and returns the state. NULL: the database has failed, or the survey has misfits. Equal
 * digests mean equal states, tombstones included, even if the files differ.
 */
struct kv *etcd_import(struct bolt *bolt,
                       const struct etcd_limits *limits,
                       struct progress_bar *progress,
                       struct survey *survey,
                       struct cs_digest *out_digest);

#endif
