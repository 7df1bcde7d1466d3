#include "cli/import/import_check.h"

#include "base/fs/files.h"
#include "base/log.h"
#include "cli/console.h"
#include "client/request.h"
#include "protocol/api/lock.h"

enum { LOCKS_SHOWN = 10 };

void import_check_init(struct import_check *check,
                       const struct remote *remote,
                       struct input *input)
{
    *check = (struct import_check){.remote = remote,
                                   .file.input = input,
                                   .fields.keeps_leases =
                                       import_options_of(remote)->keeps_leases,
                                   .fields.dropped = &import_options_of(remote)->dropped,
                                   .error_code = "malformed"};
}

consens_request_t *import_check_put_of(const struct import_key *key)
{
    consens_request_t *put = consens_request_put(key->key.data, key->key.bytes,
                                                 key->value.data, key->value.bytes);
    if (key->ttl_ms > 0) {
        consens_request_set_ttl(put, key->ttl_ms);
    }
    if (key->owner.bytes > 0) {
        consens_request_set_owner(put, key->owner.data, key->owner.bytes);
    }
    if (key->lease != 0) {
        request_set_option(put, OPTION_LEASE,
                           (struct option_value){.number = key->lease});
    }
    return put;
}

/* Applies the limits that hold for every cluster. */
static bool check_put(const struct import_key *key, struct error *out_error)
{
    consens_request_t *put = import_check_put_of(key);
    const char *reason = put->reason;
    const bool is_valid =
        reason == nullptr ||
        error_set(out_error, "\"%s\": %s", console_show_key(key->key).text, reason);
    consens_request_destroy(&put);
    return is_valid;
}

/* Only a value elsewhere in the same export shows that a missing one is empty. */
static bool end_array(struct import_check *check, struct error *out_error)
{
    if (check->etcd_line != 0 && !check->has_value &&
        !import_options_of(check->remote)->has_empty_values) {
        check->file.line = check->etcd_line;
        check->file.on_line = 0;
        return error_set(out_error, "no key of this export has a value, as after etcdctl "
                                    "get --keys-only. Export again with the values; if "
                                    "they are all empty, add --empty-values");
    }
    check->array = check->file.arrays;
    check->has_value = false;
    check->etcd_line = 0;
    return true;
}

static bool
read_key(struct import_check *check, struct import_key *out_key, struct error *out_error)
{
    if ((check->array != check->file.arrays && !end_array(check, out_error)) ||
        !import_fields_read(&check->fields, &check->file, out_key, out_error)) {
        return false;
    }
    check->has_value |= out_key->is_from_etcd && out_key->value.bytes > 0;
    if (out_key->is_from_etcd && check->etcd_line == 0) {
        check->etcd_line = out_key->line;
    }
    return check_put(out_key, out_error);
}

static bool check_end(struct import_check *check, struct error *out_error)
{
    const struct import_file *file = &check->file;
    const bool allows_partial = import_options_of(check->remote)->allows_partial;
    if (file->is_partial && !allows_partial) {
        return error_set(out_error,
                         "etcd's export lacks keys. Export again without --limit or "
                         "--count-only, or add --allow-partial to import this part");
    }
    if (!allows_partial && !import_file_check_exports(file, out_error)) {
        return false;
    }
    if (file->objects + file->arrays == 0 && !check->remote->allows_empty) {
        return error_set(out_error,
                         "the input is empty, so the command that wrote it may "
                         "have failed. If it may be empty, add --allow-empty");
    }
    return end_array(check, out_error);
}

/* Returns the exit code. */
static int refuse(const struct import_file *file,
                  const struct error *reason,
                  struct error *out_error)
{
    struct error object = {}; // etcd's export is one line
    if (file->on_line > 1) {
        (void)error_set(&object, ", object %llu", (unsigned long long)file->on_line);
    }
    (void)error_set(out_error, "line %llu of %s%s: %s", (unsigned long long)file->line,
                    file->input->name, object.text, reason->text);
    return CLI_USAGE;
}

int import_check_next(struct import_check *check, struct error *out_error)
{
    struct import_file *file = &check->file;
    struct import_key key = {};
    struct error reason = {};
    const enum import_found found = import_file_take(file, &reason);
    if (found == IMPORT_UNREADABLE) {
        check->error_code = "failed";
        (void)error_set(out_error, "%s cannot be read: %s", file->input->name,
                        files_strerror(file->input->error).text);
        return CLI_USAGE;
    }
    if (found == IMPORT_END) {
        return check_end(check, &reason) ? CLI_OK : refuse(file, &reason, out_error);
    }
    if (found == IMPORT_MALFORMED || !read_key(check, &key, &reason)) {
        return refuse(file, &reason, out_error);
    }
    const bool is_marker = lock_is_marker(key.key, key.owner);
    const bool is_left_out = key.is_lock || is_marker;
    if (is_left_out && check->locks++ < LOCKS_SHOWN) {
        console_clear_progress();
        log_message("consens import: \"%s\" is left out: it is %s, which "
                    "nobody would release",
                    console_show_key(key.key).text,
                    is_marker ? "the marker of a lock" : "a lock of Consul");
    }
    if (!is_left_out && !import_spool_add(&check->keys, &key)) {
        check->error_code = "failed";
        (void)error_set(out_error,
                        "more than %d MiB of keys need a temporary file, which cannot be "
                        "written: %s; set TMPDIR to a directory with room for them",
                        SPOOL_MEMORY_BYTES_MAX >> 20,
                        files_strerror(check->keys.spool.error).text);
        return CLI_IO_ERROR;
    }
    return CLI_CONTINUE;
}

void import_check_fini(struct import_check *check)
{
    import_spool_fini(&check->keys);
    import_fields_fini(&check->fields);
    buffer_fini(&check->file.packed);
}
