/* Lasting calls of etcd's API at moments that tests/system/etcd_watch.py cannot choose. */
#include "unit/support/etcd_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct etcd_rig_call *start(const char *path, const char *request)
{
    struct etcd_rig_call *call = etcd_rig_open(path);
    etcd_rig_send(call, request);
    etcd_rig_run(200);
    return call;
}

static void grant_leases(void)
{
    etcd_rig_ask("/lease/grant", "{'ID':1,'TTL':60}", "*");
    etcd_rig_ask("/lease/grant", "{'ID':2,'TTL':60}", "*");
    etcd_rig_ask("/lease/grant", "{'ID':3,'TTL':60}", "*");
}

static void a_release_wakes_one_waiter(void **state)
{
    (void)state;
    grant_leases();
    etcd_rig_ask("/lock/lock", "{'name':<m>,'lease':1}", "*m/1*");
    struct etcd_rig_call *second = start("/lock/lock", "{'name':<m>,'lease':2}");
    struct etcd_rig_call *third = start("/lock/lock", "{'name':<m>,'lease':3}");
    uint32_t requests = etcd_rig.request_count;
    etcd_rig_run(3000);
    etcd_rig_ask("/lock/unlock", "{'key':<m/1>}", "*");
    etcd_rig_expect(second, "*m/2* | ok");
    assert_int_equal(etcd_rig.request_count, requests + 2); // the delete, and one list
    assert_false(third->has_ended);
}

static void a_call_that_ends_at_any_step_leaves_no_key(void **state)
{
    (void)state;
    grant_leases();
    etcd_rig_ask("/lock/lock", "{'name':<m>,'lease':1}", "*m/1*");
    for (uint32_t steps = 1; steps <= 4; steps++) { // get, put, list, watch
        uint32_t requests = etcd_rig.request_count + steps;
        struct etcd_rig_call *call = etcd_rig_open("/lock/lock");
        etcd_rig_send(call, "{'name':<m>,'lease':2}");
        for (int i = 0; i < 1000 && etcd_rig.request_count < requests; i++) {
            etcd_rig_run(1);
        }
        assert_in_range(etcd_rig.request_count, requests, UINT32_MAX);
        etcd_rig_close(call);
        etcd_rig_run(200);
        etcd_rig_ask("/kv/range", "{'key':<m/>,'range_end':<m0>}", "*m/1=* count:1");
    }
}

static void an_abandoned_call_does_not_release_the_lock_of_its_repetition(void **state)
{
    (void)state;
    grant_leases();
    etcd_rig_ask("/lock/lock", "{'name':<m>,'lease':1}", "*m/1*");
    struct etcd_rig_call *abandoned = start("/lock/lock", "{'name':<m>,'lease':2}");
    abandoned->is_stalled = true;
    etcd_rig_ask("/lock/unlock", "{'key':<m/1>}", "*");
    etcd_rig_ask("/lock/lock", "{'name':<m>,'lease':2}", "*m/2*");
    etcd_rig_close(abandoned);
    etcd_rig_run(200);
    etcd_rig_ask("/kv/range", "{'key':<m/2>}", "*count:1");
}

static void a_waiter_whose_key_is_deleted_fails_at_once(void **state)
{
    (void)state;
    grant_leases();
    etcd_rig_ask("/election/campaign", "{'name':<e>,'lease':1}", "*e/1*");
    struct etcd_rig_call *second = start("/election/campaign", "{'name':<e>,'lease':2}");
    etcd_rig_ask("/lease/revoke", "{'ID':2}", "*");
    etcd_rig_expect(second, "error 2: election: not leader");
    struct etcd_rig_call *third = start("/lock/lock", "{'name':<e>,'lease':3}");
    etcd_rig_ask("/lock/unlock", "{'key':<e/3>}", "*");
    etcd_rig_expect(third, "error 2: mutex: session is expired");
}

static void a_watch_batches_revisions_and_ends_without_a_quorum(void **state)
{
    (void)state;
    etcd_rig_ask("/kv/put", "{'key':<a>,'value':<x>}", "r2");
    etcd_rig_ask("/kv/put", "{'key':<a>,'value':<y>}", "r3");
    struct etcd_rig_call *plain =
        start("/watch", "{'create_request':{'key':<a>,'start_revision':1}}");
    etcd_rig_expect(plain, "r3 created | r3 events{kv:a=x@2/2/1} events{kv:a=y@2/3/2}");
    etcd_rig.caller.needs_leader = true;
    struct etcd_rig_call *strict = start("/watch", "{'create_request':{'key':<b>}}");
    nodes_kill(etcd_rig.nodes, (etcd_rig.seat + 1) % 3);
    nodes_kill(etcd_rig.nodes, (etcd_rig.seat + 2) % 3);
    etcd_rig_run(5000);
    etcd_rig_expect(strict, "* | error 14: etcdserver: no leader");
    etcd_rig_expect(plain, "error 14: etcdserver: request timed out");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ETCD_TEST(a_release_wakes_one_waiter),
        ETCD_TEST(a_call_that_ends_at_any_step_leaves_no_key),
        ETCD_TEST(an_abandoned_call_does_not_release_the_lock_of_its_repetition),
        ETCD_TEST(a_waiter_whose_key_is_deleted_fails_at_once),
        ETCD_TEST(a_watch_batches_revisions_and_ends_without_a_quorum),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
