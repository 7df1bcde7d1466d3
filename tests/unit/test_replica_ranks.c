/*
 * The choice among the logs of etcd that three founders have imported (C14).
 */
#include "replica/ranks.h"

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

static void check_choice(const struct wire_rank *all)
{
    uint32_t best = 0;
    uint32_t same = 0;
    bool is_conflict = false;
    (void)ranks_judge(all, COUNT, 0, &best);
    for (const struct wire_rank *rank = all; rank < all + COUNT; rank++) {
        bool is_tie = order_of(rank) == order_of(&all[best]) && rank->is_whole;
        assert_true(order_of(rank) <= order_of(&all[best]));
        assert_true(!is_tie || all[best].is_whole);
        is_conflict |=
            (is_tie || rank->term == 0) && rank->origin.high != all[best].origin.high;
    }
    for (uint32_t own = 0; own < COUNT; own++) {
        enum rank_verdict expected = own == best ? RANK_OWN : RANK_PEER;
        expected = all[best].is_whole ? expected : RANK_UNUSABLE;
        assert_int_equal(ranks_judge(all, COUNT, own, &same),
                         is_conflict ? RANK_CONFLICT : expected);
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
    assert_int_equal(ranks_judge(all, COUNT, 0, &best), RANK_CONFLICT);
    all[1].current_term = 9;
    assert_int_equal(ranks_judge(all, COUNT, 0, &best), RANK_PEER);
    all[1].group = 1;
    assert_int_equal(ranks_judge(all, COUNT, 0, &best), RANK_CONFLICT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_choose_the_newest_log_and_equal_ones_need_equal_data),
        cmocka_unit_test(a_log_of_another_cluster_or_of_an_unknown_term_does_not_win),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
