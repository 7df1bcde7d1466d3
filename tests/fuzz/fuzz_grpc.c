/*
 * fuzz_grpc.c - the bytes of one HTTP/2 connection after its preface, in pieces, with a client that
 * may not read, an engine that may not respond, and time that passes.
 *
 * For any input the output is whole frames, GOAWAY has a reason, the calls obey etcd.h, a stranger
 * gets neither a link nor reserved memory, the buffered input stays within its window, and the end
 * frees everything.
 */
#include "base/log.h"
#include "etcd/grpc/goaway.h"
#include "fuzz/input.h"
#include "unit/support/grpc_rig.h"

enum { STEP_UNREAD = 1, STEP_HELD = 2, STEP_TICK = 4, STEP_RARE_SHIFT = 3 };

static void check_frames(struct cs_view out)
{
    size_t at = 0;
    while (at + FRAME_HEAD_BYTES <= out.bytes) {
        CHECK(out.data[at + 3] <= NGHTTP2_CONTINUATION);
        CHECK(out.data[at + 3] != NGHTTP2_GOAWAY || out.data[at + 2] > 8); // has a reason
        at += FRAME_HEAD_BYTES + ((size_t)out.data[at] << 16 |
                                  (size_t)out.data[at + 1] << 8 | out.data[at + 2]);
    }
    CHECK(at == out.bytes);
}

static void check_bounds(const struct grpc_session *session)
{
    const struct thread_state *thread_state = session->thread_state;
    const struct stream *stream = nullptr;
    size_t reserved_bytes = 0;
    TAILQ_FOREACH(stream, &session->streams, siblings)
    {
        CHECK(stream->input.bytes <= STREAM_WINDOW_BYTES ||
              stream->input.bytes <= stream->reserved_bytes);
        reserved_bytes += stream->reserved_bytes;
    }
    CHECK(reserved_bytes == thread_state->taken[QUOTA_RESERVED] &&
          reserved_bytes <= LIMIT_GRPC_CONNECTION_INPUT_BYTES);
    CHECK(fake.link_count <= 1 + session->open_ended_count);
    CHECK(session->is_trusted || (fake.link_count == 1 && reserved_bytes == 0));
}

static void
take_step(struct grpc_session *session, struct input *input, struct cs_buffer *out)
{
    uint8_t step = input_take_byte(input);
    struct cs_view bytes = input_take(input, input_take_byte(input));
    fake_json.part_count = 2;
    fake.is_held = fake_json.is_held = (step & STEP_HELD) != 0;
    session_receive(session, bytes);
    if ((step & STEP_TICK) != 0) {
        session->thread_state->now_ms += LIMIT_GRPC_REQUEST_MS / 2;
        session_tick(session);
    }
    switch (step >> STEP_RARE_SHIFT) {
    case 1:
        goaway_drain(session, "drained");
        break;
    case 2:
        session_distrust(
            session, &(struct refusal){.status = CS_UNAUTHORIZED, .detail = "withdrawn"});
        break;
    case 3:
        session_stop(session);
        break;
    default:
        break;
    }
    out->bytes = 0;
    rig_settle(session, (step & STEP_UNREAD) != 0 ? nullptr : out);
    check_frames(view_of_buffer(out));
    check_bounds(session);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct input input = input_over(data, bytes);
    struct cs_buffer out = {};
    struct thread_state thread_state;
    log_set_level(LOG_LEVEL_ERROR);
    fake.is_secure = fake_json.is_secure = (input_take_byte(&input) & 1) != 0;
    CHECK(rig_init(&thread_state));
    thread_state.now_ms = 1;
    struct grpc_session session = {.thread_state = &thread_state,
                                   .address = "::1",
                                   .is_trusted = !fake.is_secure};
    session_init(&session);
    session_receive(&session, view_of(PREFACE, sizeof PREFACE - 1));
    while (input.left_bytes > 0 && !session.is_broken) {
        take_step(&session, &input, &out);
    }
    rig_fini(&session);
    buffer_fini(&out);
    return 0;
}
