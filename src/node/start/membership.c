#include "node/start/membership.h"

#include "base/clock.h"
#include "base/log.h"
#include "engine/paxos/member.h"
#include "engine/replica/origin.h"
#include "engine/wal/small_files.h"
#include "node/run/halt_messages.h"
#include "node/start/boot.h"
#include "node/start/join.h"

#include <poll.h>

enum {
    ASK_AGAIN_MS = 100,
    ASK_LATE_MS = 1000, // ... after JOIN_PATIENCE_MS
    LOG_AGAIN_MS = 60 * 1000,
    CLONE_PATIENCE_MS =
        5000, // the members report a stopped node as running for 2 s at most
};

uint32_t engine_count_members(const struct engine *engine)
{
    return (uint32_t)__builtin_popcount(engine->membership.layout.members);
}

/* ---- at a start ---- */

/*
 * Asks the URL of --join for the members and an index, and retries while that cluster may still be
 * starting. Addresses stored by an earlier attempt are no substitute: they may be another
 * cluster's.
 */
enum engine_exit membership_ask_to_join(struct member_index_sources *sources,
                                        struct error *out_error)
{
    const struct settings *settings = sources->settings;
    const struct member_info own = member_index_own_info(settings);
    const uint64_t began_ms = clock_now_ms();
    uint64_t until_ms = began_ms + JOIN_PATIENCE_MS;
    uint64_t log_at_ms = began_ms;
    struct join_listing listing;
    struct error why = {};
    for (;;) {
        bool may_open = false;
        enum fetch_outcome outcome =
            join_ask(settings, (struct paxos_id){}, &listing, &may_open, &why);
        if (outcome == FETCH_OK && id_is_none(listing.cluster_id)) {
            (void)error_set(&why, "the node there is still waiting for its cluster");
            outcome = FETCH_DOWN;
        }
        outcome = outcome == FETCH_OK ? join_take_index(&own, &listing, &why) : outcome;
        if (outcome == FETCH_OK) {
            sources->told = listing.address_book;
            return ENGINE_EXIT_OK;
        }
        uint64_t now_ms = clock_now_ms();
        until_ms = may_open ? now_ms + JOIN_PATIENCE_MS : until_ms;
        if (outcome == FETCH_REFUSED || now_ms >= until_ms) {
            (void)error_set(out_error, "%s cannot join through %s: %s", own.name,
                            settings->join_url, why.text);
            return outcome == FETCH_REFUSED ? ENGINE_EXIT_SETTINGS
                                            : ENGINE_EXIT_PORT_BUSY;
        }
        if (now_ms >= log_at_ms) {
            log_at_ms = now_ms + LOG_AGAIN_MS;
            log_line(LOG_LEVEL_INFO, "event=join_waits url=%s reason=\"%s\"",
                     settings->join_url, why.text);
        }
        (void)poll(nullptr, 0,
                   now_ms < began_ms + JOIN_PATIENCE_MS ? ASK_AGAIN_MS : ASK_LATE_MS);
    }
}

/* True if this node knows one of the listed members, or if they know its present address. */
static bool is_in_touch(const struct member_index_sources *sources,
                        const struct address_book *listed)
{
    const struct member_info own = member_index_own_info(sources->settings);
    const struct address_book *stored = &sources->stored;
    bool is_known = stored->infos[stored->own_index].name[0] == '\0'; // it cannot tell
    for (uint32_t member_index = 0; member_index < PAXOS_MEMBERS_MAX; member_index++) {
        const struct member_info *member = &listed->infos[member_index];
        if (strcmp(member->name, own.name) == 0) {
            is_known = is_known || strcmp(member->peer, own.peer) == 0;
        } else if (member->name[0] != '\0') {
            is_known =
                is_known || strcmp(member->name, stored->infos[member_index].name) == 0;
        }
    }
    return is_known;
}

/* True if a fellow member has lost its disk and serves alone. It halts once it is called (Z8). */
static bool is_wiped_member(const struct paxos_config *config,
                            const struct join_listing *listing)
{
    const struct member_info *infos = listing->address_book.infos;
    for (uint32_t member = 1; member < PAXOS_MEMBERS_MAX; member++) {
        if (infos[member].name[0] != '\0') {
            return false;
        }
    }
    return !listing->is_restored &&
           paxos_config_find(config, member_name_digest(infos[0].name)) <
               PAXOS_MEMBERS_MAX;
}

/*
 * For a node that has data: finds out whether the URL of --join leads to its own cluster, so that
 * the start can refuse a mistake. Silence is no error, because a member does not need the URL.
 */
void membership_ask_url(struct member_index_sources *sources,
                        struct peer_facts *peer_facts)
{
    const struct paxos_config *config = &sources->config;
    const char *own_name = member_index_own_name(sources->settings);
    bool *facts = peer_facts->start.facts;
    struct join_listing listing;
    struct error unused;
    bool may_open = false;
    if (join_ask(sources->settings, config->cluster_id, &listing, &may_open, &unused) !=
            FETCH_OK ||
        id_is_none(listing.cluster_id)) {
        return;
    }
    facts[URL_OTHER] = !id_equal(listing.cluster_id, config->cluster_id);
    facts[URL_WIPED] = is_wiped_member(config, &listing);
    facts[URL_RESTORED] = listing.is_restored;
    facts[URL_SUCCESSOR] = origin_is_successor(listing.cluster_id, config->cluster_id);
    facts[URL_STRANGE] = !is_in_touch(sources, &listing.address_book);
    facts[URL_ABSENT] =
        join_find_index(&listing.address_book, own_name) == PAXOS_MEMBERS_MAX;
    peer_facts->other = listing.cluster_id;
    if (!facts[URL_OTHER]) {
        sources->told = listing.address_book;
    }
}

/*
 * Editing the list of nodes changes no membership, which an operator may not expect. A list of only
 * this node is normal after a join, and causes no warning.
 */
void membership_warn_of_other_list(const struct settings *settings,
                                   const struct member_layout *layout)
{
    uint32_t listed = 0;
    uint32_t listed_count = 0;
    for (uint32_t i = 0; i < settings->node_count; i++) {
        for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
            if (layout->names[member] == member_name_digest(settings->nodes[i].name)) {
                listed |= 1u << member;
                listed_count++;
            }
        }
    }
    if (settings->node_count > 1 &&
        (listed != layout->members || listed_count != settings->node_count)) {
        struct error names = {};
        member_index_add_names(&layout->address_book, layout->members, &names);
        log_line(LOG_LEVEL_WARN,
                 "event=members_differ meaning=\"the settings list other nodes than the "
                 "members, which are %s. Settings only give addresses: a node becomes a "
                 "member with --join, and leaves with consens member rm\"",
                 names.text);
    }
}

/* ---- while it waits to be admitted ---- */

enum { OBSTACLE_SILENCE = PAXOS_OBSTACLE_UNREACHED + 1 }; // no member has replied

static void explain_silence(const struct engine *engine, struct error *out)
{
    const struct address_book *address_book = replica_address_book(engine->replica);
    error_add(out, "no member replies on its peer port (");
    for (uint32_t member = 0, count = 0; member < PAXOS_MEMBERS_MAX; member++) {
        if (member != address_book->own_index &&
            address_book->dialed[member][0] != '\0') {
            error_add(out, "%s%s", count++ > 0 ? ", " : "", address_book->dialed[member]);
        }
    }
    error_add(out, "). Check the firewall, %s and the secret",
              engine->settings->as_etcd.is_on ? "initial-cluster"
                                              : "the members' peer-advertise");
    if (engine->settings->as_etcd.is_on) {
        error_add(out, ". If all members are empty, they need initial-cluster-state=new");
    }
}

static void
explain_obstacle(const struct engine *engine, uint32_t obstacle, struct error *out)
{
    const struct address_book *address_book = replica_address_book(engine->replica);
    const struct member_info *own = &address_book->infos[address_book->own_index];
    (void)error_set(out, "%s cannot join: ", own->name);
    if (obstacle == PAXOS_OBSTACLE_NO_LEADER) {
        error_add(
            out, "the cluster has no leader. It joins once a majority of the voters run");
    } else if (obstacle == PAXOS_OBSTACLE_FULL) {
        error_add(out,
                  "the cluster has %d members, which is the maximum. Remove one first: "
                  "consens member rm NAME",
                  PAXOS_MEMBERS_MAX);
    } else if (obstacle == PAXOS_OBSTACLE_NAME) {
        error_add(out,
                  "a running member has this name. Choose another name. Or, if the "
                  "cluster has a quorum without it, stop that member to replace it, and "
                  "start this node again");
    } else if (obstacle == PAXOS_OBSTACLE_UNREACHED && engine->settings->as_etcd.is_on) {
        error_add(
            out,
            "the leader cannot reach it at %s. Check listen-peer-urls and the firewall",
            own->peer);
    } else if (obstacle == PAXOS_OBSTACLE_UNREACHED && !engine->membership.layout.joins) {
        error_add(out,
                  "the leader does not reach it at %s. If this address is new, restart "
                  "the node with --join: a copied directory needs that to move",
                  own->peer);
    } else if (obstacle == PAXOS_OBSTACLE_UNREACHED) {
        error_add(
            out,
            "the leader cannot reach it at %s. Check that address (peer-advertise, or "
            "--http) and the firewall",
            own->peer);
    } else {
        explain_silence(engine, out);
    }
}

/* A copy that waited beside its original would take the member's place at its next restart (G6). */
static enum engine_exit halt_as_clone(struct engine *engine)
{
    struct error why = {};
    halt_message_clone(engine, &why);
    log_line(LOG_LEVEL_ERROR, "event=halt reason=%s", paxos_halt_name(PAXOS_HALT_CLONE));
    log_message("%s", why.text);
    int error = halted_write(&engine->files, why.text);
    if (error != 0) {
        log_line(LOG_LEVEL_ERROR, "event=halt_not_stored error=\"%s\"",
                 files_strerror(error).text);
    }
    return ENGINE_EXIT_DAMAGED;
}

/* A host name may resolve later, or to another address. */
static bool has_host_name(const struct address_book *address_book)
{
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        struct address address;
        struct error unused;
        if (address_read("tcp://", address_book->dialed[member], &address, &unused) &&
            address.name[0] != '\0') {
            return true;
        }
    }
    return false;
}

enum engine_exit membership_watch(struct engine *engine, uint64_t now_ms)
{
    struct membership *membership = &engine->membership;
    const struct paxos_core *core = replica_core(engine->replica);
    const struct address_book *address_book = &membership->layout.address_book;
    struct paxos_standing standing = paxos_standing_of(core);
    // A node that its settings list may be early, or may wait for its predecessor to stop.
    bool may_give_up = address_book->infos[address_book->own_index].has_joined &&
                       !starting_has(engine->starting, WAS_STAGED) &&
                       paxos_config_of(core)->member_count == 0;
    membership->started_ms =
        membership->started_ms != 0 ? membership->started_ms : now_ms;
    if (may_give_up && !replica_view(engine->replica)->knows_members) {
        standing = (struct paxos_standing){.obstacle = OBSTACLE_SILENCE,
                                           .since_ms = membership->started_ms};
    }
    if (standing.obstacle == PAXOS_OBSTACLE_NAME && membership->layout.home.has_moved &&
        membership->layout.joins && now_ms >= standing.since_ms + CLONE_PATIENCE_MS) {
        return halt_as_clone(engine);
    }
    if (standing.obstacle == PAXOS_OBSTACLE_NONE ||
        standing.obstacle == membership->logged_obstacle ||
        now_ms < standing.since_ms + JOIN_PATIENCE_MS) {
        return ENGINE_EXIT_OK;
    }
    struct error why;
    membership->logged_obstacle = standing.obstacle;
    explain_obstacle(engine, standing.obstacle, &why);
    bool is_network = standing.obstacle >= PAXOS_OBSTACLE_UNREACHED;
    if (!may_give_up || standing.obstacle == PAXOS_OBSTACLE_NO_LEADER ||
        (is_network && has_host_name(address_book))) {
        log_line(LOG_LEVEL_WARN, "event=join_waits reason=\"%s\"", why.text);
        return ENGINE_EXIT_OK;
    }
    log_line(LOG_LEVEL_ERROR, "event=join_failed");
    log_message("%s", why.text);
    return is_network ? ENGINE_EXIT_PORT_BUSY : ENGINE_EXIT_SETTINGS;
}
