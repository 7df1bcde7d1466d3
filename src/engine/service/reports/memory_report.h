/*
 * memory_report.h - the memory budget (base/limits/memory.h) in /-/status, its warnings and
 * /-/metrics.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_REPORTS_MEMORY_REPORT_H
#define CONSENS_ENGINE_SERVICE_REPORTS_MEMORY_REPORT_H

#include "base/error.h"
#include "base/json.h"
#include "engine/service/access/usage.h"

/* These two write nothing if there is no budget. */
void memory_report_write_status(struct json *json);
void memory_report_write_metrics(struct cs_buffer *out);
/* Appends a warning and returns true if watches and connections have little memory left. */
bool memory_report_add_warning(const struct caller_usage *usage, struct error *out);

#endif
