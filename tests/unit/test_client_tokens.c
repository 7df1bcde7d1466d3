/* libconsens builds the requests that add and change access tokens. */
#include "client/request.h"
#include "engine/service/state.h"
#include "net/crypto/secret.h"
#include "protocol/wire/user.h"
#include "unit/support/secure_rig.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct user user_of(const consens_request_t *request)
{
    struct user user;
    struct error error;
    assert_int_equal(request->refusal, CONSENS_OK);
    assert_true(user_unpack_request(&request->base.command.op, &user, &error));
    assert_true(view_is_text(user.name, "pay/ci"));
    return user;
}

static void the_node_stores_the_digests_of_a_token_with_all_its_terms(void **state)
{
    (void)state;
    char text[CONSENS_TOKEN_BYTES];
    struct token token;
    struct error error;
    consens_token_new(nullptr, text);
    assert_true(token_parse(view_of_text(text), &token, &error));
    consens_request_t *request =
        consens_request_token_add("pay/ci", 6, text, CONSENS_TOKEN_REPLACE);
    consens_request_grant(request, CONSENS_RIGHT_WRITE, "pay/app/", 8);
    consens_request_set_token_ttl(request, 5000);
    consens_request_grant(request, CONSENS_RIGHT_READ, "pub/", 4);
    consens_request_grant(request, CONSENS_RIGHT_MONITOR, nullptr, 0);
    assert_true(user_of(request).replaces);
    secure_add("pay", "{'admin':true,'delegate':true}");
    struct request sent = secure_request("pay", OP_TOKEN_ADD, "pay/ci");
    sent.command.op.value = request->base.command.op.value;
    secure_expect(sent, CS_CREATED, "");
    const struct user user = *kv_user_by_name(
        replica_state(secure.nodes->node[secure.leader].replica), sent.command.op.key);
    const struct user wanted = {
        .digests = token_digests_of(&token),
        .is_monitor = true,
        .ttl_ms = 5000,
        .grant_count = 2,
        .grants = {{view_of_text("pay/app/"), true}, {view_of_text("pub/"), false}}};
    assert_true(user_has_same_token(&user, &wanted));
    assert_true(user_has_same_rights(&user, &wanted));
    consens_request_destroy(&request);
}

static void a_set_changes_only_what_is_given(void **state)
{
    (void)state;
    consens_request_t *request = consens_request_token_set("pay/ci", 6);
    consens_request_set_quota(request, 0);
    consens_request_set_delegate(request, false);
    assert_int_equal(user_of(request).given, USER_QUOTA | USER_DELEGATE);
    consens_request_destroy(&request);
}

static void wrong_uses_are_refused(void **state)
{
    (void)state;
    consens_request_t *requests[] = {consens_request_token_add("a", 1, "cs1_", 0),
                                     consens_request_token_rm("a", 1),
                                     consens_request_token_set("a", 1)};
    for (size_t i = 0; i < sizeof requests / sizeof *requests; i++) {
        for (size_t k = 0; k <= LIMIT_USER_GRANTS; k++) {
            consens_request_grant(requests[i], CONSENS_RIGHT_READ, "a/", 2);
        }
        assert_int_equal(requests[i]->refusal, CONSENS_MALFORMED);
        consens_request_destroy(&requests[i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SECURE_TEST(the_node_stores_the_digests_of_a_token_with_all_its_terms),
        cmocka_unit_test(a_set_changes_only_what_is_given),
        cmocka_unit_test(wrong_uses_are_refused),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
