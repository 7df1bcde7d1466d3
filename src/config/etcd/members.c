#include "config/etcd/members.h"

#include "base/log.h"
#include "base/text.h"
#include "config/etcd/urls.h"
#include "config/members.h"
#include "config/names.h"
#include "config/shell_command.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

struct list {
    uint32_t count;
    struct settings_node nodes[SETTINGS_NODES_MAX];
    bool has_tls;
};

static struct settings_node *find_node(struct list *list, const char *name)
{
    for (uint32_t i = 0; i < list->count; i++) {
        if (strcmp(list->nodes[i].name, name) == 0) {
            return &list->nodes[i];
        }
    }
    return nullptr;
}

static bool
add_node(struct list *list, const struct settings_node *node, struct error *out_error)
{
    for (uint32_t i = 0; i < list->count; i++) {
        if (strcmp(list->nodes[i].peer, node->peer) == 0) {
            return error_set(out_error,
                             "%s and %s have the same peer URL; each needs its own",
                             list->nodes[i].name, node->name);
        }
    }
    if (list->count == SETTINGS_NODES_MAX) {
        return error_set(out_error,
                         "%s is one too many: a cluster has at most %d members. Remove "
                         "the others with etcdctl member remove, or from the list",
                         node->name, SETTINGS_NODES_MAX);
    }
    list->nodes[list->count++] = *node;
    return true;
}

static bool
add_entry(struct cs_view entry, bool is_join, struct list *list, struct error *out_error)
{
    char shown[TEXT_SHOWN_BYTES];
    text_show(entry, shown);
    struct cs_view name = {};
    struct as_etcd_url url;
    if (memchr(entry.data, '=', entry.bytes) == nullptr) {
        return error_set(out_error, "\"%s\" is invalid: expected NAME=URL", shown);
    }
    (void)text_take_part(&entry, '=', &name);
    name = text_trim(name);
    if (!as_etcd_parse_peer_url(text_trim(entry), &url, out_error)) {
        return false;
    }
    list->has_tls = list->has_tls || url.is_tls;
    if (name.bytes == 0 &&
        is_join) { // etcdctl prints this for a member that never started
        return true;
    }
    struct settings_node node = {};
    (void)snprintf(node.name, sizeof node.name, "%.*s", (int)name.bytes,
                   (const char *)name.data);
    if (name.bytes >= sizeof node.name || !name_is_of_node(node.name)) {
        text_show(name, shown);
        return error_set(out_error, "\"%s\" " NAME_NOT_OF_NODE, shown);
    }
    address_format("tcp://", &url.address, node.peer, sizeof node.peer);
    memcpy(node.peer_advertise, node.peer, sizeof node.peer);
    return find_node(list, node.name) != nullptr || add_node(list, &node, out_error);
}

/* True if peer traffic is encrypted: with a secret, or without authentication for peer-auto-tls. */
static bool is_encrypted(const struct as_etcd *etcd)
{
    return etcd->peer_secret[0] != '\0' || etcd->is_peer_anonymous;
}

bool as_etcd_set_members(struct settings *settings,
                         const char *text,
                         struct error *out_error)
{
    const struct settings_node own = settings->nodes[settings->node_index];
    struct list list = {};
    struct cs_view rest = view_of_text(text);
    struct cs_view entry;
    while (as_etcd_take_item(&rest, &entry)) {
        if (!add_entry(entry, settings->is_join, &list, out_error)) {
            return false;
        }
    }
    qsort(list.nodes, list.count, sizeof list.nodes[0], members_compare_names);
    struct settings_node *listed = find_node(&list, own.name);
    if (list.count == 0) {
        return error_set(out_error, "it is empty; list the members as NAME=URL,NAME=URL");
    }
    if (listed == nullptr) {
        (void)error_set(out_error,
                        "no member is called %s; set name to one of:", own.name);
        for (uint32_t i = 0; i < list.count; i++) {
            error_add(out_error, " %s", list.nodes[i].name);
        }
        return false;
    }
    *listed = own;
    memcpy(settings->nodes, list.nodes, sizeof settings->nodes);
    settings->node_count = list.count;
    settings->node_index = (uint32_t)(listed - list.nodes);
    // A later start does not read the list, so the node's own settings must demand the secret.
    if (list.has_tls && !is_encrypted(&settings->as_etcd)) {
        return error_set(
            out_error,
            "some peer URLs have https://, but not this node's, which would send "
            "plain text. Give all members https:// URLs and the file consens.secret, "
            "or set CONSENS_SECRET to that file");
    }
    return true;
}

// Host names may be aliases of each other, and are not resolved here.
static bool may_be_advertised(const struct as_etcd *etcd, const struct address *listed)
{
    struct cs_view rest = view_of_text(etcd->peer_urls);
    struct cs_view item;
    struct as_etcd_url url;
    struct error unused;
    while (as_etcd_take_item(&rest, &item) && as_etcd_parse_url(item, &url, &unused)) {
        if (url.address.port == listed->port &&
            (url.address.name[0] != '\0' || listed->name[0] != '\0' ||
             address_has_same_ip(&url.address, listed))) {
            return true;
        }
    }
    return false;
}

static bool check_own_entries(const struct settings *settings, struct error *out_error)
{
    const struct as_etcd *etcd = &settings->as_etcd;
    const char *own = settings->nodes[settings->node_index].name;
    struct cs_view rest = view_of_text(etcd->initial_cluster);
    struct cs_view entry;
    struct cs_view name;
    while (as_etcd_take_item(&rest, &entry) && text_take_part(&entry, '=', &name)) {
        struct as_etcd_url url;
        if (view_compare(text_trim(name), view_of_text(own)) == 0 &&
            as_etcd_parse_url(text_trim(entry), &url, out_error) &&
            may_be_advertised(etcd, &url.address)) {
            return true;
        }
    }
    return error_set(
        out_error,
        "the URL of %s differs from this node's initial-advertise-peer-urls, %s; "
        "correct one of them, or the name",
        own, etcd->peer_urls);
}

bool as_etcd_set_initial_members(struct settings *settings, struct error *out_error)
{
    struct error why;
    return (as_etcd_set_members(settings, settings->as_etcd.initial_cluster, &why) &&
            check_own_entries(settings, &why)) ||
           error_set(out_error, "initial-cluster: %.1500s", why.text);
}

void as_etcd_require_secret(struct settings *settings)
{
    struct as_etcd *etcd = &settings->as_etcd;
    struct stat status;
    if (is_encrypted(etcd)) {
        return;
    }
    // A secret that cannot be read, or a dangling link to one, must not leave the peers open.
    bool is_absent = lstat(etcd->default_secret, &status) != 0 && errno == ENOENT;
    etcd->is_peer_anonymous = etcd->has_peer_auto_tls && is_absent;
    if (!etcd->is_peer_anonymous) {
        memcpy(etcd->peer_secret, etcd->default_secret, sizeof etcd->peer_secret);
    }
}

bool as_etcd_check_secret(struct settings *settings,
                          bool is_alone,
                          struct error *out_error)
{
    struct as_etcd *etcd = &settings->as_etcd;
    // The node reports other errors when it reads the file.
    if (etcd->peer_secret[0] == '\0' || access(etcd->peer_secret, F_OK) == 0 ||
        errno != ENOENT) {
        return true;
    }
    struct error command = {};
    shell_command_add_command(&command);
    error_add(&command, " init --secret ");
    shell_command_add_path(&command, etcd->peer_secret);
    if (!is_alone) {
        return error_set(
            out_error,
            "the peers need a shared secret in place of their certificates, and "
            "%.500s does not exist. Copy it from another member. If none has it, make "
            "it once and copy it to all members. As the node's user, run: %.1200s",
            etcd->peer_secret, command.text);
    }
    etcd->is_peer_closed = true;
    log_line(
        LOG_LEVEL_WARN,
        "event=peer_port_closed meaning=\"no member can be added, because the peers' "
        "secret does not exist; make it with the next line's command, and restart\"");
    log_text(LOG_LEVEL_WARN, "As the node's user, run: %s", command.text);
    return true;
}
