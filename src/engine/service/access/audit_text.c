#include "engine/service/access/audit_text.h"

#include "base/escape.h"
#include "base/log.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "engine/kv/auth/token_commands.h"
#include "protocol/api/txn.h"
#include "protocol/wire/auth_change.h"
#include "protocol/wire/client_response.h"
#include "protocol/wire/in_json.h"
#include "protocol/wire/member_entry.h"
#include "protocol/wire/top_json.h"
#include "protocol/wire/user.h"

#include <stdio.h>

// A line this long gets no further key. One more, escaped, must fit into a line of the log.
enum { LINE_FULL_BYTES = 2048 };
static_assert(LINE_FULL_BYTES + 4 * AUDIT_KEY_BYTES + 512 < LOG_LINE_BYTES, "fits");

/* ---- the head of an entry, and its outcome ---- */

void audit_add_number(struct cs_buffer *out, const char *name, uint64_t number)
{
    char text[64];
    (void)snprintf(text, sizeof text, " %s=%llu", name, (unsigned long long)number);
    text_append(out, text);
}

void audit_quote(struct cs_buffer *out, struct cs_view key)
{
    bool is_cut = key.bytes > (size_t)AUDIT_KEY_BYTES;
    size_t end = is_cut ? (size_t)AUDIT_KEY_BYTES : key.bytes;
    text_append(out, "\"");
    for (size_t at = 0; at < end;) {
        const uint8_t *quote = memchr(key.data + at, '"', end - at);
        size_t bytes = quote != nullptr ? (size_t)(quote - key.data) - at : end - at;
        escape_append(out, view_of(key.data + at, bytes));
        text_append(out, quote != nullptr ? "\\x22" : "");
        at += bytes + 1;
    }
    text_append(out, is_cut ? "\"..." : "\"");
}

static void add_arguments(struct cs_buffer *out, const struct operation *operation)
{
    if (operation->end.bytes > 0) {
        text_append(out, " end=");
        audit_quote(out, operation->end);
    }
    if (operation->lease != 0) {
        audit_add_number(out, "lease", operation->lease);
    }
}

static void add_text(struct cs_buffer *out, const char *name, struct cs_view text)
{
    if (text.bytes > 0) {
        text_append(out, name);
        audit_quote(out, text);
    }
}

/* Everything but the password or its hash. */
static void add_auth_change(struct cs_buffer *out, struct cs_view value)
{
    static const char *const TYPES[PERMISSION_TYPES] = {"read", "write", "readwrite"};
    struct auth_change change;
    (void)auth_change_unpack(value, &change);
    text_append(out, auth_action_word(change.action));
    add_text(out,
             " name=", change.action < AUTH_ROLE_ADD ? change.user : view_of(nullptr, 0));
    add_text(out, " role=", change.role);
    if (change.action >= AUTH_ROLE_GRANT) {
        add_text(out, " key=", change.permission.key);
        add_text(out, " end=", change.permission.end);
    }
    if (change.action == AUTH_ROLE_GRANT && change.permission.type < PERMISSION_TYPES) {
        text_append(out, " right=");
        text_append(out, TYPES[change.permission.type]);
    }
    text_append(out, change.secret_kind == SECRET_NONE ? " no_password=1" : "");
}

void audit_add_caller(struct cs_buffer *out,
                      struct cs_view user,
                      struct cs_view certificate,
                      struct cs_view address)
{
    text_append(out, " user=");
    escape_append(out, user.bytes > 0 ? user : view_of_text("-"));
    add_text(out, " certificate=", user.bytes > 0 ? view_of(nullptr, 0) : certificate);
    text_append(out, " address=");
    escape_append(out, address.bytes > 0 ? address : view_of_text("-"));
}

/* A token that was pasted in place of a user's name is too long for a name. */
static bool has_key(const struct operation *operation)
{
    uint32_t number = operation->number;
    if (op_changes_users(number)) {
        return operation->key.bytes > 0 && operation->key.bytes <= LIMIT_USER_NAME_BYTES;
    }
    return operation->key.bytes > 0 ||
           (op_takes(number, TAKES_PREFIX) && number != OP_AUTH_READ);
}

static void add_brake(struct cs_buffer *out, struct cs_view value)
{
    struct brake_order order;
    struct error ignored;
    if (brake_order_read(value, &order, &ignored)) {
        add_text(out, " caller=", view_of_text(order.caller));
        audit_add_number(out, "rate", order.rate);
        audit_add_number(out, "seconds", order.seconds);
    }
}

void audit_add_operation(struct cs_buffer *out, const struct operation *operation)
{
    text_append(out, " operation=");
    if (operation->number == OP_AUTH_CHANGE) {
        add_auth_change(out, operation->value);
        return;
    }
    text_append(out, op_row_of(operation->number)->word);
    if (has_key(operation)) {
        text_append(out, " key=");
        audit_quote(out, operation->key);
    }
    add_arguments(out, operation);
    if (operation->number == OP_BRAKE) {
        add_brake(out, operation->value);
    }
}

void audit_add_outcome(struct cs_buffer *out, const struct response *response)
{
    const struct write_effect *effect = response->effect;
    text_append(out, " result=");
    text_append(out, status_word(response->result.status));
    if (response->branch.bytes > 0) {
        uint8_t first = response->branch.data[0];
        text_append(out, " branch=");
        escape_append(out, first == DECISION_HOLDS   ? txn_branch_name(1)
                           : first == DECISION_FAILS ? txn_branch_name(2)
                                                     : response->branch);
    }
    text_append(out, response->is_replay ? " replay=1" : "");
    if (effect != nullptr && effect->deleted_count > 0) {
        audit_add_number(out, "deleted", effect->deleted_count);
    }
    if (effect != nullptr && effect->prior_revision != response->revision) {
        audit_add_number(out, "revision", response->revision);
    }
}

/* ---- entries of several lines ---- */

struct entry {
    struct cs_buffer *out;
    size_t head_bytes;
    size_t line_start;
    uint32_t line_count;
};

static struct entry entry_after(struct cs_buffer *head)
{
    return (struct entry){head, head->bytes, .line_count = 1};
}

/* True if so many further keys might overflow the line. Each byte may take four when escaped. */
static bool is_line_full(size_t bytes, size_t key_count)
{
    return bytes + (key_count - 1) * 4 * AUDIT_KEY_BYTES >= LINE_FULL_BYTES;
}

/* Begins a further line if need be. It repeats the head, so that it names the caller. */
static void make_room(struct entry *entry, size_t key_count)
{
    struct cs_buffer *out = entry->out;
    if (is_line_full(out->bytes - entry->line_start, key_count)) {
        text_append(out, "\n");
        entry->line_start = out->bytes;
        uint8_t *head = buffer_extend(out, entry->head_bytes);
        memcpy(head, out->data, entry->head_bytes);
        audit_add_number(out, "line", ++entry->line_count);
    }
}

/* ---- writes of keys ---- */

/* Takes the step's result off `results`, and returns the number of keys that the step deleted. */
static uint64_t take_count(const struct operation *step, struct cs_view *results)
{
    struct key_result result;
    uint64_t count = 0;
    if (!key_result_take(results, &result)) {
        return 1; // a plain command has one step, and packs no result
    }
    return step->number == OP_CLEAR && text_parse_u64(result.value, &count)
               ? count
               : result.status == CS_DELETED;
}

static size_t count_keys(const struct operation *step)
{
    return step->end.bytes > 0 || step->owner.bytes > 0 ? 2 : 1;
}

/* Appends one operation, such as put="a". The revocation of a lease has no key. */
static void add_step(struct cs_buffer *out, const struct operation *step)
{
    if (step->number != OP_LEASE_REVOKE) {
        text_append(out, " ");
        text_append(out, op_row_of(step->number)->word);
        text_append(out, "=");
        audit_quote(out, step->key);
    }
    add_arguments(out, step);
}

static void add_terms(struct cs_buffer *out, const struct operation *step)
{
    if (step->ttl_ms != 0) {
        audit_add_number(out, "ttl_ms", step->ttl_ms);
    }
    if (step->ttl_left_ms != 0) {
        audit_add_number(out, "ttl_left_ms", step->ttl_left_ms);
    }
    add_text(out, " owner=", step->owner);
    text_append(out, (step->flags & OPERATION_BREAKS_LOCK) != 0 ? " break_lock=1" : "");
    text_append(out, (step->flags & OPERATION_KEEPS) != 0 ? " keep=1" : "");
    text_append(out, (step->flags & OPERATION_KEEPS_VALUE) != 0 ? " keep_value=1" : "");
}

/* Takes the first name off the owned keys of an effect. */
static struct cs_view take_owned(struct cs_view *rest)
{
    uint32_t bytes = 0;
    memcpy(&bytes, rest->data, sizeof bytes);
    const struct cs_view key = view_of(rest->data + sizeof bytes, bytes);
    *rest = view_of(key.data + bytes, rest->bytes - sizeof bytes - bytes);
    return key;
}

/* Names the keys that have ended with their owner or lease, and counts the others. */
static void add_owned(struct entry *entry, const struct write_effect *effect)
{
    uint64_t left = effect->owned_count;
    for (struct cs_view rest = effect->owned_keys; rest.bytes > 0; left--) {
        make_room(entry, 1);
        add_text(entry->out, " owned=", take_owned(&rest));
    }
    if (left > 0) {
        audit_add_number(entry->out, "more_owned", left);
    }
}

void audit_add_steps(struct cs_buffer *out,
                     const struct operation *steps,
                     uint32_t count,
                     const struct response *response)
{
    struct entry entry = entry_after(out);
    struct cs_view results = response != nullptr ? response->results : (struct cs_view){};
    const bool has_run = results.bytes > 0;
    for (uint32_t i = 0; i < count; i++) {
        uint64_t deleted_count = take_count(&steps[i], &results);
        if (!op_is_write(steps[i].number)) {
            continue;
        }
        make_room(&entry, count_keys(&steps[i]));
        add_step(out, &steps[i]);
        add_terms(out, &steps[i]);
        if (has_run && (steps[i].number == OP_DELETE || steps[i].number == OP_CLEAR)) {
            audit_add_number(out, "count", deleted_count);
        }
    }
    if (response != nullptr) {
        add_owned(&entry, response->effect);
    }
}

void audit_add_deletions(struct cs_buffer *out, const struct response *response)
{
    const struct write_effect *effect = response->effect;
    struct cs_view results = response->results;
    for (uint32_t i = 0; i < effect->operation_count; i++) {
        if (take_count(&effect->operations[i], &results) == 0) {
            continue;
        }
        if (is_line_full(out->bytes, count_keys(&effect->operations[i]))) {
            text_append(out, " more=1");
            break;
        }
        add_step(out, &effect->operations[i]);
    }
    uint64_t left = effect->owned_count;
    for (struct cs_view rest = effect->owned_keys;
         rest.bytes > 0 && !is_line_full(out->bytes, 1); left--) {
        add_text(out, " owned=", take_owned(&rest));
    }
    if (left > 0) {
        audit_add_number(out, "more_owned", left);
    }
}

/* ---- users and members ---- */

/* Appends the next value as a field, unless it is null or false. */
static void add_scalar(struct entry *entry, struct cs_view name, struct reader *reader)
{
    enum { PACKED_FALSE = 0xc2, PACKED_TRUE = 0xc3 };
    struct cs_buffer *out = entry->out;
    uint8_t first = reader_peek(reader);
    if (reader_take_nil(reader) || (first == PACKED_FALSE && !reader_take_bool(reader))) {
        return;
    }
    char field[48];
    (void)snprintf(field, sizeof field, "%.*s", (int)name.bytes, (const char *)name.data);
    make_room(entry, 1);
    if (first == PACKED_TRUE) {
        audit_add_number(out, field, reader_take_bool(reader));
    } else if (reader_is_at_unsigned(reader)) {
        audit_add_number(out, field, reader_take_u64(reader, UINT64_MAX));
    } else {
        text_append(out, " ");
        text_append(out, field);
        text_append(out, "=");
        audit_quote(out, reader_take_bytes(reader, SIZE_MAX));
    }
}

/* Prints the description of `token ls`, which has every right and no digest. */
static void add_user(struct entry *entry, const struct user *user)
{
    struct cs_buffer text = {};
    struct cs_buffer packed = {};
    struct json json = json_over(&text);
    char reason[IN_JSON_REASON_BYTES];
    user_put_json(&json, user);
    (void)in_json_read(view_of_buffer(&text), &packed, reason);
    struct reader reader = reader_over(view_of_buffer(&packed), false);
    for (uint32_t fields = reader_take_map(&reader, UINT32_MAX); fields > 0; fields--) {
        const struct cs_view name = reader_take_bytes(&reader, SIZE_MAX);
        uint32_t count =
            reader_is_at_array(&reader) ? reader_take_array(&reader, 0, UINT32_MAX) : 1;
        for (; count > 0; count--) {
            add_scalar(entry, name, &reader);
        }
    }
    buffer_fini(&text);
    buffer_fini(&packed);
}

static void add_member_change(struct entry *entry, struct cs_view value)
{
    static const char *const KINDS[] = {
        [ENTRY_FOUND] = "found",       [ENTRY_RESERVE] = "reserve",
        [ENTRY_UPDATE] = "update",     [ENTRY_CLAIM] = "claim",
        [ENTRY_ADMIT] = "admit",       [ENTRY_ENTER] = "enter",
        [ENTRY_ANNOUNCE] = "announce", [ENTRY_CANCEL] = "cancel",
        [ENTRY_DROP] = "drop"};
    struct cs_buffer *out = entry->out;
    struct entry_change change;
    if (!entry_change_unpack(value, &change)) {
        return;
    }
    text_append(out, " change=");
    text_append(out, KINDS[change.kind]);
    for (uint32_t i = 0; i < change.count; i++) {
        const struct member_entry *member = &change.entries[i];
        make_room(entry, 2); // its texts are printable
        audit_add_number(out, "id", member->id);
        add_text(out, " name=", member->name);
        add_text(out, " peer_urls=", member->peer_urls);
        add_text(out, " client_urls=", member->client_urls);
        text_append(out, member->is_learner ? " learner=1" : "");
    }
}

void audit_add_effect(struct cs_buffer *out,
                      const struct kv *kv,
                      const struct operation *operation,
                      const struct response *response)
{
    struct entry entry = entry_after(out);
    if (op_changes_users(operation->number)) {
        const struct user *user = kv_user_by_name(kv, operation->key);
        if (user != nullptr) {
            add_user(&entry, user);
        }
        make_room(&entry, 2);
        if (user != nullptr && user_expires_ms(user) != 0) {
            text_format(out, " expires=%s",
                        timestamp_format(user_expires_ms(user) / 1000, 0).text);
        }
        if (token_commands_removed_children(kv) > 0) {
            audit_add_number(out, "removed_children",
                             token_commands_removed_children(kv));
        }
    } else if (operation->number == OP_MEMBER_ENTRY) {
        add_member_change(&entry, operation->value);
    } else if (operation->number == OP_LEASE_GRANT) {
        audit_add_number(out, "ttl_ms", (uint64_t)operation->amount);
    } else if (operation->number == OP_COMPACT) {
        audit_add_number(out, "before_revision", (uint64_t)operation->amount);
    } else {
        bool creates = op_effect(operation->number) == EFFECT_CREATES;
        add_text(out,
                 " created=", creates ? response->result.value : view_of(nullptr, 0));
        add_terms(out, operation);
        add_owned(&entry, response->effect);
    }
}
