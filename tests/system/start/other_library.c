/*
 * other_library.c - preloaded, it makes civetweb and libzmq act as other versions might.
 * Both report a later version. The variable CHANGE names a further difference.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): RTLD_NEXT
#include <civetweb.h>
#include <dlfcn.h>
#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <zmq.h>

#define NEXT(name) (__extension__(__typeof__(&(name))) dlsym(RTLD_NEXT, #name))

enum { OPTIONS_MAX = 64, NEW_MEMBER_BYTES = 48 };

static const char *variable(const char *name)
{
    return getenv(name); // NOLINT(concurrency-mt-unsafe): the node sets none
}

static bool is(const char *change)
{
    const char *chosen = variable("CHANGE");
    return chosen != NULL && strcmp(chosen, change) == 0;
}

/* ---- civetweb ---- */

const char *mg_version(void)
{
    return "1.99";
}

// The library gives the option OPTION the value VALUE, whatever the program asks for.
static void copy_options(const char **options, const char **out)
{
    const char *forced = variable("OPTION");
    size_t count = 0;
    for (; options[count] != NULL; count += 2) {
        bool is_forced = forced != NULL && strcmp(options[count], forced) == 0;
        out[count] = is_forced && is("unknown-option") ? "unknown" : options[count];
        out[count + 1] = is_forced ? variable("VALUE") : options[count + 1];
    }
    out[count] = NULL;
}

static struct mg_callbacks given;

// Rejects an encoded line break, and passes bytes outside ASCII, for which ^ stands.
static int judge_target(struct mg_connection *conn)
{
    char *target = (char *)NEXT(mg_get_request_info)(conn)->request_uri;
    char *other = strchr(target, '^');
    if (other != NULL) {
        *other = '\x80';
    }
    if (strcasestr(target, "%0a") == NULL) {
        return given.begin_request(conn);
    }
    (void)given.http_error(conn, 400, "Invalid URI");
    return 400;
}

struct mg_context *
mg_start(const struct mg_callbacks *callbacks, void *user_data, const char **options)
{
    const char *changed[OPTIONS_MAX];
    struct mg_callbacks own = *callbacks;
    given = own;
    copy_options(options, changed);
    own.begin_request = is("other-targets") ? judge_target : own.begin_request;
    own.begin_request = is("no-begin_request") ? NULL : own.begin_request;
    own.http_error = is("no-http_error") ? NULL : own.http_error;
    own.connection_close = is("no-connection_close") ? NULL : own.connection_close;
    if (is("callback-inserted")) {
        const size_t at = offsetof(struct mg_callbacks, connection_closed);
        memcpy((char *)&own + at, (const char *)callbacks + at + sizeof(void *),
               sizeof own - at);
    }
    static const struct mg_callbacks NONE;
    if (is("more-callbacks") && memcmp(&callbacks[1], &NONE, sizeof NONE) != 0) {
        abort();
    }
    return NEXT(mg_start)(&own, user_data, changed);
}

static void insert_member(char *info, size_t at, size_t bytes)
{
    memmove(info + at + bytes, info + at, sizeof(struct mg_request_info) - at);
    memset(info + at, 'x', bytes);
}

const struct mg_request_info *mg_get_request_info(const struct mg_connection *conn)
{
    static _Thread_local struct mg_request_info copy[2];
    copy[0] = *NEXT(mg_get_request_info)(conn);
    if (is("member-before-fields")) {
        insert_member((char *)copy, offsetof(struct mg_request_info, content_length),
                      NEW_MEMBER_BYTES);
    } else if (is("member-before-version")) {
        insert_member((char *)copy, offsetof(struct mg_request_info, http_version),
                      sizeof(void *));
    } else if (is("member-in-field")) {
        insert_member((char *)copy,
                      offsetof(struct mg_request_info, http_headers[0].value),
                      sizeof(void *));
    } else if (is("fewer-fields") && copy->num_headers > MG_MAX_HEADERS / 2) {
        copy->num_headers = MG_MAX_HEADERS / 2;
    } else if (is("cleaned-path")) {
        bool is_same = copy->local_uri_raw == NULL || copy->local_uri == NULL ||
                       strcmp(copy->local_uri, copy->local_uri_raw) == 0;
        copy->local_uri_raw = is_same ? copy->local_uri_raw : copy->local_uri;
    } else if (is("fewer-nuls") && copy->num_headers > 0) {
        char *value = (char *)copy->http_headers[copy->num_headers - 1].value;
        value[strlen(value) + 1] = '\n';
    }
    return copy;
}

/*
 * A copy of civetweb imports this in place of recv(). It replaces the text FROM by TO in each head,
 * as a parser would that is more lenient or stricter. A ~ in FROM stands for a NUL.
 */
ssize_t edit(int descriptor, char *out, size_t bytes, int flags);

ssize_t edit(int descriptor, char *out, size_t bytes, int flags)
{
    ssize_t got = recv(descriptor, out, bytes, flags);
    const char *to = variable("TO");
    char from[64];
    size_t from_bytes = (size_t)snprintf(from, sizeof from, "%s", variable("FROM"));
    from[strcspn(from, "~")] = '\0';
    char *at = got > 0 ? memmem(out, (size_t)got, from, from_bytes) : NULL;
    if (at == NULL || to == NULL) {
        return got;
    }
    memmove(at + strlen(to), at + from_bytes, (size_t)(out + got - at) - from_bytes);
    (void)mempcpy(at, to, strlen(to));
    return got + (ssize_t)strlen(to) - (ssize_t)from_bytes;
}

/* ---- libzmq ---- */

void zmq_version(int *major, int *minor, int *patch)
{
    *major = 4;
    *minor = 99;
    *patch = 0;
}

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
int zmq_ctx_set(void *context, int option, int value)
{
    errno = EINVAL;
    return is("no-zero-copy-option") && option == 10
               ? -1
               : NEXT(zmq_ctx_set)(context, option, value);
}

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
int zmq_setsockopt(void *socket, int option, const void *value, size_t bytes)
{
    errno = EINVAL;
    return is("no-domain-option") && option == 93
               ? -1
               : NEXT(zmq_setsockopt)(socket, option, value, bytes);
}

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
int zmq_msg_get(const zmq_msg_t *message, int property)
{
    return is("no-source") && property == ZMQ_SRCFD
               ? -1
               : NEXT(zmq_msg_get)(message, property);
}

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
int epoll_ctl(int poll, int operation, int descriptor, struct epoll_event *event)
{
    int domain = 0;
    socklen_t bytes = sizeof domain;
    struct epoll_event own = event == NULL ? (struct epoll_event){0} : *event;
    if (is("edge-triggered") &&
        getsockopt(descriptor, SOL_SOCKET, SO_DOMAIN, &domain, &bytes) == 0) {
        own.events |= EPOLLET;
    }
    return NEXT(epoll_ctl)(poll, operation, descriptor, &own);
}
