/* SPDX-License-Identifier: Apache-2.0 */
/* Publishes symbol packages, and serves their PDB files by the Simple Symbol Query Protocol (SSQP).
 * A PDB file is the hidden file .symbols/NAME/GUID/ID/VERSION, so one seek finds it by its key. The release
 * lists that file, which therefore follows the release when it is deleted, restored or copied. */
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/packages/model.h"
#include "pantera/registry/reach.h"
#include "pantera/reply.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/verbs.h"
#include "src/formats/nuget/nuget.h"

enum { CANDIDATES_MAX = 100 }; /* versions of one repository that contain the same PDB file */

/* --- paths --- */

const char *nuget_symbol_folder(struct arena *a, const char *name, const char *guid)
{
    return arena_printf(a, ".symbols/%s/%s", name, guid);
}

bool nuget_symbol_parse(struct arena *a, const char *path, struct nuget_symbol *ret)
{
    const char *values[FORMAT_PATH_VALUES];

    if (!format_path_fits(a, ".symbols/:name/:guid/:id/:version", path, values))
        return false;
    *ret = (struct nuget_symbol){ values[0], values[1], values[2], values[3] };
    return true;
}

static const char *package_path(struct arena *a, const char *id, const char *version, const char *extension)
{
    return arena_printf(a, "%s/%s/%s.%s.%s", id, version, id, version, extension);
}

/* --- uploads --- */

static const char *symbols_package(struct upload *u)
{
    return package_path(&u->arena, u->package, u->release.version, "nupkg");
}

static enum err symbols_compare(struct upload *u, struct worker *w, const struct repo *repo, struct why *why)
{
    const char *package = symbols_package(u);
    struct registry_stat stat;

    if (registry_stat(w->registry, &u->arena, repo, package, &stat) != OK)
        return fail(why, ERR_NOT_FOUND,
                    "%.100s %.60s has not been published to this repository; push the .nupkg first",
                    u->package, u->release.version);
    upload_expect(u, package, true, NULL);
    return OK;
}

static enum err symbols_extend(struct upload *u, struct release *known, struct why *why)
{
    for (unsigned i = 0; i < u->release.file_count; i++)
        release_add_file(known, &u->arena, &u->release.files[i]);
    return OK;
}

static void symbols_answer(struct http_request *req, const struct upload *u)
{
    if (u->omitted)
        http_set_header(req, "X-NuGet-Warning", arena_strdup(&req->arena, u->omitted));
    http_reply(req, 201, NULL, NULL, 0);
}

const struct publish snupkg_publish = {
    .body = PUBLISH_FORM,
    .file_limit = MIB(256),
    .text_limit = KIB(64),
    .inspect = snupkg_inspect,
    .accompanies = symbols_package,
    .verify = snupkg_verify,
    .compare = symbols_compare,
    .extend = symbols_extend,
    .answer = symbols_answer,
    .fail = reply_fail,
};

/* --- deletions --- */

static enum err symbols_remove(const struct releases_edit *edit, struct releases *all, struct upload *u,
                               struct why *why)
{
    const char *path = ((const struct package_removal *)edit)->path;
    struct release *release = releases_find(all, u->release.version, NULL);
    struct nuget_symbol symbol;
    unsigned kept = 0;

    upload_delete(u, path, false);
    if (!release)
        return ERR_AGAIN; /* The list of releases stays as it is. */
    for (unsigned i = 0; i < release->file_count; i++) {
        const struct release_file *file = &release->files[i];
        if (nuget_symbol_parse(all->arena, file->path, &symbol))
            upload_delete(u, arena_strdup(&u->arena, file->path), true);
        else if (strcmp(file->path, path) != 0)
            release->files[kept++] = *file;
    }
    release->file_count = kept;
    return OK;
}

void nuget_remove(struct http_request *req, const struct repo *repo, const char *path, bool tree,
                  registry_done_cb *done)
{
    const char *values[FORMAT_PATH_VALUES];

    if (repository_kind(repo) != REPO_LOCAL ||
        !format_path_fits(&req->arena, ":id/:version/:file", path, values) ||
        strcmp(path, package_path(&req->arena, values[0], values[1], "snupkg")) != 0) {
        package_remove(req, repo, path, tree, done);
        return;
    }
    if (!reach_admits_deletion(req, repo, path, false, done))
        return;
    struct upload *u = package_change(req, repo, done);
    struct package_removal *removal = arena_alloc(&u->arena, sizeof *removal);
    u->release.version = arena_strdup(&u->arena, values[1]);
    removal->edit =
        (struct releases_edit){ &nuget_model, arena_strdup(&u->arena, values[0]), symbols_remove };
    removal->path = arena_strdup(&u->arena, path);
    package_model_change(u, &removal->edit);
}

/* --- the symbol server --- */

struct candidates {
    struct arena *arena;
    const struct reach *reach;
    const char *paths[CANDIDATES_MAX];
    unsigned count;
};

static bool candidate_add(const struct artifact_label *file, void *arg)
{
    struct candidates *c = arg;

    if (reach_has(c->reach, NULL, file->name))
        c->paths[c->count++] = arena_strdup(c->arena, file->path);
    return c->count < CANDIDATES_MAX;
}

/* Blocks spare hidden files, so the package's verdict counts. */
static enum err pdb_allowed(struct http_request *req, const struct repo *member, const char *path,
                            struct why *why)
{
    struct nuget_symbol symbol;

    if (!nuget_symbol_parse(&req->arena, path, &symbol))
        return OK;
    return registry_allowed(worker_of(req)->registry, member,
                            package_path(&req->arena, symbol.id, symbol.version, "nupkg"), why);
}

void nuget_stored_evaluate(struct http_request *req, const struct repo *asked, const struct repo *holder,
                           const char *path, stored_send_fn *allowed)
{
    struct why why = { "" };

    if (pdb_allowed(req, holder, path, &why) == OK)
        allowed(req, holder, path);
    else
        reply_fail(req, ERR_FORBIDDEN, &why);
}

/* The folder for "NAME/KEY/NAME", or NULL. The key is the GUID and an age. The age of a portable PDB file is
 * ffffffff, but some debuggers send the 1 that they find in the assembly. */
static const char *key_folder(struct arena *a, const char *path)
{
    const char *values[FORMAT_PATH_VALUES];

    if (!format_path_fits(a, ":name/:key/:file", text_lower(a, path), values) ||
        strcmp(values[0], values[2]) != 0 || strlen(values[1]) <= NUGET_GUID_DIGITS)
        return NULL;
    const char *age = values[1] + NUGET_GUID_DIGITS;
    if (strcmp(age, "ffffffff") != 0 && strcmp(age, "1") != 0)
        return NULL;
    return nuget_symbol_folder(a, values[0], arena_strndup(a, values[1], NUGET_GUID_DIGITS));
}

/* Sends the first PDB file with this key whose package the caller can read and the policy allows. */
void nuget_symbol_get(struct http_request *req, const struct repo *repo, const char *path)
{
    struct worker *w = worker_of(req);
    const struct repo **members = registry_members(w->registry, &req->arena, repo, REPO_LOCAL);
    const char *folder = key_folder(&req->arena, path);
    struct why why;
    enum err refusal = fail(&why, ERR_NOT_FOUND, "'%.200s' not found", path);

    if (req->reach)
        refusal = reach_refusal(req->reach, req, path, &why);
    for (; folder && *members; members++) {
        struct candidates found = { .arena = &req->arena, .reach = req->reach };
        artifact_labels(w->reader, (*members)->id, folder, true, candidate_add, &found);
        for (unsigned i = 0; i < found.count; i++) {
            enum err e = pdb_allowed(req, *members, found.paths[i], &why);
            if (e == OK) {
                reach_lift(req);
                if (!registry_get(req, *members, found.paths[i], reply_fail))
                    reply_fail(req, refusal, &why);
                return;
            }
            refusal = e;
        }
    }
    if (cluster_current(w->cluster))
        reply_fail(req, refusal, &why);
    else
        reply_fail(req, ERR_NOT_CURRENT, &(struct why){ "" });
}
