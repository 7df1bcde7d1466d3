/*
 * security.h - loads a plan's token and certificates, and prepares TLS and CURVE for the drivers.
 *
 * Thread: main, before the others start.
 */
#ifndef CONSENS_LOADTEST_DRIVERS_SECURITY_H
#define CONSENS_LOADTEST_DRIVERS_SECURITY_H

#include "base/error.h"
#include "loadtest/plan.h"

/* For a run with endpoints: reads the options, or else CONSENS_TOKEN and CONSENS_CA. Over ZeroMQ it
 * asks the cluster whether it accepts the token, and which server key fits. */
bool security_load(struct plan *plan, struct error *out_error);
/* For a secure local cluster with its data in `directory`: writes a new secret, its ca.pem and the
 * file that lets the nodes found their cluster, and acts as root. */
bool security_create(struct plan *plan, const char *directory, struct error *out_error);
void security_fini(struct plan *plan);

#endif
