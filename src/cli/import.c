/*
 * import.c - `consens import FILE`: writes keys from lines of JSON, as `consens export` and HTTP's
 * lists have them.
 *
 * Many keys go into one request, and the next one is read while a node carries that out. Only one
 * is under way at a time: so of two lines with the same key the later one counts. A request that is
 * refused for certain is sent again key by key, which finds the one that is wrong. Keys with an
 * owner come last, as the owner must exist.
 */
#include "base/digest.h"
#include "base/log.h"
#include "cli/commands.h"
#include "cli/input.h"
#include "cli/json.h"
#include "cli/progress.h"
#include "wal/files.h"
#include "wire/in_json.h"
#include "wire/reader.h"

#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <string.h>

enum {
    EXIT_BY_SIGNAL = 128,
    PUTS_MAX = CONSENS_TXN_PARTS_MAX,
    BATCH_BYTES = 256 * 1024, // about so much: a node applies it in a few milliseconds
    PLACES = 2 * PUTS_MAX,    // a power of two
    FIELDS_MAX = 16,          // of a line
    FIELD_BYTES_MAX = 64,     // of their names
    PUT_BYTES = 32,           // for the form of one in the request
};

struct batch { // of puts, one for each key
    consens_request_t *puts[PUTS_MAX];
    uint32_t count;
    size_t bytes;
    uint16_t places[PLACES]; // index + 1 of a put, from the digest of its key on; 0: free
};

struct import {
    const struct ask *ask;
    consens_client_t *client;
    struct input input;
    FILE
        *owned; // lines of keys with an owner, in a file that has no name; NULL: none yet
    struct cs_buffer packed;
    struct batch batches[2]; // one is read while the other one is written
    uint32_t reading;
    consens_future_t *future; // of the other one
    uint64_t keys;            // that are written
    bool is_refused;          // by a node: no more is sent
    bool is_unknown;          // whether the last request was applied
    const char *word;         // of what went wrong; NULL: nothing did
    struct sentence reason;
    struct progress_line progress;
};

static volatile sig_atomic_t interrupt; // the signal that shall end it; 0: none

/* ---- lines -------------------------------------------------------------------------- */

struct line {
    bool has_key;
    struct cs_view key;
    bool has_value;
    struct cs_view value;
    uint64_t ttl_ms;
    struct cs_view owner;
};

static bool take_field(struct reader *reader, struct line *out)
{
    struct cs_view name = reader_take_bytes(reader, FIELD_BYTES_MAX);
    if (view_is_text(name, "key")) {
        out->has_key = true;
        out->key = reader_take_bytes(reader, SIZE_MAX);
    } else if (view_is_text(name, "value")) {
        out->has_value = true;
        out->value = reader_take_bytes(reader, SIZE_MAX);
    } else if (view_is_text(name, "ttl_ms")) {
        out->ttl_ms = reader_take_u64(reader, UINT64_MAX);
    } else if (view_is_text(name, "owner")) {
        out->owner = reader_take_bytes(reader, SIZE_MAX);
    } else {
        reader_skip(reader); // revisions are made anew
    }
    return !reader->has_failed;
}

static bool
read_line(struct import *import, struct cs_view text, struct line *out, char *out_reason)
{
    *out = (struct line){0};
    import->packed.bytes = 0;
    if (!in_json_read(text, &import->packed, out_reason)) {
        return false;
    }
    struct reader reader = reader_over(view_of_buffer(&import->packed), false);
    uint32_t fields = reader_take_map(&reader, FIELDS_MAX);
    for (uint32_t i = 0; i < fields && take_field(&reader, out); i++) {
    }
    if (reader.has_failed || !out->has_key || !out->has_value) {
        (void)snprintf(out_reason, IN_JSON_REASON_BYTES,
                       "a line is {\"key\": ..., \"value\": ...}, with \"ttl_ms\" and "
                       "\"owner\" if it has them");
        return false;
    }
    return true;
}

/* ---- writing ------------------------------------------------------------------------ */

static void clear(struct batch *batch)
{
    for (uint32_t i = 0; i < batch->count; i++) {
        consens_request_destroy(&batch->puts[i]);
    }
    batch->count = 0;
    batch->bytes = 0;
    memset(batch->places, 0, sizeof batch->places);
}

/* Where the key has its put, or a free place for it. */
static uint16_t *find_place(struct batch *batch, struct cs_view key)
{
    uint64_t at = digest_64(key.data, key.bytes, 0);
    for (;; at++) {
        uint16_t *place = &batch->places[at % PLACES];
        size_t bytes = 0;
        const void *found =
            *place != 0 ? consens_request_key(batch->puts[*place - 1], &bytes) : NULL;
        if (*place == 0 ||
            (bytes == key.bytes && bytes > 0 && memcmp(found, key.data, bytes) == 0)) {
            return place;
        }
    }
}

/* Notes what went wrong. The first of it counts. */
static void fail(struct import *import, const char *word, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
static void fail(struct import *import, const char *word, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    if (import->word == NULL) {
        import->word = word;
        (void)vsnprintf(import->reason.text, sizeof import->reason.text, format,
                        arguments);
        ask_clean(import->reason.text);
    }
    va_end(arguments);
}

/* Returns the exit code. `put` is what could not be done, if it was alone. */
static int fail_answer(struct import *import,
                       const struct consens_answer *answer,
                       const consens_request_t *put)
{
    char shown[256] = "";
    import->is_refused = true;
    import->is_unknown = answer->applied == CONSENS_APPLIED_UNKNOWN;
    if (put != NULL) {
        (void)consens_request_format(put, shown, sizeof shown);
    }
    fail(import, consens_code_word(answer->code), "%s: %s%s%s", answer->word,
         answer->detail, put != NULL ? ": " : "", shown);
    return ask_exit_code(answer);
}

/* Returns the exit code. The first put that fails ends it. */
static int write_singly(struct import *import, const struct batch *batch)
{
    int code = CLI_OK;
    for (uint32_t i = 0; i < batch->count && code == CLI_OK; i++) {
        (void)ask_set_options(import->ask, batch->puts[i]);
        consens_future_t *future = consens_send(import->client, batch->puts[i]);
        const struct consens_answer *answer = consens_future_get(future);
        if (answer->applied == CONSENS_APPLIED_YES) {
            import->keys++;
        } else {
            code = fail_answer(import, answer, batch->puts[i]);
        }
        consens_future_destroy(&future);
    }
    return code;
}

/* Waits for what is under way. */
static int finish(struct import *import)
{
    struct batch *batch = &import->batches[1 - import->reading];
    int code = CLI_OK;
    if (import->future == NULL) {
        return CLI_OK;
    }
    const struct consens_answer *answer = consens_future_get(import->future);
    bool is_refused = answer->applied == CONSENS_APPLIED_NO && !answer->is_retryable;
    if (answer->applied == CONSENS_APPLIED_YES) {
        import->keys += batch->count;
    } else if (is_refused && answer->code != CONSENS_PRECONDITION_FAILED) {
        code = write_singly(import, batch);
    } else {
        code = fail_answer(import, answer, NULL);
    }
    consens_future_destroy(&import->future);
    clear(batch);
    return code;
}

/* Sends what was read, once what was sent before is done. */
static int flush(struct import *import)
{
    struct batch *batch = &import->batches[import->reading];
    int code = finish(import);
    if (import->is_refused || batch->count == 0) {
        return code;
    }
    consens_request_t *txn = consens_request_txn();
    for (uint32_t i = 0; i < batch->count; i++) {
        consens_txn_then(txn, batch->puts[i]);
    }
    if (ask_set_options(import->ask, txn)) {
        import->future = consens_send(import->client, txn);
        import->reading = 1 - import->reading;
    } else {
        code = CLI_USAGE;
    }
    consens_request_destroy(&txn);
    return code;
}

static int add(struct import *import, const struct line *line)
{
    struct batch *batch = &import->batches[import->reading];
    size_t bytes = line->key.bytes + line->value.bytes + line->owner.bytes + PUT_BYTES;
    if (batch->count == PUTS_MAX ||
        (batch->count > 0 && batch->bytes + bytes > BATCH_BYTES)) {
        int code = flush(import);
        if (code != CLI_OK) {
            return code;
        }
        batch = &import->batches[import->reading];
    }
    consens_request_t *put = consens_request_put(line->key.data, line->key.bytes,
                                                 line->value.data, line->value.bytes);
    if (line->ttl_ms > 0) {
        consens_request_set_ttl(put, line->ttl_ms);
    }
    if (line->owner.bytes > 0) {
        consens_request_set_owner(put, line->owner.data, line->owner.bytes);
    }
    uint16_t *place = find_place(batch, line->key);
    if (*place != 0) {
        consens_request_destroy(&batch->puts[*place - 1]); // the later line counts
    } else {
        *place = (uint16_t)++batch->count;
    }
    batch->puts[*place - 1] = put;
    batch->bytes += bytes;
    return CLI_OK;
}

/* ---- reading ------------------------------------------------------------------------ */

static int fail_owned(struct import *import)
{
    fail(import, "failed", "no file can be made for keys with an owner: %s",
         files_strerror(errno).text);
    return CLI_IO_ERROR;
}

/* They are written once all others are. */
static int set_aside(struct import *import, struct cs_view text)
{
    if (import->owned == NULL) {
        import->owned = tmpfile();
    }
    bool is_written = import->owned != NULL &&
                      fwrite(text.data, 1, text.bytes, import->owned) == text.bytes &&
                      fputc('\n', import->owned) != EOF;
    return is_written ? CLI_OK : fail_owned(import);
}

static void show_progress(struct import *import)
{
    const struct input *input = &import->input;
    uint64_t percent =
        input->file_bytes > 0 ? input->taken_bytes * 100 / input->file_bytes : UINT64_MAX;
    progress_line_show(&import->progress, import->keys, percent);
}

static int take_line(struct import *import, struct cs_view text, bool is_owned)
{
    struct line line;
    char reason[IN_JSON_REASON_BYTES] = "";
    if (text.bytes == 0) {
        return CLI_OK;
    }
    if (!read_line(import, text, &line, reason)) {
        fail(import, "malformed", "line %llu of %s: %s",
             (unsigned long long)import->input.line, import->input.name, reason);
        return CLI_USAGE;
    }
    return line.owner.bytes > 0 && !is_owned ? set_aside(import, text)
                                             : add(import, &line);
}

static void note_interrupt(int number)
{
    interrupt = number;
}

/* The first Ctrl-C still says how far the import came, a second one ends it at once. */
static void take_interrupts(void)
{
    struct sigaction action = {.sa_handler = note_interrupt,
                               .sa_flags = (int)SA_RESETHAND};
    (void)sigemptyset(&action.sa_mask);
    interrupt = 0;
    (void)sigaction(SIGINT, &action, NULL);
    (void)sigaction(SIGTERM, &action, NULL);
}

static int read_lines(struct import *import, bool is_owned)
{
    struct cs_view text = {0};
    bool has_failed = false;
    int code = CLI_OK;
    while (code == CLI_OK && interrupt == 0 &&
           input_take_line(&import->input, import->ask, &text, &has_failed)) {
        code = take_line(import, text, is_owned);
        show_progress(import);
    }
    if (interrupt != 0) {
        fail(import, "interrupted", "interrupted");
        code = EXIT_BY_SIGNAL + interrupt;
    } else if (has_failed) {
        fail(import, "failed", "%s cannot be read further", import->input.name);
        code = CLI_USAGE;
    }
    // What stands before a line that is of no use is written.
    int last_code = flush(import);
    int end_code = finish(import);
    code = code == CLI_OK ? last_code : code;
    return code == CLI_OK ? end_code : code;
}

static int read_owned(struct import *import)
{
    if (import->owned == NULL) {
        return CLI_OK;
    }
    if (fflush(import->owned) != 0 || fseek(import->owned, 0, SEEK_SET) != 0) {
        return fail_owned(import);
    }
    input_close(&import->input);
    import->input =
        (struct input){.name = "the keys with an owner", .file = import->owned};
    import->owned = NULL;
    return read_lines(import, true);
}

/* ---- all ---------------------------------------------------------------------------- */

static bool print_json(const struct import *import)
{
    struct json json = {0};
    json_begin(&json);
    json_text(&json, "code", import->word != NULL ? import->word : "ok");
    json_number(&json, "keys", import->keys);
    if (import->word != NULL) {
        json_text(&json, "detail", import->reason.text);
    }
    bool is_written = json_end(&json);
    buffer_fini(&json.out);
    return is_written;
}

static bool print_end(const struct import *import)
{
    unsigned long long keys = (unsigned long long)import->keys;
    if (import->ask->is_json) {
        return print_json(import);
    }
    if (import->word == NULL) {
        return printf("%llu keys\n", keys) > 0 && fflush(stdout) == 0;
    }
    log_sentence("consens import: %s", import->reason.text);
    if (keys > 0 || import->is_unknown) {
        log_sentence("consens import: %llu keys were written before that%s; the same "
                     "import can be repeated",
                     keys, import->is_unknown ? ", and perhaps more" : "");
    } else {
        log_sentence("consens import: nothing was written");
    }
    return true;
}

int cli_run_import(int argc, char **argv)
{
    static struct import import; // large
    struct ask ask;
    int code = ask_parse_options(&ask, TAKES_GUARD, argc, argv);
    if (code != CLI_GO_ON) {
        return code;
    }
    if (ask.arguments.count > 1) {
        log_sentence("consens import: unexpected argument \"%s\"; it takes one file",
                     ask.arguments.values[1]);
        return CLI_USAGE;
    }
    import = (struct import){.ask = &ask, .progress = progress_line_open(false)};
    code = CLI_USAGE;
    if (input_open(&import.input, &ask)) {
        import.client = ask_open(&ask);
    }
    if (import.client != NULL) {
        ask.arguments.count = 0; // a file is no key
        take_interrupts();
        code = read_lines(&import, false);
        code = code == CLI_OK ? read_owned(&import) : code;
        progress_line_end(&import.progress);
        code = ask_end(NULL, code, print_end(&import));
    }
    consens_client_destroy(&import.client);
    input_close(&import.input);
    if (import.owned != NULL) {
        (void)fclose(import.owned);
    }
    clear(&import.batches[0]);
    clear(&import.batches[1]);
    buffer_fini(&import.packed);
    return code;
}
