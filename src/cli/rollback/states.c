/*
 * states.c - holds the states of a key range that `rollback` and `undo` compare: the wanted one,
 * the one that it replaces, and optionally the current one. Each is an export in a temporary file,
 * so it may exceed memory. The first two can be saved with the progress, for --resume.
 */
#include "cli/rollback/states.h"

#include "base/digest.h"
#include "base/json.h"
#include "base/log.h"
#include "cli/console.h"
#include "cli/keys/list.h"
#include "cli/remote/canvass.h"
#include "fs/files.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { CHUNK_BYTES = 64 * 1024, WORD_BYTES = 8, PROGRESS_FILE = 2 };
enum { CLUSTER_AT = 16, WRITES_AT = 24 }; // in the progress file

static const char *const NAMES[] = {"wanted.jsonl", "before.jsonl", "progress"};

/* Reports errno. */
static int fail(const struct states *states, const char *name)
{
    const int error = errno;
    console_clear_progress();
    log_message("consens %s: cannot use %s: %s%s", states->remote->command, name,
                files_strerror(error).text,
                states->remote->rollback.resume == NULL ? "; TMPDIR selects the directory"
                                                        : "");
    return CLI_IO_ERROR;
}

/* ---- reading ---- */

/* Exports the source to a temporary file, and rewinds that. A NULL source gives an empty state. */
static int export_from(struct states *states, enum state_id id, struct remote *source)
{
    struct input *input = &states->readers[id].input;
    FILE *file = input->file = output_open_temporary();
    int code = file != NULL && source != NULL ? list_export(source, file) : CLI_OK;
    if (file == NULL || fflush(file) != 0 || ferror(file) != 0) {
        return fail(states, "a temporary file");
    }
    input->file_bytes = (uint64_t)ftello(file);
    return fseek(file, 0, SEEK_SET) == 0 ? code : fail(states, "a temporary file");
}

/* Fills one of the states from a backup file, or for NULL from the cluster as it is now. */
int states_export(struct states *states, enum state_id id, const char *backup)
{
    struct remote source = *states->remote;
    source.backup = backup;
    source.preferred = (struct endpoint){0}; // any node has the present
    return export_from(states, id, &source);
}

/* Revision 0, to which `undo 1` goes back, is the empty store, so no node is asked for it. */
int states_export_past(struct states *states, enum state_id id, uint64_t revision)
{
    struct remote source = *states->remote;
    char number[24];
    (void)snprintf(number, sizeof number, "%llu", (unsigned long long)revision);
    source.values[OPTION_REVISION] = number;
    return export_from(states, id, revision > 0 ? &source : NULL);
}

/* Reads one key ahead for the merge, with the parser of `import`. At the end the key is empty. */
static bool read_next(struct export_reader *reader, struct error *out_error)
{
    reader->input.name = "an export";
    reader->file.input = &reader->input;
    reader->fields.keeps_leases = true;
    reader->next = (struct import_key){0};
    reader->has_next = true;
    enum import_found found = import_file_take(&reader->file, out_error);
    if (found == IMPORT_UNREADABLE) {
        return error_set(out_error, "%s", files_strerror(reader->input.error).text);
    }
    return found == IMPORT_END ||
           (found == IMPORT_OBJECT &&
            import_fields_read(&reader->fields, &reader->file, &reader->next, out_error));
}

/*
 * One step of a merge of the sorted exports: yields the smallest remaining key as each state has
 * it, or zeros where it is missing. Returns CLI_CONTINUE, or CLI_OK at the end.
 */
int states_take(struct states *states, struct import_key out_keys[STATE_COUNT])
{
    const struct import_key absent = {0};
    const int count =
        states->readers[STATE_NOW].input.file != NULL ? STATE_COUNT : STATE_NOW;
    struct cs_view least = {0};
    struct error error;
    for (int id = 0; id < count; id++) {
        struct export_reader *reader = &states->readers[id];
        if (!reader->has_next && !read_next(reader, &error)) {
            log_message("consens %s: cannot read an export: %s", states->remote->command,
                        error.text);
            return CLI_IO_ERROR;
        }
        const struct cs_view key = reader->next.key;
        if (key.bytes > 0 && (least.bytes == 0 || view_compare(key, least) < 0)) {
            least = key;
        }
    }
    for (int id = 0; id < count; id++) {
        struct export_reader *reader = &states->readers[id];
        reader->has_next = view_compare(reader->next.key, least) != 0;
        out_keys[id] = reader->has_next ? absent : reader->next;
    }
    out_keys[STATE_NOW] = out_keys[count - 1];
    return least.bytes > 0 ? CLI_CONTINUE : CLI_OK;
}

/* Requires that no key or every key was taken, so that no input is buffered. */
void states_rewind(struct states *states)
{
    for (int id = 0; id < STATE_COUNT && states->readers[id].input.file != NULL; id++) {
        struct input *input = &states->readers[id].input;
        input->error = fseek(input->file, 0, SEEK_SET) == 0 ? 0 : errno;
        input->taken_bytes = 0;
        states->readers[id].has_next = false;
    }
}

/* For the progress line. It counts bytes, because the number of keys is not known in advance. */
uint64_t states_percent_taken(const struct states *states)
{
    const struct input *wanted = &states->readers[STATE_WANTED].input;
    const struct input *before = &states->readers[STATE_BEFORE].input;
    return 100 * (wanted->taken_bytes + before->taken_bytes) /
           (wanted->file_bytes + before->file_bytes + 1);
}

/* ---- the directory ---- */

static FILE *open_saved(const struct states *states, const char *name, const char *mode)
{
    char path[2 * OUTPUT_PATH_BYTES];
    (void)snprintf(path, sizeof path, "%s/%s", states->directory, name);
    return fopen(path, mode);
}

static bool sync_file(FILE *file)
{
    return fflush(file) == 0 && ferror(file) == 0 && fsync(fileno(file)) == 0;
}

static bool sync_and_close(FILE *file)
{
    const bool is_synced = file != NULL && sync_file(file);
    return file != NULL && fclose(file) == 0 && is_synced;
}

/* Seeds the digest of the saved files, so that --resume refuses another prefix or --end. */
static uint64_t digest_range(const struct remote *remote)
{
    const char *prefix = remote->arguments.values[0];
    const struct cs_view end = view_of_text(remote->values[OPTION_END]);
    return digest_64(end.data, end.bytes, digest_64(prefix, strlen(prefix), 0));
}

/*
 * Adds the file to the digest by which --resume detects changes, measures it, and writes it to
 * `copy`, if any. It uses pread(), because the merge may be in the middle of the file.
 */
static bool digest_file(struct input *input, uint64_t *digest, FILE *copy)
{
    uint8_t chunk[CHUNK_BYTES];
    ssize_t bytes = 0;
    input->file_bytes = 0;
    while ((bytes = pread(fileno(input->file), chunk, sizeof chunk,
                          (off_t)input->file_bytes)) > 0 &&
           (copy == NULL || fwrite(chunk, (size_t)bytes, 1, copy) == 1)) {
        *digest = digest_64(chunk, (size_t)bytes, *digest);
        input->file_bytes += (uint64_t)bytes;
    }
    *digest += 1; // marks the end of a file, even of an empty one
    return bytes == 0;
}

/* Reports errno, and frees the space, which a node on this disk may need. */
static int fail_saving(struct states *states)
{
    const int code = fail(states, states->directory);
    char path[2 * OUTPUT_PATH_BYTES];
    (void)sync_and_close(states->progress);
    states->progress = NULL;
    for (int i = 0; i <= PROGRESS_FILE; i++) {
        (void)snprintf(path, sizeof path, "%s/%s", states->directory, NAMES[i]);
        (void)unlink(path);
    }
    (void)rmdir(states->directory);
    return code;
}

/*
 * Copies the states durably into a new directory, which is private because values may be secrets.
 */
int states_save(struct states *states)
{
    char variable[ENVIRONMENT_TEXT_BYTES];
    const char *parent = environment_read("TMPDIR", variable);
    uint64_t digest = digest_range(states->remote);
    uint8_t words[3 * WORD_BYTES] = {0};
    (void)snprintf(states->directory, sizeof states->directory,
                   "%.4000s/consens-rollback-XXXXXX",
                   parent != NULL ? parent : "/var/tmp");
    (void)umask(S_IRWXG | S_IRWXO);
    bool is_saved = mkdtemp(states->directory) != NULL;
    for (int id = 0; id < STATE_NOW && is_saved; id++) {
        FILE *copy = open_saved(states, NAMES[id], "wxe");
        is_saved = copy != NULL && digest_file(&states->readers[id].input, &digest, copy);
        is_saved = sync_and_close(copy) && is_saved;
    }
    store_u64(words, digest);
    store_u64(words + CLUSTER_AT, states->cluster);
    states->progress = is_saved ? open_saved(states, NAMES[PROGRESS_FILE], "wxe") : NULL;
    is_saved = states->progress != NULL &&
               fwrite(words, sizeof words, 1, states->progress) == 1 &&
               sync_file(states->progress) &&
               sync_and_close(open_saved(states, ".", "re"));
    return is_saved ? CLI_OK : fail_saving(states);
}

/*
 * Refuses files that were changed, or saved for another range or cluster: resuming with them would
 * write or delete the wrong keys.
 */
int states_load(struct states *states, const char *directory)
{
    uint64_t digest = digest_range(states->remote);
    uint8_t words[3 * WORD_BYTES];
    (void)snprintf(states->directory, sizeof states->directory, "%s", directory);
    for (int id = 0; id < STATE_NOW; id++) {
        struct input *input = &states->readers[id].input;
        input->file = open_saved(states, NAMES[id], "re");
        if (input->file == NULL || !digest_file(input, &digest, NULL)) {
            return fail(states, directory);
        }
    }
    states->progress = open_saved(states, NAMES[PROGRESS_FILE], "r+e");
    if (states->progress == NULL) {
        return fail(states, directory);
    }
    if (fread(words, sizeof words, 1, states->progress) != 1 ||
        load_u64(words) != digest) {
        log_message("consens %s: the files in %s have changed, or were saved for "
                    "another prefix or --end. Nothing was written",
                    states->remote->command, directory);
        return CLI_USAGE;
    }
    const uint64_t cluster = load_u64(words + CLUSTER_AT);
    if (cluster != 0 && cluster != states->cluster) {
        log_message("consens rollback: %s was saved for a cluster that has not responded "
                    "here, or was restored since. Nothing was written",
                    directory);
        return CLI_USAGE;
    }
    states->done_count = load_u64(words + WORD_BYTES);
    return CLI_OK;
}

/* Asks with a new client, because the command's own refuses another cluster. */
bool states_is_cluster_replaced(const struct states *states)
{
    const uint64_t cluster = canvass_identify_anew(states->remote);
    return cluster != 0 && states->cluster != 0 && cluster != states->cluster;
}

/* A missing key gets no line. */
static bool
append_key(struct input *input, const struct import_key *key, uint64_t revision)
{
    struct cs_buffer line = {0};
    struct json json = json_open_line(&line);
    json_put_bytes_flat(&json, "key", key->key);
    json_put_bytes_flat(&json, "value", key->value);
    json_put_u64(&json, "revision", revision == STATES_IN_DOUBT ? 0 : revision);
    json_close_line(&json);
    const size_t bytes = key->key.bytes > 0 ? line.bytes : 0;
    const bool is_written = fwrite(line.data, 1, bytes, input->file) == bytes;
    input->file_bytes += bytes;
    buffer_fini(&line);
    return is_written;
}

/* Needs no history, which a large change may have displaced, and omits every spared key. */
int states_load_inverse(struct states *states, const char *directory)
{
    struct states saved = {.remote = states->remote, .cluster = states->cluster};
    struct export_reader *readers = states->readers;
    struct import_key keys[STATE_COUNT];
    uint8_t word[WORD_BYTES];
    int code = states_load(&saved, directory);
    code = code == CLI_OK ? export_from(states, STATE_WANTED, NULL) : code;
    code = code == CLI_OK ? export_from(states, STATE_BEFORE, NULL) : code;
    while (code == CLI_OK && fread(word, sizeof word, 1, saved.progress) == 1 &&
           (code = states_take(&saved, keys)) == CLI_CONTINUE) {
        const uint64_t revision = load_u64(word);
        const bool is_done =
            revision == 0 ||
            (append_key(&readers[STATE_WANTED].input, &keys[STATE_BEFORE], 0) &&
             append_key(&readers[STATE_BEFORE].input, &keys[STATE_WANTED], revision));
        code = is_done ? CLI_OK : fail(states, "a temporary file");
    }
    code = code == CLI_OK && ferror(saved.progress) != 0 ? fail(states, directory) : code;
    states_fini(&saved);
    return code;
}

/* A failure sets the file's error indicator. */
static void store_word(FILE *file, uint64_t at, uint64_t number)
{
    uint8_t word[WORD_BYTES];
    store_u64(word, number);
    if (file != NULL && fseeko(file, (off_t)at, SEEK_SET) == 0) {
        (void)fwrite(word, sizeof word, 1, file);
    }
}

void states_note_write(struct states *states, uint64_t index, uint64_t revision)
{
    store_word(states->progress, WRITES_AT + index * WORD_BYTES, revision);
}

/*
 * Records durably how many keys are done, so that a resumed run does not create a key again that
 * another client has deleted since.
 */
int states_note_progress(struct states *states, uint64_t done_count)
{
    if (done_count > states->done_count) {
        store_word(states->progress, WORD_BYTES, done_count);
    }
    const bool is_noted = states->progress == NULL || sync_file(states->progress);
    return is_noted ? CLI_OK : fail(states, states->directory);
}

void states_fini(struct states *states)
{
    for (int id = 0; id < STATE_COUNT; id++) {
        input_close(&states->readers[id].input);
        import_fields_fini(&states->readers[id].fields);
        buffer_fini(&states->readers[id].file.packed);
    }
    if (states->progress != NULL) {
        (void)fclose(states->progress);
    }
}
