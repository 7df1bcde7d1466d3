/*
 * import_fields.h - extracts a key from a JSON object of `consens import`, and refuses an object
 * that says more than the key would keep.
 *
 * An object comes from Consul if it has "flags" or "Flags", and from etcd if it is in "kvs" or has
 * "mod_revision" or "create_revision". Their base64 is decoded.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_IMPORT_IMPORT_FIELDS_H
#define CONSENS_CLI_IMPORT_IMPORT_FIELDS_H

#include "cli/import/import_file.h"

struct import_key {
    struct cs_view key;
    struct cs_view value;
    struct cs_view owner; // empty: none
    uint64_t ttl_ms;      // 0: none
    uint64_t lease;       // likewise
    uint64_t revision;    // in an export of consens; else 0
    uint64_t line;        // where the object begins
    bool is_from_etcd;    // which omits empty values, and with --keys-only all
    bool is_lock;         // of Consul
};

struct import_fields {    // zero at first
    struct cs_buffer key; // key and value, decoded from base64
    struct cs_buffer value;
    // The caller may set these two.
    bool keeps_leases;
    const struct cli_list *dropped; // names of fields that need not be kept
};

/* Reads the file's current object; views are valid until the next one. False: see out_error. */
bool import_fields_read(struct import_fields *fields,
                        const struct import_file *file,
                        struct import_key *out_key,
                        struct error *out_error);
void import_fields_fini(struct import_fields *fields);

#endif
