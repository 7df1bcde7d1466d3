/* The value of server/recover, the choice of a survivor, and the mark of a recovery (Z13). */
#include "config/recovery.h"
#include "engine/replica/origin.h"
#include "node/start/decision/peer_facts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define ID "0123456789abcdefFEDCBA9876543210"

/* Compares with a log of round 5, length 20 and decided slot 10. */
static bool is_newer(uint32_t round, cs_slot length, cs_slot decided)
{
    const struct survivor_log own = {{.round = 5}, true, 20, 10};
    const struct survivor_log other = {{.round = round}, length != 0, length, decided};
    return survivor_is_newer(&other, &own);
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
    assert_null(value.given_up);
    assert_true(recovery_parse("n1:" ID ":", &value));
    assert_string_equal(value.given_up, "");
    assert_false(recovery_gives_up(&value, ""));
    assert_true(recovery_parse("[::1]:1:" ID ":n22,[::1]:2", &value));
    assert_string_equal(value.node, "[::1]:1");
    assert_true(recovery_gives_up(&value, "n22") && recovery_gives_up(&value, "[::1]:2"));
    assert_false(recovery_gives_up(&value, "n2"));
    assert_true(recovery_check("", &error));
    for (size_t i = 0; i < sizeof BAD / sizeof *BAD; i++) {
        assert_false(recovery_check(BAD[i], &error));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(survivors_are_compared_by_the_rule_of_the_manual),
        cmocka_unit_test(a_recovered_id_names_its_predecessor_and_keeps_its_revisions),
        cmocka_unit_test(a_value_is_a_name_and_a_whole_id),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
