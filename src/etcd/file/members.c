/*
 * members.c - finds a stopped etcd's members by replaying the WAL's changes on its newest snapshot.
 * The bucket `members` gives only names and URLs, because a restore by etcd 3.4 leaves the former
 * cluster's rows in it.
 */
#include "etcd/file/members.h"

#include "etcd/file/message.h"

#include <jansson.h>
#include <stdlib.h>

enum { CHANGE_ADD, CHANGE_REMOVE, CHANGE_UPDATE, CHANGE_ADD_LEARNER };

struct change {
    uint64_t kind;
    bool is_promotion;
    struct etcd_member member;
};

struct reading {
    struct bolt *bolt;
    const struct raft_log *log;
    struct etcd_members *members;
    bool has_failed; // a list or a text is too long, or malformed
};

/* Extracts the members from a .snap file, as etcd 3.4 has none in its WAL. Empty: it is damaged. */
struct cs_view etcd_members_of_snap(struct cs_view file)
{
    enum { CRC = 1, SNAPSHOT = 2, METADATA = 2, MEMBERS = 1 };
    struct cs_view snapshot = message_get(file, SNAPSHOT).bytes;
    if (raft_log_crc(0, snapshot) != message_get(file, CRC).value) {
        return (struct cs_view){0};
    }
    return message_get(message_get(snapshot, METADATA).bytes, MEMBERS).bytes;
}

struct etcd_member *etcd_members_find(struct etcd_members *members, uint64_t id)
{
    for (uint32_t i = 0; i < members->count; i++) {
        if (members->items[i].id == id) {
            return &members->items[i];
        }
    }
    return NULL;
}

/* ---- one member ---- */

static void append(struct reading *reading, char *list, const json_t *text)
{
    size_t used = strlen(list);
    const char *value = json_is_string(text) ? json_string_value(text) : "";
    int bytes = snprintf(list + used, ETCD_MEMBER_TEXT_BYTES - used, "%s%s",
                         used > 0 ? "," : "", value);
    reading->has_failed |= used + (size_t)bytes >= ETCD_MEMBER_TEXT_BYTES;
}

/* Reads a member's name and URLs. Its id may exceed jansson's integers, so the caller sets that. */
static void unpack_json(struct reading *reading, struct cs_view text, struct change *out)
{
    json_t *root =
        json_loadb((const char *)text.data, text.bytes, JSON_DECODE_INT_AS_REAL, NULL);
    const json_t *peer_urls = json_object_get(root, "peerURLs");
    const json_t *client_urls = json_object_get(root, "clientURLs");
    reading->has_failed |= !json_is_object(root);
    append(reading, out->member.name, json_object_get(root, "name"));
    for (size_t i = 0; i < json_array_size(peer_urls); i++) {
        append(reading, out->member.peer_urls, json_array_get(peer_urls, i));
    }
    for (size_t i = 0; i < json_array_size(client_urls); i++) {
        append(reading, out->member.client_urls, json_array_get(client_urls, i));
    }
    out->is_promotion = json_is_true(json_object_get(root, "isPromote"));
    json_decref(root);
}

static struct change unpack_change(struct reading *reading, struct cs_view data)
{
    enum { KIND = 2, ID, CONTEXT };
    struct change change = {.kind = message_get(data, KIND).value,
                            .member.id = message_get(data, ID).value};
    change.member.is_learner = change.kind == CHANGE_ADD_LEARNER;
    if (change.kind != CHANGE_REMOVE) {
        unpack_json(reading, message_get(data, CONTEXT).bytes, &change);
    }
    return change;
}

/* Takes the member's name and URLs from the bucket `members`. False: it has no row there. */
static bool read_row(struct reading *reading, struct etcd_member *member)
{
    char key[sizeof "0123456789abcdef"];
    struct cs_buffer value = {0};
    (void)snprintf(key, sizeof key, "%llx", (unsigned long long)member->id);
    bool has_row = bolt_get(reading->bolt, "members", key, &value);
    // In a directory that was only restored, a row may be that of a former member with this id.
    if (has_row && (reading->log->has_run || member->peer_urls[0] == '\0')) {
        struct change row = {
            .member = {.id = member->id, .is_learner = member->is_learner}};
        unpack_json(reading, view_of_buffer(&value), &row);
        if (row.member.name[0] == '\0') {
            memcpy(row.member.name, member->name, sizeof member->name);
        }
        *member = row.member;
    }
    buffer_fini(&value);
    return has_row;
}

/* ---- the list ---- */

static void add(struct reading *reading, const struct etcd_member *member)
{
    struct etcd_members *members = reading->members;
    if (members->count == ETCD_MEMBERS_MAX || member->id == 0) {
        reading->has_failed = true;
    } else if (etcd_members_find(members, member->id) == NULL) {
        members->items[members->count++] = *member;
    }
}

/* Adds the snapshot's voters and learners. Protobuf may encode their ids singly or packed. */
static void add_from_snapshot(struct reading *reading)
{
    enum { VOTERS = 1, LEARNERS };
    struct cs_view rest = view_of_buffer(&reading->log->snapshot.members);
    struct message_field field;
    while (message_take(&rest, &field)) {
        struct etcd_member member = {.id = field.value,
                                     .is_learner = field.number == LEARNERS};
        if (field.number <= LEARNERS && !field.has_bytes) {
            add(reading, &member);
        }
        while (field.number <= LEARNERS &&
               varint_take(&field.bytes, VARINT_64_BYTES, &member.id)) {
            add(reading, &member);
        }
    }
}

static bool share_url(const char *left, const char *right)
{
    char all[ETCD_MEMBER_TEXT_BYTES + 2];
    char one[ETCD_MEMBER_TEXT_BYTES + 2];
    (void)snprintf(all, sizeof all, ",%s,", left);
    for (size_t bytes = 0; *right != '\0'; right += bytes + (right[bytes] == ',')) {
        bytes = strcspn(right, ",");
        (void)snprintf(one, sizeof one, ",%.*s,", (int)bytes, right);
        if (strstr(all, one) != NULL) {
            return true;
        }
    }
    return false;
}

/* The WAL also has the changes that etcd refused: a URL in use, or one learner too many. */
static bool conflicts(const struct etcd_members *members,
                      const struct etcd_member *member)
{
    for (uint32_t i = 0; i < members->count; i++) {
        const struct etcd_member *other = &members->items[i];
        if (other->id != member->id && (share_url(other->peer_urls, member->peer_urls) ||
                                        (other->is_learner && member->is_learner))) {
            return true;
        }
    }
    return false;
}

/* Replays one change, unless etcd has refused it. The bucket already shows an applied update. */
static void apply(struct reading *reading, struct change *change, uint64_t index)
{
    struct etcd_members *members = reading->members;
    struct etcd_member *known = etcd_members_find(members, change->member.id);
    if (change->kind == CHANGE_REMOVE) {
        if (known != NULL) {
            memmove(known, &members->items[--members->count], sizeof *known);
        }
    } else if (change->kind == CHANGE_UPDATE) {
        if (known != NULL && index > reading->log->applied_index &&
            !conflicts(members, &change->member)) {
            memcpy(known->peer_urls, change->member.peer_urls, sizeof known->peer_urls);
        }
    } else if (change->is_promotion) {
        if (known != NULL) {
            known->is_learner = false;
        }
    } else if (read_row(reading, &change->member) || change->member.name[0] != '\0' ||
               !conflicts(members, &change->member)) {
        add(reading, &change->member);
    }
}

/*
 * A change before the snapshot only gives a name and URLs to one of its members. Returns the
 * position of the first entry after the snapshot.
 */
static size_t describe_from_changes(struct reading *reading)
{
    const struct raft_log *log = reading->log;
    size_t position = 0;
    for (; position < raft_log_count(log); position++) {
        const struct raft_entry entry = raft_log_entry(log, position);
        if (entry.index > log->snapshot.index) {
            break;
        }
        const struct change change =
            entry.is_change ? unpack_change(reading, entry.data) : (struct change){0};
        struct etcd_member *known = etcd_members_find(reading->members, change.member.id);
        if (known != NULL && known->peer_urls[0] == '\0') {
            memcpy(known->name, change.member.name, sizeof known->name);
            memcpy(known->peer_urls, change.member.peer_urls, sizeof known->peer_urls);
        }
    }
    return position;
}

static int compare_ids(const void *left, const void *right)
{
    uint64_t left_id = ((const struct etcd_member *)left)->id;
    uint64_t right_id = ((const struct etcd_member *)right)->id;
    return (left_id > right_id) - (left_id < right_id);
}

bool etcd_members_read(struct bolt *bolt,
                       const struct raft_log *log,
                       struct etcd_members *out_members,
                       struct error *out_error)
{
    struct reading reading = {.bolt = bolt, .log = log, .members = out_members};
    out_members->count = 0;
    add_from_snapshot(&reading);
    size_t position = describe_from_changes(&reading);
    for (uint32_t i = 0; i < out_members->count; i++) {
        (void)read_row(&reading, &out_members->items[i]);
    }
    for (; position < raft_log_count(log); position++) {
        const struct raft_entry entry = raft_log_entry(log, position);
        if (entry.is_change) {
            struct change change = unpack_change(&reading, entry.data);
            apply(&reading, &change, entry.index);
        }
    }
    qsort(out_members->items, out_members->count, sizeof *out_members->items,
          compare_ids);
    for (uint32_t i = 0; i < out_members->count; i++) {
        if (out_members->items[i].peer_urls[0] == '\0') {
            return error_set(out_error, "the member %llx has no peer URL",
                             (unsigned long long)out_members->items[i].id);
        }
    }
    if (bolt->has_failed) {
        return error_set(out_error, "the database %s", bolt->why.text);
    }
    return (!reading.has_failed && out_members->count > 0) ||
           error_set(out_error, "the list of members is empty, malformed or too long");
}
