/*
 * The table is a list of questions. The first row whose facts all hold answers its question; a
 * minus sign means "not". A row acts once it has been the answer for `wait` ms. Of several
 * questions of a phase, the first with an action decides. Meanwhile a row's reason is a warning.
 */
#include "start/table.h"

#include "base/check.h"

#include <string.h>

enum {
    FACTS_MAX = 6,
    LISTEN = START_LISTEN_MS,
    SILENCE = START_SILENCE_MS,
    MOMENT = 500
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
#define NOT_SERVING -WAS_SERVING, -WAS_OUTLIVED
#define MAY_REJOIN  SET_REJOIN, -WAS_MEMBER, -WAS_STAGED

// clang-format off
static const struct row TABLE[] = {
{.phase = START_AS_ETCD}, // Whose list of members counts? (C12, C13)
    {IF(FILES_NESTED), REFUSE(BESIDE_ETCD)},
    {IF(FILES_ETCD, DISK_CONFIG, -DISK_IMPORTING), REFUSE(BESIDE_ETCD)},
    {IF(FILES_ETCD, DISK_RESTORED, -DISK_IMPORTING), REFUSE(BESIDE_ETCD)},
    {IF(DISK_IMPORTING, DISK_STARTED, FILES_MOVED, -FILES_SNAP), DO_RESUME},
    {IF(FILES_ETCD, SET_FORCE, -PORT_ASKED), DO_ASK_PORT, .sets = PORT_ASKED},
    {IF(FILES_ETCD, SET_FORCE, -PORT_DIALED), DO_TAKE_ALONE},
    {IF(DISK_IMPORTING), DO_TAKE_OVER},
    {IF(DISK_CONFIG), DO_RESUME},
    {IF(DISK_RESTORED), DO_LIST},
    {IF(FILES_ETCD), DO_TAKE_OVER},
    {IF(FILES_MOVED, -SET_JOIN), REFUSE(TAKEOVER_GONE)},
    {IF(FILES_WAL_DIR), DO_TAKE_OVER},
    {IF(FILES_IN_MEMBER, -SET_JOIN), REFUSE(IN_MEMBER)},
    {IF(FILES_IN_NATIVE, -SET_JOIN), REFUSE(IN_NATIVE)},
    {ELSE, DO_LIST},

{.phase = START_LOOKED}, // On which directory does the node run? (Z14)
    {IF(WAS_STAGED)},
    {IF(-DISK_NODE, -SET_URL, FILES_IN_ETCD), REFUSE(IN_ETCD)},
    {IF(-DISK_NODE, -SET_URL, FILES_RENAMED), REFUSE(RENAMED)},
    {IF(-SET_REJOIN)},
    {IF(-DISK_REMOVED, -WAS_DROPPED)},
    {IF(-DISK_READABLE), REFUSE(REJOIN_UNREADABLE)},
    {ELSE, DO_STAGE, .sets = WAS_STAGED},

{.phase = START_LOCKED}, // May its files be opened as they are? (C11, C13)
    {IF(DISK_REMOVED), REFUSE(REMOVED)},
    {IF(DISK_HALTED), REFUSE(HALTED)},
    {IF(DISK_TWICE), REFUSE(SMALLER_RECOVERY)},
    // A replaced member runs only if a setting can lead it into the successor (Z16).
    {IF(DISK_REPLACED, -SET_REJOIN, -SET_RECOVER), REFUSE(REPLACED)},
    {IF(DISK_REPLACED, SET_SURVIVOR), REFUSE(REPLACED)},
    {IF(DISK_REPLACED, SET_FORCE), REFUSE(REPLACED)},
    {IF(WAS_RUN)},
    {IF(FILES_PENDING), DO_IMPORT},
    // The settings or the backup may have changed since the last process.
    {IF(DISK_UNUSED, DISK_RESTORED, DISK_BY_SETTING), DO_DISCARD},
    {IF(DISK_UNUSED, -DISK_RESTORED, DISK_CONFIG, SET_RESTORE), DO_DISCARD},

{.phase = START_OPENED}, // Does the URL of --join fit? For a member it may be dead.
    {IF(-SET_URL)},
    {IF(-DISK_CONFIG, DISK_RESTORED), REFUSE(RESTORED_JOINS)},
    {IF(-URL_ASKED, -DISK_CONFIG, -SEAT_GIVEN), DO_ASK_TO_JOIN, .sets = URL_ASKED},
    {IF(-URL_ASKED, -WAS_RUN), DO_ASK_URL, .sets = URL_ASKED},
    {IF(URL_OTHER, URL_WIPED)}, // it halts once it is called (Z8)
    {IF(URL_OTHER, URL_SUCCESSOR, DISK_LOST)},
    {IF(URL_OTHER, URL_SUCCESSOR, DISK_STAYED)},
    {IF(URL_OTHER, URL_RESTORED, MAY_REJOIN), .sets = WAS_DROPPED},
    {IF(URL_OTHER), REFUSE(OTHER_CLUSTER)},
    {IF(URL_STRANGE, URL_ABSENT, MAY_REJOIN), .sets = WAS_DROPPED},
    {IF(URL_STRANGE), REFUSE(OUT_OF_TOUCH)},

{.phase = START_SEATED}, // May it found an empty cluster? (Z8, Z17)
    {IF(DISK_MISPLACED), REFUSE(MISPLACED)},
    {IF(SEAT_ALONE, WAS_STAGED), REFUSE(REJOIN_ALONE)},
    {IF(DISK_CONFIG)},
    {IF(DISK_RESTORED)},
    {IF(SEAT_ALONE, SET_ETCD, SET_JOIN), REFUSE(EXISTING_ALONE)},
    {IF(FILES_IN_ETCD, -SEAT_JOINED), REFUSE(IN_ETCD)},
    {IF(SET_RESTORE)},
    {IF(SET_RECOVER)},
    {IF(SET_ADOPT)},
    {IF(SET_JOIN_ONLY)},
    {IF(DISK_KEPT)},
    {IF(SEAT_ALONE, -WAS_RUN, -PORT_ASKED), DO_ASK_PORT, .sets = PORT_ASKED},
    {IF(-PORT_DIALED), DO_FOUND, .sets = WAS_EMPTY},

{.phase = START_RUNNING}, // Has the cluster been serving? (Z16)
    {IF(WAS_FROZEN), .wait = LISTEN, .sets = -WAS_FROZEN},
    {IF(PEERS_LEADER, PEERS_ALL), .sets = WAS_SERVING},
    {IF(PEERS_LEADER, PEERS_STAY), .sets = WAS_SERVING},
    {IF(PEERS_LEADER, WAS_OUTLIVED), .sets = WAS_SERVING},
    {IF(PEERS_LEADER), .wait = SILENCE, .sets = WAS_SERVING},
    {ELSE, .wait = SILENCE, .sets = -WAS_SERVING},
{.phase = START_RUNNING}, // Has the cluster of server/recover got a successor? (Z13)
    {IF(DISK_LOST, PEERS_SUCCESSOR), .sets = WAS_SUCCEEDED},
{.phase = START_RUNNING}, // Was the setting left in place? The survivor knows at once.
    {IF(-DISK_LOST)},
    {IF(WAS_OUTLIVED)},
    {IF(WAS_SUCCEEDED, -WAS_SERVING, -DISK_STAYED)},
    {IF(SET_SURVIVOR, PEERS_QUORUM), DO_NOTE_OUTLIVED, .sets = WAS_OUTLIVED},
    {IF(PEERS_LEADER), DO_NOTE_OUTLIVED, .wait = SILENCE, .sets = WAS_OUTLIVED},

{.phase = START_RUNNING, WARNING_OF_RECOVER}, // Does it act in the lost cluster?
    {IF(-DISK_LOST)},
    {IF(WAS_SUCCEEDED, DISK_STAYED), WARN(RECOVER_BESIDE_QUORUM)},
    {IF(WAS_SUCCEEDED, -SET_JOIN, -SET_ETCD), WARN(RECOVER_NEEDS_JOIN)},
    {IF(WAS_SUCCEEDED, NOT_SERVING, PEERS_RETURNED), DO_SET_ASIDE, WHY_RECOVER_JOINS},
    {IF(WAS_SUCCEEDED, NOT_SERVING, -PEERS_QUORUM), DO_SET_ASIDE, WHY_RECOVER_JOINS,
     2 * MOMENT},
    // A cluster that serves may have acknowledged writes that its successor lacks.
    {IF(WAS_SUCCEEDED, PEERS_QUORUM), WARN(RECOVER_BESIDE_QUORUM)},
    {IF(WAS_SUCCEEDED), DO_SET_ASIDE, WHY_RECOVER_JOINS, SILENCE},
    {IF(-PEERS_SURVIVOR, -SET_SURVIVOR), WARN(RECOVER_NO_MEMBER)},
    {IF(PEERS_QUORUM), WARN(RECOVER_HAS_QUORUM)},
    {IF(WAS_FAILURE), WARN(RECOVER_FAILED)},
    {IF(-SET_SURVIVOR), WARN(RECOVER_WAITS)},
    {IF(WAS_OUTLIVED), WARN(RECOVER_OUTLIVED)},
    {IF(PEERS_NEWER), WARN(RECOVER_NEWER)},
    {IF(SET_EVIDENCE, -PEERS_EVIDENCE), WARN(RECOVER_NO_EVIDENCE)},
    {IF(SET_EVIDENCE), DO_RECOVER, WHY_RECOVER_SOON, LISTEN},
    {IF(PEERS_EMPTY), DO_RECOVER, WHY_RECOVER_SOON, LISTEN},
    {ELSE, DO_RECOVER, WHY_RECOVER_SOON, SILENCE},
{.phase = START_RUNNING, WARNING_OF_RECOVER}, // And on any other directory?
    {IF(-SET_RECOVER)},
    {IF(DISK_LOST)},
    {IF(DISK_RECOVERED, PEERS_LARGER, -DISK_GROWN), DO_YIELD, WHY_SMALLER_RECOVERY},
    {IF(DISK_RECOVERED, PEERS_SIBLING), WARN(RECOVER_TWICE)},
    {IF(DISK_RECOVERED), WARN(RECOVER_DONE)},
    {IF(DISK_CONFIG), WARN(RECOVER_OTHER_ID)},
    {IF(SET_SURVIVOR), WARN(RECOVER_NO_DATA)},
    {IF(SET_OUTSIDER, -PEERS_SURVIVOR), WARN(RECOVER_OUTSIDER)},
    {ELSE, WARN(RECOVER_WAITS)},
{.phase = START_RUNNING, WARNING_OF_RECOVER}, // Does force-new-cluster act? (Z18)
    {IF(-SET_FORCE)},
    {IF(FILES_PENDING, -DISK_CONFIG, -SEAT_ALONE), WARN(FORCE_DIALED)},
    // As in etcd, the flag lets an empty directory found a cluster. The path may be wrong.
    {IF(WAS_EMPTY, -DISK_STARTED), WARN(FORCE_EMPTY)},
    {IF(WAS_EMPTY, WAS_FORCED), WARN(FORCE_EMPTY)},
    {IF(-DISK_STARTED)},
    {IF(WAS_FORCED), WARN(FORCE_SPENT)},
    {IF(PEERS_QUORUM), DO_NOTE_OUTLIVED, .sets = WAS_FORCED},
    {IF(PEERS_SUCCESSOR), DO_NOTE_OUTLIVED, .sets = WAS_FORCED},
    {IF(WAS_FAILURE), WARN(FORCE_FAILED)},
    {IF(PEERS_NEWER), WARN(FORCE_NEWER)},
    {ELSE, DO_RECOVER, .wait = LISTEN},

{.phase = START_RUNNING, WARNING_OF_CLUSTERS}, // Does another cluster run? (Z16, Z17)
    {IF(-DISK_STARTED)},
    // A replaced member exchanges no votes, but an only voter needs none to lead.
    {IF(DISK_REPLACED, SEAT_FOLLOWS), REFUSE(REPLACED)},
    {IF(DISK_REPLACED), WARN(REPLACED)},
    {IF(PEERS_REPLACED, -PEERS_QUORUM), WARN(REPLACED)},
    {IF(PEERS_REPLACED, DISK_STAYED), WARN(BESIDE_SUCCESSOR)},
    {IF(PEERS_REPLACED, NOT_SERVING, PEERS_RETURNED), DO_YIELD, WHY_REPLACED},
    {IF(PEERS_REPLACED, PEERS_LEADER, WAS_SERVING), DO_NOTE_STAYED, WHY_BESIDE_SUCCESSOR,
     MOMENT},
    {IF(PEERS_REPLACED), WARN(BESIDE_SUCCESSOR)},
    {IF(PEERS_OLD_LEADER), WARN(BESIDE_PREDECESSOR)},
    {IF(PEERS_FORK, -PEERS_LEADER), WARN(DROPPED_BY_COPY)},
    {IF(PEERS_CALL), WARN(CALLED)},
    {IF(PEERS_OTHER, PEERS_LEADER), WARN(BESIDE_OTHER)},

{.phase = START_RUNNING, WARNING_OF_RESTORE}, // Does server/restore act? (C11)
    {IF(DISK_STARTED, SET_RESTORE, DISK_BY_SETTING), WARN(RESTORE_DONE)},
    {IF(DISK_STARTED, SET_RESTORE), WARN(RESTORE_UNUSED)},
    {IF(DISK_STARTED)},
    // A directory that `consens snapshot restore` has written counts as data.
    {IF(DISK_RESTORED, -DISK_BY_SETTING, SET_RESTORE), WARN(RESTORE_UNUSED)},
    {IF(DISK_RESTORED, -DISK_BY_SETTING)},
    {IF(-DISK_RESTORED, -SET_RESTORE)},
    // Any founder that has START would have sent it by then (C8).
    {IF(DISK_CONFIG, PEERS_VOID), DO_DISCARD, .wait = LISTEN},
    {IF(DISK_CONFIG)},
    {IF(-SET_RESTORE)},
    {IF(DISK_RESTORED, PEERS_DATA), DO_DISCARD},
    {IF(DISK_RESTORED, FILES_CHANGED), DO_DISCARD},
    {IF(DISK_RESTORED)},
    {IF(-SEAT_FOUNDER)},
    {IF(PEERS_LATER), WARN(RESTORE_LATER)},
    {IF(PEERS_DATA), WARN(RESTORE_HEARS_DATA)},
    // The restart makes it forget a cluster that is gone.
    {IF(SEAT_LEARNER), DO_RESTART, WHY_RESTORE_HEARS_DATA, LISTEN},
    {IF(-PEERS_WILLING), WARN(RESTORE_WAITS)},
    {IF(FILES_BAD), WARN(RESTORE_BAD_FILE)},
    {ELSE, DO_RESTORE, .wait = LISTEN},

{.phase = START_RUNNING}, // Must etcd's files be imported again? (C12)
    {IF(FILES_PENDING, DISK_CONFIG, -DISK_STARTED, PEERS_VOID), DO_REIMPORT,
     .wait = LISTEN},
    {IF(FILES_PENDING, -DISK_CONFIG, PEERS_RANK_LOWER, FILES_FETCHED), DO_REIMPORT},
    {IF(FILES_PENDING, -DISK_CONFIG, PEERS_RANK_LOWER, FILES_PARTIAL),
     REFUSE(PARTIAL_LOG)},

{.phase = START_RUNNING, WARNING_OF_CLUSTERS}, // Why does an empty node not found? (Z17)
    {IF(DISK_CONFIG)},
    {IF(DISK_RESTORED)},
    {IF(PORT_DIALED), DO_RESTART, .wait = LISTEN}, // the core halts if a member calls
    {IF(SEAT_LEARNER)},
    {IF(SET_ADOPT), WARN(EMPTY_ADOPTS)},
    {IF(SET_JOIN_ONLY, -SET_RESTORE), WARN(EMPTY_JOINS_ONLY)},
    {IF(DISK_KEPT, -SET_RESTORE, -SET_RECOVER), WARN(EMPTY_BESIDE_KEPT)},

{.phase = START_RUNNING}, // Does it rejoin? (Z14)
    // It has no log and no vote yet, so the cluster does not notice the restart.
    {IF(WAS_STAGED, DISK_CONFIG), DO_COMMIT, .sets = WAS_MEMBER},
    {IF(WAS_STAGED)},
    {IF(WAS_DROPPED), DO_RESTART},
    {IF(SEAT_FOLLOWS), .sets = WAS_MEMBER},
    {IF(-DISK_CONFIG), .sets = WAS_MEMBER},
    {IF(SET_REJOIN, PEERS_SUPERSEDED), DO_RESTART, .sets = WAS_DROPPED},
{.phase = START_REMOVED},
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

/* Without an answer it returns the head, which does nothing. */
static const struct row *answer(const struct row *head, const bool *facts)
{
    for (const struct row *row = head + 1; row < END && row->phase == 0; row++) {
        if (holds(row, facts)) {
            return row;
        }
    }
    return head;
}

/* A weaker ground for the same action keeps the time that has passed. */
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

struct start_plan start_step(struct start *start, enum start_phase phase, uint64_t now_ms)
{
    struct start_plan plan = {0};
    size_t question = 0;
    // A process that was frozen has heard nothing, and served nobody.
    bool was_frozen = start->step_ms != 0 && now_ms > start->step_ms + LISTEN;
    if (phase != START_RUNNING || was_frozen) {
        memset(start->timers, 0, sizeof start->timers);
        start->facts[WAS_SERVING] &= !was_frozen || now_ms < start->step_ms + SILENCE;
        start->facts[WAS_FROZEN] = was_frozen;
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
