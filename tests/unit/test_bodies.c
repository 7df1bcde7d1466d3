/*
 * Payloads by (slot, digest): what was taken is there until base passes it, and memory
 * stays bounded.
 */
#include "engine/replica/payloads.h"

#include "base/limits.h"
#include "base/limits/memory.h"
#include "engine/wal/queued.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct paxos_entry entry_of(cs_slot slot, uint64_t digest, uint32_t bytes)
{
    struct paxos_entry entry = {
        .slot = slot,
        .payload_bytes = bytes,
        .type = PAXOS_ENTRY_BATCH,
        .digest = {.high = digest, .low = ~digest},
    };
    return entry;
}

static void put(struct payloads *payloads,
                cs_slot slot,
                const char *text,
                const struct paxos_digest *in_log)
{
    struct paxos_entry entry = entry_of(slot, (uint64_t)text[0], (uint32_t)strlen(text));
    struct shared *payload = shared_copy(view_of_text(text));
    payloads_put(payloads, &entry, &payload, in_log);
}

static bool has(const struct payloads *payloads, cs_slot slot, char letter)
{
    struct paxos_entry entry = entry_of(slot, (uint64_t)letter, 0);
    return payloads_has(payloads, &entry);
}

static void payloads_gives_back_what_was_put(void **state)
{
    (void)state;
    struct payloads payloads;
    payloads_init(&payloads, 8, 0);
    put(&payloads, 1, "alpha", NULL);
    put(&payloads, 2, "beta", NULL);
    struct paxos_entry entry = entry_of(2, 'b', 4);
    struct cs_view payload = shared_view(payloads_get(&payloads, &entry));
    assert_int_equal(payload.bytes, 4);
    assert_memory_equal(payload.data, "beta", 4);
    assert_int_equal(payloads.bytes, 9);
    payloads_fini(&payloads);
}

static void payloads_keeps_two_of_one_slot(void **state)
{
    (void)state;
    struct payloads payloads;
    payloads_init(&payloads, 8, 0);
    put(&payloads, 5, "log", NULL);
    put(&payloads, 5, "staged", NULL);
    assert_true(has(&payloads, 5, 'l'));
    assert_true(has(&payloads, 5, 's'));
    assert_false(has(&payloads, 5, 'x'));
    assert_false(has(&payloads, 13, 'l')); // the same chain, another slot
    payloads_fini(&payloads);
}

static void payloads_puts_the_same_body_once(void **state)
{
    (void)state;
    struct payloads payloads;
    payloads_init(&payloads, 8, 0);
    put(&payloads, 5, "again", NULL);
    put(&payloads, 5, "again", NULL);
    assert_int_equal(payloads.count, 1);
    assert_int_equal(payloads.bytes, 5);
    payloads_fini(&payloads);
}

static void payloads_bounds_the_bodies_of_a_slot_but_spares_the_logs(void **state)
{
    (void)state;
    struct payloads payloads;
    struct paxos_digest in_log = entry_of(3, 'a', 0).digest;
    payloads_init(&payloads, 8, 0);
    const char *texts[] = {"a", "b", "c", "d", "e", "f", "g"};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        put(&payloads, 3, texts[i], &in_log);
    }
    assert_int_equal(payloads.count, PAYLOADS_PER_SLOT);
    assert_true(has(&payloads, 3, 'a'));
    assert_false(has(&payloads, 3, 'b'));
    assert_true(has(&payloads, 3, 'f'));
    assert_true(has(&payloads, 3, 'g'));
    payloads_fini(&payloads);
}

static void payloads_drops_slots_up_to_base(void **state)
{
    (void)state;
    struct payloads payloads;
    payloads_init(&payloads, 8, 0);
    for (cs_slot slot = 1; slot <= 12; slot++) {
        put(&payloads, slot, "x", NULL);
    }
    payloads_drop(&payloads, 4);
    assert_false(has(&payloads, 4, 'x'));
    assert_true(has(&payloads, 5, 'x'));
    assert_true(has(&payloads, 12, 'x'));
    assert_int_equal(payloads.count, 8);
    put(&payloads, 4, "x", NULL); // late: nobody refers to it
    assert_int_equal(payloads.count, 8);
    payloads_drop(&payloads, 1000000000); // a leap visits each chain once
    assert_int_equal(payloads.count, 0);
    assert_int_equal(payloads.bytes, 0);
    payloads_fini(&payloads);
}

static void payloads_never_goes_back(void **state)
{
    (void)state;
    struct payloads payloads;
    payloads_init(&payloads, 4, 10);
    put(&payloads, 10, "x", NULL);
    assert_int_equal(payloads.count, 0);
    put(&payloads, 11, "x", NULL);
    payloads_drop(&payloads, 3);
    assert_int_equal(payloads.base, 10);
    assert_true(has(&payloads, 11, 'x'));
    payloads_fini(&payloads);
}

static void the_budget_counts_a_payload_once_until_log_and_frames_release_it(void **state)
{
    (void)state;
    enum { BYTES = 1024 * 1024, FIXED = (LIMIT_RING_BYTES + LIMIT_WINDOW_BYTES) / BYTES };
    static uint8_t zeros[BYTES];
    static const struct paxos_config CONFIG;
    static const struct paxos_watermark WATERMARKS[PAXOS_MEMBERS_MAX];
    struct shared *frames[FIXED + 2] = {0}; // to a stalled follower
    struct record_queue hung_disk = {0};
    struct payloads payloads;
    payloads_init(&payloads, 64, 0);
    for (cs_slot slot = 1; slot <= FIXED + 5; slot++) {
        const struct paxos_entry entry = entry_of(slot, slot, BYTES);
        const struct paxos_persist persist = {.kind = PAXOS_PERSIST_FETCHED,
                                              .first_slot = slot,
                                              .entry_count = 1};
        struct shared *payload = shared_copy(view_of(zeros, BYTES));
        struct queued_record *record =
            queued_record_new(&persist, &entry, &payload, &CONFIG, WATERMARKS);
        record_queue_push(&hung_disk, &record);
        if (slot <= FIXED + 2) {
            frames[slot - 1] = shared_retain(payload);
            shared_charge(payload);
        }
        payloads_put(&payloads, &entry, &payload, NULL);
    }
    assert_int_equal(memory_used(MEMORY_TRANSFERS), 5 * BYTES);
    payloads_fini(&payloads);
    assert_int_equal(memory_used(MEMORY_TRANSFERS), 5 * BYTES);
    record_queue_drop(&hung_disk, hung_disk.bytes);
    assert_int_equal(memory_used(MEMORY_TRANSFERS), 2 * BYTES);
    for (size_t i = 0; i < FIXED + 2; i++) {
        shared_release(&frames[i]);
    }
    assert_int_equal(memory_used(MEMORY_TRANSFERS), 0);
    assert_int_equal(shared_charged_bytes(), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(
            the_budget_counts_a_payload_once_until_log_and_frames_release_it),
        cmocka_unit_test(payloads_gives_back_what_was_put),
        cmocka_unit_test(payloads_keeps_two_of_one_slot),
        cmocka_unit_test(payloads_puts_the_same_body_once),
        cmocka_unit_test(payloads_bounds_the_bodies_of_a_slot_but_spares_the_logs),
        cmocka_unit_test(payloads_drops_slots_up_to_base),
        cmocka_unit_test(payloads_never_goes_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
