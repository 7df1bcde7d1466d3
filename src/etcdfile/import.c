#include "etcdfile/import.h"

#include "base/limits.h"
#include "etcdfile/newest.h"
#include "kv/import.h"

struct import {
    struct bolt *bolt;
    struct kv *kv;
};

static uint64_t read_mark(struct bolt *bolt, const char *name)
{
    struct cs_buffer value = {0};
    uint64_t mark = 0;
    if (bolt_get(bolt, "meta", name, &value) &&
        !etcd_unpack_revision(view_of_buffer(&value), &mark)) {
        (void)bolt_fail(bolt, "is damaged: %s is malformed", name);
    }
    buffer_fini(&value);
    return mark;
}

static void import_leases(struct import *import)
{
    struct bolt_cursor cursor;
    struct bolt_row row;
    struct etcd_lease lease;
    (void)bolt_cursor_open(&cursor, import->bolt, "lease");
    while (bolt_cursor_next(&cursor, &row)) {
        if (!etcd_unpack_lease(&row, &lease) || lease.ttl_s < 1 ||
            (uint64_t)lease.ttl_s > LIMIT_LEASE_MS / 1000) {
            (void)bolt_fail(import->bolt, "is damaged: a lease is malformed");
            break;
        }
        uint64_t ttl_ms = (uint64_t)lease.ttl_s * 1000;
        kv_import_lease(import->kv,
                        &(struct kv_lease){.id = lease.id,
                                           .ttl_ms = ttl_ms,
                                           .deadline_ms = ETCD_IMPORT_TIME_MS + ttl_ms});
    }
    bolt_cursor_close(&cursor);
}

static void import_change(void *context, const struct etcd_change *change)
{
    struct import *import = context;
    struct kv_item item = change->item;
    item.lease = kv_import_has_lease(import->kv, item.lease) ? item.lease : 0;
    if (item.key.bytes > LIMIT_KEY_BYTES || item.value.bytes > LIMIT_VALUE_BYTES) {
        (void)bolt_fail(import->bolt, "has a key or a value that is too large");
    } else if (change->is_deletion) {
        kv_import_deletion(import->kv, item.key, change->revision);
    } else if (!kv_import_item(import->kv, &item)) {
        (void)bolt_fail(import->bolt, "was changed while it was read");
    }
}

static uint64_t max_of(uint64_t left, uint64_t right)
{
    return left > right ? left : right;
}

struct kv *
etcd_import(struct bolt *bolt, struct meter *meter, struct cs_digest *out_digest)
{
    struct import import = {.bolt = bolt, .kv = kv_new()};
    struct newest newest;
    struct cs_buffer auth = {0};
    if (bolt_get(bolt, "auth", "authEnabled", &auth) && auth.bytes > 0 &&
        auth.data[0] != 0) {
        (void)bolt_fail(bolt, "is protected by passwords");
    }
    buffer_fini(&auth);
    uint64_t mark = max_of(read_mark(bolt, "scheduledCompactRev"),
                           read_mark(bolt, "finishedCompactRev"));
    import_leases(&import);
    if (newest_find(&newest, bolt, NEWEST_DELETIONS_PER_PASS, meter)) {
        newest_walk(&newest, bolt, meter, import_change, &import);
    }
    newest_fini(&newest);
    *out_digest =
        kv_import_finish(import.kv, max_of(max_of(1, mark), newest.last_revision), mark);
    if (bolt->has_failed) {
        kv_destroy(&import.kv);
    }
    return import.kv;
}
