/* node_list.c - the nodes of CONSENS_NODES (members.h). */
#include "config/members.h"

#include "base/check.h"
#include "base/text.h"
#include "config/address.h"
#include "config/machine.h"
#include "config/variables.h"

#include <string.h>
#include <strings.h>
#include <unistd.h>

enum { ENTRY_BYTES = SETTINGS_NAME_BYTES + SETTINGS_TEXT_BYTES };

static const char SEPARATORS[] = ", \t\r\n";

struct entry {
    char name[SETTINGS_NAME_BYTES];
    struct address host; // port 0: not given
};

struct list {
    uint32_t count;
    struct entry entries[SETTINGS_NODES_MAX];
};

/* ---- the text ---- */

// Lower case and no final dot, so that equal hosts have equal texts.
static void normalize(char *host)
{
    size_t bytes = strlen(host);
    if (bytes > 1 && host[bytes - 1] == '.') {
        host[bytes - 1] = '\0';
    }
    for (char *at = host; *at != '\0'; at++) {
        *at = *at >= 'A' && *at <= 'Z' ? (char)(*at - 'A' + 'a') : *at;
    }
}

static bool read_host(const char *text, struct address *out_host, struct error *out_error)
{
    if (strstr(text, "://") != nullptr) {
        return error_set(out_error, "it is a URL");
    }
    if (!address_read_host(text, 0, out_host, out_error)) {
        return false;
    }
    normalize(out_host->name);
    return !address_is_any(out_host) ||
           error_set(out_error, "the other nodes cannot connect to that address");
}

static bool
take_name(const char *text, size_t bytes, struct entry *entry, struct error *out_error)
{
    (void)snprintf(entry->name, sizeof entry->name, "%.*s", (int)bytes, text);
    return (bytes < sizeof entry->name && members_is_name(entry->name)) ||
           error_set(out_error, "\"%s\" " NAME_NOT_OF_NODE, entry->name);
}

static bool read_entry(const char *text, struct entry *out, struct error *out_error)
{
    const char *equals = strchr(text, '=');
    if (!read_host(equals != nullptr ? equals + 1 : text, &out->host, out_error)) {
        return false;
    }
    if (equals != nullptr) {
        return take_name(text, (size_t)(equals - text), out, out_error);
    }
    if (out->host.name[0] == '\0') {
        return error_set(out_error, "an address needs a name, as in n1=%s", text);
    }
    return take_name(out->host.name, strcspn(out->host.name, "."), out, out_error);
}

static bool add_entry(const char *text, struct list *list, struct error *out_error)
{
    struct entry entry = {};
    struct error why = {};
    char shown[TEXT_SHOWN_BYTES];
    text_show(view_of_text(text), shown);
    if (!read_entry(text, &entry, &why)) {
        return error_set(out_error,
                         "CONSENS_NODES: \"%s\" is invalid: %.600s; expected HOST, "
                         "HOST:PORT or NAME=HOST[:PORT], separated by commas",
                         shown, why.text);
    }
    for (uint32_t i = 0; i < list->count; i++) {
        if (strcasecmp(list->entries[i].name, entry.name) == 0) {
            return error_set(out_error,
                             "CONSENS_NODES: two nodes have the name %s; give each its "
                             "own, as in n1=HOST,n2=HOST",
                             entry.name);
        }
    }
    if (list->count == SETTINGS_NODES_MAX) {
        return error_set(
            out_error,
            "CONSENS_NODES: %s is one too many: a cluster has at most %d nodes",
            entry.name, SETTINGS_NODES_MAX);
    }
    list->entries[list->count++] = entry;
    return true;
}

static bool read_list(const char *text, struct list *out, struct error *out_error)
{
    for (text += strspn(text, SEPARATORS); *text != '\0';
         text += strspn(text, SEPARATORS)) {
        char entry[ENTRY_BYTES];
        size_t bytes = strcspn(text, SEPARATORS);
        if (bytes >= sizeof entry) {
            return error_set(out_error, "CONSENS_NODES: entry %u is too long",
                             out->count + 1);
        }
        (void)snprintf(entry, sizeof entry, "%.*s", (int)bytes, text);
        if (!add_entry(entry, out, out_error)) {
            return false;
        }
        text += bytes;
    }
    return out->count > 0 || error_set(out_error, "CONSENS_NODES lists no node");
}

/* ---- this node ---- */

// The strongest first. None asks a name server, whose answers are stale after pods have moved.
enum clue { CLUE_NAME, CLUE_HOST, CLUE_DOMAIN, CLUE_LABEL, CLUE_ADDRESS, CLUES };

static bool fits(enum clue clue, const struct entry *entry, const char *own)
{
    switch (clue) {
    case CLUE_NAME:
        return strcasecmp(entry->name, own) == 0;
    case CLUE_HOST:
        return strcmp(entry->host.name, own) == 0;
    case CLUE_DOMAIN:
        return machine_is_same_host(entry->host.name, own);
    case CLUE_LABEL:
        return text_equals_any_case(view_of(own, strcspn(own, ".")), entry->name);
    case CLUE_ADDRESS:
    case CLUES:
        break;
    }
    return entry->host.name[0] == '\0' && !address_is_loopback(&entry->host) &&
           machine_has_address(entry->host);
}

// Returns how many entries fit the strongest clue that fits any.
static uint32_t
find_own(const struct list *list, const char *own, int clues, uint32_t *out_index)
{
    uint32_t count = 0;
    for (int clue = 0; clue < clues && count == 0; clue++) {
        for (uint32_t i = 0; i < list->count; i++) {
            if (fits((enum clue)clue, &list->entries[i], own)) {
                *out_index = i;
                count++;
            }
        }
    }
    return count;
}

static bool has_directory(const struct settings *settings, const char *name)
{
    char path[sizeof settings->data_directory];
    (void)snprintf(path, sizeof path, "%s/%.*s",
                   settings->data[0] != '\0' ? settings->data : SETTINGS_DATA_DEFAULT,
                   (int)strcspn(name, "."), name);
    return access(path, F_OK) == 0;
}

// A job has a host name of its own, but the volume of one node.
static uint32_t find_by_directory(const struct list *list,
                                  const struct settings *settings,
                                  uint32_t *out_index)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->count == 1 || has_directory(settings, list->entries[i].name)) {
            *out_index = i;
            count++;
        }
    }
    return count;
}

static const char *domain_of(const struct entry *entry)
{
    return entry->host.name + strcspn(entry->host.name, ".");
}

// It takes the domain and the port that all founders share.
static bool add_unlisted(const char *own, struct list *list, struct error *out_error)
{
    const char *domain = domain_of(&list->entries[0]);
    uint32_t port = list->entries[0].host.port;
    for (uint32_t i = 1; i < list->count; i++) {
        domain = strcmp(domain_of(&list->entries[i]), domain) == 0 ? domain : "";
        port = list->entries[i].host.port == port ? port : 0;
    }
    char host[ENTRY_BYTES];
    size_t bytes = domain[0] != '\0' ? strcspn(own, ".") : strlen(own);
    (void)snprintf(host, sizeof host, "%.*s%s", (int)bytes, own, domain);
    if (!add_entry(host, list, out_error)) {
        error_add(out_error,
                  ". This node is not in that list, and has no place beside it");
        return false;
    }
    list->entries[list->count - 1].host.port = port;
    return true;
}

static bool
refuse_choice(const struct list *list, const char *own, struct error *out_error)
{
    (void)error_set(out_error,
                    "\"%.64s\" does not name exactly one node of CONSENS_NODES; select "
                    "it with CONSENS_NODE or --node: ",
                    own);
    for (uint32_t i = 0; i < list->count; i++) {
        error_add(out_error, "%s%s", i > 0 ? ", " : "", list->entries[i].name);
    }
    return false;
}

// Sets node_index to an index of the list.
static bool choose_own(const struct settings_source *source,
                       struct list *list,
                       struct settings *settings,
                       struct error *out_error)
{
    char own[SETTINGS_TEXT_BYTES];
    machine_read_name(own);
    if (source->node != nullptr) {
        (void)snprintf(own, sizeof own, "%s", source->node);
    }
    normalize(own);
    uint32_t count = find_own(list, own, source->node != nullptr ? CLUE_ADDRESS : CLUES,
                              &settings->node_index);
    bool is_job = count == 0 && source->is_offline && source->node == nullptr &&
                  !has_directory(settings, own);
    if (is_job) {
        count = find_by_directory(list, settings, &settings->node_index);
    }
    settings->has_own_node = true;
    if (count == 1) {
        return true;
    }
    bool is_inside = count == 0 && source->is_client && has_directory(settings, own);
    if (source->is_any_node && (source->node == nullptr || source->is_client) &&
        !is_inside) {
        settings->has_own_node = false;
        return true;
    }
    if (count > 1 || is_job) {
        return refuse_choice(list, own, out_error);
    }
    settings->is_unlisted = true;
    settings->node_index = list->count;
    return add_unlisted(own, list, out_error);
}

/* ---- addresses ---- */

// The machine of another node has other addresses, so only the port and the family count.
static void copy_port(const char *prefix, const char *from, char *out_text)
{
    struct address address;
    struct error unused;
    if (address_read(prefix, from, &address, &unused)) {
        struct address any = address_of_ipv4(INADDR_ANY, address.port);
        any.ip = address_is_ipv6(&address) ? in6addr_any : any.ip;
        address_format(prefix, &any, out_text, SETTINGS_TEXT_BYTES);
    }
}

static void share_ports(const struct settings_node *given,
                        const struct entry *entry,
                        struct settings_node *node)
{
    copy_port("", given->http, node->http);
    copy_port("tcp://", given->peer, node->peer);
    copy_port("tcp://", given->client, node->client);
    copy_port("tcp://", given->client_secure, node->client_secure);
    if (entry->host.port == 0) { // otherwise the nodes may share a machine
        copy_port("", given->etcd, node->etcd);
    }
}

static void choose_http(const struct entry *entry, struct settings_node *node)
{
    struct address http = address_of_ipv4(INADDR_ANY, MEMBERS_PORT_PRESET);
    struct error unused;
    if (address_is_loopback(&entry->host)) {
        http.ip = entry->host.ip;
    } else if (address_is_ipv6(&entry->host)) {
        http.ip = in6addr_any;
    }
    CHECK(node->http[0] == '\0' || address_read("", node->http, &http, &unused));
    http.port = entry->host.port != 0 ? entry->host.port : http.port;
    memset(node->http, 0, sizeof node->http);
    address_format("", &http, node->http, sizeof node->http);
}

static bool
complete(const struct entry *entry, struct settings_node *node, struct error *out_error)
{
    bool is_announced = node->peer_advertise[0] != '\0';
    memcpy(node->name, entry->name, sizeof node->name);
    choose_http(entry, node);
    if (!members_complete("CONSENS_NODES", node, out_error)) {
        return false;
    }
    if (!is_announced) {
        members_announce_at(&entry->host, node);
    }
    return true;
}

bool members_add_listed(const struct settings_source *source,
                        struct settings *settings,
                        struct error *out_error)
{
    struct list list = {};
    struct settings_node given = {};
    if (!read_list(source->nodes, &list, out_error) ||
        !variables_apply_to_node(source, &given, out_error) ||
        !choose_own(source, &list, settings, out_error)) {
        return false;
    }
    for (uint32_t i = 0; i < list.count; i++) {
        struct settings_node *node = &settings->nodes[settings->node_count++];
        if (settings->has_own_node && i == settings->node_index) {
            *node = given;
        } else {
            share_ports(&given, &list.entries[i], node);
        }
        if (!complete(&list.entries[i], node, out_error)) {
            return false;
        }
    }
    settings->has_etcd = given.etcd[0] != '\0';
    return true;
}
