/* bcrypt agrees with etcd's, and runs on a thread of its own. */
// also under: tsan
#include "net/crypto/passwords.h"

#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define TEN "0123456789"

static struct password_job job_of(const char *password, const char *hash)
{
    struct password_job job = {.cost = PASSWORD_COST_MIN};
    (void)snprintf(job.password, sizeof job.password, "%s", password);
    (void)snprintf(job.hash, sizeof job.hash, "%s", hash);
    return job;
}

static bool is_right(const char *password, const char *hash)
{
    struct password_job job = job_of(password, hash);
    passwords_run(&job);
    assert_string_equal(job.password, "");
    return job.has_succeeded;
}

/* etcd 3.4.23 made these. The last one is of 80 digits. */
static void the_hashes_of_etcd_are_verified(void **state)
{
    (void)state;
    static const char *const CASES[][2] = {
        {"secret", "$2a$04$4p4kQX8ugEGAGFeYwoHMOOzVZk4FQzXZXAoek7KeoDMoDHTFxQ7t."},
        {"\xff\xff\xa3", "$2a$04$fgZXMSD.SsU0Jqb4ABSLju7qgAbf8bE30n411Ds3nDPxEVhSZ9QGe"},
        {TEN TEN TEN TEN TEN TEN TEN "01",
         "$2a$04$MNPtTK.CkLhP9N3jT2bseOFGDwZB9nGqNJcJ3hf.u9IdF12bn6APC"}};
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        assert_int_equal(password_cost_of(view_of_text(CASES[i][1])), 4);
        assert_true(is_right(CASES[i][0], CASES[i][1]));
        assert_false(is_right(CASES[i][0] + 1, CASES[i][1]));
    }
    assert_false(is_right("", "$2a$04$!!!!!!!!!!" TEN TEN TEN TEN "012"));
    assert_int_equal(password_cost_of(view_of_text("$2a$32$" TEN TEN TEN TEN TEN "012")),
                     0);
    assert_int_equal(password_cost_of(view_of_text("$6$a04$" TEN TEN TEN TEN TEN "012")),
                     0);
}

static void the_thread_makes_salted_hashes_in_the_form_of_etcd(void **state)
{
    (void)state;
    struct passwords *passwords = passwords_new();
    struct password_job jobs[2] = {job_of("secret", ""), job_of("secret", "")};
    struct pollfd end = {.fd = passwords_descriptor(passwords), .events = POLLIN};
    for (size_t i = 0; i < 2; i++) {
        assert_false(passwords_take(passwords, &jobs[i]));
        assert_true(passwords_start(passwords, &jobs[i]));
        assert_int_equal(poll(&end, 1, 60 * 1000), 1);
        assert_true(passwords_take(passwords, &jobs[i]));
        assert_memory_equal(jobs[i].hash, "$2a$04$", 7);
        assert_true(is_right("secret", jobs[i].hash));
    }
    assert_string_not_equal(jobs[0].hash, jobs[1].hash);
    assert_true(passwords_start(passwords, &jobs[0]));
    passwords_destroy(&passwords);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_hashes_of_etcd_are_verified),
        cmocka_unit_test(the_thread_makes_salted_hashes_in_the_form_of_etcd),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
