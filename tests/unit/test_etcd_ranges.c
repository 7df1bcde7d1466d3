/* etcd's ranges of several pages: measured, then sent in parts at one revision. */
#include "unit/support/etcd_rig.h"

#include "base/limits/memory.h"
#include "engine/kv/kv.h"
#include "etcd/api/call.h"
#include "etcd/api/range_response.h"
#include "front/zmq/internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define RANGE(request, pattern) etcd_rig_ask("/kv/range", "{" request "}", pattern)
#define TXN(request, pattern)   etcd_rig_ask("/kv/txn", "{" request "}", pattern)
#define STREAM                  "/etcdserverpb.KV/RangeStream"
#define ALL                     "'key':<^>,'range_end':<^>"
#define BY_VALUE                ALL ",'sort_target':'VALUE'"
#define GET(fields)             "{'request_range':{" fields "}}"
#define NEST(fields)            "{'request_txn':{" fields "}}"
#define COMPACTED               "error 11: * has been compacted"
#define TOO_FAST                "error 14: consens: the keys change too fast*"
#define FILLED                  "r10 kvs:a=a* kvs:h=h*@4/4/1 kvs:z=old@10/10/1 count:9"

enum { MIB = 1024 * 1024, VALUE_BYTES = 400000, SHOWN_BYTES = 24 };

static uint32_t disturbances_left;

static struct nodes_node *own_node(void)
{
    return &etcd_rig.nodes->node[etcd_rig.seat];
}

static const struct kv *own_state(void)
{
    return replica_state(own_node()->replica);
}

static void run_command(struct operation operation)
{
    const struct request request = {.ticket = ++etcd_rig.nodes->last_ticket,
                                    .command.op = operation,
                                    .timeout_ms = 1000};
    nodes_request(etcd_rig.nodes, etcd_rig.seat, &request);
    assert_false(response_is_error(
        nodes_await(etcd_rig.nodes, request.ticket, 1000)->reply.result.status));
}

/* A value repeats its key. That of `e` is small. */
static size_t value_bytes_of(char key)
{
    return key == 'e' ? 100 : VALUE_BYTES + (size_t)key;
}

static void put_large(char key)
{
    static uint8_t value[VALUE_BYTES + 128];
    memset(value, key, sizeof value);
    run_command((struct operation){.number = OP_PUT,
                                   .key = view_of(&key, 1),
                                   .value = view_of(value, value_bytes_of(key))});
}

static void fill(void)
{
    RANGE("'key':<a>", "r1");
    for (const char *key = "cfhaebgd"; *key != '\0'; key++) {
        put_large(*key);
    }
    etcd_rig_ask("/kv/put", "{'key':<z>,'value':<old>}", "r10");
}

static void limit_history(uint64_t bytes)
{
    union {
        const struct kv *read;
        struct kv *changed;
    } kv = {own_state()};
    kv_keep_history(kv.changed, (struct history_limits){.bytes_max = bytes});
}

static void set_clients_memory(uint64_t bytes)
{
    memory_set_budget(MEMORY_FIXED_BYTES + memory_used(MEMORY_DATA) +
                      memory_used(MEMORY_HISTORY) + bytes);
}

static int teardown(void **state)
{
    etcd_rig_run(2);
    assert_int_equal(etcd_rig_held_revision(), 0);
    assert_int_equal(atomic_load(&etcd_rig.etcd->scan_count), 0);
    memory_set_budget(0);
    int result = etcd_rig_teardown(state);
    assert_int_equal(memory_used(MEMORY_TRANSFERS), 0);
    return result;
}

/* ---- contents ---- */

/* Gives each pair in the output of a keys_only range its value. */
static void add_values(struct cs_view output, char *out)
{
    for (size_t i = 0; i < output.bytes; i++) {
        *out++ = (char)output.data[i];
        char key = i > 0 && output.data[i] == '=' ? (char)output.data[i - 1] : '\0';
        if (key == 'z') {
            out = stpcpy(out, "old");
        } else if (key != '\0') {
            memset(out, key, SHOWN_BYTES);
            out += SHOWN_BYTES +
                   snprintf(out + SHOWN_BYTES, 16, "...%zu", value_bytes_of(key));
        }
    }
    *out = '\0';
}

static void expect_as_in_one_page(const char *fields)
{
    char request[512];
    char expected[1024];
    struct etcd_rig_call *call = etcd_rig_open("/kv/range");
    (void)snprintf(request, sizeof request, "{" ALL "%s,'keys_only':true}", fields);
    etcd_rig_send(call, request);
    while (!call->has_ended) {
        etcd_rig_run(1);
    }
    add_values(view_of_buffer(&call->output), expected);
    etcd_rig_close(call);
    (void)snprintf(request, sizeof request, "{" ALL "%s}", fields);
    call = etcd_rig_open("/kv/range");
    etcd_rig_send(call, request);
    etcd_rig_expect(call, expected);
    etcd_rig_close(call);
}

/* The rig checks each message of the stream. */
static void expect_stream(const char *fields)
{
    char request[512];
    (void)snprintf(request, sizeof request, "{" ALL "%s}", fields);
    etcd_rig_ask(STREAM, request, "*range_response{r10 *count:[0-9]}");
}

static void a_large_range_has_the_keys_of_a_small_one(void **state)
{
    (void)state;
    static const char *const ORDERS[] = {"", ",'sort_order':'DESCEND'",
                                         ",'sort_target':'MOD'",
                                         ",'sort_target':'CREATE','sort_order':'DESCEND'",
                                         ",'sort_target':'VALUE','sort_order':'DESCEND'"};
    static const char *const FILTERS[] = {"", ",'min_mod_revision':5", ",'revision':8",
                                          ",'max_create_revision':1"};
    static const int LIMITS[] = {0, 1, 5, 9};
    fill();
    for (size_t i = 0; i < (uint64_t)5 * 4 * 4; i++) {
        char fields[256];
        (void)snprintf(fields, sizeof fields, "%s%s,'limit':%d", ORDERS[i % 5],
                       FILTERS[i / 5 % 4], LIMITS[i / 20]);
        expect_as_in_one_page(fields);
        expect_stream(fields);
    }
}

/* kube-apiserver stops reading at its limit (N6). */
static void a_stream_has_its_header_beside_the_last_pairs(void **state)
{
    (void)state;
    fill();
    etcd_rig_ask(STREAM, "{" ALL ",'limit':5}",
                 "range_response{kvs:a=a*} | "
                 "range_response{r10 *kvs:e=e*@6/6/1 more count:9}");
    etcd_rig_ask(STREAM, "{" ALL ",'sort_order':'DESCEND'}",
                 "range_response{kvs:z*} | range_response{r10 *kvs:a=a*/1 count:9}");
    etcd_rig_ask(STREAM, "{" ALL ",'revision':9,'serializable':true}",
                 "range_response{kvs:a*} | range_response{r10 *kvs:h=h*/1 count:8}");
    etcd_rig_ask(STREAM, "{" ALL ",'min_mod_revision':11}",
                 "range_response{r10 count:9}");
    etcd_rig_ask(STREAM, "{" ALL ",'count_only':true}", "range_response{r10 count:9}");
    etcd_rig_ask(STREAM, "{'key':<y>}", "range_response{r10}");
    etcd_rig_ask(STREAM, "{'key':<z>}", "range_response{r10 kvs:z=old@10/10/1 count:1}");
    etcd_rig_ask(STREAM, "{'key':<z>,'revision':11}", "error 11: *future revision");
}

static void a_txn_keeps_only_its_first_ranges(void **state)
{
    (void)state;
    fill();
    struct etcd_rig_call *call = etcd_rig_open("/kv/txn");
    call->is_full = true;
#define ONE(key) GET("'key':<" key ">") ","
    etcd_rig_send(
        call, "{'success':[" ONE("a") ONE("b") ONE("c") ONE("d") ONE("x")
                  NEST("'success':[" ONE("f") GET(ALL ",'revision':3") "]") "," ONE("g")
                      GET("'key':<h>,'keys_only':true") "]}");
    etcd_rig_run(50);
    assert_in_range(call->call->held_bytes, 3 * VALUE_BYTES, 7 * VALUE_BYTES);
    assert_int_equal(etcd_rig_held_revision(), 3);
    call->is_full = false;
    etcd_rig_expect(call,
                    "r10 succeeded range{r10 kvs:a=a* range{r10 kvs:d=d*@9/9/1 count:1} "
                    "range{r10} txn{r0 succeeded range{r10 kvs:f=f*@3/3/1 count:1} "
                    "range{r10 kvs:c=c* kvs:f=f*@3/3/1 count:2}} range{r10 kvs:g=g* "
                    "range{r10 kvs:h=@4/4/1 count:1} | ok");
    etcd_rig_close(call);
}

/* ---- one revision ---- */

static void write_between_pages(const struct request *request)
{
    if (request->command.op.listing.after.bytes > 0 && disturbances_left > 0) {
        disturbances_left--;
        run_command((struct operation){.number = OP_PUT,
                                       .key = view_of_text("z"),
                                       .value = view_of_text("new")});
    }
}

static void compact_between_pages(const struct request *request)
{
    uint32_t before = disturbances_left;
    write_between_pages(request);
    if (disturbances_left < before) {
        run_command((struct operation){.number = OP_COMPACT,
                                       .amount = (int64_t)kv_revision(own_state())});
    }
}

/* As loading a snapshot does. */
static void forget_between_pages(const struct request *request)
{
    uint32_t before = disturbances_left;
    write_between_pages(request);
    if (disturbances_left < before) {
        limit_history(LIMIT_HISTORY_BYTES);
    }
}

static void disturb(void (*on_request)(const struct request *request), uint32_t count)
{
    etcd_rig.on_request = on_request;
    disturbances_left = count;
}

static void all_pages_show_the_revision_of_the_header(void **state)
{
    (void)state;
    fill();
    disturb(write_between_pages, 2);
    RANGE(ALL, FILLED);
    disturb(write_between_pages, 1);
    TXN("'success':[" GET(ALL ",'limit':4") "," GET("'key':<z>") "]",
        "r12 succeeded range{r12 kvs:a* kvs:d=d*@9/9/1 more count:9} "
        "range{r12 kvs:z=new@10/12/3 count:1}");
    disturb(compact_between_pages, 1);
    RANGE(ALL ",'revision':13", "r13 kvs:a* kvs:z=new@10/13/4 count:9");
    RANGE(ALL ",'revision':13", COMPACTED);
    TXN("'success':[" GET(ALL) "," GET(ALL ",'revision':13") "]", COMPACTED);

    disturb(forget_between_pages, 1);
    RANGE(ALL, "r15 kvs:a* kvs:z=new@10/15/6 count:9");
    disturb(forget_between_pages, 1);
    TXN("'success':[" GET("'key':<z>") "," GET(ALL) "]",
        "r16 succeeded range{r16 kvs:z=new@10/16/7 count:1} range{r16 *16/7 count:9}");
    disturb(forget_between_pages, 1);
    RANGE(ALL ",'revision':16", COMPACTED);
    disturb(forget_between_pages, 10);
    RANGE(ALL, TOO_FAST);
}

static struct etcd_rig_call *open_unread(const char *request)
{
    struct etcd_rig_call *call = etcd_rig_open("/kv/range");
    call->is_full = true;
    etcd_rig_send(call, request);
    etcd_rig_run(50);
    assert_false(call->has_ended);
    return call;
}

static void an_unread_range_holds_its_revision_and_no_values(void **state)
{
    (void)state;
    fill();
    struct etcd_rig_call *call = open_unread("{" ALL ",'sort_order':'DESCEND'}");
    uint32_t request_count = etcd_rig.request_count;
    etcd_rig_run(50);
    assert_int_equal(etcd_rig.request_count, request_count);
    assert_in_range(call->parts.bytes + call->call->held_bytes, 1, 8192);
    assert_int_equal(etcd_rig_held_revision(), 10);
    put_large('a');
    run_command((struct operation){.number = OP_DELETE, .key = view_of_text("b")});
    call->is_full = false;
    etcd_rig_expect(call, "r10 kvs:z* kvs:b=b*@7/7/1 kvs:a=a*@5/5/1 count:9 | ok");
    etcd_rig_close(call);

    call = open_unread("{" ALL "}");
    assert_int_not_equal(etcd_rig_held_revision(), 0);
    etcd_rig_close(call);
    etcd_rig_run(10);
    assert_int_equal(etcd_rig_held_revision(), 0);
}

static void a_range_that_loses_its_revision_fails(void **state)
{
    (void)state;
    fill();
    struct etcd_rig_call *calls[] = {open_unread("{" ALL "}"),
                                     open_unread("{" ALL ",'sort_order':'DESCEND'}"),
                                     open_unread("{" ALL ",'revision':10}")};
    put_large('a');
    limit_history(LIMIT_HISTORY_BYTES);
    for (size_t i = 0; i < 3; i++) {
        calls[i]->is_full = false;
        etcd_rig_expect(calls[i], i < 2 ? TOO_FAST : COMPACTED);
        etcd_rig_close(calls[i]);
    }
}

static void an_unread_range_is_buffered_once_its_revision_costs_more(void **state)
{
    (void)state;
    fill();
    limit_history((uint64_t)4 * MIB);
    struct etcd_rig_call *call = open_unread("{" ALL "}");
    for (int i = 0; i < 30; i++) {
        put_large('a');
    }
    etcd_rig_expect(call, "r10 kvs:a=a*@5/5/1 * count:9 | ok");
    etcd_rig_close(call);
}

/* ---- memory ---- */

static void fill_links(const struct request *request)
{
    (void)request;
    if (disturbances_left > 0 && --disturbances_left == 0) {
        atomic_fetch_add(&etcd_rig.router->clients.links->bytes, LIMIT_UNREAD_BYTES);
    }
}

static void a_page_that_the_node_refuses_is_read_again(void **state)
{
    (void)state;
    fill();
    for (int i = 0; i < 2; i++) {
        struct etcd_rig_call *call =
            open_unread(i == 0 ? "{" ALL "}" : "{" ALL ",'sort_target':'MOD'}");
        disturb(fill_links, 2);
        call->is_full = false;
        etcd_rig_run(20);
        assert_false(call->has_ended);
        atomic_fetch_sub(&etcd_rig.router->clients.links->bytes, LIMIT_UNREAD_BYTES);
        while (!call->has_ended) { // the pause follows the real clock
            etcd_rig_run(1);
        }
        etcd_rig_expect(call, "r10 kvs:* kvs:z=old@10/10/1 count:9 | ok");
        etcd_rig_close(call);
        assert_int_equal(disturbances_left, 0);
    }
}

static void a_range_sorted_by_value_waits_for_memory(void **state)
{
    (void)state;
    uint64_t taken_bytes = 0;
    fill();
    set_clients_memory((uint64_t)64 * MIB);
    memory_count(MEMORY_TRANSFERS, &taken_bytes, call_hold_max() - (uint64_t)2 * MIB);
    RANGE(ALL, FILLED);
    RANGE(ALL ",'sort_order':'DESCEND'", "r10 kvs:z* kvs:a=a* count:9");
    struct etcd_rig_call *call = open_unread("{" BY_VALUE "}");
    assert_int_equal(call->announced_bytes + call->call->held_bytes, 0);
    memory_count(MEMORY_TRANSFERS, &taken_bytes, 0);
    call->is_full = false;
    etcd_rig_expect(call, FILLED " | ok");
    etcd_rig_close(call);

    memory_count(MEMORY_WATCHES, &taken_bytes, memory_for_clients() - (uint64_t)2 * MIB);
    RANGE(BY_VALUE,
          "error 9: consens: sorting this range takes more than * Set `limit`*");
    memory_count(MEMORY_WATCHES, &taken_bytes, 0);
}

static void a_selection_holds_only_what_it_counts(void **state)
{
    (void)state;
    enum { KEYS = 1000 };
    struct arena arena = {};
    struct range_response selection;
    Pb__RangeRequest request = PB__RANGE_REQUEST__INIT;
    request.key = message_bytes(view_of_text("a"));
    request.sort_target = PB__RANGE_REQUEST__TARGET__MOD;
    request.sort_order = PB__RANGE_REQUEST__ORDER__DESCEND;
    for (request.limit = 0; request.limit <= 1; request.limit++) {
        range_response_init(&selection, &request, &arena);
        for (uint64_t i = 1; i <= KEYS; i++) {
            struct cs_view last_key;
            range_response_add(&selection, &(struct key_result){.item_revision = i},
                               &last_key);
        }
        range_response_keep(&selection);
        uint64_t count = request.limit == 0 ? KEYS : 1;
        assert_int_equal(range_response_row_count(&selection), count);
        assert_in_range(selection.rows.capacity_bytes + selection.owned.bytes, 1,
                        range_response_bytes(&selection));
        assert_in_range(range_response_bytes(&selection), 1, 2048 + 200 * count);
        assert_in_range(range_response_scratch_bytes(&selection), 1, 16 * count);
        range_response_fini(&selection);
    }
    arena_fini(&arena);
}

#define RANGES_TEST(name) cmocka_unit_test_setup_teardown(name, etcd_rig_setup, teardown)

/* ---- the reads of a write ---- */

#define SET(key)    "{'request_put':{'key':<" key ">,'value':<new>}}"
#define DEL(fields) "{'request_delete_range':{" fields "}}"
#define A_TO_Z      "'key':<a>,'range_end':<z>"

/* From a to y, with more than LIMIT_READ_BYTES. */
static void fill_beyond_the_log(void)
{
    RANGE("'key':<a>", "r1");
    for (int key = 'a'; key <= 'y'; key++) {
        put_large((char)key);
    }
}

static void a_txn_that_writes_reads_a_past_revision(void **state)
{
    (void)state;
    fill();
    TXN("'success':[" SET("z") "," GET("'key':<z>,'revision':10") "," GET(
            "'key':<z>") "," GET(ALL ",'revision':4") "]",
        "r11 succeeded put{r11} range{r11 kvs:z=old@10/10/1 count:1} "
        "range{r11 kvs:z=new@10/11/2 count:1} range{r11 kvs:c=c* kvs:h=h* count:3}");
    etcd_rig_ask("/kv/compaction", "{'revision':5}", "r11");
    TXN("'success':[" SET("z") "," GET("'key':<z>,'revision':4") "]", COMPACTED);
    RANGE("'key':<z>", "r11 *");
}

static void large_reads_of_a_write_show_the_state_at_their_place(void **state)
{
    (void)state;
    fill_beyond_the_log();
    TXN("'success':[" GET(A_TO_Z) "," SET("a") "," GET(
            "'key':<a>,'range_end':<c>") "," SET("b") "," GET(A_TO_Z) "]",
        "r27 succeeded range{r26 kvs:a=a* kvs:b=b* count:25} put{r27} "
        "range{r27 kvs:a=new@2/27/2 kvs:b=b*@3/3/1 count:2} put{r27} "
        "range{r27 kvs:a=new@2/27/2 kvs:b=new@3/27/2 kvs:c=c* count:25}");
    put_large('a');
    TXN("'success':[" SET("a") "," GET(A_TO_Z) "," SET("b") "]",
        "error 9: consens: * 8 MiB *");
    RANGE("'key':<x>", "r28 *");
}

static void a_deletion_returns_more_than_a_logged_result_holds(void **state)
{
    (void)state;
    fill_beyond_the_log();
    etcd_rig_ask("/kv/deleterange", "{" A_TO_Z ",'prev_kv':true}",
                 "r27 deleted:25 prev_kvs:a=a* prev_kvs:y=y*@26/26/1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        RANGES_TEST(a_large_range_has_the_keys_of_a_small_one),
        RANGES_TEST(a_stream_has_its_header_beside_the_last_pairs),
        RANGES_TEST(a_txn_keeps_only_its_first_ranges),
        RANGES_TEST(all_pages_show_the_revision_of_the_header),
        RANGES_TEST(an_unread_range_holds_its_revision_and_no_values),
        RANGES_TEST(a_range_that_loses_its_revision_fails),
        RANGES_TEST(an_unread_range_is_buffered_once_its_revision_costs_more),
        RANGES_TEST(a_page_that_the_node_refuses_is_read_again),
        RANGES_TEST(a_range_sorted_by_value_waits_for_memory),
        cmocka_unit_test(a_selection_holds_only_what_it_counts),
        RANGES_TEST(a_txn_that_writes_reads_a_past_revision),
        RANGES_TEST(large_reads_of_a_write_show_the_state_at_their_place),
        RANGES_TEST(a_deletion_returns_more_than_a_logged_result_holds),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
