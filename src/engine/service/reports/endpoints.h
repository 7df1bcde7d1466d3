/*
 * endpoints.h - the operation `endpoints`, from which clients learn the members' client ports.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_REPORTS_ENDPOINTS_H
#define CONSENS_ENGINE_SERVICE_REPORTS_ENDPOINTS_H

#include "engine/replica/inspect.h"

/* The field `cluster` of the report. */
uint64_t endpoints_cluster_of(const struct replica *replica);
/* Appends the report of protocol/wire/endpoints.h. */
void endpoints_write_report(const struct replica *replica,
                            uint64_t process_tag,
                            struct cs_buffer *out);

#endif
