/*
 * apply.h - translates etcd's settings into `struct settings`, and reports the rest.
 *
 * Thread: any.
 */
#ifndef CONSENS_CONFIG_ETCD_APPLY_H
#define CONSENS_CONFIG_ETCD_APPLY_H

#include "config/etcd/raw_settings.h"
#include "config/settings.h"

/*
 * For settings_load(), which has applied our own file and variables. Makes the own node the only
 * one (members.h), and resolves the hosts on which it listens.
 */
bool as_etcd_apply(const struct settings_source *source,
                   struct settings *settings,
                   struct error *out_error);

/* The part of it that fills the addresses of the own node. */
bool as_etcd_apply_node(const struct settings_source *source,
                        struct settings *settings,
                        struct error *out_error);

/* False if a setting asks for something that a node does not do, and must not ignore. */
bool as_etcd_check_refused(const struct as_etcd_raw_settings *raw,
                           const struct as_etcd *etcd,
                           struct error *out_error);
/* True if the members were to be found by discovery, so that no setting lists them. */
bool as_etcd_has_discovery(const struct as_etcd_raw_settings *raw);

/* Logs the names that are no settings, or that another source has replaced. */
void as_etcd_report_sources(const struct as_etcd_raw_settings *raw);
/* Logs each setting that has no effect. */
void as_etcd_report(const struct as_etcd_raw_settings *raw,
                    const struct settings *settings);

#endif
