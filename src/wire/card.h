/*
 * card.h - a node's name and addresses, as that node states them (Z9). Cards travel with each
 * ROSTER, and each node stores those of all members.
 *
 * Thread: any.
 */
#ifndef CONSENS_WIRE_CARD_H
#define CONSENS_WIRE_CARD_H

#include "base/bytes.h"

#include <consens/paxos.h>

struct reader;

enum { CARD_NAME_BYTES = 64, CARD_ADDRESS_BYTES = 272 }; // with the final NUL

/* The texts are printable ASCII without spaces or quotes. An address may be "": not known. */
struct card {
    char name[CARD_NAME_BYTES];      // "": there is no card
    char peer[CARD_ADDRESS_BYTES];   // tcp://host:port, as advertised
    char http[CARD_ADDRESS_BYTES];   // a URL
    char client[CARD_ADDRESS_BYTES]; // tcp://host:port
    char secure[CARD_ADDRESS_BYTES]; // the same for clients with a token
    struct paxos_id incarnation;     // of its author; none: it was made from settings
    uint64_t boot;                   // of its author: the higher one is newer
    bool has_joined; // its author joined by URL, so no settings need to list it
};

struct address_book { // the content of the file `members`
    uint32_t own_seat;
    struct card cards[PAXOS_MEMBERS_MAX]; // by seat
    // The peer address that this node dials, and the one that its settings last gave ("": none).
    // The node's own entry in `dialed` is cleared at a clean stop.
    char dialed[PAXOS_MEMBERS_MAX][CARD_ADDRESS_BYTES];
    char listed[PAXOS_MEMBERS_MAX][CARD_ADDRESS_BYTES];
};

/* For paxos_config.name; never 0. */
uint64_t card_name_digest(const char *name);

/* The last run of a directory as a member, according to its stored book (Z9). */
struct home {
    bool is_here;        // it had the address that the node has now
    bool has_moved;      // it had another one
    struct card stopped; // its card, if it ended with a clean stop; otherwise all zero
};

/* `own` is the node's present card. */
struct home address_book_find_home(const struct address_book *stored,
                                   const struct card *own);
/* Records a clean stop, if the run with this boot number has stored the book. */
void address_book_note_stop(struct address_book *stored, uint64_t boot);

/* Appends the card to `out`. */
void card_pack(struct cs_buffer *out, const struct card *card);
/* Fails the reader unless a valid card follows. Sets every byte of `out_card`. */
void card_take(struct reader *reader, struct card *out_card);

/* Replaces the content of `out`. The bytes end with a checksum. */
void address_book_pack(struct cs_buffer *out, const struct address_book *book);
/* False if the bytes are damaged. Zeros may follow the book. */
bool address_book_unpack(struct cs_view bytes, struct address_book *out_book);

#endif
