/*
 * fuzz_curve_greeting.c - the first bytes of a stranger (net/handshake/curve_greeting.h), in pieces
 * of any size.
 *
 * The stage and the findings equal those of a parser that sees all bytes at once. So no frame above
 * the limit, and no byte after the second frame, passes unnoticed.
 */
#include "fuzz/input.h"

#include "net/handshake/curve_greeting.h"

enum { GREETING_BYTES = 64, MECHANISM_AT = 12, PIECE_BYTES_MAX = 256 };

static enum curve_greeting_stage expected_stage(struct cs_view all)
{
    if (all.bytes < GREETING_BYTES) {
        return CURVE_GREETING_ZMTP;
    }
    size_t at = GREETING_BYTES;
    for (int frame = 0; frame < 2; frame++) {
        enum curve_greeting_stage stage =
            frame == 0 ? CURVE_GREETING_HELLO : CURVE_GREETING_INITIATE;
        if (at == all.bytes) {
            return stage;
        }
        size_t body_at = at + ((all.data[at] & 2) != 0 ? 9 : 2);
        uint64_t size = 0;
        for (size_t i = at + 1; i < body_at && i < all.bytes; i++) {
            size = size << 8 | all.data[i];
        }
        if (size > CURVE_GREETING_FRAME_BYTES_MAX) {
            return CURVE_GREETING_OVERSIZE;
        }
        at = body_at + size;
        if (at > all.bytes) {
            return stage;
        }
    }
    return at == all.bytes ? CURVE_GREETING_COMPLETE : CURVE_GREETING_EXCEEDED;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct input input = input_over(data, bytes);
    size_t piece_bytes = 1 + input_take_below(&input, PIECE_BYTES_MAX);
    const struct cs_view all = view_of(input.at, input.left_bytes);
    struct curve_greeting opening = {};
    while (input.left_bytes > 0) {
        curve_greeting_feed(&opening, input_take(&input, piece_bytes));
    }
    CHECK(opening.stage == expected_stage(all));
    CHECK(opening.is_foreign == (all.bytes > 0 && all.data[0] != 0xff));
    if (all.bytes >= GREETING_BYTES) {
        CHECK(opening.is_plain == (memcmp(all.data + MECHANISM_AT, "CURVE", 6) != 0));
    }
    return 0;
}
