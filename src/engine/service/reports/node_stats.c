#include "engine/service/reports/node_stats.h"

#include "protocol/wire/exposition.h"

void node_stats_write_status(const struct security_stats *stats,
                             uint32_t security,
                             struct json *json)
{
    static const char *const WORDS[] = {
        [SERVICE_OPEN] = "open",
        [SERVICE_MIXED] = "mixed",
        [SERVICE_SECURE] = "secure",
    };
    json_put_text(json, "security", WORDS[security]);
    json_open_array(json, "secrets");
    for (uint32_t i = 0; i < stats->secret_count; i++) {
        json_put_text(json, nullptr, stats->fingerprints[i]);
    }
    json_close_array(json);
}

static void write_denials(const struct callers *callers, struct cs_buffer *out)
{
    static const char *const WORDS[DENIAL_KINDS] = {
        [DENIAL_MISSING] = "missing",     [DENIAL_UNKNOWN] = "unknown",
        [DENIAL_UNDECIDED] = "undecided", [DENIAL_REVOKED] = "revoked",
        [DENIAL_FORBIDDEN] = "forbidden",
    };
    struct metric refused =
        metric_of(out, "counter", "consens_access_refused_total",
                  "Requests refused because of their credential or its rights.");
    for (uint32_t kind = 0; kind < DENIAL_KINDS; kind++) {
        const struct metric_label reason[] = {{"reason", WORDS[kind]}, {}};
        metric_add(&refused, reason, callers->denials[kind]);
    }
}

void node_stats_write_metrics(const struct security_stats *stats,
                              const struct callers *callers,
                              struct cs_buffer *out)
{
    static const struct metric_label client[] = {{"port", "client"}, {}};
    static const struct metric_label peer[] = {{"port", "peer"}, {}};
    struct metric anonymous =
        metric_of(out, "counter", "consens_requests_without_credential_total",
                  "Requests that were admitted only because insecure is set.");
    struct metric handshakes =
        metric_of(out, "counter", "consens_handshakes_refused_total",
                  "CURVE handshakes that this node has refused.");
    write_denials(callers, out);
    metric_add(&anonymous, nullptr, callers->anonymous_count);
    metric_add(&handshakes, client, stats->client_handshakes_refused);
    metric_add(&handshakes, peer, stats->peer_handshakes_refused);
    if (stats->certificate_expiry_s != 0) {
        metric_write_gauge(out, "consens_certificate_expiry_timestamp_seconds",
                           "Unix time at which this node's certificate expires.",
                           stats->certificate_expiry_s);
    }
    if (stats->client_ca_expiry_s != 0) {
        metric_write_gauge(out, "consens_client_ca_expiry_timestamp_seconds",
                           "Unix time at which the CA of client certificates expires.",
                           stats->client_ca_expiry_s);
    }
}

void node_stats_write_audit(const struct security_stats *stats, struct cs_buffer *out)
{
    struct metric lost = metric_of(out, "counter", "consens_audit_lines_lost_total",
                                   "Lines of the audit log that stderr never got.");
    metric_add(&lost, nullptr, stats->audit_lost_count);
    metric_write_gauge(out, "consens_audit_lines_queued",
                       "Lines of the audit log that wait for stderr.",
                       stats->audit_queued_count);
}
