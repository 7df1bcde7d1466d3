#include "front/rest/options.h"

#include "protocol/wire/branches.h"

#include "base/text.h"
#include "protocol/api/request.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static struct route route;
static struct head head;
static struct options options;
static struct refusal refusal;

static void begin(uint32_t operation)
{
    memset(&route, 0, sizeof(route));
    memset(&head, 0, sizeof(head));
    memset(&refusal, 0, sizeof(refusal));
    route.kind = ROUTE_KEY;
    route.operation = operation;
}

static bool read_query(const char *query)
{
    return options_read(&route, &head, view_of_text(query), &options, &refusal);
}

static bool read_field(uint32_t operation, enum head_field field, const char *value)
{
    begin(operation);
    head.fields[field] = view_of_text(value);
    return read_query("");
}

static void expect_malformed(uint32_t operation, const char *query, const char *words)
{
    begin(operation);
    assert_false(read_query(query));
    assert_int_equal(refusal.status, CS_MALFORMED);
    assert_false(refusal.must_close);
    if (strstr(refusal.detail, words) == NULL) {
        fail_msg("\"%s\" is not in \"%s\"", words, refusal.detail);
    }
}

static void nothing_given_means_the_defaults(void **state)
{
    (void)state;
    begin(OP_PUT);
    assert_true(read_query(""));
    assert_int_equal(options.request.command.condition, COMMAND_ALWAYS);
    assert_int_equal(options.request.consistency, REQUEST_LINEARIZABLE);
    assert_int_equal(options.request.min_revision, 0);
    assert_int_equal(options.request.timeout_ms, CLIENT_TIMEOUT_DEFAULT_MS);
    begin(OP_GET);
    assert_true(options_read(&route, &head, view_of_text(NULL), &options, &refusal));
    assert_true(read_query("&&"));
}

static void time_limits_have_bounds(void **state)
{
    (void)state;
    begin(OP_PUT);
    assert_true(read_query("timeout=1ms"));
    assert_int_equal(options.request.timeout_ms, 1);
    assert_true(read_query("timeout=60s"));
    assert_int_equal(options.request.timeout_ms, CLIENT_TIMEOUT_MAX_MS);
    assert_true(read_query("timeout=1m"));
    assert_int_equal(options.request.timeout_ms, CLIENT_TIMEOUT_MAX_MS);
    static const char *const bad[] = {"timeout=0s", "timeout=60001ms", "timeout=2m",
                                      "timeout=5",  "timeout=",        "timeout",
                                      "timeout=-1s"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        expect_malformed(OP_PUT, bad[i], "timeout");
    }
}

static void consistency_is_for_reads(void **state)
{
    (void)state;
    begin(OP_GET);
    assert_true(read_query("consistency=local"));
    assert_int_equal(options.request.consistency, REQUEST_LOCAL);
    assert_true(read_query("consistency=linearizable"));
    assert_int_equal(options.request.consistency, REQUEST_LINEARIZABLE);
    assert_true(read_field(OP_HEAD, HEAD_CONSENS_CONSISTENCY, "local"));
    assert_int_equal(options.request.consistency, REQUEST_LOCAL);
    expect_malformed(OP_GET, "consistency=stale", "linearizable or local");
    expect_malformed(OP_GET, "consistency=Local", "linearizable or local");
    expect_malformed(OP_GET, "consistency", "linearizable or local");
    expect_malformed(OP_PUT, "consistency=local", "does not apply");
    begin(OP_DELETE);
    assert_true(read_query("consistency=linearizable"));
}

static void a_minimum_revision_is_for_reads(void **state)
{
    (void)state;
    begin(OP_GET);
    assert_true(read_query("min-revision=18446744073709551615"));
    assert_true(options.request.min_revision == UINT64_MAX);
    assert_true(read_field(OP_GET, HEAD_CONSENS_MIN_REVISION, "12"));
    assert_int_equal(options.request.min_revision, 12);
    assert_false(read_field(OP_GET, HEAD_CONSENS_MIN_REVISION, "\"12\""));
    expect_malformed(OP_GET, "min-revision=", "unsigned integer");
    expect_malformed(OP_PUT, "min-revision=1", "does not apply");
    assert_true(read_field(OP_TXN, HEAD_CONSENS_MIN_REVISION, "12"));
    assert_int_equal(options.request.min_revision, 12);
    expect_malformed(OP_GET, "revision=0", "an integer from 1");
}

static void conditions_of_writes(void **state)
{
    (void)state;
    assert_true(read_field(OP_PUT, HEAD_IF_NONE_MATCH, "*"));
    assert_int_equal(options.request.command.condition, COMMAND_IF_ABSENT);
    assert_true(read_field(OP_PUT, HEAD_IF_MATCH, "*"));
    assert_int_equal(options.request.command.condition, COMMAND_IF_EXISTS);
    assert_true(read_field(OP_DELETE, HEAD_IF_MATCH, "\"41\""));
    assert_int_equal(options.request.command.condition, COMMAND_IF_REVISION);
    assert_int_equal(options.request.command.condition_revision, 41);
    begin(OP_PUT);
    assert_true(read_query("if-match=18446744073709551615"));
    assert_true(options.request.command.condition_revision == UINT64_MAX);
    // Not offered, so not guessed at.
    assert_false(read_field(OP_PUT, HEAD_IF_NONE_MATCH, "\"41\""));
    assert_false(read_field(OP_PUT, HEAD_IF_NONE_MATCH, "W/\"41\""));
    assert_false(read_field(OP_DELETE, HEAD_IF_NONE_MATCH, "*"));
}

static void a_write_is_tried_first_at_the_highest_revision_of_a_list(void **state)
{
    (void)state;
    static const struct {
        const char *list;
        uint64_t revision;
        uint32_t count;
    } rows[] = {
        {"\"41\", \"43\",\"42\"", 43, 3},
        {"W/\"99\", \"41\", \"abc\", \"\"", 41, 1},
        {"\"0\"", 0, 1},
        {"\"41\", \"0\"", 41, 2},
        // These match no key, so the condition fails whatever the revision is.
        {"W/\"41\"", UINT64_MAX, 0},
        {"\"\"", UINT64_MAX, 0},
        {"\"41-gzip\"", UINT64_MAX, 0},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_true(read_field(OP_PUT, HEAD_IF_MATCH, rows[i].list));
        assert_int_equal(options.request.command.condition, COMMAND_IF_REVISION);
        assert_true(options.request.command.condition_revision == rows[i].revision);
        assert_int_equal(options.if_match.count, rows[i].count);
    }
}

static void a_write_without_a_tag_that_could_match_is_made(void **state)
{
    (void)state;
    assert_true(read_field(OP_PUT, HEAD_IF_NONE_MATCH, "\"\""));
    assert_int_equal(options.request.command.condition, COMMAND_ALWAYS);
    assert_true(read_field(OP_DELETE, HEAD_IF_NONE_MATCH, "\"a\", W/\"b\""));
    assert_int_equal(options.request.command.condition, COMMAND_ALWAYS);
}

static void tags_of_reads(void **state)
{
    (void)state;
    assert_true(read_field(OP_GET, HEAD_IF_NONE_MATCH, "\"7\", \"41\" ,\"3\""));
    assert_int_equal(options.if_none_match.count, 3);
    assert_true(tags_match(&options.if_none_match, 41));
    assert_false(tags_match(&options.if_none_match, 42));
    assert_false(tags_match(&options.if_none_match, 0));
    assert_false(options.if_match.are_given);
    assert_true(read_field(OP_GET, HEAD_IF_NONE_MATCH, "*"));
    assert_true(tags_match(&options.if_none_match, 1));
    assert_false(tags_match(&options.if_none_match, 0));
    begin(OP_GET);
    assert_true(read_query("if-none-match=7,%2241%22"));
    assert_true(tags_match(&options.if_none_match, 7));
    assert_true(tags_match(&options.if_none_match, 41));
}

static void weak_tags_match_only_for_if_none_match(void **state)
{
    (void)state;
    assert_true(read_field(OP_GET, HEAD_IF_NONE_MATCH, "\"x\", W/\"41\""));
    assert_true(tags_match(&options.if_none_match, 41));
    assert_true(read_field(OP_GET, HEAD_IF_MATCH, "W/\"41\""));
    assert_true(options.if_match.are_given);
    assert_false(tags_match(&options.if_match, 41));
}

static void foreign_tags_are_legal_and_match_nothing(void **state)
{
    (void)state;
    static const char *const lists[] = {
        "\"\"",  "\"x\"",         "\"-1\"",     "W/\"\"",
        "\",\"", "\"a,\" ,\"b\"", ",, \"a\" ,", "\"18446744073709551616\""};
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        assert_true(read_field(OP_GET, HEAD_IF_NONE_MATCH, lists[i]));
        assert_true(options.if_none_match.are_given);
        assert_int_equal(options.if_none_match.count, 0);
    }
    assert_true(read_field(OP_GET, HEAD_IF_NONE_MATCH, "\"a,b\",,\"41\""));
    assert_true(tags_match(&options.if_none_match, 41));
}

static void only_the_page_of_the_leader_takes_a_name(void **state)
{
    (void)state;
    expect_malformed(OP_GET, "to=n2", "only /-/leader");
    begin(OP_LEADER);
    route.kind = ROUTE_LEADER;
    assert_true(read_query("to=n%32&timeout=2s"));
    assert_true(view_is_text(options.to, "n2"));
    assert_int_equal(options.request.timeout_ms, 2000);
    static const char *const bad[] = {"",        "to=",         "to",
                                      "name=n2", "to=n2&to=n3", "to=n2&if-match=1"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        assert_false(read_query(bad[i]));
        assert_int_equal(refusal.status, CS_MALFORMED);
    }
}

static void garbled_tags_are_refused(void **state)
{
    (void)state;
    static const char *const bad[] = {
        "41", "\"41", "41\"", "\"41\" \"42\"", "",        ",", " , ",
        "W/", "W/41", "W",    "*, \"41\"",     "\"41\"x", "x", "\""};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        assert_false(read_field(OP_GET, HEAD_IF_NONE_MATCH, bad[i]));
        assert_false(read_field(OP_PUT, HEAD_IF_MATCH, bad[i]));
    }
    // An empty variable of a shell must not make a write without a condition.
    expect_malformed(OP_PUT, "if-match=", "If-Match");
    expect_malformed(OP_PUT, "if-match", "If-Match");
    expect_malformed(OP_PUT, "if-match=%00", "If-Match");
    expect_malformed(OP_PUT, "if-none-match=x", "If-None-Match");
}

static void tags_have_a_limit(void **state)
{
    (void)state;
    char list[TAGS_MAX * 8 + 16] = "";
    size_t bytes = 0;
    for (int i = 0; i < TAGS_MAX; i++) {
        bytes += (size_t)snprintf(list + bytes, sizeof(list) - bytes, "\"%d\",", i + 1);
    }
    assert_true(read_field(OP_GET, HEAD_IF_NONE_MATCH, list));
    assert_true(tags_match(&options.if_none_match, TAGS_MAX));
    (void)snprintf(list + bytes, sizeof(list) - bytes, "\"99\"");
    assert_false(read_field(OP_GET, HEAD_IF_NONE_MATCH, list));
}

static void an_option_is_given_once(void **state)
{
    (void)state;
    expect_malformed(OP_GET, "timeout=1s&timeout=1s", "twice");
    begin(OP_GET);
    head.fields[HEAD_CONSENS_CONSISTENCY] = view_of_text("local");
    assert_false(read_query("consistency=local"));
    assert_non_null(strstr(refusal.detail, "twice"));
    expect_malformed(OP_PUT, "if-match=*&if-none-match=*", "together");
    begin(OP_GET);
    assert_true(read_query("if-match=*&if-none-match=41"));
}

static void unknown_options_are_named(void **state)
{
    (void)state;
    expect_malformed(OP_PUT, "tll=30s", "\"tll\"");
    expect_malformed(OP_GET, "timeout=1s&history", "\"history\"");
    expect_malformed(OP_GET, "Timeout=1s", "\"Timeout\"");
    expect_malformed(OP_GET, "time%6fut=1s", "\"time%6fut\"");
    expect_malformed(OP_GET, "=x", "\"\"");
    route.kind = ROUTE_STATUS;
    assert_false(read_query("pretty"));
}

static void bad_escapes_and_endless_values_are_refused(void **state)
{
    (void)state;
    expect_malformed(OP_GET, "min-revision=%4", "hexadecimal");
    char query[OPTIONS_TEXT_BYTES + 100] = "min-revision=";
    memset(query + strlen(query), '1', OPTIONS_TEXT_BYTES + 1);
    expect_malformed(OP_GET, query, "too long");
}

static void the_servers_routes_take_only_a_time_limit(void **state)
{
    (void)state;
    begin(OP_READY);
    route.kind = ROUTE_READY;
    assert_true(read_query("timeout=10ms"));
    assert_int_equal(options.request.timeout_ms, 10);
    assert_false(read_query("consistency=local"));
    assert_false(read_query("if-none-match=*"));
    assert_true(read_query("if-none-match=%22%22")); // as curl --etag-compare begins
}

static void a_part_of_a_value_cannot_be_put(void **state)
{
    (void)state;
    assert_false(read_field(OP_PUT, HEAD_CONTENT_RANGE, "bytes 0-1/2"));
    assert_true(read_field(OP_GET, HEAD_CONTENT_RANGE, "bytes 0-1/2"));
}

static void arguments_of_writes(void **state)
{
    (void)state;
    begin(OP_PUT);
    assert_true(read_query("ttl=30s&owner=hosts%2Fh1&keep&prev&wait=1m&fence=a%3Db=41"));
    assert_int_equal(options.request.command.op.ttl_ms, 30000);
    assert_int_equal(options.request.wait_ms, 60000);
    assert_true(view_is_text(options.request.command.op.owner, "hosts/h1"));
    assert_int_equal(options.request.command.op.flags, OPERATION_KEEPS | OPERATION_PREV);
    assert_true(view_is_text(options.request.command.fence, "a=b"));
    assert_int_equal(options.request.command.fence_created, 41);
    begin(OP_INCR);
    assert_true(read_query("incr=-9223372036854775807"));
    assert_true(options.request.command.op.amount == -INT64_MAX);
    static const struct {
        uint32_t operation;
        const char *query;
        const char *words;
    } rows[] = {
        {OP_PUT, "ttl=0s", "ttl must be a duration"},
        {OP_PUT, "ttl=9000h", "ttl must be a duration"},
        {OP_PUT, "wait=61s", "wait must be a duration"},
        {OP_PUT, "owner=", "owner must be a string"},
        {OP_PUT, "keep=no", "keep must be given without a value"},
        {OP_GET, "wach", "the options are recurse, touch, incr, watch, erase, waiters, "},
        {OP_PUT, "fence=a", "fence must be KEY=TOKEN"},
        {OP_PUT, "fence==1", "fence must be KEY=TOKEN"},
        {OP_PUT, "incr=1", "incr does not apply"},
        {OP_INCR, "incr=", "incr must be an integer"},
        {OP_INCR, "incr=1.5", "incr must be an integer"},
        {OP_DELETE, "ttl=1s", "ttl does not apply"},
        {OP_GET, "fence=a=1", "fence does not apply"},
        {OP_GET, "limit=1", "limit does not apply"},
        {OP_GET, "since=1", "since does not apply"},
        {OP_GET, "watch", "watch does not apply"}, // HEAD
        {OP_WATCH, "watch&since=x", "since must be an unsigned"},
        {OP_WATCH, "watch&every=1", "every must be given without"},
        {OP_WATCH, "watch&limit=1", "limit does not apply"},
        {OP_WATCH, "watch&if-match=1", "if-match does not apply"},
        {OP_WATCH, "watch&consistency=local", "consistency does not apply"},
        {OP_WATCH, "watch&min-revision=1", "min-revision does not apply"},
        {OP_GET, "wait=1s&consistency=local", "with wait"},
        {OP_GET, "wait=1s&if-none-match=1,2", "with wait"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        expect_malformed(rows[i].operation, rows[i].query, rows[i].words);
    }
}

static void guards_are_header_fields_too(void **state)
{
    (void)state;
    assert_true(read_field(OP_TOUCH, HEAD_CONSENS_FENCE, "locks/100%25=41"));
    assert_true(view_is_text(options.request.command.fence, "locks/100%"));
    assert_true(read_field(OP_PUT, HEAD_IDEMPOTENCY_KEY, "\"K 1\""));
    assert_true(view_is_text(options.request.command.once, "K 1"));
    assert_true(read_field(OP_PUT, HEAD_IDEMPOTENCY_KEY, "K1"));
    assert_true(view_is_text(options.request.command.once, "K1"));
    assert_false(read_field(OP_PUT, HEAD_IDEMPOTENCY_KEY, "\"\""));
    assert_false(read_field(OP_GET, HEAD_IDEMPOTENCY_KEY, "K1"));
    begin(OP_PUT);
    head.fields[HEAD_IDEMPOTENCY_KEY] = view_of_text("K1");
    assert_false(read_query("if-match=1,2"));
}

static void watches_begin_where_they_are_told(void **state)
{
    (void)state;
    begin(OP_WATCH);
    assert_true(read_query("watch"));
    assert_false(options.request.watching.has_since);
    assert_true(read_query("watch&since=0&every&keys&prefix=a"));
    assert_true(options.request.watching.has_since);
    assert_int_equal(options.request.watching.since, 0);
    assert_true(options.request.watching.is_every);
    assert_true(options.request.command.op.listing.keys_only);
    // A browser repeats the query, and adds the last event that it had.
    head.fields[HEAD_LAST_EVENT_ID] = view_of_text("41");
    assert_true(read_query("watch&since=0"));
    assert_int_equal(options.request.watching.since, 41);
    head.fields[HEAD_LAST_EVENT_ID] = view_of_text("x");
    assert_false(read_query("watch"));
    assert_true(read_field(OP_GET, HEAD_LAST_EVENT_ID, "x")); // it means nothing there
}

static void pages_of_folders(void **state)
{
    (void)state;
    begin(OP_LIST);
    route.kind = ROUTE_PREFIX;
    assert_true(read_query("limit=7&after=a%2Fb&delimiter=/&prefix=x&consistency=local"));
    assert_int_equal(options.request.command.op.listing.limit, 7);
    assert_int_equal(options.request.command.op.listing.delimiter, '/');
    assert_true(view_is_text(options.request.command.op.listing.after, "a/b"));
    assert_true(view_is_text(options.prefix, "x"));
    assert_int_equal(options.request.consistency, REQUEST_LOCAL);
    assert_true(read_query(""));
    assert_int_equal(options.request.command.op.listing.limit, LIMIT_LIST_KEYS);
    assert_true(read_query("prefix-hex=2f25Ff"));
    assert_true(view_is_text(options.prefix, "/%\xff"));
    assert_false(read_query("prefix-hex=2"));
    assert_false(read_query("prefix-hex=%2f"));
    assert_false(read_query("prefix-hex=61&prefix=a"));
    assert_true(read_query("after-hex=2f25"));
    assert_true(view_is_text(options.request.command.op.listing.after, "/%"));
    assert_false(read_query("after-hex=61&after=a"));
    assert_false(read_query("owner-hex=61"));
    assert_false(read_query("wait=1s&consistency=local"));
    assert_false(read_query("end="));
    assert_false(read_query("revision=0"));
    assert_false(read_query("limit=10001"));
    assert_false(read_query("limit=0"));
    assert_false(read_query("delimiter=ab"));
    assert_false(read_query("if-match=1"));
    assert_false(read_query("if-none-match=*"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_given_means_the_defaults),
        cmocka_unit_test(time_limits_have_bounds),
        cmocka_unit_test(consistency_is_for_reads),
        cmocka_unit_test(a_minimum_revision_is_for_reads),
        cmocka_unit_test(conditions_of_writes),
        cmocka_unit_test(a_write_is_tried_first_at_the_highest_revision_of_a_list),
        cmocka_unit_test(a_write_without_a_tag_that_could_match_is_made),
        cmocka_unit_test(tags_of_reads),
        cmocka_unit_test(weak_tags_match_only_for_if_none_match),
        cmocka_unit_test(foreign_tags_are_legal_and_match_nothing),
        cmocka_unit_test(arguments_of_writes),
        cmocka_unit_test(guards_are_header_fields_too),
        cmocka_unit_test(pages_of_folders),
        cmocka_unit_test(watches_begin_where_they_are_told),
        cmocka_unit_test(only_the_page_of_the_leader_takes_a_name),
        cmocka_unit_test(garbled_tags_are_refused),
        cmocka_unit_test(tags_have_a_limit),
        cmocka_unit_test(an_option_is_given_once),
        cmocka_unit_test(unknown_options_are_named),
        cmocka_unit_test(bad_escapes_and_endless_values_are_refused),
        cmocka_unit_test(the_servers_routes_take_only_a_time_limit),
        cmocka_unit_test(a_part_of_a_value_cannot_be_put),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
