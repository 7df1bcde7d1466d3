/* Native requests with the password of an account (U12), and the rights of each operation (U8). */
#include "protocol/wire/password.h"
#include "unit/support/accounts_rig.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define AS(name, password)                                                               \
    caller_of(view_of(name "\0" password, sizeof(name "\0" password) - 1))

static struct caller caller_of(struct cs_view credential)
{
    return (struct caller){.kind = CREDENTIAL_PASSWORD,
                           .credential = credential,
                           .address = view_of_text("192.0.2.1")};
}

static void
expect_at(uint32_t seat, struct caller caller, uint32_t number, enum cs_status status)
{
    const char *key = number == OP_GET ? "pg/k" : "";
    (void)accounts_await(secure_send(seat, accounts_request(caller, number, key)), status,
                         "");
}

/* A known password needs no barrier, so a local request has its response at once. */
static bool is_known(struct caller caller)
{
    uint64_t ticket = secure_send(secure.leader, accounts_request(caller, OP_WHOAMI, ""));
    bool has_response = nodes_answer_to(secure.nodes, ticket) != nullptr;
    (void)accounts_await(ticket, CS_OK, "\"read\":[\"pg/\"],\"write\":[\"pg/\"]");
    return has_response;
}

/* ---- passwords ---- */

static void a_password_is_checked_once_for_many_requests(void **state)
{
    (void)state;
    uint64_t tickets[40];
    for (size_t i = 0; i < 40; i++) {
        tickets[i] = secure_send(secure.follower,
                                 accounts_request(AS("pg", "pg"), OP_GET, "pg/k"));
    }
    for (size_t i = 0; i < 40; i++) {
        (void)accounts_await(tickets[i], CS_NOT_FOUND, "");
    }
    expect_at(secure.follower, AS("pg", "pg"), OP_GET, CS_NOT_FOUND);
    assert_int_equal(fake_bcrypt_job_count, 1);
}

static void only_the_same_password_from_the_same_address_is_known(void **state)
{
    (void)state;
    struct caller elsewhere = AS("pg", "pg");
    elsewhere.address = view_of_text("192.0.2.2");
    assert_false(is_known(AS("pg", "pg")));
    assert_true(is_known(AS("pg", "pg")));
    assert_false(is_known(elsewhere));
    secure_assert_bare(accounts_await(
        secure_send(secure.leader, accounts_request(AS("pg", "guess"), OP_GET, "pg/k")),
        CS_UNAUTHORIZED, "name or password is wrong"));
    assert_false(is_known(AS("pg", "pg")));
    assert_true(is_known(elsewhere));
    expect_at(secure.leader, AS("nobody", "pg"), OP_GET, CS_UNAUTHORIZED);
}

static void a_new_password_holds_at_once_on_a_lagging_node(void **state)
{
    (void)state;
    expect_at(secure.follower, AS("pg", "pg"), OP_GET, CS_NOT_FOUND);
    secure_cut_follower(true);
    accounts_set_password("pg", "new");
    uint64_t old =
        secure_send(secure.follower, accounts_request(AS("pg", "pg"), OP_GET, "pg/k"));
    uint64_t new =
        secure_send(secure.follower, accounts_request(AS("pg", "new"), OP_GET, "pg/k"));
    secure_cut_follower(false);
    (void)accounts_await(old, CS_UNAUTHORIZED, "");
    (void)accounts_await(new, CS_NOT_FOUND, "");
    expect_at(secure.follower, AS("pg", "pg"), OP_GET, CS_UNAUTHORIZED);
}

static void a_password_counts_only_while_auth_is_enabled(void **state)
{
    (void)state;
    accounts_change(AUTH_DISABLE, nullptr, nullptr);
    expect_at(secure.follower, AS("pg", "wrong"), OP_GET, CS_NOT_FOUND);
    secure_cut_follower(true);
    accounts_change(AUTH_ENABLE, nullptr, nullptr);
    uint64_t ticket =
        secure_send(secure.follower, accounts_request(AS("pg", "pg"), OP_PUT, "pg/k"));
    secure_cut_follower(false);
    (void)accounts_await(ticket, CS_CREATED, "");
}

static void root_gets_the_status_of_a_node_without_a_quorum(void **state)
{
    (void)state;
    secure_cut_follower(true);
    accounts_run(5000);
    expect_at(secure.follower, AS("root", "root"), OP_STATUS, CS_OK);
    expect_at(secure.follower, AS("root", "wrong"), OP_STATUS, CS_UNAUTHORIZED);
    expect_at(secure.follower, AS("pg", "pg"), OP_GET, CS_TIMED_OUT);
}

static void a_prefix_is_taken_only_if_it_is_whole(void **state)
{
    (void)state;
    uint8_t bytes[PASSWORD_PREFIX_BYTES_MAX];
    char text[100];
    memset(text, 'x', sizeof text);
    size_t size = password_pack_prefix(view_of(text, LIMIT_USER_NAME_BYTES),
                                       view_of(text, sizeof text), bytes);
    assert_int_equal(size, sizeof bytes);
    for (size_t i = 0; i <= size; i++) {
        struct cs_view message = view_of(bytes, i);
        assert_int_equal(password_take_prefix(&message).bytes,
                         i < size ? 0 : PASSWORD_CREDENTIAL_BYTES_MAX);
        assert_int_equal(message.bytes, i < size ? i : 0);
    }
    assert_int_equal(password_pack_prefix(view_of(text, LIMIT_USER_NAME_BYTES + 1),
                                          view_of("", 0), bytes),
                     0);
    assert_int_equal(password_pack_prefix(view_of("a", 1), view_of("b\0c", 3), bytes), 0);
}

/* ---- rights ---- */

enum { ANY = 0, READ = 1, WRITE = 2, BOTH = 3, ROOT = 4 };

static bool is_forbidden(struct request request)
{
    request.timeout_ms = 300;
    uint64_t ticket = secure_send(secure.leader, request);
    for (int i = 0; i < 200 && nodes_answer_to(secure.nodes, ticket) == nullptr; i++) {
        accounts_run(1);
    }
    const struct nodes_answer *answer = nodes_answer_to(secure.nodes, ticket);
    enum cs_status status = answer != nullptr ? answer->reply.result.status : CS_OK;
    assert_int_not_equal(status, CS_UNAUTHORIZED);
    return status == CS_FORBIDDEN;
}

/* Each account has its rights on k/. */
static void expect_need(struct request request, uint32_t need, const char *what)
{
    const struct caller callers[] = {AS("pg", "pg"), AS("r", "r"), AS("w", "w"),
                                     AS("rw", "rw")};
    while (secure.nodes->answer_count > 0) { // the rig keeps few
        buffer_fini(&secure.nodes->answers[--secure.nodes->answer_count].value);
    }
    for (uint32_t rights = ANY; rights <= BOTH; rights++) {
        request.caller = callers[rights];
        if (is_forbidden(request) != ((rights & need) != need)) {
            fail_msg("%s %s with the rights %u",
                     op_row_of(request.command.op.number)->word, what, rights);
        }
    }
}

static void add_account(const char *name, enum permission_type type)
{
    const struct auth_change grant = {
        AUTH_ROLE_GRANT, .role = view_of_text(name),
        .permission = {type, view_of_text("k/"), view_of_text("k0")}};
    accounts_change(AUTH_USER_ADD, name, nullptr);
    accounts_change(AUTH_ROLE_ADD, nullptr, name);
    accounts_change(AUTH_USER_GRANT, name, name);
    accounts_expect(accounts_change_request(accounts_root, grant), CS_OK, "");
}

/* Written down independently of protocol/api/ops.h. Any other operation needs the role root. */
static uint32_t need_of(uint32_t number)
{
    switch (number) {
    case OP_GET:
    case OP_HEAD:
    case OP_LIST:
    case OP_WATCH:
    case OP_WAITERS:
    case OP_UNDO: // it only plans; the transaction needs the rights to write
        return READ;
    case OP_PUT:
    case OP_DELETE:
    case OP_TOUCH:
    case OP_ADD:
    case OP_CLEAR:
        return WRITE;
    case OP_INCR: // its result is the value
        return BOTH;
    case OP_SESSION:
    case OP_WHOAMI:
    case OP_ENDPOINTS:
    case OP_READY:
    case OP_CLUSTER:
    case OP_PERMIT:
    case OP_PROGRESS:
    case OP_LEASE_GRANT:
    case OP_LEASE_RENEW:
    case OP_LEASE_REVOKE:
    case OP_LEASE:
    case OP_LEASES:
    case OP_BOOTSTRAP: // a question; the node takes an order only with `may_order`
        return ANY;
    default:
        return ROOT;
    }
}

/* Each option that names another key, or that reveals something of the stored one. */
static void try_options(const struct request plain, uint32_t need)
{
    const uint32_t number = plain.command.op.number;
    const struct cs_view inside = view_of_text("k/other");
    const struct cs_view outside = view_of_text("other");
    struct request with[8] = {plain, plain, plain, plain, plain, plain, plain, plain};
    with[0].command.op.flags = OPERATION_PREV;
    with[1].command.op.flags = OPERATION_PREV_ITEM;
    with[2].command.condition = COMMAND_IF_ABSENT;
    with[3].command.fence = inside;
    with[4].command.fence = outside;
    with[5].command.op.owner = outside;
    with[6].command.op.listing.owner = outside;
    with[7].command.op.end = view_of_text("k1");
    const struct {
        uint32_t takes;
        uint32_t need;
        const char *what;
    } options[8] = {{TAKES_FLAGS, READ, "prev"},
                    {TAKES_PREVIOUS, READ, "prev_item"},
                    {TAKES_CONDITION, READ, "if_absent"},
                    {TAKES_GUARD, READ, "own fence"},
                    {TAKES_GUARD, ROOT, "other fence"},
                    {TAKES_OWNER, ROOT, "owner"},
                    {TAKES_PAGE | TAKES_KEYS, ROOT, "owned_by"},
                    {TAKES_END, ROOT, "end"}};
    for (size_t i = 0; i < 8; i++) {
        if (op_takes(number, options[i].takes)) {
            expect_need(with[i], need | options[i].need, options[i].what);
        }
    }
}

static void every_operation_and_option_needs_its_rights(void **state)
{
    (void)state;
    add_account("r", PERMISSION_READ);
    add_account("w", PERMISSION_WRITE);
    add_account("rw", PERMISSION_READWRITE);
    for (uint32_t number = 0; number < OP_NUMBERS; number++) {
        if (op_exists(number) && number != OP_CANCEL && number != OP_TXN &&
            number != OP_LOGIN) {
            const struct request request =
                secure_request(nullptr, number, op_takes(number, TAKES_KEY) ? "k/" : "");
            expect_need(request, need_of(number), "alone");
            try_options(request, need_of(number));
        }
    }
    expect_need(secure_request(nullptr, OP_LIST, "k"), ROOT, "of a wider prefix");
    expect_need(secure_request(nullptr, OP_CLEAR, ""), ROOT, "of all keys");
    expect_need(secure_txn(nullptr, "{'then':[['put','k/a','v']]}"), WRITE, "put");
    expect_need(secure_txn(nullptr, "{'then':[],'else':[['incr','k/a',1]]}"), BOTH,
                "incr");
    expect_need(secure_txn(nullptr, "{'then':[['delete','k/a'],['get','k/b']]}"), BOTH,
                "get");
    expect_need(secure_txn(nullptr, "{'then':[['delete','k/a',{'prev':true}]]}"), BOTH,
                "prev");
    expect_need(secure_txn(nullptr,
                           "{'if':[['value','k/a','=','v']],'then':[['put','k/a','v']]}"),
                BOTH, "if");
    expect_need(secure_txn(nullptr, "{'then':[],'else':[['list','k']]}"), ROOT, "list");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ACCOUNTS_TEST(a_password_is_checked_once_for_many_requests),
        ACCOUNTS_TEST(only_the_same_password_from_the_same_address_is_known),
        ACCOUNTS_TEST(a_new_password_holds_at_once_on_a_lagging_node),
        ACCOUNTS_TEST(a_password_counts_only_while_auth_is_enabled),
        ACCOUNTS_TEST(root_gets_the_status_of_a_node_without_a_quorum),
        cmocka_unit_test(a_prefix_is_taken_only_if_it_is_whole),
        ACCOUNTS_TEST(every_operation_and_option_needs_its_rights),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
