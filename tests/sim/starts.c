#include "sim/starts.h"

#include "base/alloc.h"
#include "sim/site_etcd.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- counts ---- */

static struct site_counts counts;

static const char *const ACTION_NAMES[SITE_ACTIONS] = {
    // those that this world can reach
    [DO_REFUSE] = "refuse",
    [DO_LIST] = "list",
    [DO_RESUME] = "resume",
    [DO_TAKE_OVER] = "take over",
    [DO_TAKE_ALONE] = "take over alone",
    [DO_FETCH] = "fetch",
    [DO_IMPORT] = "import",
    [DO_ASK_PORT] = "ask port",
    [DO_FOUND] = "found",
    [DO_WAIT] = "wait",
    [DO_NOTE_OUTLIVED] = "note outlived",
    [DO_YIELD] = "yield",
    [DO_RESTART] = "restart",
    [DO_DISCARD] = "discard",
    [DO_RESTORE] = "restore",
    [DO_SET_ASIDE] = "set aside",
    [DO_RECOVER] = "recover",
    [DO_STAGE] = "stage",
    [DO_COMMIT] = "commit",
};

static const char *text_of(enum start_reason reason)
{
    static struct error text;
    (void)start_explain(reason, &(const struct start_word){}, &text);
    return text.text;
}

void site_note_plan(struct site *site,
                    struct site_server *server,
                    const struct start_plan *plan)
{
    for (size_t i = 0; i < START_WARNINGS; i++) {
        if (plan->warnings[i] == server->process.plan.warnings[i]) {
            continue;
        }
        counts.reasons[plan->warnings[i]]++;
        SITE_TRACE(site, server, "warning %zu: %.80s", i, text_of(plan->warnings[i]));
    }
    counts.reasons[plan->reason] += plan->action == DO_REFUSE;
    bool goes_on = plan->action == DO_FETCH && server->process.plan.action == DO_FETCH;
    if (plan->action != DO_NOTHING && !goes_on) {
        counts.actions[plan->action]++;
        report_hash(site->world, site->world->now_us + plan->action);
        SITE_TRACE(site, server, "plan: %s", ACTION_NAMES[plan->action]);
    }
}

static void print_count(const char *group, const char *name, uint64_t count)
{
    (void)printf("%-7s %9llu  %.90s\n", group, (unsigned long long)count, name);
}

void starts_print_counts(void)
{
    for (size_t i = 0; i < SITE_ACTIONS; i++) {
        if (ACTION_NAMES[i] != nullptr) {
            print_count("action", ACTION_NAMES[i], counts.actions[i]);
        }
    }
    for (enum start_reason reason = WHY_NONE + 1; reason < START_REASONS; reason++) {
        print_count("reason", text_of(reason), counts.reasons[reason]);
    }
    print_count("world", "crashes inside a replacement", counts.interrupted);
    print_count("world", "recoveries by --force", counts.forced);
    print_count("world", "orders that found", counts.ordered[BOOTSTRAP_FOUND]);
    print_count("world", "orders that restore", counts.ordered[BOOTSTRAP_RESTORE]);
    print_count("world", "orders that recover", counts.ordered[BOOTSTRAP_RECOVER]);
    print_count("world", "requests that meet another order", counts.busy);
    print_count("world", "orders repeated after faults", counts.repeated);
    print_count("world", "notes of a successor deleted", counts.undone);
    print_count("world", "adoptions", counts.adoptions);
    print_count("world", "stops at a successor that is no direct one", counts.late_stops);
    print_count("world", "sightings of a suspended credential", counts.suspended);
    print_count("world", "drills", counts.drills);
    print_count("world", "acknowledged writes", counts.acknowledged);
    print_count("world", "writes that etcd acknowledged", counts.by_etcd);
    print_count("world", "copies of writes that a recovery gave up", counts.given_up);
}

/* ---- a seed ---- */

static void begin(struct site *site, uint32_t count)
{
    struct machines *machines = &site->machines;
    machines_init(machines, site->world, 0);
    machines->hooks = (struct machine_hooks){.context = site,
                                             .answer = site_take_answer,
                                             .start = site_start,
                                             .watch = site_watch};
    machines->snapshot_slots = random_permille(&site->random, 500) ? 40 : 0;
    machines->idle_heartbeat_ms = 200;
    machines->patience_min_ms = 150;
    bool joins = random_permille(&site->random, 800);
    bool rejoins = random_permille(&site->random, 600) && count > 1;
    for (uint32_t i = 0; i < SITE_SERVERS; i++) {
        struct site_server *server = &site->servers[i];
        server->machine = &machines->at[i];
        server->machine->address = ++site->address_count;
        (void)snprintf(server->machine->name, sizeof server->machine->name, "n%u", i);
        server->is_used = i < count;
        server->listed = (1u << count) - 1;
        server->settings.is_join = joins;
        server->settings.is_rejoin = rejoins;
    }
}

static void operate_swap(struct site *site)
{
    site->etcd = alloc_zeroed(1, sizeof *site->etcd);
    site->machines.hooks.answer = site_take_swap_answer;
    site->machines.hooks.stored = site_etcd_finish;
    for (uint32_t i = 0; i < SITE_SERVERS; i++) {
        site->servers[i].settings = (struct settings){.as_etcd.is_on = true};
    }
    site_swap(site);
}

static bool run(struct world *world,
                uint64_t seed,
                bool is_tracing,
                void (*operate)(struct site *site))
{
    static const uint32_t FOUNDERS[] = {1, 2, 3, 3, 3, 3, 4, 5};
    struct site *site = alloc_zeroed(1, sizeof *site);
    machines_reset_world(world, seed, is_tracing);
    random_init(&site->random, seed, 90);
    site->world = world;
    site->counts = &counts;
    for (size_t i = 0; i < SITE_BACKUPS; i++) {
        site->backups[i].disk = sim_disk_new(seed, DISK_BYTES);
    }
    site->scratch = sim_disk_new(seed, DISK_BYTES);
    world->swarm.node_count =
        FOUNDERS[random_below(&site->random, sizeof FOUNDERS / sizeof *FOUNDERS)];
    begin(site, world->swarm.node_count);
    operate(site);
    world->stats->simulated_us += world->now_us;
    world->stats->operations += site->write_count;
    for (uint32_t i = 0; i < SITE_SERVERS; i++) {
        machine_crash(site->servers[i].machine, NEVER);
        site_end_process(&site->servers[i]);
    }
    for (uint32_t i = 0; i < site->cluster_count; i++) {
        free(site->clusters[i]);
    }
    machines_fini(&site->machines);
    for (size_t i = 0; i < SITE_BACKUPS; i++) {
        sim_disk_destroy(&site->backups[i].disk);
    }
    sim_disk_destroy(&site->scratch);
    free(site->etcd);
    free(site);
    return !world->violation.is_found;
}

bool starts_run(struct world *world, uint64_t seed, bool is_tracing)
{
    if (!run(world, seed, is_tracing, operate_swap)) {
        return false;
    }
    uint64_t hash = world->hash;
    bool has_passed = run(world, seed, is_tracing, site_operate);
    report_hash(world, hash);
    return has_passed;
}
