#include "engine/kv/etcd.h"

#include "engine/kv/records/import.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

// A row of etcd has an element of 16 bytes, a revision of 17, and at least 8 of protobuf.
enum { KEYS = 2000, ROW_BYTES = 41, EMPTY_FILE_BYTES = 4 * 4096 };

static void small_keys_that_fit_in_etcd_fit_within_the_quota(void **state)
{
    (void)state;
    for (int has_leases = 0; has_leases < 2; has_leases++) {
        struct kv *kv = kv_new();
        assert_int_equal(kv_etcd_quota_bytes(kv), 0);
        for (uint64_t i = 1; i <= KEYS; i++) {
            const struct kv_lease lease = {.id = i, .ttl_ms = 1000};
            const struct kv_item item = {.key = view_of(&i, sizeof i),
                                         .created_revision = i,
                                         .modified_revision = i,
                                         .version = 1,
                                         .lease = has_leases ? i : 0};
            if (has_leases) {
                kv_import_lease(kv, &lease);
            }
            assert_true(kv_import_item(kv, &item));
        }
        uint64_t file_bytes = EMPTY_FILE_BYTES + KEYS * (ROW_BYTES + sizeof(uint64_t));
        assert_true(kv_bytes(kv) > file_bytes);
        assert_in_range(kv_bytes(kv) - kv_etcd_quota_bytes(kv), file_bytes * 9 / 10,
                        file_bytes);
        kv_destroy(&kv);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(small_keys_that_fit_in_etcd_fit_within_the_quota),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
