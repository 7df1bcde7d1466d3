#include "wal/frames.h"

#include "base/alloc.h"
#include "base/tsan.h"

#include <stddef.h>

enum { COMPLETION_HEAD_BYTES = offsetof(struct wal_completion, message) };

void frame_send(void *socket, uint8_t kind, struct cs_view body)
{
    const struct cs_view parts[] = {view_of(&kind, sizeof kind), body};
    socket_pair_send(socket, parts, sizeof parts / sizeof parts[0]);
}

bool frame_receive(void *socket, zmq_msg_t *message, struct log_frame *out_frame)
{
    if (!socket_pair_receive(socket, message, ZMQ_DONTWAIT, &out_frame->body)) {
        return false;
    }
    socket_pair_take(&out_frame->body, &out_frame->kind, sizeof out_frame->kind);
    return true;
}

void frame_unpack(const struct log_frame *frame, void *out, size_t bytes)
{
    CHECK(frame->body.bytes == bytes);
    memcpy(out, frame->body.data, bytes);
}

void frame_send_record(void *socket, struct queued_record **record)
{
    void *address = *record;
    *record = NULL;
    TSAN_HAND_OVER(address);
    frame_send(socket, FRAME_RECORD, view_of(&address, sizeof address));
}

struct queued_record *frame_take_record(const struct log_frame *frame)
{
    void *address = NULL;
    frame_unpack(frame, &address, sizeof address);
    TSAN_TAKE_OVER(address);
    return address;
}

/* ---- completions ------------------------------------------------------------------- */

static size_t head_bytes(const struct wal_completion *completion)
{
    return completion->status == WAL_OK ? COMPLETION_HEAD_BYTES : sizeof *completion;
}

void frame_send_completion(void *socket, const struct wal_completion *completion)
{
    const struct wal_slice *slice = &completion->slice;
    const struct cs_view parts[] = {
        view_of(completion, head_bytes(completion)),
        view_of(slice->entries, slice->entry_count * sizeof *slice->entries),
        view_of_buffer(&slice->bytes),
    };
    socket_pair_send(socket, parts, sizeof parts / sizeof parts[0]);
}

/* Replaces the sender's pointers in `slice` with copies of its entries and payloads. */
static void take_slice(struct cs_view rest, struct wal_slice *slice)
{
    size_t count = slice->entry_count == 0 ? 1 : slice->entry_count;
    slice->entries = alloc_zeroed(count, sizeof *slice->entries);
    slice->payloads = alloc_zeroed(count, sizeof *slice->payloads);
    socket_pair_take(&rest, slice->entries, slice->entry_count * sizeof *slice->entries);
    slice->bytes = (struct cs_buffer){0};
    buffer_append(&slice->bytes, rest.data, rest.bytes);
    const uint8_t *payload = slice->bytes.data;
    for (uint32_t i = 0; i < slice->entry_count; i++) {
        slice->payloads[i] = view_of(payload, slice->entries[i].payload_bytes);
        payload = payload == NULL ? NULL : payload + slice->entries[i].payload_bytes;
    }
}

bool frame_receive_completion(void *socket, struct wal_completion *out_completion)
{
    zmq_msg_t message;
    struct cs_view rest = {0};
    CHECK(zmq_msg_init(&message) == 0);
    bool is_received = socket_pair_receive(socket, &message, ZMQ_DONTWAIT, &rest);
    if (is_received) {
        *out_completion = (struct wal_completion){0};
        socket_pair_take(&rest, out_completion, COMPLETION_HEAD_BYTES);
        if (out_completion->status != WAL_OK) {
            out_completion->slice = (struct wal_slice){0};
            socket_pair_take(&rest, out_completion->message,
                             sizeof out_completion->message);
        } else if (out_completion->kind == WAL_COMPLETION_SLICE) {
            take_slice(rest, &out_completion->slice);
        }
    }
    CHECK(zmq_msg_close(&message) == 0);
    return is_received;
}
