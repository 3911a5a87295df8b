/* SPDX-License-Identifier: Apache-2.0 */
/* Tries the images that a tag has had, from the newest to the oldest. For each of them:
 *
 *   DATE   reads its date. An index is as young as its youngest platform, because platforms are often built
 *          hours apart, and a client that gets the index must get its platform too.
 *   JUDGE  asks the policy after each date, so an image in cooldown costs only one platform.
 *   CHECK  makes sure that upstream still has the image, or else that it is cached.
 *
 * This only chooses. remote_manifest.c then puts the chosen image through the checks of every pull. */
#include "src/formats/docker/remote_tag.h"

#include <stdlib.h>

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
};

struct tag_search { /* the request's memory */
    struct oci_call *call;
    struct repo_ref owner;
    const char *newest;
    struct targets former; /* those that have not been tried */
    struct candidate candidate;
    bool is_cut_off; /* upstream is failing, so only the cache counts */
    bool is_running, is_waiting, is_over;
    tag_resolved_cb *done;
    void *arg;
};

static void search_run(struct tag_search *s);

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
    candidate_begin(s, s->former.count ? s->former.list->version : NULL);
    if (s->former.count)
        s->former = (struct targets){ s->former.list + 1, s->former.count - 1 };
}

/* --- DATE --- */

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
    const json_t *list = e == OK ? json_in(&req->arena, json_read(data, size, 0, NULL)) : NULL;
    const json_t *facts = json_array_get(list, 0);

    s->candidate.manifests_read++;
    json_array_extend(s->candidate.manifests, json_object_get(facts, "platforms"));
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

static void on_checked(bool is_available, void *search)
{
    struct tag_search *s = search;

    if (is_available)
        s->is_over = true;
    else
        candidate_skip(s);
    search_run(s);
}

static void candidate_check(struct tag_search *s, const struct repo *owner)
{
    struct document d = remote_document(s->call, &remote_manifest_kind, s->candidate.digest, "");

    if (s->candidate.digest == s->newest && !s->is_cut_off) { /* The tag shows that upstream has it. */
        s->is_over = true;
        return;
    }
    d.stored_only = s->is_cut_off;
    s->is_waiting = true;
    registry_target_check(s->call->req, owner, &d, on_checked, s);
}

/* --- the search --- */

static void search_step(struct tag_search *s)
{
    const struct repo *owner = repo_ref_get(worker_of(s->call->req)->registry, &s->owner);
    const struct candidate *c = &s->candidate;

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
                              .is_cut_off = registry_is_cut_off(owner, tag.path),
                              .done = done,
                              .arg = arg };
    s->former = former_targets(a, history, ONLY_NAME, s->newest);
    candidate_begin(s, s->newest);
    search_run(s);
    return true;
}
