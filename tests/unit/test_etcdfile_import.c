/*
 * Reading etcd's files: what is carried over, what does not fit, and what is refused as damaged.
 */
#include "engine/kv/auth/accounts.h"
#include "engine/kv/etcd.h"
#include "engine/snapshot/file.h"
#include "etcd/file/import.h"
#include "etcd/file/latest_rows.h"
#include "etcd/file/layout.h"
#include "node/start/restore.h"
#include "node/start/state_file.h"
#include "unit/support/bolt_file.h"
#include "unit/support/protobuf.h"
#include "unit/support/scratch.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include <cmocka.h>

#define PATH "etcd.db"

static struct settings settings;
static struct backup backup;
static struct error error;
static struct bolt_file file;

static int set_up(void **state)
{
    (void)state;
    settings = (struct settings){.limit_key_bytes = LIMIT_KEY_BYTES,
                                 .limit_value_bytes = LIMIT_VALUE_BYTES};
    file = bolt_file_begin(open(PATH, O_RDWR | O_CREAT | O_TRUNC, 0600), 512);
    return file.descriptor < 0;
}

static int tear_down(void **state)
{
    (void)state;
    backup_fini(&backup);
    return close(file.descriptor);
}

static void begin_again(uint32_t page_bytes)
{
    assert_int_equal(ftruncate(file.descriptor, 0), 0);
    file = bolt_file_begin(file.descriptor, page_bytes);
}

static uint64_t write_sample(bool has_auth)
{
    (void)bolt_file_write_sample(&file, has_auth);
    return bolt_file_append_hash(&file);
}

static void end_file(void)
{
    (void)bolt_file_end(&file);
    (void)bolt_file_append_hash(&file);
}

static int read_source(struct backup_source source)
{
    backup_fini(&backup);
    source.settings = &settings;
    return backup_read(&source, &backup, &error);
}

/* As verify and as restore read it; they must agree. */
static int read_file(void)
{
    static struct survey checked;
    int code = read_source((struct backup_source){PATH, .is_only_checked = true});
    if (backup.survey != nullptr) {
        memcpy(&checked, backup.survey, sizeof checked);
    }
    assert_int_equal(read_source((struct backup_source){.path = PATH}), code);
    assert_int_equal(backup.kv != nullptr, code == 0);
    if (backup.survey != nullptr) {
        assert_int_equal(backup.survey->misfit_count, checked.misfit_count);
        assert_int_equal(backup.survey->state_bytes, checked.state_bytes);
    }
    return code;
}

static void expect_damage(const char *cause)
{
    assert_int_equal(read_file(), 65);
    if (strstr(error.text, cause) == nullptr) {
        fail_msg("%s", error.text);
    }
}

static struct kv_item get(const char *key)
{
    struct kv_item item;
    assert_int_equal(kv_get(backup.kv, view_of_text(key), &item), CS_OK);
    return item;
}

/* ---- contents ---- */

static void keys_keep_revisions_versions_and_leases_with_any_page_size(void **state)
{
    (void)state;
    struct cs_digest first = {};
    for (uint32_t page_bytes = 512; page_bytes <= 65536; page_bytes *= 2) {
        begin_again(page_bytes);
        (void)write_sample(false);
        assert_int_equal(read_file(), 0);
        assert_int_equal(kv_revision(backup.kv), 12);
        assert_int_equal(kv_item_count(backup.kv), 5);
        assert_true(view_is_text(get("a").value, "3"));
        assert_int_equal(get("a").created_revision, 3);
        assert_int_equal(get("a").modified_revision, 11);
        assert_int_equal(get("a").version, 3);
        assert_int_equal(get("again").created_revision, 10);
        assert_int_equal(get("large").value.bytes, 1100);
        assert_int_equal(get("held").lease, (uint64_t)-5);
        assert_int_equal(get("orphan").lease, 0);
        assert_int_equal(backup.survey->state_bytes, kv_bytes(backup.kv));
        first = page_bytes == 512 ? backup.head.digest : first;
        assert_memory_equal(&backup.head.digest, &first, sizeof first);
    }
}

static void a_lease_starts_again_at_its_checkpoint_or_with_its_whole_ttl(void **state)
{
    (void)state;
    struct kv_lease lease;
    (void)write_sample(false);
    assert_int_equal(read_file(), 0);
    assert_int_equal(kv_find_lease(backup.kv, 0, (uint64_t)-5, &lease), REASON_NONE);
    assert_int_equal(lease.deadline_ms - backup.head.time_ms, 60000);
    assert_int_equal(kv_find_lease(backup.kv, 0, 7, &lease), REASON_NONE);
    assert_int_equal(lease.deadline_ms - backup.head.time_ms, 40000);
    assert_int_equal(lease.ttl_ms, 600000);
}

static void the_survey_counts_what_is_left_behind(void **state)
{
    (void)state;
    (void)write_sample(false);
    assert_int_equal(read_file(), 0);
    const struct survey *survey = backup.survey;
    assert_int_equal(survey->old_revisions, 8);
    assert_int_equal(survey->missing_leases, 1);
    assert_int_equal(survey->space_alarms, 1);
    assert_int_equal(survey->roles.count, 1);
    assert_int_equal(survey->users.count, 2);
    assert_true(view_is_text(excerpt_view(&survey->users.listed[0]), "app"));
    assert_int_equal(survey->missing_roles, 1);
    assert_false(kv_auth_is_enabled(backup.kv));
}

static void the_revision_is_the_highest_of_one_the_rows_and_the_marks(void **state)
{
    (void)state;
    bolt_file_open_bucket(&file, "key");
    end_file();
    assert_int_equal(read_file(), 0);
    assert_int_equal(kv_revision(backup.kv), 1);
    assert_int_equal(kv_forgotten_revision(backup.kv), 0);
    for (uint64_t mark = 1000; mark <= 3000; mark += 2000) {
        begin_again(4096);
        bolt_file_open_bucket(&file, "key");
        file.revision = 2000;
        bolt_file_bump(&file);
        bolt_file_open_bucket(&file, "meta");
        bolt_file_mark(&file, "finishedCompactRev", mark);
        end_file();
        assert_int_equal(read_file(), 0);
        assert_int_equal(kv_revision(backup.kv), mark > 2000 ? mark : 2000);
        assert_int_equal(kv_compaction_mark(backup.kv), mark);
        assert_int_equal(kv_item_count(backup.kv), 0);
    }
}

static void count_change(void *context, const struct etcd_change *change)
{
    *(uint64_t *)context += change->revision * (change->is_deletion ? 1000 : 1);
}

static void several_passes_find_the_same_rows_as_one(void **state)
{
    (void)state;
    struct bolt bolt;
    assert_true(bolt_open(&bolt, file.descriptor, write_sample(false)));
    for (uint64_t deletions_per_pass = 1; deletions_per_pass <= 4; deletions_per_pass++) {
        struct latest_rows newest;
        uint64_t sum = 0;
        assert_true(latest_rows_find(&newest, &bolt, deletions_per_pass, nullptr));
        latest_rows_walk(&newest, &bolt, nullptr, count_change, &sum);
        latest_rows_fini(&newest);
        assert_int_equal(sum, 4000 + 9000 + 10 + 11 + 3 * 12);
    }
}

/* ---- watchers and the jump ---- */

#define NOW_US ((uint64_t)1800000000 * 1000 * 1000)

static void enter_cluster(uint64_t jump)
{
    assert_int_equal(read_file(), 0);
    beginning_prepare(backup.kv, &backup.head, "", (struct origin_loss){.jump = jump});
    struct paxos_id id =
        beginning_draw_id(&(struct beginning_source){.origin = backup.head.cluster_id},
                          NOW_US, (struct paxos_id){UINT64_MAX, 5});
    assert_false(origin_is_one(id));
    assert_int_equal(origin_has_chosen_jump(id), jump != ORIGIN_JUMP_BY_CLOCK);
    origin_enter_cluster(backup.kv, id);
}

static void deletions_after_the_mark_survive_only_a_jump_of_zero(void **state)
{
    (void)state;
    struct kv_deletion deletion;
    (void)write_sample(false);
    enter_cluster(0);
    assert_int_equal(kv_revision(backup.kv), 12);
    assert_int_equal(kv_forgotten_revision(backup.kv), 3);
    assert_true(kv_next_deletion(backup.kv, view_of_text("f"), &deletion));
    assert_true(view_is_text(deletion.key, "gone"));
    assert_int_equal(deletion.revision, 9);
    enter_cluster(100);
    assert_int_equal(kv_revision(backup.kv), 112);
    assert_int_equal(kv_forgotten_revision(backup.kv), 111);
    enter_cluster(ORIGIN_JUMP_BY_CLOCK);
    assert_int_equal(kv_revision(backup.kv), origin_next_revision(12, NOW_US));
}

static void the_deletions_of_the_mark_are_kept_if_etcd_has_kept_them_all(void **state)
{
    (void)state;
    static const struct {
        uint64_t deleted, finished; // revisions; a compaction up to 7 is scheduled
        const char *version;
        uint64_t forgotten;
    } rows[] = {{7, 7, "", 6}, {7, 5, "", 7}, {8, 7, "", 7}, {8, 7, "3.6.0", 6}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct kv_deletion deletion;
        begin_again(4096);
        bolt_file_open_bucket(&file, "key");
        file.revision = rows[i].deleted;
        bolt_file_delete(&file, "gone");
        bolt_file_open_bucket(&file, "meta");
        bolt_file_mark(&file, "finishedCompactRev", rows[i].finished);
        bolt_file_mark(&file, "scheduledCompactRev", 7);
        bolt_file_add(&file, view_of_text("storageVersion"),
                      view_of_text(rows[i].version));
        end_file();
        assert_int_equal(read_file(), 0);
        assert_int_equal(kv_forgotten_revision(backup.kv), rows[i].forgotten);
        assert_int_equal(kv_next_deletion(backup.kv, view_of_text("a"), &deletion),
                         rows[i].deleted > rows[i].forgotten);
    }
}

static void a_deletion_that_cannot_be_kept_is_counted_as_forgotten(void **state)
{
    (void)state;
    static char key[LIMIT_KEY_BYTES + 2];
    struct kv_deletion deletion;
    memset(key, 'k', LIMIT_KEY_BYTES + 1);
    bolt_file_open_bucket(&file, "key");
    bolt_file_delete(&file, key);
    end_file();
    assert_int_equal(read_file(), 0);
    assert_int_equal(kv_forgotten_revision(backup.kv), 2);

    begin_again(4096);
    bolt_file_open_bucket(&file, "key");
    for (uint32_t i = 0; i < 1200; i++) { // more than the limit, seven in each revision
        file.revision = 2 + i / 7;
        (void)snprintf(key, sizeof key, "%08000u", i);
        bolt_file_delete(&file, key);
    }
    end_file();
    assert_int_equal(read_file(), 0);
    assert_true(kv_next_deletion(backup.kv, view_of_text("0"), &deletion));
    assert_int_equal(deletion.revision, kv_forgotten_revision(backup.kv) + 1);
    (void)snprintf(key, sizeof key, "%08000u", (unsigned)(deletion.revision - 2) * 7);
    assert_true(view_is_text(deletion.key, key));
}

static void each_jump_has_its_own_origin(void **state)
{
    (void)state;
    const uint64_t jumps[] = {0, 1, ORIGIN_REVISION_MAX, ORIGIN_JUMP_BY_CLOCK};
    for (size_t i = 0; i < 4; i++) {
        struct paxos_id origin = origin_of((struct cs_digest){1, 2}, "", jumps[i]);
        assert_true(origin_is_one(origin));
        for (size_t k = 0; k < i; k++) {
            assert_int_not_equal(origin.low,
                                 origin_of((struct cs_digest){1, 2}, "", jumps[k]).low);
        }
    }
}

static void a_restore_needs_a_jump_in_range_or_a_clock_that_is_set(void **state)
{
    (void)state;
    struct restored restored;
    struct beginning_order order = {.word = "", true, ORIGIN_REVISION_MAX - 11};
    (void)snprintf(settings.data_directory, sizeof settings.data_directory, "plain");
    (void)write_sample(false);
    assert_int_equal(read_file(), 0);
    assert_int_equal(
        restore_directory(&settings, &backup, &order, nullptr, &restored, &error), 2);
    assert_int_equal(access("plain", F_OK), -1);
    order.has_jump = false;
    assert_int_equal(
        restore_directory(&settings, &backup, &order, nullptr, &restored, &error), 2);
    assert_non_null(strstr(error.text, "Set the clock"));
    assert_int_equal(access("plain", F_OK), -1);
    order.wall_us = NOW_US;
    assert_int_equal(
        restore_directory(&settings, &backup, &order, nullptr, &restored, &error), 0);
    assert_int_equal(restored.revision, 12);
}

/* ---- obstacles ---- */

static void only_current_keys_can_be_obstacles_and_all_are_counted(void **state)
{
    (void)state;
    char key[16];
    const struct cs_view large = view_of_text("12345");
    settings.limit_key_bytes = 8;
    settings.limit_value_bytes = 4;
    settings.limit_memory_bytes = 1000;
    bolt_file_open_bucket(&file, "key");
    bolt_file_put(&file, (struct bolt_put){.key = "deleted-key", large});
    bolt_file_put(&file, (struct bolt_put){.key = "12345678", large});
    file.revision = ORIGIN_REVISION_MAX + 1;
    bolt_file_delete(&file, "deleted-key");
    bolt_file_put(&file, (struct bolt_put){.key = "12345678", view_of_text("1234")});
    bolt_file_put(&file, (struct bolt_put){.key = "123456789"});
    for (uint32_t i = 0; i < SURVEY_ROW_MISFITS_MAX; i++) {
        (void)snprintf(key, sizeof key, "k%u", i);
        bolt_file_put(&file, (struct bolt_put){.key = key, large});
    }
    bolt_file_open_bucket(&file, "lease");
    bolt_file_lease(&file, 1, LIMIT_LEASE_MS / 1000, 0);
    bolt_file_lease(&file, 2, INT64_MAX, 0);
    end_file();
    assert_int_equal(read_file(), BACKUP_UNFIT);
    const struct misfit *misfits = backup.survey->misfits;
    assert_int_equal(backup.survey->misfit_count, SURVEY_ROW_MISFITS_MAX + 4);
    assert_int_equal(backup.survey->listed_count, SURVEY_ROW_MISFITS_MAX + 2);
    assert_int_equal(misfits[0].lease, 2);
    assert_int_equal(misfits[1].kind, MISFIT_KEY);
    assert_int_equal(misfits[2].kind, MISFIT_VALUE);
    assert_true(view_is_text(excerpt_view(&misfits[2].key), "k0"));
    assert_int_equal(misfits[SURVEY_ROW_MISFITS_MAX].kind, MISFIT_MEMORY);
    assert_int_equal(misfits[SURVEY_ROW_MISFITS_MAX + 1].kind, MISFIT_REVISION);
}

/* ---- users and roles ---- */

static void accounts_are_carried_over_and_count_for_the_origin(void **state)
{
    (void)state;
    (void)write_sample(false);
    assert_int_equal(read_file(), 0);
    const struct cs_digest open = backup.head.digest;
    begin_again(512);
    (void)write_sample(true);
    assert_int_equal(read_file(), 0);
    assert_memory_not_equal(&backup.head.digest, &open, sizeof open);
    assert_true(kv_auth_is_enabled(backup.kv));
    assert_int_equal(kv_auth_revision(backup.kv), 9);
    assert_null(kv_login_key(backup.kv));
    const struct account *app = kv_account_by_name(backup.kv, view_of_text("app"));
    const struct account *root = kv_account_by_name(backup.kv, view_of_text("root"));
    assert_true(view_is_text(app->hash, "hash") && !app->has_no_password);
    assert_true(app->role_count == 1 && !app->user->is_admin);
    assert_true(root->has_no_password && root->user->is_admin);
    const struct permission *right =
        kv_role_by_name(backup.kv, app->roles[0])->permissions;
    assert_int_equal(right->type, PERMISSION_READWRITE);
    assert_true(view_is_text(right->key, "a") && view_is_text(right->end, "b"));
}

/* Adds a row that has only its name. */
static void add_name(struct cs_view name)
{
    struct cs_buffer value = {};
    protobuf_put_bytes(&value, 1, name);
    bolt_file_add(&file, name, view_of_buffer(&value));
    buffer_fini(&value);
}

static void users_and_roles_beyond_the_limits_are_named(void **state)
{
    (void)state;
    char name[LIMIT_ACCOUNT_NAME_BYTES + 1];
    begin_again(4096);
    bolt_file_open_bucket(&file, "authRoles");
    add_name(view_of(memset(name, 'r', sizeof name), sizeof name));
    add_name(view_of_text("\xff\n"));
    bolt_file_open_bucket(&file, "authUsers");
    add_name(view_of("a\0", 2));
    for (int i = 0; i <= LIMIT_ACCOUNTS; i++) {
        add_name(view_of(name, (size_t)snprintf(name, sizeof name, "u%05d", i)));
    }
    bolt_file_open_bucket(&file, "key");
    end_file();
    assert_int_equal(read_file(), BACKUP_UNFIT);
    const struct misfit *misfits = backup.survey->misfits;
    assert_int_equal(backup.survey->misfit_count, 3);
    assert_true(misfits[0].kind == MISFIT_ROLE && misfits[0].verdict == AUTH_BAD_NAME);
    assert_true(misfits[1].kind == MISFIT_USER && misfits[1].verdict == AUTH_BAD_NAME);
    assert_int_equal(misfits[2].verdict, AUTH_TOO_MANY);
    assert_true(view_is_text(excerpt_view(&misfits[2].key), "u16384"));
}

static void a_user_under_another_name_is_damage(void **state)
{
    (void)state;
    bolt_file_open_bucket(&file, "authUsers");
    bolt_file_add(&file, view_of_text("app"), view_of_text("\n\4root"));
    bolt_file_open_bucket(&file, "key");
    end_file();
    expect_damage("a row of authUsers is malformed");
}

/* ---- damage ---- */

static void flip(uint64_t offset)
{
    uint8_t byte = 0;
    assert_int_equal(pread(file.descriptor, &byte, 1, (off_t)offset), 1);
    byte ^= 0x10;
    assert_int_equal(pwrite(file.descriptor, &byte, 1, (off_t)offset), 1);
}

static void damage_and_truncation_are_refused_anywhere(void **state)
{
    (void)state;
    uint64_t bytes = write_sample(false);
    for (uint64_t at = BOLT_AT_VERSION; at < bytes; at += 29) {
        flip(at);
        expect_damage("is damaged");
        flip(at);
    }
    for (uint64_t left = bytes - 16; left >= 32; left -= 16) {
        assert_int_equal(ftruncate(file.descriptor, (off_t)left), 0);
        expect_damage("truncated");
    }
}

static void a_bare_database_needs_the_flag_and_must_not_be_in_use(void **state)
{
    (void)state;
    const struct backup_source source = {PATH, .accepts_database = true};
    (void)bolt_file_write_sample(&file, false);
    expect_damage("--skip-hash-check");
    assert_int_equal(read_source(source), 0);
    assert_int_equal(flock(file.descriptor, LOCK_EX), 0);
    assert_int_equal(read_source(source), 65);
    assert_non_null(strstr(error.text, "in use"));
}

static void a_later_storage_version_and_other_programs_files_are_refused(void **state)
{
    (void)state;
    bolt_file_open_bucket(&file, "logs");
    end_file();
    expect_damage("not etcd's");
    const char *const versions[] = {"3.8.0", "3.40.0", "4.4.0", "3"};
    for (size_t i = 0; i < 4; i++) {
        begin_again(4096);
        bolt_file_open_bucket(&file, "key");
        bolt_file_open_bucket(&file, "meta");
        bolt_file_add(&file, view_of_text("storageVersion"), view_of_text(versions[i]));
        end_file();
        expect_damage(versions[i]);
    }
}

static void rows_out_of_order_are_refused_despite_a_valid_hash(void **state)
{
    (void)state;
    bolt_file_open_bucket(&file, "key");
    file.revision = 5;
    bolt_file_put(&file, (struct bolt_put){.key = "a"});
    file.revision = 4;
    bolt_file_put(&file, (struct bolt_put){.key = "a"});
    end_file();
    expect_damage("out of order");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(keys_keep_revisions_versions_and_leases_with_any_page_size),
        TEST(a_lease_starts_again_at_its_checkpoint_or_with_its_whole_ttl),
        TEST(the_survey_counts_what_is_left_behind),
        TEST(the_revision_is_the_highest_of_one_the_rows_and_the_marks),
        TEST(several_passes_find_the_same_rows_as_one),
        TEST(deletions_after_the_mark_survive_only_a_jump_of_zero),
        TEST(the_deletions_of_the_mark_are_kept_if_etcd_has_kept_them_all),
        TEST(a_deletion_that_cannot_be_kept_is_counted_as_forgotten),
        TEST(each_jump_has_its_own_origin),
        TEST(a_restore_needs_a_jump_in_range_or_a_clock_that_is_set),
        TEST(only_current_keys_can_be_obstacles_and_all_are_counted),
        TEST(accounts_are_carried_over_and_count_for_the_origin),
        TEST(users_and_roles_beyond_the_limits_are_named),
        TEST(a_user_under_another_name_is_damage),
        TEST(damage_and_truncation_are_refused_anywhere),
        TEST(a_bare_database_needs_the_flag_and_must_not_be_in_use),
        TEST(a_later_storage_version_and_other_programs_files_are_refused),
        TEST(rows_out_of_order_are_refused_despite_a_valid_hash),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
