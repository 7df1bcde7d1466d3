/* The health paths: which troubles fail which of them. */
#include "etcd/gateway/probes.h"

#include "base/text.h"
#include "protocol/wire/cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define HEALTHY      "{\"health\":\"true\",\"reason\":\"\"}"
#define SICK(reason) "{\"health\":\"false\",\"reason\":\"" reason "\"}"
#define LEARNER      "[-]non_learner failed: not supported for learner\n\n"

static bool find(const char *target, struct health_probe *out)
{
    struct cs_view query = view_of_text(target);
    struct cs_view path = {};
    (void)text_take_part(&query, '?', &path);
    return probes_find(path, query, out);
}

static void expect(const char *target, uint32_t troubles, int status, const char *text)
{
    struct health_probe probe;
    struct cs_buffer body = {};
    assert_true(find(target, &probe));
    assert_int_equal(probes_reply(&probe, troubles, &body).status, status);
    buffer_append(&body, "", 1);
    assert_string_equal((const char *)body.data, text);
    buffer_fini(&body);
}

static void health_reports_the_alarm_and_then_the_leader(void **state)
{
    (void)state;
    expect("/health", PROBLEM_NO_VOTE, 200, HEALTHY);
    expect("/health", PROBLEMS_ALL, 503, SICK("ALARM NOSPACE"));
    expect("/health?serializable=true", PROBLEMS_ALL, 503, SICK("ALARM NOSPACE"));
    expect("/health?exclude=CORRUPT&exclude=%4EOSPACE&serializable=false", PROBLEMS_ALL,
           503, SICK("RAFT NO LEADER"));
    expect("/health?exclude=NOSPACE&serializable=true", PROBLEMS_ALL, 200, HEALTHY);
}

static void a_check_can_be_excluded_unless_the_path_names_it(void **state)
{
    (void)state;
    expect("/readyz", PROBLEM_FULL, 200, "ok\n");
    expect("/readyz?exclude=linearizable_read&exclude=&exclude=x&exclude=non_learner"
           "&verbose",
           PROBLEM_UNREADY, 200, "[+]data_corruption ok\n[+]serializable_read ok\nok\n");
    expect("/readyz/linearizable_read?exclude=linearizable_read", PROBLEM_UNREADY, 503,
           "[-]linearizable_read failed: no leader\n\n");
    expect("/livez/serializable_read?verbose=1", PROBLEMS_ALL, 200,
           "[+]serializable_read ok\nok\n");
}

static void a_replica_is_ready_and_a_joining_node_is_not(void **state)
{
    (void)state;
    expect("/readyz", PROBLEM_NO_VOTE, 200, "ok\n");
    expect("/readyz/non_learner", PROBLEM_NO_VOTE, 503, LEARNER);
    expect("/readyz?serializable=true", PROBLEM_NO_VOTE | PROBLEM_JOINING, 503,
           "[+]data_corruption ok\n[+]serializable_read ok\n" LEARNER);
}

static void liveness_does_not_ask_the_engine(void **state)
{
    (void)state;
    struct health_probe probe;
    assert_true(find("/livez", &probe) && probes_method_of(&probe) == nullptr);
    assert_true(find("/health?exclude=NOSPACE&serializable=true", &probe) &&
                probes_method_of(&probe) == nullptr);
    assert_true(find("/readyz?exclude=linearizable_read", &probe) &&
                probes_method_of(&probe) == &etcd_local_probe);
    assert_false(find("/readyz/", &probe) || find("/livez/non_learner", &probe) ||
                 find("/health/NOSPACE", &probe) || find("/readyz-non_learner", &probe));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(health_reports_the_alarm_and_then_the_leader),
        cmocka_unit_test(a_check_can_be_excluded_unless_the_path_names_it),
        cmocka_unit_test(a_replica_is_ready_and_a_joining_node_is_not),
        cmocka_unit_test(liveness_does_not_ask_the_engine),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
