#include "config/local_address.h"

struct local_address local_address_of(struct cs_view authority,
                                      uint32_t default_port,
                                      const struct address *local)
{
    struct local_address reached = {};
    struct advertised *used = &reached.used;
    struct error ignored;
    char text[ADDRESS_NAMED_TEXT_BYTES] = "";
    if (local != nullptr) {
        address_format("", local, text, sizeof text);
    }
    bool is_known = (advertised_read(authority, used, &ignored) && !used->is_any) ||
                    advertised_read(view_of_text(text), used, &ignored);
    if (is_known && used->port == 0) {
        used->port = default_port != 0 || local == nullptr ? default_port : local->port;
    }
    if (!is_known || used->port == 0) {
        return (struct local_address){.used.scheme = ""};
    }
    reached.is_remote =
        !used->is_loopback && local != nullptr && !address_is_loopback(local);
    return reached;
}

struct local_address
local_address_find(struct cs_view authority, uint32_t default_port, int descriptor)
{
    struct sockaddr_storage storage = {};
    socklen_t bytes = sizeof storage;
    if (getsockname(descriptor, (struct sockaddr *)&storage, &bytes) != 0 ||
        (storage.ss_family != AF_INET && storage.ss_family != AF_INET6)) {
        return local_address_of(authority, default_port, nullptr);
    }
    const struct address local = address_of_socket((const struct sockaddr *)&storage);
    return local_address_of(authority, default_port, &local);
}

bool local_address_replace_host(const struct local_address *reached,
                                bool is_used_port,
                                char url[SETTINGS_TEXT_BYTES])
{
    struct advertised listed;
    struct error ignored;
    if (reached->used.host[0] == '\0' ||
        !advertised_read(view_of_text(url), &listed, &ignored) ||
        !(listed.is_loopback || listed.is_any)) {
        return false;
    }
    memcpy(listed.host, reached->used.host, sizeof listed.host);
    listed.port = is_used_port ? reached->used.port : listed.port;
    advertised_format(&listed, url);
    return true;
}
