/*
 * validity.h - when the certificates of a node expire. Their owner reads the clock and writes the
 * result here, so that the service can report it without one.
 *
 * Thread: any; one thread writes.
 */
#ifndef CONSENS_BASE_VALIDITY_H
#define CONSENS_BASE_VALIDITY_H

#include "base/error.h"

#include <stdatomic.h>
#include <stdint.h>

enum validity_subject { VALIDITY_CERTIFICATE, VALIDITY_CLIENT_CA, VALIDITY_SUBJECTS };

enum validity_state { VALIDITY_GOOD, VALIDITY_EARLY, VALIDITY_ENDS_SOON, VALIDITY_PAST };

struct validity { // in seconds since the Unix epoch; zeroed: there is no certificate
    int64_t from_s;
    int64_t until_s;
};

struct validity_report {     // starts zeroed
    _Atomic int64_t until_s; // 0: there is no certificate
    atomic_uint state;       // enum validity_state
    atomic_bool is_stale;    // the file has changed, but cannot be used
    atomic_bool is_as_etcd;  // etcd's flags name the files
};

/* Expiry is near in the last fifth of the validity, but for 30 days at most. */
enum validity_state validity_find_state(struct validity validity, int64_t now_s);

/* The setting that names the subject's file. */
const char *validity_setting(enum validity_subject subject, bool is_as_etcd);

/* Sets a warning for the operator about `state`. False: there is none, and `out` is unchanged. */
bool validity_warn_of_time(const struct validity_report *report,
                           enum validity_subject subject,
                           struct error *out);
/* Appends that warning, and one about a stale file. */
void validity_add_warnings(const struct validity_report *report,
                           enum validity_subject subject,
                           struct error *out);

#endif
