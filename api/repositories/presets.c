/* SPDX-License-Identifier: Apache-2.0 */
/* /api/v1/presets: addresses of upstreams that administrators save under a name, for the quick start. A
 * preset has no credentials, because everybody who may create repositories can read it. */
#include <string.h>

#include "api/config/addresses.h"
#include "api/internal.h"
#include "api/repositories/remotes.h"
#include "api/repositories/repositories.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/format/clients.h"
#include "pantera/meta/repositories/preset.h"

json_t *presets_built_in(void)
{
    json_t *rows = json_array();
    const struct format *format;

    for (size_t i = 0; (format = format_at(i)); i++)
        for (const struct upstream_preset *p = format->clients->presets; p && p->name; p++)
            json_array_append_new(rows,
                                  json_pack("{s:s, s:s, s:s, s:s}", "name", p->name, "format", format->name,
                                            "url", p->url, "description", p->description));
    return rows;
}

json_t *preset_find(struct http_request *req, const char *name, const char *format)
{
    json_t *saved = json_in(&req->arena, preset_get(worker_of(req)->reader, name)), *found = NULL, *row;
    size_t i;

    if (saved)
        return saved;
    json_t *rows = json_in(&req->arena, presets_built_in());
    json_array_foreach (rows, i, row) /* Maven and Gradle share their presets. */
        if (strcmp(json_get_text(row, "name"), name) == 0 &&
            (!found || strcmp(json_get_text(row, "format"), format) == 0))
            found = row;
    return found;
}

/* Readers of the configuration do not need a preset's path, which can be a token. */
static void presets_show(struct http_request *req, json_t *presets)
{
    if (!may(req->principal, PERM_REPO_CREATE))
        addresses_mask(&req->arena, presets);
}

void presets_list(struct http_request *req)
{
    json_t *saved = preset_list(worker_of(req)->reader);

    presets_show(req, saved);
    reply_json(req, 200, json_pack("{s:o, s:o}", "presets", saved, "built_in", presets_built_in()));
}

void presets_get(struct http_request *req)
{
    json_t *preset = preset_get(worker_of(req)->reader, req->params[0]);
    struct why why;

    presets_show(req, json_in(&req->arena, json_pack("[O*]", preset)));
    if (preset)
        reply_json(req, 200, preset);
    else if (preset_find(req, req->params[0], ""))
        reply_fail_text(req, ERR_NOT_FOUND, "the preset '%.100s' is built in; `pantera preset list` shows it",
                        req->params[0]);
    else
        reply_refuse(req, fail(&why, ERR_NOT_FOUND, "preset '%.100s' not found", req->params[0]), &why);
}

void presets_put(struct http_request *req)
{
    json_t *body = req->call->body;
    struct arena *a = &req->arena;
    json_t *remotes = json_in(a, json_pack("[{s:O*}]", "url", json_object_get(body, "url")));
    const json_t *stored = json_in(a, json_pack("[o*]", preset_get(worker_of(req)->reader, req->params[0])));
    const struct format *format;
    struct why why = { "" };
    enum err e;

    if (!name_valid(req->params[0])) {
        reply_fail_text(req, ERR_BAD_REQUEST, "a preset name must not contain any of / \\ %% ? # :");
    } else if ((e = api_format_of(a, body, &format, &why)) ||
               (e = addresses_unmask(a, remotes, stored, &why))) {
        reply_fail(req, e, &why);
    } else if (remotes_understand(a, remotes, &why)) {
        reply_fail_input(req, "url",
                         "'url' must be a URL like https://host/path, without credentials or a query");
    } else {
        json_object_set_new(body, "format", json_string(format->name));
        json_object_set(body, "url", json_object_get(json_array_get(remotes, 0), "url"));
        api_propose(req, "preset.put",
                    json_pack("{s:s, s:O, s:s}", "name", req->params[0], "preset", body, "by",
                              principal_of(req)->name),
                    api_done_200);
    }
}

void presets_delete(struct http_request *req)
{
    api_propose(req, "preset.delete",
                json_pack("{s:s, s:s}", "name", req->params[0], "by", principal_of(req)->name), api_done_200);
}
