/*
 * address_book.h - fills an address book without settings.
 */
#ifndef CONSENS_TESTS_SUPPORT_ADDRESS_BOOK_H
#define CONSENS_TESTS_SUPPORT_ADDRESS_BOOK_H

#include "base/check.h"
#include "protocol/wire/member_info.h"

#include <stdio.h>
#include <string.h>

/* Gives a seat the card and addresses that settings with this name and peer address yield. */
static inline void address_book_list(struct address_book *book,
                                     uint32_t seat,
                                     const char *name,
                                     const char *peer)
{
    CHECK(seat < PAXOS_MEMBERS_MAX);
    struct member_info card = {};
    (void)snprintf(card.name, sizeof card.name, "%s", name);
    (void)snprintf(card.peer, sizeof card.peer, "%s", peer);
    book->infos[seat] = card;
    memcpy(book->dialed[seat], card.peer, sizeof card.peer);
    memcpy(book->listed[seat], card.peer, sizeof card.peer);
}

#endif
