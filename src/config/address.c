#include "config/address.h"

#include "base/check.h"
#include "base/text.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

enum { IPV4_OFFSET = 12 }; // within a mapped address

struct address address_of_ipv4(uint32_t ip, uint32_t port)
{
    struct address address = {.ip.s6_addr = {[10] = 0xff, [11] = 0xff}, .port = port};
    uint32_t ordered = htonl(ip);
    memcpy(address.ip.s6_addr + IPV4_OFFSET, &ordered, sizeof ordered);
    return address;
}

static bool is_ipv4(const struct address *address)
{
    return IN6_IS_ADDR_V4MAPPED(&address->ip);
}

// In host byte order.
static uint32_t ipv4_of(const struct address *address)
{
    uint32_t ordered = 0;
    memcpy(&ordered, address->ip.s6_addr + IPV4_OFFSET, sizeof ordered);
    return ntohl(ordered);
}

// Parses the first `bytes` of the text. A zone (%eth0) is ignored.
static bool ipv6_parse(const char *text, size_t bytes, struct in6_addr *out_ip)
{
    char plain[INET6_ADDRSTRLEN] = "";
    size_t before_zone = strcspn(text, "%");
    bytes = before_zone < bytes ? before_zone : bytes;
    if (bytes >= sizeof plain) {
        return false;
    }
    memcpy(plain, text, bytes);
    return inet_pton(AF_INET6, plain, out_ip) == 1;
}

// Parses [address]:port.
static bool bracketed_read(const char *text,
                           bool needs_port,
                           struct address *out_address,
                           struct error *out_error)
{
    const char *host = text + 1;
    size_t bytes = strcspn(host, "]");
    int shown = bytes < ADDRESS_TEXT_BYTES ? (int)bytes : ADDRESS_TEXT_BYTES;
    if (host[bytes] != ']') {
        return error_set(out_error, "its IPv6 address has no closing bracket");
    }
    if (!ipv6_parse(host, bytes, &out_address->ip)) {
        return error_set(
            out_error, "its host [%.*s] is not an IPv6 address; only those have brackets",
            shown, host);
    }
    if (IN6_IS_ADDR_LINKLOCAL(&out_address->ip) || memchr(host, '%', bytes) != nullptr) {
        return error_set(out_error,
                         "link-local addresses (fe80::/10) and zones (%%eth0) are not "
                         "supported; use a global or unique local address (fd00::/8)");
    }
    if (IN6_IS_ADDR_MULTICAST(&out_address->ip)) {
        return error_set(out_error, "its host [%.*s] is a multicast address", shown,
                         host);
    }
    if (host[bytes + 1] == '\0' && !needs_port) {
        return true;
    }
    if (host[bytes + 1] != ':') {
        return error_set(out_error, "it has no port after the closing bracket");
    }
    return port_parse(host + bytes + 2, &out_address->port, out_error);
}

// The text has several colons. The last one may or may not begin a port.
static bool refuse_unbracketed(const char *text, struct error *out_error)
{
    struct in6_addr ip = {};
    const char *colon = strrchr(text, ':');
    (void)error_set(out_error, "an IPv6 address needs brackets, as in ");
    if (ipv6_parse(text, (size_t)(colon - text), &ip)) {
        error_add(out_error, "[%.*s]%.16s", (int)(colon - text), text, colon);
    } else if (ipv6_parse(text, strlen(text), &ip)) {
        error_add(out_error, "[%.64s]:PORT", text);
    } else {
        error_add(out_error, "[2001:db8::1]:PORT; no other host has a colon");
    }
    return false;
}

static bool
host_read(const char *host, struct address *out_address, struct error *out_error)
{
    static const char LETTERS[] = TEXT_ALPHANUMERIC "._-";
    struct in_addr numeric = {};
    if (strcasecmp(host, "localhost") == 0) {
        *out_address = address_of_ipv4(INADDR_LOOPBACK, out_address->port);
        return true;
    }
    if (strcmp(host, "*") == 0) {
        *out_address = address_of_ipv4(INADDR_ANY, out_address->port);
        return true;
    }
    if (inet_pton(AF_INET, host, &numeric) == 1) {
        *out_address = address_of_ipv4(ntohl(numeric.s_addr), out_address->port);
        return true;
    }
    const char *scheme_end = strstr(host, "://");
    if (scheme_end != nullptr) {
        return error_set(out_error, "%.*s:// is not allowed here",
                         (int)(scheme_end - host), host);
    }
    // getaddrinfo() would take "127.1" and "1" as addresses.
    if (strspn(host, "0123456789.") == strlen(host)) {
        return error_set(out_error, "its host %.64s is not an IPv4 address", host);
    }
    if (strspn(host, LETTERS) != strlen(host)) {
        return error_set(
            out_error,
            "its host name %.64s cannot be looked up (a name consists of letters, "
            "digits, dots and dashes); check the name or use the IP address",
            host);
    }
    (void)snprintf(out_address->name, sizeof out_address->name, "%s", host);
    return true;
}

// Parses host:port, where the host is an IPv4 address or a name.
static bool plain_read(const char *text,
                       bool needs_port,
                       struct address *out_address,
                       struct error *out_error)
{
    const char *colon = strrchr(text, ':');
    if (strchr(text, '@') != nullptr) {
        return error_set(out_error, "an address cannot have a user or a password");
    }
    if (text[0] == '\0' && !needs_port) {
        return error_set(out_error, "it has no host");
    }
    if (colon == nullptr && needs_port) {
        bool is_number = text[0] != '\0' && text[strspn(text, "0123456789")] == '\0';
        return error_set(out_error, "it has no %s", is_number ? "host" : "port");
    }
    if (colon != strchr(text, ':') && strstr(text, "://") == nullptr) {
        return refuse_unbracketed(text, out_error);
    }
    size_t host_bytes = colon != nullptr ? (size_t)(colon - text) : strlen(text);
    if (host_bytes == 0 || host_bytes >= ADDRESS_NAME_BYTES) {
        return error_set(out_error, "its host has %zu characters, not 1 to %d",
                         host_bytes, ADDRESS_NAME_BYTES - 1);
    }
    char host[ADDRESS_NAME_BYTES];
    (void)snprintf(host, sizeof host, "%.*s", (int)host_bytes, text);
    return (colon == nullptr || port_parse(colon + 1, &out_address->port, out_error)) &&
           host_read(host, out_address, out_error);
}

static bool any_read(const char *text,
                     bool needs_port,
                     struct address *out_address,
                     struct error *out_error)
{
    struct address address = {};
    bool is_read = text[0] == '[' ? bracketed_read(text, needs_port, &address, out_error)
                                  : plain_read(text, needs_port, &address, out_error);
    if (is_read) {
        *out_address = address;
    }
    return is_read;
}

bool address_read(const char *prefix,
                  const char *text,
                  struct address *out_address,
                  struct error *out_error)
{
    size_t prefix_bytes = strlen(prefix);
    if (strncasecmp(text, prefix, prefix_bytes) != 0) {
        return error_set(out_error, "it does not begin with %s", prefix);
    }
    return any_read(text + prefix_bytes, true, out_address, out_error);
}

bool address_read_host(const char *text,
                       uint32_t default_port,
                       struct address *out_address,
                       struct error *out_error)
{
    if (!any_read(text, false, out_address, out_error)) {
        return false;
    }
    out_address->port = out_address->port != 0 ? out_address->port : default_port;
    return true;
}

struct address_parts address_split(const char *text)
{
    const char *colon = strrchr(text, ':');
    if (colon == nullptr || strchr(colon, ']') != nullptr) {
        return (struct address_parts){.host_bytes = (int)strlen(text)};
    }
    return (struct address_parts){.host_bytes = (int)(colon - text), .port = colon + 1};
}

/* Only for a text that has been validated, as in the settings: a failure is a bug, and aborts. */
struct address address_of_text(const char *prefix, const char *text)
{
    struct address address = {};
    struct error unused;
    CHECK(address_read(prefix, text, &address, &unused));
    return address;
}

// Discovery and rejoining need this, because other machines cannot reach such an address.
bool address_text_is_loopback(const char *prefix, const char *text)
{
    struct address address = {};
    struct error unused;
    return address_read(prefix, text, &address, &unused) && address_is_loopback(&address);
}

bool address_parse(const char *prefix,
                   const char *text,
                   struct address *out_address,
                   struct error *out_error)
{
    return address_read(prefix, text, out_address, out_error) &&
           address_look_up(out_address, out_error);
}

void address_format(const char *prefix,
                    const struct address *address,
                    char *out_text,
                    size_t text_bytes)
{
    char ip[INET6_ADDRSTRLEN] = "";
    if (address->name[0] != '\0') {
        (void)snprintf(out_text, text_bytes, "%s%s:%u", prefix, address->name,
                       address->port);
    } else if (is_ipv4(address)) {
        (void)inet_ntop(AF_INET, address->ip.s6_addr + IPV4_OFFSET, ip, sizeof ip);
        (void)snprintf(out_text, text_bytes, "%s%s:%u", prefix, ip, address->port);
    } else {
        (void)inet_ntop(AF_INET6, &address->ip, ip, sizeof ip);
        (void)snprintf(out_text, text_bytes, "%s[%s]:%u", prefix, ip, address->port);
    }
}

bool address_is_loopback(const struct address *address)
{
    if (is_ipv4(address)) {
        return ipv4_of(address) >> 24 == 127;
    }
    return IN6_IS_ADDR_LOOPBACK(&address->ip);
}

bool address_is_any(const struct address *address)
{
    if (is_ipv4(address)) {
        return ipv4_of(address) == INADDR_ANY;
    }
    return address_is_ipv6(address) && IN6_IS_ADDR_UNSPECIFIED(&address->ip);
}

bool address_is_ipv6(const struct address *address)
{
    return address->name[0] == '\0' && !is_ipv4(address);
}

bool address_has_same_ip(const struct address *left, const struct address *right)
{
    return memcmp(left->ip.s6_addr, right->ip.s6_addr, sizeof left->ip.s6_addr) == 0;
}

socklen_t address_to_socket(const struct address *address, struct sockaddr_storage *out)
{
    uint16_t port = htons((uint16_t)address->port);
    memset(out, 0, sizeof *out);
    if (is_ipv4(address)) {
        const struct sockaddr_in ipv4 = {.sin_family = AF_INET,
                                         .sin_port = port,
                                         .sin_addr.s_addr = htonl(ipv4_of(address))};
        memcpy(out, &ipv4, sizeof ipv4);
        return sizeof ipv4;
    }
    const struct sockaddr_in6 ipv6 = {.sin6_family = AF_INET6,
                                      .sin6_port = port,
                                      .sin6_addr = address->ip};
    memcpy(out, &ipv6, sizeof ipv6);
    return sizeof ipv6;
}

struct address address_of_socket(const struct sockaddr *from)
{
    if (from->sa_family == AF_INET) {
        struct sockaddr_in ipv4 = {};
        memcpy(&ipv4, from, sizeof ipv4);
        return address_of_ipv4(ntohl(ipv4.sin_addr.s_addr), ntohs(ipv4.sin_port));
    }
    struct sockaddr_in6 ipv6 = {};
    memcpy(&ipv6, from, sizeof ipv6);
    return (struct address){.ip = ipv6.sin6_addr, .port = ntohs(ipv6.sin6_port)};
}

bool port_parse(const char *text, uint32_t *out_port, struct error *out_error)
{
    uint64_t port = 0;
    size_t digits = strspn(text, "0123456789");
    if (digits == 0 || text[digits] != '\0') {
        return error_set(out_error, "its port is not a number"); // it may be a password
    }
    if (!text_parse_u64(view_of(text, digits), &port) || port < 1 ||
        port > ADDRESS_PORT_MAX) {
        return error_set(out_error, "its port %.16s is not between 1 and %d", text,
                         ADDRESS_PORT_MAX);
    }
    *out_port = (uint32_t)port;
    return true;
}

static void
add_family(const struct addrinfo *found, bool is_ipv6, struct address_list *list)
{
    for (const struct addrinfo *at = found; at != nullptr; at = at->ai_next) {
        const struct address next = address_of_socket(at->ai_addr);
        if (!IN6_IS_ADDR_LINKLOCAL(&next.ip) && !IN6_IS_ADDR_MULTICAST(&next.ip) &&
            address_is_ipv6(&next) == is_ipv6 && list->count < ADDRESS_LIST_MAX) {
            list->ips[list->count++] = next.ip;
        }
    }
}

/* Lists the preferred family first. Returns NULL, or the reason for the failure. */
static const char *ask(int family, const struct address *named, struct address_list *out)
{
    const struct addrinfo hints = {.ai_family = family, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = nullptr;
    out->count = 0;
    int code = getaddrinfo(named->name, nullptr, &hints, &found);
    if (code != 0) {
        return gai_strerror(code);
    }
    add_family(found, named->prefers_ipv6, out);
    add_family(found, !named->prefers_ipv6, out);
    freeaddrinfo(found);
    return out->count > 0 ? nullptr : "it has only link-local or multicast addresses";
}

/*
 * The first query is for one family, so that an IPv4 cluster does not depend on AAAA queries, which
 * some name servers drop. The second is for both, in case the first failed only temporarily.
 */
bool address_look_up_all(const struct address *address,
                         struct address_list *out,
                         struct error *out_error)
{
    *out = (struct address_list){.count = 1, .ips = {address->ip}};
    if (address->name[0] == '\0' ||
        ask(address->prefers_ipv6 ? AF_INET6 : AF_INET, address, out) == nullptr) {
        return true;
    }
    const char *reason = ask(AF_UNSPEC, address, out);
    return reason == nullptr ||
           error_set(
               out_error,
               "its host name %.64s cannot be looked up (%s); try again if the name "
               "server is down, otherwise check the name or use the IP address",
               address->name, reason);
}

void address_look_up_rest(const struct address *address, struct address_list *out)
{
    out->count = 0;
    if (address->name[0] != '\0') {
        (void)ask(address->prefers_ipv6 ? AF_INET : AF_INET6, address, out);
    }
}

bool address_look_up(struct address *address, struct error *out_error)
{
    struct address_list list;
    if (address->name[0] == '\0') {
        return true;
    }
    if (!address_look_up_all(address, &list, out_error)) {
        return false;
    }
    *address = (struct address){.ip = list.ips[0], .port = address->port};
    return true;
}
