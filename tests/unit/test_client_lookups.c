// also under: tsan
/* A client asks its first URL at once, and the others only when it needs them. */
#include "base/clock.h"
#include "client/links.h"
#include "client/survey.h"

#include <poll.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cmocka.h>

enum { URLS = 3, FAILOVER_MS = 1000, PATIENCE_MS = 20 * 1000, CLUSTER = 7 };

static sem_t first_may_respond;
static bool is_first_down;
static struct links links;
static uint64_t now_ms; // simulated; it begins just before the links

/* The URL with the port P leads to the client port 20000 + P. Nothing connects to that. */
static void locate(const struct endpoint *endpoint, struct host *host)
{
    *host = (struct host){.count = 1};
    (void)snprintf(host->addresses[0], HOST_ADDRESS_BYTES, "tcp://127.0.0.1:%u",
                   20000 + endpoint->address.port);
    if (endpoint->address.port == 1 && sem_wait(&first_may_respond) == 0 &&
        is_first_down) {
        *host = (struct host){.error = "refused", .is_down = true};
    }
}

static bool read_url(struct endpoint *endpoint, struct error *out_reason)
{
    char *path = strchr(endpoint->name, '/');
    endpoint->locate = locate;
    endpoint->has_path = path != nullptr;
    if (path != nullptr) {
        *path = '\0';
    }
    return address_read("", endpoint->name, &endpoint->address, out_reason);
}

static uint32_t count_lookups(void)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < URLS; i++) {
        count += links.names[i].started_ms != 0 ? 1 : 0;
    }
    return count;
}

static bool choose(uint64_t *out_again_ms)
{
    uint32_t index = 0;
    return links_choose(&links, FAILOVER_MS, now_ms, &index, out_again_ms);
}

static void begin(const char *list)
{
    struct endpoints endpoints;
    struct error error = {};
    assert_true(endpoints_parse_with(read_url, list, &endpoints, &error));
    assert_int_equal(sem_init(&first_may_respond, 0, 0), 0);
    is_first_down = false;
    now_ms = clock_now_ms();
    links = (struct links){};
    assert_true(links_init(&links, &endpoints));
    links.wake_descriptor = eventfd(0, EFD_CLOEXEC);
    assert_false(choose(&(uint64_t){}));
}

/* Only the lookups' signal ends the wait. */
static void let_first_respond(void)
{
    assert_int_equal(sem_post(&first_may_respond), 0);
    while (links.names[0].is_resolving) {
        struct pollfd item = {.fd = links.wake_descriptor, .events = POLLIN};
        assert_int_equal(poll(&item, 1, PATIENCE_MS), 1);
        assert_int_equal(eventfd_read(item.fd, &(eventfd_t){}), 0);
        (void)links_take_names(&links);
    }
}

static void begin_with_first_node(void)
{
    begin("127.0.0.1:1,127.0.0.1:2,127.0.0.1:3");
    let_first_respond();
    links.items[0].state = LINK_READY;
    links.items[0].report.identity =
        (struct link_identity){.cluster = CLUSTER, .has_responded = true};
}

static enum survey_verdict survey(const char *members)
{
    struct endpoints list;
    struct error error = {};
    assert_true(endpoints_parse(members, &list, &error));
    links_note_members(&links, 0, CLUSTER, &list);
    links.items[0].report.identity.responded_ms = now_ms;
    return survey_check(&(struct link_survey){}, &links, 0, FAILOVER_MS, now_ms,
                        &(uint64_t){UINT64_MAX});
}

static int end(void **state)
{
    (void)state;
    links_fini(&links);
    return close(links.wake_descriptor);
}

static void urls_of_listed_members_are_not_asked(void **state)
{
    (void)state;
    begin_with_first_node();
    now_ms += 500;
    assert_true(choose(&(uint64_t){}));
    assert_int_equal(
        survey("tcp://127.0.0.1:20001,tcp://127.0.0.1:20002,tcp://127.0.0.1:20003"),
        SURVEY_SEND);
    assert_int_equal(count_lookups(), 1);
}

static void a_call_waits_for_a_url_that_is_no_listed_member(void **state)
{
    (void)state;
    begin_with_first_node();
    now_ms += 600;
    assert_int_equal(survey("tcp://127.0.0.1:20001,tcp://127.0.0.1:20002"), SURVEY_WAIT);
    assert_true(links.names[2].is_resolving);
}

static void a_url_with_a_path_is_asked_at_once(void **state)
{
    (void)state;
    begin("127.0.0.1:1,127.0.0.1:2/a,127.0.0.1:3");
    assert_true(links.names[1].is_resolving);
    assert_int_equal(count_lookups(), 2);
    let_first_respond();
}

static void a_dead_first_url_starts_the_others(void **state)
{
    (void)state;
    begin("127.0.0.1:1,127.0.0.1:2,127.0.0.1:3");
    is_first_down = true;
    let_first_respond();
    assert_int_equal(count_lookups(), URLS);
}

static void a_silent_first_url_starts_the_others_within_its_head_start(void **state)
{
    (void)state;
    begin("127.0.0.1:1,127.0.0.1:2,127.0.0.1:3");
    assert_int_equal(count_lookups(), 1);
    const uint64_t since_ms = links.names[2].awaited_ms;
    uint64_t again_ms = 0;
    assert_false(choose(&again_ms));
    assert_true(again_ms <= since_ms + 25);
    now_ms = since_ms + 25;
    assert_false(choose(&again_ms));
    assert_int_equal(count_lookups(), URLS);
    assert_int_equal(links.names[2].awaited_ms, since_ms);
    let_first_respond();
}

static void a_call_that_leaves_the_first_node_waits_for_the_next_url(void **state)
{
    (void)state;
    begin_with_first_node();
    now_ms += 500;
    links_avoid(&links, 0);
    assert_false(choose(&(uint64_t){}));
    assert_int_equal(count_lookups(), URLS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(urls_of_listed_members_are_not_asked, end),
        cmocka_unit_test_teardown(a_call_waits_for_a_url_that_is_no_listed_member, end),
        cmocka_unit_test_teardown(a_url_with_a_path_is_asked_at_once, end),
        cmocka_unit_test_teardown(a_dead_first_url_starts_the_others, end),
        cmocka_unit_test_teardown(
            a_silent_first_url_starts_the_others_within_its_head_start, end),
        cmocka_unit_test_teardown(
            a_call_that_leaves_the_first_node_waits_for_the_next_url, end),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
