#include "protocol/wire/json_heap.h"

#include "base/alloc.h"

#include <jansson.h>
#include <stdlib.h>

void json_heap_install(void)
{
    json_set_alloc_funcs(alloc_bytes, free);
}
