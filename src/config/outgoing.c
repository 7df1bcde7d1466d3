#include "config/outgoing.h"

#include "config/address.h"

#include <stdlib.h>
#include <string.h>

enum { PATH_BYTES = 256, DECIMAL = 10 };

// The first line of a file, or NULL. The caller frees it.
static char *read_line(const char *directory, const char *name)
{
    char path[PATH_BYTES] = "";
    char *line = nullptr;
    size_t line_bytes = 0;
    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    FILE *stream = fopen(path, "re");
    if (stream == nullptr) {
        return nullptr;
    }
    if (getline(&line, &line_bytes, stream) < 0) {
        free(line);
        line = nullptr;
    }
    (void)fclose(stream);
    return line;
}

static bool
read_range(const char *directory, unsigned long *out_first, unsigned long *out_last)
{
    char *line = read_line(directory, "ip_local_port_range");
    if (line == nullptr) {
        return false;
    }
    char *end = nullptr;
    *out_first = strtoul(line, &end, DECIMAL);
    *out_last = strtoul(end, nullptr, DECIMAL);
    free(line);
    return *out_last != 0;
}

// The list is like "8080,9148-9150"; NULL is an empty one.
static bool is_reserved(const char *list, unsigned long port)
{
    while (list != nullptr) {
        char *end = nullptr;
        unsigned long first = strtoul(list, &end, DECIMAL);
        unsigned long last = *end == '-' ? strtoul(end + 1, nullptr, DECIMAL) : first;
        if (end != list && port >= first && port <= last) {
            return true;
        }
        list = strchr(end, ',');
        list = list != nullptr ? list + 1 : nullptr;
    }
    return false;
}

bool outgoing_warn(const char *directory,
                   const struct settings *settings,
                   struct error *out_warning)
{
    const struct settings_node *own = &settings->nodes[settings->node_index];
    const char *const names[] = {"http", "client", "etcd", "peer"};
    const char *const endpoints[] = {own->http, own->client, own->etcd, own->peer};
    // A single node starts even if its peer port is taken.
    size_t count = settings->node_count > 1 || settings->is_join ? 4 : 3;
    unsigned long first = 0;
    unsigned long last = 0;
    out_warning->text[0] = '\0';
    // `consens dev` holds the ports that it chooses, and checks others before it starts.
    if (settings->faults != nullptr || !read_range(directory, &first, &last)) {
        return false;
    }
    char *reserved = read_line(directory, "ip_local_reserved_ports");
    for (size_t i = 0; i < count; i++) {
        const char *digits = address_split(endpoints[i]).port;
        unsigned long port = digits != nullptr ? strtoul(digits, nullptr, DECIMAL) : 0;
        if (port >= first && port <= last && !is_reserved(reserved, port)) {
            error_add(out_warning, "%s port %lu (%s)",
                      out_warning->text[0] == '\0' ? "while this node is stopped, "
                                                     "another program's connection can "
                                                     "take"
                                                   : ",",
                      port, names[i]);
        }
    }
    free(reserved);
    if (out_warning->text[0] == '\0') {
        return false;
    }
    error_add(
        out_warning,
        ", because the system assigns the ports %lu to %lu to outgoing connections; "
        "choose other ports, or add these to net.ipv4.ip_local_reserved_ports",
        first, last);
    return true;
}
