/*
 * import_check.h - the first pass of `consens import`: reads the whole file into a spool, and
 * refuses a file whose keys would not be stored as it means them. Nothing is written before this
 * pass has ended.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_IMPORT_IMPORT_CHECK_H
#define CONSENS_CLI_IMPORT_IMPORT_CHECK_H

#include "cli/import/import_spool.h"

struct import_options {
    struct cli_list dropped; // names of fields
    bool keeps_leases;
    bool allows_partial;
    bool has_empty_values;
};

static inline const struct import_options *import_options_of(const struct remote *remote)
{
    return remote->own;
}

struct import_check {
    const struct remote *remote;
    struct import_file file;
    struct import_fields fields;
    struct import_spool keys;
    uint64_t locks;         // markers, and keys of Consul's locks, which are left out
    uint64_t array;         // the present one: file.arrays
    bool has_value;         // one of its keys from etcd has a value
    uint64_t etcd_line;     // of its first key from etcd; 0: none
    const char *error_code; // of a failure, for --json
};

void import_check_init(struct import_check *check,
                       const struct remote *remote,
                       struct input *input);
/* Reads one object. Returns CLI_CONTINUE, CLI_OK at the end, or the exit code of out_error. */
int import_check_next(struct import_check *check, struct error *out_error);
/* Returns the key's request, which the caller destroys. */
consens_request_t *import_check_put_of(const struct import_key *key);
void import_check_fini(struct import_check *check);

#endif
