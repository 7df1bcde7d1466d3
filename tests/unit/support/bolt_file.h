/*
 * bolt_file.h - writes databases and snapshots of etcd for tests, with any contents and page size.
 * It shares no code with the product's writer. Add the buckets, and their rows, in key order.
 */
#ifndef CONSENS_TESTS_BOLT_FILE_H
#define CONSENS_TESTS_BOLT_FILE_H

#include "base/bytes.h"

struct bolt_node { // being filled
    struct cs_buffer elements;
    struct cs_buffer data;
};

struct bolt_file {
    int descriptor; // empty, and open for writing
    uint32_t page_bytes;
    uint64_t page_count;
    const char *bucket; // the open one
    struct bolt_node buckets;
    struct bolt_node levels[16]; // of the open bucket, from its leaves up
    uint32_t height;             // the highest level in use
    uint64_t revision;           // of the next change
    uint64_t number;             // within that revision
};

struct bolt_put {
    const char *key;
    struct cs_view value;
    uint64_t created; // 0: now
    uint64_t version; // 0: 1
    uint64_t lease;
};

struct bolt_file bolt_file_begin(int descriptor, uint32_t page_bytes);
void bolt_file_open_bucket(struct bolt_file *file, const char *name);
void bolt_file_add(struct bolt_file *file, struct cs_view key, struct cs_view value);

/* Rows of the bucket `key`, in file->revision. */
void bolt_file_put(struct bolt_file *file, struct bolt_put put);
void bolt_file_delete(struct bolt_file *file, const char *key);
void bolt_file_bump(struct bolt_file *file);
/* Rows of the buckets `lease` and `meta`. */
void bolt_file_lease(struct bolt_file *file, uint64_t id, int64_t ttl_s, int64_t left_s);
void bolt_file_mark(struct bolt_file *file, const char *name, uint64_t revision);

/* These return the size of the file: a database, and then a snapshot. */
uint64_t bolt_file_end(struct bolt_file *file);
uint64_t bolt_file_append_hash(const struct bolt_file *file);

/*
 * A database with every bucket, branches, a value of several pages, and the revision 12. `a` is
 * "3"; `held` has the lease -5 (60 s); `large` and `again` exist; `gone` was deleted in revision 9;
 * `orphan` names a missing lease; the mark is 4; the user `app` has the role `rw` and a missing
 * one; `root` has no password.
 */
uint64_t bolt_file_write_sample(struct bolt_file *file, bool has_auth);

#endif
