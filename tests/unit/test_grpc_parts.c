/* A gRPC message that its call sends in parts. */
#include "unit/support/grpc_rig.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define CALL                                                                             \
    "\0\0\x1b\1\4\0\0\0\1\x83\x86\4\4/Put\x0f\x10\x10"                                   \
    "application/grpc"

enum { FRAME_HEAD_BYTES = 9, MESSAGE_BYTES = 40000 };

static void take_data(struct cs_view frames, struct cs_buffer *out)
{
    for (size_t at = 0, bytes = 0; at < frames.bytes; at += FRAME_HEAD_BYTES + bytes) {
        const uint8_t *frame = frames.data + at;
        bytes = (size_t)frame[1] << 8 | frame[2];
        buffer_append(out, frame + FRAME_HEAD_BYTES,
                      frame[3] == NGHTTP2_DATA ? bytes : 0);
    }
}

static void it_holds_back_no_call_and_is_padded_if_it_fails(void **state)
{
    (void)state;
    struct hub hub;
    struct cs_buffer frames = {0};
    struct cs_buffer data = {0};
    assert_true(hub_init(&hub, NULL));
    struct session session = {.hub = &hub, .address = "::1", .is_trusted = true};
    session_init(&session);
    session_receive(&session, view_of(PREFACE CALL, sizeof(PREFACE CALL) - 1));
    rig_settle(&session, NULL);
    struct etcd_sink *sink = &TAILQ_FIRST(&session.streams)->sink;
    sink->announce(sink, MESSAGE_BYTES);
    buffer_append(sink->extend(sink), "\x20\7", 2); // count = 7
    rig_settle(&session, NULL);
    assert_int_equal(session.unsent_bytes, 0);
    sink->end(sink, ETCD_UNAVAILABLE, "");
    assert_null(sink->extend(sink));
    rig_settle(&session, &frames);
    assert_int_equal(hub.stream_count, 0);

    take_data(view_of_buffer(&frames), &data);
    assert_int_equal(data.bytes, PREFIX_BYTES + MESSAGE_BYTES);
    struct arena arena = {0};
    struct error error;
    assert_non_null(message_unpack(&pb__range_response__descriptor,
                                   view_of(data.data + PREFIX_BYTES, MESSAGE_BYTES),
                                   &arena, &error));
    arena_fini(&arena);
    buffer_fini(&frames);
    buffer_fini(&data);
    rig_fini(&session);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_holds_back_no_call_and_is_padded_if_it_fails)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
