/*
 * history_file: two files `history-N`, as a start loads them.
 *
 *   - Revisions never fall, and none is later than the state.
 *   - Every record can be read, and its new item is the old one of the key's next record, or the
 *     key's current item.
 *   - Unchanged files load completely.
 *
 *   input  a byte: +1 if the digests are renewed, +2 to edit the older file;
 *          then edits: an offset (2 bytes) and a byte
 */
#include "fuzz/input.h"

#include "base/digest.h"
#include "engine/kv/history/history.h"
#include "node/start/history_load.h"
#include "support/disk.h"
#include "unit/support/cases_rig.h"

enum {
    PAGE_BYTES = FILES_ALIGN_BYTES,
    PAGES = 6,
    USED_BYTES = 512,
    HISTORY_BYTES = 64 * 1024
};

static const struct history_limits LIMITS = {.bytes_max = HISTORY_BYTES};
static alignas(PAGE_BYTES) uint8_t content[PAGES][PAGE_BYTES];

static struct history_anchor save(const struct files *files,
                                  struct history_chain *chain,
                                  const struct kv *kv,
                                  cs_slot slot)
{
    const struct history_anchor anchor = {{1, 2}, slot, {3, 4}, kv_revision(kv)};
    const struct chain_limits limits = {.disk_bytes = UINT64_MAX, .block_bytes = 300};
    struct snapshot_worker *worker = snapshot_worker_new(files, 0);
    struct snapshot_order order;
    struct snapshot_notice notice;
    history_chain_extend(chain, kv_history(kv), &anchor);
    while (history_chain_next_order(chain, kv_history(kv), &limits, &order)) {
        CHECK(snapshot_worker_do(worker, &order, &notice));
        history_chain_take_notice(chain, &notice);
    }
    snapshot_worker_destroy(&worker);
    return anchor;
}

static void write_some(struct kv *kv)
{
    static const char *const VALUES[] = {"one", "", "three"};
    for (size_t i = 0; i < 3; i++) {
        struct operation put = OPERATION(PUT, "a");
        put.value = view_of_text(VALUES[i]);
        put.ttl_ms = i;
        CHECK(APPLY(kv, put) == CS_OK);
        CHECK(APPLY(kv, OWNED("b", "a"), OPERATION(PUT, "c")) == CS_OK);
        CHECK(i != 1 || APPLY(kv, OPERATION(DELETE, "a")) == CS_OK);
    }
}

/* As long as each block takes one page. */
static void renew_digests(void)
{
    uint64_t digest = digest_64(content[0], 56, 0);
    store_u64(content[0] + 56, digest);
    for (size_t page = 1; page < PAGES; page++) {
        uint8_t *block = content[page];
        const size_t bytes = load_u64(block + 8) % (PAGE_BYTES - 32);
        if (bytes > 0) { // the end has the link there
            store_u64(block + 16, digest_64(block + 32, bytes, 0));
        }
        digest = digest_64(block, 24, digest);
        store_u64(block + 24, digest);
    }
}

static void edit(const struct files *files, struct input *input)
{
    const uint8_t flags = input_take_byte(input);
    int handle = files->open_file(
        files->context, (flags & 2) != 0 ? "history-0000000005" : "history-0000000009",
        false);
    memset(content, 0, sizeof content);
    CHECK(files->read_at(files->context, handle, content, sizeof content, 0) >
          PAGE_BYTES);
    while (input->left_bytes > 0) {
        uint32_t at = input_take_below(input, PAGES * USED_BYTES);
        content[at / USED_BYTES][at % USED_BYTES] = input_take_byte(input);
    }
    if ((flags & 1) != 0) {
        renew_digests();
    }
    CHECK(files->write_at(files->context, handle, content, sizeof content, 0) ==
          sizeof content);
    CHECK(files->close_file(files->context, handle) == 0);
}

static struct kv_item find_next_item(const struct kv *kv, uint64_t position)
{
    const struct history *history = kv_history(kv);
    struct cs_view key = history_key(history, position);
    struct kv_item item = {};
    while (++position < history->end) {
        if (view_compare(history_key(history, position), key) == 0) {
            return history_read(history, position).old;
        }
    }
    (void)kv_get(kv, key, &item);
    return item;
}

static void check_records(const struct kv *kv)
{
    const struct history *history = kv_history(kv);
    uint64_t revision = history->floor;
    CHECK(revision <= kv_revision(kv));
    for (uint64_t position = history_find_after(history, revision);
         position < history->end; position++) {
        const struct history_record record = history_read(history, position);
        const struct kv_item next = find_next_item(kv, position);
        CHECK(record.revision >= revision && record.revision <= kv_revision(kv));
        CHECK(view_compare(record.item.value, next.value) == 0);
        revision = record.revision;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct input input = input_over(data, bytes);
    struct sim_disk *disk = sim_disk_new(1, 3 * sizeof content);
    const struct files files = sim_disk_files(disk);
    struct kv *kv = kv_new();
    struct history_chain chain = {};
    kv_keep_history(kv, LIMITS);
    write_some(kv);
    (void)save(&files, &chain, kv, 5);
    write_some(kv);
    const struct history_anchor anchor = save(&files, &chain, kv, 9);
    CHECK(chain.count == 2 && chain.absorbed == 0 &&
          chain.files[1].bytes <= sizeof content);
    edit(&files, &input);
    kv_keep_history(kv, LIMITS);
    chain = (struct history_chain){};
    history_load(&files, kv, &anchor, &chain);
    CHECK(bytes > 1 || kv_history(kv)->floor == 0);
    check_records(kv);
    kv_destroy(&kv);
    sim_disk_destroy(&disk);
    return 0;
}
