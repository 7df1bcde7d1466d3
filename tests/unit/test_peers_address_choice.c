/* The order in which a peer's addresses are dialed (G9). */
#include "net/peers/address_choice.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { STEP_MS = 100, LONG_MS = 60 * 1000 };

static struct address_choice choice;
static uint64_t now_ms;

static int set_up(void **state)
{
    (void)state;
    memset(&choice, 0, sizeof choice);
    now_ms = LONG_MS;
    return 0;
}

static struct in6_addr ip_of(uint8_t host)
{
    return address_of_ipv4(0x0a000000u | host, 0).ip;
}

/* Each digit is a host. */
static void set_name(const char *hosts)
{
    struct address_list list = {};
    for (; hosts[list.count] != '\0'; list.count++) {
        list.ips[list.count] = ip_of((uint8_t)(hosts[list.count] - '0'));
    }
    address_choice_set(&choice, ADDRESS_CHOICE_NAME, &list);
}

static void expect_next(enum address_choice_sign sign, uint8_t host, uint64_t after_ms)
{
    struct in6_addr ip;
    for (uint64_t end_ms = now_ms + after_ms; now_ms < end_ms; now_ms += STEP_MS) {
        assert_false(address_choice_step(&choice, sign, now_ms, &ip));
    }
    assert_true(address_choice_step(&choice, sign, now_ms, &ip));
    assert_int_equal(ip.s6_addr[15], host);
}

static void expect_stay(enum address_choice_sign sign)
{
    struct in6_addr ip;
    for (uint64_t end_ms = now_ms + LONG_MS; now_ms < end_ms; now_ms += STEP_MS) {
        assert_false(address_choice_step(&choice, sign, now_ms, &ip));
    }
}

static void each_address_of_a_name_gets_a_turn_until_the_peer_is_heard(void **state)
{
    (void)state;
    set_name("123");
    expect_next(ADDRESS_CHOICE_SILENT, 1, 0);
    expect_next(ADDRESS_CHOICE_SILENT, 2, ADDRESS_CHOICE_CONNECT_MS);
    expect_next(ADDRESS_CHOICE_STRANGER, 3, 0);
    expect_next(ADDRESS_CHOICE_SILENT, 1, ADDRESS_CHOICE_CONNECT_MS);
    assert_true(choice.is_roaming);
    expect_stay(ADDRESS_CHOICE_HEARD);
    assert_false(choice.is_roaming);
    expect_next(ADDRESS_CHOICE_SILENT, 2, ADDRESS_CHOICE_HOLD_MS - STEP_MS);
}

static void the_only_address_is_never_dialed_again(void **state)
{
    (void)state;
    set_name("1");
    expect_next(ADDRESS_CHOICE_SILENT, 1, 0);
    address_choice_hint(&choice, ip_of(1), now_ms);
    expect_stay(ADDRESS_CHOICE_SILENT);
    expect_stay(ADDRESS_CHOICE_STRANGER);
    expect_stay(ADDRESS_CHOICE_NAMED);
}

static void a_name_that_has_changed_is_followed_at_once(void **state)
{
    (void)state;
    set_name("1");
    expect_next(ADDRESS_CHOICE_SILENT, 1, 0);
    expect_stay(ADDRESS_CHOICE_HEARD);
    set_name("2");
    expect_next(ADDRESS_CHOICE_NAMED, 2, 0);
    expect_stay(ADDRESS_CHOICE_SILENT);
}

static void
a_silent_namesake_and_a_stranger_that_keeps_reconnecting_lose_their_turn(void **state)
{
    (void)state;
    struct in6_addr ip;
    set_name("12");
    expect_next(ADDRESS_CHOICE_SILENT, 1, 0);
    expect_next(ADDRESS_CHOICE_NAMED, 2, ADDRESS_CHOICE_HOLD_MS);
    uint64_t end_ms = now_ms + ADDRESS_CHOICE_HANDSHAKE_MS;
    for (int i = 0; !address_choice_step(
             &choice, i % 2 == 0 ? ADDRESS_CHOICE_CONNECTED : ADDRESS_CHOICE_SILENT,
             now_ms, &ip);
         i++) {
        now_ms += STEP_MS;
        assert_true(now_ms <= end_ms);
    }
}

static void a_hint_never_takes_a_peer_that_is_heard(void **state)
{
    (void)state;
    struct in6_addr ip;
    set_name("1");
    expect_next(ADDRESS_CHOICE_SILENT, 1, 0);
    for (int i = 0; i < 1000; i++, now_ms += STEP_MS) {
        address_choice_hint(&choice, ip_of(9), now_ms);
        assert_false(address_choice_step(&choice, ADDRESS_CHOICE_HEARD, now_ms, &ip));
    }
    expect_stay(ADDRESS_CHOICE_SILENT);
}

static void a_hint_at_which_the_peer_was_heard_stays_a_candidate(void **state)
{
    (void)state;
    set_name("1");
    expect_next(ADDRESS_CHOICE_SILENT, 1, 0);
    expect_stay(ADDRESS_CHOICE_SILENT);
    address_choice_hint(&choice, ip_of(9), now_ms);
    expect_next(ADDRESS_CHOICE_SILENT, 9, ADDRESS_CHOICE_HINT_DELAY_MS);
    assert_true(address_choice_is_guess(&choice));
    expect_stay(ADDRESS_CHOICE_HEARD);
    assert_false(address_choice_is_guess(&choice));
    expect_next(ADDRESS_CHOICE_SILENT, 1, ADDRESS_CHOICE_HOLD_MS - STEP_MS);
    expect_next(ADDRESS_CHOICE_SILENT, 9, ADDRESS_CHOICE_CONNECT_MS);
    expect_next(ADDRESS_CHOICE_SILENT, 1, ADDRESS_CHOICE_CONNECT_MS);
    expect_stay(ADDRESS_CHOICE_HEARD);
    expect_stay(ADDRESS_CHOICE_SILENT);
}

static void a_peer_that_returns_to_its_address_outweighs_its_hint(void **state)
{
    (void)state;
    set_name("1");
    expect_next(ADDRESS_CHOICE_SILENT, 1, 0);
    expect_stay(ADDRESS_CHOICE_SILENT);
    address_choice_hint(&choice, ip_of(9), now_ms);
    expect_stay(ADDRESS_CHOICE_NAMED);
}

static void a_useless_hint_gets_ever_fewer_turns(void **state)
{
    (void)state;
    struct in6_addr ip;
    uint32_t turns = 0;
    set_name("1");
    for (uint64_t end_ms = now_ms + 10 * (uint64_t)ADDRESS_CHOICE_HINT_PAUSE_MAX_MS;
         now_ms < end_ms; now_ms += STEP_MS) {
        address_choice_hint(&choice, ip_of(9), now_ms);
        turns += address_choice_step(&choice, ADDRESS_CHOICE_SILENT, now_ms, &ip) &&
                 ip.s6_addr[15] == 9;
    }
    assert_in_range(turns, 9, 12);
}

static void each_stranger_is_news_once(void **state)
{
    (void)state;
    set_name("12");
    for (int round = 0; round < 3; round++) {
        for (uint8_t host = 1; host <= 2; host++) {
            now_ms += ADDRESS_CHOICE_STRANGER_MS;
            expect_next(ADDRESS_CHOICE_STRANGER, host, 0);
            assert_int_equal(address_choice_note_stranger(&choice, "a"), round == 0);
        }
    }
    assert_true(address_choice_note_stranger(&choice, "b"));
    expect_stay(ADDRESS_CHOICE_HEARD);
    assert_false(address_choice_had_stranger(&choice));
}

static void all_sources_at_their_limits_fit(void **state)
{
    (void)state;
    struct in6_addr ip;
    uint8_t host = 0;
    for (int round = 0; round < 200; round++, now_ms += ADDRESS_CHOICE_CONNECT_MS) {
        for (int source = ADDRESS_CHOICE_NAME; source <= ADDRESS_CHOICE_NAME_REST;
             source++) {
            struct address_list list = {};
            while (list.count < ADDRESS_LIST_MAX) {
                list.ips[list.count++] = ip_of(host++);
            }
            address_choice_set(&choice, (enum address_choice_source)source, &list);
            for (int i = 0; i < ADDRESS_CHOICE_HINTS_MAX; i++) {
                address_choice_hint(&choice, ip_of(host++), now_ms);
            }
            (void)address_choice_step(
                &choice, round % 3 == 0 ? ADDRESS_CHOICE_HEARD : ADDRESS_CHOICE_SILENT,
                now_ms, &ip);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(each_address_of_a_name_gets_a_turn_until_the_peer_is_heard,
                               set_up),
        cmocka_unit_test_setup(the_only_address_is_never_dialed_again, set_up),
        cmocka_unit_test_setup(a_name_that_has_changed_is_followed_at_once, set_up),
        cmocka_unit_test_setup(
            a_silent_namesake_and_a_stranger_that_keeps_reconnecting_lose_their_turn,
            set_up),
        cmocka_unit_test_setup(a_hint_never_takes_a_peer_that_is_heard, set_up),
        cmocka_unit_test_setup(a_hint_at_which_the_peer_was_heard_stays_a_candidate,
                               set_up),
        cmocka_unit_test_setup(a_peer_that_returns_to_its_address_outweighs_its_hint,
                               set_up),
        cmocka_unit_test_setup(a_useless_hint_gets_ever_fewer_turns, set_up),
        cmocka_unit_test_setup(each_stranger_is_news_once, set_up),
        cmocka_unit_test_setup(all_sources_at_their_limits_fit, set_up),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
