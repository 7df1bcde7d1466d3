// Where the REST API finds a credential, and what it says about a malformed one.
#include "unit/support/auth_rig.h"

#include <openssl/evp.h>

static void expect_served_as(enum credential_kind kind)
{
    assert_int_equal(ask("GET", "/k"), 200);
    assert_int_equal(engine.count, 1);
    assert_int_equal(engine.calls[0].credential.kind, kind);
    assert_true(has(reply->fields, "Consens-Leader: n2") && !reply->is_stranger);
}

static void a_token_is_a_bearer_token_or_a_password(void **state)
{
    (void)state;
    authorize("bEARER  " ANN);
    expect_served_as(CREDENTIAL_HASH);
    authorize_basic("anybody:" ANN);
    expect_served_as(CREDENTIAL_HASH);
    authorize("Bearer cs1_" SECRET "_" TIMES_8("66666666")); // from before a rotation
    expect_served_as(CREDENTIAL_HASH);
}

static void a_token_wins_over_a_certificate(void **state)
{
    (void)state;
    next.client_name = view_of_text("ann");
    expect_served_as(CREDENTIAL_NAME);
    authorize("Bearer " WRONG);
    expect_401("GET", "/k", "unknown");
    authorize("Bearer other");
    expect_401("GET", "/k", "does not begin with cs1_");
    next.field_count = 0;
    next.client_name = view_of_text("");
    expect_401("GET", "/k", "names no user");
    next.client_name = view_of_text(SECRET "x");
    expect_401("GET", "/k", "names no user");
}

static void a_misplaced_or_damaged_token_is_named_but_not_echoed(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"Bearer", "is empty"},
        {"Bearer cs1_" SECRET, "68 characters instead of 133"},
        {"Bearer cs1_" SECRET "-" SERVER_KEY, "damaged"},
        {ANN, "Bearer or Basic"},
        {"Token " ANN, "Bearer or Basic"},
        {"Basic " ANN, "not base64"},
    };
    expect_401("GET", "/k", "requires a token");
    expect_401("GET", "/k?access_token=" ANN, "query string");
    expect_401("GET", "/k?after=" ANN, "query string");
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        authorize(rows[i][0]);
        expect_401("PUT", "/k", rows[i][1]);
        assert_true(!is_planned && engine.count == 0);
    }
    authorize_basic(ANN ":");
    expect_401("GET", "/k", "must be the password");
    authorize("Bearer " ANN);
    expect_401("GET", "/k?" ANN, "query string");
    assert_int_equal(ask("DELETE", "/k?fence=cs1_x=1"), 200);
    add_field("Authorization", "Bearer " ANN);
    assert_int_equal(ask("GET", "/k"), 400);
    assert_true(has(reply->body, "Authorization is given twice") && reply->is_stranger);
}

static void an_open_node_ignores_authorization(void **state)
{
    (void)state;
    set_mode(SETTINGS_OPEN);
    next.is_tls = false;
    next.is_stranger = true;
    authorize("Bearer " WRONG);
    add_field("Authorization", "Bearer cs1_");
    expect_served_as(CREDENTIAL_NONE);
}

static void a_mixed_node_checks_only_its_own_tokens(void **state)
{
    (void)state;
    set_mode(SETTINGS_MIXED);
    expect_served_as(CREDENTIAL_NONE);
    authorize("Bearer " WRONG);
    expect_401("GET", "/-/version", "unknown");
    authorize("Bearer \xef\xbb\xbf" WRONG);
    expect_401("GET", "/-/version", "unknown");
    authorize_basic(": " WRONG);
    expect_401("GET", "/-/version", "unknown");
    next.is_tls = false;
    authorize_basic("proxy:password");
    add_field("Authorization", "Bearer of.a.cs1_proxy");
    expect_served_as(CREDENTIAL_NONE);
    assert_int_equal(ask("GET", "/-/version"), 200);
    expect_401("GET", "/k?token=" ANN, "query string");
    authorize("Bearer " ANN);
    expect_401("GET", "/k", "plain HTTP");
    authorize_basic(":" ANN);
    expect_401("GET", "/k", "plain HTTP");
    assert_int_equal(engine.count, 0);
}

static void no_caller_survives_its_request(void **state)
{
    (void)state;
    authorize("Bearer " ANN);
    expect_served_as(CREDENTIAL_HASH);
    next.field_count = 0;
    expect_401("GET", "/k", "requires a token");
    set_mode(SETTINGS_MIXED);
    expect_served_as(CREDENTIAL_NONE);
}

static void a_login_proxy_may_keep_authorization_and_long_cookies(void **state)
{
    (void)state;
    static char session[HTTP_FIELDS_BYTES_MAX + 2];
    memset(session, 'x', sizeof session - 1);
    authorize(session);
    add_field("Cookie", session);
    add_field("Cookie", "a=b; consens-token=" ANN "; c");
    expect_served_as(CREDENTIAL_HASH);
    next.is_tls = false;
    expect_401("GET", "/k", "plain HTTP");
    next.is_tls = true;
    authorize("Bearer " ANN);
    add_field("Cookie", "consens-token=" WRONG);
    expect_401("GET", "/k", "unknown");
}

static void another_site_cannot_use_the_cookie(void **state)
{
    (void)state;
    add_field("Cookie", "consens-token=" ANN);
    add_field("Sec-Fetch-Site", "cross-site");
    assert_int_equal(ask("GET", "/k"), 403);
}

static void a_header_that_proxies_log_carries_no_token(void **state)
{
    (void)state;
    add_field("X-Consens-Authorization", "Bearer " ANN);
    expect_401("GET", "/k", "the cookie consens-token");
}

static void a_masked_token_counts_only_with_its_cookie(void **state)
{
    (void)state;
    uint8_t value[] = "Bearer " ANN;
    uint8_t mask[sizeof value - 1];
    char header[256] = "7 ";
    char cookie[256] = "consens-mask-7=";
    for (size_t i = 0; i < sizeof mask; i++) {
        mask[i] = (uint8_t)(i * 37);
        value[i] ^= mask[i];
    }
    (void)EVP_EncodeBlock((uint8_t *)header + strlen(header), value, sizeof mask);
    (void)EVP_EncodeBlock((uint8_t *)cookie + strlen(cookie), mask, sizeof mask);
    authorize("Basic cHJveHk6bG9naW4=");
    add_field("X-Consens-Masked", header);
    expect_401("GET", "/k", "cookie has not arrived");
    add_field("Cookie", cookie);
    expect_served_as(CREDENTIAL_HASH);
    header[0] = '8';
    expect_401("GET", "/k", "cookie has not arrived");
}

static void the_page_gets_no_challenge_that_the_browser_would_act_on(void **state)
{
    (void)state;
    add_field("X-Consens-Page", "1");
    assert_int_equal(ask("GET", "/-/status"), 401);
    assert_true(view_is_text(reply->fields, ONLY_NODE BEARER));
    authorize_basic("proxy:password");
    add_field("X-Consens-Page", "1");
    assert_int_equal(ask("GET", "/-/status"), 403);
    assert_true(has(reply->body, "\"code\":\"unauthorized\""));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_token_is_a_bearer_token_or_a_password),
        TEST(a_token_wins_over_a_certificate),
        TEST(a_misplaced_or_damaged_token_is_named_but_not_echoed),
        TEST(an_open_node_ignores_authorization),
        TEST(a_mixed_node_checks_only_its_own_tokens),
        TEST(no_caller_survives_its_request),
        TEST(a_login_proxy_may_keep_authorization_and_long_cookies),
        TEST(another_site_cannot_use_the_cookie),
        TEST(a_header_that_proxies_log_carries_no_token),
        TEST(a_masked_token_counts_only_with_its_cookie),
        TEST(the_page_gets_no_challenge_that_the_browser_would_act_on),
    };
    return cmocka_run_group_tests(tests, open_node, close_node);
}
