/* The pages of an undo: their limits, and what their JSON shows of values. */
#include "protocol/wire/undo.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static struct undo_change change_of(enum undo_action action)
{
    return (struct undo_change){
        .action = action,
        .current = view_of_text("now"),
        .write = {.key = view_of_text("k"), .value = view_of_text("then")}};
}

static bool shows(void (*put)(struct json *, const struct undo_change *),
                  struct undo_change change,
                  const char *part)
{
    struct cs_buffer line = {};
    struct json json = json_open_line(&line);
    put(&json, &change);
    buffer_append(&line, "", 1);
    const bool is_shown = strstr((const char *)line.data, part) != nullptr;
    buffer_fini(&line);
    return is_shown;
}

static void values_are_shown_only_on_request_and_only_for_writes(void **state)
{
    (void)state;
    for (enum undo_action action = 0; action < UNDO_ACTIONS; action++) {
        const struct undo_change change = change_of(action);
        assert_true(shows(undo_change_put_json_key, change, undo_action_word(action)));
        assert_false(shows(undo_change_put_json_key, change, "\"now\""));
        assert_false(shows(undo_change_put_json_key, change, "\"then\""));
        assert_int_equal(shows(undo_change_put_json, change, "\"current\":\"now\""),
                         action == UNDO_UPDATE || action == UNDO_DELETE);
        assert_int_equal(shows(undo_change_put_json, change, "\"wanted\":\"then\""),
                         action == UNDO_CREATE || action == UNDO_UPDATE);
        assert_int_equal(shows(undo_change_put_json, change, "\"detail\""),
                         undo_is_skip(action));
    }
}

static void a_temporary_key_shows_its_ttl_and_its_owner(void **state)
{
    (void)state;
    struct undo_change change = change_of(UNDO_CREATE);
    assert_false(shows(undo_change_put_json_key, change, "ttl"));
    assert_false(shows(undo_change_put_json_key, change, "owner"));
    change.write.ttl_ms = 9000;
    change.write.ttl_left_ms = 4000;
    change.write.owner = view_of_text("lease");
    assert_true(shows(undo_change_put_json_key, change,
                      "\"ttl_ms\":9000,\"ttl_left_ms\":4000,\"owner\":\"lease\""));
}

static bool is_read(uint32_t change_count, size_t missing_bytes)
{
    const struct undo_change change = change_of(UNDO_UPDATE);
    struct cs_buffer changes = {};
    struct cs_buffer packed = {};
    for (uint32_t i = 0; i < change_count; i++) {
        undo_change_pack(&changes, &change);
    }
    undo_page_pack(&packed, &(struct undo_page){.changes = view_of_buffer(&changes)});
    const bool is_valid = undo_page_unpack(
        view_of(packed.data, packed.bytes - missing_bytes), &(struct undo_page){});
    buffer_fini(&changes);
    buffer_fini(&packed);
    return is_valid;
}

static void a_page_that_is_cut_or_too_long_is_refused(void **state)
{
    (void)state;
    assert_true(is_read(0, 0));
    assert_false(is_read(0, 1));
    assert_true(is_read(2 * UNDO_PAGE_KEYS, 0));
    assert_false(is_read(2 * UNDO_PAGE_KEYS, 1));
    assert_false(is_read(2 * UNDO_PAGE_KEYS + 1, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(values_are_shown_only_on_request_and_only_for_writes),
        cmocka_unit_test(a_temporary_key_shows_its_ttl_and_its_owner),
        cmocka_unit_test(a_page_that_is_cut_or_too_long_is_refused),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
