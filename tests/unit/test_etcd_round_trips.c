/* The round trips between nodes that calls take, as listed in loadtest/results.md. */
#include "unit/support/etcd_rig.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { ROUND_TRIP_MS = 40, PAUSE_MS = 5 * ROUND_TRIP_MS };

struct delayed {
    uint64_t due_ms;
    uint32_t to;
    struct cs_buffer bytes;
};

static struct delayed frames[NODES_FRAMES_MAX]; // a ring
static uint32_t sent_count;
static uint32_t delivered_count;

static bool delay(void *context, const struct nodes_frame *frame)
{
    (void)context;
    assert_true(sent_count - delivered_count < NODES_FRAMES_MAX);
    struct delayed *copy = &frames[sent_count++ % NODES_FRAMES_MAX];
    *copy = (struct delayed){.due_ms = etcd_rig.nodes->now_ms + ROUND_TRIP_MS / 2 - 1,
                             .to = frame->to};
    buffer_append(&copy->bytes, frame->bytes.data, frame->bytes.bytes);
    return false;
}

static void deliver(uint64_t until_ms)
{
    for (; delivered_count < sent_count; delivered_count++) {
        struct delayed *frame = &frames[delivered_count % NODES_FRAMES_MAX];
        if (frame->due_ms > until_ms) {
            return;
        }
        nodes_deliver(etcd_rig.nodes, frame->to, view_of_buffer(&frame->bytes));
        buffer_fini(&frame->bytes);
    }
}

static void run(uint64_t ms)
{
    for (uint64_t i = 0; i < ms; i++) {
        etcd_rig_run(1);
        deliver(etcd_rig.nodes->now_ms);
    }
}

static struct etcd_rig_call *start(const char *path, const char *request)
{
    run(PAUSE_MS);
    struct etcd_rig_call *call = etcd_rig_open(path);
    etcd_rig_send(call, request);
    return call;
}

/* The rig moves in milliseconds, so a call may be off by a few. Half a round trip fails. */
static uint64_t trips_of(uint64_t ms)
{
    ms += ROUND_TRIP_MS / 4;
    assert_in_range(ms % ROUND_TRIP_MS, 0, ROUND_TRIP_MS / 2);
    return ms / ROUND_TRIP_MS;
}

static uint64_t await(struct etcd_rig_call *call, const char *pattern)
{
    uint64_t ms = 0;
    for (; call->output.bytes == 0 && ms < ETCD_TIMEOUT_MS; ms++) {
        run(1);
    }
    etcd_rig_expect(call, pattern);
    etcd_rig_close(call);
    return trips_of(ms);
}

static uint64_t count(const char *path, const char *request)
{
    return await(start(path, request), "* | ok");
}

static uint64_t start_native(uint32_t seat, struct request request)
{
    run(PAUSE_MS);
    request.ticket = ++etcd_rig.nodes->last_ticket;
    request.timeout_ms = ETCD_TIMEOUT_MS;
    nodes_request(etcd_rig.nodes, seat, &request);
    return request.ticket;
}

static uint64_t await_native(uint64_t ticket)
{
    uint64_t ms = 0;
    for (; nodes_answer_to(etcd_rig.nodes, ticket) == nullptr && ms < ETCD_TIMEOUT_MS;
         ms++) {
        run(1);
    }
    assert_int_equal(nodes_status_of(etcd_rig.nodes, ticket), CS_CREATED);
    return trips_of(ms);
}

static void check_native_lock(uint32_t seat, uint64_t write)
{
    const struct request lock = {
        .command = {.op = {.number = OP_PUT, .key = view_of_text("n"), .ttl_ms = 60000},
                    .condition = COMMAND_IF_ABSENT},
        .wait_ms = 5000};
    const struct request release = {
        .command.op = {.number = OP_DELETE, .key = view_of_text("n")}};
    assert_int_equal(await_native(start_native(seat, lock)), write);
    uint64_t waiter = start_native(seat, lock);
    (void)start_native(seat, release);
    assert_int_equal(await_native(waiter), 2 * write);
}

static void check_locks(uint64_t write, uint64_t read)
{
    assert_int_equal(count("/election/campaign", "{'name':<e>,'lease':1}"), write);
    assert_int_equal(count("/election/proclaim", "{'leader':{'key':<e/1>,'rev':2}}"),
                     write);
    assert_int_equal(count("/election/resign", "{'leader':{'key':<e/1>,'rev':2}}"),
                     write);
    assert_int_equal(count("/lock/lock", "{'name':<m>,'lease':1}"), write);
    struct etcd_rig_call *waiter = start("/lock/lock", "{'name':<m>,'lease':2}");
    (void)start("/lock/unlock", "{'key':<m/1>}");
    assert_int_equal(await(waiter, "*m/2 | ok"), write + read);
    assert_int_equal(count("/lock/unlock", "{'key':<m/2>}"), write);
}

#define OLDEST                                                                           \
    "{'request_range':{'key':<g/>,'range_end':<g0>,'limit':1,"                           \
    "'sort_order':'ASCEND','sort_target':'CREATE'}}"
#define GO_MUTEX                                                                         \
    "{'compare':[{'key':<g/1>,'target':'CREATE','create_revision':0}],"                  \
    "'success':[{'request_put':{'key':<g/1>,'lease':1}}," OLDEST "],"                    \
    "'failure':[{'request_range':{'key':<g/1>}}," OLDEST "]}"
#define SWAP                                                                             \
    "{'compare':[{'key':<s>,'target':'MOD','mod_revision':0}],"                          \
    "'success':[{'request_put':{'key':<s>}}],'failure':[{'request_range':{'key':<s>}}]}"

static void check_calls(uint32_t seat, uint64_t write)
{
    etcd_rig_use_node(seat);
    etcd_rig_ask("/lease/grant", "{'ID':1,'TTL':600}", "*");
    etcd_rig_ask("/lease/grant", "{'ID':2,'TTL':600}", "*");
    etcd_rig_ask("/auth/user/add", "{'name':'root','password':'p'}", "*");
    etcd_rig_ask("/auth/user/grant", "{'user':'root','role':'root'}", "*");
    etcd_rig.nodes->filter = delay;
    uint64_t read = count("/kv/range", "{'key':<k>}");
    assert_int_equal(read, 1);
    check_locks(write, read);
    check_native_lock(seat, write);
    assert_int_equal(count("/kv/txn", GO_MUTEX), write);
    assert_int_equal(count("/kv/txn", SWAP), write);
    assert_int_equal(count("/kv/txn", SWAP), write); // the compare fails
    assert_int_equal(
        await(start("/watch", "{'create_request':{'key':<k>}}"), "* created"), 0);
    (void)count("/auth/enable", "{}");
    assert_int_equal(count("/auth/authenticate", "{'name':'root','password':'p'}"), read);
    etcd_rig.nodes->filter = nullptr;
    deliver(UINT64_MAX);
}

static void calls_at_the_leader_take_the_listed_round_trips(void **state)
{
    (void)state;
    check_calls((etcd_rig.seat + 2) % 3, 1);
}

static void calls_at_a_follower_take_the_listed_round_trips(void **state)
{
    (void)state;
    check_calls(etcd_rig.seat, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ETCD_TEST(calls_at_the_leader_take_the_listed_round_trips),
        ETCD_TEST(calls_at_a_follower_take_the_listed_round_trips),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
