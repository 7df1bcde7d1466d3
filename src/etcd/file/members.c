/*
 * members.c - finds a stopped etcd's members by replaying the WAL's changes on its newest snapshot.
 * members.h lists the sources of their names and URLs.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): memmem
#include "etcd/file/members.h"

#include "base/extremes.h"
#include "etcd/file/message.h"

#include <jansson.h>
#include <stdlib.h>

enum { CHANGE_ADD, CHANGE_REMOVE, CHANGE_UPDATE, CHANGE_ADD_LEARNER, CHANGE_ATTRIBUTES };
enum { JSON_BYTES_MAX = 16 * ETCD_MEMBER_TEXT_BYTES }; // of one member

struct change {
    uint64_t kind;
    bool is_promotion;
    struct etcd_member member;
};

struct reading {
    struct bolt *bolt;
    const struct raft_log *log;
    struct etcd_members *members;
    // An id is a hash of the URLs and the second, so etcd refuses to add this member again at once.
    uint64_t removed_id;
    bool has_failed; // a list or a text is too long, or malformed
};

struct etcd_snap etcd_members_unpack_snap(struct cs_view file)
{
    enum { CRC = 1, SNAPSHOT = 2, STORE = 1, METADATA = 2, MEMBERS = 1, INDEX = 2 };
    struct cs_view snapshot = message_get(file, SNAPSHOT).bytes;
    struct cs_view metadata = message_get(snapshot, METADATA).bytes;
    if (raft_log_crc(0, snapshot) != message_get(file, CRC).value) {
        return (struct etcd_snap){};
    }
    return (struct etcd_snap){message_get(metadata, INDEX).value,
                              message_get(metadata, MEMBERS).bytes,
                              message_get(snapshot, STORE).bytes};
}

struct etcd_member *etcd_members_find(struct etcd_members *members, uint64_t id)
{
    for (uint32_t i = 0; i < members->count; i++) {
        if (members->items[i].id == id) {
            return &members->items[i];
        }
    }
    return nullptr;
}

/* ---- one member ---- */

static void append(struct reading *reading, char *list, struct cs_view text)
{
    size_t used = strlen(list);
    int bytes = snprintf(list + used, ETCD_MEMBER_TEXT_BYTES - used, "%s%.*s",
                         used > 0 ? "," : "", (int)text.bytes, (const char *)text.data);
    reading->has_failed |= used + (size_t)bytes >= ETCD_MEMBER_TEXT_BYTES;
}

/* Parses the first value, in bounded memory. NULL: it is malformed or too long. */
static json_t *load_json(struct cs_view text)
{
    size_t flags = JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL | JSON_DISABLE_EOF_CHECK;
    size_t bytes = text.bytes < JSON_BYTES_MAX ? text.bytes : JSON_BYTES_MAX;
    return json_loadb((const char *)text.data, bytes, flags, nullptr);
}

static struct cs_view text_of(const json_t *value)
{
    return view_of_text(json_is_string(value) ? json_string_value(value) : "");
}

/* Overrides the texts that a newer source has. */
static void merge(struct etcd_member *member, const struct etcd_member *newer)
{
    char *const texts[] = {member->name, member->peer_urls, member->client_urls};
    const char *const newer_texts[] = {newer->name, newer->peer_urls, newer->client_urls};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        if (newer_texts[i][0] != '\0') {
            memcpy(texts[i], newer_texts[i], ETCD_MEMBER_TEXT_BYTES);
        }
    }
}

/* Reads a member's name and URLs. Its id may exceed jansson's integers, so the caller sets that. */
static void unpack_json(struct reading *reading, struct cs_view text, struct change *out)
{
    json_t *root = load_json(text);
    const json_t *peer_urls = json_object_get(root, "peerURLs");
    const json_t *client_urls = json_object_get(root, "clientURLs");
    reading->has_failed |= !json_is_object(root);
    append(reading, out->member.name, text_of(json_object_get(root, "name")));
    for (size_t i = 0; i < json_array_size(peer_urls); i++) {
        append(reading, out->member.peer_urls, text_of(json_array_get(peer_urls, i)));
    }
    for (size_t i = 0; i < json_array_size(client_urls); i++) {
        append(reading, out->member.client_urls, text_of(json_array_get(client_urls, i)));
    }
    out->is_promotion = json_is_true(json_object_get(root, "isPromote"));
    json_decref(root);
}

/* raft_log.h has the two forms of a request that publishes attributes. */
static struct change unpack_change(struct reading *reading, struct cs_view data)
{
    enum { KIND = 2, ID, CONTEXT, MEMBER = 1, ATTRIBUTES = 2, NAME = 1 };
    struct change change = {.kind = CHANGE_ATTRIBUTES};
    struct cs_view path = message_get(data, RAFT_REQUEST_V2_PATH).bytes;
    struct message_field field = message_get(data, RAFT_REQUEST_ATTRIBUTES);
    if (field.has_bytes) {
        struct cs_view rest = message_get(field.bytes, ATTRIBUTES).bytes;
        change.member.id = message_get(field.bytes, MEMBER).value;
        while (message_take(&rest, &field)) {
            append(reading,
                   field.number == NAME ? change.member.name : change.member.client_urls,
                   field.bytes);
        }
    } else if (path.bytes > 0) {
        char text[ETCD_MEMBER_TEXT_BYTES] = "";
        append(reading, text, path);
        change.member.id = strtoull(text + strlen(RAFT_V2_MEMBERS), nullptr, 16);
        unpack_json(reading, message_get(data, RAFT_REQUEST_V2_VALUE).bytes, &change);
    } else {
        change.kind = message_get(data, KIND).value;
        change.member.id = message_get(data, ID).value;
        change.member.is_learner = change.kind == CHANGE_ADD_LEARNER;
        if (change.kind != CHANGE_REMOVE) {
            unpack_json(reading, message_get(data, CONTEXT).bytes, &change);
        }
    }
    return change;
}

/* Fills the member's empty texts from the bucket `members`. False: it has no row there. */
static bool read_row(struct reading *reading, struct etcd_member *member)
{
    char key[sizeof "0123456789abcdef"];
    struct cs_buffer value = {};
    (void)snprintf(key, sizeof key, "%llx", (unsigned long long)member->id);
    bool has_row = bolt_get(reading->bolt, "members", key, &value);
    // In a directory that was only restored, a row may be that of a former member with this id.
    if (has_row && reading->log->has_run) {
        struct change row = {};
        unpack_json(reading, view_of_buffer(&value), &row);
        merge(&row.member, member);
        merge(member, &row.member);
    }
    buffer_fini(&value);
    return has_row;
}

/* The bytes after the first occurrence of the text. Empty: there is none. */
static struct cs_view skip_past(struct cs_view view, const char *text)
{
    const uint8_t *at =
        view.bytes > 0 ? memmem(view.data, view.bytes, text, strlen(text)) : nullptr;
    size_t skipped = at != nullptr ? (size_t)(at - view.data) + strlen(text) : view.bytes;
    return skipped > 0 ? view_of(view.data + skipped, view.bytes - skipped) : view;
}

/*
 * Takes one of the member's two values from the v2 store. The store also has all keys of the v2
 * API, so it is searched and not parsed. No key or value can match, because its quotes are escaped.
 */
static void read_stored(struct reading *reading,
                        struct cs_view store,
                        const char *leaf,
                        struct etcd_member *member)
{
    char path[sizeof "'Path':'" RAFT_V2_MEMBERS "0123456789abcdef/raftAttributes'"];
    (void)snprintf(path, sizeof path, "\"Path\":\"" RAFT_V2_MEMBERS "%llx/%s\"",
                   (unsigned long long)member->id, leaf);
    struct cs_view rest = skip_past(skip_past(store, path), "\"Value\":");
    if (rest.bytes > 0) {
        struct change stored = {};
        json_t *value = load_json(rest);
        unpack_json(reading, text_of(value), &stored);
        merge(member, &stored.member);
        json_decref(value);
    }
}

/* ---- the list ---- */

static void add(struct reading *reading, const struct etcd_member *member)
{
    struct etcd_members *members = reading->members;
    if (members->count == ETCD_MEMBERS_MAX || member->id == 0) {
        reading->has_failed = true;
    } else if (etcd_members_find(members, member->id) == nullptr) {
        members->items[members->count++] = *member;
    }
}

/* Adds the snapshot's voters and learners. Protobuf may encode their ids singly or packed. */
static void add_from_snapshot(struct reading *reading, struct cs_view rest)
{
    enum { VOTERS = 1, LEARNERS };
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
        if (strstr(all, one) != nullptr) {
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

/*
 * Replays one change, unless etcd has refused it. The snapshot already says who is a member, so a
 * change before it only gives names and URLs.
 */
static void apply(struct reading *reading, struct change *change, uint64_t index)
{
    struct etcd_members *members = reading->members;
    struct etcd_member *known = etcd_members_find(members, change->member.id);
    if (index <= reading->log->snapshot.index || change->kind == CHANGE_UPDATE ||
        change->kind == CHANGE_ATTRIBUTES) {
        if (known != nullptr &&
            (change->kind != CHANGE_UPDATE || !conflicts(members, &change->member))) {
            merge(known, &change->member);
        }
    } else if (change->kind == CHANGE_REMOVE) {
        reading->removed_id = change->member.id;
        if (known != nullptr) {
            memmove(known, &members->items[--members->count], sizeof *known);
        }
    } else if (change->is_promotion) {
        if (known != nullptr) {
            known->is_learner = false;
        }
    } else if (change->member.id != reading->removed_id &&
               (read_row(reading, &change->member) || change->member.name[0] != '\0' ||
                !conflicts(members, &change->member))) {
        add(reading, &change->member);
    }
}

/* Replays the changes with an index above `after` and up to `last`. */
static void replay(struct reading *reading, uint64_t after, uint64_t last)
{
    for (size_t i = 0; i < raft_log_count(reading->log); i++) {
        const struct raft_entry entry = raft_log_entry(reading->log, i);
        if (entry.is_change && entry.index > after && entry.index <= last) {
            struct change change = unpack_change(reading, entry.data);
            apply(reading, &change, entry.index);
        }
    }
}

static int compare_ids(const void *left, const void *right)
{
    return compare_numbers(((const struct etcd_member *)left)->id,
                           ((const struct etcd_member *)right)->id);
}

bool etcd_members_read(struct bolt *bolt,
                       const struct raft_log *log,
                       const struct etcd_snap *snap,
                       struct etcd_members *out_members,
                       struct error *out_error)
{
    struct reading reading = {.bolt = bolt, .log = log, .members = out_members};
    bool is_current = snap->index == log->snapshot.index;
    *out_members = (struct etcd_members){};
    // The WAL of etcd 3.4 only names the file that has a snapshot's members.
    if (!is_current && log->snapshot.members.bytes == 0) {
        return error_set(out_error, "the .snap file of index %llx is missing or damaged",
                         (unsigned long long)log->snapshot.index);
    }
    add_from_snapshot(&reading, is_current ? snap->members
                                           : view_of_buffer(&log->snapshot.members));
    for (uint32_t i = 0; i < out_members->count; i++) {
        (void)read_row(&reading, &out_members->items[i]);
    }
    replay(&reading, 0, snap->index);
    for (uint32_t i = 0; i < out_members->count; i++) {
        read_stored(&reading, snap->store, "raftAttributes", &out_members->items[i]);
        read_stored(&reading, snap->store, "attributes", &out_members->items[i]);
    }
    replay(&reading, snap->index, UINT64_MAX);
    qsort(out_members->items, out_members->count, sizeof *out_members->items,
          compare_ids);
    for (uint32_t i = 0; i < out_members->count; i++) {
        out_members->lacks_names |=
            out_members->items[i].name[0] == '\0' && snap->index < log->gap_index;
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
