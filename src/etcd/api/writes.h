/*
 * writes.h - Put and DeleteRange as native operations, and their results as etcd's responses. The
 * same functions serve a request of its own and a step of a txn.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_API_WRITES_H
#define CONSENS_ETCD_API_WRITES_H

#include "etcd/api/failure.h"
#include "etcd/api/keys.h"
#include "protocol/api/request.h"

/* The request has passed its checks (checks.h). The result points into the arguments. */
struct operation writes_put_operation(const Pb__PutRequest *put);
struct operation writes_delete_operation(const Pb__DeleteRequest *deletion,
                                         struct arena *arena);

/* Fails if the router has dropped the result's keys, because too many responses were unread. */
struct failure writes_check(const struct key_result *result);

/* These set all but the header. The response points into the result and the arena. */
void writes_finish_put(const struct key_result *result,
                       struct arena *arena,
                       Pb__PutResponse *out);
void writes_finish_delete(const struct key_result *result,
                          struct arena *arena,
                          Pb__DeleteResponse *out);

#endif
