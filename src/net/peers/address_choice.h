/*
 * address_choice.h - chooses the IP address at which a peer is dialed (G9).
 *
 * The candidates are the addresses of the peer's host name, hints, and the hint at which the peer
 * was last heard. While it is not heard, they are dialed in turn, one at a time.
 *
 * Thread: any. No I/O.
 */
#ifndef CONSENS_NET_PEERS_ADDRESS_CHOICE_H
#define CONSENS_NET_PEERS_ADDRESS_CHOICE_H

#include "config/address.h"

enum {
    ADDRESS_CHOICE_HINTS_MAX = 4,
    ADDRESS_CHOICE_CANDIDATES_MAX = 2 * ADDRESS_LIST_MAX + ADDRESS_CHOICE_HINTS_MAX + 2,
    // How long an address is dialed before the next, by the sign that it gives.
    ADDRESS_CHOICE_CONNECT_MS = 1200,
    ADDRESS_CHOICE_HANDSHAKE_MS = 2500,
    ADDRESS_CHOICE_HOLD_MS = 3000,
    ADDRESS_CHOICE_STRANGER_MS =
        3000, // before an address with a stranger is dialed again
    // A restarted peer is usually at its old address, and libzmq reconnects within this time.
    ADDRESS_CHOICE_HINT_DELAY_MS = 500,
    ADDRESS_CHOICE_HINT_TTL_MS = 3000, // a peer calls at least once a second
    // Behind NAT a hint is useless, so the pause before its next turn doubles up to this.
    ADDRESS_CHOICE_HINT_PAUSE_MAX_MS = 16 * 1000,
};

enum address_choice_source {
    ADDRESS_CHOICE_NAME = 1 << 0,      // address_look_up_all()
    ADDRESS_CHOICE_NAME_REST = 1 << 1, // address_look_up_rest()
    ADDRESS_CHOICE_HINT = 1 << 2,
    ADDRESS_CHOICE_FOUND =
        1 << 3, // the peer was last heard there, and its name did not lead there
};

enum address_choice_sign { // of the address that is dialed
    ADDRESS_CHOICE_SILENT,
    ADDRESS_CHOICE_CONNECTED, // by TCP
    ADDRESS_CHOICE_NAMED,     // a node with the peer's name has responded
    ADDRESS_CHOICE_HEARD,     // ... and it is the peer
    ADDRESS_CHOICE_STRANGER,
};

struct address_choice_candidate {
    struct in6_addr ip;
    uint32_t sources; // mask; 0: the element is unused, unless it is dialed
    uint64_t hint_until_ms;
    uint64_t due_ms;   // it is not dialed earlier
    uint64_t left_ms;  // the end of its last turn; 0: it has had none
    uint64_t pause_ms; // after that turn, if it was only a hint
    uint64_t
        stranger; // the digest of the last one there; 0: none since the peer was heard
};

struct address_choice { // all zero at first
    struct address_choice_candidate candidates[ADDRESS_CHOICE_CANDIDATES_MAX];
    bool is_dialing;
    bool is_roaming; // it has left an address since the peer was last heard
    uint32_t current;
    enum address_choice_sign best_sign; // of this turn
    uint64_t until_ms;                  // of this turn
};

/* Replaces the addresses of ADDRESS_CHOICE_NAME or ADDRESS_CHOICE_NAME_REST. */
void address_choice_set(struct address_choice *choice,
                        enum address_choice_source source,
                        const struct address_list *list);
/* The peer may be at this address. The hint expires unless it is repeated. */
void address_choice_hint(struct address_choice *choice,
                         struct in6_addr ip,
                         uint64_t now_ms);

/* Call it often. Returns true if the caller must dial `out_ip` instead. */
bool address_choice_step(struct address_choice *choice,
                         enum address_choice_sign sign,
                         uint64_t now_ms,
                         struct in6_addr *out_ip);

/* These concern the address that is dialed. */

/* True if nothing but a hint speaks for it. */
bool address_choice_is_guess(const struct address_choice *choice);
/* Returns true if this description of a stranger there is news. */
bool address_choice_note_stranger(struct address_choice *choice, const char *description);
/* True if a stranger was there since the peer was last heard there. */
bool address_choice_had_stranger(const struct address_choice *choice);

#endif
