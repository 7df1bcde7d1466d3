#include "sim/tally.h"

#include "sim/outages.h"
#include "sim/world.h"

#include "base/marks.h"

#include <inttypes.h>
#include <stdio.h>

enum { CONDITION_PERCENT_MIN = 20, CONDITION_PERCENT_MAX = 80 };
enum { TIMED_PERCENT_MIN = 50, TIMED_PERCENT_MAX = 65 }; // the others have tight sizes

struct mark_text {
    const char *name;
    const char *what;
};

#define MARK_TEXT(name, what) {#name, what},
static const struct mark_text marks[MARK_COUNT] = {MARKS(MARK_TEXT)};

/* tally GROUP NAME COUNT must|rare|may WORDS... */
static void line(const char *group,
                 const char *name,
                 uint64_t count,
                 const char *need,
                 const char *words)
{
    (void)printf("tally %s %s %" PRIu64 " %s %s\n", group, name, count, need, words);
}

static void print_pairs(const struct stats *workload_stats)
{
    const struct workload *workload = &workload_stats->workload;
    for (uint32_t i = 0; i < WORK_KINDS; i++) {
        for (uint32_t j = i; j < WORK_KINDS; j++) {
            char name[40];
            (void)snprintf(name, sizeof name, "%s+%s", workload_name(i),
                           workload_name(j));
            line("work", name, workload->pairs[i][j], "must", "of one key at once");
        }
    }
    for (uint32_t i = 0; i < ASK_KINDS; i++) {
        line("ask", workload_ask_name(i), workload->asks[i], "must", "by some client");
    }
    line("watch", "sync", workload_stats->syncs, "must", "a copy was the state");
    line("watch", "skipped", workload_stats->skips, "must", "it had missed changes");
    line("watch", "reset", workload_stats->resets, "must", "it had missed too many");
    line("watch", "unserved", workload_stats->watches_unserved, "must",
         "its node was out of date");
    line("watch", "void", workload_stats->watches_void, "must",
         "the store lacked its revision");
    line("token", "served", workload_stats->token_calls_served, "must", "a user's call");
    line("token", "child", workload_stats->token_calls_of_children, "must",
         "a child's call");
    line("token", "expired", workload_stats->token_calls_expired, "must",
         "a call is refused after its token's expiry");
    line("token", "narrowed", workload_stats->token_calls_narrowed, "must",
         "a call is refused after a token_set");
    line("token", "revoked", workload_stats->token_calls_revoked, "must",
         "its user was gone");
    line("token", "overtaken", workload_stats->token_calls_overtaken, "must",
         "by the removal of its user");
    line("work", "read-over-change", workload->reads_over_change, "must",
         "reads that a change of leader overtook");
    line("work", "write-over-change", workload->writes_over_change, "must",
         "writes that a change of leader overtook");
}

/* What else must have happened: not that it was tried, but that it was done. */
static void print_disks(const struct stats *stats)
{
    line("disk", "wiped", stats->wiped, "must", "a disk was lost");
    line("disk", "rolled-back", stats->rolled_back, "must", "one was put back");
    line("disk", "copied", stats->copied, "must", "file by file");
    line("disk", "log-gone", stats->cut_short, "must", "its newest file");
    line("disk", "mixed", stats->mixed, "must", "superblock and log of different times");
    line("disk", "replaced", stats->replaced, "must", "its superblock was too old");
    line("disk", "exchanged", stats->exchanged, "must", "two nodes' disks");
    line("disk", "returned", stats->returned, "must", "a guest is a member");
    line("disk", "torn-block", stats->torn_blocks, "must", "cut by a start");
    line("disk", "crash-in-open", stats->crashes_in_open, "must", "of a log");
    line("disk", "crash-in-commit", stats->crashes_in_commit, "must", "by its power");
    line("disk", "crash-in-segment", stats->crashes_in_segment, "must", "by its power");
    line("disk", "error", stats->disk_errors, "must", "met by a commit");
    line("disk", "slots-lost", stats->slots_lost, "must", "found by a start");
    line("disk", "refused-start", stats->refused_starts, "rare", "beyond the limit");
    for (uint32_t i = 0; i < ROTS; i++) {
        line("disk", damage_rot_name(i), stats->rots[i], "must", "of the log's bytes");
    }
    for (uint32_t i = 0; i < COPY_ROTS; i++) {
        line("disk", damage_copy_rot_name(i), stats->copy_rots[i], "must",
             "of a superblock");
    }
    line("disk", "halt-wiped", stats->halts[PAXOS_HALT_WIPED], "must", "G1");
    line("disk", "halt-amnesia", stats->halts[PAXOS_HALT_AMNESIA], "must", "G2");
    line("disk", "halt-replaced", stats->halts[PAXOS_HALT_REPLACED], "rare", "Z7");
    line("disk", "halt-lost", stats->halts[PAXOS_HALT_LOST], "may",
         "tests/unit/test_paxos_faulty.c");
    line("disk", "stays-full", stats->burdens[BURDEN_FULL_DISK], "must", "of a core");
    line("disk", "stays-slow", stats->burdens[BURDEN_SLOW_DISK], "must", "of a core");
}

static void print_snapshots(const struct stats *stats)
{
    line("snapshot", "written", stats->snapshots, "must", "by its own node");
    line("snapshot", "given-up", stats->snapshots_given_up, "must", "without room");
    line("snapshot", "loaded", stats->snapshots_loaded, "must", "by a start");
    line("snapshot", "healed", stats->snapshots_healed, "must", "by a start");
    line("snapshot", "lost", stats->snapshots_lost, "must", "found by a start");
    line("history", "loaded", stats->histories_loaded, "must", "whole, by a start");
    line("history", "lost", stats->histories_lost, "must", "reported by a start");
    line("history", "erased", stats->erasures_loaded, "must",
         "records loaded by a start");
    line("snapshot", "restored", stats->restored_clusters, "must",
         "a cluster that served");
    line("snapshot", "restored-again", stats->restored_beside, "must",
         "after a first attempt");
    line("snapshot", "recovered", stats->recovered_undecided, "must",
         "with undecided writes");
    line("snapshot", "pulled", stats->snapshots_pulled, "must", "from a peer");
    line("snapshot", "crash", stats->crashes_in_snapshot, "must",
         "in a file call of one");
    for (uint32_t i = 0; i < SNAPSHOT_ROTS; i++) {
        line("snapshot", damage_snapshot_rot_name(i), stats->snapshot_rots[i], "must",
             "rot");
    }
}

static void print_shapes(const struct stats *stats)
{
    for (uint32_t i = 0; shapes_name(i) != NULL; i++) {
        line("shape", shapes_name(i), stats->shapes[i], "must", "while faults strike");
    }
    for (uint32_t i = 0; liveness_name(i) != NULL; i++) {
        line("liveness", liveness_name(i), stats->liveness_shapes[i], "must",
             "once they have ended");
    }
}

static void print_outages(const struct stats *stats)
{
    for (uint32_t i = 0; outages_name(i) != NULL; i++) {
        line("outage", outages_name(i), stats->outages[i], "must", "strikes");
    }
    line("outage", "holder-moved", stats->holders_moved, "must", "its stream ended");
    line("outage", "watcher-moved", stats->watchers_moved, "must", "its stream ended");
}

void tally_print(const struct stats *stats)
{
    (void)printf("tally seeds %" PRIu64 "\n", stats->seeds);
    for (uint32_t i = 0; i < MARK_COUNT; i++) {
        line("mark", marks[i].name, mark_hits[i], "must", marks[i].what);
    }
    static const char what[] = "frames, because of their type";
    line("trouble", "lost", stats->troubles[TROUBLE_LOST], "must", what);
    line("trouble", "doubled", stats->troubles[TROUBLE_DOUBLED], "must", what);
    line("trouble", "late", stats->troubles[TROUBLE_LATE], "must", what);
    for (uint32_t i = 0; i < FAULT_KINDS; i++) {
        line("fault", faults_name(i), stats->faults[i], "must", "strikes");
    }
#define X(NAME, name, words)                                                             \
    line("etcd", name, stats->etcd[ETCD_SAW_##NAME], "must", words);
    ETCD_SIGHTS(X)
#undef X
#define X(NAME, name, words)                                                             \
    line("promises", name, stats->promises[PROMISE_SAW_##NAME], "must", words);
    PROMISE_SIGHTS(X)
#undef X
#define X(NAME, name, need, words)                                                       \
    line("members", name, stats->members[MEMBERS_SAW_##NAME], need, words);
    MEMBERS_SIGHTS(X)
#undef X
#define X(NAME, name, words)                                                             \
    line("tolerance", name, stats->tolerance[TOLERANCE_SAW_##NAME], "must", words);
    TOLERANCE_SIGHTS(X)
#undef X
    print_disks(stats);
    print_snapshots(stats);
    print_shapes(stats);
    print_outages(stats);
    print_pairs(stats);
    (void)printf("tally ratio timed-seeds %" PRIu64 " %" PRIu64 " %d %d\n",
                 stats->timed_worlds, stats->main_worlds, TIMED_PERCENT_MIN,
                 TIMED_PERCENT_MAX);
    (void)printf("tally ratio conditions-that-hold %" PRIu64 " %" PRIu64 " %d %d\n",
                 stats->condition_held, stats->condition_held + stats->condition_failed,
                 CONDITION_PERCENT_MIN, CONDITION_PERCENT_MAX);
}
