/* Large gRPC messages: requests, a response in parts, and unread events. */
#include "unit/support/grpc_client.h"

#include "base/check.h"
#include "etcd/grpc/stream.h"

enum { MESSAGE_BYTES = 40000 };

static void take_data(struct cs_buffer *out)
{
    for (size_t at = 0, bytes = 0; at < output.bytes; at += HEADER_BYTES + bytes) {
        const uint8_t *frame = output.data + at;
        bytes = number_at(frame) >> 8;
        buffer_append(out, frame + HEADER_BYTES, frame[3] == NGHTTP2_DATA ? bytes : 0);
    }
    output.bytes = 0;
}

static void it_holds_back_no_call_and_is_padded_if_it_fails(void **state)
{
    (void)state;
    struct cs_buffer data = {};
    start(false);
    put_header(1, "/Put", "");
    send_unread();
    struct etcd_sink *sink = &TAILQ_FIRST(&session.streams)->sink;
    sink->announce(sink, MESSAGE_BYTES);
    buffer_append(sink->extend(sink), "\x20\7", 2); // count = 7
    rig_settle(&session, nullptr);
    assert_int_equal(session.unsent_bytes, 0);
    sink->end(sink, ETCD_UNAVAILABLE, "");
    assert_null(sink->extend(sink));
    rig_settle(&session, &output);
    assert_int_equal(thread_state.stream_count, 0);

    take_data(&data);
    assert_int_equal(data.bytes, PREFIX_BYTES + MESSAGE_BYTES);
    CHECK(data.data != nullptr);
    struct arena arena = {};
    struct error error;
    assert_non_null(message_unpack(&pb__range_response__descriptor,
                                   view_of(data.data + PREFIX_BYTES, MESSAGE_BYTES),
                                   &arena, &error));
    arena_fini(&arena);
    buffer_fini(&data);
}

// The stream gets the prefix of the message, and the rest if it has memory for it.
static struct stream *offer(uint8_t id, struct cs_view message)
{
    put_header(id, "/Put", "");
    session_receive(&session, view_of_buffer(&frames)); // no turn before the prefix
    frames.bytes = 0;
    struct stream *stream = TAILQ_LAST(&session.streams, stream_queue);
    stream_receive(stream, view_of(message.data, PREFIX_BYTES));
    rig_settle(&session, nullptr);
    if (stream->reserved_bytes > 0) {
        stream_receive(
            stream, view_of(message.data + PREFIX_BYTES, message.bytes - PREFIX_BYTES));
        state_wake(stream);
        rig_settle(&session, nullptr);
    }
    return stream;
}

static void a_turn_takes_few_parts_however_fast_the_engine_is(void **state)
{
    (void)state;
    enum { PARTS = 100 };
    start(false);
    fake.is_held = true;
    struct etcd_sink *sink = &offer(1, view_of("\0\0\0\0", PREFIX_BYTES))->sink;
    sink->announce(sink, MESSAGE_BYTES);
    fake.is_held = false;
    fake.part_count = PARTS;
    assert_true(thread_state_has_work(&thread_state));
    thread_state_advance(&thread_state);
    assert_in_range(PARTS - fake.part_count, 1, 8);
    rig_settle(&session, nullptr);
    assert_int_equal(fake.part_count, 0);
}

static void without_memory_a_large_request_waits_for_others_or_is_refused(void **state)
{
    (void)state;
    uint64_t taken_bytes = 0;
    struct cs_view message = message_of(MIB, 2 * MIB - 1);
    assert_int_equal(message.bytes, PREFIX_BYTES + MIB + 8);
    start(false);
    memory_set_budget(MEMORY_BUDGET_MIN_BYTES);
    memory_count(MEMORY_TRANSFERS, &taken_bytes, memory_room(MEMORY_TRANSFERS));

    fake.is_held = true;
    const struct stream *last = nullptr;
    for (uint8_t id = 1; id <= 7; id += 2) {
        last = offer(id, message);
    }
    assert_int_equal(fake.request_count, 3);
    assert_false(last->has_ended);
    fake.is_held = false;
    rig_settle(&session, nullptr); // unread responses take their place
    assert_int_equal(last->code, ETCD_RESOURCE_EXHAUSTED);

    memory_count(MEMORY_TRANSFERS, &taken_bytes, 0);
    assert_int_equal(offer(9, message)->code, ETCD_OK);
    assert_int_equal(fake.request_count, 4);
    memory_set_budget(0);
}

static void read_for(uint64_t ms)
{
    (void)talk();
    for (uint64_t i = 0; i < ms / SESSION_TICK_MS; i++) {
        session_tick(&session);
        (void)talk();
    }
}

static void a_stalled_watch_gives_up_its_memory(void **state)
{
    (void)state;
    static const uint8_t events[RIG_VALUE_BYTES];
    struct stream *stream = nullptr;
    start(false);
    put_control(NGHTTP2_WINDOW_UPDATE, 0, MIB / 4);
    for (uint32_t id = 1; id <= 5; id += 2) {
        put_header(id, "/Watch", "");
    }
    read_for(0);
    TAILQ_FOREACH(stream, &session.streams, siblings)
    {
        buffer_append(stream->sink.extend(&stream->sink), events,
                      stream->id == 1 ? sizeof events : sizeof events / 2);
    }
    read_for(20000);
    assert_int_equal(fake.call_count, 3);
    read_for(20000); // the largest goes although nobody waits
    assert_int_equal(fake.call_count, 2);
    thread_state.is_starved = true;
    put_control(NGHTTP2_WINDOW_UPDATE, 5, MIB / 4);
    read_for(1000); // the one that was read stays
    assert_int_equal(fake.call_count, 1);
    for (int i = 0; i < 2000 / SESSION_TICK_MS; i++) {
        session_tick(&session);
        rig_settle(&session, nullptr);
    }
    assert_int_equal(fake.call_count, 0);
    assert_in_range(thread_state.memory_bytes, 0, STREAM_WINDOW_BYTES);
    assert_int_equal(TAILQ_FIRST(&session.streams)->code, ETCD_UNAVAILABLE);
    read_for(0);
    assert_int_equal(thread_state.stream_count, 0); // a status needs no window
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_stalled_watch_gives_up_its_memory),
        TEST(a_turn_takes_few_parts_however_fast_the_engine_is),
        TEST(it_holds_back_no_call_and_is_padded_if_it_fails),
        TEST(without_memory_a_large_request_waits_for_others_or_is_refused)};
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
