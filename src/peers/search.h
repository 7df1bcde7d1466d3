/*
 * search.h - chooses the IP address at which a peer is dialed (G9).
 *
 * The candidates are the addresses of the peer's host name, hints, and the hint at which the peer
 * was last heard. While it is not heard, they are dialed in turn, one at a time.
 *
 * Thread: any. No I/O.
 */
#ifndef CONSENS_PEERS_SEARCH_H
#define CONSENS_PEERS_SEARCH_H

#include "config/address.h"

enum {
    SEARCH_HINTS_MAX = 4,
    SEARCH_CANDIDATES_MAX = 2 * ADDRESS_LIST_MAX + SEARCH_HINTS_MAX + 2,
    // How long an address is dialed before the next, by the sign that it gives.
    SEARCH_CONNECT_MS = 1200,
    SEARCH_HANDSHAKE_MS = 2500,
    SEARCH_HOLD_MS = 3000,
    SEARCH_STRANGER_MS = 3000, // before an address with a stranger is dialed again
    // A restarted peer is usually at its old address, and libzmq reconnects within this time.
    SEARCH_HINT_DELAY_MS = 500,
    SEARCH_HINT_TTL_MS = 3000, // a peer calls at least once a second
    // Behind NAT a hint is useless, so the pause before its next turn doubles up to this.
    SEARCH_HINT_PAUSE_MAX_MS = 16 * 1000,
};

enum search_source {
    SEARCH_NAME = 1 << 0,      // address_look_up_all()
    SEARCH_NAME_REST = 1 << 1, // address_look_up_rest()
    SEARCH_HINT = 1 << 2,
    SEARCH_FOUND =
        1 << 3, // the peer was last heard there, and its name did not lead there
};

enum search_sign { // of the address that is dialed
    SEARCH_SILENT,
    SEARCH_CONNECTED, // by TCP
    SEARCH_NAMED,     // a node with the peer's name has responded
    SEARCH_HEARD,     // ... and it is the peer
    SEARCH_STRANGER,
};

struct search_candidate {
    struct in6_addr ip;
    uint32_t sources; // mask; 0: the element is unused, unless it is dialed
    uint64_t hint_until_ms;
    uint64_t due_ms;   // it is not dialed earlier
    uint64_t left_ms;  // the end of its last turn; 0: it has had none
    uint64_t pause_ms; // after that turn, if it was only a hint
    uint64_t
        stranger; // the digest of the last one there; 0: none since the peer was heard
};

struct search { // all zero at first
    struct search_candidate candidates[SEARCH_CANDIDATES_MAX];
    bool is_dialing;
    bool is_roaming; // it has left an address since the peer was last heard
    uint32_t current;
    enum search_sign best_sign; // of this turn
    uint64_t until_ms;          // of this turn
};

/* Replaces the addresses of SEARCH_NAME or SEARCH_NAME_REST. */
void search_set(struct search *search,
                enum search_source source,
                const struct address_list *list);
/* The peer may be at this address. The hint expires unless it is repeated. */
void search_hint(struct search *search, struct in6_addr ip, uint64_t now_ms);

/* Call it often. Returns true if the caller must dial `out_ip` instead. */
bool search_step(struct search *search,
                 enum search_sign sign,
                 uint64_t now_ms,
                 struct in6_addr *out_ip);

/* These concern the address that is dialed. */

/* True if nothing but a hint speaks for it. */
bool search_is_guess(const struct search *search);
/* Returns true if this description of a stranger there is news. */
bool search_note_stranger(struct search *search, const char *description);
/* True if a stranger was there since the peer was last heard there. */
bool search_had_stranger(const struct search *search);

#endif
