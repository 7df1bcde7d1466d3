/*
 * peer_addresses.h - the facts for the search for peers (G9): missed peers, calling addresses that
 * may be dialed, and whether this node is in touch with the voters after its start (H2).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_REPLICA_PEER_ADDRESSES_H
#define CONSENS_ENGINE_REPLICA_PEER_ADDRESSES_H

#include "protocol/wire/member_info.h"

struct replica;

enum {
    // H2 holds a node back for at most this long. It is the time of Kubernetes' DNS cache.
    PEER_ADDRESSES_PATIENCE_MS = 30 * 1000,
    PEER_ADDRESSES_TOLD_MS = 15 * 1000, // replica_tell_address() counts for this long
};

enum kinship { KIN_UNKNOWN, KIN_OF_CLUSTER, KIN_FOREIGN, KIN_CLONE };

struct frame_sender {
    enum kinship kinship; // only of a reply
    bool may_be_dialed;   // the address from which it calls may be tried for `member`
    uint32_t member_index;
};

/* Of the frame of the last replica_on_frame(). */
struct frame_sender replica_last_sender(const struct replica *replica);
/* The mask of the peers that do not respond at the address that this node dials. */
uint32_t replica_missed_peers(const struct replica *replica);
/* The mask of those for which the transport tries other addresses, where a clone may be. */
void replica_note_roaming(struct replica *replica, uint32_t members);
/* The mask of those whose release is too old. The replica drops their frames. */
void replica_note_too_old(struct replica *replica, uint32_t members);

/*
 * The node behind this node's --join=URL lists the member `name` at this peer address, and
 * `is_own` if it is that member. The address is tried while the member is silent. Returns the
 * member's index if it is silent, otherwise PAXOS_MEMBERS_MAX.
 */
uint32_t replica_tell_address(struct replica *replica,
                              const char *name,
                              const char *address,
                              bool is_own);
/* That address while it counts, otherwise the one in the member's info. */
const char *replica_peer_address(const struct replica *replica, uint32_t member);

/* The mask of the voters for which this node waits before it is ready (H2). */
uint32_t replica_awaited_voters(const struct replica *replica);

/* ---- for the replica itself ---- */

/*
 * False: an unconfirmed process responds while the member is heard elsewhere (G9), or a successor
 * at an address on trial (Z16). The core must not see it.
 */
bool peer_addresses_admit(struct replica *replica, const struct paxos_message *message);
/* Call these after the step of a message, and after each step that is not routine. */
void peer_addresses_note_message(struct replica *replica,
                                 const struct paxos_message *message);
void peer_addresses_note_step(struct replica *replica);
/* The address of replica_tell_address() while it counts; or NULL. */
const char *peer_addresses_told(const struct replica *replica, uint32_t member);
/* The member's accepted process (G5) has sent the info that the address book holds. */
void peer_addresses_note_call(struct replica *replica, uint32_t member);
/* Returns true if the member returns to the address of the settings. */
bool peer_addresses_maybe_end_fallback(struct replica *replica, uint32_t member);

#endif
