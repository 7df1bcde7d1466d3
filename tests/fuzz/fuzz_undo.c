/*
 * undo: the option `state` of an undo, which a client sends as a part of a backup.
 *
 *   - For any state that unpacks, the plan is a page that unpacks.
 *   - That page names only keys of the range, and no key twice.
 *
 *   input  one byte of flags, and the state (protocol/wire/undo.h)
 */
#include "fuzz/input.h"

#include "engine/kv/undo/plan.h"

static struct kv *new_store(void)
{
    static const char *const KEYS[] = {"a", "p/a", "p/b", "p/c", "z"};
    struct kv *kv = kv_new();
    struct response response;
    kv_raise_level(kv, LEVEL_OWN);
    for (size_t i = 0; i < sizeof KEYS / sizeof *KEYS; i++) {
        const struct command put = {.op = {.number = OP_PUT,
                                           .key = view_of_text(KEYS[i]),
                                           .owner = view_of_text(i == 2 ? "p/a" : "")}};
        kv_apply(kv, &put, 0, &response);
    }
    return kv;
}

static bool has_key(struct cs_view changes, struct cs_view key)
{
    struct undo_change change;
    bool is_found = false;
    while (!is_found && undo_change_take(&changes, &change)) {
        is_found = view_compare(change.write.key, key) == 0;
    }
    return is_found;
}

static void check_page(struct cs_view bytes, struct cs_view prefix)
{
    struct undo_page page;
    struct undo_change change;
    CHECK(undo_page_unpack(bytes, &page));
    while (undo_change_take(&page.changes, &change)) {
        CHECK(view_begins_with(change.write.key, prefix));
        CHECK(!has_key(page.changes, change.write.key));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct input input = input_over(data, bytes);
    const uint8_t flags = input_take_byte(&input);
    struct undo_page backup;
    if (!undo_page_unpack(input_take(&input, bytes), &backup)) {
        return 0;
    }
    struct kv *kv = new_store();
    const struct undo_query query = {.range.key = view_of_text("p/"),
                                     .until = kv_revision(kv),
                                     .backup = &backup,
                                     .as_of = kv_revision(kv),
                                     .is_confirmed = (flags & 1) != 0,
                                     .only_frees = (flags & 2) != 0};
    struct cs_buffer page = {};
    bool has_more = false;
    uint64_t work = 0;
    CHECK(undo_plan(kv, &query, &page, &has_more, &work));
    check_page(view_of_buffer(&page), query.range.key);
    buffer_fini(&page);
    kv_destroy(&kv);
    return 0;
}
