#include "unit/support/secure_rig.h"

#include "base/check.h"
#include "engine/service/state.h"
#include "protocol/wire/branches.h"
#include "protocol/wire/in_json.h"
#include "protocol/wire/txn.h"
#include "protocol/wire/user.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { ARENA_BYTES = 256 * 1024, NODE_COUNT = 3 };

struct secure_rig secure;
static uint8_t arena[ARENA_BYTES];
static size_t arena_bytes;

static struct cs_view keep(struct cs_view bytes)
{
    CHECK(bytes.data != nullptr);
    CHECK(arena_bytes + bytes.bytes <= ARENA_BYTES);
    memcpy(arena + arena_bytes, bytes.data, bytes.bytes);
    arena_bytes += bytes.bytes;
    return view_of(arena + arena_bytes - bytes.bytes, bytes.bytes);
}

static struct cs_view with_quotes(const char *json)
{
    struct cs_view text = keep(view_of_text(json));
    for (size_t i = arena_bytes - text.bytes; i < arena_bytes; i++) {
        arena[i] = arena[i] == '\'' ? '"' : arena[i];
    }
    return text;
}

static struct token_digests digests_of(const char *name)
{
    struct token_digests digests = {{'h'}, {'k'}};
    CHECK(strlen(name) + 1 < CREDENTIAL_BYTES);
    memcpy(digests.hash + 1, name, strlen(name) + 1);
    memcpy(digests.key + 1, name, strlen(name) + 1);
    return digests;
}

/* ---- the nodes ---- */

static void note_line(void *context, const struct audit_line *line)
{
    const struct nodes_node *node = context;
    struct cs_buffer *log = &secure.audit_of[node->seat];
    secure.share = line->share;
    secure.backlog.shares[LOG_SHARE_ADMINISTRATION].queued_count +=
        line->share == LOG_SHARE_ADMINISTRATION;
    secure.audit.bytes--;
    buffer_append(&secure.audit, line->text, strlen(line->text));
    buffer_append(&secure.audit, "\n", 2);
    buffer_append(log, line->text, strlen(line->text));
    buffer_append(log, "\n", 2);
    log->bytes--;
}

static void note_revoked(void *context)
{
    (void)context;
    secure.revoked_calls++;
}

static bool note_event(void *context, uint32_t seat, const struct response *event)
{
    (void)context;
    (void)seat;
    secure.change_count += event->list_count;
    return true;
}

static bool is_not_for_follower(void *context, const struct nodes_frame *frame)
{
    (void)context;
    return frame->to != secure.follower;
}

void secure_cut_follower(bool is_cut)
{
    secure.nodes->filter = is_cut ? is_not_for_follower : nullptr;
}

void secure_set_mode(uint32_t security, bool audits_writes)
{
    for (uint32_t seat = 0; seat < NODE_COUNT; seat++) {
        struct service *service = secure.nodes->node[seat].service;
        service->settings.security = security;
        service->settings.audits_writes = audits_writes;
        service->responder.callbacks.audit = note_line;
        service->responder.callbacks.revoked = note_revoked;
    }
}

void secure_set_roots(const char *first, const char *second)
{
    const struct token_digests roots[] = {digests_of(first),
                                          digests_of(second != nullptr ? second : "")};
    for (uint32_t seat = 0; seat < NODE_COUNT; seat++) {
        service_set_roots(secure.nodes->node[seat].service, roots,
                          second != nullptr ? 2 : 1);
    }
}

int secure_setup(void **state)
{
    (void)state;
    arena_bytes = 0;
    secure = (struct secure_rig){.nodes = nodes_new(NODE_COUNT)};
    buffer_append(&secure.audit, "", 1);
    secure.nodes->tell = note_event;
    secure_set_mode(SERVICE_SECURE, false);
    secure_set_roots("root", nullptr);
    secure.leader = nodes_run_until_led(secure.nodes);
    secure.follower = (secure.leader + 1) % NODE_COUNT;
    secure_add("web", "{'write':['web/'],'read':['pub/']}");
    struct request put = secure_request("root", OP_PUT, "db/password");
    put.command.op.value = view_of_text("hunter2");
    secure_expect(put, CS_CREATED, "");
    nodes_run(secure.nodes, 200);
    secure.audit.data[0] = '\0';
    secure.audit.bytes = 1;
    for (uint32_t seat = 0; seat < NODE_COUNT; seat++) {
        secure.audit_of[seat].data[0] = '\0';
        secure.audit_of[seat].bytes = 0;
    }
    secure.revoked_calls = 0;
    return 0;
}

int secure_teardown(void **state)
{
    (void)state;
    nodes_free(&secure.nodes);
    buffer_fini(&secure.audit);
    for (uint32_t seat = 0; seat < NODE_COUNT; seat++) {
        buffer_fini(&secure.audit_of[seat]);
    }
    return 0;
}

/* ---- requests ---- */

struct caller secure_caller(const char *name, uint32_t kind)
{
    struct caller caller = {.address = view_of_text("::1")};
    if (name != nullptr) {
        const struct token_digests digests = digests_of(name);
        const uint8_t *bytes = kind == CREDENTIAL_KEY ? digests.key : digests.hash;
        caller.kind = kind;
        caller.credential = kind == CREDENTIAL_NAME
                                ? view_of_text(name)
                                : keep(view_of(bytes, CREDENTIAL_BYTES));
    }
    return caller;
}

struct request secure_request(const char *name, uint32_t operation, const char *key)
{
    return (struct request){
        .command.op = {.number = operation,
                       .key = view_of_text(key),
                       .listing.limit = CLIENT_LIST_DEFAULT_KEYS},
        .caller = secure_caller(name, CREDENTIAL_HASH),
        .timeout_ms = CLIENT_TIMEOUT_DEFAULT_MS,
    };
}

struct request secure_txn(const char *name, const char *json)
{
    static struct branches_storage storage;
    struct request request = secure_request(name, OP_TXN, "");
    struct cs_buffer words = {};
    struct cs_buffer bytes = {};
    struct branches branches;
    char reason[TXN_REASON_BYTES];
    bool is_read = in_json_read(with_quotes(json), &words, reason) &&
                   txn_unpack(view_of_buffer(&words), &storage, &branches, reason);
    CHECK(is_read);
    branches_pack(&bytes, &branches);
    request.command.branches = keep(view_of_buffer(&bytes));
    buffer_fini(&words);
    buffer_fini(&bytes);
    return request;
}

struct request secure_token_add(const char *name, const char *user, const char *json)
{
    struct request request = secure_request(name, OP_TOKEN_ADD, user);
    struct cs_buffer storage = {};
    struct cs_buffer bytes = {};
    struct user added;
    struct error error;
    bool is_read =
        user_read_json(view_of_text(user), with_quotes(json), &storage, &added, &error);
    CHECK(is_read);
    added.digests = digests_of(user);
    user_pack(&bytes, &added);
    request.command.op.value = keep(view_of_buffer(&bytes));
    buffer_fini(&storage);
    buffer_fini(&bytes);
    return request;
}

uint64_t secure_send(uint32_t seat, struct request request)
{
    request.ticket = ++secure.nodes->last_ticket;
    nodes_request(secure.nodes, seat, &request);
    return request.ticket;
}

const struct nodes_answer *
secure_await(uint64_t ticket, enum cs_status status, const char *text)
{
    const struct nodes_answer *answer = nodes_await(secure.nodes, ticket, 6000);
    const char *got = (const char *)answer->value.data;
    if (answer->reply.result.status != status || strstr(got, text) == nullptr) {
        fail_msg("request %d: expected %s with \"%s\", got %s with \"%s\"", (int)ticket,
                 status_word(status), text, status_word(answer->reply.result.status),
                 got);
    }
    return answer;
}

const struct nodes_answer *
secure_expect(struct request request, enum cs_status status, const char *text)
{
    return secure_await(secure_send(secure.leader, request), status, text);
}

void secure_add(const char *user, const char *json)
{
    secure_expect(secure_token_add("root", user, json), CS_CREATED, "");
}

void secure_remove(const char *user)
{
    secure_expect(secure_request("root", OP_TOKEN_RM, user), CS_DELETED, "");
}

void secure_assert_bare(const struct nodes_answer *answer)
{
    const char *text = (const char *)answer->value.data;
    assert_int_equal(answer->reply.revision, 0);
    assert_int_equal(answer->reply.leader.bytes, 0);
    assert_int_equal(answer->reply.result.value.bytes, 0);
    assert_int_equal(answer->reply.result.item_revision, 0);
    assert_int_equal(answer->reply.results.bytes, 0);
    assert_null(strpbrk(text, "123"));
}
