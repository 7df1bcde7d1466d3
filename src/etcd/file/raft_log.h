/*
 * raft_log.h - scans etcd's WAL, and keeps the entries that its database may lack (C12).
 *
 * The WAL is a sequence of segments, each a sequence of frames and then zeros. Numbers are protobuf
 * fields.
 *
 *   frame      length 8, little endian: 56 bits of the record's size; the top byte is 0x80 plus the
 *              size of the padding, or 0. Then the record, padded to a multiple of 8 bytes.
 *   record     1 type, 2 the CRC-32C of the data of all records so far, 3 data
 *   type 1     1 the member's id, 2 the cluster's
 *   type 2     an entry: 1 kind (0 request, 1 change of members), 2 term, 3 index, 4 data. It
 *              replaces all entries from its index on.
 *   type 3     1 the current term, 3 the commit index, which can be below an acknowledged write
 *   type 4     begins each segment, and repeats the CRC
 *   type 5     a snapshot: 1 index, 2 term, 3 its members (from etcd 3.5 on)
 *
 * A member publishes its name and client URLs with a request at each start. Up to etcd 3.5 that is
 * one of the v2 API: 3 the path /0/members/ID/attributes, 4 JSON. Later releases send the field
 * 1301: 1 the id, 2 the attributes (1 the name, 2 each URL).
 *
 * An invalid frame is a torn write, which was never acknowledged, only if it is in the last segment
 * and the file ends within it or has only zeros from one of its sectors on.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_ETCD_FILE_RAFT_LOG_H
#define CONSENS_ETCD_FILE_RAFT_LOG_H

#include "base/bytes.h"
#include "base/error.h"

#include <stdio.h>

enum {
    // Of kept entries. etcd 3.4 can have 100,000 without effect after its index.
    RAFT_LOG_KEPT_BYTES_MAX = 64 * 1024 * 1024,
    RAFT_LOG_RECORD_BYTES_MAX = 256 * 1024 * 1024, // far above any request
};

enum { RAFT_REQUEST_V2_PATH = 3, RAFT_REQUEST_V2_VALUE, RAFT_REQUEST_ATTRIBUTES = 1301 };
#define RAFT_V2_MEMBERS "/0/members/"

struct raft_entry {
    uint64_t index;
    bool is_change; // of members, or of the attributes that one has published
    struct cs_view data;
};

struct raft_snapshot {
    uint64_t index; // 0: none
    uint64_t term;
    struct cs_buffer members; // 1 each voter's id, 2 each learner's; empty in etcd 3.4
};

struct raft_log {           // starts zeroed, but for the first field
    uint64_t applied_index; // the database's consistent_index
    uint64_t member_id;
    uint64_t cluster_id;
    uint64_t
        last_index; // of its last entry, or of a leader's snapshot that has replaced it
    uint64_t last_term;
    uint64_t current_term;
    uint64_t commit_index;
    uint64_t gap_index;            // the segments have every entry after this one
    uint64_t missing_index;        // one after applied_index that is not kept; or 0
    struct raft_snapshot snapshot; // the newest one that is committed
    struct raft_snapshot pending;  // a newer one
    bool has_run;     // etcd has used it; a restore writes only changes of members
    bool has_v2_keys; // a request has written through etcd's v2 API
    uint32_t segment_count;
    uint32_t crc;
    struct cs_buffer places; // of the kept entries in `data`
    struct cs_buffer data;
    struct error why; // completes "SEGMENT ..."
};

/* Scans the next segment, which has this size. False: log->why has the cause. */
bool raft_log_scan(struct raft_log *log, FILE *segment, uint64_t bytes, bool is_last);

/* The kept entries, by index: all changes of members, and the requests after applied_index. */
size_t raft_log_count(const struct raft_log *log);
struct raft_entry raft_log_entry(const struct raft_log *log, size_t position);

void raft_log_fini(struct raft_log *log);

/* Continues the checksum of records. */
uint32_t raft_log_crc(uint32_t crc, struct cs_view data);

#endif
