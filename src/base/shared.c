#include "base/shared.h"

#include "base/alloc.h"
#include "base/check.h"

#include <stdatomic.h>
#include <stdlib.h>

struct shared {
    atomic_size_t reference_count;
    atomic_bool is_charged;
    struct cs_view view;
    void (*free_owner)(void *owner); // NULL: the bytes are in `copy`
    void *owner;
    uint8_t copy[];
};

static _Atomic uint64_t charged_bytes;

static struct shared *allocate(size_t copy_bytes)
{
    struct shared *shared = alloc_bytes(sizeof *shared + copy_bytes);
    atomic_init(&shared->reference_count, 1);
    atomic_init(&shared->is_charged, false);
    shared->view = view_of(shared->copy, copy_bytes);
    shared->free_owner = nullptr;
    shared->owner = nullptr;
    return shared;
}

struct shared *shared_copy(struct cs_view bytes)
{
    struct shared *shared = allocate(bytes.bytes);
    store_view(shared->copy, bytes);
    return shared;
}

struct shared *
shared_adopt(struct cs_view bytes, void (*free_owner)(void *owner), void *owner)
{
    struct shared *shared = allocate(0);
    shared->view = bytes;
    shared->free_owner = free_owner;
    shared->owner = owner;
    return shared;
}

struct shared *shared_take_buffer(struct cs_buffer *buffer)
{
    size_t bytes = buffer->bytes;
    CHECK(bytes > 0);
    uint8_t *data = alloc_resize(buffer->data, bytes); // frees the unused capacity
    *buffer = (struct cs_buffer){};
    return shared_adopt(view_of(data, bytes), free, data);
}

void shared_charge(struct shared *shared)
{
    if (!atomic_exchange(&shared->is_charged, true)) {
        atomic_fetch_add(&charged_bytes, shared->view.bytes);
    }
}

uint64_t shared_charged_bytes(void)
{
    return atomic_load(&charged_bytes);
}

struct shared *shared_retain(struct shared *shared)
{
    atomic_fetch_add(&shared->reference_count, 1);
    return shared;
}

void shared_release(struct shared **shared)
{
    struct shared *self = *shared;
    *shared = nullptr;
    if (self == nullptr || atomic_fetch_sub(&self->reference_count, 1) > 1) {
        return;
    }
    if (atomic_load(&self->is_charged)) {
        atomic_fetch_sub(&charged_bytes, self->view.bytes);
    }
    if (self->free_owner != nullptr) {
        self->free_owner(self->owner);
    }
    free(self);
}

struct cs_view shared_view(const struct shared *shared)
{
    return shared->view;
}
