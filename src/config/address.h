/*
 * address.h - parses, resolves and formats the host and port of a listener.
 *
 * `localhost` is always 127.0.0.1, and `*` is 0.0.0.0. Any other name stays unresolved until
 * address_look_up(). ZeroMQ gets only numeric addresses: it would resolve a name on its I/O thread,
 * which would stall all its connections.
 *
 * An IPv6 address stands in brackets. Each address has one representation and one printed form
 * (RFC 5952), so equal addresses have equal texts. An IPv4-mapped address is its IPv4 address.
 * Link-local addresses are refused: their zone is valid on one machine, but all share the file.
 *
 * Thread: any. address_look_up() and address_parse() may block on a name server.
 */
#ifndef CONSENS_CONFIG_ADDRESS_H
#define CONSENS_CONFIG_ADDRESS_H

#include "base/error.h"

#include <netinet/in.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

enum {
    ADDRESS_PORT_MAX = 65535,
    ADDRESS_NAME_BYTES = 256, // DNS: at most 253 characters
    ADDRESS_TEXT_BYTES = 64,  // of a numeric one, with its prefix
    ADDRESS_NAMED_TEXT_BYTES = ADDRESS_NAME_BYTES + 16,
    ADDRESS_LIST_MAX = 16, // of one lookup; further addresses are ignored
};

struct address {
    struct in6_addr ip; // IPv4 is mapped, ::ffff:a.b.c.d; zero if there is a name
    uint32_t port;      // 1..ADDRESS_PORT_MAX
    char name[ADDRESS_NAME_BYTES]; // unresolved host name; "" if numeric
    bool prefers_ipv6;             // the name belongs to a listener that has no IPv4
};

struct address_list {
    uint32_t count;
    struct in6_addr ips[ADDRESS_LIST_MAX];
};

struct address address_of_ipv4(uint32_t ip, uint32_t port); // in host byte order

/*
 * Parses PREFIX host:port. PREFIX is "", "tcp://" or "http://", case-insensitive. The error does
 * not repeat the text.
 */
bool address_read(const char *prefix,
                  const char *text,
                  struct address *out_address,
                  struct error *out_error);

/* Parses host or host:port. `default_port` may be 0. */
bool address_read_host(const char *text,
                       uint32_t default_port,
                       struct address *out_address,
                       struct error *out_error);

struct address_parts {
    int host_bytes;   // from the start of the text, with brackets
    const char *port; // within the text; NULL: it has none
};

/* Finds the parts of host or host:port as they are written, and validates neither. */
struct address_parts address_split(const char *text);

/* Like address_read(), for a text that has been validated. Aborts if it is invalid. */
struct address address_of_text(const char *prefix, const char *text);
/* False also if the text is invalid. */
bool address_text_is_loopback(const char *prefix, const char *text);

/*
 * Replaces the name, if there is one, by its IP address. A name with both families yields the IPv4
 * address, unless `prefers_ipv6` is set.
 */
bool address_look_up(struct address *address, struct error *out_error);

/* All addresses among which address_look_up() takes the first. A numeric one yields itself. */
bool address_look_up_all(const struct address *address,
                         struct address_list *out,
                         struct error *out_error);
/* Those of the family that is not preferred. The list is empty if the lookup fails. */
void address_look_up_rest(const struct address *address, struct address_list *out);

/* Parses an address and resolves it. */
bool address_parse(const char *prefix,
                   const char *text,
                   struct address *out_address,
                   struct error *out_error);

/*
 * Formats PREFIX host:port. This needs at most ADDRESS_NAMED_TEXT_BYTES, or ADDRESS_TEXT_BYTES if
 * the address is numeric.
 */
void address_format(const char *prefix,
                    const struct address *address,
                    char *out_text,
                    size_t text_bytes);

/* These are false for a name. */
bool address_is_loopback(const struct address *address); // 127.0.0.0/8 or ::1
bool address_is_any(const struct address *address);      // 0.0.0.0 or ::
bool address_is_ipv6(const struct address *address);

/* Compares the IP addresses, not the ports. All names compare equal. */
bool address_has_same_ip(const struct address *left, const struct address *right);

/* Converts a numeric address for bind() or connect(). Returns the length to pass to them. */
socklen_t address_to_socket(const struct address *address, struct sockaddr_storage *out);

/* The reverse. `from` must be of the family AF_INET or AF_INET6. */
struct address address_of_socket(const struct sockaddr *from);

/* Decimal digits only, 1..ADDRESS_PORT_MAX. */
bool port_parse(const char *text, uint32_t *out_port, struct error *out_error);

#endif
