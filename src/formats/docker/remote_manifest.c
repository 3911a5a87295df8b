/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/docker/remote_manifest.c: manifests of proxies and groups. They are documents:
 * immutable by digest, revalidated by tag. The first member that has the manifest and allows it
 * wins.
 *
 *   is there a policy? ──no──→ ANSWER
 *   FACTS   of each member's manifest: digest, date, parts, and which object has the date if it has none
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
#include "pantera/registry/stage.h"
#include "pantera/worker.h"
#include "src/formats/docker/docker.h"

#define ACCEPT                                                                                               \
    TYPE_OCI_INDEX ", " TYPE_OCI_MANIFEST ", " TYPE_DOCKER_LIST ", " TYPE_DOCKER_MANIFEST ", */*;q=0.1"
#define LAYER_LIMIT MIB(32)
enum { LOOKS = 12, PARTS_MOST = 500, LAYERS_MOST = 64 };

struct ask { /* the request's memory */
    struct oci_call *call;
    const char *dates; /* dates found so far, "sha256:…=1700000000000;…"; 0: unknown */
    unsigned looks;
    const char *wanted;      /* the digest that is being read */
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

/* --- compose functions: on the pool --- */

/* A variant is "<reference>" or "<reference> <rest>". The rest is the judged digest for a manifest
 * and the known dates for facts. */
static const char *variant_rest(const char *variant)
{
    const char *space = strchr(variant, ' ');

    return space ? space + 1 : "";
}

static bool by_digest(const char *variant)
{
    return strchr(variant, ':') && strcspn(variant, ":") < strcspn(variant, " ");
}

static const char *digest_of(const struct document_request *q, const struct document_source *s)
{
    struct digest_values digests = { .kinds = DIGEST_SHA256 };
    struct oci_digest digest;

    if (by_digest(q->variant))
        return arena_strndup(q->arena, q->variant, strcspn(q->variant, " "));
    sha256(s->data, s->size, digests.sha256);
    digest = oci_digest_of(&digests, DIGEST_SHA256);
    return oci_digest_text(q->arena, &digest);
}

static enum err read_manifest(const struct document_request *q, const struct document_source *s,
                              struct oci_manifest *ret, struct why *why)
{
    struct why text;

    if (oci_manifest_read(q->arena, s->data, s->size, s->content_type, ret, &text))
        return fail(why, ERR_UPSTREAM, "'%.100s' returned an invalid manifest", s->repo);
    return OK;
}

/* Gives the first valid manifest or, after JUDGE, the first with the judged digest. */
static enum err compose_manifest(const struct document_request *q, const struct document_source *sources,
                                 unsigned count, struct buf *ret, struct document_answer *answer,
                                 struct why *why)
{
    const char *judged = variant_rest(q->variant), *digest;
    enum err e = fail(why, ERR_AGAIN, "the manifest changed during the request; try again");
    struct oci_manifest m;

    for (unsigned i = 0; i < count; i++) {
        digest = digest_of(q, &sources[i]);
        if ((*judged && strcmp(judged, digest) != 0) || (e = read_manifest(q, &sources[i], &m, why)))
            continue;
        answer->content_type = m.media_type;
        answer->headers[0][0] = "Docker-Content-Digest";
        answer->headers[0][1] = digest;
        return buf_add(ret, sources[i].data, sources[i].size);
    }
    return e;
}

static const struct document_kind manifest_kind = {
    .name = "oci-manifest",
    .digest_header = "docker-content-digest",
    .limit = MANIFEST_LIMIT,
    .compose = compose_manifest,
    .content = &oci_content,
};

/* The known date of `digest`. -1: not read yet. */
static int64_t date_of(const char *dates, const char *digest)
{
    const char *at = strstr(dates, digest);

    return at && at[strlen(digest)] == '=' ? strtoll(at + strlen(digest) + 1, NULL, 10) : -1;
}

static json_t *parts_of(struct arena *a, const struct oci_manifest *m)
{
    json_t *parts = json_array();

    for (unsigned i = 0; i < m->reference_count && json_array_size(parts) < PARTS_MOST; i++)
        if (m->references[i].manifest)
            json_array_append_new(parts, json_string(oci_digest_text(a, &m->references[i].digest)));
    return parts;
}

/* The digest of the image that an attachment accompanies. NULL: the manifest is an image, or the reference
 * is an ordinary tag. */
static const char *subject_of(const struct document_request *q, const struct oci_manifest *m)
{
    const char *reference = arena_strndup(q->arena, q->variant, strcspn(q->variant, " "));
    struct oci_digest subject = m->subject;
    bool has_subject = by_digest(reference) ? m->has_subject : oci_tag_subject(q->arena, reference, &subject);

    return m->kind == OCI_KIND_ATTACHMENT && has_subject ? oci_digest_text(q->arena, &subject) : NULL;
}

/* {repo, judged, digest, created, ask?, image?, parts, subject?, layers?, oci?}. `ask`: the digest of the
 * object that has the date; `image`: that object is an image, not a configuration; `oci`: the manifest has
 * OCI's media type. */
static json_t *facts_of(const struct document_request *q, const struct document_source *s,
                        const struct oci_manifest *m)
{
    const char *dated_by = oci_digest_text(q->arena, &m->dated_by);
    /* The publisher chooses the dates in an image, so the registry's own comes first. */
    int64_t created = s->modified_ms > 0 ? s->modified_ms : oci_manifest_created_ms(m);
    json_t *facts =
        json_pack("{s:s, s:b, s:s, s:o, s:s*}", "repo", s->repo, "judged", s->policy != NULL, "digest",
                  digest_of(q, s), "parts", parts_of(q->arena, m), "subject", subject_of(q, m));

    if (m->doubtful_layers) {
        json_object_set(facts, "layers", m->doubtful_layers);
        json_object_set_new(facts, "oci", json_boolean(strcmp(m->media_type, TYPE_OCI_MANIFEST) == 0));
    }
    if (!created && m->dated_by_kind != OCI_DATED_BY_NOTHING)
        created = date_of(variant_rest(q->variant), dated_by);
    if (created < 0) {
        json_object_set_new(facts, "ask", json_string(dated_by));
        json_object_set_new(facts, "image", json_boolean(m->dated_by_kind == OCI_DATED_BY_IMAGE));
    }
    json_object_set_new(facts, "created", json_integer(created));
    return facts;
}

static enum err compose_facts(const struct document_request *q, const struct document_source *sources,
                              unsigned count, struct buf *ret, struct document_answer *answer,
                              struct why *why)
{
    json_t *list = json_array();
    enum err e = OK;

    for (unsigned i = 0; i < count; i++) {
        struct oci_manifest m;
        enum err bad = read_manifest(q, &sources[i], &m, why);
        if (!bad)
            json_array_append_new(list, facts_of(q, &sources[i], &m));
        e = bad ? bad : e;
    }
    if (json_array_size(list))
        return document_json(list, ret, answer);
    json_decref(list);
    return e;
}

static const struct document_kind facts_kind = {
    .name = "oci-facts",
    .digest_header = "docker-content-digest",
    .limit = MANIFEST_LIMIT,
    .compose = compose_facts,
    .content = &oci_content,
};

/* image-spec, "Image Configuration": the creation date, in ms. */
static enum err compose_config(const struct document_request *q, const struct document_source *sources,
                               unsigned count, struct buf *ret, struct document_answer *answer,
                               struct why *why)
{
    json_t *root = json_read(sources[0].data, sources[0].size, 0, NULL);
    int64_t ms = oci_created_ms(json_string_value(json_object_get(root, "created")));

    (void)q, (void)count, (void)why;
    json_decref(root);
    answer->content_type = "text/plain";
    return buf_printf(ret, "%lld", (long long)ms);
}

static const struct document_kind config_kind = {
    .name = "oci-config",
    .limit = CONFIG_LIMIT,
    .compose = compose_config,
};

/* Gives "archive" or "other". */
static enum err compose_layer(const struct document_request *q, const struct document_source *sources,
                              unsigned count, struct buf *ret, struct document_answer *answer,
                              struct why *why)
{
    answer->content_type = "text/plain";
    return buf_printf(ret, "%s", oci_layer_is_archive(sources->data, sources->size) ? "archive" : "other");
}

static const struct document_kind layer_kind = {
    .name = "oci-layer",
    .limit = LAYER_LIMIT,
    .compose = compose_layer,
};

/* --- documents --- */

static struct document document_of(struct ask *q, const struct document_kind *kind, const char *reference,
                                   const char *more)
{
    struct arena *a = &q->call->req->arena;
    struct oci_digest digest;
    struct digest_values expected;
    bool blob = kind == &config_kind || kind == &layer_kind;
    struct document d = {
        .kind = kind,
        .package = q->call->image,
        .accept = blob ? NULL : ACCEPT,
        .owns = remote_owns,
        .variant = *more ? arena_printf(a, "%s %s", reference, more) : reference,
        .url_path = arena_printf(a, "v2/%s/%s/%s", q->call->image, blob ? "blobs" : "manifests", reference),
    };

    if (!oci_digest_parse(reference, &digest)) {
        d.path = tag_path(a, q->call->image, reference);
        d.digest_folder = arena_printf(a, "%s/_manifests/sha256", q->call->image);
        return d;
    }
    d.path = blob ? blob_path(a, q->call->image, &digest) : manifest_path(a, q->call->image, &digest);
    d.forever = true;
    d.takes_any_copy = !q->asks_all;
    expected = oci_digest_values(&digest);
    d.expected = arena_memdup(a, &expected, sizeof expected);
    return d;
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
        struct document layer = document_of(q, &layer_kind, q->wanted, "");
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
    if (!digest)
        repo = download_sender(req, repo, c->pull.path, &stored);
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
    hosted_use_note(c, repo, digest);
}

static void manifest_send(void *ask)
{
    struct ask *q = ask;
    const struct repo *repo = oci_repo(q->call);
    struct document d;

    if (!repo)
        return;
    d = document_of(q, &manifest_kind, q->call->reference, q->digest ? q->digest : "");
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

static void on_date(struct http_request *req, enum err e, const struct why *why, const char *data,
                    size_t size, void *arg)
{
    struct ask *q = arg;
    char text[24] = "0";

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

/* Reads the date of `digest`, a configuration or an image. */
static void learn(struct ask *q, const struct repo *member, const char *digest, bool image)
{
    struct document d = document_of(q, image ? &facts_kind : &config_kind, digest, image ? q->dates : "");

    q->wanted = digest;
    q->looks++;
    registry_document_read(q->call->req, member, &d, image ? on_image : on_date, q);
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
                                          .released_ms = date_of(q->dates, q->subject) };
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
    enum err e = OK;

    if (!member)
        return false;
    if (n.released_ms < 0 && q->looks >= LOOKS)
        n.released_ms = 0;
    q->digest = n.version;
    q->doubtful_layers = layers_to_check(q, member, facts);
    q->call->pull.member = repo_ref_of(member);
    if (q->call->short_image) { /* blocks of that name hold too; the age counts under the full name */
        struct policy_named old = { q->call->short_image, n.alias, n.version, .released_ms = 1 };
        e = registry_judge(w, member, &old, &why, &until_ms);
    }
    if (!e && !json_is_true(json_object_get(facts, "judged"))) {
        answer(q);
        return true;
    }
    if (!e && follows_subject(q, member, n, facts))
        return true;
    if (!e)
        e = registry_judge(w, member, &n, &why, &until_ms);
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

static void on_facts(struct http_request *req, enum err e, const struct why *why, const char *data,
                     size_t size, void *arg)
{
    struct ask *q = arg;
    json_t *list = e ? NULL : json_read(data, size, 0, NULL);
    const json_t *facts;
    bool settled = false;
    size_t i;

    if (e) {
        if (q->asks_all && q->err)
            refuse(q);
        else
            manifest_failed(req, e, why);
        return;
    }
    q->err = OK;
    json_array_foreach (list, i, facts)
        if ((settled = judge(q, facts)))
            break;
    json_decref(list);
    if (settled)
        return;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &q->call->repo);
    if (!q->asks_all && by_digest(q->call->reference) && repo && repository_kind(repo) == REPO_GROUP) {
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
    d = document_of(q, &facts_kind, q->call->reference, q->dates);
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
    *q = (struct ask){ .call = c, .dates = "" };
    c->req->context = c;
    if (registry_gates_pulls(repo) || remote_judges(c, repo))
        ask_facts(q);
    else
        manifest_send(q);
}
