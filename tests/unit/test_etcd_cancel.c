/* A cancelled call's write is dropped while it waits where a later write can pass it (Q5). */
#include "engine/service/state.h"
#include "unit/support/etcd_rig.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define CREATE(put, more)                                                                \
    "{'compare':[{'key':<m/1>,'target':'CREATE','create_revision':0}],"                  \
    "'success':[{'request_put':{'key':<m/1>" put "}}" more "]}"
#define OLDEST                                                                           \
    ",{'request_range':{'key':<m/>,'range_end':<m0>,'limit':1,'sort_target':'CREATE'}}"

static struct service *service_of_rig(void)
{
    return etcd_rig.nodes->node[etcd_rig.seat].service;
}

static bool is_congested(void *context, uint64_t client)
{
    (void)context;
    (void)client;
    return true;
}

static struct etcd_rig_call *begin(const char *path, const char *request)
{
    struct etcd_rig_call *call = etcd_rig_open(path);
    etcd_rig_send(call, request);
    etcd_rig_run(5);
    assert_false(call->has_ended);
    return call;
}

static void expect_no_key(void)
{
    etcd_rig_run(1000);
    etcd_rig_ask("/kv/range", "{'key':<m/1>}", "r1");
    assert_true(etcd_rig_is_idle());
}

static void cancel_in_lane_and_delete(const char *txn)
{
    struct service_callbacks *callbacks = &service_of_rig()->responder.callbacks;
    etcd_rig_ask("/lease/grant", "{'ID':7,'TTL':60}", "*");
    callbacks->is_congested = is_congested;
    etcd_rig_close(begin("/kv/txn", txn));
    etcd_rig_ask("/kv/deleterange", "{'key':<m/1>}", "r1");
    callbacks->is_congested = nullptr;
    expect_no_key();
}

static void a_mutex_is_not_taken_after_its_own_unlock(void **state)
{
    (void)state;
    cancel_in_lane_and_delete(CREATE(",'lease':7", OLDEST));
}

static void a_txn_without_a_lease_leaves_its_lane_too(void **state)
{
    (void)state;
    cancel_in_lane_and_delete(CREATE("", OLDEST));
}

static bool lose_all(void *context, const struct nodes_frame *frame)
{
    (void)context;
    (void)frame;
    return false;
}

static void writes_that_wait_for_a_leader_are_dropped(void **state)
{
    (void)state;
    etcd_rig_ask("/kv/range", "{'key':<m/1>}", "r1");
    etcd_rig.nodes->filter = lose_all;
    etcd_rig_run(2000);
    etcd_rig_close(begin("/kv/put", "{'key':<m/1>}"));
    etcd_rig_close(begin("/kv/txn", CREATE("", "")));
    etcd_rig.nodes->filter = nullptr;
    expect_no_key();
}

static bool lose_forwards(void *context, const struct nodes_frame *frame)
{
    (void)context;
    return frame->kind != WIRE_FORWARD;
}

static void writes_that_a_dead_leader_has_lost_are_not_sent_again(void **state)
{
    (void)state;
    struct nodes *nodes = etcd_rig.nodes;
    etcd_rig_ask("/lease/grant", "{'ID':7,'TTL':60}", "*");
    nodes->filter = lose_forwards;
    etcd_rig_close(begin("/kv/txn", CREATE(",'lease':7", OLDEST)));
    etcd_rig_close(begin("/kv/txn", CREATE("", "")));
    etcd_rig_close(begin("/kv/put", "{'key':<m/1>}"));
    nodes_kill(nodes, replica_view(service_of_rig()->replica)->leader_index);
    nodes->filter = nullptr;
    etcd_rig_run(2000);
    expect_no_key();
}

static void a_write_that_keeps_its_order_needs_no_client(void **state)
{
    (void)state;
    etcd_rig_ask("/kv/range", "{'key':<m/1>}", "r1");
    struct etcd_rig_call *call = etcd_rig_open("/kv/txn");
    etcd_rig_send(call, CREATE("", OLDEST));
    etcd_rig_close(call);
    etcd_rig_run(50);
    etcd_rig_ask("/kv/range", "{'key':<m/1>}", "r2 *count:1");
}

static bool may_be_dropped(const char *path, const char *request)
{
    struct etcd_rig_call *call = etcd_rig_open(path);
    etcd_rig_send(call, request);
    etcd_rig_expect(call, "* | ok");
    bool is_read = call->sink.is_read;
    etcd_rig_close(call);
    return is_read;
}

static void a_transport_may_drop_only_the_response_of_a_read(void **state)
{
    (void)state;
    assert_false(may_be_dropped("/kv/txn", CREATE("", OLDEST)));
    assert_false(may_be_dropped("/kv/put", "{'key':<a>,'prev_kv':true}"));
    assert_false(may_be_dropped("/kv/deleterange", "{'key':<a>,'prev_kv':true}"));
    assert_true(may_be_dropped("/kv/range", "{'key':<m/1>}"));
    assert_true(
        may_be_dropped("/kv/txn", "{'success':[{'request_range':{'key':<m/1>}}]}"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ETCD_TEST(a_mutex_is_not_taken_after_its_own_unlock),
        ETCD_TEST(a_txn_without_a_lease_leaves_its_lane_too),
        ETCD_TEST(writes_that_wait_for_a_leader_are_dropped),
        ETCD_TEST(writes_that_a_dead_leader_has_lost_are_not_sent_again),
        ETCD_TEST(a_write_that_keeps_its_order_needs_no_client),
        ETCD_TEST(a_transport_may_drop_only_the_response_of_a_read),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
