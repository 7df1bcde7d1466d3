#include "base/cert_expiry.h"

#include <time.h>

enum { NOTICE_PART = 5, NOTICE_S_MAX = 30 * 24 * 60 * 60, DATE_BYTES = 32 };

static const char *const SETTINGS[CERT_EXPIRY_SUBJECTS] = {
    [CERT_EXPIRY_CERTIFICATE] = "server/tls/certificate",
    [CERT_EXPIRY_CLIENT_CA] = "server/tls/client-ca",
};

static const char *const FLAGS[CERT_EXPIRY_SUBJECTS] = {
    [CERT_EXPIRY_CERTIFICATE] = "--cert-file",
    [CERT_EXPIRY_CLIENT_CA] = "--trusted-ca-file",
};

enum cert_expiry_state cert_expiry_find_state(struct cert_expiry expiry, int64_t now_s)
{
    if (expiry.until_s == 0) {
        return CERT_EXPIRY_GOOD;
    }
    if (now_s > expiry.until_s) {
        return CERT_EXPIRY_PAST;
    }
    if (now_s < expiry.from_s) {
        return CERT_EXPIRY_EARLY;
    }
    int64_t notice_s = (expiry.until_s - expiry.from_s) / NOTICE_PART;
    notice_s = notice_s < NOTICE_S_MAX ? notice_s : NOTICE_S_MAX;
    return expiry.until_s - now_s <= notice_s ? CERT_EXPIRY_ENDS_SOON : CERT_EXPIRY_GOOD;
}

const char *cert_expiry_setting(enum cert_expiry_subject subject, bool is_as_etcd)
{
    return is_as_etcd ? FLAGS[subject] : SETTINGS[subject];
}

bool cert_expiry_warn_of_time(const struct cert_expiry_report *report,
                              enum cert_expiry_subject subject,
                              struct error *out)
{
    uint32_t state = atomic_load(&report->state);
    if (state == CERT_EXPIRY_GOOD) {
        return false;
    }
    if (state == CERT_EXPIRY_EARLY) {
        (void)error_set(
            out, "a certificate in %s is not valid yet: check this machine's clock",
            cert_expiry_setting(subject, report->is_as_etcd));
        return true;
    }
    const time_t until_s = (time_t)atomic_load(&report->until_s);
    struct tm parts = {};
    char date[DATE_BYTES] = "";
    (void)gmtime_r(&until_s, &parts);
    (void)strftime(date, sizeof date, "%Y-%m-%d %H:%M UTC", &parts);
    (void)error_set(out,
                    "a certificate in %s %s on %s. Replace it: the node reloads the file "
                    "without a restart",
                    cert_expiry_setting(subject, report->is_as_etcd),
                    state == CERT_EXPIRY_PAST ? "expired" : "expires", date);
    return true;
}

void cert_expiry_add_warnings(const struct cert_expiry_report *report,
                              enum cert_expiry_subject subject,
                              struct error *out)
{
    struct error warning = {};
    if (cert_expiry_warn_of_time(report, subject, &warning)) {
        error_add(out, "%s%s", out->text[0] != '\0' ? "; " : "", warning.text);
    }
    if (atomic_load(&report->is_misnamed)) {
        error_add(
            out,
            "%sclients reject the certificate in %s, which does not cover the hosts "
            "that this node advertises to them, so they cannot fail over to it. It "
            "may be another node's. Replace it with one for those hosts: the node "
            "reloads the file without a restart",
            out->text[0] != '\0' ? "; " : "",
            cert_expiry_setting(subject, report->is_as_etcd));
    }
    if (atomic_load(&report->is_stale)) {
        error_add(
            out,
            "%s%s%s has changed but cannot be used, so the previous version stays in "
            "effect and a restart would fail or use an invalid certificate. The node's "
            "log has the reason",
            out->text[0] != '\0' ? "; " : "",
            cert_expiry_setting(subject, report->is_as_etcd),
            subject == CERT_EXPIRY_CERTIFICATE ? " or its key"
            : report->is_as_etcd               ? " or --client-crl-file"
                                               : "");
    }
}
