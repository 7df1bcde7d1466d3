// What strangers and web pages get from the REST API of a secure node.
#include "unit/support/auth_rig.h"

/* ---- strangers --------------------------------------------------------------------- */

static void expect_refused_early(const char *method, const char *target)
{
    expect_401(method, target, "unknown");
    assert_false(is_planned);
    assert_true(engine.count == 1 && engine.calls[0].operation == OP_WHOAMI);
}

static void a_stranger_is_refused_before_it_can_hold_anything(void **state)
{
    (void)state;
    authorize("Bearer " WRONG);
    expect_refused_early("GET", "/k?watch");
    expect_refused_early("GET", "/k?wait=1s");
    expect_refused_early("GET", "/-/snapshot");
    next.has_whole_body = false;
    expect_refused_early("PUT", "/k?timeout=60s");
    assert_int_equal(engine.calls[0].timeout_ms, CLIENT_TIMEOUT_DEFAULT_MS);
    next.has_whole_body = true;
    next.is_stranger = true;
    expect_refused_early("PUT", "/k");
    atomic_store(&rest->whoami_count, settings.http_threads);
    expect_refused_early("PUT", "/k");
    assert_int_equal(engine.calls[0].timeout_ms, 1);
    atomic_store(&rest->whoami_count, 0);
    authorize("Bearer " ANN);
    assert_int_equal(ask("PUT", "/k?timeout=60s"), 200);
    assert_true(engine.count == 2 && engine.calls[1].timeout_ms == 60000);
}

static void a_stranger_sees_no_page_and_no_error_of_the_front(void **state)
{
    (void)state;
    static const struct {
        const char *method;
        const char *target;
        int status;
    } rows[] = {
        {"GET", "/-/version", 200},  {"GET", "/-/limits", 200},
        {"OPTIONS", "/", 200},       {"GET", "/-/nothing", 404},
        {"PUT", "/-/live", 405},     {"GET", "/k?nothing", 400},
        {"GET", "/-/ready?no", 400}, {"POST", "/-/txn", 400},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        authorize("Bearer " WRONG);
        expect_401(rows[i].method, rows[i].target, "unknown");
        authorize("Bearer " ANN);
        assert_int_equal(ask(rows[i].method, rows[i].target), rows[i].status);
        assert_true(has(reply->fields, "Consens-Durability") && !reply->is_stranger);
    }
}

static int ask_too_large(void)
{
    struct refusal refusal = {.limit = 100};
    begin("PUT", "/k");
    (void)refuse_and_close(&refusal, CS_TOO_LARGE, "too large");
    request.refusal = &refusal;
    reply = driver_respond();
    request.refusal = nullptr;
    assert_true(reply->must_close);
    return reply->status;
}

static void a_stranger_learns_no_limit_from_the_server(void **state)
{
    (void)state;
    authorize("Bearer " WRONG);
    add_field("Accept", "application/json");
    assert_int_equal(ask_too_large(), 401);
    assert_false(has(reply->body, "limit"));
    authorize("Bearer " ANN);
    assert_int_equal(ask_too_large(), 413);
}

static void health_checks_are_open_but_have_no_details(void **state)
{
    (void)state;
    authorize("Bearer damaged");
    assert_int_equal(ask("GET", "/-/ready"), 200);
    assert_true(view_is_text(reply->fields, ONLY_NODE));
    assert_true(plan.is_stranger && reply->is_stranger);
    engine.status = CS_NO_QUORUM;
    assert_int_equal(ask("HEAD", "/-/ready"), 503);
    assert_false(has(reply->fields, "Leader"));
    assert_int_equal(ask("GET", "/-/live"), 200);
}

static void a_starting_node_tells_nobody_its_progress(void **state)
{
    (void)state;
    static const char *const pages[] = {"/-/ready", "/-/status", "/-/metrics", "/k"};
    atomic_store(&progress.is_over, false);
    atomic_store(&progress.slots, 4711);
    authorize("Bearer " WRONG);
    assert_int_equal(ask("GET", "/-/live"), 200);
    for (size_t i = 0; i < sizeof pages / sizeof *pages; i++) {
        assert_int_equal(ask("GET", pages[i]), 503);
        assert_true(has(reply->body, "n1 is starting") && !has(reply->body, "4711"));
    }
    set_mode(SETTINGS_MIXED);
    assert_int_equal(ask("GET", "/-/ready"), 503);
    assert_true(has(reply->body, "4711"));
}

static void a_node_that_cannot_know_says_503_without_details(void **state)
{
    (void)state;
    engine.cannot_know = true;
    authorize("Bearer " WRONG);
    assert_int_equal(ask("GET", "/k"), 503);
    assert_true(view_is_text(reply->fields, ONLY_NODE "Retry-After: 1\r\n"));
    assert_false(reply->is_stranger); // an election must not close all connections
    assert_int_equal(ask("GET", "/-/limits"), 503);
    assert_true(reply->is_stranger);
}

static void a_write_of_unknown_outcome_stays_504(void **state)
{
    (void)state;
    engine.is_silent = true;
    authorize("Bearer " WRONG);
    assert_int_equal(ask("PUT", "/k"), 504);
}

/* ---- requests that outlast one call ------------------------------------------------ */

static void every_part_of_a_backup_carries_the_caller(void **state)
{
    (void)state;
    struct cs_view part;
    authorize("Bearer " ANN);
    assert_int_equal(ask("GET", "/-/snapshot"), 200);
    assert_int_equal(rest_handler.read_more(driver.exchange, &part), HTTP_STEP_LATER);
    driver_wait();
    assert_int_equal(rest_handler.read_more(driver.exchange, &part), HTTP_STEP_DONE);
    expect_calls_by_ann(OP_SNAPSHOT, 3);
}

static void a_revoked_long_poll_ends_with_401(void **state)
{
    (void)state;
    authorize("Bearer " ANN);
    engine.status = CS_UNAUTHORIZED;
    expect_401("GET", "/k?wait=1s", "revoked");
    expect_calls_by_ann(OP_GET, 2);
}

static void
an_applied_write_gets_its_result_although_the_certificate_is_lost(void **state)
{
    (void)state;
    static const struct refusal distrust = {.status = CS_UNAUTHORIZED};
    authorize("Bearer " ANN);
    engine.status = CS_CREATED;
    begin("PUT", "/k?if-none-match=*&wait=1s");
    assert_null(rest_handler.respond(driver.exchange));
    request.cancellation = &distrust;
    assert_int_equal(driver_respond()->status, 201);
}

static void a_watch_keeps_its_caller_and_ends_with_the_revocation(void **state)
{
    (void)state;
    struct cs_buffer out = {};
    authorize("Bearer " ANN);
    add_field("Accept", "text/event-stream");
    (void)ask("GET", "/k?watch");
    struct http_stream *stream = reply->stream;
    authorize("Bearer " WRONG);
    begin("GET", "/k"); // the worker goes on
    engine.status = CS_UNAUTHORIZED;
    assert_int_equal(stream->read(stream, &out), HTTP_FLOW_END);
    expect_calls_by_ann(OP_WATCH, 1);
    assert_true(has(view_of_buffer(&out), "data: {") &&
                has(view_of_buffer(&out), "\"code\":\"unauthorized\""));
    stream->destroy(stream);
    buffer_fini(&out);
}

/* ---- browsers ---------------------------------------------------------------------- */

static int ask_host(const char *host, const char *name, const char *value)
{
    size_t count = next.field_count;
    add_field("Host", host);
    add_field(name, value);
    int status = ask("GET", "/k");
    next.field_count = count;
    return status;
}

static int ask_from(const char *name, const char *value)
{
    return ask_host("kv.example:3000", name, value);
}

static void expect_only_own_pages(void)
{
    assert_int_equal(ask_from("Sec-Fetch-Site", "none"), 200);
    assert_int_equal(ask_from("Sec-Fetch-Site", "same-origin"), 200);
    assert_int_equal(ask_from("Origin", "https://kv.example:3000"), 200);
    assert_int_equal(ask_from("Origin", "http://kv.example:3000"), 403);
    assert_int_equal(ask_host("localhost:3000", "Origin", "http://localhost:3000"), 403);
    assert_int_equal(ask_from("Origin", "https://other.example"), 403);
    assert_int_equal(ask_from("Sec-Fetch-Site", "same-site"), 403);
    assert_int_equal(engine.count, 0);
}

static void other_sites_cannot_use_what_a_browser_attaches_by_itself(void **state)
{
    (void)state;
    next.client_name = view_of_text("ann");
    expect_only_own_pages();
    authorize("Bearer " ANN); // only a page that has the token can send this
    assert_int_equal(ask_from("Sec-Fetch-Site", "cross-site"), 200);
    next.client_name = view_of(nullptr, 0);
    authorize_basic(":" ANN);
    expect_only_own_pages();
}

static void only_the_own_origin_transfers_leadership(void **state)
{
    (void)state;
    static const struct {
        const char *name;
        const char *value;
        int status;
    } rows[] = {
        {"Sec-Fetch-Site", "same-origin", 200},
        {"Sec-Fetch-Site", "same-site", 403},
        {"Sec-Fetch-Site", "cross-site", 403},
        {"Origin", "http://localhost:3000", 200},
        {"Origin", "https://localhost:3000", 200}, // a proxy has ended TLS
        {"Origin", "http://localhost:4000", 403},
        {"Origin", "null", 403},
    };
    set_mode(SETTINGS_OPEN);
    next.is_tls = false;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        next.field_count = 0;
        add_field("Host", "localhost:3000");
        add_field(rows[i].name, rows[i].value);
        assert_int_equal(ask("POST", "/-/leader?to=n2"), rows[i].status);
        assert_int_equal(engine.count, rows[i].status == 200);
    }
}

/* ---- the web page ------------------------------------------------------------------ */

static void every_built_in_file_is_open_to_strangers_while_the_node_starts(void **state)
{
    (void)state;
    atomic_store(&progress.is_over, false);
    authorize("Bearer " WRONG);
    for (const struct asset *asset = assets; asset->path != nullptr; asset++) {
        assert_int_equal(ask("GET", asset->path), 200);
        assert_true(plan.is_stranger && plan.wait == HTTP_WAITS_NEVER &&
                    reply->is_stranger);
        assert_true(reply->body.data == asset->data && engine.count == 0);
        assert_in_range(reply->body.bytes, 1, HTTP_STRANGER_BODY_BYTES_MAX);
        assert_non_null(strstr(reply->content_fields, "frame-ancestors 'none'"));
        assert_false(has(reply->fields, "Durability"));
    }
    next.field_count = 0;
    assert_int_equal(ask("GET", "/-/ui/"), 200);
    assert_non_null(strstr(reply->content_fields, "text/html"));
    expect_401("GET", "/-/ui/README.md", "requires a token");
    expect_401("GET", "/-/ui/../status", "requires a token");
    expect_401("PUT", "/-/ui/", "requires a token");
}

static void only_the_files_load_under_a_name_that_is_not_listed(void **state)
{
    (void)state;
    set_mode(SETTINGS_OPEN);
    next.is_tls = false;
    add_field("Host", "kv.example");
    add_field("Origin", "http://kv.example");
    assert_int_equal(ask("GET", "/-/ui/"), 200);
    assert_int_equal(ask("GET", "/-/status"), 403);
    assert_int_equal(ask("GET", "/"), 403);
}

static void only_a_navigation_to_the_root_leads_to_the_page(void **state)
{
    (void)state;
#define BROWSER "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"
    static const struct {
        const char *target;
        const char *mode;
        const char *accept;
        const char *fields; // NULL: no redirect
    } rows[] = {
#define FROM_ROOT "Location: -/ui/\r\n" ONLY_NODE "Vary: Accept, Sec-Fetch-Mode\r\n"
        {"/", "navigate", "*/*", FROM_ROOT},
        {"/", nullptr, BROWSER, FROM_ROOT},
        {"/-/ui", nullptr, "*/*", "Location: ui/\r\n" ONLY_NODE},
        {"/", "cors", BROWSER, nullptr},
        {"/", nullptr, "*/*", nullptr},
        {"/", nullptr, "text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2",
         nullptr}, // Java
        {"/?count", "navigate", BROWSER, nullptr},
        {"/a/", "navigate", BROWSER, nullptr},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        next.field_count = 0;
        add_field("Accept", rows[i].accept);
        if (rows[i].mode != nullptr) {
            add_field("Sec-Fetch-Mode", rows[i].mode);
        }
        assert_int_equal(ask("GET", rows[i].target),
                         rows[i].fields != nullptr ? 302 : 401);
        assert_true(rows[i].fields == nullptr ||
                    view_is_text(reply->fields, rows[i].fields));
    }
}

static void the_redirect_keeps_a_proxys_prefix_and_its_host(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"/tools/kv", "Location: /tools/kv/-/ui/\r"},
        {"/kv/", "Location: /kv/-/ui/\r"},
        {"/", "Location: -/ui/\r"},
        {"//evil.example", "Location: /evil.example/-/ui/\r"},
        {"/\\evil.example", "Location: /%5Cevil.example/-/ui/\r"},
    };
    next.is_tls = false;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        next.field_count = 0;
        add_field("Host", "unlisted.example");
        add_field("Sec-Fetch-Site", "none");
        add_field("Sec-Fetch-Mode", "navigate");
        add_field("X-Forwarded-Prefix", rows[i][0]);
        assert_int_equal(ask("GET", "/"), 302);
        assert_true(has(reply->fields, rows[i][1]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_stranger_is_refused_before_it_can_hold_anything),
        TEST(a_stranger_sees_no_page_and_no_error_of_the_front),
        TEST(a_stranger_learns_no_limit_from_the_server),
        TEST(health_checks_are_open_but_have_no_details),
        TEST(a_starting_node_tells_nobody_its_progress),
        TEST(a_node_that_cannot_know_says_503_without_details),
        TEST(a_write_of_unknown_outcome_stays_504),
        TEST(every_part_of_a_backup_carries_the_caller),
        TEST(a_revoked_long_poll_ends_with_401),
        TEST(an_applied_write_gets_its_result_although_the_certificate_is_lost),
        TEST(a_watch_keeps_its_caller_and_ends_with_the_revocation),
        TEST(other_sites_cannot_use_what_a_browser_attaches_by_itself),
        TEST(only_the_own_origin_transfers_leadership),
        TEST(the_redirect_keeps_a_proxys_prefix_and_its_host),
        TEST(every_built_in_file_is_open_to_strangers_while_the_node_starts),
        TEST(only_the_files_load_under_a_name_that_is_not_listed),
        TEST(only_a_navigation_to_the_root_leads_to_the_page),
    };
    return cmocka_run_group_tests(tests, open_node, close_node);
}
