/*
 * bundle.h - several messages of the client protocol in one message on CLIENT_INNER_ENDPOINT, which
 * spares each the cost of libzmq. Unlike the requests of a batch, they stay independent.
 *
 *   0xc1, 0xff, and then for each message: its size (4 bytes), its bytes
 *
 * No request, response or caller begins like that. The bytes never leave the process.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_BUNDLE_H
#define CONSENS_PROTOCOL_WIRE_BUNDLE_H

#include "base/bytes.h"
#include "base/check.h"

#define BUNDLE_MARK "\xc1\xff"

enum { BUNDLE_MARK_BYTES = 2, BUNDLE_SIZE_BYTES = 4 };

/* The caller appends a message, and then passes the result to bundle_end_message(). */
static inline size_t bundle_begin_message(struct cs_buffer *bundle)
{
    buffer_append(bundle, BUNDLE_MARK, bundle->bytes == 0 ? BUNDLE_MARK_BYTES : 0);
    (void)buffer_extend(bundle, BUNDLE_SIZE_BYTES);
    return bundle->bytes;
}

static inline void bundle_end_message(struct cs_buffer *bundle, size_t start)
{
    store_u32(bundle->data + start - BUNDLE_SIZE_BYTES,
              (uint32_t)(bundle->bytes - start));
}

/* The contents of a bundle, for bundle_take(). Empty if the message is no bundle. */
static inline struct cs_view bundle_open(struct cs_view message)
{
    return view_begins_with(message, view_of(BUNDLE_MARK, BUNDLE_MARK_BYTES))
               ? view_of(message.data + BUNDLE_MARK_BYTES,
                         message.bytes - BUNDLE_MARK_BYTES)
               : view_of(nullptr, 0);
}

/* *rest must not be empty. */
static inline struct cs_view bundle_take(struct cs_view *rest)
{
    CHECK(rest->bytes >= BUNDLE_SIZE_BYTES &&
          load_u32(rest->data) <= rest->bytes - BUNDLE_SIZE_BYTES);
    struct cs_view message =
        view_of(rest->data + BUNDLE_SIZE_BYTES, load_u32(rest->data));
    *rest = view_of(message.data + message.bytes,
                    rest->bytes - BUNDLE_SIZE_BYTES - message.bytes);
    return message;
}

#endif
