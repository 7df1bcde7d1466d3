#include "net/http/listen.h"

#include "base/check.h"
#include "base/plain_files.h"
#include "config/address.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

enum { BACKLOG = 4096 };

union endpoint {
    struct sockaddr any;
    struct sockaddr_un local;
    struct sockaddr_storage storage;
};

struct names { // of the setting, for errors
    const char *of_port;
    const char *of_host;
};

// Unlike the settings, this accepts port 0, and no name.
static bool read_numeric(const char *text, struct address *out)
{
    const struct address_parts parts = address_split(text);
    char host[ADDRESS_TEXT_BYTES];
    struct error unused;
    (void)snprintf(host, sizeof host, "%.*s", parts.host_bytes, text);
    const bool is_any_port = parts.port != nullptr && strcmp(parts.port, "0") == 0;
    return (is_any_port ? address_read_host(host, 0, out, &unused)
                        : address_read("", text, out, &unused)) &&
           out->name[0] == '\0';
}

// Accepted connections inherit the options.
static bool
bind_and_listen(int descriptor, const union endpoint *endpoint, socklen_t bytes)
{
    const int on = 1;
    const int off = 0;
    (void)setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    (void)setsockopt(descriptor, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
    // Without it, a reply can take 40 ms.
    (void)setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (endpoint->any.sa_family == AF_INET6) {
        (void)setsockopt(descriptor, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    }
    return bind(descriptor, &endpoint->any, bytes) == 0 &&
           listen(descriptor, BACKLOG) == 0;
}

static bool explain(int error,
                    const char *address,
                    uint32_t port,
                    struct names names,
                    struct error *out_error)
{
    const char *setting = names.of_port;
    const int bracket = address[0] == '[';
    switch (error) {
    case EADDRINUSE:
        return error_set(
            out_error,
            "port %u is in use by another process: stop it or set %s to a free one", port,
            setting);
    case EACCES:
        return error_set(
            out_error, "this user may not listen on port %u: set %s to a port above 1023",
            port, setting);
    case EADDRNOTAVAIL:
    case EAFNOSUPPORT:
        return error_set(out_error,
                         "%.*s is not an address of this machine: set %s to one that is",
                         address_split(address).host_bytes - 2 * bracket,
                         address + bracket, names.of_host);
    default:
        return error_set(out_error, "cannot serve HTTP at %s: %s", address,
                         files_strerror(error).text);
    }
}

static int open_socket(const char *address, struct names names, struct error *out_error)
{
    struct address parsed;
    union endpoint endpoint;
    if (!read_numeric(address, &parsed)) {
        (void)error_set(out_error,
                        "cannot listen on %s: expected an IP address and a port, such as "
                        "127.0.0.1:3000 or [::1]:3000",
                        address);
        return -1;
    }
    const socklen_t bytes = address_to_socket(&parsed, &endpoint.storage);
    int descriptor =
        socket(endpoint.any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (descriptor >= 0 && bind_and_listen(descriptor, &endpoint, bytes)) {
        return descriptor;
    }
    (void)explain(errno, address, parsed.port, names, out_error);
    if (descriptor >= 0) {
        (void)close(descriptor);
    }
    return -1;
}

int listen_open(const char *address, struct error *out_error)
{
    return open_socket(address, (struct names){"PORT / http", "http"}, out_error);
}

int listen_open_etcd(const char *address, struct error *out_error)
{
    return open_socket(address, (struct names){"--etcd / etcd", "etcd"}, out_error);
}

int listen_open_named(const char *address, const char *setting, struct error *out_error)
{
    return open_socket(address, (struct names){setting, setting}, out_error);
}

static int new_unix_socket(void)
{
    return socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
}

// A process that was killed leaves its socket file behind.
static void remove_if_stale(const union endpoint *endpoint)
{
    struct stat status;
    if (lstat(endpoint->local.sun_path, &status) != 0 || !S_ISSOCK(status.st_mode)) {
        return;
    }
    int probe = new_unix_socket();
    if (probe >= 0) {
        if (connect(probe, &endpoint->any, sizeof endpoint->local) != 0 &&
            errno == ECONNREFUSED) {
            (void)unlink(endpoint->local.sun_path);
        }
        (void)close(probe);
    }
}

int listen_open_unix(const char *path, const char *setting, struct error *out_error)
{
    union endpoint endpoint = {.local.sun_family = AF_UNIX};
    size_t bytes = strlen(path);
    int descriptor = -1;
    errno = ENAMETOOLONG;
    if (bytes < sizeof endpoint.local.sun_path) {
        memcpy(endpoint.local.sun_path, path, bytes);
        endpoint.local.sun_path[0] = path[0] == '@' ? '\0' : path[0];
        remove_if_stale(&endpoint);
        descriptor = new_unix_socket();
    }
    bytes += offsetof(struct sockaddr_un, sun_path);
    if (descriptor >= 0 && bind(descriptor, &endpoint.any, (socklen_t)bytes) == 0 &&
        listen(descriptor, BACKLOG) == 0) {
        return descriptor;
    }
    (void)error_set(out_error, "cannot listen on the socket %s (%s): %s", path, setting,
                    errno == EADDRINUSE ? "another process or file has that name"
                                        : files_strerror(errno).text);
    if (descriptor >= 0) {
        (void)close(descriptor);
    }
    return -1;
}

void listen_close(int socket)
{
    union endpoint endpoint = {.storage = {}};
    socklen_t bytes = sizeof endpoint;
    if (getsockname(socket, &endpoint.any, &bytes) == 0 &&
        endpoint.any.sa_family == AF_UNIX && endpoint.local.sun_path[0] != '\0') {
        (void)unlink(endpoint.local.sun_path);
    }
    (void)close(socket);
}

uint32_t listen_port(int socket)
{
    union endpoint endpoint = {.storage = {}};
    socklen_t bytes = sizeof endpoint;
    CHECK(getsockname(socket, &endpoint.any, &bytes) == 0);
    return endpoint.any.sa_family == AF_UNIX ? 0 : address_of_socket(&endpoint.any).port;
}
