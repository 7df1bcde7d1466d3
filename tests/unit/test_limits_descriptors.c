#include "base/limits/descriptors.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

enum { POOL = 20000 };

static uint32_t take_all(enum descriptor_use use)
{
    uint32_t count = 0;
    while (descriptors_used(use) < descriptors_max(use)) {
        descriptors_count(use, 1);
        count++;
    }
    return count;
}

static void one_use_may_take_nearly_all_files_and_locks_out_no_other(void **state)
{
    (void)state;
    struct error warning = {};
    descriptors_set_pool(POOL);
    descriptors_count(DESCRIPTORS_GRPC, POOL / 5 * 4);
    descriptors_explain(&warning);
    assert_string_equal(warning.text, "");
    descriptors_count(DESCRIPTORS_GRPC, POOL / 10);
    descriptors_explain(&warning);
    assert_non_null(strstr(warning.text, "LimitNOFILE="));
    assert_in_range(take_all(DESCRIPTORS_GRPC), POOL / 20, POOL / 10);
    for (uint32_t use = 0; use < DESCRIPTORS_CLOSING; use++) {
        assert_true(use == DESCRIPTORS_GRPC || take_all(use) >= 32);
    }
    assert_int_equal(descriptors_used_by_all(), POOL);
    descriptors_count(DESCRIPTORS_GRPC, -1000);
    assert_int_equal(take_all(DESCRIPTORS_ZMQ), 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_use_may_take_nearly_all_files_and_locks_out_no_other),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
