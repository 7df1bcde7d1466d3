/*
 * range_sender.h - the second pass over the large ranges of a call (scan.h): sends the response in
 * parts, and reads the next pairs only once the client has taken the last ones. A range in key
 * order is read again page by page. A sorted one has its rows, and fetches their values by key.
 *
 * If the revision becomes too costly to keep, the rest goes into the transport's buffer without
 * waiting for the client, provided that the memory budget has room for it.
 *
 * Thread: that of the call's link.
 */
#ifndef CONSENS_ETCD_API_RANGE_SENDER_H
#define CONSENS_ETCD_API_RANGE_SENDER_H

#include "etcd/api/scan.h"

struct range_sender { // starts zeroed
    struct scan *scan;
    Pb__RangeResponse *last_piece; // of RangeStream, which has no frame
    struct cs_buffer frame;
    size_t frame_sent_bytes;
    struct chunked_pack_gap *next_gap;
    size_t next_index;  // of the scan's ranges
    uint64_t row_bytes; // of the ranges and the frame
    bool has_asked;     // for the engine's warning (engine/service/keys/revision_pins.h)
    bool is_warned;
    bool is_paused;
    uint64_t refused_ms; // since when the engine has had no memory for a page; 0: it has
    uint64_t retry_ms;   // 0: no request of this page was refused
    // The range that is being sent, which is the scan's `range_response`:
    uint64_t sent_count;
    uint64_t sent_bytes;
    struct cs_buffer after; // the last key that was read
    size_t batch_count;     // the next rows, whose values are being fetched
    size_t pending_count;   // of those values
    struct arena values;    // and the pointers to the pairs of one part
};

/*
 * Replies with the message, a RangeResponse or a TxnResponse whose ranges range_response_finish()
 * has set. If any of them is large, the message and the sender must last as long as the call.
 */
void range_sender_begin(struct etcd_call *call,
                        struct range_sender *sender,
                        struct scan *scan,
                        ProtobufCMessage *message);
void range_sender_fini(struct range_sender *sender);

#endif
