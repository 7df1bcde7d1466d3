#include "engine/service/members/advice.h"

#include "base/check.h"
#include "engine/paxos/member_health.h"
#include "engine/replica/old_cluster_calls.h"
#include "engine/replica/origin.h"
#include "engine/service/members/member_set.h"
#include "engine/wal/fields.h"

/* ---- an unhealthy member ---- */

static const struct health_message WORDS[] = {
    [PAXOS_PROBLEM_NONE] = {"is down or has not caught up", "Check its status"},
    [PAXOS_PROBLEM_SMALL] = {"holds more data than its memory or disk limit allows",
                             "Raise its server/limits/memory or enlarge its volume"},
    [PAXOS_PROBLEM_FULL] = {"has a full disk", "Free space on its volume"},
    [PAXOS_PROBLEM_REPAIRING] = {"is repairing damaged data",
                                 "Wait until it is ready, and check its disk"},
    [PAXOS_PROBLEM_SNAPSHOT] = {"lags behind and waits for a snapshot",
                                "Check that its volume has space for the data, and wait "
                                "until it has caught up"},
    [PAXOS_PROBLEM_STOPPING] = {"is shutting down", "Start it again"},
    [PAXOS_PROBLEM_STUCK] = {"has stopped storing writes",
                             "Check its disk and its link to the leader"},
    [PAXOS_PROBLEM_LAGGING] = {"lags behind by several seconds",
                               "Wait until it has caught up, or check its disk and link"},
    [PAXOS_PROBLEM_ABSTAINS] = {"has an incomplete log",
                                "Wait until it has caught up, and check its disk"},
    [PAXOS_PROBLEM_STARTING] = {"is still starting", "Wait until it is ready"},
    [PAXOS_PROBLEM_DOWN] = {"is down or has not responded",
                            "Start it or check its network link"},
};

const struct health_message *health_message_of(uint32_t problem)
{
    CHECK(problem < sizeof WORDS / sizeof *WORDS);
    // The numbers have a gap, which a peer may send.
    return &WORDS[WORDS[problem].state != nullptr ? problem : PAXOS_PROBLEM_NONE];
}

/* ---- a removed member with server/rejoin (Z14) ---- */

static const char *reason_of(const struct replica *replica)
{
    if (!replica_view(replica)->knows_members) {
        return "No member responds. Start the members, or check their addresses and the "
               "secret";
    }
    switch (paxos_standing_of(replica_core(replica)).obstacle) {
    case PAXOS_OBSTACLE_NO_LEADER:
        return "The cluster has no leader. It goes on once a majority of the voters run";
    case PAXOS_OBSTACLE_FULL:
        return "The cluster has the maximum number of members. Remove one";
    case PAXOS_OBSTACLE_NAME:
        return "A running member has its name. Stop one of the two";
    case PAXOS_OBSTACLE_UNREACHED:
        return "The leader has not reached it yet. If that lasts, check this node's peer "
               "address and the firewall";
    default:
        return "The leader is about to admit it";
    }
}

/* Appends why this node waits for admission. False: it does not wait. */
static bool add_readmission(const struct replica *replica, struct error *out)
{
    const struct rejoin *returning = replica_rejoin(replica);
    if (!returning->is_applying) {
        return false;
    }
    struct paxos_id foreign = rejoin_foreign(returning, replica_now_ms(replica));
    error_add(out,
              "%s was removed from its cluster, and keeps its old data until it is "
              "admitted again (server/rejoin). ",
              replica_own_name(replica));
    if (id_is_none(foreign)) {
        error_add(out, "%s", reason_of(replica));
        return true;
    }
    error_add(out, "Another cluster responds at the members' addresses: its id is ");
    error_add(out, "%s, not %s", field_format_id(foreign).text,
              field_format_id(returning->former).text);
    error_add(out, ". Save this node's data with consens recover FILE. To join that "
                   "cluster without it, start with --join on an empty directory");
    return true;
}

/* ---- the data directories of the voters ---- */

enum { SEEN_MS = 3000 }; // nodes send Hello at least once a second (G4)

enum kind { // of the data directory at a member's address
    UNREACHABLE,
    MEMBER, // votes in this node's cluster, or is forming one with it
    COPY,   // has data of this cluster, but may be outdated and cannot vote (M1)
    EMPTY,
    AWAITING,     // empty, and waits for a cluster or an order (C11)
    RESTORED,     // has no Config, and cannot form a cluster with this node
    OTHER_BACKUP, // likewise, and both were restored
    OTHER_WORD,
    OTHER_JUMP,
    OTHER_CLUSTER,
    KINDS,
};

struct survey {
    uint32_t members[KINDS]; // masks of voters; with this node only if it is a learner
    uint32_t count;          // of voters
    uint32_t own;            // mask; 0: this member has no vote
    bool is_learner;
    bool has_config;
    bool is_restored;
    bool awaits_order; // it has no cluster yet, and founds none by itself
    bool is_begun; // a Config lacks START: here, or on all voters if this node is empty
};

uint32_t
advice_add_names(const struct replica *replica, uint32_t members, struct error *out)
{
    uint32_t count = 0;
    MEMBER_SET_FOREACH(member, members & member_set_of_members(replica))
    {
        error_add(out, "%s%s", count > 0 ? ", " : "", replica_name(replica, member));
        count++;
    }
    return count;
}

/* The directory that responds at a member's address now; all zero if there is none. */
static struct paxos_peer_status current_status(const struct replica *replica,
                                               uint32_t member)
{
    const struct paxos_peer_status status =
        paxos_peer_status_of(replica_core(replica), member);
    return replica_now_ms(replica) <= status.seen_ms + SEEN_MS
               ? status
               : (struct paxos_peer_status){};
}

static enum kind find_kind_of_restored(const struct replica *replica,
                                       const struct survey *survey,
                                       struct paxos_id origin)
{
    struct paxos_id own = replica_settings_of(replica)->core.origin;
    if (survey->has_config || !origin_is_one(own)) {
        return RESTORED;
    }
    if (origin.high != own.high) {
        return OTHER_BACKUP;
    }
    if (origin.low == own.low) {
        return MEMBER;
    }
    return origin_has_chosen_jump(origin) || origin_has_chosen_jump(own) ? OTHER_JUMP
                                                                         : OTHER_WORD;
}

static enum kind find_kind_of_awaiting(const struct survey *survey)
{
    if (survey->has_config || survey->is_learner) {
        return EMPTY;
    }
    return survey->awaits_order ? MEMBER : AWAITING;
}

static enum kind
find_kind(const struct replica *replica, const struct survey *survey, uint32_t member)
{
    const struct paxos_config *config = paxos_config_of(replica_core(replica));
    const struct paxos_peer_status status = current_status(replica, member);
    if (!status.is_seen) {
        return UNREACHABLE;
    }
    if (id_is_awaited(status.cluster_id)) {
        return find_kind_of_awaiting(survey);
    }
    bool is_empty = id_is_none(status.cluster_id);
    bool is_restored = origin_is_one(status.cluster_id);
    // An empty learner does not know the id of its cluster yet.
    bool is_ours = survey->has_config ? id_equal(status.cluster_id, config->cluster_id)
                                      : survey->is_learner;
    if (!is_empty && !is_restored && is_ours) {
        // A voter that has just removed this node replies as a learner does (Z7).
        bool votes = id_equal(status.incarnation, config->incarnation[member]) &&
                     !paxos_member_of(replica_core(replica), member).abstains;
        return status.is_joining && !votes ? COPY : MEMBER;
    }
    if (status.names_us || id_equal(status.incarnation, config->incarnation[member])) {
        return MEMBER; // the Config is in transit
    }
    if (is_empty) {
        bool is_new = !survey->has_config && !survey->is_learner &&
                      !survey->is_restored && !survey->awaits_order;
        return is_new ? MEMBER : EMPTY;
    }
    return is_restored ? find_kind_of_restored(replica, survey, status.cluster_id)
                       : OTHER_CLUSTER;
}

static struct survey take_survey(const struct replica *replica)
{
    const struct paxos_config *config = paxos_config_of(replica_core(replica));
    uint32_t voters = replica_view(replica)->voters & member_set_of_members(replica);
    struct survey survey = {
        .count = mask_count(voters),
        .own = voters & 1u << replica_settings_of(replica)->core.member_index,
        .is_learner = config->is_joining != 0,
        .has_config = config->member_count > 0,
        .is_restored =
            replica_storage_of(replica).snapshot_slot > 0 && config->started == 0,
        .awaits_order = replica_settings_of(replica)->awaits_bootstrap,
    };
    uint32_t forming = 0;
    survey.is_begun = survey.has_config && config->started == 0;
    MEMBER_SET_FOREACH(member, voters & ~survey.own)
    {
        survey.members[find_kind(replica, &survey, member)] |= 1u << member;
        forming |=
            (uint32_t)paxos_peer_status_of(replica_core(replica), member).is_forming
            << member;
    }
    if (survey.is_learner) {
        survey.members[survey.has_config ? COPY : EMPTY] |= survey.own;
    }
    if (survey.is_learner && !survey.has_config && survey.members[MEMBER] != 0) {
        survey.is_begun = (survey.members[MEMBER] & ~forming) == 0;
    }
    return survey;
}

void advice_add_members(const struct replica *replica,
                        const char *before,
                        uint32_t members,
                        const char *after,
                        struct error *out)
{
    if (members != 0) {
        error_add(out, "%s", before);
        (void)advice_add_names(replica, members, out);
        error_add(out, "%s", after);
    }
}

/* Lists missing and mismatched directories: " (n1: empty directory; n2: ...)". */
static void add_findings(const struct replica *replica,
                         const struct survey *survey,
                         struct error *out)
{
    static const char *const FINDINGS[KINDS] = {
        [COPY] = ": copied or outdated directory",
        [EMPTY] = ": empty directory",
        [AWAITING] = ": empty directory that waits for data",
        [RESTORED] = ": restored from a backup",
        [OTHER_BACKUP] = ": different backup",
        [OTHER_WORD] = ": different --word",
        [OTHER_JUMP] = ": different --bump-revision or --word",
        [OTHER_CLUSTER] = ": data of another cluster",
    };
    bool has_some = false;
    for (enum kind kind = COPY; kind < KINDS; kind++) {
        advice_add_members(replica, has_some ? "; " : " (", survey->members[kind],
                           FINDINGS[kind], out);
        has_some = has_some || survey->members[kind] != 0;
    }
    advice_add_members(replica, has_some ? "; no response from " : " (no response from ",
                       survey->members[UNREACHABLE], "", out);
    error_add(out, "%s", has_some || survey->members[UNREACHABLE] != 0 ? ")" : "");
}

static uint32_t find_foreign(const struct survey *survey)
{
    const uint32_t *members = survey->members;
    return members[RESTORED] | members[OTHER_BACKUP] | members[OTHER_WORD] |
           members[OTHER_JUMP] | members[OTHER_CLUSTER] | members[AWAITING];
}

void advice_add_list(const struct replica *replica, uint32_t members, struct error *out)
{
    const char *separator = "";
    for (uint32_t left = members; left != 0; left &= left - 1) {
        error_add(out, "%s%s", separator,
                  replica_name(replica, (uint32_t)__builtin_ctz(left)));
        separator = mask_count(left) == 2 ? " and " : ", ";
    }
}

/* ---- a cluster that has not formed ---- */

void advice_add_forming(const struct replica *replica, struct error *out)
{
    bool is_unlisted = replica_settings_of(replica)->is_unlisted;
    uint32_t voters = replica_view(replica)->voters & member_set_of_members(replica);
    uint32_t own = 1u << replica_settings_of(replica)->core.member_index;
    error_add(out, "%s is waiting for the cluster to form: all %u %s must be running",
              replica_own_name(replica), mask_count(is_unlisted ? voters & ~own : voters),
              is_unlisted ? "nodes of CONSENS_NODES, which omits it," : "nodes");
}

static void add_forming_steps(const struct replica *replica,
                              const struct survey *survey,
                              uint32_t mismatched,
                              struct error *out)
{
    if (survey->is_begun && survey->members[UNREACHABLE] != 0) {
        // The cluster may have started on those nodes and accepted writes.
        advice_add_members(replica, ". Start ", survey->members[UNREACHABLE], " first",
                           out);
        return;
    }
    if (!survey->is_restored && survey->members[AWAITING] != 0) {
        advice_add_members(replica, ". The status of ", survey->members[AWAITING],
                           " says what to do", out);
        return;
    }
    if (survey->is_begun) {
        error_add(out,
                  ". It started to form with other directories. To give up their data "
                  "and start over, stop all nodes, move their data aside, and restore "
                  "or start them");
        return;
    }
    if (survey->is_restored || survey->members[RESTORED] != 0) {
        advice_add_members(replica, ". To give up later writes, stop ",
                           survey->is_restored ? mismatched : survey->own,
                           ", move the data aside and restore there", out);
    }
    if (survey->is_restored && survey->members[OTHER_CLUSTER] != 0) {
        advice_add_members(replica, ". To rejoin that cluster, start ", survey->own,
                           " with --join on an empty directory", out);
    }
}

/*
 * Explains why empty nodes form no cluster if the first member was started to join one: only that
 * member founds a cluster (C8). False: that is not the cause.
 */
static bool add_waiting_founder(const struct replica *replica, struct error *out)
{
    uint64_t learner_ms = current_status(replica, 0).learner_ms;
    if (learner_ms == 0 || replica_now_ms(replica) > learner_ms + SEEN_MS) {
        return false;
    }
    error_add(out,
              "no cluster forms: all directories are empty, and %s is waiting to join "
              "an earlier cluster. If no node has its data, restore all from a backup, "
              "or restart %s without --join to form an empty cluster",
              replica_name(replica, 0), replica_name(replica, 0));
    return true;
}

static bool
add_forming(const struct replica *replica, const struct survey *survey, struct error *out)
{
    uint32_t mismatched = find_foreign(survey) | survey->members[EMPTY];
    if (survey->awaits_order && !survey->is_begun && find_foreign(survey) == 0) {
        return false; // the warning `bootstrap` has the reason
    }
    if (!survey->is_restored && mismatched == 0) {
        return !survey->has_config && survey->members[UNREACHABLE] == 0 &&
               add_waiting_founder(replica, out);
    }
    advice_add_forming(replica, out);
    error_add(out, " and %s",
              survey->is_restored ? "restored from the same backup"
                                  : "either empty or restored from the same backup");
    add_findings(replica, survey, out);
    if (mismatched != 0) {
        add_forming_steps(replica, survey, mismatched, out);
    }
    return true;
}

/* ---- a cluster that exists ---- */

bool advice_add_recovery(const struct replica *replica, struct error *out)
{
    const struct paxos_config *config = paxos_config_of(replica_core(replica));
    const struct paxos_view *view = replica_view(replica);
    if (config->member_count == 0 || view->length == 0 ||
        replica_rejoin(replica)->is_replaced) {
        return false;
    }
    // Beside a successor, a second recovery would split the store again (Z13).
    const struct paxos_core *core = replica_core(replica);
    MEMBER_SET_FOREACH(member, view->peers)
    {
        if (origin_is_successor(paxos_peer_status_of(core, member).cluster_id,
                                config->cluster_id)) {
            return false;
        }
    }
    if (origin_is_successor(paxos_news_of(core).foreign_id, config->cluster_id)) {
        return false;
    }
    error_add(out,
              "needed only if most voters have lost their data for good. Writes that "
              "only lost disks or stopped replicas have are lost. ");
    if (replica_settings_of(replica)->needs_entry) { // it runs as etcd
        error_add(out, "To recover from this node, restart it with force-new-cluster "
                       "(as-etcd.md)");
    } else {
        error_add(out,
                  "To recover from this node, run consens bootstrap --from-node %s "
                  "(recovery.md)",
                  replica_own_name(replica));
    }
    return true;
}

/* If some voters were restored from a backup, offers to finish that restore as a way out. */
static void add_restore_step(const struct survey *survey, struct error *out)
{
    if (survey->members[RESTORED] != 0) {
        error_add(out, ". To give up later writes, restore the other nodes too");
    }
}

static void add_recovery_steps(const struct replica *replica,
                               const struct survey *survey,
                               struct error *out)
{
    uint32_t own = survey->is_learner ? 0 : survey->own;
    uint32_t survivors = survey->members[MEMBER] | survey->members[COPY] | own;
    uint32_t count = survey->count;
    bool have_data = mask_count(survivors | survey->members[UNREACHABLE]) == count;
    bool are_most_copies =
        count - mask_count(survey->members[COPY]) < paxos_quorum_promise(count);
    if (have_data && are_most_copies) {
        advice_add_members(
            replica, ". Members without a vote (",
            member_set_of_members(replica) & ~replica_view(replica)->voters,
            ") may have later writes, which only a recovery from them keeps", out);
        error_add(out,
                  ". If the originals are lost, start all nodes with --adopt: the "
                  "newest copy is used and later writes are lost. If a node has no "
                  "data, use consens recover instead. If a node already has --adopt, "
                  "first start it once without it");
        return;
    }
    advice_add_members(replica, ". Check that the volume is mounted on ",
                       survey->members[EMPTY] | survey->members[AWAITING], "", out);
    add_restore_step(survey, out);
    if (replica_settings_of(replica)->needs_entry) { // it runs as etcd
        error_add(
            out,
            ". If the missing data is permanently lost, restart a node that has data "
            "with force-new-cluster");
    } else {
        error_add(out, ". If the missing data is permanently lost, run consens bootstrap "
                       "--from-node NAME for a node that has data");
    }
    advice_add_members(replica, " (", survivors, ")", out);
}

/* The two sides of a cluster whose only voter has founded another one (Z8). */
static bool add_stranded(const struct replica *replica, struct error *out)
{
    const char *own = replica_own_name(replica);
    if (old_cluster_calls_is_own_state(replica)) {
        error_add(out, "%s holds the data of an earlier cluster, whose only voter", own);
        advice_add_members(replica, " ", replica_view(replica)->voters,
                           " now serves another. Stop this node, and save its data with "
                           "`consens recover FILE`. To join the other cluster without "
                           "that data, start it with --join on an empty directory",
                           out);
        return true;
    }
    if (!old_cluster_calls_are_calling(replica) || !replica_view(replica)->happy) {
        return false;
    }
    error_add(out,
              "nodes that hold the data of an earlier cluster call %s, which was their "
              "only voter and has lost that data. They are no members, and wait. Their "
              "status says how to save that data",
              own);
    return true;
}

static bool
add_formed(const struct replica *replica, const struct survey *survey, struct error *out)
{
    uint32_t count = survey->count;
    uint32_t voters =
        mask_count(survey->members[MEMBER] | (survey->is_learner ? 0 : survey->own));
    uint32_t foreign = find_foreign(survey);
    // Unreachable nodes alone have their own error message. A happy node knows of a quorum.
    bool has_learners = voters + mask_count(survey->members[UNREACHABLE]) < count;
    if (has_learners && voters < paxos_quorum_promise(count) &&
        !replica_view(replica)->happy) {
        error_add(out, "too few voters remain: %u of %u", voters, count);
        add_findings(replica, survey, out);
        add_recovery_steps(replica, survey, out);
        return true;
    }
    if (foreign == 0) {
        return false;
    }
    error_add(out, "not all nodes belong to the cluster of %s",
              replica_own_name(replica));
    add_findings(replica, survey, out);
    // A node of another cluster may be a stranger, or have writes of its own (Z16).
    advice_add_members(replica, ". To keep this cluster, start ",
                       foreign & ~survey->members[OTHER_CLUSTER],
                       " with --join on an empty directory", out);
    add_restore_step(survey, out);
    return true;
}

/* Appends the reason why a takeover from etcd is waiting. False: none is waiting. */
static bool add_takeover(const struct replica *replica, struct error *out)
{
    const char *text = replica_settings_of(replica)->takeover_advice;
    error_add(out, "%s", text != nullptr ? text : "");
    return text != nullptr && text[0] != '\0';
}

bool advice_add(const struct replica *replica, struct error *out)
{
    if (add_readmission(replica, out) || add_takeover(replica, out)) {
        return true;
    }
    // Members with a leader have replied to this learner, so the cluster needs no recovery.
    uint32_t obstacle = paxos_standing_of(replica_core(replica)).obstacle;
    if (obstacle != PAXOS_OBSTACLE_NONE && obstacle != PAXOS_OBSTACLE_NO_LEADER) {
        return false;
    }
    const struct survey survey = take_survey(replica);
    bool is_forming = survey.is_begun || (replica_view(replica)->role == PAXOS_FORMING &&
                                          !survey.is_learner);
    return is_forming ? add_forming(replica, &survey, out)
                      : add_stranded(replica, out) || add_formed(replica, &survey, out);
}

/* ---- clones and moved members ---- */

static uint32_t find_cloned(const struct replica *replica)
{
    uint32_t members = 0;
    MEMBER_SET_FOREACH(member_index, member_set_of_members(replica))
    {
        struct paxos_member member = paxos_member_of(replica_core(replica), member_index);
        bool is_recent = replica_now_ms(replica) < member.clone_ms + CLONES_WARNING_MS;
        members |= (uint32_t)(member.has_clone && is_recent) << member_index;
    }
    return members;
}

bool clones_add_running(const struct replica *replica, struct error *out)
{
    const struct paxos_core *core = replica_core(replica);
    uint32_t cloned = find_cloned(replica);
    bool is_copy = paxos_standing_of(core).obstacle == PAXOS_OBSTACLE_NAME &&
                   paxos_config_of(core)->member_count > 0;
    if (is_copy || mask_has(cloned, replica_settings_of(replica)->core.member_index)) {
        error_add(
            out,
            "other nodes hear another process as %s and ignore this one, so one of the "
            "two runs on a clone of the data directory. Stop the clone",
            replica_own_name(replica));
        return true;
    }
    advice_add_members(
        replica, "a clone of the data directory of ", cloned,
        " has called this node within the last minute, and was ignored. Stop "
        "the clone, or cut it off from the members' peer ports",
        out);
    return cloned != 0;
}

bool clones_add_refused(const struct replica *replica, struct error *out)
{
    MEMBER_SET_FOREACH(member, member_set_of_members(replica))
    {
        const char *address = replica_refused_address(replica, member);
        if (address != nullptr) {
            error_add(
                out,
                "%s is silent, and a process that may be its clone calls from %s. If the "
                "member has moved there, list that address in the configuration file of "
                "%s and restart it. Otherwise stop the clone, and start the member",
                replica_name(replica, member), address, replica_own_name(replica));
            return true;
        }
    }
    return false;
}
