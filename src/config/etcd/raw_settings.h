/*
 * raw_settings.h - collects the settings that etcd's flags, variables or file give, as texts.
 *
 * A flag overrides its variable, and the last of repeated flags counts. A file replaces both. Each
 * value has been checked against the type of its row.
 *
 * Thread: any.
 */
#ifndef CONSENS_CONFIG_ETCD_RAW_SETTINGS_H
#define CONSENS_CONFIG_ETCD_RAW_SETTINGS_H

#include "base/bytes.h"
#include "base/error.h"
#include "config/etcd/table.h"

enum {
    AS_ETCD_VALUES_BYTES = 64 * 1024,
    AS_ETCD_FILE_BYTES = 256 * 1024, // etcd's sample, with its comments, has 5 KiB
};

enum as_etcd_origin { AS_ETCD_UNSET, AS_ETCD_FLAG, AS_ETCD_VARIABLE, AS_ETCD_FILE };

struct as_etcd_raw_settings {
    bool wants_help;
    bool wants_version;
    bool is_file_empty; // there is a file, but it has no setting
    struct {
        enum as_etcd_origin origin;
        uint32_t offset; // in `texts`
    } values[AS_ETCD_ROWS_MAX];
    uint32_t used_bytes;
    char texts[AS_ETCD_VALUES_BYTES];
    // For the log: names, separated by commas.
    struct error unknown;   // variables and keys that are no settings
    struct error misspelt;  // those among them that resemble a protecting setting
    struct error shadowed;  // variables that a flag overrides
    struct error dropped;   // flags and variables that the file replaces
    struct error passwords; // variables with which other images of etcd turn auth on
};

/* `arguments` and `variables` end with NULL. The first argument is a flag, not the program. */
bool as_etcd_gather(char *const *arguments,
                    char *const *variables,
                    struct as_etcd_raw_settings *out_raw,
                    struct error *out_error);

/* Replaces port 0 in all URLs by free ports, which stay reserved until the process ends. */
bool as_etcd_choose_ports(struct as_etcd_raw_settings *raw, struct error *out_error);

/* Adds the settings of a YAML or JSON text. The error begins with the line's number. */
bool as_etcd_read_yaml(struct cs_view text,
                       struct as_etcd_raw_settings *raw,
                       struct error *out_error);

/* For the parsers: checks and stores one value. The error does not name the setting. */
bool as_etcd_give(struct as_etcd_raw_settings *raw,
                  const struct as_etcd_row *row,
                  enum as_etcd_origin origin,
                  const char *text,
                  struct error *out_error);
/* For the parsers: notes a name that is no setting. `as_flag` is its spelling as a flag. */
void as_etcd_note_unknown(struct as_etcd_raw_settings *raw,
                          const char *name,
                          const char *as_flag);

/* `name` must be that of a row. A setting that is not given is "", false or 0. */
const char *as_etcd_text(const struct as_etcd_raw_settings *raw, const char *name);
bool as_etcd_is_true(const struct as_etcd_raw_settings *raw, const char *name);
int64_t as_etcd_number(const struct as_etcd_raw_settings *raw,
                       const char *name); // durations: ns

/* As it was written: --data-dir, ETCD_DATA_DIR (--data-dir), or the file's data-dir. */
struct as_etcd_label {
    char text[3 * NAMES_BYTES_MAX];
};
struct as_etcd_label as_etcd_label(const struct as_etcd_raw_settings *raw,
                                   const char *name);

/* Go's syntax of a duration, such as 1h30m or -0.5s, and also days. */
bool as_etcd_parse_duration(const char *text, int64_t *out_ns);

/* Appends to a list of names, with a comma if it is not the first. */
void as_etcd_list_add(struct error *list, const char *name);

#endif
