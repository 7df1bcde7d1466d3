#include "unit/support/accounts_rig.h"

#include "base/check.h"
#include "protocol/wire/auth_change.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { ARENA_BYTES = 64 * 1024, AWAIT_MS = 8000 };

struct caller accounts_root;
static uint8_t arena[ARENA_BYTES];
static size_t arena_bytes;

static struct cs_view keep(struct cs_view bytes)
{
    CHECK(arena_bytes + bytes.bytes <= ARENA_BYTES);
    memcpy(arena + arena_bytes, bytes.data, bytes.bytes);
    arena_bytes += bytes.bytes;
    return view_of(arena + arena_bytes - bytes.bytes, bytes.bytes);
}

void accounts_run(uint64_t ms)
{
    fake_bcrypt_run(secure.nodes, ms);
}

const struct nodes_answer *
accounts_await(uint64_t ticket, enum cs_status status, const char *text)
{
    for (int i = 0; i < AWAIT_MS && nodes_answer_to(secure.nodes, ticket) == nullptr;
         i++) {
        accounts_run(1);
    }
    return secure_await(ticket, status, text);
}

struct request accounts_request(struct caller caller, uint32_t operation, const char *key)
{
    struct request request = secure_request(nullptr, operation, key);
    request.caller = caller;
    return request;
}

struct request accounts_change_request(struct caller caller, struct auth_change change)
{
    struct request request = accounts_request(caller, OP_AUTH_CHANGE, "");
    struct cs_buffer value = {};
    auth_change_pack(&value, &change);
    request.command.op.value = keep(view_of_buffer(&value));
    buffer_fini(&value);
    return request;
}

struct request accounts_login_request(const char *name, const char *password)
{
    struct request request = secure_request(nullptr, OP_LOGIN, name);
    request.command.op.value = view_of_text(password);
    return request;
}

void accounts_expect(struct request request, enum cs_status status, const char *text)
{
    (void)accounts_await(secure_send(secure.leader, request), status, text);
}

struct caller accounts_log_in(const char *name, const char *password)
{
    uint8_t token[LOGIN_BYTES];
    uint64_t ticket = secure_send(secure.leader, accounts_login_request(name, password));
    assert_true(
        login_parse(accounts_await(ticket, CS_OK, "")->reply.result.value, token));
    return (struct caller){.kind = CREDENTIAL_LOGIN,
                           .credential = keep(view_of(token, sizeof token))};
}

static void change_as_root(struct auth_change change)
{
    accounts_expect(accounts_change_request(accounts_root, change), CS_OK, "");
}

void accounts_change(uint32_t action, const char *user, const char *role)
{
    struct auth_change change = {action,
                                 .user = view_of_text(user != nullptr ? user : ""),
                                 .role = view_of_text(role != nullptr ? role : "")};
    if (action == AUTH_USER_ADD) {
        change.secret_kind = SECRET_PASSWORD;
        change.secret = change.user;
    }
    change_as_root(change);
}

void accounts_set_password(const char *user, const char *password)
{
    change_as_root((struct auth_change){AUTH_USER_PASSWORD, .user = view_of_text(user),
                                        .secret_kind = SECRET_PASSWORD,
                                        .secret = view_of_text(password)});
}

void accounts_permit(uint32_t action, const char *role, const char *key, const char *end)
{
    change_as_root((struct auth_change){
        action, .role = view_of_text(role),
        .permission = {PERMISSION_READWRITE, view_of_text(key), view_of_text(end)}});
}

int accounts_setup(void **state)
{
    (void)secure_setup(state);
    secure_set_mode(SERVICE_OPEN, false);
    arena_bytes = 0;
    accounts_root = (struct caller){};
    fake_bcrypt_attach(secure.nodes, ACCOUNTS_JOB_MS);
    accounts_change(AUTH_USER_ADD, "root", nullptr);
    accounts_change(AUTH_USER_GRANT, "root", "root");
    accounts_change(AUTH_USER_ADD, "pg", nullptr);
    accounts_change(AUTH_ROLE_ADD, nullptr, "pg");
    accounts_permit(AUTH_ROLE_GRANT, "pg", "pg/", "pg0");
    accounts_change(AUTH_USER_GRANT, "pg", "pg");
    accounts_change(AUTH_ENABLE, nullptr, nullptr);
    accounts_root = accounts_log_in("root", "root");
    accounts_run(200);
    fake_bcrypt_job_count = 0;
    return 0;
}

int accounts_teardown(void **state)
{
    return secure_teardown(state);
}
