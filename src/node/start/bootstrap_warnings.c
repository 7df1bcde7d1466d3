#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): realpath
#include "node/start/bootstrap_warnings.h"

#include "base/log.h"
#include "config/etcd/urls.h"
#include "config/rejoin.h"
#include "engine/kv/store/member_table.h"
#include "engine/paxos/member.h"
#include "engine/replica/origin.h"
#include "node/start/boot.h"

#include <endian.h>
#include <limits.h>
#include <openssl/sha.h>
#include <stdlib.h>

/* ---- etcd's directory ---- */

static void explain_etcd(const struct settings *settings, struct error *out)
{
    (void)error_set(
        out,
        "the data directory %s also holds etcd's data, which %s does not serve. If "
        "clients need those keys, copy them, or serve them with consens etcd "
        "(move-from-etcd.md). Otherwise move etcd's files elsewhere",
        settings->data, member_index_own_name(settings));
}

/* ---- unused data ---- */

static void resolve_paths(const struct settings *settings,
                          struct bootstrap_warnings *warnings)
{
    for (uint32_t i = 0; i < warnings->nearby.count; i++) {
        char path[sizeof settings->data_directory + NEARBY_DATA_PATH_BYTES];
        char absolute[PATH_MAX];
        (void)snprintf(path, sizeof path, "%s/%s", settings->data_directory,
                       warnings->nearby.items[i].path);
        (void)snprintf(warnings->shown[i], sizeof warnings->shown[i], "%.*s",
                       SETTINGS_PATH_BYTES - 1,
                       realpath(path, absolute) != NULL ? absolute : path);
    }
}

/* The file precedes the cluster, so that no crash can lose the warning. */
static void note_nearby(struct engine *engine)
{
    struct bootstrap_warnings *warnings = &engine->bootstrap_warnings;
    int error = nearby_data_store(&engine->files, &warnings->nearby);
    warnings->is_stored = error == 0;
    if (error != 0) {
        log_line(LOG_LEVEL_WARN,
                 "event=file_not_written file=" NEARBY_DATA_NAME " reason=\"%s\"",
                 files_strerror(error).text);
    }
}

/* A fellow member that is stopped has the same cluster id. */
static bool explain_nearby(const struct engine *engine, struct error *out)
{
    const struct bootstrap_warnings *warnings = &engine->bootstrap_warnings;
    const struct paxos_id *own =
        &paxos_config_of(replica_core(engine->replica))->cluster_id;
    uint32_t unused =
        atomic_load(&warnings->stage) == BOOTSTRAP_FOUNDED ? warnings->unused_mask : 0;
    struct error paths = {0};
    for (uint32_t i = 0; i < warnings->nearby.count; i++) {
        const struct nearby_directory *neighbor = &warnings->nearby.items[i];
        if (mask_has(unused, i) && memcmp(&neighbor->cluster_id, own, sizeof *own) != 0) {
            error_add(&paths, "%s%s%s", paths.text[0] != '\0' ? ", " : "",
                      warnings->shown[i], neighbor->is_etcd ? " (etcd's)" : "");
        }
    }
    if (paths.text[0] == '\0') {
        return false;
    }
    const struct settings *settings = engine->settings;
    (void)error_set(
        out,
        "%s founded a new, empty cluster beside the unused data in %.1000s. If it should "
        "serve a node's earlier data, stop it and correct its name, port or data "
        "directory; writes made since then stay in %s. Otherwise move the unused data "
        "elsewhere, or delete %s/" NEARBY_DATA_NAME " to keep it there",
        member_index_own_name(settings), paths.text, settings->data_directory,
        settings->data_directory);
    return true;
}

/* ---- settings that list no other member ---- */

static bool explain_alone(const struct engine *engine, struct error *out)
{
    const struct settings *settings = engine->settings;
    // `consens dev` lists the members anew for each start.
    if (!rejoin_is_missing(settings) || settings->faults != NULL) {
        return false;
    }
    const struct address_book *address_book = replica_address_book(engine->replica);
    const struct paxos_view *view = replica_view(engine->replica);
    struct rejoin_contact contacts[PAXOS_MEMBERS_MAX];
    uint32_t count = 0;
    // Members that are heard come first.
    const uint32_t groups[] = {view->members & view->heard_mask,
                               view->members & ~view->heard_mask};
    for (size_t group = 0; group < sizeof groups / sizeof *groups; group++) {
        for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
            const struct member_info *info = &address_book->infos[member];
            if (mask_has(groups[group], member) && member != address_book->own_index) {
                contacts[count++] =
                    (struct rejoin_contact){info->name, info->http, info->peer};
            }
        }
    }
    return rejoin_explain(settings, contacts, count, out);
}

/* The operator who adds the second member reads this node's log, not the first member's. */
static void remind_of_first_member(const struct engine *engine)
{
    const struct address_book *address_book = &engine->membership.layout.address_book;
    uint32_t others =
        engine->membership.layout.members & ~(1u << address_book->own_index);
    if (mask_count(others) == 1) {
        log_line(LOG_LEVEL_INFO,
                 "event=first_member_needs_join meaning=\"unless the settings of %s name "
                 "another member, it would found a new cluster after the loss of its "
                 "disk. Its status has the line to add\"",
                 address_book->infos[__builtin_ctz(others)].name);
    }
}

/* ---- a cluster of one whose settings list several members ---- */

/* etcd's cluster id is the beginning of the SHA-1 of its founders' ids. */
static bool had_other_etcd_founders(const struct member_table *table)
{
    const uint64_t cluster_id = htobe64(table->cluster_id);
    const uint64_t member_id = htobe64(table->entries[0].id);
    uint8_t digest[SHA_DIGEST_LENGTH];
    return cluster_id != 0 &&
           (SHA1((const uint8_t *)&member_id, sizeof member_id, digest) == NULL ||
            memcmp(digest, &cluster_id, sizeof cluster_id) != 0);
}

/* A removal and a recovery both raise the generation. */
bool bootstrap_was_always_alone(const struct engine *engine)
{
    const struct paxos_config *config = paxos_config_of(replica_core(engine->replica));
    return config->member_count == 1 && config->generation == 0 &&
           !had_other_etcd_founders(kv_member_table(replica_state(engine->replica)));
}

/* initial-cluster repeats a name for each of its URLs. */
static bool lists_several(const struct settings *settings)
{
    const char *list = settings->as_etcd.initial_cluster;
    const struct cs_view first = view_of(list, strcspn(list, "=") + 1);
    struct cs_view rest = view_of_text(list);
    for (struct cs_view item; as_etcd_take_item(&rest, &item);) {
        if (memchr(item.data, '=', item.bytes) != NULL &&
            !view_begins_with(item, first)) {
            return true;
        }
    }
    return settings->node_count > 1;
}

static void explain_split(const struct engine *engine, struct error *out)
{
    const struct settings *settings = engine->settings;
    bool is_as_etcd = settings->as_etcd.is_on;
    if ((lists_several(settings) || engine->discovery.is_foreign_logged) &&
        bootstrap_was_always_alone(engine)) {
        (void)error_set(
            out,
            "%s is a cluster of its own, although %s other members: it was founded "
            "alone, and only an empty data directory follows that setting. Clients of "
            "the others see other keys, and can get the same locks. If it should be "
            "alone, name only this node. Otherwise back up each node, because each may "
            "have writes that the others lack. Then keep one, and add the others to it "
            "with %s (recovery.md, Two clusters)",
            member_index_own_name(settings),
            is_as_etcd ? "initial-cluster lists" : "its settings name",
            is_as_etcd ? "etcdctl member add" : "--join");
    }
}

/* ---- the steps ---- */

void bootstrap_prepare(struct engine *engine)
{
    const struct settings *settings = engine->settings;
    const struct address_book *address_book = &engine->membership.layout.address_book;
    struct bootstrap_warnings *warnings = &engine->bootstrap_warnings;
    if (engine->recovery.core.config.member_count > 0) {
        nearby_data_load(settings, &warnings->nearby);
        warnings->is_stored = true;
        atomic_store(&warnings->stage, BOOTSTRAP_FOUNDED); // or it has no such file
    } else if (address_book->infos[address_book->own_index].has_joined) {
        note_nearby(engine); // an earlier attempt to found may have left the file
        remind_of_first_member(engine);
    } else if (!origin_is_one(engine->recovery.base.origin)) {
        nearby_data_find(settings, &warnings->nearby);
        note_nearby(engine);
    }
    resolve_paths(settings, warnings);
    atomic_store(&warnings->is_in_etcd, nearby_data_find_etcd(settings) != NULL);
    bootstrap_refresh(engine);
    if (atomic_load(&warnings->is_in_etcd)) {
        struct error warning;
        explain_etcd(settings, &warning);
        log_line(LOG_LEVEL_WARN, "event=etcd_data_ignored meaning=\"%s\"", warning.text);
    }
}

void bootstrap_watch(struct engine *engine)
{
    struct bootstrap_warnings *warnings = &engine->bootstrap_warnings;
    const struct paxos_config *config = paxos_config_of(replica_core(engine->replica));
    struct error warning;
    if (config->member_count == 0) {
        return;
    }
    if (!warnings->has_logged_nearby) {
        warnings->has_logged_nearby = true;
        if (atomic_load(&warnings->stage) == BOOTSTRAP_OPEN) {
            atomic_store(&warnings->stage,
                         config->is_joining != 0 ? BOOTSTRAP_JOINED : BOOTSTRAP_FOUNDED);
        }
        if (explain_nearby(engine, &warning)) {
            log_line(LOG_LEVEL_WARN, "event=founded_beside_data meaning=\"%s\"",
                     warning.text);
        }
    }
    if (!warnings->has_logged_alone && config->member_count > 1 &&
        explain_alone(engine, &warning)) {
        warnings->has_logged_alone = true;
        log_line(LOG_LEVEL_WARN, "event=would_found_anew meaning=\"%s\"", warning.text);
    }
}

void bootstrap_describe(const struct engine *engine, struct security_stats *out)
{
    if (atomic_load(&engine->bootstrap_warnings.is_in_etcd)) {
        explain_etcd(engine->settings, &out->warnings[NODE_STATS_WARNING_ETCD]);
    }
    (void)explain_nearby(engine, &out->warnings[NODE_STATS_WARNING_UNUSED]);
    (void)explain_alone(engine, &out->warnings[NODE_STATS_WARNING_ALONE]);
    explain_split(engine, &out->warnings[NODE_STATS_WARNING_ALONE]);
}

void bootstrap_refresh(struct engine *engine)
{
    const struct settings *settings = engine->settings;
    struct bootstrap_warnings *warnings = &engine->bootstrap_warnings;
    if (atomic_load(&warnings->is_in_etcd) && nearby_data_find_etcd(settings) == NULL) {
        atomic_store(&warnings->is_in_etcd, false);
    }
    uint32_t unused = 0;
    if (warnings->nearby.count > 0 &&
        (!warnings->is_stored || nearby_data_are_stored(settings))) {
        for (uint32_t i = 0; i < warnings->nearby.count; i++) {
            unused |=
                nearby_data_is_unused(settings, &warnings->nearby.items[i]) ? 1u << i : 0;
        }
        if (atomic_load(&warnings->stage) == BOOTSTRAP_JOINED) {
            // If this fails, the next refresh tries again.
            (void)nearby_data_store(&engine->files, &(const struct nearby_data){0});
        }
    }
    atomic_store(&warnings->unused_mask, unused);
}
