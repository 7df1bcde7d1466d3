/* Calls of etcd's API: their credentials, errors and ends; leases, members and status. */
#include "etcd/api/call.h"
#include "protocol/wire/cluster.h"

#include "engine/replica/internal.h"
#include "net/crypto/secret.h"
#include "protocol/wire/user.h"
#include "unit/support/etcd_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define ASK(path, request, pattern) etcd_rig_ask(path, "{" request "}", pattern)
#define TIMES_8(text)               text text text text text text text text
#define TOKEN(digits)               "cs1_" TIMES_8(digits) "_" TIMES_8("55555555")
#define ANN                         TOKEN("0123abcd")
#define WRONG                       TOKEN("0123abce")
#define HEALTH                      "/grpc.health.v1.Health/Check"
#define DENIED                      "error 7: etcdserver: permission denied"
#define BAD_TOKEN                   "error 16: etcdserver: invalid auth token"
#define NO_USER                     "error 3: etcdserver: user name is empty"
#define BAD_PASSWORD                                                                     \
    "error 3: etcdserver: authentication failed, invalid user ID or password"
#define NO_AUTH  "error 9: etcdserver: authentication is not enabled"
#define NO_LEASE "error 5: etcdserver: requested lease not found"

/* Secures the nodes, and adds the user ann, who may write a/. */
static void add_ann(void)
{
    static const struct token_digests root = {{'h'}, {'k'}};
    struct user ann = {.grant_count = 1, .grants = {{view_of_text("a/"), true}}};
    struct token token;
    struct error error;
    struct cs_buffer value = {};
    assert_true(token_parse(view_of_text(ANN), &token, &error));
    ann.digests = token_digests_of(&token);
    user_pack(&value, &ann);
    etcd_rig_set_security(SETTINGS_SECURE);
    service_set_roots(etcd_rig.nodes->node[etcd_rig.seat].service, &root, 1);
    const struct request add = {
        .ticket = ++etcd_rig.nodes->last_ticket,
        .command.op = {.number = OP_TOKEN_ADD,
                       .key = view_of_text("ann"),
                       .value = view_of_buffer(&value)},
        .caller = {.kind = CREDENTIAL_HASH,
                   .credential = view_of(root.hash, sizeof root.hash)},
        .timeout_ms = 100};
    nodes_request(etcd_rig.nodes, etcd_rig.seat, &add);
    assert_int_equal(nodes_await(etcd_rig.nodes, add.ticket, 100)->reply.result.status,
                     CS_CREATED);
    buffer_fini(&value);
}

static void
expect_trust(const char *path, const char *request, const char *pattern, bool is_trusted)
{
    struct etcd_rig_call *call = etcd_rig_open(path);
    assert_false(etcd_call_is_trusted(call->call));
    if (request != nullptr) {
        etcd_rig_send(call, request);
    } else {
        etcd_call_authenticate(call->call);
        etcd_rig_run(20);
    }
    etcd_rig_expect(call, pattern);
    assert_int_equal(etcd_call_is_trusted(call->call), is_trusted);
    etcd_rig_close(call);
}

static void a_secure_node_refuses_with_the_errors_that_clients_know(void **state)
{
    (void)state;
    add_ann();
    ASK("/kv/put", "'key':<a/x>", NO_USER);
    expect_trust("/maintenance/status", "{}",
                 "r0 version:3.7.4 dbSize:1 leader:* dbSizeInUse:1 *", false);
    expect_trust("/cluster/member/list", "{}", "r0 members{*clientURLs:http://c:1} | ok",
                 false);
    expect_trust(HEALTH, "{}", "status:1 | ok", false);
    ASK("/auth/status", "", "r0 enabled authRevision:1");
    etcd_rig.caller.token = view_of_text("mistyped");
    ASK("/kv/put", "'key':<a/x>", BAD_TOKEN);
    expect_trust("/auth/authenticate", "{'name':'ann','password':'" ANN "\\n'}",
                 "r* token:" ANN " | ok", true);
    etcd_rig.caller.token = view_of_text(WRONG);
    ASK("/maintenance/status", "", BAD_TOKEN);
    ASK("/cluster/member/list", "'linearizable':true", "r0 members{*");
    expect_trust("/kv/put", nullptr, BAD_TOKEN, false);
    expect_trust("/kv/put", "{'key':<a/x>}", BAD_TOKEN, false);
    ASK("/auth/authenticate", "'name':'ann','password':'" WRONG "'", BAD_PASSWORD);
    ASK("/auth/authenticate", "'name':'an','password':'" ANN "'", BAD_PASSWORD);
    ASK("/auth/authenticate", "'name':'ann','password':'secret'", BAD_PASSWORD);

    etcd_rig.caller.token = view_of_text("Bearer " ANN);
    expect_trust("/kv/put", nullptr, "", true);
    ASK("/kv/put", "'key':<a/x>", "r2");
    ASK("/kv/range", "'key':<a/>,'range_end':<a0>,'count_only':true", "r2 count:1");
    ASK("/kv/range", "'key':<a/>,'range_end':<b>", DENIED);
    ASK("/kv/compaction", "'revision':1", DENIED);
    ASK("/maintenance/hashkv", "", DENIED);
    ASK("/maintenance/hash", "", DENIED);
    ASK("/cluster/member/list", "'linearizable':true", "r0 members{*");
    ASK("/maintenance/status", "",
        "r2 version:3.7.4 dbSize:1 * dbSizeInUse:1 storageVersion:3.7.0 dbSizeQuota:*");
    etcd_rig.caller.is_tls = false;
    ASK("/kv/put", "'key':<a/x>", "error 16: consens: the token was sent without TLS*");
    ASK("/auth/authenticate", "'name':'ann','password':'" ANN "'",
        "error 16: consens: *TLS*");

    etcd_rig.caller =
        (struct etcd_caller){.client_name = view_of_text("ann"), .is_tls = true};
    ASK("/kv/put", "'key':<a/x>", "r3");
    etcd_rig.caller.token = view_of_text("mistyped");
    ASK("/kv/put", "'key':<a/x>", BAD_TOKEN);
    etcd_rig.caller =
        (struct etcd_caller){.client_name = view_of_text("bob"), .is_tls = true};
    ASK("/kv/put", "'key':<a/x>", DENIED);
}

static void other_nodes_ignore_the_credentials_that_they_do_not_need(void **state)
{
    (void)state;
    etcd_rig.caller.token = view_of_text(WRONG);
    ASK("/kv/put", "'key':<b>", "r2");
    ASK("/auth/authenticate", "'name':'ann','password':'" ANN "'", NO_AUTH);
    ASK("/auth/status", "", "r2 authRevision:1");
    add_ann();
    etcd_rig_set_security(SETTINGS_MIXED);
    ASK("/kv/put", "'key':<b>", BAD_TOKEN);
    etcd_rig.caller.token = view_of_text(ANN);
    ASK("/kv/put", "'key':<b>", DENIED);
    etcd_rig.caller.token = view_of_text("\xef\xbb\xbf " ANN);
    ASK("/kv/put", "'key':<b>", DENIED);
    etcd_rig.caller.token = view_of_text("of.etcd");
    ASK("/kv/put", "'key':<b>", "r3");
    ASK("/auth/authenticate", "'name':'ann','password':'secret'", NO_AUTH);
}

static bool lose_all(void *context, const struct nodes_frame *frame)
{
    (void)context;
    (void)frame;
    return false;
}

static uint64_t last_timeout_ms;

static void note_timeout(const struct request *request)
{
    last_timeout_ms = request->timeout_ms;
}

static void an_unknown_outcome_never_looks_like_a_refusal(void **state)
{
    (void)state;
    etcd_rig.on_request = note_timeout;
    etcd_rig.caller.timeout_ms = 4000;
    ASK("/kv/range", "'key':<a>", "r1");
    assert_in_range(last_timeout_ms, 1, 4000);
    etcd_rig.caller.timeout_ms = 0; // it runs on the real clock, and the nodes do not
    etcd_rig.nodes->filter = lose_all;
    ASK("/kv/put", "'key':<a>", "error 14: etcdserver: request timed out");
    ASK("/kv/range", "'key':<a>", "error 14: etcdserver: no leader");
    ASK("/kv/range", "'key':<a>,'serializable':true", "r1");
    ASK("/kv/txn", "'success':[{'request_range':{'key':<a>}}]",
        "error 14: etcdserver: no leader");
    ASK("/kv/txn", "'success':[{'request_range':{'key':<a>,'serializable':true}}]",
        "r1 succeeded range{r1}");
    ASK("/maintenance/status", "", "r1 * errors:etcdserver: no leader*");
    ASK(HEALTH, "", "status:2");
    for (int status = 0; status < CS_STATUS_COUNT; status++) {
        struct error storage;
        const struct response response = {.result.status = (enum cs_status)status};
        struct failure failure = failure_of(&response, CREDENTIAL_NONE, &storage);
        assert_int_not_equal(failure.code, ETCD_OK);
        assert_true(status_applied(response.result.status) == CS_APPLIED_NO ||
                    failure.code == ETCD_UNKNOWN ||
                    strcmp(failure.text, FAILURE_TIMED_OUT.text) == 0);
    }
}

static void a_waiter_goes_with_its_token(void **state)
{
    (void)state;
    static const uint8_t root_hash[CREDENTIAL_BYTES] = {'h'};
    const struct request removal = {
        .ticket = ++etcd_rig.nodes->last_ticket,
        .command.op = {.number = OP_TOKEN_RM, .key = view_of_text("ann")},
        .caller = {.kind = CREDENTIAL_HASH,
                   .credential = view_of(root_hash, sizeof root_hash)},
        .timeout_ms = 100};
    const struct kv *kv = replica_state(etcd_rig.nodes->node[etcd_rig.seat].replica);
    add_ann();
    etcd_rig.caller.token = view_of_text(ANN);
    ASK("/lease/grant", "'ID':1,'TTL':60", "*");
    ASK("/lock/lock", "'name':<a>", "*");
    struct etcd_rig_call *waiter = etcd_rig_open("/lock/lock");
    etcd_rig_send(waiter, "{'name':<a>,'lease':1}");
    etcd_rig_run(100);
    assert_int_equal(kv_item_count(kv), 2);
    nodes_request(etcd_rig.nodes, etcd_rig.seat, &removal);
    etcd_rig_expect(waiter, BAD_TOKEN);
    assert_int_equal(kv_item_count(kv), 1);
}

static void a_call_may_end_at_any_time(void **state)
{
    (void)state;
    struct etcd_rig_call *call = etcd_rig_open("/kv/put");
    etcd_rig_send(call, "{'key':<a>}");
    etcd_call_close(&call->call); // its response still comes, on the same link
    call->call = etcd_call_open(call->link, call->method, &etcd_rig.caller, &call->sink);
    etcd_rig_send(call, "{'key':<b>}");
    etcd_rig_send(call, "{'key':<ignored>}");
    etcd_rig_expect(call, "r3 | ok");
    call = etcd_rig_open("/kv/deleterange");
    etcd_rig_send(call, "{'key':<a>}"); // it outlives its link
    etcd_rig_close(call);
    etcd_rig_run(20);
    ASK("/kv/range", "'key':<a>,'range_end':<z>", "r4 kvs:b=@3/3/1 count:1");

    call = etcd_rig_open("/kv/put");
    etcd_call_end_input(call->call);
    etcd_rig_expect(call, "error 13: *no request*");
    ASK("/maintenance/downgrade", "",
        "error 12: consens does not offer Downgrade: *`consens export`*");
    assert_non_null(etcd_method_of_json(view_of_text("/v3beta/kv/lease/revoke")));
    assert_null(etcd_method_of_json(view_of_text("/v2/kv/put")));
    assert_null(etcd_method_of_json(view_of_text("/v3")));
    atomic_store(&etcd_rig.progress.is_over, false);
    ASK("/kv/put", "'key':<a>", "error 14: etcdserver: request timed out");
}

static struct etcd_rig_call *begin_call(const char *path, const char *request)
{
    struct etcd_rig_call *call = etcd_rig_open(path);
    etcd_rig_send(call, request);
    return call;
}

static void calls_wait_for_a_leader_unless_they_demand_one(void **state)
{
    (void)state;
    ASK("/lease/grant", "'ID':7,'TTL':60", "r1 ID:7 TTL:60");
    etcd_rig.nodes->filter = lose_all;
    etcd_rig_run(6000);
    struct etcd_rig_call *put = begin_call("/kv/put", "{'key':<a>}");
    struct etcd_rig_call *range = begin_call("/kv/range", "{'key':<b>}");
    struct etcd_rig_call *renewal = begin_call("/lease/keepalive", "{'ID':7}");
    struct etcd_rig_call *watch = begin_call("/watch", "{'create_request':{'key':<c>}}");
    struct etcd_rig_call *members =
        begin_call("/cluster/member/list", "{'linearizable':true}");
    etcd_rig.caller.needs_leader = true;
    uint64_t began_ms = etcd_rig.nodes->now_ms;
    ASK("/cluster/member/list", "", "r0 members{*");
    ASK("/cluster/member/list", "'linearizable':true", "error 14: etcdserver: no leader");
    ASK("/kv/put", "'key':<b>", "error 14: etcdserver: no leader");
    ASK("/kv/range", "'key':<b>", "error 14: etcdserver: no leader");
    ASK("/watch", "'create_request':{'key':<c>}", "error 14: etcdserver: no leader");
    assert_in_range(etcd_rig.nodes->now_ms - began_ms, 0, 100);
    etcd_rig_run(5500);
    etcd_rig.nodes->filter = nullptr;
    etcd_rig_expect(put, "r2 | ok");
    etcd_rig_expect(range, "r? | ok");
    etcd_rig_expect(renewal, "r? ID:7 TTL:60");
    etcd_rig_expect(watch, "r? created");
    etcd_rig_expect(members, "r0 members{*} | ok");
}

static void
progress_is_notified_after_each_configured_interval_without_events(void **state)
{
    (void)state;
    static const uint32_t INTERVALS_MS[] = {100, 2500, 20000};
    for (size_t i = 0; i < sizeof INTERVALS_MS / sizeof *INTERVALS_MS; i++) {
        const uint32_t ms = INTERVALS_MS[i];
        etcd_rig_set_progress_interval(ms);
        struct etcd_rig_call *plain =
            begin_call("/watch", "{'create_request':{'key':<c>}}");
        etcd_rig_expect(plain, "r? created");
        struct etcd_rig_call *watch =
            begin_call("/watch", "{'create_request':{'key':<a>,'progress_notify':true}}");
        etcd_rig_expect(watch, "r? created");
        for (int round = 0; round < 2; round++) { // the revision stays, and then rises
            etcd_rig_run(ms - 30);
            assert_int_equal(watch->output.bytes, 0);
            etcd_rig_run(35);
            assert_int_not_equal(watch->output.bytes, 0);
            etcd_rig_expect(watch, "r?");
            ASK("/kv/put", "'key':<b>", "r?");
        }
        ASK("/kv/put", "'key':<a>", "r*");
        etcd_rig_expect(watch, "r* events*");
        etcd_rig_run(ms * 3 / 2);
        assert_int_equal(watch->output.bytes + plain->output.bytes, 0);
        etcd_rig_run(ms);
        assert_int_not_equal(watch->output.bytes, 0);
        etcd_rig_close(watch);
        etcd_rig_close(plain);
    }
}

static void streams_share_the_renewals_in_flight(void **state)
{
    (void)state;
    enum { SHARED = LIMIT_REQUESTS_WAITING / 2, OWN = 64 };
    struct etcd_rig_call *first = etcd_rig_open("/lease/keepalive");
    struct etcd_rig_call *second = etcd_rig_open("/lease/keepalive");
    uint32_t count = 0;
    for (; !etcd_call_is_busy(first->call); count++) {
        etcd_rig_send(first, "{'ID':7}");
    }
    assert_int_equal(count, OWN + SHARED);
    for (count = 0; !etcd_call_is_busy(second->call); count++) {
        etcd_rig_send(second, "{'ID':7}");
    }
    assert_int_equal(count, OWN);
    etcd_rig_close(first);
    etcd_rig_close(second);
    assert_int_equal(etcd_rig.etcd->renewal_count + etcd_rig.etcd->renewing_count, 0);
}

static void a_full_disk_stops_leases_and_keeps_their_streams(void **state)
{
    (void)state;
    ASK("/lease/grant", "'ID':7,'TTL':8", "r1 ID:7 TTL:8");
    ASK("/kv/put", "'key':<a>,'lease':7", "r2");
    ASK("/kv/put", "'key':<b>", "r3");
    etcd_rig_run(1500);
    struct replica *leader =
        etcd_rig.nodes->node[nodes_run_until_led(etcd_rig.nodes)].replica;
    leader->space.budget.is_stuck = true;
    struct etcd_rig_call *stream = etcd_rig_open("/lease/keepalive");
    for (int i = 0; i < 4; i++) {
        etcd_rig_send(stream, "{'ID':7}");
        etcd_rig_expect(stream, i == 0 ? "r3 ID:7 TTL:6" : "r3 ID:7 TTL:?");
        etcd_rig_run(3000);
    }
    ASK("/kv/deleterange", "'key':<b>", "r4 deleted:1");
    etcd_rig_send(stream, "{'ID':7}");
    etcd_call_end_input(stream->call);
    etcd_rig_expect(stream, "error 8: *database space exceeded");
    leader->space.budget.is_stuck = false;
    etcd_rig_run(6000);
    ASK("/kv/range", "'key':<a>", "r4 kvs:* count:1");
    etcd_rig_run(1000);
    ASK("/kv/range", "'key':<a>", "r5");
}

static void a_lease_holds_its_keys_and_takes_no_revision(void **state)
{
    (void)state;
    ASK("/lease/grant", "'ID':-7,'TTL':60", "r1 ID:-7 TTL:60");
    ASK("/lease/grant", "'ID':-7,'TTL':60", "error 9: etcdserver: lease already exists");
    ASK("/lease/grant", "'TTL':9000000001", "error 11: etcdserver: too large lease TTL");
    ASK("/lease/leases", "", "r1 leases{ID:-7}");
    ASK("/lease/grant", "'TTL':-1", "r1 ID:[1-9]* TTL:2");
    ASK("/kv/put", "'key':<b>,'lease':-7", "r2");
    ASK("/kv/put", "'key':<a>,'lease':-7", "r3");
    ASK("/kv/put", "'key':<a>,'value':<v>,'ignore_lease':true", "r4");
    ASK("/kv/range", "'key':<a>", "r4 kvs:a=v@3/4/2+-7 count:1");
    ASK("/lease/timetolive", "'ID':-7", "r4 ID:-7 TTL:59 grantedTTL:60");
    ASK("/lease/timetolive", "'ID':-7,'keys':true",
        "r4 ID:-7 TTL:59 grantedTTL:60 keys:a keys:b");
    ASK("/lease/revoke", "'ID':-7", "r5");
    ASK("/lease/revoke", "'ID':-7", NO_LEASE);
    ASK("/lease/revoke", "", NO_LEASE);
    ASK("/lease/timetolive", "'ID':-7", "r5 ID:-7 TTL:-1");
    ASK("/lease/timetolive", "", "r5 TTL:-1");
}

static void renewals_overlap_and_keep_their_order(void **state)
{
    (void)state;
    ASK("/lease/grant", "'ID':7,'TTL':60", "r1 ID:7 TTL:60");
    struct etcd_rig_call *call = etcd_rig_open("/lease/keepalive");
    etcd_rig_send(call, "{'ID':7}");
    etcd_rig_send(call, "{}"); // a read, which overtakes the write
    etcd_rig_send(call, "{'ID':8}");
    etcd_rig.nodes->node[0].is_disk_held = etcd_rig.nodes->node[1].is_disk_held = true;
    etcd_rig_run(20);
    etcd_rig.nodes->node[0].is_disk_held = etcd_rig.nodes->node[1].is_disk_held = false;
    etcd_rig_expect(call, "r1 ID:7 TTL:60 | r1 | r1 ID:8");
    etcd_rig.etcd->renewal_count = LIMIT_REQUESTS_WAITING / 2; // of other streams
    for (int count = 0; !etcd_call_is_busy(call->call); count++) {
        assert_true(count < 1000);
        etcd_rig_send(call, "{'ID':7}");
    }
    etcd_rig_expect(call, "r1 ID:7 TTL:60*");
    assert_false(etcd_call_is_busy(call->call));
    etcd_rig_send(call, "{'ID':9}");
    etcd_call_end_input(call->call);
    etcd_rig_expect(call, "*r1 ID:9 | ok");
}

/* Or a client would see its lease alive at a revision at which its keys are gone (N6). */
static void a_renewal_has_no_revision_after_the_end_of_its_lease(void **state)
{
    (void)state;
    ASK("/lease/grant", "'ID':7,'TTL':60", "r1 ID:7 TTL:60");
    ASK("/kv/put", "'key':<a>,'lease':7", "r2");
    struct etcd_rig_call *call = etcd_rig_open("/lease/keepalive");
    etcd_rig_send(call, "{'ID':7}");
    etcd_rig_run(1);
    call->is_stalled = true;
    ASK("/lease/revoke", "'ID':7", "r3");
    etcd_rig_send(call, "{'ID':7}");
    etcd_rig_run(20);
    call->is_stalled = false;
    etcd_rig_expect(call, "r2 ID:7 TTL:60 | r3 ID:7");
}

static void members_have_the_ids_that_status_and_move_leader_use(void **state)
{
    (void)state;
    char text[256];
    const char *name = etcd_rig.settings.nodes[0].name;
    long long id = (long long)cluster_member_id(view_of_text(name));
    (void)snprintf(text, sizeof text,
                   "r0 *members{ID:%lld name:%s peerURLs:n? clientURLs:http://?:1}*", id,
                   name);
    ASK("/cluster/member/list", "", text);
    ASK("/maintenance/transfer-leadership", "'targetID':1",
        "error 9: etcdserver: bad leader transferee");
    (void)snprintf(text, sizeof text, "{'targetID':%lld}", id);
    etcd_rig_ask("/maintenance/transfer-leadership", text, "r1");
    (void)snprintf(text, sizeof text,
                   "r1 version:3.7.4 dbSize:1 leader:%lld raftIndex:* raftTerm:* "
                   "dbSizeInUse:1 storageVersion:3.7.0 dbSizeQuota:* downgradeInfo{}",
                   id);
    ASK("/maintenance/status", "", text);
    ASK("/maintenance/defragment", "", "r1");
    ASK("/maintenance/alarm", "", "r1");
    ASK("/maintenance/alarm", "'action':'ACTIVATE'", "error 12: *");
}

static void ask_about(const char *path, uint32_t seat, const char *expected)
{
    char text[64];
    const char *name = replica_own_name(etcd_rig.nodes->node[seat].replica);
    (void)snprintf(text, sizeof text, "{'ID':%lld}",
                   (long long)cluster_member_id(view_of_text(name)));
    etcd_rig_ask(path, text, expected);
}

static void members_are_promoted_and_removed_by_id(void **state)
{
    (void)state;
    uint32_t other = (etcd_rig.seat + 1) % 3;
    const char *name = replica_own_name(etcd_rig.nodes->node[other].replica);
    const struct request demote = {
        .ticket = 1u << 20,
        .command.op = {.number = OP_MEMBER_DEMOTE, .key = view_of_text(name)},
        .timeout_ms = 1000};
    ASK("/cluster/member/add", "", "error 12: *--join=URL*");
    ASK("/cluster/member/remove", "'ID':1", "error 5: etcdserver: member not found");
    ask_about("/cluster/member/promote", other,
              "error 9: etcdserver: can only promote a learner member");
    nodes_request(etcd_rig.nodes, other, &demote);
    assert_int_equal(
        nodes_await(etcd_rig.nodes, demote.ticket, 1000)->reply.result.status, CS_OK);
    ASK("/cluster/member/list", "", "r0 *isLearner*");
    ask_about("/cluster/member/promote", other,
              "r0 members{*:1} members{*:1} members{*:1}");
    ask_about("/cluster/member/remove", etcd_rig.seat,
              "r0 members{ID:* name:n? peerURLs:n? clientURLs:http://?:1} members{*}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ETCD_TEST(a_secure_node_refuses_with_the_errors_that_clients_know),
        ETCD_TEST(other_nodes_ignore_the_credentials_that_they_do_not_need),
        ETCD_TEST(an_unknown_outcome_never_looks_like_a_refusal),
        ETCD_TEST(a_waiter_goes_with_its_token),
        ETCD_TEST(a_call_may_end_at_any_time),
        ETCD_TEST(calls_wait_for_a_leader_unless_they_demand_one),
        ETCD_TEST(progress_is_notified_after_each_configured_interval_without_events),
        ETCD_TEST(streams_share_the_renewals_in_flight),
        ETCD_TEST(a_full_disk_stops_leases_and_keeps_their_streams),
        ETCD_TEST(a_lease_holds_its_keys_and_takes_no_revision),
        ETCD_TEST(renewals_overlap_and_keep_their_order),
        ETCD_TEST(a_renewal_has_no_revision_after_the_end_of_its_lease),
        ETCD_TEST(members_have_the_ids_that_status_and_move_leader_use),
        ETCD_TEST(members_are_promoted_and_removed_by_id),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
