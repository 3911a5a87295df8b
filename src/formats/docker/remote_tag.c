/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses one of the images that a tag has had.
 *
 *   USE    finds the platforms in use: those that clients got of the tag's recent images.
 *
 * Then, for each image from the newest to the oldest:
 *
 *   DATE   reads its date. An index is as young as its youngest platform in use, because platforms are often
 *          built hours apart. The others are not fetched, because registries count manifest downloads.
 *   JUDGE  asks the policy after each date, so an image in cooldown costs only one platform.
 *   CHECK  takes the image if upstream still has it, or if clients got it and it is cached. If the cache
 *          lacks a platform in use, an older image with more platforms is better.
 *
 * This only chooses. remote_manifest.c then puts the chosen image through the checks of every pull. */
#include "src/formats/docker/remote_tag.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/registry/stage.h"
#include "pantera/registry/targets.h"
#include "pantera/reply/explain.h"
#include "pantera/worker.h"
#include "src/formats/docker/remote_documents.h"

enum { MANIFESTS_MAX = 32 }; /* that are read for the date of one image */
enum { DATE_UNREAD = -1, LONG_AGO_MS = 1 };

struct candidate {
    const char *digest;
    json_t *manifests; /* the digests of the image and its platforms */
    size_t manifests_read;
    const char *config;  /* the digest of a configuration that is still to be read; or NULL */
    int64_t released_ms; /* the latest date so far; or 0 */
    bool has_failed_read;
    json_t *cached; /* {platform: whether it is cached}; NULL: the cache cannot stand in for upstream */
};

struct tag_search { /* the request's memory */
    struct oci_call *call;
    struct repo_ref owner;
    const char *newest;
    struct targets former;
    json_t *used_platforms; /* their names are the keys */
    unsigned recent_count;  /* of the images that USE has read */
    bool knows_use;
    unsigned position; /* of the candidate, for image_at */
    struct candidate candidate;
    struct candidate fallback; /* the best image so far that only the cache has; or zeroed */
    bool is_cut_off;           /* upstream is failing or has deleted the fallback, so only the cache counts */
    bool is_running, is_waiting, is_over;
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

static struct document manifest_document(const struct tag_search *s, const char *digest)
{
    return remote_document(s->call, &remote_manifest_kind, digest, "");
}

static int64_t served_ms(const struct tag_search *s, const char *digest)
{
    return registry_target_served_ms(worker_of(s->call->req), &s->owner, manifest_document(s, digest).path);
}

static const struct repo *owner_get(const struct tag_search *s)
{
    return repo_ref_get(worker_of(s->call->req)->registry, &s->owner);
}

static const json_t *facts_parse(struct http_request *req, enum err e, const char *data, size_t size)
{
    return e == OK ? json_array_get(json_in(&req->arena, json_read(data, size, 0, NULL)), 0) : NULL;
}

/* NULL ends the search without a result. */
static void candidate_begin(struct tag_search *s, const char *digest)
{
    s->candidate =
        (struct candidate){ .digest = digest,
                            .manifests = json_in(&s->call->req->arena, json_pack("[s*]", digest)) };
    s->is_over = !digest;
}

static void candidate_skip(struct tag_search *s)
{
    s->position++;
    if (s->fallback.digest && s->position >= s->recent_count) {
        s->candidate = s->fallback;
        s->is_over = true;
    } else {
        candidate_begin(s, image_at(s, s->position));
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

/* Reads one more image. The last one is the image that clients got CATCH_UP_MS ago. */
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

/* `dated_by` is the platform whose date stands for the index in every pull, or "". A stored platform counts
 * too: its first client may just have been refused, and then gets an older image on the next try. */
static void platforms_queue(struct tag_search *s, json_t *platforms, const char *dated_by)
{
    struct http_request *req = s->call->req;
    const struct repo *owner = owner_get(s);
    struct registry_stat copy;
    const char *digest;
    json_t *name;

    if (json_object_get(platforms, dated_by))
        json_array_append_new(s->candidate.manifests, json_string(dated_by));
    json_object_foreach (platforms, digest, name) {
        if (!owner || strcmp(digest, dated_by) == 0)
            continue;
        const char *path = manifest_document(s, digest).path;
        if (json_object_get(s->used_platforms, json_string_value(name)) ||
            registry_stat(worker_of(req)->registry, &req->arena, owner, path, &copy) == OK)
            json_array_append_new(s->candidate.manifests, json_string(digest));
    }
}

static void date_note(struct tag_search *s, enum err e, int64_t released_ms)
{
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

/* Only the newest image is judged under the tag, so that the list of blocked versions shows its date. */
static enum err candidate_judge(struct tag_search *s, const struct repo *owner, int64_t released_ms)
{
    const struct oci_call *c = s->call;
    const char *digest = s->candidate.digest;
    const struct policy_named image = { c->image, digest == s->newest ? c->reference : NULL, digest,
                                        released_ms };
    const struct policy_named short_name = { c->short_image, NULL, digest, LONG_AGO_MS };
    struct why why;
    int64_t until_ms;

    if (c->short_image && registry_judge(worker_of(c->req), owner, &short_name, &why, &until_ms) != OK)
        return ERR_FORBIDDEN;
    return registry_judge(worker_of(c->req), owner, &image, &why, &until_ms);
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

static void on_probed(bool is_upstream, void *search)
{
    struct tag_search *s = search;

    if (is_upstream) {
        s->is_over = true;
    } else {
        if (s->candidate.cached) {
            s->fallback = s->candidate;
            s->is_cut_off = true;
        }
        candidate_skip(s);
    }
    search_run(s);
}

static void on_surveyed(json_t *cached, void *search)
{
    struct tag_search *s = search;
    struct candidate *c = &s->candidate;
    const struct repo *owner = owner_get(s);

    if (!s->fallback.digest || has_more_platforms(cached, s->fallback.cached))
        c->cached = cached;
    if (c->cached && !lacks_used_platform(s, c->cached)) { /* Upstream's answer would change nothing. */
        s->is_over = true;
        search_run(s);
    } else if (s->is_cut_off || !owner) {
        on_probed(false, s);
    } else {
        const struct document d = manifest_document(s, c->digest);
        registry_target_probe(s->call->req, owner, &d, on_probed, s);
    }
}

static void candidate_check(struct tag_search *s, const struct repo *owner)
{
    const struct document d = manifest_document(s, s->candidate.digest);

    if (s->candidate.digest == s->newest && !s->is_cut_off) { /* The tag shows that upstream has it. */
        s->is_over = true;
        return;
    }
    s->is_waiting = true;
    if (served_ms(s, s->candidate.digest))
        registry_target_survey(s->call->req, owner, &d, on_surveyed, s);
    else
        on_surveyed(NULL, s);
}

/* --- the search --- */

static void search_step(struct tag_search *s)
{
    const struct repo *owner = owner_get(s);
    const struct candidate *c = &s->candidate;

    if (owner && !s->knows_use) {
        use_read(s, owner);
        return;
    }
    if (!owner || candidate_judge(s, owner, c->released_ms ? c->released_ms : DATE_UNREAD) == ERR_FORBIDDEN) {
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
    s->done(chosen ? chosen : s->newest, s->arg);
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
    candidate_begin(s, s->newest);
    search_run(s);
    return true;
}
