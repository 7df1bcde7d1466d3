#include "engine/replica/learner_admission.h"

#include "base/check.h"
#include "engine/kv/store/member_table.h"
#include "engine/replica/internal.h"
#include "protocol/wire/reader.h"

#include <stdio.h>

enum { BREAK_MS = 1000 }; // a learner calls ten times in this time

static_assert(ENTRY_NAME_BYTES_MAX + 1 == MEMBER_NAME_BYTES,
              "an entry holds a member's name");

bool learner_admission_can_judge(const struct replica *replica)
{
    return paxos_is_settled(replica->core) && replica_has_state(replica) &&
           replica->applied >= replica->view.sync_length;
}

/* The core has no route to the node itself. */
static uint64_t name_of(const struct replica *replica, uint32_t member)
{
    const struct paxos_settings *own = &replica->settings.core;
    return member == own->member_index ? own->names[member]
                                       : paxos_route_of(replica->core, member).name;
}

uint32_t learner_admission_find_index(const struct replica *replica, struct cs_view name)
{
    char text[MEMBER_NAME_BYTES] = "";
    if (name.bytes == 0 || name.bytes >= sizeof text) {
        return NO_MEMBER;
    }
    memcpy(text, name.data, name.bytes);
    uint64_t digest = member_name_digest(text);
    uint32_t member = 0;
    while (member < NO_MEMBER && !(mask_has(replica->view.members, member) &&
                                   name_of(replica, member) == digest)) {
        member++;
    }
    return member;
}

/* ---- the leader ---- */

static bool is_member(const struct replica *replica, struct cs_view name)
{
    return learner_admission_find_index(replica, name) != NO_MEMBER;
}

/* Clears the ticket of a learner that may be admitted. Returns the ticket of the reply. */
static uint32_t judge(struct replica *replica,
                      const struct member_info *info,
                      struct paxos_config_message *config_message)
{
    const struct member_table *table = kv_member_table(replica->kv);
    const struct cs_view name = view_of_text(info->name);
    const struct member_entry *named = member_table_find_name(table, name);
    const struct member_entry *entry =
        member_table_find_urls(table, view_of_text(info->peer));
    bool is_empty = id_is_none(config_message->config.cluster_id);
    bool is_listed = is_member(replica, name);
    bool is_own = named != nullptr && named == entry;
    // A stale directory may return before its member has entered itself into the table.
    if (is_own ? is_listed || entry->stage == ENTRY_CLAIMED
               : is_listed && named == nullptr && !is_empty) {
        config_message->ticket = PAXOS_TICKET_NONE;
        config_message->is_replica = is_own && entry->is_learner;
        return PAXOS_TICKET_NONE;
    }
    if (!is_own && (named != nullptr || is_listed)) {
        return PAXOS_TICKET_NAME_TAKEN;
    }
    if (entry == nullptr || entry->stage >= ENTRY_ADMITTED || !is_empty ||
        is_member(replica, entry->name)) {
        return PAXOS_TICKET_NO_ENTRY;
    }
    replica->learner_admission.claim.id = entry->id;
    memcpy(replica->learner_admission.claim.name, info->name, MEMBER_NAME_BYTES);
    return PAXOS_TICKET_NONE;
}

static void hear_applicant(struct replica *replica, struct paxos_message *message)
{
    struct paxos_config_message *config_message = &message->config_message;
    struct reader reader = reader_over(replica->frame.infos, true);
    struct member_info info;
    member_info_take(&reader, &info);
    if (!reader.has_failed && member_name_digest(info.name) == config_message->name) {
        replica->learner_admission.verdicts[message->from] = (struct ticket_verdict){
            message->from_incarnation, judge(replica, &info, config_message),
            replica->now_ms + BREAK_MS};
    }
}

/* The learner keeps only the last reply of a turn, which may be that to its Hello. */
static uint32_t recall_verdict(const struct replica *replica,
                               const struct paxos_message *message)
{
    const struct ticket_verdict *verdict =
        &replica->learner_admission.verdicts[message->from];
    return replica->now_ms < verdict->until_ms &&
                   id_equal(verdict->incarnation, message->from_incarnation)
               ? verdict->ticket
               : PAXOS_TICKET_NONE;
}

struct ticket_claim learner_admission_take_claim(struct replica *replica)
{
    const struct ticket_claim claim = replica->learner_admission.claim;
    replica->learner_admission.claim.id = 0;
    return claim;
}

/* ---- the learner ---- */

static void hear_refusal(struct replica *replica,
                         const struct paxos_config_message *config_message)
{
    struct learner_admission *admission = &replica->learner_admission;
    struct paxos_id own = paxos_latest_of(replica->core)->cluster_id;
    if (!id_equal(own, config_message->config.cluster_id)) {
        return;
    }
    if (admission->refusal == PAXOS_TICKET_NONE ||
        replica->now_ms > admission->last_refused_ms + BREAK_MS) {
        admission->first_refused_ms = replica->now_ms;
    }
    admission->refusal = config_message->ticket;
    admission->last_refused_ms = replica->now_ms;
}

uint32_t learner_admission_refusal(const struct replica *replica)
{
    const struct learner_admission *admission = &replica->learner_admission;
    return admission->last_refused_ms >=
                   admission->first_refused_ms + LEARNER_ADMISSION_PATIENCE_MS
               ? admission->refusal
               : PAXOS_TICKET_NONE;
}

/* ---- addresses ---- */

void learner_admission_write_address(struct cs_view url,
                                     char out_address[static MEMBER_ADDRESS_BYTES])
{
    struct cs_view address = entry_url_address(url);
    memset(out_address, 0, MEMBER_ADDRESS_BYTES);
    (void)snprintf(out_address, MEMBER_ADDRESS_BYTES, "tcp://%.*s", (int)address.bytes,
                   (const char *)address.data);
}

bool learner_admission_find_update(const struct replica *replica,
                                   const struct member_info *info,
                                   char out_address[static MEMBER_ADDRESS_BYTES])
{
    const struct member_entry *entry =
        member_table_find_name(kv_member_table(replica->kv), view_of_text(info->name));
    if (entry == nullptr || !entry->is_updated ||
        entry_urls_overlap(entry->peer_urls, view_of_text(info->peer))) {
        return false;
    }
    struct cs_view rest = entry->peer_urls;
    struct cs_view url = {};
    if (!entry_urls_take(&rest, &url)) {
        return false;
    }
    learner_admission_write_address(url, out_address);
    return true;
}

void learner_admission_set_address(struct replica *replica, const char *address)
{
    struct address_book *address_book = &replica->members.address_book;
    uint32_t member = address_book->own_index;
    memset(address_book->infos[member].peer, 0, MEMBER_ADDRESS_BYTES);
    (void)snprintf(address_book->infos[member].peer, MEMBER_ADDRESS_BYTES, "%s", address);
    memcpy(address_book->dialed[member], address_book->infos[member].peer,
           MEMBER_ADDRESS_BYTES);
    replica->members.is_stored = false;
}

/* ---- messages ---- */

bool learner_admission_admit(struct replica *replica, struct paxos_message *message)
{
    bool is_config = message->type == PAXOS_CONFIG;
    uint32_t ticket = is_config ? message->config_message.ticket : PAXOS_TICKET_NONE;
    CHECK(message->from < NO_MEMBER); // wire_unpack() has checked that
    if (ticket == PAXOS_TICKET_WANTED && learner_admission_can_judge(replica)) {
        hear_applicant(replica, message);
    } else if (ticket > PAXOS_TICKET_WANTED && message->config_message.is_reply != 0) {
        hear_refusal(replica, &message->config_message);
    }
    replica->learner_admission.reply = recall_verdict(replica, message);
    // Any other message could make it a founder (C8).
    return !replica->settings.never_founds || is_config ||
           message->type == PAXOS_MEMBERS ||
           paxos_config_of(replica->core)->member_count > 0;
}

uint32_t learner_admission_choose(const struct replica *replica,
                                  const struct paxos_message *message)
{
    if (message->config_message.is_reply != 0) {
        return replica->learner_admission.reply;
    }
    return replica->settings.needs_entry && message->config_message.config.is_joining != 0
               ? PAXOS_TICKET_WANTED
               : PAXOS_TICKET_NONE;
}
