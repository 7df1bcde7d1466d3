#include "cli/admin/member_rows.h"

#include "base/escape.h"
#include "base/text.h"
#include "cli/terminal/table.h"
#include "cli/terminal/terminal.h"
#include "protocol/wire/in_json.h"

json_t *member_rows_read(struct cs_view json)
{
    json_t *body = in_json_load(json);
    json_t *members = json_object_get(body, "members");
    members = json_is_array(members) ? json_incref(members) : nullptr;
    json_decref(body);
    return members;
}

bool member_rows_is_name(const char *given, const char *name)
{
    static const char HOST[] = "localhost:";
    static const char NUMERIC[] = "127.0.0.1:";
    return strcmp(given, name) == 0 ||
           (strncmp(given, HOST, sizeof HOST - 1) == 0 &&
            strncmp(name, NUMERIC, sizeof NUMERIC - 1) == 0 &&
            strcmp(given + sizeof HOST - 1, name + sizeof NUMERIC - 1) == 0);
}

bool member_rows_has(const json_t *member, const char *field, const char *text)
{
    return view_is_text(in_json_view(json_object_get(member, field)), text);
}

/* Appends a number, a text or "-", and `end`. */
static void add_cell(const json_t *value, const char *end, struct cs_buffer *out)
{
    if (json_is_integer(value)) {
        text_format(out, "%lld", (long long)json_integer_value(value));
    } else {
        escape_append(out, json_string_length(value) > 0 ? in_json_view(value)
                                                         : view_of_text("-"));
    }
    text_append(out, end);
}

/* `fields` ends with NULL. */
static void add_plain(const json_t *members,
                      const char *heading,
                      const char *const *fields,
                      struct cs_buffer *out)
{
    struct table table = {.heading = heading, .columns = SIZE_MAX};
    for (size_t i = 0; i < json_array_size(members); i++) {
        for (const char *const *field = fields; *field != nullptr; field++) {
            add_cell(json_object_get(json_array_get(members, i), *field),
                     field[1] != nullptr ? "\t" : "\n", &table.rows);
        }
    }
    table_flush(&table, out);
}

void member_rows_add_fields(const json_t *members, struct cs_buffer *out)
{
#define TITLES "NAME\tROLE\tADDRESS\tDURABLE\tDECIDED\tBEHIND\tUNHEARD"
    const bool has_kinds =
        json_is_string(json_object_get(json_array_get(members, 0), "membership"));
    add_plain(members, has_kinds ? TITLES "\tMEMBERSHIP" : TITLES,
              (const char *[]){"name", "role", "address", "durable", "decided", "behind",
                               "unheard_ms", has_kinds ? "membership" : nullptr, nullptr},
              out);
}

void member_rows_add_details(const json_t *members, struct cs_buffer *out)
{
    add_plain(members, "NAME\tPEER ADDRESS\tSTORED SLOT\tCOMMITTED SLOT",
              (const char *[]){"name", "address", "durable", "decided", nullptr}, out);
}

static bool cannot_serve(const json_t *member)
{
    return json_is_false(json_object_get(json_object_get(member, "report"), "serves"));
}

/* Appends ROLE and STATE. The field "role" mixes both. */
static void add_role(const json_t *member, struct cs_buffer *out)
{
    static const struct {
        const char *field, *role, *state;
        enum tone tone;
    } WORDS[] = {
        {"leader", "leader", "up", TONE_GOOD},
        {"follower", "follower", "up", TONE_GOOD},
        {"guest", "learner", "up", TONE_GOOD},
        {"preparing", "candidate", "taking over", TONE_WARNING},
        {"starting", "voter", "starting", TONE_WARNING},
        {"gated", "voter", "starting", TONE_WARNING},
        {"forming", "voter", "forming", TONE_WARNING},
        {"abstaining", "voter", "not voting", TONE_WARNING},
        {"unheard", "voter", "unreachable", TONE_BAD},
        {nullptr, "voter", "unknown", TONE_WARNING},
    };
    size_t i = 0;
    while (WORDS[i].field != nullptr &&
           !member_rows_has(member, "role", WORDS[i].field)) {
        i++;
    }
    const bool is_stuck = WORDS[i].tone == TONE_GOOD && cannot_serve(member);
    text_format(out, "%s\t",
                member_rows_has(member, "membership", "learner")   ? "learner"
                : member_rows_has(member, "membership", "replica") ? "replica"
                                                                   : WORDS[i].role);
    terminal_paint(out, is_stuck ? TONE_BAD : WORDS[i].tone,
                   view_of_text(is_stuck ? "cannot serve" : WORDS[i].state));
}

void member_rows_add_overview(const json_t *members,
                              size_t columns,
                              struct cs_buffer *out)
{
    struct table table = {.heading =
                              "NAME\tROLE\tSTATE\tLAG\t?SILENT FOR\t?URL\t?RELEASE",
                          .columns = columns};
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        // A node that cannot serve does not know how far the others have got.
        const json_t *behind =
            cannot_serve(member) ? nullptr : json_object_get(member, "behind");
        const json_t *silent_ms = json_object_get(member, "unheard_ms");
        const json_t *url = json_object_get(member, "url");
        add_cell(json_object_get(member, "name"), "\t", &table.rows);
        add_role(member, &table.rows);
        text_format(&table.rows, "\t%s\t%s\t",
                    !json_is_integer(behind) ? "-"
                    : json_integer_value(behind) == 0
                        ? "none"
                        : plural_of((uint64_t)json_integer_value(behind), "slot").text,
                    json_is_integer(silent_ms)
                        ? terminal_duration((uint64_t)json_integer_value(silent_ms)).text
                        : "-");
        add_cell(json_is_string(url) ? url : json_object_get(member, "client"), "\t",
                 &table.rows);
        add_cell(json_object_get(json_object_get(member, "report"), "release"), "\n",
                 &table.rows);
    }
    table_flush(&table, out);
}
