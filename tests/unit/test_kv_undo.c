/* What an undo does with each key, and what that costs (V9). commit() writes at the time 0. */
#include "engine/kv/undo/plan.h"

#include "base/text.h"
#include "base/work.h"
#include "engine/kv/history/history_pack.h"
#include "protocol/wire/branches.h"
#include "protocol/wire/txn.h"
#include "unit/support/draw.h"
#include "unit/support/txn_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { MIB = 1024 * 1024, LEASE = 7 };

static struct kv *kv;
static uint64_t now_ms;
static struct {
    struct cs_buffer text; // such as "create a, changed b"
    uint64_t work;
    uint64_t call_work_max;
    uint32_t txn_count;
} seen;

static void start_at(uint32_t level, uint64_t history_bytes)
{
    kv_destroy(&kv);
    kv = txn_rig_new(level);
    kv_keep_history(kv, (struct history_limits){.bytes_max = history_bytes});
    now_ms = 0;
}

static int start(void **state)
{
    (void)state;
    start_at(LEVEL_OWN, (uint64_t)64 * MIB);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    kv_destroy(&kv);
    buffer_fini(&seen.text);
    return 0;
}

static enum cs_status apply(struct operation operation)
{
    const struct branch_size size = {.operation_count = 1};
    struct command command = {.op = operation};
    struct cs_buffer bytes = {};
    struct response response;
    if (op_is_step(operation.number)) {
        branches_pack(
            &bytes,
            &(struct branches){.count = 1, .sizes = &size, .operations = &operation});
        command =
            (struct command){.op.number = OP_TXN, .branches = view_of_buffer(&bytes)};
    }
    kv_apply(kv, &command, now_ms, &response);
    buffer_fini(&bytes);
    return response.result.status;
}

/* Returns the revision. */
static uint64_t commit(const char *steps)
{
    char json[512];
    (void)snprintf(json, sizeof json, "{'then': [%s]}", steps);
    const struct response response = txn_rig_apply(kv, json, "");
    assert_int_equal(status_applied(response.result.status), CS_APPLIED_YES);
    return response.revision;
}

static uint64_t clear(const char *prefix)
{
    (void)apply((struct operation){.number = OP_CLEAR, .key = view_of_text(prefix)});
    return kv_revision(kv);
}

static void fill(const char *prefix, uint32_t count, const char *owner)
{
    for (uint32_t i = 0; i < count; i++) {
        char key[32];
        (void)snprintf(key, sizeof key, "%s%06u", prefix, i);
        (void)apply((struct operation){.number = OP_PUT,
                                       .key = view_of_text(key),
                                       .value = view_of_text("v"),
                                       .owner = view_of_text(owner)});
    }
}

/* All zero if it is missing. */
static struct kv_item item_of(const char *key)
{
    struct kv_item item = {};
    (void)kv_get(kv, view_of_text(key), &item);
    return item;
}

static enum cs_status write_page(const struct undo_page *page)
{
    static struct branches_storage storage;
    struct cs_buffer parts[4] = {};
    struct branches branches;
    struct response response = {};
    char reason[TXN_REASON_BYTES];
    const uint32_t count = undo_page_to_txn(page, &parts[0], &parts[1]);
    txn_pack(&parts[2],
             &(struct txn_form){.conditions = {count, view_of_buffer(&parts[0])},
                                .operations = {count, view_of_buffer(&parts[1])}});
    assert_true(txn_unpack(view_of_buffer(&parts[2]), &storage, &branches, reason));
    assert_in_range(branches.level, 0, kv_level(kv));
    branches_pack(&parts[3], &branches);
    if (count > 0) {
        seen.txn_count++;
        kv_apply(
            kv,
            &(struct command){.op.number = OP_TXN, .branches = view_of_buffer(&parts[3])},
            now_ms, &response);
    }
    for (size_t i = 0; i < 4; i++) {
        buffer_fini(&parts[i]);
    }
    return response.result.status;
}

static struct undo_page plan(const struct undo_query *query, struct cs_buffer *out)
{
    struct undo_page page;
    bool has_more = false;
    out->bytes = 0;
    for (bool is_done = false; !is_done;) {
        uint64_t work = 0;
        is_done = undo_plan(kv, query, out, &has_more, &work);
        seen.work += work;
        seen.call_work_max = work > seen.call_work_max ? work : seen.call_work_max;
    }
    assert_true(undo_page_unpack(view_of_buffer(out), &page));
    return page;
}

static void describe(const struct undo_page *page)
{
    static const char *const WORDS[UNDO_ACTIONS] = {
        "create",   "update", "delete", "changed",     "expired", "no_owner",
        "no_lease", "owning", "erased", "old_release", "lock",    "temporary"};
    struct undo_change change;
    for (struct cs_view rest = page->changes; undo_change_take(&rest, &change);) {
        text_format(&seen.text, "%s%s %.*s", seen.text.bytes > 0 ? ", " : "",
                    WORDS[change.action], (int)change.write.key.bytes,
                    (const char *)change.write.key.data);
    }
}

/* Goes through all pages, as a client does. */
static const char *run(struct undo_query query)
{
    struct cs_buffer bytes = {};
    struct cs_buffer after = {};
    seen.text.bytes = seen.work = seen.call_work_max = seen.txn_count = 0;
    query.as_of = query.as_of != 0 ? query.as_of : kv_revision(kv);
    query.until = query.until != 0 ? query.until : kv_revision(kv);
    query.time_ms = now_ms;
    for (struct undo_page page = {.has_more = true}; page.has_more;) {
        query.after = view_of_buffer(&after);
        page = plan(&query, &bytes);
        describe(&page);
        if (query.is_confirmed) {
            const enum cs_status status = write_page(&page);
            assert_true(status == CS_OK || status_applied(status) == CS_APPLIED_YES);
        }
        after.bytes = 0;
        buffer_append(&after, page.after.data, page.after.bytes);
    }
    buffer_fini(&bytes);
    buffer_fini(&after);
    buffer_append(&seen.text, "", 1);
    return (const char *)seen.text.data;
}

static const char *undo_as_of(uint64_t revision, uint64_t as_of)
{
    return run((struct undo_query){.since = revision - 1,
                                   .until = revision,
                                   .as_of = as_of,
                                   .is_confirmed = true});
}

static const char *undo(uint64_t revision)
{
    return undo_as_of(revision, 0);
}

static const char *preview(uint64_t revision)
{
    return run((struct undo_query){.since = revision - 1, .until = revision});
}

/* ---- single keys ---- */

static void a_small_undo_is_one_transaction_and_repeats_harmlessly(void **state)
{
    (void)state;
    commit("['put', 'a', '1'], ['put', 'b', '1'], ['put', 'd', '1']");
    const uint64_t wrong = commit(
        "['put', 'c', '2'], ['delete', 'b'], ['put', 'a', '2'], ['put', 'd', '2']");
    commit("['put', 'd', '3']");
    assert_string_equal(preview(wrong), "update a, create b, delete c, changed d");
    assert_string_equal(undo(wrong), "update a, create b, delete c, changed d");
    assert_int_equal(kv_revision(kv), wrong + 2);
    assert_true(view_is_text(item_of("a").value, "1"));
    assert_int_equal(item_of("b").created_revision, wrong + 2);
    assert_string_equal(undo(wrong), "changed d");
}

static void a_key_returns_with_the_time_that_it_had_left(void **state)
{
    (void)state;
    commit(
        "['put', 'long', '', {'ttl_ms': 1000}], ['put', 'short', '', {'ttl_ms': 600}]");
    now_ms = 400;
    const uint64_t deletion = clear("");
    now_ms = 600;
    assert_string_equal(undo(deletion), "create long, expired short");
    assert_int_equal(item_of("long").deadline_ms, 600 + 600);
    (void)apply((struct operation){.number = OP_TOUCH, .key = view_of_text("long")});
    assert_int_equal(item_of("long").deadline_ms, 600 + 1000);
}

static void a_key_that_its_holder_kept_renewing_has_not_expired(void **state)
{
    (void)state;
    const uint64_t good = commit("['put', 'a', '1', {'ttl_ms': 500}], ['put', 'b', '1', "
                                 "{'ttl_ms': 500}], ['put', 'c', '1', {'ttl_ms': 500}]");
    commit("['put', 'a', '2', {'ttl_ms': 500}], ['put', 'b', '2', {'ttl_ms': 500}], "
           "['delete', 'c']");
    now_ms = 400;
    (void)apply((struct operation){.number = OP_TOUCH, .key = view_of_text("a")});
    (void)apply((struct operation){.number = OP_TOUCH, .key = view_of_text("b")});
    (void)apply(
        (struct operation){.number = OP_PUT, .key = view_of_text("c"), .ttl_ms = 500});
    const uint64_t last = clear("b");
    now_ms = 600;
    assert_string_equal(
        run((struct undo_query){.since = good, .until = last, .is_confirmed = true}),
        "temporary a, create b, temporary c");
    assert_int_equal(item_of("b").deadline_ms, 600 + 499);
}

static void a_lock_does_not_return_without_its_holder(void **state)
{
    (void)state;
    commit("['put', 'l', '', {'ttl_ms': 500}], ['put', 'l/.consens-lock', '', {'owner': "
           "'l'}], ['put', 's.holders/7', '', {'ttl_ms': 500}], "
           "['put', 's/.consens-lock/7', '', {'owner': 's.holders/7'}]");
    commit("['put', 't', '', {'ttl_ms': 500}], ['put', 't/.consens-lock', '']");
    const uint64_t end =
        txn_rig_apply(
            kv,
            "{'if': [['created', 'l', '=', 1], ['created', 's.holders/7', '=', 1]], "
            "'then': [['delete', 'l'], ['delete', 's.holders/7'], ['clear', 't']]}",
            "")
            .revision;
    assert_string_equal(run((struct undo_query){.range.key = view_of_text("s.holders/"),
                                                .since = end - 1}),
                        "lock s.holders/7");
    assert_string_equal(undo(end),
                        "lock l, lock l/.consens-lock, lock s.holders/7, "
                        "lock s/.consens-lock/7, create t, create t/.consens-lock");
}

static void a_touch_is_taken_back_before_and_after_its_ttl_ends(void **state)
{
    (void)state;
    const uint64_t good = commit(
        "['put', 'a', '1'], ['put', 'b', '1'], ['put', 'c', '1', {'ttl_ms': 9000}]");
    commit("['touch', 'a', {'ttl_ms': 100}], ['touch', 'b', {'ttl_ms': 500}], "
           "['touch', 'c', {'ttl_ms': 500}]");
    kv_expire(kv, now_ms = 200);
    assert_string_equal(run((struct undo_query){.since = good, .is_confirmed = true}),
                        "create a, update b, update c");
    assert_int_equal(item_of("b").ttl_ms, 0);
    assert_int_equal(item_of("c").ttl_ms, 9000);
}

static void a_key_returns_to_its_lease_while_that_exists(void **state)
{
    (void)state;
    (void)apply(
        (struct operation){.number = OP_LEASE_GRANT, .lease = LEASE, .amount = 5000});
    commit("['put', 'a', '', {'lease': 7}], ['put', 'm/7', '', {'lease': 7}]");
    assert_string_equal(undo(clear("")), "create a, lock m/7"); // an etcd lock
    assert_int_equal(item_of("a").lease, LEASE);
    (void)apply((struct operation){.number = OP_LEASE_REVOKE, .lease = LEASE});
    assert_string_equal(undo(kv_revision(kv)), "no_lease a");
}

static void an_erased_value_is_skipped(void **state)
{
    (void)state;
    commit("['put', 'a', 'secret'], ['put', 'b', '']");
    const uint64_t deletion = clear("");
    (void)apply((struct operation){.number = OP_ERASE, .key = view_of_text("a")});
    assert_string_equal(undo(deletion), "erased a, create b");
}

/* ---- owners ---- */

static void an_owner_returns_before_its_keys_across_pages(void **state)
{
    (void)state;
    commit("['put', 'z', '', {'ttl_ms': 1000}]");
    fill("k", 2500, "z");
    const uint64_t deletion = commit("['delete', 'z']");
    assert_null(strstr(preview(deletion), "no_owner"));
    (void)undo(deletion);
    assert_int_equal(kv_item_count(kv), 2501);
    assert_int_equal(seen.txn_count, 3);
    assert_true(view_is_text(item_of("k002499").owner, "z"));
}

static void a_key_does_not_return_to_a_successor_of_its_owner(void **state)
{
    (void)state;
    commit("['put', 'leader', '', {'ttl_ms': 1000}], "
           "['put', 'url', 'A', {'owner': 'leader'}]");
    const uint64_t end = commit("['delete', 'leader']");
    commit("['put', 'leader', '', {'ttl_ms': 1000}]");
    assert_string_equal(undo(end), "no_owner url");
}

static void an_owner_that_has_returned_is_known_after_a_restart(void **state)
{
    (void)state;
    commit("['put', 'z', '', {'ttl_ms': 1000}], ['put', 'a', '', {'owner': 'z'}]");
    const uint64_t end = commit("['delete', 'z']");
    assert_string_equal(run((struct undo_query){.range.key = view_of_text("z"),
                                                .since = end - 1,
                                                .is_confirmed = true}),
                        "create z");
    const struct history *history = kv_history(kv);
    const struct history_span span =
        history_span_between(history, history->first, history->end, MIB);
    struct cs_buffer records = {};
    history_pack(history, &span, buffer_extend(&records, span.bytes));
    history_unpack_begin(kv, span.floor);
    assert_true(
        history_unpack(kv, view_of_buffer(&records), span.floor, kv_revision(kv)));
    buffer_fini(&records);
    assert_string_equal(undo(end), "create a");
}

static void an_owner_is_deleted_only_with_keys_that_go_anyway(void **state)
{
    (void)state;
    const uint64_t past = commit("['put', 'p/moved', 'old']");
    commit(
        "['put', 'p/a', ''], ['put', 'p/b', ''], ['put', 'far', '', {'owner': 'p/b'}]");
    commit("['put', 'p/moved', 'new', {'owner': 'p/a'}]");
    fill("p/k", 2500, "p/a");
    (void)run((struct undo_query){.range.key = view_of_text("p/"),
                                  .since = past,
                                  .is_confirmed = true});
    assert_int_equal(kv_item_count(kv), 3);
    assert_true(view_is_text(item_of("p/moved").value, "old"));
    assert_true(view_is_text(item_of("far").owner, "p/b"));
}

static void a_key_that_becomes_an_owner_outdates_the_page(void **state)
{
    (void)state;
    struct cs_buffer bytes = {};
    const uint64_t wrong = commit("['put', 'a', '']");
    const struct undo_page page =
        plan(&(struct undo_query){.until = wrong, .as_of = wrong, .is_confirmed = true},
             &bytes);
    commit("['put', 'late', '', {'owner': 'a'}]");
    assert_int_equal(write_page(&page), CS_NO_OWNER);
    commit("['delete', 'late'], ['put', 'a', 'new']");
    assert_int_equal(write_page(&page), CS_PRECONDITION);
    buffer_fini(&bytes);
}

/* ---- a preview binds ---- */

static void keys_that_change_after_the_preview_are_skipped(void **state)
{
    (void)state;
    const uint64_t past =
        commit("['put', 'a', '1'], ['put', 'b', '1'], ['put', 'c', '1']");
    const uint64_t shown = commit("['put', 'a', '2']");
    commit("['put', 'b', '2'], ['delete', 'c'], ['put', 'd', '2']");
    assert_string_equal(
        run((struct undo_query){.since = past, .as_of = shown, .is_confirmed = true}),
        "update a, changed b, changed c, changed d");
}

static void a_key_that_was_deleted_again_stays_deleted(void **state)
{
    (void)state;
    commit("['put', 'a', '1']");
    const uint64_t deletion = clear("a");
    commit("['put', 'a', '2']");
    const uint64_t again = clear("a");
    assert_string_equal(undo(deletion), "changed a");
    while (kv_forgotten_revision(kv) < again) {
        static const char LONG[LIMIT_KEY_BYTES - 16];
        char key[LIMIT_KEY_BYTES];
        memcpy(key + 16, LONG, sizeof LONG);
        (void)snprintf(key, 17, "k%015llu", (unsigned long long)kv_revision(kv));
        (void)apply(
            (struct operation){.number = OP_PUT, .key = view_of(key, sizeof key)});
        (void)clear("k");
    }
    assert_string_equal(undo(deletion), "changed a");
}

static void a_skip_for_an_owners_sake_outlasts_its_cause(void **state)
{
    (void)state;
    commit("['put', 'owner', ''], ['put', 'owned', '', {'owner': 'owner'}]");
    const uint64_t wrong = commit("['delete', 'owned'], ['put', 'new', '']");
    const uint64_t shown =
        commit("['delete', 'owner'], ['put', 'far', '', {'owner': 'new'}]");
    assert_string_equal(preview(wrong), "owning new, no_owner owned");
    commit("['put', 'owner', ''], ['delete', 'far']");
    assert_string_equal(undo_as_of(wrong, shown), "owning new, no_owner owned");
    assert_string_equal(undo(wrong), "delete new, no_owner owned");
}

/* ---- backups ---- */

static void a_backup_follows_the_same_rules(void **state)
{
    (void)state;
    const struct operation items[] = {
        {.key = view_of_text("a"), .owner = view_of_text("z")},
        {.key = view_of_text("z"), .ttl_ms = 900, .ttl_left_ms = 500},
        {.key = view_of_text("b"), .ttl_ms = 900, .ttl_left_ms = 100},
        {.key = view_of_text("c"), .value = view_of_text("same")}};
    struct cs_buffer changes = {};
    for (size_t i = 0; i < sizeof items / sizeof items[0]; i++) {
        undo_change_pack(&changes, &(struct undo_change){.write = items[i]});
    }
    const struct undo_page backup = {.time_ms = 1000,
                                     .changes = view_of_buffer(&changes)};
    commit("['put', 'c', 'same'], ['put', 'd', '']");
    now_ms = 1200;
    assert_string_equal(run((struct undo_query){.backup = &backup, .is_confirmed = true}),
                        "create z, create a, expired b, delete d");
    assert_int_equal(item_of("z").deadline_ms, 1200 + 500);
    buffer_fini(&changes);
}

/* ---- many keys ---- */

static bool add_to_digest(void *digest, const struct kv_item *item)
{
    const struct cs_view views[] = {item->key, item->value, item->owner};
    for (size_t i = 0; i < 3; i++) {
        *(uint64_t *)digest =
            digest_64(views[i].data, views[i].bytes, *(uint64_t *)digest + 1);
    }
    return true;
}

static uint64_t digest_keys(void)
{
    uint64_t digest = 0;
    kv_walk_from(kv, view_of(nullptr, 0), add_to_digest, &digest);
    return digest;
}

/* Every tenth key may own others. Many writes are refused, which does no harm. */
static void write_at_random(uint64_t *seed, uint32_t key_count, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        char key[16];
        char owner[16] = "";
        const uint32_t number = draw_below(seed, key_count);
        const uint32_t kind = draw_below(seed, 6);
        (void)snprintf(key, sizeof key, "%u", number);
        if (kind == 0 && number % 10 != 0) {
            (void)snprintf(owner, sizeof owner, "%u",
                           draw_below(seed, key_count) / 10 * 10);
        }
        (void)apply((struct operation){.number = kind < 4 ? OP_PUT : OP_DELETE,
                                       .key = view_of_text(key),
                                       .value = view_of("abc", kind < 4 ? kind : 0),
                                       .owner = view_of_text(owner)});
    }
}

static void a_rollback_restores_any_state(void **state)
{
    (void)state;
    for (uint64_t round = 0, seed = 1; round < 12; round++) {
        const uint32_t key_count = round % 2 == 0 ? 30 : 4000;
        start_at(LEVEL_OWN, round % 3 == 0 ? (uint64_t)64 * MIB : (uint64_t)4 * MIB);
        write_at_random(&seed, key_count, 6000);
        const uint64_t past = kv_revision(kv);
        const uint64_t digest = digest_keys();
        write_at_random(&seed, key_count, 12000);
        (void)run((struct undo_query){.since = past, .is_confirmed = true});
        assert_int_equal(digest_keys(), digest);
    }
}

static uint64_t count_work_beside(uint32_t key_count)
{
    (void)start(nullptr);
    fill("a/", key_count / 2, nullptr);
    fill("m/", 700, nullptr);
    const uint64_t deletion = clear("m/");
    fill("z/", key_count / 2, nullptr);
    (void)undo(deletion);
    assert_int_equal(kv_item_count(kv), key_count + 700);
    assert_int_equal(seen.txn_count, 1);
    return seen.work;
}

static void the_work_does_not_depend_on_other_keys(void **state)
{
    (void)state;
    const uint64_t work = count_work_beside(1000);
    assert_in_range(work, 700, 700 * 5 * WORK_OF_STEP);
    assert_in_range(count_work_beside(100000), 700, work + work / 4);
}

static void a_large_undo_takes_little_work_at_a_time(void **state)
{
    (void)state;
    fill("k", 100000, nullptr);
    (void)undo(clear("k"));
    assert_int_equal(kv_item_count(kv), 100000);
    assert_in_range(seen.call_work_max, 1, 4 * WORK_OF_TURN);
    assert_in_range(seen.work, 100000, 100000 * 20 * WORK_OF_STEP);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup(name, start)
    const struct CMUnitTest tests[] = {
        TEST(a_small_undo_is_one_transaction_and_repeats_harmlessly),
        TEST(a_key_returns_with_the_time_that_it_had_left),
        TEST(a_key_that_its_holder_kept_renewing_has_not_expired),
        TEST(a_lock_does_not_return_without_its_holder),
        TEST(a_touch_is_taken_back_before_and_after_its_ttl_ends),
        TEST(a_key_returns_to_its_lease_while_that_exists),
        TEST(an_erased_value_is_skipped),
        TEST(an_owner_returns_before_its_keys_across_pages),
        TEST(a_key_does_not_return_to_a_successor_of_its_owner),
        TEST(an_owner_that_has_returned_is_known_after_a_restart),
        TEST(an_owner_is_deleted_only_with_keys_that_go_anyway),
        TEST(a_key_that_becomes_an_owner_outdates_the_page),
        TEST(keys_that_change_after_the_preview_are_skipped),
        TEST(a_key_that_was_deleted_again_stays_deleted),
        TEST(a_skip_for_an_owners_sake_outlasts_its_cause),
        TEST(a_backup_follows_the_same_rules),
        TEST(a_rollback_restores_any_state),
        TEST(the_work_does_not_depend_on_other_keys),
        TEST(a_large_undo_takes_little_work_at_a_time),
    };
    return cmocka_run_group_tests(tests, nullptr, stop);
}
