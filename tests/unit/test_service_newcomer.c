/* A node that has never caught up grants nothing by the past that it is replaying (U13). */
#include "engine/kv/auth/accounts.h"
#include "engine/replica/inspect.h"
#include "unit/support/accounts_rig.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { SLOTS_BETWEEN = 150, WAIT_MS = 20000 };

static cs_slot held_slot; // the newcomer gets no message once it has applied this slot

static const struct replica *newcomer(void)
{
    return secure.nodes->node[secure.follower].replica;
}

static bool hold_back(void *context, const struct nodes_frame *frame)
{
    (void)context;
    return frame->to != secure.follower || replica_view(newcomer())->length < held_slot;
}

/* The newcomer will stop soon after the present slot. */
static void lengthen_log(void)
{
    held_slot = replica_applied(secure.nodes->node[secure.leader].replica);
    for (int i = 0; i < SLOTS_BETWEEN; i++) {
        (void)nodes_await(secure.nodes,
                          secure_send(secure.leader, secure_request("root", OP_PUT, "k")),
                          1000);
    }
}

static void replace_follower(uint32_t security)
{
    nodes_kill(secure.nodes, secure.follower);
    nodes_run(secure.nodes, 4000);
    nodes_join(secure.nodes, secure.follower, 2);
    secure_set_mode(security, false);
    secure_set_roots("root", nullptr);
    fake_bcrypt_attach(secure.nodes, ACCOUNTS_JOB_MS);
    secure.nodes->filter = hold_back;
    for (int ms = 0; ms < WAIT_MS && replica_applied(newcomer()) < held_slot; ms++) {
        nodes_run(secure.nodes, 1);
    }
    assert_in_range(replica_applied(newcomer()), held_slot, held_slot + SLOTS_BETWEEN);
}

static uint64_t send_local(struct caller caller, uint32_t number, uint64_t timeout_ms)
{
    struct request request =
        accounts_request(caller, number, number == OP_GET ? "db/password" : "");
    request.consistency = number == OP_WATCH ? REQUEST_LINEARIZABLE : REQUEST_LOCAL;
    request.timeout_ms = timeout_ms;
    return secure_send(secure.follower, request);
}

static void assert_nothing_granted(struct caller caller)
{
    static const uint32_t NUMBERS[] = {OP_GET, OP_LIST, OP_WATCH, OP_SNAPSHOT, OP_STATUS};
    for (size_t i = 0; i < sizeof NUMBERS / sizeof *NUMBERS; i++) {
        secure_assert_bare(
            accounts_await(send_local(caller, NUMBERS[i], 10), CS_STARTING, "caught up"));
    }
}

static void a_revoked_token_gets_nothing_but_root_does(void **state)
{
    (void)state;
    const struct caller former = secure_caller("former", CREDENTIAL_HASH);
    secure_add("former", "{'admin':true}");
    lengthen_log();
    secure_remove("former");
    replace_follower(SERVICE_SECURE);
    assert_nothing_granted(former);
    accounts_await(send_local(secure_caller("root", CREDENTIAL_HASH), OP_GET, 10), CS_OK,
                   "hunter2");
    uint64_t waiting = send_local(former, OP_GET, WAIT_MS);
    secure.nodes->filter = nullptr;
    accounts_await(waiting, CS_UNAUTHORIZED, "");
}

static void the_time_before_auth_enable_opens_nothing(void **state)
{
    (void)state;
    static const char ROOT[] = "root\0root";
    const struct caller root = {.kind = CREDENTIAL_PASSWORD,
                                .credential = view_of(ROOT, sizeof ROOT - 1)};
    accounts_change(AUTH_DISABLE, nullptr, nullptr);
    lengthen_log();
    accounts_change(AUTH_ENABLE, nullptr, nullptr);
    replace_follower(SERVICE_OPEN);
    assert_false(kv_auth_is_enabled(replica_state(newcomer())));
    assert_nothing_granted((struct caller){});
    uint64_t of_stranger = send_local((struct caller){}, OP_GET, WAIT_MS);
    uint64_t of_root = send_local(root, OP_GET, WAIT_MS);
    secure.nodes->filter = nullptr;
    accounts_await(of_stranger, CS_UNAUTHORIZED, "");
    accounts_await(of_root, CS_OK, "hunter2");

    secure_cut_follower(true);
    accounts_run(3000);
    accounts_await(send_local(root, OP_GET, 500), CS_OK, "hunter2");
}

static void without_users_the_status_shows_the_progress(void **state)
{
    (void)state;
    lengthen_log();
    replace_follower(SERVICE_OPEN);
    accounts_await(send_local((struct caller){}, OP_STATUS, 10), CS_OK, "");
    accounts_await(send_local((struct caller){}, OP_GET, 10), CS_STARTING, "caught up");
}

/* The follower lacks the new token, so only the watch is postponed (K10). */
static void progress_waits_for_a_postponed_watch(void **state)
{
    (void)state;
    const struct caller root = secure_caller("root", CREDENTIAL_HASH);
    secure_cut_follower(true);
    secure_add("app", "{'admin':true}");
    accounts_await(send_local(root, OP_PROGRESS, 10), CS_OK, "");
    (void)send_local(secure_caller("app", CREDENTIAL_HASH), OP_WATCH, WAIT_MS);
    accounts_await(send_local(root, OP_PROGRESS, 10), CS_TIMED_OUT,
                   "a watch of this client");
    uint64_t waiting = send_local(root, OP_PROGRESS, WAIT_MS);
    secure_cut_follower(false);
    accounts_await(waiting, CS_OK, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SECURE_TEST(a_revoked_token_gets_nothing_but_root_does),
        ACCOUNTS_TEST(the_time_before_auth_enable_opens_nothing),
        SECURE_TEST(without_users_the_status_shows_the_progress),
        SECURE_TEST(progress_waits_for_a_postponed_watch),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
