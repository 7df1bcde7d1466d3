/*
 * site_precautions.c - judges the revisions and the credentials of a cluster that has begun, or has
 * gone back to copies. It knows a cluster's ancestors from the operator's acts, not from its id.
 */
#include "sim/site.h"

#include "base/extremes.h"
#include "base/text.h"
#include "engine/kv/auth/accounts.h"
#include "engine/paxos/member.h"
#include "engine/replica/origin.h"
#include "protocol/wire/auth_change.h"
#include "protocol/wire/user.h"

#include <stdio.h>

enum {
    NAME_BYTES = 16,
    FIRST_ADD = SITE_WRITES_MAX, // tickets; each is followed by one for every credential
    FIRST_REMOVAL = FIRST_ADD + SITE_CREDENTIALS_MAX,
};

#define REVISION_LIMIT UINT64_C(100000000000000) // the first with 15 digits
#define YEAR_2025_US   (1735689600 * SECOND)

/* ---- families ---- */

static uint64_t parse_jump(const char *text)
{
    uint64_t jump = 0;
    return text_parse_u64(view_of_text(text), &jump) ? jump : ORIGIN_JUMP_BY_CLOCK;
}

void site_plan_beginning(struct site *site,
                         struct site_server *server,
                         const struct offline_replay *data,
                         const char *jump)
{
    const bool is_lone = mask_count(data->members) == 1;
    // A cluster that has never run is unknown, and its own parent stands for it.
    server->planned =
        (struct site_beginning){.parent = server->beginning.parent,
                                .jump = parse_jump(jump),
                                .revision = data->head.revision,
                                .loses_writes = parse_jump(jump) != 0 && !is_lone};
    for (uint32_t i = 0; i < site->cluster_count; i++) {
        if (atlas_same_id(site->clusters[i]->id, data->head.cluster_id)) {
            server->planned.parent = site->clusters[i];
            return;
        }
    }
    server->planned.loses_writes |= server->beginning.loses_writes;
}

/* A store that a chosen jump has put ahead of the clock is beyond the promise. */
static uint64_t find_floor(const struct site *site, uint64_t before_us)
{
    uint64_t floor = 0;
    for (uint32_t i = 1; i <= site->write_count; i++) {
        const struct site_answer *answer = &site->answers[i];
        if (answer->at_us < before_us &&
            answer->revision <= (WALL_US + answer->at_us - YEAR_2025_US) / 10) {
            floor = larger(floor, answer->revision);
        }
    }
    return floor;
}

void site_note_beginning(struct site *site,
                         const struct site_server *server,
                         struct site_cluster *cluster)
{
    const bool has_data =
        !id_is_none(replica_settings_of(server->machine->replica)->core.origin);
    cluster->beginning = has_data ? server->beginning
                                  : (struct site_beginning){.jump = server->founded_jump};
    const struct site_cluster *parent = cluster->beginning.parent;
    cluster->store = parent != nullptr ? parent->store : cluster;
    cluster->is_unasked = has_data ? parent == nullptr : server->has_founded_unasked;
    cluster->before_us = server->before_us;
    cluster->seen_us = site->world->now_us;
    if (!cluster->is_unasked) {
        const uint64_t jump = cluster->beginning.jump;
        cluster->floor = jump == ORIGIN_JUMP_BY_CLOCK
                             ? larger(find_floor(site, cluster->before_us),
                                      cluster->beginning.revision)
                             : cluster->beginning.revision + jump;
    }
}

void site_note_going_back(struct site *site,
                          struct site_cluster *cluster,
                          bool is_lone,
                          const char *jump)
{
    cluster->has_gone_back = true;
    if (parse_jump(jump) == ORIGIN_JUMP_BY_CLOCK) {
        cluster->floor = larger(cluster->floor, find_floor(site, site->world->now_us));
    } else {
        cluster->floor = 0; // the copies may be from before an earlier jump
    }
    if (is_lone || parse_jump(jump) == 0) {
        cluster->excused_us = site->world->now_us;
    } else {
        cluster->may_suspend = true;
    }
}

bool site_is_later(const struct site_cluster *one, const struct site_cluster *other)
{
    for (const struct site_cluster *at = one->beginning.parent; at != nullptr;
         at = at->beginning.parent) {
        if (at == other) {
            return true;
        }
    }
    return one->store == other->store && one->before_us > other->seen_us;
}

/* ---- credentials ---- */

static bool is_account(uint32_t number)
{
    return number % 2 == 1;
}

static struct cs_view name_of(uint32_t number, char name[NAME_BYTES])
{
    (void)snprintf(name, NAME_BYTES, "u%u", number);
    return view_of_text(name);
}

static const struct user *find_user(const struct kv *kv, uint32_t number)
{
    char text[NAME_BYTES];
    const struct account *account = kv_account_by_name(kv, name_of(number, text));
    return account != nullptr ? account->user
                              : kv_user_by_name(kv, name_of(number, text));
}

void site_change_credential(struct site *site, struct site_server *server)
{
    const uint32_t count = site->credential_count;
    const bool adds = count < SITE_CREDENTIALS_MAX &&
                      (count == 0 || random_permille(&site->random, 600));
    const uint32_t number =
        adds ? site->credential_count++
             : count - 1 - (uint32_t)random_below(&site->random, smaller(count, 6));
    char name[NAME_BYTES];
    struct cs_buffer value = {};
    struct request request = {.ticket = (adds ? FIRST_ADD : FIRST_REMOVAL) + number,
                              .command.op = {.number = adds ? OP_TOKEN_ADD : OP_TOKEN_RM,
                                             .key = name_of(number, name)},
                              .timeout_ms = 1000};
    if (is_account(number)) {
        auth_change_pack(&value, &(struct auth_change){
                                     .action = adds ? AUTH_USER_ADD : AUTH_USER_DELETE,
                                     .user = name_of(number, name),
                                     .secret_kind = adds ? SECRET_NONE : SECRET_STORED});
        request.command.op = (struct operation){.number = OP_AUTH_CHANGE};
    } else if (adds) {
        user_pack(&value, &(struct user){.digests = {.hash = {1, (uint8_t)number},
                                                     .key = {2, (uint8_t)number}},
                                         .is_monitor = true});
    }
    request.command.op.value = view_of_buffer(&value);
    service_on_request(server->machine->service, 1, &request, site->world->now_us / MS);
    buffer_fini(&value);
}

void site_note_credential(struct site *site,
                          const struct site_server *server,
                          const struct response *reply)
{
    const enum cs_status status = reply->result.status;
    if (status != CS_OK && status != CS_CREATED && status != CS_DELETED) {
        return;
    }
    const uint32_t number = (uint32_t)(reply->id - FIRST_ADD) % SITE_CREDENTIALS_MAX;
    struct site_credential *credential = &site->credentials[number];
    SITE_TRACE(site, server, "%s u%u", reply->id < FIRST_REMOVAL ? "adds" : "removes",
               number);
    if (reply->id < FIRST_REMOVAL) {
        credential->issuer = server->cluster;
        credential->issued_us = site->world->now_us;
    } else {
        credential->revoker = server->cluster;
        credential->revoked_us = site->world->now_us;
    }
}

/* Nobody confirms a credential here, so a suspension lasts through all later clusters. */
static void judge_credential(struct site *site,
                             const struct site_server *server,
                             uint32_t number,
                             uint64_t sent_us)
{
    const struct site_credential *credential = &site->credentials[number];
    const struct user *user = find_user(replica_state(server->machine->replica), number);
    if (user == nullptr || credential->issuer == nullptr) {
        return;
    }
    const struct site_cluster *at = server->cluster;
    bool must = credential->revoker == at && credential->revoked_us < sent_us &&
                credential->revoked_us > at->excused_us;
    bool may = at->may_suspend;
    for (; at != credential->issuer && at->beginning.parent != nullptr;
         at = at->beginning.parent) {
        must |= at->beginning.loses_writes;
        // A recovery from the copy of a lone node suspends, as from any damaged directory.
        may |= at->beginning.jump != 0 || at->beginning.parent->may_suspend;
    }
    const bool can_confirm = !is_account(number) || site->waits;
    site->counts->suspended += user->is_suspended;
    if (must && can_confirm && !user->is_suspended) {
        SITE_FAIL(site, "revived", "%s accepts u%u, which may have been revoked",
                  machine_label(server->machine), number);
    } else if (user->is_suspended && !(may && can_confirm)) {
        SITE_FAIL(site, "suspended", "%s has suspended u%u without need",
                  machine_label(server->machine), number);
    }
}

/* ---- a write ---- */

/* Without the clock, only writes raise the revision. etcd begins with 1. */
static uint64_t find_ceiling(const struct site *site, const struct site_server *server)
{
    const struct site_cluster *cluster = server->cluster;
    const bool has_clock =
        !cluster->is_unasked && cluster->beginning.jump == ORIGIN_JUMP_BY_CLOCK;
    return has_clock || cluster->has_gone_back ? REVISION_LIMIT - 1
                                               : cluster->floor + 1 + site->write_count;
}

void site_judge_precautions(struct site *site,
                            const struct site_server *server,
                            const struct response *reply)
{
    const uint64_t floor = server->cluster->floor;
    const uint64_t ceiling = find_ceiling(site, server);
    site->answers[reply->id] = (struct site_answer){reply->revision, site->world->now_us};
    if (reply->revision <= floor || reply->revision > ceiling) {
        SITE_FAIL(site, "revision", "%s issues %llu, which is not from %llu to %llu",
                  machine_label(server->machine), (unsigned long long)reply->revision,
                  (unsigned long long)floor + 1, (unsigned long long)ceiling);
    }
    for (uint32_t number = 0; number < site->credential_count; number++) {
        judge_credential(site, server, number, site->sent_us[reply->id]);
    }
}
