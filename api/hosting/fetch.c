/* SPDX-License-Identifier: Apache-2.0 */
/* A flow's GET requests for manifests and for the challenges of domains.
 *
 *     flow_await -> fetch_start -> on_data -> on_done -> flow_resume */
#include <string.h>

#include "api/hosting/hosting.h"
#include "pantera/base/buf.h"

enum { CHALLENGE_BYTES_KEPT = 2048, JSON_BYTES_KEPT = 256 * 1024 };
enum { TIMEOUT_MS = 30000, CONNECT_TIMEOUT_MS = 5000, HEADERS_MAX = 4 };

struct fetch {
    struct client_request http;
    struct flow_result *result;
    const char *headers[HEADERS_MAX + 1];
    bool wants_json;
    struct buf body;
};

static bool on_data(struct client_request *http, const void *data, size_t size)
{
    struct fetch *fetch = container_of(http, struct fetch, http);
    size_t room = (fetch->wants_json ? JSON_BYTES_KEPT : CHALLENGE_BYTES_KEPT) - fetch->body.length;

    buf_add(&fetch->body, data, size < room ? size : room);
    return true;
}

static json_t *response_of(const struct fetch *fetch)
{
    const char *body = fetch->body.length ? fetch->body.data : "";
    const char *digest = client_header(&fetch->http, "docker-content-digest");

    if (!fetch->wants_json)
        return json_pack("{s:i, s:o}", "status", fetch->http.status, "body",
                         json_text_foreign(body, fetch->body.length));
    return json_pack("{s:i, s:o*, s:o*}", "status", fetch->http.status, "json",
                     json_read_foreign(body, fetch->body.length, 0, NULL), "digest",
                     digest ? json_text_foreign(digest, strlen(digest)) : NULL);
}

static void on_done(struct client_request *http)
{
    struct fetch *fetch = container_of(http, struct fetch, http);
    struct flow_result *result = fetch->result;
    struct why refusal;

    if (http->err == OK) {
        result->value = response_of(fetch);
    } else {
        result->err = fail(&result->why, ERR_UPSTREAM, "%s",
                           http->err == ERR_FORBIDDEN ? client_refusal(http, &refusal)
                                                      : why_text(&http->why, http->err));
    }
    buf_free(&fetch->body);
    flow_resume(result);
}

static void fetch_start(struct flow_result *result, const void *arg)
{
    const struct client_request *order = arg;
    struct arena *a = &result->flow->arena;
    struct fetch *fetch = arena_alloc(a, sizeof *fetch);

    for (unsigned i = 0; order->headers && order->headers[i]; i++) {
        check(i < HEADERS_MAX);
        fetch->headers[i] = arena_strdup(a, order->headers[i]);
    }
    fetch->result = result;
    fetch->wants_json = order->direct; /* Only requests to the registry are direct. */
    buf_init(&fetch->body, JSON_BYTES_KEPT + 1);
    fetch->http = (struct client_request){ .method = "GET",
                                           .url = arena_strdup(a, order->url),
                                           .headers = fetch->headers,
                                           .guard = order->guard,
                                           .skips_verification = order->skips_verification,
                                           .direct = order->direct,
                                           .follow_redirects = order->follow_redirects,
                                           .connect_timeout_ms = CONNECT_TIMEOUT_MS,
                                           .total_timeout_ms = TIMEOUT_MS,
                                           .on_data = on_data,
                                           .on_done = on_done };
    fetch->http.err = client_submit(result->flow->worker->client, &fetch->http, &fetch->http.why);
    if (fetch->http.err != OK)
        on_done(&fetch->http);
}

json_t *fetch_from_registry(struct flow *f, const char *url, const char *const *headers)
{
    struct client_request order = {
        .url = url, .headers = headers, .direct = true, .follow_redirects = true
    };

    return flow_await(f, url, fetch_start, &order);
}

json_t *fetch_challenge(struct flow *f, const char *url)
{
    struct client_request order = { .url = url,
                                    .guard = client_guard_of(NEAR_NONE),
                                    .skips_verification = true };

    return flow_await(f, url, fetch_start, &order);
}
