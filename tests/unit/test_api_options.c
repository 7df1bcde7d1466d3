#include "protocol/api/options.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct option_value valid_value_of(enum option_id id)
{
    const char *text = id == OPTION_CONSISTENCY ? "local" : "/";
    enum option_form form = option_row_of(id)->form;
    return (struct option_value){
        .text = view_of_text(form == FORM_TEXT || form == FORM_FENCE ? text : nullptr),
        .number = form == FORM_TEXT || form == FORM_FLAG ? 0 : CLIENT_PART_ALIGN_BYTES,
        .sequence = form == FORM_SESSION ? 2 : 0,
    };
}

static void each_option_has_its_own_place_in_the_request(void **state)
{
    (void)state;
    for (enum option_id id = 0; id < OPTION_COUNT; id++) {
        struct request request = {};
        struct option_value given = valid_value_of(id);
        struct option_value found;
        assert_int_equal(option_find(view_of_text(option_row_of(id)->word)), id);
        assert_true(option_set(id, given, &request));
        for (enum option_id other = 0; other < OPTION_COUNT; other++) {
            // The offset is sent whenever a slot is.
            bool is_set = other == OPTION_OFFSET ? id == OPTION_SLOT : other == id;
            assert_int_equal(option_get(other, &request, &found), is_set);
        }
        (void)option_get(id, &request, &found);
        assert_int_equal(view_compare(found.text, given.text), 0);
        assert_int_equal(found.number, given.number);
        assert_int_equal(found.sequence, given.sequence);
    }
}

static void a_request_has_at_most_one_condition(void **state)
{
    (void)state;
    struct request request = {};
    const struct option_value none = {};
    assert_true(option_set(OPTION_IF_EXISTS, none, &request));
    assert_false(option_set(OPTION_IF_EXISTS, none, &request));
    assert_false(option_set(OPTION_IF_REVISION, none, &request));
    assert_int_equal(request.command.condition, COMMAND_IF_EXISTS);
}

static void a_step_takes_only_the_options_of_its_operation(void **state)
{
    (void)state;
    for (enum option_id id = 0; id <= OPTION_COUNT; id++) {
        assert_int_equal(option_applies_to_step(id, OP_PUT),
                         id == OPTION_TTL || id == OPTION_OWNER || id == OPTION_KEEP ||
                             id == OPTION_PREV || id == OPTION_PREV_ITEM ||
                             id == OPTION_KEEP_VALUE || id == OPTION_MUST_EXIST ||
                             id == OPTION_LEASE || id == OPTION_TTL_LEFT ||
                             id == OPTION_PLANNED_AT);
        assert_int_equal(option_applies_to_step(id, OP_CLEAR),
                         id == OPTION_END || id == OPTION_PREV_ITEM ||
                             id == OPTION_PARTIAL || id == OPTION_ALL);
    }
}

static void hints_state_the_range_in_the_syntax_of_the_front(void **state)
{
    (void)state;
    assert_string_equal(option_hint(OPTION_TTL, true).text,
                        "a duration from 1ms to 8784h, such as 30s "
                        "(units: ms, s, m, h, d)");
    assert_string_equal(option_hint(OPTION_WAIT, false).text,
                        "an integer from 0 to 60000");
    assert_string_equal(option_hint(OPTION_ONCE, true).text,
                        "a string of 1 to 128 bytes");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_option_has_its_own_place_in_the_request),
        cmocka_unit_test(a_request_has_at_most_one_condition),
        cmocka_unit_test(a_step_takes_only_the_options_of_its_operation),
        cmocka_unit_test(hints_state_the_range_in_the_syntax_of_the_front),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
