/*
 * identity.c - whose messages may count (G1, G4), when a node may vote (G2, C8), and why
 * it halts.
 */
#include "monitor/model.h"
#include "support/message_names.h"

#include <string.h>

void spec_identity_begin(struct monitor *monitor, const struct paxos_recovered *recovered)
{
    monitor->identity = (struct model_identity){0};
    for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        monitor->identity.seen[i] = recovered->watermarks[i];
        monitor->identity.boots[i] = recovered->watermarks[i].boot;
    }
    memcpy(monitor->identity.lives, recovered->lives, sizeof monitor->identity.lives);
}

bool spec_identity_votes(const struct paxos_view *view)
{
    return view->role >= PAXOS_FOLLOWER;
}

static bool is_of_seat(const struct monitor *monitor, uint32_t seat, struct paxos_id id)
{
    return seat < PAXOS_MEMBERS_MAX &&
           is_listed(spec_contact_before(monitor, seat), seat, id);
}

static void
see(struct monitor *monitor, uint32_t seat, const struct paxos_watermark *shown)
{
    struct paxos_watermark *seen = &monitor->identity.seen[seat];
    uint64_t *boot = &monitor->identity.boots[seat];
    *boot = shown->boot > *boot ? shown->boot : *boot;
    if (monitor->view.role == PAXOS_FORMING) {
        return; // who is a member is not certain yet (C8)
    }
    seen->boot = shown->boot > seen->boot ? shown->boot : seen->boot;
    seen->block = shown->block > seen->block ? shown->block : seen->block;
    seen->promised = ballot_larger(seen->promised, shown->promised);
}

/* G5: it has the seat's incarnation, but not the boot that this node knows. */
static bool
is_rival(const struct monitor *monitor, uint32_t seat, struct paxos_id id, uint64_t boot)
{
    return monitor->disk.is_formed && is_of_seat(monitor, seat, id) &&
           monitor->identity.boots[seat] != 0 && boot != monitor->identity.boots[seat];
}

/* G5: false if the message is a rival's, and does not count. */
static bool screen_rival(struct monitor *monitor, const struct paxos_message *message)
{
    const struct paxos_hello_reply *reply = &message->hello_reply;
    if (!is_rival(monitor, message->from, message->from_incarnation, message->boot)) {
        return true;
    }
    if (message->type == PAXOS_HELLO_REPLY && reply->author == message->from &&
        reply->about == monitor->settings.member_index &&
        reply->about_nonce == monitor->settings.nonce) {
        see(monitor, message->from, &(struct paxos_watermark){.boot = message->boot});
        return true;
    }
    if (message->type == PAXOS_HELLO) {
        monitor->identity.asker = monitor->identity.seen[message->from];
    }
    return message->type == PAXOS_FETCH && message->ballot.round == 0 &&
           message->boot > monitor->identity.boots[message->from];
}

/*
 * ---- Hello: the gate
 */

static bool tells_of_twin(const struct monitor *monitor)
{
    const struct paxos_effects *effects = monitor->step->effects;
    return effects->now_count > 0 && effects->messages_now[0].type == PAXOS_HELLO_REPLY &&
           effects->messages_now[0].hello_reply.clone_nonce != 0;
}

/* A Hello that a stranger relays may be dropped. */
static bool answers_hello(const struct monitor *monitor)
{
    const struct paxos_effects *effects = monitor->step->effects;
    bool answers = false;
    for (uint32_t i = 0; i < effects->now_count; i++) {
        answers = answers || effects->messages_now[i].type == PAXOS_HELLO_REPLY;
    }
    return answers;
}

static bool receive_hello(struct monitor *monitor, const struct paxos_message *message)
{
    const struct paxos_hello *hello = &message->hello;
    // From before its Config too: a disk that went back in time (C8, G4).
    bool is_ours = id_equal(hello->cluster_id, monitor->config.cluster_id) ||
                   id_is_none(hello->cluster_id);
    monitor->identity.asker = (struct paxos_watermark){0};
    // Until the Config is on disk it is not certain who is a member.
    if (monitor->disk.is_formed && is_ours &&
        (hello->relayed == 0 || answers_hello(monitor)) &&
        is_of_seat(monitor, hello->author, hello->incarnation)) {
        const struct paxos_watermark shown = {.boot = hello->boot,
                                              .block = hello->block,
                                              .promised = hello->promised};
        monitor->identity.asker = monitor->identity.seen[hello->author];
        bool is_ignored =
            is_rival(monitor, hello->author, hello->incarnation, hello->boot) &&
            (!is_of_seat(monitor, message->from, message->from_incarnation) ||
             hello->boot < monitor->identity.boots[hello->author] ||
             monitor->step->event->now_ms <
                 monitor->identity.direct_until_ms[hello->author]);
        if (is_ignored || tells_of_twin(monitor)) {
            return true;
        }
        see(monitor, hello->author, &shown);
    }
    return true;
}

/* Does the answer speak of this process, from somebody who knows it as a member? */
static bool answers_us(const struct monitor *monitor, const struct paxos_message *message)
{
    const struct paxos_hello_reply *reply = &message->hello_reply;
    return reply->about == monitor->settings.member_index &&
           reply->author != monitor->settings.member_index &&
           !id_is_none(monitor->config.cluster_id) &&
           id_equal(reply->author_cluster_id, monitor->config.cluster_id) &&
           id_equal(reply->known_incarnation, monitor->settings.incarnation) &&
           is_of_seat(monitor, monitor->settings.member_index,
                      monitor->settings.incarnation) &&
           reply->about_boot == monitor->settings.boot;
}

/* C8: the same, before there is a Config; only one from before it can tell of more. */
static bool meets_us(const struct monitor *monitor, const struct paxos_message *message)
{
    const struct paxos_hello_reply *reply = &message->hello_reply;
    return reply->about == monitor->settings.member_index &&
           reply->author != monitor->settings.member_index &&
           id_is_none(monitor->config.cluster_id) &&
           reply->about_boot == monitor->settings.boot &&
           reply->about_nonce == monitor->settings.nonce;
}

static bool receive_hello_reply(struct monitor *monitor,
                                const struct paxos_message *message)
{
    const struct paxos_hello_reply *reply = &message->hello_reply;
    // An empty learner asks before it has the Config that admits it.
    if ((answers_us(monitor, message) || meets_us(monitor, message)) &&
        reply->about_nonce == monitor->settings.nonce &&
        is_of_seat(monitor, reply->author, reply->author_incarnation)) {
        monitor->identity.hello_authors |= 1u << reply->author;
    }
    return true;
}

/* Is the boot that a peer has seen one of this disk's, and did it write so far in it? */
static bool is_own_past(const struct monitor *monitor, const struct paxos_watermark *seen)
{
    const struct paxos_life *lives = monitor->identity.lives;
    if (seen->boot < PAXOS_BOOT_RANDOM || seen->boot == monitor->settings.boot) {
        return true;
    }
    bool is_forgotten = seen->boot < lives[0].boot; // the list is full, and it was before
    for (uint32_t i = 0; i < PAXOS_LIVES_MAX; i++) {
        is_forgotten = is_forgotten ||
                       (lives[i].boot == seen->boot && seen->block <= lives[i].block);
    }
    return is_forgotten;
}

/* G2: what a peer remembers of this node is more than its disk knows. */
static bool shows_amnesia(const struct monitor *monitor,
                          const struct paxos_message *message)
{
    const struct paxos_watermark *seen = &message->hello_reply.seen;
    return seen->boot > monitor->settings.boot || seen->block > monitor->disk.block ||
           ballot_order(seen->promised, monitor->disk.promised) > 0 ||
           !is_own_past(monitor, seen);
}

/*
 * ---- forming (C8)
 */

static bool is_same_config(const struct paxos_config *left,
                           const struct paxos_config *right)
{
    bool is_same = id_equal(left->cluster_id, right->cluster_id) &&
                   left->epoch == right->epoch &&
                   left->member_count == right->member_count;
    for (uint32_t i = 0; is_same && i < left->member_count; i++) {
        is_same = left->node[i] == right->node[i] &&
                  id_equal(left->incarnation[i], right->incarnation[i]);
    }
    return is_same;
}

static bool receive_forming(struct monitor *monitor, const struct paxos_message *message)
{
    const struct paxos_form *form = &message->form;
    if (message->type == PAXOS_FORM_REPLY && monitor->settings.member_index == 0 &&
        form->nonce == monitor->settings.nonce && message->from < PAXOS_MEMBERS_MAX &&
        is_same_config(&form->config, &monitor->config) &&
        id_equal(message->from_incarnation, monitor->config.incarnation[message->from])) {
        monitor->identity.formed_seats |= 1u << message->from;
    }
    return true;
}

static void judge_first_config(struct monitor *monitor, const struct paxos_config *config)
{
    const struct paxos_event *event = monitor->step->event;
    uint32_t seat = monitor->settings.member_index;
    bool is_adopted = event->type == PAXOS_EVENT_MESSAGE &&
                      event->message->type == PAXOS_FORM && event->message->from == 0 &&
                      is_same_config(config, &event->message->form.config);
    EXPECT(monitor, RULE_C8, seat == 0 || is_adopted,
           "a first Config that did not come from the first seat");
    EXPECT(monitor, RULE_C8,
           config->epoch == 1 && config->member_count == monitor->settings.member_count &&
               id_equal(config->incarnation[seat], monitor->settings.incarnation),
           "a first Config of epoch %u, %u members, or without this node's incarnation",
           config->epoch, config->member_count);
    EXPECT(monitor, RULE_C8, config->started == 0 || monitor->settings.member_count == 1,
           "a first Config that says START");
}

static void judge_start(struct monitor *monitor)
{
    const struct paxos_event *event = monitor->step->event;
    const struct model_disk *disk = &monitor->disk;
    uint32_t others = monitor->settings.member_count - 1;
    // The first seat draws it; put back to before that, it takes it from others as they do.
    bool is_told =
        event->type == PAXOS_EVENT_MESSAGE && event->message->type == PAXOS_START &&
        event->message->form.config.started != 0 &&
        // Members of other seats may have been replaced since (Z6).
        id_equal(event->message->form.config.cluster_id, monitor->config.cluster_id) &&
        id_equal(event->message->form.config.incarnation[monitor->settings.member_index],
                 monitor->settings.incarnation);
    if (monitor->settings.member_index == 0) {
        uint32_t formed = mask_count(monitor->identity.formed_seats & ~1u);
        EXPECT(monitor, RULE_C8, is_told || (disk->is_formed && formed == others),
               "START although only %u of %u others have said that they wrote the Config",
               formed, others);
        return;
    }
    EXPECT(monitor, RULE_C8, is_told, "START that did not come from a started member");
}

static void judge_config(struct monitor *monitor)
{
    const struct paxos_config *before = &monitor->config;
    const struct paxos_config *after = monitor->step->config;
    if (memcmp(before, after, sizeof *before) == 0) {
        return;
    }
    uint32_t kind = monitor->step->effects->persist.kind;
    if (after->is_adopted < before->is_adopted) {
        struct paxos_config rest = *after;
        rest.is_adopted = before->is_adopted;
        EXPECT(monitor, RULE_M8,
               kind == PAXOS_PERSIST_CONFIG && memcmp(before, &rest, sizeof rest) == 0,
               "an adoption ends with a record of kind %u, or changes the members", kind);
        return;
    }
    bool is_first = id_is_none(before->cluster_id);
    if (before->started != 0 || (is_first && after->is_joining != 0)) {
        spec_roster_judge_config(monitor);
        return;
    }
    if (after->is_joining != before->is_joining) {
        EXPECT(monitor, RULE_M4, kind == PAXOS_PERSIST_SYNC,
               "becomes guest %u with a record of kind %u", after->is_joining, kind);
        return;
    }
    EXPECT(monitor, RULE_C8, kind == PAXOS_PERSIST_CONFIG,
           "the Config changes without a record");
    if (is_first) {
        judge_first_config(monitor, after);
    } else {
        EXPECT(monitor, RULE_C8, is_same_config(before, after),
               "a Config that was there changes");
        EXPECT(monitor, RULE_C8, after->started >= before->started,
               "START is taken back");
    }
    if (after->started > before->started && !is_first) {
        judge_start(monitor);
    }
}

/*
 * ---- whose messages count
 */

static bool is_of_member(const struct monitor *monitor,
                         const struct paxos_message *message)
{
    const struct paxos_config *config = &monitor->config;
    return !id_is_none(config->cluster_id) &&
           id_equal(message->cluster_id, config->cluster_id) &&
           message->epoch == config->epoch &&
           is_of_seat(monitor, message->from, message->from_incarnation) &&
           id_equal(message->to_incarnation, monitor->settings.incarnation) &&
           message->boot >= monitor->identity.boots[message->from];
}

bool spec_identity_receive(struct monitor *monitor, const struct paxos_message *message)
{
    if (message->type == PAXOS_CONFIG) {
        return message->from < PAXOS_MEMBERS_MAX && // of anybody but a rival (Z5)
               (message->config_message.is_reply != 0 || screen_rival(monitor, message));
    }
    if (message->to != monitor->settings.member_index || message->from == message->to) {
        return false; // for a node that once had this address
    }
    if (!screen_rival(monitor, message)) {
        return false;
    }
    if (message->type == PAXOS_HELLO) {
        return receive_hello(monitor, message);
    }
    if (message->type == PAXOS_HELLO_REPLY) {
        return receive_hello_reply(monitor, message);
    }
    if (message->type == PAXOS_FORM || message->type == PAXOS_FORM_REPLY ||
        message->type == PAXOS_START) {
        return receive_forming(monitor, message);
    }
    if (message->type == PAXOS_MEMBERS) {
        return spec_members_receive(monitor, message);
    }
    if (!is_of_member(monitor, message)) {
        return false;
    }
    if (is_rival(monitor, message->from, message->from_incarnation, message->boot)) {
        return true;
    }
    struct paxos_watermark shown = {.boot = message->boot};
    if (message->type == PAXOS_HEARTBEAT_REPLY) {
        shown.block = message->heartbeat_reply.block;
        shown.promised = message->heartbeat_reply.promised;
    }
    // Before START these messages are dropped (C8).
    if (monitor->view.role != PAXOS_FORMING) {
        see(monitor, message->from, &shown);
        monitor->identity.direct_until_ms[message->from] =
            monitor->step->event->now_ms + monitor->settings.stall_ms;
    }
    return true;
}

/*
 * ---- what came of it
 */

static void judge_not_answered(struct monitor *monitor,
                               const struct paxos_message *message)
{
    bool is_answer = message->type == PAXOS_HEARTBEAT_REPLY ||
                     message->type == PAXOS_PROMISE || message->type == PAXOS_NACK ||
                     (message->type == PAXOS_READ_REPLY && !spec_begins_leading(monitor));
    EXPECT(monitor, RULE_G1, !is_answer,
           "a message of a stranger, an old life or to another life is answered: %s",
           paxos_message_name(message->type));
}

/* G1: a message that does not count changes nothing and is not answered. */
static void judge_stranger(struct monitor *monitor)
{
    const struct paxos_effects *effects = monitor->step->effects;
    if (monitor->step->event->type != PAXOS_EVENT_MESSAGE || monitor->message != NULL) {
        return;
    }
    // Any step may end an adoption whose last step had another record. judge_config() lets that end
    // change nothing else (M8).
    bool ends_adoption = monitor->step->config->is_adopted < monitor->config.is_adopted;
    bool is_quiet = effects->persist.kind == PAXOS_PERSIST_NONE || ends_adoption;
    EXPECT(monitor, RULE_G1,
           is_quiet && !effects->serve.wanted &&
               effects->decided == monitor->view.decided,
           "a message of a stranger, an old life or to another life has an effect");
    for (uint32_t i = 0; i < effects->now_count; i++) {
        judge_not_answered(monitor, &effects->messages_now[i]);
    }
    for (uint32_t i = 0; i < effects->after_sync_count; i++) {
        judge_not_answered(monitor, &effects->messages_after_sync[i]);
    }
}

static void judge_gate(struct monitor *monitor)
{
    const struct paxos_view *before = &monitor->view;
    const struct paxos_view *after = monitor->step->view;
    if (before->role == after->role) {
        return;
    }
    EXPECT(monitor, RULE_G2, !spec_identity_votes(before) || spec_identity_votes(after),
           "the gate closes again");
    EXPECT(monitor, RULE_C8, after->role == PAXOS_FORMING || monitor->disk.is_started,
           "no longer forming without a durable START");
    if (!spec_identity_votes(before) && spec_identity_votes(after)) {
        uint32_t answers =
            monitor->identity.hello_authors | 1u << monitor->settings.member_index;
        EXPECT(monitor, RULE_G2, is_quorum(after->voters, answers),
               "the gate opens after answers of the seats %x, the voters are %x", answers,
               after->voters);
    }
}

static void judge_halt(struct monitor *monitor)
{
    const struct paxos_event *event = monitor->step->event;
    uint32_t halt = monitor->step->effects->halt;
    EXPECT(monitor, RULE_P4,
           halt != PAXOS_HALT_LOST || monitor->step->view->lost_first != 0,
           "halts for lost slots, and none are unknown");
    bool is_reply =
        event->type == PAXOS_EVENT_MESSAGE && event->message->type == PAXOS_HELLO_REPLY;
    is_reply = is_reply && monitor->message != NULL;
    if (is_reply && meets_us(monitor, event->message)) {
        bool is_rolled_back = shows_amnesia(monitor, event->message);
        EXPECT(monitor, RULE_G2,
               halt == PAXOS_HALT_WIPED || halt == PAXOS_HALT_CLONE ||
                   (halt == PAXOS_HALT_AMNESIA) == is_rolled_back,
               "without a Config it may go on only if nobody remembers more of it");
        EXPECT(monitor, RULE_G4,
               halt == PAXOS_HALT_WIPED || halt == PAXOS_HALT_AMNESIA ||
                   (halt == PAXOS_HALT_CLONE) ==
                       (event->message->hello_reply.clone_nonce != 0),
               "without a Config it may go on only if nobody hears a twin of it");
    } else if (is_reply && answers_us(monitor, event->message)) {
        const struct paxos_hello_reply *reply = &event->message->hello_reply;
        bool is_ours = reply->about_nonce == monitor->settings.nonce;
        bool is_rolled_back = shows_amnesia(monitor, event->message);
        bool must_yield = !spec_identity_votes(&monitor->view) ||
                          monitor->settings.has_moved ||
                          reply->seen.boot == monitor->settings.boot;
        EXPECT(monitor, RULE_G2,
               halt == PAXOS_HALT_AMNESIA || !is_rolled_back || !is_ours ||
                   reply->clone_nonce != 0,
               "goes on although a peer remembers a later state of it");
        EXPECT(monitor, RULE_G2, halt != PAXOS_HALT_AMNESIA || is_rolled_back,
               "halts for amnesia that nobody showed");
        EXPECT(monitor, RULE_G4,
               (halt == PAXOS_HALT_CLONE) ==
                   (is_ours && reply->clone_nonce != 0 && must_yield),
               "goes on although a peer hears a twin, or yields its place to one (G6)");
    } else if (monitor->message == NULL || monitor->message->type != PAXOS_CONFIG) {
        EXPECT(monitor, RULE_G2, halt != PAXOS_HALT_AMNESIA,
               "halts for amnesia that nobody showed");
    }
}

void spec_identity_judge(struct monitor *monitor)
{
    judge_config(monitor);
    judge_stranger(monitor);
    judge_gate(monitor);
    judge_halt(monitor);
    spec_members_judge(monitor);
}
