/* A state travels through the file: saved while writes go on, damaged, loaded. */
#include "engine/kv/records/load.h"
#include "engine/kv/records/record.h"
#include "engine/kv/records/save.h"
#include "engine/snapshot/worker.h"
#include "node/start/state_file.h"
#include "unit/support/draw.h"
#include "unit/support/same_response.h"
#include "unit/support/snapshot_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { KEYS = 2000, VALUE_BYTES = 2000, SLICE_BYTES = 100 * 1000 };

static void put(struct kv *kv, uint32_t number, uint8_t fill)
{
    uint8_t value[VALUE_BYTES];
    char key[16];
    struct response response;
    memset(value, fill, sizeof value);
    (void)snprintf(key, sizeof key, "%u", number);
    const struct command command = {.op.number = OP_PUT,
                                    .op.key = view_of_text(key),
                                    .op.value = view_of(value, sizeof value)};
    kv_apply(kv, &command, 1, &response);
}

/* What the engine and the helper thread of the log do, here in turns. */
static void save(struct snapshot_rig *rig, struct kv *kv)
{
    struct snapshot_writer writer;
    struct cs_buffer records = {0};
    enum kv_save_step step = KV_SAVE_MORE;
    rig->head =
        (struct snapshot_head){.revision = kv_revision(kv), .state = kv_digest(kv)};
    snapshot_writer_init(&writer, &rig->files);
    assert_int_equal(snapshot_writer_begin(&writer, RIG_SLOT, kv_bytes(kv)), WAL_OK);
    kv_save_begin(kv, &records);
    for (uint32_t i = 0; step == KV_SAVE_MORE; i++) {
        step = kv_save_next(kv, SLICE_BYTES);
        struct cs_view left = view_of_buffer(&records);
        while (snapshot_chunk_fill(&rig->chunk, &left)) {
            assert_int_equal(snapshot_writer_append(&writer, &rig->chunk), WAL_OK);
        }
        records.bytes = 0;
        put(kv, KEYS - 1 - i, 2);
    }
    assert_int_equal(step, KV_SAVE_DONE);
    assert_int_equal(snapshot_writer_append(&writer, &rig->chunk), WAL_OK);
    assert_int_equal(snapshot_writer_finish(&writer, &rig->head), WAL_OK);
    snapshot_writer_fini(&writer);
    buffer_fini(&records);
}

static void a_saved_state_is_loaded_although_a_sector_is_bad(void **state)
{
    struct snapshot_rig *rig = *state;
    struct snapshot_reader reader;
    struct kv *kv = kv_new();
    for (uint32_t i = 0; i < KEYS; i++) {
        put(kv, i, 1);
    }
    save(rig, kv);
    kv_destroy(&kv);
    assert_int_equal(rig->head.newest_type, KV_RECORD_ITEM);
    assert_true(rig->head.chunk_count >= 4);
    sim_disk_crash(rig->disk);
    assert_true(sim_disk_make_unreadable(rig->disk, RIG_NAME, 100 * RIG_PAGE));

    struct kv_load *load = kv_load_begin();
    assert_int_equal(snapshot_reader_open(&reader, &rig->files, RIG_SLOT, KV_RECORD_ITEM),
                     WAL_OK);
    for (uint64_t chunk = 0; chunk < reader.head.chunk_count; chunk++) {
        struct cs_view records = snapshot_reader_chunk(&reader, chunk);
        assert_non_null(records.data);
        assert_null(kv_load_records(load, records));
    }
    assert_int_equal(reader.repaired_count, 1);
    assert_null(kv_load_end(&load, &kv));
    struct cs_digest digest = kv_digest(kv);
    assert_memory_equal(&digest, &reader.head.state, sizeof digest);
    assert_int_equal(kv_item_count(kv), KEYS);
    snapshot_reader_close(&reader);
    kv_destroy(&kv);
}

/* ---- any state --------------------------------------------------------------------- */

enum { RUNS = 60, NAMES = 40, SESSIONS_MAX = 5, SESSION_IDLE_MS = 300, COMMANDS = 300 };

static struct command draw_command(uint64_t *seed, char key[8], uint8_t *value)
{
    uint32_t choice = draw_below(seed, 20);
    uint32_t session = draw_below(seed, 12);
    (void)snprintf(key, 8, "%u", draw_below(seed, NAMES));
    draw_bytes(seed, value, 8);
    struct command command = {.op.number = choice == 0  ? OP_SESSION
                                           : choice < 6 ? OP_DELETE
                                                        : OP_PUT};
    if (command.op.number == OP_SESSION) {
        return command;
    }
    command.op.key = view_of_text(key);
    command.condition = draw_below(seed, 3) == 0 ? draw_below(seed, 3) : COMMAND_ALWAYS;
    if (command.op.number == OP_PUT) {
        command.op.value = view_of(value, draw_below(seed, 256));
    }
    if (session > 0 && session < 8) { // some are open, and some writes are retries
        command.session = session;
        command.sequence = 1 + draw_below(seed, 30);
    }
    return command;
}

struct play { // the same commands for any number of states
    uint64_t seed;
    uint64_t time_ms;
};

/* Applies the next command to both, which must answer alike. `other` may be NULL. */
static void apply_next(struct play *play, struct kv *kv, struct kv *other)
{
    char key[8];
    uint8_t value[256] = {0};
    struct response response = {0};
    struct response other_result = {0};
    const struct command command = draw_command(&play->seed, key, value);
    play->time_ms += draw_below(&play->seed, 20);
    kv_apply(kv, &command, play->time_ms, &response);
    if (other != NULL) {
        kv_apply(other, &command, play->time_ms, &other_result);
        assert_true(responses_are_equal(&response, &other_result));
    }
}

static void
give(struct snapshot_worker *keeper, const struct snapshot_order *order, uint32_t kind)
{
    struct snapshot_notice notice;
    (void)snapshot_worker_do(keeper, order, &notice);
    assert_int_equal(notice.kind, kind);
}

/* Saves the state while commands go on, in slices of any size. */
static void save_while_playing(struct snapshot_rig *rig, struct kv *kv, struct play *play)
{
    struct snapshot_worker *keeper = snapshot_worker_new(&rig->files, KV_RECORD_NEWEST);
    struct cs_buffer records = {0};
    enum kv_save_step step = KV_SAVE_MORE;
    struct snapshot_order order = {.kind = ORDER_BEGIN, .slot = RIG_SLOT};
    give(keeper, &order, 0);
    kv_save_begin(kv, &records);
    while (step == KV_SAVE_MORE) {
        for (uint32_t i = draw_below(&play->seed, 6); i > 0; i--) {
            apply_next(play, kv, NULL);
        }
        step = kv_save_next(kv, draw_below(&play->seed, 2000));
        order.kind = ORDER_RECORDS;
        order.data = view_of_buffer(&records);
        give(keeper, &order, NOTICE_WRITTEN);
        records.bytes = 0;
    }
    assert_int_equal(step, KV_SAVE_DONE);
    order.kind = ORDER_FINISH;
    give(keeper, &order, NOTICE_FINISHED);
    snapshot_worker_destroy(&keeper);
    buffer_fini(&records);
}

static struct kv *load(const struct snapshot_rig *rig)
{
    const struct wal_recovery recovery = {.base.slot = RIG_SLOT};
    struct state_file file;
    struct kv *kv = state_file_load(&rig->files, &recovery, &file);
    assert_non_null(kv);
    return kv;
}

static void assert_same(const struct kv *kv, const struct kv *other)
{
    struct cs_digest digest = kv_digest(kv);
    struct cs_digest other_digest = kv_digest(other);
    assert_memory_equal(&digest, &other_digest, sizeof digest);
    assert_int_equal(kv_revision(kv), kv_revision(other));
    assert_int_equal(kv_session_count(kv), kv_session_count(other));
}

/* Applied from the snapshot on, the same commands have the same results as without it. */
static void a_loaded_state_answers_like_the_saved_one(void **state)
{
    struct snapshot_rig *rig = *state;
    for (uint64_t run = 0; run < RUNS; run++) {
        struct play play = {.seed = run};
        struct kv *kv = kv_new();
        kv_limit_sessions(kv, SESSIONS_MAX, SESSION_IDLE_MS);
        sim_disk_reset(rig->disk, run);
        for (uint32_t i = draw_below(&play.seed, COMMANDS); i > 0; i--) {
            apply_next(&play, kv, NULL);
        }
        // A second state that was never saved shows what must come out.
        struct play same = {.seed = run};
        struct kv *plain = kv_new();
        kv_limit_sessions(plain, SESSIONS_MAX, SESSION_IDLE_MS);
        for (uint32_t i = draw_below(&same.seed, COMMANDS); i > 0; i--) {
            apply_next(&same, plain, NULL);
        }
        save_while_playing(rig, kv, &play);
        struct kv *loaded = load(rig);
        assert_same(loaded, plain);
        for (uint32_t i = 0; i < COMMANDS; i++) {
            apply_next(&same, loaded, plain);
        }
        assert_same(loaded, plain);
        kv_destroy(&kv);
        kv_destroy(&plain);
        kv_destroy(&loaded);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_saved_state_is_loaded_although_a_sector_is_bad,
                                        snapshot_rig_set_up, snapshot_rig_tear_down),
        cmocka_unit_test_setup_teardown(a_loaded_state_answers_like_the_saved_one,
                                        snapshot_rig_set_up, snapshot_rig_tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
