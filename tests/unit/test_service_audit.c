/* The audit log has administration, some refusals and, on request, writes; never a secret. */
#include "base/log.h"
#include "base/text.h"
#include "engine/service/access/audit.h"
#include "engine/service/access/audit_text.h"
#include "engine/service/state.h"
#include "unit/support/secure_rig.h"
#include "unit/support/txn_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

/* The lines of one node, without their field `entry`. */
static const char *logged_by(uint32_t seat)
{
    static char text[64 * 1024];
    (void)snprintf(text, sizeof text, "%s", (const char *)secure.audit_of[seat].data);
    for (char *at = text; (at = strstr(at, " entry=")) != nullptr;) {
        const char *rest = at + 1 + strcspn(at + 1, " \n");
        memmove(at, rest, strlen(rest) + 1);
    }
    return text;
}

static const char *logged(void)
{
    return logged_by(secure.leader);
}

static const char *logged_by_follower(void)
{
    nodes_run(secure.nodes, 200);
    return logged_by(secure.follower);
}

static int count_logged(const char *text)
{
    int count = 0;
    for (const char *at = logged(); (at = strstr(at, text)) != nullptr; at++) {
        count++;
    }
    return count;
}

static void administration_is_logged_with_its_result(void **state)
{
    (void)state;
    secure_add("ops", "{'admin':true}");
    secure_expect(secure_request("ops", OP_TOKEN_RM, "none"), CS_NOT_FOUND, "");
    secure_expect(secure_request("ops", OP_TOKENS, ""), CS_OK, "");
    secure_expect(secure_request("ops", OP_PUT, "k"), CS_CREATED, "");
    secure_expect(secure_request("ops", OP_STATUS, ""), CS_OK, "");
    service_stop(secure.nodes->node[secure.leader].service, secure.nodes->now_ms);
    struct request part = secure_request("ops", OP_SNAPSHOT, "");
    part.snapshot_slot = 2;
    secure_expect(part, CS_STOPPING, "");
    assert_string_equal(
        logged(),
        "event=audit user=root address=::1 operation=token_add key=\"ops\" "
        "result=created name=\"ops\" admin=1\n"
        "event=audit user=ops address=::1 operation=token_rm key=\"none\" "
        "result=not_found\n"
        "event=audit user=ops address=::1 operation=tokens result=ok\n"
        "event=audit user=ops address=::1 operation=snapshot slot=2 result=ordered\n"
        "event=audit user=ops address=::1 operation=snapshot slot=2 result=stopping\n");
}

static void writes_are_logged_on_request_without_their_values(void **state)
{
    (void)state;
    struct request put = secure_request("web", OP_PUT, "web/\" result=ok\n\xff\\");
    put.command.op.value = view_of_text("hunter2");
    secure_set_mode(SERVICE_MIXED, true);
    secure_expect(put, CS_CREATED, "");
    secure_expect(secure_request("web", OP_GET, "web/k"), CS_NOT_FOUND, "");
    secure_expect(secure_txn(nullptr, "{'then':[['put','a','hunter2'],['clear','b']]}"),
                  CS_OK, "");
    assert_string_equal(
        logged(), "event=audit user=web address=::1 operation=put "
                  "key=\"web/\\x22 result=ok\\n\\xff\\\\\" result=created revision=2\n"
                  "event=audit user=- address=::1 operation=txn put=\"a\" clear=\"b\" "
                  "count=0 result=ok branch=then revision=3\n");
}

static void leases_and_ranges_are_logged_but_no_reads(void **state)
{
    (void)state;
    struct request grant = secure_request("web", OP_LEASE_GRANT, "");
    grant.command.op.lease = 7;
    grant.command.op.amount = 5000;
    secure_set_mode(SERVICE_SECURE, true);
    secure_expect(grant, CS_CREATED, "");
    secure_expect(secure_txn("web", "{'then':[['get','web/a']]}"), CS_OK, "");
    secure_expect(secure_txn("web",
                             "{'then':[['get','web/a'],['put','web/a','',{'lease':7}],"
                             "['clear','web/b',{'end':'web/c'}]]}"),
                  CS_OK, "");
    assert_string_equal(
        logged(),
        "event=audit user=web address=::1 operation=lease_grant lease=7 "
        "result=created ttl_ms=5000\n"
        "event=audit user=web address=::1 operation=txn put=\"web/a\" lease=7 "
        "clear=\"web/b\" end=\"web/c\" count=0 result=ok branch=then revision=2\n");
}

static void a_txn_is_logged_with_the_branch_that_ran(void **state)
{
    (void)state;
    static const char TOGGLE[] = "{'if':[['version','a','=',0]],'then':[['put','a','']],"
                                 "'else':[['delete','a'],['delete','b']]}";
    secure_set_mode(SERVICE_SECURE, true);
    secure_expect(secure_txn("root", TOGGLE), CS_OK, "");
    secure_expect(secure_txn("root", TOGGLE), CS_OK, "");
    assert_int_equal(count_logged("=txn put=\"a\" result=ok branch=then revision=2\n"),
                     1);
    assert_int_equal(count_logged("=txn delete=\"a\" count=1 delete=\"b\" count=0 "
                                  "result=ok branch=else deleted=1 revision=3\n"),
                     1);
    assert_int_equal(count_logged("keys_deleted"), 0);
}

static void put_keys(int count, const char *owner, uint64_t lease)
{
    for (int i = 0; i < count; i++) {
        char key[] = "web/k/?";
        key[sizeof key - 2] = (char)('a' + i);
        struct request put = secure_request("web", OP_PUT, key);
        put.command.op.owner = view_of_text(owner);
        put.command.op.lease = lease;
        secure_expect(put, CS_CREATED, "");
    }
}

static void ranges_owners_and_leases_that_take_keys_are_always_logged(void **state)
{
    (void)state;
    put_keys(2, nullptr, 0);
    secure_expect(
        secure_txn("web",
                   "{'then':[['clear','web/x'],['clear','web/k/'],['put','web/o','']]}"),
        CS_OK, "");
    secure_expect(secure_request("web", OP_CLEAR, "web/k/"), CS_DELETED, "");
    put_keys(AUDIT_MANY_KEYS, "web/o", 0);
    secure_expect(secure_request("web", OP_DELETE, "web/o"), CS_DELETED, "");
    struct request lease = secure_request("web", OP_LEASE_GRANT, "");
    lease.command.op.lease = 7;
    lease.command.op.amount = 500000;
    secure_expect(lease, CS_CREATED, "");
    put_keys(AUDIT_MANY_KEYS, nullptr, 7);
    lease = secure_request("web", OP_LEASE_REVOKE, "");
    lease.command.op.lease = 7;
    secure_expect(lease, CS_DELETED, "");
    assert_int_equal(count_logged("event=keys_deleted user=web address=::1 "), 3);
    assert_int_equal(count_logged("::1 deleted=2 revision=4 clear=\"web/k/\"\n"), 1);
    assert_int_equal(
        count_logged("::1 deleted=11 revision=15 delete=\"web/o\" owned=\"web/k/j\" "),
        1);
    assert_int_equal(
        count_logged("::1 deleted=10 revision=26 lease=7 owned=\"web/k/a\" "), 1);
    assert_non_null(
        strstr(logged_by_follower(), "user=web address=- deleted=2 revision=4 "));
}

static void a_deletion_names_the_keys_that_it_takes_along(void **state)
{
    (void)state;
    secure_set_mode(SERVICE_SECURE, true);
    secure_expect(secure_request("web", OP_PUT, "web/o"), CS_CREATED, "");
    put_keys(2, "web/o", 0);
    secure_expect(secure_request("web", OP_DELETE, "web/o"), CS_DELETED, "");
    assert_int_equal(
        count_logged("user=web address=::1 operation=delete key=\"web/o\" result=deleted "
                     "deleted=3 revision=5 owned=\"web/k/b\" owned=\"web/k/a\"\n"),
        1);
    secure_expect(secure_request("web", OP_PUT, "web/o"), CS_CREATED, "");
    put_keys(1, "web/o", 0);
    secure_expect(secure_txn("web", "{'then':[['delete','web/o'],['put','web/p','']]}"),
                  CS_OK, "");
    assert_int_equal(count_logged(" put=\"web/p\" owned=\"web/k/a\" result=ok "), 1);
}

static void the_names_of_owned_keys_are_bounded(void **state)
{
    (void)state;
    enum { OWNED = LIMIT_CASE_PARTS + 5 };
    struct kv *kv = kv_new();
    struct response response;
    struct cs_buffer text = {};
    struct command command = {.op = {.number = OP_PUT, .key = view_of_text("o")}};
    kv_apply(kv, &command, 0, &response);
    for (int i = 0; i < OWNED; i++) {
        char json[64];
        (void)snprintf(json, sizeof json, "{'then':[['put','%d','',{'owner':'o'}]]}", i);
        (void)txn_rig_apply(kv, json, "");
    }
    command.op.number = OP_DELETE;
    kv_apply(kv, &command, 0, &response);
    audit_add_effect(&text, kv, &command.op, &response);
    struct cs_view line;
    for (struct cs_view rest = view_of_buffer(&text);
         text_take_part(&rest, '\n', &line);) {
        assert_in_range(line.bytes, 1, LOG_LINE_BYTES - 512);
    }
    buffer_append(&text, "", 1);
    assert_non_null(strstr((const char *)text.data, " owned=\"5\" more_owned=5"));
    text.bytes = 0;
    audit_add_deletions(&text, &response);
    assert_in_range(text.bytes, 1, LOG_LINE_BYTES - 512);
    buffer_append(&text, "", 1);
    assert_non_null(strstr((const char *)text.data, "\" more_owned="));
    buffer_fini(&text);
    kv_destroy(&kv);
}

static void routine_deletions_neither_flood_the_log_nor_hide_a_large_one(void **state)
{
    (void)state;
    const struct service_callbacks none = {};
    struct audit audit = {.callbacks = &none};
    const struct write_effect routine = {.deleted_count = 20};
    const struct write_effect large = {.deleted_count = 40};
    for (int i = 0; i < 100; i++) {
        assert_int_equal(audit_admit_deletion(&audit, &routine, 0),
                         i < AUDIT_PERIOD_DELETIONS);
    }
    assert_true(audit_admit_deletion(&audit, &large, 0));
    assert_false(audit_admit_deletion(&audit, &large, 0));
    assert_true(audit_admit_deletion(&audit, &routine, AUDIT_PERIOD_MS));
    assert_string_equal((const char *)audit.line.data,
                        "event=deletions_not_logged count=91");
    audit_fini(&audit);
}

static void long_keys_are_cut_so_that_the_result_fits_the_line(void **state)
{
    (void)state;
    char key[600] = {};
    struct cs_buffer json = {};
    memset(key, 0x7f, sizeof key - 1);
    buffer_append(&json, "{'then':[", 9);
    for (int i = 0; i < 5; i++) {
        key[0] = (char)('a' + i);
        buffer_append(&json, "['delete','", 11);
        buffer_append(&json, key, strlen(key));
        buffer_append(&json, i < 4 ? "']," : "']]}", i < 4 ? 3 : 5);
    }
    secure_set_mode(SERVICE_SECURE, true);
    secure_expect(secure_txn("root", (const char *)json.data), CS_OK, "");
    assert_int_equal(count_logged(" delete=\""), 5);
    assert_int_equal(count_logged("event=audit user=root address=::1 operation=txn "), 3);
    assert_int_equal(count_logged("operation=txn line=3 delete=\"e"), 1);
    assert_int_equal(count_logged("\\x7f\"... count=0 result=ok branch=then\n"), 3);
    assert_true(strcspn(logged(), "\n") < LOG_LINE_BYTES - 256);
    buffer_fini(&json);
}

static void each_reader_of_a_backup_is_logged_once(void **state)
{
    (void)state;
    secure_add("ops", "{'admin':true}");
    service_stop(secure.nodes->node[secure.leader].service, secure.nodes->now_ms);
    for (uint64_t i = 1; i <= 4; i++) {
        struct request part =
            secure_request(i % 2 == 0 ? "ops" : "root", OP_SNAPSHOT, "");
        part.snapshot_slot = 2;
        part.offset = i * CLIENT_PART_ALIGN_BYTES;
        secure_expect(part, CS_STOPPING, "");
    }
    assert_int_equal(
        count_logged("user=root address=::1 operation=snapshot slot=2 result=ordered"),
        1);
    assert_int_equal(
        count_logged("user=ops address=::1 operation=snapshot slot=2 result=ordered"), 1);
}

static struct audit_backlog backlog(void *context)
{
    (void)context;
    return secure.backlog;
}

static void show_backlog(void)
{
    secure.nodes->node[secure.leader].service->responder.callbacks.audit_backlog =
        backlog;
}

static void a_log_that_is_behind_refuses_only_writes(void **state)
{
    (void)state;
    secure_set_mode(SERVICE_SECURE, true);
    secure_expect(secure_request("web", OP_PUT, "web/a"), CS_CREATED, "");
    assert_int_equal(secure.share, LOG_SHARE_WRITES);
    show_backlog();
    secure.backlog.shares[LOG_SHARE_WRITES].bytes = LOG_BEHIND_BYTES;
    secure.backlog.shares[LOG_SHARE_ADMINISTRATION].bytes = LOG_BEHIND_BYTES;
    secure_expect(secure_request("web", OP_PUT, "web/b"), CS_OVERLOADED, "audit log");
    secure_expect(secure_request("web", OP_GET, "web/b"), CS_NOT_FOUND, "");
    secure.backlog.is_stalled = true;
    secure_expect(secure_request("web", OP_PUT, "web/b"), CS_CREATED, "");
    secure.backlog.is_stalled = false;
    secure_remove("web");
    assert_int_equal(secure.share, LOG_SHARE_ADMINISTRATION);
}

static struct request brake_web(const char *name)
{
    struct request request = secure_request(name, OP_BRAKE, "");
    request.command.op.value =
        view_of_text("{\"caller\":\"web\",\"rate\":0,\"seconds\":9}");
    return request;
}

static void every_node_logs_an_order_but_claims_no_outcome(void **state)
{
    (void)state;
    show_backlog(); // no line is ever written, and none needs to be
    secure_add("ops", "{'admin':true}");
    const uint64_t revision =
        kv_revision(replica_state(secure.nodes->node[secure.leader].replica));
    secure_expect(secure_request("ops", OP_MEMBER_REMOVE, "n9"), CS_NOT_FOUND, "");
    secure_expect(secure_request("root", OP_LEADER, "n9"), CS_MALFORMED, "");
    assert_string_equal(
        strchr(logged_by_follower(), '\n') + 1,
        "event=audit user=ops address=- operation=member_remove key=\"n9\" "
        "result=ordered\n"
        "event=audit user=root address=- operation=leader key=\"n9\" result=ordered\n");
    secure_expect(brake_web("ops"), CS_OK, "");
    assert_non_null(strstr(logged_by_follower(), "rate=0 seconds=9 result=ordered"));
    assert_int_equal(
        count_logged("::1 operation=member_remove key=\"n9\" result=ordered"), 1);
    assert_int_equal(
        count_logged("::1 operation=member_remove key=\"n9\" result=not_found"), 1);
    assert_int_equal(
        kv_revision(replica_state(secure.nodes->node[secure.leader].replica)), revision);
}

static void no_client_can_send_the_entry_of_an_order(void **state)
{
    (void)state;
    struct request forged = secure_request("root", OP_MEMBER_ENTRY, "");
    forged.command.op.value = view_of_text(" operation=leader");
    forged.is_etcd = true;
    secure_expect(forged, CS_FORBIDDEN, "");
    assert_string_equal(logged_by_follower(), "");
}

static void on_a_full_disk_an_order_waits_for_its_line(void **state)
{
    (void)state;
    const struct service *service = secure.nodes->node[secure.leader].service;
    show_backlog();
    replica_on_space(service->replica, "its disk is full");
    secure_expect(brake_web("root"), CS_TIMED_OUT, "audit log");
    uint64_t ticket = secure_send(secure.leader, brake_web("root"));
    nodes_run(secure.nodes, 500);
    assert_int_equal(count_logged("seconds=9 result=ordered"), 2);
    assert_int_equal(service->brakes.count, 0);
    secure.backlog.shares[LOG_SHARE_ADMINISTRATION].written_count =
        secure.backlog.shares[LOG_SHARE_ADMINISTRATION].queued_count;
    secure_await(ticket, CS_OK, "");
    assert_int_equal(service->brakes.count, 1);
    secure.backlog.is_stalled = true; // stderr may be a file on that disk
    secure_expect(brake_web("root"), CS_OK, "");
    assert_null(strstr(logged_by_follower(), "event=audit"));
}

static void every_node_logs_a_write_with_its_whole_effect(void **state)
{
    (void)state;
    struct request put = secure_request("web", OP_PUT, "web/lock");
    put.command.op.ttl_ms = 500;
    secure_set_mode(SERVICE_SECURE, true);
    secure_expect(put, CS_CREATED, "");
    secure_expect(secure_txn("root",
                             "{'then':[['put','a','hunter2',{'owner':'web/lock'}],"
                             "['add','q/','hunter2'],['incr','n',77]]}"),
                  CS_OK, "");
    put.command.condition = COMMAND_IF_ABSENT;
    secure_expect(put, CS_PRECONDITION, "");
    nodes_run(secure.nodes, 1000);
    secure_expect(secure_request("web", OP_ADD, "web/"), CS_CREATED, "");
    assert_string_equal(
        logged_by_follower(),
        "event=audit user=web address=- operation=put key=\"web/lock\" result=created "
        "revision=2 ttl_ms=500\n"
        "event=audit user=root address=- operation=txn put=\"a\" owner=\"web/lock\" "
        "add=\"q/00000000000000000003\" incr=\"n\" result=ok branch=then revision=3\n"
        "event=key_removed key=\"web/lock\" reason=expired revision=4\n"
        "event=key_removed key=\"a\" reason=owner_deleted revision=4\n"
        "event=audit user=web address=- operation=add key=\"web/\" "
        "result=created revision=5 "
        "created=\"web/00000000000000000005\"\n");
    assert_int_equal(count_logged("::1 operation=put key=\"web/lock\" result=created "),
                     1);
    assert_int_equal(count_logged("result=precondition_failed"), 1);
}

static void a_token_is_logged_with_all_its_rights(void **state)
{
    (void)state;
    struct cs_buffer json = {};
    text_append(&json, "{'monitor':true,'write':[{'base64':'/w=='}],'read':[");
    for (int i = 0; i < 20; i++) {
        char prefix[256];
        (void)snprintf(prefix, sizeof prefix, "'%0200d/'%s", i, i < 19 ? "," : "]}");
        text_append(&json, prefix);
    }
    buffer_append(&json, "", 1);
    secure_add("ci", (const char *)json.data);
    buffer_fini(&json);
    assert_int_equal(count_logged(" read=\"000"), 20);
    assert_int_equal(count_logged("operation=token_add key=\"ci\" result=created line="),
                     2);
    assert_int_equal(count_logged(" write=\"\\xff\" monitor=1"), 1);
    assert_int_equal(count_logged("admin"), 0);
}

static void a_user_that_removes_itself_is_named(void **state)
{
    (void)state;
    secure_add("ops", "{'admin':true}");
    secure_expect(secure_request("ops", OP_TOKEN_RM, "ops"), CS_DELETED, "");
    assert_non_null(
        strstr(logged_by_follower(), "user=ops address=- operation=token_rm"));
}

static void a_write_that_has_timed_out_is_logged_again_when_it_is_applied(void **state)
{
    (void)state;
    struct request put = secure_request("web", OP_PUT, "web/a");
    put.timeout_ms = 50;
    secure_set_mode(SERVICE_SECURE, true);
    secure_cut_follower(true);
    secure_await(secure_send(secure.follower, put), CS_UNKNOWN, "");
    secure_cut_follower(false);
    nodes_run(secure.nodes, 1000);
    assert_string_equal(logged_by_follower(),
                        "event=audit user=web address=::1 operation=put key=\"web/a\" "
                        "result=outcome_unknown\n"
                        "event=audit user=web address=- operation=put key=\"web/a\" "
                        "result=created revision=2\n");
}

static void only_the_node_that_receives_a_retry_logs_it(void **state)
{
    (void)state;
    struct request put = secure_request("web", OP_PUT, "web/a");
    put.command.once = view_of_text("first");
    secure_set_mode(SERVICE_SECURE, true);
    secure_expect(put, CS_CREATED, "");
    secure_expect(put, CS_CREATED, "");
    assert_string_equal(logged(),
                        "event=audit user=web address=::1 operation=put key=\"web/a\" "
                        "result=created revision=2\n"
                        "event=audit user=web address=::1 operation=put key=\"web/a\" "
                        "result=created replay=1\n");
    assert_null(strstr(logged_by_follower(), "replay"));
}

static void a_token_in_place_of_a_name_is_not_logged(void **state)
{
    (void)state;
    char token[134] = "cs1_";
    memset(token + 4, 'a', sizeof token - 5);
    secure_expect(secure_request("web", OP_TOKEN_RM, token), CS_FORBIDDEN, "");
    assert_string_equal(
        logged(),
        "event=refused user=web address=::1 operation=token_rm result=forbidden\n");
}

static void a_refusal_names_the_key_that_was_missed(void **state)
{
    (void)state;
    struct request get = secure_request(nullptr, OP_GET, "k");
    get.caller = secure_caller("no one", CREDENTIAL_NAME);
    secure_expect(get, CS_UNAUTHORIZED, "");
    secure_expect(secure_txn("web", "{'then':[['delete','web/k'],['delete','db/k']]}"),
                  CS_FORBIDDEN, "");
    assert_string_equal(logged(),
                        "event=refused user=- certificate=\"no one\" address=::1 "
                        "operation=get key=\"k\" result=unauthorized\n"
                        "event=refused user=web address=::1 operation=txn "
                        "key=\"db/k\" result=forbidden\n");
}

static void refusals_beyond_the_limit_are_only_counted(void **state)
{
    (void)state;
    for (int i = 0; i < AUDIT_PERIOD_REFUSALS + 15; i++) {
        secure_expect(secure_request(nullptr, OP_GET, "k"), CS_UNAUTHORIZED, "");
    }
    secure_expect(secure_request("web", OP_GET, "k"), CS_FORBIDDEN, "");
    assert_int_equal(count_logged("user=-"), AUDIT_PERIOD_REFUSALS);
    assert_int_equal(count_logged("user=web"), 1);
    nodes_run(secure.nodes, 2ULL * AUDIT_PERIOD_MS);
    assert_int_equal(count_logged("event=refusals_not_logged"), 1);
    assert_int_equal(count_logged("event=refusals_not_logged count=15\n"), 1);
    secure_expect(secure_request(nullptr, OP_GET, "k"), CS_UNAUTHORIZED, "");
    assert_int_equal(count_logged("user=-"), AUDIT_PERIOD_REFUSALS + 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SECURE_TEST(administration_is_logged_with_its_result),
        SECURE_TEST(writes_are_logged_on_request_without_their_values),
        SECURE_TEST(leases_and_ranges_are_logged_but_no_reads),
        SECURE_TEST(a_txn_is_logged_with_the_branch_that_ran),
        SECURE_TEST(ranges_owners_and_leases_that_take_keys_are_always_logged),
        SECURE_TEST(a_deletion_names_the_keys_that_it_takes_along),
        SECURE_TEST(the_names_of_owned_keys_are_bounded),
        SECURE_TEST(routine_deletions_neither_flood_the_log_nor_hide_a_large_one),
        SECURE_TEST(long_keys_are_cut_so_that_the_result_fits_the_line),
        SECURE_TEST(each_reader_of_a_backup_is_logged_once),
        SECURE_TEST(a_log_that_is_behind_refuses_only_writes),
        SECURE_TEST(every_node_logs_an_order_but_claims_no_outcome),
        SECURE_TEST(no_client_can_send_the_entry_of_an_order),
        SECURE_TEST(on_a_full_disk_an_order_waits_for_its_line),
        SECURE_TEST(every_node_logs_a_write_with_its_whole_effect),
        SECURE_TEST(a_token_is_logged_with_all_its_rights),
        SECURE_TEST(a_user_that_removes_itself_is_named),
        SECURE_TEST(a_write_that_has_timed_out_is_logged_again_when_it_is_applied),
        SECURE_TEST(only_the_node_that_receives_a_retry_logs_it),
        SECURE_TEST(a_token_in_place_of_a_name_is_not_logged),
        SECURE_TEST(a_refusal_names_the_key_that_was_missed),
        SECURE_TEST(refusals_beyond_the_limit_are_only_counted),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
