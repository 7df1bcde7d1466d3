/*
 * parse.c - infers from the bytes in civetweb's buffer whether it has parsed the whole head.
 * civetweb 1.15 splits a head in place:
 *
 *     GET /k HTTP/1.1 CR LF  Name: value CR LF  Name: value CR LF  CR LF
 *
 * It writes NUL over the byte after each part: over the colon, CR and LF of a field, and over
 * the last LF of the head. A head holds no other NUL, as civetweb rejects control characters.
 *
 * - civetweb silently stops at a line that does not begin like a field. The head is complete if
 *   and only if NUL NUL CR NUL follow the last field that it reports.
 * - civetweb accepts a bare LF as the end of a line, and any white space between the parts of
 *   the request line. The distances between the parts reveal both.
 * - One malformed form cannot be detected: other white space in place of the CR LF after the
 *   version.
 */
#include "net/http/parse.h"

#include "base/text.h"

#include <ctype.h>

// The fields that the server itself interprets. Only those from CONNECTION on may be repeated.
enum { HOST, CONTENT_LENGTH, TRANSFER_ENCODING, EXPECT, CONNECTION, UPGRADE, KNOWN };
static const char *const known_names[KNOWN] = {
    "Host", "Content-Length", "Transfer-Encoding", "Expect", "Connection", "Upgrade",
};

void parse_allow_tabs(void)
{
    // glibc's table of character classes starts at index -128.
    enum { FIRST = 128, CLASSES = 384 };
    static thread_local unsigned short classes[CLASSES];
    const unsigned short **table = __ctype_b_loc();
    if (((*table)['\t'] & _ISprint) != 0) {
        return;
    }
    memcpy(classes, *table - FIRST, sizeof(classes));
    classes[FIRST + '\t'] |= _ISprint;
    *table = classes + FIRST;
}

/* ---- the request line -------------------------------------------------------------- */

static size_t scheme_bytes(struct cs_view target)
{
    return text_starts_any_case(target, "http://")    ? strlen("http://")
           : text_starts_any_case(target, "https://") ? strlen("https://")
                                                      : 0;
}

bool parse_is_absolute(const char *target)
{
    return scheme_bytes(view_of_text(target)) > 0;
}

// The target is /PATH?QUERY, http://HOST/PATH?QUERY or *. civetweb finds no path in the last two.
static void split_target(const struct mg_request_info *info, struct http_request *request)
{
    request->path = view_of_text(info->local_uri_raw);
    request->query = view_of_text(info->query_string);
    if (info->request_uri[0] == '/' && info->local_uri_raw != nullptr) {
        return;
    }
    struct cs_view query = view_of_text(info->request_uri);
    struct cs_view path = {};
    (void)text_take_part(&query, '?', &path);
    size_t skipped = scheme_bytes(path);
    if (skipped > 0) {
        struct cs_view rest = view_of(path.data + skipped, path.bytes - skipped);
        (void)text_take_part(&rest, '/', &request->host);
        skipped += request->host.bytes;
        path = view_of(path.data + skipped, path.bytes - skipped);
    }
    if (info->local_uri_raw == nullptr) {
        request->path = path.bytes > 0 ? path : view_of_text("/");
        request->query = query;
    }
}

static const char *end_of(const char *text)
{
    return text + strlen(text);
}

// Whether single spaces separate method, target and version.
static bool has_plain_request_line(const struct mg_request_info *info)
{
    // civetweb has replaced the '?' before a query by NUL.
    const char *target_end =
        end_of(info->query_string != nullptr ? info->query_string : info->request_uri);
    return info->request_uri == end_of(info->request_method) + 1 &&
           info->http_version == target_end + strlen(" HTTP/");
}

/* ---- the fields -------------------------------------------------------------------- */

// Returns the size of the head, or 0 if civetweb has not parsed all of it.
static size_t measure_head(const struct mg_request_info *info)
{
    const char *end = end_of(info->http_version);
    for (int i = 0; i < info->num_headers; i++) {
        // CR LF leaves two NULs between lines. A bare LF leaves one; a proxy may have read it
        // as a part of the line.
        if (info->http_headers[i].name != end + 2) {
            return 0;
        }
        end = end_of(info->http_headers[i].value);
    }
    size_t bytes = (size_t)(end - info->request_method) + strlen("\r\n\r\n");
    // Without fields, civetweb writes NUL over all white space after the version.
    char last_cr = info->num_headers == 0 ? '\0' : '\r';
    bool is_complete = bytes <= PARSE_BUFFER_BYTES && end[1] == '\0' &&
                       end[2] == last_cr && end[3] == '\0';
    return is_complete ? bytes : 0;
}

static bool read_field(const struct mg_header *header,
                       struct http_field *out_field,
                       struct cs_view known[KNOWN],
                       struct refusal *refusal)
{
    struct cs_view name = view_of_text(header->name);
    const char *name_end = header->name + name.bytes;
    // civetweb reads "Content-Length : 5" as a length; other servers do not.
    if (header->value > name_end + 1 && name_end[1] == '\0') {
        return refuse_and_close(refusal, CS_MALFORMED,
                                "a header line has a space before its colon");
    }
    *out_field = (struct http_field){name, text_trim(view_of_text(header->value))};
    for (int i = 0; i < KNOWN; i++) {
        if (!text_equals_any_case(name, known_names[i])) {
            continue;
        }
        if (i < CONNECTION && known[i].data != nullptr) {
            return refuse_and_close(refusal, CS_MALFORMED, "the header %s is given twice",
                                    known_names[i]);
        }
        known[i] = out_field->value;
        break;
    }
    return true;
}

static bool list_has(struct cs_view list, const char *word)
{
    struct cs_view item = {};
    while (text_take_part(&list, ',', &item)) {
        if (text_equals_any_case(text_trim(item), word)) {
            return true;
        }
    }
    return false;
}

static bool wants_keep_alive(struct cs_view options, bool is_http_1_0)
{
    return !list_has(options, "close") &&
           (!is_http_1_0 || list_has(options, "keep-alive"));
}

static bool read_framing(const struct cs_view known[KNOWN],
                         struct framing *framing,
                         struct refusal *refusal)
{
    struct cs_view length = known[CONTENT_LENGTH];
    struct cs_view coding = known[TRANSFER_ENCODING];
    // This also catches a head that civetweb truncated after the request line, which
    // measure_head() misses if white space follows the version. With HTTP/1.0 such a head has no
    // Connection field, so the connection closes.
    if (known[HOST].data == nullptr && !framing->is_http_1_0) {
        return refuse_and_close(refusal, CS_MALFORMED,
                                "the header Host is missing: HTTP/1.1 requires it");
    }
    framing->is_chunked = coding.data != nullptr;
    if (framing->is_chunked && length.data != nullptr) {
        return refuse_and_close(
            refusal, CS_MALFORMED,
            "the request has both Content-Length and Transfer-Encoding");
    }
    if (framing->is_chunked &&
        (framing->is_http_1_0 || !text_equals_any_case(coding, "chunked"))) {
        return refuse_and_close(
            refusal, CS_MALFORMED,
            "unsupported Transfer-Encoding: only chunked is supported, with HTTP/1.1");
    }
    if (length.data != nullptr && (!text_parse_u64(length, &framing->content_bytes) ||
                                   framing->content_bytes > INT64_MAX)) {
        return refuse_and_close(refusal, CS_MALFORMED, "Content-Length is not a number");
    }
    if (known[EXPECT].data != nullptr && !framing->is_http_1_0) {
        if (!text_equals_any_case(known[EXPECT], "100-continue")) {
            return refuse_and_close(refusal, CS_MALFORMED,
                                    "unsupported Expect: only 100-continue is supported");
        }
        framing->expects_continue = framing->is_chunked || framing->content_bytes > 0;
    }
    return true;
}

static bool
refuse_large(const struct mg_request_info *info, size_t bytes, struct refusal *refusal)
{
    size_t target_bytes =
        (size_t)(info->http_version - info->request_uri) - strlen(" HTTP/");
    bool is_target = target_bytes > bytes / 2;
    refusal->limit = HTTP_HEAD_BYTES_MAX;
    refusal->actual = bytes;
    return refuse(refusal, is_target ? CS_KEY_TOO_LONG : CS_HEAD_TOO_LARGE,
                  "the request head has %zu bytes, more than the limit of %d%s", bytes,
                  HTTP_HEAD_BYTES_MAX,
                  is_target ? ": its path and query are too long" : "");
}

static bool check_request_line(const struct parser *parser,
                               const struct mg_request_info *info,
                               struct refusal *refusal)
{
    // civetweb skips white space before the method, but reads the body from after the first empty
    // line in its buffer, even if that line precedes the method.
    if (info->request_method != parser->base) {
        return refuse_and_close(refusal, CS_MALFORMED,
                                "the request does not begin with its method");
    }
    // civetweb refuses these itself only up to 1.16.
    for (const char *at = info->request_uri; at < info->http_version; at++) {
        if ((unsigned char)*at > 127) {
            return refuse_and_close(
                refusal, CS_MALFORMED,
                "the target is malformed: write bytes outside ASCII as %%XX");
        }
    }
    return has_plain_request_line(info) ||
           refuse_and_close(refusal, CS_MALFORMED,
                            "the request line is malformed: separate method, target and "
                            "version by single spaces");
}

bool parse_head(struct parser *parser,
                const struct mg_request_info *info,
                struct http_request *request,
                struct framing *out_framing,
                struct refusal *refusal)
{
    struct cs_view known[KNOWN] = {};
    *out_framing =
        (struct framing){.is_http_1_0 = strcmp(info->http_version, "1.0") == 0};
    request->method = view_of_text(info->request_method);
    request->is_head = view_is_text(request->method, "HEAD");
    request->fields = parser->fields;
    request->field_count = 0;
    split_target(info, request);
    if (info->num_headers >= MG_MAX_HEADERS) {
        refusal->limit = refusal->actual = MG_MAX_HEADERS - 1;
        refusal->is_more_than_actual = true;
        return refuse_and_close(refusal, CS_HEAD_TOO_LARGE,
                                "the request has more than %d header fields",
                                MG_MAX_HEADERS - 1);
    }
    if (!check_request_line(parser, info, refusal)) {
        return false;
    }
    size_t bytes = measure_head(info);
    if (bytes == 0) {
        return refuse_and_close(
            refusal, CS_MALFORMED,
            "a header line is malformed: expected \"Name: value\" and CR LF");
    }
    for (int i = 0; i < info->num_headers; i++) {
        if (!read_field(&info->http_headers[i], &parser->fields[i], known, refusal)) {
            return false;
        }
        request->field_count++;
    }
    if (!read_framing(known, out_framing, refusal)) {
        return false;
    }
    if (bytes > HTTP_HEAD_BYTES_MAX) {
        return refuse_large(info, bytes, refusal);
    }
    out_framing->head_bytes = bytes;
    out_framing->is_keep_alive =
        wants_keep_alive(known[CONNECTION], out_framing->is_http_1_0);
    out_framing->offers_upgrade = known[UPGRADE].data != nullptr;
    return true;
}
