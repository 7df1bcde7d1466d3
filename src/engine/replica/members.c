/*
 * members.c - the address book, and the routes that follow from it (Z9).
 *
 * The core knows a member by the digest of its name and by its incarnation. The member info gives
 * these a name and addresses. The process that responds at a member's address is taken for that
 * member (G5), so a stated address is only tried, and enters the address book once the member takes
 * part from there.
 */
#include "base/check.h"
#include "engine/replica/internal.h"
#include "protocol/wire/reader.h"

#include <stdio.h>

enum {
    FAREWELL_MS = 3000, // a removed node is told so at its address (Z7)
    TRIAL_MS = 3000,    // for a lookup, a handshake and the first responses
    TRIAL_PAUSE_MS =
        1000, // the stored address is dialed before the same process is tried again
    OUTAGE_MS =
        3000, // members that stopped together start within this time of each other
    REFUSAL_MS = 3000, // a process states its address at least once a second
};

void members_init(struct replica *replica)
{
    struct paxos_settings *core = &replica->settings.core;
    struct address_book *address_book = &replica->members.address_book;
    *address_book = *replica->settings.address_book;
    replica->settings.address_book = address_book;
    address_book->own_index = core->member_index;
    address_book->infos[core->member_index].incarnation = core->incarnation;
    address_book->infos[core->member_index].boot = core->boot;
    replica->members.first_address_book = *address_book;
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        if (core->names[member] == 0 && address_book->infos[member].name[0] != '\0') {
            core->names[member] = member_name_digest(address_book->infos[member].name);
        }
    }
}

void members_fini(struct members *members)
{
    buffer_fini(&members->infos);
}

/* ---- member info ---- */

static bool has_name(const struct member_info *info, uint64_t name)
{
    return info->name[0] != '\0' && member_name_digest(info->name) == name;
}

/* True if the directory that the route leads to has written this info. */
static bool is_authentic(const struct member_info *info, const struct paxos_route *route)
{
    return !id_is_none(route->incarnation) &&
           id_equal(info->incarnation, route->incarnation) && has_name(info, route->name);
}

/* The settings may name a relay, so their address stays unless the member's info is newer. */
static const char *choose_address(const struct address_book *address_book,
                                  uint32_t member,
                                  const struct member_info *info)
{
    const struct member_info *previous = &address_book->infos[member];
    if (strcmp(previous->name, info->name) != 0 ||
        address_book->dialed[member][0] == '\0') {
        return info->peer;
    }
    bool is_news = id_is_none(previous->incarnation)
                       ? info->has_joined || address_book->listed[member][0] == '\0'
                       : strcmp(previous->peer, info->peer) != 0;
    return is_news && info->peer[0] != '\0' ? info->peer : address_book->dialed[member];
}

static void
put_info(struct members *members, uint32_t member, const struct member_info *info)
{
    struct address_book *address_book = &members->address_book;
    memmove(address_book->dialed[member], choose_address(address_book, member, info),
            MEMBER_ADDRESS_BYTES);
    if (strcmp(address_book->infos[member].name, info->name) != 0) {
        memset(address_book->listed[member], 0, MEMBER_ADDRESS_BYTES);
    }
    address_book->infos[member] = *info;
    members->is_stored = false;
}

/* ---- moves ---- */

static bool is_on_trial(const struct contact *contact)
{
    return contact->trial.info.name[0] != '\0';
}

bool members_is_on_trial(const struct replica *replica, uint32_t member)
{
    return is_on_trial(&replica->members.contacts[member]);
}

static void end_trial(struct trial *trial, uint64_t now_ms)
{
    trial->info.name[0] = '\0';
    trial->until_ms = now_ms + TRIAL_PAUSE_MS;
}

/* A trial that rests on the member's silence ends with that silence. */
static bool
may_try(const struct replica *replica, uint32_t member, enum trial_ground ground)
{
    struct paxos_move move = paxos_move_of(replica->core, member);
    return ground == TRIAL_KNOWN ||
           (move.is_silent && (move.is_minority || ground == TRIAL_PROVEN));
}

/* Returns true if the member's address may have changed. */
static bool review_trial(struct replica *replica, uint32_t member_index)
{
    struct contact *contact = &replica->members.contacts[member_index];
    struct trial *trial = &contact->trial;
    if (!is_on_trial(contact)) {
        return false;
    }
    struct paxos_member member = paxos_member_of(replica->core, member_index);
    bool is_member = id_equal(trial->info.incarnation, contact->directory);
    bool is_there = is_member && member.boot == trial->info.boot;
    if (is_there && member.is_answering) {
        trial->until_ms = replica->now_ms + TRIAL_MS;
        if (member.is_recovering) {
            return false;
        }
        put_info(&replica->members, member_index, &trial->info);
    } else if (is_member && replica->now_ms < trial->until_ms &&
               (is_there || may_try(replica, member_index, trial->ground))) {
        return false;
    }
    end_trial(trial, replica->now_ms);
    return true;
}

struct claim { // the first info of a Config message, and its evidence
    const struct member_info *info;
    uint64_t stopped_boot; // of its directory's last run, if that ended cleanly; or 0
    bool has_other_quorum;
};

static bool has_stopped_cleanly(const struct replica *replica,
                                uint32_t member,
                                const struct claim *claim)
{
    return claim->stopped_boot != 0 &&
           claim->stopped_boot >= paxos_member_of(replica->core, member).boot &&
           claim->stopped_boot == replica->members.address_book.infos[member].boot;
}

static enum trial_ground
find_ground(const struct replica *replica, uint32_t member, const struct claim *claim)
{
    const struct address_book *address_book = &replica->members.address_book;
    const char *dialed = address_book->dialed[member];
    uint64_t boot = paxos_member_of(replica->core, member).boot;
    if (claim->info->boot == boot || dialed[0] == '\0' ||
        strcmp(choose_address(address_book, member, claim->info), dialed) == 0) {
        return TRIAL_KNOWN;
    }
    const char *told = peer_addresses_told(replica, member);
    bool is_last_run = has_stopped_cleanly(replica, member, claim);
    bool is_listed = strcmp(claim->info->peer, address_book->listed[member]) == 0 ||
                     (told != nullptr && strcmp(claim->info->peer, told) == 0);
    return is_last_run || is_listed ? TRIAL_PROVEN : TRIAL_SILENT;
}

static bool is_warranted(struct replica *replica,
                         uint32_t member,
                         const struct claim *claim,
                         enum trial_ground ground)
{
    struct contact *contact = &replica->members.contacts[member];
    if (!paxos_move_of(replica->core, member).is_minority) {
        contact->outage_until_ms = replica->now_ms + OUTAGE_MS;
    }
    bool is_doubtful =
        claim->has_other_quorum || replica->now_ms < contact->outage_until_ms;
    return may_try(replica, member, ground) && !(ground == TRIAL_SILENT && is_doubtful);
}

/*
 * The address that an unconfirmed process states says nothing about the one from which it calls
 * (G9).
 */
static bool
may_call_back(struct replica *replica, uint32_t member, const struct claim *claim)
{
    return claim->info->boot > paxos_member_of(replica->core, member).boot &&
           is_warranted(replica, member, claim,
                        has_stopped_cleanly(replica, member, claim) ? TRIAL_PROVEN
                                                                    : TRIAL_SILENT);
}

/* Returns true if a trial begins. Its info has no boot number until a process there states one. */
static bool maybe_try_told(struct replica *replica, uint32_t member)
{
    struct contact *contact = &replica->members.contacts[member];
    const char *told = peer_addresses_told(replica, member);
    if (told == nullptr || is_on_trial(contact) || contact->route.is_applicant ||
        replica->now_ms < contact->trial.until_ms) {
        return false;
    }
    struct member_info info = replica->members.address_book.infos[member];
    memcpy(info.peer, told, MEMBER_ADDRESS_BYTES);
    info.incarnation = contact->directory;
    info.boot = 0;
    contact->trial = (struct trial){info, TRIAL_PROVEN, replica->now_ms + TRIAL_MS};
    return true;
}

/* A refused address matters to the operator only while the member is silent. */
static void
note_refusal(struct replica *replica, uint32_t member, const struct member_info *info)
{
    struct address_refusal *refusal = &replica->members.contacts[member].refusal;
    uint64_t now_ms = replica->now_ms;
    if (!paxos_move_of(replica->core, member).is_silent) {
        return;
    }
    refusal->since_ms = now_ms >= refusal->until_ms ? now_ms : refusal->since_ms;
    refusal->until_ms = now_ms + REFUSAL_MS;
    memcpy(refusal->address, info->peer, MEMBER_ADDRESS_BYTES);
}

/* A process with the member's incarnation calls from an address that this node does not dial. */
static void
hear_claim(struct replica *replica, uint32_t member, const struct claim *claim)
{
    const struct address_book *address_book = &replica->members.address_book;
    struct contact *contact = &replica->members.contacts[member];
    struct trial *trial = &contact->trial;
    const struct member_info *info = claim->info;
    enum trial_ground ground = find_ground(replica, member, claim);
    if (!is_warranted(replica, member, claim, ground)) {
        note_refusal(replica, member, info);
        return;
    }
    // The stored address takes precedence over another trial.
    bool is_stored = strcmp(choose_address(address_book, member, info),
                            address_book->dialed[member]) == 0;
    bool is_free =
        is_on_trial(contact)
            ? is_stored && !paxos_member_of(replica->core, member).is_answering
            : info->boot != trial->info.boot || replica->now_ms >= trial->until_ms;
    if (is_free) {
        *trial = (struct trial){*info, ground, replica->now_ms + TRIAL_MS};
    }
}

const char *replica_refused_address(const struct replica *replica, uint32_t member)
{
    const struct address_refusal *refusal = &replica->members.contacts[member].refusal;
    bool lasts = replica->now_ms < refusal->until_ms &&
                 refusal->until_ms > refusal->since_ms + REFUSAL_MS + TRIAL_PAUSE_MS;
    return lasts && paxos_move_of(replica->core, member).is_silent ? refusal->address
                                                                   : nullptr;
}

/* ---- member info of other nodes ---- */

/* True if member info of the member's directory, from a trusted node, replaces the stored one. */
static bool
is_newer(const struct replica *replica, uint32_t member, const struct member_info *info)
{
    const struct contact *contact = &replica->members.contacts[member];
    const struct member_info *held = &replica->members.address_book.infos[member];
    if (is_on_trial(contact)) {
        return false;
    }
    if (!is_authentic(held, &contact->route)) {
        return true;
    }
    if (info->boot == paxos_member_of(replica->core, member).boot) {
        return info->boot != held->boot;
    }
    // The info may come from a stranger among clones. A learner has no vote to lose to them.
    enum trial_ground ground =
        paxos_config_of(replica->core)->is_joining != 0 ? TRIAL_PROVEN : TRIAL_SILENT;
    return info->boot > held->boot && may_try(replica, member, ground);
}

/*
 * Another cluster may use the same names. So member info that is not the member's own must come
 * from this cluster, and only fills a gap.
 */
static void offer_info(struct replica *replica,
                       uint32_t member,
                       const struct member_info *info,
                       bool is_of_cluster)
{
    // no peer may change this node's member info
    CHECK(member != replica->settings.core.member_index);
    struct members *members = &replica->members;
    struct contact *contact = &members->contacts[member];
    const struct paxos_route *route = &contact->route;
    if (route->is_applicant) {
        bool is_better =
            is_authentic(info, route) && (!is_authentic(&contact->applicant, route) ||
                                          info->boot > contact->applicant.boot);
        if (is_better) {
            contact->applicant = *info;
        }
    } else if (is_authentic(info, route)
                   ? is_newer(replica, member, info)
                   : is_of_cluster && has_name(info, route->name) &&
                         !has_name(&members->address_book.infos[member], route->name)) {
        put_info(members, member, info);
    }
}

/* The boot number in the sender's earlier info, which follows its own after a clean stop; or 0. */
static uint64_t find_stopped_boot(struct reader reader, const struct member_info *own)
{
    struct member_info info = {};
    if (!reader_end(&reader)) {
        member_info_take(&reader, &info);
    }
    return id_equal(info.incarnation, own->incarnation) ? info.boot : 0;
}

/* Returns false if the info is a claim, which the address book does not get yet. */
static bool screen_own_info(struct replica *replica,
                            const struct paxos_message *message,
                            const struct member_info *info,
                            const struct reader *rest)
{
    uint32_t member = message->from;
    struct contact *contact = &replica->members.contacts[member];
    if (id_is_none(contact->directory) ||
        !id_equal(info->incarnation, contact->directory)) {
        return true;
    }
    const struct address_book *address_book = &replica->members.address_book;
    const struct claim claim = {info, find_stopped_boot(*rest, info),
                                paxos_has_other_quorum(replica->core, message)};
    struct member_info *tried = &contact->trial.info;
    bool is_member = info->boot == paxos_member_of(replica->core, member).boot;
    if (is_on_trial(contact) && (tried->boot == 0 || is_member) &&
        strcmp(tried->peer, info->peer) == 0) {
        *tried = *info; // the member may restart during its trial
    }
    if (is_member && info->boot == address_book->infos[member].boot) {
        peer_addresses_note_call(replica, member);
    }
    bool is_trusted = paxos_trusts_config(replica->core, message);
    replica->members.sender.may_be_dialed =
        !is_trusted && may_call_back(replica, member, &claim);
    bool is_dialed =
        strcmp(choose_address(address_book, member, info), contact->address) == 0 ||
        (contact->uses_fallback && strcmp(info->peer, contact->address) == 0);
    bool is_first = !id_equal(address_book->infos[member].incarnation, info->incarnation);
    if (is_trusted &&
        (is_dialed || is_first || paxos_member_of(replica->core, member).is_answering)) {
        return true;
    }
    if (!is_dialed) {
        hear_claim(replica, member, &claim);
    } else if (is_first && strcmp(info->peer, contact->address) != 0) {
        // Without earlier info, a move looks like a relay in the settings.
        note_refusal(replica, member, info);
    }
    return false;
}

static void take_infos(struct replica *replica, const struct paxos_message *message)
{
    struct paxos_id cluster_id = paxos_latest_of(replica->core)->cluster_id;
    bool is_of_cluster = !id_is_none(cluster_id) &&
                         id_equal(message->config_message.config.cluster_id, cluster_id);
    // The address book of a clone may hold the info of other clones.
    bool may_forward = paxos_trusts_config(replica->core, message) &&
                       message->config_message.config.is_joining == 0 &&
                       !members_is_on_trial(replica, message->from);
    struct reader reader = reader_over(replica->frame.infos, true);
    for (uint32_t i = 0;
         (i == 0 || may_forward) && !reader.has_failed && !reader_end(&reader); i++) {
        struct member_info info;
        member_info_take(&reader, &info);
        // A member that was down during its MemberUpdate still states its old address (Z15).
        if (i == 0 &&
            (members_is_on_trial(replica, message->from) ||
             !paxos_member_of(replica->core, message->from).is_answering) &&
            id_equal(info.incarnation,
                     replica->members.contacts[message->from].directory)) {
            (void)learner_admission_find_update(replica, &info, info.peer);
        }
        if (i == 0 && !screen_own_info(replica, message, &info, &reader)) {
            return;
        }
        if (i > 0 && id_equal(info.incarnation, message->from_incarnation)) {
            continue; // the sender's info of its last run
        }
        for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
            if (member != replica->settings.core.member_index) {
                offer_info(replica, member, &info, is_of_cluster);
            }
        }
    }
}

struct cs_view members_pack_infos(struct replica *replica, uint32_t to)
{
    struct members *members = &replica->members;
    const struct address_book *address_book = &members->address_book;
    uint32_t mask = replica->view.peers;
    members->infos.bytes = 0;
    member_info_pack(&members->infos, &address_book->infos[address_book->own_index]);
    if (replica->settings.stopped.name[0] != '\0') {
        member_info_pack(&members->infos, &replica->settings.stopped);
        // A Config message has room for the info of each member once.
        if (mask_count(mask) == PAXOS_MEMBERS_MAX - 1) {
            mask &= mask_has(mask, to) ? ~(1u << to) : mask - 1;
        }
    }
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        if (mask_has(mask, member) && address_book->infos[member].name[0] != '\0') {
            member_info_pack(&members->infos, &address_book->infos[member]);
        }
    }
    return view_of_buffer(&members->infos);
}

/* ---- routes ---- */

/*
 * The member indexes of an empty directory follow whichever Config it hears, and that cluster may
 * end (Z10). So the addresses with which it started follow their names.
 */
static void recall_info(struct members *members, uint32_t member, uint64_t name)
{
    const struct address_book *first = &members->first_address_book;
    struct address_book *address_book = &members->address_book;
    for (uint32_t from = 0; from < PAXOS_MEMBERS_MAX; from++) {
        if (from != first->own_index && has_name(&first->infos[from], name) &&
            !has_name(&address_book->infos[member], name)) {
            address_book->infos[member] = first->infos[from];
            memcpy(address_book->dialed[member], first->dialed[from],
                   MEMBER_ADDRESS_BYTES);
            memcpy(address_book->listed[member], first->listed[from],
                   MEMBER_ADDRESS_BYTES);
            members->is_stored = false;
        }
    }
}

/* Takes the member's route from the core. Returns true if its name or address may have changed. */
static bool follow_core(struct replica *replica, uint32_t member)
{
    struct contact *contact = &replica->members.contacts[member];
    const struct paxos_route route = paxos_route_of(replica->core, member);
    if (route.name == contact->route.name &&
        route.is_applicant == contact->route.is_applicant &&
        id_equal(route.incarnation, contact->route.incarnation)) {
        bool is_over =
            contact->farewell_ms != 0 && replica->now_ms >= contact->farewell_ms;
        contact->farewell_ms = is_over ? 0 : contact->farewell_ms;
        return is_over;
    }
    contact->route = route;
    contact->uses_fallback = false;
    contact->admission = (struct paxos_trace){};
    contact->farewell_ms = route.name == 0 ? replica->now_ms + FAREWELL_MS : 0;
    const struct member_info *info = &replica->members.address_book.infos[member];
    if (route.name != 0 && !route.is_applicant && info->name[0] != '\0' &&
        !has_name(info, route.name)) {
        // it is the predecessor's
        put_info(&replica->members, member, &(struct member_info){});
    }
    if (id_is_none(paxos_config_of(replica->core)->cluster_id)) {
        recall_info(&replica->members, member, route.name);
    }
    offer_info(replica, member, &contact->applicant, false); // it may be admitted
    return true;
}

static void announce_route(struct replica *replica, uint32_t member)
{
    const struct address_book *address_book = &replica->members.address_book;
    struct contact *contact = &replica->members.contacts[member];
    const struct paxos_route *route = &contact->route;
    const struct member_info *info = &address_book->infos[member];
    const char *address = "";
    if (is_on_trial(contact)) {
        info = &contact->trial.info;
        address = choose_address(address_book, member, info);
    } else if (route->is_applicant && is_authentic(&contact->applicant, route)) {
        info = &contact->applicant;
        address = choose_address(address_book, member, info);
    } else if (has_name(info, route->name)) {
        address = contact->uses_fallback ? info->peer : address_book->dialed[member];
    }
    bool is_same = strcmp(address, contact->address) == 0 &&
                   (address[0] == '\0' || strcmp(info->name, contact->name) == 0);
    if (is_same || contact->farewell_ms != 0) {
        return;
    }
    memcpy(contact->name, info->name, sizeof contact->name);
    (void)snprintf(contact->address, sizeof contact->address, "%s", address);
    if (replica->callbacks.route != nullptr) {
        replica->callbacks.route(replica->callbacks.context, member, contact->name,
                                 address[0] != '\0' ? contact->address : nullptr);
    }
}

void members_trace(struct replica *replica, const struct paxos_trace *trace)
{
    if (trace->kind == PAXOS_TRACE_ADMITTED &&
        replica_member_info(replica, trace->peer)->name[0] == '\0') {
        replica->members.contacts[trace->peer].admission = *trace;
    } else {
        replica->callbacks.trace(replica->callbacks.context, trace);
    }
}

static void retry_admission(struct replica *replica, uint32_t member)
{
    struct contact *contact = &replica->members.contacts[member];
    const struct paxos_trace admission = contact->admission;
    if (admission.kind == PAXOS_TRACE_ADMITTED) {
        contact->admission = (struct paxos_trace){};
        members_trace(replica, &admission);
    }
}

/* True if another directory than before, or none, has this member index. */
static bool has_left(struct contact *contact)
{
    struct paxos_id before = contact->directory;
    if (!contact->route.is_applicant) {
        contact->directory = contact->route.incarnation;
    }
    return !id_is_none(before) && !id_equal(before, contact->directory);
}

/* The steps of each write and read. If a timer changes a contact in one, a later step sees that. */
static bool is_routine(const struct paxos_event *event)
{
    if (event->type == PAXOS_EVENT_MESSAGE) {
        return event->message->type == PAXOS_ACCEPT ||
               event->message->type == PAXOS_ACCEPTED;
    }
    return event->type == PAXOS_EVENT_PROPOSE || event->type == PAXOS_EVENT_READ;
}

uint32_t members_note_step(struct replica *replica, const struct paxos_event *event)
{
    struct members *members = &replica->members;
    if (!replica->has_ticked || is_routine(event)) {
        return 0;
    }
    uint32_t others =
        ((1u << PAXOS_MEMBERS_MAX) - 1u) & ~(1u << members->address_book.own_index);
    uint32_t changed = 0;
    uint32_t left = 0;
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        if (mask_has(others, member) && follow_core(replica, member)) {
            changed |= 1u << member;
            left |= (uint32_t)has_left(&members->contacts[member]) << member;
        }
        changed |= (uint32_t)review_trial(replica, member) << member;
        changed |= (uint32_t)maybe_try_told(replica, member) << member;
        changed |= (uint32_t)peer_addresses_maybe_end_fallback(replica, member) << member;
    }
    peer_addresses_note_step(replica);
    if (event->type == PAXOS_EVENT_MESSAGE && event->message->type == PAXOS_CONFIG) {
        take_infos(replica, event->message);
        changed = others;
    }
    for (uint32_t member = 0; changed >> member != 0; member++) {
        if (mask_has(changed, member)) {
            announce_route(replica, member);
            retry_admission(replica, member);
        }
    }
    // The stored address book keeps the address at which this directory last was a member (Z9).
    bool is_at_home = !replica->settings.core.has_moved ||
                      (replica->view.role >= PAXOS_FOLLOWER &&
                       paxos_config_of(replica->core)->is_joining == 0);
    if (!members->is_stored && replica->view.knows_members && is_at_home &&
        replica->callbacks.store_address_book != nullptr) {
        members->is_stored = true;
        replica->callbacks.store_address_book(replica->callbacks.context,
                                              &members->address_book);
    }
    return left;
}
