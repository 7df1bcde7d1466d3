/* Which node is wrong, if their states differ after the same slot (S8). */
#include "engine/replica/checkpoints.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { INTERVAL = 10, SLOT = 100 };

static struct checkpoints checkpoints;

static void begin(uint32_t member_count)
{
    checkpoints_init(&checkpoints, INTERVAL, 0, (1u << member_count) - 1);
}

static bool note(uint32_t seat, cs_slot slot, uint64_t state)
{
    return checkpoints_note(&checkpoints, seat, slot, (struct cs_digest){state, 7});
}

/* Seat 0 has `states[0]`, and so on. True if seat 0 was outvoted in the end. */
static bool is_outvoted(uint32_t count, const uint64_t *states)
{
    bool is_wrong = false;
    begin(count);
    for (uint32_t seat = 0; seat < count; seat++) {
        is_wrong = states[seat] != 0 && note(seat, SLOT, states[seat]);
    }
    return is_wrong;
}

static void only_a_quorum_of_one_mind_outvotes_a_node(void **state)
{
    (void)state;
    static const struct {
        uint32_t count;
        uint64_t states[5]; // 0: not told
        bool is_wrong;
    } rows[] = {
        {3, {1, 1, 1}, false},       {3, {1, 2, 2}, true},
        {3, {1, 2, 0}, false}, // the third one is down
        {3, {1, 2, 3}, false}, // nobody knows who is right
        {3, {1, 2, 1}, false},       {2, {1, 2}, false},
        {4, {1, 2, 2}, false},       {4, {1, 2, 2, 2}, true},
        {5, {1, 2, 2, 0, 2}, true},  {5, {1, 2, 3, 4, 2}, false},
        {5, {1, 1, 2, 2, 2}, false}, // two of them agree
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_int_equal(is_outvoted(rows[i].count, rows[i].states), rows[i].is_wrong);
    }
}

static void only_voters_count_and_one_is_not_enough(void **state)
{
    (void)state;
    static const struct {
        uint32_t voters;
        uint64_t states[5];
        bool is_wrong;
    } rows[] = {
        {0x07, {1, 2, 0, 2, 2}, false}, // two without a vote make no quorum
        {0x07, {1, 2, 2, 1, 1}, true},  // nor do they shield the node that they copied
        {0x06, {1, 2, 2}, true},        // a replica is outvoted, too
        {0x02, {1, 2, 2}, false},       // but not by a single voter
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        bool is_wrong = false;
        checkpoints_init(&checkpoints, INTERVAL, 0, rows[i].voters);
        for (uint32_t seat = 0; seat < 5; seat++) {
            is_wrong |=
                rows[i].states[seat] != 0 && note(seat, SLOT, rows[i].states[seat]);
        }
        assert_int_equal(is_wrong, rows[i].is_wrong);
    }
    begin(3);
    assert_false(note(0, SLOT, 1));
    assert_false(note(1, SLOT, 2));
    checkpoints_forget(&checkpoints, 1); // another directory has the seat
    assert_int_equal(checkpoints.differing[1], 0);
    assert_false(note(2, SLOT, 2));
}

static void it_does_not_matter_who_comes_first(void **state)
{
    (void)state;
    begin(3);
    assert_false(note(0, SLOT - INTERVAL, 5));
    assert_false(note(1, SLOT, 2));
    assert_false(note(2, SLOT, 2));
    assert_int_equal(checkpoints.differing[1], 0);
    assert_true(note(0, SLOT, 1)); // this node comes last
    assert_int_equal(checkpoints.differing[1], SLOT);
}

static void a_peer_cannot_spoil_the_comparison_with_strange_slots(void **state)
{
    (void)state;
    begin(3);
    assert_false(note(0, SLOT, 1));
    assert_false(note(1, SLOT + 1, 2)); // no checkpoint
    assert_false(note(1, (cs_slot)INTERVAL << 50, 2));
    assert_false(note(1, SLOT + INTERVAL * CHECKPOINTS_KEPT, 2)); // in the same row
    assert_int_equal(checkpoints.differing[1], 0);
    assert_false(note(1, SLOT, 2));
    assert_true(note(2, SLOT, 2));
}

static void a_difference_is_forgotten_when_the_node_agrees_or_begins_anew(void **state)
{
    (void)state;
    begin(3);
    (void)note(0, SLOT, 1);
    (void)note(1, SLOT, 2);
    (void)note(2, SLOT, 3);
    assert_int_equal(checkpoints.differing[1], SLOT);
    assert_int_equal(checkpoints.differing[2], SLOT);
    (void)note(1, 0, 0); // it has an empty directory now
    assert_int_equal(checkpoints.differing[1], 0);
    (void)note(2, SLOT + INTERVAL, 4); // this node is not there yet
    assert_int_equal(checkpoints.differing[2], SLOT);
    (void)note(0, SLOT + INTERVAL, 4);
    assert_int_equal(checkpoints.differing[2], 0);
}

static void the_last_checkpoint_is_told_once_it_was_passed(void **state)
{
    (void)state;
    struct cs_digest digest;
    begin(3);
    assert_int_equal(checkpoints_last(&checkpoints, &digest), 0);
    checkpoints_begin(&checkpoints, SLOT); // from a snapshot
    assert_int_equal(checkpoints_last(&checkpoints, &digest), 0);
    (void)note(1, SLOT + INTERVAL, 3);
    assert_int_equal(checkpoints_last(&checkpoints, &digest), 0);
    (void)note(0, SLOT + INTERVAL, 3);
    assert_int_equal(checkpoints_last(&checkpoints, &digest), SLOT + INTERVAL);
    assert_int_equal(digest.high, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_quorum_of_one_mind_outvotes_a_node),
        cmocka_unit_test(only_voters_count_and_one_is_not_enough),
        cmocka_unit_test(it_does_not_matter_who_comes_first),
        cmocka_unit_test(a_peer_cannot_spoil_the_comparison_with_strange_slots),
        cmocka_unit_test(a_difference_is_forgotten_when_the_node_agrees_or_begins_anew),
        cmocka_unit_test(the_last_checkpoint_is_told_once_it_was_passed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
