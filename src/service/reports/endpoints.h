/*
 * endpoints.h - the operation `endpoints`, from which clients learn the members' client ports.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_ENDPOINTS_H
#define CONSENS_SERVICE_ENDPOINTS_H

#include "replica/inspect.h"

/* Appends the report of wire/endpoints.h. */
void endpoints_write_report(const struct replica *replica, struct cs_buffer *out);

#endif
