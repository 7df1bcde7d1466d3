#include "protocol/wire/announcement.h"

#include "base/check.h"
#include "base/text.h"

size_t announcement_pack(const struct announcement *announcement,
                         uint8_t *out,
                         size_t capacity_bytes)
{
    const struct cs_view space = view_of_text(" ");
    size_t inner_bytes =
        announcement->inner_etcd.bytes + announcement->inner_client.bytes;
    CHECK(announcement->etcd.bytes <= capacity_bytes);
    uint8_t *to = store_view(out, announcement->etcd);
    if (inner_bytes > 0 &&
        announcement->etcd.bytes + 2 * space.bytes + inner_bytes <= capacity_bytes) {
        to = store_view(store_view(to, space), announcement->inner_etcd);
        to = store_view(store_view(to, space), announcement->inner_client);
    }
    return (size_t)(to - out);
}

struct announcement announcement_unpack(struct cs_view value)
{
    struct announcement announcement = {};
    (void)text_take_part(&value, ' ', &announcement.etcd);
    (void)text_take_part(&value, ' ', &announcement.inner_etcd);
    (void)text_take_part(&value, ' ', &announcement.inner_client);
    return announcement;
}
