/* preauth.c - groups unauthenticated connections by address, so that a flood displaces its own. */
#include "base/limits/preauth.h"

#include "base/alloc.h"
#include "base/check.h"

#include <netinet/in.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>

enum { NETWORK_BYTES = 8, MAPPED_IPV4_AT = 12 };

TAILQ_HEAD(stranger_list, preauth_entry);

struct origin {
    struct in6_addr network; // IPv4 is mapped
    uint32_t count;
    struct stranger_list strangers; // oldest first
    LIST_ENTRY(origin) links;
};

static struct in6_addr network_of(const struct sockaddr_storage *address)
{
    struct in6_addr network = {};
    if (address->ss_family == AF_INET) {
        struct sockaddr_in ipv4;
        memcpy(&ipv4, address, sizeof ipv4);
        network.s6_addr[MAPPED_IPV4_AT - 2] = network.s6_addr[MAPPED_IPV4_AT - 1] = 0xff;
        memcpy(&network.s6_addr[MAPPED_IPV4_AT], &ipv4.sin_addr, sizeof ipv4.sin_addr);
    } else if (address->ss_family == AF_INET6) { // all clients of Unix sockets are one
        struct sockaddr_in6 ipv6;
        memcpy(&ipv6, address, sizeof ipv6);
        memcpy(&network, &ipv6.sin6_addr,
               IN6_IS_ADDR_V4MAPPED(&ipv6.sin6_addr) ? sizeof network : NETWORK_BYTES);
    }
    return network;
}

static int compare(const void *left, const void *right)
{
    const struct origin *first = left;
    const struct origin *second = right;
    return memcmp(&first->network, &second->network, sizeof first->network);
}

static struct origin *find_origin(struct preauth *all, struct in6_addr network)
{
    const struct origin wanted = {.network = network};
    struct origin **found = tfind(&wanted, &all->origins, compare);
    if (found != nullptr) {
        return *found;
    }
    struct origin *origin = alloc_bytes(sizeof *origin);
    *origin = wanted;
    TAILQ_INIT(&origin->strangers);
    CHECK(tsearch(origin, &all->origins, compare) != nullptr);
    return origin;
}

void preauth_add(struct preauth *all,
                 struct preauth_entry *stranger,
                 const struct sockaddr_storage *address)
{
    struct origin *origin = find_origin(all, network_of(address));
    all->count++;
    stranger->origin = origin;
    TAILQ_INSERT_TAIL(&origin->strangers, stranger, links);
    if (origin->count++ == all->share) {
        LIST_INSERT_HEAD(&all->crowded, origin, links);
    }
}

void preauth_remove(struct preauth *all, struct preauth_entry *stranger)
{
    struct origin *origin = stranger->origin;
    if (origin == nullptr) {
        return;
    }
    stranger->origin = nullptr;
    all->count--;
    TAILQ_REMOVE(&origin->strangers, stranger, links);
    if (--origin->count == all->share) {
        LIST_REMOVE(origin, links);
    }
    if (origin->count == 0) {
        (void)tdelete(origin, &all->origins, compare);
        free(origin);
    }
}

/* The strangers from this one's address. With many, its TLS handshake waits behind the others. */
uint32_t preauth_count_alike(const struct preauth_entry *stranger)
{
    return stranger->origin != nullptr ? stranger->origin->count : 0;
}

struct preauth_entry *preauth_oldest_alike(const struct preauth_entry *stranger)
{
    return TAILQ_FIRST(&stranger->origin->strangers);
}

struct preauth_entry *preauth_find_excess(const struct preauth *all)
{
    const struct origin *origin = LIST_FIRST(&all->crowded);
    return origin == nullptr ? nullptr : TAILQ_FIRST(&origin->strangers);
}
