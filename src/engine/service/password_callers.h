/*
 * password_callers.h - callers of the native ports that send a password with every request (U12).
 *
 *   known at this address -----------------------------+--> the request has a login token
 *   otherwise: postponed, while the node logs in --> --+--> 401 or 503
 *
 * The login is one like any other (logins.h), so it shares their thread and their budget. The rest
 * of the service sees only its token. The node remembers one password for each address and name,
 * and forgets it at the first request with another: guesses would otherwise bypass that budget.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_PASSWORD_CALLERS_H
#define CONSENS_ENGINE_SERVICE_PASSWORD_CALLERS_H

#include "engine/service/logins.h"
#include "engine/service/pending/postponed.h"

enum { PASSWORDS_KNOWN_MAX = 8192 }; // pairs of an address and a name

struct password_callers {
    struct logins *logins;
    struct postponed *postponed;
    struct known_password *known; // NULL: no request has had a password
    uint64_t salt[2];
};

void password_callers_fini(struct password_callers *passwords);

/*
 * Takes a request with a CREDENTIAL_PASSWORD. True: it now has a login token, which is valid until
 * the next call, or no credential. False: it is postponed or refused.
 */
bool password_callers_replace(struct password_callers *passwords,
                              uint64_t client,
                              struct request *request);

/* For logins.on_own. The context is the struct password_callers. */
void password_callers_settle(void *context, const struct response *response);

/* Responds to a request that is POSTPONED_FOR_PASSWORD, and ends its login if that still waits. */
void password_callers_refuse(const struct password_callers *passwords,
                             const struct postponed_request *copy,
                             enum cs_status status);

#endif
