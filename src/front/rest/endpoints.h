/*
 * endpoints.h - one function for each kind of request; the prefix names its file. Each returns
 *
 *   HTTP_STEP_DONE     after filling in exchange->reply,
 *   HTTP_STEP_FAILED   after setting exchange->refusal, or
 *   HTTP_STEP_LATER    while it waits. It then runs again from its start (serve_call()).
 *
 * Thread: a worker.
 */
#ifndef CONSENS_FRONT_REST_ENDPOINTS_H
#define CONSENS_FRONT_REST_ENDPOINTS_H

#include "front/rest/serve.h"

enum http_step read_serve_key(struct exchange *exchange);
enum http_step read_serve_waiters(struct exchange *exchange);
enum http_step read_serve_list(struct exchange *exchange);
enum http_step write_serve(struct exchange *exchange);
enum http_step txn_serve(struct exchange *exchange);
enum http_step undo_serve(struct exchange *exchange);
enum http_step watch_serve(struct exchange *exchange);
enum http_step json_form_serve(struct exchange *exchange);
enum http_step call_serve(struct exchange *exchange);

/* As serve_call(), but they label the reply, and fail also if the response is an error. */
enum http_step read_call(struct exchange *exchange,
                         struct request *request,
                         struct response *out_response);
enum http_step write_call(struct exchange *exchange,
                          struct request *request,
                          struct response *out_response);

enum http_step admin_serve_status(struct exchange *exchange);
enum http_step admin_serve_live(struct exchange *exchange);
enum http_step admin_serve_ready(struct exchange *exchange);
enum http_step admin_serve_version(struct exchange *exchange);
enum http_step admin_serve_limits(struct exchange *exchange);
enum http_step admin_serve_report(struct exchange *exchange);
enum http_step admin_serve_leader(struct exchange *exchange);
enum http_step admin_serve_member(struct exchange *exchange);
enum http_step metrics_serve(struct exchange *exchange);

/* Whether a person has opened `/` in a browser, as opposed to a program that lists all keys. */
bool ui_is_entry(const struct exchange *exchange);
/* True for the web page's files and the redirects to it. It needs no route yet. */
bool ui_is_page(const struct exchange *exchange);
enum http_step ui_serve_redirect(struct exchange *exchange);
enum http_step ui_serve_asset(struct exchange *exchange);

// Enough for the longest prefixes, with every byte as a JSON escape.
enum { TOKENS_BODY_BYTES_MAX = 8 * LIMIT_USER_GRANTS * LIMIT_USER_PREFIX_BYTES };
enum http_step tokens_serve_add(struct exchange *exchange);
enum http_step tokens_serve_change(struct exchange *exchange);

/* Replies with the first part of the snapshot. */
enum http_step backup_serve(struct exchange *exchange);
/* Fetches the next part. It fails if the snapshot is no longer available. */
enum http_step backup_read_more(struct exchange *exchange, struct cs_view *out_part);
/* Call after every request. */
void backup_finish(struct exchange *exchange);

#endif
