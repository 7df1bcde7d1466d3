#include "paxos/core.h"

/*
 * Rivals: processes that have a contact's incarnation, but not the boot number that this node knows
 * (G5). A rival is the member after a restart or a move, or it runs on a clone of the directory.
 * It becomes the member only by responding at the member's address.
 */

enum {
    RIVAL_ALIVE_MS = 2 * HELLO_OPEN_MS
}; // a process sends Hello at least twice in this time

bool rivals_is_one(const struct paxos_core *core,
                   uint32_t seat,
                   struct paxos_id incarnation,
                   uint64_t boot)
{
    uint64_t known = core->peers[seat].seen.boot;
    return known != 0 && boot != known && core->config_is_durable &&
           config_lists(known_members_at(core, seat), seat, incarnation);
}

static bool has_rival(const struct paxos_core *core, uint32_t seat)
{
    const struct rival *rival = &core->peers[seat].rival;
    return core->now_ms < rival->until_ms &&
           rivals_is_one(core, seat, rival->hello.incarnation, rival->hello.boot);
}

void rivals_greet(struct paxos_core *core, uint32_t seat)
{
    struct rival *rival = &core->peers[seat].rival;
    // A stale rival at this address then halts before its response can raise the watermark (G2).
    if (has_rival(core, seat)) {
        (void)gate_answer(core, &rival->hello, seat);
    }
    gate_send_hello(core, seat);
    rival->greet_again_ms = core->now_ms + core->settings.resend_ms;
}

/* True if the member has replied to a heartbeat that was sent after the rival's first Hello. */
static bool runs_beside_member(const struct paxos_core *core, uint32_t seat)
{
    const struct peer *peer = &core->peers[seat];
    return peer->has_replied && peer->reply.gated == 0 &&
           peer->reply.round > peer->rival.round;
}

/* One rival at a time is observed. */
static void receive_hello(struct paxos_core *core, const struct paxos_hello *hello)
{
    uint32_t seat = hello->author;
    struct peer *peer = &core->peers[seat];
    struct rival *rival = &peer->rival;
    if (!has_rival(core, seat)) {
        rival->hello = *hello;
        rival->round = core->election.round;
    }
    bool is_observed = rival->hello.nonce == hello->nonce;
    if (is_observed && runs_beside_member(core, seat)) {
        gate_answer(core, hello, seat)->twin_nonce = peer->nonce | 1;
        rivals_note_clone(core, seat);
        rival->until_ms = 0;
        return;
    }
    if (is_observed) {
        rival->until_ms = core->now_ms + RIVAL_ALIVE_MS;
    }
    (void)gate_answer(core, hello, seat);
    if (hello->boot > peer->seen.boot) {
        gate_send_hello(core, seat);
        rival->greet_again_ms = core->now_ms + core->settings.resend_ms;
    }
}

/* Only the process at the address that this node dials can send its nonce back directly. */
static bool responds_at_address(const struct paxos_core *core,
                                const struct paxos_message *message)
{
    const struct paxos_hello_reply *reply = &message->hello_reply;
    return message->type == PAXOS_HELLO_REPLY && reply->author == message->from &&
           reply->about == core->settings.seat &&
           reply->about_nonce == core->settings.nonce;
}

bool rivals_admit(struct paxos_core *core, const struct paxos_message *message)
{
    uint32_t seat = message->from;
    struct peer *peer = &core->peers[seat];
    if (!rivals_is_one(core, seat, message->from_incarnation, message->boot) ||
        (message->type == PAXOS_ROSTER && paxos_is_reply(message))) {
        return true;
    }
    bool is_later = message->boot > peer->seen.boot;
    if (responds_at_address(core, message)) {
        if (is_later) {
            gate_note(core, seat, (struct paxos_watermark){.boot = message->boot});
            peer->heard_ms = core->now_ms;
        }
        return true;
    }
    if (message->type == PAXOS_HELLO && message->hello.author == seat &&
        message->hello.relayed == 0) {
        receive_hello(core, &message->hello);
    } else if (is_later && core->now_ms >= peer->rival.greet_again_ms &&
               seat != core->settings.seat) {
        rivals_greet(core, seat);
    }
    // A restarted node asks for its lost slots at once, and the request changes nothing here.
    return is_later && message->type == PAXOS_FETCH && ballot_is_none(message->ballot);
}

void rivals_note_clone(struct paxos_core *core, uint32_t seat)
{
    core->peers[seat].rival.is_clone = true;
    core->peers[seat].rival.clone_ms = core->now_ms;
}

void rivals_note_copy(struct paxos_core *core, const struct paxos_message *message)
{
    struct peer *peer = &core->peers[message->from];
    struct rival *rival = &peer->rival;
    if (core->now_ms >= rival->copy_until_ms) {
        rival->copy_since_ms = core->now_ms;
    }
    rival->copy_until_ms = core->now_ms + RIVAL_ALIVE_MS;
    if (message->roster.name == config_complete(core).name[message->from] &&
        !config_lists(known_members_at(core, message->from), message->from,
                      message->from_incarnation) &&
        peer->has_replied && peer->heard_ms > rival->copy_since_ms + RIVAL_ALIVE_MS) {
        rivals_note_clone(core, message->from);
    }
}

/* The time before the first step does not count: the node was not listening. */
static bool is_silent(const struct paxos_core *core, uint32_t seat)
{
    uint64_t heard_ms = core->peers[seat].heard_ms;
    uint64_t since_ms = heard_ms > core->started_ms ? heard_ms : core->started_ms;
    return core->now_ms >= since_ms + MEMBER_SILENT_MS;
}

/* True if other voters are heard, and with this node they are a quorum. */
static bool hears_quorum(const struct paxos_core *core)
{
    uint32_t voters = known_members_voters(core);
    uint32_t own = 1u << core->settings.seat;
    uint32_t heard = own;
    for (uint32_t seat = 0; seat < core->seat_count; seat++) {
        heard |= (uint32_t)!is_silent(core, seat) << seat;
    }
    return voters != own && quorum_accepts(voters, heard);
}

bool paxos_trusts_roster(const struct paxos_core *core,
                         const struct paxos_message *message)
{
    uint32_t seat = message->from;
    if (message->roster.is_reply != 0) {
        return true;
    }
    if (config_lists(known_members_at(core, seat), seat, message->from_incarnation)) {
        return !rivals_is_one(core, seat, message->from_incarnation, message->boot);
    }
    // Any later Config of this cluster is known to a voter of each quorum (Z4).
    return !core->is_start_durable || core->config.is_guest != 0 || !hears_quorum(core);
}

/* ---- moves (Z9) ---- */

struct paxos_move paxos_move_of(const struct paxos_core *core, uint32_t seat)
{
    uint32_t voters = known_members_voters(core);
    uint32_t absent = ~(known_members_answering(core) | 1u << core->settings.seat);
    // A long stall time keeps peers answering. Those that stopped together with a silent member
    // were heard at most one Hello later.
    for (uint32_t peer = 0; peer < core->seat_count; peer++) {
        uint64_t gone_ms = core->peers[peer].heard_ms + MEMBER_SILENT_MS - HELLO_OPEN_MS;
        absent |= (uint32_t)(peer != core->settings.seat && core->now_ms >= gone_ms)
                  << peer;
    }
    return (struct paxos_move){
        .is_silent = is_silent(core, seat),
        .is_minority = !mask_has(voters, seat) || !quorum_accepts(voters, absent),
    };
}

bool paxos_has_other_quorum(const struct paxos_core *core,
                            const struct paxos_message *message)
{
    uint32_t heard = message->roster.answering | 1u << message->from;
    return ballot_less(core->promised, message->ballot) ||
           (message->roster.answering != 0 &&
            quorum_accepts(known_members_voters(core), heard));
}

bool paxos_is_reply(const struct paxos_message *message)
{
    const struct paxos_hello_reply *reply = &message->hello_reply;
    if (message->type == PAXOS_HELLO_REPLY) {
        return reply->twin_nonce != 0 && reply->author == message->from &&
               reply->about == message->to;
    }
    return message->type == PAXOS_ROSTER && message->roster.is_reply != 0;
}
