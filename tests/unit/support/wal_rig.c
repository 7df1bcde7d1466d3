#include "unit/support/wal_rig.h"

#include "base/check.h"
#include "base/clock.h"
#include "engine/wal/record.h"

#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/eventfd.h>

#include <cmocka.h>

int wal_rig_set_up(void **state)
{
    struct wal_rig *rig = calloc(1, sizeof *rig);
    assert_non_null(rig);
    rig->log = log_fixture_new();
    rig->log->settings.ring_entries = 2048;
    shared_disk_init(&rig->disk, rig->log->disk);
    rig->log->files = shared_disk_files(&rig->disk);
    *state = rig;
    return 0;
}

int wal_rig_tear_down(void **state)
{
    struct wal_rig *rig = *state;
    shared_disk_hold_shrinks(&rig->disk, false);
    shared_disk_hold(&rig->disk, false); // a test that failed may have left it so
    shared_disk_hold_syncs(&rig->disk, false);
    (void)wal_thread_stop(&rig->thread);
    log_fixture_destroy(&rig->log);
    shared_disk_fini(&rig->disk);
    free(rig);
    return 0;
}

void wal_rig_start(struct wal_rig *rig)
{
    struct log_fixture *log = rig->log;
    log_fixture_open(log);
    rig->thread =
        wal_thread_start(&log->wal, &log->files, &log->settings, WAL_RIG_INTERVAL_MS);
    assert_non_null(rig->thread);
    assert_null(log->wal);
}

/* Queues the twin's record, which must pack to the same bytes again. */
static void queue_records(struct wal_rig *rig)
{
    struct cs_buffer *packed = &rig->log->records;
    struct record record = {0};
    assert_true(record_unpack(view_of_buffer(packed), &record));
    uint32_t count = record.persist.entry_count;
    struct paxos_entry *entries = calloc(count + 1, sizeof *entries);
    struct shared **payloads = calloc(count + 1, sizeof(struct shared *));
    uint8_t *again = malloc(packed->bytes);
    CHECK(entries != NULL && payloads != NULL && again != NULL);
    struct record_cursor cursor = record_entries(&record);
    struct cs_view payload = {0};
    for (uint32_t i = 0; record_take_entry(&cursor, &entries[i], &payload); i++) {
        payloads[i] = shared_copy(payload);
    }
    const struct twin *twin = rig->log->twin;
    struct queued_record *queued = queued_record_new(&record.persist, entries, payloads,
                                                     &twin->config, twin->watermarks);
    for (uint32_t i = 0; i < count; i++) {
        shared_release(&payloads[i]);
    }
    assert_int_equal(queued_record_bytes(queued), packed->bytes);
    queued_record_pack(queued, again);
    assert_int_equal(memcmp(again, packed->data, packed->bytes), 0);
    wal_thread_append(rig->thread, &queued);
    packed->bytes = 0;
    free(again);
    free(payloads);
    free(entries);
}

void wal_rig_append(struct wal_rig *rig, uint32_t count, uint32_t payload_bytes)
{
    twin_append(rig->log->twin, count, payload_bytes, &rig->log->records);
    queue_records(rig);
}

void wal_rig_promise(struct wal_rig *rig)
{
    twin_promise(rig->log->twin, &rig->log->records);
    queue_records(rig);
}

void wal_rig_read(struct wal_rig *rig,
                  cs_slot first,
                  cs_slot last,
                  uint32_t entries_max,
                  uint64_t cookie)
{
    wal_thread_read(rig->thread, first, last, entries_max, UINT64_MAX, cookie);
}

const struct wal_completion *wal_rig_receive(struct wal_rig *rig)
{
    uint64_t deadline_ms = wal_rig_deadline_ms();
    while (!wal_thread_receive(rig->thread, &rig->completion)) {
        if (clock_now_ms() >= deadline_ms) {
            fail_msg("no completion came");
        }
        struct pollfd item = {.fd = wal_thread_descriptor(rig->thread), .events = POLLIN};
        eventfd_t count = 0;
        assert_true(poll(&item, 1, 10) <= 0 || eventfd_read(item.fd, &count) == 0);
    }
    // A disk that stays held is reported as slow for ever, so the deadline above never comes.
    if (rig->completion.kind == WAL_COMPLETION_SLOW) {
        assert_in_range(rig->completion.sync_us / 1000, 0, WAL_RIG_PATIENCE_MS);
    }
    if (rig->completion.kind == WAL_COMPLETION_DURABLE) {
        rig->is_repeated = rig->completion.token == rig->durable_token;
        rig->durable_token = rig->completion.token;
    }
    return &rig->completion;
}

/* Whether the last one says no more than that a sync is slow, or that it has ended. */
static bool tells_only_slowness(const struct wal_rig *rig)
{
    return rig->completion.kind == WAL_COMPLETION_SLOW ||
           (rig->completion.kind == WAL_COMPLETION_DURABLE && rig->is_repeated);
}

/* The rig sets a base without writing its snapshot, which the log misses after a second. */
static bool misses_snapshot(const struct wal_rig *rig)
{
    return rig->completion.kind == WAL_COMPLETION_VANISHED &&
           strncmp(rig->completion.message, "snapshot-", strlen("snapshot-")) == 0;
}

const struct wal_completion *wal_rig_receive_kind(struct wal_rig *rig,
                                                  enum wal_completion_kind kind)
{
    const struct wal_completion *completion = wal_rig_receive(rig);
    while (completion->kind != kind &&
           (tells_only_slowness(rig) || misses_snapshot(rig))) {
        completion = wal_rig_receive(rig);
    }
    assert_int_equal(completion->kind, kind);
    return completion;
}

const struct wal_completion *wal_rig_receive_slice(struct wal_rig *rig, uint64_t cookie)
{
    const struct wal_completion *completion =
        wal_rig_receive_kind(rig, WAL_COMPLETION_SLICE);
    assert_int_equal(completion->cookie, cookie);
    return completion;
}

void wal_rig_receive_durable(struct wal_rig *rig)
{
    uint64_t token = 0;
    while (token < rig->log->twin->token) {
        const struct wal_completion *completion = wal_rig_receive(rig);
        if (completion->kind == WAL_COMPLETION_DURABLE) {
            assert_true(completion->token >= token); // the same: a slow seal has ended
            token = completion->token;
        } else {
            assert_int_equal(completion->kind, WAL_COMPLETION_SLOW);
        }
    }
    assert_int_equal(token, rig->log->twin->token);
}

uint64_t wal_rig_deadline_ms(void)
{
    return clock_now_ms() + WAL_RIG_PATIENCE_MS;
}

void wal_rig_hold_seal(struct wal_rig *rig)
{
    uint64_t deadline_ms = wal_rig_deadline_ms();
    while (atomic_load(&rig->disk.waiting_count) == 0) {
        shared_disk_hold(&rig->disk, false);
        wal_rig_append(rig, 1, 100);
        wal_rig_receive_durable(rig);
        shared_disk_hold(&rig->disk, true); // perhaps too late: once more
        for (int i = 0; i < 200 && atomic_load(&rig->disk.waiting_count) == 0; i++) {
            wal_rig_pause(deadline_ms);
        }
    }
}

void wal_rig_pause(uint64_t deadline_ms)
{
    assert_true(clock_now_ms() < deadline_ms);
    (void)poll(NULL, 0, 1);
}

void wal_rig_assert_durable(struct wal_rig *rig)
{
    assert_int_equal(wal_thread_stop(&rig->thread), WAL_OK);
    log_fixture_crash(rig->log);
    log_fixture_assert_recovered(rig->log);
    log_fixture_assert_log(rig->log, 100);
}
