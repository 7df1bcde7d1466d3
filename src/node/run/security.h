/*
 * security.h - the engine's copy of the secrets. It passes each change of the secret file on to the
 * parts of the engine, and collects their figures for /-/status and /-/metrics.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NODE_RUN_SECURITY_H
#define CONSENS_NODE_RUN_SECURITY_H

#include "engine/service/reports/node_stats.h"
#include "net/crypto/secret.h"

struct engine;

struct security {
    uint64_t generation;    // keyring_refresh()
    struct secrets secrets; // none in a cluster without a secret
};

/* Call once the service exists, and then at the beginning of each turn. */
void security_update(struct engine *engine);
/* See service_callbacks.describe. */
void security_describe(void *engine, struct security_stats *out);

#endif
