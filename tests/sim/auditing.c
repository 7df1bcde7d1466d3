#include "sim/auditing.h"

#include "base/digest.h"
#include "base/extremes.h"
#include "engine/kv/pace.h"
#include "sim/report.h"
#include "sim/world.h"

#include <stdlib.h>

enum {
    READER_MS = 300,
    GRACE_MS = 2000, // after which a node may compact in spite of a line
    LINES_MAX = 8192,
    ORDERS_MAX = 4096, // further ones are not judged
};

struct queued_line {
    cs_slot slot;
    uint64_t revision; // 0: none
    uint64_t queued_ms;
};

struct order_line {    // with result=ordered
    uint64_t head;     // a digest of the text before that
    cs_slot slot;      // of its entry; 0: it has none
    uint64_t position; // among the lines of its run
    bool is_used;      // by the line of an outcome
};

struct audit_log {
    struct queued_line lines[LINES_MAX]; // a ring
    uint64_t queued_count;
    uint64_t written_count;
    uint64_t queued_revision; // all up to it have a line, or came with a snapshot
    struct order_line orders[ORDERS_MAX];
    uint32_t order_count;
    cs_slot judged_slot; // no entry up to it lacks its line
    // These outlive the process.
    uint64_t written_revision;
    cs_slot written_slot;
};

static struct audit_log logs[PROCESSES_MAX];
static cs_slot order_slots[ORDERS_MAX]; // of the entries that any node has logged
static uint32_t order_slot_count;

bool auditing_is_on(const struct world *world)
{
    return world->seed % 8 == 5;
}

static bool has_reader(const struct world *world)
{
    return auditing_is_on(world) || world->swarm.has_tokens;
}

void auditing_reset(const struct node *node)
{
    order_slot_count = node->index == 0 ? 0 : order_slot_count;
    logs[node->index].written_revision = logs[node->index].written_slot = 0;
}

cs_slot auditing_restart(const struct node *node, const struct wal_recovery *recovery)
{
    struct audit_log *log = &logs[node->index];
    log->queued_count = log->written_count = log->order_count = 0;
    log->written_slot = smaller(log->written_slot, recovery->core.decided);
    return log->written_slot;
}

/* An announcement takes revision 1, and changes no key. */
void auditing_note_loaded(const struct node *node)
{
    struct audit_log *log = &logs[node->index];
    log->judged_slot = larger(log->written_slot, replica_applied(node->replica));
    // Like written_slot, it passes a snapshot, even if a later start has an older disk.
    log->written_revision =
        larger(log->written_revision, kv_revision(replica_state(node->replica)));
    log->queued_revision = larger(log->written_revision, 1);
}

static const struct queued_line *find_oldest(const struct audit_log *log)
{
    return log->written_count < log->queued_count
               ? &log->lines[log->written_count % LINES_MAX]
               : nullptr;
}

static void write_oldest(struct audit_log *log)
{
    const struct queued_line *oldest = &log->lines[log->written_count++ % LINES_MAX];
    log->written_revision = larger(log->written_revision, oldest->revision);
}

static void
judge_revision(struct world *world, const struct node *node, uint64_t revision)
{
    uint64_t audited = logs[node->index].queued_revision;
    if (auditing_is_on(world) && revision > audited) {
        report_fail(world, "U30", node, replica_applied(node->replica), NO_BALLOT,
                    "the audit log has no line for revision %llu",
                    (unsigned long long)audited + 1);
    }
}

/* ---- orders ---- */

static bool is_of_order(const char *text)
{
    static const char *const WORDS[] = {"leader",         "brake",
                                        "snapshot",       "member_remove",
                                        "member_promote", "member_demote"};
    const char *field = strstr(text, " operation=");
    bool is_order = false;
    for (size_t i = 0; field != nullptr && i < sizeof WORDS / sizeof *WORDS; i++) {
        is_order |= strncmp(strchr(field, '=') + 1, WORDS[i], strlen(WORDS[i])) == 0;
    }
    return is_order;
}

/* The line is logged as its entry is applied, so the state is the one that the entry has met. */
static void
judge_entry(struct world *world, const struct node *node, const struct audit_line *line)
{
    const char *field = strstr(line->text, " user=") + strlen(" user=");
    const struct cs_view name = view_of(field, strcspn(field, " "));
    const struct user *user = kv_user_by_name(replica_state(node->replica), name);
    const bool is_token = view_compare(name, view_of_text("root")) != 0 && *field != '-';
    if (is_token && (user == nullptr || !user->is_admin)) {
        report_fail(world, "U31", node, line->slot, NO_BALLOT,
                    "an order follows its caller's revocation: %s", line->text);
    }
    if (order_slot_count < ORDERS_MAX &&
        (order_slot_count == 0 || line->slot > order_slots[order_slot_count - 1])) {
        order_slots[order_slot_count++] = line->slot;
    }
}

/* The node has acted, so a crash must not be able to take the order's line. */
static void judge_outcome(struct world *world,
                          const struct node *node,
                          uint64_t head,
                          const char *text)
{
    struct audit_log *log = &logs[node->index];
    for (uint32_t i = 0; i < log->order_count; i++) {
        struct order_line *order = &log->orders[i];
        if (order->head == head && !order->is_used &&
            (order->slot != 0 || order->position < log->written_count)) {
            order->is_used = true;
            return;
        }
    }
    if (log->order_count < ORDERS_MAX) {
        report_fail(world, "U32", node, 0, NO_BALLOT,
                    "an order has neither an entry nor a written line: %s", text);
    }
}

static void take_order_line(struct world *world,
                            const struct node *node,
                            const struct audit_line *line)
{
    struct audit_log *log = &logs[node->index];
    const char *result = strstr(line->text, " result=");
    const uint64_t head = digest_64(line->text, (size_t)(result - line->text), 0);
    const bool has_entry = strstr(result, " entry=") != nullptr;
    if (strstr(result, " result=ordered") == nullptr) {
        judge_outcome(world, node, head, line->text);
        return;
    }
    if (has_entry) {
        judge_entry(world, node, line);
    }
    if (log->order_count < ORDERS_MAX) {
        log->orders[log->order_count++] =
            (struct order_line){.head = head,
                                .slot = has_entry ? line->slot : 0,
                                .position = log->queued_count};
    }
}

static bool has_order_line(const struct audit_log *log, cs_slot slot)
{
    bool has_line = log->order_count == ORDERS_MAX;
    for (uint32_t i = 0; i < log->order_count && !has_line; i++) {
        has_line = log->orders[i].slot == slot;
    }
    return has_line;
}

/* Every node logs each entry, and again if a crash has taken the line. */
static void judge_entries(struct world *world, const struct node *node)
{
    struct audit_log *log = &logs[node->index];
    const cs_slot applied = replica_applied(node->replica);
    for (uint32_t i = order_slot_count; i > 0 && order_slots[i - 1] > log->judged_slot;
         i--) {
        if (order_slots[i - 1] <= applied && !has_order_line(log, order_slots[i - 1])) {
            report_fail(world, "U31", node, order_slots[i - 1], NO_BALLOT,
                        "the audit log has no line for an order");
        }
    }
    log->judged_slot = larger(log->judged_slot, applied);
}

/* ---- the reader ---- */

void auditing_take_line(void *context, const struct audit_line *line)
{
    static const char FIELD[] = " revision=";
    const struct port_context *port = context;
    struct audit_log *log = &logs[port->node->index];
    if (line->share == LOG_SHARE_EVENTS || !has_reader(port->world)) {
        return;
    }
    if (is_of_order(line->text)) {
        take_order_line(port->world, port->node, line);
    }
    const char *field = strstr(line->text, FIELD);
    uint64_t revision =
        field != nullptr ? strtoull(field + strlen(FIELD), nullptr, 10) : 0;
    judge_revision(port->world, port->node, minus(revision, 1));
    log->queued_revision = larger(log->queued_revision, revision);
    if (log->queued_count - log->written_count == LINES_MAX) {
        write_oldest(log);
    }
    log->lines[log->queued_count++ % LINES_MAX] =
        (struct queued_line){line->slot, revision, replica_now_ms(port->node->replica)};
}

cs_slot auditing_first_unwritten(void *context)
{
    const struct port_context *port = context;
    const struct queued_line *oldest = find_oldest(&logs[port->node->index]);
    return oldest != nullptr ? oldest->slot : 0;
}

struct audit_backlog auditing_backlog(void *context)
{
    const struct port_context *port = context;
    const struct audit_log *log = &logs[port->node->index];
    return (struct audit_backlog){
        .shares[LOG_SHARE_ADMINISTRATION] = {.queued_count = log->queued_count,
                                             .written_count = log->written_count}};
}

void auditing_judge_turn(struct world *world, const struct node *node)
{
    struct audit_log *log = &logs[node->index];
    const struct kv *kv = replica_state(node->replica);
    const struct queued_line *oldest = nullptr;
    if (!has_reader(world)) {
        return;
    }
    judge_entries(world, node);
    if (kv_is_complete(kv) && !kv_is_applying(kv)) {
        judge_revision(world, node, kv_revision(kv));
    }
    while ((oldest = find_oldest(log)) != nullptr &&
           replica_now_ms(node->replica) >= oldest->queued_ms + READER_MS) {
        write_oldest(log);
    }
    log->written_slot =
        larger(log->written_slot,
               oldest != nullptr ? oldest->slot - 1 : replica_applied(node->replica));
}

void auditing_judge_base(struct world *world, const struct node *node, cs_slot slot)
{
    const struct queued_line *oldest = find_oldest(&logs[node->index]);
    // A log without space waits for no line, and the node counts the lost ones.
    const bool has_space = !node->log.is_disk_full && !node->log.is_out_of_room;
    if (oldest != nullptr && oldest->slot <= slot && has_space &&
        replica_now_ms(node->replica) < oldest->queued_ms + GRACE_MS) {
        report_fail(world, "U30", node, oldest->slot, NO_BALLOT,
                    "the log drops a slot whose audit line is not written");
    }
}
