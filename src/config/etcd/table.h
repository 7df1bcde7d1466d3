/*
 * table.h - every setting of etcd 3.4 to 3.7, and what a node does with it.
 *
 * A test compares the table with config/docs/as-etcd.md, and with the installed etcd.
 *
 * Thread: any.
 */
#ifndef CONSENS_CONFIG_ETCD_TABLE_H
#define CONSENS_CONFIG_ETCD_TABLE_H

#include "base/log.h"
#include "config/names.h"

enum { AS_ETCD_ROWS_MAX = 160 };

enum as_etcd_type {
    AS_ETCD_TEXT,
    AS_ETCD_BOOL,
    AS_ETCD_NUMBER,
    AS_ETCD_BYTES,   // a number, or a size
    AS_ETCD_MS,      // a number, or a duration
    AS_ETCD_SECONDS, // the same
    AS_ETCD_DURATION,
    AS_ETCD_ANY, // a switch that takes any value
};

enum as_etcd_treatment {
    AS_ETCD_HONORED,
    AS_ETCD_PROTECTS, // honored, and a misspelling would leave the node open
    AS_ETCD_IGNORED,  // one log line names all of these
    AS_ETCD_PEER_TLS, // replaced by the secret; another line names these
    AS_ETCD_WARNED,   // ignored with a warning of its own, unless the value is harmless
    AS_ETCD_REFUSED,  // unless the value is harmless
};

struct as_etcd_row {
    const char *name; // of the flag, without `experimental-`
    enum as_etcd_type type;
    enum as_etcd_treatment treatment;
    const char *harmless; // a value that asks for nothing, besides ""; or NULL
    const char *advice;   // WARNED and REFUSED: why, and what to do
};

size_t as_etcd_row_count(void);
const struct as_etcd_row *as_etcd_row(size_t index);
size_t as_etcd_row_index(const struct as_etcd_row *row);

/* The name may begin with `experimental-`. NULL: etcd has no such flag. */
const struct as_etcd_row *as_etcd_find_row(const char *name);
/* The row that was probably meant, or NULL. */
const struct as_etcd_row *as_etcd_suggest_row(const char *name);

/* True if the setting restricts access, or may do so. */
bool as_etcd_row_protects(const struct as_etcd_row *row);

/* Our own flags and keys, as messages name them, and what to use instead. */
extern const struct log_term AS_ETCD_GLOSSARY[];

#endif
