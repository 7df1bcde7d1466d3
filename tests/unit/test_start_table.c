/*
 * The decision of a start, over all its classes of input. A test names the facts that its promise
 * is about, and tries every combination of them, each with many seeded draws of all other facts.
 */
#include "node/start/decision/table.h"
#include "unit/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { INPUTS = 1 << 17, BEGIN_MS = 1000, STEP_MS = START_LISTEN_MS };

static bool is[START_FACTS]; // the input
static struct start start;
static struct start_plan plan;
static uint64_t waited_ms; // before the plan's action
static uint64_t seed;

static bool is_note(enum start_action action)
{
    return action == DO_NOTHING || action == DO_NOTE_OUTLIVED || action == DO_NOTE_STAYED;
}

/* The input holds until the node does more than take notes. */
static void decide(enum start_phase phase)
{
    start = (struct start){0};
    memcpy(start.facts, is, sizeof is);
    for (waited_ms = 0;; waited_ms += STEP_MS) {
        plan = start_step(&start, phase, BEGIN_MS + waited_ms);
        start.facts[DISK_STAYED] |= plan.action == DO_NOTE_STAYED;
        if (phase != START_RUNNING || !is_note(plan.action) ||
            waited_ms > START_SILENCE_MS) {
            return;
        }
    }
}

static void add_consequences(void)
{
    is[SET_RECOVER] |= is[DISK_LOST] || is[SET_SURVIVOR];
    is[SET_FORCE] &= !is[SET_RECOVER];
    is[SET_JOIN] |= is[SET_URL] || is[SET_JOIN_ONLY];
    is[DISK_CONFIG] |= is[DISK_STARTED];
    is[DISK_UNUSED] &= !is[DISK_STARTED];
    is[DISK_HALTED] |= is[DISK_REMOVED];
    is[DISK_NODE] |= is[DISK_HALTED];
    is[FILES_ETCD] |= is[FILES_SNAP];
    is[PEERS_RETURNED] &= !is[PEERS_STAY];
    is[PEERS_QUORUM] |= is[PEERS_LEADER] || is[PEERS_RETURNED];
    is[PEERS_SUCCESSOR] |= is[PEERS_REPLACED];
}

/* `check` returns true if the plan was of the kind that it judges. That must happen. */
static void
enumerate(enum start_phase phase, bool (*check)(void), const int *facts, size_t count)
{
    bool has_judged = false;
    assert_true(1u << count <= INPUTS);
    for (uint32_t input = 0; input < INPUTS; input++) {
        uint32_t others = input >> count == 0 ? 0 : draw_below(&seed, START_FACTS / 2);
        memset(is, 0, sizeof is);
        for (; others > 0; others--) {
            is[1 + draw_below(&seed, START_FACTS - 1)] = true;
        }
        for (size_t i = 0; i < count; i++) {
            is[facts[i]] = (input >> i & 1) != 0;
        }
        add_consequences();
        decide(phase);
        has_judged |= check();
    }
    assert_true(has_judged);
}

#define EACH(phase, check, ...)                                                          \
    enumerate(phase, check, (const int[]){__VA_ARGS__},                                  \
              sizeof((const int[]){__VA_ARGS__}) / sizeof(int))

/* ---- founding ---- */

static bool check_founding(void)
{
    if (plan.action != DO_FOUND) {
        return false;
    }
    assert_false(is[DISK_CONFIG] || is[DISK_RESTORED] || is[DISK_KEPT]);
    assert_false(is[SET_RECOVER] || is[SET_RESTORE] || is[SET_ADOPT] ||
                 is[SET_JOIN_ONLY]);
    assert_false(is[FILES_IN_ETCD] && !is[SELF_JOINED]);
    assert_false(is[PORT_DIALED] || (is[SELF_ALONE] && is[WAS_STAGED]));
    assert_true(!is[SELF_ALONE] || is[PORT_ASKED] || is[WAS_RUN]);
    return true;
}

static bool check_new_directory(void)
{
    bool is_new =
        plan.action != DO_REFUSE && !is[DISK_NODE] && !is[SET_URL] && !is[WAS_STAGED];
    assert_false(is_new && (is[FILES_IN_ETCD] || is[FILES_RENAMED]));
    return is_new;
}

static bool check_as_etcd(void)
{
    const enum start_action action = plan.action;
    bool has_own = is[DISK_CONFIG] || is[DISK_RESTORED];
    if (action == DO_LIST && !is[DISK_RESTORED]) {
        assert_false(has_own || is[DISK_IMPORTING] || is[FILES_ETCD] ||
                     is[FILES_WAL_DIR]);
        assert_false(is[FILES_NESTED] ||
                     (!is[SET_JOIN] &&
                      (is[FILES_MOVED] || is[FILES_IN_MEMBER] || is[FILES_IN_NATIVE])));
    }
    // An import drops the node's files. With the note they have never voted (C13).
    assert_true(action != DO_TAKE_ALONE ||
                (is[SET_FORCE] && is[PORT_ASKED] && !is[PORT_DIALED]));
    assert_false((action == DO_TAKE_OVER || action == DO_TAKE_ALONE) && has_own &&
                 !is[DISK_IMPORTING]);
    assert_false(action == DO_RESUME && is[FILES_SNAP]);
    if (has_own || is[FILES_ETCD]) { // initial-cluster-state changes nothing
        is[SET_JOIN] = !is[SET_JOIN];
        decide(START_AS_ETCD);
        assert_int_equal(plan.action, action);
    }
    return action == DO_LIST;
}

static void no_empty_store_begins_over_data_or_during_a_recovery(void **state)
{
    (void)state;
    EACH(START_AS_ETCD, check_as_etcd, SET_JOIN, DISK_CONFIG, DISK_STARTED, DISK_RESTORED,
         DISK_IMPORTING, FILES_SNAP, FILES_ETCD, FILES_WAL_DIR, FILES_MOVED, FILES_NESTED,
         FILES_IN_NATIVE);
    EACH(START_LOOKED, check_new_directory, DISK_NODE, SET_URL, FILES_IN_ETCD,
         FILES_RENAMED);
    EACH(START_PLACED, check_founding, DISK_CONFIG, DISK_RESTORED, DISK_KEPT, SET_RECOVER,
         SET_RESTORE, SET_ADOPT, SET_JOIN_ONLY, FILES_IN_ETCD, SELF_JOINED, SELF_ALONE,
         PORT_ASKED, PORT_DIALED, WAS_RUN, WAS_STAGED);
}

/* ---- dropping files ---- */

/* A directory without START has never voted. An operator's restore may be the last copy. */
static bool check_dropping(void)
{
    if (plan.action == DO_IMPORT) {
        bool is_running = start.step_ms != 0;
        assert_true(is[FILES_PENDING] && !(is_running && is[DISK_STARTED]));
    }
    if (plan.action == DO_FETCH) {
        assert_true(is[FILES_PENDING] && is[RANKS_ALL] && !is[DISK_CONFIG]);
    }
    if (plan.action == DO_COMMIT) {
        assert_true(is[WAS_STAGED] && is[DISK_CONFIG]);
    }
    if (plan.action != DO_DISCARD && plan.action != DO_RESTORE) {
        return false;
    }
    assert_false(is[DISK_STARTED] || (is[DISK_RESTORED] && !is[DISK_BY_SETTING]));
    assert_true(!is[DISK_CONFIG] || is[DISK_UNUSED] ||
                (is[PEERS_VOID] && waited_ms >= START_LISTEN_MS));
    return true;
}

static bool check_restore(void)
{
    if (plan.action == DO_RESTORE) {
        assert_true(is[SET_RESTORE] && is[SELF_FOUNDER] && is[PEERS_WILLING]);
        assert_false(is[PEERS_DATA] || is[PEERS_LATER] || is[SELF_LEARNER] ||
                     is[DISK_CONFIG]);
        assert_true(waited_ms >= START_LISTEN_MS);
    }
    return check_dropping() && plan.action == DO_RESTORE;
}

static void only_files_that_never_voted_are_dropped(void **state)
{
    (void)state;
    EACH(START_LOCKED, check_dropping, DISK_CONFIG, DISK_STARTED, DISK_UNUSED,
         DISK_RESTORED, DISK_BY_SETTING, SET_RESTORE, FILES_PENDING, WAS_RUN);
    EACH(START_RUNNING, check_restore, DISK_CONFIG, DISK_STARTED, DISK_RESTORED,
         DISK_BY_SETTING, SET_RESTORE, SELF_FOUNDER, SELF_LEARNER, PEERS_WILLING,
         PEERS_DATA, PEERS_LATER, PEERS_VOID, FILES_CHANGED, FILES_PENDING, RANKS_ALL,
         RANKS_OWN, WAS_STAGED);
}

/* ---- recoveries ---- */

static bool check_recovery(void)
{
    if (plan.action == DO_SET_ASIDE) {
        assert_true(is[DISK_LOST] && (is[PEERS_SUCCESSOR] || is[WAS_SUCCEEDED]));
        assert_false(is[DISK_STAYED] || (is[PEERS_STAY] && is[PEERS_QUORUM]));
        assert_true(!is[WAS_OUTLIVED] ||
                    (!is[PEERS_QUORUM] && waited_ms >= START_SILENCE_MS));
    }
    if (plan.action != DO_RECOVER) {
        return false;
    }
    if (is[SET_FORCE] && is[SET_NAME] && is[SELF_ALONE]) {
        assert_true(is[DISK_STARTED] && !is[WAS_FORCED]);
        return true;
    }
    assert_false(is[TAKEOVER_SPLIT] || (is[TAKEOVER_IMPORTED] && is[TAKEOVER_WAITING]));
    if (is[SET_FORCE]) {
        assert_false(is[PEERS_QUORUM] || is[WAS_FORCED] || is[PEERS_NEWER] ||
                     is[PEERS_SUCCESSOR]);
        assert_true(is[DISK_STARTED] && waited_ms >= START_LISTEN_MS);
        return true;
    }
    assert_true(is[DISK_LOST] && is[SET_SURVIVOR]);
    assert_false(is[PEERS_QUORUM] || is[WAS_OUTLIVED] || is[PEERS_NEWER]);
    assert_false(is[PEERS_SUCCESSOR] || is[WAS_SUCCEEDED] || is[WAS_FAILURE]);
    assert_true(!is[SET_EVIDENCE] || is[PEERS_EVIDENCE]);
    assert_int_equal(waited_ms, is[SET_EVIDENCE] || is[PEERS_EMPTY] ? START_LISTEN_MS
                                                                    : START_SILENCE_MS);
    return true;
}

static void a_recovery_needs_its_grounds(void **state)
{
    (void)state;
    EACH(START_RUNNING, check_recovery, DISK_LOST, WAS_OUTLIVED, SET_SURVIVOR,
         SET_EVIDENCE, SET_JOIN, PEERS_QUORUM, PEERS_NEWER, PEERS_EMPTY, PEERS_EVIDENCE,
         PEERS_SUCCESSOR, WAS_SUCCEEDED, WAS_FAILURE, SET_FORCE, WAS_FORCED,
         DISK_STARTED);
}

static bool check_two_clusters(void)
{
    bool has_served =
        is[DISK_STAYED] || is[WAS_OUTLIVED] || is[PEERS_STAY] ||
        (is[PEERS_LEADER] && (is[WAS_SERVING] || (is[PEERS_ALL] && !is[WAS_FROZEN])));
    bool is_smaller =
        is[SET_RECOVER] && !is[DISK_LOST] && is[DISK_RECOVERED] && is[PEERS_LARGER];
    bool yields = plan.action == DO_YIELD;
    assert_int_equal(yields && plan.reason == WHY_SMALLER_RECOVERY,
                     is_smaller && !is[DISK_GROWN]);
    assert_false(yields && plan.reason == WHY_REPLACED &&
                 (has_served || !is[PEERS_REPLACED] || !is[PEERS_RETURNED]));
    assert_false(plan.action == DO_REFUSE && is[DISK_CONFIG] && !is[DISK_REPLACED]);
    if (!is[DISK_STARTED] ||
        !(is[PEERS_REPLACED] || is[PEERS_OLD_LEADER] || is[PEERS_CALL])) {
        return false;
    }
    assert_int_not_equal(plan.warnings[WARNING_OF_CLUSTERS], WHY_NONE);
    if (is[PEERS_REPLACED] && is[PEERS_RETURNED] && !has_served && !is[WAS_SERVING] &&
        !is[SET_FORCE] && !is[DISK_REPLACED]) {
        assert_true(yields || plan.action == DO_SET_ASIDE);
        assert_int_equal(waited_ms, 0);
    }
    return true;
}

static void a_cluster_that_returns_stops_and_one_that_serves_warns(void **state)
{
    (void)state;
    EACH(START_RUNNING, check_two_clusters, DISK_STARTED, DISK_STAYED, WAS_OUTLIVED,
         DISK_LOST, DISK_RECOVERED, DISK_GROWN, SET_RECOVER, PEERS_LARGER, PEERS_REPLACED,
         PEERS_RETURNED, PEERS_STAY, PEERS_LEADER, PEERS_ALL, PEERS_CALL,
         PEERS_OLD_LEADER, WAS_SERVING);
}

static bool check_replaced_start(void)
{
    bool may_join =
        (is[SET_REJOIN] || is[SET_RECOVER]) && !is[SET_SURVIVOR] && !is[SET_FORCE];
    if (!is[DISK_HALTED] && !is[DISK_TWICE]) {
        assert_int_equal(plan.action == DO_REFUSE, is[DISK_REPLACED] && !may_join);
    }
    return plan.reason == WHY_REPLACED;
}

static bool check_replaced_run(void)
{
    bool serves = is[DISK_REPLACED] && is[DISK_STARTED] && is[SELF_FOLLOWS];
    assert_false(serves && is_note(plan.action));
    return serves;
}

static void a_replaced_member_runs_only_to_join_its_successor(void **state)
{
    (void)state;
    EACH(START_LOCKED, check_replaced_start, DISK_REPLACED, SET_REJOIN, SET_RECOVER,
         SET_SURVIVOR, SET_FORCE, WAS_RUN);
    EACH(START_RUNNING, check_replaced_run, DISK_REPLACED, DISK_STARTED, SELF_FOLLOWS);
}

static void a_survivor_that_serves_beside_a_successor_spends_its_setting(void **state)
{
    (void)state;
    start = (struct start){.facts = {[DISK_LOST] = true,
                                     [SET_SURVIVOR] = true,
                                     [PEERS_SUCCESSOR] = true,
                                     [PEERS_QUORUM] = true,
                                     [DISK_STAYED] = true}};
    assert_int_equal(start_step(&start, START_RUNNING, BEGIN_MS).action,
                     DO_NOTE_OUTLIVED);
}

/* The note of a spent server/recover ends with the setting, so it cannot replace this one. */
static void a_cluster_notes_that_it_stays_beside_its_successor(void **state)
{
    (void)state;
    start = (struct start){.facts = {[DISK_STARTED] = true,
                                     [WAS_OUTLIVED] = true,
                                     [PEERS_REPLACED] = true,
                                     [PEERS_QUORUM] = true,
                                     [PEERS_LEADER] = true}};
    (void)start_step(&start, START_RUNNING, BEGIN_MS);
    assert_int_equal(start_step(&start, START_RUNNING, BEGIN_MS + STEP_MS).action,
                     DO_NOTE_STAYED);
}

static void a_frozen_process_has_neither_listened_nor_served(void **state)
{
    (void)state;
    start = (struct start){
        .facts = {[DISK_LOST] = true, [SET_SURVIVOR] = true, [WAS_SERVING] = true}};
    (void)start_step(&start, START_RUNNING, BEGIN_MS);
    struct start paused = start;
    (void)start_step(&paused, START_RUNNING, BEGIN_MS + START_SILENCE_MS - 1);
    assert_true(paused.facts[WAS_SERVING]);
    assert_int_equal(
        start_step(&start, START_RUNNING, BEGIN_MS + START_SILENCE_MS).action,
        DO_NOTHING);
    // Its sockets still hold replies from before.
    start.facts[PEERS_LEADER] = start.facts[PEERS_ALL] = start.facts[PEERS_STAY] = true;
    (void)start_step(&start, START_RUNNING, BEGIN_MS + START_SILENCE_MS + 1);
    assert_false(start.facts[WAS_SERVING]);
}

/* A peer that has served restarts, and is back after the outage. */
static enum start_action meet_successor_after(uint64_t outage_ms)
{
    start = (struct start){.facts = {[DISK_STARTED] = true, [DISK_CONFIG] = true}};
    for (uint64_t ms = 0; ms <= outage_ms + STEP_MS; ms += STEP_MS) {
        start.facts[PEERS_STAY] = ms == 0;
        start.facts[PEERS_LEADER] = start.facts[PEERS_QUORUM] = ms == 0 || ms > outage_ms;
        start.facts[PEERS_RETURNED] = start.facts[PEERS_REPLACED] = ms > outage_ms;
        plan = start_step(&start, START_RUNNING, BEGIN_MS + ms);
    }
    return plan.action;
}

static void a_rolling_restart_is_no_return(void **state)
{
    (void)state;
    assert_int_equal(meet_successor_after(STEP_MS), DO_NOTHING);
    assert_int_equal(meet_successor_after(START_SILENCE_MS + STEP_MS), DO_YIELD);
}

/* ---- refusals ---- */

// The words of a remedy, and the facts that it changes. DISK_NODE stands for the whole directory.
static const struct remedy {
    const char *words;
    int changes[3];
} REMEDIES[START_REASONS] = {
    [WHY_BESIDE_ETCD] = {"move etcd's files", {-FILES_ETCD, -FILES_SNAP, -FILES_NESTED}},
    [WHY_TAKEOVER_GONE] = {"initial-cluster-state=existing", {SET_JOIN}},
    [WHY_PARTIAL_LOG] = {"{failure}", {-FILES_PARTIAL, -RANKS_PARTIAL}},
    [WHY_CORRUPT] = {"alarm disarm", {-FILES_ALARM, -FILES_CORRUPT}},
    [WHY_FORCE_CORRUPT] = {"alarm disarm", {-FILES_ALARM, -FILES_CORRUPT}},
    [WHY_IN_MEMBER] = {"the directory above", {-FILES_IN_MEMBER}},
    [WHY_IN_NATIVE] = {"another data-dir", {-FILES_IN_NATIVE}},
    [WHY_IN_ETCD] = {"another directory", {-FILES_IN_ETCD}},
    [WHY_RENAMED] = {"give this node that name", {DISK_NODE}},
    [WHY_REJOIN_UNREADABLE] = {"Move it aside", {-DISK_NODE}},
    [WHY_REMOVED] = {"{detail}", {-DISK_NODE}},
    [WHY_HALTED] = {"remove {directory}/halted", {-DISK_HALTED}},
    [WHY_SMALLER_RECOVERY] = {"an empty directory", {-DISK_NODE}},
    [WHY_RESTORED_JOINS] = {"omit --join", {-SET_URL}},
    [WHY_OTHER_CLUSTER] = {"omit --join", {-SET_URL}},
    [WHY_OUT_OF_TOUCH] = {"move the directory aside",
                          {-DISK_NODE, -URL_ASKED, -INDEX_GIVEN}},
    [WHY_MISPLACED] = {"{detail}", {-DISK_NODE}},
    [WHY_REJOIN_ALONE] = {"List the members", {-SELF_ALONE}},
    [WHY_EXISTING_ALONE] = {"set the state to new", {-SET_JOIN}},
    [WHY_REPLACED] = {"move {directory} aside, and {join}", {-DISK_NODE}},
};

static void follow(const struct remedy *remedy)
{
    memset(is + WAS_RUN, 0, START_FACTS - WAS_RUN); // a new process
    for (size_t i = 0; i < sizeof remedy->changes / sizeof *remedy->changes; i++) {
        int change = remedy->changes[i];
        is[change < 0 ? -change : change] = change > 0;
        if (change == -DISK_NODE) {
            memset(is + DISK_NODE, 0, FILES_IN_ETCD - DISK_NODE);
        }
    }
}

static enum start_phase refusing_phase;
static bool is_explained[START_REASONS];

static bool check_remedies(void)
{
    enum { REMEDIES_MAX = 3 };
    int count = 0;
    for (; plan.action == DO_REFUSE || plan.action == DO_YIELD; count++) {
        const enum start_reason reason = plan.reason;
        struct error text;
        assert_non_null(REMEDIES[reason].words);
        if (!is_explained[reason]) {
            is_explained[reason] = true;
            assert_int_not_equal(start_explain(reason, &(struct start_word){0}, &text),
                                 ENGINE_EXIT_OK);
            assert_non_null(strstr(text.text, REMEDIES[reason].words));
            // Only settings of `consens server` lead to its flags.
            assert_true(strstr(text.text, "--") == NULL || is[SET_URL] ||
                        is[SET_REJOIN] || is[WAS_STAGED] || is[FILES_IN_ETCD]);
        }
        follow(&REMEDIES[reason]);
        decide(refusing_phase);
        assert_true(count < REMEDIES_MAX &&
                    (plan.action != DO_REFUSE || plan.reason != reason));
    }
    return count > 0;
}

static void each_refusal_names_a_remedy_that_ends_it(void **state)
{
    (void)state;
    for (refusing_phase = START_AS_ETCD; refusing_phase <= START_RUNNING;
         refusing_phase++) {
        EACH(refusing_phase, check_remedies, SET_ETCD, SET_URL, SET_REJOIN, DISK_NODE,
             DISK_CONFIG, SELF_ALONE, URL_ASKED);
    }
    for (size_t reason = 0; reason < START_REASONS; reason++) {
        assert_int_equal(is_explained[reason], REMEDIES[reason].words != NULL);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_empty_store_begins_over_data_or_during_a_recovery),
        cmocka_unit_test(only_files_that_never_voted_are_dropped),
        cmocka_unit_test(a_recovery_needs_its_grounds),
        cmocka_unit_test(a_cluster_that_returns_stops_and_one_that_serves_warns),
        cmocka_unit_test(a_replaced_member_runs_only_to_join_its_successor),
        cmocka_unit_test(a_survivor_that_serves_beside_a_successor_spends_its_setting),
        cmocka_unit_test(a_cluster_notes_that_it_stays_beside_its_successor),
        cmocka_unit_test(a_frozen_process_has_neither_listened_nor_served),
        cmocka_unit_test(a_rolling_restart_is_no_return),
        cmocka_unit_test(each_refusal_names_a_remedy_that_ends_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
