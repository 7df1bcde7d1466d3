/* The errors of a node without its leader are those after which Go's client takes the next (H4). */
#include "engine/replica/inspect.h"
#include "etcd/api/call.h"
#include "unit/support/etcd_rig.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define CUT_OFF "error 14: consens: no leader can be reached*"

static bool lose_all(void *context, const struct nodes_frame *frame)
{
    (void)context;
    return frame->from != etcd_rig.seat && frame->to != etcd_rig.seat;
}

static bool lose_to_leader(void *context, const struct nodes_frame *frame)
{
    uint32_t leader = *(const uint32_t *)context;
    return lose_all(nullptr, frame) || (frame->from != leader && frame->to != leader);
}

static struct etcd_rig_call *begin_watch(void)
{
    etcd_rig.caller.needs_leader = true;
    struct etcd_rig_call *watch = etcd_rig_open("/watch");
    etcd_rig_send(watch, "{'create_request':{'key':<a>}}");
    etcd_rig_expect(watch, "*created*");
    return watch;
}

static void a_node_that_is_cut_off_makes_the_client_repeat_each_call(void **state)
{
    (void)state;
    static uint32_t leader;
    leader = replica_view(etcd_rig.nodes->node[etcd_rig.seat].replica)->leader_index;
    struct etcd_rig_call *watch = begin_watch();
    etcd_rig.nodes->context = &leader;
    etcd_rig.nodes->filter = lose_to_leader;
    etcd_rig_run(2000);

    uint64_t began_ms = etcd_rig.nodes->now_ms;
    etcd_rig_ask("/kv/put", "{'key':<a>}", "error 14: etcdserver: no leader");
    etcd_rig_ask("/lease/keepalive", "{'ID':7}", CUT_OFF);
    etcd_rig.caller.needs_leader = false;
    etcd_rig_ask("/kv/put", "{'key':<a>}", "error 14: there is no connection available");
    etcd_rig_ask("/kv/range", "{'key':<a>,'serializable':true}", "r1");
    assert_in_range(etcd_rig.nodes->now_ms - began_ms, 0, 100);
    etcd_rig_ask("/watch", "{'create_request':{'key':<a>}}", CUT_OFF);
    assert_in_range(etcd_rig.nodes->now_ms - began_ms, 200, 400);
    etcd_rig_expect(watch, CUT_OFF);
}

static void
a_watch_is_told_of_no_leader_only_after_it_could_resume_elsewhere(void **state)
{
    (void)state;
    struct etcd_rig_call *watch = begin_watch();
    etcd_rig.nodes->filter = lose_all;
    etcd_rig_expect(watch, CUT_OFF);
    assert_int_not_equal(etcd_rig.etcd->resuming_until_ms, 0);
    etcd_rig.etcd->resuming_until_ms = UINT64_MAX; // it runs on the real clock
    etcd_rig_ask("/watch", "{'create_request':{'key':<a>}}", CUT_OFF);
    etcd_rig.etcd->resuming_until_ms = 1;
    etcd_rig_ask("/watch", "{'create_request':{'key':<a>}}",
                 "error 14: etcdserver: no leader");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ETCD_TEST(a_node_that_is_cut_off_makes_the_client_repeat_each_call),
        ETCD_TEST(a_watch_is_told_of_no_leader_only_after_it_could_resume_elsewhere),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
