/*
 * index.h - the streams of a session by their ids. Ids only rise, so it is a sorted array.
 *
 * Thread: gRPC.
 */
#ifndef CONSENS_FRONT_GRPC_INDEX_H
#define CONSENS_FRONT_GRPC_INDEX_H

#include "base/bytes.h"

struct stream;

struct index { // starts zeroed; holds no memory while it is empty
    struct cs_buffer entries;
    uint32_t count; // of streams
};

/* The id must be above all earlier ones. */
void index_add(struct index *index, uint32_t id, struct stream *stream);
/* NULL: the stream has closed, or was never opened. */
struct stream *index_find(const struct index *index, uint32_t id);
/* The stream must be there. */
void index_remove(struct index *index, uint32_t id);

#endif
