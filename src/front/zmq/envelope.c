/*
 * envelope.c - in memory, each frame of an envelope is a 2-byte length followed by its bytes.
 */
#include "front/zmq/envelope.h"

enum { LENGTH_BYTES = 2 };

static_assert(ENVELOPE_BYTES_MAX <= UINT16_MAX, "a length has two bytes");

static void add_frame(struct cs_buffer *out, struct cs_view frame)
{
    const uint8_t length[LENGTH_BYTES] = {(uint8_t)(frame.bytes >> 8),
                                          (uint8_t)frame.bytes};
    buffer_append(out, length, sizeof length);
    buffer_append(out, frame.data, frame.bytes);
}

static bool take_frame(struct cs_view *envelope, struct cs_view *out_frame)
{
    if (envelope->bytes == 0) {
        return false;
    }
    size_t bytes = (size_t)envelope->data[0] << 8 | envelope->data[1];
    *out_frame = view_of(envelope->data + LENGTH_BYTES, bytes);
    *envelope = view_of(out_frame->data + bytes, envelope->bytes - LENGTH_BYTES - bytes);
    return true;
}

bool envelope_receive(struct inbox *inbox,
                      void *socket,
                      zmq_msg_t *message,
                      struct cs_buffer *out)
{
    size_t frame_count = 0;
    size_t bytes = 0;
    size_t whole_bytes = 0; // of `out`, up to its last empty frame
    bool fits = true;
    while (zmq_msg_more(message)) {
        struct cs_view frame = view_of(zmq_msg_data(message), zmq_msg_size(message));
        bytes += frame.bytes;
        // The final empty frame does not count against the limit.
        fits = fits && bytes <= ENVELOPE_BYTES_MAX &&
               frame_count < ENVELOPE_FRAMES_MAX + (frame.bytes == 0 ? 1U : 0U);
        if (fits) {
            add_frame(out, frame);
            whole_bytes = frame.bytes == 0 ? out->bytes : whole_bytes;
        }
        frame_count++;
        if (!inbox_receive(inbox, socket, message)) {
            return false; // unreachable: libzmq delivers whole messages
        }
    }
    bool is_whole = fits && whole_bytes == out->bytes;
    out->bytes = whole_bytes;
    return is_whole;
}

uint64_t envelope_cost(struct cs_view envelope)
{
    uint64_t cost = 0;
    struct cs_view frame;
    while (take_frame(&envelope, &frame)) {
        cost += ENVELOPE_FRAME_COST + frame.bytes;
    }
    return cost;
}

void envelope_note_sent(int descriptor, struct cs_view envelope)
{
    struct cs_view frame;
    while (take_frame(&envelope, &frame)) {
        inbox_note_sent(descriptor, frame.bytes);
    }
}

bool envelope_send(void *socket, struct cs_view envelope)
{
    struct cs_view frame;
    while (take_frame(&envelope, &frame)) {
        if (zmq_send(socket, frame.data, frame.bytes, ZMQ_SNDMORE | ZMQ_DONTWAIT) < 0) {
            return false;
        }
    }
    return true;
}
