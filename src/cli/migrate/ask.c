/* SPDX-License-Identifier: Apache-2.0 */
/* Requests to the old server and to Pantera. A move takes hours and millions of requests, so unlike
 * cli_send these use the caller's arena, wait out short failures, and renew an expired session. */
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/limits.h"
#include "pantera/base/scan_report.h"
#include "src/cli/exchange.h"
#include "src/cli/migrate/migrate.h"

enum { RETRIES = 5, STALL_MS = 300000 };
#define ANSWER_BYTES MIB(1024) /* Artifactory lists a whole repository in one answer */

struct call {
    struct exchange exchange;
    struct arena *arena;
    char *bearer; /* the header with the session's token, or NULL */
    struct answer answer;
};

static void read_headers(struct exchange *exchange)
{
    struct call *c = container_of(exchange, struct call, exchange);
    const struct client_request *r = &exchange->request;

    c->answer.type = arena_strdup_or_null(c->arena, client_header(r, "content-type"));
    c->answer.link = arena_strdup_or_null(c->arena, client_header(r, "link"));
    c->answer.challenge = arena_strdup_or_null(c->arena, client_header(r, "www-authenticate"));
    c->answer.digest = arena_strdup_or_null(c->arena, client_header(r, "docker-content-digest"));
    c->answer.is_stale = client_header(r, "x-pantera-stale") != NULL;
}

/* Writes at most two headers, and an origin's. Copying or comparing a file must not count as a use of it. */
static void our_headers_add(struct arena *a, const struct question *q, const char **next)
{
    if (!q->is_push_probe && (!q->header || strcmp(q->header, SCAN_PURPOSE_HEADER) != 0))
        *next++ = "Pantera-Purpose: export";
    if (q->published_ms)
        *next++ = arena_printf(a, "X-Pantera-Artifact-Created: %lld", (long long)q->published_ms);
    if (q->import)
        import_origin_headers(q->import, a, next);
}

static void call_prepare(struct cli *cli, struct arena *a, const struct question *q, struct call *c)
{
    *c = (struct call){ .exchange = { .retries = RETRIES, .to = q->to, .read_headers = read_headers },
                        .arena = a };
    check(!q->ours || asprintf(&c->bearer, "Authorization: Bearer %s", cli->token) >= 0);
    size_t more = 0;
    while (q->more_headers && q->more_headers[more])
        more++;
    const char **headers = arena_alloc(a, (more + 5 + ORIGIN_HEADERS) * sizeof *headers), **next = headers;
    for (size_t i = 0; i < more; i++)
        *next++ = q->more_headers[i];
    *next++ = q->header ? q->header : "Accept: */*";
    *next++ = c->bearer ? c->bearer : q->authorization;
    if (q->ours)
        our_headers_add(a, q, next);
    buf_init(&c->exchange.body, ANSWER_BYTES);
    c->exchange.request =
        (struct client_request){ .method = q->method ? q->method : "GET",
                                 .url = q->url,
                                 .headers = headers,
                                 .body = q->body,
                                 .body_size = q->body_size,
                                 .stall_timeout_ms = STALL_MS,
                                 .follow_redirects = !q->method, /* credentials stay with their host */
                                 .ca_file = q->ours ? cli->ca : NULL };
}

static struct answer call_finish(struct call *c)
{
    struct exchange *exchange = &c->exchange;
    enum err e = exchange->err == OK ? buf_err(&exchange->body) : exchange->err;

    c->answer.status = e ? 0 : exchange->request.status;
    c->answer.size = e ? 0 : exchange->body.length;
    char *body = arena_alloc(c->arena, c->answer.size + 1);
    if (c->answer.size)
        memcpy(body, exchange->body.data, c->answer.size);
    c->answer.body = e ? arena_strdup(c->arena, why_text(&exchange->why, e)) : body;
    buf_free(&exchange->body);
    free(c->bearer);
    return c->answer;
}

static void questions_send(struct cli *cli, struct arena *a, const struct question *list, size_t count,
                           struct answer *ret)
{
    struct call calls[QUESTIONS_AT_ONCE];
    struct exchange *exchanges[QUESTIONS_AT_ONCE] = { 0 };

    check(count <= QUESTIONS_AT_ONCE);
    for (size_t i = 0; i < count; i++) {
        call_prepare(cli, a, &list[i], &calls[i]);
        exchanges[i] = &calls[i].exchange;
    }
    exchanges_run(cli, exchanges, count);
    for (size_t i = 0; i < count; i++)
        ret[i] = call_finish(&calls[i]);
}

void ask_together(struct cli *cli, struct arena *a, const struct question *list, size_t count,
                  struct answer *ret)
{
    bool is_renewed = false;

    questions_send(cli, a, list, count, ret);
    for (size_t i = 0; i < count; i++) { /* The session can expire between two requests of the list. */
        if (!list[i].ours || ret[i].status != 401)
            continue;
        if (!is_renewed && cli_sign_in(cli) != CLI_OK)
            return;
        is_renewed = true;
        questions_send(cli, a, &list[i], 1, &ret[i]);
    }
}

struct answer ask(struct cli *cli, struct arena *a, struct question q)
{
    struct answer r;

    ask_together(cli, a, &q, 1, &r);
    return r;
}

json_t *answer_json(struct arena *a, const struct answer *r)
{
    return r->status == 200 ? json_in(a, json_loadb(r->body, r->size, 0, NULL)) : NULL;
}

struct answer answer_unpacked(struct arena *a, struct answer r)
{
    struct why why = { "" };
    struct buf text;

    if (r.status != 200)
        return r;
    buf_init(&text, ANSWER_BYTES);
    if (archive_unpack(r.body, r.size, &text, &why))
        r = (struct answer){ .body = arena_strdup(a, why.text) };
    else
        r = (struct answer){ .status = 200,
                             .body = arena_strndup(a, text.data, text.length),
                             .size = text.length };
    buf_free(&text);
    return r;
}

const char *answer_error(struct arena *a, const struct answer *r)
{
    if (!r->status)
        return r->body;
    if (r->status == 200)
        return "the response is not the expected JSON; check the URL";
    const json_t *body = json_in(a, json_loadb(r->body, r->size, 0, NULL));
    const json_t *first = json_array_get(json_object_get(body, "errors"), 0);
    const char *message = json_get_text(first ? first : body, "message");
    return arena_printf(a, "HTTP %d%s%.300s", r->status, *message ? ": " : "", message);
}

static struct answer old_ask(struct migration *m, struct arena *a, const char *path)
{
    return ask(
        m->cli, a,
        (struct question){ .url = arena_printf(a, "%s%s", m->url, path), .authorization = m->authorization });
}

json_t *old_try(struct migration *m, struct arena *a, const char *path)
{
    struct answer r = old_ask(m, a, path);

    return answer_json(a, &r);
}

json_t *old_get(struct migration *m, struct arena *a, const char *path)
{
    struct answer r = old_ask(m, a, path);
    json_t *value = answer_json(a, &r);

    if (!value)
        migration_fail(
            m, "%s%s: %s%s", m->url, path, answer_error(a, &r),
            r.status == 401 || r.status == 403
                ? "; specify an administrator with --source-user, and put the password in PANTERA_SOURCE_PASS"
                : "");
    return value;
}

struct answer api_ask(struct cli *cli, struct arena *a, const char *method, const char *path, json_t *body)
{
    const char *text = body ? json_text(a, body) : NULL;

    return ask(cli, a,
               (struct question){ .method = method,
                                  .url = arena_printf(a, "%s/api/v1%s", cli->url, path),
                                  .header = "Content-Type: application/json",
                                  .ours = true,
                                  .body = text,
                                  .body_size = text ? strlen(text) : 0 });
}

json_t *api_get(struct cli *cli, struct arena *a, const char *path)
{
    struct answer r = api_ask(cli, a, NULL, path, NULL);
    json_t *value = answer_json(a, &r);

    if (!value)
        cli_say("%s/api/v1%s: %s", cli->url, path, answer_error(a, &r));
    return value;
}

void migration_fail(struct migration *m, const char *fmt, ...)
{
    char text[2048];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    cli_tame(text);
    if (!m->quiet)
        cli_say("%s", text);
    m->failed++;
}
