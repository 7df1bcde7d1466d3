/*
 * peer_message.h - frames between nodes.
 *
 * A frame is an array [version, kind, body...] followed by the XXH3-64 of its bytes (8, little
 * endian). The whole frame is rejected for an unknown version or kind, a wrong digest, a count or
 * size over its limit, a non-minimal encoding, or trailing bytes. enum wire_status gives the
 * reason.
 *
 * CORE carries one paxos_message with its entries and their payloads. FORWARD carries clients'
 * commands to the leader. REFUSED lists forwarded requests that were certainly not proposed.
 * SNAPSHOT_ASK and SNAPSHOT_PART transfer a snapshot. REPORT carries a node's state digest and its
 * size limit. RENEWED carries the result of a forwarded renewal. RANK describes a log of etcd.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_PEER_MESSAGE_H
#define CONSENS_PROTOCOL_WIRE_PEER_MESSAGE_H

#include "base/bytes.h"
#include "base/digest.h"
#include "base/limits.h"
#include "base/status.h"
#include "protocol/wire/command.h"

#include <consens/paxos.h>

enum {
    WIRE_VERSION = 1,
    WIRE_FORWARD_COMMANDS_MAX = LIMIT_BATCH_COMMANDS,
    WIRE_SNAPSHOT_BYTES_MAX = 1024 * 1024, // in one frame
    WIRE_RESULT_BYTES_MAX = 1024,          // of a RENEWED
    WIRE_ANSWER_BYTES_MAX = 512 * 1024,    // of one that answers a note
};

enum [[nodiscard]] wire_status {
    WIRE_OK = 0,
    WIRE_TOO_SHORT,
    WIRE_BAD_DIGEST,
    WIRE_BAD_VERSION,
    WIRE_BAD_KIND,
    WIRE_MALFORMED,
    WIRE_BAD_PAYLOAD_DIGEST, // a payload does not match its entry's digest
};

enum wire_kind {
    WIRE_CORE = 1,
    WIRE_FORWARD,
    WIRE_REFUSED,
    WIRE_SNAPSHOT_ASK,
    WIRE_SNAPSHOT_PART,
    WIRE_REPORT,
    WIRE_CORE_CHANGED, // a CORE whose Config has a generation above 0; it unpacks as CORE
    WIRE_RENEWED,
    WIRE_RANK, // only during a takeover
    // The Promise of an adopted directory (M8), or the FORM of a successor (C10); it unpacks as
    // CORE. A release that would misread such a message drops it.
    WIRE_CORE_FLAGGED,
};

/*
 * Commands of one node's clients, as elements of a batch. Commands are not idempotent, and the
 * network may duplicate a frame. So a frame names the ballot of the intended leader and carries an
 * increasing sequence number. A leader accepts only frames with its own ballot and a higher number
 * than it has seen from (from, boot). A ballot belongs to one run of one node (E7).
 */
struct wire_forward {
    uint32_t from; // member index
    uint32_t to;   // member index
    struct paxos_id cluster_id;
    uint64_t boot;              // of the origin
    uint64_t sequence;          // of this boot's frames, from 1
    struct paxos_ballot ballot; // of the leader
    struct cs_view batch;       // batch_seal()
};

/*
 * Requests of a FORWARD, all or some, that the leader has not proposed and never will.
 */
struct wire_refused {
    uint32_t from;
    uint32_t to;
    struct paxos_id cluster_id;
    uint64_t boot;     // of the origin
    uint64_t sequence; // of the FORWARD
    enum cs_status status;
    uint32_t request_count;
    uint64_t request_ids[WIRE_FORWARD_COMMANDS_MAX];
};

/*
 * A renewal that the leader has applied, for the node that forwarded it (T6). With boot 0 it is a
 * note between services: a question with branch 0, else an answer.
 */
struct wire_renewed {
    uint32_t from;
    uint32_t to;
    struct paxos_id cluster_id;
    uint64_t boot; // of the origin
    uint64_t request_id;
    uint64_t revision;     // of the leader's state
    uint64_t branch;       // that was applied, from 1; 0: none
    struct cs_view result; // key_result_pack() of the command, then of each operation
};

/* Requests the bytes of a snapshot from `offset` on (S6). */
struct wire_snapshot_ask {
    uint32_t from;
    uint32_t to;
    struct paxos_id cluster_id;
    cs_slot slot;  // of the snapshot; 0: of the newest one
    cs_slot least; // it must be of this slot or a later one
    uint64_t offset;
};

struct wire_snapshot_part {
    uint32_t from;
    uint32_t to;
    struct paxos_id cluster_id;
    cs_slot slot; // 0: there is no such snapshot now
    uint64_t offset;
    uint64_t file_bytes; // of the whole snapshot
    struct cs_view data; // at most WIRE_SNAPSHOT_BYTES_MAX
};

// Added to the limit of a disk that other files have filled (S9).
#define WIRE_LIMIT_CONFINED ((uint64_t)1 << 62)

// As a report's slot: the sender writes a snapshot (S13). No log reaches it.
#define WIRE_SLOT_SAVING (((cs_slot)1 << 60) - 1)

/* A node's report on its state (S8, S9). */
struct wire_report {
    uint32_t from;
    uint32_t to;
    struct paxos_id cluster_id;
    cs_slot slot; // the last checkpoint at which states are compared; 0: none yet
    struct cs_digest state; // of the state after it
    uint64_t bytes_max;     // this node's limit on the size of the state
    uint32_t is_for_disk;   // 1: the limit is due to disk space, not memory
};

/* The log of etcd that a founder has imported (C14). */
struct wire_rank {
    uint32_t from;
    uint32_t to;
    struct paxos_id origin; // of its present snapshot, which it may have fetched
    uint64_t group;         // a digest of etcd's cluster id and members
    uint64_t term;          // of the last entry; 0: etcd has never run on this log
    uint64_t index;
    uint64_t current_term;
    uint32_t is_whole; // 1: it has executed all entries
    uint64_t refuted;  // origin.high of a state that its data contradicts; 0: none
};

struct wire_frame {
    uint32_t kind;
    struct paxos_message core; // core.entries points into entries[]
    struct paxos_entry entries[LIMIT_MESSAGE_ENTRIES];
    struct cs_view payloads[LIMIT_MESSAGE_ENTRIES]; // point into the frame's bytes
    // of a Config message, for member_info_take(): the sender's own comes first
    struct cs_view infos;
    struct wire_forward forward;
    struct wire_refused refused;
    struct wire_renewed renewed;
    struct wire_snapshot_ask snapshot_ask;
    struct wire_snapshot_part snapshot_part;
    struct wire_report report;
    struct wire_rank rank;
};

/*
 * These replace the content of `out`. `entries` and `payloads` have message->entry_count
 * elements, at most LIMIT_MESSAGE_ENTRIES, with at most LIMIT_MESSAGE_BYTES of payload.
 */
void wire_pack_core(struct cs_buffer *out,
                    const struct paxos_message *message,
                    const struct paxos_entry *entries,
                    const struct cs_view *payloads);
/* Packs a message with one entry, but not its payload, which travels as the frame's attachment. */
void wire_pack_head(struct cs_buffer *out,
                    const struct paxos_message *message,
                    const struct paxos_entry *entry);
/* wire_pack_core() would pack it without member info. That comes from member_info_pack(). */
void wire_pack_config_message(struct cs_buffer *out,
                              const struct paxos_message *message,
                              struct cs_view infos);
void wire_pack_forward(struct cs_buffer *out, const struct wire_forward *forward);
void wire_pack_refused(struct cs_buffer *out, const struct wire_refused *refused);
void wire_pack_renewed(struct cs_buffer *out, const struct wire_renewed *renewed);
void wire_pack_snapshot_ask(struct cs_buffer *out, const struct wire_snapshot_ask *ask);
void wire_pack_snapshot_part(struct cs_buffer *out,
                             const struct wire_snapshot_part *part);
void wire_pack_report(struct cs_buffer *out, const struct wire_report *report);
void wire_pack_rank(struct cs_buffer *out, const struct wire_rank *rank);

/*
 * Also verifies the payloads' digests. Only the member of `out_frame` for its kind is set, and only
 * if the result is WIRE_OK. Its views point into `bytes`. batch_open() decodes payloads and the
 * batch of a FORWARD.
 */
enum wire_status wire_unpack(struct cs_view bytes, struct wire_frame *out_frame);
/* The same for a frame of wire_pack_head(). Its payload is `attachment`. */
enum wire_status wire_unpack_head(struct cs_view bytes,
                                  struct cs_view attachment,
                                  struct wire_frame *out_frame);

const char *wire_status_text(enum wire_status status);

/* The digest for paxos_entry.digest. */
struct paxos_digest wire_digest_payload(struct cs_view payload);

#endif
