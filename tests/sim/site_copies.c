/* site_copies.c - the operator puts earlier copies in place of the directories (M1, M8, Z8). */
#include "sim/site.h"

#include "engine/paxos/member.h"

#include <string.h>

struct copy {
    struct sim_disk *disk;
    uint64_t at_us;
    bool is_lone; // its Config lists no other member
};

static struct copy take_copy(struct site *site, struct site_server *server)
{
    const struct copy copy = {
        sim_disk_new(site->world->seed, DISK_BYTES), site->world->now_us,
        mask_count(replica_view(server->machine->replica)->members) == 1};
    SITE_TRACE(site, server, "%s", "is copied");
    sim_disk_keep_image(server->machine->disk);
    sim_disk_copy_image(copy.disk, server->machine->disk);
    return copy;
}

static void put_back(struct site *site, struct site_server *server, struct copy *copy)
{
    site_stop(site, server);
    SITE_TRACE(site, server, "%s", "goes back to its copy");
    site_judge_disks(site, server);
    sim_disk_keep_image(copy->disk);
    sim_disk_copy_image(server->machine->disk, copy->disk);
    sim_disk_move(server->machine->disk);
    server->is_copy = true;
    server->lost_us = site->world->now_us;
}

static void
give_up_writes(struct site *site, struct site_cluster *cluster, uint64_t from_us)
{
    for (uint32_t i = 1; i <= site->write_count; i++) {
        cluster->owed_us[i] = cluster->owed_us[i] < from_us ? cluster->owed_us[i] : 0;
    }
}

/* No order and no fault is under way, so nothing but the copies changes the cluster. */
static bool is_quiet(struct site *site)
{
    site_end_commands(site);
    bool is_quiet = site->side == 0 && site_do_all_serve(site);
    EACH(server, site)
    {
        is_quiet = is_quiet && !server->machine->fails_in_commit &&
                   server->machine->paused_until_us <= site->world->now_us &&
                   site->world->now_us > server->process.ordered_until_us;
    }
    return is_quiet;
}

static void start_adopting(struct site *site, const char *jump)
{
    EACH(server, site)
    {
        server->settings.is_adopt = true;
        memcpy(server->settings.jump, jump, sizeof server->settings.jump);
        site_restart(site, server);
    }
}

/* The flags are removed only once all nodes serve, as the manual says. */
void site_adopt(struct site *site, struct site_server *any)
{
    struct copy copies[SITE_NAMES] = {};
    char jump[sizeof any->settings.jump] = "";
    if (!is_quiet(site)) {
        return;
    }
    struct site_cluster *cluster = any->cluster;
    EACH(server, site)
    {
        copies[server - site->servers] = take_copy(site, server);
    }
    site_pass(site, random_between(&site->random, 0, 6 * SECOND));
    if (is_quiet(site) && any->cluster == cluster) {
        site->counts->adoptions++;
        site_draw_jump(site, jump, sizeof jump);
        EACH(server, site)
        {
            put_back(site, server, &copies[server - site->servers]);
        }
        give_up_writes(site, cluster, copies[0].at_us);
        site_note_going_back(site, cluster, copies[0].is_lone, jump);
        start_adopting(site, jump);
        for (uint64_t faults = random_below(&site->random, 4); faults > 0; faults--) {
            site_pass(site, random_skewed(&site->random, 100 * MS, 2 * SECOND));
            site_strike(site, &site->servers[random_below(
                                  &site->random, mask_count(site_mask_used(site)))]);
        }
        for (uint32_t i = 0; i < 60 && !(i > 2 && site_do_all_serve(site)); i++) {
            site_pass(site, SECOND);
        }
    }
    EACH(server, site)
    {
        server->settings.is_adopt = false;
        server->settings.jump[0] = '\0';
        sim_disk_destroy(&copies[server - site->servers].disk);
    }
}

void site_go_back(struct site *site, struct site_server *server)
{
    if (mask_count(site_mask_used(site)) == 1 && random_permille(&site->random, 600)) {
        site_join(site, server); // it stays a learner
        site_pass(site, 6 * SECOND);
    }
    if (!is_quiet(site)) {
        return;
    }
    struct site_cluster *cluster = server->cluster;
    struct copy copy = take_copy(site, server);
    site_pass(site, 3 * SECOND);
    if (is_quiet(site) && server->cluster == cluster) {
        EACH(other, site)
        {
            site_stop(site, other);
        }
        put_back(site, server, &copy);
        if (copy.is_lone) {
            give_up_writes(site, cluster, copy.at_us);
            site_note_going_back(site, cluster, true, "");
        }
        site_restart(site, server);
        site_pass(site, 6 * SECOND);
    }
    sim_disk_destroy(&copy.disk);
}
