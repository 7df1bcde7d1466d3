/*
 * fanout.c - with many watchers, packing and sending each event separately would occupy the engine.
 * So equal events share one struct response, which no front has to decode, and each front thread's
 * mux socket gets one message a turn.
 */
#include "front/zmq/fanout.h"

#include "base/alloc.h"

#include <stdlib.h>

/*
 * True if two events can share their bytes. The node's ids do not change within a turn, but not
 * every client gets them.
 */
static bool is_same(const struct response *one, const struct response *other)
{
    return one->revision == other->revision && one->event == other->event &&
           one->has_more == other->has_more && one->term == other->term &&
           one->current_revision == other->current_revision &&
           one->cluster_id == other->cluster_id &&
           view_compare(one->result.value, other->result.value) == 0;
}

/* Returns a copy of the event, followed by its items, from a small cache by revision. */
static struct shared *find_copy(struct fanout *fanout, const struct response *event)
{
    struct shared **kept = &fanout->events[event->revision % FANOUT_EVENTS];
    if (*kept == nullptr || !is_same((const void *)shared_view(*kept).data, event)) {
        const size_t bytes = sizeof *event + event->result.value.bytes;
        struct response *copy = alloc_bytes(bytes);
        *copy = *event;
        copy->leader = copy->durability =
            view_of(nullptr, 0); // borrowed, and no front needs them
        copy->result.value.data = (uint8_t *)(copy + 1);
        store_view((uint8_t *)(copy + 1), event->result.value);
        shared_release(kept);
        *kept = shared_adopt(view_of(copy, bytes), free, copy);
    }
    return *kept;
}

/* Finds or adds the queue for a thread's socket. A full table is sent first. */
static struct fanout_mux *
find_mux(struct fanout *fanout, struct polled_socket *socket, struct cs_view id)
{
    for (uint32_t i = 0; i < fanout->mux_count; i++) {
        if (view_compare(view_of_buffer(&fanout->muxes[i].routing_id), id) == 0) {
            return &fanout->muxes[i];
        }
    }
    if (fanout->mux_count == FANOUT_MUXES) {
        fanout_flush(fanout, socket);
    }
    struct fanout_mux *mux = &fanout->muxes[fanout->mux_count++];
    buffer_append(&mux->routing_id, id.data, id.bytes);
    return mux;
}

void fanout_add(struct fanout *fanout,
                struct polled_socket *socket,
                struct client *client,
                const struct response *event)
{
    const struct cs_view id =
        view_of(client->name, client->name_bytes - MUX_STREAM_TAG_BYTES);
    struct fanout_mux *mux = find_mux(fanout, socket, id);
    struct mux_stream_event queued = {.id = event->id,
                                      .bytes = shared_retain(find_copy(fanout, event))};
    memcpy(queued.tag, id.data + id.bytes, MUX_STREAM_TAG_BYTES);
    client_count_event(client, &queued);
    buffer_append(&mux->events, &queued, sizeof queued);
}

/* Must precede any other message to a mux stream, which would overtake its queued events. */
void fanout_flush(struct fanout *fanout, struct polled_socket *socket)
{
    if (fanout->mux_count == 0) {
        return;
    }
    for (uint32_t i = 0; i < FANOUT_EVENTS; i++) {
        shared_release(&fanout->events[i]);
    }
    for (; fanout->mux_count > 0; fanout->mux_count--) {
        struct fanout_mux *mux = &fanout->muxes[fanout->mux_count - 1];
        stream_mux_send_events(polled_use(socket), view_of_buffer(&mux->routing_id),
                               &mux->events);
        buffer_fini(&mux->routing_id);
    }
}
