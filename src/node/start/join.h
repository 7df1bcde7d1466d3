/*
 * join.h - the first step of --join=URL: asks a member for the names and addresses of all. The rest
 * is the peer protocol (Z6).
 *
 * Thread: any. The functions that ask or look up block.
 */
#ifndef CONSENS_NODE_START_JOIN_H
#define CONSENS_NODE_START_JOIN_H

#include "config/settings.h"
#include "net/crypto/keyring.h"
#include "node/fetch.h"
#include "protocol/wire/member_info.h"

enum { JOIN_PATIENCE_MS = 10 * 1000 }; // a new node tries this long to pass each obstacle

struct join_listing {           // from /-/members
    struct paxos_id cluster_id; // none: it has not formed
    bool is_restored;
    char node[MEMBER_NAME_BYTES];     // that has responded
    char realm[SETTINGS_TEXT_BYTES];  // of that node; "": none
    struct address_book address_book; // only `infos`
};

/* The error is a clause about the server. */
enum fetch_outcome join_read_listing(const struct fetch_response *response,
                                     struct join_listing *out,
                                     struct error *out_error);

struct join_round { // through all addresses of the URL; it points to nothing
    char url_text[ADDRESS_NAMED_TEXT_BYTES];
    struct address url;
    bool is_https;
    char realm[SETTINGS_TEXT_BYTES]; // of this node
    struct secrets secrets;
    char login[FETCH_LOGIN_BYTES]; // from CONSENS_USER and CONSENS_PASSWORD; or ""
    uint32_t lookup_count;
    struct address_list list;
    uint32_t asked_count;  // of the list
    struct in6_addr asked; // last
    bool may_open; // a node has responded that is still starting, or is this node itself
};

void join_round_init(struct join_round *round, const struct settings *settings);
void join_round_fini(struct join_round *round);
/* False: the round is over. Sets out_error if the name does not resolve. */
bool join_round_advance(struct join_round *round, struct error *out_error);
/* Asks the address to which it has advanced. A node of another realm counts as down. */
enum fetch_outcome join_round_ask(struct join_round *round,
                                  struct join_listing *out,
                                  struct error *out_error);

/*
 * Asks the addresses of settings->join_url until one lists the cluster `wanted`, or with none, any
 * that can be joined. Otherwise yields the most telling response. Another cluster counts only if it
 * is restored, or if no address is down. `out_may_open`: see struct join_round; or the URL has a
 * host name, which may lead elsewhere later.
 */
enum fetch_outcome join_ask(const struct settings *settings,
                            struct paxos_id wanted,
                            struct join_listing *out,
                            bool *out_may_open,
                            struct error *out_error);

/* The first member index with this name, or PAXOS_MEMBERS_MAX. */
uint32_t join_find_index(const struct address_book *address_book, const char *name);

/*
 * Puts the info of a new node at the index of its name, or else at the lowest vacant one. Fails if
 * the listing shows that it cannot join.
 */
enum fetch_outcome join_take_index(const struct member_info *own,
                                   struct join_listing *listing,
                                   struct error *out_error);

#endif
