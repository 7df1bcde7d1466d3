/* level.c - the cluster level of the state (K3). Most files of this folder may raise it. */
#include "base/check.h"
#include "engine/kv/state.h"

uint32_t kv_level(const struct kv *kv)
{
    return kv->level;
}

void kv_raise_level(struct kv *kv, uint32_t level)
{
    CHECK(level <= LEVEL_OWN);
    kv->level = level > kv->level ? level : kv->level;
}
