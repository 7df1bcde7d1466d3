/*
 * readmission.h - says why a node with server/rejoin is not ready yet (Z14).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_READMISSION_H
#define CONSENS_SERVICE_READMISSION_H

#include "base/error.h"
#include "replica/inspect.h"

/* Appends the reason and returns true, or appends nothing: the node does not wait for admission. */
bool readmission_add(const struct replica *replica, struct error *out);

#endif
