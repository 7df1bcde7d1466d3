#include "node/membership.h"

#include "base/clock.h"
#include "base/log.h"
#include "config/recovery.h"
#include "node/boot.h"
#include "node/explain.h"
#include "node/join.h"
#include "paxos/member.h"
#include "replica/origin.h"
#include "wal/halted.h"

#include <poll.h>

enum {
    ASK_AGAIN_MS = 100,
    ASK_LATE_MS = 1000, // ... after JOIN_PATIENCE_MS
    LOG_AGAIN_MS = 60 * 1000,
    CLONE_PATIENCE_MS =
        5000, // the members report a stopped node as running for 2 s at most
};

void membership_add_names(const struct address_book *book,
                          uint32_t seats,
                          struct error *out)
{
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if ((seats >> seat & 1u) != 0) {
            const char *name = book->cards[seat].name;
            uint32_t rest = seats >> seat >> 1;
            error_add(out, "%s%s", name[0] != '\0' ? name : "?",
                      rest == 0                  ? ""
                      : (rest & (rest - 1)) == 0 ? " and "
                                                 : ", ");
        }
    }
}

uint32_t engine_count_members(const struct engine *engine)
{
    return (uint32_t)__builtin_popcount(engine->membership.seating.members);
}

/* ---- at a start ---- */

/* The book of an earlier attempt does not replace the URL: it may be that of another cluster. */
static enum engine_exit ask_as_newcomer(struct seating_sources *sources,
                                        struct error *out_error)
{
    const struct settings *settings = sources->settings;
    const struct card own = seating_own_card(settings);
    const uint64_t began_ms = clock_now_ms();
    uint64_t until_ms = began_ms + JOIN_PATIENCE_MS;
    uint64_t log_at_ms = began_ms;
    struct join_listing listing;
    struct error why = {0};
    for (;;) {
        bool may_open = false;
        enum fetch_outcome outcome =
            join_ask(settings, (struct paxos_id){0}, &listing, &may_open, &why);
        if (outcome == FETCH_OK && id_is_none(listing.cluster_id)) {
            (void)error_set(&why, "the node there is still waiting for its cluster");
            outcome = FETCH_DOWN;
        }
        outcome = outcome == FETCH_OK ? join_take_seat(&own, &listing, &why) : outcome;
        if (outcome == FETCH_OK) {
            sources->told = listing.book;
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
        (void)poll(NULL, 0,
                   now_ms < began_ms + JOIN_PATIENCE_MS ? ASK_AGAIN_MS : ASK_LATE_MS);
    }
}

/* True if this node knows one of the listed members, or if they know its present address. */
static bool is_in_touch(const struct seating_sources *sources,
                        const struct address_book *listed)
{
    const struct card own = seating_own_card(sources->settings);
    const struct address_book *stored = &sources->stored;
    bool is_known = stored->cards[stored->own_seat].name[0] == '\0'; // it cannot tell
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        const struct card *member = &listed->cards[seat];
        if (strcmp(member->name, own.name) == 0) {
            is_known = is_known || strcmp(member->peer, own.peer) == 0;
        } else if (member->name[0] != '\0') {
            is_known = is_known || strcmp(member->name, stored->cards[seat].name) == 0;
        }
    }
    return is_known;
}

static bool is_absent(const struct settings *settings, const struct address_book *listed)
{
    bool is_found = false;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        is_found = is_found || strcmp(listed->cards[seat].name,
                                      settings->nodes[settings->node_index].name) == 0;
    }
    return !is_found;
}

/* True if a fellow member has lost its disk and serves alone. It halts once it is called (Z8). */
static bool is_wiped_member(const struct paxos_config *config,
                            const struct join_listing *listing)
{
    const struct card *cards = listing->book.cards;
    for (uint32_t seat = 1; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (cards[seat].name[0] != '\0') {
            return false;
        }
    }
    return !listing->is_restored &&
           paxos_config_find(config, card_name_digest(cards[0].name)) < PAXOS_MEMBERS_MAX;
}

/* True if server/recover tells this node to join that cluster, which it then does (Z13). */
static bool is_declared_recovery(const struct seating_sources *sources,
                                 const struct join_listing *listing)
{
    struct paxos_id own = sources->config.cluster_id;
    struct recovery_value value;
    return recovery_parse(sources->settings->recover, &value) &&
           value.id_high == own.high && value.id_low == own.low &&
           origin_is_successor(listing->cluster_id, own);
}

/*
 * A member starts even if the URL is dead, but not if it leads to another cluster. That may be the
 * recovery of this one (Z10), and a majority of old directories would serve beside it.
 */
static enum engine_exit ask_as_member(struct seating_sources *sources,
                                      struct error *out_error)
{
    const struct settings *settings = sources->settings;
    const struct paxos_config *config = &sources->config;
    struct join_listing listing;
    struct error unused;
    bool may_open = false;
    if (join_ask(settings, config->cluster_id, &listing, &may_open, &unused) !=
            FETCH_OK ||
        id_is_none(listing.cluster_id)) {
        return ENGINE_EXIT_OK;
    }
    if (memcmp(&listing.cluster_id, &config->cluster_id, sizeof listing.cluster_id) !=
        0) {
        if (is_wiped_member(config, &listing) ||
            is_declared_recovery(sources, &listing) ||
            (listing.is_restored && rejoining_begin(settings))) {
            return ENGINE_EXIT_OK;
        }
        (void)error_set(
            out_error,
            "the data directory %s belongs to another cluster than %s. To keep this "
            "node in its cluster, omit --join. To join the other one, choose an empty "
            "directory with --data, or move this one aside",
            settings->data_directory, settings->join_url);
        return ENGINE_EXIT_DAMAGED;
    }
    if (!is_in_touch(sources, &listing.book) &&
        !(is_absent(settings, &listing.book) && rejoining_begin(settings))) {
        (void)error_set(
            out_error,
            "all members that the data directory %s knows have left the cluster "
            "at %s, and the present ones do not call this address. If this node "
            "has moved, start it once at its old address. Otherwise move the "
            "directory aside to join again",
            settings->data_directory, settings->join_url);
        return ENGINE_EXIT_DAMAGED;
    }
    sources->told = listing.book;
    return ENGINE_EXIT_OK;
}

/* A node that was started with only its own address, or that others have joined, lists itself. */
static void warn_of_other_list(const struct settings *settings,
                               const struct seating *seating)
{
    uint32_t listed = 0;
    uint32_t listed_count = 0;
    for (uint32_t i = 0; i < settings->node_count; i++) {
        for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
            if (seating->names[seat] == card_name_digest(settings->nodes[i].name)) {
                listed |= 1u << seat;
                listed_count++;
            }
        }
    }
    if (settings->node_count > 1 &&
        (listed != seating->members || listed_count != settings->node_count)) {
        struct error names = {0};
        membership_add_names(&seating->book, seating->members, &names);
        log_line(LOG_LEVEL_WARN,
                 "event=members_differ meaning=\"the settings list other nodes than the "
                 "members, which are %s. Settings only give addresses: a node becomes a "
                 "member with --join, and leaves with consens member rm\"",
                 names.text);
    }
}

enum engine_exit membership_find_seat(struct engine *engine, struct error *out_error)
{
    const struct settings *settings = engine->settings;
    struct seating_sources *sources = &engine->membership.sources;
    sources->settings = settings;
    sources->config = engine->recovery.core.config;
    sources->incarnation = engine->recovery.incarnation;
    bool is_empty = sources->config.member_count == 0;
    enum engine_exit code = ENGINE_EXIT_OK;
    if (settings->join_url[0] != '\0' && is_empty &&
        origin_is_one(engine->recovery.base.origin)) {
        (void)error_set(
            out_error,
            "the data directory %s holds a restored backup, which begins a new "
            "cluster. If that cluster already runs, join it with an empty directory. "
            "Otherwise omit --join",
            settings->data_directory);
        code = ENGINE_EXIT_DAMAGED;
    } else if (settings->join_url[0] != '\0' && is_empty && !sources->is_reseated) {
        code = ask_as_newcomer(sources, out_error);
        if (code != ENGINE_EXIT_OK && rejoining_is_applying(settings)) {
            log_message("%s. It calls the members that it knows instead",
                        out_error->text);
            code = ENGINE_EXIT_OK;
        }
    } else if (settings->join_url[0] != '\0' && !settings->is_restart) {
        code = ask_as_member(sources, out_error);
    }
    if (code != ENGINE_EXIT_OK) {
        return code;
    }
    if (!seating_choose(sources, &engine->membership.seating)) {
        explain_misplaced(engine, out_error);
        return ENGINE_EXIT_DAMAGED;
    }
    // Alone, an empty directory would found a cluster (Z14).
    if (rejoining_is_applying(settings) &&
        mask_count(engine->membership.seating.members) == 1) {
        (void)error_set(out_error,
                        "server/rejoin knows no member to ask. List the members in the "
                        "settings, or start the node with --join=URL");
        return ENGINE_EXIT_SETTINGS;
    }
    if (!is_empty && !settings->is_restart && !settings->as_etcd.is_on) {
        warn_of_other_list(settings, &engine->membership.seating);
    }
    return entering_check(engine, out_error);
}

/* ---- while it waits to be admitted ---- */

enum { OBSTACLE_SILENCE = PAXOS_OBSTACLE_UNREACHED + 1 }; // no member has replied

static void explain_silence(const struct engine *engine, struct error *out)
{
    const struct address_book *book = replica_book(engine->replica);
    error_add(out, "no member replies on its peer port (");
    for (uint32_t seat = 0, count = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (seat != book->own_seat && book->dialed[seat][0] != '\0') {
            error_add(out, "%s%s", count++ > 0 ? ", " : "", book->dialed[seat]);
        }
    }
    error_add(out, "). Check the firewall, %s and the secret",
              engine->settings->as_etcd.is_on ? "initial-cluster"
                                              : "the members' peer-advertise");
}

static void
explain_obstacle(const struct engine *engine, uint32_t obstacle, struct error *out)
{
    const struct address_book *book = replica_book(engine->replica);
    const struct card *own = &book->cards[book->own_seat];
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
                  "a running member has this name. Choose another name, or stop that "
                  "member to replace it");
    } else if (obstacle == PAXOS_OBSTACLE_UNREACHED && engine->settings->as_etcd.is_on) {
        error_add(
            out,
            "the leader cannot reach it at %s. Check listen-peer-urls and the firewall",
            own->peer);
    } else if (obstacle == PAXOS_OBSTACLE_UNREACHED &&
               !engine->membership.seating.joins) {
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

/* A copy that waited beside its original would take the seat at its next restart (G6). */
static enum engine_exit halt_as_clone(struct engine *engine)
{
    struct error why = {0};
    explain_clone(engine, &why);
    log_line(LOG_LEVEL_ERROR, "event=halt reason=%s", paxos_halt_name(PAXOS_HALT_TWIN));
    log_message("%s", why.text);
    int error = halted_write(&engine->files, why.text);
    if (error != 0) {
        log_line(LOG_LEVEL_ERROR, "event=halt_not_stored error=\"%s\"",
                 files_strerror(error).text);
    }
    return ENGINE_EXIT_DAMAGED;
}

/* A host name may resolve later, or to another address. */
static bool has_host_name(const struct address_book *book)
{
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        struct address address;
        struct error unused;
        if (address_read("tcp://", book->dialed[seat], &address, &unused) &&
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
    const struct address_book *book = &membership->seating.book;
    struct paxos_standing standing = paxos_standing_of(core);
    // A node that its settings list may be early, or may wait for its predecessor to stop.
    bool may_give_up = book->cards[book->own_seat].has_joined &&
                       !rejoining_is_applying(engine->settings) &&
                       paxos_config_of(core)->member_count == 0;
    membership->started_ms =
        membership->started_ms != 0 ? membership->started_ms : now_ms;
    if (may_give_up && !replica_view(engine->replica)->is_switched) {
        standing = (struct paxos_standing){.obstacle = OBSTACLE_SILENCE,
                                           .since_ms = membership->started_ms};
    }
    if (standing.obstacle == PAXOS_OBSTACLE_NAME && membership->seating.home.has_moved &&
        membership->seating.joins && now_ms >= standing.since_ms + CLONE_PATIENCE_MS) {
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
        (is_network && has_host_name(book))) {
        log_line(LOG_LEVEL_WARN, "event=join_waits reason=\"%s\"", why.text);
        return ENGINE_EXIT_OK;
    }
    log_line(LOG_LEVEL_ERROR, "event=join_failed");
    log_message("%s", why.text);
    return is_network ? ENGINE_EXIT_PORT_BUSY : ENGINE_EXIT_SETTINGS;
}
