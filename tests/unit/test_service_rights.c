/* Each operation needs its right, and nothing leaks from one prefix to another (U1). */
#include "engine/service/state.h"
#include "unit/support/secure_rig.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NOBODY = 1, PLAIN = 2, READER = 4, WRITER = 8, MONITOR = 16, ADMIN = 32 };
enum { USERS = PLAIN | READER | WRITER | MONITOR | ADMIN, NODES = 64, ROOT = 128 };

/*
 * Written down independently of protocol/api/ops.h: a new operation fails here until it has a line.
 */
static const uint32_t ADMITTED[OP_NUMBERS] = {
    [OP_GET] = READER | WRITER | ADMIN,
    [OP_HEAD] = READER | WRITER | ADMIN,
    [OP_LIST] = READER | WRITER | ADMIN,
    [OP_WATCH] = READER | WRITER | ADMIN,
    [OP_WAITERS] = READER | WRITER | ADMIN,
    [OP_PUT] = WRITER | ADMIN,
    [OP_DELETE] = WRITER | ADMIN,
    [OP_INCR] = WRITER | ADMIN,
    [OP_TOUCH] = WRITER | ADMIN,
    [OP_ADD] = WRITER | ADMIN,
    [OP_CLEAR] = WRITER | ADMIN,
    [OP_UNDO] = READER | WRITER | ADMIN,
    [OP_TXN] = WRITER | ADMIN,
    [OP_STATUS] = MONITOR | ADMIN,
    [OP_MEMBERS] = MONITOR | ADMIN,
    [OP_METRICS] = MONITOR | ADMIN,
    [OP_ACTIVITY] = MONITOR | ADMIN,
    [OP_LEADER] = ADMIN,
    [OP_MEMBER_REMOVE] = ADMIN,
    [OP_MEMBER_PROMOTE] = ADMIN,
    [OP_MEMBER_DEMOTE] = ADMIN,
    [OP_SNAPSHOT] = ADMIN,
    [OP_TOKEN_ADD] = ADMIN,
    [OP_TOKEN_RM] = ADMIN,
    [OP_TOKEN_CONFIRM] = ADMIN,
    [OP_TOKEN_SET] = ADMIN,
    [OP_TOKEN_USE] = ADMIN, // the decoder of requests refuses it
    [OP_TOKENS] = ADMIN,
    [OP_COMPACT] = ADMIN,
    [OP_ERASE] = ADMIN,
    [OP_DEFRAGMENT] = ADMIN,
    [OP_AUTH_CHANGE] = ADMIN,
    [OP_AUTH_READ] = ADMIN,
    [OP_CALLERS] = ADMIN,
    [OP_BRAKE] = ADMIN,
    [OP_BOOTSTRAP] = ROOT,
    [OP_PERMIT] = USERS,
    [OP_LOGIN] = NOBODY | USERS,
    [OP_ANNOUNCE] = NODES,
    [OP_MEMBER_ENTRY] = NODES, // and admins, through etcd's API
    [OP_SESSION] = USERS,
    [OP_WHOAMI] = USERS,
    [OP_ENDPOINTS] = USERS,
    [OP_LEASE_GRANT] = USERS,
    [OP_LEASE_RENEW] = USERS,
    [OP_LEASE_REVOKE] = USERS,
    [OP_LEASE] = USERS,
    [OP_LEASES] = USERS,
    [OP_PROGRESS] = USERS,
    [OP_READY] = NOBODY | USERS,
    [OP_CLUSTER] = NOBODY | USERS,
};

/* A refusal comes at the latest after a read barrier. */
static enum cs_status find_refusal(const char *name, uint32_t number)
{
    struct request request =
        number == OP_TXN
            ? secure_txn(name, "{'then':[['put','k','v']]}")
            : secure_request(name, number, op_takes(number, TAKES_KEY) ? "k" : "");
    const uint64_t ticket = secure_send(secure.leader, request);
    nodes_run(secure.nodes, 10);
    const struct nodes_answer *answer = nodes_answer_to(secure.nodes, ticket);
    enum cs_status status = answer != nullptr ? answer->reply.result.status : CS_OK;
    return status == CS_UNAUTHORIZED || status == CS_FORBIDDEN ? status : CS_OK;
}

static void try_all_callers(uint32_t number)
{
    static const char *const NAMES[] = {nullptr,  "web",     "reader",
                                        "writer", "monitor", "ops"};
    assert_int_not_equal(ADMITTED[number], 0);
    for (uint32_t i = 0; i < sizeof NAMES / sizeof NAMES[0]; i++) {
        enum cs_status refusal =
            i == 0 && ADMITTED[number] != ROOT ? CS_UNAUTHORIZED : CS_FORBIDDEN;
        bool is_admitted = (ADMITTED[number] >> i & 1) != 0;
        if (find_refusal(NAMES[i], number) != (is_admitted ? CS_OK : refusal)) {
            fail_msg("%s of caller %u", op_row_of(number)->word, i);
        }
    }
}

static void forget_answers(void)
{
    while (secure.nodes->answer_count > 0) {
        buffer_fini(&secure.nodes->answers[--secure.nodes->answer_count].value);
    }
}

static void every_operation_admits_exactly_its_callers(void **state)
{
    (void)state;
    secure_add("reader", "{'read':['']}");
    secure_add("writer", "{'write':['']}");
    secure_add("monitor", "{'monitor':true}");
    secure_add("ops", "{'admin':true}");
    for (uint32_t number = 0; number < OP_NUMBERS; number++) {
        if (op_exists(number) && number != OP_CANCEL) { // that has no response
            try_all_callers(number);
            forget_answers();
        }
    }
}

static void only_the_secret_gives_an_order(void **state)
{
    (void)state;
    secure_add("ops", "{'admin':true}");
    secure_expect(secure_request("ops", OP_BOOTSTRAP, "{}"), CS_FORBIDDEN, "secret");
    secure_expect(secure_request("root", OP_BOOTSTRAP, "{}"), CS_OK, "may order");
}

static void forbid(struct request request, const char *text)
{
    uint64_t revision = secure_expect(request, CS_FORBIDDEN, text)->reply.revision;
    nodes_run(secure.nodes, 10);
    assert_int_equal(
        kv_revision(replica_state(secure.nodes->node[secure.leader].replica)), revision);
}

static void a_refusal_names_the_user_the_right_and_the_key(void **state)
{
    (void)state;
    secure_expect(secure_request("web", OP_PUT, "web/k"), CS_CREATED, "");
    secure_expect(secure_request("web", OP_GET, "web/k"), CS_OK, "");
    secure_expect(secure_request("web", OP_GET, "pub/k"), CS_NOT_FOUND, "");
    forbid(secure_request("web", OP_PUT, "pub/k"),
           "the user web lacks the right write on the key \"pub/k\". Stay within");
    forbid(secure_request("web", OP_GET, "web"), "read on the key \"web\"");
    forbid(secure_request("web", OP_STATUS, ""),
           "the user web lacks the right monitor, which status needs");
}

static void a_refusal_is_the_same_whether_or_not_the_key_exists(void **state)
{
    (void)state;
    struct request get = secure_request("web", OP_GET, "db/password");
    get.wait_ms = 1000;
    const struct nodes_answer *present = secure_expect(get, CS_FORBIDDEN, "");
    secure_expect(secure_request("root", OP_DELETE, "db/password"), CS_DELETED, "");
    const struct nodes_answer *absent = secure_expect(get, CS_FORBIDDEN, "");
    assert_string_equal((const char *)present->value.data,
                        (const char *)absent->value.data);
    assert_int_equal(present->reply.result.item_revision, 0);
}

static void every_condition_of_every_branch_needs_the_right_to_read(void **state)
{
    (void)state;
    forbid(secure_txn("web", "{'if':[['exists','web/k'],['value','db/password','=','']],"
                             "'then':[]}"),
           "read on the key \"db/password\"");
    forbid(secure_txn("web", "{'if':[['absent','web/k']],'then':[['put','web/k','v']],"
                             "'else':{'if':[['exists','db/password']],'then':[]}}"),
           "read on the key \"db/password\"");
    secure_expect(
        secure_txn("web", "{'if':[['absent','pub/k']],'then':[['put','web/k','v']]}"),
        CS_OK, "");
}

static void every_operation_of_every_branch_needs_the_right_to_write(void **state)
{
    (void)state;
    forbid(secure_txn("web", "{'if':[['absent','web/k']],'then':[['put','web/k','v']],"
                             "'else':[['put','web/k','v'],['delete','pub/k']]}"),
           "write on the key \"pub/k\"");
    struct request damaged = secure_txn("web", "{'then':[['put','db/k','v']]}");
    damaged.command.branches.bytes--;
    secure_expect(damaged, CS_MALFORMED, "");
}

static void a_fence_needs_the_right_to_read(void **state)
{
    (void)state;
    struct request put = secure_request("web", OP_PUT, "web/k");
    put.command.fence = view_of_text("db/password");
    put.command.fence_created = 1;
    forbid(put, "read on the fence \"db/password\"");
    put.command.fence = view_of_text("pub/lock");
    secure_expect(put, CS_PRECONDITION, "fencing token");
}

static void an_owner_needs_the_right_to_write(void **state)
{
    (void)state;
    struct request put = secure_request("web", OP_PUT, "web/k");
    put.command.op.owner = view_of_text("pub/lease");
    forbid(put, "write on the owner \"pub/lease\"");
    forbid(secure_txn("web", "{'then':[['put','web/k','v',{'owner':'pub/lease'}]]}"),
           "write on the owner \"pub/lease\"");
    put.command.op.owner = view_of_text("web/lease");
    secure_expect(put, CS_NO_OWNER, "");
}

static void only_an_administrator_breaks_a_lock(void **state)
{
    (void)state;
    struct request deletion = secure_request("web", OP_DELETE, "web/lock");
    deletion.command.op.flags = OPERATION_BREAKS_LOCK;
    forbid(deletion, "lacks the right admin, which breaking a lock needs");
    forbid(secure_txn("web", "{'then':[['delete','web/lock',{'break_lock':true}]]}"),
           "lacks the right admin, which breaking a lock needs");
}

static void a_session_belongs_to_its_user(void **state)
{
    (void)state;
    secure_add("twin", "{'write':['web/']}");
    struct request own = secure_request("web", OP_PUT, "web/own");
    struct request foreign = secure_request("twin", OP_PUT, "web/foreign");
    own.command.session =
        secure_expect(secure_request("web", OP_SESSION, ""), CS_OK, "")->reply.session;
    own.command.sequence = 1;
    foreign.command.session = own.command.session;
    foreign.command.sequence = 1;
    foreign.command.user =
        kv_user_by_name(replica_state(secure.nodes->node[secure.leader].replica),
                        view_of_text("web"))
            ->id; // only the service sets this
    secure_expect(foreign, CS_SESSION_EXPIRED, "");
    assert_false(secure_expect(own, CS_CREATED, "")->reply.is_replay);
    secure_expect(secure_request("web", OP_GET, "web/own"), CS_OK, "");
}

static void each_user_has_its_own_idempotency_keys(void **state)
{
    (void)state;
    struct request first = secure_request("root", OP_PUT, "db/k");
    struct request second = secure_request("web", OP_PUT, "web/k");
    first.command.once = view_of_text("order-1");
    second.command.once = first.command.once;
    assert_false(secure_expect(first, CS_CREATED, "")->reply.is_replay);
    assert_false(secure_expect(second, CS_CREATED, "")->reply.is_replay);
    assert_true(secure_expect(second, CS_CREATED, "")->reply.is_replay);
}

static struct request lock_of(const char *name, uint64_t wait_ms)
{
    struct request lock = secure_request(name, OP_PUT, "web/lock");
    lock.command.condition = COMMAND_IF_ABSENT;
    lock.wait_ms = wait_ms;
    return lock;
}

static void the_idempotency_key_of_another_user_wakes_no_blocked_write(void **state)
{
    (void)state;
    const struct replica *replica = secure.nodes->node[secure.leader].replica;
    struct request lock = lock_of("web", 5000);
    struct request other = secure_request("root", OP_PUT, "db/k");
    secure_expect(lock, CS_CREATED, "");
    lock.command.once = view_of_text("order-1");
    other.command.once = lock.command.once;
    (void)secure_send(secure.leader, lock);
    nodes_run(secure.nodes, 20);
    uint64_t applied = replica_stats_of(replica)->writes_applied;
    secure_expect(other, CS_CREATED, "");
    nodes_run(secure.nodes, 20);
    assert_int_equal(replica_stats_of(replica)->writes_applied, applied + 1);
}

static void no_user_takes_the_place_of_another_in_a_queue(void **state)
{
    (void)state;
    secure_add("twin", "{'write':['web/']}");
    secure_expect(lock_of("root", 0), CS_CREATED, "");
    secure_expect(lock_of("web", 20), CS_PRECONDITION, ""); // keeps its place
    uint64_t twin = secure_send(secure.leader, lock_of("twin", 5000));
    uint64_t web = secure_send(secure.leader, lock_of("web", 5000));
    nodes_run(secure.nodes, 20);
    secure_expect(secure_request("root", OP_DELETE, "web/lock"), CS_DELETED, "");
    secure_await(web, CS_CREATED, "");
    assert_null(nodes_answer_to(secure.nodes, twin));
}

static void a_prefix_must_lie_within_one_grant(void **state)
{
    (void)state;
    static const uint32_t NUMBERS[] = {OP_LIST, OP_WATCH, OP_CLEAR, OP_ADD};
    for (size_t i = 0; i < sizeof NUMBERS / sizeof NUMBERS[0]; i++) {
        forbid(secure_request("web", NUMBERS[i], "web"), "on the prefix \"web\"");
    }
    forbid(secure_request("web", OP_LIST, ""), "read on the prefix \"\"");
    forbid(secure_request("web", OP_CLEAR, ""), "write on the prefix \"\"");
    forbid(secure_txn("web", "{'if':[['count','','>',0]],'then':[]}"),
           "read on the prefix \"\"");
    forbid(secure_txn("web", "{'then':[['clear','w']]}"), "write on the prefix \"w\"");
    secure_expect(secure_request("web", OP_ADD, "web/"), CS_CREATED, "web/0");
    assert_int_equal(secure_expect(secure_request("web", OP_LIST, "web/"), CS_OK, "")
                         ->reply.list_count,
                     1);
    secure_expect(secure_request("web", OP_CLEAR, "web/"), CS_DELETED, "1");
}

static struct request ranged(uint32_t number, const char *key, struct cs_view end)
{
    struct request request = secure_request("web", number, key);
    request.command.op.end = end;
    return request;
}

static void a_range_must_lie_within_one_grant(void **state)
{
    (void)state;
    static const uint32_t NUMBERS[] = {OP_LIST, OP_WATCH, OP_CLEAR};
    for (size_t i = 0; i < sizeof NUMBERS / sizeof NUMBERS[0]; i++) {
        forbid(ranged(NUMBERS[i], "web/", view_of_text("web1")),
               "on the range from \"web/\" to \"web1\". A range must");
        forbid(ranged(NUMBERS[i], "web/", view_of("", 1)), "from \"web/\" onwards");
        forbid(ranged(NUMBERS[i], "pub/", view_of_text("web0")),
               "from \"pub/\" to \"web0\"");
    }
    secure_expect(ranged(OP_LIST, "pub/a", view_of_text("pub0")), CS_OK, "");
    secure_expect(ranged(OP_CLEAR, "web/", view_of_text("web0")), CS_DELETED, "");
    forbid(secure_txn("web", "{'if':[['version','pub/','=',0,{'end':'x'}]],'then':[]}"),
           "read on the range from \"pub/\" to \"x\"");
    forbid(secure_txn("web", "{'then':[['list','web/',{'end':'z'}]]}"),
           "read on the range from \"web/\" to \"z\"");
    forbid(secure_txn("web", "{'then':[['clear','web/',{'end':'z'}]]}"),
           "write on the range from \"web/\" to \"z\"");
}

static void
a_read_in_a_transaction_and_an_owner_filter_need_the_right_to_read(void **state)
{
    (void)state;
    secure_expect(
        secure_txn("web",
                   "{'then':[['get','pub/k'],['list','pub/'],['put','web/k','v']]}"),
        CS_OK, "");
    forbid(secure_txn("web", "{'then':[],'else':[['get','db/password']]}"),
           "read on the key \"db/password\"");
    struct request list = secure_request("web", OP_LIST, "web/");
    list.command.op.listing.owner = view_of_text("db/password");
    forbid(list, "read on the owner \"db/password\"");
    forbid(secure_txn("web", "{'then':[['list','web/',{'owned_by':'db/password'}]]}"),
           "read on the owner");
}

static void an_owner_filter_does_not_lead_a_list_out_of_its_prefix(void **state)
{
    (void)state;
    struct request list = secure_request("web", OP_LIST, "pub/");
    list.command.op.listing.owner = view_of_text("web/o");
    list.command.op.listing.counts = true;
    secure_expect(
        secure_txn("root",
                   "{'then':[['put','web/o',''],['put','db/k','',{'owner':'web/o'}],"
                   "['put','secret','',{'owner':'web/o'}]]}"),
        CS_OK, "");
    const struct response *reply = &secure_expect(list, CS_OK, "")->reply;
    assert_int_equal(reply->list_count + reply->result.count + reply->has_more, 0);
}

static void after_does_not_lead_a_list_out_of_its_prefix(void **state)
{
    (void)state;
    static const char *const AFTERS[] = {"a", "db/", "pub/", "pub0", "q"};
    secure_expect(secure_request("root", OP_PUT, "secret/k"), CS_CREATED, "");
    for (size_t i = 0; i < 2 * sizeof AFTERS / sizeof AFTERS[0]; i++) {
        struct request list = secure_request("web", OP_LIST, "pub/");
        list.command.op.listing.after = view_of_text(AFTERS[i / 2]);
        list.command.op.listing.delimiter = i % 2 == 0 ? 0 : '/';
        const struct nodes_answer *answer = secure_expect(list, CS_OK, "");
        assert_int_equal(answer->reply.list_count, 0);
        assert_false(answer->reply.has_more);
    }
}

static void an_exact_watch_needs_only_its_key(void **state)
{
    (void)state;
    secure_add("one", "{'read':['db/password']}");
    struct request watch = secure_request("one", OP_WATCH, "db/password");
    watch.watching.is_exact = true;
    (void)secure_send(secure.leader, watch);
    nodes_run(secure.nodes, 20);
    secure_expect(secure_request("root", OP_PUT, "db/other"), CS_CREATED, "");
    secure_expect(secure_request("root", OP_PUT, "db/password"), CS_UPDATED, "");
    nodes_run(secure.nodes, 20);
    assert_int_equal(secure.change_count, 1);
}

static void ready_tells_a_stranger_only_its_status(void **state)
{
    (void)state;
    secure_assert_bare(secure_expect(secure_request(nullptr, OP_READY, ""), CS_OK, ""));
    secure_assert_bare(secure_expect(secure_request("who", OP_READY, ""), CS_OK, ""));
    assert_int_not_equal(
        secure_expect(secure_request("web", OP_READY, ""), CS_OK, "")->reply.leader.bytes,
        0);
    nodes_kill(secure.nodes, secure.follower);
    nodes_kill(secure.nodes, (secure.follower + 1) % 3);
    nodes_run(secure.nodes, 3000);
    secure_assert_bare(
        secure_expect(secure_request(nullptr, OP_READY, ""), CS_NO_QUORUM, ""));
}

static void only_a_monitor_learns_the_state_of_the_nodes_from_an_error(void **state)
{
    (void)state;
    static const uint32_t NUMBERS[] = {OP_GET, OP_PUT, OP_WATCH};
    nodes_kill(secure.nodes, secure.follower);
    nodes_kill(secure.nodes, (secure.follower + 1) % 3);
    nodes_run(secure.nodes, 3000);
    for (size_t i = 0; i < sizeof NUMBERS / sizeof NUMBERS[0]; i++) {
        secure_expect(secure_request("root", NUMBERS[i], "web/k"), CS_NO_QUORUM,
                      "no response from n");
        secure_expect(secure_request("web", NUMBERS[i], "web/k"), CS_NO_QUORUM,
                      "a majority of nodes cannot be reached. Nothing was applied");
    }
}

static void only_a_monitor_learns_the_load_from_an_error(void **state)
{
    (void)state;
    replica_on_space(secure.nodes->node[secure.follower].replica, "it is full");
    nodes_run(secure.nodes, 200);
    replica_on_space(secure.nodes->node[secure.leader].replica, "/data has 5 bytes");
    secure_expect(secure_request("root", OP_PUT, "web/k"), CS_DISK_FULL, "/data has 5");
    secure_expect(secure_request("web", OP_PUT, "web/k"), CS_DISK_FULL, "has no space");
    for (uint32_t i = 0; i < 8; i++) {
        (void)secure_send(secure.leader, secure_request("root", OP_GET, "k"));
    }
    // One team cannot fill the table (B7), so it shrinks.
    secure.nodes->node[secure.leader].service->responder.waiters.held_bytes_max = 0;
    secure_expect(secure_request("root", OP_GET, "web/k"), CS_OVERLOADED, "8 with");
    secure_expect(secure_request("web", OP_GET, "web/k"), CS_OVERLOADED,
                  "pending requests. Nothing");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SECURE_TEST(every_operation_admits_exactly_its_callers),
        SECURE_TEST(only_the_secret_gives_an_order),
        SECURE_TEST(a_refusal_names_the_user_the_right_and_the_key),
        SECURE_TEST(a_refusal_is_the_same_whether_or_not_the_key_exists),
        SECURE_TEST(every_condition_of_every_branch_needs_the_right_to_read),
        SECURE_TEST(every_operation_of_every_branch_needs_the_right_to_write),
        SECURE_TEST(a_fence_needs_the_right_to_read),
        SECURE_TEST(an_owner_needs_the_right_to_write),
        SECURE_TEST(only_an_administrator_breaks_a_lock),
        SECURE_TEST(a_session_belongs_to_its_user),
        SECURE_TEST(each_user_has_its_own_idempotency_keys),
        SECURE_TEST(the_idempotency_key_of_another_user_wakes_no_blocked_write),
        SECURE_TEST(no_user_takes_the_place_of_another_in_a_queue),
        SECURE_TEST(a_prefix_must_lie_within_one_grant),
        SECURE_TEST(a_range_must_lie_within_one_grant),
        SECURE_TEST(a_read_in_a_transaction_and_an_owner_filter_need_the_right_to_read),
        SECURE_TEST(an_owner_filter_does_not_lead_a_list_out_of_its_prefix),
        SECURE_TEST(after_does_not_lead_a_list_out_of_its_prefix),
        SECURE_TEST(an_exact_watch_needs_only_its_key),
        SECURE_TEST(ready_tells_a_stranger_only_its_status),
        SECURE_TEST(only_a_monitor_learns_the_state_of_the_nodes_from_an_error),
        SECURE_TEST(only_a_monitor_learns_the_load_from_an_error),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
