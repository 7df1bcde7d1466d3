#define _GNU_SOURCE // memmem()
#include "protocol/api/kubernetes.h"

#include <string.h>

static bool begins(struct cs_view value, const char *text)
{
    return view_begins_with(value, view_of_text(text));
}

static bool has(struct cs_view value, const char *text)
{
    return memmem(value.data, value.bytes, text, strlen(text)) != nullptr;
}

/* A manifest that people write may look like a stored object, but has no UID. */
bool kubernetes_is_object(struct cs_view value)
{
    const bool is_protobuf = view_begins_with(value, view_of("k8s", sizeof "k8s"));
    const bool is_json = begins(value, "{\"") && has(value, "\"apiVersion\":\"");
    const bool is_cbor = begins(value, "\xd9\xd9\xf7");
    return is_protobuf || begins(value, "k8s:enc:") ||
           (is_json && has(value, "\"uid\":\"")) || (is_cbor && has(value, "apiVersion"));
}

bool kubernetes_may_join(bool *has_object, struct cs_view old, struct cs_view new)
{
    const bool is_object = kubernetes_is_object(old) || kubernetes_is_object(new);
    const bool may_join = !is_object || !*has_object;
    *has_object |= is_object;
    return may_join;
}
