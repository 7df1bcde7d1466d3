/*
 * layout.h - the bytes of etcd's database file, which is in bbolt's format, and of its snapshots.
 *
 * A database is an array of pages. A snapshot is a database followed by its SHA-256. bbolt's fields
 * are little endian, as on all machines that etcd supports. Sizes are in bytes.
 *
 *   page            id 8; kind 2; number of elements 2; further pages 4; the elements; their data
 *   meta            pages 0 and 1, after the page's head: magic 4; version 4; page size 4; flags 4;
 *                   the root bucket 16; page of the free list 8; number of pages 8; transaction 8;
 *                   FNV-1a of these 8. The one with the higher transaction counts.
 *   branch element  offset of the key from the element 4; key size 4; the child's page 8
 *   leaf element    flags 4; offset of the key from the element 4; key size 4; value size 4
 *   bucket          root page 8; sequence 8. With root 0, its only leaf follows inline.
 *
 * The root bucket holds etcd's buckets by name. Their numbers are big endian:
 *
 *   key        revision 8, '_', number within it 8, and 't' for a deletion -> the API's KeyValue
 *   lease      id 8 -> protobuf: 1 id, 2 TTL (s), 3 remaining TTL (s; 0: all of it)
 *   meta       scheduledCompactRev, finishedCompactRev -> a revision as in `key`;
 *              storageVersion -> "3.6.0", absent before 3.6
 *   auth       authEnabled -> 1 byte; authRevision -> 8 bytes
 *   authRoles  name -> protobuf: 1 name, 2 each permission (1 type, 2 key, 3 range end)
 *   authUsers  name -> protobuf: 1 name, 2 bcrypt hash, 3 each role, 4 options (1 no password)
 *   alarm      protobuf: 1 member, 2 kind -> nothing
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_FILE_LAYOUT_H
#define CONSENS_ETCD_FILE_LAYOUT_H

#include "base/bytes.h"

#define BOLT_MAGIC 0xED0CDAEDu

enum {
    BOLT_VERSION = 2,
    BOLT_PAGE_BYTES_MIN = 512,
    BOLT_PAGE_BYTES_MAX = 16 * 1024 * 1024,
    BOLT_HEAD_BYTES = 16, // of a page
    BOLT_ELEMENT_BYTES = 16,
    BOLT_BUCKET_BYTES = 16,
    BOLT_FIRST_TRANSACTION = 1, // of a new file, before bbolt stores any bucket
    BOLT_LEAF_IS_BUCKET = 1,    // a flag of a leaf element
};

enum bolt_kind { BOLT_BRANCH = 1, BOLT_LEAF = 2, BOLT_META = 4, BOLT_FREE_LIST = 16 };

enum { // offsets in a page
    BOLT_AT_ID = 0,
    BOLT_AT_KIND = 8, // with the number of elements in the upper half
    BOLT_AT_FURTHER = 12,
    BOLT_AT_MAGIC = 16,
    BOLT_AT_VERSION = 20,
    BOLT_AT_PAGE_BYTES = 24,
    BOLT_AT_ROOT = 32,
    BOLT_AT_FREE_LIST = 48,
    BOLT_AT_PAGE_COUNT = 56,
    BOLT_AT_TRANSACTION = 64,
    BOLT_AT_CHECKSUM = 72,
    BOLT_META_BYTES = 80,
};

enum {
    ETCD_HASH_BYTES = 32,
    ETCD_REVISION_BYTES = 17, // the key of a row; that of a deletion has one more
    ETCD_REVISION_SEPARATOR = '_',
    ETCD_DELETION_MARK = 't',
};

/* The checksum of the meta page that begins at `page`. */
static inline uint64_t bolt_meta_checksum(const uint8_t *page)
{
    uint64_t sum = 0xCBF29CE484222325u;
    for (size_t i = BOLT_AT_MAGIC; i < BOLT_AT_CHECKSUM; i++) {
        sum = (sum ^ page[i]) * 0x100000001B3u;
    }
    return sum;
}

static inline uint64_t load_big_u64(const uint8_t *from)
{
    return __builtin_bswap64(load_u64(from));
}

static inline void store_big_u64(uint8_t *to, uint64_t value)
{
    store_u64(to, __builtin_bswap64(value));
}

#endif
