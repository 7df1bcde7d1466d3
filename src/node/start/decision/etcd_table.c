/*
 * The questions that only a node asks which runs as etcd, before those of table.c. They concern the
 * takeover of etcd's files, and the flags initial-cluster-state and force-new-cluster, which are
 * such a node's orders. rows.h says how to read them.
 */
#include "node/start/decision/rows.h"

#define TAKING_OVER FILES_PENDING, -DISK_STARTED

// clang-format off
const struct start_row START_ETCD_TABLE[] = {
{.phase = START_AS_ETCD}, // Whose list of members counts? (C12, C13)
    // With the data of both programs, only the operator knows which is wanted.
    {IF(FILES_NESTED), REFUSE(BESIDE_ETCD)},
    {IF(FILES_ETCD, DISK_CONFIG, -DISK_IMPORTING), REFUSE(BESIDE_ETCD)},
    {IF(FILES_ETCD, DISK_RESTORED, -DISK_IMPORTING), REFUSE(BESIDE_ETCD)},
    // The cluster has formed, and a crash has only interrupted the move of etcd's files.
    {IF(DISK_IMPORTING, DISK_STARTED, FILES_MOVED, -FILES_SNAP), DO_RESUME},
    // The flag drops the other members only if none runs, because they may have a quorum (Z18).
    {IF(FILES_ETCD, SET_FORCE, -PORT_ASKED), DO_ASK_PORT, .sets = PORT_ASKED},
    {IF(FILES_ETCD, SET_FORCE, -PORT_DIALED), DO_TAKE_ALONE},
    // As in etcd, data outranks the settings. etcd may have run since an unfinished import.
    {IF(DISK_IMPORTING), DO_TAKE_OVER},
    {IF(DISK_CONFIG), DO_RESUME},
    {IF(DISK_RESTORED), DO_LIST},
    {IF(FILES_ETCD), DO_TAKE_OVER},
    // Traces of data mean a loss or a wrong path, which an empty cluster would hide.
    {IF(FILES_MOVED, -SET_JOIN), REFUSE(TAKEOVER_GONE)},
    {IF(FILES_WAL_DIR), DO_TAKE_OVER},
    {IF(FILES_NEARBY), REFUSE(NEARBY)},
    {ELSE, DO_LIST},

{.phase = START_LOCKED}, // Are etcd's files imported now? (C13)
    // The cluster that has removed this member may still serve.
    {IF(DISK_REMOVED, SET_FORCE), REFUSE(FORCE_REMOVED)},
    // The flag would make a second successor of a cluster that has one (Z16).
    {IF(DISK_REPLACED, SET_FORCE), REFUSE(REPLACED)},
    // etcd may have run since the last process, but not during this one, which holds its lock.
    {IF(FILES_PENDING, -WAS_RUN), DO_IMPORT},

{.phase = START_READ}, // Is the state of etcd's files imported? (C12, C13)
    // etcd may blame the wrong member or none, so its alarm stops each founder that knows it.
    {IF(FILES_CORRUPT, SET_FORCE), REFUSE(FORCE_CORRUPT)},
    {IF(FILES_ALARM, -SELF_ALONE), REFUSE(CORRUPT)},
    // An entry that cannot be executed matters only if no peer has a better log.
    {IF(FILES_PARTIAL, SELF_ALONE), REFUSE(PARTIAL_LOG)},
    // A Config stays, because a peer may have START. With other data, etcd has run since.
    {IF(DISK_SAME, -WAS_RUN)},
    {ELSE, DO_IMPORT},

{.phase = START_PLACED}, // Has an empty node that joins anybody to ask? (Z15)
    {IF(SET_JOIN, SELF_ALONE, -DISK_CONFIG, -DISK_RESTORED, -WAS_STAGED),
     REFUSE(EXISTING_ALONE)},

{.phase = START_RUNNING, WARNING_OF_RECOVER}, // Does force-new-cluster act? (Z18)
    {IF(-SET_FORCE)},
    // A takeover that has all its members needs no flag, nor does one that the others have
    // finished.
    {IF(TAKING_OVER, RANKS_ALL)},
    {IF(TAKING_OVER, TAKEOVER_FORMED)},
    // The first member that is migrated lags, so the operator must learn which log is best.
    {IF(TAKING_OVER, RANKS_NEWER), WARN(FORCE_NEWER)},
    {IF(TAKING_OVER, -SELF_ALONE), WARN(FORCE_DIALED)},
    // As in etcd, the flag lets an empty directory found a cluster. The path may be wrong.
    {IF(WAS_EMPTY, -DISK_STARTED), WARN(FORCE_EMPTY)},
    {IF(WAS_EMPTY, WAS_FORCED), WARN(FORCE_EMPTY)},
    {IF(-DISK_STARTED)},
    // The flag acts once, because it is often left in place.
    {IF(WAS_FORCED), WARN(FORCE_SPENT)},
    // Only a new cluster can give a member another name, and a single member loses nothing.
    {IF(SELF_ALONE, SET_NAME), DO_RECOVER},
    // Beside a quorum or a successor, a recovery would make a second cluster.
    {IF(PEERS_QUORUM), DO_NOTE_OUTLIVED, .sets = WAS_FORCED},
    {IF(PEERS_SUCCESSOR), DO_NOTE_OUTLIVED, .sets = WAS_FORCED},
    // The node recovers unless that has failed, or would drop the writes of a running member.
    {IF(WAS_FAILURE), WARN(FORCE_FAILED)},
    {IF(PEERS_NEWER), WARN(FORCE_NEWER)},
    {IF(TAKEOVER_IMPORTED, TAKEOVER_WAITING), WARN(TAKEOVER_LEFT)},
    {IF(TAKEOVER_SPLIT), WARN(TAKEOVER_SPLIT)},
    {ELSE, DO_RECOVER, .wait = LISTEN},

{.phase = START_RUNNING, WARNING_OF_TAKEOVER}, // Why does a takeover not finish? (C12)
    // Only a directory that has never followed a leader knows that an undo loses nothing.
    {IF(DISK_STARTED, TAKEOVER_IMPORTED, TAKEOVER_WAITING, -PEERS_QUORUM),
     WARN(TAKEOVER_LEFT)},
    // After a partial undo, both programs may have served. A quorum shows that etcd has not.
    {IF(TAKEOVER_SPLIT, -PEERS_QUORUM), WARN(TAKEOVER_SPLIT)},
    {IF(DISK_STARTED)},
    // An empty node is concerned only if its peers wait for it, and it has no cluster to join.
    {IF(-TAKEOVER_IMPORTED, -TAKEOVER_WAITING)},
    {IF(-TAKEOVER_IMPORTED, TAKEOVER_FORMED)},
    // A cluster may have served, so no remedy that returns to etcd's data is safe beside it.
    {IF(TAKEOVER_FORMED), WARN(TAKEOVER_FORMED)},
    // Only etcd can change its members, or tell which of them is right.
    {IF(TAKEOVER_EMPTY), WARN(TAKEOVER_DIFFERS)},
    {IF(RANKS_CONFLICT), WARN(TAKEOVER_DIFFERS)},
    // A restore can be repeated without loss, on machines that may have no etcd.
    {IF(TAKEOVER_SILENT, RANKS_RESTORED), WARN(TAKEOVER_RESTORED)},
    {IF(TAKEOVER_SILENT), WARN(TAKEOVER_SILENT)},
    {ELSE, WARN(TAKEOVER_WAITS)},

{.phase = START_RUNNING, WARNING_OF_TAKEOVER}, // With whose data does it form? (C14)
    {IF(-FILES_PENDING)},
    // A Config ends the choice, unless it names a directory that is gone and so can never start.
    {IF(DISK_CONFIG, -DISK_STARTED, PEERS_VOID), DO_IMPORT, .wait = LISTEN},
    {IF(DISK_CONFIG)},
    // A silent founder may have the best log, and the logs of two clusters cannot be compared.
    {IF(-RANKS_ALL)},
    {IF(RANKS_CONFLICT)},
    // The best log has every acknowledged write. An earlier fetch may have overwritten its state.
    {IF(RANKS_OWN, FILES_FETCHED), DO_IMPORT},
    {IF(RANKS_OWN, RANKS_PARTIAL), REFUSE(PARTIAL_LOG)},
    // Only equal states form a cluster, so each founder takes that one, if it is complete.
    {IF(RANKS_PARTIAL)},
    {IF(RANKS_SAME, -FILES_FETCHED)},
    {ELSE, DO_FETCH, WHY_TAKEOVER_FETCHES},

{.phase = START_END},
};
// clang-format on
