#include "client/survey.h"

#include "base/extremes.h"
#include "protocol/wire/endpoints.h"

#include <inttypes.h>

enum {
    // For each step of a silent node: its lookup, its connection, its response. The brief time
    // applies once most addresses agree, because no other cluster can then have most of them.
    PATIENCE_MS = 500,
    BRIEF_PATIENCE_MS = 50,
    SURVEY_MS_MAX =
        4 * PATIENCE_MS, // an older survey has lost its calls, and begins anew
    FRESH_MS = 50,       // a response this long before a survey counts for it
    CONFLICT_MS = 100,   // calls share the verdict for this long
    PAUSE_MS = 10,       // before a call turns to another link
};

static uint64_t cluster_of(const struct link *link)
{
    return link->state == LINK_READY ? link->report.identity.cluster : 0;
}

static bool is_fresh(const struct link_survey *survey, const struct link *link)
{
    const struct link_identity *identity = &link->report.identity;
    return link->state == LINK_READY && identity->has_responded &&
           identity->responded_ms + FRESH_MS >= survey->started_ms;
}

/* ---- asking ------------------------------------------------------------------------ */

struct tally {       // of the given addresses
    uint32_t chosen; // the link with whose cluster they are compared
    uint32_t count;
    uint32_t agreed_count;
    uint64_t silent_ms; // the latest start of a step that is outstanding; 0: none
    uint64_t
        suspect_ms; // the same among the nodes that have named another cluster before
};

/* Returns when the outstanding step began, or 0 if the link has failed. */
static uint64_t ask(const struct link_survey *survey,
                    struct links *links,
                    uint32_t index,
                    uint64_t now_ms)
{
    struct link *link = &links->items[index];
    const struct link_identity *identity = &link->report.identity;
    if (link->failure_number > survey->failures_before) {
        return 0;
    }
    links_maybe_connect(links, index, now_ms);
    link->report.is_surveyed = true;
    if (link->state != LINK_READY) {
        return link->state == LINK_CONNECTING ? link->since_ms : 0;
    }
    if (!identity->is_asked && identity->asked_ms < survey->started_ms) {
        links_ask_identity(link, now_ms);
    }
    return identity->asked_ms;
}

static bool is_ipv6(const struct link *link)
{
    return strchr(link->address, '[') != nullptr;
}

/* A name's addresses of the other IP version lead to the same nodes, or nowhere. */
static bool
is_twin(const struct links *links, const struct host_name *name, const struct link *link)
{
    for (uint32_t i = name->first; i < name->first + name->count; i++) {
        if (cluster_of(&links->items[i]) != 0) {
            return is_ipv6(&links->items[i]) != is_ipv6(link);
        }
    }
    return false;
}

static void count_link(const struct link_survey *survey,
                       struct links *links,
                       const struct host_name *name,
                       uint32_t index,
                       uint64_t now_ms,
                       struct tally *tally)
{
    const struct link *link = &links->items[index];
    const uint64_t cluster = cluster_of(&links->items[tally->chosen]);
    const bool has_tag = name->tags.cluster == endpoints_tag_of(cluster);
    const bool is_suspect = cluster_of(link) != 0 ? cluster_of(link) != cluster
                                                  : name->tags.cluster != 0 && !has_tag;
    tally->count++;
    if (is_fresh(survey, link)) {
        tally->agreed_count += cluster_of(link) == cluster ? 1 : 0;
    } else if (index != tally->chosen && !is_suspect &&
               (has_tag || link->listed_in == cluster)) {
        tally->agreed_count++;
    } else if (link->address[0] == '\0') {
        links_hurry(links, now_ms);
        const uint64_t since_ms =
            name->awaited_ms != 0 ? name->started_ms : survey->started_ms;
        const bool is_pending = name->is_resolving && name->error[0] == '\0';
        tally->silent_ms = larger(tally->silent_ms, is_pending ? since_ms : 0);
    } else {
        uint64_t *since_ms = is_suspect ? &tally->suspect_ms : &tally->silent_ms;
        *since_ms = larger(*since_ms, ask(survey, links, index, now_ms));
    }
}

/* Asks the nodes that may be of another cluster than `chosen`. Returns until when to wait. */
static uint64_t ask_all(const struct link_survey *survey,
                        struct links *links,
                        uint32_t chosen,
                        uint64_t failover_ms,
                        uint64_t now_ms)
{
    struct tally tally = {.chosen = chosen};
    const uint64_t tag = endpoints_tag_of(cluster_of(&links->items[chosen]));
    for (uint32_t n = 0; n < links->given_name_count; n++) {
        const struct host_name *name = &links->names[n];
        for (uint32_t i = name->first; i < name->first + name->count; i++) {
            const struct link *link = &links->items[i];
            const bool is_in_use = link->address[0] != '\0' || i == name->first;
            // The URL's tag, or its client port, spares the transport the question.
            const bool is_spare = link_has_transport(link) && i != name->first &&
                                  (name->is_direct || name->tags.cluster == tag);
            if (i == chosen || (is_in_use && !is_spare && !is_twin(links, name, link))) {
                count_link(survey, links, name, i, now_ms, &tally);
            }
        }
    }
    const uint64_t long_ms = smaller(failover_ms, PATIENCE_MS);
    const uint64_t patience_ms = 2 * tally.agreed_count > tally.count
                                     ? smaller(failover_ms, BRIEF_PATIENCE_MS)
                                     : long_ms;
    return larger(tally.silent_ms != 0 ? tally.silent_ms + patience_ms : 0,
                  tally.suspect_ms != 0 ? tally.suspect_ms + long_ms : 0);
}

void survey_ask_late(struct links *links, uint64_t now_ms)
{
    for (uint32_t i = 0; i < links->given_count; i++) {
        struct link *link = &links->items[i];
        if (link->report.is_surveyed && link->state == LINK_READY &&
            link->report.identity.asked_ms == 0) {
            links_ask_identity(link, now_ms);
        }
    }
}

void survey_note_response(struct link_survey *survey,
                          struct links *links,
                          uint32_t index,
                          uint64_t now_ms)
{
    struct link *link = &links->items[index];
    link->report.identity.responded_ms = now_ms;
    if (!links_is_learned(links, index) && cluster_of(link) != 0 &&
        cluster_of(link) != survey->cluster) {
        survey->cluster = 0;
    }
}

/* ---- judging ----------------------------------------------------------------------- */

static uint32_t rank_of(const struct link *link)
{
    const struct link_identity *identity = &link->report.identity;
    return (identity->is_ready ? 2u : 0u) + (identity->is_restored ? 1u : 0u);
}

static bool yields(const struct link *link, const struct link *best)
{
    return !link->report.identity.is_ready && best->report.identity.is_restored &&
           rank_of(link) < rank_of(best);
}

static bool has_vote(const struct link_survey *survey, const struct link *link)
{
    return is_fresh(survey, link) && cluster_of(link) != 0;
}

/* The link whose cluster is meant, unless there is a conflict. */
static uint32_t
find_best(const struct link_survey *survey, const struct links *links, uint32_t chosen)
{
    uint32_t best = chosen;
    for (uint32_t i = 0; i < links->given_count; i++) {
        if (has_vote(survey, &links->items[i]) &&
            (!has_vote(survey, &links->items[best]) ||
             rank_of(&links->items[i]) > rank_of(&links->items[best]))) {
            best = i;
        }
    }
    return best;
}

static void note_conflict(struct link_survey *survey,
                          const char *first,
                          uint64_t first_cluster,
                          const char *second,
                          uint64_t second_cluster)
{
    (void)error_set(
        &survey->conflict,
        "the endpoints lead to different clusters, which could grant the same lock: "
        "%s is in %016" PRIx64 ", and %s in %016" PRIx64
        ". List the nodes of one cluster only; the status of each shows its members",
        first, first_cluster, second, second_cluster);
}

/* Sets `conflict` if a node of another cluster does not yield to `best`. */
static bool find_conflict(struct link_survey *survey,
                          const struct links *links,
                          const struct link *best)
{
    for (uint32_t i = 0; i < links->given_count; i++) {
        const struct link *link = &links->items[i];
        if (!has_vote(survey, link) || cluster_of(link) == cluster_of(best) ||
            yields(link, best)) {
            continue;
        }
        const bool is_one_name = link->endpoint == best->endpoint;
        note_conflict(survey, is_one_name ? best->address : best->endpoint,
                      cluster_of(best), is_one_name ? link->address : link->endpoint,
                      cluster_of(link));
        return true;
    }
    return false;
}

/*
 * Sets `conflict` if the last verdict's node is silent, and `best` is of a cluster that has neither
 * that address nor a backup's data. The first cluster may still serve, and have granted a lock.
 */
static bool find_lost_cluster(struct link_survey *survey,
                              const struct links *links,
                              const struct link *best)
{
    const struct link *used = &links->items[survey->used_index];
    if (survey->used_cluster == 0 || survey->used_cluster == cluster_of(best) ||
        used == best || has_vote(survey, used) || best->report.identity.is_restored ||
        used->listed_in == cluster_of(best) || used->endpoint == best->endpoint) {
        return false;
    }
    note_conflict(survey, used->endpoint, survey->used_cluster, best->endpoint,
                  cluster_of(best));
    return true;
}

enum survey_verdict survey_check(struct link_survey *survey,
                                 struct links *links,
                                 uint32_t index,
                                 uint64_t failover_ms,
                                 uint64_t now_ms,
                                 uint64_t *again_ms)
{
    const uint64_t cluster = cluster_of(&links->items[index]);
    if (now_ms < survey->conflict_until_ms) {
        return SURVEY_CONFLICT;
    }
    // A node without a cluster refuses the call, and says why.
    if (cluster == survey->cluster || cluster == 0 || links_is_learned(links, index) ||
        !links_has_several_given(links)) {
        return SURVEY_SEND;
    }
    if (survey->started_ms == 0 || now_ms > survey->started_ms + SURVEY_MS_MAX) {
        survey->started_ms = now_ms;
        survey->failures_before = links->failure_count;
    }
    const uint64_t until_ms = ask_all(survey, links, index, failover_ms, now_ms);
    if (now_ms < until_ms) {
        *again_ms = smaller(*again_ms, until_ms);
        return SURVEY_WAIT;
    }
    const uint32_t best = find_best(survey, links, index);
    const bool is_conflict = find_conflict(survey, links, &links->items[best]) ||
                             find_lost_cluster(survey, links, &links->items[best]);
    survey->started_ms = 0;
    survey->cluster = is_conflict ? 0 : cluster_of(&links->items[best]);
    if (is_conflict) {
        survey->conflict_until_ms = now_ms + CONFLICT_MS;
        return SURVEY_CONFLICT;
    }
    survey->used_cluster = survey->cluster;
    survey->used_index = best;
    if (survey->cluster != cluster) {
        links->preferred = best;
        *again_ms = smaller(*again_ms, now_ms + PAUSE_MS);
        return SURVEY_WAIT;
    }
    return SURVEY_SEND;
}
