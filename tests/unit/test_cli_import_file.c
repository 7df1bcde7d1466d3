/* The file of `consens import`: cli/import/import_file.c and import_fields.c together. */
#include "cli/import/import_fields.h"
#include "unit/support/scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define A    "{\"key\":\"a\",\"value\":\"1\"}"
#define B    "{\"key\":\"b\",\"value\":\"}]\\\"\\\\\"}"
#define BOTH "a=1;b=}]\"\\;"
#define MARK "\xef\xbb\xbf"
#define ETCD "{\"header\":{\"cluster_id\":14841639068965178418}"

struct result {
    struct cs_buffer text; // KEY=VALUE; for each key, with ! for a lock, then LINE: ERROR
    bool is_partial;
    size_t memory_bytes;
};

static struct result read_all(const char *text)
{
    static char name[] = "keys";
    static char *words[] = {name, nullptr};
    const struct remote remote = {.command = "import", .arguments = {1, words}};
    struct input input;
    struct import_file file = {.input = &input};
    struct import_fields fields = {};
    struct import_key key;
    struct error error = {};
    struct result result = {};
    scratch_write(name, text);
    assert_true(input_open(&input, &remote));
    while (import_file_take(&file, &error) == IMPORT_OBJECT &&
           import_fields_read(&fields, &file, &key, &error)) {
        buffer_append(&result.text, key.key.data, key.key.bytes);
        buffer_append(&result.text, key.is_lock ? "!" : "=", 1);
        buffer_append(&result.text, key.value.data, key.value.bytes);
        buffer_append(&result.text, ";", 1);
    }
    struct error end = {};
    if (error.text[0] != '\0') {
        (void)error_set(&end, "%u: %s", (unsigned)file.line, error.text);
    }
    buffer_append(&result.text, end.text, strlen(end.text) + 1);
    result.is_partial = file.is_partial;
    result.memory_bytes = input.bytes.capacity_bytes;
    import_fields_fini(&fields);
    buffer_fini(&file.packed);
    input_close(&input);
    return result;
}

static void a_lease_survives_rounding_and_quotes(void **state)
{
    (void)state;
    static const struct {
        const char *fields;
        int64_t lease; // -1: refused
    } rows[] = {
        {"\"lease\":9007199254740992,\"lease_id\":\"9007199254740993\"",
         9007199254740993},
        {"\"lease\":9223372036854776000,\"lease_id\":\"9223372036854775807\"", INT64_MAX},
        {"\"lease\":1e+18,\"lease_id\":\"1000000000000000001\"", 1000000000000000001},
        {"\"lease_id\":\"7\"", -1},
        {"\"lease\":\"-9223372036854775808\"", INT64_MIN},
        {"\"lease\":8,\"lease_id\":\"7\"", 8},
        {"\"lease\":0,\"lease_id\":\"7\"", 0},
        {"\"lease\":\"-7\"", -7},
        {"\"lease\":\"9223372036854775808\"", -1},
        {"\"lease\":7,\"lease_id\":\"7f\"", -1},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct error text = {};
        (void)error_set(&text, "{\"key\":\"a\",\"value\":\"\",%s}", rows[i].fields);
        struct input input = {.name = "keys",
                              .file = fmemopen(text.text, strlen(text.text), "r")};
        struct import_file file = {.input = &input};
        struct import_fields fields = {.keeps_leases = true};
        struct import_key key = {};
        struct error error = {};
        assert_int_equal(import_file_take(&file, &error), IMPORT_OBJECT);
        const bool is_read = import_fields_read(&fields, &file, &key, &error);
        assert_int_equal(is_read ? (int64_t)key.lease : -1, rows[i].lease);
        import_fields_fini(&fields);
        buffer_fini(&file.packed);
        input_close(&input);
    }
}

static void each_layout_and_each_store_gives_its_keys(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        const char *keys;
    } rows[] = {
        {"", ""},
        {MARK A "\r\n\r\n \t\r\n" MARK B, BOTH},
        {"[" A ",\n" B "]\n[]\n[" A "]", BOTH "a=1;"},
        {"{\n \"key\": \"a\",\n \"value\": \"1\",\n \"owner\": null\n}" B, BOTH},
        {"{\"code\":\"ok\",\"key\":\"a\",\"value_base64\":\"/w==\"}", "a=\xff;"},
        {ETCD "}", ""},
        {ETCD ",\"kvs\":[{\"key\":\"YQ==\",\"create_revision\":2,\"mod_revision\":2,"
              "\"version\":1,\"value\":\"MQ==\"}],\"count\":1}\n" B,
         BOTH},
        {ETCD ",\n \"kvs\" : [{\"key\":\"YQ==\",\"lease\":0}]}", "a=;"},
        {"[{\"key\":\"YQ==\",\"mod_revision\":2,\"value\":\"MQ==\"}]", "a=1;"},
        {"{\"key\":\"YQ==\",\"mod_revision\":2,\"value\":\"MQ==\"}", "a=1;"},
        {"[{\"key\":\"a\",\"flags\":0,\"value\":\"MQ==\"},"
         "{\"key\":\"d/\",\"flags\":0,\"value\":null}]",
         "a=1;d/=;"},
        {"[{\"key\":\"a\",\"flags\":null,\"value\":\"MQ==\"}]", "a=1;"},
        {"{\"key\":\"a\",\"flags\":0,\"value\":\"MQ==\"}", "a=1;"},
        {"{\"LockIndex\":0,\"Key\":\"a\",\"Flags\":0,\"Value\":\"MQ==\"}", "a=1;"},
        {"{\"Key\":\"a\",\"Flags\":0,\"Value\":null,\"Session\":\"adf4\"}", "a!;"},
        {"{\"key\":\"a\",\"flags\":3304740253564472300,\"value\":\"\"}", "a!;"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct result result = read_all(rows[i].text);
        assert_string_equal((const char *)result.text.data, rows[i].keys);
        assert_false(result.is_partial);
        buffer_fini(&result.text);
    }
}

static void an_error_names_its_line_and_its_cause(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"\xff\xfe{", "1: the text is UTF-16"},
        {A "\n\n{\"key\":\"b\",\n\"value\" 1}", "a=1;4: this is not JSON"},
        {"{\"key\":\"b\n" A, "1: this is not JSON"},
        {"{\"key\":\"b\",\"value\":\"\"\n" A, "2: this is not JSON: '}' expected"},
        {"[" A ",\n", "a=1;2: the file ends inside an array"},
        {"[" A A "]", "a=1;1: this is not JSON: a comma"},
        {ETCD ",\"kvs\":[]", "1: the etcd export does not end"},
        {"key,value", "1: expected an object like"},
        {"{\"key\":\"port\",\"value\":8080}", "1: \"value\" is not a string"},
        {"{\"key\":\"a\"}", "1: \"value\" is missing"},
        {"{\"key\":\"a\",\"value\":\"1\",\"ttl\":3}", "1: the field \"ttl\" is unknown"},
        {"{\"key\":\"a\",\"value\":\"1\",\"kvs\":[]}", "1: the field \"kvs\" is unknown"},
        {"{\"key\":\"a\",\"value\":\"1\",\"owner\":\"\"}", "1: \"owner\" is empty"},
        {"{\"Key\":\"a\",\"Value\":\"true\"}", "1: \"key\" is missing"},
        {ETCD ",\"kvs\":[{\"key\":\"YQ==\",\"lease\":7}]}", "1: the key has a lease"},
        {"{\"key\":\"a\",\"flags\":42,\"value\":\"\"}", "1: the key has flags"},
        {"{\"key\":\"a\",\"flags\":18446744073709551615}", "1: the key has flags"},
        {"{\"key\":\"a\",\"flags\":\"0\"}", "1: \"flags\" is not a number"},
        {"{\"a\":\"1\"}", "1: \"key\" is missing"},
        {"[{\"prefix\":\"d/\"}]", "1: this is a key prefix"},
        {"{\"key\":\"a\",\"value\":\"\",\"ttl_ms\":\"3s\"}", "1: \"ttl_ms\" is not"},
        {"[{\"key\":\"a\",\"flags\":0,\"value\":\"a b\"}]", "1: \"value\" is not base64"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct result result = read_all(rows[i][0]);
        if (!view_begins_with(view_of_buffer(&result.text), view_of_text(rows[i][1]))) {
            fail_msg("\"%s\" for \"%s\"", (const char *)result.text.data, rows[i][1]);
        }
        buffer_fini(&result.text);
    }
}

static void a_large_export_on_one_line_is_not_held_in_memory(void **state)
{
    (void)state;
    enum { KEYS = 40000 };
    static const char head[] = ETCD ",\"kvs\":[";
    static const char item[] = "{\"key\":\"YQ==\",\"value\":\"MQ==\"},";
    static const char tail[] = "],\"more\":true}";
    struct cs_buffer text = {};
    buffer_append(&text, head, sizeof head - 1);
    for (int i = 0; i < KEYS; i++) {
        buffer_append(&text, item, sizeof item - 1);
    }
    text.bytes--;
    buffer_append(&text, tail, sizeof tail);
    struct result result = read_all((const char *)text.data);
    assert_int_equal(result.text.bytes, KEYS * strlen("a=1;") + 1);
    assert_true(result.is_partial);
    assert_in_range(result.memory_bytes, 0, text.bytes / 2);
    buffer_fini(&result.text);
    buffer_fini(&text);
}

static void an_object_without_an_end_does_not_fill_the_memory(void **state)
{
    (void)state;
    enum { BYTES = 17 * 1024 * 1024 };
    char *text = calloc(1, BYTES + 1);
    assert_non_null(text);
    memset(text, 'a', BYTES);
    text[0] = '{';
    text[1] = '"';
    struct result result = read_all(text);
    assert_non_null(strstr((const char *)result.text.data, "exceeds 10485760 bytes"));
    assert_in_range(result.memory_bytes, 0, BYTES);
    buffer_fini(&result.text);
    free(text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lease_survives_rounding_and_quotes),
        cmocka_unit_test(each_layout_and_each_store_gives_its_keys),
        cmocka_unit_test(an_error_names_its_line_and_its_cause),
        cmocka_unit_test(a_large_export_on_one_line_is_not_held_in_memory),
        cmocka_unit_test(an_object_without_an_end_does_not_fill_the_memory),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
