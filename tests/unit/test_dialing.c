/* The order in which a node tries its secrets on a peer, and when it reports failures. */
#include "net/peers/dialing.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

enum { START_MS = 1000000 };

/* Line i has the key that begins with firsts[i]. */
static struct peer_keys make_keys(const char *firsts)
{
    struct peer_keys keys = {.own_name = "n0"};
    for (uint32_t line = 0; firsts[line] != '\0'; line++) {
        keys.public_keys[line][1][0] = (uint8_t)firsts[line];
        keys.secrets.count++;
    }
    return keys;
}

static bool says(const struct dialing *dialing, uint64_t now_ms, const char *words)
{
    struct error why = {};
    return dialing_explain(dialing, "n1", now_ms, &why) &&
           strstr(why.text, words) != nullptr;
}

/* Returns the time of the last failure. */
static uint64_t fail_for_long(struct dialing *dialing, enum dialing_failure failure)
{
    uint64_t now_ms = START_MS;
    for (int i = 0; i < 10; i++) {
        now_ms += DIALING_PAUSE_MAX_MS;
        assert_true(dialing_fail(dialing, failure, now_ms) <=
                    now_ms + DIALING_PAUSE_MAX_MS);
    }
    return now_ms;
}

static void each_method_is_tried_before_a_pause(void **state)
{
    (void)state;
    const struct peer_keys keys = make_keys("ab");
    struct dialing dialing;
    dialing_init(&dialing, &keys, 1, true);
    assert_int_equal(dialing.method, DIALING_PLAIN);
    assert_int_equal(dialing_fail(&dialing, DIALING_CLOSED, START_MS), START_MS);
    assert_int_equal(dialing.server_key[0], 'a');
    assert_int_equal(dialing_fail(&dialing, DIALING_CLOSED, START_MS), START_MS);
    assert_int_equal(dialing.server_key[0], 'b');
    assert_true(dialing_fail(&dialing, DIALING_CLOSED, START_MS) > START_MS);
    assert_int_equal(dialing.method, DIALING_PLAIN);
}

static void a_line_stays_in_use_when_it_moves(void **state)
{
    (void)state;
    struct peer_keys keys = make_keys("ab");
    struct dialing dialing;
    dialing_init(&dialing, &keys, 1, false);
    keys = make_keys("ba");
    assert_true(dialing_follow_keys(&dialing));
    assert_int_equal(dialing.method, 1);
    keys.secrets.count = 1; // drops "a"
    assert_false(dialing_follow_keys(&dialing));
    assert_int_equal(dialing.server_key[0], 'b');
}

static void only_failures_that_persist_are_reported(void **state)
{
    (void)state;
    const struct peer_keys keys = make_keys("a");
    struct dialing dialing;
    dialing_init(&dialing, &keys, 1, false);
    for (uint64_t at_ms = 0; at_ms < DIALING_QUIET_MS; at_ms += 100) {
        (void)dialing_fail(&dialing, DIALING_CLOSED, START_MS + at_ms);
        assert_false(says(&dialing, START_MS + at_ms, ""));
    }
    uint64_t now_ms = START_MS + DIALING_QUIET_MS;
    (void)dialing_fail(&dialing, DIALING_CLOSED, now_ms);
    assert_true(says(&dialing, now_ms, "another secret"));
    now_ms += DIALING_MEMORY_MS; // the peer was stopped
    assert_false(says(&dialing, now_ms, ""));
    (void)dialing_fail(&dialing, DIALING_CLOSED, now_ms);
    assert_false(says(&dialing, now_ms, ""));
}

static void a_mismatch_is_explained_by_the_own_mode(void **state)
{
    (void)state;
    const struct peer_keys keys = make_keys("a");
    struct dialing dialing;
    dialing_init(&dialing, nullptr, 1, false);
    assert_true(says(&dialing, fail_for_long(&dialing, DIALING_MISMATCH),
                     "n1 accepts only encrypted connections"));
    dialing_init(&dialing, &keys, 1, false);
    assert_true(says(&dialing, fail_for_long(&dialing, DIALING_MISMATCH),
                     "n1 does not encrypt its peer port"));
    dialing_init(&dialing, &keys, 1, true);
    assert_true(says(&dialing, fail_for_long(&dialing, DIALING_MISMATCH),
                     "n1 refuses the handshake"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_method_is_tried_before_a_pause),
        cmocka_unit_test(a_line_stays_in_use_when_it_moves),
        cmocka_unit_test(only_failures_that_persist_are_reported),
        cmocka_unit_test(a_mismatch_is_explained_by_the_own_mode),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
