#define _DEFAULT_SOURCE 1 // NOLINT: htobe64
#include "node/start/start_warnings.h"

#include "base/log.h"
#include "config/etcd/urls.h"
#include "engine/kv/store/member_table.h"
#include "node/start/boot.h"
#include "node/start/nearby_data.h"

#include <endian.h>
#include <openssl/sha.h>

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

/* ---- a cluster of one whose settings list several members ---- */

/* etcd's cluster id is the beginning of the SHA-1 of its founders' ids. */
static bool had_other_etcd_founders(const struct member_table *table)
{
    const uint64_t cluster_id = htobe64(table->cluster_id);
    const uint64_t member_id = htobe64(table->entries[0].id);
    uint8_t digest[SHA_DIGEST_LENGTH];
    return cluster_id != 0 &&
           (SHA1((const uint8_t *)&member_id, sizeof member_id, digest) == nullptr ||
            memcmp(digest, &cluster_id, sizeof cluster_id) != 0);
}

/* A removal and a recovery both raise the generation. */
bool start_warnings_was_always_alone(const struct engine *engine)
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
        if (memchr(item.data, '=', item.bytes) != nullptr &&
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
        start_warnings_was_always_alone(engine)) {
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

void start_warnings_prepare(struct engine *engine)
{
    if (nearby_data_find_etcd(engine->settings) != nullptr) {
        struct error warning;
        atomic_store(&engine->start_warnings.is_in_etcd, true);
        explain_etcd(engine->settings, &warning);
        log_line(LOG_LEVEL_WARN, "event=etcd_data_ignored meaning=\"%s\"", warning.text);
    }
}

void start_warnings_describe(const struct engine *engine, struct security_stats *out)
{
    if (atomic_load(&engine->start_warnings.is_in_etcd)) {
        explain_etcd(engine->settings, &out->warnings[NODE_STATS_WARNING_ETCD]);
    }
    explain_split(engine, &out->warnings[NODE_STATS_WARNING_ALONE]);
}

void start_warnings_refresh(struct engine *engine)
{
    if (atomic_load(&engine->start_warnings.is_in_etcd) &&
        nearby_data_find_etcd(engine->settings) == nullptr) {
        atomic_store(&engine->start_warnings.is_in_etcd, false);
    }
}
