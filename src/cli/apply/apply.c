/*
 * apply.c - `consens apply PREFIX DIR`, the inverse of `sync`; and `apply PREFIX --from SOURCE`.
 * It reads the wanted keys, shows the plan (plan.h), refuses what looks like a mistake, and writes.
 */
#include "base/extremes.h"
#include "base/log.h"
#include "base/plural.h"
#include "base/text.h"
#include "cli/apply/plan.h"
#include "cli/apply/source_dir.h"
#include "cli/console.h"
#include "cli/deliver/key_set.h"
#include "cli/remote/hints.h"
#include "cli/remote/sources.h"

#include <sys/stat.h>

struct apply_options {
    struct rollback_options report; // must come first
    bool skips_invalid;
    const char *source; // --from
    bool reports_drift;
    bool may_split;
};

static const struct apply_options *options_of(const struct remote *remote)
{
    return remote->own;
}

const struct cli_option cli_apply_options[] = {
    {"from", "SOURCE", REMOTE_OWN(struct apply_options, source),
     .help = "take the keys from the prefix SOURCE, in place of DIR;\n"
             "with --revision, as they were then",
     .is_key = true},
    ROLLBACK_OPTIONS,
    {"if-revision", "N", CLI_FIELD(struct remote, values[OPTION_IF_REVISION]),
     .help = "only if neither prefix has changed since revision N,\n"
             "which is that of the preview"},
    {"exit-code", nullptr, REMOTE_OWN(struct apply_options, reports_drift),
     .help = "exit with 1 if the preview shows a difference"},
    {"split", nullptr, REMOTE_OWN(struct apply_options, may_split),
     .help = "write a large change in several transactions, so that\n"
             "readers can see it half done"},
    {"skip-invalid", nullptr, REMOTE_OWN(struct apply_options, skips_invalid),
     .help = "keep the keys that cannot be files"},
    {"force", nullptr, CLI_FIELD(struct remote, is_forced),
     .help = "delete most keys, or keys that cannot be files; or\n"
             "replace more than the history can hold for an undo"},
    {},
};

struct apply {
    const struct remote *given;
    struct remote remote; // for requests: its argument is the prefix
    const char *prefix;
    struct source_dir dir;    // its path is NULL with --from
    uint64_t source_revision; // 0: the current one
    uint64_t if_revision;
    struct apply_plan plan;
    struct rollback_report report;
};

/* ---- arguments ---- */

static bool is_directory(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 && S_ISDIR(status.st_mode);
}

/* True for `apply ./config/ pay/`, and for `apply config/ pay/` if both are directories. */
static bool looks_swapped(const char *prefix, const char *path)
{
    const bool is_like_prefix = path[0] != '\0' && strchr("./", path[0]) == nullptr &&
                                key_set_names_folder(view_of_text(path));
    return text_begins(prefix, "./") || text_begins(prefix, "../") ||
           (is_like_prefix && strcmp(prefix, path) != 0 && is_directory(prefix));
}

/* NULL: the arguments fit together. */
static const char *find_misuse(const struct remote *given)
{
    char *const *arguments = given->arguments.values;
    const char *source = options_of(given)->source;
    if (given->arguments.count != (source == nullptr ? 2 : 1)) {
        return "expected a prefix and then a directory, or a prefix and --from: consens "
               "apply app/ ./conf, or consens apply prod/ --from staging/";
    }
    if (source == nullptr && looks_swapped(arguments[0], arguments[1])) {
        return "the arguments seem to be swapped. The prefix comes first, and a "
               "directory that begins with ./ is never mistaken for it: consens apply "
               "app/ ./conf";
    }
    const char *last_two = arguments[0] + minus(strlen(arguments[0]), 2);
    if (strcmp(last_two, "//") == 0 && !given->flags[OPTION_ALL]) {
        return "the prefix ends in \"//\", as if a variable were unset. If that is "
               "meant, add --all";
    }
    if (options_of(given)->reports_drift && options_of(given)->report.is_confirmed) {
        return "--exit-code only compares, so it excludes --yes";
    }
    if (source == nullptr && given->values[OPTION_REVISION] != nullptr) {
        return "--revision needs --from. To guard the prefix, use --if-revision";
    }
    if (source != nullptr && given->values[OPTION_REVISION] == nullptr &&
        (text_begins(source, arguments[0]) || text_begins(arguments[0], source))) {
        return "one prefix contains the other, so the change would alter its own source";
    }
    return nullptr;
}

static bool read_arguments(struct apply *apply)
{
    const struct remote *given = apply->given;
    const struct value_rule rule = {.type = VALUE_COUNT, .min = 1, .max = INT64_MAX};
    const struct value_rule from_zero = {.type = VALUE_COUNT, .max = INT64_MAX};
    const char *source = options_of(given)->source;
    if (source != nullptr && !remote_check_prefix(given, source)) {
        return false;
    }
    const char *misuse = find_misuse(given);
    if (misuse != nullptr) {
        log_message("consens apply: %s", misuse);
        return false;
    }
    apply->prefix = given->arguments.values[0];
    apply->dir.path = source == nullptr ? given->arguments.values[1] : nullptr;
    return remote_check_prefix(given, apply->prefix) &&
           remote_read_number(given, OPTION_REVISION, rule, &apply->source_revision) &&
           remote_read_number(given, OPTION_IF_REVISION, from_zero, &apply->if_revision);
}

/* ---- reading ---- */

static int read_directory(struct apply *apply)
{
    struct key_list *wanted = &apply->plan.wanted;
    struct sources sources = {};
    struct error error;
    sources_read(&apply->given->target, &sources);
    apply->dir.prefix = view_of_text(apply->prefix);
    apply->dir.token = sources.token;
    apply->dir.secret = sources.secret;
    const bool is_read = source_dir_read(&apply->dir, wanted, &error);
    apply->dir.token = apply->dir.secret = nullptr;
    return is_read ? CLI_OK : console_fail("apply", CLI_USAGE, &error);
}

static int list(struct apply *apply, struct key_list *out, struct key_list_query query)
{
    return key_list_read(out, &apply->remote, &apply->plan.pages.query, query);
}

/* Compares a current listing with the same prefix at --if-revision. Revision 0 has no keys. */
static int
check_revision(struct apply *apply, const char *prefix, const struct key_list *current)
{
    struct key_list old = {};
    if (apply->given->values[OPTION_IF_REVISION] == nullptr ||
        apply->if_revision == current->revision) {
        return CLI_OK;
    }
    int code = apply->if_revision == 0
                   ? CLI_OK
                   : list(apply, &old,
                          (struct key_list_query){prefix, apply->if_revision, false});
    if (code == CLI_OK) {
        code = apply_plan_check_unchanged(&old, current);
    } else {
        log_message("consens apply: the keys cannot be compared with those of "
                    "--if-revision. Preview the change again");
    }
    key_list_fini(&old);
    return code;
}

/* Reads the source at the revision of the prefix's listing, so that --if-revision covers both. */
static int read_source(struct apply *apply)
{
    const char *prefix = options_of(apply->given)->source;
    const size_t bytes = strlen(prefix);
    const bool is_current = apply->source_revision == 0;
    struct key_list source = {};
    int code = list(apply, &source,
                    (struct key_list_query){prefix,
                                            is_current ? apply->plan.listed.revision
                                                       : apply->source_revision,
                                            .wants_values = true});
    code = code == CLI_OK && is_current ? check_revision(apply, prefix, &source) : code;
    for (size_t i = 0; i < source.count; i++) {
        const struct kv_item *item = &source.items[i];
        const struct cs_view name =
            view_of(item->key.data + bytes, item->key.bytes - bytes);
        if (!key_list_is_temporary(item) && name.bytes + strlen(apply->prefix) > 0) {
            (void)key_list_add(&apply->plan.wanted, view_of_text(apply->prefix),
                               (struct kv_item){.key = name, .value = item->value});
        }
    }
    key_list_fini(&source);
    return code;
}

static int make_plan(struct apply *apply)
{
    struct apply_plan *plan = &apply->plan;
    plan->is_from_directory = apply->dir.path != nullptr;
    plan->spares_invalid = options_of(apply->given)->skips_invalid;
    plan->needs_values = apply->report.shows_values;
    int code =
        list(apply, &plan->listed, (struct key_list_query){.prefix = apply->prefix});
    code = code == CLI_OK && !plan->is_from_directory ? read_source(apply) : code;
    code = code == CLI_OK ? apply_plan_make(plan) : code;
    // A repetition after a lost response finds the prefix changed, but has nothing left to do.
    if (code == CLI_OK && plan->changes.bytes > 0) {
        code = check_revision(apply, apply->prefix, &plan->listed);
    }
    if (code == CLI_OK && plan->is_from_directory &&
        !source_dir_is_unchanged(&apply->dir)) {
        log_message("consens apply: the directory has changed while it was read. Run the "
                    "command again");
        code = CLI_CONFLICT;
    }
    return code;
}

/* ---- refusing ---- */

static bool is_source_empty(const struct apply_plan *plan)
{
    for (size_t i = 0; i < plan->wanted.count; i++) {
        const struct kv_item *item = &plan->wanted.items[i];
        if (!key_list_is_temporary(item) &&
            (!plan->is_from_directory || !key_set_names_folder(item->key))) {
            return false;
        }
    }
    return true;
}

static bool has_file_below(const struct key_list *list, struct cs_view folder)
{
    for (size_t i = key_list_seek(list, folder);
         i < list->count && view_begins_with(list->items[i].key, folder); i++) {
        if (!key_list_is_temporary(&list->items[i]) &&
            !key_set_names_folder(list->items[i].key)) {
            return true;
        }
    }
    return false;
}

/* A submodule that was not fetched is an empty directory. True: one was reported. */
static bool report_emptied(const struct apply_plan *plan)
{
    for (size_t i = 0; plan->is_from_directory && i < plan->wanted.count; i++) {
        const struct cs_view key = plan->wanted.items[i].key;
        if (key_set_names_folder(key) && !has_file_below(&plan->wanted, key) &&
            has_file_below(&plan->listed, key)) {
            log_message("consens apply: the directory for \"%s\" has no file, so this "
                        "deletes all its keys. "
                        "If it is a submodule, run `git submodule update --init "
                        "--recursive`. If it is meant, add --force",
                        console_show_key(key).text);
            return true;
        }
    }
    return false;
}

/* NULL: the change needs no --force. */
static const char *find_risk(const struct apply_plan *plan)
{
    const struct undo_page *whole = &plan->pages.whole;
    if (is_source_empty(plan)) {
        return "the source is empty. Check the arguments and the working directory. If "
               "it is meant, add --force";
    }
    if (plan->counts[UNDO_DELETE] > plan->permanent_count / 2) {
        return "this deletes most keys of the prefix, as a wrong source would. "
               "Check the arguments and the working directory. If it is meant, add "
               "--force";
    }
    if (plan->invalid_count > 0) {
        return "this deletes keys that cannot be files, so no directory could have kept "
               "them. To keep them, add --skip-invalid. If it is meant, add --force";
    }
    if (whole->replaced_bytes > whole->room_bytes) {
        return "the history cannot hold the values that this replaces or deletes "
               "(server/limits/history), so only a backup could bring them back. If it "
               "is meant, add --force";
    }
    return nullptr;
}

/* Returns the exit code, which is the same for the preview. It reports each reason. */
static int check_plan(const struct apply *apply)
{
    const struct apply_plan *plan = &apply->plan;
    const char *risk = apply->given->is_forced ? nullptr : find_risk(plan);
    const bool is_too_large =
        !options_of(apply->given)->may_split && !apply_plan_is_atomic(plan);
    const size_t skip_count = plan->counts[UNDO_SKIP_CHANGED];
    if (skip_count > 0) {
        log_message("consens apply: the prefix cannot be made equal to the source, "
                    "because %s would be skipped",
                    plural_of(skip_count, "key").text);
        return CLI_CONFLICT;
    }
    if (risk != nullptr) {
        log_message("consens apply: %s", risk);
    }
    if (is_too_large) {
        log_message("consens apply: this change exceeds one transaction, which holds %d "
                    "keys, 1.5 MiB and one object of Kubernetes. With --split, readers "
                    "can see it half done. To "
                    "avoid that, split it into a new prefix, and then point them there",
                    UNDO_PAGE_KEYS);
    }
    return risk != nullptr || is_too_large ||
                   (!apply->given->is_forced && report_emptied(plan))
               ? CLI_USAGE
               : CLI_OK;
}

/* A node's refusal names no key. */
static void name_largest(const struct apply_plan *plan)
{
    const bool is_key = plan->pages.last_code == CONSENS_KEY_TOO_LONG;
    struct cs_view key = {};
    size_t most = 0;
    for (size_t i = 0; i < plan->wanted.count; i++) {
        const struct kv_item *item = &plan->wanted.items[i];
        const size_t bytes = is_key ? item->key.bytes : item->value.bytes;
        key = bytes > most ? item->key : key;
        most = larger(most, bytes);
    }
    if (is_key || plan->pages.last_code == CONSENS_TOO_LARGE) {
        log_message("consens apply: the %s is \"%s\", with %zu bytes",
                    is_key ? "longest key" : "largest file", console_show_key(key).text,
                    most);
    }
}

/* ---- the command ---- */

static void print_hint(const struct remote *remote, uint64_t revision)
{
    const struct apply_options *own = remote->own;
    char number[24];
    (void)snprintf(number, sizeof number, "%llu", (unsigned long long)revision);
    // clang-format off
    const char *const options[] = {
        "--from", own->source,
        "--revision", remote->values[OPTION_REVISION],
        "--partial", remote->flags[OPTION_PARTIAL] ? HINTS_FLAG : nullptr,
        "--all", remote->flags[OPTION_ALL] ? HINTS_FLAG : nullptr,
        "--skip-invalid", own->skips_invalid ? HINTS_FLAG : nullptr,
        "--split", own->may_split ? HINTS_FLAG : nullptr,
        "--if-revision", number,
        nullptr};
    // clang-format on
    hints_print_command(remote, options, remote->arguments);
}

static int preview(struct apply *apply)
{
    const uint64_t revision = apply->plan.listed.revision;
    rollback_report_totals(&apply->report, 0, revision);
    const int flushed = console_flush(CLI_OK);
    const bool has_drift = apply->plan.changes.bytes > 0;
    const bool reports_drift = options_of(apply->given)->reports_drift;
    if (flushed != CLI_OK || (reports_drift && !has_drift)) {
        return flushed;
    }
    const int code = check_plan(apply);
    if (code == CLI_OK && has_drift) {
        log_message("consens apply: to write this:");
        print_hint(apply->given, revision);
    }
    // An empty source is a mistake in the command. Any other refusal concerns only the write.
    const bool is_mistaken = !apply->given->is_forced && is_source_empty(&apply->plan);
    return reports_drift && !is_mistaken ? CLI_NOT_FOUND : code;
}

static int write_all(struct apply *apply)
{
    const struct undo_pages *pages = &apply->plan.pages;
    console_clear_progress();
    int code = console_flush(CLI_OK);
    code = code == CLI_OK ? check_plan(apply) : code;
    code = code == CLI_OK ? apply_plan_write(&apply->plan) : code;
    if (code == CLI_OK) {
        rollback_report_totals(&apply->report, pages->last_written,
                               apply->plan.listed.revision);
        code = console_flush(code);
    } else if (pages->txn_count > 0) {
        log_message("consens apply: only a part of the change was written. To continue, "
                    "run the command again without --if-revision");
    } else if (code == CLI_UNKNOWN) {
        log_message("consens apply: the change may have been written. It is safe to run "
                    "the same command again");
    }
    undo_pages_print_way_back(pages);
    return code;
}

int cli_run_apply(struct remote *remote)
{
    struct apply apply = {
        .given = remote,
        .report = {.remote = remote,
                   .shows_values = options_of(remote)->report.shows_values,
                   .lists_writes = true}};
    const bool is_confirmed = options_of(remote)->report.is_confirmed;
    if (!read_arguments(&apply)) {
        return CLI_USAGE;
    }
    int code = apply.dir.path != nullptr ? read_directory(&apply) : CLI_OK;
    if (code == CLI_OK) {
        code = undo_pages_open(&apply.plan.pages, &apply.remote, remote,
                               remote->arguments.values);
    }
    code = code == CLI_OK ? make_plan(&apply) : code;
    if (code == CLI_OK) {
        rollback_report_page(
            &apply.report,
            &(struct undo_page){.changes = view_of_buffer(&apply.plan.changes)});
        code = is_confirmed ? write_all(&apply) : preview(&apply);
    }
    name_largest(&apply.plan);
    if (is_confirmed && code != CLI_OK && code != CLI_UNKNOWN &&
        apply.plan.pages.txn_count == 0) {
        log_message("consens apply: nothing was written");
    }
    apply_plan_fini(&apply.plan);
    return code;
}
