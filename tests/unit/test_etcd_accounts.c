/* etcd's Auth API: its messages and exact errors, and the rights that its other calls need. */
#include "engine/service/state.h"
#include "protocol/api/login.h"
#include "protocol/api/token.h"
#include "unit/support/etcd_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define ASK(path, request, pattern) etcd_rig_ask(path, "{" request "}", pattern)
#define TIMES_8(text)               text text text text text text text text
#define DENIED                      "error 7: etcdserver: permission denied"
#define NO_NAME                     "error 3: etcdserver: user name is empty"
#define BAD_TOKEN                   "error 16: etcdserver: invalid auth token"
#define INVALID                     "error 3: etcdserver: invalid auth management"
#define BAD_PASSWORD                "error 3: etcdserver: authentication failed, invalid*"
#define LOG_IN_AGAIN                "error 14: consens: *log in again"
#define REFUSED(text)               "error 9: etcdserver: " text
#define WATCH                       "{'create_request':{'key':<a>}}"
#define CANCELED(text)              "r0 watch_id:-1 created canceled *etcdserver: " text

static void be(const char *name)
{
    etcd_rig.caller = (struct etcd_caller){
        .client_name = name != nullptr ? view_of_text(name) : (struct cs_view){}};
}

/* pg may read and write [a, c) through two roles, only read r, and only write w. */
static void enable(void)
{
    ASK("/auth/user/add", "'name':'root','options':{'no_password':true}", "r1");
    ASK("/auth/user/grant", "'user':'root','role':'root'", "r1");
    ASK("/auth/user/add", "'name':'pg','password':'first'", "r1");
    ASK("/auth/role/add", "'name':'one'", "r1");
    ASK("/auth/role/add", "'name':'two'", "r1");
    ASK("/auth/role/grant",
        "'name':'one','perm':{'permType':2,'key':<a>,'range_end':<b>}", "r1");
    ASK("/auth/role/grant", "'name':'two','perm':{'permType':'WRITE','key':<w>}", "r1");
    ASK("/auth/role/grant", "'name':'two','perm':{'key':<r>}", "r1");
    ASK("/auth/role/grant",
        "'name':'two','perm':{'permType':2,'key':<b>,'range_end':<c>}", "r1");
    ASK("/auth/user/grant", "'user':'pg','role':'two'", "r1");
    ASK("/auth/user/grant", "'user':'pg','role':'one'", "r1");
    ASK("/auth/enable", "", "r1");
    be("root");
}

static void changes_are_refused_with_the_errors_of_etcd(void **state)
{
    (void)state;
    ASK("/auth/enable", "", REFUSED("root user does not exist"));
    ASK("/auth/user/add", "'name':'root'", "r1");
    ASK("/auth/enable", "", REFUSED("root user does not have root role"));
    ASK("/auth/user/delete", "'name':'root'", "r1");
    enable();
    ASK("/auth/user/add", "", NO_NAME);
    ASK("/auth/user/add", "'name':'pg'", REFUSED("user name already exists"));
    ASK("/auth/user/add", "'name':'n','password':'" TIMES_8("0123456789") "'",
        "error 2: bcrypt: password length exceeds 72 bytes");
    ASK("/auth/user/add", "'name':'" TIMES_8(TIMES_8("01234")) "'",
        "error 9: consens: a name*");
    ASK("/auth/user/changepw", "'name':'n','password':'p'",
        REFUSED("user name not found"));
    ASK("/auth/user/changepw", "'name':'pg','hashedPassword':'?'", "error 2: auth: *");
    ASK("/auth/user/grant", "'user':'pg','role':'n'", REFUSED("role name not found"));
    ASK("/auth/user/revoke", "'name':'pg','role':'n'", REFUSED("role is not granted*"));
    ASK("/auth/user/revoke", "'name':'root','role':'root'", INVALID);
    ASK("/auth/user/delete", "'name':'root'", INVALID);
    ASK("/auth/role/add", "", "error 3: etcdserver: role name is empty");
    ASK("/auth/role/add", "'name':'one'", REFUSED("role name already exists"));
    ASK("/auth/role/delete", "'role':'root'", INVALID);
    ASK("/auth/role/grant", "'name':'one'", "error 3: etcdserver: permission not given");
    ASK("/auth/role/grant", "'name':'one','perm':{'key':<b>,'range_end':<a>}", INVALID);
    ASK("/auth/role/revoke", "'role':'one','key':<a>",
        REFUSED("permission is not granted*"));
    ASK("/auth/status", "", "r1 enabled authRevision:14");
}

static void users_and_roles_are_listed_in_order(void **state)
{
    (void)state;
    enable();
    ASK("/auth/user/list", "", "r1 users:pg users:root");
    ASK("/auth/role/list", "", "r1 roles:one roles:two");
    ASK("/auth/user/get", "'name':'pg'", "r1 roles:one roles:two");
    ASK("/auth/role/get", "'role':'two'",
        "r1 perm{permType:2 key:b range_end:c} perm{key:r} perm{permType:1 key:w}");
    ASK("/auth/role/delete", "'role':'one'", "r1");
    ASK("/auth/user/get", "'name':'pg'", "r1 roles:two");
}

static void logins_and_tokens_get_the_errors_that_clients_know(void **state)
{
    (void)state;
    etcd_rig.caller.token = view_of_text("OfEtcd.12");
    ASK("/kv/range", "'key':<a>", "r1");
    enable();
    etcd_rig.caller.token = view_of_text("OfEtcd.12"); // it outranks the certificate
    ASK("/kv/range", "'key':<a>", BAD_TOKEN);
    ASK("/auth/authenticate", "'name':'pg','password':'first'",
        "r1 token:" LOGIN_PREFIX "*");
    ASK("/auth/authenticate", "'name':'pg'", BAD_PASSWORD);
    ASK("/auth/authenticate", "'password':'first'", BAD_PASSWORD);
    ASK("/auth/authenticate", "'name':'root'", "error 2: auth: *no password user");
    be(nullptr);
    ASK("/kv/range", "'key':<a>", NO_NAME);
    ASK("/maintenance/status", "", "r1 version:* leader:*");
    ASK("/auth/status", "", NO_NAME);
    ASK("/cluster/member/list", "'linearizable':true", "r0 members{*peerURLs*");
    be("unknown");
    ASK("/kv/range", "'key':<a>", DENIED);
    ASK("/maintenance/status", "", "r1 version:* leader:*");
    etcd_rig.caller.token = view_of_text("OfEtcd.12");
    ASK("/maintenance/status", "", BAD_TOKEN);
}

static struct etcd_rig_call *
start(const char *path, const char *request, const char *pattern)
{
    struct etcd_rig_call *call = etcd_rig_open(path);
    etcd_rig_send(call, request);
    etcd_rig_expect(call, pattern);
    return call;
}

static void keys_need_the_rights_that_they_need_in_etcd(void **state)
{
    (void)state;
    enable();
    be("pg");
    ASK("/kv/range", "'key':<a>,'range_end':<c>", "r1");
    ASK("/kv/range", "'key':<a>,'range_end':<ca>", DENIED);
    ASK("/kv/range", "'key':<r>", "r1");
    ASK("/kv/range", "'key':<r>,'range_end':<s>", DENIED);
    ASK("/kv/put", "'key':<r>", DENIED);
    ASK("/kv/put", "'key':<w>", "r2");
    ASK("/kv/put", "'key':<w>,'prev_kv':true", DENIED);
    ASK("/kv/deleterange", "'key':<w>,'prev_kv':true", DENIED);
    ASK("/kv/txn", "'compare':[{'key':<w>}]", DENIED);
    ASK("/kv/txn", "'failure':[{'request_put':{'key':<z>}}]", DENIED);
    ASK("/kv/txn", "'failure':[{'request_range':{'key':<z>}}]", DENIED);
    ASK("/kv/txn",
        "'success':[{'request_put':{'key':<a>}}],"
        "'failure':[{'request_range':{'key':<z>}}]",
        DENIED);
    ASK("/kv/txn",
        "'success':[{'request_put':{'key':<a>}},"
        "{'request_range':{'key':<y>,'range_end':<z>}}]",
        DENIED);
    ASK("/kv/txn",
        "'success':[{'request_put':{'key':<a>}},"
        "{'request_range':{'key':<y>,'revision':1}}]",
        DENIED);
    ASK("/kv/txn", "'success':[{'request_delete_range':{'key':<w>,'prev_kv':true}}]",
        DENIED);
    ASK("/kv/txn",
        "'failure':[{'request_txn':{'failure':[{'request_put':{'key':<z>}}]}}]", DENIED);
    ASK("/kv/txn", "'compare':[{'key':<a>}],'failure':[{'request_range':{'key':<z>}}]",
        DENIED);
    ASK("/kv/txn", "'success':[{'request_range':{'key':<a>}}]", "r2 succeeded*");
    ASK("/kv/deleterange", "'key':<w>", "r3 deleted:1");
}

static void enable_ends_the_streams_of_strangers_with_a_retryable_error(void **state)
{
    (void)state;
    ASK("/lease/grant", "'ID':5,'TTL':60", "r1 *");
    ASK("/kv/put", "'key':<a/5>", "r2");
    ASK("/auth/user/add", "'name':'root'", "r2");
    ASK("/auth/user/grant", "'user':'root','role':'root'", "r2");
    struct etcd_rig_call *watch =
        start("/watch", "{'create_request':{'key':<a>}}", "r2 created");
    struct etcd_rig_call *observer =
        start("/election/observe", "{'name':<a>}", "r2 kv:*");
    struct etcd_rig_call *keeper = start("/lease/keepalive", "{'ID':5}", "r2 *TTL:60");
    struct etcd_rig_call *waiter = etcd_rig_open("/lock/lock");
    etcd_rig_send(waiter, "{'name':<a>}");
    etcd_rig_run(200);
    ASK("/auth/enable", "", "r3");
    etcd_rig_expect(watch, LOG_IN_AGAIN);
    etcd_rig_expect(observer, LOG_IN_AGAIN);
    etcd_rig_send(keeper, "{'ID':5}");
    etcd_rig_expect(keeper, LOG_IN_AGAIN);
    (void)start("/watch", "{'create_request':{'key':<a>}}",
                "*canceled*user name is empty");
    (void)start("/lease/keepalive", "{'ID':5}", NO_NAME);
    etcd_rig_expect(waiter, NO_NAME); // Go's client then logs in, and repeats the call
}

static void a_login_without_a_quorum_gets_an_error_that_watchers_retry(void **state)
{
    (void)state;
    enable();
    nodes_kill(etcd_rig.nodes, (etcd_rig.seat + 1) % 3);
    nodes_kill(etcd_rig.nodes, (etcd_rig.seat + 2) % 3);
    etcd_rig_run(5000);
    ASK("/auth/authenticate", "'name':'pg','password':'first'",
        "error 14: consens: *cannot check the login*");
    etcd_rig.caller.needs_leader = true;
    ASK("/auth/authenticate", "'name':'pg','password':'first'",
        "error 14: etcdserver: no leader");
}

static void maintenance_needs_the_role_root(void **state)
{
    (void)state;
    enable();
    be("pg");
    ASK("/kv/compaction", "'revision':1", DENIED);
    ASK("/maintenance/defragment", "", DENIED);
    ASK("/maintenance/hashkv", "", DENIED);
    ASK("/maintenance/alarm", "'action':'DEACTIVATE'", DENIED);
    ASK("/maintenance/transfer-leadership", "", DENIED);
    ASK("/cluster/member/remove", "", DENIED);
    ASK("/auth/disable", "", DENIED);
    ASK("/maintenance/alarm", "", "r1");
    ASK("/maintenance/status", "", "r1 version*");
}

static void a_lease_is_shared_by_the_rights_to_its_keys(void **state)
{
    (void)state;
    ASK("/lease/grant", "'ID':5,'TTL':60", "r1 *");
    enable();
    ASK("/lease/grant", "'ID':7,'TTL':60", "r1 *");
    ASK("/kv/put", "'key':<r>,'lease':7", "r2");
    be("pg");
    ASK("/kv/put", "'key':<a>,'lease':5", "r3");
    ASK("/kv/put", "'key':<w>,'lease':5", "r4");
    ASK("/kv/put", "'key':<a>,'lease':7", DENIED);
    ASK("/lease/revoke", "'ID':7", DENIED);
    ASK("/lease/timetolive", "'ID':7,'keys':true", "r4 *keys:r");
    ASK("/lease/timetolive", "'ID':5,'keys':true", DENIED);
    ASK("/lease/timetolive", "'ID':5", "r4 *grantedTTL:60");
    ASK("/lease/leases", "", DENIED);
    ASK("/lease/revoke", "'ID':5", "r5");
    ASK("/lease/leases", "", "r5 leases{ID:7}");
}

/* The following calls have a login of pg that has expired on all nodes. Lease 5 has the key a. */
static struct etcd_caller use_expired_login(void)
{
    static char token[128];
    for (uint32_t seat = 0; seat < etcd_rig.nodes->count; seat++) {
        struct login_tokens *logins = &etcd_rig.nodes->node[seat].service->callers.logins;
        logins->valid_ms = logins->idle_ms = 1000;
    }
    ASK("/lease/grant", "'ID':5,'TTL':60", "r1 *");
    ASK("/kv/put", "'key':<a>,'lease':5", "r2");
    struct etcd_rig_call *login = start(
        "/auth/authenticate", "{'name':'pg','password':'first'}", "r2 token:* | ok");
    assert_int_equal(sscanf((const char *)login->output.data, "r2 token:%127s", token),
                     1);
    etcd_rig.caller = (struct etcd_caller){.token = view_of_text(token)};
    ASK("/kv/range", "'key':<a>", "r2 *");
    etcd_rig_run(2100);
    return etcd_rig.caller;
}

static void renew(const char *pattern)
{
    etcd_rig_close(start("/lease/keepalive", "{'ID':5}", pattern));
}

static void an_expired_login_renews_leases_on_any_node_and_does_nothing_else(void **state)
{
    (void)state;
    enable();
    (void)use_expired_login();
    for (uint32_t seat = 0; seat < etcd_rig.nodes->count; seat++) {
        etcd_rig_use_node(seat);
        renew("r2 ID:5 TTL:60");
        ASK("/kv/range", "'key':<a>", BAD_TOKEN);
        ASK("/kv/put", "'key':<a>,'lease':5", BAD_TOKEN);
        ASK("/lease/grant", "'TTL':60", BAD_TOKEN);
        ASK("/lease/timetolive", "'ID':5", BAD_TOKEN);
        ASK("/lease/leases", "", BAD_TOKEN);
        ASK("/lease/revoke", "'ID':5", BAD_TOKEN);
        ASK("/lock/lock", "'name':<a>,'lease':5", BAD_TOKEN);
        ASK("/election/observe", "'name':<a>", BAD_TOKEN);
        (void)start("/watch", WATCH, CANCELED("invalid auth token"));
    }
}

static void an_expired_login_needs_its_present_rights_and_password(void **state)
{
    (void)state;
    enable();
    const struct etcd_caller expired = use_expired_login();
    static const char *const STEPS[][3] = {
        {"/auth/user/revoke", "{'name':'pg','role':'one'}", DENIED},
        {"/auth/user/grant", "{'user':'pg','role':'one'}", "r2 ID:5 TTL:60"},
        {"/auth/user/changepw", "{'name':'pg','password':'first'}", BAD_TOKEN},
        {"/auth/user/delete", "{'name':'pg'}", BAD_TOKEN},
    };
    for (size_t i = 0; i < sizeof STEPS / sizeof STEPS[0]; i++) {
        be("root");
        etcd_rig_ask(STEPS[i][0], STEPS[i][1], "r2");
        etcd_rig.caller = expired;
        renew(STEPS[i][2]);
    }
}

static void an_expired_login_needs_the_present_login_key(void **state)
{
    (void)state;
    enable();
    const struct etcd_caller expired = use_expired_login();
    be("root");
    ASK("/auth/disable", "", "r2");
    ASK("/auth/enable", "", "r2");
    etcd_rig.caller = expired;
    renew(BAD_TOKEN);
}

/* A transport checks the credential first on a stranger's connection, but not on a known one. */
static void expect_refused_watches(const char *pattern)
{
    struct etcd_rig_call *calls[] = {etcd_rig_open("/watch"), etcd_rig_open("/watch")};
    etcd_call_authenticate(calls[0]->call);
    for (size_t i = 0; i < 2; i++) {
        etcd_rig_run(50);
        etcd_rig_send(calls[i], "{'progress_request':{}}");
        etcd_rig_run(50);
        etcd_rig_send(calls[i], WATCH);
        etcd_rig_expect(calls[i], pattern);
        assert_false(etcd_call_is_trusted(calls[i]->call));
        etcd_rig_close(calls[i]);
    }
}

static void a_secure_node_refuses_a_watch_and_keeps_its_stream(void **state)
{
    (void)state;
    enable();
    etcd_rig_set_security(SETTINGS_SECURE);
    (void)use_expired_login();
    expect_refused_watches(CANCELED("invalid auth token"));
    be("unknown");
    expect_refused_watches(CANCELED("permission denied"));
    be(nullptr);
    expect_refused_watches(CANCELED("user name is empty"));
}

static void a_watch_with_a_malformed_token_does_not_run_as_an_anonymous_one(void **state)
{
    (void)state;
    etcd_rig_set_security(SETTINGS_MIXED);
    etcd_rig.caller.token = view_of_text(TOKEN_PREFIX "mistyped");
    (void)start("/watch", WATCH, BAD_TOKEN);
    etcd_rig_set_security(SETTINGS_SECURE);
    etcd_rig.caller.token = view_of_text("a token of etcd");
    (void)start("/watch", WATCH, CANCELED("invalid auth token"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ETCD_TEST(changes_are_refused_with_the_errors_of_etcd),
        ETCD_TEST(users_and_roles_are_listed_in_order),
        ETCD_TEST(logins_and_tokens_get_the_errors_that_clients_know),
        ETCD_TEST(keys_need_the_rights_that_they_need_in_etcd),
        ETCD_TEST(enable_ends_the_streams_of_strangers_with_a_retryable_error),
        ETCD_TEST(a_login_without_a_quorum_gets_an_error_that_watchers_retry),
        ETCD_TEST(maintenance_needs_the_role_root),
        ETCD_TEST(a_lease_is_shared_by_the_rights_to_its_keys),
        ETCD_TEST(an_expired_login_renews_leases_on_any_node_and_does_nothing_else),
        ETCD_TEST(an_expired_login_needs_its_present_rights_and_password),
        ETCD_TEST(an_expired_login_needs_the_present_login_key),
        ETCD_TEST(a_secure_node_refuses_a_watch_and_keeps_its_stream),
        ETCD_TEST(a_watch_with_a_malformed_token_does_not_run_as_an_anonymous_one),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
