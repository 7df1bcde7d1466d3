#include "node/takeover/takeover.h"

#include "base/fs/owner.h"
#include "base/log.h"
#include "config/etcd/members.h"
#include "config/etcd/urls.h"
#include "config/names.h"
#include "engine/paxos/member.h"
#include "node/datadir/notes.h"
#include "node/run/members_writer.h"
#include "node/start/directory.h"
#include "node/start/disk_facts.h"
#include "node/start/nearby_data.h"
#include "node/start/probe.h"
#include "node/takeover/takeover_files.h"
#include "node/takeover/takeover_refusal.h"
#include "node/takeover/takeover_setup.h"

#include <errno.h>

struct own_files {
    struct member_info info; // its own, from the file `members`; or all zero
    struct error outdated_url;
};

bool takeover_is_pending(const struct settings *settings)
{
    return settings->takeover != nullptr && settings->takeover->stage == TAKEOVER_PENDING;
}

bool takeover_may_lack_writes(const struct settings *settings)
{
    return takeover_is_pending(settings) && (!settings->takeover->etcd.log.has_run ||
                                             settings->takeover->has_dropped_members);
}

/* The import has made the jump of server/bump-revision already. */
bool takeover_jumps_by_clock(const struct settings *settings)
{
    return takeover_may_lack_writes(settings) && settings->jump[0] == '\0';
}

/* ---- the own node ---- */

static void set_name(struct settings *settings, const char *name)
{
    struct settings_node *own = &settings->nodes[settings->node_index];
    (void)snprintf(own->name, sizeof own->name, "%.*s", SETTINGS_NAME_BYTES - 1, name);
    memcpy(settings->own_written.name, own->name, sizeof own->name);
    if (strcmp(settings->takeover->given_name, name) != 0) {
        log_line(LOG_LEVEL_WARN,
                 "event=name_ignored meaning=\"the setting name is %s, but the data "
                 "directory is that of the member %s, which keeps its name in this "
                 "cluster\"",
                 settings->takeover->given_name, name);
    }
}

/* "default" is etcd's name without --name. An operator who omits that flag wants no renaming. */
static bool is_name_given(const struct takeover *takeover)
{
    return takeover != nullptr && strcmp(takeover->given_name, "default") != 0;
}

/* True if --name differs from the stored name, which only force-new-cluster can change. */
bool takeover_has_other_name(const struct settings *settings)
{
    return is_name_given(settings->takeover) &&
           strcmp(settings->takeover->given_name,
                  settings->nodes[settings->node_index].name) != 0;
}

/* Adopts --name between two runs, for the cluster that force-new-cluster is about to make. */
void takeover_rename(struct settings *settings)
{
    set_name(settings, settings->takeover->given_name);
    log_set_name(settings->takeover->given_name);
}

static void set_advertised(struct settings *settings, const char *address)
{
    struct settings_node *own = &settings->nodes[settings->node_index];
    (void)snprintf(own->peer_advertise, sizeof own->peer_advertise, "%s", address);
    memcpy(settings->own_written.peer_advertise, own->peer_advertise,
           sizeof own->peer_advertise);
}

static enum engine_exit
read_own_files(struct disk_facts *found, struct own_files *out, struct error *out_error)
{
    const char *path = found->peer_facts.settings->data_directory;
    struct files files;
    struct address_book address_book;
    *out = (struct own_files){};
    enum engine_exit code = directory_settle(path, FOR_NODE, out_error);
    if (code != ENGINE_EXIT_OK) {
        return code;
    }
    int error =
        -files_inspect_directory(&files, path, out_error->text, sizeof out_error->text);
    if (error != 0) {
        return error == ENOENT || error == ENOTDIR ? ENGINE_EXIT_OK
                                                   : ENGINE_EXIT_DIRECTORY;
    }
    error = disk_facts_take_disk(found, &files);
    members_writer_read(&files, &address_book);
    out->info = address_book.infos[address_book.own_index];
    (void)note_read(&files, NOTE_URL, &out->outdated_url);
    files_close_directory(&files);
    // Opening the directory explains files of another user.
    return directory_check(path, error == EACCES ? 0 : error, out_error);
}

/* ---- etcd's members ---- */

static bool is_name_usable(const struct etcd_members *members, const char *name)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < members->count; i++) {
        count += strcmp(members->items[i].name, name) == 0;
    }
    return count == 1 && strlen(name) < SETTINGS_NAME_BYTES && name_is_of_node(name);
}

/*
 * Gives each founder a name that is valid here, if need be its id. Members without a name have not
 * started. They are left out only if the others meet each of etcd's quorums (C12).
 */
static void name_founders(struct etcd_members *members)
{
    uint32_t voters = 0;
    uint32_t named = 0;
    uint32_t renamed = 0; // a mask
    for (uint32_t i = 0; i < members->count; i++) {
        voters += !members->items[i].is_learner;
        named += !members->items[i].is_learner && members->items[i].name[0] != '\0';
    }
    for (uint32_t i = 0; i < members->count; i++) {
        const struct etcd_member *member = &members->items[i];
        bool needs_name = member->name[0] == '\0'
                              ? 2 * named < voters && !member->is_learner
                              : !is_name_usable(members, member->name);
        renamed |= (uint32_t)needs_name << i;
    }
    for (uint32_t i = 0; i < members->count; i++) {
        if (mask_has(renamed, i)) {
            (void)snprintf(members->items[i].name, sizeof members->items[i].name, "%llx",
                           (unsigned long long)members->items[i].id);
        }
    }
}

static bool check_members(struct etcd_directory *etcd, struct error *out_error)
{
    struct etcd_members *members = &etcd->members;
    unsigned long long id = etcd->log.member_id;
    const struct etcd_member *own = etcd_members_find(members, id);
    uint32_t learners = 0;
    for (uint32_t i = 0; i < members->count; i++) {
        learners += members->items[i].is_learner && members->items[i].name[0] != '\0';
    }
    // The others would leave such a member out, or give it its id as a name.
    if (members->lacks_names && members->count > 1) {
        return error_set(out_error,
                         "etcd's files lack the name of a member that may have run: no "
                         "valid .snap file has it" START_ETCD_AGAIN
                         "all, and remove any member that has not started. If there is "
                         "none, or etcd fails here, replace this member in etcd");
    }
    if (own == nullptr || own->name[0] == '\0') {
        return error_set(
            out_error,
            "by its own files, the member %llx was removed from etcd's "
            "cluster or has not finished joining it" START_ETCD_AGAIN
            "all, and migrate those that etcdctl member list shows as started",
            id);
    }
    // Learners vote until the first leader has demoted them, and must not outvote etcd's quorum.
    return (members->count <= SETTINGS_NODES_MAX && learners <= 1) ||
           error_set(out_error,
                     "etcd has %u members and %u of them are running learners, but a "
                     "takeover allows %d and 1" START_ETCD_AGAIN
                     "all, and use etcdctl member remove or promote",
                     members->count, learners, SETTINGS_NODES_MAX);
}

/* As in etcd, the stored peer URL counts, and not that of the settings. */
static void adopt_peer_url(struct settings *settings, const struct etcd_member *own)
{
    struct takeover *takeover = settings->takeover;
    struct as_etcd_url url;
    struct error unused;
    char address[SETTINGS_TEXT_BYTES];
    const char *given = settings->own_written.peer_advertise;
    (void)snprintf(takeover->outdated_url, sizeof takeover->outdated_url, "-");
    if (!as_etcd_parse_peer_url(view_of(own->peer_urls, strcspn(own->peer_urls, ",")),
                                &url, &unused)) {
        return;
    }
    address_format("tcp://", &url.address, address, sizeof address);
    if (strcmp(address, given) != 0) {
        (void)snprintf(takeover->outdated_url, sizeof takeover->outdated_url, "%s",
                       given);
        set_advertised(settings, address);
    }
}

static bool list_founders(struct settings *settings, struct error *out_error)
{
    struct takeover *takeover = settings->takeover;
    struct etcd_directory *etcd = &takeover->etcd;
    char *list = takeover->founders;
    struct error why;
    name_founders(&etcd->members);
    // A new cluster of one takes the name of the settings, by which installers look for it.
    if (etcd->members.count == 1 && is_name_given(takeover) &&
        (settings->as_etcd.forces_new_cluster || !etcd->log.has_run)) {
        memcpy(etcd->members.items[0].name, takeover->given_name, SETTINGS_NAME_BYTES);
    }
    for (uint32_t i = 0; i < etcd->members.count; i++) {
        const struct etcd_member *member = &etcd->members.items[i];
        size_t used = strlen(list);
        if (member->name[0] != '\0') {
            (void)snprintf(list + used, sizeof takeover->founders - used, "%s%s=%.*s",
                           used > 0 ? "," : "", member->name,
                           (int)strcspn(member->peer_urls, ","), member->peer_urls);
        }
    }
    if (!check_members(etcd, out_error)) {
        return false;
    }
    const struct etcd_member *own =
        etcd_members_find(&etcd->members, etcd->log.member_id);
    set_name(settings, own->name);
    adopt_peer_url(settings, own);
    return as_etcd_set_members(settings, list, &why) ||
           error_set(out_error,
                     "etcd's members cannot be used: %.1000s" START_ETCD_AGAIN
                     "all, and use etcdctl member update",
                     why.text);
}

/*
 * True if another of etcd's members seems to run. force-new-cluster must not drop the others then,
 * because they may have a quorum.
 */
static bool finds_member(const struct settings *settings)
{
    const struct etcd_directory *etcd = &settings->takeover->etcd;
    struct address peers[PROBE_PEERS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < etcd->members.count && count < PROBE_PEERS_MAX; i++) {
        const char *urls = etcd->members.items[i].peer_urls;
        struct as_etcd_url url;
        struct error unused;
        if (etcd->members.items[i].id != etcd->log.member_id &&
            as_etcd_parse_peer_url(view_of(urls, strcspn(urls, ",")), &url, &unused) &&
            address_look_up(&url.address, &unused)) {
            peers[count++] = url.address;
        }
    }
    return etcd->members.count > 1 &&
           probe_finds_peer(settings, peers, count, START_LISTEN_MS);
}

/* For force-new-cluster: leaves this member as the only voter, so that it waits for no other. */
static void drop_other_members(struct takeover *takeover)
{
    struct etcd_directory *etcd = &takeover->etcd;
    const struct etcd_member *own =
        etcd_members_find(&etcd->members, etcd->log.member_id);
    if (own != nullptr && etcd->members.count > 1) {
        etcd->members.items[0] = *own;
        etcd->members.items[0].is_learner = false;
        etcd->members.count = 1;
        takeover->has_dropped_members = true;
        log_line(
            LOG_LEVEL_WARN,
            "event=etcd_members_dropped meaning=\"force-new-cluster makes this member a "
            "cluster of one. Writes that only the others had are lost\"");
    }
}

/* ---- the three kinds of directories ---- */

/* A restore by etcd's tools may serve clients that have long kept to the limits of consens. */
static bool check_setup(const struct settings *settings, struct error *out_error)
{
    return takeover_setup_check_installer(&settings->as_etcd, out_error) &&
           (!settings->takeover->etcd.log.has_run ||
            takeover_setup_check_limits(&settings->as_etcd, out_error));
}

static enum engine_exit
begin_takeover(struct settings *settings, struct start *start, struct error *out_error)
{
    struct takeover *takeover = settings->takeover;
    enum etcd_opening opening = etcd_directory_open(&takeover->etcd, out_error);
    enum engine_exit code = ENGINE_EXIT_OK;
    settings->is_join = false;
    settings->join_url[0] = '\0';
    start->facts[PORT_DIALED] =
        opening != ETCD_OPENED || (start->facts[PORT_ASKED] && finds_member(settings));
    if (start_step(start, START_AS_ETCD, 0).action == DO_TAKE_ALONE) {
        drop_other_members(takeover);
    }
    if (opening != ETCD_OPENED) {
        code = opening == ETCD_INCOMPLETE ? ENGINE_EXIT_DAMAGED : ENGINE_EXIT_DIRECTORY;
        error_add(out_error, "%s", opening == ETCD_INCOMPLETE ? TAKEOVER_REPLACE : "");
    } else if (!start->facts[DISK_STARTED] && !check_setup(settings, out_error)) {
        code = ENGINE_EXIT_SETTINGS;
    } else if (!takeover_files_check(takeover->member, out_error)) {
        code = ENGINE_EXIT_DIRECTORY;
    } else if (!list_founders(settings, out_error)) {
        code = ENGINE_EXIT_DAMAGED;
    }
    if (code != ENGINE_EXIT_OK) {
        etcd_directory_close(&takeover->etcd);
        takeover_refusal_advise(settings, out_error);
    }
    takeover->stage = TAKEOVER_PENDING;
    return code;
}

static enum engine_exit list_initial(struct settings *settings, struct error *out_error)
{
    return as_etcd_set_initial_members(settings, out_error) ? ENGINE_EXIT_OK
                                                            : ENGINE_EXIT_SETTINGS;
}

/* A cluster that already runs under an installer must still be able to replace a member. */
static bool check_empty_start(const struct settings *settings, struct error *out_error)
{
    return takeover_setup_check_relative(&settings->as_etcd, out_error) &&
           (settings->is_join ||
            takeover_setup_check_installer(&settings->as_etcd, out_error));
}

static enum engine_exit
resume(struct settings *settings, const struct own_files *own, struct error *out_error)
{
    if (own->info.name[0] == '\0') {
        return list_initial(settings, out_error); // nothing else has the addresses
    }
    set_name(settings, own->info.name);
    if (own->info.peer[0] != '\0' &&
        strcmp(own->outdated_url.text, settings->own_written.peer_advertise) == 0) {
        set_advertised(settings, own->info.peer);
    }
    return ENGINE_EXIT_OK;
}

static const char *name_etcd_directories(const struct member_files *files)
{
    return files->has_nested ? "member" : files->has_snap ? "snap and wal" : "wal";
}

static enum engine_exit choose(struct settings *settings,
                               const struct member_files *files,
                               struct error *out_error)
{
    struct takeover *takeover = settings->takeover;
    struct disk_facts found = {};
    struct own_files own;
    bool *facts = found.peer_facts.start.facts;
    peer_facts_take_settings(&found.peer_facts, settings);
    enum engine_exit code = read_own_files(&found, &own, out_error);
    if (code != ENGINE_EXIT_OK) {
        return code;
    }
    facts[FILES_SNAP] = files->has_snap;
    facts[FILES_ETCD] = files->has_snap || files->has_wal;
    facts[FILES_WAL_DIR] =
        !files->is_closed && etcd_directory_has_segments(takeover->etcd.wal_path);
    facts[FILES_MOVED] = files->has_kept;
    facts[FILES_NESTED] = files->has_nested;
    facts[FILES_NEARBY] = nearby_data_find(settings, &found.detail);
    const struct start_plan plan = start_step(&found.peer_facts.start, START_AS_ETCD, 0);
    if (plan.reason == WHY_BESIDE_ETCD) {
        (void)error_set(&found.detail, "%s", name_etcd_directories(files));
    }
    if (plan.action == DO_REFUSE) {
        return disk_facts_explain(&found, plan.reason, nullptr, out_error);
    }
    if (plan.action == DO_TAKE_OVER || plan.action == DO_ASK_PORT) {
        return begin_takeover(settings, &found.peer_facts.start, out_error);
    }
    if (facts[DISK_CONFIG] || facts[DISK_RESTORED]) {
        settings->is_join =
            false; // as in etcd, the state means nothing for a directory with data
        takeover->stage = facts[DISK_IMPORTING] ? TAKEOVER_MOVING
                          : files->is_closed    ? TAKEOVER_CLOSED
                                                : TAKEOVER_OPEN;
    } else if (!check_empty_start(settings, out_error)) {
        return ENGINE_EXIT_SETTINGS;
    }
    return plan.action == DO_RESUME ? resume(settings, &own, out_error)
                                    : list_initial(settings, out_error);
}

static void set_paths(const struct as_etcd *given, struct takeover *takeover)
{
    struct etcd_directory *etcd = &takeover->etcd;
    (void)snprintf(takeover->member, sizeof takeover->member, "%s/member",
                   given->directory);
    (void)snprintf(etcd->snap_path, sizeof etcd->snap_path, "%s/snap", takeover->member);
    (void)snprintf(etcd->wal_path, sizeof etcd->wal_path, "%s/wal", takeover->member);
    if (given->wal_directory[0] != '\0') {
        (void)snprintf(etcd->wal_path, sizeof etcd->wal_path, "%s", given->wal_directory);
    }
}

int takeover_prepare(struct settings *settings, struct error *out_error)
{
    static struct takeover takeover;
    struct member_files files;
    takeover = (struct takeover){};
    memcpy(takeover.given_name, settings->nodes[settings->node_index].name,
           SETTINGS_NAME_BYTES);
    settings->takeover = &takeover;
    set_paths(&settings->as_etcd, &takeover);
    int error = takeover_files_look(takeover.member, &files);
    if (error != 0) {
        (void)error_set(out_error, "%s cannot be read: %s. %s", takeover.member,
                        files_strerror(error).text,
                        error == EACCES ? "Run this program as etcd's user, or give this "
                                          "user the whole data directory with chown -R"
                                        : "Check the disk");
        return ENGINE_EXIT_DIRECTORY;
    }
    enum engine_exit code = choose(settings, &files, out_error);
    if (code != ENGINE_EXIT_OK) {
        return (int)code;
    }
    if (takeover_is_pending(settings)) {
        owner_make_directory(takeover.member,
                             settings->data_directory); // for etcd's user
    } else if (directory_make_parent(settings, out_error) != ENGINE_EXIT_OK) {
        return ENGINE_EXIT_DIRECTORY; // now, because the secret may have to be made there
    }
    bool is_alone = settings->node_count == 1 && !settings->is_join;
    return as_etcd_check_secret(settings, is_alone, out_error) ? 0 : ENGINE_EXIT_SETTINGS;
}
