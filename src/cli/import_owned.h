/*
 * import_owned.h - holds the keys with an owner until `consens import` has written all others, as
 * an owner must exist. They wait in a temporary file; the memory has 48 to 96 bytes for each.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_IMPORT_OWNED_H
#define CONSENS_CLI_IMPORT_OWNED_H

#include "cli/import_fields.h"

struct import_owned {           // zero at first
    FILE *file;                 // NULL: no key yet
    uint64_t count;             // of the keys in the file
    uint64_t taken;             // of these
    struct owned_place *places; // a hash table: the latest entry of each key
    size_t place_count;         // a power of two
    struct cs_buffer bytes;     // of the key that was taken last
    int error;                  // errno of the file; 0: none
};

/* Replaces an earlier entry of the key. False: see owned->error. */
bool import_owned_add(struct import_owned *owned, const struct import_key *key);
/* A later line has the key without an owner. */
void import_owned_drop(struct import_owned *owned, struct cs_view key);
/* After the last add, in order; valid until the next call. False: the end, or owned->error. */
bool import_owned_take(struct import_owned *owned, struct import_key *out_key);
void import_owned_fini(struct import_owned *owned);

#endif
