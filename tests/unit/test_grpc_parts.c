/* Large gRPC messages: requests, a response in parts, and unread events. */
#include "unit/support/grpc_rig.h"

#include "etcd/grpc/stream.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define CALL                                                                             \
    "\0\0\x1b\1\4\0\0\0\1\x83\x86\4\4/Put\x0f\x10\x10"                                   \
    "application/grpc"

enum { MESSAGE_BYTES = 40000 };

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
    struct thread_state hub;
    struct cs_buffer frames = {0};
    struct cs_buffer data = {0};
    assert_true(rig_init(&hub));
    struct grpc_session session = {.hub = &hub, .address = "::1", .is_trusted = true};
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

// The stream gets the prefix of the message, and the rest if it has memory for it.
static struct stream *
offer(struct grpc_session *session, uint8_t id, struct cs_view message)
{
    uint8_t header[] = CALL;
    header[FRAME_HEAD_BYTES - 1] = id;
    session_receive(session, view_of(header, sizeof header - 1));
    struct stream *stream = TAILQ_LAST(&session->streams, stream_queue);
    stream_receive(stream, view_of(message.data, PREFIX_BYTES));
    rig_settle(session, NULL);
    if (stream->reserved_bytes > 0) {
        stream_receive(
            stream, view_of(message.data + PREFIX_BYTES, message.bytes - PREFIX_BYTES));
        state_wake(stream);
        rig_settle(session, NULL);
    }
    return stream;
}

static void a_turn_takes_few_parts_however_fast_the_engine_is(void **state)
{
    (void)state;
    enum { PARTS = 100 };
    struct thread_state hub;
    assert_true(rig_init(&hub));
    struct grpc_session session = {.hub = &hub, .address = "::1", .is_trusted = true};
    session_init(&session);
    session_receive(&session, view_of(PREFACE, sizeof PREFACE - 1));
    fake.is_held = true;
    struct etcd_sink *sink = &offer(&session, 1, view_of("\0\0\0\0", PREFIX_BYTES))->sink;
    sink->announce(sink, MESSAGE_BYTES);
    fake.is_held = false;
    fake.part_count = PARTS;
    assert_true(thread_state_has_work(&hub));
    thread_state_advance(&hub);
    assert_in_range(PARTS - fake.part_count, 1, 8);
    rig_settle(&session, NULL);
    assert_int_equal(fake.part_count, 0);
    fake.request_count = 0;
    rig_fini(&session);
}

static void without_memory_a_large_request_waits_for_others_or_is_refused(void **state)
{
    (void)state;
    enum { MIB = 1 << 20 };
    static uint8_t value[MIB];
    struct thread_state hub;
    uint64_t taken_bytes = 0;
    struct cs_buffer message = {0};
    Pb__PutRequest request = PB__PUT_REQUEST__INIT;
    request.value = (ProtobufCBinaryData){sizeof value, value};
    request.lease = 2 * MIB - 1; // the size of the echo
    buffer_append(&message, "\0\0\x10\0\x08", PREFIX_BYTES);
    message_pack(&message, &request.base);
    assert_int_equal(message.bytes, PREFIX_BYTES + MIB + 8);
    assert_true(rig_init(&hub));
    struct grpc_session session = {.hub = &hub, .address = "::1", .is_trusted = true};
    session_init(&session);
    session_receive(&session, view_of(PREFACE, sizeof PREFACE - 1));
    memory_set_budget(MEMORY_BUDGET_MIN_BYTES);
    memory_count(MEMORY_TRANSFERS, &taken_bytes, memory_room(MEMORY_TRANSFERS));

    fake.is_held = true;
    const struct stream *last = NULL;
    for (uint8_t id = 1; id <= 7; id += 2) {
        last = offer(&session, id, view_of_buffer(&message));
    }
    assert_int_equal(fake.request_count, 3);
    assert_false(last->has_ended);
    fake.is_held = false;
    rig_settle(&session, NULL); // unread responses take their place
    assert_int_equal(last->code, ETCD_RESOURCE_EXHAUSTED);

    memory_count(MEMORY_TRANSFERS, &taken_bytes, 0);
    assert_int_equal(offer(&session, 9, view_of_buffer(&message))->code, ETCD_OK);
    assert_int_equal(fake.request_count, 4);
    memory_set_budget(0);
    buffer_fini(&message);
    rig_fini(&session);
}

#define WATCH(id)                                                                        \
    "\0\0\x1d\1\4\0\0\0" id "\x83\x86\4\6/Watch\x0f\x10\x10"                             \
    "application/grpc"
#define WIDEN(id)    "\0\0\4\x08\0\0\0\0" id "\0\4\0\0" // its window, by 256 KiB
#define FRAMES(text) view_of(text, sizeof(text) - 1)

static void talk(struct grpc_session *session, struct cs_view frames, uint64_t then_ms)
{
    struct cs_buffer output = {0};
    session_receive(session, frames);
    rig_settle(session, &output);
    for (uint64_t i = 0; i < then_ms / SESSION_TICK_MS; i++) {
        session_tick(session);
        rig_settle(session, &output);
    }
    buffer_fini(&output);
}

static void a_stalled_watch_gives_up_its_memory(void **state)
{
    (void)state;
    static const uint8_t events[RIG_VALUE_BYTES];
    struct thread_state hub;
    struct stream *stream = NULL;
    assert_true(rig_init(&hub));
    struct grpc_session session = {.hub = &hub, .address = "::1", .is_trusted = true};
    session_init(&session);
    talk(&session, FRAMES(PREFACE WIDEN("\0") WATCH("\1") WATCH("\3") WATCH("\5")), 0);
    TAILQ_FOREACH(stream, &session.streams, siblings)
    {
        buffer_append(stream->sink.extend(&stream->sink), events,
                      stream->id == 1 ? sizeof events : sizeof events / 2);
    }
    talk(&session, FRAMES(""), 20000);
    assert_int_equal(fake.call_count, 3);
    talk(&session, FRAMES(""), 20000); // the largest goes although nobody waits
    assert_int_equal(fake.call_count, 2);
    hub.is_starved = true;
    talk(&session, FRAMES(WIDEN("\5")), 1000); // the one that was read stays
    assert_int_equal(fake.call_count, 1);
    for (int i = 0; i < 2000 / SESSION_TICK_MS; i++) {
        session_tick(&session);
        rig_settle(&session, NULL);
    }
    assert_int_equal(fake.call_count, 0);
    assert_in_range(hub.memory_bytes, 0, STREAM_WINDOW_BYTES);
    assert_int_equal(TAILQ_FIRST(&session.streams)->code, ETCD_UNAVAILABLE);
    talk(&session, FRAMES(""), 0);
    assert_int_equal(hub.stream_count, 0); // a status needs no window
    rig_fini(&session);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stalled_watch_gives_up_its_memory),
        cmocka_unit_test(a_turn_takes_few_parts_however_fast_the_engine_is),
        cmocka_unit_test(it_holds_back_no_call_and_is_padded_if_it_fails),
        cmocka_unit_test(without_memory_a_large_request_waits_for_others_or_is_refused)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
