/*
 * The file holds four copies of 4 KiB, which are equal except during a write. One copy, little
 * endian:
 *
 *    0   8  "CNSSUPER"
 *    8   4  format version: 5 after a change of members, else 4 if there is an origin, else 3 if
 *           the log begins after a snapshot, else 2 if there are learners or named members, else 1
 *   12   4  zero
 *   16  16  XXH3-128 of bytes 32 .. 4095, seeded by the version. The same in all versions
 *   32   8  sequence: increases with each write
 *   40  16  digest of the previous value
 *   56  16  incarnation of the log
 *   72   8  boot
 *   80   8  floor: the last block that was durable when this was written
 *   88   8  segment of that block
 *   96  12  promised (epoch, round, node)
 *  108  12  accepted
 *  120   8  decided
 *  128   8  length
 *  136  16  chain(length)
 *  152   8  token of the last record
 *  160 400  config and watermarks (record.c)
 *  560  16  incarnation that votes; zero: that of the log
 *  576   8  identity of the data directory (struct files_identity); zero: not known
 *  584   8  identity of this file; zero: not known
 *  592 1024 earlier boots, the newest last: 64 times number and last block, 8 bytes each
 * 1616   8  slot of the snapshot after which the log begins; zero: the log is complete
 * 1624  16  chain(slot)
 * 1640   8  log time of the slot
 * 1648   8  number of the last obsolete segment
 * 1656  16  origin, if a restore wrote that snapshot (C9); else zero
 * 1672  28  --adopt (M6): stage, node number, accepted, length
 * 1700  80  version 5: the rest of the config (record.c)
 * 1780      zeros up to 4 KiB
 *
 * All versions have this layout. Releases that knew only version 1 left zeros from byte
 * 560 on.
 *
 * A copy is valid if magic and digest are correct. The file's value is the one with the highest
 * sequence that has two equal valid copies (W4). A crash at any point leaves two copies of the old
 * or of the new value:
 * - Before a write at least two copies hold the old value. Two copies are written first,
 *   preferably those that do not hold it. So two old copies remain until two new ones are durable.
 * - A crash may leave a single copy of a value. No later value can equal it, because a sequence
 *   number found in any copy is never reused. The next write replaces this copy first.
 */
#include "engine/wal/superblock.h"

#include "base/fs/pages.h"
#include "engine/wal/record.h"
#include "engine/wal/segment.h"

#include "base/check.h"
#include "engine/paxos/member.h"

#include <errno.h>
#include <stdlib.h>

enum {
    STATE_AT_BYTES = 160,
    MEMBERS_AT_BYTES = 1700,
    HALF_COPIES = SUPERBLOCK_COPIES / 2,
    SEGMENTS_MAX = INT32_MAX, // deleted segments in a valid superblock
    ALL_COPIES = (1 << SUPERBLOCK_COPIES) - 1,
};

static const uint8_t MAGIC[8] = {'C', 'N', 'S', 'S', 'U', 'P', 'E', 'R'};

struct copy {
    bool is_valid;
    uint32_t version;
    uint64_t sequence;
    struct cs_digest digest;
    struct cs_digest parent;
};

/* ---- one copy ---------------------------------------------------------------------- */

/*
 * The lowest version that can express the contents (superblock.h). A program that does not know a
 * version refuses the directory.
 */
static uint32_t version_of(const struct superblock *superblock)
{
    bool has_learners =
        superblock->config.is_joining != 0 || !id_is_none(superblock->member);
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        has_learners = has_learners || superblock->config.named[member] != 0;
    }
    if (superblock->config.generation > 0) {
        return SUPERBLOCK_CHANGE_VERSION;
    }
    if (!id_is_none(superblock->base.origin)) {
        return SUPERBLOCK_ORIGIN_VERSION;
    }
    if (superblock->base.slot > 0) {
        return SUPERBLOCK_BASE_VERSION;
    }
    return has_learners ? SUPERBLOCK_MEMBER_VERSION : SUPERBLOCK_FORMAT_VERSION;
}

/* The config has two places, because its second part was added to a fixed layout. */
static void pack_state(uint8_t *page, const struct superblock *superblock)
{
    uint8_t state[RECORD_STATE_BYTES_MAX] = {};
    record_pack_state(state, &superblock->config, superblock->watermarks);
    memcpy(page + STATE_AT_BYTES, state, RECORD_STATE_BYTES);
    memcpy(page + MEMBERS_AT_BYTES, state + RECORD_STATE_BYTES, RECORD_MEMBERS_BYTES);
}

static bool unpack_state(const uint8_t *page, struct superblock *out)
{
    uint8_t state[RECORD_STATE_BYTES_MAX];
    memcpy(state, page + STATE_AT_BYTES, RECORD_STATE_BYTES);
    memcpy(state + RECORD_STATE_BYTES, page + MEMBERS_AT_BYTES, RECORD_MEMBERS_BYTES);
    bool is_changed = load_u32(page + SEAL_VERSION_AT) == SUPERBLOCK_CHANGE_VERSION;
    return record_unpack_state(
        view_of(state, is_changed ? sizeof state : RECORD_STATE_BYTES), &out->config,
        out->watermarks);
}

static struct cs_digest pack(uint8_t *page, const struct superblock *superblock)
{
    memset(page, 0, SUPERBLOCK_COPY_BYTES);
    uint8_t *at = page + SEAL_BODY_AT;
    field_put_u64(&at, superblock->sequence);
    field_put_digest(&at, superblock->parent);
    field_put_id(&at, superblock->incarnation);
    field_put_u64(&at, superblock->boot);
    field_put_u64(&at, superblock->floor_block);
    field_put_u64(&at, superblock->floor_segment);
    field_put_ballot(&at, superblock->promised);
    field_put_ballot(&at, superblock->accepted);
    field_put_u64(&at, superblock->decided);
    field_put_u64(&at, superblock->length);
    field_put_chain(&at, superblock->chain);
    field_put_u64(&at, superblock->token);
    CHECK(at == page + STATE_AT_BYTES);
    pack_state(page, superblock);
    at += RECORD_STATE_BYTES;
    field_put_id(&at, superblock->member);
    field_put_u64(&at, superblock->directory_id);
    field_put_u64(&at, superblock->file_id);
    for (int i = 0; i < PAXOS_LIVES_MAX; i++) {
        field_put_u64(&at, superblock->lives[i].boot);
        field_put_u64(&at, superblock->lives[i].block);
    }
    field_put_u64(&at, superblock->base.slot);
    field_put_chain(&at, superblock->base.chain);
    field_put_u64(&at, superblock->base.time_ms);
    field_put_u64(&at, superblock->deleted_segments);
    field_put_id(&at, superblock->base.origin);
    field_put_u32(&at, superblock->adoption.stage);
    field_put_u32(&at, superblock->adoption.node);
    field_put_ballot(&at, superblock->adoption.accepted);
    field_put_u64(&at, superblock->adoption.length);
    CHECK(at == page + MEMBERS_AT_BYTES);
    return seal_pack(page, MAGIC, version_of(superblock));
}

static bool unpack(const uint8_t *page, struct superblock *out)
{
    const uint8_t *at = page + SEAL_BODY_AT;
    *out = (struct superblock){.sequence = field_take_u64(&at)};
    out->parent = field_take_digest(&at);
    out->incarnation = field_take_id(&at);
    out->boot = field_take_u64(&at);
    out->floor_block = field_take_u64(&at);
    out->floor_segment = field_take_u64(&at);
    out->promised = field_take_ballot(&at);
    out->accepted = field_take_ballot(&at);
    out->decided = field_take_u64(&at);
    out->length = field_take_u64(&at);
    out->chain = field_take_chain(&at);
    out->token = field_take_u64(&at);
    bool is_valid = unpack_state(page, out);
    at += RECORD_STATE_BYTES;
    out->member = field_take_id(&at);
    out->directory_id = field_take_u64(&at);
    out->file_id = field_take_u64(&at);
    for (int i = 0; i < PAXOS_LIVES_MAX; i++) {
        out->lives[i].boot = field_take_u64(&at);
        out->lives[i].block = field_take_u64(&at);
    }
    out->base.slot = field_take_u64(&at);
    out->base.chain = field_take_chain(&at);
    out->base.time_ms = field_take_u64(&at);
    out->deleted_segments = field_take_u64(&at);
    out->base.origin = field_take_id(&at);
    out->adoption.stage = field_take_u32(&at);
    out->adoption.node = field_take_u32(&at);
    out->adoption.accepted = field_take_ballot(&at);
    out->adoption.length = field_take_u64(&at);
    // The snapshot may come from a peer (wal_adopt_base()) and reach further than this log.
    return is_valid && out->deleted_segments <= (out->base.slot > 0 ? SEGMENTS_MAX : 0);
}

static struct copy examine_copy(const uint8_t *page)
{
    const uint8_t *at = page + SEAL_DIGEST_AT;
    struct copy copy = {.version = load_u32(page + SEAL_VERSION_AT)};
    copy.digest = field_take_digest(&at);
    copy.sequence = field_take_u64(&at);
    copy.parent = field_take_digest(&at);
    copy.is_valid = seal_is_intact(page, MAGIC);
    return copy;
}

/* ---- reading ----------------------------------------------------------------------- */

/* A mask of the copies that are equal to this one, itself included. */
static uint32_t equals_of(const struct copy *copies, int index)
{
    uint32_t mask = 0;
    for (int i = 0; i < SUPERBLOCK_COPIES; i++) {
        if (copies[i].is_valid && copies[i].version == copies[index].version &&
            copies[i].sequence == copies[index].sequence &&
            field_same_digest(copies[i].digest, copies[index].digest)) {
            mask |= 1u << i;
        }
    }
    return mask;
}

/* The copy with the highest sequence among those that have an equal copy; -1 if none has. */
static int find_pair(const struct copy *copies)
{
    int best = -1;
    for (int i = 0; i < SUPERBLOCK_COPIES; i++) {
        if (copies[i].is_valid && mask_count(equals_of(copies, i)) >= HALF_COPIES &&
            (best < 0 || copies[i].sequence > copies[best].sequence)) {
            best = i;
        }
    }
    return best;
}

/*
 * False if another copy contradicts the pair: it has a different value with the same sequence, or
 * the preceding sequence but not the value that the pair names as its parent.
 */
static bool is_consistent(const struct copy *copies, int pair)
{
    for (int i = 0; i < SUPERBLOCK_COPIES; i++) {
        bool is_same = field_same_digest(copies[i].digest, copies[pair].digest);
        if (!copies[i].is_valid || is_same) {
            continue;
        }
        if (copies[i].sequence == copies[pair].sequence) {
            return false;
        }
        if (copies[i].sequence + 1 == copies[pair].sequence &&
            !field_same_digest(copies[i].digest, copies[pair].parent)) {
            return false;
        }
    }
    return true;
}

static enum superblock_status read_pages(struct superblock_file *file)
{
    const struct files *files = file->files;
    int handle = files->open_file(files->context, SUPERBLOCK_NAME, false);
    if (handle == -ENOENT) {
        return SUPERBLOCK_ABSENT;
    }
    file->error = handle < 0 ? -handle : 0;
    if (handle < 0) {
        return SUPERBLOCK_UNREADABLE;
    }
    file->handle = handle;
    file->is_open = true;
    memset(file->pages, 0, SUPERBLOCK_FILE_BYTES);
    // A copy with a bad sector is invalid; the others may suffice.
    int64_t got =
        pages_read(files, handle, file->pages, SUPERBLOCK_FILE_BYTES, 0, &file->error);
    if (got < 0) {
        file->error = (int)-got;
        return SUPERBLOCK_UNREADABLE;
    }
    return got == SUPERBLOCK_FILE_BYTES ? SUPERBLOCK_VALID : SUPERBLOCK_BROKEN;
}

enum superblock_status superblock_read(struct superblock_file *file,
                                       struct superblock *out)
{
    enum superblock_status status = read_pages(file);
    if (status != SUPERBLOCK_VALID) {
        return status;
    }
    struct copy copies[SUPERBLOCK_COPIES];
    for (int i = 0; i < SUPERBLOCK_COPIES; i++) {
        copies[i] = examine_copy(file->pages + (size_t)i * SUPERBLOCK_COPY_BYTES);
        if (copies[i].is_valid && copies[i].sequence > file->highest_sequence) {
            file->highest_sequence = copies[i].sequence;
        }
    }
    int pair = find_pair(copies);
    if (pair < 0 || !is_consistent(copies, pair)) {
        return file->error == 0 ? SUPERBLOCK_BROKEN : SUPERBLOCK_UNREADABLE;
    }
    if (copies[pair].version < SUPERBLOCK_FORMAT_VERSION ||
        copies[pair].version > SUPERBLOCK_CHANGE_VERSION) {
        return SUPERBLOCK_OTHER;
    }
    file->current_mask = equals_of(copies, pair);
    file->digest = copies[pair].digest;
    bool is_valid = unpack(file->pages + (size_t)pair * SUPERBLOCK_COPY_BYTES, out);
    if (copies[pair].version == SUPERBLOCK_ORIGIN_VERSION &&
        version_of(out) != SUPERBLOCK_ORIGIN_VERSION) {
        return SUPERBLOCK_OTHER; // this release writes the version only with an origin
    }
    return is_valid ? SUPERBLOCK_VALID : SUPERBLOCK_BROKEN;
}

/* ---- writing ----------------------------------------------------------------------- */

static int
write_copies(struct superblock_file *file, int first, int count, bool is_through)
{
    const struct files *files = file->files;
    uint64_t offset = (uint64_t)first * SUPERBLOCK_COPY_BYTES;
    size_t bytes = (size_t)count * SUPERBLOCK_COPY_BYTES;
    const uint8_t *data = file->pages + offset;
    int64_t written =
        is_through
            ? files->write_through(files->context, file->handle, data, bytes, offset)
            : files->write_at(files->context, file->handle, data, bytes, offset);
    if (written < 0) {
        return (int)-written;
    }
    return (size_t)written == bytes ? 0 : EIO;
}

/* Durably writes the copies in the mask, adjacent ones with one call. */
static int write_mask(struct superblock_file *file, uint32_t mask)
{
    for (int first = 0; first < SUPERBLOCK_COPIES; first++) {
        int count = 0;
        while (first + count < SUPERBLOCK_COPIES && (mask >> (first + count) & 1u) != 0) {
            count++;
        }
        if (count > 0) {
            int error = write_copies(file, first, count, true);
            if (error != 0) {
                return error;
            }
            first += count;
        }
    }
    return 0;
}

/* The two copies to write first: preferably those that do not hold the current value. */
static uint32_t first_half(uint32_t current_mask)
{
    uint32_t half = 0;
    for (int round = 0; round < 2; round++) {
        bool wants_current = round == 1;
        for (int i = 0; i < SUPERBLOCK_COPIES && mask_count(half) < HALF_COPIES; i++) {
            bool is_current = (current_mask >> i & 1u) != 0;
            if (is_current == wants_current) {
                half |= 1u << i;
            }
        }
    }
    return half;
}

static void pack_all(struct superblock_file *file, struct superblock *superblock)
{
    file->highest_sequence++;
    superblock->sequence = file->highest_sequence;
    superblock->parent = file->digest;
    for (int i = 0; i < SUPERBLOCK_COPIES; i++) {
        file->digest = pack(file->pages + (size_t)i * SUPERBLOCK_COPY_BYTES, superblock);
    }
}

int superblock_write(struct superblock_file *file, struct superblock *superblock)
{
    CHECK(file->is_open);
    uint32_t half = first_half(file->current_mask);
    pack_all(file, superblock);
    int error = write_mask(file, half);
    if (error == 0) {
        error = write_mask(file, ALL_COPIES & ~half);
    }
    file->current_mask = ALL_COPIES;
    return error;
}

int superblock_rewrite(struct superblock_file *file)
{
    CHECK(file->is_open);
    return write_mask(file, file->current_mask);
}

/* Records the identities of the directory and of the open file. Returns 0 or an errno. */
static int note_identities(const struct superblock_file *file,
                           struct superblock *superblock)
{
    const struct files *files = file->files;
    struct files_identity directory = {};
    struct files_identity own = {};
    int error = -files->identify(files->context, FILES_DIRECTORY, &directory);
    if (error == 0) {
        error = -files->identify(files->context, file->handle, &own);
    }
    superblock->directory_id = directory.id;
    superblock->file_id = own.id;
    return error;
}

static int fill_new(struct superblock_file *file, struct superblock *superblock)
{
    const struct files *files = file->files;
    int error = note_identities(file, superblock);
    if (error == 0) {
        pack_all(file, superblock);
        error = write_copies(file, 0, SUPERBLOCK_COPIES, false);
    }
    if (error == 0) {
        error = -files->sync_file(files->context, file->handle);
    }
    if (error == 0) {
        error =
            -files->rename_file(files->context, SUPERBLOCK_PREPARE_NAME, SUPERBLOCK_NAME);
    }
    return error;
}

/* Creates the new file under its temporary name. Returns 0 or an errno. */
static int open_new(const struct files *files, int *out_handle)
{
    int removed = files->remove_file(files->context, SUPERBLOCK_PREPARE_NAME);
    if (removed != 0 && removed != -ENOENT) {
        return -removed;
    }
    // An earlier attempt that hit a full disk may have left a file of this name. Its removal must
    // be durable before the name is reused: otherwise, after a crash, `superblock` could be the old
    // attempt instead of the new file.
    int error = removed == 0 ? -files->sync_directory(files->context) : 0;
    if (error != 0) {
        return error;
    }
    *out_handle = files->open_file(files->context, SUPERBLOCK_PREPARE_NAME, true);
    return *out_handle < 0 ? -*out_handle : 0;
}

/* Returns 0 or an errno; after an error nothing has changed. */
static int replace_file(struct superblock_file *file, struct superblock *superblock)
{
    const struct superblock_file before = *file;
    int handle = -1;
    int error = open_new(file->files, &handle);
    if (error != 0) {
        return error;
    }
    file->handle = handle;
    file->is_open = true;
    error = fill_new(file, superblock);
    if (error != 0) {
        (void)file->files->close_file(file->files->context, handle);
        *file = before;
    }
    return error;
}

int superblock_make(struct superblock_file *file, struct superblock *superblock)
{
    const struct files *files = file->files;
    const struct superblock_file before = *file;
    int error = replace_file(file, superblock);
    if (error == 0) {
        file->current_mask = ALL_COPIES;
        int closed =
            before.is_open ? files->close_file(files->context, before.handle) : 0;
        error = -files->sync_directory(files->context);
        return error == 0 ? -closed : error;
    }
    if (!before.is_open || segment_classify_error(error) == WAL_FAILED) {
        return error;
    }
    // The disk is full or too many files are open. Both may be temporary: use the existing file.
    error = note_identities(file, superblock);
    return error == 0 ? superblock_write(file, superblock) : error;
}

void superblock_init(struct superblock_file *file, const struct files *files)
{
    *file = (struct superblock_file){.files = files};
    file->pages = segment_alloc(SUPERBLOCK_FILE_BYTES);
}

void superblock_fini(struct superblock_file *file)
{
    if (file->is_open) {
        (void)file->files->close_file(file->files->context, file->handle);
    }
    free(file->pages);
    *file = (struct superblock_file){};
}
