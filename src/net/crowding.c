#include "net/crowding.h"

#include "base/descriptors.h"
#include "base/limits.h"
#include "base/memory.h"
#include "base/socket_memory.h"

enum {
    CONNECTION_BYTES = 320 + SOCKET_MEMORY_IDLE_BYTES,
    SPARE_FILES = 256, // for other clients, which cannot make an idle connection close
    CONNECTIONS_MIN = 256, // even without memory
};

bool crowding_update(uint32_t count,
                     uint32_t stranger_count,
                     uint64_t buffer_bytes,
                     uint64_t *counted_bytes)
{
    uint32_t max = descriptors_max(DESCRIPTORS_HTTP);
    uint32_t known_count = count - stranger_count;
    memory_count(MEMORY_CONNECTIONS, counted_bytes,
                 (uint64_t)known_count * CONNECTION_BYTES + buffer_bytes);
    return count > max - (max / 2 < SPARE_FILES ? max / 2 : SPARE_FILES) ||
           stranger_count > memory_scale(LIMIT_HTTP_ALL_STRANGERS) ||
           stranger_count > descriptors_pool() / 4 * 3 ||
           (known_count > CONNECTIONS_MIN && memory_room_for_watches() == 0);
}
