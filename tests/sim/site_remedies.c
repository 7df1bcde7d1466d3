/* site_remedies.c - the operator brings all nodes into one cluster that serves. */
#include "sim/site.h"

#include "engine/paxos/member.h"

#define COMMAND_US (10 * SECOND)

const struct site_cluster *site_find_winner(struct site *site, uint32_t *out_serving)
{
    const struct site_cluster *winner = nullptr;
    *out_serving = 0;
    EACH(server, site)
    {
        uint32_t mask = 0;
        EACH(other, site)
        {
            mask |= other->cluster == server->cluster && site_is_serving(site, other)
                        ? site_bit_of(site, other)
                        : 0;
        }
        if (mask_count(mask) > mask_count(*out_serving)) {
            *out_serving = mask;
            winner = server->cluster;
        }
    }
    return winner;
}

/* A node of this cluster keeps its directory, unless its exit or its warning says otherwise. */
static void
lead_to(struct site *site, struct site_server *server, const struct site_cluster *cluster)
{
    if (server->has_exited || server->cluster != cluster || server->left != nullptr ||
        server->process.plan.warnings[WARNING_OF_CLUSTERS] == WHY_DROPPED_BY_COPY) {
        site_wipe(site, server);
    }
    server->listed = site_mask_used(site);
    server->settings.is_join = true;
    site_restart(site, server);
}

static struct site_server *find_survivor(struct site *site)
{
    struct site_server *best = nullptr;
    struct survivor_log newest = {};
    struct offline_replay found;
    EACH(server, site)
    {
        if (server->has_exited || server->cluster == nullptr || server->left != nullptr ||
            !site_read(site, server, &found)) {
            continue;
        }
        const struct survivor_log log = {found.accepted, true, found.length,
                                         found.decided};
        if (best == nullptr ||
            (server->cluster == best->cluster && survivor_is_newer(&log, &newest))) {
            best = server;
            newest = log;
        }
        kv_destroy(&found.kv);
    }
    return best;
}

/* Recovers by evidence, and gives up the other nodes if that waits. Without data it founds. */
static void begin_again(struct site *site)
{
    const struct site_server *survivor = find_survivor(site);
    if (survivor == nullptr) {
        EACH(server, site)
        {
            site_wipe(site, server);
            lead_to(site, server, nullptr);
        }
        (void)site_command(site, &(struct bootstrap_order){.kind = BOOTSTRAP_FOUND},
                           site_mask_used(site), COMMAND_US);
        return;
    }
    const struct site_cluster *cluster = survivor->cluster;
    bool waits =
        survivor->process.plan.warnings[WARNING_OF_BOOTSTRAP] == WHY_RECOVER_NO_EVIDENCE;
    const struct bootstrap_order order =
        site_order_recovery(site, survivor, waits ? ~site_bit_of(site, survivor) : 0);
    EACH(server, site)
    {
        lead_to(site, server, cluster);
    }
    (void)site_command(site, &order, site_mask_used(site), COMMAND_US);
}

void site_remedy(struct site *site, struct site_server *unused)
{
    (void)unused;
    site_end_commands(site);
    uint32_t serving = 0;
    const struct site_cluster *winner = site_find_winner(site, &serving);
    EACH(server, site)
    {
        if (winner != nullptr && (serving & site_bit_of(site, server)) == 0) {
            lead_to(site, server, winner);
        }
    }
    if (winner == nullptr) {
        begin_again(site);
    }
}
