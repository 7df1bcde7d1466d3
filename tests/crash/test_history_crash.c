/*
 * The history's files: after a crash at any call, a start loads the whole history (V4), without
 * erased values (V11). After damage or a full disk it loads a true part, and says so (S16).
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): memmem

#include "node/start/history_load.h"

#include "base/digest.h"
#include "base/extremes.h"
#include "engine/kv/history/history_pack.h"
#include "engine/kv/pace.h"
#include "engine/kv/state.h"
#include "engine/wal/snapshot_files.h"
#include "support/disk.h"
#include "unit/support/cases_rig.h"
#include "unit/support/draw.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define SECRET "a secret that must leave the disk"

enum {
    PAGE_BYTES = FILES_ALIGN_BYTES,
    HISTORY_BYTES = 1024 * 1024,
    DISK_BYTES = 4 * 1024 * 1024,
    LEASE = 7,
    // These writes are not drawn. Write number N is in slot N + 1.
    SECRET_PUT = 1000,
    SECRET_DELETED = 1010,
    SECRET_ERASED = 1150,
};

static struct {
    struct kv *kv;
    uint64_t history_bytes;
    uint64_t first; // write
    uint64_t end;
    struct history_anchor base; // from which a start continues
    struct history_chain chain;
    struct chain_limits limits;
    uint64_t last_link; // 0: as ordered
    uint64_t writes_per_order;
    struct sim_disk *disk;
    struct files files;
} world;

static struct operation draw_operation(uint64_t *seed)
{
    static const char *const KEYS[] = {"a", "b", "c/1", "c/2", "c/3", "c/4", "d"};
    static uint8_t noise[6000];
    struct operation operation = {.number = OP_PUT,
                                  .key = view_of_text(KEYS[draw_below(seed, 7)])};
    for (size_t i = 0; noise[sizeof noise - 1] == 0; i++) {
        noise[i] = (uint8_t)(1 + i % 251);
    }
    uint32_t kind = draw_below(seed, 12);
    if (kind < 2) {
        return kind == 0 ? OPERATION(CLEAR, "c/")
                         : (struct operation){.number = OP_DELETE, .key = operation.key};
    }
    operation.value =
        view_of(noise + draw_below(seed, 999), draw_below(seed, kind == 2 ? 5000 : 50));
    operation.ttl_ms = kind == 3 ? 1 + draw_below(seed, 1000) : 0;
    operation.lease = kind == 4 ? LEASE : 0;
    operation.owner = view_of_text(kind == 5 ? "a" : nullptr);
    return operation;
}

/* Some drawn writes are refused. */
static void apply_write(struct kv *kv, uint64_t number)
{
    uint64_t seed = digest_64(&number, sizeof number, 0);
    const struct operation one = draw_operation(&seed);
    const struct operation other = draw_operation(&seed);
    struct operation secret = OPERATION(PUT, "secret");
    secret.value = view_of_text(SECRET);
    if (number == SECRET_PUT) {
        assert_int_equal(APPLY(kv, secret), CS_OK);
    } else if (number == SECRET_DELETED) {
        assert_int_equal(APPLY(kv, OPERATION(DELETE, "secret")), CS_OK);
    } else if (number == SECRET_ERASED) {
        struct response response;
        kv_apply(kv, &(struct command){.op = OPERATION(ERASE, "secret")},
                 CASES_RIG_NOW_MS, &response);
        assert_true(kv_history(kv)->erasure_count > 0 && !kv_needs_sweep(kv));
    } else {
        (void)(number % 3 == 0 ? APPLY(kv, one, other) : APPLY(kv, one));
    }
}

static void write_until(uint64_t end)
{
    while (world.end < end) {
        apply_write(world.kv, world.end++);
    }
}

static struct kv *new_state(void)
{
    const struct command grant = {
        .op = {.number = OP_LEASE_GRANT, .lease = LEASE, .amount = 60000}};
    struct response response;
    struct kv *kv = kv_new();
    kv_keep_history(kv, (struct history_limits){.bytes_max = world.history_bytes});
    kv_apply(kv, &grant, CASES_RIG_NOW_MS, &response);
    return kv;
}

static int tear_down(void **)
{
    kv_destroy(&world.kv);
    history_chain_fini(&world.chain);
    if (world.disk != nullptr) {
        sim_disk_destroy(&world.disk);
    }
    return 0;
}

static void begin(uint64_t seed, uint64_t first, uint64_t history_bytes)
{
    (void)tear_down(nullptr);
    memset(&world, 0, sizeof world);
    world.history_bytes = history_bytes;
    world.first = world.end = first;
    world.kv = new_state();
    world.limits = (struct chain_limits){.disk_bytes = UINT64_MAX, .block_bytes = 3000};
    world.disk = sim_disk_new(seed, DISK_BYTES);
    sim_disk_set_says_room(world.disk, true);
    world.files = sim_disk_files(world.disk);
}

static uint64_t used_bytes(void)
{
    return DISK_BYTES - world.files.free_bytes(world.files.context);
}

/* False: the node has ended. */
static bool carry_out_orders(void)
{
    struct snapshot_worker *worker = snapshot_worker_new(&world.files, 0);
    struct snapshot_order order;
    struct snapshot_notice notice = {};
    while (notice.kind != NOTICE_FAILED && !sim_disk_is_off(world.disk) &&
           history_chain_next_order(&world.chain, kv_history(world.kv), &world.limits,
                                    &order)) {
        order.history.link = world.last_link != 0 ? world.last_link : order.history.link;
        if (snapshot_worker_do(worker, &order, &notice) && notice.kind != NOTICE_FAILED) {
            history_chain_take_notice(&world.chain, &notice);
        }
        write_until(world.end + world.writes_per_order);
    }
    snapshot_worker_destroy(&worker);
    return notice.kind != NOTICE_FAILED && !sim_disk_is_off(world.disk);
}

/* Writes, and does what follows a snapshot. */
static void snapshot_at(uint64_t end)
{
    write_until(end);
    const struct history_anchor anchor = {{1, 2},
                                          world.end,
                                          {3, 4},
                                          kv_revision(world.kv)};
    history_chain_extend(&world.chain, kv_history(world.kv), &anchor);
    if (carry_out_orders()) {
        world.base = anchor;
        history_chain_note_compacted(&world.chain);
        (void)carry_out_orders();
    }
}

/* Three files of falling size, so that none absorbs another. */
static void begin_with_three_files(uint64_t seed)
{
    begin(seed, 900, (uint64_t)256 * 1024);
    snapshot_at(1050);
    snapshot_at(1100);
    snapshot_at(1103);
    assert_int_equal(world.chain.count, 3);
}

static void assert_same_item(const struct kv_item *item, const struct kv_item *other)
{
    assert_int_equal(view_compare(item->key, other->key), 0);
    assert_int_equal(view_compare(item->value, other->value), 0);
    assert_int_equal(view_compare(item->owner, other->owner), 0);
    assert_int_equal(item->version, other->version);
    assert_int_equal(item->created_revision, other->created_revision);
    assert_int_equal(item->modified_revision, other->modified_revision);
    assert_int_equal(item->ttl_ms, other->ttl_ms);
    assert_int_equal(item->lease, other->lease);
}

static void assert_true_history(const struct history *history)
{
    const struct history *truth = kv_history(world.kv);
    const uint64_t floor = larger(history->floor, truth->floor);
    uint64_t position = history_find_after(history, floor);
    uint64_t true_position = history_find_after(truth, floor);
    assert_int_equal(history->end - position, truth->end - true_position);
    for (; position < history->end; position++) {
        const struct history_record got = history_read(history, position);
        const struct history_record wanted = history_read(truth, true_position++);
        assert_int_equal(got.revision, wanted.revision);
        assert_int_equal(got.time_ms, wanted.time_ms);
        assert_int_equal(got.reason, wanted.reason);
        assert_int_equal(got.deleted_revision, wanted.deleted_revision);
        assert_int_equal(got.deleted_reason, wanted.deleted_reason);
        assert_same_item(&got.item, &wanted.item);
        assert_true(!wanted.is_old_value_erased || got.is_old_value_lost);
        if (got.is_old_value_lost || wanted.is_old_value_lost) {
            continue;
        }
        assert_same_item(&got.old, &wanted.old);
        assert_int_equal(got.old.deadline_ms, wanted.old.deadline_ms);
        assert_int_equal(got.old.deadline_ms > 0, got.old.ttl_ms > 0);
    }
}

/* Loads the snapshot and the files, replays the rest, and compares. Returns the loaded floor. */
static uint64_t restart(void)
{
    struct kv *kv = new_state();
    for (uint64_t i = world.first; i < world.base.slot; i++) {
        apply_write(kv, i);
    }
    kv_keep_history(kv, (struct history_limits){.bytes_max = world.history_bytes});
    sim_disk_restart(world.disk);
    history_chain_fini(&world.chain);
    world.chain = (struct history_chain){};
    history_load(&world.files, kv, &world.base, &world.chain);
    const uint64_t floor = kv_history(kv)->floor;
    for (uint64_t i = world.base.slot; i < world.end; i++) {
        apply_write(kv, i);
    }
    assert_true_history(kv_history(kv));
    kv_destroy(&world.kv);
    world.kv = kv;
    return floor;
}

static bool reports(const char *text)
{
    const struct error loss =
        history_chain_describe_loss(&world.chain, kv_history(world.kv));
    return text[0] == '\0' ? loss.text[0] == '\0' : strstr(loss.text, text) != nullptr;
}

static struct cs_view read_file(cs_slot slot)
{
    alignas(PAGE_BYTES) static uint8_t content[DISK_BYTES];
    char name[FILES_NAME_BYTES];
    snapshot_history_name(name, slot);
    const int handle = world.files.open_file(world.files.context, name, false);
    assert_true(handle >= 0);
    const int64_t bytes =
        world.files.read_at(world.files.context, handle, content, sizeof content, 0);
    assert_int_equal(world.files.close_file(world.files.context, handle), 0);
    return view_of(content, (size_t)bytes);
}

static bool is_secret_on_disk(void)
{
    struct cs_buffer slots = {};
    bool is_found = false;
    history_file_list(&world.files, &slots);
    for (size_t at = 0; at < slots.bytes; at += sizeof(cs_slot)) {
        const struct cs_view file = read_file(load_u64(slots.data + at));
        is_found |= memmem(file.data, file.bytes, SECRET, strlen(SECRET)) != nullptr;
    }
    buffer_fini(&slots);
    return is_found;
}

static void the_whole_history_survives_any_number_of_power_losses(void **)
{
    begin_with_three_files(1);
    for (uint64_t i = 1; i < 4; i++) {
        write_until(world.end + 2);
        sim_disk_crash(world.disk);
        assert_int_equal(restart(), 0);
        assert_true(reports(""));
        snapshot_at(world.end);
    }
}

static void the_file_that_release_0_11_saved_at_a_stop_begins_the_chain(void **)
{
    begin(1, 0, HISTORY_BYTES);
    write_until(200);
    world.last_link = digest_64("", 0, 0);
    history_chain_extend(
        &world.chain, kv_history(world.kv),
        &(struct history_anchor){{1, 2}, 40, {3, 4}, kv_revision(world.kv)});
    assert_true(carry_out_orders());
    const struct cs_view file = read_file(40);
    assert_int_equal(digest_64(file.data, file.bytes, 0), 0xd704ef5dcd3a9982);

    begin(1, 0, HISTORY_BYTES);
    world.last_link = digest_64("", 0, 0);
    snapshot_at(200);
    world.last_link = 0;
    assert_int_equal(restart(), 0);
    snapshot_at(210);
    assert_int_equal(restart(), 0);
    assert_true(world.chain.count == 2 && reports(""));
}

/* The deletion of "k" = "v" with a TTL of 9 ms, as release 0.10.0 has saved it. */
static void a_record_without_a_deadline_loads(void **)
{
    static const uint8_t RECORD[] = {
        [0] = 2,    [24] = 1,  [32] = 1, [40] = 1,
        [48] = 9,   [64] = 1,  [72] = 1, [80] = REASON_DELETED,
        [83] = 'k', [84] = 'v'};
    struct kv *kv = kv_new();
    kv_keep_history(kv, (struct history_limits){.bytes_max = HISTORY_BYTES});
    history_unpack_begin(kv, 1);
    assert_true(history_unpack(kv, view_of(RECORD, sizeof RECORD), 1, 2));
    const struct kv_item old = history_read(kv_history(kv), kv_history(kv)->first).old;
    assert_true(view_is_text(old.value, "v") && old.ttl_ms == 9);
    assert_int_equal(old.deadline_ms | old.lease, 0);
    kv_destroy(&kv);
}

static void a_lower_limit_loads_the_newest_part(void **)
{
    begin_with_three_files(1);
    world.history_bytes = 20000;
    assert_in_range(restart(), 1, world.base.revision - 1);
    assert_true(reports(""));
}

static void the_files_of_another_history_are_removed(void **)
{
    for (int i = 0; i < 5; i++) {
        begin_with_three_files(1);
        uint64_t *fields[] = {&world.base.cluster_id.high, &world.base.cluster_id.low,
                              &world.base.slot, &world.base.chain.high,
                              &world.base.chain.low};
        write_until(world.end + 1);
        *fields[i] += 1;
        world.base.revision = i == 2 ? kv_revision(world.kv) : world.base.revision;
        assert_true(restart() >= world.base.revision);
        assert_true(reports("a file is missing"));
        assert_int_equal(used_bytes(), 0);
    }
    begin_with_three_files(1);
    history_load(&world.files, nullptr, &world.base, &(struct history_chain){});
    assert_int_equal(used_bytes(), 0);
}

/* Damages the file of this index at one place. False: the file ends before that. */
static bool damage_and_restart(uint32_t index, uint64_t page, uint64_t within)
{
    char name[FILES_NAME_BYTES];
    begin_with_three_files(1);
    const struct chain_file file = world.chain.files[index];
    const uint64_t at = page * PAGE_BYTES;
    snapshot_history_name(name, file.anchor.slot);
    if (!(within == 0 ? sim_disk_make_unreadable(world.disk, name, at)
                      : sim_disk_overwrite(world.disk, name, at + within, "\xa5", 1))) {
        return false;
    }
    const uint64_t floor = restart();
    assert_true(floor <= file.anchor.revision);
    assert_true(reports(floor == 0 ? "" : "damaged"));
    snapshot_at(world.end + 1);
    assert_int_equal(restart(), floor);
    assert_true(reports(""));
    return true;
}

static void damage_costs_only_the_older_changes(void **)
{
    for (uint64_t within = 0; within < 120; within += 24) {
        for (uint64_t page = 0; damage_and_restart(1, page, within); page++) {
        }
    }
    assert_true(damage_and_restart(0, 1, 40) && damage_and_restart(2, 1, 40));
}

/* The snapshot after an erasure rewrites three files, and adds one that absorbs the last. */
static void a_crash_at_any_call_loses_nothing_and_revives_no_erased_value(void **)
{
    bool has_crashed = true;
    for (uint64_t i = 0; has_crashed; i++) {
        begin_with_three_files(i);
        assert_true(is_secret_on_disk());
        (i % 2 == 0 ? sim_disk_crash_after : sim_disk_end_after)(world.disk, i / 2);
        snapshot_at(1200);
        has_crashed = sim_disk_is_off(world.disk);
        assert_int_equal(restart(), 0);
        assert_true(reports(""));
        if (world.base.slot < SECRET_ERASED) {
            snapshot_at(1200);
        }
        assert_false(is_secret_on_disk());
        assert_int_equal(world.chain.count, 3);
    }
}

static void a_write_that_fails_revives_no_erased_value(void **)
{
    bool has_failed = true;
    for (uint64_t i = 0; has_failed; i++) {
        begin_with_three_files(i);
        sim_disk_fail_next(world.disk, SIM_DISK_WRITE, i / 2,
                           i % 4 < 2 ? EDQUOT : SIM_DISK_SHORT_WRITE);
        snapshot_at(1200);
        has_failed = sim_disk_has_failed(world.disk);
        assert_false(is_secret_on_disk());
        const bool is_whole = reports("");
        if (i % 2 == 0) {
            sim_disk_crash(world.disk);
            assert_int_equal(restart() == 0, is_whole);
            assert_int_equal(reports(""), is_whole);
        } else { // the next snapshot saves all again
            snapshot_at(1201);
            assert_true(reports(""));
            assert_int_equal(restart(), 0);
        }
    }
}

static void an_erasure_reaches_a_value_that_only_a_file_still_has(void **)
{
    begin(1, 990, HISTORY_BYTES);
    write_until(SECRET_DELETED + 1);
    const uint64_t deleted = kv_revision(world.kv);
    snapshot_at(SECRET_ERASED - 1);
    struct history *history = &world.kv->history;
    for (uint64_t bytes = history->used_bytes; history->floor < deleted; bytes -= 100) {
        history_set_limits(history, (struct history_limits){.bytes_max = bytes});
        history_trim(history, 0, UINT64_MAX);
    }
    assert_true(history->floor + 10 < world.base.revision);
    assert_true(is_secret_on_disk());
    snapshot_at(SECRET_ERASED + 1);
    assert_false(is_secret_on_disk());
}

/* The history drops changes and old values while its files are written. */
static void a_history_that_moves_on_is_loaded_from_its_last_floor(void **)
{
    for (uint64_t i = 0; i < 12; i++) {
        begin(i, 0, 6000 + 5000 * i);
        world.writes_per_order = i % 4;
        for (uint64_t k = 0; k < 12; k++) {
            snapshot_at(world.end + 1 + (i + k) % 5 * 9);
            const uint64_t floor = kv_history(world.kv)->floor;
            assert_true(used_bytes() <=
                        8 * world.history_bytes + (uint64_t)16 * PAGE_BYTES);
            if (k % 3 == 2) {
                assert_true(restart() <= floor || kv_history(world.kv)->cut.revision > 0);
                assert_true(reports(""));
            }
        }
    }
}

static void many_snapshots_leave_few_files(void **)
{
    begin(1, 0, (uint64_t)16 * HISTORY_BYTES);
    for (uint64_t i = 1; i <= 500; i++) {
        snapshot_at(i);
        assert_true(world.chain.count <= 12);
    }
    assert_true(sim_disk_counters_of(world.disk).bytes_written <
                (uint64_t)500 * 32 * 1024);
    assert_int_equal(restart(), 0);
}

/* No file is small, so only the size of the table makes one absorb another. */
static void the_number_of_files_is_bounded(void **)
{
    begin(1, 0, HISTORY_BYTES);
    write_until(1);
    for (uint64_t i = 0; i < HISTORY_CHAIN_FILES_MAX - 1; i++) {
        const struct chain_file file = {.anchor = {.slot = 1, .revision = 1},
                                        .bytes = HISTORY_BYTES};
        history_chain_prepend(&world.chain, &file);
    }
    for (uint64_t i = 0; i < 3; i++) {
        snapshot_at(world.end + 50);
        assert_int_equal(world.chain.count, HISTORY_CHAIN_FILES_MAX - 1);
    }
}

static void a_small_disk_keeps_the_newest_changes(void **)
{
    uint64_t floor = UINT64_MAX;
    for (uint64_t room = 0; floor > 0; room += (uint64_t)4 * PAGE_BYTES) {
        begin(1, 900, (uint64_t)256 * 1024);
        world.limits.disk_bytes = room;
        snapshot_at(1050);
        snapshot_at(1100);
        snapshot_at(1200);
        assert_true(used_bytes() <= room && !is_secret_on_disk());
        const uint64_t unsaved =
            history_chain_unsaved(&world.chain, kv_history(world.kv));
        assert_true(reports(unsaved > 0 ? "only in memory" : ""));
        assert_true(room < (uint64_t)8 * PAGE_BYTES || unsaved < world.base.revision);
        floor = restart();
        assert_int_equal(floor, unsaved);
        assert_true(reports(floor > 0 ? "has started without" : ""));
    }
}

static void the_oldest_file_goes_first_and_returns_with_its_space(void **)
{
    begin_with_three_files(1);
    const uint64_t oldest = world.chain.files[0].anchor.revision;
    world.limits.disk_bytes = used_bytes() - 1;
    assert_true(carry_out_orders());
    assert_int_equal(history_chain_unsaved(&world.chain, kv_history(world.kv)), oldest);
    assert_true(used_bytes() <= world.limits.disk_bytes);
    world.limits.disk_bytes = DISK_BYTES;
    snapshot_at(world.end + 1);
    assert_true(reports(""));
    assert_int_equal(restart(), 0);
}

#define TEST(name) cmocka_unit_test_teardown(name, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_whole_history_survives_any_number_of_power_losses),
        TEST(the_file_that_release_0_11_saved_at_a_stop_begins_the_chain),
        TEST(a_record_without_a_deadline_loads),
        TEST(a_lower_limit_loads_the_newest_part),
        TEST(the_files_of_another_history_are_removed),
        TEST(damage_costs_only_the_older_changes),
        TEST(a_crash_at_any_call_loses_nothing_and_revives_no_erased_value),
        TEST(a_write_that_fails_revives_no_erased_value),
        TEST(an_erasure_reaches_a_value_that_only_a_file_still_has),
        TEST(a_history_that_moves_on_is_loaded_from_its_last_floor),
        TEST(many_snapshots_leave_few_files),
        TEST(the_number_of_files_is_bounded),
        TEST(a_small_disk_keeps_the_newest_changes),
        TEST(the_oldest_file_goes_first_and_returns_with_its_space),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
