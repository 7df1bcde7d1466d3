/*
 * chunks.h - decodes a chunked body (RFC 9112, section 7.1) that arrives in any pieces.
 *
 *     SIZE [;EXTENSION] CR LF  DATA CR LF  ...  0 [;EXTENSION] CR LF  [TRAILER CR LF] ...  CR LF
 *
 * Extensions and trailers are ignored. Every line must end in CR LF and hold no other control
 * character than a tab, so that no proxy can find a different end of the body.
 *
 * Thread: any.
 */
#ifndef CONSENS_NET_HTTP_CHUNKS_H
#define CONSENS_NET_HTTP_CHUNKS_H

#include "base/bytes.h"

enum { CHUNKS_TEXT_BYTES_MAX = 16384 }; // between two pieces of data, or after the last

enum chunks_state {
    CHUNKS_SIZE_START,
    CHUNKS_SIZE,
    CHUNKS_AFTER_SIZE,
    CHUNKS_EXTENSION,
    CHUNKS_DATA,
    CHUNKS_AFTER_DATA,
    CHUNKS_TRAILER_START,
    CHUNKS_TRAILER,
    CHUNKS_LINE_FEED,
    CHUNKS_DONE,
    CHUNKS_MALFORMED,
};

struct chunks { // starts zeroed
    enum chunks_state state;
    enum chunks_state next_line; // the state after CHUNKS_LINE_FEED
    uint64_t left_bytes;         // of the chunk
    uint32_t text_bytes;
};

/* Appends the data in `input` to `out`. Returns the bytes used: all, unless the body has ended. */
size_t chunks_decode(struct chunks *chunks, struct cs_view input, struct cs_buffer *out);

#endif
