/*
 * probes.c - /health, /livez and /readyz with etcd's checks, options and bodies, so that existing
 * probes of load balancers and Kubernetes work.
 */
#include "etcd/gateway/probes.h"

#include "base/text.h"
#include "etcd/gateway/errors.h"
#include "protocol/wire/cluster.h"

struct check {
    const char *root;
    const char *name;  // in its path, and for `exclude`
    uint32_t problems; // with which it fails
    const char *reason;
};

// A node whose data differs halts, so data_corruption never fails. Neither does /livez: a restart
// does not help a node that is loading or has lost its quorum.
static const struct check CHECKS[] = {
    {"/health", "NOSPACE", PROBLEM_FULL, "ALARM NOSPACE"},
    {"/health", nullptr, PROBLEM_UNREADY, "RAFT NO LEADER"},
    {"/livez", "serializable_read", 0, nullptr},
    {"/readyz", "data_corruption", 0, nullptr},
    {"/readyz", "serializable_read", PROBLEM_UNREADABLE, "the node has not caught up"},
    {"/readyz", "linearizable_read", PROBLEM_UNREADY, "no leader"},
    {"/readyz", "non_learner", PROBLEM_NO_VOTE, "not supported for learner"},
};

enum { CHECK_COUNT = sizeof CHECKS / sizeof *CHECKS };

static bool has_value(struct cs_view query, const char *name, const char *wanted)
{
    struct cs_view value = {};
    struct cs_view key = {};
    while (text_take_part(&query, '&', &value)) {
        uint8_t decoded[32];
        size_t bytes = 0;
        if (text_take_part(&value, '=', &key) && view_is_text(key, name) &&
            text_decode_percent(value, decoded, sizeof decoded, &bytes) &&
            bytes <= sizeof decoded && view_is_text(view_of(decoded, bytes), wanted)) {
            return true;
        }
    }
    return false;
}

static bool is_excluded(const struct check *check, struct cs_view query)
{
    return (check->name != nullptr && has_value(query, "exclude", check->name)) ||
           (check->problems == PROBLEM_UNREADY &&
            has_value(query, "serializable", "true"));
}

// True if the path names this single check, as /readyz/linearizable_read does.
static bool is_path_of(const struct check *check, struct cs_view path)
{
    size_t bytes = strlen(check->root);
    return check->name != nullptr && strcmp(check->root, "/health") != 0 &&
           path.bytes > bytes && view_begins_with(path, view_of_text(check->root)) &&
           path.data[bytes] == '/' &&
           view_is_text(view_of(path.data + bytes + 1, path.bytes - bytes - 1),
                        check->name);
}

bool probes_find(struct cs_view path, struct cs_view query, struct health_probe *out)
{
    bool is_root = false;
    *out = (struct health_probe){.is_json = view_is_text(path, "/health"),
                                 .is_verbose = text_has_option(query, "verbose")};
    for (uint32_t i = 0; i < CHECK_COUNT; i++) {
        if (view_is_text(path, CHECKS[i].root)) {
            is_root = true;
            out->checks |= is_excluded(&CHECKS[i], query) ? 0 : 1u << i;
        } else if (is_path_of(&CHECKS[i], path)) {
            out->is_single = true;
            out->checks = 1u << i;
        }
    }
    return is_root || out->is_single;
}

// The cheapest call that answers the checks. NULL: none can fail, so the engine is not asked.
const struct etcd_method *probes_method_of(const struct health_probe *probe)
{
    uint32_t problems = 0;
    for (uint32_t i = 0; i < CHECK_COUNT; i++) {
        problems |= (probe->checks >> i & 1u) != 0 ? CHECKS[i].problems : 0;
    }
    return (problems & PROBLEM_UNREADY) != 0 ? &etcd_full_probe
           : problems != 0                   ? &etcd_local_probe
                                             : nullptr;
}

// True if the check counts for this probe. Unlike etcd's learners, a replica serves all requests,
// so /readyz does not ask for its vote.
static bool is_made(const struct health_probe *probe, uint32_t index, uint32_t problems)
{
    bool is_replica = (problems & (PROBLEM_NO_VOTE | PROBLEM_JOINING)) == PROBLEM_NO_VOTE;
    return (probe->checks >> index & 1u) != 0 &&
           (probe->is_single || !is_replica || CHECKS[index].problems != PROBLEM_NO_VOTE);
}

static void
put_lines(const struct health_probe *probe, uint32_t problems, struct cs_buffer *out)
{
    for (uint32_t i = 0; i < CHECK_COUNT; i++) {
        if (!is_made(probe, i, problems)) {
            continue;
        }
        if ((CHECKS[i].problems & problems) != 0) {
            text_format(out, "[-]%s failed: %s\n", CHECKS[i].name, CHECKS[i].reason);
        } else {
            text_format(out, "[+]%s ok\n", CHECKS[i].name);
        }
    }
}

// NULL: all checks pass.
static const char *find_reason(const struct health_probe *probe, uint32_t problems)
{
    for (uint32_t i = 0; i < CHECK_COUNT; i++) {
        if (is_made(probe, i, problems) && (CHECKS[i].problems & problems) != 0) {
            return CHECKS[i].reason;
        }
    }
    return nullptr;
}

struct http_reply
probes_reply(const struct health_probe *probe, uint32_t problems, struct cs_buffer *body)
{
    const char *reason = find_reason(probe, problems);
    if (probe->is_json) {
        text_append(body, reason == nullptr ? "{\"health\":\"true\",\"reason\":\""
                                            : "{\"health\":\"false\",\"reason\":\"");
        text_append(body, reason == nullptr ? "" : reason);
        text_append(body, "\"}");
    } else {
        if (reason != nullptr || probe->is_verbose) {
            put_lines(probe, problems, body);
        }
        text_append(body, reason == nullptr ? "ok\n" : "\n");
    }
    return (struct http_reply){
        .status = reason == nullptr ? 200 : 503,
        .content_fields = probe->is_json ? GATEWAY_JSON_FIELDS
                                         : "Content-Type: text/plain; charset=utf-8\r\n",
        .body = view_of_buffer(body)};
}
