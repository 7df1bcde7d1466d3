/*
 * The bytes that releases have written: logged commands, state records, and the state's digest.
 * A test of a round trip does not notice a change on both sides, so tests/released/formats.txt pins
 * them. Its lines never change. A new form needs a new sample, after the last call of save(); with
 * the argument `print`, this program prints the file.
 *
 * The numbers of a sample differ from each other, so that exchanging two fields changes its bytes.
 */
#include "base/check.h"
#include "base/hex.h"
#include "engine/kv/auth/accounts.h"
#include "engine/kv/auth/token_commands.h"
#include "engine/kv/records/load.h"
#include "engine/kv/records/record.h"
#include "engine/kv/records/save.h"
#include "engine/kv/store/member_table.h"
#include "engine/replica/slot.h"
#include "protocol/api/txn.h"
#include "protocol/wire/auth_change.h"
#include "protocol/wire/branches.h"
#include "protocol/wire/slot_key.h"
#include "protocol/wire/user.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define TEXT(text)               view_of(text, sizeof(text) - 1)
#define COUNT(array)             ((uint32_t)(sizeof(array) / sizeof((array)[0])))
#define APPLY(name, status, ...) apply(name, status, (struct command){__VA_ARGS__})

static const char PATH[] = "tests/released/formats.txt";

enum {
    SAMPLE_BYTES_MAX = 2048,
    TEXT_BYTES_MAX = 128 * 1024,
    SLOT_MS = 7, // the log time between two samples
    HOUR_MS = 3600 * 1000,
    RELEASED_STATUSES = 36, // of release 0.5.0; stored responses contain these numbers
    RELEASED_CAUSES = 26,
};

static struct {
    struct kv *kv;
    uint64_t time_ms;
    char text[TEXT_BYTES_MAX]; // the lines that the file must have
    size_t text_bytes;
    // The numbers that have a sample, as bits.
    uint64_t operations, steps, whats, relations, conditions, flags;
    uint64_t record_types, later_kinds, reasons;
} samples;

static uint64_t bit(uint64_t number)
{
    CHECK(number < 64);
    return UINT64_C(1) << number;
}

/* The bits from `first` up to, but excluding, `end`. */
static uint64_t bits(uint64_t first, uint64_t end)
{
    return bit(end) - bit(first);
}

__attribute__((format(printf, 1, 2))) static void print(const char *format, ...)
{
    size_t free_bytes = sizeof samples.text - samples.text_bytes;
    va_list arguments;
    va_start(arguments, format);
    int bytes =
        vsnprintf(samples.text + samples.text_bytes, free_bytes, format, arguments);
    va_end(arguments);
    assert_in_range(bytes, 0, free_bytes - 1);
    samples.text_bytes += (size_t)bytes;
}

static void print_bytes(struct cs_view bytes)
{
    char hex[2 * SAMPLE_BYTES_MAX + 1];
    assert_true(bytes.bytes <= SAMPLE_BYTES_MAX);
    hex_encode(bytes, hex);
    print("%s", hex);
}

/* ---- the log ---- */

/* Applies a payload as a node does. Returns the status of its last command. */
static enum cs_status apply_slot(const char *name, struct cs_view payload)
{
    static struct slot_run run;
    samples.time_ms += SLOT_MS;
    const struct paxos_entry entry = {.type = PAXOS_ENTRY_BATCH,
                                      .slot = 812,
                                      .time_ms = samples.time_ms};
    enum cs_status status = CS_OK;
    slot_begin(&run, samples.kv, &entry, payload);
    while (slot_next(&run)) {
        status = run.response.result.status;
    }
    assert_true(slot_end(&run));
    struct cs_digest digest = kv_digest(samples.kv);
    print("slot %s ", name);
    print_bytes(payload);
    print(" digest %016llx%016llx\n", (unsigned long long)digest.high,
          (unsigned long long)digest.low);
    return status;
}

static void raise_level(uint32_t level)
{
    struct cs_buffer payload = {};
    level_pack(&payload, level);
    (void)apply_slot("level", view_of_buffer(&payload));
    assert_int_equal(kv_level(samples.kv), level);
    buffer_fini(&payload);
}

static void apply(const char *name, enum cs_status status, struct command command)
{
    const struct command_origin origin = {.member_index = 2,
                                          .boot = 3,
                                          .request_id = 500};
    struct cs_buffer packed = {};
    struct batch_builder batch = {};
    command_pack(&packed, &command);
    batch_start(&batch);
    batch_append(&batch, &origin, view_of_buffer(&packed));
    enum cs_status got = apply_slot(name, batch_seal(&batch));
    if (got != status) {
        fail_msg("%s: %s instead of %s", name, status_word(got), status_word(status));
    }
    samples.operations |= bit(command.op.number);
    samples.conditions |= bit(command.condition);
    samples.flags |= command.op.flags;
    batch_fini(&batch);
    buffer_fini(&packed);
}

/* The first branch has a condition that fails. The second has `conditions` and `steps`. */
static void apply_txn(const char *name,
                      struct branch_size size,
                      const struct condition *conditions,
                      const struct operation *steps)
{
    static struct condition all[LIMIT_CASE_PARTS];
    const struct branch_size sizes[] = {{.condition_count = 1}, size};
    all[0] = (struct condition){.what = CONDITION_VERSION,
                                .relation = RELATION_GREATER,
                                .key = TEXT("none")};
    for (uint32_t i = 0; i < size.condition_count; i++) {
        all[i + 1] = conditions[i];
        samples.whats |= bit(conditions[i].what);
        samples.relations |= bit(conditions[i].relation);
    }
    for (uint32_t i = 0; i < size.operation_count; i++) {
        samples.steps |= bit(steps[i].number);
        samples.flags |= steps[i].flags;
    }
    struct cs_buffer packed = {};
    branches_pack(&packed, &(struct branches){.count = COUNT(sizes),
                                              .sizes = sizes,
                                              .conditions = all,
                                              .operations = steps});
    // The idempotency key makes the results a part of the state.
    APPLY(name, CS_OK, .op.number = OP_TXN, .branches = view_of_buffer(&packed),
          .once = view_of_text(name));
    buffer_fini(&packed);
}

static void write_plain(void)
{
    const struct operation put = {.number = OP_PUT,
                                  .key = TEXT("plain"),
                                  .value = TEXT("value")};
    APPLY("put", CS_CREATED, .op = {.number = OP_PUT, .key = TEXT("gone")});
    APPLY("put-if-absent", CS_CREATED, .op = put, .condition = COMMAND_IF_ABSENT);
    APPLY("delete-if-exists", CS_DELETED,
          .op = {.number = OP_DELETE, .key = TEXT("gone")},
          .condition = COMMAND_IF_EXISTS);
    APPLY("put-if-revision", CS_UPDATED, .op = put, .condition = COMMAND_IF_REVISION,
          .condition_revision = 2);
    APPLY("session", CS_OK, .op.number = OP_SESSION);
    APPLY("put-in-session", CS_UPDATED, .op = put, .session = 1, .sequence = 8,
          .acknowledged = 6);
    APPLY("put-in-session-next", CS_UPDATED, .op = put, .session = 1, .sequence = 9,
          .acknowledged = 6);
}

static void write_branches(void)
{
    const struct slot_key slot_key = slot_key_of("0123456789abcdef", 5, 77);
    APPLY("put-ttl", CS_CREATED,
          .op = {.number = OP_PUT,
                 .key = TEXT("host"),
                 .value = TEXT("up"),
                 .ttl_ms = HOUR_MS},
          .condition = COMMAND_IF_ABSENT, .once = TEXT("blocking"), .is_patient = true);
    uint64_t created = kv_revision(samples.kv);
    APPLY("put-owner-fence", CS_CREATED,
          .op = {.number = OP_PUT, .key = TEXT("service"), .owner = TEXT("host")},
          .fence = TEXT("host"), .fence_created = created, .session = 1, .sequence = 10,
          .acknowledged = 7);
    APPLY("put-keep-prev", CS_UPDATED,
          .op = {.number = OP_PUT,
                 .key = TEXT("service"),
                 .value = TEXT("here"),
                 .flags = OPERATION_KEEPS | OPERATION_PREV},
          .once = view_of(slot_key.bytes, sizeof slot_key.bytes));
    APPLY("put-refused", CS_NO_OWNER,
          .op = {.number = OP_PUT, .key = TEXT("k"), .owner = TEXT("none")},
          .once = TEXT("refused"));
    APPLY("touch", CS_OK,
          .op = {.number = OP_TOUCH, .key = TEXT("host"), .ttl_ms = HOUR_MS + 1});
    APPLY("incr", CS_CREATED,
          .op = {.number = OP_INCR,
                 .key = TEXT("count"),
                 .amount = -300,
                 .ttl_ms = HOUR_MS + 2},
          .once = TEXT("incr"));
    APPLY("put-brief", CS_CREATED,
          .op = {.number = OP_PUT, .key = TEXT("brief"), .ttl_ms = SLOT_MS + 1});
    APPLY("add", CS_CREATED,
          .op = {.number = OP_ADD,
                 .key = TEXT("jobs/"),
                 .value = TEXT("job"),
                 .owner = TEXT("brief")});
    APPLY("add-after-expiry", CS_CREATED,
          .op = {.number = OP_ADD, .key = TEXT("jobs/"), .ttl_ms = HOUR_MS});
    APPLY("clear", CS_DELETED, .op = {.number = OP_CLEAR, .key = TEXT("jobs/")});
}

static void add_user(const char *name, struct user user)
{
    struct cs_buffer value = {};
    memset(user.digests.hash, strchr(name, '/') != nullptr ? '/' : name[0],
           sizeof user.digests.hash);
    memset(user.digests.key, user.is_https_only ? 0 : name[0] + 1,
           sizeof user.digests.key);
    user_pack(&value, &user);
    APPLY("token_add", CS_CREATED,
          .op = {.number = OP_TOKEN_ADD,
                 .key = view_of_text(name),
                 .value = view_of_buffer(&value)});
    buffer_fini(&value);
}

static uint64_t id_of(const char *name)
{
    const struct user *user = kv_user_by_name(samples.kv, view_of_text(name));
    assert_non_null(user);
    return user->id;
}

static void write_users(void)
{
    add_user("revoked", (struct user){.is_admin = true});
    add_user("web",
             (struct user){.grant_count = 2,
                           .grants = {{.prefix = TEXT("config/")},
                                      {.prefix = TEXT("web/"), .may_write = true}}});
    add_user("ops", (struct user){.is_admin = true});
    add_user("monitor", (struct user){.is_monitor = true, .is_https_only = true});
    APPLY("token_rm", CS_DELETED, .op = {.number = OP_TOKEN_RM, .key = TEXT("revoked")},
          .session = 1, .sequence = 11, .acknowledged = 7);
    APPLY("session-of-user", CS_OK, .op.number = OP_SESSION, .user = id_of("ops"));
    APPLY("put-in-session-of-user", CS_CREATED,
          .op = {.number = OP_PUT, .key = TEXT("web/a")}, .session = 2, .sequence = 5,
          .acknowledged = 4, .user = id_of("ops"));
    APPLY("incr-of-user", CS_CREATED,
          .op = {.number = OP_INCR, .key = TEXT("web/n"), .amount = 4},
          .once = TEXT("incr"), .user = id_of("web"));
}

static void write_etcd(void)
{
    APPLY("lease_grant", CS_CREATED,
          .op = {.number = OP_LEASE_GRANT, .amount = HOUR_MS, .lease = 100},
          .user = id_of("web"));
    APPLY(
        "lease_grant-negative", CS_CREATED,
        .op = {.number = OP_LEASE_GRANT, .amount = HOUR_MS + 3, .lease = UINT64_MAX - 6});
    APPLY("lease_grant-spare", CS_CREATED,
          .op = {.number = OP_LEASE_GRANT, .amount = HOUR_MS, .lease = 101});
    APPLY("put-lease", CS_CREATED,
          .op = {.number = OP_PUT,
                 .key = TEXT("web/leased"),
                 .value = TEXT("1"),
                 .lease = 100},
          .user = id_of("web"));
    APPLY("put-keep-value", CS_UPDATED,
          .op = {.number = OP_PUT,
                 .key = TEXT("web/leased"),
                 .lease = 100,
                 .flags =
                     OPERATION_KEEPS_VALUE | OPERATION_MUST_EXIST | OPERATION_PREV_ITEM},
          .once = TEXT("previous"));
    APPLY("put-spare-lease", CS_CREATED,
          .op = {.number = OP_PUT, .key = TEXT("spare"), .lease = 101});
    APPLY("lease_renew", CS_OK, .op = {.number = OP_LEASE_RENEW, .lease = 100},
          .user = id_of("web"));
    APPLY("lease_revoke", CS_DELETED, .op = {.number = OP_LEASE_REVOKE, .lease = 101});
    APPLY("compact", CS_OK, .op = {.number = OP_COMPACT, .amount = 13});
    APPLY(
        "announce", CS_OK,
        .op = {.number = OP_ANNOUNCE, .key = TEXT("n2"), .value = TEXT("http://b:2379")});
    APPLY(
        "announce-second", CS_OK,
        .op = {.number = OP_ANNOUNCE, .key = TEXT("n1"), .value = TEXT("http://a:2379")});
}

static void write_txn(void)
{
    const struct condition conditions[] = {
        {.what = CONDITION_VERSION,
         .relation = RELATION_EQUAL,
         .key = TEXT("plain"),
         .number = 4},
        {.what = CONDITION_REVISION,
         .relation = RELATION_GREATER,
         .key = TEXT("plain"),
         .number = 5},
        {.what = CONDITION_CREATED,
         .relation = RELATION_LESS,
         .key = TEXT("plain"),
         .number = 5},
        {.what = CONDITION_COUNT,
         .relation = RELATION_EQUAL,
         .key = TEXT("web/a"),
         .number = 2,
         .end = TEXT("web/m")},
        {.what = CONDITION_VALUE,
         .relation = RELATION_UNEQUAL,
         .key = TEXT("plain"),
         .text = TEXT("other")},
        {.what = CONDITION_OWNER,
         .relation = RELATION_EQUAL,
         .key = TEXT("service"),
         .text = TEXT("host")},
        {.what = CONDITION_NUMBER,
         .relation = RELATION_LESS,
         .key = TEXT("count"),
         .number = UINT64_MAX - 9},
        {.what = CONDITION_LEASE,
         .relation = RELATION_EQUAL,
         .key = TEXT("web/leased"),
         .number = 100},
    };
    const struct operation steps[] = {
        {.number = OP_PUT, .key = TEXT("t"), .value = TEXT("v")},
        {.number = OP_DELETE, .key = TEXT("web/a"), .flags = OPERATION_PREV_ITEM},
        {.number = OP_INCR, .key = TEXT("count"), .amount = 17},
        {.number = OP_TOUCH, .key = TEXT("host")},
        {.number = OP_ADD, .key = TEXT("jobs/"), .value = TEXT("first")},
        {.number = OP_ADD, .key = TEXT("jobs/"), .value = TEXT("second")},
        {.number = OP_CLEAR,
         .key = TEXT("web/m"),
         .end = TEXT("web/z"),
         .flags = OPERATION_PREV_ITEM},
        {.number = OP_GET, .key = TEXT("service")},
        {.number = OP_LIST,
         .key = TEXT("a"),
         .end = TEXT("x"),
         .listing = {.after = TEXT("b"), .limit = 3, .delimiter = '/', .counts = true}},
        {.number = OP_LIST, .listing = {.owner = TEXT("host"), .keys_only = true}},
        {.number = OP_LIST, .key = TEXT("web/")},
    };
    apply_txn("txn", (struct branch_size){COUNT(conditions), COUNT(steps)}, conditions,
              steps);
}

/* ---- records ---- */

static void save_records(struct kv *kv, struct cs_buffer *out)
{
    kv_save_begin(kv, out);
    assert_int_equal(kv_save_next(kv, TEXT_BYTES_MAX), KV_SAVE_DONE);
}

static void note_record(const struct state_record *record)
{
    samples.record_types |= bit(record->type);
    uint64_t kind = kv_record_kind(record->fields);
    if (record->type == KV_RECORD_LATER && kind >= KV_LATER_LEASE) {
        samples.later_kinds |= bit(KV_LATER_USERS + 1 + kind - KV_LATER_LEASE);
    } else if (record->type == KV_RECORD_LATER && kind <= KV_LATER_USERS) {
        samples.later_kinds |= bit(kind);
    } else if (record->type == KV_RECORD_DELETION) {
        uint64_t words[2];
        struct cs_view rest;
        assert_true(kv_record_take_mixed(record->fields, words, COUNT(words), &rest));
        samples.reasons |= bit((uint32_t)words[1]);
    }
}

/* Prints the records of the state, and continues with the state that they load as. */
static void save(void)
{
    struct cs_buffer records = {};
    save_records(samples.kv, &records);
    struct state_record record;
    for (struct cs_view rest = view_of_buffer(&records), before = rest;
         state_record_take(&rest, &record); before = rest) {
        print("record at level %u ", kv_level(samples.kv));
        print_bytes(view_of(before.data, before.bytes - rest.bytes));
        print("\n");
        note_record(&record);
    }
    kv_destroy(&samples.kv);
    struct kv_load *load = kv_load_begin();
    (void)kv_load_records(load, view_of_buffer(&records));
    const char *error = kv_load_end(&load, &samples.kv);
    if (error != nullptr) {
        fail_msg("the records do not load: %s", error);
    }
    struct cs_buffer again = {};
    save_records(samples.kv, &again);
    assert_int_equal(view_compare(view_of_buffer(&again), view_of_buffer(&records)), 0);
    buffer_fini(&again);
    buffer_fini(&records);
}

/* The first branch fails, so the third runs and the second does not. */
static void write_guards(void)
{
    const struct condition exists = {.what = CONDITION_VERSION,
                                     .relation = RELATION_GREATER,
                                     .key = TEXT("none")};
    const struct operation steps[] = {{.number = OP_PUT, .key = TEXT("held")},
                                      {.number = OP_PUT, .key = TEXT("failed")}};
    const struct branch_size sizes[] = {{1, 0}, {0, 1}, {0, 1}};
    const struct guard guards[] = {{0, false}, {1, true}, {1, false}};
    struct cs_buffer packed = {};
    branches_pack(&packed, &(struct branches){.count = COUNT(sizes),
                                              .sizes = sizes,
                                              .guards = guards,
                                              .conditions = &exists,
                                              .operations = steps});
    APPLY("txn-guards", CS_CREATED, .op.number = OP_TXN,
          .branches = view_of_buffer(&packed));
    buffer_fini(&packed);
}

static void write_members(void)
{
    const struct entry_change change = {
        .kind = ENTRY_FOUND,
        .learners_max = 2,
        .count = 1,
        .entries = {{.id = 77,
                     .stage = ENTRY_STARTED,
                     .is_learner = true,
                     .name = TEXT("m1"),
                     .peer_urls = TEXT("http://a:2380"),
                     .client_urls = TEXT("http://a:2379")}}};
    struct cs_buffer value = {};
    entry_change_pack(&value, &change);
    APPLY("member_entry", CS_OK,
          .op = {.number = OP_MEMBER_ENTRY, .value = view_of_buffer(&value)});
    buffer_fini(&value);
    kv_import_cluster_id(samples.kv, 78);
}

static void change_auth(struct auth_change change)
{
    struct cs_buffer value = {};
    auth_change_pack(&value, &change);
    APPLY(auth_action_word(change.action), CS_OK,
          .op = {.number = OP_AUTH_CHANGE, .value = view_of_buffer(&value)},
          .generation = GENERATION_ANY);
    buffer_fini(&value);
}

static void write_accounts(void)
{
    const struct cs_view key = TEXT("0123456789abcdef0123456789ABCDEF");
    const struct cs_view root = TEXT("root");
    const struct cs_view pg = TEXT("pg");
    const struct cs_view old = TEXT("old");
    const struct permission range = {PERMISSION_READWRITE, TEXT("pg/"), TEXT("pg0")};
    const struct permission flag = {.type = PERMISSION_WRITE, .key = TEXT("flag")};
    const struct auth_change changes[] = {
        {AUTH_USER_ADD, .user = root, .secret_kind = SECRET_NONE},
        {AUTH_USER_GRANT, .user = root, .role = root},
        {AUTH_USER_ADD, .user = pg, .secret = TEXT("first")},
        {AUTH_USER_PASSWORD, .user = pg, .secret = TEXT("second")},
        {AUTH_USER_ADD, .user = old},
        {AUTH_ROLE_ADD, .role = pg},
        {AUTH_ROLE_ADD, .role = old},
        {AUTH_ROLE_GRANT, .role = pg, .permission = range},
        {AUTH_ROLE_GRANT, .role = pg, .permission = flag},
        {AUTH_ROLE_GRANT, .role = old, .permission = flag},
        {AUTH_ROLE_REVOKE, .role = old, .permission = flag},
        {AUTH_USER_GRANT, .user = pg, .role = pg},
        {AUTH_USER_GRANT, .user = old, .role = pg},
        {AUTH_USER_REVOKE, .user = old, .role = pg},
        {AUTH_ROLE_DELETE, .role = old},
        {AUTH_USER_DELETE, .user = old},
        {.action = AUTH_DISABLE},
        {AUTH_ENABLE, .secret = key},
        {AUTH_SET_KEY, .secret = key},
    };
    for (uint32_t i = 0; i < COUNT(changes); i++) {
        change_auth(changes[i]);
    }
    APPLY("put-of-account", CS_CREATED, .op = {.number = OP_PUT, .key = TEXT("pg/k")},
          .user = kv_account_by_name(samples.kv, pg)->user->id, .generation = 2);
}

/* Older operations in the forms that level 6 allows. */
static void write_level_6(void)
{
    static const char long_key[LIMIT_SHORT_KEY_BYTES + 1] = "long";
    struct user user = {.is_monitor = true, .replaces = true};
    struct cs_buffer value = {};
    memset(&user.digests, 'r', sizeof user.digests);
    user_pack(&value, &user);
    APPLY("token_add-replace", CS_UPDATED,
          .op = {.number = OP_TOKEN_ADD,
                 .key = TEXT("monitor"),
                 .value = view_of_buffer(&value)},
          .generation = GENERATION_ANY);
    buffer_fini(&value);
    APPLY("announce-inner", CS_OK,
          .op = {.number = OP_ANNOUNCE,
                 .key = TEXT("n2"),
                 .value = TEXT("http://proxy:2379 http://b:2379 tcp://b:23000")},
          .generation = GENERATION_ANY);
    APPLY("put-long-key", CS_CREATED,
          .op = {.number = OP_PUT,
                 .key = view_of(long_key, sizeof long_key),
                 .ttl_ms = HOUR_MS},
          .generation = GENERATION_ANY);
}

static void
print_numbers(uint32_t status, uint32_t statuses, uint32_t cause, uint32_t causes)
{
    for (; status < statuses; status++) {
        print("status %u %s\n", status, status_word((enum cs_status)status));
    }
    for (; cause < causes; cause++) {
        print("cause %u %s\n", cause, status_word(reason_status((enum kv_reason)cause)));
    }
}

static void write_token_terms(void)
{
    struct cs_buffer change = {};
    struct cs_buffer uses = {};
    const struct user stamped = {.created_ms = 1800000000000,
                                 .created_by = TEXT("root@::1")};
    struct user parent = stamped;
    parent.is_monitor = parent.may_delegate = true;
    parent.ttl_ms = HOUR_MS;
    add_user("pay", parent);
    add_user("pay/ci", (struct user){.is_https_only = true});
    struct user narrowed = stamped;
    narrowed.given = USER_RIGHTS | USER_QUOTA;
    narrowed.quota_bytes = 4096;
    user_pack_change(&change, &narrowed);
    APPLY("token_set", CS_UPDATED,
          .op = {.number = OP_TOKEN_SET,
                 .key = TEXT("pay"),
                 .value = view_of_buffer(&change)});
    user_pack_uses(&uses, &(struct user_uses){stamped.created_ms + 1, 1, {id_of("pay")}});
    APPLY("token_use", CS_OK,
          .op = {.number = OP_TOKEN_USE, .value = view_of_buffer(&uses)});
    save();
    buffer_fini(&change);
    buffer_fini(&uses);
}

/* The logged bytes contain the fingerprint, so they pin its formula. */
static void write_conditional_change(void)
{
    struct cs_buffer change = {};
    const struct user *pay = kv_user_by_name(samples.kv, view_of_text("pay"));
    user_pack_change(&change,
                     &(struct user){.given = USER_QUOTA,
                                    .quota_bytes = 8192,
                                    .if_fingerprint = token_commands_fingerprint(pay)});
    APPLY("token_set with a fingerprint", CS_UPDATED,
          .op = {.number = OP_TOKEN_SET,
                 .key = TEXT("pay"),
                 .value = view_of_buffer(&change)});
    buffer_fini(&change);
}

/* In a state of its own, whose records are few. */
static void write_suspension(void)
{
    kv_destroy(&samples.kv);
    samples.kv = kv_new();
    add_user("ops", (struct user){.is_admin = true});
    kv_suspend(samples.kv, KV_TOKENS);
    save();
    APPLY("token_confirm", CS_UPDATED,
          .op = {.number = OP_TOKEN_CONFIRM, .key = TEXT(USER_ALL_NAMES)});
    APPLY("put by root", CS_CREATED, .op = {.number = OP_PUT, .key = TEXT("a")},
          .is_root = true);
    APPLY("put with a TTL by root", CS_CREATED,
          .op = {.number = OP_PUT, .key = TEXT("b"), .ttl_ms = 5000}, .is_root = true);
    save();
    APPLY("delete by root", CS_DELETED, .op = {.number = OP_DELETE, .key = TEXT("a")},
          .is_root = true);
    save();
}

static void write_erasures(void)
{
    raise_level(LEVEL_WHOLE_ERASE);
    APPLY("put with prev", CS_UPDATED,
          .op = {.number = OP_PUT, .key = TEXT("b"), .flags = OPERATION_PREV},
          .once = TEXT("erased"), .is_root = true);
    APPLY("whole erase", CS_OK, .op = {.number = OP_ERASE, .key = TEXT("b")},
          .is_root = true);
    APPLY("defragment", CS_OK, .op = {.number = OP_DEFRAGMENT}, .is_root = true);
    save();
}

static void write_adoption(void)
{
    struct cs_buffer payload = {};
    change_auth((struct auth_change){AUTH_USER_ADD, .user = TEXT("pg")});
    jump_pack(&payload, (struct jump){1000, KV_ALL_CREDENTIALS});
    (void)apply_slot("jump that suspends", view_of_buffer(&payload));
    buffer_fini(&payload);
    assert_int_equal(kv_suspended(samples.kv), KV_ALL_CREDENTIALS);
    save();
}

static void write_undos(void)
{
    APPLY("lease with its first revision", CS_CREATED,
          .op = {.number = OP_LEASE_GRANT, .amount = HOUR_MS, .lease = 102});
    APPLY("put-planned", CS_CREATED,
          .op = {.number = OP_PUT, .key = TEXT("back"), .planned_at = 5});
    APPLY("first-ttl", CS_OK,
          .op = {.number = OP_TOUCH, .key = TEXT("back"), .ttl_ms = 9000});
    save();
}

static void write_locks(void)
{
    const struct condition unclaimed = {.what = CONDITION_CLAIM,
                                        .relation = RELATION_EQUAL,
                                        .key = TEXT("lock/-"),
                                        .end = TEXT("lock/g")};
    const struct operation steps[] = {
        {.number = OP_PUT, .key = TEXT("lock"), .owner = TEXT("back")},
        {.number = OP_PUT, .key = TEXT("lock/.consens-lock"), .owner = TEXT("lock")}};
    apply_txn("lock", (struct branch_size){1, COUNT(steps)}, &unclaimed, steps);
    APPLY("delete-locked", CS_LOCKED, .op = {.number = OP_DELETE, .key = TEXT("lock")});
    APPLY("clear-skips-lock", CS_DELETED,
          .op = {.number = OP_CLEAR, .key = TEXT("lock")});
    save();
    APPLY(
        "delete-break-lock", CS_DELETED,
        .op = {.number = OP_DELETE, .key = TEXT("lock"), .flags = OPERATION_BREAKS_LOCK});
}

static int make_samples(void **state)
{
    (void)state;
    print_numbers(0, RELEASED_STATUSES, 1, RELEASED_CAUSES);
    samples.kv = kv_new();
    samples.time_ms = 1000;
    write_plain();
    save();
    raise_level(LEVEL_ACCOUNTS - 1);
    write_branches();
    write_users();
    write_etcd();
    write_txn();
    save();
    raise_level(LEVEL_ACCOUNTS);
    write_guards();
    save();
    write_members();
    save();
    write_accounts();
    save();
    write_level_6();
    save();
    enum { LEVEL_6_STATUSES = 36, LEVEL_6_CAUSES = 33 };
    print_numbers(RELEASED_STATUSES, LEVEL_6_STATUSES, RELEASED_CAUSES, LEVEL_6_CAUSES);
    raise_level(LEVEL_ERASE);
    APPLY("erase", CS_OK, .op = {.number = OP_ERASE, .key = TEXT("plain")},
          .generation = GENERATION_ANY);
    APPLY(
        "put-ttl-left", CS_CREATED,
        .op = {.number = OP_PUT, .key = TEXT("back"), .ttl_ms = 9000, .ttl_left_ms = 70},
        .generation = GENERATION_ANY);
    APPLY("delete-no-cascade", CS_DELETED,
          .op = {.number = OP_DELETE, .key = TEXT("back"), .flags = OPERATION_NO_CASCADE},
          .generation = GENERATION_ANY);
    enum { LEVEL_7_STATUSES = 38, LEVEL_7_CAUSES = 38 };
    print_numbers(LEVEL_6_STATUSES, LEVEL_7_STATUSES, LEVEL_6_CAUSES, LEVEL_7_CAUSES);
    write_suspension();
    write_token_terms();
    write_conditional_change();
    write_erasures();
    write_undos();
    write_locks();
    print_numbers(LEVEL_7_STATUSES, CS_STATUS_COUNT, LEVEL_7_CAUSES, CAUSES);
    write_adoption();
    kv_destroy(&samples.kv);
    return 0;
}

/* ---- tests ---- */

static void bytes_and_digests_are_the_released_ones(void **state)
{
    (void)state;
    static char line[TEXT_BYTES_MAX];
    FILE *file = fopen(PATH, "r");
    CHECK(file != nullptr);
    const char *made = samples.text;
    for (; fgets(line, sizeof line, file) != nullptr; made += strlen(line)) {
        if (strncmp(made, line, strlen(line)) != 0) {
            fail_msg("%s has\n%sbut this build makes\n%.*s", PATH, line,
                     (int)strcspn(made, "\n"), made);
        }
    }
    assert_int_equal(fclose(file), 0);
    assert_string_equal(made, ""); // else append these lines to the file
}

static void every_logged_operation_has_a_sample(void **state)
{
    (void)state;
    for (uint32_t number = 0; number < OP_NUMBERS; number++) {
        if ((op_is_write(number) && (samples.operations & bit(number)) == 0) ||
            (op_is_step(number) && (samples.steps & bit(number)) == 0)) {
            fail_msg("%s has no sample", op_row_of(number)->word);
        }
    }
}

static bool is_known_flag(uint16_t flag)
{
    static struct branches_storage storage;
    const struct operation put = {.number = OP_PUT, .key = TEXT("k"), .flags = flag};
    const struct branch_size size = {.operation_count = 1};
    struct branches branches = {.count = 1, .sizes = &size, .operations = &put};
    struct cs_buffer packed = {};
    const char *reason = nullptr;
    branches_pack(&packed, &branches);
    bool is_known =
        branches_unpack(view_of_buffer(&packed), &storage, &branches, &reason);
    buffer_fini(&packed);
    return is_known;
}

static void every_condition_and_flag_has_a_sample(void **state)
{
    (void)state;
    assert_int_equal(samples.conditions, bits(COMMAND_ALWAYS, COMMAND_CONDITIONS));
    assert_int_equal(samples.whats, bits(CONDITION_VERSION, CONDITION_WHATS));
    assert_int_equal(samples.relations, bits(RELATION_EQUAL, RELATIONS));
    for (uint32_t number = 0; number < 16; number++) {
        assert_int_equal(is_known_flag((uint16_t)bit(number)),
                         (samples.flags & bit(number)) != 0);
    }
}

static void every_record_type_has_a_sample(void **state)
{
    (void)state;
    assert_int_equal(samples.record_types, bits(KV_RECORD_LATER, KV_RECORD_NEWEST + 1));
    assert_int_equal(
        samples.later_kinds,
        bits(KV_LATER_USER, KV_LATER_USERS + 1 + KV_LATER_END - KV_LATER_LEASE));
    assert_int_equal(samples.reasons, bits(REASON_DELETED, CHANGE_REASONS));
}

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], "print") == 0) {
        return make_samples(nullptr) != 0 || fputs(samples.text, stdout) < 0;
    }
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bytes_and_digests_are_the_released_ones),
        cmocka_unit_test(every_logged_operation_has_a_sample),
        cmocka_unit_test(every_condition_and_flag_has_a_sample),
        cmocka_unit_test(every_record_type_has_a_sample),
    };
    return cmocka_run_group_tests(tests, make_samples, nullptr);
}
