/*
 * command.h - writes as bytes in the log, and the batch of them in one slot.
 *
 * The node that receives a write packs it once, and every node decodes it when it applies the
 * slot. The origin identifies the client that waits for the response on the first node.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_COMMAND_H
#define CONSENS_PROTOCOL_WIRE_COMMAND_H

#include "base/bytes.h"
#include "protocol/api/request.h"
#include "protocol/wire/reader.h"

struct command_origin {
    uint32_t member_index;
    uint64_t boot;
    uint64_t request_id;
};

/* True if it has the plain form. command_unpack() returns any other write as OP_TXN. */
bool command_is_plain(const struct command *command);

/* Appends a valid write. */
void command_pack(struct cs_buffer *out, const struct command *command);
/* An upper bound of its packed size. */
size_t command_bytes_max(const struct command *command);
bool command_unpack(struct reader *reader, struct command *out_command);

// array, member index, boot, request_id
enum { BATCH_ELEMENT_HEAD_BYTES_MAX = 1 + 1 + 9 + 9 };

/* A batch is built by appending elements of already packed commands, then sealing. */
struct batch_builder {
    struct cs_buffer bytes; // starts with space for the array header
    uint32_t command_count;
};

void batch_start(struct batch_builder *builder);
void batch_append(struct batch_builder *builder,
                  const struct command_origin *origin,
                  struct cs_view packed_command);
/* An upper bound of the batch's size with one more command. */
size_t batch_bytes_after(const struct batch_builder *builder,
                         size_t packed_command_bytes);
/* The finished payload; valid until the builder changes. */
struct cs_view batch_seal(struct batch_builder *builder);
void batch_fini(struct batch_builder *builder);

/*
 * batch_open() returns the number of elements and batch_take() each of them; false means damage.
 * After the last one reader_end() must be true.
 */
bool batch_open(struct cs_view payload, struct reader *out_reader, uint32_t *out_count);
bool batch_take(struct reader *reader,
                struct command_origin *out_origin,
                struct command *out_command);

/* The payload of a slot that raises the cluster level (K3). False: it is another payload. */
void level_pack(struct cs_buffer *out, uint32_t level);
bool level_unpack(struct cs_view payload, uint32_t *out_level);

enum kv_credentials : uint32_t {
    KV_NO_CREDENTIALS,
    KV_TOKENS,
    KV_ALL_CREDENTIALS, // etcd's users too
};

// The first entry of an adoption (M8), or of a cluster that an order has founded empty (C10).
struct jump {
    uint64_t revision;               // to which the state's rises
    enum kv_credentials credentials; // to suspend. Any but none needs level 8
};

/* Likewise for a slot with a jump. */
void jump_pack(struct cs_buffer *out, struct jump jump);
bool jump_unpack(struct cs_view payload, struct jump *out_jump);
/* Likewise for a slot that sets the capacity of the table of stored responses (X9). */
void capacity_pack(struct cs_buffer *out, uint64_t bytes);
bool capacity_unpack(struct cs_view payload, uint64_t *out_bytes);

#endif
