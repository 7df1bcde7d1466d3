/*
 * site_swap_judge.c - the further judges of a swap (README.md). Every cluster that serves owes all
 * acknowledged writes, of etcd and of consens.
 */
#include "sim/site_etcd.h"

/* A directory that has followed no leader is only a copy of some member's files of etcd. */
static void
add_writes(struct site *site, const struct site_server *server, struct site_writes *set)
{
    const struct site_member *member = site_member_of(site, server);
    struct offline_replay own;
    bool has_followed = site_read(site, server, &own) && own.accepted.round != 0;
    for (uint32_t i = 1; i <= site->write_count; i++) {
        set->has[i] |=
            (has_followed && site_has_write(own.kv, i)) ||
            ((member->has_files || member->has_moved) && member->log.writes.has[i]);
    }
    kv_destroy(&own.kv);
}

void site_judge_loss(struct site *site, const struct site_server *doomed)
{
    struct site_writes kept = {};
    struct site_writes lost = {};
    EACH(server, site)
    {
        add_writes(site, server, server == doomed ? &lost : &kept);
    }
    for (uint32_t i = 1; i <= site->write_count; i++) {
        site->wiped.has[i] |= lost.has[i] && !kept.has[i];
    }
}

/* The server has acknowledged a write that was sent at `sent_us`. */
static void
judge_state(struct site *site, const struct site_server *server, uint64_t sent_us)
{
    const struct kv *kv = replica_state(server->machine->replica);
    struct kv_item item;
    if (kv_get(kv, view_of_text(SITE_WRONG_KEY), &item) == CS_OK) {
        SITE_FAIL(site, "corrupt-data", "%s serves the data of a corrupt member",
                  machine_label(server->machine));
    }
    for (uint32_t i = 1; i <= site->write_count; i++) {
        if (site->acknowledged.has[i] && !site->wiped.has[i] &&
            server->cluster->owed_us[i] < sent_us && !site_has_write(kv, i)) {
            SITE_FAIL(site, "write-lost", "%s serves without k%u after a swap",
                      machine_label(server->machine), i);
        }
    }
}

void site_take_swap_answer(void *context,
                           const struct machine *machine,
                           const struct response *reply)
{
    struct site *site = context;
    site_take_answer(site, machine, reply);
    if (reply->result.status == CS_CREATED) {
        judge_state(site, site_server_of(site, machine), site->sent_us[reply->id]);
    }
}
