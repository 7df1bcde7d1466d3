#include "cli/admin/older_node.h"

#include "base/text.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>

bool older_node_find(const struct endpoints *endpoints,
                     uint32_t mask,
                     uint32_t *out_index,
                     char out_address[HOST_ADDRESS_BYTES])
{
    struct task *tasks[CONSENS_ENDPOINTS_MAX] = {};
    struct host host = {};
    uint32_t pending_count = 0;
    for (uint32_t i = 0; i < endpoints->count; i++) {
        struct endpoint endpoint = endpoints->items[i];
        endpoint.takes_older = true;
        if ((mask >> i & 1u) != 0 && endpoint.locate != nullptr) {
            tasks[i] = host_new(&endpoint);
            task_start(tasks[i]);
            pending_count++;
        }
    }
    for (uint32_t i = 0; pending_count > 0 && host.count == 0;
         i = (i + 1) % endpoints->count) {
        pending_count -= tasks[i] != nullptr && host_take(tasks[i], &host) ? 1 : 0;
        *out_index = i;
        (void)poll(nullptr, 0, host.count == 0 ? 1 : 0);
    }
    for (uint32_t i = 0; i < endpoints->count; i++) {
        task_destroy(&tasks[i]);
    }
    memcpy(out_address, host.addresses[0], HOST_ADDRESS_BYTES);
    return strstr(out_address, GATEWAY_ETCD) != nullptr && host.tags.process == 0;
}

/* If the login fails, so does the request, unless auth is off. */
void older_node_log_in(struct gateway *gateway)
{
    const char *colon = strchr(gateway->login, ':');
    if (colon == nullptr) {
        return;
    }
    json_t *login = json_pack("{ss%ss}", "name", gateway->login,
                              (size_t)(colon - gateway->login), "password", colon + 1);
    char *body = json_dumps(login, 0);
    struct fetch_request request = gateway->request;
    struct fetch_response response;
    struct error ignored = {};
    request.path = "/v3/auth/authenticate";
    request.fields = view_of(nullptr, 0);
    request.bytes = view_of_text(body);
    (void)fetch_get(&request, &response, &ignored);
    const char *token = json_string_value(json_object_get(response.body, "token"));
    if (token != nullptr) {
        gateway->fields.bytes = 0;
        text_format(&gateway->fields, "Authorization: Bearer %s\r\n", token);
        gateway->request.fields = view_of_buffer(&gateway->fields);
    }
    json_decref(response.body);
    json_decref(login);
    free(body);
}

bool older_node_explain(struct fetch_response *response, struct error *out_reason)
{
    const char *message = json_string_value(json_object_get(response->body, "message"));
    if (message != nullptr) {
        text_copy_printable(view_of_text(message), out_reason->text,
                            sizeof out_reason->text);
        // As in etcd, a missing credential is a bad request.
        response->status = response->status == 400 ? 401 : response->status;
    }
    return message != nullptr;
}
