#include "front/rest/route.h"

#include "base/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static struct route route;
static struct refusal refusal;

static bool find_with(const char *method, const char *path, const char *query)
{
    memset(&route, 0, sizeof(route));
    memset(&refusal, 0, sizeof(refusal));
    return route_find(view_of_text(method), view_of_text(path), view_of_text(query),
                      &route, &refusal);
}

static bool find(const char *method, const char *path)
{
    return find_with(method, path, "");
}

static void expect_key(const char *path, const char *key, size_t key_bytes)
{
    assert_true(find("GET", path));
    assert_int_equal(route.kind, ROUTE_KEY);
    assert_int_equal(route.key_bytes, key_bytes);
    assert_memory_equal(route.key, key, key_bytes);
}

static void expect_refused(const char *method, const char *path, enum cs_status status)
{
    assert_false(find(method, path));
    assert_int_equal(refusal.status, status);
    assert_false(refusal.must_close);
    assert_true(strlen(refusal.detail) > 10);
}

static void methods_have_their_exact_names(void **state)
{
    (void)state;
    static const struct {
        const char *method;
        uint32_t operation;
    } rows[] = {{"GET", OP_GET},
                {"HEAD", OP_GET},
                {"PUT", OP_PUT},
                {"DELETE", OP_DELETE}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_true(find(rows[i].method, "/k"));
        assert_int_equal(route.operation, rows[i].operation);
    }
    expect_refused("POST", "/k", CS_METHOD);
    expect_refused("put", "/k", CS_METHOD);
    expect_refused("", "/k", CS_METHOD);
}

static void a_path_is_a_key_byte_for_byte(void **state)
{
    (void)state;
    expect_key("/mykey", "mykey", 5);
    expect_key("/a/./b/../c", "a/./b/../c", 10);
    expect_key("//x", "/x", 2);
}

static void escapes_are_data(void **state)
{
    (void)state;
    expect_key("/a%2Fb", "a/b", 3);
    expect_key("/%00", "\0", 1);
    expect_key("/%25", "%", 1);
    expect_key("/dir%2F", "dir/", 4);
    expect_key("/a?b", "a?b", 3);
}

static void the_servers_prefix_reaches_any_key(void **state)
{
    (void)state;
    expect_key("/-/hex/2f2E2e2f00ff", "/../\0\xff", 6);
    expect_key("/-/kv/a", "a", 1);
    expect_key("/-/kv//", "/", 1);
    expect_key("/-/kv/dir/", "dir/", 4);
    expect_key("/-/kv/-/status", "-/status", 8);
}

static void the_servers_own_routes_are_found(void **state)
{
    (void)state;
    static const struct {
        const char *path;
        enum route_kind kind;
    } rows[] = {{"/-/status", ROUTE_STATUS},   {"/-/live", ROUTE_LIVE},
                {"/-/ready", ROUTE_READY},     {"/-/version", ROUTE_VERSION},
                {"/-/metrics", ROUTE_METRICS}, {"/-/limits", ROUTE_LIMITS},
                {"/-/members", ROUTE_REPORT},  {"/-/snapshot", ROUTE_SNAPSHOT}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_true(find("GET", rows[i].path));
        assert_int_equal(route.kind, rows[i].kind);
        assert_true(find("HEAD", rows[i].path));
        expect_refused("PUT", rows[i].path, CS_METHOD);
        assert_string_equal(refusal.allow, "GET, HEAD, OPTIONS");
        assert_true(route_is_server(view_of_text(rows[i].path)));
    }
    assert_false(route_is_server(view_of_text("/-/kv/x")));
    assert_false(route_is_server(view_of_text("/-/hex/78")));
    assert_false(route_is_server(view_of_text("/x")));
}

static void each_order_has_one_method(void **state)
{
    (void)state;
    assert_true(find("POST", "/-/leader"));
    assert_int_equal(route.kind, ROUTE_LEADER);
    assert_int_equal(route.operation, OP_LEADER);
    assert_true(find("OPTIONS", "/-/leader"));
    assert_string_equal(route.allow, "POST, OPTIONS");
    expect_refused("GET", "/-/leader", CS_METHOD);
    assert_string_equal(refusal.allow, "POST, OPTIONS");
    assert_non_null(strstr(refusal.detail, "use POST"));
    expect_refused("PUT", "/-/leader", CS_METHOD);
    expect_refused("POST", "/-/status", CS_METHOD);
    // No slip in a path or a method removes a member.
    expect_refused("GET", "/-/members/n1", CS_METHOD);
    expect_refused("POST", "/-/members/n1", CS_METHOD);
    expect_refused("DELETE", "/-/members/n1/demote", CS_METHOD);
    expect_refused("DELETE", "/-/members/n1/vote", CS_MALFORMED);
    expect_refused("DELETE", "/-/members/", CS_MALFORMED);
}

static void other_server_paths_are_not_there(void **state)
{
    (void)state;
    expect_refused("GET", "/-/", CS_NOT_FOUND);
    expect_refused("GET", "/-/status/", CS_NOT_FOUND);
    expect_refused("GET", "/-/kv", CS_NOT_FOUND);
    expect_refused("GET", "/-//kv/x", CS_NOT_FOUND);
    assert_non_null(strstr(refusal.detail, "it has /-/kv/KEY, /-/status, /-/live, "));
}

static void the_query_chooses_what_a_post_does(void **state)
{
    (void)state;
    assert_true(find_with("POST", "/k", "touch"));
    assert_int_equal(route.operation, OP_TOUCH);
    assert_true(find_with("POST", "/-/kv/dir/", "wait=5s&incr=-3"));
    assert_int_equal(route.operation, OP_INCR);
    assert_false(find_with("POST", "/k", "touched"));
    assert_false(find_with("PUT", "/k/", "touch"));
    assert_true(find("POST", "/-/txn"));
    assert_int_equal(route.kind, ROUTE_TXN);
    assert_int_equal(route.operation, OP_TXN);
    expect_refused("GET", "/-/txn", CS_METHOD);
}

static void a_path_that_ends_in_a_slash_is_a_folder(void **state)
{
    (void)state;
    static const struct {
        const char *method;
        const char *query;
        uint32_t operation;
    } rows[] = {{"GET", "", OP_LIST},
                {"HEAD", "", OP_LIST},
                {"POST", "", OP_ADD},
                {"DELETE", "recurse", OP_CLEAR}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_true(find_with(rows[i].method, "/a/dir%2F/", rows[i].query));
        assert_int_equal(route.kind, ROUTE_PREFIX);
        assert_int_equal(route.operation, rows[i].operation);
        assert_int_equal(route.key_bytes, 7);
        assert_memory_equal(route.key, "a/dir//", 7);
    }
    assert_true(find("GET", "/"));
    assert_int_equal(route.key_bytes, 0);
    assert_true(find("GET", "//"));
    assert_int_equal(route.key_bytes, 1);
    expect_refused("PUT", "/dir/", CS_METHOD);
    assert_string_equal(refusal.allow, "GET, HEAD, POST, DELETE, OPTIONS");
    expect_refused("DELETE", "/dir/", CS_MALFORMED);
    assert_non_null(strstr(refusal.detail, "?recurse"));
}

static void the_root_takes_no_sequential_key(void **state)
{
    (void)state;
    assert_true(find_with("DELETE", "/", "recurse")); // the client port checks the prefix
    expect_refused("POST", "/", CS_METHOD);
    assert_string_equal(refusal.allow, "GET, HEAD, DELETE, OPTIONS");
}

static void a_new_key_fits_behind_its_folder(void **state)
{
    (void)state;
    char path[LIMIT_KEY_BYTES + 2];
    memset(path, 'k', sizeof path);
    path[0] = '/';
    path[LIMIT_KEY_BYTES - 20] = '/';
    path[LIMIT_KEY_BYTES - 19] = '\0';
    assert_true(find("POST", path));
    path[LIMIT_KEY_BYTES - 20] = 'k';
    path[LIMIT_KEY_BYTES - 19] = '/';
    path[LIMIT_KEY_BYTES - 18] = '\0';
    assert_true(find("GET", path));
    expect_refused("POST", path, CS_KEY_TOO_LONG);
    assert_int_equal(refusal.limit, LIMIT_KEY_BYTES);
    assert_int_equal(refusal.actual, LIMIT_KEY_BYTES + 1);
}

static void other_methods_are_refused_with_those_that_work(void **state)
{
    (void)state;
    expect_refused("POST", "/k", CS_METHOD);
    assert_string_equal(refusal.allow, "GET, HEAD, PUT, POST, DELETE, OPTIONS");
    expect_refused("POST", "/-/kv/k", CS_METHOD);
    assert_string_equal(refusal.allow, "GET, HEAD, PUT, POST, DELETE, OPTIONS");
}

static void options_asks_for_the_methods_of_a_path(void **state)
{
    (void)state;
    static const struct {
        const char *path;
        const char *allow;
    } rows[] = {
        {"*", "GET, HEAD, PUT, POST, DELETE, OPTIONS"},
        {"/k", "GET, HEAD, PUT, POST, DELETE, OPTIONS"},
        {"/-/kv/dir/", "GET, HEAD, PUT, POST, DELETE, OPTIONS"},
        {"/-/ready", "GET, HEAD, OPTIONS"},
        {"/", "GET, HEAD, DELETE, OPTIONS"},
        {"/dir/", "GET, HEAD, POST, DELETE, OPTIONS"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_true(find("OPTIONS", rows[i].path));
        assert_int_equal(route.kind, ROUTE_METHODS);
        assert_string_equal(route.allow, rows[i].allow);
    }
    expect_refused("OPTIONS", "/-/nope", CS_NOT_FOUND);
    expect_refused("GET", "*", CS_MALFORMED);
    expect_refused("POST", "*", CS_MALFORMED);
}

static void bad_paths_are_malformed(void **state)
{
    (void)state;
    expect_refused("GET", "", CS_MALFORMED);
    expect_refused("GET", "k", CS_MALFORMED);
    expect_refused("GET", "/%", CS_MALFORMED);
    expect_refused("GET", "/-/hex/", CS_MALFORMED);
    expect_refused("GET", "/-/hex/616", CS_MALFORMED);
    expect_refused("GET", "/-/hex/6162/", CS_MALFORMED);
    expect_refused("GET", "/-/hex/%6162", CS_MALFORMED);
    expect_refused("GET", "/-/hex/6g", CS_MALFORMED);
    expect_refused("GET", "/-/kv/", CS_MALFORMED);
    expect_refused("GET", "/-/kv/%4", CS_MALFORMED);
}

static void a_disguised_server_path_is_refused(void **state)
{
    (void)state;
    expect_refused("PUT", "/%2D/status", CS_MALFORMED);
    expect_refused("PUT", "/-%2Fstatus", CS_MALFORMED);
    expect_key("/-", "-", 1);
    expect_key("/--%2F", "--/", 3);
}

static void a_key_has_a_limit(void **state)
{
    (void)state;
    char *path = calloc(1, LIMIT_KEY_BYTES * 3 + 8);
    assert_non_null(path);
    path[0] = '/';
    for (int i = 0; i < LIMIT_KEY_BYTES; i++) {
        memcpy(path + 1 + 3 * i, "%6b", 3);
    }
    assert_true(find("PUT", path));
    assert_int_equal(route.key_bytes, LIMIT_KEY_BYTES);
    memcpy(path + 1 + 3 * LIMIT_KEY_BYTES, "k", 2);
    expect_refused("PUT", path, CS_KEY_TOO_LONG);
    assert_int_equal(refusal.limit, LIMIT_KEY_BYTES);
    assert_int_equal(refusal.actual, LIMIT_KEY_BYTES + 1);
    free(path);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(methods_have_their_exact_names),
        cmocka_unit_test(a_path_is_a_key_byte_for_byte),
        cmocka_unit_test(escapes_are_data),
        cmocka_unit_test(the_servers_prefix_reaches_any_key),
        cmocka_unit_test(the_servers_own_routes_are_found),
        cmocka_unit_test(each_order_has_one_method),
        cmocka_unit_test(other_server_paths_are_not_there),
        cmocka_unit_test(the_query_chooses_what_a_post_does),
        cmocka_unit_test(a_path_that_ends_in_a_slash_is_a_folder),
        cmocka_unit_test(the_root_takes_no_sequential_key),
        cmocka_unit_test(a_new_key_fits_behind_its_folder),
        cmocka_unit_test(other_methods_are_refused_with_those_that_work),
        cmocka_unit_test(options_asks_for_the_methods_of_a_path),
        cmocka_unit_test(bad_paths_are_malformed),
        cmocka_unit_test(a_disguised_server_path_is_refused),
        cmocka_unit_test(a_key_has_a_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
