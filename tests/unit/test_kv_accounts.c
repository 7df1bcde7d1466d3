/* Accounts in the state: their rights (U8), the check of writes (U9), limits and saved states. */
#include "engine/kv/auth/account_rights.h"
#include "engine/kv/records/load.h"
#include "engine/kv/records/save.h"
#include "engine/kv/state.h"
#include "protocol/wire/auth_change.h"
#include "protocol/wire/branches.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define TEXT(text) view_of(text, sizeof(text) - 1)
#define KEY        TEXT("0123456789abcdef0123456789abcdef")

static struct kv *kv;

static enum auth_verdict change(struct auth_change wanted)
{
    struct cs_buffer value = {};
    struct response response;
    auth_change_pack(&value, &wanted);
    const struct command command = {
        .op = {.number = OP_AUTH_CHANGE, .value = view_of_buffer(&value)},
        .generation = GENERATION_ANY};
    uint64_t bytes_max = kv_bytes(kv) + kv_growth(kv, &command);
    assert_int_equal(kv_deletes(kv, &command), !kv_stores(kv, &command));
    kv_apply(kv, &command, 0, &response);
    assert_true(kv_bytes(kv) <= bytes_max);
    buffer_fini(&value);
    return auth_verdict_of(response.detail);
}

static void must(struct auth_change wanted)
{
    assert_int_equal(change(wanted), AUTH_OK);
}

static void
permit(struct cs_view role, uint32_t type, struct cs_view key, struct cs_view end)
{
    must((struct auth_change){AUTH_ROLE_GRANT, .role = role,
                              .permission = {type, key, end}});
}

static const struct account *pg(void)
{
    return kv_account_by_name(kv, TEXT("pg"));
}

static enum cs_status apply_as_pg(struct command command)
{
    struct response response;
    command.user = pg()->user->id;
    command.generation = 1;
    kv_apply(kv, &command, 0, &response);
    return response.result.status;
}

/* pg has the roles x and y. */
static int setup(void **state)
{
    (void)state;
    kv = kv_new();
    must((struct auth_change){AUTH_USER_ADD, .user = TEXT("root")});
    must((struct auth_change){AUTH_USER_GRANT, .user = TEXT("root"),
                              .role = TEXT("root")});
    must((struct auth_change){AUTH_USER_ADD, .user = TEXT("pg"), .secret = TEXT("hash")});
    for (const char *role = "xy"; *role != '\0'; role++) {
        must((struct auth_change){AUTH_ROLE_ADD, .role = view_of(role, 1)});
        must((struct auth_change){AUTH_USER_GRANT, .user = TEXT("pg"),
                                  .role = view_of(role, 1)});
    }
    must((struct auth_change){AUTH_ENABLE, .secret = KEY});
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    kv_destroy(&kv);
    return 0;
}

static void reload(void)
{
    struct cs_buffer records = {};
    const struct cs_digest digest = kv_digest(kv);
    const uint64_t bytes = kv_bytes(kv);
    kv_save_begin(kv, &records);
    assert_int_equal(kv_save_next(kv, SIZE_MAX), KV_SAVE_DONE);
    kv_destroy(&kv);
    struct kv_load *load = kv_load_begin();
    assert_null(kv_load_records(load, view_of_buffer(&records)));
    assert_null(kv_load_end(&load, &kv));
    assert_int_equal(kv_digest(kv).low, digest.low);
    assert_int_equal(kv_bytes(kv), bytes);
    buffer_fini(&records);
}

/* ---- ranges, against a model that tests each key ---- */

// In order. A further key lies between two bounds, unless one is the successor of the other.
static const struct cs_view KEYS[] = {
#define K(text) {(const uint8_t *)(text), sizeof(text) - 1}
    K("\0"),   K("\1"), K("a"), K("a\0"), K("a\1"), K("aa"), K("aa\0"), K("ab"),
    K("ab\0"), K("ac"), K("b"), K("b\0"), K("ba"),  K("c"),  K("c\0"),  K("d")};
static const uint32_t BOUNDS[] = {0, 2, 3, 5, 7, 10, 13};
enum {
    KEY_COUNT = sizeof KEYS / sizeof *KEYS,
    BOUND_COUNT = sizeof BOUNDS / sizeof *BOUNDS
};

static uint32_t mask_of(uint32_t first, uint32_t end)
{
    return (1u << end) - (1u << first);
}

static bool may_list(struct cs_view key, struct cs_view end)
{
    struct missing_right missing = {};
    const struct command list = {.op = {.number = OP_LIST, .key = key, .end = end}};
    return account_may_run(pg(), &list, nullptr, &missing);
}

static void compare_with_model(uint32_t readable)
{
    for (uint32_t i = 0; i < BOUND_COUNT; i++) {
        for (uint32_t k = i + 1; k <= BOUND_COUNT; k++) {
            uint32_t mask = mask_of(BOUNDS[i], k < BOUND_COUNT ? BOUNDS[k] : KEY_COUNT);
            assert_int_equal(
                may_list(KEYS[BOUNDS[i]], KEYS[k < BOUND_COUNT ? BOUNDS[k] : 0]),
                (readable & mask) == mask);
        }
    }
    assert_int_equal(may_list(TEXT("a"), TEXT("")), (~readable & mask_of(2, 10)) == 0);
    assert_int_equal(may_list(TEXT(""), TEXT("")), readable == mask_of(0, KEY_COUNT));
}

/* Returns the keys that may be read afterwards. */
static uint32_t permit_at_random(uint64_t seed)
{
    uint32_t masks[2][BOUND_COUNT][BOUND_COUNT + 1] = {};
    uint32_t readable = 0;
    for (uint64_t step = 0; step < 6; step++) {
        uint64_t bits = digest_64(&step, sizeof step, seed);
        uint32_t role = bits & 1;
        uint32_t type = (uint32_t)(bits >> 8 & 0xff) % PERMISSION_TYPES;
        uint32_t i = (uint32_t)(bits >> 16 & 0xff) % BOUND_COUNT;
        uint32_t k = i + (uint32_t)(bits >> 24 & 0xff) % (BOUND_COUNT + 1 - i);
        uint32_t end = k == i ? BOUNDS[i] + 1 : k < BOUND_COUNT ? BOUNDS[k] : KEY_COUNT;
        permit(view_of(&"xy"[role], 1), type, KEYS[BOUNDS[i]],
               k == i ? TEXT("") : KEYS[end % KEY_COUNT]);
        masks[role][i][k] = type != PERMISSION_WRITE ? mask_of(BOUNDS[i], end) : 0;
    }
    for (uint32_t i = 0; i < 2 * BOUND_COUNT; i++) {
        for (uint32_t k = 0; k <= BOUND_COUNT; k++) {
            readable |= masks[i % 2][i / 2][k];
        }
    }
    return readable;
}

static void the_permissions_of_all_roles_cover_a_range_together(void **state)
{
    for (uint64_t seed = 0; seed < 300; seed++) {
        uint32_t readable = permit_at_random(seed);
        compare_with_model(readable);
        reload();
        compare_with_model(readable);
        (void)teardown(state);
        (void)setup(state);
    }
}

/* ---- writes ---- */

static void writing_does_not_include_reading(void **state)
{
    (void)state;
    const struct operation put = {.number = OP_PUT, .key = TEXT("w")};
    struct missing_right missing = {};
    permit(TEXT("x"), PERMISSION_WRITE, TEXT("w"), TEXT(""));
    const struct command reading[] = {
        {.op = {.number = OP_GET, .key = put.key}},
        {.op = {.number = OP_INCR, .key = put.key}},
        {.op = {.number = OP_PUT, .key = put.key, .flags = OPERATION_PREV}},
        {.op = put, .condition = COMMAND_IF_ABSENT},
        {.op = put, .fence = put.key},
        {.op = {.number = OP_PUT, .key = put.key, .owner = TEXT("other")}},
        {.op = {.number = OP_ADD, .key = put.key}},
        {.op = {.number = OP_CLEAR, .key = put.key}}};
    for (size_t i = 0; i < sizeof reading / sizeof *reading; i++) {
        assert_false(account_may_run(pg(), &reading[i], nullptr, &missing));
    }
    assert_int_equal(apply_as_pg((struct command){.op = put}), CS_CREATED);
}

static void a_write_is_checked_again_before_its_replay(void **state)
{
    (void)state;
    struct response response;
    const struct command put = {.op = {.number = OP_PUT, .key = TEXT("w")},
                                .session = 1,
                                .sequence = 1};
    permit(TEXT("x"), PERMISSION_WRITE, TEXT("w"), TEXT(""));
    assert_int_equal(apply_as_pg((struct command){.op.number = OP_SESSION}), CS_OK);
    assert_int_equal(apply_as_pg(put), CS_CREATED);
    must((struct auth_change){AUTH_ROLE_DELETE, .role = TEXT("x")});
    assert_int_equal(apply_as_pg(put), CS_FORBIDDEN);
    must((struct auth_change){AUTH_USER_PASSWORD, .user = TEXT("pg")});
    assert_int_equal(apply_as_pg(put), CS_UNAUTHORIZED);
    kv_apply(kv, &(struct command){.op = put.op}, 0, &response);
    assert_int_equal(response.result.status, CS_UNAUTHORIZED);
    assert_int_equal(kv_revision(kv), 1);
}

static void a_lease_needs_the_right_to_each_of_its_keys(void **state)
{
    (void)state;
    const struct command renew = {.op = {.number = OP_LEASE_RENEW, .lease = 1}};
    assert_int_equal(apply_as_pg((struct command){
                         .op = {.number = OP_LEASE_GRANT, .amount = 9, .lease = 1}}),
                     CS_CREATED);
    for (const char *key = "abc"; *key != '\0'; key++) {
        permit(TEXT("x"), PERMISSION_WRITE, view_of(key, 1), TEXT(""));
        assert_int_equal(
            apply_as_pg((struct command){
                .op = {.number = OP_PUT, .key = view_of(key, 1), .lease = 1}}),
            CS_CREATED);
    }
    struct cs_buffer packed = {}; // its put is in a branch that does not run
    const struct condition never = {.what = CONDITION_LEASE,
                                    .relation = RELATION_EQUAL,
                                    .key = TEXT("a"),
                                    .number = 2};
    const struct operation put = {.number = OP_PUT, .key = TEXT("a"), .lease = 1};
    const struct branch_size sizes[] = {{1, 1}, {0, 0}};
    branches_pack(&packed,
                  &(struct branches){2, sizes, .conditions = &never, .operations = &put});
    const struct command txn = {.op.number = OP_TXN, .branches = view_of_buffer(&packed)};
    permit(TEXT("y"), PERMISSION_READ, TEXT("a"), TEXT(""));
    assert_int_equal(apply_as_pg(renew), CS_OK);
    assert_int_equal(apply_as_pg(txn), CS_OK);
    permit(TEXT("x"), PERMISSION_READ, TEXT("b"), TEXT(""));
    assert_int_equal(apply_as_pg(renew), CS_FORBIDDEN);
    assert_int_equal(apply_as_pg(txn), CS_FORBIDDEN);
    buffer_fini(&packed);
}

/* ---- the table ---- */

/* Repeats the change with other texts in its field `varied`. Returns the number of successes. */
static uint32_t add_until_refused(const struct auth_change *wanted,
                                  struct cs_view *varied,
                                  enum auth_verdict refusal)
{
    static char name[16];
    for (uint32_t count = 0;; count++) {
        (void)snprintf(name, sizeof name, "%05u", count);
        *varied = view_of_text(name);
        enum auth_verdict verdict = change(*wanted);
        if (verdict != AUTH_OK) {
            assert_int_equal(verdict, refusal);
            return count;
        }
    }
}

static void each_limit_refuses_and_leaves_a_state_that_loads(void **state)
{
    (void)state;
    static uint8_t end[LIMIT_KEY_BYTES] = {'z'};
    struct auth_change wanted = {.action = AUTH_USER_ADD};
    assert_int_equal(add_until_refused(&wanted, &wanted.user, AUTH_TOO_MANY),
                     LIMIT_ACCOUNTS - 2);
    wanted = (struct auth_change){.action = AUTH_ROLE_ADD};
    assert_int_equal(add_until_refused(&wanted, &wanted.role, AUTH_TOO_MANY),
                     LIMIT_ROLES - 2);
    wanted = (struct auth_change){AUTH_USER_GRANT, .user = TEXT("pg")};
    assert_int_equal(add_until_refused(&wanted, &wanted.role, AUTH_TOO_MANY_ROLES),
                     LIMIT_ACCOUNT_ROLES - 2);
    wanted = (struct auth_change){AUTH_ROLE_GRANT, .role = TEXT("x"),
                                  .permission.end = view_of(end, sizeof end)};
    (void)add_until_refused(&wanted, &wanted.permission.key, AUTH_TOO_MANY_PERMISSIONS);
    wanted.role = TEXT("y");
    (void)add_until_refused(&wanted, &wanted.permission.key, AUTH_TOO_MANY_PERMISSIONS);
    wanted.role = TEXT("00001");
    (void)add_until_refused(&wanted, &wanted.permission.key, AUTH_TOO_MANY);
    reload();
    must((struct auth_change){AUTH_USER_PASSWORD, .user = TEXT("pg"),
                              .secret = TEXT("next")});
    must((struct auth_change){AUTH_ROLE_DELETE, .role = TEXT("x")});
    assert_int_equal(pg()->role_count, LIMIT_ACCOUNT_ROLES - 1);
}

static void a_suspension_outlasts_a_save_and_a_change_until_its_confirmation(void **)
{
    const struct command put = {.op = {.number = OP_PUT, .key = TEXT("k")}};
    struct response response;
    permit(TEXT("x"), PERMISSION_READWRITE, TEXT("k"), TEXT(""));
    kv_suspend(kv, KV_TOKENS);
    assert_int_equal(apply_as_pg(put), CS_CREATED);
    kv_suspend(kv, KV_ALL_CREDENTIALS);
    must((struct auth_change){AUTH_USER_REVOKE, .user = TEXT("pg"), .role = TEXT("y")});
    reload();
    assert_int_equal(apply_as_pg(put), CS_UNAUTHORIZED);
    kv_apply(kv,
             &(struct command){.op = {.number = OP_TOKEN_CONFIRM, .key = TEXT("pg")},
                               .is_root = true},
             0, &response);
    assert_int_equal(response.result.status, CS_UPDATED);
    assert_int_equal(apply_as_pg(put), CS_UPDATED);
    assert_int_equal(kv_suspended_user_count(kv), 1);
    kv_confirm_accounts(kv);
    assert_int_equal(kv_suspended(kv), KV_NO_CREDENTIALS);
}

static void a_new_cluster_gets_a_new_login_key(void **state)
{
    (void)state;
    must((struct auth_change){AUTH_SET_KEY,
                              .secret = TEXT("ABCDEFGHIJKLMNOPABCDEFGHIJKLMNOP")});
    assert_memory_equal(kv_login_key(kv), KEY.data, LOGIN_KEY_BYTES);
    kv_leave_cluster(kv, 0, 0);
    reload();
    assert_null(kv_login_key(kv));
    assert_true(kv_auth_is_enabled(kv));
}

static void enable_keeps_only_a_key_that_was_drawn_while_auth_was_off(void **state)
{
    (void)state;
    const struct cs_view early = TEXT("ABCDEFGHIJKLMNOPABCDEFGHIJKLMNOP");
    const struct cs_view late = TEXT("abcdefghijklmnopabcdefghijklmnop");
    must((struct auth_change){.action = AUTH_DISABLE});
    must((struct auth_change){AUTH_SET_KEY, .secret = early}); // below its level
    assert_memory_equal(kv_login_key(kv), KEY.data, LOGIN_KEY_BYTES);
    kv_raise_level(kv, LEVEL_EARLY_LOGINS);
    must((struct auth_change){AUTH_SET_KEY, .secret = early});
    must((struct auth_change){AUTH_SET_KEY, .secret = late});
    reload();
    assert_false(kv_auth_is_enabled(kv));
    must((struct auth_change){AUTH_ENABLE, .secret = late});
    assert_memory_equal(kv_login_key(kv), early.data, LOGIN_KEY_BYTES);

    must((struct auth_change){.action = AUTH_DISABLE});
    reload();
    must((struct auth_change){AUTH_ENABLE, .secret = late});
    assert_memory_equal(kv_login_key(kv), late.data, LOGIN_KEY_BYTES);

    must((struct auth_change){.action = AUTH_DISABLE});
    must((struct auth_change){AUTH_SET_KEY, .secret = early});
    kv_leave_cluster(kv, 0, 0);
    must((struct auth_change){AUTH_ENABLE, .secret = KEY});
    assert_memory_equal(kv_login_key(kv), KEY.data, LOGIN_KEY_BYTES);
}

static uint64_t digest_of_import(struct cs_view name, struct cs_view hash, uint32_t roles)
{
    struct kv *imported = kv_new();
    const struct cs_view root = TEXT("root");
    const struct account account = {.name = name,
                                    .hash = hash,
                                    .roles = &root,
                                    .role_count = roles};
    assert_int_equal(kv_import_account(imported, &account), AUTH_OK);
    uint64_t digest = kv_digest(imported).low;
    kv_destroy(&imported);
    return digest;
}

static void members_that_differ_only_in_a_salt_are_equal(void **state)
{
    (void)state;
    uint64_t digest = digest_of_import(TEXT("pg"), TEXT("salt 1"), 1);
    assert_int_equal(digest_of_import(TEXT("pg"), TEXT("salt 2"), 1), digest);
    assert_int_not_equal(digest_of_import(TEXT("db"), TEXT("salt 1"), 1), digest);
    assert_int_not_equal(digest_of_import(TEXT("pg"), TEXT(""), 1), digest);
    assert_int_not_equal(digest_of_import(TEXT("pg"), TEXT("salt 1"), 0), digest);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_suspension_outlasts_a_save_and_a_change_until_its_confirmation),
        TEST(the_permissions_of_all_roles_cover_a_range_together),
        TEST(writing_does_not_include_reading),
        TEST(a_write_is_checked_again_before_its_replay),
        TEST(a_lease_needs_the_right_to_each_of_its_keys),
        TEST(each_limit_refuses_and_leaves_a_state_that_loads),
        TEST(a_new_cluster_gets_a_new_login_key),
        TEST(enable_keeps_only_a_key_that_was_drawn_while_auth_was_off),
        TEST(members_that_differ_only_in_a_salt_are_equal),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
