/* SPDX-License-Identifier: Apache-2.0 */
/* Asks upstream whether it still has a cached file: for an export, before a full store evicts a copy, and
 * before a proxy with cache.keep_vanished deletes one. It asks with HEAD. Some servers refuse that, as do
 * URLs that are signed for GET: then it begins a GET and cancels it after the headers. */
#include "pantera/registry/presence.h"

#include <stdio.h>
#include <string.h>

#include "pantera/meta/artifacts/upstream.h"
#include "pantera/meta/repositories/settings.h"
#include "src/registry/proxy/flight.h"

static bool presence_submit(struct presence_check *c, const char *method);

static enum err may_ask(struct upstream_request *r, const char *url, struct why *why)
{
    struct presence_check *c = r->arg;

    return c->canceled ? ERR_CANCELED : upstream_judge(c->worker->registry, c->repo.id, url, why);
}

/* A validator must match if the copy and the response have one of the same kind, and otherwise the size. */
static bool shows_copy(const struct presence_check *c, const struct upstream_request *r)
{
    struct upstream_row origin = { 0 };
    struct arena a;

    if (r->length > 0 && r->length != c->copy->size)
        return false;
    arena_init(&a);
    (void)upstream_row_get(c->worker->reader, &a, c->repo.id, c->copy->path, &origin);
    const char *const validators[][2] = { { origin.etag, upstream_header(r, "etag") },
                                          { origin.last_modified, upstream_header(r, "last-modified") } };
    bool is_comparable = false, matches = false;
    for (size_t i = 0; i < sizeof validators / sizeof *validators; i++) {
        bool has_both = validators[i][0] && validators[i][1];
        is_comparable |= has_both;
        matches |= has_both && strcmp(validators[i][0], validators[i][1]) == 0;
    }
    arena_release(&a);
    return is_comparable ? matches : r->length == c->copy->size;
}

static void on_head(struct upstream_request *r)
{
    struct presence_check *c = r->arg;

    c->answer = PRESENCE_THERE;
    c->is_same = shows_copy(c, r);
    if (!r->method)
        upstream_cancel(r);
}

static bool on_data(struct upstream_request *r, const void *data, size_t size)
{
    return true;
}

static void on_done(struct upstream_request *r)
{
    struct presence_check *c = r->arg;

    c->running = false;
    bool needs_get = head_is_refused(r) || (c->is_strict && r->outcome == UPSTREAM_NOT_FOUND);
    if (!c->canceled && r->method && needs_get && presence_submit(c, NULL))
        return;
    /* Object stores and registries answer 401 or 403 for a name that they lack. */
    c->is_concealed = r->outcome == UPSTREAM_REFUSED && r->concealed;
    if (r->outcome == UPSTREAM_NOT_FOUND || c->is_concealed)
        c->answer = PRESENCE_VANISHED;
    c->done(c);
}

/* The remote that gave the copy. If it has been removed, any other will do: credentials go only to URLs of
 * the remote's own host. */
static const struct upstream_remote *remote_of(const struct repo_rules *rules, const struct cache_copy *copy)
{
    for (unsigned i = 0; i < rules->remote_count; i++)
        if (strcmp(rules->remotes[i].url, copy->remote) == 0)
            return &rules->remotes[i];
    return rules->remote_count ? rules->remotes : NULL;
}

static bool presence_submit(struct presence_check *c, const char *method)
{
    const struct repo *repo = repo_ref_get(c->worker->registry, &c->repo);
    const struct upstream_remote *remote = repo ? remote_of(&repo_entry_of(repo)->rules, c->copy) : NULL;
    const char *type = c->copy->content_type;
    char accept[160];
    const char *headers[] = { accept, NULL };
    struct why why;

    /* What a former upstream has removed says nothing about the present one. */
    if (!remote || (c->is_strict && strcmp(remote->url, c->copy->remote) != 0))
        return false;
    /* A registry answers 404 for a manifest whose type the request does not name. */
    snprintf(accept, sizeof accept, "Accept: %.*s, */*;q=0.1", type ? (int)strcspn(type, ";\r\n") : 3,
             type ? type : "*/*");
    c->request = (struct upstream_request){ .remote = remote,
                                            .path = c->copy->url,
                                            .method = method,
                                            .headers = headers,
                                            .takes_no_content = true,
                                            .may_ask = may_ask,
                                            .on_head = on_head,
                                            .on_data = on_data,
                                            .on_done = on_done,
                                            .arg = c };
    c->running = upstream_submit(c->worker->upstream, &c->request, &why) == OK;
    return c->running;
}

bool presence_confirm(struct presence_check *c, struct worker *w, const struct repo *repo,
                      const struct cache_copy *copy, void (*done)(struct presence_check *c))
{
    *c = (struct presence_check){
        .worker = w, .repo = repo_ref_of(repo), .copy = copy, .done = done, .is_strict = true
    };
    return copy->url && presence_submit(c, "HEAD");
}

bool presence_ask(struct presence_check *c, struct worker *w, const struct repo *repo,
                  const struct cache_copy *copy, void (*done)(struct presence_check *c))
{
    if (!repo->settings->keep_vanished || !copy->url) {
        *c = (struct presence_check){ .answer = PRESENCE_THERE };
        return false;
    }
    *c = (struct presence_check){ .worker = w, .repo = repo_ref_of(repo), .copy = copy, .done = done };
    return presence_submit(c, "HEAD");
}

void presence_cancel(struct presence_check *c)
{
    c->canceled = true;
    if (c->running)
        upstream_cancel(&c->request);
}
