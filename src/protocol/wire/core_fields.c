#include "protocol/wire/core_fields.h"

// clang-format off
// A member cannot be parenthesized. NOLINTBEGIN(bugprone-macro-parentheses)
#define MEMBER(i)      U32(form.config.node[i]), PAIR(form.config.incarnation[i])
#define NAMED(config, i) \
    U32(config.node[i]), U32(config.named[i]), PAIR(config.incarnation[i])
#define CONFIG(config) \
    PAIR(config.cluster_id), U32(config.epoch), COUNT(config.member_count), \
    FLAG(config.started), NAMED(config, 0), NAMED(config, 1), NAMED(config, 2), \
    NAMED(config, 3), NAMED(config, 4), NAMED(config, 5), NAMED(config, 6)
#define MASK(member)   U32_UP_TO(member, (1U << PAXOS_MEMBERS_MAX) - 1)
#define PROBLEM(member) U32_UP_TO(member, PAXOS_PROBLEM_DOWN)
#define CHANGES(config) \
    U32(config.generation), MASK(config.vacant), MASK(config.learners), \
    MASK(config.replicas), U64(config.founders), U64(config.name[0]), \
    U64(config.name[1]), U64(config.name[2]), U64(config.name[3]), U64(config.name[4]), \
    U64(config.name[5]), U64(config.name[6])
// NOLINTEND(bugprone-macro-parentheses)

#define OWNER struct paxos_message

static const struct field HEADER[] = {
    INDEX(from), INDEX(to), U32(epoch), PAIR(cluster_id), PAIR(from_incarnation),
    PAIR(to_incarnation), U64(boot), BALLOT(ballot),
};

static const struct field HELLO[] = {
    INDEX(hello.author), FLAG(hello.relayed), PAIR(hello.incarnation),
    PAIR(hello.cluster_id), U64(hello.boot), U64(hello.nonce), U64(hello.block),
    BALLOT(hello.promised),
};

static const struct field HELLO_REPLY[] = {
    INDEX(hello_reply.author), INDEX(hello_reply.about),
    PAIR(hello_reply.author_incarnation), PAIR(hello_reply.author_cluster_id),
    U64(hello_reply.about_boot), U64(hello_reply.about_nonce),
    U64(hello_reply.seen.boot), U64(hello_reply.seen.block),
    BALLOT(hello_reply.seen.promised), U64(hello_reply.clone_nonce),
    PAIR(hello_reply.known_incarnation),
};

static_assert(PAXOS_MEMBERS_MAX == 7, "Configs list every member");

static const struct field FORM[] = {
    PAIR(form.config.cluster_id), U32(form.config.epoch), COUNT(form.config.member_count),
    FLAG(form.config.started), MEMBER(0), MEMBER(1), MEMBER(2), MEMBER(3), MEMBER(4),
    MEMBER(5), MEMBER(6), U64(form.nonce),
};

static const struct field HEARTBEAT[] = {U64(heartbeat.round)};

static const struct field HEARTBEAT_REPLY[] = {
    U64(heartbeat_reply.round), BALLOT(heartbeat_reply.my_ballot),
    BALLOT(heartbeat_reply.leader), BALLOT(heartbeat_reply.promised),
    SLOT(heartbeat_reply.durable), SLOT(heartbeat_reply.decided),
    PAIR(heartbeat_reply.decided_chain), U64(heartbeat_reply.block),
    FLAG(heartbeat_reply.happy), FLAG(heartbeat_reply.recovering),
    U32(heartbeat_reply.disk_us), FLAG(heartbeat_reply.abstains),
};

static const struct field HEARTBEAT_REPLY_REST[] = {PROBLEM(heartbeat_reply.problem)};

static const struct field PREPARE[] = {
    SLOT(prepare.decided), BALLOT(prepare.accepted), SLOT(prepare.length),
};

static const struct field PROMISE[] = {
    BALLOT(promise.accepted), SLOT(promise.length), PAIR(promise.length_chain),
    SLOT(promise.decided), PAIR(promise.decided_chain), FLAG(promise.abstains),
};

static const struct field NACK[] = {BALLOT(nack.promised), BALLOT(nack.leader)};

static const struct field ACCEPT_SYNC[] = {
    U64(accept_sync.stream), SLOT(accept_sync.from), PAIR(accept_sync.from_chain),
    SLOT(accept_sync.sync_length), PAIR(accept_sync.sync_chain),
    SLOT(accept_sync.decided), FLAG(accept_sync.more),
};

static const struct field ACCEPT[] = {
    U64(accept.stream), U64(accept.sequence), SLOT(accept.previous),
    PAIR(accept.previous_chain), SLOT(accept.decided), U64(accept.read_round),
};

static const struct field ACCEPTED[] = {
    U64(accepted.stream), SLOT(accepted.durable), U64(accepted.read_round),
    SLOT(accepted.decided),
};

static const struct field ROUND_ACK[] = {U64(round_ack.read_round)};

// In a request, a slot other than 0 says that the sender confirms the ballot (R7).
static const struct field READ[] = {U64(read.boot), U64(read.counter), SLOT(read.slot)};

static const struct field FETCH[] = {SLOT(fetch.first), SLOT(fetch.last),
                                     FLAG(fetch.for_repair)};

static const struct field ENTRIES[] = {
    SLOT(log.from), PAIR(log.from_chain), SLOT(log.decided),
};

static const struct field OFFER[] = {SLOT(offer.slot), PAIR(offer.chain)};

static const struct field HANDOVER[] = {INDEX(handover.target)};

static const struct field MEMBERS[] = {
    CONFIG(members.config), FLAG(members.config.is_joining), U64(members.asks),
    U64(members.answers),
};

static const struct field CONFIG_MESSAGE[] = {
    CONFIG(config_message.config), CHANGES(config_message.config),
    FLAG(config_message.config.is_joining), U64(config_message.name),
    MASK(config_message.answering), FLAG(config_message.is_settled),
    FLAG(config_message.is_reply), FLAG(config_message.joins),
    FLAG(config_message.is_replica),
};

static const struct field CONFIG_MESSAGE_REST[] = {
    U32_UP_TO(config_message.ticket, PAXOS_TICKET_NAME_TAKEN),
};

static const struct field CHANGE_REPLY_REST[] = {PROBLEM(change.problem)};

static const struct field CHANGE[] = {
    U64(change.id), U64(change.name), U32(change.kind), U32(change.verdict),
    COUNT(change.about),
};

/* The rest of a Config whose generation is above 0. */
static const struct field FORM_REST[] = {CHANGES(form.config)};
static const struct field MEMBERS_REST[] = {CHANGES(members.config)};
static const struct field PROMISE_REST[] = {
    CONFIG(promise.config), CHANGES(promise.config),
};
static const struct field ACCEPT_SYNC_REST[] = {
    CONFIG(accept_sync.config), CHANGES(accept_sync.config),
};
// clang-format on

static const struct fields FIELDS_BY_TYPE[PAXOS_MESSAGE_TYPES] = {
    [PAXOS_HELLO] = FIELDS_OF(HELLO),
    [PAXOS_HELLO_REPLY] = FIELDS_OF(HELLO_REPLY),
    [PAXOS_FORM] = FIELDS_OF(FORM),
    [PAXOS_FORM_REPLY] = FIELDS_OF(FORM),
    [PAXOS_START] = FIELDS_OF(FORM),
    [PAXOS_HEARTBEAT] = FIELDS_OF(HEARTBEAT),
    [PAXOS_HEARTBEAT_REPLY] = FIELDS_OF(HEARTBEAT_REPLY),
    [PAXOS_PREPARE] = FIELDS_OF(PREPARE),
    [PAXOS_PROMISE] = FIELDS_OF(PROMISE),
    [PAXOS_NACK] = FIELDS_OF(NACK),
    [PAXOS_PREPARE_REQUEST] = {nullptr, 0},
    [PAXOS_ACCEPT_SYNC] = FIELDS_OF(ACCEPT_SYNC),
    [PAXOS_ACCEPT] = FIELDS_OF(ACCEPT),
    [PAXOS_ACCEPTED] = FIELDS_OF(ACCEPTED),
    [PAXOS_ROUND_ACK] = FIELDS_OF(ROUND_ACK),
    [PAXOS_READ] = FIELDS_OF(READ),
    [PAXOS_READ_REPLY] = FIELDS_OF(READ),
    [PAXOS_FETCH] = FIELDS_OF(FETCH),
    [PAXOS_ENTRIES] = FIELDS_OF(ENTRIES),
    [PAXOS_HANDOVER] = FIELDS_OF(HANDOVER),
    [PAXOS_MEMBERS] = FIELDS_OF(MEMBERS),
    [PAXOS_OFFER] = FIELDS_OF(OFFER),
    [PAXOS_CONFIG] = FIELDS_OF(CONFIG_MESSAGE),
    [PAXOS_CHANGE] = FIELDS_OF(CHANGE),
    [PAXOS_CHANGE_REPLY] = FIELDS_OF(CHANGE),
};

static const struct {
    struct fields fields;
    uint32_t generation_offset;
} REST_BY_TYPE[PAXOS_MESSAGE_TYPES] = {
    [PAXOS_FORM] = {FIELDS_OF(FORM_REST), AT_U32(form.config.generation)},
    [PAXOS_FORM_REPLY] = {FIELDS_OF(FORM_REST), AT_U32(form.config.generation)},
    [PAXOS_START] = {FIELDS_OF(FORM_REST), AT_U32(form.config.generation)},
    [PAXOS_MEMBERS] = {FIELDS_OF(MEMBERS_REST), AT_U32(members.config.generation)},
    [PAXOS_PROMISE] = {FIELDS_OF(PROMISE_REST), AT_U32(promise.config.generation)},
    [PAXOS_ACCEPT_SYNC] = {FIELDS_OF(ACCEPT_SYNC_REST),
                           AT_U32(accept_sync.config.generation)},
    [PAXOS_HEARTBEAT_REPLY] = {FIELDS_OF(HEARTBEAT_REPLY_REST),
                               AT_U32(heartbeat_reply.problem)},
    [PAXOS_CONFIG] = {FIELDS_OF(CONFIG_MESSAGE_REST), AT_U32(config_message.ticket)},
    [PAXOS_CHANGE_REPLY] = {FIELDS_OF(CHANGE_REPLY_REST), AT_U32(change.problem)},
};

struct fields core_fields_of_header(void)
{
    return (struct fields)FIELDS_OF(HEADER);
}

struct fields core_fields_of_type(uint32_t type)
{
    return FIELDS_BY_TYPE[type];
}

struct fields core_fields_of_change(uint32_t type)
{
    return REST_BY_TYPE[type].fields;
}

bool core_fields_has_change(const struct paxos_message *message)
{
    uint32_t generation = 0;
    if (REST_BY_TYPE[message->type].fields.count > 0) {
        size_t offset = REST_BY_TYPE[message->type].generation_offset;
        memcpy(&generation, (const uint8_t *)message + offset, sizeof generation);
    }
    return generation > 0;
}
