/* The exports that `rollback` and `undo` compare and save: cli/rollback/states.c. */
#include "cli/rollback/states.h"
#include "unit/support/scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define LINE(key) "{\"key\":\"" key "\",\"value\":\"\"}\n"

static char prefix[] = "a";
static char *words[] = {prefix};
static const struct remote REMOTE = {.command = "rollback", .arguments = {1, words}};

/* Returns the directory. */
static struct error save(uint64_t done_count)
{
    struct states states = {.remote = &REMOTE};
    struct error directory;
    // The test has one thread. NOLINTNEXTLINE(concurrency-mt-unsafe)
    assert_int_equal(setenv("TMPDIR", ".", 1), 0);
    scratch_write("wanted", LINE("a") LINE("ab"));
    scratch_write("before", LINE("aa") LINE("ab"));
    states.readers[STATE_WANTED].input.file = fopen("wanted", "re");
    states.readers[STATE_BEFORE].input.file = fopen("before", "re");
    assert_int_equal(states_save(&states), CLI_OK);
    assert_int_equal(states_note_progress(&states, done_count), CLI_OK);
    (void)error_set(&directory, "%s", states.directory);
    states_fini(&states);
    return directory;
}

static int load(const struct remote *remote, const char *directory)
{
    struct states states = {.remote = remote};
    const int code = states_load(&states, directory);
    states_fini(&states);
    return code;
}

static void saved_states_give_each_key_once(void **state)
{
    (void)state;
    static const size_t KEY_BYTES[][2] = {{1, 0}, {0, 2}, {2, 2}};
    struct states states = {.remote = &REMOTE};
    struct import_key keys[STATE_COUNT];
    assert_int_equal(states_load(&states, save(0).text), CLI_OK);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(states_take(&states, keys), CLI_CONTINUE);
        assert_int_equal(keys[STATE_WANTED].key.bytes, KEY_BYTES[i][0]);
        assert_int_equal(keys[STATE_BEFORE].key.bytes, KEY_BYTES[i][1]);
    }
    assert_int_equal(states_take(&states, keys), CLI_OK);
    states_fini(&states);
}

static void a_resumed_run_never_lowers_the_progress(void **state)
{
    (void)state;
    const struct error directory = save(2);
    for (int run = 0; run < 2; run++) {
        struct states states = {.remote = &REMOTE};
        assert_int_equal(states_load(&states, directory.text), CLI_OK);
        assert_int_equal(states.done_count, 2);
        assert_int_equal(states_note_progress(&states, 1), CLI_OK);
        states_fini(&states);
    }
}

static void another_range_or_a_changed_file_is_refused(void **state)
{
    (void)state;
    const struct error directory = save(0);
    struct error path = directory;
    struct remote other = REMOTE;
    other.values[OPTION_END] = "ab";
    assert_int_equal(load(&other, directory.text), CLI_USAGE);
    error_add(&path, "/wanted.jsonl");
    scratch_write(path.text, LINE("a"));
    assert_int_equal(load(&REMOTE, directory.text), CLI_USAGE);
}

static void the_inverse_has_only_the_keys_that_were_written(void **state)
{
    (void)state;
    const struct error directory = save(0);
    struct states states = {.remote = &REMOTE};
    struct import_key keys[STATE_COUNT];
    assert_int_equal(states_load(&states, directory.text), CLI_OK);
    states_note_write(&states, 0, 7);
    states_note_write(&states, 2, STATES_IN_DOUBT);
    assert_int_equal(states_note_progress(&states, 0), CLI_OK);
    states_fini(&states);

    states = (struct states){.remote = &REMOTE};
    assert_int_equal(states_load_inverse(&states, directory.text), CLI_OK);
    states_rewind(&states);
    assert_int_equal(states_take(&states, keys), CLI_CONTINUE);
    assert_int_equal(keys[STATE_WANTED].key.bytes, 0);
    assert_int_equal(keys[STATE_BEFORE].revision, 7);
    assert_int_equal(states_take(&states, keys), CLI_CONTINUE);
    assert_true(view_is_text(keys[STATE_BEFORE].key, "ab"));
    assert_int_equal(keys[STATE_BEFORE].revision, 0);
    assert_int_equal(states_take(&states, keys), CLI_OK);
    states_fini(&states);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(saved_states_give_each_key_once),
        cmocka_unit_test(a_resumed_run_never_lowers_the_progress),
        cmocka_unit_test(another_range_or_a_changed_file_is_refused),
        cmocka_unit_test(the_inverse_has_only_the_keys_that_were_written),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
