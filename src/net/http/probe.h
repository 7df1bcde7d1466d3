/*
 * probe.h - the requests with which each worker tests civetweb before it serves a client.
 *
 * The test, not civetweb's version, decides whether a node starts. A probe passes through feed.c
 * and parse.c as a client's request does. A valid one must come out byte for byte, and an
 * ambiguous one must be refused. The status and the wording of a refusal may differ.
 *
 * Thread: a worker.
 */
#ifndef CONSENS_NET_HTTP_PROBE_H
#define CONSENS_NET_HTTP_PROBE_H

#include "net/http/job.h"

/* Makes that probe the input of `connection`, which has no socket. False: there are no more. */
bool probe_load(uint32_t index, struct connection *connection);

/*
 * Call with the result of the first probe, before any pointer in it is followed. A later civetweb
 * may have more members before `num_headers`: *out_bytes says by how much the fields have moved.
 * False: the structure differs in another way.
 */
bool probe_find_fields(const struct mg_request_info *info,
                       const char *base,
                       ptrdiff_t *out_bytes);

bool probe_has_passed(uint32_t index,
                      const struct connection *connection,
                      const struct job_head *head);

/* What the probe holds, such as "a tab in a field". Any thread may call it. */
const char *probe_name(uint32_t index);

#endif
