/*
 * import_spool.h - holds the keys of `consens import` until the whole file has been checked. Keys
 * with an owner come back last, because the owner must exist. Only these take memory of their own:
 * 48 to 96 bytes each.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_IMPORT_IMPORT_SPOOL_H
#define CONSENS_CLI_IMPORT_IMPORT_SPOOL_H

#include "cli/import/import_fields.h"
#include "cli/spool.h"

struct import_spool { // zero at first
    struct spool spool;
    uint64_t owned_count;         // entries with an owner
    struct owned_bucket *buckets; // a hash table: the latest such entry of each key
    size_t bucket_count;          // a power of two
    uint64_t at;                  // of the next chunk
    struct cs_view rest;          // of the present one
    bool is_at_owned;             // the second pass has begun
    uint64_t owned_taken;         // entries that it has passed
};

/* An entry with an owner is cancelled by any later one of its key. False: see keys->spool.error. */
bool import_spool_add(struct import_spool *keys, const struct import_key *key);
/*
 * Call it after the last add. Returns the keys without an owner in order, and then the others; each
 * is valid until the next call. After the last, the key is empty. False: see keys->spool.error.
 */
bool import_spool_take(struct import_spool *keys, struct import_key *out_key);
void import_spool_fini(struct import_spool *keys);

#endif
