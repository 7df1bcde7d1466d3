/*
 * host.h - protects the API against hostile web pages.
 *
 * In DNS rebinding, a page points its own domain at this node, and the browser then treats the node
 * as part of that site. So browsers are served only under host names that no third party can own.
 * Over TLS any name is safe, because the browser has found it in the node's certificate.
 *
 * Thread: any.
 */
#ifndef CONSENS_FRONT_REST_HOST_H
#define CONSENS_FRONT_REST_HOST_H

#include "front/rest/head.h"

/* `target_host` is from an absolute target, `names` from server/http/names. False: 400 or 403. */
bool host_check(const struct head *head,
                struct cs_view target_host,
                const char *names,
                struct refusal *refusal);

/*
 * Prevents cross-site request forgery: a browser sends a POST for any page without a preflight.
 * `is_admin`: refuse all pages, even those of this node. False: 403.
 */
bool host_check_post(const struct head *head, bool is_admin, struct refusal *refusal);

/* For a credential that the browser attaches by itself: refuses every cross-site request (403). */
bool host_check_ambient(const struct head *head, struct refusal *refusal);

#endif
