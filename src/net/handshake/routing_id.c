#include "net/handshake/routing_id.h"

#include "base/digest.h"
#include "net/handshake/frames.h"

enum { VALUE_SIZE_BYTES = 4 };

/* Takes a big-endian size and that many bytes. False: they are not all there. */
static bool take_sized(struct cs_view *rest, size_t size_bytes, struct cs_view *out)
{
    if (rest->bytes < size_bytes) {
        return false;
    }
    size_t bytes = 0;
    for (size_t i = 0; i < size_bytes; i++) {
        bytes = bytes << 8 | rest->data[i];
    }
    if (bytes > rest->bytes - size_bytes) {
        return false;
    }
    *out = view_of(rest->data + size_bytes, bytes);
    *rest = view_of(out->data + bytes, rest->bytes - size_bytes - bytes);
    return true;
}

static struct cs_view find_identity(struct cs_view command)
{
    struct cs_view identity = {};
    struct cs_view name;
    struct cs_view value;
    bool is_ready = take_sized(&command, 1, &name) && view_is_text(name, "READY");
    while (is_ready && take_sized(&command, 1, &name) &&
           take_sized(&command, VALUE_SIZE_BYTES, &value)) {
        identity = view_is_text(name, "Identity") ? value : identity;
    }
    return identity;
}

bool routing_id_feed(struct routing_id *id, struct cs_view bytes)
{
    if (id->is_known) {
        return false;
    }
    buffer_append(&id->opening, bytes.data, bytes.bytes);
    struct cs_view rest = view_of_buffer(&id->opening);
    struct frames frames = {};
    struct zmtp_frame frame;
    if (!frames_next(&frames, &rest, &frame) || frames.left_bytes > 0) {
        return false;
    }
    struct cs_view body = view_of(rest.data - frame.bytes, frame.bytes);
    struct cs_view chosen = find_identity(body);
    id->is_known = true;
    id->digest = chosen.bytes > 0 ? digest_64(chosen.data, chosen.bytes, 0) : 0;
    buffer_fini(&id->opening);
    return id->digest != 0;
}

void routing_id_fini(struct routing_id *id)
{
    buffer_fini(&id->opening);
    *id = (struct routing_id){};
}
