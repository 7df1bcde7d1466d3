#include "node/start/offline_replay.h"

#include "base/check.h"
#include "base/limits.h"
#include "engine/replica/origin.h"
#include "engine/replica/slot.h"
#include "node/start/directory.h"
#include "node/start/state_file.h"

static bool load_base(const struct files *files,
                      const struct wal_recovery *recovery,
                      struct offline_replay *replay,
                      struct error *out_error)
{
    const struct wal_base *base = &recovery->base;
    struct state_file file;
    replay->head = (struct snapshot_head){.cluster_id = recovery->core.config.cluster_id,
                                          .slot = base->slot,
                                          .chain = base->chain,
                                          .time_ms = base->time_ms};
    if (base->slot == 0) {
        replay->kv = kv_new();
        CHECK(replay->kv != nullptr);
        return true;
    }
    replay->kv = state_file_load(files, recovery, &file);
    if (replay->kv == nullptr) {
        return error_set(out_error, "%s.", file.why.text);
    }
    if (origin_is_one(base->origin)) {
        origin_enter_cluster(replay->kv, replay->head.cluster_id);
    }
    replay->decided_revision = kv_revision(replay->kv);
    return true;
}

/* Returns false if this release cannot apply the slot, which may then be partly applied. */
static bool apply_slot(struct offline_replay *replay,
                       const struct paxos_entry *entry,
                       struct cs_view payload,
                       struct error *out_error)
{
    struct slot_run run;
    slot_begin(&run, replay->kv, entry, payload);
    while (slot_next(&run)) {
    }
    if (!slot_end(&run)) {
        slot_explain(entry->slot, run.needed_level, out_error);
        error_add(out_error, ".");
        return false;
    }
    replay->head.slot = entry->slot;
    replay->head.chain = entry->chain;
    replay->head.time_ms = entry->time_ms;
    if (entry->slot <= replay->decided) {
        replay->decided_revision = kv_revision(replay->kv);
    }
    return true;
}

static void note_lost_slots(const struct wal *wal, struct offline_replay *replay)
{
    size_t count = 0;
    const struct wal_damage *damages = wal_damages(wal, &count);
    (void)error_set(&replay->damage, "slot %llu of %llu cannot be read",
                    (unsigned long long)replay->head.slot + 1,
                    (unsigned long long)replay->length);
    for (size_t i = 0; i < count; i++) {
        error_add(&replay->damage, "; log-%010llu is damaged at offset %llu",
                  (unsigned long long)damages[i].segment,
                  (unsigned long long)damages[i].from_bytes);
    }
}

/* Stops at the first lost slot: applying later ones would give a state that never existed. */
static bool
apply_log(struct wal *wal, struct offline_replay *replay, struct error *out_error)
{
    struct wal_slice slice = {};
    bool is_read = true;
    while (is_read && replay->head.slot < replay->length) {
        if (wal_read(wal, replay->head.slot + 1, replay->length, LIMIT_MESSAGE_ENTRIES,
                     LIMIT_MESSAGE_BYTES, &slice) != WAL_OK) {
            is_read = error_set(out_error, "%s", wal_error(wal));
        } else if (slice.entry_count == 0) {
            note_lost_slots(wal, replay);
            break;
        }
        for (uint32_t i = 0; is_read && i < slice.entry_count; i++) {
            is_read = apply_slot(replay, &slice.entries[i], slice.payloads[i], out_error);
        }
    }
    wal_slice_fini(&slice);
    return is_read;
}

static bool is_learner(const struct paxos_config *config, struct paxos_id incarnation)
{
    bool is_waiting = config->is_joining != 0;
    for (uint32_t member = 0; member < config->member_count; member++) {
        is_waiting = is_waiting || (mask_has(config->learners, member) &&
                                    id_equal(config->incarnation[member], incarnation));
    }
    return is_waiting;
}

static int read_log(const struct files *files,
                    struct wal *wal,
                    const struct wal_recovery *recovery,
                    struct offline_replay *replay,
                    struct error *out_error)
{
    const struct paxos_recovered *core = &recovery->core;
    if (recovery->staleness != WAL_STALE_NONE && core->length == 0) {
        (void)error_set(out_error, "%s.", recovery->message);
        return ENGINE_EXIT_DAMAGED;
    }
    if (core->config.member_count == 0 || core->length == 0) {
        (void)error_set(out_error, "it contains no writes of a cluster.");
        return ENGINE_EXIT_DIRECTORY;
    }
    replay->accepted = core->accepted;
    replay->length = core->length;
    replay->decided = core->decided_whole;
    replay->members = paxos_config_members(&core->config);
    replay->is_learner = is_learner(&core->config, recovery->incarnation);
    replay->is_torn = recovery->torn_blocks > 0;
    if (recovery->staleness != WAL_STALE_NONE) {
        (void)error_set(&replay->damage, "%s", recovery->message);
    }
    if (!load_base(files, recovery, replay, out_error) ||
        !apply_log(wal, replay, out_error)) {
        kv_destroy(&replay->kv);
        return ENGINE_EXIT_DAMAGED;
    }
    replay->head.revision = kv_revision(replay->kv);
    replay->head.state = kv_digest(replay->kv);
    replay->head.level = kv_level(replay->kv);
    return ENGINE_EXIT_OK;
}

int offline_replay_read_files(const struct files *files,
                              struct offline_replay *out_replay,
                              struct error *out_error)
{
    struct wal *wal = nullptr;
    struct wal_recovery recovery;
    *out_replay = (struct offline_replay){};
    enum wal_status status = datadir_open_log(&wal, files, &recovery);
    if (status != WAL_OK) {
        (void)error_set(out_error, "%s", recovery.message);
        return status == WAL_UNUSABLE ? ENGINE_EXIT_DIRECTORY : ENGINE_EXIT_DAMAGED;
    }
    (void)halted_read(files, out_replay->halted);
    int code = read_log(files, wal, &recovery, out_replay, out_error);
    wal_close(&wal);
    return code;
}

int offline_replay_read_locked(const struct files *files,
                               const char *directory,
                               struct offline_replay *out_replay,
                               struct error *out_error)
{
    struct error why = {};
    int code = offline_replay_read_files(files, out_replay, &why);
    if (code != ENGINE_EXIT_OK) {
        (void)error_set(out_error,
                        "the data directory %s cannot be recovered: %s Use the "
                        "directory of another node, or restore a backup, which loses "
                        "the later writes%s",
                        directory, why.text,
                        code == ENGINE_EXIT_DAMAGED
                            ? ". A file snapshot-N in a data directory is a backup of "
                              "an earlier state"
                            : "");
    }
    const struct datadir_name kept = datadir_find_kept(files);
    if (code != ENGINE_EXIT_OK && kept.text[0] != '\0') {
        error_add(
            out_error,
            ". To save this node's earlier data, run consens recover FILE --data %s/%s"
            ", without other options or CONSENS_* variables",
            directory, kept.text);
    }
    return code;
}

int offline_replay_read(const char *directory,
                        struct offline_replay *out_replay,
                        struct error *out_error)
{
    struct files files;
    int code = (int)directory_settle(directory, FOR_RESCUE, out_error);
    if (code != ENGINE_EXIT_OK) {
        return code;
    }
    if (files_inspect_directory(&files, directory, out_error->text,
                                sizeof out_error->text) != 0) {
        return ENGINE_EXIT_DIRECTORY;
    }
    code = offline_replay_read_locked(&files, directory, out_replay, out_error);
    files_close_directory(&files);
    return code;
}
