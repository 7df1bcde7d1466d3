#include "net/http/sessions.h"

enum { NATIVE, ETCD, FRONTS };

void http_sessions_open(struct http_sessions *sessions,
                        const struct http_fronts *fronts,
                        int poll)
{
    void *const contexts[] = {[NATIVE] = fronts->context, [ETCD] = fronts->etcd_context};
    *sessions = (struct http_sessions){
        .items = {[NATIVE] = {fronts->handler}, [ETCD] = {fronts->etcd_handler}}};
    for (size_t i = 0; i < FRONTS && sessions->items[i].handler != nullptr; i++) {
        struct http_session *session = &sessions->items[i];
        session->state = session->handler->open(contexts[i], poll, &session->has_event);
    }
}

bool http_sessions_advance(struct http_sessions *sessions)
{
    bool has_more = false;
    for (size_t i = 0; i < FRONTS && sessions->items[i].handler != nullptr; i++) {
        struct http_session *session = &sessions->items[i];
        has_more |= session->handler->advance(session->state, session->has_event);
        session->has_event = false;
    }
    return has_more;
}

void http_sessions_close(struct http_sessions *sessions)
{
    for (size_t i = 0; i < FRONTS && sessions->items[i].handler != nullptr; i++) {
        sessions->items[i].handler->close(sessions->items[i].state);
    }
}

const struct http_session *http_sessions_choose(const struct http_sessions *sessions,
                                                const struct http_request *request)
{
    const bool is_native = !request->is_etcd_port ||
                           (!request->is_metrics_port &&
                            view_begins_with(request->path, view_of_text("/-/")) &&
                            !view_begins_with(request->path, view_of_text("/-/ui")));
    return &sessions->items[is_native ? NATIVE : ETCD];
}
