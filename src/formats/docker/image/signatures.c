/* SPDX-License-Identifier: Apache-2.0 */
/* Lets the target of a copy reject images that none of its trusted keys has signed. Every manifest of the
 * plan counts, because a referrer can be an image too. A manifest passes if it is signed, if it is a member
 * of a signed index, or if it is an attachment that no runtime can run.
 *
 *   LIST (pool) → VERIFY each signature (pool) → JUDGE (pool) → check each doubtful LAYER → done
 *
 * A layer of an unsigned attachment is *doubtful* if a runtime could run it, were it an archive. */
#include "src/formats/docker/image/signatures.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "pantera/sign/cosign.h"
#include "pantera/worker.h"
#include "src/formats/docker/docker.h"

/* A signature takes a few kilobytes, so a larger bundle is an attestation. */
enum { SIGNATURE_BYTES_MAX = 1 << 20 };
enum { SIGNATURES_MAX = 1000, MANIFEST_BYTES_MAX = 32 << 20 }; /* of one copy */

struct manifest {
    const char *content_type;
    const char *digest;
    const char *subject; /* the digest that its tag or its own text attaches it to; or "" */
    const json_t *json;
    enum cosign_verdict verdict; /* the best verdict on any of its signatures */
    bool is_approved;            /* it is trusted, or is a member of an approved index */
};

struct signature {
    struct oci_descriptor layer;
    struct manifest *image;
};

struct doubtful_layer {
    const char *digest;
    const struct manifest *attachment;
};

/* In the arena of the plan. */
struct signature_check {
    struct copy_plan *plan;
    struct worker *worker;
    struct repo_ref from;
    struct arena *arena;
    const char *keys;
    struct manifest *manifests; /* the first one was named by the user */
    struct signature *signatures;
    struct doubtful_layer *layers;
    unsigned manifest_count, signature_count, layer_count, signature_at, layer_at;
    struct work work;
    enum err err;
    struct why why;
    copy_admit_cb *done;
};

static enum err refuse(struct signature_check *s, const struct manifest *m)
{
    static const char *const problems[] = {
        [COSIGN_NOTHING] = "has no signature",
        [COSIGN_ATTESTATION] = "has an attestation, such as a signed SBOM, but no signature",
        [COSIGN_DAMAGED] = "has a signature that cannot be read",
        [COSIGN_OTHER_KEY] = "is signed, but not with a key in trusted_keys",
        [COSIGN_OTHER_DIGEST] = "has a signature that was made for another digest",
    };

    if (m != s->manifests)
        return fail(&s->why, ERR_FORBIDDEN,
                    "'%.40s' accepts only signed images, but the attached manifest %.71s may be an image and "
                    "has no trusted signature. Sign or delete it",
                    s->plan->order.to, m->digest);
    return fail(&s->why, ERR_FORBIDDEN,
                "'%.40s' accepts only signed images, but %.71s %s. Run cosign sign with a trusted key",
                s->plan->order.to, m->digest, problems[m->verdict]);
}

/* --- LIST --- */

/* A signature names a digest, so the bytes that were read must be those that are copied, and must have the
 * digest in their path. */
static enum err manifest_add(struct signature_check *s, const char *path, struct copy_source source)
{
    struct arena *a = s->arena;
    struct oci_digest digest = oci_digest_of(source.digests, DIGEST_SHA256), tagged;
    unsigned char read[32];
    const char *image;

    sha256(source.data, source.size, read);
    if (memcmp(read, source.digests->sha256, sizeof read) != 0)
        return fail(&s->why, ERR_CONFLICT, "'%.150s' changed during the copy; try again", path);
    bool is_tag = strstr(path, "/_tags/") != NULL;
    if (!is_tag &&
        (!oci_manifest_at(a, path, &image, &digest) || !oci_digest_matches(&digest, source.digests)))
        return fail(&s->why, ERR_CONFLICT, "'%.150s' does not match its digest; delete it and push it again",
                    path);
    const json_t *json = json_in(a, json_read(source.data, source.size, 0, NULL));
    bool has_subject_tag = is_tag && oci_tag_subject(a, path_file_name(path), &tagged);
    s->manifests = arena_grow(a, s->manifests, s->manifest_count, sizeof *s->manifests);
    s->manifests[s->manifest_count++] = (struct manifest){
        .content_type = source.content_type ? source.content_type : "",
        .digest = oci_digest_text(a, &digest),
        .subject = has_subject_tag ? oci_digest_text(a, &tagged) : oci_parts_of(json).subject.digest,
        .json = json,
    };
    return OK;
}

/* The plan follows all tags and manifests, and the lists of referrers, which are documents. */
static enum err manifests_list(struct signature_check *s)
{
    size_t bytes = 0;
    enum err e = OK;

    for (unsigned i = 0; e == OK && i < s->plan->count; i++) {
        const struct copy_item *item = s->plan->items[i];
        struct copy_source source = copy_source_of(item);
        if (!source.digests || !item->follow || item->document)
            continue;
        if ((bytes += source.size) > MANIFEST_BYTES_MAX)
            return fail(&s->why, ERR_TOO_BIG,
                        "the image's manifests are too large to check their signatures");
        e = manifest_add(s, item->path, source);
    }
    return e;
}

static void verdict_note(struct manifest *image, enum cosign_verdict verdict)
{
    if (verdict > image->verdict)
        image->verdict = verdict;
}

/* The first entry with a digest stands for all of them: a tag and its manifest are both in the plan. */
static struct manifest *manifest_find(const struct signature_check *s, const char *digest)
{
    for (unsigned i = 0; i < s->manifest_count; i++)
        if (strcmp(s->manifests[i].digest, digest) == 0)
            return &s->manifests[i];
    return NULL;
}

static enum err signatures_add(struct signature_check *s, const struct manifest *attachment)
{
    struct manifest *image = manifest_find(s, attachment->subject);
    struct oci_list layers = oci_parts_of(attachment->json).layers;

    for (size_t i = 0; image && i < layers.count; i++) {
        struct oci_descriptor layer = oci_list_at(layers, i);
        if (!cosign_reads_type(layer.media_type) || layer.size > SIGNATURE_BYTES_MAX) {
            verdict_note(image,
                         oci_type_is_attestation(layer.media_type) ? COSIGN_ATTESTATION : COSIGN_NOTHING);
            continue;
        }
        if (s->signature_count == SIGNATURES_MAX)
            return fail(&s->why, ERR_TOO_BIG,
                        "the image has more than %d signatures and attestations; delete some",
                        SIGNATURES_MAX);
        s->signatures = arena_grow(s->arena, s->signatures, s->signature_count, sizeof *s->signatures);
        s->signatures[s->signature_count++] = (struct signature){ layer, image };
    }
    return OK;
}

static void list(struct work *work)
{
    struct signature_check *s = container_of(work, struct signature_check, work);
    enum err e = manifests_list(s);

    for (unsigned i = 0; e == OK && i < s->manifest_count; i++)
        e = signatures_add(s, &s->manifests[i]);
    s->err = e;
}

/* --- JUDGE --- */

static void approvals_spread(struct signature_check *s)
{
    struct manifest **queue = arena_alloc(s->arena, s->manifest_count * sizeof(struct manifest *));
    unsigned count = 0;

    for (unsigned i = 0; i < s->manifest_count; i++)
        if ((s->manifests[i].is_approved = s->manifests[i].verdict == COSIGN_TRUSTED))
            queue[count++] = &s->manifests[i];
    for (unsigned at = 0; at < count; at++) {
        struct oci_list members = oci_parts_of(queue[at]->json).members;
        for (size_t i = 0; i < members.count; i++) {
            struct manifest *member = manifest_find(s, oci_list_at(members, i).digest);
            if (member && !member->is_approved) {
                member->is_approved = true;
                queue[count++] = member;
            }
        }
    }
}

/* People pull what has a tag of their choice, so an attachment gets no such tag without a signature. */
static bool gets_chosen_tag(const struct signature_check *s)
{
    const char *version = s->plan->order.to_version;

    return oci_tag_valid(version) && !oci_tag_subject(s->arena, version, &(struct oci_digest){ 0 });
}

static enum err manifest_judge(struct signature_check *s, const struct manifest *m)
{
    const struct manifest *first = manifest_find(s, m->digest);
    const json_t *digest;
    size_t i;

    if (first->is_approved)
        return OK;
    if (oci_kind_of(m->json) != OCI_KIND_ATTACHMENT || (m == s->manifests && gets_chosen_tag(s)))
        return refuse(s, first);
    const json_t *digests = json_in(s->arena, oci_doubtful_layers(m->json, m->content_type));
    json_array_foreach (digests, i, digest) {
        s->layers = arena_grow(s->arena, s->layers, s->layer_count, sizeof *s->layers);
        s->layers[s->layer_count++] = (struct doubtful_layer){ json_string_value(digest), first };
    }
    if (s->layer_count > 2 * COPY_FILES)
        return fail(&s->why, ERR_TOO_BIG, "the image's attachments have too many layers to check");
    return OK;
}

static void judge(struct work *work)
{
    struct signature_check *s = container_of(work, struct signature_check, work);

    approvals_spread(s);
    for (unsigned i = 0; s->err == OK && i < s->manifest_count; i++)
        s->err = manifest_judge(s, &s->manifests[i]);
}

/* --- on the loop --- */

/* NULL: the check has ended with an error. */
static const struct repo *source_or_end(struct signature_check *s)
{
    const struct repo *from = repo_ref_get(s->worker->registry, &s->from);

    if (s->err == OK && !from)
        s->err = fail(&s->why, ERR_NOT_FOUND, "the repository no longer exists");
    if (s->err == OK)
        return from;
    s->done(s->plan, s->err, &s->why);
    return NULL;
}

/* No file has the path of an invalid digest. */
static const char *layer_path(const struct signature_check *s, const char *text)
{
    static const struct oci_digest invalid = { .algorithm = "invalid", .hex = "0" };
    struct oci_digest parsed;

    return blob_path(s->arena, s->plan->order.package, oci_digest_parse(text, &parsed) ? &parsed : &invalid);
}

static void error_keep(struct signature_check *s, enum err e, const struct why *why)
{
    s->err = e;
    if (e != OK && why)
        s->why = *why;
}

/* Pool thread. */
static enum err layer_head_check(int fd, struct why *why, void *arg)
{
    struct buf head;

    buf_init(&head, KIB(1));
    enum err e = look_until(fd, OCI_LAYER_HEAD_BYTES, &head, why);
    if (e == OK && oci_layer_is_archive(head.data, head.length))
        e = ERR_FORBIDDEN;
    buf_free(&head);
    return e;
}

void oci_layer_check(struct worker *w, const struct repo *repo, const char *path, stage_looked_cb *done,
                     void *arg)
{
    registry_look(w, repo, path, INT64_MAX, layer_head_check, done, arg);
}

static void layer_next(struct signature_check *s);

static void on_layer_checked(enum err e, const struct why *why, void *arg)
{
    struct signature_check *s = arg;
    const struct manifest *attachment = s->layers[s->layer_at++].attachment;

    if (e == ERR_FORBIDDEN || e == ERR_NOT_FOUND)
        s->err = refuse(s, attachment);
    else
        error_keep(s, e, why);
    layer_next(s);
}

static void layer_next(struct signature_check *s)
{
    const struct repo *from = source_or_end(s);

    if (from && s->layer_at == s->layer_count)
        s->done(s->plan, OK, NULL);
    else if (from)
        oci_layer_check(s->worker, from, layer_path(s, s->layers[s->layer_at].digest), on_layer_checked, s);
}

static void on_judged(struct work *work)
{
    layer_next(container_of(work, struct signature_check, work));
}

/* Pool thread. */
static enum err signature_verify(int fd, struct why *why, void *arg)
{
    const struct signature_check *s = arg;
    const struct signature *signature = &s->signatures[s->signature_at];
    struct buf text;

    buf_init(&text, SIGNATURE_BYTES_MAX);
    enum err e = look_read(fd, &text, why);
    const struct cosign_layer layer = { signature->layer.media_type, signature->layer.annotations, text.data,
                                        text.length };
    if (e == OK)
        verdict_note(signature->image, cosign_verify(s->keys, signature->image->digest, &layer));
    buf_free(&text);
    return e;
}

static void signature_next(struct signature_check *s);

static void on_verified(enum err e, const struct why *why, void *arg)
{
    struct signature_check *s = arg;
    struct manifest *image = s->signatures[s->signature_at++].image;

    if (e == ERR_NOT_FOUND || e == ERR_TOO_BIG)
        verdict_note(image, COSIGN_DAMAGED);
    else
        error_keep(s, e, why);
    signature_next(s);
}

static void signature_next(struct signature_check *s)
{
    const struct repo *from = source_or_end(s);

    if (!from)
        return;
    while (s->signature_at < s->signature_count &&
           s->signatures[s->signature_at].image->verdict == COSIGN_TRUSTED)
        s->signature_at++;
    if (s->signature_at == s->signature_count)
        work_submit_to(WORK_REWRITES, &s->work, &s->worker->loop, judge, on_judged);
    else
        registry_look(s->worker, from, layer_path(s, s->signatures[s->signature_at].layer.digest),
                      SIGNATURE_BYTES_MAX, signature_verify, on_verified, s);
}

static void on_listed(struct work *work)
{
    signature_next(container_of(work, struct signature_check, work));
}

void oci_signatures_check(struct copy_plan *plan, struct worker *w, const struct repo *from,
                          const struct repo *to, copy_admit_cb *done)
{
    const char *keys = trusted_keys_of(json_object_get(to->config, "repo"));

    if (!keys) {
        done(plan, OK, NULL);
        return;
    }
    struct signature_check *s = arena_alloc(plan->arena, sizeof *s);
    *s = (struct signature_check){ .plan = plan,
                                   .worker = w,
                                   .from = repo_ref_of(from),
                                   .arena = plan->arena,
                                   .keys = arena_strdup(plan->arena, keys),
                                   .done = done };
    work_submit_to(WORK_REWRITES, &s->work, &w->loop, list, on_listed);
}
