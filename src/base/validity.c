#include "base/validity.h"

#include <time.h>

enum { NOTICE_PART = 5, NOTICE_S_MAX = 30 * 24 * 60 * 60, DATE_BYTES = 32 };

static const char *const SETTINGS[VALIDITY_SUBJECTS] = {
    [VALIDITY_CERTIFICATE] = "server/tls/certificate",
    [VALIDITY_CLIENT_CA] = "server/tls/client-ca",
};

static const char *const FLAGS[VALIDITY_SUBJECTS] = {
    [VALIDITY_CERTIFICATE] = "--cert-file",
    [VALIDITY_CLIENT_CA] = "--trusted-ca-file",
};

enum validity_state validity_find_state(struct validity validity, int64_t now_s)
{
    if (validity.until_s == 0) {
        return VALIDITY_GOOD;
    }
    if (now_s > validity.until_s) {
        return VALIDITY_PAST;
    }
    if (now_s < validity.from_s) {
        return VALIDITY_EARLY;
    }
    int64_t notice_s = (validity.until_s - validity.from_s) / NOTICE_PART;
    notice_s = notice_s < NOTICE_S_MAX ? notice_s : NOTICE_S_MAX;
    return validity.until_s - now_s <= notice_s ? VALIDITY_ENDS_SOON : VALIDITY_GOOD;
}

const char *validity_setting(enum validity_subject subject, bool is_as_etcd)
{
    return is_as_etcd ? FLAGS[subject] : SETTINGS[subject];
}

bool validity_warn_of_time(const struct validity_report *report,
                           enum validity_subject subject,
                           struct error *out)
{
    uint32_t state = atomic_load(&report->state);
    if (state == VALIDITY_GOOD) {
        return false;
    }
    if (state == VALIDITY_EARLY) {
        (void)error_set(
            out, "a certificate in %s is not valid yet: check this machine's clock",
            validity_setting(subject, report->is_as_etcd));
        return true;
    }
    const time_t until_s = (time_t)atomic_load(&report->until_s);
    struct tm parts = {0};
    char date[DATE_BYTES] = "";
    (void)gmtime_r(&until_s, &parts);
    (void)strftime(date, sizeof date, "%Y-%m-%d %H:%M UTC", &parts);
    (void)error_set(out,
                    "a certificate in %s %s on %s. Replace it: the node reloads the file "
                    "without a restart",
                    validity_setting(subject, report->is_as_etcd),
                    state == VALIDITY_PAST ? "expired" : "expires", date);
    return true;
}

void validity_add_warnings(const struct validity_report *report,
                           enum validity_subject subject,
                           struct error *out)
{
    struct error warning = {0};
    if (validity_warn_of_time(report, subject, &warning)) {
        error_add(out, "%s%s", out->text[0] != '\0' ? "; " : "", warning.text);
    }
    if (atomic_load(&report->is_stale)) {
        error_add(
            out,
            "%s%s%s has changed but cannot be used, so the previous version stays in "
            "effect and a restart would fail or use an invalid certificate. The node's "
            "log has the reason",
            out->text[0] != '\0' ? "; " : "",
            validity_setting(subject, report->is_as_etcd),
            subject == VALIDITY_CERTIFICATE ? " or its key"
            : report->is_as_etcd            ? " or --client-crl-file"
                                            : "");
    }
}
