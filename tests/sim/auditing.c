#include "sim/auditing.h"

#include "base/extremes.h"
#include "engine/kv/pace.h"
#include "sim/report.h"
#include "sim/world.h"

#include <stdlib.h>

enum {
    READER_MS = 300,
    GRACE_MS = 2000, // after which a node may compact in spite of a line
    LINES_MAX = 8192,
};

struct queued_line {
    cs_slot slot;
    uint64_t revision; // 0: none
    uint64_t queued_ms;
};

struct audit_log {
    struct queued_line lines[LINES_MAX]; // a ring
    uint64_t queued_count;
    uint64_t written_count;
    uint64_t queued_revision; // all up to it have a line, or came with a snapshot
    // These outlive the process.
    uint64_t written_revision;
    cs_slot written_slot;
};

static struct audit_log logs[PROCESSES_MAX];

bool auditing_is_on(const struct world *world)
{
    return world->seed % 8 == 5;
}

void auditing_reset(const struct node *node)
{
    logs[node->index].written_revision = logs[node->index].written_slot = 0;
}

cs_slot auditing_restart(const struct node *node, const struct wal_recovery *recovery)
{
    struct audit_log *log = &logs[node->index];
    log->queued_count = log->written_count = 0;
    log->written_slot = smaller(log->written_slot, recovery->core.decided);
    return log->written_slot;
}

/* An announcement takes revision 1, and changes no key. */
void auditing_note_loaded(const struct node *node)
{
    struct audit_log *log = &logs[node->index];
    log->queued_revision = larger(larger(log->written_revision, 1),
                                  kv_revision(replica_state(node->replica)));
}

static const struct queued_line *find_oldest(const struct audit_log *log)
{
    return log->written_count < log->queued_count
               ? &log->lines[log->written_count % LINES_MAX]
               : NULL;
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
    if (revision > audited) {
        report_fail(world, "U30", node, replica_applied(node->replica), NO_BALLOT,
                    "the audit log has no line for revision %llu",
                    (unsigned long long)audited + 1);
    }
}

void auditing_take_line(void *context, const struct audit_line *line)
{
    static const char FIELD[] = " revision=";
    const struct port_context *port = context;
    struct audit_log *log = &logs[port->node->index];
    if (line->share == LOG_SHARE_EVENTS || !auditing_is_on(port->world)) {
        return;
    }
    const char *field = strstr(line->text, FIELD);
    uint64_t revision = field != NULL ? strtoull(field + strlen(FIELD), NULL, 10) : 0;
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
    return oldest != NULL ? oldest->slot : 0;
}

void auditing_judge_turn(struct world *world, const struct node *node)
{
    struct audit_log *log = &logs[node->index];
    const struct kv *kv = replica_state(node->replica);
    const struct queued_line *oldest = NULL;
    if (!auditing_is_on(world)) {
        return;
    }
    if (kv_is_complete(kv) && !kv_is_applying(kv)) {
        judge_revision(world, node, kv_revision(kv));
    }
    while ((oldest = find_oldest(log)) != NULL &&
           replica_now_ms(node->replica) >= oldest->queued_ms + READER_MS) {
        write_oldest(log);
    }
    log->written_slot =
        larger(log->written_slot,
               oldest != NULL ? oldest->slot - 1 : replica_applied(node->replica));
}

void auditing_judge_base(struct world *world, const struct node *node, cs_slot slot)
{
    const struct queued_line *oldest = find_oldest(&logs[node->index]);
    if (oldest != NULL && oldest->slot <= slot &&
        replica_now_ms(node->replica) < oldest->queued_ms + GRACE_MS) {
        report_fail(world, "U30", node, oldest->slot, NO_BALLOT,
                    "the log drops a slot whose audit line is not written");
    }
}
