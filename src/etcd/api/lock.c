/*
 * lock.c - Lock and Campaign, which differ only in their messages.
 *
 *   grant a lease if none is named --> get NAME/LEASE --> put it --> read the queue ---> reply
 *                                                                      ^         |
 *                                                       watch the key before it -+
 *
 * For a free lock, only the put needs other nodes (K16).
 *
 * Each contender watches only its predecessor and its own key, so a release wakes one, and the end
 * of its lease fails it at once.
 *
 * A client repeats a call with the same lease, so several calls on several nodes may share a key,
 * and their writes may arrive in any order. Three rules keep a holder's key safe (K12):
 *   - A call succeeds only if its key is the first one, and the key's last write is the call's own.
 *   - A write is marked for undo only if its condition proves that nobody holds the lock with that
 *     key: the key is missing, an older one exists, or its last write is a marked one of this call.
 *   - When a call ends without the lock, the engine deletes the key if its last write is a marked
 *     one of that call (engine/service/keys/lock_undo.h).
 */
#include "base/entropy.h"
#include "etcd/api/handlers.h"
#include "etcd/api/lock_queue.h"
#include "protocol/wire/client_response.h"

#include <stdio.h>

enum { DEFAULT_TTL_MS = 60 * 1000 }; // of the lease for a request without one

struct contender {
    struct lineup lineup;
    bool is_campaign;
    ProtobufCBinaryData name;
    struct cs_view value;
    int64_t lease;
    uint64_t undo_id;
    uint64_t written_revision; // of its last write of the present key; 0: none
    bool has_joined;           // it has written a key
    bool has_effect;           // likewise, or it has granted a lease
    bool is_overwritten;       // another call has written the key since
    struct failure failure;    // to report once the writes are undone
};

/* ---- the end of a call ---- */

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

static void succeed(struct etcd_call *call)
{
    const struct contender *contender = call->state;
    (contender->is_campaign ? reply_elected : reply_locked)(call);
}

/* A request that only tells the engine to undo or to keep this call's marked writes. */
static struct request
request_undo(const struct contender *contender, uint32_t operation, enum undo_step step)
{
    return (struct request){.command.op.number = operation,
                            .caller = {.undo_id = contender->undo_id, .undo_step = step}};
}

/* If the undo has failed, the key may remain, and call_end() reports a timeout instead. */
static void
finish_undo(struct etcd_call *call, void *context, const struct response *response)
{
    const struct contender *contender = context;
    call->sink->may_have_written = response->result.status != CS_OK;
    call_end(call, contender->failure);
}

/* An error other than a timeout promises that nothing is left, so it waits for the undo. */
static void give_up(struct etcd_call *call, struct failure failure)
{
    struct contender *contender = call->state;
    if (!contender->has_effect || failure_is_timeout(failure)) {
        call_end(call, failure);
        return;
    }
    struct request request = request_undo(contender, OP_READY, UNDO_NOW);
    contender->failure = (struct failure){
        failure.code, (const char *)arena_copy(&call->arena, view_of_text(failure.text))};
    (void)call_ask(call, &request, finish_undo, contender);
}

static void give_up_as_expired(struct etcd_call *call)
{
    const struct contender *contender = call->state;
    give_up(call, (struct failure){ETCD_UNKNOWN, contender->is_campaign
                                                     ? "election: not leader"
                                                     : "mutex: session is expired"});
}

/* Has the engine undo the writes of a failed or cancelled call: its key would block the others. */
static void close_contender(struct etcd_call *call)
{
    struct contender *contender = call->state;
    if (contender->undo_id != 0) {
        bool must_undo = call->sink->may_have_written && !call->has_succeeded;
        struct request request =
            request_undo(contender, OP_CANCEL, must_undo ? UNDO_NOW : UNDO_KEEP);
        call_tell(call, &request);
    }
    lineup_fini(&contender->lineup);
}

/* ---- writes ---- */

static void decide(struct etcd_call *call);

static void ask_write(struct etcd_call *call,
                      const struct command *command,
                      enum undo_step step,
                      call_callback *finish)
{
    struct contender *contender = call->state;
    struct request request = {
        .command = *command,
        .caller = {.undo_id = contender->undo_id, .undo_step = step}};
    if (call_ask(call, &request, finish, contender) != 0) {
        call->sink->may_have_written = true;
    }
}

/* Tracks whether the call has left a key or a lease behind, which a failure must then undo. */
static void note_outcome(struct etcd_call *call, const struct response *response)
{
    struct contender *contender = call->state;
    enum cs_applied applied = status_applied(response->result.status);
    contender->has_effect |= applied == CS_APPLIED_YES;
    call->sink->may_have_written = contender->has_effect || applied == CS_APPLIED_UNKNOWN;
}

static void read_own_key(struct etcd_call *call);

/* True if the key is written. Otherwise the call reads again, or fails. */
static bool take_put(struct etcd_call *call, const struct response *response)
{
    struct contender *contender = call->state;
    struct lineup *lineup = &contender->lineup;
    enum cs_status status = response->result.status;
    note_outcome(call, response);
    if (status == CS_PRECONDITION && lineup->own_created == 0) {
        read_own_key(call);
    } else if (status == CS_PRECONDITION) {
        lineup_read(lineup, call, REQUEST_LINEARIZABLE, decide);
    } else if (status == CS_NO_LEASE && contender->has_joined) {
        give_up_as_expired(call);
    } else if (lineup_check(lineup, call, response)) {
        contender->written_revision = response->result.item_revision;
        contender->has_joined = true;
        contender->is_overwritten = false;
        lineup->own_created = response->result.created_revision;
        return true;
    }
    return false;
}

static void
finish_marked_put(struct etcd_call *call, void *context, const struct response *response)
{
    struct contender *contender = context;
    if (take_put(call, response)) {
        lineup_read(&contender->lineup, call, REQUEST_LOCAL, decide);
    }
}

/* The key was already the first, and its last write is now this call's, so the lock is held. */
static void
finish_last_put(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    if (take_put(call, response)) {
        succeed(call);
    }
}

static struct command put_of(const struct contender *contender)
{
    return (struct command){.op = {.number = OP_PUT,
                                   .key = contender->lineup.own_key,
                                   .value = contender->value,
                                   .lease = (uint64_t)contender->lease},
                            .condition = COMMAND_IF_ABSENT};
}

/* Only a call's first write sets the value, so it never replaces that of a later call. */
static struct command rewrite_of(const struct contender *contender)
{
    struct command put = put_of(contender);
    put.condition = COMMAND_IF_REVISION;
    put.condition_revision = contender->lineup.own_modified;
    if (contender->has_joined) {
        put.op.flags = OPERATION_KEEPS_VALUE;
        put.op.value = view_of(nullptr, 0);
    }
    return put;
}

/* ---- waiting ---- */

/*
 * A deletion may have freed the lock, or removed the own key, so the queue is read again. That
 * needs a quorum: the event may be old, and the lease may have ended since (K16).
 */
static void
take_change(struct etcd_call *call, void *context, const struct response *response)
{
    struct contender *contender = call->state;
    struct response_item item;
    for (struct cs_view rest = response->result.value;
         response_item_take(&rest, &item);) {
        if (item.reason != REASON_WRITTEN) {
            lineup_read(context, call, REQUEST_LINEARIZABLE, decide);
            return;
        }
        contender->is_overwritten |=
            view_compare(item.key, contender->lineup.own_key) == 0;
    }
}

/*
 * Handles the loss of the call's own key, which usually means that its lease has ended. A key that
 * another call has written may have been undone by that call, and this one then joins again. That
 * excludes a key that was the first: its holder may have released it.
 */
static void miss_own_key(struct etcd_call *call)
{
    const struct contender *contender = call->state;
    if (contender->written_revision == 0 ||
        (contender->is_overwritten && contender->lineup.has_found)) {
        read_own_key(call);
    } else {
        give_up_as_expired(call);
    }
}

/*
 * A call that has found its key in place first writes it, so that it can undo it. The write
 * requires that the predecessor still exists, which proves that nobody holds the lock with this
 * key.
 */
static void wait_for_predecessor(struct etcd_call *call)
{
    struct contender *contender = call->state;
    struct lineup *lineup = &contender->lineup;
    if (contender->written_revision != 0) {
        lineup_watch(lineup, call, lineup->found.key, lineup->revision, take_change);
        return;
    }
    struct command put = rewrite_of(contender);
    put.fence = lineup->found.key;
    put.fence_created = lineup->found.created_revision;
    ask_write(call, &put, UNDO_NOTE, finish_marked_put);
}

/* Takes the next step after each read of the queue. `has_found` means that an older key exists. */
static void decide(struct etcd_call *call)
{
    struct contender *contender = call->state;
    const struct lineup *lineup = &contender->lineup;
    if (lineup->own_modified == 0) {
        miss_own_key(call);
        return;
    }
    const struct command put = rewrite_of(contender);
    contender->is_overwritten = lineup->own_modified != contender->written_revision;
    if (lineup->has_found) {
        wait_for_predecessor(call);
    } else if (contender->is_overwritten) { // an earlier call may hold the lock
        ask_write(call, &put, UNDO_NONE, finish_last_put);
    } else {
        succeed(call);
    }
}

/* ---- joining the queue ---- */

static void
finish_get(struct etcd_call *call, void *context, const struct response *response)
{
    struct contender *contender = context;
    struct lineup *lineup = &contender->lineup;
    if (!lineup_check(lineup, call, response)) {
        return;
    }
    bool exists = response->result.status == CS_OK;
    contender->written_revision = 0;
    lineup->own_created = exists ? response->result.created_revision : 0;
    if (exists) {
        lineup_read(lineup, call, REQUEST_LINEARIZABLE, decide);
    } else {
        const struct command put = put_of(contender);
        ask_write(call, &put, UNDO_NOTE, finish_marked_put);
    }
}

/* The result only chooses the next step, which checks it, so it may be stale (K16). */
static void read_own_key(struct etcd_call *call)
{
    struct contender *contender = call->state;
    struct request request = {
        .command.op = {.number = OP_HEAD, .key = contender->lineup.own_key},
        .consistency = REQUEST_LOCAL};
    (void)call_ask(call, &request, finish_get, contender);
}

static void
finish_grant(struct etcd_call *call, void *context, const struct response *response)
{
    struct contender *contender = context;
    note_outcome(call, response);
    if (lineup_check(&contender->lineup, call, response)) {
        read_own_key(call);
    }
}

/* Builds NAME/LEASE in hexadecimal, as etcd's clients do. Go formats a negative id with a sign. */
static void name_own_key(struct contender *contender, struct arena *arena)
{
    enum { ID_BYTES = sizeof "-8000000000000000" };
    struct cs_view prefix = contender->lineup.prefix;
    uint64_t id = (uint64_t)contender->lease;
    char *key = arena_alloc(arena, prefix.bytes + ID_BYTES);
    memcpy(key, prefix.data, prefix.bytes);
    int bytes =
        snprintf(key + prefix.bytes, ID_BYTES, "%s%llx", contender->lease < 0 ? "-" : "",
                 (unsigned long long)(contender->lease < 0 ? 0 - id : id));
    contender->lineup.own_key = view_of(key, prefix.bytes + (size_t)bytes);
}

static void join(struct etcd_call *call, ProtobufCBinaryData name, int64_t lease)
{
    struct contender *contender = call->state;
    if (!lineup_init(&contender->lineup, call, name)) {
        return;
    }
    contender->lineup.fail = give_up;
    contender->name = name;
    contender->lease = lease != 0 ? lease : (int64_t)(entropy_draw_u64() >> 1 | 1);
    contender->undo_id = atomic_fetch_add(&call->etcd->last_undo_id, 1) + 1;
    name_own_key(contender, &call->arena);
    if (lease != 0) {
        read_own_key(call);
        return;
    }
    const struct command grant = {.op = {.number = OP_LEASE_GRANT,
                                         .amount = DEFAULT_TTL_MS,
                                         .lease = (uint64_t)contender->lease}};
    ask_write(call, &grant, UNDO_NOTE, finish_grant);
}

static void receive_lock(struct etcd_call *call, const ProtobufCMessage *message)
{
    struct contender *contender = call->state;
    contender->is_campaign = message->descriptor == &pb__campaign_request__descriptor;
    if (contender->is_campaign) {
        const Pb__CampaignRequest *campaign = (const Pb__CampaignRequest *)message;
        contender->value = message_view(campaign->value);
        join(call, campaign->name, campaign->lease);
    } else {
        const Pb__LockRequest *lock = (const Pb__LockRequest *)message;
        join(call, lock->name, lock->lease);
    }
}

const struct etcd_handler etcd_lock_handler = {.state_bytes = sizeof(struct contender),
                                               .receive = receive_lock,
                                               .close = close_contender};
