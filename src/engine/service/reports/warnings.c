/* warnings.c - the warnings of /-/status. */
#include "base/check.h"
#include "base/plural.h"
#include "engine/kv/response_limit.h"
#include "engine/paxos/member.h"
#include "engine/paxos/member_health.h"
#include "engine/paxos/sync_times.h"
#include "engine/paxos/timers.h"
#include "engine/service/members/advice.h"
#include "engine/service/members/member_set.h"
#include "engine/service/pending/errors.h"
#include "engine/service/reports/health.h"
#include "engine/service/reports/memory_report.h"
#include "engine/service/reports/share_report.h"

enum {
    ROUND_TRIP_WARNING_MS = 500, // the election timers adapt up to this round trip
    GROWTH_WARNING_PART = 10,    // warn when a tenth of the quota is left
    ABSENCE_LONG_MS = 30 * 1000, // longer than the restart of a process
    MEBIBYTE = 1048576,
};

/* ---- each of these appends its warning and returns true, or appends nothing ---- */

/*
 * Most absences are restarts, so the advice begins with that, and none of it removes a member.
 * `cut` has the peers that other members reach. `other_release` explains those that are too old.
 */
static bool add_unreachable(const struct replica *replica,
                            const struct service_settings *settings,
                            uint32_t cut,
                            struct error *out)
{
    const char *own = replica_own_name(replica);
    uint32_t unheard = member_set_of_unheard(replica) & ~replica_too_old(replica);
    if (replica_lacks_quorum(replica) && replica_too_old(replica) == 0) {
        errors_add_no_quorum(replica, out);
        return true;
    }
    bool is_long = false;
    MEMBER_SET_FOREACH(member, unheard & ~cut)
    {
        is_long |=
            replica_now_ms(replica) >=
            paxos_member_of(replica_core(replica), member).heard_ms + ABSENCE_LONG_MS;
    }
    if (advice_add_names(replica, unheard & ~cut, out) > 0) {
        error_add(out,
                  " cannot be reached from %s. %sStart any node that is down; otherwise "
                  "check its log and the network",
                  own,
                  replica_view(replica)->role == PAXOS_FORMING
                      ? "A new cluster needs all of its nodes. "
                      : "");
    }
    if (is_long && health_is_ready(replica)) { // refilling a node needs a quorum
        error_add(out,
                  ". If its disk is lost, start it once with %s, which copies the "
                  "data from the others and overwrites none. If its machine is gone, see "
                  "members.md in the manuals",
                  settings->glossary != nullptr ? "initial-cluster-state=existing"
                                                : "--join");
    }
    MEMBER_SET_FOREACH(member, unheard & cut)
    {
        error_add(out, "%s" WARNING_LINK, out->text[0] != '\0' ? ". Also, " : "", own,
                  replica_name(replica, member));
    }
    return unheard != 0;
}

/* Appends what each of these members reports in its heartbeats, and the remedy. */
static void add_causes(const struct replica *replica, uint32_t members, struct error *out)
{
    MEMBER_SET_FOREACH(member, members)
    {
        // The member is heard, so only its first heartbeat can be missing.
        uint32_t problem = paxos_problem_of(replica_core(replica), member);
        const struct health_message *words = health_message_of(
            problem == PAXOS_PROBLEM_DOWN ? PAXOS_PROBLEM_STARTING : problem);
        error_add(out, ". %s %s. %s",
                  mask_count(members) == 1 ? "It" : replica_name(replica, member),
                  words->state, words->remedy);
    }
}

static bool add_learners(const struct replica *replica, struct error *out)
{
    const struct paxos_view *view = replica_view(replica);
    // A node that does not vote may not learn whether the others do.
    bool votes =
        mask_has(view->voter_mask, replica_settings_of(replica)->core.member_index);
    if (!votes || replica_lacks_quorum(replica) || !errors_add_learners(replica, out)) {
        return false;
    }
    add_causes(replica, view->voters & view->heard_mask & ~view->voter_mask, out);
    return true;
}

static bool add_stuck(const struct replica *replica, struct error *out)
{
    uint32_t stuck = paxos_stuck_voters(replica_core(replica));
    advice_add_members(replica, "", stuck, " cannot keep up with the committed writes",
                       out);
    add_causes(replica, stuck, out);
    return stuck != 0;
}

static bool add_slow_disk(const struct replica *replica, struct error *out)
{
    uint64_t sync_ms = paxos_slow_sync_ms(replica_core(replica));
    if (sync_ms > 0) {
        error_add(
            out,
            "the disk of %s is slow: a sync takes %llu ms, which can delay writes and "
            "elections. Check what else uses that disk, or move the data "
            "directory to a faster one",
            replica_own_name(replica), (unsigned long long)sync_ms);
    }
    return sync_ms > 0;
}

static bool add_slow_link(const struct replica *replica, struct error *out)
{
    MEMBER_SET_FOREACH(member, member_set_of_members(replica))
    {
        uint32_t trip_ms = paxos_member_of(replica_core(replica), member).round_trip_ms;
        if ((replica_view(replica)->heard_mask >> member & 1u) != 0 &&
            trip_ms > ROUND_TRIP_WARNING_MS &&
            trip_ms > replica_settings_of(replica)->core.stall_ms / 2) {
            error_add(out,
                      "the round trip from %s to %s takes %u ms, which can cause leader "
                      "changes and timeouts. Check that link, or set server/heartbeat to "
                      "%ums on all nodes",
                      replica_own_name(replica), replica_name(replica, member), trip_ms,
                      (unsigned)TIMERS_ROUND_MAX_MS);
            return true;
        }
    }
    return false;
}

static bool add_small_volume(const struct replica *replica, struct error *out)
{
    const struct replica_storage storage = replica_storage_of(replica);
    if (storage.capacity_bytes == 0 || storage.capacity_bytes >= storage.needed_bytes) {
        return false;
    }
    (void)error_set(
        out,
        "the disk has %llu MiB for this node, but two snapshots and three log segments "
        "(server/log/segment) need %llu MiB, so writes may be rejected. Enlarge the "
        "volume, or remove files outside the data directory",
        (unsigned long long)storage.capacity_bytes / MEBIBYTE,
        (unsigned long long)storage.needed_bytes / MEBIBYTE + 1);
    return true;
}

static bool add_confined(const struct replica *replica, struct error *out)
{
    uint64_t bytes_max = replica_storage_of(replica).confined_bytes;
    if (bytes_max == 0) {
        return false;
    }
    (void)error_set(
        out,
        "the disk is full. This node goes on in the space that it owns, while the data "
        "stays under %llu MiB. Free space or enlarge the volume. Do not delete files "
        "from the data directory",
        (unsigned long long)bytes_max / MEBIBYTE);
    return true;
}

/* A frame that this release cannot read does not show its sender. */
static bool
add_other_release(const struct replica *replica, uint32_t too_old, struct error *out)
{
    const char *reason = replica_other_release(replica);
    if (too_old == 0 && reason != nullptr) {
        error_add(out,
                  "messages from another node are rejected: %s. Run the same release on "
                  "all nodes",
                  reason);
        return true;
    }
    return errors_add_too_old(replica, too_old, out);
}

/* ---- the list ---- */

struct list {
    struct cs_buffer *texts;
    uint32_t count;
    struct error next; // scratch
};

/* Ignores NULL and "". */
static void warn(struct list *list, const char *name, const char *text)
{
    CHECK(list != nullptr);
    if (text != nullptr && text[0] != '\0') {
        buffer_append(list->texts, name, strlen(name) + 1);
        buffer_append(list->texts, text, strlen(text) + 1);
        list->count++;
    }
    list->next.text[0] = '\0';
}

#define WARN(list, name, ...)                                                            \
    ((void)error_set(&(list)->next, __VA_ARGS__), warn(list, name, (list)->next.text))

static void warn_of_cluster(const struct replica *replica, struct list *list)
{
    static const struct {
        const char *name;
        bool (*add)(const struct replica *, struct error *);
    } KINDS[] = {
        {"learners", add_learners},      {"stuck", add_stuck},
        {"delay", health_add_delay},     {"slow_disk", add_slow_disk},
        {"slow_link", add_slow_link},    {"repair", errors_add_repair},
        {"advice", advice_add},          {"clone", clones_add_running},
        {"address", clones_add_refused},
    };
    for (size_t i = 0; i < sizeof KINDS / sizeof KINDS[0]; i++) {
        warn(list, KINDS[i].name,
             KINDS[i].add(replica, &list->next) ? list->next.text : nullptr);
    }
    const char *vanished = replica_storage_of(replica).vanished;
    if (vanished != nullptr) {
        WARN(list, "vanished", WARNING_VANISHED, vanished);
    }
    const char *damage = replica_storage_of(replica).damage;
    if (damage != nullptr) {
        WARN(list, "snapshot_damaged",
             "%s. This node writes a new snapshot. Do not restart it until this warning "
             "disappears",
             damage);
    }
    struct error names = {};
    if (advice_add_names(replica, replica_differing(replica), &names) > 0) {
        WARN(list, "states_differ",
             "the state of %s differs from that of %s after the same writes: one of them "
             "returns wrong data. That node halts once a majority contradicts it, so "
             "start any nodes that are down. If none are down, keep the data directories "
             "and test the machines' memory",
             replica_own_name(replica), names.text);
    }
    uint32_t count = mask_count(replica_view(replica)->voters);
    // A learner that is about to vote makes the number odd, as when a member is replaced.
    uint32_t joining = replica_view(replica)->members & ~replica_view(replica)->voters &
                       ~paxos_latest_of(replica_core(replica))->replicas;
    if (count % 2 == 0 && joining == 0 &&
        paxos_config_of(replica_core(replica))->is_joining == 0) {
        WARN(list, "even_voters",
             "a cluster of %u %s tolerates %s, the same as a cluster of %u: "
             "use an odd number of %s",
             count, errors_voters_word(replica),
             plural_of(count - paxos_quorum_accept(count), "failure").text, count - 1,
             errors_voters_word(replica));
    }
}

static void warn_of_settings(const struct service_settings *settings, struct list *list)
{
    warn(list, "ports", settings->port_warning);
    if (settings->security == SERVICE_MIXED) {
        warn(list, "insecure",
             "insecure is set, so clients without a token can read and write all "
             "keys. Remove it and restart each node once "
             "consens_requests_without_credential_total has stopped rising and "
             "consens_requests_without_credential_open is 0");
    }
    if (settings->durability != WAL_SYNC) {
        warn(list, "durability",
             "durability is not sync: a power failure can lose acknowledged writes");
    }
    warn(list, "disk_type", settings->disk_warning);
    if (settings->log_io == SERVICE_IO_BUFFERED) {
        warn(list, "page_cache",
             "the log is written through the page cache: this file system has no "
             "direct I/O, so a failed write may go unnoticed");
    }
}

/* Appends how full the store is, and the remedy. */
static void add_quota(const struct replica *replica,
                      const struct security_stats *stats,
                      struct error *out)
{
    const struct state_limit limit = replica_state_limit(replica);
    error_add(out, "%s", limit.bytes_max != UINT64_MAX ? ": " : "");
    if (limit.bytes_max != UINT64_MAX && !errors_add_etcd_quota(replica, out)) {
        error_add(
            out,
            "the data takes %.1f of the %.1f MiB for which %s has %s. At that quota, "
            "writes that add data fail with 507. Delete keys, or %s there and on each "
            "node with the same limit",
            (double)kv_bytes(replica_state(replica)) / (double)MEBIBYTE,
            (double)limit.bytes_max / (double)MEBIBYTE,
            replica_name(replica, limit.member_index),
            limit.is_for_disk ? "disk space" : "memory",
            limit.is_for_disk ? "enlarge the volume" : "raise server/limits/memory");
    }
    errors_add_reserve(replica, out);
    if (!stats->hides_users) {
        share_report_add_fillers(replica, out);
    }
    // That command needs the ZeroMQ port, which a node that starts as etcd may lack.
    if (replica_member_info(replica, replica_settings_of(replica)->core.member_index)
            ->client[0] != '\0') {
        error_add(out, ". `consens ls --sizes` shows the size of each prefix");
    }
}

static void warn_of_space(const struct replica *replica,
                          const struct security_stats *stats,
                          struct list *list)
{
    const struct replica_storage storage = replica_storage_of(replica);
    uint64_t bytes = kv_bytes(replica_state(replica));
    if (storage.space_error != nullptr) {
        WARN(list, "disk_full",
             "this node %s: %s. Free space or enlarge the volume, and writes "
             "resume automatically. Do not delete files from the data directory",
             paxos_lacks_space(replica_core(replica))
                 ? "rejects new values"
                 : "sends its clients to other nodes once its log is full",
             storage.space_error);
    } else if (add_confined(replica, &list->next)) {
        warn(list, "disk_full", list->next.text);
    }
    warn(list, "small_volume",
         add_small_volume(replica, &list->next) ? list->next.text : nullptr);
    if (storage.snapshot_error != nullptr) {
        WARN(list, "snapshots",
             "a snapshot could not be written, so the log keeps growing: %s. This node "
             "retries automatically",
             storage.snapshot_error);
    }
    uint64_t bytes_max = replica_state_limit(replica).bytes_max;
    if (bytes >= bytes_max - bytes_max / GROWTH_WARNING_PART) {
        error_add(&list->next, "the store is nearly full");
        add_quota(replica, stats, &list->next);
        warn(list, "quota", list->next.text);
    }
    if (replica_lacks_room(replica)) {
        error_add(&list->next, "the store is out of space (alarm NOSPACE)");
        add_quota(replica, stats, &list->next);
        warn(list, "nospace", list->next.text);
    }
    const struct replica_settings *own = replica_settings_of(replica);
    if (!mask_has(replica_view(replica)->voters, own->core.member_index) &&
        own->state_bytes_max != 0 && bytes > own->state_bytes_max) {
        WARN(
            list, "learner_memory",
            "the data takes %llu bytes, more than the %llu of this node's "
            "server/limits/memory. Only voters limit writes, so this node may run out of "
            "memory, and cannot be promoted. Give it more memory",
            (unsigned long long)bytes, (unsigned long long)own->state_bytes_max);
    } else if (own->state_bytes_max != 0 && own->state_bytes_max < bytes &&
               own->state_bytes_max < bytes_max) {
        WARN(list, "learner_memory",
             "the data takes %llu bytes, more than the %llu of this node's "
             "server/limits/memory. The other voters go on writing, so this node may run "
             "out of memory. Give it more memory",
             (unsigned long long)bytes, (unsigned long long)own->state_bytes_max);
    }
}

static void warn_of_responses(const struct kv *kv, struct list *list)
{
    const struct response_use use = response_limit_survey(kv);
    if (use.is_nearly_full) {
        WARN(list, "idempotency",
             "the table of idempotency keys is nearly full: %.*s holds %llu of its %llu "
             "bytes. Whoever holds most gets 429 for new keys. Each response is stored "
             "for 5 minutes: use idempotency keys for fewer writes, delete keys if the "
             "store is nearly full, or give the nodes more memory",
             (int)use.team.bytes, (const char *)use.team.data,
             (unsigned long long)use.team_bytes, (unsigned long long)use.capacity_bytes);
    }
}

uint32_t warnings_collect(const struct replica *replica,
                          const struct service_settings *settings,
                          const struct security_stats *stats,
                          struct cs_buffer *out)
{
    static const char *const NAMES[] = {
        "peer_secret", "certificate", "secret",  "etcd_files", "alone",      "realm",
        "clusters",    "bootstrap",   "recover", "history",    "open_files", "audit"};
    static_assert(sizeof NAMES / sizeof *NAMES == NODE_STATS_WARNINGS,
                  "enum figures_warning");
    struct list list = {.texts = out};
    warn(&list, "other_release",
         add_other_release(replica, stats->too_old_peers, &list.next) ? list.next.text
                                                                      : nullptr);
    warn(&list, "unreachable",
         add_unreachable(replica, settings, stats->cut_peers, &list.next) ? list.next.text
                                                                          : nullptr);
    warn_of_cluster(replica, &list);
    warn_of_settings(settings, &list);
    if (settings->security == SERVICE_OPEN && kv_user_count(replica_state(replica)) > 0) {
        warn(&list, "tokens",
             settings->glossary != nullptr
                 ? "the data holds tokens, but their rights do not apply on a node that "
                   "starts as etcd: its flags decide who is admitted"
                 : "the data holds tokens, but this node has no secret, so everybody can "
                   "read and write all keys. Set cluster/secret and restart it. To run "
                   "without a secret and without this warning, remove all tokens first");
    }
    uint64_t suspended = kv_suspended_user_count(replica_state(replica));
    // Without a secret, tokens count for nothing, but etcd's users do.
    if (settings->security != SERVICE_OPEN
            ? suspended > 0
            : kv_suspended(replica_state(replica)) == KV_ALL_CREDENTIALS) {
        WARN(
            &list, "suspended",
            "a restore, a recovery or an adoption has suspended %s, because later "
            "revocations may be lost. Repeat those for the tokens of `consens token ls`, "
            "and for any users of etcd's API. Then run `consens token confirm --all` "
            "with the cluster's secret",
            plural_of(suspended, "user").text);
    }
    for (uint32_t i = 0; i < NODE_STATS_WARNINGS; i++) {
        warn(&list, NAMES[i], stats->warnings[i].text);
    }
    warn_of_space(replica, stats, &list);
    warn_of_responses(replica_state(replica), &list);
    warn(&list, "memory",
         memory_report_add_warning(stats->usage, &list.next) ? list.next.text : nullptr);
    warn(&list, "stopping",
         replica_is_stopping(replica) ? "this node is shutting down" : nullptr);
    return list.count;
}
