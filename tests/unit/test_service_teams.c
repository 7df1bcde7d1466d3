/* A team that fills a table of the nodes leaves the others their writes (B7, X9). */
#include "unit/support/secure_rig.h"

#include "engine/replica/internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { PLACES = 64 }; // of each table of requests in the rig

static int start(void **state)
{
    (void)secure_setup(state);
    secure_add("db", "{'write':['db/'],'delegate':true}");
    secure_add("db/a", "{'write':['db/']}");
    secure_add("db/b", "{'write':['db/']}");
    nodes_run(secure.nodes, 200);
    return 0;
}

static const char *member_of_db(uint32_t number)
{
    return (const char *[]){"db", "db/a", "db/b"}[number % 3];
}

static bool is_refused(uint64_t ticket)
{
    const struct nodes_answer *answer = nodes_answer_to(secure.nodes, ticket);
    return answer != nullptr && answer->reply.result.status == CS_OVERLOADED;
}

static void reads_that_wait_for_a_revision_stop_only_their_team(void **state)
{
    (void)state;
    uint64_t last = 0;
    for (uint32_t i = 0; i < PLACES + 1; i++) {
        struct request read = secure_request(member_of_db(i), OP_GET, "db/password");
        read.consistency = REQUEST_LOCAL;
        read.min_revision = UINT32_MAX;
        last = secure_send(secure.leader, read);
    }
    secure_await(last, CS_OVERLOADED, "this user has too many pending requests");
    secure_expect(secure_request("web", OP_PUT, "web/lock"), CS_CREATED, "");
}

static void long_polls_leave_their_own_team_its_other_requests(void **state)
{
    (void)state;
    uint64_t last = 0;
    for (uint32_t i = 0; i < PLACES; i++) {
        struct request poll = secure_request(member_of_db(i), OP_GET, "db/none");
        poll.wait_ms = 5000;
        last = secure_send(secure.leader, poll);
    }
    assert_true(is_refused(last));
    secure_expect(secure_request("db", OP_DELETE, "db/password"), CS_DELETED, "");
    secure_expect(secure_request("web", OP_PUT, "web/lock"), CS_CREATED, "");
}

static void hold_disks(bool is_held)
{
    for (uint32_t seat = 0; seat < secure.nodes->count; seat++) {
        secure.nodes->node[seat].is_disk_held = is_held;
    }
}

static void forwarded_writes_of_one_team_leave_room_at_the_leader(void **state)
{
    (void)state;
    const uint32_t other = 3 - secure.leader - secure.follower;
    const uint64_t first = secure.nodes->last_ticket + 1;
    hold_disks(true);
    for (uint32_t i = 0; i < 2 * 50; i++) { // each follower admits its half
        (void)secure_send(i % 2 == 0 ? secure.follower : other,
                          secure_request(member_of_db(i), OP_PUT, "db/k"));
        nodes_run(secure.nodes, 1);
    }
    nodes_run(secure.nodes, 5);
    assert_true(!is_refused(first) && is_refused(secure.nodes->last_ticket));
    const uint64_t lock = secure_send(other, secure_request("web", OP_PUT, "web/lock"));
    nodes_run(secure.nodes, 5);
    hold_disks(false);
    secure_await(lock, CS_CREATED, "");
}

/* The number must outlive the request. */
static struct request put_once(const char *user, const char *key, const uint32_t *number)
{
    struct request put = secure_request(user, OP_PUT, key);
    put.command.once = view_of(number, sizeof *number);
    return put;
}

static void the_leader_logs_a_capacity_that_all_nodes_keep_to(void **state)
{
    (void)state;
    const uint32_t first = 0;
    secure.nodes->node[secure.leader].replica->settings.responses_limit_bytes =
        (uint64_t)32 * 1024;
    enum cs_status status = CS_OK;
    for (uint32_t i = 0; status != CS_OVERLOADED; i++) {
        const uint64_t ticket =
            secure_send(secure.follower, put_once(member_of_db(i), "db/password", &i));
        status = nodes_await(secure.nodes, ticket, 5000)->reply.result.status;
        assert_true(i < 100);
    }
    secure_expect(secure_request("root", OP_STATUS, ""), CS_OK, "full: db holds");
    assert_true(secure_expect(put_once("db", "db/password", &first), CS_UPDATED, "")
                    ->reply.is_replay);
    secure_expect(put_once("web", "web/lock", &first), CS_CREATED, "");
    assert_true(secure_expect(put_once("web", "web/lock", &first), CS_CREATED, "")
                    ->reply.is_replay);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, secure_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(reads_that_wait_for_a_revision_stop_only_their_team),
        TEST(long_polls_leave_their_own_team_its_other_requests),
        TEST(forwarded_writes_of_one_team_leave_room_at_the_leader),
        TEST(the_leader_logs_a_capacity_that_all_nodes_keep_to),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
