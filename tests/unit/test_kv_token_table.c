/* A full table of tokens: the parents' shares (U19), and the room of expired children (U24). */
#include "base/level.h"
#include "engine/kv/auth/token_commands.h"
#include "engine/kv/state.h"
#include "engine/service/results/token_list.h"
#include "protocol/wire/user.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { DAY_MS = 24 * 3600 * 1000 };

/* Each user has a TTL of a second, and one prefix of control characters. */
static enum cs_status
add_to(struct kv *kv, const char *name, size_t prefix_bytes, uint64_t now_ms)
{
    static uint8_t prefix[LIMIT_USER_PREFIX_BYTES];
    struct user user = {.is_https_only = true, .ttl_ms = 1000, .created_ms = now_ms};
    struct cs_buffer value = {};
    struct response response = {};
    memset(prefix, 1, sizeof prefix);
    user.created_by = view_of(prefix, USER_ORIGIN_BYTES);
    user.may_delegate = strchr(name, '/') == nullptr;
    user.grants[user.grant_count++] = (struct grant){view_of(prefix, prefix_bytes), true};
    (void)snprintf((char *)user.digests.hash, CREDENTIAL_BYTES, "%s", name);
    user_pack(&value, &user);
    token_commands_apply(kv,
                         &(struct operation){.number = OP_TOKEN_ADD,
                                             .key = view_of_text(name),
                                             .value = view_of_buffer(&value)},
                         &response);
    buffer_fini(&value);
    return response.result.status;
}

/* Adds the users PREFIX0, PREFIX1 and so on, and returns how many fit. */
static uint32_t fill(struct kv *kv, const char *prefix, size_t prefix_bytes)
{
    char name[CREDENTIAL_BYTES];
    uint32_t count = 0;
    enum cs_status status = CS_CREATED;
    for (; status == CS_CREATED; count++) {
        (void)snprintf(name, sizeof name, "%s%u", prefix, count);
        status = add_to(kv, name, prefix_bytes, 1);
    }
    assert_int_equal(status, CS_TOO_MANY);
    return count - 1;
}

static struct kv *new_full_table(uint32_t level)
{
    struct kv *kv = kv_new();
    char name[CREDENTIAL_BYTES];
    kv_raise_level(kv, level);
    for (uint32_t i = 0; i < 16; i++) {
        (void)snprintf(name, sizeof name, "p%u", i);
        assert_int_equal(add_to(kv, name, 0, 1), CS_CREATED);
    }
    assert_int_equal(fill(kv, "p0/", 0), LIMIT_USER_CHILDREN);
    assert_int_equal(fill(kv, "p1/", 1024), 31);
    for (uint32_t i = 2; i < 16; i++) {
        (void)snprintf(name, sizeof name, "p%u/", i);
        (void)fill(kv, name, 0);
    }
    assert_int_equal(fill(kv, "top", 0), LIMIT_USERS / 4);
    return kv;
}

static void a_full_table_evicts_all_expired_children(void **)
{
    static const char *const NAMES[] = {"p15/x", "admin"};
    for (size_t i = 0; i < 2; i++) {
        struct kv *kv = new_full_table(LEVEL_LASTING_TERMS);
        assert_int_equal(add_to(kv, NAMES[i], 0, 1000), CS_TOO_MANY);
        assert_int_equal(add_to(kv, NAMES[i], 0, 1001), CS_CREATED);
        assert_int_equal(kv_user_count(kv), 16 + LIMIT_USERS / 4 + 1);
        kv_destroy(&kv);
    }
}

static void a_week_removes_an_expired_child_only_in_old_logs(void **)
{
    for (uint32_t level = LEVEL_TOKEN_TERMS; level <= LEVEL_LASTING_TERMS; level++) {
        struct kv *kv = kv_new();
        kv_raise_level(kv, level);
        assert_int_equal(add_to(kv, "p", 0, (uint64_t)9 * DAY_MS), CS_CREATED);
        assert_int_equal(add_to(kv, "p/a", 0, 1), CS_CREATED);
        assert_int_equal(add_to(kv, "p/b", 0, (uint64_t)8 * DAY_MS), CS_CREATED);
        assert_int_equal(kv_user_count(kv), level < LEVEL_LASTING_TERMS ? 2 : 3);
        kv_destroy(&kv);
    }
}

static void in_old_logs_the_expired_children_of_others_stay_a_week(void **)
{
    struct kv *kv = new_full_table(LEVEL_TOKEN_TERMS);
    assert_int_equal(add_to(kv, "p15/x", 0, 2000), CS_TOO_MANY);
    assert_int_equal(add_to(kv, "p15/x", 0, (uint64_t)8 * DAY_MS), CS_CREATED);
    assert_int_equal(kv_user_count(kv), 16 + LIMIT_USERS / 4 + 1);
    kv_destroy(&kv);
}

static void expired_children_make_room_for_a_sibling(void **)
{
    struct kv *kv = kv_new();
    assert_int_equal(add_to(kv, "p", 0, DAY_MS), CS_CREATED);
    (void)fill(kv, "p/", 0);
    assert_int_equal(add_to(kv, "p/x", 0, 1000), CS_TOO_MANY);
    assert_int_equal(add_to(kv, "p/x", 0, 1001), CS_CREATED);
    kv_destroy(&kv);
}

static void the_largest_list_fits_a_response(void **)
{
    struct kv *kv = kv_new();
    struct cs_buffer text = {};
    assert_true(fill(kv, "t", 120) > 4000);
    token_list_write(kv, 0, &text);
    assert_in_range(text.bytes, 3000000, LIMIT_CLIENT_ANSWER_BYTES - 4096);
    buffer_fini(&text);
    kv_destroy(&kv);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_table_evicts_all_expired_children),
        cmocka_unit_test(a_week_removes_an_expired_child_only_in_old_logs),
        cmocka_unit_test(in_old_logs_the_expired_children_of_others_stay_a_week),
        cmocka_unit_test(expired_children_make_room_for_a_sibling),
        cmocka_unit_test(the_largest_list_fits_a_response),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
