#include "base/limits/resources.h"

#include "base/extremes.h"
#include "base/limits/memory.h"

#include "base/limits.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

enum { LIMIT = 48000, RESERVE = LIMIT / LIMIT_RESERVE_PART };

static struct limit_claim
claim_of(enum resource resource, const char *address, uint64_t user, uint32_t connection)
{
    return (struct limit_claim){resource,
                                {view_of_text(address), user, .connection = connection},
                                .capacity = LIMIT};
}

static struct share take_all(const char *address, uint64_t user, uint32_t connection)
{
    const struct limit_claim one =
        claim_of(RESOURCE_HEARTBEATS, address, user, connection);
    struct limit_claim all = one;
    struct share share = {};
    while (limit_allows(&one)) {
        limit_return(&share);
        all.amount++;
        share = limit_hold(&all);
    }
    return share;
}

static void a_caller_alone_gets_all_but_the_reserve(void **state)
{
    (void)state;
    const struct limit_claim claim = claim_of(RESOURCE_HEARTBEATS, "a", 1, 1);
    struct share share = take_all("a", 1, 1);
    assert_int_equal(share.amount, LIMIT - RESERVE);
    assert_non_null(strstr(limit_refuse(&claim).text, "holds 100%"));
    limit_return(&share);
    assert_int_equal(share_held_by(RESOURCE_HEARTBEATS, &claim.caller).total, 0);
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
    assert_true(shares[LAST].amount > 50);
    assert_true(share_weight(&shares[0]) > share_weight(&shares[1]));
    assert_true(share_weight(&shares[1]) > share_weight(&shares[MANY]));
    assert_true(share_weight(&shares[MANY]) > share_weight(&shares[LAST]));
    for (uint32_t i = 0; i <= LAST; i++) {
        limit_return(&shares[i]);
    }
}

static void a_team_with_many_addresses_and_children_leaves_room(void **state)
{
    (void)state;
    enum { MANY = 100 };
    struct share shares[MANY + 1];
    for (uint32_t i = 0; i < MANY; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "pay/%u", i);
        shares[i] =
            take_all(name, caller_user_of(view_of_text(i > 0 ? name : "pay")), 1 + i);
    }
    shares[MANY] = take_all("b", caller_user_of(view_of_text("payroll")), 1 + MANY);
    assert_true(shares[1].amount > 100 && shares[MANY - 1].amount == 0);
    assert_true(shares[MANY].amount > 50);
    for (uint32_t i = 0; i <= MANY; i++) {
        limit_return(&shares[i]);
    }
}

static void no_address_is_charged_for_another(void **state)
{
    (void)state;
    enum { MANY = 20000 };
    static struct share shares[MANY];
    for (uint32_t i = 0; i < MANY; i++) {
        char address[16];
        (void)snprintf(address, sizeof address, "1::%x", i);
        struct limit_claim claim = claim_of(RESOURCE_WATCHES, address, 7, 1);
        claim.amount = 1 + i;
        shares[i] = limit_hold(&claim);
    }
    for (uint64_t i = 0; i < MANY; i++) {
        assert_int_equal(share_holdings(&shares[i]).address, 1 + i);
        assert_true(i == MANY - 1 ||
                    share_weight(&shares[i]) < share_weight(&shares[i + 1]));
        limit_return(&shares[i]);
    }
}

// Shares open and close at random. Whoever is named must be about the largest, and somebody is.
static void a_shortage_names_the_largest_holder(void **state)
{
    (void)state;
    enum { PLACES = 300, ROUNDS = 3000 };
    static const char *const ADDRESSES[] = {"a", "b", "c", "d"};
    static struct share shares[PLACES];
    uint32_t seed = 1;
    for (int round = 0; round < ROUNDS; round++) {
        seed = seed * 1103515245 + 12345;
        struct share *share = &shares[(seed >> 8) % PLACES];
        struct limit_claim claim = claim_of(RESOURCE_WATCHES, ADDRESSES[(seed >> 20) % 4],
                                            (seed >> 22) % 3, (seed >> 24) % 5);
        claim.amount = 1 + (seed >> 12) % (round % 100 == 0 ? 100000 : 1000);
        limit_return(share);
        *share = limit_hold(&claim);
        uint64_t most = 0;
        uint64_t least_named = UINT64_MAX;
        for (size_t i = 0; i < PLACES; i++) {
            const uint64_t weight = shares[i].amount > 0 ? share_weight(&shares[i]) : 0;
            most = larger(most, weight);
            least_named = weight > 0 && limit_is_largest(&shares[i])
                              ? smaller(least_named, weight)
                              : least_named;
        }
        assert_in_range(least_named, most / 4 * 3, most);
    }
    for (size_t i = 0; i < PLACES; i++) {
        limit_return(&shares[i]);
    }
    assert_int_equal(share_largest_weight(RESOURCE_WATCHES), 0);
}

static void the_data_takes_its_memory_from_the_caller_that_holds_most(void **state)
{
    (void)state;
    struct limit_claim claim = claim_of(RESOURCE_WATCHES, "a", 1, 1);
    claim.amount = (uint64_t)10 * 1024 * 1024;
    struct share watches = limit_hold(&claim);
    claim = claim_of(RESOURCE_CONNECTIONS, "b", 0, 2);
    struct share connection = limit_hold(&claim);
    assert_false(limit_must_shed(&watches));
    memory_set_budget(MEMORY_FIXED_BYTES);
    memory_set(MEMORY_WATCHES, MEMORY_CLIENTS_MIN_BYTES);
    assert_true(limit_must_shed(&watches));
    assert_false(limit_must_shed(&connection));
    limit_return(&watches);
    assert_true(limit_must_shed(&connection));
    limit_return(&connection);
    memory_set(MEMORY_WATCHES, 0);
    memory_set_budget(0);
}

static void a_connection_passes_to_its_last_user_until_it_closes(void **state)
{
    (void)state;
    const struct limit_claim claim = claim_of(RESOURCE_CONNECTIONS, "a", 0, 9);
    const struct caller_key ann = {view_of_text("a"), 1, .connection = 9};
    const struct caller_key bob = {view_of_text("a"), 2, .connection = 9};
    for (int reuse = 0; reuse < 2; reuse++) {
        struct share share = limit_hold(&claim);
        share_assign_connection(&ann);
        assert_int_equal(share_held_by(RESOURCE_CONNECTIONS, &ann).user, 1);
        share_assign_connection(&bob);
        assert_int_equal(share_held_by(RESOURCE_CONNECTIONS, &ann).user, 0);
        assert_int_equal(share_weight(&share), SHARE_LEVELS);
        share_assign_connection(&ann);
        limit_return(&share);
        share_assign_connection(&bob);
        assert_int_equal(share_held_by(RESOURCE_CONNECTIONS, &bob).total, 0);
    }
}

static void a_refusal_holds_nothing_and_counts_once(void **state)
{
    (void)state;
    const struct limit_claim claim = {RESOURCE_BACKUPS, .node = "n1"};
    struct share places[LIMIT_BACKUPS + 1];
    for (int i = 0; i <= LIMIT_BACKUPS; i++) {
        assert_int_equal(limit_take(&claim, &places[i]), i < LIMIT_BACKUPS);
    }
    assert_non_null(
        strstr(limit_refuse(&claim).text, "n1 is already sending 3 backups: "));
    assert_int_equal(limit_refusals_of(RESOURCE_BACKUPS), 1);
    assert_int_equal(share_holdings(&places[0]).total, LIMIT_BACKUPS);
    for (int i = 0; i <= LIMIT_BACKUPS; i++) {
        limit_return(&places[i]);
    }
}

static void a_file_counts_for_one_use_until_its_share_is_returned(void **state)
{
    (void)state;
    struct share share =
        limit_hold(&(struct limit_claim){RESOURCE_CONNECTIONS, .use = DESCRIPTORS_HTTP});
    assert_int_equal(descriptors_used(DESCRIPTORS_HTTP), 1);
    share_set_file(&share, DESCRIPTORS_GRPC);
    assert_int_equal(descriptors_used(DESCRIPTORS_GRPC), 1);
    assert_int_equal(descriptors_used(DESCRIPTORS_HTTP), 0);
    limit_return(&share);
    assert_int_equal(descriptors_used_by_all(), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_caller_alone_gets_all_but_the_reserve),
        cmocka_unit_test(leaks_leave_room_for_other_connections_users_and_addresses),
        cmocka_unit_test(a_team_with_many_addresses_and_children_leaves_room),
        cmocka_unit_test(no_address_is_charged_for_another),
        cmocka_unit_test(a_shortage_names_the_largest_holder),
        cmocka_unit_test(the_data_takes_its_memory_from_the_caller_that_holds_most),
        cmocka_unit_test(a_connection_passes_to_its_last_user_until_it_closes),
        cmocka_unit_test(a_refusal_holds_nothing_and_counts_once),
        cmocka_unit_test(a_file_counts_for_one_use_until_its_share_is_returned),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
