/*
 * auth.h - keeps strangers out: callers whose credential is missing, or not known to be valid.
 *
 * The service checks every request that reaches it. This file asks it separately (`whoami`) where
 * that check would come too late or not at all: for a connection's first request, before a slow
 * body, a long poll or a watch, and before a page or an error of the front itself. It also
 * asks before a password that is new to the connection, whose check may have to wait. While
 * `whoami` is pending, a function here returns HTTP_STEP_LATER, and must be called again.
 *
 * Thread: a worker.
 */
#ifndef CONSENS_FRONT_REST_AUTH_H
#define CONSENS_FRONT_REST_AUTH_H

#include "front/rest/serve.h"

/*
 * Sets exchange->credential, trust and user, once the head has been examined. FAILED: the caller is
 * refused, which replaces any earlier refusal.
 */
enum http_step auth_check_head(struct exchange *exchange);

/* Whether the server must neither wait for the caller nor keep the connection. */
bool auth_is_stranger(const struct exchange *exchange);

/* Call before an error is sent. A stranger gets 401 instead of any other 4xx. Never DONE. */
enum http_step auth_review_refusal(struct exchange *exchange);

/* Call last. Removes the labels that a stranger may not see, and marks the reply. */
void auth_review_reply(struct exchange *exchange);

/* Call after every request. */
void auth_finish(struct exchange *exchange);

#endif
