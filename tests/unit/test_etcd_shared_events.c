/* Watchers that are served in the same turn, and share what is equal (K14, K15). */
#include "base/limits/memory.h"
#include "engine/kv/state.h"
#include "engine/replica/internal.h"
#include "engine/service/state.h"
#include "protocol/wire/client_response.h"
#include "protocol/wire/command.h"
#include "unit/support/etcd_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define ASK(path, request) etcd_rig_ask(path, "{" request "}", "r*")
#define RANGE              "'key':<a>,'range_end':<d>"
#define PUT_A              " events{kv:a=v@2/2/1}"
#define PUT_C              " events{kv:c=v@3/3/1}"
#define DROP_A             " events{type:1 kv:a=@0/4/0}"
#define PUT_B              " events{kv:b=v@5/5/1}"
#define ALL                PUT_A PUT_C DROP_A PUT_B

enum { LARGE_BYTES = 1000 * 1000, TEXT_BYTES = 256 };

static char heard
    [TEXT_BYTES]; // by the engine's own clients: the keys of each message; = is a value
static bool is_deaf;

/* On all nodes, so that several revisions precede the next turn. */
static void apply(struct operation operation)
{
    struct cs_buffer logged = {};
    struct command command = {.op = operation};
    command_pack(&logged, &command);
    struct reader reader = reader_over(view_of_buffer(&logged), false);
    assert_true(command_unpack(&reader, &command));
    for (uint32_t seat = 0; seat < etcd_rig.nodes->count; seat++) {
        struct response response;
        kv_apply(etcd_rig.nodes->node[seat].replica->kv, &command, 0, &response);
    }
    buffer_fini(&logged);
}

static void put(const char *key, size_t bytes)
{
    static char value[LARGE_BYTES];
    apply((struct operation){.number = OP_PUT,
                             .key = view_of_text(key),
                             .value = view_of(memset(value, 'v', bytes), bytes)});
}

static void erase(const char *key, const char *end)
{
    apply((struct operation){.number = OP_CLEAR,
                             .key = view_of_text(key),
                             .end = view_of_text(end)});
}

static void change_all(void)
{
    put("a", 1);
    put("c", 1);
    erase("a", "b");
    put("b", 1);
}

static struct etcd_rig_call *watch(const char *fields)
{
    char request[TEXT_BYTES];
    struct etcd_rig_call *call = etcd_rig_open("/watch");
    (void)snprintf(request, sizeof request, "{'create_request':{%s}}", fields);
    etcd_rig_send(call, request);
    etcd_rig_expect(call, "r* created");
    return call;
}

static bool hear(void *context, uint32_t seat, const struct response *event)
{
    (void)context;
    (void)seat;
    struct response_item item;
    if (is_deaf) {
        return false;
    }
    for (struct cs_view rest = event->result.value; response_item_take(&rest, &item);) {
        (void)snprintf(heard + strlen(heard), sizeof heard - strlen(heard), "%c%s%s",
                       item.key.data[0], item.has_value ? "=" : "",
                       rest.bytes == 0 ? " " : "");
    }
    return true;
}

static void watch_engine(struct request request)
{
    request.command.op.number = OP_WATCH;
    request.ticket = ++etcd_rig.nodes->last_ticket;
    request.timeout_ms = 1000;
    etcd_rig.nodes->tell = hear;
    nodes_request(etcd_rig.nodes, etcd_rig.seat, &request);
    etcd_rig_run(20);
    heard[0] = '\0';
}

static void watchers_that_differ_in_one_thing_get_their_own_events(void **state)
{
    static const char *const CASES[][2] = {
        {RANGE, "r5" ALL},
        {RANGE ",'watch_id':7", "r5 watch_id:7" ALL},
        {RANGE ",'fragment':true", "r5" ALL},
        {RANGE ",'filters':['NOPUT']", "r5" DROP_A},
        {RANGE ",'filters':['NODELETE']", "r5" PUT_A PUT_C PUT_B},
        {RANGE ",'start_revision':3", "r5" PUT_C DROP_A PUT_B},
        {RANGE ",'prev_kv':true",
         "r5" PUT_A PUT_C " events{type:1 kv:a=@0/4/0 prev_kv:a=v@2/2/1}" PUT_B},
        {"'key':<b>,'range_end':<d>", "r5" PUT_C PUT_B},
        {"'key':<a>,'range_end':<c>", "r5" PUT_A DROP_A PUT_B},
        {"'key':<a>", "r4" PUT_A DROP_A},
    };
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        assert_int_equal(etcd_rig_setup(state), 0);
        struct etcd_rig_call *plain = watch(RANGE);
        struct etcd_rig_call *other = watch(CASES[i][0]);
        struct etcd_rig_call *last = watch(RANGE);
        change_all();
        etcd_rig_expect(plain, "r5" ALL);
        etcd_rig_expect(other, CASES[i][1]);
        etcd_rig_expect(last, "r5" ALL);
        assert_int_equal(etcd_rig_teardown(state), 0);
    }
}

static void json_and_protobuf_are_not_mixed(void **state)
{
    (void)state;
    struct etcd_rig_call *plain = watch(RANGE);
    struct etcd_rig_call *json = watch(RANGE);
    json->sink.format = CHUNKED_PACK_JSON;
    put("a", 1);
    etcd_rig_expect(plain, "r2" PUT_A);
    etcd_rig_expect(json, "r2{\"events\":?{\"kv\":{\"key\":\"YQ==\"*");
}

static void events_of_equal_size_and_revision_are_not_mixed(void **state)
{
    (void)state;
    put("a", 1);
    put("b", 1);
    struct etcd_rig_call *one = watch("'key':<a>");
    struct etcd_rig_call *other = watch("'key':<b>");
    erase("a", "d");
    etcd_rig_expect(one, "r4" DROP_A);
    etcd_rig_expect(other, "r4 events{type:1 kv:b=@0/4/0}");
}

static void only_watches_of_etcd_get_several_revisions_in_a_message(void **state)
{
    (void)state;
    watch_engine((struct request){.is_etcd = true});
    watch_engine((struct request){});
    watch_engine((struct request){.command.op.listing.keys_only = true});
    change_all();
    etcd_rig_run(20);
    assert_string_equal(heard, "a c a b a= c= a b= a=c=a b= ");
}

static void a_revision_that_does_not_fit_a_run_stays_whole(void **state)
{
    (void)state;
    put("b", 10000);
    put("c", 10000);
    watch_engine(
        (struct request){.is_etcd = true, .command.op.flags = OPERATION_PREV_ITEM});
    put("a", 1);
    erase("b", "d");
    etcd_rig_run(20);
    assert_string_equal(heard, "a= bc ");
}

/* Each is below the 4 MiB that a gRPC client accepts, and two of them are above. */
static void large_revisions_do_not_share_a_response(void **state)
{
    (void)state;
    put("b1", LARGE_BYTES);
    put("b2", LARGE_BYTES);
    put("b3", LARGE_BYTES);
    put("b4", LARGE_BYTES);
    struct etcd_rig_call *whole = watch(RANGE ",'prev_kv':true");
    struct etcd_rig_call *parts = watch(RANGE ",'prev_kv':true,'fragment':true");
    whole->is_stalled = true;
    put("a", 200000);
    erase("b", "c");
    put("c", 200000);
    etcd_rig_expect(parts, "r6 * | r7 fragment *b1* | r7 events*b4* | r8 *");
    whole->is_stalled = false;
    etcd_rig_expect(whole, "r6 * | r7 events*b1*b4* | r8 *");
}

static void no_revision_joins_the_last_part_of_a_large_one(void **state)
{
    (void)state;
    put("b1", LARGE_BYTES);
    put("b2", LARGE_BYTES);
    put("b3", LARGE_BYTES);
    put("b4", LARGE_BYTES);
    put("b5", WATCH_MESSAGE_BYTES - 4 * LARGE_BYTES - 1000);
    put("b6", 2000);
    struct etcd_rig_call *one = watch(RANGE ",'prev_kv':true");
    struct etcd_rig_call *other = watch(RANGE ",'prev_kv':true");
    etcd_rig_send(etcd_rig_open("/kv/txn"),
                  "{'success':["
                  "{'request_put':{'key':<b1>}},{'request_put':{'key':<b2>}},"
                  "{'request_put':{'key':<b3>}},{'request_put':{'key':<b4>}},"
                  "{'request_put':{'key':<b5>}},{'request_put':{'key':<b6>}}]}");
    ASK("/kv/put", "'key':<c>");
    etcd_rig_expect(one, "r8 events*b1*b6* | r9 events{kv:c=@9/9/1}");
    etcd_rig_expect(other, "r8 events*b1*b6* | r9 events{kv:c=@9/9/1}");
}

#define IN_FRAGMENTS  RANGE ",'prev_kv':true,'fragment':true"
#define DROP(key)     "events{type:1 kv:" key "=@0/7/0 prev_kv:" key "=v*/1}"
#define FRAGMENT(key) "r7 fragment " DROP(key) " | "

static void fragments_begin_one_byte_above_the_size_of_a_request(void **state)
{
    (void)state;
    enum { EVENT_BYTES = 33 }; // beside the value
    struct etcd_rig_call *call = watch(IN_FRAGMENTS ",'filters':['NOPUT']");
    for (int excess = -1; excess <= 1; excess++) {
        int bytes = LIMIT_ETCD_REQUEST_BYTES - LARGE_BYTES - 2 * EVENT_BYTES + excess;
        put("b1", LARGE_BYTES);
        put("b2", (size_t)bytes);
        erase("b", "c");
        etcd_rig_expect(call, excess < 0    ? "r4 events{*b1*} events{*b2*}"
                              : excess == 0 ? "r7 events{*b1*} events{*b2*}"
                                            : "r10 fragment *b1*} | r10 events{*b2*}");
    }
}

/* The engine sends this revision in two parts, and only the second has the put (N6). */
static void the_last_fragment_has_an_event_whatever_the_filters_leave(void **state)
{
    (void)state;
    static const char *const KEYS[] = {"b1", "b2", "b3", "b4", "c"};
    for (size_t i = 0; i < 5; i++) {
        put(KEYS[i], LARGE_BYTES);
    }
    struct etcd_rig_call *all = watch(IN_FRAGMENTS);
    struct etcd_rig_call *deletions = watch(IN_FRAGMENTS ",'filters':['NOPUT']");
    struct etcd_rig_call *puts = watch(IN_FRAGMENTS ",'filters':['NODELETE']");
    ASK("/kv/txn", "'success':[{'request_delete_range':{'key':<b>,'range_end':<c>}},"
                   "{'request_put':{'key':<c>}}]");
    etcd_rig_expect(all, FRAGMENT("b1") FRAGMENT("b2") FRAGMENT("b3")
                             FRAGMENT("b4") "r7 events{kv:c=@6/7/2 *}");
    etcd_rig_expect(deletions,
                    FRAGMENT("b1") FRAGMENT("b2") FRAGMENT("b3") "r7 " DROP("b4"));
    etcd_rig_expect(puts, "r7 events{kv:c=@6/7/2 *}");
}

static void a_watch_that_ends_between_fragments_says_so_first(void **state)
{
    (void)state;
    for (char key[] = "ba"; key[1] <= 'z'; key[1]++) {
        put(key, LARGE_BYTES);
    }
    struct etcd_rig_call *call = watch(IN_FRAGMENTS);
    etcd_rig_send(etcd_rig_open("/kv/deleterange"), "{'key':<b>,'range_end':<c>}");
    etcd_rig_expect(call, "r28 fragment *");
    etcd_rig_send(call, "{'create_request':{'key':<d>,'range_end':<a>}}");
    for (int ms = 0; etcd_call_is_busy(call->call); ms++) {
        assert_true(ms < 1000);
        etcd_rig_run(1);
    }
    etcd_rig_send(call, "{'cancel_request':{'watch_id':0}}");
    etcd_rig_expect(call, "*r28 canceled | r28 watch_id:-1 created *");
}

static void ranges_that_join_to_the_same_bytes_are_not_mixed(void **state)
{
    (void)state;
    struct etcd_rig_call *narrow = watch("'key':<a>,'range_end':<bd>");
    struct etcd_rig_call *wide = watch("'key':<ab>,'range_end':<d>");
    put("b", 1);
    put("c", 1);
    etcd_rig_expect(narrow, "r2 events{kv:b=v@2/2/1}");
    etcd_rig_expect(wide, "r3 events{kv:b=v@2/2/1}" PUT_C);
}

static void a_key_and_a_prefix_are_not_mixed(void **state)
{
    (void)state;
    struct request request = {.command.op.key = view_of_text("a"), .is_etcd = true};
    watch_engine(request);
    request.watching.is_exact = true;
    watch_engine(request);
    put("a", 1);
    put("ab", 1);
    etcd_rig_run(20);
    assert_string_equal(heard, "a= a=a= ");
}

static void a_resync_gets_no_change_ahead_of_its_scan(void **state)
{
    (void)state;
    watch_engine((struct request){});
    is_deaf = true;
    watch_engine((struct request){.watching.has_since = true});
    put("a", 1);
    etcd_rig_run(20);
    is_deaf = false;
    etcd_rig_run(40);
    assert_string_equal(heard, "a= a= "); // one as a change, and one from the scan
}

static void a_response_names_its_last_event_and_progress_follows_it(void **state)
{
    (void)state;
    etcd_rig_set_progress_interval(500);
    struct etcd_rig_call *plain = watch(RANGE);
    struct etcd_rig_call *notified = watch(RANGE ",'progress_notify':true");
    struct etcd_rig_call *filtered =
        watch(RANGE ",'progress_notify':true,'filters':['NOPUT']");
    put("a", 1);
    put("c", 1);
    put("z", 1);
    etcd_rig_send(plain, "{'progress_request':{}}");
    etcd_rig_expect(plain, "r3" PUT_A PUT_C " | r4 watch_id:-1");
    etcd_rig_expect(filtered, "r4");
    etcd_rig_expect(notified, "r3" PUT_A PUT_C " | r4");
}

static void a_watcher_that_loses_its_right_shares_no_further_event(void **state)
{
    (void)state;
    ASK("/auth/user/add", "'name':'root'");
    ASK("/auth/user/grant", "'user':'root','role':'root'");
    ASK("/auth/user/add", "'name':'ann'");
    ASK("/auth/role/add", "'name':'reader'");
    ASK("/auth/role/grant", "'name':'reader','perm':{" RANGE "}");
    ASK("/auth/user/grant", "'user':'ann','role':'reader'");
    ASK("/auth/enable", "");
    etcd_rig.caller.client_name = view_of_text("ann");
    struct etcd_rig_call *ann = watch(RANGE);
    etcd_rig.caller.client_name = view_of_text("root");
    struct etcd_rig_call *root = watch(RANGE);
    ASK("/kv/put", "'key':<a>,'value':<v>");
    etcd_rig_expect(ann, "r2" PUT_A);
    etcd_rig_send(etcd_rig_open("/auth/user/revoke"), "{'name':'ann','role':'reader'}");
    ASK("/kv/put", "'key':<c>,'value':<v>");
    etcd_rig_expect(root, "r2" PUT_A " | r3" PUT_C);
    etcd_rig_expect(ann, "r? canceled *permission denied");
}

static void a_slow_watcher_delays_no_other_in_a_shortage_of_memory(void **state)
{
    (void)state;
    uint64_t held_bytes = 0;
    struct etcd_rig_call *slow = watch(RANGE);
    struct etcd_rig_call *fast = watch(RANGE);
    slow->is_stalled = true;
    memory_set_budget(MEMORY_BUDGET_MIN_BYTES);
    memory_count(MEMORY_TRANSFERS, &held_bytes, MEMORY_BUDGET_MIN_BYTES);
    for (int i = 0; i < 1000; i++) {
        put("a", 6000);
    }
    etcd_rig_expect(fast, "*@2/1001/1000}");
    memory_count(MEMORY_TRANSFERS, &held_bytes, 0);
    memory_set_budget(0);
    slow->is_stalled = false;
    etcd_rig_expect(slow, "*@2/2/1}*@2/501/500}*@2/1001/1000}");
}

static void the_engine_keeps_no_message_beyond_its_turn(void **state)
{
    (void)state;
    struct etcd_rig_call *call = watch(RANGE);
    put("a", 1);
    etcd_rig_expect(call, "r2" PUT_A);
    assert_int_equal(
        etcd_rig.nodes->node[etcd_rig.seat].service->watches.memo.counted_bytes, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(watchers_that_differ_in_one_thing_get_their_own_events),
        ETCD_TEST(json_and_protobuf_are_not_mixed),
        ETCD_TEST(events_of_equal_size_and_revision_are_not_mixed),
        ETCD_TEST(only_watches_of_etcd_get_several_revisions_in_a_message),
        ETCD_TEST(a_revision_that_does_not_fit_a_run_stays_whole),
        ETCD_TEST(large_revisions_do_not_share_a_response),
        ETCD_TEST(no_revision_joins_the_last_part_of_a_large_one),
        ETCD_TEST(fragments_begin_one_byte_above_the_size_of_a_request),
        ETCD_TEST(the_last_fragment_has_an_event_whatever_the_filters_leave),
        ETCD_TEST(a_watch_that_ends_between_fragments_says_so_first),
        ETCD_TEST(ranges_that_join_to_the_same_bytes_are_not_mixed),
        ETCD_TEST(a_key_and_a_prefix_are_not_mixed),
        ETCD_TEST(a_resync_gets_no_change_ahead_of_its_scan),
        ETCD_TEST(a_response_names_its_last_event_and_progress_follows_it),
        ETCD_TEST(a_watcher_that_loses_its_right_shares_no_further_event),
        ETCD_TEST(a_slow_watcher_delays_no_other_in_a_shortage_of_memory),
        ETCD_TEST(the_engine_keeps_no_message_beyond_its_turn),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
