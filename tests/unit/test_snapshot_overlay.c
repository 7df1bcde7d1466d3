/* A snapshot that is sent as a backup has no login key. */
#include "engine/kv/auth/account_records.h"
#include "engine/kv/records/backup.h"
#include "engine/kv/records/record.h"
#include "engine/kv/records/save.h"
#include "engine/kv/state.h"
#include "engine/snapshot/worker.h"
#include "node/start/state_file.h"
#include "unit/support/snapshot_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static const char KEY[LOGIN_KEY_BYTES + 1] = "the login key of this cluster...";

static struct snapshot_rig *node;
static struct snapshot_rig *client;
static struct kv *kv;

static int set_up(void **state)
{
    (void)snapshot_rig_set_up(state);
    node = *state;
    (void)snapshot_rig_set_up(state);
    client = *state;
    kv = kv_new();
    kv_raise_level(kv, LEVEL_OWN);
    return 0;
}

static int tear_down(void **state)
{
    kv_destroy(&kv);
    (void)snapshot_rig_tear_down(state);
    *state = node;
    return snapshot_rig_tear_down(state);
}

static void apply(uint32_t number, size_t key_bytes, size_t value_bytes)
{
    static const uint8_t ZEROS[SNAPSHOT_CHUNK_FULL_BYTES];
    const struct command command = {.op.number = number,
                                    .op.key = view_of(ZEROS, key_bytes),
                                    .op.value = view_of(ZEROS, value_bytes)};
    struct response response;
    kv_apply(kv, &command, 1, &response);
}

static void put_chunks(size_t count)
{
    for (size_t i = 1; i <= count; i++) {
        apply(OP_PUT, i, SNAPSHOT_CHUNK_FULL_BYTES);
    }
}

static void enable_auth(void)
{
    kv_import_auth(kv, true, 5);
    kv->accounts.has_key = true;
    memcpy(kv->accounts.key, KEY, LOGIN_KEY_BYTES);
}

static struct snapshot_notice give(struct snapshot_worker *worker,
                                   struct snapshot_order order)
{
    struct snapshot_notice notice;
    order.slot = RIG_SLOT;
    (void)snapshot_worker_do(worker, &order, &notice);
    return notice;
}

/* Writes during the save put so many chunks before all other records. */
static void save(size_t early_chunks)
{
    struct snapshot_worker *worker = snapshot_worker_new(&node->files, KV_RECORD_NEWEST);
    struct cs_buffer records = {};
    kv_save_begin(kv, &records);
    put_chunks(early_chunks);
    assert_int_equal(kv_save_next(kv, SIZE_MAX), KV_SAVE_DONE);
    (void)give(worker, (struct snapshot_order){.kind = ORDER_BEGIN});
    (void)give(worker,
               (struct snapshot_order){ORDER_RECORDS, .data = view_of_buffer(&records)});
    (void)give(worker, (struct snapshot_order){ORDER_FINISH, .head.level = LEVEL_OWN});
    snapshot_worker_destroy(&worker);
    buffer_fini(&records);
}

static bool has_key(struct cs_view data)
{
    enum { PART_BYTES = 8 };
    for (size_t at = 0; at + PART_BYTES <= data.bytes; at++) {
        if (data.data[at] == (uint8_t)KEY[0] &&
            memcmp(data.data + at, KEY, PART_BYTES) == 0) {
            return true;
        }
    }
    return false;
}

static struct snapshot_report send(void)
{
    struct snapshot_worker *from = snapshot_worker_new(&node->files, KV_RECORD_NEWEST);
    struct snapshot_worker *to = snapshot_worker_new(&client->files, KV_RECORD_NEWEST);
    struct snapshot_order read = {ORDER_READ, .bytes = SNAPSHOT_RANGE_BYTES,
                                  .edit = kv_backup_edit};
    struct snapshot_report report;
    for (uint64_t bytes = 1; read.offset < bytes;) {
        const struct snapshot_notice part = give(from, read);
        assert_true(part.data.bytes > 0);
        assert_false(has_key(part.data));
        (void)give(to, (struct snapshot_order){ORDER_COPY, .offset = read.offset,
                                               .data = part.data});
        bytes = part.bytes;
        read.offset += part.data.bytes;
    }
    assert_int_equal(give(to, (struct snapshot_order){.kind = ORDER_CHECK}).kind,
                     NOTICE_FINISHED);
    assert_int_equal(snapshot_verify(&client->files, RIG_SLOT, KV_RECORD_NEWEST, &report),
                     WAL_OK);
    snapshot_worker_destroy(&from);
    snapshot_worker_destroy(&to);
    return report;
}

/* Replaces the state by that of the backup. Loading checks its digest. */
static void restore(void)
{
    const struct wal_recovery recovery = {.base.slot = RIG_SLOT};
    struct state_file file;
    kv_destroy(&kv);
    kv = state_file_load(&client->files, &recovery, &file);
    assert_non_null(kv);
    assert_null(kv_login_key(kv));
    assert_int_equal(kv_level(kv), LEVEL_OWN);
    assert_int_equal(file.head.level, LEVEL_OWN);
}

static void the_key_is_in_neither_chunk_nor_parity(void **state)
{
    (void)state;
    enable_auth();
    save(0);
    const struct snapshot_report report = send();
    assert_int_equal(report.repaired_count + report.bad_spares, 0);
    assert_true(sim_disk_make_unreadable(client->disk, RIG_NAME, RIG_PAGE));
    restore();
    assert_true(kv_auth_is_enabled(kv));
}

static void the_key_is_found_in_a_later_group(void **state)
{
    (void)state;
    enable_auth();
    put_chunks(SNAPSHOT_GROUP_CHUNKS + 3);
    save(SNAPSHOT_GROUP_CHUNKS + 1);
    const struct snapshot_report report = send();
    assert_int_equal(report.repaired_count + report.bad_spares, 0);
    restore();
}

static void a_bad_sector_anywhere_reveals_and_loses_nothing(void **state)
{
    (void)state;
    enum { PAGES = 6 }; // header, chunk, parity, two indexes, header
    for (uint64_t page = 0; page < PAGES; page++) {
        sim_disk_reset(node->disk, page);
        enable_auth();
        save(0);
        assert_true(sim_disk_make_unreadable(node->disk, RIG_NAME, page * RIG_PAGE));
        assert_int_equal(send().head.file_bytes, PAGES * RIG_PAGE);
        restore();
    }
}

static void a_state_that_is_written_elsewhere_loses_the_key(void **state)
{
    (void)state;
    const struct snapshot_head head = {.slot = RIG_SLOT, .level = LEVEL_OWN};
    struct error error;
    enable_auth();
    assert_true(state_file_write(&client->files, kv, &head, &error));
    restore();
}

static void a_state_without_accounts_is_sent_as_it_is(void **state)
{
    (void)state;
    put_chunks(2);
    apply(OP_PUT, LIMIT_SHORT_KEY_BYTES, 1);
    save(1);
    assert_int_equal(send().bad_spares, 0);
    restore();
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_key_is_in_neither_chunk_nor_parity),
        TEST(the_key_is_found_in_a_later_group),
        TEST(a_bad_sector_anywhere_reveals_and_loses_nothing),
        TEST(a_state_that_is_written_elsewhere_loses_the_key),
        TEST(a_state_without_accounts_is_sent_as_it_is),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
