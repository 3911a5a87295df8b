/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a download notice an upstream's quarantine (quarantine.h). Only the package's index reports that, and
 * a build with a lock file never requests it. So the download first refreshes the members' expired
 * indexes. It does not wait for a silent upstream, and never fails because of an index. */
#include <stdlib.h>

#include "pantera/http/record.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/reply/explain.h"
#include "src/registry/index/source.h"
#include "src/registry/proxy/flying.h"
#include "src/registry/proxy/quarantine.h"
#include "src/registry/proxy/serve.h"

struct watch { /* It can outlast the request. */
    struct arena arena;
    struct document index;
    unsigned pending;          /* sources, and one more until all have been started */
    struct question *question; /* NULL: the download does not wait */
};

static struct watch *watch_new(const struct document *index)
{
    struct watch *w = calloc(1, sizeof *w);

    check(w != NULL);
    arena_init(&w->arena);
    w->index = document_copy(&w->arena, index);
    w->pending = 1;
    return w;
}

static void pending_end(struct watch *w)
{
    if (--w->pending > 0)
        return;
    struct serve *s = w->question ? serve_question_end(w->question) : NULL;
    arena_release(&w->arena);
    free(w);
    if (s)
        serve_resume(s);
}

static void on_opened(struct source *source, void *watch)
{
    source_free(source);
    pending_end(watch);
}

/* True if `m` is one of several public proxies for a public name, so another one may be its mirror. */
static bool may_have_mirror(const struct members *members, const struct group_member *m)
{
    if (m->is_private || members->claim.kind != CLAIM_OPEN)
        return false;
    for (const struct group_member *other = members->list; other < members->list + members->count; other++)
        if (other != m && other->proxy && !other->is_private)
            return true;
    return false;
}

/* Returns the member if its index has to be checked now, and otherwise NULL. */
static const struct repo *proxy_if_due(const struct serve *s, const struct group_member *m)
{
    struct registry *r = s->worker->registry;
    const struct repo *proxy = m->proxy ? member_repo(r, m) : NULL;

    if (!proxy || proxy->settings->offline || m->standing == STANDING_STAND_IN)
        return NULL;
    bool has_index = member_has_file(r, m, s->want.index->path);
    bool has_supplied = has_index || member_has_file(r, m, s->want.path);
    if (!has_supplied && !may_have_mirror(&s->members, m))
        return NULL;
    return index_watch_take_turn(s->worker, proxy, s->want.index->path, has_index) ? proxy : NULL;
}

bool serve_watch_quarantines(struct serve *s, const struct repo *repo)
{
    const struct repo *asked = NULL;
    struct watch *w = NULL;
    /* A lock check has a deadline of its own, after which it reports the version as unchecked. */
    bool is_patient = s->req->explanation && s->req->explanation->trusts_index;

    if (!s->want.index || !repo_has_quarantines(repo))
        return false;
    for (unsigned i = 0; i < s->members.count; i++) {
        const struct repo *proxy = proxy_if_due(s, &s->members.list[i]);
        if (!proxy)
            continue;
        if (!w)
            w = watch_new(s->want.index);
        w->pending++;
        asked = proxy;
        (void)source_open_at(s->worker, proxy, &w->index, NULL, is_patient, auth_caller_id(s->req), on_opened,
                             w);
    }
    if (!w)
        return false;
    bool waits = w->pending > 1;
    if (waits) {
        w->question = serve_question_new(s);
        record_wait(s->req, WAIT_UPSTREAM);
    }
    if (waits && !is_patient)
        serve_resume_unless_answered(s, asked);
    pending_end(w);
    return waits;
}

void serve_rule_out_mirrors(struct serve *s)
{
    struct registry *r = s->worker->registry;
    const struct repo *repo = repo_ref_get(r, &s->repo);

    for (unsigned i = 0; repo && i < s->members.count; i++)
        if (quarantine_excludes(r, repo, s->want.package, &s->members, &s->members.list[i]))
            facts_note_obstacle(&s->facts.members[i], OBSTACLE_NAME);
}
