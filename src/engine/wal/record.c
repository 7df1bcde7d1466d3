/*
 * A record, little endian:
 *
 *    0   4  bytes of the whole record, a multiple of 8
 *    4   4  kind (enum paxos_persist_kind)
 *    8   8  token
 *   16   8  first slot
 *   24   4  number of entries
 *   28   4  bytes of config and watermarks: 0, 400, or 480 after a change of members
 *   32  12  promised, after this record (epoch, round, node); REPAIR, NOTE: not read
 *   44  12  accepted; REPAIR, NOTE: not read
 *   56   8  decided
 *   64   8  length; REPAIR, NOTE: not read
 *   72  16  chain(length); REPAIR, NOTE: not read
 *   88      config and watermarks (below): only in PROMISE, SYNC, CONFIG and NOTE
 *           entries, 48 bytes each:
 *              0   8  time
 *              8   4  payload bytes
 *             12   4  type
 *             16  16  digest of the payload
 *             32  16  chain(slot)
 *           payloads, one after the other
 *           zeros up to a multiple of 8
 *
 * Valid if the kind is known, the sizes add up exactly, and config and entries are present only if
 * the kind allows them. log_state.c checks that a record can follow its predecessors. The block's
 * digest covers the bytes.
 */
#include "engine/wal/record.h"

#include "engine/wal/fields.h"
#include "engine/wal/wal.h"

#include "base/check.h"
#include "base/limits.h"

enum { RECORD_ALIGN_BYTES = 8 };

// A SYNC record is atomic, so the longest one must fit into one block. It holds the
// decided entries of the ring and the undecided ones of the window, plus one of each.
enum {
    SYNC_BYTES_MAX = LIMIT_RING_BYTES + LIMIT_WINDOW_BYTES + 2 * LIMIT_ENTRY_BYTES +
                     LIMIT_RING_ENTRIES * RECORD_ENTRY_BYTES + RECORD_HEAD_BYTES +
                     RECORD_STATE_BYTES_MAX
};
static_assert(SYNC_BYTES_MAX <= (int)WAL_BLOCK_BODY_MAX &&
                  SYNC_BYTES_MAX <= LIMIT_SEGMENT_BYTES_MIN / 2,
              "the longest SYNC record fits into a block");

static size_t aligned(size_t bytes)
{
    return (bytes + RECORD_ALIGN_BYTES - 1) / RECORD_ALIGN_BYTES * RECORD_ALIGN_BYTES;
}

bool record_updates_superblock(uint32_t kind)
{
    return kind == PAXOS_PERSIST_PROMISE || kind == PAXOS_PERSIST_SYNC ||
           kind == PAXOS_PERSIST_CONFIG;
}

bool record_has_state(uint32_t kind)
{
    return record_updates_superblock(kind) || kind == PAXOS_PERSIST_NOTE;
}

bool record_changes_log(uint32_t kind)
{
    return kind != PAXOS_PERSIST_REPAIR && kind != PAXOS_PERSIST_NOTE;
}

bool record_writes_slots(uint32_t kind)
{
    return kind == PAXOS_PERSIST_APPEND || kind == PAXOS_PERSIST_SYNC ||
           kind == PAXOS_PERSIST_FETCHED || kind == PAXOS_PERSIST_REPAIR;
}

/* ---- packing ----------------------------------------------------------------------- */

/* RECORD_STATE_BYTES until the first change of members, then RECORD_STATE_BYTES_MAX. */
static size_t measure_state(const struct paxos_config *config)
{
    return config->generation > 0 ? RECORD_STATE_BYTES_MAX : RECORD_STATE_BYTES;
}

static uint8_t *put_head(uint8_t *at,
                         const struct paxos_persist *persist,
                         size_t bytes,
                         size_t state_bytes)
{
    field_put_u32(&at, (uint32_t)bytes);
    field_put_u32(&at, persist->kind);
    field_put_u64(&at, persist->token);
    field_put_u64(&at, persist->first_slot);
    field_put_u32(&at, persist->entry_count);
    field_put_u32(&at, (uint32_t)state_bytes);
    field_put_ballot(&at, persist->promised);
    field_put_ballot(&at, persist->accepted);
    field_put_u64(&at, persist->decided);
    field_put_u64(&at, persist->length);
    field_put_chain(&at, persist->chain);
    return at;
}

static uint8_t *put_entry(uint8_t *at, const struct paxos_entry *entry)
{
    field_put_u64(&at, entry->time_ms);
    field_put_u32(&at, entry->payload_bytes);
    field_put_u32(&at, entry->type);
    field_put_chain(&at, entry->digest);
    field_put_chain(&at, entry->chain);
    return at;
}

size_t record_prefix_bytes(const struct paxos_persist *persist,
                           const struct paxos_config *config)
{
    return RECORD_HEAD_BYTES + (size_t)persist->entry_count * RECORD_ENTRY_BYTES +
           (record_has_state(persist->kind) ? measure_state(config) : 0);
}

size_t record_pack_prefix(uint8_t *to,
                          const struct paxos_persist *persist,
                          const struct paxos_entry *entries,
                          const struct paxos_config *config,
                          const struct paxos_watermark *watermarks)
{
    bool has_state = record_has_state(persist->kind);
    CHECK(has_state || record_writes_slots(persist->kind));
    CHECK(persist->entry_count == 0 || record_writes_slots(persist->kind));
    size_t exact = record_prefix_bytes(persist, config);
    for (uint32_t i = 0; i < persist->entry_count; i++) {
        CHECK(entries[i].slot == persist->first_slot + i);
        exact += entries[i].payload_bytes;
    }
    size_t bytes = aligned(exact);
    CHECK(bytes <= UINT32_MAX);
    size_t state_bytes = has_state ? measure_state(config) : 0;
    uint8_t *at = put_head(to, persist, bytes, state_bytes);
    if (has_state) {
        record_pack_state(at, config, watermarks);
        at += state_bytes;
    }
    for (uint32_t i = 0; i < persist->entry_count; i++) {
        at = put_entry(at, &entries[i]);
    }
    return bytes;
}

static void put_members(uint8_t *at, const struct paxos_config *config)
{
    field_put_u32(&at, config->generation);
    field_put_u32(&at, config->vacant);
    field_put_u32(&at, config->learners);
    field_put_u32(&at, config->replicas);
    field_put_u64(&at, config->founders);
    for (int i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        field_put_u64(&at, config->name[i]);
    }
}

/*
 * Config and watermarks, little endian. There are 7 member indexes:
 *
 *    0  16  cluster id
 *   16   4  epoch
 *   20   4  highest member index in use, plus one
 *   24   4  1: the cluster has started (C8)
 *   28   4  1: this node is a learner (M1)
 *   32  28  node number of each member, 4 bytes each
 *   60   4  1: this directory was adopted, and no leader has decided a new entry since (M8)
 *   64 112  incarnation of each member, 16 bytes each
 *  176      for each member 32 bytes:
 *              0   8  boot: the highest that its member has reported (G3)
 *              8   8  block: likewise
 *             16  12  promised: likewise (epoch, round, node)
 *             28   4  round of the ballot that named the member; 0: a founding member
 *
 * The rest is present only after a change of members (Z1):
 *
 *  400   4  generation, not 0
 *  404  12  masks of members: vacant, learners, replicas
 *  416   8  digest of the founders' incarnations
 *  424  56  digest of each member's name, 8 bytes each
 */
void record_pack_state(uint8_t *to,
                       const struct paxos_config *config,
                       const struct paxos_watermark *watermarks)
{
    uint8_t *at = to;
    field_put_id(&at, config->cluster_id);
    field_put_u32(&at, config->epoch);
    field_put_u32(&at, config->member_count);
    field_put_u32(&at, config->started);
    field_put_u32(&at, config->is_joining);
    for (int i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        field_put_u32(&at, config->node[i]);
    }
    field_put_u32(&at, config->is_adopted);
    for (int i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        field_put_id(&at, config->incarnation[i]);
    }
    CHECK(at == to + RECORD_CONFIG_BYTES);
    for (int i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        field_put_u64(&at, watermarks[i].boot);
        field_put_u64(&at, watermarks[i].block);
        field_put_ballot(&at, watermarks[i].promised);
        field_put_u32(&at, config->named[i]);
    }
    CHECK(at == to + RECORD_STATE_BYTES);
    if (config->generation > 0) {
        put_members(at, config);
    }
}

/* ---- unpacking --------------------------------------------------------------------- */

static bool take_members(const uint8_t *at, struct paxos_config *config)
{
    config->generation = field_take_u32(&at);
    config->vacant = field_take_u32(&at);
    config->learners = field_take_u32(&at);
    config->replicas = field_take_u32(&at);
    config->founders = field_take_u64(&at);
    for (int i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        config->name[i] = field_take_u64(&at);
    }
    return config->generation > 0 && paxos_config_is_valid(config);
}

bool record_unpack_state(struct cs_view state,
                         struct paxos_config *out_config,
                         struct paxos_watermark *out_watermarks)
{
    const uint8_t *at = state.data;
    *out_config = (struct paxos_config){};
    out_config->cluster_id = field_take_id(&at);
    out_config->epoch = field_take_u32(&at);
    out_config->member_count = field_take_u32(&at);
    out_config->started = field_take_u32(&at);
    out_config->is_joining = field_take_u32(&at);
    for (int i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        out_config->node[i] = field_take_u32(&at);
    }
    out_config->is_adopted = field_take_u32(&at);
    for (int i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        out_config->incarnation[i] = field_take_id(&at);
    }
    for (int i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        out_watermarks[i] = (struct paxos_watermark){.boot = field_take_u64(&at)};
        out_watermarks[i].block = field_take_u64(&at);
        out_watermarks[i].promised = field_take_ballot(&at);
        out_config->named[i] = field_take_u32(&at);
    }
    return out_config->member_count <= PAXOS_MEMBERS_MAX && out_config->started <= 1 &&
           out_config->is_joining <= 1 && out_config->is_adopted <= 1 &&
           (state.bytes == RECORD_STATE_BYTES || take_members(at, out_config));
}

static void take_head(const uint8_t *at, struct record *record, uint32_t *out_state_bytes)
{
    struct paxos_persist *persist = &record->persist;
    record->bytes = field_take_u32(&at);
    persist->kind = field_take_u32(&at);
    persist->token = field_take_u64(&at);
    persist->first_slot = field_take_u64(&at);
    persist->entry_count = field_take_u32(&at);
    *out_state_bytes = field_take_u32(&at);
    persist->promised = field_take_ballot(&at);
    persist->accepted = field_take_ballot(&at);
    persist->decided = field_take_u64(&at);
    persist->length = field_take_u64(&at);
    persist->chain = field_take_chain(&at);
}

/* Sums up the payload bytes that the entries announce. */
static uint64_t sum_payload_bytes(struct cs_view entries)
{
    uint64_t sum = 0;
    for (size_t at = 0; at < entries.bytes; at += RECORD_ENTRY_BYTES) {
        sum += load_u32(entries.data + at + 8);
    }
    return sum;
}

bool record_unpack(struct cs_view rest, struct record *out_record)
{
    *out_record = (struct record){};
    if (rest.bytes < RECORD_HEAD_BYTES) {
        return false;
    }
    uint32_t state_bytes = 0;
    take_head(rest.data, out_record, &state_bytes);
    const struct paxos_persist *persist = &out_record->persist;
    bool has_state = record_has_state(persist->kind);
    if (!has_state && !record_writes_slots(persist->kind)) {
        return false;
    }
    bool is_state =
        state_bytes == RECORD_STATE_BYTES || state_bytes == RECORD_STATE_BYTES_MAX;
    if ((has_state ? !is_state : state_bytes != 0) ||
        (persist->entry_count > 0 && !record_writes_slots(persist->kind))) {
        return false;
    }
    uint64_t entries_bytes = (uint64_t)persist->entry_count * RECORD_ENTRY_BYTES;
    uint64_t fixed = RECORD_HEAD_BYTES + state_bytes + entries_bytes;
    if (out_record->bytes > rest.bytes || fixed > out_record->bytes) {
        return false;
    }
    const uint8_t *at = rest.data + RECORD_HEAD_BYTES;
    out_record->state = view_of(at, state_bytes);
    out_record->entries = view_of(at + state_bytes, (size_t)entries_bytes);
    uint64_t sum = sum_payload_bytes(out_record->entries);
    out_record->payloads = view_of(rest.data + fixed, (size_t)sum);
    return sum <= out_record->bytes &&
           aligned((size_t)(fixed + sum)) == out_record->bytes;
}

bool record_take(struct cs_view *rest, struct record *out_record)
{
    if (!record_unpack(*rest, out_record)) {
        return false;
    }
    *rest = view_of(rest->data + out_record->bytes, rest->bytes - out_record->bytes);
    return true;
}

static bool is_reported(uint32_t kind)
{
    return kind != PAXOS_PERSIST_CONFIG && kind != PAXOS_PERSIST_NOTE;
}

bool records_are_reported(struct cs_view records)
{
    struct cs_view rest = records;
    struct record record = {};
    while (record_take(&rest, &record)) {
        if (is_reported(record.persist.kind)) {
            return true;
        }
    }
    return false;
}

struct record_cursor record_entries(const struct record *record)
{
    struct record_cursor cursor = {
        .entry = record->entries.data,
        .payload = record->payloads.data,
        .slot = record->persist.first_slot,
        .left_count = record->persist.entry_count,
    };
    return cursor;
}

bool record_take_entry(struct record_cursor *cursor,
                       struct paxos_entry *out_entry,
                       struct cs_view *out_payload)
{
    if (cursor->left_count == 0) {
        return false;
    }
    struct paxos_entry entry = {.slot = cursor->slot};
    entry.time_ms = field_take_u64(&cursor->entry);
    entry.payload_bytes = field_take_u32(&cursor->entry);
    entry.type = field_take_u32(&cursor->entry);
    entry.digest = field_take_chain(&cursor->entry);
    entry.chain = field_take_chain(&cursor->entry);
    *out_payload = view_of(cursor->payload, entry.payload_bytes);
    *out_entry = entry;
    cursor->payload += entry.payload_bytes;
    cursor->slot++;
    cursor->left_count--;
    return true;
}
