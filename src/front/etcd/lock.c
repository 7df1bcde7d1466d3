/*
 * lock.c - Lock and Campaign, which differ only in their messages.
 *
 *   grant a lease if none is named --> get NAME/LEASE --> put it --> read the lineup --> reply
 *                                                                      ^         |
 *                                                       watch the key before it -+
 *
 * Each contender watches only its predecessor and its own key, so a release wakes one, and the end
 * of its lease fails it at once. It succeeds only if one read shows its own key and no older one.
 * A call that ends otherwise deletes its key.
 *
 * That delete may arrive after the client has called again, on another node, with the same lease.
 * So a call also writes a key that exists already, and deletes only its own write (K12).
 */
#include "base/entropy.h"
#include "front/etcd/handlers.h"
#include "front/etcd/lineup.h"
#include "wire/client_response.h"

#include <stdio.h>

enum { DEFAULT_TTL_MS = 60 * 1000 }; // of the lease for a request without one

struct contender {
    struct lineup lineup;
    bool is_campaign;
    ProtobufCBinaryData name;
    struct cs_view value;
    int64_t lease;
    uint64_t read_revision;    // of the get
    uint64_t written_revision; // of the put; 0: it has no response yet
    // The end of the call deletes the key. False while an earlier call may hold the lock with it.
    bool must_withdraw;
    char key[LIMIT_KEY_BYTES + 1];
};

/* ---- waiting ---- */

static void reply_locked(struct etcd_call *call)
{
    const struct contender *contender = call->state;
    Pb__LockResponse reply = PB__LOCK_RESPONSE__INIT;
    reply.header = &call->header;
    reply.key = message_bytes(contender->lineup.own_key);
    call_reply(call, &reply.base);
}

static void reply_elected(struct etcd_call *call)
{
    const struct contender *contender = call->state;
    Pb__LeaderKey leader = PB__LEADER_KEY__INIT;
    leader.name = contender->name;
    leader.key = message_bytes(contender->lineup.own_key);
    leader.rev = (int64_t)contender->lineup.own_created;
    leader.lease = contender->lease;
    Pb__CampaignResponse reply = PB__CAMPAIGN_RESPONSE__INIT;
    call->header.revision = (int64_t)contender->written_revision; // as in etcd
    reply.header = &call->header;
    reply.leader = &leader;
    call_reply(call, &reply.base);
}

static call_callback take_change;

static void decide(struct etcd_call *call)
{
    struct contender *contender = call->state;
    struct lineup *lineup = &contender->lineup;
    if (!lineup->has_own) {
        contender->must_withdraw = false;
        lineup_fail(call, contender->is_campaign ? "election: not leader"
                                                 : "mutex: session is expired");
    } else if (lineup->has_found) {
        contender->must_withdraw = true;
        lineup_watch(lineup, call, lineup->found.key, lineup->revision, take_change);
    } else if (contender->is_campaign) {
        reply_elected(call);
    } else {
        reply_locked(call);
    }
}

static void
take_change(struct etcd_call *call, void *context, const struct response *response)
{
    struct response_item item;
    for (struct cs_view rest = response->result.value;
         response_item_take(&rest, &item);) {
        if (item.reason != REASON_WRITTEN) {
            lineup_read(context, call, decide);
            return;
        }
    }
}

/* ---- joining the lineup ---- */

static void read_own_key(struct etcd_call *call);

static void
finish_put(struct etcd_call *call, void *context, const struct response *response)
{
    struct contender *contender = context;
    enum cs_status status = response->result.status;
    if (status_applied(status) == CS_APPLIED_NO) {
        contender->must_withdraw = false;
    }
    if (status ==
        CS_PRECONDITION) { // another call with this lease, or the lease has ended
        read_own_key(call);
    } else if (lineup_check(call, response)) {
        contender->written_revision = response->result.item_revision;
        contender->lineup.own_created = response->result.created_revision;
        lineup_read(&contender->lineup, call, decide);
    }
}

static void
finish_get(struct etcd_call *call, void *context, const struct response *response)
{
    struct contender *contender = context;
    if (!lineup_check(call, response)) {
        return;
    }
    bool exists = response->result.status == CS_OK;
    struct request request = {
        .command = {.op = {.number = OP_PUT,
                           .key = contender->lineup.own_key,
                           .value = contender->value,
                           .lease = (uint64_t)contender->lease},
                    .condition = exists ? COMMAND_IF_REVISION : COMMAND_IF_ABSENT,
                    .condition_revision = exists ? response->result.item_revision : 0}};
    contender->read_revision = response->revision;
    contender->must_withdraw =
        call_ask(call, &request, finish_put, contender) != 0 && !exists;
}

static void read_own_key(struct etcd_call *call)
{
    struct contender *contender = call->state;
    struct request request = {
        .command.op = {.number = OP_HEAD, .key = contender->lineup.own_key}};
    (void)call_ask(call, &request, finish_get, contender);
}

static void
finish_grant(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    if (lineup_check(call, response)) {
        read_own_key(call);
    }
}

/* Go formats a negative id with a sign. */
static void name_own_key(struct contender *contender)
{
    struct cs_view prefix = contender->lineup.prefix;
    uint64_t id = (uint64_t)contender->lease;
    memcpy(contender->key, prefix.data, prefix.bytes);
    int bytes =
        snprintf(contender->key + prefix.bytes, sizeof contender->key - prefix.bytes,
                 "%s%llx", contender->lease < 0 ? "-" : "",
                 (unsigned long long)(contender->lease < 0 ? 0 - id : id));
    contender->lineup.own_key = view_of(contender->key, prefix.bytes + (size_t)bytes);
}

static void join(struct etcd_call *call, ProtobufCBinaryData name, int64_t lease)
{
    struct contender *contender = call->state;
    if (!lineup_init(&contender->lineup, call, name)) {
        return;
    }
    contender->name = name;
    contender->lease = lease != 0 ? lease : (int64_t)(entropy_draw_u64() >> 1 | 1);
    name_own_key(contender);
    if (lease != 0) {
        read_own_key(call);
        return;
    }
    struct request request = {.command.op = {.number = OP_LEASE_GRANT,
                                             .amount = DEFAULT_TTL_MS,
                                             .lease = (uint64_t)contender->lease}};
    (void)call_ask(call, &request, finish_grant, NULL);
}

static void receive_lock(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__LockRequest *lock = (const Pb__LockRequest *)message;
    join(call, lock->name, lock->lease);
}

static void receive_campaign(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__CampaignRequest *campaign = (const Pb__CampaignRequest *)message;
    struct contender *contender = call->state;
    contender->is_campaign = true;
    contender->value = message_view(campaign->value);
    join(call, campaign->name, campaign->lease);
}

/* ---- leaving it ---- */

static void withdraw(struct etcd_call *call, const struct contender *contender)
{
    struct cs_view key = contender->lineup.own_key;
    const struct condition is_own_write = {.what = CONDITION_REVISION,
                                           .relation = RELATION_EQUAL,
                                           .key = key,
                                           .number = contender->written_revision};
    // Without the put's response: the key was created after the get, and not written again.
    const struct condition is_new[] = {
        {.what = CONDITION_CREATED,
         .relation = RELATION_GREATER,
         .key = key,
         .number = contender->read_revision},
        {.what = CONDITION_VERSION, .relation = RELATION_EQUAL, .key = key, .number = 1}};
    const struct operation removal = {.number = OP_DELETE, .key = key};
    struct cs_buffer storage = {0};
    struct request request = contender->written_revision != 0
                                 ? lineup_guard(&is_own_write, 1, &removal, &storage)
                                 : lineup_guard(is_new, 2, &removal, &storage);
    call_ask_last(call, &request);
    buffer_fini(&storage);
}

static void close_contender(struct etcd_call *call)
{
    struct contender *contender = call->state;
    if (contender->must_withdraw && !call->has_succeeded) {
        withdraw(call, contender);
    }
    lineup_fini(&contender->lineup);
}

const struct etcd_handler etcd_lock_handler = {.state_bytes = sizeof(struct contender),
                                               .receive = receive_lock,
                                               .close = close_contender};
const struct etcd_handler etcd_campaign_handler = {.state_bytes =
                                                       sizeof(struct contender),
                                                   .receive = receive_campaign,
                                                   .close = close_contender};
