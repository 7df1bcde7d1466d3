/* own_index.c - this node's place in the stored Config. */
#include "engine/wal/internal.h"

uint32_t wal_find_index(const struct wal *wal, const struct paxos_config *config)
{
    return config->generation > 0 ? paxos_config_find(config, wal->settings.name)
                                  : wal->settings.member_index;
}

bool wal_is_alone(const struct wal *wal)
{
    const struct paxos_config *config = &wal->superblock.config;
    if (wal->is_inspected || config->member_count == 0) {
        return wal->settings.is_alone;
    }
    return config->member_count == 1 ||
           paxos_config_voters(config) == 1u << wal_find_index(wal, config);
}
