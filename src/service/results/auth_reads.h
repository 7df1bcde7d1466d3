/*
 * auth_reads.h - the results of auth_read (api/README.md). They never hold a password's hash.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_AUTH_READS_H
#define CONSENS_SERVICE_AUTH_READS_H

#include "kv/kv.h"

/* Sets the status and the value, which is in `page`. Returns the work. */
uint64_t auth_reads_serve(const struct kv *kv,
                          const struct operation *operation,
                          struct cs_buffer *page,
                          struct response *response);

#endif
