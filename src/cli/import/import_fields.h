/*
 * import_fields.h - extracts a key from a JSON object of `consens import`, and warns on stderr
 * about everything that is not imported.
 *
 * An object in an array comes from Consul if it has "flags", and from etcd if it has
 * "mod_revision"; their base64 is decoded. Outside an array, strings are taken literally, because a
 * script may already have decoded them.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_IMPORT_IMPORT_FIELDS_H
#define CONSENS_CLI_IMPORT_IMPORT_FIELDS_H

#include "cli/import/import_file.h"

enum { IMPORT_WARNINGS_MAX = 32 };

struct import_key {
    struct cs_view key;
    struct cs_view value;
    struct cs_view owner; // empty: none
    uint64_t ttl_ms;      // 0: none
    uint64_t lease;       // likewise
    uint64_t revision;    // in an export of consens; else 0
};

struct import_fields {    // zero at first
    struct cs_buffer key; // key and value, decoded from base64
    struct cs_buffer value;
    uint64_t warned[IMPORT_WARNINGS_MAX]; // digests, to print each warning once
    uint32_t warned_count;
    bool keeps_leases; // the caller may set it
};

/* Reads the file's current object; views are valid until the next one. False: see out_error. */
bool import_fields_read(struct import_fields *fields,
                        const struct import_file *file,
                        struct import_key *out_key,
                        struct error *out_error);
void import_fields_fini(struct import_fields *fields);

#endif
