/*
 * host.h - protects a front against hostile web pages.
 *
 * In DNS rebinding, a page points its own domain at this node, and the browser then treats the node
 * as part of that site. So browsers are served only under host names that no third party can own.
 * Over TLS any name is safe, because the browser has found it in a certificate.
 *
 * A proxy may rewrite Host and end TLS, so the checks prefer the fields that only the browser can
 * set: Origin, Referer and Sec-Fetch-Site. They never read X-Forwarded-*, which a page can forge.
 *
 * Thread: any.
 */
#ifndef CONSENS_NET_HTTP_HOST_H
#define CONSENS_NET_HTTP_HOST_H

#include "config/settings.h"
#include "net/http/http.h"
#include "net/http/refusal.h"

struct host_head {         // data is NULL if a field is absent
    struct cs_view target; // the host of an absolute target
    struct cs_view host;
    struct cs_view origin;
    struct cs_view referer;
    struct cs_view site; // Sec-Fetch-Site
    bool is_page; // X-Consens-Page: another origin would need a CORS preflight to send it
    bool may_be_browser; // a GET or HEAD with fields that every browser sends
    bool is_tls;
};

struct host_head host_head_of(const struct http_request *request);
/* The host and port that the client has stated, and the port that applies if it has stated none. */
struct cs_view host_of(const struct http_request *request);
uint32_t host_default_port(const struct http_request *request);

/*
 * Checks the name in a request with Origin or Sec-Fetch-Site. IP addresses, localhost and the
 * settings' own_hosts pass. False: 400 or 403.
 */
bool host_check(const struct host_head *head,
                const struct settings *settings,
                struct refusal *refusal);

/*
 * The same for a request without those fields, such as a page's GET over plain HTTP. Programs reach
 * a node on a network under names that it cannot know, so there only browsers are checked. Health
 * checks reveal no data, and skip this. False: 403.
 */
bool host_check_unmarked(const struct host_head *head,
                         const struct settings *settings,
                         struct refusal *refusal);

/*
 * Prevents cross-site request forgery: a browser sends a GET or a POST for any page without a
 * preflight. Refuses the pages of all other origins (403).
 */
bool host_check_origin(const struct host_head *head, struct refusal *refusal);

/* For a credential that the browser attaches by itself: refuses every cross-site request (403). */
bool host_check_ambient(const struct host_head *head, struct refusal *refusal);

#endif
