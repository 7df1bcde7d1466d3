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
    return action == DO_NOTHING || action == DO_NOTE_OUTLIVED;
}

/* The input holds until the node does more than take notes. */
static void decide(enum start_phase phase)
{
    start = (struct start){};
    memcpy(start.facts, is, sizeof is);
    for (waited_ms = 0;; waited_ms += STEP_MS) {
        plan = start_step(&start, phase, BEGIN_MS + waited_ms);
        if (phase != START_RUNNING || !is_note(plan.action) ||
            waited_ms > START_LISTEN_MS) {
            return;
        }
    }
}

static void add_consequences(void)
{
    is[SET_JOIN] |= is[SET_URL];
    is[DISK_CONFIG] |= is[DISK_STARTED];
    is[DISK_RESTORED] |= is[DISK_ORDERED];
    is[DISK_HALTED] |= is[DISK_REMOVED];
    is[DISK_NODE] |= is[DISK_HALTED];
    is[ORDER_STAGED] &= is[DISK_ORDERED];
    is[ORDER_RESTORE] |= is[ORDER_UPLOADED] || is[ORDER_STAGED];
    is[ORDER_FOUNDS] |= is[ORDER_RESTORE];
    is[ORDER_RECOVER] &= is[DISK_STARTED] && !is[SET_FORCE];
    is[ORDER_FOLLOW] &= !is[ORDER_RECOVER];
    is[FILES_ETCD] |= is[FILES_SNAP];
    is[PEERS_QUORUM] |= is[PEERS_LEADER];
    is[PEERS_SUCCESSOR] |= is[PEERS_REPLACED];
    for (size_t fact = SET_FORCE; fact < WAS_RUN; fact++) {
        is[SET_ETCD] |= is[fact];
    }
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
        is[SET_ETCD] |= phase == START_AS_ETCD || phase == START_READ;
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
    assert_false(is[DISK_CONFIG] || is[DISK_ORDERED]);
    if (is[DISK_RESTORED]) {
        assert_false(is[SELF_NO_CLOCK] || is[DISK_SUCCESSOR]);
        return false;
    }
    assert_false(is[SET_WAITS] || is[SET_ADOPT] || is[DISK_KEPT]);
    assert_false(is[PORT_DIALED] || (is[SELF_ALONE] && is[WAS_STAGED]));
    assert_true(!is[SELF_ALONE] || is[PORT_ASKED] || is[WAS_RUN]);
    return true;
}

static bool check_new_directory(void)
{
    bool is_new = plan.action != DO_REFUSE && !is[WAS_STAGED];
    assert_false(is_new && is[FILES_NEARBY]);
    return is_new;
}

static bool check_as_etcd(void)
{
    const enum start_action action = plan.action;
    bool has_own = is[DISK_CONFIG] || is[DISK_RESTORED];
    if (action == DO_LIST && !is[DISK_RESTORED]) {
        assert_false(has_own || is[DISK_IMPORTING] || is[FILES_ETCD] ||
                     is[FILES_WAL_DIR]);
        assert_false(is[FILES_NESTED] || is[FILES_NEARBY] ||
                     (!is[SET_JOIN] && is[FILES_MOVED]));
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

static void no_store_begins_unasked_over_data_or_on_a_node_that_waits(void **state)
{
    (void)state;
    EACH(START_AS_ETCD, check_as_etcd, SET_JOIN, DISK_CONFIG, DISK_STARTED, DISK_RESTORED,
         DISK_IMPORTING, FILES_SNAP, FILES_ETCD, FILES_WAL_DIR, FILES_MOVED, FILES_NESTED,
         FILES_NEARBY);
    EACH(START_LOOKED, check_new_directory, DISK_NODE, SET_URL, FILES_NEARBY);
    EACH(START_PLACED, check_founding, DISK_CONFIG, DISK_RESTORED, DISK_ORDERED,
         DISK_KEPT, SET_WAITS, SET_ADOPT, SELF_NO_CLOCK, SELF_ALONE, PORT_ASKED,
         PORT_DIALED, WAS_RUN, WAS_STAGED);
}

static bool check_order(void)
{
    if (plan.action != DO_FOUND && plan.action != DO_RESTORE) {
        return false;
    }
    assert_true(plan.action != DO_FOUND || !is[DISK_SUCCESSOR] || waited_ms > 0);
    if (is[DISK_RESTORED] && !is[DISK_ORDERED]) { // by `consens snapshot restore`
        assert_true(plan.action == DO_FOUND && is[DISK_SUCCESSOR]);
        assert_false(is[DISK_CONFIG] || is[PEERS_SERVING]);
        return false;
    }
    assert_true(is[ORDER_FOUNDS] && is[SELF_FOUNDER]);
    assert_false(is[DISK_CONFIG] || is[PEERS_DATA] || is[SELF_LEARNER] ||
                 is[WAS_FAILURE]);
    if (plan.action == DO_RESTORE) {
        assert_true(is[ORDER_UPLOADED] && !is[DISK_RESTORED]);
        return false;
    }
    assert_true(is[SELF_FIRST] && is[PEERS_WILLING]);
    // The cluster has the data that the order names: none, or that backup.
    assert_int_equal(is[ORDER_RESTORE], is[ORDER_STAGED]);
    assert_int_equal(is[DISK_RESTORED], is[ORDER_STAGED]);
    return true;
}

static void a_running_node_founds_only_what_an_order_names(void **state)
{
    (void)state;
    EACH(START_RUNNING, check_order, ORDER_FOUNDS, ORDER_RESTORE, ORDER_UPLOADED,
         ORDER_STAGED, DISK_CONFIG, DISK_RESTORED, DISK_ORDERED, SELF_FOUNDER, SELF_FIRST,
         SELF_LEARNER, PEERS_DATA, PEERS_WILLING, WAS_FAILURE, DISK_SUCCESSOR,
         PEERS_SERVING);
}

static bool check_waiting(void)
{
    bool waits = is[SELF_WAITS] && !is[ORDER_FOUNDS] && !is[DISK_CONFIG] &&
                 !is[DISK_RESTORED] && !is[SELF_LEARNER];
    assert_false(waits && plan.warnings[WARNING_OF_BOOTSTRAP] == WHY_NONE);
    return waits;
}

static void a_node_says_that_it_waits(void **state)
{
    (void)state;
    EACH(START_RUNNING, check_waiting, SELF_WAITS, SET_ADOPT, DISK_KEPT);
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
    assert_false(is[DISK_STARTED] || (is[DISK_RESTORED] && !is[DISK_ORDERED]));
    assert_true(!is[DISK_CONFIG] || (is[PEERS_VOID] && waited_ms >= START_LISTEN_MS));
    return true;
}

static void only_files_that_never_voted_are_dropped(void **state)
{
    (void)state;
    EACH(START_LOCKED, check_dropping, DISK_CONFIG, DISK_STARTED, DISK_NODE,
         DISK_RESTORED, DISK_ORDERED, FILES_PENDING, WAS_RUN);
    EACH(START_RUNNING, check_dropping, DISK_CONFIG, DISK_STARTED, DISK_RESTORED,
         DISK_ORDERED, ORDER_UPLOADED, SELF_FOUNDER, SELF_LEARNER, PEERS_WILLING,
         PEERS_DATA, PEERS_VOID, ORDER_STAGED, FILES_PENDING, RANKS_ALL, RANKS_OWN,
         WAS_STAGED);
}

static bool check_abandoned(void)
{
    bool is_copy =
        is[DISK_ORDERED] && !is[DISK_CONFIG] && !is[ORDER_STAGED] && !is[SET_ETCD];
    assert_true(!is_copy || plan.action == DO_DISCARD);
    return is_copy;
}

static void a_staged_backup_ends_with_its_order(void **state)
{
    (void)state;
    EACH(START_RUNNING, check_abandoned, DISK_ORDERED, ORDER_FOUNDS, ORDER_RESTORE);
}

/* ---- recoveries ---- */

static bool check_recovery(void)
{
    if (plan.action == DO_SET_ASIDE) {
        assert_true(is[ORDER_FOLLOW] && is[PEERS_REPLACED]);
    }
    if (plan.action != DO_RECOVER) {
        return false;
    }
    if (is[SET_FORCE] && is[SET_NAME] && is[SELF_ALONE]) {
        assert_true(is[DISK_STARTED] && !is[WAS_FORCED]);
        return true;
    }
    if (is[SET_FORCE]) {
        assert_false(is[TAKEOVER_SPLIT] ||
                     (is[TAKEOVER_IMPORTED] && is[TAKEOVER_WAITING]));
        assert_false(is[PEERS_QUORUM] || is[WAS_FORCED] || is[PEERS_NEWER] ||
                     is[PEERS_SUCCESSOR]);
        assert_true(is[DISK_STARTED] && waited_ms >= START_LISTEN_MS);
        return true;
    }
    assert_true(is[ORDER_RECOVER] && is[DISK_LOG] && is[PEERS_EVIDENCE]);
    assert_false(is[PEERS_QUORUM] || is[PEERS_NEWER] || is[PEERS_SUCCESSOR]);
    assert_false(is[DISK_REPLACED] || is[WAS_FAILURE]);
    assert_true(waited_ms >= START_LISTEN_MS);
    return true;
}

static void a_recovery_needs_its_grounds(void **state)
{
    (void)state;
    EACH(START_RUNNING, check_recovery, ORDER_RECOVER, ORDER_FOLLOW, DISK_STARTED,
         DISK_LOG, DISK_REPLACED, PEERS_QUORUM, PEERS_NEWER, PEERS_EVIDENCE,
         PEERS_SUCCESSOR, PEERS_REPLACED, WAS_FAILURE, SET_FORCE, WAS_FORCED);
}

static bool check_two_clusters(void)
{
    assert_false(plan.action == DO_YIELD && !is[PEERS_REPLACED]);
    assert_false(plan.action == DO_REFUSE && is[DISK_CONFIG] && !is[DISK_REPLACED]);
    if (!is[DISK_STARTED] || is[DISK_REPLACED] || is[SET_FORCE]) {
        return false;
    }
    if (!is[PEERS_REPLACED]) {
        assert_false((is[PEERS_OLD_LEADER] || is[PEERS_CALL]) &&
                     plan.warnings[WARNING_OF_CLUSTERS] == WHY_NONE);
        return false;
    }
    // Without a quorum it serves nobody while server/rejoin leads it to the successor.
    if (is[PEERS_QUORUM] || !is[SET_REJOIN]) {
        assert_int_equal(plan.action,
                         is[ORDER_FOLLOW] && !is[PEERS_LEADER] ? DO_SET_ASIDE : DO_YIELD);
        assert_int_equal(waited_ms, 0);
    }
    return true;
}

static void a_member_stops_at_its_successor_and_warns_of_other_clusters(void **state)
{
    (void)state;
    EACH(START_RUNNING, check_two_clusters, DISK_STARTED, SET_REJOIN, ORDER_FOLLOW,
         PEERS_REPLACED, PEERS_QUORUM, PEERS_LEADER, PEERS_CALL, PEERS_OLD_LEADER);
}

static bool check_replaced_start(void)
{
    bool may_join = is[SET_REJOIN] && !is[SET_FORCE];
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
    EACH(START_LOCKED, check_replaced_start, DISK_REPLACED, SET_REJOIN, SET_FORCE,
         WAS_RUN);
    EACH(START_RUNNING, check_replaced_run, DISK_REPLACED, DISK_STARTED, SELF_FOLLOWS);
}

static void a_frozen_process_has_not_listened(void **state)
{
    (void)state;
    start = (struct start){
        .facts = {[ORDER_RECOVER] = true, [DISK_LOG] = true, [PEERS_EVIDENCE] = true}};
    uint64_t thawed_ms = BEGIN_MS + STEP_MS + 1;
    (void)start_step(&start, START_RUNNING, BEGIN_MS);
    assert_int_equal(start_step(&start, START_RUNNING, thawed_ms).action, DO_NOTHING);
    assert_int_equal(start_step(&start, START_RUNNING, thawed_ms + STEP_MS).action,
                     DO_RECOVER);
}

static bool check_alarm(void)
{
    const bool is_doubted = is[FILES_ALARM] && !is[SELF_ALONE];
    assert_true(!is_doubted || plan.action == DO_REFUSE);
    return is_doubted;
}

static bool check_fetch(void)
{
    assert_false(plan.action == DO_FETCH && is[RANKS_PARTIAL]);
    return plan.action == DO_FETCH;
}

static void a_takeover_spreads_no_doubtful_or_incomplete_state(void **state)
{
    (void)state;
    EACH(START_READ, check_alarm, FILES_ALARM, FILES_CORRUPT, SELF_ALONE, SET_FORCE);
    EACH(START_RUNNING, check_fetch, FILES_PENDING, RANKS_ALL, RANKS_OWN, RANKS_PARTIAL);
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
    [WHY_FORCE_REMOVED] = {"start without the flag", {-SET_FORCE}},
    [WHY_NEARBY] = {"{detail}", {-FILES_NEARBY}},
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
    [WHY_NO_CLOCK] = {"Set the clock", {-SELF_NO_CLOCK}},
    [WHY_REPLACED] = {"move {directory} aside, and {join}", {-DISK_NODE}},
};

static void follow(const struct remedy *remedy)
{
    memset(is + WAS_RUN, 0, START_FACTS - WAS_RUN); // a new process
    for (size_t i = 0; i < sizeof remedy->changes / sizeof *remedy->changes; i++) {
        int change = remedy->changes[i];
        is[change < 0 ? -change : change] = change > 0;
        if (change == -DISK_NODE) {
            memset(is + DISK_NODE, 0, FILES_NEARBY - DISK_NODE);
        }
    }
}

static enum start_phase refusing_phase;
static bool is_explained[START_REASONS];

static bool check_remedies(void)
{
    enum { REMEDIES_MAX = 5 };
    int count = 0;
    for (; plan.action == DO_REFUSE || plan.action == DO_YIELD; count++) {
        const enum start_reason reason = plan.reason;
        struct error text;
        assert_non_null(REMEDIES[reason].words);
        if (!is_explained[reason]) {
            is_explained[reason] = true;
            assert_int_not_equal(start_explain(reason, &(struct start_word){}, &text),
                                 ENGINE_EXIT_OK);
            assert_non_null(strstr(text.text, REMEDIES[reason].words));
            // Only settings of `consens server` lead to its flags.
            assert_true(strstr(text.text, "--") == nullptr || is[SET_URL] ||
                        is[SET_REJOIN] || is[WAS_STAGED] || reason == WHY_FORCE_REMOVED);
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
        assert_int_equal(is_explained[reason], REMEDIES[reason].words != nullptr);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_store_begins_unasked_over_data_or_on_a_node_that_waits),
        cmocka_unit_test(only_files_that_never_voted_are_dropped),
        cmocka_unit_test(a_recovery_needs_its_grounds),
        cmocka_unit_test(a_member_stops_at_its_successor_and_warns_of_other_clusters),
        cmocka_unit_test(a_replaced_member_runs_only_to_join_its_successor),
        cmocka_unit_test(a_frozen_process_has_not_listened),
        cmocka_unit_test(a_takeover_spreads_no_doubtful_or_incomplete_state),
        cmocka_unit_test(each_refusal_names_a_remedy_that_ends_it),
        cmocka_unit_test(a_running_node_founds_only_what_an_order_names),
        cmocka_unit_test(a_node_says_that_it_waits),
        cmocka_unit_test(a_staged_backup_ends_with_its_order),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
