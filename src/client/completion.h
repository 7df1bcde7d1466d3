/*
 * completion.h - ends calls, with a result that says no more than the client knows.
 *
 * A completed call waits in calls->completed, until calls_publish() hands it to its caller.
 *
 * Thread: the client's I/O thread.
 */
#ifndef CONSENS_CLIENT_COMPLETION_H
#define CONSENS_CLIENT_COMPLETION_H

#include "client/calls.h"

/* Ends a call without a result: it was cancelled, or it has opened a session. */
void complete_silently(struct calls *calls, struct consens_future *future);
/* Completes a caller's call with a node's result. */
void complete_with_result(struct calls *calls,
                          struct consens_future *future,
                          const struct response *response,
                          const struct link *link);
/* Takes ownership of the outcome. */
void complete(struct calls *calls,
              struct consens_future *future,
              struct outcome *outcome);
/* The response to a try of this write was lost, for the given reason. */
void complete_unknown(struct calls *calls,
                      struct consens_future *future,
                      const char *reason);
/* Copies a node's refusal. One for lack of a credential gets the credential's advice. */
struct outcome complete_copy_refusal(const struct calls *calls,
                                     const struct client_call *call,
                                     const struct response *response);
/* Completes a call with a refusal, or as unknown if an earlier try may have been applied. */
void complete_refused(struct calls *calls,
                      struct consens_future *future,
                      struct outcome *refusal);
/* Completes a call for which no connection could be opened with the client's credential. */
void complete_denied(struct calls *calls, struct consens_future *future);
void complete_at_deadline(struct calls *calls, struct consens_future *future);
/* No session can be opened: completes all calls that wait for one. */
void complete_waiting_for_session(struct calls *calls, const struct outcome *refusal);
/* Ends a call with the conflict that the survey has found. */
void complete_two_clusters(struct calls *calls, struct consens_future *future);
void complete_closed(struct calls *calls, struct consens_future *future);

#endif
