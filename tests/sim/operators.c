/*
 * operators.c - what people do to one machine's disk: they lose it, copy it, put an old image
 * back, remove a file, put back half a backup, plug in the disk of another node. The node must
 * notice, become a guest, and vote again once it has synced (M1, M4).
 */
#include "sim/world.h"

#include "base/check.h"
#include "engine/wal/segment.h"

#include <string.h>

enum {
    OLD_PERMILLE = 700,   // an image that is kept is put back, else a newer one is kept
    JOINS_PERMILLE = 500, // an empty disk is started as one at once
    HALF_PERMILLE = 300,  // of an image all but the superblock is put back
};

static void empty_disk(struct world *world, struct node *node)
{
    atlas_forget_config(world, node);
    sim_disk_reset(node->disk, random_draw(&node->disk_random));
    sim_disk_set_direct(node->disk, !world->swarm.is_buffered);
    sim_disk_set_says_room(node->disk, world->seed % 2 == 0);
    shadow_clear(&node->shadow);
    node->boot = 0;
    holes_clear(&node->holes);
    node->has_bad_copy = false;
    node->has_rotted = false;
    node->has_old_copy = false;
    node->remembered = (struct memory){0};
    node->image.is_kept = false;
    node->beginning = (struct beginning){0};
    node->next_base = (struct wal_base){0};
    node->log.last_block = 0;
}

bool operators_wipe(struct world *world, struct node *node)
{
    if (node->boot == 0 || !atlas_may_lose(world, node)) {
        return false; // nothing was ever on it, or it must not be lost
    }
    TRACE(world, node, "its disk is lost");
    node_crash(world, node, true);
    atlas_lose(world, node, LOSS_WIPED);
    empty_disk(world, node);
    node->joins = random_permille(&world->fault_random, JOINS_PERMILLE);
    world->stats->wiped++;
    return true;
}

bool operators_replace_mixed(struct world *world, struct node *node)
{
    const struct beginning *beginning = &node->beginning;
    if (!node->is_patched || node->loss != LOSS_DOUBTED ||
        node->image.beginning.base.slot == beginning->base.slot) {
        return false;
    }
    TRACE(world, node, "its superblock needs files that are gone: an empty disk joins");
    node->loss = LOSS_WIPED;
    node->is_patched = false;
    node->joins = true;
    empty_disk(world, node);
    world->stats->replaced++;
    return true;
}

static void keep_image(struct world *world, struct node *node)
{
    struct image *image = &node->image;
    // While it is up its disk holds exactly what the shadow has as durable.
    if (!node->is_up || node->has_rotted) {
        return;
    }
    TRACE(world, node, "an image of its disk is kept");
    image->is_kept = true;
    image->token = node->shadow.durable_token;
    image->block = node->log.last_block;
    image->boot = node->boot;
    image->incarnation = node->incarnation;
    shadow_log_copy(&image->log, &node->shadow.durable);
    image->remembered = node->remembered;
    holes_copy(&image->holes, &node->holes);
    image->beginning = node->beginning;
    sim_disk_keep_image(node->disk);
    CHECK(sim_disk_read_media(node->disk, SUPERBLOCK_NAME, 0, image->superblock,
                              sizeof image->superblock));
}

void operators_take_image(struct world *world,
                          struct node *node,
                          const struct image *image)
{
    TRACE(world, node, "its disk is as it was in boot %llu at block %llu",
          (unsigned long long)image->boot, (unsigned long long)image->block);
    shadow_log_copy(&node->shadow.durable, &image->log);
    node->shadow.durable_token = image->token;
    shadow_crash(&node->shadow);
    node->remembered = image->remembered;
    holes_copy(&node->holes, &image->holes);
    node->beginning = image->beginning;
    node->next_base = (struct wal_base){0};
    node->boot = image->boot;
    node->log.last_block = image->block;
    node->has_old_copy = false;
}

/* A new image is kept, unless an old one is to be put back now. */
static bool has_old_image(struct world *world, struct node *node)
{
    bool is_old =
        node->image.is_kept && random_permille(&world->fault_random, OLD_PERMILLE);
    if (!is_old) {
        keep_image(world, node);
    }
    return is_old;
}

bool operators_has_image(struct world *world, struct node *node)
{
    (void)has_old_image(world, node);
    return node->image.is_kept;
}

bool operators_roll_back(struct world *world, struct node *node)
{
    if (!has_old_image(world, node) || node->has_rotted || !atlas_may_lose(world, node) ||
        !atlas_same_id(node->image.incarnation, node->incarnation) ||
        !atlas_is_remembered(world, node, node)) {
        return false;
    }
    node_crash(world, node, true);
    atlas_lose(world, node, LOSS_ROLLED_BACK);
    node->is_patched = random_permille(&world->fault_random, HALF_PERMILLE) &&
                       damage_has_whole_superblock(node);
    if (node->is_patched) {
        TRACE(world, node, "its log is that of boot %llu, its superblock stays",
              (unsigned long long)node->image.boot);
        sim_disk_put_image_beside(node->disk, SUPERBLOCK_NAME);
        node->log.last_block = node->image.block;
    } else {
        sim_disk_put_image_back(node->disk);
        operators_take_image(world, node, &node->image);
    }
    world->stats->rolled_back++;
    return true;
}

bool operators_copy(struct world *world, struct node *node)
{
    bool is_old = has_old_image(world, node);
    // Before START there is nothing to forget, and nothing shows.
    const struct shadow_log *log = is_old ? &node->image.log : &node->shadow.durable;
    if (log->config.started == 0 || !atlas_may_lose(world, node)) {
        return false;
    }
    TRACE(world, node, "its directory is copied");
    node_crash(world, node, true);
    atlas_lose(world, node, LOSS_DOUBTED);
    if (is_old) {
        sim_disk_put_image_back(node->disk);
        operators_take_image(world, node, &node->image);
    }
    sim_disk_move(node->disk);
    world->stats->copied++;
    return true;
}

/* Before START there is nothing to forget, and nothing shows. */
static bool may_patch(const struct world *world, const struct node *node)
{
    return !node->has_rotted && node->shadow.durable.config.started != 0 &&
           atlas_may_lose(world, node);
}

bool operators_remove_log(struct world *world, struct node *node)
{
    char name[FILES_NAME_BYTES];
    if (!may_patch(world, node)) {
        return false;
    }
    node_crash(world, node, true);
    sim_disk_restart(node->disk); // it is still off after a crash during a start
    uint64_t newest = damage_find_newest(node);
    if (newest == 0) {
        return false;
    }
    segment_name(name, SEGMENT_LOG, newest);
    TRACE(world, node, "%s is removed", name);
    atlas_lose(world, node, LOSS_DOUBTED);
    CHECK(node->files.remove_file(node->files.context, name) == 0);
    CHECK(node->files.sync_directory(node->files.context) == 0);
    node->is_patched = true;
    world->stats->cut_short++;
    return true;
}

bool operators_mix(struct world *world, struct node *node)
{
    if (!has_old_image(world, node) || !may_patch(world, node)) {
        return false;
    }
    node_crash(world, node, true);
    if (!damage_has_whole_superblock(node)) {
        return false;
    }
    TRACE(world, node, "its superblock is that of boot %llu",
          (unsigned long long)node->image.boot);
    atlas_lose(world, node, LOSS_DOUBTED);
    CHECK(sim_disk_overwrite(node->disk, SUPERBLOCK_NAME, 0, node->image.superblock,
                             sizeof node->image.superblock));
    node->is_patched = true;
    world->stats->mixed++;
    return true;
}

/*
 * ---- two disks exchanged
 */

/* All that is known of a disk goes with it; what is the machine's stays. */
static void exchange(struct world *world)
{
    static struct node held;
    struct node *nodes[2] = {NULL, NULL};
    uint32_t count = 0;
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        if ((world->exchanged >> i & 1) != 0) {
            CHECK(count < 2);
            nodes[count++] = &world->nodes[i];
        }
    }
    CHECK(count == 2);
    uint32_t seats[] = {nodes[0]->seat, nodes[1]->seat};
    struct sim_clock clocks[] = {nodes[0]->clock, nodes[1]->clock};
    uint64_t life = nodes[0]->life + nodes[1]->life + 1;
    held = *nodes[0];
    *nodes[0] = *nodes[1];
    *nodes[1] = held;
    for (uint32_t i = 0; i < 2; i++) {
        nodes[i]->seat = nodes[i]->index = seats[i];
        nodes[i]->clock = clocks[i];
        nodes[i]->life = life;
        events_plan(&world->events, world->now_us + 5 * MS, SIM_RESTART, seats[i], life);
    }
}

static bool is_settled(const struct node *node)
{
    const struct paxos_config *config = &node->shadow.durable.config;
    return node->loss == LOSS_NONE && config->started != 0 && config->is_joining == 0;
}

bool operators_exchange(struct world *world, struct node *node)
{
    uint32_t count = world->swarm.node_count;
    uint32_t step = (uint32_t)random_below(&world->fault_random, count);
    struct node *other = &world->nodes[(node->seat + step) % count];
    if (other == node || world->exchanged != 0 || !is_settled(node) ||
        !is_settled(other)) {
        return false;
    }
    TRACE(world, node, "its disk and that of n%u are exchanged", other->seat);
    node_crash(world, node, true);
    node_crash(world, other, true);
    world->exchanged = 1u << node->seat | 1u << other->seat;
    exchange(world);
    world->stats->exchanged++;
    return true;
}

void operators_end_exchange(struct world *world)
{
    if (world->exchanged != 0) {
        TRACE(world, NULL, "exchanged disks are put right");
        exchange(world);
        world->exchanged = 0;
    }
}

bool operators_find_exchanged(struct world *world,
                              struct node *node,
                              const struct wal_recovery *recovery)
{
    if ((world->exchanged >> node->seat & 1) == 0) {
        return false;
    }
    const struct paxos_settings settings = {.member_index = node->seat,
                                            .member_count = world->swarm.node_count,
                                            .incarnation = recovery->incarnation};
    // In doubt, after rot, it would be a guest, and may have any seat.
    if (recovery->core.config.is_joining == 0 &&
        paxos_config_fits(&settings, &recovery->core.config)) {
        report_fail(world, "G1", node, 0, NO_BALLOT,
                    "the disk of another node is taken for its own");
    }
    wal_close(&node->log.wal);
    operators_end_exchange(world);
    return true;
}
