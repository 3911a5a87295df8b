/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that the repository has everything that a pushed manifest refers to.
 *
 * A client does not upload a part that it has found, but the last image with that part can be deleted before
 * the manifest arrives. The repository then keeps the part as a deleted file, and the push restores it. A
 * deleted manifest is read first, so that the same commit restores its layers too.
 *
 * Reading pauses the upload's `compare`, which then runs again from the start. So each run of
 * oci_references_check reads at most one more deleted manifest, and the last run restores the parts. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/packages/package_restore.h"
#include "pantera/registry/restore.h"
#include "pantera/worker.h"
#include "src/formats/docker/docker.h"

enum { DELETED_MANIFESTS_MAX = 64 }; /* that one push restores */

struct deleted_manifest { /* in the upload's arena */
    struct upload *upload;
    const char *path;
    struct oci_manifest m;
    struct deleted_manifest *next;
};

struct reference_check {
    struct upload *upload;
    struct worker *worker;
    const struct repo *repo;
    struct deleted_manifest **read; /* the list of those that were read */
    json_t *to_restore;             /* paths */
    const char *unread;             /* the path of a deleted manifest that has to be read first; or NULL */
};

/* --- reading a deleted manifest --- */

static enum err deleted_parse(int fd, struct why *why, void *arg)
{
    struct deleted_manifest *d = arg;
    struct buf text;

    buf_init(&text, MANIFEST_LIMIT);
    enum err e = look_read(fd, &text, why);
    if (e == OK)
        e = oci_manifest_parse(&d->upload->arena, text.data, text.length, NULL, &d->m, why);
    buf_free(&text);
    return e;
}

static void on_deleted_read(enum err e, const struct why *why, void *arg)
{
    upload_compare_resume(((struct deleted_manifest *)arg)->upload, e, why);
}

static enum err deleted_read(struct reference_check *c, struct why *why)
{
    struct upload *u = c->upload;
    struct deleted_manifest *d = arena_alloc(&u->arena, sizeof *d);

    *d = (struct deleted_manifest){ .upload = u, .path = c->unread, .next = *c->read };
    if (!registry_look_deleted_at(c->worker, &u->arena, c->repo, d->path, deleted_parse, on_deleted_read, d))
        return fail(why, ERR_NOT_FOUND, "'%.200s' was deleted; push it again", d->path);
    *c->read = d;
    upload_compare_pause(u);
    return OK;
}

/* --- finding one part --- */

static const char *part_path(const struct reference_check *c, const struct oci_digest *d, bool is_manifest)
{
    struct upload *u = c->upload;

    return is_manifest ? manifest_path(&u->arena, u->package, d) : blob_path(&u->arena, u->package, d);
}

/* True if the part exists. The commit then expects it, which keeps a collection from deleting it. */
static bool part_expect(struct reference_check *c, const char *path)
{
    struct registry_stat stat;

    if (registry_stat(c->worker->registry, &c->upload->arena, c->repo, path, &stat) != OK)
        return false;
    upload_expect(c->upload, path, true, NULL);
    return true;
}

/* True if the part is among the deleted files, and is now noted for the commit to restore. */
static bool part_restore(struct reference_check *c, const char *path, bool is_manifest)
{
    struct deleted_manifest *d = *c->read;
    unsigned read_count = 0;

    if (!registry_deleted_serves_pushes(c->worker, c->repo, path))
        return false;
    for (; is_manifest && d && strcmp(d->path, path) != 0; d = d->next)
        read_count++;
    if (read_count == DELETED_MANIFESTS_MAX)
        return false;
    if (is_manifest && !d)
        c->unread = path;
    json_object_set_new(c->to_restore, path, json_true());
    return true;
}

/* Returns the path of the part, which exists or can be restored; or NULL. */
static const char *part_find(struct reference_check *c, const struct oci_reference *r)
{
    const char *path = part_path(c, &r->digest, r->manifest);

    if (part_expect(c, path))
        return path;
    const char *other_path = r->either ? part_path(c, &r->digest, !r->manifest) : NULL;
    if (other_path && part_expect(c, other_path))
        return other_path;
    if (part_restore(c, path, r->manifest))
        return path;
    return other_path && part_restore(c, other_path, !r->manifest) ? other_path : NULL;
}

/* --- all references --- */

/* `ends_claims`: the push is finished with this manifest, so it no longer claims the parts (commit_claim). */
static enum err references_find(struct reference_check *c, const struct oci_manifest *m, bool ends_claims,
                                struct why *why)
{
    struct upload *u = c->upload;
    bool is_sparse = repo_settings_read(u->config).sparse_manifests;

    for (unsigned i = 0; i < m->reference_count; i++) {
        const char *path = part_find(c, &m->references[i]);
        if (path && ends_claims)
            upload_claim_part(u, path, CLAIM_END);
        if (!path && !is_sparse)
            return fail(why, ERR_NOT_FOUND, "%s not found in '%.100s/%.100s'",
                        oci_digest_text(&u->arena, &m->references[i].digest), u->repo, u->package);
    }
    return OK;
}

enum err oci_references_check(struct upload *u, struct worker *w, const struct repo *repo,
                              const struct oci_manifest *m, bool is_new, struct deleted_manifest **read,
                              struct why *why)
{
    struct reference_check c = { .upload = u, .worker = w, .repo = repo, .read = read };
    const char *path;
    json_t *unused;

    c.to_restore = json_in(&u->arena, json_object());
    if (m->has_subject) /* it may be missing */
        (void)part_expect(&c, part_path(&c, &m->subject, true));
    enum err e = references_find(&c, m, is_new, why);
    for (const struct deleted_manifest *d = *read; d && e == OK; d = d->next)
        e = references_find(&c, &d->m, false, why);
    if (e != OK)
        return e;
    if (c.unread)
        return deleted_read(&c, why);
    json_object_foreach (c.to_restore, path, unused)
        upload_restore(u, path);
    return OK;
}
