/*
 * message.h - reads the fields of a protobuf message in place, for the records of etcd's WAL.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_FILE_MESSAGE_H
#define CONSENS_ETCD_FILE_MESSAGE_H

#include "base/varint.h"

struct message_field { // all zero if it is absent
    uint64_t number;
    uint64_t value; // of bytes, their count
    struct cs_view bytes;
    bool has_bytes;
};

/* False: `rest` is empty, or it is malformed and stays unchanged. */
bool message_take(struct cs_view *rest, struct message_field *out_field);

/* True if the bytes are a sequence of whole fields. It does not look into them. */
bool message_is_valid(struct cs_view message);
/* The last field with this number. */
struct message_field message_get(struct cs_view message, uint64_t number);

#endif
