#include "front/gateway/paths.h"

#include "base/text.h"
#include "front/gateway/errors.h"
#include "net/http.h"

#define TEXT_FIELDS "Content-Type: text/plain; charset=utf-8\r\n"

static const struct page pages[] = {
    {"/version", GATEWAY_JSON_FIELDS,
     "{\"etcdserver\":\"" ETCD_VERSION "\",\"etcdcluster\":\"" ETCD_CLUSTER_VERSION
     "\",\"storage\":\"" ETCD_CLUSTER_VERSION "\"}",
     NULL},
    {"/health", GATEWAY_JSON_FIELDS, "{\"health\":\"true\",\"reason\":\"\"}",
     "{\"health\":\"false\",\"reason\":\"RAFT NO LEADER\"}"},
    {"/livez", TEXT_FIELDS, "ok\n", NULL},
    {"/readyz", TEXT_FIELDS, "ok\n", "[-]linearizable_read failed: no leader\n"},
};

static const struct page *find_page(struct cs_view path)
{
    for (size_t i = 0; i < sizeof pages / sizeof *pages; i++) {
        if (view_is_text(path, pages[i].path)) {
            return &pages[i];
        }
    }
    return NULL;
}

// Liveness probes ask so, and must not restart a node that has merely lost its majority.
static bool is_serializable(struct cs_view query)
{
    struct cs_view option = {0};
    bool is_found = false;
    while (!is_found && text_take_part(&query, '&', &option)) {
        is_found = view_is_text(option, "serializable=true");
    }
    return is_found;
}

static bool refuse_path(struct cs_view path, struct refusal *refusal)
{
    char shown[TEXT_SHOWN_BYTES];
    text_show(path, shown);
    if (view_is_text(path, "/metrics")) {
        return refuse(refusal, CS_NOT_FOUND,
                      "the metrics of consens are at /-/metrics on the node's HTTP port");
    }
    if (view_begins_with(path, view_of_text("/v2"))) {
        return refuse(refusal, CS_NOT_FOUND,
                      "consens does not offer etcd's v2 API: use the v3 API "
                      "(ETCDCTL_API=3; in Patroni, the section etcd3)");
    }
    return refuse(
        refusal, CS_NOT_FOUND,
        "%s is not a path of etcd's v3 API; the native API of consens is on the "
        "node's HTTP port",
        shown);
}

static bool refuse_method(const char *allowed, struct refusal *refusal)
{
    refusal->allow = allowed;
    return refuse(refusal, CS_METHOD, "this path takes only %s", allowed);
}

bool paths_find_target(const struct http_request *request,
                       struct target *out,
                       struct refusal *refusal)
{
    // HAProxy checks with OPTIONS by default, which etcd answers on every path.
    bool is_probe = view_is_text(request->method, "OPTIONS");
    *out = (struct target){.page = find_page(request->path)};
    if (out->page == NULL && is_probe) {
        out->page = find_page(view_of_text("/livez"));
    }
    if (out->page != NULL) {
        if (out->page->body_if_unready != NULL && !is_serializable(request->query)) {
            out->method =
                etcd_method_of_grpc(view_of_text("/grpc.health.v1.Health/Check"));
        }
        return view_is_text(request->method, "GET") || request->is_head || is_probe ||
               refuse_method("GET, HEAD", refusal);
    }
    out->method = etcd_method_of_json(request->path);
    if (out->method == NULL) {
        return refuse_path(request->path, refusal);
    }
    return view_is_text(request->method, "POST") || refuse_method("POST", refusal);
}
