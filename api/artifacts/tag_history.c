/* SPDX-License-Identifier: Apache-2.0 */
/* Lists who has set, moved and deleted the tags of an image. */
#include "pantera/meta/artifacts/tag_history.h"

#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/image_type.h"
#include "pantera/registry/document.h"
#include "pantera/registry/reach.h"

enum { PAGE_ENTRIES = 100 };

static json_t *change_json(const struct http_request *req, const struct tag_change *change)
{
    bool shows_source = change->source_repo && may_see(principal_of(req), change->source_repo);

    return json_pack("{s:s, s:o, s:s, s:s, s:s?, s:s?, s:s*}", "tag", change->tag, "time",
                     api_time(change->time_ms), "actor", change->actor, "action", change->action, "from",
                     change->old_digest, "to", change->new_digest, "source",
                     shows_source ? change->source_repo : NULL);
}

/* A group shows the history of its first member that has one. */
static unsigned changes_find(struct http_request *req, const struct repo *repo,
                             struct tag_history_query *query, struct tag_change **ret)
{
    struct worker *w = worker_of(req);
    struct tag_history_query any = *query;

    any.before_id = INT64_MAX;
    any.limit = 1;
    for (const struct repo **member = registry_members(w->registry, &req->arena, repo, REPO_GROUP); *member;
         member++) {
        query->repo_id = any.repo_id = (*member)->id;
        if (tag_history_list(w->reader, &req->arena, &any, ret))
            return tag_history_list(w->reader, &req->arena, query, ret);
    }
    return 0;
}

void tag_history_get(struct http_request *req)
{
    const struct repo *repo = artifacts_part(req, REPO_READ);
    const char *marker = json_string_at(req->call->query, "marker");
    const char *name = json_get_text(req->call->query, "package"), *colon = strchr(name, ':');
    struct arena *a = &req->arena;
    struct tag_history_query query = { .package = arena_strndup(a, name, strcspn(name, ":")),
                                       .tag = colon ? colon + 1 : json_string_at(req->call->query, "tag"),
                                       .before_id = INT64_MAX,
                                       .limit = PAGE_ENTRIES + 1 };
    struct tag_change *changes;

    if (!repo)
        return;
    if (!type_has_images(repo->type)) {
        reply_fail_text(req, ERR_NOT_FOUND,
                        "tag history is only available for images, and '%.100s' is of type %s", repo->name,
                        repo->type);
        return;
    }
    if (marker && !api_number(marker, &query.before_id)) {
        reply_fail_input(req, "marker", "invalid 'marker'; use the value from the previous page");
        return;
    }
    bool may_read = reach_has(req->reach, image_reference_path(a, query.package, "latest"), query.package);
    unsigned count = may_read ? changes_find(req, repo, &query, &changes) : 0;
    json_t *items = json_array();
    for (unsigned i = 0; i < count && i < PAGE_ENTRIES; i++)
        json_array_append_new(items, change_json(req, &changes[i]));
    bool has_more = count > PAGE_ENTRIES;
    marker = has_more ? arena_printf(a, "%lld", (long long)changes[PAGE_ENTRIES - 1].id) : NULL;
    reply_json(req, 200,
               json_pack("{s:o, s:s?, s:b}", "items", items, "marker", marker, "hasMore", has_more));
}
