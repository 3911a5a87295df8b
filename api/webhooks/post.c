/* SPDX-License-Identifier: Apache-2.0 */
/* Signs an event and sends it, as the Standard Webhooks specification says. The rules for the addresses of
 * upstreams hold for each connection, and redirects are not followed. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/webhooks/webhooks.h"
#include "pantera/base/clock.h"
#include "pantera/base/ids.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/url_mask.h"

#define SECRET_PREFIX "whsec_"
enum { KEY_BYTES_MIN = 24, KEY_BYTES = 32, KEY_BYTES_MAX = 64 };
enum { ANSWER_MS = 20000, PROBE_MS = 3000, ANSWER_MAX = 64 * 1024, PAUSE_MAX_MS = 3600 * 1000 };

/* --- secrets and signatures --- */

char *webhook_secret_new(struct arena *a)
{
    unsigned char key[KEY_BYTES];

    random_bytes(key, sizeof key);
    return arena_printf(a, SECRET_PREFIX "%s", base64_encode(a, key, sizeof key));
}

const void *webhook_secret_key(struct arena *a, const char *secret, size_t *ret_size)
{
    if (strncmp(secret, SECRET_PREFIX, strlen(SECRET_PREFIX)) != 0)
        return NULL;
    secret += strlen(SECRET_PREFIX);
    const void *key = base64_decode(a, secret, strlen(secret), ret_size);
    return key && *ret_size >= KEY_BYTES_MIN && *ret_size <= KEY_BYTES_MAX ? key : NULL;
}

/* "v1,BASE64". NULL: this cluster's key does not open the secret. */
static const char *signature_of(struct worker *w, struct arena *a, const struct webhook *hook,
                                const char *sealed, const char *content)
{
    unsigned char mac[32];
    void *secret;
    size_t size;

    if (unseal(a, cluster_seal_key(w->cluster), webhook_aad(a, hook->id), sealed, &secret, &size, NULL))
        return NULL;
    const void *key = webhook_secret_key(a, arena_strndup(a, secret, size), &size);
    if (!key)
        return NULL;
    hmac_sha256(key, size, content, strlen(content), mac);
    return arena_printf(a, "v1,%s", base64_encode(a, mac, sizeof mac));
}

/* --- the answer --- */

/* Reading a short body keeps the connection for the next event. */
static bool on_data(struct client_request *r, const void *data, size_t size)
{
    struct post *p = container_of(r, struct post, request);
    const unsigned char *bytes = data;

    for (size_t i = 0; i < size && p->received + i < sizeof p->reason - 1; i++)
        p->reason[p->received + i] = (char)(bytes[i] >= ' ' && bytes[i] <= '~' ? bytes[i] : ' ');
    if ((p->received += size) > ANSWER_MAX)
        client_cancel(r);
    return true;
}

static void failure_note(struct post *p, enum err e, const struct why *why)
{
    p->forbidden = e == ERR_FORBIDDEN;
    if (p->forbidden)
        (void)snprintf(p->message, sizeof p->message, "the webhook URL is blocked: %s",
                       client_refusal(&p->request, &(struct why){ "" }));
    else
        (void)snprintf(p->message, sizeof p->message, "the webhook URL is unreachable: %.300s",
                       why_text(why, e));
}

static void refusal_note(struct post *p)
{
    const char *advice = "";

    if (p->status == 410)
        advice = ", which disables the webhook";
    else if (p->status / 100 == 3)
        advice = "; redirects are not followed, so use the final URL";
    (void)snprintf(p->message, sizeof p->message, "the receiver returned %d%s%s%s", p->status, advice,
                   *p->reason ? ": " : "", url_echoes_mask(&p->arena, p->reason, p->request.url));
}

static void on_done(struct client_request *r)
{
    struct post *p = container_of(r, struct post, request);

    p->status = r->status;
    if (r->status) {
        p->wait_ms = client_pause_ms(r, PAUSE_MAX_MS);
        if (r->status < 200 || r->status > 299)
            refusal_note(p);
    } else if (r->err) {
        failure_note(p, r->err, &r->why);
    }
    arena_release(&p->arena);
    p->done(p);
}

/* --- the request --- */

static void begin(struct post *p, const char *url, unsigned timeout_ms)
{
    *p = (struct post){ .done = p->done };
    arena_init(&p->arena);
    p->request = (struct client_request){ .method = "POST",
                                          .url = arena_strdup(&p->arena, url),
                                          .guard = client_guard_of(NEAR_NONE),
                                          .total_timeout_ms = timeout_ms,
                                          .on_data = on_data,
                                          .on_done = on_done };
}

static bool submit(struct worker *w, struct post *p)
{
    struct why why = { "" };
    enum err e = client_submit(w->client, &p->request, &why);

    if (e) {
        failure_note(p, e, &why);
        arena_release(&p->arena);
    }
    return e == OK;
}

bool post_event(struct worker *w, struct post *p, const struct webhook *hook, const char *id,
                const json_t *event)
{
    enum { HEADERS = 6 };
    struct arena *a = &p->arena;
    int64_t now_ms = clock_wall_ms();

    begin(p, hook->url, ANSWER_MS);
    if (url_is_masked(a, hook->url)) {
        (void)snprintf(p->message, sizeof p->message,
                       "the URL was encrypted with a different cluster key; enter it again");
        arena_release(a);
        return false;
    }
    const char *body = webhook_message(a, hook->format, event);
    const char *content = arena_printf(a, "%s.%lld.%s", id, (long long)(now_ms / 1000), body);
    const char *signature = signature_of(w, a, hook, hook->secret, content);
    const char *old =
        now_ms < hook->old_secret_until_ms ? signature_of(w, a, hook, hook->old_secret, content) : NULL;
    if (!signature) {
        (void)snprintf(p->message, sizeof p->message,
                       "the secret was encrypted with a different cluster key; replace it");
        arena_release(a);
        return false;
    }
    const char **headers = arena_alloc(a, HEADERS * sizeof *headers);
    headers[0] = "Content-Type: application/json";
    headers[1] = "User-Agent: pantera/" PANTERA_VERSION;
    headers[2] = arena_printf(a, "webhook-id: %s", id);
    headers[3] = arena_printf(a, "webhook-timestamp: %lld", (long long)(now_ms / 1000));
    headers[4] = arena_printf(a, "webhook-signature: %s%s%s", signature, old ? " " : "", old ? old : "");
    p->request.headers = headers;
    p->request.body = body;
    p->request.body_size = strlen(body);
    return submit(w, p);
}

bool post_probe(struct worker *w, struct post *p, const char *url)
{
    begin(p, url, PROBE_MS);
    p->request.method = "HEAD";
    p->request.connect_only = true;
    return submit(w, p);
}
