/*
 * peer_addresses.c - decides at which addresses a silent peer is looked for, because a member may
 * have moved. The member info holds the addresses that a member states for itself.
 */
#include "engine/replica/peer_addresses.h"

#include "engine/replica/internal.h"
#include "engine/replica/origin.h"

#include <stdio.h>

enum {
    MET_MS = 1000,     // a node without a cluster sends Hello several times in this time
    OUTLIVED_MS = 500, // frames that were in flight when a process ended have arrived
    CALLS_MS = 2000,   // a process states its address twice in this time
    TURN_MS = 3000,    // for a lookup, a handshake and the first responses
};

struct frame_sender replica_last_sender(const struct replica *replica)
{
    return replica->members.sender;
}

uint32_t replica_missed_peers(const struct replica *replica)
{
    uint32_t missed =
        ~paxos_answering_of(replica->core, replica->settings.core.member_index);
    // There are no heartbeats yet.
    for (uint32_t member = 0; replica->view.role == PAXOS_FORMING && member < NO_MEMBER;
         member++) {
        const struct paxos_peer_status status =
            paxos_peer_status_of(replica->core, member);
        if (status.is_seen && replica->now_ms < status.seen_ms + MET_MS) {
            missed &= ~(1u << member);
        }
    }
    return missed;
}

void replica_note_roaming(struct replica *replica, uint32_t members)
{
    replica->members.roaming = members;
}

void replica_note_too_old(struct replica *replica, uint32_t members)
{
    replica->members.too_old = members;
}

/* ---- callers ---- */

/* True if the member has been heard since it last responded, so only the way to it is broken. */
static bool lives_elsewhere(const struct replica *replica, uint32_t member)
{
    return paxos_member_of(replica->core, member).heard_ms >
               replica->members.contacts[member].answered_ms + OUTLIVED_MS &&
           !paxos_move_of(replica->core, member).is_silent;
}

/* True while an address is tried that only a caller has stated (Z6, Z9), and shortly afterwards. */
static bool tries_address(const struct replica *replica, uint32_t member)
{
    const struct address_book *address_book = &replica->members.address_book;
    const struct contact *contact = &replica->members.contacts[member];
    if (contact->route.is_applicant) {
        return strcmp(contact->address, address_book->dialed[member]) != 0;
    }
    return members_is_on_trial(replica, member) ||
           replica->now_ms < contact->trial.until_ms;
}

/* A successor there can be a recovery drill on a copy, which must not stop this cluster (Z16). */
static bool is_drill(const struct replica *replica, const struct paxos_message *message)
{
    const struct paxos_id own = paxos_config_of(replica->core)->cluster_id;
    if (id_equal(message->cluster_id, own) ||
        !origin_is_successor(message->cluster_id, own)) {
        return false;
    }
    bool is_tried = false;
    for (uint32_t member = 0; member < NO_MEMBER; member++) {
        uint64_t name = replica->members.contacts[member].route.name;
        bool is_sender = message->type == PAXOS_CONFIG
                             ? message->config_message.name == name
                             : message->from == member;
        is_tried |= is_sender && tries_address(replica, member);
    }
    return is_tried;
}

bool peer_addresses_admit(struct replica *replica, const struct paxos_message *message)
{
    uint32_t member = message->from;
    bool is_response = message->type == PAXOS_HELLO_REPLY || paxos_is_reply(message);
    if (is_drill(replica, message)) {
        return false;
    }
    if (!is_response || member >= NO_MEMBER ||
        !mask_has(replica->members.roaming, member)) {
        return true;
    }
    uint64_t boot = paxos_member_of(replica->core, member).boot;
    bool is_clone = boot != 0 && message->boot > boot &&
                    id_equal(message->from_incarnation,
                             replica->members.contacts[member].directory) &&
                    lives_elsewhere(replica, member);
    replica->members.sender.kinship = is_clone ? KIN_CLONE : KIN_UNKNOWN;
    return !is_clone;
}

/* members.c judges an unconfirmed process, because that needs its member info. */
static bool is_trusted_caller(const struct replica *replica,
                              const struct paxos_message *message)
{
    uint32_t member = message->from;
    const struct paxos_route *route = &replica->members.contacts[member].route;
    if (id_is_none(route->incarnation)) { // this node knows no cluster yet
        return route->name != 0 && message->to == replica->settings.core.member_index &&
               paxos_move_of(replica->core, member).is_silent;
    }
    if (!id_equal(message->from_incarnation, route->incarnation)) {
        return false;
    }
    if (route->is_applicant) { // a copy of a directory could be a stray one (Z9)
        return id_is_none(message->cluster_id);
    }
    uint64_t boot = paxos_member_of(replica->core, member).boot;
    return boot == 0 || message->boot == boot;
}

void peer_addresses_note_message(struct replica *replica,
                                 const struct paxos_message *message)
{
    struct frame_sender *sender = &replica->members.sender;
    struct paxos_id own = paxos_latest_of(replica->core)->cluster_id;
    bool is_config = message->type == PAXOS_CONFIG;
    bool are_known = !id_is_none(own) && !id_is_none(message->cluster_id);
    bool is_foreign = are_known && !id_equal(own, message->cluster_id);
    if (is_config && paxos_is_reply(message)) {
        sender->kinship = is_foreign  ? KIN_FOREIGN
                          : are_known ? KIN_OF_CLUSTER
                                      : KIN_UNKNOWN;
    } else if ((is_config || message->type == PAXOS_HELLO) && message->from < NO_MEMBER) {
        sender->member_index = message->from;
        sender->may_be_dialed =
            !is_foreign && mask_has(replica_missed_peers(replica), message->from) &&
            (sender->may_be_dialed || is_trusted_caller(replica, message));
    }
}

/* ---- the stated address as a fallback for the one in the settings (Z9) ---- */

/*
 * Switches between the address from the settings and that of the member's info (the fallback) after
 * TURN_MS without a response, since either may be the wrong one. Returns true if it did.
 */
static bool maybe_alternate(struct contact *contact, uint64_t now_ms)
{
    if (now_ms < contact->answered_ms + TURN_MS || now_ms < contact->turn_ms + TURN_MS) {
        return false;
    }
    contact->uses_fallback = !contact->uses_fallback;
    contact->turn_ms = now_ms;
    return true;
}

/*
 * The member has sent its info, so it is running. If it still does not respond at the dialed
 * address, that address is suspect, and the other one gets a turn.
 */
void peer_addresses_note_call(struct replica *replica, uint32_t member)
{
    const struct address_book *address_book = &replica->members.address_book;
    const struct member_info *info = &address_book->infos[member];
    struct contact *contact = &replica->members.contacts[member];
    if (replica->now_ms >= contact->called_ms + CALLS_MS) {
        contact->turn_ms = replica->now_ms; // an outage says nothing about the address
    }
    contact->called_ms = replica->now_ms;
    if (info->peer[0] != '\0' && strcmp(info->peer, address_book->dialed[member]) != 0) {
        (void)maybe_alternate(contact, replica->now_ms);
    }
}

/* Returns to the address from the settings if the stated one stays silent too. True if it did. */
bool peer_addresses_maybe_end_fallback(struct replica *replica, uint32_t member)
{
    struct contact *contact = &replica->members.contacts[member];
    return contact->uses_fallback && maybe_alternate(contact, replica->now_ms);
}

/* ---- the URL of --join ---- */

const char *peer_addresses_told(const struct replica *replica, uint32_t member)
{
    const struct told *told = &replica->members.contacts[member].told;
    return replica->now_ms < told->until_ms &&
                   paxos_move_of(replica->core, member).is_silent
               ? told->address
               : nullptr;
}

const char *replica_peer_address(const struct replica *replica, uint32_t member)
{
    const char *told = peer_addresses_told(replica, member);
    return told != nullptr ? told : replica_member_info(replica, member)->peer;
}

uint32_t replica_tell_address(struct replica *replica,
                              const char *name,
                              const char *address,
                              bool is_own)
{
    for (uint32_t member = 0; member < NO_MEMBER; member++) {
        const struct member_info *info = &replica->members.address_book.infos[member];
        struct told *told = &replica->members.contacts[member].told;
        if (!mask_has(replica->view.peers, member) || strcmp(info->name, name) != 0 ||
            !paxos_move_of(replica->core, member).is_silent) {
            continue;
        }
        bool is_news = address[0] != '\0' && strcmp(address, info->peer) != 0;
        if (is_own || (is_news && replica->now_ms >= told->own_until_ms)) {
            (void)snprintf(told->address, sizeof told->address, "%s", address);
            told->until_ms = is_news ? replica->now_ms + PEER_ADDRESSES_TOLD_MS : 0;
            told->own_until_ms = is_own ? replica->now_ms + PEER_ADDRESSES_TOLD_MS : 0;
        }
        return member;
    }
    return NO_MEMBER;
}

/* ---- after a start (H2) ---- */

/* The voters that others hear and this node does not. All that it misses, until they have said. */
static uint32_t find_unreached(const struct replica *replica)
{
    const struct paxos_view *view = &replica->view;
    uint32_t own = replica->settings.core.member_index;
    uint32_t reached = paxos_answering_of(replica->core, own) | 1u << own;
    uint32_t witnesses = view->leader_index == own ? view->voters & reached & ~(1u << own)
                                                   : 1u << view->leader_index;
    uint32_t heard = 0;
    for (uint32_t member = 0; member < NO_MEMBER; member++) {
        if (mask_has(witnesses, member)) {
            uint32_t answering = paxos_answering_of(replica->core, member);
            heard |= answering != 0 ? answering | 1u << member : view->voters;
        }
    }
    return heard & view->voters & ~reached;
}

uint32_t replica_awaited_voters(const struct replica *replica)
{
    bool is_over =
        replica->members.is_in_touch || replica->view.leader_index == NO_MEMBER;
    return is_over ? 0 : find_unreached(replica);
}

void peer_addresses_note_step(struct replica *replica)
{
    struct members *members = &replica->members;
    uint32_t answering =
        paxos_answering_of(replica->core, replica->settings.core.member_index);
    for (uint32_t member = 0; member < NO_MEMBER; member++) {
        struct contact *contact = &members->contacts[member];
        if (mask_has(answering, member) || contact->answered_ms == 0) {
            contact->answered_ms = replica->now_ms;
            contact->told.until_ms = 0;
        }
    }
    if (members->is_in_touch || replica->view.leader_index == NO_MEMBER ||
        replica->view.role < PAXOS_FOLLOWER) {
        return;
    }
    members->led_ms = members->led_ms != 0 ? members->led_ms : replica->now_ms;
    members->is_in_touch =
        replica_awaited_voters(replica) == 0 ||
        replica->now_ms >= members->led_ms + PEER_ADDRESSES_PATIENCE_MS;
}
