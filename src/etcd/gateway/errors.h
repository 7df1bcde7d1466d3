/*
 * errors.h - an error as etcd's gateway reports it: the HTTP status of a gRPC code, and the body.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_GATEWAY_ERRORS_H
#define CONSENS_ETCD_GATEWAY_ERRORS_H

#include "etcd/api/etcd.h"
#include "net/http/refusal.h"

#define GATEWAY_JSON_FIELDS "Content-Type: application/json\r\n"

int errors_http_status(enum etcd_code code);
enum etcd_code errors_code_of(const struct refusal *refusal);
/* Appends the whole body of a reply. */
void errors_put(struct cs_buffer *out, enum etcd_code code, const char *text);
/* Appends the last object of a stream of responses. */
void errors_put_in_stream(struct cs_buffer *out, enum etcd_code code, const char *text);

#endif
