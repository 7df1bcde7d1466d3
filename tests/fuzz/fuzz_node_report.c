/*
 * node_report: a peer's report of its state. A report that unpacks packs again to the beginning of
 * the input, and its texts end within their fields.
 *
 *   input  the report
 */
#include "fuzz/input.h"

#include "protocol/wire/node_report.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct node_report report;
    struct cs_buffer again = {};
    if (node_report_unpack(view_of(data, bytes), &report)) {
        CHECK(strlen(report.release) < sizeof report.release);
        CHECK(strlen(report.obstacle) < sizeof report.obstacle);
        CHECK(strlen(report.warnings) < sizeof report.warnings);
        node_report_pack(&again, &report);
        CHECK(view_begins_with(view_of(data, bytes), view_of_buffer(&again)));
    }
    buffer_fini(&again);
    return 0;
}
