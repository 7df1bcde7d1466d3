/*
 * Backups in etcd's format: what etcd would find in them, and what a restore gets back. The program
 * takes FIRST_SEED COUNT. Real etcd: tests/system/etcd/snapshots.sh.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): memmem
#include "etcd/file/writer.h"

#include "base/limits/memory.h"
#include "engine/kv/etcd.h"
#include "engine/kv/records/record.h"
#include "engine/kv/records/save.h"
#include "engine/kv/state.h"
#include "engine/snapshot/file.h"
#include "etcd/file/backup_totals.h"
#include "etcd/file/import.h"
#include "etcd/file/native_bucket.h"
#include "etcd/file/rows.h"
#include "etcd/file/snapshot.h"
#include "protocol/wire/auth_change.h"
#include "protocol/wire/user.h"
#include "unit/support/backup_file.h"
#include "unit/support/draw.h"
#include "unit/support/scratch.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define APPLY(...) apply((struct command){__VA_ARGS__})
#define PUT(name, ...)                                                                   \
    APPLY(.op = {.number = OP_PUT, .key = view_of_text(name), __VA_ARGS__})

enum { MIB = 1024 * 1024, SMALL_INDEX_BYTES = 1024 };

static uint64_t first_seed = 1;
static uint64_t seed_count = 12;

static struct kv *kv;
static uint64_t now_ms;
static struct response response;
static uint8_t filler[LIMIT_VALUE_BYTES];

static struct etcd_output output;
static struct cs_buffer file;
static struct error error;
static void (*before_write)(void); // runs once
static struct bolt bolt;

static uint32_t seen_types; // of records
static bool seen_users;
static bool seen_leased;

/* Applies the command as the log stores it. */
static enum cs_status apply(struct command command)
{
    struct cs_buffer packed = {};
    command_pack(&packed, &command);
    struct reader reader = reader_over(view_of_buffer(&packed), true);
    assert_true(command_unpack(&reader, &command));
    kv_expire(kv, now_ms);
    kv_apply(kv, &command, now_ms, &response);
    buffer_fini(&packed);
    return response.result.status;
}

static void grant(uint64_t id, int64_t ttl_ms)
{
    (void)APPLY(.op = {.number = OP_LEASE_GRANT, .lease = id, .amount = ttl_ms});
}

static int begin(void **state)
{
    (void)state;
    kv = kv_new();
    kv_raise_level(kv, LEVEL_OWN);
    now_ms = 1000;
    bolt.descriptor = -1;
    return 0;
}

static int end(void **state)
{
    (void)state;
    kv_destroy(&kv);
    buffer_fini(&file);
    (void)close(bolt.descriptor);
    memory_set_budget(0);
    return memory_used(MEMORY_TRANSFERS) != 0;
}

/* ---- conversions ---- */

static void save_backup(void)
{
    const struct snapshot_head head = {.slot = BACKUP_SLOT,
                                       .time_ms = now_ms,
                                       .revision = kv_revision(kv),
                                       .level = kv_level(kv),
                                       .state = kv_digest(kv)};
    backup_file_save(kv, head);
}

static bool collect(struct etcd_output *to, struct cs_view bytes, struct error *why)
{
    (void)to;
    (void)why;
    if (before_write != nullptr) {
        before_write();
        before_write = nullptr;
    }
    buffer_append(&file, bytes.data, bytes.bytes);
    return true;
}

static void open_file(void)
{
    struct progress_bar progress = {};
    bool has_hash = false;
    scratch_write_bytes("db", file.data, file.bytes);
    (void)close(bolt.descriptor);
    int descriptor = open("db", O_RDONLY | O_CLOEXEC);
    assert_true(etcd_snapshot_open(&bolt, descriptor, file.bytes, &progress, &has_hash));
}

static bool convert(uint64_t index_bytes)
{
    struct snapshot_file backup;
    struct snapshot_reader reader;
    snapshot_file_init(&backup, BACKUP_NAME);
    assert_int_equal(snapshot_file_open(&backup, &reader, KV_RECORD_NEWEST), WAL_OK);
    output = (struct etcd_output){.write = collect, .index_bytes_max = index_bytes};
    file.bytes = 0;
    bool is_written = etcd_write(&reader, &output, &error);
    snapshot_reader_close(&reader);
    if (is_written) {
        assert_int_equal(file.bytes, output.bytes);
        buffer_append(&file, output.hash, sizeof output.hash);
        open_file();
    }
    return is_written;
}

static void save_and_convert(void)
{
    save_backup();
    assert_true(convert(0));
}

/* ---- checks ---- */

static struct cs_digest digest_records(struct kv *state)
{
    struct cs_buffer records = {};
    kv_save_begin(state, &records);
    while (kv_save_next(state, MIB) == KV_SAVE_MORE) {
    }
    struct state_record record;
    for (struct cs_view rest = view_of_buffer(&records);
         state_record_take(&rest, &record);) {
        uint64_t kind = kv_record_kind(record.fields);
        seen_types |= 1u << record.type;
        seen_users |= record.type == KV_RECORD_LATER && kind == KV_LATER_USER;
        seen_leased |= record.type == KV_RECORD_LATER && kind == KV_LATER_LEASED;
    }
    struct cs_digest digest = digest_128(records.data, records.bytes, 0);
    buffer_fini(&records);
    return digest;
}

/* The records also cover what the state's digest does not: tombstones and the level. */
static void expect_same_state(void)
{
    struct progress_bar progress = {};
    struct snapshot_head head;
    assert_true(native_bucket_is_valid(&bolt));
    struct kv *loaded = native_bucket_load(&bolt, &progress, &head);
    assert_string_equal(bolt.why.text, "");
    const struct cs_digest digests[] = {digest_records(kv), digest_records(loaded)};
    assert_memory_equal(&digests[0], &digests[1], sizeof digests[0]);
    assert_int_equal(head.time_ms, now_ms);
    kv_destroy(&loaded);
}

static struct etcd_lease find_lease(uint64_t id)
{
    struct bolt_cursor cursor;
    struct bolt_row row;
    struct etcd_lease lease = {};
    assert_true(bolt_cursor_open(&cursor, &bolt, "lease"));
    while (lease.id != id) {
        assert_true(bolt_cursor_next(&cursor, &row) && etcd_unpack_lease(&row, &lease));
    }
    bolt_cursor_close(&cursor);
    return lease;
}

static void expect_item(const struct kv_item *row)
{
    struct kv_item item;
    assert_int_equal(kv_get(kv, row->key, &item), CS_OK);
    assert_int_equal(view_compare(row->value, item.value), 0);
    assert_int_equal(row->created_revision, item.created_revision);
    assert_int_equal(row->modified_revision, item.modified_revision);
    assert_int_equal(row->version, item.version);
    uint64_t left_ms = kv_ttl_left_ms(kv, &item, now_ms);
    assert_int_equal(row->lease != 0, left_ms != 0);
    if (row->lease == 0) {
        return;
    }
    struct kv_lease real;
    struct etcd_lease lease = find_lease(row->lease);
    if (kv_find_lease(kv, 0, row->lease, &real) == REASON_NONE) {
        assert_int_equal(row->lease, item.lease);
        assert_int_equal(lease.ttl_s, (real.ttl_ms + 999) / 1000);
        assert_int_equal(lease.left_s, 0);
    } else {
        assert_int_equal(item.lease, 0);
        assert_int_equal(lease.left_s != 0 ? lease.left_s : lease.ttl_s,
                         (left_ms + 999) / 1000);
    }
}

/* Reads the keys as etcd does. Returns the number of deletions that name a key. */
static uint64_t expect_same_keys(void)
{
    struct bolt_cursor cursor;
    struct bolt_row row;
    struct etcd_change change = {};
    uint64_t counts[2] = {};
    assert_true(bolt_cursor_open(&cursor, &bolt, "key"));
    while (bolt_cursor_next(&cursor, &row)) {
        assert_true(etcd_unpack_change(&row, &change));
        counts[change.is_deletion] += change.item.key.bytes > 0;
        if (change.is_deletion) {
            assert_int_equal(change.revision, output.revision);
        } else {
            expect_item(&change.item);
        }
    }
    bolt_cursor_close(&cursor);
    assert_string_equal(bolt.why.text, "");
    assert_int_equal(counts[0], kv_item_count(kv));
    assert_int_equal(change.revision, output.revision);
    struct cs_buffer mark = {};
    assert_true(bolt_get(&bolt, "meta", "finishedCompactRev", &mark));
    assert_int_equal(load_big_u64(mark.data), output.revision);
    buffer_fini(&mark);
    return counts[1];
}

/* As bbolt's own check: each page follows the one before, and a branch has two children. */
static void expect_sound_pages(void)
{
    uint64_t node_count = 0;
    uint64_t child_count = 0;
    uint64_t id = 0;
    while (id < bolt.page_count) {
        const uint8_t *page = file.data + id * bolt.page_bytes;
        uint32_t kind = load_u32(page + BOLT_AT_KIND);
        assert_int_equal(load_u64(page + BOLT_AT_ID), id);
        if ((kind & 0xffff) == BOLT_BRANCH) {
            assert_true(kind >> 16 >= 2);
        }
        child_count += (kind & 0xffff) == BOLT_BRANCH || id == bolt.root ? kind >> 16 : 0;
        node_count += id > 2;
        id += 1 + load_u32(page + BOLT_AT_FURTHER);
    }
    assert_int_equal(id, bolt.page_count);
    assert_int_equal(child_count + 1, node_count);
}

static void expect_all(void)
{
    expect_sound_pages();
    (void)expect_same_keys();
    expect_same_state();
}

/* ---- random states ---- */

static void add_user(uint32_t number)
{
    char name[16];
    struct cs_buffer value = {};
    (void)snprintf(name, sizeof name, "user%u", number / 3);
    struct user user = {.name = view_of_text(name), .is_admin = true};
    store_u32(user.digests.hash, number + 1);
    store_u32(user.digests.key, number + 1);
    if (number % 3 != 0) {
        user_pack(&value, &user);
    }
    (void)APPLY(.op = {.number = value.bytes > 0 ? OP_TOKEN_ADD : OP_TOKEN_RM,
                       .key = user.name,
                       .value = view_of_buffer(&value)});
    buffer_fini(&value);
}

static struct cs_view draw_key(uint64_t *seed, uint8_t *out)
{
    uint32_t number = draw_below(seed, 300);
    store_u32(out, number); // with zeros, and bytes that are no UTF-8
    return view_of(out, number == 0   ? 1
                        : number == 1 ? LIMIT_KEY_BYTES
                                      : 2 + number % 30);
}

static uint64_t draw_lease(uint64_t *seed)
{
    static const uint64_t BASES[] = {1, UINT64_MAX - 9, INT64_MAX - 9};
    uint64_t base = BASES[draw_below(seed, 3)];
    return base + draw_below(seed, 10);
}

static void write_randomly(uint64_t *seed)
{
    static uint8_t keys[2][LIMIT_KEY_BYTES];
    char once[16];
    const struct user *user = kv_user_after(kv, view_of(nullptr, 0));
    struct command command = {.op = {.number = OP_PUT, .key = draw_key(seed, keys[0])}};
    command.op.value = view_of(filler, draw_any_width(seed) % 9000);
    command.user = user != nullptr && draw_below(seed, 2) == 0 ? user->id : 0;
    uint32_t kind = draw_below(seed, 16);
    if (kind < 4) {
        command.op.ttl_ms = 1 + draw_below(seed, 90000);
    }
    if (kind >= 3 && kind < 7) {
        command.op.owner = draw_key(seed, keys[1]);
    } else if (kind == 7 || kind == 8) {
        command.op.lease = draw_lease(seed);
    } else if (kind == 9) {
        command.op =
            (struct operation){.number = OP_LEASE_GRANT, .lease = draw_lease(seed)};
        command.op.amount = 1000 + draw_below(seed, 90000);
    } else if (kind == 10) {
        command.op = (struct operation){.number = OP_DELETE, .key = command.op.key};
    } else if (kind == 11) {
        (void)snprintf(once, sizeof once, "%u", draw_below(seed, 1000));
        command.once = view_of_text(once);
    } else if (kind == 12 &&
               APPLY(.op.number = OP_SESSION, .user = command.user) == CS_OK) {
        command.session = response.session;
        command.sequence = 1;
    } else if (kind == 13) {
        add_user(draw_below(seed, 9));
    }
    now_ms += draw_below(seed, 40);
    if (command_is_valid(&command)) { // a key may not own itself
        (void)apply(command);
    }
}

static void random_states_come_back_whole_with_any_index(void **state)
{
    for (uint64_t i = first_seed; i < first_seed + seed_count; i++) {
        uint64_t seed = i;
        draw_bytes(&seed, filler, 9000);
        if (i % 3 == 0) {
            kv_leave_cluster(kv, UINT64_C(123456789012345), 1);
        }
        for (uint32_t count = draw_below(&seed, 1500); count > 0; count--) {
            write_randomly(&seed);
        }
        save_and_convert();
        expect_all();
        const struct etcd_output first = output;
        assert_true(convert(1 + draw_below(&seed, 4 * SMALL_INDEX_BYTES)));
        assert_memory_equal(first.hash, output.hash, sizeof output.hash);
        assert_int_equal(end(state) + begin(state), 0);
    }
    assert_int_equal(seen_types, (2u << KV_RECORD_NEWEST) - 1);
    assert_true(seen_users && seen_leased);
}

/* ---- shapes ---- */

static void an_empty_store_has_the_first_revision_of_etcd(void **state)
{
    (void)state;
    save_and_convert();
    assert_int_equal(output.revision, 1);
    expect_all();
}

static void the_largest_key_owner_and_value_fit(void **state)
{
    (void)state;
    const struct cs_view owner = view_of(filler, LIMIT_KEY_BYTES);
    assert_int_equal(
        APPLY(.op = {.number = OP_PUT, .key = owner, .ttl_ms = LIMIT_TTL_MS}),
        CS_CREATED);
    assert_int_equal(APPLY(.op = {.number = OP_PUT,
                                  .key = view_of(filler, LIMIT_KEY_BYTES - 1),
                                  .value = view_of(filler, sizeof filler),
                                  .owner = owner}),
                     CS_CREATED);
    save_and_convert();
    expect_all();
}

/* Each of these values fills a leaf, and a branch has 100 children. */
static void trees_are_sound_where_a_level_begins(void **state)
{
    (void)state;
    for (uint32_t count = 1; count <= 203; count++) {
        char key[16];
        (void)snprintf(key, sizeof key, "%u", count);
        (void)PUT(key, .value = view_of(filler, 17000));
        if (count <= 3 || (count >= 100 && count <= 103) || count >= 201) {
            save_and_convert();
            expect_all();
        }
    }
}

static void no_lease_of_a_ttl_has_the_id_of_a_real_one(void **state)
{
    (void)state;
    (void)PUT("key", .ttl_ms = 1001);
    grant(BACKUP_TOTALS_FIRST_LEASE, 60000);
    save_and_convert();
    struct bolt_cursor cursor;
    struct bolt_row row;
    struct etcd_change change = {};
    assert_true(bolt_cursor_open(&cursor, &bolt, "key") &&
                bolt_cursor_next(&cursor, &row) && etcd_unpack_change(&row, &change));
    bolt_cursor_close(&cursor);
    assert_true(
        (change.item.lease ^ BACKUP_TOTALS_FIRST_LEASE) >> BACKUP_READER_PLACE_BITS != 0);
    assert_int_equal(find_lease(change.item.lease).ttl_s, 2);
    expect_all();
}

static void a_watch_from_the_last_revision_gets_its_deletions(void **state)
{
    (void)state;
    (void)PUT("old", .ttl_ms = 0);
    (void)APPLY(.op = {.number = OP_DELETE, .key = view_of_text("old")});
    (void)PUT("owner", .ttl_ms = 0);
    (void)PUT("owned", .owner = view_of_text("owner"));
    (void)APPLY(.op = {.number = OP_DELETE, .key = view_of_text("owner")});
    save_and_convert();
    assert_int_equal(output.revision, kv_revision(kv));
    assert_int_equal(expect_same_keys(), 2);
}

static void a_revision_whose_deletions_are_forgotten_is_compacted(void **state)
{
    (void)state;
    static uint8_t key[LIMIT_KEY_BYTES];
    (void)PUT("owner", .ttl_ms = 0);
    for (uint32_t i = 0; i < LIMIT_DELETIONS_BYTES / sizeof key + 10; i++) {
        store_u32(key, i);
        (void)APPLY(.op = {.number = OP_PUT,
                           .key = view_of(key, sizeof key),
                           .owner = view_of_text("owner")});
    }
    (void)APPLY(.op = {.number = OP_DELETE, .key = view_of_text("owner")});
    save_and_convert();
    assert_int_equal(output.revision, kv_revision(kv) + 1);
    assert_int_equal(expect_same_keys(), 0);
    expect_same_state();
}

static void so_is_an_imported_revision_without_any_tombstone(void **state)
{
    (void)state;
    (void)PUT("k", .ttl_ms = 0);
    deletions_forget(&kv->deletions, kv_revision(kv));
    save_and_convert();
    assert_int_equal(output.revision, kv_revision(kv) + 1);
}

/* ---- faults ---- */

static void the_bucket_is_void_once_bbolt_has_committed(void **state)
{
    (void)state;
    save_and_convert();
    store_u64(file.data + BOLT_AT_TRANSACTION, BOLT_FIRST_TRANSACTION + 1);
    store_u64(file.data + BOLT_AT_CHECKSUM, bolt_meta_checksum(file.data));
    file.bytes -= ETCD_HASH_BYTES;
    open_file();
    assert_false(native_bucket_is_valid(&bolt));
}

static void damage_one_chunk(void)
{
    backup_file_damage(MIB / 2);
}

static void damage_two_chunks(void)
{
    damage_one_chunk();
    backup_file_damage(3 * MIB / 2);
}

static void change_auth(struct auth_change change)
{
    struct cs_buffer value = {};
    auth_change_pack(&value, &change);
    assert_int_equal(
        APPLY(.op = {.number = OP_AUTH_CHANGE, .value = view_of_buffer(&value)}), CS_OK);
    buffer_fini(&value);
}

/* The longest names, and enough of them for branches of several pages. */
static void add_accounts(void)
{
    char text[LIMIT_ACCOUNT_NAME_BYTES + 1] = "";
    const struct cs_view name = view_of(text, LIMIT_ACCOUNT_NAME_BYTES);
    const struct cs_view root = view_of_text("root");
    for (uint32_t i = 0; i < 1500; i++) {
        (void)snprintf(text, sizeof text, "\xff%0255u", i);
        const struct permission right = {i % PERMISSION_TYPES, name, view_of("", i % 2)};
        change_auth((struct auth_change){AUTH_ROLE_ADD, .role = name});
        change_auth(
            (struct auth_change){AUTH_ROLE_GRANT, .role = name, .permission = right});
        change_auth(
            (struct auth_change){AUTH_USER_ADD, .user = name,
                                 .secret_kind = i % 3 == 0 ? SECRET_NONE : SECRET_STORED,
                                 .secret = view_of(filler, (size_t)(i % 3) * 30)});
        change_auth((struct auth_change){AUTH_USER_GRANT, .user = name, .role = name});
    }
    change_auth((struct auth_change){AUTH_USER_ADD, .user = root});
    change_auth((struct auth_change){AUTH_USER_GRANT, .user = root, .role = root});
}

static void etcd_gets_the_accounts_but_not_the_login_key(void **state)
{
    (void)state;
    static struct survey survey;
    const struct cs_view key = view_of_text("0123456789abcdef0123456789ABCDEF");
    const struct etcd_limits limits = {.revision = 1};
    struct cs_digest digest;
    add_accounts();
    change_auth((struct auth_change){AUTH_ENABLE, .secret = key});
    save_and_convert();
    assert_null(memmem(file.data, file.bytes, key.data, key.bytes));
    accounts_forget_key(&kv->accounts);
    expect_same_state();
    struct kv *imported = etcd_import(&bolt, &limits, nullptr, &survey, &digest);
    assert_true(imported != nullptr && kv_auth_is_enabled(imported));
    assert_int_equal(kv_auth_revision(imported), kv_auth_revision(kv));
    assert_int_equal(kv_bytes(imported), kv_bytes(kv));
    for (const struct account *own = kv_account_after(kv, view_of_text("root"));
         own != nullptr; own = kv_account_after(kv, own->name)) {
        const struct account *copy = kv_account_by_name(imported, own->name);
        const struct permission *right = kv_role_by_name(kv, own->name)->permissions;
        const struct permission *copied =
            kv_role_by_name(imported, copy->roles[0])->permissions;
        assert_true(view_compare(copy->hash, own->hash) == 0 &&
                    copy->has_no_password == own->has_no_password);
        assert_true(copied->type == right->type &&
                    view_compare(copied->key, right->key) == 0 &&
                    view_compare(copied->end, right->end) == 0);
    }
    kv_destroy(&imported);
}

static void a_damaged_chunk_is_repaired_also_after_the_passes(void **state)
{
    (void)state;
    backup_file_write(2500);
    assert_true(convert(0));
    const struct etcd_output intact = output;
    before_write = damage_one_chunk;
    for (int i = 0; i < 2; i++) {
        assert_true(convert(0));
        assert_memory_equal(intact.hash, output.hash, sizeof output.hash);
    }
}

static void damage_beyond_repair_ends_the_file_early(void **state)
{
    (void)state;
    backup_file_write(2500);
    before_write = damage_two_chunks;
    assert_false(convert(0));
    assert_in_range(file.bytes, 1, output.bytes - 1);
    assert_non_null(strstr(error.text, "backup is damaged at bytes"));
    assert_false(convert(0));
    assert_int_equal(file.bytes, 0);
}

static void expect_counted_memory(void)
{
    assert_in_range(memory_used(MEMORY_TRANSFERS), MIB, 10 * MIB);
}

static void the_budget_counts_the_memory_and_can_refuse_it(void **state)
{
    (void)state;
    uint64_t others_bytes = 0;
    save_backup();
    memory_set_budget(MEMORY_BUDGET_MIN_BYTES);
    before_write = expect_counted_memory;
    assert_true(convert(0));
    memory_count(MEMORY_TRANSFERS, &others_bytes, memory_room(MEMORY_TRANSFERS) - MIB);
    assert_false(convert(0));
    assert_non_null(strstr(error.text, "which the node cannot spare"));
    memory_count(MEMORY_TRANSFERS, &others_bytes, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(int argc, char **argv)
{
    if (argc == 3) {
        first_seed = strtoull(argv[1], nullptr, 10);
        seed_count = strtoull(argv[2], nullptr, 10);
    }
    const struct CMUnitTest tests[] = {
        TEST(random_states_come_back_whole_with_any_index),
        TEST(an_empty_store_has_the_first_revision_of_etcd),
        TEST(the_largest_key_owner_and_value_fit),
        TEST(trees_are_sound_where_a_level_begins),
        TEST(no_lease_of_a_ttl_has_the_id_of_a_real_one),
        TEST(a_watch_from_the_last_revision_gets_its_deletions),
        TEST(a_revision_whose_deletions_are_forgotten_is_compacted),
        TEST(so_is_an_imported_revision_without_any_tombstone),
        TEST(the_bucket_is_void_once_bbolt_has_committed),
        TEST(etcd_gets_the_accounts_but_not_the_login_key),
        TEST(a_damaged_chunk_is_repaired_also_after_the_passes),
        TEST(damage_beyond_repair_ends_the_file_early),
        TEST(the_budget_counts_the_memory_and_can_refuse_it),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
