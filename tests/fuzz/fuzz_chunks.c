/*
 * chunks: a chunked body, in pieces. The decoder accepts it exactly if a parser of whole lines does
 * (fake_http.c), and then finds the same data and the same end.
 *
 *   input  the size of the pieces, then the body
 */
#include "fuzz/fake_http.h"
#include "fuzz/input.h"

#include "base/check.h"
#include "net/http/chunks.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct input input = input_over(data, bytes);
    size_t piece_bytes = 1 + (size_t)input_take_byte(&input);
    struct cs_view body = input_rest(&input);
    struct chunks chunks = {};
    struct cs_buffer decoded = {};
    struct cs_buffer expected = {};
    size_t at = 0;
    while (at < body.bytes && chunks.state < CHUNKS_DONE) {
        size_t part = body.bytes - at < piece_bytes ? body.bytes - at : piece_bytes;
        size_t used = chunks_decode(&chunks, view_of(body.data + at, part), &decoded);
        CHECK(used == part || chunks.state >= CHUNKS_DONE);
        at += used;
    }
    struct cs_view rest = body;
    bool is_whole = fake_take_chunks(&rest, &expected);
    CHECK(is_whole == (chunks.state == CHUNKS_DONE) ||
          (is_whole && chunks.text_bytes > CHUNKS_TEXT_BYTES_MAX));
    if (chunks.state == CHUNKS_DONE) {
        CHECK(at == body.bytes - rest.bytes);
        CHECK(view_compare(view_of_buffer(&decoded), view_of_buffer(&expected)) == 0);
    }
    buffer_fini(&decoded);
    buffer_fini(&expected);
    return 0;
}
