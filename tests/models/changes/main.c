/* main.c - the walks: their options, their steps, and the report. */
#include "models/changes/changes.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    EXIT_FOUND = 1,
    EXIT_USAGE = 2,
    STEPS = 400,
    RECOVERY_BALLOTS = 3 * DIRECTORIES_MAX, // kept free for the end of a walk
    WEIGHT_MAX = 4,
};

static const char usage[] =
    "usage: changes [--founders 1..5] [--walks N] [--seed N] [--losses] [--mutant N]\n"
    "               [--walk N]\n"
    "Random walks: changing members. Exit code 0: no rule is broken; 1: one is.\n"
    "--losses: only lost writes and stale reads count. --walk prints one walk.\n";

static struct {
    uint64_t founders;
    uint64_t walks;
    uint64_t seed;
    uint64_t mutant;
    uint64_t walk; // 0: all of them
    bool seeks_only_losses;
} options = {.founders = 3, .walks = 20000, .seed = 1};

struct world world;
struct totals totals;

bool world_has_mutant(enum mutant mutant)
{
    return options.mutant == mutant;
}

bool world_seeks_only_losses(void)
{
    return options.seeks_only_losses;
}

uint32_t world_draw(uint32_t below)
{
    world.random = world.random * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)((world.random >> 32) * below >> 32);
}

bool world_delivers(uint32_t to)
{
    return mask_has(world.awake, to) && !directory_at(to)->is_gone &&
           world_draw(100) >= world.loss_percent;
}

void world_say(const char *format, ...)
{
    if (options.walk != 0) {
        va_list arguments;
        va_start(arguments, format);
        vprintf(format, arguments);
        va_end(arguments);
        putchar('\n');
    }
}

const char *world_show(const struct config *config)
{
    static char text[96];
    size_t used = 0;
    for (uint32_t seat = 0; seat < SEATS_MAX && options.walk != 0; seat++) {
        used += (size_t)snprintf(text + used, sizeof text - used,
                                 mask_has(config->voters, seat) ? "d%u " : "(d%u) ",
                                 config->member[seat]);
    }
    if (options.walk != 0) {
        (void)snprintf(text + used, sizeof text - used, "of generation %u",
                       config->generation);
    }
    return text;
}

/* ---- steps ---- */

static uint32_t draw_directory(void)
{
    return 1 + world_draw(world.directory_count - 1);
}

/* A directory that runs, or 0. */
static uint32_t draw_node(void)
{
    for (uint32_t tries = 0; tries < DIRECTORIES_MAX; tries++) {
        uint32_t node = draw_directory();
        if (mask_has(world.awake, node) && !directory_at(node)->is_gone) {
            return node;
        }
    }
    return 0;
}

/* The ballot of a running proposer, or NULL. The latest is the most likely. */
static struct ballot *draw_ballot(void)
{
    struct ballot *found = NULL;
    for (uint32_t node = 1; node < world.directory_count; node++) {
        struct ballot *ballot = directory_at(node)->ballot;
        if (ballot != NULL && mask_has(world.awake, node) &&
            (found == NULL || (ballot->number > found->number) != (world_draw(6) == 0))) {
            found = ballot;
        }
    }
    return found;
}

/* A guest (M1): an empty directory, or the copy of any other. */
static void add_directory(void)
{
    if (world.directory_count == DIRECTORIES_MAX) {
        return;
    }
    uint32_t original = draw_directory();
    uint32_t node = world.directory_count++;
    struct directory *own = directory_at(node);
    if (world_draw(2) == 0 && !directory_at(original)->is_apart) {
        *own = *directory_at(original);
    } else {
        own->seat = world_draw(world.is_old ? (uint32_t)options.founders : SEATS_MAX);
    }
    own->is_guest = true;
    own->is_gone = false;
    node_restart(node);
    world.awake |= 1u << node;
    world_say("d%u is a guest at seat %u", node, own->seat);
}

static void send_rosters(uint32_t node)
{
    for (uint32_t to = 1; to < world.directory_count; to++) {
        if (to != node && world_delivers(to)) {
            node_send_roster(node, to);
        }
    }
}

static void maybe_die(uint32_t node)
{
    if (judge_can_spare(node)) {
        world_say("d%u dies", node);
        directory_at(node)->is_gone = true;
        directory_at(node)->ballot = NULL;
    }
}

enum step {
    STEP_TAKE_OVER,
    STEP_SLEEP,
    STEP_RESTART,
    STEP_ADD,
    STEP_DIE,
    STEP_MEMBERS,
    STEP_ROSTER,
    STEP_SILENCE,
    STEP_LATE,
    STEP_APPOINT, // from here on, steps of a proposer
    STEP_CHANGE,
    STEP_WRITE,
    STEP_ADVANCE,
    STEP_KINDS,
};

static void step_leader(enum step step, struct ballot *ballot, uint32_t node)
{
    if (step == STEP_APPOINT) {
        ballot_maybe_appoint(ballot, node);
    } else if (step == STEP_CHANGE) {
        uint32_t member = ballot->config.member[world_draw(SEATS_MAX)];
        ballot_maybe_change(ballot, member != 0 && world_draw(2) == 0 ? member : node);
    } else {
        ballot_read(ballot);
        ballot_propose(ballot);
    }
}

static void step_any(enum step step, uint32_t node, uint32_t other)
{
    struct directory *own = directory_at(node);
    bool is_pair = other != 0 && directory_at(other)->seat != own->seat;
    if (step == STEP_SLEEP) {
        // Half of them run, or all, or the other side of the partition.
        const uint32_t choices[] = {world_draw(UINT32_MAX), UINT32_MAX, ~world.awake};
        world.awake = choices[world_draw(3)];
    } else if (step == STEP_RESTART) {
        world_say("d%u restarts", node);
        node_restart(node);
    } else if (step == STEP_ADD) {
        add_directory();
    } else if (step == STEP_DIE) {
        maybe_die(node);
    } else if (step == STEP_MEMBERS && is_pair && !directory_at(other)->is_apart) {
        node_learn(node, other, &directory_at(other)->config);
    } else if (step == STEP_ROSTER) {
        send_rosters(node);
    } else if (step == STEP_SILENCE) {
        node_forget_hearsay(node);
        node_maybe_go_alone(node);
    } else if (step == STEP_LATE && world.ballot_count > world.old_ballots) {
        struct ballot *ballot =
            &world.ballots[world.old_ballots +
                           world_draw(world.ballot_count - world.old_ballots)];
        // A dead leader's change needs a majority only if a running node holds it.
        if (!directory_at(ballot->proposer)->is_gone || !judge_must_serve()) {
            ballot_deliver_log(ballot, node);
        }
        if (node != ballot->proposer && !mask_has(ballot->promised, node)) {
            ballot_deliver_prepare(ballot, node);
        }
    }
}

static void take_step(enum step step)
{
    uint32_t node = draw_node();
    struct ballot *ballot = draw_ballot();
    if (node == 0) {
        world.awake = UINT32_MAX;
    } else if (step == STEP_TAKE_OVER || (step == STEP_ADVANCE && ballot == NULL)) {
        (void)ballot_take(node, world_draw(4) != 0 ? world.largest_round : 0);
    } else if (step == STEP_DIE && ballot != NULL && world_draw(2) == 0) {
        if (ballot->has_log) { // its SYNC record is durable, and some nodes hear of it
            ballot_deliver_log(ballot, ballot->proposer);
            send_rosters(ballot->proposer);
        }
        maybe_die(ballot->proposer);
    } else if (step < STEP_APPOINT) {
        step_any(step, node, draw_node());
    } else if (step == STEP_ADVANCE) {
        ballot_advance(ballot);
    } else if (ballot != NULL && ballot->has_log) {
        step_leader(step, ballot, node);
    }
}

static void found_cluster(void)
{
    struct config config = {.voters = (uint8_t)((1u << options.founders) - 1u)};
    for (uint32_t seat = 0; seat < options.founders; seat++) {
        config.member[seat] = (uint8_t)(seat + 1);
    }
    for (uint32_t seat = 0; seat < options.founders; seat++) {
        *directory_at(seat + 1) =
            (struct directory){.seat = seat, .config = config, .known = config};
    }
    world.directory_count = (uint32_t)options.founders + 1;
}

static void upgrade(void)
{
    world_say("all nodes are stopped and upgraded");
    world.is_old = false;
    world.old_ballots = world.ballot_count;
    for (uint32_t node = 1; node < world.directory_count; node++) {
        node_restart(node);
    }
}

/* Each walk has its own mix of steps: a rare fault needs some of them often, and others never. */
static void walk(uint64_t seed)
{
    static const uint32_t SHARES[STEP_KINDS] = {
        [STEP_TAKE_OVER] = 2, [STEP_SLEEP] = 3,    [STEP_RESTART] = 1, [STEP_ADD] = 2,
        [STEP_DIE] = 1,       [STEP_MEMBERS] = 6,  [STEP_ROSTER] = 2,  [STEP_SILENCE] = 1,
        [STEP_LATE] = 2,      [STEP_APPOINT] = 10, [STEP_CHANGE] = 10, [STEP_WRITE] = 4,
        [STEP_ADVANCE] = 20};
    memset(&world, 0, offsetof(struct world, ballots));
    world.random = seed * 0x9e3779b97f4a7c15u;
    world.awake = UINT32_MAX;
    world.loss_percent = 10 * world_draw(4);
    found_cluster();
    uint32_t bounds[STEP_KINDS];
    uint32_t sum = 0;
    for (uint32_t step = 0; step < STEP_KINDS; step++) {
        sum += SHARES[step] * (world_draw(WEIGHT_MAX) + (step == STEP_ADVANCE));
        bounds[step] = sum;
    }
    uint32_t old_steps = world_draw(2) * world_draw(STEPS / 2);
    world.is_old = true;
    for (uint32_t i = 0; i < STEPS && world.found == NULL &&
                         world.ballot_count < BALLOTS_MAX - RECOVERY_BALLOTS;
         i++) {
        uint32_t drawn = world_draw(sum);
        enum step step = 0;
        while (bounds[step] <= drawn) {
            step++;
        }
        if (i == old_steps) {
            upgrade();
        }
        take_step(step);
    }
    if (world.found == NULL) {
        judge_recovery();
    }
}

/* ---- the command line ---- */

static uint64_t *find_option(const char *name)
{
    return strcmp(name, "--founders") == 0 ? &options.founders
           : strcmp(name, "--walks") == 0  ? &options.walks
           : strcmp(name, "--seed") == 0   ? &options.seed
           : strcmp(name, "--mutant") == 0 ? &options.mutant
           : strcmp(name, "--walk") == 0   ? &options.walk
                                           : NULL;
}

static bool take_options(int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--losses") == 0) {
            options.seeks_only_losses = true;
            continue;
        }
        uint64_t *value = find_option(argv[i++]);
        char *end = NULL;
        if (value == NULL || i == argc) {
            return false;
        }
        *value = strtoull(argv[i], &end, 10);
        if (end == argv[i] || *end != '\0') {
            return false;
        }
    }
    return options.founders >= 1 && options.founders <= SEATS_MAX &&
           options.mutant < MUTANTS;
}

int main(int argc, char **argv)
{
    if (!take_options(argc, argv)) {
        (void)fputs(usage, stderr);
        return EXIT_USAGE;
    }
    uint64_t first = options.walk != 0 ? options.walk : 1;
    uint64_t last = options.walk != 0 ? options.walk : options.walks;
    uint64_t number = first;
    for (; number <= last && world.found == NULL; number++) {
        walk((options.seed << 32) + number);
    }
    printf("%" PRIu64 " walks: %" PRIu64 " writes, %" PRIu64 " reads, %" PRIu64
           " appointments, %" PRIu64 " changes, %" PRIu64 " departures\n",
           number - first, totals.writes, totals.reads, totals.appointments,
           totals.changes, totals.departures);
    if (world.found != NULL) {
        printf("found=%s in walk %" PRIu64 "\n", world.found, number - 1);
    }
    return world.found == NULL ? 0 : EXIT_FOUND;
}
