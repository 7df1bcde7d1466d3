/* etcd's KV service, from the request to the state machine and back. */
#include "unit/support/etcd_rig.h"

#include "etcd/api/call.h"
#include "etcd/api/keys.h"
#include "front/zmq/internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define PUT(request, pattern)    etcd_rig_ask("/kv/put", "{" request "}", pattern)
#define RANGE(request, pattern)  etcd_rig_ask("/kv/range", "{" request "}", pattern)
#define DELETE(request, pattern) etcd_rig_ask("/kv/deleterange", "{" request "}", pattern)
#define TXN(request, pattern)    etcd_rig_ask("/kv/txn", "{" request "}", pattern)
#define ALL                      "'key':<^>,'range_end':<^>"
#define SET(key)                 "{'request_put':{'key':<" key ">,'value':<v>}}"
#define GET(fields)              "{'request_range':{" fields "}}"
#define DEL(fields)              "{'request_delete_range':{" fields "}}"
#define NEST(fields)             "{'request_txn':{" fields "}}"
#define EXISTS(key)              "'compare':[{'key':<" key ">,'result':'GREATER'}]"
#define DUPLICATE                "error 3: etcdserver: duplicate key given in txn request"

#define MVCC      "error 11: etcdserver: mvcc: required revision "
#define COMPACTED MVCC "has been compacted"
#define FUTURE    MVCC "is a future revision"

/* Returns `head`, `count` times `part`, and `tail`. Valid until the next call. */
static const char *
repeat(const char *head, const char *part, size_t count, const char *tail)
{
    static char text[LIMIT_ETCD_REQUEST_BYTES + 256];
    char *end = stpcpy(text, head);
    for (size_t i = 0; i < count; i++) {
        end = stpcpy(end, part);
    }
    (void)stpcpy(end, tail);
    return text;
}

/* a=3@3/5/2 b=1@4/4/1 c=2@2/2/1 */
static void fill(void)
{
    PUT("'key':<c>,'value':<2>", "r2");
    PUT("'key':<a>,'value':<0>,'prev_kv':true", "r3");
    PUT("'key':<b>,'value':<1>", "r4");
    PUT("'key':<a>,'value':<3>,'prev_kv':true", "r5 prev_kv:a=0@3/3/1");
}

static void a_range_filters_sorts_cuts_and_counts(void **state)
{
    (void)state;
    fill();
    uint32_t before = etcd_rig.request_count;
    RANGE("'key':<a>", "r5 kvs:a=3@3/5/2 count:1");
    RANGE("'key':<a>,'max_mod_revision':4,'serializable':true", "r5 count:1");
    RANGE("'key':<x>", "r5");
    RANGE("'key':<a>,'range_end':<c>,'keys_only':true",
          "r5 kvs:a=@3/5/2 kvs:b=@4/4/1 count:2");
    RANGE("'key':<c>,'range_end':<a>", "r5");
    RANGE(ALL ",'limit':1", "r5 kvs:a=3@3/5/2 more count:3");
    RANGE(ALL ",'limit':3", "r5 kvs:a* kvs:b* kvs:c=2@2/2/1 count:3");
    RANGE(ALL ",'limit':1,'count_only':true", "r5 count:3");
    RANGE(ALL ",'limit':1,'sort_order':'DESCEND'", "r5 kvs:c=2@2/2/1 more count:3");
    RANGE(ALL ",'limit':2,'sort_order':'DESCEND'", "r5 kvs:c* kvs:b* more count:3");
    RANGE(ALL ",'limit':3,'sort_order':'DESCEND'",
          "r5 kvs:c* kvs:b* kvs:a=3@3/5/2 count:3");
    RANGE(ALL ",'limit':1,'sort_order':'DESCEND','revision':4",
          "r5 kvs:c=2@2/2/1 more count:3");
    RANGE(ALL ",'sort_target':'VALUE','keys_only':true",
          "r5 kvs:b=@* kvs:c=@* kvs:a=@* count:3");
    RANGE(ALL ",'sort_target':'VERSION','sort_order':'DESCEND'",
          "r5 kvs:a* kvs:b* kvs:c*");
    RANGE(ALL ",'sort_target':'MOD','sort_order':'ASCEND','limit':1",
          "r5 kvs:c=2@2/2/1 more count:3");
    RANGE(ALL ",'sort_target':'MOD','limit':1", "r5 kvs:b=1@4/4/1 more count:3");
    RANGE(ALL ",'sort_target':'CREATE','sort_order':'DESCEND','limit':1,"
              "'max_create_revision':3",
          "r5 kvs:a=3@3/5/2 more count:3");
    RANGE(ALL ",'min_mod_revision':3,'min_create_revision':4,'limit':1",
          "r5 kvs:b=1@4/4/1 count:3");
    RANGE(ALL ",'revision':3", "r5 kvs:a=0@3/3/1 kvs:c=2@2/2/1 count:2");
    assert_int_equal(etcd_rig.request_count - before, 19);
    RANGE("'key':<a>,'revision':6", FUTURE);
    RANGE("", "error 3: etcdserver: key is not provided");
    RANGE("'key':<a>,'sort_target':9", "error 3: etcdserver: invalid sort option");
    etcd_rig_ask("/kv/compaction", "{'revision':4}", "r5");
    etcd_rig_ask("/kv/compaction", "{'revision':4}", COMPACTED);
    etcd_rig_ask("/kv/compaction", "{'revision':6}", FUTURE);
    RANGE("'key':<a>,'revision':3", COMPACTED);
    RANGE("'key':<a>,'revision':4", "r5 kvs:a=0@3/3/1 count:1");
}

static void puts_and_deletes_report_what_they_replaced(void **state)
{
    (void)state;
    fill();
    PUT("'key':<x>,'ignore_value':true", "error 3: etcdserver: key not found");
    PUT("'key':<x>,'ignore_lease':true", "error 3: etcdserver: key not found");
    PUT("'key':<a>,'ignore_value':true,'value':<v>",
        "error 3: etcdserver: value is provided");
    PUT("'key':<a>,'ignore_lease':true,'lease':1",
        "error 3: etcdserver: lease is provided");
    PUT("'key':<a>,'lease':1", "error 5: etcdserver: requested lease not found");
    PUT("'key':<a>,'ignore_value':true", "r6");
    etcd_rig_ask("/kv/put", repeat("{'key':<", "k", LIMIT_KEY_BYTES + 1, ">}"),
                 "error 3: consens: the key is too long*");
    etcd_rig_ask("/kv/put",
                 repeat("{'key':<k>,'value':<", "v", LIMIT_ETCD_REQUEST_BYTES - 1, ">}"),
                 "error 3: etcdserver: request is too large");
    etcd_rig_ask("/kv/deleterange", repeat("{'key':<", "a", 2000, ">}"), "r6");
    DELETE("", "error 3: etcdserver: key is not provided");
    DELETE("'key':<x>", "r6");
    DELETE("'key':<a>,'prev_kv':true", "r7 deleted:1 prev_kvs:a=3@3/6/3");
    DELETE(ALL ",'prev_kv':true", "r8 deleted:2 prev_kvs:b=1@4/4/1 prev_kvs:c=2@2/2/1");
}

/* All bytes but the last three are 0xff, so that the next key can be short, or not exist. */
static struct cs_view long_key(uint8_t *to, unsigned variant)
{
    static const uint8_t DIGITS[] = {0x00, 0xfe, 0xff};
    memset(to, 0xff, LIMIT_KEY_BYTES + 1);
    for (size_t i = 0; i < 3; i++, variant /= 3) {
        to[LIMIT_KEY_BYTES - i] = DIGITS[variant % 3];
    }
    return view_of(to, LIMIT_KEY_BYTES + 1 - variant);
}

static void bounds_longer_than_a_key_cover_the_same_keys(void **state)
{
    (void)state;
    enum { VARIANTS = 81 };
    static uint8_t bytes[3][LIMIT_KEY_BYTES + 1];
    for (unsigned i = 0; i < VARIANTS * VARIANTS; i++) {
        struct arena arena = {};
        const struct key_range given = {long_key(bytes[0], i % VARIANTS),
                                        long_key(bytes[1], i / VARIANTS)};
        struct key_range range =
            keys_range_of(message_bytes(given.key), message_bytes(given.end), &arena);
        assert_in_range(range.key.bytes, 1, LIMIT_KEY_BYTES);
        assert_in_range(range.end.bytes, 1, LIMIT_KEY_BYTES);
        for (unsigned variant = VARIANTS / 3; variant < VARIANTS; variant += 3) {
            struct cs_view key = long_key(bytes[2], variant);
            assert_int_equal(range_has(range, key), range_has(given, key));
        }
        arena_fini(&arena);
    }
}

/* ---- unread responses ---- */

static void fill_links(const struct request *request)
{
    (void)request;
    atomic_fetch_add(&etcd_rig.router->clients.links->bytes, LIMIT_UNREAD_BYTES);
}

static void expect_when_full(const char *path, const char *request, const char *pattern)
{
    etcd_rig.on_request = fill_links;
    etcd_rig_ask(path, request, pattern);
    etcd_rig.on_request = nullptr;
    atomic_fetch_sub(&etcd_rig.router->clients.links->bytes, LIMIT_UNREAD_BYTES);
}

static void unread_responses_are_bounded_and_dropped_keys_never_look_absent(void **state)
{
    (void)state;
    const char *dropped = "error 2: consens: the write was applied*";
    const char *put = repeat("{'key':<a>,'prev_kv':true,'value':<", "v", 1000, ">}");
    etcd_rig_ask("/kv/put", put, "r2");
    struct etcd_rig_call *call = etcd_rig_open("/kv/range");
    call->is_stalled = true;
    etcd_rig_send(call, "{'key':<a>}");
    assert_false(etcd_link_receive(call->link)); // sends the request
    etcd_rig_run(20);
    assert_in_range(atomic_load(&etcd_rig.router->clients.links->bytes), 1000, 2000);
    expect_when_full("/kv/range", "{" ALL "}", "error 8: etcdserver: too many requests");
    expect_when_full("/kv/put", put, dropped);
    expect_when_full("/kv/txn", "{'success':[" SET("b") "," GET("'key':<a>") "]}",
                     dropped);
    expect_when_full("/kv/deleterange", "{'key':<a>,'prev_kv':true}", dropped);
    RANGE(ALL, "r5 kvs:b=v@4/4/1 count:1");
}

/* ---- txns ---- */

static void expect_compare(const char *fields, bool holds)
{
    char request[256];
    (void)snprintf(request, sizeof request, "{'compare':[{%s}]}", fields);
    etcd_rig_ask("/kv/txn", request, holds ? "r5 succeeded" : "r5");
}

static void compares_take_ranges_and_any_operand(void **state)
{
    (void)state;
    fill();
    expect_compare("'key':<a>,'version':2", true);
    expect_compare("'key':<a>,'target':'MOD','mod_revision':5", true);
    expect_compare("'key':<a>,'target':'CREATE','result':'LESS','create_revision':3",
                   false);
    expect_compare("'key':<a>,'target':'VALUE','result':'GREATER','value':<2>", true);
    expect_compare("'key':<x>,'target':'VALUE','result':'NOT_EQUAL','value':<2>", false);
    expect_compare("'key':<x>,'target':'MOD','version':7", true);
    expect_compare("'key':<x>,'target':'LEASE','result':'GREATER','lease':-1", true);
    expect_compare("'key':<x>,'result':'GREATER','version':-1", true);
    expect_compare("'key':<x>,'result':'LESS','version':-1", false);
    expect_compare("'key':<b>,'range_end':<^>,'version':1", true);
    expect_compare("'key':<a>,'range_end':<^>,'version':1", false);
}

static void a_nested_txn_takes_the_path_of_the_state_before_it(void **state)
{
    (void)state;
#define FIRST    EXISTS("b") ",'success':[" SET("x") "],'failure':[" SET("b") "]"
#define DEL_A    DEL("'key':<a>")
#define SECOND   EXISTS("x") ",'success':[" DEL_A "],'failure':[" GET("'key':<x>") "]"
#define BOTH     NEST(FIRST) "," NEST(SECOND)
#define SIBLINGS EXISTS("a") ",'success':[" BOTH "],'failure':[" SET("a") "]"
    TXN(SIBLINGS, "r2 put{r2}");
    TXN(SIBLINGS, "r3 succeeded txn{r0 put{r3}} txn{r0 range{r3}}");
    TXN(SIBLINGS,
        "r4 succeeded txn{r0 succeeded put{r4}} txn{r0 range{r4 kvs:x=v@4/4/1 count:1}}");
    TXN(SIBLINGS, "r5 succeeded txn{r0 succeeded put{r5}} "
                  "txn{r0 succeeded delete_range{r5 deleted:1}}");
    TXN("'success':[" GET(ALL ",'limit':1") "," DEL("'key':<a>") "," DEL(ALL) "," DEL(
            "'key':<b>") "," GET(ALL) "]",
        "r6 succeeded range{r5 kvs:b=v@3/3/1 more count:2} delete_range{r5} "
        "delete_range{r6 deleted:2} delete_range{r6} range{r6}");
    TXN("'success':[" DEL("'key':<a>") "]", "r6 succeeded delete_range{r6}");
    TXN(EXISTS("a") ",'success':[" SET("a") "]", "r6");
    TXN(EXISTS("x") ",'failure':[" NEST(
            "'success':[" GET("'key':<x>,'revision':4,'serializable':true") "]") "]",
        "r6 txn{r0 succeeded range{r6 kvs:x=v@4/4/1 count:1}}");
    TXN("'success':[" GET("'key':<x>,'revision':7") "]", FUTURE);
}

static void a_txn_is_checked_on_all_its_paths(void **state)
{
    (void)state;
    TXN("'failure':[" SET("a") "," SET("a") "]", DUPLICATE);
    TXN("'failure':[" SET("b") "," DEL("'key':<a>,'range_end':<c>") "]", DUPLICATE);
    TXN("'failure':[" NEST("'failure':[" SET("a") "]") "," NEST(
            "'success':[" SET("a") "]") "]",
        DUPLICATE);
    TXN("'success':[" SET("a") "," DEL(ALL) "]", DUPLICATE);
    TXN("'failure':[{}]", "error 3: etcdserver: key not found");
    TXN("'compare':[{}]", "error 3: etcdserver: key is not provided");
    TXN("'compare':[{'key':<a>,'target':5}]", "error 3: consens: *unknown*");
    TXN("'success':[" SET("a") "," GET("'key':<a>,'revision':2") "]", FUTURE);
    const char *get = GET("'key':<a>") ",";
    etcd_rig_ask("/kv/txn", repeat("{'success':[", get, 1024, SET("a") "]}"),
                 "error 3: etcdserver: too many operations in txn request");
    etcd_rig_ask("/kv/txn",
                 repeat("{'success':[", get, 1023, NEST("'success':[" SET("a") "]") "]}"),
                 "error 3: etcdserver: too many operations in txn request");
    etcd_rig_ask("/kv/txn",
                 repeat("{'success':[", NEST(EXISTS("a")) ",", 4, SET("a") "]}"),
                 "r2 succeeded txn{r0} txn{r0} txn{r0} txn{r0} put{r2}");
    etcd_rig_ask("/kv/txn", repeat("{'success':[", get, 1023, SET("a") "]}"),
                 "r3 succeeded range{r2 kvs:a=v@2/2/1 count:1} * put{r3}");
    TXN("'success':[" NEST("'success':[" SET("a") "],'failure':[" SET("a") "]") "]",
        "r4 succeeded txn{r0 succeeded put{r4}}");
}

/* `head`, the parts with their number for each #, and `tail`. Valid until the next call. */
static const char *number(const char *head, const char *part, int count, const char *tail)
{
    static char text[LIMIT_ETCD_REQUEST_BYTES];
    char *end = stpcpy(text, head);
    for (int i = 0; i < count; i++) {
        for (const char *at = part; *at != '\0'; at++) {
            end += *at == '#' ? snprintf(end, 8, "%d", i) : (*end = *at, 1);
        }
        end = stpcpy(end, i + 1 < count ? "," : "");
    }
    (void)stpcpy(end, tail);
    return text;
}

#define CREATE(key)                                                                      \
    NEST(EXISTS(key) ",'success':[" GET("'key':<" key ">") "],'failure':[" SET(key) "]")

static void independent_nested_txns_are_not_counted_as_paths(void **state)
{
    (void)state;
    PUT("'key':<k1>,'value':<old>", "r2");
    etcd_rig_ask(
        "/kv/txn", number("{'success':[", CREATE("k#"), 1023, "]}"),
        "r3 succeeded txn{r0 put{r3}} txn{r0 succeeded range{r3 kvs:k1=old@2/2/1 "
        "count:1}} txn{r0 put{r3}} *");
    RANGE(ALL ",'count_only':true", "r3 count:1023");
    etcd_rig_ask("/kv/txn",
                 number("{'success':[", CREATE("k#"), 999, "," SET("k998") "]}"),
                 DUPLICATE);
    etcd_rig_ask(
        "/kv/txn",
        number("{'success':[", NEST(EXISTS("k#0")), 1000, "," GET("'key':<k1>") "]}"),
        "r3 succeeded txn{r0} txn{r0 succeeded} * txn{r0} range{r3 kvs:k1=old*}");
#define FIVE SET("a#") "," SET("b#") "," SET("c#") "," SET("d#") "," SET("e#")
    etcd_rig_ask("/kv/txn",
                 number("{'success':[", NEST("'success':[" FIVE "]"), 820, "]}"),
                 "error 3: consens: * 4096 operations *");
    etcd_rig_ask("/kv/txn",
                 number("{'success':[", NEST("'success':[" FIVE "]"), 819, "]}"),
                 "r4 succeeded *");
}

static void each_list_of_a_txn_may_be_full(void **state)
{
    (void)state;
    static char text[LIMIT_ETCD_REQUEST_BYTES];
    char *end = stpcpy(text, number("{'compare':[", "{'key':<k#>}", 1024, "],"));
    end = stpcpy(end, number("'success':[", SET("k#"), 1024, "],"));
    (void)stpcpy(end, number("'failure':[", DEL("'key':<k#>"), 1024, "]}"));
    etcd_rig_ask("/kv/txn", text, "r2 succeeded put{r2} *");
    etcd_rig_ask("/kv/txn", text, "r3 delete_range{r3 deleted:1} *");
}

static void the_depth_of_a_txn_has_a_limit_of_its_own(void **state)
{
    (void)state;
    static char text[LIMIT_ETCD_REQUEST_BYTES];
    for (size_t count = LIMIT_ETCD_TXN_DEPTH - 1; count <= LIMIT_ETCD_TXN_DEPTH;
         count++) {
        char *end = stpcpy(text, repeat("{", EXISTS("a") ",'failure':[{'request_txn':{",
                                        count, "'success':[" SET("a") "]"));
        (void)stpcpy(end, repeat("", "}}]", count, "}"));
        etcd_rig_ask("/kv/txn", text,
                     count < LIMIT_ETCD_TXN_DEPTH ? "r2 txn{r0 txn{* put{r2}}}*"
                                                  : "error 3: consens: * 128 levels *");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ETCD_TEST(a_range_filters_sorts_cuts_and_counts),
        ETCD_TEST(puts_and_deletes_report_what_they_replaced),
        cmocka_unit_test(bounds_longer_than_a_key_cover_the_same_keys),
        ETCD_TEST(unread_responses_are_bounded_and_dropped_keys_never_look_absent),
        ETCD_TEST(compares_take_ranges_and_any_operand),
        ETCD_TEST(a_nested_txn_takes_the_path_of_the_state_before_it),
        ETCD_TEST(a_txn_is_checked_on_all_its_paths),
        ETCD_TEST(independent_nested_txns_are_not_counted_as_paths),
        ETCD_TEST(each_list_of_a_txn_may_be_full),
        ETCD_TEST(the_depth_of_a_txn_has_a_limit_of_its_own),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
