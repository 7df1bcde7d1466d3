/*
 * The choice among the logs of etcd that three founders have imported (C14).
 */
#include "node/start/decision/table.h"
#include "node/start/decision/takeover_facts.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { COUNT = 3, TERMS = 3, CLASSES = TERMS * 2 * 2 * 2 };

static struct wire_rank rank_of(uint32_t class)
{
    return (struct wire_rank){.origin.high = class & 1,
                              .is_whole = class >> 1 & 1,
                              .index = class >> 2 & 1,
                              .term = class >> 3,
                              .current_term = TERMS};
}

static uint64_t order_of(const struct wire_rank *rank)
{
    return 2 * rank->term + rank->index;
}

/* The plan of a founder that hears all. */
static struct start_plan
decide(const struct wire_rank *all, uint32_t own, uint32_t *out_best)
{
    struct start start = {.facts = {[SET_ETCD] = true,
                                    [FILES_PENDING] = true,
                                    [DISK_RESTORED] = true,
                                    [TAKEOVER_IMPORTED] = true}};
    *out_best = takeover_facts_compare(all, COUNT, (1u << COUNT) - 1, own, start.facts);
    return start_step(&start, START_RUNNING, 1);
}

static void check_choice(const struct wire_rank *all)
{
    uint32_t best = 0;
    uint32_t same = 0;
    bool is_conflict = false;
    (void)decide(all, 0, &best);
    for (const struct wire_rank *rank = all; rank < all + COUNT; rank++) {
        bool is_tie = order_of(rank) == order_of(&all[best]) && rank->is_whole;
        assert_true(order_of(rank) <= order_of(&all[best]));
        assert_true(!is_tie || all[best].is_whole);
        is_conflict |=
            (is_tie || rank->term == 0) && rank->origin.high != all[best].origin.high;
    }
    for (uint32_t own = 0; own < COUNT; own++) {
        const struct start_plan plan = decide(all, own, &same);
        bool differs = all[own].origin.high != all[best].origin.high;
        assert_int_equal(plan.warnings[WARNING_OF_TAKEOVER] == WHY_TAKEOVER_DIFFERS,
                         is_conflict);
        assert_int_equal(plan.action == DO_FETCH,
                         !is_conflict && all[best].is_whole && differs);
        assert_int_equal(plan.action == DO_REFUSE,
                         !is_conflict && !all[best].is_whole && own == best);
        assert_int_equal(same, best);
    }
}

static void all_choose_the_newest_log_and_equal_ones_need_equal_data(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < CLASSES * CLASSES * CLASSES; i++) {
        check_choice((struct wire_rank[]){rank_of(i % CLASSES),
                                          rank_of(i / CLASSES % CLASSES),
                                          rank_of(i / CLASSES / CLASSES)});
    }
}

static void a_log_of_another_cluster_or_of_an_unknown_term_does_not_win(void **state)
{
    (void)state;
    uint32_t best = 0;
    const struct wire_rank restored = {.term = 2, .current_term = 2, .is_whole = 1};
    struct wire_rank all[] = {
        restored,
        restored,
        {.origin.high = 1, .term = 9, .current_term = 9, .is_whole = 1}};
    assert_int_equal(decide(all, 0, &best).action, DO_NOTHING);
    all[1].current_term = 9;
    assert_int_equal(decide(all, 0, &best).action, DO_FETCH);
    all[1].group = 1;
    assert_int_equal(decide(all, 0, &best).action, DO_NOTHING);
}

static void a_refuted_state_does_not_win_until_it_has_changed(void **state)
{
    (void)state;
    uint32_t best = 0;
    const struct wire_rank lagging = {.term = 2, .current_term = 2, .is_whole = 1};
    struct wire_rank all[] = {lagging, lagging, lagging};
    all[2].index = 1;
    all[2].origin.high = all[1].refuted = 7;
    for (uint32_t own = 0; own < COUNT; own++) {
        const struct start_plan plan = decide(all, own, &best);
        assert_int_equal(plan.action, DO_NOTHING);
        assert_int_equal(plan.warnings[WARNING_OF_TAKEOVER], WHY_TAKEOVER_DIFFERS);
    }
    all[2].origin.high = 8;
    assert_int_equal(decide(all, 1, &best).action, DO_FETCH);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_choose_the_newest_log_and_equal_ones_need_equal_data),
        cmocka_unit_test(a_log_of_another_cluster_or_of_an_unknown_term_does_not_win),
        cmocka_unit_test(a_refuted_state_does_not_win_until_it_has_changed),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
