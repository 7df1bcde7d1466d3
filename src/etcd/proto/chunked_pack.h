/*
 * chunked_pack.h - the response to a range, a deletion or a txn, in parts because its pairs are too
 * many to hold. The frame is all of the message but those pairs, and has a gap for each such range:
 *
 *   frame up to the first gap, its pairs, frame up to the next gap, ..., the rest of the frame
 *
 * Together the parts have the same bytes as the message encoded at once.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_PROTO_CHUNKED_PACK_H
#define CONSENS_ETCD_PROTO_CHUNKED_PACK_H

#include "etcd/proto/message.h"

enum chunked_pack_format { CHUNKED_PACK_PROTOBUF, CHUNKED_PACK_JSON };

struct chunked_pack_gap {
    Pb__RangeResponse *range;     // within the message; it has no pairs
    Pb__DeleteResponse *deletion; // if not NULL, it takes the place of the range
    uint64_t bytes;               // chunked_pack_pair_bytes() of all its pairs; not 0
    size_t offset;                // in the frame
};

/* Reads only the lengths of the key and the value. */
uint64_t chunked_pack_pair_bytes(enum chunked_pack_format format,
                                 const Pb__KeyValue *pair);
/* Fills the empty buffer, and sets the offsets. The gaps are in the order of the message. */
void chunked_pack_put_frame(struct cs_buffer *out,
                            enum chunked_pack_format format,
                            const ProtobufCMessage *message,
                            struct chunked_pack_gap *gaps,
                            size_t gap_count);
/* Appends the pairs of `pairs`, which has no other field. `is_first`: they begin their gap. */
void chunked_pack_put_pairs(struct cs_buffer *out,
                            enum chunked_pack_format format,
                            const Pb__RangeResponse *pairs,
                            bool is_first);
/* Likewise for the gap of a deletion. */
void chunked_pack_put_previous(struct cs_buffer *out,
                               enum chunked_pack_format format,
                               const Pb__RangeResponse *pairs,
                               bool is_first);

#endif
