#include "engine/paxos/core.h"

/*
 * Unconfirmed processes have a contact's incarnation, but not the boot number that this node knows
 * (G5). Such a process is the member after a restart or a move, or it runs on a clone of the
 * directory. It becomes the member only by responding at the member's address.
 */

enum {
    UNCONFIRMED_ALIVE_MS = 2 * HELLO_OPEN_MS
}; // a process sends Hello at least twice in this time

bool unconfirmed_is_sender(const struct paxos_core *core,
                           uint32_t member,
                           struct paxos_id incarnation,
                           uint64_t boot)
{
    uint64_t known = core->peers[member].seen.boot;
    return known != 0 && boot != known && core->config_is_durable &&
           config_lists(known_members_at(core, member), member, incarnation);
}

static bool has_unconfirmed(const struct paxos_core *core, uint32_t member)
{
    const struct unconfirmed_process *unconfirmed = &core->peers[member].unconfirmed;
    return core->now_ms < unconfirmed->until_ms &&
           unconfirmed_is_sender(core, member, unconfirmed->hello.incarnation,
                                 unconfirmed->hello.boot);
}

void unconfirmed_greet(struct paxos_core *core, uint32_t member)
{
    struct unconfirmed_process *unconfirmed = &core->peers[member].unconfirmed;
    // A stale process at this address then halts before its response can raise the watermark (G2).
    if (has_unconfirmed(core, member)) {
        (void)startup_check_answer(core, &unconfirmed->hello, member);
    }
    startup_check_send_hello(core, member);
    unconfirmed->greet_again_ms = core->now_ms + core->settings.resend_ms;
}

/*
 * True if the member has replied to a heartbeat that was sent after the unconfirmed process's first
 * Hello.
 */
static bool runs_beside_member(const struct paxos_core *core, uint32_t member)
{
    const struct peer *peer = &core->peers[member];
    return peer->has_replied && peer->reply.recovering == 0 &&
           peer->reply.round > peer->unconfirmed.round;
}

/* One unconfirmed process at a time is observed. */
static void receive_hello(struct paxos_core *core, const struct paxos_hello *hello)
{
    uint32_t member = hello->author;
    struct peer *peer = &core->peers[member];
    struct unconfirmed_process *unconfirmed = &peer->unconfirmed;
    if (!has_unconfirmed(core, member)) {
        unconfirmed->hello = *hello;
        unconfirmed->round = core->election.round;
    }
    bool is_observed = unconfirmed->hello.nonce == hello->nonce;
    if (is_observed && runs_beside_member(core, member)) {
        startup_check_answer(core, hello, member)->clone_nonce = peer->nonce | 1;
        unconfirmed_note_clone(core, member);
        unconfirmed->until_ms = 0;
        return;
    }
    if (is_observed) {
        unconfirmed->until_ms = core->now_ms + UNCONFIRMED_ALIVE_MS;
    }
    (void)startup_check_answer(core, hello, member);
    if (hello->boot > peer->seen.boot) {
        startup_check_send_hello(core, member);
        unconfirmed->greet_again_ms = core->now_ms + core->settings.resend_ms;
    }
}

/* Only the process at the address that this node dials can send its nonce back directly. */
static bool responds_at_address(const struct paxos_core *core,
                                const struct paxos_message *message)
{
    const struct paxos_hello_reply *reply = &message->hello_reply;
    return message->type == PAXOS_HELLO_REPLY && reply->author == message->from &&
           reply->about == core->settings.member_index &&
           reply->about_nonce == core->settings.nonce;
}

bool unconfirmed_admit(struct paxos_core *core, const struct paxos_message *message)
{
    uint32_t member = message->from;
    struct peer *peer = &core->peers[member];
    if (!unconfirmed_is_sender(core, member, message->from_incarnation, message->boot) ||
        (message->type == PAXOS_CONFIG && paxos_is_reply(message))) {
        return true;
    }
    bool is_later = message->boot > peer->seen.boot;
    if (responds_at_address(core, message)) {
        if (is_later) {
            startup_check_note(core, member,
                               (struct paxos_watermark){.boot = message->boot});
            peer->heard_ms = core->now_ms;
        }
        return true;
    }
    if (message->type == PAXOS_HELLO && message->hello.author == member &&
        message->hello.relayed == 0) {
        receive_hello(core, &message->hello);
    } else if (is_later && core->now_ms >= peer->unconfirmed.greet_again_ms &&
               member != core->settings.member_index) {
        unconfirmed_greet(core, member);
    }
    // A restarted node asks for its lost slots at once, and the request changes nothing here.
    return is_later && message->type == PAXOS_FETCH && ballot_is_none(message->ballot);
}

void unconfirmed_note_clone(struct paxos_core *core, uint32_t member)
{
    core->peers[member].unconfirmed.is_clone = true;
    core->peers[member].unconfirmed.clone_ms = core->now_ms;
}

void unconfirmed_note_copy(struct paxos_core *core, const struct paxos_message *message)
{
    struct peer *peer = &core->peers[message->from];
    struct unconfirmed_process *unconfirmed = &peer->unconfirmed;
    if (core->now_ms >= unconfirmed->copy_until_ms) {
        unconfirmed->copy_since_ms = core->now_ms;
    }
    unconfirmed->copy_until_ms = core->now_ms + UNCONFIRMED_ALIVE_MS;
    if (message->config_message.name == config_complete(core).name[message->from] &&
        !config_lists(known_members_at(core, message->from), message->from,
                      message->from_incarnation) &&
        peer->has_replied &&
        peer->heard_ms > unconfirmed->copy_since_ms + UNCONFIRMED_ALIVE_MS) {
        unconfirmed_note_clone(core, message->from);
    }
}

/* The time before the first step does not count: the node was not listening. */
static bool is_silent(const struct paxos_core *core, uint32_t member)
{
    uint64_t heard_ms = core->peers[member].heard_ms;
    uint64_t since_ms = heard_ms > core->started_ms ? heard_ms : core->started_ms;
    return core->now_ms >= since_ms + MEMBER_SILENT_MS;
}

/* True if other voters are heard, and with this node they are a quorum. */
static bool hears_quorum(const struct paxos_core *core)
{
    uint32_t voters = known_members_voters(core);
    uint32_t own = 1u << core->settings.member_index;
    uint32_t heard = own;
    for (uint32_t member = 0; member < core->index_count; member++) {
        heard |= (uint32_t)!is_silent(core, member) << member;
    }
    return voters != own && quorum_accepts(voters, heard);
}

bool paxos_trusts_config(const struct paxos_core *core,
                         const struct paxos_message *message)
{
    uint32_t member = message->from;
    if (message->config_message.is_reply != 0) {
        return true;
    }
    if (config_lists(known_members_at(core, member), member, message->from_incarnation)) {
        return !unconfirmed_is_sender(core, member, message->from_incarnation,
                                      message->boot);
    }
    // Any later Config of this cluster is known to a voter of each quorum (Z4).
    return !core->is_start_durable || core->config.is_joining != 0 || !hears_quorum(core);
}

/* ---- moves (Z9) ---- */

struct paxos_move paxos_move_of(const struct paxos_core *core, uint32_t member)
{
    uint32_t voters = known_members_voters(core);
    uint32_t absent =
        ~(known_members_answering(core) | 1u << core->settings.member_index);
    // A long stall time keeps peers answering. Those that stopped together with a silent member
    // were heard at most one Hello later.
    for (uint32_t peer = 0; peer < core->index_count; peer++) {
        uint64_t gone_ms = core->peers[peer].heard_ms + MEMBER_SILENT_MS - HELLO_OPEN_MS;
        absent |=
            (uint32_t)(peer != core->settings.member_index && core->now_ms >= gone_ms)
            << peer;
    }
    return (struct paxos_move){
        .is_silent = is_silent(core, member),
        .is_minority = !mask_has(voters, member) || !quorum_accepts(voters, absent),
    };
}

bool paxos_has_other_quorum(const struct paxos_core *core,
                            const struct paxos_message *message)
{
    uint32_t heard = message->config_message.answering | 1u << message->from;
    return ballot_less(core->promised, message->ballot) ||
           (message->config_message.answering != 0 &&
            quorum_accepts(known_members_voters(core), heard));
}

bool paxos_is_reply(const struct paxos_message *message)
{
    const struct paxos_hello_reply *reply = &message->hello_reply;
    if (message->type == PAXOS_HELLO_REPLY) {
        return reply->clone_nonce != 0 && reply->author == message->from &&
               reply->about == message->to;
    }
    return message->type == PAXOS_CONFIG && message->config_message.is_reply != 0;
}
