/*
 * fanout.c - with many watchers, packing and sending each event separately would occupy the engine.
 * So equal events are packed once, and each front thread's mux socket gets one message a
 * turn.
 */
#include "front/zmq/fanout.h"

#include "wire/client_response.h"

/*
 * True if two events can share their bytes. The leader and the node's ids do not change within a
 * turn, but not every client gets them.
 */
static bool is_same(const struct response *one, const struct response *other)
{
    return one->revision == other->revision && one->event == other->event &&
           one->has_more == other->has_more && one->term == other->term &&
           one->current_revision == other->current_revision &&
           one->cluster_id == other->cluster_id &&
           one->leader.bytes == other->leader.bytes &&
           view_compare(one->result.value, other->result.value) == 0;
}

/* Returns the packed event from a small cache by revision, or packs it. */
static struct shared *find_packed(struct fanout *fanout, const struct response *event)
{
    enum { INFO_BYTES = 256 }; // usually enough
    struct fanout_event *kept = &fanout->events[event->revision % FANOUT_EVENTS];
    if (kept->packed != NULL && is_same(&kept->response, event)) {
        return kept->packed;
    }
    const struct cs_view value = event->result.value;
    struct cs_buffer buffer = {0};
    (void)buffer_reserve(&buffer, RESPONSE_HEAD_BYTES + value.bytes + INFO_BYTES);
    store_view(buffer_extend(&buffer, RESPONSE_HEAD_BYTES + value.bytes) +
                   RESPONSE_HEAD_BYTES,
               value);
    size_t start = response_pack_around(&buffer, event);
    shared_release(&kept->packed);
    kept->packed = shared_take_tail(&buffer, start);
    kept->response = *event;
    kept->response.result.value.data =
        shared_view(kept->packed).data + (RESPONSE_HEAD_BYTES - start);
    return kept->packed;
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
                                      .bytes = shared_retain(find_packed(fanout, event))};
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
        shared_release(&fanout->events[i].packed);
    }
    for (; fanout->mux_count > 0; fanout->mux_count--) {
        struct fanout_mux *mux = &fanout->muxes[fanout->mux_count - 1];
        stream_mux_send_events(polled_use(socket), view_of_buffer(&mux->routing_id),
                               &mux->events);
        buffer_fini(&mux->routing_id);
    }
}
