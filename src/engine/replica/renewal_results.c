/*
 * renewal_results.c - the leader sends the results on which locks depend to a follower that may not
 * apply them (T6).
 *
 * A follower whose disk is slow, full or stuck gets its entries late or never. Without a response,
 * its clients would give up leases that the cluster has renewed, and it could not delete the key of
 * a failed Lock call (K12).
 *
 * With boot 0, which no process has, the same frame carries the notes of the services.
 */
#include "base/level.h"
#include "engine/kv/txn/renewal.h"
#include "engine/paxos/member_health.h"
#include "engine/replica/internal.h"
#include "protocol/wire/client_response.h"

static bool needs_result(const struct replica *replica,
                         const struct command_origin *origin)
{
    if (replica->view.role != PAXOS_LEADER || origin->member_index >= PAXOS_MEMBERS_MAX ||
        origin->member_index == replica->settings.core.member_index ||
        !mask_has(replica->view.members, origin->member_index)) {
        return false;
    }
    return paxos_member_of(replica->core, origin->member_index).boot == origin->boot &&
           !paxos_will_apply(replica->core, origin->member_index, replica->applied + 1);
}

void renewal_results_maybe_send(struct replica *replica, const struct slot_run *run)
{
    const struct response *response = &run->response;
    // A put that has a lease is logged as a transaction.
    if (run->command->op.number == OP_PUT || response->is_replay ||
        !needs_result(replica, run->origin) ||
        !(kv_only_renews(replica->kv, run->command) ||
          kv_may_concern_waiter(replica->kv, run->command))) {
        return;
    }
    struct cs_buffer result = {};
    key_result_pack(&result, &response->result);
    buffer_append(&result, response->results.data, response->results.bytes);
    const struct wire_renewed renewed = {
        .from = replica->settings.core.member_index,
        .to = run->origin->member_index,
        .cluster_id = paxos_config_of(replica->core)->cluster_id,
        .boot = run->origin->boot,
        .request_id = run->origin->request_id,
        .revision = kv_revision(replica->kv),
        .branch = response->trace.branch,
        .result = view_of_buffer(&result),
    };
    if (result.bytes <= WIRE_RESULT_BYTES_MAX) {
        wire_pack_renewed(&replica->output.frame, &renewed);
        output_send_frame(replica, renewed.to);
    }
    buffer_fini(&result);
}

/*
 * Sends a message from this node's service to a peer's, such as a health report or a query of
 * `consens top`. It bypasses the log, so it needs no quorum, and may be lost. False: not sent.
 */
bool replica_send_note(struct replica *replica, const struct peer_note *note)
{
    if (replica->halt != PAXOS_HALT_NONE ||
        !mask_has(replica->view.peers, note->member_index)) {
        return false;
    }
    const struct wire_renewed frame = {
        .from = replica->settings.core.member_index,
        .to = note->member_index,
        .cluster_id = paxos_config_of(replica->core)->cluster_id,
        .request_id = note->id,
        .branch = note->is_answer,
        .result = note->body,
    };
    wire_pack_renewed(&replica->output.frame, &frame);
    output_send_frame(replica, note->member_index);
    return true;
}

static bool has_results(struct cs_view rest)
{
    struct key_result result;
    while (rest.bytes > 0) {
        if (!key_result_take(&rest, &result)) {
            return false;
        }
    }
    return true;
}

void renewal_results_receive(struct replica *replica, const struct wire_renewed *renewed)
{
    if (renewed->boot == 0 && replica->observer.note_received != nullptr) {
        const struct peer_note note = {renewed->from, renewed->request_id,
                                       renewed->branch != 0, renewed->result};
        replica->observer.note_received(replica->observer.context, &note);
        return;
    }
    const struct write_item *item =
        inflight_find(&replica->inflight, renewed->request_id);
    if (renewed->boot != replica->settings.core.boot || item == nullptr) {
        return; // meant for an earlier run, or the request has ended
    }
    const struct command command = write_item_command(item);
    struct response response = {.revision = renewed->revision,
                                .trace.branch = (uint8_t)renewed->branch};
    struct cs_view rest = renewed->result;
    const struct replica_observer *observer = &replica->observer;
    if (!key_result_take(&rest, &response.result) || !has_results(rest) ||
        renewed->branch > LIMIT_CASES) {
        replica->stats.frames_dropped++;
    } else if (response.result.status == CS_OK && kv_only_renews(replica->kv, &command)) {
        response.results = rest;
        observer->command_applied(observer->context, &command, &response,
                                  renewed->request_id);
    } else {
        observer->leader_applied(observer->context, renewed->request_id,
                                 &response.result);
    }
}
