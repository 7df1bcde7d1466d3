/*
 * Removed keys: watchers that were away find them, also after a restart, or learn that some are
 * missing.
 */
#include "base/limits.h"
#include "engine/kv/records/load.h"
#include "engine/kv/records/save.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct kv *kv;

static int start(void **state)
{
    (void)state;
    kv = kv_new();
    return 0;
}

static int stop(void **state)
{
    (void)state;
    kv_destroy(&kv);
    return 0;
}

/* Returns the revision after it. */
static uint64_t apply(uint32_t operation, const char *key)
{
    const struct command command = {.op.number = operation, .op.key = view_of_text(key)};
    struct response response;
    kv_apply(kv, &command, 1000, &response);
    assert_int_equal(status_applied(response.result.status), CS_APPLIED_YES);
    return response.revision;
}

static void assert_next(const char *from, const char *key)
{
    struct kv_deletion found;
    assert_true(kv_next_deletion(kv, view_of_text(from), &found));
    assert_int_equal(found.key.bytes, strlen(key));
    assert_memory_equal(found.key.data, key, found.key.bytes);
    assert_int_equal(found.reason, REASON_DELETED);
}

static void assert_none(const char *from)
{
    struct kv_deletion found;
    assert_false(kv_next_deletion(kv, view_of_text(from), &found));
}

static void removed_keys_are_found_in_order_until_they_are_there_again(void **state)
{
    (void)state;
    const char *const keys[] = {"b", "a", "c"};
    for (size_t i = 0; i < 3; i++) {
        (void)apply(OP_PUT, keys[i]);
        (void)apply(OP_DELETE, keys[i]);
    }
    assert_next("", "a");
    assert_next("a", "a");
    assert_next("aa", "b");
    assert_none("d");
    (void)apply(OP_PUT, "b");
    assert_next("aa", "c");
    assert_int_equal(kv_forgotten_revision(kv), 0);
}

static void the_oldest_are_forgotten_and_it_is_known_up_to_where(void **state)
{
    (void)state;
    char key[LIMIT_KEY_BYTES + 1];
    uint64_t last = 0;
    for (int i = 0; i <= LIMIT_DELETIONS_BYTES / LIMIT_KEY_BYTES; i++) {
        (void)snprintf(key, sizeof key, "%0*d", LIMIT_KEY_BYTES, i);
        (void)apply(OP_PUT, key);
        last = apply(OP_DELETE, key);
    }
    uint64_t forgotten = kv_forgotten_revision(kv);
    assert_true(forgotten > 0 && forgotten < last / 4);
    struct kv_deletion found;
    assert_true(kv_next_deletion(kv, view_of(NULL, 0), &found));
    assert_int_equal(found.revision, forgotten + 2);
}

/* As a restart does it. */
static void save_and_load(void)
{
    struct cs_buffer records = {0};
    struct kv_load *load = kv_load_begin();
    kv_save_begin(kv, &records);
    assert_int_equal(kv_save_next(kv, SIZE_MAX), KV_SAVE_DONE);
    kv_destroy(&kv);
    assert_null(kv_load_records(load, view_of_buffer(&records)));
    assert_null(kv_load_end(&load, &kv));
    buffer_fini(&records);
}

static void a_restart_forgets_none(void **state)
{
    (void)state;
    (void)apply(OP_PUT, "a");
    (void)apply(OP_DELETE, "a");
    kv_raise_level(kv, LEVEL_FIRST);
    save_and_load();
    assert_next("", "a");
    assert_int_equal(kv_forgotten_revision(kv), 0);
}

static void a_state_that_does_not_speak_of_them_may_lack_some(void **state)
{
    (void)state;
    (void)apply(OP_PUT, "a");
    uint64_t revision = apply(OP_DELETE, "a");
    save_and_load(); // for members of an earlier release, which cannot read it otherwise
    assert_none("");
    assert_int_equal(kv_forgotten_revision(kv), revision);
}

static void a_new_cluster_knows_nothing_of_the_old_ones_watchers(void **state)
{
    (void)state;
    (void)apply(OP_PUT, "a");
    (void)apply(OP_DELETE, "a");
    kv_leave_cluster(kv, 1000, 1000);
    assert_none("");
    assert_int_equal(kv_forgotten_revision(kv), kv_revision(kv) - 1);
}

int main(void)
{
#define ON_KV(test) cmocka_unit_test_setup_teardown(test, start, stop)
    const struct CMUnitTest tests[] = {
        ON_KV(removed_keys_are_found_in_order_until_they_are_there_again),
        ON_KV(the_oldest_are_forgotten_and_it_is_known_up_to_where),
        ON_KV(a_restart_forgets_none),
        ON_KV(a_state_that_does_not_speak_of_them_may_lack_some),
        ON_KV(a_new_cluster_knows_nothing_of_the_old_ones_watchers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
