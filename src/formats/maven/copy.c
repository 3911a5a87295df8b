/* SPDX-License-Identifier: Apache-2.0 */
/* Completes a copy (format.copy). The target judges each file as an upload. Its metadata is computed from the
 * files, except for the prefix of a plugin, which comes from the source's list of plugins. */
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/packages/copy.h"
#include "src/formats/maven/maven.h"
#include "src/formats/maven/metadata.h"

/* True if the copy includes a file of `artifact`, in the group whose list of plugins is `document`. */
static bool is_copied(struct arena *a, const struct package_restoring *r, const char *document,
                      const char *artifact)
{
    for (unsigned i = 0; i < r->file_count; i++) {
        struct maven_path p;
        maven_path_parse(a, r->files[i], &p);
        if (p.kind == MAVEN_ARTIFACT && strcmp(p.artifact, artifact) == 0 &&
            strcmp(maven_plugins_path(a, maven_slashes(a, p.group)), document) == 0)
            return true;
    }
    return false;
}

/* Adds the copied plugins of the source's list (r->before) to the target's list (`data`). ERR_AGAIN leaves
 * the target's list as it is. */
static enum err plugins_merge(struct upload *u, const char *data, size_t size, struct buf *ret,
                              struct why *why)
{
    const struct package_restoring *r = u->format;
    struct maven_metadata all, source;

    if (!text_has_suffix(u->document, ".xml")) /* a note of 0.6.0 about a snapshot, which is not copied */
        return ERR_AGAIN;
    maven_metadata_init(&all, &u->arena);
    maven_metadata_init(&source, &u->arena);
    enum err e = maven_metadata_read(&source, r->before, r->before_size, why);
    if (e || (data && (e = maven_metadata_read(&all, data, size, why))))
        return e;
    for (unsigned i = 0; i < source.plugin_count; i++)
        if (source.plugins[i].artifact_id &&
            is_copied(&u->arena, r, u->document, source.plugins[i].artifact_id))
            maven_metadata_add_plugin(&all, &source.plugins[i]);
    maven_metadata_finish(&all);
    maven_metadata_render(&all, ret);
    return all.plugin_count ? buf_err(ret) : ERR_AGAIN;
}

enum err maven_copy(struct copy_plan *plan, struct why *why)
{
    static const struct package_document plugins = { "text/xml", MAVEN_METADATA_LIMIT, plugins_merge };
    const json_t *config = json_object_get(plan->to->config, "repo");
    struct arena *a = plan->arena;
    enum err e = OK;

    for (unsigned i = 0, count = plan->count; !e && i < count; i++) {
        struct copy_item *item = plan->items[i];
        struct maven_path p;
        if (strncmp(item->path, ".maven/", strlen(".maven/")) == 0) { /* the root folder has these lists */
            *item = (struct copy_item){
                .path = item->path, .to = item->path, .shared = true, .document = &plugins
            };
            continue;
        }
        maven_path_parse(a, item->path, &p);
        e = maven_judge(config, plan->to->name, item->path, &p, why);
        item->rule = maven_is_final(config, &p) ? FILE_FINAL : FILE_REPLACE;
        if (p.kind == MAVEN_ARTIFACT)
            copy_add(plan, &(struct copy_item){ .path = maven_plugins_path(a, maven_slashes(a, p.group)),
                                                .optional = true,
                                                .shared = true,
                                                .document = &plugins });
    }
    return e;
}
