/*
 * The keeper of snapshots, order by order: files of the own state, copies for and from peers,
 * and that a file which failed is reported once and leaves nothing.
 */
#include "engine/snapshot/worker.h"

#include "unit/support/snapshot_rig.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

// Some chunks are full, and one record more than a megabyte.
static const struct snapshot_plan PLAN = {.seed = 5,
                                          .chunks = 1,
                                          .records = 60,
                                          .bytes_max = 100 * 1000};

struct peer { // gives or takes a snapshot
    struct snapshot_rig *rig;
    struct snapshot_worker *keeper;
    struct snapshot_notice notice; // the last one
};

static struct peer new_peer(void)
{
    struct peer peer = {0};
    void *state = NULL;
    assert_int_equal(snapshot_rig_set_up(&state), 0);
    peer.rig = state;
    peer.keeper = snapshot_worker_new(&peer.rig->files, RIG_TYPES);
    return peer;
}

static void end_peer(struct peer *peer)
{
    void *state = peer->rig;
    snapshot_worker_destroy(&peer->keeper);
    assert_false(rig_has_file(peer->rig, RIG_PREPARE_NAME));
    assert_int_equal(snapshot_rig_tear_down(&state), 0);
}

/* Returns the kind of the notice; 0: there is none. */
static uint32_t give(struct peer *peer, struct snapshot_order order)
{
    order.slot = RIG_SLOT;
    order.cookie = 17;
    bool has_notice = snapshot_worker_do(peer->keeper, &order, &peer->notice);
    assert_int_equal(has_notice, peer->notice.kind != 0);
    assert_int_equal(peer->notice.slot, RIG_SLOT);
    assert_int_equal(peer->notice.cookie, 17);
    return peer->notice.kind;
}

static uint32_t give_records(struct peer *peer, struct cs_view records)
{
    return give(peer, (struct snapshot_order){.kind = ORDER_RECORDS, .data = records});
}

/* In orders of a few records each, as the engine does. Returns the last notice's kind. */
static uint32_t save(struct peer *peer)
{
    uint64_t seed = PLAN.seed;
    struct cs_view left = rig_make_chunk(peer->rig, &seed, &PLAN);
    uint32_t begun = give(peer, (struct snapshot_order){.kind = ORDER_BEGIN, .bytes = 9});
    if (begun != 0) {
        return begun;
    }
    while (left.bytes > 0) {
        struct cs_view rest = left;
        struct state_record record;
        for (int i = 0; i < 7 && state_record_take(&rest, &record); i++) {
        }
        struct cs_view records = view_of(left.data, left.bytes - rest.bytes);
        uint32_t kind = give_records(peer, records);
        if (kind != NOTICE_WRITTEN) {
            return kind;
        }
        assert_int_equal(peer->notice.bytes, records.bytes);
        left = rest;
    }
    return give(peer, (struct snapshot_order){.kind = ORDER_FINISH,
                                              .head = {.revision = 9, .time_ms = 8}});
}

static const struct snapshot_notice *read_at(struct peer *peer, uint64_t offset)
{
    uint32_t kind = give(peer, (struct snapshot_order){.kind = ORDER_READ,
                                                       .offset = offset,
                                                       .bytes = 300 * 1000});
    assert_int_equal(kind, NOTICE_BYTES);
    assert_int_equal(peer->notice.offset, offset);
    return &peer->notice;
}

/* Returns the kind of the last notice: of CHECK, if all could be written. */
static uint32_t copy(struct peer *from, struct peer *to)
{
    uint64_t offset = 0;
    uint64_t file_bytes = 1;
    while (offset < file_bytes) {
        const struct snapshot_notice *part = read_at(from, offset);
        assert_true(part->data.bytes > 0);
        file_bytes = part->bytes;
        uint32_t kind = give(to, (struct snapshot_order){.kind = ORDER_COPY,
                                                         .offset = offset,
                                                         .bytes = file_bytes,
                                                         .data = part->data});
        if (kind != NOTICE_WRITTEN) {
            return kind;
        }
        assert_int_equal(to->notice.bytes, part->data.bytes);
        offset += part->data.bytes;
    }
    assert_int_equal(offset, file_bytes);
    return give(to, (struct snapshot_order){.kind = ORDER_CHECK});
}

/* ---- files that come about --------------------------------------------------------- */

static void records_become_a_durable_snapshot(void **state)
{
    (void)state;
    struct peer peer = new_peer();
    struct snapshot_report report;
    assert_int_equal(save(&peer), NOTICE_FINISHED);
    sim_disk_crash(peer.rig->disk);
    assert_int_equal(rig_verify(peer.rig, &report), WAL_OK);
    assert_memory_equal(&report.head, &peer.notice.head, sizeof report.head);
    assert_int_equal(report.head.revision, 9);
    assert_int_equal(report.head.record_count, PLAN.records);
    assert_true(report.head.chunk_count > 1);
    end_peer(&peer);
}

static void a_copy_is_the_same_file(void **state)
{
    (void)state;
    struct peer from = new_peer();
    struct peer to = new_peer();
    struct snapshot_report report;
    assert_int_equal(save(&from), NOTICE_FINISHED);
    struct cs_digest digest = from.notice.head.digest;
    assert_int_equal(copy(&from, &to), NOTICE_FINISHED);
    assert_memory_equal(&to.notice.head.digest, &digest, sizeof digest);
    sim_disk_crash(to.rig->disk);
    assert_int_equal(rig_verify(to.rig, &report), WAL_OK);
    assert_int_equal(report.bad_spares + report.repaired_count, 0);
    end_peer(&from);
    end_peer(&to);
}

static void what_cannot_be_read_has_no_bytes(void **state)
{
    (void)state;
    struct peer peer = new_peer();
    assert_int_equal(read_at(&peer, 0)->data.bytes, 0); // there is no file
    assert_int_equal(save(&peer), NOTICE_FINISHED);
    uint64_t file_bytes = peer.notice.head.file_bytes;
    assert_int_equal(read_at(&peer, file_bytes - RIG_PAGE)->data.bytes, RIG_PAGE);
    assert_int_equal(peer.notice.bytes, file_bytes);
    assert_int_equal(read_at(&peer, file_bytes)->data.bytes, 0);
    assert_int_equal(read_at(&peer, UINT64_MAX - RIG_PAGE + 1)->data.bytes, 0);
    assert_int_equal(read_at(&peer, 512)->data.bytes, 0);
    end_peer(&peer);
}

/* ---- copies that go wrong ---------------------------------------------------------- */

static void bytes_that_do_not_continue_a_copy_end_it(void **state)
{
    (void)state;
    static uint8_t bytes[SNAPSHOT_RANGE_BYTES + RIG_PAGE];
    static const struct {
        uint64_t offset;
        size_t bytes;
    } CASES[] = {
        {2 * RIG_PAGE, RIG_PAGE}, // a gap
        {RIG_PAGE, 0},
        {RIG_PAGE, RIG_PAGE - 1},
        {RIG_PAGE, sizeof bytes},
    };
    struct peer peer = new_peer();
    struct snapshot_order order = {.kind = ORDER_COPY, .bytes = 9 * RIG_PAGE};
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        order.offset = 0;
        order.data = view_of(bytes, RIG_PAGE);
        assert_int_equal(give(&peer, order), NOTICE_WRITTEN);
        assert_true(rig_has_file(peer.rig, RIG_PREPARE_NAME));
        order.offset = CASES[i].offset;
        order.data = view_of(bytes, CASES[i].bytes);
        assert_int_equal(give(&peer, order), NOTICE_ABORTED);
        assert_false(rig_has_file(peer.rig, RIG_PREPARE_NAME));
        order.offset = RIG_PAGE;
        order.data = view_of(bytes, RIG_PAGE);
        assert_int_equal(give(&peer, order), 0); // reported once
        assert_int_equal(give(&peer, (struct snapshot_order){.kind = ORDER_CHECK}), 0);
    }
    end_peer(&peer);
}

static void a_damaged_copy_gets_no_name(void **state)
{
    (void)state;
    static const uint8_t WRONG[8] = {1, 2, 3};
    struct peer from = new_peer();
    struct peer to = new_peer();
    assert_int_equal(save(&from), NOTICE_FINISHED);
    uint64_t last_page = from.notice.head.file_bytes - RIG_PAGE;
    // Both copies of the head.
    assert_true(sim_disk_overwrite(from.rig->disk, RIG_NAME, 64, WRONG, sizeof WRONG));
    assert_true(sim_disk_overwrite(from.rig->disk, RIG_NAME, last_page + 64, WRONG,
                                   sizeof WRONG));
    assert_int_equal(copy(&from, &to), NOTICE_ABORTED);
    assert_non_null(strstr(to.notice.message, "damaged"));
    assert_false(rig_has_file(to.rig, RIG_NAME));
    end_peer(&from);
    end_peer(&to);
}

static void a_copy_of_a_newer_release_is_refused_in_words(void **state)
{
    (void)state;
    struct peer from = new_peer();
    struct peer to = new_peer();
    snapshot_worker_destroy(&to.keeper);
    to.keeper = snapshot_worker_new(&to.rig->files, RIG_TYPES - 1);
    assert_int_equal(save(&from), NOTICE_FINISHED);
    assert_int_equal(copy(&from, &to), NOTICE_ABORTED);
    assert_non_null(strstr(to.notice.message, "newer release"));
    assert_false(rig_has_file(to.rig, RIG_NAME));
    end_peer(&from);
    end_peer(&to);
}

/* ---- failures ---------------------------------------------------------------------- */

static void every_failing_call_is_reported_once(void **state)
{
    (void)state;
    static const int ERRORS[] = {ENOSPC, EIO};
    for (size_t i = 0; i < 2; i++) {
        uint64_t reports = 0;
        bool has_failed = true;
        for (uint64_t call = 0; has_failed; call++) {
            struct peer peer = new_peer();
            sim_disk_fail_next(peer.rig->disk, SIM_DISK_ANY, call, ERRORS[i]);
            uint32_t kind = save(&peer);
            has_failed = sim_disk_has_failed(peer.rig->disk);
            if (kind != NOTICE_FINISHED) {
                assert_true(kind == NOTICE_ABORTED || kind == NOTICE_FAILED);
                assert_true(peer.notice.message[0] != '\0');
                assert_false(rig_has_file(peer.rig, RIG_PREPARE_NAME));
                assert_int_equal(give_records(&peer, view_of(NULL, 0)), 0);
                reports++;
            }
            sim_disk_restart(peer.rig->disk);
            assert_int_equal(save(&peer), NOTICE_FINISHED); // the next one
            end_peer(&peer);
        }
        assert_true(reports > 8);
    }
}

static void an_abandoned_file_is_removed(void **state)
{
    (void)state;
    struct peer peer = new_peer();
    assert_int_equal(give(&peer, (struct snapshot_order){.kind = ORDER_BEGIN}), 0);
    assert_true(rig_has_file(peer.rig, RIG_PREPARE_NAME));
    assert_int_equal(give(&peer, (struct snapshot_order){.kind = ORDER_ABANDON}), 0);
    assert_false(rig_has_file(peer.rig, RIG_PREPARE_NAME));
    assert_int_equal(give(&peer, (struct snapshot_order){.kind = ORDER_FINISH}), 0);
    assert_int_equal(give(&peer, (struct snapshot_order){.kind = ORDER_BEGIN}), 0);
    end_peer(&peer); // removes it, too
}

/* The engine may not know yet that its file was replaced or given up. */
static void orders_for_another_file_change_nothing(void **state)
{
    (void)state;
    struct peer peer = new_peer();
    uint64_t seed = PLAN.seed;
    struct cs_view records = rig_make_chunk(peer.rig, &seed, &PLAN);
    const struct snapshot_order late = {.kind = ORDER_RECORDS,
                                        .slot = RIG_SLOT - 1,
                                        .data = records};
    assert_int_equal(give(&peer, (struct snapshot_order){.kind = ORDER_BEGIN}), 0);
    assert_false(snapshot_worker_do(peer.keeper, &late, &peer.notice));
    assert_int_equal(give_records(&peer, records), NOTICE_WRITTEN);
    assert_int_equal(give(&peer, (struct snapshot_order){.kind = ORDER_FINISH}),
                     NOTICE_FINISHED);
    assert_int_equal(peer.notice.head.record_count, PLAN.records);
    end_peer(&peer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(records_become_a_durable_snapshot),
        cmocka_unit_test(a_copy_is_the_same_file),
        cmocka_unit_test(what_cannot_be_read_has_no_bytes),
        cmocka_unit_test(bytes_that_do_not_continue_a_copy_end_it),
        cmocka_unit_test(a_damaged_copy_gets_no_name),
        cmocka_unit_test(a_copy_of_a_newer_release_is_refused_in_words),
        cmocka_unit_test(every_failing_call_is_reported_once),
        cmocka_unit_test(an_abandoned_file_is_removed),
        cmocka_unit_test(orders_for_another_file_change_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
