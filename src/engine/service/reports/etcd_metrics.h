/*
 * etcd_metrics.h - the engine's part of /metrics on the etcd port: those of etcd's series that have
 * a true counterpart. etcd/api/metrics.c adds the rest.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_REPORTS_ETCD_METRICS_H
#define CONSENS_ENGINE_SERVICE_REPORTS_ETCD_METRICS_H

#include "engine/service/reports/status.h"

void etcd_metrics_write(const struct status_facts *facts, struct cs_buffer *out);

#endif
