/*
 * import_etcd.h - `consens import --if-absent` through a client URL of etcd's API, for nodes that
 * have no native port. Both functions return CLI_OK, or the exit code of a printed error.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_IMPORT_IMPORT_ETCD_H
#define CONSENS_CLI_IMPORT_IMPORT_ETCD_H

#include "cli/remote/etcd_url.h"

struct import_etcd {
    struct etcd_url url;
    json_t *leases; // an object: whether each one lives; NULL: the URL is not in use
};

int import_etcd_find_lease(struct import_etcd *etcd, uint64_t lease, bool *out_is_live);
/* Writes those keys that do not exist, in one revision. */
int import_etcd_write(struct import_etcd *etcd,
                      consens_request_t *const *puts,
                      uint32_t count,
                      uint32_t *out_written);

#endif
