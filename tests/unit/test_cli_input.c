#include "cli/remote/input.h"

#include "unit/support/scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { LONG_BYTES = 600 * 1000 };

static char name[] = "lines";
static char *words[] = {name, NULL};
static const struct remote remote = {.command = "import", .arguments = {1, words}};
static struct input input;

static void taken_bytes_are_counted_with_their_line_ends(void **state)
{
    (void)state;
    scratch_write(name, "one\n\nthree\nlast");
    assert_true(input_open(&input, &remote));
    assert_int_equal(input.file_bytes, 15);
    assert_int_equal(input_peek(&input, 1).bytes, 15);
    input_take(&input, 11);
    assert_int_equal(input.line_ends, 3);
    assert_int_equal(input.taken_bytes, 11);
    assert_true(view_is_text(input_peek(&input, 100), "last"));
    assert_int_equal(input.error, 0);
    input_close(&input);
}

static void a_peek_may_be_longer_than_a_read(void **state)
{
    (void)state;
    char *text = calloc(1, 3 * LONG_BYTES);
    assert_non_null(text);
    memset(text, 'a', LONG_BYTES);
    memset(text + LONG_BYTES, 'b', LONG_BYTES);
    scratch_write(name, text);
    assert_true(input_open(&input, &remote));
    assert_memory_equal(input_peek(&input, LONG_BYTES).data, text, LONG_BYTES);
    input_take(&input, LONG_BYTES);
    assert_true(view_is_text(input_peek(&input, LONG_BYTES), text + LONG_BYTES));
    input_close(&input);
    free(text);
}

static void a_whole_text_has_a_limit(void **state)
{
    (void)state;
    struct cs_buffer text = {0};
    scratch_write(name, "1234");
    assert_true(input_open(&input, &remote));
    assert_true(input_read_all(&input, &remote, 4, &text));
    assert_true(view_is_text(view_of_buffer(&text), "1234"));
    input_close(&input);
    assert_true(input_open(&input, &remote));
    assert_false(input_read_all(&input, &remote, 3, &text));
    input_close(&input);
    buffer_fini(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(taken_bytes_are_counted_with_their_line_ends),
        cmocka_unit_test(a_peek_may_be_longer_than_a_read),
        cmocka_unit_test(a_whole_text_has_a_limit),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
