#include "node/run/realm.h"

#include "base/digest.h"
#include "base/level.h"
#include "base/log.h"

#include <string.h>

#define REALM_MARK UINT64_C(0x216d6c6165722d63) // "c-realm!"
#define TOKEN_MARK UINT64_C(0x216e656b6f742d63) // "c-token!"

void realm_init(struct realm *realm, const char *name)
{
    *realm = (struct realm){.name = name, .digest = digest_64(name, strlen(name), 0)};
}

void realm_fini(struct realm *realm)
{
    buffer_fini(&realm->frame);
}

void realm_set_token(struct realm *realm, const char *token)
{
    const char *text = token != nullptr && token[0] != '\0' ? token : "etcd-cluster";
    realm->token = token != nullptr ? digest_64(text, strlen(text), 0) | 1 : 0;
}

static void add_label(struct cs_buffer *frame, uint64_t digest, uint64_t mark)
{
    uint8_t *label = buffer_extend(frame, REALM_LABEL_BYTES);
    store_u64(label, digest);
    store_u64(label + sizeof digest, mark);
}

/* False: the frame does not end with this mark. Otherwise the digest follows its new end. */
static bool take_label(struct cs_view *frame, uint64_t mark)
{
    if (frame->bytes < REALM_LABEL_BYTES ||
        load_u64(frame->data + frame->bytes - sizeof mark) != mark) {
        return false;
    }
    frame->bytes -= REALM_LABEL_BYTES;
    return true;
}

static bool has_label(const struct realm *realm, uint32_t level)
{
    return realm->name[0] != '\0' && level >= LEVEL_BASE;
}

void realm_label(const struct realm *realm, uint32_t level, struct cs_buffer *frame)
{
    if (has_label(realm, level)) {
        add_label(frame, realm->digest, REALM_MARK);
    } else if (realm->token != 0) {
        add_label(frame, realm->token, TOKEN_MARK);
    }
}

struct cs_view realm_label_copy(struct realm *realm, uint32_t level, struct cs_view frame)
{
    if (!has_label(realm, level) && realm->token == 0) {
        return frame;
    }
    realm->frame.bytes = 0;
    buffer_append(&realm->frame, frame.data, frame.bytes);
    realm_label(realm, level, &realm->frame);
    return view_of_buffer(&realm->frame);
}

bool realm_admit_token(struct realm *realm, struct cs_view *frame, uint64_t now_ms)
{
    if (!take_label(frame, TOKEN_MARK) || realm->token == 0 ||
        load_u64(frame->data + frame->bytes) == realm->token) {
        return true;
    }
    if (now_ms >= realm->token_warn_ms) {
        realm->token_warn_ms = now_ms + REALM_WARNING_MS;
        log_line(
            LOG_LEVEL_WARN,
            "event=token_differs meaning=\"a founder with another "
            "initial-cluster-token has called, and is ignored. If it belongs to this "
            "cluster, give all founders the same token\"");
    }
    return false;
}

bool realm_admit(struct realm *realm, struct cs_view *frame, uint64_t now_ms)
{
    if (!take_label(frame, REALM_MARK) || realm->name[0] == '\0' ||
        load_u64(frame->data + frame->bytes) == realm->digest) {
        return true;
    }
    bool is_new = now_ms >= realm->warn_until_ms;
    realm->warn_until_ms = now_ms + REALM_WARNING_MS;
    if (is_new) {
        struct error why = {};
        realm_explain(realm, now_ms, &why);
        log_line(LOG_LEVEL_WARN, "event=realm_differs");
        log_text(LOG_LEVEL_WARN, "%s", why.text);
    }
    return false;
}

struct cs_view realm_refusal(struct realm *realm)
{
    realm->frame.bytes = 0;
    realm_label(realm, LEVEL_BASE, &realm->frame); // the caller has sent a label itself
    return view_of_buffer(&realm->frame);
}

bool realm_is_refusal(struct cs_view frame)
{
    return frame.bytes == REALM_LABEL_BYTES &&
           load_u64(frame.data + sizeof(uint64_t)) == REALM_MARK;
}

void realm_explain(const struct realm *realm, uint64_t now_ms, struct error *out)
{
    if (now_ms < realm->warn_until_ms) {
        error_add(out,
                  "a node with another cluster/realm than %s has called within the last "
                  "minute, and was ignored. If it is a member, give all members the same "
                  "realm. Otherwise cut it off from this node's peer port",
                  realm->name);
    }
}
