/* SPDX-License-Identifier: Apache-2.0 */
/* src/packages/index.c: the index of one package. Reads the releases of each source, leaves out the blocked
 * ones, merges the rest and lets the format write the result. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/text.h"
#include "pantera/packages/package.h"
#include "pantera/packages/unknown.h"
#include "pantera/registry/admit.h"
#include "pantera/registry/exposure.h"
#include "pantera/registry/recall.h"

const char *package_hosted(struct arena *a, const char *path, const char *package)
{
    return releases_path(a, package);
}

/* --- merging --- */

static enum err source_read(const struct document_source *s, const struct document_request *q,
                            struct releases *ret, struct why *why)
{
    releases_init(ret, q->arena);
    return s->proxied ? q->kind->parse(s, q, ret, why) : releases_read(ret, s->data, s->size, why);
}

struct refusal { /* of the last release that the policy left out */
    const char *version, *reason;
};

static struct policy_verdict_of release_admit(const struct document_request *q,
                                              const struct document_source *s, const struct releases *all,
                                              const struct release *r, enum entry_check checked)
{
    struct index_entry entry = { .version = r->version,
                                 .path = r->file_count ? r->files->path : NULL,
                                 .digests = r->file_count ? &r->files->digests : NULL,
                                 .released_ms = r->released_ms,
                                 .check = checked,
                                 .is_whole_version = !r->variant,
                                 .is_listed = releases_find(all, release_key(r), r->variant) != NULL };

    if (q->owners)
        entry.unit = arena_printf(q->arena, "%s %s", release_key(r), r->variant ? r->variant : "");
    return index_admit(&(struct admission){ .owners = q->owners }, s, &entry);
}

static void merge(const struct document_request *q, struct releases *all, const struct document_source *s,
                  const struct releases *from, struct refusal *last, struct unknown_fields *unknown)
{
    struct release recalled;

    for (unsigned i = 0; i < from->count && !budget_spent(); i++) {
        const struct release *r = &from->list[i];
        const struct policy_verdict_of verdict = release_admit(q, s, all, r, CHECK_POLICY);
        if (verdict.allowed)
            releases_add(all, r);
        else if (verdict.reason)
            *last = (struct refusal){ r->version, verdict.reason };
        if (unknown->texts && !releases_find(all, release_key(r), r->variant)) {
            unknown_fields_hide(unknown, r->version);
            unknown_fields_hide(unknown, release_key(r));
        }
    }
    for (const struct served_entry *entry; (entry = recall_next(s->recall));)
        if (upstream_release_read(all->arena, entry->text, &recalled) &&
            release_admit(q, s, all, &recalled, CHECK_NO_POLICY).allowed)
            releases_add(all, &recalled);
}

/* These formats cannot verify an upstream's signature, so ours relies on the connection. */
static enum err signable_check(const struct document_source *s, struct why *why)
{
    bool is_exposed = s->is_exposed;

    for (unsigned i = 0; i < s->part_count; i++)
        is_exposed = is_exposed || s->parts[i].is_exposed;
    return is_exposed ? exposure_reject(s, false, why) : OK;
}

enum err package_compose(const struct document_request *q, const struct document_source *sources,
                         unsigned count, struct buf *ret, struct document_answer *answer, struct why *why)
{
    struct releases all, one;
    struct refusal last = { 0 };
    struct unknown_fields unknown = { .q = q, .answer = answer };

    releases_init(&all, q->arena);
    for (unsigned i = 0; i < count; i++)
        if (q->kind->read_fields && sources[i].proxied && sources[i].kind == q->kind)
            q->kind->read_fields(&unknown, &sources[i]);
    for (unsigned i = 0; i < count; i++) {
        enum err e = q->kind->is_signed ? signable_check(&sources[i], why) : OK;
        if (e || (e = source_read(&sources[i], q, &one, why)))
            return e;
        merge(q, &all, &sources[i], &one, &last, &unknown);
    }
    /* Resolvers try other candidates after a 404, but give up or ask for a password after a 403. */
    if (!all.count && last.reason)
        return fail(why, ERR_NOT_FOUND, "all releases of '%.80s' are blocked; %.40s: %.100s", q->package,
                    last.version, last.reason);
    if (!all.count)
        return fail(why, ERR_NOT_FOUND, "no release of '%.150s' is available", q->package);
    enum err e = q->kind->render(q, &all, ret, answer, why);
    return e ? e : unknown_fields_write(&unknown, ret);
}

void package_left_out(const struct document_request *q, struct document_answer *answer, const char *version)
{
    enum { NAMED_BYTES = 200 };
    const char **header = answer->headers[sizeof answer->headers / sizeof *answer->headers - 1];
    const char *before = header[1] ? header[1] : "";

    header[0] = "X-Pantera-Left-Out";
    if (strlen(before) < NAMED_BYTES)
        header[1] = arena_printf(q->arena, "%s%s%s", before, *before ? ", " : "",
                                 percent_encode(q->arena, arena_printf(q->arena, "%.60s", version), true));
}

/* --- files --- */

static enum err index_read(const struct document_source *index, const struct file_want *want, struct arena *a,
                           struct releases *ret, struct why *why)
{
    struct document_request q = { .kind = want->index->kind,
                                  .repo = index->repo,
                                  .base = "",
                                  .path = want->index->path,
                                  .package = want->package,
                                  .variant = want->index->variant,
                                  .arena = a };

    return source_read(index, &q, ret, why);
}

enum err package_find_any(const struct document_source *list, const struct file_want *want, struct arena *a,
                          struct file_facts *ret, struct why *why)
{
    struct releases all;
    enum err e = index_read(list, want, a, &all, why);

    return e == OK && all.count == 0 ? ERR_NOT_FOUND : e;
}

enum err package_locate(const struct document_source *index, const struct file_want *want, struct arena *a,
                        struct file_facts *ret, struct why *why)
{
    struct releases all;
    enum err e = index_read(index, want, a, &all, why);

    for (unsigned i = 0; !e && i < all.count; i++)
        for (unsigned f = 0; f < all.list[i].file_count; f++) {
            const struct release_file *file = &all.list[i].files[f];
            if (strcmp(file->path, want->path) != 0)
                continue;
            *ret = (struct file_facts){ .url = file->url,
                                        .digests = file->digests,
                                        .released_ms = all.list[i].released_ms,
                                        .package = want->package,
                                        .version = all.list[i].version };
            if (f == 0 && want->index->kind->recalls)
                ret->entry = upstream_release_write(a, &all.list[i]);
            return OK;
        }
    return e ? e : fail(why, ERR_NOT_FOUND, "'%.200s' is not in the upstream index", want->path);
}
