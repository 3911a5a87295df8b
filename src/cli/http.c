/* SPDX-License-Identifier: Apache-2.0 */
/* HTTP requests of the command line, one at a time on its own loop. Turns error responses into
 * messages and exit codes, and reads lists page by page. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/buf.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "src/cli/exchange.h"

enum { DOWNLOAD_RETRIES = 3 }; /* for files from other servers */

struct call {
    struct exchange exchange;
    struct cli_request *asked;
    struct cli *cli;
};

/* A header that is not percent-encoded stays as it is. NULL for NULL. */
static const char *header_decoded(struct arena *a, const char *value)
{
    size_t length;
    if (!value)
        return NULL;
    char *text = arena_strdup(a, value);
    return percent_decode(value, strlen(value), text, &length) ? arena_strndup(a, text, length)
                                                               : arena_strdup(a, value);
}

static void read_headers(struct exchange *exchange)
{
    struct call *c = container_of(exchange, struct call, exchange);
    const struct client_request *r = &exchange->request;
    struct arena *a = &c->cli->arena;
    const char *location = client_header(r, "location"), *etag = client_header(r, "etag"), *warning;
    c->asked->location = location ? arena_strdup(a, location) : NULL;
    c->asked->etag = etag ? arena_strdup(a, etag) : NULL;
    c->asked->source = header_decoded(a, client_header(r, "pantera-source"));
    for (size_t at = 0; (warning = client_header_next(r, "pantera-warning", &at));)
        json_array_append_new(c->asked->warnings, json_string(header_decoded(a, warning)));
}

static size_t read_body(struct client_request *r, void *ret, size_t size, bool *ret_later)
{
    struct cli_request *asked = container_of(r, struct call, exchange.request)->asked;
    size_t n = fread(ret, 1, size, asked->from);
    if (asked->on_sent)
        asked->on_sent(asked, n);
    if (ferror(asked->from)) /* or the server would store a part as the whole file */
        client_cancel(r);
    return n;
}

static const char *basic_of(struct cli *cli)
{
    const char *user = cli->user ? cli->user : CLI_DEFAULT_USER;
    const char *pair = arena_printf(&cli->arena, "%s:%s", user, cli->pass);
    return base64_encode(&cli->arena, pair, strlen(pair));
}

static const char *authorization_of(struct cli *cli)
{
    if (cli->token)
        return arena_printf(&cli->arena, "Authorization: Bearer %s", cli->token);
    return cli->direct && cli->pass ? arena_printf(&cli->arena, "Authorization: Basic %s", basic_of(cli))
                                    : NULL;
}

static const char *const *request_headers(struct cli *cli, const struct cli_request *r)
{
    const char **headers = arena_alloc(&cli->arena, (CLI_HEADERS + 6) * sizeof *headers), **next = headers;
    *next++ = r->from ? "Content-Type: application/octet-stream" : "Content-Type: application/json";
    for (size_t i = 0; i < CLI_HEADERS; i++)
        if (r->headers[i])
            *next++ = r->headers[i];
    if (!r->url)
        *next++ = "Prefer: handling=strict";
    if (cli->only_creates && strcmp(r->method, "PUT") == 0)
        *next++ = "If-None-Match: *";
    if (!r->url && cli->request_id)
        *next++ = arena_printf(&cli->arena, "X-Request-Id: %s", cli->request_id);
    if (!r->url)
        *next = authorization_of(cli);
    return headers;
}

/* Servers and proxies drop the segments "", "." and "..", so such a name would lead to another object. */
static bool path_is_exact(struct cli *cli, const char *path)
{
    const char *segments = arena_printf(&cli->arena, "%.*s/", (int)strcspn(path, "?"), path);
    return !strstr(segments, "//") && !strstr(segments, "/./") && !strstr(segments, "/../");
}

json_t *cli_send(struct cli *cli, struct cli_request *r)
{
    struct call c = { .exchange = { .retries = r->url && r->to ? DOWNLOAD_RETRIES : 0,
                                    .to = r->to,
                                    .read_headers = read_headers },
                      .asked = r,
                      .cli = cli };
    struct buf *body = &c.exchange.body;
    struct why why = { "" };
    r->warnings = json_in(&cli->arena, json_array());
    if (!r->url && (r->precedes_change || strcmp(r->method, "GET") != 0) && !path_is_exact(cli, r->path)) {
        r->status = 400;
        return json_pack("{s:s}", "message", "a name or path segment cannot be empty, '.' or '..'");
    }
    /* The first releases would carry out a dry run for real. */
    if (!r->url && strstr(r->path, "dry_run=true") && !cli_server_is_supported(cli)) {
        r->status = 400;
        return json_pack("{s:s}", "message", "the dry run was not sent");
    }
    buf_init(body, MIB(16));
    c.exchange.request = (struct client_request){
        .method = r->method,
        .url = r->url ? r->url : arena_printf(&cli->arena, "%s/api/v1%s", cli->url, r->path),
        .headers = request_headers(cli, r),
        .body = r->text,
        .body_size = r->text ? strlen(r->text) : 0,
        .read_body = r->from ? read_body : NULL,
        .body_length = -1,
        .follow_redirects = r->to != NULL, /* libcurl keeps the credentials from other hosts */
        .ca_file = r->url ? NULL : cli->ca,
        .total_timeout_ms = r->from || r->to ? 0 : 30000,
    };
    enum err e = exchange_run(cli, &c.exchange, &why);
    int status = c.exchange.request.status;
    if (!e && r->to && status > 200 && status <= 299)
        e = fail(&why, ERR_UPSTREAM, "the server returned HTTP %d instead of the file", status);
    if (!e && r->to && (fflush(r->to) || ferror(r->to)))
        e = fail(&why, ERR_IO, "cannot write the download; is the disk full?");
    if (e && !cli->restoring)
        cli_say("%s: %s", r->url ? r->url : cli->url, why_text(&why, e));
    json_t *answer = e ? NULL : json_loadb(body->data ? body->data : "", body->length, 0, NULL);
    r->status = e ? 0 : status;
    cli->was_answered = e == OK;
    if (!r->url && r->status == 200 && body->length && *(const char *)body->data == '<') {
        cli_say("%s returned a web page instead of a management API response; use the URL of the web console",
                cli->url);
        r->status = 0;
    }
    json_array_extend(r->warnings, json_object_get(answer, "warnings"));
    json_array_append(r->warnings, json_object_get(answer, "warning"));
    if (!r->url && !r->quiet)
        cli_warn(cli, r->warnings);
    buf_free(body);
    return answer;
}

/* Takes body. */
static json_t *send_json(struct cli *cli, struct cli_request *r, json_t *body)
{
    char *text = body ? json_dumps(body, JSON_COMPACT) : NULL;
    r->text = text;
    json_t *answer = cli_send(cli, r);
    r->text = NULL;
    free(text);
    json_decref(body);
    return answer;
}

json_t *cli_call(struct cli *cli, const char *method, const char *path, json_t *body, int *ret_status)
{
    struct cli_request r = { .method = method, .path = path };
    json_t *answer = send_json(cli, &r, body);
    *ret_status = r.status;
    return answer;
}

int cli_exit_code(int status)
{
    if (status >= 200 && status <= 299)
        return CLI_OK;
    if (!status || status == 503)
        return CLI_UNAVAILABLE;
    if (status == 401)
        return CLI_SIGN_IN;
    return status == 404 ? CLI_NOT_FOUND : CLI_FAILED;
}

/* The API's errors have a message, so something else has answered, such as the repository port. */
static void address_advise(struct cli *cli)
{
    const char *given = cli->url;
    if (cli_find_api(cli) == CLI_OK && strcmp(cli->url, given) != 0)
        cli_say("%s is not the management API: set --url or PANTERA_URL to %s", given, cli->url);
    cli->url = given;
}

int cli_report(struct cli *cli, const struct cli_request *r, const json_t *answer)
{
    int status = r->status;
    if (status >= 200 && status <= 299)
        return CLI_OK;
    const char *message = json_string_value(json_object_get(answer, "message"));
    if (status && !(cli->restoring && (status == 401 || status == 503)))
        cli_say("%s (%d)%s", message ? message : "request rejected", status,
                status == 401 && cli->token ? "; try `pantera login`" : "");
    if (status == 412 && cli->only_creates)
        cli_say("It already exists. To change it, use `put` instead of `create`.");
    if (!r->url && !message && status >= 400 && status <= 405)
        address_advise(cli);
    else if (!r->url && (status == 400 || status == 404 || status == 405))
        (void)cli_server_is_supported(cli); /* An old server lacks routes and keys. */
    return cli_exit_code(status);
}

json_t *cli_must(struct cli *cli, const char *method, const char *path, json_t *body, int *ret_exit)
{
    struct cli_request r = { .method = method, .path = path };
    json_t *answer = send_json(cli, &r, body);
    if ((*ret_exit = cli_report(cli, &r, answer)) == CLI_OK)
        return answer ? answer : json_null();
    json_decref(answer);
    return NULL;
}

int cli_transfer(struct cli *cli, struct cli_request r)
{
    cli->result = json_in(&cli->arena, cli_send(cli, &r));
    return cli_report(cli, &r, cli->result);
}

void cli_warn(struct cli *cli, const json_t *warnings)
{
    size_t i;
    const json_t *warning;
    if (!cli->warned)
        cli->warned = json_in(&cli->arena, json_object());
    json_array_foreach (warnings, i, warning) {
        if (!json_is_string(warning) || json_object_get(cli->warned, json_string_value(warning)))
            continue;
        char *text = arena_strdup(&cli->arena, json_string_value(warning));
        json_object_set_new(cli->warned, text, json_true());
        cli_tame(text);
        cli_say("warning: %s", text);
    }
}

int cli_do(struct cli *cli, const char *method, const char *path, json_t *body)
{
    int code;
    cli->result = json_in(&cli->arena, cli_must(cli, method, path, body, &code));
    return code;
}

const char *cli_escape(struct cli *cli, const char *segment)
{
    static const char plain[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~";
    char *out = arena_alloc(&cli->arena, strlen(segment) * 3 + 1), *at = out;
    for (; *segment; segment++)
        if (strchr(plain, *segment))
            *at++ = *segment;
        else
            at += snprintf(at, 4, "%%%02X", (unsigned char)*segment);
    return out;
}

const char *cli_path(struct cli *cli, const char *collection, const char *name, const char *rest)
{
    return arena_printf(&cli->arena, "/%s/%s%s", collection, cli_escape(cli, name), rest);
}

const char *cli_query(struct cli *cli, const char *path, const char *const names[])
{
    struct strbuf url = strbuf_in(&cli->arena);

    strbuf_puts(&url, path);
    for (; *names; names++) {
        char *parameter = arena_strdup(&cli->arena, *names);
        const char *option = strsep(&parameter, "="), *value = cli_option(cli, option);
        if (value)
            strbuf_printf(&url, "%c%s=%s", strchr(url.text, '?') ? '&' : '?', parameter ? parameter : option,
                          cli_escape(cli, value));
    }
    return url.text;
}

void cli_page_say(const json_t *page)
{
    json_int_t number = json_integer_value(json_object_get(page, "page"));
    json_int_t total = json_integer_value(json_object_get(page, "total"));
    size_t shown = json_array_size(json_object_get(page, "items"));
    const char *at_least = json_is_false(json_object_get(page, "total_exact")) ? "at least " : "";
    if (json_is_true(json_object_get(page, "hasMore")))
        cli_say("Showing %zu of %s%lld entries. Use `--page %lld` for the next page.", shown, at_least, total,
                number + 1);
    else if (number && shown)
        cli_say("Showing the last %zu of %lld entries.", shown, total);
    else if (number)
        cli_say("This page is empty; there are %lld entries. The first page is `--page 0`.", total);
}

json_t *cli_pages(struct cli *cli, const char *path, int *ret_exit)
{
    json_t *items = json_array();
    bool all = !cli_option(cli, "page") && !cli_option(cli, "size");
    for (int page = 0;; page++) {
        const char *url = path;
        if (all)
            url =
                arena_printf(&cli->arena, "%s%cpage=%d&size=100", path, strchr(path, '?') ? '&' : '?', page);
        json_t *answer = cli_must(cli, "GET", url, NULL, ret_exit);
        if (!answer) {
            json_decref(items);
            return NULL;
        }
        json_array_extend(items, json_object_get(answer, "items"));
        if (!all) /* With --json too, because that array does not tell whether there is more. */
            cli_page_say(answer);
        bool more = json_is_true(json_object_get(answer, "hasMore"));
        json_decref(answer);
        if (!all || !more)
            return items;
    }
}

int cli_pages_show(struct cli *cli, const char *path, const char *const columns[])
{
    static const char *const names[] = { "search", "page", "size", NULL };
    int code;
    json_t *rows = cli_pages(cli, cli_query(cli, path, names), &code);
    return rows ? cli_show(cli, rows, columns) : code;
}
