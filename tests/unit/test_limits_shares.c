#include "limits/shares.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { LIMIT = 48000, RESERVE = LIMIT / SHARE_RESERVE_PART };

static bool fits(const struct share *share)
{
    return share_fits_limit(share, share_total(SHARE_WATCHES), LIMIT);
}

static struct share take_all(const char *address, uint64_t user, uint32_t connection)
{
    struct share share = share_of(SHARE_WATCHES, view_of_text(address), user, connection);
    while (fits(&share)) {
        share_set(&share, share.amount + 1);
    }
    return share;
}

static void a_caller_alone_gets_all_but_the_reserve(void **state)
{
    (void)state;
    struct share share = take_all("a", 1, 1);
    assert_int_equal(share.amount, LIMIT - RESERVE);
    assert_non_null(strstr(share_explain(&share).text, "holds 100%"));
    share_set(&share, 0);
    assert_int_equal(share_weight(&share), 0);
}

static void leaks_leave_room_for_other_connections_users_and_addresses(void **state)
{
    (void)state;
    enum { MANY = 50, LAST = 2 * MANY };
    struct share shares[LAST + 1];
    for (uint32_t i = 0; i < LAST; i++) {
        shares[i] = take_all("a", i < MANY ? 1 : i, 1 + i);
    }
    shares[LAST] = take_all("b", 1, 1 + LAST);
    assert_true(shares[1].amount > 100 && shares[MANY - 1].amount == 0);
    assert_true(shares[MANY].amount > 100 && shares[LAST - 1].amount == 0);
    assert_true(shares[LAST].amount > 100);
    assert_true(share_weight(&shares[0]) > share_weight(&shares[1]));
    assert_true(share_weight(&shares[1]) > share_weight(&shares[MANY]));
    assert_true(share_weight(&shares[MANY]) > share_weight(&shares[LAST]));
    for (uint32_t i = 0; i <= LAST; i++) {
        share_set(&shares[i], 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_caller_alone_gets_all_but_the_reserve),
        cmocka_unit_test(leaks_leave_room_for_other_connections_users_and_addresses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
