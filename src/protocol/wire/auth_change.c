#include "protocol/wire/auth_change.h"

#include "base/limits.h"
#include "protocol/wire/writer.h"

enum { CHANGE_FIELDS = 8 };

void permission_pack(struct cs_buffer *out, const struct permission *permission)
{
    writer_put_u64(out, permission->type);
    writer_put_bytes(out, permission->key);
    writer_put_bytes(out, permission->end);
}

struct permission permission_take(struct reader *reader)
{
    struct permission permission;
    permission.type = (uint32_t)reader_take_u64(reader, UINT32_MAX);
    permission.key = reader_take_bytes(reader, LIMIT_KEY_BYTES);
    permission.end = reader_take_bytes(reader, LIMIT_KEY_BYTES);
    return permission;
}

void auth_change_pack(struct cs_buffer *out, const struct auth_change *change)
{
    writer_put_array(out, CHANGE_FIELDS);
    writer_put_u64(out, change->action);
    writer_put_bytes(out, change->user);
    writer_put_bytes(out, change->role);
    writer_put_u64(out, change->secret_kind);
    writer_put_bytes(out, change->secret);
    permission_pack(out, &change->permission);
}

bool auth_change_unpack(struct cs_view value, struct auth_change *out_change)
{
    struct reader reader = reader_over(value, true);
    struct auth_change change;
    (void)reader_take_array(&reader, CHANGE_FIELDS, CHANGE_FIELDS);
    change.action = (uint32_t)reader_take_u64(&reader, AUTH_ACTIONS - 1);
    change.user = reader_take_bytes(&reader, LIMIT_KEY_BYTES);
    change.role = reader_take_bytes(&reader, LIMIT_KEY_BYTES);
    change.secret_kind = (uint32_t)reader_take_u64(&reader, SECRET_KINDS - 1);
    change.secret = reader_take_bytes(&reader, LIMIT_KEY_BYTES);
    change.permission = permission_take(&reader);
    bool is_valid = reader_end(&reader) && change.action != 0;
    *out_change = is_valid ? change : (struct auth_change){};
    return is_valid;
}
