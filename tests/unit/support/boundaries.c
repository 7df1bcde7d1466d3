#include "unit/support/boundaries.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void check_piece(struct boundaries *seen, const Pb__RangeResponse *piece)
{
    assert_false(seen->has_header);
    seen->has_header = piece->header != nullptr;
    assert_true(piece->n_kvs > 0 || (seen->has_header && !seen->has_pairs));
    assert_true(seen->has_header || (piece->count == 0 && !piece->more));
    seen->has_pairs = piece->n_kvs > 0;
}

static void
check_watch(struct boundaries *seen, const Pb__WatchResponse *response, bool has_events)
{
    if (seen->is_in_fragments) {
        assert_int_equal(response->watch_id, seen->watch_id);
        assert_true(response->canceled ||
                    (has_events && response->header->revision == seen->revision));
    }
    assert_true(has_events ? !response->created && !response->canceled
                           : !response->fragment);
    seen->is_in_fragments = response->fragment;
    seen->watch_id = response->watch_id;
    seen->revision = response->header->revision;
}

void boundaries_check(struct boundaries *seen,
                      const ProtobufCMessage *message,
                      struct cs_view tail)
{
    if (message->descriptor == &pb__range_stream_response__descriptor) {
        check_piece(seen, ((const Pb__RangeStreamResponse *)message)->range_response);
    } else if (message->descriptor == &pb__watch_response__descriptor) {
        const Pb__WatchResponse *response = (const Pb__WatchResponse *)message;
        check_watch(seen, response, response->n_events > 0 || tail.bytes > 0);
    }
}

void boundaries_check_end(const struct boundaries *seen)
{
    assert_true(seen->has_header || !seen->has_pairs);
    assert_false(seen->is_in_fragments);
}
