#include "engine/service/admin/member_changes.h"

#include "base/text.h"
#include "engine/paxos/member.h"
#include "engine/service/admin/orders.h"
#include "engine/service/members/advice.h"
#include "engine/service/members/member_set.h"
#include "engine/service/members/unavailability.h"

static const char *name_of(const struct waiter *waiter)
{
    return (const char *)waiter->key.data;
}

/* A name with a NUL byte must not pass for the member that it begins with. */
static bool is_name(struct cs_view name)
{
    return name.bytes < MEMBER_NAME_BYTES && text_is_graphic(name, "");
}

/* ---- verdicts ---- */

static void finish_done(struct member_changes *changes, struct waiter *waiter)
{
    struct error text = {};
    error_add(&text, "%s is %s", name_of(waiter),
              waiter->operation == OP_MEMBER_REMOVE    ? "no longer a member"
              : waiter->operation == OP_MEMBER_PROMOTE ? "a voter"
                                                       : "a replica, without a vote");
    responder_finish_text(changes->responder, waiter, CS_OK, text.text);
}

static void finish_unknown_name(struct member_changes *changes, struct waiter *waiter)
{
    responder_finish_text(changes->responder, waiter, CS_NOT_FOUND, "");
}

static void add_refusal(const struct replica *replica,
                        const struct waiter *waiter,
                        const struct paxos_change *change,
                        struct error *out)
{
    const char *about = replica_name(replica, change->about);
    const struct health_message *words = health_message_of(change->problem);
    error_add(out, "%s cannot be %s: ", name_of(waiter),
              waiter->operation == OP_MEMBER_REMOVE    ? "removed"
              : waiter->operation == OP_MEMBER_PROMOTE ? "promoted"
                                                       : "demoted");
    if (change->verdict == PAXOS_VERDICT_LAST) {
        error_add(out, "it is the only voter. Promote another member first");
    } else if (change->verdict == PAXOS_VERDICT_DOWN) {
        error_add(out,
                  "the voter %s %s, so the cluster needs every working voter. %s, or "
                  "remove that node first",
                  about, words->state, words->remedy);
    } else if (change->verdict == PAXOS_VERDICT_BEHIND) {
        error_add(out, "it %s. %s", words->state, words->remedy);
    } else {
        error_add(out,
                  "it cannot exchange messages with the voter %s, which an election may "
                  "need. Check the peer addresses of both, and the network",
                  about);
    }
    error_add(out, ". Nothing was changed");
}

void member_changes_take_verdict(struct member_changes *changes,
                                 const struct paxos_change *change)
{
    struct waiter *waiter = changes->waiting.first;
    if (waiter == nullptr || waiter->id != change->id) {
        return;
    }
    changes->ask_at_ms = 0;
    // To the leader, the removal of a name that it does not know is done.
    bool was_absent =
        waiter->operation == OP_MEMBER_REMOVE && waiter->target == NO_MEMBER;
    if (change->verdict == PAXOS_VERDICT_UNKNOWN ||
        (change->verdict == PAXOS_VERDICT_DONE && was_absent)) {
        finish_unknown_name(changes, waiter);
    } else if (change->verdict == PAXOS_VERDICT_DONE) {
        finish_done(changes, waiter);
    } else {
        struct error text = {};
        add_refusal(changes->replica, waiter, change, &text);
        responder_finish_text(changes->responder, waiter, CS_CHANGE_REFUSED, text.text);
    }
}

void member_changes_note_removed(struct member_changes *changes)
{
    struct waiter *next = changes->waiting.first;
    while (next != nullptr) {
        struct waiter *waiter = next;
        next = waiter->list_next;
        if (waiter->operation == OP_MEMBER_REMOVE &&
            strcmp(name_of(waiter), replica_own_name(changes->replica)) == 0) {
            finish_done(changes, waiter);
        }
    }
}

/* ---- requests that cannot succeed ---- */

static void end_hopeless(struct member_changes *changes)
{
    enum cs_status obstacle = unavailability_status(
        unavailability_find(changes->replica, UNAVAILABILITY_HOPELESS));
    struct waiter *waiter = nullptr;
    while (obstacle != CS_OK && (waiter = changes->waiting.first) != nullptr) {
        responder_finish_error(changes->responder, waiter,
                               waiter->state == WAITER_CHANGING ? CS_UNKNOWN : obstacle);
    }
}

/* ---- asking the leader ---- */

void member_changes_add(struct member_changes *changes,
                        const struct requester *from,
                        const struct request *request)
{
    struct cs_view name = request->command.op.key;
    struct waiter *waiter = responder_await(changes->responder, from, request);
    if (waiter == nullptr) {
        return;
    }
    waiter->state = WAITER_CHANGE_QUEUED;
    if (!is_name(name)) {
        finish_unknown_name(changes, waiter);
        return;
    }
    // A node that was started with PORT is named after its numeric address.
    size_t skipped = 0;
    if (view_begins_with(name, view_of_text("localhost:"))) {
        skipped = strlen("localhost");
        buffer_append(&waiter->key, "127.0.0.1", strlen("127.0.0.1"));
    }
    buffer_append(&waiter->key, name.data + skipped, name.bytes - skipped);
    waiter->target = member_set_find(changes->replica, view_of_buffer(&waiter->key));
    buffer_append(&waiter->key, "", 1);
    waiter_list_push(&changes->waiting, waiter);
}

/* The leader ignores the requests of a node that it has not admitted. */
static bool can_ask(const struct replica *replica)
{
    const struct paxos_view *view = replica_view(replica);
    return view->leader_index != NO_MEMBER &&
           paxos_config_of(replica_core(replica))->is_joining == 0;
}

static void ask(struct member_changes *changes, struct waiter *waiter)
{
    const struct paxos_change change = {
        .id = waiter->id,
        .name = member_name_digest(name_of(waiter)),
        .kind = waiter->operation == OP_MEMBER_REMOVE    ? PAXOS_CHANGE_REMOVE
                : waiter->operation == OP_MEMBER_PROMOTE ? PAXOS_CHANGE_PROMOTE
                                                         : PAXOS_CHANGE_DEMOTE,
    };
    if (waiter->target == NO_MEMBER) {
        waiter->target = member_set_find(changes->replica, view_of_text(name_of(waiter)));
    }
    waiter->state = WAITER_CHANGING;
    replica_change(changes->replica, &change); // the verdict may end the waiter
}

void member_changes_flush(struct member_changes *changes)
{
    uint64_t now_ms = replica_now_ms(changes->replica);
    if (changes->waiting.first == nullptr) {
        return;
    }
    end_hopeless(changes);
    if (changes->waiting.first != nullptr && now_ms >= changes->ask_at_ms) {
        changes->ask_at_ms = now_ms + REPLICA_ASK_AGAIN_MS;
        if (can_ask(changes->replica) &&
            orders_may_send(changes->responder, changes->waiting.first)) {
            ask(changes, changes->waiting.first);
        }
    }
}

uint64_t member_changes_next_ms(const struct member_changes *changes)
{
    uint64_t now_ms = replica_now_ms(changes->replica);
    if (changes->waiting.first == nullptr) {
        return UINT64_MAX;
    }
    return changes->ask_at_ms > now_ms ? changes->ask_at_ms : now_ms;
}
