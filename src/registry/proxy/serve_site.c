/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of a download that only download sites need (file_want.is_passed_on).
 *
 * Nobody knows whether a response varies by Accept until it arrives. So the first response is stored under
 * the plain path, together with its Accept if it varies. A client with another Accept finds that out from the
 * copy or the flight, and turns to its variant: a path of its own, like that of a query. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/query_path.h"
#include "pantera/base/text.h"
#include "pantera/http/agent.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/registry/stage.h"
#include "src/registry/proxy/absences.h"
#include "src/registry/proxy/accept.h"
#include "src/registry/proxy/links.h"
#include "src/registry/proxy/serve.h"

bool site_is_for_others(const struct serve *s, const char *accept)
{
    return accept && s->want.is_passed_on && !s->plain_path && strcmp(accept, s->want.accept) != 0;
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

    if (!s->want.is_passed_on || s->plain_path || repository_kind(member) != REPO_PROXY)
        return false;
    const char *path = variant_path(s);
    if (registry_stat(s->worker->registry, &s->req->arena, member, path, &copy) == OK)
        return true;
    const struct path_record record = path_record_read(s->worker, member, path, false);
    return record.absent_ms > 0 || record.absence == ABSENCE_BY_404;
}

void site_variant_choose(struct serve *s)
{
    s->plain_path = s->want.path;
    s->want.path = variant_path(s);
    serve_forget_member(s, s->step.member);
}

/* GitHub says that every download varies, although all clients get the same file. */
bool site_variant_give_up(struct serve *s, const struct repo *proxy)
{
    struct warm_entry *copy;

    if (!s->plain_path || serve_facts(s)->store_is_down ||
        entry_get(s->worker->registry, proxy->id, s->plain_path, &copy) != OK)
        return false;
    bool will_do = strcmp(s->want.accept, "*/*") == 0 || accept_names(s->want.accept, copy->row.content_type);
    if (will_do) {
        s->want.path = s->plain_path;
        s->want.accept = copy->accept ? arena_strdup(&s->req->arena, copy->accept) : s->want.accept;
        s->plain_path = NULL;
        serve_forget_member(s, s->step.member);
        serve_notes(s)->copy_is_revalidated = true;
        stale_answer_mark(s->req, proxy);
    }
    warm_release(copy);
    return will_do;
}

void site_absence_note(const struct serve *s, const struct repo *proxy)
{
    const char *path = s->plain_path ? s->want.path : variant_path(s);

    path_note_absent(proxy->id, path, clock_wall_ms(), path_notes_stamp(proxy->id));
    absence_remember(s->worker, proxy, path, ABSENCE_BY_404, clock_wall_ms());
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
    s->reply = REPLY_ENDED;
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
