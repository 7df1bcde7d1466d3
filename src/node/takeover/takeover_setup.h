/*
 * takeover_setup.h - recognizes setups of etcd in which the node would fail only later, or would
 * hide the data. Each check returns false with a message, and changes nothing.
 *
 * Thread: main, before the node runs.
 */
#ifndef CONSENS_NODE_TAKEOVER_TAKEOVER_SETUP_H
#define CONSENS_NODE_TAKEOVER_TAKEOVER_SETUP_H

#include "base/error.h"
#include "config/etcd/as_etcd.h"

/* Refuses the data-dir of an installer that depends on etcd's own files. */
bool takeover_setup_check_installer(const struct as_etcd *given, struct error *out_error);

/* Refuses settings with which etcd's clients may send more than the node accepts. */
bool takeover_setup_check_limits(const struct as_etcd *given, struct error *out_error);

/* For an empty data-dir: refuses a relative one that has data in an image's working directory. */
bool takeover_setup_check_relative(const struct as_etcd *given, struct error *out_error);

#endif
