/*
 * share_report.h - each team's share of the store, for /-/status, the metrics and the warnings.
 *
 * Only callers with a credential and the right `monitor` may see these names.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_REPORTS_SHARE_REPORT_H
#define CONSENS_ENGINE_SERVICE_REPORTS_SHARE_REPORT_H

#include "base/error.h"
#include "base/json.h"
#include "engine/replica/inspect.h"

/* These write nothing if no team has keys. */
void share_report_write_status(const struct replica *replica, struct json *json);
void share_report_write_metrics(const struct kv *kv, struct cs_buffer *out);
/* Appends a sentence about the team that holds most, and the one that has filled the store. */
void share_report_add_fillers(const struct replica *replica, struct error *out);

#endif
