/* SPDX-License-Identifier: Apache-2.0 */
/* Copies and moves files, folders and images (pantera/format/copy.h). */
#include "pantera/format/copy.h"

#include <ctype.h>
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/dialects/artifactory/artifactory.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/format.h"

static void on_copied(struct http_request *req, enum err e, const struct why *why,
                      const struct copy_result *result)
{
    if (e)
        reply_refuse(req, e, why);
    else
        reply_done(req, 200,
                   json_pack("{s:[{s:s, s:o}]}", "messages", "level", "INFO", "message",
                             json_sprintf("completed successfully, %u artifacts", result->files)));
}

/* As with cp, a target that is a folder gets the source as a child. False: the error has been sent. */
static bool target_read(struct http_request *req, struct copy_order *o)
{
    struct arena *a = &req->arena;
    char *to = query_get(a, req->query, "to");

    if (!to || !to[strspn(to, "/")]) {
        reply_fail_text(req, ERR_BAD_REQUEST, "'to' is required: /REPOSITORY/PATH");
        return false;
    }
    to += *to == '/';
    o->to = strsep(&to, "/");
    const struct repo *target = artifacts_part_named(req, o->to, REPO_WRITE);
    if (!target || !(o->to_path = artifacts_path(req, to ? to : "", PATH_ROOT_TOO)))
        return false;
    if (*o->path && (!*o->to_path || !*path_file_name(to) || layout_has_folder(req, target, o->to_path)))
        o->to_path = arena_printf(a, "%s%s%s", o->to_path, *o->to_path ? "/" : "", path_file_name(o->path));
    return true;
}

/* A misspelled "dry" would move the files. */
static bool parameters_known(struct http_request *req)
{
    json_t *schema =
        json_pack("{s:{s:{}, s:{}, s:{}, s:{}}}", "properties", "to", "dry", "failFast", "suppressLayouts");

    return api_check(req, json_in(&req->arena, schema), api_parameters(&req->arena, req->query));
}

static void copy_begin(struct http_request *req, bool move)
{
    const char *dry = query_get(&req->arena, req->query, "dry");
    struct copy_order o = { .from = req->params[0], .move = move, .dry_run = dry && strcmp(dry, "0") != 0 };
    const struct repo *repo = artifacts_part(req, REPO_READ);
    struct artifact_row row;

    if (!repo || !parameters_known(req) ||
        !(o.path = artifacts_path(req, req->rest ? req->rest : "", PATH_ROOT_TOO)))
        return;
    bool is_in_index = !model_has_loose_files(package_model(repo->type)) &&
                       !artifacts_row(req, repo, o.path, &row) && !row.hidden;
    if (!target_read(req, &o))
        return;
    /* Such a file goes with its whole version, and its format decides where. */
    if (is_in_index && (strcmp(o.to_path, o.path) == 0 || strcmp(o.to_path, path_file_name(o.path)) == 0)) {
        o.package = row.name;
        o.version = row.version;
        o.path = o.to_path = NULL;
    }
    format_copy(req, &o, on_copied);
}

void artifactory_copy(struct http_request *req)
{
    copy_begin(req, false);
}

void artifactory_move(struct http_request *req)
{
    copy_begin(req, true);
}

/* --- images --- */

/* Clients send "" for what stays the same. */
static const char *text_or_null(const json_t *body, const char *key)
{
    const char *text = json_string_at(body, key);

    return text && *text ? text : NULL;
}

static void promote(struct http_request *req, json_t *body)
{
    const char *format = req->params[0]; /* two members are named after it */
    char *capital = arena_strdup(&req->arena, format);

    *capital = (char)toupper((unsigned char)*capital);
    const char *image = arena_printf(&req->arena, "%sRepository", format);
    const char *to_image = arena_printf(&req->arena, "target%sRepository", capital);
    json_t *text = json_in(&req->arena, json_pack("{s:[s, s]}", "type", "string", "null"));
    json_t *schema =
        json_pack("{s:{s:O, s:O, s:O, s:O, s:O, s:{s:s}}}", "properties", "targetRepo", text, image, text,
                  "tag", text, to_image, text, "targetTag", text, "copy", "type", "boolean");
    if (!api_check(req, json_in(&req->arena, schema), body))
        return;
    const struct copy_order o = {
        .from = req->params[1],
        .to = text_or_null(body, "targetRepo"),
        .package = text_or_null(body, image),
        .version = text_or_null(body, "tag"),
        .to_package = text_or_null(body, to_image),
        .to_version = text_or_null(body, "targetTag"),
        .move = !json_flag_at(body, "copy"),
    };
    if (o.to && o.package && o.version)
        format_copy(req, &o, on_copied);
    else
        reply_fail_text(req, ERR_BAD_REQUEST, "'targetRepo', '%.20sRepository' and 'tag' are required",
                        format);
}

void artifactory_promote(struct http_request *req)
{
    if (artifacts_part_named(req, req->params[1], REPO_READ))
        api_body(req, promote);
}
