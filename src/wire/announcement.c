#include "wire/announcement.h"

#include "base/check.h"
#include "base/text.h"

static size_t put(uint8_t *out, size_t at, struct cs_view text)
{
    store_view(out + at, text);
    return at + text.bytes;
}

size_t announcement_pack(const struct announcement *announcement,
                         uint8_t *out,
                         size_t capacity_bytes)
{
    const struct cs_view space = view_of_text(" ");
    size_t inner_bytes =
        announcement->inner_etcd.bytes + announcement->inner_client.bytes;
    CHECK(announcement->etcd.bytes <= capacity_bytes);
    size_t at = put(out, 0, announcement->etcd);
    if (inner_bytes == 0 || at + 2 * space.bytes + inner_bytes > capacity_bytes) {
        return at;
    }
    at = put(out, put(out, at, space), announcement->inner_etcd);
    return put(out, put(out, at, space), announcement->inner_client);
}

struct announcement announcement_unpack(struct cs_view value)
{
    struct announcement announcement = {0};
    (void)text_take_part(&value, ' ', &announcement.etcd);
    (void)text_take_part(&value, ' ', &announcement.inner_etcd);
    (void)text_take_part(&value, ' ', &announcement.inner_client);
    return announcement;
}
