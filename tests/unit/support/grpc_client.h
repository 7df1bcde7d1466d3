/*
 * grpc_client.h - the client of one session on grpc_rig.h. A test writes frames, and reads a
 * transcript of the server's.
 */
#ifndef CONSENS_TESTS_GRPC_CLIENT_H
#define CONSENS_TESTS_GRPC_CLIENT_H

#include "unit/support/grpc_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum {
    HEADER_BYTES = 9,
    DATA_BYTES = 16384,
    END = NGHTTP2_FLAG_END_STREAM,
    MIB = 1 << 20
};

static struct thread_state thread_state;
static struct grpc_session session;
static struct cs_buffer frames; // to the server
static struct cs_buffer output; // from it
static struct cs_buffer transcript;
static nghttp2_hd_inflater *inflater;

static inline void put_number(struct cs_buffer *out, size_t number, size_t bytes)
{
    while (bytes-- > 0) {
        *buffer_extend(out, 1) = (uint8_t)(number >> 8 * bytes);
    }
}

static inline void
put_frame(uint8_t type, uint8_t flags, uint32_t id, struct cs_view payload)
{
    put_number(&frames, payload.bytes, 3);
    put_number(&frames, (size_t)type << 8 | flags, 2);
    put_number(&frames, id, 4);
    buffer_append(&frames, payload.data, payload.bytes);
}

static inline void put_control(uint8_t type, uint32_t id, uint32_t number)
{
    const uint8_t payload[] = {(uint8_t)(number >> 24), (uint8_t)(number >> 16),
                               (uint8_t)(number >> 8), (uint8_t)number};
    put_frame(type, 0, id, view_of(payload, sizeof payload));
}

// `more` is like "name=value,name=value".
static inline void put_header(uint32_t id, const char *path, const char *more)
{
    char text[8192];
    struct cs_buffer block = {};
    (void)snprintf(
        text, sizeof text,
        ":method=POST,:authority=http://a:1,:path=%s,content-type=application/grpc,%s",
        path, more);
    struct cs_view rest = view_of_text(text);
    struct cs_view value = {};
    struct cs_view name = {};
    while (text_take_part(&rest, ',', &value) && text_take_part(&value, '=', &name)) {
        put_number(&block, name.bytes, 2); // a literal without indexing
        buffer_append(&block, name.data, name.bytes);
        put_number(&block, value.bytes, 1);
        buffer_append(&block, value.data, value.bytes);
    }
    put_frame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, id, view_of_buffer(&block));
    buffer_fini(&block);
}

static inline void put_data(uint32_t id, uint8_t flags, struct cs_view data)
{
    for (; data.bytes > DATA_BYTES;
         data = view_of(data.data + DATA_BYTES, data.bytes - DATA_BYTES)) {
        put_frame(NGHTTP2_DATA, 0, id, view_of(data.data, DATA_BYTES));
    }
    put_frame(NGHTTP2_DATA, flags, id, data);
}

// Valid until the next call.
static inline struct cs_view message_of(size_t value_bytes, int64_t echo_bytes)
{
    static uint8_t value[MIB];
    static struct cs_buffer message;
    Pb__PutRequest request = PB__PUT_REQUEST__INIT;
    request.value = (ProtobufCBinaryData){value_bytes, value};
    request.lease = echo_bytes;
    message.bytes = 0;
    put_number(&message, protobuf_c_message_get_packed_size(&request.base), PREFIX_BYTES);
    message_pack(&message, &request.base);
    return view_of_buffer(&message);
}

static inline void put_call(uint32_t id, const char *more, int64_t echo_bytes)
{
    put_header(id, "/Put", more);
    put_data(id, END, message_of(1, echo_bytes));
}

static inline uint32_t number_at(const uint8_t *at)
{
    return (uint32_t)at[0] << 24 | (uint32_t)at[1] << 16 | (uint32_t)at[2] << 8 | at[3];
}

static inline void note_fields(struct cs_view block)
{
    for (int flags = 0; (flags & NGHTTP2_HD_INFLATE_FINAL) == 0;) {
        nghttp2_nv field;
        ssize_t used =
            nghttp2_hd_inflate_hd2(inflater, &field, &flags, block.data, block.bytes, 1);
        assert_true(used >= 0);
        block = view_of(block.data + used, block.bytes - (size_t)used);
        if ((flags & NGHTTP2_HD_INFLATE_EMIT) != 0 &&
            (field.name[0] == ':' || field.name[0] == 'g')) { // the status, and gRPC's
            text_append(&transcript, " ");
            buffer_append(&transcript, field.value, field.valuelen);
        }
    }
    assert_int_equal(nghttp2_hd_inflate_end_headers(inflater), 0);
}

// One "ID TYPE DETAILS;" for each frame, except settings and the connection's window.
static inline const char *transcribe(void)
{
    static const char *const TYPES[] = {"data", "fields", "",       "reset", "",
                                        "",     "ping",   "goaway", "window"};
    transcript.bytes = 0;
    for (size_t at = 0, bytes = 0; at < output.bytes; at += HEADER_BYTES + bytes) {
        const uint8_t *frame = output.data + at;
        uint8_t type = frame[3];
        uint32_t id = number_at(frame + 5);
        bytes = number_at(frame) >> 8;
        if (type == NGHTTP2_SETTINGS || (type == NGHTTP2_WINDOW_UPDATE && id == 0)) {
            continue;
        }
        text_append_u64(&transcript,
                        type == NGHTTP2_GOAWAY ? number_at(frame + HEADER_BYTES) : id);
        text_append(&transcript, " ");
        text_append(&transcript, TYPES[type]);
        if (type == NGHTTP2_HEADERS) {
            note_fields(view_of(frame + HEADER_BYTES, bytes));
        } else {
            text_append(&transcript, " ");
            text_append_u64(&transcript,
                            type == NGHTTP2_DATA
                                ? bytes
                                : number_at(frame + HEADER_BYTES + (bytes >= 8 ? 4 : 0)));
        }
        text_append(&transcript, ";");
    }
    output.bytes = 0;
    buffer_append(&transcript, "", 1);
    return (const char *)transcript.data;
}

static inline void send_unread(void)
{
    session_receive(&session, view_of_buffer(&frames));
    frames.bytes = 0;
    rig_settle(&session, nullptr);
}

static inline const char *talk(void)
{
    send_unread();
    rig_settle(&session, &output);
    return transcribe();
}

static inline void pass_time(uint64_t ms)
{
    thread_state.now_ms += ms;
    session_tick(&session);
}

static inline void start(bool is_secure)
{
    fake.is_secure = fake_json.is_secure = is_secure;
    assert_true(rig_init(&thread_state));
    thread_state.now_ms = 1;
    session = (struct grpc_session){.thread_state = &thread_state,
                                    .address = "::1",
                                    .is_trusted = !is_secure};
    session_init(&session);
    session_receive(&session, view_of(PREFACE, sizeof PREFACE - 1));
}

static inline int set_up(void **state)
{
    (void)state;
    fake.is_held = fake_json.is_held = false;
    fake_json.served_count = 0;
    fake.request_count = 0;
    fake.echo_count = 0;
    return nghttp2_hd_inflate_new(&inflater);
}

static inline int tear_down(void **state)
{
    (void)state;
    if (session.thread_state != nullptr) {
        rig_fini(&session);
        session.thread_state = nullptr;
    }
    nghttp2_hd_inflate_del(inflater);
    frames.bytes = 0;
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

#endif
