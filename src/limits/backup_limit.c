#include "limits/backup_limit.h"

#include "base/limits.h"

#include <stdatomic.h>

static atomic_uint backup_count;

bool backup_limit_enter(void)
{
    unsigned count = atomic_load(&backup_count);
    while (count < LIMIT_BACKUPS &&
           !atomic_compare_exchange_weak(&backup_count, &count, count + 1)) {
    }
    return count < LIMIT_BACKUPS;
}

void backup_limit_leave(void)
{
    (void)atomic_fetch_sub(&backup_count, 1);
}
