#include "engine/service/reports/warning_kinds.h"

#include "base/text.h"

// A node's obstacle already says that it is delayed or stopping.
#define NO_OWN_PROBLEM                                                                   \
    "unreachable learners stuck even_voters quota nospace idempotency delay "            \
    "stopping suspended "

static const struct {
    const char *kind;
    const char *problem;
} PROBLEMS[] = {
    {"address", "refused a member's new address"},
    {"advice", "a problem that needs an operator"},
    {"alone", "settings that disagree with the cluster's members"},
    {"audit", "an audit log that is not read in time"},
    {"bootstrap", "to wait for a cluster"},
    {"certificate", "a problem with a certificate"},
    {"clone", "seen a clone of a member"},
    {"clusters", "a conflict with another cluster"},
    {"disk_full", "a full disk"},
    {"disk_type", "an unsuitable file system"},
    {"durability", "a log that is not synced on each write"},
    {"etcd_files", "etcd's files in the data directory"},
    {"history", "too few retained revisions"},
    {"insecure", "access without a token turned on"},
    {"learner_memory", "more data than the memory limit allows"},
    {"memory", "little free memory"},
    {"open_files", "nearly reached the limit of open files"},
    {"other_release", "a peer of an incompatible release"},
    {"page_cache", "a file system without direct I/O"},
    {"peer_secret", "a peer with another secret"},
    {"ports", "ports in the ephemeral range"},
    {"realm", "been contacted from another realm"},
    {"recover", "a setting for a recovery left in place"},
    {"repair", "data to fetch from the other nodes"},
    {"secret", "a problem with the secret file"},
    {"slow_disk", "a slow disk"},
    {"slow_link", "a slow link"},
    {"small_volume", "a volume that is too small"},
    {"snapshot_damaged", "a damaged snapshot"},
    {"snapshots", "failed to write a snapshot"},
    {"states_differ", "data that differs from another node's"},
    {"tokens", "no secret to enforce tokens"},
    {"vanished", "lost a file of the data directory"},
};

static const struct {
    const char *effect;
    const char *cause;
} CAUSES[] = {
    {"learners", "advice"},
    {"quota", "nospace"},
    {"small_volume", "disk_full"},
    {"snapshots", "disk_full"},
};

bool warning_kinds_next(struct cs_view *rest,
                        const char **out_kind,
                        const char **out_text)
{
    struct cs_view kind = {};
    struct cs_view text = {};
    bool has_one = text_take_part(rest, '\0', &kind) && text_take_part(rest, '\0', &text);
    *out_kind = (const char *)kind.data;
    *out_text = (const char *)text.data;
    return has_one;
}

bool warning_kinds_take(struct cs_view *rest, struct cs_view *out_kind)
{
    return text_take_part(rest, ' ', out_kind) && out_kind->bytes > 0;
}

bool warning_kinds_has(const char *kinds, struct cs_view kind)
{
    struct cs_view rest = view_of_text(kinds);
    for (struct cs_view other; warning_kinds_take(&rest, &other);) {
        if (view_compare(kind, other) == 0) {
            return true;
        }
    }
    return false;
}

const char *warning_kinds_problem(struct cs_view kind)
{
    for (size_t i = 0; i < sizeof PROBLEMS / sizeof *PROBLEMS; i++) {
        if (view_is_text(kind, PROBLEMS[i].kind)) {
            return PROBLEMS[i].problem;
        }
    }
    return warning_kinds_has(NO_OWN_PROBLEM, kind) ? nullptr
                                                   : "a warning of a newer release";
}

bool warning_kinds_is_covered(const char *kinds, struct cs_view kind)
{
    for (size_t i = 0; i < sizeof CAUSES / sizeof *CAUSES; i++) {
        if (view_is_text(kind, CAUSES[i].effect)) {
            return warning_kinds_has(kinds, view_of_text(CAUSES[i].cause));
        }
    }
    return false;
}

struct error warning_kinds_describe(const char *kinds, const char *stated)
{
    struct error text = {};
    const char *last = "";
    struct cs_view rest = view_of_text(kinds);
    for (struct cs_view kind; warning_kinds_take(&rest, &kind);) {
        const char *problem = warning_kinds_problem(kind);
        if (problem != nullptr && !warning_kinds_has(stated, kind) &&
            !warning_kinds_is_covered(kinds, kind)) {
            error_add(&text, "%s%s", text.text[0] != '\0' ? ", " : "", last);
            last = problem;
        }
    }
    error_add(&text, "%s%s", text.text[0] != '\0' ? " and " : "", last);
    return text;
}
