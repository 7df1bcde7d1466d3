/* Requests of etcd's API: the wait for the node's URL (N3), headers, the cluster and leases. */
#include "base/limits/memory.h"
#include "engine/kv/etcd.h"
#include "engine/kv/state.h"
#include "engine/paxos/core.h"
#include "engine/replica/internal.h"
#include "engine/service/pending/cluster.h"
#include "engine/service/state.h"
#include "protocol/wire/client_response.h"
#include "protocol/wire/cluster.h"
#include "unit/support/secure_rig.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const char *const URLS[] = {"http://a:1", "http://b:1", "http://c:1"};

static struct replica *replica_of(uint32_t seat)
{
    return secure.nodes->node[seat].replica;
}

static void set_url(uint32_t seat, const char *url)
{
    secure.nodes->node[seat].service->settings.etcd_url = url;
}

static struct request etcd(const char *name, uint32_t number, const char *key)
{
    struct request request = secure_request(name, number, key);
    request.is_etcd = true;
    return request;
}

/* Three open nodes with the port, which have not met yet. */
static int start_fresh(void **state)
{
    (void)state;
    secure = (struct secure_rig){.nodes = nodes_new(3)};
    for (uint32_t seat = 0; seat < 3; seat++) {
        set_url(seat, URLS[seat]);
        replica_of(seat)->kv->level = LEVEL_PLAIN;
    }
    return 0;
}

static struct cluster_report report_for(const char *name)
{
    struct cluster_report report;
    struct cs_view bytes =
        secure_expect(etcd(name, OP_CLUSTER, ""), CS_OK, "")->reply.result.value;
    assert_false(cluster_report_unpack(view_of(bytes.data, bytes.bytes - 1), &report));
    assert_true(cluster_report_unpack(bytes, &report));
    assert_int_equal(report.member_count, 3);
    return report;
}

static void a_new_cluster_serves_from_revision_1_and_then_stays_idle(void **state)
{
    (void)state;
    struct request get = etcd(nullptr, OP_GET, "k");
    get.consistency = REQUEST_LOCAL;
    uint64_t waiting = secure_send(0, get);
    uint64_t cancelled = secure_send(0, etcd(nullptr, OP_WATCH, "k"));
    nodes_request(secure.nodes, 0,
                  &(struct request){.ticket = cancelled, .command.op.number = OP_CANCEL});
    assert_int_equal(nodes_status_of(secure.nodes, cancelled), CS_TIMED_OUT);
    get.timeout_ms = 1;
    secure_await(secure_send(0, get), CS_STARTING, "");
    assert_int_equal(secure_await(waiting, CS_NOT_FOUND, "")->reply.revision, 1);
    nodes_run(secure.nodes, 3000);
    assert_int_equal(replica_stats_of(replica_of(0))->writes_applied, 3);
    assert_int_equal(kv_revision(replica_of(0)->kv), 1);
    assert_true(view_is_text(report_for(nullptr).members[2].url, URLS[2]));

    set_url(0, "http://moved:1");
    set_url(2, nullptr);
    assert_true(view_is_text(report_for(nullptr).members[0].url, "http://moved:1"));
    nodes_run(secure.nodes, 3000);
    assert_int_equal(report_for(nullptr).members[2].url.bytes, 0);
    assert_int_equal(replica_stats_of(replica_of(0))->writes_applied, 5);
}

static void without_a_quorum_only_a_node_that_is_listed_serves(void **state)
{
    (void)state;
    struct request get = etcd(nullptr, OP_GET, "k");
    get.consistency = REQUEST_LOCAL;
    secure_expect(get, CS_NOT_FOUND, "");
    nodes_kill(secure.nodes, 1);
    nodes_kill(secure.nodes, 2);
    nodes_run(secure.nodes, 100);
    secure_expect(get, CS_NOT_FOUND, "");
    set_url(0, "http://moved:1");
    get.wants_leader = true;
    uint64_t first = secure_send(0, get);
    for (uint32_t i = 0; i < 3; i++) { // the last one exceeds the limit
        static uint8_t value[LIMIT_VALUE_DEFAULT_BYTES];
        struct request put = etcd(nullptr, OP_PUT, "k");
        put.command.op.value = view_of(value, sizeof value);
        uint64_t ticket = 0;
        for (uint32_t k = 0; k < (POSTPONED_ETCD_BYTES_MAX - 1) / sizeof value / 2; k++) {
            ticket = secure_send(0, put);
        }
        assert_int_equal(nodes_answer_to(secure.nodes, ticket) != nullptr, i == 2);
    }
    secure_await(first, CS_NO_QUORUM, "cannot be reached");
}

/* Its state has no level yet, and its peers have not shown theirs. */
static void a_node_that_has_not_caught_up_does_not_blame_a_release(void **state)
{
    (void)state;
    struct replica *replica = replica_of(secure.follower);
    struct request breaking = secure_request("root", OP_DELETE, "web/k");
    breaking.command.op.flags = OPERATION_BREAKS_LOCK;
    secure_cut_follower(true);
    nodes_run(secure.nodes, 1500);
    replica->kv->level = LEVEL_PLAIN;
    replica->core->peers[secure.leader].asked_round = 0;
    replica->core->proof.is_given = false;
    replica->freshness = (struct freshness){};
    secure_await(secure_send(secure.follower, breaking), CS_STARTING, "");
}

/* The follower begins a run, with a state that lacks the last write. Returns that revision. */
static uint64_t start_follower_behind(void)
{
    secure_cut_follower(true);
    uint64_t revision =
        secure_expect(etcd("web", OP_PUT, "web/k"), CS_CREATED, "")->reply.revision;
    struct etcd_admission *admission =
        &secure.nodes->node[secure.follower].service->etcd_admission;
    nodes_run(secure.nodes, 1500);
    admission->barrier_id = admission->led_ms = 0;
    return revision;
}

static void a_removed_node_ends_its_postponed_requests(void **state)
{
    (void)state;
    (void)start_follower_behind();
    uint64_t ticket = secure_send(secure.follower, etcd("web", OP_GET, "web/k"));
    assert_null(nodes_answer_to(secure.nodes, ticket));
    replica_of(secure.follower)->halt = PAXOS_HALT_REMOVED;
    service_flush(secure.nodes->node[secure.follower].service, secure.nodes->now_ms);
    assert_int_equal(nodes_status_of(secure.nodes, ticket), CS_STOPPING);
}

static void a_shortage_of_memory_refuses_only_large_requests(void **state)
{
    (void)state;
    static const uint8_t VALUE[LIMIT_VALUE_DEFAULT_BYTES];
    struct request put = etcd("web", OP_PUT, "web/k");
    uint64_t others_bytes = 0;
    uint32_t count = 0;
    put.command.op.value = view_of(VALUE, sizeof VALUE);
    (void)start_follower_behind();
    memory_set_budget(MEMORY_FIXED_BYTES);
    memory_count(MEMORY_TRANSFERS, &others_bytes, memory_for_clients());
    while (nodes_answer_to(secure.nodes, secure_send(secure.follower, put)) == nullptr) {
        count++;
    }
    uint64_t small = secure_send(secure.follower, etcd("web", OP_PUT, "web/k"));
    memory_count(MEMORY_TRANSFERS, &others_bytes, 0);
    memory_set_budget(0);
    assert_int_equal(count, MEMORY_OWN_BYTES / sizeof VALUE - 1);
    assert_null(nodes_answer_to(secure.nodes, small));
}

static struct request patient(uint32_t number, const char *key)
{
    struct request request = etcd("root", number, key);
    request.consistency = number == OP_GET ? REQUEST_LOCAL : REQUEST_LINEARIZABLE;
    request.timeout_ms = 7000;
    return request;
}

static void a_started_node_shows_no_key_until_it_has_caught_up(void **state)
{
    (void)state;
    uint64_t revision = start_follower_behind();
    const struct service *service = secure.nodes->node[secure.follower].service;
    struct request strict = patient(OP_GET, "web/k");
    strict.wants_leader = true;
    uint64_t refused = secure_send(secure.follower, strict);
    uint64_t read = secure_send(secure.follower, patient(OP_GET, "web/k"));
    uint64_t report = secure_send(secure.follower, patient(OP_CLUSTER, ""));
    secure_await(secure_send(secure.follower, patient(OP_READY, "")), CS_NO_QUORUM, "");
    nodes_run(secure.nodes, ETCD_ADMISSION_LEADERLESS_MS - 100);
    assert_null(nodes_answer_to(secure.nodes, refused));
    assert_null(nodes_answer_to(secure.nodes, report));
    assert_true(service_is_catching_up(service));
    nodes_run(secure.nodes, 1000);
    assert_int_equal(nodes_status_of(secure.nodes, refused), CS_NO_QUORUM);
    assert_false(service_is_catching_up(service)); // clients may ask for the status
    assert_int_equal(nodes_status_of(secure.nodes, report), CS_OK);
    assert_null(nodes_answer_to(secure.nodes, read));
    assert_int_equal(service_shown_slot(service), 0);
    secure_cut_follower(false);
    assert_int_equal(secure_await(read, CS_OK, "")->reply.revision, revision);
    assert_false(service_is_catching_up(service));
    assert_int_equal(service_shown_slot(service),
                     replica_applied(replica_of(secure.follower)));
}

static void after_an_orderly_stop_local_reads_need_no_leader(void **state)
{
    (void)state;
    uint64_t revision = start_follower_behind();
    struct service *service = secure.nodes->node[secure.follower].service;
    struct request read = patient(OP_GET, "web/k");
    read.timeout_ms = 100;
    service->settings.shown_slot = replica_applied(service->replica) + 1;
    secure_await(secure_send(secure.follower, read), CS_STARTING, "");
    service->settings.shown_slot--;
    assert_int_equal(secure_await(secure_send(secure.follower, read), CS_NOT_FOUND, "")
                         ->reply.revision,
                     revision - 1);
    assert_true(service_is_catching_up(service));
    nodes_run(secure.nodes, ETCD_ADMISSION_LEADERLESS_MS);
    assert_false(service_is_catching_up(service));
}

static struct response last_event;

static bool note_event(void *context, uint32_t seat, const struct response *event)
{
    (void)context;
    (void)seat;
    last_event = *event;
    return true;
}

static struct response header_at(uint32_t seat)
{
    return secure_await(secure_send(seat, etcd("web", OP_GET, "web/none")), CS_NOT_FOUND,
                        "")
        ->reply;
}

static void all_nodes_name_one_cluster_and_a_term_that_rises(void **state)
{
    (void)state;
    const struct response first = header_at(secure.leader);
    assert_int_not_equal(first.cluster_id, 0);
    assert_int_equal(header_at(secure.follower).cluster_id, first.cluster_id);
    assert_int_equal(header_at(secure.follower).term, first.term);
    const struct response native =
        secure_expect(secure_request("web", OP_PUT, "web/k"), CS_CREATED, "")->reply;
    assert_int_equal(native.cluster_id + native.term, 0);
    secure.nodes->tell = note_event;
    (void)secure_send(secure.leader, etcd("web", OP_WATCH, "web/"));
    secure_expect(etcd("web", OP_PUT, "web/k"), CS_UPDATED, "");
    nodes_run(secure.nodes, 50);
    assert_true(last_event.cluster_id == first.cluster_id &&
                last_event.term == first.term);
    nodes_kill(secure.nodes, secure.leader);
    uint32_t next = nodes_run_until_led(secure.nodes);
    assert_true(header_at(next).term > first.term);

    static const struct paxos_ballot RISING[] = {{0, 0, 0},
                                                 {1, 1, 1},
                                                 {1, 1, PAXOS_MEMBERS_MAX},
                                                 {1, 1, PAXOS_MEMBERS_MAX + 1},
                                                 {1, 1, UINT32_MAX},
                                                 {1, 2, 1},
                                                 {1, UINT32_MAX, UINT32_MAX}};
    uint64_t term = 0;
    for (size_t i = 0; i < sizeof RISING / sizeof RISING[0]; i++) {
        assert_in_range(cluster_term_of(RISING[i]), term + 1, ((uint64_t)1 << 53) - 1);
        term = cluster_term_of(RISING[i]);
    }
}

static void a_stranger_learns_only_names_urls_and_the_leader(void **state)
{
    (void)state;
    static const char *const CALLERS[] = {nullptr, "unknown", "web", "root"};
    set_url(secure.leader, URLS[0]);
    for (size_t i = 0; i < 4; i++) {
        const struct cluster_report report = report_for(CALLERS[i]);
        const struct cluster_member *own = &report.members[secure.leader];
        const struct response *reply =
            &nodes_answer_to(secure.nodes, secure.nodes->last_ticket)->reply;
        assert_true(view_is_text(own->name, replica_own_name(replica_of(secure.leader))));
        assert_true(view_is_text(own->url, URLS[0]));
        assert_int_equal(view_compare(report.leader, own->name), 0);
        assert_int_equal(reply->revision + reply->term + reply->leader.bytes > 0, i >= 2);
        assert_int_equal(
            own->peer.bytes + report.state_bytes + report.applied + report.decided > 0,
            i == 3);
        assert_int_equal(report.state_bytes_max > 0, i >= 2);
        assert_false(report.is_full);
    }
    replica_on_space(replica_of(secure.leader), "the disk is full");
    assert_true(report_for("web").is_full);
    secure_assert_bare(secure_expect(etcd(nullptr, OP_GET, "k"), CS_UNAUTHORIZED, ""));
}

static struct request
of_lease(const char *name, uint32_t number, const char *key, uint64_t lease)
{
    struct request request = etcd(name, number, key);
    request.command.op.lease = lease;
    request.command.op.amount = number == OP_LEASE_GRANT ? 2000 : 0;
    return request;
}

static void a_lease_is_read_in_pages_and_expires_in_an_idle_cluster(void **state)
{
    (void)state;
    struct request read = of_lease("web", OP_LEASE, "", 7);
    secure_expect(of_lease("web", OP_LEASE_GRANT, "", 7), CS_CREATED, "");
    secure_expect(of_lease("web", OP_LEASE_GRANT, "", 7), CS_PRECONDITION, "this id");
    secure_expect(of_lease("root", OP_LEASE_GRANT, "", 8), CS_CREATED, "");
    secure_expect(of_lease("web", OP_PUT, "web/b", 7), CS_CREATED, "");
    secure_expect(of_lease("web", OP_PUT, "web/a", 7), CS_CREATED, "");
    secure_expect(of_lease("web", OP_LEASE, "", 8), CS_FORBIDDEN, "another user");
    struct cs_view ids =
        secure_expect(etcd("web", OP_LEASES, ""), CS_OK, "")->reply.result.value;
    assert_true(ids.bytes == 8 && load_u64(ids.data) == 7);
    ids =
        secure_expect(of_lease("root", OP_LEASES, "", 7), CS_OK, "")->reply.result.value;
    assert_true(ids.bytes == 8 && load_u64(ids.data) == 8);
    for (uint32_t seat = 0; seat < secure.nodes->count; seat++) {
        replica_on_space(replica_of(seat), "the disk is full");
    }
    nodes_run(secure.nodes, 200);
    secure_expect(of_lease("web", OP_LEASE_GRANT, "", 9), CS_DISK_FULL, "");
    secure_expect(of_lease("root", OP_LEASE_REVOKE, "", 8), CS_DELETED, "");
    secure_expect(of_lease("web", OP_LEASE_RENEW, "", 7), CS_OK, "");
    nodes_run(secure.nodes, 800);
    read.command.op.listing.limit = 1;
    for (uint32_t i = 0; i < 2; i++) {
        const struct response *reply =
            &secure_await(secure_send(i == 0 ? secure.leader : secure.follower, read),
                          CS_OK, "")
                 ->reply;
        struct cs_view items = reply->result.value;
        struct response_item item;
        assert_int_equal(reply->result.ttl_ms, 2000);
        assert_in_range(reply->result.ttl_left_ms, 1150, 1250);
        assert_true(reply->list_count == 1 && reply->has_more == (i == 0));
        assert_true(response_item_take(&items, &item) && !item.has_value);
        assert_true(view_is_text(item.key, i == 0 ? "web/a" : "web/b"));
        read.command.op.listing.after = item.key;
    }
    nodes_run(secure.nodes, 1300);
    secure_expect(etcd("web", OP_GET, "web/a"), CS_NOT_FOUND, "");
    secure_expect(read, CS_NO_LEASE, "");
}

static void the_ids_of_many_leases_come_in_pages(void **state)
{
    (void)state;
    struct response response;
    for (uint64_t id = 1; id <= CLIENT_LIST_DEFAULT_KEYS + 1; id++) {
        const struct request grant = of_lease(nullptr, OP_LEASE_GRANT, "", id);
        for (uint32_t seat = 0; seat < 3; seat++) {
            kv_apply(replica_of(seat)->kv, &grant.command, 10000, &response);
        }
    }
    response = secure_expect(of_lease("root", OP_LEASES, "", 0), CS_OK, "")->reply;
    assert_true(response.has_more);
    assert_int_equal(response.result.value.bytes, 8 * CLIENT_LIST_DEFAULT_KEYS);
    assert_false(
        secure_expect(of_lease("root", OP_LEASES, "", 1), CS_OK, "")->reply.has_more);
}

#define FRESH_TEST(name)                                                                 \
    cmocka_unit_test_setup_teardown(name, start_fresh, secure_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        FRESH_TEST(a_new_cluster_serves_from_revision_1_and_then_stays_idle),
        FRESH_TEST(without_a_quorum_only_a_node_that_is_listed_serves),
        SECURE_TEST(a_removed_node_ends_its_postponed_requests),
        SECURE_TEST(a_shortage_of_memory_refuses_only_large_requests),
        SECURE_TEST(a_node_that_has_not_caught_up_does_not_blame_a_release),
        SECURE_TEST(a_started_node_shows_no_key_until_it_has_caught_up),
        SECURE_TEST(after_an_orderly_stop_local_reads_need_no_leader),
        SECURE_TEST(all_nodes_name_one_cluster_and_a_term_that_rises),
        SECURE_TEST(a_stranger_learns_only_names_urls_and_the_leader),
        SECURE_TEST(a_lease_is_read_in_pages_and_expires_in_an_idle_cluster),
        SECURE_TEST(the_ids_of_many_leases_come_in_pages),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
