/* Lasting calls of etcd's API at moments that tests/system/etcd/etcd_watch.py cannot choose. */
#include "base/level.h"
#include "base/limits/memory.h"
#include "engine/service/state.h"
#include "unit/support/etcd_rig.h"
#include "unit/support/stalls.h"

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
    assert_int_equal(etcd_rig.request_count,
                     requests + 3); // a get, the delete, and one list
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
    uint64_t applied = replica_stats_of(etcd_rig.nodes->node[0].replica)->writes_applied;
    etcd_rig_ask("/lease/revoke", "{'ID':2}", "*");
    etcd_rig_expect(second, "error 2: election: not leader");
    // It writes nothing, which a full disk would refuse.
    assert_int_equal(replica_stats_of(etcd_rig.nodes->node[0].replica)->writes_applied,
                     applied + 1);
    struct etcd_rig_call *third = start("/lock/lock", "{'name':<e>,'lease':3}");
    etcd_rig_ask("/lock/unlock", "{'key':<e/3>}", "*");
    etcd_rig_expect(third, "error 2: mutex: session is expired");
}

/* ---- calls that end while their writes are under way (K12, K13) ---- */

#define LOCK_1    "{'name':<m>,'lease':1}"
#define LOCK_2    "{'name':<m>,'lease':2}"
#define TIMED_OUT "error 14: etcdserver: request timed out"

static uint32_t leader_seat(void)
{
    return (etcd_rig.seat + 2) % 3;
}

static void expect_keys(const char *pattern)
{
    etcd_rig_use_node(leader_seat());
    etcd_rig_ask("/kv/range", "{'key':<m/>,'range_end':<m0>}", pattern);
}

/* Starts a call on a follower whose writes stall. Further calls go to the leader. */
static struct etcd_rig_call *start_stalled(const char *path, const char *request)
{
    stalls_begin(etcd_rig.nodes, etcd_rig.seat, STALL_FORWARDS);
    etcd_rig_use_node(etcd_rig.seat);
    struct etcd_rig_call *call = start(path, request);
    etcd_rig_use_node(leader_seat());
    assert_false(call->has_ended);
    return call;
}

static void end_stalls(void)
{
    stalls_end(etcd_rig.nodes);
    etcd_rig_run(1000);
    assert_true(etcd_rig_is_idle());
}

static void a_late_write_leaves_the_lock_to_the_repetition(void **state)
{
    (void)state;
    grant_leases();
    etcd_rig_close(start_stalled("/lock/lock", LOCK_1));
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    end_stalls();
    expect_keys("*m/1=@2/2/1+1 count:1");
}

static void a_late_undo_leaves_the_lock_to_the_repetition(void **state)
{
    (void)state;
    grant_leases();
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    struct etcd_rig_call *first = start("/lock/lock", LOCK_2);
    stalls_begin(etcd_rig.nodes, etcd_rig.seat, STALL_FORWARDS);
    etcd_rig_close(first);
    etcd_rig_use_node(leader_seat());
    etcd_rig_ask("/lock/unlock", "{'key':<m/1>}", "*");
    etcd_rig_ask("/lock/lock", LOCK_2, "*m/2*");
    end_stalls();
    expect_keys("*m/2=* count:1");
}

static void a_holder_that_calls_again_and_gives_up_keeps_the_lock(void **state)
{
    (void)state;
    grant_leases();
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    etcd_rig_close(start_stalled("/lock/lock", LOCK_1));
    end_stalls();
    expect_keys("*m/1=@2/3/2+1 count:1");
}

static void a_write_that_arrives_after_its_timeout_and_the_unlock_is_undone(void **state)
{
    (void)state;
    grant_leases();
    etcd_rig_expect(start_stalled("/lock/lock", LOCK_1), TIMED_OUT);
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    etcd_rig_ask("/lock/unlock", "{'key':<m/1>}", "r3");
    end_stalls();
    expect_keys("r5");
}

static void a_cancelled_repetition_leaves_the_lock_to_the_first_call(void **state)
{
    (void)state;
    grant_leases();
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    struct etcd_rig_call *first = start("/election/campaign", "{'name':<m>,'lease':2}");
    struct etcd_rig_call *second =
        start("/election/campaign", "{'name':<m>,'lease':2,'value':<new>}");
    second->is_stalled = true;
    etcd_rig_ask("/lock/unlock", "{'key':<m/1>}", "*");
    etcd_rig_expect(first, "*m/2* | ok");
    etcd_rig_close(second);
    etcd_rig_run(200);
    expect_keys("*m/2=new@3/* count:1");
}

static void a_waiter_joins_again_if_its_repetition_is_undone(void **state)
{
    (void)state;
    grant_leases();
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    struct etcd_rig_call *first = start("/lock/lock", LOCK_2);
    etcd_rig_close(start("/lock/lock", LOCK_2));
    etcd_rig_run(200);
    etcd_rig_ask("/lock/unlock", "{'key':<m/1>}", "*");
    etcd_rig_expect(first, "*m/2* | ok");
}

static void a_repetition_cannot_undo_a_lock_that_was_granted_meanwhile(void **state)
{
    (void)state;
    grant_leases();
    etcd_rig_use_node(leader_seat());
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    struct etcd_rig_call *first = start("/lock/lock", LOCK_2);
    etcd_rig_close(start_stalled("/lock/lock", LOCK_2));
    etcd_rig_ask("/lock/unlock", "{'key':<m/1>}", "*");
    etcd_rig_expect(first, "*m/2* | ok");
    end_stalls();
    expect_keys("*m/2=* count:1");
}

static void a_late_unlock_or_resign_leaves_the_next_acquisition_alone(void **state)
{
    (void)state;
    grant_leases();
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    etcd_rig_close(start_stalled("/lock/unlock", "{'key':<m/1>}"));
    etcd_rig_close(start_stalled("/election/resign", "{'leader':{'key':<m/1>,'rev':2}}"));
    etcd_rig_close(start_stalled("/election/proclaim",
                                 "{'leader':{'key':<m/1>,'rev':2},'value':<old>}"));
    etcd_rig_ask("/election/campaign", "{'name':<m>,'lease':1,'value':<new>}", "*m/1*");
    end_stalls();
    expect_keys("*m/1=new@2/3/2+1 count:1");
}

static bool has_left(struct etcd_sink *sink)
{
    (void)sink;
    return true;
}

static void an_unlock_is_repeated_only_while_its_client_waits(void **state)
{
    (void)state;
    grant_leases();
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    struct etcd_rig_call *left = start_stalled("/lock/unlock", "{'key':<m/1>}");
    left->sink.has_left = has_left;
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    end_stalls();
    expect_keys("*m/1=* count:1");
    struct etcd_rig_call *waiting = start_stalled("/lock/unlock", "{'key':<m/1>}");
    etcd_rig_ask("/kv/put", "{'key':<m/1>,'lease':1}", "r4");
    end_stalls();
    etcd_rig_expect(waiting, "r5 | ok");
}

static void a_node_that_stops_removes_its_waiters_first(void **state)
{
    (void)state;
    struct service *service = etcd_rig.nodes->node[etcd_rig.seat].service;
    grant_leases();
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    struct etcd_rig_call *waiter = start("/lock/lock", LOCK_2);
    struct etcd_rig_call *leaseless = start("/election/campaign", "{'name':<m>}");
    service_stop(service, etcd_rig.nodes->now_ms);
    assert_false(service_is_drained(service));
    etcd_rig_expect(waiter, "error 14: etcdserver: server stopped");
    etcd_rig_expect(leaseless, "error 14: etcdserver: server stopped");
    assert_true(service_is_drained(service));
    expect_keys("*m/1=* count:1");
    etcd_rig_ask("/lease/leases", "{}", "r6 leases{ID:1} leases{ID:2} leases{ID:3}");
}

static void a_waiter_that_is_cut_off_times_out_and_is_removed_later(void **state)
{
    (void)state;
    grant_leases();
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    struct etcd_rig_call *waiter = start("/lock/lock", LOCK_2);
    stalls_begin(etcd_rig.nodes, etcd_rig.seat, STALL_OUTPUT);
    stalls_begin(etcd_rig.nodes, etcd_rig.seat, STALL_INPUT);
    etcd_rig_run(8000);
    etcd_rig_expect(waiter, TIMED_OUT);
    expect_keys("*count:2");
    stalls_drop();
    etcd_rig_run(2000);
    expect_keys("*m/1=* count:1");
}

/* The node gets no more entries, and notices its stuck disk only after three seconds. */
static void hold_disk(void)
{
    enum { RING_ENTRIES = 64 };
    etcd_rig.nodes->node[etcd_rig.seat].is_disk_held = true;
    etcd_rig_use_node(leader_seat());
    for (int i = 0; i < RING_ENTRIES + 8; i++) {
        etcd_rig_ask("/kv/put", "{'key':<other>}", "r*");
    }
    etcd_rig_use_node(etcd_rig.seat);
}

static void a_waiter_leaves_no_key_when_its_node_cannot_store(void **state)
{
    (void)state;
    grant_leases();
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    struct etcd_rig_call *waiter = start("/lock/lock", LOCK_2);
    hold_disk();
    etcd_rig_run(8000);
    etcd_rig_expect(waiter, "error 14: there is no connection available");
    expect_keys("*m/1=* count:1");
    etcd_rig_run(CLIENT_TIMEOUT_DEFAULT_MS);
    assert_true(etcd_rig_is_idle()); // it does not repeat the delete
}

static void a_waiter_leaves_no_key_although_its_node_never_applies_that(void **state)
{
    (void)state;
    grant_leases();
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    struct etcd_rig_call *waiter = start_stalled("/lock/lock", LOCK_2);
    hold_disk();
    stalls_end(etcd_rig.nodes);
    etcd_rig_run(200);
    expect_keys("*count:2");
    etcd_rig_run(8000);
    etcd_rig_expect(waiter, TIMED_OUT);
    etcd_rig_close(waiter);
    etcd_rig_run(200);
    expect_keys("*m/1=* count:1");
}

static void an_overloaded_node_removes_a_waiter_once_it_has_room(void **state)
{
    (void)state;
    struct waiters *waiters =
        &etcd_rig.nodes->node[etcd_rig.seat].service->responder.waiters;
    uint64_t bytes_max = waiters->held_bytes_max;
    grant_leases();
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    struct etcd_rig_call *waiter = start("/lock/lock", LOCK_2);
    waiters->held_bytes_max = 0;
    etcd_rig_ask("/lock/lock", "{'name':<m>,'lease':3}", "error 8: *too many requests");
    etcd_rig_use_node(leader_seat());
    etcd_rig_ask("/lock/unlock", "{'key':<m/1>}", "*");
    etcd_rig_expect(waiter, TIMED_OUT);
    waiters->held_bytes_max = bytes_max;
    etcd_rig_run(500);
    expect_keys("r5");
}

static void a_refused_call_revokes_the_lease_that_it_has_granted(void **state)
{
    (void)state;
    grant_leases();
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    struct etcd_rig_call *waiter = start("/lock/lock", "{'name':<m>}");
    etcd_rig_ask("/kv/deleterange", "{'key':<m/>,'range_end':<m0>}", "*deleted:2");
    etcd_rig_expect(waiter, "error 2: mutex: session is expired");
    etcd_rig_ask("/lease/leases", "{}", "r4 leases{ID:1} leases{ID:2} leases{ID:3}");
}

/* ---- a node whose state is stale (K13, K16) ---- */

/* The follower hears nothing more. Further calls go to the leader. */
static void begin_lag(void)
{
    stalls_begin(etcd_rig.nodes, etcd_rig.seat, STALL_INPUT);
    etcd_rig_use_node(leader_seat());
}

static struct etcd_rig_call *start_and_end_lag(const char *path, const char *request)
{
    etcd_rig_use_node(etcd_rig.seat);
    struct etcd_rig_call *call = start(path, request);
    assert_false(call->has_ended);
    stalls_end(etcd_rig.nodes);
    etcd_rig_run(200);
    return call;
}

static void a_lagging_node_does_not_grant_a_lock_that_has_passed_on(void **state)
{
    (void)state;
    grant_leases();
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    begin_lag();
    etcd_rig_ask("/lock/unlock", "{'key':<m/1>}", "*");
    etcd_rig_ask("/lock/lock", LOCK_2, "*m/2*");
    struct etcd_rig_call *waiter = start_and_end_lag("/lock/lock", LOCK_1);
    assert_false(waiter->has_ended);
    etcd_rig_ask("/lock/unlock", "{'key':<m/2>}", "*");
    etcd_rig_expect(waiter, "*m/1 | ok");
}

static void a_lagging_node_finds_the_holder_after_its_write(void **state)
{
    (void)state;
    grant_leases();
    begin_lag();
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    assert_false(start_and_end_lag("/lock/lock", LOCK_2)->has_ended);
    expect_keys("*count:2");
}

static void a_cancelled_repetition_on_a_lagging_node_keeps_the_lock(void **state)
{
    (void)state;
    grant_leases();
    begin_lag();
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    etcd_rig_close(start_stalled("/lock/lock", LOCK_1));
    end_stalls();
    expect_keys("*m/1=@2/2/1+1 count:1");
}

static void an_old_release_grants_nothing_to_a_lease_that_has_ended(void **state)
{
    (void)state;
    grant_leases();
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    struct etcd_rig_call *waiter = start("/lock/lock", LOCK_2);
    waiter->is_stalled = true;
    etcd_rig_ask("/lock/unlock", "{'key':<m/1>}", "*");
    begin_lag();
    etcd_rig_ask("/lease/revoke", "{'ID':2}", "*");
    waiter->is_stalled = false;
    etcd_rig_run(100);
    end_stalls();
    etcd_rig_expect(waiter, "error 2: mutex: session is expired");
}

static void a_lagging_node_releases_a_lock_that_it_has_not_seen(void **state)
{
    (void)state;
    grant_leases();
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    begin_lag();
    etcd_rig_ask("/lock/unlock", "{'key':<m/1>}", "*");
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    etcd_rig_expect(start_and_end_lag("/lock/unlock", "{'key':<m/1>}"), "r5 | ok");
    expect_keys("r5");
}

static void a_release_passes_the_brake_of_a_lagging_node(void **state)
{
    (void)state;
    struct brakes *brakes = &etcd_rig.nodes->node[etcd_rig.seat].service->brakes;
    grant_leases();
    begin_lag();
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    etcd_rig_ask("/kv/put", "{'key':<plain>}", "r3");
    brakes->items[brakes->count++] =
        (struct brake){.order.caller = "::1", .until_ms = etcd_rig.nodes->now_ms + 60000};
    etcd_rig.caller.address = "::1";
    struct etcd_rig_call *release = start("/lock/unlock", "{'key':<m/1>}");
    end_stalls();
    etcd_rig_expect(release, "r4 | ok");
    etcd_rig_ask("/lock/unlock", "{'key':<plain>}", "error 8: *");
}

static void a_slow_unlock_leaves_a_key_that_was_created_anew(void **state)
{
    (void)state;
    grant_leases();
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    struct etcd_rig_call *slow = start_stalled("/lock/unlock", "{'key':<m/1>}");
    etcd_rig_ask("/lock/unlock", "{'key':<m/1>}", "r3");
    etcd_rig_ask("/lock/lock", LOCK_1, "*m/1*");
    end_stalls();
    etcd_rig_expect(slow, "r4 | ok");
    expect_keys("*m/1=@4/4/1+1 count:1");
}

/* ---- watches ---- */

static void a_watch_without_memory_for_a_large_revision_can_be_resumed(void **state)
{
    (void)state;
    enum { VALUE_BYTES = 900 * 1000 };
    static char put[VALUE_BYTES + 64];
    uint64_t others_bytes = 0;
    for (int i = 0; i < 6; i++) {
        (void)snprintf(put, sizeof put, "{'key':<a%d>,'value':<%0*d>}", i, VALUE_BYTES,
                       0);
        etcd_rig_ask("/kv/put", put, "r*");
    }
    struct etcd_rig_call *watch =
        start("/watch", "{'create_request':{'key':<a>,'range_end':<b>,'prev_kv':true}}");
    memory_set_budget(UINT64_C(4) << 30);
    memory_count(MEMORY_TRANSFERS, &others_bytes, memory_for_transfers() / 8 * 7);
    etcd_rig_ask("/kv/deleterange", "{'key':<a>,'range_end':<b>}", "r8 deleted:6");
    etcd_rig_expect(watch, "r7 created | error 14: consens: this node has no memory*");
    memory_count(MEMORY_TRANSFERS, &others_bytes, 0);
    memory_set_budget(0);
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
    etcd_rig_expect(strict, "* | error 14: consens: no leader can be reached*");
    etcd_rig_expect(plain, "error 14: etcdserver: request timed out");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ETCD_TEST(a_release_wakes_one_waiter),
        ETCD_TEST(a_call_that_ends_at_any_step_leaves_no_key),
        ETCD_TEST(an_abandoned_call_does_not_release_the_lock_of_its_repetition),
        ETCD_TEST(a_waiter_whose_key_is_deleted_fails_at_once),
        ETCD_TEST(a_late_write_leaves_the_lock_to_the_repetition),
        ETCD_TEST(a_late_undo_leaves_the_lock_to_the_repetition),
        ETCD_TEST(a_holder_that_calls_again_and_gives_up_keeps_the_lock),
        ETCD_TEST(a_write_that_arrives_after_its_timeout_and_the_unlock_is_undone),
        ETCD_TEST(a_cancelled_repetition_leaves_the_lock_to_the_first_call),
        ETCD_TEST(a_waiter_joins_again_if_its_repetition_is_undone),
        ETCD_TEST(a_repetition_cannot_undo_a_lock_that_was_granted_meanwhile),
        ETCD_TEST(a_late_unlock_or_resign_leaves_the_next_acquisition_alone),
        ETCD_TEST(an_unlock_is_repeated_only_while_its_client_waits),
        ETCD_TEST(a_node_that_stops_removes_its_waiters_first),
        ETCD_TEST(a_waiter_that_is_cut_off_times_out_and_is_removed_later),
        ETCD_TEST(a_waiter_leaves_no_key_when_its_node_cannot_store),
        ETCD_TEST(a_waiter_leaves_no_key_although_its_node_never_applies_that),
        ETCD_TEST(an_overloaded_node_removes_a_waiter_once_it_has_room),
        ETCD_TEST(a_refused_call_revokes_the_lease_that_it_has_granted),
        ETCD_TEST(a_lagging_node_does_not_grant_a_lock_that_has_passed_on),
        ETCD_TEST(a_lagging_node_finds_the_holder_after_its_write),
        ETCD_TEST(a_cancelled_repetition_on_a_lagging_node_keeps_the_lock),
        ETCD_TEST(an_old_release_grants_nothing_to_a_lease_that_has_ended),
        ETCD_TEST(a_lagging_node_releases_a_lock_that_it_has_not_seen),
        ETCD_TEST(a_release_passes_the_brake_of_a_lagging_node),
        ETCD_TEST(a_slow_unlock_leaves_a_key_that_was_created_anew),
        ETCD_TEST(a_watch_without_memory_for_a_large_revision_can_be_resumed),
        ETCD_TEST(a_watch_batches_revisions_and_ends_without_a_quorum),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
