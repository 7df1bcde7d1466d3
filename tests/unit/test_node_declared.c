/* When server/restore (C11) and server/recover (Z13) act, and which values the latter takes. */
#include "config/recovery.h"
#include "node/declared_rules.h"
#include "replica/origin.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define ID "0123456789abcdefFEDCBA9876543210"

#define RESTORE(...)                                                                     \
    declared_judge_restore(&(struct restore_facts){.others = 6, __VA_ARGS__})
#define RECOVER(...) declared_judge_recover(&(struct recover_facts){__VA_ARGS__})

static void
is(struct declared_verdict verdict, enum declared_step step, uint32_t after_ms)
{
    assert_int_equal(verdict.step, step);
    assert_int_equal(verdict.after_ms, after_ms);
}

static void never(struct declared_verdict verdict)
{
    is(verdict, DECLARED_NONE, 0);
}

static void only_founders_that_are_all_empty_restore(void **state)
{
    (void)state;
    is(RESTORE(.is_founder = true, .willing = 6), DECLARED_RESTORE, DECLARED_LISTEN_MS);
    never(RESTORE(.willing = 6));
    never(RESTORE(.is_founder = true, .willing = 2, .seen = 2));
    never(RESTORE(.is_founder = true, .willing = 2, .seen = 6));
    never(RESTORE(.is_founder = true, .willing = 6, .hears_data = true));
    never(RESTORE(.is_founder = true, .willing = 6, .knows_later_member = true));
    is(RESTORE(.is_founder = true, .is_learner = true), DECLARED_RESTART,
       DECLARED_LISTEN_MS);
}

static void a_restore_is_undone_only_while_no_cluster_can_start_with_it(void **state)
{
    (void)state;
    never(RESTORE(.is_founder = true, .is_restored = true, .willing = 6));
    is(RESTORE(.is_restored = true, .hears_data = true), DECLARED_DISCARD, 0);
    is(RESTORE(.is_restored = true, .is_file_changed = true), DECLARED_DISCARD, 0);
    never(RESTORE(.is_restored = true, .has_config = true, .is_file_changed = true,
                  .seen = 6));
    never(RESTORE(.has_config = true, .seen = 2, .replaced = 2));
    is(RESTORE(.has_config = true, .seen = 6, .replaced = 2), DECLARED_DISCARD,
       DECLARED_LISTEN_MS);
}

static void only_the_named_node_recovers_and_only_without_a_quorum(void **state)
{
    (void)state;
    is(RECOVER(.is_named = true), DECLARED_RECOVER, DECLARED_SILENCE_MS);
    is(RECOVER(.is_named = true, .is_lost = true), DECLARED_RECOVER, DECLARED_LISTEN_MS);
    never(RECOVER(.is_lost = true));
    never(RECOVER(.is_named = true, .has_quorum = true));
    never(RECOVER(.is_named = true, .had_quorum = true, .is_lost = true));
    never(RECOVER(.is_named = true, .is_outlived = true));
    never(RECOVER(.is_named = true, .is_outlived = true, .is_lost = true));
    never(RECOVER(.is_named = true, .hears_newer = true));
    never(RECOVER(.is_named = true, .hears_newer = true, .is_lost = true));
    never(RECOVER(.is_named = true, .is_lost = true, .hears_successor = true));
}

static void a_cluster_that_serves_does_not_yield_to_a_recovery(void **state)
{
    (void)state;
    is(RECOVER(.is_named = true, .joins = true, .hears_successor = true),
       DECLARED_SET_ASIDE, 0);
    never(RECOVER(.joins = true, .hears_successor = true, .is_outlived = true,
                  .has_quorum = true));
    is(RECOVER(.joins = true, .hears_successor = true, .is_outlived = true),
       DECLARED_SET_ASIDE, DECLARED_SILENCE_MS);
}

/* Compares with a log of round 5, length 20 and decided slot 10. */
static bool is_newer(uint32_t round, cs_slot length, cs_slot decided)
{
    const struct survivor_log own = {{.round = 5}, true, 20, 10};
    const struct survivor_log other = {{.round = round}, length != 0, length, decided};
    return declared_is_newer(&other, &own);
}

static void survivors_are_compared_by_the_rule_of_the_manual(void **state)
{
    (void)state;
    assert_false(is_newer(5, 20, 20));
    assert_true(is_newer(5, 21, 10));
    assert_true(is_newer(6, 10, 10));
    assert_false(is_newer(6, 9, 9));
    assert_false(is_newer(4, 30, 20));
    assert_true(is_newer(4, 30, 21));
    // Figures are missing:
    assert_true(is_newer(0, 21, 10));
    assert_true(is_newer(6, 0, 0));
    assert_false(is_newer(5, 0, 0));
    assert_false(is_newer(0, 0, 0));
}

static void only_a_lone_recovery_yields_and_only_to_a_larger_one(void **state)
{
    (void)state;
    is(declared_judge_sibling(&(struct sibling_facts){false, 2}), DECLARED_YIELD, 0);
    never(declared_judge_sibling(&(struct sibling_facts){false, 1}));
    never(declared_judge_sibling(&(struct sibling_facts){false, 0}));
    never(declared_judge_sibling(&(struct sibling_facts){true, 3}));
}

static void a_recovered_id_names_its_predecessor_and_keeps_its_revisions(void **state)
{
    (void)state;
    const struct paxos_id lost = {1, 2};
    const struct paxos_id drawn = {0x123456789abcdef0, 77};
    const struct paxos_id id = origin_mark_successor(drawn, lost);
    assert_true(origin_is_successor(id, lost));
    assert_int_equal(id.low, drawn.low);
    assert_false(origin_is_successor(drawn, lost));
    assert_false(origin_is_successor(id, (struct paxos_id){1, 3}));
    assert_false(origin_is_successor((struct paxos_id){0}, lost));
}

static void a_value_is_a_name_and_a_whole_id(void **state)
{
    (void)state;
    static const char *const BAD[] = {
        "n1",         "n1:",        ":" ID,
        ID,           "n1:" ID "0", "n1:0123",
        "n 1:" ID,    "n1:" ID " ", "n1:00000000000000000000000000000000",
        ID ID ":" ID,
    };
    struct recovery_value value;
    struct error error;
    assert_true(recovery_parse("127.0.0.1:4000:" ID, &value));
    assert_string_equal(value.node, "127.0.0.1:4000");
    assert_int_equal(value.id_high, 0x0123456789abcdef);
    assert_int_equal(value.id_low, 0xfedcba9876543210);
    assert_true(recovery_check("", &error));
    for (size_t i = 0; i < sizeof BAD / sizeof *BAD; i++) {
        assert_false(recovery_check(BAD[i], &error));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_founders_that_are_all_empty_restore),
        cmocka_unit_test(a_restore_is_undone_only_while_no_cluster_can_start_with_it),
        cmocka_unit_test(only_the_named_node_recovers_and_only_without_a_quorum),
        cmocka_unit_test(a_cluster_that_serves_does_not_yield_to_a_recovery),
        cmocka_unit_test(survivors_are_compared_by_the_rule_of_the_manual),
        cmocka_unit_test(only_a_lone_recovery_yields_and_only_to_a_larger_one),
        cmocka_unit_test(a_recovered_id_names_its_predecessor_and_keeps_its_revisions),
        cmocka_unit_test(a_value_is_a_name_and_a_whole_id),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
