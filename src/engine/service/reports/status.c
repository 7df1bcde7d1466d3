#include "engine/service/reports/status.h"
#include "engine/service/reports/account_report.h"

#include "base/check.h"
#include "base/json.h"
#include "engine/kv/etcd.h"
#include "engine/paxos/member.h"
#include "engine/replica/peer_addresses.h"
#include "engine/service/members/advice.h"
#include "engine/service/members/member_set.h"
#include "engine/service/reports/endpoints.h"
#include "engine/service/reports/health.h"
#include "engine/service/reports/memory_report.h"
#include "engine/service/reports/share_report.h"
#include "engine/service/results/token_list.h"
#include "engine/wal/fields.h"
#include "protocol/wire/announcement.h"
#include "protocol/wire/traffic.h"

#include <stdio.h>

static const char *const DURABILITY_WORDS[] = {"sync", "interval", "none"};

/* ---- /-/status ---- */

static const char *role_word(const struct replica *replica)
{
    bool is_joining = paxos_config_of(replica_core(replica))->is_joining != 0;
    return is_joining ? "guest" : paxos_role_name(replica_view(replica)->role);
}

static void write_cluster_id(const struct replica *replica, struct json *json)
{
    struct paxos_id id = paxos_config_of(replica_core(replica))->cluster_id;
    json_put_text(json, "cluster_id", field_format_id(id).text);
}

static uint32_t generation_of(const struct replica *replica)
{
    return paxos_latest_of(replica_core(replica))->generation;
}

static void write_identity(const struct status_facts *facts, struct json *json)
{
    const struct replica *replica = facts->replica;
    const struct paxos_config *config = paxos_config_of(replica_core(replica));
    const struct service_settings *settings = facts->settings;
    json_put_text(json, "name",
                  settings->cluster_name != nullptr ? settings->cluster_name : "");
    json_put_text(json, "node", replica_own_name(replica));
    json_put_u64(json, "seat", replica_settings_of(replica)->core.member_index);
    json_put_text(json, "role", role_word(replica));
    json_put_text(json, "leader", replica_leader_name(replica));
    write_cluster_id(replica, json);
    json_put_u64(json, "epoch", config->epoch);
    json_put_text(json, "version", settings->version);
    json_put_u64(json, "level", LEVEL_OWN);
    json_put_u64(json, "cluster_level", kv_level(replica_state(replica)));
}

static void write_progress(const struct replica *replica, struct json *json)
{
    const struct paxos_view *view = replica_view(replica);
    struct cs_digest digest = replica_digest(replica);
    char text[64];
    (void)snprintf(text, sizeof text, "%u.%u.%u", view->promised.epoch,
                   view->promised.round, view->promised.node);
    json_put_text(json, "ballot", text);
    json_put_u64(json, "revision", kv_revision(replica_state(replica)));
    json_put_u64(json, "length", view->length);
    json_put_u64(json, "durable", view->durable);
    json_put_u64(json, "decided", view->decided);
    json_put_u64(json, "applied", replica_applied(replica));
    uint64_t lag_ms = replica_lag_ms(replica);
    json_put_u64_or_null(json, "lag_ms", lag_ms != RESPONSE_LAG_UNKNOWN, lag_ms);
    json_put_u64(json, "keys", kv_item_count(replica_state(replica)));
    json_put_u64(json, "bytes", kv_bytes(replica_state(replica)));
    uint64_t bytes_max = replica_state_limit(replica).bytes_max;
    json_put_u64_or_null(json, "bytes_max", bytes_max != UINT64_MAX, bytes_max);
    (void)snprintf(text, sizeof text, "%016llx%016llx", (unsigned long long)digest.high,
                   (unsigned long long)digest.low);
    json_put_text(json, "state_digest", text);
}

static void write_log(const struct status_facts *facts, struct json *json)
{
    const struct replica *replica = facts->replica;
    const struct service_settings *settings = facts->settings;
    const struct replica_stats *stats = replica_stats_of(replica);
    CHECK(settings->durability < sizeof DURABILITY_WORDS / sizeof DURABILITY_WORDS[0]);
    json_put_text(json, "durability", DURABILITY_WORDS[settings->durability]);
    if (settings->log_io != SERVICE_IO_UNKNOWN) {
        json_put_bool(json, "direct_io", settings->log_io == SERVICE_IO_DIRECT);
    }
    json_put_bool(json, "disk_has_room",
                  replica_storage_of(replica).space_error == nullptr);
    json_put_u64(json, "requests_waiting", facts->requests_waiting);
    json_put_u64(json, "watches", facts->watches);
    json_put_u64(json, "writes_applied", stats->writes_applied);
    json_put_u64(json, "batches_applied", stats->batches_applied);
    json_put_u64(json, "reads_answered", facts->reads_answered);
    json_put_u64(json, "requests_refused", facts->requests_refused);
    json_put_u64(json, "frames_dropped", stats->frames_dropped);
    json_put_u64(json, "slots_repaired", stats->slots_repaired);
    json_put_u64(json, "entries_replaced", stats->entries_replaced);
}

/* A nested object, so that `consens status` prints it on one line. */
static void write_disk(const struct status_facts *facts, struct json *json)
{
    const struct replica *replica = facts->replica;
    const struct progress *progress = facts->settings->progress;
    const struct replica_storage storage = replica_storage_of(replica);
    bool exists = storage.snapshot_slot != 0;
    json_open_object(json, "disk");
    json_put_u64_or_null(json, "log_bytes", progress != nullptr,
                         progress != nullptr ? atomic_load(&progress->log_bytes) : 0);
    json_put_u64(json, "log_first_slot", storage.log_first_slot);
    json_put_u64(json, "log_bytes_since_snapshot", storage.log_bytes);
    json_put_u64_or_null(json, "snapshot_slot", exists, storage.snapshot_slot);
    json_put_u64_or_null(json, "snapshot_bytes", storage.snapshot_bytes != 0,
                         storage.snapshot_bytes);
    json_put_u64_or_null(json, "snapshot_age_ms", storage.snapshot_ms != 0,
                         replica_now_ms(replica) - storage.snapshot_ms);
    json_put_bool(json, "saving", storage.is_saving);
    json_put_u64_or_null(json, "used_bytes", storage.capacity_bytes != 0,
                         storage.used_bytes);
    json_close_object(json);
}

static bool is_heard(const struct replica *replica, uint32_t member)
{
    return member == replica_settings_of(replica)->core.member_index ||
           (replica_view(replica)->heard_mask & (1u << member)) != 0;
}

static void write_members(const struct overview *overview, struct json *json)
{
    const struct replica *replica = overview->replica;
    uint32_t own = replica_settings_of(replica)->core.member_index;
    json_put_text(json, "membership", member_kind_word(replica, own));
    json_put_u64(json, "generation", generation_of(replica));
    json_open_array(json, "members");
    MEMBER_SET_FOREACH(member, member_set_of_members(replica))
    {
        json_open_object(json, nullptr);
        json_put_text(json, "name", replica_name(replica, member));
        json_put_bool(json, "heard", is_heard(replica, member));
        json_close_object(json);
    }
    json_close_array(json);
    json_put_u64(json, "quorum",
                 paxos_quorum_accept(mask_count(replica_view(replica)->voters)));
    json_put_u64(json, "failures_tolerated", overview->tolerated);
}

static void write_assessment(const struct status_facts *facts, struct json *json)
{
    const struct overview *overview = facts->overview;
    struct error summary = {};
    struct error recovery = {};
    uint32_t count = overview_write_warnings(overview, facts->warnings,
                                             facts->settings->glossary, json);
    json_put_text(json, "health", overview_summarize(overview, count, &summary));
    json_put_text(json, "summary", summary.text);
    overview_write_findings(overview, json);
    json_put_u64_or_null(json, "backup_age_ms", overview->knows_backup,
                         overview->backup_age_ms);
    if (replica_lacks_quorum(facts->replica) &&
        advice_add_recovery(facts->replica, &recovery)) {
        json_put_text(json, "recovery", recovery.text);
    }
}

static enum cs_status respond_status(const struct status_facts *facts,
                                     struct cs_buffer *text)
{
    struct json json = json_over(text);
    json_open_object(&json, nullptr);
    write_identity(facts, &json);
    node_stats_write_status(facts->stats, facts->settings->security, &json);
    write_progress(facts->replica, &json);
    write_log(facts, &json);
    write_disk(facts, &json);
    history_misses_write_status(facts->misses, facts->replica, &json);
    if (!facts->stats->hides_users) {
        history_misses_write_cutter(facts->misses, facts->replica, &json);
        share_report_write_status(facts->replica, &json);
    }
    memory_report_write_status(&json);
    write_members(facts->overview, &json);
    write_assessment(facts, &json);
    json_close_object(&json);
    return CS_OK;
}

/* ---- /-/members ---- */

/* NULL if the member is reachable but has not reported its state yet. */
static const char *member_role(const struct replica *replica,
                               uint32_t member_index,
                               const struct paxos_member *member)
{
    if (member_index == replica_settings_of(replica)->core.member_index) {
        return replica_view(replica)->lost_first != 0 ? "abstaining" : role_word(replica);
    }
    if (!is_heard(replica, member_index)) {
        return "unheard";
    }
    if (member->is_joining) {
        return "guest";
    }
    if (member_index == replica_view(replica)->leader_index) {
        return "leader";
    }
    if (!member->is_known) {
        return nullptr;
    }
    return member->abstains ? "abstaining" : member->is_recovering ? "gated" : "follower";
}

static void write_address(struct json *json, const char *field, const char *address)
{
    json_put_text(json, field, address[0] != '\0' ? address : nullptr);
}

static void
write_member(const struct status_facts *facts, uint32_t member_index, struct json *json)
{
    const struct replica *replica = facts->replica;
    const struct member_info *info = replica_member_info(replica, member_index);
    const char *dialed = replica_address_book(replica)->dialed[member_index];
    const struct paxos_member member =
        paxos_member_of(replica_core(replica), member_index);
    bool is_silent = !is_heard(replica, member_index);
    bool is_known = member.is_known && !member.is_joining;
    uint64_t now_ms = replica_now_ms(replica);
    json_open_object(json, nullptr);
    json_put_text(json, "name", replica_name(replica, member_index));
    json_put_u64(json, "seat", member_index);
    json_put_text(json, "role", member_role(replica, member_index, &member));
    write_address(json, "address", dialed[0] != '\0' ? dialed : info->peer);
    json_put_u64_or_null(json, "durable", is_known, member.durable);
    json_put_u64_or_null(json, "decided", is_known, member.decided);
    json_put_u64_or_null(json, "behind", is_known && !is_silent && member.has_behind,
                         member.behind);
    json_put_u64_or_null(json, "unheard_ms", is_silent,
                         now_ms > member.heard_ms ? now_ms - member.heard_ms : 0);
    json_put_u64_or_null(json, "round_trip_ms", member.is_answering,
                         member.round_trip_ms);
    json_put_u64_or_null(json, "level", is_known, member.level);
    json_put_text(json, "version",
                  mask_has(facts->overview->known, member_index)
                      ? facts->overview->reports[member_index].release
                      : nullptr);
    write_address(json, "url", info->http);
    const struct announcement urls = announcement_unpack(kv_url_of(
        replica_state(replica), view_of_text(replica_name(replica, member_index))));
    if (urls.etcd.bytes > 0) {
        json_put_string(json, "etcd_url", urls.etcd);
    }
    write_address(json, "client", info->client);
    write_address(json, "client_secure", info->secure);
    write_address(json, "peer", replica_peer_address(replica, member_index));
    json_put_text(json, "membership", member_kind_word(replica, member_index));
    overview_write_member(facts->overview, member_index, json);
    json_close_object(json);
}

static enum cs_status respond_members(const struct status_facts *facts,
                                      struct cs_buffer *text)
{
    const struct replica *replica = facts->replica;
    struct json json = json_over(text);
    json_open_object(&json, nullptr);
    json_put_text(&json, "node", replica_own_name(replica));
    json_put_text(&json, "leader", replica_leader_name(replica));
    json_open_array(&json, "members");
    MEMBER_SET_FOREACH(member, member_set_of_members(replica))
    {
        write_member(facts, member, &json);
    }
    json_close_array(&json);
    write_cluster_id(replica, &json);
    json_put_u64(&json, "level", kv_level(replica_state(replica)));
    json_put_u64(&json, "generation", generation_of(replica));
    json_put_bool(&json, "restored", replica_settings_of(replica)->core.is_restored);
    if (facts->settings->realm != nullptr && facts->settings->realm[0] != '\0') {
        json_put_text(&json, "realm", facts->settings->realm);
    }
    json_close_object(&json);
    return CS_OK;
}

/* ---- /-/metrics; the HTTP thread adds the process metrics ---- */

static void write_health(const struct status_facts *facts, struct cs_buffer *out)
{
    metric_write_gauge(out, "consens_ready",
                       "1 if this node can serve writes and linearizable reads.",
                       health_is_ready(facts->replica));
    metric_write_gauge(out, "consens_warnings",
                       "Number of kinds of warnings on this node.", facts->warning_count);
    metric_write_gauge(out, "consens_failures_tolerated",
                       "Number of additional voters that can fail before writes stop.",
                       facts->overview->tolerated);
    metric_write_gauge(out, "consens_brakes", "Number of brakes on callers.",
                       facts->brakes);
}

static void write_state(const struct status_facts *facts, struct cs_buffer *out)
{
    const struct replica *replica = facts->replica;
    metric_write_gauge(out, "consens_is_leader", "1 if this node is the leader.",
                       replica_view(replica)->role == PAXOS_LEADER);
    metric_write_gauge(out, "consens_keys", "Number of keys in the store.",
                       kv_item_count(replica_state(replica)));
    metric_write_gauge(out, "consens_state_bytes",
                       "Memory used by all keys and values, including overhead.",
                       kv_bytes(replica_state(replica)));
    uint64_t bytes_max = replica_state_limit(replica).bytes_max;
    if (bytes_max != UINT64_MAX) {
        metric_write_gauge(
            out, "consens_state_bytes_max",
            "Quota for consens_state_bytes: the smallest memory or disk limit among "
            "the reachable voters.",
            bytes_max);
    }
    metric_write_gauge(out, "consens_disk_has_room",
                       "0 while this node lacks disk space.",
                       replica_storage_of(replica).space_error == nullptr);
    metric_write_gauge(out, "consens_log_slots",
                       "Length of the log in slots. Each holds a batch of writes.",
                       replica_view(replica)->length);
    metric_write_gauge(out, "consens_requests_waiting", "Number of pending requests.",
                       facts->requests_waiting);
    metric_write_gauge(out, "consens_watches", "Number of open watches.", facts->watches);
}

static void write_snapshots(const struct replica *replica, struct cs_buffer *out)
{
    const struct replica_storage storage = replica_storage_of(replica);
    struct metric count = metric_of(out, "counter", "consens_snapshots_total",
                                    "Number of snapshots that this node has taken.");
    struct metric age = metric_of(out, "gauge", "consens_snapshot_age_seconds",
                                  "Time since the latest snapshot was completed.");
    metric_write_gauge(out, "consens_log_first_slot", "First slot in the log on disk.",
                       storage.log_first_slot);
    metric_write_gauge(out, "consens_log_bytes_since_snapshot",
                       "Bytes written to the log since the latest snapshot was started.",
                       storage.log_bytes);
    metric_write_gauge(out, "consens_snapshot_slot",
                       "Last slot of the latest snapshot, or 0 if there is none.",
                       storage.snapshot_slot);
    if (storage.snapshot_bytes != 0) {
        metric_write_gauge(out, "consens_snapshot_bytes", "Size of the latest snapshot.",
                           storage.snapshot_bytes);
    }
    if (storage.capacity_bytes != 0) {
        metric_write_gauge(out, "consens_disk_used_bytes",
                           "Disk space of this node's files, with the reserved space.",
                           storage.used_bytes);
    }
    metric_write_gauge(out, "consens_saving", "1 while a snapshot is being written.",
                       storage.is_saving);
    metric_add(&count, nullptr, replica_stats_of(replica)->snapshots);
    if (storage.snapshot_ms != 0) {
        metric_add_us(&age, nullptr,
                      (replica_now_ms(replica) - storage.snapshot_ms) * 1000);
    }
}

static void write_lag(const struct replica *replica, struct cs_buffer *out)
{
    struct metric lag =
        metric_of(out, "gauge", "consens_lag_seconds",
                  "This node has every write that was acknowledged longer ago.");
    uint64_t lag_ms = replica_lag_ms(replica);
    if (lag_ms != RESPONSE_LAG_UNKNOWN) {
        metric_add_us(&lag, nullptr, lag_ms * 1000);
    }
}

static void write_memberships(const struct replica *replica, struct cs_buffer *out)
{
    struct metric info = metric_of(out, "gauge", "consens_member_info",
                                   "1 for each member: a voter, a learner or a replica.");
    MEMBER_SET_FOREACH(member, member_set_of_members(replica))
    {
        const struct metric_label labels[] = {
            {"member", replica_name(replica, member)},
            {"membership", member_kind_word(replica, member)},
            {},
        };
        metric_add(&info, labels, 1);
    }
    metric_write_gauge(out, "consens_members_generation",
                       "Rises with each change of members.", generation_of(replica));
}

static void write_peers(const struct replica *replica, struct cs_buffer *out)
{
    struct metric heard = metric_of(out, "gauge", "consens_peer_heard",
                                    "1 if this node is in contact with the peer.");
    MEMBER_SET_FOREACH(member, member_set_of_peers(replica))
    {
        const struct metric_label peer[] = {{"peer", replica_name(replica, member)}, {}};
        metric_add(&heard, peer, is_heard(replica, member));
    }
}

static void write_peers_lag(const struct replica *replica, struct cs_buffer *out)
{
    struct metric lag =
        metric_of(out, "gauge", "consens_peer_lag_slots",
                  "Number of committed slots that the peer lacks, as last reported.");
    MEMBER_SET_FOREACH(member_index, member_set_of_peers(replica))
    {
        const struct metric_label peer[] = {{"peer", replica_name(replica, member_index)},
                                            {}};
        const struct paxos_member member =
            paxos_member_of(replica_core(replica), member_index);
        if (member.is_known && !member.is_joining && member.has_behind) {
            metric_add(&lag, peer, member.behind);
        }
    }
}

static void write_requests(const struct traffic *traffic, struct cs_buffer *out)
{
    struct metric requests =
        metric_of(out, "counter", "consens_requests_total",
                  "Requests processed, from both HTTP and the client port, by code.");
    for (uint32_t operation = 0; operation < OP_NUMBERS; operation++) {
        const struct op_row *row = op_row_of(operation);
        for (uint32_t status = 0; status < CS_STATUS_COUNT; status++) {
            const struct metric_label labels[] = {
                {"operation", op_exists(operation) ? row->word : "unreadable"},
                {"code", status_word((enum cs_status)status)},
                {},
            };
            if (traffic->answers[operation][status] > 0) {
                metric_add(&requests, labels, traffic->answers[operation][status]);
            }
        }
    }
}

/* Its series exist from the start, so rate() also sees the first failures. */
static void write_outcomes(const struct traffic *traffic, struct cs_buffer *out)
{
    static const struct metric_label served[] = {{"outcome", "served"}, {}};
    static const struct metric_label refused[] = {{"outcome", "refused"}, {}};
    static const struct metric_label unknown[] = {{"outcome", "unknown"}, {}};
    const struct traffic_sum sum = traffic_sum_of(traffic);
    struct metric outcomes =
        metric_of(out, "counter", "consens_request_outcomes_total",
                  "Requests for keys and leases on all interfaces, by outcome.");
    metric_add(&outcomes, served, sum.reads + sum.writes + sum.transactions);
    metric_add(&outcomes, refused, sum.refused);
    metric_add(&outcomes, unknown, sum.unknown);
}

static void write_durations(const struct traffic *traffic, struct cs_buffer *out)
{
    static const uint32_t TIMED[] = {OP_GET, OP_PUT,  OP_DELETE,
                                     OP_TXN, OP_LIST, OP_CLEAR};
    struct metric requests =
        metric_of(out, "histogram", "consens_request_duration_seconds",
                  "Time from a served request's arrival at the store to its response.");
    for (size_t i = 0; i < sizeof TIMED / sizeof *TIMED; i++) {
        const struct metric_label labels[] = {{"operation", op_row_of(TIMED[i])->word},
                                              {}};
        metric_add_timings(&requests, labels, &traffic->timings[TIMED[i]]);
    }
}

static enum cs_status respond_metrics(const struct status_facts *facts,
                                      struct cs_buffer *out)
{
    const struct replica *replica = facts->replica;
    const struct traffic *traffic = facts->settings->traffic;
    struct metric syncs = metric_of(out, "histogram", "consens_log_sync_duration_seconds",
                                    "Time to write a block of the log and sync it.");
    write_health(facts, out);
    write_state(facts, out);
    memory_report_write_metrics(out);
    write_snapshots(replica, out);
    history_misses_write_metrics(facts->misses, replica, out);
    history_misses_write_cut_metric(facts->misses, replica, facts->stats->hides_users,
                                    out);
    if (!facts->stats->hides_users) {
        share_report_write_metrics(replica_state(replica), out);
    }
    write_lag(replica, out);
    write_memberships(replica, out);
    overview_write_metrics(facts->overview, out);
    write_peers(replica, out);
    write_peers_lag(replica, out);
    metric_add_timings(&syncs, nullptr, &replica_stats_of(replica)->syncs);
    node_stats_write_audit(facts->stats, out);
    if (facts->settings->security != SERVICE_OPEN) {
        node_stats_write_metrics(facts->stats, facts->callers, out);
        metric_write_gauge(out, "consens_requests_without_credential_open",
                           "Watches and waiting requests that have no credential.",
                           facts->anonymous_open);
    }
    if (traffic != nullptr) {
        write_requests(traffic, out);
        write_outcomes(traffic, out);
        write_durations(traffic, out);
    }
    return CS_OK;
}

/* ---- /-/whoami, /-/ready, and the dispatch ---- */

static enum cs_status respond_whoami(const struct status_facts *facts,
                                     struct cs_buffer *text)
{
    struct json json = json_over(text);
    if (facts->user->account != nullptr) {
        account_report_write(replica_state(facts->replica), facts->user->account, &json);
    } else {
        token_list_put_one(&json, replica_state(facts->replica), facts->user);
    }
    buffer_append(text, "\n", 1);
    return CS_OK;
}

/* The check of the caller is all that it does. */
static enum cs_status respond_permit(const struct status_facts *facts,
                                     struct cs_buffer *text)
{
    (void)facts;
    (void)text;
    return CS_OK;
}

static enum cs_status respond_ready(const struct status_facts *facts,
                                    struct cs_buffer *text)
{
    struct error why = {};
    enum cs_status status = health_probe(facts->replica, &why);
    buffer_append(text, why.text, strlen(why.text));
    return status;
}

static enum cs_status respond_endpoints(const struct status_facts *facts,
                                        struct cs_buffer *out)
{
    const struct progress *progress = facts->settings->progress;
    endpoints_write_report(facts->replica,
                           progress != nullptr ? progress->process_tag : 0, out);
    return CS_OK;
}

enum cs_status
status_write(const struct status_facts *facts, uint32_t operation, struct cs_buffer *out)
{
    static enum cs_status (*const HANDLERS[OP_NUMBERS])(const struct status_facts *,
                                                        struct cs_buffer *) = {
#define X(NAME, name, ...) [OP_##NAME] = respond_##name,
        LOCAL_OPS(X)
#undef X
            [OP_WHOAMI] = respond_whoami,
        [OP_PERMIT] = respond_permit,
        [OP_ENDPOINTS] = respond_endpoints,
    };
    return HANDLERS[operation](facts, out);
}
