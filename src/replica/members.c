/*
 * members.c - the address book, and the routes that follow from it (Z9).
 *
 * The core knows a member by the digest of its name and by its incarnation. Cards give these a name
 * and addresses. The process that responds at a member's address is taken for that member (G5), so
 * a stated address is only tried, and enters the book once the member takes part from there.
 */
#include "base/check.h"
#include "replica/internal.h"
#include "wire/reader.h"

#include <stdio.h>

enum {
    FAREWELL_MS = 3000, // a removed node is told so at its address (Z7)
    TRIAL_MS = 3000,    // for a lookup, a handshake and the first responses
    TRIAL_PAUSE_MS =
        1000, // the stored address is dialed before the same process is tried again
    OUTAGE_MS =
        3000, // members that stopped together start within this time of each other
    REFUSAL_MS = 3000, // a process states its address at least once a second
};

void members_init(struct replica *replica)
{
    struct paxos_settings *core = &replica->settings.core;
    struct address_book *book = &replica->members.book;
    *book = *replica->settings.book;
    replica->settings.book = book;
    book->own_seat = core->seat;
    book->cards[core->seat].incarnation = core->incarnation;
    book->cards[core->seat].boot = core->boot;
    replica->members.first_book = *book;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (core->names[seat] == 0 && book->cards[seat].name[0] != '\0') {
            core->names[seat] = card_name_digest(book->cards[seat].name);
        }
    }
}

void members_fini(struct members *members)
{
    buffer_fini(&members->cards);
}

/* ---- cards ---- */

static bool has_name(const struct card *card, uint64_t name)
{
    return card->name[0] != '\0' && card_name_digest(card->name) == name;
}

/* True if the directory that the route leads to has written this card. */
static bool is_authentic(const struct card *card, const struct paxos_route *route)
{
    return !id_is_none(route->incarnation) &&
           id_equal(card->incarnation, route->incarnation) && has_name(card, route->name);
}

/* The settings may name a relay, so their address stays unless the card is news against them. */
static const char *
choose_address(const struct address_book *book, uint32_t seat, const struct card *card)
{
    const struct card *previous = &book->cards[seat];
    if (strcmp(previous->name, card->name) != 0 || book->dialed[seat][0] == '\0') {
        return card->peer;
    }
    bool is_news = id_is_none(previous->incarnation)
                       ? card->has_joined || book->listed[seat][0] == '\0'
                       : strcmp(previous->peer, card->peer) != 0;
    return is_news && card->peer[0] != '\0' ? card->peer : book->dialed[seat];
}

static void put_card(struct members *members, uint32_t seat, const struct card *card)
{
    struct address_book *book = &members->book;
    memmove(book->dialed[seat], choose_address(book, seat, card), CARD_ADDRESS_BYTES);
    if (strcmp(book->cards[seat].name, card->name) != 0) {
        memset(book->listed[seat], 0, CARD_ADDRESS_BYTES);
    }
    book->cards[seat] = *card;
    members->is_stored = false;
}

/* ---- moves ---- */

static bool is_on_trial(const struct contact *contact)
{
    return contact->trial.card.name[0] != '\0';
}

bool members_is_on_trial(const struct replica *replica, uint32_t seat)
{
    return is_on_trial(&replica->members.contacts[seat]);
}

static void end_trial(struct trial *trial, uint64_t now_ms)
{
    trial->card.name[0] = '\0';
    trial->until_ms = now_ms + TRIAL_PAUSE_MS;
}

/* A trial that rests on the member's silence ends with that silence. */
static bool
may_try(const struct replica *replica, uint32_t seat, enum trial_ground ground)
{
    struct paxos_move move = paxos_move_of(replica->core, seat);
    return ground == TRIAL_KNOWN ||
           (move.is_silent && (move.is_minority || ground == TRIAL_PROVEN));
}

/* Returns true if the seat's address may have changed. */
static bool review_trial(struct replica *replica, uint32_t seat)
{
    struct contact *contact = &replica->members.contacts[seat];
    struct trial *trial = &contact->trial;
    if (!is_on_trial(contact)) {
        return false;
    }
    struct paxos_member member = paxos_member_of(replica->core, seat);
    bool is_member = id_equal(trial->card.incarnation, contact->directory);
    bool is_there = is_member && member.boot == trial->card.boot;
    if (is_there && member.is_answering) {
        trial->until_ms = replica->now_ms + TRIAL_MS;
        if (member.is_gated) {
            return false;
        }
        put_card(&replica->members, seat, &trial->card);
    } else if (is_member && replica->now_ms < trial->until_ms &&
               (is_there || may_try(replica, seat, trial->ground))) {
        return false;
    }
    end_trial(trial, replica->now_ms);
    return true;
}

struct claim { // the first card of a ROSTER, and what speaks for it
    const struct card *card;
    uint64_t stopped_boot; // of its directory's last run, if that ended cleanly; or 0
    bool has_other_quorum;
};

static bool has_stopped_cleanly(const struct replica *replica,
                                uint32_t seat,
                                const struct claim *claim)
{
    return claim->stopped_boot != 0 &&
           claim->stopped_boot >= paxos_member_of(replica->core, seat).boot &&
           claim->stopped_boot == replica->members.book.cards[seat].boot;
}

static enum trial_ground
find_ground(const struct replica *replica, uint32_t seat, const struct claim *claim)
{
    const struct address_book *book = &replica->members.book;
    const char *dialed = book->dialed[seat];
    uint64_t boot = paxos_member_of(replica->core, seat).boot;
    if (claim->card->boot == boot || dialed[0] == '\0' ||
        strcmp(choose_address(book, seat, claim->card), dialed) == 0) {
        return TRIAL_KNOWN;
    }
    const char *told = peer_addresses_told(replica, seat);
    bool is_last_run = has_stopped_cleanly(replica, seat, claim);
    bool is_listed = strcmp(claim->card->peer, book->listed[seat]) == 0 ||
                     (told != NULL && strcmp(claim->card->peer, told) == 0);
    return is_last_run || is_listed ? TRIAL_PROVEN : TRIAL_SILENT;
}

static bool is_warranted(struct replica *replica,
                         uint32_t seat,
                         const struct claim *claim,
                         enum trial_ground ground)
{
    struct contact *contact = &replica->members.contacts[seat];
    if (!paxos_move_of(replica->core, seat).is_minority) {
        contact->outage_until_ms = replica->now_ms + OUTAGE_MS;
    }
    bool is_doubtful =
        claim->has_other_quorum || replica->now_ms < contact->outage_until_ms;
    return may_try(replica, seat, ground) && !(ground == TRIAL_SILENT && is_doubtful);
}

/* The address that a rival states says nothing about the one from which it calls (G9). */
static bool
may_call_back(struct replica *replica, uint32_t seat, const struct claim *claim)
{
    return claim->card->boot > paxos_member_of(replica->core, seat).boot &&
           is_warranted(replica, seat, claim,
                        has_stopped_cleanly(replica, seat, claim) ? TRIAL_PROVEN
                                                                  : TRIAL_SILENT);
}

/* Returns true if a trial begins. Its card has no boot number until a process there states one. */
static bool maybe_try_told(struct replica *replica, uint32_t seat)
{
    struct contact *contact = &replica->members.contacts[seat];
    const char *told = peer_addresses_told(replica, seat);
    if (told == NULL || is_on_trial(contact) || contact->route.is_applicant ||
        replica->now_ms < contact->trial.until_ms) {
        return false;
    }
    struct card card = replica->members.book.cards[seat];
    memcpy(card.peer, told, CARD_ADDRESS_BYTES);
    card.incarnation = contact->directory;
    card.boot = 0;
    contact->trial = (struct trial){card, TRIAL_PROVEN, replica->now_ms + TRIAL_MS};
    return true;
}

/* A refused address matters to the operator only while the member is silent. */
static void note_refusal(struct replica *replica, uint32_t seat, const struct card *card)
{
    struct address_refusal *refusal = &replica->members.contacts[seat].refusal;
    uint64_t now_ms = replica->now_ms;
    if (!paxos_move_of(replica->core, seat).is_silent) {
        return;
    }
    refusal->since_ms = now_ms >= refusal->until_ms ? now_ms : refusal->since_ms;
    refusal->until_ms = now_ms + REFUSAL_MS;
    memcpy(refusal->address, card->peer, CARD_ADDRESS_BYTES);
}

/* A process with the member's incarnation calls from an address that this node does not dial. */
static void hear_claim(struct replica *replica, uint32_t seat, const struct claim *claim)
{
    const struct address_book *book = &replica->members.book;
    struct contact *contact = &replica->members.contacts[seat];
    struct trial *trial = &contact->trial;
    const struct card *card = claim->card;
    enum trial_ground ground = find_ground(replica, seat, claim);
    if (!is_warranted(replica, seat, claim, ground)) {
        note_refusal(replica, seat, card);
        return;
    }
    // The stored address takes precedence over another trial.
    bool is_stored = strcmp(choose_address(book, seat, card), book->dialed[seat]) == 0;
    bool is_free =
        is_on_trial(contact)
            ? is_stored && !paxos_member_of(replica->core, seat).is_answering
            : card->boot != trial->card.boot || replica->now_ms >= trial->until_ms;
    if (is_free) {
        *trial = (struct trial){*card, ground, replica->now_ms + TRIAL_MS};
    }
}

const char *replica_refused_address(const struct replica *replica, uint32_t seat)
{
    const struct address_refusal *refusal = &replica->members.contacts[seat].refusal;
    bool lasts = replica->now_ms < refusal->until_ms &&
                 refusal->until_ms > refusal->since_ms + REFUSAL_MS + TRIAL_PAUSE_MS;
    return lasts && paxos_move_of(replica->core, seat).is_silent ? refusal->address
                                                                 : NULL;
}

/* ---- cards of other nodes ---- */

/* True if a card of the member's directory, from a trusted node, replaces the stored one. */
static bool
is_newer(const struct replica *replica, uint32_t seat, const struct card *card)
{
    const struct contact *contact = &replica->members.contacts[seat];
    const struct card *held = &replica->members.book.cards[seat];
    if (is_on_trial(contact)) {
        return false;
    }
    if (!is_authentic(held, &contact->route)) {
        return true;
    }
    if (card->boot == paxos_member_of(replica->core, seat).boot) {
        return card->boot != held->boot;
    }
    // The card may come from a stranger among clones. A learner has no vote to lose to them.
    enum trial_ground ground =
        paxos_config_of(replica->core)->is_guest != 0 ? TRIAL_PROVEN : TRIAL_SILENT;
    return card->boot > held->boot && may_try(replica, seat, ground);
}

/*
 * Another cluster may use the same names. So a card that is not the member's own must come from
 * this cluster, and only fills a gap.
 */
static void offer_card(struct replica *replica,
                       uint32_t seat,
                       const struct card *card,
                       bool is_of_cluster)
{
    CHECK(seat != replica->settings.core.seat); // no peer may change this node's card
    struct members *members = &replica->members;
    struct contact *contact = &members->contacts[seat];
    const struct paxos_route *route = &contact->route;
    if (route->is_applicant) {
        bool is_better =
            is_authentic(card, route) && (!is_authentic(&contact->applicant, route) ||
                                          card->boot > contact->applicant.boot);
        if (is_better) {
            contact->applicant = *card;
        }
    } else if (is_authentic(card, route)
                   ? is_newer(replica, seat, card)
                   : is_of_cluster && has_name(card, route->name) &&
                         !has_name(&members->book.cards[seat], route->name)) {
        put_card(members, seat, card);
    }
}

/* The boot number on the sender's earlier card, which follows its own after a clean stop; or 0. */
static uint64_t find_stopped_boot(struct reader reader, const struct card *own)
{
    struct card card = {0};
    if (!reader_end(&reader)) {
        card_take(&reader, &card);
    }
    return id_equal(card.incarnation, own->incarnation) ? card.boot : 0;
}

/* Returns false if the card is a claim, which the book does not get yet. */
static bool screen_own_card(struct replica *replica,
                            const struct paxos_message *message,
                            const struct card *card,
                            const struct reader *rest)
{
    uint32_t seat = message->from;
    struct contact *contact = &replica->members.contacts[seat];
    if (id_is_none(contact->directory) ||
        !id_equal(card->incarnation, contact->directory)) {
        return true;
    }
    const struct address_book *book = &replica->members.book;
    const struct claim claim = {card, find_stopped_boot(*rest, card),
                                paxos_has_other_quorum(replica->core, message)};
    struct card *tried = &contact->trial.card;
    bool is_member = card->boot == paxos_member_of(replica->core, seat).boot;
    if (is_on_trial(contact) && (tried->boot == 0 || is_member) &&
        strcmp(tried->peer, card->peer) == 0) {
        *tried = *card; // the member may restart during its trial
    }
    if (is_member && card->boot == book->cards[seat].boot) {
        peer_addresses_note_call(replica, seat);
    }
    bool is_trusted = paxos_trusts_roster(replica->core, message);
    replica->members.sender.may_be_dialed =
        !is_trusted && may_call_back(replica, seat, &claim);
    bool is_dialed =
        strcmp(choose_address(book, seat, card), contact->address) == 0 ||
        (contact->uses_fallback && strcmp(card->peer, contact->address) == 0);
    bool is_first = !id_equal(book->cards[seat].incarnation, card->incarnation);
    if (is_trusted &&
        (is_dialed || is_first || paxos_member_of(replica->core, seat).is_answering)) {
        return true;
    }
    if (!is_dialed) {
        hear_claim(replica, seat, &claim);
    } else if (is_first && strcmp(card->peer, contact->address) != 0) {
        // Without an earlier card, a move looks like a relay in the settings.
        note_refusal(replica, seat, card);
    }
    return false;
}

static void take_cards(struct replica *replica, const struct paxos_message *message)
{
    struct paxos_id cluster_id = paxos_latest_of(replica->core)->cluster_id;
    bool is_of_cluster = !id_is_none(cluster_id) &&
                         id_equal(message->roster.config.cluster_id, cluster_id);
    // The book of a clone may hold the cards of other clones.
    bool may_forward = paxos_trusts_roster(replica->core, message) &&
                       message->roster.config.is_guest == 0 &&
                       !members_is_on_trial(replica, message->from);
    struct reader reader = reader_over(replica->frame.cards, true);
    for (uint32_t i = 0;
         (i == 0 || may_forward) && !reader.has_failed && !reader_end(&reader); i++) {
        struct card card;
        card_take(&reader, &card);
        // A member that was down during its MemberUpdate still states its old address (Z15).
        if (i == 0 &&
            (members_is_on_trial(replica, message->from) ||
             !paxos_member_of(replica->core, message->from).is_answering) &&
            id_equal(card.incarnation,
                     replica->members.contacts[message->from].directory)) {
            (void)learner_admission_find_update(replica, &card, card.peer);
        }
        if (i == 0 && !screen_own_card(replica, message, &card, &reader)) {
            return;
        }
        if (i > 0 && id_equal(card.incarnation, message->from_incarnation)) {
            continue; // the sender's card of its last run
        }
        for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
            if (seat != replica->settings.core.seat) {
                offer_card(replica, seat, &card, is_of_cluster);
            }
        }
    }
}

struct cs_view members_pack_cards(struct replica *replica, uint32_t to)
{
    struct members *members = &replica->members;
    const struct address_book *book = &members->book;
    uint32_t seats = replica->view.peers;
    members->cards.bytes = 0;
    card_pack(&members->cards, &book->cards[book->own_seat]);
    if (replica->settings.stopped.name[0] != '\0') {
        card_pack(&members->cards, &replica->settings.stopped);
        // A ROSTER has room for one card a seat.
        if (mask_count(seats) == PAXOS_MEMBERS_MAX - 1) {
            seats &= mask_has(seats, to) ? ~(1u << to) : seats - 1;
        }
    }
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (mask_has(seats, seat) && book->cards[seat].name[0] != '\0') {
            card_pack(&members->cards, &book->cards[seat]);
        }
    }
    return view_of_buffer(&members->cards);
}

/* ---- routes ---- */

/*
 * The seats of an empty directory follow whichever Config it hears, and that cluster may end (Z10).
 * So the addresses with which it started follow their names.
 */
static void recall_card(struct members *members, uint32_t seat, uint64_t name)
{
    const struct address_book *first = &members->first_book;
    struct address_book *book = &members->book;
    for (uint32_t from = 0; from < PAXOS_MEMBERS_MAX; from++) {
        if (from != first->own_seat && has_name(&first->cards[from], name) &&
            !has_name(&book->cards[seat], name)) {
            book->cards[seat] = first->cards[from];
            memcpy(book->dialed[seat], first->dialed[from], CARD_ADDRESS_BYTES);
            memcpy(book->listed[seat], first->listed[from], CARD_ADDRESS_BYTES);
            members->is_stored = false;
        }
    }
}

/* Takes the seat's route from the core. Returns true if its name or address may have changed. */
static bool follow_core(struct replica *replica, uint32_t seat)
{
    struct contact *contact = &replica->members.contacts[seat];
    const struct paxos_route route = paxos_route_of(replica->core, seat);
    if (route.name == contact->route.name &&
        route.is_applicant == contact->route.is_applicant &&
        id_equal(route.incarnation, contact->route.incarnation)) {
        bool is_over =
            contact->farewell_ms != 0 && replica->now_ms >= contact->farewell_ms;
        contact->farewell_ms = is_over ? 0 : contact->farewell_ms;
        return is_over;
    }
    contact->route = route;
    contact->uses_fallback = false;
    contact->admission = (struct paxos_trace){0};
    contact->farewell_ms = route.name == 0 ? replica->now_ms + FAREWELL_MS : 0;
    const struct card *card = &replica->members.book.cards[seat];
    if (route.name != 0 && !route.is_applicant && card->name[0] != '\0' &&
        !has_name(card, route.name)) {
        put_card(&replica->members, seat, &(struct card){0}); // it is the predecessor's
    }
    if (id_is_none(paxos_config_of(replica->core)->cluster_id)) {
        recall_card(&replica->members, seat, route.name);
    }
    offer_card(replica, seat, &contact->applicant, false); // it may be admitted
    return true;
}

static void announce_route(struct replica *replica, uint32_t seat)
{
    const struct address_book *book = &replica->members.book;
    struct contact *contact = &replica->members.contacts[seat];
    const struct paxos_route *route = &contact->route;
    const struct card *card = &book->cards[seat];
    const char *address = "";
    if (is_on_trial(contact)) {
        card = &contact->trial.card;
        address = choose_address(book, seat, card);
    } else if (route->is_applicant && is_authentic(&contact->applicant, route)) {
        card = &contact->applicant;
        address = choose_address(book, seat, card);
    } else if (has_name(card, route->name)) {
        address = contact->uses_fallback ? card->peer : book->dialed[seat];
    }
    bool is_same = strcmp(address, contact->address) == 0 &&
                   (address[0] == '\0' || strcmp(card->name, contact->name) == 0);
    if (is_same || contact->farewell_ms != 0) {
        return;
    }
    memcpy(contact->name, card->name, sizeof contact->name);
    (void)snprintf(contact->address, sizeof contact->address, "%s", address);
    if (replica->callbacks.route != NULL) {
        replica->callbacks.route(replica->callbacks.context, seat, contact->name,
                                 address[0] != '\0' ? contact->address : NULL);
    }
}

void members_trace(struct replica *replica, const struct paxos_trace *trace)
{
    if (trace->kind == PAXOS_TRACE_ADMITTED &&
        replica_card(replica, trace->peer)->name[0] == '\0') {
        replica->members.contacts[trace->peer].admission = *trace;
    } else {
        replica->callbacks.trace(replica->callbacks.context, trace);
    }
}

static void retry_admission(struct replica *replica, uint32_t seat)
{
    struct contact *contact = &replica->members.contacts[seat];
    const struct paxos_trace admission = contact->admission;
    if (admission.kind == PAXOS_TRACE_ADMITTED) {
        contact->admission = (struct paxos_trace){0};
        members_trace(replica, &admission);
    }
}

/* True if another directory than before, or none, is the seat's member. */
static bool has_left(struct contact *contact)
{
    struct paxos_id before = contact->directory;
    if (!contact->route.is_applicant) {
        contact->directory = contact->route.incarnation;
    }
    return !id_is_none(before) && !id_equal(before, contact->directory);
}

/* The steps of each write and read. If a timer changes a contact in one, a later step sees that. */
static bool is_routine(const struct paxos_event *event)
{
    if (event->type == PAXOS_EVENT_MESSAGE) {
        return event->message->type == PAXOS_ACCEPT ||
               event->message->type == PAXOS_ACCEPTED;
    }
    return event->type == PAXOS_EVENT_PROPOSE || event->type == PAXOS_EVENT_READ;
}

uint32_t members_note_step(struct replica *replica, const struct paxos_event *event)
{
    struct members *members = &replica->members;
    if (!replica->has_ticked || is_routine(event)) {
        return 0;
    }
    uint32_t others = ((1u << PAXOS_MEMBERS_MAX) - 1u) & ~(1u << members->book.own_seat);
    uint32_t changed = 0;
    uint32_t left = 0;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (mask_has(others, seat) && follow_core(replica, seat)) {
            changed |= 1u << seat;
            left |= (uint32_t)has_left(&members->contacts[seat]) << seat;
        }
        changed |= (uint32_t)review_trial(replica, seat) << seat;
        changed |= (uint32_t)maybe_try_told(replica, seat) << seat;
        changed |= (uint32_t)peer_addresses_maybe_end_fallback(replica, seat) << seat;
    }
    peer_addresses_note_step(replica);
    if (event->type == PAXOS_EVENT_MESSAGE && event->message->type == PAXOS_ROSTER) {
        take_cards(replica, event->message);
        changed = others;
    }
    for (uint32_t seat = 0; changed >> seat != 0; seat++) {
        if (mask_has(changed, seat)) {
            announce_route(replica, seat);
            retry_admission(replica, seat);
        }
    }
    // The stored book keeps the address at which this directory last was a member (Z9).
    bool is_at_home = !replica->settings.core.has_moved ||
                      (replica->view.role >= PAXOS_FOLLOWER &&
                       paxos_config_of(replica->core)->is_guest == 0);
    if (!members->is_stored && replica->view.knows_members && is_at_home &&
        replica->callbacks.store_book != NULL) {
        members->is_stored = true;
        replica->callbacks.store_book(replica->callbacks.context, &members->book);
    }
    return left;
}
