/*
 * response_json.h - list items and watch events as JSON, for the REST API and the command line.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_RESPONSE_JSON_H
#define CONSENS_PROTOCOL_WIRE_RESPONSE_JSON_H

#include "base/json.h"
#include "protocol/wire/client_response.h"

/*
 * Appends a key as {"key": ..., "value": ..., "revision": ...}, a common prefix as {"prefix": ...},
 * and a deleted key as {"key": ..., "reason": ...}. A list of keys only has no "value". A
 * change may have the key's earlier item as "previous".
 */
void response_json_put_item(struct cs_buffer *out, const struct response_item *item);
/* A line of `export`. It repeats the lease as a string, because jq rounds large numbers. */
void response_json_put_exported(struct cs_buffer *out, const struct response_item *item);

/* Appends a line for each item of the result, or the line {"dropped":true}. */
void response_json_put_lines(struct cs_buffer *out, const struct key_result *result);

/* Adds the packed items as an array. */
void response_json_put_items(struct json *json, const char *name, struct cs_view items);

/* Adds "status" to an open object, and "revision", "created" and "version" if the key exists. */
void response_json_put_state(struct json *json, const struct key_result *result);

/*
 * Adds these members to an open object, each only if the result has it: "ttl_ms", "ttl_left_ms",
 * "owner", "count", "items", "more" and "dropped".
 */
void response_json_put_details(struct json *json, const struct key_result *result);

/*
 * Appends a watch event: {"revision": 52, "changes": [...]}, {"skipped": true}, {"reset": true} or
 * {"sync": 60}. False: nothing is appended, for a watch's final response or an unknown event.
 */
bool response_json_put_event(struct cs_buffer *out, const struct response *response);

#endif
