/* paths.c - routes a request to a method of etcd's API, or to a page such as /metrics. */
#include "etcd/gateway/paths.h"

#include "base/text.h"
#include "net/http/http.h"

static bool refuse_path(struct cs_view path, struct refusal *refusal)
{
    char shown[TEXT_SHOWN_BYTES];
    text_show(path, shown);
    if (view_begins_with(path, view_of_text("/v2"))) {
        return refuse(refusal, CS_NOT_FOUND,
                      "consens does not offer etcd's v2 API: use the v3 API "
                      "(ETCDCTL_API=3; in Patroni, the section etcd3)");
    }
    return refuse(
        refusal, CS_NOT_FOUND,
        "%s is not a path of etcd's v3 API. This port serves the native API of consens "
        "only under /-/, with keys at /-/kv/KEY; the web page needs the node's HTTP port",
        shown);
}

static bool refuse_method(const char *allowed, struct refusal *refusal)
{
    refusal->allow = allowed;
    return refuse(refusal, CS_METHOD, "this path takes only %s", allowed);
}

static struct gateway_target find_page(struct cs_view path, struct cs_view query)
{
    struct gateway_target target = {};
    if (view_is_text(path, "/version")) {
        target.page = PAGE_VERSION;
    } else if (view_is_text(path, "/metrics")) {
        target =
            (struct gateway_target){.method = &etcd_metrics_page, .page = PAGE_METRICS};
    } else if (probes_find(path, query, &target.probe)) {
        target.method = probes_method_of(&target.probe);
        target.page = PAGE_PROBE;
    }
    return target;
}

bool paths_find_target(const struct http_request *request,
                       struct gateway_target *out,
                       struct refusal *refusal)
{
    // HAProxy checks with OPTIONS by default, which etcd answers on every path.
    bool is_options = view_is_text(request->method, "OPTIONS");
    *out = find_page(request->path, request->query);
    if (is_options && out->page != PAGE_VERSION && out->page != PAGE_PROBE) {
        *out = find_page(view_of_text("/livez"), view_of(nullptr, 0));
    }
    if (request->is_metrics_port && out->page != PAGE_METRICS &&
        out->page != PAGE_PROBE) {
        return refuse(refusal, CS_NOT_FOUND,
                      "this port serves only /metrics, /health, /livez and /readyz; the "
                      "API is on the client URLs");
    }
    if (out->page != PAGE_NONE) {
        return view_is_text(request->method, "GET") || request->is_head || is_options ||
               refuse_method("GET, HEAD", refusal);
    }
    out->method = etcd_method_of_json(request->path);
    if (out->method == nullptr) {
        return refuse_path(request->path, refusal);
    }
    return view_is_text(request->method, "POST") || refuse_method("POST", refusal);
}
