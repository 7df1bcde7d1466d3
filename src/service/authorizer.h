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
 * only once a read barrier has passed that began after the request arrived (U2).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_AUTHORIZER_H
#define CONSENS_SERVICE_AUTHORIZER_H

#include "service/barrier.h"
#include "service/undecided.h"

struct authorizer {
    const struct replica *replica;
    const struct service_settings *settings;
    struct responder *responder;
    struct barrier *barrier;
    struct callers *callers;
    struct audit *audit;
    struct undecided undecided;
    struct branches_storage *storage; // scratch
};

/*
 * Returns true if the request may be served; command.user is then set, and `from`, which begins as
 * requester_of(), has the identity and audit entry. Otherwise the request is refused or undecided.
 */
bool authorizer_check(struct authorizer *authorizer,
                      struct requester *from,
                      struct request *request);
/*
 * Refuses the undecided requests whose time has come, until it finds one whose user has appeared.
 * The caller checks that one again, and frees it. NULL: there is none.
 */
struct undecided_request *authorizer_take_known(struct authorizer *authorizer);
/* Does nothing unless that request is undecided. */
void authorizer_cancel(struct authorizer *authorizer, uint64_t client, uint64_t ticket);
/* The time of the next scheduled work; UINT64_MAX: none. */
uint64_t authorizer_next_ms(const struct authorizer *authorizer);

#endif
