#include "engine/advice.h"

#include "engine/origin.h"
#include "engine/parts.h"
#include "wal/fields.h"

enum { SEEN_MS = 3000 }; // nodes say Hello at least once a second (G4)

enum kind { // of the directory at a seat's address
    SILENT,
    FELLOW, // it votes in this node's cluster, or forms one with this node
    COPY,   // it has data of this cluster, but no vote (M1)
    EMPTY,
    RESTORED,   // it has no Config, and this node cannot form a cluster with it
    OTHER_FILE, // the same, and both are restored
    OTHER_WORD,
    OTHER_CLUSTER,
    KINDS,
};

struct survey {
    uint32_t seats[KINDS]; // masks; this node is in none of them
    bool is_guest;
    bool has_config;
    bool is_restored;
};

static uint32_t count_seats(uint32_t seats)
{
    return (uint32_t)__builtin_popcount(seats);
}

static enum kind find_kind_of_restored(const struct replica *replica,
                                       const struct survey *survey,
                                       struct paxos_id origin)
{
    struct paxos_id own = replica->settings.core.origin;
    if (survey->has_config || !origin_is_one(own)) {
        return RESTORED;
    }
    if (origin.high != own.high) {
        return OTHER_FILE;
    }
    return origin.low == own.low ? FELLOW : OTHER_WORD;
}

static enum kind
find_kind(const struct replica *replica, const struct survey *survey, uint32_t seat)
{
    const struct paxos_config *config = paxos_config_of(replica->core);
    const struct paxos_sight sight = paxos_sight_of(replica->core, seat);
    if (!sight.is_seen || replica->now_ms > sight.seen_ms + SEEN_MS) {
        return SILENT;
    }
    bool is_empty = field_same_id(sight.cluster_id, (struct paxos_id){0});
    bool is_restored = origin_is_one(sight.cluster_id);
    // An empty learner does not know the id of its cluster yet.
    bool is_ours = survey->has_config
                       ? field_same_id(sight.cluster_id, config->cluster_id)
                       : survey->is_guest;
    if (!is_empty && !is_restored && is_ours) {
        return sight.is_guest ? COPY : FELLOW;
    }
    if (sight.names_us || field_same_id(sight.incarnation, config->incarnation[seat])) {
        return FELLOW; // the Config is on its way
    }
    if (is_empty) {
        bool is_new = !survey->has_config && !survey->is_guest && !survey->is_restored;
        return is_new ? FELLOW : EMPTY;
    }
    return is_restored ? find_kind_of_restored(replica, survey, sight.cluster_id)
                       : OTHER_CLUSTER;
}

static struct survey take_survey(const struct replica *replica)
{
    const struct paxos_config *config = paxos_config_of(replica->core);
    struct survey survey = {
        .is_guest = config->is_guest != 0,
        .has_config = config->member_count > 0,
        .is_restored = replica->saving.base.slot > 0 && config->started == 0,
    };
    for (uint32_t seat = 0; seat < replica->settings.core.member_count; seat++) {
        if (seat != replica->settings.core.seat) {
            survey.seats[find_kind(replica, &survey, seat)] |= 1u << seat;
        }
    }
    return survey;
}

/* Adds ". BEFORE n1, n2 AFTER" if there are such seats. */
static void add_clause(const struct replica *replica,
                       const char *before,
                       uint32_t seats,
                       const char *after,
                       struct sentence *out)
{
    if (seats != 0) {
        sentence_add(out, ". %s", before);
        (void)sentences_add_names(replica, seats, out);
        sentence_add(out, "%s", after);
    }
}

/* Says what is at the addresses of the other nodes, unless it belongs there. */
static void add_findings(const struct replica *replica,
                         const struct survey *survey,
                         struct sentence *out)
{
    static const char *const FINDINGS[KINDS] = {
        [COPY] = " is a copy or out of date",
        [EMPTY] = " is empty",
        [RESTORED] = " was restored from a backup",
        [OTHER_FILE] = " was restored from another file",
        [OTHER_WORD] = " was restored with another --word",
        [OTHER_CLUSTER] = " belongs to another cluster",
    };
    for (enum kind kind = COPY; kind < KINDS; kind++) {
        add_clause(replica, "The data directory of ", survey->seats[kind], FINDINGS[kind],
                   out);
    }
    add_clause(replica, "There is no answer from ", survey->seats[SILENT], "", out);
}

static uint32_t find_strangers(const struct survey *survey)
{
    const uint32_t *seats = survey->seats;
    return seats[RESTORED] | seats[OTHER_FILE] | seats[OTHER_WORD] | seats[OTHER_CLUSTER];
}

/* ---- a cluster that has not formed ---- */

static void add_way_to_form(const struct replica *replica,
                            const struct survey *survey,
                            struct sentence *out)
{
    uint32_t misfits = find_strangers(survey) | survey->seats[EMPTY];
    if (survey->has_config && misfits != 0) {
        sentence_add(
            out,
            ". The cluster had begun to form with other directories, and cannot "
            "finish. To begin again, stop all nodes, move their data directories "
            "away, and %s",
            survey->is_restored ? "restore each of them" : "start them");
    } else if (survey->is_restored) {
        add_clause(replica, "To go on with this restore, stop ", misfits,
                   ", move the data directory away, and restore the same file with the "
                   "same --word there",
                   out);
    } else if (survey->seats[RESTORED] != 0) {
        sentence_add(out,
                     ". To go on with that restore, stop %s, move its data directory "
                     "away, and restore the same file there",
                     own_name(replica));
    }
    if (survey->is_restored && survey->seats[OTHER_CLUSTER] != 0) {
        sentence_add(
            out,
            ". A restored directory never joins a cluster that exists: to return "
            "%s to that cluster, start it with --join on an empty directory",
            own_name(replica));
    }
}

static bool add_forming(const struct replica *replica,
                        const struct survey *survey,
                        struct sentence *out)
{
    uint32_t count = replica->settings.core.member_count;
    if (survey->is_restored) {
        sentence_add(out,
                     "%s begins with a backup and waits for the cluster to form: all %u "
                     "nodes must be restored from the same file, and meet once",
                     own_name(replica), count);
    } else if ((find_strangers(survey) | survey->seats[EMPTY]) != 0) {
        sentence_add(out,
                     "%s has an empty data directory and waits for the cluster to form: "
                     "all %u nodes must meet once with empty directories",
                     own_name(replica), count);
    } else {
        return false;
    }
    add_findings(replica, survey, out);
    add_way_to_form(replica, survey, out);
    return true;
}

/* ---- a cluster that exists ---- */

static void add_way_out(const struct replica *replica,
                        const struct survey *survey,
                        struct sentence *out)
{
    uint32_t own = survey->has_config ? 1u << replica->settings.core.seat : 0;
    uint32_t copies = survey->seats[COPY] | (survey->is_guest ? own : 0);
    uint32_t survivors = survey->seats[FELLOW] | survey->seats[COPY] | own;
    uint32_t count = replica->settings.core.member_count;
    bool have_data = count_seats(survivors | survey->seats[SILENT]) == count;
    if (have_data && count - count_seats(copies) < paxos_quorum_promise(count)) {
        sentence_add(out,
                     ". If the originals of the copies are gone and every node has data, "
                     "start all nodes with --adopt: the newest directory then goes on, "
                     "and writes that only the originals had are lost. If a node has no "
                     "data, use consens recover instead");
        return;
    }
    sentence_add(out, ". Start the nodes with their own data directories, if these still "
                      "exist. If they are lost for good, stop all nodes and run `consens "
                      "recover FILE --config CONFIG --node NAME` on each node that still "
                      "has its data");
    if (survivors != 0) {
        sentence_add(out, " (");
        (void)sentences_add_names(replica, survivors, out);
        sentence_add(out, ")");
    }
    sentence_add(out, ": it writes a backup, and says how to restore it");
}

static bool add_formed(const struct replica *replica,
                       const struct survey *survey,
                       struct sentence *out)
{
    uint32_t count = replica->settings.core.member_count;
    uint32_t quorum = paxos_quorum_promise(count);
    uint32_t voters = count_seats(survey->seats[FELLOW]) + (survey->is_guest ? 0 : 1);
    uint32_t strangers = find_strangers(survey);
    // Nodes that are only silent have their own error message. A leader proves a quorum.
    bool are_few = voters < quorum &&
                   voters + count_seats(survey->seats[SILENT]) < count &&
                   replica->view.leader_seat == NO_SEAT;
    if (are_few) {
        sentence_add(out,
                     "too few voters are left: %s knows of %u, and %u of %u are needed",
                     own_name(replica), voters, quorum, count);
        add_clause(replica, "The data directory of ",
                   survey->is_guest ? 1u << replica->settings.core.seat : 0,
                   survey->has_config ? " is a copy or out of date" : " is empty", out);
    } else if (strangers != 0) {
        sentence_add(out, "not all nodes belong to the cluster of %s", own_name(replica));
    } else {
        return false;
    }
    add_findings(replica, survey, out);
    if (survey->seats[RESTORED] != 0) {
        sentence_add(out,
                     ". A restored directory never joins a cluster that exists: a new "
                     "cluster forms once all nodes are restored from the same file");
    }
    if (are_few) {
        add_way_out(replica, survey, out);
    } else {
        add_clause(replica, "To go on with this cluster, start ", strangers,
                   " with --join on an empty directory", out);
    }
    return true;
}

bool advice_add(const struct replica *replica, struct sentence *out)
{
    const struct survey survey = take_survey(replica);
    bool is_forming = replica->view.role == PAXOS_FORMING && !survey.is_guest;
    return is_forming ? add_forming(replica, &survey, out)
                      : add_formed(replica, &survey, out);
}
