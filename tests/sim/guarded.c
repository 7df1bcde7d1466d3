#include "sim/guarded.h"

#include "base/check.h"

struct selected select_guarded(const bool *truths,
                               const struct branches *branches,
                               struct cs_view decisions)
{
    struct selected selected = {};
    bool is_open[GUARDED_MAX + 1][2] = {{true}}; // by guard
    uint32_t condition = 0;
    const struct operation *step = branches->operations;
    CHECK(branches->count <= GUARDED_MAX &&
          branches->total.operation_count <= GUARDED_MAX);
    for (uint32_t i = 0; i < branches->count; i++) {
        const struct branch_size size = branches->sizes[i];
        bool is_tested = is_open[branches->guards[i].branch][branches->guards[i].holds];
        bool is_true = true;
        for (uint32_t j = 0; j < size.condition_count; j++, condition++) {
            uint32_t at = selected.decision_count;
            is_true = truths != nullptr
                          ? is_true && truths[condition]
                          : at < decisions.bytes && decisions.data[at] == DECISION_HOLDS;
        }
        is_open[i + 1][is_true] = is_tested;
        if (is_tested && size.condition_count > 0) {
            selected.decisions[selected.decision_count++] =
                is_true ? DECISION_HOLDS : DECISION_FAILS;
        }
        for (uint32_t j = 0; j < size.operation_count; j++, step++) {
            if (is_tested && is_true) {
                selected.steps[selected.count++] = *step;
            }
        }
    }
    return selected;
}
