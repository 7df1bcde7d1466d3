/*
 * expiry.h - when the certificates of a node expire. Their owner reads the clock and writes the
 * result here, so that the service can report it without one.
 *
 * Thread: any; one thread writes.
 */
#ifndef CONSENS_BASE_EXPIRY_H
#define CONSENS_BASE_EXPIRY_H

#include "base/error.h"

#include <stdatomic.h>
#include <stdint.h>

enum expiry_subject { EXPIRY_CERTIFICATE, EXPIRY_CLIENT_CA, EXPIRY_SUBJECTS };

enum expiry_state { EXPIRY_VALID, EXPIRY_EARLY, EXPIRY_SOON, EXPIRY_PAST };

struct validity { // in seconds since the Unix epoch; zeroed: there is no certificate
    int64_t from_s;
    int64_t until_s;
};

struct expiry {              // starts zeroed
    _Atomic int64_t until_s; // 0: there is no certificate
    atomic_uint state;       // enum expiry_state
    atomic_bool is_stale;    // the file has changed, but cannot be used
};

/* Expiry is near in the last fifth of the validity, but for 30 days at most. */
enum expiry_state expiry_find_state(struct validity validity, int64_t now_s);

/* The setting that names the subject's file. */
const char *expiry_setting(enum expiry_subject subject);

/* Sets a warning for the operator about `state`. False: there is none, and `out` is unchanged. */
bool expiry_warn_of_time(const struct expiry *expiry,
                         enum expiry_subject subject,
                         struct error *out);
/* Appends that warning, and one about a stale file. */
void expiry_add_warnings(const struct expiry *expiry,
                         enum expiry_subject subject,
                         struct error *out);

#endif
