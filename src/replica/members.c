/*
 * members.c - the address book, and the routes that follow from it (Z9).
 *
 * The core knows a member by the digest of its name and by its incarnation. Cards give these a name
 * and addresses. They are hints: a wrong one delays messages, and decides nothing.
 */
#include "replica/internal.h"
#include "wal/fields.h"
#include "wire/reader.h"

#include <stdio.h>

enum { FAREWELL_MS = 3000 }; // a removed node is told so at its address (Z7)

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
           field_same_id(card->incarnation, route->incarnation) &&
           has_name(card, route->name);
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

/*
 * Another cluster may use the same names. So a card that is not the member's own must come from
 * this cluster, and only fills a gap.
 */
static void offer_card(struct members *members,
                       uint32_t seat,
                       const struct card *card,
                       bool is_of_cluster)
{
    struct contact *contact = &members->contacts[seat];
    const struct paxos_route *route = &contact->route;
    const struct card *held =
        route->is_applicant ? &contact->applicant : &members->book.cards[seat];
    bool is_better = is_authentic(card, route)
                         ? !is_authentic(held, route) || card->boot > held->boot
                         : is_of_cluster && !route->is_applicant &&
                               has_name(card, route->name) &&
                               !has_name(held, route->name);
    if (is_better && route->is_applicant) {
        contact->applicant = *card;
    } else if (is_better) {
        put_card(members, seat, card);
    }
}

static void take_cards(struct replica *replica, const struct paxos_message *message)
{
    struct paxos_id cluster_id = paxos_latest_of(replica->core)->cluster_id;
    bool is_of_cluster = !id_is_none(cluster_id) &&
                         field_same_id(message->roster.config.cluster_id, cluster_id);
    struct reader reader = reader_over(replica->frame.cards, true);
    while (!reader.has_failed && !reader_end(&reader)) {
        struct card card;
        card_take(&reader, &card);
        for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
            if (seat != replica->settings.core.seat) {
                offer_card(&replica->members, seat, &card, is_of_cluster);
            }
        }
    }
}

struct cs_view members_pack_cards(struct replica *replica)
{
    struct members *members = &replica->members;
    const struct address_book *book = &members->book;
    members->cards.bytes = 0;
    card_pack(&members->cards, &book->cards[book->own_seat]);
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (mask_has(replica->view.peers, seat) && book->cards[seat].name[0] != '\0') {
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
        field_same_id(route.incarnation, contact->route.incarnation)) {
        bool is_over =
            contact->farewell_ms != 0 && replica->now_ms >= contact->farewell_ms;
        contact->farewell_ms = is_over ? 0 : contact->farewell_ms;
        return is_over;
    }
    contact->route = route;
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
    offer_card(&replica->members, seat, &contact->applicant, false); // it may be admitted
    return true;
}

static void announce_route(struct replica *replica, uint32_t seat)
{
    const struct address_book *book = &replica->members.book;
    struct contact *contact = &replica->members.contacts[seat];
    const struct paxos_route *route = &contact->route;
    const struct card *card = &book->cards[seat];
    const char *address = "";
    if (route->is_applicant && is_authentic(&contact->applicant, route)) {
        card = &contact->applicant;
        address = choose_address(book, seat, card);
    } else if (has_name(card, route->name)) {
        address = book->dialed[seat];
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
    return !id_is_none(before) && !field_same_id(before, contact->directory);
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
    }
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
    if (!members->is_stored && replica->view.is_switched &&
        replica->callbacks.store_book != NULL) {
        members->is_stored = true;
        replica->callbacks.store_book(replica->callbacks.context, &members->book);
    }
    return left;
}
