/* SPDX-License-Identifier: Apache-2.0 */
/* How nuget repositories store their packages, and rebuild a lost index (pantera/packages/model.h). */
#include "pantera/packages/rebuild.h"

#include <string.h>

#include "pantera/base/text.h"
#include "src/formats/common/clients.h"
#include "src/formats/nuget/nuget.h"

void identify_nuget(struct arena *a, const char *path, struct file_identity *ret)
{
    identify_release(a, path, ret);
    if (text_has_suffix(path, ".nuspec"))
        ret->kind = FILE_DESCRIPTOR;
}

const char *variant_nuget(struct arena *a, const char *path)
{
    return text_lower(a, path_file_name(path)); /* it has the normalized version */
}

static bool plan(struct rebuild *r)
{
    struct nuget_symbol symbol;

    if (!nuget_symbol_parse(&r->arena, r->lost.path, &symbol))
        return rebuild_plan_releases(r);
    r->plan =
        (struct rebuild_plan){ symbol.id, { arena_printf(&r->arena, "%s/%s", symbol.id, symbol.version) } };
    return true;
}

/* The row of the file with the same path but another extension, or NULL. */
static const struct stored_file *sibling(struct rebuild *r, const char *path, const char *extension)
{
    int stem = (int)(strrchr(path, '.') - path);

    return rebuild_file(r, arena_printf(&r->arena, "%.*s%s", stem, path, extension));
}

/* Symbols must be replayed after their package, but after an import they can have the earlier date. The rows
 * are in the order of the replay, so comparing their addresses tells which comes first. */
static void uploads(struct rebuild *r, struct rebuild_upload *upload)
{
    const struct stored_file *file = upload->file;

    if (text_has_suffix(file->path, ".snupkg")) {
        const struct stored_file *package = sibling(r, file->path, ".nupkg");
        upload->kind = &snupkg_publish;
        if (!package || package < file)
            rebuild_add(r, upload);
        return;
    }
    rebuild_add(r, upload);
    const struct stored_file *symbols =
        text_has_suffix(file->path, ".nupkg") ? sibling(r, file->path, ".snupkg") : NULL;
    if (symbols && symbols < file)
        rebuild_add(
            r, &(struct rebuild_upload){ symbols, symbols->path, "", symbols->created_ms, &snupkg_publish });
}

const struct package_model nuget_model = {
    RELEASE_LIST,
    .can_yank = true,
    .amend = nuget_amend,
    .publish = &nupkg_publish,
    .loses = "the unlisted status of versions",
    .plan = plan,
    .uploads = uploads,
};
