/*
 * cert_expiry.h - when the certificates of a node expire. Their owner reads the clock and writes
 * the result here, so that the service can report it without one.
 *
 * Thread: any; one thread writes.
 */
#ifndef CONSENS_BASE_CERT_EXPIRY_H
#define CONSENS_BASE_CERT_EXPIRY_H

#include "base/error.h"

#include <stdatomic.h>
#include <stdint.h>

enum cert_expiry_subject {
    CERT_EXPIRY_CERTIFICATE,
    CERT_EXPIRY_CLIENT_CA,
    CERT_EXPIRY_SUBJECTS
};

enum cert_expiry_state {
    CERT_EXPIRY_GOOD,
    CERT_EXPIRY_EARLY,
    CERT_EXPIRY_ENDS_SOON,
    CERT_EXPIRY_PAST
};

struct cert_expiry { // in seconds since the Unix epoch; zeroed: there is no certificate
    int64_t from_s;
    int64_t until_s;
};

struct cert_expiry_report {  // starts zeroed
    _Atomic int64_t until_s; // 0: there is no certificate
    atomic_uint state;       // enum cert_expiry_state
    atomic_bool is_stale;    // the file has changed, but cannot be used
    atomic_bool is_misnamed; // clients reject it for lack of the advertised hosts
    atomic_bool is_as_etcd;  // etcd's flags name the files
};

/* Expiry is near in the last fifth of the validity, but for 30 days at most. */
enum cert_expiry_state cert_expiry_find_state(struct cert_expiry expiry, int64_t now_s);

/* The setting that names the subject's file. */
const char *cert_expiry_setting(enum cert_expiry_subject subject, bool is_as_etcd);

/* Sets a warning for the operator about `state`. False: there is none, and `out` is unchanged. */
bool cert_expiry_warn_of_time(const struct cert_expiry_report *report,
                              enum cert_expiry_subject subject,
                              struct error *out);
/* Appends that warning, and those about a stale file and missing names. */
void cert_expiry_add_warnings(const struct cert_expiry_report *report,
                              enum cert_expiry_subject subject,
                              struct error *out);

#endif
