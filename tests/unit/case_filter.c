/* Linked into every test program, so that TEST_CASE=GLOB runs only the cases of that name. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

__attribute__((constructor)) static void choose_cases(void)
{
    const char *glob = getenv("TEST_CASE"); // NOLINT(concurrency-mt-unsafe): before main
    if (glob != nullptr && glob[0] != '\0') {
        cmocka_set_test_filter(glob);
    }
}
