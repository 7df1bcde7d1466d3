/*
 * members.c - the address book, and the routes that follow from it (Z9).
 */
#include "replica/internal.h"

void members_init(struct replica *replica)
{
    struct paxos_settings *core = &replica->settings.core;
    struct address_book *book = &replica->members.book;
    *book = *replica->settings.book;
    replica->settings.book = book;
    book->own_seat = core->seat;
    book->cards[core->seat].incarnation = core->incarnation;
    book->cards[core->seat].boot = core->boot;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (core->names[seat] == 0 && book->cards[seat].name[0] != '\0') {
            core->names[seat] = card_name_digest(book->cards[seat].name);
        }
    }
}

void members_note_step(struct replica *replica)
{
    const struct address_book *book = &replica->members.book;
    if (replica->members.is_routed || replica->callbacks.route == NULL) {
        return;
    }
    replica->members.is_routed = true;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (seat != book->own_seat && book->dialed[seat][0] != '\0') {
            replica->callbacks.route(replica->callbacks.context, seat,
                                     book->cards[seat].name, book->dialed[seat]);
        }
    }
}
