/*
 * protobuf.h - the messages of etcd's gRPC API. Responses are read in place, so that a large list
 * costs the load generator less than the server.
 *
 * Thread: any.
 */
#ifndef CONSENS_LOADTEST_DRIVERS_PROTOBUF_H
#define CONSENS_LOADTEST_DRIVERS_PROTOBUF_H

#include "loadtest/drivers/driver.h"

struct protobuf_event {
    uint64_t revision;
    uint64_t value; // as driver_read_value() gives it
};

/* These two append a request, and return the path of its method. */
const char *protobuf_pack_request(const char *prefix,
                                  const struct driver_operation *operation,
                                  struct cs_buffer *scratch,
                                  struct cs_buffer *out);
const char *protobuf_pack_watch(const char *prefix, struct cs_buffer *out);

/* Returns an enum driver_result. A list is garbled unless it has `key_count` keys. */
uint32_t protobuf_read_result(enum operation_kind kind,
                              uint64_t key_count,
                              struct cs_view response);
bool protobuf_is_watch_canceled(struct cs_view response);
/* Removes the next event from a watch's response. Returns false if none is left. */
bool protobuf_take_event(struct cs_view *response, struct protobuf_event *out_event);

#endif
