/*
 * endpoints.h - the operation `endpoints`, from which clients learn the members' client ports.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_ENDPOINTS_H
#define CONSENS_SERVICE_ENDPOINTS_H

#include "replica/inspect.h"

/* The field `cluster` of the report. */
uint64_t endpoints_cluster_of(const struct replica *replica);
/* Appends the report of wire/endpoints.h. */
void endpoints_write_report(const struct replica *replica,
                            uint64_t process_tag,
                            struct cs_buffer *out);

#endif
