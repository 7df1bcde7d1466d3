/*
 * member_info.h - a node's name and addresses, as that node states them (Z9). This info travels
 * with each Config message, and each node stores those of all members.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_MEMBER_INFO_H
#define CONSENS_PROTOCOL_WIRE_MEMBER_INFO_H

#include "base/bytes.h"

#include <consens/paxos.h>

struct reader;

enum { MEMBER_NAME_BYTES = 64, MEMBER_ADDRESS_BYTES = 272 }; // with the final NUL

/* The texts are printable ASCII without spaces or quotes. An address may be "": not known. */
struct member_info {
    char name[MEMBER_NAME_BYTES];      // "": there is no info
    char peer[MEMBER_ADDRESS_BYTES];   // tcp://host:port, as advertised
    char http[MEMBER_ADDRESS_BYTES];   // a URL
    char client[MEMBER_ADDRESS_BYTES]; // tcp://host:port
    char secure[MEMBER_ADDRESS_BYTES]; // the same for clients with a token
    struct paxos_id incarnation;       // of its author; none: it was made from settings
    uint64_t boot;                     // of its author: the higher one is newer
    bool has_joined; // its author joined by URL, so no settings need to list it
};

struct address_book { // the content of the file `members`
    uint32_t own_index;
    struct member_info infos[PAXOS_MEMBERS_MAX]; // by member index
    // The peer address that this node dials, and the one that its settings last gave ("": none).
    // The node's own entry in `dialed` is cleared at a clean stop.
    char dialed[PAXOS_MEMBERS_MAX][MEMBER_ADDRESS_BYTES];
    char listed[PAXOS_MEMBERS_MAX][MEMBER_ADDRESS_BYTES];
};

/* For paxos_config.name; never 0. */
uint64_t member_name_digest(const char *name);

/* The last run of a directory as a member, according to its stored address book (Z9). */
struct home {
    bool is_here;   // it had the address that the node has now
    bool has_moved; // it had another one
    // its info, if it ended with a clean stop; otherwise all zero
    struct member_info stopped;
};

/* `own` is the node's present member info. */
struct home address_book_find_home(const struct address_book *stored,
                                   const struct member_info *own);
/* Records a clean stop, if the run with this boot number has stored the address book. */
void address_book_note_stop(struct address_book *stored, uint64_t boot);

/* Appends the member info to `out`. */
void member_info_pack(struct cs_buffer *out, const struct member_info *info);
/* Fails the reader unless a valid member info follows. Sets every byte of `out_info`. */
void member_info_take(struct reader *reader, struct member_info *out_info);

/* Replaces the content of `out`. The bytes end with a checksum. */
void address_book_pack(struct cs_buffer *out, const struct address_book *address_book);
/* False if the bytes are damaged. Zeros may follow the address book. */
bool address_book_unpack(struct cs_view bytes, struct address_book *out_address_book);

#endif
