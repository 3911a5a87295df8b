/* SPDX-License-Identifier: Apache-2.0 */
/* Shows which versions the retention rules of a repository would delete now, and which stay.
 * The job `retention` deletes them (src/jobs/retention/retention.c), by the same verdicts. */
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "api/repositories/group_names.h"
#include "api/repositories/repositories.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/jobs/retention_preview.h"
#include "pantera/meta/artifacts/deleted.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/registry/repo_field.h"

static int64_t undo_period_ms(struct http_request *req)
{
    struct meta_reader *reader = worker_of(req)->reader;
    struct repository_row row;

    if (repository_get(reader, &req->arena, req->params[0], &row) != OK || type_is_proxy(row.type))
        return 0;
    const json_t *config = json_in(&req->arena, json_loads(row.config, 0, NULL));
    const char *period = json_string_value(json_get_nested(config, "repo.keep_deleted"));
    return keeping_period_ms(period);
}

static void on_preview(struct http_request *req, enum err e, const struct why *why,
                       const struct retention_page *page)
{
    if (e) {
        reply_fail(req, e, why);
        return;
    }
    json_array_extend(page->warnings, req->warnings);
    const char *marker = page->last ? base64url_encode(&req->arena, page->last, strlen(page->last)) : NULL;
    int64_t next_ms =
        retention_next_run(worker_of(req)->reader, &req->arena, req->params[0], clock_wall_ms());
    const char *rest =
        json_text(&req->arena, json_pack("{s:O, s:s?, s:b, s:o, s:I, s:I}", "warnings", page->warnings,
                                         "marker", marker, "hasMore", marker != NULL, "next_run",
                                         api_time(next_ms), "freed_bytes", (json_int_t)page->freed_bytes,
                                         "freed_after_seconds", (json_int_t)(undo_period_ms(req) / 1000)));
    const char *body = arena_printf(&req->arena, "{\"items\":[%s],\"kept\":[%s],%s", page->going, page->kept,
                                    rest + strlen("{"));
    if (request_current(req))
        http_reply(req, 200, "application/json", body, strlen(body));
    else
        reply_fail(req, ERR_NOT_CURRENT, NULL);
}

/* Reads the rules as saving them would. NULL: the text is not JSON. */
static json_t *draft_read(struct arena *a, const char *text)
{
    json_t *config = json_in(a, json_pack("{s:o*}", "retention", json_loads(text, 0, NULL)));

    retention_understand(a, json_object_get(config, "retention"));
    return json_object_get(config, "retention");
}

void retention_get(struct http_request *req)
{
    const struct repo *repo = artifacts_repo(req, REPO_READ);
    const char *marker = query_get(&req->arena, req->query, "marker");
    const char *kept = json_string_at(req->call->query, "kept");
    const char *rules = query_get(&req->arena, req->query, "rules");
    json_t *draft = rules ? draft_read(&req->arena, rules) : NULL;
    struct why why;
    size_t size;

    if (!repo)
        return;
    group_warn_of_members(req, repo);
    marker = marker ? base64_decode(&req->arena, marker, strlen(marker), &size) : "";
    if (!marker)
        reply_fail_input(req, "marker", "invalid 'marker'; use the value from the previous page");
    else if (rules && !may(req->principal, PERM_REPO_UPDATE))
        reply_fail_text(req, ERR_FORBIDDEN,
                        "previewing unsaved retention rules requires permission to change repositories");
    else if (rules && retention_check(draft ? draft : json_null(), &why))
        reply_fail(req, ERR_BAD_REQUEST, &why);
    else
        retention_preview(req, repo->name, draft, marker, kept && strcmp(kept, "all") == 0, on_preview);
}
