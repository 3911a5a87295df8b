/* SPDX-License-Identifier: Apache-2.0 */
/* How helm repositories store their packages, and rebuild a lost index (pantera/packages/model.h).
 *
 * One index lists all charts of a repository. Each of its entries is read as a release, with the chart's name
 * in `variant`. charts_read takes only those entries out of the document that an edit concerns, and
 * charts_write puts back the ones that are left. */
#include "pantera/packages/rebuild.h"

#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/parse/folded.h"
#include "pantera/registry/write_policy.h"
#include "src/formats/common/clients.h"
#include "src/formats/helm/helm.h"

static bool plan(struct rebuild *r)
{
    r->plan.folders[0] = "charts";
    return strcmp(r->lost.path, HELM_INDEX) == 0;
}

static void uploads(struct rebuild *r, struct rebuild_upload *upload)
{
    if (write_policy_redeploys(r->config)) /* a replaced chart is as old as its new content */
        upload->released_ms = upload->file->modified_ms;
    if (!text_has_suffix(upload->path, ".prov"))
        rebuild_add(r, upload);
}

/* --- the index as releases --- */

static void chart_add(struct releases *all, const char *name, json_t *entry)
{
    struct arena *a = all->arena;
    const char *path = helm_entry_path(a, entry);
    struct release r = { .version = folded_get_text(a, entry, "version"),
                         .variant = arena_strdup(a, name),
                         .record = json_in(a, json_incref(entry)) };

    if (path) {
        release_add_file(&r, a, &(struct release_file){ .path = path });
        release_add_file(
            &r, a, &(struct release_file){ .path = arena_printf(a, "%s.prov", path), .may_miss = true });
    }
    releases_add(all, &r);
}

static bool is_concerned(const struct releases_edit *edit, const json_t *entry, struct arena *scratch)
{
    if (!edit || !edit->concerns)
        return true;
    arena_reset(scratch);
    const char *path = helm_entry_path(scratch, entry);
    return !path || edit->concerns(edit, path) ||
           edit->concerns(edit, arena_printf(scratch, "%s.prov", path));
}

/* A list that loses no entry stays folded. */
static void versions_take(struct releases *all, json_t *entries, const char *name, struct arena *scratch)
{
    json_t *list = folded_open(json_object_get(entries, name)), *others = json_array(), *entry;
    size_t i;

    json_array_foreach (list, i, entry) {
        if (budget_spent())
            break;
        if (is_concerned(all->edit, entry, scratch))
            chart_add(all, name, entry);
        else
            json_array_append(others, entry);
    }
    if (json_array_size(others) < json_array_size(list))
        json_object_set(entries, name, others);
    json_decref(others);
    json_decref(list);
}

static enum err charts_read(struct releases *all, const char *data, size_t size, struct why *why)
{
    enum err e = helm_index_open(data, size, &all->document, why);
    json_t *entries = json_object_get(json_in(all->arena, all->document), "entries");
    struct arena scratch;

    arena_init(&scratch);
    for (void *at = json_object_iter(entries); at; at = json_object_iter_next(entries, at))
        versions_take(all, entries, json_object_iter_key(at), &scratch);
    arena_release(&scratch);
    return e;
}

static enum err charts_write(const struct releases *all, struct buf *ret)
{
    for (unsigned i = 0; i < all->count; i++)
        helm_index_add(all->document, all->list[i].variant, all->list[i].record);
    return helm_index_write(all->document, ret);
}

/* --- paths --- */

static const char *charts_path(struct arena *a, const char *package)
{
    return HELM_INDEX;
}

void identify_helm(struct arena *a, const char *path, struct file_identity *ret)
{
    const char *name, *version;

    if (helm_file_read(a, path_file_name(path), &name, &version))
        *ret = (struct file_identity){ .package = name,
                                       .version = version,
                                       .completed_by = text_without_suffix(a, path, ".prov") };
}

const char *variant_helm(struct arena *a, const char *path)
{
    return text_has_suffix(path, ".tgz") ? "" : NULL; /* a provenance file is a signature */
}

const struct package_model helm_model = {
    .kind = MODEL_CATALOG,
    .path = charts_path,
    .content_type = "application/json",
    .limit = HELM_INDEX_LIMIT,
    .read = charts_read,
    .write = charts_write,
    .publish = &helm_chart,
    .plan = plan,
    .uploads = uploads,
};
