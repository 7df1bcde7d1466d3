#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): sched_getaffinity
#include "config/machine.h"

#include "base/extremes.h"
#include "base/text.h"
#include "config/advertised.h"
#include "config/cgroup.h"

#include <ifaddrs.h>
#include <sched.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

void machine_read_name(char out_name[SETTINGS_TEXT_BYTES])
{
    memset(out_name, 0, SETTINGS_TEXT_BYTES);
    (void)gethostname(out_name, SETTINGS_TEXT_BYTES - 1);
}

/* Thread counts follow from this, so it honors the affinity mask and a container's CPU limit. */
uint64_t machine_count_cores(void)
{
    cpu_set_t cores;
    long count = sched_getaffinity(0, sizeof cores, &cores) == 0
                     ? CPU_COUNT(&cores)
                     : sysconf(_SC_NPROCESSORS_ONLN);
    return smaller(count > 0 ? (uint64_t)count : 1, cgroup_count_cores(""));
}

static struct address peer_of(const struct settings_node *node)
{
    return address_of_text("tcp://", node->peer_advertise);
}

bool machine_is_same_host(const char *left, const char *right)
{
    size_t left_bytes = strlen(left);
    size_t right_bytes = strlen(right);
    size_t bytes = left_bytes < right_bytes ? left_bytes : right_bytes;
    const char *rest = (left_bytes < right_bytes ? right : left) + bytes;
    return bytes > 0 && strncasecmp(left, right, bytes) == 0 &&
           (rest[0] == '\0' || rest[0] == '.');
}

bool machine_has_address(struct address address)
{
    address.port = 0;
    struct sockaddr_storage storage;
    socklen_t bytes = address_to_socket(&address, &storage);
    int descriptor = socket(storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0) {
        return false;
    }
    bool is_own = bind(descriptor, (const struct sockaddr *)&storage, bytes) == 0;
    (void)close(descriptor);
    return is_own;
}

uint32_t machine_reserve_port(void)
{
    const int on = 1;
    const int off = 0;
    struct sockaddr_storage any = {.ss_family = AF_INET6};
    socklen_t bytes = sizeof any;
    int handle = socket(any.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (handle < 0) {
        any.ss_family = AF_INET;
        handle = socket(any.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    }
    (void)setsockopt(handle, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    bool is_bound = bind(handle, (void *)&any, bytes) == 0 &&
                    setsockopt(handle, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
                    getsockname(handle, (void *)&any, &bytes) == 0;
    // cppcheck-suppress resourceLeak
    return is_bound ? address_of_socket((void *)&any).port : 0;
}

enum clue { CLUE_PEER_HOST, CLUE_NODE_NAME, CLUE_ADDRESS, CLUES }; // the strongest first

static bool fits(enum clue clue,
                 const struct settings_node *node,
                 const char *machine_name,
                 bool *out_is_unknown)
{
    struct address peer = peer_of(node);
    struct error unused;
    if (clue != CLUE_ADDRESS) {
        return machine_is_same_host(clue == CLUE_PEER_HOST ? peer.name : node->name,
                                    machine_name);
    }
    if (address_is_loopback(&peer)) {
        return false; // every machine has that address
    }
    if (!address_look_up(&peer, &unused)) {
        *out_is_unknown = true;
        return false;
    }
    return machine_has_address(peer);
}

static bool has_directory(const struct settings *settings,
                          const struct settings_node *node)
{
    char path[sizeof settings->data + sizeof node->name];
    (void)snprintf(path, sizeof path, "%s/%s",
                   settings->data[0] != '\0' ? settings->data : SETTINGS_DATA_DEFAULT,
                   node->name);
    return access(path, F_OK) == 0;
}

static bool find_node(struct settings *settings, const char *machine_name, int clues)
{
    uint32_t found_count = 0;
    bool is_unknown[SETTINGS_NODES_MAX] = {false};
    for (int clue = 0; clue < clues && found_count == 0; clue++) {
        for (uint32_t i = 0; i < settings->node_count; i++) {
            if (fits((enum clue)clue, &settings->nodes[i], machine_name,
                     &is_unknown[i])) {
                settings->node_index = i;
                found_count++;
            }
        }
    }
    // While its name does not resolve, a node that has run here is known by its directory.
    bool has_clue = found_count > 0;
    bool has_unknown = false;
    for (uint32_t i = 0; i < settings->node_count && !has_clue; i++) {
        has_unknown |= is_unknown[i];
        if (is_unknown[i] && has_directory(settings, &settings->nodes[i])) {
            settings->node_index = i;
            found_count++;
        }
    }
    settings->is_name_unknown = found_count != 1 && has_unknown;
    return found_count == 1;
}

bool machine_find_node(struct settings *settings, const char *machine_name)
{
    return find_node(settings, machine_name, CLUES);
}

bool machine_find_named_node(struct settings *settings, const char *machine_name)
{
    return find_node(settings, machine_name, CLUE_ADDRESS);
}

static void add_host(struct settings *settings, struct cs_view host)
{
    char *hosts = settings->own_hosts;
    size_t used = strlen(hosts);
    struct cs_view rest = view_of(hosts, used);
    struct cs_view known = {};
    while (text_take_part(&rest, ' ', &known)) {
        if (view_compare(known, host) == 0) {
            return;
        }
    }
    if (host.bytes > 0) {
        (void)snprintf(hosts + used, sizeof settings->own_hosts - used, "%s%.*s",
                       used > 0 ? " " : "", (int)host.bytes, (const char *)host.data);
    }
}

static void add_host_of(struct settings *settings, const char *prefix, const char *text)
{
    struct address address = {};
    struct error unused;
    if (address_read(prefix, text, &address, &unused) && !address_is_any(&address)) {
        const char *host = text + strlen(prefix);
        add_host(settings, view_of(host, (size_t)address_split(host).host_bytes));
    }
}

static void list_advertised(const struct settings_node *own,
                            char out[SETTINGS_HOSTS_BYTES])
{
    const char *const texts[] = {own->http_advertise, own->client_advertise,
                                 own->etcd_advertise};
    memset(out, 0, SETTINGS_HOSTS_BYTES);
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        struct advertised address;
        struct error unused;
        size_t used = strlen(out);
        if (advertised_read(view_of_text(texts[i]), &address, &unused)) {
            (void)snprintf(out + used, SETTINGS_HOSTS_BYTES - used, "%s ", address.host);
        }
    }
}

void machine_add_host(struct settings *settings, const struct address *address)
{
    char text[SETTINGS_TEXT_BYTES];
    address_format("", address, text, sizeof text);
    add_host_of(settings, "", text);
}

/*
 * Adds the interfaces' addresses to the hosts of the node's certificate. Clients may use the
 * address behind an advertised name, which the node does not resolve.
 */
void machine_add_interfaces(struct settings *settings)
{
    struct ifaddrs *all = nullptr;
    uint32_t count = 0;
    if (getifaddrs(&all) != 0) {
        return;
    }
    for (struct ifaddrs *at = all; at != nullptr && count < ADDRESS_LIST_MAX;
         at = at->ifa_next) {
        int family = at->ifa_addr != nullptr ? at->ifa_addr->sa_family : AF_UNSPEC;
        if (family == AF_INET || family == AF_INET6) {
            struct address address = address_of_socket(at->ifa_addr);
            address.port = 1; // only the host counts, but 0 is invalid
            machine_add_host(settings, &address);
            count++;
        }
    }
    freeifaddrs(all);
}

void machine_add_hosts(struct settings *settings, const struct settings_node *own)
{
    add_host_of(settings, "", own->http);
    add_host_of(settings, "tcp://", own->peer_advertise);
    add_host_of(settings, "tcp://", own->peer);
    add_host_of(settings, "tcp://", own->client);
    add_host_of(settings, "", own->etcd);
    char name[SETTINGS_TEXT_BYTES];
    machine_read_name(name);
    list_advertised(own, settings->advertised_hosts);
    const char *const lists[] = {settings->advertised_hosts, settings->http_names, name,
                                 "localhost 127.0.0.1 [::1]"};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        struct cs_view rest = view_of(lists[i], strlen(lists[i]));
        struct cs_view host = {};
        while (text_take_part(&rest, ' ', &host)) {
            add_host(settings, host);
        }
    }
}
