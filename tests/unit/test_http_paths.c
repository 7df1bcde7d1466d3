#include "front/rest/paths.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct cs_buffer out;

struct row {
    const char *key;
    size_t key_bytes;
    const char *path;
};
#define ROW(key, path) {key, sizeof(key) - 1, path}
#define ROWS(rows)     (sizeof(rows) / sizeof((rows)[0]))

static void expect(const struct row *row,
                   void (*put)(struct cs_buffer *out, struct cs_view key))
{
    out.bytes = 0;
    put(&out, view_of(row->key, row->key_bytes));
    assert_int_equal(out.bytes, strlen(row->path));
    assert_memory_equal(out.data, row->path, out.bytes);
}

static void keys_that_clients_would_rewrite_are_shown_below_kv(void **state)
{
    (void)state;
    static const struct row rows[] = {
        ROW("a/b", "/a/b"),
        ROW("a b&c[1]", "/a%20b%26c%5B1%5D"),
        ROW("\0\xff%", "/%00%FF%25"),
        ROW("a/../b", "/-/kv/a%2F..%2Fb"),
        ROW("./b", "/-/kv/.%2Fb"),
        ROW("a..", "/a.."),
        ROW("/x", "/-/kv/%2Fx"),
        ROW("a//b", "/-/kv/a%2F%2Fb"),
        ROW("dir/", "/-/kv/dir%2F"),
        ROW("-/status", "/-/kv/-%2Fstatus"),
        ROW("-", "/-"),
        ROW("..", "/-/kv/%2E%2E"),
    };
    for (size_t i = 0; i < ROWS(rows); i++) {
        expect(&rows[i], paths_put_key);
    }
}

static void folders_have_a_path_or_a_prefix(void **state)
{
    (void)state;
    static const struct row rows[] = {
        ROW("a/b/", "/a/b/"),
        ROW("a:", "/?prefix=a:"),
        ROW("-/", "/?prefix=-/"),
        ROW("a/../", "/?prefix=a/../"),
        ROW("a&=+/b//", "/?prefix=a%26%3D%2B/b//"),
    };
    for (size_t i = 0; i < ROWS(rows); i++) {
        expect(&rows[i], paths_put_prefix);
    }
    buffer_fini(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_that_clients_would_rewrite_are_shown_below_kv),
        cmocka_unit_test(folders_have_a_path_or_a_prefix),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
