/*
 * import.h - turns the database of etcd into a state: its current keys, leases and tombstones.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_ETCDFILE_IMPORT_H
#define CONSENS_ETCDFILE_IMPORT_H

#include "base/meter.h"
#include "etcdfile/bolt.h"
#include "kv/kv.h"

enum { ETCD_IMPORT_TIME_MS = 1 }; // the log time of an imported state

/* NULL: bolt->why has the cause. Equal digests mean equal states, tombstones included. */
struct kv *
etcd_import(struct bolt *bolt, struct meter *meter, struct cs_digest *out_digest);

#endif
