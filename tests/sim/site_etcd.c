#include "sim/site_etcd.h"

#include "base/check.h"
#include "engine/kv/records/import.h"
#include "engine/paxos/member.h"
#include "engine/wal/restored.h"
#include "node/datadir/notes.h"
#include "node/datadir/replace.h"
#include "node/run/members_writer.h"
#include "node/start/restore.h"
#include "node/start/state_file.h"
#include "node/takeover/takeover_rank.h"

#include <stdio.h>

enum { ARRIVES_PERMILLE = 700, PARTIAL_PERMILLE = 60, KEY_BYTES = 16 };

/* ---- Raft ---- */

static bool is_quorum(const struct site_member *member, uint32_t mask)
{
    return 2 * mask_count(mask & member->log.members) > mask_count(member->log.members);
}

static uint32_t mask_running(const struct site_etcd *etcd)
{
    uint32_t mask = 0;
    for (uint32_t i = 0; i < SITE_NAMES; i++) {
        mask |= (uint32_t)etcd->members[i].runs << i;
    }
    return mask;
}

/* Any member whose log is as good as a quorum's may win, so a longer one may be overwritten. */
static void campaign(struct site_etcd *etcd, struct site_member *candidate)
{
    const struct site_log *own = &candidate->log;
    uint32_t votes = 0;
    uint64_t term = 0;
    for (uint32_t i = 0; i < SITE_NAMES; i++) {
        const struct site_member *voter = &etcd->members[i];
        bool is_better = voter->log.term > own->term ||
                         (voter->log.term == own->term && voter->log.index > own->index);
        votes |= (uint32_t)(voter->runs && !is_better) << i;
        term = voter->runs && voter->current_term > term ? voter->current_term : term;
    }
    if (candidate->runs && is_quorum(candidate, votes)) {
        etcd->leader = candidate;
        for (uint32_t i = 0; i < SITE_NAMES; i++) {
            if (etcd->members[i].runs) {
                etcd->members[i].current_term = term + 1;
            }
        }
    }
}

static struct site_member *find_leader(struct site *site)
{
    struct site_etcd *etcd = site->etcd;
    uint64_t first = random_below(&site->random, SITE_NAMES);
    etcd->leader = etcd->leader != nullptr && etcd->leader->runs ? etcd->leader : nullptr;
    for (uint32_t i = 0; i < SITE_NAMES && etcd->leader == nullptr; i++) {
        campaign(etcd, &etcd->members[(first + i) % SITE_NAMES]);
    }
    return etcd->leader;
}

/* Returns the members that have the new entry. */
static uint32_t append(struct site *site, struct site_member *leader, uint32_t permille)
{
    uint32_t mask = 0;
    leader->log.term = leader->current_term;
    leader->log.index++;
    for (uint32_t i = 0; i < SITE_NAMES; i++) {
        struct site_member *member = &site->etcd->members[i];
        if (member == leader ||
            (member->runs && random_permille(&site->random, permille))) {
            member->log = leader->log;
            member->current_term = leader->current_term;
            member->is_partial = !site->machines.is_calm &&
                                 random_permille(&site->random, PARTIAL_PERMILLE);
            mask |= 1u << i;
        }
    }
    return mask;
}

void site_etcd_write(struct site *site)
{
    struct site_member *leader = find_leader(site);
    if (leader == nullptr) {
        return;
    }
    uint32_t ticket = ++site->write_count;
    CHECK(ticket < SITE_WRITES_MAX);
    leader->log.writes.has[ticket] = leader->log.marked == 0; // the alarm refuses it
    uint32_t holders = append(site, leader, ARRIVES_PERMILLE);
    if (is_quorum(leader, holders) && leader->log.marked == 0) {
        TRACE(site->world, nullptr, "etcd acknowledges k%u on %x", ticket, holders);
        site->acknowledged.has[ticket] = true;
        site->counts->by_etcd++;
    }
}

bool site_etcd_change(struct site *site, uint32_t members, uint32_t marked)
{
    struct site_member *leader = find_leader(site);
    if (leader == nullptr || !is_quorum(leader, mask_running(site->etcd))) {
        return false;
    }
    TRACE(site->world, nullptr, "* etcd has the members %x, and marks %x", members,
          marked);
    leader->log.members = members;
    leader->log.marked = marked;
    (void)append(site, leader, 1000);
    return true;
}

/* ---- the members of a process ---- */

static bool finds_member(const struct site *site, uint32_t others)
{
    uint32_t running = mask_running(site->etcd);
    for (uint32_t i = 0; i < SITE_NAMES; i++) {
        // The probe lasts longer than a restart.
        const struct machine *machine = site->servers[i].machine;
        running |=
            (uint32_t)(machine->replica != nullptr || machine->start_at_us != NEVER) << i;
    }
    return (running & others) != 0;
}

bool site_etcd_choose(struct site *site, struct site_server *server)
{
    const struct site_member *member = site_member_of(site, server);
    struct site_process *process = &server->process;
    bool *facts = process->found.peer_facts.start.facts;
    uint32_t own = 1u << (server - site->servers);
    struct datadir_name kept;
    site_member_of(site, server)->takeover.rank.refuted = 0;
    peer_facts_take_settings(&process->found.peer_facts, &process->settings);
    CHECK(datadir_settle(&server->machine->files, &kept) == 0);
    CHECK(disk_facts_take_disk(&process->found, &server->machine->files) == 0);
    facts[FILES_SNAP] = facts[FILES_ETCD] = member->has_files;
    facts[FILES_MOVED] = member->has_moved;
    while (site_step(site, server, START_AS_ETCD) == DO_ASK_PORT) {
        facts[PORT_DIALED] = finds_member(site, member->log.members & ~own);
    }
    enum start_action action = process->plan.action;
    process->is_pending = action == DO_TAKE_OVER || action == DO_TAKE_ALONE;
    if (action != DO_LIST) {
        server->listed = action == DO_TAKE_OVER ? member->log.members : own;
        server->settings.is_join = false;
        site_list_nodes(site, server);
        process->settings = server->settings;
    }
    return !server->has_exited;
}

/* ---- the import ---- */

static void add_key(struct kv *kv, const char *key, uint64_t revision)
{
    CHECK(kv_import_item(kv, &(struct kv_item){.key = view_of_text(key),
                                               .value = view_of_text("v"),
                                               .created_revision = revision,
                                               .modified_revision = revision,
                                               .version = 1}));
}

/* A partial state ends halfway through the log. */
static struct kv *read_state(const struct site *site, const struct site_member *member)
{
    struct kv *kv = kv_new();
    uint64_t revision = 1;
    if (member->is_wrong) {
        add_key(kv, SITE_WRONG_KEY, revision);
    }
    for (uint32_t i = 1; i <= site->write_count; i++) {
        char key[KEY_BYTES];
        if (member->log.writes.has[i] &&
            (!member->is_partial || 2 * revision < member->log.index)) {
            (void)snprintf(key, sizeof key, "k%u", i);
            add_key(kv, key, ++revision);
        }
    }
    (void)kv_import_finish(kv, revision, 0, 0);
    return kv;
}

static void read_log(struct site_member *member, uint32_t own, uint32_t founders)
{
    struct takeover *takeover = &member->takeover;
    struct etcd_members *members = &takeover->etcd.members;
    *takeover = (struct takeover){.etcd.log = {.member_id = own + 1,
                                               .last_term = member->log.term,
                                               .last_index = member->log.index,
                                               .current_term = member->current_term,
                                               .has_run = member->log.term > 1}};
    for (uint32_t i = 0; i < SITE_NAMES; i++) {
        if (mask_has(founders, i)) {
            members->items[members->count++].id = i + 1;
        }
        if (mask_has(member->log.marked, i) && !member->ignores_alarm) {
            takeover->corrupt.members[takeover->corrupt.count++] = i + 1;
        }
    }
}

struct site_import {
    struct kv *kv;
    const struct takeover *takeover;
    struct paxos_id incarnation;
};

static bool write_state(const struct files *stage, void *context, struct error *out_why)
{
    const struct site_import *import = context;
    struct snapshot_head head = {.slot = 1,
                                 .time_ms = ETCD_IMPORT_TIME_MS,
                                 .digest = kv_import_digest(import->kv)};
    beginning_prepare(import->kv, &head, "", (struct origin_loss){.jump = 0});
    head.cluster_id =
        origin_of_takeover(head.revision, import->takeover->data, head.digest);
    struct wal_base base = snapshot_base_of(&head);
    base.origin = head.cluster_id;
    return restored_format_cleared(stage, &base, import->incarnation) == 0 &&
           state_file_write(stage, import->kv, &head, out_why);
}

bool site_etcd_import(struct site *site, struct site_server *server)
{
    struct site_member *member = site_member_of(site, server);
    struct takeover *takeover = &member->takeover;
    const struct files *files = &server->machine->files;
    struct site_import import = {read_state(site, member), takeover,
                                 machines_draw_id(&site->machines)};
    struct datadir_change change = {FATE_DROP, write_state, .context = &import};
    struct error why;
    uint64_t refuted = takeover->rank.refuted;
    read_log(member, (uint32_t)(server - site->servers), server->listed);
    takeover->rank.refuted = refuted;
    takeover->replay = (struct takeover_replay){.revision = kv_revision(import.kv),
                                                .committed_revision = 1};
    takeover_rank_describe(takeover, import.kv, !member->is_partial);
    takeover_rank_take_facts(takeover, files,
                             server->process.found.peer_facts.start.facts);
    server->process.found.peer_facts.start.facts[SELF_ALONE] =
        mask_count(server->listed) == 1;
    SITE_TRACE(site, server, "reads term %llu, index %llu, partial=%d",
               (unsigned long long)member->log.term,
               (unsigned long long)member->log.index, member->is_partial);
    enum start_action action = site_step(site, server, START_READ);
    bool is_done =
        action == DO_NOTHING ||
        (action == DO_IMPORT && note_write(files, NOTE_IMPORTING, "incomplete") == 0 &&
         datadir_replace(files, &change, &why) &&
         note_write(files, NOTE_IMPORTING,
                    takeover_rank_format_note(takeover, false).text) == 0);
    kv_destroy(&import.kv);
    return is_done;
}

bool site_etcd_compare(struct site *site, struct site_server *server)
{
    struct error why;
    enum takeover_verdict verdict =
        takeover_rank_compare(&site_member_of(site, server)->takeover,
                              &server->machine->files, server->machine->replica, &why);
    CHECK(verdict != VERDICT_UNREADABLE);
    if (verdict == VERDICT_DIFFERS) {
        SITE_TRACE(site, server, "differs from the best in %s", why.text);
    }
    return verdict == VERDICT_AGREES;
}

bool site_etcd_adopt(struct site *site,
                     struct site_server *server,
                     struct paxos_id origin)
{
    const struct takeover *takeover = &site_member_of(site, server)->takeover;
    const struct files *files = &server->machine->files;
    return note_write(files, NOTE_IMPORTING,
                      takeover_rank_format_note(takeover, true).text) == 0 &&
           restored_change_origin(files, origin, machines_draw_id(&site->machines)) == 0;
}

void site_etcd_finish(void *context, struct machine *machine)
{
    struct site *site = context;
    struct site_server *server = site_server_of(site, machine);
    if (!server->process.is_pending ||
        paxos_config_of(replica_core(machine->replica))->started == 0) {
        return;
    }
    struct site_member *member = site_member_of(site, server);
    SITE_TRACE(site, server, "%s", "moves etcd's files");
    CHECK(members_writer_write(&machine->files, replica_address_book(machine->replica)) ==
          0);
    CHECK(note_remove(&machine->files, NOTE_IMPORTING) == 0);
    server->process.is_pending = member->has_files = false;
    member->has_moved = true;
}
