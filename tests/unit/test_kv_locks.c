/* Only its fencing token, its TTL or a break ends a lock (K18 to K20). */
#include "engine/kv/kv.h"

#include "base/level.h"
#include "engine/kv/pace.h"
#include "engine/service/keys/lock_txn.h"
#include "protocol/api/lock.h"
#include "protocol/wire/branches.h"
#include "protocol/wire/command.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { NOW_MS = 1000, TTL_MS = 30000 };

#define LOCK        "locks/a"
#define MARKER      LOCK "/" LOCK_MARKER
#define SEAT        LOCK LOCK_SEATS "7"
#define SEAT_MARKER MARKER "/7"

#define OP(NAME, name, ...)                                                              \
    ((struct operation){.number = OP_##NAME, .key = view_of_text(name), __VA_ARGS__})

static struct kv *kv;
static struct response response;

static int set_up([[maybe_unused]] void **state)
{
    kv = kv_new();
    kv_raise_level(kv, LEVEL_GUARDED_LOCKS);
    return 0;
}

static int tear_down([[maybe_unused]] void **state)
{
    kv_destroy(&kv);
    return 0;
}

/* 0: the key does not exist. */
static uint64_t token_of(const char *key)
{
    struct kv_item item = {};
    (void)kv_get(kv, view_of_text(key), &item);
    return item.created_revision;
}

static uint64_t ttl_of(const char *key)
{
    struct kv_item item = {};
    assert_int_equal(kv_get(kv, view_of_text(key), &item), CS_OK);
    return item.ttl_ms;
}

/* Applies the command in the form that the log gives it. */
static enum cs_status apply(struct command command)
{
    struct cs_buffer packed = {};
    struct command logged;
    command_pack(&packed, &command);
    struct reader reader = reader_over(view_of_buffer(&packed), true);
    assert_true(command_unpack(&reader, &logged));
    kv_apply(kv, &logged, NOW_MS, &response);
    while (kv_needs_sweep(kv) || kv_is_applying(kv)) {
        kv_sweep(kv, UINT32_MAX);
        kv_mark_after(kv, 1);
        if (kv_is_applying(kv)) {
            kv_continue(kv, &response);
        }
    }
    buffer_fini(&packed);
    return response.result.status;
}

static enum cs_status run(struct operation operation)
{
    return apply((struct command){.op = operation});
}

static enum cs_status run_fenced(struct operation operation, const char *fence)
{
    return apply((struct command){.op = operation,
                                  .fence = view_of_text(fence),
                                  .fence_created = token_of(fence)});
}

static enum cs_status run_txn(struct branches branches)
{
    struct cs_buffer packed = {};
    branches.count = 1;
    branches.sizes = &branches.total;
    branches_pack(&packed, &branches);
    const enum cs_status status =
        apply((struct command){.op.number = OP_TXN, .branches = view_of_buffer(&packed)});
    buffer_fini(&packed);
    return status;
}

/* In the form of etcd's API, which may pause. */
static enum cs_status run_guarded(struct operation operation)
{
    return run_txn((struct branches){.guards = &(struct guard){},
                                     .operations = &operation,
                                     .total.operation_count = 1});
}

static enum cs_status acquire(struct operation put)
{
    struct cs_buffer storage = {};
    const struct command command = {.op = put, .condition = COMMAND_IF_ABSENT};
    const enum cs_status status = apply(lock_txn_of(&command, kv_level(kv), &storage));
    buffer_fini(&storage);
    return status;
}

static void hold_lock_and_seat(void)
{
    assert_int_equal(acquire(OP(PUT, LOCK, .ttl_ms = TTL_MS)), CS_OK);
    assert_int_equal(run(OP(PUT, SEAT, .ttl_ms = TTL_MS)), CS_CREATED);
    assert_int_equal(run(OP(PUT, SEAT_MARKER, .owner = view_of_text(SEAT))), CS_CREATED);
}

static void hold_owned_lock(void)
{
    assert_int_equal(run(OP(PUT, "host", .ttl_ms = TTL_MS)), CS_CREATED);
    assert_int_equal(acquire(OP(PUT, LOCK, .owner = view_of_text("host"))), CS_OK);
    assert_int_not_equal(token_of(MARKER), 0);
}

static void grant_lease(uint64_t id)
{
    assert_int_equal(run(OP(LEASE_GRANT, "", .amount = TTL_MS, .lease = id)), CS_CREATED);
}

static void no_write_without_the_token_reaches_a_lock([[maybe_unused]] void **state)
{
    static const char *const KEYS[] = {LOCK, MARKER, SEAT, SEAT_MARKER};
    hold_lock_and_seat();
    grant_lease(7);
    assert_int_equal(run(OP(PUT, "other")), CS_CREATED);
    const uint64_t revision = kv_revision(kv);
    for (size_t i = 0; i < sizeof KEYS / sizeof *KEYS; i++) {
        const struct operation writes[] = {OP(PUT, KEYS[i]),
                                           OP(PUT, KEYS[i], .flags = OPERATION_KEEPS),
                                           OP(PUT, KEYS[i], .lease = 7),
                                           OP(DELETE, KEYS[i]),
                                           OP(INCR, KEYS[i], .amount = 1),
                                           OP(TOUCH, KEYS[i]),
                                           OP(TOUCH, KEYS[i], .ttl_ms = 1)};
        for (size_t k = 0; k < sizeof writes / sizeof *writes; k++) {
            const struct operation both[] = {OP(PUT, "other"), writes[k]};
            assert_int_equal(run(writes[k]), CS_LOCKED);
            assert_int_equal(run_fenced(writes[k], "other"), CS_LOCKED);
            assert_int_equal(run_txn((struct branches){.operations = both,
                                                       .total.operation_count = 2}),
                             CS_LOCKED);
        }
        assert_int_equal(run_guarded(OP(DELETE, KEYS[i])), CS_LOCKED);
    }
    assert_int_equal(kv_revision(kv), revision);
}

static void
only_the_created_revision_of_the_lock_is_its_token([[maybe_unused]] void **state)
{
    hold_lock_and_seat();
    assert_int_equal(run_fenced(OP(DELETE, LOCK), MARKER),
                     CS_LOCKED); // the same revision
    assert_int_equal(run_fenced(OP(DELETE, SEAT), LOCK), CS_LOCKED);
    assert_int_equal(apply((struct command){.op = OP(DELETE, LOCK),
                                            .once = view_of_text("a txn"),
                                            .condition = COMMAND_IF_REVISION,
                                            .condition_revision = token_of(LOCK)}),
                     CS_LOCKED);
    assert_int_equal(
        apply((struct command){.op = OP(PUT, LOCK), .condition = COMMAND_IF_ABSENT}),
        CS_PRECONDITION);
    assert_int_equal(run_fenced(OP(TOUCH, SEAT_MARKER, .ttl_ms = TTL_MS), SEAT), CS_OK);
    assert_int_equal(run_fenced(OP(DELETE, SEAT), SEAT), CS_DELETED);
    assert_int_equal(run_fenced(OP(DELETE, LOCK), LOCK), CS_DELETED);
    assert_int_equal(kv_item_count(kv), 0);
}

static void a_clear_skips_locks_at_any_pace([[maybe_unused]] void **state)
{
    static const char *const PLAIN[] = {"locks/0", LOCK "/data", LOCK "/more", "locks/z"};
    hold_lock_and_seat();
    for (int form = 0; form < 3; form++) {
        for (size_t i = 0; i < sizeof PLAIN / sizeof *PLAIN; i++) {
            assert_int_equal(run(OP(PUT, PLAIN[i], .ttl_ms = TTL_MS)), CS_CREATED);
        }
        kv_mark_after(kv, 1);
        const struct operation clear = OP(CLEAR, "locks/");
        assert_int_equal(form == 0   ? run(clear)
                         : form == 1 ? run_fenced(clear, LOCK)
                                     : run_guarded(clear),
                         CS_DELETED);
        assert_true(view_is_text(response.result.value, "4"));
        assert_int_equal(kv_item_count(kv), 4);
        assert_int_not_equal(token_of(SEAT_MARKER), 0);
    }
}

static void
a_list_after_a_clear_counts_the_locks_that_remain([[maybe_unused]] void **state)
{
    static const uint8_t LARGE[LIMIT_VALUE_BYTES];
    for (int i = 0; i <= LIMIT_READ_BYTES / LIMIT_VALUE_BYTES; i++) {
        char name[32];
        (void)snprintf(name, sizeof name, "locks/%d", i);
        assert_int_equal(acquire(OP(PUT, name, .ttl_ms = TTL_MS,
                                    .value = view_of(LARGE, sizeof LARGE))),
                         CS_OK);
    }
    const struct operation steps[] = {OP(CLEAR, "locks/"), OP(LIST, "locks/")};
    assert_int_equal(
        run_txn((struct branches){.operations = steps, .total.operation_count = 2}),
        CS_TOO_MANY);
}

static void the_owner_of_a_lock_is_renewed_but_not_ended([[maybe_unused]] void **state)
{
    hold_owned_lock();
    assert_int_equal(run(OP(TOUCH, "host")), CS_OK);
    assert_int_equal(run(OP(PUT, "host", .ttl_ms = TTL_MS)), CS_UPDATED);
    assert_int_equal(run(OP(DELETE, "host")), CS_LOCKED);
    assert_int_equal(run(OP(TOUCH, "host", .ttl_ms = TTL_MS - 1)), CS_LOCKED);
    assert_int_equal(run(OP(PUT, "host", .ttl_ms = TTL_MS, .ttl_left_ms = 1)), CS_LOCKED);
    assert_int_equal(run(OP(DELETE, LOCK)), CS_LOCKED);
    assert_int_equal(run(OP(CLEAR, "")), CS_DELETED);
    assert_int_equal(kv_item_count(kv), 3);
    assert_int_equal(run(OP(PUT, MARKER "/" LOCK_MARKER, .owner = view_of_text(MARKER))),
                     CS_NO_OWNER);
    assert_int_equal(run(OP(PUT, "x", .owner = view_of_text(LOCK))), CS_NO_OWNER);
}

static void a_lock_and_its_marker_end_with_their_owner([[maybe_unused]] void **state)
{
    hold_owned_lock();
    assert_int_equal(run_fenced(OP(DELETE, "host"), LOCK), CS_DELETED);
    assert_int_equal(kv_item_count(kv), 0);
    hold_owned_lock();
    assert_int_equal(run_fenced(OP(DELETE, "host"), "host"), CS_DELETED);
    assert_int_equal(kv_item_count(kv), 0);
    hold_owned_lock();
    kv_expire(kv, NOW_MS + TTL_MS);
    assert_int_equal(kv_item_count(kv), 0);
}

static void a_break_ends_a_lock_but_no_marker([[maybe_unused]] void **state)
{
    hold_lock_and_seat();
    assert_int_equal(run(OP(DELETE, MARKER, .flags = OPERATION_BREAKS_LOCK)), CS_LOCKED);
    assert_int_equal(run(OP(DELETE, LOCK, .flags = OPERATION_BREAKS_LOCK)), CS_DELETED);
    assert_int_equal(run(OP(DELETE, SEAT, .flags = OPERATION_BREAKS_LOCK)), CS_DELETED);
    assert_int_equal(kv_item_count(kv), 0);
}

static void other_keys_with_a_ttl_stay_deletable([[maybe_unused]] void **state)
{
    assert_int_equal(run(OP(PUT, LOCK, .ttl_ms = TTL_MS)), CS_CREATED);
    assert_int_equal(run(OP(PUT, LOCK "/data", .owner = view_of_text(LOCK))), CS_CREATED);
    assert_int_equal(run(OP(PUT, MARKER)), CS_CREATED); // nobody owns it
    assert_int_equal(run(OP(DELETE, LOCK)), CS_DELETED);
    assert_int_equal(run(OP(DELETE, MARKER)), CS_DELETED);
}

static void a_lock_is_guarded_from_the_rise_of_the_level_on([[maybe_unused]] void **state)
{
    kv_destroy(&kv);
    kv = kv_new();
    kv_raise_level(kv, LEVEL_GUARDED_LOCKS - 1);
    assert_int_equal(acquire(OP(PUT, LOCK, .ttl_ms = TTL_MS)), CS_CREATED); // a plain put
    assert_int_equal(run(OP(PUT, MARKER, .owner = view_of_text(LOCK))), CS_CREATED);
    assert_int_equal(run(OP(PUT, LOCK)), CS_UPDATED);
    assert_int_equal(ttl_of(LOCK), 0);
    assert_int_equal(run(OP(TOUCH, LOCK, .ttl_ms = TTL_MS)), CS_OK);
    kv_raise_level(kv, LEVEL_GUARDED_LOCKS);
    assert_int_equal(run(OP(DELETE, LOCK)), CS_LOCKED);
}

static void a_put_keeps_what_ends_a_lock([[maybe_unused]] void **state)
{
    hold_lock_and_seat();
    assert_int_equal(run_fenced(OP(PUT, LOCK), LOCK), CS_UPDATED);
    assert_int_equal(run_fenced(OP(PUT, MARKER), LOCK), CS_UPDATED);
    assert_int_equal(run_fenced(OP(PUT, SEAT), SEAT), CS_UPDATED);
    assert_int_equal(ttl_of(LOCK), TTL_MS);
    assert_int_equal(run_fenced(OP(PUT, LOCK, .ttl_ms = 1), LOCK), CS_UPDATED);
    assert_int_equal(ttl_of(LOCK), 1);
    kv_expire(kv, NOW_MS + TTL_MS);
    assert_int_equal(kv_item_count(kv), 0);

    hold_owned_lock();
    assert_int_equal(run_fenced(OP(PUT, LOCK), LOCK), CS_UPDATED);
    assert_int_equal(run_fenced(OP(PUT, LOCK, .owner = view_of_text("host")), LOCK),
                     CS_UPDATED);
    assert_int_equal(run(OP(PUT, "host")), CS_UPDATED);
    assert_int_equal(run(OP(PUT, "plain", .ttl_ms = TTL_MS)), CS_CREATED);
    assert_int_equal(run(OP(PUT, "plain")), CS_UPDATED);
    kv_expire(kv, NOW_MS + TTL_MS);
    assert_int_equal(kv_item_count(kv), 1);
    assert_int_equal(ttl_of("plain"), 0);
}

static void a_key_that_never_ends_is_no_lock([[maybe_unused]] void **state)
{
    const struct operation ways[] = {OP(DELETE, MARKER), OP(DELETE, LOCK),
                                     OP(CLEAR, LOCK "/"), OP(CLEAR, "")};
    for (size_t i = 0; i < sizeof ways / sizeof *ways; i++) {
        (void)run(OP(PUT, LOCK));
        assert_int_equal(run(OP(PUT, MARKER, .owner = view_of_text(LOCK))), CS_CREATED);
        assert_int_equal(run(ways[i]), CS_DELETED);
        assert_int_equal(token_of(MARKER), 0);
    }
}

/* A node logs the put until it has seen the rise of the level, and the transaction from then on. */
static void a_retry_may_have_the_other_form_of_a_lock([[maybe_unused]] void **state)
{
    static const char *const NAMES[] = {"put first", "txn first"};
    for (size_t first = 0; first < 2; first++) {
        struct cs_buffer storage = {};
        struct command forms[2] = {{.op = OP(PUT, NAMES[first], .ttl_ms = TTL_MS),
                                    .condition = COMMAND_IF_ABSENT,
                                    .once = view_of_text(NAMES[first])}};
        forms[1] = lock_txn_of(&forms[0], LEVEL_GUARDED_LOCKS, &storage);
        assert_int_equal(status_applied(apply(forms[first])), CS_APPLIED_YES);
        assert_int_equal(status_applied(apply(forms[1 - first])), CS_APPLIED_YES);
        assert_true(response.is_replay);
        assert_false(kv_has_ended_lock(kv, &forms[1 - first], &response));
        storage.bytes = 0;
        forms[0].op.ttl_ms++;
        assert_int_equal(apply(lock_txn_of(&forms[0], LEVEL_GUARDED_LOCKS, &storage)),
                         CS_ONCE_DIFFERS);
        buffer_fini(&storage);
    }
}

/* The store walks the keys or the leases, whichever are fewer. */
static void
only_the_claim_of_an_etcd_client_keeps_a_lock_away([[maybe_unused]] void **state)
{
    grant_lease(0xab);
    assert_int_equal(run(OP(PUT, LOCK "/data", .lease = 0xab)), CS_CREATED);
    assert_int_equal(run(OP(PUT, LOCK "/b/ab", .lease = 0xab)), CS_CREATED);
    assert_int_equal(run(OP(PUT, LOCK "/cafe")), CS_CREATED);
    for (uint64_t lease = 1; lease <= 5; lease++) {
        grant_lease(lease);
        assert_int_equal(run(OP(PUT, LOCK "/ab", .lease = 0xab)), CS_CREATED);
        assert_int_equal(acquire(OP(PUT, LOCK, .ttl_ms = TTL_MS)), CS_PRECONDITION);
        assert_int_equal(run(OP(DELETE, LOCK "/ab")), CS_DELETED);
        assert_int_equal(acquire(OP(PUT, LOCK, .ttl_ms = TTL_MS)), CS_OK);
        assert_int_equal(run_fenced(OP(DELETE, LOCK), LOCK), CS_DELETED);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(no_write_without_the_token_reaches_a_lock),
        TEST(only_the_created_revision_of_the_lock_is_its_token),
        TEST(a_clear_skips_locks_at_any_pace),
        TEST(a_list_after_a_clear_counts_the_locks_that_remain),
        TEST(the_owner_of_a_lock_is_renewed_but_not_ended),
        TEST(a_lock_and_its_marker_end_with_their_owner),
        TEST(a_break_ends_a_lock_but_no_marker),
        TEST(other_keys_with_a_ttl_stay_deletable),
        TEST(a_lock_is_guarded_from_the_rise_of_the_level_on),
        TEST(a_put_keeps_what_ends_a_lock),
        TEST(a_key_that_never_ends_is_no_lock),
        TEST(a_retry_may_have_the_other_form_of_a_lock),
        TEST(only_the_claim_of_an_etcd_client_keeps_a_lock_away),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
