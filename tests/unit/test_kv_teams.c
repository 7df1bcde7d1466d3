/* The teams' shares of the replicated tables: stored responses (X9) and sessions (U5). */
#include "engine/kv/response_limit.h"

#include "engine/kv/memory/compact.h"
#include "engine/kv/records/load.h"
#include "engine/kv/records/save.h"
#include "engine/kv/state.h"
#include "protocol/wire/slot_key.h"
#include "protocol/wire/user.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum {
    CHILDREN = 8,
    CAPACITY_BYTES = 256 * 1024,
    UUID_BYTES = 36,
    ENTRY_BYTES_MAX = 200
};

static struct kv *kv;
static struct kv *twin; // gets the same slots, or NULL
static struct response response;
static uint64_t now_ms;
static uint64_t web; // ids
static uint64_t pay;
static uint64_t children[CHILDREN]; // of pay

/* Applies the command as the log stores it. */
static enum cs_status apply(uint64_t user, struct command command)
{
    static struct cs_buffer packed;
    packed.bytes = 0;
    command.user = user;
    command_pack(&packed, &command);
    struct reader reader = reader_over(view_of_buffer(&packed), true);
    assert_true(command_unpack(&reader, &command));
    if (twin != nullptr) {
        kv_apply(twin, &command, now_ms, &response);
    }
    kv_apply(kv, &command, now_ms, &response);
    return response.result.status;
}

static void pass_time(uint64_t ms)
{
    now_ms += ms;
    kv_expire(kv, now_ms);
    if (twin != nullptr) {
        kv_expire(twin, now_ms);
    }
}

/* As a leader does in each turn. */
static void log_capacity(uint64_t state_bytes_max)
{
    const uint64_t bytes = response_limit_choose(kv, state_bytes_max);
    if (bytes != 0) {
        response_limit_apply(kv, bytes);
    }
}

static uint64_t add(const char *name)
{
    struct cs_buffer value = {};
    struct user user = {.name = view_of_text(name), .grant_count = 1};
    user.may_delegate = strcmp(name, "pay") == 0;
    user.grants[0] = (struct grant){view_of_text(""), true};
    (void)snprintf((char *)user.digests.hash, CREDENTIAL_BYTES, "hash of %s", name);
    (void)snprintf((char *)user.digests.key, CREDENTIAL_BYTES, "key of %s", name);
    user_pack(&value, &user);
    const struct operation operation = {.number = OP_TOKEN_ADD,
                                        .key = user.name,
                                        .value = view_of_buffer(&value)};
    assert_int_equal(apply(0, (struct command){.op = operation}), CS_CREATED);
    buffer_fini(&value);
    return kv_user_by_name(kv, user.name)->id;
}

static int start(void **state)
{
    (void)state;
    kv = kv_new();
    now_ms = 0;
    kv_raise_level(kv, LEVEL_OWN);
    web = add("web");
    pay = add("pay");
    for (int i = 0; i < CHILDREN; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "pay/%d", i);
        children[i] = add(name);
    }
    return 0;
}

static int stop(void **state)
{
    (void)state;
    kv_destroy(&kv);
    kv_destroy(&twin);
    return 0;
}

static enum cs_status put_under(uint64_t user, struct cs_view key)
{
    return apply(user,
                 (struct command){.op = {.number = OP_PUT, .key = view_of_text("k")},
                                  .once = key});
}

/* The key is as long as a UUID. */
static enum cs_status put(uint64_t user, uint64_t number)
{
    uint8_t key[UUID_BYTES] = {};
    for (size_t i = 0; i < sizeof number; i++) {
        key[UUID_BYTES - 1 - i] = (uint8_t)(number >> 8 * i);
    }
    return put_under(user, view_of(key, sizeof key));
}

/* Returns the number of new keys that the user gets. */
static uint64_t fill(uint64_t user)
{
    uint64_t count = 0;
    while (put(user, now_ms << 20 | count) != CS_OVERLOADED) {
        count++;
    }
    return count;
}

static struct kv *load(struct cs_buffer *records)
{
    struct kv *copy = nullptr;
    struct kv_load *loading = kv_load_begin();
    assert_null(kv_load_records(loading, view_of_buffer(records)));
    assert_null(kv_load_end(&loading, &copy));
    buffer_fini(records);
    return copy;
}

static void restart(void)
{
    struct cs_buffer records = {};
    kv_save_begin(kv, &records);
    assert_int_equal(kv_save_next(kv, SIZE_MAX), KV_SAVE_DONE);
    kv_destroy(&kv);
    kv = load(&records);
}

/* ---- stored responses ---- */

static void a_team_that_fills_the_table_stops_only_its_own_new_keys(void **state)
{
    (void)state;
    response_limit_apply(kv, CAPACITY_BYTES);
    assert_true(fill(children[0]) > CAPACITY_BYTES / ENTRY_BYTES_MAX);
    assert_int_equal(put(children[0], 1), CS_UPDATED);
    assert_true(response.is_replay);
    assert_int_equal(fill(children[1]) + fill(pay), 0);
    const struct response_use use = response_limit_survey(kv);
    assert_true(use.is_nearly_full && view_is_text(use.team, "pay"));
    assert_true(fill(web) > 50);
    assert_true(fill(0) > 20);
}

static void the_responses_of_a_removed_child_still_count_for_its_team(void **state)
{
    (void)state;
    response_limit_apply(kv, CAPACITY_BYTES);
    (void)fill(children[0]);
    const struct operation removal = {.number = OP_TOKEN_RM,
                                      .key = view_of_text("pay/0")};
    assert_int_equal(apply(0, (struct command){.op = removal}), CS_DELETED);
    restart();
    assert_int_equal(fill(add("pay/new")), 0);
}

static void two_busy_teams_end_up_with_equal_parts(void **state)
{
    (void)state;
    uint64_t counts[2] = {};
    response_limit_apply(kv, CAPACITY_BYTES);
    for (uint64_t second = 0; second < 3000; second++) {
        pass_time(1000);
        for (uint64_t i = 0; i < 10; i++) { // pay starts earlier, and always comes first
            const bool is_late = second >= 2700;
            counts[0] += put(pay, now_ms << 20 | i) != CS_OVERLOADED && is_late;
            counts[1] +=
                second > 300 && put(web, now_ms << 20 | i) != CS_OVERLOADED && is_late;
        }
    }
    assert_true(counts[0] > 500);
    assert_in_range(counts[1], counts[0] * 3 / 4, counts[0] * 4 / 3);
}

static void
neither_keys_nor_responses_of_one_team_take_the_last_of_the_store(void **state)
{
    (void)state;
    enum { STORE_BYTES = 8 * 1024 * 1024 };
    static const uint8_t VALUE[1000];
    for (uint64_t before = 0; before <= 12000; before += 6000) { // responses come first
        (void)stop(nullptr);
        (void)start(nullptr);
        uint64_t number = 0;
        for (; number < before; number++) {
            log_capacity(STORE_BYTES);
            (void)put(pay, number);
        }
        for (uint64_t i = 0; kv_bytes(kv) < (uint64_t)STORE_BYTES / 16 * 15; i++) {
            const struct operation operation = {.number = OP_PUT,
                                                .key = view_of(&i, sizeof i),
                                                .value = view_of(VALUE, sizeof VALUE)};
            (void)apply(pay, (struct command){.op = operation});
        }
        do {
            log_capacity(STORE_BYTES);
        } while (put(pay, number++) != CS_OVERLOADED);
        assert_true(kv_bytes(kv) < (uint64_t)STORE_BYTES / 32 * 31);
        const uint64_t held_bytes = kv->idempotency.bytes;
        (void)fill(web);
        assert_true(kv->idempotency.bytes - held_bytes >= STORE_BYTES / 32 / 64);
    }
}

static void responses_take_at_most_half_of_the_room_below_the_reserve(void **)
{
    enum { STORE_BYTES = 4 << 20, ROOM_BYTES = STORE_BYTES / 16 * 3 };
    static const uint8_t VALUE[1000];
    for (uint64_t i = 0; kv_bytes(kv) < (uint64_t)STORE_BYTES / 4 * 3; i++) {
        const struct operation operation = {.number = OP_PUT,
                                            .key = view_of(&i, sizeof i),
                                            .value = view_of(VALUE, sizeof VALUE)};
        (void)apply(web, (struct command){.op = operation});
    }
    uint64_t number = 0;
    do {
        log_capacity(STORE_BYTES);
    } while (put(pay, number++) != CS_OVERLOADED);
    assert_in_range(kv->idempotency.bytes, ROOM_BYTES / 4, ROOM_BYTES / 2);
}

static void a_lower_capacity_leaves_the_small_holders_their_retries(void **state)
{
    (void)state;
    response_limit_apply(kv, CAPACITY_BYTES);
    (void)fill(pay);
    response_limit_apply(kv, CAPACITY_BYTES / 2);
    assert_in_range(fill(web), 10, 20);
}

/* The table is at a tenth of its size, with a tenth of the budget and of the rate. */
static void a_budget_of_4_gib_sustains_10000_keys_a_second(void **state)
{
    (void)state;
    enum { SCALE = 10, SLOT_MS = 10, PER_SLOT = 10000 / SCALE * SLOT_MS / 1000 };
    const uint64_t budget_bytes = (UINT64_C(4) << 30) / SCALE;
    for (uint64_t number = 0; now_ms < LIMIT_ONCE_MS + 20000;) {
        pass_time(SLOT_MS);
        log_capacity(budget_bytes / 5 * 3);
        for (int i = 0; i < PER_SLOT; i++) {
            assert_int_not_equal(put(web, number++), CS_OVERLOADED);
        }
    }
    assert_in_range(kv->idempotency.count, 3000000 / SCALE, 3001000 / SCALE);
    assert_false(response_limit_survey(kv).is_nearly_full);
    assert_true(kv_footprint_bytes(kv) < budget_bytes / 6);
    // No turn copies or removes all of them.
    struct cs_buffer records = {};
    kv_save_begin(kv, &records);
    assert_true(kv->idempotency.save.out->bytes + records.bytes < 8192);
    kv_save_abandon(kv);
    buffer_fini(&records);
    const uint64_t count = kv->idempotency.count;
    pass_time(2 * LIMIT_ONCE_MS);
    assert_in_range(count - kv->idempotency.count, LIMIT_BATCH_COMMANDS, 10000);
    while (kv_next_deadline(kv) <= now_ms) {
        pass_time(0);
    }
    pass_time(0);
    assert_true(kv->idempotency.count <= 1);
}

/* ---- random slots, against a sequential model and a node that starts from a snapshot ---- */

enum {
    MODEL_KEYS = 600,
    MODEL_SLOTS = 40,
    MODEL_USERS = 4,
    MODEL_CAPACITY_BYTES = 40000
};

struct told {
    uint64_t time_ms;
    uint64_t revision; // 0: never applied
};

static struct told told[MODEL_USERS][MODEL_KEYS];
static unsigned seed;

/* A key that was applied is replayed for five minutes. Any other is applied, or refused. */
static void put_and_compare(void)
{
    const uint64_t users[MODEL_USERS] = {0, web, pay, children[0]};
    const int user = rand_r(&seed) % MODEL_USERS;
    const int number = rand_r(&seed) % MODEL_KEYS;
    const uint64_t revision = kv_revision(kv);
    struct told *first = &told[user][number];
    const enum cs_status status = put(users[user], (uint64_t)number);
    if (first->revision != 0 && now_ms - first->time_ms <= LIMIT_ONCE_MS) {
        assert_true(response.is_replay && response.revision == first->revision);
        assert_int_equal(kv_revision(kv), revision);
    } else if (status == CS_OVERLOADED) {
        assert_true(kv_idempotency_bytes(kv) > (uint64_t)MODEL_CAPACITY_BYTES / 4 * 3);
        assert_int_equal(kv_revision(kv), revision);
    } else {
        assert_int_equal(kv_revision(kv), revision + 1);
        *first = (struct told){now_ms, revision + 1};
    }
}

static void run_slot(void)
{
    static uint64_t calls;
    const uint64_t client[2] = {};
    pass_time((uint64_t)rand_r(&seed) % 2000);
    put_and_compare();
    const struct slot_key key =
        slot_key_of(client, (uint16_t)(rand_r(&seed) % MODEL_SLOTS), ++calls);
    (void)put_under(children[1], view_of(key.bytes, sizeof key.bytes));
    kv_compact(kv, 1000);
}

static void a_snapshot_in_slices_continues_like_its_source(void **state)
{
    (void)state;
    response_limit_apply(kv, MODEL_CAPACITY_BYTES);
    for (int round = 0; round < 40; round++) {
        struct cs_buffer records = {};
        const bool is_abandoned = round % 4 == 3;
        const size_t slice_bytes = (size_t)1 << round % 10;
        kv_save_begin(kv, &records);
        // The twin is saved at once, and then goes through the same slots as the source.
        struct cs_buffer whole = {};
        struct kv *source = kv;
        enum kv_save_step step = KV_SAVE_MORE;
        if (twin != nullptr) {
            kv_save_begin(twin, &whole);
            assert_int_equal(kv_save_next(twin, SIZE_MAX), KV_SAVE_DONE);
        }
        for (int i = 0; step == KV_SAVE_MORE && (!is_abandoned || i < 30); i++) {
            run_slot();
            run_slot();
            step = kv_save_next(source, slice_bytes);
        }
        assert_int_not_equal(step, KV_SAVE_DAMAGED);
        kv_save_abandon(kv);
        if (twin != nullptr && step == KV_SAVE_DONE) {
            struct kv *copy = load(&records);
            kv_save_begin(copy, &records); // the same entries in the same order
            assert_int_equal(kv_save_next(copy, SIZE_MAX), KV_SAVE_DONE);
            assert_int_equal(
                view_compare(view_of_buffer(&records), view_of_buffer(&whole)), 0);
            kv_destroy(&copy);
        }
        records.bytes = 0;
        if (twin != nullptr) {
            const struct cs_digest digests[] = {kv_digest(kv), kv_digest(twin)};
            assert_memory_equal(&digests[0], &digests[1], sizeof *digests);
            kv_destroy(&twin);
        }
        kv_save_begin(kv, &records);
        assert_int_equal(kv_save_next(kv, SIZE_MAX), KV_SAVE_DONE);
        twin = load(&records);
        buffer_fini(&whole);
    }
}

/* ---- sessions ---- */

static uint64_t open_session(uint64_t user)
{
    assert_int_equal(apply(user, (struct command){.op.number = OP_SESSION}), CS_OK);
    return response.session;
}

static bool has_session(uint64_t user, uint64_t session)
{
    return apply(user,
                 (struct command){.op = {.number = OP_PUT, .key = view_of_text("k")},
                                  .session = session,
                                  .sequence = 1}) != CS_SESSION_EXPIRED;
}

static void children_evict_neither_another_team_nor_their_quiet_parent(void **state)
{
    (void)state;
    kv_limit_sessions(kv, 4 + 1 + CHILDREN + 1, UINT64_MAX);
    const uint64_t own[] = {open_session(web), open_session(web), open_session(web),
                            open_session(web)};
    const uint64_t parents = open_session(pay);
    for (int i = 0; i < 10 * CHILDREN; i++) {
        (void)open_session(children[i % CHILDREN]);
        restart();
    }
    for (size_t i = 0; i < sizeof own / sizeof *own; i++) {
        assert_true(has_session(web, own[i]));
    }
    assert_true(has_session(pay, parents));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_team_that_fills_the_table_stops_only_its_own_new_keys),
        TEST(the_responses_of_a_removed_child_still_count_for_its_team),
        TEST(two_busy_teams_end_up_with_equal_parts),
        TEST(neither_keys_nor_responses_of_one_team_take_the_last_of_the_store),
        TEST(responses_take_at_most_half_of_the_room_below_the_reserve),
        TEST(a_lower_capacity_leaves_the_small_holders_their_retries),
        TEST(a_budget_of_4_gib_sustains_10000_keys_a_second),
        TEST(a_snapshot_in_slices_continues_like_its_source),
        TEST(children_evict_neither_another_team_nor_their_quiet_parent),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
