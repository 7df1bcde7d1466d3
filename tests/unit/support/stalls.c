#include "unit/support/stalls.h"

struct held_head {
    uint32_t to;
    size_t bytes;
};

static uint32_t stalls[NODES_MAX]; // a bit for each enum stall
static struct cs_buffer held;      // a head, then the bytes, for each frame

static bool has_stall(uint32_t seat, enum stall stall)
{
    return (stalls[seat] >> stall & 1) != 0;
}

static bool filter(void *context, const struct nodes_frame *frame)
{
    (void)context;
    bool is_held =
        has_stall(frame->from, STALL_OUTPUT) || has_stall(frame->to, STALL_INPUT) ||
        (has_stall(frame->from, STALL_FORWARDS) && frame->kind == WIRE_FORWARD);
    if (is_held) {
        const struct held_head head = {frame->to, frame->bytes.bytes};
        buffer_append(&held, &head, sizeof head);
        buffer_append(&held, frame->bytes.data, frame->bytes.bytes);
    }
    return !is_held;
}

void stalls_begin(struct nodes *nodes, uint32_t seat, enum stall stall)
{
    nodes->filter = filter;
    stalls[seat] |= 1u << stall;
}

void stalls_end(struct nodes *nodes)
{
    memset(stalls, 0, sizeof stalls);
    for (size_t at = 0; at < held.bytes;) {
        struct held_head head;
        memcpy(&head, held.data + at, sizeof head);
        if (nodes->node[head.to].replica != nullptr) {
            nodes_deliver(nodes, head.to,
                          view_of(held.data + at + sizeof head, head.bytes));
        }
        at += sizeof head + head.bytes;
    }
    stalls_drop();
}

void stalls_drop(void)
{
    memset(stalls, 0, sizeof stalls);
    buffer_fini(&held);
}
