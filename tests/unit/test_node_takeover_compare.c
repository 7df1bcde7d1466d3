/*
 * The comparison of a lagging member's state with that of the best log (C14).
 */
#include "engine/kv/auth/accounts.h"
#include "engine/kv/records/import.h"
#include "engine/kv/records/record.h"
#include "node/start/state_file.h"
#include "node/takeover/takeover_compare.h"
#include "unit/support/scratch.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { COMMON = 5, LATER = 6, LAST = 9, LEASE = 77 };

struct member { // has the key "k", unless `modified` is 0
    uint64_t modified;
    const char *value;
    uint64_t version;
    uint64_t deleted; // the revision of its tombstone
    uint64_t forgotten;
    uint64_t ttl_ms; // of LEASE, which the key has
    uint64_t revision;
    const char *role;
    uint64_t auth_revision;
    bool is_auth_enabled;
};

static struct error why;

static struct kv *build(struct member member)
{
    struct kv *kv = kv_new();
    if (member.role != nullptr) {
        assert_int_equal(
            kv_import_role(kv, &(struct role){.name = view_of_text(member.role)}),
            AUTH_OK);
    }
    kv_import_auth(kv, member.is_auth_enabled, member.auth_revision);
    if (member.ttl_ms != 0) {
        kv_import_lease(kv, &(struct kv_lease){LEASE, KV_LEASE_SHARED, member.ttl_ms,
                                               member.ttl_ms + 1, 0, nullptr});
    }
    const struct kv_item item = {
        .key = view_of_text("k"),
        .value = view_of_text(member.value != nullptr ? member.value : "v"),
        .created_revision = 1,
        .modified_revision = member.modified,
        .version = member.version + 1,
        .lease = member.ttl_ms != 0 ? LEASE : 0};
    assert_true(member.modified == 0 || kv_import_item(kv, &item));
    if (member.deleted != 0) {
        kv_import_deletion(kv, item.key, member.deleted);
    }
    (void)kv_import_finish(kv, member.revision != 0 ? member.revision : LAST,
                           member.forgotten, member.forgotten);
    return kv;
}

static enum takeover_verdict compare(struct member own, struct member best)
{
    struct files files;
    struct snapshot_reader reader;
    struct kv *own_kv = build(own);
    struct kv *best_kv = build(best);
    const struct snapshot_head head = {.slot = 1,
                                       .revision = kv_revision(best_kv),
                                       .state = kv_digest(best_kv),
                                       .level = kv_level(best_kv)};
    assert_int_equal(files_open_directory(&files, "data", why.text, sizeof why.text), 0);
    assert_true(state_file_write(&files, best_kv, &head, &why));
    assert_int_equal(snapshot_reader_open(&reader, &files, 1, KV_RECORD_NEWEST), WAL_OK);
    enum takeover_verdict verdict = takeover_compare(own_kv, &reader, COMMON, &why);
    snapshot_reader_close(&reader);
    files_close_directory(&files);
    kv_destroy(&own_kv);
    kv_destroy(&best_kv);
    return verdict;
}

#define MEMBER(...) ((struct member){__VA_ARGS__})
#define NONE        MEMBER(.modified = 0)

/* Damage shows whichever of the two has it. */
static void
assert_both_ways(enum takeover_verdict verdict, struct member one, struct member other)
{
    assert_int_equal(compare(one, other), verdict);
    assert_int_equal(compare(other, one), verdict);
}

static void a_key_from_the_common_log_must_be_equal(void **state)
{
    (void)state;
    const struct member sound = {.modified = COMMON};
    assert_both_ways(VERDICT_AGREES, sound, sound);
    assert_both_ways(VERDICT_DIFFERS, sound, MEMBER(.modified = COMMON, .value = "w"));
    assert_string_equal(why.text, "the key k");
    assert_both_ways(VERDICT_DIFFERS, sound, MEMBER(.modified = COMMON - 1));
    assert_both_ways(VERDICT_DIFFERS, sound, MEMBER(.modified = COMMON, .version = 1));
    assert_both_ways(VERDICT_DIFFERS, sound, MEMBER(.modified = COMMON, .ttl_ms = 5000));
    assert_both_ways(VERDICT_DIFFERS, sound, NONE);
    assert_both_ways(VERDICT_DIFFERS, sound, MEMBER(.deleted = COMMON));
    assert_both_ways(VERDICT_DIFFERS, sound, MEMBER(.forgotten = COMMON));
}

static void later_writes_deletions_and_compactions_are_no_damage(void **state)
{
    (void)state;
    const struct member old = {.modified = COMMON};
    const struct member changed = {.modified = LATER, .value = "w"};
    assert_both_ways(VERDICT_AGREES, old, changed);
    assert_both_ways(VERDICT_AGREES, old, MEMBER(.deleted = LATER));
    assert_both_ways(VERDICT_AGREES, old, MEMBER(.forgotten = LATER));
    assert_both_ways(VERDICT_AGREES, changed, NONE);
    assert_both_ways(VERDICT_AGREES, changed, MEMBER(.modified = LATER));
    assert_both_ways(VERDICT_AGREES, changed, MEMBER(.deleted = COMMON));
    assert_both_ways(VERDICT_AGREES, NONE, MEMBER(.deleted = COMMON));
}

static void a_compaction_hides_no_damaged_value(void **state)
{
    (void)state;
    assert_both_ways(VERDICT_DIFFERS, MEMBER(.modified = COMMON),
                     MEMBER(.modified = COMMON, .value = "w", .forgotten = LATER));
}

static void the_best_log_cannot_have_fewer_revisions(void **state)
{
    (void)state;
    assert_int_equal(compare(NONE, MEMBER(.revision = COMMON)), VERDICT_AGREES);
    assert_int_equal(compare(NONE, MEMBER(.revision = COMMON - 1)), VERDICT_DIFFERS);
}

static void a_lease_keeps_its_ttl_unless_it_was_granted_again(void **state)
{
    (void)state;
    const struct member old = {.modified = COMMON, .ttl_ms = 5000};
    assert_both_ways(VERDICT_AGREES, old, old);
    assert_both_ways(VERDICT_DIFFERS, old, MEMBER(.modified = COMMON, .ttl_ms = 9000));
    assert_both_ways(VERDICT_AGREES, old, MEMBER(.modified = LATER, .ttl_ms = 9000));
}

static void accounts_change_only_with_their_revision_or_by_auth_enable(void **state)
{
    (void)state;
    const struct member old = {.role = "a", .auth_revision = 2};
    const struct member changed = {.role = "b", .auth_revision = 3};
    const struct member enabled = {.role = "a",
                                   .auth_revision = 2,
                                   .is_auth_enabled = true};
    assert_int_equal(compare(old, old), VERDICT_AGREES);
    assert_int_equal(compare(old, changed), VERDICT_AGREES);
    assert_int_equal(compare(old, enabled), VERDICT_AGREES);
    assert_int_equal(compare(changed, old), VERDICT_DIFFERS);
    assert_int_equal(compare(enabled, old), VERDICT_DIFFERS);
    assert_both_ways(VERDICT_DIFFERS, old, MEMBER(.role = "b", .auth_revision = 2));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_from_the_common_log_must_be_equal),
        cmocka_unit_test(later_writes_deletions_and_compactions_are_no_damage),
        cmocka_unit_test(a_compaction_hides_no_damaged_value),
        cmocka_unit_test(the_best_log_cannot_have_fewer_revisions),
        cmocka_unit_test(a_lease_keeps_its_ttl_unless_it_was_granted_again),
        cmocka_unit_test(accounts_change_only_with_their_revision_or_by_auth_enable),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
