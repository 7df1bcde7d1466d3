#include "cli/admin/snapshot_etcd_info.h"

#include "base/escape.h"
#include "base/extremes.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/plural.h"

#include <inttypes.h>

enum { LEASE_ID_BYTES = 17 };

/* ---- text ---- */

static void print_excerpt(const struct excerpt *excerpt, FILE *stream)
{
    struct cs_buffer text = {};
    escape_append(&text, excerpt_view(excerpt));
    (void)fprintf(stream, "%.*s%s", (int)text.bytes, (const char *)text.data,
                  excerpt->bytes > SURVEY_EXCERPT_BYTES ? "..." : "");
    buffer_fini(&text);
}

static void print_names(const struct survey_names *names, const char *label, FILE *stream)
{
    (void)fprintf(stream, "%s: %" PRIu64, label, names->count);
    for (uint64_t i = 0; i < smaller(names->count, SURVEY_NAMES_MAX); i++) {
        (void)fputs(i == 0 ? " (" : ", ", stream);
        print_excerpt(&names->listed[i], stream);
    }
    (void)fputs(names->count > SURVEY_NAMES_MAX ? ", ..." : "", stream);
    (void)fputs(names->count > 0 ? ")\n" : "\n", stream);
}

static void print_count(uint64_t count, const char *noun, const char *rest, FILE *stream)
{
    if (count > 0) {
        (void)fprintf(stream, "not carried over: %s%s\n", plural_of(count, noun).text,
                      rest);
    }
}

void etcd_info_print_omissions(const struct survey *survey, FILE *stream)
{
    print_count(survey->old_revisions, "old revision", " of keys (the history)", stream);
    print_count(survey->missing_leases, "reference",
                " to missing leases; these keys are kept, and never expire", stream);
    print_count(survey->space_alarms, "NOSPACE alarm", "", stream);
    print_count(survey->other_alarms, "CORRUPT alarm",
                "; the members of etcd may have had different data", stream);
    print_count(survey->missing_roles, "grant", " of roles that do not exist", stream);
}

static void print_size(const struct misfit *misfit,
                       uint64_t limit_max,
                       const char *noun,
                       FILE *stream)
{
    (void)fprintf(stream, "a %s of %" PRIu64 " bytes, above ", noun, misfit->amount);
    if (misfit->amount > limit_max) {
        (void)fprintf(stream, "the maximum of %" PRIu64 "; change or delete it in etcd: ",
                      limit_max);
    } else {
        (void)fprintf(stream, "%" PRIu64 "; raise server/limits/%s: ", misfit->limit,
                      noun);
    }
    print_excerpt(&misfit->key, stream);
}

static void print_misfit(const struct misfit *misfit, FILE *stream)
{
    switch (misfit->kind) {
    case MISFIT_KEY:
        print_size(misfit, LIMIT_KEY_BYTES, "key", stream);
        break;
    case MISFIT_VALUE:
        print_size(misfit, LIMIT_VALUE_BYTES, "value", stream);
        break;
    case MISFIT_LEASE:
        (void)fprintf(stream,
                      "a TTL of %" PRIu64 " s, above the maximum of %" PRIu64
                      "; revoke the lease in etcd: %016" PRIx64,
                      misfit->amount, misfit->limit, misfit->lease);
        break;
    case MISFIT_USER:
    case MISFIT_ROLE:
        (void)fprintf(stream, "a %s; %s. Change that in etcd: ",
                      misfit->kind == MISFIT_USER ? "user" : "role",
                      auth_verdict_text(misfit->verdict));
        print_excerpt(&misfit->key, stream);
        break;
    case MISFIT_MEMORY:
        (void)fprintf(stream,
                      "data of %" PRIu64 " bytes, above %" PRIu64
                      "; raise server/limits/memory, or add memory",
                      misfit->amount, misfit->limit);
        break;
    case MISFIT_REVISION:
    case MISFIT_KINDS:
        (void)fprintf(stream, "the revision %" PRIu64 ", above the maximum of %" PRIu64,
                      misfit->amount, misfit->limit);
        break;
    }
}

void etcd_info_print_misfits(const struct survey *survey, FILE *stream)
{
    for (uint32_t i = 0; i < survey->listed_count; i++) {
        (void)fputs("does not fit: ", stream);
        print_misfit(&survey->misfits[i], stream);
        (void)fputc('\n', stream);
    }
    if (survey->misfit_count > survey->listed_count) {
        (void)fprintf(stream, "does not fit: %" PRIu64 " more\n",
                      survey->misfit_count - survey->listed_count);
    }
}

void etcd_info_print_text(const struct survey *survey)
{
    (void)printf("format: etcd%s%s%s\n"
                 "written by: %s\n"
                 "revision: %" PRIu64 "\n"
                 "keys: %" PRIu64 "\n"
                 "leases: %" PRIu64 "\n"
                 "bytes: %" PRIu64 "\n"
                 "bytes in memory: %" PRIu64 "\n"
                 "deletions are known after revision: %" PRIu64 "\n"
                 "authentication: %s\n",
                 survey->storage_version[0] != '\0' ? " " : "", survey->storage_version,
                 survey->has_hash ? "" : ", without a hash",
                 survey->is_native ? "consens" : "etcd", survey->revision, survey->keys,
                 survey->leases, survey->file_bytes, survey->state_bytes,
                 survey->forgotten_revision,
                 survey->is_protected ? "enabled" : "disabled");
    print_names(&survey->users, "users", stdout);
    print_names(&survey->roles, "roles", stdout);
    etcd_info_print_omissions(survey, stdout);
    etcd_info_print_misfits(survey, stdout);
    (void)printf("obstacles: %" PRIu64 "\n", survey->misfit_count);
}

/* ---- JSON ---- */

static void
put_names(struct json *json, const char *name, const struct survey_names *names)
{
    json_open_object(json, name);
    json_put_u64(json, "count", names->count);
    json_open_array(json, "names");
    for (uint64_t i = 0; i < smaller(names->count, SURVEY_NAMES_MAX); i++) {
        json_put_string(json, nullptr, excerpt_view(&names->listed[i]));
    }
    json_close_array(json);
    json_close_object(json);
}

static void put_misfit(struct json *json, const struct misfit *misfit)
{
    static const char *const KINDS[MISFIT_KINDS] = {
        [MISFIT_KEY] = "key",           [MISFIT_VALUE] = "value",
        [MISFIT_LEASE] = "lease",       [MISFIT_MEMORY] = "memory",
        [MISFIT_REVISION] = "revision", [MISFIT_USER] = "user",
        [MISFIT_ROLE] = "role",
    };
    json_open_object(json, nullptr);
    json_put_text(json, "kind", KINDS[misfit->kind]);
    if (misfit->verdict != AUTH_OK) {
        json_put_text(json, "reason", auth_verdict_text(misfit->verdict));
    } else {
        json_put_u64(json, "amount", misfit->amount);
        json_put_u64(json, "limit", misfit->limit);
    }
    if (misfit->key.bytes > 0) {
        json_put_bytes_flat(json, "key", excerpt_view(&misfit->key));
        json_put_u64(json, "key_bytes", misfit->key.bytes);
    }
    if (misfit->kind == MISFIT_LEASE) {
        char id[LEASE_ID_BYTES];
        (void)snprintf(id, sizeof id, "%016" PRIx64, misfit->lease);
        json_put_text(json, "lease", id);
    }
    json_close_object(json);
}

void etcd_info_print_json(const struct survey *survey)
{
    struct cs_buffer line = {};
    struct json json = json_open_line(&line);
    json_put_text(&json, "format", "etcd");
    json_put_text(&json, "storage_version",
                  survey->storage_version[0] != '\0' ? survey->storage_version : nullptr);
    json_put_text(&json, "written_by", survey->is_native ? "consens" : "etcd");
    json_put_bool(&json, "has_hash", survey->has_hash);
    json_put_u64(&json, "revision", survey->revision);
    json_put_u64(&json, "keys", survey->keys);
    json_put_u64(&json, "leases", survey->leases);
    json_put_u64(&json, "bytes", survey->file_bytes);
    json_put_u64(&json, "memory_bytes", survey->state_bytes);
    json_put_u64(&json, "deletions_after", survey->forgotten_revision);
    json_put_bool(&json, "authentication", survey->is_protected);
    put_names(&json, "users", &survey->users);
    put_names(&json, "roles", &survey->roles);
    json_open_object(&json, "not_carried_over");
    json_put_u64(&json, "old_revisions", survey->old_revisions);
    json_put_u64(&json, "missing_leases", survey->missing_leases);
    json_put_u64(&json, "nospace_alarms", survey->space_alarms);
    json_put_u64(&json, "corrupt_alarms", survey->other_alarms);
    json_put_u64(&json, "missing_roles", survey->missing_roles);
    json_close_object(&json);
    json_put_u64(&json, "obstacle_count", survey->misfit_count);
    json_open_array(&json, "obstacles");
    for (uint32_t i = 0; i < survey->listed_count; i++) {
        put_misfit(&json, &survey->misfits[i]);
    }
    json_close_array(&json);
    (void)json_print_line(&json);
}
