/* SPDX-License-Identifier: Apache-2.0 */
/* How helm repositories store their packages, and rebuild a lost index (pantera/packages/model.h).
 *
 * One index lists all charts of a repository. Each of its entries is read as a release, with the chart's name
 * in `variant`. */
#include "pantera/packages/rebuild.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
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
    const char *path = json_string_value(json_array_get(json_object_get(entry, "urls"), 0));
    struct release r = { .version = json_get_text(entry, "version"), .variant = name, .record = entry };
    struct arena *a = all->arena;

    if (path) {
        release_add_file(&r, a, &(struct release_file){ .path = path });
        release_add_file(
            &r, a, &(struct release_file){ .path = arena_printf(a, "%s.prov", path), .may_miss = true });
    }
    releases_add(all, &r);
}

static enum err charts_read(struct releases *all, const char *data, size_t size, struct why *why)
{
    enum err e = helm_index_read(data, size, &all->document, why);
    json_t *entries = json_object_get(json_in(all->arena, all->document), "entries"), *list, *entry;
    const char *name;
    size_t i;

    json_object_foreach (entries, name, list)
        json_array_foreach (list, i, entry)
            chart_add(all, name, entry);
    return e;
}

static enum err charts_write(const struct releases *all, struct buf *ret)
{
    json_t *entries = json_object();

    for (unsigned i = 0; i < all->count; i++) {
        const struct release *r = &all->list[i];
        if (!json_object_get(entries, r->variant))
            json_object_set_new(entries, r->variant, json_array());
        json_array_append(json_object_get(entries, r->variant), r->record);
    }
    json_object_set_new(all->document, "entries", entries);
    helm_index_sort(all->document);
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
