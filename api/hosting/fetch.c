/* SPDX-License-Identifier: Apache-2.0 */
/* A flow's GET requests for manifests and for the challenges of domains. */
#include <string.h>

#include "api/hosting/hosting.h"

enum { BODY_BYTES_KEPT = 2048, TIMEOUT_MS = 30000, CONNECT_TIMEOUT_MS = 5000, HEADERS_MAX = 4 };

struct fetch {
    struct client_request http;
    struct flow_result *result;
    const char *headers[HEADERS_MAX + 1];
    char body[BODY_BYTES_KEPT];
    size_t size;
};

static bool on_data(struct client_request *http, const void *data, size_t size)
{
    struct fetch *fetch = container_of(http, struct fetch, http);
    size_t room = sizeof fetch->body - fetch->size, kept = size < room ? size : room;

    memcpy(fetch->body + fetch->size, data, kept);
    fetch->size += kept;
    return true;
}

static void on_done(struct client_request *http)
{
    struct fetch *fetch = container_of(http, struct fetch, http);
    struct flow_result *result = fetch->result;
    struct why refusal;

    if (http->err == OK) {
        const char *digest = client_header(http, "docker-content-digest");
        result->value = json_pack("{s:i, s:o, s:o}", "status", http->status, "body",
                                  json_text_foreign(fetch->body, fetch->size), "digest",
                                  json_text_foreign(digest ? digest : "", digest ? strlen(digest) : 0));
    } else {
        result->err = fail(&result->why, ERR_UPSTREAM, "%s",
                           http->err == ERR_FORBIDDEN ? client_refusal(http, &refusal)
                                                      : why_text(&http->why, http->err));
    }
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
    fetch->http = (struct client_request){ .method = "GET",
                                           .url = arena_strdup(a, order->url),
                                           .headers = fetch->headers,
                                           .guard = order->guard,
                                           .skips_verification = order->skips_verification,
                                           .direct = order->direct,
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
    struct client_request order = { .url = url, .headers = headers, .direct = true };

    return flow_await(f, url, fetch_start, &order);
}

json_t *fetch_challenge(struct flow *f, const char *url)
{
    struct client_request order = { .url = url,
                                    .guard = client_guard_of(NEAR_NONE),
                                    .skips_verification = true };

    return flow_await(f, url, fetch_start, &order);
}
