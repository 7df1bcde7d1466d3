/*
 * Continues the scan after damaged blocks (W3). Their entries are lost, but every block header,
 * every segment header and the superblock repeat the state of the log: ballots, length, chain and
 * the number of truncations. The first valid one after the damage determines the lost slots and
 * their expected chain.
 *
 *   truncated in between                  lost slots
 *   no                                    those by which the log grew
 *   yes, and chain(new length) unchanged  none: only a suffix was removed
 *   yes, or this is not known             all that were not decided before the damage
 *
 * Decided entries are never replaced (I7), so those decided before the damage stay.
 */
#include "base/alloc.h"
#include "engine/wal/scan.h"

#include <inttypes.h>

/* The state of the log at a position after the damage. */
struct resume {
    uint64_t number;         // of the last block before this position
    struct cs_digest digest; // of that block
    struct log_state state;  // without config and watermarks
    bool knows_truncations;  // state.truncation_count is known
};

static enum wal_status fail_damaged(struct wal_scan *scan)
{
    char name[FILES_NAME_BYTES];
    const struct wal_damage *damage = &scan->wal->damages[scan->wal->damage_count - 1];
    segment_name(name, SEGMENT_LOG, damage->segment);
    return wal_set_error(
        scan->wal, WAL_DAMAGED,
        "%s is damaged at offset %" PRIu64 ": the digest of block %" PRIu64
        " is wrong, and no later data records this node's promises. %s",
        name, damage->from_bytes, damage->first_block, wal_advice(scan->wal));
}

/* Only for a single node: in a cluster the peers would detect the loss. */
static enum wal_status fail_end_lost(struct wal_scan *scan)
{
    char name[FILES_NAME_BYTES];
    const struct wal_damage *damage = &scan->wal->damages[scan->wal->damage_count - 1];
    segment_name(name, SEGMENT_LOG, damage->segment);
    return wal_set_error(scan->wal, WAL_DAMAGED,
                         "%s is damaged from offset %" PRIu64
                         " to its end: everything written after block %" PRIu64
                         " is lost, and no other node has a copy. %s",
                         name, damage->from_bytes, scan->wal->superblock.floor_block,
                         wal_advice(scan->wal));
}

/* ---- the list of damaged regions --------------------------------------------------- */

static void begin_damage(struct wal_scan *scan)
{
    struct wal *wal = scan->wal;
    struct wal_damage *damages =
        alloc_resize(wal->damages, (wal->damage_count + 1) * sizeof *damages);
    wal->damages = damages;
    wal->damages[wal->damage_count++] = (struct wal_damage){
        .segment = scan_has_segment(scan) ? scan->number : scan->number + 1,
        .from_bytes = scan->offset,
        .first_block = wal->block + 1,
    };
}

/* The damage is not at scan->offset but in the header of the next segment. */
static void move_damage(struct wal_scan *scan)
{
    struct wal_damage *damage = &scan->wal->damages[scan->wal->damage_count - 1];
    damage->segment = scan->number + 1;
    damage->from_bytes = 0;
}

/* Ends the last damaged region at scan->offset. */
static void end_damage(struct wal_scan *scan, uint64_t last_block)
{
    extents_close_last(&scan->wal->extents);
    struct wal_damage *damage = &scan->wal->damages[scan->wal->damage_count - 1];
    damage->to_bytes = damage->segment == scan->number ? scan->offset : UINT64_MAX;
    damage->last_block = last_block;
}

/* ---- the state after the damage ---------------------------------------------------- */

/* Finds the last slot that was certainly not replaced, and its chain. False if unknown. */
static bool find_kept(const struct wal_scan *scan,
                      const struct resume *resume,
                      cs_slot *out_kept,
                      struct paxos_digest *out_chain)
{
    const struct log_state *before = &scan->wal->state;
    const struct log_state *later = &resume->state;
    *out_kept = before->length;
    *out_chain = before->chain;
    bool is_same_length = later->length == before->length;
    bool is_longer = later->length > before->length;
    if (resume->knows_truncations &&
        later->truncation_count == before->truncation_count &&
        (is_longer || (is_same_length && digest_equal(later->chain, before->chain)))) {
        return true;
    }
    struct paxos_digest chain = {};
    if (tail_chain_of(scan->tail, later->length, &chain) &&
        digest_equal(chain, later->chain)) {
        *out_kept = later->length;
        *out_chain = chain;
        return true;
    }
    const struct wal_fault *fault = faults_find(&scan->wal->faults, before->decided);
    if (fault != nullptr) { // lost by earlier damage: its chain is not known
        *out_kept = fault->first - 1;
        *out_chain = fault->before_chain;
        return true;
    }
    *out_kept = before->decided;
    return tail_chain_of(scan->tail, before->decided, out_chain);
}

static void lose_slots(struct wal_scan *scan,
                       cs_slot kept,
                       struct paxos_digest kept_chain,
                       const struct log_state *later)
{
    struct wal *wal = scan->wal;
    tail_truncate(scan->tail, kept);
    extents_truncate(&wal->extents, kept + 1);
    faults_truncate(&wal->faults, kept + 1);
    if (later->length > kept) {
        const struct wal_fault fault = {.first = kept + 1,
                                        .last = later->length,
                                        .before_chain = kept_chain,
                                        .after_chain = later->chain,
                                        .knows_after = true};
        faults_add(&wal->faults, &fault);
    }
}

/* False if `later` cannot be a later state of the same log. */
static bool is_later(const struct log_state *before, const struct log_state *later)
{
    return later->length >= before->decided && later->decided <= later->length &&
           paxos_ballot_compare(later->promised, before->promised) >= 0 &&
           paxos_ballot_compare(later->accepted, before->accepted) >= 0;
}

/* Continues at scan->offset with this state. False if it contradicts the log so far. */
static bool resume_scan(struct wal_scan *scan, const struct resume *resume)
{
    struct wal *wal = scan->wal;
    struct log_state *state = &wal->state;
    const struct log_state *later = &resume->state;
    cs_slot kept = 0;
    struct paxos_digest kept_chain = {};
    if (!is_later(state, later) || !find_kept(scan, resume, &kept, &kept_chain)) {
        return false;
    }
    lose_slots(scan, kept, kept_chain, later);
    state->promised = later->promised;
    state->accepted = later->accepted;
    state->decided = later->decided > state->decided ? later->decided : state->decided;
    state->length = later->length;
    state->chain = later->chain;
    state->token = later->token > state->token ? later->token : state->token;
    // If the count is not known, assume a truncation: that can only lose more slots.
    state->truncation_count =
        resume->knows_truncations ? later->truncation_count : state->truncation_count + 1;
    wal->block = resume->number;
    // Any of the damaged blocks may have been reported to peers.
    wal->reported_block = resume->number;
    wal->digest = resume->digest;
    end_damage(scan, resume->number);
    return true;
}

/* ---- a block ----------------------------------------------------------------------- */

/*
 * Finds the state before this block. Its header has the previous length and chain, but ballots and
 * decided only as of after the block. If a record of the block may have set those, the values from
 * before the damage are used, and the scan then applies that record.
 */
static bool find_state_before(const struct wal_scan *scan,
                              const uint8_t *block,
                              const struct block_header *header,
                              struct resume *out_resume)
{
    struct log_state after = {.length = header->length_before,
                              .chain = header->chain_before};
    struct cs_view rest = block_body(block, header);
    struct record record = {};
    bool sets_ballots = false;
    while (record_take(&rest, &record)) {
        if (!log_state_apply(&after, &record)) {
            return false;
        }
        sets_ballots = sets_ballots || record_changes_log(record.persist.kind);
    }
    const struct log_state *known = &scan->wal->state;
    *out_resume = (struct resume){
        .number = header->number - 1,
        .digest = header->previous,
        .knows_truncations = true,
        .state =
            {
                .promised = sets_ballots ? known->promised : header->promised,
                .accepted = sets_ballots ? known->accepted : header->accepted,
                .decided = sets_ballots ? known->decided : header->decided,
                .token = sets_ballots || after.token > 0 ? known->token : header->token,
                .length = header->length_before,
                .chain = header->chain_before,
                .truncation_count = header->truncation_count - after.truncation_count,
            },
    };
    return rest.bytes == 0 && header->truncation_count >= after.truncation_count;
}

/* Continues the scan with the block at `at`. False if no block of this log is there. */
static bool resume_at_block(struct wal_scan *scan, uint64_t at)
{
    struct block_header header = {};
    const uint8_t *block = segment_reader_block(&scan->reader, scan->seed, at, &header);
    if (block == nullptr) {
        return false;
    }
    struct wal *wal = scan->wal;
    bool is_next = scan_is_next_block(scan, &header);
    bool is_possible = header.number > wal->block + 1 && header.floor > wal->block;
    struct resume resume = {};
    if (!is_next && (!is_possible || !find_state_before(scan, block, &header, &resume))) {
        return false;
    }
    uint64_t offset = scan->offset;
    scan->offset = at;
    if (is_next) {
        end_damage(scan, wal->block);
        return true;
    }
    if (resume_scan(scan, &resume)) {
        return true;
    }
    scan->offset = offset;
    return false;
}

/* Searches the open segment for a block to continue with. Sets result->used_bytes. */
static enum wal_status search_segment(struct wal_scan *scan, uint64_t first, bool *found)
{
    for (uint64_t at = first; scan_is_inside(scan, at, BLOCK_ALIGN_BYTES);
         at += BLOCK_ALIGN_BYTES) {
        const uint8_t *page = segment_reader_at(&scan->reader, at, BLOCK_ALIGN_BYTES);
        if (page == nullptr) {
            return scan_fail_unreadable(scan, at);
        }
        if (scan_is_zero(page, BLOCK_ALIGN_BYTES)) {
            continue;
        }
        scan->result->used_bytes = at + BLOCK_ALIGN_BYTES;
        *found = resume_at_block(scan, at);
        if (*found || scan->reader.error != 0) {
            return *found ? WAL_OK : scan_fail_unreadable(scan, at);
        }
    }
    return WAL_OK;
}

/* ---- segments, the superblock ------------------------------------------------------ */

static struct resume resume_of_segment(const struct segment_header *header)
{
    struct resume resume = {
        .number = header->first_block - 1,
        .digest = header->previous,
        .knows_truncations = true,
        .state = {.promised = header->promised,
                  .accepted = header->accepted,
                  .decided = header->decided,
                  .length = header->length,
                  .chain = header->chain,
                  .token = header->token,
                  .truncation_count = header->truncation_count},
    };
    return resume;
}

/*
 * Enters the next segment, even if its header is damaged too. Sets `*found` if the scan can resume
 * from the header.
 */
static enum wal_status enter_next(struct wal_scan *scan, bool *found)
{
    struct segment_header header = {};
    bool is_valid = false;
    bool begins_late = scan->number > 0 && !scan_has_segment(scan);
    enum wal_status status = scan_read_next_header(scan, &header, &is_valid);
    if (status != WAL_OK) {
        return status;
    }
    if (!is_valid && scan->result->used_bytes == scan->offset) {
        move_damage(scan);
    }
    if (!is_valid) {
        // The generation is always 1: files are not recycled.
        header = (struct segment_header){.incarnation = scan->wal->superblock.incarnation,
                                         .number = scan->number + 1,
                                         .generation = 1,
                                         .first_block = UINT64_MAX};
    }
    scan_enter_segment(scan, &header);
    if (is_valid && header.has_state && header.first_block > scan->wal->block) {
        const struct resume resume = resume_of_segment(&header);
        *found = resume_scan(scan, &resume);
        if (*found && (begins_late || header.first_block == 1)) {
            scan->wal->damage_count--; // only slots of the snapshot are missing
        }
    }
    return WAL_OK;
}

/*
 * True if more bytes were written from that position on than the missing blocks up to the floor
 * would need at one page each.
 */
static bool
has_more_than_floor(const struct wal_scan *scan, uint64_t segment, uint64_t from)
{
    uint64_t missing = scan->wal->superblock.floor_block - scan->wal->block;
    return scan->number != segment ||
           scan->result->used_bytes - from > missing * BLOCK_ALIGN_BYTES;
}

/*
 * No valid block follows that position, so the state comes from the superblock's floor. If later
 * blocks were acknowledged, the peers remember their number (G2); a single node refuses to start.
 */
static enum wal_status
end_by_superblock(struct wal_scan *scan, uint64_t segment, uint64_t from)
{
    const struct superblock *superblock = &scan->wal->superblock;
    const struct resume resume = {
        .number = superblock->floor_block,
        .state = {.promised = superblock->promised,
                  .accepted = superblock->accepted,
                  .decided = superblock->decided,
                  .length = superblock->length,
                  .chain = superblock->chain,
                  .token = superblock->token},
    };
    if (superblock->floor_block <= scan->wal->block) {
        return fail_damaged(scan);
    }
    if (wal_is_alone(scan->wal) && has_more_than_floor(scan, segment, from)) {
        return fail_end_lost(scan);
    }
    // New blocks follow the damaged bytes, which stay as evidence.
    scan->offset = scan->result->used_bytes;
    return resume_scan(scan, &resume) ? WAL_OK : fail_damaged(scan);
}

enum wal_status damage_skip(struct wal_scan *scan, bool *out_continues)
{
    uint64_t segment = scan->number;
    uint64_t from = scan->offset;
    uint64_t first = from;
    enum wal_status status = WAL_OK;
    *out_continues = false;
    begin_damage(scan);
    scan->result->used_bytes = first;
    if (scan_has_segment(scan) && !segment_reader_open(&scan->reader, scan->number)) {
        return scan_fail_unreadable(scan, first);
    }
    if (scan_has_segment(scan) && scan_is_inside(scan, first, BLOCK_ALIGN_BYTES)) {
        const uint8_t *page = segment_reader_at(&scan->reader, first, BLOCK_ALIGN_BYTES);
        if (page == nullptr) {
            return scan_fail_unreadable(scan, first);
        }
        bool is_blank = scan_is_zero(page, BLOCK_ALIGN_BYTES);
        first += BLOCK_ALIGN_BYTES; // the table has rejected a block at this offset
        scan->result->used_bytes = is_blank ? scan->offset : first;
        status = search_segment(scan, first, out_continues);
    }
    while (status == WAL_OK && !*out_continues && scan->number < scan->last_segment) {
        status = enter_next(scan, out_continues);
        if (status == WAL_OK && !*out_continues) {
            status = search_segment(scan, scan->offset, out_continues);
        }
    }
    if (status == WAL_OK && !*out_continues) {
        status = end_by_superblock(scan, segment, from);
    }
    return status;
}

/* ---- results ----------------------------------------------------------------------- */

const struct wal_damage *wal_damages(const struct wal *wal, size_t *out_count)
{
    *out_count = wal->damage_count;
    return wal->damages;
}

const struct wal_fault *wal_faults(const struct wal *wal, size_t *out_count)
{
    *out_count = wal->faults.count;
    return wal->faults.items;
}
