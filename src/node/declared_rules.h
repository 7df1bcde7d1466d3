/*
 * declared_rules.h - when the settings server/restore (C11) and server/recover (Z13) act. The rules
 * are pure functions of what a running node sees.
 *
 * Thread: any.
 */
#ifndef CONSENS_NODE_DECLARED_RULES_H
#define CONSENS_NODE_DECLARED_RULES_H

#include <consens/paxos.h>

#include <stdbool.h>
#include <stdint.h>

enum {
    DECLARED_LISTEN_MS = 3000, // a running member calls at least once a second
    // Silent voters may be starting, or their names may not resolve yet.
    DECLARED_SILENCE_MS = 15 * 1000,
};

enum declared_step { // all but the first take a restart within the process
    DECLARED_NONE = 0,
    DECLARED_RESTART,   // an empty learner forgets a cluster that is gone
    DECLARED_RESTORE,   // replace the empty directory with the backup
    DECLARED_DISCARD,   // empty a directory that has never been part of a cluster
    DECLARED_RECOVER,   // begin a cluster of one with the directory's data
    DECLARED_SET_ASIDE, // keep the directory's data in a subdirectory, and join empty
    DECLARED_YIELD,     // keep the directory as it is, and serve no more
    DECLARED_IMPORT,    // replace the directory with a new import of etcd's files
};

struct declared_verdict {
    enum declared_step step;
    uint32_t after_ms; // the verdict must hold for this long
};

struct restore_facts { // of a node whose cluster has not started
    bool is_founder;
    bool is_restored; // by the setting
    bool has_config;
    bool is_learner;
    bool is_file_changed;    // since the restore
    bool hears_data;         // a node with the data of a cluster
    bool knows_later_member; // it has heard of a member that is no founder
    // Masks of the other founders:
    uint32_t others;
    uint32_t seen;
    uint32_t willing;  // empty with the setting, or restored
    uint32_t replaced; // the Config names another directory
};

struct declared_verdict declared_judge_restore(const struct restore_facts *facts);

struct recover_facts {    // of a node whose directory has the cluster id of the setting
    bool is_named;        // it is NODE
    bool joins;           // server/join
    bool has_quorum;      // or enough voters respond to form one
    bool had_quorum;      // since the process began
    bool is_outlived;     // the cluster has served with this value in place
    bool is_lost;         // too many voters respond with empty directories
    bool hears_successor; // the recovery of this cluster runs
    bool hears_newer;     // a survivor whose log is newer
};

struct declared_verdict declared_judge_recover(const struct recover_facts *facts);

struct survivor_log {
    struct paxos_ballot accepted; // round 0: unknown
    bool has_slots;               // the next two are known; otherwise they are 0
    cs_slot length;
    cs_slot decided;
};

/* The manual's rule for choosing a survivor, as far as the other one's figures are known. */
bool declared_is_newer(const struct survivor_log *other, const struct survivor_log *own);

struct sibling_facts {        // of a node of the recovered cluster
    bool has_changed;         // its members have, since the recovery
    uint32_t sibling_members; // of another recovery of the same cluster; 0: none is heard
};

struct declared_verdict declared_judge_sibling(const struct sibling_facts *facts);

#endif
