/* A start from a snapshot (node/boot.h), and from a directory that has lost its own. */
#include "node/start/boot.h"

#include "engine/kv/records/record.h"
#include "engine/kv/records/save.h"
#include "engine/snapshot/worker.h"
#include "support/log_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { KEYS = 9, SLOTS = 6, PAGE = FILES_ALIGN_BYTES };

struct attempt {
    struct settings settings;
    struct starting starting;
    struct engine engine;
    struct progress progress;
    struct error error;
};

static void
order(struct snapshot_worker *keeper, const struct snapshot_order *order, uint32_t kind)
{
    struct snapshot_notice notice;
    (void)snapshot_worker_do(keeper, order, &notice);
    assert_int_equal(notice.kind, kind);
}

static void fill(struct kv *kv)
{
    for (int i = 0; i < KEYS; i++) {
        char key[8];
        struct response response;
        (void)snprintf(key, sizeof key, "k%d", i);
        const struct command command = {.op.number = OP_PUT,
                                        .op.key = view_of_text(key),
                                        .op.value = view_of_text("v")};
        kv_apply(kv, &command, 1, &response);
    }
}

/* A snapshot of the base. */
static void
write_records(struct log_fixture *fixture, uint32_t newest_type, struct cs_view records)
{
    const struct wal_base *base = &fixture->twin->base;
    struct snapshot_worker *keeper = snapshot_worker_new(&fixture->files, newest_type);
    struct snapshot_order next = {.kind = ORDER_BEGIN, .slot = base->slot};
    next.head = (struct snapshot_head){.cluster_id = fixture->twin->config.cluster_id,
                                       .chain = base->chain,
                                       .time_ms = base->time_ms};
    order(keeper, &next, 0);
    next.kind = ORDER_RECORDS;
    next.data = records;
    order(keeper, &next, NOTICE_WRITTEN);
    next.kind = ORDER_FINISH;
    order(keeper, &next, NOTICE_FINISHED);
    snapshot_worker_destroy(&keeper);
}

static void append_empty_record(struct cs_buffer *records, uint32_t type)
{
    uint8_t *record = buffer_extend(records, STATE_RECORD_HEAD_BYTES);
    store_u32(record, STATE_RECORD_HEAD_BYTES);
    store_u32(record + 4, type);
}

/* A state of KEYS keys, as a release writes it that knows records up to `newest_type`. */
static void write_snapshot(struct log_fixture *fixture, uint32_t newest_type)
{
    struct kv *kv = kv_new();
    struct cs_buffer records = {0};
    fill(kv);
    kv_save_begin(kv, &records);
    while (kv_save_next(kv, 1000) == KV_SAVE_MORE) {
    }
    if (newest_type > KV_RECORD_NEWEST) {
        append_empty_record(&records, newest_type);
    }
    write_records(fixture, newest_type, view_of_buffer(&records));
    buffer_fini(&records);
    kv_destroy(&kv);
}

/* The log begins behind its fourth slot. The last two are not decided. */
static void write_log(struct log_fixture *fixture)
{
    log_fixture_open(fixture);
    twin_configure(fixture->twin, &fixture->records);
    log_fixture_commit(fixture);
    log_fixture_append(fixture, SLOTS, 100);
    twin_decide(fixture->twin, SLOTS - 2);
    twin_set_base(fixture->twin, SLOTS - 2);
}

static void set_base(struct log_fixture *fixture)
{
    assert_int_equal(wal_set_base(fixture->wal, &fixture->twin->base), WAL_OK);
    log_fixture_restart(fixture);
}

static struct attempt *start_on(const struct log_fixture *fixture, uint32_t node_count)
{
    struct attempt *start = calloc(1, sizeof *start);
    assert_non_null(start);
    start->settings.node_count = node_count;
    start->settings.heartbeat_ms = 50;
    start->engine.settings = &start->settings;
    start->engine.membership.layout =
        (struct member_layout){.address_book.infos[0].name = "n1",
                               .member_count = node_count,
                               .members = (1u << node_count) - 1};
    start->starting.may_found = true;
    start->engine.starting = &start->starting;
    start->engine.progress = &start->progress;
    start->engine.files = fixture->files;
    start->engine.wal = fixture->wal;
    start->engine.recovery = fixture->recovery;
    struct paxos_config *config = &start->engine.recovery.core.config;
    config->member_count = node_count;
    config->incarnation[0] = fixture->recovery.incarnation;
    return start;
}

static enum engine_exit replay(struct attempt *start)
{
    return boot_replay(&start->engine, "0.0-test", &start->error);
}

static void end(struct attempt **start)
{
    service_destroy(&(*start)->engine.service);
    replica_destroy(&(*start)->engine.replica);
    free(*start);
    *start = NULL;
}

static void a_start_goes_on_from_the_snapshot(void **state)
{
    struct log_fixture *fixture = *state;
    write_log(fixture);
    write_snapshot(fixture, KV_RECORD_NEWEST);
    set_base(fixture);
    struct attempt *start = start_on(fixture, 3);
    assert_int_equal(replay(start), ENGINE_EXIT_OK);
    assert_int_equal(replica_applied(start->engine.replica), SLOTS - 2);
    assert_int_equal(kv_item_count(replica_state(start->engine.replica)), KEYS);
    assert_int_equal(start->progress.slot, SLOTS);
    end(&start);
}

/* The others have the state, and this node's log is still whole. */
static void a_node_of_a_cluster_starts_without_its_lost_snapshot(void **state)
{
    struct log_fixture *fixture = *state;
    write_log(fixture);
    set_base(fixture);
    struct attempt *start = start_on(fixture, 3);
    assert_int_equal(replay(start), ENGINE_EXIT_OK);
    assert_int_equal(replica_applied(start->engine.replica), 0);
    assert_int_equal(replica_view(start->engine.replica)->length, SLOTS);
    end(&start);
}

static void a_single_node_does_not_start_without_its_snapshot(void **state)
{
    struct log_fixture *fixture = *state;
    write_log(fixture);
    set_base(fixture);
    struct attempt *start = start_on(fixture, 1);
    assert_int_equal(replay(start), ENGINE_EXIT_DAMAGED);
    assert_non_null(strstr(start->error.text, "snapshot-0000000004 cannot be opened"));
    end(&start);
}

static void a_damaged_snapshot_counts_as_lost(void **state)
{
    struct log_fixture *fixture = *state;
    static const uint8_t WRONG[8] = {9, 9, 9};
    write_log(fixture);
    write_snapshot(fixture, KV_RECORD_NEWEST);
    set_base(fixture);
    for (uint64_t page = 1; page <= 2; page++) { // the only chunk, and its XOR
        assert_true(sim_disk_overwrite(fixture->disk, "snapshot-0000000004",
                                       page * PAGE + 16, WRONG, sizeof WRONG));
    }
    struct attempt *start = start_on(fixture, 1);
    assert_int_equal(replay(start), ENGINE_EXIT_DAMAGED);
    assert_non_null(strstr(start->error.text, "damaged"));
    end(&start);
}

static void a_snapshot_that_makes_no_state_counts_as_lost(void **state)
{
    struct log_fixture *fixture = *state;
    struct cs_buffer records = {0};
    write_log(fixture);
    append_empty_record(&records, KV_RECORD_TOTALS);
    write_records(fixture, KV_RECORD_NEWEST, view_of_buffer(&records));
    buffer_fini(&records);
    set_base(fixture);
    struct attempt *start = start_on(fixture, 1);
    assert_int_equal(replay(start), ENGINE_EXIT_DAMAGED);
    assert_non_null(strstr(start->error.text, "snapshot-0000000004 cannot be loaded: "));
    end(&start);
}

static void a_snapshot_of_another_log_counts_as_lost(void **state)
{
    struct log_fixture *fixture = *state;
    write_log(fixture);
    const struct wal_base base = fixture->twin->base;
    fixture->twin->base.chain.low ^= 1;
    write_snapshot(fixture, KV_RECORD_NEWEST);
    fixture->twin->base = base;
    set_base(fixture);
    struct attempt *start = start_on(fixture, 1);
    assert_int_equal(replay(start), ENGINE_EXIT_DAMAGED);
    assert_non_null(strstr(start->error.text, "another log"));
    end(&start);
}

/* Also in a cluster: the other nodes may run that release, and this one could not read theirs. */
static void a_snapshot_of_a_newer_release_refuses_the_start(void **state)
{
    struct log_fixture *fixture = *state;
    write_log(fixture);
    write_snapshot(fixture, KV_RECORD_NEWEST + 1);
    set_base(fixture);
    struct attempt *start = start_on(fixture, 3);
    assert_int_equal(replay(start), ENGINE_EXIT_DAMAGED);
    assert_non_null(strstr(start->error.text, "newer release"));
    end(&start);
}

#define TEST(name)                                                                       \
    cmocka_unit_test_setup_teardown(name, log_fixture_set_up, log_fixture_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_start_goes_on_from_the_snapshot),
        TEST(a_node_of_a_cluster_starts_without_its_lost_snapshot),
        TEST(a_single_node_does_not_start_without_its_snapshot),
        TEST(a_damaged_snapshot_counts_as_lost),
        TEST(a_snapshot_that_makes_no_state_counts_as_lost),
        TEST(a_snapshot_of_another_log_counts_as_lost),
        TEST(a_snapshot_of_a_newer_release_refuses_the_start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
