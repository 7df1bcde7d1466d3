#include "client/endpoints.h"

#include "base/clock.h"

#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#define SEPARATORS ", \t\n"

static bool read_tcp(struct endpoint *endpoint, struct error *out_reason)
{
    if (strncmp(endpoint->name, "http://", 7) == 0 ||
        strncmp(endpoint->name, "https://", 8) == 0) {
        return error_set(
            out_reason,
            "it does not begin with tcp://; libconsens needs the client port, "
            "by default the HTTP port plus 20000, as in tcp://HOST:23000");
    }
    return address_read("tcp://", endpoint->name, &endpoint->address, out_reason);
}

static bool parse_one(endpoint_reader *read_one,
                      const char *text,
                      size_t bytes,
                      struct endpoints *out,
                      struct error *out_error)
{
    struct endpoint *endpoint = &out->items[out->count];
    struct error reason = {};
    if (bytes >= sizeof endpoint->name) {
        return error_set(out_error, "an endpoint is too long: it has %zu characters",
                         bytes);
    }
    memcpy(endpoint->name, text, bytes);
    endpoint->name[bytes] = '\0';
    if (!read_one(endpoint, &reason)) {
        return error_set(out_error, "invalid endpoint \"%s\": %s", endpoint->name,
                         reason.text);
    }
    if (address_is_any(&endpoint->address)) {
        return error_set(out_error,
                         "invalid endpoint \"%s\": it is a wildcard address; "
                         "use a specific address",
                         endpoint->name);
    }
    out->count++;
    return true;
}

/* True if the syntax is wrong; otherwise only the host name is invalid. */
static bool is_malformed(const char *text, size_t bytes)
{
    char copy[ENDPOINT_BYTES] = "";
    struct error ignored = {};
    uint32_t port = 0;
    if (bytes >= sizeof copy || strncmp(text, "tcp://", 6) != 0) {
        return true;
    }
    memcpy(copy, text, bytes);
    const struct address_parts parts = address_split(copy + 6);
    return parts.host_bytes == 0 || parts.port == nullptr ||
           !port_parse(parts.port, &port, &ignored);
}

bool endpoints_parse(const char *text,
                     struct endpoints *out_endpoints,
                     struct error *out_error)
{
    return endpoints_parse_with(read_tcp, text, out_endpoints, out_error);
}

bool endpoints_parse_with(endpoint_reader *read_one,
                          const char *text,
                          struct endpoints *out_endpoints,
                          struct error *out_error)
{
    *out_endpoints = (struct endpoints){};
    uint32_t named_count = 0;
    text += strspn(text, SEPARATORS);
    while (*text != '\0') {
        size_t bytes = strcspn(text, SEPARATORS);
        if (++named_count > CONSENS_ENDPOINTS_MAX) {
            return error_set(out_error, "more than %d endpoints are given",
                             CONSENS_ENDPOINTS_MAX);
        }
        if (!parse_one(read_one, text, bytes, out_endpoints, out_error) &&
            is_malformed(text, bytes)) {
            return false;
        }
        text += bytes;
        text += strspn(text, SEPARATORS);
    }
    if (named_count == 0) {
        return error_set(out_error, "no endpoint is given; expected tcp://HOST:PORT,...");
    }
    return out_endpoints->count > 0;
}

/* ---- host names -------------------------------------------------------------------- */

struct lookup {
    struct endpoint endpoint;
    struct host host;
};

static void fail_lookup(struct host *host, const char *reason)
{
    (void)snprintf(host->error, sizeof host->error,
                   "its host name cannot be looked up (%s)", reason);
}

static void add(struct lookup *lookup, const struct addrinfo *found)
{
    struct host *host = &lookup->host;
    char numeric[HOST_ADDRESS_BYTES - 16];
    bool is_ipv6 = found->ai_family == AF_INET6;
    if (host->count == HOST_ADDRESSES_MAX ||
        getnameinfo(found->ai_addr, found->ai_addrlen, numeric, sizeof numeric, nullptr,
                    0, NI_NUMERICHOST) != 0) {
        return;
    }
    char *address = host->addresses[host->count];
    (void)snprintf(address, HOST_ADDRESS_BYTES, is_ipv6 ? "tcp://[%s]:%u" : "tcp://%s:%u",
                   numeric, lookup->endpoint.address.port);
    for (uint32_t i = 0; i < host->count; i++) {
        if (strcmp(host->addresses[i], address) == 0) {
            return; // /etc/hosts may list it twice
        }
    }
    host->count++;
}

static void resolve(struct lookup *lookup)
{
    static const int families[] = {AF_INET, AF_INET6}; // as the nodes prefer them
    const struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = nullptr;
    int code = getaddrinfo(lookup->endpoint.address.name, nullptr, &hints, &found);
    if (code != 0) {
        fail_lookup(&lookup->host, gai_strerror(code));
        return;
    }
    for (size_t i = 0; i < sizeof families / sizeof *families; i++) {
        for (const struct addrinfo *at = found; at != nullptr; at = at->ai_next) {
            if (at->ai_family == families[i]) {
                add(lookup, at);
            }
        }
    }
    freeaddrinfo(found);
    if (lookup->host.count == 0) {
        fail_lookup(&lookup->host, "it has no address");
    }
}

static void look_up(void *data)
{
    struct lookup *lookup = data;
    const struct endpoint *endpoint = &lookup->endpoint;
    struct host *host = &lookup->host;
    *host = (struct host){};
    if (endpoint->address.name[0] != '\0') {
        resolve(lookup);
    } else {
        address_format("tcp://", &endpoint->address, host->addresses[host->count++],
                       HOST_ADDRESS_BYTES);
    }
    if (endpoint->locate != nullptr && host->count > 0) {
        const uint64_t since_ms = clock_now_ms();
        endpoint->locate(endpoint, host);
        host->located_ms = (uint32_t)(clock_now_ms() - since_ms);
        lookup->endpoint.is_located_again = true;
    }
}

struct task *host_new(const struct endpoint *endpoint)
{
    struct task *task = task_new(look_up, sizeof(struct lookup));
    struct lookup *lookup = task_data(task);
    lookup->endpoint = *endpoint;
    return task;
}

bool host_take(struct task *task, struct host *out_host)
{
    int error = 0;
    if (!task_take(task, &error)) {
        return false;
    }
    const struct lookup *lookup = task_data(task);
    *out_host = lookup->host;
    if (error != 0) {
        fail_lookup(out_host, "no thread could be started for it");
    }
    return true;
}

bool endpoints_has(const struct endpoints *endpoints, const char *name)
{
    bool is_any = false;
    for (uint32_t i = 0; i < endpoints->count; i++) {
        is_any = is_any || strcmp(endpoints->items[i].name, name) == 0;
    }
    return is_any;
}
