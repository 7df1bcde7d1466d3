// Writes, lists and txn: what they become for the engine, and what its replies become.
#include "protocol/wire/branches.h"
#include "protocol/wire/client_response.h"
#include "unit/support/http_rig.h"

#include "base/level.h"

#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <unistd.h>

#include <cmocka.h>

static struct rig rig;
static struct rig_response response;

/* What it points to ends. A request that is cancelled later would get it again. */
static void forget_reply(void)
{
    const struct response none = {.result.status = CS_OK};
    rig_set_reply(&rig, &none);
}

static void expect(const char *request, int status, const char *body)
{
    rig_ask(&rig, request, &response);
    assert_string_equal(response_text(&response), body);
    assert_int_equal(response.status, status);
}

static void expect_field(const char *name, const char *value)
{
    const char *given = response_field(&response, name);
    assert_non_null(given);
    assert_string_equal(given, value);
}

static void answer(enum cs_status status, const char *result)
{
    struct response reply = {.result.status = status,
                             .revision = 9,
                             .result.item_revision = 9,
                             .result.created_revision = 7,
                             .result.version = 2,
                             .result.has_value = result != NULL,
                             .result.value = view_of_text(result)};
    rig_set_reply(&rig, &reply);
}

#define HOST " HTTP/1.1\r\nHost: x\r\n"

static void each_operation_has_its_answer(void **state)
{
    (void)state;
    answer(CS_UPDATED, NULL);
    expect("PUT /k?ttl=30s&keep" HOST "Consens-Fence: l=4\r\n\r\n", 200, "updated\n");
    const struct command *command = &rig_seen(&rig)->request.command;
    assert_int_equal(command->op.ttl_ms, 30000);
    assert_int_equal(command->op.flags, OPERATION_KEEPS);
    assert_int_equal(command->fence_created, 4);
    expect_field("Consens-Created", "7");
    expect_field("Consens-Version", "2");
    answer(CS_UPDATED, "old");
    expect("PUT /k?prev" HOST "\r\n", 200, "old");
    expect_field("Content-Type", "application/octet-stream");
    expect("POST /n?incr=5" HOST "\r\n", 200, "old\n");
    assert_int_equal(rig_seen(&rig)->request.command.op.amount, 5);
    expect("DELETE /d/?recurse" HOST "\r\n", 200, "old\n");
    answer(CS_CREATED, NULL);
    expect("PUT /k?prev" HOST "\r\n", 201, "");
    answer(CS_CREATED, "d/a b");
    expect("POST /d/" HOST "Content-Length: 1\r\n\r\nx", 201, "/d/a%20b\n");
    expect_field("Location", "/d/a%20b");
    answer(CS_OK, "30000");
    expect("POST /k?touch" HOST "\r\n", 200, "ok\n");
}

static void a_replay_says_so(void **state)
{
    (void)state;
    struct response reply = {.result.status = CS_CREATED,
                             .revision = 3,
                             .is_replay = true,
                             .is_gone = true};
    rig_set_reply(&rig, &reply);
    expect("PUT /k" HOST "Idempotency-Key: \"K\"\r\n\r\n", 201, "created\n");
    expect_field("Idempotent-Replay", "true");
    expect_field("Consens-Gone", "true");
}

static void pages_of_other_sites_cannot_post(void **state)
{
    (void)state;
    answer(CS_OK, NULL);
    rig_ask(&rig,
            "POST /k?touch HTTP/1.1\r\nHost: localhost\r\nOrigin: http://a.b\r\n\r\n",
            &response);
    assert_int_equal(response.status, 403);
    rig_ask(
        &rig,
        "POST /k?touch HTTP/1.1\r\nHost: localhost:3\r\nOrigin: http://localhost:3\r\n"
        "\r\n",
        &response);
    assert_int_equal(response.status, 200);
    rig_ask(&rig,
            "POST /k?touch HTTP/1.1\r\nHost: localhost\r\nSec-Fetch-Site: cross-site\r\n"
            "\r\n",
            &response);
    assert_int_equal(response.status, 403);
}

static void folders_are_listed_in_three_forms(void **state)
{
    (void)state;
    struct cs_buffer items = {0};
    const struct response_item item = {.key = view_of("d/\xff", 3),
                                       .has_value = true,
                                       .value = view_of("v\"", 2),
                                       .modified_revision = 4,
                                       .created_revision = 3,
                                       .version = 2,
                                       .ttl_ms = 5,
                                       .owner = view_of("o", 1)};
    const struct response_item folder = {.key = view_of("d/e/", 4), .is_prefix = true};
    response_item_pack(&items, &item);
    response_item_pack(&items, &folder);
    struct response reply = {.result.status = CS_OK,
                             .revision = 9,
                             .is_list = true,
                             .list_count = 2,
                             .has_more = true,
                             .result.value = view_of_buffer(&items)};
    rig_set_reply(&rig, &reply);
    expect("GET /d/?delimiter=/&after=c" HOST "\r\n", 200, "/d/%FF\n/d/e/\n");
    expect_field("Link", "</d/?delimiter=/&revision=9&after=d/e/>; rel=\"next\"");
    assert_true(rig_seen(&rig)->request.command.op.listing.keys_only);
    expect(
        "GET /d/" HOST "Accept: application/x-ndjson\r\n\r\n", 200,
        "{\"key\":{\"base64\":\"ZC//\"},\"value\":\"v\\\"\",\"revision\":4,\"created\":3,"
        "\"version\":2,\"ttl_ms\":5,\"owner\":\"o\"}\n{\"prefix\":\"d/e/\"}\n");
    expect("GET /?prefix=d" HOST "Accept: application/json\r\n\r\n", 200,
           "[{\"key\":{\"base64\":\"ZC//\"},\"value\":\"v\\\"\",\"revision\":4,"
           "\"created\":3,\"version\":2,\"ttl_ms\":5,\"owner\":\"o\"},\n"
           "{\"prefix\":\"d/e/\"}]\n");
    assert_int_equal(rig_seen(&rig)->key.bytes, 1);
    expect("GET /d/?limit=2&wait=1s&prefer-revision=7" HOST "\r\n", 200,
           "/d/%FF\n/d/e/\n");
    expect_field("Consens-Lost-Revision", "7");
    expect_field("Link", "</d/?limit=2&revision=9&after=d/e/>; rel=\"next\"");
    rig_ask(&rig, "GET /d//?prefix-hex=61&after-hex=62" HOST "\r\n", &response);
    expect_field("Link", "</?prefix=d//a&revision=9&after=d/e/>; rel=\"next\"");
    rig_ask(&rig, "GET /d/?consistency=local&min-revision=2" HOST "\r\n", &response);
    expect_field("Link", "</d/?consistency=local&min-revision=9&revision=9&after=d/e/>; "
                         "rel=\"next\"");
    rig_ask(&rig, "GET /d/?revision=9" HOST "\r\n", &response);
    expect_field("Link", "</d/?revision=9&after=d/e/>; rel=\"next\"");
    reply.result.has_count = true;
    reply.result.count = 70000;
    rig_set_reply(&rig, &reply);
    rig_ask(&rig, "HEAD /d/" HOST "\r\n", &response); // one call, although there is more
    expect_field("Consens-Count", "70000");
    reply.has_more = false;
    rig_set_reply(&rig, &reply);
    rig_ask(&rig, "HEAD /d/?delimiter=/" HOST "\r\n", &response);
    expect_field("Consens-Count", "2");
    forget_reply();
    buffer_fini(&items);
}

static void a_txn_names_what_has_failed(void **state)
{
    (void)state;
    struct cs_buffer results = {0};
    const struct key_result created = {.status = CS_CREATED,
                                       .item_revision = 9,
                                       .created_revision = 9,
                                       .version = 1,
                                       .has_value = true,
                                       .value = view_of("\xff", 1)};
    key_result_pack(&results, &created);
    struct response reply = {.result.status = CS_OK,
                             .revision = 9,
                             .results = view_of_buffer(&results)};
    rig_set_reply(&rig, &reply);
    expect("POST /-/txn" HOST
           "Content-Length: 27\r\n\r\n{\"then\":[[\"put\",\"a\",\"1\"]]}  ",
           200,
           "{\"revision\":9,\"results\":[{\"status\":\"created\",\"revision\":9,"
           "\"created\":9,\"version\":1,\"value\":{\"base64\":\"/w==\"}}]}\n");
    rig_set_reply(&rig, &(struct response){0}); // the engine lets go of `results`
    results.bytes = 0;
    const struct key_result failed = {.status = CS_PRECONDITION,
                                      .item_revision = 44,
                                      .created_revision = 40,
                                      .version = 3};
    key_result_pack(&results, &failed);
    key_result_pack(&results, &failed);
    reply = (struct response){.result.status = CS_PRECONDITION,
                              .results = view_of_buffer(&results)};
    rig_set_reply(&rig, &reply);
    rig_ask(&rig,
            "POST /-/txn" HOST "Content-Length: 56\r\n\r\n"
            "{\"if\":[[\"version\",\"a\",\"<\",0],[\"revision\",\"b\",\"=\",41]]}  ",
            &response);
    assert_int_equal(response.status, 412);
    assert_non_null(strstr(response_text(&response),
                           "\"failed\":[{\"condition\":[\"version\",\"a\",\"<\",0],"
                           "\"found\":3},{\"condition\":[\"revision\",\"b\",\"=\",41],"
                           "\"found\":44}]"));
    forget_reply();
    buffer_fini(&results);
}

static void await_seen(uint32_t count)
{
    for (int i = 0; i < RIG_PATIENCE_MS && rig_seen_count(&rig) < count; i++) {
        (void)poll(NULL, 0, 1);
    }
    assert_int_equal(rig_seen_count(&rig), count);
}

static void a_client_that_hangs_up_waits_no_longer(void **state)
{
    (void)state;
    uint32_t before = rig_seen_count(&rig);
    rig_set_silent(&rig, true);
    int connection = rig_connect(&rig);
    rig_send_text(connection, "PUT /k?wait=60s" HOST "If-None-Match: *\r\n\r\n");
    await_seen(before + 1);
    assert_int_equal(rig_seen(&rig)->request.wait_ms, 60000);
    (void)close(connection);
    await_seen(before + 2);
    assert_int_equal(rig_seen(&rig)->request.command.op.number, OP_CANCEL);

    // A request for a lock that is no long poll stays on its worker, which must notice it too.
    connection = rig_connect(&rig);
    rig_send_text(connection,
                  "PUT /k?ttl=5s&timeout=60s" HOST "If-None-Match: *\r\n\r\n");
    await_seen(before + 3);
    assert_int_equal(rig_seen(&rig)->request.wait_ms, 0);
    (void)close(connection);
    await_seen(before + 4);
    assert_int_equal(rig_seen(&rig)->request.command.op.number, OP_CANCEL);
}

// With all workers for requests that wait in use, all others are served as ever.
static void requests_that_wait_keep_no_other_out(void **state)
{
    (void)state;
    enum { WAITING = RIG_THREADS };
    int waiting[WAITING];
    uint32_t before = rig_seen_count(&rig);
    rig_set_silent(&rig, true);
    for (uint32_t i = 0; i < WAITING; i++) {
        waiting[i] = rig_connect(&rig);
        rig_send_text(waiting[i], "GET /k?wait=60s" HOST "\r\n");
        await_seen(before + i + 1);
    }
    answer(CS_OK, NULL);
    int plain[RIG_THREADS];
    for (int i = 0; i < RIG_THREADS; i++) {
        plain[i] = rig_connect(&rig);
        rig_send_text(plain[i], "POST /k?touch" HOST "\r\n");
        rig_receive(plain[i], &response, true);
        assert_int_equal(response.status, 200);
        assert_string_equal(response_field(&response, "Connection"), "keep-alive");
    }
    for (int i = 0; i < RIG_THREADS; i++) {
        (void)close(plain[i]);
        (void)close(waiting[i]);
    }
}

static void dropped_items_do_not_look_like_none(void **state)
{
    (void)state;
    struct cs_buffer results = {0};
    const struct key_result dropped = {.status = CS_DELETED, .has_more_items = true};
    rig_set_reply(&rig, &(struct response){.result = dropped});
    expect("DELETE /d/?recurse&prefix=a&end=e&prev-item" HOST "\r\n", 410,
           "the write was applied, but the node had no memory to send what it read. Do "
           "not repeat it. The history may have the previous values\n");
    assert_int_equal(rig_seen(&rig)->key.bytes, 3);
    key_result_pack(&results, &(struct key_result){.has_more_items = true});
    key_result_pack(&results, &(struct key_result){0});
    rig_set_reply(&rig, &(struct response){.revision = 9,
                                           .branch = view_of_text("then"),
                                           .results = view_of_buffer(&results)});
    expect("POST /-/txn" HOST
           "Content-Length: 36\r\n\r\n{\"then\":[[\"list\",\"a\"],[\"list\",\"b\"]]}",
           200,
           "{\"revision\":9,\"branch\":\"then\",\"results\":["
           "{\"status\":\"ok\",\"dropped\":true},"
           "{\"status\":\"ok\",\"items\":[]}]}\n");
    forget_reply();
    buffer_fini(&results);
}

static int start(void **state)
{
    (void)state;
    rig_start(&rig);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    rig_stop(&rig);
    response_fini(&response);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_operation_has_its_answer),
        cmocka_unit_test(a_replay_says_so),
        cmocka_unit_test(pages_of_other_sites_cannot_post),
        cmocka_unit_test(folders_are_listed_in_three_forms),
        cmocka_unit_test(a_txn_names_what_has_failed),
        cmocka_unit_test(dropped_items_do_not_look_like_none),
        cmocka_unit_test(a_client_that_hangs_up_waits_no_longer),
        cmocka_unit_test(requests_that_wait_keep_no_other_out),
    };
    return cmocka_run_group_tests(tests, start, stop);
}
