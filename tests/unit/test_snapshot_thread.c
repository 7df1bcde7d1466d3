// also under: tsan
/* The keeper's thread: notices come in the order of their orders. */
#include "engine/snapshot/thread.h"

#include "unit/support/shared_disk.h"
#include "unit/support/snapshot_rig.h"

#include "base/clock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <zmq.h>

#include <cmocka.h>

enum { PATIENCE_MS = 20 * 1000, ORDERS = 20, STARTS = 200 };

static const struct snapshot_plan PLAN = {.seed = 5,
                                          .chunks = 1,
                                          .records = 50,
                                          .bytes_max = 9000};

struct rig {
    struct snapshot_rig *snapshots;
    struct shared_disk disk;
    struct files files;
    struct snapshot_thread *thread;
    struct cs_view records;
};

static int set_up(void **state)
{
    struct rig *rig = calloc(1, sizeof *rig);
    void *snapshots = NULL;
    uint64_t seed = PLAN.seed;
    assert_non_null(rig);
    assert_int_equal(snapshot_rig_set_up(&snapshots), 0);
    rig->snapshots = snapshots;
    rig->records = rig_make_chunk(rig->snapshots, &seed, &PLAN);
    shared_disk_init(&rig->disk, rig->snapshots->disk);
    rig->files = shared_disk_files(&rig->disk);
    rig->thread = snapshot_thread_start(&rig->files, RIG_TYPES);
    assert_non_null(rig->thread);
    *state = rig;
    return 0;
}

static int tear_down(void **state)
{
    struct rig *rig = *state;
    void *snapshots = rig->snapshots;
    snapshot_thread_stop(&rig->thread);
    shared_disk_fini(&rig->disk);
    assert_int_equal(snapshot_rig_tear_down(&snapshots), 0);
    free(rig);
    return 0;
}

static void give(struct rig *rig, uint32_t kind, struct cs_view data)
{
    const struct snapshot_order order = {.kind = kind,
                                         .slot = RIG_SLOT,
                                         .bytes = RIG_PAGE,
                                         .data = data};
    snapshot_thread_order(rig->thread, &order);
}

static void receive(struct rig *rig, uint32_t kind, struct snapshot_notice *out_notice)
{
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    zmq_pollitem_t item = {.fd = snapshot_thread_descriptor(rig->thread),
                           .events = ZMQ_POLLIN};
    while (!snapshot_thread_receive(rig->thread, out_notice)) {
        assert_true(clock_now_ms() < deadline_ms);
        (void)zmq_poll(&item, 1, 100);
    }
    assert_int_equal(out_notice->kind, kind);
}

static void notices_come_in_the_order_of_their_orders(void **state)
{
    struct rig *rig = *state;
    struct snapshot_notice notice;
    give(rig, ORDER_BEGIN, view_of(NULL, 0));
    for (int i = 0; i < ORDERS; i++) {
        give(rig, ORDER_RECORDS, rig->records);
    }
    give(rig, ORDER_FINISH, view_of(NULL, 0));
    give(rig, ORDER_READ, view_of(NULL, 0));
    for (int i = 0; i < ORDERS; i++) {
        receive(rig, NOTICE_WRITTEN, &notice);
        assert_int_equal(notice.bytes, rig->records.bytes);
    }
    receive(rig, NOTICE_FINISHED, &notice);
    assert_int_equal(notice.head.record_count, ORDERS * PLAN.records);
    receive(rig, NOTICE_BYTES, &notice);
    uint8_t page[RIG_PAGE];
    assert_int_equal(notice.data.bytes, sizeof page);
    assert_true(
        sim_disk_read_media(rig->snapshots->disk, RIG_NAME, 0, page, sizeof page));
    assert_memory_equal(notice.data.data, page, sizeof page);
    assert_false(snapshot_thread_receive(rig->thread, &notice));
}

static void an_unfinished_file_is_removed_at_the_end(void **state)
{
    struct rig *rig = *state;
    struct snapshot_notice notice;
    give(rig, ORDER_BEGIN, view_of(NULL, 0));
    give(rig, ORDER_RECORDS, rig->records);
    receive(rig, NOTICE_WRITTEN, &notice);
    give(rig, ORDER_RECORDS, rig->records); // may be carried out or not
    snapshot_thread_stop(&rig->thread);
    assert_false(rig_has_file(rig->snapshots, RIG_PREPARE_NAME));
    assert_false(rig_has_file(rig->snapshots, RIG_NAME));
}

/* As when the node starts again inside its process: then threads may have the same address. */
static void another_thread_can_start_at_once(void **state)
{
    struct rig *rig = *state;
    struct snapshot_notice notice;
    for (int i = 0; i < STARTS; i++) {
        snapshot_thread_stop(&rig->thread);
        rig->thread = snapshot_thread_start(&rig->files, RIG_TYPES);
        assert_non_null(rig->thread);
    }
    give(rig, ORDER_READ, view_of(NULL, 0));
    receive(rig, NOTICE_BYTES, &notice);
}

static void without_descriptors_there_is_no_thread(void **state)
{
    struct rig *rig = *state;
    struct rlimit limit;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, limit.rlim_max}), 0);
    assert_null(snapshot_thread_start(&rig->files, RIG_TYPES));
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
    struct snapshot_thread *none = NULL;
    snapshot_thread_stop(&none);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(notices_come_in_the_order_of_their_orders),
        TEST(an_unfinished_file_is_removed_at_the_end),
        TEST(another_thread_can_start_at_once),
        TEST(without_descriptors_there_is_no_thread),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
