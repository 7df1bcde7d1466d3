/*
 * endpoints.h - the result of the operation `endpoints`: the client ports of the present members.
 * config/docs/protocol.md has the format. Unpacking does not trust its input.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_ENDPOINTS_H
#define CONSENS_PROTOCOL_WIRE_ENDPOINTS_H

#include "base/bytes.h"

#include <consens/paxos.h>

struct member_ports {      // tcp://host:port; empty: it has none, or it is not known
    struct cs_view client; // the client port
    struct cs_view secure; // a further one for clients with a token
    struct cs_view inner;  // `client` within the nodes' own network, if that differs
    bool is_silent;        // to this node, so another cluster may have its address
};

struct endpoints_report { // views are borrowed
    uint64_t cluster;     // identifies the cluster; 0: the node is not a member yet
    uint64_t generation;  // rises with each change of members
    bool is_ready;        // the node passes the check of /-/ready
    uint64_t process_tag; // random for each process; 0: none
    bool is_restored;     // the cluster began with a backup (C10)
    uint32_t member_count;
    struct member_ports members[PAXOS_MEMBERS_MAX];
};

/* Mixes a number into a tag for /-/live, which JSON's readers do not round. 0 for 0. */
uint64_t endpoints_tag_of(uint64_t number);

void endpoints_report_pack(struct cs_buffer *out, const struct endpoints_report *report);
bool endpoints_report_unpack(struct cs_view bytes, struct endpoints_report *out_report);

#endif
