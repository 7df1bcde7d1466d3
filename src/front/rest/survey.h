/*
 * survey.h - measures the data directory for /-/metrics. A disk can hang, so a short-lived thread
 * does that, and at most eight such threads exist.
 *
 * Thread: a worker.
 */
#ifndef CONSENS_FRONT_REST_SURVEY_H
#define CONSENS_FRONT_REST_SURVEY_H

#include "base/bytes.h"

struct survey;

/* Its end is an event of the epoll instance `poll`. NULL: too many run, or none can start. */
struct survey *survey_start(const char *directory, int poll, void *event_data);
/* Appends the metrics, or nothing once a second has passed. False: later. */
bool survey_take(const struct survey *survey, struct cs_buffer *out);
/* Accepts NULL. */
void survey_release(struct survey **survey);

#endif
