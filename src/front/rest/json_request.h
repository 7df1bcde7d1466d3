/*
 * json_request.h - translates the body of POST /-/json/VERB into the route's key and the options,
 * which the raw form takes from the URL and the header fields.
 *
 * The body is one object. Its fields are the options of the client protocol
 * (protocol/api/options.h), and "key" or "prefix", "value", "by" and "token". Generated clients
 * send null, false, 0 or "" for a field that is not set, so these leave an option unset, unless
 * they are valid values of it.
 *
 * Thread: any.
 */
#ifndef CONSENS_FRONT_REST_JSON_REQUEST_H
#define CONSENS_FRONT_REST_JSON_REQUEST_H

#include "front/rest/options.h"

/* The size of the largest body: its keys and its value may consist of JSON escapes only. */
uint64_t json_request_bytes_max(uint32_t operation, uint64_t value_bytes_max);

/*
 * Completes a ROUTE_JSON and its options, whose views then point into `storage`. Returns false for
 * 400 or 414.
 */
bool json_request_read(struct cs_view body,
                       struct cs_buffer *storage,
                       struct route *route,
                       struct options *options,
                       struct refusal *refusal);

#endif
