/*
 * preauth.h - groups strangers, the connections that have not finished their first request head
 * or their CURVE handshake, by address, and names one of an address that has too many. An IPv6
 * network of 64 bits counts as one address, because a single host can use all of it.
 *
 * Thread: any, under the owner's lock.
 */
#ifndef CONSENS_BASE_LIMITS_PREAUTH_H
#define CONSENS_BASE_LIMITS_PREAUTH_H

#include <stdint.h>
#include <sys/socket.h>

#include <bsd/sys/queue.h>

LIST_HEAD(origin_list, origin);

struct preauth_entry { // part of a connection; starts zeroed
    TAILQ_ENTRY(preauth_entry) links;
    struct origin *origin; // NULL: not a stranger
};

struct preauth {    // starts zeroed, except `share`
    uint32_t share; // of one address
    uint32_t count; // of all addresses
    void *origins;  // a tree, since clients could choose the collisions of a hash table
    struct origin_list crowded; // those above their share
};

void preauth_add(struct preauth *all,
                 struct preauth_entry *stranger,
                 const struct sockaddr_storage *address);
/* Does nothing if it is not a stranger. */
void preauth_remove(struct preauth *all, struct preauth_entry *stranger);
/* The strangers of its address; 0 if it is none. */
uint32_t preauth_count_alike(const struct preauth_entry *stranger);
/* The oldest stranger of this one's address. */
struct preauth_entry *preauth_oldest_alike(const struct preauth_entry *stranger);
/* The oldest stranger of an address that is above its share, or NULL. */
struct preauth_entry *preauth_find_excess(const struct preauth *all);

#endif
