/*
 * start_log.h - tells the operator and systemd that the node starts, and on which ports it serves.
 *
 * Thread: main, and then engine.
 */
#ifndef CONSENS_NODE_START_START_LOG_H
#define CONSENS_NODE_START_START_LOG_H

#include "config/settings.h"

/* Also warns of settings that lose writes or admit anybody. */
void start_log_start(const struct settings *settings, const char *version);
void start_log_ready(const struct settings *settings,
                     const char *version,
                     uint32_t member_count);

#endif
