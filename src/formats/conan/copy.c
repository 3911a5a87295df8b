/* SPDX-License-Identifier: Apache-2.0 */
/* Completes the copy of a recipe's revision (format.copy) with all its binary packages. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/packages/copy.h"
#include "src/formats/conan/conan.h"

/* The settings of the binary packages, by their ids. */
static enum err infos_merge(struct upload *u, const char *data, size_t size, struct buf *ret, struct why *why)
{
    const struct package_restoring *r = u->format;
    json_t *all = json_in(&u->arena, data ? json_read(data, size, 0, NULL) : json_object());

    if (json_object_update_missing(all, json_in(&u->arena, json_read(r->before, r->before_size, 0, NULL))))
        return fail(why, ERR_INTERNAL,
                    "cannot update the recipe: the stored list of its binary packages is corrupt");
    return json_write(ret, all, 0);
}

enum err conan_copy(struct copy_plan *plan, struct why *why)
{
    static const struct package_document infos = { "application/json", CONAN_PACKAGES_LIMIT, infos_merge };
    const struct copy_order *o = &plan->order;
    const char *folder = arena_printf(plan->arena, "%s/%s", o->package, o->version);

    if (strstr(o->package, "/package/"))
        return fail(why, ERR_BAD_REQUEST,
                    "specify a recipe and its revision; its binary packages are included automatically");
    copy_add_folder(plan, folder, &(struct copy_item){ 0 });
    copy_add(plan, &(struct copy_item){ .path = conan_packages_path(plan->arena, o->package, o->version),
                                        .optional = true,
                                        .document = &infos });
    /* Without `lists_versions`, because a move takes all revisions of a binary package. */
    copy_add_folder(plan, arena_printf(plan->arena, ".packages/%s", folder),
                    &(struct copy_item){ .document = model_document(plan->arena, plan->rules->model) });
    return OK;
}
