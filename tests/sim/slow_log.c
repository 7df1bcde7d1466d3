#include "sim/slow_log.h"

#include "base/check.h"
#include "engine/wal/thread.h"

static struct files plain; // the calls are the same for all simulated disks
static uint32_t sync_count;

static int64_t
write_through(void *context, int handle, const void *data, size_t bytes, uint64_t offset)
{
    sync_count++;
    return plain.write_through(context, handle, data, bytes, offset);
}

static int sync_file(void *context, int handle)
{
    sync_count++;
    return plain.sync_file(context, handle);
}

static int sync_directory(void *context)
{
    sync_count++;
    return plain.sync_directory(context);
}

void slow_log_attach(struct machine *machine)
{
    plain = machine->files;
    machine->files.write_through = write_through;
    machine->files.sync_file = sync_file;
    machine->files.sync_directory = sync_directory;
}

static void begin_sync(struct sim_slow_log *log, uint64_t now_us, uint64_t sync_us)
{
    log->began_us = now_us;
    log->ends_us = now_us + sync_us;
    log->reported_us = 0;
    log->longest_us = sync_us > log->longest_us ? sync_us : log->longest_us;
}

static void
maybe_begin(struct sim_slow_log *log, struct machine *machine, uint64_t sync_us)
{
    uint64_t now_us = machine->machines->world->now_us;
    sync_count = 0;
    log->is_seal = machine->records.bytes == 0;
    if (!log->is_seal) {
        CHECK(wal_commit(machine->wal, view_of_buffer(&machine->records), &log->done) ==
              WAL_OK);
        machine->records.bytes = 0;
    } else if (now_us >= log->seal_at_us) {
        CHECK(wal_seal(machine->wal) == WAL_OK);
    }
    log->syncs_left = sync_count;
    log->longest_us = 0;
    begin_sync(log, now_us, sync_us);
}

static void finish(struct sim_slow_log *log, struct machine *machine)
{
    uint64_t now_us = machine->machines->world->now_us;
    log->seal_at_us = now_us + WAL_SEAL_AFTER_MS * MS;
    if (!log->is_seal || log->longest_us >= WAL_SLOW_US) {
        replica_on_durable(machine->replica, &log->done, log->longest_us, now_us / MS);
        log->done.bytes = 0;
    }
}

void slow_log_turn(struct sim_slow_log *log, struct machine *machine, uint64_t sync_us)
{
    uint64_t now_us = machine->machines->world->now_us;
    if (log->life != machine->life) {
        *log = (struct sim_slow_log){.life = machine->life};
    }
    if (log->syncs_left > 0 && now_us >= log->ends_us) {
        if (--log->syncs_left > 0) {
            begin_sync(log, now_us, sync_us);
        } else {
            finish(log, machine);
        }
    }
    if (log->syncs_left == 0) {
        maybe_begin(log, machine, sync_us);
    } else if (now_us - log->began_us >= log->reported_us + WAL_SLOW_US) {
        log->reported_us = now_us - log->began_us;
        replica_on_disk_slow(machine->replica, log->reported_us, now_us / MS);
    }
}
