#include "node/run/routers.h"

#include "base/check.h"
#include "base/work.h"
#include "config/transport.h"
#include "protocol/wire/client_request.h"

#include <string.h>

static void on_request(void *context, uint64_t client, struct request *request)
{
    struct engine *engine = context;
    const struct router *router = engine->routers[router_number_of(client)];
    service_on_request(engine->service, client, request,
                       router_arrival_us(router) / 1000);
}

static enum zap_verdict
identify(void *context, const struct caller *caller, uint64_t *mark)
{
    const struct engine *engine = context;
    enum service_verdict verdict = service_identify(engine->service, caller, mark);
    if (verdict == SERVICE_UNDECIDED) {
        return ZAP_DEFER;
    }
    return verdict == SERVICE_KNOWN ? ZAP_ADMIT : ZAP_REFUSE;
}

static struct router_handler handler_of(struct engine *engine)
{
    return (struct router_handler){.context = engine,
                                   .take = on_request,
                                   .identify = identify};
}

/* `own` holds the settings that differ between the routers; this adds the common ones. */
static bool open_router(struct engine *engine,
                        void *zmq_context,
                        struct router_settings own,
                        struct error *out_error)
{
    const struct settings *settings = engine->settings;
    if (own.endpoint[0] == '\0') {
        return true;
    }
    own.key_bytes_max = settings->limit_key_bytes;
    own.value_bytes_max = settings->limit_value_bytes;
    own.durability = settings_durability_word(settings->log_durability);
    own.traffic = &engine->traffic;
    struct router *router =
        router_open(zmq_context, &own, out_error->text, sizeof out_error->text);
    engine->routers[own.number] = router;
    return router != nullptr;
}

enum engine_exit
routers_open(struct engine *engine, void *zmq_context, struct error *out_error)
{
    const struct settings *settings = engine->settings;
    const struct settings_node *own = &settings->nodes[settings->node_index];
    const struct router_settings http = {.number = ENGINE_ROUTER_HTTP,
                                         .endpoint = CLIENT_INNER_ENDPOINT,
                                         .is_inner = true};
    struct router_settings clients = {.number = ENGINE_ROUTER_CLIENTS,
                                      .endpoint = own->client};
    struct router_settings secure = {.number = ENGINE_ROUTER_SECURE,
                                     .endpoint = own->client_secure,
                                     .curve = {.zap = engine->zap,
                                               .port = CURVE_PORT_CLIENT_SECURE,
                                               .handler = handler_of(engine)}};
    if (settings->keyring != nullptr) {
        const struct curve_pair pair =
            secret_port_pair(&engine->security.secrets.lines[0]);
        memcpy(secure.curve.secret_key, pair.secret_key, CURVE_KEY_BYTES);
    } else {
        secure.endpoint = ""; // without a secret, it could only be plain
    }
    if (transport_is_https(settings) && own->client[0] != '\0') {
        CHECK(settings->keyring != nullptr);
        clients.curve = secure.curve;
        clients.curve.port = CURVE_PORT_CLIENT;
    }
    if (!open_router(engine, zmq_context, clients, out_error) ||
        !open_router(engine, zmq_context, secure, out_error)) {
        return ENGINE_EXIT_PORT_BUSY;
    }
    bool is_open = open_router(engine, zmq_context, http, out_error);
    return is_open ? ENGINE_EXIT_OK : ENGINE_EXIT_OS_ERROR;
}

void routers_leave(struct engine *engine)
{
    if (engine->routers[ENGINE_ROUTER_HTTP] != nullptr) { // its last bundle
        router_tick(engine->routers[ENGINE_ROUTER_HTTP], 0);
    }
    router_close(&engine->routers[ENGINE_ROUTER_CLIENTS]);
    router_close(&engine->routers[ENGINE_ROUTER_SECURE]);
}

void routers_close(struct engine *engine)
{
    for (uint32_t i = 0; i < ROUTERS_MAX; i++) {
        router_close(&engine->routers[i]);
    }
}

static bool has_monitor(const struct engine *engine, uint32_t number)
{
    return engine->routers[number] != nullptr && number != ENGINE_ROUTER_HTTP;
}

void routers_add_to_poll_set(struct engine *engine)
{
    struct engine_input *input = &engine->input;
    for (uint32_t i = 0; i < ROUTERS_MAX; i++) {
        struct router *router = engine->routers[i];
        if (router != nullptr) {
            input->routers[i] = poll_set_add_socket(&input->set, router_socket(router));
        }
        if (has_monitor(engine, i)) {
            input->router_monitors[i] =
                poll_set_add_socket(&input->set, router_monitor_socket(router));
        }
    }
}

bool routers_have_remainders(const struct engine *engine)
{
    for (uint32_t i = 0; i < ROUTERS_MAX; i++) {
        if (engine->routers[i] != nullptr && router_has_remainders(engine->routers[i])) {
            return true;
        }
    }
    return false;
}

uint64_t routers_next_turn_ms(const struct engine *engine)
{
    uint64_t next_ms = routers_have_remainders(engine) ? 0 : UINT64_MAX;
    for (uint32_t i = 0; i < ROUTERS_MAX; i++) {
        const struct router *router = engine->routers[i];
        if (router != nullptr && router_next_tick_ms(router) < next_ms) {
            next_ms = router_next_tick_ms(router);
        }
    }
    return next_ms;
}

void routers_read_monitors(struct engine *engine)
{
    const struct engine_input *input = &engine->input;
    const struct router_handler handler = handler_of(engine);
    for (uint32_t i = 0; i < ROUTERS_MAX; i++) {
        if (has_monitor(engine, i) &&
            poll_set_is_ready(&input->set, input->router_monitors[i])) {
            router_read_monitor(engine->routers[i], &handler);
        }
    }
}

static void drain_router(struct router *router, const struct router_handler *handler)
{
    uint32_t work = 0;
    uint32_t more = 0;
    while (work < WORK_OF_TURN && (more = router_receive(router, handler)) > 0) {
        work += more;
    }
}

/* Each router has its own limit, so none starves another. */
void routers_receive(struct engine *engine)
{
    const struct engine_input *input = &engine->input;
    const struct router_handler handler = handler_of(engine);
    for (uint32_t i = 0; i < ROUTERS_MAX; i++) {
        if (engine->routers[i] == nullptr) {
            continue;
        }
        router_resume(engine->routers[i], &handler);
        if (poll_set_is_ready(&input->set, input->routers[i])) {
            drain_router(engine->routers[i], &handler);
        }
    }
}

void routers_tick(struct engine *engine, uint64_t now_ms)
{
    for (uint32_t i = 0; i < ROUTERS_MAX; i++) {
        if (engine->routers[i] != nullptr) {
            router_tick(engine->routers[i], now_ms);
        }
    }
}

void routers_note_revocation(struct engine *engine)
{
    for (uint32_t i = 0; i < ROUTERS_MAX; i++) {
        if (engine->routers[i] != nullptr) {
            router_note_revocation(engine->routers[i]);
        }
    }
}

void routers_follow_secret(struct engine *engine, uint64_t now_ms)
{
    const struct curve_pair pair = secret_port_pair(&engine->security.secrets.lines[0]);
    for (uint32_t i = 0; i < ROUTERS_MAX; i++) {
        if (engine->routers[i] != nullptr) {
            router_change_key(engine->routers[i], pair.secret_key, now_ms);
        }
    }
}
