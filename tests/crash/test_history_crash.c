/* The saved history: after any fault, a start loads a part of the true history, or none (V4). */
#include "node/start/history_file.h"

#include "base/digest.h"
#include "engine/kv/history/history_pack.h"
#include "engine/snapshot/worker.h"
#include "engine/wal/snapshot_files.h"
#include "engine/wal/wal.h"
#include "support/disk.h"
#include "unit/support/cases_rig.h"
#include "unit/support/draw.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define NAME "history-0000000040"

enum {
    PAGE_BYTES = FILES_ALIGN_BYTES,
    HISTORY_BYTES = 1024 * 1024,
    DISK_BYTES = 1024 * 1024,
    SNAPSHOT_WRITES = 200, // before the snapshot
    WRITES = 230,
    LEASE = 7,
};

static struct {
    struct kv *before; // the state at the stop
    struct sim_disk *disk;
    struct files files;
    struct history_saving saving;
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
    operation.owner = view_of_text(kind == 5 ? "a" : NULL);
    return operation;
}

/* Writes number `first` up to and excluding `end`. Some are refused. */
static void write_range(struct kv *kv, uint64_t first, uint64_t end)
{
    const struct command grant = {
        .op = {.number = OP_LEASE_GRANT, .lease = LEASE, .amount = 60000}};
    struct response response;
    kv_apply(kv, &grant, CASES_RIG_NOW_MS, &response);
    for (uint64_t i = first; i < end; i++) {
        uint64_t seed = digest_64(&i, sizeof i, 0);
        const struct operation one = draw_operation(&seed);
        const struct operation other = draw_operation(&seed);
        (void)(i % 3 == 0 ? APPLY(kv, one, other) : APPLY(kv, one));
    }
}

static int set_up(void **state)
{
    (void)state;
    world.before = kv_new();
    kv_keep_history(world.before, (struct history_limits){.bytes_max = HISTORY_BYTES});
    write_range(world.before, 0, SNAPSHOT_WRITES);
    world.saving =
        (struct history_saving){.anchor = {{1, 2}, 40, {3, 4}, kv_revision(world.before)},
                                .until_ms = UINT64_MAX,
                                .block_bytes = 3000};
    write_range(world.before, SNAPSHOT_WRITES, WRITES);
    world.disk = sim_disk_new(1, DISK_BYTES);
    sim_disk_set_says_room(world.disk, true);
    world.files = sim_disk_files(world.disk);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    kv_destroy(&world.before);
    sim_disk_destroy(&world.disk);
    return 0;
}

static struct history_file save(void)
{
    return history_file_save(&world.files, kv_history(world.before), &world.saving);
}

static bool has_file(void)
{
    int handle = world.files.open_file(world.files.context, NAME, false);
    return handle >= 0 && world.files.close_file(world.files.context, handle) == 0;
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
    const struct history *truth = kv_history(world.before);
    uint64_t position = history_find_after(history, history->floor);
    uint64_t true_position = history_find_after(truth, history->floor);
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
        assert_same_item(&got.old, &wanted.old);
        assert_int_equal(got.old.deadline_ms, wanted.old.deadline_ms);
        assert_int_equal(got.old.deadline_ms > 0, got.old.ttl_ms > 0);
    }
}

/* Loads the snapshot and the file, replays the rest, and compares. `floor` is always set. */
static struct history_file start_with(const struct history_anchor *anchor,
                                      uint64_t bytes_max)
{
    struct kv *kv = kv_new();
    write_range(kv, 0, SNAPSHOT_WRITES);
    kv_keep_history(kv, (struct history_limits){.bytes_max = bytes_max});
    struct history_file file = history_file_load(&world.files, kv, anchor, bytes_max);
    file.floor = kv_history(kv)->floor;
    write_range(kv, SNAPSHOT_WRITES, WRITES);
    assert_true_history(kv_history(kv));
    kv_destroy(&kv);
    return file;
}

static struct history_file start(void)
{
    return start_with(&world.saving.anchor, HISTORY_BYTES);
}

static void the_whole_history_survives_any_number_of_starts(void **state)
{
    (void)state;
    assert_true(save().bytes > (uint64_t)8 * PAGE_BYTES);
    for (int i = 0; i < 2; i++) {
        const struct history_file file = start();
        assert_string_equal(file.problem.text, "");
        assert_int_equal(file.floor, 0);
        uint64_t writes = sim_disk_counters_of(world.disk).writes;
        assert_string_equal(save().problem.text, "");
        assert_int_equal(sim_disk_counters_of(world.disk).writes, writes);
    }
}

/* A later release may refuse this format, but must not read it in another way. */
static void the_format_is_the_released_one(void **state)
{
    (void)state;
    static uint8_t content[DISK_BYTES];
    uint64_t bytes = save().bytes;
    int handle = world.files.open_file(world.files.context, NAME, false);
    assert_int_equal(world.files.sync_file(world.files.context, handle), 0);
    assert_int_equal(world.files.sync_directory(world.files.context), 0);
    assert_true(sim_disk_read_media(world.disk, NAME, 0, content, bytes));
    assert_int_equal(digest_64(content, bytes, 0), 0xd704ef5dcd3a9982);
}

/* The deletion of "k" = "v" with a TTL of 9 ms, as release 0.10.0 has saved it. */
static void a_record_without_a_deadline_loads(void **state)
{
    (void)state;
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

static void a_lower_limit_loads_the_newest_part(void **state)
{
    (void)state;
    (void)save();
    const struct history_file file = start_with(&world.saving.anchor, 20000);
    assert_string_equal(file.problem.text, "");
    assert_in_range(file.floor, 1, world.saving.anchor.revision - 1);
}

static void the_file_of_another_history_is_removed(void **state)
{
    (void)state;
    for (int i = 0; i < 7; i++) {
        struct history_anchor anchor = world.saving.anchor;
        uint64_t *fields[] = {
            &anchor.cluster_id.high, &anchor.cluster_id.low, &anchor.slot,
            &anchor.chain.high,      &anchor.chain.low,      &anchor.revision};
        (void)save();
        *fields[i % 6] += 1;
        const struct history_file file =
            i < 6 ? start_with(&anchor, HISTORY_BYTES)
                  : history_file_load(&world.files, NULL, &world.saving.anchor,
                                      HISTORY_BYTES);
        assert_int_equal(file.bytes, 0);
        assert_non_null(strstr(file.problem.text, "another snapshot"));
        assert_false(has_file());
    }
}

static void damage_costs_only_the_older_changes(void **state)
{
    (void)state;
    uint64_t bytes = save().bytes;
    uint32_t partial_count = 0;
    for (uint64_t at = 0; at < bytes; at += PAGE_BYTES) {
        for (uint64_t within = 0; within < 180; within += 12) {
            (void)save();
            assert_true(within == 0 ? sim_disk_make_unreadable(world.disk, NAME, at)
                                    : sim_disk_overwrite(world.disk, NAME,
                                                         at + within - 12, "\x05", 1));
            const struct history_file file = start();
            assert_true(file.floor == 0 || file.problem.text[0] != '\0');
            assert_int_equal(has_file(), file.problem.text[0] == '\0');
            partial_count += file.floor > 0 && file.floor < world.saving.anchor.revision;
            (void)sim_disk_remove(world.disk, NAME);
        }
    }
    assert_true(partial_count > 0);
}

static void a_crash_or_an_error_at_any_call_leaves_a_true_history(void **state)
{
    (void)state;
    (void)save();
    uint64_t calls = sim_disk_counters_of(world.disk).calls;
    for (uint64_t i = 0; i < 3 * calls; i++) {
        sim_disk_reset(world.disk, i);
        if (i % 3 == 2) {
            sim_disk_fail_next(world.disk, SIM_DISK_WRITE, i / 3,
                               i % 2 == 0 ? EDQUOT : SIM_DISK_SHORT_WRITE);
        } else {
            (i % 3 == 0 ? sim_disk_crash_after : sim_disk_end_after)(world.disk, i / 3);
        }
        (void)save();
        assert_false(i % 3 == 2 && sim_disk_has_failed(world.disk) && has_file());
        sim_disk_restart(world.disk);
        (void)start();
    }
}

static void the_newest_part_is_saved_beside_the_reserve(void **state)
{
    (void)state;
    uint64_t floor = UINT64_MAX;
    for (uint64_t room = 0; floor > 0; room += PAGE_BYTES) {
        world.saving.reserve_bytes = DISK_BYTES - room;
        const struct history_file saved = save();
        assert_true(world.files.free_bytes(world.files.context) >=
                    world.saving.reserve_bytes);
        const struct history_file loaded = start();
        assert_string_equal(loaded.problem.text, "");
        assert_int_equal(saved.problem.text[0] != '\0', loaded.floor > 0);
        assert_true(loaded.floor <= floor);
        floor = loaded.floor;
        (void)sim_disk_remove(world.disk, NAME);
    }
}

static void no_write_begins_after_the_deadline(void **state)
{
    (void)state;
    world.saving.until_ms = 0;
    assert_non_null(strstr(save().problem.text, "too slow"));
    assert_int_equal(sim_disk_counters_of(world.disk).writes, 0);
    assert_false(has_file());
}

static void the_file_goes_with_its_snapshot(void **state)
{
    (void)state;
    uint64_t freed_bytes = 0;
    (void)save();
    assert_false(wal_shrink_old_files(
        &world.files, (struct wal_old_files){.base_slot = 40}, PAGE_BYTES, &freed_bytes));
    while (wal_shrink_old_files(&world.files, (struct wal_old_files){.base_slot = 41},
                                PAGE_BYTES, &freed_bytes)) {
        assert_int_equal(freed_bytes, PAGE_BYTES);
    }
    assert_int_equal(world.files.free_bytes(world.files.context), DISK_BYTES);
}

static void the_file_goes_when_its_space_is_needed(void **state)
{
    (void)state;
    uint64_t bytes = save().bytes;
    struct snapshot_worker *worker = snapshot_worker_new(&world.files, 0);
    for (uint64_t more = 0; more < 2; more++) {
        const struct snapshot_order order = {.kind = ORDER_MEASURE,
                                             .bytes = DISK_BYTES - bytes + more};
        struct snapshot_notice notice;
        assert_true(snapshot_worker_do(worker, &order, &notice));
        assert_int_equal(notice.usage.history_bytes, bytes);
        assert_int_equal(has_file(), more == 0);
    }
    snapshot_worker_destroy(&worker);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_whole_history_survives_any_number_of_starts),
        TEST(the_format_is_the_released_one),
        TEST(a_record_without_a_deadline_loads),
        TEST(a_lower_limit_loads_the_newest_part),
        TEST(the_file_of_another_history_is_removed),
        TEST(damage_costs_only_the_older_changes),
        TEST(a_crash_or_an_error_at_any_call_leaves_a_true_history),
        TEST(the_newest_part_is_saved_beside_the_reserve),
        TEST(no_write_begins_after_the_deadline),
        TEST(the_file_goes_with_its_snapshot),
        TEST(the_file_goes_when_its_space_is_needed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
