/*
 * peer_message.c - the encoding of frames between nodes.
 *
 *   frame    one flat msgpack array, then 8 bytes: XXH3-64 of the array, little endian
 *   array    version kind then, by kind:
 *
 *   CORE     type from to epoch cluster_id(2) from_incarnation(2) to_incarnation(2) boot
 *            ballot(3) field... entry...      fields: by type, see core_fields.c
 *     entry  time_ms type digest(2) payload   only in ACCEPT_SYNC, ACCEPT and ENTRIES
 *            A Config message ends with the member info: one bin, see member_info.c
 *   CORE_CHANGED   the same, with the rest of the message's Config, its problem or its ticket
 *   CORE_FLAGGED   a Promise with is_adopted, or a FORM with has_new_id: as CORE_CHANGED, but of
 *            any generation
 *   FORWARD  from to cluster_id(2) boot sequence ballot(3) batch
 *   REFUSED  from to cluster_id(2) boot sequence status request_id...
 *   SNAPSHOT_ASK   from to cluster_id(2) slot least offset
 *   SNAPSHOT_PART  from to cluster_id(2) slot offset file_bytes data
 *   REPORT   from to cluster_id(2) slot state(2) bytes_max is_for_disk
 *   RANK     from to origin(2) group term index current_term is_whole [refuted, unless it is 0]
 *
 *   An id or a digest is two integers (high low), a ballot three (epoch round node);
 *   payload, batch and data are bin, all else are integers; each form is the shortest. The array's
 *   count gives the number of entries or request ids. An entry's position gives its slot.
 *
 * A frame is valid if and only if the trailer matches; version and kind are known; the array has
 * exactly the length for its kind and type, with at most LIMIT_MESSAGE_ENTRIES entries and
 * WIRE_FORWARD_COMMANDS_MAX request ids; each field is within the range of its table row; each
 * encoding is minimal; nothing follows; each payload matches its entry's digest; a REFUSED status
 * means "not applied"; the generation, problem or ticket in a CORE_CHANGED is above 0; and a Config
 * message has at most PAXOS_MEMBERS_MAX members' info, all valid.
 *
 * A frame with an attachment must have exactly one entry, whose payload is empty. The attachment
 * replaces that payload. The trailer covers it through the entry's digest.
 */
#include "protocol/wire/peer_message.h"

#include "base/check.h"
#include "base/digest.h"
#include "protocol/wire/core_fields.h"
#include "protocol/wire/member_info.h"

enum {
    TRAILER_BYTES = 8,
    FRAME_FIELDS = 2, // version, kind
    ENTRY_FIELDS = 5,
    FIXED_ENTRY_BYTES_MAX = 9 + 1 + 9 + 9 + 5,
    FIXED_FRAME_BYTES_MAX = 2048, // without entries and member info
};

static_assert(LIMIT_MESSAGE_BYTES + LIMIT_MESSAGE_ENTRIES * FIXED_ENTRY_BYTES_MAX +
                      FIXED_FRAME_BYTES_MAX <=
                  LIMIT_FRAME_BYTES,
              "the largest core message fits a frame");
static_assert(LIMIT_ENTRY_BYTES + FIXED_FRAME_BYTES_MAX <= LIMIT_FRAME_BYTES,
              "the largest FORWARD fits a frame");
static_assert(WIRE_SNAPSHOT_BYTES_MAX + FIXED_FRAME_BYTES_MAX <= LIMIT_FRAME_BYTES,
              "the largest SNAPSHOT_PART fits a frame");
static_assert(WIRE_FORWARD_COMMANDS_MAX * 9 + FIXED_FRAME_BYTES_MAX <= LIMIT_FRAME_BYTES,
              "the largest REFUSED fits a frame");

/* ---- tables ------------------------------------------------------------------------ */

// clang-format off
#define OWNER struct wire_forward

static const struct field FORWARD[] = {
    INDEX(from), INDEX(to), PAIR(cluster_id), U64(boot), U64(sequence), BALLOT(ballot),
};

#undef OWNER
#define OWNER struct wire_refused

static const struct field REFUSED[] = {
    INDEX(from), INDEX(to), PAIR(cluster_id), U64(boot), U64(sequence),
};

#undef OWNER
#define OWNER struct wire_renewed

static const struct field RENEWED[] = {
    INDEX(from), INDEX(to), PAIR(cluster_id), U64(boot), U64(request_id), U64(revision),
    U64(branch),
};

#undef OWNER
#define OWNER struct wire_rank

static const struct field RANK[] = {
    INDEX(from), INDEX(to), PAIR(origin), U64(group), U64(term), U64(index),
    U64(current_term), FLAG(is_whole), U64(refuted),
};

#undef OWNER
#define OWNER struct wire_snapshot_ask

static const struct field SNAPSHOT_ASK[] = {
    INDEX(from), INDEX(to), PAIR(cluster_id), SLOT(slot), SLOT(least), U64(offset),
};

#undef OWNER
#define OWNER struct wire_snapshot_part

static const struct field SNAPSHOT_PART[] = {
    INDEX(from), INDEX(to), PAIR(cluster_id), SLOT(slot), U64(offset), U64(file_bytes),
};

#undef OWNER
#define OWNER struct wire_report

static const struct field REPORT[] = {
    INDEX(from), INDEX(to), PAIR(cluster_id), SLOT(slot), PAIR(state), U64(bytes_max),
    FLAG(is_for_disk),
};
// clang-format on

#undef OWNER

static const struct fields FORWARD_FIELDS = FIELDS_OF(FORWARD);
static const struct fields REFUSED_FIELDS = FIELDS_OF(REFUSED);
static const struct fields RENEWED_FIELDS = FIELDS_OF(RENEWED);
static const struct fields SNAPSHOT_ASK_FIELDS = FIELDS_OF(SNAPSHOT_ASK);
static const struct fields SNAPSHOT_PART_FIELDS = FIELDS_OF(SNAPSHOT_PART);
static const struct fields REPORT_FIELDS = FIELDS_OF(REPORT);
static const struct fields RANK_FIELDS = FIELDS_OF(RANK);

/* ---- packing ----------------------------------------------------------------------- */

/* True if messages of this type may carry entries; they follow slot *out_after. */
static bool entries_follow(const struct paxos_message *message, cs_slot *out_after)
{
    switch (message->type) {
    case PAXOS_ACCEPT_SYNC:
        *out_after = message->accept_sync.from;
        return true;
    case PAXOS_ACCEPT:
        *out_after = message->accept.previous;
        return true;
    case PAXOS_ENTRIES:
        *out_after = message->log.from;
        return true;
    default:
        return false;
    }
}

static void start_frame(struct cs_buffer *out, uint32_t kind, size_t field_count)
{
    out->bytes = 0;
    writer_put_array(out, FRAME_FIELDS + field_count);
    writer_put_u64(out, WIRE_VERSION);
    writer_put_u64(out, kind);
}

static void
pack_entry(struct cs_buffer *out, const struct paxos_entry *entry, struct cs_view payload)
{
    CHECK(entry->type == PAXOS_ENTRY_BATCH);
    CHECK(payload.bytes <= LIMIT_ENTRY_BYTES);
    CHECK(payload.bytes == entry->payload_bytes);
    writer_put_u64(out, entry->time_ms);
    writer_put_u64(out, entry->type);
    writer_put_u64(out, entry->digest.high);
    writer_put_u64(out, entry->digest.low);
    writer_put_bytes(out, payload);
}

static void finish_frame(struct cs_buffer *out)
{
    uint64_t digest = digest_64(out->data, out->bytes, 0);
    store_u64(buffer_extend(out, TRAILER_BYTES), digest);
    CHECK(out->bytes <= LIMIT_FRAME_BYTES);
}

/* Packs the message's fields. `more` elements will follow them. */
static void
start_core(struct cs_buffer *out, const struct paxos_message *message, size_t more)
{
    CHECK(message->type >= 1 && message->type < PAXOS_MESSAGE_TYPES);
    enum wire_kind kind = core_fields_has_change(message) ? WIRE_CORE_CHANGED : WIRE_CORE;
    if ((message->type == PAXOS_PROMISE && message->promise.is_adopted != 0) ||
        (message->type == PAXOS_FORM && message->form.has_new_id != 0)) {
        kind = WIRE_CORE_FLAGGED;
    }
    struct fields header = core_fields_of_header();
    struct fields fields = core_fields_of_type(message->type);
    struct fields rest =
        kind != WIRE_CORE ? core_fields_of_change(message->type) : (struct fields){};
    start_frame(out, kind, 1 + header.count + fields.count + rest.count + more);
    writer_put_u64(out, message->type);
    fields_put(out, header, message);
    fields_put(out, fields, message);
    fields_put(out, rest, message);
}

void wire_pack_config_message(struct cs_buffer *out,
                              const struct paxos_message *message,
                              struct cs_view infos)
{
    CHECK(message->type == PAXOS_CONFIG);
    start_core(out, message, 1);
    writer_put_bytes(out, infos);
    finish_frame(out);
}

void wire_pack_core(struct cs_buffer *out,
                    const struct paxos_message *message,
                    const struct paxos_entry *entries,
                    const struct cs_view *payloads)
{
    CHECK(message->entry_count <= LIMIT_MESSAGE_ENTRIES);
    cs_slot after = 0;
    bool has_entries = entries_follow(message, &after);
    CHECK(has_entries || message->entry_count == 0);
    if (message->type == PAXOS_CONFIG) {
        wire_pack_config_message(out, message, view_of_text(""));
        return;
    }
    start_core(out, message, (size_t)message->entry_count * ENTRY_FIELDS);
    for (uint32_t i = 0; i < message->entry_count; i++) {
        CHECK(entries[i].slot == after + 1 + i);
        pack_entry(out, &entries[i], payloads[i]);
    }
    finish_frame(out);
}

void wire_pack_head(struct cs_buffer *out,
                    const struct paxos_message *message,
                    const struct paxos_entry *entry)
{
    CHECK(message->entry_count == 1);
    const struct cs_view empty = view_of_text("");
    struct paxos_entry bare = *entry;
    bare.payload_bytes = 0;
    wire_pack_core(out, message, &bare, &empty);
}

/* Packs a frame that consists of the fields of `body`, and of `data` unless that is NULL. */
static void pack_fields(struct cs_buffer *out,
                        uint32_t kind,
                        struct fields fields,
                        const void *body,
                        const struct cs_view *data)
{
    start_frame(out, kind, fields.count + (data != nullptr ? 1 : 0));
    fields_put(out, fields, body);
    if (data != nullptr) {
        writer_put_bytes(out, *data);
    }
    finish_frame(out);
}

void wire_pack_forward(struct cs_buffer *out, const struct wire_forward *forward)
{
    CHECK(forward->batch.bytes <= LIMIT_ENTRY_BYTES);
    pack_fields(out, WIRE_FORWARD, FORWARD_FIELDS, forward, &forward->batch);
}

/*
 * With boot 0, a RENEWED frame carries no renewal but a question between nodes (branch 0) or its
 * answer, such as a report for `consens top`. Only answers may be large.
 */
static size_t result_bytes_max(const struct wire_renewed *renewed)
{
    return renewed->boot == 0 && renewed->branch != 0 ? WIRE_ANSWER_BYTES_MAX
                                                      : WIRE_RESULT_BYTES_MAX;
}

void wire_pack_renewed(struct cs_buffer *out, const struct wire_renewed *renewed)
{
    CHECK(renewed->result.bytes <= result_bytes_max(renewed));
    pack_fields(out, WIRE_RENEWED, RENEWED_FIELDS, renewed, &renewed->result);
}

/* A rank that refutes nothing lacks that field. */
static struct fields rank_fields(bool has_refuted)
{
    struct fields fields = RANK_FIELDS;
    fields.count -= !has_refuted;
    return fields;
}

/* In a takeover from etcd, founders exchange the positions of their logs to find the best one. */
void wire_pack_rank(struct cs_buffer *out, const struct wire_rank *rank)
{
    pack_fields(out, WIRE_RANK, rank_fields(rank->refuted != 0), rank, nullptr);
}

void wire_pack_snapshot_ask(struct cs_buffer *out, const struct wire_snapshot_ask *ask)
{
    pack_fields(out, WIRE_SNAPSHOT_ASK, SNAPSHOT_ASK_FIELDS, ask, nullptr);
}

void wire_pack_snapshot_part(struct cs_buffer *out, const struct wire_snapshot_part *part)
{
    CHECK(part->data.bytes <= WIRE_SNAPSHOT_BYTES_MAX);
    pack_fields(out, WIRE_SNAPSHOT_PART, SNAPSHOT_PART_FIELDS, part, &part->data);
}

void wire_pack_refused(struct cs_buffer *out, const struct wire_refused *refused)
{
    CHECK(status_applied(refused->status) == CS_APPLIED_NO);
    CHECK(refused->request_count <= WIRE_FORWARD_COMMANDS_MAX);
    start_frame(out, WIRE_REFUSED, REFUSED_FIELDS.count + 1 + refused->request_count);
    fields_put(out, REFUSED_FIELDS, refused);
    writer_put_u64(out, (uint64_t)refused->status);
    for (uint32_t i = 0; i < refused->request_count; i++) {
        writer_put_u64(out, refused->request_ids[i]);
    }
    finish_frame(out);
}

void wire_pack_report(struct cs_buffer *out, const struct wire_report *report)
{
    pack_fields(out, WIRE_REPORT, REPORT_FIELDS, report, nullptr);
}

/* ---- unpacking: the bytes are untrusted -------------------------------------------- */

/* Checks size and trailer. The reader covers only the array. */
static enum wire_status open_frame(struct cs_view bytes, struct reader *out_reader)
{
    if (bytes.bytes <= TRAILER_BYTES) {
        return WIRE_TOO_SHORT;
    }
    if (bytes.bytes > LIMIT_FRAME_BYTES) {
        return WIRE_MALFORMED;
    }
    struct cs_view array = view_of(bytes.data, bytes.bytes - TRAILER_BYTES);
    uint64_t trailer = load_u64(array.data + array.bytes);
    if (digest_64(array.data, array.bytes, 0) != trailer) {
        return WIRE_BAD_DIGEST;
    }
    *out_reader = reader_over(array, true);
    return WIRE_OK;
}

static void
take_entry(struct reader *reader, struct paxos_entry *entry, struct cs_view *payload)
{
    entry->time_ms = reader_take_u64(reader, UINT64_MAX);
    entry->type = (uint32_t)reader_take_u64(reader, PAXOS_ENTRY_BATCH);
    entry->digest.high = reader_take_u64(reader, UINT64_MAX);
    entry->digest.low = reader_take_u64(reader, UINT64_MAX);
    *payload = reader_take_bytes(reader, LIMIT_ENTRY_BYTES);
    entry->payload_bytes = (uint32_t)payload->bytes;
    entry->chain = (struct paxos_digest){}; // the core computes it
    if (entry->type != PAXOS_ENTRY_BATCH) {
        reader->has_failed = true;
    }
}

static enum wire_status take_entries(struct reader *reader, struct wire_frame *frame)
{
    cs_slot after = 0;
    if (!entries_follow(&frame->core, &after) && frame->core.entry_count > 0) {
        return WIRE_MALFORMED;
    }
    for (uint32_t i = 0; i < frame->core.entry_count; i++) {
        struct paxos_entry *entry = &frame->entries[i];
        entry->slot = after + 1 + i;
        take_entry(reader, entry, &frame->payloads[i]);
        if (reader->has_failed) {
            return WIRE_MALFORMED;
        }
    }
    return WIRE_OK;
}

static enum wire_status verify_payloads(const struct wire_frame *frame)
{
    for (uint32_t i = 0; frame->kind == WIRE_CORE && i < frame->core.entry_count; i++) {
        const struct paxos_entry *entry = &frame->entries[i];
        struct paxos_digest digest = wire_digest_payload(frame->payloads[i]);
        if (digest.high != entry->digest.high || digest.low != entry->digest.low) {
            return WIRE_BAD_PAYLOAD_DIGEST;
        }
    }
    return WIRE_OK;
}

static bool take_infos(struct reader *reader, struct cs_view *out_infos)
{
    *out_infos = reader_take_bytes(reader, LIMIT_FRAME_BYTES);
    struct reader infos = reader_over(*out_infos, true);
    for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX && !reader_end(&infos); i++) {
        struct member_info info;
        member_info_take(&infos, &info);
    }
    return reader_end(&infos);
}

/* `left` is the number of remaining array elements. */
static enum wire_status
unpack_core(struct reader *reader, uint64_t kind, size_t left, struct wire_frame *frame)
{
    struct paxos_message *message = &frame->core;
    memset(message, 0, sizeof(*message));
    message->entries = frame->entries;
    message->type = (uint32_t)reader_take_u64(reader, PAXOS_MESSAGE_TYPES - 1);
    if (kind == WIRE_CORE_FLAGGED && message->type == PAXOS_PROMISE) {
        message->promise.is_adopted = 1;
    } else if (kind == WIRE_CORE_FLAGGED && message->type == PAXOS_FORM) {
        message->form.has_new_id = 1;
    } else if (kind == WIRE_CORE_FLAGGED || message->type == 0) {
        return WIRE_MALFORMED;
    }
    bool is_changed = kind == WIRE_CORE_CHANGED;
    bool has_infos = message->type == PAXOS_CONFIG;
    struct fields header = core_fields_of_header();
    struct fields fields = core_fields_of_type(message->type);
    struct fields rest =
        kind != WIRE_CORE ? core_fields_of_change(message->type) : (struct fields){};
    size_t fixed = 1 + header.count + fields.count + rest.count + (has_infos ? 1 : 0);
    if (left < fixed || (left - fixed) % ENTRY_FIELDS != 0 ||
        (left - fixed) / ENTRY_FIELDS > LIMIT_MESSAGE_ENTRIES) {
        return WIRE_MALFORMED;
    }
    message->entry_count = (uint32_t)((left - fixed) / ENTRY_FIELDS);
    fields_take(reader, header, message);
    fields_take(reader, fields, message);
    fields_take(reader, rest, message);
    if ((is_changed && !core_fields_has_change(message)) ||
        (has_infos && !take_infos(reader, &frame->infos))) {
        return WIRE_MALFORMED;
    }
    return reader->has_failed ? WIRE_MALFORMED : take_entries(reader, frame);
}

static enum wire_status
unpack_forward(struct reader *reader, size_t left, struct wire_forward *forward)
{
    if (left != FORWARD_FIELDS.count + 1) {
        return WIRE_MALFORMED;
    }
    fields_take(reader, FORWARD_FIELDS, forward);
    forward->batch = reader_take_bytes(reader, LIMIT_ENTRY_BYTES);
    return WIRE_OK;
}

static enum wire_status
unpack_refused(struct reader *reader, size_t left, struct wire_refused *refused)
{
    size_t fixed = REFUSED_FIELDS.count + 1;
    if (left < fixed || left - fixed > WIRE_FORWARD_COMMANDS_MAX) {
        return WIRE_MALFORMED;
    }
    refused->request_count = (uint32_t)(left - fixed);
    fields_take(reader, REFUSED_FIELDS, refused);
    refused->status = (enum cs_status)reader_take_u64(reader, CS_STATUS_COUNT - 1);
    for (uint32_t i = 0; i < refused->request_count; i++) {
        refused->request_ids[i] = reader_take_u64(reader, UINT64_MAX);
    }
    return status_applied(refused->status) == CS_APPLIED_NO ? WIRE_OK : WIRE_MALFORMED;
}

static enum wire_status
unpack_renewed(struct reader *reader, size_t left, struct wire_renewed *renewed)
{
    if (left != RENEWED_FIELDS.count + 1) {
        return WIRE_MALFORMED;
    }
    fields_take(reader, RENEWED_FIELDS, renewed);
    renewed->result = reader_take_bytes(reader, result_bytes_max(renewed));
    return WIRE_OK;
}

/* Unpacks a frame that consists of `fields` alone. */
static enum wire_status
unpack_fields(struct reader *reader, size_t left, struct fields fields, void *out_body)
{
    if (left != fields.count) {
        return WIRE_MALFORMED;
    }
    fields_take(reader, fields, out_body);
    return WIRE_OK;
}

static enum wire_status
unpack_rank(struct reader *reader, size_t left, struct wire_rank *rank)
{
    bool has_refuted = left == RANK_FIELDS.count;
    rank->refuted = 0;
    enum wire_status status = unpack_fields(reader, left, rank_fields(has_refuted), rank);
    return has_refuted && rank->refuted == 0 ? WIRE_MALFORMED : status;
}

static enum wire_status
unpack_snapshot_part(struct reader *reader, size_t left, struct wire_snapshot_part *part)
{
    if (left != SNAPSHOT_PART_FIELDS.count + 1) {
        return WIRE_MALFORMED;
    }
    fields_take(reader, SNAPSHOT_PART_FIELDS, part);
    part->data = reader_take_bytes(reader, WIRE_SNAPSHOT_BYTES_MAX);
    return WIRE_OK;
}

static enum wire_status unpack_array(struct reader *reader, struct wire_frame *frame)
{
    // Accepts any count, so that a frame of another release is not mistaken for a damaged one.
    size_t count = reader_take_array(reader, FRAME_FIELDS, UINT32_MAX);
    uint64_t version = reader_take_u64(reader, UINT64_MAX);
    uint64_t kind = reader_take_u64(reader, UINT64_MAX);
    if (reader->has_failed) {
        return WIRE_MALFORMED;
    }
    if (version != WIRE_VERSION) {
        return WIRE_BAD_VERSION;
    }
    size_t left = count - FRAME_FIELDS;
    switch (kind) {
    case WIRE_CORE:
    case WIRE_CORE_CHANGED:
    case WIRE_CORE_FLAGGED:
        frame->kind = WIRE_CORE;
        return unpack_core(reader, kind, left, frame);
    case WIRE_FORWARD:
        frame->kind = WIRE_FORWARD;
        return unpack_forward(reader, left, &frame->forward);
    case WIRE_REFUSED:
        frame->kind = WIRE_REFUSED;
        return unpack_refused(reader, left, &frame->refused);
    case WIRE_RENEWED:
        frame->kind = WIRE_RENEWED;
        return unpack_renewed(reader, left, &frame->renewed);
    case WIRE_SNAPSHOT_ASK:
        frame->kind = WIRE_SNAPSHOT_ASK;
        return unpack_fields(reader, left, SNAPSHOT_ASK_FIELDS, &frame->snapshot_ask);
    case WIRE_SNAPSHOT_PART:
        frame->kind = WIRE_SNAPSHOT_PART;
        return unpack_snapshot_part(reader, left, &frame->snapshot_part);
    case WIRE_RANK:
        frame->kind = WIRE_RANK;
        return unpack_rank(reader, left, &frame->rank);
    case WIRE_REPORT:
        frame->kind = WIRE_REPORT;
        return unpack_fields(reader, left, REPORT_FIELDS, &frame->report);
    default:
        return WIRE_BAD_KIND;
    }
}

static enum wire_status unpack_frame(struct cs_view bytes, struct wire_frame *out_frame)
{
    struct reader reader;
    enum wire_status status = open_frame(bytes, &reader);
    if (status == WIRE_OK) {
        status = unpack_array(&reader, out_frame);
    }
    if (status == WIRE_OK && !reader_end(&reader)) {
        status = WIRE_MALFORMED;
    }
    return status;
}

enum wire_status wire_unpack(struct cs_view bytes, struct wire_frame *out_frame)
{
    enum wire_status status = unpack_frame(bytes, out_frame);
    return status == WIRE_OK ? verify_payloads(out_frame) : status;
}

enum wire_status wire_unpack_head(struct cs_view bytes,
                                  struct cs_view attachment,
                                  struct wire_frame *out_frame)
{
    enum wire_status status = unpack_frame(bytes, out_frame);
    if (status != WIRE_OK) {
        return status;
    }
    if (out_frame->kind != WIRE_CORE || out_frame->core.entry_count != 1 ||
        out_frame->payloads[0].bytes > 0 || attachment.bytes > LIMIT_ENTRY_BYTES) {
        return WIRE_MALFORMED;
    }
    out_frame->payloads[0] = attachment;
    out_frame->entries[0].payload_bytes = (uint32_t)attachment.bytes;
    return verify_payloads(out_frame);
}

const char *wire_status_text(enum wire_status status)
{
    switch (status) {
    case WIRE_OK:
        return "ok";
    case WIRE_TOO_SHORT:
        return "the frame is shorter than its trailer";
    case WIRE_BAD_DIGEST:
        return "the frame's checksum is wrong: it was damaged in transit";
    case WIRE_BAD_VERSION:
        return "the frame has another wire version: its sender runs another release";
    case WIRE_BAD_KIND:
        return "the frame is of an unknown kind: its sender runs another release";
    case WIRE_MALFORMED:
        return "the frame is malformed";
    case WIRE_BAD_PAYLOAD_DIGEST:
        return "a payload does not match its entry's digest: it was damaged at the "
               "sender";
    }
    return "unknown wire status";
}

struct paxos_digest wire_digest_payload(struct cs_view payload)
{
    struct cs_digest hash = digest_128(payload.data, payload.bytes, 0);
    struct paxos_digest digest = {.high = hash.high, .low = hash.low};
    return digest;
}
