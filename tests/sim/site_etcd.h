/*
 * site_etcd.h - the members of etcd that a swap replaces: the rank and the state of each one's log,
 * but no files.
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_SITE_ETCD_H
#define CONSENS_TESTS_SIM_SITE_ETCD_H

#include "node/takeover/takeover.h"
#include "sim/site.h"

#define SITE_WRONG_KEY "wrong" // only a corrupt state has it

struct site_log {
    uint64_t term; // of its last entry; a restore leaves 1
    uint64_t index;
    uint32_t members; // mask of servers
    uint32_t marked;  // ... that have the alarm CORRUPT
    struct site_writes writes;
};

struct site_member {
    struct site_log log;
    uint64_t current_term;
    bool has_files;     // in place
    bool has_moved;     // a takeover keeps them aside
    bool runs;          // as etcd
    bool is_partial;    // the end of its log cannot be executed
    bool is_wrong;      // its database is corrupt
    bool ignores_alarm; // as release 0.7.0 does
    struct takeover takeover;
};

struct site_etcd {
    struct site_member members[SITE_NAMES];
    struct site_member *leader;
    uint32_t lost; // mask: the machines that never return
};

static inline struct site_member *site_member_of(const struct site *site,
                                                 const struct site_server *server)
{
    return &site->etcd->members[server - site->servers];
}

/* Elects a leader if need be, which appends a write. Some members may not receive it. */
void site_etcd_write(struct site *site);
/* Commits new members and alarms on all that run. False: they are no quorum. */
bool site_etcd_change(struct site *site, uint32_t members, uint32_t marked);

/*
 * ---- the takeover, in the order of node/takeover/takeover.c and node/takeover/takeover_import.c
 * ----
 */

/* Begins a process: puts the members into its settings. False: it refuses. */
bool site_etcd_choose(struct site *site, struct site_server *server);
/* False: it refuses, or was interrupted. */
bool site_etcd_import(struct site *site, struct site_server *server);
/* False: its own data contradicts the snapshot that the replica has fetched. */
bool site_etcd_compare(struct site *site, struct site_server *server);
bool site_etcd_adopt(struct site *site,
                     struct site_server *server,
                     struct paxos_id origin);
/* The hook `stored` of machines.h: moves etcd's files once START is durable. */
void site_etcd_finish(void *context, struct machine *machine);

#endif
