/*
 * import_owned.h - defers keys with an owner until `consens import` has written all other keys,
 * because the owner must exist. The keys are spooled to a temporary file; each one takes 48 to 96
 * bytes of memory.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_IMPORT_IMPORT_OWNED_H
#define CONSENS_CLI_IMPORT_IMPORT_OWNED_H

#include "cli/import/import_fields.h"

struct import_owned {             // zero at first
    FILE *file;                   // NULL: no key yet
    uint64_t count;               // entries in the file
    uint64_t taken;               // entries read back
    struct owned_bucket *buckets; // a hash table: the latest entry of each key
    size_t bucket_count;          // a power of two
    struct cs_buffer bytes;       // the entry read last
    int error;                    // errno of the file; 0: none
};

/* Replaces an earlier entry of the key. False: see owned->error. */
bool import_owned_add(struct import_owned *owned, const struct import_key *key);
/* Cancels the key's entry, because a later line has the key without an owner. */
void import_owned_drop(struct import_owned *owned, struct cs_view key);
/* Call it after the last add. Returns the keys in order, each valid until the next call. False: no
 * key is left, or see owned->error. */
bool import_owned_take(struct import_owned *owned, struct import_key *out_key);
void import_owned_fini(struct import_owned *owned);

#endif
