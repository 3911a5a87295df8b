/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the state of a call, and sends errors and warnings in the forms that the client shows. */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/text.h"
#include "src/formats/huggingface/hub.h"

const struct repo *hub_member(struct hub_call *call)
{
    const struct repo *repo = repo_ref_get(worker_of(call->req)->registry, &call->member);

    if (!repo)
        reply_fail_text(call->req, ERR_NOT_FOUND, "the repository no longer exists");
    return repo;
}

bool hub_query_flag(const struct hub_call *call, const char *name)
{
    const char *value = query_get(call->arena, call->req->query, name);

    return value && (strcasecmp(value, "true") == 0 || strcmp(value, "1") == 0);
}

/* Clients do not agree on the encoding of headers, so only ASCII stays. */
static const char *header_text(struct arena *a, const char *text)
{
    char *copy = arena_strdup(a, text);

    for (char *at = copy; *at; at++)
        if (!isascii(*at) || iscntrl((unsigned char)*at))
            *at = '?';
    return copy;
}

/* The message is also in a header, because every download begins with a HEAD. */
void hub_error(struct http_request *req, struct reply_error *e)
{
    if (req->upstream_pause_s) { /* The client waits for this long only after a 429. */
        e->status = 429;
        http_set_header(req, "RateLimit",
                        arena_printf(&req->arena, "\"upstream\";r=0;t=%u", req->upstream_pause_s));
    }
    http_set_header(req, "X-Error-Message", header_text(&req->arena, e->text));
    reply_error_json(req, e);
}

void hub_warn(struct http_request *req, const char *topic, const char *text)
{
    http_set_header(req, "X-HF-Warning",
                    header_text(&req->arena, arena_printf(&req->arena, "%s; %s", topic, text)));
}

void hub_fail(struct http_request *req, const char *code, enum err e, const struct why *why)
{
    http_set_header(req, "X-Error-Code", code);
    reply_fail(req, e, why);
}

/* After a plain 403 the client blames the connection, or silently uses its own copy. With RevisionNotFound it
 * stops and shows the reason, whatever the status is. It would remember EntryNotFound for good. */
void hub_fail_download(struct http_request *req, enum err e, const struct why *why)
{
    if (e != ERR_FORBIDDEN) {
        reply_fail(req, e, why);
        return;
    }
    hub_warn(req, "refused", why_text(why, e));
    hub_fail(req, "RevisionNotFound", e, why);
}
