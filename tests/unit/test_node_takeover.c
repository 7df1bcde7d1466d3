/*
 * etcd's directory: which files a takeover refuses (C12), and how it closes them to etcd (C13).
 */
#include "base/check.h"
#include "etcd/file/layout.h"
#include "net/peers/peer.h"
#include "node/datadir/notes.h"
#include "node/takeover/takeover.h"
#include "node/takeover/takeover_files.h"
#include "node/takeover/takeover_setup.h"
#include "unit/support/bolt_file.h"
#include "unit/support/raft_file.h"
#include "unit/support/scratch.h"

#include <fcntl.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zmq.h>

#include <cmocka.h>

#define DATABASE   "member/snap/db"
#define SEGMENT(n) "member/wal/000000000000000" #n "-0000000000000000.wal"

static struct raft_file file;
static struct etcd_directory etcd;
static struct settings settings;
static struct error error;
static char initial_cluster[128];

static void write_file(const char *path, struct cs_view content)
{
    FILE *stream = fopen(path, "w");
    CHECK(stream != nullptr);
    assert_int_equal(fwrite(content.data, 1, content.bytes, stream), content.bytes);
    assert_int_equal(fclose(stream), 0);
}

static void write_database(uint64_t index)
{
    uint8_t bytes[8];
    store_big_u64(bytes, index);
    struct bolt_file rows =
        bolt_file_begin(open(DATABASE, O_RDWR | O_CREAT | O_TRUNC, 0600), 512);
    bolt_file_open_bucket(&rows, "meta");
    bolt_file_add(&rows, view_of_text("consistent_index"), view_of(bytes, sizeof bytes));
    (void)bolt_file_end(&rows);
    assert_int_equal(close(rows.descriptor), 0);
}

/* The member 1, and others without a name, up to this id. */
static void write_etcd(unsigned last_id)
{
    (void)mkdir("member", 0700);
    assert_int_equal(mkdir("member/snap", 0700), 0);
    assert_int_equal(mkdir("member/wal", 0700), 0);
    raft_file_begin(&file);
    for (unsigned id = 1; id <= last_id; id++) {
        raft_file_print(&file, RAFT_FILE_ENTRY,
                        "1=1 3=%u 4{3=%u 4='{\"name\":\"%s\","
                        "\"peerURLs\":[\"http://127.0.0.1:%u\"]}'}",
                        id, id, id == 1 ? "stored" : "", id);
    }
    write_file(SEGMENT(0), view_of_buffer(&file.bytes));
    write_database(1);
}

static int set_up(void **state)
{
    static unsigned count;
    char name[16];
    (void)state;
    (void)snprintf(name, sizeof name, "%u", count++);
    return mkdir(name, 0700) != 0 || chdir(name) != 0;
}

static int tear_down(void **state)
{
    (void)state;
    return chdir("..");
}

static enum etcd_opening try_to_open(void)
{
    etcd = (struct etcd_directory){.snap_path = "member/snap", .wal_path = "member/wal"};
    enum etcd_opening result = etcd_directory_open(&etcd, &error);
    etcd_directory_close(&etcd);
    return result;
}

static int prepare_as(struct as_etcd given)
{
    given.is_on = true;
    settings = (struct settings){.node_count = 1,
                                 .nodes[0].name = "given",
                                 .is_join = true,
                                 .as_etcd = given};
    (void)snprintf(settings.data_directory, sizeof settings.data_directory,
                   "%s/member/consens", given.directory);
    (void)snprintf(settings.as_etcd.initial_cluster,
                   sizeof settings.as_etcd.initial_cluster, "%s", initial_cluster);
    int code = takeover_prepare(&settings, &error);
    if (code == 0 && takeover_is_pending(&settings)) {
        etcd_directory_close(&settings.takeover->etcd);
    }
    return code;
}

static int prepare(void)
{
    return prepare_as((struct as_etcd){.directory = "."});
}

static void a_directory_that_may_lack_writes_is_refused(void **state)
{
    (void)state;
    write_etcd(1);
    assert_int_equal(try_to_open(), ETCD_OPENED);
    write_database(2);
    assert_int_equal(try_to_open(), ETCD_INCOMPLETE);
    write_database(1);
    raft_file_begin(&file);
    write_file(SEGMENT(2), view_of_buffer(&file.bytes));
    assert_int_equal(try_to_open(), ETCD_INCOMPLETE);
    assert_int_equal(rename(SEGMENT(2), SEGMENT(1)), 0);
    assert_int_equal(try_to_open(), ETCD_OPENED);
    write_file("member/snap/0000000000000002.snap.db", view_of_text("newer"));
    assert_int_equal(try_to_open(), ETCD_OPENED);
    assert_int_equal(etcd.log.missing_index, 2);
}

static void an_unreadable_file_of_members_is_not_called_damaged(void **state)
{
    (void)state;
    const char *path = "member/snap/0000000000000001-0000000000000001.snap";
    write_etcd(1);
    raft_file_print(&file, RAFT_FILE_SNAPSHOT, "1=1 2=1");
    raft_file_print(&file, RAFT_FILE_STATE, "1=1 3=1");
    write_file(SEGMENT(0), view_of_buffer(&file.bytes));
    assert_int_equal(try_to_open(), ETCD_INCOMPLETE);
    assert_non_null(strstr(error.text, "is missing"));
    assert_int_equal(mkdir(path, 0700), 0); // so that reading fails, also for root
    assert_int_equal(try_to_open(), ETCD_INACCESSIBLE);
    assert_null(strstr(error.text, "replace"));
    assert_int_equal(rmdir(path), 0);
    write_file(path, view_of_text("other"));
    assert_int_equal(try_to_open(), ETCD_INCOMPLETE);
    assert_non_null(strstr(error.text, "or damaged"));
}

static void etcd_does_not_use_the_files_unnoticed(void **state)
{
    (void)state;
    write_etcd(1);
    int running = open(DATABASE, O_RDWR);
    assert_int_equal(flock(running, LOCK_EX), 0);
    assert_int_equal(try_to_open(), ETCD_INACCESSIBLE);
    assert_int_equal(flock(running, LOCK_UN), 0);
    assert_int_equal(etcd_directory_open(&etcd, &error), ETCD_OPENED);
    assert_int_equal(flock(running, LOCK_EX | LOCK_NB), -1);
    assert_true(etcd_directory_is_unchanged(&etcd));
    write_file(SEGMENT(1), view_of_text("more"));
    assert_false(etcd_directory_is_unchanged(&etcd));
    etcd_directory_close(&etcd);
    assert_int_equal(close(running), 0);
}

static void the_founders_meet_each_quorum_of_etcd(void **state)
{
    (void)state;
    write_etcd(2);
    assert_int_equal(prepare(), 0);
    assert_int_equal(settings.node_count, 1);
    assert_string_equal(settings.nodes[0].name, "stored");
    assert_false(settings.is_join);
    assert_int_equal(rename("member", "first"), 0);
    write_etcd(3);
    assert_int_equal(prepare(), 0);
    assert_int_equal(settings.node_count, 3);
}

static void a_member_whose_name_may_be_lost_is_not_left_out(void **state)
{
    (void)state;
    write_etcd(2);
    raft_file_print(&file, RAFT_FILE_SNAPSHOT, "1=9 2=1 3{1=1 1=2}");
    raft_file_print(&file, RAFT_FILE_STATE, "1=1 3=9");
    write_file(SEGMENT(0), view_of_buffer(&file.bytes));
    write_database(9);
    assert_int_equal(prepare(), ENGINE_EXIT_DAMAGED);
    assert_non_null(strstr(error.text, "lack the name"));
}

static void closing_keeps_the_files_of_each_takeover(void **state)
{
    (void)state;
    struct member_files files;
    for (int round = 0; round < 3; round++) {
        (void)unlink("member/snap");
        write_etcd(1);
        assert_int_equal(takeover_files_close("member"), 0);
        assert_int_equal(takeover_files_close("member"), 0);
        assert_int_equal(takeover_files_look("member", &files), 0);
        assert_true(files.is_closed && files.has_kept && !files.has_wal);
    }
    assert_int_equal(access("member/before-consens.2/snap/db", F_OK), 0);
}

static void a_used_directory_beside_files_of_etcd_is_refused(void **state)
{
    (void)state;
    write_etcd(1);
    assert_int_equal(mkdir("member/consens", 0700), 0);
    write_file("member/consens/superblock", view_of_text("unreadable, so perhaps used"));
    assert_int_equal(prepare(), ENGINE_EXIT_DAMAGED);
    write_file("member/consens/" NOTE_IMPORTING, view_of_text("incomplete"));
    assert_int_equal(prepare(), 0);
}

static void a_refusal_that_reaches_nobody_has_the_advice_for_both_cases(void **state)
{
    (void)state;
    write_etcd(1);
    write_database(2);
    assert_int_equal(prepare(), ENGINE_EXIT_DAMAGED);
    assert_non_null(strstr(error.text, "plain file on some member, start etcd again"));
    assert_non_null(strstr(error.text, "In that case do not start etcd"));
}

static void make_directories(const char *path)
{
    char part[256];
    for (const char *end = path; (end = strchr(end + 1, '/')) != nullptr;) {
        (void)snprintf(part, sizeof part, "%.*s", (int)(end - path), path);
        (void)mkdir(part, 0700);
    }
}

/* Moves etcd's files to the directory for one start. `installer` is NULL if that must succeed. */
static void start_in(const char *directory, const char *peer_url, const char *installer)
{
    struct as_etcd given = {};
    char member[256];
    (void)snprintf(given.directory, sizeof given.directory, "%s", directory);
    (void)snprintf(given.peer_urls, sizeof given.peer_urls, "%s", peer_url);
    (void)snprintf(member, sizeof member, "%s/member", directory);
    make_directories(member);
    assert_int_equal(rename("member", member), 0);
    assert_int_equal(prepare_as(given), installer != nullptr ? ENGINE_EXIT_SETTINGS : 0);
    assert_int_equal(rmdir(settings.data_directory), installer != nullptr ? -1 : 0);
    assert_true(installer == nullptr || strstr(error.text, installer) != nullptr);
    assert_int_equal(rename(member, "member"), 0);
}

static void
installers_that_need_etcds_files_are_refused_until_the_data_moves(void **state)
{
    (void)state;
    const char *pod = "https://etcd-0.etcd-discovery.guest.svc:2380";
    write_etcd(1);
    start_in("./var/lib/rancher/rke2/server/db/etcd", "", "data-dir of RKE2");
    start_in("./var/lib/rancher/rke2/server/db/renamed", "", nullptr);
    start_in("./var/lib/data", pod, "data-dir of HyperShift");
    start_in("./var/lib/data", "https://etcd-0.etcd.guest.svc:2380", nullptr);
    start_in("./var/lib/renamed", pod, nullptr);
    start_in("./var/lib/k0s/etcd", "", "data-dir of k0s");
    make_directories("./chosen/pki/etcd/");
    start_in("./chosen/etcd", "", nullptr);
    write_file("chosen/pki/etcd/jwt.pub", view_of_text("key"));
    start_in("./chosen/etcd", "", "data-dir of k0s");
    start_in("./chosen/renamed", "", nullptr);
}

static void raised_limits_are_refused_only_if_etcd_has_served_with_them(void **state)
{
    (void)state;
    const struct as_etcd bytes = {.directory = ".", .request_bytes_max = 1572865};
    const struct as_etcd operations = {.directory = ".", .txn_operations_max = 1025};
    write_etcd(1);
    assert_int_equal(prepare_as(bytes), 0);
    raft_file_print(&file, RAFT_FILE_ENTRY, "2=2 3=2");
    write_file(SEGMENT(0), view_of_buffer(&file.bytes));
    assert_int_equal(prepare_as(bytes), ENGINE_EXIT_SETTINGS);
    assert_int_equal(prepare_as(operations), ENGINE_EXIT_SETTINGS);
    assert_non_null(strstr(error.text, "max-txn-ops is 1025"));
    assert_int_equal(prepare_as((struct as_etcd){.directory = ".",
                                                 .request_bytes_max = 1572864,
                                                 .txn_operations_max = 1024}),
                     0);
}

/* Without its first slash, the path of this directory is relative, and has data below "/". */
static void an_empty_relative_directory_does_not_hide_data_of_another_image(void **state)
{
    (void)state;
    struct as_etcd given = {};
    char here[512];
    assert_non_null(getcwd(here, sizeof here));
    (void)snprintf(given.directory, sizeof given.directory, "%s", here + 1);
    assert_true(takeover_setup_check_relative(&given, &error));
    write_etcd(1);
    assert_int_equal(prepare_as(given), ENGINE_EXIT_SETTINGS);
    assert_non_null(strstr(error.text, here));
    assert_int_equal(access(given.directory, F_OK), -1);
    assert_int_equal(chdir("/"), 0);
    bool is_same = takeover_setup_check_relative(&given, &error);
    assert_int_equal(chdir(here), 0);
    assert_true(is_same);
}

/* A member that has finished replies to the first frame that does not ask for its name. */
static void *reply_once(void *router)
{
    const uint8_t reply[] = {PEER_REPLY_MARK, 0};
    uint8_t caller[UINT8_MAX];
    int bytes = 0;
    do {
        bytes = zmq_recv(router, caller, sizeof caller, 0);
    } while (bytes > 0 && zmq_recv(router, nullptr, 0, 0) == 0);
    if (bytes > 0) {
        (void)zmq_send(router, caller, (size_t)bytes, ZMQ_SNDMORE);
        (void)zmq_send(router, reply, sizeof reply, 0);
    }
    return nullptr;
}

static void a_refusal_advises_no_etcd_beside_a_member_that_has_finished(void **state)
{
    (void)state;
    const int patience_ms = 5000;
    char bound[64];
    pthread_t thread;
    void *context = zmq_ctx_new();
    void *router = zmq_socket(context, ZMQ_ROUTER);
    assert_int_equal(
        zmq_setsockopt(router, ZMQ_RCVTIMEO, &patience_ms, sizeof patience_ms), 0);
    assert_int_equal(zmq_bind(router, "tcp://127.0.0.1:*"), 0);
    assert_int_equal(
        zmq_getsockopt(router, ZMQ_LAST_ENDPOINT, bound, &(size_t){sizeof bound}), 0);
    (void)snprintf(initial_cluster, sizeof initial_cluster, "other=http%s",
                   strchr(bound, ':'));
    write_etcd(1);
    write_database(2);
    assert_int_equal(pthread_create(&thread, nullptr, reply_once, router), 0);
    int code = prepare();
    initial_cluster[0] = '\0';
    assert_int_equal(pthread_join(thread, nullptr), 0);
    assert_int_equal(zmq_close(router), 0);
    assert_int_equal(zmq_ctx_term(context), 0);
    assert_int_equal(code, ENGINE_EXIT_DAMAGED);
    assert_non_null(strstr(error.text, "Other members have finished"));
    assert_null(strstr(error.text, "start etcd again"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_directory_that_may_lack_writes_is_refused),
        TEST(an_unreadable_file_of_members_is_not_called_damaged),
        TEST(etcd_does_not_use_the_files_unnoticed),
        TEST(the_founders_meet_each_quorum_of_etcd),
        TEST(a_member_whose_name_may_be_lost_is_not_left_out),
        TEST(closing_keeps_the_files_of_each_takeover),
        TEST(a_used_directory_beside_files_of_etcd_is_refused),
        TEST(installers_that_need_etcds_files_are_refused_until_the_data_moves),
        TEST(raised_limits_are_refused_only_if_etcd_has_served_with_them),
        TEST(an_empty_relative_directory_does_not_hide_data_of_another_image),
        TEST(a_refusal_that_reaches_nobody_has_the_advice_for_both_cases),
        TEST(a_refusal_advises_no_etcd_beside_a_member_that_has_finished),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
