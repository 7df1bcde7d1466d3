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

/* PREFIX and the number, eight digits at least; answers the bytes. */
size_t
message_format_key(char out_key[MESSAGE_KEY_BYTES_MAX], const char *prefix, uint64_t key);

/* Appends. The head of a batch comes before its requests. */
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

/* False: not an answer of the protocol. */
bool message_open(struct cs_view bytes, struct message_responses *out_responses);
/* The next one; of `out_response` only what the answer tells is set. */
bool message_unpack_response(struct message_responses *responses,
                             uint64_t *out_id,
                             struct driver_operation *out_response);

#endif
