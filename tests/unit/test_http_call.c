// POST /-/call: the requests that reach the engine, and the frames of the reply.
#include "protocol/wire/client_response.h"
#include "protocol/wire/endpoints.h"
#include "unit/support/http_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define GET "\x93\x2a\xa3get\xa1k"

enum { CLUSTER = 77 };

static struct rig rig;
static struct rig_response response;

static void call(uint64_t cluster, const char *message)
{
    char text[256];
    (void)snprintf(
        text, sizeof text,
        "POST /-/call?cluster=%llu HTTP/1.1\r\nHost: x\r\nContent-Length: %zu\r\n\r\n%s",
        (unsigned long long)endpoints_tag_of(cluster), strlen(message), message);
    rig_ask(&rig, text, &response);
}

static void the_response_has_its_length_and_the_id_of_the_request(void **)
{
    struct response unpacked;
    call(CLUSTER, GET);
    assert_int_equal(response.status, 200);
    const struct cs_view frame = view_of(response.body.data + 4, response.body.bytes - 4);
    assert_int_equal(load_u32(response.body.data), frame.bytes);
    assert_true(response_unpack(frame, &unpacked));
    assert_int_equal(unpacked.id, 0x2a);
    assert_int_equal(unpacked.revision, 9);
}

static void a_request_for_another_cluster_is_refused(void **)
{
    const uint32_t count = rig_seen_count(&rig);
    call(CLUSTER + 1, GET);
    assert_int_equal(response.status, 412);
    assert_int_equal(rig_seen_count(&rig), count);
}

static void only_single_requests_of_clients_reach_the_engine(void **)
{
    static const char *const MESSAGES[] = {
        "\x94\x01\xa3get\xa1k\x81\xa4"
        "etcd\xc3",
        "\x92\x01\xa6"
        "cancel",
        "\x92\x01\xa8snapshot",
        "\x92" GET GET,
        "\xc1" GET,
        "",
    };
    const uint32_t count = rig_seen_count(&rig);
    for (size_t i = 0; i < sizeof MESSAGES / sizeof *MESSAGES; i++) {
        call(CLUSTER, MESSAGES[i]);
        assert_int_equal(response.status, 400);
    }
    assert_int_equal(rig_seen_count(&rig), count);
}

static int start(void **)
{
    rig_start(&rig);
    atomic_store(&rig.progress.cluster, CLUSTER);
    rig_set_reply(&rig, &(struct response){.result.status = CS_OK, .revision = 9});
    return 0;
}

static int stop(void **)
{
    rig_stop(&rig);
    response_fini(&response);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_response_has_its_length_and_the_id_of_the_request),
        cmocka_unit_test(a_request_for_another_cluster_is_refused),
        cmocka_unit_test(only_single_requests_of_clients_reach_the_engine),
    };
    return cmocka_run_group_tests(tests, start, stop);
}
