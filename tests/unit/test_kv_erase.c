/* Erasing old values from the history (V8) and stored responses (V12), also by Defragment (N7). */
#define _GNU_SOURCE 1 // NOLINT: memmem
#include "base/level.h"
#include "base/work.h"
#include "engine/kv/erasure.h"
#include "engine/kv/history/history_pack.h"
#include "engine/kv/pace.h"
#include "engine/kv/records/load.h"
#include "engine/kv/records/save.h"
#include "engine/kv/store/list_page.h"
#include "protocol/wire/client_response.h"
#include "unit/support/cases_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { HISTORY_BYTES = 16 * 1024 * 1024, SLICE_WORK = 1000 };

static struct kv *kv;

static void apply(uint32_t number, const char *key, const char *value)
{
    struct response response;
    const struct command command = {
        .op = {.number = number, .key = view_of_text(key), .value = view_of_text(value)}};
    kv_apply(kv, &command, CASES_RIG_NOW_MS, &response);
}

/* Revision 3 has a=first, b=secret and c=third. Then all three are overwritten. */
static int start(void **state)
{
    (void)state;
    kv = kv_new();
    kv_raise_level(kv, LEVEL_OWN);
    kv_keep_history(kv, (struct history_limits){.bytes_max = HISTORY_BYTES});
    apply(OP_PUT, "a", "first");
    apply(OP_PUT, "b", "secret");
    apply(OP_PUT, "c", "third");
    apply(OP_PUT, "a", "new");
    apply(OP_PUT, "b", "new");
    apply(OP_PUT, "c", "new");
    return 0;
}

static int stop(void **state)
{
    (void)state;
    kv_destroy(&kv);
    return 0;
}

static enum scan_state scan(const char *prefix, struct listing listing)
{
    const struct page_query query = {.range.key = view_of_text(prefix),
                                     .listing = listing,
                                     .bytes_max = LIMIT_LIST_BYTES};
    struct cs_buffer items = {};
    struct list_page page;
    struct page_scan *running = page_scan_new(kv, &query, 3, &items);
    const enum scan_state result = page_scan_continue(running, UINT32_MAX, &page);
    page_scan_destroy(&running);
    buffer_fini(&items);
    return result;
}

static void assert_only_b_is_erased(void)
{
    const struct history *history = kv_history(kv);
    const struct listing all = {.limit = 3};
    assert_int_equal(scan("b", all), SCAN_ERASED);
    assert_int_equal(scan("", all), SCAN_ERASED);
    assert_int_equal(scan("a", all), SCAN_DONE);
    assert_int_equal(scan("c", all), SCAN_DONE);
    assert_int_equal(scan("", (struct listing){.limit = 1}), SCAN_DONE);
    assert_int_equal(scan("", (struct listing){.limit = 3, .keys_only = true}),
                     SCAN_DONE);
    const struct history_record put =
        history_read(history, history_find_after(history, 1));
    const struct history_record next =
        history_read(history, history_find_after(history, 4));
    assert_true(put.is_value_erased && put.item.value.bytes == 0);
    assert_true(next.is_old_value_lost && next.old.value.bytes == 0);
    assert_true(view_is_text(next.item.value, "new"));
    assert_int_equal(history_oldest_readable(history), 0);
}

static void only_a_reader_of_the_value_fails(void **state)
{
    (void)state;
    const struct history *history = kv_history(kv);
    const struct cs_view memory =
        history_read_old(history, history_find_after(history, 4)).old.value;
    assert_true(view_is_text(memory, "secret"));
    apply(OP_ERASE, "b", "");
    assert_int_equal(kv_revision(kv), 6);
    assert_only_b_is_erased();
    assert_memory_equal(memory.data, "\0\0\0\0\0\0", memory.bytes);
    apply(OP_DELETE, "b", "");
    assert_true(
        view_is_text(history_read_old(history, history->end - 1).old.value, "new"));
}

static void a_long_history_is_erased_in_slices_but_at_once_for_readers(void **state)
{
    (void)state;
    const struct history *history = kv_history(kv);
    assert_int_equal(cases_rig_fill(kv, OPERATION(PUT, "z"), 20000), CS_OK);
    apply(OP_DELETE, "b", "");
    kv_mark_after(kv, SLICE_WORK);
    uint64_t before = kv_work(kv);
    apply(OP_ERASE, "b", "");
    assert_true(kv_needs_sweep(kv));
    for (bool is_done = false; !is_done; kv_sweep(kv, SLICE_WORK)) {
        is_done = !kv_needs_sweep(kv);
        assert_in_range(kv_work(kv) - before, 1, 2 * SLICE_WORK);
        assert_true(history_read_old(history, history->end - 1).is_old_value_erased);
        before = kv_work(kv);
    }
}

static void a_saved_history_stays_erased(void **state)
{
    (void)state;
    struct cs_buffer bytes = {};
    const struct history *history = kv_history(kv);
    apply(OP_ERASE, "b", "");
    const struct history_span span =
        history_span_between(history, history->first, history->end, SIZE_MAX);
    history_pack(history, &span, buffer_extend(&bytes, span.bytes));
    history_unpack_begin(kv, 0);
    assert_true(history_unpack(kv, view_of_buffer(&bytes), 0, kv_revision(kv)));
    assert_true(history_unpack_end(kv));
    assert_only_b_is_erased();
    buffer_fini(&bytes);
}

/* Ends the running save, and loads its records. Returns whether they have the text. */
static bool finish_save(struct cs_buffer *records, const char *text, struct kv **out_kv)
{
    enum kv_save_step step = KV_SAVE_MORE;
    while (step == KV_SAVE_MORE) {
        step = kv_save_next(kv, HISTORY_BYTES);
    }
    assert_int_equal(step, KV_SAVE_DONE);
    struct kv_load *load = kv_load_begin();
    assert_null(kv_load_records(load, view_of_buffer(records)));
    assert_null(kv_load_end(&load, out_kv));
    const bool has_text = memmem(records->data, records->bytes, text, strlen(text));
    buffer_fini(records);
    return has_text;
}

/* Goes on with the state from a new snapshot. Returns whether that has the text. */
static bool reload(const char *text)
{
    struct cs_buffer records = {};
    struct kv *loaded = nullptr;
    kv_save_begin(kv, &records);
    const bool has_text = finish_save(&records, text, &loaded);
    kv_destroy(&kv);
    kv = loaded;
    return has_text;
}

/* Returns the last result. */
static struct key_result
apply_all_once(const char *once, const struct operation *operations, uint32_t count)
{
    const struct branch_size size = {.operation_count = count};
    struct cs_buffer bytes = {};
    struct response response;
    struct key_result result = {};
    branches_pack(
        &bytes, &(struct branches){.count = 1, .sizes = &size, .operations = operations});
    kv_apply(kv,
             &(struct command){.op.number = OP_TXN,
                               .branches = view_of_buffer(&bytes),
                               .once = view_of_text(once)},
             CASES_RIG_NOW_MS, &response);
    for (uint32_t i = 0; i < count; i++) {
        assert_true(key_result_take(&response.results, &result));
    }
    buffer_fini(&bytes);
    return result;
}

static struct key_result apply_once(const char *once, struct operation operation)
{
    return apply_all_once(once, &operation, 1);
}

static struct operation swap(const char *key)
{
    return (struct operation){.number = OP_PUT,
                              .key = view_of_text(key),
                              .flags = OPERATION_PREV};
}

static bool is_lost(struct key_result result)
{
    return key_result_is_dropped(&result) && !result.has_value;
}

static void stored_responses_lose_the_values_of_the_erased_key(void **state)
{
    (void)state;
    const struct operation count = {.number = OP_INCR,
                                    .key = view_of_text("n"),
                                    .amount = 7};
    const struct operation both[] = {OPERATION(GET, "a"), OPERATION(GET, "b")};
    const struct operation add[] = {OPERATION(GET, "b"), OPERATION(ADD, "q")};
    const struct operation list = OPERATION(LIST, "b");
    apply(OP_PUT, "b", "hunter2");
    assert_true(view_is_text(apply_all_once("both", both, 2).value, "hunter2"));
    assert_int_equal(apply_once("list", list).item_count, 1);
    assert_int_equal(apply_all_once("add", add, 2).value.bytes, 1 + ADDED_NAME_BYTES);
    assert_true(view_is_text(apply_once("swap", swap("b")).value, "hunter2"));
    assert_true(view_is_text(apply_once("other", swap("c")).value, "new"));
    assert_true(view_is_text(apply_once("count", count).value, "7"));
    assert_true(reload("hunter2"));
    kv_note_slot(kv, 77);
    apply(OP_ERASE, "b", "");
    assert_false(reload("hunter2"));
    assert_int_equal(kv_erased_slot(kv), 77);
    assert_true(is_lost(apply_all_once("both", both, 2)));
    assert_true(is_lost(apply_once("list", list)));
    assert_true(is_lost(apply_once("swap", swap("b"))));
    assert_int_equal(apply_once("swap", swap("b")).status, CS_UPDATED);
    assert_int_equal(apply_all_once("add", add, 2).value.bytes, 1 + ADDED_NAME_BYTES);
    assert_true(view_is_text(apply_once("other", swap("c")).value, "new"));
    assert_true(view_is_text(apply_once("count", count).value, "7"));
    apply(OP_ERASE, "n", "");
    assert_true(is_lost(apply_once("count", count)));
}

static void below_level_8_a_replay_only_hides_them(void **state)
{
    (void)state;
    kv_destroy(&kv);
    kv = kv_new();
    kv_raise_level(kv, LEVEL_ERASE);
    apply(OP_PUT, "b", "hunter2");
    assert_true(view_is_text(apply_once("swap", swap("b")).value, "hunter2"));
    apply(OP_ERASE, "b", "");
    assert_true(reload("hunter2"));
    kv_raise_level(kv, LEVEL_WHOLE_ERASE);
    assert_true(is_lost(apply_once("swap", swap("b"))));
    apply(OP_ERASE, "b", "");
    assert_false(reload("hunter2"));
}

static void many_responses_are_erased_in_slices_during_a_save(void **state)
{
    (void)state;
    enum { RESPONSES = 3000 };
    struct cs_buffer records = {};
    struct kv *before = nullptr;
    for (int i = 0; i < RESPONSES; i++) {
        char once[16];
        (void)snprintf(once, sizeof once, "%d", i);
        apply(OP_PUT, "b", "hunter2");
        (void)apply_once(once, swap("b"));
    }
    kv_save_begin(kv, &records);
    for (int round = 0; round < 2; round++) { // the second meets the replaced entries
        kv_mark_after(kv, SLICE_WORK);
        apply(OP_ERASE, "b", "");
        assert_true(kv_needs_sweep(kv));
        while (kv_needs_sweep(kv)) {
            const uint64_t work = kv_work(kv);
            kv_sweep(kv, SLICE_WORK);
            assert_in_range(kv_work(kv) - work, 1, 3 * SLICE_WORK);
            assert_int_equal(kv_save_next(kv, 1), KV_SAVE_MORE);
        }
    }
    assert_true(finish_save(&records, "hunter2", &before));
    kv_destroy(&before);
    assert_false(reload("hunter2"));
}

static void compact_and_defragment(uint64_t mark, uint64_t slot)
{
    struct response response;
    kv_note_slot(kv, slot);
    kv_apply(kv, &(struct command){.op = {.number = OP_COMPACT, .amount = (int64_t)mark}},
             CASES_RIG_NOW_MS, &response);
    apply(OP_DEFRAGMENT, "", "");
}

static void defragment_erases_what_was_replaced_up_to_the_mark(void **state)
{
    (void)state;
    const struct listing all = {.limit = 3};
    compact_and_defragment(5, 10);
    assert_int_equal(scan("a", all), SCAN_ERASED);
    assert_int_equal(scan("b", all), SCAN_ERASED);
    assert_int_equal(scan("c", all), SCAN_DONE);
    assert_true(reload("new"));
    compact_and_defragment(5, 11);
    assert_int_equal(kv_erased_slot(kv), 10);
    (void)apply_once("at the mark", swap("a"));
    (void)apply_once("later", swap("b"));
    compact_and_defragment(7, 12);
    assert_int_equal(kv_erased_slot(kv), 12);
    assert_true(is_lost(apply_once("at the mark", swap("a"))));
    assert_true(view_is_text(apply_once("later", swap("b")).value, "new"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_a_reader_of_the_value_fails),
        TEST(a_long_history_is_erased_in_slices_but_at_once_for_readers),
        TEST(a_saved_history_stays_erased),
        TEST(stored_responses_lose_the_values_of_the_erased_key),
        TEST(below_level_8_a_replay_only_hides_them),
        TEST(many_responses_are_erased_in_slices_during_a_save),
        TEST(defragment_erases_what_was_replaced_up_to_the_mark),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
