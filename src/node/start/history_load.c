#include "node/start/history_load.h"

#include "base/extremes.h"
#include "engine/kv/history/history_pack.h"
#include "engine/replica/inspect.h"

struct found_block {
    cs_slot slot; // of its file
    struct history_block block;
    uint64_t last_revision; // the floor of the next newer block
};

struct search { // from the snapshot back in time
    const struct files *files;
    struct history_chain *chain;
    struct cs_buffer blocks; // of struct found_block, the newest first
    uint64_t link;           // to the next file
    uint64_t reached;        // the blocks have the changes after this revision
    uint64_t floor;          // the highest at the end of any file
    enum history_loss loss;  // if `reached` stays above `floor`
};

static void add_block(struct search *search, cs_slot slot, struct history_block block)
{
    const struct found_block found = {slot, block, search->reached};
    buffer_append(&search->blocks, &found, sizeof found);
    search->reached = block.floor;
}

/* Lists the blocks of the file that the link leads to. False: it is damaged. */
static bool list_blocks(struct search *search, struct history_reader *reader)
{
    const struct history_block *block = &reader->block;
    while (history_reader_next(reader)) {
        if (block->records_bytes == 0) {
            search->link = block->records_digest;
            search->floor = larger(search->floor, block->floor);
            // Revisions without a record were skipped by a jump (M8).
            if (search->link == HISTORY_LINK_NONE && block->floor < search->reached) {
                add_block(search, reader->anchor.slot, *block);
            }
            return true;
        }
        if (block->floor > search->reached) {
            return false;
        }
        add_block(search, reader->anchor.slot, *block);
    }
    return false;
}

static void visit_file(struct search *search, cs_slot slot)
{
    struct history_reader reader;
    if (!history_reader_open(&reader, search->files, slot)) {
        search->loss = HISTORY_LOSS_DAMAGE;
    } else if (history_file_link(&reader.anchor) == search->link) {
        search->link = HISTORY_LINK_BROKEN;
        search->loss =
            list_blocks(search, &reader) ? HISTORY_LOSS_MISSING : HISTORY_LOSS_DAMAGE;
        const int64_t bytes =
            search->files->size_of(search->files->context, reader.handle);
        history_chain_prepend(
            search->chain,
            &(struct chain_file){.anchor = reader.anchor,
                                 .bytes = bytes > 0 ? (uint64_t)bytes : 1});
    }
    history_reader_close(&reader);
}

/* The highest of the slots that is below `end`; 0: there is none. */
static cs_slot find_below(struct cs_view slots, cs_slot end)
{
    cs_slot found = 0;
    for (size_t at = 0; at < slots.bytes; at += sizeof found) {
        cs_slot slot = 0;
        memcpy(&slot, slots.data + at, sizeof slot);
        found = slot < end ? larger(found, slot) : found;
    }
    return found;
}

/* The snapshot's own file is part of the chain even if it has no change above the floor. */
static void follow_links(struct search *search, cs_slot last)
{
    struct cs_buffer slots = {};
    history_file_list(search->files, &slots);
    cs_slot slot = find_below(view_of_buffer(&slots), last + 1);
    search->loss = slot > 0 ? HISTORY_LOSS_MISSING : HISTORY_LOSS_NO_FILE;
    while (slot > 0 && search->chain->count < HISTORY_CHAIN_FILES_MAX - 1 &&
           (slot == last || search->reached > search->floor)) {
        visit_file(search, slot);
        slot = find_below(view_of_buffer(&slots), slot);
    }
    buffer_fini(&slots);
}

static bool
load_block(const struct search *search, const struct found_block *found, struct kv *kv)
{
    struct history_reader reader;
    struct cs_view records;
    const bool is_loaded =
        history_reader_open(&reader, search->files, found->slot) &&
        history_reader_read(&reader, &found->block, &records) &&
        history_unpack(kv, records, found->block.floor, found->last_revision);
    history_reader_close(&reader);
    return is_loaded;
}

/* A bad block leaves a gap, so the history begins again after it. */
static void begin_after_gap(struct search *search, struct kv *kv, uint64_t revision)
{
    history_unpack_begin(kv, revision);
    search->reached = revision;
    search->loss = HISTORY_LOSS_DAMAGE;
}

static void load_blocks(struct search *search, struct kv *kv)
{
    const uint64_t floor =
        smaller(larger(search->floor, search->reached), kv_revision(kv));
    history_unpack_begin(kv, floor);
    for (size_t at = search->blocks.bytes; at > 0; at -= sizeof(struct found_block)) {
        struct found_block found;
        memcpy(&found, search->blocks.data + at - sizeof found, sizeof found);
        if (found.last_revision > floor && !load_block(search, &found, kv)) {
            begin_after_gap(search, kv, found.last_revision);
        }
    }
    if (!history_unpack_end(kv)) {
        begin_after_gap(search, kv, kv_revision(kv));
    }
}

static void remove_others(const struct files *files, const struct history_chain *chain)
{
    cs_slot slots[HISTORY_CHAIN_FILES_MAX];
    for (uint32_t i = 0; i < chain->count; i++) {
        slots[i] = chain->files[i].anchor.slot;
    }
    history_file_keep_only(files, view_of(slots, chain->count * sizeof *slots));
}

void history_load(const struct files *files,
                  struct kv *kv,
                  const struct history_anchor *anchor,
                  struct history_chain *out_chain)
{
    if (kv != nullptr) {
        struct search search = {.files = files,
                                .chain = out_chain,
                                .link = history_file_link(anchor),
                                .reached = anchor->revision};
        follow_links(&search, anchor->slot);
        load_blocks(&search, kv);
        buffer_fini(&search.blocks);
        for (uint32_t i = 1; i < out_chain->count; i++) {
            out_chain->files[i].floor = out_chain->files[i - 1].anchor.revision;
        }
        out_chain->revision = anchor->revision;
        out_chain->loss = search.reached > search.floor ? search.loss : HISTORY_LOSS_NONE;
        out_chain->lost_revision = kv_history(kv)->floor;
    }
    remove_others(files, out_chain);
}

void history_load_replica(const struct files *files, struct replica *replica)
{
    const struct wal_base base = replica_next_base(replica);
    const struct history_anchor anchor = {
        .cluster_id = paxos_config_of(replica_core(replica))->cluster_id,
        .slot = base.slot,
        .chain = base.chain,
        .revision = kv_revision(replica_state(replica))};
    history_load(files, replica_loaded_state(replica), &anchor,
                 replica_loaded_chain(replica));
}
