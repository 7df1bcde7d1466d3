/*
 * bolt.h - reads the buckets of a bbolt database (layout.h), row by row in key order.
 *
 * It trusts nothing in the file. It reads with pread(), so a file that shrinks is an error and not
 * a signal, and a cursor holds only one page for each level of its tree.
 *
 * The first failure is kept in the database, and ends all cursors. So read first, and then check
 * has_failed once.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_ETCD_FILE_BOLT_H
#define CONSENS_ETCD_FILE_BOLT_H

#include "base/bytes.h"
#include "base/error.h"

enum {
    BOLT_DEPTH_MAX = 40, // each branch has two children or more
    // A leaf has up to four rows of any size, and etcd advises requests of at most 10 MiB.
    BOLT_NODE_BYTES_MAX = 1024 * 1024 * 1024,
};

struct bolt {
    int descriptor; // borrowed
    uint32_t page_bytes;
    uint64_t page_count; // in use; the file may be longer
    uint64_t root;
    uint64_t transaction;
    bool has_failed;
    struct error why; // completes "FILE ...", as in "is damaged: page 7 ..."
};

struct bolt_row {
    struct cs_view key;
    struct cs_view value;
    bool is_bucket;
};

struct bolt_level {
    struct cs_buffer node; // a page with its further pages
    uint64_t page;
    uint32_t count;
    uint32_t next;
    bool is_leaf;
};

struct bolt_cursor {
    struct bolt *bolt;
    uint64_t read_pages; // so far
    uint32_t depth;      // levels in use
    struct cs_buffer last_key;
    struct bolt_level levels[BOLT_DEPTH_MAX];
};

/* Reads the meta pages of a file of this size. False: it has failed. There is nothing to close. */
bool bolt_open(struct bolt *bolt, int descriptor, uint64_t file_bytes);

/* Reads exactly these bytes of the file. False: it has failed. */
bool bolt_read(struct bolt *bolt, uint64_t offset, uint8_t *out, size_t bytes);
/* Records a failure, unless there was one before. Always returns false. */
bool bolt_fail(struct bolt *bolt, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/*
 * Opens a cursor before the first row of a bucket; NULL: of the list of buckets. False: the bucket
 * is absent, and the cursor has no rows. Close it in either case.
 */
bool bolt_cursor_open(struct bolt_cursor *cursor, struct bolt *bolt, const char *bucket);
/* The row is valid until the next call. False: there is no further row, or a failure. */
bool bolt_cursor_next(struct bolt_cursor *cursor, struct bolt_row *out_row);
void bolt_cursor_close(struct bolt_cursor *cursor);

/* Replaces the contents of `out` with a value of a small bucket. False: it is absent. */
bool bolt_get(struct bolt *bolt,
              const char *bucket,
              const char *key,
              struct cs_buffer *out_value);

#endif
