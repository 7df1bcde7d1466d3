/*
 * site_swap.c - an operator swaps etcd for consens among faults, and then does what the nodes say.
 * A write may be lost only together with the last machine that had it.
 */
#include "sim/site_etcd.h"

#include "engine/paxos/member.h"

enum { ACTIONS = 5, REMEDIES = 14, FORMING_TURNS = 2000 };

#define SETTLE_US (9 * SECOND) // a node forgets a peer after 3 s, and acts after 3 more

// The indexes of the machines that are left.
#define EACH_LEFT(i, site)                                                               \
    for (uint32_t(i) = next_left(site, 0); (i) < SITE_NAMES;                             \
         (i) = next_left(site, (i) + 1))

/* ---- machines, time and chance ---- */

static uint32_t mask_left(const struct site *site)
{
    return ((1u << site->world->swarm.node_count) - 1) & ~site->etcd->lost;
}

static uint32_t next_left(const struct site *site, uint32_t at)
{
    while (at < SITE_NAMES && !mask_has(mask_left(site), at)) {
        at++;
    }
    return at;
}

static uint32_t draw_left(struct site *site)
{
    uint32_t at = next_left(
        site, (uint32_t)random_below(&site->random, site->world->swarm.node_count));
    return at < SITE_NAMES ? at : next_left(site, 0);
}

static bool chance(struct site *site, uint32_t permille)
{
    return random_permille(&site->random, permille);
}

static uint32_t mask_serving(const struct site *site)
{
    uint32_t mask = 0;
    EACH_LEFT(i, site)
    {
        mask |= (uint32_t)site_is_serving(site, &site->servers[i]) << i;
    }
    return mask;
}

static uint32_t mask_unfinished(const struct site *site)
{
    uint32_t mask = 0;
    EACH_LEFT(i, site)
    {
        mask |= (uint32_t)site->etcd->members[i].has_files << i;
    }
    return mask;
}

static void pass(struct site *site, uint64_t time_us)
{
    uint64_t end_us = site->world->now_us + time_us;
    while (site->world->now_us < end_us && !site->world->violation.is_found) {
        site_etcd_write(site);
        site_pass(site, 100 * MS);
    }
}

/* ---- the operator's means ---- */

static void stop(struct site *site, uint32_t at)
{
    site->etcd->members[at].runs = false;
    site->servers[at].settings.as_etcd.forces_new_cluster = false;
    machine_stop(site->servers[at].machine, NEVER);
    site_end_process(&site->servers[at]);
}

static void stop_all(struct site *site)
{
    EACH_LEFT(i, site)
    {
        stop(site, i);
    }
}

static void swap(struct site *site, uint32_t at)
{
    struct site_server *server = &site->servers[at];
    stop(site, at);
    site_list_nodes(site, server);
    SITE_TRACE(site, server, "%s", "is started");
    machine_stop(server->machine, random_skewed(&site->random, 20 * MS, SECOND));
}

static void force(struct site *site, uint32_t at)
{
    swap(site, at);
    SITE_TRACE(site, &site->servers[at], "%s", "has force-new-cluster");
    site->servers[at].settings.as_etcd.forces_new_cluster = true;
}

/* Clients go on writing meanwhile, so the first member lags. */
static void swap_all(struct site *site, uint32_t first)
{
    for (uint32_t i = 0; i < SITE_NAMES; i++) {
        uint32_t at = (first + i) % SITE_NAMES;
        if (mask_has(mask_left(site), at) &&
            site->servers[at].machine->replica == nullptr) {
            swap(site, at);
            pass(site, random_below(&site->random, 3) * 100 * MS);
        }
    }
}

/* It does not start where its files have moved (C13). */
static void start_etcd(struct site *site, uint32_t at)
{
    stop(site, at);
    SITE_TRACE(site, &site->servers[at], "%s", "is started as etcd");
    site->etcd->members[at].runs = site->etcd->members[at].has_files;
}

static void start_etcd_on_all(struct site *site)
{
    EACH_LEFT(i, site)
    {
        start_etcd(site, i);
    }
    pass(site, SECOND);
}

static void set_aside(struct site *site, uint32_t at, bool keeps_etcd)
{
    struct site_server *server = &site->servers[at];
    stop(site, at);
    SITE_TRACE(site, server, "%s", keeps_etcd ? "has only etcd's files" : "is emptied");
    sim_disk_reset(server->machine->disk, random_draw(&site->random));
    *server = (struct site_server){.machine = server->machine,
                                   .is_used = true,
                                   .listed = mask_left(site),
                                   .settings = server->settings};
    site->etcd->members[at].has_files = keeps_etcd;
    site->etcd->members[at].has_moved = false;
}

static void restore_all(struct site *site)
{
    EACH_LEFT(i, site)
    {
        struct site_member *member = &site->etcd->members[i];
        set_aside(site, i, true);
        member->log =
            (struct site_log){.term = 1, .index = 1, .members = mask_left(site)};
        member->log.writes.has[1] = true; // the snapshot
        member->current_term = 1;
        member->is_partial = false;
    }
}

/* ---- faults and whims ---- */

static void lose_machine(struct site *site, uint32_t at)
{
    if (mask_count(mask_left(site)) > 1) {
        SITE_TRACE(site, &site->servers[at], "%s", "is lost");
        stop(site, at);
        site_judge_loss(site, &site->servers[at]);
        set_aside(site, at, false);
        site->etcd->lost |= 1u << at;
    }
}

static void crash(struct site *site, uint32_t at)
{
    struct site_server *server = &site->servers[at];
    site->etcd->members[at].runs = false;
    if (server->machine->replica != nullptr) {
        SITE_TRACE(site, server, "%s", "crashes");
        machine_crash(server->machine, random_skewed(&site->random, 20 * MS, 5 * SECOND));
        site_end_process(server);
    }
}

static void cut_off(struct site *site, uint32_t at)
{
    site->side = site->side == 0 ? 1u << at : 0;
}

static bool has_config(const struct site *site, uint32_t at)
{
    const struct replica *replica = site->servers[at].machine->replica;
    return replica != nullptr && paxos_config_of(replica_core(replica))->member_count > 0;
}

/* The power fails while the cluster forms, and the operator may then go back to etcd. */
static void abort_swap(struct site *site, uint32_t at)
{
    bool is_early = chance(site, 400);
    swap_all(site, at);
    for (uint32_t i = 0; i < FORMING_TURNS && mask_unfinished(site) == mask_left(site) &&
                         !(is_early && has_config(site, at));
         i++) {
        machines_turn(&site->machines);
    }
    EACH_LEFT(i, site)
    {
        crash(site, i);
    }
    if (chance(site, 700)) {
        start_etcd_on_all(site);
    }
}

/* A rollback begins on one member, where etcd has no quorum, and is given up. */
static void roll_back(struct site *site, uint32_t at)
{
    if (mask_serving(site) == mask_left(site) && site->etcd->lost == 0 &&
        site->etcd->members[at].has_moved && mask_count(mask_left(site)) > 1) {
        set_aside(site, at, true);
        start_etcd(site, at);
    }
}

/* etcd may notice the damage. The member may then run the last release, or be forced. */
static void corrupt(struct site *site, uint32_t at)
{
    struct site_member *member = &site->etcd->members[at];
    if (chance(site, 500)) {
        SITE_TRACE(site, &site->servers[at], "%s",
                   "is corrupt, and etcd does not notice");
        member->is_wrong = true;
        return;
    }
    member->is_wrong = site_etcd_change(site, mask_left(site), 1u << at);
    member->ignores_alarm = chance(site, 300);
    if (!member->ignores_alarm && chance(site, 400)) {
        stop_all(site);
        force(site, at);
        pass(site, 3 * SECOND);
    }
}

/* ---- remedies: each does what the words of a message say ---- */

static void undo(struct site *site, uint32_t at)
{
    set_aside(site, at, true);
    swap(site, at);
}

/* Without a serving cluster to join, the operator first recovers one of its members. */
static void join(struct site *site, uint32_t at)
{
    if (mask_serving(site) == 0) {
        force(site, (uint32_t)__builtin_ctz(mask_left(site) & ~mask_unfinished(site)));
        return;
    }
    set_aside(site, at, false);
    site->servers[at].settings.is_join = true;
    swap(site, at);
}

/* In this world etcd has no quorum after a rollback, so it has acknowledged nothing since. */
static void drop_waiting(struct site *site, uint32_t at)
{
    EACH_LEFT(i, site)
    {
        if (mask_has(mask_unfinished(site), i)) {
            stop(site, i);
        }
    }
    force(site, at);
}

static void force_newer(struct site *site, uint32_t at)
{
    const struct site_server *server = &site->servers[at];
    uint32_t seat = (uint32_t)__builtin_ctz(server->process.found.peer_facts.newer);
    uint32_t newer = (uint32_t)(replica_name(server->machine->replica, seat)[1] - '0');
    stop(site, at);
    force(site, newer);
}

/* The operator gives up only the members that are lost. */
static void force_alone(struct site *site, uint32_t at)
{
    const struct site_server *server = &site->servers[at];
    bool has_started = false;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (!mask_has(server->process.found.peer_facts.takeover.unranked, seat)) {
            continue;
        }
        uint32_t other =
            (uint32_t)(replica_name(server->machine->replica, seat)[1] - '0');
        if (mask_has(mask_left(site), other)) {
            swap(site, other);
            has_started = true;
        }
    }
    if (!has_started) {
        stop_all(site);
        force(site, at);
    }
}

/* etcd executes its log at a start, also without a quorum. False: it has none. */
static bool repair_etcd(struct site *site, uint32_t at)
{
    uint32_t sound = 0;
    start_etcd_on_all(site);
    EACH_LEFT(i, site)
    {
        site->etcd->members[i].is_partial = false;
        sound |= (uint32_t)!site->etcd->members[i].is_wrong << i;
    }
    bool has_quorum = site_etcd_change(site, sound, 0);
    EACH_LEFT(i, site)
    {
        if (!mask_has(sound, i)) {
            set_aside(site, i, false);
            site->etcd->lost |= 1u << i;
        }
    }
    swap_all(site, at);
    return has_quorum;
}

static void swap_again(struct site *site, uint32_t at)
{
    (void)repair_etcd(site, at);
}

static void drop_lost(struct site *site, uint32_t at)
{
    if (site->etcd->lost != 0 && (chance(site, 500) || !repair_etcd(site, at))) {
        force(site, at);
    }
}

static void restore_again(struct site *site, uint32_t at)
{
    restore_all(site);
    swap_all(site, at);
}

static bool says(const struct site_server *server, const char *words)
{
    const struct start_plan *plan = &server->process.plan;
    struct error text;
    for (size_t i = 0; i < START_WARNINGS; i++) {
        (void)start_explain(server->has_exited ? plan->reason : plan->warnings[i],
                            &(const struct start_word){}, &text);
        if ((server->has_exited || server->machine->replica != nullptr) &&
            strstr(text.text, words) != nullptr) {
            return true;
        }
    }
    return false;
}

struct remedy {
    const char *words;
    void (*follow)(struct site *site, uint32_t at);
};

/* Any one of the nodes that say so, or SITE_NAMES. */
static uint32_t find_speaker(const struct site *site, const char *words, uint32_t first)
{
    for (uint32_t i = 0; i < SITE_NAMES; i++) {
        if (says(&site->servers[(first + i) % SITE_NAMES], words)) {
            return (first + i) % SITE_NAMES;
        }
    }
    return SITE_NAMES;
}

/* Follows the first of the remedies that any node names. */
static bool follow(struct site *site, const struct remedy *remedy)
{
    uint32_t first = draw_left(site);
    for (; remedy->words != nullptr; remedy++) {
        uint32_t at = find_speaker(site, remedy->words, first);
        if (at == SITE_NAMES) {
            continue;
        }
        SITE_TRACE(site, &site->servers[at], "says: %s", remedy->words);
        remedy->follow(site, at);
        return true;
    }
    return false;
}

static void apply_remedy(struct site *site)
{
    static const struct remedy AT_ONCE[] = {
        {"undo its migration", undo},
        {"run etcdctl alarm disarm", swap_again},
        {"no member has a better log", swap_again},
        {"use the flag there", force_newer},
        {"stop all other members and restart this node", force_alone},
        {"{join}", join},
        {},
    };
    static const struct remedy ONCE_ALL_RUN[] = {
        {"give up the data of the waiting members", drop_waiting},
        {"initial-cluster-state=existing", join},
        {"The members differ", swap_again},
        {"an initial-cluster that omits it", restore_again},
        {"run etcdctl member remove", drop_lost},
        {},
    };
    bool do_all_run = true;
    EACH_LEFT(i, site)
    {
        do_all_run = do_all_run && site->servers[i].machine->replica != nullptr;
    }
    if (follow(site, AT_ONCE)) {
        return;
    }
    if (!do_all_run) {
        swap_all(site, draw_left(site));
    } else if (!follow(site, ONCE_ALL_RUN) && site->etcd->lost != 0 &&
               mask_serving(site) == 0) {
        force(site, draw_left(site)); // the manual's way after the loss of a majority
    }
}

/* ---- a seed ---- */

static void act(struct site *site, bool loses_machines)
{
    static void (*const CHOICES[])(struct site *, uint32_t) = {
        swap,  swap,    swap_all,  start_etcd, abort_swap,
        crash, cut_off, roll_back, roll_back};
    uint32_t at = draw_left(site);
    if (loses_machines && chance(site, 300)) {
        lose_machine(site, at);
    } else {
        CHOICES[random_below(&site->random, sizeof CHOICES / sizeof *CHOICES)](site, at);
    }
    pass(site, random_skewed(&site->random, 100 * MS, 6 * SECOND));
}

static void end_faults(struct site *site)
{
    TRACE(site->world, nullptr, "* the faults end");
    site->machines.is_calm = true;
    site->side = 0;
    EACH_LEFT(i, site)
    {
        if (!site->etcd->members[i].runs &&
            site->servers[i].machine->replica == nullptr) {
            swap(site, i);
        }
    }
}

static void apply_remedies(struct site *site)
{
    for (uint32_t round = 0; round < REMEDIES && !site->world->violation.is_found;
         round++) {
        pass(site, SETTLE_US);
        if (mask_serving(site) == mask_left(site)) {
            return;
        }
        apply_remedy(site);
    }
    SITE_FAIL(site, "no-cluster", "the swap has not finished after %d remedies",
              REMEDIES);
}

/* After the swap, one member lags or is rolled back, and the machines of others are lost. */
static void lose_quorum(struct site *site)
{
    uint32_t at = draw_left(site);
    bool lags = chance(site, 600);
    (lags ? cut_off : roll_back)(site, at);
    pass(site, 3 * SECOND);
    stop_all(site);
    EACH_LEFT(i, site)
    {
        if (i != at && mask_count(mask_left(site)) > 2) {
            lose_machine(site, i);
        }
    }
    end_faults(site);
}

void site_swap(struct site *site)
{
    site->acknowledged.has[++site->write_count] = true;
    restore_all(site);
    bool has_run = chance(site, 850);
    bool is_corrupt = has_run && mask_count(mask_left(site)) > 1 && chance(site, 200);
    bool loses_machines = !is_corrupt && chance(site, 600);
    if (has_run) {
        start_etcd_on_all(site);
    }
    if (is_corrupt) {
        corrupt(site, draw_left(site));
    }
    for (uint32_t i = 0; i < ACTIONS; i++) {
        act(site, loses_machines);
    }
    end_faults(site);
    // The operator may try the flag first, also without need. Only a node on etcd's files
    // listens for etcd (Z18).
    uint32_t at = draw_left(site);
    if (!is_corrupt && chance(site, 400)) {
        if (!site->etcd->members[at].has_files) {
            swap_all(site, at);
        }
        force(site, at);
    }
    apply_remedies(site);
    if (site->etcd->lost == 0 && !site->world->violation.is_found) {
        lose_quorum(site);
        apply_remedies(site);
    }
}
