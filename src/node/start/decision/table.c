/*
 * The questions that every node asks, in the order of a start. rows.h says how to read them.
 *
 * A Config lists the directories of a cluster. It gets the mark START once all founders have it,
 * and only then may they vote. A successor is a later cluster that a recovery or a restore has made
 * of the same data. Ids such as C11 name the rules in rules.md.
 */
#include "node/start/decision/rows.h"

enum {
    CALL = 1300
}; // ms; a running member dials within 220, and then calls once a second

#define OFFLINE    DISK_RESTORED, -DISK_ORDERED // by `consens snapshot restore`
#define MAY_REJOIN SET_REJOIN, -WAS_MEMBER, -WAS_STAGED

// clang-format off
const struct start_row START_TABLE[] = {
{.phase = START_LOOKED}, // On which directory does the node run? (Z14)
    // A node that is rejoining stays on its stage, an empty subdirectory.
    {IF(WAS_STAGED)},
    // A new directory beside existing data would look to clients as if all keys were deleted.
    {IF(FILES_NEARBY), REFUSE(NEARBY)},
    // A removed member returns only empty, and only to the cluster that its old files name.
    {IF(-SET_REJOIN)},
    {IF(-DISK_REMOVED, -WAS_DROPPED)},
    {IF(-DISK_READABLE), REFUSE(REJOIN_UNREADABLE)},
    {ELSE, DO_STAGE, .sets = WAS_STAGED},

{.phase = START_LOCKED}, // May its files be opened as they are? (C11)
    // A supervisor's restart must not undo the reason for an earlier exit.
    {IF(DISK_REMOVED), REFUSE(REMOVED)},
    {IF(DISK_HALTED), REFUSE(HALTED)},
    {IF(DISK_TWICE), REFUSE(SMALLER_RECOVERY)},
    // A replaced member runs only if server/rejoin can lead it into the successor (Z16).
    {IF(DISK_REPLACED, -SET_REJOIN), REFUSE(REPLACED)},
    // The order for a restore has ended with the last process.
    {IF(DISK_ORDERED, DISK_NODE, -DISK_CONFIG, -WAS_RUN), DO_DISCARD},

{.phase = START_OPENED}, // Does the URL of --join fit? For a member it may be dead.
    {IF(-SET_URL)},
    // A backup begins a new cluster, so it cannot join one.
    {IF(-DISK_CONFIG, DISK_RESTORED), REFUSE(RESTORED_JOINS)},
    // An empty node needs a member index. A member only checks, once, which cluster responds.
    {IF(-URL_ASKED, -DISK_CONFIG, -INDEX_GIVEN), DO_ASK_TO_JOIN, .sets = URL_ASKED},
    {IF(-URL_ASKED, -WAS_RUN), DO_ASK_URL, .sets = URL_ASKED},
    // Another cluster there is a mistake, unless a later question or server/rejoin deals with it.
    {IF(URL_OTHER, URL_WIPED)}, // it halts once it is called (Z8)
    {IF(URL_OTHER, URL_RESTORED, MAY_REJOIN), .sets = WAS_DROPPED},
    {IF(URL_OTHER, URL_SUCCESSOR, DISK_STARTED), DO_YIELD, WHY_REPLACED},
    {IF(URL_OTHER), REFUSE(OTHER_CLUSTER)},
    // A node that its own cluster neither knows nor calls would wait forever.
    {IF(URL_STRANGE, URL_ABSENT, MAY_REJOIN), .sets = WAS_DROPPED},
    {IF(URL_STRANGE), REFUSE(OUT_OF_TOUCH)},

{.phase = START_PLACED}, // Does it found a cluster by itself? (C11, Z8, Z17)
    // It must not vote with another node's promises, and cannot rejoin without a member to ask.
    {IF(DISK_MISPLACED), REFUSE(MISPLACED)},
    {IF(SELF_ALONE, WAS_STAGED), REFUSE(REJOIN_ALONE)},
    // A directory with data needs no empty cluster.
    {IF(DISK_CONFIG)},
    {IF(DISK_ORDERED), DO_WAIT, .sets = SELF_WAITS},
    // `consens snapshot restore` and a takeover are orders of their own.
    {IF(DISK_RESTORED, SELF_NO_CLOCK), REFUSE(NO_CLOCK)},
    {IF(DISK_RESTORED, DISK_SUCCESSOR)}, // it listens first
    {IF(DISK_RESTORED), DO_FOUND},
    // An empty directory may stand for a lost volume, so only a trial on loopback begins unasked.
    {IF(SET_WAITS), DO_WAIT, .sets = SELF_WAITS},
    {IF(SET_ADOPT), DO_WAIT, .sets = SELF_WAITS},
    {IF(DISK_KEPT), DO_WAIT, .sets = SELF_WAITS},
    // A single node may be a wiped member, whose peers still dial it.
    {IF(SELF_ALONE, -WAS_RUN, -PORT_ASKED), DO_ASK_PORT, .sets = PORT_ASKED},
    {IF(-PORT_DIALED), DO_FOUND, .sets = WAS_EMPTY},

{.phase = START_RUNNING, WARNING_OF_BOOTSTRAP}, // Does an order found a cluster? (C11)
    {IF(DISK_STARTED)},
    // A successor would stop a cluster that serves, and hide its later writes (Z16).
    {IF(OFFLINE, DISK_SUCCESSOR, -DISK_CONFIG, PEERS_SERVING),
     WARN(RESTORE_BESIDE_LEADER)},
    {IF(OFFLINE, DISK_SUCCESSOR, -DISK_CONFIG, ORDER_FOUNDS), DO_FOUND,
     WHY_ORDER_BESIDE_RESTORE, CALL},
    {IF(OFFLINE, DISK_SUCCESSOR, -DISK_CONFIG), DO_FOUND, .wait = CALL},
    {IF(OFFLINE, ORDER_FOUNDS), WARN(ORDER_BESIDE_RESTORE)},
    {IF(OFFLINE)},
    // A Config that names a lost directory never starts. START would have come by then (C8).
    {IF(DISK_CONFIG, PEERS_VOID), DO_DISCARD, .wait = LISTEN},
    {IF(DISK_CONFIG)},
    // Without a Config, a restored directory is only a copy of the backup, and ends with its order.
    {IF(DISK_RESTORED, -ORDER_STAGED), DO_DISCARD},
    // Unless it is joining a cluster, the operator learns what the node waits for.
    {IF(-ORDER_FOUNDS, SELF_LEARNER)},
    {IF(-ORDER_FOUNDS, SET_ADOPT), WARN(EMPTY_ADOPTS)},
    {IF(-ORDER_FOUNDS, DISK_KEPT), WARN(EMPTY_BESIDE_KEPT)},
    {IF(-ORDER_FOUNDS, SELF_WAITS), WARN(EMPTY_WAITS)},
    {IF(-ORDER_FOUNDS)},
    // No order founds a cluster beside one that calls its members.
    {IF(-SELF_FOUNDER), WARN(ORDER_NO_FOUNDER)},
    {IF(PEERS_DATA), WARN(ORDER_HEARS_DATA)},
    // The restart makes it forget a cluster that is gone.
    {IF(SELF_LEARNER), DO_RESTART, WHY_ORDER_HEARS_DATA, LISTEN},
    {IF(WAS_FAILURE), WARN(ORDER_FAILED)},
    {IF(ORDER_RESTORE, -ORDER_STAGED, ORDER_UPLOADED), DO_RESTORE},
    {IF(ORDER_RESTORE, -ORDER_STAGED)},
    // Only one node creates the Config, so two orders cannot found two clusters (C8).
    {IF(-SELF_FIRST)},
    {IF(-PEERS_WILLING), WARN(ORDER_WAITS)},
    {IF(DISK_SUCCESSOR), DO_FOUND, .wait = CALL},
    {ELSE, DO_FOUND},

{.phase = START_RUNNING, WARNING_OF_BOOTSTRAP}, // Does an order recover from it? (Z13)
    {IF(-ORDER_RECOVER)},
    {IF(-DISK_LOG), WARN(RECOVER_NO_DATA)},
    // Beside a quorum or a successor, a recovery would make a second cluster.
    {IF(PEERS_QUORUM), WARN(RECOVER_HAS_QUORUM)},
    {IF(PEERS_SUCCESSOR), WARN(RECOVER_TWICE)},
    {IF(DISK_REPLACED), WARN(RECOVER_TWICE)},
    {IF(WAS_FAILURE), WARN(RECOVER_FAILED)},
    // Another voter may have acknowledged writes that this one lacks. Silence proves nothing.
    {IF(PEERS_NEWER), WARN(RECOVER_NEWER)},
    {IF(-PEERS_EVIDENCE), WARN(RECOVER_NO_EVIDENCE)},
    {ELSE, DO_RECOVER, .wait = LISTEN},

{.phase = START_RUNNING, WARNING_OF_CLUSTERS}, // Does another cluster run? (Z16, Z17)
    {IF(-DISK_STARTED)},
    // A replaced member exchanges no votes, but an only voter needs none to lead.
    {IF(DISK_REPLACED, SELF_FOLLOWS), REFUSE(REPLACED)},
    {IF(DISK_REPLACED, -ORDER_FOLLOW), WARN(REPLACED)},
    // A member that meets its successor serves no more. An order or server/rejoin leads it there.
    {IF(PEERS_REPLACED, ORDER_FOLLOW, -PEERS_LEADER), DO_SET_ASIDE},
    {IF(PEERS_REPLACED, SET_REJOIN, -PEERS_QUORUM), WARN(REPLACED)},
    {IF(PEERS_REPLACED), DO_YIELD, WHY_REPLACED},
    // In all other meetings, only the operator knows which cluster counts.
    {IF(PEERS_OLD_LEADER), WARN(BESIDE_PREDECESSOR)},
    {IF(PEERS_FORK, -PEERS_LEADER), WARN(DROPPED_BY_COPY)},
    {IF(PEERS_CALL), WARN(CALLED)},
    {IF(PEERS_OTHER, PEERS_LEADER), WARN(BESIDE_OTHER)},

{.phase = START_RUNNING}, // Does a single node that was dialed found its cluster? (Z17)
    // The caller may have been a stranger, so the node tries again once it has listened.
    // A member's call halts it meanwhile.
    {IF(PORT_DIALED, -DISK_CONFIG, -DISK_RESTORED), DO_RESTART, .wait = LISTEN},

{.phase = START_RUNNING}, // Does it rejoin? (Z14)
    // It has no log and no vote yet, so the cluster does not notice the restart. The Config may
    // not be durable yet: commit_stage() checks that.
    {IF(WAS_STAGED, DISK_CONFIG), DO_COMMIT, .sets = WAS_MEMBER},
    {IF(WAS_STAGED)},
    // A node that is no member restarts on a stage.
    {IF(WAS_DROPPED), DO_RESTART},
    // Once it has followed a leader, or has begun empty, a removal is meant for this process,
    // which must not undo it.
    {IF(SELF_FOLLOWS), .sets = WAS_MEMBER},
    {IF(-DISK_CONFIG), .sets = WAS_MEMBER},
    // A restored cluster has taken so many voters that the old one needs this vote no more.
    {IF(SET_REJOIN, PEERS_SUPERSEDED), DO_RESTART, .sets = WAS_DROPPED},

{.phase = START_REMOVED}, // Does a removed node apply again? (Z14)
    // The removal was that of an earlier process, whose volume this one has inherited. The next
    // run then begins on a stage (START_LOOKED).
    {IF(MAY_REJOIN), DO_RESTART, .sets = WAS_DROPPED},

{.phase = START_END},
};
// clang-format on
