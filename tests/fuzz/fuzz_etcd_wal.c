/*
 * etcd_wal: a segment of etcd's WAL, read beside the sample database and a .snap file.
 *
 *   - A refusal has a cause.
 *   - The kept entries ascend, and the members are distinct and have URLs.
 *   - Before the edits, a put at its end is refused or kept.
 *
 *   input  a count of edits, each an offset (2 bytes) and a byte; then records, each a type, a size
 *          (1 byte) and data. Records of the type STORE are the v2 store of the .snap file instead.
 */
#include "fuzz/input.h"

#include "etcd/file/import.h"
#include "etcd/file/members.h"
#include "node/takeover/takeover_log.h"
#include "unit/support/bolt_file.h"
#include "unit/support/raft_file.h"

enum { APPLIED = 10, EDITS_MAX = 4, STORE = RAFT_FILE_SNAPSHOT + 1 };

static struct bolt bolt;
static struct cs_buffer store;

static void open_sample(void)
{
    static FILE *database;
    database = tmpfile();
    CHECK(database != nullptr);
    struct bolt_file file = bolt_file_begin(fileno(database), 512);
    CHECK(bolt_open(&bolt, file.descriptor, bolt_file_write_sample(&file, false)));
}

static void execute(const struct raft_log *log)
{
    static struct survey survey;
    struct takeover_state state = {nullptr, &bolt,
                                   &survey, {1000, 100000, 0, UINT64_MAX},
                                   2,       &(struct takeover_alarm){.count = 0}};
    struct cs_digest digest;
    struct takeover_replay replay;
    memset(&survey, 0, sizeof survey);
    state.kv = etcd_import(&bolt, &state.limits, nullptr, &survey, &digest);
    CHECK(state.kv != nullptr);
    CHECK(takeover_log_execute(log, &state, &replay) == nullptr || replay.index != 0);
    CHECK(replay.committed_revision <= replay.revision);
    kv_destroy(&state.kv);
}

static uint64_t check_log(const struct raft_log *log)
{
    static struct etcd_members members;
    struct error why = {};
    for (size_t i = 1; i < raft_log_count(log); i++) {
        CHECK(raft_log_entry(log, i - 1).index < raft_log_entry(log, i).index);
    }
    struct cs_buffer file = {};
    (void)etcd_members_unpack_snap(view_of_buffer(&store));
    raft_file_encode_snap(&file, 1, "1=1", view_of_buffer(&store));
    struct etcd_snap snap = etcd_members_unpack_snap(view_of_buffer(&file));
    CHECK(snap.store.bytes == store.bytes);
    snap.members = view_of_buffer(&log->snapshot.members);
    snap.index = store.bytes > 0 ? log->snapshot.index : 0;
    bool has_members = etcd_members_read(&bolt, log, &snap, &members, &why);
    buffer_fini(&file);
    CHECK(has_members || why.text[0] != '\0');
    for (uint32_t i = 0; has_members && i < members.count; i++) {
        CHECK(members.items[i].peer_urls[0] != '\0');
        CHECK(i == 0 || members.items[i - 1].id < members.items[i].id);
    }
    execute(log);
    return raft_log_count(log) + (log->missing_index != 0);
}

static uint64_t scan(const struct raft_file *file, uint64_t *out_last_index)
{
    struct raft_log log = {.applied_index = APPLIED};
    bool is_valid = raft_file_scan(file, &log, true);
    CHECK(is_valid || log.why.text[0] != '\0');
    uint64_t lacking = is_valid ? check_log(&log) : UINT64_MAX;
    *out_last_index = log.last_index;
    raft_log_fini(&log);
    return lacking;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct input input = input_over(data, bytes);
    struct cs_view taken =
        input_take(&input, (size_t)3 * input_take_below(&input, EDITS_MAX));
    struct input edits = input_over(taken.data, taken.bytes);
    struct raft_file file = {};
    uint64_t last = 0;
    if (bolt.descriptor == 0) {
        open_sample();
    }
    raft_file_begin(&file);
    while (input.left_bytes > 0) {
        uint32_t type = input_take_below(&input, STORE + 1);
        struct cs_view record = input_take(&input, input_take_byte(&input));
        if (type == STORE) {
            buffer_append(&store, record.data, record.bytes);
        } else {
            raft_file_add(&file, type, record);
        }
    }
    (void)scan(&file, &last);
    raft_file_print(&file, RAFT_FILE_ENTRY, "3=%llu 4{4{1='key' 2='%040d'}}",
                    (unsigned long long)(last > APPLIED ? last : APPLIED) + 1, 1);
    CHECK(scan(&file, &last) != 0);
    while (edits.left_bytes > 0) {
        size_t at = input_take_number(&edits, 2) % file.bytes.bytes;
        file.bytes.data[at] = input_take_byte(&edits);
    }
    (void)scan(&file, &last);
    buffer_fini(&file.bytes);
    buffer_fini(&store);
    return 0;
}
