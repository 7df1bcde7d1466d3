/*
 * core_fields.h - the fields of a paxos_message on the wire, in their order. It is private to
 * peer_message.c. Types are below PAXOS_MESSAGE_TYPES.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_CORE_FIELDS_H
#define CONSENS_PROTOCOL_WIRE_CORE_FIELDS_H

#include "protocol/wire/fields.h"

struct fields core_fields_of_header(void);
struct fields core_fields_of_type(uint32_t type);

/* The fields that follow those of the type if core_fields_has_change(). */
struct fields core_fields_of_change(uint32_t type);
/*
 * True if the message needs the kind WIRE_CORE_CHANGED. It carries a health problem (Z12), a ticket
 * (Z15), or a changed Config (Z1) outside a Config message.
 */
bool core_fields_has_change(const struct paxos_message *message);

#endif
