/*
 * recovery.c - parses server/recover, NODE:CLUSTER_ID[:NAME,...], which makes a cluster that has
 * lost its majority start anew from the data of NODE.
 */
#include "config/recovery.h"

#include "base/hex.h"
#include "base/text.h"

#include <string.h>

enum { ID_BYTES = 16 };

/* A node that was started with PORT is named after its address, so a name may contain colons. */
static const char NAME_LETTERS[] = TEXT_ALPHANUMERIC "._-:[],";

/* Returns the last colon that a whole cluster ID follows, or NULL. Names may contain colons too. */
static const char *find_id(const char *text, uint8_t out_id[ID_BYTES])
{
    for (const char *at = text + strlen(text); at > text; at--) {
        if (*at == ':' &&
            hex_decode(view_of(at + 1, strcspn(at + 1, ":")), out_id, ID_BYTES)) {
            return at;
        }
    }
    return NULL;
}

bool recovery_parse(const char *text, struct recovery_value *out_value)
{
    uint8_t id[ID_BYTES];
    const char *colon = find_id(text, id);
    *out_value = (struct recovery_value){0};
    if (colon == NULL || colon - text >= SETTINGS_NAME_BYTES ||
        text[strspn(text, NAME_LETTERS)] != '\0' || text + strcspn(text, ",") < colon) {
        return false;
    }
    const char *last = strchr(colon + 1, ':');
    out_value->given_up = last != NULL ? last + 1 : NULL;
    memcpy(out_value->node, text, (size_t)(colon - text));
    for (size_t i = 0; i < ID_BYTES / 2; i++) {
        out_value->id_high = out_value->id_high << 8 | id[i];
        out_value->id_low = out_value->id_low << 8 | id[ID_BYTES / 2 + i];
    }
    return out_value->id_high != 0 || out_value->id_low != 0;
}

/* True if the operator has listed this voter as lost, so that the recovery does not wait for it. */
bool recovery_gives_up(const struct recovery_value *value, const char *name)
{
    for (const char *at = value->given_up; at != NULL && *at != '\0';) {
        size_t bytes = strcspn(at, ",");
        if (bytes > 0 && view_is_text(view_of(at, bytes), name)) {
            return true;
        }
        at += bytes + (at[bytes] == ',');
    }
    return false;
}

bool recovery_check(const char *text, struct error *out_error)
{
    struct recovery_value value;
    if (text[0] == '\0' || recovery_parse(text, &value)) {
        return true;
    }
    char shown[TEXT_SHOWN_BYTES];
    text_show(view_of_text(text), shown);
    return error_set(
        out_error,
        "server/recover (CONSENS_RECOVER): \"%s\" is invalid: expected "
        "NODE:CLUSTER_ID:[NAME,...], with the 32 hexadecimal digits of cluster_id in the "
        "status of a node that has data",
        shown);
}

/*
 * The jump raises the revision past lost writes, so that fencing tokens do not repeat. Only its
 * form is checked here, because its upper bound depends on the data.
 */
bool recovery_check_jump(const char *text, struct error *out_error)
{
    uint64_t jump = 0;
    char shown[TEXT_SHOWN_BYTES];
    text_show(view_of_text(text), shown);
    return text[0] == '\0' || text_parse_u64(view_of_text(text), &jump) ||
           error_set(out_error,
                     "server/bump-revision (CONSENS_BUMP_REVISION): \"%s\" is invalid: "
                     "expected a whole number, such as 1000000000",
                     shown);
}
