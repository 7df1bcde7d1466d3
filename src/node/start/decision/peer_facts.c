/*
 * Reduces the settings, the Config and the peers' recent messages to the true-or-false facts on
 * which the tables decide. It also keeps the names and ids that the messages need.
 */
#include "node/start/decision/peer_facts.h"

#include "base/check.h"
#include "engine/paxos/member.h"
#include "engine/replica/origin.h"

enum { SEEN_MS = 1500 }; // nodes send Hello at least once a second (G4)

/* ---- before the node runs ---- */

/* Begins a run. It clears all facts but WAS_*, which must outlast a restart within the process. */
void peer_facts_take_settings(struct peer_facts *known, const struct settings *settings)
{
    bool *facts = known->start.facts;
    memset(facts, 0, WAS_RUN * sizeof *facts);
    memset(known->last_logs, 0, sizeof known->last_logs);
    known->settings = settings;
    facts[SET_ETCD] = settings->as_etcd.is_on;
    facts[SET_JOIN] = settings->is_join;
    facts[SET_URL] = settings->join_url[0] != '\0';
    // As etcd, a node that joins takes no order either: it founds nothing (Z15).
    facts[SET_WAITS] =
        settings->awaits_bootstrap || (settings->is_join && !settings->as_etcd.is_on);
    facts[SET_REJOIN] = settings->is_rejoin;
    facts[SET_ADOPT] = settings->is_adopt;
    facts[SET_FORCE] = settings->as_etcd.forces_new_cluster;
}

/* Tells the table how far the node's cluster has formed. */
void peer_facts_take_config(struct peer_facts *known,
                            const struct paxos_config *config,
                            struct paxos_id origin)
{
    bool *facts = known->start.facts;
    known->cluster_id = config->cluster_id;
    facts[DISK_CONFIG] = config->member_count > 0;
    facts[DISK_STARTED] = config->started != 0;
    facts[DISK_RESTORED] = origin_is_one(origin);
    facts[SELF_LEARNER] = config->is_joining != 0;
}

/* Tells the table whether the node is alone, a founder or a later member; only some may found. */
void peer_facts_take_layout(struct peer_facts *known, const struct member_layout *layout)
{
    bool *facts = known->start.facts;
    facts[SELF_ALONE] = mask_count(layout->members) == 1;
    facts[SELF_FOUNDER] =
        !known->settings->is_unlisted &&
        !layout->address_book.infos[layout->address_book.own_index].has_joined;
    facts[SELF_FIRST] = facts[SELF_FOUNDER] && layout->address_book.own_index == 0;
}

/* ---- the order ---- */

bool peer_facts_has_other_order(const struct peer_facts *known,
                                const struct bootstrap_order *order,
                                uint64_t now_ms)
{
    return now_ms < known->order_until_ms &&
           memcmp(order, &known->order, offsetof(struct bootstrap_order, is_question)) !=
               0;
}

void peer_facts_take_order(struct peer_facts *known,
                           const struct bootstrap_order *order,
                           uint64_t now_ms)
{
    CHECK(!peer_facts_has_other_order(known, order, now_ms));
    known->start.facts[WAS_FAILURE] &= now_ms < known->order_until_ms;
    memcpy(&known->order, order, sizeof *order);
    known->order_until_ms = now_ms + BOOTSTRAP_ORDER_MS;
}

void peer_facts_resume_order(struct peer_facts *known, uint64_t now_ms)
{
    known->order_until_ms = known->order_until_ms != 0 ? now_ms + BOOTSTRAP_ORDER_MS : 0;
}

static void read_order(struct peer_facts *known, uint64_t now_ms)
{
    bool *facts = known->start.facts;
    const struct bootstrap_order *order = &known->order;
    bool is_spent = order->kind != BOOTSTRAP_RECOVER && facts[DISK_STARTED];
    if (is_spent || now_ms >= known->order_until_ms) {
        known->order_until_ms = 0;
    }
    uint64_t kind = known->order_until_ms != 0 ? order->kind : 0;
    bool is_survivor =
        strcmp(order->survivor, member_index_own_name(known->settings)) == 0;
    // The command may have learned of a quorum that this node does not hear.
    bool is_repeated =
        now_ms + BOOTSTRAP_ORDER_MS < known->order_until_ms + BOOTSTRAP_RECOVERY_MS;
    facts[ORDER_RESTORE] = kind == BOOTSTRAP_RESTORE;
    facts[ORDER_FOUNDS] = kind == BOOTSTRAP_FOUND || facts[ORDER_RESTORE] ||
                          (kind == 0 && facts[FILES_MARK]);
    facts[ORDER_UPLOADED] = facts[ORDER_RESTORE] && known->uploaded_bytes == order->bytes;
    facts[ORDER_STAGED] = facts[ORDER_RESTORE] && facts[DISK_ORDERED] &&
                          strcmp(known->staged.text, order->source) == 0;
    // The id keeps the order from acting again, on the cluster that it has made.
    facts[ORDER_RECOVER] =
        kind == BOOTSTRAP_RECOVER && is_repeated && is_survivor && facts[DISK_STARTED] &&
        strcmp(field_format_id(known->cluster_id).text, order->cluster) == 0;
    facts[ORDER_FOLLOW] = kind == BOOTSTRAP_RECOVER && !is_survivor;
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
        bool is_empty = statuses[member].is_seen && (id_is_none(id) || id_is_awaited(id));
        bool is_given_up = bootstrap_lists(known->order.given_up, name);
        empty |= (uint32_t)is_empty << member;
        proven |= (uint32_t)(other.has_slots || is_given_up) << member;
        // A member that falls silent still has its writes, even if it is no voter.
        struct survivor_log *last = &known->last_logs[member];
        if (other.has_slots || is_empty || !mask_has(view->members, member)) {
            *last = other;
        }
        bool is_newer =
            survivor_is_newer(&other, &own) ||
            (facts[ORDER_RECOVER] && !is_given_up && survivor_is_newer(last, &own));
        known->newer |= (uint32_t)is_newer << member;
    }
    uint32_t quorum = paxos_quorum_promise(mask_count(view->voters));
    known->unproven = view->voters & ~(proven | empty);
    facts[SELF_FOLLOWS] = view->happy;
    facts[PEERS_LEADER] = (view->happy && view->leader_index < PAXOS_MEMBERS_MAX) ||
                          paxos_news_of(core).has_leader;
    facts[PEERS_QUORUM] =
        facts[PEERS_LEADER] || mask_count(present & view->voters) >= quorum;
    facts[DISK_LOG] = view->length > 0;
    facts[PEERS_EVIDENCE] = known->unproven == 0;
    facts[PEERS_NEWER] = known->newer != 0;
}

/* ---- other clusters ---- */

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
 * predecessor or a copy. The table then stops one side, or warns.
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
        if (origin_is_successor(statuses[member].cluster_id, own)) {
            known->other = statuses[member].cluster_id;
            facts[PEERS_SUCCESSOR] = facts[PEERS_REPLACED] = true;
        }
    }
    facts[PEERS_SUPERSEDED] = rejoin_is_superseded(replica_rejoin(replica), now_ms);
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
    if (facts[PEERS_CALL] && news.foreign_has_leader) {
        known->serving_until_ms = now_ms + SEEN_MS;
    }
    facts[PEERS_SERVING] = now_ms < known->serving_until_ms;
}

/* ---- founders ---- */

/*
 * Before the cluster has started: finds out whether all founders can take an order, whether a node
 * has data that a new cluster must not replace, and whether the Config names a lost directory.
 */
static void hear_founders(struct peer_facts *known,
                          const struct replica *replica,
                          const struct paxos_peer_status *statuses,
                          uint32_t others,
                          uint64_t now_ms)
{
    bool *facts = known->start.facts;
    const struct paxos_core *core = replica_core(replica);
    const struct paxos_config *config = paxos_config_of(core);
    const struct paxos_id origin = replica_settings_of(replica)->core.origin;
    uint32_t unseen = others;
    bool has_replaced = false;
    known->unwilling = others;
    facts[PEERS_DATA] = paxos_news_of(core).has_config || paxos_news_of(core).is_called;
    facts[SELF_LEARNER] |= paxos_latest_of(core) != config;
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        const struct paxos_id id = statuses[member].cluster_id;
        if (!mask_has(others, member) || !statuses[member].is_seen) {
            continue;
        }
        unseen &= ~(1u << member);
        // An empty learner hears a cluster, or has heard one.
        bool is_learner = now_ms <= statuses[member].learner_ms + SEEN_MS &&
                          statuses[member].learner_ms != 0;
        bool is_willing = (id_is_none(origin) && id_is_awaited(id)) ||
                          (id_equal(id, origin) && !is_learner);
        known->unwilling &= ~((uint32_t)is_willing << member);
        has_replaced |=
            !id_equal(statuses[member].incarnation, config->incarnation[member]);
        facts[PEERS_DATA] |=
            !origin_is_one(id) && !id_is_none(id) && !statuses[member].names_us;
    }
    facts[PEERS_WILLING] = known->unwilling == 0;
    facts[PEERS_VOID] = unseen == 0 && has_replaced;
}

/*
 * Refreshes the facts from the peers that were heard recently, and asks the table. It tells the
 * replica whose data to fetch in a takeover.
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
            now_ms <= status.seen_ms + SEEN_MS ? status : (struct paxos_peer_status){};
    }
    peer_facts_take_config(known, paxos_config_of(core),
                           replica_settings_of(replica)->core.origin);
    read_order(known, now_ms);
    hear_members(known, replica, statuses);
    hear_clusters(known, replica, statuses, now_ms);
    if (!facts[DISK_STARTED]) {
        hear_founders(known, replica, statuses,
                      layout->members & ~(1u << layout->address_book.own_index), now_ms);
    }
    takeover_facts_hear(&known->takeover, replica, now_ms, facts);
    known->newer = facts[RANKS_NEWER] ? 1u << known->takeover.best : known->newer;
    const struct start_plan plan = start_step(&known->start, START_RUNNING, now_ms);
    const struct wire_rank *best =
        &replica_takeover_order(replica)->heard[known->takeover.best];
    replica_fetch_rank(replica, plan.action == DO_FETCH ? best : nullptr);
    return plan;
}
