/*
 * facts.h - all that the decision of a start depends on. Each fact is true or false.
 *
 * Thread: any.
 */
#ifndef CONSENS_NODE_START_DECISION_FACTS_H
#define CONSENS_NODE_START_DECISION_FACTS_H

// clang-format off
enum start_fact {
    NO_FACT,

    /* ---- the settings ---- */
    SET_URL,       // server/join has a URL
    SET_WAITS,     // a secret, `insecure` or server/join: it founds nothing by itself
    SET_REJOIN,    // server/rejoin
    SET_ADOPT,     // --adopt

    /* ---- the order of `consens bootstrap`, while it lasts ---- */
    ORDER_FOUNDS,   // a new cluster, empty or restored; FILES_MARK counts too
    ORDER_RESTORE,  // ... from a backup
    ORDER_UPLOADED, // ... which has arrived
    ORDER_STAGED,   // ... and which the directory holds
    ORDER_RECOVER,  // a recovery of this node's cluster, from this node
    ORDER_FOLLOW,   // ... or from another one

    /* ---- the node's directory ---- */
    DISK_NODE,       // it has a superblock
    DISK_READABLE,   // ... that is valid
    DISK_CONFIG,     // it has a Config, or may have one
    DISK_STARTED,    // ... with START, so it may have voted
    DISK_RESTORED,   // it began with a backup or an import
    DISK_ORDERED,    // ... for an order
    DISK_SUCCESSOR,  // ... of a cluster, whose members the new one would stop
    DISK_LOG,        // its log or snapshot has a slot
    DISK_KEPT,       // a subdirectory has the files of an earlier cluster
    DISK_HALTED,     // an earlier run has halted, and has left the note `halted`
    DISK_REMOVED,    // ... because its member was removed
    DISK_TWICE,      // an old release has stopped it as the smaller of two recoveries
    DISK_REPLACED,   // it has stopped at its successor
    DISK_MISPLACED,  // it belongs to another node

    /* ---- other files ---- */
    FILES_NEARBY,    // the node has no data, but a directory that it may have meant has
    FILES_MARK,      // server/data has the file `bootstrap`

    /* ---- questions before the node runs ---- */
    URL_ASKED,
    URL_OTHER,     // another cluster responds there
    URL_WIPED,     // ... a fellow member that has lost its disk, and serves alone
    URL_RESTORED,  // ... one from a backup or a recovery
    URL_SUCCESSOR, // ... a successor of this node's cluster
    URL_STRANGE,   // this node's cluster, whose present members neither know nor call it
    URL_ABSENT,    // ... and have none of its name
    PORT_ASKED,
    PORT_DIALED,   // somebody connects to the peer port, or a member of etcd's list runs

    /* ---- the member index ---- */
    SELF_ALONE,    // the node knows no other
    INDEX_GIVEN,   // the previous run has named it (Z6)
    SELF_FOUNDER,  // the settings list it, and it did not join later
    SELF_FIRST,    // ... and the one that creates their Config
    SELF_WAITS,    // it began this run without a cluster, and founds nothing by itself
    SELF_NO_CLOCK, // its restored cluster needs the time, but the clock is not set
    SELF_LEARNER,  // it has heard of a cluster in which it has no vote yet
    SELF_FOLLOWS,  // it is content with a leader

    /* ---- the peers ---- */
    PEERS_LEADER,     // of this node's cluster
    PEERS_QUORUM,     // that, or enough voters respond to elect one
    PEERS_EVIDENCE,   // each other voter is empty, is no newer, or is given up by name
    PEERS_NEWER,      // a survivor has a newer log
    PEERS_SUCCESSOR,  // a successor of this node's cluster is heard
    PEERS_REPLACED,   // ... at a member's address
    PEERS_SUPERSEDED, // a restored cluster has the names of too many voters (Z14)
    PEERS_OTHER,      // another cluster replies at a member's address
    PEERS_FORK,       // the only voter replies, on a copy from before this node joined
    PEERS_CALL,       // another cluster has a member of this node's name
    PEERS_OLD_LEADER, // ... and a leader, although this cluster is its successor
    PEERS_SERVING,    // another cluster with a leader lately had a member of this name
    PEERS_DATA,       // a node with the data of a cluster is heard
    PEERS_WILLING,    // all other founders are empty, or have restored the same backup
    PEERS_VOID,       // all respond without START, and one has another directory now

    /* ---- only for etcd_table.c: the settings and the files ---- */
    SET_ETCD,        // the node was started as etcd
    SET_JOIN,        // initial-cluster-state=existing
    SET_FORCE,       // force-new-cluster
    SET_NAME,        // etcd's name, if the directory has another
    DISK_IMPORTING,  // it began with etcd's files, which have not all been moved yet
    DISK_SAME,       // ... and still hold the data with which it got its Config
    FILES_SNAP,      // etcd's `snap` is in place
    FILES_ETCD,      // that, or its `wal`
    FILES_WAL_DIR,   // its --wal-dir has segments
    FILES_MOVED,     // before-consens has its database
    FILES_NESTED,    // a whole `member` was moved into this one
    FILES_PENDING,   // this process is taking etcd's files over
    FILES_PARTIAL,   // ... and could not execute all of their WAL
    FILES_ALARM,     // ... and has found the alarm CORRUPT there
    FILES_CORRUPT,   // ... which names this member
    FILES_FETCHED,   // ... and has begun to fetch a peer's data instead

    /* ---- only for etcd_table.c: a takeover, while the node has no leader ---- */
    TAKEOVER_IMPORTED, // the node began with etcd's data, and has never followed a leader
    TAKEOVER_SPLIT,    // it has followed one, and a peer waits with a log that etcd used
    TAKEOVER_WAITING,  // a peer waits with etcd's data, and shares no Config with it
    TAKEOVER_EMPTY,    // this node or a peer has none
    TAKEOVER_FORMED,   // a peer belongs to a cluster without this directory
    TAKEOVER_SILENT,   // a peer does not respond

    RANKS_ALL,      // the ranks of all founders' logs are heard (C14)
    RANKS_CONFLICT, // ... and their data differs more than the ranks explain
    RANKS_OWN,      // the best log of those that are heard is this node's
    RANKS_NEWER,    // ... has a higher rank than this node's
    RANKS_SAME,     // ... gives the state that this node has
    RANKS_PARTIAL,  // ... could not be executed
    RANKS_RESTORED, // ... is that of a restore, on which etcd has never run

    /* ---- the memory of the process ---- */
    WAS_RUN,       // this is a restart within the process
    WAS_EMPTY,     // it began without data, and was free to found a cluster
    WAS_FORCED,    // the cluster has had a quorum with force-new-cluster; also a note
    WAS_MEMBER,    // or it began empty, so a removal is meant for this process
    WAS_DROPPED,   // the node has found that it is no member
    WAS_STAGED,    // it runs on an empty stage until it is admitted (Z14)
    WAS_FAILURE,   // the order, or force-new-cluster, has failed

    START_FACTS,
};
// clang-format on

#endif
