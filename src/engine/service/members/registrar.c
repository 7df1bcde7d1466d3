#include "engine/service/members/registrar.h"

#include "engine/kv/store/member_table.h"
#include "engine/replica/learner_admission.h"
#include "engine/service/members/member_set.h"
#include "engine/service/members/unavailability.h"
#include "protocol/wire/cluster.h"

enum {
    RETRY_MS = 1000, // of a write
    CHANGE_MS = 20,  // between requests for a change, which may go on for long
    LOOK_MS = 50,    // between comparisons that find no difference
};

static const struct member_table *table_of(const struct registrar *registrar)
{
    return kv_member_table(replica_state(registrar->replica));
}

/* The outcome is ignored: the state shows whether another attempt is needed. */
static void submit(struct registrar *registrar,
                   struct registrar_write *last,
                   const struct entry_change *change)
{
    uint64_t now_ms = replica_now_ms(registrar->replica);
    struct cs_buffer value = {};
    entry_change_pack(&value, change);
    uint64_t digest = digest_64(value.data, value.bytes, 0);
    if (digest != last->digest || now_ms >= last->retry_ms) {
        const struct request request = {
            .command.op = {.number = OP_MEMBER_ENTRY, .value = view_of_buffer(&value)},
            .timeout_ms = RETRY_MS};
        *last = (struct registrar_write){digest, now_ms + RETRY_MS};
        (void)write_path_add(registrar->writes, REQUESTER_NODE, &request);
    }
    buffer_fini(&value);
}

static void submit_one(struct registrar *registrar,
                       struct registrar_write *last,
                       uint32_t kind,
                       struct member_entry entry)
{
    submit(registrar, last,
           &(struct entry_change){.kind = kind, .count = 1, .entries = {entry}});
}

/* The verdict is ignored, too. Each request has an id of its own, which no waiter has. */
static void request_change(struct registrar *registrar, uint32_t kind, uint32_t member)
{
    struct replica *replica = registrar->replica;
    registrar->is_busy = true;
    if (replica_now_ms(replica) >= registrar->change_ms) {
        registrar->change_ms = replica_now_ms(replica) + CHANGE_MS;
        const struct paxos_change change = {
            .id = UINT64_MAX - registrar->change_count++,
            .name = member_name_digest(replica_name(replica, member)),
            .kind = kind};
        replica_change(replica, &change);
    }
}

/* ---- this node's entry ---- */

static struct member_entry make_entry(const char *name, struct cs_view peer_urls)
{
    return (struct member_entry){.id = cluster_member_id(view_of_text(name)),
                                 .stage = ENTRY_STARTED,
                                 .name = view_of_text(name),
                                 .peer_urls = peer_urls};
}

static struct member_entry make_own_entry(const struct registrar *registrar)
{
    const struct service_settings *settings = registrar->settings;
    struct member_entry entry = make_entry(replica_own_name(registrar->replica),
                                           view_of_text(settings->peer_urls));
    entry.client_urls = view_of_text(settings->client_urls);
    return entry;
}

/* Appends the URLs that initial-cluster lists for the name. */
static void find_listed(struct cs_view list, const char *name, struct cs_buffer *out)
{
    size_t bytes = strlen(name);
    struct cs_view item = {};
    while (entry_urls_take(&list, &item)) {
        if (view_begins_with(item, view_of_text(name)) && item.bytes > bytes &&
            item.data[bytes] == '=') {
            buffer_append(out, ",", out->bytes > 0 ? 1 : 0);
            buffer_append(out, item.data + bytes + 1, item.bytes - bytes - 1);
        }
    }
}

/* After a restore the list may be outdated. A member that it misplaces enters itself. */
static void found(struct registrar *registrar)
{
    const struct replica *replica = registrar->replica;
    struct cs_buffer urls[PAXOS_MEMBERS_MAX] = {};
    struct entry_change change = {.kind = ENTRY_FOUND,
                                  .count = 1,
                                  .entries = {make_own_entry(registrar)}};
    MEMBER_SET_FOREACH(member, member_set_of_peers(replica))
    {
        const struct member_info *info = replica_member_info(replica, member);
        find_listed(view_of_text(registrar->settings->initial_cluster), info->name,
                    &urls[member]);
        struct member_entry entry = make_entry(info->name, view_of_buffer(&urls[member]));
        if (member_entry_is_valid(&entry) && change.count < PAXOS_MEMBERS_MAX &&
            entry_urls_overlap(entry.peer_urls, view_of_text(info->peer))) {
            change.entries[change.count++] = entry;
        }
    }
    submit(registrar, &registrar->own, &change);
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        buffer_fini(&urls[member]);
    }
}

static void write_own(struct registrar *registrar, const struct member_entry *stored)
{
    const struct member_table *table = table_of(registrar);
    uint32_t member = replica_settings_of(registrar->replica)->core.member_index;
    enum member_kind membership = member_kind_of(registrar->replica, member);
    struct member_entry own = make_own_entry(registrar);
    if (table->count == 0) {
        found(registrar);
    } else if (stored == nullptr && membership != MEMBER_KIND_VOTER &&
               replica_settings_of(registrar->replica)->needs_entry) {
        // Its reservation was removed while the leader was admitting it.
        request_change(registrar, PAXOS_CHANGE_REMOVE, member);
    } else if (stored == nullptr) {
        if (member_table_find_urls(table, own.peer_urls) != nullptr) {
            own.peer_urls = view_of(nullptr, 0);
        }
        submit_one(registrar, &registrar->own, ENTRY_ENTER, own);
    } else if (stored->stage == ENTRY_STARTED ||
               (stored->stage == ENTRY_ADMITTED && membership != MEMBER_KIND_LEARNER)) {
        // Installers take a started member for a voter, so a new one waits for its vote.
        own.id = stored->id;
        submit_one(registrar, &registrar->own, ENTRY_ANNOUNCE, own);
    }
}

bool registrar_is_awaited(const struct registrar *registrar)
{
    return registrar->settings->peer_urls != nullptr && !registrar->is_entered;
}

/* An older state may hold the entry of an earlier member with this name. */
static void look_as_member(struct registrar *registrar)
{
    const struct replica *replica = registrar->replica;
    const struct member_entry *stored = member_table_find_name(
        table_of(registrar), view_of_text(replica_own_name(replica)));
    registrar->is_entered =
        stored != nullptr && stored->stage == ENTRY_STARTED &&
        view_compare(stored->client_urls,
                     view_of_text(registrar->settings->client_urls)) == 0;
    if (!registrar->is_entered &&
        unavailability_find(replica, OBSTACLE_STOPPING | OBSTACLE_LEARNER |
                                         OBSTACLE_NO_STATE | OBSTACLE_RECEIVING |
                                         OBSTACLE_NO_LEADER) == 0) {
        write_own(registrar, stored);
    }
}

/* ---- the leader ---- */

/* Returns true if it has taken a step, after which the entry may be invalid. */
static bool follow_config(struct registrar *registrar, const struct member_entry *entry)
{
    const struct replica *replica = registrar->replica;
    const struct paxos_config *config = paxos_config_of(replica_core(replica));
    uint32_t member = learner_admission_find_index(replica, entry->name);
    if (member == NO_MEMBER) {
        if (entry->stage < ENTRY_ADMITTED) {
            return false;
        }
        submit_one(registrar, &registrar->leaders, ENTRY_DROP, *entry);
    } else if (entry->stage == ENTRY_STARTED && entry->is_learner &&
               !mask_has(config->replicas, member)) {
        request_change(registrar, PAXOS_CHANGE_DEMOTE, member); // a learner of etcd
    } else if (entry->stage == ENTRY_CLAIMED || entry->is_learner) {
        submit_one(registrar, &registrar->leaders, ENTRY_ADMIT, *entry);
    } else {
        return false;
    }
    return true;
}

static void promote_next(struct registrar *registrar)
{
    const struct replica *replica = registrar->replica;
    uint32_t learners = paxos_config_of(replica_core(replica))->learners;
    // In turns, so that one which lags does not hold up the others.
    for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        uint32_t member = (uint32_t)((registrar->change_count + i) % PAXOS_MEMBERS_MAX);
        if (mask_has(learners & replica_view(replica)->heard_mask, member) &&
            member_table_find_name(table_of(registrar),
                                   view_of_text(replica_name(replica, member))) !=
                nullptr) {
            request_change(registrar, PAXOS_CHANGE_PROMOTE, member);
            return;
        }
    }
}

static void look_as_leader(struct registrar *registrar)
{
    const struct member_table *table = table_of(registrar);
    for (uint32_t i = 0; i < table->count; i++) {
        if (follow_config(registrar, &table->entries[i])) {
            registrar->is_busy = true;
            return;
        }
    }
    const struct ticket_claim claim = learner_admission_take_claim(registrar->replica);
    if (claim.id != 0) {
        submit_one(registrar, &registrar->leaders, ENTRY_CLAIM,
                   (struct member_entry){.id = claim.id,
                                         .stage = ENTRY_CLAIMED,
                                         .name = view_of_text(claim.name)});
    }
    promote_next(registrar);
}

/* ---- a turn ---- */

void registrar_flush(struct registrar *registrar, bool is_current)
{
    const struct replica *replica = registrar->replica;
    bool was_busy = registrar->is_busy;
    registrar->is_busy = false;
    if (is_current && registrar_is_awaited(registrar)) {
        look_as_member(registrar);
    }
    if (table_of(registrar)->count == 0 || !learner_admission_can_judge(replica)) {
        return;
    }
    // The drop follows a removal at once, so that it precedes the client's next MemberAdd.
    const struct paxos_ballot ballot = replica_view(replica)->accepted;
    if (was_busy || !ballot_is(ballot, registrar->ballot) ||
        replica_now_ms(replica) >= registrar->look_ms) {
        registrar->ballot = ballot;
        registrar->look_ms = replica_now_ms(replica) + LOOK_MS;
        look_as_leader(registrar);
    }
}

uint64_t registrar_next_ms(const struct registrar *registrar)
{
    return registrar->is_busy ? replica_now_ms(registrar->replica) + CHANGE_MS
                              : UINT64_MAX;
}
