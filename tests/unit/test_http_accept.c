// The form of an answer follows the weights in Accept.
#include "front/rest/accept.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define TEXT    "text/plain"
#define JSON    "application/json"
#define PROBLEM "application/problem+json"
#define LINES   "application/x-ndjson"
#define EVENTS  "text/event-stream"

static void each_form_is_chosen_by_preference(void **state)
{
    (void)state;
    static const struct {
        const char *field;
        enum accept_type list;
        bool is_problem;
        bool is_events;
    } cases[] = {
        {"", ACCEPT_TEXT, false, false},
        {"*/*", ACCEPT_TEXT, false, false},
        {"image/png", ACCEPT_TEXT, false, false},
        {"text/*", ACCEPT_TEXT, false, false},
        {"application/*", ACCEPT_JSON, true, false},
        {"text/html, *; q=.2, */*; q=.2", ACCEPT_TEXT, false, false},
        {JSON ", " TEXT ", */*", ACCEPT_JSON, true, false},
        {"*/*, " JSON, ACCEPT_JSON, true, false},
        {PROBLEM, ACCEPT_JSON, true, false},
        {PROBLEM ", " TEXT, ACCEPT_TEXT, true, false},
        {LINES, ACCEPT_LINES, false, false},
        {LINES ", " PROBLEM, ACCEPT_LINES, true, false},
        {LINES ", " JSON, ACCEPT_JSON, true, false},
        {LINES ", " JSON ";q=0.1", ACCEPT_LINES, true, false},
        {LINES ";q=0.51, " JSON ";q=0.509", ACCEPT_LINES, true, false},
        {LINES ";q=0.9, " JSON ";q=1.0", ACCEPT_JSON, true, false},
        {TEXT ", " JSON ";q=0.5", ACCEPT_TEXT, false, false},
        {TEXT ";q=0, */*", ACCEPT_JSON, true, false},
        {JSON ";q=0, application/*", ACCEPT_LINES, true, false},
        {JSON ";q=0.000", ACCEPT_TEXT, false, false},
        {JSON "; charset=utf-8 ; Q=0", ACCEPT_TEXT, false, false},
        {JSON ";q=0.x", ACCEPT_JSON, true, false},
        {JSON ";q=", ACCEPT_JSON, true, false},
        {EVENTS, ACCEPT_TEXT, false, true},
        {EVENTS ", " LINES, ACCEPT_LINES, false, true},
        {EVENTS ";q=0.5, " LINES, ACCEPT_LINES, false, false},
        {EVENTS ";q=0", ACCEPT_TEXT, false, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct accept accept = {};
        accept_add(&accept, view_of_text(cases[i].field));
        if (accept_choose_list(&accept) != cases[i].list ||
            accept_wants_problem(&accept) != cases[i].is_problem ||
            accept_wants_events(&accept) != cases[i].is_events) {
            fail_msg("Accept: %s", cases[i].field);
        }
    }
}

static void several_fields_are_one_list(void **state)
{
    (void)state;
    struct accept accept = {};
    accept_add(&accept, view_of_text(LINES));
    accept_add(&accept, view_of_text(JSON ";q=0.5"));
    assert_int_equal(accept_choose_list(&accept), ACCEPT_LINES);
    assert_true(accept_wants_problem(&accept));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_form_is_chosen_by_preference),
        cmocka_unit_test(several_fields_are_one_list),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
