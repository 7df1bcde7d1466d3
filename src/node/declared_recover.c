#include "node/declared_recover.h"

#include "base/log.h"
#include "node/boot.h"
#include "node/refound.h"
#include "replica/origin.h"
#include "wal/fields.h"

#include <errno.h>

#define OUTLIVED_NAME "recover-outlived"
#define TWICE_NAME    "recovered-twice"
#define GIVE_ONE_UP                                                                      \
    "Both may have accepted writes. Stop the nodes of the one that you "                 \
    "give up, and start them with empty directories"

static struct paxos_id lost_id(const struct declared_recover *own)
{
    return (struct paxos_id){.high = own->value.id_high, .low = own->value.id_low};
}

static bool is_named(const struct engine *engine)
{
    const struct settings *settings = engine->settings;
    return strcmp(engine->declared.recover.value.node,
                  settings->nodes[settings->node_index].name) == 0;
}

bool declared_recover_is_outside(const struct engine *engine)
{
    bool is_found = false;
    for (uint32_t i = 0; i < engine->settings->node_count; i++) {
        is_found = is_found || strcmp(engine->declared.recover.value.node,
                                      engine->settings->nodes[i].name) == 0;
    }
    return engine->declared.recover.value.node[0] != '\0' && !is_found;
}

static void write_note(const struct engine *engine, const char *name)
{
    int error = note_write(&engine->files, name, engine->settings->recover);
    if (error != 0) {
        log_line(LOG_LEVEL_WARN, "event=file_not_written file=%s reason=\"%s\"", name,
                 files_strerror(error).text);
    }
}

/* ---- the steps ---- */

/* A directory that cannot be recovered stays as it is, and the node runs on it. */
static enum engine_exit recover(struct engine *engine, struct error *out_error)
{
    struct declared_recover *own = &engine->declared.recover;
    struct refound refound = {.settings = engine->settings, .files = engine->files};
    struct survivor survivor = {0};
    log_line(LOG_LEVEL_INFO, "event=recovery_begins");
    int code = refound_read(&refound, &survivor, out_error);
    if (code == ENGINE_EXIT_OK && survivor.damage.text[0] != '\0') {
        (void)error_set(out_error,
                        "its log is incomplete: %s. Choose another survivor, restore a "
                        "backup, or run consens recover --force --partial",
                        survivor.damage.text);
        code = ENGINE_EXIT_DAMAGED;
    }
    if (code != ENGINE_EXIT_OK) {
        own->failure = *out_error;
        kv_destroy(&survivor.kv);
        return ENGINE_EXIT_OK;
    }
    code = refound_write(&refound, &survivor, out_error);
    if (code == ENGINE_EXIT_OK) {
        log_line(
            LOG_LEVEL_WARN,
            "event=cluster_recovered revision=%llu keys=%llu kept=%s meaning=\"server/"
            "recover made this node a new cluster of one. Writes that only the lost "
            "nodes had are lost\"",
            (unsigned long long)survivor.head.revision,
            (unsigned long long)kv_item_count(survivor.kv), refound.kept);
    }
    kv_destroy(&survivor.kv);
    declared_reload_book(engine);
    return (enum engine_exit)code;
}

static enum engine_exit set_aside(struct engine *engine, struct error *out_error)
{
    struct datadir_change change = {.fate = FATE_RECOVERY};
    struct seating_sources *sources = &engine->membership.sources;
    if (declared_recover_is_outside(engine)) {
        sources->told = sources->stored; // the founders alone would form an empty cluster
    }
    enum engine_exit code = declared_replace(engine, &change, out_error);
    if (code == ENGINE_EXIT_OK) {
        log_line(
            LOG_LEVEL_WARN,
            "event=data_set_aside kept=%s/%s meaning=\"the cluster was recovered. This node "
            "keeps its old files, and joins the new cluster\"",
            engine->settings->data_directory, change.kept.text);
    }
    return code;
}

static enum engine_exit refuse_start(const struct engine *engine, struct error *out_error)
{
    (void)error_set(
        out_error,
        "server/recover has taken effect twice. The other recovered cluster has more "
        "members, so this node serves no more. Its data is unchanged, and may hold "
        "writes that the other cluster lacks; consens recover FILE saves it. To join "
        "that cluster, start this node with an empty directory. To keep this one "
        "instead, stop the other's nodes and delete %s/" TWICE_NAME,
        engine->settings->data_directory);
    return ENGINE_EXIT_DAMAGED;
}

enum engine_exit declared_recover_prepare(struct engine *engine,
                                          enum declared_step step,
                                          struct error *out_error)
{
    struct declared_recover *own = &engine->declared.recover;
    struct error note;
    (void)recovery_parse(engine->settings->recover, &own->value);
    own->served_since_ms = 0;
    if (step == DECLARED_YIELD) {
        write_note(engine, TWICE_NAME);
    }
    if (step == DECLARED_YIELD ||
        note_read(&engine->files, TWICE_NAME, &note) != ENOENT) {
        return refuse_start(engine, out_error);
    }
    int error = note_read(&engine->files, OUTLIVED_NAME, &note);
    own->is_outlived = error == 0 && strcmp(note.text, engine->settings->recover) == 0;
    error = error == 0 && !own->is_outlived ? note_remove(&engine->files, OUTLIVED_NAME)
                                            : error;
    if (error != 0 && error != ENOENT) {
        return directory_check(engine->settings->data_directory, error, out_error);
    }
    return step == DECLARED_SET_ASIDE ? set_aside(engine, out_error)
           : step == DECLARED_RECOVER ? recover(engine, out_error)
                                      : ENGINE_EXIT_OK;
}

/* ---- while the node runs ---- */

static bool has_leader(const struct engine *engine)
{
    const struct paxos_view *view = replica_view(engine->replica);
    return (view->happy && view->leader_seat < PAXOS_MEMBERS_MAX) ||
           paxos_news_of(replica_core(engine->replica)).has_leader;
}

/* Heartbeats carry the slots, and ROSTERs the ballot. A file copy sends neither. */
static uint32_t find_newer(const struct engine *engine)
{
    const struct paxos_core *core = replica_core(engine->replica);
    const struct paxos_view *view = replica_view(engine->replica);
    const struct survivor_log own = {view->accepted, true, view->length, view->decided};
    uint32_t newer = 0;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (seat == engine->membership.seating.book.own_seat) {
            continue;
        }
        const struct paxos_member member = paxos_member_of(core, seat);
        struct survivor_log other = {.accepted = paxos_accepted_of(core, seat)};
        if (member.is_known && member.is_answering) {
            other.has_slots = true;
            other.length = member.durable;
            other.decided = member.decided;
        }
        newer |= (uint32_t)declared_is_newer(&other, &own) << seat;
    }
    return newer;
}

static struct recover_facts gather_facts(struct engine *engine, uint64_t now_ms)
{
    struct declared_recover *own = &engine->declared.recover;
    const struct paxos_core *core = replica_core(engine->replica);
    uint32_t voters = replica_view(engine->replica)->voters;
    uint32_t own_seat = engine->membership.seating.book.own_seat;
    uint32_t present = paxos_config_of(core)->is_guest == 0 ? 1u << own_seat : 0;
    uint32_t empty = 0;
    own->newer = find_newer(engine);
    own->has_heard_successor |=
        origin_is_successor(paxos_news_of(core).foreign_id, lost_id(own));
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        const struct paxos_sight sight = declared_see(engine, seat, now_ms);
        if (seat == own_seat || !sight.is_seen) {
            continue;
        }
        bool is_member = field_same_id(sight.cluster_id, lost_id(own)) && !sight.is_guest;
        bool is_empty = id_is_none(sight.cluster_id) || id_is_awaited(sight.cluster_id);
        present |= (uint32_t)is_member << seat;
        empty |= (uint32_t)is_empty << seat;
        own->has_heard_successor |= origin_is_successor(sight.cluster_id, lost_id(own));
    }
    uint32_t quorum = paxos_quorum_promise(mask_count(voters));
    bool has_quorum = has_leader(engine) || mask_count(present & voters) >= quorum;
    own->had_quorum |= has_quorum;
    return (struct recover_facts){
        .is_named = is_named(engine) && own->failure.text[0] == '\0',
        .joins = engine->settings->is_join,
        .has_quorum = has_quorum,
        .had_quorum = own->had_quorum,
        .is_outlived = own->is_outlived,
        .is_lost = mask_count(voters & ~empty) < quorum,
        .hears_successor = own->has_heard_successor,
        .hears_newer = own->newer != 0,
    };
}

/*
 * NODE notes a quorum at once. The others first listen for a recovery: they may be a lost majority
 * that has returned. This blocks for two syncs, once for each value of the setting.
 */
static void note_outlived(struct engine *engine, uint64_t now_ms)
{
    struct declared_recover *own = &engine->declared.recover;
    bool counts = is_named(engine) ? own->had_quorum : has_leader(engine);
    if (own->is_outlived || own->has_heard_successor || !counts) {
        own->served_since_ms = 0;
        return;
    }
    own->served_since_ms = own->served_since_ms != 0 ? own->served_since_ms : now_ms;
    if (!is_named(engine) && now_ms < own->served_since_ms + DECLARED_SILENCE_MS) {
        return;
    }
    own->is_outlived = true;
    write_note(engine, OUTLIVED_NAME);
}

static bool names_member(const struct engine *engine)
{
    const struct address_book *book = replica_book(engine->replica);
    bool is_found = false;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        is_found = is_found || (mask_has(replica_view(engine->replica)->members, seat) &&
                                strcmp(book->cards[seat].name,
                                       engine->declared.recover.value.node) == 0);
    }
    return is_found;
}

/* The directory has the cluster id of the setting. */
static void explain_old(const struct engine *engine,
                        const struct recover_facts *facts,
                        struct error *out)
{
    const struct declared_recover *own = &engine->declared.recover;
    if (facts->hears_successor && !facts->joins) {
        error_add(
            out,
            "has taken effect on another node. Restart this one with server/join = 1, "
            "so that it keeps its data aside and joins the new cluster");
    } else if (facts->hears_successor && facts->has_quorum) {
        error_add(
            out,
            "has begun a new cluster, although the old one has a quorum. " GIVE_ONE_UP);
    } else if (facts->hears_successor) {
        error_add(
            out, "has taken effect on another node. This one joins the new cluster soon");
    } else if (!names_member(engine)) {
        error_add(out,
                  "has no effect: no member is named %s. Correct or remove the setting",
                  own->value.node);
    } else if (facts->has_quorum) {
        error_add(out,
                  "has no effect, because the cluster has a quorum. Remove the setting");
    } else if (own->failure.text[0] != '\0') {
        error_add(out, "has failed on this node: %s", own->failure.text);
    } else if (!facts->is_named) {
        error_add(out, "waits for %s to recover the cluster. This node then joins it",
                  own->value.node);
    } else if (facts->had_quorum || facts->is_outlived) {
        error_add(
            out,
            "has no effect, because the cluster has had a quorum since it was set. "
            "To recover, start this node once without the setting, and then with it");
    } else if (facts->hears_newer) {
        error_add(out, "waits, because the log of ");
        membership_add_names(replica_book(engine->replica), own->newer, out);
        error_add(out,
                  " is newer than this node's, and may hold acknowledged writes. Name "
                  "that node in the setting, or stop it to give those writes up");
    } else {
        error_add(out, "takes effect within %d s, unless a quorum responds",
                  DECLARED_SILENCE_MS / 1000);
    }
}

static void
explain_other(const struct engine *engine, struct paxos_id id, struct error *out)
{
    const struct declared_recover *own = &engine->declared.recover;
    struct paxos_id heard = paxos_news_of(replica_core(engine->replica)).foreign_id;
    if (origin_is_successor(id, lost_id(own)) &&
        origin_is_successor(heard, lost_id(own))) {
        error_add(
            out, "has taken effect twice: a second recovered cluster runs. " GIVE_ONE_UP);
    } else if (origin_is_successor(id, lost_id(own))) {
        error_add(out,
                  "has taken effect: this is the recovered cluster. Remove the setting "
                  "(CONSENS_RECOVER)");
    } else if (!id_is_none(id)) {
        error_add(
            out,
            "has no effect: the id of this node's cluster is %016llx%016llx. Correct or "
            "remove the setting",
            (unsigned long long)id.high, (unsigned long long)id.low);
    } else if (is_named(engine)) {
        error_add(
            out,
            "has no effect: this node has no data to recover. It joins the cluster if "
            "there is one; otherwise name a node that has data");
    } else if (declared_recover_is_outside(engine) && !names_member(engine)) {
        error_add(out,
                  "names %s, which is no founder and has not called. No empty cluster"
                  " forms meanwhile. Start that node, add it to the list of nodes, or"
                  " correct or remove the setting",
                  own->value.node);
    } else {
        error_add(out, "waits for %s to recover the cluster. This node then joins it",
                  own->value.node);
    }
}

static struct sibling_facts gather_sibling(const struct engine *engine)
{
    const struct paxos_core *core = replica_core(engine->replica);
    const struct paxos_config *config = paxos_config_of(core);
    const struct paxos_news news = paxos_news_of(core);
    struct paxos_id lost = lost_id(&engine->declared.recover);
    bool is_sibling = origin_is_successor(config->cluster_id, lost) &&
                      origin_is_successor(news.foreign_id, lost) &&
                      !field_same_id(news.foreign_id, config->cluster_id);
    return (struct sibling_facts){
        .has_changed = config->generation > REFOUND_GENERATION,
        .sibling_members = is_sibling ? news.foreign_members : 0,
    };
}

enum declared_step declared_recover_watch(struct engine *engine, uint64_t now_ms)
{
    struct declared_recover *own = &engine->declared.recover;
    if (own->value.node[0] == '\0') {
        return DECLARED_NONE;
    }
    struct paxos_id id = paxos_config_of(replica_core(engine->replica))->cluster_id;
    enum declared_step step = DECLARED_NONE;
    struct error warning;
    (void)error_set(&warning, "server/recover = %s ", engine->settings->recover);
    if (field_same_id(id, lost_id(own))) {
        const struct recover_facts facts = gather_facts(engine, now_ms);
        step = declared_await(&own->timer, declared_judge_recover(&facts), now_ms);
        note_outlived(engine, now_ms);
        explain_old(engine, &facts, &warning);
    } else {
        const struct sibling_facts facts = gather_sibling(engine);
        step = declared_judge_sibling(&facts).step;
        explain_other(engine, id, &warning);
    }
    declared_notify(&own->notice, "recover_setting", &warning, now_ms);
    return step;
}
