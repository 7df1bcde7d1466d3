// /-/tokens/NAME.
#include "unit/support/auth_rig.h"

#include "net/crypto/keyring.h"
#include "protocol/wire/user.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static struct secret cluster_secret;

static void only_the_reply_has_the_secret_of_a_new_token(void **state)
{
    (void)state;
    struct user user;
    struct token token;
    struct error error;
    authorize("Bearer " ANN);
    next.body = view_of_text("{\"read\":[\"\"],\"monitor\":true}");
    assert_int_equal(ask("POST", "/-/tokens/web"), 201);
    expect_calls_by_ann(OP_TOKEN_ADD, 2);
    assert_int_equal(plan.wait, HTTP_WAITS_BRIEFLY);
    assert_true(
        user_unpack(view_of_text("web"), view_of_buffer(&engine.value), &user, &error));
    assert_true(user.is_monitor && !user.is_admin && user.grant_count == 1);
    assert_true(is_hash_of(view_of(user.digests.hash, CREDENTIAL_BYTES), reply->body));
    assert_true(token_parse(reply->body, &token, &error));
    const struct curve_pair own = curve_pair_of(token.secret);
    const struct curve_pair port = secret_port_pair(&cluster_secret);
    assert_memory_equal(user.digests.key, own.public_key, CURVE_KEY_BYTES);
    assert_memory_equal(token.server_key, port.public_key, CURVE_KEY_BYTES);
    add_field("Accept", "application/json");
    assert_int_equal(ask("PUT", "/-/tokens/web"), 201);
    assert_true(has(reply->body, "{\"name\":\"web\",\"token\":\"cs1_"));
}

static void a_token_that_may_not_exist_is_not_shown(void **state)
{
    (void)state;
    authorize("Bearer " ANN);
    next.body = view_of_text("{}");
    engine.status = CS_PRECONDITION;
    assert_int_equal(ask("PUT", "/-/tokens/web"), 412);
    assert_false(has(reply->body, "cs1_"));
    engine.status = CS_UNKNOWN;
    assert_int_equal(ask("PUT", "/-/tokens/web"), 504);
    assert_true(has(reply->body, "DELETE it") && !has(reply->body, "cs1_"));
    // The stored response would confirm another secret than the one that is shown.
    assert_int_equal(ask("PUT", "/-/tokens/web?idempotency-key=1"), 400);
}

static void mistakes_with_tokens_do_not_reach_the_log(void **state)
{
    (void)state;
    static const char *const rows[][3] = {
        {"PUT", "/-/tokens/web", "the body is empty"},
        {"PUT", "/-/tokens/root", "reserved"},
        {"DELETE", "/-/tokens/", "the name of a token has"},
        {"DELETE", "/-/tokens/" ANN, "not in the token"},
    };
    authorize("Bearer " ANN);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        assert_int_equal(ask(rows[i][0], rows[i][1]), 400);
        assert_true(has(reply->body, rows[i][2]) && !has(reply->body, "0123ab"));
        expect_calls_by_ann(OP_WHOAMI, 1);
    }
    assert_int_equal(ask("GET", "/-/tokens/web"), 405);
    engine.status = CS_NOT_FOUND;
    assert_int_equal(ask("DELETE", "/-/tokens/web"), 404);
    assert_true(has(reply->body, "no token has this name"));
}

static struct keyring *open_keyring(void)
{
    static char file[] = "/tmp/consens-test-secret.XXXXXX";
    struct secrets secrets;
    struct error error;
    int descriptor = mkstemp(file);
    assert_true(dprintf(descriptor, "%s\n%s\n", SECRET, SERVER_KEY) > 0);
    assert_true(close(descriptor) == 0 && secrets_load(file, &secrets, &error));
    struct keyring *keyring = keyring_open(file, &error);
    assert_true(unlink(file) == 0 && keyring != nullptr);
    cluster_secret = secrets.lines[0];
    return keyring;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_the_reply_has_the_secret_of_a_new_token),
        TEST(a_token_that_may_not_exist_is_not_shown),
        TEST(mistakes_with_tokens_do_not_reach_the_log),
    };
    settings.keyring = open_keyring();
    int failed = cmocka_run_group_tests(tests, open_node, close_node);
    keyring_close(&settings.keyring);
    return failed;
}
