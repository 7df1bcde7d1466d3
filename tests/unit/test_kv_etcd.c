/* Leases (N1, N2), the compaction mark and the nodes' URLs (N3) in the state and in its records. */
#include "engine/kv/etcd.h"

#include "engine/kv/pace.h"
#include "engine/kv/records/import.h"
#include "engine/kv/records/load.h"
#include "engine/kv/records/record.h"
#include "engine/kv/records/save.h"
#include "engine/kv/store/urls.h"
#include "protocol/wire/branches.h"
#include "protocol/wire/user.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct kv *kv;
static struct response response;
static uint64_t now_ms;
static uint64_t caller;
static char seen[256]; // "key@revision " for each deletion

/* Applies the command as the log stores it. */
static enum cs_status apply_to(struct kv *state, struct command command)
{
    static struct cs_buffer packed;
    packed.bytes = 0;
    command.user = caller;
    command_pack(&packed, &command);
    assert_true(packed.bytes <= command_bytes_max(&command));
    struct reader reader = reader_over(view_of_buffer(&packed), true);
    assert_true(command_unpack(&reader, &command) && reader_end(&reader));
    kv_apply(state, &command, now_ms, &response);
    return response.result.status;
}

static void expect(struct operation operation, enum cs_status status)
{
    assert_string_equal(status_word(apply_to(kv, (struct command){.op = operation})),
                        status_word(status));
}

static struct operation op(uint32_t number, const char *key, uint64_t lease)
{
    return (struct operation){.number = number, .key = view_of_text(key), .lease = lease};
}

static struct operation granting(uint64_t lease, int64_t ttl_ms)
{
    return (struct operation){.number = OP_LEASE_GRANT, .lease = lease, .amount = ttl_ms};
}

static struct operation compacting(int64_t mark)
{
    return (struct operation){.number = OP_COMPACT, .amount = mark};
}

static struct operation announcing(const char *node, const char *url)
{
    return (struct operation){.number = OP_ANNOUNCE,
                              .key = view_of_text(node),
                              .value = view_of_text(url)};
}

static enum cs_status apply_all(const struct operation *operations, uint32_t count)
{
    const struct branch_size size = {.operation_count = count};
    const struct branches branches = {.count = 1,
                                      .sizes = &size,
                                      .operations = operations};
    struct cs_buffer bytes = {};
    branches_pack(&bytes, &branches);
    enum cs_status status = apply_to(
        kv, (struct command){.op.number = OP_TXN, .branches = view_of_buffer(&bytes)});
    buffer_fini(&bytes);
    return status;
}

static struct kv_item item_of(const char *key)
{
    struct kv_item item = {};
    (void)kv_get(kv, view_of_text(key), &item);
    return item;
}

static void note_change(void *context, const struct kv_change *change)
{
    (void)context;
    size_t at = strlen(seen);
    if (change->reason == REASON_OWNER_DELETED) {
        (void)snprintf(seen + at, sizeof seen - at, "%.*s@%d ",
                       (int)change->item.key.bytes, (const char *)change->item.key.data,
                       (int)change->revision);
    }
}

static bool is_digest(const struct kv *state, struct cs_digest digest)
{
    struct cs_digest own = kv_digest(state);
    return own.high == digest.high && own.low == digest.low;
}

static int start(void **state)
{
    (void)state;
    kv = kv_new();
    kv_raise_level(kv, LEVEL_ETCD);
    kv_observe(kv, note_change, nullptr);
    now_ms = 1000;
    caller = 0;
    seen[0] = '\0';
    return 0;
}

static int stop(void **state)
{
    (void)state;
    kv_destroy(&kv);
    return 0;
}

/* ---- leases ---- */

static void a_lease_without_keys_takes_no_revision_and_leaves_no_trace(void **state)
{
    (void)state;
    const struct cs_digest empty = kv_digest(kv);
    expect(granting(0, 5), CS_MALFORMED);
    expect(granting(1, 0), CS_MALFORMED);
    expect(granting(1, (int64_t)LIMIT_LEASE_MS + 1), CS_MALFORMED);
    expect(granting(UINT64_MAX, (int64_t)LIMIT_LEASE_MS), CS_CREATED);
    assert_false(is_digest(kv, empty));
    expect(granting(1, 500), CS_CREATED);
    expect(granting(1, 900), CS_PRECONDITION);
    assert_int_equal(kv_lease_after(kv, 0, 1), UINT64_MAX);
    assert_int_equal(kv_lease_after(kv, 0, UINT64_MAX), 0);
    expect(op(OP_LEASE_REVOKE, "", UINT64_MAX), CS_DELETED);
    expect(op(OP_LEASE_REVOKE, "", UINT64_MAX), CS_NO_LEASE);
    kv_expire(kv, 1500);
    expect(op(OP_LEASE_RENEW, "", 1), CS_NO_LEASE);
    assert_true(is_digest(kv, empty));
    assert_int_equal(kv_bytes(kv), 0);
    assert_int_equal(kv_next_deadline(kv), UINT64_MAX);
}

static void keys_end_with_their_lease_in_key_order_and_one_revision(void **state)
{
    (void)state;
    expect(op(OP_PUT, "b", 1), CS_NO_LEASE);
    expect(granting(1, 500), CS_CREATED);
    expect(granting(2, 5000), CS_CREATED);
    expect(op(OP_PUT, "b", 1), CS_CREATED);
    expect(op(OP_PUT, "c", 1), CS_CREATED);
    expect(op(OP_PUT, "a", 1), CS_CREATED);
    expect(op(OP_PUT, "z", 2), CS_CREATED);
    now_ms = 1400;
    expect(op(OP_LEASE_RENEW, "", 1), CS_OK);
    assert_int_equal(response.result.ttl_ms, 500);
    assert_int_equal(kv_next_deadline(kv), 1900);
    const struct kv_item item = item_of("a");
    assert_int_equal(kv_ttl_left_ms(kv, &item, 1600), 300);
    assert_int_equal(kv_ttl_left_ms(kv, &item, 2600), 1);
    kv_expire(kv, 1899);
    assert_int_equal(kv_revision(kv), 4);
    kv_expire(kv, 1900);
    expect(op(OP_LEASE_REVOKE, "", 2), CS_DELETED);
    assert_int_equal(response.revision, 6);
    assert_string_equal(seen, "a@5 b@5 c@5 z@6 ");
    assert_int_equal(kv_bytes(kv), 0);
}

static void a_put_replaces_the_lease_and_other_writes_keep_it(void **state)
{
    (void)state;
    struct operation timed = op(OP_PUT, "k", 0);
    struct operation keeping = op(OP_PUT, "k", 0);
    struct operation touch = op(OP_TOUCH, "k", 0);
    timed.ttl_ms = touch.ttl_ms = 100;
    keeping.flags = OPERATION_KEEPS;
    keeping.value = view_of_text("5");
    expect(granting(1, 500), CS_CREATED);
    expect(granting(2, 500), CS_CREATED);
    expect(timed, CS_CREATED);
    expect(op(OP_PUT, "k", 1), CS_UPDATED);
    assert_int_equal(kv_next_deadline(kv), 1500);
    expect(keeping, CS_UPDATED);
    expect(op(OP_INCR, "k", 0), CS_UPDATED);
    expect(op(OP_TOUCH, "k", 0), CS_NO_OWNER);
    expect(touch, CS_NO_OWNER);
    assert_int_equal(item_of("k").lease, 1);
    expect(op(OP_PUT, "k", 2), CS_UPDATED);
    expect(op(OP_LEASE_REVOKE, "", 1), CS_DELETED);
    assert_int_equal(item_of("k").lease, 2);
    expect(op(OP_PUT, "k", 0), CS_UPDATED);
    expect(op(OP_LEASE_REVOKE, "", 2), CS_DELETED);
    assert_int_equal(item_of("k").version, 6);
}

static void a_key_with_a_lease_owns_no_keys(void **state)
{
    (void)state;
    struct operation both[] = {op(OP_PUT, "owner", 1), op(OP_PUT, "owned", 0)};
    both[1].owner = view_of_text("owner");
    expect(granting(1, 500), CS_CREATED);
    assert_int_equal(apply_all(both, 2), CS_NO_OWNER);
    expect(both[0], CS_CREATED);
    expect(both[1], CS_NO_OWNER);
    expect(op(OP_PUT, "owner", 0), CS_UPDATED);
    expect(both[1], CS_CREATED);
    assert_int_equal(item_of("owned").lease, 0);
    expect(both[0], CS_NO_OWNER);
    expect(op(OP_PUT, "owned", 1), CS_UPDATED);
    expect(both[0], CS_UPDATED);
}

/* It may read all keys, and write those that begin with its name. */
static uint64_t add_user(const char *name, bool is_admin)
{
    struct user user = {.name = view_of_text(name),
                        .is_admin = is_admin,
                        .grant_count = 2};
    user.grants[1] = (struct grant){user.name, true};
    struct cs_buffer value = {};
    user.digests.hash[0] = user.digests.key[0] = (uint8_t)name[0];
    user_pack(&value, &user);
    expect((struct operation){.number = OP_TOKEN_ADD,
                              .key = user.name,
                              .value = view_of_buffer(&value)},
           CS_CREATED);
    buffer_fini(&value);
    return kv_user_by_name(kv, user.name)->id;
}

static void only_its_user_and_admins_name_a_lease(void **state)
{
    (void)state;
    const uint64_t users[] = {0, add_user("ann", false), add_user("bob", false),
                              add_user("ops", true)};
    for (uint64_t i = 0; i < 4; i++) {
        caller = users[i];
        expect(granting(10 + i, 500), CS_CREATED);
    }
    for (uint64_t i = 0; i < 4; i++) {
        caller = users[i];
        uint64_t listed = 0;
        for (uint64_t lease = 10; lease < 14; lease++) {
            bool may = i == 0 || i == 3 || lease == 10 + i;
            expect(op(OP_LEASE_RENEW, "", lease), may ? CS_OK : CS_FORBIDDEN);
            expect(op(OP_PUT, "k", lease), may ? CS_CREATED : CS_FORBIDDEN);
            expect(op(OP_DELETE, "k", 0), may ? CS_DELETED : CS_NOT_FOUND);
            if (may) {
                listed = kv_lease_after(kv, caller, listed);
                assert_int_equal(listed, lease);
            } else {
                expect(op(OP_LEASE_REVOKE, "", lease), CS_FORBIDDEN);
            }
        }
        assert_int_equal(kv_lease_after(kv, caller, listed), 0);
    }
}

static void a_shared_lease_serves_those_who_may_write_its_keys(void **state)
{
    (void)state;
    const uint64_t ann = add_user("ann", false);
    const uint64_t bob = add_user("bob", false);
    const struct operation renewal = op(OP_LEASE_RENEW, "", 1);
    kv_import_lease(
        kv, &(struct kv_lease){1, KV_LEASE_SHARED, 500, now_ms + 500, 0, nullptr});
    caller = bob;
    expect(renewal, CS_OK);
    caller = ann;
    expect(op(OP_PUT, "ann/1", 1), CS_CREATED);
    expect(op(OP_PUT, "ann/2", 1), CS_CREATED);
    caller = bob;
    expect(renewal, CS_FORBIDDEN);
    expect(op(OP_PUT, "bob", 1), CS_FORBIDDEN);
    expect(op(OP_LEASE_REVOKE, "", 1), CS_FORBIDDEN);

    const char *const others[] = {"a", "z"}; // before and after hers
    for (size_t i = 0; i < 2; i++) {
        caller = 0;
        expect(op(OP_PUT, others[i], 1), CS_CREATED);
        caller = ann;
        expect(renewal, CS_FORBIDDEN);
        expect(op(OP_DELETE, others[i], 0), CS_DELETED);
        expect(renewal, CS_OK);
    }
    expect(op(OP_LEASE_REVOKE, "", 1), CS_DELETED);
}

static void a_full_lease_takes_no_key_and_ends_in_slices(void **state)
{
    (void)state;
    static char keys[1000][8];
    static struct operation puts[1000];
    expect(granting(1, 500), CS_CREATED);
    expect(granting(2, 500), CS_CREATED);
    for (uint32_t i = 0; i < LIMIT_OWNED_KEYS; i++) {
        (void)snprintf(keys[i % 1000], sizeof keys[0], "%06u", i);
        puts[i % 1000] = op(OP_PUT, keys[i % 1000], 1);
        assert_true(i % 1000 < 999 || apply_all(puts, 1000) == CS_OK);
    }
    expect(op(OP_PUT, "new", 1), CS_TOO_MANY);
    expect(puts[0], CS_UPDATED);
    expect(op(OP_PUT, "000000", 2), CS_UPDATED);
    const struct operation two[] = {op(OP_PUT, "x", 1), op(OP_PUT, "y", 1)};
    assert_int_equal(apply_all(two, 2), CS_TOO_MANY);
    expect(two[0], CS_CREATED);
    kv_observe(kv, nullptr, nullptr);
    kv_mark_after(kv, 1000);
    kv_expire(kv, 1500);
    assert_true(kv_marked_count(kv) > LIMIT_OWNED_KEYS / 2);
    assert_int_equal(kv_item_count(kv), 1); // lease 2 is left for the next entry
    assert_int_equal(kv_next_deadline(kv), 1500);
    kv_sweep(kv, 1000); // the teardown frees keys that have outlived their lease
}

static void only_a_grant_needs_space(void **state)
{
    (void)state;
    const struct command grant = {.op = granting(1, 500)};
    const struct command renew = {.op = op(OP_LEASE_RENEW, "", 1)};
    const struct command revoke = {.op = op(OP_LEASE_REVOKE, "", 1)};
    assert_false(kv_deletes(kv, &revoke));
    expect(grant.op, CS_CREATED);
    assert_true(kv_stores(kv, &grant));
    assert_int_equal(kv_growth(kv, &grant), kv_bytes(kv));
    assert_false(kv_stores(kv, &renew) || kv_stores(kv, &revoke));
    assert_int_equal(kv_growth(kv, &renew) + kv_growth(kv, &revoke), 0);
    assert_true(kv_deletes(kv, &revoke));
}

/* ---- the mark and the URLs ---- */

static void the_compaction_mark_only_rises(void **state)
{
    (void)state;
    expect(op(OP_PUT, "a", 0), CS_CREATED);
    expect(op(OP_PUT, "b", 0), CS_CREATED);
    expect(compacting(-1), CS_CHANGES_LOST);
    expect(compacting(0), CS_OK);
    expect(compacting(0), CS_CHANGES_LOST);
    expect(compacting(3), CS_FUTURE_REVISION);
    expect(compacting(2), CS_OK);
    expect(compacting(2), CS_CHANGES_LOST);
    expect(compacting(1), CS_CHANGES_LOST);
    assert_int_equal(kv_compaction_mark(kv), 2);
    assert_int_equal(kv_revision(kv), 2);
}

static bool has_url(const char *node, const char *url)
{
    return view_compare(kv_url_of(kv, view_of_text(node)), view_of_text(url)) == 0;
}

static void only_the_first_url_takes_a_revision(void **state)
{
    (void)state;
    char text[URL_BYTES_MAX + 2] = {};
    expect(announcing("n1", ""), CS_OK);
    assert_int_equal(kv_revision(kv), 0);
    expect(announcing("n1", "http://a"), CS_OK);
    expect(announcing("n2", "http://b"), CS_OK);
    expect(announcing("n1", "http://c"), CS_OK);
    assert_int_equal(kv_revision(kv), 1);
    for (char name[] = "a"; name[0] < 'a' + PAXOS_MEMBERS_MAX - 1; name[0]++) {
        expect(announcing(name, "u"), CS_OK);
    }
    assert_true(has_url("n1", "http://c") && has_url("n2", "") && has_url("a", "u"));
    expect(announcing("a", ""), CS_OK);
    assert_true(has_url("a", "") && has_url("b", "u"));
    memset(text, 'x', sizeof text - 1);
    expect(announcing("a", text), CS_TOO_LARGE);
    kv_leave_cluster(kv, 10, 0);
    assert_true(has_url("n1", ""));
}

/* ---- records ---- */

/* NULL: the records are refused. */
static struct kv *load(struct cs_view records)
{
    struct kv *loaded = nullptr;
    struct kv_load *loading = kv_load_begin();
    (void)kv_load_records(loading, records);
    (void)kv_load_end(&loading, &loaded);
    return loaded;
}

static struct operation draw(uint64_t random, char key[2])
{
    static const uint32_t NUMBERS[] = {OP_PUT,          OP_PUT,         OP_PUT,
                                       OP_PUT,          OP_DELETE,      OP_LEASE_GRANT,
                                       OP_LEASE_GRANT,  OP_LEASE_RENEW, OP_LEASE_RENEW,
                                       OP_LEASE_REVOKE, OP_COMPACT,     OP_ANNOUNCE};
    uint32_t number = NUMBERS[random % 12];
    uint64_t amount = random >> 32 & 255;
    key[0] = (char)('a' + (random >> 8) % 26);
    struct operation drawn = op(number, op_takes(number, TAKES_KEY) ? key : "",
                                op_takes(number, TAKES_LEASE) ? (random >> 16) % 9 : 0);
    drawn.amount = op_takes(number, TAKES_AMOUNT) ? (int64_t)amount : 0;
    drawn.value = view_of("ab", op_takes(number, TAKES_VALUE) ? amount % 3 : 0);
    return drawn;
}

static void sweep(struct kv *state)
{
    while (kv_needs_sweep(state)) {
        kv_sweep(state, 1);
    }
    kv_mark_after(state, 0);
}

/* The twin marks each key before it frees it, and never saves. */
static void a_save_shows_its_start_and_the_pace_changes_nothing(void **state)
{
    (void)state;
    struct cs_buffer records = {};
    struct cs_digest at_start = {};
    struct kv *twin = kv_new();
    uint32_t saves = 0;
    char key[2] = {};
    kv_raise_level(twin, LEVEL_ETCD);
    kv_observe(kv, nullptr, nullptr);
    for (uint64_t i = 0; i < 3000; i++, now_ms++) {
        const struct command command = {.op = draw(digest_64(&i, sizeof i, 0), key)};
        if (!kv_is_saving(kv)) {
            records.bytes = 0;
            at_start = kv_digest(kv);
            kv_save_begin(kv, &records);
        }
        kv_expire(kv, now_ms);
        kv_expire(twin, now_ms);
        sweep(twin);
        enum cs_status status = apply_to(kv, command);
        assert_int_equal(apply_to(twin, command), status);
        sweep(twin);
        assert_true(is_digest(twin, kv_digest(kv)));
        enum kv_save_step step = kv_save_next(kv, 100);
        assert_int_not_equal(step, KV_SAVE_DAMAGED);
        if (step == KV_SAVE_DONE) {
            struct kv *loaded = load(view_of_buffer(&records));
            assert_true(loaded != nullptr && is_digest(loaded, at_start));
            kv_destroy(&loaded);
            saves++;
        }
    }
    assert_true(saves > 100);
    kv_save_abandon(kv);
    kv_destroy(&twin);
    buffer_fini(&records);
}

static void a_load_refuses_each_damaged_missing_or_repeated_record(void **state)
{
    (void)state;
    struct cs_buffer records = {};
    struct cs_buffer copy = {};
    struct state_record record;
    uint32_t count = 0;
    expect(announcing("n1", "http://a"), CS_OK);
    expect(granting(1, 500), CS_CREATED);
    expect(op(OP_PUT, "k", 1), CS_CREATED);
    expect(compacting(1), CS_OK);
    kv_save_begin(kv, &records);
    assert_int_equal(kv_save_next(kv, SIZE_MAX), KV_SAVE_DONE);
    for (struct cs_view rest = view_of_buffer(&records); rest.bytes > 0;) {
        size_t from = records.bytes - rest.bytes;
        assert_true(state_record_take(&rest, &record));
        size_t bytes = records.bytes - rest.bytes - from;
        count += record.type == KV_RECORD_LATER;
        for (size_t i = 0; record.type == KV_RECORD_LATER && i < bytes + 2; i++) {
            copy.bytes = 0;
            buffer_append(&copy, records.data, from + (i == bytes ? 0 : bytes));
            if (i < bytes) {
                copy.data[from + i] ^= 0x81;
            } else if (i > bytes && kv_record_kind(record.fields) == LEVEL_ETCD) {
                continue; // the level may be repeated
            } else if (i > bytes) {
                buffer_append(&copy, records.data + from, bytes);
            }
            buffer_append(&copy, rest.data, rest.bytes);
            assert_null(load(view_of_buffer(&copy)));
        }
    }
    assert_int_equal(count, 5);
    kv_destroy(&kv);
    kv = load(view_of_buffer(&records));
    assert_true(has_url("n1", "http://a"));
    assert_int_equal(kv_compaction_mark(kv), 1);
    kv_expire(kv, 1500);
    assert_int_equal(kv_item_count(kv), 0);
    buffer_fini(&records);
    buffer_fini(&copy);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_lease_without_keys_takes_no_revision_and_leaves_no_trace),
        TEST(keys_end_with_their_lease_in_key_order_and_one_revision),
        TEST(a_put_replaces_the_lease_and_other_writes_keep_it),
        TEST(a_key_with_a_lease_owns_no_keys),
        TEST(only_its_user_and_admins_name_a_lease),
        TEST(a_shared_lease_serves_those_who_may_write_its_keys),
        TEST(a_full_lease_takes_no_key_and_ends_in_slices),
        TEST(only_a_grant_needs_space),
        TEST(the_compaction_mark_only_rises),
        TEST(only_the_first_url_takes_a_revision),
        TEST(a_save_shows_its_start_and_the_pace_changes_nothing),
        TEST(a_load_refuses_each_damaged_missing_or_repeated_record),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
