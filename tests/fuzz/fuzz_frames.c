/*
 * fuzz_frames.c - a client's bytes (net/handshake/frames.h and routing_id.h), in pieces of any
 * size.
 *
 * The frames and the routing id equal those found in all bytes at once. So a client cannot change
 * its charge by the way it splits its bytes.
 */
#include "fuzz/input.h"

#include "base/digest.h"
#include "net/handshake/frames.h"
#include "net/handshake/routing_id.h"

enum { PIECE_BYTES_MAX = 256 };

struct findings {
    struct frames frames;
    struct routing_id id;
    uint64_t digest; // of all frames
    uint32_t id_count;
};

static void feed(struct findings *findings, struct cs_view bytes)
{
    struct zmtp_frame frame;
    findings->id_count += routing_id_feed(&findings->id, bytes);
    while (frames_next(&findings->frames, &bytes, &frame)) {
        const uint64_t fields[] = {frame.bytes, frame.is_heartbeat};
        findings->digest = digest_64(fields, sizeof fields, findings->digest);
    }
    CHECK(bytes.bytes == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct input input = input_over(data, bytes);
    size_t piece_bytes = 1 + input_take_below(&input, PIECE_BYTES_MAX);
    struct findings whole = {};
    struct findings pieces = {};
    if (input.left_bytes > 0) {
        feed(&whole, view_of(input.at, input.left_bytes));
    }
    while (input.left_bytes > 0) {
        feed(&pieces, input_take(&input, piece_bytes));
    }
    CHECK(pieces.digest == whole.digest);
    CHECK(pieces.frames.stage == whole.frames.stage);
    CHECK(pieces.frames.left_bytes == whole.frames.left_bytes);
    CHECK(pieces.id.digest == whole.id.digest);
    CHECK(pieces.id_count == (whole.id.digest != 0));
    routing_id_fini(&whole.id);
    routing_id_fini(&pieces.id);
    return 0;
}
