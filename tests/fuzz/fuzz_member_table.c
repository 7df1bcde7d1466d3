/* Changes of the member table, each after a byte with its size. Any table must survive a save. */
#include "base/check.h"
#include "engine/kv/records/record.h"
#include "engine/kv/store/member_table.h"
#include "fuzz/input.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct input input = input_over(data, bytes);
    struct member_table table = {};
    struct member_table loaded = {};
    struct cs_view value;
    while ((value = input_take(&input, input_take_byte(&input))).bytes > 0) {
        (void)member_table_apply(&table, value);
    }
    struct cs_buffer records = {};
    struct state_record record;
    member_table_save(&table, &records);
    for (struct cs_view rest = view_of_buffer(&records);
         state_record_take(&rest, &record);) {
        CHECK(member_table_load(&loaded, record.fields));
    }
    CHECK(member_table_digest(&loaded) == member_table_digest(&table));
    (void)member_table_load(&loaded, input_rest(&input));
    buffer_fini(&records);
    member_table_fini(&loaded);
    member_table_fini(&table);
    return 0;
}
