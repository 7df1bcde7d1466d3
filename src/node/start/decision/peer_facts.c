/*
 * Reduces the settings, the Config and the peers' recent messages to the true-or-false facts on
 * which table.c decides. It also keeps the names and ids that the messages need.
 */
#include "node/start/decision/peer_facts.h"

#include "engine/paxos/member.h"
#include "engine/replica/origin.h"
#include "engine/wal/fields.h"

enum { SEEN_MS = 1500 }; // nodes send Hello at least once a second (G4)

/* The id of the cluster that server/recover declares lost. */
static struct paxos_id lost_id(const struct peer_facts *known)
{
    return (struct paxos_id){.high = known->recovery.id_high,
                             .low = known->recovery.id_low};
}

/* ---- before the node runs ---- */

/* Begins a run. It clears all facts but WAS_*, which must outlast a restart within the process. */
void peer_facts_take_settings(struct peer_facts *known, const struct settings *settings)
{
    bool *facts = known->start.facts;
    const char *survivor = known->recovery.node;
    memset(facts, 0, WAS_RUN * sizeof *facts);
    known->settings = settings;
    facts[SET_ETCD] = settings->as_etcd.is_on;
    facts[SET_JOIN] = settings->is_join;
    facts[SET_URL] = settings->join_url[0] != '\0';
    facts[SET_JOIN_ONLY] = settings->is_join_only;
    facts[SET_REJOIN] = settings->is_rejoin;
    facts[SET_ADOPT] = settings->is_adopt;
    facts[SET_RESTORE] = settings->restore[0] != '\0';
    facts[SET_RECOVER] = recovery_parse(settings->recover, &known->recovery);
    facts[SET_FORCE] = settings->as_etcd.forces_new_cluster && !facts[SET_RECOVER];
    facts[SET_SURVIVOR] =
        strcmp(survivor, settings->nodes[settings->node_index].name) == 0;
    facts[SET_OUTSIDER] =
        facts[SET_RECOVER] &&
        member_index_find_node(settings, member_name_digest(survivor)) == NULL;
    facts[SET_EVIDENCE] = known->recovery.given_up != NULL;
}

/*
 * Tells the table how far the node's cluster has formed, and whether it is the one that
 * server/recover declares lost, or already its successor.
 */
void peer_facts_take_config(struct peer_facts *known,
                            const struct paxos_config *config,
                            struct paxos_id origin)
{
    bool *facts = known->start.facts;
    known->cluster_id = config->cluster_id;
    facts[DISK_CONFIG] = config->member_count > 0;
    facts[DISK_STARTED] = config->started != 0;
    facts[DISK_RESTORED] = origin_is_one(origin);
    facts[DISK_LOST] = facts[SET_RECOVER] && id_equal(config->cluster_id, lost_id(known));
    facts[DISK_RECOVERED] = origin_is_successor(config->cluster_id, lost_id(known));
    facts[DISK_GROWN] = config->generation > RECOVERY_GENERATION;
    facts[SELF_LEARNER] = config->is_joining != 0;
}

/* Tells the table whether the node is alone, a founder or a later member; only some may found. */
void peer_facts_take_layout(struct peer_facts *known, const struct member_layout *layout)
{
    bool *facts = known->start.facts;
    facts[SELF_ALONE] = mask_count(layout->members) == 1;
    facts[SELF_JOINED] =
        layout->address_book.infos[layout->address_book.own_index].has_joined;
    facts[SELF_FOUNDER] = !known->settings->is_unlisted && !facts[SELF_JOINED];
}

/* ---- survivors ---- */

/*
 * True if the other log may have acknowledged writes that a recovery from this one would lose.
 * Decided slots count first, then the accepted ballot if it is known, and then the length.
 */
bool survivor_is_newer(const struct survivor_log *other, const struct survivor_log *own)
{
    if (other->decided > own->length) {
        return true;
    }
    if (other->has_slots && own->decided > other->length) {
        return false;
    }
    int order = paxos_ballot_compare(other->accepted, own->accepted);
    if (other->accepted.round != 0 && order != 0) {
        return order > 0;
    }
    return other->length > own->length;
}

/*
 * The known position of a peer's log, by which a recovery sees whether it would lose writes.
 * Heartbeats carry the slots, and the core's Config messages the ballot. A node on a copied
 * directory sends neither.
 */
static struct survivor_log log_of(const struct paxos_core *core, uint32_t member_index)
{
    const struct paxos_member member = paxos_member_of(core, member_index);
    struct survivor_log log = {.accepted = paxos_accepted_of(core, member_index)};
    if (member.is_known && member.is_answering) {
        log.has_slots = true;
        log.length = member.durable;
        log.decided = member.decided;
    }
    return log;
}

/*
 * Finds out whether the node's own cluster has a quorum, and who may have a newer log. A recovery
 * must wait in both cases. A voter is `proven` if its log is known or the operator has given it up.
 */
static void hear_members(struct peer_facts *known,
                         const struct replica *replica,
                         const struct paxos_peer_status *statuses)
{
    bool *facts = known->start.facts;
    const struct paxos_core *core = replica_core(replica);
    const struct paxos_view *view = replica_view(replica);
    const struct address_book *address_book = replica_address_book(replica);
    const struct survivor_log own = {view->accepted, true, view->length, view->decided};
    uint32_t present = facts[SELF_LEARNER] ? 0 : 1u << address_book->own_index;
    uint32_t empty = 0;
    uint32_t proven = 1u << address_book->own_index;
    known->newer = 0;
    facts[PEERS_SURVIVOR] = false;
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        const char *name = address_book->infos[member].name;
        const struct paxos_id id = statuses[member].cluster_id;
        if (member == address_book->own_index) {
            continue;
        }
        const struct survivor_log other = log_of(core, member);
        bool is_member = statuses[member].is_seen && !statuses[member].is_joining &&
                         id_equal(id, known->cluster_id);
        present |= (uint32_t)is_member << member;
        empty |=
            (uint32_t)(statuses[member].is_seen && (id_is_none(id) || id_is_awaited(id)))
            << member;
        proven |= (uint32_t)(other.has_slots || recovery_gives_up(&known->recovery, name))
                  << member;
        known->newer |= (uint32_t)survivor_is_newer(&other, &own) << member;
        facts[PEERS_SURVIVOR] |=
            mask_has(view->members, member) && strcmp(name, known->recovery.node) == 0;
    }
    uint32_t quorum = paxos_quorum_promise(mask_count(view->voters));
    known->unproven = view->voters & ~(proven | empty);
    facts[SELF_FOLLOWS] = view->happy;
    facts[PEERS_LEADER] = (view->happy && view->leader_index < PAXOS_MEMBERS_MAX) ||
                          paxos_news_of(core).has_leader;
    facts[PEERS_QUORUM] =
        facts[PEERS_LEADER] || mask_count(present & view->voters) >= quorum;
    facts[PEERS_ALL] = (view->members & ~present) == 0;
    facts[PEERS_EMPTY] = mask_count(view->voters & ~empty) < quorum;
    facts[PEERS_EVIDENCE] = known->unproven == 0;
    facts[PEERS_NEWER] = known->newer != 0;
}

/* ---- other clusters ---- */

/*
 * True if this cluster has served beside that successor. Both may then have writes of their own, so
 * the node does not give way by itself.
 */
bool peer_facts_has_stayed(const struct peer_facts *known, struct paxos_id successor)
{
    return known->stayed.text[0] != '\0' &&
           strstr(known->stayed.text, field_format_id(successor).text) != NULL;
}

/*
 * True if the real member of this name replies too. The successor is then a recovery drill on a
 * copy, which was dialed while that member was silent (Z9), and must not stop this cluster.
 */
static bool
is_copy_of_member(const struct replica *replica, uint64_t name, uint64_t now_ms)
{
    bool is_back = false;
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        is_back |= now_ms < replica_rejoin(replica)->replied_until_ms[member] &&
                   member_name_digest(replica_member_info(replica, member)->name) == name;
    }
    return is_back;
}

/*
 * Finds out how another cluster that is heard relates to this one: as its successor, its
 * predecessor, a second recovery or a copy. The table then stops one side, or warns.
 */
static void hear_clusters(struct peer_facts *known,
                          const struct replica *replica,
                          const struct paxos_peer_status *statuses,
                          uint64_t now_ms)
{
    bool *facts = known->start.facts;
    const struct paxos_news news = paxos_news_of(replica_core(replica));
    const struct paxos_id own = known->cluster_id;
    bool is_other = !id_is_none(news.foreign_id) && !id_equal(news.foreign_id, own);
    known->other = is_other ? news.foreign_id : known->other;
    facts[PEERS_SUCCESSOR] = origin_is_successor(news.foreign_id, own);
    facts[PEERS_REPLACED] = facts[PEERS_SUCCESSOR] && news.is_reply &&
                            !is_copy_of_member(replica, news.foreign_name, now_ms);
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        // Of several successors, one that is not noted yet comes first.
        if (origin_is_successor(statuses[member].cluster_id, own) &&
            (!facts[PEERS_REPLACED] || peer_facts_has_stayed(known, known->other))) {
            known->other = statuses[member].cluster_id;
            facts[PEERS_SUCCESSOR] = facts[PEERS_REPLACED] = true;
        }
    }
    facts[DISK_STAYED] = peer_facts_has_stayed(known, known->other);
    facts[PEERS_SIBLING] =
        is_other && origin_is_successor(news.foreign_id, lost_id(known));
    facts[PEERS_LARGER] =
        facts[PEERS_SIBLING] && news.foreign_members > 1; // so at most one yields
    facts[PEERS_OTHER] = is_other && news.is_reply;
    facts[PEERS_FORK] =
        !is_other && news.is_reply && news.foreign_has_leader && !news.is_called;
    facts[PEERS_CALL] = is_other && news.is_called;
    // The news is that of the last caller, and not every follower reports its leader.
    bool is_old = is_other && origin_is_successor(own, news.foreign_id);
    if (is_old && news.foreign_has_leader) {
        known->old_leader_until_ms = now_ms + START_LISTEN_MS;
    }
    facts[PEERS_OLD_LEADER] = is_old && now_ms < known->old_leader_until_ms;
}

/*
 * Tells a cluster that has been serving from one that has only just returned after an outage. Only
 * the latter may give way to its successor, because it has taken no new writes.
 */
static void hear_returning(bool *facts, const struct replica *replica, uint64_t now_ms)
{
    const struct rejoin *rejoin = replica_rejoin(replica);
    uint32_t voters = replica_view(replica)->voters;
    uint32_t replied = 1u << replica_address_book(replica)->own_index;
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        replied |= (uint32_t)(now_ms < rejoin->replied_until_ms[member]) << member;
    }
    facts[PEERS_STAY] = (replied & rejoin->staying) != 0;
    facts[PEERS_RETURNED] =
        !facts[PEERS_STAY] &&
        mask_count(replied & voters) >= paxos_quorum_promise(mask_count(voters));
    facts[PEERS_SUPERSEDED] = rejoin_is_superseded(rejoin, now_ms);
}

/* ---- founders ---- */

/*
 * Remembers members that joined after the founding. They prevent a restore even once they fall
 * silent, because they may have newer data than the backup.
 */
static void note_later_members(struct peer_facts *known, const struct replica *replica)
{
    const struct paxos_config *heard = paxos_latest_of(replica_core(replica));
    uint32_t members = 0;
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        if (mask_has(paxos_config_members(heard), member) && heard->generation > 0 &&
            member_index_find_node(known->settings, heard->name[member]) == NULL) {
            members |= 1u << member;
        }
    }
    if (members != 0) {
        known->later.text[0] = '\0';
        member_index_add_names(replica_address_book(replica), members, &known->later);
    }
    known->start.facts[PEERS_LATER] = known->later.text[0] != '\0';
}

/*
 * Before the cluster has started: finds out whether all founders agree to restore, whether a node
 * has data that a backup must not replace, and whether the Config names a directory that is gone.
 */
static void hear_founders(struct peer_facts *known,
                          const struct replica *replica,
                          const struct paxos_peer_status *statuses,
                          uint32_t others)
{
    bool *facts = known->start.facts;
    const struct paxos_core *core = replica_core(replica);
    const struct paxos_config *config = paxos_config_of(core);
    uint32_t unseen = others;
    bool has_replaced = false;
    known->unwilling = others;
    facts[PEERS_DATA] = paxos_latest_of(core) != config || paxos_news_of(core).is_called;
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        const struct paxos_id id = statuses[member].cluster_id;
        if (!mask_has(others, member) || !statuses[member].is_seen) {
            continue;
        }
        unseen &= ~(1u << member);
        known->unwilling &= ~((uint32_t)origin_is_one(id) << member);
        has_replaced |=
            !id_equal(statuses[member].incarnation, config->incarnation[member]);
        facts[PEERS_DATA] |=
            !origin_is_one(id) && !id_is_none(id) && !statuses[member].names_us;
    }
    facts[PEERS_WILLING] = known->unwilling == 0;
    facts[PEERS_VOID] = unseen == 0 && has_replaced;
    note_later_members(known, replica);
}

/*
 * Refreshes the facts from the peers that were heard recently, and asks the table. It tells the
 * replica whose data to fetch in a takeover, and whether to report that the cluster has been
 * serving.
 */
struct start_plan peer_facts_step(struct peer_facts *known,
                                  struct replica *replica,
                                  const struct member_layout *layout,
                                  uint64_t now_ms)
{
    const struct paxos_core *core = replica_core(replica);
    bool *facts = known->start.facts;
    struct paxos_peer_status statuses[PAXOS_MEMBERS_MAX];
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        const struct paxos_peer_status status = paxos_peer_status_of(core, member);
        statuses[member] =
            now_ms <= status.seen_ms + SEEN_MS ? status : (struct paxos_peer_status){0};
    }
    peer_facts_take_config(known, paxos_config_of(core),
                           replica_settings_of(replica)->core.origin);
    hear_members(known, replica, statuses);
    hear_clusters(known, replica, statuses, now_ms);
    if (!facts[DISK_STARTED]) {
        hear_founders(known, replica, statuses,
                      layout->members & ~(1u << layout->address_book.own_index));
    }
    hear_returning(facts, replica, now_ms);
    takeover_facts_hear(&known->takeover, replica, now_ms, facts);
    known->newer = facts[RANKS_NEWER] ? 1u << known->takeover.best : known->newer;
    const struct start_plan plan = start_step(&known->start, START_RUNNING, now_ms);
    const struct wire_rank *best =
        &replica_takeover_order(replica)->heard[known->takeover.best];
    replica_fetch_rank(replica, plan.action == DO_FETCH ? best : NULL);
    bool stays = facts[WAS_SERVING] || (facts[PEERS_REPLACED] && facts[DISK_STAYED]);
    replica_stay_until(replica, stays ? now_ms + START_LISTEN_MS : 0);
    return plan;
}
