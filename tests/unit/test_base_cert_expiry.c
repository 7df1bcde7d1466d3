// When a certificate's expiry is a warning, and its words.
#include "base/cert_expiry.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static const int64_t DAY_S = 86400;
static const int64_t START_S = 1800000000; // 2027-01-15 08:00 UTC

static void the_notice_is_a_fifth_of_the_validity_and_at_most_30_days(void **state)
{
    (void)state;
    const struct cert_expiry brief = {START_S, START_S + 5 * DAY_S};
    const struct cert_expiry year = {START_S, START_S + 365 * DAY_S};
    assert_int_equal(cert_expiry_find_state(brief, START_S - 1), CERT_EXPIRY_EARLY);
    assert_int_equal(cert_expiry_find_state(brief, START_S + 4 * DAY_S - 1),
                     CERT_EXPIRY_GOOD);
    assert_int_equal(cert_expiry_find_state(brief, START_S + 4 * DAY_S),
                     CERT_EXPIRY_ENDS_SOON);
    assert_int_equal(cert_expiry_find_state(brief, brief.until_s + 1), CERT_EXPIRY_PAST);
    assert_int_equal(cert_expiry_find_state(year, START_S + 334 * DAY_S),
                     CERT_EXPIRY_GOOD);
    assert_int_equal(cert_expiry_find_state(year, START_S + 335 * DAY_S),
                     CERT_EXPIRY_ENDS_SOON);
    assert_int_equal(cert_expiry_find_state((struct cert_expiry){}, START_S),
                     CERT_EXPIRY_GOOD);
}

static void a_warning_names_the_setting_and_the_date(void **state)
{
    (void)state;
    struct cert_expiry_report expiry = {.until_s = START_S};
    struct error warning = {};
    cert_expiry_add_warnings(&expiry, CERT_EXPIRY_CLIENT_CA, &warning);
    assert_string_equal(warning.text, "");
    expiry.state = CERT_EXPIRY_ENDS_SOON;
    cert_expiry_add_warnings(&expiry, CERT_EXPIRY_CLIENT_CA, &warning);
    expiry.state = CERT_EXPIRY_PAST;
    expiry.is_stale = true;
    cert_expiry_add_warnings(&expiry, CERT_EXPIRY_CERTIFICATE, &warning);
    assert_non_null(strstr(warning.text, "client-ca expires on 2027-01-15 08:00 UTC"));
    assert_non_null(strstr(warning.text, "tls/certificate expired on 2027-01-15"));
    assert_non_null(
        strstr(warning.text, "; server/tls/certificate or its key has changed"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_notice_is_a_fifth_of_the_validity_and_at_most_30_days),
        cmocka_unit_test(a_warning_names_the_setting_and_the_date),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
