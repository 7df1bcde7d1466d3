/* warnings.c - the warnings of /-/status. */
#include "base/check.h"
#include "base/plural.h"
#include "paxos/member.h"
#include "paxos/member_health.h"
#include "paxos/sync_times.h"
#include "paxos/timers.h"
#include "replica/mtu_probe.h"
#include "service/members/advice.h"
#include "service/members/clones.h"
#include "service/members/levels.h"
#include "service/members/member_set.h"
#include "service/pending/errors.h"
#include "service/reports/health.h"
#include "service/reports/memory_report.h"

enum {
    ROUND_TRIP_WARNING_MS = 500, // the election timers adapt up to this round trip
    GROWTH_WARNING_PART = 10,    // warn when a tenth of the quota is left
    MEBIBYTE = 1048576,
};

/* ---- each of these appends its warning and returns true, or appends nothing ---- */

/* True if another member reaches one that this node does not. Then a link has failed. */
static bool is_any_heard_elsewhere(const struct replica *replica)
{
    uint32_t unheard = member_set_of_unheard(replica);
    uint32_t heard = 0;
    MEMBER_SET_FOREACH(seat, replica_view(replica)->peers & ~unheard)
    {
        heard |= paxos_answering_of(replica_core(replica), seat);
    }
    return (heard & unheard) != 0;
}

/*
 * Advises removing members that are gone for good. They still count for the quorum, so a cluster
 * that was shrunk by only shutting nodes down may stop when one more restarts.
 */
static void add_removal_advice(const struct replica *replica, struct error *out)
{
    const struct paxos_view *view = replica_view(replica);
    uint32_t unheard = member_set_of_unheard(replica);
    if (!view->is_switched || !health_is_ready(replica)) { // a removal needs a quorum
        return;
    }
    error_add(out, ". `consens member rm` removes a node that will not return");
    if ((unheard & view->voters) == 0 || is_any_heard_elsewhere(replica) ||
        paxos_count_tolerated(replica_core(replica), view->voters, view->voter_mask) >
            0) {
        return;
    }
    error_add(out, ". The cluster cannot lose another voter; if it is meant to be "
                   "smaller, run `consens member keep");
    MEMBER_SET_FOREACH(seat, member_set_of_members(replica) & ~unheard)
    {
        error_add(out, " %s", replica_name(replica, seat));
    }
    error_add(out, " --remove`");
}

static bool add_unreachable(const struct replica *replica, struct error *out)
{
    if (replica_lacks_quorum(replica)) {
        errors_add_no_quorum(replica, out);
        advice_add_recover_value(replica, out);
        return true;
    }
    if (errors_add_unreachable(replica, out) == 0) {
        return false;
    }
    error_add(out,
              " cannot be reached from %s. Start any node that is down; otherwise "
              "check its log and the network",
              replica_own_name(replica));
    add_removal_advice(replica, out);
    return true;
}

static bool add_learners(const struct replica *replica, struct error *out)
{
    // A node that does not vote may not learn whether the others do.
    bool votes =
        (replica_view(replica)->voter_mask >> replica_settings_of(replica)->core.seat &
         1u) != 0;
    return votes && !replica_lacks_quorum(replica) && errors_add_learners(replica, out);
}

static bool add_stuck(const struct replica *replica, struct error *out)
{
    if (paxos_stuck_voters(replica_core(replica)) == 0) {
        return false;
    }
    error_add(out, "the log of ");
    (void)advice_add_names(replica, paxos_stuck_voters(replica_core(replica)), out);
    error_add(out,
              " lacks committed writes and has not grown for several seconds: the disk "
              "is stalled or full, the leader is unreachable, or a snapshot is being "
              "transferred");
    return true;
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
    MEMBER_SET_FOREACH(seat, member_set_of_members(replica))
    {
        uint32_t trip_ms = paxos_member_of(replica_core(replica), seat).round_trip_ms;
        if ((replica_view(replica)->heard_mask >> seat & 1u) != 0 &&
            trip_ms > ROUND_TRIP_WARNING_MS &&
            trip_ms > replica_settings_of(replica)->core.stall_ms / 2) {
            error_add(out,
                      "the round trip from %s to %s takes %u ms, which can cause leader "
                      "changes and timeouts. Check that link, or set server/heartbeat to "
                      "%ums on all nodes",
                      replica_own_name(replica), replica_name(replica, seat), trip_ms,
                      (unsigned)TIMERS_ROUND_MAX_MS);
            return true;
        }
    }
    return false;
}

bool warnings_add_volume(const struct replica *replica, struct error *out)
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

/* ---- the list ---- */

struct list {
    struct cs_buffer *texts;
    uint32_t count;
    struct error next; // scratch
};

/* Ignores NULL and "". */
static void warn(struct list *list, const char *name, const char *text)
{
    CHECK(list != NULL);
    if (text != NULL && text[0] != '\0') {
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
        {"unreachable", add_unreachable},
        {"learners", add_learners},
        {"stuck", add_stuck},
        {"delay", health_add_delay},
        {"slow_disk", add_slow_disk},
        {"slow_link", add_slow_link},
        {"repair", errors_add_repair},
        {"advice", advice_add},
        {"clone", clones_add_running},
        {"address", clones_add_refused},
        {"level_held", levels_add_held},
        {"level_passed", levels_add_passed},
    };
    struct error lossy = {0};
    if (advice_add_names(replica, mtu_probe_find_lossy(replica), &lossy) > 0) {
        WARN(list, "mtu", MTU_PROBE_WARNING, replica_own_name(replica), lossy.text);
    }
    for (size_t i = 0; i < sizeof KINDS / sizeof KINDS[0]; i++) {
        warn(list, KINDS[i].name,
             KINDS[i].add(replica, &list->next) ? list->next.text : NULL);
    }
    const char *vanished = replica_storage_of(replica).vanished;
    if (vanished != NULL) {
        WARN(list, "vanished", WARNING_VANISHED, vanished);
    }
    const char *damage = replica_storage_of(replica).damage;
    if (damage != NULL) {
        WARN(list, "snapshot_damaged",
             "%s. This node writes a new snapshot. Do not restart it until this warning "
             "disappears",
             damage);
    }
    if (replica_other_release(replica) != NULL) {
        WARN(list, "other_release", WARNING_OTHER_RELEASE,
             replica_other_release(replica));
    }
    struct error names = {0};
    if (advice_add_names(replica, replica_differing(replica), &names) > 0) {
        WARN(list, "states_differ", WARNING_DIFFERS, replica_own_name(replica),
             names.text);
    }
    uint32_t count = mask_count(replica_view(replica)->voters);
    if (count % 2 == 0 && paxos_config_of(replica_core(replica))->is_guest == 0) {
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

static void warn_of_space(const struct replica *replica, struct list *list)
{
    const struct replica_storage storage = replica_storage_of(replica);
    const struct state_limit limit = replica_state_limit(replica);
    uint64_t bytes = kv_bytes(replica_state(replica));
    if (storage.space_error != NULL) {
        WARN(list, "disk_full",
             "this node %s: %s. Writes resume automatically once this "
             "is resolved. Do not delete files from the data directory",
             paxos_lacks_space(replica_core(replica))
                 ? "rejects new values"
                 : "sends its clients to other nodes once its log is full",
             storage.space_error);
    }
    warn(list, "small_volume",
         warnings_add_volume(replica, &list->next) ? list->next.text : NULL);
    if (storage.snapshot_error != NULL) {
        WARN(list, "snapshots",
             "a snapshot could not be written, so the log keeps growing: %s. This node "
             "retries automatically",
             storage.snapshot_error);
    }
    bool is_near = bytes >= limit.bytes_max - limit.bytes_max / GROWTH_WARNING_PART;
    if (is_near && errors_add_etcd_quota(replica, &list->next)) {
        warn(list, "quota", list->next.text);
    } else if (is_near) {
        WARN(list, "quota",
             "the data takes %llu of the %llu bytes for which %s has %s. At that quota, "
             "writes that add data fail with 507. Delete keys, or add capacity to that "
             "node",
             (unsigned long long)bytes, (unsigned long long)limit.bytes_max,
             replica_name(replica, limit.seat),
             limit.is_for_disk ? "disk space" : "memory");
    }
    if (replica_lacks_room(replica)) {
        warn(list, "nospace",
             "the store is out of space (alarm NOSPACE): new values are refused "
             "unless they fit the rest of the quota. `consens ls --sizes` "
             "shows the largest prefixes");
    }
    const struct replica_settings *own = replica_settings_of(replica);
    if (!mask_has(replica_view(replica)->voters, own->core.seat) &&
        own->state_bytes_max != 0 && bytes > own->state_bytes_max) {
        WARN(
            list, "learner_memory",
            "the data takes %llu bytes, more than the %llu of this node's "
            "server/limits/memory. Only voters limit writes, so this node may run out of "
            "memory, and cannot be promoted. Give it more memory",
            (unsigned long long)bytes, (unsigned long long)own->state_bytes_max);
    }
    if (kv_is_idempotency_nearly_full(replica_state(replica))) {
        warn(list, "idempotency",
             "the table of idempotency keys is more than 90% full. Once it is full, "
             "writes with a new key fail with 429. Each response is stored for 5 "
             "minutes: use idempotency keys for fewer writes");
    }
}

uint32_t warnings_collect(const struct replica *replica,
                          const struct service_settings *settings,
                          const struct security_stats *stats,
                          struct cs_buffer *out)
{
    static const char *const NAMES[] = {"peer_secret", "certificate", "secret",
                                        "etcd_files",  "unused_data", "alone",
                                        "realm",       "clusters",    "restore",
                                        "recover",     "history",     "open_files"};
    _Static_assert(sizeof NAMES / sizeof *NAMES == NODE_STATS_WARNINGS,
                   "enum figures_warning");
    struct list list = {.texts = out};
    warn_of_cluster(replica, &list);
    warn_of_settings(settings, &list);
    if (settings->security == SERVICE_OPEN && kv_user_count(replica_state(replica)) > 0) {
        warn(&list, "tokens", WARNING_TOKENS_IGNORED);
    }
    for (uint32_t i = 0; i < NODE_STATS_WARNINGS; i++) {
        warn(&list, NAMES[i], stats->warnings[i].text);
    }
    warn_of_space(replica, &list);
    warn(&list, "memory",
         memory_report_add_warning(stats->usage, &list.next) ? list.next.text : NULL);
    warn(&list, "stopping",
         replica_is_stopping(replica) ? "this node is shutting down" : NULL);
    return list.count;
}
