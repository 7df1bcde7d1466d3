/*
 * message.h - the client's side of config/docs/protocol.md, as far as a load test
 * needs it.
 *
 * Thread: any.
 */
#ifndef CONSENS_LOADTEST_DRIVERS_MESSAGE_H
#define CONSENS_LOADTEST_DRIVERS_MESSAGE_H

#include "loadtest/drivers/driver.h"

enum { MESSAGE_KEY_BYTES_MAX = PLAN_PREFIX_BYTES + 20 };

/* Writes the prefix and at least eight digits, without a NUL. Returns the length. */
size_t
message_format_key(char out_key[MESSAGE_KEY_BYTES_MAX], const char *prefix, uint64_t key);

/* These two append to `out`. The header of a batch must precede its requests. */
void message_pack_batch(struct cs_buffer *out, uint32_t count);
void message_pack_request(struct cs_buffer *out,
                          uint64_t id,
                          const struct driver_operation *operation,
                          const char *prefix);

struct message_responses {
    struct cs_view bytes;
    size_t at;
    uint32_t count;
};

/* Starts reading a response or a batch of them. Returns false if it is malformed. */
bool message_open(struct cs_view bytes, struct message_responses *out_responses);
/* Reads the next response into the operation's result fields. Returns false if it is malformed. */
bool message_unpack_response(struct message_responses *responses,
                             uint64_t *out_id,
                             struct driver_operation *out_response);

#endif
