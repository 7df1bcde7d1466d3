/*
 * message_names.h - the names of the core's messages, for transcripts and reports.
 */
#ifndef CONSENS_TESTS_SUPPORT_MESSAGE_NAMES_H
#define CONSENS_TESTS_SUPPORT_MESSAGE_NAMES_H

#include <consens/paxos.h>

static inline const char *paxos_message_name(uint32_t type)
{
    static const char *const NAMES[PAXOS_MESSAGE_TYPES] = {
        [PAXOS_HELLO] = "HELLO",
        [PAXOS_HELLO_REPLY] = "HELLO_REPLY",
        [PAXOS_FORM] = "FORM",
        [PAXOS_FORM_REPLY] = "FORM_REPLY",
        [PAXOS_START] = "START",
        [PAXOS_HEARTBEAT] = "HEARTBEAT",
        [PAXOS_HEARTBEAT_REPLY] = "HEARTBEAT_REPLY",
        [PAXOS_PREPARE] = "PREPARE",
        [PAXOS_PROMISE] = "PROMISE",
        [PAXOS_NACK] = "NACK",
        [PAXOS_PREPARE_REQUEST] = "PREPARE_REQUEST",
        [PAXOS_ACCEPT_SYNC] = "ACCEPT_SYNC",
        [PAXOS_ACCEPT] = "ACCEPT",
        [PAXOS_ACCEPTED] = "ACCEPTED",
        [PAXOS_ROUND_ACK] = "ROUND_ACK",
        [PAXOS_READ] = "READ",
        [PAXOS_READ_REPLY] = "READ_REPLY",
        [PAXOS_FETCH] = "FETCH",
        [PAXOS_ENTRIES] = "ENTRIES",
        [PAXOS_HANDOVER] = "HANDOVER",
        [PAXOS_UNUSED] = "UNUSED",
        [PAXOS_MEMBERS] = "MEMBERS",
        [PAXOS_OFFER] = "OFFER",
        [PAXOS_CONFIG] = "ROSTER",
        [PAXOS_CHANGE] = "CHANGE",
        [PAXOS_CHANGE_REPLY] = "CHANGE_REPLY",
    };
    return type < PAXOS_MESSAGE_TYPES && NAMES[type] != nullptr ? NAMES[type] : "unknown";
}

#endif
