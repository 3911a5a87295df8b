/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses one of the images that a tag has had.
 *
 *   USE    finds the platforms in use: those that clients got of the tag's recent images.
 *
 * Then, for each image from the newest to the oldest:
 *
 *   DATE   reads its date. An index is as young as its youngest platform, because platforms are often built
 *          hours apart. Only those in use are fetched, because registries count manifest downloads.
 *   JUDGE  asks the policy after each date, so an image in cooldown costs only one platform.
 *   CHECK  takes the image if upstream still has it, or if it is cached and was served or unblocked.
 *
 * All platforms get the same index, and a request does not say which one the client needs. So an image that
 * could fail one of them only becomes the fallback, and the search goes on. There are two such cases:
 *
 *   partial   only the cache has the image, without a platform in use. One with more platforms is better.
 *   doubtful  no client has got the image, and a platform is undated. The tag's present image is better.
 *
 * This only chooses. remote_manifest.c then puts the chosen image through the checks of every pull.
 *
 * search_run repeats search_step until a step waits for a callback, which calls search_run again. CHECK is:
 *
 *   candidate_check → cache_check → on_surveyed → upstream_check → on_probed
 *
 * Steps that do not apply are skipped. on_surveyed and on_probed can end the search. */
#include "src/formats/docker/remote_tag.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/registry/pull_gate.h"
#include "pantera/registry/stage.h"
#include "pantera/registry/targets.h"
#include "pantera/reply/explain.h"
#include "pantera/worker.h"
#include "src/formats/docker/remote_documents.h"

enum { MANIFESTS_MAX = 32 }; /* that are read for the date of one image */
enum { DATE_UNREAD = -1 };
enum { BUILD_SPREAD_MS = 2 * 24 * 3600 * 1000 }; /* the most that platforms usually lie apart */

struct candidate {
    const char *digest;
    json_t *manifests; /* the digests of the image and its platforms */
    size_t manifests_read;
    const char *config;     /* the digest of a configuration that is still to be read; or NULL */
    int64_t released_ms;    /* the latest date so far; or 0 */
    int64_t moved_after_ms; /* the tag still had another image then; or 0 */
    bool has_failed_read;
    bool has_met_outage;      /* a read failed because of upstream, which may be limiting downloads */
    bool has_unread_platform; /* that is not in use */
    bool is_served;           /* a client has got the image */
    bool is_unblocked;        /* by an administrator */
    json_t *cached; /* {platform: whether it is cached}; NULL: the cache cannot stand in for upstream */
};

struct tag_search { /* the request's memory */
    struct oci_call *call;
    struct repo_ref owner; /* the proxy that has the tag; in a group, other members may have its content */
    const char *newest;    /* the digest that the tag has now */
    struct targets former;
    json_t *used_platforms; /* their names are the keys */
    unsigned recent_count;  /* of the images that USE has read */
    bool knows_use;         /* USE is finished */
    unsigned position;      /* of the candidate, for image_at */
    struct candidate candidate;
    struct candidate fallback; /* partial if it has `cached`, or else doubtful; or zeroed */
    bool is_cut_off;           /* upstream is failing or has deleted the fallback, so only the cache counts */
    bool is_running;           /* search_run's loop is on the stack */
    bool is_waiting;           /* for a callback */
    bool is_over;              /* `candidate` is the result; without a digest, no image was allowed */
    tag_resolved_cb *done;
    void *arg;
};

static void search_run(struct tag_search *s);

/* The newest image has position 0. NULL: the tag has had no more images. */
static const char *image_at(const struct tag_search *s, unsigned position)
{
    if (position > s->former.count)
        return NULL;
    return position ? s->former.list[position - 1].version : s->newest;
}

/* When upstream last showed the image before the one at `position`; or 0. */
static int64_t predecessor_seen_ms(const struct tag_search *s, unsigned position)
{
    return position < s->former.count ? s->former.list[position].seen_ms : 0;
}

static struct document manifest_document(const struct tag_search *s, const char *digest)
{
    return remote_document(s->call, &remote_manifest_kind, digest, "");
}

/* The proxy or group that the client has asked. NULL: it was deleted. */
static const struct repo *repo_get(const struct tag_search *s)
{
    return repo_ref_get(worker_of(s->call->req)->registry, &s->call->repo);
}

static const struct repo *owner_get(const struct tag_search *s)
{
    return repo_ref_get(worker_of(s->call->req)->registry, &s->owner);
}

static int64_t served_ms(const struct tag_search *s, const char *digest)
{
    const struct repo *repo = repo_get(s);

    return repo ? registry_target_served_ms(s->call->req, repo, manifest_document(s, digest).path) : 0;
}

/* When the first of the proxies fetched the manifest, or 0. */
static int64_t fetched_ms(const struct tag_search *s, const char *digest)
{
    struct registry *r = worker_of(s->call->req)->registry;
    struct arena *a = &s->call->req->arena;
    const struct repo *repo = repo_get(s);
    struct registry_stat copy;
    int64_t first_ms = 0;

    if (!repo)
        return 0;
    for (const struct repo **proxy = registry_members(r, a, repo, REPO_PROXY); *proxy; proxy++) {
        bool has_copy = registry_stat(r, a, *proxy, manifest_document(s, digest).path, &copy) == OK;
        if (has_copy && (!first_ms || copy.created_ms < first_ms))
            first_ms = copy.created_ms;
    }
    return first_ms;
}

static const json_t *facts_parse(struct http_request *req, enum err e, const char *data, size_t size)
{
    return e == OK ? json_array_get(json_in(&req->arena, json_read(data, size, 0, NULL)), 0) : NULL;
}

static void candidate_begin(struct tag_search *s, const char *digest)
{
    s->candidate = (struct candidate){ .digest = digest,
                                       .moved_after_ms = predecessor_seen_ms(s, s->position),
                                       .is_served = served_ms(s, digest) != 0,
                                       .manifests = json_in(&s->call->req->arena, json_pack("[s]", digest)) };
}

/* False if no image before the candidate can be better than the fallback. */
static bool may_go_back(const struct tag_search *s)
{
    if (s->candidate.is_unblocked) /* It is usually a fix for the images before it. */
        return false;
    if (s->fallback.cached)
        return s->position + 1 < s->recent_count;
    return !s->candidate.is_served;
}

static void candidate_skip(struct tag_search *s)
{
    if (image_at(s, s->position + 1) && (!s->fallback.digest || may_go_back(s))) {
        candidate_begin(s, image_at(s, ++s->position));
    } else {
        s->candidate = s->fallback;
        s->is_over = true;
    }
}

/* --- USE --- */

static void on_served_facts(struct http_request *req, enum err e, const struct why *why, const char *data,
                            size_t size, void *search)
{
    struct tag_search *s = search;
    json_t *platforms = json_object_get(facts_parse(req, e, data, size), "platforms"), *name;
    const char *digest;

    json_object_foreach (platforms, digest, name)
        if (served_ms(s, digest))
            json_object_set_new(s->used_platforms, json_string_value(name), json_true());
    search_run(s);
}

/* Notes the platforms of one more image. Stops after the image that the tag resolved to CATCH_UP_MS ago. */
static void use_read(struct tag_search *s, const struct repo *owner)
{
    const char *digest = image_at(s, s->recent_count++);
    int64_t since_ms = served_ms(s, digest);

    s->knows_use = !image_at(s, s->recent_count) || (since_ms && clock_wall_ms() - since_ms > CATCH_UP_MS);
    if (!since_ms)
        return;
    struct document d = remote_document(s->call, &remote_facts_kind, digest, "");
    d.stored_only = true;
    s->is_waiting = true;
    registry_document_read(s->call->req, owner, &d, on_served_facts, s);
}

/* --- DATE --- */

/* `dated_by` is the platform whose date stands for the index in every pull, or "". A platform that is already
 * cached is read too, because that costs no download, and the cooldown may just have refused it. */
static void platforms_queue(struct tag_search *s, json_t *platforms, const char *dated_by)
{
    const char *digest;
    json_t *name;

    if (json_object_get(platforms, dated_by))
        json_array_append_new(s->candidate.manifests, json_string(dated_by));
    json_object_foreach (platforms, digest, name) {
        if (strcmp(digest, dated_by) == 0)
            continue;
        if (json_object_get(s->used_platforms, json_string_value(name)) || fetched_ms(s, digest))
            json_array_append_new(s->candidate.manifests, json_string(digest));
        else
            s->candidate.has_unread_platform = true;
    }
}

static void date_note(struct tag_search *s, enum err e, int64_t released_ms)
{
    s->candidate.has_met_outage |= !s->candidate.has_failed_read && err_is_outage(e);
    s->candidate.has_failed_read |= e != OK;
    if (released_ms > s->candidate.released_ms)
        s->candidate.released_ms = released_ms;
    search_run(s);
}

static void on_config(struct http_request *req, enum err e, const struct why *why, const char *data,
                      size_t size, void *search)
{
    struct tag_search *s = search;

    s->candidate.config = NULL;
    date_note(s, e, e == OK ? strtoll(arena_strndup(&req->arena, data, size), NULL, 10) : 0);
}

static void on_facts(struct http_request *req, enum err e, const struct why *why, const char *data,
                     size_t size, void *search)
{
    struct tag_search *s = search;
    const json_t *facts = facts_parse(req, e, data, size);

    s->candidate.manifests_read++;
    platforms_queue(s, json_object_get(facts, "platforms"), json_get_text(facts, "ask"));
    if (!json_flag_at(facts, "image"))
        s->candidate.config = json_string_at(facts, "ask");
    date_note(s, e, json_integer_value(json_object_get(facts, "created")));
}

/* Begins the next read. False: everything has been read. */
static bool date_read(struct tag_search *s, const struct repo *owner)
{
    const struct candidate *c = &s->candidate;
    const char *manifest = json_string_value(json_array_get(c->manifests, c->manifests_read));
    struct document d;

    if (c->config)
        d = remote_document(s->call, &remote_config_kind, c->config, "");
    else if (manifest && c->manifests_read < MANIFESTS_MAX)
        d = remote_document(s->call, &remote_facts_kind, manifest, "");
    else
        return false;
    d.stored_only = s->is_cut_off || c->has_failed_read;
    s->is_waiting = true;
    registry_document_read(s->call->req, owner, &d, c->config ? on_config : on_facts, s);
    return true;
}

/* --- JUDGE --- */

int64_t remote_tag_date(int64_t released_ms, int64_t moved_after_ms)
{
    return released_ms > 0 && released_ms < moved_after_ms ? moved_after_ms : released_ms;
}

/* Only the newest image is judged under the tag, so that the list of blocked versions shows its date. */
static struct policy_named candidate_names(const struct tag_search *s, int64_t released_ms)
{
    const char *digest = s->candidate.digest;

    return (struct policy_named){ s->call->image, digest == s->newest ? s->call->reference : NULL, digest,
                                  remote_tag_date(released_ms, s->candidate.moved_after_ms) };
}

static enum err candidate_judge(struct tag_search *s, const struct repo *owner, int64_t released_ms)
{
    const struct policy_named image = candidate_names(s, released_ms);
    struct why why;
    int64_t until_ms;

    return registry_judge(worker_of(s->call->req), owner, &image, &why, &until_ms);
}

/* --- CHECK --- */

static bool lacks_used_platform(const struct tag_search *s, json_t *cached)
{
    const char *name;
    json_t *is_cached;

    json_object_foreach (cached, name, is_cached)
        if (json_is_false(is_cached) && json_object_get(s->used_platforms, name))
            return true;
    return false;
}

/* True if the older image works for all clients of the newer one, and for others too. */
static bool has_more_platforms(const json_t *older, json_t *newer)
{
    bool has_more = false;
    const char *name;
    json_t *in_newer;

    json_object_foreach (newer, name, in_newer) {
        bool is_in_older = json_flag_at(older, name);
        if (json_is_true(in_newer) && !is_in_older)
            return false;
        has_more |= is_in_older && json_is_false(in_newer);
    }
    return has_more;
}

/* An index contains the digests of its platforms, so they were all built before the proxy fetched it. */
static int64_t unread_platform_ms(const struct tag_search *s)
{
    int64_t expected_ms = s->candidate.released_ms + BUILD_SPREAD_MS;
    int64_t index_ms = fetched_ms(s, s->candidate.digest);

    return index_ms && index_ms < expected_ms ? index_ms : expected_ms;
}

/* True if advancing the tag to the candidate could fail a platform: upstream does not deliver one that is in
 * use, or one that was not read could still be in cooldown. */
static bool is_doubtful(struct tag_search *s)
{
    const struct candidate *c = &s->candidate;
    const struct repo *owner = owner_get(s);

    if (!owner || c->is_unblocked || c->is_served)
        return false;
    if (c->has_met_outage)
        return true;
    return c->has_unread_platform && c->released_ms && candidate_judge(s, owner, unread_platform_ms(s)) != OK;
}

static void on_probed(bool is_upstream, void *search)
{
    struct tag_search *s = search;

    if (is_upstream && !is_doubtful(s)) {
        s->is_over = true;
        search_run(s);
        return;
    }
    if (is_upstream && !s->fallback.digest) {
        s->fallback = s->candidate;
    } else if (!is_upstream && s->candidate.cached) {
        s->fallback = s->candidate;
        s->is_cut_off = true;
    }
    candidate_skip(s);
    search_run(s);
}

static void upstream_check(struct tag_search *s)
{
    const struct document d = manifest_document(s, s->candidate.digest);
    const struct repo *owner = owner_get(s);

    if (s->is_cut_off || !owner)
        on_probed(false, s);
    else
        registry_target_probe(s->call->req, owner, &d, on_probed, s);
}

static void on_surveyed(json_t *cached, void *search)
{
    struct tag_search *s = search;
    bool is_better = !s->fallback.cached || has_more_platforms(cached, s->fallback.cached);
    bool is_complete = cached && !lacks_used_platform(s, cached);
    bool has_doubtful_image = s->fallback.digest && !s->fallback.cached;

    if (is_better && is_complete) { /* Upstream's answer would change nothing. */
        s->is_over = true;
        search_run(s);
    } else if (!is_better || has_doubtful_image) { /* The missing content may be blocked. */
        candidate_skip(s);
        search_run(s);
    } else {
        s->candidate.cached = cached;
        upstream_check(s);
    }
}

static void cache_check(void *search)
{
    struct tag_search *s = search;
    const struct candidate *c = &s->candidate;
    const struct document d = manifest_document(s, c->digest);
    const struct repo *repo = repo_get(s), *owner = owner_get(s);

    if (repo && owner && (c->is_served || c->is_unblocked))
        registry_target_survey(s->call->req, repo, owner, &d, on_surveyed, s);
    else
        upstream_check(s);
}

static void on_pull_refused(struct http_request *req, enum err e, const struct why *why)
{
    const struct oci_call *call = req->context;

    candidate_skip(call->tag_search);
    search_run(call->tag_search);
}

static void candidate_check(struct tag_search *s, const struct repo *owner)
{
    const struct pull_request pull = { .repo = repo_get(s),
                                       .member = owner,
                                       .path = manifest_document(s, s->candidate.digest).path,
                                       .allowed = cache_check,
                                       .refused = on_pull_refused,
                                       .arg = s };

    s->is_waiting = true;
    if (s->candidate.digest == s->newest && !s->is_cut_off) /* The tag shows that upstream has it. */
        on_probed(true, s);
    else if (s->fallback.digest && pull.repo) /* An image that a pull rule refuses is never the better one. */
        registry_pull_check(s->call->req, &pull);
    else
        cache_check(s);
}

/* --- the search --- */

static void search_step(struct tag_search *s)
{
    const struct repo *owner = owner_get(s);
    struct candidate *c = &s->candidate;

    if (!owner) {
        candidate_skip(s);
        return;
    }
    if (!s->knows_use) {
        use_read(s, owner);
        return;
    }
    const struct policy_named image = candidate_names(s, DATE_UNREAD);
    c->is_unblocked = registry_target_is_unblocked(worker_of(s->call->req), owner, &image);
    if (candidate_judge(s, owner, c->released_ms ? c->released_ms : DATE_UNREAD) == ERR_FORBIDDEN) {
        candidate_skip(s);
        return;
    }
    if (date_read(s, owner))
        return;
    bool is_unreadable = c->has_failed_read && !c->released_ms;
    if (is_unreadable || candidate_judge(s, owner, c->released_ms) != OK)
        candidate_skip(s);
    else
        candidate_check(s, owner);
}

static void search_run(struct tag_search *s)
{
    s->is_waiting = false;
    if (s->is_running) /* A read has ended at once, and the loop below goes on. */
        return;
    s->is_running = true;
    while (!s->is_waiting && !s->is_over)
        search_step(s);
    s->is_running = false;
    if (!s->is_over)
        return;
    const char *chosen = s->candidate.digest;
    if (chosen && chosen != s->newest)
        explain_waiting(s->call->req, &(struct waiting_target){ s->call->reference, chosen, s->newest });
    s->done(chosen ? chosen : s->newest, chosen ? 0 : predecessor_seen_ms(s, 0), s->arg);
}

bool remote_tag_resolve(struct oci_call *c, const struct repo *owner, tag_resolved_cb *done, void *arg)
{
    struct worker *w = worker_of(c->req);
    struct arena *a = &c->req->arena;
    const struct document tag = remote_document(c, &remote_manifest_kind, c->reference, "");
    const char *history = registry_target_history(w, a, owner, &tag);
    struct registry_stat copy;

    if (!history || registry_stat(w->registry, a, owner, tag.path, &copy) != OK)
        return false;
    if (oci_tag_subject(a, c->reference, &(struct oci_digest){ 0 })) /* A signature follows its image. */
        return false;
    const struct oci_digest newest = oci_digest_of(&copy.digests, DIGEST_SHA256);
    struct tag_search *s = arena_alloc(a, sizeof *s);
    *s = (struct tag_search){ .call = c,
                              .owner = repo_ref_of(owner),
                              .newest = oci_digest_text(a, &newest),
                              .used_platforms = json_in(a, json_object()),
                              .is_cut_off = registry_is_cut_off(owner, tag.path),
                              .done = done,
                              .arg = arg };
    s->former = former_targets(a, history, ONLY_NAME, s->newest);
    c->tag_search = s;
    candidate_begin(s, s->newest);
    search_run(s);
    return true;
}
