/*
 * The caller before a request of an HTTP worker.
 */
#include "protocol/wire/caller.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void a_caller_is_taken_whole_or_not_at_all(void **state)
{
    (void)state;
    const struct caller sent = {.kind = CREDENTIAL_NAME,
                                .credential = view_of_text("web"),
                                .address = view_of_text("::1")};
    struct cs_buffer out = {};
    caller_pack(&out, &sent);
    for (size_t bytes = 0; bytes < out.bytes; bytes++) {
        struct cs_view cut = view_of(out.data, bytes);
        assert_int_equal(caller_take(&cut).kind, CREDENTIAL_NONE);
        assert_int_equal(cut.bytes, bytes);
    }
    buffer_append(&out, "rest", 4);
    struct cs_view message = view_of_buffer(&out);
    struct caller taken = caller_take(&message);
    assert_int_equal(taken.kind, CREDENTIAL_NAME);
    assert_true(view_is_text(taken.credential, "web"));
    assert_true(view_is_text(taken.address, "::1"));
    assert_true(view_is_text(message, "rest"));
    out.data[1] = CREDENTIAL_KINDS;
    message = view_of_buffer(&out);
    assert_int_equal(caller_take(&message).kind, CREDENTIAL_NONE);
    buffer_fini(&out);
}

static void an_empty_caller_takes_no_bytes(void **state)
{
    (void)state;
    struct cs_buffer out = {};
    caller_pack(&out, &(struct caller){});
    assert_int_equal(out.bytes, 0);
}

static void a_long_name_stays_longer_than_any_users(void **state)
{
    (void)state;
    static const char name[256 + 3] = "web";
    struct cs_buffer out = {};
    caller_pack(&out, &(struct caller){.kind = CREDENTIAL_NAME,
                                       .credential = view_of(name, sizeof name)});
    struct cs_view message = view_of_buffer(&out);
    assert_true(caller_take(&message).credential.bytes > LIMIT_USER_NAME_BYTES);
    buffer_fini(&out);
}

static void an_undo_step_travels_without_a_credential(void **state)
{
    (void)state;
    struct cs_buffer out = {};
    caller_pack(&out, &(struct caller){.undo_step = UNDO_NOW, .undo_id = UINT64_MAX - 1});
    struct cs_view cut = view_of(out.data, out.bytes - 1);
    assert_int_equal(caller_take(&cut).undo_step, UNDO_NONE);
    struct cs_view message = view_of_buffer(&out);
    struct caller taken = caller_take(&message);
    assert_int_equal(taken.kind, CREDENTIAL_NONE);
    assert_int_equal(taken.undo_step, UNDO_NOW);
    assert_int_equal(taken.undo_id, UINT64_MAX - 1);
    assert_int_equal(message.bytes, 0);
    buffer_fini(&out);
}

static void each_optional_field_travels_alone_and_whole(void **state)
{
    (void)state;
    const struct caller rows[] = {
        {.scan = {.id = 3, .revision = 9}},
        {.source = UINT32_MAX - 1},
        {.scan = {.flags = SCAN_WANTS_LAST}, .source = 5},
        {.asks_name = true},
        {.is_sequel = true},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct cs_buffer out = {};
        caller_pack(&out, &rows[i]);
        for (size_t bytes = 0; bytes < out.bytes; bytes++) {
            struct cs_view cut = view_of(out.data, bytes);
            struct caller none = caller_take(&cut);
            assert_true(none.scan.id == 0 && none.scan.flags == 0 && none.source == 0);
            assert_int_equal(cut.bytes, bytes);
        }
        struct cs_view message = view_of_buffer(&out);
        struct caller taken = caller_take(&message);
        assert_memory_equal(&taken.scan, &rows[i].scan, sizeof taken.scan);
        assert_int_equal(taken.source, rows[i].source);
        assert_int_equal(taken.asks_name, rows[i].asks_name);
        assert_int_equal(taken.is_sequel, rows[i].is_sequel);
        assert_int_equal(message.bytes, 0);
        buffer_fini(&out);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_caller_is_taken_whole_or_not_at_all),
        cmocka_unit_test(an_undo_step_travels_without_a_credential),
        cmocka_unit_test(an_empty_caller_takes_no_bytes),
        cmocka_unit_test(a_long_name_stays_longer_than_any_users),
        cmocka_unit_test(each_optional_field_travels_alone_and_whole),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
