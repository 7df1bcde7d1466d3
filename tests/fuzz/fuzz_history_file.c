/*
 * history_file: the file `history-N`, as a start loads it.
 *
 *   - Revisions never fall, and none is later than the state.
 *   - Every record can be read, and its new item is the old one of the key's next record, or the
 *     key's current item.
 *   - An unchanged file loads completely.
 *
 *   input  a byte: odd if the digests are renewed; then edits: an offset (2 bytes) and a byte
 */
#include "fuzz/input.h"

#include "base/digest.h"
#include "engine/kv/history/history.h"
#include "node/start/history_file.h"
#include "support/disk.h"
#include "unit/support/cases_rig.h"

#define NAME "history-0000000009"

enum {
    PAGE_BYTES = FILES_ALIGN_BYTES,
    PAGES = 6,
    USED_BYTES = 512,
    HISTORY_BYTES = 64 * 1024
};

static const struct history_limits LIMITS = {.bytes_max = HISTORY_BYTES};
static alignas(PAGE_BYTES) uint8_t content[PAGES][PAGE_BYTES];

static struct kv *make_state(void)
{
    static const char *const VALUES[] = {"one", "", "three"};
    struct kv *kv = kv_new();
    kv_keep_history(kv, LIMITS);
    for (size_t i = 0; i < 3; i++) {
        struct operation put = OPERATION(PUT, "a");
        put.value = view_of_text(VALUES[i]);
        put.ttl_ms = i;
        CHECK(APPLY(kv, put) == CS_OK);
        CHECK(APPLY(kv, OWNED("b", "a"), OPERATION(PUT, "c")) == CS_OK);
        CHECK(i != 1 || APPLY(kv, OPERATION(DELETE, "a")) == CS_OK);
    }
    return kv;
}

/* As long as each block takes one page. */
static void renew_digests(void)
{
    uint64_t digest = digest_64(content[0], 56, 0);
    store_u64(content[0] + 56, digest);
    for (size_t page = 1; page < PAGES; page++) {
        uint8_t *block = content[page];
        store_u64(block + 16,
                  digest_64(block + 32, load_u64(block + 8) % (PAGE_BYTES - 32), 0));
        digest = digest_64(block, 24, digest);
        store_u64(block + 24, digest);
    }
}

static void edit(const struct files *files, struct input *input)
{
    int handle = files->open_file(files->context, NAME, false);
    memset(content, 0, sizeof content);
    CHECK(files->read_at(files->context, handle, content, sizeof content, 0) >
          PAGE_BYTES);
    bool renews_digests = input_take_byte(input) % 2 == 1;
    while (input->left_bytes > 0) {
        uint32_t at = input_take_below(input, PAGES * USED_BYTES);
        content[at / USED_BYTES][at % USED_BYTES] = input_take_byte(input);
    }
    if (renews_digests) {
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
    struct kv_item item = {0};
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
    struct sim_disk *disk = sim_disk_new(1, 2 * sizeof content);
    const struct files files = sim_disk_files(disk);
    struct kv *kv = make_state();
    const struct history_saving saving = {.anchor = {{1, 2}, 9, {3, 4}, kv_revision(kv)},
                                          .until_ms = UINT64_MAX,
                                          .block_bytes = 300};
    CHECK(history_file_save(&files, kv_history(kv), &saving).bytes <= sizeof content);
    edit(&files, &input);
    kv_keep_history(kv, LIMITS);
    (void)history_file_load(&files, kv, &saving.anchor, HISTORY_BYTES);
    CHECK(bytes > 1 || kv_history(kv)->floor == 0);
    check_records(kv);
    kv_destroy(&kv);
    sim_disk_destroy(&disk);
    return 0;
}
