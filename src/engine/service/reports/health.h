/*
 * health.h - readiness: whether this node can serve requests now (H1); and warnings for operators.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_REPORTS_HEALTH_H
#define CONSENS_ENGINE_SERVICE_REPORTS_HEALTH_H

#include "base/error.h"
#include "engine/service/reports/node_stats.h"

/* ---- health.c ---- */

/* CS_OK if a write and a linearizable read would be served now. `out` gets the message. */
enum cs_status health_find_readiness(const struct replica *replica, struct error *out);
/* For /-/ready: the same, but a node that has just started must also reach the voters (H2). */
enum cs_status health_probe(const struct replica *replica, struct error *out);
bool health_is_ready(const struct replica *replica);
/* Explains why a node with a leader is not ready. Returns false if it is ready or has no leader. */
bool health_add_delay(const struct replica *replica, struct error *out);

/* ---- warnings.c ---- */

/* Appends the kind and the text of each warning, both with a NUL. Returns their number. */
uint32_t warnings_collect(const struct replica *replica,
                          const struct service_settings *settings,
                          const struct security_stats *stats,
                          struct cs_buffer *out);

/* %s, %s: the names of its ends. */
#define WARNING_LINK                                                                     \
    "the link between %s and %s fails, although both run. Check the addresses, "         \
    "firewalls and MTU between their peer ports, in both directions"
/* %s: the name of the file. */
#define WARNING_VANISHED                                                                 \
    "%s has vanished from this node's data directory. The node keeps running, but "      \
    "cannot start without the file: put it back if it was moved. A new snapshot "        \
    "replaces most files. Do not restart this node until this warning disappears from "  \
    "/-/status or all other nodes are healthy. Never remove files from a data directory"

#endif
