#include "net/crypto/keyring.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "unit/support/scratch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FIRST  "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
#define SECOND "FF0102030405060708090A0B0C0D0E0F101112131415161718191A1B1C1D1E1F"

static struct keyring *keyring;
static uint64_t generation;
static struct secrets secrets;

static void open_with_first(void)
{
    struct error error;
    scratch_write("secret", FIRST);
    keyring = keyring_open("secret", &error);
    generation = 0;
    assert_true(keyring_refresh(keyring, &generation, &secrets));
}

static bool poll_changes(void)
{
    keyring_poll(keyring);
    return keyring_refresh(keyring, &generation, &secrets);
}

static void a_change_counts_when_two_polls_have_seen_it(void **state)
{
    (void)state;
    open_with_first();
    assert_false(poll_changes());
    scratch_write("secret", SECOND); // half written
    assert_false(poll_changes());
    scratch_write("secret", SECOND "\n" FIRST);
    assert_false(poll_changes());
    assert_true(poll_changes());
    assert_int_equal(secrets.count, 2);
    assert_int_equal(secrets.lines[0].bytes[0], 0xff);
    assert_false(poll_changes());
    keyring_close(&keyring);
}

static void an_unusable_file_leaves_the_secrets_in_place(void **state)
{
    (void)state;
    open_with_first();
    scratch_write("secret", SECOND "\nabc");
    for (int i = 0; i < 4; i++) {
        assert_false(poll_changes());
    }
    scratch_write("secret", SECOND);
    assert_false(poll_changes());
    assert_true(poll_changes());
    assert_int_equal(secrets.lines[0].bytes[0], 0xff);
    keyring_close(&keyring);
}

static void no_keyring_opens_without_a_secret(void **state)
{
    (void)state;
    struct error error;
    scratch_write("secret", "");
    assert_null(keyring_open("secret", &error));
}

static void no_keyring_opens_a_secret_that_everybody_can_read(void **state)
{
    (void)state;
    struct error error;
    char file[] = "/tmp/consens-test-secret.XXXXXX";
    int descriptor = mkstemp(file);
    assert_true(dprintf(descriptor, FIRST) > 0 && fchmod(descriptor, 0644) == 0);
    assert_null(keyring_open(file, &error));
    assert_non_null(strstr(error.text, "chmod 600"));
    assert_int_equal(fchmod(descriptor, 0640), 0);
    keyring = keyring_open(file, &error);
    assert_non_null(keyring);
    keyring_close(&keyring);
    assert_true(close(descriptor) == 0 && unlink(file) == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_change_counts_when_two_polls_have_seen_it),
        cmocka_unit_test(an_unusable_file_leaves_the_secrets_in_place),
        cmocka_unit_test(no_keyring_opens_without_a_secret),
        cmocka_unit_test(no_keyring_opens_a_secret_that_everybody_can_read),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
