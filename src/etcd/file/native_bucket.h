/*
 * native_bucket.h - the bucket `consens`, which holds all of a backup that etcd's buckets cannot.
 * With it, a file in etcd's format yields the same state as the backup that it was made from.
 *
 *   'h'                          the backup's header (engine/snapshot/head.c)
 *   'r', place 8                 a record (engine/kv/records/record.h) that is no item, in the
 *                                backup's order;
 *                                AUTH lacks its key
 *   't', the key's row in `key`  of an item with a TTL, an owner or an author: ttl (ms) 8; deadline
 *                                (log time, ms) 8; if 2^63 is added to the ttl, the author's number
 *                                4; the owner. Numbers are little endian. The lease of an item with
 *                                a TTL or an owner only serves etcd.
 *
 * etcd keeps the bucket but does not update it, so it is valid only while bbolt has never written
 * to the file. Every commit raises the transaction above BOLT_FIRST_TRANSACTION, also in the new
 * file of a defragmentation.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_ETCD_FILE_NATIVE_BUCKET_H
#define CONSENS_ETCD_FILE_NATIVE_BUCKET_H

#include "base/progress_bar.h"
#include "engine/kv/kv.h"
#include "engine/snapshot/head.h"
#include "etcd/file/bolt.h"

#define NATIVE_BUCKET "consens"

enum { NATIVE_BUCKET_HEAD = 'h', NATIVE_BUCKET_RECORD = 'r', NATIVE_BUCKET_TERMS = 't' };
enum {
    NATIVE_BUCKET_TERMS_BYTES = 16,
    NATIVE_BUCKET_AUTHOR_BYTES = 4
}; // before the owner
#define NATIVE_BUCKET_HAS_AUTHOR (UINT64_C(1) << 63)

/* True if consens wrote the database, and etcd has not changed it since. */
bool native_bucket_is_valid(struct bolt *bolt);

/* Loads the state of such a database, and the backup's header. NULL: bolt->why has the cause. */
struct kv *native_bucket_load(struct bolt *bolt,
                              struct progress_bar *progress,
                              struct snapshot_head *out_head);

#endif
