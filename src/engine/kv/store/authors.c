#include "engine/kv/store/authors.h"

#include "base/alloc.h"
#include "base/limits.h"
#include "base/tree.h"
#include "engine/kv/auth/accounts.h"
#include "engine/kv/state.h"

#include <stdlib.h>

enum {
    HEAD_BYTES = 128, // accounted besides the name; changing it needs a new level
    RECORD_WORDS = 3, // the kind, the number, 1 for a child token
};

static_assert(sizeof(struct author) <= HEAD_BYTES, "the accounted size covers it");

KEY_TREE_DEFINE(author_tree, author, author_name);

static uint64_t digest_of(struct cs_view name, bool is_child)
{
    return digest_64(name.data, name.bytes, is_child);
}

static struct author *
find_or_add(struct authors *authors, struct author_tree *tree, struct cs_view name)
{
    struct author *author = author_tree_find(tree, name);
    if (author == nullptr) {
        author = alloc_bytes(sizeof *author + name.bytes);
        *author = (struct author){.table = authors,
                                  .team = author,
                                  .digest = digest_of(name, tree == &authors->children),
                                  .name_bytes = (uint32_t)name.bytes};
        memcpy(author->name, name.data, name.bytes);
        (void)RB_INSERT(author_tree, tree, author);
    }
    return author_hold(author);
}

struct author *authors_take(struct authors *authors, struct cs_view name, bool is_child)
{
    if (name.bytes == 0 || name.bytes > LIMIT_ACCOUNT_NAME_BYTES) {
        return nullptr;
    }
    if (!is_child) {
        return find_or_add(authors, &authors->teams, name);
    }
    const struct cs_view parent = user_parent_name(name);
    if (parent.bytes == 0) {
        return nullptr;
    }
    struct author *child = find_or_add(authors, &authors->children, name);
    if (child->team == child) {
        child->team = find_or_add(authors, &authors->teams, parent);
    }
    return child;
}

void author_release(struct author *author)
{
    while (author != nullptr && --author->references == 0) {
        struct author *parent = author->team == author ? nullptr : author->team;
        (void)RB_REMOVE(
            author_tree,
            parent == nullptr ? &author->table->teams : &author->table->children, author);
        free(author);
        author = parent;
    }
}

/* The name counts while it has items or leases, so that every node accounts the same. */
void author_count_in(struct author *author, uint64_t key_count, uint64_t bytes)
{
    const uint64_t own = author->held_count++ == 0 ? HEAD_BYTES + author->name_bytes : 0;
    author->table->bytes += own;
    author->team->team_key_count += key_count;
    author->team->team_bytes += bytes + own;
}

void author_count_out(struct author *author, uint64_t key_count, uint64_t bytes)
{
    const uint64_t own = --author->held_count == 0 ? HEAD_BYTES + author->name_bytes : 0;
    author->table->bytes -= own;
    author->team->team_key_count -= key_count;
    author->team->team_bytes -= bytes + own;
}

/* ---- as records ---------------------------------------------------------------------- */

uint32_t author_save(struct author *author, struct author_numbers *numbers)
{
    if (author == nullptr) {
        return 0;
    }
    if (author->saved != numbers->save) {
        const bool is_child = author->team != author;
        author->saved = numbers->save;
        author->number = ++numbers->count;
        const uint64_t words[RECORD_WORDS] = {KV_LATER_AUTHOR, author->number, is_child};
        kv_record_put_mixed(numbers->out, KV_RECORD_LATER, words, RECORD_WORDS,
                            author_name(author));
        numbers->is_corrupted |=
            digest_of(author_name(author), is_child) != author->digest;
    }
    return author->number;
}

static size_t count_listed(const struct author_list *list)
{
    return list->references.bytes / sizeof(struct author *);
}

bool authors_load(struct authors *authors,
                  struct cs_view fields,
                  struct author_list *list)
{
    uint64_t words[RECORD_WORDS];
    struct cs_view name = {};
    if (!kv_record_take_mixed(fields, words, RECORD_WORDS, &name) ||
        words[1] != count_listed(list) + 1 || words[2] > 1) {
        return false;
    }
    struct author *author = authors_take(authors, name, words[2] == 1);
    buffer_append(&list->references, (const void *)&author, sizeof(struct author *));
    return author != nullptr;
}

bool author_list_find(const struct author_list *list,
                      uint64_t number,
                      struct author **out_author)
{
    *out_author = nullptr;
    if (number > 0 && number <= count_listed(list)) {
        memcpy((void *)out_author,
               // cppcheck-suppress pointerSize ; the list holds pointers
               list->references.data + (number - 1) * sizeof(struct author *),
               sizeof(struct author *));
    }
    return number <= count_listed(list);
}

void author_list_fini(struct author_list *list)
{
    struct author *author = nullptr;
    for (uint64_t number = 1; author_list_find(list, number, &author); number++) {
        author_release(author);
    }
    buffer_fini(&list->references);
}

/* ---- the authors of commands --------------------------------------------------------- */

struct cs_view kv_author_of(const struct kv *kv, const struct command *command)
{
    if (command->user == 0) {
        return view_of_text(command->is_root ? USER_ROOT_NAME : "");
    }
    if (command->generation != 0) {
        const struct account *account = kv_account_by_id(kv, command->user);
        return account != nullptr ? account->name : view_of(nullptr, 0);
    }
    const struct user *user = users_find_id(&kv->users, command->user);
    return user != nullptr ? user->name : view_of(nullptr, 0);
}

/* Only tokens have children. */
static struct cs_view team_of(struct cs_view name, const struct command *command)
{
    const struct cs_view parent = user_parent_name(name);
    return parent.bytes > 0 && command->generation == 0 ? parent : name;
}

struct cs_view kv_team_of(const struct kv *kv, const struct command *command)
{
    return kv->level < LEVEL_AUTHORS ? view_of(nullptr, 0)
                                     : team_of(kv_author_of(kv, command), command);
}

void kv_set_author(struct kv *kv, const struct command *command)
{
    struct author *last = kv->author;
    const struct cs_view name = command == nullptr || kv->level < LEVEL_AUTHORS
                                    ? view_of(nullptr, 0)
                                    : kv_author_of(kv, command);
    if (name.bytes == 0) {
        kv->author = nullptr;
        author_release(last);
        return;
    }
    const bool is_child = team_of(name, command).bytes < name.bytes;
    if (last == nullptr || is_child != (last->team != last) ||
        view_compare(name, author_name(last)) != 0) {
        kv->author = authors_take(&kv->items.authors, name, is_child);
        author_release(last);
    }
}

uint64_t kv_team_bytes(const struct kv *kv, struct cs_view team)
{
    const struct author *found = author_tree_find(&kv->items.authors.teams, team);
    return found != nullptr ? found->team_bytes : 0;
}

bool kv_team_after(const struct kv *kv, struct cs_view name, struct kv_team *out_team)
{
    struct author *team = author_tree_find_from(&kv->items.authors.teams, name);
    while (team != nullptr &&
           (team->team_bytes == 0 || view_compare(name, author_name(team)) == 0)) {
        team = RB_NEXT(author_tree, &kv->items.authors.teams, team);
    }
    if (team != nullptr) {
        *out_team =
            (struct kv_team){author_name(team), team->team_key_count, team->team_bytes};
    }
    return team != nullptr;
}
