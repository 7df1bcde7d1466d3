#include "loadtest/workload/history_recorder.h"

#include "base/check.h"
#include "lincheck/judge.h"
#include "loadtest/drivers/message.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FIELD_BYTES = 32, BUFFER_BYTES = 1 << 20 };

bool history_recorder_open(struct history_recorder *history, const struct plan *plan)
{
    history->prefix = plan->prefix;
    history->is_temporary = plan->history_path == nullptr;
    if (history->is_temporary) {
        // NOLINTNEXTLINE(concurrency-mt-unsafe): the workers have not started yet
        const char *directory = getenv("TMPDIR");
        (void)snprintf(history->path, sizeof history->path, "%s/loadtest-history.XXXXXX",
                       directory == nullptr ? "/tmp" : directory);
        int file = mkstemp(history->path);
        history->file = file < 0 ? nullptr : fdopen(file, "w");
    } else {
        (void)snprintf(history->path, sizeof history->path, "%s", plan->history_path);
        history->file = fopen(history->path, "w");
    }
    if (history->file == nullptr) {
        return false;
    }
    (void)setvbuf(history->file, nullptr, _IOFBF, BUFFER_BYTES);
    return true;
}

static const char *format_number(char out[FIELD_BYTES], bool is_known, uint64_t number)
{
    if (!is_known || number == UINT64_MAX) {
        return "-";
    }
    (void)snprintf(out, FIELD_BYTES, "%" PRIu64, number);
    return out;
}

static const char *format_value(char out[FIELD_BYTES],
                                const struct driver_operation *operation)
{
    bool is_found = operation->kind == OPERATION_GET && operation->result == CS_OK;
    bool is_put = operation->kind == OPERATION_PUT || operation->kind == OPERATION_CAS;
    if (is_found && operation->value == DRIVER_NO_VALUE) {
        return "?";
    }
    return format_number(out, is_found || is_put, operation->value);
}

static const char *format_condition(char out[FIELD_BYTES],
                                    const struct driver_operation *operation)
{
    if (operation->kind != OPERATION_CAS) {
        return "-";
    }
    if (operation->condition_revision == 0) {
        return "absent";
    }
    (void)snprintf(out, FIELD_BYTES, "rev:%" PRIu64, operation->condition_revision);
    return out;
}

static const char *outcome_name(const struct driver_operation *operation)
{
    switch (operation->result) {
    case CS_OK:
        return "found";
    case CS_CREATED:
        return "created";
    case CS_UPDATED:
        return "updated";
    case CS_DELETED:
        return "deleted";
    case CS_NOT_FOUND:
        return "absent";
    case CS_PRECONDITION:
        return "refused";
    default:
        return driver_result_is_unknown(operation->result) ? "unknown" : "failed";
    }
}

void history_recorder_add(struct history_recorder *history,
                          const struct driver_operation *operation,
                          const struct history_call *call)
{
    static const char *const kinds[] = {"put", "get", "get", "delete", "put"};
    char key[MESSAGE_KEY_BYTES_MAX];
    char fields[6][FIELD_BYTES];
    if (operation->kind == OPERATION_LOCAL) {
        return;
    }
    size_t key_bytes = message_format_key(key, history->prefix, operation->key);
    bool is_success = driver_result_is_success(operation->result);
    bool is_unknown = driver_result_is_unknown(operation->result);
    bool has_revision = is_success && operation->result != CS_DELETED &&
                        operation->result != CS_NOT_FOUND;
    bool has_version = has_revision && operation->version != UINT64_MAX;
    if (is_success) {
        atomic_store_explicit(&history->has_success, true, memory_order_relaxed);
    }
    (void)fprintf(
        history->file, "%" PRIu32 " %" PRIu64 " %s %s %.*s %s %s %s %s %s%s%s\n",
        call->client, call->invoked_ns,
        format_number(fields[0], !is_unknown, call->returned_ns), kinds[operation->kind],
        (int)key_bytes, key, format_value(fields[1], operation),
        format_condition(fields[2], operation), outcome_name(operation),
        format_number(fields[3], has_revision, operation->item_revision),
        format_number(fields[4], is_success, operation->revision), has_version ? " " : "",
        has_version ? format_number(fields[5], true, operation->version) : "");
}

static enum history_check close_and_check(struct history_recorder *history, FILE *out)
{
    const struct judge_ways options = {true, true, JUDGE_STEPS_DEFAULT};
    bool is_written = ferror(history->file) == 0;
    is_written = fclose(history->file) == 0 && is_written;
    history->file = nullptr;
    if (!is_written) {
        (void)fprintf(stderr, "loadtest: %s: the history could not be written\n",
                      history->path);
        return HISTORY_LOST;
    }
    struct stat status;
    if (history->has_success && stat(history->path, &status) == 0 &&
        status.st_size == 0) {
        return HISTORY_LOST; // as with /dev/null; the checker would pass it
    }
    enum judge_verdict verdict =
        history->has_success ? judge_file(out, history->path, &options) : JUDGE_GOOD;
    if (verdict == JUDGE_GOOD && history->is_temporary) {
        (void)unlink(history->path);
    } else {
        (void)fprintf(out, "the history is in %s\n", history->path);
    }
    switch (verdict) {
    case JUDGE_GOOD:
        return history->has_success ? HISTORY_PASSED : HISTORY_EMPTY;
    case JUDGE_VIOLATED:
        return HISTORY_VIOLATED;
    case JUDGE_UNDECIDED:
        return HISTORY_UNDECIDED;
    case JUDGE_UNREAD:
        break;
    }
    return HISTORY_LOST;
}

enum history_check history_recorder_check(struct history_recorder *history,
                                          char **out_details)
{
    size_t bytes = 0;
    FILE *out = open_memstream(out_details, &bytes);
    CHECK(out != nullptr);
    enum history_check check = close_and_check(history, out);
    CHECK(fclose(out) == 0);
    return check;
}
