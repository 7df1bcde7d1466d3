#include "config/recovery.h"

#include "base/hex.h"
#include "base/text.h"

#include <string.h>

enum { ID_BYTES = 16 };

/* A node that was started with PORT is named after its address, so a name may contain colons. */
static const char NAME_LETTERS[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                   "0123456789._-:[]";

bool recovery_parse(const char *text, struct recovery_value *out_value)
{
    const char *colon = strrchr(text, ':');
    uint8_t id[ID_BYTES];
    *out_value = (struct recovery_value){0};
    if (colon == NULL || colon == text || colon - text >= SETTINGS_NAME_BYTES ||
        text[strspn(text, NAME_LETTERS)] != '\0' ||
        !hex_decode(view_of_text(colon + 1), id, sizeof id)) {
        return false;
    }
    memcpy(out_value->node, text, (size_t)(colon - text));
    for (size_t i = 0; i < ID_BYTES / 2; i++) {
        out_value->id_high = out_value->id_high << 8 | id[i];
        out_value->id_low = out_value->id_low << 8 | id[ID_BYTES / 2 + i];
    }
    return out_value->id_high != 0 || out_value->id_low != 0;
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
        "NODE:CLUSTER_ID, with the 32 hexadecimal digits of cluster_id in the "
        "status of a node that has data",
        shown);
}
