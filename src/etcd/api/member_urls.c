/*
 * member_urls.c - clients such as Patroni replace their endpoints by the URLs of the member list,
 * so each client must get URLs that it can reach. A member may have an inner URL, for the cluster's
 * own network, beside its advertised one. `local` says how the client has reached this node.
 */
#include "etcd/api/member_urls.h"

#include "base/text.h"
#include "config/etcd/urls.h"
#include "config/members.h"
#include "config/shell_command.h"
#include "protocol/wire/announcement.h"
#include "protocol/wire/member_entry.h"

#include <strings.h>

static void copy(struct cs_view text, char out[SETTINGS_TEXT_BYTES])
{
    memset(out, 0, SETTINGS_TEXT_BYTES);
    if (text.bytes > 0 && text.bytes < SETTINGS_TEXT_BYTES) {
        memcpy(out, text.data, text.bytes);
    }
}

/* True if the client has reached this node by that URL. */
static bool is_used(const struct local_address *local, struct cs_view url)
{
    struct advertised address;
    struct error ignored;
    return advertised_read(url, &address, &ignored) &&
           advertised_is_same(&address, &local->used);
}

/* True for a loopback URL if the client is on another machine. */
static bool is_useless(const struct local_address *local, struct cs_view url)
{
    struct advertised address;
    struct error ignored;
    return local->is_remote && advertised_read(url, &address, &ignored) &&
           address.is_loopback;
}

/* True if the client has used a host name of the inner network, and so can reach the others too. */
static bool came_by_inner_name(const struct local_address *local,
                               const struct cluster_report *report)
{
    bool is_inner = false;
    for (uint32_t i = 0; i < report->member_count && local->used.is_name; i++) {
        struct announcement urls = announcement_unpack(report->members[i].url);
        if (urls.inner_etcd.bytes > 0 && is_used(local, urls.etcd)) {
            return false;
        }
        is_inner =
            is_inner || is_used(local, urls.inner_etcd) || is_used(local, urls.etcd);
    }
    return is_inner;
}

struct member_urls member_urls_choose(const struct settings_node *own,
                                      const struct local_address *local,
                                      const struct cluster_report *report,
                                      uint32_t index)
{
    const struct cluster_member *member = &report->members[index];
    const struct announcement urls = announcement_unpack(member->url);
    bool is_alone = report->member_count == 1;
    bool is_inner = urls.inner_etcd.bytes > 0 &&
                    (is_useless(local, urls.etcd) || came_by_inner_name(local, report));
    struct member_urls chosen;
    copy(is_inner ? urls.inner_etcd : urls.etcd, chosen.client);
    copy(member->peer, chosen.peer);
    // The peers of a nameless node are on its machine, so the client's host leads to them too.
    if ((is_alone || local->is_remote) && members_is_nameless(own, own->etcd)) {
        if (own->etcd_advertise[0] == '\0' || local->is_remote) {
            (void)local_address_replace_host(local, is_alone, chosen.client);
        }
    }
    if (is_useless(local, view_of_text(chosen.client))) {
        chosen.client[0] = '\0';
    }
    if ((is_alone && members_is_nameless(own, own->peer)) ||
        is_useless(local, member->peer)) {
        (void)local_address_replace_host(local, false, chosen.peer);
    }
    return chosen;
}

/* ---- the list ---- */

static size_t split(struct etcd_call *call, struct cs_view urls, char ***out_list)
{
    size_t count = 0;
    struct cs_view url = {};
    for (struct cs_view rest = urls; entry_urls_take(&rest, &url);) {
        count++;
    }
    *out_list = (char **)arena_reserve(&call->arena, (count + 1) * sizeof(char *));
    for (size_t i = 0; entry_urls_take(&urls, &url); i++) {
        (*out_list)[i] = (char *)arena_copy(&call->arena, url);
    }
    return count;
}

void member_urls_list(struct etcd_call *call,
                      const struct local_address *local,
                      const struct cluster_report *report,
                      Pb__Member **out_members)
{
    for (uint32_t i = 0; i < report->member_count; i++) {
        const struct cluster_member *known = &report->members[i];
        const struct member_urls chosen =
            member_urls_choose(&call->etcd->settings->own_written, local, report, i);
        bool has_entry = known->peer_urls.bytes + known->client_urls.bytes > 0;
        Pb__Member *member = message_new(&pb__member__descriptor, &call->arena);
        member->id = known->id;
        if (!known->is_unstarted) { // clients tell that by the name
            member->name = (char *)arena_copy(&call->arena, known->name);
        }
        member->n_peerurls =
            split(call, has_entry ? known->peer_urls : view_of_text(chosen.peer),
                  &member->peerurls);
        member->n_clienturls =
            split(call, has_entry ? known->client_urls : view_of_text(chosen.client),
                  &member->clienturls);
        member->islearner = known->is_learner;
        out_members[i] = member;
    }
}

/* ---- the peer URLs of a request ---- */

/*
 * Validates peer URLs, and joins them with commas, as the state stores them. False ends the call.
 */
bool member_urls_join(struct etcd_call *call,
                      char **urls,
                      size_t count,
                      struct cs_view *out_list)
{
    uint8_t *list = arena_reserve(&call->arena, ENTRY_URLS_BYTES_MAX + 1);
    size_t bytes = 0;
    for (size_t i = 0; i < count; i++) {
        const struct cs_view url = text_trim(view_of_text(urls[i]));
        struct as_etcd_url parsed;
        struct error unused;
        if (bytes + url.bytes > ENTRY_URLS_BYTES_MAX || strchr(urls[i], ',') != nullptr ||
            !as_etcd_parse_peer_url(url, &parsed, &unused)) {
            return call_pass(call, FAILURE_BAD_URLS);
        }
        memcpy(list + bytes, url.data, url.bytes);
        bytes += url.bytes;
        list[bytes++] = ',';
    }
    *out_list = view_of(list, count > 0 ? bytes - 1 : 0);
    const struct member_entry entry = {.id = 1, .peer_urls = *out_list};
    return call_pass(call, count > 0 && member_entry_is_valid(&entry) ? FAILURE_NONE
                                                                      : FAILURE_BAD_URLS);
}

static bool has_https(struct cs_view list)
{
    struct cs_view url = {};
    struct as_etcd_url parsed;
    struct error unused;
    while (entry_urls_take(&list, &url)) {
        if (as_etcd_parse_peer_url(url, &parsed, &unused) && parsed.is_tls) {
            return true;
        }
    }
    return false;
}

/*
 * Refuses a new member that would not protect its peer traffic as this node does: it could never
 * join. False ends the call with advice.
 */
bool member_urls_check_security(struct etcd_call *call, struct cs_view list)
{
    const struct as_etcd *etcd = &call->etcd->settings->as_etcd;
    bool has_secret = etcd->peer_secret[0] != '\0';
    struct error why = {};
    if (etcd->is_peer_closed ||
        (has_https(list) && !has_secret && !etcd->is_peer_anonymous)) {
        error_add(&why, "%s. Make it with `",
                  etcd->is_peer_closed
                      ? "the peers need a shared secret in place of their certificates"
                      : "the members use http:// between them. Use that, or restart them "
                        "all with https:// and a shared secret");
        shell_command_add_command(&why);
        error_add(&why, " init --secret ");
        shell_command_add_path(&why,
                               has_secret ? etcd->peer_secret : etcd->default_secret);
        error_add(&why, "`, restart this member, and copy the file to the new one");
    } else if (!has_https(list) && has_https(view_of_text(etcd->peer_urls))) {
        error_add(&why,
                  "the members use https:// between them, so the new one must, too");
    } else {
        return true;
    }
    call_fail(call, ETCD_FAILED_PRECONDITION, "consens: no member was added: %s",
              why.text);
    return false;
}

bool etcd_may_name_others(const struct etcd *etcd, struct cs_view authority)
{
    struct advertised used;
    struct advertised own;
    struct error ignored;
    if (!advertised_read(authority, &used, &ignored)) {
        return true;
    }
    const char *own_url = etcd->settings->own_written.etcd_advertise;
    bool is_own = advertised_read(view_of_text(own_url), &own, &ignored) &&
                  strcasecmp(used.host, own.host) == 0;
    return used.is_name && !is_own;
}
