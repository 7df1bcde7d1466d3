#include "node/run/peer_discovery.h"

#include "base/log.h"
#include "engine/paxos/member.h"
#include "engine/replica/peer_addresses.h"
#include "node/start/boot.h"
#include "node/start/join.h"

enum {
    ASK_MS = 1000,        // between rounds through the URL's addresses
    EAGER_MS = 60 * 1000, // ... until a peer has been missed for this long
    ASK_LATE_MS = 10 * 1000,
};
static_assert((int)ASK_LATE_MS < PEER_ADDRESSES_TOLD_MS,
              "a listing lasts until the next");

/* ---- frames ---- */

static struct paxos_id cluster_id_of(const struct engine *engine)
{
    return paxos_latest_of(replica_core(engine->replica))->cluster_id;
}

void peer_discovery_take_call(struct engine *engine,
                              struct cs_view frame,
                              struct shared *attachment,
                              uint64_t now_ms)
{
    if (!realm_admit_token(&engine->realm, &frame, now_ms)) {
        return;
    }
    const size_t labeled_bytes = frame.bytes;
    if (!realm_admit(&engine->realm, &frame, now_ms)) {
        peers_reply(engine->peers, realm_refusal(&engine->realm));
        return;
    }
    replica_on_frame(engine->replica, frame, attachment, now_ms);
    const struct frame_sender sender = replica_last_sender(engine->replica);
    // Founders send no label, and have no cluster id by which to tell them from those of elsewhere.
    if (sender.may_be_dialed &&
        (engine->realm.name[0] == '\0' || frame.bytes < labeled_bytes ||
         !id_is_none(cluster_id_of(engine)))) {
        peers_hint_caller(engine->peers, sender.member_index);
    }
}

void peer_discovery_take_reply(struct engine *engine,
                               struct cs_view frame,
                               uint64_t now_ms)
{
    if (realm_is_refusal(frame) || !realm_admit_token(&engine->realm, &frame, now_ms) ||
        !realm_admit(&engine->realm, &frame, now_ms)) {
        peers_note_responder(engine->peers, "of another realm");
        return;
    }
    replica_on_frame(engine->replica, frame, nullptr, now_ms);
    enum kinship kinship = replica_last_sender(engine->replica).kinship;
    if (kinship != KIN_UNKNOWN) {
        peers_note_responder(engine->peers, kinship == KIN_FOREIGN ? "of another cluster"
                                            : kinship == KIN_CLONE ? "a clone"
                                                                   : nullptr);
    }
}

/* ---- the URL ---- */

struct inquiry { // of one address
    struct join_round round;
    bool is_over; // the round
    enum fetch_outcome outcome;
    struct join_listing listing;
};

static void inquire(void *data)
{
    struct inquiry *inquiry = data;
    struct error unused;
    inquiry->is_over = !join_round_advance(&inquiry->round, &unused);
    if (!inquiry->is_over) {
        inquiry->outcome = join_round_ask(&inquiry->round, &inquiry->listing, &unused);
    }
}

void peer_discovery_fini(struct peer_discovery *discovery)
{
    task_destroy(&discovery->task);
}

static void take_listing(struct engine *engine, const struct inquiry *inquiry)
{
    const struct join_listing *listing = &inquiry->listing;
    const struct paxos_id own_id = cluster_id_of(engine);
    if (id_is_none(listing->cluster_id)) {
        return;
    }
    if (!id_is_none(own_id) && !id_equal(listing->cluster_id, own_id)) {
        if (!engine->discovery.is_foreign_logged) {
            log_line(
                LOG_LEVEL_WARN,
                "event=join_url_foreign url=%s meaning=\"this URL leads to a node of "
                "another cluster, which is ignored\"",
                engine->settings->join_url);
        }
        engine->discovery.is_foreign_logged = true;
        return;
    }
    for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        const struct member_info *info = &listing->address_book.infos[i];
        if (info->name[0] == '\0') {
            continue;
        }
        bool is_own = strcmp(info->name, listing->node) == 0;
        uint32_t member =
            replica_tell_address(engine->replica, info->name, info->peer, is_own);
        if (is_own && member < PAXOS_MEMBERS_MAX) { // its host name may not lead there
            peers_hint(engine->peers, member, inquiry->round.asked);
        }
    }
}

static void begin_round(struct engine *engine)
{
    struct peer_discovery *discovery = &engine->discovery;
    if (discovery->task == nullptr) {
        discovery->task = task_new(inquire, sizeof(struct inquiry));
    }
    struct inquiry *inquiry = task_data(discovery->task);
    join_round_init(&inquiry->round, engine->settings);
    discovery->is_asking = true;
    task_start(discovery->task);
}

static void continue_round(struct engine *engine, uint64_t now_ms)
{
    struct peer_discovery *discovery = &engine->discovery;
    int error = 0;
    if (!task_take(discovery->task, &error)) {
        return;
    }
    struct inquiry *inquiry = task_data(discovery->task);
    if (error != 0 || inquiry->is_over || discovery->missed == 0) {
        bool is_late = now_ms >= discovery->missed_ms + EAGER_MS;
        discovery->ask_at_ms = now_ms + (is_late ? ASK_LATE_MS : ASK_MS);
        discovery->is_asking = false;
        join_round_fini(&inquiry->round);
        return;
    }
    if (inquiry->outcome == FETCH_OK) {
        take_listing(engine, inquiry);
    }
    task_start(discovery->task);
}

void peer_discovery_tick(struct engine *engine, uint64_t now_ms)
{
    struct peer_discovery *discovery = &engine->discovery;
    uint32_t missed = replica_missed_peers(engine->replica);
    peers_note_missed(engine->peers, missed);
    replica_note_roaming(engine->replica, peers_roaming(engine->peers));
    replica_note_too_old(engine->replica, peers_too_old(engine->peers));
    missed &= replica_view(engine->replica)->peers;
    // The URL may have been down at the start, which would have refused another cluster there.
    if (engine->settings->join_url[0] != '\0' && !discovery->is_foreign_logged &&
        start_warnings_was_always_alone(engine)) {
        missed = UINT32_MAX;
    }
    if ((missed & ~discovery->missed) != 0) {
        discovery->missed_ms = now_ms;
        discovery->ask_at_ms = now_ms + ASK_MS;
    }
    discovery->missed = missed;
    if (discovery->is_asking) {
        continue_round(engine, now_ms);
    } else if (missed != 0 && now_ms >= discovery->ask_at_ms &&
               engine->settings->join_url[0] != '\0') {
        begin_round(engine);
    }
}
