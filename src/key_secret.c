/* SPDX-License-Identifier: Apache-2.0 */
/* Saves the cluster's keys in a Kubernetes secret (docs/adr/0044-pods-save-the-cluster-key.md). Every node
 * repeats a round, and begins one at once when its keys change:
 *
 *     round_begin -> on_read -(a key is missing)-> on_written
 *
 * Keys are only ever added. After a loss of all volumes, the new, empty cluster must not replace the keys
 * that its restore needs. */
#include "src/key_secret.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/cluster/key.h"
#include "pantera/jobs/backup_plan.h"
#include "pantera/kubernetes.h"

enum { LOOK_MS = 250, RETRY_MS = 2000, ROUND_MS = 30000, REQUEST_MS = 3000, WARN_EVERY_MS = 60000 };

struct key_secret {
    struct cluster *cluster;
    struct kube_api kubernetes;
    uv_timer_t timer;
    uint64_t due_ms, warn_at_ms;
    bool is_stopping;

    /* the present round, or the last one */
    const struct seal_key *keys;
    struct arena arena;
    struct kube_request request;
};

static void on_look(uv_timer_t *timer);

static void on_closed(uv_handle_t *timer)
{
    struct key_secret *s = container_of(timer, struct key_secret, timer);

    client_free(s->kubernetes.client);
    free(s);
}

static void round_end(struct key_secret *s, unsigned pause_ms)
{
    arena_release(&s->arena);
    s->due_ms = clock_mono_ms() + pause_ms;
    if (s->is_stopping)
        uv_close((uv_handle_t *)&s->timer, on_closed);
    else
        uv_timer_start(&s->timer, on_look, LOOK_MS, LOOK_MS);
}

static void round_succeed(struct key_secret *s)
{
    backup_key_note_kept(s->keys);
    round_end(s, ROUND_MS);
}

/* An outage of Kubernetes does not change what the secret has. 409: another node has written first. */
static void round_fail(struct key_secret *s)
{
    const struct kube_request *r = &s->request;

    if (r->status == 404)
        backup_key_note_kept(NULL);
    if (r->status != 409 && clock_mono_ms() >= s->warn_at_ms) {
        s->warn_at_ms = clock_mono_ms() + WARN_EVERY_MS;
        log_warn("key_secret", "cannot save the cluster key in %s: %s", s->kubernetes.url,
                 why_text(&r->why, r->err));
    }
    round_end(s, RETRY_MS);
}

static void on_written(struct kube_request *r)
{
    struct key_secret *s = container_of(r, struct key_secret, request);

    json_decref(r->result);
    if (r->err != OK) {
        round_fail(s);
        return;
    }
    log_info("key_secret", "saved the cluster key %s in %s", s->keys->id, s->kubernetes.url);
    round_succeed(s);
}

/* Returns the lines of cluster.key that `saved` lacks. */
static const char *missing_lines(struct key_secret *s, const char *saved)
{
    struct strbuf missing = strbuf_in(&s->arena);
    char text[CLUSTER_KEY_FILE_BYTES], *rest;

    keys_text(s->keys, text);
    for (const char *line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
        if (!strstr(saved, line))
            strbuf_printf(&missing, "%s\n", line);
    explicit_bzero(text, sizeof text);
    return missing.text;
}

/* The resource version makes Kubernetes reject the patch if the secret has changed since it was read. */
static void on_read(struct kube_request *r)
{
    struct key_secret *s = container_of(r, struct key_secret, request);
    struct arena *a = &s->arena;
    size_t size;

    if (r->err != OK) {
        round_fail(s);
        return;
    }
    const json_t *secret = json_in(a, r->result);
    const char *encoded = json_get_text(json_object_get(secret, "data"), CLUSTER_KEY_FILE);
    const char *bytes = base64_decode(a, encoded, strlen(encoded), &size);
    const char *saved = bytes ? arena_strndup(a, bytes, size) : "", *missing = missing_lines(s, saved);
    if (!*missing) {
        round_succeed(s);
        return;
    }
    backup_key_note_kept(NULL);
    json_t *patch = json_pack(
        "{s:{s:s}, s:{s:s}}", "metadata", "resourceVersion",
        json_get_text(json_object_get(secret, "metadata"), "resourceVersion"), "data", CLUSTER_KEY_FILE,
        base64_encode(a, arena_printf(a, "%s%s", missing, saved), strlen(missing) + strlen(saved)));
    s->request = (struct kube_request){ .method = "PATCH",
                                        .path = "",
                                        .body = json_text(a, patch),
                                        .content_type = "application/merge-patch+json",
                                        .timeout_ms = REQUEST_MS,
                                        .on_done = on_written };
    kube_submit(&s->kubernetes, &s->request);
}

static void round_begin(struct key_secret *s, const struct seal_key *keys)
{
    uv_timer_stop(&s->timer);
    arena_init(&s->arena);
    s->keys = keys;
    s->request = (struct kube_request){ .path = "", .timeout_ms = REQUEST_MS, .on_done = on_read };
    kube_submit(&s->kubernetes, &s->request);
}

/* A node that has not joined yet has only a placeholder without an id. */
static void on_look(uv_timer_t *timer)
{
    struct key_secret *s = container_of(timer, struct key_secret, timer);
    const struct seal_key *keys = cluster_seal_key(s->cluster);

    if (*keys->id && (keys != s->keys || clock_mono_ms() >= s->due_ms))
        round_begin(s, keys);
}

struct key_secret *key_secret_start(struct loop *loop, struct cluster *cluster, const struct config *config)
{
    if (!config->key_secret_url)
        return NULL;
    struct key_secret *s = calloc(1, sizeof *s);
    check(s != NULL);
    s->cluster = cluster;
    s->kubernetes =
        (struct kube_api){ loop, client_new(loop), config->key_secret_url, config->scale_account };
    uv_timer_init(&loop->uv, &s->timer);
    uv_timer_start(&s->timer, on_look, 0, LOOK_MS);
    return s;
}

void key_secret_stop(struct key_secret *s)
{
    if (!s)
        return;
    s->is_stopping = true;
    if (uv_is_active((uv_handle_t *)&s->timer))
        uv_close((uv_handle_t *)&s->timer, on_closed);
}
