#include "front/etcd/member_urls.h"

#include "config/members.h"
#include "wire/announcement.h"

static void copy(struct cs_view text, char out[SETTINGS_TEXT_BYTES])
{
    memset(out, 0, SETTINGS_TEXT_BYTES);
    if (text.bytes > 0 && text.bytes < SETTINGS_TEXT_BYTES) {
        memcpy(out, text.data, text.bytes);
    }
}

static bool is_used(const struct arrival *arrival, struct cs_view url)
{
    struct advertised address;
    struct error ignored;
    return advertised_read(url, &address, &ignored) &&
           advertised_is_same(&address, &arrival->used);
}

static bool is_useless(const struct arrival *arrival, struct cs_view url)
{
    struct advertised address;
    struct error ignored;
    return arrival->is_remote && advertised_read(url, &address, &ignored) &&
           address.is_loopback;
}

static bool came_by_inner_name(const struct arrival *arrival,
                               const struct cluster_report *report)
{
    bool is_inner = false;
    for (uint32_t i = 0; i < report->member_count && arrival->used.is_name; i++) {
        struct announcement urls = announcement_unpack(report->members[i].url);
        if (urls.inner_etcd.bytes > 0 && is_used(arrival, urls.etcd)) {
            return false;
        }
        is_inner =
            is_inner || is_used(arrival, urls.inner_etcd) || is_used(arrival, urls.etcd);
    }
    return is_inner;
}

struct member_urls member_urls_choose(const struct settings_node *own,
                                      const struct arrival *arrival,
                                      const struct cluster_report *report,
                                      uint32_t index)
{
    const struct cluster_member *member = &report->members[index];
    const struct announcement urls = announcement_unpack(member->url);
    bool is_alone = report->member_count == 1;
    bool is_inner = urls.inner_etcd.bytes > 0 && (is_useless(arrival, urls.etcd) ||
                                                  came_by_inner_name(arrival, report));
    struct member_urls chosen;
    copy(is_inner ? urls.inner_etcd : urls.etcd, chosen.client);
    copy(member->peer, chosen.peer);
    // The peers of a nameless node are on its machine, so the client's host leads to them too.
    if ((is_alone || arrival->is_remote) && members_is_nameless(own, own->etcd)) {
        if (own->etcd_advertise[0] == '\0' || arrival->is_remote) {
            (void)arrival_replace_host(arrival, is_alone, chosen.client);
        }
    }
    if (is_useless(arrival, view_of_text(chosen.client))) {
        chosen.client[0] = '\0';
    }
    if ((is_alone && members_is_nameless(own, own->peer)) ||
        is_useless(arrival, member->peer)) {
        (void)arrival_replace_host(arrival, false, chosen.peer);
    }
    return chosen;
}
