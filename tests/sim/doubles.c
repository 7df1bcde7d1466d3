/*
 * doubles.c - an old machine runs beside the one that took its place: a copy of some node's
 * disk, of any age, is started as a second process. At another address it is never heard, only
 * what it sends arrives. At the seat's address it gets all frames for its seat: once the member
 * is silent it may be admitted (Z6), and the member is replaced (Z7).
 */
#include "sim/world.h"

enum { REACHED_PERMILLE = 900, OFF_PERMILLE = 800, ENDS_PERMILLE = 200 };

static struct node *double_of(struct world *world)
{
    return &world->nodes[DOUBLE];
}

struct node *doubles_at(struct world *world, uint32_t seat)
{
    bool is_double = world->is_double_reached && double_of(world)->seat == seat;
    return is_double ? double_of(world) : &world->nodes[seat];
}

/* The disk of the last copy is reused. Its seat has held these slots all the same (I9). */
static void discard_disk(struct world *world, const struct node *copy)
{
    const struct shadow_log *log = &copy->shadow.durable;
    struct node *member = &world->nodes[copy->seat];
    if (copy->boot != 0 && log->length > member->lost_length) {
        member->lost_length = log->length;
    }
}

static bool begin(struct world *world, struct node *node)
{
    struct node *copy = double_of(world);
    const struct image *image = &node->image;
    if (world->swarm.node_count == 1 || !operators_has_image(world, node) ||
        image->log.config.started == 0) {
        return false;
    }
    discard_disk(world, copy);
    copy->seat = node->seat;
    copy->stays_down = false;
    copy->loss = LOSS_DOUBTED;
    copy->incarnation = image->incarnation;
    copy->lost_incarnation = image->incarnation;
    copy->lost_length = 0;
    copy->halt_count = 0;
    copy->is_disowned = false;
    copy->has_rotted = false;
    copy->has_bad_copy = false;
    copy->held = 0;
    copy->promise_sent = (struct paxos_ballot){0};
    TRACE(world, copy, "a copy of its disk is started too");
    sim_disk_copy_image(copy->disk, node->disk);
    sim_disk_move(copy->disk);
    operators_take_image(world, copy, image);
    copy->life++;
    events_plan(&world->events, world->now_us, SIM_RESTART, DOUBLE, copy->life);
    return true;
}

/* The member is switched off now and then while the old machine has its address. */
static void give_address(struct world *world, struct node *member)
{
    TRACE(world, double_of(world), "is at the address of its seat");
    world->is_double_reached = true;
    if (random_permille(&world->fault_random, OFF_PERMILLE)) {
        member->stays_down = true;
        node_crash(world, member, false);
        member->life++;
    }
}

static void take_address(struct world *world, struct node *member)
{
    TRACE(world, double_of(world), "is not at the address of its seat");
    world->is_double_reached = false;
    if (member->stays_down) {
        member->stays_down = false;
        member->life++;
        events_plan(&world->events, world->now_us, SIM_RESTART, member->index,
                    member->life);
    }
}

void doubles_end(struct world *world)
{
    struct node *copy = double_of(world);
    if (world->is_double_reached) {
        take_address(world, &world->nodes[copy->seat]);
    }
    TRACE(world, copy, "is switched off");
    copy->stays_down = true;
    node_crash(world, copy, false);
    copy->life++;
}

bool doubles_strike(struct world *world, struct node *node)
{
    struct random *random = &world->fault_random;
    struct node *copy = double_of(world);
    if (copy->boot == 0 || copy->stays_down) {
        return begin(world, node);
    }
    if (random_permille(random, ENDS_PERMILLE)) {
        doubles_end(world);
        return true;
    }
    struct node *member = &world->nodes[copy->seat];
    if (world->is_double_reached) {
        take_address(world, member);
    } else if (random_permille(random, REACHED_PERMILLE) &&
               atlas_may_lose(world, member)) {
        give_address(world, member);
    }
    return true;
}
