/*
 * The table is a list of questions, each of which is asked in one phase of a start (table.h).
 *
 * - The first row whose facts (facts.h) all hold answers its question. A minus sign means "not".
 * - A row has an action (table.h), a message (reasons.c), both or neither. With neither, it only
 *   keeps the rows below it from answering.
 * - A row acts once it has been the answer for `wait` ms. Meanwhile its message is a warning.
 *   When it acts, it also `sets` or clears a fact of the process's memory.
 * - Of several questions of a phase, the first with an action decides, and the last with a message
 *   gives the warning of its kind.
 *
 * A Config lists the directories of a cluster. It gets the mark START once all founders have it,
 * and only then may they vote. A successor is the cluster that a recovery or a restore has made of
 * this one. Ids such as C12 name the rules in rules.md.
 */
#include "node/start/decision/table.h"

#include "base/check.h"

#include <string.h>

enum {
    FACTS_MAX = 6,
    LISTEN = START_LISTEN_MS,
    CALL = 1300, // a running member dials within 220 ms, and then calls once a second
};

struct row {
    int16_t when[FACTS_MAX];
    enum start_action action;
    enum start_reason reason;
    uint32_t wait;
    int16_t sets;               // a fact of the memory
    enum start_phase phase;     // only in the head of a question
    enum start_warning warning; // likewise
};

#define IF(...)     .when = {__VA_ARGS__}
#define ELSE        IF(NO_FACT)
#define REFUSE(why) DO_REFUSE, WHY_##why
#define WARN(why)   DO_NOTHING, WHY_##why
#define BY_COMMAND  DISK_RESTORED, -DISK_ORDERED
#define TAKING_OVER FILES_PENDING, -DISK_STARTED
#define MAY_REJOIN  SET_REJOIN, -WAS_MEMBER, -WAS_STAGED

// clang-format off
static const struct row TABLE[] = {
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
    {IF(FILES_IN_MEMBER, -SET_JOIN), REFUSE(IN_MEMBER)},
    {IF(FILES_IN_NATIVE, -SET_JOIN), REFUSE(IN_NATIVE)},
    {ELSE, DO_LIST},

{.phase = START_LOOKED}, // On which directory does the node run? (Z14)
    // A node that is rejoining stays on its stage, an empty subdirectory.
    {IF(WAS_STAGED)},
    // A new directory beside existing data would look to clients as if all keys were deleted.
    {IF(-DISK_NODE, -SET_URL, FILES_IN_ETCD), REFUSE(IN_ETCD)},
    {IF(-DISK_NODE, -SET_URL, FILES_RENAMED), REFUSE(RENAMED)},
    {IF(-SET_JOIN, -SET_URL, -SET_WAITS, FILES_ELSEWHERE), REFUSE(ELSEWHERE)},
    // Operators delete the directory of a removed node, so it must not contain another.
    {IF(FILES_AROUND), REFUSE(AROUND)},
    // A removed member returns only empty, and only to the cluster that its old files name.
    {IF(-SET_REJOIN)},
    {IF(-DISK_REMOVED, -WAS_DROPPED)},
    {IF(-DISK_READABLE), REFUSE(REJOIN_UNREADABLE)},
    {ELSE, DO_STAGE, .sets = WAS_STAGED},

{.phase = START_LOCKED}, // May its files be opened as they are? (C11, C13)
    // A supervisor's restart must not undo the reason for an earlier exit.
    {IF(DISK_REMOVED), REFUSE(REMOVED)},
    {IF(DISK_HALTED), REFUSE(HALTED)},
    {IF(DISK_TWICE), REFUSE(SMALLER_RECOVERY)},
    // A replaced member runs only if server/rejoin can lead it into the successor (Z16).
    {IF(DISK_REPLACED, -SET_REJOIN), REFUSE(REPLACED)},
    {IF(DISK_REPLACED, SET_FORCE), REFUSE(REPLACED)},
    // etcd may have run since the last process, but not during this one, which holds its lock.
    {IF(WAS_RUN)},
    {IF(FILES_PENDING), DO_IMPORT},
    // The order for a restore has ended with the last process.
    {IF(DISK_ORDERED, DISK_UNUSED, -DISK_CONFIG), DO_DISCARD},

{.phase = START_READ}, // Is the state of etcd's files imported? (C12, C13)
    // etcd may blame the wrong member or none, so its alarm stops each founder that knows it.
    {IF(FILES_CORRUPT, SET_FORCE), REFUSE(FORCE_CORRUPT)},
    {IF(FILES_ALARM, -SELF_ALONE), REFUSE(CORRUPT)},
    // An entry that cannot be executed matters only if no peer has a better log.
    {IF(FILES_PARTIAL, SELF_ALONE), REFUSE(PARTIAL_LOG)},
    // A Config stays, because a peer may have START. With other data, etcd has run since.
    {IF(DISK_SAME, -WAS_RUN)},
    {ELSE, DO_IMPORT},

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
    // The operator expects data, and waiting would bring none.
    {IF(SET_REMOVED), REFUSE(REMOVED_SETTING)},
    {IF(SELF_ALONE, SET_ETCD, SET_JOIN), REFUSE(EXISTING_ALONE)},
    {IF(FILES_IN_ETCD, -SELF_JOINED), REFUSE(IN_ETCD)},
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
    {IF(BY_COMMAND, DISK_SUCCESSOR, -DISK_CONFIG, PEERS_SERVING),
     WARN(RESTORE_BESIDE_LEADER)},
    {IF(BY_COMMAND, DISK_SUCCESSOR, -DISK_CONFIG, ORDER_FOUNDS), DO_FOUND,
     WHY_ORDER_BESIDE_RESTORE, CALL},
    {IF(BY_COMMAND, DISK_SUCCESSOR, -DISK_CONFIG), DO_FOUND, .wait = CALL},
    {IF(BY_COMMAND, ORDER_FOUNDS), WARN(ORDER_BESIDE_RESTORE)},
    {IF(BY_COMMAND)},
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
    {IF(WAS_FAILURE), WARN(RESTORE_FAILED)},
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

{.phase = START_RUNNING, WARNING_OF_RECOVER}, // Is a setting left that no longer acts?
    {IF(SET_REMOVED), WARN(REMOVED_SETTING)},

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

{.phase = START_RUNNING}, // Does a single node that was dialed found its cluster? (Z17)
    // The caller may have been a stranger, so the node tries again once it has listened.
    // A member's call halts it meanwhile.
    {IF(PORT_DIALED, -DISK_CONFIG, -DISK_RESTORED), DO_RESTART, .wait = LISTEN},

{.phase = START_RUNNING}, // Does it rejoin? (Z14)
    // It has no log and no vote yet, so the cluster does not notice the restart.
    {IF(WAS_STAGED, DISK_CONFIG), DO_COMMIT, .sets = WAS_MEMBER},
    {IF(WAS_STAGED)},
    // A node that is no member restarts on a stage.
    {IF(WAS_DROPPED), DO_RESTART},
    // From here on, a removal is meant for this process, which must not undo it.
    {IF(SELF_FOLLOWS), .sets = WAS_MEMBER},
    {IF(-DISK_CONFIG), .sets = WAS_MEMBER},
    // A restored cluster has taken so many voters that the old one needs this vote no more.
    {IF(SET_REJOIN, PEERS_SUPERSEDED), DO_RESTART, .sets = WAS_DROPPED},

{.phase = START_REMOVED}, // Does a removed node apply again? (Z14)
    // The removal was that of an earlier process, whose volume this one has inherited.
    {IF(MAY_REJOIN), DO_RESTART, .sets = WAS_DROPPED},
};
// clang-format on

static const struct row *const END = TABLE + sizeof TABLE / sizeof *TABLE;

static bool holds(const struct row *row, const bool *facts)
{
    for (size_t i = 0; i < FACTS_MAX && row->when[i] != NO_FACT; i++) {
        if (row->when[i] > 0 ? !facts[row->when[i]] : facts[-row->when[i]]) {
            return false;
        }
    }
    return true;
}

/* Returns the question's first row that holds, or else its head, which does nothing. */
static const struct row *answer(const struct row *head, const bool *facts)
{
    for (const struct row *row = head + 1; row < END && row->phase == 0; row++) {
        if (holds(row, facts)) {
            return row;
        }
    }
    return head;
}

/*
 * True once the row has been the answer for its `wait`. A change to a row with the same effect and
 * no shorter wait keeps the elapsed time, because the stronger evidence covered that time too.
 */
static bool is_due(struct start_timer *timer, const struct row *row, uint64_t now_ms)
{
    const struct row *last = timer->row;
    if (last == NULL || last->action != row->action || last->sets != row->sets ||
        last->wait > row->wait) {
        timer->since_ms = now_ms;
    }
    timer->row = row;
    return now_ms >= timer->since_ms + row->wait;
}

/*
 * Asks all questions of the phase, and returns the action and warnings for the node to carry out.
 */
struct start_plan start_step(struct start *start, enum start_phase phase, uint64_t now_ms)
{
    struct start_plan plan = {0};
    size_t question = 0;
    // A process that was frozen has heard nothing.
    bool was_frozen = start->step_ms != 0 && now_ms > start->step_ms + LISTEN;
    if (phase != START_RUNNING || was_frozen) {
        memset(start->timers, 0, sizeof start->timers);
    }
    start->step_ms = phase == START_RUNNING ? now_ms : 0;
    for (const struct row *head = TABLE; head < END; head++) {
        if (head->phase != phase) {
            continue;
        }
        const struct row *row = answer(head, start->facts);
        if (row->reason != WHY_NONE) {
            plan.warnings[head->warning] = row->reason;
        }
        CHECK(question < START_QUESTIONS_MAX);
        if (is_due(&start->timers[question++], row, now_ms) &&
            plan.action == DO_NOTHING) {
            plan.action = row->action;
            plan.reason = row->reason;
            start->facts[row->sets < 0 ? -row->sets : row->sets] = row->sets > 0;
        }
    }
    return plan;
}
