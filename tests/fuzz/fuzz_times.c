/*
 * times: the file `times`, and a time in a request.
 *
 *   - A table that loads packs to the same bytes, and can be searched and extended.
 *   - Any other file leaves the table empty.
 *   - A time that parses is the same after formatting.
 *
 *   input  both the time, and the file without its digest
 */
#include "fuzz/input.h"

#include "base/digest.h"
#include "base/timestamp.h"
#include "engine/service/times/timeline.h"
#include "protocol/api/options.h"

static void load(struct cs_view given)
{
    struct timeline timeline = {};
    struct cs_buffer file = {};
    struct cs_buffer packed = {};
    store_u64(buffer_extend(&file, sizeof(uint64_t)),
              digest_64(given.data, given.bytes, 0));
    buffer_append(&file, given.data, given.bytes);
    if (timeline_unpack(&timeline, 0, view_of_buffer(&file))) {
        timeline_pack(&timeline, 0, &packed);
        CHECK(view_compare(view_of_buffer(&packed), view_of_buffer(&file)) == 0);
    } else {
        CHECK(timeline.run_count == 0 && timeline.spans.bytes == 0);
    }
    for (uint64_t i = 1; i <= 16; i++) {
        const uint64_t ms = (100 + i) * 1000;
        timeline_add(&timeline, &(struct timeline_sample){ms, ms, 100, ms, 0});
        CHECK(timeline_find_revision(&timeline, i).verdict != TIMELINE_FUTURE);
        (void)timeline_find_time(&timeline, i);
    }
    timeline_fini(&timeline);
    buffer_fini(&file);
    buffer_fini(&packed);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    uint64_t time_s = 0;
    uint64_t again_s = 0;
    if (timestamp_parse(view_of(data, bytes), &time_s) && time_s <= LIMIT_TIME_S) {
        const struct timestamp time = timestamp_format(time_s, 0);
        CHECK(timestamp_parse(view_of_text(time.text), &again_s) && again_s == time_s);
    }
    load(view_of(data, bytes));
    return 0;
}
