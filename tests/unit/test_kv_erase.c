/* Erasing a key's old values (V8). */
#include "base/level.h"
#include "base/work.h"
#include "engine/kv/history/history_pack.h"
#include "engine/kv/pace.h"
#include "engine/kv/records/load.h"
#include "engine/kv/records/save.h"
#include "engine/kv/store/list_page.h"
#include "protocol/wire/client_response.h"
#include "unit/support/cases_rig.h"

#include <setjmp.h>
#include <stdarg.h>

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
    struct cs_buffer items = {0};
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
    struct cs_buffer bytes = {0};
    const struct history *history = kv_history(kv);
    apply(OP_ERASE, "b", "");
    const struct history_span span = history_span_before(history, history->end, SIZE_MAX);
    history_pack(history, &span, buffer_extend(&bytes, span.bytes));
    history_unpack_begin(kv, 0);
    assert_true(history_unpack(kv, view_of_buffer(&bytes), 0, kv_revision(kv)));
    assert_true(history_unpack_end(kv));
    assert_only_b_is_erased();
    buffer_fini(&bytes);
}

static void reload(void)
{
    struct cs_buffer records = {0};
    kv_save_begin(kv, &records);
    while (kv_save_next(kv, HISTORY_BYTES) == KV_SAVE_MORE) {
    }
    kv_destroy(&kv);
    struct kv_load *load = kv_load_begin();
    assert_null(kv_load_records(load, view_of_buffer(&records)));
    assert_null(kv_load_end(&load, &kv));
    buffer_fini(&records);
}

/* The operation's key is also its idempotency key. */
static struct key_result apply_once(struct operation operation, uint64_t time_ms)
{
    const struct branch_size size = {.operation_count = 1};
    struct cs_buffer bytes = {0};
    struct response response;
    struct key_result result;
    branches_pack(
        &bytes, &(struct branches){.count = 1, .sizes = &size, .operations = &operation});
    kv_apply(kv,
             &(struct command){.op.number = OP_TXN,
                               .branches = view_of_buffer(&bytes),
                               .once = operation.key},
             time_ms, &response);
    assert_true(key_result_take(&response.results, &result));
    buffer_fini(&bytes);
    return result;
}

static void an_earlier_stored_response_loses_what_it_read(void **state)
{
    (void)state;
    const struct operation count = {.number = OP_INCR,
                                    .key = view_of_text("n"),
                                    .amount = 7};
    struct operation swap = OPERATION(PUT, "b");
    swap.flags = OPERATION_PREV;
    assert_true(view_is_text(apply_once(swap, CASES_RIG_NOW_MS).value, "new"));
    assert_true(view_is_text(apply_once(count, CASES_RIG_NOW_MS).value, "7"));
    apply(OP_ERASE, "b", "");
    apply(OP_ERASE, "b", "");
    reload();
    const struct key_result replay = apply_once(swap, CASES_RIG_NOW_MS + 1);
    assert_int_equal(replay.status, CS_UPDATED);
    assert_false(replay.has_value);
    assert_true(view_is_text(apply_once(count, CASES_RIG_NOW_MS + 1).value, "7"));
    swap.key = view_of_text("c");
    (void)apply_once(swap, CASES_RIG_NOW_MS + 1);
    assert_true(view_is_text(apply_once(swap, CASES_RIG_NOW_MS + 1).value, "new"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_a_reader_of_the_value_fails),
        TEST(a_long_history_is_erased_in_slices_but_at_once_for_readers),
        TEST(a_saved_history_stays_erased),
        TEST(an_earlier_stored_response_loses_what_it_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
