#include "service/undecided.h"

#include "base/alloc.h"
#include "base/check.h"

#include <stdlib.h>

void undecided_fini(struct undecided *undecided)
{
    while (undecided->count > 0) {
        free(undecided_take(undecided, 0));
    }
}

struct undecided_request *undecided_copy(const struct request *request)
{
    struct request copy = *request;
    struct cs_view *const views[] = {
        &copy.command.op.key,
        &copy.command.op.value,
        &copy.command.op.owner,
        &copy.command.branches,
        &copy.command.fence,
        &copy.command.once,
        &copy.command.op.listing.after,
        &copy.command.op.listing.owner,
        &copy.command.op.end,
        &copy.caller.credential,
        &copy.caller.address,
    };
    size_t bytes = 0;
    for (size_t i = 0; i < sizeof views / sizeof views[0]; i++) {
        bytes += views[i]->bytes;
    }
    struct undecided_request *added = alloc_zeroed(1, sizeof *added + bytes);
    for (size_t i = 0; i < sizeof views / sizeof views[0]; i++) {
        if (views[i]->bytes > 0) {
            memcpy(added->data + added->bytes, views[i]->data, views[i]->bytes);
        }
        views[i]->data = added->data + added->bytes;
        added->bytes += views[i]->bytes;
    }
    added->request = copy;
    return added;
}

struct undecided_request *undecided_add(struct undecided *undecided,
                                        const struct request *request)
{
    if (undecided->count == UNDECIDED_MAX) {
        return NULL;
    }
    struct undecided_request *added = undecided_copy(request);
    if (undecided->bytes + added->bytes > UNDECIDED_BYTES_MAX) {
        free(added);
        return NULL;
    }
    undecided->requests[undecided->count++] = added;
    undecided->bytes += added->bytes;
    return added;
}

struct undecided_request *undecided_take(struct undecided *undecided, uint32_t index)
{
    CHECK(index < undecided->count);
    struct undecided_request *taken = undecided->requests[index];
    undecided->count--;
    undecided->bytes -= taken->bytes;
    for (uint32_t i = index; i < undecided->count; i++) {
        undecided->requests[i] = undecided->requests[i + 1];
    }
    return taken;
}
