/*
 * etcd's WAL: which damage is refused, the effects of its entries, and the members (C12).
 */
#include "base/check.h"
#include "engine/kv/auth/accounts.h"
#include "engine/kv/records/import.h"
#include "engine/replica/origin.h"
#include "etcd/file/import.h"
#include "etcd/file/members.h"
#include "node/takeover/takeover_log.h"
#include "unit/support/bolt_file.h"
#include "unit/support/raft_file.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define HELD "18446744073709551611" // the sample's lease -5, which has a key
#define PUT  "4{1='a' 2='new'}"

enum { APPLIED = 10 };

static struct raft_file file;
static struct raft_log wal;
static FILE *database;
static struct bolt bolt;
static struct survey survey;
static struct kv *kv;

static void import(uint64_t bytes)
{
    const struct etcd_limits limits = {1000, 100000, 0, UINT64_MAX};
    struct cs_digest digest;
    kv_destroy(&kv);
    memset(&survey, 0, sizeof survey);
    assert_true(bolt_open(&bolt, fileno(database), bytes));
    kv = etcd_import(&bolt, &limits, nullptr, &survey, &digest);
    assert_non_null(kv);
}

static struct bolt_file begin_database(void)
{
    if (database != nullptr) {
        (void)fclose(database);
    }
    database = tmpfile();
    CHECK(database != nullptr);
    return bolt_file_begin(fileno(database), 512);
}

static void import_sample(void)
{
    struct bolt_file sample = begin_database();
    import(bolt_file_write_sample(&sample, false));
    struct bolt_file without_alarms = begin_database();
    bolt_file_open_bucket(&without_alarms, "key");
    assert_true(bolt_open(&bolt, fileno(database), bolt_file_end(&without_alarms)));
}

static int set_up(void **state)
{
    (void)state;
    import_sample();
    raft_file_begin(&file);
    return 0;
}

static void add(unsigned index, const char *request)
{
    raft_file_print(&file, RAFT_FILE_ENTRY, "1=0 2=1 3=%u 4{%s}", index, request);
}

static void begin_scan(void)
{
    raft_log_fini(&wal);
    wal = (struct raft_log){.applied_index = APPLIED};
}

static bool scan(void)
{
    begin_scan();
    return raft_file_scan(&file, &wal, true);
}

static uint64_t find_lacking(void)
{
    assert_true(scan());
    return wal.missing_index != 0 || raft_log_count(&wal) == 0
               ? wal.missing_index
               : raft_log_entry(&wal, 0).index;
}

/* ---- frames ---- */

static void the_checksum_is_crc_32c(void **state)
{
    (void)state;
    assert_int_equal(raft_log_crc(0, view_of_text("123456789")), 0xE3069283);
}

static void no_changed_bit_hides_an_entry(void **state)
{
    (void)state;
    add(APPLIED, PUT);
    add(APPLIED + 1, PUT);
    size_t used = file.bytes.bytes;
    memset(buffer_extend(&file.bytes, 2048), 0, 2048);
    for (size_t bit = 0; bit < 8 * used; bit++) {
        file.bytes.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
        assert_true(!scan() || find_lacking() == APPLIED + 1);
        file.bytes.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
}

static void only_the_last_segment_may_end_with_a_torn_write(void **state)
{
    (void)state;
    add(APPLIED, PUT);
    size_t whole = file.bytes.bytes;
    raft_file_print(&file, RAFT_FILE_ENTRY, "3=%d 4{4{1='a' 2='%01500d'}}", APPLIED + 1,
                    1);
    size_t end = file.bytes.bytes;
    for (file.bytes.bytes = whole + 1; file.bytes.bytes < end; file.bytes.bytes++) {
        assert_int_equal(find_lacking(), 0);
    }
    memset(file.bytes.data + 512, 0, 512);
    assert_false(scan()); // a later sector was written
    memset(file.bytes.data + 512, 0, end - 512);
    assert_int_equal(find_lacking(), 0);
    begin_scan();
    assert_false(raft_file_scan(&file, &wal, false));
}

static void a_segment_continues_the_checksum_of_the_one_before(void **state)
{
    (void)state;
    for (uint32_t error = 0; error < 2; error++) {
        begin_scan();
        assert_true(raft_file_scan(&file, &wal, false));
        file.crc += error;
        raft_file_begin(&file);
        assert_int_equal(raft_file_scan(&file, &wal, true), error == 0);
    }
}

/* ---- entries ---- */

static void an_entry_counts_beyond_the_commit_index_until_it_is_replaced(void **state)
{
    (void)state;
    add(APPLIED, PUT);
    assert_int_equal(find_lacking(), 0);
    add(APPLIED + 1, "");
    add(APPLIED + 2, PUT);
    raft_file_print(&file, RAFT_FILE_STATE, "3=%d", APPLIED);
    assert_int_equal(find_lacking(), APPLIED + 2);
    add(APPLIED + 1, "");
    assert_int_equal(find_lacking(), 0);
    add(APPLIED + 3, "");
    assert_int_equal(find_lacking(), APPLIED + 2);
}

static void a_snapshot_of_a_later_term_replaces_the_entries(void **state)
{
    (void)state;
    add(APPLIED + 1, PUT);
    raft_file_print(&file, RAFT_FILE_SNAPSHOT, "1=%d 2=1", APPLIED - 1);
    assert_int_equal(find_lacking(), APPLIED + 1);
    raft_file_print(&file, RAFT_FILE_SNAPSHOT, "1=%d 2=2", APPLIED);
    assert_int_equal(find_lacking(), 0);
    assert_true(wal.last_term == 2 && wal.last_index == APPLIED);
}

enum { REFUSED = -1, REQUESTS_MAX = 4 };

struct tail {
    int revisions; // that it adds
    const char *requests[REQUESTS_MAX];
};

static struct takeover_alarm corrupt;
static struct takeover_replay replay;

static void check_tail(const struct tail *tail)
{
    const struct takeover_state imported = {kv, &bolt,   &survey, {8, 8, 0, UINT64_MAX},
                                            2,  &corrupt};
    uint64_t before = kv_revision(kv);
    raft_file_begin(&file);
    for (unsigned i = 0; i < REQUESTS_MAX && tail->requests[i] != nullptr; i++) {
        add(APPLIED + 1 + i, tail->requests[i]);
    }
    assert_true(scan());
    const char *why = takeover_log_execute(&wal, &imported, &replay);
    if ((why != nullptr ? REFUSED : (int)(kv_revision(kv) - before)) != tail->revisions) {
        fail_msg("%s %s", tail->requests[0], why != nullptr ? why : "has another effect");
    }
}

static void a_member_is_corrupt_until_that_alarm_is_disarmed(void **state)
{
    (void)state;
    check_tail(
        &(struct tail){0, {"10{1=1 2=5 3=2}", "10{1=1 2=5 3=1}", "10{1=2 2=5 3=1}"}});
    assert_int_equal(corrupt.count, 1);
    assert_int_equal(corrupt.members[0], 5);
    check_tail(&(struct tail){0, {"10{1=1 3=2}", "10{1=2 3=2}"}});
    assert_int_equal(corrupt.count, 0);
}

static void an_entry_has_the_effect_of_etcd_or_is_refused(void **state)
{
    (void)state;
    static const struct tail TAILS[] = {
        {0, {"1=5 2='PUT' 3='/0/version'", "100{1=5} 1012{1='root'}"}},
        {0, {"11{1{1=7 2=5}}", "1301{1=1}"}},
        {REFUSED, {"9999{}"}},
        {REFUSED, {"4{1='too long a key'}"}},
        {REFUSED, {"6{2{4{2{2{1='a' 2='too long a value'}}}}}"}},
        {REFUSED, {"6{2{2{1='a'}} 2{2{1='a'}}}"}},
        {0, {"4{1='a' 3=77}", "4{1='gone' 5=1}"}},
        {2, {"4{1='a' 3=" HELD "}", "4{1='a' 5=1}"}},
        {0, {"5{1='gone'}", "5{1='b' 2='held'}"}},
        {2, {"5{1='a'}", "5{1='a'}", "5{1='b' 2='i' 3=1}"}},
        // Txns: `a` is "3".
        {0, {"6{1{2=3 3='a' 7='4'} 2{2{1='a'}} 3{1{1='a'}}}"}},
        {1, {"6{1{2=3 3='a' 7='4'} 3{2{1='a'}}}"}},
        {2, {PUT, "6{1{2=3 3='a' 7='new'} 2{2{1='a'}} 2{4{2{2{1='b'}}}}}"}},
        {0, {"6{2{4{2{3{1='gone'}}}}}", "6{2{2{1='a'}} 2{2{1='b' 3=77}}}"}},
        {REFUSED, {"6{2{1{1='b' 4=99999}} 2{2{1='a'}}}"}},
        // Leases.
        {2, {"8{1=60 2=77}", "4{1='a' 3=77}", "9{1=77}", "4{1='a' 3=77}"}},
        {0, {"8{1=9000000001 2=77}", "4{1='a' 3=77}"}},
        {1, {"8{1=90 2=" HELD "}", "9{1=" HELD "}", "9{1=" HELD "}"}},
        // The alarm NOSPACE lasts while a member has it, and lets deletions pass.
        {1, {"10{1=1 2=5 3=1}", PUT, "10{1=2 2=5 3=1}", PUT}},
        {0, {"10{1=1 2=5 3=1}", "10{1=1 2=6 3=1}", "10{1=2 2=5 3=1}", PUT}},
        {1, {"10{1=1 2=5 3=1}", "6{2{3{1='held'}} 3{2{1='b'}}}", "5{1='a'}"}},
        {0, {"10{1=1 2=5 3=2}", "5{1='a'}"}},
        // The end of either kind of alarm lifts both.
        {1, {"10{1=1 2=5 3=1}", "10{1=1 2=6 3=2}", "10{1=2 2=6 3=2}", PUT}},
        {1, {"10{1=1 2=5 3=1}", "10{1=1 2=6 3=2}", "10{1=2 2=5 3=1}", PUT}},
        // Users.
        {0, {"1100{1='root'}", "1101{1='nobody'}", "1011{}"}},
        {REFUSED, {"1100{1='nobody'}"}},
        {REFUSED, {"1103{1='root'}"}},
    };
    for (size_t i = 0; i < sizeof TAILS / sizeof *TAILS; i++) {
        import_sample();
        check_tail(&TAILS[i]);
    }
}

#define APP "100{2='job' 3=9} "

static void an_entry_has_the_rights_of_its_user(void **state)
{
    (void)state;
    static const struct tail TAILS[] = {
        {1, {APP PUT, APP "4{1='b'}", APP "6{2{2{1='a'}} 3{2{1='b'}}}"}},
        {0, {PUT, "100{2='job' 3=8} " PUT, "100{2='nobody' 3=9} " PUT}},
        {0, {APP "9{1=" HELD "}", "9{1=" HELD "}", APP "4{1='a' 3=" HELD "}"}},
        {0, {"8{1=60 2=77}", "9{1=77}", APP "4{1='a' 3=77}"}},
        {0, {APP "1100{1='nobody'}"}},
        {REFUSED, {APP "6{2{4{2{2{1='b'}}}}}"}},
    };
    const struct cs_view name = view_of_text("job");
    const struct permission permission = {PERMISSION_WRITE, .key = view_of_text("a")};
    for (size_t i = 0; i < sizeof TAILS / sizeof *TAILS; i++) {
        import_sample();
        assert_int_equal(kv_import_role(kv, &(struct role){.name = name,
                                                           .permissions = &permission,
                                                           .permission_count = 1}),
                         AUTH_OK);
        assert_int_equal(
            kv_import_account(
                kv, &(struct account){.name = name, .roles = &name, .role_count = 1}),
            AUTH_OK);
        kv_import_auth(kv, true, 9);
        check_tail(&TAILS[i]);
    }
}

/* ---- members ---- */

static void change(unsigned index, unsigned kind, unsigned id, const char *json)
{
    raft_file_print(&file, RAFT_FILE_ENTRY, "1=1 3=%u 4{2=%u 3=%u 4='{%s}'}", index, kind,
                    id, json);
}

static void the_wal_says_who_is_a_member_and_the_database_gives_names(void **state)
{
    (void)state;
    static struct etcd_members members;
    struct error error;
    struct bolt_file rows = begin_database();
    bolt_file_open_bucket(&rows, "key");
    bolt_file_open_bucket(&rows, "members");
    bolt_file_add(&rows, view_of_text("1"),
                  view_of_text("{\"name\":\"a\",\"peerURLs\":[\"u\",\"v\"]}"));
    bolt_file_add(&rows, view_of_text("9"),
                  view_of_text("{\"name\":\"stale\",\"peerURLs\":[\"z\"]}"));
    import(bolt_file_end(&rows));
    change(1, 0, 2, "\"name\":\"b\",\"peerURLs\":[\"w\"]");
    raft_file_print(&file, RAFT_FILE_SNAPSHOT, "1=5 3{1=1 1=3 2=2}");
    add(6, "");
    change(7, 1, 3, "");
    change(8, 0, 2, "\"isPromote\":true");
    change(9, 0, 4, "\"peerURLs\":[\"v\"]"); // refused by etcd
    change(10, 3, 5, "\"peerURLs\":[\"x\"]");
    raft_file_print(&file, RAFT_FILE_SNAPSHOT, "1=50 3{1=9}"); // never committed
    assert_true(scan());
    assert_true(etcd_members_read(&bolt, &wal, &(struct etcd_snap){}, &members, &error));
    error.text[0] = '\0';
    for (const struct etcd_member *at = members.items; at < members.items + members.count;
         at++) {
        error_add(&error, "%d %s=%s %d;", (int)at->id, at->name, at->peer_urls,
                  at->is_learner);
    }
    assert_string_equal(error.text, "1 a=u,v 0;2 b=w 0;5 =x 1;");
}

/* ---- equal members ---- */

static struct paxos_id origin_with(int64_t ttl_s, int64_t left_s, uint64_t mark)
{
    struct bolt_file rows = begin_database();
    bolt_file_open_bucket(&rows, "key");
    rows.revision = 5;
    bolt_file_delete(&rows, "gone");
    rows.revision = 9;
    bolt_file_put(&rows, (struct bolt_put){.key = "a"});
    bolt_file_open_bucket(&rows, "lease");
    bolt_file_lease(&rows, 7, ttl_s, left_s);
    bolt_file_open_bucket(&rows, "meta");
    bolt_file_mark(&rows, "scheduledCompactRev", mark);
    import(bolt_file_end(&rows));
    kv_import_align(kv, ETCD_IMPORT_TIME_MS);
    struct cs_digest data = kv_import_digest_data(kv);
    return origin_of_takeover(kv_revision(kv), data, kv_import_digest(kv));
}

static void origins_show_how_members_differ(void **state)
{
    (void)state;
    const struct paxos_id own = origin_with(60, 0, 3);
    assert_true(origin_is_one(own) && origin_has_chosen_jump(own));
    assert_int_equal(origin_revision_near(own, 2), 9);
    assert_int_equal(origin_revision_near(own, 2000), 9);
    assert_int_equal(origin_with(60, 30, 3).low, own.low);
    assert_int_not_equal(origin_with(61, 0, 3).high, own.high);
    assert_int_equal(origin_with(60, 0, 7).high, own.high);
    assert_int_not_equal(origin_with(60, 0, 7).low, own.low);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_checksum_is_crc_32c),
        cmocka_unit_test_setup(no_changed_bit_hides_an_entry, set_up),
        cmocka_unit_test_setup(only_the_last_segment_may_end_with_a_torn_write, set_up),
        cmocka_unit_test_setup(a_segment_continues_the_checksum_of_the_one_before,
                               set_up),
        cmocka_unit_test_setup(
            an_entry_counts_beyond_the_commit_index_until_it_is_replaced, set_up),
        cmocka_unit_test_setup(a_member_is_corrupt_until_that_alarm_is_disarmed, set_up),
        cmocka_unit_test_setup(an_entry_has_the_effect_of_etcd_or_is_refused, set_up),
        cmocka_unit_test_setup(the_wal_says_who_is_a_member_and_the_database_gives_names,
                               set_up),
        cmocka_unit_test_setup(a_snapshot_of_a_later_term_replaces_the_entries, set_up),
        cmocka_unit_test(an_entry_has_the_rights_of_its_user),
        cmocka_unit_test(origins_show_how_members_differ),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
