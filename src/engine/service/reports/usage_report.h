/*
 * usage_report.h - this node's part of /-/callers.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_REPORTS_USAGE_REPORT_H
#define CONSENS_ENGINE_SERVICE_REPORTS_USAGE_REPORT_H

#include "base/json.h"
#include "engine/service/access/brakes.h"

/* Appends one line for top_json_merge(): the brakes, and the heaviest callers. */
void usage_report_write(const struct brakes *brakes, struct cs_buffer *out);

#endif
