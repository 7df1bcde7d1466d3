#include "front/zmq/chunk.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/tsan.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <zmq.h>

struct chunk {
    atomic_uint holders; // its messages, and the engine while it adds more
    size_t used_bytes;
    uint8_t data[CHUNK_BYTES];
};

void chunk_release(struct chunk **chunk)
{
    if (*chunk != nullptr && atomic_fetch_sub(&(*chunk)->holders, 1) == 1) {
        free(*chunk);
    }
    *chunk = nullptr;
}

static void free_message(void *data, void *hint)
{
    struct chunk *chunk = hint;
    (void)data;
    TSAN_TAKE_OVER(data);
    chunk_release(&chunk);
}

void chunk_make_message(struct chunk **chunk, struct cs_view bytes, void *out_message)
{
    CHECK(bytes.bytes <= CHUNK_BYTES);
    if (*chunk == nullptr || bytes.bytes > CHUNK_BYTES - (*chunk)->used_bytes) {
        chunk_release(chunk);
        *chunk = alloc_bytes(sizeof **chunk);
        atomic_init(&(*chunk)->holders, 1);
        (*chunk)->used_bytes = 0;
    }
    uint8_t *data = (*chunk)->data + (*chunk)->used_bytes;
    memcpy(data, bytes.data, bytes.bytes);
    (*chunk)->used_bytes += bytes.bytes;
    (void)atomic_fetch_add(&(*chunk)->holders, 1);
    TSAN_HAND_OVER(data);
    CHECK(zmq_msg_init_data(out_message, data, bytes.bytes, free_message, *chunk) == 0);
}
