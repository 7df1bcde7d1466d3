/*
 * authorizer.h - the one check of credentials and rights (U1). Every request passes it before the
 * service looks at a key.
 *
 *   credential --> known --> rights suffice --> served
 *        |           ^  +--> 403
 *        |           |
 *        +--> not in this node's state --> barrier passed: 401; too late or too many: 503
 *
 * A credential that this node's state lacks may be a token that was just created. It is unknown
 * only once a read barrier has passed that began after the request arrived (U2). Likewise,
 * a refusal for lack of a right is repeated after such a barrier, and only then is final (U9, U20).
 * An order, a brake and `top` are allowed only after one (U15).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_AUTHORIZER_H
#define CONSENS_ENGINE_SERVICE_AUTHORIZER_H

#include "engine/service/pending/barrier.h"
#include "engine/service/pending/postponed.h"

struct authorizer {
    const struct replica *replica;
    const struct service_settings *settings;
    struct responder *responder;
    struct barrier *barrier;
    struct callers *callers;
    struct audit *audit;
    struct postponed *postponed;
    struct branches_storage *storage; // scratch
    uint8_t
        stamped[USER_VALUE_BYTES_MAX]; // the value of the latest token_add or token_set
};

enum attempt {
    ATTEMPT_FIRST,
    ATTEMPT_CONFIRMED,   // a barrier has passed that began after the request arrived
    ATTEMPT_UNCONFIRMED, // the node has given up on that
};

/* Comes first. False: the node has never caught up, and postpones or refuses the request (U13). */
bool authorizer_can_check(struct authorizer *authorizer,
                          const struct requester *from,
                          const struct request *request,
                          enum attempt attempt);
/*
 * Returns true if the request may be served; command.user is then set, and `from`, which begins as
 * requester_of(), has the identity and audit entry. Otherwise the request is refused or postponed.
 */
bool authorizer_check(struct authorizer *authorizer,
                      struct requester *from,
                      struct request *request,
                      enum attempt attempt);
/* False while a postponed request must wait. CS_OK: check it again. */
bool authorizer_judge(const struct authorizer *authorizer,
                      const struct postponed_request *copy,
                      enum cs_status *out_status);
enum attempt authorizer_attempt_of(const struct authorizer *authorizer,
                                   const struct postponed_request *copy);
/* Ends a postponed request. Any status but CS_UNAUTHORIZED means that the node cannot know. */
void authorizer_refuse(struct authorizer *authorizer,
                       const struct postponed_request *copy,
                       enum cs_status status);

#endif
