// Prometheus's text format, byte for byte.
#include "protocol/wire/exposition.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct cs_buffer out;

static void expect(const char *text)
{
    assert_int_equal(out.bytes, strlen(text));
    assert_memory_equal(out.data, text, out.bytes);
    buffer_fini(&out);
}

static void a_gauge_has_its_help_its_type_and_a_number(void **state)
{
    (void)state;
    metric_write_gauge(&out, "keys", "All keys.", UINT64_MAX);
    expect("# HELP keys All keys.\n"
           "# TYPE keys gauge\n"
           "keys 18446744073709551615\n");
}

static void labels_may_hold_any_text(void **state)
{
    (void)state;
    const struct metric_label labels[] = {{"peer", "a\"b\\c\nd"}, {"code", "ok"}, {0}};
    struct metric metric = metric_of(&out, "counter", "n_total", "N.");
    metric_add(&metric, labels, 1);
    metric_add_us(&metric, &labels[1], 2000003);
    expect("# HELP n_total N.\n"
           "# TYPE n_total counter\n"
           "n_total{peer=\"a\\\"b\\\\c\\nd\",code=\"ok\"} 1\n"
           "n_total{code=\"ok\"} 2.000003\n");
}

static void a_time_counts_in_each_bucket_whose_border_it_does_not_pass(void **state)
{
    (void)state;
    static const uint64_t took_us[] = {0, 100, 101, 10000000, 10000001};
    struct timings timings = {0};
    for (size_t i = 0; i < sizeof took_us / sizeof *took_us; i++) {
        timings_add(&timings, took_us[i]);
    }
    struct metric metric = metric_of(&out, "histogram", "t_seconds", "T.");
    metric_add_timings(&metric, NULL, &timings);
    expect("# HELP t_seconds T.\n"
           "# TYPE t_seconds histogram\n"
           "t_seconds_bucket{le=\"0.0001\"} 2\n"
           "t_seconds_bucket{le=\"0.00025\"} 3\n"
           "t_seconds_bucket{le=\"0.0005\"} 3\n"
           "t_seconds_bucket{le=\"0.001\"} 3\n"
           "t_seconds_bucket{le=\"0.0025\"} 3\n"
           "t_seconds_bucket{le=\"0.005\"} 3\n"
           "t_seconds_bucket{le=\"0.01\"} 3\n"
           "t_seconds_bucket{le=\"0.025\"} 3\n"
           "t_seconds_bucket{le=\"0.05\"} 3\n"
           "t_seconds_bucket{le=\"0.1\"} 3\n"
           "t_seconds_bucket{le=\"0.25\"} 3\n"
           "t_seconds_bucket{le=\"0.5\"} 3\n"
           "t_seconds_bucket{le=\"1\"} 3\n"
           "t_seconds_bucket{le=\"2.5\"} 3\n"
           "t_seconds_bucket{le=\"5\"} 3\n"
           "t_seconds_bucket{le=\"10\"} 4\n"
           "t_seconds_bucket{le=\"+Inf\"} 5\n"
           "t_seconds_sum 20.000202\n"
           "t_seconds_count 5\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_gauge_has_its_help_its_type_and_a_number),
        cmocka_unit_test(labels_may_hold_any_text),
        cmocka_unit_test(a_time_counts_in_each_bucket_whose_border_it_does_not_pass),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
