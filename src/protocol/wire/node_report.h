/*
 * node_report.h - the report of its own state that a node sends to its peers (H5).
 *
 *   boot wall_ms lead_ms backup_id backup_age_ms links reporters is_fit is_private
 *   release obstacle warnings ...
 *
 * These are nine integers and three bins, in the shortest msgpack. A report is valid if
 * each value fits its field, and the bins are printable ASCII. Later releases may append values.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_NODE_REPORT_H
#define CONSENS_PROTOCOL_WIRE_NODE_REPORT_H

#include "base/bytes.h"

enum { NODE_REPORT_FRAME_BYTES_MAX = 512 }; // so that it fits into one packet

// Times stay below this, so that their differences fit a signed integer, even in microseconds.
#define NODE_REPORT_MS_MAX ((uint64_t)1 << 50)

struct node_report {
    uint64_t boot;      // of the sender
    uint64_t wall_ms;   // its Unix time; 0: it has no clock
    uint64_t lead_ms;   // the receiver's clock is ahead of it by at least this much
    uint64_t backup_id; // of the last backup of any node that it knows; 0: none
    uint64_t backup_age_ms;
    uint32_t links;      // mask of the peers to which it has a working link
    uint32_t reporters;  // mask of the peers from which it has a current report
    uint32_t is_fit;     // 1: it stores writes, and can go on doing so (Z12)
    uint32_t is_private; // 1: it shows its status only to callers with a credential
    char release[32];
    char obstacle[80];  // why it cannot serve, to follow its name; "": it serves
    char warnings[256]; // their kinds, each followed by a space
};

/* Appends to `out`. */
void node_report_pack(struct cs_buffer *out, const struct node_report *report);
/* The bytes are untrusted. False: they are no valid report. */
bool node_report_unpack(struct cs_view bytes, struct node_report *out);

#endif
