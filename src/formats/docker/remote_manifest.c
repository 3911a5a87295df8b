/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/docker/remote_manifest.c: manifests of proxies and groups. They are documents:
 * immutable by digest, revalidated by tag. A tag belongs to the member that first served it. Any member
 * that allows the owner's digest can supply the manifest.
 *
 *   is there a policy? ──no──→ ANSWER
 *   FACTS   of each member's manifest: digest, date, parts, and which object has the date if it has none
 *   TAG     if the owner's tag has moved, remote_tag.c chooses one of its images; then FACTS of that digest
 *   DATES   reads that object: an image's configuration, or one image of an index; then FACTS again
 *   JUDGE   by tag and digest (registry_judge); an allowed manifest allows its parts (registry_parts)
 *           and its attachments
 *   LAYERS  reads the doubtful layers of such an attachment, or of a manifest that a rule for pulls would
 *           exempt; then FACTS again
 *   ANSWER  the manifest with the judged digest, unless a rule for pulls refuses it */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/registry/download_recorder.h"
#include "pantera/registry/pull_gate.h"
#include "pantera/registry/recorded_owner.h"
#include "pantera/registry/stage.h"
#include "pantera/registry/targets.h"
#include "pantera/worker.h"
#include "src/formats/docker/remote_documents.h"
#include "src/formats/docker/remote_tag.h"

enum { LOOKS = 12, LAYERS_MOST = 64 };

struct ask { /* the request's memory */
    struct oci_call *call;
    const char *reference;  /* the client's, or the digest that was chosen for its tag */
    const char *dates;      /* dates found so far, "sha256:…=1700000000000;…"; 0: unknown */
    int64_t moved_after_ms; /* for remote_tag_date */
    unsigned looks;
    const char *wanted;      /* the digest that is being read */
    bool wants_image;        /* It names an image, not a configuration. */
    bool has_asked_group;    /* for that digest, after the judged member could not supply it */
    json_t *layers;          /* {digest: whether the layer is harmless} for those that were read */
    json_t *doubtful_layers; /* of the judged manifest, or NULL */
    const char *subject;     /* the image of the attachment that is being judged, or NULL */
    const char *digest;      /* the judged manifest, for ANSWER */
    bool asks_all; /* the members with a copy have refused the digest, but another one may allow it */
    enum err err;  /* of the first member that refused */
    struct why why;
    int64_t until_ms;
};

static void manifest_failed(struct http_request *req, enum err e, const struct why *why)
{
    remote_failed(req->context, e, why, "MANIFEST_UNKNOWN", remote_manifest);
}

static struct document document_of(struct ask *q, const struct document_kind *kind, const char *reference,
                                   const char *more)
{
    struct document d = remote_document(q->call, kind, reference, more);

    d.takes_any_copy = d.forever && !q->asks_all;
    d.ret_owner = d.forever ? NULL : &q->call->tag_owner;
    return d;
}

/* If the client has asked a group for a digest, any member may answer. Returns that group, or NULL. */
static const struct repo *group_asked_for_digest(const struct ask *q)
{
    const struct repo *repo = repo_ref_get(worker_of(q->call->req)->registry, &q->call->repo);

    return repo && repository_kind(repo) == REPO_GROUP && strchr(q->call->reference, ':') ? repo : NULL;
}

/* --- LAYERS --- */

static void ask_facts(struct ask *q);

static void on_layer(struct http_request *req, enum err e, const struct why *why, const char *data,
                     size_t size, void *arg)
{
    struct ask *q = arg;
    bool is_harmless = e == OK && size == strlen("other") && memcmp(data, "other", size) == 0;

    json_object_set_new(q->layers, q->wanted, json_boolean(is_harmless));
    ask_facts(q);
}

enum layers_verdict {
    LAYERS_HARMLESS,
    LAYERS_OF_IMAGE, /* one is an archive, or cannot be read */
    LAYERS_PENDING,  /* the request continues with another read */
};

static enum layers_verdict layers_check(struct ask *q, const struct repo *member, const json_t *layers)
{
    struct arena *a = &q->call->req->arena;

    if (!q->layers)
        q->layers = json_in(a, json_object());
    for (size_t i = 0; i < json_array_size(layers); i++) {
        const char *digest = json_string_value(json_array_get(layers, i));
        const json_t *is_harmless = json_object_get(q->layers, digest);
        if (json_is_true(is_harmless))
            continue;
        if (is_harmless || json_object_size(q->layers) == LAYERS_MOST ||
            !oci_digest_parse(digest, &(struct oci_digest){ 0 }))
            return LAYERS_OF_IMAGE;
        q->wanted = arena_strdup(a, digest);
        struct document layer = document_of(q, &remote_layer_kind, q->wanted, "");
        registry_document_read(q->call->req, member, &layer, on_layer, q);
        return LAYERS_PENDING;
    }
    return LAYERS_HARMLESS;
}

/* The leader checks the layers of a hosted manifest, without this file's limits. But a tag can have been
 * pushed with another media type than its manifest, and OCI's is the only one that exempts any layer. */
static json_t *layers_to_check(struct ask *q, const struct repo *member, const json_t *facts)
{
    json_t *layers = json_object_get(facts, "layers");

    if (!layers || (repository_kind(member) == REPO_LOCAL && json_flag_at(facts, "oci")))
        return NULL;
    return json_in(&q->call->req->arena, json_incref(layers));
}

/* --- JUDGE, ANSWER --- */

static void on_answer_failed(struct http_request *req, enum err e, const struct why *why)
{
    struct oci_call *c = req->context;
    struct why busy;

    /* The tag moved between FACTS and ANSWER, as it does when a refresh in the background ends. */
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &c->repo);
    if (e == ERR_AGAIN && repo && !c->tag_moved) {
        c->tag_moved = true;
        remote_manifest(c, repo);
        return;
    }
    if (e == ERR_AGAIN)
        e = fail(&busy, ERR_UNAVAILABLE, "%s", why_text(why, e)), why = &busy;
    manifest_failed(req, e, why);
}

/* A group sends a manifest as a document, which counts as no download. The use goes to the manifest, because
 * a tag can move. Only a manifest that was pushed under another algorithm leaves the use to its tag. */
static void hosted_use_note(struct oci_call *c, const struct repo *member, const char *digest_text)
{
    struct oci_digest digest;

    if (repository_kind(member) != REPO_LOCAL || !digest_text || !oci_digest_parse(digest_text, &digest))
        return;
    if (!download_note_use(c->req, member, manifest_path(&c->req->arena, c->image, &digest)))
        download_note_use(c->req, member, c->pull.path);
}

/* Every answer for a tag counts. A download by digest counts only if it is for use, because exports and scans
 * read the whole cache, with the images that upstream has withdrawn. */
static void served_note(struct oci_call *c, const char *digest_text)
{
    const struct repo *repo = repo_ref_get(worker_of(c->req)->registry, &c->repo);
    bool is_for_tag = !strchr(c->reference, ':');
    bool is_download = c->req->method == HTTP_M_GET && download_is_use(c->req);
    struct oci_digest digest;

    if (repo && (is_for_tag || is_download) && oci_digest_parse(digest_text, &digest))
        registry_target_served(c->req, repo, manifest_path(&c->req->arena, c->image, &digest));
}

static void tag_owner_record(struct oci_call *c, const struct repo *owner, const char *image)
{
    const struct served_file tag = { tag_path(&c->req->arena, image, c->reference), image, c->reference };

    owner_record(c->req, &c->repo, owner, &tag);
}

/* Without a policy nothing has read the manifest, so the stored row tells the member and the digest. */
static void on_pulled(void *arg)
{
    struct oci_call *c = arg;
    struct http_request *req = c->req;
    const char *digest = c->pull.digest;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, digest ? &c->pull.member : &c->repo);
    struct digest_values stored = { 0 };

    if (!repo || req->status < 200 || req->status >= 400)
        return;
    const struct repo *owner = c->tag_owner.id ? repo_ref_get(worker_of(req)->registry, &c->tag_owner) : NULL;
    if (owner && library_name_is_certain(c)) /* Otherwise a namesake could take the short name over. */
        tag_owner_record(c, owner, c->short_image);
    if (owner)
        tag_owner_record(c, owner, c->image);
    if (!digest)
        repo = download_sender(req, owner ? owner : repo, c->pull.path, &stored);
    if (stored.kinds) {
        struct oci_digest sha256 = oci_digest_of(&stored, DIGEST_SHA256);
        digest = oci_digest_text(&req->arena, &sha256);
    }
    if (strchr(c->reference, ':'))
        digest = c->reference;
    else
        oci_note_pull(c, repo, c->reference);
    if (digest && req->method == HTTP_M_GET)
        oci_note_pull(c, repo, digest);
    if (digest)
        served_note(c, digest);
    hosted_use_note(c, repo, digest);
}

static void manifest_send(void *ask)
{
    struct ask *q = ask;
    const struct repo *repo = oci_repo(q->call);
    struct document d;

    if (!repo)
        return;
    d = document_of(q, &remote_manifest_kind, q->reference, q->digest ? q->digest : "");
    if (!q->call->pull.path)
        http_on_end(q->call->req, on_pulled, q->call);
    q->call->pull.path = d.path;
    q->call->pull.digest = q->digest;
    registry_document(q->call->req, repo, &d, on_answer_failed);
}

/* Sends the manifest that JUDGE has chosen. A refusal is final: another member could have another image under
 * the same tag. */
static void answer(struct ask *q)
{
    struct oci_call *c = q->call;
    const struct repo *repo = oci_repo(c);
    const struct repo *member = repo_ref_get(worker_of(c->req)->registry, &c->pull.member);

    if (!repo)
        return;
    if (!member || !oci_digest_parse(q->digest, &c->digest)) {
        oci_fail(c->req, 503, "UNAVAILABLE", "the group's members changed during the request; try again");
        return;
    }
    enum layers_verdict verdict =
        registry_gates_pulls(repo) ? layers_check(q, member, q->doubtful_layers) : LAYERS_HARMLESS;
    if (verdict == LAYERS_PENDING)
        return;
    c->is_disguised_image = verdict == LAYERS_OF_IMAGE;
    oci_pull_check(c, repo, member, &c->digest, manifest_send, q);
}

static void on_parts(struct http_request *req, enum err e, const struct why *why, void *arg)
{
    if (e)
        manifest_failed(req, e, why);
    else
        answer(arg);
}

/* An allowed index also allows the manifests that it lists. */
static void let_through(struct ask *q, const struct repo *proxy, const struct policy_named *n,
                        const json_t *facts)
{
    const json_t *list = json_object_get(facts, "parts"), *part;
    const char *parts[PARTS_MOST];
    unsigned count = 0;
    size_t i;

    json_array_foreach (list, i, part)
        if (count < PARTS_MOST)
            parts[count++] = json_string_value(part);
    registry_parts(q->call->req, proxy, n, parts, count, on_parts, q);
}

static void wanted_read(struct ask *q, const struct repo *repo);

static void on_date(struct http_request *req, enum err e, const struct why *why, const char *data,
                    size_t size, void *arg)
{
    struct ask *q = arg;
    const struct repo *group = group_asked_for_digest(q);
    char text[24] = "0";

    if (e && group && !q->has_asked_group) { /* The first member to answer may have only the manifest. */
        q->has_asked_group = true;
        wanted_read(q, group);
        return;
    }
    if (e && e != ERR_NOT_FOUND) { /* without a date, a manifest could be too new: refuse */
        manifest_failed(req, e, why);
        return;
    }
    if (!e && size < sizeof text)
        memcpy(text, data, size), text[size] = 0;
    q->dates = arena_printf(&req->arena, "%s%s=%s;", q->dates, q->wanted, text);
    ask_facts(q);
}

static void learn(struct ask *q, const struct repo *member, const char *digest, bool image);

/* Receives the facts of the image whose date stands for an index or an attachment. Only the latter can
 * be an index itself. */
static void on_image(struct http_request *req, enum err e, const struct why *why, const char *data,
                     size_t size, void *arg)
{
    struct ask *q = arg;
    json_t *list = e ? NULL : json_read(data, size, 0, NULL), *facts = json_array_get(list, 0);
    const char *wants = json_string_value(json_object_get(facts, "ask"));
    const char *name = json_string_value(json_object_get(facts, "repo"));
    const struct repo *member = name ? registry_repo(worker_of(req)->registry, name) : NULL;
    bool wants_image = json_flag_at(facts, "image");
    char text[24];

    if (facts && wants && member && (!wants_image || q->wanted == q->subject)) {
        learn(q, member, arena_strdup(&req->arena, wants), wants_image);
    } else {
        int64_t ms = (int64_t)json_integer_value(json_object_get(facts, "created"));
        int n = snprintf(text, sizeof text, "%lld", (long long)(ms > 0 ? ms : 0));
        on_date(req, e, why, text, (size_t)n, q);
    }
    json_decref(list);
}

static void wanted_read(struct ask *q, const struct repo *repo)
{
    struct document d = q->wants_image ? document_of(q, &remote_facts_kind, q->wanted, q->dates)
                                       : document_of(q, &remote_config_kind, q->wanted, "");

    registry_document_read(q->call->req, repo, &d, q->wants_image ? on_image : on_date, q);
}

/* Reads the date of `digest`, a configuration or an image. */
static void learn(struct ask *q, const struct repo *member, const char *digest, bool image)
{
    q->wanted = digest;
    q->wants_image = image;
    q->has_asked_group = false;
    q->looks++;
    wanted_read(q, member);
}

/* An attachment of an allowed image is old enough, but blocks hold. It allows no parts, which may be images.
 * True: the request is answered or continues with another read. */
static bool follows_subject(struct ask *q, const struct repo *member, struct policy_named attachment,
                            const json_t *facts)
{
    struct http_request *req = q->call->req;
    struct why why;
    int64_t until_ms;

    if (!json_object_get(facts, "subject"))
        return false;
    q->subject = arena_strdup(&req->arena, json_get_text(facts, "subject"));
    const struct policy_named subject = { .package = attachment.package,
                                          .version = q->subject,
                                          .released_ms = remote_date_of(q->dates, q->subject) };
    enum err e = registry_judge(worker_of(req), member, &subject, &why, &until_ms);
    if (e == ERR_AGAIN && q->looks < LOOKS) {
        learn(q, member, q->subject, true);
        return true;
    }
    attachment.released_ms = 1;
    if (e != OK || registry_judge(worker_of(req), member, &attachment, &why, &until_ms) != OK)
        return false;
    enum layers_verdict verdict = layers_check(q, member, json_object_get(facts, "layers"));
    if (verdict == LAYERS_HARMLESS)
        answer(q);
    return verdict != LAYERS_OF_IMAGE;
}

/* Judges one member's manifest. True: the request is answered or continues with another read. */
static bool judge(struct ask *q, const json_t *facts)
{
    struct worker *w = worker_of(q->call->req);
    const char *name = json_string_value(json_object_get(facts, "repo"));
    const char *wants = json_string_value(json_object_get(facts, "ask"));
    const struct repo *member = registry_repo(w->registry, name);
    struct arena *a = &q->call->req->arena;
    struct policy_named n = {
        .package = q->call->image,
        .alias = strchr(q->call->reference, ':') ? NULL : q->call->reference,
        .version = arena_strdup(a, json_string_value(json_object_get(facts, "digest"))),
        .released_ms = (int64_t)json_integer_value(json_object_get(facts, "created")),
    };
    struct why why = { "" };
    int64_t until_ms = 0;

    if (!member)
        return false;
    if (n.released_ms < 0 && q->looks >= LOOKS)
        n.released_ms = 0;
    n.released_ms = remote_tag_date(n.released_ms, q->moved_after_ms);
    q->digest = n.version;
    q->doubtful_layers = layers_to_check(q, member, facts);
    q->call->pull.member = repo_ref_of(member);
    if (!json_is_true(json_object_get(facts, "judged"))) {
        answer(q);
        return true;
    }
    if (follows_subject(q, member, n, facts))
        return true;
    enum err e = registry_judge(w, member, &n, &why, &until_ms);
    if (e == ERR_AGAIN && wants) {
        learn(q, member, arena_strdup(a, wants), json_flag_at(facts, "image"));
    } else if (!e) {
        let_through(q, member, &n, facts);
    } else if (!q->err) {
        q->err = e;
        q->why = why;
        q->until_ms = until_ms;
    }
    return !e || e == ERR_AGAIN;
}

static void refuse(struct ask *q)
{
    retry_after_set(q->call->req, q->until_ms);
    manifest_failed(q->call->req, q->err ? q->err : ERR_NOT_FOUND, &q->why);
}

static void on_tag_resolved(const char *digest, int64_t moved_after_ms, void *ask)
{
    struct ask *q = ask;

    q->reference = digest;
    q->moved_after_ms = moved_after_ms;
    ask_facts(q);
}

/* True: the request continues with one of the images that the tag has had at its owner. */
static bool tag_resolve(struct ask *q)
{
    const struct repo *owner = repo_ref_get(worker_of(q->call->req)->registry, &q->call->tag_owner);

    return owner && !strchr(q->reference, ':') && remote_tag_resolve(q->call, owner, on_tag_resolved, q);
}

static void on_facts(struct http_request *req, enum err e, const struct why *why, const char *data,
                     size_t size, void *arg)
{
    struct ask *q = arg;
    const json_t *facts;
    bool settled = false;
    size_t i;

    if ((e == OK || e == ERR_FORBIDDEN) && tag_resolve(q))
        return;
    if (e) {
        if (q->asks_all && q->err)
            refuse(q);
        else
            manifest_failed(req, e, why);
        return;
    }
    json_t *list = json_read(data, size, 0, NULL);
    q->err = OK;
    json_array_foreach (list, i, facts)
        if ((settled = judge(q, facts)))
            break;
    json_decref(list);
    if (settled)
        return;
    if (!q->asks_all && group_asked_for_digest(q)) {
        q->asks_all = true;
        ask_facts(q);
    } else {
        refuse(q);
    }
}

static void ask_facts(struct ask *q)
{
    const struct repo *repo = oci_repo(q->call);
    struct document d;

    if (!repo)
        return;
    d = document_of(q, &remote_facts_kind, q->reference, q->dates);
    registry_document_read(q->call->req, repo, &d, on_facts, q);
}

void remote_manifest(struct oci_call *c, const struct repo *repo)
{
    struct ask *q = arena_alloc(&c->req->arena, sizeof *q);

    if (!strchr(c->reference, ':') ? !oci_tag_valid(c->reference)
                                   : !oci_digest_parse(c->reference, &(struct oci_digest){ 0 })) {
        oci_fail(c->req, 404, "MANIFEST_UNKNOWN", "'%.140s' is not a valid tag or digest", c->reference);
        return;
    }
    *q = (struct ask){ .call = c, .reference = c->reference, .dates = "" };
    c->req->context = c;
    if (registry_gates_pulls(repo) || remote_judges(c, repo))
        ask_facts(q);
    else
        manifest_send(q);
}
