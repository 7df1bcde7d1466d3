/* The text that `consens txn` prints determines the values that it has read. */
#include "cli/cli.h"
#include "unit/support/draw.h"
#include "unit/support/fake_node.h"
#include "unit/support/scratch.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { VALUES = 400, VALUE_BYTES_MAX = 6 };

static struct fake_node node;
static struct scratch_run printed;

static void *run(void *context)
{
    scratch_run(cli_main,
                (const char *const[]){"consens", "txn", "request", "--endpoints",
                                      node.endpoint, nullptr},
                &printed);
    return context;
}

/* Few bytes, so that many values look like the escapes of others. */
static struct cs_view draw_value(uint64_t *seed, uint8_t out[VALUE_BYTES_MAX])
{
    static const uint8_t BYTES[] = "\\\\\\nntx0a \n\t\xc3\xa4\xff";
    const uint32_t bytes = draw_below(seed, VALUE_BYTES_MAX + 1);
    for (uint32_t i = 0; i < bytes; i++) {
        out[i] = BYTES[draw_below(seed, sizeof BYTES)];
    }
    return view_of(out, bytes);
}

/* Decodes one byte, as printf '%b' does. */
static uint8_t take_byte(const char **text)
{
    const char *at = *text;
    *text += at[0] != '\\' ? 1 : at[1] == 'x' ? 4 : 2;
    if (at[0] != '\\' || at[1] == '\\') {
        return (uint8_t)at[0];
    }
    assert_non_null(strchr("ntx", at[1]));
    return at[1] == 'x'   ? (uint8_t)strtoul((char[]){at[2], at[3], 0}, nullptr, 16)
           : at[1] == 'n' ? '\n'
                          : '\t';
}

static void each_line_decodes_to_its_value(void **state)
{
    (void)state;
    uint8_t bytes[VALUE_BYTES_MAX];
    struct cs_buffer results = {};
    pthread_t thread;
    for (uint64_t i = 0, seed = 1; i < VALUES; i++) {
        key_result_pack(
            &results,
            &(struct key_result){.has_value = true, .value = draw_value(&seed, bytes)});
    }
    scratch_write("request", "{\"then\": [[\"get\", \"k\"]]}");
    fake_node_open(&node);
    assert_int_equal(pthread_create(&thread, nullptr, run, nullptr), 0);
    struct fake_call call = fake_node_take(&node);
    fake_node_answer(&node, &call,
                     &(struct response){.results = view_of_buffer(&results)});
    assert_int_equal(pthread_join(thread, nullptr), 0);
    fake_call_fini(&call);
    fake_node_close(&node);
    buffer_fini(&results);

    const char *text = printed.out;
    for (uint64_t i = 0, seed = 1; i < VALUES; i++) {
        const struct cs_view value = draw_value(&seed, bytes);
        assert_memory_equal(text, "ok ", 3);
        text += 3;
        for (size_t at = 0; at < value.bytes; at++) {
            assert_int_not_equal(*text, '\n');
            assert_int_equal(take_byte(&text), value.data[at]);
        }
        assert_int_equal(*text++, '\n');
    }
    assert_string_equal(text, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_line_decodes_to_its_value),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
