/*
 * fast_pack.h - packs the most frequent responses without protobuf-c's two passes over its tables:
 * those of Range and Put, and watch events. The bytes are the same.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_PROTO_FAST_PACK_H
#define CONSENS_ETCD_PROTO_FAST_PACK_H

#include "base/bytes.h"

#include <protobuf-c/protobuf-c.h>

/* False: it is another message, and nothing was appended. It omits unknown fields. */
bool fast_pack(struct cs_buffer *out, const ProtobufCMessage *message);

#endif
