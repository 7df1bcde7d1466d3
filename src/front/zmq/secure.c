/*
 * secure.c - what a CURVE router does beyond a plain one: it admits keys, closes the connections of
 * revoked keys, and changes its own key.
 */
#include "base/extremes.h"
#include "base/log.h"
#include "base/socket.h"
#include "front/zmq/internal.h"
#include "front/zmq/senders.h"

#include <string.h>

enum {
    // Between the final responses and the end of their connections.
    REVOKED_GRACE_MS = 1000,
    REBIND_GRACE_MS = 250,
    REBIND_RETRY_MS = 10, // zmq_unbind() frees the port asynchronously
    REBIND_LOG_ATTEMPTS = 1000,
};

static struct caller caller_of_key(const uint8_t key[CURVE_KEY_BYTES])
{
    return (struct caller){.kind = CREDENTIAL_KEY,
                           .credential = view_of(key, CURVE_KEY_BYTES)};
}

static enum zap_verdict judge(void *context, struct zap_request *request)
{
    struct router *router = context;
    const struct router_handler *handler = &router->settings.curve.handler;
    const struct caller caller = caller_of_key(request->key);
    enum zap_verdict verdict =
        handler->identify(handler->context, &caller, &request->mark);
    if (verdict == ZAP_ADMIT) {
        router_read_monitor(router, handler); // which counts this connection
        senders_set_user_id(router, request);
    }
    return verdict;
}

void secure_open(struct router *router)
{
    const struct router_curve *curve = &router->settings.curve;
    router->preauth = preauth_limit_open(curve->port, router->settings.endpoint);
    zap_serve(curve->zap, curve->port, judge, router);
    zap_require(polled_use(&router->socket), curve->port, curve->secret_key);
}

void secure_close(struct router *router)
{
    if (router->preauth != nullptr) {
        zap_serve(router->settings.curve.zap, router->settings.curve.port, nullptr,
                  nullptr);
        preauth_limit_close(&router->preauth);
    }
}

/* ---- revocation ---- */

/* The key of a connection is known from its first message on. */
static bool has_known_key(const struct router *router,
                          const struct router_connection *connection)
{
    const struct router_handler *handler = &router->settings.curve.handler;
    const struct caller caller = caller_of_key(connection->key);
    return connection->has_key &&
           handler->identify(handler->context, &caller, nullptr) == ZAP_ADMIT;
}

void router_note_revocation(struct router *router)
{
    router->has_revocation = router_is_curve(router);
}

/* Dooms connections after a revocation, and closes those whose time has come. */
static void review_connections(struct router *router, uint64_t now_ms)
{
    router_read_monitor(router, &router->settings.curve.handler);
    const struct connections *connections = &router->clients.connections;
    router->close_at_ms = UINT64_MAX;
    for (uint32_t descriptor = 0; descriptor < connections->count; descriptor++) {
        struct router_connection *connection = &connections->table[descriptor];
        bool is_doomed = connection->close_at_ms != 0;
        if (!connection->is_open || !(is_doomed || router->has_revocation)) {
            continue;
        }
        if (has_known_key(router, connection)) {
            connection->close_at_ms = 0;
        } else if (!is_doomed) {
            connection->close_at_ms = now_ms + REVOKED_GRACE_MS;
        } else if (now_ms >= connection->close_at_ms) {
            connection->close_at_ms = 0;
            conn_monitor_shut_down(&router->monitor, (int)descriptor);
        }
        if (connection->close_at_ms != 0 &&
            connection->close_at_ms < router->close_at_ms) {
            router->close_at_ms = connection->close_at_ms;
        }
    }
    router->has_revocation = false;
}

/* ---- a new server key ---- */

void router_change_key(struct router *router,
                       const uint8_t secret_key[CURVE_KEY_BYTES],
                       uint64_t now_ms)
{
    struct router_curve *curve = &router->settings.curve;
    if (!router_is_curve(router) ||
        memcmp(curve->secret_key, secret_key, CURVE_KEY_BYTES) == 0) {
        return;
    }
    memcpy(curve->secret_key, secret_key, CURVE_KEY_BYTES);
    zap_require(polled_use(&router->socket), curve->port, secret_key);
    if (!router_is_rebinding(router)) {
        router->rebind_at_ms = now_ms + REBIND_GRACE_MS;
        router->rebind_count = 0;
        senders_dismiss_all(router, &curve->handler);
    }
}

/* A listener keeps the key that it was bound with, and its connections end with it. */
static void rebind(struct router *router, uint64_t now_ms)
{
    const struct router_curve *curve = &router->settings.curve;
    const char *endpoint = router->settings.endpoint;
    if (router->rebind_count++ == 0) {
        (void)zmq_unbind(polled_use(&router->socket), endpoint);
    }
    senders_end_connections(router, &curve->handler); // the monitor does not report these
    if (zmq_bind(polled_use(&router->socket), endpoint) == 0) {
        router->rebind_at_ms = UINT64_MAX;
        log_line(LOG_LEVEL_INFO, "event=server_key_changed port=%s",
                 curve_port_name(curve->port));
        return;
    }
    if (router->rebind_count % REBIND_LOG_ATTEMPTS == 0) {
        bind_error_format(curve_port_name(curve->port), endpoint, zmq_errno(),
                          router->error, sizeof router->error);
        log_line(LOG_LEVEL_ERROR, "event=port_closed meaning=\"%s\"", router->error);
    }
    router->rebind_at_ms = now_ms + REBIND_RETRY_MS;
}

uint64_t router_next_tick_ms(const struct router *router)
{
    return smaller(router->rebind_at_ms, router->close_at_ms);
}

void secure_tick(struct router *router, uint64_t now_ms)
{
    preauth_limit_review(router->preauth, now_ms);
    senders_cancel_orphans(router, &router->settings.curve.handler);
    if (router->has_revocation || now_ms >= router->close_at_ms) {
        review_connections(router, now_ms);
    }
    if (now_ms >= router->rebind_at_ms) {
        rebind(router, now_ms);
    }
}
