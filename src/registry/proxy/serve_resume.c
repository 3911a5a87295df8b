/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a Range request that may resume a download which broke off before its digest was verified
 * (unverified.h). If the stored file begins with the bytes that were sent then, the download continues and
 * the note is deleted. Otherwise the client must begin again, because it would assemble a corrupt file.
 *
 * A *note* has the size and the SHA-256 of the bytes that were sent. resume_is_in_doubt finds the next note
 * that has not been cleared. For a stored file, these steps follow:
 *
 *     resume_compare → on_opened → on_digested → note_evaluate → serve_resume, or the error 409 */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/http/agent.h"
#include "pantera/registry/stage.h"
#include "src/registry/index/result_file.h"
#include "src/registry/proxy/serve.h"

/* Most ranges with an end come from readers of archives, who have no part of the file. */
enum { CLOSED_RANGE_DOUBT_MS = 3600 * 1000 };

static bool range_is_open(const struct http_request *req)
{
    return text_has_suffix(http_header(req, "range"), "-");
}

/* The client's bytes may be from any member of a group. */
bool resume_is_in_doubt(struct serve *s)
{
    struct resume_check *c = &s->resume;
    struct arena *a = &s->req->arena;

    if (c->begins_again || !request_may_resume(s->req))
        return false;
    const char *name = unverified_file_name(a, s->want.path, &s->want.expected);
    int64_t age_max_ms = range_is_open(s->req) ? NOTE_LIFE_MS : CLOSED_RANGE_DOUBT_MS;
    for (unsigned i = c->cleared_member; i < s->members.count; i++) {
        const struct group_member *member = &s->members.list[i];
        const char *after = i == c->cleared_member && c->cleared_key ? c->cleared_key : "";
        c->member = i;
        if (member->proxy &&
            unverified_note_find(s->worker, a, member->id, name, after, age_max_ms, &c->note))
            return true;
    }
    return false;
}

/* After a 200, these clients drop their part or check a digest. wget would skip as many bytes as it has. */
static bool client_takes_whole_file(const struct serve *s)
{
    const char *name = unverified_file_name(&s->req->arena, NULL, &s->want.expected);
    bool asks_by_digest = name && text_has_suffix(s->req->target, name);

    if (http_header(s->req, "if-range"))
        return true;
    if (!http_header(s->req, "user-agent") || agent_has(s->req, AGENT_SKIPS_RECEIVED_BYTES) ||
        !range_is_open(s->req))
        return false;
    return asks_by_digest || agent_has(s->req, AGENT_RESTARTS_DOWNLOADS);
}

/* An If-Range that never holds gives the whole file, and also prevents a redirect. */
bool resume_begin_again(struct serve *s)
{
    struct http_request *req = s->req;

    if (!client_takes_whole_file(s))
        return false;
    struct http_header *headers = arena_alloc(&req->arena, (req->header_count + 1) * sizeof *headers);
    headers[0] = (struct http_header){ .name = "if-range", .value = "\"unverified\"" };
    memcpy(headers + 1, req->headers, req->header_count * sizeof *headers);
    req->headers = headers;
    req->header_count++;
    s->resume.begins_again = true;
    return true;
}

/* --- comparing a note with the stored file --- */

struct note_comparison {
    struct question question;
    struct prefix_digest prefix;
};

static void note_evaluate(struct serve *s, const char *stored_sha256)
{
    struct resume_check *c = &s->resume;
    struct why why;

    if (*stored_sha256 && strcmp(stored_sha256, c->note.sha256) == 0) {
        unverified_note_delete(s->worker, &c->note);
        c->cleared_member = c->member;
        c->cleared_key = c->note.key;
        serve_resume(s);
    } else if (resume_begin_again(s)) {
        serve_resume(s);
    } else {
        fail(&why, ERR_CONFLICT,
             "an earlier download of '%.100s' may have been corrupt; delete the partial file and download it "
             "again from the start",
             s->want.path);
        s->failed(s->req, ERR_CONFLICT, &why);
    }
}

static void on_digested(struct work *work)
{
    struct note_comparison *n = container_of(work, struct note_comparison, prefix.work);
    struct serve *s = n->question.serve;

    result_file_close(n->prefix.fd);
    if (s) {
        s->question = NULL;
        note_evaluate(s, n->prefix.sha256);
    }
    free(n);
}

static void on_opened(enum err e, const struct why *why, int fd, int64_t size, void *comparison)
{
    struct note_comparison *n = comparison;

    n->prefix.fd = fd;
    if (e == OK && n->question.serve && n->prefix.size <= size)
        prefix_digest_submit(&n->prefix, n->question.serve->worker, on_digested);
    else
        on_digested(&n->prefix.work);
}

void resume_compare(struct serve *s, const struct repo *member)
{
    struct note_comparison *n = calloc(1, sizeof *n);

    check(n != NULL);
    n->question.serve = s;
    n->prefix.size = s->resume.note.size;
    s->question = &n->question;
    registry_fd(s->worker, member, s->want.path, INT64_MAX, on_opened, n);
}
