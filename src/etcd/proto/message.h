/*
 * message.h - etcd's messages (etcd.proto) as protobuf bytes. Decoding does not trust its input.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_PROTO_MESSAGE_H
#define CONSENS_ETCD_PROTO_MESSAGE_H

#include "base/error.h"
#include "base/limits.h"
#include "etcd/proto/arena.h"

#include <etcd.pb-c.h>

enum {
    // A level takes 1 KiB of stack; a nested txn takes two levels.
    MESSAGE_DEPTH_MAX = 2 * LIMIT_ETCD_TXN_DEPTH + 8,
    MESSAGE_FIELDS_MAX = 65536, // on all levels; each takes up to 200 bytes of memory
};

/*
 * Decodes a message into the arena; it does not point into `bytes`. NULL: the bytes are malformed,
 * nested too deeply or have too many parts, as out_error says.
 */
ProtobufCMessage *message_unpack(const ProtobufCMessageDescriptor *type,
                                 struct cs_view bytes,
                                 struct arena *arena,
                                 struct error *out_error);
/* Reads a put that has only a key and a value, which then point into `bytes`. Otherwise false. */
bool message_borrow_put(struct cs_view bytes, Pb__PutRequest *out);
void message_pack(struct cs_buffer *out, const ProtobufCMessage *message);
/* A message with all fields unset. */
void *message_new(const ProtobufCMessageDescriptor *type, struct arena *arena);

static inline struct cs_view message_view(ProtobufCBinaryData bytes)
{
    return view_of(bytes.data, bytes.len);
}

/* Borrows the bytes for a message that is only packed. */
static inline ProtobufCBinaryData message_bytes(struct cs_view view)
{
    const union {
        const uint8_t *borrowed;
        uint8_t *data;
    } bytes = {view.data};
    return (ProtobufCBinaryData){.len = view.bytes, .data = bytes.data};
}

#endif
