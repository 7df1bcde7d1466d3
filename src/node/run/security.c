#include "node/run/security.h"

#include "base/clock.h"
#include "net/crypto/keyring.h"
#include "net/handshake/refusals.h"
#include "node/run/routers.h"
#include "node/start/boot.h"

static_assert((int)SECRETS_MAX <= (int)SERVICE_ROOTS_MAX, "a root token for each");
static_assert((int)SECRET_FINGERPRINT_BYTES <= (int)NODE_STATS_FINGERPRINT_BYTES, "fits");

static void set_roots(struct service *service, const struct secrets *secrets)
{
    struct token_digests roots[SECRETS_MAX] = {};
    for (uint32_t i = 0; i < secrets->count; i++) {
        const struct token token = secret_root_token(&secrets->lines[i]);
        roots[i] = token_digests_of(&token);
    }
    service_set_roots(service, roots, secrets->count);
}

void security_update(struct engine *engine)
{
    struct security *security = &engine->security;
    struct keyring *keyring = engine->settings->keyring;
    if (keyring == nullptr ||
        !keyring_refresh(keyring, &security->generation, &security->secrets)) {
        return;
    }
    set_roots(engine->service, &security->secrets);
    routers_follow_secret(engine, clock_now_ms());
}

void security_describe(void *engine, struct security_stats *out)
{
    const struct engine *own = engine;
    const struct secrets *secrets = &own->security.secrets;
    out->secret_count = secrets->count;
    for (uint32_t i = 0; i < secrets->count; i++) {
        secret_fingerprint(&secrets->lines[i], out->fingerprints[i]);
    }
    if (own->settings->keyring != nullptr) {
        keyring_explain(own->settings->keyring,
                        &out->warnings[NODE_STATS_WARNING_SECRET]);
    }
    const struct cert_expiry_report *expiries = own->progress->expiries;
    for (uint32_t subject = 0; subject < CERT_EXPIRY_SUBJECTS; subject++) {
        cert_expiry_add_warnings(&expiries[subject], subject,
                                 &out->warnings[NODE_STATS_WARNING_CERTIFICATE]);
    }
    out->certificate_expiry_s = (uint64_t)expiries[CERT_EXPIRY_CERTIFICATE].until_s;
    out->client_ca_expiry_s = (uint64_t)expiries[CERT_EXPIRY_CLIENT_CA].until_s;
    out->client_handshakes_refused = refusals_count_all(CURVE_PORT_CLIENT) +
                                     refusals_count_all(CURVE_PORT_CLIENT_SECURE);
    out->peer_handshakes_refused = refusals_count_all(CURVE_PORT_PEER);
    if (own->peers != nullptr) {
        (void)peers_explain(own->peers, &out->warnings[NODE_STATS_WARNING_PEERS]);
    }
}
