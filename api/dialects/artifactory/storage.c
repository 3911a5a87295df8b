/* SPDX-License-Identifier: Apache-2.0 */
/* GET api/storage: describes a file, its properties, or the contents of a folder. */
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/dialects/artifactory/artifactory.h"
#include "api/dialects/stand_in/folder.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/search/property.h"
#include "pantera/registry/reach.h"

/* `middle`: "" for the address of the download, or "api/storage/". */
static const char *url_of(struct arena *a, const char *server, const char *middle, const char *repo,
                          const char *path)
{
    return arena_printf(a, "%s/artifactory/%s%s%s%s", server, middle, percent_encode(a, repo, false),
                        *path ? "/" : "", percent_encode(a, path, true));
}

/* Clients tell a missing file from missing properties by these words. */
static void item_missing(struct http_request *req)
{
    reply_refuse(req, ERR_NOT_FOUND, &(struct why){ "Unable to find item" });
}

/* --- files --- */

json_t *artifactory_item_json(struct http_request *req, const char *repo, const char *path,
                              const struct artifact_row *row)
{
    struct arena *a = &req->arena;
    json_t *item = json_pack("{s:s, s:s+, s:s, s:s}", "repo", repo, "path", "/", path, "downloadUri",
                             url_of(a, stand_in_url(req), "", repo, path), "uri",
                             url_of(a, stand_in_url(req), "api/storage/", repo, path));

    if (!row)
        return item;
    const char *modified = time_text(a, row->modified_ms, "Z");
    json_t *checksums = json_pack("{s:s*, s:s*, s:s*}", "sha1", digest_text(a, &row->digests, DIGEST_SHA1),
                                  "md5", digest_text(a, &row->digests, DIGEST_MD5), "sha256",
                                  digest_text(a, &row->digests, DIGEST_SHA256));
    json_object_update_new(item, json_pack("{s:s, s:s*, s:s, s:s*, s:s, s:s, s:s, s:O, s:o}", "created",
                                           time_text(a, row->created_ms, "Z"), "createdBy", row->owner,
                                           "lastModified", modified, "modifiedBy", row->owner, "lastUpdated",
                                           modified, "mimeType",
                                           row->content_type ? row->content_type : "application/octet-stream",
                                           "size", arena_printf(a, "%lld", (long long)row->size), "checksums",
                                           checksums, "originalChecksums", checksums));
    return item;
}

/* `keys`: "a,b", or "" for all. */
static void properties_answer(struct http_request *req, const struct repo *repo, const char *path,
                              json_t *all, char *keys)
{
    json_t *chosen = *keys ? json_in(&req->arena, json_object()) : all;

    for (const char *key; chosen != all && (key = strsep(&keys, ","));)
        if (json_object_get(all, key))
            json_object_set(chosen, key, json_object_get(all, key));
    if (json_object_size(chosen))
        reply_json(req, 200,
                   json_pack("{s:O, s:s}", "properties", chosen, "uri",
                             url_of(&req->arena, stand_in_url(req), "api/storage/", repo->name, path)));
    else
        reply_refuse(req, ERR_NOT_FOUND, &(struct why){ "No properties could be found." });
}

/* --- folders --- */

static void head_write(struct catalog *c, json_t *head, const char *list)
{
    const char *text = json_text(c->arena, head);

    (void)buf_printf(&c->answer, "%.*s,\"%s\":[", (int)strlen(text) - 1, text, list);
}

static void entry_write(struct catalog *c, unsigned number, json_t *entry)
{
    (void)buf_puts(&c->answer, number ? "," : "");
    (void)json_write(&c->answer, entry, 0);
    json_decref(entry);
}

/* A folder has no row, so it has the times of its oldest and newest entry. */
static void children_write(struct catalog *c, const struct folder *f)
{
    int64_t oldest_ms = f->count ? INT64_MAX : 0, newest_ms = 0;

    for (const struct folder_entry *e = f->entries; e < f->entries + f->count; e++) {
        oldest_ms = e->modified_ms < oldest_ms ? e->modified_ms : oldest_ms;
        newest_ms = e->modified_ms > newest_ms ? e->modified_ms : newest_ms;
    }
    const char *modified = time_text(c->arena, newest_ms, "Z");
    head_write(c,
               json_pack("{s:s, s:s+, s:s, s:s, s:s, s:s}", "repo", f->repo, "path", "/", f->path, "created",
                         time_text(c->arena, oldest_ms, "Z"), "lastModified", modified, "lastUpdated",
                         modified, "uri", url_of(c->arena, c->url, "api/storage/", f->repo, f->path)),
               "children");
    for (unsigned i = 0; i < f->count; i++)
        entry_write(
            c, i,
            json_pack("{s:s+, s:b}", "uri", "/", f->entries[i].name, "folder", f->entries[i].is_folder));
    (void)buf_puts(&c->answer, "]}");
}

static void files_write(struct catalog *c, const struct folder *f)
{
    head_write(c,
               json_pack("{s:s, s:s}", "uri", url_of(c->arena, c->url, "api/storage/", f->repo, f->path),
                         "created", time_text(c->arena, clock_wall_ms(), "Z")),
               "files");
    for (unsigned i = 0; i < f->count; i++) {
        const struct folder_entry *e = &f->entries[i];
        entry_write(c, i,
                    json_pack("{s:s+, s:I, s:s, s:b, s:s*, s:s*}", "uri", "/", e->name, "size",
                              (json_int_t)(e->is_folder ? -1 : e->size), "lastModified",
                              time_text(c->arena, e->modified_ms, "Z"), "folder", e->is_folder, "sha1",
                              e->sha1, "sha2", e->sha256));
    }
    (void)buf_puts(&c->answer, "]}");
}

static void folder_missing(struct http_request *req, const struct folder *f)
{
    item_missing(req);
}

static bool is_on(struct http_request *req, const char *parameter)
{
    const char *value = query_get(&req->arena, req->query, parameter);

    return value && strcmp(value, "1") == 0;
}

static void folder_answer(struct http_request *req, const struct repo *repo, const char *path)
{
    bool is_list = query_get(&req->arena, req->query, "list");

    folder_list(req, &(struct folder){ .repo = repo->name,
                                       .path = path,
                                       .deep = is_list && is_on(req, "deep"),
                                       .without_folders = is_list && !is_on(req, "listFolders"),
                                       .write = is_list ? files_write : children_write,
                                       .send = catalog_send_json,
                                       .missing = folder_missing });
}

/* --- the request --- */

/* False: the 501 has been sent. */
static bool parameters_check(struct http_request *req)
{
    static const char *const missing[] = { "stats", "permissions", "lastModified", "depth", "propertiesXml" };

    for (size_t i = 0; i < sizeof missing / sizeof *missing; i++)
        if (query_get(&req->arena, req->query, missing[i])) {
            reply_fail_text(req, ERR_NOT_IMPLEMENTED,
                            "api/storage supports ?properties and ?list&deep=1, but not ?%s", missing[i]);
            return false;
        }
    return true;
}

void artifactory_storage_get(struct http_request *req)
{
    const struct repo *repo = artifacts_part(req, REPO_READ);
    const char *path = repo ? artifacts_path(req, req->rest ? req->rest : "", PATH_ROOT_TOO) : NULL;
    char *keys = query_get(&req->arena, req->query, "properties");
    struct artifact_row row;

    if (!path || !parameters_check(req))
        return;
    const struct repo *holder = artifacts_holder(req, repo, path);
    bool is_file = layout_has(req, holder, path) && !artifacts_row(req, holder, path, &row);
    if (is_file && keys)
        properties_answer(req, repo, path,
                          json_in(&req->arena, properties_get(worker_of(req)->reader, holder->id, path)),
                          keys);
    else if (is_file)
        reply_json(req, 200, artifactory_item_json(req, repo->name, path, &row));
    else if (!keys)
        folder_answer(req, repo, path);
    else if (layout_has_folder(req, repo, path) && reach_shows_folder(req->reach, worker_of(req), repo, path))
        properties_answer(req, repo, path, NULL, keys);
    else
        item_missing(req);
}
