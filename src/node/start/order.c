#include "node/start/order.h"

#include "base/clock.h"
#include "base/extremes.h"
#include "base/fs/path.h"
#include "base/log.h"
#include "base/text.h"
#include "config/members.h"
#include "engine/service/members/member_set.h"
#include "engine/service/reports/health.h"
#include "engine/wal/fields.h"
#include "node/start/boot.h"
#include "node/start/directory.h"
#include "node/start/restore.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define UPLOAD_NAME "uploaded-backup"
#define MARK_NAME   "bootstrap"

static struct path upload_path(const struct engine *engine)
{
    return path_of(engine->settings->data_directory, UPLOAD_NAME);
}

static struct peer_facts *facts_of(const struct engine *engine)
{
    return &engine->starting->found.peer_facts;
}

/* ---- the backup ---- */

void order_drop_upload(struct engine *engine)
{
    (void)unlink(upload_path(engine).text); // a later upload overwrites a file that stays
    facts_of(engine)->uploaded_bytes = 0;
}

static void fail(struct engine *engine, const struct error *why)
{
    (void)error_set(&engine->starting->found.failure, "cannot restore the backup: %s",
                    why->text);
    facts_of(engine)->start.facts[WAS_FAILURE] = true;
    order_drop_upload(engine);
}

/* Parts arrive in order. A repeated one is ignored, and the report names the next. */
static void receive_part(struct engine *engine, uint64_t offset, struct cs_view part)
{
    struct peer_facts *known = facts_of(engine);
    const bool *facts = known->start.facts;
    if (part.bytes == 0 || offset != known->uploaded_bytes ||
        part.bytes > known->order.bytes - offset || facts[DISK_CONFIG] ||
        facts[DISK_RESTORED] || facts[WAS_FAILURE]) {
        return;
    }
    const struct path path = upload_path(engine);
    int handle = open(path.text,
                      O_WRONLY | O_CREAT | O_CLOEXEC | (offset == 0 ? O_TRUNC : 0), 0600);
    ssize_t written =
        handle < 0 ? -1 : pwrite(handle, part.data, part.bytes, (off_t)offset);
    int error = errno;
    if (handle >= 0) {
        (void)close(handle);
    }
    if (written >= 0) {
        known->uploaded_bytes += (uint64_t)written;
        return;
    }
    struct error why;
    (void)error_set(&why, "%s cannot be written: %s", path.text,
                    files_strerror(error).text);
    fail(engine, &why);
}

/* As in `consens snapshot restore`, etcd's data is not held to the native default limits. */
static bool
read_upload(const struct engine *engine, struct backup *out, struct error *out_why)
{
    enum { NATIVE_VALUE_BYTES = 1024 * 1024 };
    const struct bootstrap_order *order = &facts_of(engine)->order;
    const struct path path = upload_path(engine);
    struct settings wide = *engine->settings;
    if (!wide.has_etcd && wide.limit_key_bytes == LIMIT_SHORT_KEY_BYTES) {
        wide.limit_key_bytes = LIMIT_KEY_BYTES;
    }
    if (!wide.has_etcd && wide.limit_value_bytes == NATIVE_VALUE_BYTES) {
        wide.limit_value_bytes = LIMIT_VALUE_BYTES;
    }
    const struct backup_source source = {path.text, &wide,
                                         .accepts_database = order->accepts_database};
    return backup_read(&source, out, out_why) == ENGINE_EXIT_OK &&
           (strcmp(restore_source_of(out).text, order->source) == 0 ||
            error_set(out_why, "the file changed while it was sent. Repeat the command"));
}

void order_restore(struct engine *engine)
{
    const struct settings *settings = engine->settings;
    const struct beginning_order order =
        beginning_order_of(&facts_of(engine)->order, clock_wall_us());
    struct backup backup = {};
    struct error why = {};
    log_line(LOG_LEVEL_INFO, "event=restoring");
    bool is_read = read_upload(engine, &backup, &why);
    uint64_t revision = is_read ? kv_revision(backup.kv) : 0;
    order_drop_upload(engine); // the snapshot may need its space
    if (is_read && restore_replace(settings, &engine->files, &backup, &order,
                                   directory_draw_id(), &why) == ENGINE_EXIT_OK) {
        log_line(LOG_LEVEL_INFO, "event=restored revision=%llu keys=%llu",
                 (unsigned long long)revision,
                 (unsigned long long)kv_item_count(backup.kv));
    } else {
        fail(engine, &why);
    }
    backup_fini(&backup);
}

/* ---- the request ---- */

static void list_founders(const struct settings *settings,
                          bool is_secure,
                          struct bootstrap_report *out)
{
    struct error names = {};
    struct error endpoints = {};
    for (uint32_t i = 0; i < settings->node_count - settings->is_unlisted; i++) {
        char endpoint[SETTINGS_TEXT_BYTES];
        (is_secure ? members_secure_endpoint
                   : members_client_endpoint)(&settings->nodes[i], endpoint);
        error_add(&names, "%s%s", i > 0 ? "," : "", settings->nodes[i].name);
        error_add(&endpoints, "%s%s", i > 0 ? "," : "", endpoint);
    }
    (void)store_view(out->founders, view_of_text(names.text));
    (void)store_view(out->endpoints, view_of_text(endpoints.text));
}

/* Members that have joined by a URL are in no settings, but a recovery must reach them. */
static void
list_later(const struct engine *engine, bool is_secure, struct bootstrap_report *out)
{
    struct error names = {};
    struct error endpoints = {};
    MEMBER_SET_FOREACH(member, member_set_of_members(engine->replica))
    {
        const struct member_info *info = replica_member_info(engine->replica, member);
        const char *endpoint =
            is_secure && info->secure[0] != '\0' ? info->secure : info->client;
        if (endpoint[0] != '\0' && !bootstrap_lists(out->founders, info->name)) {
            const char *separator = names.text[0] != '\0' ? "," : "";
            error_add(&names, "%s%s", separator, info->name);
            error_add(&endpoints, "%s%s", separator, endpoint);
        }
    }
    (void)store_view(out->later, view_of_text(names.text));
    (void)store_view(out->later_endpoints, view_of_text(endpoints.text));
}

static void describe_node(const struct engine *engine, struct bootstrap_report *out)
{
    const struct disk_facts *found = &engine->starting->found;
    const bool *facts = found->peer_facts.start.facts;
    const struct paxos_config *config = paxos_config_of(replica_core(engine->replica));
    memcpy(out->name, member_index_own_name(engine->settings), sizeof out->name);
    out->is_founder = facts[SELF_FOUNDER];
    out->part_bytes = smaller(engine->settings->limit_value_bytes, BOOTSTRAP_PART_BYTES);
    const struct state_limit limit = replica_own_state_limit(engine->replica);
    out->state_bytes_max = limit.bytes_max <= INT64_MAX ? limit.bytes_max : 0;
    out->is_limit_of_disk = limit.is_for_disk;
    if (config->started == 0) {
        return;
    }
    memcpy(out->cluster, field_format_id(config->cluster_id).text, sizeof out->cluster);
    memcpy(out->source, found->source.backup.text, sizeof out->source);
    out->is_recovered = found->source.is_recovery;
    out->has_suspended = settings_has_root_token(engine->settings) &&
                         kv_suspended_user_count(replica_state(engine->replica)) > 0;
    out->has_quorum = facts[PEERS_QUORUM];
    out->is_ready =
        health_is_ready(engine->replica) && !replica_must_jump(engine->replica);
    out->is_learner = member_kind_of(engine->replica,
                                     engine->membership.layout.address_book.own_index) ==
                      MEMBER_KIND_LEARNER;
}

static void describe_order(const struct engine *engine, struct bootstrap_report *out)
{
    const struct starting *starting = engine->starting;
    const struct peer_facts *known = facts_of(engine);
    out->received =
        known->start.facts[ORDER_STAGED] ? known->order.bytes : known->uploaded_bytes;
    out->is_refused = starting->is_order_refused;
    memcpy(out->reason, starting->warnings[WARNING_OF_BOOTSTRAP].text,
           sizeof out->reason);
}

static enum cs_status
refuse(enum cs_status status, const char *text, struct cs_buffer *out)
{
    text_append(out, text);
    return status;
}

enum cs_status order_receive(struct engine *engine,
                             const struct bootstrap_call *call,
                             struct cs_buffer *out_report)
{
    static const char *const KINDS[] = {[BOOTSTRAP_FOUND] = "found",
                                        [BOOTSTRAP_RESTORE] = "restore",
                                        [BOOTSTRAP_RECOVER] = "recover"};
    struct peer_facts *known = facts_of(engine);
    struct bootstrap_order order;
    struct bootstrap_report report = {};
    uint64_t now_ms = clock_now_ms();
    if (!bootstrap_unpack_order(call->order, &order)) {
        return refuse(CS_MALFORMED, "the order is malformed; use consens bootstrap",
                      out_report);
    }
    if (!order.is_question && engine->settings->as_etcd.is_on) {
        return refuse(CS_FORBIDDEN,
                      "a node that runs as etcd takes etcd's flags as its orders: "
                      "initial-cluster-state and force-new-cluster (as-etcd.md)",
                      out_report);
    }
    bool was_live = now_ms < known->order_until_ms;
    report.is_busy = peer_facts_has_other_order(known, &order, now_ms);
    bool is_needed = order.kind == BOOTSTRAP_RECOVER || !known->start.facts[DISK_STARTED];
    bool is_fresh = now_ms >= engine->starting->orders_from_ms;
    if (!report.is_busy && !order.is_question && is_needed && is_fresh &&
        call->may_order) {
        if (!was_live) {
            log_line(LOG_LEVEL_INFO, "event=bootstrap_ordered kind=%s",
                     KINDS[order.kind]);
            order_drop_upload(engine);
            engine->starting->watch_ms = 0; // the warning must follow in this turn
        }
        peer_facts_take_order(known, &order, now_ms);
        report.is_taken = true;
        receive_part(engine, order.offset, call->part);
        if (was_live) { // the table has seen it
            describe_order(engine, &report);
        }
    } else if (!order.is_question && !call->may_order &&
               order.kind == BOOTSTRAP_RECOVER) {
        return refuse(CS_FORBIDDEN,
                      "auth is enabled, and no password can be checked without a quorum. "
                      "Stop the node, and use consens recover --force (recovery.md)",
                      out_report);
    }
    list_founders(engine->settings, call->is_root, &report);
    list_later(engine, call->is_root, &report);
    describe_node(engine, &report);
    bootstrap_pack_report(&report, out_report);
    return CS_OK;
}

/* ---- the mark ---- */

bool order_has_mark(const struct engine *engine)
{
    return access(path_of(engine->settings->data, MARK_NAME).text, F_OK) == 0;
}

bool order_remove_mark(const struct engine *engine)
{
    const char *data = engine->settings->data;
    int directory = open(data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool is_gone = directory >= 0 &&
                   (unlinkat(directory, MARK_NAME, 0) == 0 || errno == ENOENT) &&
                   fsync(directory) == 0;
    if (!is_gone) {
        log_line(LOG_LEVEL_WARN,
                 "event=file_not_removed file=%s/" MARK_NAME " reason=\"%s\"", data,
                 files_strerror(errno).text);
    }
    if (directory >= 0) {
        (void)close(directory);
    }
    return is_gone;
}
