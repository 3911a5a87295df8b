/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of a download that only download sites need (file_want.is_passed_on).
 *
 * Nobody knows whether a response varies by Accept until it arrives. So the first response is stored under
 * the plain path, together with its Accept if it varies. A client with another Accept finds that out from the
 * copy or the flight, and turns to its variant: a path of its own, like that of a query. */
#include <string.h>

#include "pantera/base/query_path.h"
#include "pantera/base/text.h"
#include "pantera/http/agent.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/registry/stage.h"
#include "src/registry/proxy/links.h"
#include "src/registry/proxy/serve.h"

void site_request_prepare(struct serve *s)
{
    /* During an upgrade, a copy could not say whom it is for. */
    if (s->want.is_passed_on && !upstream_knows_sites(s->worker->reader)) {
        s->want.is_passed_on = false;
        s->want.accept = NULL;
    }
}

bool site_is_for_others(const struct serve *s, const char *accept)
{
    return accept && s->want.is_passed_on && !s->wants_variant && strcmp(accept, s->want.accept) != 0;
}

/* The key has the folder, which stands for the query, and a newline, which no query has. It lacks the file's
 * name, so that a checksum lies beside its file. */
static const char *variant_path(const struct serve *s)
{
    struct arena *a = &s->req->arena;
    const char *path = s->want.path;
    const char *key = arena_printf(a, "%.*s\n%s", (int)(path_file_name(path) - path), path, s->want.accept);

    return file_path_with_query(a, file_path_without_query(a, path), key);
}

bool site_has_variant(const struct serve *s, const struct repo *member)
{
    struct registry_stat copy;

    return s->want.is_passed_on && !s->wants_variant && repository_kind(member) == REPO_PROXY &&
           registry_stat(s->worker->registry, &s->req->arena, member, variant_path(s), &copy) == OK;
}

void site_variant_choose(struct serve *s)
{
    s->want.path = variant_path(s);
    s->wants_variant = true;
    s->candidates[s->at] = (struct candidate){ .turn = TURN_OPEN };
}

bool site_folder_redirect(struct serve *s, const char *final_url)
{
    struct arena *a = &s->req->arena;
    const char *asked = s->want.url_path;

    if (!s->want.is_passed_on || !final_url || !agent_has(s->req, AGENT_COPIES_FOLDERS))
        return false;
    const char *folder = arena_printf(a, "/%.*s/", (int)strcspn(asked, "?"), asked);
    if (!text_has_suffix(arena_strndup(a, final_url, strcspn(final_url, "?")), folder))
        return false;
    s->begun = s->ended = true;
    http_set_header(s->req, "Vary", "User-Agent");
    http_redirect_to_folder(s->req);
    return true;
}

void site_headers_set(struct serve *s, const char *link, const char *accept)
{
    const struct repo *asked = link ? repo_ref_get(s->worker->registry, &s->repo) : NULL;

    if (s->has_site_headers) /* The copy was lost, and has been fetched again. */
        return;
    s->has_site_headers = link || accept;
    if (asked)
        http_set_header(s->req, "Link", links_at_base(&s->req->arena, link, registry_base(s->req, asked)));
    if (accept)
        http_set_header(s->req, "Vary", "Accept");
}
