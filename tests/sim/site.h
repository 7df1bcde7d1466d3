/*
 * site.h - the state of the world of starts: servers with their settings and processes, and what
 * the judges know of clusters and writes.
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_SITE_H
#define CONSENS_TESTS_SIM_SITE_H

#include "node/start/backup.h"
#include "node/start/disk_facts.h"
#include "node/start/offline_replay.h"
#include "sim/machines.h"

enum {
    SITE_NAMES = 5,          // the servers n0 to n4
    SITE_DRILL = SITE_NAMES, // this one runs a copy of another, at an address of its own
    SITE_SERVERS,
    SITE_CLUSTERS_MAX = 128,
    SITE_WRITES_MAX = 8192,
    SITE_BACKUPS = 2,
    SITE_COMMANDS = 2, // that run at once
    SITE_CREDENTIALS_MAX = 96,
    SITE_ACTIONS = DO_COMMIT + 1,
};

struct site_writes {
    bool has[SITE_WRITES_MAX]; // by ticket
};

struct site_beginning { // the operator's order for a cluster that began with data
    const struct site_cluster *parent; // from which it was recovered or restored
    uint64_t jump;                     // ORIGIN_JUMP_BY_CLOCK, or the chosen one
    uint64_t revision;                 // of the parent's data
    bool loses_writes;                 // as far as the operator can know
};

struct site_credential {
    const struct site_cluster *issuer;  // which has acknowledged it; or NULL
    const struct site_cluster *revoker; // likewise its removal
    uint64_t issued_us;
    uint64_t revoked_us;
};

struct site_cluster {
    struct paxos_id id;
    struct site_beginning beginning;
    const struct site_cluster *store; // the first of its ancestors, or itself
    bool is_unasked;     // it has founded itself, or has taken over from etcd
    bool has_gone_back;  // to copies of its directories
    bool may_suspend;    // ... in an adoption that could lose writes
    uint64_t excused_us; // its revocations until then may be lost without a suspension
    bool is_drill;
    uint32_t founders;  // mask, if an order has founded it
    uint64_t before_us; // it did not exist yet
    uint64_t seen_us;   // it existed
    uint64_t floor;     // the highest revision that it must not repeat
    uint64_t served_us;
    uint64_t
        owed_us[SITE_WRITES_MAX]; // since when it must have each write; 0: it need not
};

struct site_process { // as struct starting
    struct disk_facts found;
    struct settings settings;
    struct settings staged;
    struct member_index_sources sources;
    struct member_layout seating;
    struct start_plan plan; // the last one
    enum start_action next;
    struct wal_base received;
    bool is_again;   // the next start is a restart within the process
    bool is_pending; // it is taking etcd's files over
    bool is_reseated;
    struct address_book book;
    struct paxos_id former;
    uint64_t ordered_until_us; // for the judges: its last order has ended by then
    struct bootstrap_order order;
    uint64_t watch_ms;
};

struct site_server {
    struct machine *machine;
    bool is_used;
    bool has_exited;          // by its own decision, with a message
    bool has_stage;           // machine->files is a subdirectory
    uint32_t listed;          // mask: the servers that its settings list
    struct settings settings; // for the next process
    struct site_process process;
    // For the judges:
    struct site_cluster *cluster; // of its running directory, once that has START
    const struct site_cluster
        *left;      // the directory has stopped at a successor of this one
    bool may_found; // unasked, by the settings and the kept files of this run
    struct site_beginning beginning; // of the cluster that its directory is to begin
    struct site_beginning planned;   // likewise, if the replacement of its files succeeds
    uint64_t founded_jump;           // of the order on which it last made an empty Config
    bool has_founded_unasked;
    bool has_config;
    bool is_copy; // the directory was copied, and has not served since
    bool is_replacing;
    struct paxos_id incarnation; // before the replacement
    struct site_writes before;   // these writes must survive the replacement
    struct site_writes restored; // those of the last backup that it has restored
    uint64_t before_us;          // its last turn before a Config that has no START yet
    uint64_t lost_us;            // when it last lost or gave up its files
    uint64_t served_us;          // its last acknowledgment in this run; 0: none
    uint64_t apart_us[SITE_SERVERS];  // when it last did not reach each other server
    uint64_t warned_us[SITE_SERVERS]; // when it last owed no warning of each
    uint64_t alone_us[SITE_SERVERS];  // when it last did not serve beside each
};

struct site_backup {
    struct sim_disk *disk; // a directory, whose state stands for the file
    uint32_t number;       // 0: there is none
    struct id_text source;
};

struct site_command { // `consens bootstrap`
    struct bootstrap_order order;
    uint32_t targets;  // mask: the servers that it reaches
    uint64_t until_us; // it is interrupted then; 0: it has ended
    bool is_hasty;     // it gives its order whatever the nodes report
};

struct site_counts {
    uint64_t actions[SITE_ACTIONS];
    uint64_t reasons[START_REASONS];
    uint64_t interrupted;
    uint64_t forced;
    uint64_t ordered[BOOTSTRAP_RECOVER + 1]; // clusters, by the kind of their order
    uint64_t busy;
    uint64_t repeated;
    uint64_t drills;
    uint64_t undone;
    uint64_t adoptions;
    uint64_t late_stops; // at a successor that is no direct one
    uint64_t suspended;
    uint64_t acknowledged;
    uint64_t by_etcd;
    uint64_t given_up;
};

struct site {
    struct world *world;
    struct random random;
    struct machines machines;
    struct site_counts *counts;
    struct site_server servers[SITE_SERVERS];
    struct site_etcd *etcd; // NULL, except in a swap
    uint32_t address_count;
    uint32_t side;       // mask: the servers on one side of the partition
    bool is_drill_heard; // before its recovery, the others get the calls of the copy
    bool waits;          // the nodes have a secret, so they found nothing by themselves
    struct site_backup backups[SITE_BACKUPS];
    uint32_t backup_count;
    struct site_command commands[SITE_COMMANDS];
    struct sim_disk *scratch;
    struct site_cluster *clusters[SITE_CLUSTERS_MAX];
    uint32_t cluster_count;
    uint32_t write_count;
    uint64_t sent_us[SITE_WRITES_MAX];
    struct site_answer {
        uint64_t revision;
        uint64_t at_us;
    } answers[SITE_WRITES_MAX];
    struct site_credential credentials[SITE_CREDENTIALS_MAX];
    uint32_t credential_count;
    struct site_writes acknowledged;
    struct site_writes wiped; // the operator has destroyed their last copy
};

#define SITE_FAIL(site, rule, ...)                                                       \
    report_fail((site)->world, rule, nullptr, 0, NO_BALLOT, __VA_ARGS__)
#define SITE_TRACE(site, server, format, ...)                                            \
    TRACE((site)->world, nullptr, "* %s " format, machine_label((server)->machine),      \
          __VA_ARGS__)

static inline struct site_server *site_server_of(struct site *site,
                                                 const struct machine *machine)
{
    return &site->servers[machine - site->machines.at];
}

/* ---- starts.c ---- */

/* Counts and traces what is new in a plan. */
void site_note_plan(struct site *site,
                    struct site_server *server,
                    const struct start_plan *plan);

/* ---- site_operator.c ---- */

/* Starts the founders, acts among faults, and then applies remedies until one cluster serves. */
void site_operate(struct site *site);

#define EACH(server, site)                                                               \
    for (struct site_server * (server) = site_next_used(site, (site)->servers);          \
         (server) != nullptr; (server) = site_next_used(site, (server) + 1))

struct site_server *site_next_used(struct site *site, struct site_server *server);
uint32_t site_bit_of(const struct site *site, const struct site_server *server);
uint32_t site_mask_used(struct site *site);
void site_pass(struct site *site, uint64_t time_us);
void site_wipe(struct site *site, struct site_server *server);
void site_restart(struct site *site, struct site_server *server);

void site_stop(struct site *site, struct site_server *server);
void site_strike(struct site *site, struct site_server *server);
void site_join(struct site *site, struct site_server *known);
bool site_do_all_serve(struct site *site);

/* ---- site_copies.c: the operator goes back to file copies of the directories ---- */

/* Of all servers, with --adopt. */
void site_adopt(struct site *site, struct site_server *any);
/* Of one server, without it, while the others are down. */
void site_go_back(struct site *site, struct site_server *server);

/* ---- site_orders.c ---- */

/* Sets --bump-revision, or server/bump-revision, now and then. */
void site_draw_jump(struct site *site, char *out, size_t bytes);

/* Saves the server's data. NULL: it has none. */
const struct site_backup *site_save_backup(struct site *site, struct site_server *server);
/* The backup that the order names. False: its file has changed. */
bool site_read_backup(struct site *site,
                      const struct bootstrap_order *order,
                      struct backup *out);
struct bootstrap_order site_order_founding(struct site *site);
struct bootstrap_order site_order_restore(struct site *site,
                                          const struct site_backup *backup);
struct bootstrap_order site_order_recovery(struct site *site,
                                           const struct site_server *survivor,
                                           uint32_t given_up);
/* Starts a command, which runs for at most this long. It may take the place of an earlier one. */
struct site_command *site_command(struct site *site,
                                  const struct bootstrap_order *order,
                                  uint32_t targets,
                                  uint64_t time_us);
void site_end_commands(struct site *site);
/* Ten times a second. */
void site_run_commands(struct site *site);

/* ---- site_remedies.c ---- */

/* The cluster in which most nodes serve, or NULL. */
const struct site_cluster *site_find_winner(struct site *site, uint32_t *out_serving);
void site_remedy(struct site *site, struct site_server *unused);

/* ---- site_swap.c ---- */

/* Like site_operate(), but the servers begin as members of etcd. */
void site_swap(struct site *site);

/* ---- site_swap_judge.c ---- */

/* The hook `answer` of a swap. */
void site_take_swap_answer(void *context,
                           const struct machine *machine,
                           const struct response *reply);
/* Before a machine is lost: gives up the writes that no other one has. */
void site_judge_loss(struct site *site, const struct site_server *doomed);

/* ---- site_process.c ---- */

enum start_action
site_step(struct site *site, struct site_server *server, enum start_phase phase);
/* Puts the listed servers into its settings, with their present addresses. */
void site_list_nodes(struct site *site, struct site_server *server);
/* The hooks of machines.h. */
void site_start(void *context, struct machine *machine);
void site_watch(void *context, struct machine *machine);
/* After the machine has ended: its next start is a new process. */
void site_end_process(struct site_server *server);
/* `consens recover --force` on a stopped server. False: it has failed, or was interrupted. */
bool site_force(struct site *site, struct site_server *server);

/* ---- site_precautions.c ---- */

/* Before a restore or a recovery replaces the server's files by this data. */
void site_plan_beginning(struct site *site,
                         struct site_server *server,
                         const struct offline_replay *data,
                         const char *jump);
/* The server is the first that has START for this cluster. */
void site_note_beginning(struct site *site,
                         const struct site_server *server,
                         struct site_cluster *cluster);
/* The cluster's directories are replaced by copies. `jump` is the setting of that name. */
void site_note_going_back(struct site *site,
                          struct site_cluster *cluster,
                          bool is_lone,
                          const char *jump);
/* True if both are of one family, and the first has certainly begun later. */
bool site_is_later(const struct site_cluster *one, const struct site_cluster *other);
/* Asks the server to add or to remove a token, or a user of etcd's API. */
void site_change_credential(struct site *site, struct site_server *server);
void site_note_credential(struct site *site,
                          const struct site_server *server,
                          const struct response *reply);
/* The server has acknowledged a write. */
void site_judge_precautions(struct site *site,
                            const struct site_server *server,
                            const struct response *reply);

/* ---- site_judge.c ---- */

bool site_has_write(const struct kv *kv, uint32_t ticket);
void site_write(struct site *site, struct site_server *server);
void site_take_answer(void *context,
                      const struct machine *machine,
                      const struct response *reply);
bool site_is_serving(const struct site *site, const struct site_server *server);
/* True if the first server runs, dials the address of the second, and no partition is between. */
bool site_dials(const struct site_server *from, const struct site_server *to);
/* Reads a settled copy of its directory, which stays in `scratch`. False: it has no data. */
bool site_read(struct site *site,
               const struct site_server *server,
               struct offline_replay *out);

/* Before a run, and after each of its turns. */
void site_judge_run(struct site_server *server, const struct paxos_config *config);
void site_judge_turn(struct site *site, struct site_server *server);
/* After a start that the node has refused. */
void site_judge_refusal(struct site *site, const struct site_server *server);
/* Before a running node acts on its plan, unless that only takes notes. */
void site_judge_plan(struct site *site, struct site_server *server);
/* Before the files are replaced; and once they are settled, which may take several processes. */
void site_judge_old_files(struct site *site, struct site_server *server);
void site_judge_new_files(struct site *site, struct site_server *server);
/* Each write is on some disk. The operator is about to wipe `doomed`, which may be NULL. */
void site_judge_disks(struct site *site, const struct site_server *doomed);
/* Ten times a second. */
void site_judge_pairs(struct site *site);

#endif
