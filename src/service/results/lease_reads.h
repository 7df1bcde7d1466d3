/*
 * lease_reads.h - the results of the reads `lease` and `leases` (api/README.md).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_LEASE_READS_H
#define CONSENS_SERVICE_LEASE_READS_H

#include "replica/inspect.h"

/*
 * Reads the current state for this user (identity.user). The response's value is in `page`.
 * Returns the work of the scan (base/work.h).
 */
uint64_t lease_reads_serve(const struct replica *replica,
                           uint64_t user,
                           const struct operation *operation,
                           struct cs_buffer *page,
                           struct response *out_response);

#endif
