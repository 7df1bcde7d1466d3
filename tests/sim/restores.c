/*
 * restores.c - an operator makes backups with `recover` and restores them: whole clusters, twice,
 * host by host, beside nodes of an earlier attempt, with other files and words, as copies, with
 * --join, and with power failures in between. Each write has a key of its own.
 */
#include "sim/restores.h"

#include "base/check.h"
#include "engine/kv/records/record.h"
#include "engine/replica/origin.h"
#include "engine/service/members/advice.h"
#include "node/start/offline_replay.h"
#include "node/start/restore.h"
#include "node/start/state_file.h"
#include "sim/machines.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    FILES_MAX = 4,
    CLUSTERS_MAX = 256,
    WRITES_MAX = 2048,
    ACTIONS = 14,
    WRITE_PERMILLE = 60, // of the turns
    KEY_BYTES = 16,
};

#define SETTLE_US                                                                        \
    (9 * SECOND) // time to form, to name a learner and to bring it up to date

// The options of a restore. A `word` below is an index of this table.
static const struct {
    const char *word;
    uint64_t jump;
} OPTIONS[] = {{"", ORIGIN_JUMP_BY_CLOCK},
               {"other", ORIGIN_JUMP_BY_CLOCK},
               {"", 0},
               {"", 1000000}};

enum { OPTION_COUNT = sizeof OPTIONS / sizeof OPTIONS[0] };

struct source {    // of a directory's first data
    uint32_t file; // from 1; 0: the directory began empty
    uint32_t word;
};

struct directory {
    struct source source;
    uint64_t made_us;
};

struct file {
    struct sim_disk *disk;
    struct snapshot_head head;
    uint64_t keys;
};

struct cluster {
    struct paxos_id id;
    struct directory
        first; // of the first node that had its Config; made_us: when that was
    bool has_writes;
};

struct write {
    const struct cluster *cluster; // that acknowledged it; NULL: none has
    uint64_t revision;
    uint64_t sent_us;
    uint64_t acknowledged_us;
};

struct restores {
    struct world *world;
    struct random random;
    struct machines machines;
    struct directory directories[NODES_MAX];
    struct source copies[NODES_MAX]; // of the image that each disk has kept; file 0: none
    struct source plan;              // the operator restores this one, unless by mistake
    struct file files[FILES_MAX + 1];
    uint32_t file_count;
    struct cluster clusters[CLUSTERS_MAX];
    uint32_t cluster_count;
    struct write writes[WRITES_MAX]; // by ticket
    uint32_t write_count;
    bool is_writing;
};

#define FAIL(self, rule, ...)                                                            \
    report_fail((self)->world, rule, nullptr, 0, NO_BALLOT, __VA_ARGS__)

static struct cs_view key_of(uint64_t ticket, char key[KEY_BYTES])
{
    (void)snprintf(key, KEY_BYTES, "k%u", (unsigned)ticket);
    return view_of_text(key);
}

static bool has_write(const struct kv *kv, uint64_t ticket, uint64_t revision)
{
    char key[KEY_BYTES];
    struct kv_item item;
    return kv_get(kv, key_of(ticket, key), &item) == CS_OK &&
           item.modified_revision == revision;
}

/* ---- judges ---- */

static struct cluster *find_cluster(struct restores *self, struct paxos_id id)
{
    for (uint32_t i = 0; i < self->cluster_count; i++) {
        if (atlas_same_id(self->clusters[i].id, id)) {
            return &self->clusters[i];
        }
    }
    return nullptr;
}

/* C9: a cluster begins with one source, and no later restore becomes a part of it. */
static void judge_directory(struct restores *self, const struct machine *machine)
{
    const struct paxos_config *config = paxos_config_of(replica_core(machine->replica));
    const struct directory *directory = &self->directories[machine->seat];
    if (config->member_count == 0) {
        return;
    }
    struct cluster *cluster = find_cluster(self, config->cluster_id);
    if (cluster == nullptr) {
        CHECK(self->cluster_count < CLUSTERS_MAX);
        cluster = &self->clusters[self->cluster_count++];
        *cluster = (struct cluster){.id = config->cluster_id,
                                    .first = {directory->source, self->world->now_us}};
    }
    const struct source *first = &cluster->first.source;
    const struct source *own = &directory->source;
    bool is_learner =
        own->file == 0 && (config->named[machine->seat] != 0 || config->generation > 0);
    bool is_same = own->file == first->file && own->word == first->word;
    // Two files may have the same bytes.
    if (!is_same && own->file != 0 && first->file != 0 && own->word == first->word) {
        is_same = self->files[own->file].head.digest.high ==
                  self->files[first->file].head.digest.high;
    }
    if (own->file != 0 && directory->made_us > cluster->first.made_us) {
        FAIL(self, "C9", "n%u was restored, and is in a cluster that existed before",
             machine->seat);
    } else if (!is_same && !is_learner) {
        FAIL(self, "C9", "n%u has file %u and word %u, its cluster file %u and word %u",
             machine->seat, own->file, own->word, first->file, first->word);
    }
}

/* I9: `kv` has each write that the cluster acknowledged before this time. */
static void judge_kept(struct restores *self,
                       const struct cluster *cluster,
                       const struct kv *kv,
                       uint64_t before_us,
                       const char *rule)
{
    for (uint32_t i = 1; i <= self->write_count; i++) {
        const struct write *write = &self->writes[i];
        if (write->cluster == cluster && write->acknowledged_us < before_us &&
            !has_write(kv, i, write->revision)) {
            FAIL(self, rule, "the acknowledged write k%u is lost", i);
        }
    }
}

/*
 * C10: a restored cluster is above its file and the clock, and has no revision of another such
 * cluster. After a chosen jump it is just that far above its file.
 */
static void
judge_revision(struct restores *self, const struct cluster *cluster, uint64_t revision)
{
    uint32_t file = cluster->first.source.file;
    if (file == 0) {
        return;
    }
    uint64_t jump = OPTIONS[cluster->first.source.word].jump;
    if (jump != ORIGIN_JUMP_BY_CLOCK) {
        uint64_t start = self->files[file].head.revision + jump;
        if (revision <= start || revision > start + WRITES_MAX) {
            FAIL(self, "C10", "revision %llu does not follow the chosen jump",
                 (unsigned long long)revision);
        }
        return;
    }
    if (revision <= self->files[file].head.revision ||
        revision <= origin_next_revision(0, WALL_US)) {
        FAIL(self, "C10", "revision %llu is not above the file and the clock",
             (unsigned long long)revision);
    }
    for (uint32_t i = 1; i <= self->write_count; i++) {
        const struct cluster *other = self->writes[i].cluster;
        if (other != nullptr && OPTIONS[other->first.source.word].jump == jump &&
            self->writes[i].revision == revision) {
            FAIL(self, "C10", "revision %llu was that of k%u before",
                 (unsigned long long)revision, i);
        }
    }
}

static void
take_answer(void *context, const struct machine *machine, const struct response *reply)
{
    struct restores *self = context;
    struct write *write = &self->writes[reply->id];
    if (reply->result.status != CS_CREATED) {
        TRACE(self->world, nullptr, "n%u refuses k%llu: %.*s", machine->seat,
              (unsigned long long)reply->id, (int)reply->detail.bytes,
              (const char *)reply->detail.data);
        return;
    }
    judge_directory(self, machine);
    struct cluster *cluster =
        find_cluster(self, paxos_config_of(replica_core(machine->replica))->cluster_id);
    TRACE(self->world, nullptr, "n%u acknowledges k%llu, revision %llu", machine->seat,
          (unsigned long long)reply->id, (unsigned long long)reply->revision);
    judge_kept(self, cluster, replica_state(machine->replica), write->sent_us, "I9");
    judge_revision(self, cluster, reply->revision);
    self->world->stats->restored_clusters +=
        !cluster->has_writes && cluster->first.source.file != 0;
    cluster->has_writes = true;
    write->cluster = cluster;
    write->revision = reply->revision;
    write->acknowledged_us = self->world->now_us;
}

/* ---- time and clients ---- */

static struct machine *draw_machine(struct restores *self)
{
    return &self->machines.at[random_below(&self->random, self->machines.count)];
}

static void send_write(struct restores *self, struct machine *machine)
{
    char key[KEY_BYTES];
    if (machine->replica == nullptr || self->write_count + 1 == WRITES_MAX) {
        return;
    }
    uint32_t ticket = ++self->write_count;
    struct request request = {.ticket = ticket,
                              .command = {.op.number = OP_PUT,
                                          .op.key = key_of(ticket, key),
                                          .op.value = view_of_text("v")},
                              .timeout_ms = 1000};
    self->writes[ticket] = (struct write){.sent_us = self->world->now_us};
    service_on_request(machine->service, 1, &request, self->world->now_us / MS);
}

static void pass(struct restores *self, uint64_t time_us)
{
    struct world *world = self->world;
    uint64_t end_us = world->now_us + time_us;
    do {
        if (random_permille(&self->random, WRITE_PERMILLE) && self->is_writing) {
            send_write(self, draw_machine(self));
        }
        machines_turn(&self->machines);
        for (uint32_t seat = 0; seat < self->machines.count; seat++) {
            if (self->machines.at[seat].replica != nullptr) {
                judge_directory(self, &self->machines.at[seat]);
            }
        }
    } while (world->now_us < end_us && !world->violation.is_found);
}

static uint64_t draw_pause_us(struct restores *self)
{
    return random_skewed(&self->random, 5 * MS, 1500 * MS);
}

/* ---- recover ---- */

/* The rule that `consens recover` prints. */
static bool is_better(const struct offline_replay *left,
                      const struct offline_replay *right)
{
    if (left->decided > right->length || right->decided > left->length) {
        return left->decided > right->length;
    }
    int order = paxos_ballot_compare(left->accepted, right->accepted);
    return order != 0 ? order > 0 : left->length > right->length;
}

static void write_file(struct restores *self, const struct offline_replay *survivor)
{
    struct file *file = &self->files[++self->file_count];
    struct error error;
    struct snapshot_report report;
    file->disk = sim_disk_new(1, DISK_BYTES);
    const struct files files = sim_disk_files(file->disk);
    CHECK(state_file_write(&files, survivor->kv, &survivor->head, &error));
    CHECK(snapshot_verify(&files, survivor->head.slot, KV_RECORD_NEWEST, &report) ==
          WAL_OK);
    file->head = report.head;
    file->keys = kv_item_count(survivor->kv);
    self->plan = (struct source){.file = self->file_count};
    if (random_permille(&self->random, 300)) {
        self->plan.word = (uint32_t)random_below(&self->random, OPTION_COUNT);
    }
}

/* M7: the best file of a quorum of stopped voters has all that their cluster acknowledged. */
static void recover(struct restores *self)
{
    static struct offline_replay best;
    static struct offline_replay next;
    uint32_t count = self->machines.count;
    uint32_t first = draw_machine(self)->seat;
    uint32_t voters = 0;
    best.kv = nullptr;
    for (uint32_t i = 0; i < paxos_quorum_promise(count); i++) {
        struct machine *machine = &self->machines.at[(first + i) % count];
        struct error error;
        machine_crash(machine, draw_pause_us(self));
        uint64_t writes = sim_disk_counters_of(machine->disk).writes;
        if (offline_replay_read_files(&machine->files, &next, &error) != 0) {
            continue;
        }
        if (sim_disk_counters_of(machine->disk).writes != writes) {
            FAIL(self, "M7", "recover wrote to the disk of n%u", machine->seat);
        }
        bool is_same = best.kv == nullptr ||
                       atlas_same_id(next.head.cluster_id, best.head.cluster_id);
        voters += is_same && !next.is_learner;
        self->world->stats->recovered_undecided +=
            next.head.revision > next.decided_revision;
        if (is_same && (best.kv == nullptr || is_better(&next, &best))) {
            kv_destroy(&best.kv);
            best = next;
        } else {
            kv_destroy(&next.kv);
        }
    }
    TRACE(self->world, nullptr, "%u voters from n%u on are recovered", voters, first);
    if (voters == paxos_quorum_promise(count)) {
        judge_kept(self, find_cluster(self, best.head.cluster_id), best.kv, NEVER, "M7");
    }
    if (best.kv != nullptr && self->file_count < FILES_MAX) {
        write_file(self, &best);
    }
    kv_destroy(&best.kv);
}

/* ---- restore ---- */

static void
replace_directory(struct restores *self, struct machine *machine, struct source source)
{
    machine_crash(machine, random_skewed(&self->random, MS, 300 * MS));
    machine->joins = random_permille(&self->random, 500);
    self->directories[machine->seat] =
        (struct directory){source, self->world->now_us + 1};
    self->world->stats->restored_beside += source.file != 0 && self->cluster_count > 1;
}

static void wipe(struct restores *self, struct machine *machine, struct source source)
{
    replace_directory(self, machine, source);
    sim_disk_reset(machine->disk, random_draw(&self->random));
    self->copies[machine->seat].file = 0;
}

static int
write_directory(struct restores *self, struct machine *machine, struct source source)
{
    const struct file *file = &self->files[source.file];
    const struct files files = sim_disk_files(file->disk);
    struct snapshot_reader reader;
    struct error error;
    CHECK(snapshot_reader_open(&reader, &files, file->head.slot, KV_RECORD_NEWEST) ==
          WAL_OK);
    struct kv *kv = state_file_read(&reader, &error);
    struct snapshot_head head = reader.head;
    snapshot_reader_close(&reader);
    CHECK(kv != nullptr);
    beginning_prepare(kv, &head, OPTIONS[source.word].word,
                      (struct origin_loss){.jump = OPTIONS[source.word].jump});
    int code = restore_write(&machine->files, &(struct backup){.kv = kv, .head = head},
                             &(struct source_note){}, machines_draw_id(&self->machines),
                             nullptr, &error);
    kv_destroy(&kv);
    return code;
}

static void restore(struct restores *self, struct machine *machine, struct source source)
{
    TRACE(self->world, nullptr, "n%u is restored from file %u, word %u", machine->seat,
          source.file, source.word);
    wipe(self, machine, source);
    if (random_permille(&self->random, 200)) {
        // The power fails. The next restore goes on, or finds that the first one had finished.
        sim_disk_crash_after(machine->disk, random_below(&self->random, 24));
        (void)write_directory(self, machine, source);
        sim_disk_restart(machine->disk);
        (void)write_directory(self, machine, source);
    } else {
        CHECK(write_directory(self, machine, source) == 0);
    }
    sim_disk_keep_image(machine->disk);
    self->copies[machine->seat] = source;
}

static void restore_all(struct restores *self)
{
    uint32_t count = self->machines.count;
    uint32_t first = draw_machine(self)->seat;
    bool is_at_once = random_permille(&self->random, 400);
    for (uint32_t i = 0; i < count; i++) {
        restore(self, &self->machines.at[(first + i) % count], self->plan);
        if (!is_at_once) {
            pass(self, draw_pause_us(self));
        }
    }
}

/* A disk image that was taken right after the restore is put back. */
static void put_copy_back(struct restores *self, struct machine *machine)
{
    if (self->copies[machine->seat].file != 0) {
        TRACE(self->world, nullptr, "n%u gets a copy of its restored directory",
              machine->seat);
        replace_directory(self, machine, self->copies[machine->seat]);
        sim_disk_put_image_back(machine->disk);
    }
}

static void act(struct restores *self)
{
    struct machine *machine = draw_machine(self);
    struct source mistake = {
        .file = (uint32_t)random_between(&self->random, 1, self->file_count)};
    mistake.word = (uint32_t)random_below(&self->random, OPTION_COUNT);
    uint64_t action = random_below(&self->random, 12);
    if (action < 4) {
        restore_all(self);
    } else if (action < 6) {
        restore(self, machine, action == 4 ? self->plan : mistake);
    } else if (action == 6) {
        put_copy_back(self, machine);
    } else if (action == 7) {
        TRACE(self->world, nullptr, "n%u loses its disk", machine->seat);
        wipe(self, machine, (struct source){});
    } else if (action < 10) {
        recover(self);
    } else {
        TRACE(self->world, nullptr, "n%u crashes", machine->seat);
        machine_crash(machine, draw_pause_us(self));
    }
    pass(self, draw_pause_us(self));
}

/* ---- the end ---- */

static bool is_level(const struct machine *machine)
{
    if (machine->replica == nullptr) {
        return false;
    }
    const struct paxos_view view = *replica_view(machine->replica);
    return view.role >= PAXOS_FOLLOWER && view.happy && view.decided == view.length &&
           paxos_config_of(replica_core(machine->replica))->is_joining == 0;
}

static bool says_why(const struct restores *self, uint32_t seat)
{
    const struct replica *replica = self->machines.at[seat].replica;
    struct error advice = {};
    if (replica == nullptr || !advice_add(replica, &advice)) {
        return false;
    }
    TRACE(self->world, nullptr, "n%u says: %s", seat, advice.text);
    return true;
}

/* Lets time pass until each node votes under a leader, or with `may_wait` says why it does not. */
static void settle(struct restores *self, bool may_wait, const char *when)
{
    uint64_t end_us = self->world->now_us + SETTLE_US;
    uint32_t seat = 0;
    while (seat < self->machines.count && self->world->now_us < end_us &&
           !self->world->violation.is_found) {
        pass(self, 500 * MS);
        seat = 0;
        while (seat < self->machines.count && (is_level(&self->machines.at[seat]) ||
                                               (may_wait && says_why(self, seat)))) {
            seat++;
        }
    }
    if (seat < self->machines.count) {
        FAIL(self, "C9", "n%u does not serve %s", seat, when);
    }
}

static void end_seed(struct restores *self)
{
    struct machines *machines = &self->machines;
    machines->is_calm = true;
    self->is_writing = false;
    pass(self, 3 * SECOND);
    settle(self, true, "and does not say why");
    // Host by host, a cluster may form with directories that were waiting. The others say so.
    restore_all(self);
    settle(self, true, "after a restore, and does not say why");
    for (uint32_t seat = 0; seat < machines->count; seat++) {
        restore(self, &machines->at[seat], self->plan);
    }
    settle(self, false, "after all nodes were restored at once");
    if (machines->count > 2 && !self->world->violation.is_found) {
        wipe(self, draw_machine(self), (struct source){});
        settle(self, false, "after a disk of the restored cluster was lost");
    }
    for (uint32_t seat = 0; seat < machines->count && !self->world->violation.is_found;
         seat++) {
        const struct kv *kv = replica_state(machines->at[seat].replica);
        if (kv_item_count(kv) != self->files[self->plan.file].keys ||
            kv_revision(kv) != kv_revision(replica_state(machines->at[0].replica))) {
            FAIL(self, "C9",
                 "n%u has other keys than the file, or another revision than n0", seat);
        }
    }
}

bool restores_run(struct world *world, uint64_t seed, bool is_tracing)
{
    static const uint32_t COUNTS[] = {1, 2, 3, 3, 3, 3, 3, 5};
    struct restores *self = calloc(1, sizeof *self);
    CHECK(self != nullptr);
    machines_reset_world(world, seed, is_tracing);
    self->world = world;
    random_init(&self->random, seed, 40);
    world->swarm.node_count = COUNTS[random_below(&self->random, 8)];
    machines_init(&self->machines, world, world->swarm.node_count);
    self->machines.snapshot_slots = random_below(&self->random, 2) * 10;
    self->machines.hooks = (struct machine_hooks){.context = self, .answer = take_answer};
    self->is_writing = true;
    while (self->file_count == 0 && !world->violation.is_found) {
        pass(self, SECOND);
        recover(self);
    }
    for (uint32_t i = 0; i < ACTIONS && !world->violation.is_found; i++) {
        act(self);
    }
    if (!world->violation.is_found) {
        end_seed(self);
    }
    machines_fini(&self->machines);
    for (uint32_t i = 1; i <= self->file_count; i++) {
        sim_disk_destroy(&self->files[i].disk);
    }
    free(self);
    return !world->violation.is_found;
}
